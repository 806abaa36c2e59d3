/*
 * As in flink-faker, an expression makes a text, which is then read as a value of the column's type.
 *
 * [FAKER-2] The check of a table tries each expression with its least and greatest choices and with
 *     random ones. A text that it misses and that does not fit its column ends the job.
 */
#include "taskmanager/connectors/builtin/table/faker_table.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/catalog/table_hooks.h"
#include "common/data/datetime.h"
#include "common/data/nested.h"
#include "common/data/number.h"
#include "taskmanager/connectors/builtin/table/faker_expression.h"

#include <math.h>
#include <strings.h>

enum { SHOWN_MAX = 60, TRIES = 128, TREES_BYTES_MAX = 16 << 20 };
static const int64_t DAY_US = 86400000000, TRIED_NOW_US = 1767225600000000;

/* A column, or a part of a nested one. */
struct column {
    struct weir_type type;
    const char *path; /* as options name it */
    double null_rate;
    const struct faker_node *expression; /* of a scalar */
    struct column *parts;                /* of a nested type; a MULTISET has only that of its elements */
    uint32_t nparts;
    uint32_t length; /* how often the parts are repeated */
    uint64_t bytes_max;
};

struct weir_faker {
    const struct weir_table_spec *table;
    struct weir_arena *arena;
    struct column *columns;
    uint64_t *salts; /* for each column */
    struct faker_draw draw;
    struct weir_buf text;
    struct weir_arena *values; /* has the nested values of the present call */
};

/* --- from text to value --- */

static int64_t floor_to(int64_t value, int64_t unit)
{
    return value - (value % unit + unit) % unit;
}

static bool read_time(struct weir_slice text, struct weir_value *value)
{
    static const int64_t units_us[] = {1000000, 100000, 10000, 1000, 100, 10, 1};
    enum weir_type_id id = value->type.id;
    int64_t us = 0;
    if (weir_timestamp_read_loose(text, &us) != WEIR_OK && (id != WEIR_TYPE_TIME || weir_time_read_loose(text, &us) != WEIR_OK)) {
        return false;
    }
    int64_t midnight_us = floor_to(us, DAY_US);
    value->u.i64 = id == WEIR_TYPE_DATE ? midnight_us / DAY_US
                                        : floor_to(id == WEIR_TYPE_TIME ? us - midnight_us : us, units_us[value->type.precision]);
    return true;
}

static bool read_text(struct weir_slice text, struct weir_value *value)
{
    enum weir_type_id id = value->type.id;
    if (weir_type_is_string(id)) {
        value->u.str = text;
        return true;
    }
    if (weir_type_is_integer(id)) {
        int64_t max = INT64_MAX >> (64 - 8 * weir_type_width(id));
        return weir_i64_read(text, &value->u.i64) == WEIR_OK && value->u.i64 <= max && value->u.i64 >= -max - 1;
    }
    if (id == WEIR_TYPE_FLOAT || id == WEIR_TYPE_DOUBLE) {
        return weir_f64_read(text, &value->u.f64) == WEIR_OK && (id == WEIR_TYPE_DOUBLE || !(fabs(value->u.f64) > 3.4e38));
    }
    if (id == WEIR_TYPE_DECIMAL) {
        return weir_decimal_read(text, value->type.precision, value->type.scale, &value->u.decimal) == WEIR_OK;
    }
    if (id == WEIR_TYPE_BOOLEAN) {
        value->u.boolean = text.len == 4;
        return (text.len == 4 || text.len == 5) && strncasecmp((const char *)text.data, text.len == 4 ? "true" : "false", text.len) == 0;
    }
    return weir_type_is_time(id) && read_time(text, value);
}

static enum weir_rc draw_scalar(struct weir_faker *faker, const struct column *column, struct weir_value *value, struct weir_error *err)
{
    weir_buf_clear(&faker->text);
    weir__faker_node_draw(column->expression, &faker->draw, &faker->text);
    struct weir_slice text = faker->text.len > 0 ? weir_buf_slice(&faker->text) : weir_slice_str("");
    if (read_text(text, value)) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_INVALID,
                          "option \"fields.%s.expression\" can give \"%.*s\", which does not fit %s; change the "
                          "expression or the column's type",
                          column->path, text.len < SHOWN_MAX ? (int)text.len : SHOWN_MAX, (const char *)text.data,
                          weir_type_text(column->type).text);
}

/* --- nested values --- */

/* Makes each of the writer's items an element with its count. */
static void count_elements(struct weir_faker *faker, struct weir_nested_writer *writer, struct weir_type type)
{
    struct weir_type_parts parts = {.fields = type.parts->fields, .count = 1};
    struct weir_slice list = {0};
    bool fits = weir_nested_finish(writer, (struct weir_type){.id = WEIR_TYPE_ARRAY, .parts = &parts}, &list);
    struct weir_nested elements = weir_nested_open(fits ? weir_arena_slice(faker->values, list) : list);
    weir_nested_writer_reset(writer);
    for (uint32_t i = 0; i < elements.count; i++) {
        struct weir_value count = {.type = type.parts->fields[1].type};
        for (uint32_t other = 0; other < elements.count; other++) {
            count.u.i64 += weir_item_eq(weir_nested_item(&elements, i), weir_nested_item(&elements, other));
        }
        weir_nested_add(writer, weir_nested_item(&elements, i));
        weir_nested_add_value(writer, &count);
    }
}

static enum weir_rc draw_value(struct weir_faker *faker, const struct column *column, struct weir_value *value, struct weir_error *err)
{
    *value = (struct weir_value){.type = column->type};
    if (column->null_rate > 0 && weir_rand_double(&faker->draw.rand) < column->null_rate) {
        value->is_null = true;
        return WEIR_OK;
    }
    if (column->expression != NULL) {
        return draw_scalar(faker, column, value, err);
    }
    struct weir_nested_writer writer = {0};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < column->length * column->nparts; i++) {
        struct weir_value item;
        rc = draw_value(faker, &column->parts[i % column->nparts], &item, err);
        item.is_null = item.is_null || rc != WEIR_OK;
        weir_nested_add_value(&writer, &item);
    }
    if (column->type.id == WEIR_TYPE_MULTISET) {
        count_elements(faker, &writer, column->type);
    }
    struct weir_slice bytes = {0};
    bool fits = weir_nested_finish(&writer, column->type, &bytes);
    weir_assert(fits); /* bytes_max was checked */
    value->u.str = weir_arena_slice(faker->values, bytes);
    weir_nested_writer_fini(&writer);
    return rc;
}

enum weir_rc weir_faker_value(struct weir_faker *faker, uint32_t column, uint64_t row, int64_t now_us, struct weir_value *out_value,
                              struct weir_error *err)
{
    faker->draw.now_us = now_us;
    weir_rand_init(&faker->draw.rand, weir_hash_combine(faker->salts[column], row));
    if (faker->columns[column].expression == NULL) {
        weir_arena_reset(faker->values);
    }
    return draw_value(faker, &faker->columns[column], out_value, err);
}

/* --- options --- */

static const char *option_of(const struct weir_faker *faker, const char *path, const char *suffix)
{
    return weir_connector_field_option_given(faker->table, "fields", path, suffix);
}

/* (FAKER-2) */
static enum weir_rc try_expression(struct weir_faker *faker, const struct column *column, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    for (uint64_t i = 0; rc == WEIR_OK && !weir_type_is_string(column->type.id) && i < 2 * (uint64_t)TRIES; i++) {
        faker->draw = (struct faker_draw){.now_us = TRIED_NOW_US, .is_forced = i < TRIES, .forced = i - 1};
        weir_rand_init(&faker->draw.rand, i);
        rc = draw_scalar(faker, column, &(struct weir_value){.type = column->type}, err);
    }
    faker->draw.is_forced = false;
    return rc;
}

/* The elements of a list take the expression of the list, which is then `inherited`. */
static enum weir_rc init_scalar(struct weir_faker *faker, struct column *column, const char *inherited, struct weir_error *err)
{
    if (inherited != NULL && option_of(faker, column->path, "expression") == NULL) {
        column->path = inherited;
    } else if (inherited != NULL && option_of(faker, inherited, "expression") != NULL) {
        return weir_error_set(err, WEIR_INVALID, "options \"fields.%s.expression\" and \"fields.%s.expression\" exclude each other",
                              inherited, column->path);
    }
    const char *text = option_of(faker, column->path, "expression");
    if (text == NULL) {
        return weir_error_set(err, WEIR_INVALID,
                              "option \"fields.%s.expression\" is missing; each column of a faker table needs one, "
                              "such as '#{name.firstName}'",
                              column->path);
    }
    column->expression = weir__faker_expression(text, faker->arena, err);
    if (column->expression == NULL) {
        return weir_error_prefix(err, "option \"fields.%s.expression\"", column->path);
    }
    if (weir_arena_used_bytes(faker->arena) > TREES_BYTES_MAX) {
        return weir_error_set(err, WEIR_INVALID, "the table's expressions take more than %d MiB; use fewer", TREES_BYTES_MAX >> 20);
    }
    column->bytes_max = weir__faker_node_size(column->expression) + sizeof(struct weir_item_room);
    return try_expression(faker, column, err);
}

static enum weir_rc init_column(struct weir_faker *faker, struct column *column, const char *inherited, struct weir_error *err);

static enum weir_rc init_parts(struct weir_faker *faker, struct column *column, struct weir_error *err)
{
    struct weir_type type = column->type;
    column->nparts = type.id == WEIR_TYPE_MULTISET ? 1 : type.parts->count;
    column->parts = weir_arena_zalloc(faker->arena, column->nparts * sizeof(*column->parts));
    column->bytes_max = 1;
    bool is_list = type.id != WEIR_TYPE_ROW && column->nparts == 1 && !weir_type_is_nested(type.parts->fields[0].type.id);
    if (!is_list && option_of(faker, column->path, "expression") != NULL) {
        return weir_error_set(err, WEIR_INVALID,
                              "option \"fields.%s.expression\": each part of this type needs its own, such as "
                              "\"fields.%s.%s.expression\"",
                              column->path, column->path, column->nparts > 0 ? weir_option_part_name(type, 0) : "NAME");
    }
    for (uint32_t i = 0; i < column->nparts; i++) {
        struct column *part = &column->parts[i];
        part->type = type.parts->fields[i].type;
        part->path = weir_arena_fmt(faker->arena, "%s.%s", column->path, weir_option_part_name(type, i));
        if (init_column(faker, part, is_list ? column->path : NULL, err) != WEIR_OK) {
            return err->rc;
        }
        column->bytes_max += column->length * part->bytes_max;
    }
    if (column->bytes_max > WEIR_BATCH_BYTES_MAX) {
        return weir_error_set(err, WEIR_INVALID, "a value of \"%s\" could have more than %d bytes; set smaller lengths", column->path,
                              WEIR_BATCH_BYTES_MAX);
    }
    return WEIR_OK;
}

/* The column has its type and path. */
static enum weir_rc init_column(struct weir_faker *faker, struct column *column, const char *inherited, struct weir_error *err)
{
    const char *null_rate = option_of(faker, column->path, "null-rate"), *length = option_of(faker, column->path, "length");
    bool is_nested = weir_type_is_nested(column->type.id);
    int64_t items = 1;
    if (null_rate != NULL && weir_option_parse_double(weir_slice_str(null_rate), &column->null_rate) && column->null_rate > 0 &&
        column->type.not_null) {
        return weir_error_set(err, WEIR_INVALID, "option \"fields.%s.null-rate\": the column is NOT NULL", column->path);
    }
    if (length != NULL && (!weir_option_parse_int(weir_slice_str(length), &items) || items < 1 || items > UINT16_MAX ||
                           (items > 1 && (!is_nested || column->type.id == WEIR_TYPE_ROW)))) {
        return weir_error_set(err, WEIR_INVALID,
                              "option \"fields.%s.length\" counts the items of an ARRAY, MAP or MULTISET; the "
                              "column is %s",
                              column->path, weir_type_text(column->type).text);
    }
    column->length = (uint32_t)items;
    return is_nested ? init_parts(faker, column, err) : init_scalar(faker, column, inherited, err);
}

enum weir_rc weir_faker_create(const struct weir_table_spec *table, struct weir_faker **out_faker, struct weir_error *err)
{
    const struct weir_schema *physical = weir_table_physical(table);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_faker *faker = weir_arena_alloc(arena, sizeof(*faker));
    *faker = (struct weir_faker){.table = table, .arena = arena, .values = weir_arena_create(0)};
    faker->columns = weir_arena_zalloc(arena, weir_schema_count(physical) * sizeof(*faker->columns));
    faker->salts = weir_arena_zalloc(arena, weir_schema_count(physical) * sizeof(*faker->salts));
    /* With one seed for all tables, two of them would have the same values row by row. */
    int64_t seed = (int64_t)weir_hash_slice(weir_slice_str(table->name != NULL ? table->name : ""), 0);
    enum weir_rc rc = weir_connector_number(table, "seed", &seed, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < weir_schema_count(physical); i++) {
        const struct weir_field *field = weir_schema_field(physical, i);
        faker->salts[i] = weir_hash_slice(weir_slice_str(field->name), (uint64_t)seed);
        faker->columns[i] = (struct column){.type = field->type, .path = field->name};
        rc = init_column(faker, &faker->columns[i], NULL, err);
    }
    if (rc != WEIR_OK) {
        weir_faker_destroy(faker);
        return rc;
    }
    *out_faker = faker;
    return WEIR_OK;
}

void weir_faker_destroy(struct weir_faker *faker)
{
    if (faker != NULL) {
        weir_buf_fini(&faker->text);
        weir_arena_destroy(faker->values);
        weir_arena_destroy(faker->arena);
    }
}

static enum weir_rc faker_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    struct weir_faker *faker = NULL;
    enum weir_rc rc = weir_faker_create(table, &faker, err);
    weir_faker_destroy(faker);
    return rc;
}

static struct weir_table_facts faker_facts(const struct weir_table_spec *table)
{
    const char *rate = weir_table_option(table, "rows-per-second");
    uint32_t level = 0;
    for (uint32_t i = 0; i < table->noptions; i++) {
        uint32_t needed = weir__faker_expression_level(table->options[i].value);
        level = needed > level ? needed : level;
    }
    return (struct weir_table_facts){
        .can_read_again = true, .makes_up_rows = true, .is_paced = rate == NULL || strcmp(rate, "0") != 0, .level = level};
}

WEIR_TABLE_HOOKS(FAKER) = {.check = faker_table_check, .facts = faker_facts};
