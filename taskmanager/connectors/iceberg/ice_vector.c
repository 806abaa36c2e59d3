#include "taskmanager/connectors/iceberg/ice_vector.h"

#include "common/base/big_endian.h"

#include <zlib.h>

enum {
    COOKIE_WITHOUT_RUNS = 12346,
    COOKIE_WITH_RUNS = 12347,
    OFFSETS_FROM = 4,        /* containers; a bitmap with runs and fewer has no offsets */
    ARRAY_VALUES_MAX = 4096, /* a container with more has a bit for each value */
    CONTAINER_VALUES = 1 << 16,
};
static const uint32_t MAGIC = 0x6439d3d1;

struct decoder {
    struct weir_reader in; /* `failed` also stands for a wrong value */
    int64_t left;          /* positions */
    void (*each)(void *ctx, int64_t position);
    void *ctx;
};

static void give(struct decoder *decoder, int64_t base, uint32_t value)
{
    decoder->in.failed = decoder->in.failed || decoder->left == 0 || value >= CONTAINER_VALUES;
    if (!decoder->in.failed) {
        decoder->left--;
        decoder->each(decoder->ctx, base + value);
    }
}

static void read_container(struct decoder *decoder, int64_t base, uint32_t values, bool has_runs)
{
    struct weir_reader *in = &decoder->in;
    if (has_runs) {
        for (uint32_t runs = weir_read_u16(in); runs > 0 && !in->failed; runs--) {
            uint32_t first = weir_read_u16(in);
            for (uint32_t value = first, last = first + weir_read_u16(in); value <= last && !in->failed; value++) {
                give(decoder, base, value);
            }
        }
    } else if (values <= ARRAY_VALUES_MAX) {
        for (; values > 0 && !in->failed; values--) {
            give(decoder, base, weir_read_u16(in));
        }
    } else {
        for (uint32_t first = 0; first < CONTAINER_VALUES && !in->failed; first += 64) {
            for (uint64_t bits = weir_read_u64(in); bits != 0; bits &= bits - 1) {
                give(decoder, base, first + (uint32_t)__builtin_ctzll(bits));
            }
        }
    }
}

static void read_bitmap(struct decoder *decoder, int64_t base)
{
    struct weir_reader *in = &decoder->in;
    uint32_t cookie = weir_read_u32(in);
    bool may_have_runs = (cookie & 0xffff) == COOKIE_WITH_RUNS;
    size_t count = may_have_runs ? (cookie >> 16) + 1 : weir_read_u32(in);
    in->failed = in->failed || (!may_have_runs && cookie != COOKIE_WITHOUT_RUNS);
    struct weir_slice run_bits = weir_read_raw(in, may_have_runs ? (count + 7) / 8 : 0);
    struct weir_reader heads = weir_reader(weir_read_raw(in, count * 2 * sizeof(uint16_t)));
    (void)weir_read_raw(in, !may_have_runs || count >= OFFSETS_FROM ? count * sizeof(uint32_t) : 0);
    for (size_t i = 0; i < count && !in->failed; i++) {
        int64_t key = weir_read_u16(&heads);
        uint32_t values = weir_read_u16(&heads) + 1U;
        read_container(decoder, base + key * CONTAINER_VALUES, values, may_have_runs && (run_bits.data[i / 8] >> i % 8 & 1) != 0);
    }
}

bool weir__ice_vector_decode(struct weir_slice blob, int64_t count, void (*each)(void *ctx, int64_t position), void *ctx)
{
    struct weir_reader framed = weir_reader(blob);
    struct weir_slice body = weir_be_read_bytes(&framed, sizeof(uint32_t));
    uint64_t checksum = weir_be_read(&framed, sizeof(uint32_t));
    struct decoder decoder = {.in = weir_reader(body), .left = count, .each = each, .ctx = ctx};
    if (framed.failed || crc32_z(0, body.data, body.len) != checksum || weir_read_u32(&decoder.in) != MAGIC) {
        return false;
    }
    for (uint64_t bitmaps = weir_read_u64(&decoder.in); bitmaps > 0 && !decoder.in.failed; bitmaps--) {
        uint32_t key = weir_read_u32(&decoder.in);
        if (key > INT32_MAX) {
            return false;
        }
        read_bitmap(&decoder, (int64_t)key << 32);
    }
    return !decoder.in.failed && decoder.left == 0 && decoder.in.rest.len == 0;
}
