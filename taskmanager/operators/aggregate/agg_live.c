#include "taskmanager/operators/aggregate/agg_live.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/data/nested.h"
#include "common/data/sortkey.h"
#include "common/expr/agg.h"
#include "taskmanager/operators/op_keyed.h"

#include <stdio.h>

enum { BY_ARRIVAL = 'A', BY_VALUE = 'V', ARRIVAL_BYTES = WEIR_SORTKEY_I64_BYTES, REFILL_ROWS = 256 };

void weir_agg_live_init(struct weir_agg_live *live, const struct weir_op *op, uint32_t call)
{
    const struct weir_expr *expr = op->spec->u.agg.calls[call].expr;
    weir_assert(expr->args[0]->kind == WEIR_EXPR_COLUMN);
    *live = (struct weir_agg_live){.op = op, .call = call, .column = expr->args[0]->column, .agg = weir_agg_choose(expr, true)};
    struct weir_error err;
    enum weir_rc rc = weir_schema_create(&(struct weir_field){"value", expr->args[0]->type}, 1, WEIR_NO_COLUMN, &live->schema, &err);
    weir_assert(rc == WEIR_OK);
    char name[32];
    snprintf(name, sizeof(name), "values-%u", call);
    live->state = weir_states_add(op->ctx->states, &(struct weir_state_desc){
        .name = name, .kind = WEIR_STATE_MAP, .key_bytes = weir_agg_key_bytes(op->spec), .ttl_ms = op->spec->state_ttl_ms[0],
        .has_floor = op->spec->u.agg.expiry.applies});
    snprintf(name, sizeof(name), "arrivals-%u", call);
    weir_states_keep(op->ctx->states, name, &live->arrivals);
}

void weir_agg_live_fini(struct weir_agg_live *live)
{
    weir_schema_unref(live->schema);
    weir_state_scan_fini(&live->scan);
    weir_buf_fini(&live->order);
}

static bool is_sorted(const struct weir_agg_live *live)
{
    return live->agg->reads == WEIR_AGG_READS_MIN || live->agg->reads == WEIR_AGG_READS_MAX;
}

/* --- applying changes ------------------------------------------------------------------------- */

struct change {
    struct weir_state_rows group;
    struct weir_slice value;
    int64_t sign;
    bool cancelled; /* set for an insert whose retraction came first */
};

/* With a TTL, a retraction that finds nothing is of an expired value, and leaves no weight. */
static enum weir_rc add_weight(struct weir_agg_live *live, struct change *change, struct weir_slice order,
                               struct weir_slice value, struct weir_error *err)
{
    struct weir_state_edit edit = {.kind = WEIR_STATE_ADD, .order = order, .value = value, .add = change->sign};
    enum weir_rc rc = weir_state_edit(live->state, &change->group, &edit, err);
    change->cancelled = edit.after <= 0;
    if (rc == WEIR_OK && edit.after < 0 && live->op->spec->state_ttl_ms[0] != 0) {
        edit.kind = WEIR_STATE_ERASE;
        rc = weir_state_edit(live->state, &change->group, &edit, err);
    }
    return rc;
}

static enum weir_rc apply_by_arrival(struct weir_agg_live *live, struct change *change, struct weir_error *err)
{
    weir_buf_clear(&live->order);
    weir_buf_put_u8(&live->order, BY_VALUE);
    weir_buf_put_slice(&live->order, change->value);
    weir_buf_put_u64(&live->order, UINT64_MAX);
    struct weir_slice by_value = weir_buf_slice(&live->order);
    struct weir_slice prefix = weir_slice(by_value.data, by_value.len - ARRIVAL_BYTES);
    struct weir_state_item first;
    weir_state_scan_begin(&live->scan, live->state, &change->group, 0, &(struct weir_state_range){.low = prefix, .high = by_value});
    bool found = weir_state_scan_next(&live->scan, &first);
    if (found ? first.order.len != by_value.len : change->sign < 0) {
        return add_weight(live, change, prefix, (struct weir_slice){0}, err);
    }
    int64_t arrival = change->sign > 0 ? ++live->arrivals : weir_sortkey_get_i64(first.order.data + prefix.len);
    uint8_t by_arrival[1 + ARRIVAL_BYTES] = {BY_ARRIVAL};
    weir_sortkey_put_i64(by_arrival + 1, arrival);
    weir_sortkey_put_i64(live->order.data + prefix.len, arrival);
    enum weir_rc rc = add_weight(live, change, by_value, (struct weir_slice){0}, err);
    return rc == WEIR_OK ? add_weight(live, change, weir_slice(by_arrival, sizeof(by_arrival)), change->value, err) : rc;
}

/* GROUP-5 */
static enum weir_rc erase_retired(struct weir_agg_live *live, const struct weir_agg_rows *rows, struct weir_error *err)
{
    struct weir_state_rows groups = weir_agg_rows_groups(rows);
    enum weir_rc rc = WEIR_OK;
    for (uint32_t row = 0; rows->retired != NULL && row < groups.count; row++) {
        if (!rows->retired[row]) {
            continue;
        }
        struct weir_state_rows group = weir_op_keyed_one(&groups, row);
        weir_state_scan_begin(&live->scan, live->state, &group, 0, NULL);
        for (struct weir_state_item item; rc == WEIR_OK && weir_state_scan_next(&live->scan, &item);) {
            rc = weir_state_edit(live->state, &group, &(struct weir_state_edit){.kind = WEIR_STATE_ERASE, .order = item.order}, err);
        }
    }
    return rc;
}

static const struct weir_slice *make_orders(const struct weir_agg_live *live, const struct weir_agg_feed *feed)
{
    const struct weir_batch *batch = feed->rows->batch;
    if (!live->agg->has_sort_key) {
        return weir_sortkeys_make(batch, &(struct weir_sort_key){.column = live->column}, 1, feed->arena);
    }
    struct weir_slice *orders = weir_agg_feed_array(feed, sizeof(*orders));
    for (uint32_t row = 0; row < feed->rows->keys.count; row++) {
        if (!weir_column_is_null(&batch->cols[live->column], feed->physical[row])) {
            struct weir_nested fields = weir_nested_open(weir_column_slice(&batch->cols[live->column], feed->physical[row]));
            orders[row] = weir_nested_item(&fields, 0).bytes;
        }
    }
    return orders;
}

enum weir_rc weir_agg_live_apply(struct weir_agg_live *live, const struct weir_agg_feed *feed,
                                 struct weir_agg_picks *out_lost, struct weir_error *err)
{
    const struct weir_batch *batch = feed->rows->batch;
    const struct weir_slice *values = weir_rowkeys_encode(batch, &live->column, 1, feed->arena);
    const struct weir_slice *orders = is_sorted(live) ? make_orders(live, feed) : NULL;
    struct weir_state_rows groups = weir_agg_rows_groups(feed->rows);
    struct weir_agg_picks given = feed->picks[live->call];
    struct weir_agg_picks added = {.rows = given.rows}, lost = {.rows = weir_agg_feed_array(feed, sizeof(uint16_t))};
    weir_state_load(live->state, &groups, NULL);
    enum weir_rc rc = erase_retired(live, feed->rows, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < given.count; i++) {
        uint16_t row = given.rows[i];
        if ((feed->rows->retired != NULL && feed->rows->retired[row]) ||
            (!live->agg->takes_nulls && weir_column_is_null(&batch->cols[live->column], feed->physical[row]))) {
            continue;
        }
        struct change change = {.group = weir_op_keyed_one(&groups, row), .value = values[row], .sign = weir_agg_feed_sign(feed, row)};
        rc = orders != NULL ? add_weight(live, &change, orders[row], values[row], err) : apply_by_arrival(live, &change, err);
        if (rc != WEIR_OK) {
            return rc;
        }
        if (change.sign < 0) {
            lost.rows[lost.count++] = row;
        } else if (!change.cancelled) {
            added.rows[added.count++] = row;
        }
    }
    feed->picks[live->call] = added;
    *out_lost = lost;
    return WEIR_OK;
}

/* --- rebuilding accumulators ------------------------------------------------------------------ */

/* Values on their way from the state to accumulators. */
struct refill {
    struct weir_batch_builder values;
    uint8_t *payloads[REFILL_ROWS];
    uint16_t rows[REFILL_ROWS];
};

static enum weir_rc flush_refill(const struct weir_agg_live *live, struct weir_agg_set *set, struct refill *refill,
                                 struct weir_error *err)
{
    struct weir_batch *values = weir_batch_builder_finish(&refill->values);
    if (values == NULL) {
        return WEIR_OK;
    }
    struct weir_agg_call_rows rows = {.payloads = refill->payloads, .rows = refill->rows, .count = values->nrows};
    enum weir_rc rc = weir_agg_set_update_call(set, live->call, &values->cols[0], &rows, err);
    weir_batch_unref(values);
    return rc;
}

static enum weir_rc rebuild_group(struct weir_agg_live *live, const struct weir_agg_feed *feed, uint32_t row,
                                  struct refill *refill, struct weir_error *err)
{
    enum weir_agg_reads reads = live->agg->reads;
    struct weir_state_rows groups = weir_agg_rows_groups(feed->rows);
    struct weir_state_range range = {.backwards = reads == WEIR_AGG_READS_LAST || reads == WEIR_AGG_READS_MAX};
    const uint8_t behind_arrivals = BY_ARRIVAL + 1;
    range.high = is_sorted(live) ? range.high : weir_slice(&behind_arrivals, 1);
    weir_agg_set_clear_call(feed->set, live->call, feed->rows->payloads[row]);
    weir_state_scan_begin(&live->scan, live->state, &groups, row, &range);
    for (struct weir_state_item item; weir_state_scan_next(&live->scan, &item);) {
        if (item.count < 0) {
            continue;
        }
        uint32_t at = refill->values.nrows++;
        refill->payloads[at] = feed->rows->payloads[row];
        refill->rows[at] = (uint16_t)at;
        enum weir_rc rc = weir_rowkey_decode(item.value, &refill->values, &(uint32_t){0}, 1, at, err);
        if (rc == WEIR_OK && at + 1 == REFILL_ROWS) {
            rc = flush_refill(live, feed->set, refill, err);
        }
        if (rc != WEIR_OK || reads != WEIR_AGG_READS_ALL) {
            return rc;
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_agg_live_rebuild(struct weir_agg_live *live, const struct weir_agg_feed *feed,
                                   struct weir_agg_picks lost, struct weir_error *err)
{
    weir_assert(lost.count > 0);
    struct refill refill;
    weir_batch_builder_init(&refill.values, live->schema, REFILL_ROWS, live->op->ctx->conn.mem);
    size_t nslots = 2 * (size_t)lost.count;
    const uint8_t **done = weir_arena_zalloc(feed->arena, nslots * sizeof(*done)); /* a hash set of payloads */
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < lost.count; i++) {
        const uint8_t *payload = feed->rows->payloads[lost.rows[i]];
        size_t slot = weir_hash_u64((uintptr_t)payload, 0) % nslots;
        while (done[slot] != NULL && done[slot] != payload) {
            slot = (slot + 1) % nslots;
        }
        if (done[slot] == NULL) {
            done[slot] = payload;
            rc = rebuild_group(live, feed, lost.rows[i], &refill, err);
        }
    }
    if (rc == WEIR_OK) {
        rc = flush_refill(live, feed->set, &refill, err);
    }
    weir_batch_builder_fini(&refill.values);
    return rc;
}
