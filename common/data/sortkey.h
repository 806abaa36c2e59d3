/*
 * Sort keys: bytes whose memcmp order is the order of ORDER BY.
 *
 * [SORTKEY-1] Two keys are equal exactly if their values are not distinct. -0.0 equals 0.0, and all
 *     NaNs are one value, which is greater than all others.
 * [SORTKEY-2] No key is the beginning of another, so bytes appended to keys only break ties.
 *
 * The bytes are stored in state. Each column has a byte that places NULL (0 if first, 2 if last, 1
 * for a value), then the value, inverted if descending. Numbers and times are big endian with the
 * sign bit flipped. A FLOAT is written as a DOUBLE, and a negative one has all bits flipped. A
 * string has 00 ff for each zero byte, and ends with 00 00.
 */
#ifndef WEIR_COMMON_DATA_SORTKEY_H
#define WEIR_COMMON_DATA_SORTKEY_H

#include "common/base/arena.h"
#include "common/data/batch.h"

struct weir_sort_key {
    uint32_t column;
    bool descending;
    bool nulls_last; /* whatever the direction; without NULLS FIRST or LAST it equals `descending` */
};

/* Returns the key of each logical row, in the arena. No key column has a nested type. */
struct weir_slice *weir_sortkeys_make(const struct weir_batch *batch, const struct weir_sort_key *keys, uint32_t nkeys,
                                      struct weir_arena *arena);

struct weir_value;

/* Appends the key of one value; key.column is ignored. A nested value is ordered by its bytes, which only breaks ties. */
void weir_sortkey_put_value(struct weir_buf *out, const struct weir_value *value, struct weir_sort_key key);

enum { WEIR_SORTKEY_I64_BYTES = 8 };

/* Writes a number, such as a time or a count of arrivals, so that memcmp orders it. */
static inline void weir_sortkey_put_i64(uint8_t *to, int64_t number)
{
    uint64_t word = __builtin_bswap64((uint64_t)number ^ (1ULL << 63));
    memcpy(to, &word, sizeof(word));
}

static inline int64_t weir_sortkey_get_i64(const uint8_t *from)
{
    uint64_t word;
    memcpy(&word, from, sizeof(word));
    return (int64_t)(__builtin_bswap64(word) ^ (1ULL << 63));
}

#endif
