#include "common/catalog/shadow_name.h"

#include "common/base/hash.h"
#include "common/plan/table_health.h"

#include <inttypes.h>
#include <string.h>

enum { STEM_BYTES_MAX = 32 }; /* the servers allow 63 bytes, and derive the names of indexes and checks from the table's */

static const char *name_with(const char *prefix, const char *table, struct weir_arena *arena)
{
    if (strlen(table) <= STEM_BYTES_MAX) {
        return weir_arena_fmt(arena, "%s_%s", prefix, table);
    }
    char stem[STEM_BYTES_MAX + 1];
    weir_table_health_set_text(stem, sizeof(stem), table);
    return weir_arena_fmt(arena, "%s_%s_%08" PRIx32, prefix, stem, (uint32_t)weir_hash_slice(weir_slice_str(table), 0));
}

const char *weir_shadow_name(const char *table, struct weir_arena *arena)
{
    return name_with("_weir_new", table, arena);
}

const char *weir_shadow_old_name(const char *table, uint32_t number, struct weir_arena *arena)
{
    return name_with(number == 1 ? "_weir_old" : weir_arena_fmt(arena, "_weir_old%u", number), table, arena);
}
