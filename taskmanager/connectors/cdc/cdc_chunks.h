/*
 * The client that reads a subtask's ranges (cdc_state.h), one after the other. Each *chunk* is a short
 * SELECT in the key's order, and begins behind the last key of the chunk before. So a load takes no lock
 * and no long transaction, and only the server compares keys. The task's thread makes all calls.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_CHUNKS_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_CHUNKS_H

#include "taskmanager/connectors/cdc/cdc_database.h"
#include "taskmanager/connectors/cdc/cdc_piece.h"

struct weir_cdc_chunks;

/* A range that is not finished. */
struct weir_cdc_range {
    struct weir_cdc_load load;
    uint32_t lane, idx;
    struct weir_slice after; /* as in weir_cdc_progress */
};

/* It connects only while it has ranges. Its rows become entries of that kind. INVALID, RESOURCE. */
enum weir_rc weir__cdc_chunks_create(const struct weir_conn_ctx *ctx, enum weir_entry_kind kind, struct weir_cdc_chunks **out_chunks,
                                     struct weir_error *err) WEIR_CHECKED;
void weir__cdc_chunks_destroy(struct weir_cdc_chunks *chunks); /* accepts NULL */

/* Replaces the ranges to read. Those that it has already keep their place. Pieces of others may still come. */
void weir__cdc_chunks_set_ranges(struct weir_cdc_chunks *chunks, const struct weir_cdc_range *ranges, size_t count);

/* Gives the caller the next piece, or NULL; a wake follows when there is one. Any error ends the task. */
enum weir_rc weir__cdc_chunks_take(struct weir_cdc_chunks *chunks, struct weir_cdc_piece **out_piece, struct weir_error *err) WEIR_CHECKED;

/* A row that a SELECT has found, and the entry that it is to become. */
struct weir_cdc_selected {
    enum weir_entry_kind kind;
    const struct weir_cdc_load *load;
    const struct weir_cdc_binding *binding;
    const struct weir_cdc_cell *cells;
};

/* On any client's thread. The maker has room for an entry. DATA: the row must pause its table, or fail the job. */
enum weir_rc weir__cdc_chunks_add_row(const struct weir_cdc_link *link, struct weir_cdc_maker *maker, struct weir_cdc_selected row,
                                      struct weir_error *err) WEIR_CHECKED;

#endif
