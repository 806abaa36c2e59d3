/* The members of the rels (rel.h) that only Flink programs use. */
#ifndef WEIR_JOBMANAGER_PLAN_PROGRAM_RELS_H
#define WEIR_JOBMANAGER_PLAN_PROGRAM_RELS_H

#include "jobmanager/plan/columns.h"

/* HOSTED gives the columns of HOSTED-1. It reads other HOSTED rels, or a source, or a TO_STREAM, or nothing. */
struct weir_rel_hosted {
    const struct weir_hosted_spec *spec; /* common/plan/spec_hosted.h */
    struct weir_columns ports;           /* one for each input, if these are HOSTED */
    uint32_t parallelism;                /* 0: the job's, or that of a TO_STREAM that it reads */
};

enum weir_stream_changes { WEIR_STREAM_INSERTS, WEIR_STREAM_UPSERTS, WEIR_STREAM_ALL_CHANGES };

/* FROM_STREAM gives the table whose elements it reads, and TO_STREAM the reverse (common/plan/spec_stream.h). */
struct weir_rel_stream {
    const char *const *names; /* of the table's columns */
    enum weir_stream_changes changes;
    struct weir_columns key;
    /* FROM_STREAM */
    struct weir_columns event_time; /* at most one */
    struct weir_columns not_null;
    bool rows_have_marks;
};

#endif
