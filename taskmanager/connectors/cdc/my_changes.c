#include "taskmanager/connectors/cdc/my_changes.h"

#include "common/data/datetime.h"
#include "common/expr/fn_row.h"
#include "taskmanager/connectors/cdc/my_json.h"
#include "taskmanager/connectors/cdc/my_scalar.h"

#include <inttypes.h>

enum { PARTIAL_JSON = 1, SECOND_US = 1000000, ADDRESS_GROUPS = 8 };

/* The server would print only six digits of a FLOAT, pad numbers to their width, and give a BIT as bytes. */
void weir__my_put_selected(struct weir_buf *sql, const struct weir_jdbc_column *column)
{
    enum weir_jdbc_kind kind = column->kind;
    bool is_padded = weir__jdbc_kind_is_number(kind) && (column->is_year || strstr(column->full_type, "zerofill") != NULL);
    weir_buf_put_str(sql, column->quoted);
    weir_buf_put_str(sql, kind == WEIR_JDBC_FLOAT || kind == WEIR_JDBC_DOUBLE ? " + 0e0"
                          : kind == WEIR_JDBC_BITS                            ? " | 0"
                          : is_padded                                         ? " + 0"
                                                                              : "");
}

void weir__my_change_fini(struct weir_my_change *change)
{
    weir_arena_destroy(change->arena);
    weir_buf_fini(&change->scratch);
    weir_buf_fini(&change->unpacked);
    *change = (struct weir_my_change){0};
}

/* --- times --- */

/* The fraction of a second has one byte for each two digits. */
static uint64_t micros_of(uint64_t fraction, size_t bytes)
{
    return (fraction * (bytes == 1 ? 10000 : bytes == 2 ? 100 : 1)) & 0xffffff;
}

/* A TIME or a DATETIME is one signed number with its fraction, whose highest bit is inverted. */
static int64_t packed_of(struct weir_slice bytes, size_t whole_bytes)
{
    size_t fraction_bits = 8 * (bytes.len - whole_bytes);
    uint64_t stored = weir__my_big(bytes), zero = 1ULL << (8 * bytes.len - 1);
    uint64_t amount = (stored < zero ? zero - stored : stored - zero) & INT64_MAX;
    uint64_t packed = ((amount >> fraction_bits) << 24 | micros_of(amount & ((1ULL << fraction_bits) - 1), fraction_bits / 8)) & INT64_MAX;
    return stored < zero ? -(int64_t)packed : (int64_t)packed;
}

static void put_timestamp(struct weir_buf *out, struct weir_slice bytes, uint32_t digits)
{
    uint64_t fraction = micros_of(weir__my_big(weir_slice(bytes.data + 4, bytes.len - 4)), bytes.len - 4);
    int64_t micros = (int64_t)(weir__my_big(weir_slice(bytes.data, 4)) * SECOND_US + fraction);
    char text[40];
    if (micros == 0) {
        weir__my_put_datetime(out, 0, digits);
    } else {
        weir_buf_put(out, text, weir_timestamp_write(micros, (int32_t)digits, ' ', text));
    }
}

/* --- MariaDB's UUID, INET4 and INET6 --- */

static void put_uuid(struct weir_buf *out, const uint8_t *bytes)
{
    static const uint8_t starts[] = {0, 4, 6, 8, 10, 16};
    for (size_t i = 0; i + 1 < sizeof(starts); i++) {
        weir_buf_put_str(out, i > 0 ? "-" : "");
        weir__put_hex(out, weir_slice(bytes + starts[i], (size_t)(starts[i + 1] - starts[i])), false);
    }
}

/* Unlike inet_ntop, the server also leaves out a single group of zeros. */
static void put_address(struct weir_buf *out, struct weir_slice bytes)
{
    size_t ngroups = bytes.len == 4 ? 0 : ADDRESS_GROUPS, gap = 0, gap_len = 0;
    unsigned groups[ADDRESS_GROUPS] = {0};
    for (size_t i = 0, zeros = 0; i < ngroups; i++) {
        groups[i] = (unsigned)weir__my_big(weir_slice(bytes.data + 2 * i, 2));
        zeros = groups[i] == 0 ? zeros + 1 : 0;
        gap = zeros > gap_len ? i + 1 - zeros : gap;
        gap_len = zeros > gap_len ? zeros : gap_len;
    }
    bool has_v4 = ngroups == 0 || (gap == 0 && (gap_len == 6 || (gap_len == 5 && groups[5] == 0xffff)));
    for (size_t i = 0; i < ngroups && !(has_v4 && i == 6); i++) {
        if (i < gap || i >= gap + gap_len) {
            weir_buf_put_fmt(out, "%x%s", groups[i], i + 1 < ngroups ? ":" : "");
        } else if (i == gap) {
            weir_buf_put_str(out, i == 0 ? "::" : ":");
        }
    }
    if (has_v4) {
        const uint8_t *four = bytes.data + bytes.len - 4;
        weir_buf_put_fmt(out, "%u.%u.%u.%u", four[0], four[1], four[2], four[3]);
    }
}

/* --- values --- */

static struct weir_cdc_cell text_cell(struct weir_slice text)
{
    return (struct weir_cdc_cell){.form = WEIR_CDC_TEXT, .text = text.len > 0 ? text : weir_slice("", 0)};
}

/* The cell of what `scratch` has, or else a bad one. */
static struct weir_cdc_cell keep_scratch(struct weir_my_change *change, bool is_valid)
{
    if (!is_valid) {
        return (struct weir_cdc_cell){.form = WEIR_CDC_BAD,
                                      .text = weir_slice_str("the binary log has a value that is damaged or too long")};
    }
    return text_cell(change->scratch.len > 0 ? weir_arena_slice(change->arena, weir_buf_slice(&change->scratch)) : weir_slice("", 0));
}

static struct weir_cdc_cell read_integer(struct weir_my_change *change, const struct weir_my_column *column, struct weir_slice bytes)
{
    uint64_t bits = column->type == WEIR_MY_BIT ? weir__my_big(bytes) : weir__my_little(bytes);
    if (column->type == WEIR_MY_YEAR) {
        bits += bits > 0 ? 1900 : 0;
    } else if (column->type != WEIR_MY_BIT && !column->is_unsigned) {
        uint64_t sign = 1ULL << (8 * bytes.len - 1);
        bits = (bits ^ sign) - sign;
    } else if (bits > INT64_MAX) {
        weir_buf_put_fmt(&change->scratch, "%" PRIu64, bits);
        return keep_scratch(change, true);
    }
    return (struct weir_cdc_cell){.form = WEIR_CDC_INTEGER, .number = (int64_t)bits};
}

/* The SELECT adds 0, which turns -0 into 0. */
static bool put_real(struct weir_buf *out, struct weir_slice bytes)
{
    uint64_t bits = weir__my_little(bytes);
    uint32_t narrow_bits = (uint32_t)bits;
    double wide;
    float narrow;
    memcpy(&wide, &bits, sizeof(wide));
    memcpy(&narrow, &narrow_bits, sizeof(narrow));
    return weir__my_put_double(out, (bytes.len == sizeof(narrow) ? (double)narrow : wide) + 0.0);
}

/* A value that is no member was stored as 0 outside the strict mode, and is shown as an empty text. */
static struct weir_cdc_cell read_members(struct weir_my_change *change, const struct weir_my_column *column, uint64_t number)
{
    bool is_set = column->type == WEIR_MY_SET;
    if (is_set ? column->nmembers < 64 && number >> column->nmembers != 0 : number > column->nmembers) {
        return keep_scratch(change, false);
    }
    while (number != 0) {
        uint64_t member = is_set ? (uint64_t)__builtin_ctzll(number) : number - 1;
        weir_buf_put_str(&change->scratch, change->scratch.len > 0 ? "," : "");
        weir_buf_put_slice(&change->scratch, weir__my_charset_convert(column->charset, column->members[member], &change->unpacked));
        number = is_set ? number & (number - 1) : 0;
    }
    return keep_scratch(change, true);
}

/* The log leaves out the zeros at the end of a BINARY. */
static struct weir_cdc_cell read_binary(struct weir_my_change *change, const struct weir_my_column *column, struct weir_slice bytes)
{
    if (bytes.len > column->bytes) {
        return keep_scratch(change, false);
    }
    uint8_t *whole = weir_arena_zalloc(change->arena, column->bytes + 1);
    if (bytes.len > 0) {
        memcpy(whole, bytes.data, bytes.len);
    }
    if (column->guise == WEIR_MY_AS_UUID && column->bytes == 16) {
        put_uuid(&change->scratch, whole);
    } else if (column->guise == WEIR_MY_AS_ADDRESS && (column->bytes == 16 || column->bytes == 4)) {
        put_address(&change->scratch, weir_slice(whole, column->bytes));
    } else {
        return text_cell(weir_slice(whole, column->bytes));
    }
    return keep_scratch(change, true);
}

static struct weir_cdc_cell read_text(struct weir_my_change *change, const struct weir_my_column *column, struct weir_slice bytes)
{
    if (column->type == WEIR_MY_CHAR && column->charset->encoding == WEIR_MY_BINARY) {
        return read_binary(change, column, bytes);
    }
    bool is_packed = (column->type == WEIR_MY_PACKED_BLOB || column->type == WEIR_MY_PACKED_VARCHAR) && bytes.len > 0;
    struct weir_slice text = is_packed ? weir_slice(bytes.data + 1, bytes.len - 1) : bytes;
    if (is_packed && bytes.data[0] != 0) {
        weir_buf_clear(&change->unpacked);
        if (!weir__my_inflate(bytes, WEIR_RECORD_BYTES_MAX, &change->unpacked)) {
            return keep_scratch(change, false);
        }
        text = weir_buf_slice(&change->unpacked);
    }
    text = weir__my_charset_convert(column->charset, text, &change->scratch);
    while (column->type == WEIR_MY_CHAR && text.len > 0 && text.data[text.len - 1] == ' ') {
        text.len--;
    }
    return text_cell(text.data == bytes.data || text.len == 0 ? text : weir_arena_slice(change->arena, text));
}

static struct weir_cdc_cell read_value(struct weir_my_change *change, const struct weir_my_column *column, struct weir_slice bytes)
{
    struct weir_buf *out = &change->scratch;
    uint8_t type = column->type;
    bool is_valid = true;
    weir_buf_clear(out);
    if (type == WEIR_MY_JSON) {
        is_valid = weir__my_json_put(out, bytes, weir_slice(NULL, 0), change->arena);
    } else if (type == WEIR_MY_GEOMETRY || type == WEIR_MY_VECTOR) {
        return text_cell(bytes);
    } else if (column->length_bytes > 0 || type == WEIR_MY_ENUM || type == WEIR_MY_SET) {
        return column->charset == NULL    ? keep_scratch(change, false)
               : column->length_bytes > 0 ? read_text(change, column, bytes)
                                          : read_members(change, column, weir__my_little(bytes));
    } else if (type == WEIR_MY_DECIMAL) {
        is_valid = weir__my_put_decimal(out, bytes, column->precision, column->scale);
    } else if (type == WEIR_MY_FLOAT || type == WEIR_MY_DOUBLE) {
        is_valid = put_real(out, bytes);
    } else if (type == WEIR_MY_DATE) {
        uint64_t bits = weir__my_little(bytes);
        weir__my_put_date(out, (((bits >> 9) * 13 + (bits >> 5 & 15)) << 5 | (bits & 31)) << 41);
    } else if (type == WEIR_MY_TIME) {
        weir__my_put_time(out, packed_of(bytes, 3), column->scale);
    } else if (type == WEIR_MY_DATETIME) {
        weir__my_put_datetime(out, (uint64_t)packed_of(bytes, 5), column->scale);
    } else if (type == WEIR_MY_TIMESTAMP) {
        put_timestamp(out, bytes, column->scale);
    } else {
        return read_integer(change, column, bytes);
    }
    return keep_scratch(change, is_valid);
}

/* --- rows --- */

static bool has_bit(struct weir_slice bits, size_t i)
{
    return i / 8 < bits.len && (bits.data[i / 8] >> (i % 8) & 1) != 0;
}

/* Divides a row into cells that have the bytes of their values as their text. */
static struct weir_cdc_cell *split_row(struct weir_my_change *change, const struct weir_my_table *table, struct weir_slice present,
                                       struct weir_reader *reader)
{
    struct weir_cdc_cell *cells = weir_arena_alloc(change->arena, table->ncolumns * sizeof(*cells));
    size_t count = 0;
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        count += has_bit(present, i);
    }
    struct weir_slice nulls = weir_read_raw(reader, (count + 7) / 8);
    for (uint32_t i = 0, seen = 0; i < table->ncolumns; i++) {
        const struct weir_my_column *column = &table->columns[i];
        cells[i] = (struct weir_cdc_cell){.form = !has_bit(present, i)     ? WEIR_CDC_LEFT_OUT
                                                  : has_bit(nulls, seen++) ? WEIR_CDC_NULL
                                                                           : WEIR_CDC_TEXT};
        if (cells[i].form == WEIR_CDC_TEXT) {
            cells[i].text = weir_read_raw(reader, column->length_bytes > 0 ? weir__my_little(weir_read_raw(reader, column->length_bytes))
                                                                           : column->bytes);
        }
    }
    return cells;
}

/* Returns a bit for each JSON column whose value is a list of changes to its old one. */
static struct weir_slice read_options(const struct weir_my_table *table, struct weir_reader *reader)
{
    uint64_t options = weir__my_read_packed(reader);
    size_t count = 0;
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        count += table->columns[i].type == WEIR_MY_JSON;
    }
    reader->failed |= options > PARTIAL_JSON;
    return weir_read_raw(reader, options == PARTIAL_JSON ? (count + 7) / 8 : 0);
}

static struct weir_cdc_cell patch_json(struct weir_my_change *change, const struct weir_cdc_cell *old, struct weir_slice changes)
{
    weir_buf_clear(&change->scratch);
    bool fits = old->form == WEIR_CDC_TEXT && weir__my_json_put(&change->scratch, old->text, changes, change->arena);
    return fits ? keep_scratch(change, true) : (struct weir_cdc_cell){.form = WEIR_CDC_LEFT_OUT};
}

static void read_cells(struct weir_my_change *change, const struct weir_my_column *column, uint32_t i, bool is_partial)
{
    struct weir_cdc_cell none = {.form = WEIR_CDC_NULL};
    struct weir_cdc_cell *before = change->before != NULL ? &change->before[i] : &none,
                         *after = change->after != NULL ? &change->after[i] : &none;
    bool is_same = !is_partial && before->form == after->form && weir_slice_eq(before->text, after->text);
    if (after->form == WEIR_CDC_TEXT) {
        *after = is_partial ? patch_json(change, before, after->text) : read_value(change, column, after->text);
    }
    if (before->form == WEIR_CDC_TEXT) {
        *before = is_same ? *after : read_value(change, column, before->text);
    }
    change->lacks_values |= before->form == WEIR_CDC_LEFT_OUT || after->form == WEIR_CDC_LEFT_OUT;
}

enum weir_rc weir__my_change_take(struct weir_my_change *change, const struct weir_my_table *table, struct weir_my_rows *rows,
                                  struct weir_error *err)
{
    struct weir_reader reader = weir_reader(rows->bytes);
    change->arena = change->arena != NULL ? change->arena : weir_arena_create(0);
    weir_arena_reset(change->arena);
    change->lacks_values = false;
    change->before = rows->has_before ? split_row(change, table, rows->in_before, &reader) : NULL;
    struct weir_slice partial = rows->has_options ? read_options(table, &reader) : weir_slice(NULL, 0);
    change->after = rows->has_after ? split_row(change, table, rows->in_after, &reader) : NULL;
    if (reader.failed || rows->ncolumns != table->ncolumns) {
        return weir_error_set(err, WEIR_CORRUPT, "the binary log has rows of %s.%s that do not fit its description", table->schema,
                              table->name);
    }
    /* A row of no bytes has no column at all, so nothing says how many of them follow. */
    rows->bytes = reader.rest.len < rows->bytes.len ? reader.rest : weir_slice(NULL, 0);
    for (uint32_t i = 0, documents = 0; i < table->ncolumns; i++) {
        bool is_partial = table->columns[i].type == WEIR_MY_JSON && has_bit(partial, documents++);
        if (table->columns[i].is_read) {
            read_cells(change, &table->columns[i], i, is_partial);
        }
    }
    return WEIR_OK;
}
