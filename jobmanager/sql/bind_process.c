#include "jobmanager/sql/bind_process.h"

#include "common/plan/spec_process.h"

enum { TABLES_MAX = 2, UID_BYTES_MAX = 64 };

struct table {
    const struct weir_sql_arg *written;
    uint32_t place; /* among the function's arguments */
    struct weir_scope_tables columns;
    struct weir_exprs keys, order;
    const struct weir_scope_column *time; /* or NULL */
};

struct call {
    struct weir_binding *binding;
    const struct weir_scope *scope;
    const struct weir_sql_from *from;
    struct weir_sql_function *function;
    const struct weir_sql_arg *on_time; /* or NULL */
    const char *uid;                    /* or NULL */
    struct table tables[TABLES_MAX];
    uint32_t ntables;
    /* The function's own arguments, which are all but on_time and uid. */
    struct weir_argument *args;
    const struct weir_expr **constants; /* NULL for a table */
    uint32_t nargs;
};

/* --- arguments --- */

static bool is_named(const struct weir_sql_arg *arg, const char *name)
{
    return arg->name.text != NULL && strcmp(arg->name.text, name) == 0;
}

static const struct weir_expr *refuse_argument(const struct call *call, struct weir_expr_pos pos, const char *advice)
{
    weir__problem(call->binding, pos, "an argument of the process function %s must be a table or a constant%s", call->function->name,
                  advice);
    return NULL;
}

static const struct weir_expr *bind_constant(const struct call *call, const struct weir_sql_arg *arg)
{
    if (arg->expr == NULL) {
        return refuse_argument(call, arg->pos, arg->descriptor.count > 0 ? "; write on_time => DESCRIPTOR(column)" : "");
    }
    if (weir__contains(arg->expr, WEIR_EXPR_COLUMN) || weir__contains(arg->expr, WEIR_EXPR_SUBQUERY)) {
        bool follows_list = arg > call->from->args.items && arg[-1].partition.count + arg[-1].order.count > 0;
        return refuse_argument(call, arg->pos, follows_list ? "; several columns after PARTITION BY or ORDER BY need parentheses" : "");
    }
    struct weir_scope alone = {.binding = call->binding, .clause = "the arguments of a process function"};
    const struct weir_expr *value = weir__bind_expr(&alone, arg->expr);
    return value == NULL || value->kind == WEIR_EXPR_LITERAL ? value : refuse_argument(call, arg->pos, "");
}

static void set_constant(struct call *call, uint32_t place, const struct weir_expr *literal)
{
    call->constants[place] = literal;
    call->args[place].form = WEIR_ARGUMENT_CONSTANT;
    call->args[place].type = literal->type;
    call->args[place].constant =
        weir_item_of(&literal->value, weir_planner_array(call->binding->planner, 1, sizeof(struct weir_item_room)));
}

static void bind_uid(struct call *call, const struct weir_sql_arg *arg)
{
    const struct weir_expr *value = bind_constant(call, arg);
    if (value == NULL) {
        return;
    }
    struct weir_slice text = value->type.id == WEIR_TYPE_VARCHAR && !value->value.is_null ? value->value.u.str : weir_slice_str("");
    call->uid = weir_arena_strndup(call->binding->planner->arena, text.data, text.len);
    size_t plain = strspn(call->uid, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_-");
    if (text.len == 0 || text.len > UID_BYTES_MAX || plain != text.len) {
        weir__problem(call->binding, arg->pos, "a uid is a string of 1 to %d letters, digits, `_` and `-`", UID_BYTES_MAX);
    }
}

static void bind_table(struct call *call, const struct weir_sql_arg *arg)
{
    struct weir_binding *binding = call->binding;
    if (call->ntables == TABLES_MAX) {
        weir__problem(binding, arg->pos, "a process function takes one or two tables; put further ones together with UNION ALL");
        return;
    }
    struct table *table = &call->tables[call->ntables++];
    *table = (struct table){.written = arg, .place = call->nargs, .columns = weir__bind_from(call->scope, arg->table)};
    if (table->columns.rows.links.count > 0) {
        weir__problem(binding, arg->pos, "the table of a process function cannot read the columns of an outer query; join its result");
    }
    struct weir_sql_names order = {0};
    for (uint32_t i = 0; i < arg->order.count; i++) {
        WEIR_SQL_ADD(binding->planner->arena, order,
                     ((struct weir_sql_name){arg->order.items[i].expr->name, arg->order.items[i].expr->pos}));
    }
    (void)weir__check_names(binding, arg->partition);
    table->keys = weir__variables_named(binding, &table->columns, arg->partition);
    table->order = weir__variables_named(binding, &table->columns, order);
}

static bool repeats_name(const struct call *call, const struct weir_sql_arg *arg)
{
    for (const struct weir_sql_arg *earlier = call->from->args.items; arg->name.text != NULL && earlier < arg; earlier++) {
        if (is_named(earlier, arg->name.text)) {
            weir__problem(call->binding, arg->name.pos, "the argument `%s` is given twice", arg->written_name);
            return true;
        }
    }
    return false;
}

static void bind_argument(struct call *call, const struct weir_sql_arg *arg)
{
    if (is_named(arg, "ON_TIME")) {
        call->on_time = arg;
        if (arg->descriptor.count == 0) {
            weir__problem(call->binding, arg->pos, "write on_time => DESCRIPTOR(column)");
        }
        return;
    }
    if (is_named(arg, "UID")) {
        bind_uid(call, arg);
        return;
    }
    call->args[call->nargs] =
        (struct weir_argument){.name = arg->name.text != NULL ? arg->written_name : "", .column = "", .time_column = ""};
    const struct weir_expr *constant = arg->table == NULL ? bind_constant(call, arg) : NULL;
    if (arg->table != NULL) {
        bind_table(call, arg);
    } else if (constant != NULL) {
        set_constant(call, call->nargs, constant);
    }
    call->nargs++;
}

/* --- time --- */

static const struct weir_scope_column *find_column(const struct table *table, const char *name)
{
    for (uint32_t i = 0; i < table->columns.ncolumns; i++) {
        if (strcmp(table->columns.columns[i].name, name) == 0) {
            return &table->columns.columns[i];
        }
    }
    return NULL;
}

/* A table's time is the first column of its ORDER BY, and otherwise the one that on_time names. */
static void find_time(struct call *call, struct table *table)
{
    const struct weir_sql_orders order = table->written->order;
    table->time = order.count > 0 ? find_column(table, order.items[0].expr->name) : NULL;
    if (order.count > 0 && order.items[0].descending) {
        weir__problem(call->binding, order.items[0].expr->pos, "the ORDER BY of a process function must begin with an ascending time");
    }
    const struct weir_scope_column *named = NULL;
    for (uint32_t i = 0; call->on_time != NULL && i < call->on_time->descriptor.count; i++) {
        const struct weir_scope_column *column = find_column(table, call->on_time->descriptor.items[i].text);
        if (column != NULL && named != NULL && column != named && table->time == NULL) {
            weir__problem(call->binding, call->on_time->pos, "on_time names two columns of one table, `%s` and `%s`; name one", named->name,
                          column->name);
        }
        named = column != NULL && (named == NULL || column == table->time) ? column : named;
    }
    if (named != NULL && table->time != NULL && named != table->time) {
        weir__problem(call->binding, order.items[0].expr->pos, "ORDER BY must begin with `%s`, which on_time names", named->name);
    }
    table->time = table->time != NULL ? table->time : named;
    enum weir_type_id type = table->time == NULL ? WEIR_TYPE_TIMESTAMP : table->time->variable->type.id;
    if (table->time != NULL && type != WEIR_TYPE_TIMESTAMP && type != WEIR_TYPE_TIMESTAMP_LTZ) {
        weir__problem(call->binding, table->written->pos,
                      "the time of a process function must be a TIMESTAMP or TIMESTAMP_LTZ, but `%s` is %s", table->time->name,
                      weir__type_words(call->binding, table->time->variable->type));
    }
}

static void check_on_time(const struct call *call)
{
    for (uint32_t i = 0; call->on_time != NULL && i < call->on_time->descriptor.count; i++) {
        struct weir_sql_name name = call->on_time->descriptor.items[i];
        if (call->ntables == 1 || find_column(&call->tables[1], name.text) == NULL) {
            (void)weir__scope_column(call->binding, &call->tables[0].columns, name, call->ntables == 1 ? "the table" : "either table");
        }
    }
}

/* --- the description --- */

static bool describe_table(struct call *call, const struct table *table)
{
    struct weir_planner *planner = call->binding->planner;
    struct weir_argument *arg = &call->args[table->place];
    struct weir_field *fields = weir_planner_array(planner, table->columns.ncolumns, sizeof(*fields));
    const char **keys = weir_planner_array(planner, table->keys.count, sizeof(*keys));
    for (uint32_t i = 0; i < table->columns.ncolumns; i++) {
        const struct weir_scope_column *column = &table->columns.columns[i];
        const struct weir_expr *value = weir__storable(call->binding, weir__read(call->binding, column->variable, table->written->pos));
        if (value == NULL) {
            return false;
        }
        fields[i] = (struct weir_field){column->name, value->type};
    }
    for (uint32_t i = 0; i < table->keys.count; i++) {
        keys[i] = table->written->partition.items[i].text;
    }
    arg->form = WEIR_ARGUMENT_TABLE;
    arg->keys = keys;
    arg->nkeys = table->keys.count;
    arg->time_column = table->time != NULL ? table->time->name : "";
    struct weir_error err;
    if (weir_type_nest(WEIR_TYPE_ROW, fields, table->columns.ncolumns, &arg->type, &err) != WEIR_OK) {
        weir__problem(call->binding, table->written->pos, "the columns of this table cannot be passed to %s: %s", call->function->name,
                      err.text);
        return false;
    }
    return true;
}

/* A host gets its constants with the types that it has asked for. If that takes a cast, it is asked
 * again with the new values, since it must describe itself in the same way when the job runs. */
static const struct weir_user_call *describe(struct call *call)
{
    struct weir_binding *binding = call->binding;
    const struct weir_user_call *described = weir__describe_call(binding, call->function, call->args, call->nargs, call->from->pos);
    if (described != NULL && described->description.kind != WEIR_FUNCTION_PROCESS) {
        weir__problem(binding, call->from->pos, "%s is no process function, so it takes no TABLE", call->function->name);
        return NULL;
    }
    const struct weir_call_site site = weir__call_site(binding);
    bool is_cast = false;
    for (uint32_t i = 0; described != NULL && i < call->nargs; i++) {
        struct weir_type type = described->description.params[i].type;
        if (call->constants[i] == NULL || weir_type_same(call->constants[i]->type, type)) {
            continue;
        }
        const char *what = weir_arena_fmt(site.arena, "argument %u of %s", i + 1, call->function->name);
        const struct weir_expr *cast = weir_function_call_cast(&site, call->constants[i], type, what, call->from->pos);
        if (cast == NULL || cast->kind != WEIR_EXPR_LITERAL) {
            if (cast != NULL) {
                (void)refuse_argument(call, call->from->pos, weir_arena_fmt(site.arena, "; %s cannot be cast", what));
            }
            return NULL;
        }
        set_constant(call, i, cast);
        is_cast = true;
    }
    return is_cast ? weir__describe_call(binding, call->function, call->args, call->nargs, call->from->pos) : described;
}

/* --- what the tables must have in common --- */

static bool check_broadcast(const struct call *call)
{
    const struct table *second = &call->tables[1];
    if (call->ntables < 2 || second->keys.count > 0) {
        weir__problem(call->binding, call->ntables < 2 ? call->from->pos : second->written->pos,
                      "%s takes a second table that is broadcast; pass it without PARTITION BY", call->function->name);
        return false;
    }
    if (second->order.count > 0 && call->tables[0].order.count == 0) {
        weir__problem(call->binding, second->written->pos, "a broadcast table can have ORDER BY only if the first table has one");
        return false;
    }
    return true;
}

static bool check_pair(const struct call *call)
{
    const struct table *first = &call->tables[0], *second = &call->tables[1];
    struct weir_expr_pos pos = second->written->pos;
    if (first->keys.count != second->keys.count) {
        weir__problem(call->binding, pos, "this table has %s in PARTITION BY and the first one has %u; both need the same keys",
                      weir__count_words(call->binding, second->keys.count, "column"), first->keys.count);
        return false;
    }
    for (uint32_t i = 0; i < first->keys.count; i++) {
        if (!weir_type_same(first->keys.items[i]->type, second->keys.items[i]->type)) {
            weir__problem(call->binding, second->written->partition.items[i].pos,
                          "this key is %s and that of the first table is %s; cast one of them in a subquery",
                          weir__type_words(call->binding, second->keys.items[i]->type),
                          weir__type_words(call->binding, first->keys.items[i]->type));
            return false;
        }
    }
    if ((first->order.count > 0) != (second->order.count > 0)) {
        weir__problem(call->binding, pos, "only one of the two tables has ORDER BY; give it to both or to neither");
        return false;
    }
    if ((first->time == NULL) != (second->time == NULL)) {
        weir__problem(call->binding, pos, "on_time names a column of only one table; name one of each, as in DESCRIPTOR(a, b)");
        return false;
    }
    return true;
}

static bool check_times(const struct call *call, const struct weir_description *description)
{
    const struct weir_scope_column *first = call->tables[0].time, *second = call->tables[1].time;
    if (first == NULL && call->on_time != NULL) {
        weir__problem(call->binding, call->on_time->pos, "on_time names no column of the first table");
        return false;
    }
    if (first != NULL && second != NULL && first->variable->type.id != second->variable->type.id) {
        weir__problem(call->binding, call->from->pos, "the times of the two tables are %s and %s; give them the same type",
                      weir__type_words(call->binding, first->variable->type), weir__type_words(call->binding, second->variable->type));
        return false;
    }
    for (uint32_t i = 0; first == NULL && i < description->nstate; i++) {
        if (description->roles[i] == WEIR_STATE_ROLE_EVENT_TIMER) {
            weir__problem(call->binding, call->from->pos,
                          "%s has the timer `%s` of event time, but its rows have no time; write TABLE name PARTITION BY key ORDER BY time",
                          call->function->name, description->state[i].name);
            return false;
        }
    }
    return true;
}

/* --- the rel --- */

/* The columns that the operator gets of a table, each once. */
struct inputs {
    struct weir_exprs exprs;
    const char **names;
};

static uint32_t add_input(const struct call *call, struct inputs *inputs, const struct weir_expr *value, const char *name)
{
    uint32_t place = weir_exprs_intern(call->binding->planner, &inputs->exprs, value);
    inputs->names[place] = inputs->names[place] != NULL ? inputs->names[place] : name;
    return place;
}

static const struct weir_expr *read_column(const struct call *call, const struct table *table, const char *name)
{
    const struct weir_scope_column *column = find_column(table, name);
    if (column == NULL) {
        weir__problem(call->binding, table->written->pos, "%s reads the column `%s`, which this table lacks", call->function->name, name);
        return NULL;
    }
    return weir__storable(call->binding, weir__read(call->binding, column->variable, table->written->pos));
}

static bool add_parameter(const struct call *call, const struct table *table, struct weir_type row, struct inputs *inputs,
                          struct weir_process_table *spec)
{
    const struct weir_call_site site = weir__call_site(call->binding);
    struct weir_columns columns = {0};
    for (uint32_t i = 0; row.id == WEIR_TYPE_ROW && i < row.parts->count; i++) {
        const struct weir_field *field = &row.parts->fields[i];
        const char *what = weir_arena_fmt(site.arena, "the column `%s` for %s", field->name, call->function->name);
        const struct weir_expr *value = read_column(call, table, field->name);
        value = value == NULL ? NULL : weir_function_call_cast(&site, value, field->type, what, table->written->pos);
        if (value == NULL) {
            return false;
        }
        weir_columns_add(call->binding->planner, &columns, add_input(call, inputs, value, field->name));
    }
    spec->columns = columns.items;
    spec->ncolumns = columns.count;
    return true;
}

static const struct weir_rel *project_table(const struct call *call, struct table *table, struct weir_type row,
                                            struct weir_process_table *spec)
{
    struct weir_binding *binding = call->binding;
    const struct weir_sql_arg *written = table->written;
    uint32_t most = table->keys.count + table->order.count + 1 + (row.id == WEIR_TYPE_ROW ? row.parts->count : 0);
    struct inputs inputs = {.names = weir_planner_array(binding->planner, most, sizeof(*inputs.names))};
    struct weir_columns keys = {0}, order = {0};
    for (uint32_t i = 0; i < table->keys.count; i++) {
        const char *name = written->partition.items[i].text;
        weir_columns_add(binding->planner, &keys, add_input(call, &inputs, read_column(call, table, name), name));
    }
    spec->keys = (struct weir_spec_keys){keys.items, keys.count, keys.count};
    spec->has_time = table->time != NULL;
    spec->time_column = table->time != NULL ? add_input(call, &inputs, read_column(call, table, table->time->name), table->time->name) : 0;
    for (uint32_t i = 0; i < table->order.count; i++) {
        const char *name = written->order.items[i].expr->name;
        weir_columns_add(binding->planner, &order, add_input(call, &inputs, read_column(call, table, name), name));
    }
    if (!add_parameter(call, table, row, &inputs, spec)) {
        return NULL;
    }
    if (inputs.exprs.count == 0) { /* a batch needs a column */
        (void)add_input(call, &inputs, weir_bound_bool(binding->planner, true), NULL);
    }
    struct weir_exprs variables = weir__relation_project(binding, &table->columns.rows, inputs.exprs, inputs.names), ordered = {0};
    for (uint32_t i = 0; i < order.count; i++) {
        weir_exprs_add(binding->planner, &ordered, variables.items[order.items[i]]);
    }
    struct weir_rel_order sort_keys = weir__sort_keys(binding, &table->columns.rows, written->order, ordered);
    spec->order = (struct weir_spec_order){sort_keys.items, sort_keys.count};
    return table->columns.rows.rel;
}

static struct weir_selection make_rel(struct call *call, const struct weir_user_call *described)
{
    struct weir_planner *planner = call->binding->planner;
    const struct weir_description *description = &described->description;
    bool broadcasts = (description->flags & WEIR_FUNCTION_BROADCASTS) != 0;
    if ((broadcasts ? !check_broadcast(call) : call->ntables == 2 && !check_pair(call)) || !check_times(call, description)) {
        return (struct weir_selection){0};
    }
    struct weir_process_spec *spec = weir_planner_array(planner, 1, sizeof(*spec));
    spec->call = described;
    spec->has_rowtime = call->on_time != NULL;
    spec->is_keyed = call->tables[0].keys.count > 0 || call->tables[0].time != NULL || weir_process_has_keyed_state(description) ||
                     (call->ntables == 2 && !broadcasts);
    struct weir_rel draft = {.kind = WEIR_REL_PROCESS, .pos = call->from->pos, .uid = call->uid, .u.process = spec};
    for (uint32_t i = 0; i < call->ntables; i++) {
        struct table *table = &call->tables[i];
        weir_rels_add(planner, &draft.inputs, project_table(call, table, description->params[table->place].type, &spec->tables[i]));
    }
    return weir__selection_of(call->binding, weir_rel_make(planner, draft));
}

struct weir_selection weir__bind_process(const struct weir_scope *scope, const struct weir_sql_from *from,
                                         struct weir_sql_function *function)
{
    struct weir_binding *binding = scope->binding;
    const struct weir_sql_problems *problems = binding->planner->problems;
    uint32_t reported = problems->reported;
    struct call call = {.binding = binding, .scope = scope, .from = from, .function = function};
    call.args = weir_planner_array(binding->planner, from->args.count, sizeof(*call.args));
    call.constants = weir_planner_array(binding->planner, from->args.count, sizeof(*call.constants));
    for (uint32_t i = 0; i < from->args.count && weir__spend(binding, i + 1); i++) {
        if (!repeats_name(&call, &from->args.items[i])) {
            bind_argument(&call, &from->args.items[i]);
        }
    }
    if (call.ntables == 0 && problems->reported == reported) {
        weir__problem(binding, from->pos, "on_time needs a table, as in `%s(TABLE t, on_time => DESCRIPTOR(ts))`", function->name);
    }
    bool is_bound = problems->reported == reported && !binding->exhausted;
    for (uint32_t i = 0; i < call.ntables; i++) {
        is_bound = is_bound && !call.tables[i].columns.incomplete && call.tables[i].columns.rows.rel != NULL;
    }
    if (is_bound) {
        check_on_time(&call);
    }
    for (uint32_t i = 0; is_bound && i < call.ntables; i++) {
        find_time(&call, &call.tables[i]);
        is_bound = problems->reported == reported && describe_table(&call, &call.tables[i]);
    }
    const struct weir_user_call *described = is_bound ? describe(&call) : NULL;
    return described != NULL ? make_rel(&call, described) : (struct weir_selection){0};
}
