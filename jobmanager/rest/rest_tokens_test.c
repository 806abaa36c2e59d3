#include "jobmanager/rest/rest_tokens.h"

#include <check.h>

/* SHA-256 of "abc", from FIPS 180. */
#define ABC "sha256:ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"

static void set_file(struct weir_rest_tokens *tokens, const char *text)
{
    struct weir_token_file file;
    weir_token_file_parse(weir_slice_str(text), &file);
    weir_rest_tokens_set_take(tokens, &file);
}

static struct weir_rest_tokens *tokens_create(const char *proxies, const char *text)
{
    struct weir_error err;
    struct weir_rest_tokens *tokens = NULL;
    ck_assert_int_eq(weir_rest_tokens_create(proxies, &tokens, &err), WEIR_OK);
    set_file(tokens, text);
    return tokens;
}

/* From 10.0.0.host. */
static struct weir_rest_verdict ask(struct weir_rest_tokens *tokens, uint8_t host, struct weir_rest_claim claim, int64_t now_ms)
{
    struct weir_rest_verdict verdict;
    claim.peer = (struct weir_http_peer){.bytes = {[10] = 0xff, [11] = 0xff, [12] = 10, [15] = host}};
    weir_rest_tokens_judge(tokens, &claim, now_ms, &verdict);
    return verdict;
}

static void check_user(struct weir_rest_verdict verdict, const char *user)
{
    ck_assert_str_eq(verdict.user, user);
}

static const struct weir_rest_claim right = {.authorization = "bearer abc"}, wrong = {.authorization = "Bearer abd"};

START_TEST(wrong_tokens_stop_their_address_for_the_minute)
{
    struct weir_rest_tokens *tokens = tokens_create("", "anna viewer " ABC);
    check_user(ask(tokens, 2, right, 1000), "anna");
    for (int i = 0; i < 10; i++) {
        ck_assert_uint_eq(ask(tokens, 1, (struct weir_rest_claim){0}, 1000).status, 401); /* no token is no wrong one */
        ck_assert_uint_eq(ask(tokens, 1, wrong, 1000).status, 401);
        ck_assert_uint_eq(ask(tokens, 2, wrong, 1000).status, 401);
    }
    ck_assert_uint_eq(ask(tokens, 1, wrong, 31000).retry_after_s, 30);
    ck_assert_uint_eq(ask(tokens, 1, right, 60999).status, 429); /* a guess that is right looks like the others */
    set_file(tokens, "ben viewer -\nanna viewer " ABC);
    ck_assert_uint_eq(ask(tokens, 2, right, 60999).status, 0);
    ck_assert_uint_eq(ask(tokens, 3, right, 60999).status, 0);
    ck_assert_uint_eq(ask(tokens, 1, right, 61000).status, 0);
    weir_rest_tokens_destroy(tokens);
}
END_TEST

START_TEST(a_name_has_fifty_requests_a_second)
{
    struct weir_rest_tokens *tokens = tokens_create("", "anna viewer " ABC);
    for (int64_t now_ms = 1000; now_ms <= 3000; now_ms += 1000) {
        int served = 0;
        for (int i = 0; i < 400; i++) {
            served += ask(tokens, 1, right, now_ms).status == 0;
        }
        ck_assert_int_eq(served, now_ms == 1000 ? 250 : 50);
    }
    ck_assert_uint_eq(ask(tokens, 1, right, 3000).retry_after_s, 1);
    ck_assert_uint_eq(ask(tokens, 1, (struct weir_rest_claim){.authorization = "Bearer abc", .is_paced = true}, 3000).status, 0);
    weir_rest_tokens_destroy(tokens);
}
END_TEST

START_TEST(only_the_proxy_names_users)
{
    const struct weir_rest_claim anna = {.proxy_user = "anna"}, ben = {.proxy_user = "ben"};
    struct weir_rest_tokens *tokens = tokens_create("10.0.0.1, 10.0.0.64/27,::1", "anna operator -");
    for (int host = 0; host < 256; host++) {
        ck_assert_uint_eq(ask(tokens, (uint8_t)host, anna, 1000).status, host == 1 || (host >= 64 && host < 96) ? 0 : 401);
    }
    ck_assert_uint_eq(ask(tokens, 1, ben, 1000).status, 403);
    set_file(tokens, "anna operator -\n* viewer -");
    ck_assert(!ask(tokens, 1, anna, 1000).is_viewer && ask(tokens, 1, ben, 1000).is_viewer);
    check_user(ask(tokens, 1, ben, 1000), "ben");
    ck_assert_uint_eq(ask(tokens, 1, (struct weir_rest_claim){.proxy_user = "*"}, 1000).status, 403);
    set_file(tokens, "ben veiwer -\n* operator -");
    ck_assert_uint_eq(ask(tokens, 1, ben, 1000).status, 403);
    weir_rest_tokens_destroy(tokens);
    static const char *const bad[] = {"proxy.example", "10.0.0.1/", "10.0.0.1/33", "::/129", "10.0.0.1/8x", "10.0.0.1:80"};
    for (size_t i = 0; i < sizeof(bad) / sizeof(bad[0]); i++) {
        struct weir_error err;
        ck_assert_msg(weir_rest_tokens_create(bad[i], &tokens, &err) == WEIR_INVALID, "%s", bad[i]);
    }
}
END_TEST

Suite *rest_tokens_suite(void);
Suite *rest_tokens_suite(void)
{
    Suite *suite = suite_create("rest_tokens");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, wrong_tokens_stop_their_address_for_the_minute);
    tcase_add_test(tc, a_name_has_fifty_requests_a_second);
    tcase_add_test(tc, only_the_proxy_names_users);
    suite_add_tcase(suite, tc);
    return suite;
}
