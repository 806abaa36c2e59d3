#include "jobmanager/history/history.h"

#include "common/base/assert.h"
#include "common/base/hmap.h"
#include "common/base/mem.h"

#include <math.h>
#include <stdlib.h>

enum {
    SUBJECT_BYTES = sizeof(struct weir_history_subject) + 160, /* with its id and its entry in the map */
    SPARE_PARTS = 16, /* so much of the limit is freed beyond the need, so that freeing is rare */
};

struct weir_history *weir_history_create(int64_t interval_ms, size_t bytes_max)
{
    weir_assert(interval_ms > 0);
    struct weir_history *history = weir_malloc(sizeof(*history));
    *history = (struct weir_history){.interval_ms = interval_ms,
                                     .bytes_max = bytes_max,
                                     .subjects = weir_hmap_create(0),
                                     .newest_slot = -1,
                                     .events.is_sorted = true};
    return history;
}

/* --- subjects --- */

/* The caller frees it. */
static char *key_copy(enum weir_history_kind kind, const char *id)
{
    return weir_strfmt("%d%s", (int)kind, id);
}

static struct weir_history_subject *find(const struct weir_history *history, enum weir_history_kind kind, const char *id)
{
    char *key = key_copy(kind, id);
    struct weir_history_subject *subject = weir_hmap_get(history->subjects, weir_slice_str(key));
    weir_free(key);
    return subject;
}

static struct weir_history_subject *find_or_add(struct weir_history *history, enum weir_history_kind kind, const char *id)
{
    struct weir_history_subject *subject = find(history, kind, id);
    if (subject == NULL) {
        subject = weir_malloc(sizeof(*subject));
        *subject = (struct weir_history_subject){
            .kind = kind, .id = weir_strdup(id), .serial = ++history->serials, .sums.width = weir_history_width(kind)};
        char *key = key_copy(kind, id);
        (void)weir_hmap_put(history->subjects, weir_slice_str(key), subject);
        weir_free(key);
        history->bytes += SUBJECT_BYTES;
    }
    return subject;
}

static void resize(struct weir_history *history, struct weir_curve *curve, uint32_t cap)
{
    history->bytes = history->bytes - weir_curve_bytes(curve, curve->cap) + weir_curve_bytes(curve, cap);
    weir_curve_resize(curve, cap);
}

static size_t excerpt_bytes(const char *lines)
{
    return sizeof(struct weir_history_excerpt) + strlen(lines);
}

static void remove_excerpt(struct weir_history *history, struct weir_history_subject *subject, uint32_t at)
{
    history->bytes -= excerpt_bytes(subject->excerpts[at].lines);
    weir_free(subject->excerpts[at].lines);
    subject->nexcerpts--;
    memmove(&subject->excerpts[at], &subject->excerpts[at + 1], (subject->nexcerpts - at) * sizeof(*subject->excerpts));
}

static void remove_subject(struct weir_history *history, struct weir_history_subject *subject)
{
    char *key = key_copy(subject->kind, subject->id);
    (void)weir_hmap_remove(history->subjects, weir_slice_str(key));
    weir_free(key);
    resize(history, &subject->sums, 0);
    resize(history, &subject->vertices, 0);
    while (subject->nexcerpts > 0) {
        remove_excerpt(history, subject, subject->nexcerpts - 1);
    }
    history->bytes -= SUBJECT_BYTES;
    weir_free(subject->excerpts);
    weir_free(subject->id);
    weir_free(subject);
}

void weir_history_destroy(struct weir_history *history)
{
    if (history == NULL) {
        return;
    }
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(history->subjects, &it)) {
        remove_subject(history, it.value);
    }
    weir_assert(history->bytes == 0);
    weir_hmap_destroy(history->subjects);
    weir_event_list_clear(&history->events);
    weir_event_list_clear(&history->news);
    weir_free(history);
}

/* --- the limit (HISTORY-2) --- */

static int compare_for_freeing(const void *a, const void *b)
{
    const struct weir_history_subject *x = *(struct weir_history_subject *const *)a;
    const struct weir_history_subject *y = *(struct weir_history_subject *const *)b;
    if (x->has_ended != y->has_ended) {
        return x->has_ended ? -1 : 1;
    }
    int64_t lead = x->has_ended ? weir_curve_end(&x->sums) - weir_curve_end(&y->sums)
                                : (int64_t)y->vertices.width - x->vertices.width;
    return lead != 0 ? (lead < 0 ? -1 : 1) : x->serial < y->serial ? -1 : 1;
}

/* Whether so many more bytes fit now. `asker` stays, but may lose its vertices. */
static bool make_room(struct weir_history *history, const struct weir_history_subject *asker, size_t bytes)
{
    if (history->bytes + bytes <= history->bytes_max || history->is_full) {
        return history->bytes + bytes <= history->bytes_max;
    }
    struct weir_history_subject **order = weir_calloc(weir_hmap_count(history->subjects), sizeof(*order));
    size_t count = 0;
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(history->subjects, &it)) {
        order[count++] = it.value;
    }
    qsort(order, count, sizeof(*order), compare_for_freeing);
    size_t target = history->bytes_max - history->bytes_max / SPARE_PARTS;
    size_t done = 0;
    for (; done < count && history->bytes + bytes > target; done++) {
        struct weir_history_subject *subject = order[done];
        if (subject->has_ended && subject != asker) {
            remove_subject(history, subject);
        } else if (subject->vertices.width > 0 && !subject->only_sums) {
            subject->only_sums = true;
            resize(history, &subject->vertices, 0);
            target += subject == asker ? bytes : 0; /* it may no longer need them */
        }
    }
    history->is_full = done == count;
    weir_free(order);
    return history->bytes + bytes <= history->bytes_max;
}

static void grow_for(struct weir_history *history, struct weir_history_subject *subject, struct weir_curve *curve, int64_t slot)
{
    uint32_t cap = weir_curve_cap_for(curve, slot);
    if (cap == curve->cap) {
        return;
    }
    bool fits = make_room(history, subject, weir_curve_bytes(curve, cap - curve->cap));
    if (curve == &subject->sums ? fits || curve->cap == 0 : fits && !subject->only_sums) {
        resize(history, curve, cap);
    }
}

/* --- writing --- */

void weir_history_put(struct weir_history *history, const struct weir_history_row *row)
{
    if (row->at_ms < 0 || row->width == 0) {
        return;
    }
    struct weir_history_subject *subject = find_or_add(history, row->kind, row->id);
    struct weir_curve *curve = row->of_vertices ? &subject->vertices : &subject->sums;
    curve->width = curve->width == 0 ? row->width : curve->width;
    if (curve->width != row->width || (row->of_vertices && subject->only_sums)) {
        return;
    }
    int64_t slot = row->at_ms / history->interval_ms;
    grow_for(history, subject, curve, slot);
    float *sample = weir_curve_open(curve, slot);
    for (uint32_t i = 0; sample != NULL && i < row->width; i++) { /* (HISTORY-1) */
        bool is_slower = !row->of_vertices && i == WEIR_HISTORY_CKPT_DURATION && row->values[i] > sample[i];
        if (isfinite(row->values[i]) && (isnan(sample[i]) || is_slower)) {
            sample[i] = row->values[i];
        }
    }
    history->newest_slot = slot > history->newest_slot ? slot : history->newest_slot;
}

void weir_history_sample_job(struct weir_history *history, const struct weir_job_view *job, float ckpt_duration_ms,
                             int64_t now_ms)
{
    uint32_t busiest;
    struct weir_figures figures = weir_job_figures(job, now_ms, &busiest);
    float sums[WEIR_HISTORY_JOB_WIDTH];
    memcpy(sums, figures.of, sizeof(figures.of));
    sums[WEIR_HISTORY_CKPT_DURATION] = ckpt_duration_ms;
    weir_history_put(history, &(struct weir_history_row){WEIR_HISTORY_JOB, job->id, false, now_ms, sums, WEIR_HISTORY_JOB_WIDTH});
    uint32_t nvertices = job->graph == NULL ? 0 : job->graph->nvertices;
    float *values = weir_calloc(nvertices, sizeof(figures.of));
    for (uint32_t v = 0; v < nvertices; v++) {
        uint32_t count;
        const struct weir_task_view *tasks = weir_step_tasks(job, v, &count);
        figures = weir_step_figures(tasks, count, now_ms);
        memcpy(values + (size_t)v * WEIR_FIGURE_COUNT_, figures.of, sizeof(figures.of));
    }
    weir_history_put(history,
                     &(struct weir_history_row){WEIR_HISTORY_JOB, job->id, true, now_ms, values, nvertices * WEIR_FIGURE_COUNT_});
    weir_free(values);
}

void weir_history_sample_tm(struct weir_history *history, const struct weir_tm_view *tm, int64_t now_ms)
{
    const struct weir_process_sample *process = &tm->process;
    float values[WEIR_HISTORY_TM_WIDTH] = {process->cpu_load,              (float)process->resident_bytes,
                                           (float)process->memory.state,   (float)process->memory.rows,
                                           (float)process->memory.network, (float)process->memory.connectors};
    for (uint32_t i = 0; !process->known && i < WEIR_HISTORY_TM_WIDTH; i++) {
        values[i] = NAN;
    }
    weir_history_put(history, &(struct weir_history_row){WEIR_HISTORY_TM, tm->id, false, now_ms, values, WEIR_HISTORY_TM_WIDTH});
}

void weir_history_put_excerpt(struct weir_history *history, const char *job_id, int64_t at_ms, const char *lines, bool is_news)
{
    struct weir_history_subject *subject = find_or_add(history, WEIR_HISTORY_JOB, job_id);
    char *copy = weir_event_text_copy(lines, WEIR_HISTORY_EXCERPT_BYTES_MAX);
    if (!make_room(history, subject, excerpt_bytes(copy))) {
        copy[0] = '\0'; /* the empty one says that there is no need to look again */
        copy = weir_realloc(copy, 1);
    }
    uint32_t at = 0;
    while (at < subject->nexcerpts && subject->excerpts[at].at_ms < at_ms) {
        at++;
    }
    if (at < subject->nexcerpts && subject->excerpts[at].at_ms == at_ms) {
        if (copy[0] == '\0') {
            weir_free(copy);
            return;
        }
        remove_excerpt(history, subject, at);
    }
    subject->excerpts = weir_realloc(subject->excerpts, (subject->nexcerpts + 1) * sizeof(*subject->excerpts));
    memmove(&subject->excerpts[at + 1], &subject->excerpts[at], (subject->nexcerpts++ - at) * sizeof(*subject->excerpts));
    subject->excerpts[at] = (struct weir_history_excerpt){.at_ms = at_ms, .lines = copy, .is_news = is_news};
    history->bytes += excerpt_bytes(copy);
    if (subject->nexcerpts > WEIR_HISTORY_EXCERPTS_MAX) {
        remove_excerpt(history, subject, 0);
    }
}

void weir_history_put_event(struct weir_history *history, const struct weir_event *event)
{
    if (weir_event_list_add(&history->events, event)) {
        (void)weir_event_list_add(&history->news, event);
    }
}

void weir_history_clear_news(struct weir_history *history)
{
    weir_event_list_clear(&history->news);
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(history->subjects, &it)) {
        struct weir_history_subject *subject = it.value;
        for (uint32_t i = 0; i < subject->nexcerpts; i++) {
            subject->excerpts[i].is_news = false;
        }
    }
}

void weir_history_sweep(struct weir_history *history, int64_t now_ms, weir_history_fate_fn *fate_of, void *ctx)
{
    int64_t now = now_ms / history->interval_ms;
    history->is_full = false;
    history->newest_slot = history->newest_slot > now ? now : history->newest_slot;
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(history->subjects, &it)) {
        struct weir_history_subject *subject = it.value;
        weir_curve_cut(&subject->sums, now + 2); /* the leader before may have had a clock that was a little ahead */
        weir_curve_cut(&subject->vertices, now + 2);
        int64_t silent = now - weir_curve_end(&subject->sums);
        enum weir_history_fate fate = silent > 0 ? WEIR_HISTORY_ENDED : WEIR_HISTORY_LIVE;
        if (subject->kind == WEIR_HISTORY_JOB) {
            fate = fate_of(ctx, subject->id);
        } else if (subject->sums.count == 0 || silent >= WEIR_HISTORY_SAMPLES_MAX) {
            fate = WEIR_HISTORY_UNLISTED;
        }
        subject->has_ended = fate == WEIR_HISTORY_ENDED;
        if (fate == WEIR_HISTORY_UNLISTED) {
            remove_subject(history, subject);
        }
    }
}

/* --- reading --- */

const struct weir_history_subject *weir_history_find(const struct weir_history *history, enum weir_history_kind kind,
                                                     const char *id)
{
    return find(history, kind, id);
}

const char *weir_history_excerpt(const struct weir_history *history, const char *job_id, int64_t at_ms)
{
    const struct weir_history_subject *subject = find(history, WEIR_HISTORY_JOB, job_id);
    for (uint32_t i = 0; subject != NULL && i < subject->nexcerpts; i++) {
        if (subject->excerpts[i].at_ms == at_ms) {
            return subject->excerpts[i].lines;
        }
    }
    return NULL;
}

int64_t weir_history_begins_ms(const struct weir_history *history)
{
    int64_t first = INT64_MAX;
    struct weir_hmap_iter it = {0};
    while (weir_hmap_next(history->subjects, &it)) {
        const struct weir_history_subject *subject = it.value;
        first = subject->sums.count > 0 && subject->sums.first < first ? subject->sums.first : first;
    }
    return first == INT64_MAX ? -1 : first * history->interval_ms;
}

uint32_t weir_history_width(enum weir_history_kind kind)
{
    return kind == WEIR_HISTORY_JOB ? WEIR_HISTORY_JOB_WIDTH : WEIR_HISTORY_TM_WIDTH;
}

const char *weir_history_name(enum weir_history_kind kind, uint32_t column)
{
    static const char *const of_tm[WEIR_HISTORY_TM_WIDTH] = {"cpu", "resident", "state", "rows", "network", "connectors"};
    weir_assert(column < weir_history_width(kind));
    if (kind == WEIR_HISTORY_TM) {
        return of_tm[column];
    }
    return column == WEIR_HISTORY_CKPT_DURATION ? "checkpointDuration" : weir_figure_name((enum weir_figure)column);
}

void weir_history_read(const struct weir_history_subject *subject, uint32_t vertex, uint32_t column,
                       struct weir_history_window window, float *out_points)
{
    static const struct weir_curve none;
    const struct weir_curve *curve = subject == NULL ? &none : vertex == UINT32_MAX ? &subject->sums : &subject->vertices;
    size_t at = vertex == UINT32_MAX ? column : (size_t)vertex * WEIR_FIGURE_COUNT_ + column;
    bool of_job = subject != NULL && subject->kind == WEIR_HISTORY_JOB;
    bool takes_greatest = of_job && (column == WEIR_FIGURE_BUSY_MAX || column == WEIR_HISTORY_CKPT_DURATION);
    bool takes_least = of_job && column == WEIR_FIGURE_BUSY_MIN;
    int64_t slot = window.first_slot;
    for (uint32_t point = 0; point < window.count; point++) {
        double sum = 0;
        float least = INFINITY;
        float greatest = -INFINITY;
        uint32_t known = 0;
        for (uint32_t i = 0; i < window.step; i++) {
            const float *sample = weir_curve_at(curve, slot++);
            if (sample != NULL && at < curve->width && !isnan(sample[at])) {
                sum += sample[at];
                least = sample[at] < least ? sample[at] : least;
                greatest = sample[at] > greatest ? sample[at] : greatest;
                known++;
            }
        }
        out_points[point] = known == 0 ? NAN : takes_greatest ? greatest : takes_least ? least : (float)(sum / known);
    }
}
