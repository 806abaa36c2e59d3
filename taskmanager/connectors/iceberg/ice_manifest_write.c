/* Writes manifests and their lists, in format 2. The records follow the schemas here field by field. */
#include "taskmanager/connectors/iceberg/ice_manifest.h"

#include "common/base/assert.h"
#include "taskmanager/connectors/iceberg/ice_avro.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

#include <inttypes.h>

/* clang-format off */
#define TEXT(word) "\"" #word "\""
#define FIELD(id, name, type) "{\"name\":\"" #name "\",\"type\":" type ",\"field-id\":" #id "}"
#define OPTIONAL(id, name, type) "{\"name\":\"" #name "\",\"type\":[\"null\"," type "],\"default\":null,\"field-id\":" #id "}"
#define RECORD(name, fields) "{\"type\":\"record\",\"name\":\"" name "\",\"fields\":[" fields "]}"
#define ARRAY(id, type) "{\"type\":\"array\",\"items\":" type ",\"element-id\":" #id "}"
#define MAP(key_id, value_id, type) \
    "{\"type\":\"array\",\"logicalType\":\"map\",\"items\":" \
    RECORD("k" #key_id "_v" #value_id, FIELD(key_id, key, TEXT(int)) "," FIELD(value_id, value, TEXT(type))) "}"

/* The fields of the partition take the place of %s. */
#define ENTRY_SCHEMA RECORD("manifest_entry", \
    FIELD(0, status, TEXT(int)) "," \
    OPTIONAL(1, snapshot_id, TEXT(long)) "," \
    OPTIONAL(3, sequence_number, TEXT(long)) "," \
    OPTIONAL(4, file_sequence_number, TEXT(long)) "," \
    FIELD(2, data_file, RECORD("r2", \
        FIELD(134, content, TEXT(int)) "," \
        FIELD(100, file_path, TEXT(string)) "," \
        FIELD(101, file_format, TEXT(string)) "," \
        FIELD(102, partition, RECORD("r102", "%s")) "," \
        FIELD(103, record_count, TEXT(long)) "," \
        FIELD(104, file_size_in_bytes, TEXT(long)) "," \
        OPTIONAL(108, column_sizes, MAP(117, 118, long)) "," \
        OPTIONAL(109, value_counts, MAP(119, 120, long)) "," \
        OPTIONAL(110, null_value_counts, MAP(121, 122, long)) "," \
        OPTIONAL(137, nan_value_counts, MAP(138, 139, long)) "," \
        OPTIONAL(125, lower_bounds, MAP(126, 127, bytes)) "," \
        OPTIONAL(128, upper_bounds, MAP(129, 130, bytes)) "," \
        OPTIONAL(131, key_metadata, TEXT(bytes)) "," \
        OPTIONAL(132, split_offsets, ARRAY(133, TEXT(long))) "," \
        OPTIONAL(135, equality_ids, ARRAY(136, TEXT(int))) "," \
        OPTIONAL(140, sort_order_id, TEXT(int)) "," \
        OPTIONAL(143, referenced_data_file, TEXT(string)))))

#define LIST_SCHEMA RECORD("manifest_file", \
    FIELD(500, manifest_path, TEXT(string)) "," \
    FIELD(501, manifest_length, TEXT(long)) "," \
    FIELD(502, partition_spec_id, TEXT(int)) "," \
    FIELD(517, content, TEXT(int)) "," \
    FIELD(515, sequence_number, TEXT(long)) "," \
    FIELD(516, min_sequence_number, TEXT(long)) "," \
    FIELD(503, added_snapshot_id, TEXT(long)) "," \
    FIELD(504, added_files_count, TEXT(int)) "," \
    FIELD(505, existing_files_count, TEXT(int)) "," \
    FIELD(506, deleted_files_count, TEXT(int)) "," \
    FIELD(512, added_rows_count, TEXT(long)) "," \
    FIELD(513, existing_rows_count, TEXT(long)) "," \
    FIELD(514, deleted_rows_count, TEXT(long)) "," \
    OPTIONAL(507, partitions, ARRAY(508, RECORD("r508", \
        FIELD(509, contains_null, TEXT(boolean)) "," \
        OPTIONAL(518, contains_nan, TEXT(boolean)) "," \
        OPTIONAL(510, lower_bound, TEXT(bytes)) "," \
        OPTIONAL(511, upper_bound, TEXT(bytes))))) "," \
    OPTIONAL(519, key_metadata, TEXT(bytes)))
/* clang-format on */

enum { STATISTICS_MAPS = 6, COUNTS = 4 };

/* Writes which branch an optional field takes. */
static bool put_presence(struct weir_buf *out, bool is_there)
{
    weir_avro_put_long(out, is_there);
    return is_there;
}

static void put_optional_number(struct weir_buf *out, bool is_there, int64_t number)
{
    if (put_presence(out, is_there)) {
        weir_avro_put_long(out, number);
    }
}

static void put_optional_bytes(struct weir_buf *out, struct weir_slice bytes)
{
    if (put_presence(out, bytes.data != NULL)) {
        weir_avro_put_bytes(out, bytes);
    }
}

static void put_optional_numbers(struct weir_buf *out, const int64_t *numbers, uint32_t count)
{
    if (put_presence(out, count > 0)) {
        weir_avro_put_long(out, count);
        for (uint32_t i = 0; i < count; i++) {
            weir_avro_put_long(out, numbers[i]);
        }
        weir_avro_put_long(out, 0);
    }
}

/* --- partitions --- */

/* Avro's names have only letters, digits and underscores. Readers go by the id. */
static void put_avro_name(const char *name, struct weir_buf *out)
{
    weir_buf_put_str(out, name[0] == '\0' || isdigit((unsigned char)name[0]) ? "_" : "");
    for (const uint8_t *at = (const uint8_t *)name; *at != '\0'; at++) {
        weir_buf_put_fmt(out, (*at < 128 && isalnum(*at)) || *at == '_' ? "%c" : "_x%X", *at);
    }
}

static uint32_t fixed_bytes_of(const struct ice_field *field)
{
    return field->kind == ICE_UUID      ? ICE_UUID_BYTES
           : field->kind == ICE_DECIMAL ? weir__ice_decimal_bytes(field->precision)
                                        : field->length;
}

static void put_avro_type(const struct ice_part *part, struct weir_buf *out)
{
    static const char *const types[ICE_OTHER] = {
        [ICE_BOOLEAN] = TEXT(boolean),
        [ICE_INT] = TEXT(int),
        [ICE_LONG] = TEXT(long),
        [ICE_FLOAT] = TEXT(float),
        [ICE_DOUBLE] = TEXT(double),
        [ICE_DATE] = "{\"type\":\"int\",\"logicalType\":\"date\"}",
        [ICE_TIME] = "{\"type\":\"long\",\"logicalType\":\"time-micros\"}",
        [ICE_TIMESTAMP] = "{\"type\":\"long\",\"logicalType\":\"timestamp-micros\",\"adjust-to-utc\":false}",
        [ICE_TIMESTAMPTZ] = "{\"type\":\"long\",\"logicalType\":\"timestamp-micros\",\"adjust-to-utc\":true}",
        [ICE_STRING] = TEXT(string),
        [ICE_BINARY] = TEXT(bytes),
    };
    enum ice_kind kind = weir__ice_part_kind(part);
    if (types[kind] != NULL) {
        weir_buf_put_str(out, types[kind]);
        return;
    }
    weir_buf_put_fmt(out, "{\"type\":\"fixed\",\"name\":\"fixed_%" PRId32 "\",\"size\":%" PRIu32, part->id, fixed_bytes_of(part->source));
    if (kind == ICE_DECIMAL) {
        weir_buf_put_fmt(out, ",\"logicalType\":\"decimal\",\"precision\":%d,\"scale\":%d", part->source->precision, part->source->scale);
    }
    weir_buf_put_str(out, kind == ICE_UUID ? ",\"logicalType\":\"uuid\"}" : "}");
}

static const char *entry_schema_of(const struct ice_spec *spec, struct weir_arena *arena)
{
    struct weir_buf fields = {0};
    for (uint32_t i = 0; i < spec->count; i++) {
        weir_buf_put_str(&fields, i == 0 ? "{\"name\":\"" : ",{\"name\":\"");
        put_avro_name(spec->parts[i].name, &fields);
        weir_buf_put_str(&fields, "\",\"type\":[\"null\",");
        put_avro_type(&spec->parts[i], &fields);
        weir_buf_put_fmt(&fields, "],\"default\":null,\"field-id\":%" PRId32 "}", spec->parts[i].id);
    }
    weir_buf_put_u8(&fields, 0);
    const char *schema = weir_arena_fmt(arena, ENTRY_SCHEMA, (const char *)fields.data);
    weir_buf_fini(&fields);
    return schema;
}

/* False if the cell, which is not NULL, does not fit the part. */
static bool put_cell(const struct ice_part *part, struct weir_slice cell, struct weir_buf *out)
{
    enum ice_kind kind = weir__ice_part_kind(part);
    struct ice_room room;
    double real = 0;
    if (!weir__ice_cell_fits(kind, cell)) {
        return false;
    }
    if (kind == ICE_FLOAT || kind == ICE_DOUBLE) {
        memcpy(&real, cell.data, sizeof(real));
        weir_avro_put_real(out, kind == ICE_FLOAT ? WEIR_AVRO_FLOAT : WEIR_AVRO_DOUBLE, real);
    } else if (kind == ICE_STRING || kind == ICE_BINARY) {
        weir_avro_put_bytes(out, cell);
    } else if (kind == ICE_BOOLEAN || kind == ICE_UUID || kind == ICE_FIXED) {
        weir_buf_put_slice(out, cell);
        return kind == ICE_BOOLEAN || cell.len == fixed_bytes_of(part->source);
    } else if (kind == ICE_DECIMAL) {
        struct weir_slice digits = weir__ice_cell_to_bound(kind, cell, &room);
        for (size_t len = digits.len; len < fixed_bytes_of(part->source); len++) {
            weir_buf_put_u8(out, digits.data[0] >= 0x80 ? 0xff : 0);
        }
        weir_buf_put_slice(out, digits);
        return digits.len <= fixed_bytes_of(part->source);
    } else {
        weir_avro_put_long(out, (int64_t)weir__ice_cell_number(cell));
    }
    return true;
}

/* The summaries hold cells, which borrow from the tuples, until finish_summaries. */
static bool put_partition(const struct ice_spec *spec, struct weir_slice tuple, struct ice_part_summary *summaries, struct weir_buf *out)
{
    struct weir_reader cells = weir_reader(tuple);
    for (uint32_t i = 0; i < spec->count; i++) {
        enum ice_kind kind = weir__ice_part_kind(&spec->parts[i]);
        struct ice_part_summary *summary = &summaries[i];
        struct weir_slice cell = weir__ice_tuple_next(&cells);
        if (!put_presence(out, cell.data != NULL)) {
            summary->has_null = true;
        } else if (!put_cell(&spec->parts[i], cell, out)) {
            return false;
        } else if (weir__ice_cell_is_nan(kind, cell)) {
            summary->has_nan = true;
        } else {
            summary->lower = summary->lower.data == NULL || weir__ice_cell_compare(kind, cell, summary->lower) < 0 ? cell : summary->lower;
            summary->upper = summary->upper.data == NULL || weir__ice_cell_compare(kind, cell, summary->upper) > 0 ? cell : summary->upper;
        }
    }
    return !cells.failed && cells.rest.len == 0;
}

static void finish_summaries(const struct ice_spec *spec, struct ice_part_summary *summaries, struct weir_arena *arena)
{
    for (uint32_t i = 0; i < spec->count; i++) {
        struct weir_slice *const bounds[] = {&summaries[i].lower, &summaries[i].upper};
        summaries[i].knows_nan = true;
        for (size_t k = 0; k < 2 && bounds[k]->data != NULL; k++) {
            struct ice_room room;
            struct weir_slice bound = weir__ice_cell_to_bound(weir__ice_part_kind(&spec->parts[i]), *bounds[k], &room);
            *bounds[k] = weir_slice(weir_arena_strndup(arena, bound.data, bound.len), bound.len);
        }
    }
}

/* --- manifests --- */

/* Writes the entry for one field of one of the six maps if it is known, unless `out` is NULL. */
static bool put_statistic(const struct ice_statistics *known, int map, struct weir_buf *out)
{
    const int64_t counts[COUNTS] = {known->bytes, known->values, known->nulls, known->nans};
    struct weir_slice bound = map == COUNTS ? known->lower : known->upper;
    bool is_known = map < COUNTS ? counts[map] >= 0 : bound.data != NULL;
    if (is_known && out != NULL) {
        weir_avro_put_long(out, known->id);
        if (map < COUNTS) {
            weir_avro_put_long(out, counts[map]);
        } else {
            weir_avro_put_bytes(out, bound);
        }
    }
    return is_known;
}

static void put_statistics(const struct ice_file *file, struct weir_buf *out)
{
    for (int map = 0; map < STATISTICS_MAPS; map++) {
        int64_t count = 0;
        for (uint32_t i = 0; i < file->nstatistics; i++) {
            count += put_statistic(&file->statistics[i], map, NULL);
        }
        if (put_presence(out, count > 0)) {
            weir_avro_put_long(out, count);
            for (uint32_t i = 0; i < file->nstatistics; i++) {
                (void)put_statistic(&file->statistics[i], map, out);
            }
            weir_avro_put_long(out, 0);
        }
    }
}

static bool put_entry(const struct ice_spec *spec, const struct ice_entry *entry, struct ice_part_summary *summaries, struct weir_buf *out)
{
    const struct ice_file *file = &entry->file;
    weir_avro_put_long(out, entry->status);
    put_optional_number(out, entry->snapshot_id != ICE_INHERITED, entry->snapshot_id);
    put_optional_number(out, entry->sequence != ICE_INHERITED, entry->sequence);
    put_optional_number(out, entry->file_sequence != ICE_INHERITED, entry->file_sequence);
    weir_avro_put_long(out, file->content);
    weir_avro_put_bytes(out, weir_slice_str(file->path));
    weir_avro_put_bytes(out, weir_slice_str(file->format));
    bool fits = put_partition(spec, file->partition, summaries, out);
    weir_avro_put_long(out, file->rows);
    weir_avro_put_long(out, file->bytes);
    put_statistics(file, out);
    put_optional_bytes(out, file->key_metadata);
    put_optional_numbers(out, file->split_offsets, file->nsplit_offsets);
    put_optional_numbers(out, file->equality_ids, file->nequality_ids);
    put_optional_number(out, file->has_sort_order, file->sort_order_id);
    put_optional_bytes(out, file->referenced_path != NULL ? weir_slice_str(file->referenced_path) : weir_slice(NULL, 0));
    return fits;
}

static const char *print_take(json_t *json, struct weir_arena *arena)
{
    const char *text = ice_json_print(json, arena);
    json_decref(json);
    return text;
}

/* A reader that has only the manifest finds the spec's sources in its schema, so that must have them all. */
static const struct ice_schema *schema_for(const struct ice_table *table, const struct ice_spec *spec)
{
    for (uint32_t i = table->nschemas + 1; i > 0; i--) {
        const struct ice_schema *schema = i > table->nschemas ? table->schema : &table->schemas[i - 1];
        bool has_all = true;
        for (uint32_t k = 0; k < spec->count; k++) {
            has_all = has_all && weir__ice_schema_field(schema, spec->parts[k].source_id) != NULL;
        }
        if (has_all) {
            return schema;
        }
    }
    return table->schema;
}

static struct ice_avro_writer begin_manifest(const struct ice_table *table, const struct ice_spec *spec,
                                             const struct ice_manifest *manifest, struct weir_buf *out)
{
    struct weir_arena *arena = weir_arena_create(0);
    const struct ice_schema *schema = schema_for(table, spec);
    const struct ice_pair header[] = {
        {"schema", print_take(weir__ice_schema_json(schema), arena)},
        {"schema-id", weir_arena_fmt(arena, "%" PRId32, schema->id)},
        {"partition-spec", print_take(weir__ice_spec_json(spec), arena)},
        {"partition-spec-id", weir_arena_fmt(arena, "%" PRId32, spec->id)},
        {"format-version", "2"},
        {"content", manifest->has_deletes ? "deletes" : "data"},
    };
    struct ice_avro_writer writer = weir__ice_avro_begin(
        entry_schema_of(spec, arena), (struct ice_pairs){header, sizeof(header) / sizeof(header[0])}, manifest->path, out);
    weir_arena_destroy(arena);
    return writer;
}

static void count_entry(const struct ice_entry *entry, struct ice_manifest *manifest)
{
    weir_assert(entry->file.spec_id == manifest->spec_id);
    weir_assert((entry->file.content != ICE_DATA) == manifest->has_deletes);
    weir_assert(entry->status == ICE_ADDED || entry->sequence != ICE_INHERITED);
    manifest->files[entry->status]++;
    (void)__builtin_add_overflow(manifest->rows[entry->status], entry->file.rows, &manifest->rows[entry->status]);
    if (entry->status != ICE_DELETED && entry->sequence != ICE_INHERITED && entry->sequence < manifest->min_sequence) {
        manifest->min_sequence = entry->sequence;
    }
}

enum weir_rc weir__ice_manifest_encode(const struct ice_table *table, struct ice_entries entries, struct weir_arena *arena,
                                       struct ice_manifest *manifest, struct weir_buf *out, struct weir_error *err)
{
    const struct ice_spec *spec = weir__ice_table_spec(table, manifest->spec_id);
    for (uint32_t i = 0; spec != NULL && i < spec->count; i++) {
        spec = weir__ice_part_is_known(&spec->parts[i]) ? spec : NULL;
    }
    if (spec == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "the table's partition spec %" PRId32 " has a transform or a column that Weir does not "
                              "know; rewrite the files of that spec with another engine",
                              manifest->spec_id);
    }
    struct ice_part_summary *summaries = weir_arena_zalloc(arena, (spec->count + 1) * sizeof(*summaries));
    struct ice_manifest made = {.path = manifest->path,
                                .spec_id = manifest->spec_id,
                                .has_deletes = manifest->has_deletes,
                                .snapshot_id = manifest->snapshot_id,
                                .sequence = manifest->sequence,
                                .min_sequence = manifest->sequence,
                                .summaries = summaries,
                                .nsummaries = spec->count};
    struct ice_avro_writer writer = begin_manifest(table, spec, manifest, out);
    const struct ice_entry *unfit = NULL;
    for (size_t i = 0; unfit == NULL && i < entries.count; i++) {
        count_entry(&entries.items[i], &made);
        unfit = put_entry(spec, &entries.items[i], summaries, &writer.block) ? NULL : &entries.items[i];
        weir__ice_avro_end_record(&writer);
    }
    weir__ice_avro_finish(&writer);
    if (unfit != NULL) {
        return weir_error_set(err, WEIR_CORRUPT, "the partition of %.300s does not fit its spec", unfit->file.path);
    }
    finish_summaries(spec, summaries, arena);
    made.bytes = (int64_t)out->len;
    *manifest = made;
    return WEIR_OK;
}

/* --- lists --- */

static void put_manifest(const struct ice_manifest *manifest, struct weir_buf *out)
{
    const int64_t numbers[] = {manifest->bytes,
                               manifest->spec_id,
                               manifest->has_deletes,
                               manifest->sequence,
                               manifest->min_sequence,
                               manifest->snapshot_id,
                               manifest->files[ICE_ADDED],
                               manifest->files[ICE_EXISTING],
                               manifest->files[ICE_DELETED],
                               manifest->rows[ICE_ADDED],
                               manifest->rows[ICE_EXISTING],
                               manifest->rows[ICE_DELETED]};
    weir_avro_put_bytes(out, weir_slice_str(manifest->path));
    for (size_t i = 0; i < sizeof(numbers) / sizeof(numbers[0]); i++) {
        weir_avro_put_long(out, numbers[i]);
    }
    if (put_presence(out, manifest->summaries != NULL)) {
        weir_avro_put_long(out, manifest->nsummaries);
        for (const struct ice_part_summary *part = manifest->summaries; part < manifest->summaries + manifest->nsummaries; part++) {
            weir_buf_put_u8(out, part->has_null);
            if (put_presence(out, part->knows_nan)) {
                weir_buf_put_u8(out, part->has_nan);
            }
            put_optional_bytes(out, part->lower);
            put_optional_bytes(out, part->upper);
        }
        if (manifest->nsummaries > 0) {
            weir_avro_put_long(out, 0);
        }
    }
    put_optional_bytes(out, manifest->key_metadata);
}

enum weir_rc weir__ice_list_encode(const struct ice_snapshot *snapshot, struct ice_manifests manifests, struct weir_buf *out,
                                   struct weir_error *err)
{
    for (size_t i = 0; i < manifests.count; i++) {
        for (int status = ICE_EXISTING; status <= ICE_DELETED; status++) {
            if (manifests.items[i].files[status] < 0 || manifests.items[i].rows[status] < 0) {
                return weir_error_set(err, WEIR_UNSUPPORTED,
                                      "the list lacks the counts of the manifest %.300s; rewrite the table's "
                                      "manifests with another engine",
                                      manifests.items[i].path);
            }
        }
    }
    struct weir_arena *arena = weir_arena_create(0);
    const struct ice_pair header[] = {
        {"snapshot-id", weir_arena_fmt(arena, "%" PRId64, snapshot->id)},
        {"parent-snapshot-id", snapshot->parent_id == ICE_NO_SNAPSHOT ? "null" : weir_arena_fmt(arena, "%" PRId64, snapshot->parent_id)},
        {"sequence-number", weir_arena_fmt(arena, "%" PRId64, snapshot->sequence)},
        {"format-version", "2"},
    };
    struct ice_avro_writer writer =
        weir__ice_avro_begin(LIST_SCHEMA, (struct ice_pairs){header, sizeof(header) / sizeof(header[0])}, header[0].value, out);
    for (size_t i = 0; i < manifests.count; i++) {
        put_manifest(&manifests.items[i], &writer.block);
        weir__ice_avro_end_record(&writer);
    }
    weir__ice_avro_finish(&writer);
    weir_arena_destroy(arena);
    return WEIR_OK;
}
