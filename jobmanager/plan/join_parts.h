/* What a join's condition says: which values must be equal, and how long a row can find matches. */
#ifndef WEIR_JOBMANAGER_PLAN_JOIN_PARTS_H
#define WEIR_JOBMANAGER_PLAN_JOIN_PARTS_H

#include "jobmanager/plan/traits.h"

/* No punctual row matches a stored one once the watermark has reached its column + offset_ms. */
struct weir_join_expiry {
    uint32_t column; /* of the row's side; WEIR_NOWHERE: the row can match for ever */
    int64_t offset_ms;
    uint32_t other_column; /* of the other side, or WEIR_NOWHERE; in a match it is at most column + offset_ms */
};

struct weir_join_parts {
    struct weir_exprs keys[2]; /* each over its own side, pairwise of the same encoding */
    uint64_t null_safe;        /* bit i is set if NULL equals NULL in key i */
    struct weir_exprs rest;    /* the other conjuncts */
    bool windowed;             /* the keys have the start and end of both sides' windows */
    bool by_clock;             /* the columns of `expiry` are processing times */
    struct weir_join_expiry expiry[2];   /* as table.exec.expire-by-watermark allows */
    struct weir_join_expiry possible[2]; /* what its value `all` would allow */
};

/* `join` may be a draft with its inputs and scope. */
struct weir_join_parts weir__join_parts(struct weir_planner *planner, const struct weir_rel *join);

/* The side (0: left) whose columns the expression reads, or WEIR_NOWHERE if it reads both or none. */
uint32_t weir__join_side_of(const struct weir_rel *join, const struct weir_expr *expr);

/* Adds the column whose value this key determines, if there is one. */
void weir__join_add_key_column(struct weir_column_set *columns, const struct weir_expr *key);

/* Whether this is a sink that forgets rows unless they are written again. A join must then pass on every update. */
bool weir__join_sink_expires(const struct weir_rel *rel);

/* The number that a side's first column has in the condition. */
static inline uint32_t weir__join_first_column(const struct weir_rel *join, uint32_t side)
{
    return side == 0 ? 0 : weir_rel_width(join->inputs.items[0]);
}

/* Whether the output can have NULLs in place of this side's row. */
static inline bool weir__join_pads(enum weir_join_kind kind, uint32_t side)
{
    return weir_join_emits_pairs(kind) && weir_join_emits_unmatched(kind, 1 - side);
}

#endif
