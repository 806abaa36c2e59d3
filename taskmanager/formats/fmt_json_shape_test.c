#include "taskmanager/formats/fmt_json_shape.h"

#include "common/base/rand.h"
#include "taskmanager/formats/fmt_envelope.h"
#include "taskmanager/formats/fmt_json_read.h"
#include "taskmanager/formats/fmt_json_test_kit.h"

#include <check.h>
#include <stdio.h>
#include <stdlib.h>

#define COUNT(array) (sizeof(array) / sizeof((array)[0]))

enum { FIELDS_MAX = 80, RECORDS_MAX = 200 };

/* A table with its decoders, and the records that all are to read next. */
struct pair {
    struct weir_arena *arena;
    struct weir_schema *declared, *schema;
    struct weir_field fields[FIELDS_MAX];
    uint32_t nfields;
    struct weir_column_origin origins[2 * FIELDS_MAX];
    struct weir_option option;
    struct weir_table_spec table;
    struct weir_decoder *shaped, *general, *lined; /* the last one reads the records as lines */
    struct weir_buf text;
    size_t ends[RECORDS_MAX];
    uint32_t count;
    struct weir_rand rand;
};

static uint32_t below(struct pair *pair, size_t bound)
{
    return (uint32_t)weir_rand_below(&pair->rand, bound);
}

static void pair_init(struct pair *pair, uint64_t seed)
{
    *pair = (struct pair){.arena = weir_arena_create(0)};
    weir_rand_init(&pair->rand, seed);
}

static void declare(struct pair *pair, const char *name, const char *type)
{
    struct weir_error err;
    pair->fields[pair->nfields].name = name;
    ck_assert_msg(weir_type_parse(weir_slice_str(type), &pair->fields[pair->nfields++].type, &err) == WEIR_OK, "%s", err.text);
}

/* `prunes`: some columns are not read, and of some ROWs only fields are. */
static void pair_open(struct pair *pair, bool prunes)
{
    static const uint32_t first_fields[] = {0, 1};
    struct weir_field read[2 * FIELDS_MAX];
    struct weir_error err;
    uint32_t count = 0;
    for (uint32_t i = 0; i < pair->nfields; i++) {
        bool opened = prunes && pair->fields[i].type.id == WEIR_TYPE_ROW && below(pair, 2) > 0;
        for (uint32_t k = 0; opened && k < 2; k++) {
            read[count] = (struct weir_field){weir_arena_fmt(pair->arena, "%u.%u", i, k), pair->fields[i].type.parts->fields[k].type};
            pair->origins[count++] = (struct weir_column_origin){.column = i, .fields = &first_fields[k], .nfields = 1};
        }
        if (!opened && (!prunes || i == 0 || below(pair, 4) > (pair->fields[i].type.id == WEIR_TYPE_ROW ? 2 : 0))) {
            read[count] = pair->fields[i];
            pair->origins[count++] = (struct weir_column_origin){.column = i};
        }
    }
    ck_assert_int_eq(weir_schema_create(pair->fields, pair->nfields, WEIR_NO_COLUMN, &pair->declared, &err), WEIR_OK);
    ck_assert_int_eq(weir_schema_create(read, count, WEIR_NO_COLUMN, &pair->schema, &err), WEIR_OK);
    pair->table = (struct weir_table_spec){.name = "t", .schema = pair->schema, .physical = pair->declared, .origins = pair->origins,
                                           .options = &pair->option, .noptions = pair->option.key != NULL};
    ck_assert_int_eq(weir__fmt_json.decoder_create(&pair->table, &pair->shaped, &err), WEIR_OK);
    ck_assert_int_eq(weir__fmt_json.decoder_create(&pair->table, &pair->general, &err), WEIR_OK);
    ck_assert_int_eq(weir__fmt_json.decoder_create(&pair->table, &pair->lined, &err), WEIR_OK);
}

/* Takes a line off the text. */
static struct weir_slice take_line(struct weir_slice *text)
{
    const uint8_t *newline = memchr(text->data, '\n', text->len);
    struct weir_slice line = weir_slice(text->data, (size_t)(newline - text->data));
    *text = weir_slice(newline + 1, text->len - line.len - 1);
    return line;
}

/* Reads some lines as a file's reader does, and the same lines by the general reader. */
static bool reads_lines_alike(struct pair *pair, struct weir_slice *text, struct weir_batch_builder builders[2])
{
    struct weir_error err;
    struct weir_slice rest = *text;
    uint32_t count = weir__fmt_json.decode_lines(pair->lined, &rest, 100, &builders[0]);
    enum weir_rc rc = WEIR_OK;
    if (count == 0) {
        struct weir_slice line = take_line(&rest);
        uint32_t used;
        rc = weir__fmt_json.decode(pair->lined, &line, 1, &builders[0], &used, &err);
        count = 1;
    }
    for (uint32_t i = 0; i < count; i++) {
        if (weir__fmt_json_decode_row(pair->general, take_line(text), &builders[1], &err) != rc) {
            return false;
        }
    }
    return text->data == rest.data && builders[0].nrows == builders[1].nrows;
}

/* A record with a line break makes two lines here, and no shape may take them for one. */
static void compare_as_lines(struct pair *pair, const struct weir_slice *records)
{
    uint8_t *file = weir_malloc(pair->text.len + pair->count + WEIR_LINES_PADDING_BYTES);
    struct weir_slice text = weir_slice(file, 0);
    for (uint32_t i = 0; i < pair->count; i++) {
        if (records[i].len > 0) {
            memcpy(file + text.len, records[i].data, records[i].len);
        }
        text.len += records[i].len;
        file[text.len++] = '\n';
    }
    memset(file + text.len, '"', WEIR_LINES_PADDING_BYTES);
    while (text.len > 0) {
        struct weir_batch_builder builders[2];
        weir_batch_builder_init(&builders[0], pair->schema, RECORDS_MAX, NULL);
        weir_batch_builder_init(&builders[1], pair->schema, RECORDS_MAX, NULL);
        bool same = true;
        while (same && text.len > 0 && builders[0].nrows < RECORDS_MAX && weir_batch_builder_bytes(&builders[0]) < WEIR_BATCH_BYTES_MAX) {
            same = reads_lines_alike(pair, &text, builders);
        }
        struct weir_batch *a = weir_batch_builder_finish(&builders[0]), *b = weir_batch_builder_finish(&builders[1]);
        for (uint32_t row = 0; same && a != NULL && row < a->nrows; row++) {
            same = json_kit_rows_same(a, b, row);
        }
        if (!same) {
            ck_abort_msg("the readers of lines disagree before byte %zu", (size_t)(text.data - file));
        }
        weir_batch_unref(a);
        weir_batch_unref(b);
        weir_batch_builder_fini(&builders[0]);
        weir_batch_builder_fini(&builders[1]);
    }
    weir_free(file);
}

static void compare(struct pair *pair)
{
    struct weir_slice records[RECORDS_MAX];
    if (pair->count == 0) {
        return;
    }
    for (uint32_t i = 0; i < pair->count; i++) {
        size_t from = i == 0 ? 0 : pair->ends[i - 1];
        records[i] = weir_slice(pair->text.data + from, pair->ends[i] - from);
    }
    uint32_t differs = json_kit_compare(pair->shaped, pair->general, pair->schema, records, pair->count);
    if (differs < pair->count) {
        ck_abort_msg("the readers disagree at or before %.*s", (int)(records[differs].len % 1000), (const char *)records[differs].data);
    }
    compare_as_lines(pair, records);
    weir_buf_clear(&pair->text);
    pair->count = 0;
}

static void end_record(struct pair *pair)
{
    pair->ends[pair->count++] = pair->text.len;
    if (pair->count == RECORDS_MAX || below(pair, 60) == 0) {
        compare(pair);
    }
}

/* How many records were read by their shape since the last call. */
static uint64_t take_shaped(struct pair *pair)
{
    compare(pair);
    struct json_decoder *decoder = (struct json_decoder *)pair->shaped;
    uint64_t shaped = decoder->shaped;
    decoder->shaped = 0;
    return shaped;
}

static uint64_t shaped_objects(struct pair *pair)
{
    compare(pair);
    return ((struct json_decoder *)pair->shaped)->shaped_objects;
}

static void pair_fini(struct pair *pair)
{
    compare(pair);
    weir__fmt_json.decoder_destroy(pair->shaped);
    weir__fmt_json.decoder_destroy(pair->general);
    weir__fmt_json.decoder_destroy(pair->lined);
    weir_schema_unref(pair->schema);
    weir_schema_unref(pair->declared);
    weir_buf_fini(&pair->text);
    weir_arena_destroy(pair->arena);
}

static void put(struct pair *pair, const char *text)
{
    weir_buf_put(&pair->text, text, strlen(text));
}

/* --- random values --------------------------------------------------------------------------------------------------- */

static const char *const types[] = {
    "STRING", "INT", "BIGINT", "DOUBLE", "FLOAT", "BOOLEAN", "DECIMAL(9, 2)", "DECIMAL(2, 2)", "DECIMAL(38, 18)", "DECIMAL(17, 0)",
    "TIMESTAMP(0)", "TIMESTAMP(3)", "TIMESTAMP(6)", "TIMESTAMP_LTZ(3)", "TIMESTAMP_LTZ(6)", "SMALLINT", "DATE", "ARRAY<INT>",
    "ROW<a INT, b STRING, c DOUBLE>", "ROW<a BIGINT NOT NULL, b ROW<a INT, b BOOLEAN>>", "INT NOT NULL", "STRING NOT NULL"};

/* Tables of these types have many objects, and more than 64 columns sooner. */
static const char *const row_types[] = {
    "ROW<a INT, b STRING, c DOUBLE>", "ROW<a BOOLEAN, b ROW<a INT, b ROW<a STRING, b BOOLEAN>, c ARRAY<INT>>>",
    "ROW<a TIMESTAMP(3), b DECIMAL(9, 2), `a key that is longer than 16 bytes` STRING>", "STRING"};

static const struct weir_option options[] = {
    {.key = NULL},
    {.key = "json.ignore-parse-errors", .value = "true"},
    {.key = "json.timestamp-format.standard", .value = "ISO-8601"},
    {.key = "json.fail-on-missing-field", .value = "true"},
    {.key = "json.timestamp-format.epoch-unit", .value = "us"},
};

static const char *const odd_values[] = {
    "null", "true", "false", "nul", "truex", "0", "-0", "-0.0", "00", "01", "-01.5", "-", "1.", ".5", "1.2.3", "1e3", "1.5E-2", "12.0", "+1",
    "2147483647", "2147483648", "-2147483648", "-2147483649", "9007199254740993", "9999999999999999", "9999999999999999.5",
    "999999999999999.9", "9223372036854775808", "1700000000", "\"12\"", "\"\"", "\"NaN\"", "\"\\u00e9\\n\\\"\"", "\"\xc3\xa9\"", "\"\xc3\"",
    "\"\\x\"", "\"a\tb\"", "\"\x7f !#\"", "\"", "{}", "[]", "[1,{\"a\":[]}]", "{\"a\":1,\"a\":2}", "", " 1", "1 ", "\"2023-02-29 00:00:00\"",
    "\"2024-01-01 24:00:00Z\"", "\"2024-01-01 00:60:00\"", "\"2024-01-01 00:00:60Z\"", "\"2024-01-01T00:00\"", "\"2024-01-01 00:00:00.\"",
    "\"2024-01-01 00:00:00+02:00\"", "\"2024-01-01 00:00:00ZZ\"", "\"0000-01-01 00:00:00\"", "\"2024-01-01 00:00:001\""};

static void put_digits(struct pair *pair, uint32_t count, bool leads)
{
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_u8(&pair->text, (uint8_t)(leads && i == 0 && count > 1 ? '1' + below(pair, 9) : '0' + below(pair, 10)));
    }
}

static void put_number(struct pair *pair, uint32_t whole_max, uint32_t fraction_max)
{
    put(pair, below(pair, 4) == 0 ? "-" : "");
    put_digits(pair, 1 + below(pair, whole_max), true);
    if (fraction_max > 0 && below(pair, 4) > 0) {
        put(pair, ".");
        put_digits(pair, 1 + below(pair, fraction_max), false);
    }
}

static void put_timestamp(struct pair *pair, bool zone)
{
    static const char *const dates[] = {"2026-11-21", "2026-11-22", "2024-02-29", "1969-12-31", "1970-01-01", "0001-01-01", "9999-12-31"};
    if (zone && below(pair, 2) == 0) {
        put_digits(pair, below(pair, 4) == 0 ? 16 : 13, true);
        return;
    }
    weir_buf_put_fmt(&pair->text, "\"%s%c%02u:%02u:%02u", dates[below(pair, COUNT(dates))], pair->option.key == options[2].key ? 'T' : ' ',
                     below(pair, 24), below(pair, 60), below(pair, 60));
    uint32_t digits = below(pair, 11);
    put(pair, digits > 0 ? "." : "");
    put_digits(pair, digits, false);
    put(pair, zone ? "Z\"" : "\"");
}

static void put_object(struct pair *pair, const struct weir_field *fields, uint32_t count, struct weir_rand *shape);

/* Mostly a value that fits the type. */
static void put_value(struct pair *pair, struct weir_type type, struct weir_rand *shape)
{
    if (type.id == WEIR_TYPE_ROW && weir_rand_below(shape, 5) > 0) {
        put_object(pair, type.parts->fields, type.parts->count, shape);
    } else if (below(pair, 8 * pair->nfields) == 0) {
        put(pair, odd_values[below(pair, COUNT(odd_values))]);
    } else if (type.id == WEIR_TYPE_VARCHAR) {
        put(pair, "\"");
        put_digits(pair, below(pair, 40), false);
        put(pair, "\"");
    } else if (type.id == WEIR_TYPE_TIMESTAMP || type.id == WEIR_TYPE_TIMESTAMP_LTZ) {
        put_timestamp(pair, type.id == WEIR_TYPE_TIMESTAMP_LTZ);
    } else if (type.id == WEIR_TYPE_DOUBLE || type.id == WEIR_TYPE_FLOAT) {
        put_number(pair, below(pair, 2) == 0 ? 3 : 18, 17);
    } else if (type.id == WEIR_TYPE_DECIMAL) {
        put_number(pair, 1u + type.precision - type.scale, 1u + type.scale);
    } else if (type.id == WEIR_TYPE_INT || type.id == WEIR_TYPE_BIGINT || type.id == WEIR_TYPE_SMALLINT) {
        put_number(pair, type.id == WEIR_TYPE_BIGINT ? 19 : type.id == WEIR_TYPE_INT ? 10 : 4, 0);
    } else if (type.id == WEIR_TYPE_BOOLEAN) {
        put(pair, below(pair, 2) == 0 ? "true" : "false");
    } else {
        put(pair, type.id == WEIR_TYPE_DATE ? "\"2026-11-21\"" : type.id == WEIR_TYPE_ARRAY ? "[1, 2]" : "null");
    }
}

/* `shape` decides about blanks, and which keys are missing, moved, repeated, unknown or escaped. */
static void put_object(struct pair *pair, const struct weir_field *fields, uint32_t count, struct weir_rand *shape)
{
    static const char *const blanks[] = {"", "", "", " ", "\r\n\t               "};
    const char *blank = blanks[weir_rand_below(shape, COUNT(blanks))];
    const char *comma = "";
    uint64_t first = weir_rand_below(shape, 3) == 0 ? weir_rand_below(shape, count) : 0;
    put(pair, "{");
    for (uint32_t i = 0; i < count; i++) {
        uint64_t oddity = weir_rand_below(shape, 4 * count + 8);
        const struct weir_field *field = &fields[oddity == 0 ? weir_rand_below(shape, count) : (first + i) % count];
        if (oddity == 1 || oddity == 2) {
            continue;
        }
        weir_buf_put_fmt(&pair->text, oddity == 3 ? "%s%s\"\\u%04x%s\"" : oddity == 4 ? "%s%s\"%c%s?\"" : "%s%s\"%c%s\"", comma, blank,
                         field->name[0], field->name + 1);
        weir_buf_put_fmt(&pair->text, "%s:%s", oddity == 5 ? blank : "", blank);
        put_value(pair, field->type, shape);
        put(pair, oddity == 6 ? blank : "");
        comma = ",";
    }
    put(pair, "}");
}

static void damage(struct pair *pair, size_t from)
{
    static const char bytes[] = "\"\\,:{}[]. -0eZT\n\x80\xff"; /* and the NUL */
    size_t at = from + below(pair, pair->text.len - from);
    uint32_t how = below(pair, 4);
    uint8_t byte = below(pair, 4) == 0 ? (uint8_t)below(pair, 256) : (uint8_t)bytes[below(pair, sizeof(bytes))];
    if (how == 0) {
        pair->text.len = at;
    } else if (how == 1) {
        memmove(pair->text.data + at, pair->text.data + at + 1, --pair->text.len - at);
    } else if (how == 2) {
        weir_buf_put_u8(&pair->text, 0);
        memmove(pair->text.data + at + 1, pair->text.data + at, pair->text.len - 1 - at);
    }
    if (how >= 2) {
        pair->text.data[at] = byte;
    }
}

static void put_random_record(struct pair *pair, uint64_t shape_seed)
{
    static const char *const tails[] = {"\r", " ", " x", "{}", ",{", "}"};
    struct weir_rand shape;
    weir_rand_init(&shape, shape_seed);
    size_t from = pair->text.len;
    put(pair, below(pair, 100) == 0 ? "\xef\xbb\xbf" : below(pair, 100) == 0 ? " " : "");
    put_object(pair, pair->fields, pair->nfields, &shape);
    put(pair, below(pair, 30) == 0 ? tails[below(pair, COUNT(tails))] : "");
    if (below(pair, 100) == 0) {
        weir_buf_put(&pair->text, "\0{", 2);
    } else if (below(pair, 8) == 0) {
        damage(pair, from);
    }
    end_record(pair);
}

static void open_random_table(struct pair *pair, uint64_t seed)
{
    pair_init(pair, seed);
    uint32_t nfields = seed % 50 == 1 ? FIELDS_MAX : 1 + below(pair, 6);
    for (uint32_t i = 0; i < nfields; i++) {
        const char *name = weir_arena_fmt(pair->arena, "%.*s%u", 1 + (int)below(pair, 30), "a name that is longer than 16 bytes", i);
        declare(pair, name, seed % 4 == 1 ? row_types[below(pair, COUNT(row_types))] : types[below(pair, COUNT(types))]);
    }
    pair->option = options[seed % COUNT(options)];
    pair_open(pair, seed % 3 > 0);
}

/* --- tests ----------------------------------------------------------------------------------------------------------- */

START_TEST(shapes_give_the_rows_and_errors_of_the_general_reader)
{
    enum { TABLES = 400, RECORDS = 900 };
    uint64_t shaped = 0, objects = 0;
    for (uint64_t seed = 0; seed < TABLES; seed++) {
        struct pair pair;
        open_random_table(&pair, seed);
        uint32_t nshapes = 1 + below(&pair, 12);
        for (uint32_t i = 0; i < RECORDS; i++) {
            put_random_record(&pair, 100 * seed + below(&pair, nshapes));
        }
        shaped += take_shaped(&pair);
        objects += shaped_objects(&pair);
        pair_fini(&pair);
    }
    ck_assert_uint_gt(shaped, TABLES * RECORDS / 4);
    ck_assert_uint_gt(objects, TABLES * RECORDS / 20);
}
END_TEST

START_TEST(every_odd_value_is_read_alike_in_every_type)
{
    for (uint32_t i = 0; i < COUNT(types) * COUNT(options); i++) {
        struct pair pair;
        pair_init(&pair, i);
        declare(&pair, "v", types[i / COUNT(options)]);
        pair.option = options[i % COUNT(options)];
        pair_open(&pair, false);
        for (uint32_t k = 0; k < 2 * COUNT(odd_values); k++) {
            weir_buf_put_fmt(&pair.text, "{\"v\":%s}", odd_values[k % COUNT(odd_values)]);
            end_record(&pair);
            weir_buf_put_fmt(&pair.text, "{\"unknown\":%s,\"v\":null}", odd_values[k % COUNT(odd_values)]);
            end_record(&pair);
            weir_buf_put_fmt(&pair.text, "{\"unknown\":{\"a\":%s}}", odd_values[k % COUNT(odd_values)]);
            end_record(&pair);
        }
        pair_fini(&pair);
    }
}
END_TEST

START_TEST(doubles_are_those_of_strtod)
{
    struct pair pair;
    struct weir_error err;
    struct weir_batch_builder builder;
    pair_init(&pair, 1);
    declare(&pair, "v", "DOUBLE");
    pair_open(&pair, false);
    weir_batch_builder_init(&builder, pair.schema, 1, NULL);
    for (uint32_t i = 0; i < 300000; i++, builder.nrows = 0) {
        uint32_t used;
        put(&pair, "{\"v\":");
        if (i % 3 == 0) { /* these come closest to the middle between two doubles */
            put(&pair, "0.");
            put_digits(&pair, 19, true);
        } else {
            put_number(&pair, i % 2 == 0 ? 2 : 19, 20);
        }
        weir_buf_put(&pair.text, "}", 2);
        struct weir_slice record = weir_slice(pair.text.data, pair.text.len - 1);
        double expected = strtod((const char *)record.data + strlen("{\"v\":"), NULL);
        if (weir__fmt_json.decode(pair.shaped, &record, 1, &builder, &used, &err) != WEIR_OK ||
            memcmp(builder.cols[0].values, &expected, sizeof(expected)) != 0) {
            ck_abort_msg("%s is misread", (const char *)record.data);
        }
        weir_buf_clear(&pair.text);
    }
    ck_assert_uint_eq(take_shaped(&pair), 300000 - 1);
    weir_batch_builder_fini(&builder);
    pair_fini(&pair);
}
END_TEST

static void open_vehicles(struct pair *pair)
{
    pair_init(pair, 1);
    declare(pair, "id", "STRING");
    declare(pair, "speed", "DOUBLE");
    pair_open(pair, false);
}

START_TEST(each_shape_is_learned_from_its_first_record)
{
    static const char *const records[] = {"{\"id\":\"a\",\"speed\":1}",   "{\"id\": \"a\", \"speed\": 1}", "{\"id\":\"a\",\"speed\":1}\r",
                                          "{\"speed\":1,\"id\":\"a\"}",   "{\"id\":\"a\"}",                "{}",
                                          "{\"id\":\"a\",\"more\":[1,2]}"};
    struct pair pair;
    open_vehicles(&pair);
    for (uint32_t i = 0; i < 5000; i++) {
        put(&pair, records[i % COUNT(records)]);
        end_record(&pair);
    }
    ck_assert_uint_eq(take_shaped(&pair), 5000 - COUNT(records));
    ck_assert_uint_eq(((struct json_decoder *)pair.lined)->shaped, 5000 - COUNT(records));
    pair_fini(&pair);
}
END_TEST

START_TEST(keys_in_any_order_give_the_rows_and_errors_of_the_general_reader) /* SHAPE-5 */
{
    enum { TABLES = 100, SHAPELESS = 1024, RECORDS = 900 };
    uint64_t keyed = 0;
    for (uint64_t seed = 0; seed < TABLES; seed++) {
        struct pair pair;
        open_random_table(&pair, seed);
        for (uint32_t i = 0; i < SHAPELESS; i++) {
            put(&pair, "null");
            end_record(&pair);
        }
        for (uint32_t i = 0; i < RECORDS; i++) {
            put_random_record(&pair, RECORDS * seed + i);
        }
        ck_assert_uint_eq(take_shaped(&pair), 0);
        keyed += ((struct json_decoder *)pair.shaped)->keyed;
        pair_fini(&pair);
    }
    ck_assert_uint_gt(keyed, TABLES * RECORDS / 5);
}
END_TEST

/* Returns whether the envelope had a known shape. The general decoder forgets its shapes each time. */
static bool split_alike(struct pair *pair, const char *const *names)
{
    struct json_decoder *shaped = (struct json_decoder *)pair->shaped, *general = (struct json_decoder *)pair->general;
    struct weir_slice text = weir_buf_slice(&pair->text), ours[2] = {0}, expected[2] = {0};
    const struct json_places our_places = {names, (struct weir_slice *[]){&ours[0], &ours[1]}, 2};
    const struct json_places expected_places = {names, (struct weir_slice *[]){&expected[0], &expected[1]}, 2};
    bool is_known = shaped->shapes != NULL && weir__json_shapes_split(shaped->shapes, text, &our_places);
    bool is_valid = weir__envelope_read(general, members_of(text), &expected_places);
    if (weir__envelope_read(shaped, members_of(text), &our_places) != is_valid || (is_valid && memcmp(ours, expected, sizeof(ours)) != 0)) {
        ck_abort_msg("%.*s", WEIR_SLICE_ARG(text));
    }
    weir__json_shapes_destroy(general->shapes);
    general->shapes = NULL;
    return is_known;
}

START_TEST(envelopes_are_split_alike_with_and_without_their_shape)
{
    enum { TABLES = 60, RECORDS = 200 };
    uint64_t known = 0;
    for (uint64_t seed = 0; seed < TABLES; seed++) {
        struct pair pair;
        open_random_table(&pair, seed);
        const char *names[] = {weir_arena_fmt(pair.arena, "\"%s\"", pair.fields[0].name),
                               weir_arena_fmt(pair.arena, "\"%s\"", pair.nfields > 2 ? pair.fields[2].name : "absent")};
        for (uint32_t i = 0; i < RECORDS; i++) {
            struct weir_rand shape;
            weir_rand_init(&shape, 100 * seed + below(&pair, 4));
            put_object(&pair, pair.fields, pair.nfields, &shape);
            if (below(&pair, 4) == 0) {
                damage(&pair, 0);
            }
            known += split_alike(&pair, names);
            weir_buf_clear(&pair.text);
        }
        pair_fini(&pair);
    }
    ck_assert_uint_gt(known, TABLES * RECORDS / 2);
}
END_TEST

/* SHAPE-4 */
START_TEST(keys_that_never_repeat_fill_the_tree_only_for_a_while)
{
    struct pair pair;
    open_vehicles(&pair);
    for (uint32_t i = 0; i < 3000; i++) {
        weir_buf_put_fmt(&pair.text, "{\"key %u\":1,\"id\":\"a\"}", i);
        end_record(&pair);
    }
    ck_assert_uint_eq(take_shaped(&pair), 0);
    for (uint32_t i = 0; i < 40000; i++) {
        put(&pair, "{\"id\":\"a\"}");
        end_record(&pair);
    }
    uint64_t shaped = take_shaped(&pair);
    ck_assert_uint_gt(shaped, 5000);
    ck_assert_uint_lt(shaped, 20000);
    pair_fini(&pair);
}
END_TEST

START_TEST(skipped_objects_do_not_multiply_the_shapes)
{
    struct pair pair;
    open_vehicles(&pair);
    for (uint32_t i = 0; i < 3000; i++) {
        weir_buf_put_fmt(&pair.text, "{\"labels\":{\"key %u\":1},\"id\":\"a\"", i);
        for (uint32_t k = 0; k < 12; k++) {
            weir_buf_put_fmt(&pair.text, ",\"part %u\":%s", k, below(&pair, 2) == 0 ? "null" : "{\"a\":true}");
        }
        put(&pair, "}");
        end_record(&pair);
    }
    ck_assert_uint_eq(take_shaped(&pair), 3000 - 1);
    ck_assert_uint_gt(shaped_objects(&pair), 3000 * 5);
    pair_fini(&pair);
}
END_TEST

/* Arrays of every depth stand within objects of every depth, whose shapes are known by then. */
START_TEST(skipped_objects_count_towards_the_depth)
{
    struct pair pair;
    open_vehicles(&pair);
    for (uint32_t objects = 0; objects <= WEIR_JSON_DEPTH_MAX + 1; objects++) {
        for (uint32_t arrays = 0; objects + arrays <= WEIR_JSON_DEPTH_MAX + 1; arrays++) {
            put(&pair, "{\"more\":");
            for (uint32_t i = 0; i < objects + arrays; i++) {
                put(&pair, i < objects ? "{\"a\":" : "[");
            }
            put(&pair, "1");
            for (uint32_t i = 0; i < objects + arrays; i++) {
                put(&pair, i < arrays ? "]" : "}");
            }
            put(&pair, "}");
            end_record(&pair);
        }
    }
    ck_assert_uint_gt(shaped_objects(&pair), 1000);
    pair_fini(&pair);
}
END_TEST

/* SHAPE-3 */
START_TEST(records_may_be_as_long_as_the_copy_and_longer)
{
    struct pair pair;
    open_vehicles(&pair);
    for (uint32_t digits = (16 << 10) - 100; digits < (16 << 10) + 20; digits++) {
        for (uint32_t cut = 0; cut < 4; cut++) {
            put(&pair, "{\"id\":\"");
            put_digits(&pair, digits, false);
            put(&pair, "\",\"speed\":1}");
            pair.text.len -= cut;
            end_record(&pair);
        }
    }
    ck_assert_uint_gt(take_shaped(&pair), 40);
    pair_fini(&pair);
}
END_TEST

Suite *fmt_json_shape_suite(void);
Suite *fmt_json_shape_suite(void)
{
    Suite *suite = suite_create("fmt_json_shape");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 300);
    tcase_add_test(tc, shapes_give_the_rows_and_errors_of_the_general_reader);
    tcase_add_test(tc, every_odd_value_is_read_alike_in_every_type);
    tcase_add_test(tc, doubles_are_those_of_strtod);
    tcase_add_test(tc, each_shape_is_learned_from_its_first_record);
    tcase_add_test(tc, keys_in_any_order_give_the_rows_and_errors_of_the_general_reader);
    tcase_add_test(tc, envelopes_are_split_alike_with_and_without_their_shape);
    tcase_add_test(tc, keys_that_never_repeat_fill_the_tree_only_for_a_while);
    tcase_add_test(tc, skipped_objects_do_not_multiply_the_shapes);
    tcase_add_test(tc, skipped_objects_count_towards_the_depth);
    tcase_add_test(tc, records_may_be_as_long_as_the_copy_and_longer);
    suite_add_tcase(suite, tc);
    return suite;
}
