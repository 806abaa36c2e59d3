#include "taskmanager/operators/aggregate/agg_values.h"

#include "common/base/assert.h"
#include "common/expr/agg.h"
#include "taskmanager/operators/aggregate/agg_distinct.h"
#include "taskmanager/operators/aggregate/agg_live.h"

enum { ROW_EFFORT = 32 };

struct kept_call {
    uint32_t number; /* among the operator's calls */
    /* Each of these is unused if it has no state. The first call of an argument sifts for all. */
    struct weir_agg_distinct distinct;
    struct weir_agg_live live;
};

struct weir_agg_values {
    const struct weir_op *op;
    struct weir_agg_set *set;
    struct weir_arena *arena;
    struct kept_call *calls;
    uint32_t ncalls;
};

struct weir_agg_values *weir_agg_values_create(const struct weir_op *op, struct weir_agg_set *set)
{
    const struct weir_opspec *spec = op->spec;
    struct weir_agg_values *values = weir_malloc(sizeof(*values));
    *values = (struct weir_agg_values){.op = op, .set = set, .arena = weir_arena_create(0)};
    values->calls = weir_arena_zalloc(values->arena, spec->u.agg.ncalls * sizeof(*values->calls));
    for (uint32_t i = 0; i < spec->u.agg.ncalls; i++) {
        const struct weir_expr *expr = spec->u.agg.calls[i].expr;
        if (!weir_agg_keeps_values(expr, spec->u.agg.retracts)) {
            continue;
        }
        weir_assert(!spec->u.agg.partial);
        struct kept_call *call = &values->calls[values->ncalls++];
        call->number = i;
        if (expr->distinct) {
            weir_agg_distinct_init(&call->distinct, op, i, set, values->arena);
        }
        if (spec->u.agg.retracts && !weir_agg_choose(expr, true)->retractable) {
            const struct kept_call *owner = values->calls;
            for (uint32_t number = weir_agg_live_owner(spec, i); owner->number != number;) {
                owner++;
            }
            weir_agg_live_init(&call->live, op, i, owner == call ? NULL : &owner->live);
        }
    }
    if (values->ncalls == 0) {
        weir_agg_values_destroy(values);
        return NULL;
    }
    return values;
}

void weir_agg_values_destroy(struct weir_agg_values *values)
{
    if (values == NULL) {
        return;
    }
    for (uint32_t i = 0; i < values->ncalls; i++) {
        weir_agg_live_fini(&values->calls[i].live);
    }
    weir_arena_destroy(values->arena);
    weir_free(values);
}

static enum weir_rc accumulate(const struct weir_agg_values *values, const struct kept_call *call,
                               const struct weir_agg_feed *feed, struct weir_error *err)
{
    struct weir_agg_picks picks = feed->picks[call->number];
    uint8_t **payloads = weir_arena_alloc(feed->arena, picks.count * sizeof(*payloads));
    int8_t *signs = weir_arena_alloc(feed->arena, picks.count);
    struct weir_agg_call_rows rows = {.payloads = payloads, .rows = picks.rows, .count = picks.count};
    for (uint32_t i = 0; i < picks.count; i++) {
        payloads[i] = feed->rows->payloads[picks.rows[i]];
        signs[i] = weir_agg_feed_sign(feed, picks.rows[i]);
        rows.signs = signs[i] < 0 ? signs : rows.signs;
        picks.rows[i] = feed->physical[picks.rows[i]];
    }
    uint32_t column = values->op->spec->u.agg.calls[call->number].expr->args[0]->column;
    return weir_agg_set_update_call(values->set, call->number, &feed->rows->batch->cols[column], &rows, err);
}

static enum weir_rc update_call(const struct weir_agg_values *values, struct kept_call *call,
                                const struct weir_agg_feed *feed, struct weir_error *err)
{
    struct weir_agg_picks lost = {0};
    enum weir_rc rc = call->distinct.state == NULL ? WEIR_OK : weir_agg_distinct_sift(&call->distinct, feed, err);
    if (rc == WEIR_OK && call->live.state != NULL) {
        rc = weir_agg_live_apply(&call->live, feed, &lost, err);
    }
    if (rc == WEIR_OK) {
        rc = accumulate(values, call, feed, err);
    }
    return rc == WEIR_OK && lost.count > 0 ? weir_agg_live_rebuild(&call->live, feed, lost, err) : rc;
}

enum weir_rc weir_agg_values_update(struct weir_agg_values *values, const struct weir_agg_rows *rows,
                                    struct weir_arena *arena, struct weir_error *err)
{
    if (values == NULL) {
        return WEIR_OK;
    }
    struct weir_agg_call_rows all = weir_agg_set_rows(values->set);
    weir_assert(all.count == rows->keys.count);
    struct weir_agg_feed feed = {.set = values->set, .arena = arena, .rows = rows, .physical = all.rows, .signs = all.signs};
    feed.picks = weir_arena_alloc(arena, values->op->spec->u.agg.ncalls * sizeof(*feed.picks));
    for (uint32_t i = 0; i < values->ncalls; i++) {
        struct weir_agg_picks *picks = &feed.picks[values->calls[i].number];
        picks->rows = weir_agg_feed_array(&feed, sizeof(*picks->rows));
        picks->count = weir_agg_set_passed(values->set, values->calls[i].number, picks->rows);
        values->op->ctx->effort->spent += (uint64_t)picks->count * ROW_EFFORT;
    }
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < values->ncalls; i++) {
        rc = update_call(values, &values->calls[i], &feed, err);
    }
    return rc;
}

void weir_agg_values_floor(struct weir_agg_values *values, int64_t floor)
{
    for (uint32_t i = 0; values != NULL && i < values->ncalls; i++) {
        if (values->calls[i].live.state != NULL) {
            weir_state_floor(values->calls[i].live.state, floor);
        }
        if (values->calls[i].distinct.state != NULL) {
            weir_state_floor(values->calls[i].distinct.state, floor);
        }
    }
}

bool weir_agg_values_drop(struct weir_agg_values *values, int64_t last)
{
    for (uint32_t i = 0; values != NULL && i < values->ncalls; i++) {
        const struct kept_call *call = &values->calls[i];
        if ((call->distinct.state != NULL && !weir_state_drop(call->distinct.state, last)) ||
            (call->live.state != NULL && !weir_state_drop(call->live.state, last))) {
            return false;
        }
    }
    return true;
}
