/*
 * Which checkpoint a sink log by marks is to publish next (SINKLOG-17), and where its checkpoints
 * end. common/plan/ckpt_news.h says what a mark is. Pure.
 *
 * [MARKS-1] Only a checkpoint that this attempt has prepared or restored can be marked, and only
 *     once that one or a later one is known to be committed. The mark never moves back.
 * [MARKS-2] An attempt knows no checkpoint before the restored one, so it cannot publish up to an
 *     older mark. The restored checkpoint takes that mark's place if it is whole.
 * [MARKS-3] When no further checkpoint will come, the newest committed one is marked.
 */
#ifndef WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_MARKS_H
#define WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_MARKS_H

#include "common/plan/ckpt_news.h"
#include "taskmanager/io/exactly_once/sink_book.h"

/* {0} has no checkpoint. */
struct weir__marks {
    struct weir__period_end *ends; /* oldest first; some may have been aborted */
    size_t nends, ends_cap;
    uint64_t committed;             /* the newest checkpoint that is known to be */
    struct weir__period_end marked; /* its checkpoint is 0 while there is no mark */
    bool is_whole;
    char *position; /* of the mark, in the sources' logs; NULL while there is no mark */
};

void weir__marks_fini(struct weir__marks *marks);

void weir__marks_add(struct weir__marks *marks, struct weir__period_end end);

enum weir__marks_event {
    WEIR__MARKS_COMMITTED,
    WEIR__MARKS_RESTORED, /* MARKS-2 */
    WEIR__MARKS_ENDED,    /* MARKS-3 */
};

struct weir__marks_notice {
    enum weir__marks_event event;
    uint64_t checkpoint;          /* that was committed or restored; 0 with ENDED */
    const struct weir_news *news; /* NULL in a job without checkpoints, whose only output is whole */
    uint32_t vertex;
};

/* True if the mark or the committed checkpoint has moved. */
bool weir__marks_hear(struct weir__marks *marks, struct weir__marks_notice notice);

/* Finds where a checkpoint ends that somebody knows to be committed. AGAIN: this log has not heard
 * of that yet. NOT_FOUND: it does not have that checkpoint. */
enum weir_rc weir__marks_find(const struct weir__marks *marks, uint64_t checkpoint, uint64_t *out_end) WEIR_CHECKED;

/* Forgets the checkpoints before this one. */
void weir__marks_forget(struct weir__marks *marks, uint64_t checkpoint);

#endif
