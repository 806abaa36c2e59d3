#include "taskmanager/state/spare_blocks.h"

#include "common/base/mem.h"

#ifdef __SANITIZE_ADDRESS__
#include <sanitizer/asan_interface.h>
#else
#define ASAN_POISON_MEMORY_REGION(address, size) ((void)(address), (void)(size))
#define ASAN_UNPOISON_MEMORY_REGION(address, size) ((void)(address), (void)(size))
#endif

struct weir_spare_block {
    struct weir_spare_block *next;
};

static size_t list_for(size_t bytes)
{
    return (bytes + WEIR_MALLOC_OVERHEAD_BYTES - 1) / WEIR_MALLOC_GRAIN_BYTES;
}

static size_t usable_bytes(size_t list)
{
    return ((list + 1) * WEIR_MALLOC_GRAIN_BYTES) - WEIR_MALLOC_OVERHEAD_BYTES;
}

static void *pop(struct weir_spare_blocks *spares, size_t list)
{
    struct weir_spare_block *block = spares->priv.lists[list];
    ASAN_UNPOISON_MEMORY_REGION(block, usable_bytes(list));
    spares->priv.lists[list] = block->next;
    __builtin_prefetch(block->next, 1);
    spares->bytes -= usable_bytes(list) + WEIR_MALLOC_OVERHEAD_BYTES;
    return block;
}

void weir_spare_blocks_limit(struct weir_spare_blocks *spares, size_t bytes_max)
{
    spares->priv.bytes_max = bytes_max;
    for (size_t list = list_for(WEIR_SPARE_BLOCK_BYTES_MAX); spares->bytes > bytes_max; list--) {
        while (spares->priv.lists[list] != NULL && spares->bytes > bytes_max) {
            weir_free(pop(spares, list));
        }
    }
}

void *weir_spare_blocks_alloc(struct weir_spare_blocks *spares, size_t bytes)
{
    if (bytes > WEIR_SPARE_BLOCK_BYTES_MAX) {
        return weir_malloc(bytes);
    }
    size_t list = list_for(bytes);
    return spares->priv.lists[list] != NULL ? pop(spares, list) : weir_malloc(usable_bytes(list));
}

void weir_spare_blocks_free(struct weir_spare_blocks *spares, void *block, size_t bytes)
{
    size_t list = list_for(bytes), taken_bytes = usable_bytes(list) + WEIR_MALLOC_OVERHEAD_BYTES;
    if (bytes > WEIR_SPARE_BLOCK_BYTES_MAX || spares->bytes + taken_bytes > spares->priv.bytes_max) {
        weir_free(block);
        return;
    }
    struct weir_spare_block *spare = block;
    spare->next = spares->priv.lists[list];
    spares->priv.lists[list] = spare;
    spares->bytes += taken_bytes;
    ASAN_POISON_MEMORY_REGION(spare + 1, usable_bytes(list) - sizeof(*spare));
}
