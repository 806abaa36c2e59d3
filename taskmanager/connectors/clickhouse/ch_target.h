/*
 * A target is a table of ClickHouse as its catalog describes it. This module reads that description,
 * decides whether a sink can write the table exactly, and writes the body of an insert. Pure.
 *
 * [CH-1] With a PRIMARY KEY, the engine keeps the row with the highest version of each sorting key
 *     within each partition. So the sorting key must be the PRIMARY KEY, the partition must follow from
 *     it, and no column may change a key's value. A delete is a row too, so that it has a version.
 * [CH-2] Without one, the engine must merge no rows, and must remember the tokens of recent inserts.
 *     A sink that writes at least once takes any engine.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_TARGET_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_TARGET_H

#include "taskmanager/connectors/clickhouse/ch_type.h"
#include "taskmanager/io/client/table_writer.h"
#include "taskmanager/io/target_watch.h"

enum {
    WEIR_CH_WINDOW_MIN = 1000,      /* inserts that a table without a key must remember */
    WEIR_CH_WINDOW_ADVISED = 10000, /* and that one of our own making does */
};

/* The rows of an answer whose cells are all texts. */
struct weir_ch_answer {
    const char **cells;
    uint32_t nrows, width;
};

/* Reads an answer in RowBinary into the arena. False if it is none of that width. */
bool weir__ch_answer_read(struct weir_slice body, uint32_t width, struct weir_arena *arena, struct weir_ch_answer *out_answer);

static inline const char *const *weir__ch_answer_row(const struct weir_ch_answer *answer, uint32_t row)
{
    return answer->cells + (size_t)row * answer->width;
}

/* The cells of a table's description, with one row for each column. */
enum weir_ch_cell {
    WEIR_CH_CELL_NAME,
    WEIR_CH_CELL_TYPE,
    WEIR_CH_CELL_DEFAULT_KIND,
    WEIR_CH_CELL_IN_PARTITION,
    WEIR_CH_CELL_ENGINE, /* with its arguments and clauses; this cell and the later ones are the table's */
    WEIR_CH_CELL_SORTING_KEY,
    WEIR_CH_CELL_WINDOW,            /* the server's default for tables that are not replicated */
    WEIR_CH_CELL_REPLICATED_WINDOW, /* and for the others */
    WEIR_CH_CELL_UUID,
    WEIR_CH_CELLS,
};

struct weir_ch_column {
    const char *name, *type_text;
    struct weir_ch_type type;
    bool is_computed; /* MATERIALIZED or ALIAS */
    bool is_in_partition;
    bool is_in_key; /* the sorting key has the plain column */
};

struct weir_ch_target {
    const char *name;   /* database.table, for messages */
    const char *engine; /* without Replicated or Shared in front */
    bool is_replicated;
    uint64_t identity; /* as in target_watch.h */
    const char *sorting_key;
    bool has_plain_key; /* the sorting key has only plain columns */
    int64_t window;     /* inserts whose tokens it remembers */
    int64_t window_s;   /* for so long, if it is replicated; -1: as the server's default says */
    struct weir_ch_column *columns;
    uint32_t ncolumns;
    const struct weir_ch_column *version, *deleted; /* the arguments of ReplacingMergeTree; may be NULL */

    /* weir__ch_target_bind sets these. */
    const struct weir_table_spec *table;
    const struct weir_ch_column **bound; /* for each column of the table */
    const char **changes;                /* likewise: how the column has changed a value; else NULL */
};

/* The description has at least one row. The target lies in the arena, and borrows the description. */
struct weir_ch_target weir__ch_target_read(const char *name, const struct weir_ch_answer *description, const struct weir_ch_server *server,
                                           struct weir_arena *arena);

/* NULL if there is none. */
struct weir_ch_column *weir__ch_target_column(const struct weir_ch_target *target, const char *name);

/* (CH-1, CH-2) INVALID. */
enum weir_rc weir__ch_target_check_engine(const struct weir_ch_target *target, const struct weir_table_spec *table, struct weir_error *err)
    WEIR_CHECKED;

/* Checks the engine, and finds the table's columns. NOT_FOUND: a column. INVALID. */
enum weir_rc weir__ch_target_bind(struct weir_ch_target *target, const struct weir_table_spec *table, struct weir_arena *arena,
                                  struct weir_error *err) WEIR_CHECKED;

/* Appends the bracket with the names of the columns that an insert has. */
void weir__ch_target_put_columns(const struct weir_ch_target *target, struct weir_buf *sql);

/* Appends the rows from `first` to `end` as RowBinaryWithNamesAndTypes, so that the server refuses them
 * if a type has changed. DATA: *out_bad_row does not fit. */
enum weir_rc weir__ch_target_put_rows(struct weir_ch_target *target, const struct weir_rows *rows, uint32_t first, uint32_t end,
                                      struct weir_buf *body, int32_t *out_bad_row, struct weir_error *err) WEIR_CHECKED;

#endif
