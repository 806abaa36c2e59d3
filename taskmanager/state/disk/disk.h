/*
 * A keyed state that has outgrown memory. Its table keeps the entries that were written or used
 * lately (delta_evict.h), and its layers on this machine's disk have all that was frozen (layer_list.h).
 * A state comes here once, and stays.
 *
 * [DISK-1] Each freeze becomes a layer. A spill is a freeze without a checkpoint, made so that its
 *     entries can be evicted. One freeze is under way at a time, and it ends when its layer is in
 *     the list, before any upload.
 * [DISK-2] A checkpoint is the list of layers as of its barrier, and the layer of its own freeze. A
 *     run is thus the working file, the upload and the local copy at once.
 * [DISK-3] Rows are fetched on the task's thread, all of a batch together. So an operator finds its
 *     state as it always did, and the order of its input never changes.
 * [DISK-4] The layers are the only copy of what was evicted. If they cannot be written or read, the
 *     state has failed for good, and the task must. A failed upload only costs its checkpoint.
 * [DISK-5] A state with a combiner fetches nothing. Each of its layers has what was added to a key
 *     since the layer before (EVICT-5), and whoever reads a key adds up all of its rows.
 *
 * The task's thread. Fetching and walking wait for the local disk, and during a lazy restore for the
 * checkpoint's storage (lazy_restore.h).
 */
#ifndef WEIR_TASKMANAGER_STATE_DISK_DISK_H
#define WEIR_TASKMANAGER_STATE_DISK_DISK_H

#include "taskmanager/state/keyed_env.h"
#include "taskmanager/state/keyed_files.h"

struct weir_disk;

/* Begins to let the table spill; no freeze is under way. All arguments outlive the result. env has
 * figures. prefix names task, attempt and state in the names of files. Touches no file. */
struct weir_disk *weir_disk_create(struct weir_delta *delta, const struct weir_delta_codec *codec, const struct weir_keyed_env *env,
                                   const char *prefix);
/* None of its work is in flight, and the table is still there. Blocks. Accepts NULL. */
void weir_disk_destroy(struct weir_disk *disk);

/* DISK-4. NULL: it has not failed. */
const struct weir_error *weir_disk_failure(const struct weir_disk *disk);
void weir_disk_fail(struct weir_disk *disk, const struct weir_error *err);
/* True if the failure is that of a lazy restore. */
bool weir_disk_restore_has_failed(const struct weir_disk *disk);

/* --- upkeep ------------------------------------------------------------------------------------ */

/* A step of the freeze under way, and of the merges. Unless *out_any is set, all that is unfinished
 * waits for a mail. */
void weir_disk_step(struct weir_disk *disk, bool *out_any);

bool weir_disk_is_freezing(const struct weir_disk *disk);
bool weir_disk_is_behind(const struct weir_disk *disk); /* MERGE-3 */

/* In these two nobody holds a payload, or bytes that one owns. */
void weir_disk_spill(struct weir_disk *disk);
/* Evicts from one segment. False: too few entries are clean, so nothing was done. */
bool weir_disk_evict(struct weir_disk *disk);

/* The table has dropped spaces. */
void weir_disk_note_drop(struct weir_disk *disk);

/* --- fetching (DISK-3): after a failure, keys seem absent --------------------------------------- */

struct weir_disk_keys {
    const int64_t *spaces; /* NULL: all 0 */
    const uint64_t *hashes;
    const struct weir_slice *keys;
    uint32_t count;
};

/* After weir_delta_get_many: fills the payloads that it has created for evicted keys, and clears
 * their `created`. */
void weir_disk_fill(struct weir_disk *disk, const struct weir_disk_keys *keys, uint8_t *const *payloads, bool *created);

/* After weir_delta_find_many: brings the evicted ones of the keys that it has not found into the
 * table. True: there were some, so payloads have moved. */
bool weir_disk_load(struct weir_disk *disk, const struct weir_disk_keys *keys, const uint8_t *const *found);

/* Counts look-ups for the figures. */
void weir_disk_count_asked(struct weir_disk *disk, uint32_t keys);

/* --- walking ----------------------------------------------------------------------------------- */

struct weir_disk_walk;

/* A walk over all entries of a space in the order of the table's cursor, which leaves evicted ones
 * where they are. Entries may be loaded, frozen and evicted meanwhile, but not written. Unless it
 * `decodes`, it gives no payloads. */
struct weir_disk_walk *weir_disk_walk_create(struct weir_disk *disk, int64_t space, bool decodes);
void weir_disk_walk_destroy(struct weir_disk_walk *walk); /* accepts NULL */
void weir_disk_walk_skip_to(struct weir_disk_walk *walk, uint64_t hash); /* directly after create; see state_seek.h */

/* The key is borrowed until the call after the next one. So is the payload, unless entries are loaded
 * or evicted before. False at the end, and after a failure. */
bool weir_disk_walk_next(struct weir_disk_walk *walk, struct weir_delta_entry *out_entry);

/* --- sweeping ---------------------------------------------------------------------------------- */

/* A pass over the evicted entries, between whose steps the state may change in any way. */
struct weir_disk_sweep {
    /* True if the entry with this stored value is to be loaded and visited. */
    bool (*picks)(void *ctx, struct weir_slice value);
    /* May change and load any entries. */
    void (*visit)(void *ctx, int64_t space, const struct weir_delta_entry *entry);
    void *ctx;
};

/* Reads on for about so many bytes of rows. False: the pass is complete, and the next call begins
 * another. */
bool weir_disk_sweep(struct weir_disk *disk, const struct weir_disk_sweep *sweep, uint64_t bytes);

/* A counter of the bytes of keys and values that freezes have written, without tombstones. */
uint64_t weir_disk_frozen_bytes(const struct weir_disk *disk);

/* --- checkpoints (DISK-2) ---------------------------------------------------------------------- */

/* At the barrier, when no freeze is under way. The manifest has the spaces, and stays borrowed until
 * weir_disk_upload has ended. */
void weir_disk_snapshot(struct weir_disk *disk, struct weir_keyed_manifest *manifest);

/* Goes on with the snapshot until it returns something else than AGAIN. OK: the manifest is
 * complete, and its files were added to env->shared. `committed` is the newest checkpoint that is
 * known to be. */
enum weir_rc weir_disk_upload(struct weir_disk *disk, uint64_t committed, bool *out_any, struct weir_error *err) WEIR_CHECKED;

/* Adds the own key groups of a part of the job's checkpoint whose manifest has layers, as evicted
 * entries. Called with the same manifest until it returns something else than AGAIN, after which a
 * mail will come. No freeze is under way. CORRUPT, IO, RESOURCE. */
enum weir_rc weir_disk_restore(struct weir_disk *disk, struct weir_keyed_manifest *manifest, struct weir_error *err) WEIR_CHECKED;

#endif
