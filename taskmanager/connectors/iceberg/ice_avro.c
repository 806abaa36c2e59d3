#include "taskmanager/connectors/iceberg/ice_avro.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "taskmanager/formats/avro/avro_blocks.h"

enum {
    BLOCK_BYTES = 1 << 20,
    RECORD_BYTES_MAX = 64 << 20, /* decoded */
    DATUMS_FOR_EACH_BYTE = 8,    /* a datum may take no bytes, so they alone do not bound the work */
    DATUMS_MIN = 1024,
};

/* --- bytes as a file --- */

static enum weir_rc read_memory(struct weir_fs_file *file, uint64_t offset, void *to, size_t bytes_max, size_t *out_bytes,
                                struct weir_error *err)
{
    (void)err;
    struct weir_slice bytes = ((struct ice_memory_file *)file)->bytes;
    *out_bytes = offset >= bytes.len ? 0 : bytes.len - offset < bytes_max ? bytes.len - offset : bytes_max;
    if (*out_bytes > 0) {
        memcpy(to, bytes.data + offset, *out_bytes);
    }
    return WEIR_OK;
}

static enum weir_rc size_of_memory(struct weir_fs_file *file, uint64_t *out_bytes, struct weir_error *err)
{
    (void)err;
    *out_bytes = ((struct ice_memory_file *)file)->bytes.len;
    return WEIR_OK;
}

struct ice_memory_file weir__ice_memory_file(struct weir_slice bytes)
{
    static const struct weir_fs_ops ops = {.pread = read_memory, .size = size_of_memory};
    return (struct ice_memory_file){.file.ops = &ops, .bytes = bytes};
}

/* --- reading --- */

const struct ice_datum *weir__ice_datum_field(const struct ice_datum *record, int32_t id, const char *name)
{
    for (size_t i = 0; record != NULL && record->schema->kind == WEIR_AVRO_RECORD && i < record->count; i++) {
        const struct weir_avro_member *member = &record->schema->members[i];
        if (member->id == id || (member->id < 0 && strcmp(member->name, name) == 0)) {
            return record->items[i].schema->kind == WEIR_AVRO_NULL ? NULL : &record->items[i];
        }
    }
    return NULL;
}

struct decoder {
    struct weir_reader in; /* `failed` also stands for a wrong value */
    struct weir_arena *arena;
    uint64_t datums_left;
};

static struct ice_datum *make_items(struct decoder *decoder, uint64_t count)
{
    if (count > decoder->datums_left || weir_arena_used_bytes(decoder->arena) + count * sizeof(struct ice_datum) > RECORD_BYTES_MAX) {
        decoder->in.failed = true;
        return NULL;
    }
    decoder->datums_left -= count;
    return weir_arena_alloc(decoder->arena, (count + 1) * sizeof(struct ice_datum));
}

static void decode(struct decoder *decoder, const struct weir_avro_schema *schema, uint32_t depth, struct ice_datum *datum);

static void decode_items(struct decoder *decoder, uint32_t depth, struct ice_datum *datum)
{
    struct weir_reader *in = &decoder->in;
    bool is_map = datum->schema->kind == WEIR_AVRO_MAP;
    size_t room = 0;
    for (int64_t announced; (announced = weir_avro_read_long(in)) != 0;) {
        if (announced < 0) {
            (void)weir_avro_read_long(in); /* the bytes of these items */
        }
        uint64_t count = announced < 0 ? -(uint64_t)announced : (uint64_t)announced;
        if (count > room - datum->count) {
            room = count > decoder->datums_left ? SIZE_MAX : 2 * datum->count + count;
            struct ice_datum *items = make_items(decoder, room);
            if (items == NULL) {
                return;
            }
            datum->items = datum->count > 0 ? memcpy(items, datum->items, datum->count * sizeof(*items)) : items;
        }
        for (; count > 0 && !in->failed; count--) {
            if (is_map) {
                (void)weir_read_raw(in, (size_t)weir_avro_read_long(in));
            }
            decode(decoder, datum->schema->members[0].schema, depth, &datum->items[datum->count++]);
        }
    }
    datum->count = is_map ? 0 : datum->count;
}

static void decode(struct decoder *decoder, const struct weir_avro_schema *schema, uint32_t depth, struct ice_datum *datum)
{
    struct weir_reader *in = &decoder->in;
    *datum = (struct ice_datum){.schema = schema, .items = NULL, .count = 0};
    in->failed = in->failed || depth > WEIR_AVRO_DEPTH_MAX;
    if (in->failed) {
        return;
    }
    switch (schema->kind) {
    case WEIR_AVRO_NULL:
        break;
    case WEIR_AVRO_BOOLEAN:
        datum->number = weir_read_u8(in) != 0;
        break;
    case WEIR_AVRO_INT:
    case WEIR_AVRO_LONG:
    case WEIR_AVRO_ENUM:
        datum->number = weir_avro_read_long(in);
        break;
    case WEIR_AVRO_FLOAT:
        datum->real = (union weir_avro_real){.u32 = weir_read_u32(in)}.f32;
        break;
    case WEIR_AVRO_DOUBLE:
        datum->real = (union weir_avro_real){.u64 = weir_read_u64(in)}.f64;
        break;
    case WEIR_AVRO_BYTES:
    case WEIR_AVRO_STRING:
    case WEIR_AVRO_FIXED:
        datum->bytes = weir_read_raw(in, schema->kind == WEIR_AVRO_FIXED ? schema->fixed_bytes : (size_t)weir_avro_read_long(in));
        break;
    case WEIR_AVRO_RECORD:
        datum->items = make_items(decoder, schema->count);
        for (; !in->failed && datum->count < schema->count; datum->count++) {
            decode(decoder, schema->members[datum->count].schema, depth + 1, &datum->items[datum->count]);
        }
        break;
    case WEIR_AVRO_ARRAY:
    case WEIR_AVRO_MAP:
        decode_items(decoder, depth + 1, datum);
        break;
    case WEIR_AVRO_UNION: {
        uint64_t branch = (uint64_t)weir_avro_read_long(in);
        in->failed = in->failed || branch >= schema->count;
        if (!in->failed) {
            decode(decoder, schema->members[branch].schema, depth + 1, datum);
        }
        break;
    }
    }
}

static enum weir_rc walk_block(const struct weir_avro_schema *schema, struct weir_slice content, uint64_t records, ice_record_fn *each,
                               void *ctx, struct weir_error *err)
{
    struct decoder decoder = {
        .in = weir_reader(content), .arena = weir_arena_create(0), .datums_left = content.len * DATUMS_FOR_EACH_BYTE + DATUMS_MIN};
    enum weir_rc rc = WEIR_OK;
    for (; rc == WEIR_OK && records > 0 && !decoder.in.failed; records--) {
        struct ice_datum record;
        weir_arena_reset(decoder.arena);
        decode(&decoder, schema, 0, &record);
        rc = decoder.in.failed ? WEIR_OK : each(ctx, &record, err);
    }
    weir_arena_destroy(decoder.arena);
    if (rc == WEIR_OK && (decoder.in.failed || decoder.in.rest.len > 0)) {
        return weir_error_set(err, WEIR_CORRUPT, "a block of the Avro file is damaged");
    }
    return rc;
}

enum weir_rc weir__ice_avro_walk(struct weir_slice bytes, struct weir_mem *mem, ice_record_fn *each, void *ctx, struct weir_error *err)
{
    struct ice_memory_file memory = weir__ice_memory_file(bytes);
    struct weir_arena *arena = weir_arena_create(0);
    struct avro_blocks blocks;
    enum weir_rc rc = weir__avro_blocks_init(&blocks, &memory.file, mem, arena, err);
    if (rc == WEIR_INVALID) {
        rc = weir_error_set(err, WEIR_CORRUPT, "this is no Avro file, or it is encrypted, or its schema is damaged");
    }
    while (rc == WEIR_OK) {
        uint64_t records = 0;
        struct weir_slice content;
        rc = weir__avro_blocks_next(&blocks, UINT64_MAX, 0, &records, &content, err);
        if (rc == WEIR_END) {
            rc = WEIR_OK;
            break;
        }
        rc = rc == WEIR_OK ? walk_block(blocks.schema, content, records, each, ctx, err) : rc;
    }
    weir__avro_blocks_fini(&blocks);
    weir_arena_destroy(arena);
    return rc;
}

/* --- writing --- */

static void put_pair(struct ice_pair pair, struct weir_buf *out)
{
    weir_avro_put_bytes(out, weir_slice_str(pair.key));
    weir_avro_put_bytes(out, weir_slice_str(pair.value));
}

struct ice_avro_writer weir__ice_avro_begin(const char *schema, struct ice_pairs metadata, const char *name, struct weir_buf *out)
{
    struct ice_avro_writer writer = {.out = out,
                                     .marker = {weir_hash_bytes(name, strlen(name), 1), weir_hash_bytes(name, strlen(name), 2)}};
    _Static_assert(sizeof(writer.marker) == AVRO_MARKER_BYTES, "the marker is two words");
    weir_assert(out->len == 0);
    weir_buf_put_str(out, AVRO_MAGIC);
    weir_avro_put_long(out, metadata.count + 2);
    put_pair((struct ice_pair){"avro.schema", schema}, out);
    put_pair((struct ice_pair){"avro.codec", "deflate"}, out);
    for (uint32_t i = 0; i < metadata.count; i++) {
        put_pair(metadata.items[i], out);
    }
    weir_avro_put_long(out, 0);
    weir_buf_put(out, writer.marker, sizeof(writer.marker));
    return writer;
}

static void end_block(struct ice_avro_writer *writer)
{
    size_t bytes = avro_codec_room(writer->block.len);
    uint8_t *packed = weir_malloc(bytes);
    enum weir_rc rc = weir__avro_codec_find(weir_slice_str("deflate"))->pack(weir_buf_slice(&writer->block), packed, &bytes);
    weir_assert(rc == WEIR_OK);
    weir_avro_put_long(writer->out, writer->records);
    weir_avro_put_bytes(writer->out, weir_slice(packed, bytes));
    weir_buf_put(writer->out, writer->marker, sizeof(writer->marker));
    weir_free(packed);
    weir_buf_clear(&writer->block);
    writer->records = 0;
}

void weir__ice_avro_end_record(struct ice_avro_writer *writer)
{
    writer->records++;
    if (writer->block.len >= BLOCK_BYTES) {
        end_block(writer);
    }
}

void weir__ice_avro_finish(struct ice_avro_writer *writer)
{
    if (writer->records > 0) {
        end_block(writer);
    }
    weir_buf_fini(&writer->block);
}
