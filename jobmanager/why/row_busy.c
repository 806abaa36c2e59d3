/* The head of the job is held up by nothing but its own work, or by the way to it. */
#include "common/plan/hosted_vertex.h"
#include "jobmanager/why/why_row.h"

#include <math.h>
#include <string.h>

#define LOADED_SHARE 0.9f /* of a machine's cores */
#define FETCHED_SHARE 0.1f /* of a task's look-ups; a fetch costs as much as dozens of look-ups in memory */

enum { LONG_CALL_MS = 10000 };

static bool is_explained(const struct weir_why_hearing *hearing)
{
    const struct weir_why_finding *const *earlier = hearing->earlier;
    const struct weir_task_view *head = hearing->facts->head;
    const struct weir_why_finding *memory = earlier[WEIR_WHY_ROW_memory];
    bool checkpoints_stall = earlier[WEIR_WHY_ROW_store] != NULL || earlier[WEIR_WHY_ROW_barrier] != NULL;
    bool works = !hearing->facts->is_head_still && head->rates.busy > head->rates.idle;
    return weir__why_waits_for_connector(head) || earlier[WEIR_WHY_ROW_hot_key] != NULL ||
           (!works && (memory != NULL || checkpoints_stall || earlier[WEIR_WHY_ROW_outage] != NULL));
}

static const struct weir_tm_view *machine_of(const struct weir_why_scene *scene, const struct weir_task_view *task)
{
    for (uint32_t i = 0; task->tm_id != NULL && i < scene->ntms; i++) {
        if (strcmp(scene->tms[i].id, task->tm_id) == 0) {
            return &scene->tms[i];
        }
    }
    return NULL;
}

static void say_blocked(struct weir_why_hearing *hearing, const struct weir_task_view *head)
{
    const char *task = weir__why_task(hearing, head);
    const char *machine = head->tm_id != NULL ? head->tm_id : "?";
    const char *waiting = weir__why_percent(hearing, hearing->facts->waiting);
    if (hearing->facts->is_head_still) {
        weir__why_say(hearing, "busy", WEIR_VERDICT_STUCK, WEIR_WHY_TEXT(hearing, "%s is stalled: all upstream steps wait", task),
                      WEIR_WHY_TEXT(hearing,
                                    "It has neither received nor emitted a row recently, on TaskManager %s. It may be in a long "
                                    "computation, or in a call that does not return.%s", machine, weir__why_lag(hearing)));
        weir__why_advise(hearing, NULL, WEIR_WHY_TEXT(hearing, "weir logs %s", hearing->job->id),
                         "Check what the task logged last, and whether its machine's disks respond.");
    } else {
        weir__why_say(hearing, "busy", WEIR_VERDICT_SLOW, WEIR_WHY_TEXT(hearing, "Rows do not get to %s fast enough", task),
                      WEIR_WHY_TEXT(hearing, "It is busy only %s of the time, yet its upstream steps are backpressured up to %s.%s",
                                    weir__why_percent(hearing, head->rates.busy), waiting, weir__why_lag(hearing)));
        weir__why_advise(hearing, "machines", NULL, WEIR_WHY_TEXT(hearing,
                                                                  "Check the CPU load and the network of TaskManager %s, and how long checkpoints take: a task "
                                                                  "that waits for a barrier does not read its other channels.",
                                                                  machine));
    }
}

/* The share of the task's recent look-ups that went to the disk; 0 if that is too little to matter. */
static float fetched_share(const struct weir_task_view *task)
{
    float share = task->rates.keys_asked > 0 ? fminf(task->rates.keys_fetched / task->rates.keys_asked, 1) : 0;
    return share >= FETCHED_SHARE ? share : 0;
}

/* A sentence with the blank before it, or "". */
static const char *disk_sentence(struct weir_why_hearing *hearing, const struct weir_task_view *head)
{
    if (fetched_share(head) == 0) {
        return "";
    }
    return WEIR_WHY_TEXT(hearing, " Its state has spilled: %s is on disk, and %s of its lookups go there.",
                         weir__why_bytes(hearing, head->counters.disk_bytes), weir__why_percent(hearing, fetched_share(head)));
}

static void say_overworked(struct weir_why_hearing *hearing, const struct weir_task_view *head)
{
    uint32_t count = hearing->job->graph->vertices[head->vertex].parallelism;
    double rate = hearing->facts->step_in;
    bool is_source = weir__why_source_table(hearing->job, head) != NULL;
    const char *before = is_source || !weir__why_rows_pile_up(hearing->facts)
                             ? "" : WEIR_WHY_TEXT(hearing, ", and upstream steps are backpressured up to %s",
                                                  weir__why_percent(hearing, hearing->facts->waiting));
    weir__why_say(hearing, "busy", WEIR_VERDICT_SLOW,
                  WEIR_WHY_TEXT(hearing, "The %s %s cannot keep up", is_source ? "source" : "step", weir__why_step(hearing, head->vertex)),
                  WEIR_WHY_TEXT(hearing, "It is busy %s of the time processing %s per second%s.%s%s",
                                weir__why_percent(hearing, head->rates.busy),
                                weir__why_count(hearing, rate, "row"), before, disk_sentence(hearing, head), weir__why_lag(hearing)));
    weir__why_prove(hearing, "records", rate);
    if (fetched_share(head) > 0) {
        weir__why_prove(hearing, "fetched", fetched_share(head));
        weir__why_advise(hearing, "machines", NULL,
                         "Keep more of its state in memory: raise taskmanager.memory.size, or spread the job over more TaskManagers.");
    }
    const struct weir_tm_view *tm = machine_of(hearing->scene, head);
    if (tm != NULL && tm->process.known && tm->process.cpu_load >= LOADED_SHARE) {
        weir__why_advise(hearing, "machines", NULL, WEIR_WHY_TEXT(hearing,
                                                                  "Add a machine first: TaskManager %s already uses all its cores.",
                                                                  tm->id));
    }
    weir__why_advise(hearing, "rescale", NULL, WEIR_WHY_TEXT(hearing, "Give it more subtasks. It has %u%s.", count,
                                                             is_source ? ", and can use as many as its table has partitions or files" : ""));
}

static void say_function(struct weir_why_hearing *hearing, const struct weir_task_view *head)
{
    const struct weir_function_sample *function = weir__why_slow_function(head);
    const char *task = weir__why_task(hearing, head);
    const struct weir_hosted_spec *chain = weir_hosted_in(&hearing->job->graph->vertices[head->vertex]);
    const char *noun = chain != NULL && strncmp(chain->call->def.name, function->name, strlen(function->name)) == 0 ? "step" : "function";
    if (function->call_ms >= LONG_CALL_MS) {
        weir__why_say(hearing, "function", WEIR_VERDICT_STUCK, WEIR_WHY_TEXT(hearing, "The %s %s does not return", noun, function->name),
                      WEIR_WHY_TEXT(hearing, "One call in %s has taken %s so far. It fails at functions.timeout.%s", task,
                                    weir__why_span(hearing, (int64_t)function->call_ms), weir__why_lag(hearing)));
        weir__why_advise(hearing, NULL, WEIR_WHY_TEXT(hearing, "weir logs %s", hearing->job->id), "Check the function's latest output.");
        return;
    }
    double row_ms = function->rows > 0 ? (double)function->time_ms / (double)function->rows : 0;
    weir__why_say(hearing, "function", WEIR_VERDICT_SLOW, WEIR_WHY_TEXT(hearing, "The %s %s cannot keep up", noun, function->name),
                  WEIR_WHY_TEXT(hearing, "It takes %s of the time of %s, and %s %s for each row.%s", weir__why_percent(hearing, function->share), task,
                                weir__why_number(hearing, row_ms >= 1 ? row_ms : 1000 * row_ms), row_ms >= 1 ? "ms" : "µs", weir__why_lag(hearing)));
    weir__why_prove(hearing, "function", function->share);
    if (row_ms >= 1) {
        weir__why_advise(hearing, NULL, NULL, "If it waits for a server, make it asynchronous: calls then run concurrently, and do not block checkpoints.");
    }
    if (chain != NULL && strstr(function->name, " -> ") != NULL) {
        weir__why_advise(hearing, NULL, NULL, "The step is a chain of operators. To measure each one, try the program with disableOperatorChaining().");
    }
    weir__why_advise(hearing, "rescale", NULL, WEIR_WHY_TEXT(hearing, "Make it faster, or give its step more subtasks. The step has %u.",
                                                             hearing->job->graph->vertices[head->vertex].parallelism));
}

void weir__why_busy(struct weir_why_hearing *hearing)
{
    const struct weir_why_facts *facts = hearing->facts;
    const struct weir_task_view *head = facts->head;
    if (!weir__why_head_holds_back(facts) || is_explained(hearing)) {
        return;
    }
    bool piles_up = weir__why_rows_pile_up(facts);
    bool loses = facts->pace == WEIR_WHY_FALLS_BEHIND || (facts->pace == WEIR_WHY_LEVEL && piles_up);
    if (!loses && !(facts->is_head_still && piles_up)) {
        return;
    }
    bool lacks_rows = head->rates.idle > head->rates.busy && fetched_share(head) == 0;
    (weir__why_slow_function(head) != NULL ? say_function : facts->is_head_still || lacks_rows ? say_blocked : say_overworked)(hearing, head);
    weir__why_blame(hearing, head);
    weir__why_prove(hearing, "busy", head->rates.busy);
    weir__why_prove(hearing, "waiting", facts->waiting);
    weir__why_prove(hearing, "behind", facts->behind_ms);
    weir__why_prove(hearing, "unread", facts->unread);
}
