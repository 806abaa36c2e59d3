/* Which catalog a table's options name, and the address that follows from them. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_CATALOG_TYPE_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_TABLE_ICEBERG_CATALOG_TYPE_H

#include "common/plan/table_spec.h"
#include "taskmanager/connectors/jdbc/table/jdbc_url.h"

/* Glue and Nessie are reached through their Iceberg REST endpoints. */
enum ice_catalog_type { ICE_CATALOG_REST, ICE_CATALOG_FOLDER, ICE_CATALOG_JDBC, ICE_CATALOG_GLUE, ICE_CATALOG_NESSIE, ICE_CATALOG_NONE };

/* The type that a value of the option catalog-type or catalog-impl names. Accepts NULL. */
enum ice_catalog_type weir_iceberg_catalog_type_named(const char *text);
enum ice_catalog_type weir_iceberg_catalog_type(const struct weir_table_spec *table);

/* The hook `check_option` for those two options. It gives a catalog-type its usual spelling. INVALID. */
enum weir_rc weir_iceberg_catalog_type_check(struct weir_option *option, struct weir_error *err) WEIR_CHECKED;

/* The region of a catalog that takes signed requests, or NULL if the options name none. */
const char *weir_iceberg_signing_region(const struct weir_table_spec *table);

/* The URL of the REST endpoint, which ends before /v1. `address` is the option uri, or for Glue the
 * option glue.endpoint, which may be NULL. `ref` is Nessie's branch, percent-encoded, or NULL. */
const char *weir_iceberg_rest_uri(enum ice_catalog_type type, const char *address, const char *region, const char *ref,
                                  struct weir_arena *arena);

/* Reads the option uri of a JDBC catalog, with the options jdbc.* as further parameters. Otherwise as weir_jdbc_url_parse. */
enum weir_rc weir_iceberg_jdbc_url(const struct weir_table_spec *table, const struct weir_jdbc_secrets *secrets, struct weir_arena *arena,
                                   struct weir_jdbc_url *out_url, struct weir_error *err) WEIR_CHECKED;

#endif
