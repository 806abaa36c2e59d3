/*
 * What the files of the delta share: its structs and how slots are found. Internal to state/delta.
 */
#ifndef WEIR_TASKMANAGER_STATE_DELTA_TABLE_H
#define WEIR_TASKMANAGER_STATE_DELTA_TABLE_H

#include "common/base/buf.h"
#include "common/base/list.h"
#include "taskmanager/state/delta_freeze.h"

#include <string.h>

enum {
    SEGMENT_BYTES_MAX = 2 << 20,
    SEGMENT_SLOTS_MIN = 64,
    HUGE_PAGE_BYTES = 2 << 20,
    MAPPED_BYTES_MIN = 64 << 10, /* of a segment of a table that spills */
    DIRECTORY_DEPTH_MAX = 24,
    CROWD_SLOTS = 256,             /* keys in random order hardly ever stand so far from their home */
    CROWD_DEPTH_MAX = 12,          /* keys that still crowd at this depth have equal hashes, and splitting is of no use */
    CROWD_DEPTH_MAX_SPILLING = 18, /* the same where evicted segments shrink, so that there can be far more */
    KEY_CHUNK_BYTES = 64 << 10,
    KEY_CHUNK_BYTES_MIN = 1 << 10,
    SPARE_TABLES_MAX = 4,
    SPARE_SEGMENT_BYTES_MAX = 256 << 10,
    ZONE_BYTES = 1024, /* the slots that begin in so many bytes of a segment make a zone */
    BLOCK_ROWS = 64,   /* looked up together: all are prefetched before the first is probed */
};

/* state in the low bits, the key's length above: one comparison tells most slots apart. 0 = free. */
enum { SLOT_LIVE = 1, SLOT_TOMB = 2, SLOT_STATE_MASK = 3, SLOT_LEN_SHIFT = 2 };

/* No freeze has these periods. Clean entries take them to tell the clock (EVICT-2) of their use. */
enum { PERIOD_UNUSED, PERIOD_READ, PERIOD_FIRST };

/* Followed by inline_key_bytes (the key, or a pointer to it) and the payload. */
struct slot {
    uint64_t hash;
    uint32_t period;
    uint32_t meta;
};

_Static_assert(sizeof(struct slot) == 16, "the slot's header is a quarter of a cache line");

struct segment {
    uint8_t *slots;
    size_t bytes;    /* charged */
    bool is_mapped;  /* its slots are not from the heap */
    uint32_t nslots; /* the last one always stays free: it ends every probe */
    uint32_t range;  /* home slots; the rest is slack */
    uint32_t used;   /* live and tombs */
    uint32_t live;
    uint32_t limit;
    uint32_t depth;  /* top bits of the position that all its entries share */
    uint32_t captured_in;           /* the freeze that `captured` is about */
    uint32_t captured;              /* slots below are dealt with */
    struct weir_delta_chunk *chunk; /* captured or saved, not handed on yet */
    /* For each zone, the newest period in which one of its slots was written. A snapshot of a large table with few
     * changes thus reads few slots. NULL in a table's only segment. */
    uint32_t *zones;
};

struct key_chunk {
    uint8_t *data;
    size_t cap;
    size_t len;
};

struct weir_delta_table {
    int64_t space;
    uint32_t made_in; /* period */
    struct segment **directory; /* 1 << depth; a segment stands in 1 << (depth - segment depth) places */
    uint32_t depth;
    uint64_t live;
    uint64_t evicted;
    struct key_chunk *chunks; /* long keys, the newest chunk last */
    size_t nchunks;
    size_t chunks_cap;
    size_t keys_bytes;      /* of long keys, dead ones included */
    size_t keys_dead_bytes;
};

/* A list of (namespace, hash, key) of what was removed. */
struct removals {
    struct weir_buf erased; /* records: i64 namespace | u64 hash | u32 length, key */
    uint64_t nerased;
    int64_t *dropped;
    size_t ndropped;
    size_t dropped_cap;
    uint64_t charged;
};

/* The snapshot under way, and what the next one will need. */
struct freeze {
    bool on;         /* between freeze and thaw */
    bool capturing;  /* not everything is captured yet */
    bool noting;     /* removals are noted: the store has what they remove */
    uint32_t number; /* of freezes so far */
    uint32_t period;  /* the frozen one */
    uint32_t since;  /* entries of this period or an older one are in the store */
    void (*encode)(void *ctx, const uint8_t *payload, struct weir_buf *out);
    const struct weir_delta_lender *lender; /* NULL outside a freeze */
    void *ctx;
    int64_t written_space; /* entries below these two are no longer lent */
    uint64_t written_hash;
    uint64_t lent_bytes;            /* to all chunks that are not destroyed */
    struct weir_delta_table *table; /* being captured; NULL: the next one of a namespace >= next_space */
    int64_t next_space;
    bool past_last;
    uint64_t position; /* in the table: where the segment at hand begins */
    struct weir_delta_run run;
    struct weir_list ready; /* of chunks */
    uint64_t chunk_bytes;   /* of all chunks that are not destroyed */
    struct weir_delta_table **outliving; /* dropped, and not captured yet; by namespace */
    size_t noutliving;
    size_t outliving_cap;
    struct removals removals; /* since the freeze before */
};

/* What a table needs whose entries may be evicted (delta_evict.h). */
struct spilling {
    bool on;
    uint64_t evicted;        /* in all namespaces */
    uint64_t written;        /* entries that were written in this period */
    uint64_t frozen;         /* entries that were written in the period of the freeze under way */
    struct weir_delta *erased, *erased_frozen; /* EVICT-3, of these two periods; NULL: none */
    int64_t hand_space;
    uint64_t hand_position;
    /* EVICT-5 */
    void (*release)(void *ctx, uint8_t *payload); /* NULL: the table is not blind */
    void *ctx;
    uint32_t taken;  /* the newest period that a freeze has taken */
    bool in_transit; /* an entry of the freeze under way has begun anew */
};

struct weir_delta {
    struct weir_mem *mem;
    bool overdraw;
    uint32_t payload_at; /* offset in a slot */
    uint32_t inline_bytes;
    uint32_t slot_bytes;
    uint32_t pointer_end;
    uint32_t segment_slots_max;
    uint64_t hash_first;
    uint64_t hash_scale; /* 32.32: stretches the owned range over 2^64 */
    uint32_t period;
    uint32_t moves;      /* counts what invalidates slot addresses */
    uint32_t stagger;    /* numbers the full-size segments */
    uint64_t bytes;
    uint64_t live;
    uint64_t expected;   /* entries of the table dropped last */
    struct weir_delta_table **tables; /* ascending by namespace */
    size_t ntables;
    size_t tables_cap;
    struct weir_delta_table *spares[SPARE_TABLES_MAX];
    uint32_t nspares;
    struct freeze freeze;
    struct spilling spilling;
};

/* Where a hash lies in the owner's range, as a fraction of 2^64. */
static inline uint64_t position_of(const struct weir_delta *delta, uint64_t hash)
{
    return (uint64_t)(((unsigned __int128)(hash - delta->hash_first) * delta->hash_scale) >> 32);
}

static inline uint64_t directory_index(const struct weir_delta_table *table, uint64_t position)
{
    return (position >> 1) >> (63 - table->depth);
}

/* How many positions a segment covers; 0 for all 2^64. */
static inline uint64_t segment_span(const struct segment *segment)
{
    return segment->depth == 0 ? 0 : 1ull << (64 - segment->depth);
}

static inline struct slot *slot_at(const struct weir_delta *delta, const struct segment *segment, uint32_t i)
{
    return (struct slot *)(void *)(segment->slots + (size_t)i * delta->slot_bytes);
}

static inline struct slot *slot_next(const struct weir_delta *delta, struct slot *slot)
{
    return (struct slot *)(void *)((uint8_t *)slot + delta->slot_bytes);
}

static inline uint32_t home_index(const struct segment *segment, uint64_t position)
{
    return (uint32_t)((((position << segment->depth) >> 32) * segment->range) >> 32);
}

static inline struct slot *home_slot(const struct weir_delta *delta, const struct segment *segment, uint64_t position)
{
    return slot_at(delta, segment, home_index(segment, position));
}

static inline void raise_zone(const struct segment *segment, const struct slot *slot)
{
    if (segment->zones != NULL) {
        uint32_t *zone = &segment->zones[(size_t)((const uint8_t *)slot - segment->slots) / ZONE_BYTES];
        *zone = slot->period > *zone ? slot->period : *zone;
    }
}

static inline uint32_t slot_key_len(const struct slot *slot)
{
    return slot->meta >> SLOT_LEN_SHIFT;
}

static inline struct weir_slice slot_key(const struct weir_delta *delta, const struct slot *slot)
{
    const uint8_t *data = (const uint8_t *)(slot + 1);
    uint32_t len = slot_key_len(slot);
    if (len > delta->inline_bytes) {
        memcpy(&data, data, sizeof(void *));
    }
    return weir_slice(data, len);
}

static inline struct weir_delta_entry weir__delta_entry_of(const struct weir_delta *delta, struct slot *slot)
{
    return (struct weir_delta_entry){.hash = slot->hash, .key = slot_key(delta, slot), .payload = (uint8_t *)slot + delta->payload_at};
}

/* The first free slot from `at` on, which ends the cluster that `at` is in. */
static inline uint32_t cluster_end(const struct weir_delta *delta, const struct segment *segment, uint32_t at)
{
    while (slot_at(delta, segment, at)->meta != 0) {
        at++;
    }
    return at;
}

/* Sorts the slots of whole clusters, which come in the order of their places. */
void weir__delta_sort_run(const struct weir_delta *delta, const struct segment *segment, struct weir_delta_run *run);

/* Replaces the segment of `position` by one of nslots without tombs, or by two if it splits. False:
 * the budget has no room. */
bool weir__delta_rebuild(struct weir_delta *delta, struct weir_delta_table *table, uint64_t position, uint32_t nslots, bool split);

void weir__delta_table_destroy(struct weir_delta *delta, struct weir_delta_table *table);
/* Keeps a small table that is no namespace's any more, emptied, for the next one. */
void weir__delta_retire(struct weir_delta *delta, struct weir_delta_table *table);

struct weir_delta_table *weir__delta_find_table(const struct weir_delta *delta, int64_t space);
/* Makes it if need be, even beyond the budget's limit. */
struct weir_delta_table *weir__delta_table_of(struct weir_delta *delta, int64_t space);
/* Frees a live slot, and tells no freeze. The caller then has long keys compacted. */
void weir__delta_vacate(struct weir_delta *delta, struct weir_delta_table *table, struct segment *segment, struct slot *slot);
void weir__delta_compact_keys(struct weir_delta *delta, struct weir_delta_table *table);
/* Makes the entry of an absent key even beyond the budget's limit, and leaves its period to the caller. */
struct slot *weir__delta_make_slot(struct weir_delta *delta, int64_t space, uint64_t hash, struct weir_slice key);

/* Sets the depth, the limit and empty zones of a segment that is about to be filled. */
void weir__delta_start_segment(struct weir_delta *delta, struct segment *segment, uint32_t depth);

/* --- delta_move.c. False: the entries crowd too much, and their segment is unchanged --- */

/* Moves the live entries of `from` to `low`, or by their next bit to low and high when high is not NULL. */
bool weir__delta_redistribute(const struct weir_delta *delta, const struct segment *from, struct segment *low, struct segment *high);
/* `high` is empty, as large as `low` and one deeper. The lower half keeps its memory, which halves the page faults. */
bool weir__delta_split_in_place(struct weir_delta *delta, struct segment *low, struct segment *high);

/* --- delta_evict.c --- */

/* EVICT-5: empties an entry whose value a freeze has taken. */
void weir__delta_begin_anew(struct weir_delta *delta, struct weir_delta_table *table, struct slot *slot);
void weir__delta_remember_erase(struct weir_delta *delta, const struct weir_delta_table *table, const struct slot *slot);

/* --- delta_freeze.c --- */

/* The slot's value is the frozen one: saves it, or if it was captured, takes back what is lent. */
void weir__delta_save(struct weir_delta *delta, struct weir_delta_table *table, struct slot *slot);
/* Captures what is left of a segment whose slots are about to move. */
void weir__delta_capture_segment(struct weir_delta *delta, struct weir_delta_table *table, struct segment *segment);
void weir__delta_note_erase(struct weir_delta *delta, const struct weir_delta_table *table, const struct slot *slot);
void weir__delta_note_drop(struct weir_delta *delta, const struct weir_delta_table *table);
/* Whether a table that is dropped has still to be captured: then it is kept until that is done. */
bool weir__delta_outlives(struct weir_delta *delta, struct weir_delta_table *table);
void weir__delta_freeze_fini(struct weir_delta *delta);

#endif
