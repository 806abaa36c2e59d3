#include "jobmanager/script/script_follow.h"

#include "common/layout/state_match.h"
#include "jobmanager/script/script_release.h"
#include "jobmanager/sql/database_copy.h"

/* Notes the table for a node of the flow, and for all that feed it. */
static void note_feeders(struct weir_flow flow, uint32_t idx, const char *table, const char **tables)
{
    if (tables[idx] != NULL) {
        return;
    }
    tables[idx] = table;
    for (uint32_t i = 0; i < flow.nodes[idx].nlinks; i++) {
        note_feeders(flow, flow.nodes[idx].links[i].from, table, tables);
    }
}

/* (COPY-4) Adds the tables that are to blame to `unfit`. */
static enum weir_rc check_state(struct weir_running_copy *copy, const struct weir_jobgraph *graph, struct weir_error *err)
{
    struct weir_flow flow = weir_flow_trace(copy->graph, copy->arena);
    const char **needed_by = (const char **)weir_arena_zalloc(copy->arena, flow.count * sizeof(*needed_by));
    for (uint32_t i = 0; i < flow.count; i++) {
        const struct weir_opspec *op = flow.nodes[i].op;
        if (op->tag == WEIR_OP_SINK && weir_database_copy_writes(graph, op->u.io.table->name)) {
            note_feeders(flow, i, op->u.io.table->name, needed_by);
        }
    }
    struct weir_state_match match = weir_state_match(copy->graph, graph, copy->arena);
    enum weir_rc rc = WEIR_OK;
    for (const struct weir_state_fate *fate = match.items; fate < match.items + match.count; fate++) {
        const char *table = fate->fate == WEIR_FATE_LOST ? needed_by[fate->saved->before] : NULL;
        if (table != NULL && !fate->follows && fate->saved->op->tag != WEIR_OP_SOURCE) { /* all tables share the source */
            WEIR_SQL_ADD(copy->arena, copy->unfit, table);
        }
        if (table != NULL) {
            rc = weir_error_set(err, WEIR_STATE, "the state of table `%s` would be lost: %s. Copy the database anew", table, fate->why);
        }
    }
    return rc;
}

static enum weir_rc plan_once(struct weir_script_options options, struct weir_ha_release *release, struct weir_jobgraph **out_graph,
                              struct weir_error *err)
{
    const struct weir_script_question question = {.text = weir_slice_str(release->text), .parallelism = release->parallelism};
    struct weir_script script = {0};
    enum weir_rc rc = weir_script_init(&script, &question, &options, err);
    if (rc != WEIR_OK) {
        goto out;
    }
    if (script.plan->problems.count > 0 || script.plan->nresults == 0) {
        rc = weir_error_set(err, WEIR_INVALID, "%s",
                            script.plan->problems.count > 0 ? script.plan->problems.items[0].message : "its text was not kept");
        goto out;
    }
    struct weir_sql_result *result = &script.plan->results[script.plan->nresults - 1];
    if (result->graph == NULL) {
        goto out;
    }
    result->graph->name = weir_arena_strdup(result->graph->arena, release->name);
    if (check_state(options.running_copy, result->graph, err) != WEIR_OK) {
        rc = err->rc;
        goto out;
    }
    weir_script_release_describe(&script, script.plan->nresults - 1, options.running_copy->arena, release);
    *out_graph = result->graph;
    result->graph = NULL;
out:
    weir_script_fini(&script);
    return rc;
}

enum weir_rc weir_script_follow_plan(struct weir_running_copy *copy, struct weir_script_options options, struct weir_ha_release *release,
                                     struct weir_jobgraph **out_graph, struct weir_error *err)
{
    options.only_checks = true;
    options.request_id = release->job_id;
    options.running_copy = copy;
    copy->unfit = (struct weir_sql_texts){0};
    *out_graph = NULL;
    enum weir_rc rc = plan_once(options, release, out_graph, err);
    return copy->unfit.count > 0 ? plan_once(options, release, out_graph, err) : rc; /* (COPY-6) */
}
