#include "taskmanager/connectors/cdc/cdc_state.h"

#include "common/base/level.h"
#include "common/base/mem.h"
#include "common/plan/spec_merge.h"

#include <check.h>

#define U16(n) n "\0"
#define U32(n) n "\0\0\0"
#define U64(n) n "\0\0\0\0\0\0\0"
#define PLACE U32("\1") "p" U32("\1") "t" U32("\2") U32("\3") "\1" U64("\4") U64("\5") "\1\0"
#define LOAD U32("\3") U16("\0") U16("\6") U16("\7") U64("\10") U64("\11")
#define TABLE(load) U64("\12") U64("\13") "\2\1" load U64("\14") U64("\15") U64("\16")

/* As the releases write them. */
static const char state_0_8[] = "\1" PLACE U32("\1") TABLE(LOAD);
static const char state_0_9[] =
    "\2" PLACE "\3" U64("\21") U64("\22") U64("\23") U32("\1") TABLE(LOAD "\1" U64("\24") U64("\25")) U64("\26");
static const char lane_0_8[] = "\1" U32("\3") "\0" U32("\1") "k" U32("\4") "\1" U32("\0");

START_TEST(the_state_of_each_release_is_read_and_written)
{
    bool is_new = _i == 1;
    struct weir_slice bytes = is_new ? weir_slice(state_0_9, sizeof(state_0_9) - 1) : weir_slice(state_0_8, sizeof(state_0_8) - 1);
    struct weir_cdc_state state = {.tables = weir_calloc(1, sizeof(*state.tables)), .ntables = 1};
    const struct weir_cdc_table *table = state.tables;
    struct weir_error err;
    state.tables[0] = (struct weir_cdc_table){.id = 012, .shape = 013};
    ck_assert_int_eq(weir__cdc_state_decode(&state, bytes, true, &err), WEIR_OK);
    ck_assert(state.place.gaps == 2 && state.place.transaction == 4 && state.place.changes == 5 && state.place.is_ahead);
    ck_assert(table->life.state == WEIR_LIFE_READING && table->load.nranges == 7 && table->load.high == 011 && table->reload_heard == 016);
    ck_assert_int_eq(state.place.past, is_new ? WEIR_CDC_PAST_REWOUND : WEIR_CDC_PAST_OWN);
    ck_assert_uint_eq(state.descent.pieces, is_new ? 023 : 0);
    ck_assert_uint_eq(table->load.mark, is_new ? 025 : 0);
    ck_assert_uint_eq(table->fingerprint.stamp, is_new ? 026 : 0);

    struct weir_buf written = {0};
    weir__cdc_state_encode(&state, is_new ? WEIR_LEVEL_0_9 : WEIR_LEVEL_0_8, &written);
    ck_assert(weir_slice_eq(weir_buf_slice(&written), bytes));
    while (bytes.len-- > 0) {
        ck_assert_int_eq(weir__cdc_state_decode(&state, bytes, true, &err), WEIR_CORRUPT);
    }
    weir_buf_fini(&written);
    weir__cdc_state_fini(&state);
}
END_TEST

/* The table is WAITING. Its pause's reason, its rejections and two flags precede the members of version 4. */
#define TABLE_0_13(is_held, former) \
    "\4" PLACE "\3" U64("\21") U64("\22") U64("\23") U32("\0") U32("\1") U64("\12") U64("\13") "\1\1" LOAD "\1" U64("\24") U64("\25") \
        U64("\14") U64("\15") U64("\16") U64("\26") U32("\3") "gap" U64("\27") "\0\1" is_held "\1\0" former
static const char held_0_13[] = TABLE_0_13("\1", U64("\0") U64("\0") U64("\0"));
static const char altered_0_13[] = TABLE_0_13("\0", U64("\31") U64("\32") U64("\33"));

START_TEST(a_held_and_an_altered_table_of_0_13_are_read_and_written) /* CDC-17, CDC-20 */
{
    bool is_held = _i == 0;
    struct weir_slice bytes = weir_slice(is_held ? held_0_13 : altered_0_13, sizeof(held_0_13) - 1);
    struct weir_cdc_state state = {.tables = weir_calloc(1, sizeof(*state.tables)), .ntables = 1};
    const struct weir_cdc_table *table = state.tables;
    struct weir_buf written = {0};
    struct weir_error err;
    state.tables[0] = (struct weir_cdc_table){.id = 012, .shape = 013};
    ck_assert_int_eq(weir__cdc_state_decode(&state, bytes, true, &err), WEIR_OK);
    ck_assert(table->life.state == (is_held ? WEIR_LIFE_HELD : WEIR_LIFE_DUE) && table->life.baseline == WEIR_BASELINE_LOST);
    ck_assert_str_eq(table->life.pause_reason, "gap");
    ck_assert_uint_eq(table->life.former.fingerprint.mark, is_held ? 0 : 033);
    weir__cdc_state_encode(&state, WEIR_LEVEL_0_13, &written);
    ck_assert(weir_slice_eq(weir_buf_slice(&written), bytes));
    weir_buf_fini(&written);
    weir__cdc_state_fini(&state);
}
END_TEST

START_TEST(a_lane_keeps_the_place_in_each_range)
{
    struct weir_cdc_lane lane = {0};
    struct weir_error err;
    ck_assert_int_eq(weir__cdc_lane_decode(&lane, weir_slice(lane_0_8, sizeof(lane_0_8) - 1), &err), WEIR_OK);
    ck_assert(!weir__cdc_lane_find(&lane, 3)->is_finished && weir_slice_eq_str(weir_buf_slice(&weir__cdc_lane_find(&lane, 3)->after), "k"));
    ck_assert(weir__cdc_lane_find(&lane, 4)->is_finished);
    weir__cdc_lane_fini(&lane);
}
END_TEST

/* A checkpoint of 0.8.0 may have a load for each member, but none of them has parts. The source adds 1 kB of text. */
START_TEST(the_most_loads_fit_a_note)
{
    uint32_t count = _i == 0 ? WEIR_CDC_LOADS_MAX : WEIR_MERGE_MEMBERS_MAX;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_cdc_note read, note = {.loads = weir_arena_zalloc(arena, count * sizeof(*note.loads)),
                                       .finished = weir_arena_zalloc(arena, count * sizeof(*note.finished)),
                                       .nloads = count,
                                       .nfinished = count};
    for (uint32_t i = 0; _i == 0 && i < count; i++) {
        note.loads[i].mark = i + 1;
    }
    struct weir_buf bytes = {0};
    weir__cdc_note_encode(&note, WEIR_LEVEL_0_9, &bytes);
    ck_assert_uint_le(bytes.len + 1024, WEIR_NOTE_BYTES_MAX);
    ck_assert(weir__cdc_note_decode(weir_buf_slice(&bytes), arena, &read));
    ck_assert(read.nloads == count && read.loads[count - 1].mark == note.loads[count - 1].mark);
    weir_buf_fini(&bytes);
    weir_arena_destroy(arena);
}
END_TEST

/* Encodes the state, and restores it into a release in which its only table has this shape. */
static void release(struct weir_cdc_state *state, uint64_t shape)
{
    struct weir_buf bytes = {0};
    struct weir_error err;
    weir__cdc_state_encode(state, WEIR_LEVEL_0_13, &bytes);
    state->tables[0] = (struct weir_cdc_table){.id = 1, .shape = shape};
    ck_assert_int_eq(weir__cdc_state_decode(state, weir_buf_slice(&bytes), true, &err), WEIR_OK);
    weir_buf_fini(&bytes);
}

START_TEST(the_former_shape_outlasts_releases_that_never_open_the_log) /* CDC-17 */
{
    struct weir_cdc_state state = {.tables = weir_calloc(1, sizeof(*state.tables)), .ntables = 1};
    const struct weir_cdc_table *table = state.tables;
    state.tables[0] = (struct weir_cdc_table){.id = 1, .shape = 10, .fingerprint = {.hash = 7, .mark = 8}};
    weir__cdc_life_empty(&state.tables[0].life);
    release(&state, 11);
    release(&state, 11);
    release(&state, 12);
    ck_assert_int_eq(table->life.state, WEIR_LIFE_DUE);
    ck_assert(table->life.former.shape == 10 && table->life.former.fingerprint.hash == 7 && table->life.former.fingerprint.mark == 8);
    weir__cdc_state_fini(&state);
}
END_TEST

Suite *cdc_state_suite(void);
Suite *cdc_state_suite(void)
{
    Suite *suite = suite_create("cdc_state");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, the_state_of_each_release_is_read_and_written, 0, 2);
    tcase_add_loop_test(tc, a_held_and_an_altered_table_of_0_13_are_read_and_written, 0, 2);
    tcase_add_test(tc, a_lane_keeps_the_place_in_each_range);
    tcase_add_loop_test(tc, the_most_loads_fit_a_note, 0, 2);
    tcase_add_test(tc, the_former_shape_outlasts_releases_that_never_open_the_log);
    suite_add_tcase(suite, tc);
    return suite;
}
