/*
 * The questions of one planning (common/catalog/question.h). A part of the binder that lacks a fact
 * asks here. Without an answer it goes on as after a problem that is reported already, so one
 * planning finds all questions that do not depend on each other. Pure; one thread.
 */
#ifndef WEIR_JOBMANAGER_SQL_SQL_QUESTIONS_H
#define WEIR_JOBMANAGER_SQL_SQL_QUESTIONS_H

#include "common/catalog/question.h"
#include "common/sql/sql_ast.h"
#include "common/sql/sql_problems.h"

struct weir_sql_question {
    struct weir_slice bytes;
    enum weir_question_kind kind;
    const char *subject; /* for messages: "the columns of `orders`", or the name of a function */
    struct weir_expr_pos pos;
};
WEIR_SQL_LIST(weir_sql_question_list, struct weir_sql_question);

struct weir_sql_questions {
    const struct weir_answers *answers; /* may be NULL */
    struct weir_sql_problems *problems, *notices;
    uint32_t level; /* the cluster's; 0: the newest */
    /* The statement belongs to a later request, which will ask. A job that runs before it may
     * still have to write the files in question. */
    bool defers;
    bool are_forbidden;  /* the script may only query materialized views */
    bool follows_writer; /* an earlier job of the script writes files, and is not awaited */

    struct weir_sql_question_list open; /* each once; in the arena of the problems */
    bool lacks_answers;                 /* a question is open, deferred or unasked */
    struct weir_sql_question_list all, sizes;
    bool is_check;                        /* a question was left unasked */
    struct weir_sql_question_list hosted; /* the uses of hosted tables; they have no bytes */
};

/* Returns the answer's text, which is valid until the planning ends. Returns NULL after it has made
 * `reported` of the problems grow. */
const char *weir_sql_questions_ask(struct weir_sql_questions *questions, struct weir_question question, const char *subject,
                                   struct weir_expr_pos pos);

/* A check names all hosted tables, although it ends a statement at its first question. */
void weir_sql_questions_note_hosted(struct weir_sql_questions *questions, const char *subject, struct weir_expr_pos pos);

/* Returns the size of a table (common/plan/table_size.h), or NULL. The planning goes on without it, and
 * a question that fails is no problem. `ctx` is the questions. */
const char *weir_sql_questions_ask_size(void *ctx, const struct weir_table_spec *table);

/* Ends the planning: each open question becomes a problem, so no caller can overlook one. */
void weir_sql_questions_report(const struct weir_sql_questions *questions);

#endif
