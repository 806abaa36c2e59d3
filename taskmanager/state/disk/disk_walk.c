/*
 * Walks a space of a state on disk by merging the table's cursor with a scan of the layers. Either
 * may lose its footing between two calls, and then seeks behind the key that was given last.
 */
#include "taskmanager/state/disk/disk_private.h"

#include <string.h>

enum { ROW_EFFORT = 128, SEEK_EFFORT = 8192 };

/* An entry that was given out. */
struct given {
    uint64_t hash;
    struct weir_buf key;
    uint8_t *payload; /* room for one that is decoded */
    bool is_decoded;
};

struct weir_disk_walk {
    struct weir_disk *disk;
    struct weir_aged_space space;
    struct weir_aged_spaces spaces; /* just that one */
    bool decodes, began;
    struct given given[2];
    struct given *last;
    /* Each side stands at its first entry behind `last`, if it has one. */
    struct weir_delta_cursor cursor;
    uint64_t table_changes;
    struct weir_delta_entry in_table;
    bool table_has;
    struct weir_layer_scan *scan; /* NULL: the table has all */
    uint64_t version;
    struct weir_delta_entry in_layers;
    struct weir_slice value;
    bool layers_have;
    struct weir_buf encoded, sum; /* of a key that has a partial value on each side */
};

static int compare(const struct weir_delta_entry *left, const struct weir_delta_entry *right)
{
    return left->hash == right->hash ? weir_slice_cmp(left->key, right->key) : left->hash < right->hash ? -1 : 1;
}

static bool was_given(const struct weir_disk_walk *walk, const struct weir_delta_entry *entry)
{
    return walk->last != NULL && compare(entry, &(struct weir_delta_entry){.hash = walk->last->hash, .key = weir_buf_slice(&walk->last->key)}) <= 0;
}

static bool has_partials(const struct weir_disk_walk *walk)
{
    return weir_run_home_has_partials(&walk->disk->home);
}

/* A clean partial value is left to the layers, which have it too. */
static void advance_table(struct weir_disk_walk *walk)
{
    do {
        walk->table_has = weir_delta_cursor_next(&walk->cursor, &walk->in_table);
    } while (walk->table_has &&
             (was_given(walk, &walk->in_table) || (has_partials(walk) && weir_delta_is_clean(walk->disk->delta, walk->in_table.payload))));
}

static void seek_table(struct weir_disk_walk *walk)
{
    walk->table_changes = walk->disk->table_changes;
    weir_delta_cursor_fini(&walk->cursor);
    weir_delta_cursor_init(&walk->cursor, walk->disk->delta, walk->space.space);
    if (walk->last != NULL) {
        weir_delta_cursor_skip_to(&walk->cursor, walk->last->hash);
    }
    advance_table(walk);
}

static void advance_layers(struct weir_disk_walk *walk)
{
    struct weir_disk *disk = walk->disk;
    struct weir_run_row row;
    struct weir_error err;
    enum weir_rc rc;
    while ((rc = weir_layer_scan_next(walk->scan, &row, &err)) == WEIR_OK) {
        walk->in_layers.hash = weir_state_key_hash(row.key);
        walk->in_layers.key = weir_slice(row.key.data + WEIR_STATE_KEY_HEAD, row.key.len - WEIR_STATE_KEY_HEAD);
        walk->value = row.value;
        disk->env->effort->spent += ROW_EFFORT + row.value.len / 4;
        if (!row.erased && !was_given(walk, &walk->in_layers) &&
            (has_partials(walk) || weir_delta_age_to_search(disk->delta, walk->space.space, walk->in_layers.hash, walk->in_layers.key) != 0)) {
            break;
        }
    }
    walk->layers_have = rc == WEIR_OK;
    if (rc != WEIR_OK && rc != WEIR_END) {
        weir_disk_fail(disk, &err);
    }
}

static void seek_layers(struct weir_disk_walk *walk)
{
    struct weir_disk *disk = walk->disk;
    walk->version = weir__disk_version(disk);
    weir_layer_scan_destroy(walk->scan);
    walk->scan = NULL;
    walk->layers_have = false;
    walk->space.age = weir_delta_age_of_evicted(disk->delta, walk->space.space);
    if (walk->space.age == 0) {
        return;
    }
    walk->scan = weir_layer_scan_create(&(struct weir_layer_scan_options){
        .layers = &disk->layers,
        .spaces = &walk->spaces,
        .from = {.space = walk->space.space, .hash = walk->last == NULL ? 0 : walk->last->hash},
        .read_bytes = weir_layer_scan_read_bytes(&disk->layers, disk->env->mem, weir_delta_spaces(disk->delta)),
        .mem = disk->env->mem,
    });
    disk->env->effort->spent += disk->layers.len * SEEK_EFFORT;
    advance_layers(walk);
}

struct weir_disk_walk *weir_disk_walk_create(struct weir_disk *disk, int64_t space, bool decodes)
{
    struct weir_disk_walk *walk = weir_malloc(sizeof(*walk));
    *walk = (struct weir_disk_walk){.disk = disk, .space = {.space = space}, .spaces = {.items = &walk->space, .len = 1}, .decodes = decodes};
    for (size_t i = 0; decodes && i < 2; i++) {
        walk->given[i].payload = weir_calloc(1, weir_delta_slot_bytes(disk->delta));
    }
    return walk;
}

void weir_disk_walk_skip_to(struct weir_disk_walk *walk, uint64_t hash)
{
    walk->last = &walk->given[0];
    walk->last->hash = hash;
}

static void release_given(const struct weir_disk *disk, struct given *given)
{
    if (given->is_decoded) {
        disk->codec->release(disk->codec->ctx, given->payload);
        memset(given->payload, 0, weir_delta_slot_bytes(disk->delta));
        given->is_decoded = false;
    }
}

void weir_disk_walk_destroy(struct weir_disk_walk *walk)
{
    if (walk == NULL) {
        return;
    }
    for (size_t i = 0; i < 2; i++) {
        release_given(walk->disk, &walk->given[i]);
        weir_free(walk->given[i].payload);
        weir_buf_fini(&walk->given[i].key);
    }
    weir_layer_scan_destroy(walk->scan);
    weir_delta_cursor_fini(&walk->cursor);
    weir_buf_fini(&walk->encoded);
    weir_buf_fini(&walk->sum);
    weir_free(walk);
}

static void decode(struct weir_disk_walk *walk, struct given *given)
{
    struct weir_disk *disk = walk->disk;
    struct weir_error err;
    given->is_decoded = true;
    if (disk->codec->decode(disk->codec->ctx, walk->value, given->payload, &err) != WEIR_OK) {
        weir_disk_fail(disk, &err);
    }
}

/* Adds the table's partial value to that of the layers. */
static void add_table_value(struct weir_disk_walk *walk)
{
    struct weir_disk *disk = walk->disk;
    const struct weir_combiner *combiner = &disk->home.combiner;
    struct weir_error err;
    weir_buf_clear(&walk->encoded);
    weir_buf_clear(&walk->sum);
    disk->codec->encode(disk->codec->ctx, walk->in_table.payload, &walk->encoded);
    const struct weir_slice values[] = {walk->value, weir_buf_slice(&walk->encoded)};
    if (combiner->combine(combiner->ctx, values, 2, &walk->sum, &err) != WEIR_OK) {
        weir_disk_fail(disk, &err);
    }
    walk->value = weir_buf_slice(&walk->sum);
}

bool weir_disk_walk_next(struct weir_disk_walk *walk, struct weir_delta_entry *out_entry)
{
    struct weir_disk *disk = walk->disk;
    if (!walk->began || walk->table_changes != disk->table_changes) {
        seek_table(walk);
    }
    if (!walk->began || walk->version != weir__disk_version(disk)) {
        seek_layers(walk);
    }
    walk->began = true;
    if (disk->has_failed || (!walk->table_has && !walk->layers_have)) {
        return false;
    }
    int order = !walk->layers_have ? -1 : !walk->table_has ? 1 : compare(&walk->in_table, &walk->in_layers);
    const struct weir_delta_entry *next = order <= 0 ? &walk->in_table : &walk->in_layers;
    bool is_stored = order > 0 || (order == 0 && has_partials(walk));
    struct given *given = walk->last = &walk->given[walk->last == &walk->given[0]];
    release_given(disk, given);
    given->hash = next->hash;
    weir_buf_clear(&given->key);
    (void)weir_buf_reserve(&given->key, 1); /* an empty key has an address too */
    weir_buf_put_slice(&given->key, next->key);
    *out_entry = (struct weir_delta_entry){.hash = given->hash, .key = weir_buf_slice(&given->key), .payload = is_stored ? given->payload : next->payload};
    if (is_stored && order == 0) {
        add_table_value(walk);
    }
    if (is_stored && walk->decodes) {
        decode(walk, given);
    }
    if (disk->has_failed) {
        return false;
    }
    if (order <= 0) {
        advance_table(walk);
    }
    if (order >= 0) {
        advance_layers(walk);
    }
    return true;
}
