/*
 * Some releases replace a job that people still think of as the same one: those of a database's copy, and
 * a rescaling that needs a new plan. The new job takes over the old one's warnings, since its rows stay.
 */
#include "common/catalog/catalog_hooks.h"
#include "common/plan/job_warnings.h"
#include "jobmanager/daemon/jm_internal.h"
#include "jobmanager/daemon/services/jm_releases.h"
#include "jobmanager/sql/database_copy.h"

static bool is_rescaling(const struct weir_meta_line *line, const struct weir_ha_release *release)
{
    for (size_t i = 0; i < line->count; i++) {
        const struct weir_ha_release *old = &line->items[i].record;
        if (strcmp(old->job_id, release->old_job_id) == 0) {
            return old->parallelism != release->parallelism && strcmp(old->text, release->text) == 0;
        }
    }
    return false;
}

/* A copy keeps what its tasks have said of a table, unless it has left that table. The leader finds its own troubles anew. */
static bool holds_in_copy(const char *warning, const struct weir_jobgraph *old, const struct weir_jobgraph *graph, struct weir_arena *arena)
{
    static const char prefix[] = "table ";
    const char *colon = strstr(warning, ": ");
    if (strncmp(warning, prefix, strlen(prefix)) != 0 || colon == NULL || strstr(warning, WEIR_FOLLOWS_PASSING) != NULL) {
        return false;
    }
    const char *table = weir_arena_strndup(arena, warning + strlen(prefix), (size_t)(colon - warning) - strlen(prefix));
    return !weir_database_copy_writes(old, table) || weir_database_copy_writes(graph, table);
}

void weir__jm_old_warnings_inherit(struct weir_jm *jm, struct weir_slice job_id)
{
    struct weir_job_view job, old;
    if (!weir_jm_job_find(jm, job_id, &job) || job.graph == NULL || job.graph->settings.start.dir == NULL) {
        return;
    }
    const struct weir_meta_line *line = weir_jm_releases_line(jm, job.id);
    const struct weir_ha_release *release = NULL;
    for (size_t i = 0; line != NULL && i < line->count; i++) {
        release = weir_slice_eq_str(job_id, line->items[i].record.job_id) ? &line->items[i].record : release;
    }
    bool is_copy = weir_database_copy_shape(job.graph) != NULL;
    if (release == NULL || release->old_job_id[0] == '\0' || !(is_copy || is_rescaling(line, release)) ||
        !weir_jm_job_find(jm, weir_slice_str(release->old_job_id), &old) || old.graph == NULL) {
        return;
    }
    struct weir_arena *arena = weir_arena_create(0);
    const char *kept[WEIR_WARNINGS_OF_JOB_MAX]; /* copies, since adding a warning moves the others */
    uint32_t count = 0;
    for (uint32_t i = 0; i < old.nwarnings; i++) {
        if (!is_copy || holds_in_copy(old.warnings[i].text, old.graph, job.graph, arena)) {
            kept[count++] = weir_arena_strdup(arena, old.warnings[i].text);
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        weir__jm_health_add_warning(jm, release->job_id, kept[i]);
    }
    weir_arena_destroy(arena);
}
