#include "common/plan/python_behavior.h"

#include "common/expr/spec_function.h"

/* The host has the same list (weir/_context.py). */
static const struct change {
    const char *key;
    uint32_t level;
    const char *before, *since;
} changes[WEIR_PYTHON_BEHAVIORS] = {
    {"weir.python.default-state", WEIR_LEVEL_0_10, "drop", "store"},
    {"weir.python.dict", WEIR_LEVEL_0_14, "ignore", "convert"},
};

static const char *find_value(const struct weir_job_settings *settings, const struct change *change)
{
    for (uint32_t i = 0; i < settings->nparameters; i++) {
        if (strcmp(settings->parameters[i].key, change->key) == 0) {
            return settings->parameters[i].value;
        }
    }
    return NULL;
}

/* True if the job has a Python function, but not the parameter. */
static bool lacks_parameter(const struct weir_jobgraph *graph, const struct change *change)
{
    for (uint32_t i = 0; i < graph->nuser_calls; i++) {
        if (graph->user_calls[i]->def.language == WEIR_LANGUAGE_PYTHON) {
            return find_value(&graph->settings, change) == NULL;
        }
    }
    return false;
}

static bool predates(const struct weir_jobgraph *graph, const struct change *change)
{
    return graph->settings.level != 0 && graph->settings.level < change->level && lacks_parameter(graph, change);
}

static void append_if_lacking(struct weir_jobgraph *graph, const struct change *change, const char *value)
{
    if (!lacks_parameter(graph, change)) {
        return;
    }
    struct weir_job_settings *settings = &graph->settings;
    struct weir_option *parameters = weir_arena_alloc(graph->arena, (settings->nparameters + 1) * sizeof(*parameters));
    for (uint32_t i = 0; i < settings->nparameters; i++) {
        parameters[i] = settings->parameters[i];
    }
    parameters[settings->nparameters++] = (struct weir_option){.key = change->key, .value = value};
    settings->parameters = parameters;
}

uint32_t weir_python_behavior_implied(const struct weir_jobgraph *graph, struct weir_option out[WEIR_PYTHON_BEHAVIORS])
{
    uint32_t count = 0;
    for (const struct change *change = changes; change < changes + WEIR_PYTHON_BEHAVIORS; change++) {
        if (predates(graph, change)) {
            out[count++] = (struct weir_option){.key = change->key, .value = change->before};
        }
    }
    return count;
}

void weir_python_behavior_pin(struct weir_jobgraph *graph)
{
    for (const struct change *change = changes; change < changes + WEIR_PYTHON_BEHAVIORS; change++) {
        append_if_lacking(graph, change, predates(graph, change) ? change->before : change->since);
    }
}

void weir_python_behavior_inherit(struct weir_jobgraph *graph, const struct weir_jobgraph *earlier)
{
    for (const struct change *change = changes; change < changes + WEIR_PYTHON_BEHAVIORS; change++) {
        const char *value = find_value(&earlier->settings, change);
        if (value != NULL ? strcmp(value, change->before) == 0 : predates(earlier, change)) {
            append_if_lacking(graph, change, change->before);
        }
    }
}

uint32_t weir_python_behavior_own_parameters(const struct weir_job_settings *settings)
{
    static const char prefix[] = "weir.python.";
    uint32_t count = settings->nparameters;
    while (count > 0 && strncmp(settings->parameters[count - 1].key, prefix, strlen(prefix)) == 0) {
        count--;
    }
    return count;
}
