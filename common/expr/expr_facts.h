/* What a planner may assume about one node of a bound expression. Its operands are not looked into. */
#ifndef WEIR_COMMON_EXPR_EXPR_FACTS_H
#define WEIR_COMMON_EXPR_EXPR_FACTS_H

#include "common/expr/expr.h"

/* Whether the same operands may give another value. */
bool weir_expr_node_is_volatile(const struct weir_expr *node);

/* The first node of a whole tree that passes the test, or NULL. Takes NULL. */
const struct weir_expr *weir_expr_find_node(const struct weir_expr *expr, bool (*test)(const struct weir_expr *node));

/* True if a whole tree is volatile only by users' functions, each of which reads a column. An update
 * keeps such a value unless one of the tree's columns changes. */
bool weir_expr_is_reusable(const struct weir_expr *expr);

/* False only if no values of the operands make it fail. */
bool weir_expr_node_may_fail(const struct weir_expr *node);

/* True only if it is NULL whenever an operand is NULL that is no literal. */
bool weir_expr_node_is_strict(const struct weir_expr *node);

/* True only if it is a cast that keeps different values different, and in their order. */
bool weir_expr_node_is_widening(const struct weir_expr *node);

/* In SQL, the remainder of a whole DECIMAL and an integer is cast to the integer's type. This returns
 * the remainder without that cast, and any other node, or NULL, as it is. Keys, comparisons, casts and
 * aggregates take that form, so that their state is the same as in releases that added no cast. */
const struct weir_expr *weir_expr_unnarrowed(const struct weir_expr *node);

/* The level (common/base/level.h) that the types and functions of a whole tree need. Takes NULL. */
uint32_t weir_expr_level(const struct weir_expr *expr);

#endif
