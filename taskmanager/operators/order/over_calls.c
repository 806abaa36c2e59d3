#include "taskmanager/operators/order/over_calls.h"

#include "common/base/assert.h"
#include "taskmanager/operators/order/over_agg.h"
#include "taskmanager/operators/order/over_frame.h"
#include "taskmanager/state/state_pages.h"

enum { FINISHED_MAX = 512, ERASED_ROWS_MAX = 32, PARTITION_NUMBERS = sizeof(struct weir_over_partition) / sizeof(int64_t) };

/* Reads rows by position. It holds a leaf, whose positions are consecutive. */
struct reader {
    struct weir_map_node leaf;
    int64_t first; /* the position of its first row */
};

/* The readers. One for each call follows, which LAG and LEAD use. */
enum { CURRENT, PREVIOUS, FRAME_BEGIN, FRAME_END, PEERS_END, FIRST_CALL };

struct weir_over_calls {
    struct weir_op_keyed *keyed;
    const struct weir_over_spec *spec;
    struct weir_over_order order;
    struct weir_state *rows;
    struct weir_over_context context;
    struct weir_over_agg *aggs; /* of the calls that are aggregates */
    uint32_t naggs;
    struct reader *readers;
    int64_t looks_back; /* how many rows before the current one are read, apart from the frame */
    bool needs_ranks, needs_peers_end;
    /* The present partition, or NULL. */
    struct weir_over_partition *partition;
    int64_t peers_end;
    uint32_t naggs_moved; /* so many have seen the row that is entering or leaving the frame */
    bool lacks_row;
    /* The rows that have their results, and are not queued yet. */
    struct weir_arena *arena;
    struct weir_slice finished[FINISHED_MAX];
    struct weir_batch_builder results;
};

/* --- states ----------------------------------------------------------------------------------- */

static void encode_partition(void *ctx, const uint8_t *payload, struct weir_buf *out)
{
    const struct weir_over_calls *calls = ctx;
    for (uint32_t i = 0; i < PARTITION_NUMBERS; i++) {
        weir_buf_put_i64(out, ((const int64_t *)(const void *)payload)[i]);
    }
    for (uint32_t i = 0; i < calls->naggs; i++) {
        weir_over_agg_encode(&calls->aggs[i], payload, out);
    }
}

static enum weir_rc decode_partition(void *ctx, struct weir_slice bytes, uint8_t *payload, struct weir_error *err)
{
    const struct weir_over_calls *calls = ctx;
    struct weir_reader reader = weir_reader(bytes);
    for (uint32_t i = 0; i < PARTITION_NUMBERS; i++) {
        ((int64_t *)(void *)payload)[i] = weir_read_i64(&reader);
    }
    for (uint32_t i = 0; i < calls->naggs; i++) {
        enum weir_rc rc = weir_over_agg_decode(&calls->aggs[i], &reader, payload, err);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    return reader.failed || reader.rest.len > 0 ? weir_error_set(err, WEIR_CORRUPT, "a partition's state has a wrong length") : WEIR_OK;
}

static void release_partition(void *ctx, uint8_t *payload)
{
    const struct weir_over_calls *calls = ctx;
    for (uint32_t i = 0; i < calls->naggs; i++) {
        weir_over_agg_release(&calls->aggs[i], payload);
    }
}

static uint64_t held_bytes(void *ctx)
{
    return weir_agg_heap_bytes(((struct weir_over_calls *)ctx)->context.heap);
}

static struct weir_over_states declare_states(struct weir_over_calls *calls, uint32_t payload_bytes)
{
    struct weir_buf shape = {0};
    weir_buf_put_fmt(&shape, "back %lld%s,", (long long)calls->looks_back, calls->needs_ranks ? ", ranks" : "");
    weir_over_frame_format(calls->spec->frame, &shape);
    for (uint32_t i = 0; i < calls->naggs; i++) {
        const struct weir_expr *call = calls->aggs[i].call;
        weir_buf_put_fmt(&shape, ", %s%s of %d if %d", call->name, call->distinct ? " distinct" : "",
                         call->nargs > 0 ? (int)call->args[0]->column : -1, call->filter != NULL ? (int)call->filter->column : -1);
    }
    struct weir_state_desc partitions = {
        .name = "partitions",
        .shape = weir_arena_strndup(calls->arena, shape.data, shape.len),
        .payload_bytes = payload_bytes,
        .codec = {.encode = encode_partition, .decode = decode_partition, .release = release_partition,
                  .held_bytes = held_bytes, .ctx = calls},
    };
    weir_buf_fini(&shape);
    struct weir_over_states states = {.partitions = weir_op_keyed_declare_by_key(calls->keyed, 0, partitions)};
    states.rows = weir_op_keyed_declare_by_key(calls->keyed, 0, (struct weir_state_desc){.name = "rows", .kind = WEIR_STATE_MAP});
    states.values = weir_op_keyed_declare_by_key(calls->keyed, 0, (struct weir_state_desc){.name = "values", .kind = WEIR_STATE_MAP});
    return states;
}

static void note_needs(struct weir_over_calls *calls, const struct weir_over_call *call)
{
    bool ranks = call->function == WEIR_OVER_RANK || call->function == WEIR_OVER_DENSE_RANK ||
                 call->function == WEIR_OVER_PERCENT_RANK;
    int64_t looks_back = call->function == WEIR_OVER_LAG ? call->number : ranks;
    calls->looks_back = looks_back > calls->looks_back ? looks_back : calls->looks_back;
    calls->needs_ranks = calls->needs_ranks || ranks;
    calls->needs_peers_end = calls->needs_peers_end || call->function == WEIR_OVER_CUME_DIST;
}

enum weir_rc weir_over_calls_create(struct weir_op_keyed *keyed, struct weir_over_states *out_states,
                                    struct weir_over_calls **out_calls, struct weir_error *err)
{
    struct weir_over_calls *calls = *out_calls = weir_calloc(1, sizeof(*calls));
    const struct weir_over_spec *spec = calls->spec = keyed->op.spec->u.own;
    struct weir_mem *mem = keyed->op.ctx->conn.mem;
    calls->keyed = keyed;
    calls->order = weir_over_order_of(keyed->op.spec);
    calls->context = (struct weir_over_context){.input = keyed->op.spec->input, .mem = mem, .heap = weir_agg_heap_create(mem),
                                                .hosts = keyed->op.ctx->conn.hosts};
    calls->aggs = weir_calloc(spec->ncalls, sizeof(*calls->aggs));
    calls->readers = weir_calloc(FIRST_CALL + spec->ncalls, sizeof(*calls->readers));
    calls->arena = weir_arena_create(0);
    weir_batch_builder_init(&calls->results, spec->results, FINISHED_MAX, mem);
    uint32_t payload_bytes = sizeof(struct weir_over_partition);
    for (uint32_t i = 0; i < spec->ncalls; i++) {
        note_needs(calls, &spec->calls[i]);
        if (spec->calls[i].function == WEIR_OVER_AGGREGATE) {
            struct weir_over_agg *agg = &calls->aggs[calls->naggs++];
            *agg = (struct weir_over_agg){.context = &calls->context, .call = spec->calls[i].aggregate, .offset = payload_bytes};
            enum weir_rc rc = weir_over_agg_init(agg, spec->frame.lower != INT64_MIN, err);
            if (rc != WEIR_OK) {
                return rc;
            }
            payload_bytes += agg->agg->acc_bytes;
        }
    }
    *out_states = declare_states(calls, payload_bytes);
    calls->rows = out_states->rows;
    calls->context.values.map = out_states->values;
    return WEIR_OK;
}

void weir_over_calls_destroy(struct weir_over_calls *calls)
{
    if (calls == NULL) {
        return;
    }
    for (uint32_t i = 0; i < calls->naggs; i++) {
        weir_over_agg_fini(&calls->aggs[i]);
    }
    weir_state_scan_fini(&calls->context.scan);
    weir_buf_fini(&calls->context.order);
    weir_buf_fini(&calls->context.value);
    weir_agg_heap_destroy(calls->context.heap);
    weir_batch_builder_fini(&calls->results);
    weir_arena_destroy(calls->arena);
    weir_free(calls->readers);
    weir_free(calls->aggs);
    weir_free(calls);
}

/* --- results ---------------------------------------------------------------------------------- */

static inline bool has_row(const struct reader *reader, int64_t position)
{
    return (uint64_t)position - (uint64_t)reader->first < reader->leaf.count;
}

static bool find_leaf(struct weir_over_calls *calls, struct reader *reader, int64_t position)
{
    if (has_row(&calls->readers[CURRENT], position)) {
        *reader = calls->readers[CURRENT];
        return true;
    }
    uint8_t order[WEIR_SORTKEY_I64_BYTES];
    weir_sortkey_put_i64(order, position);
    struct weir_state_page page;
    if (position < 0 || !weir_state_find_page(calls->rows, &calls->context.values.key, weir_slice(order, sizeof(order)), false, &page)) {
        calls->lacks_row = true;
        return false;
    }
    *reader = (struct reader){.leaf = page.leaf, .first = position - page.index};
    calls->keyed->op.ctx->effort->spent += page.leaf.blob.len / page.leaf.count;
    return true;
}

/* The bytes are borrowed until rows are erased. */
static inline __attribute__((always_inline)) struct weir_over_row read_row(struct weir_over_calls *calls, uint32_t which, int64_t position)
{
    struct reader *reader = &calls->readers[which];
    if (!has_row(reader, position) && !find_leaf(calls, reader, position)) {
        return (struct weir_over_row){.position = position};
    }
    return (struct weir_over_row){position, weir_map_node_entry(&reader->leaf, (uint32_t)(position - reader->first)).value};
}

static struct weir_item shifted_item(struct weir_over_calls *calls, uint32_t index, struct weir_over_row current)
{
    const struct weir_over_call *call = &calls->spec->calls[index];
    bool lags = call->function == WEIR_OVER_LAG;
    if (call->number > (lags ? current.position : calls->partition->count - 1 - current.position)) {
        return weir_rowbytes_item(calls->context.input, current.bytes, call->fallback);
    }
    struct weir_over_row row = read_row(calls, FIRST_CALL + index, current.position + (lags ? -call->number : call->number));
    return weir_rowbytes_item(calls->context.input, row.bytes, call->value);
}

/* If the rows do not divide evenly, the first buckets have one more. */
static int64_t bucket_of_next(const struct weir_over_partition *partition, int64_t buckets)
{
    int64_t size = partition->count / buckets;
    int64_t larger = partition->count % buckets;
    return 1 + (size == 0 || partition->next < larger * (size + 1) ? partition->next / (size + 1) : (partition->next - larger) / size);
}

static struct weir_value function_result(struct weir_over_calls *calls, uint32_t index, struct weir_over_row current)
{
    const struct weir_over_partition *partition = calls->partition;
    struct weir_type type = calls->results.cols[index].type;
    switch (calls->spec->calls[index].function) {
    case WEIR_OVER_ROW_NUMBER:
        return (struct weir_value){.type = type, .u.i64 = current.position + 1};
    case WEIR_OVER_RANK:
        return (struct weir_value){.type = type, .u.i64 = partition->rank};
    case WEIR_OVER_DENSE_RANK:
        return (struct weir_value){.type = type, .u.i64 = partition->dense_rank};
    case WEIR_OVER_LAG:
    case WEIR_OVER_LEAD:
        return weir_item_value(shifted_item(calls, index, current), type);
    case WEIR_OVER_NTILE:
        return (struct weir_value){.type = type, .u.i64 = bucket_of_next(partition, calls->spec->calls[index].number)};
    case WEIR_OVER_PERCENT_RANK:
        return (struct weir_value){
            .type = type, .u.f64 = partition->rank == 1 ? 0 : (double)(partition->rank - 1) / (double)(partition->count - 1)};
    case WEIR_OVER_CUME_DIST:
        return (struct weir_value){.type = type, .u.f64 = (double)calls->peers_end / (double)partition->count};
    case WEIR_OVER_AGGREGATE:
        break;
    }
    weir_assert(false);
}

void weir_over_calls_flush(struct weir_over_calls *calls)
{
    if (calls->results.nrows == 0) {
        return;
    }
    struct weir_row_queue *queue = &calls->keyed->queue;
    uint32_t count = calls->results.nrows;
    struct weir_batch *batch = weir_batch_builder_finish(&calls->results);
    const struct weir_slice *results = weir_rowbytes_encode(batch, NULL, count, calls->arena);
    for (uint32_t i = 0; i < count; i++) {
        struct weir_row_change change = {.kind = WEIR_INSERT, .times = 1};
        change.parts[0] = weir_row_queue_keep(queue, calls->finished[i]);
        change.parts[1] = weir_row_queue_keep(queue, results[i]);
        weir_row_queue_add(queue, &change);
    }
    weir_batch_unref(batch);
    weir_arena_reset(calls->arena);
}

static enum weir_rc finish_row(struct weir_over_calls *calls, struct weir_over_row current, struct weir_error *err)
{
    struct weir_over_partition *partition = calls->partition;
    if (calls->needs_ranks && (current.position == 0 ||
                               !weir_over_are_peers(calls->keyed->op.spec, read_row(calls, PREVIOUS, current.position - 1), current))) {
        partition->rank = current.position + 1;
        partition->dense_rank++;
    }
    struct weir_batch_builder *results = &calls->results;
    struct weir_over_agg *agg = calls->aggs;
    for (uint32_t i = 0; i < calls->spec->ncalls; i++) {
        if (calls->spec->calls[i].function != WEIR_OVER_AGGREGATE) {
            struct weir_value value = function_result(calls, i, current);
            weir_value_put(&value, &results->cols[i], results->nrows);
        } else if (weir_over_agg_result(agg++, &results->cols[i], results->nrows, err) != WEIR_OK) {
            return err->rc;
        }
    }
    partition->next++;
    calls->finished[results->nrows++] = weir_arena_slice(calls->arena, current.bytes);
    size_t bytes = weir_arena_used_bytes(calls->arena) + weir_batch_builder_bytes(results);
    if (results->nrows == FINISHED_MAX || bytes >= WEIR_BATCH_BYTES_MAX / 2) {
        weir_over_calls_flush(calls);
    }
    return WEIR_OK;
}

/* --- moves ------------------------------------------------------------------------------------ */

static inline enum weir_rc move_aggregates(struct weir_over_calls *calls, struct weir_over_row row, int8_t sign, struct weir_error *err)
{
    for (; calls->naggs_moved < calls->naggs; calls->naggs_moved++) {
        enum weir_rc rc = weir_over_agg_move(&calls->aggs[calls->naggs_moved], row.position, row.bytes, sign, err);
        if (rc != WEIR_OK) {
            return rc == WEIR_AGAIN ? WEIR_OK : rc;
        }
    }
    calls->naggs_moved = 0;
    *(sign > 0 ? &calls->partition->frame_end : &calls->partition->frame_begin) += 1;
    return WEIR_OK;
}

/* True for a row that came before the current one and has a later time, as after the watermark was set
 * back. It passes through a RANGE of event time at once, since it would block all rows behind it. */
static inline bool is_from_future(const struct weir_over_calls *calls, struct weir_over_row row, struct weir_over_row current)
{
    return calls->spec->expires && row.position < current.position &&
           weir_over_compare_to_bound(&calls->order, row, current, 1) >= 0;
}

/* Lets one row leave or enter. END: the aggregates have the current row's frame. */
static enum weir_rc move_frame(struct weir_over_calls *calls, struct weir_over_row current, struct weir_error *err)
{
    const struct weir_over_partition *partition = calls->partition;
    if (calls->spec->frame.lower != INT64_MIN && partition->frame_begin < partition->frame_end) {
        struct weir_over_row row = read_row(calls, FRAME_BEGIN, partition->frame_begin);
        if (weir_over_compare_to_bound(&calls->order, row, current, calls->spec->frame.lower) < 0 || is_from_future(calls, row, current)) {
            return move_aggregates(calls, row, -1, err);
        }
    }
    if (partition->frame_end < partition->count) {
        struct weir_over_row row = read_row(calls, FRAME_END, partition->frame_end);
        if (weir_over_compare_to_bound(&calls->order, row, current, calls->spec->frame.upper) <= 0 || is_from_future(calls, row, current)) {
            return move_aggregates(calls, row, 1, err);
        }
    }
    return WEIR_END;
}

static enum weir_rc write_queues(struct weir_over_calls *calls, struct weir_error *err)
{
    for (uint32_t i = 0; i < calls->naggs; i++) {
        if (calls->aggs[i].queue != NULL && weir_over_queue_write(calls->aggs[i].queue, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

/* END: there are no more, and the partition is done. */
static enum weir_rc erase_needless_rows(struct weir_over_calls *calls, struct weir_error *err)
{
    struct weir_over_partition *partition = calls->partition;
    int64_t frame_needs = calls->spec->frame.lower == INT64_MIN ? partition->frame_end : partition->frame_begin;
    int64_t needed = partition->next - calls->looks_back;
    needed = calls->naggs > 0 && frame_needs < needed ? frame_needs : needed;
    enum weir_rc rc = write_queues(calls, err);
    if (rc == WEIR_OK && partition->first_kept < needed) {
        uint8_t low[WEIR_SORTKEY_I64_BYTES], high[WEIR_SORTKEY_I64_BYTES];
        weir_sortkey_put_i64(low, partition->first_kept);
        partition->first_kept = needed - partition->first_kept > ERASED_ROWS_MAX ? partition->first_kept + ERASED_ROWS_MAX : needed;
        weir_sortkey_put_i64(high, partition->first_kept - 1);
        struct weir_state_range range = {.low = weir_slice(low, sizeof(low)), .high = weir_slice(high, sizeof(high))};
        rc = weir_state_erase_range(calls->rows, &calls->context.values.key, &range, err);
    }
    if (rc != WEIR_OK || partition->first_kept < needed) {
        return rc;
    }
    calls->partition = NULL;
    return WEIR_END;
}

void weir_over_calls_go_on(struct weir_over_calls *calls, uint8_t *payload)
{
    calls->context.payload = payload;
    calls->partition = (struct weir_over_partition *)(void *)payload;
    for (uint32_t i = 0; i < FIRST_CALL + calls->spec->ncalls; i++) {
        calls->readers[i].leaf.count = 0;
    }
}

void weir_over_calls_begin(struct weir_over_calls *calls, struct weir_state_rows key, uint8_t *payload)
{
    weir_assert(calls->partition == NULL);
    calls->context.values.key = key;
    weir_over_calls_go_on(calls, payload);
    calls->peers_end = calls->partition->next;
}

enum weir_rc weir_over_calls_pause(struct weir_over_calls *calls, bool *out_is_unfinished, struct weir_error *err)
{
    *out_is_unfinished = calls->partition != NULL;
    calls->partition = NULL;
    return write_queues(calls, err);
}

enum weir_rc weir_over_calls_next(struct weir_over_calls *calls, struct weir_error *err)
{
    const struct weir_over_partition *partition = calls->partition;
    if (calls->lacks_row) {
        return weir_error_set(err, WEIR_CORRUPT, "the state lacks a row of a partition");
    }
    if (partition == NULL || partition->next >= partition->count) {
        return partition == NULL ? WEIR_END : erase_needless_rows(calls, err);
    }
    struct weir_over_row current = read_row(calls, CURRENT, partition->next);
    if (calls->needs_peers_end && calls->peers_end < partition->count &&
        weir_over_are_peers(calls->keyed->op.spec, read_row(calls, PEERS_END, calls->peers_end), current)) {
        calls->peers_end++;
        return WEIR_OK;
    }
    enum weir_rc rc = calls->naggs > 0 ? move_frame(calls, current, err) : WEIR_END;
    return rc == WEIR_END ? finish_row(calls, current, err) : rc;
}
