/*
 * The past hour of jobs and TaskManagers, as each JobManager keeps it outside the replicated log:
 * their samples, the log lines around failures, and the events that come from no log record. The
 * leader fills it, and the others get it in pieces (history_piece.h). Pure; one thread.
 *
 * [HISTORY-1] A value that is known is never replaced, except by a slower checkpoint. So a sample
 *     may be put again, and pieces may come twice and in any order.
 * [HISTORY-2] Memory is taken as samples come. Beyond the limit, first what has ended is forgotten,
 *     the oldest first; then the largest jobs keep only their sums; then curves stop growing. Only
 *     the first four samples of a subject's sums are kept regardless of the limit.
 */
#ifndef WEIR_JOBMANAGER_HISTORY_HISTORY_H
#define WEIR_JOBMANAGER_HISTORY_HISTORY_H

#include "jobmanager/history/curve.h"
#include "jobmanager/history/event_list.h"
#include "jobmanager/steps/step_figures.h"

struct weir_hmap;

/* Numbers are on disk, as is the order of the values in a sample. */
enum weir_history_kind { WEIR_HISTORY_JOB, WEIR_HISTORY_TM, WEIR_HISTORY_KIND_COUNT_ };

enum {
    WEIR_HISTORY_CKPT_DURATION = WEIR_FIGURE_COUNT_, /* follows the figures in a job's sums */
    WEIR_HISTORY_JOB_WIDTH,
    WEIR_HISTORY_TM_WIDTH = 6,
    WEIR_HISTORY_EXCERPTS_MAX = 10, /* of a job, as many as it has failures */
    WEIR_HISTORY_EXCERPT_BYTES_MAX = 16 << 10,
};

/* The log lines around a failure. */
struct weir_history_excerpt {
    int64_t at_ms; /* of the failure */
    char *lines;
    bool is_news; /* the other JobManagers have not been sent it */
};

/* A job or a TaskManager. */
struct weir_history_subject {
    enum weir_history_kind kind;
    char *id;
    uint64_t serial; /* grows in the order of the subjects */
    struct weir_curve sums;
    struct weir_curve vertices; /* a sample has the figures of each vertex, one after the other */
    bool only_sums, has_ended;
    struct weir_history_excerpt *excerpts; /* the oldest first */
    uint32_t nexcerpts;
};

/* To be read by all, and changed only by the functions here and in history_piece.h. */
struct weir_history {
    int64_t interval_ms;
    size_t bytes, bytes_max;
    bool is_full;               /* nothing more can be freed until the next sweep */
    struct weir_hmap *subjects; /* by kind and id */
    uint64_t serials;
    int64_t newest_slot;           /* that has a sample; -1: none */
    struct weir_event_list events; /* lost machines, failed checkpoints */
    struct weir_event_list news;   /* those of them that the other JobManagers have not been sent */
};

struct weir_history *weir_history_create(int64_t interval_ms, size_t bytes_max);
void weir_history_destroy(struct weir_history *history); /* accepts NULL */

/* --- writing --- */
/* Each takes a sample in the slot of now_ms. ckpt_duration_ms: of the slowest checkpoint since the
 * last sample, or NAN. */
void weir_history_sample_job(struct weir_history *history, const struct weir_job_view *job, float ckpt_duration_ms,
                             int64_t now_ms);
void weir_history_sample_tm(struct weir_history *history, const struct weir_tm_view *tm, int64_t now_ms);

/* Some values of one sample: the subject's sums, or the figures of all its vertices. */
struct weir_history_row {
    enum weir_history_kind kind;
    const char *id;
    bool of_vertices;
    int64_t at_ms;
    const float *values;
    uint32_t width; /* a row of another width than its curve is left out */
};

void weir_history_put(struct weir_history *history, const struct weir_history_row *row);

/* Copies the lines. Unless they are empty, they replace those of the same failure. */
void weir_history_put_excerpt(struct weir_history *history, const char *job_id, int64_t at_ms, const char *lines, bool is_news);
void weir_history_put_event(struct weir_history *history, const struct weir_event *event);
void weir_history_clear_news(struct weir_history *history);

enum weir_history_fate { WEIR_HISTORY_LIVE, WEIR_HISTORY_ENDED, WEIR_HISTORY_UNLISTED };
typedef enum weir_history_fate weir_history_fate_fn(void *ctx, const char *job_id);

/* Forgets jobs that are no longer listed, TaskManagers without a sample in the past hour, and
 * samples that lie in the future because the clock was set back. */
void weir_history_sweep(struct weir_history *history, int64_t now_ms, weir_history_fate_fn *fate_of, void *ctx);

/* --- reading --- */
/* NULL if nothing is known of it. Borrowed until the next change, as is all that follows. */
const struct weir_history_subject *weir_history_find(const struct weir_history *history, enum weir_history_kind kind,
                                                     const char *id);
const char *weir_history_excerpt(const struct weir_history *history, const char *job_id, int64_t at_ms);

/* The time of the oldest sample; -1 if there is none. */
int64_t weir_history_begins_ms(const struct weir_history *history);

/* The names of the values in a subject's sums. A vertex has the first WEIR_FIGURE_COUNT_ of a job's. */
uint32_t weir_history_width(enum weir_history_kind kind);
const char *weir_history_name(enum weir_history_kind kind, uint32_t column);

/* `count` points, each of `step` slots. */
struct weir_history_window {
    int64_t first_slot;
    uint32_t step, count;
};

/* A point is the mean of its samples; of busyMax and checkpointDuration the greatest, and of
 * busyMin the least. subject may be NULL. vertex: UINT32_MAX for the sums. */
void weir_history_read(const struct weir_history_subject *subject, uint32_t vertex, uint32_t column,
                       struct weir_history_window window, float *out_points);

#endif
