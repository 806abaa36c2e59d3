/*
 * Classifies 16 bytes of text at once, with SSE2, NEON or plain loops. All forms give the same
 * results. Bit i of a result stands for at[i], and all 16 bytes are read.
 */
#ifndef WEIR_COMMON_JSON_JSON_BYTES_H
#define WEIR_COMMON_JSON_JSON_BYTES_H

#include <stdbool.h>
#include <stdint.h>

/* One bit for each byte that is not ASCII. */
static inline uint32_t weir_json_bytes_high(const uint8_t *at);

/* One bit for each quote, backslash and control character. */
static inline uint32_t weir_json_bytes_stops(const uint8_t *at);

/* One bit for each decimal digit. */
static inline uint32_t weir_json_bytes_digits(const uint8_t *at);

#if defined(__SSE2__) && !defined(WEIR_PLAIN_LOOPS)

#include <emmintrin.h>

static inline uint32_t weir_json_bytes_high(const uint8_t *at)
{
    return (uint32_t)_mm_movemask_epi8(_mm_loadu_si128((const void *)at));
}

static inline uint32_t weir_json_bytes_stops(const uint8_t *at)
{
    __m128i text = _mm_loadu_si128((const void *)at);
    __m128i quotes = _mm_or_si128(_mm_cmpeq_epi8(text, _mm_set1_epi8('"')), _mm_cmpeq_epi8(text, _mm_set1_epi8('\\')));
    __m128i controls = _mm_cmpeq_epi8(_mm_min_epu8(text, _mm_set1_epi8(0x1f)), text);
    return (uint32_t)_mm_movemask_epi8(_mm_or_si128(quotes, controls));
}

static inline uint32_t weir_json_bytes_digits(const uint8_t *at)
{
    /* The addition makes the digits the ten greatest signed bytes. */
    __m128i moved = _mm_add_epi8(_mm_loadu_si128((const void *)at), _mm_set1_epi8(INT8_MAX - '9'));
    return (uint32_t)_mm_movemask_epi8(_mm_cmpgt_epi8(moved, _mm_set1_epi8(INT8_MAX - 10)));
}

#elif defined(__aarch64__) && !defined(WEIR_PLAIN_LOOPS)

#include <arm_neon.h>

/* One bit for each lane. A lane must be 0 or 0xff. */
static inline uint32_t weir_json_bytes_bits(uint8x16_t lanes)
{
    uint8x16_t bits = vandq_u8(lanes, vreinterpretq_u8_u64(vdupq_n_u64(0x8040201008040201u)));
    bits = vpaddq_u8(bits, bits);
    bits = vpaddq_u8(bits, bits);
    bits = vpaddq_u8(bits, bits);
    return vgetq_lane_u16(vreinterpretq_u16_u8(bits), 0);
}

static inline uint32_t weir_json_bytes_high(const uint8_t *at)
{
    return weir_json_bytes_bits(vcgtq_u8(vld1q_u8(at), vdupq_n_u8(0x7f)));
}

static inline uint32_t weir_json_bytes_stops(const uint8_t *at)
{
    uint8x16_t text = vld1q_u8(at);
    uint8x16_t quotes = vorrq_u8(vceqq_u8(text, vdupq_n_u8('"')), vceqq_u8(text, vdupq_n_u8('\\')));
    return weir_json_bytes_bits(vorrq_u8(quotes, vcltq_u8(text, vdupq_n_u8(0x20))));
}

static inline uint32_t weir_json_bytes_digits(const uint8_t *at)
{
    return weir_json_bytes_bits(vcltq_u8(vsubq_u8(vld1q_u8(at), vdupq_n_u8('0')), vdupq_n_u8(10)));
}

#else

static inline uint32_t weir_json_bytes_high(const uint8_t *at)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < 16; i++) {
        bits |= (uint32_t)(at[i] >= 0x80) << i;
    }
    return bits;
}

static inline uint32_t weir_json_bytes_stops(const uint8_t *at)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < 16; i++) {
        bits |= (uint32_t)(at[i] < 0x20 || at[i] == '"' || at[i] == '\\') << i;
    }
    return bits;
}

static inline uint32_t weir_json_bytes_digits(const uint8_t *at)
{
    uint32_t bits = 0;
    for (uint32_t i = 0; i < 16; i++) {
        bits |= (uint32_t)(at[i] >= '0' && at[i] <= '9') << i;
    }
    return bits;
}

#endif

#endif
