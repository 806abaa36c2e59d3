#include "jobmanager/sql/binding.h"

#include "common/base/vec.h"
#include "common/expr/bind.h"
#include "common/expr/expr_facts.h"
#include "common/sql/expr_limits.h"
#include "jobmanager/sql/bind_raw.h"

enum { LISTED_NAMES_MAX = 12 };

void weir__problem(struct weir_binding *binding, struct weir_expr_pos pos, const char *format, ...)
{
    if (binding->exhausted) {
        return;
    }
    va_list args;
    va_start(args, format);
    weir_sql_problem_va(binding->planner->problems, pos, format, args);
    va_end(args);
}

static bool within(struct weir_binding *binding, uint32_t count, uint32_t most, const char *what)
{
    if (count > most) {
        weir__problem(binding, binding->pos,
                      "the statement has more than %u %s when its views and WITH queries are written out; "
                      "split it into several jobs", most, what);
        binding->exhausted = true;
    }
    return !binding->exhausted;
}

bool weir__spend(struct weir_binding *binding, uint32_t terms)
{
    binding->terms += terms;
    binding->exhausted = binding->exhausted || !weir_sql_problems_in_time(binding->planner->problems);
    return within(binding, binding->terms, WEIR_BIND_TERMS_MAX, "columns and parts of expressions");
}

bool weir__enter(struct weir_binding *binding, enum weir_bind_part part)
{
    uint32_t depth_max = part == WEIR_BIND_NODE ? WEIR_BIND_DEPTH_MAX : WEIR_SQL_EXPR_DEPTH_MAX;
    binding->nodes += part == WEIR_BIND_NODE ? 1 : 0;
    if (!weir__spend(binding, 1) ||
        !within(binding, binding->nodes, WEIR_BIND_NODES_MAX, "queries, tables and joins") ||
        !within(binding, binding->depths[part] + 1, depth_max, "levels")) {
        return false;
    }
    binding->depths[part]++;
    return true;
}

void weir__leave(struct weir_binding *binding, enum weir_bind_part part)
{
    weir_assert(binding->depths[part] > 0);
    binding->depths[part]--;
}

const char *weir__suggest(struct weir_binding *binding, const char *name, const char *const *names, uint32_t count)
{
    struct weir_arena *arena = binding->planner->arena;
    if (!weir__spend(binding, count)) {
        return "";
    }
    const char *nearest = weir_nearest_name(weir_slice_str(name), names, count);
    if (nearest != NULL) {
        return weir_arena_fmt(arena, "; did you mean `%s`?", nearest);
    }
    const char *text = "";
    for (uint32_t i = 0; i < count && i < LISTED_NAMES_MAX; i++) {
        const char *before = i == 0 ? "; expected " : i + 1 == count ? " or " : ", ";
        text = weir_arena_fmt(arena, "%s%s`%s`", text, before, names[i]);
    }
    return count > LISTED_NAMES_MAX ? weir_arena_fmt(arena, "%s or one of %u more", text, count - LISTED_NAMES_MAX)
                                    : text;
}

const char *weir__type_words(struct weir_binding *binding, struct weir_type type)
{
    type.not_null = false;
    return weir_arena_strdup(binding->planner->arena, weir_type_text(type).text);
}

const char *weir__count_words(struct weir_binding *binding, uint32_t count, const char *noun)
{
    return weir_arena_fmt(binding->planner->arena, "%u %s%s", count, noun, count == 1 ? "" : "s");
}

/* --- variables --- */

static struct weir_expr *copy_node(struct weir_binding *binding, const struct weir_expr *node)
{
    struct weir_expr *copy = weir_planner_array(binding->planner, 1, sizeof(*copy));
    *copy = *node;
    return copy;
}

const struct weir_expr *weir__variable(struct weir_binding *binding, const char *name, struct weir_type type)
{
    uint32_t number = (uint32_t)binding->nvariables++;
    binding->variables = weir_vec_grow(binding->variables, &binding->variables_cap, sizeof(*binding->variables),
                                       binding->nvariables);
    binding->variables[number] = (struct weir_variable){.type = type};
    struct weir_expr node = {.kind = WEIR_EXPR_COLUMN, .type = type, .column = number, .nodes = 1, .depth = 1};
    node.name = name != NULL ? name : "EXPR$";
    return copy_node(binding, &node);
}

const struct weir_expr *weir__variable_for(struct weir_binding *binding, const char *name, const struct weir_expr *expr)
{
    const struct weir_expr *variable = weir__variable(binding, name, expr->type);
    binding->variables[variable->column].provisional = weir__is_provisional(binding, expr);
    binding->variables[variable->column].set_once = weir__is_set_once(binding, expr);
    return variable;
}

bool weir__is_set_once(const struct weir_binding *binding, const struct weir_expr *expr)
{
    if (!weir_expr_node_is_strict(expr)) {
        return !weir__is_provisional(binding, expr) ||
               (expr->kind == WEIR_EXPR_COLUMN && binding->variables[expr->column].set_once);
    }
    bool once = true;
    for (uint32_t i = 0; once && i < expr->nargs; i++) {
        once = weir__is_set_once(binding, expr->args[i]);
    }
    return once;
}

bool weir__is_provisional(const struct weir_binding *binding, const struct weir_expr *expr)
{
    bool found = expr->kind == WEIR_EXPR_COLUMN && binding->variables[expr->column].provisional;
    for (uint32_t i = 0; !found && i < expr->nargs; i++) {
        found = weir__is_provisional(binding, expr->args[i]);
    }
    return found;
}

const struct weir_expr *weir__read(struct weir_binding *binding, const struct weir_expr *variable,
                                   struct weir_expr_pos pos)
{
    if (variable == NULL) {
        return NULL;
    }
    weir_assert(variable->kind == WEIR_EXPR_COLUMN);
    struct weir_type type = binding->variables[variable->column].type;
    struct weir_expr *node =
        copy_node(binding, type.id == WEIR_TYPE_NULL ? weir_bound_null(binding->planner, type) : variable);
    node->type = type;
    node->pos = pos;
    return node;
}

void weir__make_nullable(struct weir_binding *binding, struct weir_exprs variables)
{
    for (uint32_t i = 0; i < variables.count; i++) {
        if (variables.items[i] != NULL) {
            binding->variables[variables.items[i]->column].type.not_null = false;
        }
    }
}

static void collect_variables(struct weir_binding *binding, const struct weir_expr *expr, struct weir_exprs *found)
{
    if (expr == NULL) {
        return;
    }
    if (expr->kind == WEIR_EXPR_COLUMN && weir__place_of(*found, expr) == WEIR_NOWHERE) {
        weir_exprs_add(binding->planner, found, expr);
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        collect_variables(binding, expr->args[i], found);
    }
    collect_variables(binding, expr->filter, found);
}

struct weir_exprs weir__variables_of(struct weir_binding *binding, struct weir_exprs exprs)
{
    struct weir_exprs found = {0};
    for (uint32_t i = 0; i < exprs.count; i++) {
        collect_variables(binding, exprs.items[i], &found);
    }
    return found;
}

/* --- lists --- */

struct weir_exprs weir__list_of(struct weir_binding *binding, const struct weir_expr *expr)
{
    return weir__concat(binding, (struct weir_exprs){.items = &expr, .count = 1}, (struct weir_exprs){0});
}

struct weir_exprs weir__concat(struct weir_binding *binding, struct weir_exprs first, struct weir_exprs second)
{
    struct weir_exprs both = {.count = first.count + second.count};
    both.items = weir_planner_array(binding->planner, both.count, sizeof(*both.items));
    for (uint32_t i = 0; i < both.count; i++) {
        both.items[i] = i < first.count ? first.items[i] : second.items[i - first.count];
    }
    return both;
}

uint32_t weir__place_of(struct weir_exprs list, const struct weir_expr *expr)
{
    for (uint32_t i = 0; expr != NULL && i < list.count; i++) {
        const struct weir_expr *item = list.items[i];
        if (item != NULL && item->kind == expr->kind &&
            (expr->kind == WEIR_EXPR_COLUMN ? item->column == expr->column : weir_bound_equal(item, expr))) {
            return i;
        }
    }
    return WEIR_NOWHERE;
}

bool weir__all_bound(struct weir_exprs list)
{
    for (uint32_t i = 0; i < list.count; i++) {
        if (list.items[i] == NULL) {
            return false;
        }
    }
    return true;
}

const struct weir_expr *weir__replace(struct weir_binding *binding, const struct weir_expr *expr,
                                      struct weir_exprs from, struct weir_exprs to)
{
    weir_assert(from.count == to.count);
    if (expr == NULL || expr->kind == WEIR_EXPR_LITERAL || from.count == 0) {
        return expr;
    }
    uint32_t place = weir__place_of(from, expr);
    if (place != WEIR_NOWHERE) {
        return weir__read(binding, to.items[place], expr->pos);
    }
    const struct weir_expr *filter = weir__replace(binding, expr->filter, from, to);
    bool changed = filter != expr->filter;
    struct weir_exprs args = {0};
    for (uint32_t i = 0; i < expr->nargs; i++) {
        weir_exprs_add(binding->planner, &args, weir__replace(binding, expr->args[i], from, to));
        changed = changed || args.items[i] != expr->args[i];
    }
    return changed ? weir__typed_node(binding, expr, args, filter) : expr;
}

/* --- typing --- */

const struct weir_expr *weir__typed_node(struct weir_binding *binding, const struct weir_expr *node,
                                         struct weir_exprs args, const struct weir_expr *filter)
{
    weir_assert(args.count == node->nargs);
    if (binding->exhausted || !weir__all_bound(args) || (node->filter != NULL && filter == NULL)) {
        return NULL;
    }
    if (node->kind == WEIR_EXPR_CAST) {
        const struct weir_call_site site = {
            .session = binding->session, .arena = binding->planner->arena, .options = &binding->planner->options.exprs};
        const struct weir_expr *operand = weir__raw_cast_operand(&site, node, args.items[0]);
        if (operand == NULL) {
            return NULL;
        }
        args = operand == args.items[0] ? args : weir__list_of(binding, operand);
    }
    const struct weir_expr *typed = NULL;
    struct weir_error err;
    size_t bytes_before = weir_arena_used_bytes(binding->planner->arena);
    if (weir_expr_bind_node(node, args.items, filter, &binding->planner->options.exprs, binding->planner->arena,
                            &typed, &err) != WEIR_OK) {
        weir_sql_problem_of_error(binding->planner->problems, node->pos, &err);
    }
    size_t bytes = weir_arena_used_bytes(binding->planner->arena) - bytes_before;
    return weir__spend(binding, (uint32_t)(bytes / WEIR_BIND_TERM_BYTES)) ? typed : NULL;
}

const struct weir_expr *weir__storable(struct weir_binding *binding, const struct weir_expr *expr)
{
    bool bare = expr != NULL && expr->type.id == WEIR_TYPE_NULL;
    return bare ? weir_bound_null(binding->planner, weir_type_of(WEIR_TYPE_BOOLEAN)) : expr;
}
