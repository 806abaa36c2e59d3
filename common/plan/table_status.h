/*
 * The status of each table that a CDC source reads, or that a sink verifies by checksums: its state,
 * and the result of its last verification (docs/internals/verification.md). Subtask 0 reports it in
 * notes of every checkpoint (ckpt_news.h), from which the leader shows it. Pure. It needs WEIR_LEVEL_0_12.
 */
#ifndef WEIR_COMMON_PLAN_TABLE_STATUS_H
#define WEIR_COMMON_PLAN_TABLE_STATUS_H

#include "common/base/buf.h"
#include "common/base/limits.h"
#include "common/plan/ckpt_news.h"

enum {
    WEIR_TABLE_REASON_MAX = 320,
    WEIR_VERIFY_KEY_TEXT_MAX = 96,
    WEIR_VERIFY_EXAMPLES_PER_KIND = 3,
    WEIR_VERIFY_EXAMPLES_MAX = 3 * WEIR_VERIFY_EXAMPLES_PER_KIND,
};

/* The numbers of all enums in this file are stored. */
enum weir_table_state {
    WEIR_TABLE_SNAPSHOTTING,
    WEIR_TABLE_STREAMING,
    WEIR_TABLE_PAUSED,
};

enum weir_verify_stage {
    WEIR_VERIFY_IDLE,
    WEIR_VERIFY_QUEUED,
    WEIR_VERIFY_PUBLISHING, /* the sink must publish the rows from before the verification */
    WEIR_VERIFY_READY,      /* another table is being read */
    WEIR_VERIFY_READING_TARGET,
    WEIR_VERIFY_READING_SOURCE,
    WEIR_VERIFY_CATCHING_UP, /* the log must reach the changes that the SELECTs have seen */
    WEIR_VERIFY_COUNTING,
    WEIR_VERIFY_REPAIRING,
};

enum weir_verify_verdict {
    WEIR_VERDICT_UNVERIFIED,
    WEIR_VERDICT_EQUAL,
    WEIR_VERDICT_DIFFERENT,
    WEIR_VERDICT_REPAIRED, /* the counts are those before the repair; a second verification found no difference */
};

enum weir_verify_method {
    WEIR_VERIFY_WITH_STATE,     /* the source was compared only with the job's state */
    WEIR_VERIFY_WITH_TARGET,    /* and with the target */
    WEIR_VERIFY_WITH_CHECKSUMS, /* the target was compared with checksums of the job's result */
};

/* The first three compare the target with the source. Without a target, the job's state takes its place. */
enum weir_verify_count {
    WEIR_VERIFY_MISSING,
    WEIR_VERIFY_EXTRA,
    WEIR_VERIFY_DIFFERENT,
    WEIR_VERIFY_FOREIGN,  /* extra rows whose keys the job's state lacks, so that another writer may own them */
    WEIR_VERIFY_STALE,    /* keys for which the job's state differs from the source */
    WEIR_VERIFY_VANISHED, /* stale keys that the source lacks, and which a repair therefore deletes */
    WEIR_VERIFY_COMPARED, /* rows of the source */
    WEIR_VERIFY_SKIPPED,  /* keys that changed during the verification */
    WEIR_VERIFY_KNOWN,    /* keys in the job's state */
    WEIR_VERIFY_COUNTS_,
};

/* What a request allows. */
enum {
    WEIR_VERIFY_COMPARE = 1,
    WEIR_VERIFY_REPAIR = 2,
    WEIR_VERIFY_FORCE = 4, /* the repair may delete foreign rows, and any share of the table */
};

struct weir_verify_example {
    enum weir_verify_count kind; /* one of the first three, or SKIPPED. With checksums, the text names columns */
    char key[WEIR_VERIFY_KEY_TEXT_MAX];
};

struct weir_verify_findings {
    uint64_t counts[WEIR_VERIFY_COUNTS_];
    struct weir_verify_example examples[WEIR_VERIFY_EXAMPLES_MAX];
    uint32_t nexamples;
};

bool weir_verify_findings_differ(const struct weir_verify_findings *findings);

/* True if a repair deletes over a tenth of the rows that the job knows. */
bool weir_verify_findings_delete_many(const struct weir_verify_findings *findings);

/* True if only a repair with WEIR_VERIFY_FORCE removes all differences. */
bool weir_verify_findings_need_force(const struct weir_verify_findings *findings);

bool weir_verify_findings_want_example(const struct weir_verify_findings *findings, enum weir_verify_count kind);
void weir_verify_findings_add(struct weir_verify_findings *sum, const struct weir_verify_findings *part);

/* After damaged bytes the reader has failed. */
void weir_verify_findings_encode(const struct weir_verify_findings *findings, bool with_examples, struct weir_buf *out);
void weir_verify_findings_decode(struct weir_reader *reader, struct weir_verify_findings *out_findings);

struct weir_verification {
    enum weir_verify_verdict verdict;
    int64_t time_ms; /* wall clock; when the verdict was reached */
    enum weir_verify_method method;
    struct weir_verify_findings findings;
    char error[WEIR_TABLE_REASON_MAX]; /* why a later verification has failed; else empty */
};

/* Without `in_full`, the examples are left out, and the error is shortened. */
void weir_verification_encode(const struct weir_verification *verification, bool in_full, struct weir_buf *out);
void weir_verification_decode(struct weir_reader *reader, struct weir_verification *out_verification);

struct weir_table_status {
    uint32_t vertex, member;        /* of the source */
    char name[WEIR_NAME_MAX + 1];   /* the leader adds these three from the graph */
    char target[WEIR_NAME_MAX + 1]; /* the sink's name, or empty */
    bool is_rebuilding;             /* (COPY-13) the sink writes a shadow table */
    enum weir_table_state state;
    bool is_held; /* (CDC-20) it is PAUSED after a gap in the log; this needs WEIR_LEVEL_0_13 */
    char pause_reason[WEIR_TABLE_REASON_MAX];
    enum weir_verify_stage stage;
    struct weir_verification verification;
};

/* Appends what is wrong with the table and what to do, and returns true; false if nothing is. The text follows the table's name. */
bool weir_table_status_describe_trouble(const struct weir_table_status *status, const char *job, struct weir_buf *out);

/* Appends the status of the next table to the source's notes. Begins as {news, vertex, request}. */
struct weir_table_status_writer {
    struct weir_news *news;
    uint32_t vertex;
    uint64_t request; /* the last request for a verification that the source has accepted */
    struct weir_buf note;
    size_t total_bytes;
};

void weir_table_status_write(struct weir_table_status_writer *writer, const struct weir_table_status *status);
void weir_table_status_end(struct weir_table_status_writer *writer);

/* Gives all tables in the news. The caller frees the array. Damaged notes are left out. */
struct weir_table_status *weir_table_status_list_copy(const struct weir_news *news, uint32_t *out_count);

/* The `request` of that source's notes; 0 if it has none. */
uint64_t weir_table_status_accepted(const struct weir_news *news, uint32_t vertex);

/* The data of a note of WEIR_NOTE_OF_VERIFY. */
struct weir_verify_request {
    uint64_t id; /* not 0 */
    uint8_t allows;
    struct weir_slice table; /* as for weir_table_is_called; empty: all */
};

void weir_verify_request_encode(const struct weir_verify_request *request, struct weir_buf *out);

/* The request that the news have for that source, borrowed from them. Its id is 0 if there is none. */
struct weir_verify_request weir_verify_request_find(const struct weir_news *news, uint32_t vertex);

/* A table of a catalog may be named without its catalog and database. */
bool weir_table_is_called(const char *full_name, struct weir_slice name);

#endif
