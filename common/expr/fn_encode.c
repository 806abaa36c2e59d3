/*
 * Other notations for texts and numbers: digits, base64, character sets.
 */
#include "common/base/base64.h"
#include "common/data/sortkey.h"
#include "common/expr/fn_row.h"
#include "common/expr/scan.h"
#include "common/sql/sql_calls.h"

void weir__put_hex(struct weir_buf *out, struct weir_slice bytes, bool upper)
{
    const char *digits = upper ? "0123456789ABCDEF" : "0123456789abcdef";
    uint8_t *to = weir_buf_reserve(out, 2 * bytes.len + 1);
    for (size_t i = 0; i < bytes.len; i++) {
        to[2 * i] = (uint8_t)digits[bytes.data[i] >> 4];
        to[2 * i + 1] = (uint8_t)digits[bytes.data[i] & 15];
    }
    out->len += 2 * bytes.len;
}

WEIR_ROW_KERNEL(hex_text, WEIR_NULL_IF_ANY)
{
    weir__put_hex(&row->scratch, weir__row_text(row, 0), true);
    return weir__row_give_scratch(row);
}

WEIR_ROW_KERNEL(hex_integer, WEIR_NULL_IF_ANY)
{
    weir_buf_put_fmt(&row->scratch, "%llX", (unsigned long long)weir__row_value(row, 0).u.i64);
    return weir__row_give_scratch(row);
}

WEIR_ROW_KERNEL(bin, WEIR_NULL_IF_ANY)
{
    uint64_t number = (uint64_t)weir__row_value(row, 0).u.i64;
    for (int bit = 63 - __builtin_clzll(number | 1); bit >= 0; bit--) {
        weir_buf_put_u8(&row->scratch, (number >> bit & 1) != 0 ? '1' : '0');
    }
    return weir__row_give_scratch(row);
}

WEIR_ROW_KERNEL(to_base64, WEIR_NULL_IF_ANY)
{
    struct weir_slice bytes = weir__row_text(row, 0);
    uint8_t *start = weir_buf_reserve(&row->scratch, (bytes.len / 3 + 1) * 4);
    return weir__row_give_bytes(row, weir_slice(start, (size_t)(weir_base64_write(start, bytes) - start)));
}

/* The padding may be missing. */
WEIR_ROW_KERNEL(from_base64, WEIR_NULL_IF_ANY)
{
    struct weir_slice text = weir__row_text(row, 0);
    weir_buf_put_slice(&row->scratch, text);
    weir_buf_put(&row->scratch, "===", (4 - text.len % 4) % 4);
    uint8_t *bytes = weir_buf_reserve(&row->scratch, row->scratch.len + 1);
    size_t len = 0;
    if (!weir_base64_read(weir_buf_slice(&row->scratch), bytes, &len)) {
        return weir__fn_refuse(row->call, text, "is not base64");
    }
    return weir__row_give_bytes(row, weir_slice(bytes, len));
}

/* --- character sets --- */

struct charset {
    const char *name;
    uint32_t byte_max; /* the highest character, if each is one byte */
    bool utf16, little_endian, has_mark;
};

static const char UNKNOWN_CHARSET[] = "is not supported; expected UTF-8, UTF-16, UTF-16BE, UTF-16LE, US-ASCII or ISO-8859-1";

static const struct charset *find_charset(struct weir_slice name)
{
    static const struct charset charsets[] = {
        {.name = "UTF-8"},
        {.name = "UTF8"},
        {.name = "US-ASCII", .byte_max = 0x7f},
        {.name = "ISO-8859-1", .byte_max = 0xff},
        {.name = "UTF-16", .utf16 = true, .has_mark = true},
        {.name = "UTF-16BE", .utf16 = true},
        {.name = "UTF-16LE", .utf16 = true, .little_endian = true},
    };
    for (size_t i = 0; i < sizeof(charsets) / sizeof(charsets[0]); i++) {
        if (weir__is_word_any_case(name, charsets[i].name)) {
            return &charsets[i];
        }
    }
    return NULL;
}

uint32_t weir__utf16_units(uint32_t code, uint16_t out_units[2])
{
    out_units[0] = (uint16_t)(code <= 0xffff ? code : 0xd800 + ((code - 0x10000) >> 10));
    out_units[1] = (uint16_t)(0xdc00 + (code & 0x3ff));
    return code <= 0xffff ? 1 : 2;
}

WEIR_ROW_KERNEL(encode, WEIR_NULL_IF_ANY)
{
    const struct charset *charset = find_charset(weir__row_text(row, 1));
    if (charset == NULL) {
        return weir__fn_refuse(row->call, weir__row_text(row, 1), UNKNOWN_CHARSET);
    }
    struct weir_slice rest = weir__row_text(row, 0);
    if (!charset->utf16 && charset->byte_max == 0) {
        return weir__row_give_part(row, rest);
    }
    weir_buf_put_str(&row->scratch, charset->has_mark && rest.len > 0 ? "\xfe\xff" : "");
    while (rest.len > 0) {
        uint32_t code = weir__scan_char(&rest);
        if (!charset->utf16) {
            weir_buf_put_u8(&row->scratch, code <= charset->byte_max ? (uint8_t)code : '?');
            continue;
        }
        uint16_t units[2];
        for (uint32_t i = 0, count = weir__utf16_units(code, units); i < count; i++) {
            weir_buf_put_u16(&row->scratch, charset->little_endian ? units[i] : __builtin_bswap16(units[i]));
        }
    }
    return weir__row_give_scratch(row);
}

static uint32_t scan_unit(struct weir_slice *rest, bool little_endian)
{
    struct weir_slice two = weir__scan_bytes(rest, 2);
    return two.len < 2 ? WEIR_REPLACEMENT_CHAR : (uint32_t)two.data[little_endian] << 8 | two.data[!little_endian];
}

static uint32_t scan_utf16(struct weir_slice *rest, bool little_endian)
{
    uint32_t unit = scan_unit(rest, little_endian);
    struct weir_slice behind = *rest;
    uint32_t low = scan_unit(&behind, little_endian);
    if ((unit & 0xfc00) == 0xd800 && (low & 0xfc00) == 0xdc00) {
        *rest = behind;
        return 0x10000 + ((unit & 0x3ff) << 10) + (low & 0x3ff);
    }
    return (unit & 0xf800) == 0xd800 ? WEIR_REPLACEMENT_CHAR : unit;
}

WEIR_ROW_KERNEL(decode, WEIR_NULL_IF_ANY)
{
    const struct charset *charset = find_charset(weir__row_text(row, 1));
    if (charset == NULL) {
        return weir__fn_refuse(row->call, weir__row_text(row, 1), UNKNOWN_CHARSET);
    }
    if (!charset->utf16 && charset->byte_max == 0) {
        return weir__row_give_part(row, weir__row_utf8(row, 0));
    }
    struct weir_slice rest = weir__row_text(row, 0);
    bool little_endian = charset->little_endian ||
                         (charset->has_mark && !weir__scan_word(&rest, "\xfe\xff") && weir__scan_word(&rest, "\xff\xfe"));
    while (rest.len > 0) {
        uint32_t code = charset->utf16 ? scan_utf16(&rest, little_endian) : weir__scan_bytes(&rest, 1).data[0];
        weir_text_encode(&row->scratch, charset->utf16 || code <= charset->byte_max ? code : WEIR_REPLACEMENT_CHAR);
    }
    return weir__row_give_scratch(row);
}

WEIR_ROW_KERNEL(unhex, WEIR_NULL_IF_ANY)
{
    for (struct weir_slice rest = weir__row_text(row, 0); rest.len > 0;) {
        bool is_odd = rest.len % 2 == 1;
        int32_t byte = weir__scan_hex(&rest, is_odd ? 1 : 2);
        if (byte < 0) {
            return weir__row_give_null(row);
        }
        weir_buf_put_u8(&row->scratch, is_odd ? 0 : (uint8_t)byte);
    }
    return weir__row_give_scratch(row);
}

/* See WEIR_SQL_SORT_KEY. */
WEIR_ROW_KERNEL(sort_key, WEIR_NULL_IF_ANY)
{
    struct weir_slice directions = weir__row_text_or_empty(row, 0);
    for (uint32_t i = 0; i + 1 < row->call->nargs; i++) {
        int flags = i < directions.len ? directions.data[i] - '0' : 0;
        const struct weir_sort_key key = {.descending = (flags & WEIR_SQL_SORT_DESCENDING) != 0, .nulls_last = (flags & WEIR_SQL_SORT_NULLS_LAST) != 0};
        struct weir_value value = weir__row_value(row, i + 1);
        weir_sortkey_put_value(&row->scratch, &value, key);
    }
    return weir__row_give_scratch(row);
}
