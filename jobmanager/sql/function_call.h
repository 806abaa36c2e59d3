/*
 * Types the calls of users' functions. A function with a SQL body is replaced by that body. Any other
 * one is described by its host, which the planner asks by a question (sql_questions.h), and the
 * arguments are cast to the described parameters. Pure; one thread.
 *
 * A function that returns NULL has made `reported` of the session's problems grow. As in binding.h,
 * an argument that is NULL had a problem, and gives NULL quietly.
 */
#ifndef WEIR_JOBMANAGER_SQL_FUNCTION_CALL_H
#define WEIR_JOBMANAGER_SQL_FUNCTION_CALL_H

#include "jobmanager/sql/function_def.h"

/* Where calls are bound. */
struct weir_call_site {
    struct weir_sql_session *session;
    struct weir_arena *arena; /* takes the results */
    const struct weir_expr_options *options;
    bool takes_async; /* the expression goes into a rel, from which the rule `async` can take calls */
    /* Within a SQL body: its function, and the site of the call. */
    const struct weir_sql_function *function;
    const struct weir_call_site *outer;
};

struct weir_call_arg {
    const char *name;   /* stands before `=>`; or NULL */
    const char *column; /* the column's name, if the argument is just a column; or NULL */
    const struct weir_expr *value;
};
WEIR_SQL_LIST(weir_call_args, struct weir_call_arg);

/* Splits a written argument. The caller must bind `value`. */
struct weir_call_arg weir_function_call_written_arg(const struct weir_expr *written);

/* Asks the host about a call of a function that weir_function_def_use has made ready. */
const struct weir_user_call *weir_function_call_describe(const struct weir_call_site *site, const struct weir_sql_function *function,
                                                         const struct weir_argument *args, uint32_t nargs, struct weir_expr_pos pos);

/* The same for bound arguments, which are cast to their parameters in place, and perhaps reordered. */
const struct weir_user_call *weir_function_call_fit(const struct weir_call_site *site, const struct weir_sql_function *function,
                                                    struct weir_call_args args, struct weir_expr_pos pos);

/* The value as a parameter of this type gets it. A cast that may cut a number or a time is refused. */
const struct weir_expr *weir_function_call_cast(const struct weir_call_site *site, const struct weir_expr *value, struct weir_type type,
                                                const char *what, struct weir_expr_pos pos);

/* Binds a written CALL or AGG over bound arguments and, for an aggregate, a bound filter or NULL. */
const struct weir_expr *weir_function_call_bind(const struct weir_call_site *site, struct weir_sql_function *function,
                                                const struct weir_expr *written, struct weir_call_args args,
                                                const struct weir_expr *filter);

/* Reports a written CALL or AGG of no user's function, if it has what only their calls may have.
 * Returns false then. */
bool weir_function_call_check_built_in(struct weir_sql_session *session, const struct weir_expr *written);

/* Returns `bound`, which may be NULL. But if one call of a user's function that is not deterministic
 * has become several, it reports that and returns NULL (RANDOM-1). */
const struct weir_expr *weir_function_call_check_once(struct weir_sql_session *session, const struct weir_expr *bound);

/* The hook of weir_table_context for computed columns and watermarks. Names of functions are looked
 * up in the database of the table that the session is working on. */
bool weir_function_call_bind_columns(void *session_ctx, const struct weir_expr *written, const struct weir_schema *input,
                                     const struct weir_expr **out_bound);

/* Binds a new SQL body once, to report what is wrong with it. False after a problem. */
bool weir_function_call_check_body(struct weir_sql_session *session, const struct weir_sql_function *function);

#endif
