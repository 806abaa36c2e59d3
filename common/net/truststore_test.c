/* tests/integration/connectors/test_aws.py connects with these authorities. */
#include "common/net/truststore.h"

#include <check.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const struct {
    const char *text; /* NULL: the file is missing */
    bool is_used;
} files[] = {
    {NULL, false},
    {"", false},
    {"# filled in later\n", false},
    {"# ours\n-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n", true},
};

START_TEST(a_file_without_certificates_is_ignored)
{
    char path[] = "/tmp/weir-truststore-XXXXXX";
    const char *text = files[_i].text;
    int fd = mkstemp(path);
    ck_assert(text != NULL ? write(fd, text, strlen(text)) == (ssize_t)strlen(text) : unlink(path) == 0);
    ck_assert_int_eq(close(fd), 0);
    ck_assert_int_eq(setenv("SSL_CERT_FILE", path, 1), 0); /* NOLINT(concurrency-mt-unsafe): the test has one thread */
    bool is_used = weir_truststore_of_environment() != NULL;
    (void)unlink(path);
    ck_assert(is_used == files[_i].is_used);
}
END_TEST

Suite *truststore_suite(void);
Suite *truststore_suite(void)
{
    Suite *suite = suite_create("truststore");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, a_file_without_certificates_is_ignored, 0, sizeof(files) / sizeof(files[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
