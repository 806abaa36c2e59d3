/* What jdbc_make.c and jdbc_make_rebuild.c share. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_MAKE_PRIVATE_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_JDBC_MAKE_PRIVATE_H

#include "taskmanager/connectors/jdbc/jdbc_mapping.h"

struct weir_jdbc_making {
    struct weir_jdbc_session *session;
    bool is_mysql;
    const char *schema, *name; /* of a database: only the name */
    const struct weir_table_spec *table;
    struct weir_buf step; /* the statements of the next transaction, separated by NULs; empty if nothing is left to do */
    bool alters;          /* it locks a table that exists */
    bool retypes;         /* it changes the type of a column */
    bool is_rebuilt;      /* (COPY-13) such a change is made in a shadow table, which does not exist yet */
    bool only_tries;
    const char *obstacle; /* with only_tries: why the server would not take that ALTER TABLE; or NULL */
};

/* The column that the sink will write for this one of the table, or NULL. */
const struct weir_jdbc_column *weir__jdbc_make_find_column(const struct weir_jdbc_making *making, const struct weir_jdbc_table *found,
                                                           const char *name);

/* Both write the next step for a table that exists. */
enum weir_rc weir__jdbc_make_plan_alteration(struct weir_jdbc_making *making, const struct weir_jdbc_mapping *found, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__jdbc_make_plan_rebuild(struct weir_jdbc_making *making, const struct weir_jdbc_mapping *found, bool swaps,
                                          struct weir_error *err) WEIR_CHECKED;

#endif
