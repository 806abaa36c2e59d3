/*
 * An outside catalog shows the databases and tables of another system to SQL. Its type is the name of
 * a connector, and its options are that connector's, without those that name one table. A table of
 * the catalog is an ordinary table of the connector, which has the catalog's options and its place.
 *
 * This header is the pure part, which a connector gives as `catalog` in its table hooks. The part that
 * talks to the server is in taskmanager/io/outside_catalog.h. Catalogs need WEIR_LEVEL_0_8.
 *
 * [OUTSIDE-1] No option of a place says where or how to connect (SECRET-2). So a stored password of
 *     the catalog is valid in each of its tables.
 */
#ifndef WEIR_COMMON_CATALOG_CATALOG_HOOKS_H
#define WEIR_COMMON_CATALOG_CATALOG_HOOKS_H

#include "common/base/arena.h"
#include "common/plan/table_spec.h"

/* The planner reads these two options of every catalog itself. */
#define WEIR_OPTION_CATALOG_TYPE "type"
#define WEIR_OPTION_DEFAULT_DATABASE "default-database"

/* A mark (common/plan/table_marks.h) of a sink. Before the job's first attempt, a TaskManager makes the
 * table with `make_table`. The value names the table's database. */
#define WEIR_MARK_MAKE "$make"

/* A further mark of such a sink: its table did not exist when the job was planned. */
#define WEIR_MARK_ABSENT "$absent"

/* A mark of a sink whose table lacked columns when the job was planned. It has a digit for each column: 1 if that was missing. */
#define WEIR_MARK_LACKS "$lacks"

/* A mark of a source in a job that copies a database. When a table changes its shape, the leader
 * replaces the job by one with the new shape. Until then the source must go on: a table that
 * lacks a column, or is gone, stands still, and the next job loads it again. */
#define WEIR_MARK_FOLLOWS "$follows"

enum { WEIR_CATALOG_PLACE_OPTIONS_MAX = 3 };

struct weir_connector_desc;
struct weir_sql_options;

/* Both are names as the catalog lists them, and may have any character. */
struct weir_catalog_place {
    const char *database;
    const char *table; /* NULL: the database itself */
};

struct weir_catalog_hooks {
    /* Writes the options that name the place, and returns their number. Their keys are the same for
     * all tables. Neither a catalog nor a hint may have them. */
    uint32_t (*put_place)(struct weir_catalog_place place, struct weir_arena *arena, struct weir_option *out_options);

    /* Stands for the option 'default-database', whose database USE CATALOG chooses. NULL: the catalog must have it. */
    const char *default_database;

    /* An option that the catalog knows by another name than its tables do. Both may be NULL. */
    const char *catalog_key, *table_key;

    /* Returns the key of an option that gets the catalog's name in SQL unless it is declared, or NULL. May be NULL. */
    const char *(*name_key)(const struct weir_sql_options *declared);

    /* CREATE TABLE may have options that are only properties for the other system to store. Returns the
     * key under which the connector takes such a property, and NULL for any other option. May be NULL. */
    const char *(*property_key)(const struct weir_connector_desc *connector, const char *key, struct weir_arena *arena);

    /* INVALID if the options, which are each valid, lack one or do not fit together. The table has the
     * place of the default database, and no columns. May be NULL. */
    enum weir_rc (*check)(const struct weir_table_spec *catalog, struct weir_error *err);

    /* The keys of the metadata that have a table's database and name, or NULL. With them, a table that is declared
     * by hand may leave out its key, and have patterns in the two options of its place (jobmanager/sql/captured_table.h). */
    const char *database_metadata, *table_metadata;

    /* The connector has `make_table` and `make_database`. */
    bool makes_tables;

    /* The connector has `identify_table` and `drop_table`. */
    bool drops_tables;

    /* Its tables give their changes without end, and heed WEIR_MARK_FOLLOWS. */
    bool is_followed;
};

#endif
