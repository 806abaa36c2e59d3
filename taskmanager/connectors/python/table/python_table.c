/* The facts of a table that a user's function reads or writes. They follow from that function's description. */
#include "common/base/hash.h"
#include "common/catalog/table_hooks.h"
#include "common/expr/spec_function.h"

/* Names that differ only in a trailing number go to the subtasks in turn. Checkpoints depend on this rule. */
static uint32_t subtask_of_split(struct weir_slice id, uint32_t parallelism)
{
    uint64_t number = 0;
    for (uint64_t weight = 1; id.len > 0 && id.data[id.len - 1] >= '0' && id.data[id.len - 1] <= '9'; weight *= 10) {
        number += weight * (uint64_t)(id.data[--id.len] - '0');
    }
    return (uint32_t)((number + (id.len > 0 ? weir_hash_slice(id, 0) >> 32 : 0)) % parallelism);
}

static struct weir_table_facts python_facts(const struct weir_table_spec *table)
{
    uint32_t flags = table->call != NULL ? table->call->description.flags : 0;
    bool is_sink = table->call != NULL && table->call->description.kind == WEIR_FUNCTION_SINK;
    return (struct weir_table_facts){
        .function = weir_table_option(table, "function"),
        .subtask_of_split = subtask_of_split,
        .relists_splits = true,
        .publishes_at_commit = is_sink && (flags & WEIR_FUNCTION_RECOVERS) != 0,
        .why_only_inserts = is_sink && (flags & WEIR_FUNCTION_RETRACTS) == 0 ? "its function has no parameter `kinds`" : NULL,
    };
}

WEIR_TABLE_HOOKS(PYTHON) = {.facts = python_facts};
