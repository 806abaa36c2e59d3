/*
 * Looks at 16 bytes of JSON text at once, with SSE 4.1, NEON or plain loops. Each function may
 * read all 16 bytes at `at`, so the text must be followed by padding.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_JSON_LANES_H
#define WEIR_TASKMANAGER_FORMATS_FMT_JSON_LANES_H

#include "common/data/type.h"
#include "common/json/json_bytes.h"

#include <string.h>

enum { LANES = 16 };

/* Up to 16 expected bytes. Behind them both arrays have zeros. */
struct lanes_literal {
    _Alignas(LANES) uint8_t bytes[LANES];
    uint8_t mask[LANES]; /* 0xff for each expected byte */
};

/* Whether the literal's bytes stand at `at`. */
static inline bool lanes_match(const uint8_t *at, const struct lanes_literal *literal);

/* One bit for each quote, backslash, control character and byte that is not ASCII. */
static inline uint32_t lanes_string_stops(const uint8_t *at);

/* One bit for each byte that is no digit. The bits from 16 on are all set. */
static inline uint32_t lanes_non_digits(const uint8_t *at)
{
    return ~weir_json_bytes_digits(at);
}

/* The value of `len` bytes that are digits. Unless `fraction` is 0, they have a decimal point in
 * front of their last `fraction` digits, which is left out. */
static inline uint64_t lanes_digits_value(const uint8_t *at, uint32_t len, uint32_t fraction);

/* Makes the view of a string of up to 12 bytes. */
static inline void lanes_put_short(const uint8_t *at, uint32_t len, struct weir_strview *view);

#if defined(__SSE4_1__) && !defined(WEIR_PLAIN_LOOPS)

#include <smmintrin.h>

static inline __m128i lanes_load(const void *at)
{
    return _mm_loadu_si128(at);
}

/* 0xff in the first `count` lanes, and 0 in the others. */
static inline __m128i lanes_first(size_t count)
{
    static const int64_t edge[4] = {-1, -1, 0, 0};
    return lanes_load((const uint8_t *)edge + LANES - count);
}

static inline bool lanes_match(const uint8_t *at, const struct lanes_literal *literal)
{
    const __m128i *expected = (const __m128i *)(const void *)literal;
    return _mm_testz_si128(_mm_xor_si128(lanes_load(at), expected[0]), expected[1]) != 0;
}

static inline uint32_t lanes_string_stops(const uint8_t *at)
{
    __m128i text = lanes_load(at);
    /* Flipping bit 1 makes a quote 0x20 and keeps control characters below that. The comparison
     * is signed, so it also finds the bytes from 0x80 on. */
    __m128i low = _mm_cmpgt_epi8(_mm_set1_epi8(0x21), _mm_xor_si128(text, _mm_set1_epi8(2)));
    return (uint32_t)_mm_movemask_epi8(_mm_or_si128(low, _mm_cmpeq_epi8(text, _mm_set1_epi8('\\'))));
}

static inline uint64_t lanes_digits_value(const uint8_t *at, uint32_t len, uint32_t fraction)
{
    static const int8_t places[2 * LANES] = {-16, -15, -14, -13, -12, -11, -10, -9, -8, -7, -6, -5, -4, -3, -2, -1,
                                             0,   1,   2,   3,   4,   5,   6,   7,  8,  9,  10, 11, 12, 13, 14, 15};
    /* The digits move to the last lanes. A lane whose place is negative becomes 0. */
    __m128i from = lanes_load(places + len);
    if (fraction > 0) {
        from = _mm_add_epi8(from, lanes_first(LANES - (size_t)fraction));
    }
    __m128i digits = _mm_shuffle_epi8(_mm_sub_epi8(lanes_load(at), _mm_set1_epi8('0')), from);
    __m128i twos = _mm_maddubs_epi16(digits, _mm_set1_epi16(1 << 8 | 10));
    __m128i fours = _mm_madd_epi16(twos, _mm_set1_epi32(1 << 16 | 100));
    __m128i eights = _mm_madd_epi16(_mm_packus_epi32(fours, fours), _mm_set1_epi32(1 << 16 | 10000));
    uint64_t both = (uint64_t)_mm_cvtsi128_si64(eights);
    return (both & UINT32_MAX) * 100000000u + (both >> 32);
}

static inline void lanes_put_short(const uint8_t *at, uint32_t len, struct weir_strview *view)
{
    __m128i text = _mm_slli_si128(_mm_and_si128(lanes_load(at), lanes_first(len)), sizeof(view->len));
    _mm_storeu_si128((void *)view, _mm_or_si128(text, _mm_cvtsi32_si128((int)len)));
}

#elif defined(__aarch64__) && !defined(WEIR_PLAIN_LOOPS)

static inline uint8x16_t lanes_numbers(void)
{
    static const uint8_t numbers[LANES] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    return vld1q_u8(numbers);
}

static inline bool lanes_match(const uint8_t *at, const struct lanes_literal *literal)
{
    uint8x16_t differs = vandq_u8(veorq_u8(vld1q_u8(at), vld1q_u8(literal->bytes)), vld1q_u8(literal->mask));
    return vmaxvq_u32(vreinterpretq_u32_u8(differs)) == 0;
}

static inline uint32_t lanes_string_stops(const uint8_t *at)
{
    uint8x16_t text = vld1q_u8(at);
    /* The same comparison as with SSE. */
    uint8x16_t low = vcltq_s8(vreinterpretq_s8_u8(veorq_u8(text, vdupq_n_u8(2))), vdupq_n_s8(0x21));
    return weir_json_bytes_bits(vorrq_u8(low, vceqq_u8(text, vdupq_n_u8('\\'))));
}

static inline uint64_t lanes_digits_value(const uint8_t *at, uint32_t len, uint32_t fraction)
{
    /* The digits move to the last lanes. A lane whose place is negative becomes 0. */
    uint8x16_t from = vaddq_u8(lanes_numbers(), vdupq_n_u8((uint8_t)(len - LANES)));
    if (fraction > 0) {
        from = vaddq_u8(from, vcltq_u8(lanes_numbers(), vdupq_n_u8((uint8_t)(LANES - fraction))));
    }
    uint8x16_t digits = vqtbl1q_u8(vsubq_u8(vld1q_u8(at), vdupq_n_u8('0')), from);
    uint16x8_t twos = vpaddlq_u8(vmulq_u8(digits, vreinterpretq_u8_u16(vdupq_n_u16(1 << 8 | 10))));
    uint32x4_t fours = vpaddlq_u16(vmulq_u16(twos, vreinterpretq_u16_u32(vdupq_n_u32(1 << 16 | 100))));
    uint64x2_t eights = vpaddlq_u32(vmulq_u32(fours, vreinterpretq_u32_u64(vdupq_n_u64(1ull << 32 | 10000))));
    return vgetq_lane_u64(eights, 0) * 100000000u + vgetq_lane_u64(eights, 1);
}

static inline void lanes_put_short(const uint8_t *at, uint32_t len, struct weir_strview *view)
{
    uint8x16_t text = vandq_u8(vld1q_u8(at), vcltq_u8(lanes_numbers(), vdupq_n_u8((uint8_t)len)));
    uint8x16_t head = vreinterpretq_u8_u32(vdupq_n_u32(len));
    vst1q_u8((void *)view, vextq_u8(head, text, LANES - sizeof(view->len)));
}

#else

static inline bool lanes_match(const uint8_t *at, const struct lanes_literal *literal)
{
    uint32_t differs = 0;
    for (uint32_t i = 0; i < LANES; i++) {
        differs |= (uint32_t)(at[i] ^ literal->bytes[i]) & literal->mask[i];
    }
    return differs == 0;
}

static inline uint32_t lanes_string_stops(const uint8_t *at)
{
    return weir_json_bytes_stops(at) | weir_json_bytes_high(at);
}

static inline uint64_t lanes_digits_value(const uint8_t *at, uint32_t len, uint32_t fraction)
{
    uint64_t value = 0;
    for (uint32_t i = 0; i < len; i++) {
        value = fraction > 0 && i + 1 + fraction == len ? value : value * 10 + (uint64_t)(at[i] - '0');
    }
    return value;
}

static inline void lanes_put_short(const uint8_t *at, uint32_t len, struct weir_strview *view)
{
    *view = (struct weir_strview){.len = len};
    memcpy(view->u.inlined, at, len);
}

#endif

#endif
