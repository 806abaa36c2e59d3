#include "taskmanager/io/client/accumulator_store.h"

#include "common/base/mem.h"
#include "common/runtime/sync.h"

#include <string.h>

struct entry {
    struct entry *newer;
    struct weir_accumulator_key key;
    struct weir_buf bytes;
    char job_id[];
};

struct weir_accumulator_store {
    struct weir_mutex mutex; /* guards the rest */
    struct entry *oldest;
    size_t count, bytes;
};

static bool is_same(struct weir_accumulator_key a, struct weir_accumulator_key b)
{
    return a.subtask == b.subtask && a.vertex == b.vertex && a.attempt == b.attempt && strcmp(a.job_id, b.job_id) == 0;
}

/* Returns the link to the task's entry, or else the end of the list. */
static struct entry **find_link(struct weir_accumulator_store *store, struct weir_accumulator_key key)
{
    struct entry **link = &store->oldest;
    while (*link != NULL && !is_same((*link)->key, key)) {
        link = &(*link)->newer;
    }
    return link;
}

static void trim(struct weir_accumulator_store *store, size_t count_max)
{
    while (store->oldest != NULL && (store->count > count_max || store->bytes > WEIR_ACCUMULATORS_BYTES_MAX)) {
        struct entry *entry = store->oldest;
        store->oldest = entry->newer;
        store->count--;
        store->bytes -= entry->bytes.len;
        weir_buf_fini(&entry->bytes);
        weir_free(entry);
    }
}

struct weir_accumulator_store *weir_accumulator_store_create(void)
{
    struct weir_accumulator_store *store = weir_calloc(1, sizeof(*store));
    weir_mutex_init(&store->mutex);
    return store;
}

void weir_accumulator_store_destroy(struct weir_accumulator_store *store)
{
    trim(store, 0);
    weir_mutex_fini(&store->mutex);
    weir_free(store);
}

void weir_accumulator_store_add(struct weir_accumulator_store *store, struct weir_accumulator_key key, struct weir_slice bytes)
{
    weir_mutex_lock(&store->mutex);
    struct entry **link = find_link(store, key);
    if (*link == NULL) {
        size_t id_bytes = strlen(key.job_id) + 1;
        *link = weir_calloc(1, sizeof(**link) + id_bytes);
        key.job_id = memcpy((*link)->job_id, key.job_id, id_bytes);
        (*link)->key = key;
        store->count++;
    }
    weir_buf_put_bytes(&(*link)->bytes, bytes);
    store->bytes += sizeof(uint32_t) + bytes.len;
    trim(store, WEIR_ACCUMULATORS_TASKS_MAX);
    weir_mutex_unlock(&store->mutex);
}

bool weir_accumulator_store_read(struct weir_accumulator_store *store, struct weir_accumulator_key key, struct weir_buf *out)
{
    weir_mutex_lock(&store->mutex);
    const struct entry *entry = *find_link(store, key);
    bool is_kept = entry != NULL;
    if (is_kept) {
        weir_buf_put_slice(out, weir_buf_slice(&entry->bytes));
    }
    weir_mutex_unlock(&store->mutex);
    return is_kept;
}
