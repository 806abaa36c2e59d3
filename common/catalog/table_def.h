/*
 * CREATE TABLE as a checked definition, and the specifications that sources and sinks get of it.
 * connector_desc judges the options. Pure; one thread.
 */
#ifndef WEIR_COMMON_CATALOG_TABLE_DEF_H
#define WEIR_COMMON_CATALOG_TABLE_DEF_H

#include "common/base/local_mode.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/jobgraph.h"
#include "common/sql/sql_problems.h"
#include "common/sql/sql_statement.h"

/* Names the table that receives a source's bad records. The caller finds it and sets error_table. */
#define WEIR_OPTION_ERROR_TABLE "on-error.table"

enum { WEIR_WATERMARK_NODES_MAX = 10000 }; /* of the computed columns that a watermark uses */

struct weir_table_def {
    struct weir_sql_name name;
    struct weir_sql_table declared; /* after LIKE and ALTER */
    /* The columns that a query sees, one for each of declared.columns. The time column is the
     * watermark's. */
    const struct weir_schema *schema;
    const struct weir_schema *inputs; /* of a model, whose outputs are `schema`; NULL for a table */
};

struct weir_secret_keeper;

/* Where definitions and specifications are allocated, and where their problems go. */
struct weir_table_context {
    struct weir_jobgraph *owner; /* only its arena and its list of schemas are used */
    struct weir_sql_problems *problems, *notices;
    struct weir_expr_options exprs; /* for computed columns and the casts of metadata */
    struct weir_secret_keeper *keeper; /* gets the passwords that are written out; NULL: options stay as they are */
    /* What the script has SET, and the cluster's configuration. They give options their defaults. Both may be NULL. */
    const struct weir_sql_options *settings;
    const struct weir_config *cluster;
    const struct weir_local_mode *local; /* for relative paths; NULL on a cluster */
    /* Binds an expression over `input` if it calls a user's function, and else returns false. After a
     * problem *out_bound is NULL. It may be NULL: then there are only built-in functions. */
    bool (*bind_user_calls)(void *ctx, const struct weir_expr *written, const struct weir_schema *input, const struct weir_expr **out_bound);
    /* Returns the URIs of the added JARs, or "". It may be NULL: then no table is hosted (jar_table.h). */
    const char *(*list_jars)(void *ctx);
    void *ctx;
    uint32_t level; /* of the cluster; 0: the newest */
    bool lists_all; /* a table with wrong options is defined all the same, so that its uses are checked */
};

/* (JAR-1) */
bool weir_table_def_is_hosted(const struct weir_table_context *context, struct weir_sql_options options);

/* Checks columns, watermark, key and each option. What only a source or only a sink needs is
 * checked when the table is used. Returns NULL after it has reported problems. */
const struct weir_table_def *weir_table_def_make(const struct weir_table_context *context, struct weir_sql_name name,
                                                 const struct weir_sql_table *declared);

/* Checks the options of a table whose columns are yet to be found, and gives a source that has
 * nothing else. Its format is NULL unless an option names or implies one. NULL after problems. */
struct weir_table_spec *weir_table_def_options(const struct weir_table_context *context, struct weir_sql_name name,
                                               struct weir_sql_options options);

/* Checks the options by which an outside catalog connects, and gives a table that has nothing else, with
 * the options of all roles. References take the places of the passwords in *options. NULL after problems. */
struct weir_table_spec *weir_table_def_connection(const struct weir_table_context *context, struct weir_sql_name name, bool is_used,
                                                  struct weir_sql_options *options);

/* The table in one role, with `overrides` laid over its options. pos is where it is
 * used. Returns NULL after it has reported problems. */
struct weir_table_spec *weir_table_def_spec(const struct weir_table_context *context, const struct weir_table_def *def,
                                            enum weir_table_role role, struct weir_sql_options overrides,
                                            struct weir_expr_pos pos);

#endif
