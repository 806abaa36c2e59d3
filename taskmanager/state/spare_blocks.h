/*
 * Freed small blocks of malloc, kept for reuse. A batch frees thousands of blocks and then allocates
 * as many. malloc caches only seven of each size, and merges and splits all others.
 *
 * The owner charges `bytes` to its budget. One thread.
 */
#ifndef WEIR_TASKMANAGER_STATE_SPARE_BLOCKS_H
#define WEIR_TASKMANAGER_STATE_SPARE_BLOCKS_H

#include <stddef.h>

/* malloc hands out multiples of the grain, of which it keeps the overhead for itself. */
enum { WEIR_MALLOC_GRAIN_BYTES = 16, WEIR_MALLOC_OVERHEAD_BYTES = 8 };
enum { WEIR_SPARE_BLOCK_BYTES_MAX = 256 - WEIR_MALLOC_OVERHEAD_BYTES };

/* {0} has no blocks, and keeps none. */
struct weir_spare_blocks {
    size_t bytes; /* with malloc's overhead */
    struct {
        size_t bytes_max;
        struct weir_spare_block *lists[(WEIR_SPARE_BLOCK_BYTES_MAX / WEIR_MALLOC_GRAIN_BYTES) + 1];
    } priv;
};

/* Sets how many bytes may be kept, and frees the blocks beyond that. 0 frees all. */
void weir_spare_blocks_limit(struct weir_spare_blocks *spares, size_t bytes_max);

/* Returns a block of any size, which weir_free and weir_realloc accept too. */
void *weir_spare_blocks_alloc(struct weir_spare_blocks *spares, size_t bytes);

/* Keeps or frees a block that was allocated with this size. */
void weir_spare_blocks_free(struct weir_spare_blocks *spares, void *block, size_t bytes);

#endif
