/*
 * The live keyed state of one operator, the "delta": fixed-size slots with the accumulators inline, found by
 * (namespace, key), a batch at a time.
 *
 * [DELTA-1] A namespace (the end of a window slice; 0 where there are no windows) is a table of its
 *     own. Few slices are live at a time, so choosing the table costs one comparison a row; firing
 *     walks exactly the slice's entries, dropping a slice is freeing its segments, and its entries
 *     need no namespace bytes. Small dropped tables are kept for the next slice, and a new one
 *     starts with the size the last one needed, or with twice its neighbour's entries if that is less.
 * [DELTA-2] A table is a directory of segments chosen by the top bits of the hash's position in the
 *     owner's hash range; inside a segment the home slot is the next bits scaled to its range,
 *     probing is linear and never wraps (there is slack at the end). So slot order is hash order
 *     but for local clusters, and the cursor, which sorts each cluster, gives exact hash order
 *     whatever the history was.
 * [DELTA-3] Load is at most 0.75; the limits of full-size segments are staggered, so that they do
 *     not all split at once. A segment of full size (2 MiB, huge pages) splits in two, a smaller
 *     one doubles. That happens earlier where keys crowd in one part of a segment.
 * [DELTA-4] Payloads are zeroed when made and stay where they are until the next call that may make
 *     or erase entries.
 * [DELTA-5] Every byte of segments and long keys is charged to the budget before it is allocated.
 * [DELTA-6] Each slot carries the period in which it was last handed out for writing
 *     (by weir_delta_get_many or weir_delta_touch): what a
 *     freeze by period, and the saving of old values at the first touch, hang on (delta_freeze.h).
 *
 * One thread.
 */
#ifndef WEIR_TASKMANAGER_STATE_DELTA_H
#define WEIR_TASKMANAGER_STATE_DELTA_H

#include "common/base/mem.h"
#include "common/base/rc.h"
#include "common/base/slice.h"

enum {
    WEIR_DELTA_KEY_BYTES_MAX = 1 << 30,
    WEIR_DELTA_INLINE_DEFAULT = 16,
};

struct weir_delta_options {
    uint32_t pointer_end; /* where in a payload the address of further bytes ends, which a freeze prefetches; 0: none */
    uint32_t payload_bytes;    /* rounded up to a multiple of 8 */
    uint32_t inline_key_bytes; /* keys up to this stand in the slot; rounded up to a multiple of 8, at least 16 */
    /* The hashes that this task owns, so that they spread over the whole table (weir_delta_own_groups). Others work, slower. */
    uint64_t hash_first;
    uint64_t hash_span; /* 0 = 2^64 */
    bool overdraw;      /* charge beyond the budget's limit: for a table that its owner keeps small */
    struct weir_mem *mem;
};

/* Sets hash_first and hash_span to the key groups of a subtask. */
void weir_delta_own_groups(struct weir_delta_options *options, uint32_t subtask, uint32_t parallelism, uint32_t max_parallelism);

struct weir_delta;

/* Empty; nothing is charged yet. */
struct weir_delta *weir_delta_create(const struct weir_delta_options *options);
void weir_delta_destroy(struct weir_delta *delta); /* accepts NULL; payloads are just forgotten */

/* The payloads of keys[i] (hash hashes[i]) in namespaces[i] (all 0 when NULL), i in [0, count); made zeroed where missing. created may
 * be NULL; else created[i] is set to whether row i made the entry. Keys are copied. AGAIN: the budget is used up: nothing was written to
 * the outputs that may be used, entries made so far stay, zeroed. */
enum weir_rc weir_delta_get_many(struct weir_delta *delta, const int64_t *namespaces, const uint64_t *hashes,
                                 const struct weir_slice *keys, uint32_t count, uint8_t **out_payloads, bool *created) WEIR_CHECKED;

/* Looks keys up for reading: NULL where there is no entry. */
void weir_delta_find_many(const struct weir_delta *delta, const int64_t *namespaces, const uint64_t *hashes,
                          const struct weir_slice *keys, uint32_t count, const uint8_t **out_payloads);
const uint8_t *weir_delta_find(const struct weir_delta *delta, int64_t namespace_, uint64_t hash, struct weir_slice key);

/* Hands a payload that was found out for writing (DELTA-6). */
uint8_t *weir_delta_touch(struct weir_delta *delta, int64_t namespace_, const uint8_t *payload);

/* Makes the entry of an absent key, even beyond the budget's limit, which the caller checks later. */
uint8_t *weir_delta_make(struct weir_delta *delta, int64_t namespace_, uint64_t hash, struct weir_slice key);

/* Gives a namespace room for about so many entries in all, as far as the budget allows. They may
 * then come in hash order, which would crowd the front of a small table. One call allocates a few
 * segments at most. False: call it again for the rest. */
bool weir_delta_reserve(struct weir_delta *delta, int64_t namespace_, uint64_t entries);

/* Removes an entry by its payload. What the payload holds elsewhere may be released before only if the entry was handed out for writing since
 * the last freeze. */
void weir_delta_erase(struct weir_delta *delta, int64_t namespace_, uint8_t *payload);

/* Live namespaces, ascending: the i-th of weir_delta_spaces(). */
uint32_t weir_delta_spaces(const struct weir_delta *delta);
int64_t weir_delta_space(const struct weir_delta *delta, uint32_t i);
/* How many live namespaces are less than this one. */
uint32_t weir_delta_spaces_before(const struct weir_delta *delta, int64_t namespace_);

/* Drops every namespace <= last, with its entries. */
void weir_delta_drop(struct weir_delta *delta, int64_t last);

uint64_t weir_delta_space_entries(const struct weir_delta *delta, uint32_t i); /* evicted ones too */
uint64_t weir_delta_entries_in(const struct weir_delta *delta, int64_t namespace_);
uint64_t weir_delta_slot_bytes(const struct weir_delta *delta); /* of one entry, without a long key */
uint64_t weir_delta_entries(const struct weir_delta *delta); /* in all namespaces */
uint64_t weir_delta_live_bytes(const struct weir_delta *delta); /* of all entries, with their long keys */
uint64_t weir_delta_bytes(const struct weir_delta *delta);   /* charged */

/* One entry as the cursor gives it. */
struct weir_delta_entry {
    uint64_t hash;
    struct weir_slice key;
    uint8_t *payload;
};

struct weir_delta_run { /* slots of the cluster being given out, sorted */
    uint32_t *slots;
    uint32_t len;
    uint32_t next;
    size_t cap;
};

/* Walks a namespace in (position, hash, key) order, the same for every table with equal options. Nothing may be made or erased
 * meanwhile. The payload may be read; it may be written only by who then drops the entry. */
struct weir_delta_cursor {
    struct {
        const struct weir_delta *delta;
        const struct weir_delta_table *table;
        uint64_t directory;
        uint32_t slot;
        struct weir_delta_run run;
    } priv;
};

/* A namespace that does not live gives no entry. */
void weir_delta_cursor_init(struct weir_delta_cursor *cursor, const struct weir_delta *delta, int64_t namespace_);
void weir_delta_cursor_fini(struct weir_delta_cursor *cursor); /* accepts zeroed */
/* Directly after init: passes over nearly all entries with a lower hash, and over no other. */
void weir_delta_cursor_skip_to(struct weir_delta_cursor *cursor, uint64_t hash);
bool weir_delta_cursor_next(struct weir_delta_cursor *cursor, struct weir_delta_entry *out_entry);

/* A pass over all entries, in no order, between whose steps the delta may change in any way. It
 * meets every entry that lives throughout the pass, some more than once. */
struct weir_delta_sweep {
    int64_t space; /* INT64_MIN at first */
    uint64_t position;
    bool shrinks; /* segments that it leaves nearly empty, which a freeze under way captures first */
    /* Keeps those payloads that are to be visited, and returns their number. NULL: all are. */
    uint32_t (*select)(void *ctx, uint8_t **payloads, uint32_t count);
    /* May touch and erase any entries, but makes none. */
    void (*visit)(void *ctx, int64_t namespace_, const struct weir_delta_entry *entry);
    void *ctx;
};

/* Visits about so many slots. False: the pass is complete, and the next call begins another. */
bool weir_delta_sweep(struct weir_delta *delta, struct weir_delta_sweep *sweep, uint32_t slots);

/* The order of the cursor: negative, 0 (the same key) or positive. */
int weir_delta_compare(const struct weir_delta *delta, const struct weir_delta_entry *a, const struct weir_delta_entry *b);

#endif
