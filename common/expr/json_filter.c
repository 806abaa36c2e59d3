/*
 * The filters of JSON paths, as in $.books[?(@.price < 10 && @.author.name == 'Eco')]. A filter is
 * evaluated as it is read, so it needs no tree.
 */
#include "common/base/assert.h"
#include "common/base/limits.h"
#include "common/data/number.h"
#include "common/expr/json_path.h"
#include "common/expr/scan.h"

#include <math.h>

#define NAME_ENDS " .[]()<>=!&|*"

struct filter {
    struct weir_json_walk *walk;
    struct weir_slice rest;  /* of the condition */
    struct weir_slice value; /* what @ stands for */
    bool wrong;
};

/* How a value relates to a constant. SAME and OTHER are for values that have no order. */
enum relation { LESS = 1, EQUAL = 2, GREATER = 4, SAME = 8, OTHER = 16 };

static bool take(struct filter *filter, const char *sign)
{
    filter->rest = weir__without_blanks(filter->rest);
    return !filter->wrong && weir__scan_word(&filter->rest, sign);
}

static void expect(struct filter *filter, const char *sign)
{
    filter->wrong = !take(filter, sign);
}

/* Reads @.a['b'], and returns the value there. Empty if there is none. */
static struct weir_slice take_operand(struct filter *filter)
{
    struct weir_slice value = filter->value;
    expect(filter, "@");
    while (!filter->wrong && weir__scan_sees(filter->rest, ".[")) {
        struct weir_slice name = {0};
        if (take(filter, ".")) {
            name = weir__scan_until(&filter->rest, NAME_ENDS);
            filter->wrong = name.len == 0;
        } else {
            filter->wrong = !take(filter, "[") || !weir__json_scan_quoted(&filter->rest, &name) || !take(filter, "]");
        }
        value = weir__json_member(filter->walk, value, name);
    }
    return value;
}

static enum relation relation_of(int order)
{
    return order < 0 ? LESS : order > 0 ? GREATER : EQUAL;
}

static enum relation compare_numbers(struct weir_slice left, struct weir_slice right, bool rounds)
{
    int64_t a = 0, b = 0;
    if (weir_i64_read(left, &a) == WEIR_OK && weir_i64_read(right, &b) == WEIR_OK) {
        return relation_of((a > b) - (a < b));
    }
    double x = 0, y = 0;
    enum weir_rc left_rc = weir_f64_read(left, &x), right_rc = weir_f64_read(right, &y);
    bool are_doubles = left_rc == WEIR_OK && right_rc == WEIR_OK;
    bool are_decimals = left_rc != WEIR_INVALID && right_rc != WEIR_INVALID && isfinite(x) && isfinite(y);
    if (!rounds && are_decimals && (!are_doubles || x == y)) { /* doubles that differ have the order of their texts */
        return relation_of(weir__json_number_order(left, right));
    }
    return are_doubles ? relation_of((x > y) - (x < y)) : OTHER;
}

/* Reads a constant and compares the value with it. A number and its text in quotes are the same. */
static enum relation take_constant(struct filter *filter, struct weir_slice value)
{
    bool is_string = weir__scan_sees(value, "\""), rounds = filter->walk->rounds;
    struct weir_slice text = is_string ? weir__json_text(filter->walk, value) : value, constant = {0};
    filter->walk->bytes += value.len;
    filter->rest = weir__without_blanks(filter->rest);
    if (weir__scan_sees(filter->rest, "'\"")) {
        filter->wrong = !weir__json_scan_quoted(&filter->rest, &constant);
        return is_string ? relation_of(weir_slice_cmp(text, constant)) : compare_numbers(text, constant, rounds) == EQUAL ? SAME : OTHER;
    }
    constant = weir__scan_until(&filter->rest, " )&|");
    if (weir_slice_eq_str(constant, "true") || weir_slice_eq_str(constant, "false")) {
        return weir_slice_eq(value, constant) ? SAME : OTHER;
    }
    filter->wrong = compare_numbers(constant, constant, true) != EQUAL;
    return !is_string ? compare_numbers(text, constant, rounds) : weir_slice_eq(text, constant) ? SAME : OTHER;
}

/* An operand alone tests whether there is such a member. */
static bool take_comparison(struct filter *filter)
{
    static const struct {
        const char *sign;
        uint32_t relations;
    } comparisons[] = {{"==", EQUAL | SAME}, {"!=", LESS | GREATER | OTHER}, {"<=", LESS | EQUAL},
                       {">=", GREATER | EQUAL}, {"<", LESS}, {">", GREATER}};
    struct weir_slice value = take_operand(filter);
    for (size_t i = 0; i < sizeof(comparisons) / sizeof(comparisons[0]); i++) {
        if (take(filter, comparisons[i].sign)) {
            bool has_room = filter->walk->bytes <= filter->walk->bytes_max;
            return (take_constant(filter, has_room ? value : weir_slice_str("")) & comparisons[i].relations) != 0;
        }
    }
    return value.len > 0;
}

/* Reads a condition whose opening parenthesis is taken, up to its closing one. */
static bool take_condition(struct filter *filter, uint32_t depth)
{
    bool any = false;
    filter->wrong = filter->wrong || depth > WEIR_JSON_DEPTH_MAX;
    do {
        bool all = true;
        do {
            bool negated = take(filter, "!");
            bool holds = take(filter, "(") ? take_condition(filter, depth + 1)
                         : negated         ? take_operand(filter).len > 0
                                           : take_comparison(filter);
            all = all && holds != negated;
        } while (take(filter, "&&"));
        any = any || all;
    } while (take(filter, "||"));
    expect(filter, ")");
    return any;
}

struct weir_slice weir__json_filter_scan(struct weir_slice *rest)
{
    struct filter filter = {.walk = &(struct weir_json_walk){0}, .rest = *rest, .value = weir_slice_str("")};
    expect(&filter, "(");
    (void)take_condition(&filter, 1);
    return weir__scan_bytes(rest, filter.wrong ? 0 : (size_t)(filter.rest.data - rest->data));
}

bool weir__json_filter_holds(struct weir_json_walk *walk, struct weir_slice condition, struct weir_slice value)
{
    struct filter filter = {.walk = walk, .rest = condition, .value = value};
    walk->bytes += condition.len;
    expect(&filter, "(");
    bool holds = take_condition(&filter, 1);
    weir_assert(!filter.wrong);
    return holds;
}
