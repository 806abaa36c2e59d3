/*
 * One node of a MAP's tree: sorted entries in one piece of memory, which checkpoints store as it is.
 *
 *     the entries | for each: u32 where it begins
 *     an entry: i64 count | u32 length of the order | i64 until, if the node expires | order | value
 *
 * In an inner node, an entry's count is the number of a child, and no order in that child is less
 * than the entry's. The order of an inner node's first entry means nothing.
 */
#ifndef WEIR_TASKMANAGER_STATE_MAP_NODE_H
#define WEIR_TASKMANAGER_STATE_MAP_NODE_H

#include "common/base/buf.h"
#include "taskmanager/state/blob.h"

enum {
    WEIR_MAP_NODE_BYTES = 2040, /* a larger node splits, if it has entries enough */
    WEIR_MAP_LEVELS_MAX = 64,   /* each level takes at least twice the insertions of the one below */
    WEIR_MAP_ENTRY_HEAD_BYTES = 12,
};

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "nodes are stored as they lie in memory");

struct weir_map_node {
    struct weir_blob blob;
    int64_t until;       /* no entry has a lower one */
    uint32_t last_child; /* in a root: the number that was given out last */
    uint16_t count;
    uint8_t level; /* 0: a leaf */
    bool expires;
};

struct weir_map_entry {
    struct weir_slice order, value;
    int64_t count;
    int64_t until; /* INT64_MAX if the node does not expire */
};

/* Where an entry begins; for index == count, where the last one ends. */
static inline uint32_t weir_map_node_offset(const struct weir_map_node *node, uint32_t index)
{
    uint32_t offset = node->blob.len - 4u * node->count;
    if (index < node->count) {
        memcpy(&offset, node->blob.data + offset + 4 * index, 4);
    }
    return offset;
}

/* The bytes are borrowed until the node changes. */
static inline struct weir_map_entry weir_map_node_entry(const struct weir_map_node *node, uint32_t index)
{
    const uint8_t *at = node->blob.data + weir_map_node_offset(node, index);
    const uint8_t *end = node->blob.data + weir_map_node_offset(node, index + 1);
    struct weir_map_entry entry = {.until = INT64_MAX};
    uint32_t order_len;
    memcpy(&entry.count, at, 8);
    memcpy(&order_len, at + 8, 4);
    at += WEIR_MAP_ENTRY_HEAD_BYTES;
    if (node->expires) {
        memcpy(&entry.until, at, 8);
        at += 8;
    }
    entry.order = weir_slice(at, order_len);
    entry.value = weir_slice(at + order_len, (size_t)(end - at) - order_len);
    return entry;
}

/* The node expires, and `until` is no lower than before. */
static inline void weir_map_node_renew(struct weir_map_node *node, uint32_t index, int64_t until)
{
    memcpy(node->blob.data + weir_map_node_offset(node, index) + WEIR_MAP_ENTRY_HEAD_BYTES, &until, 8);
}

/* As weir_slice_cmp. Most orders differ within their first two words, which takes no call. */
static inline int weir_map_order_cmp(struct weir_slice a, struct weir_slice b)
{
    for (size_t at = 0; at < 16 && at + 8 <= a.len && at + 8 <= b.len; at += 8) {
        uint64_t x, y;
        memcpy(&x, a.data + at, 8);
        memcpy(&y, b.data + at, 8);
        if (x != y) {
            return __builtin_bswap64(x) < __builtin_bswap64(y) ? -1 : 1;
        }
    }
    return weir_slice_cmp(a, b);
}

/* How many entries have a lower order. *out_found: the next one has this order. */
uint32_t weir_map_node_search(const struct weir_map_node *node, struct weir_slice order, bool *out_found);

/* The entry's bytes lie outside the node. */
void weir_map_node_insert(struct weir_map_node *node, uint32_t index, const struct weir_map_entry *entry, struct weir_blobs *blobs);
void weir_map_node_remove(struct weir_map_node *node, uint32_t index, struct weir_blobs *blobs);

/* Removes the entries from `first` to before `end`. */
void weir_map_node_remove_range(struct weir_map_node *node, uint32_t first, uint32_t end, struct weir_blobs *blobs);

/* The bytes by which an entry makes the node larger. */
static inline size_t weir_map_node_entry_bytes(const struct weir_map_node *node, const struct weir_map_entry *entry)
{
    return WEIR_MAP_ENTRY_HEAD_BYTES + (node->expires ? 8u : 0u) + entry->order.len + entry->value.len + 4;
}

/* Inserts entries behind the last one, and resizes the node only once. */
void weir_map_node_append(struct weir_map_node *node, const struct weir_map_entry *entries, uint32_t count, struct weir_blobs *blobs);

/* Replaces an entry by one of the same order. Its bytes may lie in the node if the value keeps its length. */
void weir_map_node_replace(struct weir_map_node *node, uint32_t index, const struct weir_map_entry *entry, struct weir_blobs *blobs);

/* Removes the entries whose `until` is below the floor. */
void weir_map_node_expire(struct weir_map_node *node, int64_t floor, struct weir_blobs *blobs);

bool weir_map_node_is_overfull(const struct weir_map_node *node);

/* Moves the upper half of an overfull node to a new one. If entries are being appended, it moves as
 * few as it can, so that full nodes stay behind. */
struct weir_map_node weir_map_node_split(struct weir_map_node *node, bool appending, struct weir_blobs *blobs);

/* u8 level | u16 count | u32 last child | the bytes above. decode fills a zeroed node; false: they
 * are damaged. The blob is to be freed either way. */
void weir_map_node_encode(const struct weir_map_node *node, struct weir_buf *out);
void weir_map_node_encode_head(const struct weir_map_node *node, struct weir_buf *out); /* all but the blob */

/* The `until` of the expiring node that these bytes encode; INT64_MIN if they are damaged. */
int64_t weir_map_node_encoded_until(struct weir_slice bytes);
bool weir_map_node_decode(struct weir_map_node *node, struct weir_slice bytes, bool leaves_expire, struct weir_blobs *blobs);

#endif
