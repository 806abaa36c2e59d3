/*
 * The progress of a hosted chain, for the task's metrics. The program makes the watermarks and may
 * have its own source, so only its host knows these figures. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_PROGRESS_H
#define WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_PROGRESS_H

#include "taskmanager/operators/op.h"
#include "taskmanager/operators/source.h"

struct weir_hosted_progress {
    uint64_t records; /* that the first operator has emitted in this attempt */
    int64_t watermark_ms;
    bool is_spare; /* the subtask can get no record, since a hosted Source reads only in its first one */
    /* With a source, the watermark of the split that is furthest ahead. Without one, the
     * watermark that fires the chain's next timer. 0: there is none. */
    int64_t leading_watermark_ms;
    /* As in struct weir_source_stats. A hosted source whose watermark has stalled counts as one partition. */
    uint32_t quiet_partitions, quiet_partition;
    struct weir_buf metrics; /* the program's own; the operator frees them */
};

/* Reads the host's report. `source` is NULL unless the chain reads a native one. A wrong report fails the reader. */
void weir_hosted_progress_read(struct weir_hosted_progress *progress, const struct weir_source_op *source, struct weir_reader *in);

/* `op` is a HOSTED or HOSTED_HEAD. Defined in hosted.c. */
const struct weir_hosted_progress *weir_hosted_progress_of(const struct weir_op *op);

#endif
