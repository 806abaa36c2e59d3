/*
 * A sample of CSV as rows of cells, and the guesses that need only their shape: the delimiter, where
 * the table begins, and whether it has a header. Pure.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_CSV_SHEET_H
#define WEIR_TASKMANAGER_FORMATS_CSV_SHEET_H

#include "taskmanager/formats/describe.h"
#include "taskmanager/formats/spelling.h"

struct weir_csv_row {
    const char *path;
    struct weir_slice text;
    struct weir_slice *cells;
    uint32_t ncells;  /* 0: its quotes are wrong */
    uint32_t filled;  /* cells that have more than spaces */
    uint32_t trimmed; /* spaces that were taken from its cells */
    uint32_t line;    /* the number of lines before it */
};

/* The rows of a text, without those that are blank or comments. */
struct weir_csv_sheet {
    struct weir_csv_row *rows;
    uint32_t nrows;
    bool ends_with_blank_row;
    size_t bytes; /* of the text that was read */
    uint32_t lines;
};

enum weir_cell_kind { WEIR_CELL_EMPTY, WEIR_CELL_TEXT, WEIR_CELL_NUMBER, WEIR_CELL_TIME, WEIR_CELL_BOOLEAN, WEIR_CELL_KINDS };

/* What a cell may be in any usual spelling. A word for a missing value counts as empty. */
enum weir_cell_kind weir__csv_cell_kind(struct weir_slice cell);

static inline struct weir_slice weir__csv_cell(const struct weir_csv_row *row, uint32_t column)
{
    return column < row->ncells ? row->cells[column] : weir_slice("", 0);
}

/* Reads up to rows_max rows behind csv->skipped_lines. The sample is in UTF-8, and the rows borrow it. */
struct weir_csv_sheet weir__csv_sheet_read(const struct weir_csv_options *csv, const struct weir_file_sample *sample, uint32_t rows_max,
                                           struct weir_arena *arena);

/* The delimiter with which the first rows look most like a table. */
int32_t weir__csv_sheet_find_delimiter(struct weir_csv_options csv, const struct weir_file_sample *sample);

/* The number of cells that the first rows usually have. */
uint32_t weir__csv_sheet_width(const struct weir_csv_sheet *sheet);

/* The number of rows above the table, such as its title. It is less than sheet->nrows, which is not 0. */
uint32_t weir__csv_sheet_count_titles(const struct weir_csv_sheet *sheet);

enum weir_csv_first_row {
    WEIR_FIRST_IS_HEADER,
    WEIR_FIRST_IS_LIKELY_HEADER,  /* only values suggest it, such as consecutive years, or dates over numbers */
    WEIR_FIRST_IS_LIKELY_DATA,    /* but any numbers may be names */
    WEIR_FIRST_IS_TEXT_OVER_TEXT, /* most likely a header, but nothing shows it */
    WEIR_FIRST_IS_UNCLEAR,        /* some of its cells look like names, and some like values */
};

enum weir_csv_first_row weir__csv_sheet_judge_first_row(const struct weir_csv_sheet *sheet);

#endif
