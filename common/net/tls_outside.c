#include "common/net/tls_outside.h"

#include "common/base/mem.h"
#include "common/net/x509_private.h"

#include <errno.h>
#include <mbedtls/error.h>
#include <mbedtls/ssl.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

struct weir_tls_outside {
    mbedtls_ssl_context ssl;
    mbedtls_ssl_config config;
    mbedtls_x509_crt authorities, own;
    mbedtls_pk_context key;
    char *host;
    int fd;
    size_t unfinished_bytes; /* mbed TLS wants a write repeated with the very same length */
};

static int on_send(void *ctx, const unsigned char *bytes, size_t len)
{
    ssize_t sent = send(((struct weir_tls_outside *)ctx)->fd, bytes, len, MSG_NOSIGNAL);
    return sent >= 0 ? (int)sent : errno == EAGAIN || errno == EINTR ? MBEDTLS_ERR_SSL_WANT_WRITE : MBEDTLS_ERR_SSL_CONN_EOF;
}

static int on_receive(void *ctx, unsigned char *into, size_t len)
{
    ssize_t got = recv(((struct weir_tls_outside *)ctx)->fd, into, len, 0);
    return got >= 0 ? (int)got : errno == EAGAIN || errno == EINTR ? MBEDTLS_ERR_SSL_WANT_READ : MBEDTLS_ERR_SSL_CONN_EOF;
}

/* mbed TLS compares names only, so addresses are compared here. */
static int on_verify(void *ctx, mbedtls_x509_crt *crt, int depth, uint32_t *flags)
{
    const struct weir_tls_outside *tls = ctx;
    bool fits_any_host = weir__x509_host_ok(crt, ""); /* it names none, which only our own nodes may do */
    if (depth == 0 && !fits_any_host && weir__x509_host_ok(crt, tls->host)) {
        *flags &= ~(uint32_t)MBEDTLS_X509_BADCERT_CN_MISMATCH;
    }
    return 0;
}

static enum weir_rc explain(int code, enum weir_rc rc, struct weir_error *err)
{
    if (code == MBEDTLS_ERR_SSL_WANT_READ || code == MBEDTLS_ERR_SSL_WANT_WRITE) {
        return WEIR_AGAIN;
    }
    if (code == 0 || code == MBEDTLS_ERR_SSL_CONN_EOF || code == MBEDTLS_ERR_SSL_PEER_CLOSE_NOTIFY) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server has closed the connection");
    }
    char text[160];
    mbedtls_strerror(code, text, sizeof(text));
    return weir_error_set(err, rc, "%s", text);
}

static const char *system_truststore(void)
{
    static const char debian[] = "/etc/ssl/certs/ca-certificates.crt", red_hat[] = "/etc/pki/tls/certs/ca-bundle.crt";
    return access(debian, R_OK) != 0 && access(red_hat, R_OK) == 0 ? red_hat : debian;
}

static enum weir_rc read_files(struct weir_tls_outside *tls, const struct weir_tls_outside_options *options, struct weir_error *err)
{
    const char *truststore = options->truststore != NULL ? options->truststore : system_truststore();
    int code = mbedtls_x509_crt_parse_file(&tls->authorities, truststore);
    if (code < 0) {
        explain(code, WEIR_INVALID, err);
        return weir_error_prefix(err, "the truststore %s must be a PEM file of certificates", truststore);
    }
    if (options->keystore != NULL && ((code = mbedtls_x509_crt_parse_file(&tls->own, options->keystore)) != 0 ||
                                      (code = mbedtls_pk_parse_keyfile(&tls->key, options->keystore, NULL)) != 0)) {
        explain(code, WEIR_INVALID, err);
        return weir_error_prefix(err, "the keystore %s must be a PEM file with a certificate and its key", options->keystore);
    }
    return WEIR_OK;
}

static enum weir_rc configure(struct weir_tls_outside *tls, bool has_own, struct weir_error *err)
{
    mbedtls_ssl_config *config = &tls->config;
    int code = mbedtls_ssl_config_defaults(config, MBEDTLS_SSL_IS_CLIENT, MBEDTLS_SSL_TRANSPORT_STREAM, MBEDTLS_SSL_PRESET_DEFAULT);
    mbedtls_ssl_conf_min_version(config, MBEDTLS_SSL_MAJOR_VERSION_3, MBEDTLS_SSL_MINOR_VERSION_3);
    mbedtls_ssl_conf_authmode(config, MBEDTLS_SSL_VERIFY_REQUIRED);
    mbedtls_ssl_conf_ca_chain(config, &tls->authorities, NULL);
    mbedtls_ssl_conf_verify(config, on_verify, tls);
    mbedtls_ssl_conf_rng(config, weir__x509_random, NULL);
    if (code != 0 || (has_own && (code = mbedtls_ssl_conf_own_cert(config, &tls->own, &tls->key)) != 0) ||
        (code = mbedtls_ssl_setup(&tls->ssl, config)) != 0 || (code = mbedtls_ssl_set_hostname(&tls->ssl, tls->host)) != 0) {
        return explain(code, WEIR_INVALID, err);
    }
    mbedtls_ssl_set_bio(&tls->ssl, tls, on_send, on_receive, NULL);
    return WEIR_OK;
}

enum weir_rc weir_tls_outside_create(const struct weir_tls_outside_options *options, struct weir_tls_outside **out_tls,
                                     struct weir_error *err)
{
    struct weir_tls_outside *tls = weir_calloc(1, sizeof(*tls));
    tls->host = weir_strdup(options->host);
    tls->fd = -1;
    mbedtls_ssl_init(&tls->ssl);
    mbedtls_ssl_config_init(&tls->config);
    mbedtls_x509_crt_init(&tls->authorities);
    mbedtls_x509_crt_init(&tls->own);
    mbedtls_pk_init(&tls->key);
    if (read_files(tls, options, err) != WEIR_OK || configure(tls, options->keystore != NULL, err) != WEIR_OK) {
        weir_tls_outside_destroy(tls);
        return err->rc;
    }
    *out_tls = tls;
    return WEIR_OK;
}

void weir_tls_outside_destroy(struct weir_tls_outside *tls)
{
    if (tls == NULL) {
        return;
    }
    if (tls->fd >= 0) {
        (void)mbedtls_ssl_close_notify(&tls->ssl);
    }
    mbedtls_ssl_free(&tls->ssl);
    mbedtls_ssl_config_free(&tls->config);
    mbedtls_pk_free(&tls->key);
    mbedtls_x509_crt_free(&tls->own);
    mbedtls_x509_crt_free(&tls->authorities);
    weir_free(tls->host);
    weir_free(tls);
}

enum weir_rc weir_tls_outside_handshake(struct weir_tls_outside *tls, int fd, int *out_events, struct weir_error *err)
{
    tls->fd = fd;
    int code = mbedtls_ssl_handshake(&tls->ssl);
    if (code == 0) {
        return WEIR_OK;
    }
    if (code == MBEDTLS_ERR_X509_CERT_VERIFY_FAILED) {
        char text[256] = "";
        (void)mbedtls_x509_crt_verify_info(text, sizeof(text), "", mbedtls_ssl_get_verify_result(&tls->ssl));
        return weir_error_set(err, WEIR_REFUSED, "the server's certificate is not accepted: %.*s; it must name %s and come "
                              "from an authority in the truststore", (int)strcspn(text, "\n"), text, tls->host);
    }
    *out_events = code == MBEDTLS_ERR_SSL_WANT_WRITE ? POLLOUT : POLLIN;
    return explain(code, WEIR_REFUSED, err) == WEIR_AGAIN ? WEIR_AGAIN : weir_error_prefix(err, "the TLS 1.2 handshake failed");
}

enum weir_rc weir_tls_outside_write(struct weir_tls_outside *tls, struct weir_slice bytes, size_t *out_bytes, struct weir_error *err)
{
    if (bytes.len < tls->unfinished_bytes) { /* such as a goodbye after a write that timed out */
        return weir_error_set(err, WEIR_EXTERNAL, "an earlier write was left unfinished");
    }
    size_t len = tls->unfinished_bytes > 0 ? tls->unfinished_bytes : bytes.len;
    int code = mbedtls_ssl_write(&tls->ssl, bytes.data, len);
    tls->unfinished_bytes = code == MBEDTLS_ERR_SSL_WANT_WRITE ? len : 0;
    if (code <= 0) {
        return explain(code, WEIR_EXTERNAL, err);
    }
    *out_bytes = (size_t)code;
    return WEIR_OK;
}

enum weir_rc weir_tls_outside_read(struct weir_tls_outside *tls, uint8_t *into, size_t bytes_max, size_t *out_bytes,
                                   struct weir_error *err)
{
    int code = mbedtls_ssl_read(&tls->ssl, into, bytes_max);
    if (code <= 0) {
        return explain(code, WEIR_EXTERNAL, err);
    }
    *out_bytes = (size_t)code;
    return WEIR_OK;
}
