/*
 * CSV and JSON as people save them (formats/describe.h). Each file is described, and then read with
 * the columns and options that were found, by a source that starts anew for each batch.
 */
#include "common/base/rand.h"
#include "common/base/text.h"
#include "common/fs/fs_sim.h"
#include "taskmanager/formats/describe.h"
#include "taskmanager/formats/format.h"
#include "taskmanager/formats/text_pieces_test_kit.h"
#include "taskmanager/io/client/health_board.h"
#include "taskmanager/io/table_test_kit.h"

#define LIST(...) ((const char *const[]){__VA_ARGS__, NULL})
#define BY_NAME "csv.columns-by", "name"
#define HEADER "csv.ignore-first-line", "true"

enum { SEEDS = 300, LISTED_MAX = 40 };

struct trial {
    const char *format;
    const char *const *options;
    const char *const *columns; /* NULL: they are found */
    struct weir_slice file;
    size_t sample_bytes; /* 0: all */
    size_t piece_bytes;  /* in which the whole file is scanned; 0: it is not */
};

/* Fills the lists for conn_kit_init, and writes the columns and the warnings. False: it wrote an error. */
static bool describe(const struct trial *trial, struct weir_arena *arena, const char **columns, const char **options, struct weir_buf *out)
{
    struct weir_option given[LISTED_MAX];
    struct weir_table_spec table = {.name = "t", .connector = "filesystem", .format = trial->format, .options = given};
    for (; *options != NULL; options += 2) {
        given[table.noptions++] = (struct weir_option){.key = options[0], .value = options[1]};
    }
    bool is_whole = trial->sample_bytes == 0 || trial->sample_bytes >= trial->file.len;
    struct weir_file_sample sample = {"/in", weir_slice(trial->file.data, is_whole ? trial->file.len : trial->sample_bytes), is_whole};
    struct weir_description found;
    struct weir_error err;
    struct text_pieces pieces = {.file = trial->file, .piece_bytes = trial->piece_bytes};
    const struct weir_text_files files = text_pieces_files(&pieces);
    if (weir_describe(&table, &sample, 1, trial->piece_bytes > 0 ? &files : NULL, arena, &found, &err) != WEIR_OK) {
        weir_buf_put_str(out, err.text);
        return false;
    }
    for (uint32_t i = 0; i < found.nfields; i++) {
        columns[2 * (size_t)i] = found.fields[i].name;
        columns[2 * (size_t)i + 1] = weir_arena_strdup(arena, weir_type_text(found.fields[i].type).text);
        weir_buf_put_fmt(out, "%s%s %s", i > 0 ? ", " : "", found.fields[i].name, weir_type_text(found.fields[i].type).text);
    }
    for (uint32_t i = 0; i < found.noptions; i++) {
        ck_assert_ptr_null(weir_table_option(&table, found.options[i].key)); /* DESCRIBE-1 */
        *options++ = found.options[i].key;
        *options++ = found.options[i].value;
    }
    for (uint32_t i = 0; i < found.nwarnings; i++) {
        weir_buf_put_fmt(out, " [%s]", found.warnings[i]);
    }
    weir_buf_put_str(out, ": ");
    return true;
}

/* The columns, warnings, rows and error of a trial, as a text for weir_free. */
static char *run(const struct trial *trial)
{
    const char *columns[LISTED_MAX] = {0};
    const char *options[LISTED_MAX] = {0};
    for (size_t i = 0; trial->options != NULL && trial->options[i] != NULL; i++) {
        options[i] = trial->options[i];
    }
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf out = {0};
    if (trial->columns != NULL || describe(trial, arena, columns, options, &out)) {
        struct conn_kit kit;
        struct weir_error err;
        conn_kit_init(&kit, "filesystem", trial->columns != NULL ? trial->columns : columns, options);
        kit.table.format = trial->format;
        kit.ctx.fs = weir_fs_sim_create();
        kit.options[0].value = "/in";
        ck_assert_int_eq(weir_fs_write_atomic(kit.ctx.fs, "/in", trial->file, &err), WEIR_OK);
        kit.ctx.health = weir_health_board_create();
        char *rows = table_kit_read(&kit, NULL);
        weir_buf_put_str(&out, rows);
        struct weir_job_warnings warnings = {0};
        weir_health_board_read_warnings(kit.ctx.health, kit.ctx.job_id, &warnings);
        for (size_t i = 0; i < warnings.count; i++) {
            weir_buf_put_fmt(&out, " [%s]", warnings.items[i].text);
        }
        weir_job_warnings_fini(&warnings);
        weir_health_board_destroy(kit.ctx.health);
        weir_free(rows);
        weir_fs_sim_destroy(kit.ctx.fs);
        conn_kit_fini(&kit);
    }
    weir_arena_destroy(arena);
    weir_buf_put_u8(&out, 0);
    return (char *)out.data;
}

/* --- examples ----------------------------------------------------------------------------------- */

/* In a file, the sample ends at a form feed, which is left out. An outcome that ends with a semicolon
 * is the whole one, and any other is a part of it. */
/* clang-format off */
static const struct example {
    const char *format;
    const char *const *options;
    const char *const *columns;
    const char *file, *outcome;
} examples[] = {
    {"csv", LIST("csv.ignore-first-line", "false"), NULL, "1,a\n2,b\n", "column1 BIGINT, column2 STRING: 1|a;2|b;"},
    {"csv", NULL, NULL, ",a,a,\"b\nc\"\n0,1,2,x\n", "column1 BIGINT, a BIGINT, a_3 BIGINT, b c STRING: 0|1|2|x;"},
    {"csv", LIST("csv.ignore-first-line", "true"), NULL, "land,2020,2021,2022\nNA,1,NA,3\nDE,4,5,6\n",
     "land STRING, 2020 BIGINT, 2021 BIGINT, 2022 BIGINT: NA|1|NULL|3;DE|4|5|6;"},
    {"csv", NULL, NULL, "alice,2019,2020,2021\nbob,1990,1994,2001\n", "line 1 is taken for one; csv.ignore-first-line decides]: bob|1990|1994|2001"},
    {"csv", NULL, NULL, "store,2026-01-01\na,1\nb,2\n", "line 1 is taken for one; csv.ignore-first-line decides]: a|1;b|2"},
    {"csv", NULL, NULL, "n\n1\n\n2\n", "n BIGINT: 1;NULL;2;"},
    {"csv", NULL, NULL, "a\tb\n1\t\"5\" disk\n", "a BIGINT, b STRING: 1|\"5\" disk;"},
    {"csv", NULL, NULL, "a,b\n1,\\N\n\\N,x\n", "a BIGINT, b STRING: 1|NULL;NULL|x;"},
    {"csv", NULL, NULL, "ip,tel,n\n192.168.100.200,+4930123456,12345678901234567890\n", "ip STRING, tel STRING, n STRING"},
    {"csv", NULL, NULL, "x,y,z\n1E+2,0.12345678901234567890123,NaN\n0.5,1,1.5\n", "x DECIMAL(18, 1), y DECIMAL(38, 23), z DOUBLE: 100.0|0.12345678901234567890123|NaN;"
     "0.5|1.00000000000000000000000|1.5;"},
    {"csv", NULL, NULL, "x\n0.30000000000000004\n\f0.0001234567890123456\n", "x DOUBLE: 0.30000000000000004;"  "1.234567890123456E-4;"},
    {"csv", NULL, NULL, "d,t\n03.04.2026,2026-04-03\n04.04.2026,2026-04-03 7:05\n", "d DATE, t TIMESTAMP(3): 2026-04-03|"},
    {"csv", NULL, NULL, "a,b\n", "a STRING, b STRING ["},
    {"csv", NULL, NULL, "a\tb\n1\t5\" disk\n\f2\t\"x\" y\n", "a BIGINT, b STRING: 1|5\" disk;2|\"x\" y;"},
    {"csv", NULL, NULL, "a\tb\n1\tx\n\f2\t\"x\" y\n", "set 'csv.disable-quote-character' = 'true'"},
    {"csv", NULL, NULL, "a,b,c\n0.00014285714285714287,1.000000000000000056e-01,-inf\n", "a DOUBLE, b DOUBLE, c DOUBLE"},
    {"csv", NULL, NULL, "a,b\n1.5,1.000000000000000056e-01\n-inf,2\n", "a DOUBLE, b DOUBLE: 1.5|0.1;-Infinity|2.0;"},
    {"csv", LIST("csv.date-order", "YMD"), NULL, "d\n26/03/05\n", "]: 2026-03-05"},
    {"csv", NULL, NULL, "d\n99/12/31\n", "]: 1999-12-31"},
    {"csv", NULL, NULL, "n,s\n1,\"C:\\\"\n", "n BIGINT, s STRING: 1|C:\\;"},
    {"csv", NULL, NULL, "ORCID,n\nx,1\n", "ORCID STRING, n BIGINT: x|1;"},
    {"json", NULL, NULL, "{\"x\":1,\"y\":[NaN]}\n{\"x\":-Infinity,\"y\":[Infinity]}", "x DOUBLE, y ARRAY<DOUBLE>: 1.0|[NaN];-Infinity|[Infinity];"},
    {"json", NULL, LIST("x", "DOUBLE"), "{\"x\":NaN}", "set 'json.allow-nan' = 'true'"},
    {"json", LIST("json.allow-nan", "true"), LIST("n", "INT"), "{\"x\":NaN,\"n\":1}\n{\"n\":-Infinity}", "line 2: bad record"},
    /* What is likely is said. */
    {"csv", NULL, NULL, "d\n26/03/05\n", "if the year comes first, set 'csv.date-order' = 'YMD']: 2005-03-26"},
    {"csv", NULL, NULL, "n,s\n1,\"a \\\"b\\\", c\"\n", "csv.escape-character decides]: 1|a \"b\", c"},
    {"csv", NULL, NULL, "region,2024\nN,1.5\n", "is read as a row; if it is the header"},
    {"csv", NULL, NULL, "15,5\n11.5,9.25\n12.5,9.75\n", "is read as a row; if it is the header"},
    {"csv", NULL, NULL, "shoe,38,39,40\nboot,7,2,5\nclog,1,4,0\n", "is read as a row; if it is the header"},
    {"csv", NULL, NULL, "well,5\nW1,11\nW2,12\n", "is read as a row; if it is the header"},
    {"csv", NULL, NULL, "store,101,205\nnorth,17,2\nsouth,4,31\n", "is read as a row; if it is the header"},
    {"csv", NULL, NULL, "# Monday, till 2\nshelf,jars\n3,11\n", "csv.skip-lines decides]: 3|11"},
    {"csv", NULL, NULL, "# a, b, c\n# d, e, f\n# g, h, i\n\nshelf;jars\n3;11\n", "csv.skip-lines decides]: 3|11"},
    {"csv", NULL, NULL, "# Monday, till 2\ntag,n\n#a,1\nb,2\n", "set 'csv.allow-comments' = 'true']: #a|1;b|2"},
    {"csv", NULL, NULL, "# Monday, till 2\nname,city\nAnn,Rome\n", "if it is a comment, set 'csv.allow-comments' = 'true'"},
    {"csv", NULL, NULL, "#shelf,jars\n3,11\n4,12\n", "#shelf BIGINT, jars BIGINT"},
    {"csv", NULL, NULL, "#,jars\n3,11\n4,12\n", "# BIGINT, jars BIGINT: 3|11;4|12;"},
    {"csv", NULL, NULL, "colour,n\n#fff,1\n#000,2\n", "colour STRING, n BIGINT: #fff|1;#000|2;"},
    {"csv", NULL, NULL, ",0,1\n0,1.5,2.5\n", "is read as a row; if it is the header"},
    {"csv", NULL, NULL, "n\n9\n10\n05\n", "is text, since a number would not keep \"05\" in line 4"},
    {"csv", NULL, NULL, "n,x\n1,\n\f2,9\n", "\"x\" has no value in the sample"},
    {"json", NULL, NULL, "{\"r\":{\"x\":null}}\n\f{}", "\"r.x\" has no value in the sample"},
    {"csv", NULL, NULL, "name,city\nAnn,Rome\n", "line 1 is taken for one; csv.ignore-first-line decides]: Ann|Rome"},
    {"csv", NULL, NULL, "Ann,NA\nBob,3\n", "has no clear header, and line 1 is taken for one; csv.ignore-first-line decides]: Bob|3"},
    {"csv", NULL, NULL, "Orders\nby,Ann\n\nn,a,b\n1,2,3\n", "from line 4 on, and \"Orders\" above it is left out; csv.skip-lines decides]: 1|2|3"},
    {"csv", NULL, NULL, "n,s\n1,a\nca. 2,b\n3,c\n", "the column \"n\" is text, since line 3 has \"ca. 2\""},
    {"csv", NULL, NULL, "s,n\na,1\nb,2\nTotal,3\n", "line 4 looks like a total"},
    {"csv", NULL, NULL, "n,s\n1, a\n2,b\n", "spaces around values, as in line 2, are left out; csv.trim-spaces decides]: 1|a;2|b"},
    {"csv", NULL, NULL, "d\n1/31/70\n", "years of two digits, which are read as 1969 to 2068]: 1970-01-31"},
    {"csv", NULL, NULL, "n,t\n1,2026-01-01 10:00:00Z\n2,2026-01-01 10:00:00\n", "the column \"t\" is text, since no one spelling"},
    {"csv", NULL, NULL, "n,x\n1,\"$1,200.50\"\n2,5 %\n", "the column \"x\" is text, since its values have a unit"},
    {"csv", NULL, NULL, "n,due date\n1,46085\n", "if they are a spreadsheet's dates"},
    {"json", NULL, NULL, "{\"id\":\"12\",\"d\":\"31/01/2026\"}", "id STRING, d STRING [/in: \"d\" is text, though it looks like"},
    {"csv", NULL, NULL, "a,b,c\n1,2,3\n4.5,6\n7,8\n", "as in line 3, end with NULL; csv.fail-on-missing-columns decides]: 1.0|2|3;4.5|6|NULL;7.0|8|NULL"},
    {"csv", NULL, NULL, "a,b,c\n1,2,3\n4,5,6\n7,8", "line 4: bad record: expected 3 fields, found 2; with 'csv.fail-on-missing-columns'"},
    {"csv", NULL, NULL, "c\n12E3\n1234\n", "line 2: \"12E3\" in the column \"c\" is read as a number with an exponent"},
    {"csv", NULL, NULL, "a,b,c\n1,,\n2,\"\",\"\"\n3,x,y\n", "a BIGINT, b STRING, c STRING: 1|NULL|NULL;2||;3|x|y;"},
    {"csv", LIST("csv.empty-unquoted-as-null", "false"), NULL, "a,b\n1,\n3,x\n", "a BIGINT, b STRING: 1|;3|x;"},
    /* What is ambiguous names the option that decides. */
    {"csv", NULL, NULL, "n,d\n1,03/04/2026\n", "line 2: \"03/04/2026\" in the column \"d\" may have the day or the month first; set 'csv.date-order'"},
    {"csv", LIST("csv.date-order", "MDY"), NULL, "n,d\n1,03/04/2026\n", "n BIGINT, d DATE: 1|2026-03-04;"},
    {"csv", NULL, NULL, "a,b\n13/04/2026,04/13/2026\n", "in another order than an earlier column; set 'csv.date-order'"},
    {"csv", NULL, NULL, "n,x\n1,\"1,234\"\n", "line 2: \"1,234\" in the column \"x\" may have a decimal separator or a thousands separator; set 'csv.decimal-separator'"},
    {"csv", NULL, NULL, "n;x\n1;1.234\n", "set 'csv.decimal-separator'"},
    {"csv", LIST("csv.decimal-separator", "."), NULL, "n,x\n1,\"1,234\"\n", "n BIGINT, x BIGINT: 1|1234;"},
    {"csv", LIST("csv.decimal-separator", ","), NULL, "n;x;y\n1;1.234;1,234\n", "n BIGINT, x BIGINT, y DECIMAL(18, 3): 1|1234|1.234;"},
    {"csv", LIST("csv.thousands-separator", "."), NULL, "n;x\n1;1.234\n", "n BIGINT, x BIGINT: 1|1234;"},
    {"csv", NULL, NULL, "price\n1,5\n2,75\n", "line 1, \"price\", may be a title, or the header of the only column; set 'csv.skip-lines'"},
    {"csv", LIST("csv.field-delimiter", ";"), NULL, "price\n1,5\n2,75\n", "price DECIMAL(18, 2): 1.50;2.75;"},
    {"csv", NULL, NULL, "x,7\n1,2\n3,4\n", "may be a header or a row; set 'csv.ignore-first-line'"},
    {"csv", NULL, NULL, "n,s\n1,\xcc\xee\xf1\xea\xe2\xe0\n", "is not UTF-8; set 'csv.encoding'"},
    {"csv", LIST("csv.encoding", "windows-1251"), NULL, "n,s\n1,\xcc\xee\xf1\xea\xe2\xe0\n", "n BIGINT, s STRING: 1|Москва;"},
    {"csv", LIST("csv.encoding", "Shift_JIS"), NULL, "n|s\n1|\x83\x7c\n", "n BIGINT, s STRING: 1|ポ;"},
    {"csv", NULL, NULL, "\n,,\n", "/in has no rows"},
    /* What does not fit behind the sample is an error. */
    {"csv", NULL, NULL, "n\n1\n\f1.5\n", "line 3: bad record: field 1 (n BIGINT): expected a whole number"},
    {"csv", NULL, NULL, "n\n1\n\f007\n", "line 3: bad record: field 1 (n BIGINT): expected a number without a leading zero"},
    {"csv", NULL, NULL, "n\n1.5\n\f1.50\n1.55\n", "line 4: bad record: field 1 (n DECIMAL(18, 1)): expected no more digits after the point"},
    {"csv", NULL, NULL, "n\n1\n\fNA\n", "csv.missing-values names the words"},
    {"csv", NULL, NULL, "n;s\n1,5;a\n\f1.500;b\n", "line 3: bad record: field 1 (n DECIMAL(18, 1)): expected a number as csv.decimal-separator"},
    {"csv", NULL, NULL, "n,\n1,\n\f2,x\n", "line 3: bad record: field 2, for which the table has no column"},
    {"csv", NULL, NULL, "t\n2026-01-01 10:00:00\n\f2026-01-01 10:00:00Z\n", "line 3: bad record: field 1 (t TIMESTAMP(3)): expected a timestamp without a time zone"},
    {"csv", NULL, NULL, "t\n2026-01-01 10:00:00\n\f2026-01-01 10:00:00.1234\n", "line 3: bad record: field 1 (t TIMESTAMP(3)): expected no more digits"},
    {"json", NULL, NULL, "{\"n\":1}\n\f{\"n\":2,\"m\":3}\n", "line 2: bad record: column 8: expected a key for which the table has a column or field (json.exact), found \"m\""},
    {"json", NULL, NULL, "{\"r\":[{\"n\":1}]}\n\f{\"r\":[{\"m\":3}]}\n", "line 2: bad record: column 8: expected a key"},
    {"json", NULL, NULL, "{\"n\":1.5}\n\f{\"n\":1.5}\n{\"n\":1.55}\n", "line 3: bad record: column 6: expected no more digits"},
    {"json", NULL, NULL, "[\n{\"n\":1},\f\n{\n\"n\":true\n}\n]", "line 3: bad record: its line 2, column 5: expected an integer"},
    {"json", NULL, NULL, "{\"t\":\"2026-01-01T10:00:00\"}\n\f{\"t\":\"2026-01-01T10:00:00Z\"}\n", "line 2: bad record: column 6: expected a timestamp without a time zone"},
    {"json", NULL, NULL, "{\"a\":1}\n{\"a\":2} junk,{\"a\":3}\n", "line 2: bad record"},
    {"json", NULL, NULL, "[{\"a\":1},{\"a\":2},", "does not end with ]"},
    {"json", NULL, NULL, "[\n{\"a\":1},\n\f{\"a\":2}\n", "does not end with ]"},
    /* The kinds of JSON. */
    {"json", NULL, NULL, "{\"a\":null,\"b\":[],\"c\":{},\"d\":\"007\",\"e\":12345678901234567890}",
     "a STRING, b ARRAY<STRING>, c MAP<STRING, STRING>, d STRING, e DECIMAL(38, 0): NULL|[]|{}|007|12345678901234567890;"},
    {"json", NULL, NULL, "{\"a\":1}\n{\"a\":[2]}\n", "\"a\" is text, since its values are of several kinds]: 1;[2]"},
    {"json", NULL, NULL, "[1,2]", "line 1: expected an object in \"1,\""},
    {"json", NULL, NULL, "[{\"a\":1},2,{\"a\":3}]", "line 1: bad record"},
    /* Declared columns. */
    {"csv", LIST(HEADER), LIST("a", "STRING", "b", "INT"), "\"a\";b\nx;1,5\n", "with another delimiter; set 'csv.field-delimiter' = ';'"},
    {"csv", LIST(HEADER), LIST("a", "INT", "b", "STRING"), "a, b\n1, x\n", "1| x; [table t: a header has spaces after its delimiters"},
    {"csv", NULL, LIST("a", "INT", "b", "STRING"), "1,x\n  \n ,\n", "line 3: bad record: field 1 (a INT): expected a whole number; 'csv.trim-spaces'"},
    {"csv", LIST(HEADER), LIST("a", "INT", "b_c", "INT"), "B c,A\n1,2\n", "in another order: \"B c\" is field 1, and column 2 of the table. Set 'csv.columns-by' = 'name'"},
    {"csv", LIST(BY_NAME), LIST("a", "INT", "b_c", "INT"), "B c,x,A,,\n1,y,2\n", "2|1;"},
    {"csv", LIST(HEADER, "csv.columns-by", "position"), LIST("a", "INT", "b", "INT"), "b,a\n1,2\n", "1|2;"},
    {"csv", LIST(HEADER), LIST("a", "INT", "b", "INT"), "x,y\n1,2\n", "1|2;"},
    {"csv", LIST(BY_NAME), LIST("a", "INT", "b", "INT"), "a;b\n1;2\n", "its header has no column \"a\"; it has 1 field"},
    {"csv", LIST(BY_NAME, "csv.skip-lines", "1"), LIST("a", "INT"), "\"x\ny\"\na\n1\n", "csv.skip-lines leaves out end within quotes"},
    {"csv", LIST(HEADER), LIST("a", "INT", "b", "INT"), "Title\na,b\n1,2\n", "if this line is the header, csv.skip-lines"},
    {"csv", NULL, LIST("a", "INT", "s", "STRING"), "1,a\r\r\n2,b\r\r\n", "1|a;2|b;"},
    {"csv", NULL, LIST("a", "INT"), "1\r2\r\n\r3\n", "1;2;NULL;3;"},
    {"csv", NULL, LIST("a", "TIMESTAMP_LTZ(3)", "b", "TIMESTAMP(0)"), "2026-01-01T00:30:00.5+05:30,2026-01-01T10:00-0200\n",
     "2025-12-31 19:00:00.500|2026-01-01 12:00:00; [table t: some values of \"b\" have an offset"},
    {"csv", NULL, LIST("a", "TIMESTAMP_LTZ(3)"), "2026-01-01T10:00:00\n", "\"a\" have no time zone, and are read as UTC"},
    {"json", NULL, LIST("a", "TIMESTAMP(0)"), "{\"a\":\"2026-01-01T10:00:00+01:00\"}", "09:00:00; [table t: some values of \"a\" have an offset"},
    {"json", NULL, LIST("a", "TIMESTAMP(0)"), "{\"a\":\"2026-01-01T10:00:00Z\"}", "2026-01-01 10:00:00;"},
    {"json", NULL, LIST("id", "INT"), "{\"ID\":1}\n", "NULL; [table t: no key of the first records is a column"},
    {"canal-json", NULL, LIST("id", "INT"), "{\"type\":\"INSERT\",\"data\":[{\"ID\":1}]}\n", "NULL; [table t: no key of the first records"},
    {"maxwell-json", NULL, LIST("id", "INT"), "{\"type\":\"insert\",\"data\":{\"ID\":1}}\n", "NULL; [table t: no key of the first records"},
    {"debezium-json", NULL, LIST("id", "INT"), "{\"op\":\"c\",\"after\":{\"ID\":1}}\n", "NULL; [table t: no key of the first records"},
    {"json", NULL, LIST("id", "INT"), "{\"ID\":1}\n{\"id\":null}\n", "NULL;NULL;"},
    {"csv", LIST(HEADER), LIST("a", "INT", "b", "INT"), "b,x\n1,2\n", "1|2; [table t: a header has the name of a column at another place"},
    {"csv", LIST(HEADER), LIST("a", "STRING", "b", "STRING"), "Title\na,b\n", "if it is a title, set csv.skip-lines]"},
    {"csv", NULL, LIST("a", "STRING", "b", "STRING"), "a,b\n", "a first line has the names of the columns"},
    {"csv", LIST(HEADER), LIST("a", "INT", "b", "INT"), "a,b\n,\n", "NULL|NULL; [table t: some lines have no values"},
    {"csv", NULL, LIST("d", "DATE"), "13/04/2026\n", "csv.date-order (DMY, MDY or YMD) says"},
    {"csv", LIST("csv.date-order", "DMY"), LIST("d", "DATE"), "30/02/2026\n", "expected a date"},
    {"csv", LIST("csv.thousands-separator", ","), LIST("n", "INT"), "\"1,23\"\n", "expected a number as csv.decimal-separator"},
    {"json", NULL, LIST("n", "INT"), "[{\"n\":1}]", "'json.multi-line' = 'true'"},
};
/* clang-format on */

START_TEST(examples_are_read_or_explained)
{
    const struct example *example = &examples[_i];
    const char *feed = strchr(example->file, '\f');
    size_t sample_bytes = feed == NULL ? 0 : (size_t)(feed - example->file);
    char *file = weir_strfmt("%.*s%s", (int)sample_bytes, example->file, feed == NULL ? example->file : feed + 1);
    char *outcome = run(&(struct trial){example->format, example->options, example->columns, weir_slice_str(file), sample_bytes, 0});
    bool is_whole = example->outcome[strlen(example->outcome) - 1] == ';';
    ck_assert_msg(is_whole ? strcmp(outcome, example->outcome) == 0 : strstr(outcome, example->outcome) != NULL, "%s", outcome);
    weir_free(outcome);
    weir_free(file);
}
END_TEST

/* --- random tables in random forms -------------------------------------------------------------- */

enum kind { ID, AMOUNT, DAY, STAMP, INSTANT, FLAG, WORDS, CODE, KINDS };
enum encoding { UTF8, UTF8_WITH_MARK, UTF16_LE, UTF16_BE, LATIN, ENCODINGS };
enum dates { ISO, YEAR_SLASHES, DAY_SLASHES, MONTH_SLASHES, DAY_POINTS, DAY_AND_NAME, NAME_AND_DAY, DATE_FORMS };

static const char *const names[KINDS] = {"id", "net amount", "day", "placed", "seen_at", "paid", "Straße", "zip"};
static const char *const types[KINDS] = {"BIGINT",           "DECIMAL(18, 2)", "DATE",   "TIMESTAMP(3)",
                                         "TIMESTAMP_LTZ(3)", "BOOLEAN",        "STRING", "STRING"};

struct saving {
    struct weir_rand rand;
    enum kind order[KINDS];
    uint32_t nrows;
    const char *line_end, *missing;
    const char *point, *thousands;
    enum dates dates;
    enum encoding encoding;
    char delimiter;
    bool quotes_all, pads, ends_with_delimiter;
    struct weir_buf file, rows;
};

static uint32_t below(struct saving *s, uint32_t bound)
{
    return (uint32_t)weir_rand_below(&s->rand, bound);
}

static const char *one_of(struct saving *s, const char *const *list)
{
    uint32_t count = 0;
    while (list[count] != NULL) {
        count++;
    }
    return list[below(s, count)];
}

static void put_date(struct saving *s, bool is_first_row, struct weir_buf *cell)
{
    static const char *const months[] = {"Jan", "February", "Mar", "April", "May", "Jun", "JUL", "Aug", "Sept", "Oct", "Nov", "December"};
    uint32_t year = 1950 + below(s, 100);
    uint32_t month = 1 + below(s, 12);
    uint32_t day = is_first_row ? 25 : 1 + below(s, 28);
    weir_buf_put_fmt(&s->rows, "%u-%02u-%02u", year, month, day);
    if (s->dates == ISO || s->dates == YEAR_SLASHES) {
        weir_buf_put_fmt(cell, s->dates == ISO ? "%u-%02u-%02u" : "%u/%02u/%02u", year, month, day);
    } else if (s->dates == DAY_SLASHES || s->dates == DAY_POINTS) {
        weir_buf_put_fmt(cell, s->dates == DAY_POINTS ? "%02u.%02u.%u" : "%02u/%02u/%u", day, month, year);
    } else if (s->dates == MONTH_SLASHES) {
        weir_buf_put_fmt(cell, "%u/%u/%u", month, day, year);
    } else if (s->dates == DAY_AND_NAME) {
        weir_buf_put_fmt(cell, "%u %s %u", day, months[month - 1], year);
    } else {
        weir_buf_put_fmt(cell, "%s %u, %u", months[month - 1], day, year);
    }
}

static void put_time(struct saving *s, bool has_zone, struct weir_buf *cell)
{
    static const int32_t offsets[] = {0, 330, -240, 60};
    int32_t minutes = 300 + (int32_t)below(s, 720); /* no offset changes the day */
    int32_t offset = has_zone ? offsets[below(s, 4)] : 0;
    int32_t local = minutes + offset;
    uint32_t second = below(s, 60);
    uint32_t millis = 101 + 2 * below(s, 4);
    bool is_american = s->dates == MONTH_SLASHES && !has_zone;
    weir_buf_put_fmt(&s->rows, " %02d:%02d:%02u.%u", minutes / 60, minutes % 60, second, millis);
    weir_buf_put_fmt(cell, "%s%02d:%02d:%02u.%u", s->dates == ISO && below(s, 2) == 0 ? "T" : " ",
                     is_american ? (local / 60 + 11) % 12 + 1 : local / 60, local % 60, second, millis);
    if (is_american) {
        weir_buf_put_str(cell, local < 720 ? " AM" : " PM");
    } else if (has_zone && offset == 0) {
        weir_buf_put_str(cell, one_of(s, LIST("Z", "+00:00")));
    } else if (has_zone) {
        weir_buf_put_fmt(cell, "%c%02d%s%02d", offset < 0 ? '-' : '+', abs(offset) / 60, one_of(s, LIST(":", "")), abs(offset) % 60);
    }
}

/* Makes a value, and writes it as it is saved into `cell`, and as it is shown into s->rows. The first
 * row has what decides the types. */
static void make_value(struct saving *s, enum kind kind, uint32_t row, struct weir_buf *cell)
{
    weir_buf_clear(cell);
    if (kind == AMOUNT) {
        const char *sign = one_of(s, LIST("", "-"));
        uint32_t high = row == 0 ? 12 : below(s, 3) * below(s, 400);
        uint32_t low = 1 + below(s, 999);
        uint32_t cents = below(s, 100);
        weir_buf_put_fmt(&s->rows, "%s%u.%02u", sign, high * 1000 + low, cents);
        weir_buf_put_str(cell, sign);
        if (high > 0) {
            weir_buf_put_fmt(cell, "%u%s", high, s->thousands);
        }
        weir_buf_put_fmt(cell, "%0*u%s%02u", high > 0 ? 3 : 1, low, s->point, cents);
    } else if (kind == DAY || kind == STAMP || kind == INSTANT) {
        put_date(s, row == 0, cell);
        if (kind != DAY) {
            put_time(s, kind == INSTANT, cell);
        }
    } else if (kind == FLAG) {
        bool flag = below(s, 2) == 0;
        weir_buf_put_str(&s->rows, flag ? "TRUE" : "FALSE");
        weir_buf_put_str(cell, flag ? "true" : "false");
    } else {
        if (kind == WORDS) {
            weir_buf_put_str(cell, one_of(s, LIST("Zoë", "Smith, Ann", "a;b", "5\" {disk}]", "two\nlines", "NA", "x|y", "café au lait")));
        } else {
            weir_buf_put_fmt(cell, kind == ID ? "%u" : "%05u", kind == ID ? row : row == 0 ? 1067 : below(s, 100000));
        }
        weir_buf_put_slice(&s->rows, weir_buf_slice(cell));
    }
}

static void put_field(struct saving *s, uint32_t index, struct weir_slice text)
{
    bool is_quoted = s->quotes_all;
    for (size_t i = 0; i < text.len; i++) {
        is_quoted |= text.data[i] == (uint8_t)s->delimiter || text.data[i] == '"' || text.data[i] == '\n';
    }
    weir_buf_put(&s->file, (const char[]){s->delimiter, ' '}, index == 0 ? 0 : 1 + (size_t)s->pads);
    weir_buf_put(&s->file, "\"", is_quoted);
    for (size_t i = 0; i < text.len; i++) {
        weir_buf_put(&s->file, "\"", text.data[i] == '"');
        weir_buf_put_u8(&s->file, text.data[i]);
    }
    weir_buf_put(&s->file, "\"", is_quoted);
    if (index + 1 == KINDS) {
        weir_buf_put(&s->file, &s->delimiter, s->ends_with_delimiter);
        weir_buf_put_str(&s->file, s->line_end);
    }
}

/* A line with one text or none. A spreadsheet fills it up with delimiters. */
static void put_lone_text(struct saving *s, const char *text)
{
    bool is_filled = below(s, 2) == 0;
    for (uint32_t i = 0; i < KINDS && is_filled; i++) {
        put_field(s, i, weir_slice_str(i == 0 ? text : ""));
    }
    weir_buf_put_fmt(&s->file, "%s%s", is_filled ? "" : text, is_filled ? "" : s->line_end);
}

static void save_csv(struct saving *s)
{
    struct weir_buf cell = {0};
    uint32_t head = below(s, 4);
    if (head == 1) {
        weir_buf_put_fmt(&s->file, "sep=%c%s", s->delimiter, s->line_end);
    }
    for (uint32_t i = 2; i <= head; i++) {
        put_lone_text(s, i == 2 ? "Orders of 2026" : "");
    }
    for (uint32_t i = 0; i < KINDS; i++) {
        put_field(s, i, weir_slice_str(names[s->order[i]]));
    }
    for (uint32_t row = 0; row < s->nrows; row++) {
        for (uint32_t i = 0; i < KINDS; i++) {
            enum kind kind = s->order[i];
            bool is_null = row > 0 && kind > ID && kind < WORDS && (row == 1 ? kind == DAY : below(s, 8) == 0);
            weir_buf_put_str(&s->rows, i > 0 ? "|" : "");
            weir_buf_put_str(&s->rows, is_null ? "NULL" : "");
            if (!is_null) {
                make_value(s, kind, row, &cell);
            }
            put_field(s, i, is_null ? weir_slice_str(s->missing) : weir_buf_slice(&cell));
        }
        weir_buf_put_u8(&s->rows, ';');
        if (below(s, 10) == 0) {
            put_lone_text(s, "");
        }
    }
    weir_buf_fini(&cell);
}

static void put_json_value(struct saving *s, enum kind kind, struct weir_slice text)
{
    bool is_quoted = kind != ID && kind != AMOUNT && kind != FLAG;
    weir_buf_put(&s->file, "\"", is_quoted);
    for (size_t i = 0; i < text.len; i++) {
        weir_buf_put(&s->file, "\\", text.data[i] == '"' || text.data[i] == '\n');
        weir_buf_put_u8(&s->file, text.data[i] == '\n' ? 'n' : text.data[i]);
    }
    weir_buf_put(&s->file, "\"", is_quoted);
}

/* Each record also has the amount within a ROW within an ARRAY. */
static void save_json(struct saving *s)
{
    struct weir_buf cell = {0};
    bool is_array = below(s, 2) == 0;
    const char *gap = below(s, 2) == 0 ? "" : s->line_end;
    const char *between = one_of(s, LIST("", s->line_end, s->line_end));
    weir_buf_put_str(&s->file, is_array ? "[" : "");
    for (uint32_t row = 0; row < s->nrows; row++) {
        weir_buf_put_fmt(&s->file, "%s{%s", is_array && row > 0 ? "," : "", gap);
        for (uint32_t i = 0; i < KINDS; i++) {
            if (row > 0 && below(s, 8) == 0) {
                weir_buf_put_str(&s->rows, "NULL|");
                continue;
            }
            make_value(s, s->order[i], row, &cell);
            weir_buf_put_u8(&s->rows, '|');
            weir_buf_put_fmt(&s->file, "\"%s\":%s", names[s->order[i]], s->pads ? " " : "");
            put_json_value(s, s->order[i], weir_buf_slice(&cell));
            weir_buf_put_fmt(&s->file, ",%s", gap);
        }
        weir_buf_put_str(&s->rows, "[(");
        make_value(s, AMOUNT, row, &cell);
        weir_buf_put_str(&s->rows, ")];");
        weir_buf_put_fmt(&s->file, "\"parts\":[{\"x\":%.*s}]%s}%s", WEIR_SLICE_ARG(cell), gap, between);
    }
    weir_buf_put_str(&s->file, is_array ? "]" : "");
    weir_buf_fini(&cell);
}

static void encode(const struct saving *s, struct weir_buf *out)
{
    static const char *const marks[ENCODINGS] = {"", "\xef\xbb\xbf", "\xff\xfe", "\xfe\xff", ""};
    weir_buf_put_str(out, marks[s->encoding]);
    for (size_t at = 0, len = 0; at < s->file.len; at += len) {
        uint32_t code = 0;
        len = weir_text_decode(weir_slice(s->file.data + at, s->file.len - at), &code);
        if (s->encoding <= UTF8_WITH_MARK) {
            weir_buf_put(out, s->file.data + at, len);
        } else {
            weir_buf_put(out, "", s->encoding == UTF16_BE);
            weir_buf_put_u8(out, (uint8_t)code);
            weir_buf_put(out, "", s->encoding == UTF16_LE);
        }
    }
}

static void choose_form(struct saving *s, uint64_t seed, bool is_json)
{
    weir_rand_init(&s->rand, seed);
    for (uint32_t i = 0; i < KINDS; i++) {
        uint32_t other = below(s, i + 1);
        s->order[i] = s->order[other];
        s->order[other] = (enum kind)i;
    }
    s->nrows = seed % 25 < 2 ? 6000 : 2 + below(s, 12); /* several batches and chunks */
    s->line_end = one_of(s, LIST("\n", "\r\n", "\r"));
    s->missing = one_of(s, LIST("", "NA", "#N/A", "-"));
    s->point = is_json ? "." : one_of(s, LIST(".", ","));
    s->thousands = is_json ? "" : one_of(s, LIST("", s->point[0] == '.' ? "," : ".", "\xc2\xa0", "'"));
    s->dates = is_json ? ISO : (enum dates)below(s, DATE_FORMS);
    s->encoding = (enum encoding)below(s, is_json ? LATIN : ENCODINGS);
    s->delimiter = ",;\t|"[below(s, 4)];
    s->quotes_all = below(s, 4) == 0;
    s->pads = below(s, 4) == 0;
    s->ends_with_delimiter = below(s, 4) == 0;
}

START_TEST(saved_tables_are_read_back)
{
    bool is_json = _i % 3 == 0;
    struct saving s = {0};
    struct weir_buf bytes = {0};
    struct weir_buf columns = {0};
    choose_form(&s, (uint64_t)_i, is_json);
    (is_json ? save_json : save_csv)(&s);
    encode(&s, &bytes);
    for (uint32_t i = 0; i < KINDS; i++) {
        weir_buf_put_fmt(&columns, "%s%s %s", i > 0 ? ", " : "", names[s.order[i]], types[s.order[i]]);
    }
    weir_buf_put_str(&columns, is_json ? ", parts ARRAY<ROW<`x` DECIMAL(18, 2)>>: " : "");
    char *outcome = run(&(struct trial){.format = is_json ? "json" : "csv",
                                        .file = weir_buf_slice(&bytes),
                                        .sample_bytes = 8000 + below(&s, 999),
                                        .piece_bytes = (size_t)below(&s, 2) * (1 + below(&s, 300))});
    size_t len = strlen(outcome);
    ck_assert_msg(len > columns.len + s.rows.len - 1 && memcmp(outcome, columns.data, columns.len) == 0 &&
                      memcmp(outcome + len - s.rows.len, s.rows.data, s.rows.len) == 0 &&
                      memcmp(outcome + len - s.rows.len - 2, ": ", 2) == 0,
                  "%.700s\n...%s\nexpected %.*s", outcome, outcome + (len > 300 ? len - 300 : 0), s.rows.len < 400 ? (int)s.rows.len : 400,
                  s.rows.data);
    weir_free(outcome);
    weir_buf_fini(&columns);
    weir_buf_fini(&bytes);
    weir_buf_fini(&s.file);
    weir_buf_fini(&s.rows);
}
END_TEST

/* The oracle is the description from one sample that holds every row. */
START_TEST(a_scan_finds_the_types_of_the_whole_file)
{
    const char *const *kinds[] = {
        LIST("7", "-12", "05", "1.5", "2.25", "1e-9", "1e-1", "NA", "nan", "12345678901234567890", "0.1234567890123456",
             "9.999999999999999", "x"),
        LIST("2026-01-02", "2026-02-30", "2026-01-02 03:04:05.1000", "2026-01-02 03:04:05.1001", "2026-01-02T03:04:05Z", "NULL"),
        LIST("13/02/2026", "01/02/2026", "31/02/2026", "-"),
        LIST("10:11:12", "25:11:12", "true", "\\N"),
    };
    struct saving s = {0};
    weir_rand_init(&s.rand, (uint64_t)_i);
    weir_buf_put_str(&s.file, "n,a,b,c,d\n1,,,13/02/2026,\n");
    struct trial trial = {.format = "csv", .sample_bytes = s.file.len, .piece_bytes = 1 + below(&s, 50)};
    for (uint32_t row = 0; row < 20; row++) {
        weir_buf_put_str(&s.file, "1");
        for (size_t k = 0; k < sizeof(kinds) / sizeof(kinds[0]); k++) {
            weir_buf_put_fmt(&s.file, ",%s", below(&s, 7) == 0 ? one_of(&s, kinds[k]) : "");
        }
        weir_buf_put_u8(&s.file, '\n');
    }
    trial.file = weir_buf_slice(&s.file);
    char *scanned = run(&trial);
    char *whole = run(&(struct trial){.format = "csv", .file = trial.file});
    ck_assert_msg(strncmp(scanned, whole, strcspn(whole, "[:") - 1) == 0, "%s\n%s", scanned, whole);
    ck_assert_pstr_eq(strstr(scanned, ": 1|"), strstr(whole, ": 1|"));
    weir_free(scanned);
    weir_free(whole);
    weir_buf_fini(&s.file);
}
END_TEST

/* (LINES-3) */
START_TEST(a_header_outlasts_restarts)
{
    struct weir_buf file = {0};
    struct weir_buf rows = {0};
    weir_buf_put_str(&file, "b,x,a\n");
    for (uint32_t i = 0; i < 3 * WEIR_BATCH_ROWS_MAX; i++) {
        weir_buf_put_fmt(&file, "%u,y,-%u\n", i, i + 1);
        weir_buf_put_fmt(&rows, "-%u|%u;", i + 1, i);
    }
    char *outcome = run(
        &(struct trial){.format = "csv", .options = LIST(BY_NAME), .columns = LIST("a", "INT", "b", "INT"), .file = weir_buf_slice(&file)});
    ck_assert(weir_slice_eq_str(weir_buf_slice(&rows), outcome));
    weir_free(outcome);
    weir_buf_fini(&file);
    weir_buf_fini(&rows);
}
END_TEST

START_TEST(only_lines_of_json_are_cut_into_ranges)
{
    struct weir_option option = {.key = "json.multi-line", .value = "true"};
    struct weir_table_spec table = {.connector = "filesystem", .format = "json", .options = &option};
    ck_assert(!weir_format_needs_whole_files(&table));
    table.noptions = 1;
    ck_assert(weir_format_needs_whole_files(&table));
}
END_TEST

START_TEST(the_samples_of_a_folder_are_merged_by_name)
{
    const struct weir_file_sample samples[] = {{"a", weir_slice_str("n,x\n1,2\n"), true}, {"b", weir_slice_str("x,n\n2.25,3\n"), true}};
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_description found;
    struct weir_error err;
    ck_assert_int_eq(
        weir_describe(&(struct weir_table_spec){.connector = "filesystem", .format = "csv"}, samples, 2, NULL, arena, &found, &err),
        WEIR_OK);
    ck_assert_int_eq(found.fields[0].type.id, WEIR_TYPE_BIGINT);
    ck_assert_int_eq(found.fields[1].type.scale, 2);
    weir_arena_destroy(arena);
}
END_TEST

Suite *saved_files_suite(void);
Suite *saved_files_suite(void)
{
    Suite *suite = suite_create("saved_files");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, examples_are_read_or_explained, 0, sizeof(examples) / sizeof(examples[0]));
    tcase_add_loop_test(tc, saved_tables_are_read_back, 0, SEEDS);
    tcase_add_loop_test(tc, a_scan_finds_the_types_of_the_whole_file, 0, SEEDS);
    tcase_add_test(tc, a_header_outlasts_restarts);
    tcase_add_test(tc, only_lines_of_json_are_cut_into_ranges);
    tcase_add_test(tc, the_samples_of_a_folder_are_merged_by_name);
    suite_add_tcase(suite, tc);
    return suite;
}
