#include "common/expr/expr_facts.h"

#include "common/base/level.h"
#include "common/data/type_parts.h"
#include "common/expr/fn.h"
#include "common/expr/time_pattern.h"

static bool has_flag(const struct weir_expr *node, uint32_t flag)
{
    return node->kind == WEIR_EXPR_CALL && (weir__fns[node->fn].flags & flag) != 0;
}

bool weir_expr_node_is_volatile(const struct weir_expr *node)
{
    return has_flag(node, WEIR_FN_VOLATILE);
}

/* Some functions fail only for a bad second argument, and that is mostly a literal. */
static bool has_harmless_literal(const struct weir_expr *call)
{
    if (call->nargs != 2 || call->args[1]->kind != WEIR_EXPR_LITERAL || call->args[1]->value.is_null) {
        return false;
    }
    const struct weir_value *value = &call->args[1]->value;
    enum weir_fn_rule rule = weir__fns[call->fn].rule;
    if (rule == WEIR_RULE_DIVIDE || rule == WEIR_RULE_MODULO) {
        return weir_type_is_integer(value->type.id) && value->u.i64 > 0;
    }
    return call->fn == WEIR_FN_LIKE && (value->u.str.len == 0 || memchr(value->u.str.data, '\\', value->u.str.len) == NULL);
}

/* Whether the expression is the remainder of a division by a constant that fits an INT. */
static bool is_small_remainder(const struct weir_expr *expr)
{
    return expr->kind == WEIR_EXPR_CALL && weir__fns[expr->fn].rule == WEIR_RULE_MODULO && has_harmless_literal(expr) &&
           expr->args[1]->value.u.i64 <= INT32_MAX;
}

bool weir_expr_node_may_fail(const struct weir_expr *node)
{
    if (node->kind == WEIR_EXPR_CAST) {
        bool fits = node->type.id == WEIR_TYPE_INT && is_small_remainder(node->args[0]);
        return !node->safe && !fits && weir__cast_fails(node->args[0]->type, node->type);
    }
    if (node->kind != WEIR_EXPR_CALL || weir__fns[node->fn].rule == WEIR_RULE_COMMON) {
        return false;
    }
    bool overflows = node->type.id == WEIR_TYPE_DECIMAL || weir__is_interval(node->type.id) ||
                     (weir_type_is_time(node->type.id) && node->nargs == 2);
    return overflows || (has_flag(node, WEIR_FN_FAILS) && !has_harmless_literal(node));
}

bool weir_expr_node_is_strict(const struct weir_expr *node)
{
    return node->kind == WEIR_EXPR_CAST || node->kind == WEIR_EXPR_FIELD ||
           (node->kind == WEIR_EXPR_CALL && !has_flag(node, WEIR_FN_HANDLES_NULL | WEIR_FN_NEVER_NULL | WEIR_FN_LAZY));
}

bool weir_expr_node_is_widening(const struct weir_expr *node)
{
    if (node->kind != WEIR_EXPR_CAST) {
        return false;
    }
    struct weir_type from = node->args[0]->type;
    struct weir_type to = node->type;
    if (weir_type_is_integer(from.id) && weir_type_is_integer(to.id)) {
        return weir_type_width(from.id) <= weir_type_width(to.id);
    }
    return from.id == to.id && weir__cast_is_noop(from, to);
}

const struct weir_expr *weir_expr_unnarrowed(const struct weir_expr *node)
{
    if (node == NULL || node->kind != WEIR_EXPR_CAST || !weir_type_is_integer(node->type.id)) {
        return node;
    }
    const struct weir_expr *call = node->args[0];
    bool is_written = node->pos.line != call->pos.line || node->pos.column != call->pos.column;
    bool is_remainder = call->kind == WEIR_EXPR_CALL && weir__fns[call->fn].rule == WEIR_RULE_MODULO;
    return is_remainder && call->type.id == WEIR_TYPE_DECIMAL && !is_written ? call : node;
}

static bool is_new_cast(const struct weir_expr *node)
{
    if (node->kind != WEIR_EXPR_CAST) {
        return false;
    }
    enum weir_type_id from = node->args[0]->type.id, to = node->type.id;
    return from != to && (weir__is_interval(from) || (from == WEIR_TYPE_TIME && to != WEIR_TYPE_VARCHAR));
}

static bool has_pattern_with_zone(const struct weir_expr *node)
{
    bool takes_pattern = node->kind == WEIR_EXPR_CALL && node->nargs == 2 &&
                         (node->fn == WEIR_FN_DATE_FORMAT || node->fn == WEIR_FN_DATE_FORMAT_TEXT || node->fn == WEIR_FN_TO_DATE_BY ||
                          node->fn == WEIR_FN_TO_TIMESTAMP_BY || node->fn == WEIR_FN_FROM_UNIXTIME || node->fn == WEIR_FN_UNIX_TIMESTAMP_OF);
    return takes_pattern && node->args[1]->kind == WEIR_EXPR_LITERAL && !node->args[1]->value.is_null &&
           weir__time_pattern_names_zone(node->args[1]->value.u.str);
}

static uint32_t higher(uint32_t a, uint32_t b)
{
    return a > b ? a : b;
}

uint32_t weir_expr_level(const struct weir_expr *expr)
{
    if (expr == NULL) {
        return WEIR_LEVEL_0_1;
    }
    uint32_t level = expr->kind == WEIR_EXPR_CALL ? weir__fns[expr->fn].level : weir_expr_level(expr->filter);
    if (weir_type_is_nested(expr->type.id) || expr->type.id == WEIR_TYPE_NULL || expr->zone != NULL || is_new_cast(expr)) {
        level = higher(level, WEIR_LEVEL_0_2);
    }
    level = expr->user != NULL || has_pattern_with_zone(expr) ? higher(level, WEIR_LEVEL_0_6) : level;
    level = weir_type_has_empty_row(expr->type) ? higher(level, WEIR_LEVEL_0_14) : level;
    for (uint32_t i = 0; i < expr->nargs; i++) {
        level = higher(level, weir_expr_level(expr->args[i]));
    }
    return level;
}

const struct weir_expr *weir_expr_find_node(const struct weir_expr *expr, bool (*test)(const struct weir_expr *node))
{
    if (expr == NULL || test(expr)) {
        return expr;
    }
    const struct weir_expr *found = weir_expr_find_node(expr->filter, test);
    for (uint32_t i = 0; found == NULL && i < expr->nargs; i++) {
        found = weir_expr_find_node(expr->args[i], test);
    }
    return found;
}

static bool is_column(const struct weir_expr *node)
{
    return node->kind == WEIR_EXPR_COLUMN;
}

static bool is_always_new(const struct weir_expr *node)
{
    return weir_expr_node_is_volatile(node) && (node->fn != WEIR_FN_USER_VOLATILE || weir_expr_find_node(node, is_column) == NULL);
}

bool weir_expr_is_reusable(const struct weir_expr *expr)
{
    return weir_expr_find_node(expr, weir_expr_node_is_volatile) != NULL && weir_expr_find_node(expr, is_always_new) == NULL;
}
