/*
 * What the planner of a database copy (jobmanager/sql/database_copy.h) and the connectors tell each
 * other, beyond catalog_hooks.h. All of it needs WEIR_LEVEL_0_12. Pure.
 */
#ifndef WEIR_COMMON_CATALOG_COPY_MARKS_H
#define WEIR_COMMON_CATALOG_COPY_MARKS_H

#include "common/plan/jobgraph.h"

/* In a catalog of PostgreSQL's changes, this database has the tables of all schemas, named as in the catalog "jdbc". */
#define WEIR_ALL_SCHEMAS "*"

/* --- marks of a sink --- */

/* The job writes all rows of the table again, so `make_table` may convert columns as weir_copy_converts allows. */
#define WEIR_MARK_CONVERTS "$converts"

/* (COPY-10) The target may have rows that the job's state lacks. The value says what a verification does with them. */
#define WEIR_MARK_SWEEP "$sweep"
#define WEIR_SWEEP_DELETE "delete"
#define WEIR_SWEEP_REPORT "report"

/* (COPY-13) The table is being rebuilt. It needs WEIR_LEVEL_0_13. The connector "iceberg" has no shadow table: with FILL it
 * replaces the columns that it cannot widen. */
#define WEIR_MARK_REBUILD "$rebuild"
enum weir_copy_rebuild {
    WEIR_REBUILD_NONE,
    WEIR_REBUILD_FILL, /* `make_table` creates a shadow table unless the table fits, and the sink writes to that */
    WEIR_REBUILD_SWAP, /* `make_table` puts the shadow table, if there is one, in the table's place */
};

/* The mark's value, which is NULL for NONE. */
static inline const char *weir_copy_rebuild_text(enum weir_copy_rebuild rebuild)
{
    return rebuild == WEIR_REBUILD_NONE ? NULL : rebuild == WEIR_REBUILD_FILL ? "fill" : "swap";
}

static inline enum weir_copy_rebuild weir_copy_rebuild_of(const struct weir_table_spec *table)
{
    const char *mark = weir_table_option(table, WEIR_MARK_REBUILD);
    return mark == NULL                                                   ? WEIR_REBUILD_NONE
           : strcmp(mark, weir_copy_rebuild_text(WEIR_REBUILD_FILL)) == 0 ? WEIR_REBUILD_FILL
                                                                          : WEIR_REBUILD_SWAP;
}

/* (CDC-15) A row that the server rejects does not fail the job. The sink drops and reports it, and the source pauses the table. */
#define WEIR_MARK_PAUSES "$pauses"

/* --- questions --- */

/* A mark of the question WEIR_QUESTION_SHAPES that a copy asks. The value names the database's role. */
#define WEIR_MARK_COPY_ROLE "$copy-role"
#define WEIR_COPY_SOURCE "source"
#define WEIR_COPY_NEW_SOURCE "new source" /* at the first start: `describe` also checks that each table can be read */
#define WEIR_COPY_TARGET "target"

/* A table's description in the answer may have *findings*: options whose keys begin with one of these. */
#define WEIR_FINDING_SERVER "$server"       /* why no table can be read */
#define WEIR_FINDING_PROBLEM "$problem"     /* why this table cannot be read */
#define WEIR_FINDING_FIX "$fix"             /* a statement that must be run before it can be read */
#define WEIR_FINDING_GENERATED "$generated" /* the name of a column that the target computes itself */
#define WEIR_FINDING_SLOTS "$slots"         /* the server's idle replication slots, each between commas. It needs WEIR_LEVEL_0_13 */
#define WEIR_FINDING_OLD_ROWS "$old-rows"   /* the log has each old row whole, so the table can be read without its key */

/* --- settings of the job that no user gives --- */

/* The patterns of INCLUDING TABLE and EXCLUDING TABLE, as regular expressions for whole names. */
#define WEIR_SETTING_INCLUDED "$included"
#define WEIR_SETTING_EXCLUDED "$excluded"

/* NULL if the job lacks it. */
static inline const char *weir_copy_setting(const struct weir_jobgraph *graph, const char *key)
{
    for (uint32_t i = 0; i < graph->settings.ngiven; i++) {
        if (strcmp(graph->settings.given[i].key, key) == 0) {
            return graph->settings.given[i].value;
        }
    }
    return NULL;
}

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
