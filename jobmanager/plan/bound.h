/*
 * Making, comparing and rewriting bound expressions. Results lie in the planner's arena and share
 * nodes with the arguments, which are never changed.
 *
 * A function that can fail returns NULL after it has reported a problem, and returns NULL quietly
 * if an expression that it is given is NULL. So calls can be nested and checked once.
 */
#ifndef WEIR_JOBMANAGER_PLAN_BOUND_H
#define WEIR_JOBMANAGER_PLAN_BOUND_H

#include "jobmanager/plan/columns.h"

/* A list of expressions. Zeros are the empty list, and a list over another's array has cap 0. */
struct weir_exprs {
    const struct weir_expr **items;
    uint32_t count, cap;
};

void weir_exprs_add(struct weir_planner *planner, struct weir_exprs *list, const struct weir_expr *expr);

/* The place of an equal expression, which is added if the list has none. */
uint32_t weir_exprs_intern(struct weir_planner *planner, struct weir_exprs *list, const struct weir_expr *expr);

/* --- making --- */

const struct weir_expr *weir_bound_column(struct weir_planner *planner, const struct weir_schema *schema,
                                          uint32_t column);

/* All columns of the schema, in order. */
struct weir_exprs weir_bound_columns(struct weir_planner *planner, const struct weir_schema *schema);

const struct weir_expr *weir_bound_literal(struct weir_planner *planner, struct weir_value value);
const struct weir_expr *weir_bound_null(struct weir_planner *planner, struct weir_type type);
const struct weir_expr *weir_bound_bool(struct weir_planner *planner, bool value);
const struct weir_expr *weir_bound_bigint(struct weir_planner *planner, int64_t value);
const struct weir_expr *weir_bound_interval(struct weir_planner *planner, int64_t ms);

/* A call by name, as weir_expr_bind makes it: with implicit casts, and folded if it is constant.
 * "IF" makes a CASE. The short forms take the place of their first argument. */
const struct weir_expr *weir_bound_call(struct weir_planner *planner, const char *name, struct weir_exprs args,
                                        struct weir_expr_pos pos);
const struct weir_expr *weir_bound_call1(struct weir_planner *planner, const char *name, const struct weir_expr *arg);
const struct weir_expr *weir_bound_call2(struct weir_planner *planner, const char *name, const struct weir_expr *left,
                                         const struct weir_expr *right);

/* CAST(expr AS type), or expr if it has this type. */
const struct weir_expr *weir_bound_cast(struct weir_planner *planner, const struct weir_expr *expr,
                                        struct weir_type type);

/* The AND of the conditions, evaluated in their order; TRUE if there are none. */
const struct weir_expr *weir_bound_and(struct weir_planner *planner, struct weir_exprs conditions);

/* The condition with the same TRUE rows, in which a conjunct that may fail is evaluated only where
 * all before it are TRUE. A plain AND goes on after an UNKNOWN, too. */
const struct weir_expr *weir_bound_guard(struct weir_planner *planner, const struct weir_expr *condition);

/* --- looking --- */

/* The parts of nested ANDs, in order. TRUE has none. */
struct weir_exprs weir_bound_conjuncts(struct weir_planner *planner, const struct weir_expr *condition);

/* Whether the trees are the same, apart from places, nullability and the names of columns. */
bool weir_bound_equal(const struct weir_expr *a, const struct weir_expr *b);

bool weir_bound_is_call(const struct weir_expr *expr, const char *name);
bool weir_bound_is_true(const struct weir_expr *expr);

/* Whether the expression is a call of `=`, IS NOT DISTINCT FROM or $SAME_GROUP. */
bool weir_bound_is_equality(const struct weir_expr *expr);

/* Whether the expression's type has NaN, for which every comparison but `<>` is FALSE. */
bool weir_bound_may_be_nan(const struct weir_expr *expr);

/* The columns that the expression reads. */
struct weir_column_set weir_bound_reads(const struct weir_expr *expr);

/* A call in the tree whose value may differ for the same row, such as NOW(); or NULL. */
const struct weir_expr *weir_bound_find_volatile(const struct weir_expr *expr);

/* False only if no row can make the evaluation fail. */
bool weir_bound_may_fail(const struct weir_expr *expr);

/* Whether expression i is column i, for each of them. */
bool weir_bound_is_identity(struct weir_exprs exprs);

/* Whether TaskManagers will accept a rewritten expression over `input`. The type of some calls
 * depends on which of their arguments are literals. */
bool weir_bound_is_valid(const struct weir_expr *expr, const struct weir_schema *input);

/* Whether the expression is a column, or a field within one, such as `bid.price`. */
bool weir_bound_is_path(const struct weir_expr *expr);

/* True only if the condition cannot be TRUE for a row in which all these columns are NULL. */
bool weir_bound_rejects_nulls(const struct weir_expr *condition, const struct weir_column_set *nulls);

/* The timestamp column that the expression moves by constant intervals, with their sum; or
 * WEIR_NOWHERE. */
uint32_t weir_bound_moved_column(const struct weir_expr *expr, int64_t *out_by_ms);

/* --- rewriting; these also take aggregate calls, and cannot fail --- */

/* Offers each node to `replace`, parents first. A node for which it returns NULL is kept, with its
 * operands rewritten. A replacement has the type of the node, and is not visited. */
const struct weir_expr *weir_bound_rewrite(struct weir_planner *planner, const struct weir_expr *expr,
                                           const struct weir_expr *(*replace)(const struct weir_expr *node, void *ctx),
                                           void *ctx);

/* Column i becomes column places[i]. */
const struct weir_expr *weir_bound_remap(struct weir_planner *planner, const struct weir_expr *expr,
                                         const uint32_t *places);

/* Column i becomes column i + by. */
const struct weir_expr *weir_bound_shift(struct weir_planner *planner, const struct weir_expr *expr, int32_t by);

/* Column i becomes values.items[i]. The caller must look at the result's `nodes` and `depth`. */
const struct weir_expr *weir_bound_substitute(struct weir_planner *planner, const struct weir_expr *expr,
                                              struct weir_exprs values);

/* The same for values over `input`, but returns NULL without a problem if the result would be too
 * large or not valid. */
const struct weir_expr *weir_bound_inline(struct weir_planner *planner, const struct weir_expr *expr,
                                          struct weir_exprs values, const struct weir_schema *input);

/* Computes the parts that are constant. */
const struct weir_expr *weir_bound_fold(struct weir_planner *planner, const struct weir_expr *expr);

/* The aggregate call with this FILTER in place of its own. */
const struct weir_expr *weir_bound_with_filter(struct weir_planner *planner, const struct weir_expr *call, const struct weir_expr *filter);

#endif
