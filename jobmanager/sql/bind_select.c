/* SELECT: its clauses in the order in which they take effect, and its list of items. */
#include "jobmanager/sql/bind_parts.h"

#include "common/base/vec.h"
#include "jobmanager/sql/bind_function.h"
#include "jobmanager/sql/bind_qualify.h"

enum { NAMES_PER_TERM = 16 }; /* comparisons of names that count as one term of WEIR_BIND_TERMS_MAX */

struct select_list {
    struct weir_scope *scope;
    struct weir_exprs items;
    const char **names; /* on the heap */
    size_t names_cap;
    struct weir_sql_star star; /* the latest `*` */
    bool incomplete; /* a `*` had a problem */
};

bool weir__check_width(struct weir_binding *binding, uint32_t count, struct weir_expr_pos pos)
{
    if (count > WEIR_COLUMNS_MAX) {
        weir__problem(binding, pos, "this makes more than %d columns; select fewer", WEIR_COLUMNS_MAX);
    }
    return count <= WEIR_COLUMNS_MAX;
}

static void add_item(struct select_list *list, const char *name, const struct weir_expr *value)
{
    list->names = weir_vec_grow(list->names, &list->names_cap, sizeof(*list->names), list->items.count + 1);
    list->names[list->items.count] = name;
    weir_exprs_add(list->scope->binding->planner, &list->items, value);
}

static bool has_name(const struct select_list *list, const char *name)
{
    for (uint32_t i = 0; i < list->items.count; i++) {
        if (strcmp(list->names[i], name) == 0) {
            return true;
        }
    }
    return false;
}

/* As in Flink, `*` gives a number to a name that is taken: id, id0, id1. */
static void add_star_item(struct select_list *list, const char *table, const char *name, const struct weir_expr *value)
{
    struct weir_binding *binding = list->scope->binding;
    const char *unique = name;
    for (uint32_t number = 0; has_name(list, unique) && weir__spend(binding, 1 + list->items.count / NAMES_PER_TERM);
         number++) {
        unique = weir_arena_fmt(binding->planner->arena, "%s%u", name, number);
    }
    WEIR_SQL_ADD(binding->planner->arena, list->star.columns, ((struct weir_sql_star_column){table, name, unique}));
    add_item(list, unique, weir__scope_regroup(list->scope, value));
}

/* Adds the columns of the table `qualifier`, or all if that is NULL. False if there are none. */
static bool add_columns(struct select_list *list, const struct weir_expr *qualifier, struct weir_expr_pos pos)
{
    const struct weir_scope_tables *from = &list->scope->from;
    uint32_t before = list->items.count;
    for (uint32_t i = 0; i < from->ncolumns; i++) {
        if (weir__scope_qualifies(qualifier, &from->columns[i])) {
            add_star_item(list, from->columns[i].table, from->columns[i].name,
                          weir__read(list->scope->binding, from->columns[i].variable, pos));
        }
    }
    return list->items.count > before;
}

/* Adds the fields of a ROW. False after a problem. */
static bool add_fields(struct select_list *list, const struct weir_sql_item *item)
{
    struct weir_binding *binding = list->scope->binding;
    const struct weir_expr *row = weir__is_name(item->expr) ? weir__scope_resolve(list->scope, item->expr, true)
                                                            : weir__bind_expr(list->scope, item->expr);
    if (row != NULL && row->type.id != WEIR_TYPE_ROW) {
        weir__problem(binding, item->expr->pos, "`.*` needs a table or a ROW, not %s",
                      weir__type_words(binding, row->type));
        return false;
    }
    if (row != NULL && row->type.parts->count == 0) {
        weir__problem(binding, item->expr->pos, "`.*` of ROW<> has no columns; leave it out");
        return false;
    }
    row = weir__relation_compute_random(binding, &list->scope->from.rows, row);
    for (uint32_t i = 0; row != NULL && i < row->type.parts->count; i++) {
        struct weir_expr field = {
            .kind = WEIR_EXPR_FIELD, .name = row->type.parts->fields[i].name, .nargs = 1, .pos = item->pos};
        add_star_item(list, NULL, field.name, weir__typed_node(binding, &field, weir__list_of(binding, row), NULL));
    }
    return row != NULL;
}

/* False if the number of columns is unknown. */
static bool add_star(struct select_list *list, const struct weir_sql_item *item)
{
    list->star = (struct weir_sql_star){.item = item};
    if (item->expr != NULL) {
        return (weir__is_name(item->expr) && add_columns(list, item->expr, item->pos)) || add_fields(list, item);
    }
    if (list->scope->select->from == NULL) {
        weir__problem(list->scope->binding, item->pos, "SELECT * needs a FROM");
    }
    return add_columns(list, NULL, item->pos) && !list->scope->from.incomplete;
}

/* A function that needs no parentheses names its column, as a column does. */
static bool is_bare_function(const struct weir_expr *expr)
{
    static const char *const names[] = {"CURRENT_DATE", "CURRENT_TIME", "CURRENT_TIMESTAMP", "LOCALTIME", "LOCALTIMESTAMP"};
    for (size_t i = 0; expr->kind == WEIR_EXPR_CALL && expr->nargs == 0 && i < sizeof(names) / sizeof(names[0]); i++) {
        if (strcmp(expr->name, names[i]) == 0) {
            return true;
        }
    }
    return false;
}

static const char *item_name(const struct select_list *list, const struct weir_sql_item *item)
{
    if (item->alias.text != NULL) {
        return item->alias.text;
    }
    bool named = weir__is_name(item->expr) || is_bare_function(item->expr);
    return named ? item->expr->name
                 : weir_arena_fmt(list->scope->binding->planner->arena, "EXPR$%u", list->items.count);
}

static struct weir_selection bind_items(struct weir_scope *scope)
{
    struct weir_binding *binding = scope->binding;
    struct select_list list = {.scope = scope};
    scope->clause = "the select list";
    for (uint32_t i = 0; i < scope->select->items.count; i++) {
        const struct weir_sql_item *item = &scope->select->items.items[i];
        if (!item->star) {
            add_item(&list, item_name(&list, item), weir__bind_expr(scope, item->expr));
        } else if (!add_star(&list, item)) {
            list.incomplete = true;
        } else if (binding->stars != NULL && item->source.end > 0) {
            WEIR_SQL_ADD(binding->planner->arena, *binding->stars, list.star);
        }
        if (!weir__spend(binding, item->star ? scope->from.ncolumns : 0) ||
            !weir__check_width(binding, list.items.count, item->pos)) {
            list.incomplete = true;
            break;
        }
    }
    struct weir_selection selection = {0};
    if (list.incomplete || list.names == NULL) {
        scope->from.rows.rel = NULL;
        scope->from.incomplete = true;
    } else {
        selection.items = list.items;
        selection.names = weir_planner_array(binding->planner, list.items.count, sizeof(*selection.names));
        memcpy(selection.names, list.names, list.items.count * sizeof(*selection.names));
    }
    weir_free(list.names);
    return selection;
}

/* Makes columns of the items, and lets the items and the order read those. So an item is computed
 * once, even if it is random. Returns the variables. */
static struct weir_exprs compute_items(struct weir_binding *binding, struct weir_selection *selection,
                                       struct weir_exprs order)
{
    struct weir_exprs variables = weir__relation_compute(binding, &selection->rows, selection->items);
    for (uint32_t i = 0; i < order.count; i++) {
        order.items[i] = weir__replace(binding, order.items[i], selection->items, variables);
    }
    for (uint32_t i = 0; i < variables.count; i++) {
        const struct weir_expr *item = selection->items.items[i];
        selection->items.items[i] = item == NULL ? NULL : weir__read(binding, variables.items[i], item->pos);
    }
    return variables;
}

static void remove_duplicates(const struct weir_scope *scope, struct weir_selection *selection, struct weir_exprs order)
{
    struct weir_binding *binding = scope->binding;
    struct weir_relation selected = {.variables = compute_items(binding, selection, order)};
    for (uint32_t i = 0; i < order.count && selection->rows.rel != NULL && weir__all_bound(selection->items); i++) {
        if (weir__relation_outer(binding, &selected, weir__list_of(binding, order.items[i])).count > 0) {
            weir__problem(binding, scope->select->order.items[i].expr->pos,
                          "SELECT DISTINCT can only be ordered by what it selects; add this to the select list");
            order.items[i] = NULL;
        }
    }
    struct weir_rel draft = {.pos = scope->select->pos};
    weir__apply_ttl_hint(scope, scope->select->from, 0, &draft);
    weir__relation_group(binding, &selection->rows, selected.variables, (struct weir_exprs){0}, draft);
}

/* Whether only plain expressions are computed of the SELECT's aggregates. */
static bool ends_with_grouping(const struct weir_sql_query *query)
{
    const struct weir_expr *item = query->items.items[0].expr;
    return query->groups.count == 0 && query->having == NULL && query->qualify == NULL && !query->distinct && query->order.count == 0 &&
           query->limit < 0 && query->offset == 0 && !weir__contains(item, WEIR_EXPR_SUBQUERY) &&
           !weir__contains(item, WEIR_EXPR_OVER);
}

struct weir_selection weir__bind_select(const struct weir_scope *outer, const struct weir_sql_query *query,
                                        enum weir_query_use use)
{
    struct weir_binding *binding = outer->binding;
    struct weir_scope scope = weir__scope_within(outer);
    bool sparse = use == WEIR_QUERY_SCALAR && ends_with_grouping(query);
    scope.select = query;
    weir__check_select_hints(binding, query);
    if (query->from != NULL) {
        scope.from = weir__narrow(&scope, weir__bind_from(&scope, query->from), false);
    } else {
        scope.from.rows = weir__relation_unit(binding, query->pos);
    }
    scope.select = weir__qualify_expand(binding, query, &scope.from);
    weir__bind_filter(&scope, query->where, "WHERE");
    scope.select = weir__mark_aggregates(&scope);
    sparse = weir__bind_grouping(&scope, sparse);
    weir__bind_filter(&scope, scope.select->having, "HAVING");
    weir__qualify_pin_items(&scope, query->qualify, false);
    weir__bind_overs(&scope);
    weir__qualify_pin_items(&scope, query->qualify, true);
    struct weir_selection selection = bind_items(&scope);
    weir__bind_qualify(&scope, &selection);
    struct weir_exprs order = weir__bind_order(&scope, scope.select, &selection);
    selection.rows = scope.from.rows;
    selection.single = query->groups.count == 0 && (scope.grouped || query->from == NULL);
    selection.sparse = sparse;
    if (query->distinct) {
        remove_duplicates(&scope, &selection, order);
    } else if (order.count > 0) {
        compute_items(binding, &selection, order);
    }
    weir__sort(binding, &selection, query, order, use);
    return selection;
}
