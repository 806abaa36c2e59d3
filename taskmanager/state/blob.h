/*
 * Bytes of any length that a slot of keyed state owns. The first allocation fits exactly, since most
 * never grow. Later ones go by size classes, two for each power of two, unless a small value is replaced whole.
 */
#ifndef WEIR_TASKMANAGER_STATE_BLOB_H
#define WEIR_TASKMANAGER_STATE_BLOB_H

#include "common/base/slice.h"
#include "taskmanager/state/spare_blocks.h"

enum { WEIR_BLOB_BYTES_MAX = 1 << 30 };

/* {0} is empty. */
struct weir_blob {
    uint8_t *data;
    uint32_t len;
    uint32_t cap : 31;
    uint32_t is_in_slab : 1;
};

/* Where the blobs of one state get their memory. {0} has none yet, and uses only malloc. */
struct weir_blobs {
    uint64_t bytes; /* that the blobs take */
    struct weir_slabs *slabs;
    bool may_add_slabs;
    struct weir_spare_blocks spares;
};

/* Says whether memory is plentiful. If so, some freed blocks are kept for reuse, and if the blobs are
 * many, new ones lie in slabs (slabs.h). Returns the bytes that are held beyond blobs->bytes. */
uint64_t weir_blobs_review(struct weir_blobs *blobs, bool is_plentiful);
void weir_blobs_fini(struct weir_blobs *blobs); /* all blobs are empty */

/* Sets the length and keeps the bytes up to it; 0 frees them. */
void weir_blob_resize(struct weir_blob *blob, size_t len, struct weir_blobs *blobs);
/* Gives the blob room for just about so many bytes, which are at least its length and not 0. */
void weir_blob_fit(struct weir_blob *blob, size_t cap, struct weir_blobs *blobs);
void weir_blob_set(struct weir_blob *blob, struct weir_slice bytes, struct weir_blobs *blobs);

/* Frees very many blobs, region of memory by region. In the order of a hash table, each free would
 * miss the cache several times, since the allocator merges a block with its neighbours. */
struct weir_blob_pile;

struct weir_blob_pile *weir_blob_pile_create(void);
/* Takes the blob's memory off blobs->bytes, and leaves the blob empty. */
void weir_blob_pile_add(struct weir_blob_pile *pile, struct weir_blob *blob, struct weir_blobs *blobs);
/* Frees all that was added. Accepts NULL. */
void weir_blob_pile_destroy(struct weir_blob_pile *pile);

#endif
