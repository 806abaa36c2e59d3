#include "jobmanager/sql/sql_questions.h"

#include "common/base/level.h"
#include "common/plan/table_facts.h"
#include "proto/question_codec.h"

static bool is_listed(struct weir_sql_question_list list, struct weir_slice bytes)
{
    for (uint32_t i = 0; i < list.count; i++) {
        if (weir_slice_eq(list.items[i].bytes, bytes)) {
            return true;
        }
    }
    return false;
}

static void tell_hosted(struct weir_sql_questions *questions, const char *subject, struct weir_expr_pos pos)
{
    weir_sql_problem(questions->notices, pos, "%s is hosted: the code of a JAR checks it when the script runs", subject);
}

void weir_sql_questions_note_hosted(struct weir_sql_questions *questions, const char *subject, struct weir_expr_pos pos)
{
    const struct weir_sql_question use = {.kind = WEIR_QUESTION_JAR, .subject = subject, .pos = pos};
    WEIR_SQL_ADD(questions->problems->arena, questions->hosted, use);
    if (questions->is_check) {
        tell_hosted(questions, subject, pos);
    }
}

static void tell_unasked(struct weir_sql_questions *questions, const struct weir_sql_question *asked)
{
    bool is_told = false;
    for (uint32_t i = 0; i < questions->hosted.count; i++) {
        const struct weir_sql_question *table = &questions->hosted.items[i];
        is_told |= strcmp(table->subject, asked->subject) == 0;
        if (!questions->is_check) {
            tell_hosted(questions, table->subject, table->pos);
        }
    }
    questions->is_check = true;
    if (asked->kind != WEIR_QUESTION_JAR) {
        weir_sql_problem(questions->notices, asked->pos,
                         asked->kind == WEIR_QUESTION_DESCRIBE
                             ? "the code of `%s` is read when the script runs, so this call and what uses it were not checked"
                             : "%s are found when the script runs, so what uses them was not checked",
                         asked->subject);
    } else if (!is_told) {
        tell_hosted(questions, asked->subject, asked->pos);
    }
}

const char *weir_sql_questions_ask(struct weir_sql_questions *questions, struct weir_question question, const char *subject,
                                   struct weir_expr_pos pos)
{
    struct weir_sql_problems *problems = questions->problems;
    if (questions->are_forbidden) {
        weir_sql_problem(problems, pos, "only materialized views can be read here");
        return NULL;
    }
    question.table.level = questions->level != 0 ? questions->level : WEIR_LEVEL_NEWEST;
    if (question.table.level < WEIR_LEVEL_0_6) {
        weir_sql_problem(problems, pos, "%s can be found only when all daemons have release %s; upgrade the cluster, or declare them",
                         subject, weir_level_release(WEIR_LEVEL_0_6));
        return NULL;
    }
    const struct weir_sql_question asked = {weir_question_encode(&question, problems->arena), question.kind, subject, pos};
    bool is_call = question.kind == WEIR_QUESTION_DESCRIBE;
    bool is_new = !is_listed(questions->all, asked.bytes);
    if (is_new && questions->all.count == WEIR_QUESTIONS_MAX) {
        weir_sql_problem(problems, pos,
                         is_call ? "a script can have at most %d different calls of functions and tables without columns; split it"
                         : question.database != NULL
                             ? "a script can name at most %d tables of external catalogs; split it"
                             : "a script can have at most %d tables without columns; read files as a folder or with *, or split the script",
                         WEIR_QUESTIONS_MAX);
        return NULL;
    }
    if (is_new) {
        WEIR_SQL_ADD(problems->arena, questions->all, asked);
    }
    /* An earlier round, which had no plan yet for the job that is awaited, may have asked too soon. */
    bool is_too_soon = questions->defers && question.database != NULL;
    const struct weir_answer *answer = is_too_soon ? NULL : weir_answers_find(questions->answers, asked.bytes);
    if (answer != NULL && answer->kind == WEIR_ANSWER_GIVEN) {
        return answer->text;
    }
    bool is_hosted = question.kind == WEIR_QUESTION_JAR;
    if (answer != NULL && answer->kind == WEIR_ANSWER_FAILED && is_hosted) {
        weir_sql_problem(problems, pos, "%s: %s", subject, answer->text);
        return NULL;
    }
    if (answer != NULL && answer->kind == WEIR_ANSWER_FAILED) {
        weir_sql_problem(problems, pos, is_call ? "function `%s`: %s%s" : "%s were not found: %s%s", subject, answer->text,
                         question.kind == WEIR_QUESTION_COLUMNS && questions->follows_writer
                             ? ". If an earlier INSERT writes these files, put SET 'table.dml-sync' = 'true' before it"
                             : "");
        return NULL;
    }
    if (answer != NULL) {
        tell_unasked(questions, &asked);
    } else if (!questions->defers && !is_listed(questions->open, asked.bytes)) {
        WEIR_SQL_ADD(problems->arena, questions->open, asked);
    }
    questions->lacks_answers = true;
    problems->reported++;
    return NULL;
}

const char *weir_sql_questions_ask_size(void *ctx, const struct weir_table_spec *table)
{
    struct weir_sql_questions *questions = ctx;
    struct weir_arena *arena = questions->problems->arena;
    struct weir_question question = {.kind = WEIR_QUESTION_SIZE, .table = *table};
    question.table.level = questions->level != 0 ? questions->level : WEIR_LEVEL_NEWEST;
    if (questions->answers == NULL || !questions->answers->tells_sizes || questions->defers || question.table.level < WEIR_LEVEL_0_7 ||
        !weir_table_facts(table).holds_files) {
        return NULL;
    }
    const struct weir_sql_question asked = {weir_question_encode(&question, arena), question.kind, "the sizes of tables", {0}};
    const struct weir_answer *answer = weir_answers_find(questions->answers, asked.bytes);
    if (!is_listed(questions->sizes, asked.bytes) && questions->sizes.count < WEIR_QUESTIONS_MAX) {
        WEIR_SQL_ADD(arena, questions->sizes, asked);
        if (answer == NULL) {
            WEIR_SQL_ADD(arena, questions->open, asked);
        }
    }
    return answer != NULL && answer->kind == WEIR_ANSWER_GIVEN ? answer->text : NULL;
}

void weir_sql_questions_report(const struct weir_sql_questions *questions)
{
    for (uint32_t i = 0; i < questions->open.count; i++) {
        const struct weir_sql_question *question = &questions->open.items[i];
        weir_sql_problem(questions->problems, question->pos,
                         question->kind == WEIR_QUESTION_DESCRIBE
                             ? "the types of `%s` were not found: no code runs here, or too many calls each read the one before"
                         : question->kind == WEIR_QUESTION_JAR ? "%s is hosted, so it can be used only when a script runs"
                         : question->kind != WEIR_QUESTION_COLUMNS
                             ? "%s can be found only when a script runs"
                             : "%s can be found only when a script runs; declare them with CREATE TABLE",
                         question->subject);
    }
}
