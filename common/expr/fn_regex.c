/*
 * The functions that take regular expressions. A call keeps its patterns compiled, since those of a
 * column mostly come from a table of rules.
 */
#include "common/base/hmap.h"
#include "common/base/text.h"
#include "common/expr/fn_row.h"
#include "common/expr/regex.h"

enum { COMPILE_EFFORT = 2000, COMPILE_BYTE_EFFORT = 100, CACHED_BYTES_MAX = 512 << 10, ENTRY_BYTES = 512 };

/* The patterns of one argument. A full cache starts over. */
struct patterns {
    struct weir_hmap *compiled; /* by text; may be NULL */
    struct weir_regex *last;    /* may be NULL */
    size_t bytes;
};

static void forget_patterns(struct patterns *patterns)
{
    for (struct weir_hmap_iter it = {0}; patterns->compiled != NULL && weir_hmap_next(patterns->compiled, &it);) {
        weir__regex_destroy(it.value);
    }
    weir_hmap_destroy(patterns->compiled);
    *patterns = (struct patterns){0};
}

static void memo_fini(void *data)
{
    forget_patterns(data);
    forget_patterns((struct patterns *)data + 1);
}

static void remember(struct patterns *patterns, struct weir_slice pattern, struct weir_regex *regex)
{
    if (patterns->compiled == NULL || patterns->bytes > CACHED_BYTES_MAX) {
        forget_patterns(patterns);
        patterns->compiled = weir_hmap_create(0);
    }
    (void)weir_hmap_put(patterns->compiled, pattern, regex);
    patterns->bytes += ENTRY_BYTES + pattern.len + weir__regex_code_bytes(regex);
    patterns->last = regex;
}

/* Compiles the pattern that argument 1 or 2 stands for. If `tolerant`, a wrong pattern that comes
 * from the data gives NULL and does not fail the job, as in Flink. */
static enum weir_rc compile(struct weir_fn_row *row, uint32_t arg, struct weir_slice pattern, bool tolerant,
                            struct weir_regex **out_regex)
{
    struct patterns *patterns = (struct patterns *)weir__fn_memo(row->call, 2 * sizeof(*patterns), memo_fini) + (arg - 1);
    *out_regex = patterns->compiled != NULL ? weir_hmap_get(patterns->compiled, pattern) : NULL;
    if (patterns->last != NULL && patterns->last != *out_regex) {
        weir__regex_trim(patterns->last);
    }
    patterns->last = *out_regex;
    if (*out_regex != NULL) {
        return WEIR_OK;
    }
    struct weir_error err;
    enum weir_rc rc = weir__regex_create(pattern, out_regex, &err);
    if (rc == WEIR_OK) {
        remember(patterns, pattern, *out_regex);
    } else if (!(tolerant && rc == WEIR_INVALID && row->call->args[arg].mask != 0)) {
        (void)weir_error_prefix(&err, "is not %s", rc == WEIR_INVALID ? "valid" : "supported");
        return weir__fn_refuse(row->call, weir__row_text(row, arg), err.text);
    }
    return weir__fn_spend(row->call, COMPILE_EFFORT + pattern.len * COMPILE_BYTE_EFFORT);
}

/* A search in the first argument, which lacks only its pattern. */
static struct weir_regex_search search_begin(const struct weir_fn_row *row)
{
    uint64_t left = weir__fn_effort_left(row->call);
    return (struct weir_regex_search){.text = weir__row_utf8(row, 0),
                                      .effort_max = left < WEIR_REGEX_EFFORT_MAX ? left : WEIR_REGEX_EFFORT_MAX};
}

static enum weir_rc search_end(const struct weir_fn_row *row, const struct weir_regex_search *search)
{
    /* A guess serves to cut work into pieces. Work that never pauses would be refused for it. */
    bool may_pause = !row->call->folding && row->call->effort->step_end != UINT64_MAX;
    enum weir_rc rc = weir__fn_spend(row->call, search->effort + (may_pause ? search->guessed_effort : 0));
    if (rc != WEIR_OK || !search->gave_up) {
        return rc;
    }
    return weir__fn_fail(row->call, "the pattern needs too many steps for a text of %zu bytes; avoid repetitions "
                         "within repetitions, such as (a+)+", search->text.len);
}

static enum weir_rc give_whether_found(struct weir_fn_row *row, struct weir_slice pattern, bool tolerant)
{
    struct weir_regex_search search = search_begin(row);
    enum weir_rc rc = compile(row, 1, pattern, tolerant, &search.regex);
    if (rc == WEIR_OK) {
        rc = weir__row_give_boolean(row, search.regex != NULL && weir__regex_next(&search));
    }
    return rc == WEIR_OK ? search_end(row, &search) : rc;
}

/* An empty pattern matches nothing, as in Flink. */
WEIR_ROW_KERNEL(regexp, WEIR_NULL_IF_ANY)
{
    struct weir_slice pattern = weir__row_text(row, 1);
    return pattern.len == 0 ? weir__row_give_boolean(row, false) : give_whether_found(row, pattern, true);
}

WEIR_ROW_KERNEL(similar, WEIR_NULL_IF_ANY)
{
    struct weir_slice escape = row->call->nargs == 3 ? weir__row_text(row, 2) : weir_slice_str("");
    uint32_t code = 0;
    if (row->call->nargs == 3 && (escape.len == 0 || weir_text_decode(escape, &code) != escape.len)) {
        return weir__fn_refuse(row->call, escape, "is not valid: ESCAPE takes one character");
    }
    const char *problem = weir__regex_from_similar(weir__row_text(row, 1), escape, &row->scratch);
    if (problem != NULL) {
        return weir__fn_refuse(row->call, weir__row_text(row, 1), problem);
    }
    return give_whether_found(row, weir_buf_slice(&row->scratch), false);
}

/* For the functions that give NULL for a wrong pattern. */
static enum weir_rc search_with(struct weir_fn_row *row, enum weir_rc (*give)(struct weir_fn_row *row, struct weir_regex_search *search))
{
    struct weir_regex_search search = search_begin(row);
    enum weir_rc rc = compile(row, 1, weir__row_text(row, 1), true, &search.regex);
    if (rc == WEIR_OK) {
        rc = search.regex != NULL ? give(row, &search) : weir__row_give_null(row);
    }
    return rc == WEIR_OK ? search_end(row, &search) : rc;
}

/* Defines such a kernel. The body that follows gives the result of `search` for `row`. */
#define SEARCH_KERNEL(name)                                                                     \
    static enum weir_rc name##_give(struct weir_fn_row *row, struct weir_regex_search *search); \
    WEIR_ROW_KERNEL(name, WEIR_NULL_IF_ANY)                                                     \
    {                                                                                           \
        return search_with(row, name##_give);                                                   \
    }                                                                                           \
    static enum weir_rc name##_give(struct weir_fn_row *row, struct weir_regex_search *search)

SEARCH_KERNEL(regexp_extract)
{
    struct weir_slice group;
    bool found = weir__regex_next(search) && weir__regex_group(search, weir__row_integer(row, 2, 0), &group);
    return found ? weir__row_give_part(row, group) : weir__row_give_null(row);
}

SEARCH_KERNEL(regexp_all)
{
    int64_t group = weir__row_integer(row, 2, 1);
    if (group < 0 || group >= weir__regex_groups(search->regex)) {
        return weir__row_give_null(row);
    }
    while (weir__regex_next(search)) {
        struct weir_item item = {0};
        item.is_null = !weir__regex_group(search, group, &item.bytes);
        weir_nested_add(&row->result, item);
    }
    return weir__row_give_result(row);
}

SEARCH_KERNEL(regexp_count)
{
    int64_t count = 0;
    while (weir__regex_next(search)) {
        count++;
    }
    return weir__row_give_integer(row, count);
}

SEARCH_KERNEL(regexp_instr)
{
    int64_t position = weir__regex_next(search);
    for (size_t i = 0; i < search->start; i++) {
        position += (search->text.data[i] & 0xc0) != 0x80;
    }
    return weir__row_give_integer(row, position);
}

/* The replacement is plain text, as in Flink: $1 is not a group. */
SEARCH_KERNEL(regexp_replace)
{
    for (size_t done = 0; weir__regex_next(search); done = search->end) {
        weir_buf_put(&row->scratch, search->text.data + done, search->start - done);
        weir_buf_put_slice(&row->scratch, weir__row_text(row, 2));
        enum weir_rc rc = weir__row_check_scratch(row);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    weir_buf_put(&row->scratch, search->text.data + search->end, search->text.len - search->end);
    return weir__row_give_scratch(row);
}

/* Finds the text before the next delimiter, or else the rest, for which it returns false. An empty
 * match at the very start is no delimiter. */
static bool next_piece(struct weir_regex_search *search, struct weir_slice *out_piece)
{
    size_t from = search->end;
    bool found = weir__regex_next(search) && (search->end > 0 || weir__regex_next(search));
    *out_piece = weir_slice(search->text.data + from, (found ? search->start : search->text.len) - from);
    return found;
}

/* A pair without a delimiter is a key whose value is NULL. */
static void add_pair(struct weir_fn_row *row, struct weir_regex_search *pairs, struct weir_regex *within,
                     struct weir_slice pair)
{
    struct weir_regex_search search = {.regex = within, .text = pair, .effort_max = pairs->effort_max,
                                       .effort = pairs->effort, .gave_up = pairs->gave_up};
    struct weir_item key = {0};
    bool has_value = next_piece(&search, &key.bytes);
    struct weir_slice value = weir_slice(pair.data + search.end, has_value ? pair.len - search.end : 0);
    weir_nested_add(&row->result, key);
    weir_nested_add(&row->result, (struct weir_item){.bytes = value, .is_null = !has_value});
    pairs->effort = search.effort;
    pairs->guessed_effort += search.guessed_effort;
    pairs->gave_up = search.gave_up;
}

/* Empty pairs at the end of the text are dropped, as in Flink. */
WEIR_ROW_KERNEL(str_to_map, WEIR_NULL_IF_ANY)
{
    bool given = row->call->nargs == 3;
    struct weir_regex_search pairs = search_begin(row);
    struct weir_regex *within = NULL;
    enum weir_rc rc = compile(row, 1, given ? weir__row_text(row, 1) : weir_slice_str(","), false, &pairs.regex);
    if (rc == WEIR_OK) {
        rc = compile(row, 2, given ? weir__row_text(row, 2) : weir_slice_str("="), false, &within);
    }
    if (rc != WEIR_OK) {
        return rc;
    }
    for (bool more = true, after_empty = false; more;) {
        struct weir_slice pair;
        more = next_piece(&pairs, &pair);
        if (pair.len > 0 && after_empty) {
            add_pair(row, &pairs, within, weir_slice_str(""));
        }
        if (pair.len > 0) {
            add_pair(row, &pairs, within, pair);
        }
        after_empty = pair.len == 0;
    }
    rc = search_end(row, &pairs);
    return rc == WEIR_OK ? weir__row_give_result(row) : rc;
}
