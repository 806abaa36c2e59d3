#include "jobmanager/rest/state/rest_state.h"

#include "common/base/base64.h"
#include "common/base/clock.h"
#include "common/base/mem.h"
#include "common/layout/state_match.h"
#include "common/net/http_server.h"
#include "common/plan/spec_hosted.h"
#include "common/store/flink_savepoint.h"
#include "jobmanager/checkpoint/flink_offsets.h"
#include "jobmanager/daemon/services/jm_savepoints.h"
#include "jobmanager/plan/plan_version.h"
#include "jobmanager/rest/sql/rest_script_body.h"
#include "jobmanager/rest/sql/rest_script_json.h"
#include "jobmanager/script/flink_sources.h"

#include <inttypes.h>
#include <jansson.h>

static json_t *text_or_null(const char *text)
{
    return text == NULL ? json_null() : weir_rest_text(weir_slice_str(text));
}

/* NULL: the request is answered. */
static const char *needed_query(struct weir_rest_request *request, const char *name)
{
    const char *value = weir_http_request_query(request->http, name);
    if (value == NULL) {
        struct weir_error err;
        (void)weir_error_set(&err, WEIR_INVALID, "expected the query parameter \"%s\"", name);
        weir_rest_reply_failure(request, &err);
    }
    return value;
}

/* --- reading ----------------------------------------------------------------------------------- */

static json_t *list_operators(const struct weir_savepoint *savepoint)
{
    json_t *operators = json_array();
    struct weir_flow flow = weir_flow_trace(savepoint->graph, savepoint->arena);
    for (const struct weir_flow_node *node = flow.nodes; node < flow.nodes + flow.count; node++) {
        if (weir_flow_has_state(node->op)) {
            (void)json_array_append_new(operators, json_pack(
                "{s:o, s:o, s:i, s:b}", "operator", text_or_null(node->op->uid),
                "title", text_or_null(weir_layout_title(node, savepoint->arena)),
                "parallelism", (int)savepoint->graph->vertices[node->vertex].parallelism, "keyed", weir_layout_is_keyed(node->op)));
        }
    }
    return operators;
}

static void get_on_opened(void *ctx, struct weir_savepoint *savepoint, const struct weir_error *err)
{
    static const char *const origins[] = {
        [WEIR_SAVEPOINT_OF_RUNNING] = "running", [WEIR_SAVEPOINT_OF_STOPPED] = "stopped", [WEIR_SAVEPOINT_OF_BROKEN] = "broken"};
    if (savepoint == NULL) {
        weir_rest_reply_failure(ctx, err);
        return;
    }
    weir_rest_reply_json_take(ctx, 200, json_pack(
        "{s:o, s:o, s:o, s:I, s:I, s:s, s:I, s:i, s:o}", "path", text_or_null(savepoint->dir), "jobid", text_or_null(savepoint->job_id),
        "name", text_or_null(savepoint->graph->name), "checkpoint", (json_int_t)savepoint->checkpoint_id,
        "timestamp", (json_int_t)savepoint->at_ms, "origin", origins[savepoint->origin], "bytes", (json_int_t)savepoint->bytes,
        "maxParallelism", (int)savepoint->graph->settings.max_parallelism, "operators", list_operators(savepoint)));
    weir_savepoint_destroy(savepoint);
}

void weir_rest_state_get(struct weir_rest_request *request)
{
    const char *path = needed_query(request, "path");
    if (path != NULL) {
        weir_jm_savepoint_open(request->jm, path, get_on_opened, request);
    }
}

static void get_rows_on_done(void *ctx, enum weir_rc rc, struct weir_slice json, const struct weir_error *err)
{
    if (rc == WEIR_OK) {
        weir_rest_reply_text(ctx, WEIR_REST_JSON_TYPE, json);
    } else if (rc == WEIR_RESOURCE || rc == WEIR_REFUSED) { /* not 503, after which clients ask again */
        weir_rest_reply_errors(ctx, 500, err->text);
    } else {
        weir_rest_reply_failure(ctx, err);
    }
}

void weir_rest_state_get_rows(struct weir_rest_request *request)
{
    struct weir_jm_state_question question = {.key = weir_http_request_query(request->http, "key")};
    uint64_t slice, slices, only_counts;
    if ((question.path = needed_query(request, "path")) != NULL && (question.uid = needed_query(request, "operator")) != NULL &&
        weir_rest_query_number(request, "slice", 0, UINT32_MAX, &slice) &&
        weir_rest_query_number(request, "slices", 1, UINT32_MAX, &slices) &&
        weir_rest_query_number(request, "from", 0, INT64_MAX, &question.from) &&
        weir_rest_query_number(request, "count", 0, 1, &only_counts)) {
        question.slice = (uint32_t)slice;
        question.slices = (uint32_t)slices;
        question.only_counts = only_counts != 0;
        weir_jm_state_read(request->jm, &question, get_rows_on_done, request);
    }
}

static void get_flink_on_read(void *ctx, const struct weir_jm_flink_piece *piece, const struct weir_error *err)
{
    if (piece == NULL) {
        weir_rest_reply_failure(ctx, err);
        return;
    }
    uint8_t *text = weir_malloc(piece->bytes.len / 3 * 4 + 4);
    size_t len = (size_t)(weir_base64_write(text, piece->bytes) - text);
    weir_rest_reply_json_take(ctx, 200, json_pack("{s:o, s:I, s:s%}", "path", text_or_null(piece->dir), "size",
                                                  (json_int_t)piece->file_bytes, "data", (const char *)text, len));
    weir_free(text);
}

void weir_rest_state_get_flink(struct weir_rest_request *request)
{
    struct weir_jm_flink_piece piece = {0};
    if ((piece.dir = needed_query(request, "path")) != NULL && (piece.file = needed_query(request, "file")) != NULL &&
        weir_rest_query_number(request, "offset", 0, INT64_MAX, &piece.offset) &&
        weir_rest_query_number(request, "length", 0, WEIR_FLINK_PIECE_BYTES_MAX, &piece.bytes_max)) {
        weir_jm_savepoint_read_flink(request->jm, &piece, get_flink_on_read, request);
    }
}

/* --- comparing --------------------------------------------------------------------------------- */

/* One request from its arrival to its answer. One thread at a time has it. */
struct planning {
    struct weir_rest_request *request; /* NULL: answered */
    struct weir_script_options options;
    struct weir_stored_catalog catalog;
    struct weir_inquiry inquiry;
    char request_id[64]; /* a question may store passwords under it */
    uint64_t parallelism; /* of a job file */
    struct weir_jobgraph *saved;
    struct weir_flink_offsets *flink; /* instead, of a savepoint of Flink */
    struct weir_successor successor;
    uint64_t *vertex_bytes; /* of a job's tasks; NULL for a savepoint */
};

static void planning_destroy(void *ctx)
{
    struct planning *planning = ctx;
    if (planning->request != NULL) {
        weir_rest_reply_errors(planning->request, 503, "this JobManager is stopping or overloaded: repeat the request");
    }
    weir_stored_catalog_fini(&planning->catalog);
    weir_inquiry_fini(&planning->inquiry);
    weir_jobgraph_destroy(planning->saved);
    weir_flink_offsets_destroy(planning->flink);
    weir_arena_destroy(planning->successor.arena);
    weir_free(planning->vertex_bytes);
    weir_free(planning);
}

static json_t *describe_fate(const struct planning *planning, const struct weir_state_fate *fate, struct weir_arena *arena)
{
    static const char *const names[] = {
        [WEIR_FATE_KEPT] = "kept", [WEIR_FATE_CONVERTED] = "converted", [WEIR_FATE_NEW] = "new", [WEIR_FATE_LOST] = "lost"};
    const struct weir_flow_node *node = weir_state_fate_subject(fate);
    bool is_measured = planning->vertex_bytes != NULL && node == fate->saved && weir_layout_is_keyed(node->op);
    return json_pack("{s:o, s:o, s:s, s:o, s:b, s:o?}", "operator", text_or_null(node->op->uid),
                     "title", text_or_null(weir_layout_title(node, arena)),
                     "fate", names[fate->fate], "why", text_or_null(fate->why), "fromNowOn", fate->from_now_on, "bytes",
                     is_measured ? json_integer((json_int_t)planning->vertex_bytes[fate->saved->vertex]) : NULL);
}

json_t *weir_rest_state_changes(struct weir_table_changes given)
{
    json_t *changes = json_array();
    for (const struct weir_table_change *change = given.items; change < given.items + given.count; change++) {
        (void)json_array_append_new(changes, json_pack("{s:o, s:o, s:s}", "table", text_or_null(change->table),
                                                       "why", text_or_null(change->why), "stays", change->stays));
    }
    return changes;
}

static void reply_offsets(const struct planning *planning, struct weir_jobgraph *graph, const struct weir_sql_problems *notices)
{
    const struct weir_flink_sources sources = weir_flink_sources_continue(graph, planning->flink);
    json_t *states = json_array();
    for (size_t i = 0; i < sources.count; i++) {
        const struct weir_flink_fate *fate = &sources.fates[i];
        (void)json_array_append_new(states, json_pack("{s:o, s:o, s:s, s:o, s:b, s:n}", "operator", text_or_null(fate->name), "title",
                                                      text_or_null(fate->title), "fate", fate->fate, "why", text_or_null(fate->why),
                                                      "fromNowOn", false, "bytes"));
    }
    const char *refusal = sources.refusal.rc != WEIR_OK ? sources.refusal.text : NULL;
    weir_rest_reply_json_take(planning->request, 200, json_pack(
        "{s:o, s:[], s:o, s:o, s:b, s:o}", "states", states, "changes", "refusal", text_or_null(refusal), "advice", text_or_null(refusal),
        "ofFlink", true, "notices", weir_script_json_places(notices)));
}

static void reply_match(const struct planning *planning, const struct weir_sql_problems *notices)
{
    struct weir_arena *arena = planning->successor.arena;
    struct weir_state_match match = planning->successor.match;
    json_t *states = json_array();
    for (uint32_t i = 0; i < match.count; i++) {
        const struct weir_state_fate *fate = &match.items[i];
        if (fate->fate == WEIR_FATE_LOST || fate->node->op->tag != WEIR_OP_SINK) {
            (void)json_array_append_new(states, describe_fate(planning, fate, arena));
        }
    }
    struct weir_error err;
    const char *refusal = weir_state_match_check(planning->successor.losses, &err) == WEIR_OK ? NULL : err.text;
    json_t *changes = weir_rest_state_changes((struct weir_table_changes){match.changes, match.nchanges});
    weir_rest_reply_json_take(planning->request, 200, json_pack(
        "{s:o, s:o, s:o, s:o}", "states", states, "changes", changes, "refusal", text_or_null(refusal),
        "notices", weir_script_json_places(notices)));
}

static void compare_script(struct planning *planning)
{
    struct weir_script script = {0};
    struct weir_error err;
    struct weir_jobgraph *graph = NULL;
    enum weir_rc rc = weir_rest_script_plan(&script, weir_http_request_body(planning->request->http), &planning->options, &planning->successor, &err);
    if (weir_inquiry_is_open(&planning->inquiry)) {
        return;
    }
    if (rc == WEIR_OK && script.plan->problems.count > 0) {
        weir_rest_reply_json_take(planning->request, 400, weir_script_json_executed(&script, 0, NULL));
    } else if (rc != WEIR_OK || weir_script_only_job(script.plan, &graph, &err) != WEIR_OK) {
        weir_rest_reply_failure(planning->request, &err);
    } else if (planning->flink != NULL) {
        reply_offsets(planning, graph, &script.plan->notices);
    } else {
        reply_match(planning, &script.plan->notices);
    }
    weir_script_fini(&script);
}

static void compare_job_file(struct planning *planning)
{
    struct weir_rest_request *request = planning->request;
    const char *name = weir_http_request_query(request->http, "name");
    struct weir_jobgraph *graph = NULL;
    struct weir_error err;
    if (weir_jm_plan_job_file(request->jm, weir_http_request_body(request->http), name != NULL ? name : "job.yaml",
                              (uint32_t)planning->parallelism, 0, NULL, &graph, &err) == WEIR_OK) {
        weir_plan_version_inherit(graph, planning->successor.earlier);
        weir_successor_compare(&planning->successor, graph);
        reply_match(planning, &(struct weir_sql_problems){0});
    } else {
        weir_rest_reply_failure(request, &err);
    }
    weir_jobgraph_destroy(graph);
}

static bool is_job_file(const struct weir_rest_request *request)
{
    const char *type = weir_http_request_header(request->http, "Content-Type");
    return type != NULL && strstr(type, "yaml") != NULL;
}

/* On a pool thread. */
static void compare(void *ctx)
{
    struct planning *planning = ctx;
    if (is_job_file(planning->request)) {
        compare_job_file(planning);
    } else {
        compare_script(planning);
    }
    planning->request = weir_inquiry_is_open(&planning->inquiry) ? planning->request : NULL;
}

/* job: NULL if the graph is a savepoint's. Either the graph or the offsets are NULL. */
static void begin_comparing(struct weir_rest_request *request, const struct weir_jobgraph *saved, const struct weir_job_view *job,
                            struct weir_flink_offsets *offsets_take)
{
    struct planning *planning = weir_calloc(1, sizeof(*planning));
    planning->flink = offsets_take;
    if (!weir_rest_query_number(request, "parallelism", 0, WEIR_PARALLELISM_MAX, &planning->parallelism)) {
        planning_destroy(planning);
        return;
    }
    struct weir_jm_level_view level;
    weir_jm_level_view(request->jm, &level);
    planning->request = request;
    planning->saved = saved != NULL ? weir_jobgraph_ref(saved) : NULL;
    planning->successor = (struct weir_successor){.earlier = saved, .arena = weir_arena_create(0)};
    planning->vertex_bytes = job == NULL ? NULL : weir_calloc(saved->nvertices, sizeof(*planning->vertex_bytes));
    for (uint32_t i = 0; job != NULL && i < job->ntasks; i++) {
        planning->vertex_bytes[job->tasks[i].vertex] += job->tasks[i].counters.state_bytes;
    }
    weir_stored_catalog_share(weir_jm_catalog(request->jm), &planning->catalog);
    (void)snprintf(planning->request_id, sizeof(planning->request_id), "%" PRId64 " %" PRId64, weir_clock_wall_ms(weir_jm_clock(request->jm)),
                   weir_clock_mono_ns(weir_jm_clock(request->jm)));
    planning->options = (struct weir_script_options){.defaults = weir_jm_config(request->jm), .clock = weir_jm_clock(request->jm),
                                                     .catalog = &planning->catalog, .level = level.level, .request_id = planning->request_id,
                                                     .only_checks = true, .inquiry = &planning->inquiry};
    if (!weir_inquiry_plan(&planning->inquiry, request->jm, compare, planning_destroy, planning_destroy, planning)) {
        planning_destroy(planning);
    }
}

static void plan_on_job(struct weir_rest_request *request, const struct weir_jobgraph *graph, const struct weir_job_view *job)
{
    begin_comparing(request, graph, job, NULL);
}

static void plan_on_opened(void *ctx, struct weir_savepoint *savepoint, struct weir_flink_offsets *offsets, const struct weir_error *err)
{
    if (savepoint != NULL || (offsets != NULL && !is_job_file(ctx))) {
        begin_comparing(ctx, savepoint != NULL ? savepoint->graph : NULL, NULL, offsets);
    } else {
        weir_rest_reply_failure(ctx, err);
        weir_flink_offsets_destroy(offsets);
    }
    weir_savepoint_destroy(savepoint);
}

/* Finds the job or opens the savepoint that the parameter "against" names. */
static void find_against(struct weir_rest_request *request,
                         void (*on_job)(struct weir_rest_request *request, const struct weir_jobgraph *graph, const struct weir_job_view *job),
                         weir_jm_any_savepoint_fn *on_opened)
{
    const char *against = needed_query(request, "against");
    struct weir_job_view job;
    struct weir_error err;
    if (against == NULL) {
        return;
    }
    if (weir_jm_job_find(request->jm, weir_slice_str(against), &job) && job.graph != NULL) {
        on_job(request, job.graph, &job);
    } else if (strchr(against, '/') != NULL) {
        weir_jm_savepoint_open_any(request->jm, against, on_opened, request);
    } else {
        (void)weir_error_set(&err, WEIR_NOT_FOUND, "there is no job %s", against);
        weir_rest_reply_failure(request, &err);
    }
}

void weir_rest_state_plan(struct weir_rest_request *request)
{
    find_against(request, plan_on_job, plan_on_opened);
}

/* --- the steps of a Flink program -------------------------------------------------------------- */

/* JSON's null if no function of the job names a runtime. */
static json_t *runtime_of(const struct weir_jobgraph *graph)
{
    for (uint32_t i = 0; i < graph->nuser_calls; i++) {
        if (graph->user_calls[i]->def.has_flink) {
            return json_string(weir_flink_name(graph->user_calls[i]->def.flink));
        }
    }
    return json_null();
}

static void reply_steps(struct weir_rest_request *request, const struct weir_jobgraph *graph, const struct weir_job_view *job)
{
    (void)job;
    json_t *hosted = json_array(), *tables = json_array();
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            const struct weir_opspec *op = vertex->ops[i];
            const struct weir_hosted_spec *chain = weir_hosted_of(op);
            for (uint32_t k = 0; chain != NULL && k < chain->nstates; k++) {
                (void)json_array_append_new(hosted, json_pack("{s:o, s:o}", "id", text_or_null(chain->states[k].id),
                                                              "name", text_or_null(chain->states[k].name)));
            }
            if (op->tag == WEIR_OP_SOURCE || op->tag == WEIR_OP_SINK) {
                (void)json_array_append_new(tables, text_or_null(op->u.io.table->name));
            }
        }
    }
    weir_rest_reply_json_take(request, 200, json_pack("{s:o, s:o, s:o}", "hosted", hosted, "tables", tables, "flink", runtime_of(graph)));
}

static void steps_on_opened(void *ctx, struct weir_savepoint *savepoint, struct weir_flink_offsets *offsets, const struct weir_error *err)
{
    weir_flink_offsets_destroy(offsets);
    if (savepoint == NULL) {
        weir_rest_reply_failure(ctx, err);
    } else {
        reply_steps(ctx, savepoint->graph, NULL);
    }
    weir_savepoint_destroy(savepoint);
}

void weir_rest_state_get_steps(struct weir_rest_request *request)
{
    find_against(request, reply_steps, steps_on_opened);
}
