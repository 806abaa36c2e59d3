/* The authorities that a client trusts if nobody has named any. Any thread. */
#ifndef WEIR_COMMON_NET_TRUSTSTORE_H
#define WEIR_COMMON_NET_TRUSTSTORE_H

/* The PEM file of this machine's distribution, which need not be the one that our libraries were built
 * for. It is Debian's if none can be read. */
const char *weir_truststore_of_system(void);

/* The PEM file of further authorities that SSL_CERT_FILE names, or NULL if it has none or cannot be read. */
const char *weir_truststore_of_environment(void);

/* Makes an easy handle of libcurl trust only the authorities in `path`. With NULL it trusts those of the
 * system and of the environment. */
void weir_truststore_apply(const char *path, void *curl);

#endif
