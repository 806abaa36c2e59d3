#include "jobmanager/ha/meta_secrets.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/catalog/secret.h"

/* Where the name stands, or would stand. */
static size_t place_of(const struct weir_meta_secrets *secrets, struct weir_slice name)
{
    size_t low = 0;
    size_t high = secrets->count;
    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (strncmp(secrets->items[middle].name, (const char *)name.data, name.len) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct weir_stored_secret *weir_meta_secrets_find(const struct weir_meta_secrets *secrets, struct weir_slice name)
{
    size_t idx = place_of(secrets, name);
    return idx < secrets->count && weir_slice_eq_str(name, secrets->items[idx].name) ? &secrets->items[idx] : NULL;
}

static void remove_at(struct weir_meta_secrets *secrets, size_t idx)
{
    struct weir_stored_secret *item = &secrets->items[idx];
    char *value = (char *)(uintptr_t)item->value;
    secrets->bytes -= strlen(value);
    explicit_bzero(value, strlen(value));
    weir_free(value);
    weir_free((void *)(uintptr_t)item->name);
    secrets->count--;
    memmove(item, item + 1, (secrets->count - idx) * sizeof(*item));
}

static bool add(struct weir_meta_secrets *secrets, const struct weir_stored_secret *secret)
{
    struct weir_slice name = weir_slice_str(secret->name);
    if (weir_meta_secrets_find(secrets, name) != NULL || secrets->count == WEIR_META_SECRETS_MAX ||
        secrets->bytes + strlen(secret->value) > WEIR_META_SECRETS_BYTES_MAX) {
        return false;
    }
    size_t idx = place_of(secrets, name);
    secrets->items = weir_vec_grow(secrets->items, &secrets->cap, sizeof(*secrets->items), secrets->count + 1);
    struct weir_stored_secret *item = &secrets->items[idx];
    memmove(item + 1, item, (secrets->count - idx) * sizeof(*item));
    *item = (struct weir_stored_secret){weir_strdup(secret->name), weir_strdup(secret->value), secret->stored_ms};
    secrets->count++;
    secrets->bytes += strlen(secret->value);
    return true;
}

void weir_meta_secrets_fini(struct weir_meta_secrets *secrets)
{
    while (secrets->count > 0) {
        remove_at(secrets, secrets->count - 1);
    }
    weir_free(secrets->items);
    *secrets = (struct weir_meta_secrets){0};
}

bool weir_meta_secrets_apply(struct weir_meta_secrets *secrets, const struct weir_ha_secrets *change)
{
    bool changed = false;
    for (size_t i = change->ndropped; i-- > 0;) {
        const struct weir_stored_secret *secret = weir_meta_secrets_find(secrets, weir_slice_str(change->dropped[i]));
        if (secret != NULL) {
            remove_at(secrets, (size_t)(secret - secrets->items));
            changed = true;
        }
    }
    for (size_t i = 0; i < change->nstored; i++) {
        changed |= add(secrets, &change->stored[i]);
    }
    return changed;
}

void weir_meta_secrets_mark(const struct weir_meta_secrets *secrets, struct weir_slice text, bool *is_named)
{
    for (struct weir_slice name; weir_secret_next_stored(&text, &name);) {
        const struct weir_stored_secret *secret = weir_meta_secrets_find(secrets, name);
        if (secret != NULL) {
            is_named[secret - secrets->items] = true;
        }
    }
}

/* The secret whose reference begins the text, or NULL. */
static const struct weir_stored_secret *secret_at(const struct weir_meta_secrets *secrets, const char *text)
{
    size_t head = strlen(WEIR_SECRET_HEAD);
    return strncmp(text, WEIR_SECRET_HEAD, head) != 0 ? NULL
                                                      : weir_meta_secrets_find(secrets, weir_slice(text + head, strcspn(text + head, "}")));
}

/* The bytes at the front of the text that stand for the secret, or 0. */
static size_t match_secret(const struct weir_meta_secrets *secrets, const char *text, const struct weir_stored_secret *wanted,
                           const char *placeholder)
{
    const struct weir_stored_secret *own = secret_at(secrets, text);
    if (own != NULL) {
        return strcmp(own->value, wanted->value) == 0 ? strnlen(text, WEIR_SECRET_REFERENCE_BYTES) : 0;
    }
    const char *literal = placeholder != NULL ? placeholder : wanted->value;
    return strncmp(text, literal, strlen(literal)) == 0 ? strlen(literal) : 0;
}

bool weir_meta_secrets_texts_equal(const struct weir_meta_secrets *secrets, const char *older, const char *text, const char *placeholder)
{
    while (*text != '\0') {
        const struct weir_stored_secret *secret = secret_at(secrets, text);
        size_t matched = secret != NULL ? match_secret(secrets, older, secret, placeholder) : *older == *text;
        if (matched == 0) {
            return false;
        }
        older += matched;
        text += secret != NULL ? strnlen(text, WEIR_SECRET_REFERENCE_BYTES) : 1;
    }
    return *older == '\0';
}
