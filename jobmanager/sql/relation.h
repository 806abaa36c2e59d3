/*
 * A relation is a rel with a variable for each column (binding.h). The functions here put further
 * rels on top of it, and take expressions over variables.
 *
 * A subquery may read outer variables, those of the queries around it, but a rel cannot. So the
 * relation of a subquery holds the rows for all outer rows at once, and has links: conditions that
 * select the rows which belong to one outer row. The links end as the condition of a join.
 *
 *     EXISTS (SELECT 1 FROM b WHERE b.n > 0 AND b.k = a.k)    rel: b where n > 0    link: b.k = a.k
 *
 * [CORR-1] A condition that reads an outer variable becomes a link. Projections keep the variables
 *     that links read.
 * [CORR-2] An operation on groups of rows needs links of the form `variable = outer expression`,
 *     and adds these variables, the link keys, to its own keys.
 * [CORR-3] In all other cases the relation imports the outer variables: it is joined, by its links,
 *     with their distinct values. It then has a copy of each, and its new links say that the copies
 *     equal the originals. This is the method of Neumann and Kemper, "Unnesting Arbitrary Queries".
 *
 * After a problem `rel` is NULL. The functions then still make variables, so that the rest of the
 * statement is checked. A relation may be copied by assignment.
 */
#ifndef WEIR_JOBMANAGER_SQL_RELATION_H
#define WEIR_JOBMANAGER_SQL_RELATION_H

#include "jobmanager/plan/temporal.h"
#include "jobmanager/sql/binding.h"

struct weir_relation {
    const struct weir_rel *rel;
    struct weir_exprs variables;
    struct weir_exprs links;
};

/* The rel, which may be NULL, with new variables. */
struct weir_relation weir__relation_of(struct weir_binding *binding, const struct weir_rel *rel);

/* One row: the input of a SELECT without FROM. */
struct weir_relation weir__relation_unit(struct weir_binding *binding, struct weir_expr_pos pos);

/* Whether one of the expressions reads a variable of the relation. */
bool weir__relation_is_read(struct weir_binding *binding, const struct weir_relation *rows, struct weir_exprs exprs);

/* The places of variables, and expressions with places for variables, as a rel over this one needs
 * them. The relation must have all these variables. A NULL among them makes its rel NULL. */
struct weir_columns weir__relation_places(struct weir_binding *binding, struct weir_relation *rows,
                                          struct weir_exprs variables);
struct weir_exprs weir__relation_lower(struct weir_binding *binding, struct weir_relation *rows,
                                       struct weir_exprs exprs);

/* Adds a rel that gives its input's columns and then `count` more, whose variables are returned. */
struct weir_exprs weir__relation_append(struct weir_binding *binding, struct weir_relation *rows, struct weir_rel draft,
                                        uint32_t count);

void weir__relation_filter(struct weir_binding *binding, struct weir_relation *rows, const struct weir_expr *condition);

/* Returns a variable for each expression, and adds columns for those that are not columns yet. */
struct weir_exprs weir__relation_compute(struct weir_binding *binding, struct weir_relation *rows,
                                         struct weir_exprs exprs);

/* For an expression that will be used in several others: if it is random, this computes it as a column
 * and returns its variable (RANDOM-2). Any other expression is returned as it is. */
const struct weir_expr *weir__relation_compute_random(struct weir_binding *binding, struct weir_relation *rows, const struct weir_expr *expr);

/* Makes the expressions the relation's first columns, with new variables, which are returned. Other
 * columns are dropped (CORR-1). `names` may be NULL. */
struct weir_exprs weir__relation_project(struct weir_binding *binding, struct weir_relation *rows,
                                         struct weir_exprs exprs, const char *const *names);

/* Drops all columns but these (CORR-1). */
void weir__relation_keep(struct weir_binding *binding, struct weir_relation *rows, struct weir_exprs variables);

/* Groups by the variables `keys`, which stay, and returns the variables of the aggregate calls. The
 * draft gives place, hints and empty sets. An outer row for which there are no rows gets no group. */
struct weir_exprs weir__relation_group(struct weir_binding *binding, struct weir_relation *rows, struct weir_exprs keys,
                                       struct weir_exprs calls, struct weir_rel draft);

/* Joins `right` to `left`. The draft gives place, hints, and in u.join the kind and the condition.
 * The links of `right` may read the variables of `left`, unless the join is RIGHT or FULL. */
void weir__relation_join(struct weir_binding *binding, struct weir_relation *left, struct weir_relation right,
                         struct weir_rel draft);

/* The same with FOR SYSTEM_TIME AS OF, unless `how` is NULL. Its event time is a variable of `left`. */
void weir__relation_join_as_of(struct weir_binding *binding, struct weir_relation *left, struct weir_relation right,
                               struct weir_rel draft, const struct weir_temporal *how);

/* --- outer variables --- */

/* Lets the subqueries that are bound from now on import the relation's variables. */
void weir__relation_export(struct weir_binding *binding, const struct weir_relation *rows);

/* The variables that the expressions read and the relation lacks. */
struct weir_exprs weir__relation_outer(struct weir_binding *binding, const struct weir_relation *rows,
                                       struct weir_exprs exprs);

/* Imports the variables `outer`, and those that the links read (CORR-3). Returns the copies of `outer`. */
struct weir_exprs weir__relation_import(struct weir_binding *binding, struct weir_relation *rows,
                                        struct weir_exprs outer);

/* Sets the links of a relation that has copies of the outer variables. */
void weir__relation_link(struct weir_binding *binding, struct weir_relation *rows, struct weir_exprs outer,
                         struct weir_exprs copies);

/* Imports what the expressions read, and returns them with copies in place of outer variables. */
struct weir_exprs weir__relation_localize(struct weir_binding *binding, struct weir_relation *rows,
                                          struct weir_exprs exprs);

/* The variables `keys` and the link keys (CORR-2), each once. */
struct weir_exprs weir__relation_keys(struct weir_binding *binding, struct weir_relation *rows, struct weir_exprs keys);

/* Adds a row of NULLs for each outer row for which the relation has none. */
void weir__relation_pad(struct weir_binding *binding, struct weir_relation *rows);

#endif
