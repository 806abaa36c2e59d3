/*
 * What ASSEMBLE (common/plan/spec_assemble.h) stores for one key: its base rows and the results of the
 * arms, which are all called parts. When no change is on its way, each source has at most one. Pure.
 *
 * The stored bytes are the parts, oldest first. Numbers are LEB128:
 *
 *     2 * source + is_emitted | the weight, zigzag | length | references | length | row
 *
 * An arm's references are one key (rowkey.h) without its trailing zeros, with its length in front. Keys
 * are self-delimiting, so different ones stay different. A base row has those of all arms.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_JOIN_ASSEMBLY_H
#define WEIR_TASKMANAGER_OPERATORS_JOIN_ASSEMBLY_H

#include "common/plan/spec_assemble.h"

enum { WEIR_ASSEMBLY_SOURCES_MAX = 1 + WEIR_ASSEMBLE_ARMS_MAX };

struct weir_assembly_part {
    uint32_t source; /* 0: the base table; else 1 + the arm's number */
    bool is_emitted; /* it belongs to the key's output row, and is kept even with weight 0 */
    int64_t weight;  /* negative if a retraction has overtaken its insert */
    struct weir_slice references, row;
};

/* Zeros with a spec are empty. The parts borrow their bytes. */
struct weir_assembly {
    const struct weir_assemble_spec *spec;
    struct weir_assembly_part *parts;
    size_t count, cap;
};

/* An output row, with a slice for each source. */
struct weir_assembled_row {
    bool exists;
    struct weir_slice rows[WEIR_ASSEMBLY_SOURCES_MAX];
};

void weir_assembly_fini(struct weir_assembly *assembly);

/* Replaces the parts. False: the bytes are damaged. */
bool weir_assembly_decode(struct weir_assembly *assembly, struct weir_slice bytes) WEIR_CHECKED;

/* Returns a bit for each source that has a part in the bytes. */
uint64_t weir_assembly_encode(const struct weir_assembly *assembly, struct weir_buf *out);

/* Makes a part's references of keys[0][row] to keys[narms - 1][row], in the arena. */
struct weir_slice weir_assembly_references(const struct weir_slice *const *keys, uint32_t narms, uint32_t row, struct weir_arena *arena);

void weir_assembly_add(struct weir_assembly *assembly, const struct weir_assembly_part *change);

/* Marks the parts of the row that the key should have now (ASSEMBLE-1, ASSEMBLE-2). */
void weir_assembly_choose(struct weir_assembly *assembly);
void weir_assembly_emitted(const struct weir_assembly *assembly, struct weir_assembled_row *out_row);

#endif
