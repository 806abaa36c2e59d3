/*
 * PRINTF, which follows java.util.Formatter. Unlike C's, that rounds a number's shortest digits half up, and
 * checks each conversion against its argument's type.
 */
#include "common/data/number.h"
#include "common/expr/fn_row.h"
#include "common/expr/scan.h"

#include <inttypes.h>
#include <math.h>
#include <stdlib.h>

enum { ABSENT = -1, NUMBER_DIGITS = 9, WIDTH_MAX = 10000, DEFAULT_PRECISION = 6 };

/* %[index$][flags][width][.precision]letter */
struct conversion {
    int64_t index, width, precision;
    struct weir_slice flags;
    char letter; /* 0: it is malformed */
};

static struct conversion scan_conversion(struct weir_slice *rest)
{
    struct weir_slice start = *rest;
    struct conversion made = {.index = weir__scan_number(rest, NUMBER_DIGITS), .precision = ABSENT};
    if (made.index == ABSENT || !weir__scan_word(rest, "$")) {
        made.index = ABSENT;
        *rest = start;
    }
    for (made.flags.data = rest->data; weir__scan_sees(*rest, "-+ 0,(#<"); made.flags.len++) {
        (void)weir__scan_bytes(rest, 1);
    }
    made.width = weir__scan_number(rest, NUMBER_DIGITS);
    bool has_point = weir__scan_word(rest, ".");
    made.precision = has_point ? weir__scan_number(rest, NUMBER_DIGITS) : ABSENT;
    if (rest->len > 0 && !(has_point && made.precision == ABSENT)) {
        made.letter = (char)*weir__scan_bytes(rest, 1).data;
    }
    return made;
}

static bool has_flag(const struct conversion *conversion, char flag)
{
    return memchr(conversion->flags.data, flag, conversion->flags.len) != NULL;
}

static bool is_any(const struct conversion *conversion, const char *letters)
{
    return conversion->letter != '\0' && strchr(letters, conversion->letter) != NULL;
}

static bool is_well_formed(const struct conversion *conversion)
{
    const char *allowed = is_any(conversion, "df") ? "-+ 0,(" : is_any(conversion, "eE") ? "-+ 0(" : is_any(conversion, "xXo") ? "-0" : "-";
    for (size_t i = 0; i < conversion->flags.len; i++) {
        if (strchr(allowed, conversion->flags.data[i]) == NULL || memchr(conversion->flags.data, conversion->flags.data[i], i) != NULL) {
            return false;
        }
    }
    int paddings = has_flag(conversion, '-') + has_flag(conversion, '0');
    return is_any(conversion, conversion->precision == ABSENT ? "sbfeEdxXo%n" : "sbfeE") && paddings <= (conversion->width != ABSENT) &&
           !(has_flag(conversion, '+') && has_flag(conversion, ' '));
}

/* --- numbers --- */

/* The magnitude is 0.d0d1d2... * 10^point. The first digit is a zero, which takes a carry. */
struct digits {
    char digit[WEIR_NUMBER_TEXT_MAX + 1];
    int64_t count, point;
    bool is_negative;
};

static bool is_real(const struct weir_value *value)
{
    return value->type.id == WEIR_TYPE_DOUBLE || value->type.id == WEIR_TYPE_FLOAT;
}

static struct digits digits_of(const struct weir_value *value)
{
    char text[WEIR_NUMBER_TEXT_MAX + 1];
    text[is_real(value)                        ? weir_f64_write(value->u.f64, text)
         : value->type.id == WEIR_TYPE_DECIMAL ? weir_decimal_write(value->u.decimal, value->type.scale, text)
                                               : weir_i64_write(value->u.i64, text)] = '\0';
    struct digits digits = {.digit = "0", .count = 1, .is_negative = text[0] == '-'};
    const char *at = text + digits.is_negative;
    digits.point = 1 + (int64_t)strcspn(at, ".");
    for (; *at != '\0' && *at != 'E'; at++) {
        digits.digit[digits.count] = *at;
        digits.count += *at != '.';
    }
    digits.point += *at == 'E' ? strtol(at + 1, NULL, 10) : 0;
    return digits;
}

static uint8_t digit_at(const struct digits *digits, int64_t index)
{
    return index >= 0 && index < digits->count ? (uint8_t)digits->digit[index] : '0';
}

/* The index of the first digit that is not zero, or else of the units. */
static int64_t first_significant(const struct digits *digits)
{
    int64_t index = (int64_t)strspn(digits->digit, "0");
    return index < digits->count ? index : digits->point - 1;
}

static void round_to(struct digits *digits, int64_t count)
{
    bool carries = digit_at(digits, count) >= '5';
    digits->count = count < digits->count ? count : digits->count;
    for (int64_t i = count - 1; carries && i >= 0; i--) {
        carries = digits->digit[i] == '9';
        digits->digit[i] = (char)(carries ? '0' : digits->digit[i] + 1);
    }
}

static void put_magnitude(const struct conversion *conversion, struct digits digits, struct weir_buf *out)
{
    int64_t places = conversion->letter == 'd' ? 0 : conversion->precision == ABSENT ? DEFAULT_PRECISION : conversion->precision;
    bool is_scientific = is_any(conversion, "eE");
    round_to(&digits, (is_scientific ? first_significant(&digits) + 1 : digits.point) + places);
    int64_t first = first_significant(&digits), point = is_scientific ? first + 1 : digits.point;
    for (int64_t i = first < point ? first : point - 1; i < point + places; i++) {
        weir_buf_put(out, ".", i == point);
        weir_buf_put(out, ",", i > first && i < point && (point - i) % 3 == 0 && has_flag(conversion, ','));
        weir_buf_put_u8(out, digit_at(&digits, i));
    }
    if (is_scientific) {
        weir_buf_put_fmt(out, "%c%+03" PRId64, conversion->letter, digits.point - point);
    }
}

/* Inserts `fill` at an offset until the characters from `start` on have the conversion's width. */
static void pad(const struct conversion *conversion, size_t start, size_t at, char fill, struct weir_buf *out)
{
    int64_t missing = conversion->width;
    for (size_t i = start; i < out->len; i++) {
        missing -= (out->data[i] & 0xc0) != 0x80;
    }
    if (missing > 0) {
        (void)weir_buf_reserve(out, (size_t)missing);
        memmove(out->data + at + missing, out->data + at, out->len - at);
        memset(out->data + at, fill, (size_t)missing);
        out->len += (size_t)missing;
    }
}

static void put_number(const struct conversion *conversion, const struct weir_value *value, struct weir_buf *out)
{
    if (is_real(value) && isnan(value->u.f64)) {
        weir_buf_put_str(out, conversion->letter == 'E' ? "NAN" : "NaN");
        return;
    }
    struct digits digits = digits_of(value);
    bool is_unsigned = is_any(conversion, "xXo"), is_finite = !is_real(value) || isfinite(value->u.f64);
    bool has_parentheses = digits.is_negative && has_flag(conversion, '(');
    const char *plus = has_flag(conversion, '+') ? "+" : has_flag(conversion, ' ') ? " " : "";
    size_t start = out->len;
    weir_buf_put_str(out, has_parentheses ? "(" : digits.is_negative && !is_unsigned ? "-" : plus);
    size_t digits_at = out->len;
    if (is_unsigned) {
        uint64_t bits = (uint64_t)value->u.i64 & UINT64_MAX >> (64 - 8 * weir_type_width(value->type.id));
        weir_buf_put_fmt(out, conversion->letter == 'x' ? "%" PRIx64 : conversion->letter == 'X' ? "%" PRIX64 : "%" PRIo64, bits);
    } else if (is_finite) {
        put_magnitude(conversion, digits, out);
    } else {
        weir_buf_put_str(out, conversion->letter == 'E' ? "INFINITY" : "Infinity");
    }
    weir_buf_put(out, ")", has_parentheses);
    if (is_finite && has_flag(conversion, '0')) {
        pad(conversion, start, digits_at, '0', out);
    }
}

/* --- the format --- */

/* False if the conversion does not take the value's type. */
static bool put_argument(struct weir_fn_row *row, const struct conversion *conversion, struct weir_value value)
{
    if (!value.is_null && !is_any(conversion, "sb")) {
        bool fits = weir_type_is_numeric(value.type.id) && weir_type_is_integer(value.type.id) == is_any(conversion, "dxXo");
        if (fits) {
            put_number(conversion, &value, &row->scratch);
        }
        return fits;
    }
    struct weir_value text = {.type = weir_type_of(WEIR_TYPE_VARCHAR), .u.str = weir_slice_str(is_any(conversion, "XE") ? "NULL" : "null")};
    bool is_boolean = !value.is_null && value.type.id == WEIR_TYPE_BOOLEAN;
    if (is_boolean || conversion->letter == 'b') {
        text.u.str = weir_slice_str((is_boolean ? value.u.boolean : !value.is_null) ? "true" : "false");
    } else if (!value.is_null && !weir__cast_value(row->call, &value, &text)) {
        return false;
    }
    struct weir_slice cut = conversion->precision == ABSENT ? weir_slice_str("") : text.u.str;
    for (int64_t i = 0; i < conversion->precision && cut.len > 0; i++) {
        (void)weir__scan_char(&cut);
    }
    weir_buf_put(&row->scratch, text.u.str.data, text.u.str.len - cut.len);
    return true;
}

static bool put_conversion(struct weir_fn_row *row, const struct conversion *conversion, uint32_t *last_index)
{
    size_t start = row->scratch.len;
    if (is_any(conversion, "%n")) {
        weir_buf_put_u8(&row->scratch, conversion->letter == 'n' ? '\n' : '%');
    } else {
        uint32_t index = conversion->index == ABSENT ? ++*last_index : (uint32_t)conversion->index;
        if (index == 0 || index >= row->call->nargs || !put_argument(row, conversion, weir__row_value(row, index))) {
            return false;
        }
    }
    pad(conversion, start, has_flag(conversion, '-') ? row->scratch.len : start, ' ', &row->scratch);
    return true;
}

WEIR_ROW_KERNEL(printf, WEIR_NULL_IF_FIRST)
{
    struct weir_slice rest = weir__row_text(row, 0);
    uint32_t last_index = 0;
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK) {
        weir_buf_put_slice(&row->scratch, weir__scan_until(&rest, "%"));
        if (!weir__scan_word(&rest, "%")) {
            return weir__row_give_scratch(row);
        }
        struct conversion conversion = scan_conversion(&rest);
        if (is_any(&conversion, "SBhHcCgGaAtT") || has_flag(&conversion, '#') || has_flag(&conversion, '<') ||
            conversion.width > WIDTH_MAX || conversion.precision > WIDTH_MAX) {
            return weir__fn_refuse(
                row->call, weir__row_text(row, 0),
                "is not supported; use the conversions s, b, d, x, X, o, f, e and E without # or <, and widths up to 10,000");
        }
        if (!is_well_formed(&conversion) || !put_conversion(row, &conversion, &last_index)) {
            return weir__row_give_null(row);
        }
        rc = weir__row_check_scratch(row);
    }
    return rc;
}
