/*
 * Reads the record batches that a broker has sent for one partition. Pure.
 *
 * [BATCHES-1] A fetch begins at a batch and not at the offset that was asked for, so the records
 *     below that offset are dropped.
 * [BATCHES-2] The position moves by a batch's header, also over control, aborted and empty batches.
 * [BATCHES-3] A producer's transactional batches are skipped from the first offset of an aborted
 *     transaction to its ABORT marker. Control batches never give messages.
 * [BATCHES-4] Messages are slices of the fetched bytes, or of a buffer into which a compressed batch
 *     is unpacked piece by piece. That buffer is charged to `mem`, and need not hold more than a
 *     piece or one record, however large the batch's content is. Only a block of Snappy must be
 *     unpacked whole, and librdkafka writes a whole batch as one block.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_BATCHES_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_BATCHES_H

#include "common/base/mem.h"
#include "taskmanager/connectors/kafka/fetch_wire.h"
#include "taskmanager/connectors/kafka/kafka_run.h"

/* What the headers of an answer's batches say. */
struct weir_kafka_extent {
    size_t bytes;     /* of the whole batches of version 2 at the front */
    int64_t next;     /* the offset behind them; -1 if there is none */
    int32_t epoch;    /* the leader epoch of the last of them */
    bool then_older;  /* they are followed by a message set of version 0 or 1 */
    size_t cut_bytes; /* they are followed by the beginning of a batch of this size; 0: they are not.
                       * If even its size is cut off, this is the size of the smallest batch. */
};

/* Reads only headers. CORRUPT: a size or version is impossible, or offsets do not ascend. */
enum weir_rc weir__fetch_batches_measure(struct weir_slice batches, struct weir_kafka_extent *out_extent,
                                         struct weir_error *err) WEIR_CHECKED;

struct weir_fetch_batches;

struct weir_fetch_batches *weir__fetch_batches_create(struct weir_mem *mem, bool checks_crcs);
void weir__fetch_batches_destroy(struct weir_fetch_batches *reader); /* accepts NULL */

/* Forgets what it was reading, and begins with the bytes that `measure` has counted. They and
 * `aborted` are borrowed until `next` says END or this is called again. */
void weir__fetch_batches_begin(struct weir_fetch_batches *reader, struct weir_slice batches, int64_t from_offset,
                               const struct weir_kafka_aborted *aborted, uint32_t naborted);

/* Gives the next run, which is valid until the next call; a call takes some milliseconds at most. A
 * run may span batches. END: all are read. DATA: a batch is damaged, and err names its offsets; what
 * lay before it has been given. LIMIT: the budget has no room to unpack one record. After any of the
 * three, every call says the same until `begin`.
 *
 * While a large record is unpacked or records are dropped, a run may be empty and leave the position
 * where it was. Its epoch is then that of the last run, and -1 after `begin`. */
enum weir_rc weir__fetch_batches_next(struct weir_fetch_batches *reader, struct weir_kafka_run *out_run,
                                      struct weir_error *err) WEIR_CHECKED;

#endif
