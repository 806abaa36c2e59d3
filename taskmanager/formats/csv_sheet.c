#include "taskmanager/formats/csv_sheet.h"

#include "common/base/vec.h"
#include "common/data/datetime.h"
#include "common/data/number.h"
#include "taskmanager/formats/csv_syntax.h"

enum { LOOKED_AT_ROWS = 100, TITLE_ROWS_MAX = 50, FIRST_YEAR = 1800, LAST_YEAR = 2200 };

enum weir_cell_kind weir__csv_cell_kind(struct weir_slice cell)
{
    static const struct weir_number_style styles[] = {{'.', ','}, {',', '.'}, {',', ' '}, {'.', ' '}, {'.', '\''}};
    cell = weir__spelling_trim(cell);
    double special = 0;
    if (cell.len == 0 || weir__spelling_find_missing_word(cell) >= 0 || weir__spelling_read_non_finite(cell, &special)) {
        return WEIR_CELL_EMPTY;
    }
    for (size_t i = 0; i < sizeof(styles) / sizeof(styles[0]) && cell.data[0] <= '9'; i++) {
        char room[WEIR_SPELLING_NUMBER_MAX];
        struct weir_slice plain = cell;
        struct weir_number_digits digits;
        if (weir__spelling_make_plain(styles[i], &plain, room) && weir__spelling_count_digits(plain, &digits)) {
            return WEIR_CELL_NUMBER;
        }
    }
    struct weir_spelled_time time;
    int64_t micros;
    if (weir__spelling_read_time(cell, WEIR_DATES_DMY, &time) || weir__spelling_read_time(cell, WEIR_DATES_MDY, &time) ||
        weir__spelling_read_time(cell, WEIR_DATES_YMD, &time) || weir_time_read(cell, &micros) == WEIR_OK) {
        return WEIR_CELL_TIME;
    }
    return weir__spelling_is_word(cell, "true") || weir__spelling_is_word(cell, "false") ? WEIR_CELL_BOOLEAN : WEIR_CELL_TEXT;
}

/* --- reading ------------------------------------------------------------------------------------ */

static void read_cells(const struct weir_csv_options *csv, struct weir_csv_row *row, struct weir_buf *room, struct weir_arena *arena)
{
    size_t count_max = 1;
    for (size_t i = 0; i < row->text.len; i++) {
        count_max += row->text.data[i] == csv->delimiter;
    }
    row->cells = weir_arena_alloc(arena, count_max * sizeof(*row->cells));
    struct weir_csv_cursor cursor = weir__csv_cursor(row->text);
    while (cursor.has_field) {
        struct weir_slice cell;
        if (weir__csv_next_field(csv, &cursor, room, &cell) != NULL) {
            row->ncells = 0;
            row->filled = 0;
            return;
        }
        row->cells[row->ncells++] = cell.data == room->data ? weir_arena_slice(arena, cell) : cell;
        row->filled += weir__spelling_trim(cell).len > 0;
    }
    row->trimmed = cursor.trimmed;
}

struct weir_csv_sheet weir__csv_sheet_read(const struct weir_csv_options *csv, const struct weir_file_sample *sample, uint32_t rows_max,
                                           struct weir_arena *arena)
{
    struct weir_csv_sheet sheet = {0};
    struct weir_csv_row *rows = NULL;
    size_t cap = 0;
    struct weir_buf room = {0};
    struct weir_slice rest = sample->bytes;
    uint8_t form = weir__csv_find_form(csv, rest, sample->is_whole) & WEIR_FORM_CR;
    for (uint32_t line = 0; rest.len > 0 && sheet.nrows < rows_max;) {
        struct weir_record_scan scan = {0};
        const uint8_t *end = weir__csv_find_end(csv, form, rest, &scan);
        if (end == NULL && !sample->is_whole) {
            break;
        }
        size_t len = end == NULL ? rest.len : (size_t)(end - rest.data) + 1;
        struct weir_csv_row row = {.path = sample->path, .text = weir__csv_strip(weir_slice(rest.data, len), form), .line = line};
        rest = weir_slice(rest.data + len, rest.len - len);
        line += 1 + scan.line_breaks;
        sheet.bytes += len;
        sheet.lines = line;
        sheet.ends_with_blank_row = weir__csv_is_blank(csv, row.text);
        if (row.line >= csv->skipped_lines && !sheet.ends_with_blank_row && !(csv->comments && row.text.data[0] == '#')) {
            read_cells(csv, &row, &room, arena);
            rows = weir_vec_grow(rows, &cap, sizeof(*rows), sheet.nrows + 1);
            rows[sheet.nrows++] = row;
        }
    }
    sheet.rows = rows == NULL ? NULL : memcpy(weir_arena_alloc(arena, sheet.nrows * sizeof(*rows)), rows, sheet.nrows * sizeof(*rows));
    weir_free(rows);
    weir_buf_fini(&room);
    return sheet;
}

/* --- the delimiter ------------------------------------------------------------------------------ */

static uint32_t looked_at(const struct weir_csv_sheet *sheet)
{
    return sheet->nrows < LOOKED_AT_ROWS ? sheet->nrows : LOOKED_AT_ROWS;
}

/* The width whose rows have the most cells together, so that a few rows outweigh a long title. */
uint32_t weir__csv_sheet_width(const struct weir_csv_sheet *sheet)
{
    uint32_t width = 1;
    uint64_t most = 0;
    for (uint32_t i = 0; i < looked_at(sheet); i++) {
        uint64_t cells = 0;
        for (uint32_t k = i; k < looked_at(sheet); k++) {
            cells += sheet->rows[k].ncells == sheet->rows[i].ncells ? sheet->rows[i].ncells : 0;
        }
        width = cells > most ? sheet->rows[i].ncells : width;
        most = cells > most ? cells : most;
    }
    return width;
}

/* A delimiter that gives all rows one width beats any other. Next, each row of the usual width
 * counts, and up to twice if its cells are numbers or dates. */
static double score_of(const struct weir_csv_sheet *sheet)
{
    uint32_t width = weir__csv_sheet_width(sheet);
    if (width == 1) {
        return sheet->nrows > 0 && sheet->rows[0].ncells > 1 ? 0.5 : 0;
    }
    uint32_t fitting = 0;
    uint32_t typed = 0;
    for (uint32_t i = 0; i < sheet->nrows; i++) {
        fitting += sheet->rows[i].ncells == width;
        for (uint32_t k = 0; sheet->rows[i].ncells == width && k < width; k++) {
            typed += weir__csv_cell_kind(sheet->rows[i].cells[k]) > WEIR_CELL_TEXT;
        }
    }
    return (fitting == sheet->nrows ? 2 * LOOKED_AT_ROWS : 0) + fitting + (double)typed / width;
}

int32_t weir__csv_sheet_find_delimiter(struct weir_csv_options csv, const struct weir_file_sample *sample)
{
    static const char by_rarity[] = "\t;|,"; /* of two that fit as well, the rarer one is less likely to be text */
    int32_t best = WEIR_CSV_NONE;
    int32_t absent = WEIR_CSV_NONE; /* for a file of one column */
    double best_score = 0;
    for (const char *delimiter = by_rarity; *delimiter != '\0'; delimiter++) {
        csv.delimiter = (uint8_t)*delimiter;
        if (csv.delimiter == csv.quote || csv.delimiter == csv.escape) {
            continue;
        }
        struct weir_arena *arena = weir_arena_create(0);
        struct weir_csv_sheet sheet = weir__csv_sheet_read(&csv, sample, LOOKED_AT_ROWS, arena);
        double score = score_of(&sheet);
        best = score > best_score ? csv.delimiter : best;
        best_score = score > best_score ? score : best_score;
        bool is_absent = true;
        for (uint32_t i = 0; i < sheet.nrows; i++) {
            is_absent &= sheet.rows[i].ncells <= 1;
        }
        absent = absent == WEIR_CSV_NONE || (is_absent && csv.delimiter == ',') ? csv.delimiter : absent;
        weir_arena_destroy(arena);
    }
    return best != WEIR_CSV_NONE ? best : absent;
}

/* --- titles and the header ---------------------------------------------------------------------- */

static bool has_only_text(const struct weir_csv_row *row)
{
    for (uint32_t i = 0; i < row->ncells; i++) {
        if (weir__csv_cell_kind(row->cells[i]) > WEIR_CELL_TEXT) {
            return false;
        }
    }
    return true;
}

/* A row may lack the delimiter with which the others end. */
static bool is_narrow(const struct weir_csv_row *row, uint32_t width)
{
    return row->ncells + 1 < width || row->ncells <= 1;
}

/* The first row of names that is as full as the table. One name may be missing, as over an index.
 * Returns sheet->nrows if a full row of values comes first. */
static uint32_t find_names(const struct weir_csv_sheet *sheet, uint32_t width, uint32_t full)
{
    uint32_t found = sheet->nrows;
    for (uint32_t i = 0; i < sheet->nrows && i < TITLE_ROWS_MAX; i++) {
        const struct weir_csv_row *row = &sheet->rows[i];
        if (is_narrow(row, width)) {
            continue;
        }
        bool is_behind_gap = i > 0 && row->line > row[-1].line + 1 && memchr(row[-1].text.data, '\n', row[-1].text.len) == NULL;
        bool may_replace = found == sheet->nrows || (is_behind_gap && row->filled > sheet->rows[found].filled);
        if (may_replace && row->filled >= 2 && row->filled + 1 >= full && has_only_text(row)) {
            found = i;
        }
        if (row->filled >= full) {
            break;
        }
    }
    return found;
}

uint32_t weir__csv_sheet_count_titles(const struct weir_csv_sheet *sheet)
{
    uint32_t width = weir__csv_sheet_width(sheet);
    uint32_t full = 0;
    for (uint32_t i = 0; i < looked_at(sheet); i++) {
        full = sheet->rows[i].ncells == width && sheet->rows[i].filled > full ? sheet->rows[i].filled : full;
    }
    uint32_t names = width == 1 ? 0 : find_names(sheet, width, full);
    if (names < sheet->nrows) {
        return names;
    }
    for (uint32_t i = 0; i < sheet->nrows && i < TITLE_ROWS_MAX; i++) {
        const struct weir_csv_row *row = &sheet->rows[i];
        bool is_padded_title = row->filled == 1 && full > 2 && weir__csv_cell_kind(row->cells[0]) == WEIR_CELL_TEXT;
        if (!is_narrow(row, width) && !is_padded_title) {
            return i;
        }
    }
    return 0;
}

/* The kind of most values below the first row. */
static enum weir_cell_kind kind_below(const struct weir_csv_sheet *sheet, uint32_t column)
{
    uint32_t counts[WEIR_CELL_KINDS] = {0};
    for (uint32_t i = 1; i < looked_at(sheet); i++) {
        counts[weir__csv_cell_kind(weir__csv_cell(&sheet->rows[i], column))]++;
    }
    enum weir_cell_kind most = WEIR_CELL_TEXT;
    for (enum weir_cell_kind kind = WEIR_CELL_NUMBER; kind < WEIR_CELL_KINDS; kind++) {
        most = counts[kind] > counts[most] ? kind : most;
    }
    return most;
}

static bool read_year(struct weir_slice cell, int64_t *out_year)
{
    return cell.len == 4 && weir_i64_read(cell, out_year) == WEIR_OK && *out_year >= FIRST_YEAR && *out_year <= LAST_YEAR;
}

enum weir_csv_first_row weir__csv_sheet_judge_first_row(const struct weir_csv_sheet *sheet)
{
    const struct weir_csv_row *first = &sheet->rows[0];
    uint32_t names = 0;  /* cells over values of another kind */
    uint32_t years = 0;  /* they may be names, too */
    uint32_t values = 0; /* other cells that are no text */
    bool years_follow = true, has_text_name = false;
    int64_t year_before = 0;
    for (uint32_t i = 0; i < first->ncells && i < WEIR_COLUMNS_MAX; i++) {
        enum weir_cell_kind kind = weir__csv_cell_kind(first->cells[i]);
        enum weir_cell_kind below = kind_below(sheet, i);
        int64_t year = 0;
        if (read_year(first->cells[i], &year)) {
            years_follow &= years == 0 || year == year_before + 1 || year == year_before - 1;
            year_before = year;
            years++;
        } else if (kind != WEIR_CELL_EMPTY && below != WEIR_CELL_TEXT && kind != below) {
            names++;
            has_text_name |= kind == WEIR_CELL_TEXT;
        } else {
            values += kind > WEIR_CELL_TEXT;
        }
    }
    if (names > 0) {
        return values > 0 ? WEIR_FIRST_IS_UNCLEAR : has_text_name ? WEIR_FIRST_IS_HEADER : WEIR_FIRST_IS_LIKELY_HEADER;
    }
    if (values == 0 && years >= 2) {
        return years_follow && years > 2 ? WEIR_FIRST_IS_LIKELY_HEADER : WEIR_FIRST_IS_UNCLEAR;
    }
    if (values + years == 0) {
        return WEIR_FIRST_IS_TEXT_OVER_TEXT;
    }
    return WEIR_FIRST_IS_LIKELY_DATA;
}
