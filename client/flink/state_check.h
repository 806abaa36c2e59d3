/*
 * Lets a Flink program that is being recorded judge the state types of the job that it would replace.
 * Only the program's JVM has the new classes, and only the cluster knows which chains keep their
 * state. So the JVM's findings are collected here, and then merged into the cluster's plan.
 * Main thread; calls block.
 */
#ifndef WEIR_CLIENT_FLINK_STATE_CHECK_H
#define WEIR_CLIENT_FLINK_STATE_CHECK_H

#include "client/flink/flink_session.h"
#include "client/flink/takeover.h"
#include "client/gateway.h"

struct weir_state_check {
    /* The caller sets these five, and zeroes the rest. */
    struct weir_gateway *gateway;
    const char *job;  /* the id or name of the replaced job; NULL: the name that the program gives its job */
    bool skips_types; /* only "predecessor" is answered, and `job` may be the path of a savepoint */
    bool is_new;      /* the job continues nothing */
    struct weir_takeover takeover;

    struct json_t *found;    /* that job's document, or NULL */
    struct json_t *findings; /* for the uid of each chain that cannot read its state, the reason; or NULL */
};

void weir_state_check_fini(struct weir_state_check *check);

/* Serves the requests "predecessor", "replaced" and "incompatible". If `check` is NULL, no job is replaced. */
enum weir_flink_verdict weir_state_check_serve(struct weir_state_check *check, const struct json_t *request, struct weir_buf *answer,
                                               struct weir_error *err);

/* If the plan restores a chain that cannot read its state, marks that state, sets the plan's refusal
 * and returns true. `member` names the plan's list of states. The plan may be NULL. */
bool weir_state_check_amend(const struct weir_state_check *check, struct json_t *plan, const char *member);

#endif
