#include "jobmanager/sql/function_call.h"

#include "common/base/base64.h"
#include "common/base/hash.h"
#include "common/data/type_parts.h"
#include "common/expr/bind.h"
#include "common/expr/conversion.h"
#include "common/expr/random_calls.h"
#include "common/sql/sql_calls.h"
#include "jobmanager/sql/session_private.h"

enum { BODIES_DEPTH_MAX = 32 }; /* functions with a SQL body that call each other */

struct weir_call_arg weir_function_call_written_arg(const struct weir_expr *written)
{
    struct weir_call_arg arg = {.name = written->arg_name, .value = written->arg_name != NULL ? written->args[0] : written};
    const struct weir_expr *root = arg.value;
    while (root->kind == WEIR_EXPR_FIELD && root->nargs == 1) {
        root = root->args[0];
    }
    arg.column = root->kind == WEIR_EXPR_COLUMN ? arg.value->name : NULL;
    return arg;
}

bool weir_function_call_check_built_in(struct weir_sql_session *session, const struct weir_expr *written)
{
    if (written->kind != WEIR_EXPR_CALL && written->kind != WEIR_EXPR_AGG) {
        return true;
    }
    if (strchr(written->name, '.') != NULL) {
        weir_sql_problem(session->problems, written->pos, "there is no function %s; SHOW USER FUNCTIONS lists those of a database",
                         written->name);
        return false;
    }
    if (written->kind == WEIR_EXPR_CALL && weir_sql_is_hideable_aggregate(written->name)) {
        weir_sql_problem(session->problems, written->pos, "%s is an aggregate, which can appear in a select list or HAVING", written->name);
        return false;
    }
    bool has_star = written->nargs == 1 && weir_sql_is_all_columns(written->args[0]);
    if (has_star || (written->kind == WEIR_EXPR_AGG && !weir_sql_is_aggregate(written->name))) {
        const char *part = written->distinct ? "DISTINCT" : has_star ? "*" : "FILTER";
        weir_sql_problem(session->problems, written->pos, "%s is not an aggregate: %s belongs to aggregates such as COUNT", written->name,
                         part);
        return false;
    }
    for (uint32_t i = 0; i < written->nargs; i++) {
        if (written->args[i]->arg_name != NULL) {
            weir_sql_problem(session->problems, written->args[i]->pos, "%s takes no named arguments; only users' functions do",
                             written->name);
            return false;
        }
    }
    return true;
}

/* --- casts --- */

static const struct weir_expr *bind_node(const struct weir_call_site *site, const struct weir_expr *node,
                                         const struct weir_expr *const *args, const struct weir_expr *filter)
{
    const struct weir_expr *bound = NULL;
    struct weir_error err;
    if (weir_expr_bind_node(node, args, filter, site->options, site->arena, &bound, &err) != WEIR_OK) {
        weir_sql_problem_of_error(site->session->problems, node->pos, &err);
    }
    return bound;
}

static bool is_timestamp(enum weir_type_id id)
{
    return id == WEIR_TYPE_TIMESTAMP || id == WEIR_TYPE_TIMESTAMP_LTZ;
}

static bool is_passable(struct weir_type from, struct weir_type to)
{
    if (from.id == to.id && weir_type_is_nested(to.id)) {
        bool fits = from.parts->count == to.parts->count;
        for (uint32_t i = 0; fits && i < to.parts->count; i++) {
            fits = is_passable(from.parts->fields[i].type, to.parts->fields[i].type);
        }
        return fits;
    }
    if (weir_type_is_integer(to.id) && weir_type_is_integer(from.id)) {
        return weir_type_width(from.id) <= weir_type_width(to.id);
    }
    return from.id == to.id || from.id == WEIR_TYPE_NULL || (is_timestamp(to.id) && (is_timestamp(from.id) || from.id == WEIR_TYPE_DATE)) ||
           (weir_type_is_numeric(from.id) && weir_type_is_numeric(to.id) && !weir_type_is_integer(to.id));
}

/* SQL has no literals of TINYINT and SMALLINT, and times are often written as strings. */
static bool is_fitting_literal(const struct weir_expr *value, struct weir_type to)
{
    if (value->kind != WEIR_EXPR_LITERAL || value->value.is_null) {
        return false;
    }
    if (weir_type_is_integer(value->type.id) && weir_type_is_integer(to.id)) {
        int64_t high = INT64_MAX >> (64 - 8 * weir_type_width(to.id));
        return value->value.u.i64 <= high && value->value.u.i64 >= -high - 1;
    }
    return value->type.id == WEIR_TYPE_VARCHAR && weir_type_is_time(to.id);
}

const struct weir_expr *weir_function_call_cast(const struct weir_call_site *site, const struct weir_expr *value, struct weir_type type,
                                                const char *what, struct weir_expr_pos pos)
{
    if (value == NULL) {
        return NULL;
    }
    struct weir_expr cast = {.kind = WEIR_EXPR_CAST, .type = type, .nargs = 1, .pos = value->pos.line != 0 ? value->pos : pos};
    struct weir_type from = value->type;
    from.not_null = cast.type.not_null = cast.type.padded = false;
    if (type.id == WEIR_TYPE_NULL || (!is_passable(from, type) && !is_fitting_literal(value, type))) {
        weir_sql_problem(site->session->problems, cast.pos, "%s is %s, expected %s; CAST it", what, weir_type_text(from).text,
                         weir_type_text(cast.type).text);
        return NULL;
    }
    return weir_type_same(from, cast.type) ? value : bind_node(site, &cast, &value, NULL);
}

/* --- declared parameters --- */

static bool all_bound(struct weir_call_args args)
{
    for (uint32_t i = 0; i < args.count; i++) {
        if (args.items[i].value == NULL) {
            return false;
        }
    }
    return true;
}

static uint32_t place_of(struct weir_sql_columns params, const char *name)
{
    uint32_t place = 0;
    while (place < params.count && strcmp(params.items[place].name.text, name) != 0) {
        place++;
    }
    return place;
}

/* Puts the arguments in the order of the declared parameters, and casts them. False after a problem. */
static bool arrange(const struct weir_call_site *site, const struct weir_sql_function *function, struct weir_call_args args,
                    struct weir_expr_pos pos)
{
    struct weir_sql_columns params = function->routine->params;
    struct weir_call_arg *placed = weir_arena_zalloc(site->arena, (params.count + 1) * sizeof(*placed));
    bool fits = args.count == params.count;
    for (uint32_t i = 0; fits && i < args.count; i++) {
        uint32_t place = args.items[i].name != NULL ? place_of(params, args.items[i].name) : i;
        fits = place < params.count && placed[place].value == NULL;
        placed[place].value = args.items[i].value;
    }
    if (!fits) {
        struct weir_buf signature = {0};
        weir_function_def_print_signature(function->routine, &signature);
        weir_sql_problem(site->session->problems, pos, "wrong arguments; expected %s%.*s", function->name,
                         WEIR_SLICE_ARG(weir_buf_slice(&signature)));
        weir_buf_fini(&signature);
        return false;
    }
    for (uint32_t i = 0; i < args.count; i++) {
        const char *what = weir_arena_fmt(site->arena, "the argument `%s` of %s", params.items[i].name.text, function->name);
        args.items[i] = (struct weir_call_arg){.value = weir_function_call_cast(site, placed[i].value, params.items[i].type, what, pos)};
    }
    return all_bound(args);
}

/* --- functions in a host --- */

static const struct weir_user_call *encode_and_decode(const struct weir_call_site *site, const struct weir_user_call *draft,
                                                      struct weir_error *err)
{
    struct weir_buf bytes = {0};
    weir_user_call_encode(draft, &bytes);
    const struct weir_user_call *call = NULL;
    enum weir_rc rc = weir_user_call_decode(weir_buf_slice(&bytes), site->arena, &call, err);
    weir_buf_fini(&bytes);
    return rc == WEIR_OK ? call : NULL;
}

static const struct weir_user_call *add_description(const struct weir_call_site *site, struct weir_user_call draft, const char *answer,
                                                    bool is_volatile, struct weir_error *err)
{
    size_t len = 0;
    uint8_t *bytes = weir_arena_alloc(site->arena, strlen(answer) + 1);
    struct weir_reader reader = weir_reader(weir_slice(bytes, 0));
    reader.rest.len = weir_base64_read(weir_slice_str(answer), bytes, &len) ? len : 0;
    if (weir_function_read_description(&reader, site->arena, &draft.description, err) != WEIR_OK) {
        return NULL;
    }
    draft.description.flags &= is_volatile ? ~(uint32_t)WEIR_FUNCTION_DETERMINISTIC : UINT32_MAX;
    return encode_and_decode(site, &draft, err);
}

const struct weir_user_call *weir_function_call_describe(const struct weir_call_site *site, const struct weir_sql_function *function,
                                                         const struct weir_argument *args, uint32_t nargs, struct weir_expr_pos pos)
{
    struct weir_sql_session *session = site->session;
    struct weir_user_call draft = {.args = args, .nargs = nargs};
    if (function->language == 0 || nargs > WEIR_COLUMNS_MAX) {
        weir_sql_problem(session->problems, pos, "%s %s", function->name,
                         function->language == 0 ? "has a SQL body, so it is a scalar function and cannot appear here"
                                                 : "has too many arguments");
        return NULL;
    }
    bool has_empty_row = function->routine->has_result && weir_type_has_empty_row(function->routine->result);
    for (uint32_t i = 0; i < nargs; i++) {
        has_empty_row = has_empty_row || weir_type_has_empty_row(args[i].type);
    }
    if (has_empty_row) {
        weir_sql_problem(session->problems, pos, "%s: ROW<> cannot be passed to or from a user-defined function; leave that column out",
                         function->name);
        return NULL;
    }
    if (!weir_function_def_for_host(session, function, pos, site->arena, &draft.def)) {
        return NULL;
    }
    struct weir_buf asked = {0};
    weir_user_call_encode(&draft, &asked);
    const struct weir_question question = {.kind = WEIR_QUESTION_DESCRIBE, .call = weir_buf_slice(&asked)};
    const char *answer = weir_sql_questions_ask(&session->questions, question, function->name, pos);
    weir_buf_fini(&asked);
    struct weir_error err;
    const struct weir_user_call *call = answer != NULL ? add_description(site, draft, answer, function->routine->is_volatile, &err) : NULL;
    if (answer != NULL && call == NULL) {
        weir_sql_problem(session->problems, pos, "function `%s`: %s", function->name, err.text);
    }
    return call;
}

static struct weir_argument argument_of(struct weir_arena *arena, struct weir_call_arg arg)
{
    struct weir_argument argument = {
        .name = arg.name != NULL ? arg.name : "", .column = arg.column != NULL ? arg.column : "", .type = arg.value->type};
    if (arg.value->kind == WEIR_EXPR_LITERAL) {
        argument.form = WEIR_ARGUMENT_CONSTANT;
        argument.constant = weir_item_of(&arg.value->value, weir_arena_alloc(arena, sizeof(struct weir_item_room)));
    }
    return argument;
}

/* Flink passes a TIMESTAMP to a Java parameter of a date or a time of day, without a word. */
static const struct weir_expr *cut_as_flink(const struct weir_call_site *site, const struct weir_expr *value, struct weir_type type,
                                            const char *what)
{
    if (value->type.id != WEIR_TYPE_TIMESTAMP || (type.id != WEIR_TYPE_DATE && type.id != WEIR_TYPE_TIME)) {
        return value;
    }
    struct weir_expr cast = {.kind = WEIR_EXPR_CAST, .type = type, .nargs = 1, .pos = value->pos};
    cast.type.not_null = false;
    weir_sql_problem(site->session->context.notices, value->pos,
                     "%s is a TIMESTAMP, but as in Flink the method for %s gets it; CAST it to the type of the method that you mean", what,
                     weir_type_text(cast.type).text);
    return bind_node(site, &cast, &value, NULL);
}

const struct weir_user_call *weir_function_call_fit(const struct weir_call_site *site, const struct weir_sql_function *function,
                                                    struct weir_call_args args, struct weir_expr_pos pos)
{
    if (!all_bound(args) || (function->routine->has_params && !arrange(site, function, args, pos))) {
        return NULL;
    }
    struct weir_argument *arguments = weir_arena_zalloc(site->arena, (args.count + 1) * sizeof(*arguments));
    for (uint32_t i = 0; i < args.count; i++) {
        arguments[i] = argument_of(site->arena, args.items[i]);
    }
    const struct weir_user_call *call = weir_function_call_describe(site, function, arguments, args.count, pos);
    for (uint32_t i = 0; call != NULL && i < args.count; i++) {
        const char *what = weir_arena_fmt(site->arena, "argument %u of %s", i + 1, function->name);
        if (function->language == WEIR_LANGUAGE_JAVA) {
            args.items[i].value = cut_as_flink(site, args.items[i].value, call->description.params[i].type, what);
        }
        args.items[i].value = weir_function_call_cast(site, args.items[i].value, call->description.params[i].type, what, pos);
    }
    if (call != NULL && weir_conversion_find_trait(&call->description, WEIR_TRAIT_RAW_RESULT, "") != NULL) {
        site->session->raw_function = weir_arena_strdup(site->session->arena, function->name);
    }
    return all_bound(args) ? call : NULL;
}

static bool check_kind(const struct weir_call_site *site, const struct weir_user_call *call, const struct weir_expr *written)
{
    enum weir_function_kind kind = call->description.kind;
    bool is_scalar = kind == WEIR_FUNCTION_SCALAR || (kind == WEIR_FUNCTION_ASYNC_SCALAR && site->takes_async);
    if (written->kind == WEIR_EXPR_AGG ? kind == WEIR_FUNCTION_AGGREGATE : is_scalar) {
        return true;
    }
    static const char *const advice[] = {
        [WEIR_FUNCTION_SCALAR] = "is a scalar function, so it takes no DISTINCT, FILTER or OVER",
        [WEIR_FUNCTION_TABLE] = "is a table function; call it in FROM, as in `FROM t, LATERAL TABLE(f(x))`",
        [WEIR_FUNCTION_AGGREGATE] = "is an aggregate, which can appear in a select list or HAVING, and has no subquery or aggregate inside",
        [WEIR_FUNCTION_PROCESS] = "is a process function; call it in FROM, as in `FROM f(TABLE t PARTITION BY k)`",
        [WEIR_FUNCTION_ASYNC_SCALAR] =
            "is an asynchronous scalar function, which cannot appear here; call it in the select list of a subquery",
        [WEIR_FUNCTION_ASYNC_TABLE] = "is a table function; call it in FROM, as in `FROM t, LATERAL TABLE(f(x))`",
    };
    weir_sql_problem(site->session->problems, written->pos, "%s %s", call->def.name, advice[kind]);
    return false;
}

/* --- SQL bodies and computed columns --- */

struct body {
    struct weir_call_site site;
    struct weir_sql_database database;
    const struct weir_schema *input; /* of a computed column; the names in a body are parameters */
    struct weir_call_args args;
    uint32_t *reads; /* of each argument */
    uint64_t origin; /* of the function's call */
};

const struct weir_expr *weir_function_call_check_once(struct weir_sql_session *session, const struct weir_expr *bound)
{
    if (bound == NULL || session->functions.count == 0) {
        return bound;
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_random_calls repeated = weir_random_calls_repeated(bound, arena);
    for (uint32_t i = 0; bound != NULL && i < repeated.count; i++) {
        if (repeated.items[i]->user != NULL) {
            weir_sql_problem(session->problems, repeated.items[i]->pos,
                             "%s is not deterministic, and appears where an operand is computed more than once, as in BETWEEN, IN, NULLIF "
                             "and CASE x WHEN; compute it in a subquery",
                             repeated.items[i]->user->def.name);
            bound = NULL;
        }
    }
    weir_arena_destroy(arena);
    return bound;
}

static const struct weir_expr *read_parameter(const struct body *body, const struct weir_expr *name)
{
    const struct weir_sql_function *function = body->site.function;
    uint32_t place = place_of(function->routine->params, name->name);
    if (place == body->args.count) {
        weir_sql_problem(body->site.session->problems, name->pos, "`%s` is not one of the parameters of %s", name->name, function->name);
        return NULL;
    }
    const struct weir_expr *value = body->args.items[place].value;
    if (++body->reads[place] == 2 && weir_expr_is_random(value)) {
        weir_sql_problem(body->site.session->problems, value->pos,
                         "%s reads `%s` twice, and this argument may give another value each time; compute it in a subquery",
                         function->name, name->name);
        return NULL;
    }
    return value;
}

static const struct weir_expr *read_column(const struct body *body, const struct weir_expr *name)
{
    struct weir_expr *column = NULL;
    struct weir_error err;
    if (weir_expr_bind(name, body->input, body->site.arena, &column, &err) != WEIR_OK) {
        weir_sql_problem_of_error(body->site.session->problems, name->pos, &err);
    }
    return column;
}

static const struct weir_expr *bind_body_part(const struct body *body, const struct weir_expr *written)
{
    const struct weir_call_site *site = &body->site;
    if (written->kind == WEIR_EXPR_COLUMN) {
        return body->input != NULL ? read_column(body, written) : read_parameter(body, written);
    }
    if (written->kind == WEIR_EXPR_AGG || written->kind == WEIR_EXPR_OVER || written->kind == WEIR_EXPR_SUBQUERY) {
        weir_sql_problem(site->session->problems, written->pos, "%s cannot have an aggregate, OVER or a subquery",
                         body->input != NULL ? "a computed column" : "the body of a function");
        return NULL;
    }
    bool is_call = written->kind == WEIR_EXPR_CALL;
    struct weir_sql_function *function = is_call ? weir_function_def_find(site->session, written->name, &body->database) : NULL;
    if (!weir_sql_problems_in_time(site->session->problems) ||
        (function == NULL && !weir_function_call_check_built_in(site->session, written))) {
        return NULL;
    }
    struct weir_call_args args = {weir_arena_zalloc(site->arena, (written->nargs + 1) * sizeof(*args.items)), written->nargs};
    const struct weir_expr **values = (const struct weir_expr **)weir_arena_zalloc(site->arena, (args.count + 1) * sizeof(*values));
    for (uint32_t i = 0; i < args.count; i++) {
        args.items[i] = weir_function_call_written_arg(written->args[i]);
        args.items[i].value = values[i] = bind_body_part(body, args.items[i].value);
    }
    struct weir_expr node = *written;
    node.origin = weir_hash_u64(written->origin, weir_hash_u64(body->origin, 0)); /* each call of a body has its own random values */
    if (function != NULL) {
        return weir_function_call_bind(site, function, &node, args, NULL);
    }
    return all_bound(args) ? bind_node(site, &node, values, NULL) : NULL;
}

static const struct weir_expr *bind_body(const struct weir_call_site *site, const struct weir_sql_function *function,
                                         struct weir_call_args args, struct weir_expr_pos pos, uint64_t origin)
{
    struct weir_sql_session *session = site->session;
    uint32_t depth = 0;
    for (const struct weir_call_site *at = site; at->function != NULL; at = at->outer) {
        if (at->function == function || ++depth == BODIES_DEPTH_MAX) {
            weir_sql_problem(session->problems, pos, "%s %s", function->name,
                             at->function == function ? "is defined by means of itself" : "is called within too many other functions");
            return NULL;
        }
    }
    if (weir_arena_used_bytes(site->arena) > WEIR_SQL_PLANNING_BYTES_MAX / 4) {
        weir_sql_problem(session->problems, (struct weir_expr_pos){0}, "the statement is too large when its functions are written out");
        return NULL;
    }
    struct body body = {.site = *site, .args = args, .reads = weir_arena_zalloc(site->arena, (args.count + 1) * sizeof(uint32_t))};
    body.origin = origin;
    body.database = function->database;
    body.site.function = function;
    body.site.outer = site;
    const struct weir_expr *value = weir_function_call_check_once(session, bind_body_part(&body, function->routine->expr));
    if (!function->routine->has_result) {
        return value;
    }
    return weir_function_call_cast(site, value, function->routine->result, weir_arena_fmt(site->arena, "the result of %s", function->name),
                                   pos);
}

static bool calls_user(struct weir_sql_session *session, const struct weir_expr *written)
{
    bool calls = written->kind == WEIR_EXPR_CALL && weir_function_def_find(session, written->name, &session->table_database) != NULL;
    for (uint32_t i = 0; !calls && i < written->nargs; i++) {
        calls = calls_user(session, written->args[i]);
    }
    return calls;
}

bool weir_function_call_bind_columns(void *session_ctx, const struct weir_expr *written, const struct weir_schema *input,
                                     const struct weir_expr **out_bound)
{
    struct weir_sql_session *session = session_ctx;
    if (session->functions.count == 0 || input == NULL || !calls_user(session, written)) {
        return false;
    }
    const struct body body = {.site = {.session = session, .arena = session->arena, .options = &session->context.exprs},
                              .database = session->table_database,
                              .input = input};
    *out_bound = weir_function_call_check_once(session, bind_body_part(&body, written));
    if (*out_bound != NULL && (*out_bound)->type.id == WEIR_TYPE_NULL) {
        weir_sql_problem(session->problems, written->pos, "this is NULL of no type; CAST it");
        *out_bound = NULL;
    }
    return true;
}

bool weir_function_call_check_body(struct weir_sql_session *session, const struct weir_sql_function *function)
{
    struct weir_planner *planner = weir__session_planner(session);
    if (planner == NULL) {
        return false;
    }
    struct weir_call_args args = {0};
    for (uint32_t i = 0; i < function->routine->params.count; i++) {
        const struct weir_sql_column *param = &function->routine->params.items[i];
        struct weir_expr *column = weir_arena_alloc(planner->arena, sizeof(*column));
        *column = (struct weir_expr){
            .kind = WEIR_EXPR_COLUMN, .type = param->type, .name = param->name.text, .column = i, .nodes = 1, .depth = 1};
        WEIR_SQL_ADD(planner->arena, args, (struct weir_call_arg){.value = column});
    }
    const struct weir_call_site site = {
        .session = session, .arena = planner->arena, .options = &planner->options.exprs, .takes_async = true};
    return bind_body(&site, function, args, function->routine->code.pos, 0) != NULL;
}

/* --- any function --- */

const struct weir_expr *weir_function_call_bind(const struct weir_call_site *site, struct weir_sql_function *function,
                                                const struct weir_expr *written, struct weir_call_args args, const struct weir_expr *filter)
{
    if (!weir_function_def_use(site->session, function, written->pos) || !all_bound(args) || (written->filter != NULL && filter == NULL)) {
        return NULL;
    }
    if (function->language == 0 && written->kind == WEIR_EXPR_CALL) {
        return arrange(site, function, args, written->pos) ? bind_body(site, function, args, written->pos, written->origin) : NULL;
    }
    const struct weir_user_call *call = weir_function_call_fit(site, function, args, written->pos);
    if (call == NULL || !check_kind(site, call, written)) {
        return NULL;
    }
    const struct weir_expr **values = (const struct weir_expr **)weir_arena_zalloc(site->arena, (args.count + 1) * sizeof(*values));
    for (uint32_t i = 0; i < args.count; i++) {
        values[i] = args.items[i].value;
    }
    const struct weir_expr node = {.kind = written->kind,
                                   .pos = written->pos,
                                   .origin = written->origin,
                                   .nargs = args.count,
                                   .distinct = written->distinct,
                                   .user = call};
    return bind_node(site, &node, values, filter);
}
