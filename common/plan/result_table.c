#include "common/plan/result_table.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/plan/spec_rank.h"
#include "common/plan/table_facts.h"

#include <stdio.h>

const struct weir_schema *weir_result_table_schema(const struct weir_schema *columns)
{
    int32_t clash = weir_schema_find(columns, weir_slice_str("op"));
    if (clash == WEIR_NO_COLUMN) {
        return weir_schema_ref(columns);
    }
    char name[16] = "op";
    for (unsigned number = 0; weir_schema_find(columns, weir_slice_str(name)) != WEIR_NO_COLUMN; number++) {
        (void)snprintf(name, sizeof(name), "op%u", number);
    }
    uint32_t count = weir_schema_count(columns);
    struct weir_field *fields = weir_calloc(count, sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = *weir_schema_field(columns, i);
    }
    fields[clash].name = name;
    struct weir_schema *schema = NULL;
    struct weir_error err;
    enum weir_rc rc = weir_schema_create(fields, count, WEIR_NO_COLUMN, &schema, &err);
    weir_assert(rc == WEIR_OK);
    weir_free(fields);
    return schema;
}

bool weir_result_table_find(const struct weir_jobgraph *graph, uint32_t *out_vertex)
{
    for (uint32_t v = 0; graph != NULL && v < graph->nvertices; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        const struct weir_opspec *last = vertex->nops > 0 ? vertex->ops[vertex->nops - 1] : NULL;
        if (last != NULL && last->tag == WEIR_OP_SINK && weir_table_facts(last->u.io.table).is_result) {
            *out_vertex = v;
            return true;
        }
    }
    return false;
}

uint64_t weir_result_table_rows_max(const struct weir_jobgraph *graph)
{
    uint32_t v;
    if (!weir_result_table_find(graph, &v)) {
        return UINT64_MAX;
    }
    const struct weir_opspec *const *ops = graph->vertices[v].ops;
    uint32_t end = graph->vertices[v].nops - 1;
    while (end > 0 && ops[end - 1]->tag == WEIR_OP_CALC) {
        end--;
    }
    if (end == 0 || ops[end - 1]->tag != WEIR_OP_RANK) {
        return UINT64_MAX;
    }
    const struct weir_rank_spec *rank = ops[end - 1]->u.own;
    bool takes_first_arrivals = rank->kind == WEIR_RANK_ROW_NUMBER && rank->partition.count == 0 && rank->order.count == 0 &&
                                rank->inserts && !rank->newest_first;
    return takes_first_arrivals ? (uint64_t)(rank->last - rank->first) + 1 : UINT64_MAX;
}

void weir_result_table_use_arrow(struct weir_jobgraph *graph)
{
    uint32_t v;
    if (weir_result_table_find(graph, &v)) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        struct weir_table_spec *table = (struct weir_table_spec *)(uintptr_t)vertex->ops[vertex->nops - 1]->u.io.table;
        static const struct weir_option option = {.key = WEIR_RESULT_ARROW_OPTION, .value = "true"};
        table->options = &option; /* only a preview has another, and that stays JSON */
        table->noptions = 1;
    }
}

bool weir_result_table_is_arrow(const struct weir_jobgraph *graph)
{
    uint32_t v;
    if (!weir_result_table_find(graph, &v)) {
        return false;
    }
    const struct weir_vertex *vertex = &graph->vertices[v];
    return weir_table_option(vertex->ops[vertex->nops - 1]->u.io.table, WEIR_RESULT_ARROW_OPTION) != NULL;
}
