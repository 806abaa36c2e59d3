#include "taskmanager/formats/fmt_debezium_gaps.h"

#include "common/base/base64.h"
#include "common/base/bitmap.h"
#include "common/expr/fn_row.h"
#include "common/json/json.h"
#include "common/plan/warning_codes.h"

#include <ctype.h>

#define USUAL_PLACEHOLDER "__debezium_unavailable_value"
#define USUAL_UUID "b68a35a7-17ad-35b3-af2a-ae46edb4545a" /* version 3, of those bytes */

enum { BLANK_NULL = 1, BLANK_ZERO = 2 };
enum { KEY_COLUMNS_MAX = 4 }; /* (DEBEZIUM-4) an old row with more values is taken to be whole */

enum { WORD_BYTES = 4, LONG_TRACE_BYTES = 24 };

static uint32_t hash_word(const uint8_t *at)
{
    return weir_le_get_u32(at) * 0x9e3779b1U >> (32 - DEBEZIUM_WORD_BITS);
}

/* Moves the buffer's text into the arena. */
static const char *keep(struct debezium_gaps *gaps, struct weir_buf *text)
{
    const char *kept = weir_arena_strndup(gaps->arena, text->data, text->len);
    weir_buf_clear(text);
    return kept;
}

static const char *quote(struct debezium_gaps *gaps, const char *text)
{
    uint8_t *json = weir_arena_zalloc(gaps->arena, WEIR_JSON_STRING_BYTES_MAX(strlen(text)) + 8);
    *weir_json_write_string(weir_slice_str(text), json) = '\0';
    return (const char *)json;
}

static const char *list_bytes(struct debezium_gaps *gaps, struct weir_slice bytes, const char *fraction, struct weir_buf *buf)
{
    for (size_t i = 0; i < bytes.len; i++) {
        weir_buf_put_fmt(buf, "%c%u%s%s", i == 0 ? '[' : ',', bytes.data[i], fraction, i + 1 == bytes.len ? "]" : "");
    }
    return keep(gaps, buf);
}

/* A text has the placeholder itself, and bytes have it in base64 or hexadecimal. An array has it as
 * its only element, or its bytes as numbers. An hstore has it as a key and its value. */
void weir__debezium_gaps_init(struct debezium_gaps *gaps, const char *placeholder)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_slice bytes = weir_slice_str(placeholder);
    *gaps = (struct debezium_gaps){.arena = arena};
    if (bytes.len == 0) {
        return;
    }
    struct weir_buf buf = {0};
    uint8_t *start = weir_buf_reserve(&buf, 2 * bytes.len + 4);
    buf.len = (size_t)(weir_base64_write(start, bytes) - start);
    const char *base64 = quote(gaps, keep(gaps, &buf));
    weir__put_hex(&buf, bytes, false);
    const char *hex = quote(gaps, keep(gaps, &buf));
    const char *numbers = list_bytes(gaps, bytes, "", &buf), *reals = list_bytes(gaps, bytes, ".0", &buf), *text = quote(gaps, placeholder);
    const char *map = weir_arena_fmt(arena, "{%s:%s}", text, text);
    const char *const forms[DEBEZIUM_FORMS_MAX] = {
        text,
        base64,
        hex,
        numbers,
        reals,
        map,
        quote(gaps, map),
        weir_arena_fmt(arena, "[%s]", text),
        weir_arena_fmt(arena, "[%s]", base64),
        "[\"" USUAL_UUID "\"]",
    };
    const char *const traces[DEBEZIUM_TRACES_MAX] = {
        weir_arena_strndup(arena, text + 1, strlen(text) - 2), base64,     hex, weir_arena_fmt(arena, "[%u,", bytes.data[0]),
        weir_arena_fmt(arena, "[%u.0,", bytes.data[0]),        USUAL_UUID,
    };
    bool lacks_uuid = strcmp(placeholder, USUAL_PLACEHOLDER) != 0;
    memcpy(gaps->forms, forms, sizeof(forms));
    for (uint32_t i = 0; i < DEBEZIUM_TRACES_MAX; i++) {
        gaps->traces[i] = weir_slice_str(traces[i]);
        for (size_t at = 0; at + WORD_BYTES <= gaps->traces[i].len; at++) {
            weir_bitmap_set(gaps->words, hash_word(gaps->traces[i].data + at));
        }
    }
    gaps->nforms = DEBEZIUM_FORMS_MAX - lacks_uuid;
    gaps->ntraces = DEBEZIUM_TRACES_MAX - lacks_uuid;
    weir_buf_fini(&buf);
}

void weir__debezium_gaps_fini(struct debezium_gaps *gaps)
{
    weir_arena_destroy(gaps->arena);
}

bool weir__debezium_gaps_may_have_placeholder(const struct debezium_gaps *gaps, struct weir_slice row)
{
    bool may_have_long = false; /* each long trace covers one of the sampled words */
    for (size_t at = 0; at + WORD_BYTES <= row.len; at += LONG_TRACE_BYTES - WORD_BYTES + 1) {
        may_have_long |= weir_bitmap_get(gaps->words, hash_word(row.data + at));
    }
    for (uint32_t i = 0; row.len > 0 && i < gaps->ntraces; i++) {
        struct weir_slice trace = gaps->traces[i];
        bool may_have = trace.len >= LONG_TRACE_BYTES ? may_have_long : memchr(row.data, trace.data[0], row.len) != NULL;
        if (may_have && memmem(row.data, row.len, trace.data, trace.len) != NULL) {
            return true;
        }
    }
    return false;
}

/* The value may have blanks between its parts that the form lacks. */
static bool has_form(struct weir_slice value, const char *form)
{
    for (size_t i = 0; i < value.len; i++) {
        if (*form != '\0' && value.data[i] == (uint8_t)*form) {
            form++;
        } else if (i == 0 || !isspace(value.data[i]) || strchr("[{,: ", value.data[i - 1]) == NULL) {
            return false;
        }
    }
    return *form == '\0';
}

bool weir__debezium_gaps_is_placeholder(const struct debezium_gaps *gaps, struct weir_slice value)
{
    for (uint32_t i = 0; i < gaps->nforms; i++) {
        if (has_form(value, gaps->forms[i])) {
            return true;
        }
    }
    return false;
}

const char *weir__debezium_gaps_complain(struct debezium_gaps *gaps, const char *column)
{
    (void)weir_error_set(&gaps->problem, WEIR_DATA,
                         "\"%s\" has Debezium's placeholder for an unchanged TOAST value, not the value; "
                         "in PostgreSQL set REPLICA IDENTITY FULL, or do not read the column",
                         column);
    return gaps->problem.text;
}

static uint8_t blank_of(const struct weir_column_builder *col, uint32_t row)
{
    static const uint8_t zeros[sizeof(__int128)];
    if ((col->validity[row / 8] & (1u << (row % 8))) == 0) {
        return BLANK_NULL;
    }
    size_t width = col->type.id == WEIR_TYPE_BOOLEAN ? 0 : weir_type_width(col->type.id);
    return width > 0 && width <= sizeof(zeros) && memcmp(col->values + row * width, zeros, width) == 0 ? BLANK_ZERO : 0;
}

static void note_new_row(struct debezium_gaps *gaps, const struct weir_batch_builder *builder)
{
    if (gaps->blanks == NULL) {
        gaps->blanks = weir_arena_zalloc(gaps->arena, builder->ncols + 1);
    }
    for (uint32_t i = 0; i < builder->ncols; i++) {
        gaps->blanks[i] |= blank_of(&builder->cols[i], builder->nrows - 1);
    }
}

/* Returns a column in which the old row has a blank that no new row has had, or WEIR_NO_COLUMN. */
static int32_t find_new_blank(const struct debezium_gaps *gaps, const struct weir_batch_builder *builder)
{
    for (uint32_t i = 0; gaps->blanks != NULL && i < builder->ncols; i++) {
        if ((blank_of(&builder->cols[i], builder->nrows - 1) & ~gaps->blanks[i]) != 0) {
            return (int32_t)i;
        }
    }
    return WEIR_NO_COLUMN;
}

void weir__debezium_gaps_watch(struct debezium_gaps *gaps, struct weir_decoder *decoder, const struct weir_batch_builder *builder,
                               uint32_t (*count_values)(const struct weir_decoder *decoder))
{
    if (gaps->warning.rc != WEIR_OK) {
        return;
    }
    if (count_values == NULL) {
        note_new_row(gaps, builder);
        return;
    }
    int32_t column = find_new_blank(gaps, builder);
    if (column != WEIR_NO_COLUMN && count_values(decoder) <= KEY_COLUMNS_MAX) {
        (void)weir_error_set(&gaps->warning, WEIR_DATA,
                             "the old row of a delete or update cannot be subtracted and stays in the result, since \"%s\" is "
                             "empty in \"before\". The record seems to have only the key; declare a PRIMARY KEY, or in "
                             "PostgreSQL set REPLICA IDENTITY FULL",
                             weir_schema_field(builder->schema, (uint32_t)column)->name);
        decoder->warning_code = WEIR_WARN_CHANGELOG_INCOMPLETE;
        decoder->warning = gaps->warning.text;
    }
}
