/*
 * Whether a job may be rewound: started from the checkpoint before its newest one, because the newest
 * is damaged. The job then reads again what it had read between the two, and computes again what it
 * had written. That is allowed only where no row can get lost and no exactly-once output be doubled. Pure.
 *
 * [REWIND-1] Every source can read again from an earlier position, also after a later one was
 *     committed. Inboxes and pipelines delete what a commit has passed, and followed files may have
 *     been rotated away.
 * [REWIND-2] No sink that drains was given a row between the two checkpoints. Such a sink begins to
 *     publish as soon as a checkpoint is committed, and the log does not record how far it got.
 * [REWIND-3] Each such sink publishes nothing but the rows of the checkpoint that is committed. One
 *     that writes cuts, watermarks or success files may publish at a commit without new rows.
 * [REWIND-4] No chain of a Flink program commits output or has its own unbounded source. The engine
 *     cannot see what these have published or acknowledged.
 *
 * Other sinks write at least once, and get rows again as after any restart.
 */
#ifndef WEIR_JOBMANAGER_JOB_REWIND_H
#define WEIR_JOBMANAGER_JOB_REWIND_H

#include "common/plan/jobgraph.h"
#include "proto/books.h"

/* True if the books prove REWIND-2 for the checkpoint of `books`. before: those of an earlier checkpoint, or empty. */
bool weir_rewind_wrote_nothing(const struct weir_jobgraph *graph, const struct weir_books *books, const struct weir_books *before);

/* wrote_nothing: as above, of the checkpoint that is to be left out. STATE, with a clause that says why not. */
enum weir_rc weir_rewind_check(const struct weir_jobgraph *graph, bool wrote_nothing, struct weir_error *err) WEIR_CHECKED;

#endif
