#include "taskmanager/connectors/redis/table/redis_flink.h"

#include "common/catalog/table_edit.h"

#include <strings.h>

static bool is_number(const char *text)
{
    return text[0] != '\0' && text[strspn(text, "0123456789")] == '\0';
}

static bool is_host(const char *text)
{
    return text[0] != '\0' && text[strspn(text, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-:")] == '\0';
}

/* Returns NULL after a problem. */
static const char *make_url(struct weir_sql_options given, struct weir_sql_problems *problems)
{
    const struct weir_sql_option *host = weir_table_edit_option(given, "host");
    const struct weir_sql_option *numbers[] = {weir_table_edit_option(given, "port"), weir_table_edit_option(given, "database")};
    if (weir_table_edit_option(given, "url") != NULL) {
        weir_sql_problem(problems, host->key.pos, "options \"host\" and \"url\" exclude each other");
        return NULL;
    }
    if (!is_host(host->value.text)) {
        weir_sql_problem(problems, host->value.pos, "option \"host\": expected only a host's name or address");
        return NULL;
    }
    const char *url =
        weir_arena_fmt(problems->arena, strchr(host->value.text, ':') != NULL ? "redis://[%s]" : "redis://%s", host->value.text);
    for (size_t i = 0; i < 2; i++) {
        if (numbers[i] != NULL && !is_number(numbers[i]->value.text)) {
            weir_sql_problem(problems, numbers[i]->value.pos, "option \"%s\": expected a number", numbers[i]->key.text);
            return NULL;
        }
        url = numbers[i] != NULL ? weir_arena_fmt(problems->arena, "%s%c%s", url, i == 0 ? ':' : '/', numbers[i]->value.text) : url;
    }
    return url;
}

/* That connector writes times as numbers and bytes in Base64, so its data would be misread. */
static bool has_same_text(enum weir_type_id id)
{
    return id == WEIR_TYPE_VARCHAR || id == WEIR_TYPE_BOOLEAN || weir_type_is_numeric(id);
}

static bool is_set_or_get(const struct weir_sql_option *command)
{
    return command != NULL && (strcasecmp(command->value.text, "set") == 0 || strcasecmp(command->value.text, "get") == 0);
}

static void check_command(const struct weir_schema *physical, struct weir_sql_options given, const struct weir_sql_option *command,
                          struct weir_sql_problems *problems)
{
    if (!is_set_or_get(command)) {
        weir_sql_problem(problems, command->value.pos,
                         "option \"command\": '%.40s' is not supported, only SET and GET; without this option, a table with a PRIMARY KEY "
                         "stores each row as a hash",
                         command->value.text);
        return;
    }
    if (weir_table_edit_option(given, "value.type") != NULL || weir_table_edit_option(given, "format") != NULL) {
        weir_sql_problem(problems, command->key.pos, "option \"command\" excludes the options \"value.type\" and \"format\"");
    } else if (physical != NULL && weir_schema_count(physical) != 2) {
        weir_sql_problem(problems, command->key.pos, "option \"command\": the table needs two columns, the key and the value, but has %u",
                         weir_schema_count(physical));
    }
    for (uint32_t i = 0; physical != NULL && i < weir_schema_count(physical); i++) {
        const struct weir_field *field = weir_schema_field(physical, i);
        if (!has_same_text(field->type.id)) {
            weir_sql_problem(problems, command->key.pos,
                             "option \"command\": column `%s` is %s, which Weir would write in another form than Flink's connector; "
                             "declare it as STRING or BIGINT, and convert it in the query",
                             field->name, weir_type_text(field->type).text);
        }
    }
}

/* In a table with a command, a duration without a unit counts seconds. */
static void translate_with_command(struct weir_arena *arena, struct weir_sql_option *option)
{
    const char *key = option->key.text;
    if (strcmp(key, "command") == 0) {
        option->key.text = "value.type";
        option->value.text = "string";
    } else if ((strcmp(key, "ttl") == 0 || strcmp(key, "lookup.cache.ttl") == 0) && is_number(option->value.text)) {
        option->value.text = weir_arena_fmt(arena, "%s s", option->value.text);
    }
}

static bool has_value(struct weir_sql_options given, const char *key, const char *value)
{
    const struct weir_sql_option *option = weir_table_edit_option(given, key);
    return option != NULL && strcmp(option->value.text, value) == 0;
}

bool weir__redis_keys_by_first_column(const struct weir_sql_options *given)
{
    return is_set_or_get(weir_table_edit_option(*given, "command"));
}

void weir__redis_translate(const struct weir_schema *physical, struct weir_sql_options *options, struct weir_sql_problems *problems)
{
    const struct weir_sql_options given = *options;
    const struct weir_sql_option *command = weir_table_edit_option(given, "command");
    bool has_host = weir_table_edit_option(given, "host") != NULL;
    const char *url = has_host ? make_url(given, problems) : NULL;
    if (command != NULL) {
        check_command(physical, given, command, problems);
    }
    /* That connector has no cache if either of its limits is -1. */
    bool drops_cache = command != NULL && (has_value(given, "lookup.cache.ttl", "-1") || has_value(given, "lookup.cache.max-rows", "-1"));
    *options = (struct weir_sql_options){0};
    for (uint32_t i = 0; i < given.count; i++) {
        struct weir_sql_option option = given.items[i];
        const char *key = option.key.text;
        bool is_in_url = has_host && (strcmp(key, "host") == 0 || strcmp(key, "port") == 0 || strcmp(key, "database") == 0);
        bool is_of_cache = strcmp(key, "lookup.cache.ttl") == 0 || strcmp(key, "lookup.cache.max-rows") == 0;
        if (url != NULL && strcmp(key, "host") == 0) {
            option.key.text = "url";
            option.value.text = url;
        } else if (is_in_url || (drops_cache && is_of_cache)) {
            continue;
        } else if (command != NULL) {
            translate_with_command(problems->arena, &option);
        }
        WEIR_SQL_ADD(problems->arena, *options, option);
    }
}
