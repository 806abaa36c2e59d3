#include "jobmanager/plan/jars/jar_request.h"

#include "common/json/json.h"

static void put_string(struct weir_slice text, struct weir_buf *json)
{
    uint8_t *to = weir_buf_reserve(json, WEIR_JSON_STRING_BYTES_MAX(text.len));
    json->len += (size_t)(weir_json_write_string(text, to) - to);
}

void weir_jar_request_put_text(const char *member, const char *text, struct weir_buf *json)
{
    weir_buf_put_fmt(json, ",\"%s\":", member);
    put_string(weir_slice_str(text), json);
}

/* Leaves the column's object open. */
static void begin_column(const struct weir_field *field, bool is_first, struct weir_buf *json)
{
    struct weir_buf type = {0};
    weir_type_format(field->type, &type);
    weir_buf_put_str(json, is_first ? "{\"type\":" : ",{\"type\":");
    put_string(weir_buf_slice(&type), json);
    weir_jar_request_put_text("name", field->name, json);
    weir_buf_fini(&type);
}

static void put_names(const char *member, const struct weir_schema *schema, const uint32_t *columns, uint32_t count, struct weir_buf *json)
{
    weir_buf_put_fmt(json, ",\"%s\":[", member);
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_str(json, i > 0 ? "," : "");
        put_string(weir_slice_str(weir_schema_field(schema, columns[i])->name), json);
    }
    weir_buf_put_str(json, "]");
}

void weir_jar_request_begin(const char *kind, const struct weir_table_spec *table, struct weir_buf *json)
{
    weir_buf_put_fmt(json, "{\"kind\":\"%s\"", kind);
    weir_jar_request_put_text("name", table->name, json);
    if (table->schema == NULL) {
        return;
    }
    const struct weir_schema *physical = weir_table_physical(table);
    weir_buf_put_str(json, ",\"columns\":[");
    for (uint32_t i = 0; i < weir_schema_count(physical); i++) {
        begin_column(weir_schema_field(physical, i), i == 0, json);
        weir_buf_put_str(json, "}");
    }
    weir_buf_put_str(json, "]");
    put_names("key", table->schema, table->primary_key, table->nprimary_key, json);
    put_names("partitionKeys", physical, table->partition_keys, table->npartition_keys, json);
}

void weir_jar_request_put_fields(const struct weir_table_spec *table, struct weir_buf *json)
{
    const struct weir_schema *stored = weir_table_stored(table);
    weir_buf_put_str(json, ",\"fields\":[");
    for (uint32_t i = 0; i < weir_schema_count(stored); i++) {
        struct weir_column_origin origin = weir_table_origin(table, i);
        begin_column(weir_schema_field(stored, i), i == 0, json);
        if (origin.metadata != NULL) {
            weir_jar_request_put_text("metadata", origin.metadata, json);
        } else {
            weir_buf_put_fmt(json, ",\"column\":%u", origin.column);
        }
        weir_buf_put_str(json, "}");
    }
    weir_buf_put_str(json, "]");
}

struct weir_slice weir_jar_request_encode(const struct weir_table_spec *table, const char *name, struct weir_slice members,
                                          const struct weir_type *result, struct weir_arena *arena)
{
    struct weir_argument *args = weir_arena_alloc(arena, (table->noptions + 1) * sizeof(*args));
    struct weir_field *params = weir_arena_alloc(arena, (table->noptions + 1) * sizeof(*params));
    struct weir_user_call call = {.def = table->call->def, .args = args};
    for (const struct weir_option *option = table->options; option < table->options + table->noptions; option++) {
        if (option->key[0] != '$') {
            params[call.nargs] = (struct weir_field){"", weir_type_of(WEIR_TYPE_VARCHAR)};
            args[call.nargs++] = (struct weir_argument){.name = option->key,
                                                        .column = "",
                                                        .form = WEIR_ARGUMENT_CONSTANT,
                                                        .type = weir_type_of(WEIR_TYPE_VARCHAR),
                                                        .constant.bytes = weir_slice_str(option->value)};
        }
    }
    call.def.name = name;
    call.def.body = weir_arena_fmt(arena, "%.*s}", WEIR_SLICE_ARG(members));
    if (result != NULL) {
        call.description =
            (struct weir_description){.kind = WEIR_FUNCTION_CHAIN, .params = params, .nparams = call.nargs, .result = *result, .place = ""};
    }
    struct weir_buf bytes = {0};
    weir_user_call_encode(&call, &bytes);
    struct weir_slice kept = weir_arena_slice(arena, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
    return kept;
}
