/* JOIN pairs the rows of two inputs. Regular, interval and window joins are one operator. */
#include "common/plan/failed_rows.h"
#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/base/mem.h"
#include "jobmanager/plan/broadcast.h"
#include "jobmanager/plan/calc_nodes.h"
#include "jobmanager/plan/join_parts.h"
#include "jobmanager/plan/join_ranges.h"
#include "jobmanager/plan/local_window.h"
#include "jobmanager/plan/rel_class.h"
#include "jobmanager/plan/rule_clock.h"
#include "jobmanager/plan/runtime_filters.h"

static const struct {
    const char *name;
    const char *updates; /* how messages call it if it takes unmatched rows back; NULL: it has none */
} kinds[] = {
    [WEIR_JOIN_INNER] = {"INNER", NULL},
    [WEIR_JOIN_LEFT] = {"LEFT", "a LEFT JOIN or subquery"},
    [WEIR_JOIN_RIGHT] = {"RIGHT", "a RIGHT JOIN"},
    [WEIR_JOIN_FULL] = {"FULL", "a FULL JOIN"},
    [WEIR_JOIN_SEMI] = {"SEMI", NULL},
    [WEIR_JOIN_ANTI] = {"ANTI", "NOT IN or NOT EXISTS"},
};

static void join_refs(struct weir_rel *draft, struct weir_refs *refs)
{
    draft->u.join.condition = weir__refs_expr(refs, draft->u.join.condition);
    draft->u.join.kept = weir__refs_columns(refs, draft->u.join.kept);
}

static bool both_expire(const struct weir_join_parts *parts)
{
    return parts->expiry[0].column != WEIR_NOWHERE && parts->expiry[1].column != WEIR_NOWHERE;
}

/* An event time survives if rows expire by it, for the watermark can then wait for these rows. */
static bool keeps_event_time(const struct weir_rel *rel, const struct weir_join_parts *parts, uint32_t side)
{
    return both_expire(parts) && !parts->windowed && !weir__join_pads(rel->u.join.kind, side) &&
           rel->inputs.items[side]->traits->columns[parts->expiry[side].column].time.attribute == WEIR_TIME_EVENT;
}

static int64_t watermark_lag_ms(const struct weir_rel *rel, const struct weir_join_parts *parts)
{
    int64_t lag_ms = 0;
    for (uint32_t side = 0; side < 2; side++) {
        if (keeps_event_time(rel, parts, side) && parts->expiry[side].offset_ms > lag_ms) {
            lag_ms = parts->expiry[side].offset_ms;
        }
    }
    return lag_ms;
}

static void join_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    enum weir_join_kind kind = draft->u.join.kind;
    struct weir_join_parts parts = weir__join_parts(planner, draft);
    for (uint32_t side = 0; side < (weir_join_emits_pairs(kind) ? 2U : 1U); side++) {
        const struct weir_rel *input = draft->inputs.items[side];
        bool padded = weir__join_pads(kind, side);
        for (uint32_t i = 0; i < weir_rel_width(input); i++) {
            const struct weir_column_traits *given = &input->traits->columns[i];
            struct weir_field field = *weir_schema_field(draft->scope, shape->count);
            field.type.not_null = field.type.not_null && !padded;
            struct weir_column_traits *column = weir__shape_add(shape, field, given->meaning);
            if (both_expire(&parts) && given->time.attribute == WEIR_TIME_PROCESSING) {
                column->time.attribute = WEIR_TIME_PROCESSING;
            } else if (parts.windowed && !padded && given->time.part != WEIR_PART_NONE) {
                column->time = given->time;
            } else if (i == parts.expiry[side].column && keeps_event_time(draft, &parts, side)) {
                column->time = (struct weir_time_traits){.attribute = WEIR_TIME_EVENT, .bounded = true};
            }
        }
    }
    if (kinds[kind].updates != NULL && !both_expire(&parts)) {
        weir__shape_set_updates(planner, shape, draft, kinds[kind].updates);
    }
    if (weir__clock_is_filter(draft)) { /* the rows of a key meet in one bucket, and leave it in their order */
        weir__shape_set_updates(planner, shape, draft, "a comparison with the clock");
        shape->traits.has_key = draft->inputs.items[0]->traits->has_key;
        shape->traits.key = draft->inputs.items[0]->traits->key;
    }
}

static void join_format(const struct weir_rel *rel, struct weir_buf *out)
{
    weir_buf_put_fmt(out, " %s ON ", kinds[rel->u.join.kind].name);
    weir_expr_format(rel->u.join.condition, out);
}

/* --- lowering --------------------------------------------------------------------------------- */

/* (FAILED-4) */
static bool keeps_failed_rows(const struct weir_physical *physical, struct weir_exprs keys)
{
    enum weir_join_kind kind = physical->rel->u.join.kind;
    bool may_fail = false;
    for (uint32_t i = 0; i < keys.count; i++) {
        may_fail = may_fail || weir_expr_may_reject_row(keys.items[i]);
    }
    return may_fail && physical->planner->options.skips_failed_rows && kind != WEIR_JOIN_INNER && kind != WEIR_JOIN_SEMI;
}

/* Appends the keys that are no columns to the input, and returns the columns of all keys. */
static struct weir_columns compute_keys(struct weir_physical *physical, struct weir_exprs keys, struct weir_node **input)
{
    struct weir_planner *planner = physical->planner;
    uint32_t width = weir_schema_count((*input)->op.output);
    struct weir_columns columns = {0};
    struct weir_exprs computed = {0};
    for (uint32_t i = 0; i < keys.count; i++) {
        const struct weir_expr *key = keys.items[i];
        bool plain = key->kind == WEIR_EXPR_COLUMN;
        weir_columns_add(planner, &columns, plain ? key->column : width + weir_exprs_intern(planner, &computed, key));
    }
    bool is_exempt = keeps_failed_rows(physical, computed);
    (*input)->shared |= is_exempt; /* it may skip rows for its own expressions, so the keys do not join it */
    *input = weir__calc_append(physical, *input, computed, "$key");
    if (is_exempt && *input != NULL) {
        (*input)->never_skips = true;
    }
    return columns;
}

/* Puts the keys first by which an input is spread already, so that only the other one is shuffled. */
static void set_keys(struct weir_physical *physical, struct weir_node **inputs, const struct weir_columns *keys,
                     uint64_t null_safe, struct weir_join_spec *spec)
{
    struct weir_columns order;
    uint32_t matched = weir__node_match_spread(physical, inputs[0], keys[0], &order);
    if (matched == 0) {
        matched = weir__node_match_spread(physical, inputs[1], keys[1], &order);
    }
    for (uint32_t side = 0; side < 2; side++) {
        struct weir_columns ordered = weir_columns_pick(physical->planner, keys[side], order);
        spec->sides[side].keys = (struct weir_spec_keys){ordered.items, ordered.count, matched > 0 ? matched : ordered.count};
    }
    for (uint32_t i = 0; i < order.count; i++) {
        spec->null_safe |= ((null_safe >> order.items[i]) & 1) << i;
    }
}

static void set_time(struct weir_physical *physical, struct weir_node **inputs, const struct weir_join_parts *parts,
                     struct weir_join_spec *spec)
{
    bool batch = weir_planner_is_batch(physical->planner);
    spec->final = kinds[spec->kind].updates != NULL && (batch || both_expire(parts));
    spec->is_interval = both_expire(parts) && parts->expiry[0].other_column == parts->expiry[1].column &&
                        parts->expiry[1].other_column == parts->expiry[0].column;
    spec->drops_late = parts->windowed;
    spec->watermark_lag_ms = watermark_lag_ms(physical->rel, parts);
    for (uint32_t i = 0; i < 2; i++) {
        struct weir_join_side *side = &spec->sides[i];
        if (parts->expiry[i].column != WEIR_NOWHERE) {
            uint32_t column = parts->expiry[i].column;
            side->expiry = parts->windowed ? weir__local_end_as_instant(physical->planner, physical->rel->inputs.items[i], column)
                                           : weir_bound_column(physical->planner, inputs[i]->op.output, column);
            side->expiry_offset_ms = parts->expiry[i].offset_ms;
        } else if (batch && weir_join_emits_unmatched(spec->kind, i)) {
            side->expiry = weir__physical_batch_end(physical);
        }
    }
}

/* True if the rels that feed this side feed nothing else. They then hold up nothing that the join
 * waits for, when it does not read them. */
static bool is_fed_alone(const struct weir_physical *physical, uint32_t side)
{
    bool *feeds = weir_calloc(physical->planner->nrels, sizeof(*feeds));
    bool is_alone = true;
    feeds[physical->rel->inputs.items[side]->id] = true;
    for (uint32_t i = physical->rels.count; i-- > 0;) {
        const struct weir_rel *rel = physical->rels.items[i];
        for (uint32_t k = 0; feeds[rel->id] && k < rel->inputs.count; k++) {
            feeds[rel->inputs.items[k]->id] = true;
        }
    }
    for (uint32_t i = 0; i < physical->rels.count; i++) {
        const struct weir_rel *rel = physical->rels.items[i];
        for (uint32_t k = 0; !feeds[rel->id] && k < rel->inputs.count; k++) {
            is_alone = is_alone && (!feeds[rel->inputs.items[k]->id] || (rel == physical->rel && k == side));
        }
    }
    weir_free(feeds);
    return is_alone;
}

static void set_batch(const struct weir_physical *physical, const struct weir_join_parts *parts, struct weir_join_spec *spec)
{
    const struct weir_planner *planner = physical->planner;
    for (uint32_t side = 0; side < 2; side++) {
        spec->sides[side].inserts = physical->rel->inputs.items[side]->traits->updates == NULL;
    }
    spec->is_batch = planner->runs_in_one_go && weir_planner_uses(planner, WEIR_RULE_OF_HASH_JOIN) &&
                     weir_planner_has_level(planner, WEIR_LEVEL_0_7) && !parts->windowed && spec->sides[0].inserts &&
                     spec->sides[1].inserts && parts->expiry[0].column == WEIR_NOWHERE && parts->expiry[1].column == WEIR_NOWHERE;
    for (uint32_t side = 0; side < 2; side++) {
        spec->sides[side].may_wait = spec->is_batch && is_fed_alone(physical, side);
    }
}

/* The columns of both inputs, nullable where a join of this kind pads them. */
static const struct weir_schema *pairs_of(struct weir_physical *physical, struct weir_node **inputs, enum weir_join_kind kind)
{
    uint32_t nleft = weir_schema_count(inputs[0]->op.output);
    uint32_t count = nleft + weir_schema_count(inputs[1]->op.output);
    struct weir_field *fields = weir_planner_array(physical->planner, count, sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t side = i >= nleft;
        fields[i] = *weir_schema_field(inputs[side]->op.output, i - side * nleft);
        fields[i].type.not_null = fields[i].type.not_null && !weir__join_pads(kind, side);
    }
    return weir_rel_schema(physical->planner, fields, count, physical->rel->pos);
}

static void describe_expiry(const struct weir_rel *rel, uint32_t side, struct weir_join_expiry expiry, struct weir_buf *out)
{
    const char *name = weir_schema_field(rel->inputs.items[side]->schema, expiry.column)->name;
    weir_buf_put_fmt(out, "until the watermark reaches %s", name);
    if (expiry.offset_ms != 0) {
        weir_buf_put_fmt(out, " %c %lld ms", expiry.offset_ms < 0 ? '-' : '+',
                         (long long)(expiry.offset_ms < 0 ? -expiry.offset_ms : expiry.offset_ms));
    }
}

/* Inserts are not stored once the other input has ended. */
static bool stores_endless_rows(const struct weir_rel *rel, uint32_t side)
{
    const struct weir_traits *rows = rel->inputs.items[side]->traits;
    return !rows->ends && (rows->updates != NULL || !rel->inputs.items[1 - side]->traits->ends);
}

static void describe(struct weir_physical *physical, const struct weir_join_parts *parts, struct weir_node *node)
{
    static const char *const sides[] = {"left", "right"};
    struct weir_buf lifetime = {0};
    struct weir_buf note = {0};
    node->piles_up = false;
    for (uint32_t side = 0; side < 2; side++) {
        weir_buf_put_fmt(&lifetime, "%s%s ", side == 0 ? "" : ", ", sides[side]);
        if (parts->expiry[side].column != WEIR_NOWHERE) {
            describe_expiry(physical->rel, side, parts->expiry[side], &lifetime);
            continue;
        }
        weir_buf_put_str(&lifetime, weir__physical_ttl_text(physical, node->op.state_ttl_ms[side]));
        node->piles_up = node->piles_up || (node->op.state_ttl_ms[side] == 0 && stores_endless_rows(physical->rel, side));
        if (parts->possible[side].column != WEIR_NOWHERE) {
            weir_buf_put_fmt(&note, "%s%s rows ", note.len == 0 ? "table.exec.expire-by-watermark = all would keep " : ", ",
                             sides[side]);
            describe_expiry(physical->rel, side, parts->possible[side], &note);
        }
    }
    if (parts->keys[0].count == 0 && node->parallelism == 1) {
        const struct weir_join_spec *spec = node->op.u.own;
        bool is_ordered = weir_join_is_ordered(&spec->sides[0].range) || weir_join_is_ordered(&spec->sides[1].range);
        weir_buf_put_fmt(&note, "%swithout equal keys, one subtask %s", note.len == 0 ? "" : "; ",
                         is_ordered ? "joins all rows" : "compares all pairs of rows");
    }
    node->state = "all rows";
    node->lifetime = weir_planner_text_take(physical->planner, &lifetime);
    node->note = note.len > 0 ? weir_planner_text_take(physical->planner, &note) : NULL;
}

static void describe_clock_filter(struct weir_node *node)
{
    const struct weir_join_spec *spec = node->op.u.own;
    node->state = "the rows that are compared with the clock";
    node->lifetime = spec->sides[0].range.forgets ? "until they are too old" : NULL;
    node->piles_up = node->piles_up && !spec->sides[0].range.forgets;
    node->note = NULL;
}

static void read_by_keys(struct weir_physical *physical, struct weir_node **inputs, struct weir_node *node)
{
    const struct weir_join_spec *spec = node->op.u.own;
    for (uint32_t side = 0; side < 2; side++) {
        struct weir_columns spread = {spec->sides[side].keys.columns, spec->sides[side].keys.nspread};
        /* JOIN-3. A forward edge would end in some subtasks before a checkpoint and in others after it, which a rescaling cannot merge. */
        if (node->parallelism > 1 && !spec->is_batch && physical->rel->inputs.items[side]->traits->ends) {
            weir__node_shuffle(physical, node, inputs[side], spread);
        } else {
            weir__node_read_by(physical, node, inputs[side], spread);
        }
        bool given = !weir__join_pads(spec->kind, side) && (side == 0 || weir_join_emits_pairs(spec->kind));
        for (uint32_t i = 0; given && i < spread.count; i++) {
            weir_columns_add(physical->planner, &node->spreads[side], side * weir_schema_count(node->op.input) + spread.items[i]);
        }
    }
}

/* small: the input that is broadcast, or WEIR_NOWHERE. */
static struct weir_node *add_join(struct weir_physical *physical, struct weir_node **inputs,
                                  const struct weir_join_parts *parts, const struct weir_join_spec *spec, uint32_t small)
{
    uint64_t meaning = weir__meaning_of_text(0, kinds[spec->kind].name);
    for (uint32_t side = 0; side < 2; side++) {
        for (uint32_t i = 0; i < parts->keys[side].count; i++) {
            const struct weir_expr *key = parts->keys[side].items[i];
            meaning = weir_hash_combine(meaning, weir__meaning_of_expr(physical->rel->inputs.items[side]->traits->columns, key));
            meaning = weir_hash_combine(meaning, key->type.id);
        }
    }
    uint32_t parallelism = weir__physical_parallelism(physical, spec->sides[0].keys.count);
    struct weir_node *node = weir__node_add(physical, WEIR_OP_JOIN, weir__physical_uid(physical, "join", meaning), parallelism);
    node->op.u.own = spec;
    node->op.output = weir_join_emits_pairs(spec->kind) ? spec->pairs : inputs[0]->op.output;
    if (spec->is_broadcast) {
        weir__broadcast_read(physical, small, inputs, node);
    } else {
        read_by_keys(physical, inputs, node);
    }
    for (uint32_t side = 0; side < 2; side++) {
        node->op.state_ttl_ms[side] = spec->sides[side].expiry != NULL ? 0 : weir__physical_ttl_ms(physical, side);
    }
    describe(physical, parts, node);
    if (weir__clock_is_filter(physical->rel)) {
        describe_clock_filter(node);
    }
    return node;
}

static struct weir_node *join_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    struct weir_planner *planner = physical->planner;
    struct weir_join_parts parts = weir__join_parts(planner, rel);
    struct weir_columns keys[2];
    for (uint32_t side = 0; side < 2; side++) {
        if (parts.by_clock) {
            inputs[side] = weir__node_add_proctime(physical, inputs[side], parts.expiry[side].column);
        }
        keys[side] = compute_keys(physical, parts.keys[side], &inputs[side]);
        if (inputs[side] == NULL) {
            return NULL;
        }
    }
    struct weir_join_spec *spec = weir_arena_alloc(planner->arena, sizeof(*spec));
    *spec = (struct weir_join_spec){.kind = rel->u.join.kind};
    set_keys(physical, inputs, keys, parts.null_safe, spec);
    set_batch(physical, &parts, spec);
    uint32_t small = weir__broadcast_side(physical, inputs, spec);
    spec->is_broadcast = small != WEIR_NOWHERE && spec->is_batch;
    if (spec->is_broadcast) {
        spec->sides[small].may_wait = false; /* one subtask would hold up all others */
    } else if (small != WEIR_NOWHERE && !weir__broadcast_add_buckets(physical, small, inputs, spec)) {
        return NULL;
    }
    weir__runtime_filters_add(physical, small, inputs, spec);
    spec->pairs = pairs_of(physical, inputs, spec->kind);
    if (spec->pairs == NULL) {
        return NULL;
    }
    /* The rel's columns among the operator's, where computed keys stand between them. */
    uint32_t nleft = weir_rel_width(rel->inputs.items[0]);
    uint32_t ncomputed = weir_schema_count(inputs[0]->op.output) - nleft;
    struct weir_exprs columns = {0};
    for (uint32_t i = 0; i < weir_schema_count(rel->scope); i++) {
        weir_exprs_add(planner, &columns, weir_bound_column(planner, spec->pairs, i < nleft ? i : i + ncomputed));
    }
    if (parts.rest.count > 0) {
        spec->rest = weir_bound_substitute(planner, weir_bound_guard(planner, weir_bound_and(planner, parts.rest)), columns);
    }
    set_time(physical, inputs, &parts, spec);
    weir__join_ranges_set(physical, &parts, spec);
    columns.count = weir_rel_width(rel);
    return weir__calc_project(physical, add_join(physical, inputs, &parts, spec, small), columns, rel->schema);
}

const struct weir_rel_class weir__join_rel = {
    .columns = WEIR_COLUMNS_PASSED,
    .stores_columns = true,
    .refs = join_refs,
    .derive = join_derive,
    .format = join_format,
    .lower = join_lower,
};
