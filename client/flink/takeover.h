/*
 * Serves the requests with which a DataStream program reads a savepoint of Flink. The program's JVM
 * decodes the savepoint and matches it with its operators, but the JobManager opens the files, as it
 * does for any savepoint. Main thread; calls block.
 */
#ifndef WEIR_CLIENT_FLINK_TAKEOVER_H
#define WEIR_CLIENT_FLINK_TAKEOVER_H

#include "client/flink/flink_session.h"
#include "client/gateway.h"

struct weir_takeover {
    /* The caller sets these three, and zeroes the rest. */
    const char *savepoint; /* the command's; "": none; NULL: the one that the program has configured, if any */
    bool allows_loss;
    bool only_reports; /* the program's findings are for the command to print, and do not end the program */

    struct json_t *plan; /* as from POST /state/plan, once the program has matched a savepoint of Flink */
};

void weir_takeover_fini(struct weir_takeover *takeover);

bool weir_takeover_serves(const struct json_t *request);

/* If `takeover` is NULL, no savepoint is taken for Flink's, and the gateway may be NULL too. */
enum weir_flink_verdict weir_takeover_serve(struct weir_takeover *takeover, struct weir_gateway *gateway, const struct json_t *request,
                                            struct weir_buf *answer, struct weir_error *err);

#endif
