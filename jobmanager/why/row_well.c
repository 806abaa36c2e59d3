/* No other row has anything to say. */
#include "common/plan/hosted_vertex.h"
#include "common/plan/table_health.h"
#include "jobmanager/steps/step_figures.h"
#include "jobmanager/why/why_row.h"

#include <math.h>

enum { SLOW_REQUEST_MS = 1000, MANY_ROWS = 1000 };

/* The table that holds the most rows for a server with slow requests, if these are many; else NULL. */
static const struct weir_table_health *find_slow_table(const struct weir_job_view *job)
{
    const struct weir_table_health *found = NULL;
    for (uint32_t i = 0; i < job->nhealth; i++) {
        const struct weir_table_health *health = &job->health[i];
        if (health->p99_ms >= SLOW_REQUEST_MS && health->rows_held >= MANY_ROWS && (found == NULL || health->rows_held > found->rows_held)) {
            found = health;
        }
    }
    return found;
}

/* A generator with a configured rate builds no backlog, so a bottleneck is the only sign that it is held back. */
static bool limits_generator(const struct weir_why_facts *facts)
{
    return facts->pace == WEIR_WHY_PACED && weir__why_head_holds_back(facts) &&
           (weir__why_rows_pile_up(facts) || weir__why_slow_function(facts->head) != NULL);
}

static const char *describe(struct weir_why_hearing *hearing)
{
    const struct weir_why_facts *facts = hearing->facts;
    const struct weir_ckpts_view *checkpoints = hearing->job->checkpoints;
    if (checkpoints != NULL && checkpoints->latest_completed != NULL && checkpoints->latest_completed->last) {
        return "It has read all its input, and ends when its sinks have written the rows that they still hold.";
    }
    uint32_t busiest;
    struct weir_figures figures = weir_job_figures(hearing->job, hearing->scene->now.wall_ms, &busiest);
    if (busiest == UINT32_MAX) {
        return "It is running. Its tasks have not reported their metrics yet.";
    }
    if (facts->is_head_reader) {
        return "It emits rows as fast as its client fetches them.";
    }
    if (facts->head != NULL && figures.of[WEIR_FIGURE_RECORDS_IN] <= 0 && weir__why_source_table(hearing->job, facts->head) == NULL) {
        return WEIR_WHY_TEXT(hearing, "The step %s is working through rows that were read earlier.%s",
                             weir__why_step(hearing, facts->head->vertex), weir__why_lag(hearing));
    }
    if (facts->head != NULL && (!weir__why_head_holds_back(facts) || limits_generator(facts)) && !isnan(figures.of[WEIR_FIGURE_RECORDS_IN])) {
        return WEIR_WHY_TEXT(hearing, "It %s as fast as it can, %s per second. The step %s limits the throughput%s.%s",
                             facts->pace == WEIR_WHY_CATCHES_UP ? "catches up" : "reads",
                             weir__why_count(hearing, figures.of[WEIR_FIGURE_RECORDS_IN], "record"),
                             weir__why_step(hearing, facts->head->vertex),
                             weir__why_waits_for_connector(facts->head) ? ", and mostly waits for its connector" : "",
                             weir__why_lag(hearing));
    }
    if (figures.of[WEIR_FIGURE_RECORDS_IN] <= 0 && facts->head == NULL) {
        return "It is waiting for input.";
    }
    return WEIR_WHY_TEXT(hearing, "Its busiest step, %s, is busy %s of the time%s.%s", weir__why_step(hearing, busiest),
                         weir__why_percent(hearing, figures.of[WEIR_FIGURE_BUSY_MAX]),
                         facts->waiting < 0.1f ? "; no step waits for another" : "",
                         weir__why_lag(hearing));
}

void weir__why_well(struct weir_why_hearing *hearing)
{
    const char *detail = describe(hearing);
    const struct weir_task_view *head = hearing->facts->head;
    const struct weir_function_sample *function = head != NULL ? weir__why_slow_function(head) : NULL;
    if (function != NULL && weir_hosted_in(&hearing->job->graph->vertices[head->vertex]) == NULL) { /* a chain is the step itself */
        detail = WEIR_WHY_TEXT(hearing, "%s The function %s takes %s of the time of %s.", detail, function->name,
                               weir__why_percent(hearing, function->share), weir__why_task(hearing, head));
    }
    if (head != NULL && head->counters.disk_bytes > 0) {
        detail = WEIR_WHY_TEXT(hearing, "%s The state of %s does not fit in memory, and %s of it is on disk. A larger "
                               "taskmanager.memory.size would make it "
                               "faster.", detail, weir__why_task(hearing, head), weir__why_bytes(hearing, head->counters.disk_bytes));
    }
    for (uint32_t i = 0; i < hearing->job->nhealth; i++) {
        const struct weir_table_health *health = &hearing->job->health[i];
        if (health->loading_tables > 0) {
            detail = WEIR_WHY_TEXT(hearing, "%s It does not have all rows of %s at %s yet: %s.", detail, health->system, health->server, health->remark);
        }
    }
    const struct weir_table_health *slow = find_slow_table(hearing->job);
    if (slow != NULL) {
        detail = WEIR_WHY_TEXT(hearing, "%s The table %s holds %s for its server, which needs up to %s for a request.", detail, slow->table,
                               weir__why_count(hearing, (double)slow->rows_held, "row"), weir__why_span(hearing, slow->p99_ms));
    }
    for (int r = 0; r < WEIR_WHY_ROW_aligned; r++) { /* the later rows are no trouble */
        if (hearing->earlier[r] != NULL) { /* it applies, but has not done so for long enough (WHY-1) */
            detail = WEIR_WHY_TEXT(hearing, "%s Check again soon: there may be a problem that is not confirmed yet.", detail);
            break;
        }
    }
    const char *headline = limits_generator(hearing->facts) || function != NULL ? "A slow step limits its throughput" : "Nothing holds it back";
    weir__why_say(hearing, NULL, WEIR_VERDICT_WELL, slow != NULL ? "A slow server limits its throughput" : headline, detail);
    weir__why_mention_hot_key(hearing);
}
