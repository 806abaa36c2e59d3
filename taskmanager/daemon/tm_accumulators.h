/* Serves ACCUMULATORS: what the hosted chains of one finished task have left (io/client/accumulator_store.h). */
#ifndef WEIR_TASKMANAGER_DAEMON_TM_ACCUMULATORS_H
#define WEIR_TASKMANAGER_DAEMON_TM_ACCUMULATORS_H

#include "common/base/error.h"
#include "taskmanager/io/client/accumulator_store.h"

enum weir_rc weir_tm_accumulators(struct weir_accumulator_store *store, struct weir_slice request, struct weir_buf *out,
                                  struct weir_error *err) WEIR_CHECKED;

#endif
