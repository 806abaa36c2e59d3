#include "common/sql/sql_node.h"

#include "common/sql/expr_limits.h"

#include <ctype.h>

#define CALL(pos, name, ...) weir__sql_call(state, pos, name, WEIR__SQL_LIST_OF(state, __VA_ARGS__))

/* The name of a call that holds the values of `WHEN a, b` until its CASE is made. */
#define CHOICES ","

void *weir_sql_list_grow(struct weir_arena *arena, void *items, uint32_t count, size_t item_bytes)
{
    if ((count & (count - 1)) != 0) { /* capacities are powers of two */
        return items;
    }
    if (count == 0) {
        return weir_arena_alloc(arena, item_bytes);
    }
    return memcpy(weir_arena_alloc(arena, 2 * item_bytes * count), items, item_bytes * count);
}

struct weir_sql_list weir__sql_list(struct weir_sql_state *state, struct weir_expr *const *items_until_null)
{
    struct weir_sql_list list = {0};
    for (struct weir_expr *const *item = items_until_null; *item != NULL; item++) {
        WEIR_SQL_ADD(state->arena, list, *item);
    }
    return list;
}

struct weir_sql_list weir__sql_concat(struct weir_sql_state *state, struct weir_sql_list head, struct weir_sql_list tail)
{
    for (uint32_t i = 0; i < tail.count; i++) {
        WEIR_SQL_ADD(state->arena, head, tail.items[i]);
    }
    return head;
}

struct weir_sql_name weir__sql_upper(struct weir_sql_state *state, struct weir_sql_name name)
{
    char *upper = weir_arena_strdup(state->arena, name.text);
    for (char *c = upper; *c != '\0'; c++) {
        *c = (char)toupper((unsigned char)*c);
    }
    return (struct weir_sql_name){upper, name.pos};
}

struct weir_type weir__sql_type(struct weir_sql_state *state, struct weir_sql_name text)
{
    struct weir_type type = weir_type_of(WEIR_TYPE_INT);
    struct weir_error err;
    if (weir_type_parse(weir_slice_str(text.text), &type, &err) != WEIR_OK) {
        weir__sql_fail(state, text.pos, err.rc, "%s", err.text);
    }
    return type;
}

static bool is_call(const struct weir_expr *expr, const char *name)
{
    return expr->kind == WEIR_EXPR_CALL && strcmp(expr->name, name) == 0;
}

/* Counts a part of the node, and checks the limits. */
static void add_part(struct weir_sql_state *state, struct weir_expr *node, const struct weir_expr *part)
{
    node->nodes += part->nodes;
    node->depth = node->depth > part->depth ? node->depth : part->depth + 1;
    struct weir_expr_limits most = weir_expr_limits_written(state->statement != NULL);
    if (node->nodes > most.nodes) {
        weir__sql_fail(state, node->pos, WEIR_LIMIT, "the expression has more than %u parts%s", most.nodes,
                       state->statement != NULL && is_call(node, "IN") ? "; read a longer list from a table" : "");
    }
    if (node->depth > most.depth) {
        weir__sql_fail(state, node->pos, WEIR_LIMIT, "the expression is nested more than %u levels deep", most.depth);
    }
}

struct weir_expr *weir__sql_node(struct weir_sql_state *state, struct weir_expr node, struct weir_sql_list args)
{
    node.args = args.items;
    node.nargs = args.count;
    node.nodes = node.depth = 1;
    for (uint32_t i = 0; i < args.count; i++) {
        add_part(state, &node, args.items[i]);
    }
    if (node.filter != NULL) {
        add_part(state, &node, node.filter);
    }
    struct weir_expr *made = weir_arena_alloc(state->arena, sizeof(*made));
    *made = node;
    made->origin = (uintptr_t)made;
    return made;
}

struct weir_expr *weir__sql_call(struct weir_sql_state *state, struct weir_expr_pos pos, const char *name,
                                 struct weir_sql_list args)
{
    return weir__sql_node(state, (struct weir_expr){.kind = WEIR_EXPR_CALL, .pos = pos, .name = name}, args);
}

struct weir_expr *weir__sql_chain(struct weir_sql_state *state, struct weir_expr_pos pos, const char *name,
                                  struct weir_expr *left, struct weir_expr *right)
{
    if (!is_call(left, name)) {
        return CALL(pos, name, left, right);
    }
    left->args = weir_sql_list_grow(state->arena, left->args, left->nargs, sizeof(*left->args));
    left->args[left->nargs++] = right;
    add_part(state, left, right);
    return left;
}

struct weir_expr *weir__sql_join_strings(struct weir_sql_state *state, struct weir_expr_pos pos, struct weir_expr *left,
                                         struct weir_expr *right)
{
    bool is_long = is_call(left, "||") && left->nargs == 2 && left->depth >= WEIR_EXPR_DEPTH_MAX / 2;
    if (is_long && left->args[1]->depth < left->args[0]->depth) {
        return CALL(left->pos, "||", left->args[0], weir__sql_join_strings(state, pos, left->args[1], right));
    }
    return CALL(pos, "||", left, right);
}

struct weir_expr *weir__sql_column(struct weir_sql_state *state, struct weir_sql_name name)
{
    struct weir_expr node = {.kind = WEIR_EXPR_COLUMN, .pos = name.pos, .name = name.text};
    return weir__sql_node(state, node, (struct weir_sql_list){0});
}

struct weir_expr *weir__sql_field(struct weir_sql_state *state, struct weir_sql_name name, struct weir_sql_list args)
{
    return weir__sql_node(state, (struct weir_expr){.kind = WEIR_EXPR_FIELD, .pos = name.pos, .name = name.text}, args);
}

struct weir_expr *weir__sql_cast(struct weir_sql_state *state, struct weir_expr_pos pos, struct weir_expr *operand,
                                 struct weir_type type)
{
    struct weir_expr node = {.kind = WEIR_EXPR_CAST, .pos = pos, .type = type};
    return weir__sql_node(state, node, WEIR__SQL_LIST_OF(state, operand));
}

struct weir_expr *weir__sql_between(struct weir_sql_state *state, struct weir_expr_pos pos, struct weir_sql_list args,
                                    bool symmetric)
{
    struct weir_expr *value = args.items[0], *low = args.items[1], *high = args.items[2];
    struct weir_expr *between = CALL(pos, "AND", weir__sql_compare(state, pos, ">=", value, low),
                                     weir__sql_compare(state, pos, "<=", value, high));
    if (!symmetric) {
        return between;
    }
    return CALL(pos, "OR", between, weir__sql_between(state, pos, WEIR__SQL_LIST_OF(state, value, high, low), false));
}

struct weir_expr *weir__sql_overlaps(struct weir_sql_state *state, struct weir_expr_pos pos, struct weir_expr *left,
                                     struct weir_expr *right)
{
    if (!is_call(left, "ROW") || left->nargs != 2 || !is_call(right, "ROW") || right->nargs != 2) {
        weir__sql_fail(state, pos, WEIR_INVALID, "OVERLAPS compares two periods: (start, end) OVERLAPS (start, end)");
        return left;
    }
    return CALL(pos, "OVERLAPS", left->args[0], left->args[1], right->args[0], right->args[1]);
}

struct weir_expr *weir__sql_choices(struct weir_sql_state *state, struct weir_sql_list choices)
{
    return choices.count == 1 ? choices.items[0] : weir__sql_call(state, choices.items[1]->pos, CHOICES, choices);
}

struct weir_expr *weir__sql_case(struct weir_sql_state *state, struct weir_expr_pos pos, struct weir_expr *operand,
                                 struct weir_sql_list arms, struct weir_expr *otherwise)
{
    for (uint32_t i = 0; i < arms.count; i += 2) {
        struct weir_expr *when = arms.items[i];
        if (is_call(when, CHOICES) && operand == NULL) {
            weir__sql_fail(state, when->pos, WEIR_INVALID, "WHEN takes one condition; join several with OR");
        } else if (is_call(when, CHOICES)) {
            struct weir_sql_list choices = {when->args, when->nargs};
            arms.items[i] = weir__sql_call(state, when->pos, "IN",
                                           weir__sql_concat(state, WEIR__SQL_LIST_OF(state, operand), choices));
        } else if (operand != NULL) {
            arms.items[i] = CALL(when->pos, "=", operand, when);
        }
    }
    if (otherwise != NULL) {
        WEIR_SQL_ADD(state->arena, arms, otherwise);
    }
    return weir__sql_node(state, (struct weir_expr){.kind = WEIR_EXPR_CASE, .pos = pos}, arms);
}

static struct weir_expr *statement_node(struct weir_sql_state *state, struct weir_expr node, struct weir_expr *operand,
                                        uint32_t inner_depth)
{
    if (state->statement == NULL) {
        weir__sql_fail(state, node.pos, WEIR_INVALID, "subqueries and OVER exist only in SQL scripts");
    }
    struct weir_expr *made = weir__sql_node(state, node, WEIR__SQL_LIST_OF(state, operand));
    add_part(state, made, &(struct weir_expr){.depth = inner_depth});
    return made;
}

struct weir_expr *weir__sql_subquery(struct weir_sql_state *state, struct weir_expr_pos pos, enum weir_subquery_kind kind,
                                     struct weir_expr *operand, const struct weir_sql_query *query)
{
    struct weir_expr node = {.kind = WEIR_EXPR_SUBQUERY, .pos = pos, .subquery = kind, .query = query};
    return statement_node(state, node, operand, query->depth);
}

struct weir_expr *weir__sql_over(struct weir_sql_state *state, struct weir_expr *call, const struct weir_sql_over *over)
{
    struct weir_expr node = {.kind = WEIR_EXPR_OVER, .pos = call->pos, .over = over};
    return statement_node(state, node, call, weir__sql_over_depth(over));
}

/* `(1, 2)` and `ROW(1, 2)` are rows of two values, but `(ROW(1, 2))` is a row of one. */
struct weir_expr *weir__sql_values_row(struct weir_sql_state *state, struct weir_sql_span span, struct weir_expr *expr)
{
    struct weir_expr_pos pos = weir__sql_pos(state, span);
    bool is_whole = weir__sql_spells(&state->tokens[span.first], "ROW") || expr->pos.length == pos.length;
    return is_call(expr, "ROW") && is_whole ? expr : CALL(pos, "ROW", expr);
}
