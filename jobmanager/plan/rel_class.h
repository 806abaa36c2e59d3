/*
 * The class of a rel has all that differs by its kind. A new kind is a row in rels.def, a member of
 * the union in rel.h, and a file rel_<name>.c. The general rules need no change.
 */
#ifndef WEIR_JOBMANAGER_PLAN_REL_CLASS_H
#define WEIR_JOBMANAGER_PLAN_REL_CLASS_H

#include "jobmanager/plan/rel_refs.h"

struct weir_shape;    /* traits.h */
struct weir_physical; /* physical.h */
struct weir_node;

/* What becomes of the input's columns, besides what `refs` names. */
enum weir_rel_columns {
    WEIR_COLUMNS_DROPPED,
    WEIR_COLUMNS_PASSED, /* they are the first columns of the output */
    WEIR_COLUMNS_READ,   /* the rel needs all of them */
};

struct weir_rel_class {
    enum weir_rel_columns columns;
    bool stores_columns; /* it may store, copy or shuffle rows, so unused columns are dropped first */
    bool has_side_input; /* its second input is outside its scope, and is needed as it is */
    /* Passes each expression and column number that refers to the input through `refs`, and
     * assigns the result. NULL: there are none. */
    void (*refs)(struct weir_rel *draft, struct weir_refs *refs);
    /* Adds the columns and sets the traits. It may complete the draft, and report problems that no
     * rule can mend. */
    void (*derive)(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape);
    /* Drops from the draft what it can of the columns that are not wanted, apart from passed ones.
     * Returns the columns that stay. NULL: all stay. */
    struct weir_column_set (*narrow)(struct weir_planner *planner, struct weir_rel *draft,
                                     struct weir_column_set wanted);
    /* Appends every member but the names of output columns, beginning with a space. The rule
     * `share` relies on that. NULL: there are none. */
    void (*format)(const struct weir_rel *rel, struct weir_buf *out);
    /* Whether the rel reads only the key of a retracted row. NULL: it does not. */
    bool (*ignores_old_values)(const struct weir_planner *planner, const struct weir_rel *rel);
    /* Adds the operators behind the nodes of the inputs. Returns the node that gives the rel's
     * rows, or NULL after it has reported why the rel cannot run. */
    struct weir_node *(*lower)(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs);
};

#define X(tag, name) extern const struct weir_rel_class weir__##name##_rel;
#include "jobmanager/plan/rels.def"
#undef X

const struct weir_rel_class *weir__rel_class(const struct weir_rel *rel);
bool weir__rel_is_side_input(const struct weir_rel *rel, uint32_t input);
const char *weir__rel_kind_name(const struct weir_rel *rel);

/* Appends the kind's name and the members. */
void weir__rel_format_line(const struct weir_rel *rel, struct weir_buf *out);

/* For `format`: append " a, b + 1" and " by (a, b)" and " order (c DESC)". */
void weir__format_exprs(struct weir_exprs exprs, struct weir_buf *out);
void weir__format_keys(const struct weir_rel *rel, struct weir_columns keys, struct weir_buf *out);
void weir__format_order(const struct weir_rel *rel, struct weir_rel_order order, struct weir_buf *out);

/* For `narrow`: keeps the wanted ones of the expressions that give the draft's last columns, and
 * their names unless `names` is NULL. */
struct weir_column_set weir__narrow_exprs(struct weir_planner *planner, const struct weir_rel *draft,
                                          struct weir_column_set wanted, struct weir_exprs *exprs,
                                          const char *const **names);

/* Passes the draft's references through `replace`. Returns whether one has changed. */
bool weir__rel_map(struct weir_planner *planner, struct weir_rel *draft, weir_ref_replacer *replace, void *ctx);

/* The rel's references to its input, with column numbers as expressions. */
struct weir_exprs weir__rel_refs(struct weir_planner *planner, const struct weir_rel *rel);

#endif
