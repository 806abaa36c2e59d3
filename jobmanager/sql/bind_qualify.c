#include "jobmanager/sql/bind_qualify.h"

#include "common/expr/random_calls.h"
#include "jobmanager/plan/random_copies.h"
#include "jobmanager/sql/session_private.h"

struct expansion {
    struct weir_binding *binding;
    struct weir_sql_items items;
    const struct weir_scope_tables *from;
};

static struct weir_expr *expand(const struct expansion *expansion, struct weir_expr *expr, bool in_over);

static void *copy_of(const struct expansion *expansion, const void *items, size_t count, size_t item_bytes)
{
    void *copy = weir_planner_array(expansion->binding->planner, count, item_bytes);
    return count == 0 ? copy : memcpy(copy, items, count * item_bytes);
}

/* Within OVER, other engines take the column, and so does an OVER in the select list. */
static void notice_hidden_column(const struct expansion *expansion, const struct weir_expr *name, const struct weir_expr *aliased)
{
    if ((weir__is_name(aliased) && strcmp(aliased->name, name->name) == 0) || weir__contains(aliased, WEIR_EXPR_AGG)) {
        return;
    }
    for (uint32_t i = 0; i < expansion->from->ncolumns; i++) {
        if (strcmp(expansion->from->columns[i].name, name->name) == 0) {
            weir_sql_problem(expansion->binding->session->context.notices, name->pos,
                             "in QUALIFY, `%s` means the alias in the select list and not the column of that name; for the column, "
                             "qualify it with its table or choose another alias",
                             name->name);
            return;
        }
    }
}

static struct weir_expr *aliased_or_itself(const struct expansion *expansion, struct weir_expr *name)
{
    for (uint32_t i = 0; i < expansion->items.count; i++) {
        const struct weir_sql_item *item = &expansion->items.items[i];
        if (item->alias.text != NULL && strcmp(item->alias.text, name->name) == 0) {
            notice_hidden_column(expansion, name, item->expr);
            return item->expr;
        }
    }
    return name;
}

static struct weir_sql_over *expand_window(const struct expansion *expansion, const struct weir_sql_over *written)
{
    struct weir_sql_over *over = copy_of(expansion, written, 1, sizeof(*over));
    over->partition.items = copy_of(expansion, over->partition.items, over->partition.count, sizeof(struct weir_expr *));
    over->order.items = copy_of(expansion, over->order.items, over->order.count, sizeof(*over->order.items));
    for (uint32_t i = 0; i < over->partition.count; i++) {
        over->partition.items[i] = expand(expansion, over->partition.items[i], true);
    }
    for (uint32_t i = 0; i < over->order.count; i++) {
        over->order.items[i].expr = expand(expansion, over->order.items[i].expr, true);
    }
    return over;
}

static struct weir_expr *expand_args(const struct expansion *expansion, const struct weir_expr *expr, bool in_over)
{
    struct weir_expr *copy = copy_of(expansion, expr, 1, sizeof(*copy));
    copy->args = copy_of(expansion, expr->args, expr->nargs, sizeof(struct weir_expr *));
    for (uint32_t i = 0; i < expr->nargs; i++) {
        copy->args[i] = expand(expansion, expr->args[i], in_over);
    }
    return copy;
}

/* An aggregate of GROUP BY reads columns, and a name before a dot may be a table's. */
static struct weir_expr *expand(const struct expansion *expansion, struct weir_expr *expr, bool in_over)
{
    if (expr->kind == WEIR_EXPR_COLUMN) {
        return in_over ? aliased_or_itself(expansion, expr) : expr;
    }
    if (weir__is_name(expr) || weir__is_group_call(expr) || expr->nargs == 0 || !weir__spend(expansion->binding, 1)) {
        return expr;
    }
    if (expr->kind != WEIR_EXPR_OVER) {
        return expand_args(expansion, expr, in_over);
    }
    struct weir_expr *copy = copy_of(expansion, expr, 1, sizeof(*copy));
    copy->args = copy_of(expansion, expr->args, 1, sizeof(struct weir_expr *));
    copy->args[0] = expand_args(expansion, expr->args[0], true);
    copy->over = expand_window(expansion, expr->over);
    return copy;
}

const struct weir_sql_query *weir__qualify_expand(struct weir_binding *binding, const struct weir_sql_query *query,
                                                  const struct weir_scope_tables *from)
{
    if (query->qualify == NULL) {
        return query;
    }
    struct expansion expansion = {binding, query->items, from};
    struct weir_sql_query *copy = copy_of(&expansion, query, 1, sizeof(*copy));
    copy->qualify = expand(&expansion, query->qualify, false);
    return copy;
}

static bool mentions(const struct weir_expr *expr, const char *alias)
{
    bool found = expr->kind == WEIR_EXPR_COLUMN && strcmp(expr->name, alias) == 0;
    for (uint32_t i = 0; !found && i < expr->nargs; i++) {
        found = mentions(expr->args[i], alias);
    }
    for (uint32_t i = 0; !found && expr->kind == WEIR_EXPR_OVER && i < expr->over->partition.count; i++) {
        found = mentions(expr->over->partition.items[i], alias);
    }
    for (uint32_t i = 0; !found && expr->kind == WEIR_EXPR_OVER && i < expr->over->order.count; i++) {
        found = mentions(expr->over->order.items[i].expr, alias);
    }
    return found;
}

void weir__qualify_pin_items(struct weir_scope *scope, const struct weir_expr *qualify, bool with_over)
{
    for (uint32_t i = 0; qualify != NULL && i < scope->select->items.count; i++) {
        const struct weir_sql_item *item = &scope->select->items.items[i];
        if (item->alias.text == NULL || weir__contains(item->expr, WEIR_EXPR_OVER) != with_over || !mentions(qualify, item->alias.text)) {
            continue;
        }
        struct weir_scope trial = *scope; /* binding a subquery changes the scope's rows */
        trial.clause = "the select list";
        const struct weir_expr *value = weir__bind_expr(&trial, item->expr);
        if (weir_expr_is_random(value) && weir_random_may_correct(scope->binding->planner, value->pos)) {
            *scope = trial;
            weir__scope_pin(scope, item->expr, weir__relation_compute_random(scope->binding, &scope->from.rows, value));
        }
    }
}

void weir__bind_qualify(struct weir_scope *scope, const struct weir_selection *selection)
{
    scope->aliases = selection->names;
    scope->aliased = selection->items;
    weir__bind_filter(scope, scope->select->qualify, "QUALIFY");
}
