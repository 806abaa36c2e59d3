/*
 * Reads the changed rows of an event, and gives each value as a SELECT with weir__my_put_selected
 * would, so that a row is the same by chunk and by log. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_CHANGES_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_CHANGES_H

#include "taskmanager/connectors/cdc/cdc_row.h"
#include "taskmanager/connectors/cdc/my_events.h"
#include "taskmanager/connectors/cdc/my_table.h"

/* {0} is ready for use, and serves any number of tables. */
struct weir_my_change {
    /* A cell for each column; NULL if the event has no such row. They are valid until the next change. */
    struct weir_cdc_cell *before, *after;
    bool lacks_values; /* a column that is read is LEFT_OUT */

    struct weir_arena *arena;
    struct weir_buf scratch, unpacked;
};

void weir__my_change_fini(struct weir_my_change *change);

/* Takes the next change off rows->bytes. CORRUPT. */
enum weir_rc weir__my_change_take(struct weir_my_change *change, const struct weir_my_table *table, struct weir_my_rows *rows,
                                  struct weir_error *err) WEIR_CHECKED;

/* Appends the expression by which a SELECT gets a column. */
void weir__my_put_selected(struct weir_buf *sql, const struct weir_jdbc_column *column);

#endif
