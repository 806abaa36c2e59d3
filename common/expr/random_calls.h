/*
 * A call is random if two evaluations for one row may differ: RAND, RAND_INTEGER, UUID, and a user's
 * function that is not deterministic. NOW() is not, because the time does not move within a batch.
 * Constructs such as BETWEEN, IN, NULLIF and `CASE x WHEN` copy their operand. The copies of a random
 * call have the same `origin`. Pure.
 *
 * [RANDOM-1] Within one expression, all copies of a built-in random call have one value for each row.
 *     The binder refuses copies of a user's call.
 * [RANDOM-2] Separate expressions share no values. So the planner keeps the copies in one expression,
 *     or computes the value as a column.
 */
#ifndef WEIR_COMMON_EXPR_RANDOM_CALLS_H
#define WEIR_COMMON_EXPR_RANDOM_CALLS_H

#include "common/sql/expr_tree.h"

/* The random calls that a bound expression repeats, each once, in an order that depends only on the tree. */
struct weir_random_calls {
    const struct weir_expr **items;
    uint32_t count;
};

bool weir_expr_node_is_random(const struct weir_expr *node);

/* Whether the bound expression contains a random call. Accepts NULL. */
bool weir_expr_is_random(const struct weir_expr *expr);

/* Whether both bound expressions contain a copy of the same random call. */
bool weir_random_calls_overlap(const struct weir_expr *a, const struct weir_expr *b);

struct weir_random_calls weir_random_calls_repeated(const struct weir_expr *expr, struct weir_arena *arena);

/* The position, from 1, of the call of which the node is a copy; 0 if there is none. */
uint32_t weir_random_calls_number(struct weir_random_calls calls, const struct weir_expr *node);

#endif
