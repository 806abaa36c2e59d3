/* Debezium's envelopes, with and without a payload. The target "json" has the rows within them. */
#include "common/base/assert.h"
#include "taskmanager/formats/format.h"
#include "tests/fuzz/fuzz.h"

static void *create(void)
{
    struct weir_schema *columns = NULL;
    struct weir_error err;
    enum weir_rc rc = weir_schema_create(&(struct weir_field){"id", weir_type_of(WEIR_TYPE_INT)}, 1, WEIR_NO_COLUMN, &columns, &err);
    weir_assert(rc == WEIR_OK);
    return columns;
}

static void destroy(void *columns)
{
    weir_schema_unref(columns);
}

static void unwrap(const struct weir_schema *columns, const char *has_payload, struct weir_slice record)
{
    static const char *const keys[] = {"value.schema", "value.source.timestamp", "value.source.table", "value.source.properties"};
    const struct weir_option option = {.key = "debezium-json.schema-include", .value = has_payload};
    const struct weir_table_spec table = {.name = "t", .schema = columns, .connector = "kafka", .format = "debezium-json",
                                          .options = &option, .noptions = 1, .primary_key = &(uint32_t){0}, .nprimary_key = 1};
    const struct weir_format *format = weir_format_find(table.format);
    struct weir_decoder *decoder = NULL;
    struct weir_error err;
    enum weir_rc rc = format->decoder_create(&table, &decoder, &err);
    weir_assert(rc == WEIR_OK);
    rc = format->unwrap(decoder, record, &(struct weir_record_changes){0}, &err);
    for (size_t i = 0; rc == WEIR_OK && i < sizeof(keys) / sizeof(keys[0]); i++) {
        struct weir_value value = {0};
        rc = weir_metadata_type("kafka", keys[i], WEIR_ROLE_SOURCE, &value.type, &err);
        weir_assert(rc == WEIR_OK);
        format->read_metadata(decoder, weir_metadata_find("kafka", keys[i]), &value);
    }
    format->decoder_destroy(decoder);
}

static void run(void *columns, struct weir_slice input)
{
    unwrap(columns, "false", input);
    unwrap(columns, "true", input);
}

static void seed(void *columns, weir_fuzz_seed_fn *add, void *ctx)
{
    (void)columns;
    add(ctx, weir_slice_str("{\"before\":{\"id\":1},\"after\":{\"id\":2},\"op\":\"u\",\"source\":{\"ts_ms\":5,\"table\":\"t\"}}"));
    add(ctx, weir_slice_str("{\"schema\":{},\"payload\":{\"before\":{\"id\":1},\"op\":\"d\"}}"));
}

static const char *const tokens[] = {"null", "\\ud800", "\\n", "{}", "\"payload\":", NULL};

const struct weir_fuzz_target weir_fuzz_debezium = {
    .name = "debezium", .tokens = tokens, .create = create, .run = run, .destroy = destroy, .seed = seed};
