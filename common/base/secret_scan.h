/*
 * Where passwords stand in a table's options: in an option whose name says so, in the login or a
 * parameter of a URL, and in Kafka's JAAS text. Tokens and private keys count as passwords. Names
 * decide, so this also works for a connector that Weir lacks. Pure; any thread.
 *
 * A *suspected* password is a value that may well be a secret, such as a custom HTTP header or a
 * URL's `api_key`. Connectors accept it as a literal.
 */
#ifndef WEIR_COMMON_BASE_SECRET_SCAN_H
#define WEIR_COMMON_BASE_SECRET_SCAN_H

#include "common/base/secret_names.h"

enum weir_password_form {
    WEIR_PASSWORD_VERBATIM,
    WEIR_PASSWORD_URL_ENCODED, /* a parameter of a JDBC URL */
    WEIR_PASSWORD_ESCAPED,     /* between quotes in JAAS text */
};

/* The place of a password, or of the reference that stands for it. Zero it before the first search. */
struct weir_password {
    struct weir_slice text; /* a part of the option's value; it may be empty */
    enum weir_password_form form;
    bool is_suspected;
};

/* Moves on to the next place in the value. False if there is none. */
bool weir_password_next(const char *key, const char *value, struct weir_password *password);

/* False if the place has a reference (secret.h), even one that is badly written. */
bool weir_password_is_literal(struct weir_password password);

#endif
