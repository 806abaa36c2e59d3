/*
 * What a task tells of itself beyond its counters. The task's thread copies it to the task's board a few
 * times a second, and the TaskManager's thread reads it there. Nothing else takes the board's lock.
 */
#include "common/plan/hosted_vertex.h"
#include "taskmanager/operators/user/hosted_progress.h"
#include "taskmanager/task/task_private.h"

enum { PUBLISH_INTERVAL_NS = 250000000 };

static bool has_full_output(const struct weir_task *task)
{
    return task->writer != NULL && (weir_writer_was_full(task->writer) || weir_writer_is_paused(task->writer));
}

/* A full output also fills the backlogs in front of it, so it is looked at before them. */
static enum weir_spent reason_to_wait(const struct weir_task *task, enum weir_task_wait wait)
{
    if (task->phase != WEIR_TASK_PHASE_RUNNING || task->failing || weir_fence_closed(task->spec.env.fence)) {
        return WEIR_SPENT_IDLE;
    }
    if (weir_chain_waits_for_sink(task->chain)) {
        return WEIR_SPENT_CONNECTOR;
    }
    if (wait == WEIR_TASK_BLOCKED && has_full_output(task)) {
        return WEIR_SPENT_BACKPRESSURED;
    }
    struct weir_chain_backlog backlog = weir_chain_backlog(task->chain);
    bool has_hosted_source = weir_hosted_source_in(task->vertex) != WEIR_HOSTED_NO_SOURCE; /* its backlog is open while it waits for input */
    if (backlog.fill >= WEIR_BACKLOG_FULL || (task->end_pushed && backlog.awaits_end && !has_hosted_source)) {
        return WEIR_SPENT_CONNECTOR;
    }
    if (task->source != NULL && !task->end_pushed && weir_source_op_is_held_up(task->source)) {
        /* The rows that fill the job's memory wait in the task's sink, or else downstream. */
        return weir_chain_sink(task->chain) != NULL ? WEIR_SPENT_CONNECTOR : WEIR_SPENT_BACKPRESSURED;
    }
    return weir_chain_clear(task->chain) ? WEIR_SPENT_IDLE : WEIR_SPENT_BUSY; /* an operator's own files are its work */
}

void weir__task_note_wait(struct weir_task *task, enum weir_task_wait wait)
{
    enum weir_spent next = wait == WEIR_TASK_RAN    ? WEIR_SPENT_BUSY
                           : wait == WEIR_TASK_OVER ? WEIR_SPENT_NOTHING
                                                    : reason_to_wait(task, wait);
    if (next == WEIR_SPENT_BACKPRESSURED && task->writer != NULL) {
        task->has_fullest |= weir_writer_fullest(task->writer, &task->fullest_vertex, &task->fullest_subtask);
    }
    task->stepped_ns = weir_clock_mono_ns(task->spec.env.clock);
    weir_task_times_switch(&task->counts.times, next, task->stepped_ns);
}

struct weir_barrier_wait weir__task_barrier_wait(const struct weir_task *task, int64_t now_ms)
{
    struct weir_barrier_wait wait = {0};
    if (task->gate != NULL && weir_gate_awaited_sender(task->gate, &wait.from_vertex, &wait.from_subtask)) {
        wait.checkpoint_id = weir_gate_aligning(task->gate);
        wait.waited_ms = wait.checkpoint_id == task->aligning ? now_ms - task->aligning_since_ms : 0;
    }
    return wait;
}

void weir__task_publish_rejected(struct weir_task *task)
{
    if (task->rejected.added > 0) {
        weir_mutex_lock(&task->board.mutex);
        weir_rejected_move(&task->board.rejected, &task->rejected);
        weir_mutex_unlock(&task->board.mutex);
    }
}

static void copy_program_metrics(struct weir_task *task, struct weir_buf *out)
{
    weir_buf_clear(out);
    for (uint32_t i = 0; task->chain != NULL && i < task->vertex->nops; i++) {
        if (weir_hosted_of(task->vertex->ops[i]) == NULL) {
            continue;
        }
        const struct weir_buf *metrics = &weir_hosted_progress_of(weir_chain_op(task->chain, is_source(task) ? i - 1 : i))->metrics;
        if (out->len + metrics->len <= WEIR_SAMPLE_METRICS_BYTES_MAX) {
            weir_buf_put_slice(out, weir_buf_slice(metrics));
        }
    }
}

int64_t weir_task_publish(struct weir_task *task)
{
    if (task->phase != WEIR_TASK_PHASE_RUNNING) {
        return -1;
    }
    if (task->stepped_ns < task->publish_due_ns) {
        return PUBLISH_INTERVAL_NS / 1000000 + 1; /* a whole interval, so that a task that wakes regularly needs no extra wake-up */
    }
    task->publish_due_ns = task->stepped_ns + PUBLISH_INTERVAL_NS;
    int64_t now_ms = task->stepped_ns / 1000000;
    struct weir_split_sample splits[WEIR_SAMPLE_SPLITS_MAX];
    struct weir_task_sample sample = {.barrier = weir__task_barrier_wait(task, now_ms),
                                      .has_fullest = task->has_fullest,
                                      .fullest_vertex = task->fullest_vertex,
                                      .fullest_subtask = task->fullest_subtask};
    if (task->writer != NULL) {
        weir_writer_sample_key_groups(task->writer, &sample);
    }
    for (uint32_t i = 0; i < task->nmuxes; i++) {
        weir_mux_complete_sample(task->muxes[i], &sample);
    }
    if (task->source != NULL) {
        sample.nsplits = weir_source_op_sample_splits(task->source, now_ms, splits, WEIR_SAMPLE_SPLITS_MAX);
        sample.splits_total = weir_source_op_split_count(task->source);
        weir_source_op_sample_ahead(task->source, &sample.ahead);
        sample.alignment = weir_source_op_sample_alignment(task->source, now_ms);
    }
    weir__task_publish_rejected(task);

    struct task_board *board = &task->board;
    weir_mutex_lock(&board->mutex);
    board->sample = sample;
    board->at_ms = now_ms;
    copy_program_metrics(task, &board->program_metrics);
    weir_buf_clear(&board->splits);
    weir_buf_put(&board->splits, splits, sample.nsplits * sizeof(splits[0]));
    weir_mutex_unlock(&board->mutex);
    return -1;
}

void weir_task_read_sample(struct weir_task *task, struct weir_arena *arena, struct weir_task_sample *out_sample)
{
    struct task_board *board = &task->board;
    weir_mutex_lock(&board->mutex);
    *out_sample = board->sample;
    out_sample->records_refused = board->rejected.refused;
    struct weir_split_sample *splits = weir_arena_alloc(arena, board->splits.len);
    if (board->splits.len > 0) {
        memcpy(splits, board->splits.data, board->splits.len);
    }
    size_t bytes = board->program_metrics.len;
    if (bytes > 0) {
        out_sample->program_metrics = weir_slice(memcpy(weir_arena_alloc(arena, bytes), board->program_metrics.data, bytes), bytes);
    }
    int64_t age_ms = weir_clock_mono_ms(task->spec.env.clock) - board->at_ms;
    weir_mutex_unlock(&board->mutex);

    weir_task_hosts_sample(task->ctx.conn.hosts, arena, out_sample);
    out_sample->splits = splits;
    for (uint32_t i = 0; i < out_sample->nsplits; i++) {
        splits[i].silent_ms += age_ms;
    }
    out_sample->barrier.waited_ms += out_sample->barrier.checkpoint_id != 0 ? age_ms : 0;
}

void weir_task_read_rejected(struct weir_task *task, uint64_t *inout_seen, struct weir_rejected *into)
{
    const struct weir_rejected *list = &task->board.rejected;
    weir_mutex_lock(&task->board.mutex);
    for (uint32_t i = 0; i < weir_rejected_count(list); i++) {
        if (weir_rejected_at(list, i)->number > *inout_seen) {
            weir_rejected_merge(into, weir_rejected_at(list, i));
        }
    }
    *inout_seen = list->added;
    weir_mutex_unlock(&task->board.mutex);
}

void weir_task_write_newest_rows(struct weir_task *task, struct weir_buf *out)
{
    weir_newest_rows_write(task->ctx.newest_rows, out);
}
