/*
 * Keeps the accumulators of finished hosted chains until their program fetches them. The bytes are
 * opaque. When the store is full, it drops the tasks that have finished first. Any thread.
 */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_ACCUMULATOR_STORE_H
#define WEIR_TASKMANAGER_IO_CLIENT_ACCUMULATOR_STORE_H

#include "common/base/buf.h"

enum { WEIR_ACCUMULATORS_TASKS_MAX = 8192, WEIR_ACCUMULATORS_BYTES_MAX = 16 << 20 };

struct weir_accumulator_key {
    const char *job_id;
    uint32_t attempt, vertex, subtask;
};

struct weir_accumulator_store;

struct weir_accumulator_store *weir_accumulator_store_create(void);
void weir_accumulator_store_destroy(struct weir_accumulator_store *store);

/* Adds a copy of one chain's accumulators, which may be empty, to those of its task. */
void weir_accumulator_store_add(struct weir_accumulator_store *store, struct weir_accumulator_key key, struct weir_slice bytes);

/* Appends the bytes of each of the task's chains, after their u32 length. False: the task is not in the store. */
bool weir_accumulator_store_read(struct weir_accumulator_store *store, struct weir_accumulator_key key, struct weir_buf *out);

#endif
