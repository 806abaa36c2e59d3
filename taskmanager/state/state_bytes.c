#include "taskmanager/state/state_bytes.h"

#include "common/base/assert.h"
#include "taskmanager/state/state_private.h"

void weir_state_prefetch_bytes(const struct weir_state *state, uint8_t *const *payloads, uint32_t count)
{
    enum { CACHE_LINE_BYTES = 64, PREFETCHED_BYTES_MAX = 512 };
    for (uint32_t i = 0; i < count; i++) {
        __builtin_prefetch(blob_of(state, payloads[i]), 1);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_blob *blob = blob_of(state, payloads[i]);
        for (uint32_t at = 0; at < blob->len && at < PREFETCHED_BYTES_MAX; at += CACHE_LINE_BYTES) {
            __builtin_prefetch(blob->data + at, 1);
        }
        if (blob->len > 0) {
            __builtin_prefetch(blob->data + blob->len, 1);
        }
    }
}

enum weir_rc weir_state_append_bytes(struct weir_state *state, uint8_t *payload, struct weir_slice bytes, size_t spare_bytes,
                                     struct weir_error *err)
{
    weir_assert(state->desc.has_bytes && bytes.len > 0);
    struct weir_blob *blob = blob_of(state, payload);
    size_t len = blob->len + bytes.len;
    if (len > WEIR_STATE_ITEM_BYTES_MAX) {
        return weir__state_too_large(len, err);
    }
    if (len > blob->cap) {
        weir_blob_fit(blob, len + spare_bytes, &state->blobs);
    }
    memcpy(blob->data + blob->len, bytes.data, bytes.len);
    blob->len = (uint32_t)len;
    return is_accounted(state) ? WEIR_OK : weir__state_check(state, err);
}
