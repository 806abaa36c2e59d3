/*
 * What `weir` shows to a cluster, and by what it believes one: the token in the file that
 * WEIR_TOKEN_FILE names, else in ~/.config/weir/token; and the authorities in WEIR_CA_FILE, else in
 * ~/.config/weir/ca.pem, else the system's. A token is never taken from the command line, which
 * every user of the machine can see.
 */
#ifndef WEIR_CLIENT_CREDENTIALS_H
#define WEIR_CLIENT_CREDENTIALS_H

#include "common/base/error.h"

#include <stdbool.h>

struct weir_credentials {
    char *token;               /* NULL: there is none */
    char *token_file;          /* where it was looked for */
    struct weir_error problem; /* why there is none; only a cluster that asks for one makes that matter */
    char *ca_file;             /* NULL: the system's authorities */
};

void weir_credentials_read(struct weir_credentials *out_credentials);
void weir_credentials_fini(struct weir_credentials *credentials);

/* Whether "host:port" is certain to be this machine, so that plain text does not leave it. */
bool weir_credentials_is_loopback(const char *address);

#endif
