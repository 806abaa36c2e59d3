/*
 * The calls that the parser makes of special syntax. Beyond the parser they are ordinary functions.
 * A unit or a choice is a string literal in upper case; units are singular.
 *
 *   -x                                     NEGATE(x), or a negative literal
 *   x NOT LIKE, NOT IN, IS NOT JSON ...    NOT(the call)
 *   x IS [NOT] NULL, TRUE, DISTINCT FROM   a call of that name, such as "IS NOT NULL"
 *   x BETWEEN [SYMMETRIC] a AND b          comparisons, joined by AND and OR
 *   x IN (a, b); CASE x WHEN a, b          IN(x, a, b)
 *   s LIKE p [ESCAPE e]                    LIKE(s, p [, e])
 *   s SIMILAR TO p [ESCAPE e]              SIMILAR(s, p [, e])
 *   (a, b) OVERLAPS (c, d)                 OVERLAPS(a, b, c, d)
 *   (a, b); ARRAY[a, b]; MAP[k, v]         ROW(a, b); ARRAY(a, b); MAP(k, v)
 *   SUBSTRING(s FROM i [FOR n])            SUBSTRING(s, i [, n])
 *   OVERLAY(s PLACING t FROM i [FOR n])    OVERLAY(s, t, i [, n])
 *   POSITION(t IN s); ... FROM i)          POSITION(t, s); LOCATE(t, s, i)
 *   TRIM(BOTH|LEADING|TRAILING c FROM s)   TRIM(s, c), LTRIM(s, c), RTRIM(s, c)
 *   EXTRACT(unit FROM t)                   EXTRACT(unit, t)
 *   TIMESTAMPADD, TIMESTAMPDIFF            the same name, with (unit, a, b)
 *   (a - b) DAY; (a - b) MONTH             "TIME SINCE"(a, b); "MONTHS SINCE"(a, b)
 *   FLOOR(t TO unit), CEIL, CEILING        "FLOOR TO"(t, unit), "CEIL TO"(t, unit)
 *   ARRAY_AGG(x IGNORE NULLS)              ARRAY_AGG(x) FILTER (WHERE x IS NOT NULL)
 *   ARRAY_AGG(x ORDER BY k DESC); LISTAGG  ARRAY_AGG(x, $SORT_KEY('3', k, x))
 *   s IS JSON [kind]                       "IS JSON VALUE"(s), or SCALAR, ARRAY, OBJECT
 *
 * In a script, any other name may be a user's function, which only the binder can know.
 *
 *   database.f(x)                          "database.F"(x)
 *   f(name => x)                           F("=>"(x)), where the inner call has the arg_name
 *   f(*)                                   F of one node for which weir_sql_is_all_columns holds
 *   f(DISTINCT x); f(x) FILTER (...)       an AGG
 *
 * The JSON functions get an argument for each clause, written or not. The first choice is the
 * default. `returning` is CAST(NULL AS type), by default of STRING. A missing DEFAULT is NULL.
 *
 *   JSON_EXISTS(s, path, on_error)         FALSE, TRUE, UNKNOWN, ERROR
 *   JSON_VALUE(s, path, returning, on_empty, default, on_error, default)    NULL, ERROR, DEFAULT
 *   JSON_QUERY(s, path, returning, wrapper, on_empty, on_error)
 *       wrapper: WITHOUT, CONDITIONAL, UNCONDITIONAL; others: NULL, ERROR, EMPTY ARRAY, EMPTY OBJECT
 *
 * JSON_OBJECT(key, value, ...), JSON_OBJECTAGG, JSON_ARRAY(value, ...) and JSON_ARRAYAGG always get
 * the suffix _NULL_ON_NULL or _ABSENT_ON_NULL to their names.
 */
#ifndef WEIR_COMMON_SQL_SQL_CALLS_H
#define WEIR_COMMON_SQL_SQL_CALLS_H

#include "common/sql/expr_tree.h"

/* $SORT_KEY(directions, key, ..., value) gives bytes in the order of the keys, and then of the value. `directions`
 * has a digit for each key, which is a sum of these flags. */
#define WEIR_SQL_SORT_KEY "$SORT_KEY"
enum { WEIR_SQL_SORT_DESCENDING = 1, WEIR_SQL_SORT_NULLS_LAST = 2 };

/* True if the written aggregate has an ORDER BY, which is its last argument. */
bool weir_sql_has_order(const struct weir_expr *written);

/* True for the aggregates that are newer than users' functions, and so may be hidden by one. In a script,
 * they are parsed as any other name. */
bool weir_sql_is_hideable_aggregate(const char *name);

/* True if this name, in upper case, is that of a built-in aggregate. Functions that exist only
 * before OVER, such as RANK and LAG, are plain calls. */
bool weir_sql_is_aggregate(const char *name);

static inline bool weir_sql_is_all_columns(const struct weir_expr *written)
{
    return written->kind == WEIR_EXPR_COLUMN && written->star;
}

/* The names of the aggregates; NULL behind the last. */
const char *weir_sql_aggregate_at(uint32_t idx);

#endif
