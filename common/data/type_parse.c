/*
 * Types from SQL text.
 */
#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/data/type_parts.h"

struct type_word {
    const char *word;
    enum weir_type_id id;
    bool takes_number; /* "(n)" may follow */
};

static const struct type_word type_words[] = {
    {"BOOLEAN", WEIR_TYPE_BOOLEAN, false},
    {"TINYINT", WEIR_TYPE_TINYINT, false},
    {"SMALLINT", WEIR_TYPE_SMALLINT, false},
    {"INT", WEIR_TYPE_INT, false},
    {"INTEGER", WEIR_TYPE_INT, false},
    {"BIGINT", WEIR_TYPE_BIGINT, false},
    {"FLOAT", WEIR_TYPE_FLOAT, false},
    {"DOUBLE", WEIR_TYPE_DOUBLE, false},
    {"DECIMAL", WEIR_TYPE_DECIMAL, true},
    {"DEC", WEIR_TYPE_DECIMAL, true},
    {"NUMERIC", WEIR_TYPE_DECIMAL, true},
    {"STRING", WEIR_TYPE_VARCHAR, false},
    {"VARCHAR", WEIR_TYPE_VARCHAR, true},
    {"CHAR", WEIR_TYPE_VARCHAR, true},
    {"CHARACTER", WEIR_TYPE_VARCHAR, true},
    {"BINARY", WEIR_TYPE_VARBINARY, true},
    {"BYTES", WEIR_TYPE_VARBINARY, false},
    {"VARBINARY", WEIR_TYPE_VARBINARY, true},
    {"DATE", WEIR_TYPE_DATE, false},
    {"TIME", WEIR_TYPE_TIME, true},
    {"TIMESTAMP", WEIR_TYPE_TIMESTAMP, true},
    {"TIMESTAMP_LTZ", WEIR_TYPE_TIMESTAMP_LTZ, true},
    {"INTERVAL", WEIR_TYPE_INTERVAL_YEAR, false},
    {"ROW", WEIR_TYPE_ROW, false},
    {"ARRAY", WEIR_TYPE_ARRAY, false},
    {"MAP", WEIR_TYPE_MAP, false},
    {"MULTISET", WEIR_TYPE_MULTISET, false},
    {"NULL", WEIR_TYPE_NULL, false},
};

static bool is_word_byte(uint8_t c)
{
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' || c == '$' || c >= 0x80;
}

/* The length of the comment with which the text begins, or 0. */
static size_t comment_length(struct weir_slice text, const char open[2], const char *close)
{
    if (text.len < 2 || memcmp(text.data, open, 2) != 0) {
        return 0;
    }
    const uint8_t *end = memmem(text.data + 2, text.len - 2, close, strlen(close));
    return end == NULL ? 0 : (size_t)(end - text.data) + strlen(close);
}

/* Skips white space and comments. */
static void skip_blanks(struct weir_slice *rest)
{
    while (rest->len > 0) {
        bool blank = *rest->data == ' ' || (*rest->data >= '\t' && *rest->data <= '\r');
        size_t len = blank ? 1 : comment_length(*rest, "--", "\n") + comment_length(*rest, "/*", "*/");
        if (len == 0) {
            return;
        }
        *rest = weir_slice(rest->data + len, rest->len - len);
    }
}

/* The next word (letters, digits, '_', '$'), or empty. */
static struct weir_slice take_word(struct weir_slice *rest)
{
    skip_blanks(rest);
    struct weir_slice word = {.data = rest->data, .len = 0};
    while (word.len < rest->len && is_word_byte(rest->data[word.len])) {
        word.len++;
    }
    rest->data += word.len;
    rest->len -= word.len;
    return word;
}

static bool word_is(struct weir_slice word, const char *upper)
{
    if (word.len != strlen(upper)) {
        return false;
    }
    for (size_t i = 0; i < word.len; i++) {
        uint8_t c = word.data[i];
        if ((c >= 'a' && c <= 'z' ? c - 'a' + 'A' : c) != (uint8_t)upper[i]) {
            return false;
        }
    }
    return true;
}

/* Takes the words of `phrase` ("WITH LOCAL TIME ZONE") when they all come next; else takes nothing. */
static bool take_phrase(struct weir_slice *rest, const char *phrase)
{
    struct weir_slice ahead = *rest;
    struct weir_slice wanted = weir_slice_str(phrase);
    for (;;) {
        struct weir_slice want = take_word(&wanted);
        if (want.len == 0) {
            *rest = ahead;
            return true;
        }
        char upper[16];
        weir_assert(want.len < sizeof(upper));
        memcpy(upper, want.data, want.len);
        upper[want.len] = '\0';
        if (!word_is(take_word(&ahead), upper)) {
            return false;
        }
    }
}

static bool take_char(struct weir_slice *rest, char c)
{
    skip_blanks(rest);
    if (rest->len == 0 || *rest->data != (uint8_t)c) {
        return false;
    }
    rest->data++;
    rest->len--;
    return true;
}

static bool take_number(struct weir_slice *rest, uint64_t *out_number)
{
    struct weir_slice word = take_word(rest);
    uint64_t number = 0;
    for (size_t i = 0; i < word.len; i++) {
        if (word.data[i] < '0' || word.data[i] > '9' || i > 10) {
            return false;
        }
        number = number * 10 + (uint64_t)(word.data[i] - '0');
    }
    *out_number = number;
    return word.len > 0;
}

/* "(n)" or "(n, m)"; count says how many there were. False: a parenthesis is open but not right. */
static bool take_parameters(struct weir_slice *rest, uint64_t numbers[2], unsigned *out_count)
{
    unsigned count = 0;
    if (take_char(rest, '(')) {
        do {
            if (count == 2 || !take_number(rest, &numbers[count])) {
                return false;
            }
            count++;
        } while (take_char(rest, ','));
        if (!take_char(rest, ')')) {
            return false;
        }
    }
    *out_count = count;
    return true;
}

static enum weir_rc apply_parameters(struct weir_type *type, struct weir_slice text, const uint64_t numbers[2],
                                     unsigned count, struct weir_error *err)
{
    if (count == 2 && type->id != WEIR_TYPE_DECIMAL) {
        return weir_error_set(err, WEIR_INVALID, "type '%.*s': one number expected in parentheses", WEIR_SLICE_ARG(text));
    }
    if (type->id == WEIR_TYPE_DECIMAL) {
        uint64_t scale = count == 2 ? numbers[1] : 0;
        if (numbers[0] < 1 || numbers[0] > WEIR_DECIMAL_PRECISION_MAX || scale > numbers[0]) {
            return weir_error_set(err, WEIR_INVALID, "type '%.*s': DECIMAL(p, s) has 1 <= p <= %d and 0 <= s <= p",
                                  WEIR_SLICE_ARG(text), WEIR_DECIMAL_PRECISION_MAX);
        }
        type->precision = (uint8_t)numbers[0];
        type->scale = (uint8_t)scale;
    } else if (weir_type_is_string(type->id)) {
        if (numbers[0] < 1 || numbers[0] > WEIR_LENGTH_MAX) {
            return weir_error_set(err, WEIR_INVALID, "type '%.*s': the length is 1 to %d", WEIR_SLICE_ARG(text),
                                  WEIR_LENGTH_MAX);
        }
        type->length = (uint32_t)numbers[0];
    } else {
        if (numbers[0] > WEIR_TIMESTAMP_PRECISION_MAX) {
            return weir_error_set(err, WEIR_INVALID,
                                  "type '%.*s': times are kept in microseconds, so the precision is 0 to %d",
                                  WEIR_SLICE_ARG(text), WEIR_TIMESTAMP_PRECISION_MAX);
        }
        type->precision = (uint8_t)numbers[0];
    }
    return WEIR_OK;
}

static enum weir_rc not_a_type(struct weir_slice text, struct weir_error *err)
{
    return weir_error_set(err, WEIR_INVALID,
                          "'%.*s' is not a type; the types are BOOLEAN, TINYINT, SMALLINT, INT, BIGINT, FLOAT, DOUBLE, "
                          "DECIMAL(p, s), STRING, VARCHAR(n), BYTES, VARBINARY(n), DATE, TIME(p), TIMESTAMP(p), "
                          "TIMESTAMP_LTZ(p), INTERVAL YEAR TO MONTH, INTERVAL DAY TO SECOND, ROW<name type, ...>, "
                          "ARRAY<type>, MAP<type, type>, MULTISET<type>, each with or without NOT NULL",
                          (int)(text.len > 100 ? 100 : text.len), (const char *)text.data);
}

/* Takes a unit of intervals with its precision. Returns its rank, from 0 for YEAR, or -1. */
static int take_interval_unit(struct weir_slice *rest)
{
    static const char *const units[] = {"YEAR", "MONTH", "DAY", "HOUR", "MINUTE", "SECOND"};
    for (int i = 0; i < (int)(sizeof(units) / sizeof(units[0])); i++) {
        uint64_t numbers[2];
        unsigned count;
        if (take_phrase(rest, units[i])) {
            return take_parameters(rest, numbers, &count) ? i : -1;
        }
    }
    return -1;
}

/* As in Flink, the units only choose between months and microseconds. They cut no value. */
static bool take_interval_units(struct weir_slice *rest, struct weir_type *type)
{
    enum { DAY_RANK = 2 };
    int first = take_interval_unit(rest);
    type->id = first < DAY_RANK ? WEIR_TYPE_INTERVAL_YEAR : WEIR_TYPE_INTERVAL_DAY;
    if (first < 0 || !take_phrase(rest, "TO")) {
        return first >= 0;
    }
    int last = take_interval_unit(rest);
    return last > first && (last < DAY_RANK) == (first < DAY_RANK);
}

/* What may follow the parameters: zones and the second half of an interval. */
static bool take_suffix(struct weir_slice *rest, struct weir_type *type)
{
    if (type->id == WEIR_TYPE_TIMESTAMP && take_phrase(rest, "WITH LOCAL TIME ZONE")) {
        type->id = WEIR_TYPE_TIMESTAMP_LTZ;
    } else if (type->id == WEIR_TYPE_TIMESTAMP || type->id == WEIR_TYPE_TIME) {
        (void)take_phrase(rest, "WITHOUT TIME ZONE");
    } else if (type->id == WEIR_TYPE_DOUBLE) {
        (void)take_phrase(rest, "PRECISION");
    } else if (type->id == WEIR_TYPE_INTERVAL_YEAR) {
        return take_interval_units(rest, type);
    }
    return true;
}

struct parser {
    struct weir_slice text, rest;
    struct weir_arena *names; /* of fields; made when the first one is met */
    struct weir_error *err;
};

static enum weir_rc parse_type(struct parser *parser, uint32_t depth, struct weir_type *out_type);

static enum weir_rc expected(struct parser *parser, const char *what)
{
    skip_blanks(&parser->rest);
    if (parser->rest.len == 0) {
        return weir_error_set(parser->err, WEIR_INVALID, "expected %s at the end of the type", what);
    }
    return weir_error_set(parser->err, WEIR_INVALID, "expected %s in the type, found '%.*s'", what,
                          (int)(parser->rest.len > 30 ? 30 : parser->rest.len), (const char *)parser->rest.data);
}

/* Takes text between quotes, in which a doubled quote stands for one. NULL if none comes next. */
static const char *take_quoted(struct parser *parser, char quote)
{
    struct weir_slice rest = parser->rest;
    if (!take_char(&rest, quote)) {
        return NULL;
    }
    struct weir_buf text = {0};
    const char *taken = NULL;
    for (size_t i = 0; taken == NULL && i < rest.len && rest.data[i] != '\0'; i++) {
        if (rest.data[i] == quote && (++i == rest.len || rest.data[i] != quote)) {
            taken = text.len == 0 ? "" : weir_arena_strndup(parser->names, text.data, text.len);
            parser->rest = weir_slice(rest.data + i, rest.len - i);
        } else {
            weir_buf_put_u8(&text, rest.data[i]);
        }
    }
    weir_buf_fini(&text);
    return taken;
}

/* Parses `name type ['comment']`. */
static enum weir_rc parse_field(struct parser *parser, uint32_t depth, struct weir_field *field)
{
    if (parser->names == NULL) {
        parser->names = weir_arena_create(0);
    }
    field->name = take_quoted(parser, '`');
    if (field->name == NULL) {
        struct weir_slice word = take_word(&parser->rest);
        if (word.len == 0) {
            return expected(parser, "the name of a field");
        }
        field->name = weir_arena_strndup(parser->names, word.data, word.len);
    }
    enum weir_rc rc = parse_type(parser, depth, &field->type);
    (void)take_quoted(parser, '\'');
    return rc;
}

/* Parses what follows the word ROW, ARRAY, MAP or MULTISET. */
static enum weir_rc parse_parts(struct parser *parser, enum weir_type_id id, uint32_t depth, struct weir_type *out_type)
{
    if (depth > WEIR_TYPE_DEPTH_MAX) {
        return weir_error_set(parser->err, WEIR_LIMIT, "a type is nested more than %d levels deep", WEIR_TYPE_DEPTH_MAX);
    }
    bool row = id == WEIR_TYPE_ROW, round = row && take_char(&parser->rest, '(');
    if (!round && !take_char(&parser->rest, '<')) {
        return expected(parser, row ? "<name type, ...>" : id == WEIR_TYPE_MAP ? "<key type, value type>" : "<element type>");
    }
    if (row && take_char(&parser->rest, round ? ')' : '>')) {
        return weir__type_empty_row(out_type, parser->err);
    }
    struct weir_buf fields = {0};
    uint32_t count = 0, needed = id == WEIR_TYPE_MAP ? 2 : 1;
    enum weir_rc rc;
    do {
        struct weir_field field = {0};
        rc = row ? parse_field(parser, depth, &field) : parse_type(parser, depth, &field.type);
        weir_buf_put(&fields, &field, sizeof(field));
        count++;
    } while (rc == WEIR_OK && (row || count < needed) && take_char(&parser->rest, ','));
    if (rc == WEIR_OK && count < needed) {
        rc = expected(parser, "',' and the type of the MAP's values");
    }
    if (rc == WEIR_OK && !take_char(&parser->rest, round ? ')' : '>')) {
        rc = expected(parser, round ? "',' or ')'" : row ? "',' or '>'" : "'>'");
    }
    if (rc == WEIR_OK) {
        rc = weir_type_nest(id, (const void *)fields.data, count, out_type, parser->err);
    }
    weir_buf_fini(&fields);
    return rc;
}

/* Parses what follows the first word of a type that is not nested. */
static enum weir_rc parse_scalar(struct parser *parser, struct weir_slice word, const struct type_word *found,
                                 struct weir_type *out_type)
{
    struct weir_type type = weir_type_of(found->id);
    bool fixed = word_is(word, "CHAR") || word_is(word, "CHARACTER") || word_is(word, "BINARY");
    if (fixed && !take_phrase(&parser->rest, "VARYING")) {
        type.padded = true;
        type.length = 1;
    }
    uint64_t numbers[2] = {0, 0};
    unsigned count = 0;
    if ((found->takes_number && !take_parameters(&parser->rest, numbers, &count)) || !take_suffix(&parser->rest, &type)) {
        return not_a_type(parser->text, parser->err);
    }
    *out_type = type;
    struct weir_slice written = weir_slice(word.data, (size_t)(parser->rest.data - word.data));
    return count == 0 ? WEIR_OK : apply_parameters(out_type, written, numbers, count, parser->err);
}

/* Parses a type inside of `depth` others. */
static enum weir_rc parse_type(struct parser *parser, uint32_t depth, struct weir_type *out_type)
{
    struct weir_slice word = take_word(&parser->rest);
    const struct type_word *found = NULL;
    for (size_t i = 0; i < sizeof(type_words) / sizeof(type_words[0]); i++) {
        if (word_is(word, type_words[i].word)) {
            found = &type_words[i];
        }
    }
    if (found == NULL || (found->id == WEIR_TYPE_NULL && depth == 0)) {
        return not_a_type(depth > 0 && word.len > 0 ? word : parser->text, parser->err);
    }
    enum weir_rc rc = weir_type_is_nested(found->id) ? parse_parts(parser, found->id, depth + 1, out_type)
                                                     : parse_scalar(parser, word, found, out_type);
    while (rc == WEIR_OK) { /* "INT NOT NULL ARRAY NOT NULL" */
        out_type->not_null = !take_phrase(&parser->rest, "NULL") && take_phrase(&parser->rest, "NOT NULL");
        bool array = take_phrase(&parser->rest, "ARRAY");
        if (!array && !take_phrase(&parser->rest, "MULTISET")) {
            break;
        }
        struct weir_field element = {.type = *out_type};
        rc = weir_type_nest(array ? WEIR_TYPE_ARRAY : WEIR_TYPE_MULTISET, &element, 1, out_type, parser->err);
    }
    return rc;
}

enum weir_rc weir_type_parse(struct weir_slice text, struct weir_type *out_type, struct weir_error *err)
{
    struct parser parser = {.text = text, .rest = text, .err = err};
    struct weir_type type = {0};
    enum weir_rc rc = parse_type(&parser, 0, &type);
    weir_arena_destroy(parser.names);
    if (rc != WEIR_OK) {
        return rc;
    }
    skip_blanks(&parser.rest);
    if (parser.rest.len > 0) {
        return not_a_type(text, err);
    }
    *out_type = type;
    return WEIR_OK;
}
