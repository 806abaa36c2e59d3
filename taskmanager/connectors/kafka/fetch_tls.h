/*
 * TLS towards a Kafka broker, on a socket that does not block. It uses OpenSSL as librdkafka does, so
 * that a table's `properties.ssl.*` mean the same to both readers. All sessions of one weir_fetch_tls
 * belong to one thread.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_TLS_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_TLS_H

#include "common/base/error.h"
#include "common/base/slice.h"

struct weir_fetch_tls;
struct weir_fetch_session;

/* NULL: not set. A `location` is a path, and `pem` is the text itself. */
struct weir_fetch_tls_options {
    const char *ca_location, *ca_pem; /* without both, the system's authorities are trusted */
    const char *certificate_location, *certificate_pem;
    const char *key_location, *key_pem, *key_password;
    const char *pkcs12_location, *pkcs12_password;
    bool checks_host;
};

/* Borrows the texts, and reads no file. */
struct weir_fetch_tls *weir__fetch_tls_create(const struct weir_fetch_tls_options *options);
void weir__fetch_tls_destroy(struct weir_fetch_tls *tls); /* after its sessions; accepts NULL */

/* Blocks to read the files, for the first session and after one side has refused the other: a
 * certificate may have been renewed. INVALID. */
enum weir_rc weir__fetch_session_create(struct weir_fetch_tls *tls, const char *host, struct weir_fetch_session **out_session,
                                        struct weir_error *err) WEIR_CHECKED;
void weir__fetch_session_destroy(struct weir_fetch_session *session); /* before the socket is closed; accepts NULL */

/* AGAIN: call again when the socket has *out_events. EXTERNAL, also for a certificate that is not
 * accepted. */
enum weir_rc weir__fetch_session_shake(struct weir_fetch_session *session, int fd, int *out_events, struct weir_error *err) WEIR_CHECKED;

/* Each moves at least one byte, or says AGAIN; a write is then repeated with the same bytes. Until a
 * read has said AGAIN, the session may hold bytes that poll does not see. EXTERNAL. */
enum weir_rc weir__fetch_session_write(struct weir_fetch_session *session, struct weir_slice bytes, size_t *out_bytes,
                                       struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__fetch_session_read(struct weir_fetch_session *session, uint8_t *into, size_t bytes_max, size_t *out_bytes,
                                      struct weir_error *err) WEIR_CHECKED;

#endif
