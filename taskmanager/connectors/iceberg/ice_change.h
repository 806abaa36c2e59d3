/*
 * A change to a table, which a catalog makes as a whole or not at all. It becomes a request in the
 * JSON of Iceberg's REST protocol. A REST catalog gets that request, and for the other catalogs
 * Weir applies it itself, so all catalogs have the same rules. Pure.
 *
 * [ICECHANGE-1] A change is made only if the table still has the UUID of the version that it is based
 *     on, and if its branch, and each ref that it sets, stand where they stood in that version.
 * [ICECHANGE-2] A change that removes snapshots also needs all other refs of that version unmoved.
 *     One with a schema needs the same current schema, and no new column.
 * [ICECHANGE-3] Applying a request keeps all members of the metadata that Weir does not know.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_CHANGE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_CHANGE_H

#include "taskmanager/connectors/iceberg/ice_metadata.h"

/* Every member may be left out. */
struct ice_change {
    const char *branch; /* NULL: the main one */
    /* Is added, and becomes the head of the branch, which keeps its limits. Its sequence is the
     * base's last_sequence + 1, and its time is not before the base's updated_ms. */
    const struct ice_snapshot *snapshot;
    const struct ice_ref *refs; /* are set; they may name that snapshot */
    uint32_t nrefs;
    struct ice_pairs properties; /* are set; one whose value is NULL is removed */
    const int64_t *removed_snapshots;
    uint32_t nremoved_snapshots;
    const struct ice_schema *schema; /* becomes the current one, under a new id */
};

struct ice_new_table {
    const struct ice_schema *schema;
    const struct ice_spec *spec;
    struct ice_pairs properties;
    const char *location; /* NULL: the catalog chooses it */
};

/* The caller owns the results of these three. The first two are bodies of REST requests. */
struct json_t *weir__ice_change_request(const struct ice_table *base, const struct ice_change *change);
struct json_t *weir__ice_new_table_request(const char *name, const struct ice_new_table *table);
struct json_t *weir__ice_new_table_metadata(const struct ice_new_table *table, const char *uuid, const char *location, int64_t now_ms);

/* Applies a result of weir__ice_change_request to the metadata from which `present` was parsed.
 * False: a condition does not hold, and the metadata is unchanged. */
bool weir__ice_change_apply(const struct json_t *request, const struct ice_table *present, int64_t now_ms, struct json_t *metadata);

#endif
