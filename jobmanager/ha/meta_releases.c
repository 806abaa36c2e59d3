#include "jobmanager/ha/meta_releases.h"

#include "common/base/assert.h"
#include "common/base/hmap.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

#include <stdio.h>

enum { ARENA_BLOCK_BYTES = 256 }; /* small, since thousands of ended jobs keep their texts */

/* --- looking ----------------------------------------------------------------------------------- */

static struct weir_meta_line *find_line(const struct weir_meta_releases *releases, const char *job_id)
{
    return releases->by_job == NULL || job_id == NULL ? NULL : weir_hmap_get(releases->by_job, weir_slice_str(job_id));
}

static struct weir_meta_release *find_release(const struct weir_meta_releases *releases, const char *job_id)
{
    const struct weir_meta_line *line = find_line(releases, job_id);
    for (size_t i = 0; line != NULL && i < line->count; i++) {
        if (strcmp(line->items[i].record.job_id, job_id) == 0) {
            return &line->items[i];
        }
    }
    return NULL;
}

/* The line's count if no release has started, as in the middle of a snapshot. */
static size_t current_at(const struct weir_meta_line *line)
{
    for (size_t i = line->count; i-- > 0;) {
        if (line->items[i].record.status == WEIR_RELEASE_STARTED) {
            return i;
        }
    }
    return line->count;
}

const struct weir_meta_line *weir_meta_releases_line(const struct weir_meta_releases *releases, const char *job_id)
{
    return find_line(releases, job_id);
}

const struct weir_ha_release *weir_meta_releases_of_job(const struct weir_meta_releases *releases, const char *job_id)
{
    const struct weir_meta_release *release = find_release(releases, job_id);
    return release == NULL ? NULL : &release->record;
}

const struct weir_ha_release *weir_meta_line_numbered(const struct weir_meta_line *line, uint32_t number)
{
    for (size_t i = 0; i < line->count; i++) {
        if (line->items[i].record.number == number) {
            return &line->items[i].record;
        }
    }
    return NULL;
}

const struct weir_ha_release *weir_meta_line_current(const struct weir_meta_line *line)
{
    size_t at = current_at(line);
    return &line->items[at < line->count ? at : 0].record; /* only a damaged snapshot has none */
}

const struct weir_ha_release *weir_meta_line_newest(const struct weir_meta_line *line)
{
    return &line->items[line->count - 1].record;
}

const char *weir_meta_line_project(const struct weir_meta_line *line, const char *job_id)
{
    return line != NULL && line->project[0] != '\0' && strcmp(weir_meta_line_current(line)->job_id, job_id) == 0 ? line->project : NULL;
}

/* --- adding and removing ----------------------------------------------------------------------- */

static size_t bytes_of(const struct weir_ha_release *record)
{
    return strlen(record->text) + strlen(record->explain) + record->graph.len + record->definitions.len;
}

static void unlist(struct weir_meta_line **lines, size_t *count, const struct weir_meta_line *line)
{
    size_t at = 0;
    while (at < *count && lines[at] != line) {
        at++;
    }
    if (at < *count) {
        --*count;
        memmove(lines + at, lines + at + 1, (*count - at) * sizeof(*lines));
    }
}

static struct weir_meta_line *add_line(struct weir_meta_releases *releases)
{
    if (releases->by_job == NULL) {
        releases->by_job = weir_hmap_create(0);
    }
    releases->lines = weir_vec_grow(releases->lines, &releases->lines_cap, sizeof(*releases->lines), releases->nlines + 1);
    return releases->lines[releases->nlines++] = weir_calloc(1, sizeof(struct weir_meta_line));
}

static void add_release(struct weir_meta_releases *releases, struct weir_meta_line *line, const struct weir_ha_release *record,
                        bool has_job)
{
    struct weir_meta_release release = {.arena = weir_arena_create(ARENA_BLOCK_BYTES), .has_job = has_job};
    release.record = weir_release_record_copy(record, release.arena);
    line->items = weir_vec_grow_exact(line->items, &line->cap, sizeof(release), line->count + 1);
    line->items[line->count++] = release;
    void *replaced = weir_hmap_put(releases->by_job, weir_slice_str(record->job_id), line);
    weir_assert(replaced == NULL);
    releases->count++;
    releases->bytes += bytes_of(&release.record);
    if (record->status == WEIR_RELEASE_OPEN) {
        releases->open = weir_vec_grow(releases->open, &releases->open_cap, sizeof(*releases->open), releases->nopen + 1);
        releases->open[releases->nopen++] = line;
    }
}

static void remove_release(struct weir_meta_releases *releases, struct weir_meta_line *line, size_t at)
{
    weir_assert(at < line->count);
    struct weir_meta_release *release = &line->items[at];
    void *removed = weir_hmap_remove(releases->by_job, weir_slice_str(release->record.job_id));
    weir_assert(removed == line);
    releases->count--;
    releases->bytes -= bytes_of(&release->record);
    weir_arena_destroy(release->arena);
    line->count--;
    memmove(release, release + 1, (line->count - at) * sizeof(*release));
}

static void line_destroy(struct weir_meta_releases *releases, struct weir_meta_line *line)
{
    while (line->count > 0) {
        remove_release(releases, line, line->count - 1);
    }
    weir_free(line->items);
    weir_free(line);
}

const struct weir_meta_pruned *weir_meta_releases_pruned(const struct weir_meta_releases *releases, const char *name)
{
    for (size_t i = 0; i < releases->npruned; i++) {
        if (strcmp(releases->pruned[i].name, name) == 0) {
            return &releases->pruned[i];
        }
    }
    return NULL;
}

static void forget_pruned(struct weir_meta_releases *releases, size_t at)
{
    weir_assert(at < releases->npruned);
    weir_free(releases->pruned[at].name);
    weir_free(releases->pruned[at].savepoint);
    releases->npruned--;
    memmove(releases->pruned + at, releases->pruned + at + 1, (releases->npruned - at) * sizeof(*releases->pruned));
}

/* (RELEASE-6) An ASSIGN with a name replaces what is known of that name by its stop_dir, or by nothing. */
static void note_pruned(struct weir_meta_releases *releases, const struct weir_ha_release *record)
{
    const struct weir_meta_pruned *known = record->name != NULL ? weir_meta_releases_pruned(releases, record->name) : NULL;
    if (known != NULL) {
        forget_pruned(releases, (size_t)(known - releases->pruned));
    }
    if (record->name == NULL || record->stop_dir == NULL || record->stop_dir[0] == '\0') {
        return;
    }
    if (releases->npruned == WEIR_META_PRUNED_MAX) {
        forget_pruned(releases, 0);
    }
    releases->pruned = weir_vec_grow(releases->pruned, &releases->pruned_cap, sizeof(*releases->pruned), releases->npruned + 1);
    releases->pruned[releases->npruned++] = (struct weir_meta_pruned){weir_strdup(record->name), weir_strdup(record->stop_dir)};
}

void weir_meta_releases_fini(struct weir_meta_releases *releases)
{
    while (releases->npruned > 0) {
        forget_pruned(releases, releases->npruned - 1);
    }
    weir_free(releases->pruned);
    for (size_t i = 0; i < releases->nlines; i++) {
        line_destroy(releases, releases->lines[i]);
    }
    weir_free(releases->lines);
    weir_free(releases->open);
    weir_hmap_destroy(releases->by_job);
    *releases = (struct weir_meta_releases){0};
}

/* RELEASE-4 */
static void forget_oldest(struct weir_meta_releases *releases, struct weir_meta_line *line)
{
    while (line->count > WEIR_META_RELEASES_MAX || (line->count > 2 && releases->bytes > WEIR_META_RELEASES_BYTES_MAX)) {
        remove_release(releases, line, current_at(line) == 0 ? 1 : 0);
    }
}

/* RELEASE-4 */
static void forget_if_unused(struct weir_meta_releases *releases, struct weir_meta_line *line)
{
    for (size_t i = 0; i < line->count; i++) {
        if (line->items[i].has_job || line->items[i].record.status == WEIR_RELEASE_OPEN) {
            return;
        }
    }
    unlist(releases->lines, &releases->nlines, line);
    line_destroy(releases, line);
}

/* --- records ----------------------------------------------------------------------------------- */

static bool is_new_job(const struct weir_meta_releases *releases, const char *job_id)
{
    return job_id != NULL && job_id[0] != '\0' && find_line(releases, job_id) == NULL;
}

static bool is_reserved(const struct weir_meta_releases *releases, const char *name)
{
    for (size_t i = 0; i < releases->nopen; i++) {
        if (strcmp(weir_meta_line_newest(releases->open[i])->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool add_first(struct weir_meta_releases *releases, const struct weir_ha_release *record, bool has_job)
{
    if (!has_job || record->number != 1 || !is_new_job(releases, record->job_id) || releases->bytes > WEIR_META_RELEASES_BYTES_MAX) {
        return false;
    }
    add_release(releases, add_line(releases), record, true);
    return true;
}

/* RELEASE-1. A job without a line counts as release 1. */
static bool follows(const struct weir_meta_line *line, const struct weir_ha_release *record)
{
    return line == NULL ? record->number == 2
                        : record->number == weir_meta_line_newest(line)->number + 1 &&
                              strcmp(weir_meta_line_current(line)->job_id, record->old_job_id) == 0;
}

static bool add_open(struct weir_meta_releases *releases, const struct weir_ha_release *record, const struct weir_meta_release_jobs *jobs)
{
    struct weir_meta_line *line = find_line(releases, record->old_job_id);
    if (jobs->old_name == NULL || record->name == NULL || strcmp(jobs->old_name, record->name) != 0 || jobs->has_job ||
        jobs->name_is_taken || is_reserved(releases, record->name) || !is_new_job(releases, record->job_id) || !follows(line, record)) {
        return false;
    }
    if (line == NULL) {
        const struct weir_ha_release first = {
            .number = 1, .status = WEIR_RELEASE_STARTED, .name = record->name, .job_id = record->old_job_id, .at_ms = jobs->old_submitted_ms};
        line = add_line(releases);
        add_release(releases, line, &first, true);
    }
    struct weir_meta_release *old = find_release(releases, record->old_job_id);
    if (old->record.graph.len == 0) { /* the way back must outlast the old job */
        old->record.graph = weir_arena_slice(old->arena, jobs->old_graph);
        releases->bytes += jobs->old_graph.len;
    }
    add_release(releases, line, record, false);
    forget_oldest(releases, line);
    return true;
}

static bool fail_open(struct weir_meta_releases *releases, const struct weir_ha_release *record)
{
    struct weir_meta_release *release = find_release(releases, record->job_id);
    if (release == NULL || release->record.status != WEIR_RELEASE_OPEN) {
        return false;
    }
    struct weir_meta_line *line = find_line(releases, record->job_id);
    release->record.status = WEIR_RELEASE_FAILED;
    release->record.failure = weir_arena_strdup(release->arena, record->failure);
    release->record.failure_cause = record->failure_cause;
    unlist(releases->open, &releases->nopen, line);
    forget_if_unused(releases, line);
    return true;
}

/* RELEASE-5 */
static bool assign(struct weir_meta_releases *releases, const struct weir_ha_release *record)
{
    struct weir_meta_line *line = find_line(releases, record->job_id);
    if (line == NULL || record->project == NULL || strcmp(line->project, record->project) == 0) {
        return false;
    }
    (void)snprintf(line->project, sizeof(line->project), "%s", record->project);
    return true;
}

bool weir_meta_releases_apply(struct weir_meta_releases *releases, const struct weir_ha_release *record,
                              const struct weir_meta_release_jobs *jobs)
{
    switch (record->status) {
    case WEIR_RELEASE_STARTED:
        return add_first(releases, record, jobs->has_job);
    case WEIR_RELEASE_OPEN:
        return add_open(releases, record, jobs);
    case WEIR_RELEASE_FAILED:
        return fail_open(releases, record);
    case WEIR_RELEASE_ASSIGN:
        if (!assign(releases, record)) {
            return false;
        }
        note_pruned(releases, record);
        return true;
    }
    return false;
}

bool weir_meta_releases_admit_job(struct weir_meta_releases *releases, const char *job_id, const char *name)
{
    struct weir_meta_release *release = find_release(releases, job_id);
    if (release == NULL) {
        return !is_reserved(releases, name); /* RELEASE-3 */
    }
    if (release->record.status != WEIR_RELEASE_OPEN || strcmp(release->record.name, name) != 0) {
        return false; /* RELEASE-2 */
    }
    release->record.status = WEIR_RELEASE_STARTED;
    release->has_job = true;
    unlist(releases->open, &releases->nopen, find_line(releases, job_id));
    return true;
}

void weir_meta_releases_forget_job(struct weir_meta_releases *releases, const char *job_id)
{
    struct weir_meta_release *release = find_release(releases, job_id);
    if (release != NULL) {
        release->has_job = false;
        forget_if_unused(releases, find_line(releases, job_id));
    }
}

/* --- snapshots --------------------------------------------------------------------------------- */

void weir_meta_releases_snapshot(const struct weir_meta_releases *releases, uint64_t epoch, struct weir_ha_record *records,
                                 uint32_t *count)
{
    for (size_t i = 0; i < releases->nlines; i++) {
        for (size_t k = 0; k < releases->lines[i]->count; k++) {
            struct weir_ha_record *to = &records[(*count)++];
            *to = (struct weir_ha_record){
                .kind = WEIR_HA_RELEASE, .epoch = epoch, .job_id = "", .u.release = releases->lines[i]->items[k].record};
            to->u.release.begins_line = k == 0;
            to->u.release.project = k == 0 ? releases->lines[i]->project : "";
        }
    }
    for (size_t i = 0; i < releases->npruned; i++) {
        const struct weir_ha_release pruned = {
            .status = WEIR_RELEASE_ASSIGN, .name = releases->pruned[i].name, .stop_dir = releases->pruned[i].savepoint};
        records[(*count)++] = (struct weir_ha_record){.kind = WEIR_HA_RELEASE, .epoch = epoch, .job_id = "", .u.release = pruned};
    }
}

bool weir_meta_releases_restore(struct weir_meta_releases *releases, const struct weir_ha_release *record, bool has_job)
{
    if (record->status == WEIR_RELEASE_ASSIGN) {
        note_pruned(releases, record);
        return true;
    }
    struct weir_meta_line *line = record->begins_line || releases->nlines == 0 ? NULL : releases->lines[releases->nlines - 1];
    bool fits = record->begins_line || (line != NULL && weir_meta_line_newest(line)->status != WEIR_RELEASE_OPEN &&
                                        weir_meta_line_newest(line)->number < record->number);
    if (!fits || (uint32_t)record->status > WEIR_RELEASE_FAILED || !is_new_job(releases, record->job_id)) {
        return false;
    }
    add_release(releases, line != NULL ? line : add_line(releases), record, has_job);
    if (record->begins_line) {
        (void)assign(releases, record);
    }
    return true;
}

bool weir_meta_releases_have_replaced(const struct weir_meta_releases *releases, const char *job_id)
{
    const struct weir_meta_line *line = weir_meta_releases_line(releases, job_id);
    return line != NULL && strcmp(weir_meta_line_current(line)->job_id, job_id) != 0 &&
           strcmp(weir_meta_line_newest(line)->job_id, job_id) != 0;
}
