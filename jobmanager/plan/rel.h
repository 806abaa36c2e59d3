/*
 * A rel is a relational operation, such as a filter or a join. SQL and job files both become rels.
 * Expressions and column numbers in a rel refer to its input; a join numbers its left columns first.
 *
 * [REL-1] A rel never changes. Its maker derives its schema and traits, and a rule makes new rels.
 *     So a rel may be the input of several others, and is then computed once.
 * [REL-2] A maker returns NULL after it has reported a problem. It returns NULL quietly if it is
 *     given a NULL input or expression, so that one mistake is reported once.
 * [REL-3] Columns are known by number. Their names may repeat or be NULL: the schema then has `a`
 *     and `a0`, or `EXPR$2` for the third column.
 * [REL-4] A conjunct of a condition sees only the rows for which those before it are TRUE.
 *
 * Makers keep the arrays and strings that they are given, which must live as long as the planner.
 * rel_class.h says how a kind is added.
 */
#ifndef WEIR_JOBMANAGER_PLAN_REL_H
#define WEIR_JOBMANAGER_PLAN_REL_H

#include "common/plan/spec_call.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_over.h"
#include "common/plan/spec_rank.h"
#include "jobmanager/plan/bound.h"
#include "jobmanager/plan/program_rels.h"

enum weir_rel_kind {
#define X(tag, name) WEIR_REL_##tag,
#include "jobmanager/plan/rels.def"
#undef X
};

/* A list of rels. Zeros are the empty list, and a list over another's array has cap 0. */
struct weir_rels {
    const struct weir_rel **items;
    uint32_t count, cap;
};

struct weir_rel_order {
    const struct weir_sort_key *items;
    uint32_t count;
};

/* SCAN gives `columns`, which are columns of table->schema and fields within them. */
struct weir_rel_scan {
    const struct weir_table_spec *table;
    struct weir_exprs columns; /* none: the maker lists all columns */
};

/* NORMALIZE makes the changes of a SCAN fit for other rels (rel_normalize.h). */
struct weir_rel_normalize {
    struct weir_columns key; /* none: the changes are complete already */
    bool gives_versions;     /* it gives every change, even in batch mode */
};

/* VALUES gives nrows rows (maybe none) of constants, which have the types of `fields`. */
struct weir_rel_values {
    const struct weir_field *fields;
    uint32_t nfields; /* at least 1 */
    struct weir_exprs cells; /* row by row */
    uint32_t nrows;
};

struct weir_rel_project {
    struct weir_exprs exprs;
    const char *const *names; /* the array or a name may be NULL: a plain column keeps its name */
    bool apart;               /* it gets an operator of its own */
};

enum weir_rel_window_kind { WEIR_REL_TUMBLE, WEIR_REL_HOP, WEIR_REL_CUMULATE, WEIR_REL_SESSION };

/* WINDOW, a window table function, gives the input's columns, window_start, window_end and
 * window_time. The planner checks the sizes, and that the column is a time attribute. */
struct weir_rel_window {
    enum weir_rel_window_kind kind;
    uint32_t time_column;
    int64_t size_ms;  /* SESSION: the gap */
    int64_t slide_ms; /* HOP: the slide; CUMULATE: the step; else ignored */
    int64_t offset_ms;
    struct weir_columns partition; /* SESSION */
    const char *zone; /* derived: the session's, if the time is a TIMESTAMP_LTZ (local_window.h) */
};

/* AGG gives the keys, then the calls. Without calls it is DISTINCT. GROUP BY window_start,
 * window_end is an AGG above a WINDOW, of which a rule makes a WINDOW_AGG. That gives window_start
 * and window_end in front of its keys. */
struct weir_rel_agg {
    struct weir_columns keys;
    struct weir_exprs calls;       /* of kind WEIR_EXPR_AGG; their arguments may be any expression */
    const char *const *names;      /* of the calls; the array or a name may be NULL */
    struct weir_rel_window window; /* WINDOW_AGG */
    bool with_time;                /* WINDOW_AGG: window_time follows window_end */
    bool merges_buckets;           /* it is the second phase of the rule `split_distinct` */
    struct weir_exprs empty_sets;  /* the literal numbers of the grouping sets (); the last key is the set's number */
    bool defaulted;                /* the rule `empty` has seen to the result over no rows */
    struct weir_group_expiry expiry; /* AGG of inserts without a window; a TTL overrides it */
    bool could_expire;               /* it would have an expiry if the settings allowed that */
};

/* JOIN gives the left columns, then the right ones; a semi or anti join only the left ones. */
struct weir_rel_join {
    enum weir_join_kind kind;
    const struct weir_expr *condition; /* TRUE for a cross join */
    bool broadcasts[2];                /* the hint BROADCAST names this input */
    struct weir_columns kept;          /* the rule `prune` leaves these, even if nothing reads them */
};

/* LOOKUP and PREDICT give the input's columns, then the matches that a table or model answers. */
struct weir_rel_call {
    const struct weir_table_spec *table;
    const struct weir_schema *parameters; /* the table's key columns, or the model's INPUT */
    struct weir_columns arguments;
    struct weir_call_options options;
    bool shuffles;        /* equal arguments go to one subtask, so that the caches do not overlap */
    const char *database; /* of a model in the stored catalog; else NULL */
};

/* ASYNC_FUNCTION gives the input's columns, then what a user's function answers as its matches. */
struct weir_rel_async_function {
    const struct weir_expr *call, *guard; /* as in common/plan/spec_async_function.h */
    const struct weir_schema *row;
};

/* AS_OF gives the first input's columns, then the version from the second input as its matches.
 * Each input numbers its own columns. */
struct weir_rel_as_of {
    struct weir_columns keys[2];
    uint32_t time_columns[2];
};

/* MATCHES gives a row for each match in a column: the input's columns, then those of `row`. */
struct weir_rel_matches {
    uint32_t column;
    const struct weir_schema *row;
    bool outer;
    struct weir_columns reads;
    const struct weir_expr *condition; /* over the columns of `row`, then those in `reads`; or NULL */
};

/* OVER gives the input's columns, then the calls. Each is a typed node of kind WEIR_EXPR_AGG, also
 * ROW_NUMBER, RANK, DENSE_RANK, LAG and LEAD. Calls with another window need another rel. */
struct weir_rel_over {
    struct weir_columns partition;
    struct weir_rel_order order;
    struct weir_over_frame frame;
    struct weir_exprs calls;
    const char *const *names;
};

/* RANK gives the rows whose rank is first to last. A rule makes it of a FILTER above an OVER. */
struct weir_rel_rank {
    enum weir_rank_kind kind;
    struct weir_columns partition;
    struct weir_rel_order order;
    int64_t first, last;
    const char *number; /* the name of a last column with the rank; NULL: there is none */
};

/* RECOGNIZE is MATCH_RECOGNIZE. It gives a column for each term of the pattern's measures, of which the
 * first are the partition's columns. Each condition of the pattern is whole in its `of_match`. */
struct weir_rel_recognize {
    struct weir_columns partition;
    struct weir_rel_order order; /* not empty */
    const struct weir_recognize_spec *pattern; /* common/plan/spec_recognize.h */
};

/* UNION (always ALL) and SET_OP have inputs with the same types, and the first one's names. */
struct weir_rel_set_op {
    bool except; /* EXCEPT, else INTERSECT */
    bool all;
};

/* UNNEST gives a row for each element: the input's columns, then the element (a column for each
 * field of a ROW; key and value of a MAP), then its number from 1 if `ordinality`. */
struct weir_rel_unnest {
    uint32_t column;
    bool outer; /* a row without elements is kept, with NULLs */
    bool ordinality;
};

/* TABLE_CALL gives a row for each one that a user's function makes: the input's columns, then the
 * fields of the function's result. */
struct weir_rel_table_call {
    const struct weir_expr *call; /* its operands are columns */
    bool outer;                   /* a row for which it makes none is kept, with NULLs */
};

/* EXPAND gives a row for each grouping set: the input's columns, then a copy of each key, which is
 * NULL if the set lacks it, then `$set` BIGINT, the set's number from 0. */
struct weir_rel_expand {
    struct weir_columns keys; /* at most 64 */
    const uint64_t *sets;     /* bit i is set if the set has keys.items[i] */
    uint32_t nsets;
};

/* SORT is ORDER BY, LIMIT, or both. */
struct weir_rel_sort {
    struct weir_rel_order order;
    int64_t offset;
    int64_t limit; /* -1: none */
};

/* SINK has an input with the types of table->schema. The planner sees to names and NOT NULL. */
struct weir_rel_sink {
    const struct weir_table_spec *table;
};

struct weir_traits; /* traits.h */

struct weir_rel {
    enum weir_rel_kind kind;
    struct weir_expr_pos pos;
    struct weir_rels inputs;
    const char *uid; /* the id of a job file's step, or a hint's; NULL: made of the rel's meaning */
    struct {
        bool given;
        int64_t ms;
    } ttl[2]; /* the hint STATE_TTL, for each input */
    union {
        struct weir_rel_scan scan;
        struct weir_rel_normalize normalize;
        struct weir_rel_values values;
        enum weir_side dropped; /* rel_dropped.h */
        const struct weir_expr *filter;
        struct weir_rel_project project;
        struct weir_rel_window window;
        struct weir_rel_agg agg; /* AGG, WINDOW_AGG */
        struct weir_rel_join join;
        const struct weir_assemble_spec *assemble; /* common/plan/spec_assemble.h; lowering orders its keys */
        struct weir_rel_call call; /* LOOKUP, PREDICT */
        struct weir_rel_async_function async_function;
        struct weir_rel_as_of as_of;
        struct weir_rel_matches matches;
        struct weir_rel_over over;
        struct weir_rel_rank rank;
        struct weir_rel_recognize recognize;
        const struct weir_process_spec *process; /* common/plan/spec_process.h; its columns are those of the inputs */
        struct weir_rel_hosted hosted;
        struct weir_rel_stream stream; /* FROM_STREAM, TO_STREAM */
        struct weir_rel_set_op set_op;
        struct weir_rel_unnest unnest;
        struct weir_rel_table_call table_call;
        struct weir_rel_expand expand;
        struct weir_rel_sort sort;
        struct weir_rel_sink sink;
    } u;
    /* The maker sets the rest. */
    const struct weir_schema *schema; /* SINK: the table's */
    const struct weir_schema *scope;  /* the columns that its expressions see; NULL without inputs */
    const struct weir_traits *traits;
    uint32_t id; /* counts the planner's rels from 0, so an input's is less than its reader's */
    uint32_t depth;
};

void weir_rels_add(struct weir_planner *planner, struct weir_rels *list, const struct weir_rel *rel);

/* Makes a rel like the draft, which may be a changed copy of another rel. The other two makers set
 * the draft's inputs first:
 *
 *     weir_rel_make1(planner, input, (struct weir_rel){.kind = WEIR_REL_SORT, .pos = pos, .u.sort = sort})
 */
const struct weir_rel *weir_rel_make(struct weir_planner *planner, struct weir_rel draft);
const struct weir_rel *weir_rel_make1(struct weir_planner *planner, const struct weir_rel *input, struct weir_rel draft);
const struct weir_rel *weir_rel_make2(struct weir_planner *planner, const struct weir_rel *left,
                                      const struct weir_rel *right, struct weir_rel draft);

/* Short forms. A filter by TRUE returns its input. */
const struct weir_rel *weir_rel_filter(struct weir_planner *planner, const struct weir_rel *input,
                                       const struct weir_expr *condition);
const struct weir_rel *weir_rel_project(struct weir_planner *planner, const struct weir_rel *input,
                                        struct weir_exprs exprs, const char *const *names);
const struct weir_rel *weir_rel_select(struct weir_planner *planner, const struct weir_rel *input,
                                       struct weir_columns columns);

static inline uint32_t weir_rel_width(const struct weir_rel *rel)
{
    return weir_schema_count(rel->schema);
}

/* A schema that the planner owns, named as REL-3 says. NULL after a reported problem. */
const struct weir_schema *weir_rel_schema(struct weir_planner *planner, const struct weir_field *fields, uint32_t count,
                                          struct weir_expr_pos pos);

/* The roots and all rels below them, each once and behind its inputs. */
struct weir_rels weir_rels_below(struct weir_planner *planner, struct weir_rels roots);

/* By id: how often each rel is an input of these rels. */
const uint32_t *weir_rels_count_readers(struct weir_planner *planner, struct weir_rels rels);

/* Appends the rel and those below it, one a line. */
void weir_rel_format(struct weir_planner *planner, const struct weir_rel *rel, struct weir_buf *out);

#endif
