/*
 * How the subtasks of a sink talk to each other: by small files in `<checkpoints>/<job>/log/`, whose
 * names have the attempt. No checkpoint needs them, and the JobManager removes them with the job.
 *
 * Subtask 0 keeps a *bulletin*, which says up to which checkpoint the table has the rows, and up to
 * which it is to get them next. Each other subtask answers with a *receipt*: the span of its log, and
 * the data files that hold it. The keys that it has changed come in *pieces* before the receipt.
 *
 * The functions with a context block, and have the codes of a step (ice_author.h).
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_BULLETIN_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_BULLETIN_H

#include "taskmanager/connectors/iceberg/ice_cursor.h"
#include "taskmanager/connectors/iceberg/ice_rows.h"

struct ice_bulletin {
    int64_t epoch;
    bool is_spent;
    uint64_t published, ordered; /* checkpoints; 0: none in this attempt */
    uint64_t *fenced_positions;  /* of each subtask, as the fence has found them */
};

enum weir_rc weir__ice_bulletin_post(const struct weir_conn_ctx *ctx, const struct ice_bulletin *bulletin, struct weir_error *err)
    WEIR_CHECKED;

/* Leaves the positions out, but for this subtask's. AGAIN: there is no bulletin yet. */
enum weir_rc weir__ice_bulletin_read(const struct weir_conn_ctx *ctx, struct ice_bulletin *out_bulletin, uint64_t *out_position,
                                     struct weir_error *err) WEIR_CHECKED;

struct ice_receipt {
    uint64_t checkpoint;
    struct ice_span span;
    uint32_t pieces;
    int32_t spec_id;
    struct weir_slice manifest; /* of the data files; empty if there are none */
};

enum weir_rc weir__ice_receipt_post(const struct weir_conn_ctx *ctx, const struct ice_receipt *receipt, struct weir_error *err)
    WEIR_CHECKED;

/* Fills a receipt whose checkpoint and subtask are set. It borrows from `bytes`. AGAIN: it is not there yet. */
enum weir_rc weir__ice_receipt_read(const struct weir_conn_ctx *ctx, struct ice_receipt *receipt, struct weir_buf *bytes,
                                    struct weir_error *err) WEIR_CHECKED;

/* Posts the keys as the receipt's next piece, and empties the buffer. Each key is a u32 and its bytes. */
enum weir_rc weir__ice_piece_post(const struct weir_conn_ctx *ctx, struct ice_receipt *receipt, struct weir_buf *keys,
                                  struct weir_error *err) WEIR_CHECKED;

/* Calls `each` only when the whole piece was read. */
enum weir_rc weir__ice_piece_read(const struct weir_conn_ctx *ctx, const struct ice_receipt *receipt, uint32_t piece, ice_key_fn *each,
                                  void *each_ctx, struct weir_error *err) WEIR_CHECKED;

/* Both do what they can: the first removes a receipt with its pieces, and the second all files of
 * earlier attempts. */
void weir__ice_receipt_remove(const struct weir_conn_ctx *ctx, const struct ice_receipt *receipt);
void weir__ice_bulletins_remove_old(const struct weir_conn_ctx *ctx);

#endif
