#include "taskmanager/state/blob.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

/* The allocator hands out multiples of 16 bytes, of which it keeps 8 for itself. */
enum { GRAIN_BYTES = 16, OVERHEAD_BYTES = 8, BLOCK_BYTES_MIN = 32 };

static size_t block_bytes(size_t len, bool grows)
{
    size_t bytes = len + OVERHEAD_BYTES < BLOCK_BYTES_MIN ? BLOCK_BYTES_MIN : len + OVERHEAD_BYTES;
    size_t grain = grows ? (size_t)1 << (62 - __builtin_clzll(bytes)) : GRAIN_BYTES;
    return (bytes + grain - 1) & ~(grain - 1);
}

void weir_blob_resize(struct weir_blob *blob, size_t len, uint64_t *account)
{
    weir_assert(len <= WEIR_BLOB_BYTES_MAX);
    blob->len = (uint32_t)len;
    if (len > 0 && len <= blob->cap && len + GRAIN_BYTES > blob->cap / 3) {
        return;
    }
    *account -= blob->cap == 0 ? 0 : blob->cap + OVERHEAD_BYTES;
    if (len == 0) {
        weir_free(blob->data);
        *blob = (struct weir_blob){0};
        return;
    }
    size_t bytes = block_bytes(len, blob->cap > 0);
    blob->cap = (uint32_t)(bytes - OVERHEAD_BYTES);
    blob->data = weir_realloc(blob->data, blob->cap);
    *account += bytes;
}

void weir_blob_set(struct weir_blob *blob, struct weir_slice bytes, uint64_t *account)
{
    weir_blob_resize(blob, bytes.len, account);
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

void weir_blob_pile_add(struct weir_blob_pile *pile, struct weir_blob *blob, uint64_t *account)
{
    if (blob->cap > 0) {
        struct piled *piled = (struct piled *)(void *)blob->data;
        struct piled **list = &pile->lists[(uintptr_t)piled / REGION_BYTES % PILE_LISTS];
        piled->next = *list;
        *list = piled;
        *account -= blob->cap + OVERHEAD_BYTES;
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
