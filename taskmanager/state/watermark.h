/*
 * The watermark of a keyed operator, which checkpoints keep for each key group.
 *
 * The subtasks may stand at different watermarks in one checkpoint: its barrier may have overtaken
 * their firings at different windows, or they learnt at different times that a producer was idle. A
 * subtask that inherits key groups from several others can therefore use no single number. With the
 * greatest it would drop punctual rows, and with the least it would emit results twice.
 *
 * [WATERMARK-1] `ms` is the least watermark of the subtask's key groups. It decides what is due.
 * [WATERMARK-2] A key group's watermark is the greater of `ms` and the one that was restored for
 *     it. It decides which rows are late.
 *
 * Operators get one from weir_states_add_watermark (state.h). Pure; one thread.
 */
#ifndef WEIR_TASKMANAGER_STATE_WATERMARK_H
#define WEIR_TASKMANAGER_STATE_WATERMARK_H

#include "common/base/buf.h"
#include "common/data/rowkey.h"
#include "common/plan/watermark_reset.h"

struct weir_watermark {
    int64_t ms; /* INT64_MIN at first. While a part of a checkpoint is restored, the least of that part */
    struct {
        uint32_t first_group, ngroups, max_parallelism;
        int64_t *restored_ms; /* of the first `nrestored` groups */
        uint32_t nrestored;
        int64_t greatest_ms; /* of restored_ms */
    } priv;
};

static inline void weir_watermark_raise(struct weir_watermark *watermark, int64_t ms)
{
    watermark->ms = ms > watermark->ms ? ms : watermark->ms;
}

/* True if all key groups stand at `ms`, as they do except shortly after a rescale. */
static inline bool weir_watermark_is_even(const struct weir_watermark *watermark)
{
    return watermark->priv.greatest_ms <= watermark->ms;
}

/* The watermark that was restored for the key group of a row's hash, or INT64_MIN. */
static inline int64_t weir_watermark_restored_for(const struct weir_watermark *watermark, uint64_t hash)
{
    uint32_t index = weir_key_group(hash, watermark->priv.max_parallelism) - watermark->priv.first_group;
    return index < watermark->priv.nrestored ? watermark->priv.restored_ms[index] : INT64_MIN;
}

/* The present watermark of that key group (WATERMARK-2). */
static inline int64_t weir_watermark_of(const struct weir_watermark *watermark, uint64_t hash)
{
    int64_t restored_ms = weir_watermark_is_even(watermark) ? INT64_MIN : weir_watermark_restored_for(watermark, hash);
    return restored_ms > watermark->ms ? restored_ms : watermark->ms;
}

/* --- for states.c ------------------------------------------------------------------------------ */

struct weir_watermark *weir__watermark_create(uint32_t subtask, uint32_t parallelism, uint32_t max_parallelism);
void weir__watermark_destroy(struct weir_watermark *watermark); /* accepts NULL */

/* u8 version | u32 ranges | each: u32 first group, u32 end, i64 watermark. The ranges are all key
 * groups of the subtask, in order. */
void weir__watermark_encode(const struct weir_watermark *watermark, struct weir_buf *out);

/* Reads the parts of a checkpoint in the order of their subtasks, and then ends the restore. Each
 * stored key group stands for split_factor present ones. CORRUPT. */
enum weir_rc weir__watermark_decode(struct weir_watermark *watermark, uint32_t split_factor, struct weir_reader *reader, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__watermark_restored(struct weir_watermark *watermark, struct weir_error *err) WEIR_CHECKED;

/* After the restore: sets back the key groups that are ahead of the clock. */
void weir__watermark_reset(struct weir_watermark *watermark, struct weir_watermark_reset reset);

#endif
