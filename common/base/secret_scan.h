/*
 * The scanner that showing, storing and refusing secrets share.
 *
 * It finds where passwords stand in a table's options: in an option whose name says so, in the login or a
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

/* Flags. A stored reference is sealed with the kinds that were stored beside it (SECRET-5), so a form
 * that is recognized for the first time needs a new kind. */
enum weir_suspicion {
    WEIR_SUSPECTED_NAME = 1,   /* its name suggests a secret */
    WEIR_SUSPECTED_HEADER = 2, /* any other HTTP header */
    WEIR_SUSPECTED_IN_URL = 4, /* further parts of URLs and job parameters, from WEIR_LEVEL_0_15 on */
};

/* The place of a password, or of the reference that stands for it. Zero it before the first search. */
struct weir_password {
    struct weir_slice text; /* a part of the option's value; it may be empty */
    enum weir_password_form form;
    unsigned suspicion; /* one enum weir_suspicion, or 0 if it is certainly a password */
    bool is_named;      /* it is stored as a suspected one, but its URL says that it is a password */
};

/* Moves on to the next place in the value. False if there is none. */
bool weir_password_next(const char *key, const char *value, struct weir_password *password);

/* The same for a URL that no connector parses, as in a comment. Its secrets may have any character, such as a #. */
bool weir_password_next_in_any_url(const char *url, struct weir_password *password);

/* False if the place has a reference (secret.h), even one that is badly written. */
bool weir_password_is_literal(struct weir_password password);

/* True if security.passwords.refuse-literal forbids this place. */
bool weir_password_is_forbidden(struct weir_password password);

/* True if free text may have a secret. With WEIR_NAME_HIDDEN it errs towards true, and with WEIR_NAME_REFUSED towards false. */
bool weir_secret_scan_text(struct weir_slice text, enum weir_secret_handling handling);

#endif
