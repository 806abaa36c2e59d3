#include "taskmanager/state/delta_table.h"

#include "common/base/assert.h"
#include "common/base/vec.h"
#include "common/data/rowkey.h"

#include <sys/mman.h>

void weir_delta_own_groups(struct weir_delta_options *options, uint32_t subtask, uint32_t parallelism, uint32_t max_parallelism)
{
    weir_assert(subtask < parallelism);
    weir_assert(parallelism <= max_parallelism);
    uint64_t first = weir_key_group_first(subtask, max_parallelism, parallelism);
    uint64_t next = weir_key_group_first(subtask + 1, max_parallelism, parallelism);
    /* weir_key_group scales the top 32 bits: group g begins at ceil(g * 2^32 / max). */
    options->hash_first = ((first << 32) + max_parallelism - 1) / max_parallelism << 32;
    options->hash_span = (((next << 32) + max_parallelism - 1) / max_parallelism << 32) - options->hash_first;
}

static uint32_t round8(uint32_t bytes)
{
    return (bytes + 7) / 8 * 8;
}

struct weir_delta *weir_delta_create(const struct weir_delta_options *options)
{
    struct weir_delta *delta = weir_calloc(1, sizeof(*delta));
    delta->mem = options->mem;
    delta->overdraw = options->overdraw;
    delta->pointer_end = options->pointer_end;
    delta->inline_bytes = round8(options->inline_key_bytes < WEIR_DELTA_INLINE_DEFAULT ? WEIR_DELTA_INLINE_DEFAULT
                                                                                     : options->inline_key_bytes);
    delta->payload_at = (uint32_t)sizeof(struct slot) + delta->inline_bytes;
    delta->slot_bytes = delta->payload_at + round8(options->payload_bytes);
    uint32_t slots_max = SEGMENT_BYTES_MAX / delta->slot_bytes;
    delta->segment_slots_max = slots_max < SEGMENT_SLOTS_MIN ? SEGMENT_SLOTS_MIN : slots_max;
    delta->hash_first = options->hash_first;
    unsigned __int128 span = options->hash_span == 0 ? (unsigned __int128)1 << 64 : options->hash_span;
    delta->hash_scale = (uint64_t)(((unsigned __int128)1 << 96) / span);
    delta->period = PERIOD_FIRST;
    weir_list_init(&delta->freeze.ready);
    return delta;
}

/* --- memory ---------------------------------------------------------------------------------------------------------- */

static bool give_up_spare(struct weir_delta *delta);

static bool charge(struct weir_delta *delta, size_t bytes)
{
    if (delta->overdraw || delta->mem == NULL) {
        weir_mem_charge(delta->mem, bytes);
    } else {
        while (!weir_mem_try_charge(delta->mem, bytes)) {
            if (!give_up_spare(delta)) {
                return false;
            }
        }
    }
    delta->bytes += bytes;
    return true;
}

static void uncharge(struct weir_delta *delta, size_t bytes)
{
    weir_assert(delta->bytes >= bytes);
    delta->bytes -= bytes;
    weir_mem_uncharge(delta->mem, bytes);
}

static uint32_t segment_range(uint32_t nslots)
{
    return nslots - nslots / 64 - 16;
}

/* Zeroed pages of their own, or NULL. A table that spills replaces segments all the time, and in the
 * heap their holes would come to more than the table itself. */
static uint8_t *map_slots(size_t bytes, bool huge)
{
    size_t slack = huge ? HUGE_PAGE_BYTES : 0;
    uint8_t *pages = mmap(NULL, bytes + slack, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | (huge ? 0 : MAP_POPULATE), -1, 0);
    if (pages == MAP_FAILED || !huge) {
        return pages == MAP_FAILED ? NULL : pages;
    }
    size_t before = -(uintptr_t)pages % HUGE_PAGE_BYTES;
    if (before > 0) {
        (void)munmap(pages, before);
    }
    (void)munmap(pages + before + bytes, slack - before);
    return pages + before;
}

void weir__delta_start_segment(struct weir_delta *delta, struct segment *segment, uint32_t depth)
{
    weir_free(segment->zones);
    segment->depth = depth;
    segment->zones = depth > 0 ? weir_calloc((segment->bytes / ZONE_BYTES) + 1, sizeof(*segment->zones)) : NULL;
    segment->captured_in = delta->freeze.number; /* what comes into it has been captured, or is newer */
    segment->captured = segment->nslots;
    segment->limit = segment->range / 4 * 3;
    if (segment->nslots == delta->segment_slots_max) {
        uint64_t fraction = (delta->stagger++ * 2654435769u) & 0xffffffffu; /* the golden ratio spreads evenly */
        segment->limit = segment->range / 2 + (uint32_t)((segment->range / 4 * fraction) >> 32);
    }
}

/* An empty segment, or NULL when the budget has no room. */
static struct segment *segment_create(struct weir_delta *delta, uint32_t nslots, uint32_t depth)
{
    size_t bytes = (size_t)nslots * delta->slot_bytes;
    bool huge = bytes >= HUGE_PAGE_BYTES / 2;
    size_t alignment = huge ? HUGE_PAGE_BYTES : 64;
    bytes = (bytes + alignment - 1) / alignment * alignment;
    if (!charge(delta, bytes)) {
        return NULL;
    }
    struct segment *segment = weir_calloc(1, sizeof(*segment));
    segment->slots = delta->spilling.on && bytes >= MAPPED_BYTES_MIN ? map_slots(bytes, huge) : NULL;
    segment->is_mapped = segment->slots != NULL;
    if (!segment->is_mapped) {
        segment->slots = weir_memalign(alignment, bytes);
    }
    if (huge) {
        (void)madvise(segment->slots, bytes, MADV_HUGEPAGE); /* only advice */
    }
    if (!segment->is_mapped) {
        memset(segment->slots, 0, bytes);
    }
    segment->bytes = bytes;
    segment->nslots = nslots;
    segment->range = segment_range(nslots);
    weir__delta_start_segment(delta, segment, depth);
    return segment;
}

/* The hole that a huge segment leaves in the heap is too small to align another one in. It would stay
 * resident, or become so as a whole by the first small block in it. */
static void give_back(const struct segment *segment)
{
    if (segment->bytes >= HUGE_PAGE_BYTES && !segment->is_mapped) {
        (void)madvise(segment->slots, segment->bytes, MADV_DONTNEED);
        (void)madvise(segment->slots, segment->bytes, MADV_NOHUGEPAGE);
    }
}

static void segment_destroy(struct weir_delta *delta, struct segment *segment)
{
    if (segment == NULL) {
        return;
    }
    if (segment->chunk != NULL) {
        weir_delta_chunk_destroy(delta, segment->chunk);
    }
    uncharge(delta, segment->bytes);
    if (delta->spilling.on) {
        give_back(segment);
    }
    if (segment->is_mapped) {
        (void)munmap(segment->slots, segment->bytes);
    } else {
        weir_free(segment->slots);
    }
    weir_free(segment->zones);
    weir_free(segment);
}

/* --- slots ----------------------------------------------------------------------------------------------------------- */

/* memcmp of short runs without the call. */
static inline bool same_bytes(const uint8_t *a, const uint8_t *b, size_t len)
{
    uint64_t x;
    uint64_t y;
    if (len >= 8) {
        for (size_t i = 0; i + 8 < len; i += 8) {
            memcpy(&x, a + i, 8);
            memcpy(&y, b + i, 8);
            if (x != y) {
                return false;
            }
        }
        memcpy(&x, a + len - 8, 8);
        memcpy(&y, b + len - 8, 8);
        return x == y;
    }
    for (size_t i = 0; i < len; i++) {
        if (a[i] != b[i]) {
            return false;
        }
    }
    return true;
}

/* The key's slot from its home on, or the free slot that ends the search. */
static inline struct slot *probe(const struct weir_delta *delta, struct slot *slot, uint64_t hash, struct weir_slice key)
{
    uint32_t meta = (uint32_t)key.len << SLOT_LEN_SHIFT | SLOT_LIVE;
    while (slot->meta != 0) {
        if (slot->hash == hash && slot->meta == meta && same_bytes(slot_key(delta, slot).data, key.data, key.len)) {
            return slot;
        }
        slot = slot_next(delta, slot);
    }
    return slot;
}

static inline void mark_written(struct weir_delta *delta, const struct weir_delta_table *table, struct slot *slot)
{
    slot->period = delta->period;
    delta->spilling.written++;
    if (table->depth > 0) {
        raise_zone(table->directory[directory_index(table, position_of(delta, slot->hash))], slot);
    }
}

/* A slot is about to be written, for the first time in this period maybe: then a freeze under way needs the value it has now. */
static inline void touch(struct weir_delta *delta, struct weir_delta_table *table, struct slot *slot)
{
    if (slot->period != delta->period) {
        if ((delta->freeze.capturing || delta->freeze.lender != NULL) && slot->period > delta->freeze.since) {
            weir__delta_save(delta, table, slot);
        }
        if (slot->period <= delta->spilling.taken && slot->period != PERIOD_UNUSED) {
            weir__delta_begin_anew(delta, table, slot);
        }
        mark_written(delta, table, slot);
    }
}

/* --- growth ---------------------------------------------------------------------------------------------------------- */

/* Twice as many directory places. */
static bool grow_directory(struct weir_delta *delta, struct weir_delta_table *table)
{
    uint64_t count = 1ull << table->depth;
    if (!charge(delta, count * sizeof(struct segment *))) {
        return false;
    }
    struct segment **directory = weir_malloc(2 * count * sizeof(*directory));
    for (uint64_t i = 0; i < count; i++) {
        directory[2 * i] = table->directory[i];
        directory[2 * i + 1] = table->directory[i];
    }
    weir_free(table->directory);
    table->directory = directory;
    table->depth++;
    return true;
}

/* Puts low (and high) where old was. */
static void replace_segment(struct weir_delta *delta, struct weir_delta_table *table, uint64_t index, struct segment *low,
                            struct segment *high)
{
    struct segment *old = table->directory[index];
    uint64_t span = 1ull << (table->depth - old->depth);
    uint64_t first = index & ~(span - 1);
    for (uint64_t i = 0; i < span; i++) {
        table->directory[first + i] = high != NULL && i >= span / 2 ? high : low;
    }
    weir_assert(low->chunk == NULL);
    low->chunk = old->chunk; /* its turn comes where the old segment began */
    old->chunk = NULL;
    give_back(old);
    segment_destroy(delta, old);
    delta->moves++;
}

static bool split_in_place(struct weir_delta *delta, struct weir_delta_table *table, uint64_t index)
{
    struct segment *low = table->directory[index], *high = segment_create(delta, low->nslots, low->depth + 1);
    if (high == NULL || !weir__delta_split_in_place(delta, low, high)) {
        segment_destroy(delta, high);
        return false;
    }
    uint32_t first_limit = high->limit; /* limits are staggered in the order of the hashes, as in any other split */
    high->limit = low->limit;
    low->limit = first_limit;
    uint64_t span = 1ULL << (table->depth - high->depth);
    for (uint64_t i = 0; i < span; i++) {
        table->directory[((index | span) & ~(span - 1)) + i] = high;
    }
    delta->moves++;
    return true;
}

bool weir__delta_rebuild(struct weir_delta *delta, struct weir_delta_table *table, uint64_t position, uint32_t nslots, bool split)
{
    struct segment *old = table->directory[directory_index(table, position)];
    weir__delta_capture_segment(delta, table, old); /* slots move: what is behind the capture may not come before it */
    if (split && old->depth == table->depth && !grow_directory(delta, table)) {
        return false;
    }
    if (split && nslots == old->nslots && !delta->spilling.on && split_in_place(delta, table, directory_index(table, position))) {
        return true;
    }
    for (;; nslots *= 2) { /* again, larger, when keys crowd so that the slack does not hold them */
        struct segment *low = segment_create(delta, nslots, old->depth + (split ? 1 : 0));
        struct segment *high = split && low != NULL ? segment_create(delta, nslots, old->depth + 1) : NULL;
        bool have = low != NULL && (!split || high != NULL);
        if (have && weir__delta_redistribute(delta, old, low, high)) {
            replace_segment(delta, table, directory_index(table, position), low, high);
            return true;
        }
        segment_destroy(delta, low);
        segment_destroy(delta, high);
        if (!have) {
            return false;
        }
    }
}

static uint32_t doubled(const struct weir_delta *delta, uint32_t nslots)
{
    return nslots < delta->segment_slots_max && nslots * 2 > delta->segment_slots_max ? delta->segment_slots_max : nslots * 2;
}

/* Makes room in the segment of `position`: sheds its tombs, doubles it or splits it. False: the budget has no room. */
static bool make_room(struct weir_delta *delta, struct weir_delta_table *table, uint64_t position)
{
    const struct segment *old = table->directory[directory_index(table, position)];
    if (old->live < old->used && old->live <= old->limit / 4 * 3) { /* the tombs are what fills it */
        return weir__delta_rebuild(delta, table, position, old->nslots, false);
    }
    bool split = old->nslots >= delta->segment_slots_max && old->live >= old->limit / 2 && table->depth < DIRECTORY_DEPTH_MAX;
    return weir__delta_rebuild(delta, table, position, split ? old->nslots : doubled(delta, old->nslots), split);
}

/* Keys that come in the order of their hashes, as they do out of another delta, overfill one part of
 * a segment long before the segment is full. It then grows early. False: it stays as it is. */
static bool spread_crowd(struct weir_delta *delta, struct weir_delta_table *table, uint64_t position)
{
    const struct segment *old = table->directory[directory_index(table, position)];
    bool split = old->nslots >= delta->segment_slots_max;
    if (delta->spilling.on ? old->depth >= CROWD_DEPTH_MAX_SPILLING
                           : old->depth >= CROWD_DEPTH_MAX || weir_mem_room(delta->mem) < 4 * old->bytes) {
        return false;
    }
    return weir__delta_rebuild(delta, table, position, split ? old->nslots : doubled(delta, old->nslots), split);
}

/* --- long keys ------------------------------------------------------------------------------------------------------- */

/* Room for a long key, or NULL when the budget has none. */
static uint8_t *key_room(struct weir_delta *delta, struct weir_delta_table *table, size_t len)
{
    struct key_chunk *last = table->nchunks == 0 ? NULL : &table->chunks[table->nchunks - 1];
    if (last == NULL || last->cap - last->len < len) {
        size_t cap = last == NULL ? KEY_CHUNK_BYTES_MIN : last->cap * 2;
        cap = cap > KEY_CHUNK_BYTES ? KEY_CHUNK_BYTES : cap;
        cap = cap < len ? len : cap;
        if (!charge(delta, cap)) {
            return NULL;
        }
        table->chunks = weir_vec_grow(table->chunks, &table->chunks_cap, sizeof(*table->chunks), table->nchunks + 1);
        last = &table->chunks[table->nchunks++];
        *last = (struct key_chunk){.data = weir_malloc(cap), .cap = cap};
    }
    uint8_t *room = last->data + last->len;
    last->len += len;
    table->keys_bytes += len;
    return room;
}

static void free_chunks(struct weir_delta *delta, struct key_chunk *chunks, size_t nchunks)
{
    for (size_t i = 0; i < nchunks; i++) {
        uncharge(delta, chunks[i].cap);
        weir_free(chunks[i].data);
    }
    weir_free(chunks);
}

/* Copies the long keys that live together when more than half are dead. Without room in the budget they stay as they are. */
void weir__delta_compact_keys(struct weir_delta *delta, struct weir_delta_table *table)
{
    if (table->keys_dead_bytes < KEY_CHUNK_BYTES || table->keys_dead_bytes * 2 < table->keys_bytes) {
        return;
    }
    size_t live = table->keys_bytes - table->keys_dead_bytes;
    if (live > 0 && !charge(delta, live)) {
        return;
    }
    struct key_chunk all = {.data = weir_malloc(live), .cap = live};
    for (uint64_t d = 0; d < 1ull << table->depth; d += 1ull << (table->depth - table->directory[d]->depth)) {
        const struct segment *segment = table->directory[d];
        for (uint32_t i = 0; i < segment->nslots; i++) {
            struct slot *slot = slot_at(delta, segment, i);
            if ((slot->meta & SLOT_STATE_MASK) != SLOT_LIVE || slot_key_len(slot) <= delta->inline_bytes) {
                continue;
            }
            struct weir_slice key = slot_key(delta, slot);
            uint8_t *copy = all.data + all.len;
            memcpy(copy, key.data, key.len);
            all.len += key.len;
            memcpy(slot + 1, &copy, sizeof(copy));
        }
    }
    weir_assert(all.len == live);
    free_chunks(delta, table->chunks, table->nchunks);
    table->chunks = weir_calloc(1, sizeof(*table->chunks));
    table->chunks[0] = all;
    table->nchunks = 1;
    table->chunks_cap = 1;
    table->keys_bytes = live;
    table->keys_dead_bytes = 0;
}

/* --- tables ---------------------------------------------------------------------------------------------------------- */

void weir__delta_table_destroy(struct weir_delta *delta, struct weir_delta_table *table)
{
    uint64_t places = 1ull << table->depth;
    for (uint64_t i = 0; i < places;) {
        uint64_t span = 1ull << (table->depth - table->directory[i]->depth);
        segment_destroy(delta, table->directory[i]);
        i += span;
    }
    uncharge(delta, (places - 1) * sizeof(struct segment *)); /* the first place is not charged */
    weir_free(table->directory);
    free_chunks(delta, table->chunks, table->nchunks);
    weir_free(table);
}

static bool give_up_spare(struct weir_delta *delta)
{
    if (delta->nspares == 0) {
        return false;
    }
    weir__delta_table_destroy(delta, delta->spares[--delta->nspares]);
    return true;
}

static struct weir_delta_table *table_create(struct weir_delta *delta, uint64_t entries)
{
    if (delta->nspares > 0) {
        return delta->spares[--delta->nspares];
    }
    uint32_t nslots = SEGMENT_SLOTS_MIN;
    while (nslots < delta->segment_slots_max && segment_range(nslots) / 4 * 3 < entries) {
        nslots *= 2;
    }
    nslots = nslots > delta->segment_slots_max ? delta->segment_slots_max : nslots;
    struct segment *segment = segment_create(delta, nslots, 0);
    if (segment == NULL && nslots > SEGMENT_SLOTS_MIN) {
        segment = segment_create(delta, SEGMENT_SLOTS_MIN, 0);
    }
    if (segment == NULL) {
        return NULL;
    }
    struct weir_delta_table *table = weir_calloc(1, sizeof(*table));
    table->directory = weir_calloc(1, sizeof(*table->directory));
    table->directory[0] = segment;
    return table;
}

/* Keeps a small table, emptied, for the next namespace. */
void weir__delta_retire(struct weir_delta *delta, struct weir_delta_table *table)
{
    struct segment *segment = table->directory[0];
    if (table->depth > 0 || segment->bytes > SPARE_SEGMENT_BYTES_MAX || delta->nspares == SPARE_TABLES_MAX) {
        weir__delta_table_destroy(delta, table);
        return;
    }
    memset(segment->slots, 0, (size_t)segment->nslots * delta->slot_bytes);
    segment->used = 0;
    segment->live = 0;
    free_chunks(delta, table->chunks, table->nchunks);
    *table = (struct weir_delta_table){.directory = table->directory};
    delta->spares[delta->nspares++] = table;
}

void weir_delta_destroy(struct weir_delta *delta)
{
    if (delta == NULL) {
        return;
    }
    for (size_t i = 0; i < delta->ntables; i++) {
        weir__delta_table_destroy(delta, delta->tables[i]);
    }
    for (uint32_t i = 0; i < delta->nspares; i++) {
        weir__delta_table_destroy(delta, delta->spares[i]);
    }
    weir__delta_freeze_fini(delta);
    weir_delta_destroy(delta->spilling.erased);
    weir_delta_destroy(delta->spilling.erased_frozen);
    weir_assert(delta->bytes == 0);
    weir_free(delta->tables);
    weir_free(delta);
}

/* The first table whose namespace is >= space: index, ntables when there is none. */
static size_t lower_bound(const struct weir_delta *delta, int64_t space)
{
    size_t low = 0;
    size_t high = delta->ntables;
    while (low < high) {
        size_t mid = low + (high - low) / 2;
        if (delta->tables[mid]->space < space) {
            low = mid + 1;
        } else {
            high = mid;
        }
    }
    return low;
}

struct weir_delta_table *weir__delta_find_table(const struct weir_delta *delta, int64_t space)
{
    size_t i = delta->ntables == 1 ? 0 : lower_bound(delta, space);
    return i < delta->ntables && delta->tables[i]->space == space ? delta->tables[i] : NULL;
}

/* Puts a table in its place among the namespaces, at index i. */
static void add_table(struct weir_delta *delta, size_t i, int64_t space, struct weir_delta_table *table)
{
    table->space = space;
    table->made_in = delta->period;
    delta->tables = weir_vec_grow(delta->tables, &delta->tables_cap, sizeof(*delta->tables), delta->ntables + 1);
    memmove(delta->tables + i + 1, delta->tables + i, (delta->ntables - i) * sizeof(*delta->tables));
    delta->tables[i] = table;
    delta->ntables++;
}

/* The entries that a new table at index i gets room for (DELTA-1). A few early rows may open many
 * namespaces, so a table is large only beside a neighbour that is well filled. */
static uint64_t expected_entries(const struct weir_delta *delta, size_t i)
{
    if (delta->ntables == 0) {
        return delta->expected;
    }
    uint64_t vouched = 2 * delta->tables[i > 0 ? i - 1 : 0]->live;
    return vouched < delta->expected ? vouched : delta->expected;
}

static struct weir_delta_table *make_table(struct weir_delta *delta, size_t i, int64_t space, uint64_t entries)
{
    struct weir_delta_table *table = table_create(delta, entries);
    if (table != NULL) {
        add_table(delta, i, space, table);
    }
    return table;
}

static struct weir_delta_table *find_or_make_table(struct weir_delta *delta, int64_t space)
{
    size_t i = lower_bound(delta, space);
    if (i < delta->ntables && delta->tables[i]->space == space) {
        return delta->tables[i];
    }
    return make_table(delta, i, space, expected_entries(delta, i));
}

struct weir_delta_table *weir__delta_table_of(struct weir_delta *delta, int64_t space)
{
    bool overdraw = delta->overdraw;
    delta->overdraw = true;
    struct weir_delta_table *table = find_or_make_table(delta, space);
    delta->overdraw = overdraw;
    return table;
}

/* Splits a few segments of an empty table. True: all have that depth, or the budget has no room. */
static bool split_empty_table(struct weir_delta *delta, struct weir_delta_table *table, uint32_t depth)
{
    enum { SEGMENTS_PER_CALL = 8 };
    weir_assert(table->live == 0);
    while (table->depth < depth) {
        if (!grow_directory(delta, table)) {
            return true;
        }
    }
    uint32_t made = 0;
    for (uint64_t first = 0; first < 1ull << table->depth && made < SEGMENTS_PER_CALL;) {
        struct segment *low = table->directory[first];
        uint64_t span = 1ull << (table->depth - low->depth);
        if (low->depth >= depth) {
            first += span;
            continue;
        }
        struct segment *high = segment_create(delta, delta->segment_slots_max, low->depth + 1);
        if (high == NULL) {
            return true;
        }
        low->depth++;
        for (uint64_t i = span / 2; i < span; i++) {
            table->directory[first + i] = high;
        }
        made++;
    }
    return made < SEGMENTS_PER_CALL;
}

/* Grows a few segments that are too small for their part of so many entries. True: none is left, or
 * the budget has no room. */
static bool grow_table(struct weir_delta *delta, struct weir_delta_table *table, uint64_t entries)
{
    enum { REBUILDS_PER_CALL = 4 };
    uint64_t position = 0;
    for (uint32_t rebuilt = 0; rebuilt < REBUILDS_PER_CALL;) {
        const struct segment *segment = table->directory[directory_index(table, position)];
        if (entries >> segment->depth > segment->range / 4 * 3 && segment->depth < DIRECTORY_DEPTH_MAX) {
            bool split = segment->nslots >= delta->segment_slots_max;
            if (!weir__delta_rebuild(delta, table, position, split ? segment->nslots : doubled(delta, segment->nslots), split)) {
                return true;
            }
            rebuilt++;
        } else if ((position += segment_span(segment)) == 0) {
            return true;
        }
    }
    return false;
}

bool weir_delta_reserve(struct weir_delta *delta, int64_t namespace_, uint64_t entries)
{
    while (give_up_spare(delta)) { /* too small, or too large */
    }
    /* Between half of the mean limit and the mean limit, as growth would leave it. */
    uint64_t most = segment_range(delta->segment_slots_max) / 8 * 5;
    uint32_t depth = 0;
    while (depth < DIRECTORY_DEPTH_MAX && entries >> depth > most) {
        depth++;
    }
    struct weir_delta_table *table = weir__delta_find_table(delta, namespace_);
    if (table == NULL) {
        table = make_table(delta, lower_bound(delta, namespace_), namespace_, depth == 0 ? entries : delta->segment_slots_max);
    }
    return table == NULL || ((table->live > 0 || split_empty_table(delta, table, depth)) && grow_table(delta, table, entries));
}

/* Takes the first tomb between a key's home and the free slot, or else the free slot. Otherwise a key
 * that is erased and made again and again would lengthen its own search. */
static struct slot *take_slot(const struct weir_delta *delta, struct segment *segment, uint64_t position, struct slot *free_slot)
{
    if (segment->live < segment->used) {
        for (struct slot *slot = home_slot(delta, segment, position); slot != free_slot; slot = slot_next(delta, slot)) {
            if (slot->meta == SLOT_TOMB) {
                return memset(slot, 0, delta->slot_bytes);
            }
        }
    }
    segment->used++;
    return free_slot;
}

/* A new entry; NULL when the budget has no room. */
static struct slot *insert(struct weir_delta *delta, struct weir_delta_table *table, uint64_t hash, struct weir_slice key)
{
    uint64_t position = position_of(delta, hash);
    struct segment *segment;
    struct slot *slot;
    for (;;) {
        segment = table->directory[directory_index(table, position)];
        struct slot *home = home_slot(delta, segment, position);
        slot = probe(delta, home, hash, key);
        if ((size_t)((uint8_t *)slot - (uint8_t *)home) > (size_t)CROWD_SLOTS * delta->slot_bytes &&
            spread_crowd(delta, table, position)) {
            continue;
        }
        if (segment->used < segment->limit && slot != slot_at(delta, segment, segment->nslots - 1)) {
            break;
        }
        if (!make_room(delta, table, position)) {
            return NULL;
        }
    }
    weir_assert(slot->meta == 0);
    weir_assert(key.len < WEIR_DELTA_KEY_BYTES_MAX);
    uint8_t *room = NULL;
    if (key.len > delta->inline_bytes && (room = key_room(delta, table, key.len)) == NULL) {
        return NULL;
    }
    slot = take_slot(delta, segment, position, slot);
    if (room != NULL) {
        memcpy(room, key.data, key.len);
        memcpy(slot + 1, &room, sizeof(room));
    } else if (key.len > 0) {
        memcpy(slot + 1, key.data, key.len);
    }
    slot->hash = hash;
    slot->meta = (uint32_t)key.len << SLOT_LEN_SHIFT | SLOT_LIVE;
    segment->live++;
    table->live++;
    delta->live++;
    return slot;
}

/* --- lookups --------------------------------------------------------------------------------------------------------- */

struct lookup {
    struct weir_delta_table *table;
    struct slot *home;
};

/* Finds tables and home slots of a block of rows and starts loading them. */
static bool prepare_block(struct weir_delta *delta, const int64_t *namespaces, const uint64_t *hashes, uint32_t count,
                          struct lookup *lookups)
{
    struct weir_delta_table *table = NULL;
    for (uint32_t i = 0; i < count; i++) {
        int64_t space = namespaces == NULL ? 0 : namespaces[i];
        if (table == NULL || table->space != space) {
            table = find_or_make_table(delta, space);
            if (table == NULL) {
                return false;
            }
        }
        uint64_t position = position_of(delta, hashes[i]);
        struct slot *home = home_slot(delta, table->directory[directory_index(table, position)], position);
        __builtin_prefetch(home, 1);
        __builtin_prefetch((const uint8_t *)home + 64, 1);
        lookups[i] = (struct lookup){.table = table, .home = home};
    }
    return true;
}

/* One pass over all rows: entries are made, payloads noted. Growth may have moved those of the first
 * *out_stale rows since. */
static bool get_pass(struct weir_delta *delta, const int64_t *namespaces, const uint64_t *hashes, const struct weir_slice *keys,
                     uint32_t count, uint8_t **out_payloads, bool *created, uint32_t *out_stale)
{
    *out_stale = 0;
    struct lookup lookups[BLOCK_ROWS];
    for (uint32_t base = 0; base < count; base += BLOCK_ROWS) {
        uint32_t rows = count - base < BLOCK_ROWS ? count - base : BLOCK_ROWS;
        if (!prepare_block(delta, namespaces == NULL ? NULL : namespaces + base, hashes + base, rows, lookups)) {
            return false;
        }
        uint32_t moves = delta->moves;
        for (uint32_t i = 0; keys[base].len > delta->inline_bytes && i < rows; i++) { /* long keys lie outside their slots */
            __builtin_prefetch(slot_key(delta, lookups[i].home).data);
        }
        for (uint32_t i = 0; i < rows; i++) {
            uint64_t hash = hashes[base + i];
            struct weir_delta_table *table = lookups[i].table;
            struct slot *home = lookups[i].home;
            if (moves != delta->moves) {
                uint64_t position = position_of(delta, hash);
                home = home_slot(delta, table->directory[directory_index(table, position)], position);
            }
            struct slot *slot = probe(delta, home, hash, keys[base + i]);
            if (slot->meta == 0) {
                uint32_t moves_before = delta->moves;
                slot = insert(delta, table, hash, keys[base + i]);
                if (slot == NULL) {
                    return false;
                }
                *out_stale = moves_before != delta->moves ? base + i : *out_stale;
                if (created != NULL) {
                    created[base + i] = true;
                }
            }
            touch(delta, table, slot);
            out_payloads[base + i] = (uint8_t *)slot + delta->payload_at;
        }
    }
    return true;
}

enum weir_rc weir_delta_get_many(struct weir_delta *delta, const int64_t *namespaces, const uint64_t *hashes,
                                 const struct weir_slice *keys, uint32_t count, uint8_t **out_payloads, bool *created)
{
    if (created != NULL) {
        memset(created, 0, count * sizeof(*created));
    }
    if (!delta->overdraw && weir_mem_overdrawn(delta->mem)) { /* by strings that payloads refer to, say */
        return WEIR_AGAIN;
    }
    uint32_t stale;
    if (!get_pass(delta, namespaces, hashes, keys, count, out_payloads, created, &stale)) {
        return WEIR_AGAIN;
    }
    if (stale > 0) { /* now every entry is there */
        uint32_t moves = delta->moves;
        bool all = get_pass(delta, namespaces, hashes, keys, stale, out_payloads, created, &stale);
        weir_assert(all);
        weir_assert(moves == delta->moves);
    }
    return WEIR_OK;
}

static inline struct slot *find_home(const struct weir_delta *delta, const struct weir_delta_table *table, uint64_t hash)
{
    uint64_t position = position_of(delta, hash);
    return table == NULL ? NULL : home_slot(delta, table->directory[directory_index(table, position)], position);
}

static const uint8_t *find_from(const struct weir_delta *delta, struct slot *home, uint64_t hash, struct weir_slice key)
{
    struct slot *slot = home == NULL ? NULL : probe(delta, home, hash, key);
    if (slot == NULL || slot->meta == 0) {
        return NULL;
    }
    if (slot->period == PERIOD_UNUSED) {
        slot->period = PERIOD_READ;
    }
    return (const uint8_t *)slot + delta->payload_at;
}

void weir_delta_find_many(const struct weir_delta *delta, const int64_t *namespaces, const uint64_t *hashes,
                          const struct weir_slice *keys, uint32_t count, const uint8_t **out_payloads)
{
    struct slot *homes[BLOCK_ROWS];
    const struct weir_delta_table *table = NULL;
    for (uint32_t base = 0; base < count; base += BLOCK_ROWS) {
        uint32_t rows = count - base < BLOCK_ROWS ? count - base : BLOCK_ROWS;
        for (uint32_t i = 0; i < rows; i++) {
            int64_t space = namespaces == NULL ? 0 : namespaces[base + i];
            table = table != NULL && table->space == space ? table : weir__delta_find_table(delta, space);
            homes[i] = find_home(delta, table, hashes[base + i]);
            if (homes[i] != NULL) {
                __builtin_prefetch(homes[i]);
                __builtin_prefetch((const uint8_t *)homes[i] + 64);
            }
        }
        for (uint32_t i = 0; i < rows; i++) {
            out_payloads[base + i] = find_from(delta, homes[i], hashes[base + i], keys[base + i]);
        }
    }
}

const uint8_t *weir_delta_find(const struct weir_delta *delta, int64_t namespace_, uint64_t hash, struct weir_slice key)
{
    return find_from(delta, find_home(delta, weir__delta_find_table(delta, namespace_), hash), hash, key);
}

uint8_t *weir_delta_touch(struct weir_delta *delta, int64_t namespace_, const uint8_t *payload)
{
    struct slot *slot = (struct slot *)(uintptr_t)(payload - delta->payload_at);
    if (slot->period != delta->period) {
        touch(delta, weir__delta_find_table(delta, namespace_), slot);
    }
    return (uint8_t *)slot + delta->payload_at;
}

struct slot *weir__delta_make_slot(struct weir_delta *delta, int64_t space, uint64_t hash, struct weir_slice key)
{
    bool overdraw = delta->overdraw;
    delta->overdraw = true;
    struct slot *slot = insert(delta, find_or_make_table(delta, space), hash, key);
    delta->overdraw = overdraw;
    weir_assert(slot != NULL);
    return slot;
}

uint8_t *weir_delta_make(struct weir_delta *delta, int64_t namespace_, uint64_t hash, struct weir_slice key)
{
    struct slot *slot = weir__delta_make_slot(delta, namespace_, hash, key);
    mark_written(delta, weir__delta_find_table(delta, namespace_), slot);
    return (uint8_t *)slot + delta->payload_at;
}

void weir__delta_vacate(struct weir_delta *delta, struct weir_delta_table *table, struct segment *segment, struct slot *slot)
{
    uint32_t len = slot_key_len(slot);
    table->keys_dead_bytes += len > delta->inline_bytes ? len : 0;
    slot->meta = SLOT_TOMB; /* keeps the probes through it together; goes when the segment is rebuilt */
    segment->live--;
    table->live--;
    delta->live--;
}

void weir_delta_erase(struct weir_delta *delta, int64_t namespace_, uint8_t *payload)
{
    struct weir_delta_table *table = weir__delta_find_table(delta, namespace_);
    weir_assert(table != NULL);
    struct slot *slot = (struct slot *)(void *)(payload - delta->payload_at);
    weir_assert((slot->meta & SLOT_STATE_MASK) == SLOT_LIVE);
    touch(delta, table, slot);
    weir__delta_note_erase(delta, table, slot);
    weir__delta_vacate(delta, table, table->directory[directory_index(table, position_of(delta, slot->hash))], slot);
    weir__delta_compact_keys(delta, table);
}

uint32_t weir_delta_spaces(const struct weir_delta *delta)
{
    return (uint32_t)delta->ntables;
}

int64_t weir_delta_space(const struct weir_delta *delta, uint32_t i)
{
    weir_assert(i < delta->ntables);
    return delta->tables[i]->space;
}

uint32_t weir_delta_spaces_before(const struct weir_delta *delta, int64_t namespace_)
{
    return (uint32_t)lower_bound(delta, namespace_);
}

void weir_delta_drop(struct weir_delta *delta, int64_t last)
{
    size_t count = 0;
    while (count < delta->ntables && delta->tables[count]->space <= last) {
        struct weir_delta_table *table = delta->tables[count];
        delta->live -= table->live;
        delta->spilling.evicted -= table->evicted;
        delta->expected = table->live;
        weir__delta_note_drop(delta, table);
        if (!weir__delta_outlives(delta, table)) {
            weir__delta_retire(delta, table);
        }
        count++;
    }
    if (count > 0) {
        delta->ntables -= count;
        memmove(delta->tables, delta->tables + count, delta->ntables * sizeof(*delta->tables));
        delta->moves++;
    }
}

uint64_t weir_delta_space_entries(const struct weir_delta *delta, uint32_t i)
{
    weir_assert(i < delta->ntables);
    return delta->tables[i]->live + delta->tables[i]->evicted;
}

uint64_t weir_delta_entries_in(const struct weir_delta *delta, int64_t namespace_)
{
    const struct weir_delta_table *table = weir__delta_find_table(delta, namespace_);
    return table == NULL ? 0 : table->live;
}

uint64_t weir_delta_slot_bytes(const struct weir_delta *delta)
{
    return delta->slot_bytes;
}

uint64_t weir_delta_entries(const struct weir_delta *delta)
{
    return delta->live;
}

uint64_t weir_delta_live_bytes(const struct weir_delta *delta)
{
    uint64_t bytes = delta->live * delta->slot_bytes;
    for (size_t i = 0; i < delta->ntables; i++) {
        bytes += delta->tables[i]->keys_bytes - delta->tables[i]->keys_dead_bytes;
    }
    return bytes;
}

uint64_t weir_delta_bytes(const struct weir_delta *delta)
{
    return delta->bytes;
}
