/*
 * Starts a walk (state.h) in the middle of a space. A walk must end before its state is written, so an
 * operator that visits all keys over many events continues with a new walk each time. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_STATE_STATE_SEEK_H
#define WEIR_TASKMANAGER_STATE_STATE_SEEK_H

#include "taskmanager/state/state.h"

/* Directly after init: skips nearly all entries with a lower place, and no others. The state has no empty key. */
void weir_state_seek(struct weir_state_walk *walk, uint64_t place);

#endif
