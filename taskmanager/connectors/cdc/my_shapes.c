#include "taskmanager/connectors/cdc/my_shapes.h"

#include "common/base/hash.h"
#include "common/base/vec.h"
#include "taskmanager/connectors/cdc/cdc_shards.h"
#include "taskmanager/connectors/cdc/my_hidden.h"
#include "taskmanager/connectors/cdc/my_scalar.h"
#include "taskmanager/connectors/cdc/my_server.h"

#include <strings.h>

struct weir_my_collation {
    uint32_t number;
    const struct weir_my_charset *charset; /* `own`, or that of another collation of the same set */
    struct weir_my_charset own;
    struct weir_my_collation *next;
};

uint64_t weir__my_table_bit(const char *schema, const char *name)
{
    uint64_t hash = 0;
    for (int part = 0; part < 2; part++) {
        for (const char *at = part == 0 ? schema : name; *at != '\0'; at++) {
            hash = weir_hash_u64((uint64_t)tolower((uint8_t)*at), hash);
        }
    }
    return 1ULL << (hash % 64);
}

static void forget(struct weir_my_shape *shape)
{
    weir__cdc_shape_destroy(shape->bound);
    weir_arena_destroy(shape->arena);
    *shape = (struct weir_my_shape){0};
}

void weir__my_shapes_clear(struct weir_my_shapes *shapes)
{
    while (shapes->count > 0) {
        forget(&shapes->items[--shapes->count]);
    }
}

void weir__my_shapes_fini(struct weir_my_shapes *shapes)
{
    weir__my_shapes_clear(shapes);
    weir_free(shapes->items);
    while (shapes->collations != NULL) {
        struct weir_my_collation *collation = shapes->collations;
        shapes->collations = collation->next;
        weir__my_charset_fini(&collation->own);
        weir_free(collation);
    }
    *shapes = (struct weir_my_shapes){0};
}

static enum weir_rc find_charset(struct weir_my_shapes *shapes, struct weir_my_column *column, struct weir_error *err)
{
    for (const struct weir_my_collation *known = shapes->collations; known != NULL; known = known->next) {
        if (known->number == column->collation) {
            column->charset = known->charset;
            return WEIR_OK;
        }
    }
    struct weir_my_collation *added = weir_calloc(1, sizeof(*added));
    *added = (struct weir_my_collation){.charset = &added->own, .next = shapes->collations};
    shapes->collations = added;
    if (weir__my_server_charset(&shapes->link->session, column->collation, &added->own, err) != WEIR_OK) {
        return err->rc;
    }
    for (const struct weir_my_collation *known = added->next; known != NULL; known = known->next) {
        added->charset = strcmp(known->charset->name, added->own.name) == 0 ? known->charset : added->charset;
    }
    if (added->charset == &added->own && added->own.encoding == WEIR_MY_LISTED &&
        weir__my_server_characters(&shapes->link->session, &added->own, err) != WEIR_OK) {
        return err->rc;
    }
    added->number = column->collation;
    column->charset = added->charset;
    return WEIR_OK;
}

static bool is_table_of(const struct weir_my_shapes *shapes, const struct weir_cdc_member *member, const struct weir_my_table *table)
{
    int (*compare)(const char *, const char *) = shapes->ignores_case ? strcasecmp : strcmp;
    return compare(weir__my_member_schema(member), table->schema) == 0 && compare(weir__my_member_name(member), table->name) == 0;
}

static enum weir_rc bind_columns(struct weir_my_shapes *shapes, struct weir_my_shape *shape, struct weir_error *err)
{
    struct weir_my_table *table = &shape->table;
    struct weir_jdbc_column *columns = weir_arena_zalloc(shape->arena, table->ncolumns * sizeof(*columns));
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        columns[i].name = table->columns[i].name;
    }
    shape->bound = weir__cdc_shape_create(shapes->log, weir__my_member_schema(shape->member), weir__my_member_name(shape->member), columns,
                                          table->ncolumns);
    for (uint32_t i = 0; shape->bound != NULL && i < table->ncolumns; i++) {
        struct weir_my_column *column = &table->columns[i];
        column->is_read = weir__cdc_shape_reads(shape->bound, i);
        if (column->is_read && column->collation != 0 && find_charset(shapes, column, err) != WEIR_OK) {
            return err->rc;
        }
        shape->may_have_guises |=
            shapes->is_mariadb && column->type == WEIR_MY_CHAR && column->charset != NULL && column->charset->encoding == WEIR_MY_BINARY;
    }
    return WEIR_OK;
}

static struct weir_my_shape *find(struct weir_my_shapes *shapes, uint64_t id)
{
    for (size_t i = shapes->count; i-- > 0;) {
        if (shapes->items[i].id == id) {
            return &shapes->items[i];
        }
    }
    return NULL;
}

enum weir_rc weir__my_shapes_describe(struct weir_my_shapes *shapes, uint64_t id, struct weir_slice description, struct weir_error *err)
{
    struct weir_my_shape *shape = find(shapes, id);
    if (shape != NULL && weir_slice_eq(shape->description, description)) {
        return WEIR_OK;
    }
    if (shape != NULL) {
        forget(shape);
    } else {
        shapes->items = weir_vec_grow(shapes->items, &shapes->cap, sizeof(*shape), shapes->count + 1);
        shape = &shapes->items[shapes->count++];
    }
    *shape = (struct weir_my_shape){.id = id, .arena = weir_arena_create(1024)};
    shape->description = weir_arena_slice(shape->arena, description);
    if (weir__my_table_open(shape->description, shape->arena, &shape->table, err) != WEIR_OK) {
        return err->rc;
    }
    shape->bit = weir__my_table_bit(shape->table.schema, shape->table.name);
    for (uint32_t i = 0; i < shapes->link->nmembers; i++) {
        shape->member = is_table_of(shapes, &shapes->link->members[i], &shape->table) ? &shapes->link->members[i] : shape->member;
    }
    if (shape->member == NULL) {
        weir__cdc_shards_note(shapes->link, shape->table.schema, shape->table.name);
        return weir__my_hidden_note(shapes->link, shape->table.schema, shape->table.name, err);
    }
    if (weir__my_table_read_columns(&shape->table, shapes->is_mariadb, shape->arena, err) != WEIR_OK) {
        return err->rc;
    }
    return shape->table.has_names ? bind_columns(shapes, shape, err) : WEIR_OK;
}

static void put_on_guises(struct weir_my_table *table, const struct weir_jdbc_table *catalog)
{
    for (struct weir_my_column *column = table->columns; column < table->columns + table->ncolumns; column++) {
        for (uint32_t i = 0; column->type == WEIR_MY_CHAR && i < catalog->ncolumns; i++) {
            const char *type = catalog->columns[i].type;
            if (strcasecmp(catalog->columns[i].name, column->name) == 0) {
                column->guise = strcmp(type, "uuid") == 0       ? WEIR_MY_AS_UUID
                                : strncmp(type, "inet", 4) == 0 ? WEIR_MY_AS_ADDRESS
                                                                : WEIR_MY_AS_IT_IS;
            }
        }
    }
}

/* The catalog may be read anew while a description stays the same. */
struct weir_my_shape *weir__my_shapes_find(struct weir_my_shapes *shapes, uint64_t id)
{
    struct weir_my_shape *shape = find(shapes, id);
    if (shape != NULL && shape->may_have_guises && shape->member->arena != NULL) {
        put_on_guises(&shape->table, &shape->member->mapping.table);
    }
    return shape;
}
