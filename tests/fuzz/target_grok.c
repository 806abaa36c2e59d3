/* Patterns of the format grok, and the lines that they meet. An input is a pattern, a line break and a line. */
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/expr/grok.h"
#include "common/expr/log_time.h"
#include "tests/fuzz/fuzz.h"

static void *create(void)
{
    return NULL;
}

static void destroy(void *state)
{
    (void)state;
}

static void run(void *state, struct weir_slice input)
{
    (void)state;
    const uint8_t *newline = input.len == 0 ? NULL : memchr(input.data, '\n', input.len);
    if (newline == NULL) {
        return;
    }
    size_t pattern_len = (size_t)(newline - input.data);
    char *pattern = weir_strndup(input.data, pattern_len);
    struct weir_slice line = weir_slice(newline + 1, input.len - pattern_len - 1);
    struct weir_slice text = line;
    struct weir_grok *grok = NULL;
    struct weir_error err;
    uint32_t field = 0;
    int64_t micros = 0;
    if (weir_grok_create(pattern, WEIR_GROK_NAMES, &grok, &err) == WEIR_OK && weir_grok_match(grok, line) == WEIR_OK &&
        weir_grok_find_field(grok, "ts", &field, &err) == WEIR_OK && weir_grok_field(grok, field, &text)) {
        weir_assert(text.len <= line.len);
    }
    (void)weir_log_time_read(text, &micros);
    weir_grok_destroy(grok);
    weir_free(pattern);
}

static void seed(void *state, weir_fuzz_seed_fn *add, void *ctx)
{
    (void)state;
    add(ctx, weir_slice_str("%{NGINX_COMBINED}\n::1 - - [21/Nov/2026:07:11:52 +0100] \"GET / HTTP/1.1\" 200 1 \"-\" \"-\""));
    add(ctx, weir_slice_str("%{IP:ts:int}|(?P<ts>.*)\n2026-11-21T07:11:52.123-05:30"));
}

static const char *const tokens[] = {"%{", "}", ":ts", "%{DATA}", "%{NUMBER:ts}", "(?<grok__0>", "\\Q", "1795245112.1", NULL};

const struct weir_fuzz_target weir_fuzz_grok = {
    .name = "grok", .tokens = tokens, .create = create, .run = run, .destroy = destroy, .seed = seed};
