#include "taskmanager/task/mux.h"

#include "common/base/level.h"
#include "common/runtime/sync.h"
#include "taskmanager/exchange/edge_needs.h"
#include "taskmanager/exchange/gate.h"
#include "taskmanager/exchange/shuffle_plan.h"
#include "taskmanager/exchange/writer.h"
#include "taskmanager/operators/op.h"
#include "taskmanager/task/task_alignment.h"

enum { EVENTS_PER_STEP = 32, REPORT_INTERVAL_MS = 100 };

struct weir_mux {
    const struct weir_jobgraph *graph;
    const struct weir_edge *edge;
    const struct weir_clock *clock;
    struct weir_arena *arena;
    struct weir_ancestry ancestry;
    struct weir_gate *gate;
    struct weir_writer *writer;
    struct weir_task_alignment alignment;
    _Atomic uint64_t aborted; /* the newest such checkpoint */
    bool is_broken;           /* a producer is gone, which happens only while the attempt is taken down */

    /* MUX-4 */
    uint64_t aligning;
    int64_t reported_wait; /* the value of the last ALIGNING */
    int64_t report_at_ms, sample_at_ms;
    _Atomic uint32_t fullest_subtask;
    struct weir_mutex mutex; /* guards `sample`, of which only the key groups are used */
    struct weir_task_sample sample;
};

struct weir_mux *weir_mux_create(const struct weir_mux_spec *spec)
{
    struct weir_mux *mux = weir_calloc(1, sizeof(*mux));
    const struct weir_jobgraph *graph = mux->graph = spec->graph;
    const struct weir_edge *edge = mux->edge = &graph->edges[spec->edge];
    mux->clock = spec->clock;
    mux->arena = weir_arena_create(0);
    mux->ancestry = weir_ancestry_trace(graph, edge->from, mux->arena)[edge->from];
    mux->gate = weir_gate_create(graph->vertices[edge->to].ninputs); /* so that GATE-7 applies before a join */
    weir_gate_make_partial(mux->gate);
    mux->writer = weir_writer_create(graph->vertices[edge->from].max_parallelism, spec->leader);
    weir_writer_debloat(mux->writer, spec->clock, spec->debloat_ms);
    weir_writer_weigh_rows(mux->writer, spec->row_weight);
    weir_task_alignment_init_relay(&mux->alignment, weir_alignment_plan(graph, WEIR_LEVEL_0_10, mux->arena));
    weir_mutex_init(&mux->mutex);
    return mux;
}

void weir_mux_destroy(struct weir_mux *mux)
{
    weir_task_alignment_fini(&mux->alignment);
    weir_gate_destroy(mux->gate);
    weir_writer_destroy(mux->writer);
    weir_mutex_fini(&mux->mutex);
    weir_arena_destroy(mux->arena);
    weir_free(mux);
}

const struct weir_edge *weir_mux_edge(const struct weir_mux *mux)
{
    return mux->edge;
}

void weir_mux_add_input_take(struct weir_mux *mux, uint32_t subtask, struct weir_channel *channel)
{
    weir_channel_defer_pops(channel);
    weir_gate_add_channel_take(mux->gate, 0, channel);
    weir_gate_set_ancestry(mux->gate, mux->ancestry);
    weir_gate_set_sender(mux->gate, mux->edge->from, subtask);
    weir_task_alignment_add_input(&mux->alignment, mux->edge, channel);
}

void weir_mux_add_outputs_take(struct weir_mux *mux, struct weir_channel *const *channels)
{
    uint32_t count = mux->graph->vertices[mux->edge->to].parallelism;
    for (uint32_t i = 0; i < count; i++) {
        weir_channel_defer_pushes(channels[i]);
    }
    weir_writer_add_edge_take(mux->writer, mux->edge, channels, count);
    weir_writer_scatter_nulls(mux->writer, weir_edge_scatterable_nulls(mux->graph, mux->edge));
    weir_writer_pace(mux->writer, weir_shuffle_pacing(mux->graph, mux->edge));
    weir_task_alignment_add_output(&mux->alignment, mux->edge, channels[0]);
}

void weir_mux_abort(struct weir_mux *mux, uint64_t checkpoint)
{
    uint64_t seen = atomic_load(&mux->aborted);
    while (seen < checkpoint && !atomic_compare_exchange_weak(&mux->aborted, &seen, checkpoint)) {
    }
}

/* One checkpoint is pending at a time (CKPT-1), so all before an aborted one are over too. */
static void apply_aborts(struct weir_mux *mux)
{
    uint64_t aborted = atomic_load(&mux->aborted), aligning = weir_gate_aligning(mux->gate);
    if (aligning != 0 && aligning < aborted) {
        weir_gate_abort(mux->gate, aligning);
    }
    if (aborted != 0) {
        weir_gate_abort(mux->gate, aborted);
    }
}

static void broadcast(struct weir_mux *mux, enum weir_element_kind kind, int64_t value)
{
    weir_writer_broadcast(mux->writer, (struct weir_element){.kind = kind, .value = value});
}

/* False if the gate has no event now. */
static bool forward_event(struct weir_mux *mux)
{
    struct weir_gate_event event;
    struct weir_error err;
    if (weir_gate_poll(mux->gate, &event, &err) != WEIR_OK) {
        mux->is_broken = true;
        return false;
    }
    switch (event.kind) {
    case WEIR_GATE_NOTHING:
        return false;
    case WEIR_GATE_BATCH:
        weir_writer_set_producer(mux->writer, event.sender);
        weir_writer_emit_take(mux->writer, event.batch);
        break;
    case WEIR_GATE_WATERMARK:
        broadcast(mux, WEIR_ELEMENT_WATERMARK, event.watermark_ms);
        break;
    case WEIR_GATE_IDLE:
        broadcast(mux, WEIR_ELEMENT_IDLE, event.is_rowless);
        break;
    case WEIR_GATE_END:
        broadcast(mux, WEIR_ELEMENT_END, 0);
        break;
    case WEIR_GATE_BARRIER:
        broadcast(mux, WEIR_ELEMENT_BARRIER, (int64_t)event.checkpoint);
        break;
    }
    return true;
}

/* GATE-12. A quick alignment is not reported. Returns when to look again, as a step does. */
static int64_t report_missing_barrier(struct weir_mux *mux, int64_t now_ms)
{
    uint32_t vertex, subtask;
    if (!weir_gate_awaited_sender(mux->gate, &vertex, &subtask)) {
        return -1;
    }
    if (mux->aligning != weir_gate_aligning(mux->gate)) {
        mux->aligning = weir_gate_aligning(mux->gate);
        mux->report_at_ms = now_ms + REPORT_INTERVAL_MS;
    }
    int64_t wait = (int64_t)(mux->aligning << WEIR_ELEMENT_SUBTASK_BITS | subtask);
    if (wait != mux->reported_wait && now_ms >= mux->report_at_ms) {
        broadcast(mux, WEIR_ELEMENT_ALIGNING, wait);
        mux->reported_wait = wait;
        mux->report_at_ms = now_ms + REPORT_INTERVAL_MS;
    }
    return wait == mux->reported_wait ? -1 : mux->report_at_ms - now_ms;
}

static void publish_sample(struct weir_mux *mux, int64_t now_ms)
{
    uint32_t vertex, subtask;
    if ((weir_writer_was_full(mux->writer) || weir_writer_is_paused(mux->writer)) && weir_writer_fullest(mux->writer, &vertex, &subtask)) {
        atomic_store(&mux->fullest_subtask, subtask);
    }
    if (now_ms >= mux->sample_at_ms) {
        mux->sample_at_ms = now_ms + REPORT_INTERVAL_MS;
        weir_mutex_lock(&mux->mutex);
        weir_writer_sample_key_groups(mux->writer, &mux->sample);
        weir_mutex_unlock(&mux->mutex);
    }
}

void weir_mux_complete_sample(struct weir_mux *mux, struct weir_task_sample *sample)
{
    if (sample->has_fullest && sample->fullest_vertex == mux->edge->to) {
        sample->fullest_subtask = atomic_load(&mux->fullest_subtask);
    }
    weir_mutex_lock(&mux->mutex);
    const struct weir_task_sample *own = &mux->sample;
    if (own->nkey_groups > 0 && (sample->nkey_groups == 0 || own->key_groups[0].share > sample->key_groups[0].share)) {
        memcpy(sample->key_groups, own->key_groups, sizeof(own->key_groups));
        sample->nkey_groups = own->nkey_groups;
        sample->keyed_vertex = own->keyed_vertex;
        sample->hot_key = own->hot_key;
    }
    weir_mutex_unlock(&mux->mutex);
}

int64_t weir_mux_step(struct weir_mux *mux)
{
    if (mux->is_broken) {
        return -1;
    }
    apply_aborts(mux);
    uint32_t events = 0;
    while (events < EVENTS_PER_STEP && weir_writer_ready(mux->writer)) {
        weir_gate_set_paused(mux->gate, weir_writer_is_paused(mux->writer)); /* before any pop makes room */
        if (!forward_event(mux)) {
            break;
        }
        events++;
    }
    (void)weir_task_alignment_relay(&mux->alignment, WEIR_NO_FRONT, 0);
    int64_t now_ms = weir_clock_mono_ms(mux->clock);
    int64_t wait_ms = weir_writer_was_full(mux->writer) ? -1 : report_missing_barrier(mux, now_ms);
    wait_ms = weir_shorter_wait_ms(wait_ms, weir_writer_send_due(mux->writer));
    publish_sample(mux, now_ms);
    weir_writer_announce(mux->writer);
    weir_gate_announce(mux->gate);
    return events == EVENTS_PER_STEP ? 0 : wait_ms;
}
