#include "jobmanager/script/successor.h"

#include "common/layout/key_group_change.h"
#include "common/plan/python_behavior.h"
#include "jobmanager/script/successor_warnings.h"
#include "jobmanager/sql/database_copy.h"
#include "proto/warnings_codec.h"

/* --- comparing --- */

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

/* A table that the user's new text excludes is not left out by a rule. */
static bool is_left_out(const struct weir_successor *successor, const struct weir_jobgraph *graph, const char *table)
{
    bool has_reason = successor->is_round;
    for (uint32_t i = 0; i < successor->copy.troubled_tables.count; i++) {
        has_reason |= strcmp(successor->copy.troubled_tables.items[i], table) == 0;
    }
    return has_reason && !weir_database_copy_writes(graph, table);
}

/* (COPY-10) */
static bool is_restarted(const struct weir_successor *successor, const char *table)
{
    for (uint32_t i = 0; i < successor->copy.restarted.count; i++) {
        if (strcmp(successor->copy.restarted.items[i], table) == 0) {
            return true;
        }
    }
    return false;
}

/* For each node of the earlier copy, a table that it feeds and that needs its state; or NULL. */
static const char **find_needs(const struct weir_successor *successor, const struct weir_jobgraph *graph)
{
    struct weir_flow flow = weir_flow_trace(successor->earlier, successor->arena);
    const char **needed_by = (const char **)weir_arena_zalloc(successor->arena, flow.count * sizeof(*needed_by));
    for (uint32_t i = 0; i < flow.count; i++) {
        const struct weir_opspec *op = flow.nodes[i].op;
        if (op->tag == WEIR_OP_SINK && !is_left_out(successor, graph, op->u.io.table->name) &&
            !is_restarted(successor, op->u.io.table->name)) {
            note_feeders(flow, i, op->u.io.table->name, needed_by);
        }
    }
    return needed_by;
}

/* (COPY-4) It also adds a copy's tables that are to blame for a loss to `unfit`. */
static void find_losses(struct weir_successor *successor, const struct weir_jobgraph *graph)
{
    const struct weir_state_match match = successor->match;
    const char **needed_by = successor->copy.graph != NULL ? find_needs(successor, graph) : NULL;
    successor->losses = (struct weir_state_match){.items = weir_arena_alloc(successor->arena, match.count * sizeof(*match.items))};
    successor->drops_tables = false;
    for (const struct weir_state_fate *fate = match.items; fate < match.items + match.count; fate++) {
        if (fate->fate != WEIR_FATE_LOST) {
            continue;
        }
        if (needed_by != NULL && needed_by[fate->saved->before] == NULL) {
            successor->drops_tables = true;
            continue;
        }
        successor->losses.items[successor->losses.count++] = *fate;
        if (needed_by != NULL && !fate->follows && fate->saved->op->tag != WEIR_OP_SOURCE) { /* all tables share the source */
            WEIR_SQL_ADD(successor->arena, successor->copy.unfit, needed_by[fate->saved->before]);
        }
    }
}

void weir_successor_add_change(struct weir_successor *successor, struct weir_table_change change)
{
    struct weir_state_match *match = &successor->match;
    struct weir_table_change *changes = weir_arena_alloc(successor->arena, (match->nchanges + 1) * sizeof(change));
    for (uint32_t i = 0; i < match->nchanges; i++) {
        changes[i] = match->changes[i];
    }
    changes[match->nchanges++] = change;
    match->changes = changes;
}

/* The copy's own reason for leaving a table out replaces the general one. */
static void explain_troubles(struct weir_successor *successor)
{
    const struct weir_running_copy *copy = &successor->copy;
    for (uint32_t i = 0; i < copy->troubles.count; i++) {
        const struct weir_table_change change = {copy->troubled_tables.items[i], copy->troubles.items[i],
                                                 "The other tables are still copied."};
        const struct weir_table_change *known = weir_state_match_find_change(successor->match, change.table);
        if (known != NULL) {
            successor->match.changes[known - successor->match.changes] = change;
        } else {
            weir_successor_add_change(successor, change);
        }
    }
}

static void inherit_warnings(struct weir_successor *successor, const struct weir_jobgraph *graph)
{
    struct weir_job_warnings inherited = {0};
    struct weir_buf bytes = {0};
    struct weir_error ignored;
    if (weir_warnings_decode(graph->settings.start.warnings, &inherited, &ignored) != WEIR_OK) { /* those that its release has raised */
        weir_job_warnings_fini(&inherited);
    }
    weir_successor_inherit_warnings(successor->earlier, graph, false, successor->warnings, &inherited);
    if (inherited.count + inherited.nomitted > 0) {
        weir_warnings_encode(&inherited, &bytes);
    }
    successor->inherited = weir_arena_slice(successor->arena, weir_buf_slice(&bytes));
    weir_buf_fini(&bytes);
    weir_job_warnings_fini(&inherited);
}

void weir_successor_compare(struct weir_successor *successor, struct weir_jobgraph *graph)
{
    weir_key_groups_inherit(graph, successor->earlier);
    weir_python_behavior_inherit(graph, successor->earlier);
    successor->match = weir_state_match(successor->earlier, graph, successor->arena);
    find_losses(successor, graph);
    explain_troubles(successor);
    if (successor->warnings != NULL) {
        inherit_warnings(successor, graph);
    }
}

/* --- planning --- */

static enum weir_rc plan_once(struct weir_successor *successor, const struct weir_script_question *question,
                              struct weir_script_options options, struct weir_script *script, struct weir_error *err)
{
    struct weir_jobgraph *graph = NULL;
    struct weir_error ignored;
    successor->graph = NULL;
    options.earlier = successor->earlier;
    options.running_copy = successor->copy.graph != NULL ? &successor->copy : NULL;
    weir_script_fini(script);
    enum weir_rc rc = weir_script_init(script, question, &options, err);
    if (rc != WEIR_OK || script->plan->problems.count > 0 || weir_script_only_job(script->plan, &graph, &ignored) != WEIR_OK) {
        return rc;
    }
    successor->graph = graph;
    successor->statement = 0;
    while (script->plan->results[successor->statement].graph != graph) {
        successor->statement++;
    }
    if (successor->name != NULL) {
        graph->name = weir_arena_strdup(graph->arena, successor->name);
    }
    if (successor->earlier != NULL) {
        weir_successor_compare(successor, graph);
    }
    return WEIR_OK;
}

enum weir_rc weir_successor_plan(struct weir_successor *successor, const struct weir_script_question *question,
                                 struct weir_script_options options, struct weir_script *script, struct weir_error *err)
{
    bool is_copy = successor->earlier != NULL && weir_database_copy_shape(successor->earlier) != NULL;
    successor->copy = (struct weir_running_copy){.graph = is_copy ? successor->earlier : NULL,
                                                 .is_replaced = !successor->is_round,
                                                 .forgets_gone_tables = successor->forgets_gone_tables,
                                                 .swept = successor->swept,
                                                 .arena = successor->arena};
    enum weir_rc rc = plan_once(successor, question, options, script, err);
    if (rc == WEIR_OK && successor->copy.unfit.count > 0) { /* (COPY-6) */
        rc = plan_once(successor, question, options, script, err);
    }
    if (rc == WEIR_OK && !successor->is_round && successor->copy.has_no_table) { /* (COPY-9) */
        successor->copy = (struct weir_running_copy){0};
        rc = plan_once(successor, question, options, script, err);
    }
    if (successor->graph != NULL && successor->drops_tables && successor->losses.count == 0) {
        struct weir_buf *encoded = &script->jobs[successor->statement].graph;
        successor->graph->settings.start.allows_loss = true;
        weir_buf_clear(encoded);
        rc = weir_jm_graph_encode(successor->graph, options.level, encoded, err);
    }
    return rc;
}
