#include "common/plan/dict_annotation.h"

#include "common/expr/spec_function.h"

static const char *find_value(const struct weir_job_settings *settings)
{
    for (uint32_t i = 0; i < settings->nparameters; i++) {
        if (strcmp(settings->parameters[i].key, WEIR_DICT_PARAMETER) == 0) {
            return settings->parameters[i].value;
        }
    }
    return NULL;
}

/* True if the job has a Python function, but not the parameter. */
static bool lacks_parameter(const struct weir_jobgraph *graph)
{
    for (uint32_t i = 0; i < graph->nuser_calls; i++) {
        if (graph->user_calls[i]->def.language == WEIR_LANGUAGE_PYTHON) {
            return find_value(&graph->settings) == NULL;
        }
    }
    return false;
}

static void append_if_lacking(struct weir_jobgraph *graph, const char *value)
{
    if (!lacks_parameter(graph)) {
        return;
    }
    struct weir_job_settings *settings = &graph->settings;
    struct weir_option *parameters = weir_arena_alloc(graph->arena, (settings->nparameters + 1) * sizeof(*parameters));
    for (uint32_t i = 0; i < settings->nparameters; i++) {
        parameters[i] = settings->parameters[i];
    }
    parameters[settings->nparameters++] = (struct weir_option){.key = WEIR_DICT_PARAMETER, .value = value};
    settings->parameters = parameters;
}

bool weir_dict_annotation_is_ignored_by_level(const struct weir_jobgraph *graph)
{
    return graph->settings.level != 0 && graph->settings.level < WEIR_LEVEL_0_14 && lacks_parameter(graph);
}

void weir_dict_annotation_pin(struct weir_jobgraph *graph)
{
    append_if_lacking(graph, weir_dict_annotation_is_ignored_by_level(graph) ? WEIR_DICT_IGNORE : WEIR_DICT_CONVERT);
}

void weir_dict_annotation_inherit(struct weir_jobgraph *graph, const struct weir_jobgraph *earlier)
{
    const char *value = find_value(&earlier->settings);
    if (value != NULL ? strcmp(value, WEIR_DICT_IGNORE) == 0 : weir_dict_annotation_is_ignored_by_level(earlier)) {
        append_if_lacking(graph, WEIR_DICT_IGNORE);
    }
}

uint32_t weir_dict_annotation_own_parameters(const struct weir_job_settings *settings)
{
    uint32_t count = settings->nparameters;
    return count > 0 && strcmp(settings->parameters[count - 1].key, WEIR_DICT_PARAMETER) == 0 ? count - 1 : count;
}
