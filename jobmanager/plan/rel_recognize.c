/* RECOGNIZE finds a pattern in the rows of each partition. An operator in front of it orders the rows. */
#include "common/base/hash.h"
#include "common/plan/spec_recognize.h"
#include "jobmanager/plan/random_copies.h"
#include "jobmanager/plan/rel_class.h"
#include "jobmanager/plan/rel_rank.h"

enum ordering { BY_ARRIVAL, BY_WATERMARK, AT_END };

static void *copy_of(struct weir_planner *planner, const void *items, uint32_t count, size_t item_bytes)
{
    void *copy = weir_planner_array(planner, count, item_bytes);
    return count == 0 ? copy : memcpy(copy, items, count * item_bytes);
}

static struct weir_pattern_terms term_refs(struct weir_refs *refs, struct weir_pattern_terms terms)
{
    struct weir_pattern_term *items = copy_of(refs->planner, terms.items, terms.count, sizeof(*items));
    for (uint32_t i = 0; i < terms.count; i++) {
        if (items[i].kind == WEIR_TERM_AGGREGATE) {
            items[i].aggregate = weir__refs_expr(refs, items[i].aggregate);
        } else if (items[i].kind != WEIR_TERM_TIME) {
            items[i].column = weir__refs_column(refs, items[i].column);
        }
    }
    return (struct weir_pattern_terms){items, terms.count};
}

static void recognize_refs(struct weir_rel *draft, struct weir_refs *refs)
{
    struct weir_rel_recognize *clause = &draft->u.recognize;
    struct weir_recognize_spec *pattern = copy_of(refs->planner, clause->pattern, 1, sizeof(*pattern));
    struct weir_pattern_variable *variables = copy_of(refs->planner, pattern->variables, pattern->nvariables, sizeof(*variables));
    for (uint32_t i = 0; i < pattern->nvariables; i++) {
        variables[i].terms = term_refs(refs, variables[i].terms);
    }
    pattern->variables = variables;
    pattern->measures = term_refs(refs, pattern->measures);
    clause->partition = weir__refs_columns(refs, clause->partition);
    clause->order = weir__refs_order(refs, clause->order);
    clause->pattern = pattern;
}

static enum ordering ordering_of(const struct weir_planner *planner, const struct weir_rel *rel)
{
    const struct weir_rel_recognize *clause = &rel->u.recognize;
    enum weir_time_attribute time = weir__order_time(rel->inputs.items[0], clause->order);
    if (weir_planner_is_batch(planner) || time == WEIR_TIME_PLAIN) {
        return AT_END;
    }
    return time == WEIR_TIME_PROCESSING && clause->order.count == 1 && !clause->pattern->has_time ? BY_ARRIVAL : BY_WATERMARK;
}

/* A term's column is named as the term is written, so that plans and states can be read. */
static struct weir_field field_of(struct weir_planner *planner, const struct weir_rel *rel, const struct weir_pattern_term *term)
{
    const struct weir_rel_recognize *clause = &rel->u.recognize;
    struct weir_buf text = {0};
    weir_pattern_term_format(clause->pattern, term, rel->scope, &text);
    struct weir_field field = {.name = text.len > WEIR_NAME_MAX / 2 ? NULL : weir_arena_strndup(planner->arena, text.data, text.len)};
    weir_buf_fini(&text);
    if (term->kind == WEIR_TERM_AGGREGATE) {
        field.type = term->aggregate->type;
    } else {
        field.type = weir_schema_field(rel->scope, term->kind == WEIR_TERM_TIME ? clause->order.items[0].column : term->column)->type;
        field.type.not_null = false;
    }
    return field;
}

static uint64_t meaning_of_input(const struct weir_rel *rel)
{
    const struct weir_rel *input = rel->inputs.items[0];
    uint64_t order = weir__meaning_of_keys(input, (struct weir_columns){&rel->u.recognize.order.items[0].column, 1});
    return weir_hash_combine(weir__meaning_of_keys(input, rel->u.recognize.partition), order);
}

static void recognize_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    const struct weir_rel_recognize *clause = &draft->u.recognize;
    const struct weir_rel *input = draft->inputs.items[0];
    for (uint32_t i = 0; i < clause->partition.count; i++) {
        weir__shape_pass(shape, input, clause->partition.items[i])->time = (struct weir_time_traits){0};
    }
    for (uint32_t i = clause->partition.count; i < clause->pattern->measures.count; i++) {
        const struct weir_pattern_term *term = &clause->pattern->measures.items[i];
        const uint64_t form[] = {term->kind, term->variable, term->offset, meaning_of_input(draft)};
        uint64_t value = term->kind == WEIR_TERM_AGGREGATE ? weir__meaning_of_expr(input->traits->columns, term->aggregate)
                         : term->kind == WEIR_TERM_TIME    ? 0
                                                           : input->traits->columns[term->column].meaning;
        struct weir_column_traits *traits =
            weir__shape_add(shape, field_of(planner, draft, term), weir_hash_bytes(form, sizeof(form), value));
        if (term->kind == WEIR_TERM_TIME && weir__order_time(input, clause->order) == WEIR_TIME_EVENT) {
            traits->time = (struct weir_time_traits){.attribute = WEIR_TIME_EVENT, .bounded = true};
        }
    }
    weir__shape_set_updates(planner, shape, draft, NULL);
}

static void format_terms(const struct weir_rel *rel, const char *title, struct weir_pattern_terms terms, struct weir_buf *out)
{
    for (uint32_t i = 0; i < terms.count; i++) {
        weir_buf_put_str(out, i == 0 ? title : ", ");
        weir_pattern_term_format(rel->u.recognize.pattern, &terms.items[i], rel->scope, out);
    }
}

static void recognize_format(const struct weir_rel *rel, struct weir_buf *out)
{
    const struct weir_recognize_spec *pattern = rel->u.recognize.pattern;
    weir__format_keys(rel, rel->u.recognize.partition, out);
    weir__format_order(rel, rel->u.recognize.order, out);
    weir_pattern_format(pattern, out);
    for (uint32_t i = 0; i < pattern->nvariables; i++) {
        format_terms(rel, " reads ", pattern->variables[i].terms, out);
    }
    format_terms(rel, " gives ", pattern->measures, out);
}

/* --- lowering --------------------------------------------------------------------------------- */

static struct weir_node *order_rows(struct weir_physical *physical, struct weir_node *input, enum ordering ordering)
{
    const struct weir_rel *rel = physical->rel;
    const char *updates = rel->inputs.items[0]->traits->updates;
    if (updates != NULL) {
        return weir__physical_refuse(
            physical,
            "MATCH_RECOGNIZE is not supported on the rows that %s updates; match the rows upstream of that, or the results of "
            "windows",
            updates);
    }
    if (ordering == AT_END && !rel->traits->ends) {
        return weir__physical_refuse(physical, "on unbounded input, the ORDER BY of MATCH_RECOGNIZE must begin with an ascending time "
                                               "attribute: a column with a WATERMARK, or PROCTIME()");
    }
    if (ordering == BY_ARRIVAL) {
        return input;
    }
    struct weir_rel_rank all = {.partition = rel->u.recognize.partition, .order = rel->u.recognize.order, .first = 1, .last = INT64_MAX};
    struct weir_node *node =
        ordering == AT_END ? weir__rank_node(physical, input, &all, WEIR_RANK_AT_END) : weir__time_sort_node(physical, input, &all);
    if (node != NULL) {
        node->op.output = node->op.input;
    }
    return node;
}

static const struct weir_expr *all_of(struct weir_planner *planner, struct weir_exprs conditions)
{
    return conditions.count == 0 ? NULL : weir_bound_guard(planner, weir_bound_and(planner, conditions));
}

/* Leaves the variable only the terms that its of_match reads, and makes their schema. */
static void keep_read_terms(struct weir_planner *planner, const struct weir_rel *rel, struct weir_pattern_variable *variable)
{
    struct weir_columns read =
        variable->of_match == NULL ? (struct weir_columns){0} : weir_column_set_list(planner, weir_bound_reads(variable->of_match));
    struct weir_pattern_term *terms = weir_planner_array(planner, read.count, sizeof(*terms));
    struct weir_field *fields = weir_planner_array(planner, read.count, sizeof(*fields));
    struct weir_exprs columns = {.items = weir_planner_array(planner, variable->terms.count, sizeof(struct weir_expr *)),
                                 .count = variable->terms.count};
    for (uint32_t i = 0; i < read.count; i++) {
        terms[i] = variable->terms.items[read.items[i]];
        fields[i] = field_of(planner, rel, &terms[i]);
    }
    variable->terms = (struct weir_pattern_terms){terms, read.count};
    variable->schema = read.count == 0 ? NULL : weir_rel_schema(planner, fields, read.count, rel->pos);
    for (uint32_t i = 0; variable->schema != NULL && i < read.count; i++) {
        columns.items[read.items[i]] = weir_bound_column(planner, variable->schema, i);
    }
    variable->of_match = variable->schema == NULL ? NULL : weir_bound_substitute(planner, variable->of_match, columns);
}

/* Moves the conjuncts that read only the tested row to of_row, which is computed by the column. One
 * that may fail stays behind those that may guard it. */
static void split_condition(struct weir_planner *planner, const struct weir_rel *rel, struct weir_pattern_variable *variable,
                            uint32_t number)
{
    struct weir_column_set of_row = {0};
    struct weir_exprs columns = {0}, row_parts = {0}, match_parts = {0};
    for (uint32_t i = 0; i < variable->terms.count; i++) {
        const struct weir_pattern_term *term = &variable->terms.items[i];
        bool is_of_row = term->kind == WEIR_TERM_LAST && term->offset == 0 && weir_pattern_term_sees_row(term, number);
        weir_exprs_add(planner, &columns, is_of_row ? weir_bound_column(planner, rel->scope, term->column) : NULL);
        if (is_of_row) {
            weir_column_set_add(&of_row, i);
        }
    }
    struct weir_exprs conjuncts = variable->of_match == NULL ? (struct weir_exprs){0} : weir_bound_conjuncts(planner, variable->of_match);
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        const struct weir_expr *conjunct = conjuncts.items[i];
        if (weir_column_set_within(weir_bound_reads(conjunct), of_row) && (match_parts.count == 0 || !weir_bound_may_fail(conjunct)) &&
            !weir_random_is_shared(planner, conjunct, conjuncts, i)) {
            weir_exprs_add(planner, &row_parts, weir_bound_substitute(planner, conjunct, columns));
        } else {
            weir_exprs_add(planner, &match_parts, conjunct);
        }
    }
    variable->of_row = all_of(planner, row_parts);
    variable->of_match = all_of(planner, match_parts);
    keep_read_terms(planner, rel, variable);
}

static struct weir_node *recognize_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_rel_recognize *clause = &rel->u.recognize;
    enum ordering ordering = ordering_of(planner, rel);
    uint32_t reported = planner->problems->reported;
    struct weir_node *input = order_rows(physical, inputs[0], ordering);
    struct weir_recognize_spec *spec = copy_of(planner, clause->pattern, 1, sizeof(*spec));
    struct weir_pattern_variable *variables = copy_of(planner, spec->variables, spec->nvariables, sizeof(*variables));
    for (uint32_t i = 0; i < spec->nvariables; i++) {
        split_condition(planner, rel, &variables[i], i);
    }
    if (input == NULL || planner->problems->reported != reported) {
        return NULL;
    }
    spec->variables = variables;
    spec->time_column = spec->has_time ? clause->order.items[0].column : 0;
    spec->follows_watermark = spec->has_time && ordering == BY_WATERMARK;
    const char *uid = weir__physical_uid(physical, "match", meaning_of_input(rel));
    struct weir_node *node = weir__node_add_keyed(physical, WEIR_OP_RECOGNIZE, uid, input, clause->partition, &spec->partition);
    struct weir_columns spread = {0}; /* the partition's columns come first in the output */
    for (uint32_t i = 0; i < node->spreads[0].count; i++) {
        weir_columns_add(planner, &spread, weir_columns_find(clause->partition, node->spreads[0].items[i]));
    }
    node->spreads[0] = spread;
    node->op.u.own = spec;
    node->state = "the partial matches of each partition";
    node->lifetime = spec->within_ms > 0 ? "until they end or their WITHIN has passed" : "until a row ends them; WITHIN would limit that";
    return node;
}

const struct weir_rel_class weir__recognize_rel = {
    .stores_columns = true,
    .refs = recognize_refs,
    .derive = recognize_derive,
    .format = recognize_format,
    .lower = recognize_lower,
};
