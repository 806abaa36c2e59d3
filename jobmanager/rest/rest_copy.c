#include "jobmanager/rest/rest_copy.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_rank.h"
#include "common/plan/table_health.h"

enum { BLOCK_BYTES = 256 << 10 };

static const char *copy_text(struct weir_arena *arena, const char *text)
{
    return text == NULL ? NULL : weir_arena_strdup(arena, text);
}

static struct weir_tm_view copy_tm(struct weir_arena *arena, const struct weir_tm_view *tm)
{
    struct weir_tm_view copy = *tm;
    copy.id = copy_text(arena, tm->id);
    copy.rpc_address = copy_text(arena, tm->rpc_address);
    copy.data_address = copy_text(arena, tm->data_address);
    copy.version = copy_text(arena, tm->version);
    return copy;
}

struct weir_rest_copy *weir_rest_copy_create(struct weir_jm *jm)
{
    struct weir_rest_copy *copy = weir_calloc(1, sizeof(*copy));
    uint32_t ntms = weir_jm_tm_count(jm);
    copy->arena = weir_arena_create(BLOCK_BYTES);
    struct weir_tm_view *tms = weir_arena_alloc(copy->arena, ntms * sizeof(*tms));
    for (uint32_t i = 0; i < ntms; i++) {
        struct weir_tm_view tm;
        weir_jm_tm_view(jm, i, &tm);
        tms[i] = copy_tm(copy->arena, &tm);
    }
    copy->cluster = (struct weir_rest_cluster){.tms = tms, .ntms = ntms};
    copy->world = (struct weir_rest_world){.now_ms = weir_clock_wall_ms(weir_jm_clock(jm)), .tms = tms, .ntms = ntms};
    return copy;
}

void weir_rest_copy_destroy(struct weir_rest_copy *copy)
{
    if (copy != NULL) {
        weir_arena_destroy(copy->arena);
        weir_free(copy);
    }
}

/* The job's line in an earlier copy, looked for from *at on; NULL: it has none. Jobs keep their order, so behind one that is new all are. */
static const struct weir_rest_job_line *find_line(const struct weir_rest_copy *earlier, uint32_t *at, const char *id)
{
    uint32_t count = earlier == NULL ? 0 : earlier->nlines;
    for (uint32_t i = *at; i < count; i++) {
        if (strcmp(earlier->lines[i].id, id) == 0) {
            *at = i + 1;
            return &earlier->lines[i];
        }
    }
    *at = count;
    return NULL;
}

bool weir_rest_copy_add_lines(struct weir_rest_copy *copy, struct weir_jm *jm, const struct weir_rest_copy *earlier)
{
    weir_assert(copy->lines == NULL);
    uint32_t at = 0;
    uint32_t looks = 0;
    copy->nlines = weir_jm_job_count(jm);
    copy->lines = weir_arena_alloc(copy->arena, copy->nlines * sizeof(*copy->lines));
    for (uint32_t i = 0; i < copy->nlines; i++) {
        struct weir_rest_job_line *line = &copy->lines[i];
        const struct weir_rest_job_line *known = find_line(earlier, &at, weir_jm_job_id(jm, i));
        bool unknown = !weir_jm_job_live(jm, i) && (known == NULL || known->name == NULL);
        looks += unknown;
        if (known != NULL && known->final) {
            *line = *known;
        } else if (unknown && looks > WEIR_REST_LOOKS_MAX) {
            *line = (struct weir_rest_job_line){.id = weir_jm_job_id(jm, i)};
        } else {
            struct weir_job_view job;
            weir_jm_job_view(jm, i, &job);
            *line = weir_rest_job_line(&job);
        }
        line->id = copy_text(copy->arena, line->id);
        line->name = copy_text(copy->arena, line->name);
    }
    return looks <= WEIR_REST_LOOKS_MAX;
}

static void *copy_array(struct weir_arena *arena, const void *items, size_t bytes)
{
    void *copy = weir_arena_alloc(arena, bytes);
    if (bytes > 0) {
        memcpy(copy, items, bytes);
    }
    return copy;
}

/* What documents say of an operator: its name, when it emits, and the topic that it reads. */
static struct weir_opspec copy_op(struct weir_arena *arena, const struct weir_opspec *op)
{
    struct weir_opspec copy = {.tag = op->tag, .name = copy_text(arena, op->name)};
    if (op->tag == WEIR_OP_WINDOW_AGG) {
        copy.u.agg.window = op->u.agg.window;
    } else if (op->tag == WEIR_OP_JOIN) {
        struct weir_join_spec join = {.final = ((const struct weir_join_spec *)op->u.own)->final};
        copy.u.own = copy_array(arena, &join, sizeof(join));
    } else if (op->tag == WEIR_OP_RANK) {
        struct weir_rank_spec rank = {.emit = ((const struct weir_rank_spec *)op->u.own)->emit};
        copy.u.own = copy_array(arena, &rank, sizeof(rank));
    } else if (op->tag == WEIR_OP_SOURCE) {
        struct weir_option options[] = {{.key = "topic"}, {.key = "topic-pattern"}, {.key = "scan.watermark.idle-timeout"}};
        struct weir_table_spec table = {.noptions = sizeof(options) / sizeof(options[0])};
        for (uint32_t i = 0; i < table.noptions; i++) {
            options[i].value = copy_text(arena, weir_table_option(op->u.io.table, options[i].key));
        }
        table.options = copy_array(arena, options, sizeof(options));
        copy.u.io.table = copy_array(arena, &table, sizeof(table));
    }
    return copy;
}

static struct weir_vertex copy_vertex(struct weir_arena *arena, const struct weir_vertex *vertex)
{
    struct weir_opspec *specs = weir_arena_zalloc(arena, vertex->nops * sizeof(*specs));
    const struct weir_opspec **ops = weir_arena_alloc(arena, vertex->nops * sizeof(*ops));
    for (uint32_t i = 0; i < vertex->nops; i++) {
        specs[i] = copy_op(arena, vertex->ops[i]);
        ops[i] = &specs[i];
    }
    return (struct weir_vertex){.id = copy_text(arena, vertex->id),
                                .name = copy_text(arena, vertex->name),
                                .parallelism = vertex->parallelism,
                                .max_parallelism = vertex->max_parallelism,
                                .ops = ops,
                                .nops = vertex->nops,
                                .inputs = copy_array(arena, vertex->inputs, vertex->ninputs * sizeof(*vertex->inputs)),
                                .ninputs = vertex->ninputs};
}

/* What documents say of a graph: vertices, their operators, and edges. */
static const struct weir_jobgraph *copy_graph(struct weir_arena *arena, const struct weir_jobgraph *graph)
{
    struct weir_vertex *vertices = weir_arena_alloc(arena, graph->nvertices * sizeof(*vertices));
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        vertices[v] = copy_vertex(arena, &graph->vertices[v]);
    }
    struct weir_jobgraph *copy = weir_arena_alloc(arena, sizeof(*copy));
    *copy = (struct weir_jobgraph){.vertices = vertices,
                                   .nvertices = graph->nvertices,
                                   .edges = copy_array(arena, graph->edges, graph->nedges * sizeof(*graph->edges)),
                                   .nedges = graph->nedges,
                                   .bounded = graph->bounded};
    copy->settings.idle_timeout_ms = graph->settings.idle_timeout_ms;
    copy->settings.max_parallelism = graph->settings.max_parallelism;
    return copy;
}

static struct weir_job_view copy_job(struct weir_arena *arena, const struct weir_job_view *job)
{
    struct weir_task_view *tasks = weir_arena_alloc(arena, job->ntasks * sizeof(*tasks));
    for (uint32_t i = 0; i < job->ntasks; i++) {
        tasks[i] = job->tasks[i];
        bool again = i > 0 && tasks[i].tm_id != NULL && tasks[i].tm_id == job->tasks[i - 1].tm_id;
        tasks[i].tm_id = again ? tasks[i - 1].tm_id : copy_text(arena, tasks[i].tm_id);
    }
    struct weir_job_view copy = *job;
    copy.id = copy_text(arena, job->id);
    copy.name = copy_text(arena, job->name);
    copy.graph = job->graph == NULL ? NULL : copy_graph(arena, job->graph);
    copy.tasks = tasks;
    copy.waiting_for = copy_text(arena, job->waiting_for);
    copy.undrained = copy_text(arena, job->undrained);
    copy.health = copy_array(arena, job->health, job->nhealth * sizeof(*job->health));
    copy.failures = NULL;
    copy.nfailures = 0;
    copy.checkpoints = NULL;
    return copy;
}

void weir_rest_copy_add_live_jobs(struct weir_rest_copy *copy, struct weir_jm *jm)
{
    weir_assert(copy->cluster.jobs == NULL);
    uint32_t count = weir_jm_job_count(jm);
    uint32_t nlive = 0;
    for (uint32_t i = 0; i < count; i++) {
        nlive += weir_jm_job_live(jm, i);
    }
    struct weir_job_view *jobs = weir_arena_alloc(copy->arena, nlive * sizeof(*jobs));
    for (uint32_t i = 0; i < count; i++) {
        if (weir_jm_job_live(jm, i)) {
            struct weir_job_view job;
            weir_jm_job_view(jm, i, &job);
            jobs[copy->cluster.njobs++] = copy_job(copy->arena, &job);
        }
    }
    copy->cluster.jobs = jobs;
}

void weir_rest_copy_add_job(struct weir_rest_copy *copy, const struct weir_job_view *job)
{
    weir_assert(copy->cluster.jobs == NULL);
    struct weir_job_view *jobs = weir_arena_alloc(copy->arena, sizeof(*jobs));
    jobs[0] = copy_job(copy->arena, job);
    copy->cluster.jobs = jobs;
    copy->cluster.njobs = 1;
}
