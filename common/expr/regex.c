#include "common/expr/regex.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>

enum {
    SAMPLED_BYTES = 256, /* of text count as one search */
    QUICK_STEPS = 300,
    SEARCHES_BEFORE_JIT = 64, /* machine code does not pay for a constant, or for a pattern that changes */
    SEARCH_EFFORT = 50,
    STEP_EFFORT = 16,
    SEARCHES_PER_SAMPLE = 127, /* a prime, so that periodic data does not hide from the samples */
    SAMPLE_EFFORT_MAX = 16 << 20,
};

struct weir_regex {
    pcre2_code *quick, *counted;
    pcre2_match_context *context;
    pcre2_match_data *match;
    uint64_t searches;
    int64_t until_sample;             /* quick searches */
    bool has_jit;
    bool may_hold_frames;             /* the interpreter keeps its memory in `match` */
    uint64_t quick_effort;            /* of one search, by the dearest of the recent samples */
    struct weir_regex_search *search; /* the one that runs */
    size_t place;                     /* of its last step */
};

/* A step may have passed many characters, as in `.*`, so the distance counts too. */
static int search_on_step(pcre2_callout_block *step, void *ctx)
{
    struct weir_regex *regex = ctx;
    size_t place = step->current_position;
    regex->search->effort += STEP_EFFORT + (place > regex->place ? place - regex->place : 0);
    regex->place = place;
    return regex->search->effort > regex->search->effort_max ? PCRE2_ERROR_CALLOUT : 0;
}

static enum weir_rc compile(struct weir_slice pattern, uint32_t options, pcre2_code **out_code, struct weir_error *err)
{
    pcre2_compile_context *context = pcre2_compile_context_create(NULL);
    weir_assert(context != NULL);
    (void)pcre2_set_newline(context, PCRE2_NEWLINE_ANYCRLF);
    (void)pcre2_set_compile_extra_options(context, PCRE2_EXTRA_ALLOW_SURROGATE_ESCAPES);
    int code = 0;
    size_t offset = 0;
    *out_code = pcre2_compile(pattern.len == 0 ? (const uint8_t *)"" : pattern.data, pattern.len,
                              options | PCRE2_UTF | PCRE2_NEVER_BACKSLASH_C, &code, &offset, context);
    pcre2_compile_context_free(context);
    if (*out_code != NULL) {
        return WEIR_OK;
    }
    uint8_t text[200];
    (void)pcre2_get_error_message(code, text, sizeof(text));
    bool java_may_take = code == PCRE2_ERROR_LOOKBEHIND_NOT_FIXED_LENGTH || code == PCRE2_ERROR_PATTERN_TOO_LARGE ||
                         code == PCRE2_ERROR_UNKNOWN_UNICODE_PROPERTY || code == PCRE2_ERROR_QUANTIFIER_TOO_BIG;
    return weir_error_set(err, java_may_take ? WEIR_UNSUPPORTED : WEIR_INVALID, "%s", (const char *)text);
}

enum weir_rc weir__regex_create(struct weir_slice pattern, struct weir_regex **out_regex, struct weir_error *err)
{
    if (pattern.len > WEIR_REGEX_BYTES_MAX) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "it has more than %d bytes", WEIR_REGEX_BYTES_MAX);
    }
    struct weir_regex *regex = weir_calloc(1, sizeof(*regex));
    struct weir_buf translated = {0};
    const char *problem = weir__regex_from_java(pattern, &translated);
    enum weir_rc rc = problem != NULL ? weir_error_set(err, WEIR_UNSUPPORTED, "%s", problem)
                                      : compile(weir_buf_slice(&translated), 0, &regex->quick, err);
    if (rc == WEIR_OK) {
        rc = compile(weir_buf_slice(&translated), PCRE2_AUTO_CALLOUT, &regex->counted, err);
    }
    weir_buf_fini(&translated);
    if (rc != WEIR_OK) {
        weir__regex_destroy(regex);
        return rc;
    }
    regex->context = pcre2_match_context_create(NULL);
    regex->match = pcre2_match_data_create_from_pattern(regex->quick, NULL);
    weir_assert(regex->context != NULL);
    weir_assert(regex->match != NULL);
    (void)pcre2_set_heap_limit(regex->context, WEIR_REGEX_MEMORY_BYTES_MAX >> 10);
    (void)pcre2_set_callout(regex->context, search_on_step, regex);
    *out_regex = regex;
    return WEIR_OK;
}

void weir__regex_destroy(struct weir_regex *regex)
{
    if (regex != NULL) {
        pcre2_match_data_free(regex->match);
        pcre2_match_context_free(regex->context);
        pcre2_code_free(regex->counted);
        pcre2_code_free(regex->quick);
        weir_free(regex);
    }
}

const char *weir__regex_named_group(const struct weir_regex *regex, uint32_t idx, uint32_t *out_group)
{
    uint32_t count = 0;
    uint32_t entry_bytes = 0;
    const uint8_t *entries = NULL;
    (void)pcre2_pattern_info(regex->quick, PCRE2_INFO_NAMECOUNT, &count);
    (void)pcre2_pattern_info(regex->quick, PCRE2_INFO_NAMEENTRYSIZE, &entry_bytes);
    (void)pcre2_pattern_info(regex->quick, PCRE2_INFO_NAMETABLE, &entries);
    if (idx >= count) {
        return NULL;
    }
    const uint8_t *entry = entries + (size_t)idx * entry_bytes;
    *out_group = (uint32_t)entry[0] << 8 | entry[1];
    return (const char *)entry + 2;
}

uint32_t weir__regex_groups(const struct weir_regex *regex)
{
    return pcre2_get_ovector_count(regex->match);
}

size_t weir__regex_code_bytes(const struct weir_regex *regex)
{
    size_t bytes = 0;
    (void)pcre2_pattern_info(regex->counted, PCRE2_INFO_SIZE, &bytes);
    return bytes;
}

void weir__regex_trim(struct weir_regex *regex)
{
    if (regex->may_hold_frames) {
        regex->may_hold_frames = false;
        pcre2_match_data_free(regex->match);
        regex->match = pcre2_match_data_create_from_pattern(regex->quick, NULL);
        weir_assert(regex->match != NULL);
    }
}

/* Each starting place may take so many steps, and each step may pass the rest of the text. */
static uint32_t quick_steps(struct weir_slice text)
{
    uint64_t square = (uint64_t)text.len * text.len;
    return square <= WEIR_REGEX_EFFORT_MAX / QUICK_STEPS ? QUICK_STEPS : (uint32_t)(WEIR_REGEX_EFFORT_MAX / square);
}

static int run(struct weir_regex_search *search, const pcre2_code *code, uint32_t options)
{
    struct weir_regex *regex = search->regex;
    regex->search = search;
    regex->place = search->next;
    (void)pcre2_set_match_limit(regex->context, code == regex->quick ? quick_steps(search->text) : UINT32_MAX);
    if (regex->has_jit && options != PCRE2_NO_JIT && search->text.data != NULL) { /* this skips the checks of pcre2_match */
        return pcre2_jit_match(code, search->text.data, search->text.len, search->next, 0, regex->match, regex->context);
    }
    regex->may_hold_frames |= !regex->has_jit || options == PCRE2_NO_JIT;
    return pcre2_match(code, search->text.data, search->text.len, search->next, options | PCRE2_NO_UTF_CHECK,
                       regex->match, regex->context);
}

static int run_quickly(struct weir_regex_search *search)
{
    struct weir_regex *regex = search->regex;
    regex->until_sample -= 1 + (int64_t)(search->text.len / SAMPLED_BYTES);
    if (regex->until_sample < 0) {
        regex->until_sample += SEARCHES_PER_SAMPLE;
        struct weir_regex_search sample = {
            .regex = regex, .text = search->text, .next = search->next, .effort_max = SAMPLE_EFFORT_MAX};
        (void)run(&sample, regex->counted, 0);
        regex->quick_effort -= regex->quick_effort / 8;
        regex->quick_effort = sample.effort > regex->quick_effort ? sample.effort : regex->quick_effort;
    }
    search->guessed_effort += regex->quick_effort;
    return run(search, regex->quick, 0);
}

/* pcre2_jit_compile also succeeds for a pattern that forbids machine code. */
static bool compile_machine_code(pcre2_code *code)
{
    size_t bytes = 0;
    return pcre2_jit_compile(code, PCRE2_JIT_COMPLETE) == 0 && pcre2_pattern_info(code, PCRE2_INFO_JITSIZE, &bytes) == 0 && bytes > 0;
}

bool weir__regex_next(struct weir_regex_search *search)
{
    struct weir_regex *regex = search->regex;
    if (search->gave_up || search->next > search->text.len) {
        return false;
    }
    if (++regex->searches == SEARCHES_BEFORE_JIT) { /* where that is forbidden, the interpreter goes on */
        regex->has_jit = compile_machine_code(regex->quick) && compile_machine_code(regex->counted);
    }
    /* A longer text is trusted only to a pattern whose samples were cheap. */
    bool is_quick = search->text.len <= SAMPLED_BYTES ||
                    (regex->has_jit && quick_steps(search->text) > 0 && regex->quick_effort < SAMPLE_EFFORT_MAX / 16);
    int found = is_quick ? run_quickly(search) : PCRE2_ERROR_MATCHLIMIT;
    if (found == PCRE2_ERROR_MATCHLIMIT) {
        found = run(search, regex->counted, 0);
    }
    if (found == PCRE2_ERROR_JIT_STACKLIMIT) {
        found = run(search, regex->counted, PCRE2_NO_JIT);
    }
    search->effort += SEARCH_EFFORT;
    search->gave_up = found < PCRE2_ERROR_NOMATCH || search->effort > search->effort_max;
    if (found < 0 || search->gave_up) {
        return false;
    }
    const size_t *bounds = pcre2_get_ovector_pointer(regex->match);
    search->start = bounds[0];
    search->end = bounds[1];
    search->next = search->end + (search->start == search->end);
    while (search->next < search->text.len && (search->text.data[search->next] & 0xc0) == 0x80) {
        search->next++;
    }
    return true;
}

bool weir__regex_group(const struct weir_regex_search *search, int64_t group, struct weir_slice *out_text)
{
    const size_t *bounds = pcre2_get_ovector_pointer(search->regex->match);
    if (group < 0 || group >= pcre2_get_ovector_count(search->regex->match) || bounds[2 * group] == PCRE2_UNSET) {
        return false;
    }
    *out_text = weir_slice(search->text.data + bounds[2 * group], bounds[2 * group + 1] - bounds[2 * group]);
    return true;
}
