/*
 * A table as a source or sink sees it. It is immutable once made, and lies in a job graph's arena.
 *
 * A table has three lists of columns. In a plain table they are the same, and only `schema` is set.
 *
 *     physical   what each record has, as declared        id, bid ROW<price, at>
 *     stored     what the connector reads or writes       bid.at, the metadata `offset`
 *     schema     what SOURCE gives or SINK takes          CAST(offset AS INT), TO_TIMESTAMP(bid.at)
 *
 * [TABLE-1] Connectors and formats never see computed columns: their `schema` is the stored one.
 *     Formats see no metadata columns either.
 * [TABLE-2] Stored columns are in the order of the record, and none lies within another one. A
 *     source may have none.
 * [TABLE-3] In a source, the metadata columns are the last of the stored ones. A sink stores all
 *     physical columns whole and in order, and its metadata columns may stand between them.
 */
#ifndef WEIR_COMMON_PLAN_TABLE_SPEC_H
#define WEIR_COMMON_PLAN_TABLE_SPEC_H

#include "common/data/schema.h"
#include "common/expr/expr.h"

struct weir_option {
    const char *key;
    const char *value; /* as written: secrets are still ${file:...} or ${env:...} and are resolved on the TaskManager */
    struct weir_expr_pos pos;
};

enum weir_on_error { WEIR_ON_ERROR_FAIL = 0, WEIR_ON_ERROR_SKIP = 1, WEIR_ON_ERROR_TABLE = 2 };

/* Where a stored column comes from. A field is NULL if a ROW on the way to it is NULL. */
struct weir_column_origin {
    const char *metadata;   /* the connector's key, such as "offset"; NULL: the members below apply */
    uint32_t column;        /* of the physical columns */
    const uint32_t *fields; /* a field of that ROW, a field of that field, and so on */
    uint32_t nfields;       /* 0: the whole column */
};

/* The connector that gives the rows of VALUES. People cannot name it in a table's options. */
#define WEIR_VALUES_CONNECTOR "values"

struct weir_table_spec {
    const char *name;
    const struct weir_schema *schema; /* referenced by the graph; its time column is the watermark's */
    const char *connector;            /* "datagen", "filesystem", "kafka", "print", "blackhole", ... */
    const char *format;               /* "json", ..., or NULL where the connector takes none */
    const struct weir_option *options; /* all `with` options but connector and format, checked against the catalog */
    uint32_t noptions;
    const uint32_t *primary_key; /* columns of schema, in the order written; NULL: none */
    uint32_t nprimary_key;
    bool has_watermark;
    int64_t watermark_delay_ms;       /* watermark = max event time - delay - 1 ms */
    enum weir_on_error on_error;
    const struct weir_table_spec *error_table; /* on_error == TABLE */
    uint32_t level;                   /* the cluster's when the job was submitted (weir_job_settings.level) */

    /* The members below need WEIR_LEVEL_0_2. table_columns.h sets the two pairs. */
    const struct weir_schema *physical;       /* NULL: the stored columns */
    const struct weir_column_origin *origins; /* with `physical`: one for each stored column */
    const struct weir_schema *stored;         /* NULL: schema */
    const struct weir_expr *const *computed;  /* with `stored`, bound over it: one for each column of schema */

    const uint32_t *partition_keys; /* PARTITIONED BY: of the physical columns */
    uint32_t npartition_keys;

    /* WEIR_VALUES_CONNECTOR: row by row, bound expressions that read no column and have the types
     * of the physical columns. */
    const struct weir_expr *const *cells;
    uint32_t nrows;

    /* Needs WEIR_LEVEL_0_3. A condition over the physical columns that reads only partition keys, and
     * is TRUE for every row that the job needs. A source may skip other partitions. NULL: none. */
    const struct weir_expr *partition_filter;

    /* Need WEIR_LEVEL_0_8. The tables whose changes this source reads from one log, each with only its
     * stored columns. The source's own columns are then those of spec_merge.h. */
    const struct weir_table_spec *const *members;
    uint32_t nmembers;

    /* Needs WEIR_LEVEL_0_14. The user's function that reads or writes the table, if the connector has
     * the fact `function`. Its one argument and its result are a ROW of the physical columns. */
    const struct weir_user_call *call;

    /* Only the planner reads the members below, and they are not shipped. */
    bool on_error_given;    /* an option has chosen on_error */
    const char *event_time; /* the column of event time, if the watermark has a hidden column; else NULL */
};

/* The option's value, or NULL when the table does not set it. */
const char *weir_table_option(const struct weir_table_spec *table, const char *key);

bool weir_table_is_partition_key(const struct weir_table_spec *table, uint32_t physical_column);

/* Whether the table's connector can read a field without the rest of its ROW. */
bool weir_table_reads_fields(const struct weir_table_spec *table);

/* Whether the table's lists of columns agree as said above. For tables from outside. */
bool weir_table_columns_agree(const struct weir_table_spec *table, bool sink);

/* The lowest level (common/base/level.h) at which a cluster can read or write the table. */
uint32_t weir_table_level(const struct weir_table_spec *table);

static inline const struct weir_schema *weir_table_stored(const struct weir_table_spec *table)
{
    return table->stored != NULL ? table->stored : table->schema;
}

static inline const struct weir_schema *weir_table_physical(const struct weir_table_spec *table)
{
    return table->physical != NULL ? table->physical : weir_table_stored(table);
}

static inline struct weir_column_origin weir_table_origin(const struct weir_table_spec *table, uint32_t stored_column)
{
    return table->physical != NULL ? table->origins[stored_column] : (struct weir_column_origin){.column = stored_column};
}

#endif
