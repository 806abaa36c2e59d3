#include "common/expr/json_index.h"

#include "common/base/limits.h"
#include "common/base/rand.h"

#include <check.h>

#define PICK(rand, texts) ((texts)[weir_rand_below(rand, sizeof(texts) / sizeof((texts)[0]))])

static void put_value(struct weir_rand *rand, uint32_t depth, struct weir_buf *out)
{
    static const char *const scalars[] = {
        "0", "-12.5", "1e3", "null", "true", "\"\"", "\"a text of some length\"", "\"\\n\"", "12345678901234567"};
    static const char *const names[] = {"\"a\":", "\"b\": ", "\"ab\":", " \"a\" :", "\"\":", "\"ab\":"};
    uint64_t kind = depth == 4 ? 4 : weir_rand_below(rand, 4 + 2 * depth);
    if (kind >= 4) {
        weir_buf_put_str(out, PICK(rand, scalars));
        return;
    }
    weir_buf_put_str(out, kind == 0 ? "[" : "{");
    for (uint64_t i = 0, count = weir_rand_below(rand, 5); i < count; i++) {
        weir_buf_put(out, ", ", i == 0 ? 0 : 1 + weir_rand_below(rand, 2));
        weir_buf_put_str(out, kind == 0 ? "" : weir_rand_below(rand, 100) == 0 ? "\"\\u0061\":" : PICK(rand, names));
        put_value(rand, depth + 1, out);
    }
    weir_buf_put_str(out, kind == 0 ? "]" : "}");
}

static void expect_same_as_walk(struct weir_slice text, struct weir_arena *arena)
{
    static const char *const paths[] = {"$",       "$.a",          "$.ab.a",       "$.a.b.ab", "$['']",  "$.a[0].b", "$.b.a[*]",
                                        "$.ab..a", "$.a.length()", "lax $.b.a[*]", "$[0].a",   "$[1]",   "$[-1]",    "$[1][2]",
                                        "$[0:1]",  "$[1].a[*]",    "$.a[2].ab",    "$.a['']",  "$.b[99]"};
    const struct weir_json_index *index = weir__json_index_make(text, arena);
    bool is_same = weir_slice_eq(index->document, weir__json_value(text));
    struct weir_json_walk walk = {.bytes_max = UINT64_MAX};
    for (size_t i = 0; is_same && index->document.len > 0 && i < sizeof(paths) / sizeof(paths[0]); i++) {
        struct weir_json_path path;
        is_same = weir__json_path_parse(weir_slice_str(paths[i]), &path);
        struct weir_slice expected = weir_arena_slice(arena, weir__json_find(&walk, &path, 0, index->document));
        is_same = is_same && weir_slice_eq(weir__json_index_find(index, &walk, &path), expected);
    }
    weir__json_walk_fini(&walk);
    ck_assert_msg(is_same, "%.*s", WEIR_SLICE_ARG(text));
}

START_TEST(paths_find_what_a_walk_finds_also_in_damaged_documents)
{
    struct weir_rand rand;
    weir_rand_init(&rand, 1);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf text = {0};
    for (int i = 0; i < 3000; i++) {
        weir_buf_clear(&text);
        put_value(&rand, 0, &text);
        expect_same_as_walk(weir_buf_slice(&text), arena);
        text.data[weir_rand_below(&rand, text.len)] = (uint8_t)PICK(&rand, "{}[],:\" 0.-e\\");
        expect_same_as_walk(weir_buf_slice(&text), arena);
        weir_arena_reset(arena);
    }
    weir_buf_fini(&text);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(documents_at_the_limits_are_read_alike)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf wide = {0};
    for (int i = 0; i < WEIR_JSON_INDEX_MEMBERS_MAX + _i; i++) {
        weir_buf_put_fmt(&wide, "%c\"a\":%d", i == 0 ? '{' : ',', i);
    }
    weir_buf_put_str(&wide, "}");
    expect_same_as_walk(weir_buf_slice(&wide), arena);
    weir_buf_clear(&wide);
    for (int i = 0; i < 100; i++) {
        weir_buf_put_fmt(&wide, "%s[%d]", i == 0 ? "{\"b\":[" : ",", i);
    }
    weir_buf_put_str(&wide, "],\"a\":[{\"b\":1}]}");
    expect_same_as_walk(weir_buf_slice(&wide), arena);
    const char *deep = "1";
    for (int i = 0; i < WEIR_JSON_DEPTH_MAX + _i; i++) {
        deep = weir_arena_fmt(arena, i % 3 == 1 ? "[%s]" : "{\"a\":%s}", deep);
    }
    expect_same_as_walk(weir_slice_str(deep), arena);
    weir_buf_fini(&wide);
    weir_arena_destroy(arena);
}
END_TEST

Suite *json_index_suite(void);
Suite *json_index_suite(void)
{
    Suite *suite = suite_create("json_index");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, paths_find_what_a_walk_finds_also_in_damaged_documents);
    tcase_add_loop_test(tc, documents_at_the_limits_are_read_alike, 0, 2);
    suite_add_tcase(suite, tc);
    return suite;
}
