/* Faster access to the bytes that the payloads of a VALUE own (state.h). */
#ifndef WEIR_TASKMANAGER_STATE_STATE_BYTES_H
#define WEIR_TASKMANAGER_STATE_STATE_BYTES_H

#include "taskmanager/state/state.h"

/* Starts to load the first few hundred bytes of some dozen payloads into the processor's cache. */
void weir_state_prefetch_bytes(const struct weir_state *state, uint8_t *const *payloads, uint32_t count);

/* Appends to the bytes of a payload that get gave. If they must move for that, they get
 * room for spare_bytes more. RESOURCE. */
enum weir_rc weir_state_append_bytes(struct weir_state *state, uint8_t *payload, struct weir_slice bytes, size_t spare_bytes,
                                     struct weir_error *err) WEIR_CHECKED;

#endif
