/*
 * The outside catalogs of a session (common/catalog/catalog_hooks.h), and the statements that define
 * them. A definition contacts nobody. It is stored while the current catalog is `cluster`, unless it
 * is TEMPORARY. A TEMPORARY catalog hides a stored one of its name.
 */
#ifndef WEIR_JOBMANAGER_SQL_CATALOG_DEF_H
#define WEIR_JOBMANAGER_SQL_CATALOG_DEF_H

#include "common/catalog/catalog_hooks.h"
#include "jobmanager/sql/session.h"

struct weir_sql_catalog {
    const char *name;
    bool is_stored;
    const struct weir_stored_entry *unparsed; /* stands for the members below until the catalog is used */

    const struct weir_catalog_hooks *hooks; /* NULL: the definition had a problem */
    bool is_hosted;                         /* a JAR has it (common/catalog/jar_table.h) */
    const char *type, *default_database, *comment;
    struct weir_sql_options declared; /* as written, but with references for passwords */
    struct weir_sql_options options;  /* of its tables, with 'connector' */
};
WEIR_SQL_LIST(weir_sql_catalogs, struct weir_sql_catalog *);

void weir_catalog_def_create(struct weir_sql_session *session, const struct weir_sql_statement *statement);
void weir_catalog_def_drop(struct weir_sql_session *session, const struct weir_sql_statement *statement);

void weir_catalog_def_add_stored(struct weir_sql_session *session, const struct weir_stored_entry *entry);

bool weir_catalog_def_exists(const struct weir_sql_session *session, const char *name);

/* NULL after it has made `reported` of the problems grow. */
const struct weir_sql_catalog *weir_catalog_def_find(struct weir_sql_session *session, const char *name, struct weir_expr_pos pos);

/* The catalog's options with those that name the place. */
struct weir_sql_options weir_catalog_def_options_at(struct weir_sql_session *session, const struct weir_sql_catalog *catalog,
                                                    struct weir_catalog_place place);

/* False after it has reported that one of the options would name another table or connector. */
bool weir_catalog_def_check_additions(struct weir_sql_session *session, const struct weir_sql_catalog *catalog,
                                      struct weir_sql_options options);

/* Appends the CREATE CATALOG, without a semicolon. */
void weir_catalog_def_print(const struct weir_sql_catalog *catalog, bool as_temporary, struct weir_buf *out);

#endif
