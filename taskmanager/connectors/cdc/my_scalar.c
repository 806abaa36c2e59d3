#include "taskmanager/connectors/cdc/my_scalar.h"

#include "common/data/number.h"
#include "common/expr/scan.h"

#include <math.h>
#include <stdio.h>
#define ZLIB_CONST
#include <zlib.h>

enum { GROUP_DIGITS = 9, DECIMAL_DIGITS_MAX = 81, PLAIN_DIGITS_MAX = 15, INFLATE_RATIO_MAX = 1100 };

static const uint8_t group_bytes[GROUP_DIGITS + 1] = {0, 1, 1, 2, 2, 3, 3, 4, 4, 4};
static const uint32_t powers[GROUP_DIGITS + 1] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000, 1000000000};

uint64_t weir__my_read_packed(struct weir_reader *reader)
{
    uint8_t first = weir_read_u8(reader);
    return first < 252 ? first : weir__my_little(weir_read_raw(reader, first == 252 ? 2 : first == 253 ? 3 : 8));
}

struct weir_slice weir__my_read_counted(struct weir_reader *reader)
{
    return weir_read_raw(reader, weir__my_read_packed(reader));
}

/* The buffer has room. `mark` stands in front of the digits, unless it is 0. */
static inline void put_digits(struct weir_buf *out, uint8_t mark, uint32_t number, uint32_t digits)
{
    out->data[out->len] = mark;
    out->len += mark != 0;
    uint8_t *to = out->data + out->len;
    out->len += digits;
    for (; digits > 0; number /= 10) {
        to[--digits] = (uint8_t)('0' + number % 10);
    }
}

uint32_t weir__my_decimal_bytes(uint32_t precision, uint32_t scale)
{
    if (scale > precision || precision > DECIMAL_DIGITS_MAX) {
        return 0;
    }
    uint32_t whole = precision - scale;
    return 4 * (whole / GROUP_DIGITS + scale / GROUP_DIGITS) + group_bytes[whole % GROUP_DIGITS] + group_bytes[scale % GROUP_DIGITS];
}

/* The digits lie in groups of nine, counted from the point. A negative number has all bits inverted,
 * and the first bit of any number is inverted once more. */
bool weir__my_put_decimal(struct weir_buf *out, struct weir_slice bytes, uint32_t precision, uint32_t scale)
{
    if (bytes.len == 0 || bytes.len != weir__my_decimal_bytes(precision, scale)) {
        return false;
    }
    bool is_negative = (bytes.data[0] & 0x80) == 0;
    uint8_t digits[DECIMAL_DIGITS_MAX];
    memset(digits, '0', sizeof(digits));
    uint32_t whole = precision - scale, zeros = 0;
    for (uint32_t at = 0; at < precision;) {
        uint32_t count = at < whole ? (whole - at - 1) % GROUP_DIGITS + 1 : precision - at < GROUP_DIGITS ? precision - at : GROUP_DIGITS;
        uint32_t bits = 8U * group_bytes[count];
        uint64_t group = weir__my_big(weir__scan_bytes(&bytes, group_bytes[count]));
        group ^= (at == 0 ? 1ULL << (bits - 1) : 0) ^ (is_negative ? (1ULL << bits) - 1 : 0);
        if (group >= powers[count]) {
            return false;
        }
        at += count;
        for (uint32_t i = at, rest = (uint32_t)group; rest > 0; rest /= 10) {
            digits[--i] = (uint8_t)('0' + rest % 10);
        }
    }
    while (zeros < precision && digits[zeros] == '0') {
        zeros++;
    }
    weir_buf_put_str(out, is_negative && zeros < precision ? "-" : "");
    weir_buf_put_slice(out, zeros < whole ? weir_slice(digits + zeros, whole - zeros) : weir_slice("0", 1));
    if (scale > 0) {
        weir_buf_put_u8(out, '.');
        weir_buf_put(out, digits + whole, scale);
    }
    return true;
}

/* Writes the fewest digits that stand for a positive number. The point follows the first *out_point of them. */
static int shortest_digits(double number, char digits[WEIR_NUMBER_TEXT_MAX], int *out_point)
{
    char text[WEIR_NUMBER_TEXT_MAX];
    struct weir_slice rest = weir_slice(text, weir_f64_write(number, text));
    struct weir_slice mantissa = weir__scan_until(&rest, "E");
    int count = 0, point = weir__scan_word(&rest, "E-")  ? -(int)weir__scan_number(&rest, 3)
                           : weir__scan_word(&rest, "E") ? (int)weir__scan_number(&rest, 3)
                                                         : 0;
    bool is_fraction = false;
    for (size_t i = 0; i < mantissa.len; i++) {
        if (mantissa.data[i] == '.') {
            is_fraction = true;
        } else if (count == 0 && mantissa.data[i] == '0') {
            point -= is_fraction;
        } else {
            digits[count++] = (char)mantissa.data[i];
            point += !is_fraction;
        }
    }
    while (count > 1 && digits[count - 1] == '0') {
        count--;
    }
    if (count == 2 && fpclassify(number) == FP_SUBNORMAL) { /* our own text always has two digits, as 4.9E-324 */
        int rounded = digits[0] - '0' + (digits[1] >= '5');
        double back = 0;
        int len = snprintf(text, sizeof(text), "%de%d", rounded, point - 1);
        if (weir_f64_read(weir_slice(text, (size_t)len), &back) == WEIR_OK && back == number) {
            digits[0] = (char)('0' + (rounded == 10 ? 1 : rounded));
            point += rounded == 10;
            count = 1;
        }
    }
    *out_point = point;
    return count;
}

bool weir__my_put_double(struct weir_buf *out, double number)
{
    if (!isfinite(number)) {
        return false;
    }
    weir_buf_put_str(out, signbit(number) ? "-" : "");
    if (number == 0) {
        weir_buf_put_u8(out, '0');
        return true;
    }
    char digits[WEIR_NUMBER_TEXT_MAX] = "";
    int point = 0, count = shortest_digits(fabs(number), digits, &point);
    if (point <= -PLAIN_DIGITS_MAX || (point > PLAIN_DIGITS_MAX && count <= point)) {
        weir_buf_put_fmt(out, "%c%s%.*se%d", digits[0], count > 1 ? "." : "", count - 1, digits + 1, point - 1);
        return true;
    }
    for (int i = point > 0 ? 0 : point - 1; i < count || i < point; i++) {
        weir_buf_put_str(out, i == point ? "." : "");
        weir_buf_put_u8(out, i >= 0 && i < count ? (uint8_t)digits[i] : '0');
    }
    return true;
}

void weir__my_put_date(struct weir_buf *out, uint64_t packed)
{
    uint32_t months = (uint32_t)(packed >> 46);
    (void)weir_buf_reserve(out, sizeof("2026-01-01"));
    put_digits(out, 0, months / 13, 4);
    put_digits(out, '-', months % 13, 2);
    put_digits(out, '-', packed >> 41 & 31, 2);
}

void weir__my_put_time(struct weir_buf *out, int64_t packed, uint32_t digits)
{
    uint64_t amount = packed < 0 ? -(uint64_t)packed : (uint64_t)packed;
    uint32_t hours = amount >> 36 & 1023;
    (void)weir_buf_reserve(out, sizeof("-838:59:59.") + digits);
    put_digits(out, packed < 0 ? '-' : 0, hours, hours < 100 ? 2 : 3);
    put_digits(out, ':', amount >> 30 & 63, 2);
    put_digits(out, ':', amount >> 24 & 63, 2);
    if (digits > 0) {
        put_digits(out, '.', (uint32_t)(amount & 0xffffff) / powers[6 - digits], digits);
    }
}

void weir__my_put_datetime(struct weir_buf *out, uint64_t packed, uint32_t digits)
{
    weir__my_put_date(out, packed);
    weir_buf_put_u8(out, ' ');
    weir__my_put_time(out, (int64_t)(packed & ((1ULL << 41) - 1)), digits);
}

/* The first byte has the method, whether zlib's frame is left out, and the bytes of the length. */
bool weir__my_inflate(struct weir_slice bytes, size_t bytes_max, struct weir_buf *out)
{
    struct weir_reader reader = weir_reader(bytes);
    uint8_t head = weir_read_u8(&reader);
    uint64_t len = weir__my_big(weir_read_raw(&reader, head & 7));
    z_stream stream = {.next_in = reader.rest.data, .avail_in = (uInt)reader.rest.len};
    if (reader.failed || head >> 4 != 8 || len > bytes_max || len > INFLATE_RATIO_MAX * bytes.len ||
        inflateInit2(&stream, (head & 8) != 0 ? -MAX_WBITS : MAX_WBITS) != Z_OK) {
        return false;
    }
    stream.next_out = weir_buf_reserve(out, len + 1);
    stream.avail_out = (uInt)len;
    bool is_whole = inflate(&stream, Z_FINISH) == Z_STREAM_END && stream.avail_out == 0;
    (void)inflateEnd(&stream);
    out->len += is_whole ? len : 0;
    return is_whole;
}
