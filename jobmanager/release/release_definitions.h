/*
 * The definitions of the stored catalog that a release was planned with. A scale-up that needs a new
 * plan uses them, so it runs the same query whatever has become of the catalog. Pure; any thread.
 */
#ifndef WEIR_JOBMANAGER_RELEASE_RELEASE_DEFINITIONS_H
#define WEIR_JOBMANAGER_RELEASE_RELEASE_DEFINITIONS_H

#include "common/base/arena.h"
#include "common/catalog/stored_catalog.h"

enum { WEIR_RELEASE_DEFINITIONS_BYTES_MAX = 512 << 10 };

/* A later entry replaces an earlier one of its name. The result is empty without entries, and beyond the limit. */
struct weir_slice weir_release_definitions_encode(struct weir_stored_entry *entries, uint32_t count, struct weir_arena *arena);

/* Puts the encoded definitions into a private copy of the catalog, with their databases. CORRUPT. */
enum weir_rc weir_release_definitions_restore(struct weir_slice encoded, struct weir_stored_catalog *catalog, struct weir_error *err)
    WEIR_CHECKED;

#endif
