/*
 * AS_OF is the first part of a temporal join in event time. Each row of its right input is a version
 * of its key, valid from its time until the next version; a -D is a version without a row. When the
 * watermark reaches the time of a left row, the row is emitted with the version that was valid then
 * as a column of matches (spec_matches.h). The left input has only inserts.
 */
#ifndef WEIR_COMMON_PLAN_SPEC_AS_OF_H
#define WEIR_COMMON_PLAN_SPEC_AS_OF_H

#include "common/plan/spec_matches.h"

/* Both members are for the left and the right input. */
struct weir_as_of_spec {
    struct weir_spec_keys keys[2]; /* pairwise of the same encoding */
    uint32_t time_columns[2];
};

#endif
