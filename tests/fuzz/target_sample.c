/* TASK_SAMPLE and its answer. What is decoded can be shown as JSON, and is decoded again when it was written. */
#include "common/json/json.h"
#include "proto/sample_codec.h"
#include "tests/fuzz/fuzz.h"

#include <math.h>

static void assert_text(const char *text)
{
    weir_assert(weir_utf8_valid(weir_slice_str(text)));
}

static void check_task(const struct weir_sampled_task *task)
{
    const struct weir_task_rates *rates = &task->rates;
    weir_assert(isfinite(rates->records_in + rates->records_out + rates->bytes_in + rates->bytes_out + rates->late + rates->skipped));
    weir_assert(rates->busy + rates->connector + rates->backpressured + rates->idle <= 4);
    weir_assert(task->sample.nsplits <= WEIR_SAMPLE_SPLITS_MAX && task->sample.nkey_groups <= WEIR_SAMPLE_KEY_GROUPS_MAX);
    for (uint32_t i = 0; i < task->sample.nsplits; i++) {
        assert_text(task->sample.splits[i].name);
    }
}

static void run(void *state, struct weir_slice input)
{
    struct weir_arena *arena = state;
    struct weir_sample_message message, again;
    struct weir_sample_reply reply;
    struct weir_error err;
    weir_arena_reset(arena);
    weir_assert(weir_sample_reply_decode(input, &reply, &err) != WEIR_OK || weir_sample_interval_ms(reply.window_ms) > 0);
    if (weir_sample_decode(input, arena, &message, &err) != WEIR_OK) {
        return;
    }
    struct weir_buf body = {0};
    struct weir_rejected rejected = {0};
    for (uint32_t i = 0; i < message.ntasks; i++) {
        check_task(&message.tasks[i]);
        weir_sample_put_task(&message.tasks[i], &body);
    }
    for (uint32_t i = 0; i < message.nrejected; i++) {
        assert_text(message.rejected[i].record.table);
        assert_text(message.rejected[i].record.position);
        assert_text(message.rejected[i].record.reason);
        weir_rejected_merge(&rejected, &message.rejected[i].record);
    }
    weir_sample_put_rejected("job", &rejected, &body);
    weir_sample_put_process(&message.process, &body);
    weir_assert(weir_sample_decode(weir_buf_slice(&body), arena, &again, &err) == WEIR_OK);
    weir_assert(again.ntasks == message.ntasks && again.nrejected == weir_rejected_count(&rejected));
    weir_rejected_fini(&rejected);
    weir_buf_fini(&body);
}

static void seed(void *state, weir_fuzz_seed_fn *add, void *ctx)
{
    (void)state;
    static const struct weir_split_sample split = {"vehicles [3]", 5, 9, 0, 1000, 11, 2, true, 0};
    static const struct weir_function_sample function = {"score", 19, 20, 21, 22, 0.5F};
    static const struct weir_sampled_task task = {
        "job", 1, 2, 3, {true, 1, 2, 3, 4, 5, 6, 7, 8, 0.1F, 0.2F, 0.3F, 0.4F},
        {7, {1, 2, 3, 4}, {8, 9, 10, 11}, true, 12, 13, {{100, 0.5F}}, 1, 14, {.text = "key"}, &split, 1, 40,
         {{"vehicles [3]", 15}, {"vehicles [3]", 16}, 17, 18}, {.paused_splits = 19}, &function, 1, {(const uint8_t *)"metrics", 7}}};
    struct weir_rejected rejected = {0};
    struct weir_buf body = {0};
    weir_rejected_add(&rejected, &(struct weir_rejection){77, 2, false, "t", "line 1", "why", weir_slice_str("{")});
    weir_sample_put_sender("tm-1", 1, &body);
    weir_sample_put_process(&(struct weir_process_sample){true, 1, 0.5F, 2, 3, 4, {5, 6, 7, 8}, 9}, &body);
    weir_sample_put_task(&task, &body);
    weir_sample_put_rejected("job", &rejected, &body);
    add(ctx, weir_buf_slice(&body));
    weir_buf_fini(&body);
    weir_rejected_fini(&rejected);
}

static void *create(void)
{
    return weir_arena_create(0);
}

static void destroy(void *state)
{
    weir_arena_destroy(state);
}

const struct weir_fuzz_target weir_fuzz_sample = {.name = "sample", .create = create, .run = run, .destroy = destroy, .seed = seed};
