/*
 * Passes the usual spellings of JSON values without a call. Each function returns where the value ends,
 * or NULL if the cursor of json.h must read it. That is also so for the last 16 bytes of a text.
 */
#ifndef WEIR_COMMON_JSON_JSON_PLAIN_H
#define WEIR_COMMON_JSON_JSON_PLAIN_H

#include "common/json/json_bytes.h"

#include <string.h>

/* ASCII without escapes. */
static inline const uint8_t *weir_json_plain_string_end(const uint8_t *at, const uint8_t *end)
{
    if (at == end || *at != '"') {
        return NULL;
    }
    for (at++; end - at >= 16; at += 16) {
        uint32_t stops = weir_json_bytes_stops(at) | weir_json_bytes_high(at);
        if (stops != 0) {
            at += __builtin_ctz(stops);
            return *at == '"' ? at + 1 : NULL;
        }
    }
    return NULL;
}

/* Such a string, a word, or a number of up to 15 bytes without an exponent. */
static inline const uint8_t *weir_json_plain_scalar_end(const uint8_t *at, const uint8_t *end)
{
    if (end - at <= 16 || *at == '"') {
        return weir_json_plain_string_end(at, end);
    }
    if (*at > '9') {
        return memcmp(at, "null", 4) == 0 || memcmp(at, "true", 4) == 0 ? at + 4 : memcmp(at, "false", 5) == 0 ? at + 5 : NULL;
    }
    at += *at == '-';
    uint32_t others = ~weir_json_bytes_digits(at);
    int whole = __builtin_ctz(others);
    if (whole == 0 || whole == 16 || (*at == '0' && whole > 1)) {
        return NULL;
    }
    int len = at[whole] == '.' ? __builtin_ctz(others & (others - 1)) : whole;
    return len == whole + 1 || len >= 16 || (at[len] | 0x20) == 'e' ? NULL : at + len;
}

#endif
