/* An Avro schema as a registry gives it, a line break, and a record. Rows are written back if the schema allows it. */
#include "common/avro/avro_read.h"
#include "common/avro/avro_write.h"
#include "common/base/assert.h"
#include "tests/fuzz/fuzz.h"

static void *create(void)
{
    struct weir_type row;
    struct weir_schema *columns = NULL;
    struct weir_error err;
    const char *text = "ROW<a INT, b MAP<STRING, ARRAY<ROW<a STRING>>>, c DECIMAL(9, 2), d TIMESTAMP(3)>";
    bool is_made = weir_type_parse(weir_slice_str(text), &row, &err) == WEIR_OK &&
                   weir_schema_create(row.parts->fields, row.parts->count, WEIR_NO_COLUMN, &columns, &err) == WEIR_OK;
    weir_assert(is_made);
    return columns;
}

static void destroy(void *columns)
{
    weir_schema_unref(columns);
}

static void read_and_write(struct weir_avro_pairing pairing, struct weir_slice record, struct weir_arena *arena)
{
    const struct weir_avro_binding *root = NULL;
    struct weir_error err;
    if (weir_avro_bind(pairing, arena, &root, &err) != WEIR_OK) {
        return;
    }
    struct weir_avro_reader *reader = weir_avro_reader_create(root);
    struct weir_batch_builder builder;
    struct weir_buf out = {0};
    weir_batch_builder_init(&builder, pairing.columns, 1, NULL);
    bool is_read = weir_avro_read(reader, record, &builder, &err) == WEIR_OK;
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    weir_assert(is_read == (batch != NULL));
    pairing.writes = true;
    if (is_read && weir_avro_bind(pairing, arena, &root, &err) == WEIR_OK) {
        enum weir_rc rc = weir_avro_write(root, batch, 0, &out, &err);
        weir_assert(rc == WEIR_OK || rc == WEIR_DATA);
    }
    weir_buf_fini(&out);
    weir_batch_unref(batch);
    weir_batch_builder_fini(&builder);
    weir_avro_reader_destroy(reader);
}

static void run(void *columns, struct weir_slice input)
{
    const uint8_t *newline = input.len == 0 ? NULL : memchr(input.data, '\n', input.len);
    if (newline == NULL) {
        return;
    }
    size_t len = (size_t)(newline - input.data);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_avro_pairing pairing = {.columns = columns};
    struct weir_error err;
    if (weir_avro_schema_parse(weir_slice(input.data, len), arena, &pairing.written, &err) == WEIR_OK) {
        read_and_write(pairing, weir_slice(newline + 1, input.len - len - 1), arena);
    }
    weir_arena_destroy(arena);
}

static void seed(void *columns, weir_fuzz_seed_fn *add, void *ctx)
{
    static const char record[] = "\n\2\2\2\2\2k\2\2\2\2\2v\0\0\2\2\1\2\2";
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf input = {0};
    weir_buf_put_str(&input, weir_avro_schema_derive(columns, false, arena));
    weir_buf_put(&input, record, sizeof(record) - 1);
    add(ctx, weir_buf_slice(&input));
    weir_buf_fini(&input);
    weir_arena_destroy(arena);
}

static const char *const tokens[] = {"\"record\"", "\"null\"", "\"double\"", "\"default\":{\"a\":[1]},", "timestamp-nanos",
                                     "{\"type\":\"enum\",\"name\":\"e\",\"symbols\":[\"x\"]}",
                                     "{\"type\":\"fixed\",\"name\":\"f\",\"size\":2}", NULL};

const struct weir_fuzz_target weir_fuzz_avro = {
    .name = "avro", .tokens = tokens, .create = create, .run = run, .destroy = destroy, .seed = seed};
