#include "proto/sample_codec.h"

#include <check.h>
#include <math.h>

static enum weir_rc decode(const struct weir_buf *body, struct weir_arena *arena, struct weir_sample_message *out_message)
{
    struct weir_error err;
    return weir_sample_decode(weir_buf_slice(body), arena, out_message, &err);
}

START_TEST(parts_come_back_as_one_message)
{
    static const struct weir_split_sample splits[] = {{"größe [3]", 5, 9, 0, -7, 11, 2, true, 0}, {"cut \xc3", -1, -1, 0, INT64_MIN, 0, 0, false, 0}};
    static const struct weir_function_sample function = {"score", 19, 20, 21, 22, 0.5F};
    static const struct weir_sampled_task task = {
        "job", 1, 2, 3, {true, 1, 2, 3, 4, 5, 6, 7, 8, 0.1F, 0.2F, 0.3F, 0.4F},
        {7, {1, 2, 3, 4}, {8, 9, 10, 11}, true, 12, 13, {{100, 0.5F}, {3, 0.25F}}, 2, 14, {"22", 0.5F}, splits, 2, 40,
         {{"a [1]", 15}, {"b [2]", -16}, 17, 18}, {true, 19, 20, 21}, &function, 1, {(const uint8_t *)"metrics", 7}}};
    static const struct weir_process_sample process = {true, 1, 0.5F, 2, 3, 4, {5, 6, 7, 8}, 9};
    struct weir_rejected rejected = {0};
    weir_rejected_add(&rejected, &(struct weir_rejection){77, 2, true, "t", "line 1", "why", weir_slice("a\0\xff", 3)});
    struct weir_buf body = {0};
    weir_sample_put_task(&task, &body);
    weir_sample_put_process(&process, &body);
    weir_sample_put_rejected("other", &rejected, &body);
    weir_sample_put_task(&(struct weir_sampled_task){.job_id = "first"}, &body);
    weir_sample_put_sender("tm-1", 6, &body);

    struct weir_arena *arena = weir_arena_create(0);
    struct weir_sample_message message;
    ck_assert_int_eq(decode(&body, arena, &message), WEIR_OK);
    ck_assert_str_eq(message.tm_id, "tm-1");
    ck_assert(message.leader_epoch == 6 && message.ntasks == 2 && message.nrejected == 1);
    ck_assert(message.process.known && message.process.cpu_ms == 1 && message.process.resident_bytes == 2);
    ck_assert(message.process.disk_free_bytes == 3 && message.process.open_files == 4 && message.process.certificate_ends_ms == 9);
    ck_assert_mem_eq(&message.process.memory, &process.memory, sizeof(process.memory));
    const struct weir_sampled_task *back = &message.tasks[0];
    const struct weir_task_sample *sample = &back->sample;
    ck_assert(back->attempt == 1 && back->vertex == 2 && back->subtask == 3 && back->rates.known && !message.tasks[1].rates.known);
    ck_assert_mem_eq(&back->rates.records_in, &task.rates.records_in, 12 * sizeof(float));
    ck_assert_mem_eq(&sample->barrier, &task.sample.barrier, sizeof(sample->barrier));
    ck_assert_mem_eq(sample->key_groups, task.sample.key_groups, sizeof(sample->key_groups));
    ck_assert_int_eq(weir_slice_cmp(sample->program_metrics, weir_slice_str("metrics")), 0);
    ck_assert(sample->records_refused == 7 && sample->has_fullest && sample->fullest_vertex == 12 && sample->fullest_subtask == 13);
    ck_assert(sample->nkey_groups == 2 && sample->keyed_vertex == 14 && sample->nsplits == 2 && sample->splits_total == 40);
    ck_assert_mem_eq(&sample->splits[0], &splits[0], offsetof(struct weir_split_sample, holds_watermark) + 1);
    ck_assert_mem_eq(&sample->ahead, &task.sample.ahead, sizeof(sample->ahead));
    ck_assert(sample->alignment.is_held && sample->alignment.lead_ms == 19 && sample->alignment.paused_splits == 20);
    ck_assert_uint_eq(sample->alignment.checked_rows, 21);
    ck_assert_uint_eq(sample->nfunctions, 1);
    ck_assert_mem_eq(sample->functions, &function, offsetof(struct weir_function_sample, share) + sizeof(float));
    ck_assert_str_eq(sample->splits[1].name, "cut ?");
    ck_assert(sample->splits[1].position == -1 && sample->splits[1].event_time_ms == INT64_MIN);
    ck_assert_str_eq(message.rejected[0].job_id, "other");
    ck_assert_mem_eq(&message.rejected[0].record, weir_rejected_at(&rejected, 0), sizeof(struct weir_rejected_record));
    weir_arena_destroy(arena);
    weir_buf_fini(&body);
    weir_rejected_fini(&rejected);
}
END_TEST

START_TEST(numbers_and_sizes_are_bounded)
{
    const struct weir_sampled_task task = {.job_id = "", .rates = {.known = true, .records_in = NAN, .late = INFINITY, .busy = 3, .idle = -1}};
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_sample_message message;
    struct weir_buf body = {0};
    for (int i = 0; i < WEIR_SAMPLE_TASKS_MAX; i++) {
        weir_sample_put_task(&task, &body);
    }
    ck_assert_int_eq(decode(&body, arena, &message), WEIR_OK);
    const struct weir_task_rates *rates = &message.tasks[0].rates;
    ck_assert(isfinite(rates->late));
    ck_assert_float_eq(rates->records_in + rates->idle, 0);
    ck_assert_float_eq(rates->busy, 1);
    weir_sample_put_task(&task, &body);
    ck_assert_int_eq(decode(&body, arena, &message), WEIR_LIMIT);
    body.len = 5;
    ck_assert_int_eq(decode(&body, arena, &message), WEIR_CORRUPT);
    ck_assert(weir_sample_interval_ms(10000) == 2000 && weir_sample_interval_ms(1000) == 500 && weir_sample_interval_ms(0) > 0);
    weir_arena_destroy(arena);
    weir_buf_fini(&body);
}
END_TEST

Suite *sample_codec_suite(void);
Suite *sample_codec_suite(void)
{
    Suite *suite = suite_create("sample_codec");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, parts_come_back_as_one_message);
    tcase_add_test(tc, numbers_and_sizes_are_bounded);
    suite_add_tcase(suite, tc);
    return suite;
}
