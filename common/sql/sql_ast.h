/*
 * Queries as the parser makes them; sql_statement.h has the statements around them. Everything lies
 * in the parser's arena and is not changed afterwards, so a view can be bound many times.
 *
 * A part that was not written is NULL, empty or false. The parser checks syntax only. It limits the
 * depth of a statement (WEIR_SQL_DEPTH_MAX), but not what views and WITH add when they are expanded.
 */
#ifndef WEIR_COMMON_SQL_SQL_AST_H
#define WEIR_COMMON_SQL_SQL_AST_H

#include "common/sql/expr_tree.h"

enum { WEIR_SQL_DEPTH_MAX = 2500 }; /* queries, set operations, joins and expressions within each other */

#define WEIR_SQL_LIST(name, type) \
    struct name {                 \
        type *items;              \
        uint32_t count;           \
    }

/* Appends to a list that is empty or was built by this macro alone. */
#define WEIR_SQL_ADD(arena, list, item)                                                           \
    ((list).items = weir_sql_list_grow(arena, (list).items, (list).count, sizeof(*(list).items)), \
     (list).items[(list).count] = (item), (void)(list).count++)
void *weir_sql_list_grow(struct weir_arena *arena, void *items, uint32_t count, size_t item_bytes);

/* An identifier or a string, without its quotes. */
struct weir_sql_name {
    const char *text;
    struct weir_expr_pos pos;
};

/* The name of a table or view: [[catalog.]database.]name. */
struct weir_sql_path {
    const char *catalog, *database, *name;
    struct weir_expr_pos pos;
    const char *file; /* a string stands for the path, as in FROM 'orders.csv', and `name` is then `orders` */
};

/* 'key' = 'value'. A hint's argument without `=` has only a key. */
struct weir_sql_option {
    struct weir_sql_name key, value;
};

WEIR_SQL_LIST(weir_sql_list, struct weir_expr *);
WEIR_SQL_LIST(weir_sql_texts, const char *);
WEIR_SQL_LIST(weir_sql_names, struct weir_sql_name);
WEIR_SQL_LIST(weir_sql_options, struct weir_sql_option);

/* OPTIONS('k' = 'v'), STATE_TTL('a' = '1d'), BROADCAST(t). */
struct weir_sql_hint {
    struct weir_sql_name name; /* in upper case */
    struct weir_sql_options options;
};
WEIR_SQL_LIST(weir_sql_hints, struct weir_sql_hint);

/* --- ORDER BY and OVER --- */

enum weir_sql_nulls { WEIR_SQL_NULLS_DEFAULT, WEIR_SQL_NULLS_FIRST, WEIR_SQL_NULLS_LAST };

struct weir_sql_order {
    struct weir_expr *expr;
    bool descending;
    enum weir_sql_nulls nulls;
};
WEIR_SQL_LIST(weir_sql_orders, struct weir_sql_order);

enum weir_sql_bound_kind {
    WEIR_SQL_UNBOUNDED_PRECEDING,
    WEIR_SQL_PRECEDING,
    WEIR_SQL_CURRENT_ROW,
    WEIR_SQL_FOLLOWING,
    WEIR_SQL_UNBOUNDED_FOLLOWING,
};

struct weir_sql_bound {
    enum weir_sql_bound_kind kind;
    struct weir_expr *distance; /* PRECEDING, FOLLOWING */
    struct weir_expr_pos pos;
};

enum weir_sql_frame { WEIR_SQL_FRAME_NONE, WEIR_SQL_FRAME_ROWS, WEIR_SQL_FRAME_RANGE };

/* The window behind OVER, or one that the clause WINDOW defines. */
struct weir_sql_over {
    struct weir_expr_pos pos;
    struct weir_sql_name name; /* WINDOW name AS (...) */
    struct weir_sql_name base; /* OVER base, OVER (base ORDER BY ...) */
    struct weir_sql_list partition;
    struct weir_sql_orders order;
    enum weir_sql_frame frame;
    struct weir_sql_bound lower, upper; /* with a frame; without BETWEEN, upper is CURRENT ROW */
};
WEIR_SQL_LIST(weir_sql_overs, struct weir_sql_over);

/* --- FROM --- */

enum weir_sql_from_kind {
    WEIR_SQL_FROM_TABLE,    /* path: a table, a view, or a query of WITH */
    WEIR_SQL_FROM_QUERY,    /* (query), also (VALUES ...) */
    WEIR_SQL_FROM_JOIN,     /* left, right */
    WEIR_SQL_FROM_FUNCTION, /* TABLE(function(args)) or function(args): TUMBLE, HOP ... */
    WEIR_SQL_FROM_UNNEST,   /* UNNEST(exprs) */
    WEIR_SQL_FROM_RECOGNIZE, /* left MATCH_RECOGNIZE (recognize) */
};

enum weir_sql_join_kind {
    WEIR_SQL_JOIN_INNER,
    WEIR_SQL_JOIN_LEFT,
    WEIR_SQL_JOIN_RIGHT,
    WEIR_SQL_JOIN_FULL,
    WEIR_SQL_JOIN_CROSS, /* CROSS JOIN, or a comma; as in Flink, both bind like other joins */
};

/* An argument of a table function. Exactly one of table, model, descriptor and expr is set. */
struct weir_sql_arg {
    struct weir_expr_pos pos;
    struct weir_sql_name name;        /* NAME => argument, in upper case */
    const char *written_name;         /* the same in its own case */
    struct weir_sql_from *table;      /* TABLE t, or (query) */
    struct weir_sql_names partition;  /* TABLE t PARTITION BY a, or BY (a, b) */
    struct weir_sql_orders order;     /* TABLE t ORDER BY ts, or BY (ts, a DESC); each item is a column */
    struct weir_sql_path model;       /* MODEL m */
    struct weir_sql_names descriptor; /* DESCRIPTOR(ts) */
    struct weir_expr *expr;
};
WEIR_SQL_LIST(weir_sql_args, struct weir_sql_arg);

struct weir_sql_from {
    enum weir_sql_from_kind kind;
    struct weir_expr_pos pos;
    struct weir_sql_name alias;    /* AS alias (columns); a JOIN has none */
    struct weir_sql_names columns;
    bool lateral;
    bool alias_is_join_word; /* the alias is an otherwise unused word such as ANTI before JOIN */
    /* TABLE */
    struct weir_sql_path path;
    struct weir_sql_hints hints;
    struct weir_expr *as_of; /* FOR SYSTEM_TIME AS OF */
    /* QUERY */
    struct weir_sql_query *query;
    /* JOIN. Unless it is CROSS, exactly one of natural, on and using is set. */
    enum weir_sql_join_kind join;
    struct weir_sql_from *left, *right;
    bool natural;
    struct weir_expr *on;
    struct weir_sql_names using;
    /* FUNCTION */
    struct weir_sql_name function; /* in upper case */
    struct weir_sql_args args;
    /* UNNEST */
    struct weir_sql_list exprs;
    bool ordinality; /* WITH ORDINALITY */
    /* RECOGNIZE (sql_pattern.h) */
    const struct weir_sql_recognize *recognize;
    uint32_t depth;  /* the height of the tree from here down */
};

/* --- queries --- */

/* Bytes of a statement's text. */
struct weir_sql_range {
    uint32_t begin, end;
};

/* An item of SELECT. `*` has star set and no expr; `t.*` has star set, and `t` as expr. */
struct weir_sql_item {
    struct weir_expr_pos pos;
    struct weir_expr *expr;
    bool star;
    struct weir_sql_range source; /* of a star, or of the word TABLE that stands for one; else empty */
    struct weir_sql_name alias;
};
WEIR_SQL_LIST(weir_sql_items, struct weir_sql_item);

/* WITH name (columns) AS (query). It sees those before it, and hides one of the same name. */
struct weir_sql_cte {
    struct weir_sql_name name;
    struct weir_sql_names columns;
    struct weir_sql_query *query;
};
WEIR_SQL_LIST(weir_sql_ctes, struct weir_sql_cte);

enum weir_sql_query_kind {
    WEIR_SQL_QUERY_SELECT,
    WEIR_SQL_QUERY_VALUES,
    WEIR_SQL_QUERY_UNION,
    WEIR_SQL_QUERY_INTERSECT,
    WEIR_SQL_QUERY_EXCEPT,
};

/* `TABLE t` is parsed as `SELECT * FROM t`. A query in parentheses that gets a second WITH, ORDER BY
 * or LIMIT from outside is parsed as `SELECT * FROM (query)`. */
struct weir_sql_query {
    enum weir_sql_query_kind kind;
    struct weir_expr_pos pos; /* of SELECT, VALUES, UNION ... */
    struct weir_sql_ctes ctes;
    /* SELECT */
    struct weir_sql_hints hints;
    bool distinct;
    struct weir_sql_items items;
    struct weir_sql_from *from;
    struct weir_expr *where, *having, *qualify;
    /* GROUP BY. `(a, b)` and `()` are calls of "ROW". "ROLLUP", "CUBE" and "GROUPING SETS" are
     * calls, too, and so are TUMBLE(...), HOP(...) and SESSION(...). */
    struct weir_sql_list groups;
    struct weir_sql_overs windows;
    /* VALUES: each row is a call of "ROW", even if it has one value. */
    struct weir_sql_list rows;
    /* UNION, INTERSECT, EXCEPT */
    struct weir_sql_query *left, *right;
    bool all;
    /* Every kind */
    struct weir_sql_orders order;
    int64_t limit;  /* LIMIT or FETCH; -1: none */
    int64_t offset; /* 0: none */
    struct weir_expr_pos limit_pos;
    uint32_t depth; /* the height of the tree from here down */
};

/* PARTITION (column = literal) */
struct weir_sql_assignment {
    struct weir_sql_name column;
    struct weir_expr *value;
};
WEIR_SQL_LIST(weir_sql_assignments, struct weir_sql_assignment);

/* INSERT INTO table [hints] [PARTITION (...)] [(columns)] query */
struct weir_sql_insert {
    struct weir_expr_pos pos;
    bool overwrites;
    struct weir_sql_path table;
    struct weir_sql_hints hints;
    struct weir_sql_assignments partition;
    struct weir_sql_names columns;
    struct weir_sql_query *query;
};
WEIR_SQL_LIST(weir_sql_inserts, struct weir_sql_insert);

#endif
