/*
 * What people are told about a vertex, which they know as a step of their job. A step is called by
 * its table, by its id in a job file, or by what it groups by. Pure; any thread.
 */
#ifndef WEIR_JOBMANAGER_STEPS_STEP_WORDS_H
#define WEIR_JOBMANAGER_STEPS_STEP_WORDS_H

#include "common/plan/jobgraph.h"

enum { WEIR_STEP_TEXT_MAX = 320 };

/* Texts are valid UTF-8; one that is too long ends with an ellipsis. */
struct weir_step_words {
    const char *kind;              /* "source", "window", "aggregate", "join", "rank", "lookup", "calc" or "sink"; static */
    char name[WEIR_STEP_TEXT_MAX]; /* "vehicles", "per vehicleType → statistics" */
    char does[WEIR_STEP_TEXT_MAX]; /* "kafka vehicle-topic; speed >= 0" */
};

void weir_step_words(const struct weir_vertex *vertex, struct weir_step_words *out_words);

/* How rows travel along the edge: "by vehicleType", "forward", "to all", "spread". */
void weir_step_way(const struct weir_edge *edge, char out_text[WEIR_STEP_TEXT_MAX]);

#endif
