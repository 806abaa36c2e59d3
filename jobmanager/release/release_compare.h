/* Tells whether a new text is the one that a job runs already, including the secrets that kept texts omit. Pure. */
#ifndef WEIR_JOBMANAGER_RELEASE_RELEASE_COMPARE_H
#define WEIR_JOBMANAGER_RELEASE_RELEASE_COMPARE_H

#include "common/plan/jobgraph.h"
#include "jobmanager/ha/meta.h"

struct weir_release_version {
    const char *text; /* as the cluster keeps it; "" if it is too long */
    const struct weir_jobgraph *graph;
};

/* The passwords of both versions are stored. False if in doubt. */
bool weir_release_is_unchanged(const struct weir_meta_secrets *secrets, struct weir_release_version running,
                               struct weir_release_version next);

/* Comparisons of state ignore stored passwords. This compares those that may be ordinary values. */
bool weir_release_keeps_ambiguous_values(const struct weir_meta_secrets *secrets, const struct weir_jobgraph *running,
                                         const struct weir_jobgraph *next);

#endif
