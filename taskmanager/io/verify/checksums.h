/*
 * Checksums of a table with a primary key (docs/internals/verification.md). Keys are divided into
 * buckets, and each bucket has the number of its rows and the sum of their hashes. A retraction
 * subtracts its row, so a complete changelog has the checksums of the table that it leaves. The
 * checksums of parts add up, however the changes were divided among them. Pure.
 *
 * A row's hash is the sum of a hash for each column, and each column also has a sum over the whole
 * table. A comparison can therefore skip the columns that the target stores differently.
 *
 * The hashes are those of common/data/rowkey.h, which never change.
 */
#ifndef WEIR_TASKMANAGER_IO_VERIFY_CHECKSUMS_H
#define WEIR_TASKMANAGER_IO_VERIFY_CHECKSUMS_H

#include "common/data/batch.h"
#include "common/plan/table_spec.h"
#include "common/plan/table_status.h"
#include "taskmanager/io/target_watch.h"

enum { WEIR_CHECKSUM_BUCKETS = 64 };

/* {0} is an empty table. All sums are modulo 2^64. */
struct weir_checksums {
    struct weir_checksum_bucket {
        uint64_t rows, digest;
    } buckets[WEIR_CHECKSUM_BUCKETS];
    uint64_t columns[WEIR_TARGET_COLUMN_BITS];
};

void weir_checksums_encode(const struct weir_checksums *sums, struct weir_buf *out);

/* Adds encoded checksums to `sums`. After damaged bytes the reader has failed. */
void weir_checksums_add_encoded(struct weir_checksums *sums, struct weir_reader *reader);

/* Differs for tables whose equal rows may have different hashes. */
uint64_t weir_checksums_signature(const struct weir_table_spec *table);

/* A set of the hashes of keys. Zeros with `mem` set are the empty set. */
struct weir_key_hashes {
    struct weir_mem *mem;
    uint64_t *slots;
    size_t count, capacity;
};

void weir_key_hashes_fini(struct weir_key_hashes *keys);

/* Makes room for so many more keys. False: the memory budget does not allow that. */
bool weir_key_hashes_reserve(struct weir_key_hashes *keys, uint64_t more) WEIR_CHECKED;

/* What a subtask records from the start of a verification until the target has been read. */
struct weir_checksum_journal {
    struct weir_checksums unchanged; /* of its rows whose keys have not changed since the start */
    struct weir_key_hashes changed;
    bool has_overflowed; /* the changed keys did not fit, so the rest means nothing */
};

/* Adds a batch of the table's changes to `sums`, and to the journal unless that is NULL. The arena is for scratch. */
void weir_checksums_note_changes(struct weir_checksums *sums, struct weir_checksum_journal *journal, const struct weir_table_spec *table,
                                 const struct weir_batch *batch, struct weir_arena *arena);

void weir_checksum_journal_encode(const struct weir_checksum_journal *journal, struct weir_buf *out);

/* Adds an encoded journal to `sum`, whose set must have reserved room. It charges no memory, so any thread may call it.
 * False: the bytes are damaged, or have more keys than fit. */
bool weir_checksum_journal_add_encoded(struct weir_checksum_journal *sum, struct weir_slice bytes) WEIR_CHECKED;

/* Appends WEIR_ROW_HASHES_BYTES for each of the target's rows in the batch, which do not cover the columns that are skipped. */
enum { WEIR_ROW_HASHES_BYTES = 16 };
void weir_row_hashes_append(const struct weir_table_spec *table, struct weir_target_conversions conversions, const struct weir_batch *batch,
                            struct weir_arena *arena, struct weir_buf *out);

/* Adds those of the rows in these bytes whose keys have not changed. */
void weir_checksums_add_unchanged(struct weir_checksums *found, const struct weir_checksum_journal *journal, struct weir_slice row_hashes);

/* `journal` is the sum over all subtasks. Differences within a bucket can offset each other's counts, so the numbers of
 * missing, extra and different rows are lower bounds. All are 0 only if the checksums are equal. The examples name the columns
 * that were skipped, and those whose conversion could explain a difference. */
struct weir_verify_findings weir_checksums_compare(const struct weir_table_spec *table, struct weir_target_conversions conversions,
                                                   const struct weir_checksum_journal *journal, const struct weir_checksums *found);

#endif
