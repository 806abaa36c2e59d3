#include "proto/books.h"

#include <check.h>
#include <stdio.h>

static const struct weir_tally rows = {.rows = 10, .digest = 77};

/* The parts of a job in which vertex 0 reads one split and sends its rows to vertex 1. */
struct parts {
    struct weir_step_books source, sent, sink;
    uint32_t attempt;
    uint64_t restored;
};

static struct parts whole_parts(void)
{
    return (struct parts){.source = {.vertex = 0, .read = rows, .of_splits = rows, .begun = {1, 5}, .held = {1, 5}}, .sent = {.vertex = 1, .sent = rows},
                          .sink = {.vertex = 1, .received = rows, .written = rows}, .attempt = 1};
}

/* Makes *books those of the next checkpoint, by way of their bytes. */
static void commit(struct weir_books *books, struct parts parts)
{
    struct weir_books sum = {.checkpoint = books->checkpoint + 1, .attempt = parts.attempt};
    const struct weir_step_books steps[] = {parts.sink, parts.source, parts.sent};
    for (size_t i = 0; i < sizeof(steps) / sizeof(steps[0]); i++) {
        struct weir_books part = {.attempt = parts.attempt, .restored = parts.restored};
        weir_books_add_step(&part, &steps[i]);
        weir_books_add_part(&sum, &part, books);
        weir_books_fini(&part);
    }
    weir_books_close(&sum, books);
    struct weir_buf bytes = {0};
    struct weir_error err;
    weir_books_encode(&sum, &bytes);
    weir_books_fini(books);
    ck_assert_int_eq(weir_books_decode(weir_buf_slice(&bytes), books, &err), WEIR_OK);
    weir_books_fini(&sum);
    weir_buf_fini(&bytes);
}

START_TEST(whole_books_balance_across_a_restart)
{
    struct weir_books books = {0};
    struct parts parts = whole_parts();
    commit(&books, parts);
    commit(&books, parts);
    parts.attempt = 2;
    parts.restored = 2;
    commit(&books, parts);
    commit(&books, parts);
    ck_assert(books.checkpoint == 4 && books.unbalanced_since == 0 && books.nsteps == 2);
    ck_assert(weir_tally_equal(books.steps[0].read, rows) && weir_tally_equal(books.steps[1].written, rows));
    weir_books_fini(&books);
}
END_TEST

enum { LOST_ROW, DOUBLED_ROW, CHANGED_ROW, SPLIT_TWICE, UNREAD_SPLIT_DROPPED, OLD_CHECKPOINT, NO_CHECKPOINT, FAULTS };

START_TEST(a_fault_is_found_and_never_forgotten)
{
    struct weir_books books = {0};
    struct parts parts = whole_parts();
    commit(&books, parts);
    commit(&books, parts);
    parts.sink.received.rows += (uint64_t)((_i == DOUBLED_ROW) - (_i == LOST_ROW));
    parts.sink.received.digest += _i == CHANGED_ROW;
    parts.source.of_splits.rows *= _i == SPLIT_TWICE ? 2 : 1;
    parts.source.begun.rows += _i == UNREAD_SPLIT_DROPPED;
    parts.attempt += _i == OLD_CHECKPOINT || _i == NO_CHECKPOINT;
    parts.restored = _i == OLD_CHECKPOINT;
    commit(&books, parts);
    ck_assert_uint_eq(books.unbalanced_since, 3);
    commit(&books, whole_parts());
    ck_assert_uint_eq(books.unbalanced_since, 3);
    ck_assert_uint_eq(books.passed_over, parts.attempt > 1 ? 2 : 0);
    weir_books_fini(&books);
}
END_TEST

START_TEST(a_source_with_many_splits_leaves_room_for_another)
{
    struct weir_books books = {0};
    for (uint32_t i = 1000; i-- > 0;) {
        char name[20];
        (void)snprintf(name, sizeof(name), "topic [%u]", i);
        weir_books_add_split(&books, &(struct weir_split_books){.vertex = i == 999, .key = weir_slice_str(name), .to = i});
    }
    weir_books_trim(&books, WEIR_BOOKS_SPLITS_MAX);
    ck_assert_uint_eq(books.nsplits, WEIR_BOOKS_SPLITS_MAX / 2 + 1);
    for (size_t i = 0; i < books.nsplits; i++) {
        ck_assert_int_eq(books.splits[i].to, i + 1 < books.nsplits ? (int64_t)i : 999);
    }
    weir_books_fini(&books);
}
END_TEST

START_TEST(steps_out_of_order_are_corrupt)
{
    struct weir_books books;
    struct weir_error err;
    ck_assert_int_eq(weir_books_decode(weir_slice_str("\x32\x02\x08\x02\x32\x02\x08\x01"), &books, &err), WEIR_CORRUPT);
    ck_assert_uint_eq(books.nsteps, 0);
}
END_TEST

START_TEST(news_travel_with_the_books)
{
    struct weir_books part = {.news.wholeness = WEIR_WHOLE_NOT}, sum = {0}, none = {0}, read;
    weir_news_add_note(&part.news, (struct weir_source_note){3, 1, weir_slice_str("data"), weir_slice_str("0/16")});
    weir_news_add_mark(&part.news, (struct weir_sink_mark){.vertex = 4, .interval_ms = 60000, .is_short_of_room = true});
    weir_books_add_part(&sum, &part, &none);
    weir_news_close(&sum.news, &none.news, (struct weir_news_occasion){.checkpoint = 7, .began_ms = 1234});
    struct weir_buf bytes = {0};
    struct weir_error err;
    weir_books_encode(&sum, &bytes);
    ck_assert_int_eq(weir_books_decode(weir_buf_slice(&bytes), &read, &err), WEIR_OK);
    const struct weir_sink_mark *mark = weir_news_mark(&read.news, 4);
    ck_assert(read.news.checkpoint == 7 && read.news.wholeness == WEIR_WHOLE_NOT);
    ck_assert(weir_slice_eq(weir_news_note(&read.news, 3, 1)->data, weir_slice_str("data")));
    ck_assert(mark->checkpoint == 7 && mark->began_ms == 1234 && mark->interval_ms == 60000 && mark->is_short_of_room && !mark->is_whole);
    ck_assert(weir_slice_eq(mark->position, weir_slice_str("0/16")));
    weir_books_fini(&part);
    weir_books_fini(&sum);
    weir_books_fini(&read);
    weir_buf_fini(&bytes);
    ck_assert_int_eq(weir_books_decode(weir_slice_str("\x42\x02\x10\x03"), &read, &err), WEIR_CORRUPT);
}
END_TEST

Suite *books_suite(void);
Suite *books_suite(void)
{
    Suite *suite = suite_create("books");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, whole_books_balance_across_a_restart);
    tcase_add_loop_test(tc, a_fault_is_found_and_never_forgotten, 0, FAULTS);
    tcase_add_test(tc, a_source_with_many_splits_leaves_room_for_another);
    tcase_add_test(tc, steps_out_of_order_are_corrupt);
    tcase_add_test(tc, news_travel_with_the_books);
    suite_add_tcase(suite, tc);
    return suite;
}
