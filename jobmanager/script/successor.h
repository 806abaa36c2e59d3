/*
 * Plans a job's *successor*: a job that continues from an earlier job's state. Releases, the rounds of
 * a database copy, `weir run -s` and `weir plan --against` all ask here, so they agree on the new graph,
 * on the fate of each state and table, and on the inherited warnings. Pure; one thread at a time.
 *
 * [COPY-4] The successor of a copy must keep all state, apart from that of the tables that the copy's
 *     rules leave out or restart (jobmanager/sql/copy_tables.h). Any other loss needs the user's consent.
 * [COPY-9] If those rules would leave out every table, a user's text is planned without them, as for
 *     any other job. The comparison then refuses it or reports the changes.
 */
#ifndef WEIR_JOBMANAGER_SCRIPT_SUCCESSOR_H
#define WEIR_JOBMANAGER_SCRIPT_SUCCESSOR_H

#include "common/layout/state_match.h"
#include "common/plan/job_warnings.h"
#include "jobmanager/script/script.h"
#include "jobmanager/sql/copy_tables.h"

struct weir_successor {
    /* The caller sets these, and zeroes the rest. */
    const struct weir_jobgraph *earlier;      /* whose state is taken over; NULL for a start from scratch */
    const struct weir_job_warnings *warnings; /* of that job; may be NULL */
    const char *name;                         /* that a release's graph gets; NULL leaves it to the text */
    bool is_round;                            /* the leader asks whether a copy's source has changed */
    bool forgets_gone_tables;                 /* (COPY-7) */
    struct weir_sql_texts swept;              /* (COPY-10) */
    struct weir_arena *arena;                 /* for the results */

    /* Planning sets these. */
    struct weir_jobgraph *graph;   /* borrowed from the script; NULL unless that has exactly one job and no problem */
    uint32_t statement;            /* of that job */
    struct weir_running_copy copy; /* its graph is NULL unless a copy's rules were applied */

    /* Comparing sets these. They point into both graphs. */
    struct weir_state_match match;
    struct weir_state_match losses; /* those of its lost states that need the user's consent */
    bool drops_tables;              /* (COPY-4) further states are lost, so the job's start must allow a loss */
    struct weir_slice inherited;    /* the warnings that still hold, encoded; empty if there are none */
};

/* Plans the text as weir_script_init does, with its errors, and compares the script's job with the
 * earlier one. In a round the script has no job if the copy's shape is unchanged. */
enum weir_rc weir_successor_plan(struct weir_successor *successor, const struct weir_script_question *question,
                                 struct weir_script_options options, struct weir_script *script, struct weir_error *err) WEIR_CHECKED;

/* Only compares, after handing the earlier key groups on (key_group_change.h). It serves graphs of job files
 * and kept releases, and may be repeated with another `earlier`. */
void weir_successor_compare(struct weir_successor *successor, struct weir_jobgraph *graph);

/* Adds to the changes of the last comparison. */
void weir_successor_add_change(struct weir_successor *successor, struct weir_table_change change);

#endif
