/*
 * A link is a client's connection to an Iceberg catalog and to the files of its tables. The options
 * of the client's table say which catalog it is: a REST server, a folder, or a database.
 *
 * Every call blocks on the client's thread, and has the codes of client.h. None repeats a request,
 * except after it has renewed a token.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_CATALOG_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_CATALOG_H

#include "taskmanager/connectors/iceberg/ice_change.h"
#include "taskmanager/connectors/iceberg/ice_files.h"
#include "taskmanager/connectors/iceberg/table/iceberg_table.h"

/* The REST catalogs that differ from the others in what a table may have. */
enum ice_vendor {
    ICE_VENDOR_OTHER,
    /* It has no ref but main, and shows only the current snapshot. It versions a table's snapshot and
     * properties together, so a rollback takes the sink's cursor back too. */
    ICE_VENDOR_NESSIE,
    /* It maintains its tables itself, but expires no snapshot of a table that has a tag. */
    ICE_VENDOR_S3_TABLES,
};

/* A client's state, or the first member of one. */
struct ice_link {
    struct weir_client *client;
    struct ice_files *files; /* they have the login that the catalog gave for the table that was loaded last */
    struct ice_name name;    /* of the client's table */
    const struct ice_catalog_ops *ops;
    void *catalog;
    enum ice_vendor vendor;
    struct weir_error conflict; /* what the catalog said about the last commit, if that had a conflict; may be empty */
};

/* The functions of a struct weir_client_vtable. Opening logs in, and loads no table. */
enum weir_rc weir__ice_link_configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__ice_link_open(void *state, struct weir_client *client, struct weir_error *err) WEIR_CHECKED;
void weir__ice_link_close(void *state);

/* A client of only these three, for visits. */
extern const struct weir_client_vtable weir__ice_link_client;

/* Gives the newest version, which the caller destroys; it may outlive the link. NOT_FOUND. */
enum weir_rc weir__ice_load(struct ice_link *link, struct ice_name name, struct ice_table **out_table, struct weir_error *err) WEIR_CHECKED;

/* The same for the table that the metadata table `kind` of that name describes (ice_inspect.h). */
enum weir_rc weir__ice_load_subject(struct ice_link *link, struct ice_name name, const char *kind, struct ice_table **out_table,
                                    struct weir_error *err) WEIR_CHECKED;

/* Tries once to make the change (ice_change.h). *out_is_conflict: a condition did not hold. After an
 * error the outcome is unknown, and the change may even be made later. A conflict may also be with
 * this very change, which a proxy or libcurl has sent twice, so only a load shows which files are in
 * use. */
enum weir_rc weir__ice_commit(struct ice_link *link, struct ice_name name, const struct ice_table *base, const struct ice_change *change,
                              bool *out_is_conflict, struct weir_error *err) WEIR_CHECKED;

/* Both succeed without a change if the name exists. A new table has format 2, and its namespace is
 * created with it. */
enum weir_rc weir__ice_create_table(struct ice_link *link, struct ice_name name, const struct ice_new_table *table, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__ice_create_namespace(struct ice_link *link, const char *database, struct weir_error *err) WEIR_CHECKED;

/* Drops the table if it has this UUID, or any table of the name if `uuid` is empty (OUTSIDE-4). A REST
 * catalog decides itself what becomes of the files; for the others see ice_purge.h. It succeeds if
 * the table is absent. */
enum weir_rc weir__ice_drop_table(struct ice_link *link, struct ice_name name, const char *uuid, struct weir_error *err) WEIR_CHECKED;

/* Calls `each` for the tables of a namespace, or with `database` NULL for the namespaces. Those within
 * others are looked for only in the first ICE_PARENTS_MAX, since each takes a request. NOT_FOUND. */
enum { ICE_PARENTS_MAX = 50 };
typedef void ice_name_fn(void *ctx, const char *name);
enum weir_rc weir__ice_names(struct ice_link *link, const char *database, ice_name_fn *each, void *ctx, struct weir_error *err)
    WEIR_CHECKED;

/* What each type of catalog implements. `close` follows every `open`. */
struct ice_catalog_ops {
    enum weir_rc (*open)(struct ice_link *link, struct weir_error *err);
    void (*close)(struct ice_link *link);
    enum weir_rc (*load)(struct ice_link *link, struct ice_name name, struct ice_table **out_table, struct weir_error *err);
    enum weir_rc (*commit)(struct ice_link *link, struct ice_name name, const struct json_t *request, bool *out_is_conflict,
                           struct weir_error *err);
    enum weir_rc (*create_table)(struct ice_link *link, struct ice_name name, const struct ice_new_table *table, struct weir_error *err);
    /* `table` has just been loaded. */
    enum weir_rc (*drop_table)(struct ice_link *link, struct ice_name name, const struct ice_table *table, struct weir_error *err);
    enum weir_rc (*create_namespace)(struct ice_link *link, const char *database, struct weir_error *err);
    enum weir_rc (*tables)(struct ice_link *link, const char *database, ice_name_fn *each, void *ctx, struct weir_error *err);
    /* Gives the whole names of those directly within `parent`, which is "" for the top. */
    enum weir_rc (*namespaces)(struct ice_link *link, const char *parent, ice_name_fn *each, void *ctx, struct weir_error *err);
};

extern const struct ice_catalog_ops weir__ice_rest_catalog, weir__ice_folder_catalog, weir__ice_jdbc_catalog;

#endif
