#include "taskmanager/connectors/kafka/fetch_codec.h"

#include "common/base/assert.h"
#include "common/base/big_endian.h"

#include <limits.h>
#include <lz4frame.h>
#include <snappy-c.h>
#include <zlib.h>
#include <zstd.h>

enum {
    GZIP_CONTEXT_BYTES = 40 << 10,
    SMALL_CONTEXT_BYTES = 512 << 10, /* a context up to this size is never refused */
    SNAPPY_GROWTH_MAX = 22,          /* three bytes of Snappy stand for 64 at most */
    XERIAL_HEADER_BYTES = 16,        /* the magic and two versions */
};

static const uint8_t xerial_magic[] = {0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};

struct weir_fetch_codec {
    struct weir_mem *mem;
    enum weir_kafka_codec kind;
    struct weir_slice packed; /* what is left of the batch */
    bool begun;               /* a piece of this batch has been given */
    bool in_frame;            /* the library has read the beginning of a frame but not its end */
    bool xerial;              /* Snappy comes in the blocks of Java's library, each behind its size */
    size_t content_bytes;     /* given of this batch so far */
    size_t previous_bytes;    /* the content of the batch before */

    z_stream gzip;
    LZ4F_dctx *lz4;
    ZSTD_DCtx *zstd;
    size_t gzip_bytes, lz4_bytes, zstd_bytes; /* charged for each context; 0: there is none */
};

/* Where a piece goes, and how much of it has been written. */
struct piece {
    uint8_t *to;
    size_t room, bytes;
};

static void consume(struct weir_fetch_codec *codec, size_t bytes)
{
    weir_assert(bytes <= codec->packed.len);
    codec->packed = weir_slice(codec->packed.data + bytes, codec->packed.len - bytes);
}

/* Makes `bytes` the charge of a context. */
static enum weir_rc charge(struct weir_fetch_codec *codec, size_t *charged, size_t bytes, struct weir_error *err)
{
    if (bytes < *charged) {
        weir_mem_uncharge(codec->mem, *charged - bytes);
    } else if (bytes == *charged) {
        return WEIR_OK;
    } else if (bytes <= SMALL_CONTEXT_BYTES) {
        weir_mem_charge(codec->mem, bytes - *charged);
    } else if (!weir_mem_try_charge(codec->mem, bytes - *charged)) {
        return weir_error_set(err, WEIR_LIMIT, "it was compressed with settings that take %zu bytes of memory to unpack", bytes);
    }
    *charged = bytes;
    return WEIR_OK;
}

static void uncharge(struct weir_fetch_codec *codec, size_t *charged)
{
    weir_mem_uncharge(codec->mem, *charged);
    *charged = 0;
}

/* --- gzip --- */

static void gzip_free(struct weir_fetch_codec *codec)
{
    if (codec->gzip_bytes > 0) {
        (void)inflateEnd(&codec->gzip);
        uncharge(codec, &codec->gzip_bytes);
    }
}

static void gzip_begin_frame(struct weir_fetch_codec *codec)
{
    enum { WINDOW_BITS = 15, GZIP_ONLY = 16 };
    int rc;
    if (codec->gzip_bytes > 0) {
        rc = inflateReset(&codec->gzip);
    } else {
        codec->gzip = (z_stream){0};
        rc = inflateInit2(&codec->gzip, WINDOW_BITS + GZIP_ONLY);
        codec->gzip_bytes = GZIP_CONTEXT_BYTES;
        weir_mem_charge(codec->mem, codec->gzip_bytes);
    }
    weir_assert(rc == Z_OK);
}

static enum weir_rc gzip_step(struct weir_fetch_codec *codec, struct piece *piece, struct weir_error *err)
{
    if (!codec->in_frame) {
        gzip_begin_frame(codec);
    }
    z_stream *stream = &codec->gzip;
    stream->next_in = (Bytef *)(uintptr_t)codec->packed.data; /* zlib does not write there */
    stream->avail_in = (unsigned)codec->packed.len;
    stream->next_out = piece->to;
    stream->avail_out = piece->room > INT_MAX ? INT_MAX : (unsigned)piece->room;
    /* With Z_FINISH zlib keeps no window if all fits, and says Z_BUF_ERROR if there is more. */
    int rc = inflate(stream, Z_FINISH);
    if (rc != Z_STREAM_END && rc != Z_BUF_ERROR) {
        return weir_error_set(err, WEIR_DATA, "its gzip data are not valid (%s)", stream->msg != NULL ? stream->msg : zError(rc));
    }
    consume(codec, codec->packed.len - stream->avail_in);
    piece->bytes = (size_t)(stream->next_out - piece->to);
    codec->in_frame = rc != Z_STREAM_END;
    return WEIR_OK;
}

/* --- Snappy: librdkafka writes a batch as one block, and Java as many --- */

/* Finds the next block and the size of its content. False if either is impossible. */
static bool snappy_block(const struct weir_fetch_codec *codec, struct weir_slice *out_block, size_t *out_content_bytes)
{
    struct weir_reader reader = weir_reader(codec->packed);
    *out_block = codec->xerial ? weir_be_read_bytes(&reader, 4) : codec->packed;
    return !reader.failed && snappy_uncompressed_length((const char *)out_block->data, out_block->len, out_content_bytes) == SNAPPY_OK &&
           *out_content_bytes <= out_block->len * SNAPPY_GROWTH_MAX;
}

static bool at_xerial_header(const struct weir_fetch_codec *codec)
{
    return codec->packed.len >= XERIAL_HEADER_BYTES && memcmp(codec->packed.data, xerial_magic, sizeof(xerial_magic)) == 0;
}

/* Java's streams may follow each other, each with its header. */
static void skip_xerial_headers(struct weir_fetch_codec *codec)
{
    while (at_xerial_header(codec)) {
        consume(codec, XERIAL_HEADER_BYTES);
        codec->xerial = true;
    }
}

static enum weir_rc snappy_step(struct weir_fetch_codec *codec, struct piece *piece, struct weir_error *err)
{
    if (codec->xerial && codec->packed.len == 0) {
        return WEIR_OK;
    }
    struct weir_slice block;
    size_t bytes;
    if (!snappy_block(codec, &block, &bytes)) {
        return weir_error_set(err, WEIR_DATA, "its Snappy data are not valid (a block has an impossible size)");
    }
    weir_assert(bytes <= piece->room);
    if (snappy_uncompress((const char *)block.data, block.len, (char *)piece->to, &bytes) != SNAPPY_OK) {
        return weir_error_set(err, WEIR_DATA, "its Snappy data are not valid");
    }
    piece->bytes = bytes;
    consume(codec, (size_t)(block.data - codec->packed.data) + block.len);
    skip_xerial_headers(codec);
    return WEIR_OK;
}

/* --- LZ4 --- */

static void lz4_free(struct weir_fetch_codec *codec)
{
    (void)LZ4F_freeDecompressionContext(codec->lz4);
    codec->lz4 = NULL;
    uncharge(codec, &codec->lz4_bytes);
}

/* The library keeps two buffers of the block size that a frame's header names, and some history. */
static size_t lz4_context_bytes(struct weir_slice frame)
{
    enum { BLOCK_SIZE_AT = 5, HISTORY_BYTES = 128 << 10 };
    static const uint8_t magic[] = {0x04, 0x22, 0x4d, 0x18};
    if (frame.len <= BLOCK_SIZE_AT || memcmp(frame.data, magic, sizeof(magic)) != 0) {
        return HISTORY_BYTES;
    }
    unsigned size_id = (frame.data[BLOCK_SIZE_AT] >> 4) & 7u;
    return 2 * ((size_t)256 << (2 * size_id)) + HISTORY_BYTES;
}

static enum weir_rc lz4_step(struct weir_fetch_codec *codec, struct piece *piece, struct weir_error *err)
{
    if (!codec->in_frame) {
        size_t bytes = lz4_context_bytes(codec->packed);
        if (bytes > codec->lz4_bytes && charge(codec, &codec->lz4_bytes, bytes, err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (codec->lz4 == NULL) {
        size_t created = LZ4F_createDecompressionContext(&codec->lz4, LZ4F_VERSION);
        weir_assert(!LZ4F_isError(created));
    }
    size_t taken = codec->packed.len;
    piece->bytes = piece->room;
    size_t rc = LZ4F_decompress(codec->lz4, piece->to, &piece->bytes, codec->packed.data, &taken, NULL);
    codec->in_frame = rc != 0;
    if (LZ4F_isError(rc)) {
        return weir_error_set(err, WEIR_DATA, "its LZ4 data are not valid (%s)", LZ4F_getErrorName(rc));
    }
    consume(codec, taken);
    return WEIR_OK;
}

/* --- zstd --- */

static void zstd_free(struct weir_fetch_codec *codec)
{
    (void)ZSTD_freeDCtx(codec->zstd);
    codec->zstd = NULL;
    uncharge(codec, &codec->zstd_bytes);
}

/* As a stream, zstd takes a window of megabytes and copies out of it. Content that fits the piece
 * needs neither. Whether it will fit is guessed from the batch before, since Java does not say. */
static bool zstd_at_once(struct weir_fetch_codec *codec, struct piece *piece)
{
    if (codec->begun || codec->previous_bytes > piece->room || codec->packed.len > piece->room) {
        return false;
    }
    size_t bytes = ZSTD_decompressDCtx(codec->zstd, piece->to, piece->room, codec->packed.data, codec->packed.len);
    if (ZSTD_isError(bytes)) {
        return false;
    }
    piece->bytes = bytes;
    consume(codec, codec->packed.len);
    return true;
}

static enum weir_rc zstd_as_stream(struct weir_fetch_codec *codec, struct piece *piece, struct weir_error *err)
{
    if (!codec->in_frame) {
        size_t reset = ZSTD_DCtx_reset(codec->zstd, ZSTD_reset_session_only);
        weir_assert(!ZSTD_isError(reset));
    }
    ZSTD_inBuffer in = {.src = codec->packed.data, .size = codec->packed.len};
    ZSTD_outBuffer out = {.dst = piece->to, .size = piece->room};
    size_t rc = ZSTD_decompressStream(codec->zstd, &out, &in);
    if (ZSTD_isError(rc)) {
        return weir_error_set(err, WEIR_DATA, "its zstd data are not valid (%s)", ZSTD_getErrorName(rc));
    }
    consume(codec, in.pos);
    piece->bytes = out.pos;
    codec->in_frame = rc != 0;
    return WEIR_OK;
}

/* The window, of 128 MiB at most, is charged after the step that has allocated it. By then no more
 * of it has been touched than a piece and a block. */
static enum weir_rc zstd_step(struct weir_fetch_codec *codec, struct piece *piece, struct weir_error *err)
{
    if (codec->zstd == NULL) {
        codec->zstd = ZSTD_createDCtx();
        weir_assert(codec->zstd != NULL);
    }
    enum weir_rc rc = zstd_at_once(codec, piece) ? WEIR_OK : zstd_as_stream(codec, piece, err);
    if (rc == WEIR_OK) {
        rc = charge(codec, &codec->zstd_bytes, ZSTD_sizeof_DCtx(codec->zstd), err);
    }
    if (rc != WEIR_OK) {
        zstd_free(codec);
    }
    return rc;
}

/* --- all of them --- */

struct weir_fetch_codec *weir__fetch_codec_create(struct weir_mem *mem)
{
    struct weir_fetch_codec *codec = weir_calloc(1, sizeof(*codec));
    codec->mem = mem;
    return codec;
}

void weir__fetch_codec_destroy(struct weir_fetch_codec *codec)
{
    if (codec != NULL) {
        weir__fetch_codec_trim(codec, 0);
        weir_free(codec);
    }
}

static void forget_batch(struct weir_fetch_codec *codec)
{
    /* A reset would not do: in liblz4 1.9 it keeps the content size of a frame that was left. */
    if (codec->in_frame && codec->kind == WEIR_KAFKA_LZ4) {
        lz4_free(codec);
    }
    codec->packed = weir_slice(NULL, 0);
    codec->begun = codec->in_frame = codec->xerial = false;
}

void weir__fetch_codec_trim(struct weir_fetch_codec *codec, size_t keep_bytes)
{
    forget_batch(codec);
    if (codec->gzip_bytes > keep_bytes) {
        gzip_free(codec);
    }
    if (codec->lz4_bytes > keep_bytes) {
        lz4_free(codec);
    }
    if (codec->zstd_bytes > keep_bytes) {
        zstd_free(codec);
    }
}

void weir__fetch_codec_begin(struct weir_fetch_codec *codec, enum weir_kafka_codec kind, struct weir_slice packed)
{
    weir_assert(packed.data != NULL);
    weir_assert(packed.len <= INT32_MAX);
    forget_batch(codec);
    codec->kind = kind;
    codec->packed = packed;
    codec->previous_bytes = codec->content_bytes;
    codec->content_bytes = 0;
    if (kind == WEIR_KAFKA_SNAPPY) {
        skip_xerial_headers(codec);
    }
}

size_t weir__fetch_codec_room_min(const struct weir_fetch_codec *codec)
{
    struct weir_slice block;
    size_t bytes;
    return codec->kind == WEIR_KAFKA_SNAPPY && snappy_block(codec, &block, &bytes) && bytes > 0 ? bytes : 1;
}

bool weir__fetch_codec_ended(const struct weir_fetch_codec *codec)
{
    return codec->begun && !codec->in_frame && codec->packed.len == 0;
}

static enum weir_rc step(struct weir_fetch_codec *codec, struct piece *piece, struct weir_error *err)
{
    switch (codec->kind) {
    case WEIR_KAFKA_GZIP:
        return gzip_step(codec, piece, err);
    case WEIR_KAFKA_SNAPPY:
        return snappy_step(codec, piece, err);
    case WEIR_KAFKA_LZ4:
        return lz4_step(codec, piece, err);
    case WEIR_KAFKA_ZSTD:
        break;
    }
    weir_assert(codec->kind == WEIR_KAFKA_ZSTD);
    return zstd_step(codec, piece, err);
}

enum weir_rc weir__fetch_codec_unpack(struct weir_fetch_codec *codec, uint8_t *to, size_t room, size_t *out_bytes, struct weir_error *err)
{
    weir_assert(room > 0);
    weir_assert(!weir__fetch_codec_ended(codec));
    struct piece piece = {.to = to, .room = room};
    size_t packed_bytes = codec->packed.len;
    enum weir_rc rc = step(codec, &piece, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (codec->in_frame && piece.bytes == 0 && codec->packed.len == packed_bytes) {
        return weir_error_set(err, WEIR_DATA, "its compressed data end in the middle");
    }
    codec->begun = true;
    codec->content_bytes += piece.bytes;
    *out_bytes = piece.bytes;
    return WEIR_OK;
}
