#include "jobmanager/daemon/jm_deployment.h"

#include "common/base/level.h"
#include "common/plan/spec_hosted.h"
#include "common/plan/table_facts.h"
#include "proto/ckpt_codec.h"
#include "proto/deploy_codec.h"
#include "proto/pb.h"

#include <stdio.h>

static char *text(const char *s)
{
    return (char *)(uintptr_t)s;
}

/* The splits of the source at the head of the task's chain: split i belongs to subtask i % parallelism.
 * Sources rely on this rule for the partitions that they discover (weir_partition_subtask).
 * A connector may have a rule of its own, `subtask_of_split`. */
static void add_splits(Weir__Control__TaskDeployment *to, const struct weir_meta_job *job, const struct weir_vertex *vertex,
                       struct weir_arena *arena)
{
    uint32_t parallelism = vertex->parallelism;
    for (uint32_t s = 0; s < job->nsources; s++) {
        const struct weir_ha_source *source = &job->sources[s];
        if (source->vertex != to->vertex) {
            continue;
        }
        const struct weir_opspec *head = vertex->ops[0];
        struct weir_table_facts facts = head->tag == WEIR_OP_SOURCE ? weir_table_facts(head->u.io.table) : (struct weir_table_facts){0};
        uint32_t stride = facts.subtask_of_split != NULL ? 1 : parallelism;
        to->splits = weir_arena_alloc(arena, (source->nsplits / stride + 1) * sizeof(Weir__Control__Split *));
        for (uint32_t i = to->subtask % stride; i < source->nsplits; i += stride) {
            if (facts.subtask_of_split != NULL && facts.subtask_of_split(source->splits[i].id, parallelism) != to->subtask) {
                continue;
            }
            Weir__Control__Split *split = weir_arena_alloc(arena, sizeof(*split));
            weir__control__split__init(split);
            split->id = weir_arena_strndup(arena, source->splits[i].id.data, source->splits[i].id.len);
            split->data = weir_pb_bytes(source->splits[i].data);
            to->splits[to->n_splits++] = split;
        }
    }
}

static Weir__Control__StateHandle *encode_handle(const struct weir_ckpt_handle *handle, struct weir_arena *arena)
{
    Weir__Control__StateHandle *restore = weir_arena_alloc(arena, sizeof(*restore));
    weir__control__state_handle__init(restore);
    restore->vertex = handle->vertex;
    restore->subtask = handle->subtask;
    restore->path = text(handle->path);
    restore->bytes = handle->bytes;
    restore->hash = handle->hash;
    restore->inlined = weir_pb_bytes(handle->inlined);
    return restore;
}

/* A manifest has a handle for each task, ordered by vertex and subtask (weir_job_ckpt_check). */
static uint32_t first_handle(const struct weir_ckpt_manifest *manifest, uint32_t vertex)
{
    uint32_t low = 0;
    for (uint32_t high = manifest->nhandles; low < high;) {
        uint32_t middle = low + (high - low) / 2;
        if (manifest->handles[middle].vertex < vertex) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

struct parts {
    const struct weir_ckpt_handle *handles;
    uint32_t count;
    bool is_shared; /* each task gets all of them, since the vertex was rescaled or has union state */
};

static bool has_union_state(const struct weir_vertex *vertex)
{
    for (uint32_t i = 0; i < vertex->nops; i++) {
        const struct weir_hosted_spec *hosted = weir_hosted_of(vertex->ops[i]);
        if (hosted != NULL && hosted->has_union_state) {
            return true;
        }
    }
    return false;
}

static struct parts parts_of(const struct weir_deployment *deployment, uint32_t vertex)
{
    uint32_t first = first_handle(deployment->restore, vertex);
    uint32_t count = first_handle(deployment->restore, vertex + 1) - first;
    const struct weir_vertex *restored = &weir_job_exec(deployment->job)->graph->vertices[vertex];
    return (struct parts){deployment->restore->handles + first, count, count != restored->parallelism || has_union_state(restored)};
}

static void add_state(Weir__Control__TaskDeployment *to, const struct weir_deployment *deployment, struct weir_arena *arena)
{
    struct parts parts = parts_of(deployment, to->vertex);
    if (!parts.is_shared) {
        parts = (struct parts){.handles = &parts.handles[to->subtask], .count = 1};
    } else if (deployment->level >= WEIR_LEVEL_0_10) {
        return;
    }
    to->restore = weir_arena_alloc(arena, parts.count * sizeof(Weir__Control__StateHandle *));
    for (uint32_t i = 0; i < parts.count; i++) {
        to->restore[to->n_restore++] = encode_handle(&parts.handles[i], arena);
    }
}

static void add_rescaled(Weir__Control__DeployRequest *to, const struct weir_deployment *deployment, struct weir_arena *arena)
{
    to->rescaled = weir_arena_alloc(arena, deployment->restore->nhandles * sizeof(Weir__Control__StateHandle *));
    for (uint32_t vertex = 0; vertex < weir_job_exec(deployment->job)->graph->nvertices; vertex++) {
        struct parts parts = parts_of(deployment, vertex);
        for (uint32_t i = 0; parts.is_shared && i < parts.count; i++) {
            to->rescaled[to->n_rescaled++] = encode_handle(&parts.handles[i], arena);
        }
    }
}

static void encode_common(const struct weir_deployment *deployment, struct weir_arena *arena, struct weir_buf *out)
{
    const struct weir_execgraph *exec = weir_job_exec(deployment->job);
    Weir__Control__DeployRequest common = WEIR__CONTROL__DEPLOY_REQUEST__INIT;
    common.locations = weir_arena_alloc(arena, exec->ntasks * sizeof(Weir__Control__TaskLocation *));
    for (uint32_t i = 0; i < exec->ntasks; i++) {
        const struct weir_task_view *task = &exec->tasks[i];
        const struct weir_tm_entry *tm = weir_tm_registry_find(deployment->tms, task->tm_id);
        Weir__Control__TaskLocation *location = weir_arena_alloc(arena, sizeof(*location));
        weir__control__task_location__init(location);
        location->vertex = task->vertex;
        location->subtask = task->subtask;
        location->tm_id = text(task->tm_id);
        location->data_address = text(tm == NULL ? "" : tm->info.data_address);
        common.locations[common.n_locations++] = location;
    }
    if (deployment->restore != NULL && deployment->level >= WEIR_LEVEL_0_10) {
        add_rescaled(&common, deployment, arena);
    }
    weir_deploy_encode_common(&common, deployment->level, out);
}

static Weir__Control__TaskDeployment *encode_task(const struct weir_deployment *deployment, uint32_t index, struct weir_arena *arena)
{
    const struct weir_execgraph *exec = weir_job_exec(deployment->job);
    Weir__Control__TaskDeployment *task = weir_arena_alloc(arena, sizeof(*task));
    weir__control__task_deployment__init(task);
    task->vertex = exec->tasks[index].vertex;
    task->subtask = exec->tasks[index].subtask;
    task->region = exec->regions->of[index];
    if (deployment->meta->drain_of == 0) {
        add_splits(task, deployment->meta, &exec->graph->vertices[task->vertex], arena);
    }
    if (deployment->restore != NULL) {
        add_state(task, deployment, arena);
    }
    return task;
}

bool weir_deployment_has_tasks(const struct weir_job *job, uint32_t attempt, const char *tm_id)
{
    if (weir_job_exec(job) == NULL) {
        return false;
    }
    struct weir_placed_tasks placed = weir_execgraph_placed(weir_job_exec(job), tm_id);
    for (size_t i = 0; i < placed.count; i++) {
        if (weir_job_deploys(job, placed.tasks[i], attempt, tm_id)) {
            return true;
        }
    }
    return false;
}

void weir_deployment_encode(const struct weir_deployment *deployment, const char *tm_id, struct weir_deployment_cache *cache,
                            struct weir_buf *out)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_placed_tasks placed = weir_execgraph_placed(weir_job_exec(deployment->job), tm_id);
    Weir__Control__DeployRequest own = WEIR__CONTROL__DEPLOY_REQUEST__INIT;
    own.tasks = weir_arena_alloc(arena, placed.count * sizeof(Weir__Control__TaskDeployment *));
    for (size_t i = 0; i < placed.count; i++) {
        if (weir_job_deploys(deployment->job, placed.tasks[i], deployment->attempt, tm_id)) {
            own.tasks[own.n_tasks++] = encode_task(deployment, placed.tasks[i], arena);
        }
    }
    weir_pb_encode(&own.base, out);
    if (cache->attempt != deployment->attempt || strcmp(cache->job_id, deployment->meta->id) != 0) {
        cache->attempt = deployment->attempt;
        (void)snprintf(cache->job_id, sizeof(cache->job_id), "%s", deployment->meta->id);
        weir_buf_clear(&cache->common);
        encode_common(deployment, arena, &cache->common);
    }
    weir_buf_put_slice(out, weir_buf_slice(&cache->common));
    weir_arena_destroy(arena);
}
