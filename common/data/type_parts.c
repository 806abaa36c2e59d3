/*
 * The parts of nested types are interned: the process has one copy of each list of parts that is in
 * use. A type can therefore be copied by value, and compared by an address.
 */
#include "common/data/type_parts.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/base/hmap.h"
#include "common/base/limits.h"
#include "common/base/mem.h"

#include <pthread.h>

enum { BUCKETS = 1 << 16 };

struct interned {
    struct weir_type_parts parts; /* first member */
    struct interned *next;
    uint64_t refs;
    uint32_t bucket;
    uint32_t bytes;
    struct weir_field fields[]; /* followed by their names */
};

struct intern_table {
    pthread_mutex_t mutex; /* guards the buckets, and `next` and `refs` of their entries */
    struct interned *buckets[BUCKETS];
};

struct weir_type_scope {
    struct weir_type_scope *outer;
    struct weir_hmap *held; /* entries by their address, with one reference each; NULL until the first */
    size_t bytes;
};

static struct intern_table table = {.mutex = PTHREAD_MUTEX_INITIALIZER};
static _Thread_local struct weir_type_scope *innermost;

/* --- the table --- */

static struct interned *entry_of(const struct weir_type_parts *parts)
{
    return (struct interned *)(uintptr_t)parts;
}

static uint64_t hash_parts(const struct weir_type_parts *parts)
{
    uint64_t hash = 0;
    for (uint32_t i = 0; i < parts->count; i++) {
        struct weir_type type = parts->fields[i].type;
        uint64_t words[] = {type.id, type.precision, type.scale, type.length, (uintptr_t)type.parts};
        hash = weir_hash_bytes(words, sizeof(words), hash);
        hash = weir_hash_bytes(parts->fields[i].name, strlen(parts->fields[i].name), hash);
    }
    return hash;
}

static bool same_parts(const struct weir_type_parts *a, const struct weir_type_parts *b)
{
    bool same = a->count == b->count;
    for (uint32_t i = 0; same && i < a->count; i++) {
        same = weir_type_same(a->fields[i].type, b->fields[i].type) && strcmp(a->fields[i].name, b->fields[i].name) == 0;
    }
    return same;
}

/* Adds a copy of the parts to a bucket. The caller has the mutex. */
static struct interned *add_parts(uint32_t bucket, const struct weir_type_parts *parts)
{
    size_t bytes = sizeof(struct interned);
    for (uint32_t i = 0; i < parts->count; i++) {
        bytes += sizeof(struct weir_field) + strlen(parts->fields[i].name) + 1;
    }
    struct interned *entry = weir_malloc(bytes);
    *entry = (struct interned){.parts = *parts, .next = table.buckets[bucket], .bucket = bucket, .bytes = (uint32_t)bytes};
    entry->parts.fields = entry->fields;
    char *name = (char *)(entry->fields + parts->count);
    for (uint32_t i = 0; i < parts->count; i++) {
        size_t name_bytes = strlen(parts->fields[i].name) + 1;
        entry->fields[i] = (struct weir_field){memcpy(name, parts->fields[i].name, name_bytes), parts->fields[i].type};
        entry->fields[i].type.not_null = false;
        entry->fields[i].type.padded = false;
        name += name_bytes;
        if (entry->fields[i].type.parts != NULL) {
            entry_of(entry->fields[i].type.parts)->refs++;
        }
    }
    table.buckets[bucket] = entry;
    return entry;
}

/* Returns a new reference. */
static struct interned *intern(const struct weir_type_parts *parts)
{
    uint32_t bucket = (uint32_t)(hash_parts(parts) % BUCKETS);
    weir_assert(pthread_mutex_lock(&table.mutex) == 0);
    struct interned *entry = table.buckets[bucket];
    while (entry != NULL && !same_parts(&entry->parts, parts)) {
        entry = entry->next;
    }
    if (entry == NULL) {
        entry = add_parts(bucket, parts);
    }
    entry->refs++;
    weir_assert(pthread_mutex_unlock(&table.mutex) == 0);
    return entry;
}

void weir__type_parts_ref(const struct weir_type_parts *parts)
{
    if (parts != NULL) {
        weir_assert(pthread_mutex_lock(&table.mutex) == 0);
        weir_assert(entry_of(parts)->refs > 0);
        entry_of(parts)->refs++;
        weir_assert(pthread_mutex_unlock(&table.mutex) == 0);
    }
}

/* The depth of the recursion is that of the type. */
void weir__type_parts_unref(const struct weir_type_parts *parts)
{
    if (parts == NULL) {
        return;
    }
    struct interned *entry = entry_of(parts);
    weir_assert(pthread_mutex_lock(&table.mutex) == 0);
    weir_assert(entry->refs > 0);
    bool is_last = --entry->refs == 0;
    if (is_last) {
        struct interned **link = &table.buckets[entry->bucket];
        while (*link != entry) {
            link = &(*link)->next;
        }
        *link = entry->next;
    }
    weir_assert(pthread_mutex_unlock(&table.mutex) == 0);
    if (is_last) {
        for (uint32_t i = 0; i < parts->count; i++) {
            weir__type_parts_unref(parts->fields[i].type.parts);
        }
        weir_free(entry);
    }
}

/* --- scopes --- */

struct weir_type_scope *weir_type_scope_begin(void)
{
    struct weir_type_scope *scope = weir_malloc(sizeof(*scope));
    *scope = (struct weir_type_scope){.outer = innermost};
    innermost = scope;
    return scope;
}

void weir_type_scope_end(struct weir_type_scope *scope)
{
    weir_assert(scope == innermost);
    innermost = scope->outer;
}

void weir_type_scope_destroy(struct weir_type_scope *scope)
{
    if (scope == NULL) {
        return;
    }
    weir_assert(scope != innermost);
    for (struct weir_hmap_iter held = {0}; scope->held != NULL && weir_hmap_next(scope->held, &held);) {
        weir__type_parts_unref(held.value);
    }
    weir_hmap_destroy(scope->held);
    weir_free(scope);
}

/* False if the scope is full. The reference is taken in either case. */
static bool hold_take(struct weir_type_scope *scope, struct interned *entry)
{
    struct weir_slice address = weir_slice(&entry, sizeof(entry));
    if (scope->held == NULL) {
        scope->held = weir_hmap_create(0);
    }
    bool was_held = weir_hmap_get(scope->held, address) != NULL;
    if (was_held || scope->bytes + entry->bytes > WEIR_TYPES_BYTES_MAX) {
        weir__type_parts_unref(&entry->parts);
        return was_held;
    }
    scope->bytes += entry->bytes;
    (void)weir_hmap_put(scope->held, address, entry);
    return true;
}

/* --- types --- */

static enum weir_rc check_row(const struct weir_field *fields, uint32_t count, struct weir_error *err)
{
    if (count == 0 || count > WEIR_COLUMNS_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "a ROW has 1 to %d fields, not %u", WEIR_COLUMNS_MAX, count);
    }
    for (uint32_t i = 0; i < count; i++) {
        size_t len = strlen(fields[i].name);
        if (len == 0 || len > WEIR_NAME_MAX) {
            return weir_error_set(err, WEIR_INVALID, "field %u of a ROW: a name has 1 to %d bytes, this one has %zu",
                                  i + 1, WEIR_NAME_MAX, len);
        }
        for (uint32_t j = 0; j < i; j++) {
            if (strcmp(fields[i].name, fields[j].name) == 0) {
                return weir_error_set(err, WEIR_INVALID, "two fields of a ROW are called `%s`; rename one", fields[i].name);
            }
        }
    }
    return WEIR_OK;
}

static enum weir_rc make_type(enum weir_type_id id, const struct weir_type_parts *parts, struct weir_type *out_type, struct weir_error *err)
{
    struct interned *entry = intern(parts);
    if (innermost != NULL && !hold_take(innermost, entry)) {
        return weir_error_set(err, WEIR_LIMIT, "the nested types of one script or job take more than %d MiB; split it",
                              WEIR_TYPES_BYTES_MAX >> 20);
    }
    *out_type = (struct weir_type){.id = id, .parts = &entry->parts};
    return WEIR_OK;
}

enum weir_rc weir_type_nest(enum weir_type_id id, const struct weir_field *fields, uint32_t count,
                            struct weir_type *out_type, struct weir_error *err)
{
    weir_assert(weir_type_is_nested(id));
    struct weir_field unnamed[2] = {{.name = ""}, {.name = ""}};
    struct weir_type_parts parts = {.fields = fields, .count = count, .depth = 1, .total = 0};
    if (id == WEIR_TYPE_ROW) {
        enum weir_rc rc = check_row(fields, count, err);
        if (rc != WEIR_OK) {
            return rc;
        }
    } else {
        weir_assert(count >= (id == WEIR_TYPE_MAP ? 2U : 1U));
        unnamed[0].type = fields[0].type;
        unnamed[1].type = id == WEIR_TYPE_MAP ? fields[1].type : weir_type_of(WEIR_TYPE_INT);
        parts.fields = unnamed;
        parts.count = id == WEIR_TYPE_ARRAY ? 1 : 2;
    }
    for (uint32_t i = 0; i < parts.count; i++) {
        const struct weir_type_parts *inner = parts.fields[i].type.parts;
        parts.total += 1 + (inner == NULL ? 0 : inner->total);
        parts.depth = inner != NULL && inner->depth >= parts.depth ? inner->depth + 1 : parts.depth;
    }
    if (parts.depth > WEIR_TYPE_DEPTH_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "a type is nested more than %d levels deep", WEIR_TYPE_DEPTH_MAX);
    }
    if (parts.total > WEIR_TYPE_PARTS_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "a type has more than %d fields on all its levels", WEIR_TYPE_PARTS_MAX);
    }
    return make_type(id, &parts, out_type, err);
}

enum weir_rc weir__type_empty_row(struct weir_type *out_type, struct weir_error *err)
{
    return make_type(WEIR_TYPE_ROW, &(struct weir_type_parts){.depth = 1}, out_type, err);
}

bool weir_type_has_empty_row(struct weir_type type)
{
    bool has = type.parts != NULL && type.parts->count == 0;
    for (uint32_t i = 0; !has && type.parts != NULL && i < type.parts->count; i++) {
        has = weir_type_has_empty_row(type.parts->fields[i].type);
    }
    return has;
}

int32_t weir_type_find_field(struct weir_type row, struct weir_slice name)
{
    weir_assert(row.id == WEIR_TYPE_ROW);
    for (uint32_t i = 0; i < row.parts->count; i++) {
        if (weir_slice_eq_str(name, row.parts->fields[i].name)) {
            return (int32_t)i;
        }
    }
    return -1;
}
