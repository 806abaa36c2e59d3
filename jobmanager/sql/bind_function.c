#include "jobmanager/sql/bind_function.h"

#include "common/sql/sql_calls.h"

struct weir_sql_function *weir__find_function(const struct weir_scope *scope, const char *name)
{
    return weir_function_def_find(scope->binding->session, name, weir__view_database(scope));
}

struct weir_sql_function *weir__function_of(const struct weir_scope *scope, const struct weir_expr *written)
{
    return written->kind == WEIR_EXPR_CALL || written->kind == WEIR_EXPR_AGG ? weir__find_function(scope, written->name) : NULL;
}

struct weir_call_site weir__call_site(const struct weir_binding *binding)
{
    return (struct weir_call_site){.session = binding->session,
                                   .arena = binding->planner->arena,
                                   .options = &binding->planner->options.exprs,
                                   .takes_async = !binding->in_pattern};
}

const struct weir_user_call *weir__describe_call(struct weir_binding *binding, struct weir_sql_function *function,
                                                 const struct weir_argument *args, uint32_t nargs, struct weir_expr_pos pos)
{
    const struct weir_call_site site = weir__call_site(binding);
    return weir_function_def_use(binding->session, function, pos) ? weir_function_call_describe(&site, function, args, nargs, pos) : NULL;
}

/* Takes the columns of the nearest FROM, which for a table function is the left side of its join. */
static void add_all_columns(struct weir_scope *scope, struct weir_expr_pos pos, struct weir_call_args *args)
{
    struct weir_binding *binding = scope->binding;
    const struct weir_scope_tables *from = &scope->from;
    if (from->ncolumns == 0 && !from->incomplete) {
        weir__problem(binding, pos, "`*` stands for the columns of FROM, but there are none");
    }
    if (from->ncolumns == 0 || from->incomplete || !weir__spend(binding, from->ncolumns)) {
        WEIR_SQL_ADD(binding->planner->arena, *args, (struct weir_call_arg){0});
        return;
    }
    for (uint32_t i = 0; i < from->ncolumns; i++) {
        if (weir__scope_qualifies(NULL, &from->columns[i])) {
            const struct weir_call_arg arg = {.column = from->columns[i].name,
                                              .value = weir__read(binding, from->columns[i].variable, pos)};
            WEIR_SQL_ADD(binding->planner->arena, *args, arg);
        }
    }
}

static bool has_column(const struct weir_scope *scope, const struct weir_expr *name)
{
    for (uint32_t i = 0; weir__is_name(name) && name->name != NULL && i < scope->from.ncolumns; i++) {
        if (strcmp(scope->from.columns[i].name, name->name) == 0) {
            return true;
        }
    }
    return false;
}

void weir__add_call_arg(struct weir_scope *scope, const struct weir_expr *written,
                        const struct weir_expr *(*bind)(struct weir_scope *scope, const struct weir_expr *expr),
                        struct weir_call_args *args)
{
    if (weir_sql_is_all_columns(written)) {
        add_all_columns(scope, written->pos, args);
        return;
    }
    if (written->kind == WEIR_EXPR_CALL && written->nargs > 1 && strcmp(written->name, "$COLUMN_OR") == 0) {
        bool exists = has_column(scope, written->args[0]);
        for (uint32_t i = exists ? 0 : 1; i < (exists ? 1 : written->nargs); i++) {
            weir__add_call_arg(scope, written->args[i], bind, args);
        }
        return;
    }
    struct weir_call_arg arg = weir_function_call_written_arg(written);
    arg.value = bind(scope, arg.value);
    WEIR_SQL_ADD(scope->binding->planner->arena, *args, arg);
}

const struct weir_expr *weir__typed_call(struct weir_binding *binding, struct weir_sql_function *function, const struct weir_expr *written,
                                         struct weir_call_args args, const struct weir_expr *filter)
{
    if (binding->exhausted) {
        return NULL;
    }
    const struct weir_call_site site = weir__call_site(binding);
    size_t bytes_before = weir_arena_used_bytes(site.arena);
    const struct weir_expr *typed = weir_function_call_bind(&site, function, written, args, filter);
    return weir__spend(binding, (uint32_t)((weir_arena_used_bytes(site.arena) - bytes_before) / WEIR_BIND_TERM_BYTES)) ? typed : NULL;
}

/* --- table functions --- */

struct weir_selection weir__selection_of(struct weir_binding *binding, const struct weir_rel *rel)
{
    if (rel == NULL) {
        return (struct weir_selection){0};
    }
    struct weir_selection selection = {.rows = weir__relation_of(binding, rel)};
    selection.items = selection.rows.variables;
    selection.names = (const char **)weir_planner_array(binding->planner, weir_rel_width(rel), sizeof(*selection.names));
    for (uint32_t i = 0; i < weir_rel_width(rel); i++) {
        selection.names[i] = weir_schema_field(rel->schema, i)->name;
    }
    return selection;
}

struct weir_sql_function *weir__table_function_of(const struct weir_scope *scope, const struct weir_sql_from *from)
{
    bool has_values = from->kind == WEIR_SQL_FROM_FUNCTION;
    for (uint32_t i = 0; has_values && i < from->args.count; i++) {
        has_values = from->args.items[i].expr != NULL;
    }
    return has_values ? weir__find_function(scope, from->function.text) : NULL;
}

static bool check_table_kind(struct weir_binding *binding, const struct weir_user_call *call, struct weir_expr_pos pos)
{
    enum weir_function_kind kind = call->description.kind;
    if (kind == WEIR_FUNCTION_PROCESS) {
        weir__problem(binding, pos, "%s is a process function; give it a table, as in `f(TABLE t PARTITION BY k)`", call->def.name);
    } else if (kind != WEIR_FUNCTION_TABLE && kind != WEIR_FUNCTION_ASYNC_TABLE) {
        weir__problem(binding, pos, "%s is not a table function, so it cannot appear in FROM; call it in the select list", call->def.name);
    }
    return kind == WEIR_FUNCTION_TABLE || kind == WEIR_FUNCTION_ASYNC_TABLE;
}

static struct weir_exprs append_matches(struct weir_binding *binding, struct weir_relation *rows, struct weir_rel_table_call call,
                                        const struct weir_type_parts *made, struct weir_expr_pos pos)
{
    const struct weir_schema *row = weir_rel_schema(binding->planner, made->fields, made->count, pos);
    const struct weir_rel async = {.kind = WEIR_REL_ASYNC_FUNCTION, .pos = pos, .u.async_function = {.call = call.call, .row = row}};
    const struct weir_rel matches = {.kind = WEIR_REL_MATCHES,
                                     .u.matches = {.column = rows->variables.count, .row = row, .outer = call.outer}};
    rows->rel = row != NULL ? rows->rel : NULL;
    (void)weir__relation_append(binding, rows, async, 1);
    return weir__relation_append(binding, rows, matches, made->count);
}

struct weir_selection weir__bind_table_call(struct weir_scope *scope, const struct weir_sql_from *from, bool outer)
{
    struct weir_binding *binding = scope->binding;
    struct weir_sql_function *function = weir__table_function_of(scope, from);
    struct weir_expr_pos pos = from->function.pos;
    struct weir_call_args args = {0};
    scope->clause = "the arguments of a table function";
    for (uint32_t i = 0; i < from->args.count; i++) {
        weir__add_call_arg(scope, from->args.items[i].expr, weir__bind_expr, &args);
        args.items[args.count - 1].name = from->args.items[i].written_name;
    }
    const struct weir_call_site site = weir__call_site(binding);
    bool is_ready = weir_function_def_use(binding->session, function, pos);
    const struct weir_user_call *call = is_ready ? weir_function_call_fit(&site, function, args, pos) : NULL;
    if (call == NULL || !check_table_kind(binding, call, pos)) {
        return (struct weir_selection){0};
    }
    struct weir_selection selection = {.rows = scope->from.rows};
    struct weir_exprs values = {0};
    for (uint32_t i = 0; i < args.count; i++) {
        weir_exprs_add(binding->planner, &values, args.items[i].value);
    }
    struct weir_exprs columns = weir__relation_lower(binding, &selection.rows, weir__relation_compute(binding, &selection.rows, values));
    const struct weir_expr node = {.kind = WEIR_EXPR_CALL, .pos = pos, .nargs = args.count, .user = call};
    const struct weir_rel draft = {
        .kind = WEIR_REL_TABLE_CALL, .pos = pos, .u.table_call = {weir__typed_node(binding, &node, columns, NULL), outer}};
    const struct weir_type_parts *made = call->description.result.parts;
    selection.names = (const char **)weir_planner_array(binding->planner, made->count, sizeof(*selection.names));
    for (uint32_t i = 0; i < made->count; i++) {
        selection.names[i] = made->fields[i].name;
    }
    selection.items = call->description.kind == WEIR_FUNCTION_ASYNC_TABLE
                          ? append_matches(binding, &selection.rows, draft.u.table_call, made, pos)
                          : weir__relation_append(binding, &selection.rows, draft, made->count);
    return selection;
}

/* --- finding aggregates --- */

static bool reads_only_columns(const struct weir_expr *written)
{
    bool plain = written->kind != WEIR_EXPR_SUBQUERY && written->kind != WEIR_EXPR_OVER && !weir__is_group_call(written);
    for (uint32_t i = 0; plain && i < written->nargs; i++) {
        plain = reads_only_columns(written->args[i]);
    }
    return plain;
}

/* Problems are forgotten here, since the call is bound again in its own clause. */
static bool is_aggregate(const struct weir_scope *scope, struct weir_sql_function *function, const struct weir_expr *call)
{
    struct weir_binding *binding = scope->binding;
    if ((function->routine != NULL && function->routine->has_params) || !reads_only_columns(call)) {
        return false;
    }
    struct weir_sql_problems *problems = binding->planner->problems;
    struct weir_sql_problems *before = weir_planner_array(binding->planner, 1, sizeof(*before));
    *before = *problems;
    struct weir_scope trial = *scope;
    trial.clause = "an aggregate";
    struct weir_call_args args = {0};
    for (uint32_t i = 0; i < call->nargs; i++) {
        weir__add_call_arg(&trial, call->args[i], weir__bind_expr, &args);
    }
    const struct weir_call_site site = weir__call_site(binding);
    bool is_ready = weir_function_def_use(binding->session, function, call->pos);
    const struct weir_user_call *described = is_ready ? weir_function_call_fit(&site, function, args, call->pos) : NULL;
    if (is_ready && !binding->exhausted) {
        *problems = *before;
    }
    return described != NULL && described->description.kind == WEIR_FUNCTION_AGGREGATE;
}

static bool may_be_built_in_aggregate(const struct weir_expr *written)
{
    return written->kind == WEIR_EXPR_CALL && weir_sql_is_hideable_aggregate(written->name);
}

static void *copy_of(const struct weir_scope *scope, const void *items, size_t count, size_t item_bytes)
{
    void *copy = weir_planner_array(scope->binding->planner, count, item_bytes);
    return count == 0 ? copy : memcpy(copy, items, count * item_bytes);
}

static struct weir_expr *mark(const struct weir_scope *scope, struct weir_expr *written, bool before_over);

static struct weir_sql_orders mark_orders(const struct weir_scope *scope, struct weir_sql_orders order)
{
    order.items = copy_of(scope, order.items, order.count, sizeof(*order.items));
    for (uint32_t i = 0; i < order.count; i++) {
        order.items[i].expr = mark(scope, order.items[i].expr, false);
    }
    return order;
}

static void mark_window(const struct weir_scope *scope, struct weir_sql_over *over)
{
    over->partition.items =
        (struct weir_expr **)copy_of(scope, (void *)over->partition.items, over->partition.count, sizeof(struct weir_expr *));
    for (uint32_t i = 0; i < over->partition.count; i++) {
        over->partition.items[i] = mark(scope, over->partition.items[i], false);
    }
    over->order = mark_orders(scope, over->order);
}

static struct weir_expr *mark(const struct weir_scope *scope, struct weir_expr *written, bool before_over)
{
    if (written == NULL || written->kind == WEIR_EXPR_LITERAL || weir__is_name(written) || !weir__spend(scope->binding, 1)) {
        return written;
    }
    struct weir_expr *copy = copy_of(scope, written, 1, sizeof(*copy));
    copy->args = (struct weir_expr **)copy_of(scope, (void *)written->args, written->nargs, sizeof(struct weir_expr *));
    for (uint32_t i = 0; i < copy->nargs; i++) {
        copy->args[i] = mark(scope, copy->args[i], written->kind == WEIR_EXPR_OVER);
    }
    if (written->kind == WEIR_EXPR_OVER) {
        struct weir_sql_over *over = copy_of(scope, written->over, 1, sizeof(*over));
        mark_window(scope, over);
        copy->over = over;
    }
    struct weir_sql_function *function = written->kind == WEIR_EXPR_CALL ? weir__function_of(scope, written) : NULL;
    if (function != NULL ? before_over || is_aggregate(scope, function, copy) : may_be_built_in_aggregate(written)) {
        copy->kind = WEIR_EXPR_AGG;
    }
    return copy;
}

/* The expressions of a window are not searched, so any window counts. */
static bool may_need_mark(const struct weir_expr *written)
{
    bool may = written != NULL && (written->kind == WEIR_EXPR_OVER || may_be_built_in_aggregate(written));
    for (uint32_t i = 0; written != NULL && !may && i < written->nargs; i++) {
        may = may_need_mark(written->args[i]);
    }
    return may;
}

static bool may_need_marks(const struct weir_sql_query *query)
{
    bool may = may_need_mark(query->having) || may_need_mark(query->qualify);
    for (uint32_t i = 0; !may && i < query->items.count; i++) {
        may = may_need_mark(query->items.items[i].expr);
    }
    for (uint32_t i = 0; !may && i < query->order.count; i++) {
        may = may_need_mark(query->order.items[i].expr);
    }
    return may;
}

const struct weir_sql_query *weir__mark_aggregates(const struct weir_scope *scope)
{
    if (!weir_sql_session_has_functions(scope->binding->session) && !may_need_marks(scope->select)) {
        return scope->select;
    }
    struct weir_sql_query *query = copy_of(scope, scope->select, 1, sizeof(*query));
    query->items.items = copy_of(scope, query->items.items, query->items.count, sizeof(*query->items.items));
    for (uint32_t i = 0; i < query->items.count; i++) {
        query->items.items[i].expr = mark(scope, query->items.items[i].expr, false);
    }
    query->windows.items = copy_of(scope, query->windows.items, query->windows.count, sizeof(*query->windows.items));
    for (uint32_t i = 0; i < query->windows.count; i++) {
        mark_window(scope, &query->windows.items[i]);
    }
    query->having = mark(scope, query->having, false);
    query->qualify = mark(scope, query->qualify, false);
    query->order = mark_orders(scope, query->order);
    return query;
}
