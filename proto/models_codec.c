#include "proto/models_codec.h"

struct weir_slice weir_models_encode(const struct weir_stored_catalog *catalog, struct weir_arena *arena)
{
    struct weir_stored_catalog models = {.version = catalog->version};
    for (size_t i = 0; i < catalog->count; i++) {
        if (catalog->entries[i].kind == WEIR_STORED_MODEL && catalog->entries[i].until_version == 0) {
            models.entries = models.count > 0 ? models.entries : weir_arena_alloc(arena, catalog->count * sizeof(*models.entries));
            models.entries[models.count++] = catalog->entries[i];
        }
    }
    if (models.count == 0) {
        return (struct weir_slice){0};
    }
    struct weir_buf out = {0};
    weir_ha_encode(&(struct weir_ha_record){.kind = WEIR_HA_CATALOG, .job_id = "", .u.catalog = models}, &out);
    struct weir_slice bytes = weir_arena_slice(arena, weir_buf_slice(&out));
    weir_buf_fini(&out);
    return bytes;
}

bool weir_models_decode(struct weir_slice bytes, struct weir_arena *arena, struct weir_stored_catalog *out_catalog)
{
    struct weir_ha_record record;
    struct weir_error err;
    if (bytes.len == 0 || weir_ha_decode(bytes, arena, &record, &err) != WEIR_OK || record.kind != WEIR_HA_CATALOG) {
        return false;
    }
    *out_catalog = record.u.catalog;
    return true;
}
