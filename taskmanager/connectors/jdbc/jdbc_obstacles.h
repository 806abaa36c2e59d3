/*
 * Predicts that a database will refuse a statement of a copy, or take too long for it. A refused
 * ALTER TABLE would fail the whole job, whereas a predicted one leaves out only its table.
 * The functions only read, and block on the session.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_OBSTACLES_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_OBSTACLES_H

#include "taskmanager/connectors/jdbc/jdbc_session.h"

/* The job stands still while a table is rewritten, and the statement has WEIR_INFERENCE_MS_MAX. These count the indexes too.
 * The second is for widening a column outside the key. A larger table is rebuilt (jdbc_shadow.h). */
enum { WEIR_JDBC_REWRITE_BYTES_MAX = 256 << 20, WEIR_JDBC_WIDENING_GIB_MAX = 2 };

/* A statement that alters a table waits so many seconds for its lock. */
#define WEIR_JDBC_LOCK_WAIT_S "2"

struct weir_jdbc_retyping {
    const struct weir_jdbc_column *column;
    struct weir_type from, to;
    bool only_widens; /* a column outside the key */
    bool is_rebuilt;  /* only an empty shadow table is altered, so the table's rows do not matter */
};

/* Sends the session's query, whose first row, if it has one, names an obstacle. *out_why is as below. */
enum weir_rc weir__jdbc_ask_for_obstacle(struct weir_jdbc_session *session, const char **out_why, struct weir_error *err) WEIR_CHECKED;

/* Each sets *out_why to a clause for people in the session's arena, if it finds an obstacle and *out_why is NULL. */
enum weir_rc weir__jdbc_obstacle_to_altering(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const char **out_why,
                                             struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__jdbc_obstacle_to_retyping(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                             struct weir_jdbc_retyping retyping, const char **out_why, struct weir_error *err) WEIR_CHECKED;

/* Sends a query for the names of the columns that accept no value from an INSERT. With `with_identities`, these include
 * PostgreSQL's GENERATED ALWAYS AS IDENTITY. The caller reads the rows. */
enum weir_rc weir__jdbc_send_for_generated(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, bool with_identities,
                                           struct weir_error *err) WEIR_CHECKED;

#endif
