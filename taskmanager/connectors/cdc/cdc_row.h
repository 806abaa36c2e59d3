/*
 * Turns the cells of a database's row into the key and the row that MERGE takes (common/plan/spec_merge.h).
 * Rows of chunks and of the log pass the same code, so equal texts give equal values. Pure.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_ROW_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_ROW_H

#include "common/data/number.h"
#include "common/data/rowitems.h"
#include "common/plan/table_spec.h"
#include "taskmanager/connectors/jdbc/jdbc_value.h"

enum weir_cdc_form {
    WEIR_CDC_NULL,
    WEIR_CDC_TEXT,     /* as a SELECT gives the value */
    WEIR_CDC_INTEGER,  /* the same as the text of `number` */
    WEIR_CDC_LEFT_OUT, /* an update has not changed the value, and the log lacks it */
    WEIR_CDC_BAD,      /* the value cannot be read; `text` says why */
};

struct weir_cdc_cell {
    enum weir_cdc_form form;
    struct weir_slice text;
    int64_t number;
};

/* The cell's text, which it may write into `room`. */
struct weir_slice weir__cdc_cell_text(const struct weir_cdc_cell *cell, char room[WEIR_NUMBER_TEXT_MAX]);

/* Where one column of a member comes from. */
struct weir_cdc_origin {
    const struct weir_jdbc_column *column; /* NULL: it is metadata */
    uint32_t cell;
    uint32_t metadata; /* of enum weir_cdc_metadata, or WEIR_METADATA_NONE */
};

/* How the cells of one table, in one shape, become a member's rows. All that it points to is borrowed. */
struct weir_cdc_binding {
    const struct weir_table_spec *spec;
    const struct weir_cdc_origin *origins; /* one for each column of spec->schema */
    const uint8_t *widths;                 /* likewise (rowitems.h) */
    const char *database, *schema, *name;  /* for the metadata */
    bool is_keyless;                       /* (CDC-16) `key` and the row's last column stay empty */
    bool zero_dates_are_null;
    bool alien_values_are_null; /* see `aliens` below */
    size_t row_bytes_max;
};

/* {0} is empty. Each call below replaces its members of the result. A value is *alien* if no wider type of
 * its kind could hold it, such as the date 'infinity' or a NaN among decimals. */
struct weir_cdc_row {
    struct weir_buf key, row;
    struct weir_buf left_out; /* a bit for each column; empty if the row has all values */
    struct weir_buf aliens;   /* likewise, for the alien values that have become NULL */
    bool is_hopeless;         /* after DATA: no other plan would help, since a value is alien or the row too long */
    int64_t event_time_us;    /* in the column of its watermark; INT64_MIN: none */
    struct weir_buf scratch;
};

void weir__cdc_row_fini(struct weir_cdc_row *row);

/* Sets `key`. DATA: a value does not fit, or the cells lack it. */
enum weir_rc weir__cdc_row_read_key(struct weir_cdc_row *row, const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells,
                                    struct weir_error *err) WEIR_CHECKED;

/* Sets `row`, `left_out` and `aliens`. With only_key the other physical columns are blank, as in a delete. DATA. */
enum weir_rc weir__cdc_row_read(struct weir_cdc_row *row, const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells,
                                bool only_key, int64_t time_us, struct weir_error *err) WEIR_CHECKED;

/* Appends the member's cells as text, for the table of bad records. */
void weir__cdc_row_describe(const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, struct weir_buf *out);

#endif
