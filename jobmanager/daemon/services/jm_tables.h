/* Shows the status of the tables that a job's CDC sources read, as its newest checkpoint has it. The JobManager's thread. */
#ifndef WEIR_JOBMANAGER_DAEMON_SERVICES_JM_TABLES_H
#define WEIR_JOBMANAGER_DAEMON_SERVICES_JM_TABLES_H

#include "jobmanager/api/jm_api.h"

/* Sets the view's `tables`, unless the job has ended. */
void weir_jm_tables_show(struct weir_jm *jm, struct weir_job_view *view);

#endif
