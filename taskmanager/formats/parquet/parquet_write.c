/* Writes Parquet files, with the encodings that old readers know too. */
#include "taskmanager/formats/parquet/parquet.h"

#include "common/base/assert.h"
#include "common/base/cause.h"
#include "common/base/config.h"
#include "common/base/vec.h"
#include "common/catalog/connector_desc.h"
#include "common/data/nested.h"
#include "taskmanager/formats/parquet/parquet_types.h"

#include <strings.h>

/* Ending a row group takes the library up to so many times its size. */
enum { GROUP_MEMORY_FACTOR = 8, PAGE_BYTES = 256 << 10 };

/* The entries that a leaf gets from the present batch. */
struct leaf {
    struct weir_parquet_type stored;
    bool has_dictionary;
    struct weir_buf values, definitions, repetitions;
};

struct weir_bulk_writer {
    struct weir_parquet_use use;
    struct weir_bulk_file file;
    FILE *stream;
    carquet_schema_t *schema;
    carquet_writer_t *library;
    struct leaf *leaves;
    size_t nleaves, leaves_cap;
    uint64_t group_bytes, group_bytes_max;
};

static bool has_null_key(const struct weir_value *value)
{
    if (value->is_null || !weir_type_is_nested(value->type.id)) {
        return false;
    }
    struct weir_nested items = weir_nested_open(value->u.str);
    for (uint32_t i = 0; i < items.count; i++) {
        struct weir_value item = weir_item_value(weir_nested_item(&items, i), weir_nested_item_type(value->type, i));
        if ((item.is_null && i % 2 == 0 && weir_type_is_map(value->type.id)) || has_null_key(&item)) {
            return true;
        }
    }
    return false;
}

enum weir_rc weir__parquet_check_rows(const struct weir_batch *batch, struct weir_error *err)
{
    const uint16_t *sel = weir_batch_sel(batch);
    for (uint32_t column = 0; column < batch->ncols; column++) {
        for (uint32_t i = 0; weir_type_is_nested(batch->cols[column].type.id) && i < weir_batch_rows(batch); i++) {
            struct weir_value value = weir_value_get(&batch->cols[column], sel == NULL ? i : sel[i]);
            if (has_null_key(&value)) {
                return weir_error_set(err, WEIR_DATA, "column \"%s\" has a MAP with the key NULL, which Parquet cannot hold",
                                      weir_schema_field(batch->schema, column)->name);
            }
        }
    }
    return WEIR_OK;
}

/* --- the schema: outside a lake, everything but the key of a MAP is optional --- */

/* What a file has beyond a value's type. `lake` is NULL outside a lake. */
struct shape {
    bool is_required;
    const struct weir_bulk_field *lake;
};

static struct shape shape_of(const struct weir_bulk_field *fields, uint32_t i, bool is_key)
{
    return fields == NULL ? (struct shape){.is_required = is_key} : (struct shape){is_key || fields[i].is_required, &fields[i]};
}

static struct shape shape_of_part(struct shape whole, struct weir_type type, uint32_t i)
{
    return shape_of(whole.lake == NULL ? NULL : whole.lake->parts, i, i == 0 && weir_type_is_map(type.id));
}

static struct weir_parquet_type stored_type_of(struct weir_type type, const struct weir_bulk_field *lake)
{
    struct weir_parquet_type stored = weir__parquet_type_for(lake == NULL ? type : lake->stored);
    if (lake != NULL && lake->fixed_bytes > 0) {
        stored.physical = CARQUET_PHYSICAL_FIXED_LEN_BYTE_ARRAY;
        stored.length = (int32_t)lake->fixed_bytes;
        stored.logical.id = lake->is_uuid ? CARQUET_LOGICAL_UUID : stored.logical.id;
    }
    return stored;
}

static bool add_element(struct weir_bulk_writer *writer, struct weir_field field, struct shape shape, int32_t parent);

static bool add_field(struct weir_bulk_writer *writer, struct weir_field field, struct shape shape, int32_t parent)
{
    int32_t element = carquet_schema_num_elements(writer->schema);
    bool added = add_element(writer, field, shape, parent);
    if (added && shape.lake != NULL) {
        carquet_schema_set_field_id(writer->schema, element, shape.lake->id);
    }
    return added;
}

static bool add_element(struct weir_bulk_writer *writer, struct weir_field field, struct shape shape, int32_t parent)
{
    carquet_field_repetition_t repetition = shape.is_required ? CARQUET_REPETITION_REQUIRED : CARQUET_REPETITION_OPTIONAL;
    struct weir_type type = field.type;
    if (!weir_type_is_nested(type.id)) {
        struct weir_parquet_type stored = stored_type_of(type, shape.lake);
        writer->leaves = weir_vec_grow(writer->leaves, &writer->leaves_cap, sizeof(*writer->leaves), writer->nleaves + 1);
        writer->leaves[writer->nleaves++] =
            (struct leaf){.stored = stored, .has_dictionary = shape.lake != NULL && shape.lake->is_constant};
        return carquet_schema_add_column(writer->schema, field.name, stored.physical,
                                         stored.logical.id == CARQUET_LOGICAL_UNKNOWN ? NULL : &stored.logical, repetition,
                                         stored.length, parent) == CARQUET_OK;
    }
    bool is_map = weir_type_is_map(type.id);
    int32_t group = is_map                     ? carquet_schema_add_map_group(writer->schema, field.name, repetition, parent)
                    : type.id == WEIR_TYPE_ROW ? carquet_schema_add_group(writer->schema, field.name, repetition, parent)
                                               : carquet_schema_add_list_group(writer->schema, field.name, repetition, parent);
    bool added = group >= 0;
    for (uint32_t i = 0; added && i < type.parts->count; i++) {
        struct weir_field part = type.parts->fields[i];
        if (type.id != WEIR_TYPE_ROW) {
            part.name = !is_map ? "element" : i == 0 ? "key" : "value";
        }
        added = add_field(writer, part, shape_of_part(shape, type, i), group);
    }
    return added;
}

/* --- rows --- */

struct levels {
    uint16_t definition, repetition;
    uint16_t lists; /* around the value */
};

/* This and the next function add entries to the leaves of a type, and return the leaf behind those. */
static struct leaf *add_levels(struct leaf *leaf, struct weir_type type, struct levels levels)
{
    if (!weir_type_is_nested(type.id)) {
        weir_buf_put_u16(&leaf->definitions, levels.definition);
        weir_buf_put_u16(&leaf->repetitions, levels.repetition);
        return leaf + 1;
    }
    for (uint32_t i = 0; i < type.parts->count; i++) {
        leaf = add_levels(leaf, type.parts->fields[i].type, levels);
    }
    return leaf;
}

static struct leaf *add_value(struct leaf *first, const struct weir_value *value, struct shape shape, struct levels levels)
{
    struct weir_type type = value->type;
    if (value->is_null) {
        weir_assert(!shape.is_required); /* the rows were checked */
        return add_levels(first, type, levels);
    }
    levels.definition = (uint16_t)(levels.definition + !shape.is_required);
    if (!weir_type_is_nested(type.id)) {
        weir__parquet_value_put(&first->stored, value, &first->values);
        return add_levels(first, type, levels);
    }
    struct weir_nested items = weir_nested_open(value->u.str);
    uint32_t parts = type.parts->count;
    uint32_t entries = type.id == WEIR_TYPE_ROW ? 1 : items.count / parts;
    if (entries == 0) {
        return add_levels(first, type, levels);
    }
    if (type.id != WEIR_TYPE_ROW) {
        levels.definition++;
        levels.lists++;
    }
    struct leaf *leaf = first;
    for (uint32_t entry = 0; entry < entries; entry++, levels.repetition = levels.lists) {
        leaf = first;
        for (uint32_t i = 0; i < parts; i++) {
            struct weir_value item = weir_item_value(weir_nested_item(&items, entry * parts + i), type.parts->fields[i].type);
            leaf = add_value(leaf, &item, shape_of_part(shape, type, i), levels);
        }
    }
    return leaf;
}

static carquet_status_t write_leaf(struct weir_bulk_writer *writer, int32_t number)
{
    struct leaf *leaf = &writer->leaves[number];
    bool repeats = carquet_schema_max_rep_level(writer->schema, number) > 0;
    bool has_levels = carquet_schema_max_def_level(writer->schema, number) > 0;
    (void)weir_buf_reserve(&leaf->values, 1); /* the library wants an array even without values */
    carquet_status_t status = carquet_writer_write_batch(writer->library, number, leaf->values.data,
                                                         (int64_t)(leaf->definitions.len / sizeof(int16_t)),
                                                         has_levels ? (void *)leaf->definitions.data : NULL,
                                                         repeats ? (void *)leaf->repetitions.data : NULL);
    weir_buf_fini(&leaf->values);
    weir_buf_fini(&leaf->definitions);
    weir_buf_fini(&leaf->repetitions);
    return status;
}

/* The values of a column without NULLs, all at once. False: each must be converted by itself. */
static bool add_all_values(struct leaf *leaf, const struct weir_column *col, uint32_t nrows)
{
    enum weir_type_id id = col->type.id;
    if (id == WEIR_TYPE_TIMESTAMP || id == WEIR_TYPE_TIMESTAMP_LTZ || weir__parquet_type_is_same(&leaf->stored, col->type)) {
        weir_buf_put(&leaf->values, col->values->data, (size_t)nrows * weir_type_width(id));
    } else if ((id == WEIR_TYPE_VARCHAR || id == WEIR_TYPE_VARBINARY) && leaf->stored.physical == CARQUET_PHYSICAL_BYTE_ARRAY) {
        carquet_byte_array_t *arrays = (void *)weir_buf_reserve(&leaf->values, nrows * sizeof(*arrays));
        for (uint32_t row = 0; row < nrows; row++) {
            struct weir_slice bytes = weir_column_slice(col, row);
            arrays[row] = (carquet_byte_array_t){(uint8_t *)(uintptr_t)bytes.data, (int32_t)bytes.len};
        }
        leaf->values.len = nrows * sizeof(*arrays);
    } else if (id == WEIR_TYPE_DECIMAL && leaf->stored.physical == CARQUET_PHYSICAL_INT64) {
        int64_t *numbers = (void *)weir_buf_reserve(&leaf->values, nrows * sizeof(*numbers));
        for (uint32_t row = 0; row < nrows; row++) {
            numbers[row] = (int64_t)WEIR_COLUMN_VALUES(col, const __int128)[row];
        }
        leaf->values.len = nrows * sizeof(*numbers);
    } else {
        return false;
    }
    return true;
}

/* Fills the column's leaves, and returns the leaf behind them. */
static struct leaf *add_column(struct leaf *first, const struct weir_column *col, struct shape shape, uint32_t nrows)
{
    struct leaf *end = first + 1;
    if (col->validity == NULL && add_all_values(first, col, nrows)) {
        int16_t *definitions = (void *)weir_buf_reserve(&first->definitions, nrows * sizeof(int16_t));
        for (uint32_t row = 0; row < nrows; row++) {
            definitions[row] = 1;
        }
        first->definitions.len = nrows * sizeof(int16_t);
        return end;
    }
    for (uint32_t row = 0; row < nrows; row++) {
        struct weir_value value = weir_value_get(col, row);
        end = add_value(first, &value, shape, (struct levels){0});
    }
    return end;
}

/* Ends each use of the library. Memory that is short now may be free later. */
static enum weir_rc conclude(struct weir_bulk_writer *writer, carquet_status_t status, struct weir_error *err)
{
    weir__parquet_act_for(NULL);
    if (status == CARQUET_OK && writer->use.failure.rc == WEIR_OK) {
        return WEIR_OK;
    }
    if (weir__parquet_failure(&writer->use, status, NULL, err) == WEIR_LIMIT) {
        return weir_error_because(err, WEIR_RESOURCE, WEIR_CAUSE_MEMORY,
                                  "no memory is left for a Parquet row group; raise taskmanager.memory.size");
    }
    return err->rc;
}

enum weir_rc weir__parquet_write(struct weir_bulk_writer *writer, const struct weir_batch *batch, struct weir_error *err)
{
    weir_assert(batch->sel == NULL);
    weir_assert(batch->nrows > 0);
    weir__parquet_act_for(&writer->use);
    carquet_status_t status = CARQUET_OK;
    if (writer->group_bytes > writer->group_bytes_max || writer->group_bytes > weir_mem_room(writer->use.mem) / GROUP_MEMORY_FACTOR) {
        status = carquet_writer_new_row_group(writer->library);
        writer->group_bytes = 0;
    }
    struct leaf *leaf = writer->leaves;
    for (uint32_t i = 0; status == CARQUET_OK && i < writer->file.part->ncolumns; i++) {
        const struct leaf *end = add_column(leaf, &batch->cols[writer->file.part->columns[i]], shape_of(writer->file.fields, i, false), batch->nrows);
        for (; status == CARQUET_OK && leaf < end; leaf++) {
            status = write_leaf(writer, (int32_t)(leaf - writer->leaves));
        }
    }
    writer->group_bytes += weir_batch_bytes(batch);
    return conclude(writer, status, err);
}

enum weir_rc weir__parquet_finish(struct weir_bulk_writer *writer, struct weir_error *err)
{
    weir__parquet_act_for(&writer->use);
    carquet_status_t status = carquet_writer_close(writer->library);
    writer->library = NULL;
    return conclude(writer, fflush(writer->stream) == 0 ? status : CARQUET_ERROR_FILE_WRITE, err);
}

/* --- life --- */

static ssize_t stream_on_write(void *cookie, const char *bytes, size_t len)
{
    struct weir_bulk_writer *writer = cookie;
    return weir_fs_append(writer->file.file, weir_slice(bytes, len), &writer->use.failure) == WEIR_OK ? (ssize_t)len : 0;
}

static carquet_compression_t compression_of(const struct weir_table_spec *table)
{
    const char *name = weir_connector_option(table, "parquet.compression");
    carquet_compression_t codec = CARQUET_COMPRESSION_LZ4_RAW;
    while (codec != CARQUET_COMPRESSION_UNCOMPRESSED && strcasecmp(name, carquet_compression_name(codec)) != 0) {
        codec--;
    }
    return codec;
}

static carquet_status_t open_library(struct weir_bulk_writer *writer)
{
    const struct weir_table_spec *table = &writer->file.part->table;
    carquet_error_t why = CARQUET_ERROR_INIT;
    bool has_schema = (writer->schema = carquet_schema_create(&why)) != NULL;
    for (uint32_t i = 0; has_schema && i < weir_schema_count(table->schema); i++) {
        has_schema = add_field(writer, *weir_schema_field(table->schema, i), shape_of(writer->file.fields, i, false), 0);
    }
    if (!has_schema) {
        return CARQUET_ERROR_INVALID_SCHEMA;
    }
    carquet_writer_options_t options;
    carquet_writer_options_init(&options);
    options.compression = compression_of(table);
    options.compression_level = writer->file.compression_level;
    options.row_group_size = INT64_MAX; /* weir__parquet_write ends them */
    options.page_size = PAGE_BYTES;
    options.created_by = "carquet version " CARQUET_VERSION_STRING " (build weir)";
    options.async_io = false;
    if ((writer->library = carquet_writer_create_file(writer->stream, writer->schema, &options, &why)) == NULL) {
        return why.code;
    }
    carquet_status_t status = CARQUET_OK;
    for (int32_t i = 0; status == CARQUET_OK && (size_t)i < writer->nleaves; i++) {
        carquet_physical_type_t physical = writer->leaves[i].stored.physical;
        bool is_real = physical == CARQUET_PHYSICAL_FLOAT || physical == CARQUET_PHYSICAL_DOUBLE;
        if (is_real || writer->leaves[i].has_dictionary) {
            status =
                carquet_writer_set_column_encoding(writer->library, i, is_real ? CARQUET_ENCODING_PLAIN : CARQUET_ENCODING_RLE_DICTIONARY);
        }
        /* Readers skip rows by statistics, and disagree on the order of NaN and of decimals as bytes. */
        if (status == CARQUET_OK && (is_real || physical == CARQUET_PHYSICAL_FIXED_LEN_BYTE_ARRAY)) {
            status = carquet_writer_set_column_statistics(writer->library, i, false);
        }
    }
    return status;
}

enum weir_rc weir__parquet_writer_create(struct weir_bulk_file file, struct weir_bulk_writer **out_writer, struct weir_error *err)
{
    const struct weir_table_spec *table = &file.part->table;
    int64_t group_bytes = 0;
    if (weir_config_parse_bytes(weir_slice_str(weir_connector_option(table, "parquet.block.size")), &group_bytes, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_bulk_writer *writer = weir_malloc(sizeof(*writer));
    *writer = (struct weir_bulk_writer){.file = file, .group_bytes_max = (uint64_t)group_bytes};
    weir__parquet_use_init(&writer->use, file.mem);
    writer->stream = fopencookie(writer, "w", (cookie_io_functions_t){.write = stream_on_write});
    weir_assert(writer->stream != NULL);
    weir__parquet_act_for(&writer->use);
    if (conclude(writer, open_library(writer), err) != WEIR_OK) {
        weir__parquet_writer_destroy(writer);
        return err->rc;
    }
    *out_writer = writer;
    return WEIR_OK;
}

void weir__parquet_writer_destroy(struct weir_bulk_writer *writer)
{
    carquet_writer_abort(writer->library);
    carquet_schema_free(writer->schema);
    (void)fclose(writer->stream);
    for (size_t i = 0; i < writer->nleaves; i++) {
        weir_buf_fini(&writer->leaves[i].values);
        weir_buf_fini(&writer->leaves[i].definitions);
        weir_buf_fini(&writer->leaves[i].repetitions);
    }
    weir__parquet_use_fini(&writer->use);
    weir_free(writer->leaves);
    weir_free(writer);
}
