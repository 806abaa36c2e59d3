#include "jobmanager/sql/bind_hosted.h"

#include "common/plan/spec_hosted.h"

enum { UID_BYTES_MAX = 64, NAME_BYTES_MAX = 120 };

struct call {
    struct weir_binding *binding;
    const struct weir_scope *scope;
    const char *code, *name;
    struct weir_hosted_spec *spec;
    struct weir_hosted_state *states;
    struct weir_field *fields; /* of the output */
    uint32_t nfields;
    struct weir_rel draft;
};

/* --- arguments --- */

static const struct weir_expr *bind_value(const struct call *call, const struct weir_sql_arg *arg)
{
    if (arg->expr == NULL || weir__contains(arg->expr, WEIR_EXPR_COLUMN) || weir__contains(arg->expr, WEIR_EXPR_SUBQUERY)) {
        weir__problem(call->binding, arg->pos, "this argument of HOSTED must be a constant");
        return NULL;
    }
    struct weir_scope alone = {.binding = call->binding, .clause = "the arguments of HOSTED"};
    return weir__bind_expr(&alone, arg->expr);
}

/* NULL after a problem. */
static const struct weir_value *bind_literal(const struct call *call, const struct weir_sql_arg *arg, enum weir_type_id id)
{
    const struct weir_expr *value = bind_value(call, arg);
    if (value != NULL && (value->kind != WEIR_EXPR_LITERAL || value->type.id != id || value->value.is_null)) {
        weir__problem(call->binding, arg->pos, "this argument of HOSTED must be a literal of type %s",
                      weir_type_text(weir_type_of(id)).text);
        return NULL;
    }
    return value != NULL ? &value->value : NULL;
}

static char *bind_text(const struct call *call, const struct weir_sql_arg *arg, size_t bytes_max)
{
    const struct weir_value *value = bind_literal(call, arg, WEIR_TYPE_VARCHAR);
    struct weir_slice text = value != NULL ? value->u.str : weir_slice_str("");
    if (value != NULL && (text.len == 0 || text.len > bytes_max)) {
        weir__problem(call->binding, arg->pos, "this argument of HOSTED must have 1 to %zu bytes", bytes_max);
    }
    return weir_arena_strndup(call->binding->planner->arena, text.data, text.len);
}

static uint32_t bind_number(const struct call *call, const struct weir_sql_arg *arg, uint32_t max)
{
    const struct weir_value *value = bind_literal(call, arg, WEIR_TYPE_INT);
    if (value != NULL && (value->u.i64 < 0 || value->u.i64 > max)) {
        weir__problem(call->binding, arg->pos, "this argument of HOSTED must be from 0 to %u", max);
        return 0;
    }
    return value != NULL ? (uint32_t)value->u.i64 : 0;
}

static bool bind_flag(const struct call *call, const struct weir_sql_arg *arg)
{
    const struct weir_value *value = bind_literal(call, arg, WEIR_TYPE_BOOLEAN);
    return value != NULL && value->u.boolean;
}

static void bind_state(struct call *call, const struct weir_sql_arg *arg)
{
    char *id = bind_text(call, arg, UID_BYTES_MAX + NAME_BYTES_MAX);
    char *space = strchr(id, ' ');
    if (space == NULL || call->spec->nstates == WEIR_HOSTED_STATES_MAX) {
        weir__problem(call->binding, arg->pos, "a chain has at most %d states, each written as 'ID NAME'", WEIR_HOSTED_STATES_MAX);
        return;
    }
    *space = '\0';
    call->states[call->spec->nstates++] = (struct weir_hosted_state){.id = id, .name = space + 1};
}

static void bind_output(struct call *call, const struct weir_sql_arg *arg)
{
    const struct weir_expr *value = bind_value(call, arg);
    if (value != NULL && (value->type.id != WEIR_TYPE_ROW || value->type.not_null)) {
        weir__problem(call->binding, arg->pos, "write an output of HOSTED as CAST(NULL AS ROW<...>)");
    } else if (value != NULL) {
        const char *name = weir_arena_fmt(call->binding->planner->arena, "output_%u", call->nfields - WEIR_HOSTED_FIXED_COLUMNS);
        call->fields[call->nfields++] = (struct weir_field){name, value->type};
    }
}

static void bind_named(struct call *call, const struct weir_sql_arg *arg)
{
    const char *name = arg->name.text;
    if (strcmp(name, "CODE") == 0) {
        call->code = bind_text(call, arg, WEIR_NAME_MAX);
    } else if (strcmp(name, "UID") == 0) {
        call->draft.uid = bind_text(call, arg, UID_BYTES_MAX);
    } else if (strcmp(name, "NAME") == 0) {
        call->name = bind_text(call, arg, NAME_BYTES_MAX);
    } else if (strcmp(name, "PARALLELISM") == 0) {
        call->draft.u.hosted.parallelism = bind_number(call, arg, WEIR_PARALLELISM_MAX);
    } else if (strcmp(name, "BOUNDED") == 0) {
        call->spec->source = bind_flag(call, arg) ? WEIR_HOSTED_BOUNDED_SOURCE : WEIR_HOSTED_UNBOUNDED_SOURCE;
    } else if (strcmp(name, "UNION_STATE") == 0) {
        call->spec->has_union_state = bind_flag(call, arg);
    } else if (strcmp(name, "COMMITS") == 0) {
        call->spec->commits = bind_flag(call, arg);
    } else if (strcmp(name, "STATE") == 0) {
        bind_state(call, arg);
    } else if (strcmp(name, "OUTPUT") == 0) {
        bind_output(call, arg);
    } else {
        weir__problem(call->binding, arg->name.pos, "HOSTED has no argument `%s`", arg->written_name);
    }
}

static const struct weir_rel *bind_table(const struct call *call, const struct weir_sql_arg *arg)
{
    struct weir_binding *binding = call->binding;
    struct weir_scope_tables table = weir__bind_from(call->scope, arg->table);
    if (table.rows.links.count > 0 || arg->partition.count + arg->order.count > 0) {
        weir__problem(binding, arg->pos, "a table of HOSTED takes no PARTITION BY or ORDER BY, and no columns of an outer query");
        return NULL;
    }
    if (table.incomplete || table.rows.rel == NULL) {
        return NULL;
    }
    struct weir_exprs values = {0};
    const char **names = weir_planner_array(binding->planner, table.ncolumns, sizeof(*names));
    for (uint32_t i = 0; i < table.ncolumns; i++) {
        weir_exprs_add(binding->planner, &values, weir__storable(binding, weir__read(binding, table.columns[i].variable, arg->pos)));
        names[i] = table.columns[i].name;
    }
    (void)weir__relation_project(binding, &table.rows, values, names);
    return table.rows.rel;
}

/* A port follows the table of another chain. That table is the chain itself, whatever a view selects of it. */
static void bind_port(struct call *call, const struct weir_sql_arg *arg)
{
    struct weir_rels *inputs = &call->draft.inputs;
    struct weir_columns *ports = &call->draft.u.hosted.ports;
    if (ports->count + 1 != inputs->count) {
        weir__problem(call->binding, arg->pos, "each port of HOSTED must follow the table of a chain");
        return;
    }
    const struct weir_rel **input = &inputs->items[ports->count];
    while (*input != NULL && (*input)->kind == WEIR_REL_PROJECT) {
        *input = (*input)->inputs.items[0];
    }
    if (*input != NULL && (*input)->kind != WEIR_REL_HOSTED) {
        weir__problem(call->binding, arg->pos, "only the result of another call of HOSTED has ports");
    }
    weir_columns_add(call->binding->planner, ports, bind_number(call, arg, WEIR_HOSTED_PORTS_MAX - 1));
}

static void check_arguments(const struct call *call)
{
    uint32_t ninputs = call->draft.inputs.count, nports = call->draft.u.hosted.ports.count;
    bool has_source = call->spec->source != WEIR_HOSTED_NO_SOURCE;
    if (call->code == NULL || call->name == NULL || call->draft.uid == NULL) {
        weir__problem(call->binding, call->draft.pos, "HOSTED needs the arguments `code`, `uid` and `name`");
    } else if (has_source ? ninputs > 0 : ninputs == 0 || (nports != ninputs && (nports > 0 || ninputs > 1))) {
        weir__problem(call->binding, call->draft.pos, "HOSTED needs either `bounded`, or one table, or chains that each have a port");
    }
}

/* --- the call --- */

/* No host is asked, since the description of a chain follows from its arguments. */
static const struct weir_user_call *describe(const struct call *call)
{
    struct weir_binding *binding = call->binding;
    struct weir_expr_pos pos = call->draft.pos;
    struct weir_sql_function *function = weir__find_function(call->scope, call->code);
    if (function != NULL && !weir_function_def_use(binding->session, function, pos)) {
        return NULL;
    }
    if (function == NULL || function->language != WEIR_LANGUAGE_JAVA) {
        weir__problem(binding, pos, "the `code` of HOSTED must name a function in Java");
        return NULL;
    }
    struct weir_user_call draft = {.description = {.kind = WEIR_FUNCTION_CHAIN, .place = ""}};
    if (!weir_function_def_for_host(binding->session, function, pos, binding->planner->arena, &draft.def)) {
        return NULL;
    }
    draft.def.name = call->name;
    struct weir_error err;
    const struct weir_user_call *described = NULL;
    struct weir_buf bytes = {0};
    enum weir_rc rc = weir_type_nest(WEIR_TYPE_ROW, call->fields, call->nfields, &draft.description.result, &err);
    if (rc == WEIR_OK) {
        weir_user_call_encode(&draft, &bytes);
        rc = weir_user_call_decode(weir_buf_slice(&bytes), binding->planner->arena, &described, &err);
    }
    if (rc != WEIR_OK) {
        weir_sql_problem_of_error(binding->planner->problems, pos, &err);
    }
    weir_buf_fini(&bytes);
    return described;
}

struct weir_selection weir__bind_hosted(const struct weir_scope *scope, const struct weir_sql_from *from)
{
    struct weir_binding *binding = scope->binding;
    struct weir_planner *planner = binding->planner;
    uint32_t reported = planner->problems->reported;
    struct call call = {.binding = binding,
                        .scope = scope,
                        .spec = weir_planner_array(planner, 1, sizeof(*call.spec)),
                        .states = weir_planner_array(planner, from->args.count, sizeof(*call.states)),
                        .fields = weir_planner_array(planner, WEIR_HOSTED_FIXED_COLUMNS + from->args.count, sizeof(*call.fields)),
                        .nfields = WEIR_HOSTED_FIXED_COLUMNS,
                        .draft = {.kind = WEIR_REL_HOSTED, .pos = from->pos}};
    memcpy(call.fields, weir_hosted_fields, sizeof(weir_hosted_fields));
    call.spec->states = call.states;
    call.draft.u.hosted.spec = call.spec;
    for (uint32_t i = 0; i < from->args.count && weir__spend(binding, 1); i++) {
        const struct weir_sql_arg *arg = &from->args.items[i];
        if (arg->name.text != NULL) {
            bind_named(&call, arg);
        } else if (arg->table != NULL) {
            weir_rels_add(planner, &call.draft.inputs, bind_table(&call, arg));
        } else {
            bind_port(&call, arg);
        }
    }
    if (planner->problems->reported == reported && !binding->exhausted) {
        check_arguments(&call);
    }
    call.spec->call = planner->problems->reported == reported && !binding->exhausted ? describe(&call) : NULL;
    return weir__selection_of(binding, call.spec->call != NULL ? weir_rel_make(planner, call.draft) : NULL);
}
