#include "jobmanager/plan/agg_nodes.h"

#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/expr/agg.h"
#include "common/expr/spec_function.h"
#include "common/plan/agg_partial.h"
#include "common/plan/spec_window.h"
#include "jobmanager/plan/calc_nodes.h"

enum { WINDOW_COLUMNS = 2 };

/* What any of the calls needs. */
struct needs {
    bool values; /* states beside the accumulator, which rules merging out */
    bool order;  /* rows in the order of their arrival */
    bool space;  /* an accumulator that grows */
    bool whole;  /* one accumulator for all rows of a result, since a user's function has no merge */
    bool raw;    /* no partial aggregates in front of the shuffle */
};

static bool input_retracts(const struct weir_physical *physical)
{
    return physical->rel->inputs.items[0]->traits->updates != NULL;
}

/* Users' code need not expect a retraction in an accumulator that never had the row. A nested field
 * may grow with the rows, so that aggregating early would save little. */
static void add_user_needs(const struct weir_description *description, bool retracts, struct needs *needs)
{
    needs->whole = needs->whole || (description->flags & WEIR_FUNCTION_MERGES) == 0;
    needs->raw = needs->raw || needs->whole || retracts;
    for (uint32_t i = 0; i < description->nstate; i++) {
        needs->raw = needs->raw || weir_type_is_nested(description->state[i].type.id);
    }
}

static bool has_user_call(struct weir_exprs calls)
{
    for (uint32_t i = 0; i < calls.count; i++) {
        if (calls.items[i]->user != NULL) {
            return true;
        }
    }
    return false;
}

static struct needs needs_of(const struct weir_physical *physical, struct weir_exprs calls)
{
    struct needs needs = {0};
    for (uint32_t i = 0; i < calls.count; i++) {
        const struct weir_agg *agg = weir_agg_choose(calls.items[i], input_retracts(physical));
        needs.values = needs.values || weir_agg_keeps_values(calls.items[i], input_retracts(physical));
        needs.order = needs.order || agg->is_ordered;
        needs.space = needs.space || agg->grows;
        if (calls.items[i]->user != NULL) {
            add_user_needs(&calls.items[i]->user->description, input_retracts(physical), &needs);
        }
    }
    return needs;
}

struct weir_agg_plan weir__agg_plan(const struct weir_rel *rel, uint64_t window_meaning)
{
    uint64_t keys_meaning = weir__meaning_of_keys(rel->inputs.items[0], rel->u.agg.keys);
    if (rel->u.agg.merges_buckets) { /* its state must not pass for that of the unsplit aggregate, which has the same keys */
        keys_meaning = weir__meaning_of_text(keys_meaning, "buckets");
    }
    return (struct weir_agg_plan){rel->u.agg.keys, rel->u.agg.calls, .meaning = weir_hash_combine(window_meaning, keys_meaning)};
}

/* True if COUNT(DISTINCT) is all that needs values, and hopping windows can keep them. */
static bool hop_keeps_values(const struct weir_physical *physical, const struct weir_agg_plan *plan)
{
    bool keeps = !input_retracts(physical) && !physical->planner->options.as_written;
    for (uint32_t i = 0; i < plan->calls.count; i++) {
        keeps = keeps && (!plan->calls.items[i]->distinct || weir_window_counts_distinct(&plan->window, plan->calls.items[i]));
    }
    return keeps && weir_planner_has_version(physical->planner, WEIR_LEVEL_0_15, physical->rel->pos);
}

bool weir__agg_fits_window(const struct weir_physical *physical, const struct weir_agg_plan *plan)
{
    struct needs needs = needs_of(physical, plan->calls);
    switch (plan->window.kind) {
    case WEIR_WINDOW_HOP:
        return !needs.order && !needs.whole && (!needs.values || hop_keeps_values(physical, plan));
    case WEIR_WINDOW_CUMULATE:
        return !needs.order && !needs.whole;
    case WEIR_WINDOW_SESSION:
        return !needs.values && !needs.whole;
    case WEIR_WINDOW_TUMBLE:
    case WEIR_WINDOW_NONE:
        break;
    }
    return true;
}

/* --- the input's columns ---------------------------------------------------------------------- */

/* The expression as a column: one of the input's, or one of those that are appended to them. */
static struct weir_expr *as_column(struct weir_planner *planner, const struct weir_expr *expr, uint32_t width,
                                   struct weir_exprs *appended)
{
    struct weir_expr *column = weir_arena_alloc(planner->arena, sizeof(*column));
    *column = (struct weir_expr){.kind = WEIR_EXPR_COLUMN, .type = expr->type, .nodes = 1, .depth = 1};
    column->column = expr->kind == WEIR_EXPR_COLUMN ? expr->column : width + weir_exprs_intern(planner, appended, expr);
    return column;
}

/* Computes arguments and filters in front of the operator, so that equal ones are one column. */
static struct weir_node *compute_operands(struct weir_physical *physical, struct weir_node *input, struct weir_exprs *calls)
{
    struct weir_planner *planner = physical->planner;
    uint32_t width = weir_schema_count(input->op.output);
    struct weir_exprs appended = {0}, plain = {0};
    for (uint32_t i = 0; i < calls->count; i++) {
        struct weir_expr *call = weir_arena_alloc(planner->arena, sizeof(*call));
        *call = *calls->items[i];
        const struct weir_expr *arg = call->star ? NULL : call->args[0];
        if (arg != NULL && call->filter != NULL && weir_bound_may_fail(arg)) {
            const struct weir_expr *arms[] = {call->filter, arg, weir_bound_null(planner, arg->type)};
            arg = weir_bound_call(planner, "IF", (struct weir_exprs){.items = arms, .count = 3}, call->pos);
            if (arg == NULL) {
                return NULL;
            }
        }
        call->args = weir_arena_alloc(planner->arena, sizeof(struct weir_expr *));
        call->args[0] = arg == NULL ? NULL : as_column(planner, arg, width, &appended);
        call->filter = call->filter == NULL ? NULL : as_column(planner, call->filter, width, &appended);
        weir_exprs_add(planner, &plain, call);
    }
    *calls = plain;
    return weir__calc_append(physical, input, appended, "$arg");
}

/* The operators give the keys under their input names, beside columns of their own. */
static bool name_clashes(const char *name, bool windowed)
{
    return strcmp(name, "$slice_end") == 0 || strcmp(name, "$partials") == 0 || strcmp(name, "$rows") == 0 ||
           (windowed && (strcmp(name, "window_start") == 0 || strcmp(name, "window_end") == 0));
}

/* Sets the keys of `op`, and returns its input. A key whose name would clash is copied first. */
static struct weir_node *set_keys(struct weir_physical *physical, struct weir_node *input, struct weir_columns given,
                                  struct weir_opspec *op)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_schema *schema = input->op.output;
    uint32_t *keys = weir_planner_array(planner, given.count, sizeof(*keys));
    struct weir_exprs copies = {0};
    for (uint32_t i = 0; i < given.count; i++) {
        keys[i] = given.items[i];
        if (weir_columns_find(given, keys[i]) < i ||
            name_clashes(weir_schema_field(schema, keys[i])->name, op->tag != WEIR_OP_GROUP_AGG)) {
            keys[i] = weir_schema_count(schema) + copies.count;
            weir_exprs_add(planner, &copies, weir_bound_column(planner, schema, given.items[i]));
        }
    }
    op->u.agg.keys = keys;
    op->u.agg.nkeys = given.count;
    return weir__calc_append(physical, input, copies, "$key");
}

/* Sets the calls and the output of `op`, which has its keys and its raw input. */
static bool set_calls(struct weir_physical *physical, const struct weir_agg_plan *plan, struct weir_opspec *op)
{
    struct weir_exprs exprs = plan->calls;
    struct weir_planner *planner = physical->planner;
    const struct weir_rel *rel = physical->rel;
    struct weir_field *fields = weir_planner_array(planner, WINDOW_COLUMNS + op->u.agg.nkeys + exprs.count, sizeof(*fields));
    uint32_t count = 0;
    if (op->tag != WEIR_OP_GROUP_AGG) {
        struct weir_type time = {.id = WEIR_TYPE_TIMESTAMP, .precision = 3, .not_null = true};
        fields[count++] = (struct weir_field){"window_start", time};
        fields[count++] = (struct weir_field){"window_end", time};
    }
    for (uint32_t i = 0; i < op->u.agg.nkeys; i++) {
        fields[count++] = *weir_schema_field(op->u.agg.raw_input, op->u.agg.keys[i]);
    }
    for (uint32_t i = 0; i < exprs.count; i++) {
        const char *name = plan->name != NULL ? plan->name : weir_schema_field(rel->schema, weir_rel_width(rel) - exprs.count + i)->name;
        fields[count + i] = (struct weir_field){name, exprs.items[i]->type};
    }
    op->output = weir_rel_schema(planner, fields, count + exprs.count, rel->pos);
    if (op->output == NULL) {
        return false;
    }
    struct weir_exprs columns = weir_bound_columns(planner, op->u.agg.raw_input);
    struct weir_agg_call *calls = weir_planner_array(planner, exprs.count, sizeof(*calls));
    for (uint32_t i = 0; i < exprs.count; i++) {
        calls[i].name = weir_schema_field(op->output, count + i)->name;
        calls[i].expr = planner->options.as_written ? exprs.items[i] : weir_bound_substitute(planner, exprs.items[i], columns);
    }
    op->u.agg.calls = calls;
    op->u.agg.ncalls = exprs.count;
    return true;
}

/* --- the operators ---------------------------------------------------------------------------- */

/* With a TTL, GROUP_AGG must see each retraction to ignore those of expired rows. CUMULATE stores
 * rows of its input, which must be few and of one form at every parallelism. Aggregating in front
 * of the shuffle gains nothing if each group has one row. Partial rows lack the column of an expiry. */
static bool wants_local(const struct weir_physical *physical, const struct weir_node *input, const struct weir_opspec *op,
                        struct needs needs)
{
    if (needs.values || needs.order || needs.space || needs.raw || op->tag == WEIR_OP_SESSION_AGG || op->u.agg.expiry.applies ||
        (op->u.agg.retracts && op->state_ttl_ms[0] != 0)) {
        return false;
    }
    if (op->tag == WEIR_OP_GROUP_AGG && physical->planner->options.settings.emits_every_update) {
        return false;
    }
    if (op->u.agg.window.kind == WEIR_WINDOW_CUMULATE) {
        return true;
    }
    if (weir__node_is_spread_by(physical, input, (struct weir_columns){op->u.agg.keys, op->u.agg.nkeys})) {
        return false;
    }
    const struct weir_traits *rows = physical->rel->inputs.items[0]->traits;
    bool unique = rows->has_key && weir_column_set_within(rows->key, weir_column_set_of(physical->rel->u.agg.keys));
    return physical->planner->options.as_written || (!unique && weir_planner_uses(physical->planner, WEIR_RULE_OF_LOCAL));
}

static struct weir_node *add_local(struct weir_physical *physical, struct weir_node *input, const struct weir_opspec *op)
{
    struct weir_planner *planner = physical->planner;
    struct weir_schema *partial = NULL;
    struct weir_error err;
    bool windowed = op->tag == WEIR_OP_WINDOW_AGG;
    if (weir_agg_partial_schema(op->u.agg.raw_input, op->u.agg.keys, op->u.agg.nkeys, windowed, &partial, &err) != WEIR_OK) {
        return weir__physical_refuse(physical, "%s", err.text);
    }
    const char *uid = weir_arena_fmt(planner->arena, "%s[local]", op->uid);
    struct weir_node *local = weir__node_add(physical, WEIR_OP_LOCAL_AGG, uid, input->parallelism);
    local->op.output = weir_jobgraph_own_schema_take(planner->owner, partial);
    local->op.u.agg = op->u.agg;
    local->updates = false;
    weir__node_read(physical, local, input);
    return local;
}

/* A function without `retract` is computed anew from its values, so it must have some. */
static bool can_retract(struct weir_physical *physical, struct weir_exprs calls)
{
    for (uint32_t i = 0; i < calls.count; i++) {
        if (calls.items[i]->star && weir_agg_keeps_values(calls.items[i], input_retracts(physical))) {
            (void)weir__physical_refuse(physical, "the aggregate %s reads rows that are updated, so it needs a retract or an argument",
                                        calls.items[i]->name);
            return false;
        }
    }
    return true;
}

struct weir_node *weir__agg_nodes(struct weir_physical *physical, struct weir_node *input, struct weir_agg_plan plan)
{
    struct weir_planner *planner = physical->planner;
    struct needs needs = needs_of(physical, plan.calls);
    bool windowed = plan.window.kind != WEIR_WINDOW_NONE;
    struct weir_opspec op = {
        .tag = plan.window.kind == WEIR_WINDOW_SESSION ? WEIR_OP_SESSION_AGG : windowed ? WEIR_OP_WINDOW_AGG : WEIR_OP_GROUP_AGG,
        .u.agg = {.window = plan.window, .retracts = input_retracts(physical), .expiry = plan.expiry},
    };
    if (input != NULL && !can_retract(physical, plan.calls)) {
        return NULL;
    }
    /* CUMULATE stores rows of its input. Partial ones would hold a user's state, which a release may change. */
    bool cumulates = plan.window.kind == WEIR_WINDOW_CUMULATE;
    needs.raw = needs.raw || (cumulates && has_user_call(plan.calls));
    if (input != NULL && (needs.values || (cumulates && (needs.space || needs.raw)))) {
        input = compute_operands(physical, input, &plan.calls);
    }
    input = input != NULL ? set_keys(physical, input, plan.keys, &op) : NULL;
    if (input == NULL) {
        return NULL;
    }
    op.u.agg.raw_input = input->op.output;
    op.u.agg.packs_values = op.u.agg.retracts && needs.values && planner->options.settings.plan_version >= WEIR_LEVEL_0_15;
    if (!set_calls(physical, &plan, &op)) {
        return NULL;
    }
    op.uid = weir__physical_uid(physical, windowed ? "window" : "agg", plan.meaning);
    op.state_ttl_ms[0] = windowed || plan.expiry.applies ? 0 : weir__physical_ttl_ms(physical, 0);
    struct weir_columns keys = {op.u.agg.keys, op.u.agg.nkeys};
    if (wants_local(physical, input, &op, needs)) {
        input = add_local(physical, input, &op);
        if (input == NULL) {
            return NULL;
        }
        keys = weir_columns_range(planner, weir_agg_partial_layout(keys.count, windowed).first_key, keys.count);
        op.u.agg.partial = true;
    }
    struct weir_node *node = weir__node_add(physical, op.tag, op.uid, weir__physical_parallelism(physical, keys.count));
    node->op = op;
    weir__node_read_by(physical, node, input, keys);
    node->spreads[0] = weir_columns_range(planner, windowed ? WINDOW_COLUMNS : 0, keys.count);
    node->state = keys.count > 0 ? "a row for each group" : "one row";
    if (needs.values || needs.space) {
        node->state = keys.count > 0 ? "the values of each group" : "the values";
    }
    node->piles_up = node->piles_up && (keys.count > 0 || needs.values || needs.space);
    node->upserts = windowed ? NULL : &node->op.u.agg.upserts;
    node->lifetime = windowed ? "until its window ends" : NULL;
    return node;
}

struct weir_node *weir__agg_nodes_final(struct weir_physical *physical, struct weir_node *input, struct weir_agg_plan plan)
{
    if (input == NULL) {
        return NULL;
    }
    uint32_t due = weir_schema_count(input->op.output) - 1;
    plan.window = (struct weir_window_spec){.kind = WEIR_WINDOW_TUMBLE, .time_column = due, .size_ms = 1, .slide_ms = 1};
    struct weir_columns results = weir_columns_range(physical->planner, WINDOW_COLUMNS, weir_rel_width(physical->rel));
    return weir__calc_select(physical, weir__agg_nodes(physical, input, plan), results, physical->rel->schema);
}
