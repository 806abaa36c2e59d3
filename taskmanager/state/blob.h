/*
 * Bytes of any length that a slot of keyed state owns. The first allocation fits exactly, since most
 * never grow. Later ones go by size classes, two for each power of two.
 */
#ifndef WEIR_TASKMANAGER_STATE_BLOB_H
#define WEIR_TASKMANAGER_STATE_BLOB_H

#include "common/base/slice.h"

enum { WEIR_BLOB_BYTES_MAX = 1 << 30 };

/* {0} is empty. */
struct weir_blob {
    uint8_t *data;
    uint32_t len, cap;
};

/* Sets the length and keeps the bytes up to it; 0 frees them. *account follows the memory taken. */
void weir_blob_resize(struct weir_blob *blob, size_t len, uint64_t *account);
void weir_blob_set(struct weir_blob *blob, struct weir_slice bytes, uint64_t *account);

/* Frees very many blobs, region of memory by region. In the order of a hash table, each free would
 * miss the cache several times, since the allocator merges a block with its neighbours. */
struct weir_blob_pile;

struct weir_blob_pile *weir_blob_pile_create(void);
/* Takes the blob's memory off the account, and leaves the blob empty. */
void weir_blob_pile_add(struct weir_blob_pile *pile, struct weir_blob *blob, uint64_t *account);
/* Frees all that was added. Accepts NULL. */
void weir_blob_pile_destroy(struct weir_blob_pile *pile);

#endif
