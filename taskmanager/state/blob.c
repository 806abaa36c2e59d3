#include "taskmanager/state/blob.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "taskmanager/state/slabs.h"

enum { GRAIN_BYTES = WEIR_MALLOC_GRAIN_BYTES, OVERHEAD_BYTES = WEIR_MALLOC_OVERHEAD_BYTES, BLOCK_BYTES_MIN = 32 };
enum { SLABS_FROM_BYTES = 8 << 20, SPARE_BYTES_MAX = 1 << 20, FITTED_BYTES_MAX = 1024 };

static size_t block_bytes(size_t len, bool grows)
{
    size_t bytes = len + OVERHEAD_BYTES < BLOCK_BYTES_MIN ? BLOCK_BYTES_MIN : len + OVERHEAD_BYTES;
    size_t grain = grows ? (size_t)1 << (62 - __builtin_clzll(bytes)) : GRAIN_BYTES;
    return (bytes + grain - 1) & ~(grain - 1);
}

uint64_t weir_blobs_review(struct weir_blobs *blobs, bool is_plentiful)
{
    /* Between the two sizes nothing changes, so a state near one of them does not go to and fro. */
    blobs->may_add_slabs = is_plentiful && blobs->bytes >= (blobs->may_add_slabs ? SLABS_FROM_BYTES / 2 : SLABS_FROM_BYTES);
    if (blobs->slabs == NULL && blobs->may_add_slabs) {
        blobs->slabs = weir_slabs_create();
    }
    uint64_t spare_bytes_max = blobs->bytes < SPARE_BYTES_MAX ? blobs->bytes : SPARE_BYTES_MAX;
    weir_spare_blocks_limit(&blobs->spares, is_plentiful && !blobs->may_add_slabs ? spare_bytes_max : 0);
    return blobs->spares.bytes + (blobs->slabs == NULL ? 0 : weir_slabs_trim(blobs->slabs, blobs->may_add_slabs));
}

void weir_blobs_fini(struct weir_blobs *blobs)
{
    weir_assert(blobs->bytes == 0);
    weir_spare_blocks_limit(&blobs->spares, 0);
    weir_slabs_destroy(blobs->slabs);
}

static size_t taken_bytes(const struct weir_blob *blob)
{
    return blob->cap == 0 || blob->is_in_slab ? blob->cap : blob->cap + (size_t)OVERHEAD_BYTES;
}

static void free_blob(struct weir_blob *blob, struct weir_blobs *blobs)
{
    blobs->bytes -= taken_bytes(blob);
    if (blob->is_in_slab) {
        weir_slabs_free(blobs->slabs, blob->data);
    } else if (blob->cap > 0) {
        weir_spare_blocks_free(&blobs->spares, blob->data, blob->cap);
    }
    *blob = (struct weir_blob){0};
}

/* Moves the blob's bytes to a block for which malloc would take `bytes`. They fit into it. */
static void reallocate(struct weir_blob *blob, size_t bytes, struct weir_blobs *blobs)
{
    uint32_t cap = (uint32_t)(bytes - OVERHEAD_BYTES);
    bool fits_slab = blobs->slabs != NULL && cap <= WEIR_SLAB_BLOCK_BYTES_MAX;
    struct weir_blob moved = {.len = blob->len};
    moved.data = fits_slab ? weir_slabs_alloc(blobs->slabs, cap, blobs->may_add_slabs, &cap) : NULL;
    moved.is_in_slab = moved.data != NULL;
    moved.cap = cap & INT32_MAX;
    if (!moved.is_in_slab && !blob->is_in_slab && cap > WEIR_SPARE_BLOCK_BYTES_MAX) {
        blobs->bytes -= taken_bytes(blob);
        moved.data = weir_realloc(blob->data, cap);
    } else {
        moved.data = moved.is_in_slab ? moved.data : weir_spare_blocks_alloc(&blobs->spares, cap);
        if (blob->len > 0) {
            memcpy(moved.data, blob->data, blob->len);
        }
        free_blob(blob, blobs);
    }
    blobs->bytes += taken_bytes(&moved);
    *blob = moved;
}

void weir_blob_resize(struct weir_blob *blob, size_t len, struct weir_blobs *blobs)
{
    weir_assert(len <= WEIR_BLOB_BYTES_MAX);
    if (len == 0) {
        free_blob(blob, blobs);
    } else if (len > blob->cap) {
        reallocate(blob, block_bytes(len, blob->cap > 0), blobs);
    } else if (len < blob->len && len + GRAIN_BYTES <= blob->cap / 3u) {
        blob->len = (uint32_t)len;
        reallocate(blob, block_bytes(len, true), blobs);
    }
    blob->len = (uint32_t)len;
}

void weir_blob_fit(struct weir_blob *blob, size_t cap, struct weir_blobs *blobs)
{
    weir_assert(cap > 0 && cap >= blob->len && cap <= WEIR_BLOB_BYTES_MAX);
    reallocate(blob, block_bytes(cap, false), blobs);
}

void weir_blob_set(struct weir_blob *blob, struct weir_slice bytes, struct weir_blobs *blobs)
{
    if (blob->cap > 0 && bytes.len > blob->cap && bytes.len < FITTED_BYTES_MAX) {
        free_blob(blob, blobs); /* all bytes are copied anyway, so spare room would save little */
    }
    weir_blob_resize(blob, bytes.len, blobs);
    if (bytes.len > 0) {
        memcpy(blob->data, bytes.data, bytes.len);
    }
}

/* --- piles ------------------------------------------------------------------------------------- */

enum { REGION_BYTES = 128 << 10, PILE_LISTS = 1 << 15, CACHE_LINE_BYTES = 64 };

/* The first bytes of a blob in a pile. */
struct piled {
    struct piled *next;
};

/* One list for each region. Regions that lie 4 GiB apart share theirs. */
struct weir_blob_pile {
    struct piled *lists[PILE_LISTS];
};

struct weir_blob_pile *weir_blob_pile_create(void)
{
    return weir_calloc(1, sizeof(struct weir_blob_pile));
}

void weir_blob_pile_add(struct weir_blob_pile *pile, struct weir_blob *blob, struct weir_blobs *blobs)
{
    if (blob->is_in_slab) {
        free_blob(blob, blobs);
    } else if (blob->cap > 0) {
        struct piled *piled = (struct piled *)(void *)blob->data;
        struct piled **list = &pile->lists[(uintptr_t)piled / REGION_BYTES % PILE_LISTS];
        piled->next = *list;
        *list = piled;
        blobs->bytes -= taken_bytes(blob);
        *blob = (struct weir_blob){0};
    }
}

void weir_blob_pile_destroy(struct weir_blob_pile *pile)
{
    for (uint32_t i = 0; pile != NULL && i < PILE_LISTS; i++) {
        struct piled *piled = pile->lists[i];
        uintptr_t region = (uintptr_t)piled / REGION_BYTES * REGION_BYTES;
        for (uint32_t at = 0; piled != NULL && at < REGION_BYTES; at += CACHE_LINE_BYTES) {
            __builtin_prefetch((const void *)(region + at), 1); /* never faults */
        }
        while (piled != NULL) {
            struct piled *next = piled->next;
            weir_free(piled);
            piled = next;
        }
    }
    weir_free(pile);
}
