/*
 * POST /jobs/ID/releases. The request plans the new text, has a TaskManager check its tables, compares
 * it with the states that it could start from (release/release_starts.h), and then opens the release.
 * Nothing stops before that record is committed, and nothing after it depends on this request.
 */
#include "jobmanager/rest/state/rest_releases.h"

#include "common/base/clock.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/fs/fs.h"
#include "common/layout/owed_heir.h"
#include "common/layout/state_match.h"
#include "common/net/http_server.h"
#include "common/plan/watermark_reset.h"
#include "jobmanager/api/jm_code.h"
#include "jobmanager/api/jm_secrets.h"
#include "jobmanager/daemon/services/jm_releases.h"
#include "jobmanager/daemon/services/jm_rescale.h"
#include "jobmanager/daemon/services/jm_savepoints.h"
#include "jobmanager/release/release_leftovers.h"
#include "jobmanager/release/release_parallelism.h"
#include "jobmanager/release/release_plan.h"
#include "jobmanager/release/release_starts.h"
#include "jobmanager/release/release_text.h"
#include "jobmanager/release/release_watermark.h"
#include "jobmanager/rest/sql/rest_script_body.h"
#include "jobmanager/rest/sql/rest_script_json.h"
#include "jobmanager/rest/state/rest_state.h"
#include "jobmanager/script/script_release.h"
#include "jobmanager/sql/copy_tables.h"
#include "jobmanager/sql/database_copy.h"
#include "proto/books.h"

#include <inttypes.h>
#include <jansson.h>

/* What one start would keep. */
struct comparison {
    const struct weir_release_start *start;
    json_t *states, *changes;
    struct weir_error loss; /* OK if nothing is lost */
    bool loses_position;    /* of a source */
    struct weir_leftovers leftovers;
};

/* One request from its arrival to its answer. One thread at a time has it. */
struct asking {
    struct weir_rest_request *request; /* NULL: answered */
    struct weir_arena *arena;
    json_t *body;
    struct weir_ha_release release; /* filled step by step */
    struct weir_stored_catalog catalog;
    struct weir_inquiry inquiry;
    struct weir_secret_keeper keeper; /* has the passwords of the new text */
    struct weir_code_files files;     /* that were uploaded for the new text */
    uint32_t level;
    struct weir_job_start start; /* as asked for; its savepoint is chosen last */
    struct weir_jobgraph *graph, *old_graph;
    struct weir_jobgraph *copy;  /* of the old job, if that copies a database and gets its own text again, as in a rescaling */
    struct weir_jobgraph *saved; /* of the start that is being compared; NULL if it has no state */
    uint64_t *vertex_bytes;      /* of the old job's tasks; NULL if it has ended */
    struct weir_release_starts starts;
    uint32_t next_start;
    struct comparison compared, newest; /* `newest` is the first one that was compared */
    struct weir_error unread;           /* the error of the first savepoint that could not be read */
    struct weir_buf encoded;            /* the graph, without its savepoint */
    struct weir_error unfit;            /* what the check of its tables has found */
    struct weir_ha_bounds rescaling;    /* which the way back is to keep */
    const char *rescaling_note;         /* a sentence about the parallelism that it does not keep, or NULL */
};

static void asking_destroy(void *ctx)
{
    struct asking *asking = ctx;
    if (asking->request != NULL) {
        weir_rest_reply_errors(asking->request, 503, "this JobManager is stopping, overloaded or no longer leads: repeat the request");
    }
    json_decref(asking->body);
    json_decref(asking->compared.states);
    json_decref(asking->compared.changes);
    json_decref(asking->newest.states);
    json_decref(asking->newest.changes);
    weir_buf_fini(&asking->encoded);
    weir_stored_catalog_fini(&asking->catalog);
    weir_inquiry_fini(&asking->inquiry);
    weir_jobgraph_destroy(asking->graph);
    weir_jobgraph_destroy(asking->old_graph);
    weir_jobgraph_destroy(asking->copy);
    weir_jobgraph_destroy(asking->saved);
    weir_arena_destroy(asking->arena);
    weir_free(asking);
}

static void reply_take(struct asking *asking, unsigned status, json_t *document)
{
    weir_rest_reply_json_take(asking->request, status, document);
    asking->request = NULL;
}

static void reply_error(struct asking *asking, const struct weir_error *err)
{
    json_t *document = weir_rest_errors(err->text);
    (void)json_object_set_new(document, "problems", json_array());
    reply_take(asking, weir_rest_status(err->rc), document);
}

static void refuse(struct asking *asking, const struct weir_error *err)
{
    reply_error(asking, err);
    asking_destroy(asking);
}

static void accept_as(struct asking *asking, const struct weir_ha_release *release)
{
    reply_take(asking, 202, json_pack("{s:I, s:s, s:s*}", "number", (json_int_t)release->number, "job", release->job_id, "rescaling",
                                      asking->rescaling_note));
    asking_destroy(asking);
}

static const char *text_of(const struct asking *asking, const char *key, const char *fallback)
{
    const char *text = json_string_value(json_object_get(asking->body, key));
    return text != NULL ? text : fallback;
}

static bool is_set(const struct asking *asking, const char *key)
{
    return json_is_true(json_object_get(asking->body, key));
}

static bool wants_scratch(const struct asking *asking)
{
    return strcmp(text_of(asking, "from", ""), "scratch") == 0;
}

/* False: the request is answered and freed. */
static bool find_old_job(struct asking *asking, struct weir_job_view *out_job)
{
    struct weir_jm *jm = asking->request->jm;
    if (weir_jm_leads(jm) && weir_jm_job_find(jm, weir_slice_str(asking->release.old_job_id), out_job)) {
        return true;
    }
    asking_destroy(asking);
    return false;
}

/* --- 4. opening the release -------------------------------------------------------------------- */

static void open_on_done(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    struct asking *asking = ctx;
    if (rc == WEIR_OK) {
        accept_as(asking, &asking->release);
    } else {
        refuse(asking, err);
    }
}

/* start_dir: NULL for the savepoint that stops the job, and for none. */
static void open_release(struct asking *asking, const char *start_dir)
{
    struct weir_ha_release *release = &asking->release;
    const struct weir_release_start *start = asking->compared.start;
    struct weir_job_view old;
    struct weir_error err;
    if (!find_old_job(asking, &old)) {
        return;
    }
    release->way = start->way;
    if (start->way == WEIR_RELEASE_BY_STOP) {
        char *dir = weir_jm_savepoint_dir_copy(asking->request->jm, &old, release->job_id, &err);
        if (dir == NULL) {
            refuse(asking, &err);
            return;
        }
        release->stop_dir = weir_arena_strdup(asking->arena, dir);
        weir_free(dir);
    }
    release->start_dir = start->from == WEIR_RELEASE_FROM_STOP ? release->stop_dir : start_dir;
    release->at_ms = weir_clock_wall_ms(weir_jm_clock(asking->request->jm));
    asking->start.dir = release->start_dir;
    if (asking->level >= WEIR_LEVEL_0_6) {
        asking->start.leftovers = asking->compared.leftovers.items;
        asking->start.nleftovers = asking->compared.leftovers.count;
    }
    asking->graph->settings.start = asking->start;
    struct weir_buf encoded = {0};
    if (weir_jm_graph_encode(asking->graph, asking->level, &encoded, &err) == WEIR_OK) {
        release->graph = weir_buf_slice(&encoded);
        weir_jm_releases_open(asking->request->jm, release, open_on_done, asking);
    } else {
        refuse(asking, &err);
    }
    weir_buf_fini(&encoded);
}

static void copy_on_done(void *ctx, struct weir_savepoint *savepoint_take, const struct weir_error *err)
{
    struct asking *asking = ctx;
    if (savepoint_take == NULL) {
        struct weir_error refusal;
        (void)weir_error_set(&refusal, weir_rest_status(err->rc) >= 500 ? err->rc : WEIR_STATE,
                             "no savepoint can be made of the job's last checkpoint: %s", err->text);
        refuse(asking, &refusal);
        return;
    }
    asking->release.checkpoint_id = asking->compared.start->way == WEIR_RELEASE_BY_REWIND ? savepoint_take->checkpoint_id : 0;
    open_release(asking, weir_arena_strdup(asking->arena, savepoint_take->dir));
    weir_savepoint_destroy(savepoint_take);
}

/* The way back uses the folder that its own plan names, since the fault may be in the old job's. */
static void copy_checkpoint(struct asking *asking)
{
    const struct weir_job_view named = {.id = asking->release.old_job_id, .graph = asking->graph};
    struct weir_error ignored;
    char *dir = asking->release.back_to != 0 ? weir_jm_savepoint_dir_copy(asking->request->jm, &named, asking->release.job_id, &ignored) : NULL;
    char *parent = dir != NULL ? weir_fs_dirname_copy(dir) : NULL;
    const struct weir_savepoint_order order = {.id = asking->release.job_id, .parent = parent};
    weir_jm_savepoint_from(asking->request->jm, asking->release.old_job_id, &order, copy_on_done, asking);
    weir_free(parent);
    weir_free(dir);
}

static enum weir_rc check_consent(const struct asking *asking, struct weir_error *err)
{
    const struct comparison *compared = &asking->compared;
    if (compared->loss.rc != WEIR_OK && !is_set(asking, "allowLoss")) {
        return weir_error_set(err, WEIR_STATE, "%s. Nothing was stopped. \"allowLoss\" (-n) starts without that state", compared->loss.text);
    }
    if (compared->start->is_stale && !wants_scratch(asking) && !is_set(asking, "allowDuplicates")) {
        return weir_error_set(err, WEIR_STATE, "only an older state fits release %" PRIu32 ": %s. Nothing was stopped. \"allowDuplicates\" "
                              "(--allow-duplicates) accepts that%s%s%s", asking->release.back_to, compared->start->twice,
                              asking->newest.start != NULL && !asking->newest.start->is_stale
                                  ? "; \"allowLoss\" (-n) goes on from the newest state instead, without what does not fit" : "",
                              asking->newest.loss.rc != WEIR_OK ? ". There, " : "", asking->newest.loss.text);
    }
    if (asking->unfit.rc != WEIR_OK) {
        return weir_error_set(err, WEIR_STATE, "the new job could not run: %.380s. Nothing was stopped. \"skipCheck\" (--skip-check) "
                              "releases it all the same", asking->unfit.text);
    }
    return WEIR_OK;
}

/* NULL unless the watermark is to be set back. */
static const char *explain_reset(const struct asking *asking, bool is_inherited)
{
    if (!asking->start.resets_watermark) {
        return NULL;
    }
    struct weir_buf text = {0};
    weir_buf_put_str(&text, is_inherited ? "An earlier release has set the watermark back, so this one does it again. " : "");
    weir_watermark_reset_explain(&asking->start, &text);
    const char *copy = weir_arena_strndup(asking->arena, text.data, text.len);
    weir_buf_fini(&text);
    return copy;
}

/* True if the start is a savepoint behind which the old job has run. */
static bool abandons_job(const struct weir_release_start *start)
{
    return start->from == WEIR_RELEASE_FROM_FOLDER && (start->is_stale || start->way == WEIR_RELEASE_BY_REWIND);
}

static void conclude(struct asking *asking)
{
    const struct weir_release_start *start = asking->compared.start;
    struct weir_job_view old;
    struct weir_error err;
    if (!find_old_job(asking, &old)) {
        return;
    }
    bool inherits_reset = abandons_job(start) && weir_release_watermark_inherit(weir_jm_releases_line(asking->request->jm, old.id),
                                                                                asking->old_graph, start->dir, &asking->start);
    const char *refusal = check_consent(asking, &err) == WEIR_OK ? NULL : err.text;
    const char *reads = !asking->compared.loses_position ? start->reads
                        : "each table whose state is kept from its saved position, and any other from where its options say, "
                          "so rows may be left out or read twice";
    if (is_set(asking, "dryRun")) {
        reply_take(asking, 200, json_pack("{s:I, s:o, s:O, s:o?, s:o?, s:s*, s:O, s:s*, s:s*}", "number", (json_int_t)asking->release.number, "reads",
                                          weir_rest_text(weir_slice_str(reads)), "state", asking->compared.states, "twice",
                                          start->twice == NULL ? NULL : weir_rest_text(weir_slice_str(start->twice)), "refusal",
                                          refusal == NULL ? NULL : weir_rest_text(weir_slice_str(refusal)), "rescaling",
                                          asking->rescaling_note, "changes", asking->compared.changes,
                                          "watermark", explain_reset(asking, inherits_reset), "passwords",
                                          weir_secret_keeper_warning(&asking->keeper)));
        asking_destroy(asking);
    } else if (refusal != NULL) {
        refuse(asking, &err);
    } else if (start->from == WEIR_RELEASE_FROM_CHECKPOINT) {
        copy_checkpoint(asking);
    } else {
        open_release(asking, start->dir);
    }
}

/* --- 3. choosing the state --------------------------------------------------------------------- */

static void add_state(struct asking *asking, const struct weir_flow_node *node, enum weir_fate fate, const char *why,
                      bool from_now_on)
{
    static const char *const names[] = {
        [WEIR_FATE_KEPT] = "kept", [WEIR_FATE_CONVERTED] = "converted", [WEIR_FATE_NEW] = "new", [WEIR_FATE_LOST] = "lost"};
    enum weir_release_state from = asking->compared.start->from;
    bool is_measured = fate != WEIR_FATE_NEW && asking->vertex_bytes != NULL && weir_layout_is_keyed(node->op) &&
                       (from == WEIR_RELEASE_FROM_STOP || from == WEIR_RELEASE_FROM_NOTHING);
    (void)json_array_append_new(asking->compared.states, json_pack(
        "{s:o, s:o, s:s, s:o?, s:o, s:b}", "step", weir_rest_text(weir_slice_str(weir_layout_title(node, asking->arena))),
        "operator", weir_rest_text(weir_slice_str(node->op->uid)), "fate", names[fate],
        "bytes", is_measured ? json_integer((json_int_t)asking->vertex_bytes[node->vertex]) : NULL,
        "why", weir_rest_text(weir_slice_str(why != NULL ? why : "")), "fromNowOn", from_now_on));
}

static void add_all_states(struct asking *asking, const struct weir_jobgraph *graph, enum weir_fate fate, const char *why)
{
    struct weir_flow flow = weir_flow_trace(graph, asking->arena);
    for (const struct weir_flow_node *node = flow.nodes; node < flow.nodes + flow.count; node++) {
        if (weir_flow_has_state(node->op) && node->op->tag != WEIR_OP_SINK) {
            add_state(asking, node, fate, why, false);
        }
    }
}

/* Adds the tables in which rows of the abandoned job stay to the changes. */
static void compare_leftovers(struct asking *asking)
{
    struct comparison *compared = &asking->compared;
    const struct weir_abandonment abandonment = {asking->saved, asking->old_graph, asking->graph, asking->release.old_job_id,
                                                 compared->start->is_stale};
    compared->leftovers = weir_release_leftovers_find(&abandonment, asking->arena);
    for (uint32_t i = 0; i < compared->leftovers.count; i++) {
        const struct weir_leftover *leftover = &compared->leftovers.items[i];
        struct weir_table_change change = {leftover->table, leftover->why, WEIR_LEFTOVER_STAYS};
        json_t *changes = weir_rest_state_changes((struct weir_table_changes){&change, leftover->why != NULL});
        (void)json_array_extend(compared->changes, changes);
        json_decref(changes);
    }
}

/* On a pool thread. */
static void compare(void *ctx)
{
    struct asking *asking = ctx;
    struct comparison *compared = &asking->compared;
    compared->states = json_array();
    if (asking->saved == NULL) {
        add_all_states(asking, asking->old_graph, WEIR_FATE_LOST, "the release starts from scratch");
        add_all_states(asking, asking->graph, WEIR_FATE_NEW, NULL);
        compared->changes = weir_rest_state_changes(weir_table_changes_from_scratch(asking->old_graph, asking->arena));
        return;
    }
    struct weir_state_match match = weir_state_match(asking->saved, asking->graph, asking->arena);
    compared->changes = weir_rest_state_changes((struct weir_table_changes){match.changes, match.nchanges});
    if (abandons_job(compared->start)) {
        compare_leftovers(asking);
    }
    for (const struct weir_state_fate *fate = match.items; fate < match.items + match.count; fate++) {
        const struct weir_flow_node *node = fate->saved != NULL ? fate->saved : fate->node;
        if (fate->fate == WEIR_FATE_LOST || node->op->tag != WEIR_OP_SINK) {
            add_state(asking, node, fate->fate, fate->why, fate->from_now_on);
        }
        compared->loses_position |= fate->fate == WEIR_FATE_LOST && node->op->tag == WEIR_OP_SOURCE;
        if (fate->fate == WEIR_FATE_LOST && (compared->loss.rc == WEIR_OK || !fate->follows)) {
            (void)weir_error_set(&compared->loss, WEIR_STATE, "the state of %.48s, %.48s, would be lost: %.230s", node->op->uid,
                                 weir_layout_title(node, asking->arena), fate->why);
        }
    }
}

static void try_next_start(struct asking *asking);

/* Only the way back looks further than the newest state. */
static void compare_on_done(void *ctx)
{
    struct asking *asking = ctx;
    if (asking->compared.loss.rc == WEIR_OK || asking->release.back_to == 0 || is_set(asking, "allowLoss")) {
        conclude(asking);
        return;
    }
    if (asking->newest.start == NULL) {
        asking->newest = asking->compared;
        json_incref(asking->newest.states);
        json_incref(asking->newest.changes);
    }
    try_next_start(asking);
}

static void begin_comparing(struct asking *asking, const struct weir_jobgraph *saved)
{
    weir_jobgraph_destroy(asking->saved);
    asking->saved = weir_jobgraph_ref(saved);
    if (!weir_jm_plan(asking->request->jm, compare, compare_on_done, asking_destroy, asking)) {
        asking_destroy(asking);
    }
}

/* Notes the loss of rows that the sinks of that job owe in a checkpoint; 0: its newest. Only the newest
 * has books here, so for any other the new job's tasks find out. */
static void check_owed_rows(struct asking *asking, const struct weir_jobgraph *saved, const char *job_id, uint64_t checkpoint)
{
    struct weir_books books;
    struct weir_error ignored;
    bool is_known = weir_books_decode(weir_jm_job_books(asking->request->jm, job_id), &books, &ignored) == WEIR_OK &&
                    (checkpoint == 0 || checkpoint == books.checkpoint);
    for (size_t i = 0; is_known && i < books.nsteps && books.steps[i].vertex < saved->nvertices; i++) {
        const struct weir_vertex *vertex = &saved->vertices[books.steps[i].vertex];
        const struct weir_opspec *sink = vertex->ops[vertex->nops - 1];
        if (books.steps[i].owed.rows > 0 && sink->tag == WEIR_OP_SINK && weir_owed_heir(asking->graph, sink) == NULL) {
            (void)weir_error_set(&asking->compared.loss, WEIR_STATE, "the old job still owes %" PRIu64 " rows to table %.48s, which would be lost: only a "
                                 "table of that name, connector, columns and key that is written at least once can take them",
                                 books.steps[i].owed.rows, sink->u.io.table->name);
        }
    }
    weir_books_fini(&books);
}

static void folder_on_opened(void *ctx, struct weir_savepoint *savepoint_take, const struct weir_error *err)
{
    struct asking *asking = ctx;
    if (savepoint_take != NULL) {
        if (savepoint_take->origin != WEIR_SAVEPOINT_OF_STOPPED) {
            check_owed_rows(asking, savepoint_take->graph, savepoint_take->job_id, savepoint_take->checkpoint_id);
        }
        begin_comparing(asking, savepoint_take->graph);
        weir_savepoint_destroy(savepoint_take);
    } else if (weir_rest_status(err->rc) >= 500) {
        refuse(asking, err);
    } else {
        asking->unread = asking->unread.rc == WEIR_OK ? *err : asking->unread;
        try_next_start(asking);
    }
}

/* Nothing fits, so the newest state is the one that the answer is about. */
static void conclude_without_fit(struct asking *asking)
{
    struct weir_error err;
    if (asking->newest.start != NULL) {
        asking->compared = asking->newest;
        json_incref(asking->compared.states);
        json_incref(asking->compared.changes);
        conclude(asking);
        return;
    }
    const char *why = asking->unread.rc != WEIR_OK                               ? asking->unread.text
                      : asking->old_graph->settings.checkpoint_interval_ms == 0 ? "it takes no checkpoints (execution.checkpointing.interval)"
                      : asking->vertex_bytes != NULL                             ? "it has no completed checkpoint, and cannot take one now"
                                                                                 : "it has ended without a savepoint or a kept checkpoint";
    (void)weir_error_set(&err, WEIR_STATE, "the state of job %s cannot be taken over: %.300s. \"from\": \"scratch\" (--scratch) starts "
                         "without state", asking->release.old_job_id, why);
    refuse(asking, &err);
}

static void try_next_start(struct asking *asking)
{
    const struct weir_release_starts *starts = &asking->starts;
    bool goes_back = asking->release.back_to != 0;
    const struct weir_release_start *start = &starts->items[asking->next_start];
    json_decref(asking->compared.states);
    json_decref(asking->compared.changes);
    asking->compared = (struct comparison){.start = wants_scratch(asking) ? &starts->scratch : start};
    if (wants_scratch(asking)) {
        begin_comparing(asking, NULL);
    } else if (asking->next_start++ == starts->count || (start->is_stale && !goes_back)) {
        conclude_without_fit(asking);
    } else if (start->from == WEIR_RELEASE_FROM_FOLDER) {
        weir_jm_savepoint_open(asking->request->jm, start->dir, folder_on_opened, asking);
    } else {
        if (start->from == WEIR_RELEASE_FROM_CHECKPOINT) {
            check_owed_rows(asking, asking->old_graph, asking->release.old_job_id, 0);
        }
        begin_comparing(asking, asking->old_graph);
    }
}

static enum weir_rc check_old_job(struct weir_jm *jm, const struct weir_job_view *old, struct weir_error *err)
{
    enum weir_meta_state state = weir_jm_releases_job(jm, old->id)->state;
    if (old->graph == NULL) {
        return weir_error_set(err, WEIR_STATE, "the plan of job %s cannot be read; submit the text as a new job", old->id);
    }
    if (old->state == WEIR_JOB_RECONCILING) {
        return weir_error_set(err, WEIR_AGAIN, "a new leader is still looking for the job's tasks; repeat the request");
    }
    if (state == WEIR_META_CANCELLING || state == WEIR_META_FAILING) {
        return weir_error_set(err, WEIR_STATE, "job %s is ending; repeat the release when it has ended", old->id);
    }
    return WEIR_OK;
}

/* The check of the tables may have taken seconds, so the old job is judged only now. */
static void list_starts(struct asking *asking)
{
    struct weir_job_view old;
    struct weir_error err;
    if (!find_old_job(asking, &old)) {
        return;
    }
    struct weir_jm *jm = asking->request->jm;
    const struct weir_meta_line *line = weir_jm_releases_line(jm, old.id);
    if (line != NULL && weir_meta_line_newest(line)->number >= asking->release.number) {
        asking_destroy(asking); /* perhaps by this very request, so the repetition gets the right answer */
        return;
    }
    if (check_old_job(jm, &old, &err) != WEIR_OK || weir_jm_releases_check_room(jm, &old, asking->graph, &err) != WEIR_OK) {
        refuse(asking, &err);
        return;
    }
    asking->old_graph = weir_jobgraph_ref(old.graph);
    if (!weir_job_state_terminal(old.state)) {
        asking->vertex_bytes = weir_arena_zalloc(asking->arena, old.graph->nvertices * sizeof(*asking->vertex_bytes));
    }
    for (uint32_t i = 0; asking->vertex_bytes != NULL && i < old.ntasks; i++) {
        asking->vertex_bytes[old.tasks[i].vertex] += old.tasks[i].counters.state_bytes;
    }
    bool goes_back = asking->release.back_to != 0;
    if (goes_back && !json_is_integer(json_object_get(asking->body, "parallelism"))) {
        asking->rescaling_note = weir_release_parallelism_tell(asking->graph, old.graph, asking->rescaling.pins.count > 0, asking->arena);
    }
    asking->starts = weir_release_starts_list(weir_jm_releases_job(jm, old.id), &old, line, goes_back && asking->level >= WEIR_LEVEL_0_6,
                                              weir_clock_wall_ms(weir_jm_clock(jm)), asking->arena);
    try_next_start(asking);
}

static void tables_on_checked(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    struct asking *asking = ctx;
    if (rc != WEIR_OK && rc != WEIR_STATE) {
        refuse(asking, err);
        return;
    }
    asking->unfit = *err;
    list_starts(asking);
}

static void code_on_claimed(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    struct asking *asking = ctx;
    struct weir_job_view old;
    if (rc != WEIR_OK) {
        refuse(asking, err);
    } else if (is_set(asking, "skipCheck")) {
        list_starts(asking);
    } else if (find_old_job(asking, &old)) {
        weir_jm_releases_check_tables(asking->request->jm, &old, weir_buf_slice(&asking->encoded), tables_on_checked, asking);
    }
}

static void secrets_on_stored(void *ctx, enum weir_rc rc, const struct weir_error *err)
{
    struct asking *asking = ctx;
    if (rc != WEIR_OK) {
        refuse(asking, err);
    } else {
        weir_jm_code_claim(asking->request->jm, weir_buf_slice(&asking->encoded), code_on_claimed, asking);
    }
}

/* A dry run stores the passwords too, since the check of the tables needs them. */
static void plan_on_done(void *ctx)
{
    struct asking *asking = ctx;
    if (asking->request == NULL) {
        asking_destroy(asking);
    } else {
        weir_jm_secrets_store(asking->request->jm, &asking->keeper, secrets_on_stored, asking);
    }
}

/* --- 2. planning, on a pool thread ------------------------------------------------------------- */

/* Reports what a release cannot run, and returns the index of the job's statement. */
static uint32_t check_statements(const struct asking *asking, struct weir_sql_plan *plan)
{
    uint32_t found = plan->nresults;
    for (uint32_t i = 0; i < plan->nresults; i++) {
        const struct weir_sql_result *result = &plan->results[i];
        bool is_job = result->kind == WEIR_SQL_RESULT_JOB;
        if (!weir_script_has_stored(result, &asking->catalog)) {
            weir_sql_problem(&plan->problems, result->pos, "a release does not change the stored catalog; run this statement first, by itself");
        } else if (is_job && found < i) {
            weir_sql_problem(&plan->problems, result->pos, "a release is one job, and this is a second; join the INSERTs in a statement set");
        } else if (!is_job && result->kind != WEIR_SQL_RESULT_DONE) {
            weir_sql_problem(&plan->problems, result->pos, "a release runs only definitions and one INSERT or statement set; leave this out");
        }
        found = is_job ? i : found;
    }
    if (found == plan->nresults && plan->problems.count == 0) {
        weir_sql_problem(&plan->problems, (struct weir_expr_pos){0}, "the text starts no job; expected one INSERT or one statement set");
    }
    return found;
}

static void plan_script(struct asking *asking)
{
    struct weir_running_copy copy = {.graph = asking->copy, .is_replaced = true, .arena = asking->arena};
    const struct weir_script_options options = {.defaults = weir_jm_config(asking->request->jm), .clock = weir_jm_clock(asking->request->jm),
                                                .catalog = &asking->catalog, .level = asking->level,
                                                .request_id = asking->release.job_id, .only_checks = true, .inquiry = &asking->inquiry,
                                                .running_copy = asking->copy != NULL ? &copy : NULL};
    const struct weir_script_question question = {.text = weir_slice_str(text_of(asking, "text", "")),
                                                  .session = weir_slice_str(text_of(asking, "session", "")),
                                                  .files = asking->files,
                                                  .name = text_of(asking, "name", NULL),
                                                  .parallelism = asking->release.parallelism};
    struct weir_script script = {0};
    struct weir_error err;
    if (weir_script_init(&script, &question, &options, &err) != WEIR_OK) {
        if (!weir_inquiry_is_open(&asking->inquiry)) {
            reply_error(asking, &err);
        }
        goto out;
    }
    uint32_t statement = script.plan->problems.count == 0 ? check_statements(asking, script.plan) : 0;
    if (script.plan->problems.count > 0) {
        json_t *refusal = weir_script_json_checked(&script);
        (void)json_object_del(refusal, "results");
        (void)json_object_del(refusal, "notices");
        reply_take(asking, 400, refusal);
        goto out;
    }
    weir_script_release_describe(&script, statement, asking->arena, &asking->release);
    asking->keeper = weir_secret_keeper_copy(&script.plan->keeper, asking->arena);
    asking->graph = script.plan->results[statement].graph;
    script.plan->results[statement].graph = NULL;
out:
    weir_script_fini(&script);
}

/* A parallelism that the request names must fit. A rescaling that does not is left out, and the answer says so. */
static enum weir_rc restore_plan(struct asking *asking, struct weir_error *err)
{
    const struct weir_ha_bounds *rescaling = &asking->rescaling;
    uint32_t asked = (uint32_t)json_integer_value(json_object_get(asking->body, "parallelism"));
    uint32_t parallelism = asked != 0 ? asked : rescaling->pins.count > 0 ? rescaling->pins.base : rescaling->upper;
    if (weir_release_plan_decode(asking->release.graph, &asking->graph, err) != WEIR_OK) {
        return err->rc;
    }
    if (parallelism != 0 && weir_release_parallelism_set(asking->graph, parallelism, err) == WEIR_OK) {
        asking->release.parallelism = parallelism;
    } else if (asked != 0) {
        err->rc = WEIR_STATE;
        return weir_error_prefix(err, "release %" PRIu32 " cannot run with parallelism %" PRIu32, asking->release.back_to, asked);
    }
    return WEIR_OK;
}

static void plan_text(void *ctx)
{
    struct asking *asking = ctx;
    struct weir_ha_release *release = &asking->release;
    struct weir_slice text = weir_slice_str(text_of(asking, "text", ""));
    struct weir_error err;
    enum weir_rc rc = WEIR_OK;
    if (release->back_to != 0) {
        rc = restore_plan(asking, &err);
    } else if (release->language == WEIR_RELEASE_SQL) {
        plan_script(asking);
    } else {
        weir_secret_keeper_init(&asking->keeper, weir_jm_config(asking->request->jm), asking->level, weir_slice_str(release->job_id), asking->arena);
        rc = weir_jm_plan_job_file(asking->request->jm, text, text_of(asking, "name", "job.yaml"), release->parallelism, asking->level,
                                   &asking->keeper, &asking->graph, &err);
    }
    if (rc == WEIR_OK && asking->graph != NULL) {
        asking->graph->name = weir_arena_strdup(asking->graph->arena, release->name);
        asking->graph->settings.start = (struct weir_job_start){0};
        rc = weir_jm_graph_encode(asking->graph, asking->level, &asking->encoded, &err);
    }
    if (rc != WEIR_OK) {
        reply_error(asking, &err);
    } else if (release->back_to == 0 && release->language == WEIR_RELEASE_YAML) {
        weir_rest_releases_describe_job_file(text, asking->graph, asking->arena, release);
    }
}

/* --- 1. reading the request -------------------------------------------------------------------- */

static enum weir_rc check_member(const char *key, const json_t *value, struct weir_error *err)
{
    static const char known[] = "text session language name parallelism back from allowLoss allowDuplicates skipCheck resetWatermark "
                                "requestId dryRun files";
    if (weir_route_check_field(key, known, err) != WEIR_OK) {
        return err->rc;
    }
    if (json_is_null(value) || strcmp(key, "files") == 0) {
        return WEIR_OK;
    }
    if (strcmp(key, "back") == 0 || strcmp(key, "parallelism") == 0) {
        int min = key[0] == 'b', max = key[0] == 'b' ? INT32_MAX : WEIR_PARALLELISM_MAX;
        bool fits = json_is_integer(value) && json_integer_value(value) >= min && json_integer_value(value) <= max;
        return fits ? WEIR_OK : weir_error_set(err, WEIR_INVALID, "\"%s\": expected a number from %d to %d", key, min, max);
    }
    if (strncmp(key, "allow", strlen("allow")) == 0 || strcmp(key, "dryRun") == 0 || strcmp(key, "skipCheck") == 0) {
        return json_is_boolean(value) ? WEIR_OK : weir_error_set(err, WEIR_INVALID, "\"%s\": expected true or false", key);
    }
    return json_is_string(value) ? WEIR_OK : weir_error_set(err, WEIR_INVALID, "\"%s\": expected a string", key);
}

static enum weir_rc read_start(struct asking *asking, struct weir_error *err)
{
    asking->start = (struct weir_job_start){.allows_loss = is_set(asking, "allowLoss")};
    if (weir_watermark_reset_read(text_of(asking, "resetWatermark", NULL), &asking->start, err) != WEIR_OK) {
        return err->rc;
    }
    if (asking->start.resets_watermark && wants_scratch(asking)) {
        return weir_error_set(err, WEIR_INVALID, "\"resetWatermark\" (--reset-watermark) sets back the watermarks in a savepoint, and a release "
                              "from scratch has none; leave one of the two out");
    }
    if (asking->start.resets_watermark && asking->level < WEIR_LEVEL_0_6) {
        return weir_jm_refuse_below_level("setting a watermark back", WEIR_LEVEL_0_6, err);
    }
    return WEIR_OK;
}

static enum weir_rc check_body(struct asking *asking, struct weir_error *err)
{
    for (void *member = json_object_iter(asking->body); member != NULL; member = json_object_iter_next(asking->body, member)) {
        if (check_member(json_object_iter_key(member), json_object_iter_value(member), err) != WEIR_OK) {
            return err->rc;
        }
    }
    const char *text = text_of(asking, "text", NULL), *language = text_of(asking, "language", "sql");
    bool goes_back = json_is_integer(json_object_get(asking->body, "back"));
    if ((text != NULL) == goes_back) {
        return weir_error_set(err, WEIR_INVALID, "expected a JSON object with either the new \"text\", or the number of a release as \"back\"");
    }
    if (!wants_scratch(asking) && strcmp(text_of(asking, "from", "savepoint"), "savepoint") != 0) {
        return weir_error_set(err, WEIR_INVALID, "\"from\": expected \"savepoint\" or \"scratch\"");
    }
    if (strcmp(language, "sql") != 0 && strcmp(language, "yaml") != 0) {
        return weir_error_set(err, WEIR_INVALID, "\"language\": expected \"sql\" or \"yaml\"");
    }
    if (text != NULL && strstr(text, WEIR_RELEASE_HIDDEN) != NULL) {
        return weir_error_set(err, WEIR_INVALID, "the text has " WEIR_RELEASE_HIDDEN " in the place of a secret; write ${file:/path} or "
                              "${env:NAME} there, or remove it from a comment");
    }
    if (weir_rest_script_read_files(asking->body, asking->arena, &asking->files, err) != WEIR_OK) {
        return err->rc;
    }
    return read_start(asking, err);
}

/* The new job's id follows from the request's, so a repeated request finds its release. */
static void identify(struct asking *asking, const char *name)
{
    static const char *const texts[] = {"text", "session", "language", "from"};
    const struct weir_clock *clock = weir_jm_clock(asking->request->jm);
    const char *fallback = weir_arena_fmt(asking->arena, "%" PRId64 " %" PRId64, weir_clock_wall_ms(clock), weir_clock_mono_ns(clock));
    struct weir_slice id = weir_slice_str(text_of(asking, "requestId", fallback));
    asking->release.job_id = weir_arena_fmt(asking->arena, "%016" PRIx64 "%016" PRIx64, weir_hash_slice(id, weir_hash_slice(weir_slice_str(name), 1)),
                                            weir_hash_slice(id, weir_hash_slice(weir_slice_str(name), 2)));
    asking->release.back_to = (uint32_t)json_integer_value(json_object_get(asking->body, "back"));
    uint64_t hash = weir_hash_u64(asking->release.back_to, (uint64_t)json_integer_value(json_object_get(asking->body, "parallelism")));
    for (size_t i = 0; i < sizeof(texts) / sizeof(texts[0]); i++) {
        hash = weir_hash_slice(weir_slice_str(text_of(asking, texts[i], "")), hash);
    }
    for (uint32_t i = 0; i < asking->files.count; i++) {
        hash = weir_hash_slice(weir_slice_str(asking->files.items[i].uri), hash);
    }
    asking->release.request_hash = asking->start.resets_watermark ? weir_hash_u64((uint64_t)asking->start.watermark_ms, hash) : hash;
}

static enum weir_rc check_turn(struct weir_jm *jm, const struct weir_job_view *job, const struct weir_meta_line *line, struct weir_error *err)
{
    const char *holder = weir_jm_job_named(jm, job->name);
    struct weir_job_view newest;
    if (line != NULL && weir_meta_line_newest(line)->status == WEIR_RELEASE_OPEN) {
        return weir_error_set(err, WEIR_STATE, "release %" PRIu32 " is under way; wait for it, or end it and the job by `weir cancel`",
                              weir_meta_line_newest(line)->number);
    }
    if (line != NULL && strcmp(weir_meta_line_current(line)->job_id, job->id) != 0) {
        return weir_error_set(err, WEIR_STATE, "job %s was replaced; release %" PRIu32 " is the current one, with job %s", job->id,
                              weir_meta_line_current(line)->number, weir_meta_line_current(line)->job_id);
    }
    if (holder == NULL && weir_jm_job_find(jm, weir_slice_str(job->name), &newest) && strcmp(newest.name, job->name) == 0) {
        holder = newest.id;
    }
    if (holder != NULL && strcmp(holder, job->id) != 0) {
        return weir_error_set(err, WEIR_STATE, "job %s has ended, and the newer job %s has its name; release that one", job->id, holder);
    }
    return WEIR_OK;
}

/* Takes from the line all that planning needs, since the line may change meanwhile. */
static enum weir_rc draft_release(struct asking *asking, const struct weir_job_view *job, const struct weir_meta_line *line,
                                  struct weir_error *err)
{
    struct weir_ha_release draft = asking->release;
    const struct weir_ha_release *current = line == NULL ? NULL : weir_meta_line_current(line);
    const struct weir_ha_release *model = draft.back_to == 0 ? current : line == NULL ? NULL : weir_meta_line_numbered(line, draft.back_to);
    if (draft.back_to != 0 && (model == NULL || model->graph.len == 0)) {
        return weir_error_set(err, WEIR_STATE, "there is no release %" PRIu32 " to go back to; `weir releases %s` lists those that are kept",
                              draft.back_to, job->id);
    }
    const json_t *parallelism = json_object_get(asking->body, "parallelism");
    const char *language = text_of(asking, "language", NULL);
    draft.number = line == NULL ? 2 : weir_meta_line_newest(line)->number + 1;
    draft.name = job->name;
    draft.old_job_id = job->id;
    draft.user = asking->request->user;
    draft.parallelism = json_is_integer(parallelism) ? (uint32_t)json_integer_value(parallelism) : model != NULL ? model->parallelism : 0;
    struct weir_ha_bounds bounds = weir_jm_bounds(asking->request->jm, job);
    if (!json_is_integer(parallelism) && draft.back_to == 0 && bounds.rescale_attempt != 0) {
        draft.parallelism = bounds.pins.count > 0 ? bounds.pins.base : bounds.upper; /* the new plan has other vertices */
    }
    draft.language = model != NULL ? model->language : WEIR_RELEASE_SQL;
    if (draft.back_to != 0) {
        draft.text = model->text;
        draft.explain = model->explain;
        draft.graph = model->graph;
        asking->rescaling = weir_jm_releases_rescaling(asking->request->jm, line, draft.back_to);
    } else if (language != NULL) {
        draft.language = strcmp(language, "yaml") == 0 ? WEIR_RELEASE_YAML : WEIR_RELEASE_SQL;
    }
    if (current != NULL && strcmp(current->text, text_of(asking, "text", "")) == 0 && !wants_scratch(asking) && job->graph != NULL &&
        weir_database_copy_shape(job->graph) != NULL) {
        asking->copy = weir_jobgraph_ref(job->graph);
    }
    asking->release = weir_release_record_copy(&draft, asking->arena);
    return WEIR_OK;
}

/* The release that an earlier request with the same id has opened, or NULL. */
static const struct weir_ha_release *find_repeated(const struct asking *asking)
{
    const struct weir_meta_line *line = weir_jm_releases_line(asking->request->jm, asking->release.job_id);
    for (size_t i = 0; line != NULL && !is_set(asking, "dryRun") && i < line->count; i++) {
        if (strcmp(line->items[i].record.job_id, asking->release.job_id) == 0) {
            return &line->items[i].record;
        }
    }
    return NULL;
}

void weir_rest_releases_post(struct weir_rest_request *request)
{
    struct weir_job_view job;
    if (!weir_rest_find_job(request, &job)) {
        return;
    }
    struct weir_slice body = weir_http_request_body(request->http);
    struct weir_jm_level_view level;
    struct weir_error err;
    weir_jm_level_view(request->jm, &level);
    struct asking *asking = weir_calloc(1, sizeof(*asking));
    asking->request = request;
    asking->arena = weir_arena_create(0);
    asking->level = level.level;
    asking->body = json_loadb(body.len > 0 ? (const char *)body.data : "", body.len, JSON_REJECT_DUPLICATES, NULL);
    if ((level.level < WEIR_LEVEL_0_4 ? weir_jm_refuse_below_level("a release", WEIR_LEVEL_0_4, &err) : check_body(asking, &err)) != WEIR_OK) {
        refuse(asking, &err);
        return;
    }
    identify(asking, job.name);
    const struct weir_meta_line *line = weir_jm_releases_line(request->jm, job.id);
    const struct weir_ha_release *repeated = find_repeated(asking);
    if (repeated != NULL && repeated->request_hash == asking->release.request_hash) {
        accept_as(asking, repeated);
    } else if (repeated != NULL) {
        (void)weir_error_set(&err, WEIR_EXISTS, "release %" PRIu32 " was made by another request with this \"requestId\"", repeated->number);
        refuse(asking, &err);
    } else if (check_turn(request->jm, &job, line, &err) != WEIR_OK || draft_release(asking, &job, line, &err) != WEIR_OK) {
        refuse(asking, &err);
    } else {
        weir_stored_catalog_share(weir_jm_catalog(request->jm), &asking->catalog);
        if (!weir_inquiry_plan(&asking->inquiry, request->jm, plan_text, plan_on_done, asking_destroy, asking)) {
            asking_destroy(asking);
        }
    }
}
