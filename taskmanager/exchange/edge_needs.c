/* An operator that is not listed here is taken to need both watermarks and its input's partitioning. */
#include "taskmanager/exchange/edge_needs.h"

#include "common/base/mem.h"
#include "common/plan/spec_dedup.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_rank.h"
#include "common/plan/table_facts.h"
#include "common/plan/table_marks.h"

#include <string.h>

static bool only_reshapes_rows(const struct weir_opspec *op)
{
    return op->tag == WEIR_OP_UNION_ALL || op->tag == WEIR_OP_UNNEST || op->tag == WEIR_OP_EXPAND || op->tag == WEIR_OP_BUCKET;
}

static bool reads_watermark(const struct weir_expr *expr)
{
    bool reads = expr != NULL && expr->kind == WEIR_EXPR_CALL && strcmp(expr->name, "CURRENT_WATERMARK") == 0;
    for (uint32_t i = 0; expr != NULL && !reads && i < expr->nargs; i++) {
        reads = reads_watermark(expr->args[i]);
    }
    return reads;
}

static bool ignores_watermarks(const struct weir_opspec *op)
{
    if (op->tag == WEIR_OP_CALC) {
        bool reads = reads_watermark(op->u.calc.filter);
        for (uint32_t i = 0; i < op->u.calc.nexprs; i++) {
            reads = reads || reads_watermark(op->u.calc.exprs[i]);
        }
        return !reads;
    }
    if (op->tag == WEIR_OP_JOIN) {
        const struct weir_join_spec *join = op->u.own;
        return join->sides[0].expiry == NULL && join->sides[1].expiry == NULL;
    }
    if (op->tag == WEIR_OP_SINK) { /* partition commits, and the watermarks of a pipeline's readers */
        struct weir_table_facts facts = weir_table_facts(op->u.io.table);
        return !facts.holds_files && !facts.connects_jobs;
    }
    return only_reshapes_rows(op) || op->tag == WEIR_OP_LOCAL_AGG || op->tag == WEIR_OP_LOCAL_RANK || op->tag == WEIR_OP_SET_OP ||
           op->tag == WEIR_OP_MATERIALIZE || op->tag == WEIR_OP_REPAIR || (op->tag == WEIR_OP_GROUP_AGG && !op->u.agg.expiry.applies) ||
           op->tag == WEIR_OP_ASSEMBLE || (op->tag == WEIR_OP_DEDUP && !((const struct weir_dedup_spec *)op->u.own)->by_time) ||
           (op->tag == WEIR_OP_RANK && ((const struct weir_rank_spec *)op->u.own)->emit != WEIR_RANK_AT_WINDOW_END);
}

static bool ignores_partitioning(const struct weir_opspec *op)
{
    if (op->tag == WEIR_OP_SINK) {
        return op->u.io.table->nprimary_key == 0;
    }
    return only_reshapes_rows(op) || op->tag == WEIR_OP_CALC || op->tag == WEIR_OP_LOCAL_AGG || op->tag == WEIR_OP_LOCAL_RANK;
}

/* Tests the operators from number `first_op` of the vertex on, and those of all vertices downstream. */
static bool all_downstream(const struct weir_jobgraph *graph, uint32_t first, uint32_t first_op, bool only_forward,
                           bool (*test)(const struct weir_opspec *op))
{
    bool *is_reached = weir_calloc(graph->nvertices, sizeof(*is_reached));
    bool holds = is_reached[first] = true;
    for (uint32_t v = first; holds && v < graph->nvertices; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        for (uint32_t i = v == first ? first_op : 0; is_reached[v] && holds && i < vertex->nops; i++) {
            holds = test(vertex->ops[i]);
        }
        for (uint32_t i = 0; is_reached[v] && i < vertex->noutputs; i++) {
            const struct weir_edge *output = &graph->edges[vertex->outputs[i]];
            is_reached[output->to] |= !only_forward || output->exchange == WEIR_EXCHANGE_FORWARD;
        }
    }
    weir_free(is_reached);
    return holds;
}

bool weir_edge_needs_watermarks(const struct weir_jobgraph *graph, const struct weir_edge *edge)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_opspec *head = graph->vertices[v].ops[0];
        if (head->tag == WEIR_OP_SOURCE && weir_table_option(head->u.io.table, WEIR_OPTION_MAX_DRIFT) != NULL) {
            return true;
        }
    }
    return !all_downstream(graph, edge->to, 0, false, ignores_watermarks);
}

uint64_t weir_edge_scatterable_nulls(const struct weir_jobgraph *graph, const struct weir_edge *edge)
{
    const struct weir_opspec *head = graph->vertices[edge->to].ops[0];
    if (head->tag != WEIR_OP_JOIN || edge->exchange != WEIR_EXCHANGE_HASH || graph->settings.level < WEIR_LEVEL_0_10) {
        return 0;
    }
    const struct weir_join_spec *join = head->u.own;
    struct weir_spec_keys keys = join->sides[edge->input].keys;
    if (!join->sides[edge->input].inserts || join->drops_late ||
        (weir_join_emits_unmatched(join->kind, edge->input) && !all_downstream(graph, edge->to, 1, true, ignores_partitioning))) {
        return 0;
    }
    uint64_t join_keys = 0;
    for (uint32_t i = 0; i < edge->nkeys && i < keys.count; i++) {
        join_keys |= (uint64_t)(edge->keys[i] == keys.columns[i]) << i;
    }
    return join_keys & ~join->null_safe;
}
