/* `weir reload`, as the HTTP API asks for it. Mailbox thread, leader. */
#ifndef WEIR_JOBMANAGER_DAEMON_SERVICES_JM_RELOAD_H
#define WEIR_JOBMANAGER_DAEMON_SERVICES_JM_RELOAD_H

#include "jobmanager/api/jm_api.h"

/* As weir_job_ask_reload. STATE also if the job has ended or is ending. */
enum weir_rc weir_jm_ask_reload(struct weir_jm *jm, const struct weir_job_view *job, const char *table, uint64_t request,
                                bool *out_is_committed, struct weir_error *err) WEIR_CHECKED;

#endif
