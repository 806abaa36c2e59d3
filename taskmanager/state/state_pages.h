/*
 * Reads and erases the entries of a MAP (state.h) a leaf at a time, for operators that use a MAP as a queue.
 * The MAP does not expire, and `key` has one row. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_STATE_STATE_PAGES_H
#define WEIR_TASKMANAGER_STATE_STATE_PAGES_H

#include "taskmanager/state/map_node.h"
#include "taskmanager/state/state.h"

/* Consecutive entries of one key. They are borrowed as a scan's items are. */
struct weir_state_page {
    struct weir_map_node leaf;
    uint32_t index; /* of the entry that was found */
};

/* Finds the first entry at or after an order, or backwards the last one at or before it. False: there is none. */
bool weir_state_find_page(struct weir_state *state, const struct weir_state_rows *key, struct weir_slice order, bool backwards,
                          struct weir_state_page *out_page);

/* Erases a range whose bounds are both given, and are not borrowed from the state. RESOURCE, CORRUPT. */
enum weir_rc weir_state_erase_range(struct weir_state *state, const struct weir_state_rows *key, const struct weir_state_range *range,
                                    struct weir_error *err) WEIR_CHECKED;

#endif
