#include "common/net/truststore.h"

#include <curl/curl.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum { HEAD_BYTES = 8192 }; /* a longer file is taken to have certificates */

const char *weir_truststore_of_system(void)
{
    static const char *const paths[] = {
        "/etc/ssl/certs/ca-certificates.crt", /* Debian, Ubuntu, Arch */
        "/etc/pki/tls/certs/ca-bundle.crt",   /* Red Hat, Amazon Linux */
        "/etc/ssl/ca-bundle.pem",             /* SUSE */
    };
    for (size_t i = 0; i < sizeof(paths) / sizeof(paths[0]); i++) {
        if (access(paths[i], R_OK) == 0) {
            return paths[i];
        }
    }
    return paths[0];
}

/* libcurl refuses every connection if its file of authorities has none. */
static bool has_certificate(const char *path)
{
    static const char marker[] = "CERTIFICATE-----";
    char head[HEAD_BYTES];
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK | O_NOCTTY);
    if (fd < 0) {
        return false;
    }
    ssize_t got = read(fd, head, sizeof(head));
    (void)close(fd);
    return got == HEAD_BYTES || (got > 0 && memmem(head, (size_t)got, marker, strlen(marker)) != NULL);
}

const char *weir_truststore_of_environment(void)
{
    const char *path = getenv("SSL_CERT_FILE"); /* NOLINT(concurrency-mt-unsafe): no thread changes the environment */
    return path != NULL && has_certificate(path) ? path : NULL;
}

void weir_truststore_apply(const char *path, void *curl)
{
    if (path != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, path);
        (void)curl_easy_setopt(curl, CURLOPT_CAPATH, NULL);
        return;
    }
    /* libcurl takes one file. Beside it, it looks in the folder /etc/ssl/certs. */
    const char *further = weir_truststore_of_environment();
    (void)curl_easy_setopt(curl, CURLOPT_CAINFO, further != NULL ? further : weir_truststore_of_system());
}
