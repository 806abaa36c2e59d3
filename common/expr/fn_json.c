/*
 * SQL's JSON functions. common/sql/sql_calls.h says which arguments their clauses become.
 *
 * A path is strict unless it says `lax`. Where a strict path is in error (nothing is there, or
 * null, or the wrong kind of value), a lax path is empty. A text that is not JSON is an error.
 */
#include "common/base/base64.h"
#include "common/data/datetime.h"
#include "common/expr/fn_row.h"
#include "common/expr/json_index.h"
#include "common/expr/scan.h"
#include "common/json/json.h"

#include <math.h>

enum { WALK_BYTE_EFFORT = 2 };

struct json_memo {
    struct weir_json_walk walk;
    struct weir_json_path path;
    bool path_is_constant;
};

static void memo_fini(void *data)
{
    weir__json_walk_fini(&((struct json_memo *)data)->walk);
}

static struct json_memo *walk_begin(const struct weir_fn_row *row)
{
    struct json_memo *memo = weir__fn_memo(row->call, sizeof(*memo), memo_fini);
    uint64_t left = weir__fn_effort_left(row->call) / WALK_BYTE_EFFORT;
    memo->walk.bytes = 0;
    memo->walk.bytes_max = left < WEIR_JSON_WALK_BYTES_MAX ? left : WEIR_JSON_WALK_BYTES_MAX;
    return memo;
}

static enum weir_rc walk_end(const struct weir_fn_row *row, const struct weir_json_walk *walk)
{
    enum weir_rc rc = weir__fn_spend(row->call, walk->bytes * WALK_BYTE_EFFORT);
    if (rc == WEIR_OK && walk->bytes > walk->bytes_max) {
        return weir__fn_fail(row->call, "more than %d bytes would have to be read for one value", WEIR_JSON_WALK_BYTES_MAX);
    }
    return rc;
}

static bool says(const struct weir_fn_row *row, uint32_t arg, const char *choice)
{
    return weir_slice_eq_str(weir__row_text_or_empty(row, arg), choice);
}

static bool is_scalar(struct weir_slice value)
{
    return value.len > 0 && value.data[0] != '[' && value.data[0] != '{';
}

/* The last word of the function's name says which kind of value is wanted. */
WEIR_ROW_KERNEL(is_json, WEIR_NULL_IF_ANY)
{
    struct weir_slice value = weir__json_value(weir__row_text_or_empty(row, 0));
    const char *kind = is_scalar(value) ? "SCALAR" : weir__scan_sees(value, "[") ? "ARRAY" : "OBJECT";
    const char *wanted = row->call->name + strlen("IS JSON ");
    return weir__row_give_boolean(row, value.len > 0 && (strcmp(wanted, "VALUE") == 0 || strcmp(wanted, kind) == 0));
}

/* --- paths --- */

struct finding {
    struct weir_slice value; /* empty if there is none, or null */
    bool is_json;
    bool lax; /* a value that is missing or unfit is ON EMPTY, not ON ERROR */
};

static enum weir_rc find(struct weir_fn_row *row, struct finding *out)
{
    struct json_memo *memo = walk_begin(row);
    struct weir_slice path = weir__row_text_or_empty(row, 1);
    *out = (struct finding){0};
    if (!weir__vec_valid(&row->call->args[1], row->index)) {
        return WEIR_OK;
    }
    if (!memo->path_is_constant && !weir__json_path_parse(path, &memo->path)) {
        return weir__fn_refuse(row->call, path, "is not supported; a path is $ followed by .name, ['name'], ..name, .*, "
                                                "[2], [1:3], [*], .length() and filters such as [?(@.a > 1 && @.b == 'x')]");
    }
    memo->path_is_constant = row->call->args[1].mask == 0;
    memo->walk.bytes += path.len;
    const void **parsed = &row->call->parsed[row->index];
    if (*parsed == NULL) {
        *parsed = weir__json_index_make(weir__row_text(row, 0), row->call->arena);
        if (weir__fn_spend(row->call, weir__row_text(row, 0).len * WALK_BYTE_EFFORT) != WEIR_OK) {
            return WEIR_LIMIT;
        }
    }
    const struct weir_json_index *index = *parsed;
    if (index->document.len > 0) {
        *out = (struct finding){weir__json_index_find(index, &memo->walk, &memo->path), true, memo->path.lax};
        out->value.len = out->value.len > 0 && out->value.data[0] == 'n' ? 0 : out->value.len;
        memo->walk.bytes += out->value.len;
    }
    return walk_end(row, &memo->walk);
}

static enum weir_rc fail_to_find(const struct weir_fn_row *row, const struct finding *finding)
{
    struct weir_slice text = weir__row_text(row, 0), path = weir__row_text_or_empty(row, 1);
    text = weir__scan_bytes(&text, 100);
    const char *problem = !finding->is_json ? "no JSON" : finding->value.len == 0 ? "no value" : "a value of another type";
    return weir__fn_fail(row->call, "the path '%.*s' finds %s in '%.*s'", WEIR_SLICE_ARG(path), problem, WEIR_SLICE_ARG(text));
}

WEIR_ROW_KERNEL(json_exists, WEIR_NULL_IF_ANY)
{
    enum { ON_ERROR = 2 };
    struct finding finding;
    enum weir_rc rc = find(row, &finding);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (finding.value.len > 0 || finding.lax) {
        return weir__row_give_boolean(row, finding.value.len > 0);
    }
    if (says(row, ON_ERROR, "ERROR")) {
        return fail_to_find(row, &finding);
    }
    return says(row, ON_ERROR, "UNKNOWN") ? weir__row_give_null(row) : weir__row_give_boolean(row, says(row, ON_ERROR, "TRUE"));
}

/* Gives a value as the call's type. False if it cannot be cast to that. */
static bool give_cast(struct weir_fn_row *row, struct weir_value value)
{
    struct weir_vec *out = &row->call->out;
    struct weir_value cast = {.type = out->type};
    if (!value.is_null && !weir__cast_value(row->call, &value, &cast)) {
        return false;
    }
    out->valid[row->index] = !value.is_null;
    if (!value.is_null) {
        weir__vec_store(out->phys, out->values, row->index, &cast);
    }
    return true;
}

static struct weir_value text_value(struct weir_slice text)
{
    return (struct weir_value){.type = weir_type_of(WEIR_TYPE_VARCHAR), .u.str = text};
}

/* Gives the DEFAULT behind a choice. A BOOLEAN becomes text as it would in JSON. */
static bool give_default(struct weir_fn_row *row, uint32_t choice)
{
    struct weir_value value = weir__row_value(row, choice + 1);
    if (!value.is_null && value.type.id == WEIR_TYPE_BOOLEAN) {
        value = text_value(weir_slice_str(value.u.boolean ? "true" : "false"));
    }
    return !says(row, choice, "ERROR") && give_cast(row, value);
}

/* True if the value's text lies in the document itself, as that of an integer or of a string without escapes. */
static bool find_verbatim_text(const struct weir_fn_row *row, struct weir_slice value, struct weir_slice *out_text)
{
    struct weir_slice document = weir__row_text(row, 0);
    if (value.len == 0 || (uintptr_t)value.data - (uintptr_t)document.data >= document.len) {
        return false;
    }
    if (value.data[0] == '"') {
        *out_text = weir_slice(value.data + 1, value.len - 2);
        return memchr(value.data, '\\', value.len) == NULL;
    }
    struct weir_json json = weir_json(value);
    *out_text = value;
    return weir_json_plain_integer(&json, &(int64_t){0});
}

WEIR_ROW_KERNEL(json_value, WEIR_NULL_IF_FIRST)
{
    enum { ON_EMPTY = 3, ON_ERROR = 5 };
    struct finding finding;
    enum weir_rc rc = find(row, &finding);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct weir_type type = row->call->out.type;
    struct weir_slice verbatim;
    if (type.id == WEIR_TYPE_VARCHAR && type.length >= finding.value.len && find_verbatim_text(row, finding.value, &verbatim)) {
        return weir__row_give_part(row, verbatim);
    }
    bool given = false;
    if (is_scalar(finding.value)) {
        struct weir_slice text = finding.value;
        if (weir__scan_sees(text, "\"")) {
            text = weir__json_text(&walk_begin(row)->walk, text);
        } else if (row->call->out.type.id == WEIR_TYPE_VARCHAR) {
            weir__json_put_found(&walk_begin(row)->walk, text, &row->scratch);
            text = weir_buf_slice(&row->scratch);
        }
        given = give_cast(row, text_value(weir_arena_slice(row->call->arena, text)));
    } else if (finding.lax && says(row, ON_EMPTY, "ERROR")) {
        return fail_to_find(row, &finding);
    } else if (finding.lax) {
        given = give_default(row, ON_EMPTY);
    }
    return given || give_default(row, ON_ERROR) ? WEIR_OK : fail_to_find(row, &finding);
}

/* RETURNING ARRAY<STRING> gives the elements of the array in row->scratch; strings lose their quotes. */
static enum weir_rc give_elements(struct weir_fn_row *row)
{
    struct weir_json_walk *walk = &walk_begin(row)->walk;
    struct weir_slice rest = weir_buf_slice(&row->scratch);
    for (struct weir_json_child child; weir__json_next_child(&rest, &child);) {
        struct weir_item item = {.is_null = weir__scan_sees(child.value, "n")};
        if (weir__scan_sees(child.value, "\"")) {
            item.bytes = weir__json_text(walk, child.value);
        } else if (!item.is_null) {
            item.bytes = child.value;
        }
        weir_nested_add(&row->result, item);
    }
    return weir__row_give_result(row);
}

WEIR_ROW_KERNEL(json_query, WEIR_NULL_IF_FIRST)
{
    enum { WRAPPER = 3, ON_EMPTY = 4, ON_ERROR = 5 };
    struct finding finding;
    enum weir_rc rc = find(row, &finding);
    if (rc != WEIR_OK) {
        return rc;
    }
    bool as_elements = row->call->out.type.id == WEIR_TYPE_ARRAY;
    bool wraps = finding.value.len > 0 && (says(row, WRAPPER, "UNCONDITIONAL") ||
                                           (says(row, WRAPPER, "CONDITIONAL") && !weir__scan_sees(finding.value, "[")));
    uint32_t choice = finding.lax ? ON_EMPTY : ON_ERROR;
    if (wraps || weir__scan_sees(finding.value, as_elements ? "[" : "[{")) {
        weir_buf_put(&row->scratch, "[", wraps);
        weir__json_put_found(&walk_begin(row)->walk, finding.value, &row->scratch);
        weir_buf_put(&row->scratch, "]", wraps);
    } else if (says(row, choice, "ERROR")) {
        return fail_to_find(row, &finding);
    } else if (says(row, choice, "NULL")) {
        return weir__row_give_null(row);
    } else {
        weir_buf_put_str(&row->scratch, says(row, choice, "EMPTY ARRAY") ? "[]" : "{}");
    }
    return as_elements ? give_elements(row) : weir__row_give_scratch(row);
}

/* The same three functions for older plans (weir_expr_round_json). */
static struct weir_fn_call *rounding(struct weir_fn_call *call)
{
    struct json_memo *memo = weir__fn_memo(call, sizeof(*memo), memo_fini);
    memo->walk.rounds = true;
    return call;
}

enum weir_rc weir__fn_rounding_json_exists(struct weir_fn_call *call)
{
    return weir__fn_json_exists(rounding(call));
}

enum weir_rc weir__fn_rounding_json_value(struct weir_fn_call *call)
{
    return weir__fn_json_value(rounding(call));
}

enum weir_rc weir__fn_rounding_json_query(struct weir_fn_call *call)
{
    return weir__fn_json_query(rounding(call));
}

/* --- making JSON --- */

/* Gives the JSON in row->scratch in its sorted form. */
static enum weir_rc give_sorted(struct weir_fn_row *row)
{
    enum weir_rc rc = weir__row_check_scratch(row);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct weir_slice value = weir__json_value(weir_buf_slice(&row->scratch));
    if (value.len == 0) {
        return weir__fn_fail(row->call, "the result is nested more than %d levels deep", WEIR_JSON_DEPTH_MAX);
    }
    struct weir_json_walk *walk = &walk_begin(row)->walk;
    weir_buf_clear(&walk->found);
    weir__json_put_sorted(walk, value, &walk->found);
    rc = walk_end(row, walk);
    return rc == WEIR_OK ? weir__row_give_bytes(row, weir_buf_slice(&walk->found)) : rc;
}

/* Takes the zeros off the fraction that was just written, and the point if nothing is left. */
static void trim_fraction(struct weir_buf *out)
{
    while (out->data[out->len - 1] == '0') {
        out->len--;
    }
    out->len -= out->data[out->len - 1] == '.';
}

static void put_timestamp(const struct weir_value *value, struct weir_buf *out)
{
    char text[40];
    weir_buf_put(out, text, weir_timestamp_write(value->u.i64, WEIR_TIMESTAMP_PRECISION_MAX, 'T', text));
    trim_fraction(out);
    weir_buf_put(out, "Z", value->type.id == WEIR_TYPE_TIMESTAMP_LTZ);
}

static void put_scalar(const struct weir_value *value, bool as_name, struct weir_buf *out)
{
    enum weir_type_id id = value->type.id;
    if (!value->is_null && id == WEIR_TYPE_VARCHAR) {
        weir__json_put_string(out, value->u.str);
        return;
    }
    bool is_number = id == WEIR_TYPE_FLOAT || id == WEIR_TYPE_DOUBLE ? isfinite(value->u.f64) : weir_type_is_numeric(id);
    bool quoted = as_name || !(value->is_null || is_number || id == WEIR_TYPE_BOOLEAN);
    weir_buf_put(out, "\"", quoted);
    if (value->is_null || id == WEIR_TYPE_BOOLEAN) {
        weir_buf_put_str(out, value->is_null ? "null" : value->u.boolean ? "true" : "false");
    } else if (weir_type_is_view(id)) {
        uint8_t *start = weir_buf_reserve(out, (value->u.str.len / 3 + 1) * 4);
        out->len += (size_t)(weir_base64_write(start, value->u.str) - start);
    } else if (id == WEIR_TYPE_TIMESTAMP || id == WEIR_TYPE_TIMESTAMP_LTZ) {
        put_timestamp(value, out);
    } else {
        weir_value_format(value, out);
        if (value->type.scale > 0) {
            trim_fraction(out);
        }
    }
    weir_buf_put(out, "\"", quoted);
}

static enum weir_rc put_value(struct weir_fn_row *row, const struct weir_value *value, bool as_name)
{
    struct weir_buf *out = &row->scratch;
    enum weir_type_id id = value->type.id;
    if (value->is_null || !weir_type_is_nested(id)) {
        put_scalar(value, as_name, out);
        return weir__row_check_scratch(row);
    }
    if (as_name) {
        return weir__fn_fail(row->call, "%s cannot be the key of a JSON object", weir_type_text(value->type).text);
    }
    struct weir_nested nested = weir_nested_open(value->u.str);
    bool has_keys = id == WEIR_TYPE_MAP || id == WEIR_TYPE_MULTISET;
    enum weir_rc rc = WEIR_OK;
    weir_buf_put_u8(out, id == WEIR_TYPE_ARRAY ? '[' : '{');
    for (uint32_t i = 0; rc == WEIR_OK && i < nested.count; i++) {
        struct weir_value item = weir_item_value(weir_nested_item(&nested, i), weir_nested_item_type(value->type, i));
        weir_buf_put(out, has_keys && i % 2 == 1 ? ":" : ",", i > 0);
        if (id == WEIR_TYPE_ROW) {
            weir__json_put_string(out, weir_slice_str(value->type.parts->fields[i % value->type.parts->count].name));
            weir_buf_put_u8(out, ':');
        }
        rc = put_value(row, &item, has_keys && i % 2 == 0);
    }
    weir_buf_put_u8(out, id == WEIR_TYPE_ARRAY ? ']' : '}');
    return rc;
}

WEIR_ROW_KERNEL(json_string, WEIR_NULL_IF_ANY)
{
    struct weir_value value = weir__row_value(row, 0);
    enum weir_rc rc = put_value(row, &value, false);
    if (rc != WEIR_OK) {
        return rc;
    }
    return weir_type_is_nested(value.type.id) ? give_sorted(row) : weir__row_give_scratch(row);
}

/* Joins JSON texts. The first argument is "[]" or "{}"; in an object, names and values alternate.
 * A value that is NULL is left out. */
WEIR_ROW_KERNEL(json_join, WEIR_NULL_IF_ANY)
{
    bool object = says(row, 0, "{}");
    uint32_t stride = object ? 2 : 1;
    weir_buf_put_u8(&row->scratch, object ? '{' : '[');
    for (uint32_t arg = stride; arg < row->call->nargs && row->scratch.len <= WEIR_RECORD_BYTES_MAX; arg += stride) {
        if (object && !weir__vec_valid(&row->call->args[arg - 1], row->index)) {
            return weir__fn_fail(row->call, "a key of JSON_OBJECT is NULL");
        }
        if (!weir__vec_valid(&row->call->args[arg], row->index)) {
            continue;
        }
        weir_buf_put(&row->scratch, ",", row->scratch.len > 1);
        if (object) {
            weir__json_put_string(&row->scratch, weir__row_text(row, arg - 1));
            weir_buf_put_u8(&row->scratch, ':');
        }
        weir_buf_put_slice(&row->scratch, weir__row_text(row, arg));
    }
    weir_buf_put_u8(&row->scratch, object ? '}' : ']');
    return give_sorted(row);
}

WEIR_ROW_KERNEL(json_unquote, WEIR_NULL_IF_ANY)
{
    struct weir_slice text = weir__row_text(row, 0);
    bool is_string = weir__scan_sees(text, "\"") && weir__json_value(text).len == text.len;
    return weir__row_give_bytes(row, is_string ? weir__json_text(&walk_begin(row)->walk, text) : text);
}
