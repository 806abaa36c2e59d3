#include "taskmanager/io/exactly_once/sink_marks.h"

#include <check.h>

enum { VERTEX = 3 };

static struct weir__marks marks;

static void tear_down(void)
{
    weir__marks_fini(&marks);
}

/* Checkpoint n ends at record 10 * n. */
static void prepare(uint64_t first, uint64_t last)
{
    for (uint64_t checkpoint = first; checkpoint <= last; checkpoint++) {
        weir__marks_add(&marks, (struct weir__period_end){checkpoint, 10 * checkpoint});
    }
}

struct heard {
    enum weir__marks_event event;
    uint64_t checkpoint, newest, marked; /* of the event, of the news, and of their mark */
    enum weir_wholeness wholeness;
};

static bool hear(struct heard heard)
{
    struct weir_news news = {.checkpoint = heard.newest, .wholeness = heard.wholeness};
    weir_news_add_note(&news, (struct weir_source_note){.position = weir_slice_str("newest")});
    weir_news_add_mark(&news, (struct weir_sink_mark){
                                  .vertex = VERTEX, .checkpoint = heard.marked, .is_whole = true, .position = weir_slice_str("marked")});
    bool has_moved = weir__marks_hear(&marks, (struct weir__marks_notice){heard.event, heard.checkpoint, &news, VERTEX});
    weir_news_fini(&news);
    return has_moved;
}

START_TEST(a_mark_counts_once_its_checkpoint_is_known_to_be_committed)
{
    uint64_t end = 0;
    prepare(1, 4);
    ck_assert(hear((struct heard){WEIR__MARKS_COMMITTED, 1, 2, 2, WEIR_WHOLE})); /* the news are ahead of the commit */
    ck_assert_uint_eq(marks.marked.checkpoint, 0);
    ck_assert_int_eq(weir__marks_find(&marks, 2, &end), WEIR_AGAIN);
    ck_assert(hear((struct heard){WEIR__MARKS_COMMITTED, 3, 3, 2, WEIR_WHOLE_NOT})); /* the commit of 2 was missed */
    ck_assert_uint_eq(marks.marked.end, 20);
    ck_assert(marks.is_whole);
    ck_assert_str_eq(marks.position, "marked");
    ck_assert(!hear((struct heard){WEIR__MARKS_COMMITTED, 3, 3, 1, WEIR_WHOLE}));
    ck_assert(!hear((struct heard){WEIR__MARKS_COMMITTED, 9, 9, 9, WEIR_WHOLE})); /* a successor's checkpoint */
    weir__marks_forget(&marks, 2);
    ck_assert_int_eq(weir__marks_find(&marks, 1, &end), WEIR_NOT_FOUND);
    ck_assert_int_eq(weir__marks_find(&marks, 2, &end), WEIR_OK);
    ck_assert_uint_eq(end, 20);
}
END_TEST

START_TEST(a_restored_checkpoint_is_marked_only_if_it_is_whole)
{
    enum weir_wholeness wholeness = (enum weir_wholeness)_i;
    prepare(7, 7);
    ck_assert(hear((struct heard){WEIR__MARKS_RESTORED, 7, 7, 5, wholeness}));
    ck_assert_uint_eq(marks.marked.checkpoint, wholeness == WEIR_WHOLE ? 7 : 0);
    ck_assert(hear((struct heard){WEIR__MARKS_ENDED, 0, 7, 5, wholeness}) == (wholeness != WEIR_WHOLE));
    ck_assert_uint_eq(marks.marked.end, 70);
    ck_assert(marks.is_whole == (wholeness == WEIR_WHOLE));
    ck_assert_str_eq(marks.position, "newest");
}
END_TEST

START_TEST(a_checkpoint_without_news_is_not_whole)
{
    prepare(1, 3);
    ck_assert(hear((struct heard){WEIR__MARKS_COMMITTED, 2, 1, 1, WEIR_WHOLE}));
    ck_assert(hear((struct heard){WEIR__MARKS_ENDED, 0, 1, 1, WEIR_WHOLE}));
    ck_assert_uint_eq(marks.marked.checkpoint, 2);
    ck_assert(!marks.is_whole);
    ck_assert_str_eq(marks.position, "");
}
END_TEST

START_TEST(a_job_without_checkpoints_has_one_whole_mark_at_its_end)
{
    prepare(1, 1);
    ck_assert(weir__marks_hear(&marks, (struct weir__marks_notice){.event = WEIR__MARKS_COMMITTED, .checkpoint = 1}));
    ck_assert_uint_eq(marks.marked.checkpoint, 0);
    ck_assert(weir__marks_hear(&marks, (struct weir__marks_notice){.event = WEIR__MARKS_ENDED}));
    ck_assert_uint_eq(marks.marked.checkpoint, 1);
    ck_assert(marks.is_whole);
}
END_TEST

START_TEST(only_marked_records_make_a_log_full)
{
    struct weir__sink_book book = {.by_marks = true};
    for (uint32_t checkpoint = 1; checkpoint <= 2; checkpoint++) {
        weir__sink_book_append(&book, 10, 100);
        weir__sink_book_seal(&book, checkpoint, 100, 0);
        weir__sink_book_prepared(&book, checkpoint);
        ck_assert(weir__sink_book_commit(&book, checkpoint));
    }
    ck_assert(!weir__sink_book_full(&book, 150));
    ck_assert_uint_eq(weir__sink_book_unmarked_bytes(&book), 200);
    book.marked = 10;
    ck_assert(weir__sink_book_full(&book, 150));
    ck_assert_uint_eq(weir__sink_book_unmarked_bytes(&book), 100);
    weir__sink_book_fini(&book);
}
END_TEST

Suite *sink_marks_suite(void);
Suite *sink_marks_suite(void)
{
    Suite *suite = suite_create("sink_marks");
    TCase *tc = tcase_create("all");
    tcase_add_checked_fixture(tc, NULL, tear_down);
    tcase_add_test(tc, a_mark_counts_once_its_checkpoint_is_known_to_be_committed);
    tcase_add_loop_test(tc, a_restored_checkpoint_is_marked_only_if_it_is_whole, WEIR_WHOLE, WEIR_WHOLE_NOT + 1);
    tcase_add_test(tc, a_checkpoint_without_news_is_not_whole);
    tcase_add_test(tc, a_job_without_checkpoints_has_one_whole_mark_at_its_end);
    tcase_add_test(tc, only_marked_records_make_a_log_full);
    suite_add_tcase(suite, tc);
    return suite;
}
