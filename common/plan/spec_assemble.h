/*
 * ASSEMBLE completes a star join, in which each row of a base table has at most one match in each
 * of several other tables. The joins themselves, called arms, store only a base row's key and its
 * references, which are the columns that their conditions read. ASSEMBLE stores the whole base
 * row, and appends the values that the arms have found for it.
 *
 * The left input has the base rows. The right input has the results of all arms: first the values of
 * each arm in turn, then keys and references, and last the arm's number as a BIGINT. The changes of
 * both may come in any order. The output has the left columns and then all values.
 *
 * [ASSEMBLE-1] A base row is emitted only with values that were found for its own references.
 * [ASSEMBLE-2] A key has at most one output row at any time. While a result is on its way, the key
 *     keeps its last row, unless it has no base row, or no result at all from an inner arm.
 */
#ifndef WEIR_COMMON_PLAN_SPEC_ASSEMBLE_H
#define WEIR_COMMON_PLAN_SPEC_ASSEMBLE_H

#include "common/plan/spec_keys.h"

enum { WEIR_ASSEMBLE_ARMS_MAX = 32 };

struct weir_assemble_arm {
    struct weir_spec_keys references[2]; /* in each input */
    const struct weir_schema *values;
    bool is_inner; /* it may have no result for a base row, which is then left out */
};

struct weir_assemble_spec {
    struct weir_spec_keys keys[2];
    const struct weir_assemble_arm *arms;
    uint32_t narms;
    bool upserts; /* an update has no -U */
};

#endif
