#include "taskmanager/operators/join/assembly.h"

#include <check.h>

/* A change is a sign, a source, the reference and the row, such as "+0ax". The output after each
 * change is the base row and the arm's row, or "--". */
static const struct {
    bool is_inner;
    const char *changes, *outputs;
} cases[] = {
    {false, "+0ax +1aA -0ax -1aA", "-- xA -- --"},
    /* ASSEMBLE-1: the reference changes, and either the base row or the arm's result comes first. */
    {false, "+0ax +1aA +0by -0ax -1aA +1bB -1bB -0by", "-- xA xA xA xA yB yB --"},
    {false, "+0ax +1aA +1bB -1aA +0by -0ax -0by -1bB", "-- xA xA xA yB yB -- --"},
    /* ASSEMBLE-2 */
    {true, "+0ax +1aA +0by -0ax -1aA +1bB -1bB -0by", "-- xA xA xA -- yB -- --"},
    /* A retraction overtakes its insert. */
    {false, "+0ax -1aA +1aB +1aA -0ax -1aB", "-- -- xB xB -- --"},
};

START_TEST(a_key_shows_only_parts_that_belong_together)
{
    const struct weir_assemble_arm arm = {.is_inner = cases[_i].is_inner};
    const struct weir_assemble_spec spec = {.arms = &arm, .narms = 1};
    struct weir_assembly assembly = {.spec = &spec};
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf stored = {0};
    for (size_t i = 0; 5 * i < strlen(cases[_i].changes); i++) {
        const char *text = cases[_i].changes + (5 * i);
        const struct weir_slice key = weir_slice(text + 2, 1), *keys = &key;
        ck_assert(stored.len == 0 || !weir_assembly_decode(&assembly, weir_slice(stored.data, stored.len - 1)));
        ck_assert(weir_assembly_decode(&assembly, weir_arena_slice(arena, weir_buf_slice(&stored))));
        weir_assembly_add(&assembly, &(struct weir_assembly_part){.source = text[1] == '1',
                                                                  .weight = text[0] == '+' ? 1 : -1,
                                                                  .references = weir_assembly_references(&keys, 1, 0, arena),
                                                                  .row = weir_slice(text + 3, 1)});
        weir_assembly_choose(&assembly);
        struct weir_assembled_row row;
        weir_assembly_emitted(&assembly, &row);
        for (size_t source = 0; source < 2; source++) {
            ck_assert_msg((row.exists ? row.rows[source].data[0] : '-') == cases[_i].outputs[(3 * i) + source], "at %s", text);
        }
        weir_buf_clear(&stored);
        weir_assembly_encode(&assembly, &stored);
    }
    ck_assert_uint_eq(stored.len, 0);
    weir_buf_fini(&stored);
    weir_arena_destroy(arena);
    weir_assembly_fini(&assembly);
}
END_TEST

Suite *assembly_suite(void);
Suite *assembly_suite(void)
{
    Suite *suite = suite_create("assembly");
    TCase *tcase = tcase_create("assembly");
    tcase_add_loop_test(tcase, a_key_shows_only_parts_that_belong_together, 0, sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
