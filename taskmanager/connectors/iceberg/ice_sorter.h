/*
 * Sorts any number of records by the bytes of their keys. What exceeds its buffer goes into runs
 * (ice_run.h), and the buffer stays small while the TaskManager is short of memory.
 *
 * One thread; errors as of ice_run.h. After one, a sorter can only be destroyed.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_SORTER_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_SORTER_H

#include "taskmanager/connectors/iceberg/ice_run.h"

struct ice_sorter;

struct ice_sorter *weir__ice_sorter_create(const struct ice_scratch *scratch, enum ice_ties ties);
void weir__ice_sorter_destroy(struct ice_sorter *sorter); /* accepts NULL */

/* Copies the record. Only before the first rewind. */
enum weir_rc weir__ice_sorter_add(struct ice_sorter *sorter, struct ice_record record, struct weir_error *err) WEIR_CHECKED;

/* How many were added. */
uint64_t weir__ice_sorter_count(const struct ice_sorter *sorter);

/* Goes before the first record in the order of the keys. It may be called again. */
enum weir_rc weir__ice_sorter_rewind(struct ice_sorter *sorter, struct weir_error *err) WEIR_CHECKED;

/* The record is borrowed until the next call. END. */
enum weir_rc weir__ice_sorter_next(struct ice_sorter *sorter, struct ice_record *out_record, struct weir_error *err) WEIR_CHECKED;

/* Rewinds, and copies all records into a new run. */
enum weir_rc weir__ice_sorter_make_run(struct ice_sorter *sorter, size_t block_bytes, struct ice_run **out_run, struct weir_error *err)
    WEIR_CHECKED;

#endif
