#include "taskmanager/connectors/cdc/cdc_details.h"

#include <check.h>

#define PLAIN "c 0 0 500 0 01,"
#define ENUM "c 1 77 500 1 02,"
#define GLAD "l 80 77 400 0 676c6164"

static struct weir_cdc_details details_of(const char *text)
{
    struct weir_cdc_details details = {.rest_hash = 1};
    ck_assert(weir__cdc_details_read(&details, weir_slice_str(text)));
    return details;
}

static const struct {
    const char *now;
    bool is_harmless;
} changes[] = {
    {GLAD "," ENUM "c 0 0 500 0 01", true},       /* another order */
    {"c 0 0 600 1 01," ENUM GLAD, true},          /* SET DEFAULT */
    {PLAIN ENUM GLAD ",l 81 77 600 0 73", true},  /* ADD VALUE */
    {"c 0 0 600 0 01," ENUM GLAD, false},         /* a change that was undone */
    {"c 0 0 600 1 03," ENUM GLAD, false},         /* another type, and a default */
    {PLAIN ENUM "l 80 77 600 0 676c6164", false}, /* a label that was renamed, and renamed back */
    {PLAIN ENUM "l 80 77 600 0 73", false},       /* a renamed label */
    {PLAIN ENUM "l 81 77 400 0 676c6164", false}, /* another label with the same text */
    {ENUM GLAD, false},                           /* a dropped column */
};

START_TEST(only_defaults_and_new_labels_are_harmless) /* CDC-14 */
{
    struct weir_cdc_details before = details_of(PLAIN ENUM GLAD), now = details_of(changes[_i].now);
    ck_assert_int_eq(weir__cdc_details_are_harmless(&before, &now), changes[_i].is_harmless);
    ck_assert(!weir__cdc_details_are_harmless(&(struct weir_cdc_details){0}, &now));
    now.rest_hash++;
    ck_assert(!weir__cdc_details_are_harmless(&before, &now));
    weir__cdc_details_fini(&before);
    weir__cdc_details_fini(&now);
}
END_TEST

START_TEST(only_an_enum_has_unknown_labels)
{
    struct weir_cdc_details details = details_of(PLAIN ENUM GLAD ",l 90 78 400 0 73");
    ck_assert(weir__cdc_details_allow(&details, 0, weir_slice_str("s")));
    ck_assert(weir__cdc_details_allow(&details, 1, weir_slice_str("glad")));
    ck_assert(!weir__cdc_details_allow(&details, 1, weir_slice_str("s")));
    const char *const damaged[] = {"c 1 2 3 0 0", "c 1 2 3 0 xy", "c 1 2 3", "x 1 2 3 0 00", "c 9999999999 2 3 0 00"};
    for (size_t i = 0; i < sizeof(damaged) / sizeof(damaged[0]); i++) {
        ck_assert(!weir__cdc_details_read(&details, weir_slice_str(damaged[i])));
    }
    weir__cdc_details_fini(&details);
}
END_TEST

Suite *cdc_details_suite(void);

Suite *cdc_details_suite(void)
{
    Suite *suite = suite_create("cdc_details");
    TCase *tcase = tcase_create("core");
    tcase_add_loop_test(tcase, only_defaults_and_new_labels_are_harmless, 0, sizeof(changes) / sizeof(changes[0]));
    tcase_add_test(tcase, only_an_enum_has_unknown_labels);
    suite_add_tcase(suite, tcase);
    return suite;
}
