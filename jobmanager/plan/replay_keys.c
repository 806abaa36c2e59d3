#include "jobmanager/plan/replay_keys.h"

#include "common/catalog/changelog_table.h"
#include "jobmanager/plan/join_parts.h"
#include "jobmanager/plan/rel_class.h"

/* --- columns that a replay may change ---------------------------------------------------------- */

/* The columns of one rel that a replay may give other values. */
struct doubts {
    struct weir_column_set all;
    struct weir_column_set by_order; /* those among them that depend on which rows came earlier */
};

static void doubt_range(struct doubts *doubts, uint32_t first, uint32_t end, bool by_order)
{
    struct weir_column_set range = weir_column_set_range(first, end - first);
    doubts->all = weir_column_set_union(doubts->all, range);
    doubts->by_order = by_order ? weir_column_set_union(doubts->by_order, range) : doubts->by_order;
}

/* Doubts the columns from `first` to `end` as much as the input's columns that they are made of. */
static void inherit(struct doubts *doubts, uint32_t first, uint32_t end, const struct doubts *input, struct weir_column_set reads)
{
    if (weir_column_set_overlaps(input->all, reads)) {
        doubt_range(doubts, first, end, weir_column_set_overlaps(input->by_order, reads));
    }
}

static void doubt_expr(struct doubts *doubts, uint32_t column, const struct weir_expr *expr, const struct doubts *input)
{
    inherit(doubts, column, column + 1, input, weir_bound_reads(expr));
    if (weir_bound_find_volatile(expr) != NULL) {
        doubt_range(doubts, column, column + 1, false);
    }
}

static struct doubts doubt_scan(const struct weir_rel *rel)
{
    const struct weir_table_spec *table = rel->u.scan.table;
    struct doubts declared = {0}, doubts = {0};
    for (uint32_t i = 0; table->stored != NULL && i < weir_schema_count(table->schema); i++) {
        doubt_expr(&declared, i, table->computed[i], &doubts);
    }
    for (uint32_t i = 0; i < rel->u.scan.columns.count; i++) {
        doubt_expr(&doubts, i, rel->u.scan.columns.items[i], &declared);
    }
    if (weir_changelog_is_history(table)) { /* a load that is repeated finds other rows */
        doubt_range(&doubts, 0, rel->u.scan.columns.count, true);
    }
    return doubts;
}

/* A row that is late in only one of two runs moves the bounds of a session. */
static void doubt_window(struct doubts *doubts, uint32_t first, uint32_t end, const struct weir_rel_window *window,
                         const struct doubts *input)
{
    inherit(doubts, first, end, input, weir_column_set_range(window->time_column, 1));
    if (window->kind == WEIR_REL_SESSION) {
        doubt_range(doubts, first, end, true);
    }
}

static struct doubts doubt_agg(const struct weir_rel *rel, const struct doubts *input)
{
    const struct weir_rel_agg *agg = &rel->u.agg;
    uint32_t first_call = weir_rel_width(rel) - agg->calls.count, first_key = first_call - agg->keys.count;
    struct doubts doubts = {0};
    if (rel->kind == WEIR_REL_WINDOW_AGG) {
        doubt_window(&doubts, 0, first_key, &agg->window, input);
    }
    for (uint32_t i = 0; i < agg->keys.count; i++) {
        inherit(&doubts, first_key + i, first_key + i + 1, input, weir_column_set_range(agg->keys.items[i], 1));
    }
    doubt_range(&doubts, first_call, weir_rel_width(rel), false);
    return doubts;
}

/* Which rows win depends on their order. Only the partition and the rank are the same for all of them. */
static struct doubts doubt_rank(const struct weir_rel *rel, struct weir_columns partition, const struct doubts *input)
{
    struct doubts doubts = *input;
    for (uint32_t i = 0; i < weir_schema_count(rel->scope); i++) {
        if (weir_columns_find(partition, i) == WEIR_NOWHERE) {
            doubt_range(&doubts, i, i + 1, true);
        }
    }
    return doubts;
}

static struct doubts doubt_join(const struct weir_planner *planner, const struct weir_rel *rel, const struct doubts *by_id)
{
    struct doubts doubts = {0};
    for (uint32_t column = 0; column < weir_rel_width(rel); column++) {
        uint32_t side = column >= weir__join_first_column(rel, 1);
        struct weir_column_set own = weir_column_set_range(column - weir__join_first_column(rel, side), 1);
        inherit(&doubts, column, column + 1, &by_id[rel->inputs.items[side]->id], own);
        if (weir__join_pads(rel->u.join.kind, side) && !weir_planner_is_batch(planner)) { /* a partner may be late in one run */
            doubt_range(&doubts, column, column + 1, false);
        }
    }
    return doubts;
}

static struct doubts doubt_union(const struct weir_rel *rel, const struct doubts *by_id)
{
    struct doubts doubts = by_id[rel->inputs.items[0]->id];
    for (uint32_t i = 1; i < rel->inputs.count; i++) {
        doubts.all = weir_column_set_union(doubts.all, by_id[rel->inputs.items[i]->id].all);
        doubts.by_order = weir_column_set_union(doubts.by_order, by_id[rel->inputs.items[i]->id].by_order);
    }
    return doubts;
}

static struct doubts doubt_rel(const struct weir_planner *planner, const struct weir_rel *rel, const struct doubts *by_id)
{
    const struct doubts input = rel->inputs.count > 0 ? by_id[rel->inputs.items[0]->id] : (struct doubts){0};
    uint32_t passed = rel->inputs.count > 0 ? weir_rel_width(rel->inputs.items[0]) : 0, width = weir_rel_width(rel);
    struct doubts doubts = input;
    switch (rel->kind) {
    case WEIR_REL_SCAN:
        return doubt_scan(rel);
    case WEIR_REL_AGG:
    case WEIR_REL_WINDOW_AGG:
        return doubt_agg(rel, &input);
    case WEIR_REL_JOIN:
        return doubt_join(planner, rel, by_id);
    case WEIR_REL_RANK:
        return doubt_rank(rel, rel->u.rank.partition, &input);
    case WEIR_REL_SORT:
        return rel->u.sort.limit < 0 && rel->u.sort.offset == 0 ? input : doubt_rank(rel, (struct weir_columns){0}, &input);
    case WEIR_REL_PROJECT:
        doubts = (struct doubts){0};
        for (uint32_t i = 0; i < width; i++) {
            doubt_expr(&doubts, i, rel->u.project.exprs.items[i], &input);
        }
        break;
    case WEIR_REL_FILTER: /* a row that passes by itself in one run is a row of the result; one that takes another's place is not */
        if (weir_column_set_overlaps(input.by_order, weir_bound_reads(rel->u.filter))) {
            doubt_range(&doubts, 0, width, true);
        }
        break;
    case WEIR_REL_UNION:
    case WEIR_REL_SET_OP:
        return doubt_union(rel, by_id);
    case WEIR_REL_WINDOW:
        doubt_window(&doubts, passed, width, &rel->u.window, &input);
        break;
    case WEIR_REL_UNNEST:
        inherit(&doubts, passed, width, &input, weir_column_set_range(rel->u.unnest.column, 1));
        break;
    case WEIR_REL_TABLE_CALL:
        for (uint32_t i = passed; i < width; i++) {
            doubt_expr(&doubts, i, rel->u.table_call.call, &input);
        }
        break;
    case WEIR_REL_EXPAND:
        inherit(&doubts, passed, width, &input, weir_column_set_of(rel->u.expand.keys));
        break;
    case WEIR_REL_OVER:
        doubt_range(&doubts, passed, width, true);
        break;
    case WEIR_REL_PROCESS:
    case WEIR_REL_HOSTED:
    case WEIR_REL_FROM_STREAM:
    case WEIR_REL_TO_STREAM:
    case WEIR_REL_RECOGNIZE: /* which rows are adjacent may depend on their arrival */
        doubts = (struct doubts){0};
        doubt_range(&doubts, 0, width, true);
        break;
    case WEIR_REL_LOOKUP:
    case WEIR_REL_PREDICT:
    case WEIR_REL_ASYNC_FUNCTION:
    case WEIR_REL_AS_OF:
    case WEIR_REL_ASSEMBLE:
    case WEIR_REL_MATCHES:
    case WEIR_REL_DROPPED:
        doubt_range(&doubts, rel->kind == WEIR_REL_DROPPED ? 0 : passed, width, false);
        break;
    case WEIR_REL_NORMALIZE:
    case WEIR_REL_VALUES:
    case WEIR_REL_SINK:
        break;
    }
    return doubts;
}

bool weir__replay_may_change(struct weir_planner *planner, const struct weir_rel *rel, struct weir_column_set columns)
{
    struct weir_rels rels = weir_rels_below(planner, (struct weir_rels){.items = &rel, .count = 1});
    struct doubts *by_id = weir_calloc(rel->id + 1, sizeof(*by_id));
    for (uint32_t i = 0; i < rels.count; i++) {
        by_id[rels.items[i]->id] = doubt_rel(planner, rels.items[i], by_id);
    }
    bool may_change = weir_column_set_overlaps(by_id[rel->id].all, columns);
    weir_free(by_id);
    return may_change;
}

/* --- unique columns ---------------------------------------------------------------------------- */

/* Joins of shared rels could make the search exponential, so it gives up after so many steps. */
enum { UNIQUE_STEPS_MAX = 2000 };

static bool is_unique(struct weir_planner *planner, const struct weir_rel *rel, struct weir_column_set columns, uint32_t *steps);

static bool is_unique_projected(struct weir_planner *planner, const struct weir_rel *rel, struct weir_column_set columns, uint32_t *steps)
{
    struct weir_column_set below = {0};
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        const struct weir_expr *expr = rel->u.project.exprs.items[i];
        if (weir_column_set_has(&columns, i) && weir_bound_is_call(expr, "UUID")) {
            return true;
        }
        if (weir_column_set_has(&columns, i) && expr->kind == WEIR_EXPR_COLUMN) {
            weir_column_set_add(&below, expr->column);
        }
    }
    return is_unique(planner, rel->inputs.items[0], below, steps);
}

/* The columns name one row of a side, and with the join's keys they name one of the other side. */
static bool is_unique_joined(struct weir_planner *planner, const struct weir_rel *rel, struct weir_column_set columns, uint32_t *steps)
{
    if (!weir_join_emits_pairs(rel->u.join.kind)) {
        return is_unique(planner, rel->inputs.items[0], columns, steps);
    }
    struct weir_join_parts parts = weir__join_parts(planner, rel);
    for (uint32_t side = 0; side < 2; side++) {
        const struct weir_rel *own = rel->inputs.items[side], *other = rel->inputs.items[1 - side];
        struct weir_column_set of_other = weir_column_set_slice(columns, weir__join_first_column(rel, 1 - side), weir_rel_width(other));
        for (uint32_t i = 0; i < parts.keys[1 - side].count; i++) {
            if (parts.keys[1 - side].items[i]->kind == WEIR_EXPR_COLUMN) {
                weir_column_set_add(&of_other, parts.keys[1 - side].items[i]->column);
            }
        }
        if (!weir__join_pads(rel->u.join.kind, side) && is_unique(planner, other, of_other, steps) &&
            is_unique(planner, own, weir_column_set_slice(columns, weir__join_first_column(rel, side), weir_rel_width(own)), steps)) {
            return true;
        }
    }
    return false;
}

static bool is_unique(struct weir_planner *planner, const struct weir_rel *rel, struct weir_column_set columns, uint32_t *steps)
{
    if (rel->traits->has_key && weir_column_set_within(rel->traits->key, columns)) {
        return true;
    }
    if (++*steps > UNIQUE_STEPS_MAX) {
        return false;
    }
    if (rel->kind == WEIR_REL_FILTER) {
        return is_unique(planner, rel->inputs.items[0], columns, steps);
    }
    if (rel->kind == WEIR_REL_PROJECT) {
        return is_unique_projected(planner, rel, columns, steps);
    }
    return rel->kind == WEIR_REL_JOIN && is_unique_joined(planner, rel, columns, steps);
}

bool weir__rows_are_unique(struct weir_planner *planner, const struct weir_rel *rel, struct weir_column_set columns)
{
    uint32_t steps = 0;
    return is_unique(planner, rel, columns, &steps);
}
