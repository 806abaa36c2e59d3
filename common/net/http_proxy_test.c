/* tests/integration/connectors/test_aws.py sends requests through a proxy. */
#include "common/net/http_proxy.h"

#include "common/base/mem.h"

#include <check.h>

Suite *http_proxy_suite(void);

static const struct {
    const char *text;
    const char *bypass; /* NULL: it is refused */
} lists[] = {
    {"", ""},
    {"*", "*"},
    {"localhost,127.0.0.0/8,::1", "localhost,127.0.0.0/8,::1"},
    {" *.example.com | db, .other.org,", ".example.com,db,.other.org"},
    {"db:9000", NULL},
    {"localhost|10.*", NULL},
    {"a,*", NULL},
    {"[::1]", NULL},
};

START_TEST(an_entry_matches_or_is_refused)
{
    char *bypass = NULL;
    struct weir_error err;
    ck_assert_int_eq(weir_http_proxy_read_bypass(lists[_i].text, &bypass, &err), lists[_i].bypass != NULL ? WEIR_OK : WEIR_INVALID);
    ck_assert_pstr_eq(bypass, lists[_i].bypass);
    weir_free(bypass);
}
END_TEST

static const struct {
    const char *url, *bypass;
    const char *complaint; /* NULL: a daemon starts */
} settings[] = {
    {"http.proxy.url=", "http.proxy.bypass=db:9000", NULL},
    {"http.proxy.url=http://ann:hunter2@proxy:3128", "http.proxy.bypass=db", NULL},
    {"http.proxy.url=http://proxy:3128", "http.proxy.bypass=db:9000", "http.proxy.bypass has \"db:9000\""},
    {"http.proxy.url=http://ann:a@hunter2@proxy:3128", "http.proxy.bypass=db", "%40 for an @"},
    {"http.proxy.url=hunter2:3128", "http.proxy.bypass=db", "expected http://HOST:PORT"},
};

START_TEST(wrong_settings_are_refused_at_the_start)
{
    struct weir_config *config = weir_config_create();
    struct weir_error err;
    ck_assert_int_eq(weir_config_set_pair(config, settings[_i].url, &err), WEIR_OK);
    ck_assert_int_eq(weir_config_set_pair(config, settings[_i].bypass, &err), WEIR_OK);
    ck_assert_int_eq(weir_http_proxy_check(config, &err), settings[_i].complaint != NULL ? WEIR_INVALID : WEIR_OK);
    if (settings[_i].complaint != NULL) {
        ck_assert_msg(strstr(err.text, settings[_i].complaint) != NULL && strstr(err.text, "hunter2") == NULL, "%s", err.text);
    }
    weir_config_destroy(config);
}
END_TEST

Suite *http_proxy_suite(void)
{
    Suite *suite = suite_create("http_proxy");
    TCase *tcase = tcase_create("http_proxy");
    tcase_add_loop_test(tcase, an_entry_matches_or_is_refused, 0, sizeof(lists) / sizeof(lists[0]));
    tcase_add_loop_test(tcase, wrong_settings_are_refused_at_the_start, 0, sizeof(settings) / sizeof(settings[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
