#include "taskmanager/task/savepoint/key_import.h"

#include "common/base/hash.h"
#include "common/catalog/copy_marks.h"
#include "common/data/rowkey.h"
#include "common/plan/spec_merge.h"
#include "taskmanager/operators/changelog/merge_keys.h"
#include "taskmanager/operators/op_host.h"
#include "taskmanager/task/savepoint/op_scan.h"

enum { STORED_ROWS_PER_TURN = 16 * WEIR_BATCH_ROWS_MAX };

struct weir_key_import {
    struct weir_work work; /* first member; reads the next keys */
    struct weir_op *op;
    const struct weir_savepoint *savepoint;
    const struct weir_flow_node *saved;

    /* The work owns these while it is in flight. */
    struct weir_op_scan *scan;
    struct weir_effort effort;
    struct weir_arena *arena; /* has the keys' bytes */
    struct weir_buf converted;
    uint64_t hashes[WEIR_BATCH_ROWS_MAX];
    struct weir_slice keys[WEIR_BATCH_ROWS_MAX];
    uint32_t count;
    enum weir_rc rc; /* END after the last keys */
    struct weir_error err;
};

/* The table that gets the rows of the MERGE in this vertex unchanged, or NULL. */
static const struct weir_table_spec *find_target(const struct weir_jobgraph *graph, uint32_t vertex, struct weir_arena *arena)
{
    const struct weir_edge *branch = &graph->edges[graph->vertices[vertex].inputs[0]];
    const struct weir_opspec *sink = weir_merge_find_target(graph, branch->from, branch->branch - 1, arena).sink;
    return sink != NULL ? sink->u.io.table : NULL;
}

static const struct weir_flow_node *find_saved(const struct weir_op *op, const struct weir_savepoint *savepoint,
                                               struct weir_state_match match)
{
    const struct weir_table_spec *target = find_target(op->ctx->conn.graph, op->ctx->conn.vertex, savepoint->arena);
    for (uint32_t i = 0; target != NULL && weir_copy_has_mark(target, WEIR_MARK_SWEEP) && i < match.count; i++) {
        const struct weir_flow_node *saved = match.items[i].saved;
        if (saved != NULL && saved->op->tag == WEIR_OP_MERGE && strcmp(saved->op->uid, op->spec->uid) == 0) {
            const struct weir_table_spec *was = find_target(savepoint->graph, saved->vertex, savepoint->arena);
            return was != NULL && weir_table_keeps_identity(was, target) && weir_merge_keys_are_convertible(saved->op, op->spec) ? saved
                                                                                                                                 : NULL;
        }
    }
    return NULL;
}

/* The sweep reports the row of a key that cannot be converted. */
static void take_entry(void *ctx, const struct weir_shown_entry *entry)
{
    struct weir_key_import *import = ctx;
    const struct weir_op_ctx *of_task = import->op->ctx;
    if (!weir_merge_op_has_emitted(entry->desc, entry->payload) ||
        !weir_merge_keys_convert(import->saved->op, import->op->spec, entry->key, &import->converted)) {
        return;
    }
    uint64_t hash = weir_hash_slice(weir_buf_slice(&import->converted), 0);
    uint32_t group = weir_key_group(hash, of_task->max_parallelism);
    if (weir_key_group_owner(group, of_task->max_parallelism, of_task->conn.parallelism) == of_task->conn.subtask) {
        weir_assert(import->count < WEIR_BATCH_ROWS_MAX);
        import->hashes[import->count] = hash;
        import->keys[import->count++] = weir_arena_slice(import->arena, weir_buf_slice(&import->converted));
    }
}

static enum weir_rc open_scan(struct weir_key_import *import, struct weir_error *err)
{
    const struct weir_conn_ctx *conn = &import->op->ctx->conn;
    const struct weir_op_ctx ctx = {.conn = {.settings = conn->settings,
                                             .job_id = conn->job_id,
                                             .checkpoints_dir = conn->checkpoints_dir,
                                             .level = conn->level,
                                             .parallelism = 1,
                                             .mem = conn->mem,
                                             .fs = conn->fs,
                                             .clock = conn->clock},
                                    .max_parallelism = import->savepoint->graph->vertices[import->saved->vertex].max_parallelism,
                                    .effort = &import->effort};
    return weir_op_scan_open(import->savepoint, import->saved, &ctx, &import->scan, err);
}

static void read_keys(struct weir_work *work)
{
    struct weir_key_import *import = (struct weir_key_import *)work;
    uint64_t bytes = 0;
    import->rc = import->scan == NULL ? open_scan(import, &import->err) : WEIR_OK;
    for (uint32_t i = 0; import->rc == WEIR_OK && i < STORED_ROWS_PER_TURN && import->count < WEIR_BATCH_ROWS_MAX; i++) {
        import->rc = weir_op_scan_step(import->scan, take_entry, import, &bytes, &import->err);
    }
}

static void read_keys_on_done(struct weir_work *work)
{
    (void)work; /* the next step looks */
}

struct weir_key_import *weir_key_import_create(struct weir_op *op, const struct weir_savepoint *savepoint, struct weir_state_match match)
{
    const struct weir_flow_node *saved = op->spec->tag == WEIR_OP_MERGE ? find_saved(op, savepoint, match) : NULL;
    if (saved == NULL) {
        return NULL;
    }
    struct weir_key_import *import = weir_calloc(1, sizeof(*import));
    import->work = (struct weir_work){.run = read_keys, .done = read_keys_on_done};
    import->op = op;
    import->savepoint = savepoint;
    import->saved = saved;
    import->effort.step_end = UINT64_MAX;
    import->arena = weir_arena_create(0);
    return import;
}

void weir_key_import_destroy(struct weir_key_import *import)
{
    if (import != NULL) {
        weir_assert(!import->work.in_flight);
        weir_op_scan_destroy(import->scan);
        weir_arena_destroy(import->arena);
        weir_buf_fini(&import->converted);
        weir_free(import);
    }
}

/* A task does no upkeep before it runs. AGAIN: the state is still spilling. */
static enum weir_rc make_room(struct weir_op *op, struct weir_error *err)
{
    for (bool any = true; any;) {
        any = false;
        if (weir_op_upkeep(op, WEIR_UPKEEP_ALL, &any, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return weir_states_lack_room(op->ctx->states) ? WEIR_AGAIN : WEIR_OK;
}

enum weir_rc weir_key_import_step(struct weir_key_import *import, struct weir_error *err)
{
    if (import->work.in_flight) {
        return WEIR_AGAIN;
    }
    if (import->rc != WEIR_OK && import->rc != WEIR_END) {
        *err = import->err;
        return import->rc;
    }
    enum weir_rc rc = make_room(import->op, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    const struct weir_state_rows keys = {.hashes = import->hashes, .keys = import->keys, .count = import->count};
    if (keys.count > 0 && weir_merge_op_adopt(import->op, &keys, err) != WEIR_OK) {
        return err->rc;
    }
    import->count = 0;
    weir_arena_reset(import->arena);
    if (import->rc == WEIR_END) {
        return WEIR_OK;
    }
    weir_executor_submit(import->op->ctx->conn.executor, &import->work);
    return WEIR_AGAIN;
}
