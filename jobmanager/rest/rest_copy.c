#include "jobmanager/rest/rest_copy.h"

#include "common/base/arena.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/plan/job_warnings.h"
#include "common/plan/table_health.h"
#include "common/plan/table_status.h"

enum { BLOCK_BYTES = 256 << 10 };

struct weir_rest_held_graph {
    struct weir_jobgraph *original;
    struct weir_jobgraph copy;
    struct weir_rest_held_graph *next;
};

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

static void *copy_array(struct weir_arena *arena, const void *items, size_t bytes)
{
    void *copy = weir_arena_alloc(arena, bytes);
    if (bytes > 0) {
        memcpy(copy, items, bytes);
    }
    return copy;
}

/* Rescaling changes the vertices of a graph, so they are copied. All the rest never changes, and is
 * kept alive by a reference. */
static const struct weir_jobgraph *copy_graph(struct weir_rest_copy *copy, const struct weir_jobgraph *graph)
{
    struct weir_rest_held_graph *held = weir_arena_alloc(copy->arena, sizeof(*held));
    *held = (struct weir_rest_held_graph){.original = weir_jobgraph_ref(graph), .next = copy->graphs};
    copy->graphs = held;
    held->copy = (struct weir_jobgraph){.name = graph->name,
                                        .bounded = graph->bounded,
                                        .settings = graph->settings,
                                        .vertices = copy_array(copy->arena, graph->vertices, graph->nvertices * sizeof(*graph->vertices)),
                                        .nvertices = graph->nvertices,
                                        .edges = graph->edges,
                                        .nedges = graph->nedges,
                                        .user_calls = graph->user_calls,
                                        .nuser_calls = graph->nuser_calls};
    return &held->copy;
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
    copy->world = (struct weir_rest_world){.now_ms = weir_clock_wall_ms(weir_jm_clock(jm)), .tms = tms, .ntms = ntms};
    copy->cluster = (struct weir_rest_cluster){.tms = tms, .ntms = ntms, .now_ms = copy->world.now_ms};
    return copy;
}

void weir_rest_copy_destroy(struct weir_rest_copy *copy)
{
    if (copy != NULL) {
        for (struct weir_rest_held_graph *held = copy->graphs; held != NULL; held = held->next) {
            weir_jobgraph_destroy(held->original);
        }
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

/* A final line has no busiest vertex, so it needs no graph when a later copy takes it over. */
static struct weir_rest_job_line line_of(struct weir_rest_copy *copy, const struct weir_job_view *job)
{
    struct weir_rest_job_line line = weir_rest_job_line(job, copy->world.now_ms);
    if (line.gist.busiest != NULL) {
        line.gist.busiest = copy_graph(copy, job->graph)->vertices + (line.gist.busiest - job->graph->vertices);
    }
    return line;
}

static void copy_line_texts(struct weir_arena *arena, struct weir_rest_job_line *line)
{
    line->id = copy_text(arena, line->id);
    line->name = copy_text(arena, line->name);
    line->gist.headline = copy_text(arena, line->gist.headline);
}

static uint32_t count_live_jobs(const struct weir_jm *jm)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < weir_jm_job_count(jm); i++) {
        count += weir_jm_job_live(jm, i);
    }
    return count;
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
            *line = line_of(copy, &job);
        }
        copy_line_texts(copy->arena, line);
    }
    return looks <= WEIR_REST_LOOKS_MAX;
}

void weir_rest_copy_add_live_lines(struct weir_rest_copy *copy, struct weir_jm *jm)
{
    weir_assert(copy->lines == NULL);
    copy->lines = weir_arena_alloc(copy->arena, count_live_jobs(jm) * sizeof(*copy->lines));
    for (uint32_t i = 0; i < weir_jm_job_count(jm); i++) {
        if (weir_jm_job_live(jm, i)) {
            struct weir_job_view job;
            weir_jm_job_view(jm, i, &job);
            copy->lines[copy->nlines] = line_of(copy, &job);
            copy_line_texts(copy->arena, &copy->lines[copy->nlines++]);
        }
    }
}

static const struct weir_task_sample *copy_sample(struct weir_arena *arena, const struct weir_task_sample *sample)
{
    struct weir_task_sample *copy = copy_array(arena, sample, sizeof(*sample));
    copy->splits = copy_array(arena, sample->splits, sample->nsplits * sizeof(*sample->splits));
    copy->functions = copy_array(arena, sample->functions, sample->nfunctions * sizeof(*sample->functions));
    return copy;
}

static const struct weir_ckpts_view *copy_checkpoints(struct weir_arena *arena, const struct weir_ckpts_view *ckpts)
{
    struct weir_ckpts_view copy = {.restored = ckpts->restored, .total = ckpts->total, .completed = ckpts->completed, .failed = ckpts->failed};
    if (ckpts->latest_completed != NULL) {
        struct weir_ckpt_view latest = *ckpts->latest_completed;
        latest.path = copy_text(arena, latest.path);
        copy.latest_completed = copy_array(arena, &latest, sizeof(latest));
    }
    if (ckpts->nhistory > 0 && ckpts->history[ckpts->nhistory - 1].status == WEIR_CKPT_IN_PROGRESS) { /* which has no texts */
        copy.history = copy_array(arena, &ckpts->history[ckpts->nhistory - 1], sizeof(*ckpts->history));
        copy.nhistory = 1;
    }
    return copy_array(arena, &copy, sizeof(copy));
}

static struct weir_job_view copy_job(struct weir_rest_copy *whole, const struct weir_job_view *job)
{
    struct weir_arena *arena = whole->arena;
    struct weir_task_view *tasks = weir_arena_alloc(arena, job->ntasks * sizeof(*tasks));
    for (uint32_t i = 0; i < job->ntasks; i++) {
        tasks[i] = job->tasks[i];
        bool again = i > 0 && tasks[i].tm_id != NULL && tasks[i].tm_id == job->tasks[i - 1].tm_id;
        tasks[i].tm_id = again ? tasks[i - 1].tm_id : copy_text(arena, tasks[i].tm_id);
        tasks[i].sample = tasks[i].sample == NULL ? NULL : copy_sample(arena, tasks[i].sample);
    }
    struct weir_job_view copy = *job;
    copy.id = copy_text(arena, job->id);
    copy.name = copy_text(arena, job->name);
    copy.graph = job->graph == NULL ? NULL : copy_graph(whole, job->graph);
    copy.tasks = tasks;
    copy.waiting_for = copy_text(arena, job->waiting_for);
    copy.relocation_text = copy_text(arena, job->relocation_text);
    copy.undrained = copy_text(arena, job->undrained);
    copy.health = copy_array(arena, job->health, job->nhealth * sizeof(*job->health));
    copy.warnings = copy_array(arena, job->warnings, job->nwarnings * sizeof(*job->warnings));
    copy.tables = copy_array(arena, job->tables, job->ntables * sizeof(*job->tables));
    copy.nfailures = job->graph != NULL && job->graph->nuser_calls > 0 ? job->nfailures : 0; /* only the metrics of functions read them */
    struct weir_failure_view *failures = weir_arena_alloc(arena, copy.nfailures * sizeof(*failures));
    for (uint32_t i = 0; i < copy.nfailures; i++) {
        failures[i] = (struct weir_failure_view){.at_ms = job->failures[i].at_ms, .text = copy_text(arena, job->failures[i].text), .then = "",
                                                 .detail = job->failures[i].detail};
    }
    copy.failures = copy.nfailures > 0 ? failures : NULL;
    copy.checkpoints = job->checkpoints == NULL ? NULL : copy_checkpoints(arena, job->checkpoints);
    copy.headline = copy_text(arena, job->headline);
    return copy;
}

void weir_rest_copy_add_live_jobs(struct weir_rest_copy *copy, struct weir_jm *jm)
{
    weir_assert(copy->cluster.jobs == NULL);
    uint32_t count = weir_jm_job_count(jm);
    struct weir_job_view *jobs = weir_arena_alloc(copy->arena, count_live_jobs(jm) * sizeof(*jobs));
    for (uint32_t i = 0; i < count; i++) {
        if (weir_jm_job_live(jm, i)) {
            struct weir_job_view job;
            weir_jm_job_view(jm, i, &job);
            jobs[copy->cluster.njobs++] = copy_job(copy, &job);
        }
    }
    copy->cluster.jobs = jobs;
}

void weir_rest_copy_add_job(struct weir_rest_copy *copy, const struct weir_job_view *job)
{
    weir_assert(copy->cluster.jobs == NULL);
    struct weir_job_view *jobs = weir_arena_alloc(copy->arena, sizeof(*jobs));
    jobs[0] = copy_job(copy, job);
    copy->cluster.jobs = jobs;
    copy->cluster.njobs = 1;
}
