/*
 * A shape is a list of steps. A step expects some bytes and then acts, mostly by reading a value.
 * Shapes that begin alike share their first steps, so all of them form one tree, and each path from
 * its root to an END is the shape of one record that was learned.
 *
 * An object that no column needs is one step of its record's shape. That step has a tree of its own
 * for the objects that it skips. An object that fits none of those shapes is skipped by the general
 * reader, and the record goes on. So objects whose keys keep changing do not multiply the shapes.
 */
#include "taskmanager/formats/fmt_json_shape.h"

#include "common/base/assert.h"
#include "common/data/datetime.h"
#include "taskmanager/formats/fmt_json_lanes.h"
#include "taskmanager/formats/fmt_json_read.h"

enum {
    STEPS_MAX = 1024,
    OBJECT_LESSONS_MAX = 8, /* how many objects one ACTION_SKIP tries to learn */
    COPY_BYTES = 16 << 10,
    RECORD_BYTES_MAX = COPY_BYTES - 2 * LANES, /* longer records have no shape */
    /* SHAPE-4: records are judged in rounds. */
    ROUND_RECORDS = 1024,
    ROUND_REFUSALS_MAX = 8,
    PAUSE_RECORDS = 32 * ROUND_RECORDS,
    /* SHAPE-5 */
    KEYS_MAX = 64,
    UNKNOWN_KEY = KEYS_MAX - 1,
    KEY_SLOT_BITS = 10,
};

enum action {
    ACTION_NONE, /* the expected bytes go on in the next step */
    ACTION_END,
    ACTION_NULLS,
    ACTION_SKIP,
    ACTION_GENERAL, /* the general reader takes the value */
    /* These read the usual spellings of a value, and leave the others to the general reader. */
    ACTION_STRING,
    ACTION_INT,
    ACTION_BIGINT,
    ACTION_DOUBLE,
    ACTION_FLOAT,
    ACTION_DECIMAL,
    ACTION_BOOLEAN,
    ACTION_TIMESTAMP,
};

struct step {
    struct lanes_literal literal;
    struct step *next;
    struct step *other; /* is tried if the literal does not match */
    struct json_member *member;
    struct step *objects; /* ACTION_SKIP: the shapes of the objects that it has skipped */
    uint64_t nulls;       /* ACTION_NULLS: bit i stands for the i-th column from column_at on */
    uint32_t column_at;   /* bytes from the builder's first column to the member's */
    uint32_t literal_bytes;
    enum action action;
    uint8_t depth;   /* ACTION_SKIP: for weir_json_skip */
    uint8_t lessons; /* ACTION_SKIP: the objects that it has tried to learn */
    uint8_t place;   /* in an envelope: the number of the member's name, from 1; 0 if it is not wanted */
};

struct step_pool {
    uint32_t count;
    struct step steps[STEPS_MAX];
};

/* SHAPE-5. Each member has a number, which is that of its bit and its step. */
struct key_table {
    uint64_t used, required;
    uint32_t count;
    uint32_t patience; /* how many more records it may try in vain */
    uint8_t first_part[KEYS_MAX]; /* of an opened ROW; else 0 */
    uint8_t slots[1 << KEY_SLOT_BITS]; /* open addressing: member + 1; 0 is free */
    struct step steps[KEYS_MAX];
};

struct json_shapes {
    struct json_decoder *decoder;
    struct step *root;
    struct step envelope; /* its `objects` are the shapes of envelopes */
    /* The byte behind each record: 0, or a line break once lines are read where they lie. */
    uint8_t terminator;
    const uint8_t *end; /* of the record at hand; for a line, it may still be that of an earlier one */
    uint32_t ncolumns;
    uint32_t hits, misses; /* records of this round */
    uint32_t refusals;     /* records of this round that taught nothing */
    uint32_t paused;       /* records until shapes are tried again */
    struct lanes_literal date; /* of the latest timestamp, with the byte behind it */
    int64_t date_micros;
    struct step_pool record_steps, object_steps;
    struct key_table keys; /* valid while paused */
    uint8_t copies[2][COPY_BYTES];
};

static struct lanes_literal literal_of(const uint8_t *bytes, size_t len)
{
    struct lanes_literal literal = {0};
    weir_assert(len <= LANES);
    memcpy(literal.bytes, bytes, len);
    memset(literal.mask, 0xff, len);
    return literal;
}

static uint32_t count_columns(const struct json_object *object)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < object->count; i++) {
        const struct json_member *member = &object->members[i];
        count += member->use == JSON_OPENED ? count_columns(&member->parts) : member->use != JSON_UNUSED;
    }
    return count;
}

struct json_shapes *weir__json_shapes_create(struct json_decoder *decoder)
{
    struct json_shapes *shapes = weir_malloc(sizeof(*shapes)); /* most of it is never touched */
    memset(shapes, 0, offsetof(struct json_shapes, record_steps));
    shapes->record_steps.count = shapes->object_steps.count = 0;
    shapes->ncolumns = count_columns(&decoder->record);
    shapes->decoder = decoder;
    shapes->date = literal_of((const uint8_t *)(decoder->times.iso ? "1970-01-01T" : "1970-01-01 "), strlen("yyyy-MM-dd "));
    return shapes;
}

void weir__json_shapes_destroy(struct json_shapes *shapes)
{
    weir_free(shapes);
}

/* SHAPE-3. The terminator also ends every string and number, and only the literal of an END has it.
 * So reading never moves beyond it without ending there. */
static inline void copy_padded(const struct json_shapes *shapes, uint8_t *to, struct weir_slice record)
{
    if (record.len > 0 && record.len <= RECORD_BYTES_MAX) {
        memcpy(to, record.data, record.len);
        memset(to + record.len, 0, LANES);
        to[record.len] = shapes->terminator;
    }
}

/* The general reader for the rest of the record at hand. A line's end is searched only for this. */
static inline struct weir_json rest_of_record(struct json_shapes *shapes, const uint8_t *at)
{
    if (shapes->end < at) {
        shapes->end = rawmemchr(at, '\n');
    }
    return (struct weir_json){.at = at, .end = shapes->end, .lenient = true};
}

/* --- values: each function returns where the value ends, or NULL if it has not read it ------------------------------- */

static const uint64_t powers_of_ten[] = {1, 10, 100, 1000, 10000, 100000, 1000000, 10000000, 100000000, 1000000000, 10000000000,
                                         100000000000, 1000000000000, 10000000000000, 100000000000000, 1000000000000000};
enum { POWER_MAX = 15 };

static inline uint32_t first_bit(uint32_t bits)
{
    return (uint32_t)__builtin_ctz(bits);
}

/* A string of ASCII without escapes. */
static inline const uint8_t *skip_string(const uint8_t *at)
{
    uint32_t stops;
    for (at++; (stops = lanes_string_stops(at)) == 0;) {
        at += LANES;
    }
    at += first_bit(stops);
    return *at == '"' ? at + 1 : NULL;
}

static inline const uint8_t *put_string(const uint8_t *at, struct weir_column_builder *column, uint32_t row)
{
    const uint8_t *behind = *at == '"' ? skip_string(at) : NULL;
    if (behind == NULL) {
        return NULL;
    }
    size_t len = (size_t)(behind - at) - 2;
    struct weir_strview *view = VALUES(column, struct weir_strview) + row;
    if (len <= sizeof(view->u.inlined)) {
        lanes_put_short(at + 1, (uint32_t)len, view);
    } else {
        weir_column_builder_put_str(column, row, weir_slice(at + 1, len));
    }
    return behind;
}

/* A number without an exponent, of at most 16 bytes behind its sign. */
struct number {
    const uint8_t *digits;
    uint32_t len;      /* of the digits and the decimal point */
    uint32_t fraction; /* digits behind the point */
    bool negative;
};

static inline const uint8_t *find_number(const uint8_t *at, bool takes_fraction, struct number *number)
{
    static const bool ends_value[256] = {[','] = true, ['}'] = true, [' '] = true, ['\t'] = true, ['\r'] = true, ['\n'] = true};
    number->negative = *at == '-';
    at += number->negative;
    uint32_t others = lanes_non_digits(at);
    uint32_t len = first_bit(others);
    /* No digit, or a 0 with more behind it. It is one test, because a branch on the 0 is hard to predict. */
    if (len - 1 > (uint32_t)(uint8_t)(*at - '0') * LANES) {
        return NULL;
    }
    number->fraction = 0;
    if (takes_fraction && at[len] == '.') {
        uint32_t point = len;
        len = first_bit(others & (others - 1));
        number->fraction = len - point - 1;
        if (number->fraction == 0) {
            return NULL;
        }
    }
    number->digits = at;
    number->len = len;
    return ends_value[at[len]] ? at + len : NULL;
}

static inline int64_t magnitude_of(const struct number *number)
{
    return (int64_t)lanes_digits_value(number->digits, number->len, number->fraction);
}

static inline const uint8_t *read_integer(const uint8_t *at, int64_t *out_value)
{
    struct number number;
    const uint8_t *behind = find_number(at, false, &number);
    *out_value = behind == NULL ? 0 : number.negative ? -magnitude_of(&number) : magnitude_of(&number);
    return behind;
}

static inline const uint8_t *put_int(const uint8_t *at, struct weir_column_builder *column, uint32_t row)
{
    int64_t value;
    const uint8_t *behind = read_integer(at, &value);
    VALUES(column, int32_t)[row] = (int32_t)value;
    return value == (int32_t)value ? behind : NULL;
}

/* With a point there are at most 15 digits, so both operands are exact and the division rounds
 * correctly. Without one only the conversion rounds. */
static inline const uint8_t *read_double(const uint8_t *at, double *out_value)
{
    struct number number;
    const uint8_t *behind = find_number(at, true, &number);
    double value = behind == NULL ? 0 : (double)magnitude_of(&number) / (double)(int64_t)powers_of_ten[number.fraction];
    *out_value = number.negative ? -value : value;
    return behind;
}

static inline const uint8_t *put_float(const uint8_t *at, struct weir_column_builder *column, uint32_t row)
{
    double value;
    const uint8_t *behind = read_double(at, &value);
    VALUES(column, float)[row] = (float)value;
    return behind;
}

/* A number that needs no rounding. */
static inline const uint8_t *put_decimal(const uint8_t *at, struct weir_column_builder *column, uint32_t row)
{
    struct number number;
    const uint8_t *behind = find_number(at, true, &number);
    uint32_t scale = column->type.scale;
    if (behind == NULL || number.fraction > scale || scale - number.fraction > POWER_MAX ||
        number.len - number.fraction - (number.fraction > 0) + scale > column->type.precision) {
        return NULL;
    }
    __int128 value = (__int128)magnitude_of(&number) * (int64_t)powers_of_ten[scale - number.fraction];
    VALUES(column, __int128)[row] = number.negative ? -value : value;
    return behind;
}

static inline const uint8_t *put_boolean(const uint8_t *at, struct weir_column_builder *column, uint32_t row)
{
    bool value = memcmp(at, "true", 4) == 0;
    if (!value && memcmp(at, "false", 5) != 0) {
        return NULL;
    }
    weir_column_builder_put_bool(column, row, value);
    return at + (value ? 4 : 5);
}

static inline int64_t two_digits(const uint8_t *at)
{
    return 10 * (at[0] - '0') + at[1] - '0';
}

/* Makes the date at `text` the latest one, if it is valid and the right separator follows. */
static bool change_date(struct json_shapes *shapes, const uint8_t *text)
{
    enum { DATE_BYTES = 10 };
    int32_t days;
    if (text[DATE_BYTES] != shapes->date.bytes[DATE_BYTES] || weir_date_read(weir_slice(text, DATE_BYTES), &days) != WEIR_OK) {
        return false;
    }
    memcpy(shapes->date.bytes, text, DATE_BYTES);
    shapes->date_micros = days * 86400000000;
    return true;
}

/* "2026-11-21 07:11:52", with a fraction or without, and with a Z if the type has a time zone. */
__attribute__((noinline))
static const uint8_t *read_time_text(struct json_shapes *shapes, const uint8_t *text, const struct json_member *member,
                                     int64_t *out_micros)
{
    struct weir_type type = member->type;
    enum { SEPARATORS = 1 << 4 | 1 << 7 | 1 << 10 | 1 << 13, FRACTION_DIGITS_MAX = 9, MICRO_DIGITS = 6 };
    if ((uint16_t)lanes_non_digits(text) != SEPARATORS || text[13] != ':' || text[16] != ':' ||
        (!lanes_match(text, &shapes->date) && !change_date(shapes, text))) {
        return NULL;
    }
    uint32_t others = lanes_non_digits(text + 17);
    if (first_bit(others) != 2 || two_digits(text + 11) > 23 || two_digits(text + 14) > 59 || two_digits(text + 17) > 59) {
        return NULL;
    }
    int64_t micros = ((two_digits(text + 11) * 60 + two_digits(text + 14)) * 60 + two_digits(text + 17)) * 1000000;
    const uint8_t *at = text + 19;
    if (*at == '.') {
        uint32_t digits = first_bit(others >> 3);
        uint32_t kept = digits < type.precision ? digits : type.precision;
        if (digits == 0 || digits > FRACTION_DIGITS_MAX || kept > MICRO_DIGITS) {
            return NULL;
        }
        if (digits > kept && !member->is_rounded && memcmp(at + 1 + kept, "000000000", digits - kept) != 0) {
            return NULL; /* the general reader notes the first value that is cut */
        }
        micros += (int64_t)(lanes_digits_value(at + 1, kept, 0) * powers_of_ten[MICRO_DIGITS - kept]);
        at += 1 + digits;
    }
    if (type.id == WEIR_TYPE_TIMESTAMP_LTZ && *at++ != 'Z') {
        return NULL;
    }
    *out_micros = shapes->date_micros + micros;
    return *at == '"' ? at + 1 : NULL;
}

static inline const uint8_t *put_timestamp(struct json_shapes *shapes, const uint8_t *at, const struct json_member *member,
                                           struct weir_column_builder *column, uint32_t row)
{
    int64_t *micros = VALUES(column, int64_t) + row;
    if (*at == '"') {
        return read_time_text(shapes, at + 1, member, micros);
    }
    int64_t value;
    const uint8_t *behind = read_integer(at, &value);
    bool usual = column->type.id == WEIR_TYPE_TIMESTAMP_LTZ && weir_json_epoch_usual(&shapes->decoder->times, column->type, value, micros);
    return usual ? behind : NULL;
}

static inline const uint8_t *skip_value(const uint8_t *at)
{
    struct number number;
    if (*at == '"') {
        return skip_string(at);
    }
    if (*at <= '9') {
        return find_number(at, true, &number);
    }
    return memcmp(at, "null", 4) == 0 || memcmp(at, "true", 4) == 0 ? at + 4 : memcmp(at, "false", 5) == 0 ? at + 5 : NULL;
}

/* The first of a step and its alternatives whose literal stands at `at`, or NULL. */
static inline struct step *match_step(struct step *step, const uint8_t *at)
{
    while (__builtin_expect(!lanes_match(at, &step->literal), 0)) {
        step = step->other;
        if (step == NULL) {
            return NULL;
        }
    }
    return step;
}

static const uint8_t *skip_other(struct json_shapes *shapes, struct step *step, const uint8_t *at);
static void learn_skipped(struct json_shapes *shapes, struct step *step, struct weir_slice object, const struct json_places *places);
static struct step value_step(struct json_member *member);

static inline const uint8_t *skip_object(struct json_shapes *shapes, struct step *step, const uint8_t *at)
{
    for (; (step = match_step(step, at)) != NULL; step = step->next) {
        at += step->literal_bytes;
        if (step->action == ACTION_SKIP) {
            const uint8_t *behind = skip_value(at);
            if (__builtin_expect(behind == NULL, 0) && (behind = skip_other(shapes, step, at)) == NULL) {
                return NULL;
            }
            at = behind;
        } else if (step->action == ACTION_END) {
            return at;
        }
    }
    return NULL;
}

/* Any value that skip_value has not taken. */
__attribute__((noinline, flatten))
static const uint8_t *skip_other(struct json_shapes *shapes, struct step *step, const uint8_t *at)
{
    const uint8_t *behind = step->objects != NULL ? skip_object(shapes, step->objects, at) : NULL;
    if (behind != NULL) {
        shapes->decoder->shaped_objects++;
        return behind;
    }
    struct weir_json json = rest_of_record(shapes, at);
    if (!weir_json_skip(&json, step->depth)) {
        return NULL;
    }
    if (*at == '{' && step->lessons < OBJECT_LESSONS_MAX) {
        step->lessons++;
        learn_skipped(shapes, step, weir_slice(at, (size_t)(json.at - at)), &(struct json_places){0});
    }
    return json.at;
}

/* Any value, by the general reader. It overwrites what the functions above may have left in the column. */
__attribute__((noinline))
static const uint8_t *read_generally(struct json_shapes *shapes, struct json_member *member, const uint8_t *at,
                                     struct weir_batch_builder *builder)
{
    struct weir_json json = rest_of_record(shapes, at);
    struct failure failure;
    weir_json_skip_blank(&json);
    return weir__json_read_member(shapes->decoder, &json, member, builder, &failure) == FINE ? json.at : NULL;
}

/* --- reading --------------------------------------------------------------------------------------------------------- */

/* No other step of the shape writes these columns, so their values are still zero and valid. */
static inline void put_nulls(uint64_t nulls, struct weir_column_builder *first, uint32_t row)
{
    uint8_t keep = (uint8_t)~(1u << row % 8);
    for (; nulls != 0; nulls &= nulls - 1) {
        struct weir_column_builder *column = first + __builtin_ctzll(nulls);
        column->validity[row / 8] &= keep;
        column->nulls++;
    }
}

/* Does what the step says, once its literal is passed. Returns where it has stopped reading, or NULL. */
static inline const uint8_t *act(struct json_shapes *shapes, struct step *step, const uint8_t *at, struct weir_batch_builder *builder,
                                 struct weir_column_builder *cols, uint32_t row)
{
    struct weir_column_builder *column = (void *)((uint8_t *)cols + step->column_at);
    const uint8_t *behind = NULL;
    switch (step->action) {
    case ACTION_NONE:
    case ACTION_END: return at;
    case ACTION_NULLS: put_nulls(step->nulls, column, row); return at;
    case ACTION_SKIP: behind = skip_value(at); break;
    case ACTION_GENERAL: break;
    case ACTION_STRING: behind = put_string(at, column, row); break;
    case ACTION_INT: behind = put_int(at, column, row); break;
    case ACTION_BIGINT: behind = read_integer(at, VALUES(column, int64_t) + row); break;
    case ACTION_DOUBLE: behind = read_double(at, VALUES(column, double) + row); break;
    case ACTION_FLOAT: behind = put_float(at, column, row); break;
    case ACTION_DECIMAL: behind = put_decimal(at, column, row); break;
    case ACTION_BOOLEAN: behind = put_boolean(at, column, row); break;
    case ACTION_TIMESTAMP: behind = put_timestamp(shapes, at, step->member, column, row); break;
    }
    if (__builtin_expect(behind == NULL, 0)) {
        behind = step->action == ACTION_SKIP ? skip_other(shapes, step, at) : read_generally(shapes, step->member, at, builder);
    }
    return behind;
}

/* Writes the builder's next row from padded text, and returns the place behind the terminator.
 * NULL: the row may be half written. */
static inline const uint8_t *read_row(struct json_shapes *shapes, const uint8_t *at, struct weir_batch_builder *builder)
{
    struct weir_column_builder *cols = builder->cols;
    uint32_t row = builder->nrows;
    for (struct step *step = shapes->root; (step = match_step(step, at)) != NULL; step = step->next) {
        bool is_last = step->action == ACTION_END;
        at = act(shapes, step, at + step->literal_bytes, builder, cols, row);
        if (is_last || at == NULL) {
            return at;
        }
    }
    return NULL;
}

/* `key` has its quotes and its colon, and is followed by padding. */
static inline uint32_t home_of_key(const uint8_t *key, size_t len)
{
    size_t word_bytes = len < sizeof(uint64_t) ? len : sizeof(uint64_t);
    uint64_t words = weir_le_get_u64(key) * 30 + weir_le_get_u64(key + len - word_bytes);
    return (uint32_t)((words & UINT64_MAX >> (64 - 8 * word_bytes)) * 0x9e3779b97f4a7c15u >> (64 - KEY_SLOT_BITS));
}

/* Adds the object's members, and those of the ROWs that are opened. False: they are too many. */
static bool list_keys(const struct json_decoder *decoder, const struct json_object *object, struct key_table *keys)
{
    uint32_t first = keys->count;
    keys->count += object->count;
    for (uint32_t i = first; keys->count < KEYS_MAX && i < first + object->count; i++) {
        struct json_member *member = &object->members[i - first];
        keys->steps[i] = value_step(member);
        keys->steps[i].lessons = OBJECT_LESSONS_MAX;
        keys->used |= (uint64_t)(member->use != JSON_UNUSED) << i;
        keys->required |= (uint64_t)(member->type.not_null || decoder->fail_on_missing) << i;
        if (member->key_words != NULL) {
            const uint8_t *key = (const uint8_t *)member->key_words;
            uint32_t slot = home_of_key(key, member->key_bytes);
            while (keys->slots[slot] != 0) {
                slot = (slot + 1) % sizeof(keys->slots);
            }
            keys->slots[slot] = (uint8_t)(i + 1);
            keys->steps[i].literal = literal_of(key, member->key_bytes < LANES ? member->key_bytes : LANES);
        }
        if (member->use == JSON_OPENED) {
            keys->first_part[i] = (uint8_t)keys->count;
            (void)list_keys(decoder, &member->parts, keys);
        }
    }
    return keys->count < KEYS_MAX;
}

/* The number of the object's member with that key, or else UNKNOWN_KEY. Its members have the numbers from `first` on. */
static inline uint32_t find_key(const struct key_table *keys, const struct json_object *object, uint32_t first, struct weir_slice key)
{
    for (uint32_t slot = home_of_key(key.data, key.len); keys->slots[slot] != 0; slot = (slot + 1) % sizeof(keys->slots)) {
        uint32_t i = keys->slots[slot] - 1u;
        if (i - first < object->count && lanes_match(key.data, &keys->steps[i].literal) &&
            (key.len <= LANES || weir_slice_eq(key, weir_slice(object->members[i - first].key_words, object->members[i - first].key_bytes)))) {
            return i;
        }
    }
    return UNKNOWN_KEY;
}

/* (SHAPE-5) Reads from the object's opening brace on. Returns the place after its closing one, or NULL. */
__attribute__((noinline, flatten))
static const uint8_t *read_by_keys(struct json_shapes *shapes, const struct json_object *object, uint32_t first, const uint8_t *at,
                                   struct weir_batch_builder *builder)
{
    struct key_table *keys = &shapes->keys;
    uint64_t all = ((1ull << object->count) - 1) << first, missing = all;
    do {
        at += 1 + (at[1] == ' ');
        const uint8_t *colon = *at == '"' ? skip_string(at) : NULL;
        if (colon == NULL || *colon != ':') {
            return NULL;
        }
        uint32_t i = find_key(keys, object, first, weir_slice(at, (size_t)(colon + 1 - at)));
        at = colon + 1 + (colon[1] == ' ');
        if (*at <= ' ' || (i == UNKNOWN_KEY ? shapes->decoder->exact : (missing >> i & 1) == 0)) {
            return NULL;
        }
        missing &= ~(1ull << i);
        at = keys->first_part[i] > 0 && *at == '{' ? read_by_keys(shapes, &keys->steps[i].member->parts, keys->first_part[i], at, builder)
                                                   : act(shapes, &keys->steps[i], at, builder, builder->cols, builder->nrows);
    } while (at != NULL && *at == ',');
    if (at == NULL || *at != '}' || missing == all || (missing & keys->used & keys->required) != 0) {
        return NULL;
    }
    for (missing &= keys->used; missing != 0; missing &= missing - 1) {
        weir__json_put_nulls(keys->steps[__builtin_ctzll(missing)].member, builder);
    }
    return at + 1;
}

static void forget_shapes(struct json_shapes *shapes)
{
    shapes->root = NULL;
    shapes->envelope = (struct step){0};
    shapes->record_steps.count = shapes->object_steps.count = 0;
}

/* SHAPE-4 */
static void count_records(struct json_shapes *shapes, uint32_t hits, uint32_t misses)
{
    shapes->hits += hits;
    shapes->misses += misses;
    if (shapes->hits + shapes->misses < ROUND_RECORDS) {
        return;
    }
    if (shapes->misses > shapes->hits) {
        forget_shapes(shapes);
        shapes->keys = (struct key_table){.steps[UNKNOWN_KEY] = {.action = ACTION_SKIP, .depth = 1, .lessons = OBJECT_LESSONS_MAX}};
        shapes->keys.patience = list_keys(shapes->decoder, &shapes->decoder->record, &shapes->keys) ? 4 * ROUND_RECORDS : 0;
        shapes->paused = PAUSE_RECORDS;
    }
    shapes->hits = shapes->misses = shapes->refusals = 0;
}

__attribute__((flatten))
uint32_t weir__json_shapes_read(struct json_shapes *shapes, const struct weir_slice *records, uint32_t count,
                                struct weir_batch_builder *builder)
{
    weir_assert(count > 0);
    weir_assert(count <= builder->nrows_max - builder->nrows);
    bool is_paused = shapes->paused > 0;
    uint32_t done = 0;
    if (is_paused ? shapes->keys.patience > 0 : shapes->root != NULL) {
        copy_padded(shapes, shapes->copies[0], records[0]);
        for (; done < count && records[done].len > 0 && records[done].len <= RECORD_BYTES_MAX; done++) {
            /* The next record is copied early, because loads that straddle fresh stores would stall. */
            if (done + 1 < count) {
                copy_padded(shapes, shapes->copies[(done + 1) % 2], records[done + 1]);
            }
            const uint8_t *copy = shapes->copies[done % 2];
            shapes->end = copy + records[done].len;
            if (is_paused ? *copy != '{' || read_by_keys(shapes, &shapes->decoder->record, 0, copy, builder) != copy + records[done].len
                          : read_row(shapes, copy, builder) != copy + records[done].len + 1) {
                weir_batch_builder_undo_row(builder, builder->nrows);
                break;
            }
            builder->nrows++;
        }
    }
    if (is_paused) {
        uint32_t tried = done + (done < count);
        shapes->paused -= tried < shapes->paused ? tried : shapes->paused;
        shapes->keys.patience -= done < count && shapes->keys.patience > 0;
        shapes->decoder->keyed += done;
        return done;
    }
    shapes->decoder->shaped += done;
    count_records(shapes, done, done < count);
    return done;
}

__attribute__((flatten))
bool weir__json_shapes_split(struct json_shapes *shapes, struct weir_slice envelope, const struct json_places *places)
{
    const uint8_t *copy = shapes->copies[1], *at = copy;
    if (shapes->envelope.objects == NULL || envelope.len == 0 || envelope.len > RECORD_BYTES_MAX) {
        return false;
    }
    copy_padded(shapes, shapes->copies[1], envelope);
    shapes->end = copy + envelope.len;
    for (struct step *step = shapes->envelope.objects; (step = match_step(step, at)) != NULL; step = step->next) {
        at += step->literal_bytes;
        if (step->action == ACTION_END) {
            return at == shapes->end;
        }
        if (step->action == ACTION_SKIP) {
            const uint8_t *value = at;
            if ((at = skip_value(value)) == NULL && (*value <= ' ' || (at = skip_other(shapes, step, value)) == NULL)) {
                return false;
            }
            if (step->place > 0) {
                *places->values[step->place - 1] = weir_slice(envelope.data + (value - copy), *value == 'n' ? 0 : (size_t)(at - value));
            }
        }
    }
    return false;
}

/* Reads up to `count` lines that begin within CHECK_BYTES, and takes them off the text. */
__attribute__((noinline, flatten))
static uint32_t read_lines(struct json_shapes *shapes, struct weir_slice *text, uint32_t count, struct weir_batch_builder *builder)
{
    const uint8_t *at = text->data;
    const uint8_t *stop = at + (text->len < CHECK_BYTES ? text->len : CHECK_BYTES);
    uint32_t done = 0;
    for (shapes->end = rawmemchr(at, '\n'); done < count && at < stop; done++) {
        const uint8_t *next = read_row(shapes, at, builder);
        if (next == NULL) { /* it counts as a miss when it comes again as a record */
            weir_batch_builder_undo_row(builder, builder->nrows);
            break;
        }
        builder->nrows++;
        at = next;
    }
    *text = weir_slice(at, text->len - (size_t)(at - text->data));
    shapes->decoder->shaped += done;
    count_records(shapes, done, 0);
    return done;
}

uint32_t weir__json_shapes_decode_lines(struct weir_decoder *base, struct weir_slice *text, uint32_t count,
                                        struct weir_batch_builder *builder)
{
    weir_assert(text->len > 0 && text->data[text->len - 1] == '\n');
    struct json_decoder *decoder = (struct json_decoder *)base;
    if (decoder->shapes == NULL) {
        decoder->shapes = weir__json_shapes_create(decoder);
    }
    struct json_shapes *shapes = decoder->shapes;
    if (shapes->terminator != '\n') {
        shapes->terminator = '\n';
        forget_shapes(shapes);
    }
    uint32_t room = builder->nrows_max - builder->nrows;
    count = count < room ? count : room;
    uint32_t done = 0;
    while (done < count && text->len > 0 && shapes->root != NULL &&
           (builder->nrows == 0 || weir_batch_builder_bytes(builder) < WEIR_BATCH_BYTES_MAX)) {
        uint32_t read = read_lines(shapes, text, count - done < CHECK_ROWS ? count - done : CHECK_ROWS, builder);
        if (read == 0) {
            break;
        }
        done += read;
    }
    return done;
}

/* --- learning -------------------------------------------------------------------------------------------------------- */

/* A walk over one record or skipped object. Its new steps join the tree only when it has reached the end. */
struct lesson {
    struct json_shapes *shapes;
    struct step_pool *pool;
    struct weir_json json;
    const uint8_t *literal; /* where the bytes begin that no step covers yet */
    struct step **link;     /* the steps that may come next */
    struct step **joint;    /* where the first new step will hang; NULL while there is none */
    uint32_t nsteps;
};

/* SHAPE-3 */
static bool may_be_literal(const struct json_shapes *shapes, struct weir_slice text)
{
    return memchr(text.data, 0, text.len) == NULL && memchr(text.data, shapes->terminator, text.len) == NULL;
}

static bool steps_same(const struct step *a, const struct step *b)
{
    return memcmp(&a->literal, &b->literal, sizeof(a->literal)) == 0 && a->action == b->action && a->member == b->member &&
           a->nulls == b->nulls && a->column_at == b->column_at;
}

/* Whether `a` would hide `b` if it were tried first, as `"id":` hides `"id": `. */
static bool step_hides(const struct step *a, const struct step *b)
{
    return a->literal_bytes < b->literal_bytes && lanes_match(b->literal.bytes, &a->literal);
}

/* Follows the step if the tree has it here, and else makes it. False: there is no room. */
static bool follow_step(struct lesson *lesson, struct step step)
{
    struct step **link = lesson->link;
    while (*link != NULL && !steps_same(*link, &step) && !step_hides(*link, &step)) {
        link = &(*link)->other;
    }
    struct step *found = *link;
    if (found == NULL || !steps_same(found, &step)) {
        step.other = found;
        if (lesson->nsteps == STEPS_MAX) {
            return false;
        }
        found = &lesson->pool->steps[lesson->nsteps++];
        *found = step;
        if (lesson->joint == NULL) {
            lesson->joint = link;
        } else {
            *link = found;
        }
    }
    lesson->link = &found->next;
    return true;
}

/* Adds the steps that expect the bytes up to the cursor. The last of them acts like `last`. */
static bool add_steps(struct lesson *lesson, struct step last)
{
    for (; lesson->json.at - lesson->literal > LANES; lesson->literal += LANES) {
        if (!follow_step(lesson, (struct step){.literal = literal_of(lesson->literal, LANES), .literal_bytes = LANES})) {
            return false;
        }
    }
    last.literal_bytes = (uint32_t)(lesson->json.at - lesson->literal);
    last.literal = literal_of(lesson->literal, last.literal_bytes);
    lesson->literal = lesson->json.at;
    return follow_step(lesson, last);
}

/* Adds the last steps, and hangs all new ones into the tree. False if there are none, or no room. */
static bool end_lesson(struct lesson *lesson)
{
    if (!add_steps(lesson, (struct step){.action = ACTION_END}) || lesson->joint == NULL) {
        return false;
    }
    *lesson->joint = &lesson->pool->steps[lesson->pool->count];
    lesson->pool->count = lesson->nsteps;
    return true;
}

/* Gives `step` the shape of an object that the general reader has accepted. */
__attribute__((noinline))
static void learn_skipped(struct json_shapes *shapes, struct step *step, struct weir_slice object, const struct json_places *places)
{
    const uint8_t *at = object.data, *behind = at + object.len;
    struct lesson lesson = {
        .shapes = shapes,
        .pool = &shapes->object_steps,
        .json = {.at = at + 1, .end = behind, .lenient = true},
        .literal = at,
        .link = &step->objects,
        .nsteps = shapes->object_steps.count,
    };
    struct weir_json *json = &lesson.json;
    struct step value = {.action = ACTION_SKIP, .depth = (uint8_t)(step->depth + 1)};
    if (!may_be_literal(shapes, object)) {
        return;
    }
    weir_json_skip_blank(json);
    for (bool more = !next_is(json, '}'); more; more = weir_json_accept(json, ',')) {
        weir_json_skip_blank(json);
        const uint8_t *key = json->at;
        bool has_key = weir_json_skip(json, value.depth);
        value.place = (uint8_t)places->count;
        while (value.place > 0 && !weir_slice_eq_str(weir_slice(key, (size_t)(json->at - key)), places->names[value.place - 1])) {
            value.place--;
        }
        weir_json_skip_blank(json);
        if (!has_key || !weir_json_accept(json, ':')) {
            return;
        }
        weir_json_skip_blank(json);
        if (!add_steps(&lesson, value) || !weir_json_skip(json, value.depth)) {
            return;
        }
        lesson.literal = json->at;
        weir_json_skip_blank(json);
    }
    if (weir_json_accept(json, '}')) {
        (void)end_lesson(&lesson);
    }
}

static struct step value_step(struct json_member *member)
{
    static const struct {
        enum weir_type_id id;
        enum action action;
    } actions[] = {
        {WEIR_TYPE_VARCHAR, ACTION_STRING},  {WEIR_TYPE_INT, ACTION_INT},             {WEIR_TYPE_BIGINT, ACTION_BIGINT},
        {WEIR_TYPE_DOUBLE, ACTION_DOUBLE},   {WEIR_TYPE_FLOAT, ACTION_FLOAT},         {WEIR_TYPE_DECIMAL, ACTION_DECIMAL},
        {WEIR_TYPE_BOOLEAN, ACTION_BOOLEAN}, {WEIR_TYPE_TIMESTAMP, ACTION_TIMESTAMP}, {WEIR_TYPE_TIMESTAMP_LTZ, ACTION_TIMESTAMP},
    };
    if (member->use == JSON_UNUSED) {
        return (struct step){.action = ACTION_SKIP, .depth = 1};
    }
    struct step step = {.action = ACTION_GENERAL, .member = member, .column_at = member->column * (uint32_t)sizeof(struct weir_column_builder)};
    bool is_never_translated = weir_type_is_numeric(member->type.id) || (member->type.id == WEIR_TYPE_VARCHAR && !member->has_coded_text);
    bool is_plain = member->use == JSON_SCALAR || (member->use == JSON_TRANSLATED && is_never_translated);
    for (size_t i = 0; is_plain && i < sizeof(actions) / sizeof(actions[0]); i++) {
        step.action = actions[i].id == member->type.id ? actions[i].action : step.action;
    }
    return step;
}

/* The member's column, or those within it, as bits for the 64 columns from `first` on. */
static uint64_t columns_of(const struct json_member *member, uint32_t first)
{
    uint64_t columns = 0;
    for (uint32_t i = 0; member->use == JSON_OPENED && i < member->parts.count; i++) {
        columns |= columns_of(&member->parts.members[i], first);
    }
    bool is_column = member->use != JSON_OPENED && member->use != JSON_UNUSED;
    return is_column && member->column - first < 64 ? 1ull << (member->column - first) : columns;
}

static bool add_nulls(struct lesson *lesson, uint32_t first, uint64_t columns)
{
    struct step step = {.action = ACTION_NULLS, .nulls = columns, .column_at = first * (uint32_t)sizeof(struct weir_column_builder)};
    return columns == 0 || add_steps(lesson, step);
}

static bool learn_null(struct lesson *lesson, const struct json_member *member)
{
    for (uint32_t first = 0; first < lesson->shapes->ncolumns; first += 64) {
        if (!add_nulls(lesson, first, columns_of(member, first))) {
            return false;
        }
    }
    return true;
}

static bool learn_missing(struct lesson *lesson, const struct json_object *object)
{
    for (uint32_t first = 0; first < lesson->shapes->ncolumns; first += 64) {
        uint64_t columns = 0;
        for (uint32_t i = 0; i < object->count; i++) {
            columns |= object->members[i].seen != object->visit ? columns_of(&object->members[i], first) : 0;
        }
        if (!add_nulls(lesson, first, columns)) {
            return false;
        }
    }
    return true;
}

static bool learn_object(struct lesson *lesson, struct json_object *object);

static bool learn_value(struct lesson *lesson, struct json_member *member)
{
    struct weir_json *json = &lesson->json;
    if (member->use == JSON_OPENED && weir_json_accept(json, '{')) {
        return learn_object(lesson, &member->parts);
    }
    if (member->use == JSON_OPENED) {
        return weir_json_accept_word(json, "null") && learn_null(lesson, member);
    }
    bool added = add_steps(lesson, value_step(member)) && weir_json_skip(json, 1);
    lesson->literal = json->at;
    return added;
}

/* Walks from behind the opening brace to behind the closing one. A repeated key is not learned. */
static bool learn_object(struct lesson *lesson, struct json_object *object)
{
    struct weir_json *json = &lesson->json;
    object->visit++;
    weir_json_skip_blank(json);
    for (bool more = !next_is(json, '}'); more; more = weir_json_accept(json, ',')) {
        uint32_t idx;
        weir_json_skip_blank(json);
        if (!weir__json_read_key(lesson->shapes->decoder, object, json, &idx) ||
            (idx != object->count && object->members[idx].seen == object->visit)) {
            return false;
        }
        object->members[idx].seen = object->visit;
        weir_json_skip_blank(json);
        if (!learn_value(lesson, &object->members[idx])) {
            return false;
        }
        weir_json_skip_blank(json);
    }
    return weir_json_accept(json, '}') && learn_missing(lesson, object);
}

/* False if the record has no shape, or one that is known or finds no room. */
static bool learn_record(struct json_shapes *shapes, struct weir_slice record)
{
    uint8_t *copy = shapes->copies[0];
    if (record.len > RECORD_BYTES_MAX || !may_be_literal(shapes, record)) {
        return false;
    }
    copy_padded(shapes, copy, record);
    struct lesson lesson = {
        .shapes = shapes,
        .pool = &shapes->record_steps,
        .json = {.at = copy, .end = copy + record.len, .lenient = true},
        .literal = copy,
        .link = &shapes->root,
        .nsteps = shapes->record_steps.count,
    };
    weir_json_skip_blank(&lesson.json);
    if (!weir_json_accept(&lesson.json, '{') || !learn_object(&lesson, &shapes->decoder->record)) {
        return false;
    }
    lesson.json.at = lesson.json.end + 1; /* with the terminator, so that no END matches a longer record */
    return end_lesson(&lesson);
}

void weir__json_shapes_learn(struct json_shapes *shapes, struct weir_slice record)
{
    weir_assert(record.len > 0);
    if (shapes->paused == 0 && shapes->refusals < ROUND_REFUSALS_MAX && !learn_record(shapes, record)) {
        shapes->refusals++;
    }
}

void weir__json_shapes_learn_envelope(struct json_shapes *shapes, struct weir_slice envelope, const struct json_places *places)
{
    if (shapes->envelope.lessons < OBJECT_LESSONS_MAX && envelope.len <= RECORD_BYTES_MAX && envelope.data[0] == '{' &&
        envelope.data[envelope.len - 1] == '}') {
        shapes->envelope.lessons++;
        learn_skipped(shapes, &shapes->envelope, envelope, places);
    }
}
