/*
 * An expression as a tree. The parser makes untyped trees of SQL text in Flink's dialect, and
 * binding (common/expr/expr.h) makes typed trees of them. Names of columns are case-sensitive and
 * may stand in backquotes; functions and keywords are case-insensitive.
 *
 * Trees live in the arena they were made in and are immutable once bound. A node may have several
 * parents: `a BETWEEN 1 AND 2` uses `a` twice. sql_calls.h says which calls special syntax becomes.
 */
#ifndef WEIR_COMMON_SQL_EXPR_TREE_H
#define WEIR_COMMON_SQL_EXPR_TREE_H

#include "common/base/arena.h"
#include "common/base/limits.h"
#include "common/data/value.h"

/* The numbers are on the wire: append only. */
enum weir_expr_kind {
    WEIR_EXPR_LITERAL = 0,
    WEIR_EXPR_COLUMN = 1,
    WEIR_EXPR_CALL = 2, /* functions and operators alike: "+", "=", "AND", "UPPER" */
    WEIR_EXPR_CAST = 3, /* args[0] to `type`; TRY_CAST when `safe` */
    WEIR_EXPR_CASE = 4, /* args: when, then, when, then, ..., else (always there after binding) */
    WEIR_EXPR_AGG = 5,  /* a call of an aggregate function; once bound, only the root of a tree */
    /* `args[0].name`, or with two arguments and no name `args[0][args[1]]`. The parser cannot tell
     * a table from a ROW, so the qualified name `t.a` is the FIELD "a" of the COLUMN "t". */
    WEIR_EXPR_FIELD = 6,
    /* The following kinds occur only in SQL statements, and never in a job graph. */
    WEIR_EXPR_SUBQUERY = 7, /* `query`, used as `subquery` says */
    WEIR_EXPR_OVER = 8,     /* args[0] OVER `over`; args[0] is an AGG or a CALL such as RANK() */
};

enum weir_subquery_kind {
    WEIR_SUBQUERY_SCALAR, /* (query) */
    WEIR_SUBQUERY_EXISTS, /* EXISTS (query) */
    WEIR_SUBQUERY_IN,     /* args[0] IN (query); `(a, b) IN` has a call of ROW there */
    WEIR_SUBQUERY_SOME,   /* args[0] < SOME (query), or ANY; `name` is the comparison */
    WEIR_SUBQUERY_ALL,    /* args[0] < ALL (query); `name` is the comparison */
};

/* A place in the source text. Line and column start at 1; column and length count characters.
 * 0 means unknown. An operation has the place of its operator, and a call that of its name. */
struct weir_expr_pos {
    uint32_t line, column, length;
};

struct weir_sql_query; /* sql_ast.h */
struct weir_sql_over;
struct weir_user_call; /* common/expr/spec_function.h */

struct weir_expr {
    enum weir_expr_kind kind;
    struct weir_type type; /* set by binding; by parsing only for CAST's target and literals */
    struct weir_expr_pos pos;
    /* Identifies the written node among its copies, or is 0. Of bound nodes only random calls keep it
     * (common/expr/random_calls.h). Its value differs from one parse to the next. */
    uint64_t origin;
    /* LITERAL */
    struct weir_value value;
    /* COLUMN, FIELD: the name as written, and after binding the index in the input or the ROW */
    const char *name; /* also: the function's name in upper case (CALL, AGG) */
    uint32_t column;
    /* The operands of all other kinds */
    struct weir_expr **args;
    uint32_t nargs;
    bool safe;     /* TRY_CAST */
    bool distinct; /* AGG(DISTINCT x) */
    bool star;     /* COUNT(*) */
    struct weir_expr *filter; /* AGG(...) FILTER (WHERE filter), or NULL */
    uint32_t fn; /* CALL after binding: the chosen row of the function table of common/expr */
    const char *zone; /* CALL, CAST after binding: the time zone that it computes in; NULL: UTC */
    const struct weir_user_call *user; /* CALL, AGG after binding: set for a user's function (USERFN-3) */
    const char *arg_name; /* before binding: the name before `=>`, if the node is a named argument */
    /* SUBQUERY */
    enum weir_subquery_kind subquery;
    const struct weir_sql_query *query;
    /* OVER */
    const struct weir_sql_over *over;
    /* The size of the tree below and including this node, shared parts counted each time, and its
     * height. Parsing and binding keep both. */
    uint32_t nodes, depth;
};

/* Parses one expression of a job file and nothing behind it; the keywords of statements are plain
 * names here. Errors carry line and column inside the text ("1:14: expected ..., found ...").
 * LIMIT: nesting or size. */
enum weir_rc weir_expr_parse(struct weir_slice text, struct weir_arena *arena, struct weir_expr **out_expr,
                             struct weir_error *err) WEIR_CHECKED;

/* The expression as SQL text, for plans and messages. Parsing the text gives the same tree, except
 * that subqueries and the windows of OVER are written as "(...)". */
void weir_expr_format(const struct weir_expr *expr, struct weir_buf *out);

/* Whether the bound expression reads no column (then it was folded, unless it is not deterministic). */
bool weir_expr_is_constant(const struct weir_expr *expr);

#endif
