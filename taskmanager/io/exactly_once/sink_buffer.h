/* Records of a sink log that are not in a segment's file yet (SEGMENT-1). Pure. */
#ifndef WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_BUFFER_H
#define WEIR_TASKMANAGER_IO_EXACTLY_ONCE_SINK_BUFFER_H

#include "common/base/buf.h"

/* {0} is empty. The ends count from the first byte. */
struct weir__sink_buffer {
    struct weir_buf bytes;
    uint32_t *ends;
    size_t count, cap;
};

void weir__sink_buffer_fini(struct weir__sink_buffer *buffer);

void weir__sink_buffer_add(struct weir__sink_buffer *buffer, struct weir_slice bytes, const uint32_t *ends, size_t count);

/* Moves all but the first `written` records of `older` in front of those of `newer`, and leaves
 * `older` empty (SEGMENT-4). */
void weir__sink_buffer_put_back(struct weir__sink_buffer *older, size_t written, struct weir__sink_buffer *newer);

#endif
