/*
 * Records what the sinks of a job are given, as an exactly-once sink would keep it. The linker puts
 * the recorder in the place of every sink connector.
 *
 * A row is text: its values as CAST to STRING writes them, joined by " | ". An empty string is
 * "(empty)", and a line break is "\n".
 */
#ifndef WEIR_TESTS_HARNESS_CHANGES_H
#define WEIR_TESTS_HARNESS_CHANGES_H

#include "common/base/arena.h"
#include "taskmanager/io/connector.h"

struct weir_recorded_change {
    enum weir_row_kind kind;
    const char *row;
    const char *key;     /* the values of the table's primary key, or NULL */
    bool is_upsert;      /* the table needs only the key of a -D */
    const void *sink;    /* which subtask wrote it */
    uint64_t checkpoint; /* the first that covers it; 0: none yet */
};

struct weir_change_log {
    struct weir_arena *arena; /* the caller's; takes the texts */
    struct weir_recorded_change *items;
    size_t count, cap;
};

struct weir_lines {
    const char **items;
    size_t count;
};

/* Sinks write to `changes` from now on. */
void weir_change_log_record(struct weir_change_log *changes);
void weir_change_log_fini(struct weir_change_log *changes);

/* Puts another model than the recorder in the place of every sink connector; NULL undoes that. */
void weir_change_log_replace_sinks(const struct weir_sink_vtable *vtable);

/* Adds the rows of a batch that `sink` writes to the table. */
void weir_change_log_append(struct weir_change_log *changes, const struct weir_table_spec *table, const struct weir_batch *batch,
                            const void *sink);

/* Forgets what was written after the checkpoint. */
void weir_change_log_roll_back(struct weir_change_log *changes, uint64_t checkpoint);

/* Each change with its kind in front, such as "-U a | 1". The lines lie in the arena. */
struct weir_lines weir_change_log_lines(const struct weir_change_log *changes);

/* Reports the first change that does not fit those before it: a retraction of a row that is not live,
 * or a +I of a live key. Rows without a key count only if `is_serial`, since a shuffle may reorder them. */
void weir_change_log_check_order(const struct weir_change_log *changes, bool is_serial, struct weir_buf *report);

/* The table that the changes describe, in the order in which its rows came. With a primary key the
 * last change of each key counts. A row that was retracted too often appears as "retracted: row". */
struct weir_lines weir_change_log_fold(const struct weir_change_log *changes);

#endif
