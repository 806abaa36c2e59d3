/*
 * Ends the tasks of a job that has hosted chains, at the end of its input or at a stop. Flink's operators
 * may emit rows when they are notified of the last checkpoint, as a committer does for a global committer.
 * So each task sends a *final barrier* after that notification, and closes only when it has all of its
 * producers' final barriers. That barrier takes no snapshot.
 *
 * At a stop, native operators get no further rows. The job's drain publishes their output afterwards.
 */
#include "common/base/level.h"
#include "common/plan/hosted_vertex.h"
#include "taskmanager/task/task_private.h"

static void send_final_barrier(struct weir_task *task)
{
    if (task->writer != NULL && !task->has_sent_final_barrier) {
        weir_writer_broadcast(task->writer, (struct weir_element){.kind = WEIR_ELEMENT_BARRIER, .value = WEIR_FINAL_BARRIER});
        weir_writer_announce(task->writer);
    }
    task->has_sent_final_barrier = true;
}

static bool awaits_final_barrier(const struct weir_task *task)
{
    return task->gate != NULL && !task->has_final_barrier;
}

bool weir__task_pass_final_barrier(struct weir_task *task)
{
    if (!weir_hosted_in_job(task->spec.graph)) {
        return true;
    }
    bool is_agreed = task->spec.level >= WEIR_LEVEL_0_15;
    if (is_agreed && awaits_final_barrier(task)) {
        return false;
    }
    /* The level may have risen between the deployments of this task and of its consumers. */
    if (is_agreed || (task->spec.env.cluster_level != NULL && *task->spec.env.cluster_level >= WEIR_LEVEL_0_15)) {
        send_final_barrier(task);
    }
    return true;
}

/* --- stopping --- */

static enum weir_rc tell_chains(struct weir_task *task, enum weir_hosted_stop stop, struct weir_error *err)
{
    task->stop = stop;
    if (weir_hosted_in(task->vertex) == NULL) {
        return WEIR_OK;
    }
    for (uint32_t i = 0; i < task->vertex->nops; i++) {
        if (weir_hosted_of(task->vertex->ops[i]) != NULL) {
            weir_hosted_set_stop(weir_chain_op(task->chain, is_source(task) ? i - 1 : i), stop);
        }
    }
    return weir_chain_control(task->chain, WEIR_CHAIN_NOTIFY, (int64_t)task->begun, err);
}

static enum weir_rc take_input(struct weir_task *task, struct weir_error *err)
{
    struct weir_gate_event event;
    weir_gate_hold(task->gate, 0);
    if (weir_gate_poll(task->gate, &event, err) != WEIR_OK) {
        return err->rc;
    }
    if (event.kind == WEIR_GATE_BATCH && task->vertex->ops[0]->tag == WEIR_OP_HOSTED) {
        return weir_chain_batch_take(task->chain, event.input, event.batch, weir_clock_wall_ms(task->spec.env.clock), err);
    }
    if (event.kind == WEIR_GATE_BATCH) {
        weir_batch_unref(event.batch);
    }
    task->has_final_barrier = event.kind == WEIR_GATE_BARRIER && event.checkpoint == WEIR_FINAL_BARRIER;
    return event.kind == WEIR_GATE_NOTHING ? WEIR_AGAIN : WEIR_OK;
}

static enum weir_rc resume_chain(struct weir_task *task, struct weir_error *err)
{
    bool any = false;
    if (weir_chain_pump(task->chain, err) != WEIR_OK || weir_chain_upkeep(task->chain, &any, err) != WEIR_OK) {
        return err->rc;
    }
    return any || weir_chain_clear(task->chain) || weir_effort_step_is_over(&task->effort) ? WEIR_OK : WEIR_AGAIN;
}

static enum weir_rc advance_stop(struct weir_task *task, struct weir_error *err)
{
    if (weir_hosted_in(task->vertex) != NULL && !weir_chain_clear(task->chain)) {
        return resume_chain(task, err);
    }
    if (task->stop == WEIR_HOSTED_RUNS) {
        return tell_chains(task, WEIR_HOSTED_STOPS, err);
    }
    if (awaits_final_barrier(task)) {
        return take_input(task, err);
    }
    send_final_barrier(task);
    if (task->writer != NULL && !weir_writer_drained(task->writer)) {
        return WEIR_AGAIN;
    }
    return task->stop == WEIR_HOSTED_STOPS ? tell_chains(task, WEIR_HOSTED_CLOSES, err) : WEIR_END;
}

enum weir_rc weir__task_step_stop(struct weir_task *task, struct weir_error *err)
{
    task->effort.step_end = task->effort.spent + task->spec.step_effort;
    enum weir_rc rc = advance_stop(task, err);
    if (rc == WEIR_END) {
        task->counts.stopped = true;
    } else if (rc != WEIR_OK && rc != WEIR_AGAIN) {
        send_final_barrier(task); /* the consumers can still close */
    }
    return rc;
}
