#include "jobmanager/release/release_definitions.h"

#include "proto/ha_codec.h"

struct weir_slice weir_release_definitions_encode(struct weir_stored_entry *entries, uint32_t count, struct weir_arena *arena)
{
    struct weir_buf bytes = {0};
    if (count > 0) {
        weir_ha_encode(&(struct weir_ha_record){.kind = WEIR_HA_CATALOG, .u.catalog = {.entries = entries, .count = count}}, &bytes);
    }
    bool is_kept = count > 0 && bytes.len <= WEIR_RELEASE_DEFINITIONS_BYTES_MAX;
    struct weir_slice encoded = is_kept ? weir_arena_slice(arena, weir_buf_slice(&bytes)) : weir_slice(NULL, 0);
    weir_buf_fini(&bytes);
    return encoded;
}

enum weir_rc weir_release_definitions_restore(struct weir_slice encoded, struct weir_stored_catalog *catalog, struct weir_error *err)
{
    if (encoded.len == 0) {
        return WEIR_OK;
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_ha_record record;
    enum weir_rc rc = weir_ha_decode(encoded, arena, &record, err);
    if (rc == WEIR_OK && record.kind != WEIR_HA_CATALOG) {
        rc = weir_error_set(err, WEIR_CORRUPT, "the definitions of the job's release are damaged; run `weir release JOB FILE -p N`");
    }
    for (size_t i = 0; rc == WEIR_OK && i < record.u.catalog.count; i++) {
        const struct weir_stored_entry entry = record.u.catalog.entries[i];
        if (entry.kind != WEIR_STORED_DROP && strcmp(entry.database, WEIR_DEFAULT_DATABASE) != 0) {
            weir_stored_catalog_override(
                catalog, (struct weir_stored_entry){.kind = WEIR_STORED_DATABASE, .database = entry.database, .name = "", .text = ""});
        }
        weir_stored_catalog_override(catalog, entry);
    }
    weir_arena_destroy(arena);
    return rc;
}
