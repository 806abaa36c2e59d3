/* What a catalog and a table's files say: metadata, manifests and their lists, deletion vectors, and stored splits. */
#include "common/base/big_endian.h"
#include "taskmanager/connectors/iceberg/ice_position.h"
#include "taskmanager/connectors/iceberg/ice_prune.h"
#include "taskmanager/connectors/iceberg/ice_test_kit.h"
#include "taskmanager/connectors/iceberg/ice_vector.h"
#include "taskmanager/formats/avro/avro_blocks.h"
#include "tests/fuzz/fuzz.h"

#include <zlib.h>

#define COLUMNS "k INT, d DECIMAL(20, 2), s STRING, ts TIMESTAMP(6), f FLOAT, m MAP<STRING, ROW<a ARRAY<DATE>>>"
#define PARTITIONS "bucket(3, k), truncate(5, d), s, month(ts), f"

enum { POSITIONS_MAX = 100000 };

struct state {
    struct ice_table *table;
    struct weir_schema *columns;
    struct ice_binding binding;
    struct ice_pruner pruner;
    struct weir_arena *arena;
};

static void use_defaults(const struct ice_field *fields, uint32_t count, struct weir_arena *arena)
{
    for (uint32_t i = 0; i < count; i++) {
        struct weir_slice cell;
        struct weir_error err;
        if (weir__ice_cell_of_default(&fields[i], arena, &cell, &err) == WEIR_OK && cell.data != NULL) {
            weir_assert(weir__ice_cell_fits(fields[i].kind, cell));
        }
        use_defaults(fields[i].parts, fields[i].nparts, arena);
    }
}

static void use_table(const struct state *state, struct ice_table *table, json_t *metadata)
{
    struct weir_schema *columns = NULL;
    struct ice_binding binding;
    struct ice_schema wide;
    struct weir_buf bytes = {0};
    struct weir_error err;
    int64_t next = 0;
    bool is_changed = false;
    use_defaults(table->schema->fields, table->schema->count, state->arena);
    if (weir__ice_next_snapshot(table, ICE_MAIN_BRANCH, 1, &next, &err) == WEIR_OK && next != ICE_NO_SNAPSHOT) {
        weir_assert(weir__ice_table_snapshot(table, next) != NULL);
    }
    if (weir__ice_schema_columns(table->schema, &columns, &err) == WEIR_OK) {
        enum weir_rc rc = weir__ice_bind(table->schema, columns, ICE_READING, state->arena, &binding, &err);
        weir_assert(rc == WEIR_OK);
    }
    if (weir__ice_table_check_writable(table, &err) == WEIR_OK &&
        weir__ice_schema_widen(table->schema, table->last_column_id, state->columns, state->arena, &wide, &is_changed, &err) == WEIR_OK) {
        struct ice_manifest manifest = {.path = "m", .spec_id = table->spec->id};
        json_t *request = weir__ice_change_request(
            table, &(struct ice_change){.schema = &wide, .removed_snapshots = &next, .nremoved_snapshots = next > 0});
        (void)weir__ice_change_apply(request, table, 0, metadata);
        json_decref(request);
        weir_assert(weir__ice_manifest_encode(table, (struct ice_entries){0}, state->arena, &manifest, &bytes, &err) == WEIR_OK);
    }
    weir_buf_fini(&bytes);
    weir_schema_unref(columns);
}

static void use_entries(const struct state *state, struct ice_entries entries, struct ice_manifest manifest)
{
    struct weir_buf bytes = {0}, folders = {0};
    struct ice_entries again;
    struct weir_error err;
    for (size_t i = 0; i < entries.count; i++) {
        (void)weir__ice_may_need_file(&state->pruner, &entries.items[i].file);
        weir__ice_partition_put_folders(state->table->spec, entries.items[i].file.partition, &folders);
    }
    if (weir__ice_manifest_encode(state->table, entries, state->arena, &manifest, &bytes, &err) == WEIR_OK) {
        weir_assert(weir__ice_manifest_decode(weir_buf_slice(&bytes), &manifest, NULL, state->arena, &again, &err) == WEIR_OK);
        weir_assert(again.count == entries.count);
    }
    weir_buf_fini(&bytes);
    weir_buf_fini(&folders);
}

static void check_on_position(void *ctx, int64_t position)
{
    (void)ctx;
    weir_assert(position >= 0);
}

/* The input is the body of a vector, since a mutation would never keep the checksum. */
static void use_vector(struct weir_slice body)
{
    struct weir_buf blob = {0};
    weir_be_put_bytes(&blob, sizeof(uint32_t), body);
    weir_be_put(&blob, sizeof(uint32_t), crc32_z(0, body.data, body.len));
    (void)weir__ice_vector_decode(weir_buf_slice(&blob), POSITIONS_MAX, check_on_position, NULL);
    weir_buf_fini(&blob);
}

static void run(void *arg, struct weir_slice input)
{
    struct state *state = arg;
    json_t *metadata = ice_json_parse(input);
    struct ice_table *table = NULL;
    struct ice_manifests list;
    struct ice_entries entries;
    struct ice_split split;
    struct weir_error err;
    weir_arena_reset(state->arena);
    if (weir__ice_table_parse(metadata, "v", &table, &err) == WEIR_OK) {
        use_table(state, table, metadata);
    }
    weir__ice_table_destroy(table);
    json_decref(metadata);
    if (weir__ice_list_decode(input, NULL, state->arena, &list, &err) == WEIR_OK) {
        for (size_t i = 0; i < list.count; i++) {
            (void)weir__ice_may_need_manifest(&state->pruner, &list.items[i]);
        }
    }
    const struct ice_manifest manifest = {.path = "m", .sequence = 1};
    if (weir__ice_manifest_decode(input, &manifest, NULL, state->arena, &entries, &err) == WEIR_OK) {
        use_entries(state, entries, manifest);
    }
    use_vector(input);
    weir_assert(!weir__ice_split_decode(input, &split) || split.share < split.shares);
}

/* Adds a file of one block, changed to the codec "null", so that mutations reach its records. */
static void add_unpacked(struct weir_buf *file, weir_fuzz_seed_fn *add, void *ctx)
{
    static const char packed[] = "\x0e"
                                 "deflate",
                      plain[] = "\x08"
                                "null";
    struct weir_slice marker = weir_slice(file->data + file->len - AVRO_MARKER_BYTES, AVRO_MARKER_BYTES);
    const uint8_t *codec = memmem(file->data, file->len, packed, strlen(packed));
    const uint8_t *block = (const uint8_t *)memmem(file->data, file->len, marker.data, marker.len) + marker.len;
    struct weir_reader in = weir_reader(weir_slice(block, (size_t)(marker.data - block)));
    struct weir_buf out = {0};
    uint8_t content[1024];
    size_t bytes = sizeof(content);
    weir_buf_put(&out, file->data, (size_t)(codec - file->data));
    weir_buf_put_str(&out, plain);
    weir_buf_put(&out, codec + strlen(packed), (size_t)(block - codec) - strlen(packed));
    weir_avro_put_long(&out, weir_avro_read_long(&in));
    (void)weir_avro_read_long(&in);
    weir_assert(weir__avro_codec_find(weir_slice_str("deflate"))->unpack(in.rest, content, &bytes) == WEIR_OK);
    weir_avro_put_bytes(&out, weir_slice(content, bytes));
    weir_buf_put_slice(&out, marker);
    add(ctx, weir_buf_slice(&out));
    weir_buf_fini(&out);
    weir_buf_clear(file);
}

static void seed(void *arg, weir_fuzz_seed_fn *add, void *ctx)
{
    static const char old[] =
        "{\"format-version\":1,\"location\":\"/t\",\"current-snapshot-id\":2,\"snapshots\":[{\"snapshot-id\":2,\"parent-snapshot-id\":1}],"
        "\"partition-spec\":[{\"name\":\"p\",\"source-id\":1,\"transform\":\"void\"}],\"schema\":{\"type\":\"struct\",\"fields\":["
        "{\"id\":1,\"name\":\"a\",\"type\":\"fixed[1]\",\"initial-default\":\"0A\"},"
        "{\"id\":2,\"name\":\"b\",\"type\":\"timestamptz_ns\",\"initial-default\":\"2017-11-16T22:31:08+00:00\"}]}}";
    static const char vector[] = "\xd1\xd3\x39\x64\1\0\0\0\0\0\0\0\0\0\0\0\x3b\x30\1\0\1\0\0\2\0\1\0\0\0\1\0\5\0\2\0\7\0";
    struct state *state = arg;
    struct weir_arena *arena = state->table->arena; /* add() runs the target, which resets the state's own */
    struct weir_buf bytes = {0}, tuple = {0};
    struct weir_error err;
    json_t *metadata = ice_kit_metadata(COLUMNS, PARTITIONS, &err);
    add(ctx, weir_slice_str(ice_json_print(metadata, arena)));
    json_decref(metadata);
    add(ctx, weir_slice_str(old));
    add(ctx, weir_slice(vector, sizeof(vector) - 1));
    for (uint32_t i = 0; i < state->table->spec->count; i++) {
        struct ice_room room;
        weir__ice_tuple_put(&tuple, weir__ice_cell_of_number(weir__ice_part_kind(&state->table->spec->parts[i]), 1, &room));
    }
    const struct ice_statistics known = {1, 1, 2, 0, 0, weir_slice_str("1234"), weir_slice_str("2345")};
    struct ice_entry entry = {
        .file = {.path = "f", .format = "PARQUET", .partition = weir_buf_slice(&tuple), .statistics = &known, .nstatistics = 1}};
    struct ice_manifest manifest = {.path = "m"};
    weir_assert(weir__ice_manifest_encode(state->table, (struct ice_entries){&entry, 1}, arena, &manifest, &bytes, &err) == WEIR_OK);
    add_unpacked(&bytes, add, ctx);
    weir_assert(weir__ice_list_encode(&(struct ice_snapshot){0}, (struct ice_manifests){&manifest, 1}, &bytes, &err) == WEIR_OK);
    add_unpacked(&bytes, add, ctx);
    weir__ice_split_encode(&(struct ice_split){.uuid = weir_slice_str("u"), .shares = 1}, &bytes);
    add(ctx, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
    weir_buf_fini(&tuple);
}

static void *create(void)
{
    struct state *state = weir_malloc(sizeof(*state));
    struct weir_error err;
    *state =
        (struct state){.table = ice_kit_table(COLUMNS, PARTITIONS), .columns = ice_kit_columns(COLUMNS), .arena = weir_arena_create(0)};
    weir_assert(weir__ice_bind(state->table->schema, state->columns, ICE_READING, state->table->arena, &state->binding, &err) == WEIR_OK);
    state->pruner.table = state->table;
    for (; state->pruner.count < state->table->spec->count; state->pruner.count++) {
        state->pruner.wanted[state->pruner.count] = (struct ice_wanted){&state->binding.bound[state->pruner.count], {true, true, {0}, {0}}};
    }
    return state;
}

static void destroy(void *arg)
{
    struct state *state = arg;
    weir__ice_table_destroy(state->table);
    weir_schema_unref(state->columns);
    weir_arena_destroy(state->arena);
    weir_free(state);
}

const struct weir_fuzz_target weir_fuzz_iceberg = {.name = "iceberg", .create = create, .run = run, .destroy = destroy, .seed = seed};
