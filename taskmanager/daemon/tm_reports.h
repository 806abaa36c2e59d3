/* Builds the parts of the messages in which a TaskManager reports its tasks. All results lie in the arena. */
#ifndef WEIR_TASKMANAGER_DAEMON_TM_REPORTS_H
#define WEIR_TASKMANAGER_DAEMON_TM_REPORTS_H

#include "common/base/arena.h"
#include "taskmanager/daemon/tm_attempts.h"

struct weir_health_board;

void weir_tm_reports_ref(const struct weir_tm_status *status, struct weir_arena *arena, Weir__Control__TaskRef *ref);

Weir__Control__Failure *weir_tm_reports_failure(const struct weir_error *err, uint32_t level, struct weir_arena *arena);

Weir__Control__TaskStatus *weir_tm_reports_status(const struct weir_tm_status *status, uint32_t level, int64_t now_ns,
                                                  struct weir_arena *arena);

/* The warnings of the tasks' jobs. */
Weir__Warnings__JobWarning **weir_tm_reports_warnings(struct weir_health_board *board, uint32_t level,
                                                      Weir__Control__TaskStatus *const *tasks, size_t ntasks, size_t *out_count,
                                                      struct weir_arena *arena);

/* `ack` borrows from `ref` and `snapshot`. It has no warnings yet. */
void weir_tm_reports_ack(Weir__Control__TaskRef *ref, const struct weir_task_snapshot *snapshot, struct weir_arena *arena,
                         Weir__Control__CheckpointAckRequest *ack);

/* The board may be NULL. */
void weir_tm_reports_add_health(struct weir_health_board *board, Weir__Control__HeartbeatRequest *request, struct weir_arena *arena);

#endif
