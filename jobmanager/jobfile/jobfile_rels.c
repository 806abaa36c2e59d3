#include "jobmanager/jobfile/jobfile_rels.h"

#include "jobmanager/plan/plan.h"
#include "jobmanager/plan/plan_version.h"

struct translation {
    struct weir_planner *planner;
    struct weir_rels rels;         /* all that were made */
    const struct weir_rel **tails; /* for each step, the rel that gives its rows */
};

/* `input` is NULL if the draft has its inputs. After a problem nothing more is made. */
static const struct weir_rel *add(struct translation *to, const struct weir_jobfile_step *step, const struct weir_rel *input,
                                  struct weir_rel draft)
{
    if (to->planner->problems->count > 0) {
        return NULL;
    }
    draft.uid = draft.uid != NULL ? draft.uid : step->id;
    draft.pos = (struct weir_expr_pos){.line = step->node->line, .column = step->node->column};
    const struct weir_rel *rel = input != NULL ? weir_rel_make1(to->planner, input, draft) : weir_rel_make(to->planner, draft);
    weir_rels_add(to->planner, &to->rels, rel);
    return rel;
}

static const struct weir_rel *input_of(struct translation *to, const struct weir_jobfile_step *step)
{
    if (step->ninputs == 1) {
        return to->tails[step->inputs[0]];
    }
    struct weir_rel draft = {.kind = WEIR_REL_UNION};
    draft.uid = step->kind == WEIR_STEP_UNION ? NULL : weir_arena_fmt(to->planner->arena, "%s[union]", step->id);
    for (uint32_t i = 0; i < step->ninputs; i++) {
        weir_rels_add(to->planner, &draft.inputs, to->tails[step->inputs[i]]);
    }
    return add(to, step, NULL, draft);
}

static struct weir_rel projection_of(struct translation *to, const struct weir_jobfile_step *step,
                                     const struct weir_schema *output)
{
    const char **names = weir_planner_array(to->planner, step->nexprs, sizeof(*names));
    for (uint32_t i = 0; i < step->nexprs; i++) {
        names[i] = weir_schema_field(output, i)->name;
    }
    struct weir_exprs exprs = {.items = step->exprs, .count = step->nexprs};
    return (struct weir_rel){.kind = WEIR_REL_PROJECT, .u.project = {.exprs = exprs, .names = names}, .schema = output};
}

static const struct weir_rel *add_calc(struct translation *to, const struct weir_jobfile_step *step)
{
    const struct weir_rel *rel = input_of(to, step);
    if (step->filter_bound != NULL) {
        rel = add(to, step, rel, (struct weir_rel){.kind = WEIR_REL_FILTER, .u.filter = step->filter_bound});
    }
    return step->exprs != NULL ? add(to, step, rel, projection_of(to, step, step->output)) : rel;
}

static const struct weir_rel *add_agg(struct translation *to, const struct weir_jobfile_step *step)
{
    const struct weir_window_spec *window = &step->window_spec;
    const char **names = weir_planner_array(to->planner, step->ncalls, sizeof(*names));
    struct weir_rel draft = {.kind = WEIR_REL_AGG, .u.agg = {.keys = {step->keys, step->nkeys}, .names = names}};
    for (uint32_t i = 0; i < step->ncalls; i++) {
        names[i] = step->calls[i].name;
        weir_exprs_add(to->planner, &draft.u.agg.calls, step->calls[i].expr);
    }
    if (window->kind != WEIR_WINDOW_NONE) {
        draft.kind = WEIR_REL_WINDOW_AGG;
        draft.u.agg.window = (struct weir_rel_window){
            .kind = window->kind == WEIR_WINDOW_HOP ? WEIR_REL_HOP : WEIR_REL_TUMBLE,
            .time_column = window->time_column,
            .size_ms = window->size_ms,
            .slide_ms = window->slide_ms,
        };
    }
    return add(to, step, input_of(to, step), draft);
}

static const struct weir_rel *add_sink(struct translation *to, const struct weir_jobfile_step *step)
{
    const struct weir_rel *rel = input_of(to, step);
    if (step->exprs != NULL) {
        struct weir_rel cast = projection_of(to, step, step->table->spec.schema);
        cast.uid = weir_arena_fmt(to->planner->arena, "%s[cast]", step->id);
        cast.u.project.apart = true;
        rel = add(to, step, rel, cast);
    }
    return add(to, step, rel, (struct weir_rel){.kind = WEIR_REL_SINK, .u.sink.table = &step->table->spec});
}

static const struct weir_rel *add_step(struct translation *to, const struct weir_jobfile_step *step)
{
    switch (step->kind) {
    case WEIR_STEP_SOURCE:
        return add(to, step, NULL, (struct weir_rel){.kind = WEIR_REL_SCAN, .u.scan.table = &step->table->spec});
    case WEIR_STEP_CALC:
        return add_calc(to, step);
    case WEIR_STEP_AGG:
        return add_agg(to, step);
    case WEIR_STEP_SINK:
        return add_sink(to, step);
    case WEIR_STEP_UNION:
        break;
    }
    return input_of(to, step);
}

enum weir_rc weir__jobfile_make_graph(struct weir_jobfile *jf, struct weir_error *err)
{
    struct weir_sql_problems problems = {.arena = jf->arena, .file = jf->file, .text = jf->text};
    struct weir_plan_options options = {.settings = jf->graph->settings, .state_ttl_ms = jf->state_ttl_ms,
                                        .omits_repair = jf->omits_repair, .as_written = true};
    struct translation to = {.planner = weir_planner_create(&options, jf->graph, &problems)};
    to.tails = weir_planner_array(to.planner, jf->nsteps, sizeof(*to.tails));
    for (uint32_t i = 0; i < jf->norder; i++) {
        to.tails[jf->order[i]] = add_step(&to, &jf->steps[jf->order[i]]);
    }
    const struct weir_table_spec **tables = weir_planner_array(to.planner, jf->ntables, sizeof(*tables));
    for (uint32_t i = 0; i < jf->ntables; i++) {
        tables[i] = &jf->tables[i].spec;
    }
    if (problems.count > 0 || !weir_plan_fill_owner(to.planner, to.rels, tables, jf->ntables)) {
        return weir_error_set(err, WEIR_INVALID, "%s", problems.items[0].message);
    }
    jf->graph->settings.plan_version = weir_plan_version_choose(&jf->graph->settings, 0, NULL, NULL); /* (PLANVERSION-4) */
    return WEIR_OK;
}
