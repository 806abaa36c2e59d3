/*
 * The steps are: the encoding, comments, the delimiter, the titles, the header, and then the types
 * (csv_columns.h). The first sample decides all but the first and the last of them.
 */
#include "taskmanager/formats/csv_describe.h"

#include "common/base/text.h"
#include "common/json/json.h"
#include "taskmanager/formats/csv_columns.h"
#include "taskmanager/formats/csv_scan.h"
#include "taskmanager/formats/csv_syntax.h"

#include <strings.h>

/* These bound the work and the memory for a sample of very short lines. */
enum { ROWS_MAX = WEIR_DESCRIBE_ROWS_MAX, CELLS_MAX = 2 << 20 };

struct recogniser {
    struct weir_findings *findings;
    const char *path;                 /* of the first sample */
    struct weir_csv_options csv;      /* as far as they are known */
    struct weir_file_sample *samples; /* in UTF-8 */
    struct weir_csv_sheet first;      /* of the first sample, from its header or its first values on */
    struct weir_csv_name *names;
    uint32_t nnames;
    struct weir_csv_sheet values; /* of all samples */
    uint32_t padded_rows;         /* headers included */
    const struct weir_csv_row *first_padded;
};

static bool is_given(const struct recogniser *r, const char *key)
{
    return weir__findings_is_given(r->findings, key);
}

/* --- the encoding ------------------------------------------------------------------------------- */

struct high_bytes {
    uint32_t characters;      /* of UTF-8 */
    uint32_t runs, long_runs; /* of bytes that are not UTF-8; words of other scripts make long ones */
};

static void count_high_bytes(const struct weir_file_sample *sample, struct high_bytes *counts)
{
    enum { CHARACTER_BYTES_MAX = 4, LONG_RUN = 3 };
    struct weir_slice bytes = sample->bytes;
    size_t end = sample->is_whole ? bytes.len : bytes.len > CHARACTER_BYTES_MAX ? bytes.len - CHARACTER_BYTES_MAX : 0;
    uint32_t run = 0;
    for (size_t i = 0; i < end;) {
        uint32_t code;
        size_t len = bytes.data[i] < 0x80 ? 1 : weir_text_decode(weir_slice(bytes.data + i, bytes.len - i), &code);
        run = len == 0 ? run + 1 : len == 1 ? 0 : run;
        counts->characters += len > 1;
        counts->runs += len == 0 && run == 1;
        counts->long_runs += len == 0 && run == LONG_RUN;
        i += len == 0 ? 1 : len;
    }
}

/* Text that is mostly UTF-8 stays so, and the reader names the line that is not. */
static enum weir_rc find_encoding(struct recogniser *r, struct weir_error *err)
{
    enum { RUNS_FOR_EACH_LONG_ONE = 20 };
    struct high_bytes counts = {0};
    const char *path = NULL;
    for (uint32_t i = 0; i < r->findings->nsamples && !is_given(r, "csv.encoding"); i++) {
        if (weir_text_form_of_mark(r->findings->samples[i].bytes) == 0) {
            count_high_bytes(&r->findings->samples[i], &counts);
            path = path == NULL && counts.runs > 0 ? r->findings->samples[i].path : path;
        }
    }
    if (counts.runs <= counts.characters && counts.long_runs == 0) {
        return WEIR_OK;
    }
    if (counts.long_runs * RUNS_FOR_EACH_LONG_ONE > counts.runs) {
        return weir_error_set(err, WEIR_INVALID,
                              "%s is not UTF-8; set 'csv.encoding' to its encoding, such as windows-1251, Shift_JIS, GBK or EUC-KR", path);
    }
    r->csv.encoding = "windows-1252";
    weir__findings_set(r->findings, "csv.encoding", r->csv.encoding);
    weir__findings_warn(r->findings, "%s is not UTF-8, and is read as windows-1252; if letters come out wrong, set csv.encoding", path);
    return WEIR_OK;
}

static enum weir_rc convert_samples(struct recogniser *r, struct weir_error *err)
{
    r->samples = weir_arena_alloc(r->findings->scratch, r->findings->nsamples * sizeof(*r->samples));
    for (uint32_t i = 0; i < r->findings->nsamples; i++) {
        r->samples[i] = r->findings->samples[i];
        if (weir__findings_text(r->findings, &r->findings->samples[i], r->csv.encoding, &r->samples[i].bytes, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

/* --- the delimiter and quotes ------------------------------------------------------------------- */

/* The delimiter of Excel's first line, such as "sep=;". */
static int32_t read_sep_line(struct weir_slice text)
{
    size_t at = text.len > 0 && text.data[0] == '"';
    bool is_there = text.len > 2 * at + 5 && strncasecmp((const char *)text.data + at, "sep=", 4) == 0;
    uint8_t delimiter = is_there ? text.data[at + 4] : 0;
    bool ends_line = is_there && (text.data[2 * at + 5] == '\r' || text.data[2 * at + 5] == '\n');
    return ends_line && delimiter < 0x7f && (delimiter >= ' ' || delimiter == '\t') ? delimiter : WEIR_CSV_NONE;
}

struct quoting {
    bool has_broken_row;
    bool has_inner_quote; /* a cell has a quote, and does not begin with one */
};

static struct quoting look_at_quotes(const struct recogniser *r, int32_t quote)
{
    struct weir_csv_options csv = r->csv;
    csv.quote = quote;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_csv_sheet sheet = weir__csv_sheet_read(&csv, &r->samples[0], ROWS_MAX, arena);
    uint32_t width = weir__csv_sheet_width(&sheet);
    struct quoting quoting = {0};
    for (const struct weir_csv_row *row = sheet.rows; row != NULL && row < sheet.rows + sheet.nrows; row++) {
        quoting.has_broken_row |= row->ncells != width;
        for (const struct weir_slice *cell = row->cells; cell < row->cells + row->ncells; cell++) {
            quoting.has_inner_quote |= cell->len > 0 && cell->data[0] != '"' && memchr(cell->data, '"', cell->len) != NULL;
        }
    }
    weir_arena_destroy(arena);
    return quoting;
}

/* Many programs separate by tabs and quote nothing. One that quotes would quote a field that has a quote. */
static void find_quotes(struct recogniser *r)
{
    struct weir_slice text = r->samples[0].bytes;
    if (r->csv.delimiter != '\t' || (r->csv.escape != WEIR_CSV_NONE && !is_given(r, "csv.escape-character")) ||
        is_given(r, "csv.quote-character") || is_given(r, "csv.disable-quote-character") || text.len == 0 ||
        memchr(text.data, '"', text.len) == NULL) {
        return;
    }
    struct quoting without = look_at_quotes(r, WEIR_CSV_NONE);
    if (!without.has_broken_row && (without.has_inner_quote || look_at_quotes(r, '"').has_broken_row)) {
        r->csv.quote = WEIR_CSV_NONE;
        weir__findings_set(r->findings, "csv.disable-quote-character", "true");
    }
}

/* Spark and MySQL write \" within quotes, where most programs double the quote. Returns the rows that do not fit with this escape. */
static uint32_t count_broken_rows(const struct recogniser *r, int32_t escape)
{
    struct weir_csv_options csv = r->csv;
    csv.escape = escape;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_csv_sheet sheet = weir__csv_sheet_read(&csv, &r->samples[0], ROWS_MAX, arena);
    uint32_t width = weir__csv_sheet_width(&sheet);
    uint32_t broken = 0;
    for (uint32_t i = 0; i < sheet.nrows; i++) {
        broken += sheet.rows[i].ncells != width;
    }
    weir_arena_destroy(arena);
    return broken;
}

static void find_escape(struct recogniser *r)
{
    struct weir_slice text = r->samples[0].bytes;
    if (r->csv.quote == '"' && r->csv.delimiter != '\\' && !is_given(r, "csv.escape-character") && text.len > 0 &&
        memmem(text.data, text.len, "\\\"", 2) != NULL && count_broken_rows(r, '\\') < count_broken_rows(r, WEIR_CSV_NONE)) {
        r->csv.escape = '\\';
        weir__findings_set(r->findings, "csv.escape-character", "\\");
        weir__findings_warn(r->findings, "%s has \\\" within quotes, so each backslash is read as an escape; csv.escape-character decides",
                            r->path);
    }
}

static void find_delimiter(struct recogniser *r)
{
    int32_t announced = read_sep_line(r->samples[0].bytes);
    if (announced != WEIR_CSV_NONE && !is_given(r, "csv.skip-lines")) {
        r->csv.skipped_lines = 1;
    }
    if (!is_given(r, "csv.field-delimiter")) {
        bool can_be = announced != WEIR_CSV_NONE && announced != r->csv.quote && announced != r->csv.escape;
        r->csv.delimiter = can_be ? announced : weir__csv_sheet_find_delimiter(r->csv, &r->samples[0]);
    }
    if (r->csv.delimiter != ',') {
        weir__findings_set(r->findings, "csv.field-delimiter",
                           r->csv.delimiter == '\t' ? "\\t" : (const char[]){(char)r->csv.delimiter, '\0'});
    }
    find_escape(r);
    find_quotes(r);
}

/* --- titles and the header ---------------------------------------------------------------------- */

static void warn_of_title(struct recogniser *r, uint32_t skipped_lines, struct weir_slice title)
{
    weir__findings_warn(r->findings, "%s: the table is read from line %u on, and %s above it is left out; csv.skip-lines decides", r->path,
                        skipped_lines + 1, weir__findings_show(r->findings, title));
}

/* A lone # is a usual name for a column of row numbers. */
static bool may_be_comment(struct weir_slice line, int32_t delimiter)
{
    return line.len > 0 && line.data[0] == '#' && (line.len == 1 || line.data[1] != delimiter);
}

static bool seems_header(enum weir_csv_first_row first)
{
    return first == WEIR_FIRST_IS_HEADER || first == WEIR_FIRST_IS_LIKELY_HEADER;
}

/* Skips the comments above a clear header, whatever delimiters they contain. This does not enable
 * csv.allow-comments, which would also drop each row whose first value begins with #. */
static void skip_leading_comments(struct recogniser *r)
{
    enum { JUDGED_ROWS = 100 };
    if (is_given(r, "csv.skip-lines") || is_given(r, "csv.allow-comments")) {
        return;
    }
    struct weir_csv_options csv = r->csv;
    struct weir_csv_sheet top = weir__csv_sheet_read(&csv, &r->samples[0], 1, r->findings->scratch);
    if (top.nrows == 0 || top.rows[0].text.data[0] != '#') {
        return;
    }
    csv.comments = true;
    if (!is_given(r, "csv.field-delimiter")) {
        csv.delimiter = weir__csv_sheet_find_delimiter(csv, &r->samples[0]);
    }
    struct weir_csv_sheet rest = weir__csv_sheet_read(&csv, &r->samples[0], JUDGED_ROWS, r->findings->scratch);
    if (rest.nrows > 0 && may_be_comment(top.rows[0].text, csv.delimiter) && seems_header(weir__csv_sheet_judge_first_row(&rest))) {
        r->csv.skipped_lines = rest.rows[0].line;
        warn_of_title(r, rest.rows[0].line, top.rows[0].text);
    }
}

/* If all rows begin with #, they are values such as colours. */
static void warn_of_comments(struct recogniser *r)
{
    const struct weir_csv_row *first = NULL;
    uint32_t count = 0;
    for (uint32_t i = r->first.nrows; i-- > 0;) {
        if (may_be_comment(r->first.rows[i].text, r->csv.delimiter)) {
            first = &r->first.rows[i];
            count++;
        }
    }
    if (first != NULL && count + 1 < r->first.nrows && !is_given(r, "csv.allow-comments")) {
        weir__findings_warn(r->findings,
                            "%s: line %u, %s, is read as part of the table; if it is a comment, set 'csv.allow-comments' = 'true'", r->path,
                            first->line + 1, weir__findings_show(r->findings, first->text));
    }
}

static enum weir_rc find_start(struct recogniser *r, struct weir_error *err)
{
    struct weir_csv_sheet sheet = weir__csv_sheet_read(&r->csv, &r->samples[0], ROWS_MAX, r->findings->scratch);
    if (sheet.nrows == 0) {
        return weir_error_set(err, WEIR_INVALID, "%s %s, so its columns cannot be found; declare them", r->path,
                              r->samples[0].is_whole ? "has no rows" : "has no whole row at its start");
    }
    uint32_t titles = is_given(r, "csv.skip-lines") || sheet.rows[0].ncells == 0 ? 0 : weir__csv_sheet_count_titles(&sheet);
    r->first = (struct weir_csv_sheet){
        .rows = sheet.rows + titles, .nrows = sheet.nrows - titles, .ends_with_blank_row = sheet.ends_with_blank_row};
    const struct weir_csv_row *start = &r->first.rows[0];
    if (titles == 1 && sheet.rows[0].ncells == 1 && start->line == sheet.rows[0].line + 1 && !is_given(r, "csv.field-delimiter")) {
        enum weir_csv_first_row first = weir__csv_sheet_judge_first_row(&r->first);
        if (!seems_header(first) && (first != WEIR_FIRST_IS_TEXT_OVER_TEXT || start->ncells == 2)) {
            return weir_error_set(
                err, WEIR_INVALID,
                "%s: line %u, %s, may be a title, or the header of the only column; set 'csv.skip-lines' = '%u' for a title, "
                "or else 'csv.field-delimiter' to a character that the file lacks",
                r->path, start->line, weir__findings_show(r->findings, sheet.rows[0].text), start->line);
        }
    }
    if (titles > 0) {
        warn_of_title(r, start->line, sheet.rows[0].text);
    }
    if (start->line > 0 && !is_given(r, "csv.skip-lines")) {
        r->csv.skipped_lines = start->line;
        weir__findings_set(r->findings, "csv.skip-lines", weir_arena_fmt(r->findings->scratch, "%u", start->line));
    }
    return WEIR_OK;
}

static enum weir_rc find_header(struct recogniser *r, struct weir_error *err)
{
    const struct weir_csv_row *start = &r->first.rows[0];
    if (!r->csv.has_header && !is_given(r, "csv.ignore-first-line") && !is_given(r, "csv.skip-header")) {
        enum weir_csv_first_row first = weir__csv_sheet_judge_first_row(&r->first);
        if (first == WEIR_FIRST_IS_UNCLEAR) {
            return weir_error_set(err, WEIR_INVALID,
                                  "%s: line %u, %s, may be a header or a row; set 'csv.ignore-first-line' to 'true' or 'false'", r->path,
                                  start->line + 1, weir__findings_show(r->findings, start->text));
        }
        if (first == WEIR_FIRST_IS_TEXT_OVER_TEXT || first == WEIR_FIRST_IS_LIKELY_HEADER) {
            weir__findings_warn(r->findings, "%s has no clear header, and line %u is taken for one; csv.ignore-first-line decides", r->path,
                                start->line + 1);
        }
        if (first == WEIR_FIRST_IS_LIKELY_DATA) {
            weir__findings_warn(r->findings, "%s: line %u, %s, is read as a row; if it is the header, set 'csv.ignore-first-line' = 'true'",
                                r->path, start->line + 1, weir__findings_show(r->findings, start->text));
        }
        r->csv.has_header = first != WEIR_FIRST_IS_LIKELY_DATA;
    }
    if (r->csv.has_header && r->csv.columns_by == WEIR_CSV_BY_POSITION) {
        weir__findings_set(r->findings, "csv.ignore-first-line", "true");
    } else if (r->csv.has_header) {
        weir__findings_set(r->findings, "csv.columns-by", "name");
    }
    return WEIR_OK;
}

static enum weir_rc find_names(struct recogniser *r, struct weir_error *err)
{
    const struct weir_csv_row *start = &r->first.rows[0];
    if (r->csv.has_header && !weir_utf8_valid(start->text)) {
        return weir_error_set(err, WEIR_INVALID, "%s: its header is not UTF-8; set 'csv.encoding' to its encoding", r->path);
    }
    if (r->csv.has_header && weir__csv_header_names(&r->csv, start->text, r->findings->scratch, &r->names, &r->nnames, err) != WEIR_OK) {
        return weir_error_prefix(err, "%s", r->path);
    }
    if (!r->csv.has_header) {
        r->nnames = weir__csv_sheet_width(&r->first);
    }
    if (r->nnames > WEIR_COLUMNS_MAX) {
        return weir_error_set(err, WEIR_LIMIT,
                              "%s has %u columns, and a table at most %d; declare those that you need, with 'csv.columns-by' = 'name'",
                              r->path, r->nnames, WEIR_COLUMNS_MAX);
    }
    if (!r->csv.has_header) {
        r->names = weir_arena_alloc(r->findings->scratch, r->nnames * sizeof(*r->names));
        for (uint32_t i = 0; i < r->nnames; i++) {
            r->names[i] = (struct weir_csv_name){.text = weir_arena_fmt(r->findings->scratch, "column%u", i + 1), .is_made_up = true};
        }
    }
    return WEIR_OK;
}

/* --- the rows of values ------------------------------------------------------------------------- */

static void warn_of_total(struct recogniser *r, const struct weir_csv_row *last)
{
    static const char *const words[] = {"total", "totals", "grand total", "sum", "summe", "gesamt", "totale", "totaal"};
    uint32_t column = 0;
    while (column + 1 < last->ncells && weir__spelling_trim(last->cells[column]).len == 0) {
        column++;
    }
    struct weir_slice text = weir__spelling_trim(weir__csv_cell(last, column));
    text.len -= text.len > 0 && text.data[text.len - 1] == ':';
    for (size_t i = 0; i < sizeof(words) / sizeof(words[0]); i++) {
        if (weir__spelling_is_word(text, words[i])) {
            weir__findings_warn(r->findings, "%s: line %u looks like a total, and is read as a row; leave it out with WHERE", last->path,
                                last->line + 1);
        }
    }
}

/* For each name of the first header, its field in another file's header, or UINT32_MAX. */
static uint32_t *match_header(struct recogniser *r, const struct weir_csv_row *header)
{
    struct weir_csv_name *names = NULL;
    uint32_t count = 0;
    struct weir_error unreadable; /* the reader says so */
    count = weir__csv_header_names(&r->csv, header->text, r->findings->scratch, &names, &count, &unreadable) == WEIR_OK ? count : 0;
    uint32_t *fields = weir_arena_alloc(r->findings->scratch, r->nnames * sizeof(*fields));
    for (uint32_t i = 0; i < r->nnames; i++) {
        fields[i] = UINT32_MAX;
        for (uint32_t k = 0; k < count && fields[i] == UINT32_MAX; k++) {
            fields[i] = strcasecmp(names[(i + k) % count].text, r->names[i].text) == 0 ? (i + k) % count : UINT32_MAX;
        }
    }
    return fields;
}

/* Adds the rows that the reader will not refuse for their number of fields. */
static void add_values(struct recogniser *r, const struct weir_csv_sheet *sheet, bool is_first)
{
    uint32_t *fields =
        r->csv.has_header && !is_first && r->csv.columns_by != WEIR_CSV_BY_POSITION ? match_header(r, &sheet->rows[0]) : NULL;
    uint32_t width = r->csv.has_header ? sheet->rows[0].ncells : r->nnames;
    uint32_t needed = r->csv.has_header ? sheet->rows[0].filled : width - 1;
    r->padded_rows += r->csv.has_header && sheet->rows[0].trimmed > 0;
    for (uint32_t i = r->csv.has_header; i < sheet->nrows; i++) {
        struct weir_csv_row row = sheet->rows[i];
        if (row.ncells == 0 || (row.ncells < needed && !r->csv.takes_short_rows) || row.ncells > width + 1) {
            continue;
        }
        if (r->values.nrows == CELLS_MAX / r->nnames) {
            r->findings->is_whole = false;
            return;
        }
        if (fields != NULL) {
            row.cells = weir_arena_alloc(r->findings->scratch, r->nnames * sizeof(*row.cells));
            row.ncells = r->nnames;
            for (uint32_t k = 0; k < r->nnames; k++) {
                row.cells[k] = weir__csv_cell(&sheet->rows[i], fields[k]);
            }
        }
        r->padded_rows += row.trimmed > 0;
        r->first_padded = r->first_padded == NULL && row.trimmed > 0 ? &sheet->rows[i] : r->first_padded;
        r->values.rows[r->values.nrows++] = row;
    }
}

/* Some programs leave out the empty fields at the end of a row. A single short row is more likely cut off. */
static void find_short_rows(struct recogniser *r)
{
    const struct weir_csv_row *first = NULL;
    for (uint32_t i = 1; r->csv.has_header && i < r->first.nrows && !is_given(r, "csv.fail-on-missing-columns"); i++) {
        const struct weir_csv_row *row = &r->first.rows[i];
        bool is_short = row->ncells > 1 && row->ncells < r->first.rows[0].filled;
        if (is_short && first != NULL) {
            r->csv.takes_short_rows = true;
            weir__findings_set(r->findings, "csv.fail-on-missing-columns", "false");
            weir__findings_warn(r->findings,
                                "%s: rows with too few fields, as in line %u, end with NULL; csv.fail-on-missing-columns decides", r->path,
                                first->line + 1);
            return;
        }
        first = is_short ? row : first;
    }
}

static void gather_values(struct recogniser *r, struct weir_csv_sheets further)
{
    struct weir_findings *findings = r->findings;
    struct weir_csv_sheet *sheets = weir_arena_alloc(findings->scratch, findings->nsamples * sizeof(*sheets));
    size_t count = 0;
    for (uint32_t i = 0; i < findings->nsamples; i++) {
        sheets[i] = i == 0 ? r->first : weir__csv_sheet_read(&r->csv, &r->samples[i], ROWS_MAX, findings->scratch);
        count += sheets[i].nrows;
    }
    for (uint32_t i = 0; i < further.count; i++) {
        count += further.items[i].nrows;
    }
    r->values.rows = weir_arena_alloc(findings->scratch, count * sizeof(*r->values.rows));
    for (uint32_t i = 0; i < findings->nsamples; i++) {
        if (sheets[i].nrows > 0) {
            add_values(r, &sheets[i], i == 0);
        }
        if (sheets[i].nrows > 2 && r->samples[i].is_whole) {
            warn_of_total(r, &sheets[i].rows[sheets[i].nrows - 1]);
        }
    }
    for (uint32_t i = 0; i < further.count; i++) {
        add_values(r, &further.items[i], false);
    }
    if (r->padded_rows > 0 && !is_given(r, "csv.trim-spaces")) {
        weir__findings_set(findings, "csv.trim-spaces", "true");
        if (r->first_padded != NULL && r->padded_rows < r->values.nrows) {
            weir__findings_warn(findings, "%s: spaces around values, as in line %u, are left out; csv.trim-spaces decides",
                                r->first_padded->path, r->first_padded->line + 1);
        }
    }
}

/* A field without a name and without values is what a delimiter at the end of each line makes. */
static bool is_nothing(const struct recogniser *r, uint32_t column)
{
    bool may_be_left_out = r->csv.has_header && r->csv.columns_by != WEIR_CSV_BY_POSITION ? r->findings->is_whole || column + 1 == r->nnames
                                                                                          : column + 1 == r->nnames;
    if (!r->names[column].is_made_up || column == 0 || !may_be_left_out) {
        return false;
    }
    for (uint32_t i = 0; i < r->values.nrows; i++) {
        if (weir__csv_cell(&r->values.rows[i], column).len > 0) {
            return false;
        }
    }
    return true;
}

static enum weir_rc find_columns(struct recogniser *r, struct weir_error *err)
{
    struct weir_description *description = r->findings->description;
    struct weir_field *fields = weir_arena_zalloc(r->findings->arena, r->nnames * sizeof(*fields));
    for (uint32_t i = 0; i < r->nnames; i++) {
        fields[i].name = weir_arena_strdup(r->findings->arena, r->names[i].text);
    }
    if (weir__csv_columns_find(r->findings, &r->csv, &r->values, fields, r->nnames, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < r->nnames; i++) {
        if (is_nothing(r, i)) {
            continue;
        }
        if (fields[i].type.id == WEIR_TYPE_NULL) {
            fields[i].type = weir_type_of(WEIR_TYPE_VARCHAR);
            weir__findings_warn_of_no_values(r->findings, fields[i].name);
        }
        fields[description->nfields++] = fields[i];
    }
    description->fields = fields;
    if (r->nnames > 1 || r->first.ends_with_blank_row) { /* in the only column, a blank line is an empty value */
        weir__findings_set(r->findings, "csv.skip-blank-rows", "true");
    }
    if (!r->csv.ignore_errors) {
        weir__findings_set(r->findings, "csv.exact", "true");
    }
    return WEIR_OK;
}

/* Points between thousands mean a decimal comma. */
static enum weir_rc read_given_options(struct recogniser *r, struct weir_error *err)
{
    struct weir_table_spec table = *r->findings->table;
    const char *thousands = weir_table_option(&table, "csv.thousands-separator");
    if (thousands != NULL && strcmp(thousands, ".") == 0 && !is_given(r, "csv.decimal-separator")) {
        struct weir_option *options = weir_arena_alloc(r->findings->scratch, (table.noptions + 1) * sizeof(*options));
        memcpy(options, table.options, table.noptions * sizeof(*options));
        options[table.noptions++] = (struct weir_option){.key = "csv.decimal-separator", .value = ","};
        table.options = options;
    }
    if (weir_csv_options_read(&table, &r->csv, err) != WEIR_OK) {
        return weir_error_prefix(err, "%s", r->path);
    }
    r->csv.trims |= !is_given(r, "csv.trim-spaces"); /* it makes no difference unless gather_values sets the option */
    return WEIR_OK;
}

enum weir_rc weir__csv_describe(struct weir_findings *findings, struct weir_error *err)
{
    struct recogniser r = {.findings = findings, .path = findings->samples[0].path};
    if (read_given_options(&r, err) != WEIR_OK || find_encoding(&r, err) != WEIR_OK || convert_samples(&r, err) != WEIR_OK) {
        return err->rc;
    }
    skip_leading_comments(&r);
    find_delimiter(&r);
    if (find_start(&r, err) != WEIR_OK || find_header(&r, err) != WEIR_OK || find_names(&r, err) != WEIR_OK) {
        return err->rc;
    }
    warn_of_comments(&r);
    find_short_rows(&r);
    struct weir_csv_sheets further = {0};
    if (weir__csv_scan(findings, &r.csv, &further, err) != WEIR_OK) {
        return err->rc;
    }
    gather_values(&r, further);
    return find_columns(&r, err);
}
