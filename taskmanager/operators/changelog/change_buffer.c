#include "taskmanager/operators/changelog/change_buffer.h"

#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/data/batch_slice.h"
#include "common/data/rowkey.h"

enum { BUCKETS_MIN = 64, PREFETCH_ROWS = 8 };

struct entry {
    struct weir_list link; /* the first member */
    int64_t count;         /* of a counted row; else 1 if the last change has added a row, or -1 */
    uint8_t *last;         /* the row that was added last */
    uint32_t last_len, last_cap;
    uint32_t key_len, before_len;
    enum weir_row_kind first_kind;
    uint8_t bytes[]; /* the key, and then the row that the first change has retracted, if any */
};

/* Of a table with linear probing. A new key is found to be absent without reading any entry. */
struct bucket {
    uint64_t hash;
    struct entry *entry; /* NULL: free */
};

struct weir_change_buffer {
    const struct weir_netting *netting;
    struct weir_arena *arena;
    struct weir_list entries;
    struct bucket *buckets;
    uint64_t nentries, nbuckets; /* the second is a power of two */
};

struct change {
    enum weir_row_kind kind;
    uint64_t hash;
    struct weir_slice key, row;
};

struct weir_change_buffer *weir_change_buffer_create(const struct weir_netting *netting)
{
    struct weir_change_buffer *buffer = weir_malloc(sizeof(*buffer));
    *buffer = (struct weir_change_buffer){.netting = netting, .arena = weir_arena_create(0)};
    weir_list_init(&buffer->entries);
    return buffer;
}

void weir_change_buffer_destroy(struct weir_change_buffer *buffer)
{
    if (buffer != NULL) {
        weir_arena_destroy(buffer->arena);
        weir_free(buffer->buckets);
        weir_free(buffer);
    }
}

uint64_t weir_change_buffer_keys(const struct weir_change_buffer *buffer)
{
    return buffer->nentries;
}

uint64_t weir_change_buffer_bytes(const struct weir_change_buffer *buffer)
{
    return weir_arena_used_bytes(buffer->arena) + (buffer->nbuckets * sizeof(struct bucket));
}

/* --- adding --- */

static bool retracts(enum weir_row_kind kind)
{
    return kind == WEIR_UPDATE_BEFORE || kind == WEIR_DELETE;
}

static void add_buckets(struct weir_change_buffer *buffer)
{
    uint64_t count = buffer->nbuckets == 0 ? BUCKETS_MIN : 2 * buffer->nbuckets;
    struct bucket *buckets = weir_calloc(count, sizeof(*buckets));
    for (uint64_t i = 0; i < buffer->nbuckets; i++) {
        if (buffer->buckets[i].entry != NULL) {
            uint64_t at = buffer->buckets[i].hash & (count - 1);
            while (buckets[at].entry != NULL) {
                at = (at + 1) & (count - 1);
            }
            buckets[at] = buffer->buckets[i];
        }
    }
    weir_free(buffer->buckets);
    buffer->buckets = buckets;
    buffer->nbuckets = count;
}

static struct entry *find_or_add(struct weir_change_buffer *buffer, const struct change *change)
{
    if (2 * buffer->nentries == buffer->nbuckets) {
        add_buckets(buffer);
    }
    uint64_t mask = buffer->nbuckets - 1, at = change->hash & mask;
    for (; buffer->buckets[at].entry != NULL; at = (at + 1) & mask) {
        struct entry *entry = buffer->buckets[at].entry;
        if (buffer->buckets[at].hash == change->hash && weir_slice_eq(weir_slice(entry->bytes, entry->key_len), change->key)) {
            return entry;
        }
    }
    size_t before_len = retracts(change->kind) && buffer->netting->form != WEIR_NET_COUNTS ? change->row.len : 0;
    struct entry *entry = weir_arena_alloc(buffer->arena, sizeof(*entry) + change->key.len + before_len);
    *entry = (struct entry){.key_len = (uint32_t)change->key.len, .before_len = (uint32_t)before_len, .first_kind = change->kind};
    if (change->key.len > 0) {
        memcpy(entry->bytes, change->key.data, change->key.len);
    }
    memcpy(entry->bytes + entry->key_len, change->row.data, before_len);
    buffer->buckets[at] = (struct bucket){change->hash, entry};
    weir_list_push_back(&buffer->entries, &entry->link);
    buffer->nentries++;
    return entry;
}

static void set_last(struct weir_change_buffer *buffer, struct entry *entry, struct weir_slice row)
{
    if (entry->last == NULL || row.len > entry->last_cap) {
        entry->last_cap = (uint32_t)row.len + (entry->last_cap / 2);
        entry->last = weir_arena_alloc(buffer->arena, entry->last_cap);
    }
    entry->last_len = (uint32_t)row.len;
    memcpy(entry->last, row.data, row.len);
}

static void add_change(struct weir_change_buffer *buffer, const struct change *change)
{
    struct entry *entry = find_or_add(buffer, change);
    int64_t weight = retracts(change->kind) ? -1 : 1;
    if (buffer->netting->form == WEIR_NET_COUNTS) {
        entry->count += weight;
        return;
    }
    entry->count = weight;
    if (weight > 0) {
        set_last(buffer, entry, change->row);
    }
    if (entry->link.next != &buffer->entries) { /* NET-2 */
        weir_list_remove(&entry->link);
        weir_list_push_back(&buffer->entries, &entry->link);
    }
}

/* Unless it is inlined, gcc drops its calls. */
static inline __attribute__((always_inline)) void prefetch(const struct weir_change_buffer *buffer, const struct weir_rowkeys *keys,
                                                           uint32_t row)
{
    if (keys->hash != NULL && buffer->buckets != NULL && row + PREFETCH_ROWS < keys->count) {
        __builtin_prefetch(&buffer->buckets[keys->hash[row + PREFETCH_ROWS] & (buffer->nbuckets - 1)]);
    }
}

void weir_change_buffer_add(struct weir_change_buffer *buffer, const struct weir_batch *batch)
{
    const struct weir_netting *netting = buffer->netting;
    const uint16_t *sel = weir_batch_sel(batch);
    struct weir_arena *scratch = weir_arena_create(0);
    const struct weir_slice *rows = weir_rowbytes_encode(batch, sel, weir_batch_rows(batch), scratch);
    struct weir_rowkeys keys = {.key = rows};
    if (netting->form != WEIR_NET_COUNTS) {
        weir_rowkeys_make(batch, netting->keys, netting->nkeys, scratch, &keys);
    }
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
        prefetch(buffer, &keys, i);
        add_change(buffer, &(struct change){.kind = weir_batch_kind(batch, i),
                                            .hash = keys.hash != NULL ? keys.hash[i] : weir_hash_slice(rows[i], 0),
                                            .key = keys.key[i],
                                            .row = rows[i]});
    }
    weir_arena_destroy(scratch);
}

/* --- taking --- */

static struct weir_slice before_of(const struct entry *entry)
{
    return weir_slice(entry->bytes + entry->key_len, entry->before_len);
}

static void queue_live(const struct weir_netting *netting, const struct entry *entry, struct weir_row_queue *queue)
{
    struct weir_slice before = before_of(entry), last = weir_slice(entry->last, entry->last_len);
    bool is_complete = netting->form == WEIR_NET_RETRACTIONS;
    /* Among upserts, a -D may have only its key. */
    if (!netting->keeps_unchanged && (is_complete || entry->first_kind == WEIR_UPDATE_BEFORE) && weir_slice_eq(before, last)) {
        return;
    }
    if (is_complete && before.len > 0) {
        weir_row_queue_add_row(queue, WEIR_UPDATE_BEFORE, before, 1);
    }
    weir_row_queue_add_row(queue, entry->first_kind == WEIR_INSERT ? WEIR_INSERT : WEIR_UPDATE_AFTER, last, 1);
}

static void queue_deleted(const struct weir_netting *netting, const struct entry *entry, struct weir_row_queue *queue)
{
    struct weir_slice last = weir_slice(entry->last, entry->last_len);
    if (entry->before_len > 0) {
        weir_row_queue_add_row(queue, WEIR_DELETE, before_of(entry), 1);
    } else if (netting->keeps_deletes || entry->first_kind != WEIR_INSERT) {
        if (netting->form == WEIR_NET_RETRACTIONS) { /* NET-1 */
            weir_row_queue_add_row(queue, entry->first_kind, last, 1);
        }
        weir_row_queue_add_row(queue, WEIR_DELETE, last, 1);
    }
}

bool weir_change_buffer_take(struct weir_change_buffer *buffer, uint64_t keys_max, struct weir_row_queue *queue)
{
    bool has_any = !weir_list_empty(&buffer->entries);
    for (uint64_t i = 0; i < keys_max && !weir_list_empty(&buffer->entries); i++) {
        const struct entry *entry = (struct entry *)weir_list_pop_front(&buffer->entries);
        if (buffer->netting->form != WEIR_NET_COUNTS) {
            (entry->count > 0 ? queue_live : queue_deleted)(buffer->netting, entry, queue);
        } else if (entry->count != 0) {
            weir_row_queue_add_row(queue, entry->count > 0 ? WEIR_INSERT : WEIR_DELETE, weir_slice(entry->bytes, entry->key_len),
                                   entry->count > 0 ? entry->count : -entry->count);
        }
    }
    return has_any;
}

/* --- within one batch --- */

/* Keys tend to come first, so the comparison begins at the end. */
static bool ends_unchanged_update(const struct weir_batch *batch, uint32_t row)
{
    uint32_t before = weir_batch_physical(batch, row - 1), after = weir_batch_physical(batch, row);
    bool is_same = weir_batch_ends_update(batch, row);
    for (uint32_t i = batch->ncols; is_same && i > 0; i--) {
        is_same = weir_column_rows_equal(&batch->cols[i - 1], before, after);
    }
    return is_same;
}

struct weir_batch *weir_changes_drop_unchanged(struct weir_batch *batch)
{
    if (batch->row_kinds == NULL) {
        return weir_batch_ref(batch);
    }
    uint16_t kept[WEIR_BATCH_ROWS_MAX];
    uint32_t count = 0, rows = weir_batch_rows(batch);
    for (uint32_t i = 0; i < rows; i++) {
        if (i + 1 < rows && ends_unchanged_update(batch, i + 1)) {
            i++;
        } else {
            kept[count++] = (uint16_t)weir_batch_physical(batch, i);
        }
    }
    if (count == 0 || count == rows) {
        return count == 0 ? NULL : weir_batch_ref(batch);
    }
    struct weir_buffer *chosen = weir_buffer_create(count * sizeof(*kept), batch->mem);
    memcpy(chosen->data, kept, count * sizeof(*kept));
    return weir_batch_select_take(batch, chosen, count);
}
