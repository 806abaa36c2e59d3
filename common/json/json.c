#include "common/json/json.h"

#include "common/base/assert.h"
#include "common/data/number.h"
#include "common/json/json_plain.h"

#include <math.h>

static bool fail(struct weir_json *json, const uint8_t *at, const char *problem)
{
    json->at = at;
    json->problem = problem;
    return false;
}

bool weir_json_accept_word(struct weir_json *json, const char *word)
{
    size_t len = strlen(word);
    if ((size_t)(json->end - json->at) < len || memcmp(json->at, word, len) != 0) {
        return false;
    }
    json->at += len;
    return true;
}

/* --- UTF-8 ----------------------------------------------------------------------------------------------------------- */

/* Length of the well-formed sequence at `at`, 0 when there is none: table 3-7 of the Unicode standard. */
static uint32_t utf8_sequence(const uint8_t *at, const uint8_t *end)
{
    uint8_t lead = at[0];
    if (lead < 0x80) {
        return 1;
    }
    if (lead < 0xc2 || lead > 0xf4) {
        return 0;
    }
    uint32_t len = lead < 0xe0 ? 2 : lead < 0xf0 ? 3 : 4;
    if ((size_t)(end - at) < len) {
        return 0;
    }
    uint8_t low = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
    uint8_t high = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
    if (at[1] < low || at[1] > high) {
        return 0;
    }
    for (uint32_t i = 2; i < len; i++) {
        if ((at[i] & 0xc0) != 0x80) {
            return 0;
        }
    }
    return len;
}

/* The first byte that does not belong to a well-formed sequence, or end. */
static const uint8_t *utf8_first_bad(const uint8_t *at, const uint8_t *end)
{
    while (at < end) {
        if (end - at >= 16 && weir_json_bytes_high(at) == 0) {
            at += 16;
            continue;
        }
        uint32_t len = utf8_sequence(at, end);
        if (len == 0) {
            return at;
        }
        at += len;
    }
    return end;
}

/* Its loads overlap, so that the end of a text needs no loop over bytes. False also for fewer than four bytes. */
static bool is_short_ascii(struct weir_slice text)
{
    if (text.len < sizeof(uint32_t) || text.len > 64) {
        return false;
    }
    uint32_t bits = weir_le_get_u32(text.data + text.len - sizeof(uint32_t));
    for (size_t at = 0; at + sizeof(uint32_t) < text.len; at += sizeof(uint32_t)) {
        bits |= weir_le_get_u32(text.data + at);
    }
    return (bits & 0x80808080U) == 0;
}

bool weir_utf8_valid(struct weir_slice text)
{
    return text.len == 0 || is_short_ascii(text) || utf8_first_bad(text.data, text.data + text.len) == text.data + text.len;
}

/* --- strings --------------------------------------------------------------------------------------------------------- */

/* The first quote, backslash or control character at or behind `at`, or end. *high is set when a byte >= 0x80 was passed. */
static inline const uint8_t *scan_plain(const uint8_t *at, const uint8_t *end, bool *high)
{
    uint32_t passed_high = 0;
    while (end - at >= 16) {
        uint32_t stops = weir_json_bytes_stops(at);
        uint32_t highs = weir_json_bytes_high(at);
        if (stops != 0) {
            uint32_t first = (uint32_t)__builtin_ctz(stops);
            *high |= (passed_high | (highs & ((1u << first) - 1u))) != 0;
            return at + first;
        }
        passed_high |= highs;
        at += 16;
    }
    while (at < end && *at >= 0x20 && *at != '"' && *at != '\\') {
        passed_high |= *at & 0x80u;
        at++;
    }
    *high |= passed_high != 0;
    return at;
}

static int32_t hex_digit(uint8_t c)
{
    if (c >= '0' && c <= '9') {
        return c - '0';
    }
    uint8_t lower = c | 0x20;
    return lower >= 'a' && lower <= 'f' ? lower - 'a' + 10 : -1;
}

/* The four hex digits at `at` as a number, -1 when they are not there. */
static int32_t hex4(const uint8_t *at, const uint8_t *end)
{
    if (end - at < 4) {
        return -1;
    }
    int32_t value = 0;
    for (int i = 0; i < 4; i++) {
        int32_t digit = hex_digit(at[i]);
        if (digit < 0) {
            return -1;
        }
        value = value * 16 + digit;
    }
    return value;
}

enum { UNPAIRED = 0x110000 }; /* behind the last code point */

/* The code point of the \u escape (or pair of them) at `at`, which points at the backslash; *out_len is its length. -1: malformed; UNPAIRED: half of a
 * surrogate pair. */
static int32_t unicode_escape(const uint8_t *at, const uint8_t *end, uint32_t *out_len)
{
    int32_t unit = hex4(at + 2, end);
    *out_len = 6;
    if (unit < 0xd800 || unit > 0xdfff) {
        return unit;
    }
    if (unit > 0xdbff || end - at < 12 || at[6] != '\\' || at[7] != 'u') {
        return UNPAIRED;
    }
    int32_t low = hex4(at + 8, end);
    if (low < 0xdc00 || low > 0xdfff) {
        return UNPAIRED;
    }
    *out_len = 12;
    return 0x10000 + ((unit - 0xd800) << 10) + (low - 0xdc00);
}

static uint32_t utf8_len(int32_t code)
{
    return code < 0x80 || code == UNPAIRED ? 1 : code < 0x800 ? 2 : code < 0x10000 ? 3 : 4;
}

static uint8_t *utf8_put(uint8_t *to, int32_t code)
{
    uint32_t c = (uint32_t)code;
    if (c < 0x80) {
        *to++ = (uint8_t)c;
        return to;
    }
    if (c < 0x800) {
        *to++ = (uint8_t)(0xc0 | (c >> 6));
    } else {
        if (c < 0x10000) {
            *to++ = (uint8_t)(0xe0 | (c >> 12));
        } else {
            *to++ = (uint8_t)(0xf0 | (c >> 18));
            *to++ = (uint8_t)(0x80 | ((c >> 12) & 0x3f));
        }
        *to++ = (uint8_t)(0x80 | ((c >> 6) & 0x3f));
    }
    *to++ = (uint8_t)(0x80 | (c & 0x3f));
    return to;
}

/* What a one-letter escape stands for, 0 when it is none. */
static uint8_t short_escape(uint8_t letter)
{
    static const uint8_t bytes[256] = {['"'] = '"', ['\\'] = '\\', ['/'] = '/', ['b'] = '\b', ['f'] = '\f', ['n'] = '\n', ['r'] = '\r', ['t'] = '\t'};
    return bytes[letter];
}

/* A document within a string has an escape every few bytes, so escapes are found a block at a time. */
enum { BLOCK_BYTES = 64 };

static inline uint64_t block_stops(const uint8_t *at)
{
    return weir_json_bytes_stops(at) | (uint64_t)weir_json_bytes_stops(at + 16) << 16 | (uint64_t)weir_json_bytes_stops(at + 32) << 32 |
           (uint64_t)weir_json_bytes_stops(at + 48) << 48;
}

/* Like scan_plain, but it also passes and counts one-letter escapes. It may stop early, and set *high needlessly. */
static const uint8_t *scan_blocks(const uint8_t *at, const uint8_t *end, bool *high, size_t *escapes)
{
    while (end - at > BLOCK_BYTES) {
        const uint8_t *block = at;
        *high |= (weir_json_bytes_high(at) | weir_json_bytes_high(at + 16) | weir_json_bytes_high(at + 32) | weir_json_bytes_high(at + 48)) != 0;
        for (uint64_t stops = block_stops(block); stops != 0; stops &= ~((stops & (0 - stops)) * 3)) {
            at = block + __builtin_ctzll(stops);
            if (at[0] != '\\' || short_escape(at[1]) == 0) {
                return at;
            }
            at += 2;
            (*escapes)++;
        }
        at = at > block + BLOCK_BYTES ? at : block + BLOCK_BYTES;
    }
    return at;
}

__attribute__((noinline)) static bool read_any_string(struct weir_json *json, struct weir_json_string *out_string)
{
    if (json->at >= json->end || *json->at != '"') {
        return fail(json, json->at, "expected a string");
    }
    const uint8_t *start = json->at + 1;
    const uint8_t *at = start;
    size_t saved = 0; /* bytes the escapes are longer than what they stand for */
    bool high = false;
    for (;;) {
        at = scan_plain(at, json->end, &high);
        if (at == json->end) {
            return fail(json, at, "the string does not end");
        }
        if (*at == '"') {
            break;
        }
        if (*at != '\\' && json->lenient) {
            at++;
            continue;
        }
        if (*at != '\\') {
            return fail(json, at, "a control character appears in a string; it must be escaped");
        }
        if (json->end - at >= 2 && short_escape(at[1]) != 0) {
            saved += 1;
            at = scan_blocks(at + 2, json->end, &high, &saved);
            continue;
        }
        uint32_t len = 0;
        int32_t code = json->end - at >= 2 && at[1] == 'u' ? unicode_escape(at, json->end, &len) : -1;
        if (code < 0 || (code == UNPAIRED && !json->lenient)) {
            return fail(json, at, "bad escape in a string");
        }
        at += len;
        saved += len - utf8_len(code); /* an escape is always longer than its character: saved > 0 means escaped */
    }
    if (high) {
        const uint8_t *bad = utf8_first_bad(start, at);
        if (bad != at) {
            return fail(json, bad, "a string is not valid UTF-8");
        }
    }
    out_string->raw = weir_slice(start, (size_t)(at - start));
    out_string->text_len = out_string->raw.len - saved;
    out_string->escaped = saved != 0;
    json->at = at + 1;
    return true;
}

bool weir_json_string(struct weir_json *json, struct weir_json_string *out_string)
{
    const uint8_t *after = weir_json_plain_string_end(json->at, json->end);
    if (after == NULL) {
        return read_any_string(json, out_string);
    }
    size_t len = (size_t)(after - json->at) - 2;
    *out_string = (struct weir_json_string){.raw = weir_slice(json->at + 1, len), .text_len = len};
    json->at = after;
    return true;
}

/* Reads and writes up to 16 bytes more. */
static inline uint8_t *copy_widely(uint8_t *to, const uint8_t *from, const uint8_t *until)
{
    memcpy(to, from, 16);
    for (ptrdiff_t done = 16; done < until - from; done += 16) {
        memcpy(to + done, from + done, 16);
    }
    return to + (until - from);
}

/* Unescapes from *from on, until the text nears its end or has anything but one-letter escapes. */
static uint8_t *unescape_blocks(const uint8_t **from, uint8_t *to, const uint8_t *text_end)
{
    const uint8_t *at = *from;
    while (text_end - to >= BLOCK_BYTES + 16) { /* the raw text is at least as long */
        const uint8_t *block = at;
        for (uint64_t stops = block_stops(block); stops != 0; stops &= ~((stops & (0 - stops)) * 3)) {
            const uint8_t *stop = block + __builtin_ctzll(stops);
            if (stop[0] != '\\' || stop[1] == 'u') {
                *from = at;
                return to;
            }
            to = copy_widely(to, at, stop);
            *to++ = short_escape(stop[1]);
            at = stop + 2;
        }
        if (at < block + BLOCK_BYTES) {
            to = copy_widely(to, at, block + BLOCK_BYTES);
            at = block + BLOCK_BYTES;
        }
    }
    *from = at;
    return to;
}

void weir_json_unescape(const struct weir_json_string *string, uint8_t *out)
{
    const uint8_t *at = string->raw.data;
    const uint8_t *end = at + string->raw.len;
    uint8_t *to = out;
    while (at < end) {
        const uint8_t *next = memchr(at, '\\', (size_t)(end - at));
        size_t plain = (size_t)((next == NULL ? end : next) - at);
        memcpy(to, at, plain);
        to += plain;
        if (next == NULL) {
            break;
        }
        uint32_t len = 2;
        if (next[1] == 'u') {
            int32_t code = unicode_escape(next, end, &len);
            to = utf8_put(to, code == UNPAIRED ? '?' : code);
        } else {
            *to++ = short_escape(next[1]);
        }
        at = next + len;
        to = len == 2 ? unescape_blocks(&at, to, out + string->text_len) : to;
    }
    weir_assert((size_t)(to - out) == string->text_len);
}

/* --- numbers --------------------------------------------------------------------------------------------------------- */

enum { MANTISSA_DIGITS_MAX = 19, PLAIN_DIGITS_MAX = 18, EXPONENT_MAX = 100000 };

static inline bool is_digit(uint8_t c)
{
    return (uint8_t)(c - '0') <= 9;
}

static inline bool eight_digits(uint64_t word)
{
    return ((word & 0xf0f0f0f0f0f0f0f0u) | (((word + 0x0606060606060606u) & 0xf0f0f0f0f0f0f0f0u) >> 4)) == 0x3333333333333333u;
}

static inline uint64_t eight_digits_value(uint64_t word)
{
    word = (word & 0x0f0f0f0f0f0f0f0fu) * 2561 >> 8;
    word = (word & 0x00ff00ff00ff00ffu) * 6553601 >> 16;
    return (word & 0x0000ffff0000ffffu) * 42949672960001u >> 32;
}

struct mantissa {
    uint64_t value;
    uint32_t count;   /* significant digits in value, or more */
    uint32_t dropped; /* digits behind those there was room for */
    bool exact;       /* only zeros were dropped */
};

static inline const uint8_t *digits(const uint8_t *at, const uint8_t *end, struct mantissa *m)
{
    while (end - at >= 8 && m->count + 8 <= MANTISSA_DIGITS_MAX) {
        uint64_t word;
        memcpy(&word, at, 8);
        if (!eight_digits(word)) {
            break;
        }
        m->value = m->value * 100000000u + eight_digits_value(word);
        m->count += m->value == 0 ? 0 : 8;
        at += 8;
    }
    for (; at < end && is_digit(*at); at++) {
        if (m->count < MANTISSA_DIGITS_MAX) {
            m->value = m->value * 10 + (uint64_t)(*at - '0');
            m->count += m->value != 0;
        } else {
            m->exact = m->exact && *at == '0';
            m->dropped++;
        }
    }
    return at;
}

/* Reads the exponent at *inout_at (which points at the e) and adds it to *inout_power. */
static bool exponent(struct weir_json *json, const uint8_t **inout_at, int64_t *inout_power)
{
    const uint8_t *at = *inout_at + 1;
    bool negative = at < json->end && *at == '-';
    if (at < json->end && (*at == '-' || *at == '+')) {
        at++;
    }
    const uint8_t *first = at;
    int64_t value = 0;
    for (; at < json->end && is_digit(*at); at++) {
        value = value > EXPONENT_MAX ? value : value * 10 + (*at - '0');
    }
    if (at == first) {
        return fail(json, at, "expected a digit in the exponent of a number");
    }
    *inout_power += negative ? -value : value;
    *inout_at = at;
    return true;
}

bool weir_json_number(struct weir_json *json, struct weir_json_number *out_number)
{
    const uint8_t *start = json->at;
    const uint8_t *end = json->end;
    const uint8_t *at = start;
    bool negative = at < end && *at == '-';
    at += negative;
    if (at >= end || !is_digit(*at)) {
        return fail(json, at, "expected a number");
    }
    struct mantissa m = {.exact = true};
    const uint8_t *first = at;
    at = digits(at, end, &m);
    if (*first == '0' && at - first > 1) {
        return fail(json, first, "a number starts with a superfluous 0");
    }
    int64_t power = m.dropped;
    if (at < end && *at == '.') {
        first = ++at;
        m.dropped = 0;
        at = digits(at, end, &m);
        if (at == first) {
            return fail(json, at, "expected a digit after the decimal point of a number");
        }
        power -= (at - first) - (int64_t)m.dropped;
    }
    if (at < end && (*at | 0x20) == 'e' && !exponent(json, &at, &power)) {
        return false;
    }
    bool exact = m.exact && power >= -EXPONENT_MAX && power <= EXPONENT_MAX;
    out_number->text = weir_slice(start, (size_t)(at - start));
    out_number->mantissa = m.value;
    out_number->exponent = exact ? (int32_t)power : 0;
    out_number->negative = negative;
    out_number->exact = exact;
    json->at = at;
    return true;
}

bool weir_json_accept_non_finite(struct weir_json *json, double *out_value)
{
    if (!json->non_finite || json->at == json->end) {
        return false;
    }
    *out_value = *json->at == 'N' ? (double)NAN : *json->at == '-' ? -HUGE_VAL : HUGE_VAL;
    return weir_json_accept_word(json, "NaN") || weir_json_accept_word(json, "Infinity") || weir_json_accept_word(json, "-Infinity");
}

bool weir_json_plain_integer(struct weir_json *json, int64_t *out_value)
{
    const uint8_t *at = json->at;
    const uint8_t *end = json->end;
    bool negative = at < end && *at == '-';
    at += negative;
    const uint8_t *first = at;
    uint64_t value = 0;
    for (int i = 0; i < 2 && end - at >= 8; i++) {
        uint64_t word;
        memcpy(&word, at, 8);
        if (!eight_digits(word)) {
            break;
        }
        value = value * 100000000u + eight_digits_value(word);
        at += 8;
    }
    while (at < end && is_digit(*at) && at - first <= PLAIN_DIGITS_MAX) {
        value = value * 10 + (uint64_t)(*at - '0');
        at++;
    }
    bool plain = at > first && at - first <= PLAIN_DIGITS_MAX && (*first != '0' || at - first == 1) &&
                 (at == end || (*at != '.' && (*at | 0x20) != 'e'));
    if (plain) {
        *out_value = negative ? -(int64_t)value : (int64_t)value;
        json->at = at;
    }
    return plain;
}

enum weir_rc weir_json_number_i64(const struct weir_json_number *number, int64_t *out_value)
{
    uint64_t value = number->mantissa;
    int32_t power = number->exponent;
    if (value == 0) {
        *out_value = 0;
        return WEIR_OK;
    }
    if (!number->exact) {
        /* More than 19 significant digits, or an absurd exponent. */
        return memchr(number->text.data, '.', number->text.len) != NULL ? WEIR_INVALID : WEIR_LIMIT;
    }
    for (; power < 0; power++) {
        if (value % 10 != 0) {
            return WEIR_INVALID;
        }
        value /= 10;
    }
    for (; power > 0; power--) {
        if (__builtin_mul_overflow(value, 10u, &value)) {
            return WEIR_LIMIT;
        }
    }
    if (value > (uint64_t)INT64_MAX + number->negative) {
        return WEIR_LIMIT;
    }
    *out_value = number->negative ? (int64_t)(0 - value) : (int64_t)value;
    return WEIR_OK;
}

/* mantissa / divisor, correctly rounded. The quotient has at least 64 bits, so a remainder only has
 * to set the last of them for the conversion to round the right way. */
static double divide_exactly(uint64_t mantissa, uint64_t divisor)
{
    int shift = __builtin_clzll(mantissa);
    unsigned __int128 dividend = (unsigned __int128)(mantissa << shift) << 64;
    unsigned __int128 quotient = dividend / divisor;
    quotient |= quotient * divisor != dividend;
    return (double)quotient * 0x1p-64 / (double)(1ull << shift);
}

enum weir_rc weir_json_number_f64(const struct weir_json_number *number, double *out_value)
{
    static const double powers[] = {1e0,  1e1,  1e2,  1e3,  1e4,  1e5,  1e6,  1e7,  1e8,  1e9,  1e10, 1e11,
                                    1e12, 1e13, 1e14, 1e15, 1e16, 1e17, 1e18, 1e19, 1e20, 1e21, 1e22};
    /* Both operands are exact doubles, so the one operation rounds correctly (Clinger 1990, section 3). */
    if (number->exact && number->mantissa <= 1ull << 53 && number->exponent >= -22 && number->exponent <= 22) {
        double value = (double)number->mantissa;
        value = number->exponent < 0 ? value / powers[-number->exponent] : value * powers[number->exponent];
        *out_value = number->negative ? -value : value;
        return WEIR_OK;
    }
    /* Programs print doubles with up to 17 digits, which is more than a double holds exactly. */
    if (number->exact && number->mantissa > 0 && number->exponent <= 0 && number->exponent >= -MANTISSA_DIGITS_MAX) {
        double value = divide_exactly(number->mantissa, (uint64_t)powers[-number->exponent]);
        *out_value = number->negative ? -value : value;
        return WEIR_OK;
    }
    return weir_f64_read(number->text, out_value);
}

enum weir_rc weir_json_number_decimal(const struct weir_json_number *number, uint8_t precision, uint8_t scale, __int128 *out_unscaled)
{
    int32_t shift = number->exponent + scale;
    if (number->exact && precision <= 18 && shift >= 0 && shift <= 18) {
        __int128 value = number->mantissa;
        __int128 limit = 1;
        for (int32_t i = 0; i < shift; i++) {
            value *= 10;
        }
        for (uint8_t i = 0; i < precision; i++) {
            limit *= 10;
        }
        if (value >= limit) {
            return WEIR_LIMIT;
        }
        *out_unscaled = number->negative ? -value : value;
        return WEIR_OK;
    }
    return weir_decimal_read(number->text, precision, scale, out_unscaled);
}

/* --- skipping -------------------------------------------------------------------------------------------------------- */

/* Passes a key and its colon. Before that it passes all plain members, except the object's last. */
static bool skip_key(struct weir_json *json)
{
    const uint8_t *end = json->end;
    for (const uint8_t *at = json->at; (at = weir_json_plain_string_end(at, end)) != NULL && end - at > 1 && *at == ':'; json->at = at) {
        const uint8_t *value = at + (at[1] == ' ' ? 2 : 1);
        at = weir_json_plain_scalar_end(value, end);
        if (at == NULL || end - at < 2 || *at != ',') {
            json->at = value;
            return true;
        }
        at += at[1] == ' ' ? 2 : 1;
    }
    struct weir_json_string key;
    weir_json_skip_blank(json);
    if (!weir_json_string(json, &key)) {
        return false;
    }
    weir_json_skip_blank(json);
    return weir_json_accept(json, ':') || fail(json, json->at, "expected ':' after a key");
}

static bool skip_scalar(struct weir_json *json)
{
    struct weir_json_string string;
    struct weir_json_number number;
    const uint8_t *after = weir_json_plain_scalar_end(json->at, json->end);
    if (after != NULL) {
        json->at = after;
        return true;
    }
    uint8_t first = json->at < json->end ? *json->at : 0;
    if (first == '"') {
        return read_any_string(json, &string);
    }
    if (weir_json_accept_non_finite(json, &(double){0})) {
        return true;
    }
    if (first == '-' || is_digit(first)) {
        return weir_json_number(json, &number);
    }
    return weir_json_accept_word(json, "true") || weir_json_accept_word(json, "false") || weir_json_accept_word(json, "null") ||
           fail(json, json->at, "expected a value");
}

/* Behind a value: closes the containers that end here. False: failed; *out_more: another value follows. */
static bool skip_closers(struct weir_json *json, uint64_t *objects, uint32_t *open, bool *out_more)
{
    *out_more = false;
    while (*open > 0) {
        bool object = (*objects & 1) != 0;
        weir_json_skip_blank(json);
        if (weir_json_accept(json, ',')) {
            weir_json_skip_blank(json);
            *out_more = true;
            return true;
        }
        if (!weir_json_accept(json, object ? '}' : ']')) {
            return fail(json, json->at, object ? "expected ',' or '}'" : "expected ',' or ']'");
        }
        *objects >>= 1;
        (*open)--;
    }
    return true;
}

bool weir_json_skip(struct weir_json *json, uint32_t depth)
{
    _Static_assert(WEIR_JSON_DEPTH_MAX <= 64, "one bit of `objects` per open container");
    uint64_t objects = 0; /* lowest bit: the innermost open container is an object */
    uint32_t open = 0;
    bool more = true;
    while (more) {
        weir_json_skip_blank(json);
        uint8_t first = json->at < json->end ? *json->at : 0;
        bool opened = false;
        if (first == '{' || first == '[') {
            if (depth + open >= WEIR_JSON_DEPTH_MAX) {
                return fail(json, json->at, "values are nested too deeply");
            }
            json->at++;
            weir_json_skip_blank(json);
            opened = !weir_json_accept(json, first == '{' ? '}' : ']');
            if (opened) {
                open++;
                objects = objects << 1 | (first == '{');
            }
        } else if (!skip_scalar(json)) {
            return false;
        }
        if (!opened && !skip_closers(json, &objects, &open, &more)) {
            return false;
        }
        if (more && (objects & 1) != 0 && !skip_key(json)) {
            return false;
        }
    }
    return true;
}

/* --- writing --------------------------------------------------------------------------------------------------------- */

static uint8_t *write_escape(uint8_t c, uint8_t *to)
{
    static const char letters[] = "\b\t\n\f\r\"\\";
    static const char names[] = "btnfr\"\\";
    const char *letter = c == 0 ? NULL : strchr(letters, c);
    *to++ = '\\';
    if (letter != NULL) {
        *to++ = (uint8_t)names[letter - letters];
        return to;
    }
    memcpy(to, "u00", 3);
    to[3] = (uint8_t)"0123456789ABCDEF"[c >> 4];
    to[4] = (uint8_t)"0123456789ABCDEF"[c & 15];
    return to + 5;
}

/* Copies text that may not be UTF-8: each malformed byte becomes U+FFFD. */
static uint8_t *copy_checked(const uint8_t *at, const uint8_t *end, uint8_t *to)
{
    while (at < end) {
        const uint8_t *bad = utf8_first_bad(at, end);
        memcpy(to, at, (size_t)(bad - at));
        to += bad - at;
        at = bad;
        if (at < end) {
            to = utf8_put(to, 0xfffd);
            at++;
        }
    }
    return to;
}

static inline bool is_plain_word(uint64_t word)
{
    const uint64_t ones = 0x0101010101010101u;
    return ((word | (word - ones * ' ') | ((word ^ ones * '"') - ones) | ((word ^ ones * '\\') - ones)) & ones * 0x80) == 0;
}

/* Copies a prefix that is ASCII and needs no escapes, mostly the whole text, and returns its length.
 * The last load overlaps the one before, so there is no loop over bytes. */
static inline size_t copy_plain(struct weir_slice text, uint8_t *to)
{
    const uint8_t *from = text.data;
    size_t len = text.len;
    if (len >= 16) {
        for (size_t done = 0; done < len; done += 16) {
            size_t at = done + 16 <= len ? done : len - 16;
            if ((weir_json_bytes_stops(from + at) | weir_json_bytes_high(from + at)) != 0) {
                return done;
            }
            memcpy(to + at, from + at, 16);
        }
        return len;
    }
    if (len >= 4) {
        size_t second = len / 8 * 4;
        const size_t places[] = {0, second, len - 4 - second, len - 4};
        uint32_t words[4];
#pragma GCC unroll 4
        for (int i = 0; i < 4; i++) {
            memcpy(&words[i], from + places[i], 4);
            memcpy(to + places[i], &words[i], 4);
        }
        return is_plain_word(words[0] | (uint64_t)words[1] << 32) && is_plain_word(words[2] | (uint64_t)words[3] << 32) ? len : 0;
    }
    size_t done = 0;
    for (; done < len && is_plain_word(from[done] * 0x0101010101010101u); done++) {
        to[done] = from[done];
    }
    return done;
}

/* What stands between the quotes. */
static uint8_t *write_text(const uint8_t *at, const uint8_t *end, uint8_t *to)
{
    while (at < end) {
        bool high = false;
        const uint8_t *stop = scan_plain(at, end, &high);
        size_t plain = (size_t)(stop - at);
        if (high) {
            to = copy_checked(at, stop, to);
        } else {
            memcpy(to, at, plain);
            to += plain;
        }
        at = stop;
        if (at < end) {
            to = write_escape(*at, to);
            at++;
        }
    }
    return to;
}

uint8_t *weir_json_write_string(struct weir_slice text, uint8_t *to)
{
    *to++ = '"';
    size_t plain = copy_plain(text, to);
    to = plain == text.len ? to + plain : write_text(text.data + plain, text.data + text.len, to + plain);
    *to++ = '"';
    return to;
}

/* The first character of four bytes (beyond U+FFFF) at or behind `at`, or end. */
static const uint8_t *first_pair(const uint8_t *at, const uint8_t *end)
{
    for (; at < end; at++) {
        while (end - at >= 16 && weir_json_bytes_high(at) == 0) {
            at += 16;
        }
        if (at < end && *at >= 0xf0 && utf8_sequence(at, end) == 4) {
            return at;
        }
    }
    return end;
}

static uint8_t *write_unit(uint32_t unit, uint8_t *to)
{
    *to++ = '\\';
    *to++ = 'u';
    for (int32_t shift = 12; shift >= 0; shift -= 4) {
        *to++ = (uint8_t)"0123456789ABCDEF"[(unit >> shift) & 15];
    }
    return to;
}

__attribute__((noinline)) static uint8_t *write_text_with_pairs(const uint8_t *at, const uint8_t *end, uint8_t *to)
{
    while (at < end) {
        const uint8_t *pair = first_pair(at, end);
        to = write_text(at, pair, to);
        at = pair;
        if (at < end) {
            uint32_t code = (uint32_t)(at[0] & 7) << 18 | (uint32_t)(at[1] & 63) << 12 | (uint32_t)(at[2] & 63) << 6 | (at[3] & 63);
            to = write_unit(0xd800 + ((code - 0x10000) >> 10), to);
            to = write_unit(0xdc00 + ((code - 0x10000) & 0x3ff), to);
            at += 4;
        }
    }
    return to;
}

uint8_t *weir_json_write_string_pairs(struct weir_slice text, uint8_t *to)
{
    *to++ = '"';
    size_t plain = copy_plain(text, to);
    to = plain == text.len ? to + plain : write_text_with_pairs(text.data + plain, text.data + text.len, to + plain);
    *to++ = '"';
    return to;
}
