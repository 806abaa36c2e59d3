#include "jobmanager/script/view_mark.h"

#include "common/plan/view_table.h"
#include "jobmanager/daemon/services/jm_releases.h"
#include "jobmanager/release/release_plan.h"
#include "jobmanager/view/rebuild.h"

static const char mark[] = WEIR_MARK_VIEW ".job";

void weir_view_mark_set(struct weir_jobgraph *graph, const char *job_id)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_opspec *last = graph->vertices[v].ops[graph->vertices[v].nops - 1];
        if (last->tag == WEIR_OP_SINK) {
            weir_graph_set_option(graph, last, mark, weir_arena_strdup(graph->arena, job_id));
        }
    }
}

static bool is_marked(const struct weir_jobgraph *graph, const char *job_id)
{
    const struct weir_table_spec *view = weir_view_of_job(graph, NULL);
    const char *marked = view != NULL ? weir_table_option(view, mark) : NULL;
    return marked != NULL && strcmp(marked, job_id) == 0;
}

static bool computes_same_rows(const struct weir_jm *jm, const struct weir_jobgraph *earlier, const struct weir_jobgraph *graph)
{
    return weir_rebuild_is_needless(earlier, graph) && weir_jm_releases_keep_values(jm, earlier, graph);
}

/* The job whose state a release has started from. A stale savepoint belongs to an earlier release's job. */
static const char *state_owner(const struct weir_meta_line *line, const struct weir_ha_release *release)
{
    for (size_t i = 0; release->start_dir[0] != '\0' && i < line->count; i++) {
        const struct weir_ha_release *earlier = &line->items[i].record;
        if (strcmp(earlier->stop_dir, release->start_dir) == 0 || strcmp(earlier->start_dir, release->start_dir) == 0) {
            return earlier->old_job_id;
        }
    }
    return release->old_job_id;
}

/* The restore of a cluster sets no mark, and neither did a release before 0.15.0. */
static bool continues_marked_job(struct weir_jm *jm, const struct weir_job_view *job)
{
    const struct weir_meta_line *line = weir_jm_releases_line(jm, job->id);
    const char *wanted = job->id;
    for (size_t i = line != NULL ? line->count : 0; i-- > 0;) {
        const struct weir_ha_release *release = &line->items[i].record;
        struct weir_jobgraph *earlier = NULL;
        struct weir_error ignored;
        if (strcmp(release->job_id, wanted) != 0) {
            continue;
        }
        if (release->graph.len == 0 || weir_release_plan_decode(release->graph, &earlier, &ignored) != WEIR_OK) {
            return false;
        }
        bool is_same_query = computes_same_rows(jm, earlier, job->graph), has_mark = is_marked(earlier, wanted);
        weir_jobgraph_destroy(earlier);
        if (!is_same_query || has_mark) {
            return is_same_query;
        }
        wanted = state_owner(line, release);
    }
    return false;
}

bool weir_view_mark_carries_over(struct weir_jm *jm, const struct weir_job_view *job, const struct weir_jobgraph *graph)
{
    return computes_same_rows(jm, job->graph, graph) && (is_marked(job->graph, job->id) || continues_marked_job(jm, job));
}
