/* Decodes the passwords that secret_scan.h finds, and compares options without them. Pure; any thread. */
#ifndef WEIR_COMMON_CATALOG_PASSWORD_H
#define WEIR_COMMON_CATALOG_PASSWORD_H

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/base/secret_scan.h"

#include <stdbool.h>

/* What a reference in that place must stand for. */
const char *weir_password_decode(struct weir_password password, struct weir_arena *arena);

/* The value without what stands in those places, for comparing two tables apart from their
 * passwords. A suspected password is left out only if it is stored. The result is `value` itself, or
 * lies in the arena. */
const char *weir_password_blank(const char *key, const char *value, struct weir_arena *arena);

/* True if two values of an option differ only in their passwords. Suspected ones are compared too,
 * unless one of them is stored. */
bool weir_password_rest_equal(const char *key, const char *value, const char *other);

#endif
