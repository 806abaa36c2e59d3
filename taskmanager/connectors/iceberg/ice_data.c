#include "taskmanager/connectors/iceberg/ice_data.h"

#include "common/base/assert.h"
#include "common/base/bitmap.h"
#include "common/plan/column_ranges.h"
#include "taskmanager/connectors/iceberg/ice_bounds.h"
#include "taskmanager/connectors/iceberg/ice_json.h"
#include "taskmanager/connectors/iceberg/ice_vector.h"
#include "taskmanager/formats/bulk_format.h"

#include <inttypes.h>
#include <strings.h>

enum { GROUP_BYTES = 32 << 20, GROUP_BYTES_MIN = 1 << 10, GROUP_BYTES_MAX = 128 << 20, VECTOR_BYTES_MAX = 256 << 20, OPTIONS_MAX = 4 };

/* What the format "parquet" needs for one file. It must not move. */
struct parquet {
    const struct weir_bulk_format *format;
    struct weir_option options[OPTIONS_MAX];
    struct weir_record_part part;
    struct weir_bulk_file file;
};

static void add_option(struct parquet *parquet, const char *key, const char *value)
{
    weir_assert(parquet->part.table.noptions < OPTIONS_MAX);
    parquet->options[parquet->part.table.noptions++] = (struct weir_option){.key = key, .value = value};
}

static enum weir_rc parquet_init(struct parquet *parquet, struct ice_files *files, const struct weir_schema *columns,
                                 struct weir_arena *arena, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(weir__ice_files_client(files));
    parquet->part = (struct weir_record_part){.table = {.name = ctx->table->name,
                                                        .schema = columns,
                                                        .connector = ctx->table->connector,
                                                        .format = "parquet",
                                                        .options = parquet->options},
                                              .columns = weir_arena_alloc(arena, (weir_schema_count(columns) + 1) * sizeof(uint32_t))};
    for (; parquet->part.ncolumns < weir_schema_count(columns); parquet->part.ncolumns++) {
        parquet->part.columns[parquet->part.ncolumns] = parquet->part.ncolumns;
    }
    parquet->file = (struct weir_bulk_file){.part = &parquet->part, .mem = ctx->mem};
    return weir_bulk_format_find(&parquet->part.table, &parquet->format, err);
}

/* The columns of a file of position deletes, or only the last one. The caller unrefs binding.columns. */
static struct ice_binding bind_positions(bool has_path, struct weir_arena *arena)
{
    static const struct ice_field fields[] = {
        {.id = ICE_PATH_FIELD_ID, .name = "file_path", .is_required = true, .kind = ICE_STRING, .type_name = "string"},
        {.id = ICE_POSITION_FIELD_ID, .name = "pos", .is_required = true, .kind = ICE_LONG, .type_name = "long"},
    };
    struct weir_field columns[] = {{"file_path", weir_type_of(WEIR_TYPE_VARCHAR)}, {"pos", weir_type_of(WEIR_TYPE_BIGINT)}};
    struct ice_bound *bound = weir_arena_alloc(arena, 2 * sizeof(*bound));
    for (size_t i = 0; i < 2; i++) {
        columns[i].type.not_null = true;
        bound[i] = (struct ice_bound){.field = &fields[i], .type = columns[i].type};
    }
    struct weir_schema *schema = NULL;
    struct weir_error err;
    enum weir_rc rc = weir_schema_create(columns + !has_path, 1 + has_path, WEIR_NO_COLUMN, &schema, &err);
    weir_assert(rc == WEIR_OK);
    return (struct ice_binding){.columns = schema, .bound = bound + !has_path};
}

/* --- writing --- */

struct ice_writer {
    struct weir_arena *arena;
    struct ice_binding binding; /* with a reference to its columns */
    struct parquet parquet;
    struct weir_bulk_writer *bulk;
    struct ice_bounds *bounds; /* NULL for deletes */
    struct ice_file file;
    int64_t first_position, last_position;
};

static const struct weir_bulk_field *fields_to_write(const struct ice_bound *bound, uint32_t count, struct weir_arena *arena)
{
    struct weir_bulk_field *fields = weir_arena_zalloc(arena, (count + 1) * sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        const struct ice_field *field = bound[i].field;
        struct weir_error err;
        fields[i] = (struct weir_bulk_field){.id = field->id,
                                             .is_required = field->is_required,
                                             .fixed_bytes = field->length,
                                             .is_uuid = field->kind == ICE_UUID,
                                             .is_constant = field->id == ICE_PATH_FIELD_ID};
        if (bound[i].parts != NULL) {
            fields[i].parts = fields_to_write(bound[i].parts, bound[i].type.parts->count, arena);
            continue;
        }
        enum weir_rc rc = weir__ice_field_type(field, &fields[i].stored, &err);
        weir_assert(rc == WEIR_OK);
        if (field->kind == ICE_UUID) {
            fields[i].fixed_bytes = ICE_UUID_BYTES;
        } else if (field->kind == ICE_DECIMAL && field->precision > 18) {
            fields[i].fixed_bytes = weir__ice_decimal_bytes(field->precision);
        }
    }
    return fields;
}

static const char *codec_of(const struct ice_table *table)
{
    static const char *const others[] = {"snappy", "gzip", "uncompressed"};
    const char *wanted = weir__ice_pairs_get(table->properties, "write.parquet.compression-codec");
    for (size_t i = 0; wanted != NULL && i < sizeof(others) / sizeof(others[0]); i++) {
        if (strcasecmp(wanted, others[i]) == 0) {
            return others[i];
        }
    }
    return "zstd";
}

/* zstd's first level takes 40% less CPU than its default, for files that are up to a tenth larger. */
static int32_t level_of(const struct ice_table *table)
{
    enum { ZSTD_LEVEL_MAX = 19, GZIP_LEVEL_MAX = 9 };
    bool is_zstd = strcmp(codec_of(table), "zstd") == 0;
    int64_t level = weir__ice_table_number(table, "write.parquet.compression-level", is_zstd ? 1 : 0);
    int64_t most = is_zstd ? ZSTD_LEVEL_MAX : GZIP_LEVEL_MAX;
    return (int32_t)(level < 0 ? 1 : level > most ? most : level);
}

/* Destroys the writer after an error. */
static enum weir_rc begin_file(struct ice_files *files, const struct ice_table *table, struct ice_writer *writer,
                               struct ice_writer **out_writer, struct weir_error *err)
{
    struct parquet *parquet = &writer->parquet;
    int64_t group_bytes = weir__ice_table_number(table, "write.parquet.row-group-size-bytes", GROUP_BYTES);
    group_bytes = group_bytes < GROUP_BYTES_MIN ? GROUP_BYTES_MIN : group_bytes > GROUP_BYTES_MAX ? GROUP_BYTES_MAX : group_bytes;
    enum weir_rc rc = parquet_init(parquet, files, writer->binding.columns, writer->arena, err);
    add_option(parquet, "parquet.compression", codec_of(table));
    add_option(parquet, "parquet.block.size", weir_arena_fmt(writer->arena, "%" PRId64, group_bytes));
    parquet->file.compression_level = level_of(table);
    parquet->file.fields = fields_to_write(writer->binding.bound, parquet->part.ncolumns, writer->arena);
    if (rc != WEIR_OK || weir__ice_create(files, writer->file.path, &parquet->file.file, err) != WEIR_OK ||
        parquet->format->writer_create(parquet->file, &writer->bulk, err) != WEIR_OK) {
        weir__ice_writer_destroy(writer);
        return err->rc;
    }
    *out_writer = writer;
    return WEIR_OK;
}

static struct ice_writer *make_writer(struct ice_file file)
{
    struct ice_writer *writer = weir_calloc(1, sizeof(*writer));
    file.format = "PARQUET";
    writer->arena = weir_arena_create(0);
    writer->file = weir__ice_file_copy(&file, writer->arena);
    return writer;
}

enum weir_rc weir__ice_writer_create(struct ice_files *files, const struct ice_table *table, const struct ice_binding *binding,
                                     struct ice_place place, struct ice_writer **out_writer, struct weir_error *err)
{
    struct ice_writer *writer = make_writer((struct ice_file){.path = place.url, .spec_id = place.spec_id, .partition = place.partition});
    writer->binding = (struct ice_binding){.columns = weir_schema_ref(binding->columns), .bound = binding->bound};
    writer->bounds = weir__ice_bounds_create(&writer->binding, table->properties);
    return begin_file(files, table, writer, out_writer, err);
}

enum weir_rc weir__ice_delete_writer_create(struct ice_files *files, const struct ice_table *table, const struct ice_file *data,
                                            const char *url, struct ice_writer **out_writer, struct weir_error *err)
{
    struct ice_writer *writer = make_writer((struct ice_file){.content = ICE_POSITION_DELETES,
                                                              .path = url,
                                                              .spec_id = data->spec_id,
                                                              .partition = data->partition,
                                                              .referenced_path = data->path});
    writer->binding = bind_positions(true, writer->arena);
    return begin_file(files, table, writer, out_writer, err);
}

void weir__ice_writer_destroy(struct ice_writer *writer)
{
    if (writer == NULL) {
        return;
    }
    if (writer->bulk != NULL) {
        writer->parquet.format->writer_destroy(writer->bulk);
    }
    weir_fs_close(writer->parquet.file.file);
    weir__ice_bounds_destroy(writer->bounds);
    weir_schema_unref(writer->binding.columns);
    weir_arena_destroy(writer->arena);
    weir_free(writer);
}

enum weir_rc weir__ice_write(struct ice_writer *writer, struct weir_batch *batch, struct weir_error *err)
{
    if (weir_batch_rows(batch) == 0) {
        return WEIR_OK;
    }
    if (weir__ice_binding_check_rows(&writer->binding, batch, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_batch *dense = batch->sel != NULL ? weir_batch_compact(batch) : weir_batch_ref(batch);
    if (writer->bounds != NULL) {
        weir__ice_bounds_add(writer->bounds, dense);
    }
    writer->file.rows += dense->nrows;
    enum weir_rc rc = writer->parquet.format->write(writer->bulk, dense, err);
    weir_batch_unref(dense);
    return rc;
}

/* All rows share the bytes of the path. */
static struct weir_batch *make_deletes(const struct ice_writer *writer, const int64_t *positions, uint32_t count)
{
    static const uint16_t first_row[WEIR_BATCH_ROWS_MAX] = {0};
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, writer->binding.columns, 1, writer->parquet.file.mem);
    weir_column_builder_put_str(&builder.cols[0], 0, weir_slice_str(writer->file.referenced_path));
    weir_value_put(&(struct weir_value){.type = builder.cols[1].type}, &builder.cols[1], builder.nrows++);
    struct weir_batch *one = weir_batch_builder_finish(&builder), *all = weir_batch_repeat(one, first_row, count);
    memcpy(all->cols[1].values->data, positions, count * sizeof(*positions));
    weir_batch_unref(one);
    weir_batch_builder_fini(&builder);
    return all;
}

enum weir_rc weir__ice_write_positions(struct ice_writer *writer, const int64_t *positions, size_t count, struct weir_error *err)
{
    weir_assert(writer->file.content == ICE_POSITION_DELETES);
    for (size_t i = 0; i < count; i++) {
        bool is_first = writer->file.rows == 0 && i == 0;
        weir_assert(is_first || positions[i] > writer->last_position);
        writer->first_position = is_first ? positions[i] : writer->first_position;
        writer->last_position = positions[i];
    }
    enum weir_rc rc = WEIR_OK;
    for (size_t done = 0; rc == WEIR_OK && done < count; done += WEIR_BATCH_ROWS_MAX) {
        struct weir_batch *batch =
            make_deletes(writer, positions + done, count - done < WEIR_BATCH_ROWS_MAX ? (uint32_t)(count - done) : WEIR_BATCH_ROWS_MAX);
        rc = weir__ice_write(writer, batch, err);
        weir_batch_unref(batch);
    }
    return rc;
}

uint64_t weir__ice_writer_bytes(const struct ice_writer *writer)
{
    uint64_t bytes = 0;
    struct weir_error err;
    return weir_fs_size(writer->parquet.file.file, &bytes, &err) == WEIR_OK ? bytes : 0;
}

enum weir_rc weir__ice_writer_finish(struct ice_writer *writer, struct weir_arena *arena, struct ice_file *out_file, struct weir_error *err)
{
    weir_assert(writer->file.rows > 0);
    uint64_t bytes = 0;
    if (writer->parquet.format->finish(writer->bulk, err) != WEIR_OK || weir_fs_fsync(writer->parquet.file.file, err) != WEIR_OK ||
        weir_fs_size(writer->parquet.file.file, &bytes, err) != WEIR_OK) {
        return err->rc;
    }
    struct ice_file file = writer->file;
    struct ice_statistics of_deletes[2];
    file.bytes = (int64_t)bytes;
    if (writer->bounds != NULL) {
        weir__ice_bounds_finish(writer->bounds, writer->arena, &file);
    } else { /* older readers know the data file only by these bounds */
        struct weir_slice path = weir_slice_str(file.referenced_path);
        of_deletes[0] = (struct ice_statistics){ICE_PATH_FIELD_ID, ICE_UNKNOWN, file.rows, 0, ICE_UNKNOWN, path, path};
        of_deletes[1] = of_deletes[0];
        of_deletes[1].id = ICE_POSITION_FIELD_ID;
        of_deletes[1].lower = weir_slice(&writer->first_position, sizeof(int64_t));
        of_deletes[1].upper = weir_slice(&writer->last_position, sizeof(int64_t));
        file.statistics = of_deletes;
        file.nstatistics = 2;
    }
    *out_file = weir__ice_file_copy(&file, arena);
    return WEIR_OK;
}

/* --- reading --- */

struct ice_reader {
    struct weir_arena *arena;
    const struct ice_table *table;
    struct ice_file file; /* without its statistics */
    json_t *mapping;      /* of names; NULL: the table has none */
    struct parquet parquet;
    struct weir_bulk_reader *bulk;
    uint64_t next_row;
    struct weir_error next; /* what the next call returns if it is not OK: END, or DATA for the row before next_row */
};

static const json_t *find_mapped(const json_t *mapping, int32_t id)
{
    const json_t *found = NULL;
    for (size_t i = 0; found == NULL && i < json_array_size(mapping); i++) {
        const json_t *entry = json_array_get(mapping, i);
        found = ice_json_id(entry, "field-id") == id ? entry : find_mapped(json_object_get(entry, "fields"), id);
    }
    return found;
}

static const char *const *names_of(const struct ice_reader *reader, int32_t id)
{
    const json_t *listed = json_object_get(find_mapped(reader->mapping, id), "names");
    const char **names = weir_arena_zalloc(reader->arena, (json_array_size(listed) + 1) * sizeof(*names));
    for (size_t i = 0; i < json_array_size(listed); i++) {
        names[i] = json_string_value(json_array_get(listed, i));
    }
    return json_is_array(reader->mapping) ? names : NULL;
}

/* Gives the value that a field has if the file lacks it, or leaves *out_value NULL. */
static enum weir_rc find_absent(const struct ice_reader *reader, const struct ice_bound *bound, const struct weir_value **out_value,
                                struct weir_error *err)
{
    const struct ice_spec *spec = weir__ice_table_spec(reader->table, reader->file.spec_id);
    struct weir_reader tuple = weir_reader(reader->file.partition);
    struct weir_slice cell = {0};
    bool is_partition = false;
    for (uint32_t i = 0; spec != NULL && !is_partition && i < spec->count; i++) {
        cell = weir__ice_tuple_next(&tuple);
        is_partition = spec->parts[i].transform == ICE_IDENTITY && spec->parts[i].source_id == bound->field->id;
    }
    if (spec == NULL || tuple.failed) {
        return weir_error_set(err, WEIR_CORRUPT, "its partition does not fit a spec of the table");
    }
    if (!is_partition && weir__ice_cell_of_default(bound->field, reader->arena, &cell, err) != WEIR_OK) {
        return err->rc;
    }
    if (cell.data == NULL) {
        return WEIR_OK;
    }
    struct weir_value *value = weir_arena_zalloc(reader->arena, sizeof(*value));
    value->type = bound->type;
    if (!weir__ice_cell_value(bound->field, cell, weir_arena_alloc(reader->arena, sizeof(struct ice_room)), value)) {
        return weir_error_set(err, WEIR_INVALID, "the partition's value or the default of \"%s\" (%.60s) cannot be read as %s",
                              bound->field->name, bound->field->type_name, weir_type_text(bound->type).text);
    }
    *out_value = value;
    return WEIR_OK;
}

static enum weir_rc fields_to_read(const struct ice_reader *reader, const struct ice_bound *bound, uint32_t count,
                                   const struct weir_bulk_field **out_fields, struct weir_error *err)
{
    struct weir_bulk_field *fields = weir_arena_zalloc(reader->arena, (count + 1) * sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = (struct weir_bulk_field){.id = bound[i].field->id, .names = names_of(reader, bound[i].field->id)};
        if (find_absent(reader, &bound[i], &fields[i].absent, err) != WEIR_OK ||
            (bound[i].parts != NULL &&
             fields_to_read(reader, bound[i].parts, bound[i].type.parts->count, &fields[i].parts, err) != WEIR_OK)) {
            return err->rc;
        }
    }
    *out_fields = fields;
    return WEIR_OK;
}

static enum weir_rc check_readable(const struct ice_file *file, const char *format, struct weir_error *err)
{
    if (file->key_metadata.len > 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the file is encrypted, which is not supported");
    }
    if (strcmp(file->format, format) != 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "the file has the format %.20s, and Weir reads only Parquet; rewrite the table's files", file->format);
    }
    return WEIR_OK;
}

/* An error of the file system or of S3 has the name already. */
static enum weir_rc name_file(const char *path, struct weir_error *err)
{
    bool is_named = weir_rc_retryable(err->rc) || err->rc == WEIR_NOT_FOUND || err->rc == WEIR_CANCELED;
    return is_named && err->rc != WEIR_DATA ? err->rc : weir_error_prefix(err, "%.250s", path);
}

static enum weir_rc open_reader(struct ice_files *files, const struct ice_binding *binding, struct ice_read_range range,
                                struct ice_reader *reader, struct weir_error *err)
{
    struct parquet *parquet = &reader->parquet;
    if (check_readable(&reader->file, "PARQUET", err) != WEIR_OK ||
        parquet_init(parquet, files, binding->columns, reader->arena, err) != WEIR_OK ||
        fields_to_read(reader, binding->bound, parquet->part.ncolumns, &parquet->file.fields, err) != WEIR_OK ||
        weir__ice_open(files, reader->file.path, (uint64_t)reader->file.bytes, &parquet->file.file, err) != WEIR_OK) {
        return err->rc;
    }
    add_option(parquet, "parquet.calendar", "gregorian");
    if (range.ranges != NULL) {
        add_option(parquet, WEIR_MARK_RANGES, range.ranges);
    }
    parquet->file.losses = range.losses;
    const struct weir_bulk_range rows = {.start = range.start,
                                         .end = range.end != 0 ? range.end : UINT64_MAX,
                                         .first_row = (uint64_t)range.first_row,
                                         .row_bytes_max = range.row_bytes_max != 0 ? range.row_bytes_max : WEIR_RECORD_BYTES_MAX};
    return parquet->format->reader_create(parquet->file, rows, &reader->bulk, err);
}

enum weir_rc weir__ice_reader_create(struct ice_files *files, const struct ice_table *table, const struct ice_binding *binding,
                                     const struct ice_file *file, struct ice_read_range range, struct ice_reader **out_reader,
                                     struct weir_error *err)
{
    const char *mapping = weir__ice_pairs_get(table->properties, "schema.name-mapping.default");
    struct ice_reader *reader = weir_calloc(1, sizeof(*reader));
    struct ice_file plain = *file;
    plain.nstatistics = 0;
    reader->arena = weir_arena_create(0);
    reader->table = table;
    reader->file = weir__ice_file_copy(&plain, reader->arena);
    reader->mapping = mapping != NULL ? ice_json_parse(weir_slice_str(mapping)) : NULL;
    if (open_reader(files, binding, range, reader, err) != WEIR_OK) {
        weir__ice_reader_destroy(reader);
        return name_file(file->path, err);
    }
    *out_reader = reader;
    return WEIR_OK;
}

void weir__ice_reader_destroy(struct ice_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    if (reader->bulk != NULL) {
        reader->parquet.format->reader_destroy(reader->bulk);
    }
    weir_fs_close(reader->parquet.file.file);
    json_decref(reader->mapping);
    weir_arena_destroy(reader->arena);
    weir_free(reader);
}

/* One call of the format stays within a row group, so its rows follow each other. */
static struct weir_batch *read_some(struct ice_reader *reader)
{
    struct weir_batch_builder builder;
    int64_t rows = reader->file.rows;
    weir_batch_builder_init(&builder, reader->parquet.part.table.schema,
                            rows > 0 && rows < WEIR_BATCH_ROWS_MAX ? (uint32_t)rows : WEIR_BATCH_ROWS_MAX, reader->parquet.file.mem);
    enum weir_rc rc = reader->parquet.format->read(reader->bulk, &builder, &reader->next_row, &reader->next);
    if (rc == WEIR_END && reader->next_row != (uint64_t)rows) {
        rc = weir_error_set(&reader->next, WEIR_CORRUPT, "the file has %" PRIu64 " rows, but its manifest announces %" PRId64,
                            reader->next_row, rows);
    }
    reader->next.rc = rc;
    struct weir_batch *batch = rc == WEIR_OK || rc == WEIR_END || rc == WEIR_DATA ? weir_batch_builder_finish(&builder) : NULL;
    weir_batch_builder_fini(&builder);
    return batch;
}

enum weir_rc weir__ice_read(struct ice_reader *reader, struct weir_batch **out_batch, int64_t *out_position, struct weir_error *err)
{
    while (reader->next.rc == WEIR_OK) {
        struct weir_batch *batch = read_some(reader);
        if (batch != NULL) {
            *out_batch = batch;
            *out_position = (int64_t)(reader->next_row - batch->nrows - (reader->next.rc == WEIR_DATA));
            return WEIR_OK;
        }
    }
    if (reader->next.rc == WEIR_END) {
        return WEIR_END;
    }
    *err = reader->next;
    if (err->rc == WEIR_DATA) {
        *out_position = (int64_t)reader->next_row - 1;
        reader->next.rc = WEIR_OK;
    }
    return name_file(reader->file.path, err);
}

/* --- deletes by position --- */

struct marking {
    const struct ice_file *data;
    uint8_t *bitmap;
};

static inline void mark_position(void *ctx, int64_t position)
{
    const struct marking *marking = ctx;
    if (position >= 0 && position < marking->data->rows) {
        weir_bitmap_set(marking->bitmap, (size_t)position);
    }
}

static enum weir_rc read_vector(struct ice_files *files, const struct ice_file *deletes, struct marking marking, struct weir_error *err)
{
    if (check_readable(deletes, "PUFFIN", err) != WEIR_OK) {
        return err->rc;
    }
    if (deletes->referenced_path == NULL || deletes->vector_bytes > VECTOR_BYTES_MAX) {
        return weir_error_set(err, WEIR_CORRUPT, "a deletion vector names no data file, or has more than %d bytes", VECTOR_BYTES_MAX);
    }
    struct weir_fs_file *file = NULL;
    uint8_t *blob = weir_malloc((size_t)deletes->vector_bytes + 1);
    size_t got = 0;
    enum weir_rc rc = weir__ice_open(files, deletes->path, (uint64_t)deletes->bytes, &file, err);
    if (rc == WEIR_OK) {
        rc = weir_fs_pread(file, (uint64_t)deletes->vector_offset, blob, (size_t)deletes->vector_bytes, &got, err);
    }
    if (rc == WEIR_OK && !weir__ice_vector_decode(weir_slice(blob, got), deletes->rows, mark_position, &marking)) {
        rc = weir_error_set(err, WEIR_CORRUPT, "the deletion vector at byte %" PRId64 " is damaged", deletes->vector_offset);
    }
    weir_fs_close(file);
    weir_free(blob);
    return rc;
}

static void mark_batch(const struct weir_batch *batch, struct marking marking)
{
    const int64_t *positions = WEIR_COLUMN_VALUES(&batch->cols[batch->ncols - 1], const int64_t);
    struct weir_slice path = weir_slice_str(marking.data->path);
    for (uint32_t i = 0; i < batch->nrows; i++) {
        if (batch->ncols == 1 || weir_slice_eq(weir_column_slice(&batch->cols[0], i), path)) {
            mark_position(&marking, positions[i]);
        }
    }
}

/* The paths are most of the work, and are not read if the manifest names the one data file. */
enum weir_rc weir__ice_positions_read(struct ice_files *files, const struct ice_table *table, const struct ice_file *deletes,
                                      const struct ice_file *data, uint8_t *bitmap, struct weir_error *err)
{
    weir_assert(deletes->referenced_path == NULL || strcmp(deletes->referenced_path, data->path) == 0);
    weir_assert(deletes->content == ICE_POSITION_DELETES);
    struct marking marking = {.data = data};
    marking.bitmap = bitmap;
    if (strcmp(deletes->format, "PUFFIN") == 0) {
        return read_vector(files, deletes, marking, err) == WEIR_OK ? WEIR_OK : name_file(deletes->path, err);
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_binding binding = bind_positions(deletes->referenced_path == NULL, arena);
    struct ice_reader *reader = NULL;
    struct weir_batch *batch = NULL;
    int64_t row = 0;
    enum weir_rc rc = weir__ice_reader_create(files, table, &binding, deletes, (struct ice_read_range){0}, &reader, err);
    while (rc == WEIR_OK && (rc = weir__ice_read(reader, &batch, &row, err)) == WEIR_OK) {
        mark_batch(batch, marking);
        weir_batch_unref(batch);
    }
    weir__ice_reader_destroy(reader);
    weir_schema_unref(binding.columns);
    weir_arena_destroy(arena);
    if (rc == WEIR_DATA) {
        rc = err->rc = WEIR_CORRUPT;
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}
