#include "taskmanager/state/timer_buffer.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

enum { CAP_MIN = 16, KEPT_BYTES_MAX = 64 << 10, SPARE_BYTES_MAX = 512 << 10, ALLOCATION_OVERHEAD_BYTES = 16 };

struct buffered_timer {
    struct weir_grouped_timer value; /* first member */
    struct buffered_timer *next_in_list, *next_in_bucket;
    uint32_t bucket_hash;
    bool is_cancelled; /* it is freed when it comes first, or when most timers are cancelled */
    uint8_t key[];
};

/* The time is repeated here, so that sifting seldom reads a timer. That is why weir_heap is not used. */
struct timer_slot {
    int64_t due;
    struct buffered_timer *timer;
};

static size_t timer_bytes(const struct buffered_timer *timer)
{
    return sizeof(*timer) + timer->value.timer.key.len + ALLOCATION_OVERHEAD_BYTES;
}

/* --- the order --- */

static inline bool is_before(struct timer_slot a, struct timer_slot b)
{
    if (__builtin_expect(a.due == b.due, 0)) {
        return weir_grouped_timer_compare(&a.timer->value, &b.timer->value) < 0;
    }
    return a.due < b.due;
}

static void sift_up(struct timer_slot *heap, size_t hole, struct timer_slot slot)
{
    for (; hole > 0 && is_before(slot, heap[(hole - 1) / 2]); hole = (hole - 1) / 2) {
        heap[hole] = heap[(hole - 1) / 2];
    }
    heap[hole] = slot;
}

static void pop_heap(struct weir_timer_buffer *buffer)
{
    struct timer_slot *heap = buffer->priv.heap;
    size_t count = --buffer->priv.heap_count, hole = 0;
    for (size_t child = 1; child < count; child = 2 * hole + 1) {
        child += child + 1 < count && is_before(heap[child + 1], heap[child]);
        heap[hole] = heap[child];
        hole = child;
    }
    sift_up(heap, hole, heap[count]);
}

static void enqueue(struct weir_timer_buffer *buffer, struct buffered_timer *timer)
{
    timer->next_in_list = NULL;
    if (buffer->priv.first == NULL) {
        buffer->priv.first = buffer->priv.last = timer;
    } else if (weir_grouped_timer_compare(&buffer->priv.last->value, &timer->value) < 0) {
        buffer->priv.last->next_in_list = timer;
        buffer->priv.last = timer;
    } else {
        size_t cap = buffer->priv.heap_cap;
        buffer->priv.heap =
            weir_vec_grow(buffer->priv.heap, &buffer->priv.heap_cap, sizeof(struct timer_slot), buffer->priv.heap_count + 1);
        buffer->bytes += (buffer->priv.heap_cap - cap) * sizeof(struct timer_slot);
        sift_up(buffer->priv.heap, buffer->priv.heap_count++, (struct timer_slot){timer->value.timer.due, timer});
    }
}

/* --- the set --- */

static uint32_t hash_timer(const struct weir_grouped_timer *timer)
{
    return (uint32_t)weir_hash_slice(timer->timer.key, weir_hash_u64((uint64_t)timer->timer.due, timer->group));
}

static struct buffered_timer **bucket_of(const struct weir_timer_buffer *buffer, uint32_t hash)
{
    return &buffer->priv.buckets[hash & (buffer->priv.cap - 1)];
}

static struct buffered_timer *find(const struct weir_timer_buffer *buffer, const struct weir_grouped_timer *wanted, uint32_t hash)
{
    struct buffered_timer *timer = buffer->priv.count == 0 ? NULL : *bucket_of(buffer, hash);
    while (timer != NULL && (timer->bucket_hash != hash || weir_grouped_timer_compare(&timer->value, wanted) != 0)) {
        timer = timer->next_in_bucket;
    }
    return timer;
}

static void insert(struct weir_timer_buffer *buffer, struct buffered_timer *timer)
{
    if (!buffer->is_unique) {
        timer->next_in_bucket = *bucket_of(buffer, timer->bucket_hash);
        *bucket_of(buffer, timer->bucket_hash) = timer;
    }
    enqueue(buffer, timer);
    buffer->priv.count++;
    buffer->bytes += timer_bytes(timer);
}

static void move_or_free(struct weir_timer_buffer *buffer, struct buffered_timer *timer)
{
    if (timer->is_cancelled || buffer->priv.cap == 0) {
        weir_free(timer);
    } else {
        insert(buffer, timer);
    }
}

/* Frees the cancelled timers, or with a capacity of 0 all. */
static void rebuild(struct weir_timer_buffer *buffer, size_t cap)
{
    struct weir_timer_buffer old = *buffer;
    *buffer = (struct weir_timer_buffer){
        .is_unique = old.is_unique, .bytes = cap * sizeof(struct buffered_timer *), .spares = old.spares, .priv.cap = cap};
    if (cap > 0) {
        buffer->priv.buckets = (struct buffered_timer **)weir_calloc(cap, sizeof(struct buffered_timer *));
    }
    while (old.priv.first != NULL) {
        struct buffered_timer *timer = old.priv.first;
        old.priv.first = timer->next_in_list;
        move_or_free(buffer, timer);
    }
    for (size_t i = 0; i < old.priv.heap_count; i++) {
        move_or_free(buffer, old.priv.heap[i].timer);
    }
    weir_free(old.priv.heap);
    weir_free((void *)old.priv.buckets);
}

void weir_timer_buffer_fini(struct weir_timer_buffer *buffer)
{
    rebuild(buffer, 0);
    weir_spare_blocks_limit(&buffer->spares, 0);
}

void weir_timer_buffer_add(struct weir_timer_buffer *buffer, const struct weir_grouped_timer *timer)
{
    uint32_t hash = buffer->is_unique ? 0 : hash_timer(timer);
    struct buffered_timer *kept = buffer->is_unique ? NULL : find(buffer, timer, hash);
    if (kept != NULL) {
        buffer->priv.cancelled -= kept->is_cancelled;
        kept->is_cancelled = false;
        kept->value.timer.hash = timer->timer.hash;
        return;
    }
    if (!buffer->is_unique && buffer->priv.count >= buffer->priv.cap / 2) {
        rebuild(buffer, buffer->priv.cap == 0 ? CAP_MIN : 2 * buffer->priv.cap);
    }
    struct weir_slice key = timer->timer.key;
    kept = weir_spare_blocks_alloc(&buffer->spares, sizeof(*kept) + key.len);
    *kept = (struct buffered_timer){.value = *timer, .bucket_hash = hash};
    kept->value.timer.key.data = kept->key;
    if (key.len > 0) {
        memcpy(kept->key, key.data, key.len);
    }
    insert(buffer, kept);
}

void weir_timer_buffer_cancel(struct weir_timer_buffer *buffer, const struct weir_grouped_timer *timer)
{
    weir_assert(!buffer->is_unique);
    struct buffered_timer *kept = find(buffer, timer, hash_timer(timer));
    if (kept == NULL || kept->is_cancelled) {
        return;
    }
    kept->is_cancelled = true;
    if (++buffer->priv.cancelled > buffer->priv.cap / 4) {
        rebuild(buffer, buffer->priv.cap);
    }
}

void weir_timer_buffer_pop(struct weir_timer_buffer *buffer, const struct weir_grouped_timer *first)
{
    struct buffered_timer *timer = buffer->priv.first;
    if (timer != NULL && first == &timer->value) {
        buffer->priv.first = timer->next_in_list;
        __builtin_prefetch(timer->next_in_list);
    } else {
        timer = buffer->priv.heap[0].timer;
        weir_assert(first == &timer->value);
        pop_heap(buffer);
    }
    if (!buffer->is_unique) {
        struct buffered_timer **link = bucket_of(buffer, timer->bucket_hash);
        while (*link != timer) {
            link = &(*link)->next_in_bucket;
        }
        *link = timer->next_in_bucket;
    }
    buffer->priv.cancelled -= timer->is_cancelled;
    buffer->bytes -= timer_bytes(timer);
    weir_spare_blocks_limit(&buffer->spares, SPARE_BYTES_MAX);
    weir_spare_blocks_free(&buffer->spares, timer, sizeof(*timer) + timer->value.timer.key.len);
    if (--buffer->priv.count == 0 && buffer->bytes > KEPT_BYTES_MAX) {
        rebuild(buffer, 0);
    }
}

const struct weir_grouped_timer *weir_timer_buffer_peek(struct weir_timer_buffer *buffer)
{
    for (;;) {
        struct buffered_timer *first = buffer->priv.first;
        if (buffer->priv.heap_count > 0 &&
            (first == NULL || is_before(buffer->priv.heap[0], (struct timer_slot){first->value.timer.due, first}))) {
            first = buffer->priv.heap[0].timer;
        }
        if (first == NULL || !first->is_cancelled) {
            return first == NULL ? NULL : &first->value;
        }
        weir_timer_buffer_pop(buffer, &first->value);
    }
}
