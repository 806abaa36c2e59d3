/* The parts that the specifications of keyed operators have in common. */
#ifndef WEIR_COMMON_PLAN_SPEC_KEYS_H
#define WEIR_COMMON_PLAN_SPEC_KEYS_H

#include "common/data/sortkey.h"
#include "common/plan/spec_members.h"

/* The columns by which an operator keeps state. Its input must be hashed by the first `nspread` of
 * them, in this order. If nspread is 0, the input is hashed by no column or there is one subtask. */
struct weir_spec_keys {
    const uint32_t *columns;
    uint32_t count;
    uint32_t nspread;
};

struct weir_spec_order {
    const struct weir_sort_key *items;
    uint32_t count;
};

/* For a class's `members`. */
struct weir_spec_keys weir_members_keys(struct weir_spec_members *members, struct weir_spec_keys keys);
struct weir_spec_order weir_members_order(struct weir_spec_members *members, struct weir_spec_order order);

/* For `check`: whether the schema has these columns, and can be sorted by them. */
bool weir_spec_has_keys(const struct weir_schema *schema, struct weir_spec_keys keys);
bool weir_spec_has_order(const struct weir_schema *schema, struct weir_spec_order order);

/* For `check`: whether `whole` has the types of `part` from column `first` on, and whether two
 * schemas have the same types. Names and NOT NULL do not count. */
bool weir_spec_has_types(const struct weir_schema *whole, uint32_t first, const struct weir_schema *part);
bool weir_spec_same_types(const struct weir_schema *a, const struct weir_schema *b);

/* For `check`: whether equal values of both types have equal bytes. */
bool weir_spec_same_encoding(struct weir_type a, struct weir_type b);

/* For `check`: whether the two inputs have these keys, pairwise of the same encoding. */
bool weir_spec_keys_compare(const struct weir_opspec *op, struct weir_spec_keys left, struct weir_spec_keys right);

/* For `format`: append " by (a, b)" and " order (c DESC, d)". */
void weir_spec_format_keys(const struct weir_schema *schema, struct weir_spec_keys keys, struct weir_buf *out);
void weir_spec_format_order(const struct weir_schema *schema, struct weir_spec_order order, struct weir_buf *out);

#endif
