/*
 * What the planner of a database copy (jobmanager/sql/database_copy.h) and the connectors tell each
 * other, beyond catalog_hooks.h. It travels as options and settings whose keys begin with `$`, and
 * only this module encodes and decodes them. Unless noted, they need WEIR_LEVEL_0_12. Pure.
 */
#ifndef WEIR_COMMON_CATALOG_COPY_MARKS_H
#define WEIR_COMMON_CATALOG_COPY_MARKS_H

#include "common/base/buf.h"
#include "common/plan/jobgraph.h"

/* In a catalog of PostgreSQL's changes, this database has the tables of all schemas, named as in the catalog "jdbc". */
#define WEIR_ALL_SCHEMAS "*"

/* --- marks of a table --- */

enum weir_copy_mark {
    /* Of a sink. The job writes all rows of the table again, so `make_table` may convert columns as
     * weir_copy_converts allows. */
    WEIR_MARK_CONVERTS = 1,

    /* (COPY-10) Of a sink whose target may have rows that the job's state lacks. */
    WEIR_MARK_SWEEP,

    /* (COPY-13) Of a sink whose table is being rebuilt. It needs WEIR_LEVEL_0_13. The connector
     * "iceberg" has no shadow table: with FILL it replaces the columns that it cannot widen. */
    WEIR_MARK_REBUILD,

    /* (CDC-15) Of a sink. A row that the server rejects does not fail the job. The sink drops and
     * reports it, and the source pauses the table. */
    WEIR_MARK_PAUSES,

    /* Of the question WEIR_QUESTION_SHAPES that a copy asks. */
    WEIR_MARK_COPY_ROLE,
};

/* What a verification does with the rows of WEIR_MARK_SWEEP. */
enum weir_sweep_mode { WEIR_SWEEP_NONE, WEIR_SWEEP_REPORT, WEIR_SWEEP_DELETE };

enum weir_copy_rebuild {
    WEIR_REBUILD_NONE,
    WEIR_REBUILD_FILL, /* `make_table` creates a shadow table unless the table fits, and the sink writes to that */
    WEIR_REBUILD_SWAP, /* `make_table` puts the shadow table, if there is one, in the table's place */
};

/* What the database of a question is to the copy. */
enum weir_copy_role {
    WEIR_COPY_NO_ROLE,
    WEIR_COPY_SOURCE,
    WEIR_COPY_NEW_SOURCE, /* at the first start: `describe` also checks that each table can be read */
    WEIR_COPY_TARGET,
};

bool weir_copy_has_mark(const struct weir_table_spec *table, enum weir_copy_mark mark);
enum weir_sweep_mode weir_copy_sweep_of(const struct weir_table_spec *table);
enum weir_copy_rebuild weir_copy_rebuild_of(const struct weir_table_spec *table);
enum weir_copy_role weir_copy_role_of(const struct weir_table_spec *table);

/* Each returns a copy of the table in the arena. False, NONE and NO_ROLE remove the mark. */
const struct weir_table_spec *weir_copy_with_converts(const struct weir_table_spec *table, bool converts, struct weir_arena *arena);
const struct weir_table_spec *weir_copy_with_pauses(const struct weir_table_spec *table, bool pauses, struct weir_arena *arena);
const struct weir_table_spec *weir_copy_with_sweep(const struct weir_table_spec *table, enum weir_sweep_mode sweep,
                                                   struct weir_arena *arena);
const struct weir_table_spec *weir_copy_with_rebuild(const struct weir_table_spec *table, enum weir_copy_rebuild rebuild,
                                                     struct weir_arena *arena);
const struct weir_table_spec *weir_copy_with_role(const struct weir_table_spec *table, enum weir_copy_role role, struct weir_arena *arena);

/* WEIR_MARK_FOLLOWS of a source, which is older than level 12. */
bool weir_copy_follows(const struct weir_table_spec *table);
void weir_copy_set_follows(struct weir_table_spec *table, struct weir_arena *arena);

/* True if the key contains that of CONVERTS, SWEEP or REBUILD, which come and go with releases. */
bool weir_copy_is_migration_key(const char *key);

/* Appends what stands for a sweep in the text that WEIR_SETTING_SHAPE is a hash of. */
void weir_copy_put_sweep(struct weir_buf *out);

/* --- findings --- */

/* A table's description in the answer to a copy's question may have *findings* among its options. */
enum weir_copy_finding {
    WEIR_FINDING_NONE,      /* an ordinary option */
    WEIR_FINDING_SERVER,    /* why no table can be read */
    WEIR_FINDING_PROBLEM,   /* why this table cannot be read */
    WEIR_FINDING_FIX,       /* a statement that must be run before it can be read */
    WEIR_FINDING_GENERATED, /* the name of a column that the target computes itself */
    WEIR_FINDING_SLOTS,     /* the server's idle replication slots, each between commas. It needs WEIR_LEVEL_0_13 */
    WEIR_FINDING_OLD_ROWS,  /* the log has each old row whole, so the table can be read without its key */
};

/* The key lies in the arena. `number` tells the findings of one table apart. */
const char *weir_copy_finding_key(enum weir_copy_finding finding, uint32_t number, struct weir_arena *arena);
enum weir_copy_finding weir_copy_finding_of(const char *key);

/* --- settings of the job --- */

/* They stand among the job's given settings. No API shows them, since no user has set them. */
enum weir_copy_setting {
    WEIR_SETTING_SHAPE,       /* a hash of the copied tables, which is older than level 12 */
    WEIR_SETTING_OWN_COLUMNS, /* (COPY-2) at any level; a copy planned before 0.15.0 lacks it */
    WEIR_SETTING_INCLUDED,    /* INCLUDING TABLE, as a regular expression for whole names */
    WEIR_SETTING_EXCLUDED,    /* EXCLUDING TABLE, likewise */
    WEIR_SETTING_LEFT_OUT,    /* (COPY-10) once for each table that is left out for its shape */
};

/* Copies the value into the graph's arena. Earlier values of the setting stay. */
void weir_copy_add_setting(struct weir_jobgraph *graph, enum weir_copy_setting setting, const char *value);

/* The first value, or NULL if the job has none. */
const char *weir_copy_setting(const struct weir_jobgraph *graph, enum weir_copy_setting setting);

/* True if this is one of the setting's values. */
bool weir_copy_setting_has(const struct weir_jobgraph *graph, enum weir_copy_setting setting, const char *value);

/* --- conversions --- */

/* True if a database can convert each value of a column to the other type, and distinct values stay distinct. */
static inline bool weir_copy_converts(struct weir_type from, struct weir_type to)
{
    enum { INT_CHARACTERS = 11, BIGINT_CHARACTERS = 20, SCALAR_CHARACTERS = 64 };
    bool is_timestamp = from.id == WEIR_TYPE_TIMESTAMP || from.id == WEIR_TYPE_TIMESTAMP_LTZ;
    if (to.id == WEIR_TYPE_TIMESTAMP || to.id == WEIR_TYPE_TIMESTAMP_LTZ) {
        return from.id == WEIR_TYPE_DATE || (is_timestamp && from.precision <= to.precision);
    }
    bool is_scalar = from.id == WEIR_TYPE_BOOLEAN || weir_type_is_numeric(from.id) || weir_type_is_time(from.id);
    uint32_t characters = from.id == WEIR_TYPE_DECIMAL     ? from.precision + (uint32_t)strlen("-0.")
                          : !weir_type_is_integer(from.id) ? SCALAR_CHARACTERS
                          : from.id == WEIR_TYPE_BIGINT    ? BIGINT_CHARACTERS
                                                           : INT_CHARACTERS;
    return to.id == WEIR_TYPE_VARCHAR && is_scalar && to.length >= characters;
}

#endif
