#include "taskmanager/operators/aggregate/agg_live.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/data/nested.h"
#include "common/data/sortkey.h"
#include "common/expr/agg.h"
#include "taskmanager/operators/op_keyed.h"

#include <stdio.h>

enum { BY_ARRIVAL = 'A', BY_VALUE = 'V', ARRIVAL_BYTES = WEIR_SORTKEY_I64_BYTES, REFILL_ROWS = 256 };
enum { PACKED_ZERO = 0x80, NUMBER_BYTES_MAX = 16 };

static bool is_sorted(const struct weir_agg *agg)
{
    return agg->reads == WEIR_AGG_READS_MIN || agg->reads == WEIR_AGG_READS_MAX;
}

static bool may_share(const struct weir_expr *call)
{
    const struct weir_agg *agg = weir_agg_choose(call, true);
    return !call->distinct && call->filter == NULL && is_sorted(agg) && !agg->has_sort_key;
}

uint32_t weir_agg_live_owner(const struct weir_opspec *spec, uint32_t call)
{
    const struct weir_agg_call *calls = spec->u.agg.calls;
    for (uint32_t i = 0; spec->u.agg.packs_values && i < call && may_share(calls[call].expr); i++) {
        if (may_share(calls[i].expr) && calls[i].expr->args[0]->column == calls[call].expr->args[0]->column) {
            return i;
        }
    }
    return call;
}

void weir_agg_live_init(struct weir_agg_live *live, const struct weir_op *op, uint32_t call, const struct weir_agg_live *owner)
{
    const struct weir_expr *expr = op->spec->u.agg.calls[call].expr;
    weir_assert(expr->args[0]->kind == WEIR_EXPR_COLUMN);
    *live = (struct weir_agg_live){.op = op, .call = call, .column = expr->args[0]->column, .agg = weir_agg_choose(expr, true)};
    struct weir_error err;
    enum weir_rc rc = weir_schema_create(&(struct weir_field){"value", expr->args[0]->type}, 1, WEIR_NO_COLUMN, &live->schema, &err);
    weir_assert(rc == WEIR_OK);
    enum weir_type_id id = expr->args[0]->type.id;
    if (op->spec->u.agg.packs_values && is_sorted(live->agg) && (weir_type_is_integer(id) || id == WEIR_TYPE_DECIMAL || weir_type_is_time(id))) {
        live->packed_width = weir_type_width(id);
    }
    if (owner != NULL) {
        live->owner = owner;
        live->state = owner->state;
        return;
    }
    char name[32];
    snprintf(name, sizeof(name), "values-%u", call);
    live->state = weir_states_add(op->ctx->states, &(struct weir_state_desc){
        .name = name, .kind = WEIR_STATE_MAP, .key_bytes = weir_agg_key_bytes(op->spec), .ttl_ms = op->spec->state_ttl_ms[0],
        .has_floor = op->spec->u.agg.expiry.applies, .shape = live->packed_width > 0 ? "packed" : NULL});
    snprintf(name, sizeof(name), "arrivals-%u", call);
    weir_states_keep(op->ctx->states, name, &live->arrivals);
}

void weir_agg_live_fini(struct weir_agg_live *live)
{
    weir_schema_unref(live->schema);
    weir_state_scan_fini(&live->scan);
    weir_buf_fini(&live->order);
}

/* --- packed numbers --------------------------------------------------------------------------- */

static struct weir_slice pack_number(const uint8_t *value, uint32_t width, uint8_t *to)
{
    uint8_t sign = value[width - 1] >= 0x80 ? 0xff : 0;
    uint32_t len = width;
    while (len >= 4 && weir_le_get_u32(value + len - 4) == sign * 0x01010101U) {
        len -= 4;
    }
    while (len > 0 && value[len - 1] == sign) {
        len--;
    }
    to[0] = (uint8_t)(PACKED_ZERO + len) ^ sign;
    for (uint32_t i = 0; i < len; i++) {
        to[len - i] = value[i];
    }
    return weir_slice(to, 1 + len);
}

/* Returns the number as a row key, or nothing if the order is damaged. */
static struct weir_slice unpack_number(struct weir_slice order, uint32_t width, uint8_t to[1 + NUMBER_BYTES_MAX])
{
    if (order.len == 0 || order.len > 1 + width) {
        return weir_slice(to, 0);
    }
    to[0] = 1;
    memset(to + 1, order.data[0] < PACKED_ZERO ? 0xff : 0, NUMBER_BYTES_MAX);
    for (size_t i = 1; i < order.len; i++) {
        to[i] = order.data[order.len - i];
    }
    return weir_slice(to, 1 + width);
}

/* --- applying changes ------------------------------------------------------------------------- */

struct change {
    struct weir_state_rows group;
    struct weir_slice value;
    int64_t sign;
    bool cancelled; /* set for an insert whose retraction came first */
};

/* With a TTL, a retraction that finds nothing is of an expired value, and leaves no weight. */
static struct weir_state_edit weighing(const struct weir_agg_live *live, int64_t sign)
{
    return (struct weir_state_edit){.kind = WEIR_STATE_ADD, .add = sign, .stops_at_zero = live->op->spec->state_ttl_ms[0] != 0};
}

static enum weir_rc add_weight(struct weir_agg_live *live, struct change *change, struct weir_slice order,
                               struct weir_slice value, struct weir_error *err)
{
    struct weir_state_edit edit = weighing(live, change->sign);
    edit.order = order;
    edit.value = value;
    enum weir_rc rc = weir_state_edit(live->state, &change->group, &edit, err);
    change->cancelled = edit.after <= 0;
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
    if (rows->retired != NULL) {
        weir_state_load(live->state, &groups, NULL);
    }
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

static void note_change(struct weir_agg_live *live, uint16_t row, int64_t sign, bool cancelled)
{
    live->lost.rows[live->lost.count] = live->added.rows[live->added.count] = row;
    live->lost.count += sign < 0;
    live->added.count += sign > 0 && !cancelled;
}

static enum weir_rc apply_unsorted(struct weir_agg_live *live, const struct weir_agg_feed *feed, struct weir_agg_picks picks,
                                   struct weir_error *err)
{
    const struct weir_slice *values = weir_rowkeys_encode(feed->rows->batch, &live->column, 1, feed->arena);
    struct weir_state_rows groups = weir_agg_rows_groups(feed->rows);
    weir_state_load(live->state, &groups, NULL);
    for (uint32_t i = 0; i < picks.count; i++) {
        uint16_t row = picks.rows[i];
        struct change change = {.group = weir_op_keyed_one(&groups, row), .value = values[row], .sign = weir_agg_feed_sign(feed, row)};
        if (apply_by_arrival(live, &change, err) != WEIR_OK) {
            return err->rc;
        }
        note_change(live, row, change.sign, change.cancelled);
    }
    return WEIR_OK;
}

static struct weir_state_edit *make_edits(const struct weir_agg_live *live, const struct weir_agg_feed *feed, struct weir_agg_picks picks)
{
    const struct weir_batch *batch = feed->rows->batch;
    size_t width = live->packed_width;
    const struct weir_slice *values = width == 0 ? weir_rowkeys_encode(batch, &live->column, 1, feed->arena) : NULL;
    const struct weir_slice *orders = width == 0 ? make_orders(live, feed) : NULL;
    struct weir_state_edit *edits = weir_agg_feed_array(feed, sizeof(*edits));
    uint8_t *packed = weir_agg_feed_array(feed, 1 + width);
    for (uint32_t i = 0; i < picks.count; i++) {
        uint16_t row = picks.rows[i];
        edits[i] = weighing(live, weir_agg_feed_sign(feed, row));
        if (width == 0) {
            edits[i].order = orders[row];
            edits[i].value = values[row];
        } else {
            edits[i].order = pack_number(batch->cols[live->column].values->data + (feed->physical[row] * width), live->packed_width, packed);
            packed += edits[i].order.len;
        }
    }
    return edits;
}

static enum weir_rc apply_sorted(struct weir_agg_live *live, const struct weir_agg_feed *feed, struct weir_agg_picks picks,
                                 struct weir_error *err)
{
    struct weir_state_rows groups = weir_agg_rows_groups(feed->rows);
    groups = picks.count == groups.count ? groups : weir_state_rows_pick(&groups, picks.rows, picks.count, feed->arena);
    struct weir_state_edit *edits = make_edits(live, feed, picks);
    if (weir_state_edit(live->state, &groups, edits, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < picks.count; i++) {
        if (!edits[i].was_inner || edits[i].stops_at_zero) { /* with a TTL, the extreme may have expired */
            note_change(live, picks.rows[i], edits[i].add, edits[i].after <= 0);
        }
    }
    return WEIR_OK;
}

static enum weir_rc apply_changes(struct weir_agg_live *live, const struct weir_agg_feed *feed, struct weir_error *err)
{
    struct weir_agg_picks given = feed->picks[live->call], picks = {.rows = given.rows};
    const struct weir_column *col = &feed->rows->batch->cols[live->column];
    for (uint32_t i = 0; i < given.count; i++) {
        uint16_t row = picks.rows[picks.count] = given.rows[i];
        picks.count += (feed->rows->retired == NULL || !feed->rows->retired[row]) &&
                       (live->agg->takes_nulls || !weir_column_is_null(col, feed->physical[row]));
    }
    live->added = (struct weir_agg_picks){.rows = weir_agg_feed_array(feed, sizeof(uint16_t))};
    live->lost = (struct weir_agg_picks){.rows = weir_agg_feed_array(feed, sizeof(uint16_t))};
    if (erase_retired(live, feed->rows, err) != WEIR_OK) {
        return err->rc;
    }
    return (is_sorted(live->agg) ? apply_sorted : apply_unsorted)(live, feed, picks, err);
}

enum weir_rc weir_agg_live_apply(struct weir_agg_live *live, const struct weir_agg_feed *feed,
                                 struct weir_agg_picks *out_lost, struct weir_error *err)
{
    if (live->owner == NULL && apply_changes(live, feed, err) != WEIR_OK) {
        return err->rc;
    }
    const struct weir_agg_live *owner = live->owner != NULL ? live->owner : live;
    feed->picks[live->call].count = owner->added.count;
    memcpy(feed->picks[live->call].rows, owner->added.rows, owner->added.count * sizeof(uint16_t));
    *out_lost = owner->lost;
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
    range.high = is_sorted(live->agg) ? range.high : weir_slice(&behind_arrivals, 1);
    weir_agg_set_clear_call(feed->set, live->call, feed->rows->payloads[row]);
    weir_state_scan_begin(&live->scan, live->state, &groups, row, &range);
    for (struct weir_state_item item; weir_state_scan_next(&live->scan, &item);) {
        if (item.count < 0) {
            continue;
        }
        uint32_t at = refill->values.nrows++;
        refill->payloads[at] = feed->rows->payloads[row];
        refill->rows[at] = (uint16_t)at;
        uint8_t number[1 + NUMBER_BYTES_MAX];
        struct weir_slice value = live->packed_width > 0 ? unpack_number(item.order, live->packed_width, number) : item.value;
        enum weir_rc rc = weir_rowkey_decode(value, &refill->values, &(uint32_t){0}, 1, at, err);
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
