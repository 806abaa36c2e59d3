#include "common/expr/json_path.h"

#include "common/base/assert.h"
#include "common/data/number.h"
#include "common/expr/scan.h"
#include "common/json/json.h"

#include <float.h>
#include <math.h>
#include <stdlib.h>

enum { CHILD_BYTES = 16 }; /* what visiting a child counts, besides its own bytes */

/* --- reading a path --- */

static bool scan_index(struct weir_slice *rest, int64_t *out_index)
{
    bool negative = weir__scan_word(rest, "-");
    int64_t index = weir__scan_number(rest, 10);
    *out_index = index < 0 ? 0 : negative ? -index : index;
    return index >= 0;
}

bool weir__json_scan_quoted(struct weir_slice *rest, struct weir_slice *out_text)
{
    struct weir_slice quote = weir__scan_bytes(rest, 1);
    *out_text = weir__scan_until(rest, weir__scan_sees(quote, "\"") ? "\"\\" : "'\\");
    return weir__scan_sees(quote, "'\"") && weir__scan_slice(rest, quote);
}

/* Reads what stands between brackets: 'name', *, 2, 1:3 or ?(condition). */
static bool scan_subscript(struct weir_slice *rest, struct weir_json_path *path, struct weir_json_step *step)
{
    if (weir__scan_word(rest, "*")) {
        step->kind = WEIR_JSON_ALL;
        return true;
    }
    if (weir__scan_sees(*rest, "'\"")) {
        return weir__json_scan_quoted(rest, &step->name);
    }
    if (weir__scan_word(rest, "?")) {
        step->kind = WEIR_JSON_FILTER;
        step->condition = weir__json_filter_scan(rest);
        path->gives_list = true;
        return step->condition.len > 0 && !step->at_any_depth;
    }
    step->kind = WEIR_JSON_ELEMENTS;
    bool has_first = scan_index(rest, &step->first);
    step->last = step->first;
    if (!weir__scan_word(rest, ":")) {
        return has_first;
    }
    int64_t end = 0;
    step->last = scan_index(rest, &end) && end == 0 ? INT32_MIN : end - 1;
    path->gives_list = true;
    return true;
}

bool weir__json_path_parse(struct weir_slice text, struct weir_json_path *out_path)
{
    struct weir_slice rest = weir__without_blanks(text);
    out_path->lax = !weir__scan_any_case(&rest, weir_slice_str("strict ")) && weir__scan_any_case(&rest, weir_slice_str("lax "));
    out_path->gives_list = false;
    rest = weir__without_blanks(rest);
    bool valid = rest.len > 0, has_root = weir__scan_word(&rest, "$");
    for (out_path->count = 0; valid && rest.len > 0 && out_path->count < WEIR_JSON_PATH_STEPS_MAX; out_path->count++) {
        struct weir_json_step *step = &out_path->steps[out_path->count];
        *step = (struct weir_json_step){.kind = WEIR_JSON_MEMBER, .at_any_depth = weir__scan_word(&rest, "..")};
        valid = step->at_any_depth || weir__scan_word(&rest, ".") || (!has_root && out_path->count == 0);
        if (weir__scan_word(&rest, "[")) {
            valid = scan_subscript(&rest, out_path, step) && weir__scan_word(&rest, "]");
        } else if (weir__scan_word(&rest, "*")) {
            step->kind = WEIR_JSON_ALL;
        } else if (weir__scan_word(&rest, "length()")) {
            step->kind = WEIR_JSON_LENGTH;
            valid = valid && rest.len == 0 && !step->at_any_depth;
        } else {
            step->name = weir__scan_until(&rest, ".[( ");
            valid = valid && step->name.len > 0;
        }
        out_path->gives_list = out_path->gives_list || step->at_any_depth || step->kind == WEIR_JSON_ALL;
    }
    return valid && rest.len == 0;
}

/* --- values --- */

/* Takes a value and the blanks around it. */
static struct weir_slice scan_value(struct weir_slice *rest)
{
    struct weir_json json = weir_json(*rest);
    weir_json_skip_blank(&json);
    const uint8_t *start = json.at;
    bool valid = weir_json_skip(&json, 0);
    struct weir_slice value = weir_slice(start, valid ? (size_t)(json.at - start) : 0);
    weir_json_skip_blank(&json);
    *rest = weir_slice(json.at, (size_t)(json.end - json.at));
    return value;
}

struct weir_slice weir__json_value(struct weir_slice text)
{
    struct weir_slice value = scan_value(&text);
    return weir_slice(value.data, text.len == 0 ? value.len : 0);
}

bool weir__json_next_child(struct weir_slice *rest, struct weir_json_child *out_child)
{
    if (!weir__scan_sees(weir__scan_bytes(rest, 1), "[{,")) {
        return false;
    }
    *out_child = (struct weir_json_child){.value = scan_value(rest)};
    if (weir__scan_word(rest, ":")) {
        out_child->name = out_child->value;
        out_child->value = scan_value(rest);
    }
    return out_child->value.len > 0;
}

static bool walk_to_child(struct weir_json_walk *walk, struct weir_slice *rest, struct weir_json_child *out_child)
{
    size_t len = rest->len;
    bool found = walk->bytes <= walk->bytes_max && weir__json_next_child(rest, out_child);
    walk->bytes += len - rest->len + CHILD_BYTES;
    return found;
}

struct weir_slice weir__json_text(struct weir_json_walk *walk, struct weir_slice string)
{
    struct weir_json json = weir_json(string);
    struct weir_json_string read;
    bool is_string = weir_json_string(&json, &read);
    weir_assert(is_string);
    if (!read.escaped) {
        return read.raw;
    }
    weir_json_unescape(&read, weir_buf_reserve(&walk->text, read.text_len));
    return weir_slice(walk->text.data, read.text_len);
}

struct weir_slice weir__json_member(struct weir_json_walk *walk, struct weir_slice value, struct weir_slice name)
{
    struct weir_slice member = weir_slice_str("");
    for (struct weir_json_child child; walk_to_child(walk, &value, &child);) {
        bool is_named = child.name.len > 0 && weir_slice_eq(weir__json_text(walk, child.name), name);
        member = is_named ? child.value : member;
    }
    return member;
}

void weir__json_walk_fini(struct weir_json_walk *walk)
{
    weir_buf_fini(&walk->found);
    weir_buf_fini(&walk->text);
    weir_buf_fini(&walk->members);
}

/* --- numbers --- */

/* The number sign * 0.digits * 10^exponent. The digits begin with 1 to 9, and may contain a point. */
struct decimal {
    int sign;
    struct weir_slice digits;
    int64_t exponent;
};

static struct decimal decimal_of(struct weir_slice text)
{
    bool negative = weir__scan_word(&text, "-");
    (void)weir__scan_word(&text, "+");
    struct weir_slice digits = weir__scan_until(&text, "eE"), fraction = digits;
    int64_t whole = (int64_t)weir__scan_until(&fraction, ".").len, power = 0;
    while (weir__scan_sees(digits, "0.")) {
        whole -= weir__scan_bytes(&digits, 1).data[0] == '0';
    }
    for (size_t i = 0; i < text.len; i++) {
        if (text.data[i] >= '0' && text.data[i] <= '9' && power < INT64_MAX / 100) {
            power = power * 10 + (text.data[i] - '0');
        }
    }
    bool is_small = text.len > 1 && text.data[1] == '-';
    return (struct decimal){digits.len == 0 ? 0 : negative ? -1 : 1, digits, whole + (is_small ? -power : power)};
}

static int take_digit(struct weir_slice *digits)
{
    (void)weir__scan_word(digits, ".");
    return digits->len > 0 ? weir__scan_bytes(digits, 1).data[0] : '0';
}

int weir__json_number_order(struct weir_slice left, struct weir_slice right)
{
    struct decimal a = decimal_of(left), b = decimal_of(right);
    if (a.sign != b.sign) {
        return a.sign - b.sign;
    }
    int order = (a.exponent > b.exponent) - (a.exponent < b.exponent);
    while (order == 0 && (a.digits.len > 0 || b.digits.len > 0)) {
        order = take_digit(&a.digits) - take_digit(&b.digits);
    }
    return a.sign * order;
}

/* --- following a path --- */

/* Appends to walk->found what the steps from `idx` on find in the value, each behind a comma.
 * Returns false if one of the steps that name a single value finds none. Each recursion goes one
 * level into the value or one step along the path, both of which are limited. */
static bool follow(struct weir_json_walk *walk, const struct weir_json_path *path, uint32_t idx, struct weir_slice value)
{
    if (idx == path->count) {
        weir_buf_put_u8(&walk->found, ',');
        weir_buf_put_slice(&walk->found, value);
        return true;
    }
    const struct weir_json_step *step = &path->steps[idx];
    struct weir_json_child child;
    int64_t count = 0, place = 0;
    bool needs_count = step->first < 0 || step->last < 0 || step->kind == WEIR_JSON_LENGTH;
    for (struct weir_slice rest = value; needs_count && walk_to_child(walk, &rest, &child);) {
        count++;
    }
    if (step->kind == WEIR_JSON_LENGTH) {
        char digits[WEIR_NUMBER_TEXT_MAX];
        return weir__scan_sees(value, "[{") && follow(walk, path, idx + 1, weir_slice(digits, weir_i64_write(count, digits)));
    }
    if (step->kind == WEIR_JSON_FILTER && !weir__scan_sees(value, "[")) { /* an object is tested as a whole */
        bool is_object = weir__scan_sees(value, "{");
        if (is_object && weir__json_filter_holds(walk, step->condition, value)) {
            (void)follow(walk, path, idx + 1, value);
        }
        return is_object;
    }
    int64_t first = step->first + (step->first < 0 ? count : 0), last = step->last + (step->last < 0 ? count : 0);
    for (struct weir_slice rest = value; step->kind != WEIR_JSON_MEMBER && walk_to_child(walk, &rest, &child); place++) {
        bool in_range = step->kind == WEIR_JSON_ALL || (child.name.len == 0 && place >= first && place <= last);
        if (step->kind == WEIR_JSON_FILTER ? weir__json_filter_holds(walk, step->condition, child.value) : in_range) {
            (void)follow(walk, path, idx + 1, child.value);
        }
    }
    struct weir_slice member = step->kind == WEIR_JSON_MEMBER ? weir__json_member(walk, value, step->name) : weir_slice_str("");
    bool leads_on = member.len > 0 && follow(walk, path, idx + 1, member);
    for (struct weir_slice rest = value; step->at_any_depth && walk_to_child(walk, &rest, &child);) {
        (void)follow(walk, path, idx, child.value);
    }
    return leads_on || step->at_any_depth || step->kind != WEIR_JSON_MEMBER;
}

struct weir_slice weir__json_find(struct weir_json_walk *walk, const struct weir_json_path *path, uint32_t first_step, struct weir_slice value)
{
    weir_buf_clear(&walk->found);
    bool leads_on = follow(walk, path, first_step, value);
    if (walk->found.len == 0) {
        return weir_slice_str(path->gives_list && (leads_on || path->lax) ? "[]" : "");
    }
    if (!path->gives_list) {
        return weir_slice(walk->found.data + 1, walk->found.len - 1);
    }
    walk->found.data[0] = '[';
    weir_buf_put_u8(&walk->found, ']');
    return weir_buf_slice(&walk->found);
}

/* --- writing --- */

void weir__json_put_string(struct weir_buf *out, struct weir_slice text)
{
    uint8_t *start = weir_buf_reserve(out, WEIR_JSON_STRING_BYTES_MAX(text.len));
    out->len += (size_t)(weir_json_write_string(text, start) - start);
}

static void put_number(const struct weir_json_walk *walk, struct weir_slice number, struct weir_buf *out)
{
    struct weir_slice rest = number;
    double read = 0;
    if (weir__scan_until(&rest, ".eE").len == number.len || weir_f64_read(number, &read) != WEIR_OK) {
        weir_buf_put_slice(out, number);
        return;
    }
    char digits[WEIR_NUMBER_TEXT_MAX];
    struct weir_slice shortest = weir_slice(digits, weir_f64_write(read, digits));
    bool is_sure = number.len <= DBL_DIG + 1 && isnormal(read); /* one of the bytes is no digit */
    weir_buf_put_slice(out, is_sure || walk->rounds || weir__json_number_order(number, shortest) == 0 ? shortest : number);
}

void weir__json_put_found(struct weir_json_walk *walk, struct weir_slice value, struct weir_buf *out)
{
    while (value.len > 0) {
        if (weir__scan_sees(value, "\"")) {
            weir__json_put_string(out, weir__json_text(walk, scan_value(&value)));
        } else if (weir__scan_sees(value, "-0123456789")) {
            put_number(walk, scan_value(&value), out);
        } else {
            weir_buf_put_slice(out, weir__without_blanks(weir__scan_bytes(&value, 1)));
        }
    }
}

static int compare_members(const void *left, const void *right)
{
    struct weir_slice a = ((const struct weir_json_child *)left)->name, b = ((const struct weir_json_child *)right)->name;
    int order = weir_slice_cmp(weir_slice(a.data, a.len - 1), weir_slice(b.data, b.len - 1));
    return order != 0 ? order : (a.data > b.data) - (a.data < b.data);
}

/* walk->members is a stack that holds the members of all open objects. */
static void put_members(struct weir_json_walk *walk, struct weir_slice object, struct weir_buf *out)
{
    size_t base = walk->members.len, count = 0;
    for (struct weir_json_child child; walk_to_child(walk, &object, &child); count++) {
        weir_buf_put(&walk->members, &child, sizeof(child));
        walk->bytes += 4 * sizeof(child);
    }
    if (count > 1) {
        qsort(walk->members.data + base, count, sizeof(struct weir_json_child), compare_members);
    }
    for (size_t i = 0; i < count; i++) {
        const struct weir_json_child *members = (const void *)(walk->members.data + base);
        if (i + 1 == count || !weir_slice_eq(members[i].name, members[i + 1].name)) {
            weir__json_put_string(out, weir__json_text(walk, members[i].name));
            weir_buf_put_u8(out, ':');
            weir__json_put_sorted(walk, members[i].value, out);
            weir_buf_put(out, ",", i + 1 < count);
        }
    }
    walk->members.len = base;
}

void weir__json_put_sorted(struct weir_json_walk *walk, struct weir_slice value, struct weir_buf *out)
{
    if (weir__scan_sees(value, "{")) {
        weir_buf_put_u8(out, '{');
        put_members(walk, value, out);
        weir_buf_put_u8(out, '}');
    } else if (weir__scan_sees(value, "[")) {
        struct weir_json_child child;
        weir_buf_put_u8(out, '[');
        for (bool first = true; walk_to_child(walk, &value, &child); first = false) {
            weir_buf_put(out, ",", !first);
            weir__json_put_sorted(walk, child.value, out);
        }
        weir_buf_put_u8(out, ']');
    } else if (weir__scan_sees(value, "\"")) {
        weir__json_put_string(out, weir__json_text(walk, value));
    } else {
        weir_buf_put_slice(out, value);
    }
}
