/*
 * The state of binding one statement: its variables, its limits and its problems.
 *
 * A rel knows its columns by their places, which change with every join and projection. So the
 * binder gives each column a variable: a COLUMN node whose number is unique in the statement.
 * The binder's expressions read variables, and relation.h puts places in when it makes a rel.
 *
 * An expression or variable that is NULL had a problem, which is reported already. Functions accept
 * such a NULL, and quietly return NULL themselves.
 */
#ifndef WEIR_JOBMANAGER_SQL_BINDING_H
#define WEIR_JOBMANAGER_SQL_BINDING_H

#include "common/base/assert.h"
#include "jobmanager/plan/rel.h"
#include "jobmanager/sql/session.h"

/* Limits of one statement, with views and WITH written out wherever they are used. */
enum {
    WEIR_BIND_NODES_MAX = 10000,  /* queries, tables and joins */
    WEIR_BIND_TERMS_MAX = 500000, /* nodes of expressions, and columns of rels */
    WEIR_BIND_DEPTH_MAX = 600,    /* queries and joins within each other */
    WEIR_BIND_TERM_BYTES = 512,   /* other memory, such as that of long constants, counts as terms */
};

enum weir_bind_part { WEIR_BIND_NODE, WEIR_BIND_TERM, WEIR_BIND_PARTS };

struct weir_variable {
    struct weir_type type; /* an outer join makes it nullable */
    /* For subqueries: a rel that has every value of the variable, and the column's place there. */
    const struct weir_rel *source;
    uint32_t place;
    bool provisional; /* it comes from a subquery, whose value a row may meet before it is up to date */
    bool set_once;    /* it is provisional only in being NULL before it gets its one value */
};

struct weir_binding {
    struct weir_planner *planner;
    struct weir_sql_session *session;
    struct weir_variable *variables; /* on the heap */
    size_t nvariables, variables_cap;
    struct weir_sql_stars *stars; /* collects those of a new view; else NULL */
    bool looks_up;                /* the right side of a lookup join is being bound */
    bool in_pattern;              /* a call within MATCH_RECOGNIZE is being typed */
    uint32_t nodes, terms;
    uint32_t random_exprs; /* counts the random expressions that were bound */
    uint32_t depths[WEIR_BIND_PARTS]; /* how many parts of each kind are being bound */
    bool exhausted;           /* a limit was reached; nothing more is bound or reported */
    struct weir_expr_pos pos; /* of the statement */
};

void weir__problem(struct weir_binding *binding, struct weir_expr_pos pos, const char *format, ...)
    __attribute__((format(printf, 3, 4)));

/* Counts work against the limits. False after a problem. */
bool weir__spend(struct weir_binding *binding, uint32_t terms);

/* Each recursion lies between enter and leave. If enter returns false, leave is not called. */
bool weir__enter(struct weir_binding *binding, enum weir_bind_part part);
void weir__leave(struct weir_binding *binding, enum weir_bind_part part);

/* The end of a message about an unknown name: "; did you mean `x`?", or else "; expected `a`, `b`
 * or `c`". Empty if there are no names. */
const char *weir__suggest(struct weir_binding *binding, const char *name, const char *const *names, uint32_t count);

/* A type without NOT NULL, and "1 column" or "2 columns", for messages. */
const char *weir__type_words(struct weir_binding *binding, struct weir_type type);
const char *weir__count_words(struct weir_binding *binding, uint32_t count, const char *noun);

/* --- variables --- */

const struct weir_expr *weir__variable(struct weir_binding *binding, const char *name, struct weir_type type);

/* A variable for the value of an expression. */
const struct weir_expr *weir__variable_for(struct weir_binding *binding, const char *name, const struct weir_expr *expr);

/* Whether the expression reads a provisional variable. */
bool weir__is_provisional(const struct weir_binding *binding, const struct weir_expr *expr);

/* Whether no subquery can change the expression's value once that is not NULL. */
bool weir__is_set_once(const struct weir_binding *binding, const struct weir_expr *expr);

/* The expression that reads the variable at a place in the text, with the type that it has by now.
 * The variable of a bare NULL gives a bare NULL, which can still take any type. */
const struct weir_expr *weir__read(struct weir_binding *binding, const struct weir_expr *variable,
                                   struct weir_expr_pos pos);

void weir__make_nullable(struct weir_binding *binding, struct weir_exprs variables);

/* The variables that the expressions read, each once. */
struct weir_exprs weir__variables_of(struct weir_binding *binding, struct weir_exprs exprs);

/* --- lists; these functions change no list that they are given --- */

struct weir_exprs weir__list_of(struct weir_binding *binding, const struct weir_expr *expr);
struct weir_exprs weir__concat(struct weir_binding *binding, struct weir_exprs first, struct weir_exprs second);

/* The place of an equal expression or of the same variable, or WEIR_NOWHERE. */
uint32_t weir__place_of(struct weir_exprs list, const struct weir_expr *expr);

/* Whether no item is NULL. */
bool weir__all_bound(struct weir_exprs list);

/* Replaces each largest part of `expr` that equals an item of `from` by the same item of `to`.
 * Literals stay. A nullable replacement makes the nodes above it nullable. */
const struct weir_expr *weir__replace(struct weir_binding *binding, const struct weir_expr *expr,
                                      struct weir_exprs from, struct weir_exprs to);

/* --- typing --- */

/* weir_expr_bind_node, with its error reported. */
const struct weir_expr *weir__typed_node(struct weir_binding *binding, const struct weir_expr *node,
                                         struct weir_exprs args, const struct weir_expr *filter);

/* Gives a bare NULL a type that a column can have. */
const struct weir_expr *weir__storable(struct weir_binding *binding, const struct weir_expr *expr);

#endif
