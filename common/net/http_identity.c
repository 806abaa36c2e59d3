#include "common/net/http_identity.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdatomic.h>

struct weir_http_identity {
    atomic_uint refs;
    gnutls_certificate_credentials_t credentials;
    int64_t end_ms;
};

static int read_end(struct weir_http_identity *identity)
{
    gnutls_x509_crt_t *chain = NULL;
    unsigned count = 0;
    int code = gnutls_certificate_get_x509_crt(identity->credentials, 0, &chain, &count);
    if (code < 0) {
        return code;
    }
    identity->end_ms = (int64_t)gnutls_x509_crt_get_expiration_time(chain[0]) * 1000;
    for (unsigned i = 0; i < count; i++) {
        gnutls_x509_crt_deinit(chain[i]);
    }
    gnutls_free(chain);
    return 0;
}

enum weir_rc weir_http_identity_create(struct weir_slice pem, struct weir_http_identity **out_identity, struct weir_error *err)
{
    if (pem.len == 0) {
        return weir_error_set(err, WEIR_INVALID, "expected a certificate and its private key as PEM: the file is empty");
    }
    struct weir_http_identity *identity = weir_calloc(1, sizeof(*identity));
    atomic_init(&identity->refs, 1);
    int code = gnutls_certificate_allocate_credentials(&identity->credentials);
    weir_assert(code == 0); /* only memory can be missing */
    const gnutls_datum_t text = {.data = (unsigned char *)(uintptr_t)pem.data, .size = (unsigned)pem.len};
    code = gnutls_certificate_set_x509_key_mem(identity->credentials, &text, &text, GNUTLS_X509_FMT_PEM);
    if (code >= 0) {
        code = read_end(identity);
    }
    if (code < 0) {
        weir_http_identity_unref(identity);
        return weir_error_set(err, WEIR_INVALID, "expected a certificate and its private key as PEM: %s", gnutls_strerror(code));
    }
    *out_identity = identity;
    return WEIR_OK;
}

struct weir_http_identity *weir_http_identity_ref(struct weir_http_identity *identity)
{
    atomic_fetch_add(&identity->refs, 1);
    return identity;
}

void weir_http_identity_unref(struct weir_http_identity *identity)
{
    if (identity != NULL && atomic_fetch_sub(&identity->refs, 1) == 1) {
        gnutls_certificate_free_credentials(identity->credentials);
        weir_free(identity);
    }
}

int64_t weir_http_identity_end_ms(const struct weir_http_identity *identity)
{
    return identity->end_ms;
}

void weir_http_identity_use(const struct weir_http_identity *identity, void *session)
{
    int code = gnutls_credentials_set(session, GNUTLS_CRD_CERTIFICATE, identity->credentials);
    weir_assert(code == 0); /* only memory can be missing */
}
