/*
 * The databases and tables of outside catalogs (catalog_def.h). The planner asks for them
 * (sql_questions.h) whenever a script names one, so no session keeps them.
 *
 * Planning creates nothing. CREATE DATABASE and CREATE TABLE give an order, which the caller has a
 * TaskManager carry out. The table of CREATE TABLE AS is made when its job starts (WEIR_MARK_MAKE).
 * Either way, the rest of the script sees a new table as it was declared.
 */
#ifndef WEIR_JOBMANAGER_SQL_OUTSIDE_TABLE_H
#define WEIR_JOBMANAGER_SQL_OUTSIDE_TABLE_H

#include "common/catalog/catalog_answer.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/question.h"
#include "jobmanager/sql/catalog_def.h"
#include "jobmanager/sql/sql_result.h"

/* Asks about a database, or about its table `name` unless that is NULL. The answer lacks the tables
 * that earlier statements will drop. False after `reported` of the problems has grown. */
bool weir_outside_table_ask(struct weir_sql_session *session, enum weir_question_kind kind, struct weir_sql_database database,
                            struct weir_sql_name name, struct weir_catalog_answer *out_answer);

/* Asks for the descriptions of all tables of a database that has this role in a copy. */
bool weir_outside_table_ask_for_copy(struct weir_sql_session *session, struct weir_sql_database database, enum weir_copy_role role,
                                     struct weir_expr_pos pos, struct weir_catalog_answer *out_answer);

/* Reads the description in an entry of an answer. False after a problem. */
bool weir_outside_table_read(struct weir_sql_session *session, const struct weir_catalog_entry *entry, struct weir_expr_pos pos,
                             struct weir_sql_table *out_table);

/* From now on the script sees this table in the database. It gets the catalog's options, and its own
 * lie over them. Its object has no table after a problem. */
struct weir_sql_object *weir_outside_table_add(struct weir_sql_session *session, struct weir_sql_database database,
                                               struct weir_sql_name name, struct weir_sql_table declared);

/* The script no longer sees the table as it did. Returns true if the script creates that table. */
bool weir_outside_table_forget(struct weir_sql_session *session, struct weir_sql_database database, const char *name);

/* The encoded order to drop the table with that identity (OUTSIDE-4). It is empty after a problem. */
struct weir_slice weir_outside_table_order_drop(struct weir_sql_session *session, struct weir_sql_database database,
                                                struct weir_sql_name name, const char *identity);

/* NULL after `reported` of the problems has grown. */
struct weir_sql_object *weir_outside_table_find(struct weir_sql_session *session, struct weir_sql_database database,
                                                struct weir_sql_name name);

/* The databases of that database's catalog, and its tables. A name may come twice. */
struct weir_sql_texts weir_outside_table_databases(struct weir_sql_session *session, struct weir_sql_database database,
                                                   struct weir_expr_pos pos);
struct weir_sql_texts weir_outside_table_names(struct weir_sql_session *session, struct weir_sql_database database,
                                               struct weir_expr_pos pos);

/* False after `reported` of the problems has grown. */
bool weir_outside_table_check_database(struct weir_sql_session *session, struct weir_sql_database database, struct weir_expr_pos pos);

/* The database's catalog, if tables can be made there. NULL likewise. */
const struct weir_sql_catalog *weir_outside_table_maker(struct weir_sql_session *session, struct weir_sql_database database,
                                                        struct weir_expr_pos pos);

struct weir_sql_result weir_outside_table_create_database(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* `declared` has the columns of the statement's query or LIKE. It is NULL if these have had a problem. The result is DONE. */
struct weir_sql_result weir_outside_table_create(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                                                 const struct weir_sql_table *declared);

/* Follows the planning of the job of CREATE TABLE AS. A table that existed may hold more than the query
 * gives, so the rest of the script sees it as the catalog describes it. */
void weir_outside_table_settle(struct weir_sql_session *session, const struct weir_sql_statement *statement);

/* The value of WEIR_MARK_LACKS for a table that the catalog describes as `found`. NULL if that has all wanted columns, in any case of letters. */
const char *weir_outside_table_find_lacks(struct weir_arena *arena, const struct weir_sql_table *wanted,
                                          const struct weir_sql_table *found);

/* Why the catalog's table cannot be made fit for the object, or NULL if nothing is known against it. It asks a question.
 * `converts` stands for WEIR_MARK_CONVERTS, and `rebuild` for WEIR_MARK_REBUILD. */
const char *weir_outside_table_find_obstacle(struct weir_sql_session *session, const struct weir_sql_object *object, bool converts,
                                             enum weir_copy_rebuild rebuild, struct weir_expr_pos pos);

#endif
