/*
 * The proxy through which a daemon reaches outside servers by HTTP: the settings http.proxy.*.
 * Variables such as https_proxy are ignored, since they are often set for other programs.
 */
#ifndef WEIR_COMMON_NET_HTTP_PROXY_H
#define WEIR_COMMON_NET_HTTP_PROXY_H

#include "common/base/config.h"

/* {0} stands for no proxy. */
struct weir_http_proxy {
    char *url, *bypass;
};

/* Reads the process's settings. It may read a file, since the URL may have a password. Any thread.
 * REFUSED: that file cannot be read. INVALID. No message has the URL. */
enum weir_rc weir_http_proxy_init(struct weir_http_proxy *proxy, struct weir_error *err) WEIR_CHECKED;
void weir_http_proxy_fini(struct weir_http_proxy *proxy);

/* For a daemon's start. INVALID as above; a file that cannot be read now is no error. */
enum weir_rc weir_http_proxy_check(const struct weir_config *config, struct weir_error *err) WEIR_CHECKED;

/* Turns a list of hosts into libcurl's form, which the caller frees. It may be written as for Java,
 * as in `*.example.com|localhost`. INVALID: it has an entry that would never match. */
enum weir_rc weir_http_proxy_read_bypass(const char *text, char **out_bypass, struct weir_error *err) WEIR_CHECKED;

/* Makes an easy handle of libcurl use the proxy, or none. */
void weir_http_proxy_apply(const struct weir_http_proxy *proxy, void *curl);

#endif
