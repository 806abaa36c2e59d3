/* One task's part of a checkpoint, as struct weir_ckpt_view lists it. */
#ifndef WEIR_JOBMANAGER_CHECKPOINT_CKPT_ACK_H
#define WEIR_JOBMANAGER_CHECKPOINT_CKPT_ACK_H

#include <stdint.h>

struct weir_ckpt_ack {
    int64_t at_ms; /* wall; 0 if the task has not acknowledged */
    uint64_t state_bytes, new_bytes;
};

#endif
