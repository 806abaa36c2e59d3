/* Binding a node at a time, for callers that resolve names themselves. expr.h binds whole trees. */
#ifndef WEIR_COMMON_EXPR_BIND_H
#define WEIR_COMMON_EXPR_BIND_H

#include "common/expr/expr.h"

/* Types one node that is no COLUMN, with casts and folding as in weir_expr_bind. `args` are its
 * node->nargs operands and `filter` is an aggregate's condition or NULL, all of them bound; the
 * node's own only tell whether compared rows are written out, and may be NULL. A bare NULL keeps
 * the type NULL. `options` may be NULL. Errors begin with "line:column: ". */
enum weir_rc weir_expr_bind_node(const struct weir_expr *node, const struct weir_expr *const *args,
                                 const struct weir_expr *filter, const struct weir_expr_options *options,
                                 struct weir_arena *arena, const struct weir_expr **out_expr,
                                 struct weir_error *err) WEIR_CHECKED;

/* The type that holds the values of both, as for the branches of CASE. False if there is none. */
bool weir_expr_common_type(struct weir_type a, struct weir_type b, struct weir_type *out_type);

/* Up to release 0.14, JSON paths rounded numbers to doubles. The results can be keys or rows in a job's state, where
 * a retraction must find them again, so jobs with older plans keep rounding. Their trees are stored like any other.
 *
 * weir_expr_round_json makes all calls of a resolved tree round, and returns whether it changed any. Binding does not fold
 * a call whose value depends on that.
 * weir_expr_fold_rounding_json returns the rounded literal for such a call, and any other node as it is. */
bool weir_expr_round_json(struct weir_expr *expr);
const struct weir_expr *weir_expr_fold_rounding_json(const struct weir_expr *node, struct weir_arena *arena);

#endif
