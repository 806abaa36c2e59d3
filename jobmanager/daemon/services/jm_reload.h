/* `weir reload` and `weir verify`, as the HTTP API asks for them. Mailbox thread, leader. */
#ifndef WEIR_JOBMANAGER_DAEMON_SERVICES_JM_RELOAD_H
#define WEIR_JOBMANAGER_DAEMON_SERVICES_JM_RELOAD_H

#include "common/plan/table_status.h"
#include "jobmanager/api/jm_api.h"

/* As weir_job_ask_reload. STATE also if the job has ended or is ending. */
enum weir_rc weir_jm_ask_reload(struct weir_jm *jm, const struct weir_job_view *job, const char *table, uint64_t request,
                                bool *out_is_committed, struct weir_error *err) WEIR_CHECKED;

/* Likewise for weir_job_ask_verify. */
enum weir_rc weir_jm_ask_verify(struct weir_jm *jm, const struct weir_job_view *job, const struct weir_verify_request *request,
                                bool *out_is_accepted, struct weir_error *err) WEIR_CHECKED;

#endif
