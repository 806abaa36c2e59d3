#include "jobmanager/release/release_text.h"

#include "common/base/secret_names.h"
#include "common/catalog/connector_desc.h"
#include "common/catalog/password.h"
#include "common/sql/sql_problems.h"

#include <check.h>

#define H WEIR_RELEASE_HIDDEN

struct example {
    const char *text, *shown; /* shown: NULL if it is the text */
};

static const struct example scripts[] = {
    {"WITH ('password' = 'a''b', 'username' = 'c')", "WITH ('password' = '" H "', 'username' = 'c')"},
    {"'http.sink.header.X-Key' -- it's ours\n = /* x */ 'k'", "'http.sink.header.X-Key' -- it's ours\n = /* x */ '" H "'"},
    {"-- it's gone: 'Password'='old'\nSELECT 1", "-- it's gone: 'Password'='" H "'\nSELECT 1"},
    {"t /*+ OPTIONS(`scan.header.a` = `b`) */", "t /*+ OPTIONS(`scan.header.a` = `" H "`) */"},
    {"'scan.token' = U&'\\0041'", "'scan.token' = U&'" H "'"},
    {"'url' = 'https://me:pw@host/a?x=1&api_key=k&y=2'", "'url' = 'https://me:" H "@host/a?x=1&api_key=" H "&y=2'"},
    {"'url' = 'https://tok@host:80/a@b'", "'url' = 'https://" H "@host:80/a@b'"},
    {"set fs.oss.accessKeySecret=a b;SET x.token = 'c;d'; SET y = e; SET z.password =", "set fs.oss.accessKeySecret=" H ";SET x.token = '" H "'; SET y = e; SET z.password ="},
    {"-- pg://me:a#b@db/x?pwd=c#d&token=e{f}g", "-- pg://me:" H "@db/x?pwd=" H "&token=" H},
    {"'password' = 'never closed", "'password' = '" H},
    {"'password' = '${file:/run/pw}', 'scan.header.Authorization' = 'Bearer ${env:T}'", NULL},
    {"'url' = 'amqp://me:${file:/run/pw}@host?token=${env:T}&key={{id}}'", NULL},
    {"'http.sink.header.Content-Type' = 'text/plain', 'protobuf.header.schema-id' = '7', 'csv.skip-header' = 'true'", NULL},
    {"SELECT token FROM t WHERE `password` = 'x' AND m['token'] = 'y' AND 'password'", NULL},
};

static const struct example job_files[] = {
    {"tables:\n  t:\n    columns: {token: STRING}\n    with: {ä: ö, password: a b, url: x}\n",
     "tables:\n  t:\n    columns: {token: STRING}\n    with: {ä: ö, password: " H ", url: x}\n"},
    {"tables:\r\n  t:\r\n    with:\r\n      scan.header:\r\n        A: \"x\\\"y\"\r\n        B: 'it''s'\r\n",
     "tables:\r\n  t:\r\n    with:\r\n      scan.header:\r\n        A: \"" H "\"\r\n        B: '" H "'\r\n"},
    {"tables:\n  t:\n    with:\n      ssl.key.pem: |\n        ab\n        cd\n      token:\n        one\n        two # c\n      x: y\n",
     "tables:\n  t:\n    with:\n      ssl.key.pem: " H "\n      token:\n        " H " # c\n      x: y\n"},
    {"job: a # password: old\ntoken: b\n", "job: a # password: " H "\ntoken: b\n"},
    {"tables: {t: {with: {password: '${env:P}', url: 'http://h/?sig=1'}}}", "tables: {t: {with: {password: '${env:P}', url: 'http://h/?sig=" H "'}}}"},
    {"tables: {t: {with: {password: x", ""},
};

static void check(struct example example, enum weir_release_language language)
{
    struct weir_arena *arena = weir_arena_create(0);
    ck_assert_str_eq(weir_release_text_hide(weir_slice_str(example.text), language, arena), example.shown != NULL ? example.shown : example.text);
    weir_arena_destroy(arena);
}

START_TEST(secrets_of_scripts_are_hidden_and_nothing_else)
{
    check(scripts[_i], WEIR_RELEASE_SQL);
}
END_TEST

START_TEST(secrets_of_job_files_are_hidden_and_nothing_else)
{
    check(job_files[_i], WEIR_RELEASE_YAML);
}
END_TEST

START_TEST(every_option_that_a_connector_calls_secret_is_one)
{
    uint32_t count = 0;
    for (uint32_t i = 0; weir_option_desc_at(i) != NULL; i++) {
        const struct weir_option_desc *option = weir_option_desc_at(i);
        count += option->type == WEIR_OPTION_SECRET;
        ck_assert_msg(option->type != WEIR_OPTION_SECRET || weir_secret_name_is(weir_slice_str(option->name), WEIR_NAME_HIDDEN),
                      "%s", option->name);
        struct weir_password password = {0};
        bool is_password = weir_password_next(option->name, "x", &password) && password.suspicion == 0;
        ck_assert_msg(is_password == (option->type == WEIR_OPTION_SECRET), "%s", option->name);
    }
    ck_assert_uint_gt(count, 5);
}
END_TEST

START_TEST(edits_replace_the_values_at_their_places)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_option sql[] = {{.value = "it's", .pos = {3, 15, 10}}, {.value = "2", .pos = {5, 5, 2}}};
    struct weir_buf out = {0};
    weir_release_text_put_sql(weir_slice_str("ö = 'a''\r\nb''',\r'k' pä"), (struct weir_expr_pos){.line = 3, .column = 11},
                              (struct weir_secret_edits){sql, 2}, &out);
    ck_assert_str_eq(weir_arena_strndup(arena, out.data, out.len), "ö = 'it''s',\r'k' '2'");
    struct weir_option yaml[] = {{.value = "${env:A}", .pos = {.line = 4, .column = 17}}, {.value = "\"\n", .pos = {.line = 7, .column = 12}}};
    struct weir_slice text = weir_slice_str("tables:\n  t:\n    with:\n      password: |\n        a\n        b\n      url: \"\"\n      uri: x\n");
    ck_assert_str_eq(weir_release_text_hide_job_file(text, (struct weir_secret_edits){yaml, 2}, arena),
                     "tables:\n  t:\n    with:\n      password: '${env:A}'\n      url: \"\\\"\\n\"\n      uri: x\n");
    weir_buf_fini(&out);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_text_that_is_too_long_or_has_a_nul_is_not_kept)
{
    struct weir_arena *arena = weir_arena_create(0);
    char *text = memset(weir_arena_alloc(arena, WEIR_RELEASE_TEXT_BYTES_MAX + 1), 'a', WEIR_RELEASE_TEXT_BYTES_MAX + 1);
    ck_assert_uint_eq(strlen(weir_release_text_hide(weir_slice(text, WEIR_RELEASE_TEXT_BYTES_MAX), WEIR_RELEASE_SQL, arena)),
                      WEIR_RELEASE_TEXT_BYTES_MAX);
    ck_assert_str_eq(weir_release_text_hide(weir_slice(text, WEIR_RELEASE_TEXT_BYTES_MAX + 1), WEIR_RELEASE_SQL, arena), "");
    ck_assert_str_eq(weir_release_text_hide(weir_slice("abc\0d", 5), WEIR_RELEASE_SQL, arena), "");
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_file_of_nothing_but_a_byte_order_mark_is_empty)
{
    static const char *const marks[] = {"\xff\xfe", "\xfe\xff", "\xef\xbb\xbf"};
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        check((struct example){marks[i], ""}, WEIR_RELEASE_SQL);
        check((struct example){marks[i], ""}, WEIR_RELEASE_YAML);
    }
}
END_TEST

START_TEST(every_secret_name_is_hidden_in_options_hints_and_comments)
{
    const char *const names[] = {
#define WEIR_SECRET_NAME(ending, flags) #flags[0] == 'I' ? NULL : "s3." ending, /* not those that are only IN_ some places */
#include "common/base/secret_names.def"
#undef WEIR_SECRET_NAME
        "S3.Secret-Access-Key", "properties.basic.auth.user.info", "http.header.X-Anything"};
    static const struct {
        enum weir_release_language language;
        const char *before, *after;
    } places[] = {
        {WEIR_RELEASE_SQL, "CREATE TABLE t (a INT) WITH ('", "' = 'hunter2')"},
        {WEIR_RELEASE_SQL, "SELECT * FROM t /*+ OPTIONS('", "' = 'hunter2') */"},
        {WEIR_RELEASE_SQL, "-- '", "' = 'hunter2',\nSELECT 1"},
        {WEIR_RELEASE_SQL, "/* '", "' = 'hunter2' */ SELECT 1"},
        {WEIR_RELEASE_YAML, "tables:\n  t:\n    with:\n      ", ": hunter2\n"},
        {WEIR_RELEASE_YAML, "job: a\n# ", ": hunter2\n"},
    };
    struct weir_arena *texts = weir_arena_create(0);
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        for (size_t k = 0; names[i] != NULL && k < sizeof(places) / sizeof(places[0]); k++) {
            struct weir_slice text = weir_slice_str(weir_arena_fmt(texts, "%s%s%s", places[k].before, names[i], places[k].after));
            const char *kept = weir_release_text_hide(text, places[k].language, texts);
            ck_assert_msg(strstr(kept, "hunter2") == NULL && strstr(kept, WEIR_RELEASE_HIDDEN) != NULL, "%s", kept);
            ck_assert_msg(places[k].language != WEIR_RELEASE_SQL || weir_sql_may_have_secret(text), "%s", kept);
        }
    }
    ck_assert_str_eq(weir_password_blank("s3.secret-access-key", "x", texts), "*");
    ck_assert_str_eq(weir_password_blank("http.header.Cookie", "x", texts), "*");
    ck_assert_str_eq(weir_password_blank("http.header.Page-Token", "x", texts), "x");
    ck_assert_str_eq(weir_password_blank("ssl.key.pem", "x", texts), "x");
    weir_arena_destroy(texts);
}
END_TEST

Suite *release_text_suite(void);

Suite *release_text_suite(void)
{
    Suite *suite = suite_create("release_text");
    TCase *tcase = tcase_create("release_text");
    tcase_add_loop_test(tcase, secrets_of_scripts_are_hidden_and_nothing_else, 0, sizeof(scripts) / sizeof(scripts[0]));
    tcase_add_loop_test(tcase, secrets_of_job_files_are_hidden_and_nothing_else, 0, sizeof(job_files) / sizeof(job_files[0]));
    tcase_add_test(tcase, every_option_that_a_connector_calls_secret_is_one);
    tcase_add_test(tcase, edits_replace_the_values_at_their_places);
    tcase_add_test(tcase, a_text_that_is_too_long_or_has_a_nul_is_not_kept);
    tcase_add_test(tcase, a_file_of_nothing_but_a_byte_order_mark_is_empty);
    tcase_add_test(tcase, every_secret_name_is_hidden_in_options_hints_and_comments);
    suite_add_tcase(suite, tcase);
    return suite;
}
