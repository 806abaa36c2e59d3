#include "common/base/vec.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <stdint.h>

enum { ITEMS_FIRST = 8 };

void *weir_vec_grow_exact(void *items, size_t *cap, size_t item_bytes, size_t need)
{
    weir_assert(item_bytes > 0);
    if (need <= *cap) {
        return items;
    }
    weir_assert(need <= SIZE_MAX / 4 / item_bytes);
    *cap = need;
    return weir_realloc(items, need * item_bytes);
}

void *weir_vec_grow(void *items, size_t *cap, size_t item_bytes, size_t need)
{
    if (need <= *cap) {
        return items;
    }
    size_t doubled = *cap * 2 > ITEMS_FIRST ? *cap * 2 : ITEMS_FIRST;
    return weir_vec_grow_exact(items, cap, item_bytes, doubled > need ? doubled : need);
}
