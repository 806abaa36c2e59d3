/*
 * Answers to the planner's questions (common/catalog/question.h). The rules of jm_api.h hold here
 * too. A question is given as its encoded bytes, which are copied.
 */
#ifndef WEIR_JOBMANAGER_API_JM_QUESTIONS_H
#define WEIR_JOBMANAGER_API_JM_QUESTIONS_H

#include "common/catalog/question.h"
#include "jobmanager/api/jm_api.h"

/* Called once, on the JobManager's thread, and perhaps at once. The text is borrowed. */
typedef void weir_jm_answer_fn(void *ctx, enum weir_answer_kind kind, struct weir_slice text);

/* Asks a TaskManager, unless the question is about code and was answered in the last minutes. The
 * answer is GIVEN or FAILED, within WEIR_QUESTION_MS_MAX, plus functions.load-timeout for code. */
void weir_jm_question_ask(struct weir_jm *jm, struct weir_slice bytes, weir_jm_answer_fn *done, void *ctx);

/* Asks nobody. The answer is one that was GIVEN in the last minutes, or else UNASKED. */
void weir_jm_question_recall(struct weir_jm *jm, struct weir_slice question, weir_jm_answer_fn *done, void *ctx);

#endif
