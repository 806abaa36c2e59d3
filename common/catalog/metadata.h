/* What connectors know of a record besides its fields: the keys of METADATA columns. */
#ifndef WEIR_COMMON_CATALOG_METADATA_H
#define WEIR_COMMON_CATALOG_METADATA_H

#include "common/catalog/connector_desc.h"

enum weir_metadata {
#define X(id, ...) WEIR_METADATA_##id,
#include "common/catalog/metadata.def"
#undef X
    WEIR_METADATA_NONE
};

enum weir_metadata weir_metadata_find(const char *connector, const char *key);

/* True if the format of a Kafka record's value has the metadata, and not the connector. */
bool weir_metadata_is_of_format(enum weir_metadata metadata);

/* The stored column that has this metadata, or WEIR_NO_COLUMN. */
int32_t weir_metadata_column(const struct weir_table_spec *table, const char *key);

/* Gives the type in which the connector reads or writes the key. INVALID lists the keys that there
 * are, or asks for VIRTUAL. */
enum weir_rc weir_metadata_type(const char *connector, const char *key, enum weir_table_role role,
                                struct weir_type *out_type, struct weir_error *err) WEIR_CHECKED;

#endif
