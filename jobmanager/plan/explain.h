/* A plan's operators, with what people ask about: shuffles, updates, and what state is kept how long. */
#ifndef WEIR_JOBMANAGER_PLAN_EXPLAIN_H
#define WEIR_JOBMANAGER_PLAN_EXPLAIN_H

#include "jobmanager/plan/physical.h"

/* A tree for each sink, with the inputs of an operator indented below it. */
void weir__explain_text(const struct weir_physical *physical, struct weir_buf *out);

/* An object whose list `nodes` has the operators, inputs first. */
void weir__explain_json(const struct weir_physical *physical, struct weir_buf *out);

/* See weir_plan_describe_state. */
bool weir__explain_state(const struct weir_physical *physical, struct weir_buf *out);

/* Appends the text in quotes, as both JSON and YAML read it. */
void weir__explain_quote(const char *text, struct weir_buf *out);

#endif
