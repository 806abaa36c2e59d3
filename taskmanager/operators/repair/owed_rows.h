/*
 * What a table by key is owed after a restart: for each key that a lost attempt may have written,
 * the row that the key had at the checkpoint, or that it had none. Pure.
 *
 * A note says that of one key. Encoding version 1 of notes is a series of
 *     varint 2 * key group + had_row | varint length | the key (rowkey.h) | varint length | the row (rowbytes.h)
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_REPAIR_OWED_ROWS_H
#define WEIR_TASKMANAGER_OPERATORS_REPAIR_OWED_ROWS_H

#include "common/base/hmap.h"
#include "common/plan/spec_keys.h"

struct weir_undo_note {
    uint32_t key_group;
    bool had_row;
    struct weir_slice key;
    struct weir_slice row; /* without had_row: the row to delete, or empty if its key is enough */
};

void weir_undo_note_put(const struct weir_undo_note *note, struct weir_buf *out);

/* The note borrows from the reader, which fails if there is none. */
struct weir_undo_note weir_undo_note_read(struct weir_reader *reader);

/* The caller sets the first four members, and leaves the others zero. */
struct weir_owed_rows {
    const struct weir_schema *schema;
    struct weir_spec_keys keys;
    struct weir_mem *mem;
    bool marks_undos;       /* REPAIR-5 */
    struct weir_hmap *rows; /* by key; NULL while nothing is owed */
    struct weir_hmap_iter paid;
    size_t bytes; /* charged to mem */
};

void weir_owed_rows_fini(struct weir_owed_rows *owed);

static inline bool weir_owed_rows_any(const struct weir_owed_rows *owed)
{
    return owed->rows != NULL;
}

/* Replaces what the note's key is owed. Not between the first and the last batch of a payment. */
void weir_owed_rows_put(struct weir_owed_rows *owed, const struct weir_undo_note *note);

/* The key is owed nothing any more. */
void weir_owed_rows_forget(struct weir_owed_rows *owed, struct weir_slice key);

/* Appends a note of each key. */
void weir_owed_rows_save(const struct weir_owed_rows *owed, struct weir_buf *out);

/* Removes up to a batch of keys, and gives their changes: in out_batches[0] the deletes by key
 * alone, in out_batches[1] the whole rows. One of them may be NULL. Something is owed. CORRUPT. */
enum weir_rc weir_owed_rows_pay(struct weir_owed_rows *owed, struct weir_batch *out_batches[2], struct weir_error *err) WEIR_CHECKED;

#endif
