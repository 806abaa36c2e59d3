#include "taskmanager/connectors/kafka/kafka_token.h"

#include <check.h>

#define JWT "e30.eyJleHAiOjEwNjAsInMiOiI_Pz8-Pj4ifQ.c2ln" /* {"exp":1060,"s":"???>>>"} */

enum { NOW_MS = 1000000 };

static const struct {
    unsigned status;
    const char *body;
    enum weir_rc rc;
    int64_t life_ms;
} answers[] = {
    {200, "{\"access_token\":\"opaque\",\"expires_in\":90}", WEIR_OK, 90000},
    {200, "{\"access_token\":\"opaque\",\"expires_in\":\"90\"}", WEIR_OK, 90000},
    {200, "{\"access_token\":\"opaque\"}", WEIR_OK, 300000},
    {200, "{\"access_token\":\"opaque\",\"expires_in\":1e300}", WEIR_OK, 86400000},
    {200, "{\"access_token\":\"" JWT "\"}", WEIR_OK, 60000},
    {200, "{\"access_token\":\"" JWT "\",\"expires_in\":90}", WEIR_OK, 60000},
    {200, "{\"access_token\":\"" JWT "\",\"expires_in\":30}", WEIR_OK, 30000},
    {200, "{\"access_token\":\"e30.eyJleHAiOjF9.\",\"expires_in\":30}", WEIR_OK, 30000}, /* {"exp":1} */
    {200, "{\"access_token\":\"hunter2\\u0001\"}", WEIR_EXTERNAL, 0},
    {200, "{\"access_token\":\"\"}", WEIR_EXTERNAL, 0},
    {200, "<html>hunter2", WEIR_EXTERNAL, 0},
    {200, "", WEIR_EXTERNAL, 0},
    {401, "{\"error\":\"invalid_client\",\"error_description\":\"hunter2\"}", WEIR_REFUSED, 0},
    {400, "{\"error\":\"hunter2\"}", WEIR_REFUSED, 0},
    {302, "", WEIR_REFUSED, 0},
    {429, "", WEIR_EXTERNAL, 0},
    {503, "{\"access_token\":\"opaque\"}", WEIR_EXTERNAL, 0},
};

START_TEST(answers_are_judged_and_never_repeated)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_kafka_token token = {.expires_ms = NOW_MS};
    struct weir_error err = {0};
    ck_assert_int_eq(weir__kafka_token_read(answers[_i].status, weir_slice_str(answers[_i].body), NOW_MS, arena, &token, &err), answers[_i].rc);
    ck_assert_int_eq(token.expires_ms - NOW_MS, answers[_i].life_ms);
    ck_assert(answers[_i].rc != WEIR_OK || strstr(answers[_i].body, token.text) == answers[_i].body + strlen("{\"access_token\":\""));
    ck_assert_ptr_null(strstr(err.text, "hunter2"));
    weir_arena_destroy(arena);
}
END_TEST

Suite *kafka_token_suite(void);
Suite *kafka_token_suite(void)
{
    Suite *suite = suite_create("kafka_token");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, answers_are_judged_and_never_repeated, 0, sizeof(answers) / sizeof(answers[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
