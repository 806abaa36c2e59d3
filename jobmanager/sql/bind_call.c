/* Calls of outside systems: the hint LOOKUP, and the table function ML_PREDICT. */
#include "jobmanager/sql/bind_parts.h"

#include <strings.h>

/* --- options --- */

/* ML_PREDICT takes those before TABLE, and the hint those behind CONCURRENT. */
enum key { CONCURRENT, ASYNC, OUTPUT_MODE, CAPACITY, TIMEOUT, TABLE, SHUFFLE, PREDICATE, STRATEGY, DELAY, ATTEMPTS, KEYS };

static const char *const key_names[KEYS] = {"max-concurrent-operations", "async", "output-mode", "capacity", "timeout", "table",
                                            "shuffle", "retry-predicate", "retry-strategy", "fixed-delay", "max-attempts"};

struct given {
    struct weir_binding *binding;
    struct weir_sql_name values[KEYS];
};

static void give(struct given *given, bool is_hint, struct weir_sql_option option)
{
    uint32_t first = is_hint ? ASYNC : CONCURRENT, end = is_hint ? KEYS : TABLE;
    uint32_t key = first;
    while (key < end && strcmp(key_names[key], option.key.text) != 0) {
        key++;
    }
    if (key == end) {
        weir__problem(given->binding, option.key.pos, "%s has no option '%s'%s", is_hint ? "the hint LOOKUP" : "ML_PREDICT",
                      option.key.text, weir__suggest(given->binding, option.key.text, key_names + first, end - first));
    } else if (option.value.text == NULL) {
        weir__problem(given->binding, option.key.pos, "'%s' needs a value", option.key.text);
    } else {
        given->values[key] = option.value;
    }
}

/* Whether the option has the value `word`. The only other valid one is `other`, which may be NULL. */
static bool says(const struct given *given, enum key key, const char *word, const char *other)
{
    struct weir_sql_name value = given->values[key];
    if (value.text == NULL || (other != NULL && strcasecmp(value.text, other) == 0)) {
        return false;
    }
    if (strcasecmp(value.text, word) != 0) {
        weir__problem(given->binding, value.pos, "'%s' cannot be '%s'; expected '%s%s%s'", key_names[key], value.text, word,
                      other != NULL ? "' or '" : "", other != NULL ? other : "");
    }
    return true;
}

static uint32_t count_of(const struct given *given, enum key key, uint32_t otherwise)
{
    struct weir_sql_name value = given->values[key];
    int64_t count = otherwise;
    if (value.text != NULL && (!weir_option_parse_int(weir_slice_str(value.text), &count) || count < 1 || count > WEIR_CALL_COUNT_MAX)) {
        weir__problem(given->binding, value.pos, "'%s' cannot be '%s'; expected a number from 1 to %d", key_names[key], value.text,
                      WEIR_CALL_COUNT_MAX);
    }
    return (uint32_t)count;
}

static uint32_t duration_ms(const struct given *given, enum key key)
{
    struct weir_sql_name value = given->values[key];
    int64_t ms = 0;
    struct weir_error err;
    if (value.text != NULL &&
        (weir_config_parse_duration(weir_slice_str(value.text), &ms, &err) != WEIR_OK || ms < 1 || ms > WEIR_CALL_WAIT_MAX_MS)) {
        weir__problem(given->binding, value.pos, "'%s' cannot be '%s'; expected a duration from 1 ms to 1 d, such as '10 s'",
                      key_names[key], value.text);
    }
    return (uint32_t)ms;
}

/* Calls never block a task. All that is left of 'async' = 'false' is that the rows stay in order. */
static struct weir_call_options options_of(const struct given *given)
{
    struct weir_call_options options = {0};
    bool is_sync = says(given, ASYNC, "false", "true");
    options.unordered = says(given, OUTPUT_MODE, "allow_unordered", "ordered") && !is_sync;
    options.capacity = count_of(given, CAPACITY, count_of(given, CONCURRENT, WEIR_CALL_CAPACITY_DEFAULT));
    options.timeout_ms = duration_ms(given, TIMEOUT);
    options.miss_retries = count_of(given, ATTEMPTS, 0);
    options.miss_delay_ms = duration_ms(given, DELAY);
    return options;
}

/* --- the hint LOOKUP --- */

static void read_hint(struct weir_binding *binding, const struct weir_sql_hint *hint, struct weir_temporal *how)
{
    struct given given = {.binding = binding};
    for (uint32_t i = 0; i < hint->options.count; i++) {
        give(&given, true, hint->options.items[i]);
    }
    how->options = options_of(&given);
    how->shuffles = says(&given, SHUFFLE, "true", "false");
    int retry_options = (given.values[DELAY].text != NULL) + (given.values[ATTEMPTS].text != NULL);
    retry_options += says(&given, PREDICATE, "lookup_miss", NULL);
    retry_options += says(&given, STRATEGY, "fixed_delay", NULL);
    if (retry_options != 0 && retry_options != KEYS - PREDICATE) {
        weir__problem(binding, hint->name.pos, "a retry needs all of 'retry-predicate' = 'lookup_miss', "
                      "'retry-strategy' = 'fixed_delay', 'fixed-delay' and 'max-attempts'");
    }
}

static bool names_table(const struct weir_sql_hint *hint, const struct weir_sql_from *from)
{
    for (uint32_t i = 0; strcmp(hint->name.text, "LOOKUP") == 0 && i < hint->options.count; i++) {
        const struct weir_sql_option *option = &hint->options.items[i];
        if (strcmp(option->key.text, key_names[TABLE]) == 0 && option->value.text != NULL) {
            return strcmp(option->value.text, weir__from_name(from)) == 0 || strcmp(option->value.text, from->path.name) == 0;
        }
    }
    return false;
}

/* The tables with FOR SYSTEM_TIME AS OF that the hint names; all of them if it is NULL. */
static uint32_t count_temporal_tables(const struct weir_sql_from *from, const struct weir_sql_hint *hint)
{
    if (from != NULL && from->kind == WEIR_SQL_FROM_JOIN) {
        return count_temporal_tables(from->left, hint) + count_temporal_tables(from->right, hint);
    }
    return from != NULL && from->as_of != NULL && (hint == NULL || names_table(hint, from));
}

void weir__check_lookup_hint(struct weir_binding *binding, const struct weir_sql_query *select, const struct weir_sql_hint *hint)
{
    if (count_temporal_tables(select->from, NULL) > 0 && count_temporal_tables(select->from, hint) == 0) {
        weir__problem(binding, hint->name.pos, "the hint LOOKUP needs 'table' = the name or alias of a table that this SELECT "
                      "joins with FOR SYSTEM_TIME AS OF");
    }
}

void weir__apply_lookup_hint(const struct weir_scope *scope, const struct weir_sql_from *table, struct weir_temporal *how)
{
    how->options = (struct weir_call_options){.capacity = WEIR_CALL_CAPACITY_DEFAULT};
    for (uint32_t i = 0; scope->select != NULL && i < scope->select->hints.count; i++) {
        if (names_table(&scope->select->hints.items[i], table)) {
            read_hint(scope->binding, &scope->select->hints.items[i], how);
            return;
        }
    }
}

/* --- ML_PREDICT --- */

enum { INPUT, MODEL, ARGS, CONFIG, PARAMETERS };

static bool fits(const struct weir_sql_arg *arg, uint32_t idx)
{
    const bool fitting[PARAMETERS] = {arg->table != NULL && arg->partition.count == 0, arg->model.name != NULL,
                                      arg->descriptor.count > 0, arg->expr != NULL};
    return fitting[idx];
}

static struct weir_sql_name string_of(struct weir_binding *binding, const struct weir_expr *literal)
{
    struct weir_slice text = literal->value.u.str;
    return (struct weir_sql_name){weir_arena_strndup(binding->planner->arena, text.data, text.len), literal->pos};
}

static struct weir_call_options read_config(struct weir_binding *binding, const struct weir_sql_arg *config)
{
    struct given given = {.binding = binding};
    if (config == NULL) {
        return options_of(&given);
    }
    const struct weir_expr *map = config->expr;
    bool is_valid = weir_bound_is_call(map, "MAP") && map->nargs % 2 == 0 && weir__spend(binding, map->nargs);
    for (uint32_t i = 0; is_valid && i < map->nargs; i++) {
        is_valid = map->args[i]->kind == WEIR_EXPR_LITERAL && map->args[i]->value.type.id == WEIR_TYPE_VARCHAR;
    }
    if (!is_valid) {
        weir__problem(binding, config->pos, "expected a MAP of string literals, such as MAP['timeout', '2 s']");
    }
    for (uint32_t i = 0; is_valid && i < map->nargs; i += 2) {
        give(&given, false, (struct weir_sql_option){string_of(binding, map->args[i]), string_of(binding, map->args[i + 1])});
    }
    return options_of(&given);
}

/* The value of a column as one of the model's inputs. Numbers are cast unless they could lose their
 * fraction or wrap around. */
static const struct weir_expr *fit_input(struct weir_binding *binding, const struct weir_expr *value, const struct weir_field *input)
{
    if (value == NULL) {
        return NULL;
    }
    struct weir_type from = value->type, to = input->type;
    bool widens = weir_type_is_integer(to.id) ? weir_type_is_integer(from.id) && from.id <= to.id
                                              : weir_type_is_numeric(to.id) && weir_type_is_numeric(from.id);
    if (from.id != to.id && from.id != WEIR_TYPE_NULL && !widens) {
        weir__problem(binding, value->pos, "this column is %s, and the model's input `%s` is %s; CAST it in a view",
                      weir__type_words(binding, from), input->name, weir__type_words(binding, to));
        return NULL;
    }
    return weir_bound_cast(binding->planner, value, to);
}

static struct weir_exprs bind_inputs(struct weir_binding *binding, const struct weir_scope_tables *table,
                                     const struct weir_sql_arg *descriptor, const struct weir_table_def *model)
{
    struct weir_sql_names names = descriptor->descriptor;
    if (names.count != weir_schema_count(model->inputs)) {
        weir__problem(binding, descriptor->pos, "DESCRIPTOR names %s, and model `%s` has %s",
                      weir__count_words(binding, names.count, "column"), model->name.text,
                      weir__count_words(binding, weir_schema_count(model->inputs), "input"));
        return weir__list_of(binding, NULL);
    }
    struct weir_exprs values = weir__variables_named(binding, table, names);
    for (uint32_t i = 0; i < values.count; i++) {
        const struct weir_expr *value = weir__read(binding, values.items[i], names.items[i].pos);
        values.items[i] = fit_input(binding, value, weir_schema_field(model->inputs, i));
    }
    return values;
}

/* The table's columns, then the outputs. As in Flink, an output whose name is taken gets a number. */
static struct weir_selection predicted_columns(struct weir_binding *binding, const struct weir_scope_tables *table,
                                               const struct weir_table_def *model, struct weir_exprs outputs)
{
    struct weir_selection result = {.rows = table->rows};
    uint32_t count = table->ncolumns + outputs.count;
    struct weir_field *fields = weir_planner_array(binding->planner, count, sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        bool is_output = i >= table->ncolumns;
        fields[i].name = is_output ? weir_schema_field(model->schema, i - table->ncolumns)->name : table->columns[i].name;
        fields[i].type = weir_type_of(WEIR_TYPE_BOOLEAN);
        weir_exprs_add(binding->planner, &result.items, is_output ? outputs.items[i - table->ncolumns] : table->columns[i].variable);
    }
    const struct weir_schema *named = weir_rel_schema(binding->planner, fields, count, binding->pos);
    if (named == NULL || table->incomplete) {
        return (struct weir_selection){0};
    }
    result.names = weir_planner_array(binding->planner, count, sizeof(*result.names));
    for (uint32_t i = 0; i < count; i++) {
        result.names[i] = weir_schema_field(named, i)->name;
    }
    return result;
}

struct weir_selection weir__bind_predict(const struct weir_scope *scope, const struct weir_sql_from *from)
{
    static const char *const names[PARAMETERS] = {"INPUT", "MODEL", "ARGS", "CONFIG"};
    static const struct weir_table_parameters parameters = {
        .names = names, .required = CONFIG, .count = PARAMETERS, .fits = fits,
        .usage = "TABLE name, MODEL name, DESCRIPTOR(columns) [, MAP['option', 'value']]"};
    struct weir_binding *binding = scope->binding;
    const struct weir_sql_arg *args[PARAMETERS] = {0};
    if (!weir__arrange_args(binding, &parameters, from, args)) {
        return (struct weir_selection){0};
    }
    struct weir_scope_tables table = weir__bind_from(scope, args[INPUT]->table);
    const struct weir_sql_object *model = weir_sql_session_find_model(binding->session, &args[MODEL]->model, weir__view_database(scope));
    if (model == NULL) {
        return (struct weir_selection){0};
    }
    struct weir_rel draft = {.kind = WEIR_REL_PREDICT, .pos = from->function.pos};
    struct weir_rel_call *call = &draft.u.call;
    call->table = weir_sql_session_table_spec(binding->session, model, WEIR_ROLE_MODEL, (struct weir_sql_hints){0}, args[MODEL]->pos);
    call->parameters = model->table->inputs;
    call->database = model->database.stored && !model->temporary ? model->database.name : NULL;
    call->options = read_config(binding, args[CONFIG]);
    struct weir_exprs inputs = weir__relation_compute(binding, &table.rows, bind_inputs(binding, &table, args[ARGS], model->table));
    call->arguments = weir__relation_places(binding, &table.rows, inputs);
    table.rows.rel = call->table != NULL ? table.rows.rel : NULL;

    struct weir_rel matches = {.kind = WEIR_REL_MATCHES, .pos = draft.pos};
    matches.u.matches = (struct weir_rel_matches){.column = table.rows.variables.count, .row = model->table->schema, .outer = true};
    weir__relation_append(binding, &table.rows, draft, 1);
    struct weir_exprs outputs = weir__relation_append(binding, &table.rows, matches, weir_schema_count(model->table->schema));
    return predicted_columns(binding, &table, model->table, outputs);
}
