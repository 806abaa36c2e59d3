/*
 * Collects the changes of a changelog, and gives out their net effect on each key.
 *
 * [NET-1] A retraction in the output names a row from before the buffer was filled, or one that the
 *     output has just inserted. Only among upserts may a delete name a row that was left out.
 * [NET-2] Keys leave in the order of their last changes, so the newest row stays the newest.
 * [NET-3] Counted rows leave in the order of their first changes, so a row is still retracted before
 *     the row that replaces it is inserted.
 *
 * Pure; one thread. The caller charges the memory.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_CHANGELOG_CHANGE_BUFFER_H
#define WEIR_TASKMANAGER_OPERATORS_CHANGELOG_CHANGE_BUFFER_H

#include "taskmanager/operators/row_queue.h"

enum weir_netting_form {
    WEIR_NET_RETRACTIONS, /* a key has at most one row, which is retracted before it is replaced */
    WEIR_NET_UPSERTS,     /* the output has no -U, and the input needs none */
    WEIR_NET_COUNTS,      /* there is no key: equal rows cancel, and the output has only +I and -D */
};

struct weir_netting {
    enum weir_netting_form form;
    const uint32_t *keys;
    uint32_t nkeys;
    bool keeps_unchanged; /* a key that ends with its first row still gets an update */
    bool keeps_deletes;   /* a key that is inserted and deleted still gets its delete */
};

struct weir_change_buffer;

/* `netting` outlives the buffer. */
struct weir_change_buffer *weir_change_buffer_create(const struct weir_netting *netting);
void weir_change_buffer_destroy(struct weir_change_buffer *buffer); /* accepts NULL */

/* Copies the batch's changes. Not after the first take. */
void weir_change_buffer_add(struct weir_change_buffer *buffer, const struct weir_batch *batch);

/* All keys that were added, and the memory that they take. */
uint64_t weir_change_buffer_keys(const struct weir_change_buffer *buffer);
uint64_t weir_change_buffer_bytes(const struct weir_change_buffer *buffer);

/* Queues the net changes of the next keys, which borrow the buffer's memory. False: no key was left. */
bool weir_change_buffer_take(struct weir_change_buffer *buffer, uint64_t keys_max, struct weir_row_queue *queue);

/* The batch without each -U and +U that are adjacent and equal. A new reference; NULL if no row is left. */
struct weir_batch *weir_changes_drop_unchanged(struct weir_batch *batch);

#endif
