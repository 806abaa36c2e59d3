/*
 * A record in a block of a run, or in a sorter's memory: the lengths of its key and its value as varints, and then both.
 * Most records have a few bytes, for which a call of memcpy or memcmp costs more than the work. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_RECORD_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_RECORD_H

#include "common/base/buf.h"

struct ice_record {
    struct weir_slice key, value;
};

static inline bool weir__ice_is_two_words(size_t bytes)
{
    return bytes >= sizeof(uint64_t) && bytes <= 2 * sizeof(uint64_t);
}

/* As weir_slice_cmp. The two words may overlap. */
static inline int weir__ice_key_compare(struct weir_slice a, struct weir_slice b)
{
    if (a.len != b.len || !weir__ice_is_two_words(a.len)) {
        return weir_slice_cmp(a, b);
    }
    size_t at = weir_le_get_u64(a.data) != weir_le_get_u64(b.data) ? 0 : a.len - sizeof(uint64_t);
    uint64_t left = __builtin_bswap64(weir_le_get_u64(a.data + at)), right = __builtin_bswap64(weir_le_get_u64(b.data + at));
    return (left > right) - (left < right);
}

static inline void weir__ice_record_copy(uint8_t *to, struct weir_slice from)
{
    if (weir__ice_is_two_words(from.len)) {
        memcpy(to, from.data, sizeof(uint64_t));
        memcpy(to + from.len - sizeof(uint64_t), from.data + from.len - sizeof(uint64_t), sizeof(uint64_t));
    } else if (from.len > 0) {
        memcpy(to, from.data, from.len);
    }
}

/* These two take records of any length. */
void weir__ice_record_put_long(struct weir_buf *out, struct ice_record record);
struct ice_record weir__ice_record_next_long(struct weir_reader *reader);

static inline void weir__ice_record_put(struct weir_buf *out, struct ice_record record)
{
    if ((record.key.len | record.value.len) > INT8_MAX) {
        weir__ice_record_put_long(out, record);
        return;
    }
    size_t bytes = 2 + record.key.len + record.value.len;
    uint8_t *to = out->cap - out->len >= bytes ? out->data + out->len : weir_buf_reserve(out, bytes);
    to[0] = (uint8_t)record.key.len;
    to[1] = (uint8_t)record.value.len;
    weir__ice_record_copy(to + 2, record.key);
    weir__ice_record_copy(to + 2 + record.key.len, record.value);
    out->len += bytes;
}

/* Returns the size of the first record, or 0 unless there is one whose lengths take a byte each. */
static inline size_t weir__ice_record_peek(struct weir_slice bytes, struct ice_record *out_record)
{
    const uint8_t *at = bytes.data;
    if (bytes.len < 2 || (at[0] | at[1]) > INT8_MAX || (size_t)at[0] + at[1] > bytes.len - 2) {
        return 0;
    }
    *out_record = (struct ice_record){weir_slice(at + 2, at[0]), weir_slice(at + 2 + at[0], at[1])};
    return (size_t)2 + at[0] + at[1];
}

static inline struct ice_record weir__ice_record_next(struct weir_reader *reader)
{
    struct ice_record record;
    size_t bytes = weir__ice_record_peek(reader->rest, &record);
    if (bytes == 0) {
        return weir__ice_record_next_long(reader);
    }
    reader->rest = weir_slice(reader->rest.data + bytes, reader->rest.len - bytes);
    return record;
}

#endif
