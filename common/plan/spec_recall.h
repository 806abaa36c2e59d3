/*
 * RECALL makes retractions match their rows when some columns hold volatile values, such as NOW().
 * It keeps the live rows, and replaces each retraction by a kept row of the same key. The output has
 * the input's columns.
 */
#ifndef WEIR_COMMON_PLAN_SPEC_RECALL_H
#define WEIR_COMMON_PLAN_SPEC_RECALL_H

#include "common/plan/spec_keys.h"

struct weir_recall_spec {
    struct weir_spec_keys keys; /* the live rows of a key differ only in volatile values */
    /* A unique key of the input, if one is known. It may have no columns. Only plans of
     * WEIR_LEVEL_0_15 have it, and the state does not depend on it. */
    bool has_identity;
    const uint32_t *identity;
    uint32_t nidentity;
};

#endif
