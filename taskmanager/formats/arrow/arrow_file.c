/*
 * The format "arrow": Arrow IPC streams and files. A stream is read message by message. A file is read
 * through its footer, because some writers, such as Polars, put no valid stream in front of it. A
 * batch belongs to the range in which its message begins.
 */
#include "common/data/type_parts.h"
#include "taskmanager/formats/arrow/arrow_decode.h"
#include "taskmanager/formats/arrow/arrow_decompress.h"
#include "taskmanager/formats/arrow/arrow_numbers.h"
#include "taskmanager/formats/bulk_format.h"

#include <inttypes.h>

enum { HEADER_BYTES_MAX = 16 << 20, MAGIC_BYTES = 6 };

static const char magic[] = "ARROW1"; /* begins and ends a file */

struct arrow_reader {
    struct weir_bulk_file file;
    struct weir_bulk_range range;
    uint64_t file_bytes;
    uint64_t next_offset; /* of the next message */
    bool has_footer;
    struct weir_slice blocks; /* the footer's entries for the batches that are still to be read */
    struct weir_buf header, body, decompressed;
    uint64_t body_charge_bytes, decompressed_charge_bytes;
    uint64_t batch_bytes; /* of the current batch, uncompressed */
    struct weir_arena *arena;
    struct weir_type_scope *types;
    struct weir_arrow_array root;
    uint32_t *sources; /* for each of the part's columns, its index in the file */
    struct weir_arrow_decoder decoder;
    uint64_t batch_begin, batch_end, row; /* numbers of the file's rows */
    bool is_cautious;                     /* the batch has had a bad row, so its rest is read row by row */
};

struct message {
    struct weir_flatbuf flat;
    size_t header;
    uint64_t offset, body_bytes;
};

static enum weir_rc read_bytes(struct arrow_reader *reader, uint64_t offset, size_t bytes, struct weir_buf *out, struct weir_error *err)
{
    weir_buf_clear(out);
    uint8_t *to = weir_buf_reserve(out, bytes + 1);
    if (bytes > 0 && weir_fs_pread(reader->file.file, offset, to, bytes, &out->len, err) != WEIR_OK) {
        return err->rc;
    }
    return out->len == bytes ? WEIR_OK
                             : weir_error_set(err, WEIR_CORRUPT, "the Arrow file is truncated at byte %" PRIu64, offset + out->len);
}

/* Reads the next message's header, and skips its body. END. */
static enum weir_rc read_message(struct arrow_reader *reader, uint64_t kind, struct message *message, struct weir_error *err)
{
    uint64_t offset = reader->next_offset;
    if (offset == reader->file_bytes) {
        return WEIR_END;
    }
    if (read_bytes(reader, offset, ARROW_PREFIX_BYTES, &reader->header, err) != WEIR_OK) {
        return err->rc;
    }
    uint32_t header_bytes = weir_le_get_u32(reader->header.data + 4);
    if (weir_le_get_u32(reader->header.data) != ARROW_CONTINUATION || header_bytes > HEADER_BYTES_MAX) {
        return weir_error_set(err, WEIR_CORRUPT, "expected a message of an Arrow IPC stream at byte %" PRIu64, offset);
    }
    if (header_bytes == 0) {
        return WEIR_END;
    }
    if (read_bytes(reader, offset + ARROW_PREFIX_BYTES, header_bytes, &reader->header, err) != WEIR_OK) {
        return err->rc;
    }
    *message = (struct message){.flat.bytes = weir_buf_slice(&reader->header), .offset = offset};
    size_t root = weir__flatbuf_follow(&message->flat, 0);
    message->header = weir__flatbuf_object(&message->flat, root, ARROW_MESSAGE_HEADER);
    message->body_bytes = weir__flatbuf_number(&message->flat, root, ARROW_MESSAGE_BODY_BYTES, 8, 0);
    reader->next_offset += ARROW_PREFIX_BYTES + header_bytes + message->body_bytes;
    if (weir__flatbuf_number(&message->flat, root, ARROW_MESSAGE_KIND, 1, 0) != kind || message->body_bytes > reader->file_bytes ||
        reader->next_offset > reader->file_bytes) {
        return weir_error_set(err, WEIR_CORRUPT, "the Arrow message at byte %" PRIu64 " is damaged or truncated", offset);
    }
    return WEIR_OK;
}

static enum weir_rc read_footer(struct arrow_reader *reader, struct weir_error *err)
{
    enum { TRAILER_BYTES = 4 + MAGIC_BYTES };
    uint64_t end = reader->file_bytes > TRAILER_BYTES ? reader->file_bytes - TRAILER_BYTES : 0;
    if (read_bytes(reader, end, TRAILER_BYTES, &reader->header, err) != WEIR_OK) {
        return err->rc;
    }
    uint32_t bytes = weir_le_get_u32(reader->header.data);
    if (memcmp(reader->header.data + 4, magic, MAGIC_BYTES) != 0 || bytes > end) {
        return weir_error_set(err, WEIR_CORRUPT, "the Arrow file has no footer; it is truncated, or its writer has not closed it");
    }
    if (bytes > HEADER_BYTES_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "the footer of the Arrow file exceeds %d MiB; write larger batches", HEADER_BYTES_MAX >> 20);
    }
    if (read_bytes(reader, end - bytes, bytes, &reader->header, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_flatbuf flat = {.bytes = weir_buf_slice(&reader->header)};
    size_t footer = weir__flatbuf_follow(&flat, 0);
    size_t schema = weir__flatbuf_object(&flat, footer, ARROW_FOOTER_SCHEMA);
    flat.failed |= schema == 0;
    reader->blocks = weir_arena_slice(reader->arena, weir__flatbuf_vector(&flat, footer, ARROW_FOOTER_BATCHES, ARROW_BLOCK_BYTES));
    return weir__arrow_read_schema(&flat, schema, reader->arena, &reader->root, err);
}

static enum weir_rc read_schema(struct arrow_reader *reader, struct weir_error *err)
{
    if (weir_fs_size(reader->file.file, &reader->file_bytes, err) != WEIR_OK ||
        read_bytes(reader, 0, ARROW_PREFIX_BYTES, &reader->header, err) != WEIR_OK) {
        return err->rc;
    }
    reader->has_footer = memcmp(reader->header.data, magic, MAGIC_BYTES) == 0;
    if (reader->has_footer) {
        return read_footer(reader, err);
    }
    struct message message = {0};
    enum weir_rc rc = read_message(reader, ARROW_HEADER_SCHEMA, &message, err);
    if (rc != WEIR_OK) {
        return rc == WEIR_END ? weir_error_set(err, WEIR_CORRUPT, "the Arrow file has no schema") : rc;
    }
    return weir__arrow_read_schema(&message.flat, message.header, reader->arena, &reader->root, err);
}

static enum weir_rc match_columns(struct arrow_reader *reader, struct weir_error *err)
{
    const struct weir_record_part *part = reader->file.part;
    reader->sources = weir_arena_zalloc(reader->arena, part->ncolumns * sizeof(*reader->sources));
    for (uint32_t i = 0; i < part->ncolumns; i++) {
        const struct weir_field *column = weir_schema_field(part->table.schema, i);
        uint32_t source = 0;
        while (source < reader->root.nchildren && strcmp(reader->root.children[source].field.name, column->name) != 0) {
            source++;
        }
        if (source == reader->root.nchildren) {
            return weir_error_set(err, WEIR_INVALID, "the file has no column \"%s\"; DESCRIBE 'PATH' lists its columns", column->name);
        }
        if (!weir__arrow_fits(&reader->root.children[source], column->type)) {
            return weir_error_set(err, WEIR_INVALID, "column \"%s\" is %s in the file, but %s in the table; declare the file's type",
                                  column->name, weir_type_text(reader->root.children[source].field.type).text,
                                  weir_type_text(column->type).text);
        }
        reader->sources[i] = source;
    }
    return WEIR_OK;
}

static void reader_destroy(struct weir_bulk_reader *base)
{
    struct arrow_reader *reader = (struct arrow_reader *)base;
    weir_mem_uncharge(reader->file.mem, reader->body_charge_bytes + reader->decompressed_charge_bytes);
    weir__arrow_decoder_fini(&reader->decoder);
    weir_buf_fini(&reader->header);
    weir_buf_fini(&reader->body);
    weir_buf_fini(&reader->decompressed);
    weir_type_scope_destroy(reader->types);
    weir_arena_destroy(reader->arena);
    weir_free(reader);
}

static enum weir_rc reader_create(struct weir_bulk_file file, struct weir_bulk_range range, struct weir_bulk_reader **out_reader,
                                  struct weir_error *err)
{
    struct arrow_reader *reader = weir_malloc(sizeof(*reader));
    *reader = (struct arrow_reader){.file = file,
                                    .range = range,
                                    .arena = weir_arena_create(0),
                                    .types = weir_type_scope_begin(),
                                    .decoder = {.losses = file.losses, .value_bytes_max = range.row_bytes_max},
                                    .row = range.first_row};
    enum weir_rc rc = read_schema(reader, err);
    weir_type_scope_end(reader->types);
    if (rc != WEIR_OK || match_columns(reader, err) != WEIR_OK) {
        reader_destroy((struct weir_bulk_reader *)reader);
        return err->rc;
    }
    *out_reader = (struct weir_bulk_reader *)reader;
    return WEIR_OK;
}

/* END: the range has no further batch. */
static enum weir_rc read_batch_header(struct arrow_reader *reader, struct message *message, struct weir_error *err)
{
    if (!reader->has_footer) {
        return reader->next_offset < reader->range.end ? read_message(reader, ARROW_HEADER_BATCH, message, err) : WEIR_END;
    }
    if (reader->blocks.len == 0) {
        return WEIR_END;
    }
    uint64_t offset = weir_le_get_u64(reader->blocks.data);
    bool is_in_order = offset >= reader->next_offset && offset < reader->file_bytes;
    if (is_in_order && offset >= reader->range.end) {
        return WEIR_END;
    }
    reader->next_offset = offset;
    reader->blocks = weir_slice(reader->blocks.data + ARROW_BLOCK_BYTES, reader->blocks.len - ARROW_BLOCK_BYTES);
    enum weir_rc rc = is_in_order ? read_message(reader, ARROW_HEADER_BATCH, message, err) : WEIR_END;
    if (rc == WEIR_END) {
        return weir_error_set(err, WEIR_CORRUPT, "the Arrow footer lists a batch at byte %" PRIu64 " that is missing or out of order",
                              offset);
    }
    return rc;
}

/* Raises a buffer's charge to `bytes`. Buffers never shrink. */
static enum weir_rc raise_charge(struct weir_mem *mem, uint64_t *charge_bytes, uint64_t bytes, struct weir_error *err)
{
    if (bytes <= *charge_bytes) {
        return WEIR_OK;
    }
    if (!weir_mem_try_charge(mem, bytes - *charge_bytes)) {
        return weir_error_set(
            err, WEIR_LIMIT,
            "an Arrow batch of %" PRIu64 " bytes does not fit in memory; write smaller batches, or raise taskmanager.memory.size", bytes);
    }
    *charge_bytes = bytes;
    return WEIR_OK;
}

static enum weir_rc load_body(struct arrow_reader *reader, struct message *message, struct weir_error *err)
{
    if (raise_charge(reader->file.mem, &reader->body_charge_bytes, message->body_bytes, err) != WEIR_OK ||
        read_bytes(reader, reader->next_offset - message->body_bytes, message->body_bytes, &reader->body, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_arrow_body body = {.bytes = weir_buf_slice(&reader->body),
                                   .buffers = weir__flatbuf_vector(&message->flat, message->header, ARROW_BATCH_BUFFERS, ARROW_PAIR_BYTES)};
    size_t compression = weir__flatbuf_object(&message->flat, message->header, ARROW_BATCH_COMPRESSION);
    if (compression != 0) {
        uint64_t bytes = 0;
        if (weir__arrow_decompressed_bytes(body, &bytes, err) != WEIR_OK ||
            raise_charge(reader->file.mem, &reader->decompressed_charge_bytes, bytes, err) != WEIR_OK ||
            weir__arrow_decompress(&message->flat, compression, &body, weir_buf_reserve(&reader->decompressed, bytes + 1), err) !=
                WEIR_OK) {
            return err->rc;
        }
    }
    reader->batch_bytes = body.bytes.len;
    return weir__arrow_bind(&reader->root, &message->flat, message->header, body, err);
}

/* Loads the batch that has the next row. END. */
static enum weir_rc load_batch(struct arrow_reader *reader, struct weir_error *err)
{
    struct message message = {0};
    while (reader->row >= reader->batch_end) {
        enum weir_rc rc = read_batch_header(reader, &message, err);
        if (rc != WEIR_OK) {
            return rc;
        }
        uint64_t rows = weir__flatbuf_number(&message.flat, message.header, ARROW_BATCH_ROWS, 8, 0);
        if (rows > INT32_MAX || message.flat.failed) {
            return weir_error_set(err, WEIR_CORRUPT, "the Arrow batch at byte %" PRIu64 " has no valid number of rows", message.offset);
        }
        reader->batch_begin = reader->batch_end;
        reader->batch_end += rows;
        if (message.offset < reader->range.start && reader->row < reader->batch_end) {
            reader->row = reader->batch_end;
        }
    }
    reader->is_cautious = false;
    return load_body(reader, &message, err);
}

/* DATA: the rows before a bad one were added, and the bad one was skipped. */
static enum weir_rc add_rows(struct arrow_reader *reader, uint32_t count, struct weir_batch_builder *builder, struct weir_error *err)
{
    const struct weir_record_part *part = reader->file.part;
    uint32_t good = count;
    for (uint32_t i = 0; i < part->ncolumns; i++) {
        const struct weir_arrow_array *array = &reader->root.children[reader->sources[i]];
        good = weir__arrow_decode(&reader->decoder, array, reader->row - reader->batch_begin, good, &builder->cols[part->columns[i]],
                                  builder->nrows);
        if (reader->decoder.problem != NULL) {
            (void)weir_error_set(err, WEIR_DATA, "column \"%s\": %s", array->field.name, reader->decoder.problem);
        }
    }
    for (uint32_t i = good; i < count; i++) {
        weir_batch_builder_undo_row(builder, builder->nrows + i);
    }
    builder->nrows += good;
    reader->row += good + (good < count);
    reader->is_cautious |= good < count;
    return good < count ? WEIR_DATA : WEIR_OK;
}

static enum weir_rc read_rows(struct weir_bulk_reader *base, struct weir_batch_builder *builder, uint64_t *next_row, struct weir_error *err)
{
    enum { STEP_ROWS_MAX = 512 }; /* views can repeat a long string, so the builder's size is checked often */
    struct arrow_reader *reader = (struct arrow_reader *)base;
    enum weir_rc rc = reader->row < reader->batch_end ? WEIR_OK : load_batch(reader, err);
    for (bool has_room = true; rc == WEIR_OK && has_room && reader->row < reader->batch_end;) {
        uint64_t count = reader->is_cautious ? 1 : WEIR_BATCH_BYTES_MAX * reader->root.length / (reader->batch_bytes + 1) + 1;
        const uint64_t limits[] = {STEP_ROWS_MAX, reader->batch_end - reader->row, builder->nrows_max - builder->nrows};
        for (size_t i = 0; i < sizeof(limits) / sizeof(limits[0]); i++) {
            count = limits[i] < count ? limits[i] : count;
        }
        rc = add_rows(reader, (uint32_t)count, builder, err);
        has_room = builder->nrows < builder->nrows_max && weir_batch_builder_bytes(builder) < WEIR_BATCH_BYTES_MAX;
    }
    *next_row = reader->row;
    return rc;
}

static enum weir_rc describe(struct weir_bulk_file file, struct weir_arena *arena, const struct weir_field **out_columns,
                             uint32_t *out_count, struct weir_error *err)
{
    struct arrow_reader reader = {.file = file, .arena = arena};
    enum weir_rc rc = read_schema(&reader, err);
    weir_buf_fini(&reader.header);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct weir_field *columns = weir_arena_alloc(arena, reader.root.nchildren * sizeof(*columns));
    for (uint32_t i = 0; i < reader.root.nchildren; i++) {
        columns[i] = reader.root.children[i].field;
    }
    *out_columns = columns;
    *out_count = reader.root.nchildren;
    return WEIR_OK;
}

/* The table's check refuses sinks, so there is no writer. */
const struct weir_bulk_format weir__arrow_file_format = {
    .name = "arrow",
    .reader_create = reader_create,
    .reader_destroy = reader_destroy,
    .read = read_rows,
    .describe = describe,
};
