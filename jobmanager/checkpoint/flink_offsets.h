/*
 * Finds the Kafka offsets in a savepoint of a Flink SQL job. Flink's SQL operators save state that
 * does not say what it means, so only a job whose state is its offsets can be continued. That needs
 * no Java: this module decodes versions 3 to 6 of `_metadata` up to the first keyed state.
 */
#ifndef WEIR_JOBMANAGER_CHECKPOINT_FLINK_OFFSETS_H
#define WEIR_JOBMANAGER_CHECKPOINT_FLINK_OFFSETS_H

#include "common/base/arena.h"
#include "common/fs/fs.h"

struct weir_flink_offset {
    const char *topic;
    int32_t partition;
    int64_t next; /* or one of Flink's negative markers */
};

enum { WEIR_FLINK_OFFSET_EARLIEST = -2 }; /* the other markers stand for the table's startup mode */

/* A state that is not a source's offsets. */
struct weir_flink_other_state {
    const char *operator_id, *why;
};

struct weir_flink_offsets {
    struct weir_arena *arena; /* of the texts */
    const char *dir;
    struct weir_error refusal; /* unless its rc is OK, no job can continue, and the lists are incomplete */
    struct weir_flink_offset *items;
    size_t count, cap;
    struct weir_flink_other_state *others;
    size_t nothers, others_cap;
};

/* Returns NULL if the folder is no savepoint of Flink, or cannot be read at all. Blocks. */
struct weir_flink_offsets *weir_flink_offsets_create(struct weir_fs *fs, const char *dir);
void weir_flink_offsets_destroy(struct weir_flink_offsets *offsets); /* accepts NULL */

#endif
