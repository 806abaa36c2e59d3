/*
 * Which rows of an ordered side (struct weir_join_range) a change of the other side must read. Pure.
 *
 * Rows are ordered by their position, which is stored: the column's value as a double, with bits that
 * sort as an int64_t. So numbers of any types and scales have one order. Nearby values may share a
 * position, so a span may have more rows than match, and the join's condition still decides.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_JOIN_JOIN_SPANS_H
#define WEIR_TASKMANAGER_OPERATORS_JOIN_JOIN_SPANS_H

#include "common/data/batch.h"

/* Of NULL and NaN, which match nothing. No span has it. */
#define WEIR_JOIN_NO_POSITION INT64_MIN

/* The positions from ends[0] to ends[1], both included; none if the first is greater. */
struct weir_join_span {
    int64_t ends[2];
};

#define WEIR_JOIN_SPAN_ALL ((struct weir_join_span){{INT64_MIN + 1, INT64_MAX}})
#define WEIR_JOIN_SPAN_NONE ((struct weir_join_span){{INT64_MAX, INT64_MIN + 1}})

int64_t weir_join_position(const struct weir_column *col, uint32_t row);

/* Narrows a span by a lower (0) or upper (1) bound at this position. */
void weir_join_span_limit(struct weir_join_span *span, uint32_t end, int64_t position);

/* For an update whose old and new row have these spans: gives disjoint spans with all rows that match
 * either, and returns their number. With only_changes, rows that match both may be left out. */
uint32_t weir_join_spans_of_update(struct weir_join_span old, struct weir_join_span new, bool only_changes,
                                   struct weir_join_span out_spans[2]);

#endif
