/* Connects the tasks of a deployment: directly, through multiplexers, and through links. */
#include "common/base/vec.h"
#include "taskmanager/daemon/tm_attempts_internal.h"
#include "taskmanager/daemon/tm_deploy.h"
#include "taskmanager/exchange/shuffle_plan.h"

/* Both are indexed by the producer's subtask, and are NULL if the edge has no multiplexers. */
struct edge_wiring {
    const struct weir_shuffle_group *groups;
    struct weir_mux_thread **muxes; /* of the leaders that are here */
};

/* Unlike its address, the id of a task's TaskManager is the same in all orders of an attempt. */
static const char **find_tm_ids(const Weir__Control__DeployRequest *order, const struct weir_jobgraph *graph, struct weir_arena *arena)
{
    const char **tm_ids = weir_arena_zalloc(arena, weir_jobgraph_tasks(graph) * sizeof(*tm_ids));
    for (size_t i = 0; i < order->n_locations; i++) {
        const Weir__Control__TaskLocation *at = order->locations[i];
        if (at->vertex < graph->nvertices && at->subtask < graph->vertices[at->vertex].parallelism) {
            tm_ids[weir_jobgraph_task_index(graph, at->vertex, at->subtask)] = at->tm_id;
        }
    }
    return tm_ids;
}

/* All TaskManagers must form the same groups. So the job's level decides: the cluster's may rise between two orders. */
void weir__tm_wiring_init(struct wiring *wiring, const Weir__Control__DeployRequest *order, const struct weir_jobgraph *graph)
{
    struct weir_arena *arena = wiring->arena = weir_arena_create(0);
    wiring->here = weir_arena_zalloc(arena, weir_jobgraph_tasks(graph) * sizeof(struct held_task *));
    wiring->addresses = weir_arena_alloc(arena, weir_jobgraph_tasks(graph) * sizeof(*wiring->addresses));
    wiring->edges = weir_arena_zalloc(arena, graph->nedges * sizeof(*wiring->edges));
    weir_tm_deploy_addresses(order, graph, wiring->addresses);
    const char **tm_ids = find_tm_ids(order, graph, arena);
    for (uint32_t e = 0; !order->drain_only && e < graph->nedges; e++) {
        const struct weir_edge *edge = &graph->edges[e];
        const char *const *producers = &tm_ids[weir_jobgraph_task_index(graph, edge->from, 0)];
        if (weir_shuffle_is_wide(graph, edge)) {
            wiring->edges[e].groups = weir_shuffle_groups(graph, edge, graph->settings.level, producers, arena);
        }
        if (wiring->edges[e].groups != NULL) {
            wiring->edges[e].muxes = weir_arena_zalloc(arena, graph->vertices[edge->from].parallelism * sizeof(struct weir_mux_thread *));
        }
    }
}

void weir__tm_wiring_fini(struct wiring *wiring)
{
    weir_arena_destroy(wiring->arena);
}

static struct weir_shuffle_group group_of(const struct wiring *wiring, uint32_t edge, uint32_t subtask)
{
    const struct weir_shuffle_group *groups = wiring->edges[edge].groups;
    return groups != NULL ? groups[subtask] : (struct weir_shuffle_group){.leader = subtask, .size = 1};
}

static bool leads_mux(const struct wiring *wiring, uint32_t edge, uint32_t subtask)
{
    struct weir_shuffle_group group = group_of(wiring, edge, subtask);
    return group.leader == subtask && group.size > 1;
}

static struct held_task *find_here(const struct wiring *wiring, const struct attempt *attempt, uint32_t vertex, uint32_t subtask)
{
    return wiring->here[weir_jobgraph_task_index(attempt->graph, vertex, subtask)];
}

struct channel_count weir__tm_wiring_count(const struct wiring *wiring, const struct attempt *attempt)
{
    const struct weir_jobgraph *graph = attempt->graph;
    struct channel_count count = {0};
    uint64_t *tasks = weir_calloc(graph->nvertices, sizeof(*tasks));
    for (uint32_t i = 0; i < attempt->ntasks; i++) {
        tasks[attempt->tasks[i].vertex]++;
    }
    for (uint32_t e = 0; e < graph->nedges; e++) {
        const struct weir_edge *edge = &graph->edges[e];
        uint64_t producers = tasks[edge->from], consumers = tasks[edge->to];
        if (edge->exchange == WEIR_EXCHANGE_FORWARD) {
            uint64_t pairs = producers < consumers ? producers : consumers;
            count.local += pairs;
            count.remote += producers + consumers - 2 * pairs;
            continue;
        }
        for (uint32_t from = 0; producers + consumers > 0 && from < graph->vertices[edge->from].parallelism; from++) {
            struct weir_shuffle_group group = group_of(wiring, e, from);
            if (group.leader == from && find_here(wiring, attempt, edge->from, from) != NULL) {
                count.local += consumers + (group.size > 1 ? group.size : 0);
                count.remote += graph->vertices[edge->to].parallelism - consumers;
            } else if (group.leader == from) {
                count.remote += consumers;
            }
        }
    }
    weir_free(tasks);
    return count;
}

/* False if the order locates a task of the group here, but does not deploy it in the same region. */
static bool is_group_here(const struct wiring *wiring, const struct held_task *task, uint32_t edge)
{
    struct weir_shuffle_group group = group_of(wiring, edge, task->subtask);
    uint32_t expected = group.leader == task->subtask ? group.size : 1; /* the leader checks the members, and they check the leader */
    for (uint32_t subtask = group.leader; expected > 0; subtask++) {
        if (group_of(wiring, edge, subtask).leader != group.leader) {
            continue;
        }
        const struct held_task *member = find_here(wiring, task->attempt, task->vertex, subtask);
        if (member == NULL || member->attempt != task->attempt) {
            return false;
        }
        expected--;
    }
    return true;
}

enum weir_rc weir__tm_wiring_make(const struct wiring *wiring, const struct held_task *task, struct weir_error *err)
{
    struct attempt *attempt = task->attempt;
    const struct weir_vertex *vertex = &attempt->graph->vertices[task->vertex];
    for (uint32_t i = 0; i < vertex->noutputs; i++) {
        if (!is_group_here(wiring, task, vertex->outputs[i])) {
            return weir_error_set(err, WEIR_INVALID, "deploy: the order locates more subtasks of vertex %u here than it deploys",
                                  task->vertex);
        }
        if (!leads_mux(wiring, vertex->outputs[i], task->subtask)) {
            continue;
        }
        const struct weir_mux_spec spec = {.graph = attempt->graph,
                                           .edge = vertex->outputs[i],
                                           .leader = task->subtask,
                                           .clock = attempt->host.clock,
                                           .row_weight = &attempt->crowding.row_weight,
                                           .debloat_ms = weir_task_host_debloat_ms(&attempt->host, attempt->graph)};
        struct weir_mux_thread **made = &wiring->edges[spec.edge].muxes[task->subtask];
        if (weir_mux_thread_create(&spec, made, err) != WEIR_OK) {
            return err->rc;
        }
        attempt->muxes = weir_vec_grow(attempt->muxes, &attempt->muxes_cap, sizeof(struct weir_mux_thread *), attempt->nmuxes + 1);
        attempt->muxes[attempt->nmuxes++] = *made;
    }
    return WEIR_OK;
}

enum weir_rc weir__tm_wiring_start(const struct wiring *wiring, const struct held_task *task, struct weir_error *err)
{
    const struct weir_vertex *vertex = &task->attempt->graph->vertices[task->vertex];
    for (uint32_t i = 0; i < vertex->noutputs; i++) {
        uint32_t edge = vertex->outputs[i];
        if (leads_mux(wiring, edge, task->subtask) && weir_mux_thread_start(wiring->edges[edge].muxes[task->subtask], err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

static struct weir_channel_id channel_id(const struct attempt *attempt, uint32_t edge, struct weir_shuffle_group from, uint32_t to)
{
    return (struct weir_channel_id){attempt->job_id, attempt->region, attempt->number, edge, from.leader, to};
}

static void add_input_take(const struct held_task *consumer, uint32_t edge, struct weir_shuffle_group from, struct weir_channel *channel)
{
    struct weir_task *task = weir_task_thread_task(consumer->thread);
    weir_channel_set_consumer_take(channel, weir_task_thread_wake_ref(consumer->thread));
    weir_task_add_input_take(task, edge, channel);
    weir_task_set_input_sender(task, edge, from.leader);
    if (from.size > 1) {
        weir_task_set_input_multiplexed(task);
    }
}

/* Makes the channels from the group that `leader` leads to all its consumers. multiplexer: NULL for a group of one. */
static uint32_t connect_consumers(const struct wiring *wiring, const struct held_task *leader, uint32_t e, struct weir_mux_thread *mux)
{
    const struct attempt *attempt = leader->attempt;
    const struct weir_edge *edge = &attempt->graph->edges[e];
    struct weir_shuffle_group group = group_of(wiring, e, leader->subtask);
    bool is_forward = edge->exchange == WEIR_EXCHANGE_FORWARD;
    uint32_t count = is_forward ? 1 : attempt->graph->vertices[edge->to].parallelism;
    struct weir_channel **channels = weir_calloc(count, sizeof(struct weir_channel *));
    for (uint32_t i = 0; i < count; i++) {
        uint32_t to = is_forward ? leader->subtask : i;
        uint32_t index = weir_jobgraph_task_index(attempt->graph, edge->to, to);
        channels[i] = weir_channel_create(attempt->owner->options.channel_bytes);
        weir_channel_set_producer_take(channels[i],
                                       mux != NULL ? weir_mux_thread_wake_ref(mux) : weir_task_thread_wake_ref(leader->thread));
        if (wiring->here[index] != NULL) {
            add_input_take(wiring->here[index], e, group, channels[i]);
        } else {
            struct weir_channel_id id = channel_id(attempt, e, group, to);
            weir_links_send_take(attempt->owner->options.links, wiring->addresses[index], &id, channels[i]);
        }
    }
    if (mux != NULL) {
        weir_mux_add_outputs_take(weir_mux_thread_mux(mux), channels);
    } else {
        weir_task_add_output_take(weir_task_thread_task(leader->thread), e, channels, count);
    }
    weir_free(channels);
    return count;
}

static uint32_t connect_output(const struct wiring *wiring, const struct held_task *task, uint32_t edge)
{
    struct weir_shuffle_group group = group_of(wiring, edge, task->subtask);
    if (group.size == 1) {
        return connect_consumers(wiring, task, edge, NULL);
    }
    struct weir_mux_thread *mux = wiring->edges[edge].muxes[group.leader];
    struct weir_channel *channel = weir_channel_create(task->attempt->owner->options.channel_bytes);
    weir_channel_set_producer_take(channel, weir_task_thread_wake_ref(task->thread));
    weir_channel_set_consumer_take(channel, weir_mux_thread_wake_ref(mux));
    weir_task_add_mux_take(weir_task_thread_task(task->thread), weir_mux_thread_mux(mux), channel);
    return 1 + (group.leader == task->subtask ? connect_consumers(wiring, task, edge, mux) : 0);
}

/* Makes the channels from the producers on other TaskManagers. */
static uint32_t connect_remote_input(const struct wiring *wiring, const struct held_task *task, uint32_t e)
{
    const struct attempt *attempt = task->attempt;
    const struct weir_edge *edge = &attempt->graph->edges[e];
    bool is_forward = edge->exchange == WEIR_EXCHANGE_FORWARD;
    uint32_t end = is_forward ? task->subtask + 1 : attempt->graph->vertices[edge->from].parallelism;
    uint32_t made = 0;
    for (uint32_t from = is_forward ? task->subtask : 0; from < end; from++) {
        struct weir_shuffle_group group = group_of(wiring, e, from);
        if (group.leader == from && find_here(wiring, attempt, edge->from, from) == NULL) {
            struct weir_channel *channel = weir_channel_create(attempt->owner->options.channel_bytes);
            struct weir_channel_id id = channel_id(attempt, e, group, task->subtask);
            add_input_take(task, e, group, channel);
            weir_links_receive_take(attempt->owner->options.links, &id, edge->schema, attempt->host.mem, channel);
            made++;
        }
    }
    return made;
}

uint32_t weir__tm_wiring_connect(const struct wiring *wiring, const struct held_task *task)
{
    const struct weir_vertex *vertex = &task->attempt->graph->vertices[task->vertex];
    uint32_t made = 0;
    for (uint32_t i = 0; i < vertex->noutputs; i++) {
        made += connect_output(wiring, task, vertex->outputs[i]);
    }
    for (uint32_t i = 0; i < vertex->ninputs; i++) {
        made += connect_remote_input(wiring, task, vertex->inputs[i]);
    }
    return made;
}
