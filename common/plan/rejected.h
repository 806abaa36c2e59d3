/*
 * The newest bad records: those that a source could not read, or a sink's server has refused, and that
 * the job went on without. They are kept for people to look at, and no checkpoint holds them.
 */
#ifndef WEIR_COMMON_PLAN_REJECTED_H
#define WEIR_COMMON_PLAN_REJECTED_H

#include "common/base/slice.h"

enum { WEIR_REJECTED_RECORDS_MAX = 20, WEIR_REJECTED_HEAD_BYTES_MAX = 200 };

/* The texts may be any bytes on a TaskManager. On a JobManager they are valid UTF-8. */
struct weir_rejected_record {
    int64_t at_ms;   /* wall */
    uint64_t number; /* orders the records of one millisecond */
    uint32_t vertex;
    uint32_t head_bytes;
    bool is_refused; /* by a sink's server; the position is then the row's kind and key */
    char table[256], position[256], reason[320];
    uint8_t head[WEIR_REJECTED_HEAD_BYTES_MAX]; /* the record's first bytes */
};

/* Begins as {0}, and takes memory only from its first record on. One thread. */
struct weir_rejected {
    struct weir_rejected_record *ring;
    uint64_t added;   /* so far, including those that newer ones have replaced */
    uint64_t refused; /* of the records given to `add`, here or before a `move`, those that servers refused */
};

void weir_rejected_fini(struct weir_rejected *list);

/* What add copies. Whatever is too long is cut. */
struct weir_rejection {
    int64_t at_ms;
    uint32_t vertex;
    bool is_refused;
    const char *table, *position, *reason;
    struct weir_slice record;
};

/* Adds the newest record. */
void weir_rejected_add(struct weir_rejected *list, const struct weir_rejection *rejection);

/* Adds all records of `from` as the newest, and its count of refused rows. `from` is empty afterwards. */
void weir_rejected_move(struct weir_rejected *list, struct weir_rejected *from);

/* Adds a record at the place of its time. A record that the list has already is left out, whenever it
 * was met: tasks repeat their reports, and read records again after a restart. */
void weir_rejected_merge(struct weir_rejected *list, const struct weir_rejected_record *record);

uint32_t weir_rejected_count(const struct weir_rejected *list);
/* 0 is the oldest. */
const struct weir_rejected_record *weir_rejected_at(const struct weir_rejected *list, uint32_t idx);

#endif
