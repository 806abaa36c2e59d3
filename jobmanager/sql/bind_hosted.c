#include "jobmanager/sql/bind_hosted.h"

#include "common/plan/spec_hosted.h"
#include "jobmanager/sql/bind_arguments.h"

enum { NAME_BYTES_MAX = 120 };

/* A chain runs once, however often its view is used. The rule `share` cannot ensure that, since it
 * keeps the copies of a volatile input apart. */
struct weir_bound_chain {
    const struct weir_sql_from *call;
    const struct weir_rel *rel;
    struct weir_bound_chain *next;
};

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

static void bind_state(struct call *call, const struct weir_sql_arg *arg)
{
    char *id = weir__argument_text(call->binding, arg, WEIR_ARGUMENT_UID_BYTES_MAX + NAME_BYTES_MAX);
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
    const struct weir_expr *value = weir__argument_value(call->binding, arg);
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
        call->code = weir__argument_text(call->binding, arg, WEIR_NAME_MAX);
    } else if (strcmp(name, "UID") == 0) {
        call->draft.uid = weir__argument_text(call->binding, arg, WEIR_ARGUMENT_UID_BYTES_MAX);
    } else if (strcmp(name, "NAME") == 0) {
        call->name = weir__argument_text(call->binding, arg, NAME_BYTES_MAX);
    } else if (strcmp(name, "PARALLELISM") == 0) {
        call->draft.u.hosted.parallelism = weir__argument_number(call->binding, arg, WEIR_PARALLELISM_MAX);
    } else if (strcmp(name, "BOUNDED") == 0) {
        call->spec->source = weir__argument_flag(call->binding, arg) ? WEIR_HOSTED_BOUNDED_SOURCE : WEIR_HOSTED_UNBOUNDED_SOURCE;
    } else if (strcmp(name, "UNION_STATE") == 0) {
        call->spec->has_union_state = weir__argument_flag(call->binding, arg);
    } else if (strcmp(name, "COMMITS") == 0) {
        call->spec->commits = weir__argument_flag(call->binding, arg);
    } else if (strcmp(name, "STATE") == 0) {
        bind_state(call, arg);
    } else if (strcmp(name, "OUTPUT") == 0) {
        bind_output(call, arg);
    } else {
        weir__problem(call->binding, arg->name.pos, "HOSTED has no argument `%s`", arg->written_name);
    }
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
    weir_columns_add(call->binding->planner, ports, weir__argument_number(call->binding, arg, WEIR_HOSTED_PORTS_MAX - 1));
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

static const struct weir_rel *bind_chain(const struct weir_scope *scope, const struct weir_sql_from *from)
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
            weir_rels_add(planner, &call.draft.inputs, weir__argument_table(scope, arg, NULL));
        } else {
            bind_port(&call, arg);
        }
    }
    if (planner->problems->reported == reported && !binding->exhausted) {
        check_arguments(&call);
    }
    call.spec->call = planner->problems->reported == reported && !binding->exhausted ? describe(&call) : NULL;
    return call.spec->call != NULL ? weir_rel_make(planner, call.draft) : NULL;
}

struct weir_selection weir__bind_hosted(const struct weir_scope *scope, const struct weir_sql_from *from)
{
    struct weir_planner *planner = scope->binding->planner;
    for (const struct weir_bound_chain *chain = planner->chains; chain != NULL; chain = chain->next) {
        if (chain->call == from) {
            return weir__selection_of(scope->binding, chain->rel);
        }
    }
    const struct weir_rel *rel = bind_chain(scope, from);
    if (rel != NULL) {
        struct weir_bound_chain *chain = weir_planner_array(planner, 1, sizeof(*chain));
        *chain = (struct weir_bound_chain){.call = from, .rel = rel, .next = planner->chains};
        planner->chains = chain;
    }
    return weir__selection_of(scope->binding, rel);
}
