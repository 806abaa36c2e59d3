/*
 * Reads a member's target with the sink's connector and options, and turns its rows into entries of
 * the kind TARGET_ROW. The task's thread makes all calls, and none blocks for the server.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_READ_BACK_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_READ_BACK_H

#include "taskmanager/connectors/cdc/cdc_piece.h"

struct weir_cdc_read_back;

/* True if the target has a sink whose connector can read its table. */
bool weir__cdc_read_back_is_possible(const struct weir_merge_target *target);

/* `ctx` is the source's, and outlives the reader, as does the target. */
struct weir_cdc_read_back *weir__cdc_read_back_create(const struct weir_conn_ctx *ctx, uint32_t member,
                                                      const struct weir_merge_target *target);

/* Accepts NULL. A reader that is still listing its splits is freed when that ends. */
void weir__cdc_read_back_destroy(struct weir_cdc_read_back *reader);

/* Adds the next rows to the maker, which is empty. AGAIN: a wake follows. END, or why the table cannot be read. */
enum weir_rc weir__cdc_read_back_poll(struct weir_cdc_read_back *reader, struct weir_cdc_maker *maker, struct weir_error *err) WEIR_CHECKED;

#endif
