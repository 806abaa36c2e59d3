/*
 * Carries the parcels of io/subtask_post.h between TaskManagers. They go to the leader with RELAY, which
 * knows where each task runs, and from there to the receiver with POST. While there is no leader, they wait.
 *
 * Owner: the TaskManager's mailbox thread.
 */
#ifndef WEIR_TASKMANAGER_DAEMON_TM_POST_H
#define WEIR_TASKMANAGER_DAEMON_TM_POST_H

#include "taskmanager/daemon/tm_link.h"
#include "taskmanager/io/subtask_post.h"

struct weir_tm_post;

struct weir_tm_post_options {
    struct weir_mailbox *mailbox;
    struct weir_timers *timers;
    const struct weir_clock *clock;
    struct weir_tm_link *const *link; /* is set before the first task starts */
};

struct weir_tm_post *weir_tm_post_create(struct weir_tm_post_options options);
void weir_tm_post_destroy(struct weir_tm_post *carrier); /* after all tasks, when no more mail runs; accepts NULL */

/* What tasks use. It lives as long as the carrier. */
struct weir_post *weir_tm_post_boxes(struct weir_tm_post *carrier);

/* Serves POST. AGAIN, CORRUPT. */
enum weir_rc weir_tm_post_receive(struct weir_tm_post *carrier, struct weir_slice request, struct weir_error *err) WEIR_CHECKED;

#endif
