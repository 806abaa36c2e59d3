/*
 * A pass sends a holder's result through private chains: the holder, the CALCs and the key set. The key
 * set is a NORMALIZE, so it spills like any state. The abandoned results insert their keys into it, the
 * restored result deletes its own, and the key set then emits what is left. The last pass writes the rows.
 */
#include "taskmanager/task/savepoint/table_rewrite.h"

#include "common/base/vec.h"
#include "common/data/rowkey.h"
#include "common/plan/spec_normalize.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/operators/key_rows.h"
#include "taskmanager/operators/sink.h"
#include "taskmanager/task/savepoint/op_import.h"

/* A private chain, and the batches that it has emitted. One step of the task limits how many they are. */
struct stage {
    struct weir_chain *chain;
    struct weir_batch **output;
    size_t next, count, capacity;
};

enum pass { PASS_ABANDONED, PASS_RESTORED, PASS_DELETES, PASS_ROWS, PASS_NONE };
enum phase { PHASE_BEGIN, PHASE_OPENING, PHASE_RESTORING, PHASE_FLOWING, PHASE_ENDING };

struct weir_table_rewrite {
    struct weir_work work; /* first member; opens an abandoned savepoint */
    struct weir_table_rewrite_options options;
    struct weir_arena *arena;
    struct weir_op_ctx ctx; /* of the private chains */
    struct weir_disk_figures disk;
    uint64_t counter, gauge; /* nobody reads them */
    struct weir_schema *key_schema;
    struct weir_normalize_spec key_set_spec;
    struct weir_opspec key_set_op;
    struct stage holder, calcs, key_set;
    enum pass pass;
    enum phase phase;
    bool sink_is_busy;
    /* The present pass. */
    uint32_t number; /* of the abandoned savepoint */
    struct weir_savepoint *abandoned;
    struct weir_error unread; /* the result of opening it */
    struct weir_state_fate fate;
    struct weir_op_import *import;
};

static const struct weir_table_spec *table_of(const struct weir_table_rewrite *rewrite)
{
    return rewrite->options.sink->spec->u.io.table;
}

static const struct weir_job_start *start_of(const struct weir_table_rewrite *rewrite)
{
    return &rewrite->ctx.conn.settings->start;
}

/* --- stages --- */

static void stage_on_output(void *ctx, struct weir_batch *batch)
{
    struct stage *stage = ctx;
    stage->output =
        (struct weir_batch **)weir_vec_grow((void *)stage->output, &stage->capacity, sizeof(struct weir_batch *), stage->count + 1);
    stage->output[stage->count++] = batch;
}

static enum weir_rc stage_open(struct stage *stage, struct weir_chain_ops ops, const struct weir_op_ctx *ctx, struct weir_error *err)
{
    weir_assert(stage->chain == NULL);
    if (weir_chain_open(ops, ctx, NULL, &stage->chain, err) != WEIR_OK) {
        return err->rc;
    }
    weir_chain_set_output(stage->chain, stage_on_output, stage);
    return WEIR_OK;
}

/* The caller gets the reference. NULL: there is none. */
static struct weir_batch *stage_take(struct stage *stage)
{
    if (stage->next == stage->count) {
        stage->next = stage->count = 0;
        return NULL;
    }
    return stage->output[stage->next++];
}

static void stage_drop_output(struct stage *stage)
{
    for (struct weir_batch *batch; (batch = stage_take(stage)) != NULL;) {
        weir_batch_unref(batch);
    }
}

static void stage_close(struct stage *stage)
{
    stage_drop_output(stage);
    weir_free((void *)stage->output);
    weir_chain_close(stage->chain);
    *stage = (struct stage){0};
}

static bool stage_is_clear(const struct stage *stage)
{
    return stage->chain == NULL || weir_chain_clear(stage->chain);
}

/* AGAIN: the chain has emitted nothing, and waits. */
static enum weir_rc stage_pump(struct stage *stage, struct weir_error *err)
{
    if (weir_chain_pump(stage->chain, err) != WEIR_OK) {
        return err->rc;
    }
    return weir_chain_clear(stage->chain) || stage->next < stage->count ? WEIR_OK : WEIR_AGAIN;
}

/* --- moving rows --- */

static enum weir_rc write_take(struct weir_table_rewrite *rewrite, struct weir_batch *batch, struct weir_error *err)
{
    enum weir_rc rc = weir_sink_op_rewrite(rewrite->options.sink, batch, err);
    weir_batch_unref(batch);
    rewrite->sink_is_busy = rc == WEIR_AGAIN;
    return rc == WEIR_AGAIN ? WEIR_OK : rc;
}

/* Makes changes of the key set from keys. */
static struct weir_batch *to_changes_take(struct weir_batch *keys, enum weir_row_kind kind)
{
    struct weir_column *cols = weir_calloc(keys->ncols, sizeof(*cols));
    for (uint32_t i = 0; i < keys->ncols; i++) {
        cols[i] = weir_column_ref(&keys->cols[i]);
    }
    struct weir_buffer *kinds = weir_buffer_create(keys->nrows, keys->mem);
    memset(kinds->data, (int)kind, keys->nrows);
    struct weir_batch *changes =
        weir_batch_make_take(keys->schema, cols, keys->nrows, weir_buffer_ref(keys->sel), keys->nsel, kinds, keys->mem);
    weir_free(cols);
    weir_batch_unref(keys);
    return changes;
}

static enum weir_rc pass_result_take(struct weir_table_rewrite *rewrite, struct weir_batch *batch, struct weir_error *err)
{
    if (rewrite->pass == PASS_ROWS) {
        return write_take(rewrite, batch, err);
    }
    enum weir_row_kind kind = rewrite->pass == PASS_ABANDONED ? WEIR_INSERT : WEIR_DELETE;
    return weir_chain_batch_take(rewrite->key_set.chain, 0, to_changes_take(batch, kind), 0, err);
}

/* (REPAIR-5) The row may be older than the job, so -U lets a sink that upserts partially spare it. */
static enum weir_rc delete_keys_take(struct weir_table_rewrite *rewrite, struct weir_batch *keys, struct weir_error *err)
{
    const struct weir_table_spec *table = table_of(rewrite);
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_key_rows rows = {.schema = rewrite->options.sink->spec->input,
                                       .columns = {.columns = table->primary_key, .count = table->nprimary_key},
                                       .kind = WEIR_UPDATE_BEFORE,
                                       .keys = weir_rowkeys_encode(keys, rewrite->key_set_spec.keys.columns, table->nprimary_key, arena),
                                       .count = weir_batch_rows(keys)};
    struct weir_batch *deletes = NULL;
    enum weir_rc rc = weir_key_rows_make(&rows, keys->mem, &deletes, err);
    weir_arena_destroy(arena);
    weir_batch_unref(keys);
    return rc == WEIR_OK ? write_take(rewrite, deletes, err) : rc;
}

/* Does the work that is furthest downstream. END: the pass has no more. */
static enum weir_rc move_rows(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    struct weir_op *sink = rewrite->options.sink;
    struct weir_batch *batch = NULL;
    if (rewrite->sink_is_busy) {
        enum weir_rc rc = sink->vtable->resume(sink, err);
        rewrite->sink_is_busy = rc == WEIR_AGAIN;
        return rc;
    }
    if (rewrite->pass != PASS_DELETES) {
        stage_drop_output(&rewrite->key_set);
    } else if ((batch = stage_take(&rewrite->key_set)) != NULL) {
        return delete_keys_take(rewrite, batch, err);
    }
    if (!stage_is_clear(&rewrite->key_set)) {
        return stage_pump(&rewrite->key_set, err);
    }
    if ((batch = stage_take(&rewrite->calcs)) != NULL) {
        return pass_result_take(rewrite, batch, err);
    }
    if (!stage_is_clear(&rewrite->calcs)) {
        return stage_pump(&rewrite->calcs, err);
    }
    if ((batch = stage_take(&rewrite->holder)) != NULL) {
        return weir_chain_batch_take(rewrite->calcs.chain, 0, batch, weir_clock_wall_ms(rewrite->ctx.conn.clock), err);
    }
    return stage_is_clear(&rewrite->holder) ? WEIR_END : stage_pump(&rewrite->holder, err);
}

/* --- passes --- */

/* The CALCs that give only the table's keys. */
static struct weir_chain_ops make_key_calcs(const struct weir_table_rewrite *rewrite, const struct weir_result_path *path)
{
    const struct weir_opspec *holder = path->holder->op;
    struct weir_opspec *calcs = weir_arena_alloc(rewrite->arena, (path->nfilters + 1) * sizeof(*calcs));
    const struct weir_opspec **items = (const struct weir_opspec **)weir_arena_alloc(rewrite->arena, (path->nfilters + 1) * sizeof(*items));
    for (uint32_t i = 0; i <= path->nfilters; i++) {
        calcs[i] = (struct weir_opspec){.tag = WEIR_OP_CALC, .uid = "calc", .input = holder->output, .output = holder->output};
        calcs[i].skips_failed_rows = true; /* such a row was never written */
        calcs[i].u.calc.filter = i < path->nfilters ? path->filters[i] : NULL;
        items[i] = &calcs[i];
    }
    calcs[path->nfilters].output = rewrite->key_schema;
    calcs[path->nfilters].u.calc.exprs = path->keys;
    calcs[path->nfilters].u.calc.nexprs = weir_schema_count(rewrite->key_schema);
    return (struct weir_chain_ops){.items = items, .count = path->nfilters + 1};
}

static enum weir_rc open_holder(struct weir_table_rewrite *rewrite, const struct weir_savepoint *savepoint,
                                const struct weir_result_path *path, struct weir_error *err)
{
    struct weir_chain_ops calcs =
        rewrite->pass == PASS_ROWS ? (struct weir_chain_ops){.items = path->calcs, .count = path->ncalcs} : make_key_calcs(rewrite, path);
    if (stage_open(&rewrite->holder, (struct weir_chain_ops){.items = &path->holder->op, .count = 1}, &rewrite->ctx, err) != WEIR_OK ||
        stage_open(&rewrite->calcs, calcs, &rewrite->ctx, err) != WEIR_OK) {
        return err->rc;
    }
    rewrite->import = weir_op_import_create(weir_chain_op(rewrite->holder.chain, 0), savepoint, &rewrite->fate);
    rewrite->phase = PHASE_RESTORING;
    return WEIR_OK;
}

static void open_abandoned(struct weir_work *work)
{
    struct weir_table_rewrite *rewrite = (struct weir_table_rewrite *)work;
    const char *dir = start_of(rewrite)->abandoned[rewrite->number];
    rewrite->unread.rc = weir_savepoint_open(rewrite->ctx.conn.fs, dir, &rewrite->abandoned, &rewrite->unread);
}

static void open_abandoned_on_done(struct weir_work *work)
{
    (void)work; /* the next step looks */
}

static enum weir_rc read_abandoned(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    if (rewrite->unread.rc != WEIR_OK) {
        *err = rewrite->unread;
        return err->rc;
    }
    struct weir_result_path path;
    switch (weir_result_path_in(&rewrite->options.path, rewrite->abandoned->graph, rewrite->arena, &path)) {
    case WEIR_RESULT_UNRELATED:
        return WEIR_END;
    case WEIR_RESULT_OPAQUE:
        return weir_error_set(err, WEIR_INVALID, "its state has other keys");
    case WEIR_RESULT_ALIGNED:
        break;
    }
    rewrite->fate = (struct weir_state_fate){.fate = WEIR_FATE_KEPT, .saved = path.holder, .node = path.holder};
    return open_holder(rewrite, rewrite->abandoned, &path, err);
}

static enum weir_rc begin_pass(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    const struct weir_table_rewrite_options *options = &rewrite->options;
    if (rewrite->pass == PASS_ABANDONED) {
        rewrite->phase = PHASE_OPENING;
        weir_executor_submit(rewrite->ctx.conn.executor, &rewrite->work);
        return WEIR_AGAIN;
    }
    if (rewrite->pass != PASS_DELETES) {
        rewrite->fate = *weir_state_match_find(options->match, options->path.holder->op);
        return open_holder(rewrite, options->savepoint, &options->path, err);
    }
    rewrite->phase = PHASE_FLOWING;
    return weir_chain_control(rewrite->key_set.chain, WEIR_CHAIN_RESULT, 0, err);
}

/* A key that has expired from the restored state still has its row, so that state is read as at the time 0.
 * An abandoned state is read as of now: its expired keys may be older than the restore point. */
static enum weir_rc restore_holder(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    enum weir_rc rc = weir_op_import_step(rewrite->import, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    rewrite->phase = PHASE_FLOWING;
    int64_t now_ms = rewrite->pass == PASS_ABANDONED ? weir_clock_wall_ms(rewrite->ctx.conn.clock) : 0;
    return weir_chain_control(rewrite->holder.chain, WEIR_CHAIN_RESULT, now_ms, err);
}

static void close_pass(struct weir_table_rewrite *rewrite)
{
    weir_op_import_destroy(rewrite->import);
    stage_close(&rewrite->calcs);
    stage_close(&rewrite->holder);
    weir_savepoint_destroy(rewrite->abandoned);
    rewrite->import = NULL;
    rewrite->abandoned = NULL;
}

static void go_to_pass(struct weir_table_rewrite *rewrite, enum pass pass)
{
    rewrite->pass = pass == PASS_ROWS && !rewrite->options.path.has_rows ? PASS_NONE : pass;
    if (pass == PASS_ROWS) {
        stage_close(&rewrite->key_set);
    }
}

static enum weir_rc end_pass(struct weir_table_rewrite *rewrite)
{
    if (*rewrite->options.in_flight > 0) {
        return WEIR_AGAIN;
    }
    close_pass(rewrite);
    if (rewrite->pass != PASS_ABANDONED || ++rewrite->number == start_of(rewrite)->nabandoned) {
        go_to_pass(rewrite, rewrite->pass + 1);
    }
    rewrite->phase = PHASE_BEGIN;
    return WEIR_OK;
}

/* (RESTATE-3) Other errors may be temporary, so they restart the job. */
static bool gives_up_savepoint(const struct weir_table_rewrite *rewrite, const struct weir_error *why)
{
    if (rewrite->pass != PASS_ABANDONED ||
        (why->rc != WEIR_NOT_FOUND && why->rc != WEIR_CORRUPT && why->rc != WEIR_INVALID && why->rc != WEIR_UNSUPPORTED)) {
        return false;
    }
    char *text = weir_strfmt("keys that an abandoned job has added may stay stale, since they cannot be read from %s: %s",
                             start_of(rewrite)->abandoned[rewrite->number], why->text);
    weir_conn_warn(&rewrite->options.sink->ctx->conn, WEIR_WARN_TARGET_DIVERGED, text);
    weir_free(text);
    return true;
}

static enum weir_rc advance(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    switch (rewrite->phase) {
    case PHASE_BEGIN:
        rc = begin_pass(rewrite, err);
        break;
    case PHASE_OPENING:
        rc = rewrite->work.in_flight ? WEIR_AGAIN : read_abandoned(rewrite, err);
        break;
    case PHASE_RESTORING:
        rc = restore_holder(rewrite, err);
        break;
    case PHASE_FLOWING:
        rc = move_rows(rewrite, err);
        break;
    case PHASE_ENDING:
        rc = end_pass(rewrite);
        break;
    }
    if (rc == WEIR_END || (rc != WEIR_OK && rc != WEIR_AGAIN && gives_up_savepoint(rewrite, err))) {
        rewrite->phase = PHASE_ENDING;
        return WEIR_OK;
    }
    return rc;
}

/* The task's own states must make room too, and a task does no upkeep before it runs. */
static enum weir_rc keep_up(const struct weir_table_rewrite *rewrite, bool *out_any, struct weir_error *err)
{
    struct weir_chain *const chains[] = {rewrite->options.chain, rewrite->key_set.chain,
                                         rewrite->phase == PHASE_FLOWING ? rewrite->holder.chain : NULL};
    for (size_t i = 0; rewrite->phase != PHASE_ENDING && i < sizeof(chains) / sizeof(chains[0]); i++) {
        if (chains[i] != NULL && weir_chain_upkeep(chains[i], out_any, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return weir_sink_op_attend(rewrite->options.sink, err);
}

static enum weir_rc open_key_set(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    const struct weir_table_spec *table = table_of(rewrite);
    struct weir_field *fields = weir_arena_alloc(rewrite->arena, table->nprimary_key * sizeof(*fields));
    uint32_t *columns = weir_arena_alloc(rewrite->arena, table->nprimary_key * sizeof(*columns));
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        fields[i] = *weir_schema_field(table->schema, table->primary_key[i]);
        columns[i] = i;
    }
    if (weir_schema_create(fields, table->nprimary_key, -1, &rewrite->key_schema, err) != WEIR_OK) {
        return err->rc;
    }
    /* As a view's, it does not warn when a key that it lacks is deleted. */
    rewrite->key_set_spec = (struct weir_normalize_spec){.keys = {columns, table->nprimary_key, table->nprimary_key}, .is_view = true};
    rewrite->key_set_op = (struct weir_opspec){.tag = WEIR_OP_NORMALIZE,
                                               .uid = "key set",
                                               .input = rewrite->key_schema,
                                               .output = rewrite->key_schema,
                                               .u.own = &rewrite->key_set_spec};
    const struct weir_opspec *op = &rewrite->key_set_op;
    struct weir_op_ctx ctx = rewrite->ctx; /* its keys may be hashed in another way than the holder's */
    ctx.conn.job_id = weir_arena_fmt(rewrite->arena, "%s-%u", ctx.conn.job_id, ctx.conn.subtask);
    ctx.conn.subtask = 0;
    ctx.conn.parallelism = 1;
    return stage_open(&rewrite->key_set, (struct weir_chain_ops){.items = &op, .count = 1}, &ctx, err);
}

enum weir_rc weir_table_rewrite_step(struct weir_table_rewrite *rewrite, struct weir_error *err)
{
    const struct weir_conn_ctx *conn = &rewrite->ctx.conn;
    enum weir_rc rc = rewrite->key_schema == NULL ? open_key_set(rewrite, err) : WEIR_OK;
    while (rc == WEIR_OK && rewrite->pass != PASS_NONE) {
        bool has_kept_up = false;
        rc = keep_up(rewrite, &has_kept_up, err);
        rc = rc == WEIR_OK ? advance(rewrite, err) : rc;
        if ((rc == WEIR_OK || rc == WEIR_AGAIN) && weir_effort_step_is_over(rewrite->ctx.effort)) {
            conn->wake(conn->wake_ctx);
            return WEIR_AGAIN;
        }
        rc = rc == WEIR_AGAIN && has_kept_up ? WEIR_OK : rc;
    }
    return rc == WEIR_OK || rc == WEIR_AGAIN ? rc : weir_error_prefix(err, "rewriting table %s", table_of(rewrite)->name);
}

struct weir_table_rewrite *weir_table_rewrite_create(const struct weir_table_rewrite_options *options)
{
    const struct weir_op_ctx *of_task = options->sink->ctx;
    const struct weir_flow_node *holder = options->path.holder;
    struct weir_table_rewrite *rewrite = weir_malloc(sizeof(*rewrite));
    *rewrite = (struct weir_table_rewrite){
        .work = {.run = open_abandoned, .done = open_abandoned_on_done}, .options = *options, .arena = weir_arena_create(0)};
    rewrite->ctx = (struct weir_op_ctx){.conn = of_task->conn,
                                        .max_parallelism = holder->graph->vertices[holder->vertex].max_parallelism,
                                        .late_dropped = &rewrite->counter,
                                        .state_bytes = &rewrite->gauge,
                                        .disk = of_task->disk != NULL ? &rewrite->disk : NULL,
                                        .effort = of_task->effort,
                                        .backend = of_task->backend};
    struct weir_conn_ctx *conn = &rewrite->ctx.conn;
    conn->job_id = weir_arena_fmt(rewrite->arena, "%s-rewrite", conn->job_id); /* which names the files of spilled state */
    conn->errors_skipped = &rewrite->counter;
    conn->rejected = NULL;
    conn->shared = NULL;
    conn->restores_lazily = false;
    go_to_pass(rewrite, start_of(rewrite)->nabandoned > 0 ? PASS_ABANDONED : PASS_ROWS);
    return rewrite;
}

void weir_table_rewrite_destroy(struct weir_table_rewrite *rewrite)
{
    if (rewrite != NULL) {
        close_pass(rewrite);
        stage_close(&rewrite->key_set);
        weir_schema_unref(rewrite->key_schema);
        weir_arena_destroy(rewrite->arena);
        weir_free(rewrite);
    }
}
