#include "taskmanager/connectors/cdc/my_events.h"

#include "common/expr/scan.h"
#include "taskmanager/connectors/cdc/my_changes.h"
#include "taskmanager/connectors/cdc/my_json.h"
#include "taskmanager/connectors/cdc/my_scalar.h"
#include "taskmanager/connectors/cdc/my_statement.h"

#include <check.h>
#include <inttypes.h>

static const struct {
    bool is_mariadb;
    const char *hex;
} samples[] = {
#define SAMPLE(is_mariadb, hex) {is_mariadb, hex},
#include "taskmanager/connectors/cdc/my_samples.def"
#undef SAMPLE
};

#define UUID "eefaaf71-036c-11f2-944a-02fc00000001"
#define ROW "4294967295|2155|-128|-1234567890.0000000012|-838:59:58.01|2038-01-19 03:14:07.999|a,ü|é🚗|A\\0|"
#define OLD_ROW ROW "{\"a\": [1, 2.5, \"some text that is long enough\"], \"b c\": null}|"
#define NEW_ROW ROW "{\"a\": [1, \"some text that is long enough\"], \"b c\": true}|"
#define TEN_AB "abababababababababab"

/* The values are those that a SELECT gave. */
static const char *const transcripts[] = {
    UUID ":tag:1 BEGIN; +" OLD_ROW " commit\n" UUID ":2 BEGIN; -" OLD_ROW " +" NEW_ROW " commit\n" UUID ":3 XA START X'78',X'',1; -" NEW_ROW
         " XA END X'78',X'',1; prepare\n" UUID ":4 XA ROLLBACK X'78',X'',1; of the prepared ",
    "0-21501-2 +1|NULL|" TEN_AB TEN_AB TEN_AB TEN_AB TEN_AB TEN_AB
    "|123e4567-e89b-12d3-a456-426655440000|1:0:2::ffff|0000-00-00 00:00:00.000000| commit\n0-21501-3 TRUNCATE TABLE t; ",
};

static struct weir_slice from_hex(const char *hex, struct weir_arena *arena)
{
    struct weir_slice text = weir_slice_str(hex);
    uint8_t *bytes = weir_arena_alloc(arena, text.len / 2 + 1);
    for (size_t i = 0; text.len > 0; i++) {
        bytes[i] = (uint8_t)weir__scan_hex(&text, 2);
    }
    return weir_slice(bytes, strlen(hex) / 2);
}

struct transcriber {
    bool is_mariadb;
    struct weir_arena *arena;
    struct weir_my_table table;
    struct weir_my_change change;
    uint64_t prepared;
    struct weir_buf text;
};

static void put_row(struct transcriber *to, const char *sign, const struct weir_cdc_cell *cells)
{
    weir_buf_put_str(&to->text, cells != NULL ? sign : "");
    for (uint32_t i = 0; cells != NULL && i < to->table.ncolumns; i++) {
        if (cells[i].form == WEIR_CDC_INTEGER) {
            weir_buf_put_fmt(&to->text, "%" PRId64, cells[i].number);
        }
        for (size_t at = 0; cells[i].form == WEIR_CDC_TEXT && at < cells[i].text.len; at++) {
            weir_buf_put_slice(&to->text, cells[i].text.data[at] == 0 ? weir_slice_str("\\0") : weir_slice(cells[i].text.data + at, 1));
        }
        weir_buf_put_str(&to->text, cells[i].form == WEIR_CDC_NULL ? "NULL|" : "|");
    }
    weir_buf_put_str(&to->text, cells != NULL ? " " : "");
}

static void take_table(struct transcriber *to, struct weir_slice description)
{
    static const struct weir_my_charset binary = {.encoding = WEIR_MY_BINARY}, utf8 = {.encoding = WEIR_MY_UTF8},
                                        utf16 = {.encoding = WEIR_MY_UTF16};
    struct weir_error err;
    ck_assert_int_eq(weir__my_table_open(weir_arena_slice(to->arena, description), to->arena, &to->table, &err), WEIR_OK);
    ck_assert_int_eq(weir__my_table_read_columns(&to->table, to->is_mariadb, to->arena, &err), WEIR_OK);
    for (struct weir_my_column *column = to->table.columns; column < to->table.columns + to->table.ncolumns; column++) {
        column->is_read = true;
        column->charset = column->collation == 63 ? &binary : column->collation == 54 ? &utf16 : &utf8;
        column->guise = strcmp(column->name, "u") == 0   ? WEIR_MY_AS_UUID
                        : strcmp(column->name, "a") == 0 ? WEIR_MY_AS_ADDRESS
                                                         : WEIR_MY_AS_IT_IS;
    }
}

static void transcribe(struct transcriber *to, struct weir_my_event *event)
{
    struct weir_error err;
    if (event->kind == WEIR_MY_EVENT_GTID) {
        weir__my_gtids_put_text(&(struct weir_my_gtids){to->is_mariadb, &event->gtid, 1, 1}, &to->text);
        weir_buf_put_u8(&to->text, ' ');
        ck_assert_int_gt(event->time_us, 1700000000000000);
        ck_assert_int_lt(event->time_us, 1900000000000000);
    } else if (event->kind == WEIR_MY_EVENT_STATEMENT) {
        struct weir_my_statement statement = weir__my_statement_read(event->sql, event->database);
        bool decides = statement.kind == WEIR_MY_XA_ROLLBACK && weir__my_xid(statement.rest) == to->prepared;
        weir_buf_put_fmt(&to->text, "%.*s; %s", WEIR_SLICE_ARG(event->sql), decides ? "of the prepared " : "");
    } else if (event->kind == WEIR_MY_EVENT_TABLE) {
        take_table(to, event->table);
    } else if (event->kind == WEIR_MY_EVENT_COMMIT || event->kind == WEIR_MY_EVENT_PREPARE) {
        weir_buf_put_str(&to->text, event->kind == WEIR_MY_EVENT_COMMIT ? "commit\n" : "prepare\n");
        to->prepared = event->xid;
    }
    while (event->rows.bytes.len > 0) {
        ck_assert_int_eq(weir__my_change_take(&to->change, &to->table, &event->rows, &err), WEIR_OK);
        put_row(to, "-", to->change.before);
        put_row(to, "+", to->change.after);
    }
}

START_TEST(a_real_log_gives_what_a_select_gave)
{
    struct transcriber to = {.is_mariadb = samples[_i].is_mariadb, .arena = weir_arena_create(0)};
    struct weir_my_events events = {.bytes_max = 4096};
    struct weir_my_event event;
    struct weir_error err = {0};
    for (struct weir_slice rest = from_hex(samples[_i].hex, to.arena); rest.len > 0 || events.is_in_payload;) {
        enum weir_rc rc = events.is_in_payload
                              ? weir__my_events_unpack(&events, &event, &err)
                              : weir__my_events_decode(&events, weir__scan_bytes(&rest, weir_le_get_u32(rest.data + 9)), &event, &err);
        ck_assert_msg(rc == WEIR_OK, "%s", err.text);
        transcribe(&to, &event);
    }
    weir_buf_put_u8(&to.text, 0);
    ck_assert_str_eq((const char *)to.text.data, transcripts[_i]);
    weir__my_events_fini(&events);
    weir__my_change_fini(&to.change);
    weir_buf_fini(&to.text);
    weir_arena_destroy(to.arena);
}
END_TEST

START_TEST(an_event_that_is_damaged_or_unknown_is_refused)
{
    uint8_t bytes[27] = {[4] = 16, [9] = sizeof(bytes)};
    struct weir_my_events events = {.has_checksums = true};
    struct weir_my_event event;
    struct weir_error err;
    ck_assert_int_eq(weir__my_events_decode(&events, weir_slice(bytes, sizeof(bytes)), &event, &err), WEIR_CORRUPT);
    events.has_checksums = false;
    ck_assert_int_eq(weir__my_events_decode(&events, weir_slice(bytes, sizeof(bytes)), &event, &err), WEIR_OK);
    ck_assert_int_eq(weir__my_events_decode(&events, weir_slice(bytes, sizeof(bytes) - 1), &event, &err), WEIR_CORRUPT);
    bytes[4] = 99;
    ck_assert_int_eq(weir__my_events_decode(&events, weir_slice(bytes, sizeof(bytes)), &event, &err), WEIR_UNSUPPORTED);
    bytes[17] = 0x80;
    ck_assert_int_eq(weir__my_events_decode(&events, weir_slice(bytes, sizeof(bytes)), &event, &err), WEIR_OK);
    ck_assert_int_eq(event.kind, WEIR_MY_EVENT_NOTHING);
}
END_TEST

START_TEST(doubles_have_the_text_of_the_server)
{
    static const struct {
        double number;
        const char *text;
    } cases[] = {{1e15, "1e15"},   {1e14, "100000000000000"}, {1e-15, "0.000000000000001"},
                 {1e-16, "1e-16"}, {4.9e-324, "5e-324"},      {1234567890123456.5, "1234567890123456.5"},
                 {-0.5, "-0.5"},   {1e-323, "1e-323"},        {1234567890123456, "1.234567890123456e15"}};
    struct weir_buf text = {0};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        weir_buf_clear(&text);
        ck_assert(weir__my_put_double(&text, cases[i].number));
        weir_buf_put_u8(&text, 0);
        ck_assert_str_eq((const char *)text.data, cases[i].text);
    }
    weir_buf_fini(&text);
}
END_TEST

START_TEST(a_document_that_holds_itself_or_a_change_that_does_not_fit_is_refused)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf text = {0};
    struct weir_slice one = from_hex("0201000700050100", arena);
    ck_assert(weir__my_json_put(&text, one, from_hex("0104245b305d020401", arena), arena));
    ck_assert(weir_slice_eq_str(weir_buf_slice(&text), "[true, 1]"));
    ck_assert(!weir__my_json_put(&text, one, from_hex("0204245b315d", arena), arena));
    ck_assert(!weir__my_json_put(&text, from_hex("0202000a00020000020000", arena), weir_slice(NULL, 0), arena));
    weir_buf_fini(&text);
    weir_arena_destroy(arena);
}
END_TEST

Suite *my_events_suite(void);

Suite *my_events_suite(void)
{
    Suite *suite = suite_create("my_events");
    TCase *tcase = tcase_create("my_events");
    tcase_add_loop_test(tcase, a_real_log_gives_what_a_select_gave, 0, sizeof(samples) / sizeof(samples[0]));
    tcase_add_test(tcase, an_event_that_is_damaged_or_unknown_is_refused);
    tcase_add_test(tcase, doubles_have_the_text_of_the_server);
    tcase_add_test(tcase, a_document_that_holds_itself_or_a_change_that_does_not_fit_is_refused);
    suite_add_tcase(suite, tcase);
    return suite;
}
