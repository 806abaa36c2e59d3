/*
 * What a TaskManager reports of its tasks and of itself every two seconds, beyond the counters in
 * its heartbeats. A sample may be lost, so only diagnoses and the autoscaler depend on it.
 */
#ifndef WEIR_COMMON_PLAN_SAMPLES_H
#define WEIR_COMMON_PLAN_SAMPLES_H

#include "common/base/buf.h"

#include <stdbool.h>
#include <stdint.h>

enum { WEIR_SAMPLE_INTERVAL_MS = 2000 };
enum { WEIR_SAMPLE_KEY_GROUPS_MAX = 8, WEIR_SAMPLE_SPLITS_MAX = 32, WEIR_SAMPLE_FUNCTIONS_MAX = 16, WEIR_SAMPLE_NAME_MAX = 128 };

enum { WEIR_SAMPLE_METRICS_BYTES_MAX = 32 << 10 };

/* Bytes of the memory budget, by what they are for. */
struct weir_memory_shares {
    uint64_t state, rows, network, connectors;
};

struct weir_split_sample {
    char name[WEIR_SAMPLE_NAME_MAX]; /* in the user's words: "vehicles [3]", "orders.jsonl" */
    int64_t position, end;           /* offsets or bytes; -1: not known */
    int64_t first;                   /* where reading began, if positions only rise; else -1. Not sent */
    int64_t event_time_ms;           /* the greatest so far; INT64_MIN: none */
    int64_t silent_ms;               /* since its last row, or since the task began */
    uint64_t skipped;                /* bad records */
    bool holds_watermark;            /* false if it is idle or finished */
    uint32_t files_lost;             /* before their end was read, since the task began. Not sent */
};

/* An event time, and the split that it came from. */
struct weir_split_time {
    char split[WEIR_SAMPLE_NAME_MAX]; /* as in weir_split_sample; empty: there is no such time */
    int64_t time_ms;
};

/* What a source knows of event times that may be ahead of the clock. */
struct weir_ahead_sample {
    struct weir_split_time leading; /* the greatest time that counts for the watermark, if the clock is behind it */
    struct weir_split_time ignored; /* of the last rows beyond scan.watermark.max-ahead */
    uint64_t ignored_rows;          /* since the attempt began */
    int64_t ignored_at_ms;          /* wall: when the last of them was read */
};

/* What watermark alignment does to a source (taskmanager/operators/alignment.h). */
struct weir_alignment_sample {
    bool is_held;           /* for other subtasks, now or since the sample before */
    int64_t lead_ms;        /* how far it was ahead of them then; 0: one of them had no watermark */
    uint32_t paused_splits; /* for its other splits */
    uint64_t checked_rows;  /* so far, while it checks the order of its files and gives no rows; else 0 */
};

struct weir_key_group_share {
    uint32_t key_group;
    float share; /* of the rows that the task lately sent by key, from 0 to 1; an estimate */
};

/* The key that has most rows of a key group. Its text is row data, which viewers must not see. */
struct weir_hot_key_sample {
    char text[WEIR_SAMPLE_NAME_MAX]; /* 7, 'north' or (7, NULL); empty: no key dominates the group */
    float share;                     /* as in weir_key_group_share */
};

/* A task that has got the barrier of a checkpoint on some of its channels, and waits for the others. */
struct weir_barrier_wait {
    uint64_t checkpoint_id; /* 0: the task waits for no barrier */
    int64_t waited_ms;
    uint32_t from_vertex, from_subtask; /* the sender of the first channel that has none yet */
};

/* What one of the users' functions has done in a task, since the attempt began. */
struct weir_function_sample {
    char name[WEIR_SAMPLE_NAME_MAX];
    uint64_t rows;
    uint64_t time_ms;      /* for which the task has waited for it, also in the present call */
    uint64_t call_ms;      /* the age of the present call; 0: there is none */
    uint64_t memory_bytes; /* of its process, which other functions may share */
    float share;           /* of the task's time since the sample before */
};

struct weir_task_sample {
    uint64_t records_refused;         /* by the servers of the task's sinks, since the attempt began */
    struct weir_memory_shares memory; /* of the task's job on its TaskManager */
    struct weir_barrier_wait barrier;

    /* The receiver of the output channel that is fullest, if the task has waited for room. */
    bool has_fullest;
    uint32_t fullest_vertex, fullest_subtask;

    /* The key groups to which the task sent most rows, the greatest first. */
    struct weir_key_group_share key_groups[WEIR_SAMPLE_KEY_GROUPS_MAX];
    uint32_t nkey_groups;
    uint32_t keyed_vertex; /* that receives those rows */
    struct weir_hot_key_sample hot_key; /* of the first key group */

    /* Of a source: the splits whose event time is furthest behind, that one first. */
    const struct weir_split_sample *splits;
    uint32_t nsplits, splits_total;
    struct weir_ahead_sample ahead;
    struct weir_alignment_sample alignment;

    /* The functions with the greatest share of the task's time, that one first. */
    const struct weir_function_sample *functions;
    uint32_t nfunctions;
    struct weir_slice program_metrics; /* of a Flink program; see docs/internals/hosted-chains.md */
};

/* What a task did in a second, over about the last ten. */
struct weir_task_rates {
    bool known;
    float records_in, records_out; /* a source counts what it read as in, a sink what was accepted as out */
    float bytes_in, bytes_out;
    float late, skipped;
    float keys_asked;   /* look-ups in states that have outgrown memory */
    float keys_fetched; /* those of them that went to the disk */

    /* Shares of the time that add up to 1. */
    float busy;
    float connector;     /* waiting for a sink, a looked-up table or a model */
    float backpressured; /* waiting for room in the output */
    float idle;
};

struct weir_process_sample {
    bool known;
    uint64_t cpu_ms;
    float cpu_load; /* from 0 to 1, of all the cores that the process may use */
    uint64_t resident_bytes, disk_free_bytes;
    uint32_t open_files;
    struct weir_memory_shares memory;
    int64_t certificate_ends_ms; /* wall; 0: the process has none */
};

#endif
