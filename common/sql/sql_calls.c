#include "common/sql/sql_calls.h"

#include "common/sql/sql_node.h"

#include <ctype.h>

/* True if the word is one of the list, whose entries are separated by ", ". */
static bool is_listed(const char *word, const char *list)
{
    for (size_t len = 0;; list += len + 2) {
        len = strcspn(list, ",");
        if (strlen(word) == len && memcmp(word, list, len) == 0) {
            return true;
        }
        if (list[len] == '\0') {
            return false;
        }
    }
}

const char *weir_sql_aggregate_at(uint32_t idx)
{
    static const char *const names[] = {
        "COUNT", "SUM", "AVG", "MIN", "MAX", "FIRST_VALUE", "LAST_VALUE", "LISTAGG", "COLLECT", "ARRAY_AGG",
        "STDDEV", "STDDEV_POP", "STDDEV_SAMP", "VARIANCE", "VAR_POP", "VAR_SAMP", "APPROX_COUNT_DISTINCT",
        "SUM0", "SINGLE_VALUE", "JSON_OBJECTAGG_NULL_ON_NULL", "JSON_OBJECTAGG_ABSENT_ON_NULL",
        "JSON_ARRAYAGG_NULL_ON_NULL", "JSON_ARRAYAGG_ABSENT_ON_NULL", "PERCENTILE", "APPROX_PERCENTILE",
        /* Each further one must be hideable. */
        "ARG_MIN", "ARG_MAX", "MIN_BY", "MAX_BY", "BOOL_AND", "BOOL_OR",
    };
    return idx < sizeof(names) / sizeof(names[0]) ? names[idx] : NULL;
}

bool weir_sql_is_aggregate(const char *name)
{
    for (uint32_t i = 0; weir_sql_aggregate_at(i) != NULL; i++) {
        if (strcmp(weir_sql_aggregate_at(i), name) == 0) {
            return true;
        }
    }
    return false;
}

bool weir_sql_is_hideable_aggregate(const char *name)
{
    return is_listed(name, "ARG_MIN, ARG_MAX, MIN_BY, MAX_BY, BOOL_AND, BOOL_OR");
}

bool weir_sql_has_order(const struct weir_expr *written)
{
    const struct weir_expr *last = written->nargs > 1 && written->args != NULL ? written->args[written->nargs - 1] : NULL;
    return last != NULL && last->kind == WEIR_EXPR_CALL && strcmp(last->name, WEIR_SQL_SORT_KEY) == 0;
}

void weir__sql_order_call(struct weir_sql_state *state, struct weir_sql_name name, struct weir_sql_call *call, struct weir_sql_orders order)
{
    if (order.count == 0) {
        return;
    }
    struct weir_expr_pos pos = order.items[0].expr->pos;
    if (!is_listed(name.text, "ARRAY_AGG, LISTAGG") || call->args.count == 0) {
        weir__sql_fail(state, pos, WEIR_INVALID, "only ARRAY_AGG(x) and LISTAGG(s) take ORDER BY; ARG_MIN and ARG_MAX give the first or last value");
        return;
    }
    char *directions = weir_arena_zalloc(state->arena, order.count + 1);
    for (uint32_t i = 0; i < order.count; i++) {
        struct weir_sql_order key = order.items[i];
        bool nulls_last = key.nulls == WEIR_SQL_NULLS_DEFAULT ? key.descending : key.nulls == WEIR_SQL_NULLS_LAST;
        directions[i] = (char)('0' + (key.descending ? WEIR_SQL_SORT_DESCENDING : 0) + (nulls_last ? WEIR_SQL_SORT_NULLS_LAST : 0));
    }
    struct weir_sql_list args = {0};
    WEIR_SQL_ADD(state->arena, args, weir__sql_string(state, (struct weir_sql_name){directions, pos}));
    for (uint32_t i = 0; i <= order.count; i++) {
        WEIR_SQL_ADD(state->arena, args, i < order.count ? order.items[i].expr : call->args.items[0]);
    }
    WEIR_SQL_ADD(state->arena, call->args, weir__sql_call(state, pos, WEIR_SQL_SORT_KEY, args));
}

/* The clauses of the JSON functions, in the order of the arguments that they become. */
static const struct clause_rule {
    const char *function, *subject;
    const char *choices; /* the first is the default; NULL: the clause names a type */
} clause_rules[] = {
    {"JSON_EXISTS", "ON ERROR", "FALSE, TRUE, UNKNOWN, ERROR"},
    {"JSON_VALUE", "RETURNING", NULL},
    {"JSON_VALUE", "ON EMPTY", "NULL, ERROR, DEFAULT"},
    {"JSON_VALUE", "ON ERROR", "NULL, ERROR, DEFAULT"},
    {"JSON_QUERY", "RETURNING", NULL},
    {"JSON_QUERY", "WRAPPER", "WITHOUT, CONDITIONAL, UNCONDITIONAL"},
    {"JSON_QUERY", "ON EMPTY", "NULL, ERROR, EMPTY ARRAY, EMPTY OBJECT"},
    {"JSON_QUERY", "ON ERROR", "NULL, ERROR, EMPTY ARRAY, EMPTY OBJECT"},
    {"JSON_OBJECT", "ON NULL", "NULL, ABSENT"},
    {"JSON_OBJECTAGG", "ON NULL", "NULL, ABSENT"},
    {"JSON_ARRAY", "ON NULL", "ABSENT, NULL"},
    {"JSON_ARRAYAGG", "ON NULL", "ABSENT, NULL"},
};

/* Removes the rule's clause from the list and returns it, or returns the rule's default. */
static struct weir_sql_clause take_clause(struct weir_sql_state *state, const struct clause_rule *rule,
                                          struct weir_sql_clauses *clauses, struct weir_expr_pos pos)
{
    for (uint32_t i = 0; i < clauses->count; i++) {
        struct weir_sql_clause clause = clauses->items[i];
        if (strcmp(clause.subject, rule->subject) != 0) {
            continue;
        }
        if (rule->choices != NULL && !is_listed(clause.choice, rule->choices)) {
            weir__sql_fail(state, clause.pos, WEIR_INVALID, "%s has no %s %s; expected one of %s", rule->function,
                           clause.choice, rule->subject, rule->choices);
        }
        clauses->items[i] = clauses->items[--clauses->count];
        return clause;
    }
    struct weir_sql_clause clause = {.pos = pos};
    if (rule->choices == NULL) {
        clause.value = weir__sql_cast(state, pos, weir__sql_null(state, pos), weir_type_of(WEIR_TYPE_VARCHAR));
    } else {
        clause.choice = weir_arena_strndup(state->arena, rule->choices, strcspn(rule->choices, ","));
    }
    return clause;
}

/* Turns the clauses into arguments, and returns the name to call. A call that has more than a text
 * and a path is left alone: weir_expr_format writes such calls. */
static const char *apply_clauses(struct weir_sql_state *state, struct weir_sql_name name, struct weir_sql_call *call)
{
    const char *called = name.text;
    bool has_text_and_path = call->args.count == 2;
    for (size_t i = 0; i < sizeof(clause_rules) / sizeof(clause_rules[0]); i++) {
        const struct clause_rule *rule = &clause_rules[i];
        bool in_name = strcmp(rule->subject, "ON NULL") == 0;
        if (strcmp(rule->function, name.text) != 0 || (!in_name && !has_text_and_path)) {
            continue;
        }
        struct weir_sql_clause clause = take_clause(state, rule, &call->clauses, name.pos);
        if (clause.choice != NULL && in_name) {
            called = weir_arena_fmt(state->arena, "%s_%s_ON_NULL", name.text, clause.choice);
        } else if (clause.choice != NULL) {
            WEIR_SQL_ADD(state->arena, call->args, weir__sql_string(state, (struct weir_sql_name){clause.choice, clause.pos}));
        }
        if (rule->choices == NULL || is_listed("DEFAULT", rule->choices)) {
            WEIR_SQL_ADD(state->arena, call->args, clause.value != NULL ? clause.value : weir__sql_null(state, clause.pos));
        }
    }
    if (call->clauses.count > 0) {
        weir__sql_fail(state, call->clauses.items[0].pos, WEIR_INVALID, "%s cannot take this %s clause", name.text,
                       call->clauses.items[0].subject);
    }
    return called;
}

/* Operators are calls whose arguments only the grammar may choose, so `+`() must not reach them. */
static bool names_an_operator(const char *name, uint32_t nargs)
{
    for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++) {
        if (*c < 0x80 && !isalnum(*c) && *c != '_' && *c != '$') {
            return true;
        }
    }
    return is_listed(name, "AND, OR, NOT, IN, LIKE, EXTRACT, TIMESTAMPADD, TIMESTAMPDIFF") ||
           (strcmp(name, "NEGATE") == 0 && nargs != 1);
}

struct weir_expr *weir__sql_all_columns(struct weir_sql_state *state, struct weir_expr_pos pos)
{
    return weir__sql_node(state, (struct weir_expr){.kind = WEIR_EXPR_COLUMN, .pos = pos, .name = "*", .star = true},
                          (struct weir_sql_list){0});
}

static struct weir_expr *any_function(struct weir_sql_state *state, struct weir_sql_name name, struct weir_sql_call *call)
{
    if (call->star) {
        WEIR_SQL_ADD(state->arena, call->args, weir__sql_all_columns(state, name.pos));
    }
    struct weir_expr node = {.kind = call->distinct || call->filter != NULL ? WEIR_EXPR_AGG : WEIR_EXPR_CALL, .pos = name.pos,
                             .name = name.text, .distinct = call->distinct, .filter = call->filter};
    return weir__sql_node(state, node, call->args);
}

struct weir_sql_name weir__sql_function_name(struct weir_sql_state *state, struct weir_sql_path path)
{
    struct weir_sql_name name = weir__sql_upper(state, (struct weir_sql_name){path.name, path.pos});
    const char *const qualifiers[] = {path.database, path.catalog};
    for (size_t i = 0; i < 2 && qualifiers[i] != NULL; i++) {
        if (strchr(qualifiers[i], '.') != NULL) {
            weir__sql_fail(state, path.pos, WEIR_INVALID, "a call cannot name a database that has a dot in its name; USE the database");
        }
        name.text = weir_arena_fmt(state->arena, "%s.%s", qualifiers[i], name.text);
    }
    return name;
}

struct weir_expr *weir__sql_qualified_function(struct weir_sql_state *state, const struct weir_expr *qualifier, struct weir_sql_name name,
                                               struct weir_sql_call *call)
{
    bool has_catalog = qualifier->kind == WEIR_EXPR_FIELD && qualifier->nargs == 1;
    const struct weir_expr *first = has_catalog ? qualifier->args[0] : qualifier;
    if (first->kind != WEIR_EXPR_COLUMN || state->statement == NULL) {
        weir__sql_fail(state, name.pos, WEIR_INVALID, "a value has no functions; write %s(value, ...)", name.text);
    } else {
        name = weir__sql_function_name(state, (struct weir_sql_path){has_catalog ? first->name : NULL, qualifier->name, name.text, name.pos, NULL});
    }
    name.text = apply_clauses(state, name, call);
    return any_function(state, name, call);
}

struct weir_expr *weir__sql_function(struct weir_sql_state *state, struct weir_sql_name name, struct weir_sql_call *call)
{
    const char *called = apply_clauses(state, name, call);
    bool aggregate = weir_sql_is_aggregate(called);
    if (names_an_operator(called, call->args.count)) {
        weir__sql_fail(state, name.pos, WEIR_INVALID, "`%s` is not the name of a function", called);
    } else if ((!aggregate || weir_sql_is_hideable_aggregate(called)) && state->statement != NULL) {
        return any_function(state, (struct weir_sql_name){called, name.pos}, call);
    } else if (!aggregate && (call->distinct || call->star || call->filter != NULL)) {
        weir__sql_fail(state, name.pos, WEIR_INVALID, "%s is not an aggregate: %s belongs to aggregates such as COUNT",
                       name.text, call->distinct ? "DISTINCT" : call->star ? "*" : "FILTER");
    } else if (call->star && strcmp(called, "COUNT") != 0) {
        weir__sql_fail(state, name.pos, WEIR_INVALID, "%s(*) does not exist, only COUNT(*)", name.text);
    }
    struct weir_expr node = {.kind = aggregate ? WEIR_EXPR_AGG : WEIR_EXPR_CALL, .pos = name.pos, .name = called,
                             .distinct = call->distinct, .star = call->star, .filter = call->filter};
    return weir__sql_node(state, node, call->args);
}

struct weir_expr *weir__sql_treat_nulls(struct weir_sql_state *state, struct weir_expr_pos pos, struct weir_expr *call,
                                        bool ignore)
{
    if (ignore && strcmp(call->name, "ARRAY_AGG") == 0 && call->nargs == (weir_sql_has_order(call) ? 2 : 1)) {
        struct weir_sql_list args = {call->args, call->nargs};
        struct weir_expr *known = weir__sql_call(state, pos, "IS NOT NULL", (struct weir_sql_list){call->args, 1});
        call->filter = call->filter == NULL ? known : weir__sql_chain(state, pos, "AND", call->filter, known);
        return weir__sql_node(state, *call, args);
    }
    bool does_so_anyway = is_listed(call->name, ignore ? "FIRST_VALUE, LAST_VALUE" : "ARRAY_AGG, LAG, LEAD");
    if (!does_so_anyway) {
        weir__sql_fail(state, pos, WEIR_INVALID, "%s NULLS is not supported for %s", ignore ? "IGNORE" : "RESPECT", call->name);
    }
    return call;
}

struct weir_expr *weir__sql_round_to(struct weir_sql_state *state, struct weir_sql_name name, struct weir_sql_list args)
{
    if (!is_listed(name.text, "FLOOR, CEIL, CEILING")) {
        weir__sql_fail(state, name.pos, WEIR_INVALID, "%s takes no TO; only FLOOR and CEIL do", name.text);
    }
    return weir__sql_call(state, name.pos, strcmp(name.text, "FLOOR") == 0 ? "FLOOR TO" : "CEIL TO", args);
}
