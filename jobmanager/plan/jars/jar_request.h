/*
 * A request tells a Java host about one use of a hosted table or catalog (common/catalog/jar_table.h).
 * It travels as a user's call, whose body is a JSON object and whose arguments are the table's options.
 * docs/internals/hosted-tables.md lists the members. Pure; one thread.
 *
 * [JAR-3] Only the planner can make a call in Java that has a body. A TaskManager resolves references to
 *     passwords only in the arguments of such a call, and never in its body, which may quote the query.
 */
#ifndef WEIR_JOBMANAGER_PLAN_JARS_JAR_REQUEST_H
#define WEIR_JOBMANAGER_PLAN_JARS_JAR_REQUEST_H

#include "common/expr/spec_function.h"
#include "common/plan/table_spec.h"

/* Begins the object with its kind, and the table's name, physical columns and keys. The table may have no columns. */
void weir_jar_request_begin(const char *kind, const struct weir_table_spec *table, struct weir_buf *json);

/* Appends a member after a comma. */
void weir_jar_request_put_text(const char *member, const char *text, struct weir_buf *json);

/* Appends the member "fields", which has the table's stored columns. */
void weir_jar_request_put_fields(const struct weir_table_spec *table, struct weir_buf *json);

/* The encoded call, in the arena. `table->call` has the JARs. `members` is a begun object, which this
 * function closes. `result` is the output of a chain, or NULL for a question. */
struct weir_slice weir_jar_request_encode(const struct weir_table_spec *table, const char *name, struct weir_slice members,
                                          const struct weir_type *result, struct weir_arena *arena);

#endif
