/*
 * A table that is not loaded has *older rows*, which the job has never given. Its targets may have them all the same,
 * from a bulk load or from another job. This module says what a MERGE (common/plan/spec_merge.h) does when the log
 * updates or deletes one. The source asks, and sends the entries that MERGE needs for it. Pure; any thread.
 */
#ifndef WEIR_COMMON_CATALOG_MERGE_REACH_H
#define WEIR_COMMON_CATALOG_MERGE_REACH_H

#include "common/plan/spec_merge.h"

enum weir_older_rows {
    WEIR_OLDER_NEED_NOTHING, /* there are none, or the targets replace and delete them by their keys alone */
    WEIR_OLDER_RETRACTED,    /* no state lies before the targets, so MERGE takes the old row back if the log has it */
    WEIR_OLDER_WARNED_OF,    /* something behind the MERGE could not take back a row that it never got */
};

/* `merge` heads a vertex of the graph. */
enum weir_older_rows weir_merge_reach(const struct weir_jobgraph *graph, const struct weir_opspec *merge);

#endif
