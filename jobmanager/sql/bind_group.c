/*
 * GROUP BY and aggregates. All aggregate calls of a SELECT are computed first, and the expressions
 * around them are bound afterwards, over the grouped rows.
 *
 * ROLLUP, CUBE and GROUPING SETS become an EXPAND, which repeats each row for each set, with NULL
 * for the keys that the set lacks. The set's number is then one more key.
 */
#include "common/expr/expr_facts.h"
#include "common/expr/spec_function.h"
#include "jobmanager/plan/traits.h"
#include "jobmanager/sql/bind_parts.h"

/* Bit i of a set stands for grouping.optional.items[i]. No sets at all: there were too many. */
struct sets {
    uint64_t *items;
    uint32_t count;
};

struct grouping {
    struct weir_scope *scope;
    struct weir_exprs fixed;        /* the keys that stand directly in GROUP BY */
    struct weir_exprs optional;     /* the other keys of ROLLUP, CUBE and GROUPING SETS */
    const struct weir_expr *window; /* TUMBLE(...), as written */
    struct sets sets;
    const struct weir_expr *set_number; /* its variable, if there are several sets */
};

static bool is_set_function(const struct weir_expr *expr)
{
    return weir_bound_is_call(expr, "GROUPING") || weir_bound_is_call(expr, "GROUPING_ID") ||
           weir_bound_is_call(expr, "GROUP_ID");
}

bool weir__is_group_call(const struct weir_expr *expr)
{
    return expr->kind == WEIR_EXPR_AGG || is_set_function(expr) || weir__is_window_property(expr);
}

/* --- keys and sets --- */

static bool makes_sets(const struct weir_expr *item)
{
    return weir_bound_is_call(item, "ROLLUP") || weir_bound_is_call(item, "CUBE") ||
           weir_bound_is_call(item, "GROUPING SETS");
}

static const struct weir_expr *bind_key(struct weir_scope *scope, const struct weir_expr *written)
{
    if (weir__contains(written, WEIR_EXPR_SUBQUERY)) {
        weir__problem(scope->binding, written->pos,
                      "a subquery in GROUP BY is not supported; make it a column in FROM");
        return NULL;
    }
    scope->clause = "GROUP BY";
    return weir_expr_unnarrowed(weir__bind_expr(scope, written));
}

static void bind_fixed(struct grouping *grouping, const struct weir_expr *item)
{
    struct weir_binding *binding = grouping->scope->binding;
    if (weir_bound_is_call(item, "ROW")) {
        for (uint32_t i = 0; i < item->nargs; i++) {
            bind_fixed(grouping, item->args[i]);
        }
    } else if (weir__is_group_window(item) && grouping->window != NULL) {
        weir__problem(binding, item->pos, "GROUP BY can have only one window");
    } else if (weir__is_group_window(item)) {
        grouping->window = item;
    } else if (grouping->fixed.count <= WEIR_COLUMNS_MAX) {
        const struct weir_expr *key = bind_key(grouping->scope, item);
        if (weir__place_of(grouping->fixed, key) == WEIR_NOWHERE) {
            weir_exprs_add(binding->planner, &grouping->fixed,
                           weir__check_width(binding, grouping->fixed.count + 1, item->pos) ? key : NULL);
        }
    }
}

static struct sets make_sets(const struct grouping *grouping, uint64_t count)
{
    struct weir_binding *binding = grouping->scope->binding;
    if (count > WEIR_GROUPING_SETS_MAX ||
        !weir__spend(binding, (uint32_t)(count * sizeof(uint64_t) / WEIR_BIND_TERM_BYTES))) {
        count = 0;
    }
    return (struct sets){weir_planner_array(binding->planner, count, sizeof(uint64_t)), (uint32_t)count};
}

/* Each set of `a` united with each set of `b`. */
static struct sets product(const struct grouping *grouping, struct sets a, struct sets b)
{
    struct sets result = make_sets(grouping, (uint64_t)a.count * b.count);
    for (uint32_t i = 0; i < result.count; i++) {
        result.items[i] = a.items[i / b.count] | b.items[i % b.count];
    }
    return result;
}

static struct sets sum(const struct grouping *grouping, struct sets a, struct sets b)
{
    struct sets result = make_sets(grouping, a.count == 0 || b.count == 0 ? 0 : a.count + b.count);
    for (uint32_t i = 0; i < result.count; i++) {
        result.items[i] = i < a.count ? a.items[i] : b.items[i - a.count];
    }
    return result;
}

static struct sets set_of_key(struct grouping *grouping, const struct weir_expr *written)
{
    const struct weir_expr *key = bind_key(grouping->scope, written);
    uint32_t bit = weir__place_of(grouping->optional, key);
    bool fixed = weir__place_of(grouping->fixed, key) != WEIR_NOWHERE;
    if (!fixed && bit == WEIR_NOWHERE && grouping->optional.count < WEIR_GROUPING_KEYS_MAX) {
        bit = grouping->optional.count;
        weir_exprs_add(grouping->scope->binding->planner, &grouping->optional, key);
    }
    struct sets result = make_sets(grouping, fixed || bit != WEIR_NOWHERE ? 1 : 0);
    if (result.count > 0 && !fixed) {
        result.items[0] = UINT64_C(1) << bit;
    }
    return result;
}

static struct sets bind_sets(struct grouping *grouping, const struct weir_expr *item)
{
    if (!makes_sets(item) && !weir_bound_is_call(item, "ROW")) {
        return set_of_key(grouping, item);
    }
    struct sets empty = make_sets(grouping, 1);
    struct sets result = empty;
    struct sets prefix = empty;
    for (uint32_t i = 0; i < item->nargs; i++) {
        struct sets next = bind_sets(grouping, item->args[i]);
        if (weir_bound_is_call(item, "ROW")) {
            result = product(grouping, result, next);
        } else if (weir_bound_is_call(item, "CUBE")) {
            result = product(grouping, result, sum(grouping, next, empty));
        } else if (weir_bound_is_call(item, "ROLLUP")) {
            prefix = product(grouping, prefix, next);
            result = sum(grouping, prefix, result);
        } else {
            result = i == 0 ? next : sum(grouping, result, next);
        }
    }
    return result;
}

static void bind_keys(struct grouping *grouping)
{
    struct weir_binding *binding = grouping->scope->binding;
    struct weir_sql_list items = grouping->scope->select->groups;
    for (uint32_t i = 0; i < items.count; i++) {
        if (!makes_sets(items.items[i])) {
            bind_fixed(grouping, items.items[i]);
        }
    }
    grouping->sets = make_sets(grouping, 1);
    for (uint32_t i = 0; i < items.count && grouping->sets.count > 0; i++) {
        if (makes_sets(items.items[i])) {
            grouping->sets = product(grouping, grouping->sets, bind_sets(grouping, items.items[i]));
        }
        if (grouping->sets.count == 0) {
            weir__problem(binding, items.items[i]->pos,
                          "GROUP BY can have at most %d grouping sets, of %d different expressions",
                          WEIR_GROUPING_SETS_MAX, WEIR_GROUPING_KEYS_MAX);
            weir_exprs_add(binding->planner, &grouping->fixed, NULL);
        }
    }
}

/* Repeats the rows for each set. The variables of keys that some set lacks are replaced. */
static void expand(struct grouping *grouping, struct weir_exprs key_variables)
{
    struct weir_binding *binding = grouping->scope->binding;
    struct weir_relation *rows = &grouping->scope->from.rows;
    const struct weir_expr **optional = key_variables.items + grouping->fixed.count;
    uint32_t count = grouping->optional.count;
    struct weir_rel draft = {.kind = WEIR_REL_EXPAND, .pos = grouping->scope->select->groups.items[0]->pos};
    draft.u.expand = (struct weir_rel_expand){.sets = grouping->sets.items, .nsets = grouping->sets.count};
    draft.u.expand.keys = weir__relation_places(binding, rows, (struct weir_exprs){.items = optional, .count = count});
    struct weir_exprs added = weir__relation_append(binding, rows, draft, count + 1);
    uint64_t in_all = UINT64_MAX;
    for (uint32_t i = 0; i < grouping->sets.count; i++) {
        in_all &= grouping->sets.items[i];
    }
    for (uint32_t i = 0; i < count; i++) {
        optional[i] = ((in_all >> i) & 1U) != 0 ? optional[i] : added.items[i];
    }
    grouping->set_number = added.items[count];
}

/* --- the set () over no rows --- */

/* Whether () is among the sets of a written item of GROUP BY. */
static bool has_empty_set(const struct weir_expr *item)
{
    bool is_row = weir_bound_is_call(item, "ROW");
    if (!is_row && !weir_bound_is_call(item, "GROUPING SETS")) {
        return makes_sets(item);
    }
    uint32_t count = 0;
    for (uint32_t i = 0; i < item->nargs; i++) {
        count += has_empty_set(item->args[i]);
    }
    return is_row ? count == item->nargs : count > 0;
}

static bool sees_outer_columns(const struct weir_scope *scope)
{
    do {
        scope = scope->outer;
    } while (scope != NULL && scope->from.ncolumns == 0);
    return scope != NULL;
}

/* A subquery needs a total for each outer row, which the rule `empty` cannot add. So an outer row without
 * rows gets a row of NULLs here. Returns the condition that a row is real, or NULL if none is added. */
static const struct weir_expr *pad_for_totals(struct weir_scope *scope)
{
    struct weir_binding *binding = scope->binding;
    struct weir_planner *planner = binding->planner;
    struct weir_relation *rows = &scope->from.rows;
    struct weir_sql_list items = scope->select->groups;
    bool has_sets = false, has_total = true;
    for (uint32_t i = 0; i < items.count; i++) {
        has_sets = has_sets || makes_sets(items.items[i]);
        has_total = has_total && has_empty_set(items.items[i]);
    }
    bool is_batch = rows->rel != NULL && rows->rel->traits->ends && planner->options.mode != WEIR_RUNTIME_STREAMING;
    if (!has_sets || !has_total || !is_batch || !sees_outer_columns(scope) ||
        !weir_planner_may_correct(planner, items.items[0]->pos, "the grouping set () has no row for empty input")) {
        return NULL;
    }
    const struct weir_expr *mark = weir__relation_compute(binding, rows, weir__list_of(binding, weir_bound_bool(planner, true))).items[0];
    weir__relation_pad(binding, rows);
    return weir_bound_call1(planner, "IS NOT NULL", weir__read(binding, mark, items.items[0]->pos));
}

static struct weir_exprs number_empty_sets(const struct grouping *grouping)
{
    struct weir_planner *planner = grouping->scope->binding->planner;
    struct weir_exprs numbers = {0};
    for (uint32_t i = 0; grouping->set_number != NULL && i < grouping->sets.count; i++) {
        if (grouping->sets.items[i] == 0 && grouping->fixed.count == 0 && grouping->window == NULL) {
            weir_exprs_add(planner, &numbers, weir_bound_bigint(planner, i));
        }
    }
    return numbers;
}

/* Keeps the added rows out of all sets but (), and out of all aggregate calls. */
static void exclude_padding(const struct grouping *grouping, const struct weir_expr *is_real, struct weir_exprs calls)
{
    struct weir_binding *binding = grouping->scope->binding;
    struct weir_planner *planner = binding->planner;
    struct weir_exprs test = weir__concat(binding, weir__list_of(binding, grouping->set_number), number_empty_sets(grouping));
    if (test.count > 1) {
        const struct weir_expr *is_total = weir_bound_call(planner, "IN", test, is_real->pos);
        weir__relation_filter(binding, &grouping->scope->from.rows, weir_bound_call2(planner, "OR", is_real, is_total));
    }
    for (uint32_t i = 0; i < calls.count; i++) {
        const struct weir_expr *call = calls.items[i];
        if (call != NULL) {
            calls.items[i] = weir_bound_with_filter(planner, call, call->filter == NULL ? is_real : weir_bound_call2(planner, "AND", is_real, call->filter));
        }
    }
}

/* --- GROUPING, GROUPING_ID and GROUP_ID --- */

/* The expression that gives values[i] in the rows of set i. */
static const struct weir_expr *value_by_set(const struct grouping *grouping, const int64_t *values,
                                            struct weir_expr_pos pos)
{
    struct weir_planner *planner = grouping->scope->binding->planner;
    struct weir_exprs arms = {0};
    for (uint32_t i = 1; i < grouping->sets.count; i++) {
        if (values[i] != values[0]) {
            weir_exprs_add(planner, &arms,
                           weir_bound_call2(planner, "=", grouping->set_number, weir_bound_bigint(planner, i)));
            weir_exprs_add(planner, &arms, weir_bound_bigint(planner, values[i]));
        }
    }
    weir_exprs_add(planner, &arms, weir_bound_bigint(planner, values[0]));
    struct weir_expr choice = {.kind = WEIR_EXPR_CASE, .nargs = arms.count, .pos = pos};
    return weir__typed_node(grouping->scope->binding, &choice, arms, NULL);
}

/* GROUPING has a bit for each argument, which is 1 if the set lacks it. GROUP_ID counts the equal
 * sets before this one. */
static const struct weir_expr *bind_set_function(const struct grouping *grouping, const struct weir_expr *call)
{
    struct weir_scope *scope = grouping->scope;
    struct sets sets = grouping->sets;
    if ((call->nargs == 0) != weir_bound_is_call(call, "GROUP_ID") || call->nargs > WEIR_GROUPING_KEYS_MAX) {
        weir__problem(scope->binding, call->pos, "wrong number of arguments; write GROUPING(key, ...) or GROUP_ID()");
        return NULL;
    }
    scope->clause = call->name;
    struct weir_exprs args = weir__bind_args(scope, call);
    if (!weir__all_bound(args) || !weir__all_bound(scope->keys) || !weir__spend(scope->binding, 4 * sets.count)) {
        return NULL;
    }
    int64_t *values = weir_planner_array(scope->binding->planner, sets.count, sizeof(*values));
    for (uint32_t i = 0; i < args.count; i++) {
        const struct weir_expr *key = weir_expr_unnarrowed(args.items[i]);
        uint32_t bit = weir__place_of(grouping->optional, key);
        if (weir__place_of(scope->keys, key) == WEIR_NOWHERE) {
            weir__problem(scope->binding, call->args[i]->pos, "an argument of %s must be an expression of GROUP BY",
                          call->name);
        }
        for (uint32_t set = 0; set < sets.count; set++) {
            values[set] = 2 * values[set] + (bit != WEIR_NOWHERE && ((sets.items[set] >> bit) & 1U) == 0 ? 1 : 0);
        }
    }
    for (uint32_t set = 0; args.count == 0 && set < sets.count; set++) {
        for (uint32_t earlier = 0; earlier < set; earlier++) {
            values[set] += sets.items[earlier] == sets.items[set] ? 1 : 0;
        }
    }
    return value_by_set(grouping, values, call->pos);
}

/* --- aggregates --- */

static const struct weir_expr *bind_call(struct weir_scope *scope, const struct weir_expr *written)
{
    struct weir_binding *binding = scope->binding;
    struct weir_exprs call = weir__list_of(binding, weir__bind_aggregate(scope, written));
    /* By the standard, such a call would group the enclosing query. */
    if (scope->from.rows.rel != NULL && weir__variables_of(binding, call).count > 0 &&
        !weir__relation_is_read(binding, &scope->from.rows, call)) {
        weir__problem(binding, written->pos,
                      "%s of only an enclosing query's columns is not supported; compute it in that query",
                      written->name);
        return NULL;
    }
    return call.items[0];
}

static bool is_within_expression(const struct weir_scope *scope)
{
    do {
        scope = scope->outer;
    } while (scope != NULL && scope->clause == NULL);
    return scope != NULL;
}

/* An aggregate in Java gives NULL for a subquery without rows, as it does in Flink. */
static bool has_own_empty(const struct weir_expr *call)
{
    return call != NULL && call->user != NULL && call->user->def.language != WEIR_LANGUAGE_JAVA;
}

static bool any_has_own_empty(struct weir_exprs calls)
{
    bool found = false;
    for (uint32_t i = 0; i < calls.count; i++) {
        found = found || has_own_empty(calls.items[i]);
    }
    return found;
}

static const struct weir_expr *count_rows(struct weir_binding *binding)
{
    struct weir_expr count = {.kind = WEIR_EXPR_AGG, .name = "COUNT", .star = true};
    return weir__typed_node(binding, &count, (struct weir_exprs){0}, NULL);
}

/* The same aggregate with a FILTER that no row passes. */
static const struct weir_expr *over_no_rows(struct weir_planner *planner, const struct weir_expr *call)
{
    struct weir_expr *copy = weir_planner_array(planner, 1, sizeof(*copy));
    struct weir_expr *operands = weir_planner_array(planner, call->nargs + 1, sizeof(*operands));
    *copy = *call;
    copy->args = weir_planner_array(planner, call->nargs + 1, sizeof(*copy->args));
    for (uint32_t i = 0; i < call->nargs; i++) {
        operands[i] = *weir_bound_null(planner, call->args[i]->type);
        copy->args[i] = &operands[i];
    }
    operands[call->nargs] = *weir_bound_bool(planner, false);
    copy->filter = &operands[call->nargs];
    copy->distinct = false;
    copy->nodes = call->nargs + 2;
    copy->depth = 2;
    return copy;
}

/* Only a user's code knows its result for no rows. So the padded rows, of which each outer row has
 * one, are grouped once more. The last call counts the rows. Returns what each call gives. */
static struct weir_exprs fill_in_empty(struct weir_scope *scope, struct weir_exprs calls, struct weir_exprs results, struct weir_rel draft)
{
    struct weir_binding *binding = scope->binding;
    struct weir_planner *planner = binding->planner;
    struct weir_exprs again = {0}, values = {0};
    for (uint32_t i = 0; i < calls.count; i++) {
        struct weir_expr last = {.kind = WEIR_EXPR_AGG, .name = "LAST_VALUE", .nargs = 1, .pos = draft.pos};
        const struct weir_expr *result = weir__read(binding, results.items[i], draft.pos);
        weir_exprs_add(planner, &again, weir__typed_node(binding, &last, weir__list_of(binding, result), NULL));
    }
    for (uint32_t i = 0; i < calls.count; i++) {
        if (has_own_empty(calls.items[i])) {
            weir_exprs_add(planner, &again, over_no_rows(planner, calls.items[i]));
        }
    }
    again = weir__relation_group(binding, &scope->from.rows, (struct weir_exprs){0}, again, draft);
    const struct weir_expr *is_empty = weir_bound_call1(planner, "IS NULL", again.items[calls.count - 1]);
    for (uint32_t i = 0, next = calls.count; i < calls.count; i++) {
        const struct weir_expr *value = again.items[i];
        if (has_own_empty(calls.items[i])) {
            const struct weir_expr *arms[] = {is_empty, again.items[next++], value};
            struct weir_expr choice = {.kind = WEIR_EXPR_CASE, .nargs = 3, .pos = draft.pos};
            value = weir__typed_node(binding, &choice, (struct weir_exprs){.items = arms, .count = 3}, NULL);
        }
        weir_exprs_add(planner, &values, value);
    }
    values = weir__relation_compute(binding, &scope->from.rows, values);
    for (uint32_t i = 0; i < values.count; i++) {
        if (values.items[i] != NULL) {
            binding->variables[values.items[i]->column].provisional = true;
        }
    }
    return values;
}

/* Groups by `keys`. `bound` has the aggregate for each written call, or NULL. */
static void aggregate(const struct grouping *grouping, struct weir_exprs keys, struct weir_exprs written,
                      struct weir_exprs bound, bool sparse)
{
    struct weir_scope *scope = grouping->scope;
    struct weir_binding *binding = scope->binding;
    struct weir_planner *planner = binding->planner;
    struct weir_relation *rows = &scope->from.rows;
    struct weir_exprs calls = {0};
    uint32_t *places = weir_planner_array(planner, bound.count, sizeof(*places));
    for (uint32_t i = 0; i < bound.count; i++) {
        places[i] = bound.items[i] == NULL ? WEIR_NOWHERE : weir_exprs_intern(planner, &calls, bound.items[i]);
    }
    bool fills_in = keys.count == 0 && any_has_own_empty(calls) && (is_within_expression(scope) || rows->links.count > 0 ||
                                                                   (rows->rel != NULL && weir__relation_outer(binding, rows, calls).count > 0));
    if (fills_in || (keys.count == 0 && calls.count == 0)) { /* a rel needs a column */
        weir_exprs_add(planner, &calls, count_rows(binding));
    }
    struct weir_rel draft = {.pos = scope->select->groups.count > 0 ? scope->select->groups.items[0]->pos
                                                                    : scope->select->pos};
    draft.u.agg.empty_sets = sees_outer_columns(scope) ? (struct weir_exprs){0} : number_empty_sets(grouping);
    weir__apply_ttl_hint(scope, scope->select->from, 0, &draft);
    struct weir_exprs results = weir__relation_group(binding, rows, keys, calls, draft);

    /* Without keys, each outer row gets a result even of no rows: a row of NULLs, where counts are 0. */
    bool padded = keys.count == 0 && (is_within_expression(scope) || rows->links.count > 0);
    if (padded && sparse) {
        weir__make_nullable(binding, results);
    } else if (padded) {
        weir__relation_pad(binding, rows);
    }
    /* In batch mode the rule `empty` sees to an aggregate that reads no outer row. */
    if (fills_in && rows->rel != NULL && weir__all_bound(calls) && (rows->links.count > 0 || !weir_planner_is_batch(planner))) {
        results = fill_in_empty(scope, calls, results, draft);
    }
    for (uint32_t i = 0; i < written.count; i++) {
        const struct weir_expr *call = bound.items[i];
        const struct weir_expr *value = call == NULL ? NULL : weir__read(binding, results.items[places[i]], call->pos);
        if (padded && value != NULL && call->type.not_null) {
            binding->variables[value->column].provisional = true;
            binding->variables[value->column].set_once = false;
            value = weir_bound_call2(planner, "COALESCE", value, weir_bound_cast(planner, weir_bound_bigint(planner, 0), call->type));
        }
        if (written.items[i]->kind == WEIR_EXPR_AGG) {
            weir__scope_add_call(scope, written.items[i], value);
        }
    }
}

bool weir__bind_grouping(struct weir_scope *scope, bool sparse)
{
    struct weir_binding *binding = scope->binding;
    struct weir_exprs written = weir__find_calls(scope, weir__is_group_call);
    bool grouped = scope->select->groups.count > 0 || scope->select->having != NULL;
    if (written.count == 0 && !grouped) {
        return false;
    }
    const struct weir_expr *is_real = pad_for_totals(scope);
    struct weir_exprs bound = {0};
    for (uint32_t i = 0; i < written.count; i++) {
        grouped = grouped || !weir__is_window_property(written.items[i]);
        weir_exprs_add(binding->planner, &bound,
                       written.items[i]->kind == WEIR_EXPR_AGG ? bind_call(scope, written.items[i]) : NULL);
    }
    struct grouping grouping = {.scope = scope};
    bind_keys(&grouping);
    scope->keys = weir__concat(binding, grouping.fixed, grouping.optional);
    scope->key_variables =
        weir__concat(binding, weir__relation_compute(binding, &scope->from.rows, scope->keys), (struct weir_exprs){0});
    struct weir_exprs keys = scope->key_variables;
    if (grouping.sets.count > 1) {
        expand(&grouping, keys);
        keys = weir__concat(binding, keys, weir__list_of(binding, grouping.set_number));
    }
    if (is_real != NULL) {
        exclude_padding(&grouping, is_real, bound);
    }
    keys = weir__concat(binding, weir__bind_group_window(scope, grouping.window, keys, written), keys);
    for (uint32_t i = 0; i < written.count; i++) {
        if (is_set_function(written.items[i])) {
            weir__scope_add_call(scope, written.items[i], bind_set_function(&grouping, written.items[i]));
        }
    }
    sparse = sparse && grouped && !any_has_own_empty(bound);
    if (grouped) {
        aggregate(&grouping, keys, written, bound, sparse);
        scope->grouped = true;
    }
    return sparse;
}
