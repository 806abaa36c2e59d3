#include "taskmanager/state/map_node.h"

#include "common/base/assert.h"

static uint32_t head_bytes(const struct weir_map_node *node)
{
    return WEIR_MAP_ENTRY_HEAD_BYTES + (node->expires ? 8u : 0u);
}

/* A search would wait for its cache lines one after the other. */
static inline __attribute__((always_inline)) void prefetch_node(const struct weir_map_node *node)
{
    enum { CACHE_LINE_BYTES = 64 };
    uint32_t bytes = node->blob.len < WEIR_MAP_NODE_BYTES ? node->blob.len : WEIR_MAP_NODE_BYTES;
    for (uint32_t at = 0; at < bytes; at += CACHE_LINE_BYTES) {
        __builtin_prefetch(node->blob.data + at);
    }
}

static inline uint64_t word_at(const uint8_t *at)
{
    uint64_t word;
    memcpy(&word, at, 8);
    return __builtin_bswap64(word);
}

/* An order that is sought. */
struct needle {
    struct weir_slice order;
    uint64_t first_word; /* padded with zeros */
};

static inline struct needle needle_of(struct weir_slice order)
{
    struct needle needle = {.order = order, .first_word = order.len >= 8 ? word_at(order.data) : 0};
    for (size_t i = 0; order.len < 8 && i < order.len; i++) {
        needle.first_word |= (uint64_t)order.data[i] << (56 - (8 * i));
    }
    return needle;
}

/* Two numbers that compare as an entry's order and the needle do. */
struct difference {
    uint64_t entry, needle;
};

/* A short order is read as the end of a word that begins in the entry's head. */
static inline __attribute__((always_inline)) struct difference compare_entry(const uint8_t *entry, uint32_t head, struct needle needle)
{
    uint32_t len;
    memcpy(&len, entry + 8, 4);
    const uint8_t *order = entry + head;
    size_t common = len < needle.order.len ? len : needle.order.len;
    struct difference words;
    if (common < 8) {
        size_t taken = len < 8 ? len : 8, half_shift = 4 * (8 - taken);
        words = (struct difference){word_at(order + taken - 8) << half_shift << half_shift, needle.first_word};
    } else {
        size_t at = 0;
        while (at + 8 < common && memcmp(order + at, needle.order.data + at, 8) == 0) {
            at += 8;
        }
        at = at + 8 < common ? at : common - 8;
        words = (struct difference){word_at(order + at), word_at(needle.order.data + at)};
    }
    return __builtin_expect(words.entry != words.needle, 1) ? words : (struct difference){len, needle.order.len};
}

uint32_t weir_map_node_search(const struct weir_map_node *node, struct weir_slice order, bool *out_found)
{
    uint32_t low = node->level > 0 ? 1 : 0, head = head_bytes(node);
    *out_found = false;
    if (node->count <= low) {
        return low;
    }
    const uint8_t *data = node->blob.data, *offsets = data + node->blob.len - (4 * (size_t)node->count);
    struct needle needle = needle_of(order);
    /* The last entry is tried first, so that appending takes one comparison. */
    uint32_t high = node->count - 1U;
    struct difference last = compare_entry(data + weir_le_get_u32(offsets + (4 * (size_t)high)), head, needle);
    if (last.entry <= last.needle) {
        *out_found = last.entry == last.needle;
        return high + (last.entry < last.needle);
    }
    prefetch_node(node);
    /* The outcome of a comparison cannot be predicted, so nothing branches on it. */
    bool found = false;
    for (uint32_t count = high - low; count > 0; count /= 2) {
        struct difference middle = compare_entry(data + weir_le_get_u32(offsets + (4 * (size_t)(low + (count / 2)))), head, needle);
        low += -(uint32_t)(middle.entry < middle.needle) & ((count + 1) / 2);
        found |= middle.entry == middle.needle;
    }
    *out_found = found;
    return low;
}

/* Adds to the offsets of the entries from `first` on, modulo 2^32. */
static void shift_offsets(struct weir_map_node *node, uint32_t first, uint32_t bytes)
{
    uint8_t *end = node->blob.data + node->blob.len, *at = end - (4 * (size_t)(node->count - first));
    for (uint32_t four __attribute__((vector_size(16))); end - at >= 16; at += 16) {
        memcpy(&four, at, 16);
        four += bytes;
        memcpy(at, &four, 16);
    }
    for (; at < end; at += 4) {
        weir_le_put_u32(at, weir_le_get_u32(at) + bytes);
    }
}

/* Writes all of an entry but its order. */
static inline void write_entry(struct weir_map_node *node, uint8_t *at, const struct weir_map_entry *entry)
{
    uint32_t order_len = (uint32_t)entry->order.len;
    memcpy(at, &entry->count, 8);
    memcpy(at + 8, &order_len, 4);
    if (node->expires) {
        memcpy(at + WEIR_MAP_ENTRY_HEAD_BYTES, &entry->until, 8);
        node->until = entry->until < node->until ? entry->until : node->until;
    }
    if (entry->value.len > 0) {
        memmove(at + head_bytes(node) + order_len, entry->value.data, entry->value.len);
    }
}

void weir_map_node_insert(struct weir_map_node *node, uint32_t index, const struct weir_map_entry *entry, struct weir_blobs *blobs)
{
    weir_assert(index <= node->count);
    size_t bytes = head_bytes(node) + entry->order.len + entry->value.len;
    uint32_t at = weir_map_node_offset(node, index);
    uint32_t later_bytes = 4 * (node->count - index);
    uint32_t offset_at = node->blob.len - later_bytes;
    weir_blob_resize(&node->blob, node->blob.len + bytes + 4, blobs);
    uint8_t *data = node->blob.data;
    memmove(data + offset_at + bytes + 4, data + offset_at, later_bytes);
    memmove(data + at + bytes, data + at, offset_at - at);
    memcpy(data + offset_at + bytes, &at, 4);
    node->count++;
    shift_offsets(node, index + 1, (uint32_t)bytes);
    write_entry(node, data + at, entry);
    if (entry->order.len > 0) {
        memcpy(data + at + head_bytes(node), entry->order.data, entry->order.len);
    }
}

void weir_map_node_append(struct weir_map_node *node, const struct weir_map_entry *entries, uint32_t count, struct weir_blobs *blobs)
{
    weir_assert(count > 0);
    uint32_t at = weir_map_node_offset(node, node->count);
    size_t len = node->blob.len;
    for (uint32_t i = 0; i < count; i++) {
        len += weir_map_node_entry_bytes(node, &entries[i]);
    }
    weir_blob_resize(&node->blob, len, blobs);
    uint8_t *data = node->blob.data;
    uint8_t *offsets = data + len - 4 * (node->count + count);
    memmove(offsets, data + at, 4u * node->count);
    for (const struct weir_map_entry *entry = entries; entry < entries + count; entry++) {
        memcpy(offsets + 4 * node->count++, &at, 4);
        write_entry(node, data + at, entry);
        if (entry->order.len == 8) { /* a number, as most are, is copied without a call */
            memcpy(data + at + head_bytes(node), entry->order.data, 8);
        } else if (entry->order.len > 0) {
            memcpy(data + at + head_bytes(node), entry->order.data, entry->order.len);
        }
        at += (uint32_t)weir_map_node_entry_bytes(node, entry) - 4;
    }
}

void weir_map_node_remove_range(struct weir_map_node *node, uint32_t first, uint32_t end, struct weir_blobs *blobs)
{
    weir_assert(first < end);
    weir_assert(end <= node->count);
    uint32_t at = weir_map_node_offset(node, first);
    uint32_t bytes = weir_map_node_offset(node, end) - at;
    uint32_t offset_at = node->blob.len - 4 * (node->count - first);
    uint32_t later_bytes = 4 * (node->count - end);
    uint8_t *data = node->blob.data;
    shift_offsets(node, end, -bytes);
    memmove(data + at, data + at + bytes, offset_at - at - bytes);
    memmove(data + offset_at - bytes, data + node->blob.len - later_bytes, later_bytes);
    node->count = (uint16_t)(node->count - (end - first));
    weir_blob_resize(&node->blob, offset_at - bytes + later_bytes, blobs);
}

void weir_map_node_remove(struct weir_map_node *node, uint32_t index, struct weir_blobs *blobs)
{
    weir_map_node_remove_range(node, index, index + 1, blobs);
}

void weir_map_node_replace(struct weir_map_node *node, uint32_t index, const struct weir_map_entry *entry, struct weir_blobs *blobs)
{
    if (weir_map_node_entry(node, index).value.len == entry->value.len) {
        write_entry(node, node->blob.data + weir_map_node_offset(node, index), entry);
    } else {
        weir_map_node_remove(node, index, blobs);
        weir_map_node_insert(node, index, entry, blobs);
    }
}

void weir_map_node_expire(struct weir_map_node *node, int64_t floor, struct weir_blobs *blobs)
{
    node->until = INT64_MAX;
    for (uint32_t first = 0; first < node->count; first++) {
        uint32_t end = first;
        while (end < node->count && weir_map_node_entry(node, end).until < floor) {
            end++;
        }
        if (end < node->count && weir_map_node_entry(node, end).until < node->until) {
            node->until = weir_map_node_entry(node, end).until;
        }
        if (first < end) {
            weir_map_node_remove_range(node, first, end, blobs);
        }
    }
}

/* What each half of a split gets at least. Two children keep a tree of huge orders logarithmic. */
static uint32_t entries_min(const struct weir_map_node *node)
{
    return node->level == 0 ? 1 : 2;
}

bool weir_map_node_is_overfull(const struct weir_map_node *node)
{
    return node->blob.len > WEIR_MAP_NODE_BYTES && node->count >= 2 * entries_min(node);
}

static struct weir_map_node copy_range(const struct weir_map_node *node, uint32_t first, uint32_t end, struct weir_blobs *blobs)
{
    struct weir_map_node copy = {.until = node->until, .count = (uint16_t)(end - first), .level = node->level, .expires = node->expires};
    uint32_t at = weir_map_node_offset(node, first);
    uint32_t bytes = weir_map_node_offset(node, end) - at;
    weir_blob_resize(&copy.blob, bytes + 4u * copy.count, blobs);
    memcpy(copy.blob.data, node->blob.data + at, bytes);
    memcpy(copy.blob.data + bytes, node->blob.data + node->blob.len - 4 * (node->count - first), 4u * copy.count);
    shift_offsets(&copy, 0, -at);
    return copy;
}

struct weir_map_node weir_map_node_split(struct weir_map_node *node, bool appending, struct weir_blobs *blobs)
{
    weir_assert(weir_map_node_is_overfull(node));
    uint32_t lower_bytes_max = appending ? WEIR_MAP_NODE_BYTES : weir_map_node_offset(node, node->count) / 2;
    uint32_t cut = node->count - entries_min(node);
    while (cut > entries_min(node) && weir_map_node_offset(node, cut) > lower_bytes_max) {
        cut--;
    }
    struct weir_map_node lower = copy_range(node, 0, cut, blobs);
    struct weir_map_node upper = copy_range(node, cut, node->count, blobs);
    weir_blob_resize(&node->blob, 0, blobs);
    *node = lower;
    return upper;
}

void weir_map_node_encode_head(const struct weir_map_node *node, struct weir_buf *out)
{
    weir_buf_put_u8(out, node->level);
    weir_buf_put_u16(out, node->count);
    weir_buf_put_u32(out, node->last_child);
}

void weir_map_node_encode(const struct weir_map_node *node, struct weir_buf *out)
{
    weir_map_node_encode_head(node, out);
    weir_buf_put(out, node->blob.data, node->blob.len);
}

static bool entry_fits(const struct weir_map_node *node, uint32_t index)
{
    uint64_t at = weir_map_node_offset(node, index);
    uint64_t end = weir_map_node_offset(node, index + 1);
    if (end > weir_map_node_offset(node, node->count) || at + head_bytes(node) > end ||
        at + head_bytes(node) + weir_le_get_u32(node->blob.data + at + 8) > end) {
        return false;
    }
    struct weir_map_entry entry = weir_map_node_entry(node, index);
    bool is_lowest = index <= (node->level > 0 ? 1u : 0u);
    return entry.count != 0 && (is_lowest || weir_slice_cmp(weir_map_node_entry(node, index - 1).order, entry.order) < 0);
}

/* Makes a node whose blob only borrows the bytes. */
static bool view_node(struct weir_map_node *node, struct weir_slice bytes, bool leaves_expire)
{
    struct weir_reader reader = weir_reader(bytes);
    node->level = weir_read_u8(&reader);
    node->count = weir_read_u16(&reader);
    node->last_child = weir_read_u32(&reader);
    node->expires = leaves_expire && node->level == 0;
    node->until = INT64_MAX;
    if (reader.failed || node->level >= WEIR_MAP_LEVELS_MAX - 1 || node->count == 0 || node->count > WEIR_MAP_NODE_BYTES ||
        reader.rest.len < 4u * node->count || reader.rest.len > WEIR_BLOB_BYTES_MAX) {
        return false;
    }
    node->blob = (struct weir_blob){.data = (uint8_t *)(uintptr_t)reader.rest.data, .len = (uint32_t)reader.rest.len};
    for (uint32_t i = 0; i < node->count; i++) {
        if (!entry_fits(node, i)) {
            return false;
        }
        int64_t until = weir_map_node_entry(node, i).until;
        node->until = until < node->until ? until : node->until;
    }
    return true;
}

int64_t weir_map_node_encoded_until(struct weir_slice bytes)
{
    struct weir_map_node view;
    return view_node(&view, bytes, true) ? view.until : INT64_MIN;
}

bool weir_map_node_decode(struct weir_map_node *node, struct weir_slice bytes, bool leaves_expire, struct weir_blobs *blobs)
{
    struct weir_map_node view;
    if (!view_node(&view, bytes, leaves_expire)) {
        return false;
    }
    *node = view;
    node->blob = (struct weir_blob){0};
    weir_blob_set(&node->blob, weir_slice(view.blob.data, view.blob.len), blobs);
    return true;
}
