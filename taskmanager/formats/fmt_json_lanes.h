/*
 * Looks at 16 bytes of JSON text at once, with SSE 4.1 or else with plain loops. Each function may
 * read all 16 bytes at `at`, so the text must be followed by padding.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_JSON_LANES_H
#define WEIR_TASKMANAGER_FORMATS_FMT_JSON_LANES_H

#include "common/data/type.h"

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
static inline uint32_t lanes_non_digits(const uint8_t *at);

/* The value of `len` bytes that are digits. Unless `fraction` is 0, they have a decimal point in
 * front of their last `fraction` digits, which is left out. */
static inline uint64_t lanes_digits_value(const uint8_t *at, uint32_t len, uint32_t fraction);

/* Makes the view of a string of up to 12 bytes. */
static inline void lanes_put_short(const uint8_t *at, uint32_t len, struct weir_strview *view);

#ifdef __SSE4_1__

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

static inline uint32_t lanes_non_digits(const uint8_t *at)
{
    /* The addition makes the digits the ten greatest signed bytes. */
    __m128i moved = _mm_add_epi8(lanes_load(at), _mm_set1_epi8(INT8_MAX - '9'));
    return ~(uint32_t)_mm_movemask_epi8(_mm_cmpgt_epi8(moved, _mm_set1_epi8(INT8_MAX - 10)));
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
    uint32_t stops = 0;
    for (uint32_t i = 0; i < LANES; i++) {
        stops |= (uint32_t)(at[i] < 0x20 || at[i] >= 0x80 || at[i] == '"' || at[i] == '\\') << i;
    }
    return stops;
}

static inline uint32_t lanes_non_digits(const uint8_t *at)
{
    uint32_t digits = 0;
    for (uint32_t i = 0; i < LANES; i++) {
        digits |= (uint32_t)(at[i] >= '0' && at[i] <= '9') << i;
    }
    return ~digits;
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
