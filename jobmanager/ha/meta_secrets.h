/*
 * The stored secrets (common/catalog/secret.h) as the replicated state has them. A name keeps its
 * first value until it is dropped, and a secret beyond the limits is not stored.
 */
#ifndef WEIR_JOBMANAGER_HA_META_SECRETS_H
#define WEIR_JOBMANAGER_HA_META_SECRETS_H

#include "proto/secrets_codec.h"

#include <stdbool.h>

/* Other values need a new level. */
enum { WEIR_META_SECRETS_MAX = 10000, WEIR_META_SECRETS_BYTES_MAX = 4 << 20 };

/* Zeroed when empty. */
struct weir_meta_secrets {
    struct weir_stored_secret *items; /* sorted by name; their texts are owned */
    size_t count, cap;
    size_t bytes; /* of all values */
};

void weir_meta_secrets_fini(struct weir_meta_secrets *secrets); /* leaves it empty */

/* False if nothing has changed. */
bool weir_meta_secrets_apply(struct weir_meta_secrets *secrets, const struct weir_ha_secrets *change);

/* NULL if there is none of that name. */
const struct weir_stored_secret *weir_meta_secrets_find(const struct weir_meta_secrets *secrets, struct weir_slice name);

/* True if the texts differ only in references to secrets that have the same values.
 * `older` may be from before a secret was stored. It then has the placeholder there, or the value if that is NULL. */
bool weir_meta_secrets_texts_equal(const struct weir_meta_secrets *secrets, const char *older, const char *text, const char *placeholder);

/* Sets is_named[i] for each secret i that a reference in the text names. */
void weir_meta_secrets_mark(const struct weir_meta_secrets *secrets, struct weir_slice text, bool *is_named);

#endif
