#include "common/expr/rewrite.h"

#include "common/data/datetime.h"
#include "common/expr/fn.h"
#include "common/expr/moment.h"
#include "common/expr/scan.h"

/* After an error all makers return NULL, so their calls can be nested and checked once. */
struct rewrite {
    const struct weir_expr *written;
    const struct weir_expr *const *args;
    const struct weir_expr_options *options;
    struct weir_arena *arena;
    struct weir_error *err;
    enum weir_rc rc;
};

static const struct weir_expr *make(struct rewrite *r, struct weir_expr node, const struct weir_expr *const *args)
{
    const struct weir_expr *made = NULL;
    node.pos = r->written->pos;
    if (r->rc == WEIR_OK) {
        r->rc = weir_expr_bind_node(&node, args, NULL, r->options, r->arena, &made, r->err);
    }
    return made;
}

static const struct weir_expr *call(struct rewrite *r, const char *name, const struct weir_expr *first,
                                    const struct weir_expr *second)
{
    const struct weir_expr *args[] = {first, second};
    return make(r, (struct weir_expr){.kind = WEIR_EXPR_CALL, .name = name, .nargs = second == NULL ? 1 : 2}, args);
}

static const struct weir_expr *cast(struct rewrite *r, const struct weir_expr *arg, enum weir_type_id id, uint8_t precision)
{
    struct weir_expr node = {.kind = WEIR_EXPR_CAST, .type = weir_type_of(id), .nargs = 1};
    node.type.precision = precision;
    return make(r, node, &arg);
}

static const struct weir_expr *literal(struct rewrite *r, enum weir_type_id id, struct weir_value value)
{
    value.type = weir_type_of(id);
    return make(r, (struct weir_expr){.kind = WEIR_EXPR_LITERAL, .value = value}, NULL);
}

static const struct weir_expr *integer(struct rewrite *r, int32_t value)
{
    return literal(r, WEIR_TYPE_INT, (struct weir_value){.u.i64 = value});
}

static const struct weir_expr *text(struct rewrite *r, struct weir_slice value)
{
    return literal(r, WEIR_TYPE_VARCHAR, (struct weir_value){.u.str = weir_arena_slice(r->arena, value)});
}

static const struct weir_expr *refuse(struct rewrite *r, const char *problem)
{
    r->rc = weir_error_set(r->err, WEIR_INVALID, "%u:%u: %s %s", r->written->pos.line, r->written->pos.column,
                           r->written->name, problem);
    return NULL;
}

/* --- choices, types and strings --- */

static const struct weir_expr *rewrite_if(struct rewrite *r)
{
    return make(r, (struct weir_expr){.kind = WEIR_EXPR_CASE, .nargs = 3}, r->args);
}

static const struct weir_expr *rewrite_ifnull(struct rewrite *r)
{
    return call(r, "COALESCE", r->args[0], r->args[1]);
}

static const struct weir_expr *rewrite_nullif(struct rewrite *r)
{
    const struct weir_expr *null = literal(r, WEIR_TYPE_NULL, (struct weir_value){.is_null = true});
    const struct weir_expr *parts[] = {call(r, "=", r->args[0], r->args[1]), null, r->args[0]};
    return make(r, (struct weir_expr){.kind = WEIR_EXPR_CASE, .nargs = 3}, parts);
}

static const struct weir_expr *rewrite_elt(struct rewrite *r)
{
    uint32_t count = r->written->nargs - 1;
    const struct weir_expr **arms = weir_arena_alloc(r->arena, 2 * count * sizeof(*arms));
    for (uint32_t i = 0; i < count; i++) {
        arms[2 * i] = call(r, "=", r->args[0], integer(r, (int32_t)i + 1));
        arms[2 * i + 1] = r->args[i + 1];
    }
    return make(r, (struct weir_expr){.kind = WEIR_EXPR_CASE, .nargs = 2 * count}, arms);
}

static const struct weir_expr *rewrite_is_decimal(struct rewrite *r)
{
    struct weir_expr number = {.kind = WEIR_EXPR_CAST, .type = weir_type_of(WEIR_TYPE_DOUBLE), .nargs = 1, .safe = true};
    const struct weir_expr *as_text = cast(r, r->args[0], WEIR_TYPE_VARCHAR, 0);
    return call(r, "IS NOT NULL", make(r, number, &as_text), NULL);
}

/* Appends the name of a type with its short forms written out. Names of fields are in backquotes. */
static void put_long_name(struct weir_slice name, struct weir_buf *out)
{
    for (bool quoted = false; name.len > 0;) {
        if (!quoted && weir__scan_word(&name, "STRING")) {
            weir_buf_put_fmt(out, "VARCHAR(%d)", INT32_MAX);
        } else if (!quoted && weir__scan_word(&name, "BYTES")) {
            weir_buf_put_fmt(out, "VARBINARY(%d)", INT32_MAX);
        } else if (!quoted && weir__scan_word(&name, "_LTZ")) {
            weir_buf_put_slice(out, weir__scan_bytes(&name, strlen("(3)")));
            weir_buf_put_str(out, " WITH LOCAL TIME ZONE");
        } else {
            quoted = quoted != weir__scan_sees(name, "`");
            weir_buf_put_slice(out, weir__scan_bytes(&name, 1));
        }
    }
}

static const struct weir_expr *rewrite_typeof(struct rewrite *r)
{
    const struct weir_expr *in_full = r->written->nargs == 2 ? r->args[1] : NULL;
    if (in_full != NULL && (in_full->kind != WEIR_EXPR_LITERAL || in_full->type.id != WEIR_TYPE_BOOLEAN || in_full->value.is_null)) {
        return refuse(r, "takes TRUE or FALSE as its second argument");
    }
    struct weir_buf name = {0}, long_name = {0};
    weir_type_format(r->args[0]->type, &name);
    put_long_name(weir_buf_slice(&name), &long_name);
    const struct weir_expr *made = text(r, weir_buf_slice(in_full != NULL && in_full->value.u.boolean ? &long_name : &name));
    weir_buf_fini(&long_name);
    weir_buf_fini(&name);
    return made;
}

static const struct weir_expr *rewrite_database(struct rewrite *r)
{
    return r->options->database != NULL ? text(r, weir_slice_str(r->options->database)) : refuse(r, "exists only in SQL");
}

/* A DECIMAL(p, p) cannot hold the result 1, so it gets a digit before its point. */
static const struct weir_expr *rewrite_sign(struct rewrite *r)
{
    if (r->written->nargs != 1 || r->args[0]->type.id != WEIR_TYPE_DECIMAL) {
        return NULL;
    }
    struct weir_expr wider = {.kind = WEIR_EXPR_CAST, .type = r->args[0]->type, .nargs = 1};
    if (wider.type.precision > wider.type.scale || wider.type.precision == WEIR_DECIMAL_PRECISION_MAX) {
        return NULL;
    }
    wider.type.precision++;
    return call(r, "SIGN", make(r, wider, r->args), NULL);
}

static const struct weir_expr *rewrite_split_index(struct rewrite *r)
{
    if (!weir_type_is_integer(r->args[1]->type.id)) {
        return NULL;
    }
    const struct weir_expr *code = r->args[1];
    const struct weir_expr *is_byte = call(r, "AND", call(r, ">=", code, integer(r, 1)), call(r, "<=", code, integer(r, 255)));
    const struct weir_expr *arm[] = {is_byte, call(r, "CHR", code, NULL)};
    const struct weir_expr *args[] = {r->args[0], make(r, (struct weir_expr){.kind = WEIR_EXPR_CASE, .nargs = 2}, arm), r->args[2]};
    return make(r, *r->written, args);
}

/* --- times --- */

static struct weir_slice unit_name(const struct weir_expr *arg)
{
    bool is_name = arg->kind == WEIR_EXPR_LITERAL && arg->type.id == WEIR_TYPE_VARCHAR && !arg->value.is_null;
    return is_name ? arg->value.u.str : weir_slice_str("");
}

static const struct weir_expr *field_of_interval(struct rewrite *r, const struct weir_expr *interval, struct weir_slice unit)
{
    if (interval->type.id == WEIR_TYPE_INTERVAL_YEAR && weir_slice_eq_str(unit, "QUARTER")) {
        const struct weir_expr *month = field_of_interval(r, interval, weir_slice_str("MONTH"));
        return call(r, "+", call(r, "/", call(r, "-", month, integer(r, 1)), integer(r, 3)), integer(r, 1));
    }
    return call(r, "EXTRACT OF INTERVAL", interval, text(r, unit));
}

/* HOUR(interval) and the like */
static const struct weir_expr *rewrite_field(struct rewrite *r)
{
    if (r->written->nargs != 1 || !weir__is_interval(r->args[0]->type.id)) {
        return NULL;
    }
    return field_of_interval(r, r->args[0], weir_slice_str(strcmp(r->written->name, "DAYOFMONTH") == 0 ? "DAY" : r->written->name));
}

/* A string literal is cast to a timestamp, which must not fail where a column would give NULL. */
static const struct weir_expr *rewrite_date_format(struct rewrite *r)
{
    int64_t micros;
    const struct weir_expr *time = r->written->nargs == 2 ? r->args[0] : NULL;
    if (time == NULL || time->kind != WEIR_EXPR_LITERAL || time->type.id != WEIR_TYPE_VARCHAR || time->value.is_null ||
        weir_timestamp_read_loose(time->value.u.str, &micros) == WEIR_OK) {
        return NULL;
    }
    return call(r, "DATE_FORMAT", literal(r, WEIR_TYPE_NULL, (struct weir_value){.is_null = true}), r->args[1]);
}

static const struct weir_expr *rewrite_extract(struct rewrite *r)
{
    static const char *const functions[][2] = {{"DAY", "DAYOFMONTH"}, {"DOY", "DAYOFYEAR"}, {"DOW", "DAYOFWEEK"}};
    struct weir_slice unit = unit_name(r->args[0]);
    if (weir__is_interval(r->args[1]->type.id)) {
        return field_of_interval(r, r->args[1], unit);
    }
    const char *name = weir_arena_strndup(r->arena, unit.data, unit.len);
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        name = strcmp(functions[i][0], name) == 0 ? functions[i][1] : name;
    }
    return call(r, name, r->args[1], NULL);
}

/* The moment gets as many digits as the unit needs. */
static const struct weir_expr *rewrite_timestampadd(struct rewrite *r)
{
    const struct weir_time_unit *unit = weir__time_unit_find(unit_name(r->args[0]));
    const struct weir_expr *count = r->args[1], *moment = r->args[2];
    enum weir_type_id id = moment->type.id;
    if (unit == NULL || !(weir_type_is_integer(count->type.id) || count->type.id == WEIR_TYPE_NULL)) {
        return refuse(r, "takes a unit from MICROSECOND to YEAR, an integer, and a date, time or timestamp");
    }
    bool whole_days = unit->micros % WEIR_DAY_MICROS == 0;
    uint8_t digits = unit->micros == 1 ? 6 : unit->micros == 1000 || !weir_type_is_time(id) ? 3 : 0;
    if (!weir_type_is_time(id) || (id == WEIR_TYPE_DATE && !whole_days)) {
        moment = cast(r, moment, WEIR_TYPE_TIMESTAMP, id == WEIR_TYPE_DATE ? WEIR_TIMESTAMP_PRECISION_MAX : digits);
    } else if (moment->type.precision < digits) {
        moment = cast(r, moment, id, digits);
    }
    const struct weir_expr *one = literal(r, unit->months != 0 ? WEIR_TYPE_INTERVAL_YEAR : WEIR_TYPE_INTERVAL_DAY,
                                          (struct weir_value){.u.i64 = unit->months != 0 ? unit->months : unit->micros});
    return call(r, "+", moment, call(r, "*", one, cast(r, count, WEIR_TYPE_BIGINT, 0)));
}

static const struct weir_expr *refuse_unit(struct rewrite *r)
{
    return refuse(r, "takes a unit from MICROSECOND to MILLENNIUM");
}

/* From 31 January to the end of February is a month in SQL, but has never been one in job files. */
static const struct weir_expr *rewrite_timestampdiff(struct rewrite *r)
{
    const struct weir_time_unit *unit = weir__time_unit_find(unit_name(r->args[0]));
    if (r->options->sql && unit == NULL) {
        return refuse_unit(r);
    }
    struct weir_expr node = {.kind = WEIR_EXPR_CALL, .name = "TIMESTAMPDIFF BY MONTHS", .nargs = 3};
    return r->options->sql && unit->months != 0 ? make(r, node, r->args) : NULL;
}

/* (a - b) DAY and (a - b) MONTH */
static const struct weir_expr *rewrite_since(struct rewrite *r)
{
    struct weir_type common;
    if (!weir__type_common(r->args[0]->type, r->args[1]->type, &common) || !weir_type_is_time(common.id)) {
        r->rc = weir_error_set(r->err, WEIR_INVALID, "%u:%u: a unit after (a - b) needs two times of one kind; for an alias, write AS",
                               r->written->pos.line, r->written->pos.column);
        return NULL;
    }
    enum weir_type_id id = common.id == WEIR_TYPE_TIMESTAMP_LTZ ? common.id : WEIR_TYPE_TIMESTAMP;
    const struct weir_expr *to = cast(r, r->args[0], id, common.precision), *from = cast(r, r->args[1], id, common.precision);
    if (strcmp(r->written->name, "TIME SINCE") == 0) {
        return call(r, "$ELAPSED", to, from);
    }
    const struct weir_expr *args[] = {text(r, weir_slice_str("MONTH")), from, to};
    const struct weir_expr *months = make(r, (struct weir_expr){.kind = WEIR_EXPR_CALL, .name = "TIMESTAMPDIFF", .nargs = 3}, args);
    return call(r, "*", literal(r, WEIR_TYPE_INTERVAL_YEAR, (struct weir_value){.u.i64 = 1}), months);
}

/* A script with a wrong precision is refused, while a job file fails with its first row. */
static const struct weir_expr *rewrite_to_timestamp_ltz(struct rewrite *r)
{
    if (!r->options->sql || r->written->nargs != 2 || r->args[1]->kind != WEIR_EXPR_LITERAL) {
        return NULL;
    }
    struct weir_value precision = r->args[1]->value;
    bool is_wrong = weir_type_is_integer(precision.type.id) && !precision.is_null && precision.u.i64 != 0 && precision.u.i64 != 3;
    return is_wrong ? refuse(r, "takes the precision 0 for seconds, or 3 for milliseconds") : NULL;
}

/* FLOOR and CEIL keep the type in SQL, while job files have always got a timestamp of 3 digits. */
static const struct weir_expr *rewrite_rounded(struct rewrite *r)
{
    struct weir_type type = r->args[0]->type;
    if (!r->options->sql || !weir_type_is_time(type.id)) {
        return NULL;
    }
    if (weir__time_unit_find(unit_name(r->args[1])) == NULL) {
        return refuse_unit(r);
    }
    struct weir_expr_options *as_job_file = weir_arena_alloc(r->arena, sizeof(*as_job_file));
    *as_job_file = (struct weir_expr_options){.zone = r->options->zone};
    r->options = as_job_file;
    return cast(r, call(r, r->written->name, r->args[0], r->args[1]), type.id, type.precision);
}

/* Both ends belong to a period, as in Flink. */
static const struct weir_expr *rewrite_overlaps(struct rewrite *r)
{
    const struct weir_expr *starts[2], *ends[2];
    for (uint32_t i = 0; i < 2; i++) {
        const struct weir_expr *from = r->args[2 * i], *to = r->args[2 * i + 1];
        to = weir__is_interval(to->type.id) ? call(r, "+", from, to) : to;
        starts[i] = call(r, "LEAST", from, to);
        ends[i] = call(r, "GREATEST", from, to);
    }
    return call(r, "AND", call(r, "<=", starts[0], ends[1]), call(r, "<=", starts[1], ends[0]));
}

/* --- JSON --- */

static bool is_json_constructor(const struct weir_expr *expr)
{
    return expr->kind == WEIR_EXPR_CALL && (strstr(expr->name, "JSON_OBJECT_") != NULL || strstr(expr->name, "JSON_ARRAY_") != NULL);
}

/* A value that is written as a call of JSON_OBJECT or JSON_ARRAY is JSON already. */
static const struct weir_expr *rewrite_json(struct rewrite *r)
{
    const struct weir_expr *written = r->written;
    bool object = strstr(written->name, "OBJECT") != NULL, keeps_nulls = strstr(written->name, "ABSENT") == NULL;
    const struct weir_expr **parts = weir_arena_alloc(r->arena, (written->nargs + 1) * sizeof(*parts));
    parts[0] = text(r, weir_slice_str(object ? "{}" : "[]"));
    for (uint32_t i = 0; i < written->nargs; i++) {
        const struct weir_expr *part = r->args[i];
        bool is_key = object && i % 2 == 0;
        if (is_key && part->type.id != WEIR_TYPE_VARCHAR) {
            r->rc = weir_error_set(r->err, WEIR_INVALID, "%u:%u: the keys of a JSON object must be strings; CAST them",
                                   written->pos.line, written->pos.column);
            return NULL;
        }
        if (!is_key && (written->args == NULL || !is_json_constructor(written->args[i]))) {
            part = call(r, "JSON_STRING", part, NULL);
            part = keeps_nulls ? call(r, "COALESCE", part, text(r, weir_slice_str("null"))) : part;
        }
        parts[i + 1] = part;
    }
    return make(r, (struct weir_expr){.kind = WEIR_EXPR_CALL, .name = "$JSON", .nargs = written->nargs + 1}, parts);
}

enum weir_rc weir__rewrite_call(const struct weir_expr *written, const struct weir_expr *const *args,
                                const struct weir_expr_options *options, struct weir_arena *arena,
                                const struct weir_expr **out_expr, struct weir_error *err)
{
    static const struct {
        const char *name;
        uint32_t args_min, args_max;
        const struct weir_expr *(*rewrite)(struct rewrite *r);
    } rows[] = {
#define X(...)
#define REWRITE(name, args_min, args_max, function) {name, args_min, args_max, rewrite_##function},
#include "common/expr/fn.def"
#undef X
    };
    struct rewrite r = {.written = written, .args = args, .options = options, .arena = arena, .err = err};
    *out_expr = NULL;
    for (size_t i = 0; i < sizeof(rows) / sizeof(rows[0]); i++) {
        if (strcmp(rows[i].name, written->name) == 0) {
            bool fits = written->nargs >= rows[i].args_min && written->nargs <= rows[i].args_max;
            *out_expr = fits ? rows[i].rewrite(&r)
                             : refuse(&r, weir_arena_fmt(arena, "has the wrong number of arguments; expected %u", rows[i].args_min));
        }
    }
    return r.rc;
}
