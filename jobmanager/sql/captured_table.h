/*
 * A table that is declared by hand and read from a database's log may leave two things to that database. The
 * planner asks for them (sql_questions.h) whenever a statement reads the table, so no session keeps them.
 *
 * [CAPTURE-1] Without a PRIMARY KEY, the table has the key of the database's table. Columns of that key which
 *     are not declared are added behind the others, where queries do not see them.
 * [CAPTURE-2] If the name of its database or table is a pattern, it has the rows of all tables that match, its
 *     shards. A database or table whose name is that very text is taken alone.
 * [CAPTURE-3] Nothing says that a key is unique across shards, and it is not while a row moves between two.
 *     So the table's key also has the metadata that name the shard, which are added likewise.
 */
#ifndef WEIR_JOBMANAGER_SQL_CAPTURED_TABLE_H
#define WEIR_JOBMANAGER_SQL_CAPTURED_TABLE_H

#include "jobmanager/sql/session.h"

/* As weir_table_def_spec for a source, of any connector. The shards are its `members` (jobmanager/plan/merge_nodes.h).
 * NULL after `reported` of the problems has grown. */
struct weir_table_spec *weir_captured_table_spec(struct weir_sql_session *session, const struct weir_table_def *def,
                                                 struct weir_sql_options overrides, struct weir_expr_pos pos);

#endif
