#include "taskmanager/exchange/writer.h"

#include "common/base/assert.h"
#include "common/base/failpoint.h"
#include "common/base/vec.h"
#include "common/base/hash.h"
#include "common/data/batch_concat.h"
#include "common/data/rowkey.h"
#include "common/plan/spec_hosted.h"
#include "common/plan/spec_merge.h"
#include "common/runtime/debloat.h"
#include "taskmanager/exchange/key_tally.h"
#include "taskmanager/exchange/outlet.h"
#include "taskmanager/exchange/pacer.h"
#include "taskmanager/exchange/partitioner.h"
#include "taskmanager/exchange/routes.h"

enum { WHOLE_BYTES_MAX = 4 * WEIR_BATCH_BYTES_MAX }; /* a batch up to this size is not worth cutting */

struct out_edge {
    const struct weir_edge *edge;
    struct weir_outlet *outlets;
    struct weir_flow *flows; /* into each outlet; NULL before the first rows, and without debloating */
    uint32_t count;
    uint32_t next; /* REBALANCE */
    struct weir_key_tally *tally; /* HASH; NULL before its first rows */
    struct weir_partitioner *partitioner; /* likewise */
    uint32_t consumers;                   /* more than `count` if the only outlet leads to a multiplexer */
    uint64_t scattered_nulls;
    struct weir_pacer pacer;
    struct weir_tally sent, sent_before_barrier;
};

struct weir_writer {
    struct out_edge *edges;
    size_t nedges;
    size_t edges_cap;
    struct weir_arena *arena; /* scratch of one emit */
    uint32_t max_parallelism;
    uint32_t subtask, producer;
    uint32_t last_branch; /* the greatest of its edges */
    const struct weir_clock *clock;
    int64_t debloat_ms;
    const _Atomic uint32_t *row_weight; /* DEBLOAT-8; may be NULL */
    int64_t now_ms; /* of the present call, with debloating or pacing */
    uint64_t rows;
    uint64_t bytes;
    bool paused;
    bool was_full;
    bool keeps_digests;
    bool is_paced; /* on any edge */
};

struct weir_writer *weir_writer_create(uint32_t max_parallelism, uint32_t subtask)
{
    weir_assert(max_parallelism > 0);
    struct weir_writer *writer = weir_calloc(1, sizeof(*writer));
    writer->arena = weir_arena_create(0);
    writer->max_parallelism = max_parallelism;
    writer->subtask = writer->producer = subtask;
    return writer;
}

void weir_writer_destroy(struct weir_writer *writer)
{
    if (writer == NULL) {
        return;
    }
    for (size_t e = 0; e < writer->nedges; e++) {
        for (uint32_t i = 0; i < writer->edges[e].count; i++) {
            weir_outlet_fini(&writer->edges[e].outlets[i]);
        }
        weir_free(writer->edges[e].outlets);
        weir_free(writer->edges[e].flows);
        weir_free(writer->edges[e].tally);
        weir_partitioner_destroy(writer->edges[e].partitioner);
    }
    weir_free(writer->edges);
    weir_arena_destroy(writer->arena);
    weir_free(writer);
}

void weir_writer_weigh_rows(struct weir_writer *writer, const _Atomic uint32_t *weight)
{
    writer->row_weight = weight;
}

void weir_writer_debloat(struct weir_writer *writer, const struct weir_clock *clock, int64_t target_ms)
{
    writer->clock = clock;
    writer->debloat_ms = target_ms;
}

void weir_writer_add_edge_take(struct weir_writer *writer, const struct weir_edge *edge, struct weir_channel *const *channels, uint32_t count)
{
    weir_assert(count > 0);
    weir_assert(edge->exchange != WEIR_EXCHANGE_FORWARD || count == 1);
    writer->edges = weir_vec_grow(writer->edges, &writer->edges_cap, sizeof(*writer->edges), writer->nedges + 1);
    struct out_edge *out = &writer->edges[writer->nedges++];
    *out = (struct out_edge){
        .edge = edge,
        .outlets = weir_calloc(count, sizeof(*out->outlets)),
        .count = count,
        .consumers = count,
        .next = writer->subtask % count,
    };
    writer->last_branch = edge->branch > writer->last_branch ? edge->branch : writer->last_branch;
    for (uint32_t i = 0; i < count; i++) {
        weir_outlet_init_take(&out->outlets[i], channels[i]);
    }
}

void weir_writer_pace(struct weir_writer *writer, struct weir_pacing pacing)
{
    weir_assert(writer->nedges > 0 && writer->clock != NULL);
    struct out_edge *out = &writer->edges[writer->nedges - 1];
    out->pacer = weir_pacer_begin(pacing, out->count, writer->debloat_ms);
    writer->is_paced = true;
}

void weir_writer_set_multiplexed(struct weir_writer *writer, uint32_t consumers)
{
    weir_assert(writer->nedges > 0 && writer->edges[writer->nedges - 1].count == 1 && consumers > 1);
    writer->edges[writer->nedges - 1].consumers = consumers;
}

void weir_writer_scatter_nulls(struct weir_writer *writer, uint64_t keys)
{
    weir_assert(writer->nedges > 0);
    writer->edges[writer->nedges - 1].scattered_nulls = keys;
}

void weir_writer_set_producer(struct weir_writer *writer, uint32_t subtask)
{
    writer->producer = subtask;
}

static void read_clock(struct weir_writer *writer)
{
    if (writer->debloat_ms > 0 || writer->is_paced) {
        writer->now_ms = weir_clock_mono_ms(writer->clock);
    }
}

static void send_batch_take(const struct weir_writer *writer, struct out_edge *out, uint32_t to, struct weir_batch *batch)
{
    if (writer->debloat_ms > 0) {
        out->flows = out->flows != NULL ? out->flows : weir_calloc(out->count, sizeof(*out->flows));
        uint32_t weight = writer->row_weight != NULL ? *writer->row_weight : 1;
        weir_flow_add(&out->flows[to], weir_batch_rows(batch), writer->now_ms, writer->debloat_ms);
        weir_channel_limit_rows(out->outlets[to].channel,
                                weir_flow_weighed_channel_rows(&out->flows[to], writer->now_ms, writer->debloat_ms, weight));
    }
    weir_outlet_send(&out->outlets[to], (struct weir_element){.kind = WEIR_ELEMENT_BATCH, .batch = batch});
}

static void send_buffered_rows(const struct weir_writer *writer, struct out_edge *out)
{
    if (out->pacer.rows == 0) {
        return;
    }
    uint32_t to = 0;
    for (struct weir_batch *batch; (batch = weir_partitioner_take(out->partitioner, &to)) != NULL;) {
        send_batch_take(writer, out, to, batch);
    }
    weir_pacer_note_rows_sent(&out->pacer, writer->now_ms);
}

/* These two enclose the call that adds a batch to the partitioner. The first returns the bytes that it counts for. */
static size_t begin_buffering(const struct weir_writer *writer, struct out_edge *out, const struct weir_batch *batch)
{
    if (out->partitioner == NULL) {
        out->partitioner = weir_partitioner_create(out->count, writer->max_parallelism);
    }
    size_t bytes = out->pacer.pacing.rows_ms > 0 ? weir_batch_copy_bytes(batch) : 0;
    if (!weir_pacer_has_room(&out->pacer, bytes)) {
        send_buffered_rows(writer, out);
    }
    return bytes;
}

static void end_buffering(const struct weir_writer *writer, struct out_edge *out, uint32_t rows, size_t bytes, struct weir_mem *mem)
{
    if (weir_pacer_add_rows(&out->pacer, rows, bytes, writer->now_ms) || weir_mem_full(mem)) {
        send_buffered_rows(writer, out);
    }
}

static void scatter_nulls(const struct weir_writer *writer, const struct out_edge *out, const struct weir_batch *batch, uint64_t *hashes)
{
    const uint16_t *sel = weir_batch_sel(batch);
    for (uint64_t keys = out->scattered_nulls; keys != 0; keys &= keys - 1) {
        const struct weir_column *col = &batch->cols[out->edge->keys[__builtin_ctzll(keys)]];
        uint64_t hash = weir_key_hash_of_subtask(writer->producer % out->count, writer->max_parallelism, out->count);
        for (uint32_t i = 0; col->validity != NULL && i < weir_batch_rows(batch); i++) {
            if (weir_column_is_null(col, sel == NULL ? i : sel[i])) {
                hashes[i] = hash;
            }
        }
    }
}

static void emit_hash(struct weir_writer *writer, struct out_edge *out, struct weir_batch *batch)
{
    if (out->tally == NULL) {
        out->tally = weir_calloc(1, sizeof(*out->tally));
    }
    size_t bytes = begin_buffering(writer, out, batch);
    uint32_t rows = weir_batch_rows(batch);
    uint64_t *hashes = weir_arena_alloc(writer->arena, rows * sizeof(*hashes));
    weir_rowkeys_hash(batch, out->edge->keys, out->edge->nkeys, writer->arena, hashes);
    scatter_nulls(writer, out, batch, hashes);
    weir_key_tally_add(out->tally, &(struct weir_hashed_rows){batch, out->edge->keys, out->edge->nkeys, hashes}, writer->max_parallelism);
    weir_partitioner_add(out->partitioner, batch, hashes);
    end_buffering(writer, out, rows, bytes, batch->mem);
}

static void emit_edge(struct weir_writer *writer, struct out_edge *out, struct weir_batch *batch)
{
    switch (out->edge->exchange) {
    case WEIR_EXCHANGE_FORWARD:
        send_batch_take(writer, out, 0, weir_batch_ref(batch));
        return;
    case WEIR_EXCHANGE_REBALANCE:
        send_batch_take(writer, out, out->next, weir_batch_ref(batch));
        out->next = (out->next + 1) % out->count;
        return;
    case WEIR_EXCHANGE_BROADCAST:
        for (uint32_t i = 0; i < out->count; i++) {
            send_batch_take(writer, out, i, weir_batch_ref(batch));
        }
        return;
    case WEIR_EXCHANGE_HASH:
        if (out->count == 1) {
            send_batch_take(writer, out, 0, weir_batch_ref(batch));
            return;
        }
        emit_hash(writer, out, batch);
        return;
    case WEIR_EXCHANGE_ROUTED:
        break;
    }
    weir_assert(false);
}

/* WRITER-4 */
static void emit_in_pieces(struct weir_writer *writer, struct out_edge *out, const struct weir_batch *batch)
{
    const uint16_t *sel = weir_batch_sel(batch);
    const uint8_t *kinds = weir_batch_kinds(batch);
    uint16_t *rows = weir_arena_alloc(writer->arena, weir_batch_rows(batch) * sizeof(*rows));
    uint32_t count = 0;
    size_t bytes = 0;
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
        uint16_t row = rows[count++] = sel == NULL ? (uint16_t)i : sel[i];
        bytes += weir_batch_row_bytes(batch, row);
        bool waits = kinds != NULL && kinds[row] == WEIR_UPDATE_BEFORE && bytes < WHOLE_BYTES_MAX;
        if ((bytes >= WEIR_BATCH_BYTES_MAX && !waits) || i + 1 == weir_batch_rows(batch)) {
            struct weir_batch *piece = weir_batch_gather(batch, rows, count);
            emit_edge(writer, out, piece);
            weir_batch_unref(piece);
            count = 0;
            bytes = 0;
        }
    }
}

static void tally_rows(const struct weir_writer *writer, struct out_edge *out, const struct weir_batch *batch)
{
    struct weir_tally tally = weir_tally_of_batch(batch, writer->keeps_digests);
    uint64_t copies = out->edge->exchange == WEIR_EXCHANGE_BROADCAST ? out->count : 1;
    weir_tally_add(&out->sent, (struct weir_tally){.rows = copies * tally.rows, .digest = copies * tally.digest});
}

/* Sends a part of the batch to one consumer, and counts it. */
static void send_rows(struct weir_writer *writer, struct out_edge *out, uint32_t to, const struct weir_batch *batch, const uint16_t *rows,
                      uint32_t count)
{
    if (count > 0) {
        struct weir_batch *piece = weir_batch_gather(batch, rows, count);
        writer->rows += count;
        writer->bytes += weir_batch_selected_bytes(piece);
        tally_rows(writer, out, piece);
        send_batch_take(writer, out, to, piece);
    }
}

static struct weir_batch *select_route(struct weir_batch *batch, struct weir_route route)
{
    if (route.count == weir_batch_rows(batch)) {
        return weir_batch_ref(batch);
    }
    struct weir_buffer *sel = weir_buffer_create(route.count * sizeof(*route.rows), batch->mem);
    memcpy(sel->data, route.rows, route.count * sizeof(*route.rows));
    return weir_batch_select_take(batch, sel, route.count);
}

static void count_route(struct weir_writer *writer, struct out_edge *out, struct weir_batch *data, struct weir_route route, uint64_t copies)
{
    if (route.count > 0 && copies > 0) {
        struct weir_batch *rows = select_route(data, route);
        struct weir_tally tally = weir_tally_of_batch(rows, writer->keeps_digests);
        weir_tally_add(&out->sent, (struct weir_tally){.rows = copies * tally.rows, .digest = copies * tally.digest});
        writer->rows += copies * route.count;
        writer->bytes += copies * weir_batch_selected_bytes(rows);
        weir_batch_unref(rows);
    }
}

/* (HOSTED-2) Consumers get only the data. A multiplexer needs the targets too. */
static void emit_routed(struct weir_writer *writer, struct out_edge *out, struct weir_batch *batch)
{
    const struct weir_port_rows port = weir_routes_of_port(batch, out->edge->port, writer->arena);
    if (port.all.count == 0) {
        return;
    }
    struct weir_column column = weir_column_ref(&batch->cols[WEIR_HOSTED_DATA]);
    struct weir_batch *data = weir_batch_make_take(out->edge->schema, &column, batch->nrows, NULL, 0, NULL, batch->mem);
    count_route(writer, out, data, port.all, 1);
    count_route(writer, out, data, port.broadcast, out->consumers - 1);
    if (out->count < out->consumers) {
        send_batch_take(writer, out, 0, select_route(batch, port.all));
    } else {
        size_t bytes = begin_buffering(writer, out, data);
        weir_partitioner_add_routed(out->partitioner, data, weir_routes_find(batch, &port, out->count, writer->arena));
        end_buffering(writer, out, port.all.count + port.broadcast.count * (out->count - 1), bytes, batch->mem);
    }
    weir_batch_unref(data);
}

void weir_writer_emit_side_take(struct weir_writer *writer, enum weir_side side, struct weir_batch *batch)
{
    if (weir_batch_rows(batch) != 0) {
        read_clock(writer);
        for (size_t e = 0; e < writer->nedges; e++) {
            if (writer->edges[e].edge->side != side) {
                continue;
            }
            if (writer->edges[e].edge->exchange == WEIR_EXCHANGE_ROUTED) {
                emit_routed(writer, &writer->edges[e], batch);
                continue;
            }
            writer->rows += weir_batch_rows(batch);
            writer->bytes += weir_batch_selected_bytes(batch);
            tally_rows(writer, &writer->edges[e], batch);
#ifdef WEIR_FAILPOINTS
            if (writer->rows == weir_batch_rows(batch) && weir_failpoint_is("writer.loses_batch")) {
                continue;
            }
#endif
            if (weir_batch_bytes(batch) > WHOLE_BYTES_MAX && weir_batch_rows(batch) > 1) {
                emit_in_pieces(writer, &writer->edges[e], batch);
            } else {
                emit_edge(writer, &writer->edges[e], batch);
            }
        }
        weir_arena_reset(writer->arena);
    }
    weir_batch_unref(batch);
}

/* (ENTRY-1) `rows` are those of the edge's branch. */
static void emit_branch(struct weir_writer *writer, struct out_edge *out, const struct weir_batch *batch, const uint16_t *rows, uint32_t count)
{
    enum { EVERY = UINT16_MAX };
    uint16_t *targets = weir_arena_zalloc(writer->arena, count * sizeof(*targets));
    uint16_t *picked = weir_arena_alloc(writer->arena, count * sizeof(*picked));
    for (uint32_t i = 0; out->count > 1 && i < count; i++) {
        struct weir_slice key = weir_column_slice(&batch->cols[WEIR_MERGE_KEY], rows[i]);
        uint32_t group = weir_key_group(weir_hash_slice(key, 0), writer->max_parallelism);
        targets[i] = key.len == 0 ? EVERY : (uint16_t)weir_key_group_owner(group, writer->max_parallelism, out->count);
    }
    for (uint32_t to = 0; to < out->count; to++) {
        uint32_t npicked = 0;
        for (uint32_t i = 0; i < count; i++) {
            picked[npicked] = rows[i];
            npicked += targets[i] == to || targets[i] == EVERY;
        }
        send_rows(writer, out, to, batch, picked, npicked);
    }
}

/* Sorts the rows by branch first, so that a row costs the same however many edges there are. */
static void emit_branches(struct weir_writer *writer, const struct weir_batch *batch)
{
    weir_assert(batch->sel == NULL);
    const uint32_t *branches = WEIR_COLUMN_VALUES(&batch->cols[WEIR_MERGE_BRANCH], const uint32_t);
    uint32_t *ends = weir_arena_zalloc(writer->arena, (writer->last_branch + 2) * sizeof(*ends));
    uint16_t *order = weir_arena_alloc(writer->arena, batch->nrows * sizeof(*order));
    for (uint32_t row = 0; row < batch->nrows; row++) {
        weir_assert(branches[row] > 0 && branches[row] <= writer->last_branch);
        ends[branches[row] + 1]++;
    }
    for (uint32_t branch = 1; branch <= writer->last_branch; branch++) {
        ends[branch] += ends[branch - 1];
    }
    for (uint32_t row = 0; row < batch->nrows; row++) {
        order[ends[branches[row]]++] = (uint16_t)row;
    }
    read_clock(writer);
    for (struct out_edge *out = writer->edges; out < writer->edges + writer->nedges; out++) {
        uint32_t branch = out->edge->branch;
        if (branch != 0 && ends[branch] > ends[branch - 1]) {
            emit_branch(writer, out, batch, order + ends[branch - 1], ends[branch] - ends[branch - 1]);
        }
    }
    weir_arena_reset(writer->arena);
}

void weir_writer_emit_take(struct weir_writer *writer, struct weir_batch *batch)
{
    if (writer->last_branch == 0) {
        weir_writer_emit_side_take(writer, WEIR_SIDE_NONE, batch);
        return;
    }
    emit_branches(writer, batch);
    weir_batch_unref(batch);
}

const struct weir_schema *weir_writer_side_schema(const struct weir_writer *writer, enum weir_side side)
{
    for (size_t e = 0; e < writer->nedges; e++) {
        if (writer->edges[e].edge->side == side) {
            return writer->edges[e].edge->schema;
        }
    }
    return NULL;
}

static void send_control(const struct weir_writer *writer, struct out_edge *out, struct weir_element element)
{
    send_buffered_rows(writer, out);
    for (uint32_t i = 0; i < out->count; i++) {
        weir_outlet_send(&out->outlets[i], element);
    }
}

static void send_watermark(const struct weir_writer *writer, struct out_edge *out)
{
    if (out->pacer.has_watermark) {
        send_control(writer, out, (struct weir_element){.kind = WEIR_ELEMENT_WATERMARK, .value = out->pacer.watermark_ms});
        weir_pacer_note_watermark_sent(&out->pacer);
    }
}

void weir_writer_broadcast(struct weir_writer *writer, struct weir_element element)
{
    weir_assert(element.kind != WEIR_ELEMENT_BATCH);
    int64_t wall_ms = 0;
    if (writer->is_paced) {
        read_clock(writer);
        wall_ms = weir_clock_wall_ms(writer->clock);
    }
    for (size_t e = 0; e < writer->nedges; e++) {
        struct out_edge *out = &writer->edges[e];
        if (element.kind == WEIR_ELEMENT_WATERMARK) {
            if (weir_pacer_add_watermark(&out->pacer, element.value, writer->now_ms, wall_ms)) {
                send_watermark(writer, out);
            }
            continue;
        }
        if (element.kind == WEIR_ELEMENT_BARRIER) {
            out->sent_before_barrier = out->sent;
        }
        send_watermark(writer, out);
        send_control(writer, out, element);
        out->pacer.is_idle |= element.kind == WEIR_ELEMENT_IDLE;
    }
}

static void announce_edge(const struct out_edge *out)
{
    for (uint32_t i = 0; i < out->count; i++) {
        weir_channel_announce_pushes(out->outlets[i].channel);
    }
}

int64_t weir_writer_send_due(struct weir_writer *writer)
{
    if (!writer->is_paced) {
        return -1;
    }
    read_clock(writer);
    int64_t next_ms = INT64_MAX;
    for (struct out_edge *out = writer->edges; out < writer->edges + writer->nedges; out++) {
        if (weir_pacer_due_ms(&out->pacer) <= writer->now_ms) {
            send_buffered_rows(writer, out);
            if (weir_pacer_watermark_due_ms(&out->pacer) <= writer->now_ms) {
                send_watermark(writer, out);
            }
            announce_edge(out);
            weir_pacer_end_period(&out->pacer, writer->now_ms);
        }
        if (weir_pacer_due_ms(&out->pacer) < next_ms) {
            next_ms = weir_pacer_due_ms(&out->pacer);
        }
    }
    return next_ms == INT64_MAX ? -1 : next_ms - writer->now_ms;
}

bool weir_writer_drained(struct weir_writer *writer)
{
    bool drained = true;
    for (size_t e = 0; e < writer->nedges; e++) {
        for (uint32_t i = 0; i < writer->edges[e].count; i++) {
            drained &= weir_outlet_drain(&writer->edges[e].outlets[i]);
        }
    }
    writer->was_full = !drained;
    return drained;
}

bool weir_writer_ready(struct weir_writer *writer)
{
    if (!weir_writer_drained(writer)) {
        return false;
    }
    bool room = true;
    writer->paused = false;
    for (size_t e = 0; e < writer->nedges; e++) {
        for (uint32_t i = 0; i < writer->edges[e].count; i++) {
            room &= weir_channel_has_room(writer->edges[e].outlets[i].channel);
            writer->paused |= weir_channel_is_paused(writer->edges[e].outlets[i].channel);
        }
    }
    writer->was_full = !room;
    return room;
}

void weir_writer_announce(struct weir_writer *writer)
{
    for (size_t e = 0; e < writer->nedges; e++) {
        announce_edge(&writer->edges[e]);
    }
}

bool weir_writer_was_full(const struct weir_writer *writer)
{
    return writer->was_full;
}

/* Orders outlets by how much they hold the writer up: those that block it come before all others. */
static uint64_t fullness(const struct weir_outlet *outlet)
{
    uint64_t kept = outlet->kept_len - outlet->kept_head;
    bool blocks = kept > 0 || weir_channel_is_paused(outlet->channel) || !weir_channel_has_room(outlet->channel);
    return ((uint64_t)blocks << 32) + kept + weir_channel_queued_batches(outlet->channel);
}

bool weir_writer_fullest(struct weir_writer *writer, uint32_t *out_vertex, uint32_t *out_subtask)
{
    uint64_t most = 0;
    for (const struct out_edge *out = writer->edges; out < writer->edges + writer->nedges; out++) {
        for (uint32_t i = 0; i < out->count; i++) {
            uint64_t own = fullness(&out->outlets[i]);
            if (own > most) {
                most = own;
                *out_vertex = out->edge->to;
                *out_subtask = out->edge->exchange == WEIR_EXCHANGE_FORWARD ? writer->subtask : i;
            }
        }
    }
    return most > 0;
}

void weir_writer_sample_key_groups(const struct weir_writer *writer, struct weir_task_sample *sample)
{
    sample->nkey_groups = 0;
    for (size_t e = 0; e < writer->nedges; e++) {
        struct weir_key_group_share groups[WEIR_SAMPLE_KEY_GROUPS_MAX];
        uint32_t count = writer->edges[e].tally != NULL ? weir_key_tally_top(writer->edges[e].tally, groups) : 0;
        if (count > 0 && (sample->nkey_groups == 0 || groups[0].share > sample->key_groups[0].share)) {
            memcpy(sample->key_groups, groups, count * sizeof(groups[0]));
            sample->nkey_groups = count;
            sample->keyed_vertex = writer->edges[e].edge->to;
            sample->hot_key = weir_key_tally_hot_key(writer->edges[e].tally, groups[0], writer->max_parallelism);
        }
    }
}

bool weir_writer_is_paused(const struct weir_writer *writer)
{
    return writer->paused;
}

void weir_writer_keep_digests(struct weir_writer *writer)
{
    writer->keeps_digests = true;
}

bool weir_writer_sent_before_barrier(const struct weir_writer *writer, uint32_t edge, uint32_t *out_vertex, struct weir_tally *out_sent)
{
    if (edge >= writer->nedges) {
        return false;
    }
    *out_vertex = writer->edges[edge].edge->to;
    *out_sent = writer->edges[edge].sent_before_barrier;
    return true;
}

uint64_t weir_writer_rows(const struct weir_writer *writer)
{
    return writer->rows;
}

uint64_t weir_writer_bytes(const struct weir_writer *writer)
{
    return writer->bytes;
}
