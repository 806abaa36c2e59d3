#include "common/base/code_switch.h"

#include <check.h>

START_TEST(code_is_off_until_the_daemon_knows_its_callers)
{
    struct weir_config *config = weir_config_create();
    struct weir_error err;
    ck_assert_int_eq(weir_config_check_code(config, &err), WEIR_REFUSED);
    ck_assert_int_eq(weir_config_check_code_guards(config, true, &err), WEIR_OK);

    ck_assert_int_eq(weir_config_set_pair(config, "functions.code=ON", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_set_pair(config, "security.insecure=true", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code(config, &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, false, &err), WEIR_INVALID);

    ck_assert_int_eq(weir_config_set_pair(config, "security.ssl.internal.enabled=true", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, false, &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, true, &err), WEIR_INVALID);

    ck_assert_int_eq(weir_config_set_pair(config, "rest.tokens.file=/etc/weir/tokens", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, true, &err), WEIR_OK);

    ck_assert_int_eq(weir_config_set_pair(config, "rest.trusted-proxy.addresses=10.127.0.1, fd00::1", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, true, &err), WEIR_OK);
    ck_assert_int_eq(weir_config_set_pair(config, "rest.trusted-proxy.addresses=10.0.0.1, 127.0.0.2", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, true, &err), WEIR_INVALID);
    weir_config_destroy(config);
}
END_TEST

START_TEST(open_code_needs_no_guards_but_does_not_open_the_ports)
{
    struct weir_config *config = weir_config_create();
    struct weir_error err;
    ck_assert_int_eq(weir_config_set_pair(config, "functions.code=open", &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check(config, &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code(config, &err), WEIR_OK);
    ck_assert_int_eq(weir_config_check_code_guards(config, true, &err), WEIR_OK);
    ck_assert(!weir_config_bool(config, WEIR_CFG_INSECURE));
    weir_config_destroy(config);
}
END_TEST

Suite *code_switch_suite(void);
Suite *code_switch_suite(void)
{
    Suite *suite = suite_create("code_switch");
    TCase *tc = tcase_create("code_switch");
    tcase_add_test(tc, code_is_off_until_the_daemon_knows_its_callers);
    tcase_add_test(tc, open_code_needs_no_guards_but_does_not_open_the_ports);
    suite_add_tcase(suite, tc);
    return suite;
}
