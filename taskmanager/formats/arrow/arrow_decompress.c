#include "taskmanager/formats/arrow/arrow_decompress.h"

#include "common/base/assert.h"
#include "taskmanager/formats/arrow/arrow_numbers.h"

#include <lz4frame.h>
#include <zstd.h>

enum { RATIO_MAX = 1 << 15 }; /* Zstandard needs 4 bytes for a block of 128 KiB, and LZ4 needs more */

struct buffer {
    struct weir_slice stored;
    uint64_t content_bytes;
    bool is_compressed;
};

/* A buffer that is not empty begins with the size of its content, or with -1 if the writer left it
 * uncompressed. Returns false if the buffer is damaged. */
static bool find_buffer(struct weir_arrow_body body, size_t entry, struct buffer *out_buffer)
{
    uint64_t offset = weir_le_get_u64(body.buffers.data + entry);
    uint64_t bytes = weir_le_get_u64(body.buffers.data + entry + 8);
    if (offset > body.bytes.len || bytes > body.bytes.len - offset) {
        return false;
    }
    struct weir_reader reader = weir_reader(weir_slice(body.bytes.data + offset, bytes));
    uint64_t declared = bytes > 0 ? weir_read_u64(&reader) : 0;
    *out_buffer = (struct buffer){.stored = reader.rest,
                                  .content_bytes = declared == UINT64_MAX ? reader.rest.len : declared,
                                  .is_compressed = declared != UINT64_MAX && declared != 0};
    return !reader.failed && out_buffer->content_bytes / RATIO_MAX <= reader.rest.len;
}

static enum weir_rc report_damage(struct weir_error *err)
{
    return weir_error_set(err, WEIR_CORRUPT, "a compressed buffer of an Arrow batch is damaged");
}

enum weir_rc weir__arrow_decompressed_bytes(struct weir_arrow_body body, uint64_t *out_bytes, struct weir_error *err)
{
    uint64_t total = 0;
    for (size_t entry = 0; entry < body.buffers.len; entry += ARROW_PAIR_BYTES) {
        struct buffer buffer;
        if (!find_buffer(body, entry, &buffer) || total / RATIO_MAX > body.bytes.len) {
            return report_damage(err);
        }
        total += buffer.content_bytes;
    }
    *out_bytes = body.buffers.len + total;
    return WEIR_OK;
}

static bool decompress_buffer(uint64_t codec, struct buffer buffer, uint8_t *to)
{
    if (!buffer.is_compressed) {
        memcpy(to, buffer.stored.data, buffer.content_bytes);
        return true;
    }
    if (codec == ARROW_ZSTD) {
        return ZSTD_decompress(to, buffer.content_bytes, buffer.stored.data, buffer.stored.len) == buffer.content_bytes;
    }
    LZ4F_dctx *context = NULL;
    size_t created = LZ4F_createDecompressionContext(&context, LZ4F_VERSION);
    weir_assert(!LZ4F_isError(created));
    size_t written = buffer.content_bytes;
    size_t missing = LZ4F_decompress(context, to, &written, buffer.stored.data, &buffer.stored.len, NULL);
    (void)LZ4F_freeDecompressionContext(context);
    return missing == 0 && written == buffer.content_bytes;
}

enum weir_rc weir__arrow_decompress(struct weir_flatbuf *flat, size_t compression, struct weir_arrow_body *body, uint8_t *memory,
                                    struct weir_error *err)
{
    uint64_t codec = weir__flatbuf_number(flat, compression, ARROW_COMPRESSION_CODEC, 1, ARROW_LZ4_FRAME);
    if (codec > ARROW_ZSTD || weir__flatbuf_number(flat, compression, ARROW_COMPRESSION_METHOD, 1, 0) != 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "the Arrow file has an unknown compression; write it with LZ4, Zstandard or none");
    }
    uint8_t *content = memory + body->buffers.len;
    size_t offset = 0;
    for (size_t entry = 0; entry < body->buffers.len; entry += ARROW_PAIR_BYTES) {
        struct buffer buffer;
        if (!find_buffer(*body, entry, &buffer) || !decompress_buffer(codec, buffer, content + offset)) {
            return report_damage(err);
        }
        weir_le_put_u64(memory + entry, offset);
        weir_le_put_u64(memory + entry + 8, buffer.content_bytes);
        offset += buffer.content_bytes;
    }
    *body = (struct weir_arrow_body){.bytes = weir_slice(content, offset), .buffers = weir_slice(memory, body->buffers.len)};
    return WEIR_OK;
}
