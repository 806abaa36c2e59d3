/*
 * (COPY-13) Rebuilds a table that is too large to alter. The job fills a *shadow table*, which has the table's columns,
 * indexes and grants, and the new types. A swap then renames both in one transaction, and keeps the old table.
 *
 * This module only writes statements, from the database's catalog as it is at that moment. jdbc_make.h runs them. Each
 * statement in a `step` is followed by a NUL, and an empty step means that nothing is left to do. The functions block on the session.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_SHADOW_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_SHADOW_H

#include "taskmanager/connectors/jdbc/jdbc_session.h"

/* Sets *out_why to a clause for people if the table has something that would stay with the old table in a swap, or if the user
 * lacks a privilege. `shadow` is NULL if it does not exist yet. */
enum weir_rc weir__jdbc_shadow_find_obstacle(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                             const struct weir_jdbc_table *shadow, const char **out_why, struct weir_error *err)
    WEIR_CHECKED;

enum weir_rc weir__jdbc_shadow_plan_creation(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_buf *step,
                                             struct weir_error *err) WEIR_CHECKED;

/* Gives the shadow the table's owner and grants. That may take several steps. */
enum weir_rc weir__jdbc_shadow_plan_grants(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                           const struct weir_jdbc_table *shadow, struct weir_buf *step, struct weir_error *err)
    WEIR_CHECKED;

enum weir_rc weir__jdbc_shadow_plan_swap(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                         const struct weir_jdbc_table *shadow, struct weir_buf *step, struct weir_error *err) WEIR_CHECKED;

/* Warns of each old table that a swap of this one has left. */
enum weir_rc weir__jdbc_shadow_warn_of_old(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_error *err)
    WEIR_CHECKED;

#endif
