/*
 * The tables that the binary log has described lately, bound to the members that read them. Each
 * transaction repeats the descriptions, so one is decoded only if it is new. The client's thread.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_MY_SHAPES_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_MY_SHAPES_H

#include "taskmanager/connectors/cdc/cdc_database.h"
#include "taskmanager/connectors/cdc/my_table.h"

struct weir_my_shape {
    uint64_t id;
    struct weir_arena *arena;
    struct weir_slice description;
    struct weir_my_table table;           /* it has its columns only if it is read */
    uint64_t bit;                         /* as weir__my_table_bit gives it */
    const struct weir_cdc_member *member; /* one that reads it, or NULL */
    bool may_have_guises;
    struct weir_cdc_shape *bound; /* NULL if it is not read, or lacks the names of its columns */
};

/* The caller sets the first four members, and zeroes the others. */
struct weir_my_shapes {
    struct weir_cdc_link *link;
    struct weir_cdc_log *log;
    bool is_mariadb;
    bool ignores_case; /* of the names of tables */
    struct weir_my_shape *items;
    size_t count, cap;
    struct weir_my_collation *collations;
};

void weir__my_shapes_fini(struct weir_my_shapes *shapes);

/* Forgets all tables. Between transactions, no rows refer to them. */
void weir__my_shapes_clear(struct weir_my_shapes *shapes);

/* Takes a description. It may ask the server about character sets. */
enum weir_rc weir__my_shapes_describe(struct weir_my_shapes *shapes, uint64_t id, struct weir_slice description, struct weir_error *err)
    WEIR_CHECKED;

/* The table that rows with this id belong to, until the next description; NULL if there is none. */
struct weir_my_shape *weir__my_shapes_find(struct weir_my_shapes *shapes, uint64_t id);

/* The member's table as the catalog spells it, or else as the options do. */
static inline const char *weir__my_member_schema(const struct weir_cdc_member *member)
{
    return member->arena != NULL ? member->mapping.table.schema : member->schema;
}

static inline const char *weir__my_member_name(const struct weir_cdc_member *member)
{
    return member->arena != NULL ? member->mapping.table.name : member->name;
}

/* One of 64 bits, by which a set of tables is kept in little room. Case does not count. */
uint64_t weir__my_table_bit(const char *schema, const char *name);

#endif
