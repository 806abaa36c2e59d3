/*
 * The certificate and key with which an HTTPS server shows itself. An identity never changes, and
 * is shared by counting references. Any thread.
 */
#ifndef WEIR_COMMON_NET_HTTP_IDENTITY_H
#define WEIR_COMMON_NET_HTTP_IDENTITY_H

#include "common/base/error.h"
#include "common/base/slice.h"

struct weir_http_identity;

/* pem: the server's certificate, then those that it is signed by, and its key. INVALID. */
enum weir_rc weir_http_identity_create(struct weir_slice pem, struct weir_http_identity **out_identity, struct weir_error *err) WEIR_CHECKED;
struct weir_http_identity *weir_http_identity_ref(struct weir_http_identity *identity);
void weir_http_identity_unref(struct weir_http_identity *identity); /* accepts NULL */

/* When the server's certificate ends, in ms since 1970. */
int64_t weir_http_identity_end_ms(const struct weir_http_identity *identity);

/* Makes a session of GnuTLS show it. The caller holds a reference as long as the session is used. */
void weir_http_identity_use(const struct weir_http_identity *identity, void *session);

#endif
