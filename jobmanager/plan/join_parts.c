#include "jobmanager/plan/join_parts.h"

#include "common/expr/bind.h"
#include "common/expr/expr_facts.h"
#include "common/plan/table_facts.h"
#include "common/plan/view_table.h"

bool weir__join_sink_expires(const struct weir_rel *rel)
{
    const struct weir_table_spec *table = rel->kind == WEIR_REL_SINK ? rel->u.sink.table : NULL;
    return table != NULL && (weir_table_facts(table).expiry_ms != 0 || weir_table_option(table, WEIR_VIEW_RETENTION) != NULL);
}

uint32_t weir__join_side_of(const struct weir_rel *join, const struct weir_expr *expr)
{
    struct weir_column_set reads = weir_bound_reads(expr);
    for (uint32_t side = 0; side < 2 && !weir_column_set_is_empty(reads); side++) {
        uint32_t count = weir_rel_width(join->inputs.items[side]);
        if (weir_column_set_within(reads, weir_column_set_range(weir__join_first_column(join, side), count))) {
            return side;
        }
    }
    return WEIR_NOWHERE;
}

/* --- keys ------------------------------------------------------------------------------------- */

void weir__join_add_key_column(struct weir_column_set *columns, const struct weir_expr *key)
{
    while (weir_expr_node_is_widening(key)) {
        key = key->args[0];
    }
    if (key->kind == WEIR_EXPR_COLUMN) {
        weir_column_set_add(columns, key->column);
    }
}

/* If the conjunct equates a value of each side, gives these in types of the same encoding. */
static bool split_equality(struct weir_planner *planner, const struct weir_rel *join, const struct weir_expr *conjunct,
                           const struct weir_expr *out_values[2])
{
    if (!weir_bound_is_equality(conjunct) || weir_bound_find_volatile(conjunct) != NULL) {
        return false;
    }
    uint32_t first = weir__join_side_of(join, conjunct->args[0]);
    struct weir_type common;
    if (first == WEIR_NOWHERE || weir__join_side_of(join, conjunct->args[1]) != 1 - first ||
        !weir_expr_common_type(conjunct->args[0]->type, conjunct->args[1]->type, &common)) {
        return false;
    }
    for (uint32_t side = 0; side < 2; side++) {
        const struct weir_expr *value = weir_bound_cast(planner, conjunct->args[side == first ? 0 : 1], common);
        if (value == NULL || (common.id == WEIR_TYPE_DECIMAL && common.scale < conjunct->args[side]->type.scale)) {
            return false;
        }
        while (weir_expr_node_is_widening(value) && weir_spec_same_encoding(value->type, value->args[0]->type)) {
            value = value->args[0];
        }
        out_values[side] = value;
    }
    return true;
}

/* A key is computed for each row of its side. One that may fail is therefore made NULL where an
 * earlier conjunct about this side rules the row out. */
static const struct weir_expr *guard_key(struct weir_planner *planner, const struct weir_rel *join, uint32_t side,
                                         const struct weir_expr *value, struct weir_exprs earlier)
{
    struct weir_exprs guards = {0};
    for (uint32_t i = 0; i < earlier.count; i++) {
        if (weir__join_side_of(join, earlier.items[i]) == side) {
            weir_exprs_add(planner, &guards, earlier.items[i]);
        }
    }
    if (guards.count == 0 || !weir_bound_may_fail(value)) {
        return value;
    }
    const struct weir_expr *passes = weir_bound_guard(planner, weir_bound_and(planner, guards));
    const struct weir_expr *args[] = {passes, value, weir_bound_null(planner, value->type)};
    const struct weir_expr *guarded = weir_bound_call(planner, "IF", (struct weir_exprs){.items = args, .count = 3}, value->pos);
    return guarded != NULL ? guarded : value;
}

static void find_keys(struct weir_planner *planner, const struct weir_rel *join, struct weir_exprs conjuncts,
                      struct weir_join_parts *parts)
{
    struct weir_column_set compared = {0}; /* by earlier conjuncts with the other side */
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        const struct weir_expr *conjunct = conjuncts.items[i];
        const struct weir_expr *values[2];
        /* Only pairs of rows can be guarded by a conjunct that reads both sides. */
        bool guarded = weir_bound_may_fail(conjunct) &&
                       (parts->keys[0].count > 0 || weir_column_set_overlaps(compared, weir_bound_reads(conjunct)));
        bool is_key = parts->keys[0].count < WEIR_JOIN_KEYS_MAX && !guarded && split_equality(planner, join, conjunct, values);
        if (weir__join_side_of(join, conjunct) == WEIR_NOWHERE) {
            compared = weir_column_set_union(compared, weir_bound_reads(conjunct));
        }
        if (!is_key) {
            weir_exprs_add(planner, &parts->rest, conjunct);
            continue;
        }
        /* Keys are compared as bytes, by which NaN equals NaN. So the pairs are compared once more. */
        if (weir_bound_may_be_nan(values[0]) && !weir_bound_is_call(conjunct, "$SAME_GROUP")) {
            weir_exprs_add(planner, &parts->rest, conjunct);
        }
        parts->null_safe |= (uint64_t)!weir_bound_is_call(conjunct, "=") << parts->keys[0].count;
        for (uint32_t side = 0; side < 2; side++) {
            const struct weir_expr *key = guard_key(planner, join, side, values[side], parts->rest);
            weir_exprs_add(planner, &parts->keys[side], weir_bound_shift(planner, key, -(int32_t)weir__join_first_column(join, side)));
        }
    }
}

/* --- time ------------------------------------------------------------------------------------- */

static struct weir_time_traits time_of(const struct weir_rel *join, uint32_t side, uint32_t column)
{
    return join->inputs.items[side]->traits->columns[column].time;
}

/* The key that equates this part of both sides' windows, or WEIR_NOWHERE. */
static uint32_t find_window_key(const struct weir_rel *join, const struct weir_join_parts *parts, enum weir_window_part part)
{
    for (uint32_t i = 0; i < parts->keys[0].count; i++) {
        const struct weir_expr *left = parts->keys[0].items[i];
        const struct weir_expr *right = parts->keys[1].items[i];
        if (left->kind == WEIR_EXPR_COLUMN && right->kind == WEIR_EXPR_COLUMN &&
            time_of(join, 0, left->column).part == part && time_of(join, 1, right->column).part == part) {
            return i;
        }
    }
    return WEIR_NOWHERE;
}

static void keep_sooner(struct weir_join_expiry *kept, struct weir_join_expiry found)
{
    if (kept->column == WEIR_NOWHERE || (kept->column == found.column && found.offset_ms < kept->offset_ms)) {
        *kept = found;
    }
}

/* Takes `early <= late`. If the early side's column is bounded, its rows cannot satisfy this for
 * ever, so the late side's rows expire. `intervals` gets what holds between time attributes. */
static void note_order(const struct weir_rel *join, const struct weir_expr *early, const struct weir_expr *late,
                       struct weir_join_expiry *all, struct weir_join_expiry *intervals)
{
    int64_t early_ms = 0;
    int64_t late_ms = 0;
    uint32_t early_column = weir_bound_moved_column(early, &early_ms);
    uint32_t late_column = weir_bound_moved_column(late, &late_ms);
    if (early_column == WEIR_NOWHERE || late_column == WEIR_NOWHERE) {
        return;
    }
    uint32_t side = weir__join_side_of(join, late);
    if (weir__join_side_of(join, early) == side) {
        return;
    }
    struct weir_time_traits coming = time_of(join, 1 - side, early_column - weir__join_first_column(join, 1 - side));
    /* One more millisecond, since rows whose time equals the watermark are common, and Flink joins them. */
    struct weir_join_expiry found = {
        .column = late_column - weir__join_first_column(join, side),
        .offset_ms = late_ms - early_ms + coming.lag_ms + 1,
        .other_column = coming.lag_ms >= 0 ? early_column - weir__join_first_column(join, 1 - side) : WEIR_NOWHERE,
    };
    if (coming.bounded) {
        keep_sooner(&all[side], found);
    }
    if (coming.attribute != WEIR_TIME_PLAIN && time_of(join, side, found.column).attribute == coming.attribute) {
        keep_sooner(&intervals[side], found);
    }
}

static void find_expiry(enum weir_expire expire, const struct weir_rel *join, struct weir_exprs conjuncts,
                        struct weir_join_parts *parts)
{
    struct weir_join_expiry intervals[2] = {{.column = WEIR_NOWHERE}, {.column = WEIR_NOWHERE}};
    for (uint32_t i = 0; i < conjuncts.count; i++) {
        const struct weir_expr *conjunct = conjuncts.items[i];
        bool equal = weir_bound_is_call(conjunct, "=");
        if (equal || weir_bound_is_call(conjunct, "<") || weir_bound_is_call(conjunct, "<=")) {
            note_order(join, conjunct->args[0], conjunct->args[1], parts->possible, intervals);
        }
        if (equal || weir_bound_is_call(conjunct, ">") || weir_bound_is_call(conjunct, ">=")) {
            note_order(join, conjunct->args[1], conjunct->args[0], parts->possible, intervals);
        }
    }
    bool is_interval = intervals[0].column != WEIR_NOWHERE && intervals[1].column != WEIR_NOWHERE &&
                       time_of(join, 0, intervals[0].column).attribute == time_of(join, 1, intervals[1].column).attribute;
    if (is_interval) {
        memcpy(parts->possible, intervals, sizeof(intervals));
    }
    /* Flink has no semi or anti join by interval, so there a late row finds all its matches. */
    bool by_default = is_interval && weir_join_emits_pairs(join->u.join.kind);
    if (expire == WEIR_EXPIRE_ALL || (expire == WEIR_EXPIRE_INTERVAL && by_default)) {
        memcpy(parts->expiry, parts->possible, sizeof(parts->expiry));
        parts->by_clock = is_interval && time_of(join, 0, intervals[0].column).attribute == WEIR_TIME_PROCESSING;
    }
}

struct weir_join_parts weir__join_parts(struct weir_planner *planner, const struct weir_rel *join)
{
    const struct weir_join_expiry never = {.column = WEIR_NOWHERE};
    struct weir_join_parts parts = {.expiry = {never, never}, .possible = {never, never}};
    struct weir_exprs conjuncts = weir_bound_conjuncts(planner, join->u.join.condition);
    find_keys(planner, join, conjuncts, &parts);
    if (weir_planner_is_batch(planner) || join->inputs.items[0]->traits->updates != NULL ||
        join->inputs.items[1]->traits->updates != NULL) {
        return parts;
    }
    uint32_t end = find_window_key(join, &parts, WEIR_PART_END);
    parts.windowed = end != WEIR_NOWHERE && find_window_key(join, &parts, WEIR_PART_START) != WEIR_NOWHERE &&
                     time_of(join, 0, parts.keys[0].items[end]->column).local ==
                         time_of(join, 1, parts.keys[1].items[end]->column).local;
    if (!parts.windowed) {
        find_expiry(planner->options.expire, join, conjuncts, &parts);
        return parts;
    }
    for (uint32_t side = 0; side < 2; side++) {
        parts.expiry[side] = (struct weir_join_expiry){parts.keys[side].items[end]->column, -1, WEIR_NOWHERE};
    }
    return parts;
}
