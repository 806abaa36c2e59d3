#include "common/net/tls_outside.h"

#include "common/net/tls_session.h"

#include <check.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/socket.h>
#include <unistd.h>

enum { PATH_BYTES = 32 };

static struct weir_error err;

/* An authority, and a certificate of it for `host`, or for none if that is NULL. */
static void make_identity(const char *host, struct weir__tls_identity *identity)
{
    struct weir_x509_node node = {.role = "taskmanager", .name = "server", .hosts = &host, .nhosts = host != NULL,
                                  .now_ms = weir_clock_wall_ms(weir_clock_real()), .days = 2};
    struct weir_buf key = {0};
    ck_assert_int_eq(weir_x509_make_authority("test", node.now_ms, 2, &identity->authorities, &key, &err), WEIR_OK);
    ck_assert_int_eq(weir_x509_make_node(&node, weir_buf_slice(&identity->authorities), weir_buf_slice(&key),
                                         &identity->node, &err), WEIR_OK);
    weir_buf_fini(&key);
}

static const char *as_file(const struct weir_buf *text, char path[PATH_BYTES])
{
    int fd = memfd_create("pem", MFD_CLOEXEC);
    ck_assert_int_eq(write(fd, text->data, text->len), (ssize_t)text->len);
    (void)snprintf(path, PATH_BYTES, "/proc/self/fd/%d", fd);
    return path;
}

/* The server reads what has come, and echoes it once the handshake is done. */
static void serve(struct weir__tls_session *server, int fd)
{
    uint8_t bytes[8192];
    size_t count = 0;
    ssize_t got = read(fd, bytes, sizeof(bytes));
    weir_buf_put(weir__tls_session_in(server), bytes, got > 0 ? (size_t)got : 0);
    if (weir__tls_session_handshake(server) == WEIR_OK && weir__tls_session_read(server, bytes, sizeof(bytes), &count) == WEIR_OK) {
        ck_assert_int_eq(weir__tls_session_write(server, weir_slice(bytes, count), &count), WEIR_OK);
    }
    struct weir_buf *out = weir__tls_session_out(server);
    ck_assert_int_eq(write(fd, out->data, out->len), (ssize_t)out->len);
    weir_buf_clear(out);
}

static const struct {
    const char *certified, *dialed;
    bool is_trusted;
    enum weir_rc rc;
} cases[] = {
    {"db1.example", "db1.example", true, WEIR_OK},       {"127.0.0.1", "127.0.0.1", true, WEIR_OK},
    {"db1.example", "db2.example", true, WEIR_REFUSED},  {NULL, "127.0.0.1", true, WEIR_REFUSED},
    {"db1.example", "db1.example", false, WEIR_REFUSED},
};

START_TEST(only_a_trusted_certificate_of_the_host_is_accepted)
{
    struct weir__tls_identity own = {0}, other = {0};
    char truststore[PATH_BYTES], keystore[PATH_BYTES];
    make_identity(cases[_i].certified, &own);
    make_identity(NULL, &other);
    struct weir_tls_outside_options options = {
        .host = cases[_i].dialed, .keystore = as_file(&own.node, keystore),
        .truststore = as_file(cases[_i].is_trusted ? &own.authorities : &other.authorities, truststore)};
    struct weir_tls_outside *tls = NULL;
    struct weir__tls_session *server = weir__tls_session_create(&own, NULL, NULL);
    int ends[2], events;
    ck_assert_int_eq(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, ends), 0);
    ck_assert_int_eq(weir_tls_outside_create(&options, &tls, &err), WEIR_OK);
    enum weir_rc rc;
    while ((rc = weir_tls_outside_handshake(tls, ends[0], &events, &err)) == WEIR_AGAIN) {
        serve(server, ends[1]);
    }
    ck_assert_int_eq(rc, cases[_i].rc);
    if (rc == WEIR_OK) {
        uint8_t echo[8];
        size_t count = 0;
        ck_assert_int_eq(weir_tls_outside_write(tls, weir_slice_str("ping"), &count, &err), WEIR_OK);
        ck_assert_int_eq(weir_tls_outside_read(tls, echo, sizeof(echo), &count, &err), WEIR_AGAIN);
        serve(server, ends[1]);
        ck_assert_int_eq(weir_tls_outside_read(tls, echo, sizeof(echo), &count, &err), WEIR_OK);
        ck_assert(weir_slice_eq_str(weir_slice(echo, count), "ping"));
    } else {
        ck_assert_ptr_nonnull(strstr(err.text, "the server's certificate is not accepted"));
    }
    weir_tls_outside_destroy(tls);
    weir__tls_session_destroy(server);
    weir_buf_fini(&own.authorities);
    weir_buf_fini(&own.node);
    weir_buf_fini(&other.authorities);
    weir_buf_fini(&other.node);
}
END_TEST

Suite *tls_outside_suite(void);
Suite *tls_outside_suite(void)
{
    Suite *suite = suite_create("tls_outside");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 120);
    tcase_add_loop_test(tc, only_a_trusted_certificate_of_the_host_is_accepted, 0, sizeof(cases) / sizeof(cases[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
