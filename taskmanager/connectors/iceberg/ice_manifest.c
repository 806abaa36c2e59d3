/* Reads manifests and their lists. ice_manifest_write.c writes them. */
#include "taskmanager/connectors/iceberg/ice_manifest.h"

#include "common/base/assert.h"
#include "common/base/vec.h"
#include "taskmanager/connectors/iceberg/ice_avro.h"

#include <inttypes.h>

/* --- files --- */

static struct weir_slice copy_slice(struct weir_slice bytes, struct weir_arena *arena)
{
    return bytes.data == NULL ? bytes : bytes.len == 0 ? weir_slice_str("") : weir_arena_slice(arena, bytes);
}

static void *copy_array(const void *items, size_t bytes, struct weir_arena *arena)
{
    return bytes == 0 ? NULL : memcpy(weir_arena_alloc(arena, bytes), items, bytes);
}

struct ice_file weir__ice_file_copy(const struct ice_file *file, struct weir_arena *arena)
{
    struct ice_file copy = *file;
    struct ice_statistics *statistics = copy_array(file->statistics, file->nstatistics * sizeof(*statistics), arena);
    for (uint32_t i = 0; statistics != NULL && i < file->nstatistics; i++) {
        statistics[i].lower = copy_slice(statistics[i].lower, arena);
        statistics[i].upper = copy_slice(statistics[i].upper, arena);
    }
    copy.statistics = statistics;
    copy.path = weir_arena_strdup(arena, file->path);
    copy.format = weir_arena_strdup(arena, file->format);
    copy.partition = copy_slice(file->partition, arena);
    copy.split_offsets = copy_array(file->split_offsets, file->nsplit_offsets * sizeof(int64_t), arena);
    copy.equality_ids = copy_array(file->equality_ids, file->nequality_ids * sizeof(int64_t), arena);
    copy.key_metadata = copy_slice(file->key_metadata, arena);
    copy.referenced_path = file->referenced_path == NULL ? NULL : weir_arena_strdup(arena, file->referenced_path);
    return copy;
}

const struct ice_statistics *weir__ice_file_statistics(const struct ice_file *file, int32_t id)
{
    for (uint32_t i = 0; i < file->nstatistics; i++) {
        if (file->statistics[i].id == id) {
            return &file->statistics[i];
        }
    }
    return NULL;
}

/* An upper bound that was shortened was also raised, so equal bounds are whole. */
struct weir_slice weir__ice_file_target(const struct ice_file *deletes)
{
    const struct ice_statistics *paths = weir__ice_file_statistics(deletes, ICE_PATH_FIELD_ID);
    if (deletes->referenced_path != NULL) {
        return weir_slice_str(deletes->referenced_path);
    }
    return paths != NULL && weir_slice_eq(paths->lower, paths->upper) ? paths->lower : weir_slice(NULL, 0);
}

/* --- the fields of records --- */

struct decoding {
    struct weir_arena *arena;
    bool is_damaged; /* a field is missing, or of the wrong kind */
};

static const struct ice_datum *of_kind(struct decoding *decoding, const struct ice_datum *datum, enum weir_avro_kind kind)
{
    enum weir_avro_kind found = datum == NULL ? kind : datum->schema->kind;
    bool fits =
        found == kind || (kind == WEIR_AVRO_LONG && found == WEIR_AVRO_INT) || (kind == WEIR_AVRO_BYTES && found == WEIR_AVRO_STRING);
    decoding->is_damaged = decoding->is_damaged || !fits;
    return fits ? datum : NULL;
}

static int64_t number_of(struct decoding *decoding, const struct ice_datum *record, int32_t id, const char *name, int64_t otherwise)
{
    const struct ice_datum *datum = of_kind(decoding, weir__ice_datum_field(record, id, name), WEIR_AVRO_LONG);
    return datum != NULL ? datum->number : otherwise;
}

/* A number from 0 to `most`, which must be there if `otherwise` is negative. */
static int64_t count_of(struct decoding *decoding, const struct ice_datum *record, int32_t id, const char *name, int64_t otherwise,
                        int64_t most)
{
    int64_t number = number_of(decoding, record, id, name, otherwise);
    decoding->is_damaged = decoding->is_damaged || number < 0 || number > most;
    return number < 0 || number > most ? 0 : number;
}

/* Borrowed from the block. */
static struct weir_slice bytes_of(struct decoding *decoding, const struct ice_datum *record, int32_t id, const char *name)
{
    const struct ice_datum *datum = of_kind(decoding, weir__ice_datum_field(record, id, name), WEIR_AVRO_BYTES);
    return datum == NULL ? weir_slice(NULL, 0) : datum->bytes.len == 0 ? weir_slice_str("") : datum->bytes;
}

static char *text_of(struct decoding *decoding, const struct ice_datum *record, int32_t id, const char *name, bool is_required)
{
    struct weir_slice text = bytes_of(decoding, record, id, name);
    decoding->is_damaged = decoding->is_damaged || (text.len == 0 ? is_required : memchr(text.data, 0, text.len) != NULL);
    return text.len == 0 ? NULL : weir_arena_strndup(decoding->arena, text.data, text.len);
}

/* An array that is missing has no items. */
static struct ice_datum array_of(struct decoding *decoding, const struct ice_datum *record, int32_t id, const char *name)
{
    const struct ice_datum *datum = of_kind(decoding, weir__ice_datum_field(record, id, name), WEIR_AVRO_ARRAY);
    return datum != NULL ? *datum : (struct ice_datum){.items = NULL, .count = 0};
}

static const int64_t *numbers_of(struct decoding *decoding, struct ice_datum array, uint32_t *out_count)
{
    int64_t *numbers = array.count == 0 ? NULL : weir_arena_zalloc(decoding->arena, array.count * sizeof(*numbers));
    for (size_t i = 0; i < array.count && of_kind(decoding, &array.items[i], WEIR_AVRO_LONG) != NULL; i++) {
        numbers[i] = array.items[i].number;
    }
    *out_count = (uint32_t)array.count;
    return numbers;
}

/* --- lists --- */

struct listing {
    struct decoding decoding;
    struct ice_manifest *items;
    size_t count, cap;
};

static void read_summaries(struct decoding *decoding, struct ice_datum array, struct ice_manifest *manifest)
{
    struct ice_part_summary *summaries = weir_arena_alloc(decoding->arena, (array.count + 1) * sizeof(*summaries));
    for (size_t i = 0; i < array.count; i++) {
        const struct ice_datum *record = &array.items[i];
        const struct ice_datum *has_null = of_kind(decoding, weir__ice_datum_field(record, 509, "contains_null"), WEIR_AVRO_BOOLEAN);
        const struct ice_datum *has_nan = of_kind(decoding, weir__ice_datum_field(record, 518, "contains_nan"), WEIR_AVRO_BOOLEAN);
        summaries[i] = (struct ice_part_summary){.has_null = has_null == NULL || has_null->number != 0,
                                                 .has_nan = has_nan != NULL && has_nan->number != 0,
                                                 .knows_nan = has_nan != NULL,
                                                 .lower = copy_slice(bytes_of(decoding, record, 510, "lower_bound"), decoding->arena),
                                                 .upper = copy_slice(bytes_of(decoding, record, 511, "upper_bound"), decoding->arena)};
    }
    manifest->summaries = array.schema != NULL ? summaries : NULL;
    manifest->nsummaries = (uint32_t)array.count;
}

static enum weir_rc list_on_record(void *ctx, const struct ice_datum *record, struct weir_error *err)
{
    struct listing *listing = ctx;
    struct decoding *in = &listing->decoding;
    struct ice_manifest manifest = {
        .path = text_of(in, record, 500, "manifest_path", true),
        .bytes = count_of(in, record, 501, "manifest_length", -1, INT64_MAX),
        .spec_id = (int32_t)count_of(in, record, 502, "partition_spec_id", -1, INT32_MAX),
        .has_deletes = count_of(in, record, 517, "content", 0, 1) == 1,
        .snapshot_id = number_of(in, record, 503, "added_snapshot_id", ICE_NO_SNAPSHOT),
        .sequence = count_of(in, record, 515, "sequence_number", 0, INT64_MAX),
        .min_sequence = count_of(in, record, 516, "min_sequence_number", 0, INT64_MAX),
        .files = {[ICE_EXISTING] = number_of(in, record, 505, "existing_files_count", ICE_UNKNOWN),
                  [ICE_ADDED] = number_of(in, record, 504, "added_files_count", ICE_UNKNOWN),
                  [ICE_DELETED] = number_of(in, record, 506, "deleted_files_count", ICE_UNKNOWN)},
        .rows = {[ICE_EXISTING] = number_of(in, record, 513, "existing_rows_count", ICE_UNKNOWN),
                 [ICE_ADDED] = number_of(in, record, 512, "added_rows_count", ICE_UNKNOWN),
                 [ICE_DELETED] = number_of(in, record, 514, "deleted_rows_count", ICE_UNKNOWN)},
        .key_metadata = copy_slice(bytes_of(in, record, 519, "key_metadata"), in->arena),
    };
    read_summaries(in, array_of(in, record, 507, "partitions"), &manifest);
    if (in->is_damaged) {
        return weir_error_set(err, WEIR_CORRUPT, "record %zu is not that of a manifest", listing->count + 1);
    }
    listing->items = weir_vec_grow(listing->items, &listing->cap, sizeof(*listing->items), listing->count + 1);
    listing->items[listing->count++] = manifest;
    return WEIR_OK;
}

enum weir_rc weir__ice_list_decode(struct weir_slice bytes, struct weir_mem *mem, struct weir_arena *arena,
                                   struct ice_manifests *out_manifests, struct weir_error *err)
{
    struct listing listing = {.decoding.arena = arena};
    enum weir_rc rc = weir__ice_avro_walk(bytes, mem, list_on_record, &listing, err);
    if (rc == WEIR_OK) {
        *out_manifests = (struct ice_manifests){copy_array(listing.items, listing.count * sizeof(*listing.items), arena), listing.count};
    }
    weir_free(listing.items);
    return rc;
}

/* --- manifests --- */

struct walk {
    struct decoding decoding; /* its arena holds one entry */
    const struct ice_manifest *manifest;
    struct weir_buf tuple;
    struct ice_statistics *statistics;
    size_t nstatistics, statistics_cap;
    int64_t count;
    ice_entry_fn *each;
    void *ctx;
};

static void read_partition(struct walk *walk, const struct ice_datum *record)
{
    weir_buf_clear(&walk->tuple);
    for (size_t i = 0; record != NULL && i < record->count; i++) {
        const struct ice_datum *datum = &record->items[i];
        enum weir_avro_kind kind = datum->schema->kind;
        bool is_bytes = kind == WEIR_AVRO_BYTES || kind == WEIR_AVRO_STRING || kind == WEIR_AVRO_FIXED;
        struct weir_slice cell = {0};
        struct ice_room room;
        if (kind == WEIR_AVRO_BOOLEAN || kind == WEIR_AVRO_INT || kind == WEIR_AVRO_LONG) {
            cell = weir__ice_cell_of_number(kind == WEIR_AVRO_BOOLEAN ? ICE_BOOLEAN : ICE_LONG, datum->number, &room);
        } else if (kind == WEIR_AVRO_FLOAT || kind == WEIR_AVRO_DOUBLE) {
            cell = weir__ice_cell_of(ICE_DOUBLE, &(struct weir_value){.u.f64 = datum->real}, &room);
        } else if (is_bytes && datum->schema->logical == WEIR_TYPE_DECIMAL) {
            cell = weir__ice_cell_of_bound(ICE_DECIMAL, datum->bytes, &room);
        } else if (is_bytes) {
            cell = datum->bytes.len > 0 ? datum->bytes : weir_slice_str("");
        }
        walk->decoding.is_damaged = walk->decoding.is_damaged || (cell.data == NULL && kind != WEIR_AVRO_NULL);
        weir__ice_tuple_put(&walk->tuple, cell);
    }
}

/* The maps of a file mostly list their fields in one order, so the search begins behind the last find. */
static struct ice_statistics *statistics_of(struct walk *walk, int32_t id, size_t *next)
{
    for (size_t i = 0; i < walk->nstatistics; i++) {
        size_t at = (*next + i) % walk->nstatistics;
        if (walk->statistics[at].id == id) {
            *next = at + 1;
            return &walk->statistics[at];
        }
    }
    walk->statistics = weir_vec_grow(walk->statistics, &walk->statistics_cap, sizeof(*walk->statistics), walk->nstatistics + 1);
    walk->statistics[walk->nstatistics] =
        (struct ice_statistics){.id = id, .bytes = ICE_UNKNOWN, .values = ICE_UNKNOWN, .nulls = ICE_UNKNOWN, .nans = ICE_UNKNOWN};
    return &walk->statistics[walk->nstatistics++];
}

static void read_statistics(struct walk *walk, const struct ice_datum *file)
{
    enum { COUNTS = 4, FIELDS_MAX = 20000 };
    static const struct {
        int32_t id, key_id; /* the value's id follows the key's */
        const char *name;
    } maps[] = {{108, 117, "column_sizes"},     {109, 119, "value_counts"}, {110, 121, "null_value_counts"},
                {137, 138, "nan_value_counts"}, {125, 126, "lower_bounds"}, {128, 129, "upper_bounds"}};
    struct decoding *in = &walk->decoding;
    walk->nstatistics = 0;
    for (size_t m = 0; m < sizeof(maps) / sizeof(maps[0]); m++) {
        struct ice_datum map = array_of(in, file, maps[m].id, maps[m].name);
        for (size_t i = 0, next = 0; i < map.count && walk->nstatistics < FIELDS_MAX; i++) {
            const struct ice_datum *pair = &map.items[i];
            struct ice_statistics *known = statistics_of(walk, (int32_t)number_of(in, pair, maps[m].key_id, "key", -1), &next);
            int64_t *const counts[COUNTS] = {&known->bytes, &known->values, &known->nulls, &known->nans};
            if (m < COUNTS) {
                *counts[m] = number_of(in, pair, maps[m].key_id + 1, "value", ICE_UNKNOWN);
            } else {
                *(m == COUNTS ? &known->lower : &known->upper) = bytes_of(in, pair, maps[m].key_id + 1, "value");
            }
        }
    }
}

static struct ice_file read_file(struct walk *walk, const struct ice_datum *record)
{
    struct decoding *in = &walk->decoding;
    char *format = text_of(in, record, 101, "file_format", true);
    for (char *at = format; at != NULL && *at != '\0'; at++) {
        *at = (char)toupper((unsigned char)*at);
    }
    read_partition(walk, of_kind(in, weir__ice_datum_field(record, 102, "partition"), WEIR_AVRO_RECORD));
    read_statistics(walk, record);
    struct ice_file file = {
        .content = (enum ice_content)count_of(in, record, 134, "content", ICE_DATA, ICE_EQUALITY_DELETES),
        .path = text_of(in, record, 100, "file_path", true),
        .format = format,
        .spec_id = walk->manifest->spec_id,
        .partition = weir_buf_slice(&walk->tuple),
        .rows = count_of(in, record, 103, "record_count", -1, INT64_MAX),
        .bytes = count_of(in, record, 104, "file_size_in_bytes", -1, INT64_MAX),
        .statistics = walk->statistics,
        .nstatistics = (uint32_t)walk->nstatistics,
        .has_sort_order = weir__ice_datum_field(record, 140, "sort_order_id") != NULL,
        .sort_order_id = (int32_t)number_of(in, record, 140, "sort_order_id", 0),
        .key_metadata = bytes_of(in, record, 131, "key_metadata"),
        .referenced_path = text_of(in, record, 143, "referenced_data_file", false),
        .vector_offset = count_of(in, record, 144, "content_offset", 0, INT64_MAX),
        .vector_bytes = count_of(in, record, 145, "content_size_in_bytes", 0, INT64_MAX),
    };
    file.split_offsets = numbers_of(in, array_of(in, record, 132, "split_offsets"), &file.nsplit_offsets);
    file.equality_ids = numbers_of(in, array_of(in, record, 135, "equality_ids"), &file.nequality_ids);
    return file;
}

/* An entry that was kept from an older manifest cannot inherit its sequence, except in format 1. */
static enum weir_rc manifest_on_record(void *ctx, const struct ice_datum *record, struct weir_error *err)
{
    struct walk *walk = ctx;
    struct decoding *in = &walk->decoding;
    const struct ice_manifest *manifest = walk->manifest;
    weir_arena_reset(in->arena);
    walk->count++;
    struct ice_entry entry = {.status = (enum ice_status)count_of(in, record, 0, "status", -1, ICE_DELETED),
                              .snapshot_id = number_of(in, record, 1, "snapshot_id", manifest->snapshot_id),
                              .file = read_file(walk, weir__ice_datum_field(record, 2, "data_file"))};
    bool inherits = entry.status != ICE_EXISTING || manifest->sequence == 0;
    entry.sequence = count_of(in, record, 3, "sequence_number", inherits ? manifest->sequence : -1, INT64_MAX);
    entry.file_sequence = number_of(in, record, 4, "file_sequence_number", entry.status == ICE_ADDED ? manifest->sequence : entry.sequence);
    if (in->is_damaged || (entry.file.content != ICE_DATA) != manifest->has_deletes) {
        return weir_error_set(err, WEIR_CORRUPT, "record %" PRId64 " is not an entry of such a manifest", walk->count);
    }
    return walk->each(walk->ctx, &entry, err);
}

/* A file that was cut off between two blocks is still one of Avro, so the entries are counted. */
enum weir_rc weir__ice_manifest_walk(struct weir_slice bytes, const struct ice_manifest *manifest, struct weir_mem *mem, ice_entry_fn *each,
                                     void *ctx, struct weir_error *err)
{
    if (manifest->key_metadata.len > 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the manifest is encrypted, which is not supported");
    }
    struct walk walk = {.decoding.arena = weir_arena_create(0), .manifest = manifest, .each = each, .ctx = ctx};
    enum weir_rc rc = weir__ice_avro_walk(bytes, mem, manifest_on_record, &walk, err);
    int64_t left = walk.count;
    for (int status = ICE_EXISTING; status <= ICE_DELETED && left >= 0; status++) {
        left -= manifest->files[status] > 0 ? manifest->files[status] : 0;
    }
    if (rc == WEIR_OK && left < 0) {
        rc = weir_error_set(err, WEIR_CORRUPT, "the manifest has only %" PRId64 " entries, fewer than its list announces", walk.count);
    }
    weir_arena_destroy(walk.decoding.arena);
    weir_buf_fini(&walk.tuple);
    weir_free(walk.statistics);
    return rc;
}

struct collecting {
    struct weir_arena *arena;
    struct ice_entry *items;
    size_t count, cap;
};

static enum weir_rc collect_on_entry(void *ctx, const struct ice_entry *entry, struct weir_error *err)
{
    (void)err;
    struct collecting *all = ctx;
    all->items = weir_vec_grow(all->items, &all->cap, sizeof(*all->items), all->count + 1);
    all->items[all->count] = *entry;
    all->items[all->count++].file = weir__ice_file_copy(&entry->file, all->arena);
    return WEIR_OK;
}

enum weir_rc weir__ice_manifest_decode(struct weir_slice bytes, const struct ice_manifest *manifest, struct weir_mem *mem,
                                       struct weir_arena *arena, struct ice_entries *out_entries, struct weir_error *err)
{
    struct collecting all = {.arena = arena};
    enum weir_rc rc = weir__ice_manifest_walk(bytes, manifest, mem, collect_on_entry, &all, err);
    if (rc == WEIR_OK) {
        *out_entries = (struct ice_entries){copy_array(all.items, all.count * sizeof(*all.items), arena), all.count};
    }
    weir_free(all.items);
    return rc;
}
