/*
 * A *run* is a local file of records in the order of their keys. It never outlives its
 * process: the file loses its name as soon as it is open, so a crash leaves nothing.
 * In memory a run keeps the first key and the checksum of each block.
 *
 * One thread; all calls may block on the disk. IO, RESOURCE, and CANCELED.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_RUN_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_RUN_H

#include "taskmanager/connectors/iceberg/ice_record.h"
#include "taskmanager/io/client/client.h"

/* Where runs lie, and who pays for their memory. It outlives them. */
struct ice_scratch {
    struct weir_fs *fs;
    const char *folder;
    struct weir_mem *mem;
    size_t buffer_bytes_max;          /* what one sorter or cache may keep in memory */
    const struct weir_client *client; /* work ends when it is canceled; may be NULL */
};

/* taskmanager.tmp.dir, and a share of the budget of the client's job. */
struct ice_scratch weir__ice_scratch_of(struct weir_client *client);

/* Brings what an account is charged with, which *charged_bytes remembers, to `bytes`. */
void weir__ice_charge(struct weir_mem *mem, uint64_t *charged_bytes, uint64_t bytes);

struct ice_run;

enum weir_rc weir__ice_run_create(const struct ice_scratch *scratch, size_t block_bytes, struct ice_run **out_run, struct weir_error *err)
    WEIR_CHECKED;
void weir__ice_run_destroy(struct ice_run *run); /* accepts NULL */

/* No key is less than the one before it. A run can be read once it is finished, and may grow
 * again while nobody reads it. */
enum weir_rc weir__ice_run_add(struct ice_run *run, struct ice_record record, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__ice_run_finish(struct ice_run *run, struct weir_error *err) WEIR_CHECKED;

uint64_t weir__ice_run_records(const struct ice_run *run);

/* {.run = ...} stands before the first record. */
struct ice_run_reader {
    const struct ice_run *run;
    bool has_record; /* false at first, and behind the last record */
    struct ice_record record;
    struct {
        size_t next_block;
        struct weir_buf block;
        struct weir_reader rest;
    } priv;
};

void weir__ice_run_reader_fini(struct ice_run_reader *reader);

enum weir_rc weir__ice_run_step(struct ice_run_reader *reader, struct weir_error *err) WEIR_CHECKED;

/* Moves on to the first record whose key is not less, and reads no block that cannot hold it. */
enum weir_rc weir__ice_run_seek(struct ice_run_reader *reader, struct weir_slice key, struct weir_error *err) WEIR_CHECKED;

/* What becomes of records with equal keys. */
enum ice_ties {
    ICE_KEEP_ALL,  /* in the order in which they were added */
    ICE_KEEP_LAST, /* only the one that was added last */
};

/* Reads several runs as one. They are given oldest first, and stay borrowed. */
struct ice_merger;

struct ice_merger *weir__ice_merger_create(struct ice_run *const *runs, size_t count, enum ice_ties ties);
void weir__ice_merger_destroy(struct ice_merger *merger); /* accepts NULL */

/* The record is borrowed until the next call. END. */
enum weir_rc weir__ice_merger_next(struct ice_merger *merger, struct ice_record *out_record, struct weir_error *err) WEIR_CHECKED;

/* Makes one run of several, with the blocks of the first. `keeps` chooses the records, unless it is NULL. */
typedef bool ice_keeps_fn(void *ctx, struct ice_record record);
enum weir_rc weir__ice_runs_merge(struct ice_run *const *runs, size_t count, enum ice_ties ties, ice_keeps_fn *keeps, void *ctx,
                                  struct ice_run **out_run, struct weir_error *err) WEIR_CHECKED;

#endif
