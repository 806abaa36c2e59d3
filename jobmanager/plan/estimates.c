#include "jobmanager/plan/estimates.h"

#include "common/base/mem.h"
#include "common/plan/table_size.h"

#include <math.h>

static const double UNKNOWN_ROWS = 1e6, ROWS_MAX = 1e30;
static const double SHARE_EQUAL = 0.1, SHARE_RANGE = 0.4, SHARE_OTHER = 0.5, SHARE_MIN = 1e-30;

void weir__estimates_init(struct weir_estimates *estimates, struct weir_planner *planner)
{
    *estimates = (struct weir_estimates){.planner = planner};
}

void weir__estimates_fini(struct weir_estimates *estimates)
{
    weir_free((void *)estimates->of_rel);
}

/* --- conditions ------------------------------------------------------------------------------- */

/* The estimate of the column that the expression is, also under casts. NULL: it is something else. */
static const struct weir_column_estimate *column_of(const struct weir_expr *expr, const struct weir_column_estimate *columns)
{
    while (expr->kind == WEIR_EXPR_CAST) {
        expr = expr->args[0];
    }
    return expr->kind == WEIR_EXPR_COLUMN ? &columns[expr->column] : NULL;
}

static double values_of(const struct weir_column_estimate *column)
{
    return column->values > 0 ? column->values : column->table_rows;
}

static double share_of_equality(const struct weir_expr *call, const struct weir_column_estimate *columns)
{
    const struct weir_column_estimate *column = column_of(call->args[call->args[0]->kind == WEIR_EXPR_LITERAL], columns);
    return fmin(1, (call->nargs - 1) * (column != NULL && column->values > 0 ? 1 / column->values : SHARE_EQUAL));
}

static bool is_bound(const struct weir_expr *call, char direction)
{
    return call->kind == WEIR_EXPR_CALL && call->name[0] == direction && call->name[1] != '>' && call->nargs == 2 &&
           call->args[1]->kind == WEIR_EXPR_LITERAL && !call->args[1]->value.is_null;
}

/* The share of a BETWEEN, given as its two conjuncts, or 0 if they are none. Integers and dates are taken to be dense. */
static double share_of_interval(const struct weir_expr *low, const struct weir_expr *high, const struct weir_column_estimate *columns)
{
    if (!is_bound(low, '>') || !is_bound(high, '<') || !weir_bound_equal(low->args[0], high->args[0])) {
        return 0;
    }
    const struct weir_column_estimate *column = column_of(low->args[0], columns);
    enum weir_type_id id = low->args[1]->type.id;
    if (column == NULL || column->values == 0 || !(weir_type_is_integer(id) || id == WEIR_TYPE_DATE)) {
        return 0;
    }
    return fmin(1, fmax(1, (double)high->args[1]->value.u.i64 - (double)low->args[1]->value.u.i64 + 1) / column->values);
}

/* The depth of the recursion is that of a checked expression. */
static double share_of(const struct weir_expr *condition, const struct weir_column_estimate *columns)
{
    bool is_or = weir_bound_is_call(condition, "OR");
    if (is_or || weir_bound_is_call(condition, "AND")) {
        double share = is_or ? 0 : 1;
        for (uint32_t i = 0; i < condition->nargs; i++) {
            double interval =
                !is_or && i + 1 < condition->nargs ? share_of_interval(condition->args[i], condition->args[i + 1], columns) : 0;
            double part = interval > 0 ? interval : share_of(condition->args[i], columns);
            i += interval > 0;
            share = is_or ? share + part - share * part : share * part;
        }
        return share;
    }
    if (weir_bound_is_call(condition, "NOT")) {
        return fmax(SHARE_EQUAL, 1 - share_of(condition->args[0], columns));
    }
    if (weir_bound_is_equality(condition) || weir_bound_is_call(condition, "IN")) {
        return share_of_equality(condition, columns);
    }
    if (weir_bound_is_call(condition, "<>") || weir_bound_is_call(condition, "IS NOT NULL")) {
        return 1 - SHARE_EQUAL;
    }
    if (weir_bound_is_call(condition, "LIKE") || weir_bound_is_call(condition, "IS NULL")) {
        return SHARE_EQUAL;
    }
    return condition->kind == WEIR_EXPR_CALL && strspn(condition->name, "<>") > 0 ? SHARE_RANGE : SHARE_OTHER;
}

void weir__share_add(struct weir_share *share, const struct weir_expr *conjunct, const struct weir_column_estimate *columns)
{
    bool is_equality = weir_bound_is_equality(conjunct);
    const struct weir_column_estimate *a = is_equality ? column_of(conjunct->args[0], columns) : NULL;
    const struct weir_column_estimate *b = is_equality ? column_of(conjunct->args[1], columns) : NULL;
    if (a == NULL || b == NULL) {
        share->of_others = fmax(SHARE_MIN, (share->of_others > 0 ? share->of_others : 1) * share_of(conjunct, columns));
        return;
    }
    /* The referenced table may have many keys that no row refers to, as a calendar has. Those that pass
     * its filters are taken to be in use, but a row still finds only one of them. */
    const struct weir_column_estimate *referenced = a->table_rows < b->table_rows ? a : b, *referring = referenced == a ? b : a;
    double values = fmax(fmin(values_of(a), values_of(b)), referenced->remaining);
    if (referenced->table_rows == 1) { /* a scalar subquery acts as a constant */
        values = values_of(referring);
    }
    share->keys = fmin(ROWS_MAX, fmax(share->keys, 1) * values);
    share->widest_key = fmax(share->widest_key, values);
    share->referenced_rows = fmax(share->referenced_rows, fmin(a->table_rows, b->table_rows));
}

/* Several columns together have no more values than the table whose key they are has rows. */
double weir__share_value(struct weir_share share)
{
    double keys = fmax(1, fmin(share.keys, fmax(share.widest_key, share.referenced_rows)));
    return (share.of_others > 0 ? share.of_others : 1) / keys;
}

/* --- rels ------------------------------------------------------------------------------------- */

static void estimate_scan(const struct weir_planner *planner, const struct weir_rel *rel, struct weir_estimate *estimate)
{
    const struct weir_size_oracle *oracle = &planner->options.sizes;
    const char *size = oracle->ask != NULL ? oracle->ask(oracle->ctx, rel->u.scan.table) : NULL;
    double rows = size != NULL ? weir_table_size_rows(size) : 0;
    estimate->is_known = rows > 0;
    estimate->rows = rows > 0 ? rows : UNKNOWN_ROWS;
    for (uint32_t i = 0; rows > 0 && i < weir_rel_width(rel); i++) {
        estimate->columns[i].values = fmin(rows, weir_table_size_values(size, weir_schema_field(rel->schema, i)->name));
    }
}

static void estimate_join(struct weir_estimates *estimates, const struct weir_rel *rel, struct weir_estimate *estimate)
{
    const struct weir_estimate *left = weir__estimate_of(estimates, rel->inputs.items[0]);
    const struct weir_estimate *right = weir__estimate_of(estimates, rel->inputs.items[1]);
    uint32_t nleft = weir_rel_width(rel->inputs.items[0]), nright = weir_rel_width(rel->inputs.items[1]);
    estimate->columns = weir_planner_array(estimates->planner, nleft + nright, sizeof(*estimate->columns));
    memcpy(estimate->columns, left->columns, nleft * sizeof(*estimate->columns));
    memcpy(estimate->columns + nleft, right->columns, nright * sizeof(*estimate->columns));
    struct weir_exprs conjuncts = weir_bound_conjuncts(estimates->planner, rel->u.join.condition);
    struct weir_share share = {0};
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        weir__share_add(&share, conjuncts.items[i], estimate->columns);
    }
    double pairs = left->rows * right->rows * weir__share_value(share);
    enum weir_join_kind kind = rel->u.join.kind;
    if (!weir_join_emits_pairs(kind)) {
        estimate->rows = kind == WEIR_JOIN_SEMI ? fmin(left->rows, pairs) : left->rows * SHARE_OTHER;
        return;
    }
    estimate->rows = fmax(pairs, weir_join_emits_unmatched(kind, 0) ? left->rows : 0);
    estimate->rows = fmax(estimate->rows, weir_join_emits_unmatched(kind, 1) ? right->rows : 0);
}

static void estimate_groups(const struct weir_rel *rel, const struct weir_estimate *input, struct weir_estimate *estimate)
{
    double groups = 1;
    for (uint32_t i = 0; i < rel->u.agg.keys.count; i++) {
        estimate->columns[i] = input->columns[rel->u.agg.keys.items[i]];
        groups = fmin(ROWS_MAX, groups * estimate->columns[i].remaining);
    }
    estimate->rows = fmin(groups, input->rows);
}

static void estimate_filter(struct weir_planner *planner, const struct weir_rel *rel, const struct weir_estimate *input,
                            struct weir_estimate *estimate)
{
    estimate->rows *= share_of(rel->u.filter, input->columns);
    memcpy(estimate->columns, input->columns, weir_rel_width(rel) * sizeof(*estimate->columns));
    struct weir_exprs conjuncts = weir_bound_conjuncts(planner, rel->u.filter);
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        struct weir_columns reads = weir_column_set_list(planner, weir_bound_reads(conjuncts.items[i]));
        if (reads.count == 1) {
            struct weir_column_estimate *column = &estimate->columns[reads.items[0]];
            column->remaining = fmin(column->remaining, fmax(1, values_of(column) * share_of(conjuncts.items[i], input->columns)));
        }
    }
}

/* The inputs are taken to have the same values. */
static void estimate_union(struct weir_estimates *estimates, const struct weir_rel *rel, struct weir_estimate *estimate)
{
    for (uint32_t k = 0; k < rel->inputs.count; k++) {
        const struct weir_column_estimate *given = weir__estimate_of(estimates, rel->inputs.items[k])->columns;
        for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
            estimate->columns[i].values = fmax(estimate->columns[i].values, given[i].values);
            estimate->columns[i].table_rows += given[i].table_rows;
        }
    }
}

/* estimate->rows begins as the sum over the inputs. */
static void estimate_reader(struct weir_estimates *estimates, const struct weir_rel *rel, struct weir_estimate *estimate)
{
    const struct weir_estimate *input = weir__estimate_of(estimates, rel->inputs.items[0]);
    if (rel->kind == WEIR_REL_JOIN) {
        estimate_join(estimates, rel, estimate);
    } else if (rel->kind == WEIR_REL_AGG) {
        estimate_groups(rel, input, estimate);
    } else if (rel->kind == WEIR_REL_FILTER) {
        estimate_filter(estimates->planner, rel, input, estimate);
    } else if (rel->kind == WEIR_REL_UNION) {
        estimate_union(estimates, rel, estimate);
    } else if (rel->kind == WEIR_REL_SORT && rel->u.sort.limit >= 0) {
        estimate->rows = fmin(estimate->rows, (double)rel->u.sort.limit);
    }
    for (uint32_t i = 0; rel->kind == WEIR_REL_PROJECT && i < weir_rel_width(rel); i++) {
        const struct weir_column_estimate *column = column_of(rel->u.project.exprs.items[i], input->columns);
        estimate->columns[i] = column != NULL ? *column : estimate->columns[i];
    }
}

/* The recursion is bounded by WEIR_REL_DEPTH_MAX. */
const struct weir_estimate *weir__estimate_of(struct weir_estimates *estimates, const struct weir_rel *rel)
{
    if (rel->id >= estimates->cap) {
        uint32_t cap = 2 * estimates->planner->nrels;
        estimates->of_rel = (const struct weir_estimate **)weir_realloc((void *)estimates->of_rel, cap * sizeof(*estimates->of_rel));
        while (estimates->cap < cap) {
            estimates->of_rel[estimates->cap++] = NULL;
        }
    }
    if (estimates->of_rel[rel->id] != NULL) {
        return estimates->of_rel[rel->id];
    }
    struct weir_estimate *estimate = weir_planner_array(estimates->planner, 1, sizeof(*estimate));
    estimate->columns = weir_planner_array(estimates->planner, weir_rel_width(rel), sizeof(*estimate->columns));
    estimate->is_known = rel->kind != WEIR_REL_HOSTED;
    estimate->rows = rel->kind == WEIR_REL_VALUES ? rel->u.values.nrows : 0;
    for (uint32_t i = 0; i < rel->inputs.count; i++) {
        const struct weir_estimate *input = weir__estimate_of(estimates, rel->inputs.items[i]);
        estimate->is_known = estimate->is_known && input->is_known;
        estimate->rows += input->rows;
    }
    if (rel->kind == WEIR_REL_SCAN) {
        estimate_scan(estimates->planner, rel, estimate);
    } else if (rel->inputs.count > 0) {
        estimate_reader(estimates, rel, estimate);
    }
    estimate->rows = fmin(fmax(estimate->rows, 1), ROWS_MAX);
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        struct weir_column_estimate *column = &estimate->columns[i];
        column->table_rows = column->table_rows > 0 ? column->table_rows : estimate->rows;
        column->remaining = fmin(column->remaining > 0 ? column->remaining : values_of(column), estimate->rows);
    }
    estimates->of_rel[rel->id] = estimate;
    return estimate;
}
