#include "common/plan/ckpt_news.h"

#include <check.h>
#include <stdio.h>

enum { SOURCE = 0, SINK = 2, INTERVAL_MS = 5000 };

struct step {
    int64_t began_ms;
    enum weir_wholeness wholeness;
    bool is_short_of_room, must_publish, follows_discard, is_paused;
    uint64_t marked; /* expected */
    bool is_whole;   /* expected */
};

/* Makes *news those of the next checkpoint of a job with two subtasks at the source and two at the sink. */
static void commit(struct weir_news *news, const struct step *step)
{
    uint64_t checkpoint = news->checkpoint + 1;
    char position[32];
    (void)snprintf(position, sizeof(position), "at %llu", (unsigned long long)checkpoint);
    struct weir_news sum = {0};
    for (uint32_t subtask = 0; subtask < 2; subtask++) {
        struct weir_news part = {.wholeness = subtask == 0 ? step->wholeness : WEIR_WHOLE};
        weir_news_add_note(&part, (struct weir_source_note){SOURCE, subtask, weir_slice_str(subtask == 0 ? "log" : "ranges"),
                                                            weir_slice_str(subtask == 0 ? position : "")});
        if (subtask == 0 && step->is_paused) {
            weir_news_add_mark(&sum, (struct weir_sink_mark){.vertex = SINK, .is_paused = true});
        }
        weir_news_add_mark(&part, (struct weir_sink_mark){.vertex = SINK,
                                                          .interval_ms = INTERVAL_MS,
                                                          .is_short_of_room = subtask == 1 && step->is_short_of_room});
        weir_news_add_part(&sum, &part);
        weir_news_fini(&part);
    }
    weir_news_close(
        &sum, news,
        (struct weir_news_occasion){checkpoint, step->began_ms, step->must_publish, news->checkpoint - (step->follows_discard ? 1 : 0)});
    weir_news_fini(news);
    *news = sum;
}

START_TEST(marks_move_by_the_rules)
{
    static const struct step steps[] = {
        {1000, WEIR_WHOLE_SOON, .marked = 0},
        {2000, WEIR_WHOLE_NOT, .marked = 2},
        {3000, WEIR_WHOLE_NOT, .marked = 2},
        {7000, WEIR_WHOLE_NOT, .marked = 4},
        {8000, WEIR_WHOLE, .marked = 5, .is_whole = true},
        {12999, WEIR_WHOLE, .marked = 5, .is_whole = true},
        {99000, WEIR_WHOLE_SOON, .marked = 5, .is_whole = true},
        {99100, WEIR_WHOLE_SOON, .is_short_of_room = true, .marked = 8},
        {99200, WEIR_WHOLE, .marked = 9, .is_whole = true},
        {99300, WEIR_WHOLE_SOON, .follows_discard = true, .marked = 0},
        {99400, WEIR_WHOLE, .marked = 11, .is_whole = true},
        {500, WEIR_WHOLE, .marked = 12, .is_whole = true},
        {600, WEIR_WHOLE_SOON, .must_publish = true, .marked = 13},
        {700, WEIR_WHOLE, .is_paused = true, .marked = 13},
        {5600, WEIR_WHOLE, .is_paused = true, .marked = 15},
        {5700, WEIR_WHOLE, .marked = 16, .is_whole = true},
    };
    struct weir_news news = {0};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        commit(&news, &steps[i]);
        const struct weir_sink_mark *mark = weir_news_mark(&news, SINK);
        char position[32];
        (void)snprintf(position, sizeof(position), "at %llu", (unsigned long long)steps[i].marked);
        ck_assert_msg(mark->checkpoint == steps[i].marked && mark->is_whole == steps[i].is_whole, "checkpoint %zu", i + 1);
        ck_assert(weir_slice_eq(mark->position, weir_slice_str(steps[i].marked != 0 ? position : "")));
        ck_assert_int_eq(news.wholeness, steps[i].wholeness);
        ck_assert_uint_eq(news.nmarks, 1);
    }
    weir_news_fini(&news);
}
END_TEST

START_TEST(each_subtask_has_its_own_note)
{
    struct weir_news news = {0};
    ck_assert(!weir_news_has_readers(&news));
    commit(&news, &(struct step){0});
    ck_assert(weir_news_has_readers(&news));
    ck_assert(weir_slice_eq(weir_news_note(&news, SOURCE, 0)->data, weir_slice_str("log")));
    ck_assert(weir_slice_eq(weir_news_note(&news, SOURCE, 1)->data, weir_slice_str("ranges")));
    ck_assert_ptr_null(weir_news_note(&news, SINK, 0));
    weir_news_add_note(&news, (struct weir_source_note){.vertex = 1, .position = weir_slice_str("0/16")});
    ck_assert(weir_slice_eq(weir_news_position(&news, news.arena), weir_slice_str("at 1; 0/16")));
    weir_news_fini(&news);
}
END_TEST

START_TEST(the_newest_reload_of_each_table_is_repeated)
{
    static const char *const requests[] = {"request1a", "request2b", "request3a"};
    struct weir_news before = {0};
    for (size_t i = 0; i < 4; i++) {
        struct weir_news sum = {0};
        if (i < 3) {
            weir_news_add_note(&sum, (struct weir_source_note){.subtask = WEIR_NOTE_OF_RELOAD, .data = weir_slice_str(requests[i])});
        }
        weir_news_close(&sum, &before, (struct weir_news_occasion){.checkpoint = i + 1});
        weir_news_fini(&before);
        before = sum;
    }
    ck_assert_uint_eq(before.nnotes, 2);
    ck_assert(weir_slice_eq_str(before.notes[0].data, requests[2]) && weir_slice_eq_str(before.notes[1].data, requests[1]));
    weir_news_fini(&before);
}
END_TEST

Suite *ckpt_news_suite(void);
Suite *ckpt_news_suite(void)
{
    Suite *suite = suite_create("ckpt_news");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, marks_move_by_the_rules);
    tcase_add_test(tc, each_subtask_has_its_own_note);
    tcase_add_test(tc, the_newest_reload_of_each_table_is_repeated);
    suite_add_tcase(suite, tc);
    return suite;
}
