#include "jobmanager/sql/scope.h"

#include <strings.h>

bool weir__is_name(const struct weir_expr *expr)
{
    while (expr->kind == WEIR_EXPR_FIELD && expr->name != NULL) {
        expr = expr->args[0];
    }
    return expr->kind == WEIR_EXPR_COLUMN;
}

/* What stands before the last dot of a name, or NULL. */
static const struct weir_expr *qualifier_of(const struct weir_expr *name)
{
    return name->kind == WEIR_EXPR_FIELD ? name->args[0] : NULL;
}

bool weir__scope_qualifies(const struct weir_expr *qualifier, const struct weir_scope_column *column)
{
    if (qualifier == NULL) {
        return !column->merged;
    }
    struct weir_sql_database database = column->database != NULL ? *column->database : (struct weir_sql_database){0};
    const char *const parts[] = {column->table, database.name, weir_sql_database_catalog(database), NULL};
    for (uint32_t i = 0; qualifier != NULL; i++, qualifier = qualifier_of(qualifier)) {
        if (parts[i] == NULL || strcmp(parts[i], qualifier->name) != 0) {
            return false;
        }
    }
    return true;
}

struct match {
    struct weir_scope_column *first, *second;
    bool has_table; /* the qualifier fits some column */
};

static struct match match_name(const struct weir_scope_tables *tables, const struct weir_expr *name)
{
    struct match match = {0};
    for (uint32_t i = 0; i < tables->ncolumns && match.second == NULL; i++) {
        struct weir_scope_column *column = &tables->columns[i];
        if (weir__scope_qualifies(qualifier_of(name), column)) {
            match.has_table = true;
            if (strcmp(column->name, name->name) == 0) {
                *(match.first == NULL ? &match.first : &match.second) = column;
            }
        }
    }
    return match;
}

static void report_twins(struct weir_binding *binding, const struct weir_expr *name)
{
    weir__problem(binding, name->pos, "two columns are called `%s`; rename one with AS", name->name);
}

static void report_ambiguous(struct weir_binding *binding, const struct weir_expr *name, struct match match)
{
    const char *first = match.first->table;
    const char *second = match.second->table;
    if (first == NULL || second == NULL || strcmp(first, second) == 0) {
        report_twins(binding, name);
    } else {
        weir__problem(binding, name->pos, "the column `%s` is ambiguous; write %s.%s or %s.%s", name->name, first,
                      name->name, second, name->name);
    }
}

static void report_no_column(struct weir_binding *binding, const struct weir_scope_tables *tables,
                             const struct weir_expr *name, const char *owner)
{
    const char **names = weir_calloc(tables->ncolumns + 1, sizeof(*names));
    uint32_t count = 0;
    for (uint32_t i = 0; i < tables->ncolumns; i++) {
        if (qualifier_of(name) == NULL || weir__scope_qualifies(qualifier_of(name), &tables->columns[i])) {
            names[count++] = tables->columns[i].name;
        }
    }
    weir__problem(binding, name->pos, "%s has no column `%s`%s", owner, name->name,
                  weir__suggest(binding, name->name, names, count));
    weir_free(names);
}

struct weir_scope_column *weir__scope_column(struct weir_binding *binding, const struct weir_scope_tables *tables,
                                             struct weir_sql_name name, const char *owner)
{
    struct weir_expr written = {.kind = WEIR_EXPR_COLUMN, .name = name.text, .pos = name.pos};
    struct match match = match_name(tables, &written);
    if (match.second != NULL) {
        report_twins(binding, &written);
        return NULL;
    }
    if (match.first == NULL && !tables->incomplete) {
        report_no_column(binding, tables, &written, owner);
    }
    return match.first;
}

/* The name before a dot is neither a table nor a column. */
static void report_no_table(const struct weir_scope *scope, const struct weir_expr *name)
{
    const char **names = weir_calloc(WEIR_COLUMNS_MAX + 1, sizeof(*names));
    uint32_t count = 0;
    for (const struct weir_scope *at = scope; at != NULL; at = at->outer) {
        for (uint32_t i = 0; i < at->from.ncolumns && count < WEIR_COLUMNS_MAX; i++) {
            const struct weir_scope_column *column = &at->from.columns[i];
            if (column->table != NULL && (i == 0 || column->table != column[-1].table)) {
                names[count++] = column->table;
            }
            if (column->variable != NULL && column->variable->type.id == WEIR_TYPE_ROW) {
                names[count++] = column->name;
            }
        }
    }
    weir__problem(scope->binding, name->pos, "no table or ROW is called `%s` here%s", name->name,
                  weir__suggest(scope->binding, name->name, names, count));
    weir_free(names);
}

static bool is_select_alias(const struct weir_scope *scope, const struct weir_expr *name)
{
    for (uint32_t i = 0; scope->select != NULL && i < scope->select->items.count; i++) {
        const struct weir_sql_item *item = &scope->select->items.items[i];
        if (item->alias.text != NULL && strcmp(item->alias.text, name->name) == 0 &&
            (item->alias.pos.line != name->pos.line ? item->alias.pos.line < name->pos.line
                                                    : item->alias.pos.column < name->pos.column)) {
            return true;
        }
    }
    return false;
}

static void report_unknown(const struct weir_scope *scope, const struct weir_expr *name)
{
    const struct weir_scope *at = scope;
    while (at != NULL && at->from.ncolumns == 0) {
        at = at->outer;
    }
    if (is_select_alias(scope, name)) {
        weir__problem(scope->binding, name->pos,
                      "%s cannot use the alias `%s`; repeat its expression, or select from a subquery", scope->clause,
                      name->name);
    } else if (at == NULL) {
        weir__problem(scope->binding, name->pos,
                      "there is no table here to have a column `%s`; a string needs single quotes", name->name);
    } else {
        const char *table = at->from.columns[0].table;
        bool single = table != NULL && table == at->from.columns[at->from.ncolumns - 1].table;
        report_no_column(scope->binding, &at->from, name, single ? table : "the input");
    }
}

/* Looks for a name of the result, as ORDER BY does. */
static bool find_alias(const struct weir_scope *scope, const struct weir_expr *name, const struct weir_expr **out_value)
{
    bool found = false;
    for (uint32_t i = 0; name->kind == WEIR_EXPR_COLUMN && i < scope->aliased.count; i++) {
        const struct weir_expr *value = scope->aliased.items[i];
        if (strcmp(scope->aliases[i], name->name) != 0) {
            continue;
        }
        if (found && value != NULL && *out_value != NULL && !weir_bound_equal(value, *out_value)) {
            report_twins(scope->binding, name);
        }
        *out_value = value;
        found = true;
    }
    return found;
}

static bool has_field(const struct weir_scope_column *column, const char *name)
{
    bool is_row = column->variable != NULL && column->variable->type.id == WEIR_TYPE_ROW;
    for (uint32_t i = 0; is_row && i < column->variable->type.parts->count; i++) {
        if (strcmp(column->variable->type.parts->fields[i].name, name) == 0) {
            return true;
        }
    }
    return false;
}

/* Flink also finds a field by its name alone, if no column has that name. */
static bool find_field(const struct weir_scope *scope, const struct weir_expr *name, const struct weir_expr **out_value)
{
    struct weir_binding *binding = scope->binding;
    const struct weir_scope_column *owner = NULL;
    for (uint32_t i = 0; i < scope->from.ncolumns; i++) {
        const struct weir_scope_column *column = &scope->from.columns[i];
        if (!weir__scope_qualifies(qualifier_of(name), column) || !has_field(column, name->name)) {
            continue;
        }
        if (owner != NULL) {
            weir__problem(binding, name->pos, "the field `%s` is ambiguous; write %s.%s or %s.%s", name->name, owner->name,
                          name->name, column->name, name->name);
            return true;
        }
        owner = column;
    }
    if (owner != NULL) {
        struct weir_expr field = {.kind = WEIR_EXPR_FIELD, .name = name->name, .nargs = 1, .pos = name->pos};
        *out_value = weir__typed_node(binding, &field, weir__list_of(binding, weir__read(binding, owner->variable, name->pos)), NULL);
    }
    return owner != NULL;
}

/* Looks for the name in one scope. A table's name comes before a ROW's. Returns false if the scope
 * does not know the name's beginning. */
static bool find_in(const struct weir_scope *scope, const struct weir_expr *name, const struct weir_expr **out_value)
{
    struct weir_binding *binding = scope->binding;
    const struct weir_expr *qualifier = qualifier_of(name);
    struct match match = match_name(&scope->from, name);
    const struct weir_expr *row = NULL;
    *out_value = NULL;
    if (match.second != NULL) {
        report_ambiguous(binding, name, match);
        return true;
    }
    if (match.first != NULL) {
        *out_value = weir__read(binding, match.first->variable, name->pos);
        return true;
    }
    if (qualifier == NULL || scope->from.incomplete) {
        return scope->from.incomplete || find_field(scope, name, out_value);
    }
    if (find_in(scope, qualifier, &row) && (!match.has_table || row == NULL || row->type.id == WEIR_TYPE_ROW)) {
        *out_value = weir__typed_node(binding, name, weir__list_of(binding, row), NULL);
        return true;
    }
    if (match.has_table && !find_field(scope, name, out_value)) {
        report_no_column(binding, &scope->from, name, qualifier->name);
    }
    return match.has_table;
}

/* Whether the name begins with a table of the scope. With `needs_column`, one of that table's columns,
 * or a field of one, must follow. */
static bool begins_with_table(const struct weir_scope *scope, const struct weir_expr *name, bool needs_column)
{
    for (; qualifier_of(name) != NULL; name = qualifier_of(name)) {
        for (uint32_t i = 0; i < scope->from.ncolumns; i++) {
            const struct weir_scope_column *column = &scope->from.columns[i];
            if (weir__scope_qualifies(qualifier_of(name), column) &&
                (!needs_column || strcmp(column->name, name->name) == 0 || has_field(column, name->name))) {
                return true;
            }
        }
    }
    return false;
}

static bool begins_with_column(const struct weir_scope *scope, const struct weir_expr *name)
{
    while (qualifier_of(name) != NULL) {
        name = qualifier_of(name);
    }
    for (uint32_t i = 0; i < scope->from.ncolumns; i++) {
        if (strcmp(scope->from.columns[i].name, name->name) == 0 || has_field(&scope->from.columns[i], name->name)) {
            return true;
        }
    }
    return false;
}

/* In `a.b`, the closest table `a` comes before a column `a` of any scope inside it. */
static const struct weir_scope *first_scope_to_search(const struct weir_scope *scope, const struct weir_expr *name)
{
    weir_assert(scope != NULL);
    bool is_hidden = false;
    for (const struct weir_scope *at = scope; qualifier_of(name) != NULL && at != NULL && !at->from.incomplete; at = at->outer) {
        if (begins_with_table(at, name, false)) {
            bool skips = is_hidden && begins_with_table(at, name, true) &&
                         weir_planner_may_correct(scope->binding->planner, name->pos, "a column hides the outer table of the same name");
            return skips ? at : scope;
        }
        is_hidden = is_hidden || begins_with_column(at, name);
    }
    return scope;
}

const struct weir_expr *weir__scope_resolve(const struct weir_scope *scope, const struct weir_expr *name,
                                            bool before_dot)
{
    weir_assert(weir__is_name(name));
    const struct weir_expr *value = NULL;
    if (find_alias(scope, name, &value)) {
        return value;
    }
    const struct weir_scope *at = first_scope_to_search(scope, name);
    do {
        if (find_in(at, name, &value)) {
            return at == scope ? value : weir__scope_regroup(at, value);
        }
        at = at->outer;
    } while (at != NULL);
    if (name->kind == WEIR_EXPR_COLUMN && !before_dot && strcasecmp(name->name, "PI") == 0) {
        return weir_bound_call(scope->binding->planner, "PI", (struct weir_exprs){0}, name->pos);
    }
    if (name->kind == WEIR_EXPR_COLUMN && !before_dot) {
        report_unknown(scope, name);
        return NULL;
    }
    while (qualifier_of(name) != NULL) {
        name = qualifier_of(name);
    }
    report_no_table(scope, name);
    return NULL;
}

static const struct weir_scope_column *column_of(const struct weir_scope *scope, const struct weir_expr *variable)
{
    for (uint32_t i = 0; i < scope->from.ncolumns; i++) {
        const struct weir_scope_column *column = &scope->from.columns[i];
        if (column->variable != NULL && column->variable->column == variable->column) {
            return column;
        }
    }
    return NULL;
}

static bool groups_by_number(const struct weir_scope *scope)
{
    return scope->keys.count > 0 && scope->keys.items[0]->kind == WEIR_EXPR_LITERAL &&
           weir_type_is_integer(scope->keys.items[0]->type.id);
}

const struct weir_expr *weir__scope_regroup(const struct weir_scope *scope, const struct weir_expr *expr)
{
    struct weir_binding *binding = scope->binding;
    if (!scope->grouped) {
        return expr;
    }
    expr = weir__replace(binding, expr, scope->keys, scope->key_variables);
    struct weir_exprs read = weir__variables_of(binding, weir__list_of(binding, expr));
    for (uint32_t i = 0; i < read.count; i++) {
        const struct weir_scope_column *column = column_of(scope, read.items[i]);
        if (column == NULL || weir__place_of(scope->key_variables, read.items[i]) != WEIR_NOWHERE) {
            continue;
        }
        if (weir__all_bound(scope->keys)) {
            weir__problem(binding, read.items[i]->pos, "`%s` must be in GROUP BY, or inside an aggregate such as MAX%s",
                          column->name,
                          groups_by_number(scope) ? "; a number in GROUP BY is a constant, not the place of a column"
                                                  : "");
        }
        expr = NULL;
    }
    return expr;
}

void weir__scope_add_call(struct weir_scope *scope, const struct weir_expr *written, const struct weir_expr *value)
{
    struct weir_scope_call *call = weir_planner_array(scope->binding->planner, 1, sizeof(*call));
    *call = (struct weir_scope_call){.written = written, .value = value, .next = scope->calls};
    scope->calls = call;
}

void weir__scope_pin(struct weir_scope *scope, const struct weir_expr *written, const struct weir_expr *value)
{
    weir_exprs_add(scope->binding->planner, &scope->pinned, written);
    weir_exprs_add(scope->binding->planner, &scope->pinned_values, value);
}
