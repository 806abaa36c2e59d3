/* MATCH_RECOGNIZE becomes a RECOGNIZE, which gives the terms of a match, and a projection to the measures. */
#include "common/sql/sql_pattern.h"
#include "jobmanager/sql/bind_parts.h"
#include "jobmanager/sql/bind_terms.h"
#include "jobmanager/sql/session_private.h"

struct clause {
    struct weir_binding *binding;
    const struct weir_sql_recognize *written;
    struct weir_expr_pos pos;
    struct weir_scope input;
    const struct weir_schema *schema; /* of the input, with the computed keys */
    struct weir_rel_recognize rel;
    struct weir_recognize_spec *pattern;
    struct weir_pattern_variable *variables;
};

/* --- the pattern ------------------------------------------------------------------------------ */

/* Reports the patterns that Flink refuses, too, since it could not tell where their matches end. */
static void check_ends(const struct clause *clause)
{
    const struct weir_sql_pattern_variable *written = clause->written->pattern.items;
    uint32_t last = clause->pattern->nvariables - 1, needed = last;
    while (needed > 0 && clause->variables[needed].min == 0) {
        needed--;
    }
    if (clause->variables[needed].min == 0) {
        weir__problem(clause->binding, written[0].name.pos,
                      "this pattern can match an empty run of rows; give it a variable that is not optional");
        return;
    }
    for (uint32_t i = needed; i <= last; i++) {
        if (weir_pattern_is_greedy(&clause->variables[i])) {
            weir__problem(
                clause->binding, written[i].name.pos,
                "a pattern cannot end with a greedy quantifier%s; add a variable for the first row that is no %s, or put ? after the "
                "quantifier to take as few rows as possible",
                i < last ? " and optional variables" : "", written[i].name.text);
        }
    }
}

static bool bind_variables(struct clause *clause)
{
    struct weir_sql_pattern written = clause->written->pattern;
    if (written.count > WEIR_PATTERN_VARIABLES_MAX) {
        weir__problem(clause->binding, written.items[WEIR_PATTERN_VARIABLES_MAX].name.pos,
                      "a pattern can have at most %d variables; repeat one with a quantifier, as in A{3}", WEIR_PATTERN_VARIABLES_MAX);
        return false;
    }
    clause->pattern->variables = clause->variables =
        weir_planner_array(clause->binding->planner, written.count, sizeof(*clause->variables));
    for (uint32_t i = 0; i < written.count; i++) {
        struct weir_sql_name name = written.items[i].name;
        struct weir_sql_quantifier quantifier = written.items[i].quantifier;
        if (weir__pattern_find(clause->pattern, name.text) != WEIR_NOWHERE) {
            weir__problem(clause->binding, name.pos,
                          "the pattern has the variable `%s` twice; give the second another name and the same condition", name.text);
        }
        clause->variables[clause->pattern->nvariables++] = (struct weir_pattern_variable){
            .name = name.text, .min = quantifier.min, .max = quantifier.max, .reluctant = quantifier.reluctant};
    }
    check_ends(clause);
    return true;
}

/* WEIR_NOWHERE after it has reported to `reports` that there is no such variable, and what follows from that. */
static uint32_t find_variable(const struct clause *clause, struct weir_sql_name name, struct weir_sql_problems *reports, const char *effect)
{
    uint32_t found = weir__pattern_find(clause->pattern, name.text);
    if (found == WEIR_NOWHERE) {
        const char *names[WEIR_PATTERN_VARIABLES_MAX];
        for (uint32_t i = 0; i < clause->pattern->nvariables; i++) {
            names[i] = clause->variables[i].name;
        }
        weir_sql_problem(reports, name.pos, "the pattern has no variable `%s`%s%s", name.text, effect,
                         weir__suggest(clause->binding, name.text, names, clause->pattern->nvariables));
    }
    return found;
}

static void bind_skip(const struct clause *clause)
{
    static const enum weir_pattern_skip skips[] = {
        [WEIR_SQL_SKIP_TO_NEXT_ROW] = WEIR_SKIP_TO_NEXT_ROW,
        [WEIR_SQL_SKIP_PAST_LAST_ROW] = WEIR_SKIP_PAST_LAST_ROW,
        [WEIR_SQL_SKIP_TO_FIRST] = WEIR_SKIP_TO_FIRST,
        [WEIR_SQL_SKIP_TO_LAST] = WEIR_SKIP_TO_LAST,
    };
    struct weir_sql_skip skip = clause->written->skip;
    clause->pattern->skip = skips[skip.kind];
    if (skip.variable.text == NULL) {
        return;
    }
    clause->pattern->skip_variable = find_variable(clause, skip.variable, clause->binding->planner->problems, "");
    if (clause->pattern->skip_variable == 0 && (skip.kind == WEIR_SQL_SKIP_TO_FIRST || clause->variables[0].max == 1)) {
        weir__problem(
            clause->binding, skip.variable.pos,
            "AFTER MATCH cannot skip to the first row of a match, which would be found again and again; skip to a later variable, or TO NEXT ROW");
    }
}

static void bind_within(struct clause *clause)
{
    const struct weir_expr *within = clause->written->within;
    struct weir_scope constant = {.binding = clause->binding, .clause = "WITHIN"};
    clause->pattern->has_time = within != NULL;
    if (within != NULL && weir__bind_duration(&constant, within, "WITHIN", &clause->pattern->within_ms) &&
        clause->pattern->within_ms <= 0) {
        weir__problem(clause->binding, within->pos, "WITHIN must be longer than 0; leave it out for matches of any duration");
    }
}

/* --- PARTITION BY and ORDER BY ---------------------------------------------------------------- */

static void bind_keys(struct clause *clause)
{
    struct weir_binding *binding = clause->binding;
    const struct weir_sql_recognize *written = clause->written;
    struct weir_exprs keys = {0}, order = {0};
    clause->input.clause = "PARTITION BY";
    for (uint32_t i = 0; i < written->partition.count; i++) {
        const struct weir_expr *key = written->partition.items[i];
        if (!weir__is_name(key)) {
            weir__problem(binding, key->pos, "MATCH_RECOGNIZE is partitioned by columns; compute this value in its input");
        }
        weir_exprs_add(binding->planner, &keys, weir__is_name(key) ? weir__bind_expr(&clause->input, key) : NULL);
    }
    clause->input.clause = "ORDER BY";
    for (uint32_t i = 0; i < written->order.count; i++) {
        const struct weir_expr *key = written->order.items[i].expr;
        bool has_subquery = weir__contains(key, WEIR_EXPR_SUBQUERY);
        if (has_subquery) {
            weir__problem(binding, key->pos, "a subquery is not allowed here; compute it in the input of MATCH_RECOGNIZE");
        }
        weir_exprs_add(binding->planner, &order, has_subquery ? NULL : weir__storable(binding, weir__bind_expr(&clause->input, key)));
    }
    if (order.count == 0) {
        weir__problem(binding, clause->pos,
                      "MATCH_RECOGNIZE needs ORDER BY, with a time attribute: a column with a WATERMARK, or PROCTIME()");
    }
    struct weir_relation *rows = &clause->input.from.rows;
    keys = weir__relation_compute(binding, rows, keys);
    order = weir__relation_compute(binding, rows, order);
    clause->rel.partition = weir__relation_places(binding, rows, keys);
    clause->rel.order = weir__sort_keys(binding, rows, written->order, order);
}

static void check_time(const struct clause *clause)
{
    struct weir_sort_key first = clause->rel.order.items[0];
    enum weir_type_id id = weir_schema_field(clause->schema, first.column)->type.id;
    if (clause->pattern->has_time && (first.descending || (id != WEIR_TYPE_TIMESTAMP && id != WEIR_TYPE_TIMESTAMP_LTZ))) {
        weir__problem(clause->binding, clause->written->order.items[0].expr->pos, "for %s, ORDER BY must begin with an ascending timestamp",
                      clause->written->within != NULL ? "WITHIN" : "MATCH_ROWTIME");
    }
}

/* --- DEFINE and MEASURES ---------------------------------------------------------------------- */

static struct weir_term_scope term_scope(struct clause *clause, bool is_measure)
{
    const struct weir_expr *time = weir_bound_column(clause->binding->planner, clause->schema, clause->rel.order.items[0].column);
    clause->input.clause = is_measure ? "MEASURES" : "DEFINE";
    return (struct weir_term_scope){.input = &clause->input, .pattern = clause->pattern, .time = time, .is_measure = is_measure};
}

static void bind_definition(struct clause *clause, const struct weir_sql_item *definition)
{
    uint32_t number =
        find_variable(clause, definition->alias, clause->binding->session->context.notices, ", so this definition has no effect");
    struct weir_term_scope scope = term_scope(clause, false);
    scope.defined = number;
    const struct weir_expr *condition = number == WEIR_NOWHERE ? NULL : weir__bind_terms(&scope, definition->expr);
    if (condition == NULL) {
        return;
    }
    if (condition->type.id != WEIR_TYPE_BOOLEAN) {
        weir__problem(clause->binding, definition->pos, "DEFINE takes a BOOLEAN condition, not %s",
                      weir__type_words(clause->binding, condition->type));
    } else if (clause->variables[number].of_match != NULL) {
        weir__problem(clause->binding, definition->alias.pos, "`%s` is defined twice; join the conditions with AND or OR",
                      definition->alias.text);
    }
    clause->variables[number].of_match = condition;
    clause->variables[number].terms = (struct weir_pattern_terms){scope.terms.items, scope.terms.count};
}

/* Flink takes these patterns too, and they run without an error, but hardly as they were meant. */
static void notice_futile_variables(const struct clause *clause)
{
    struct weir_sql_problems *notices = clause->binding->session->context.notices;
    for (uint32_t i = 0; i < clause->pattern->nvariables; i++) {
        const struct weir_pattern_variable *variable = &clause->variables[i];
        struct weir_expr_pos pos = clause->written->pattern.items[i].name.pos;
        if (weir_pattern_is_greedy(variable) && variable->of_match == NULL) {
            weir_sql_problem(notices, pos,
                             "this pattern never matches, since `%s` is greedy and has no condition, so no row gets past it; "
                             "DEFINE it, or put ? after its quantifier",
                             variable->name);
        }
        for (uint32_t t = 0; t < variable->terms.count; t++) {
            uint32_t read = variable->terms.items[t].variable;
            if (read != WEIR_PATTERN_ANY && read > i) {
                weir_sql_problem(notices, pos,
                                 "the condition of `%s` reads `%s`, which comes later and has no rows yet; compare the two "
                                 "in the condition of the later one",
                                 variable->name, clause->variables[read].name);
            }
        }
    }
}

/* The result's columns, over the terms of the measures. */
static struct weir_exprs bind_measures(struct clause *clause, struct weir_sql_names *names)
{
    struct weir_planner *planner = clause->binding->planner;
    const struct weir_sql_recognize *written = clause->written;
    struct weir_term_scope scope = term_scope(clause, true);
    struct weir_exprs columns = {0};
    for (uint32_t i = 0; i < clause->rel.partition.count; i++) {
        struct weir_pattern_term key = {.kind = WEIR_TERM_FIRST, .variable = WEIR_PATTERN_ANY, .column = clause->rel.partition.items[i]};
        const struct weir_expr *column = weir_bound_column(planner, clause->schema, key.column);
        WEIR_SQL_ADD(planner->arena, scope.terms, key);
        WEIR_SQL_ADD(planner->arena, *names, ((struct weir_sql_name){written->partition.items[i]->name, written->partition.items[i]->pos}));
        weir_exprs_add(planner, &columns, weir_bound_shift(planner, column, (int32_t)i - (int32_t)key.column));
    }
    for (uint32_t i = 0; i < written->measures.count; i++) {
        WEIR_SQL_ADD(planner->arena, *names, written->measures.items[i].alias);
        weir_exprs_add(planner, &columns, weir__bind_terms(&scope, written->measures.items[i].expr));
    }
    if (columns.count == 0) {
        weir__problem(clause->binding, clause->pos, "MATCH_RECOGNIZE gives no columns here; name them with MEASURES");
    }
    if (scope.terms.count == 0) { /* a batch needs a column */
        struct weir_pattern_term first = {.kind = WEIR_TERM_FIRST, .variable = WEIR_PATTERN_ANY, .column = scope.time->column};
        WEIR_SQL_ADD(planner->arena, scope.terms, first);
    }
    clause->pattern->measures = (struct weir_pattern_terms){scope.terms.items, scope.terms.count};
    return columns;
}

struct weir_selection weir__bind_recognize(const struct weir_scope *scope, const struct weir_sql_from *from)
{
    struct weir_binding *binding = scope->binding;
    struct weir_planner *planner = binding->planner;
    struct clause clause = {.binding = binding, .written = from->recognize, .pos = from->pos};
    uint32_t reported = planner->problems->reported;
    clause.input = (struct weir_scope){.binding = binding, .from = weir__bind_from(scope, from->left)};
    clause.rel.pattern = clause.pattern = weir_planner_array(planner, 1, sizeof(*clause.pattern));
    if (clause.input.from.rows.links.count > 0) {
        weir__problem(binding, from->pos,
                      "the input of MATCH_RECOGNIZE cannot read the columns of an outer query; use PARTITION BY, and join the matches");
        return (struct weir_selection){0};
    }
    bind_keys(&clause);
    if (!bind_variables(&clause) || clause.input.from.rows.rel == NULL || clause.rel.order.count == 0) {
        return (struct weir_selection){0};
    }
    clause.schema = clause.input.from.rows.rel->schema;
    bind_skip(&clause);
    bind_within(&clause);
    for (uint32_t i = 0; i < clause.written->definitions.count; i++) {
        bind_definition(&clause, &clause.written->definitions.items[i]);
    }
    struct weir_sql_names names = {0};
    struct weir_exprs columns = bind_measures(&clause, &names);
    check_time(&clause);
    if (!weir__check_names(binding, names) || planner->problems->reported != reported || binding->exhausted) {
        return (struct weir_selection){0};
    }
    notice_futile_variables(&clause);
    struct weir_selection selection = {.names = weir_planner_array(planner, names.count, sizeof(*selection.names))};
    for (uint32_t i = 0; i < names.count; i++) {
        selection.names[i] = names.items[i].text;
    }
    struct weir_rel draft = {.kind = WEIR_REL_RECOGNIZE, .pos = from->pos, .u.recognize = clause.rel};
    const struct weir_rel *matches = weir_rel_make1(planner, clause.input.from.rows.rel, draft);
    selection.rows = weir__relation_of(binding, weir_rel_project(planner, matches, columns, selection.names));
    selection.items = selection.rows.variables;
    return selection;
}
