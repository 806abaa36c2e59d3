/*
 * Which role a route needs. It follows from the route's method and pattern, so a new route is
 * guarded without a word about it. Pure.
 *
 * [RIGHTS-1] Everything but GET needs an operator, except POST /sql/check.
 * [RIGHTS-2] A GET needs an operator if its pattern has one of the segments that stand for users'
 *     data: results, rows, records, state, stdout, log, logs. A handler that shows such data
 *     elsewhere leaves it out for a viewer, and rest_redact.h takes it out of failures. Dashboards
 *     are made to be shown, so a viewer sees their panels.
 * [RIGHTS-3] POST /ingest needs no token. It only names the TaskManager that listens, which asks
 *     for the table's own token.
 */
#ifndef WEIR_JOBMANAGER_REST_REST_RIGHTS_H
#define WEIR_JOBMANAGER_REST_REST_RIGHTS_H

#include <stdbool.h>

struct weir_rest_rights {
    bool is_open; /* no token is needed, and the handler gets no body */
    bool needs_operator;
};

struct weir_rest_rights weir_rest_rights_of(const char *method, const char *pattern);

#endif
