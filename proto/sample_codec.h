/*
 * The message TASK_SAMPLE. It is written part by part, in any order, so that its writer can stop at a size.
 */
#ifndef WEIR_PROTO_SAMPLE_CODEC_H
#define WEIR_PROTO_SAMPLE_CODEC_H

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/base/error.h"
#include "common/plan/rejected.h"
#include "common/plan/samples.h"

/* Of one message. */
enum { WEIR_SAMPLE_BYTES_MAX = 1 << 20, WEIR_SAMPLE_TASKS_MAX = 4096, WEIR_SAMPLE_REJECTED_MAX = 16 * WEIR_REJECTED_RECORDS_MAX };

struct weir_sampled_task {
    const char *job_id;
    uint32_t attempt, vertex, subtask;
    struct weir_task_rates rates;
    struct weir_task_sample sample;
};

struct weir_sampled_rejection {
    const char *job_id;
    struct weir_rejected_record record;
};

struct weir_sample_message {
    const char *tm_id;
    uint64_t leader_epoch;
    struct weir_process_sample process;
    struct weir_sampled_task *tasks;
    uint32_t ntasks;
    struct weir_sampled_rejection *rejected;
    uint32_t nrejected;
};

/* Each appends a part of the message. */
void weir_sample_put_sender(const char *tm_id, uint64_t leader_epoch, struct weir_buf *out);
void weir_sample_put_process(const struct weir_process_sample *process, struct weir_buf *out);
void weir_sample_put_task(const struct weir_sampled_task *task, struct weir_buf *out);
void weir_sample_put_rejected(const char *job_id, const struct weir_rejected *list, struct weir_buf *out);

/* Everything is put into the arena. Whatever was sent, names and reasons are valid UTF-8, rates are
 * finite and not negative, and shares are at most 1. The numbers of vertices and subtasks are not
 * checked. CORRUPT; LIMIT. */
enum weir_rc weir_sample_decode(struct weir_slice bytes, struct weir_arena *arena, struct weir_sample_message *out_message,
                                struct weir_error *err) WEIR_CHECKED;

struct weir_sample_reply {
    uint64_t leader_epoch;
    uint32_t window_ms; /* that rates are to cover */
};

void weir_sample_reply_encode(struct weir_sample_reply reply, struct weir_buf *out);
enum weir_rc weir_sample_reply_decode(struct weir_slice bytes, struct weir_sample_reply *out_reply, struct weir_error *err) WEIR_CHECKED;

/* The time between two samples if rates cover window_ms. */
int64_t weir_sample_interval_ms(int64_t window_ms);

#endif
