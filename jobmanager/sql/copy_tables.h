/*
 * Chooses the tables that the copy of a database has (database_copy.h), and their columns. At a copy's
 * first start, a table that cannot be copied is a problem of the script. At every later start, it
 * is only a *trouble*, a warning of the job, and the others go on. Pure; one thread.
 *
 * [COPY-5] A table that is new to a running copy must be new to the target, also with IF NOT EXISTS.
 *     Otherwise rows that the source does not have would stay there. It is left out until then.
 * [COPY-6] A table whose target cannot take its new shape is left out, and so is one whose target has
 *     lost a column. By COPY-5 it is copied anew once a person has removed it from the target.
 * [COPY-7] A table keeps its old shape and its state while it lacks a key or cannot be described,
 *     and for a while after it has gone. Migrations pass through such states.
 * [COPY-8] A column keeps its old type if that holds the new one.
 * [COPY-10] A table keeps its target without its state if the state cannot take the new shape, or if it
 *     was left out for its shape, and the target can take that now. Its snapshot removes no row that was
 *     deleted meanwhile. So it has WEIR_MARK_SWEEP until a verification has dealt with those rows
 *     (jobmanager/script/copy_sweep.h), and until then no checkpoint is transactionally consistent.
 * [COPY-11] A table that is copied as keyless (CDC-16) stays so when it gets a key, for as long as the log allows that.
 * [COPY-12] If the savepoint still has the state of a table of COPY-10, the new MERGE takes over its keys, converted
 *     to their new types. The snapshot then does remove those rows, and the sweep finds only rows of unknown origin.
 * [COPY-13] A target that is too large to alter, or whose key cannot be altered, is rebuilt. Each release writes to a shadow table, until a sweep finds no row
 *     missing or different there. The next release swaps the two tables before it starts, unless the table's shape has changed
 *     again. Other writers' rows would stay in the old table, so a copy with IF NOT EXISTS rebuilds only if its sweeps delete.
 *     An Iceberg table goes through the same releases, but its columns are replaced in place.
 */
#ifndef WEIR_JOBMANAGER_SQL_COPY_TABLES_H
#define WEIR_JOBMANAGER_SQL_COPY_TABLES_H

#include "common/catalog/copy_marks.h"
#include "jobmanager/sql/copy_problems.h"
#include "jobmanager/sql/outside_table.h"

/* The copy whose state the planned one takes over. */
struct weir_running_copy {
    /* The caller sets these. */
    const struct weir_jobgraph *graph;
    bool is_replaced;            /* by a user, so it gets a new plan even if its shape is the same */
    bool forgets_gone_tables;    /* (COPY-7) */
    struct weir_sql_texts unfit; /* the tables whose state would be lost */
    struct weir_sql_texts swept; /* (COPY-10) the tables that need no further sweep */
    struct weir_arena *arena;    /* for the troubles */

    /* Each planning sets these anew. */
    struct weir_sql_texts troubles, troubled_tables; /* a sentence and a name for each */
    struct weir_sql_texts restarted;                 /* (COPY-10) the unfit tables that continue without their state */
    bool has_gone_tables;
    bool has_no_table; /* every table was left out, which is a problem of the script */
};

struct weir_copied_table {
    const char *name;
    struct weir_sql_table source;
    struct weir_sql_table target; /* the source's columns in their order, and then those that only it has */
    bool exists;                  /* in the target */
    const char *lacks;            /* as WEIR_MARK_LACKS, for the columns of `target`; may be NULL */
    bool converts, needs_sweep;   /* as the marks of common/catalog/copy_marks.h */
    enum weir_copy_rebuild rebuild;
};
WEIR_SQL_LIST(weir_copied_tables, struct weir_copied_table);

struct weir_copy {
    struct weir_sql_session *session;
    const struct weir_sql_statement *statement;
    struct weir_sql_database from, to;
    const struct weir_sql_catalog *source, *target;
    const char *included, *excluded;        /* patterns; may be NULL */
    struct weir_copied_tables tables;       /* by name */
    struct weir_catalog_answer targets;     /* all tables of the target's database */
    const char *existing;                   /* a table that the target has already, or NULL */
    struct weir_sql_options target_options; /* of the statement, without their passwords */
    struct weir_sql_texts left_out;         /* as WEIR_SETTING_LEFT_OUT */
    struct weir_copy_problems problems;     /* of a first start */
};

/* These are called in this order, and return false after a problem. The first reads the statement's
 * patterns. The second asks the source. The third asks the target, and may leave tables out. At a first
 * start, the third reports what both have found. */
bool weir_copy_tables_read_choice(struct weir_copy *copy);
bool weir_copy_tables_choose(struct weir_copy *copy);
bool weir_copy_tables_fit(struct weir_copy *copy);

/* True if the running copy may write NULL into columns of other writers, which a new plan would end. */
bool weir_copy_tables_may_clear_others(const struct weir_copy *copy);

/* True if the cluster's level allows common/catalog/copy_marks.h. */
bool weir_copy_tables_may_mark(const struct weir_copy *copy);

/* (COPY-10) True if the source's options let a sweep delete rows of unknown origin. */
bool weir_copy_tables_may_force(const struct weir_table_spec *source);

/* (COPY-8) Whether a column of the type `wide` keeps that type when the source changes it to `narrow`. */
bool weir_copy_tables_keeps_type(struct weir_type wide, struct weir_type narrow);

/* A hash of the chosen tables, with their columns, keys and sweeps. It lies in the session's arena. */
const char *weir_copy_tables_shape(const struct weir_copy *copy);

#endif
