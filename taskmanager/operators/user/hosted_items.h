/*
 * The *items* of a hosted chain: the entries of its large maps, and the pieces of its large lists. An
 * item belongs to one key of a state, and is ordered by its bytes within that key. Items share the MAP
 * of the timers, in other spaces. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_ITEMS_H
#define WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_ITEMS_H

#include "taskmanager/state/state.h"

/* Appends the reply to a request for the first items of `owner` from an order on. `out` is empty. CORRUPT. */
enum weir_rc weir_hosted_items_read(struct weir_state *map, const struct weir_state_rows *owner, struct weir_reader *in,
                                    struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

/* Erases the first items of `owner`, about as many as a reply would have, and appends a u8 that is 1 if
 * more may be left. RESOURCE, CORRUPT. */
enum weir_rc weir_hosted_items_erase_some(struct weir_state *map, const struct weir_state_rows *owner, struct weir_buf *out,
                                          struct weir_error *err) WEIR_CHECKED;

#endif
