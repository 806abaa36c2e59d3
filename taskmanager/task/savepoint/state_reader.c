#include "taskmanager/task/savepoint/state_reader.h"

#include "common/base/vec.h"
#include "common/data/rowkey.h"
#include "common/expr/callee.h"
#include "common/layout/state_key.h"
#include "taskmanager/functions/task_hosts.h"
#include "taskmanager/operators/op_host.h"
#include "taskmanager/operators/source.h"
#include "taskmanager/task/savepoint/op_import.h"
#include "taskmanager/task/savepoint/op_scan.h"
#include "taskmanager/task/savepoint/state_text.h"
#include "taskmanager/state/states.h"

#include <inttypes.h>

enum {
    PAGE_BYTES = 4 << 20,
    PAGE_STORED_ROWS = 1 << 18, /* a page of a pass ends after so many, so that it comes in time */
    PAGE_STATE_BYTES = 16 << 20, /* or after entries of so many bytes */
};

struct weir_state_reader {
    struct weir_executor executor; /* first member; its work runs on the reader's thread */
    struct weir_work **queue;
    size_t queued, queue_cap;
    const struct weir_state_question *question; /* the one that is being answered */
    struct weir_mem *mem;
    char *dir, *name;
    struct weir_savepoint *savepoint;
    const struct weir_flow_node *node;
    struct weir_op_ctx ctx;
    struct weir_effort effort;
    struct weir_disk_figures disk;
    struct weir_state_text *text;
    struct weir_op_scan *scan; /* NULL: a slice is read, or the operator has no keyed state */
    struct weir_buf *out;
    uint64_t entries, bytes;
    uint64_t next; /* the first entry that the page had no room for; 0: none */
    bool any_row;
};

static void submit_work(struct weir_executor *executor, struct weir_work *work)
{
    struct weir_state_reader *reader = (struct weir_state_reader *)executor;
    reader->queue = weir_vec_grow(reader->queue, &reader->queue_cap, sizeof(*reader->queue), reader->queued + 1);
    reader->queue[reader->queued++] = work;
}

static void run_queue(struct weir_state_reader *reader)
{
    for (size_t i = 0; i < reader->queued; i++) {
        struct weir_work *work = reader->queue[i];
        work->run(work);
        work->in_flight = false;
        work->done(work);
    }
    reader->queued = 0;
}

static void add_entry(struct weir_state_reader *reader, const struct weir_shown_entry *entry)
{
    uint64_t number = reader->entries++;
    if (reader->question->only_counts || number < reader->question->from || reader->next != 0) {
        return;
    }
    if (reader->scan == NULL && reader->any_row && reader->out->len >= PAGE_BYTES) {
        reader->next = number;
        return;
    }
    struct weir_slice row = weir_state_text_row(reader->text, entry, reader->question->key);
    if (row.len > 0) {
        weir_buf_put_str(reader->out, reader->any_row ? "," : "");
        weir_buf_put_slice(reader->out, row);
        reader->any_row = true;
    }
}

/* --- a slice of keyed state (READER-1) --------------------------------------------------------- */

/* Does a task's upkeep until the states have room. Their failure is reported after the walk. */
static void make_room(struct weir_state_reader *reader)
{
    struct weir_states *states = reader->ctx.states;
    struct weir_error ignored;
    bool any = false;
    while ((weir_states_lack_room(states) || weir_states_are_spilling(states)) &&
           weir_states_upkeep(states, WEIR_UPKEEP_ALL, &any, &ignored) == WEIR_OK) {
        run_queue(reader);
    }
    run_queue(reader);
}

static void walk_space(struct weir_state_reader *reader, struct weir_state *state, const struct weir_state_desc *desc, int64_t space)
{
    struct weir_state_walk walk;
    struct weir_state_scan scan = {0};
    struct weir_state_entry found;
    weir_state_walk_init(&walk, state, space);
    while (weir_state_walk_next(&walk, &found)) {
        struct weir_shown_entry entry = {.desc = desc, .space = space, .key = found.key, .payload = found.payload};
        if (desc->kind == WEIR_STATE_VALUE) {
            entry.item.value = desc->has_bytes ? weir_state_bytes(state, found.payload) : weir_slice(NULL, 0);
            add_entry(reader, &entry);
            continue;
        }
        struct weir_state_rows key = {.hashes = &found.hash, .keys = &found.key, .spaces = &space, .count = 1};
        weir_state_scan_begin(&scan, state, &key, 0, NULL);
        while (weir_state_scan_next(&scan, &entry.item)) {
            add_entry(reader, &entry);
            make_room(reader);
        }
    }
    weir_state_scan_fini(&scan);
    weir_state_walk_fini(&walk);
}

static void walk_states(struct weir_state_reader *reader)
{
    struct weir_state_desc desc;
    struct weir_state *state;
    for (size_t i = 0; (state = weir_states_at(reader->ctx.states, i, &desc)) != NULL; i++) {
        struct weir_state_timer timer;
        while (desc.kind == WEIR_STATE_TIMERS && weir_state_take_timer(state, INT64_MAX, &timer)) {
            add_entry(reader, &(struct weir_shown_entry){.desc = &desc, .key = timer.key, .due_ms = timer.due});
            make_room(reader);
        }
        for (uint32_t k = 0; desc.kind != WEIR_STATE_TIMERS && k < weir_state_spaces(state); k++) {
            walk_space(reader, state, &desc, weir_state_space(state, k));
        }
    }
}

static void walk_shared(struct weir_state_reader *reader, struct weir_op *op)
{
    struct weir_shared_entries shared = {0};
    for (struct weir_shown_entry entry; reader->question->slice == 0 && weir_shared_entries_next(&shared, op, &entry);) {
        add_entry(reader, &entry);
    }
    weir_state_scan_fini(&shared.scan);
}

/* False if a key is asked for that can only lie in other slices. */
static bool may_have_key(const struct weir_state_reader *reader)
{
    const struct weir_state_question *question = reader->question;
    struct weir_arena *arena = reader->savepoint->arena;
    struct weir_state_keys keys;
    struct weir_error ignored; /* such a key is compared as text in every slice */
    if (question->key == NULL || !weir_state_key_applies(reader->node->op) ||
        weir_state_key_parse(weir_state_key_columns(reader->node, arena), weir_slice_str(question->key), arena, &keys, &ignored) != WEIR_OK) {
        return true;
    }
    uint32_t groups = reader->ctx.max_parallelism;
    for (uint32_t i = 0; i < keys.count; i++) {
        if (weir_key_group_owner(weir_key_group(keys.hashes[i], groups), groups, question->slices) == question->slice) {
            return true;
        }
    }
    return false;
}

static enum weir_rc read_keyed(struct weir_state_reader *reader, struct weir_error *err)
{
    if (!may_have_key(reader)) {
        return WEIR_OK;
    }
    const struct weir_state_fate fate = {.fate = WEIR_FATE_KEPT, .saved = reader->node, .node = reader->node};
    struct weir_op *op = NULL;
    struct weir_op_import *import = NULL;
    uint64_t gauge = 0;
    reader->ctx.state_bytes = &gauge;
    enum weir_rc rc = weir_op_open(weir_op_find(reader->node->op->tag), reader->node->op, &reader->ctx, &op, err);
    if (rc != WEIR_OK) {
        goto out;
    }
    import = weir_op_import_create(op, reader->savepoint, &fate);
    do {
        rc = weir_op_import_step(import, err);
        run_queue(reader);
    } while (rc == WEIR_AGAIN);
    if (rc == WEIR_OK) {
        make_room(reader);
        reader->bytes = gauge + reader->disk.disk_bytes;
        walk_shared(reader, op);
        walk_states(reader);
        rc = weir_states_check(reader->ctx.states, err);
    }
out:
    weir_op_import_destroy(import);
    weir_op_close(op);
    reader->ctx.state_bytes = NULL;
    return rc;
}

/* --- a pass over keyed state (READER-2) -------------------------------------------------------- */

static void scan_page_on_entry(void *ctx, const struct weir_shown_entry *entry)
{
    add_entry(ctx, entry);
}

/* A page ends between two stored rows, and never before it has an entry, so that `next` grows. */
static enum weir_rc scan_page(struct weir_state_reader *reader, struct weir_error *err)
{
    enum weir_rc rc = reader->scan != NULL ? WEIR_OK : weir_op_scan_open(reader->savepoint, reader->node, &reader->ctx, &reader->scan, err);
    uint64_t end_bytes = UINT64_MAX;
    for (uint64_t rows = 0; rc == WEIR_OK && reader->out->len < PAGE_BYTES && rows < PAGE_STORED_ROWS && reader->bytes < end_bytes;) {
        rc = weir_op_scan_step(reader->scan, scan_page_on_entry, reader, &reader->bytes, err);
        rows += reader->entries > reader->question->from;
        end_bytes = rows == 1 ? reader->bytes + PAGE_STATE_BYTES : end_bytes;
    }
    reader->next = rc == WEIR_OK ? reader->entries : 0;
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* --- other state, which is all in the first slice ---------------------------------------------- */

static void add_split(void *ctx, struct weir_slice id, struct weir_slice position)
{
    add_entry(ctx, &(struct weir_shown_entry){.key = id, .item.value = position});
}

static enum weir_rc read_unkeyed(struct weir_state_reader *reader, struct weir_error *err)
{
    struct weir_saved_parts parts = {0};
    weir_saved_parts_begin(&parts, reader->savepoint, reader->node->vertex, reader->node->op);
    enum weir_rc rc = reader->question->slice == 0 ? WEIR_OK : WEIR_END;
    while (rc == WEIR_OK || rc == WEIR_AGAIN) {
        rc = weir_saved_parts_next(&parts, &reader->ctx.conn, err);
        run_queue(reader);
        reader->bytes += rc == WEIR_OK ? parts.state.len : 0;
        if (rc == WEIR_OK && reader->node->op->tag == WEIR_OP_SOURCE) {
            rc = weir_source_state_list(parts.state, add_split, reader, err);
        }
    }
    weir_saved_parts_fini(&parts);
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc find_operator(struct weir_state_reader *reader, struct weir_error *err)
{
    struct weir_flow flow = weir_flow_trace(reader->savepoint->graph, reader->savepoint->arena);
    for (reader->node = flow.nodes; reader->node < flow.nodes + flow.count; reader->node++) {
        if (weir_flow_has_state(reader->node->op) && strcmp(reader->node->op->uid, reader->question->uid) == 0) {
            return WEIR_OK;
        }
    }
    return weir_error_set(err, WEIR_NOT_FOUND, "the savepoint has no state of an operator \"%s\"; `weir state ls` lists them",
                          reader->question->uid);
}

static void fill_ctx(struct weir_state_reader *reader, const struct weir_state_reader_env *env, const struct weir_jobgraph *graph,
                     uint32_t slice, uint32_t slices)
{
    uint32_t groups = graph->vertices[reader->node->vertex].max_parallelism;
    reader->effort.step_end = UINT64_MAX;
    reader->ctx = (struct weir_op_ctx){
        .conn = {.settings = &graph->settings, .job_id = reader->name, .checkpoints_dir = reader->dir, .level = WEIR_LEVEL_0_5,
                 .subtask = slice, .parallelism = slices < groups ? slices : groups, .mem = reader->mem, .executor = &reader->executor,
                 .fs = env->fs, .clock = env->clock},
        .max_parallelism = groups, .effort = &reader->effort, .backend = env->backend, .disk = &reader->disk};
}

static enum weir_rc open_savepoint(struct weir_state_reader *reader, const struct weir_state_reader_env *env, struct weir_error *err)
{
    const struct weir_state_question *question = reader->question;
    if (weir_savepoint_open(env->fs, reader->dir, &reader->savepoint, err) != WEIR_OK || find_operator(reader, err) != WEIR_OK) {
        return err->rc;
    }
    const struct weir_jobgraph *graph = reader->savepoint->graph;
    uint32_t groups = graph->vertices[reader->node->vertex].max_parallelism;
    uint32_t slices = question->slices == WEIR_STATE_ONE_PASS ? 1 : question->slices;
    if (question->slice >= slices || slices > groups) {
        return weir_error_set(err, WEIR_INVALID, "there is no slice %u of %u: the first is 0, and the state has %u key groups",
                              question->slice, question->slices, groups);
    }
    fill_ctx(reader, env, graph, question->slice, slices);
    reader->text = weir_state_text_create(reader->node, reader->mem);
    return WEIR_OK;
}

static enum weir_rc read_page(struct weir_state_reader *reader, struct weir_buf *out, struct weir_error *err)
{
    reader->out = out;
    reader->next = 0;
    reader->any_row = false;
    weir_buf_put_str(out, "{\"rows\":[");
    enum weir_rc rc = !weir_layout_is_keyed(reader->node->op)           ? read_unkeyed(reader, err)
                      : reader->question->slices == WEIR_STATE_ONE_PASS ? scan_page(reader, err)
                                                                        : read_keyed(reader, err);
    weir_buf_put_fmt(out, "],\"entries\":%" PRIu64 ",\"bytes\":%" PRIu64 ",\"next\":", reader->entries, reader->bytes);
    if (reader->next == 0) {
        weir_buf_put_str(out, "null}");
    } else {
        weir_buf_put_fmt(out, "%" PRIu64 "}", reader->next);
    }
    return rc;
}

static struct weir_state_reader *reader_create(const char *dir, struct weir_mem *whole)
{
    struct weir_state_reader *reader = weir_malloc(sizeof(*reader));
    *reader = (struct weir_state_reader){.executor = {.submit = submit_work}, .mem = weir_mem_create("state reader", 0, whole),
                                         .dir = weir_strdup(dir), .name = weir_strfmt("reader-%p", (void *)reader)};
    return reader;
}

void weir_state_reader_destroy(struct weir_state_reader *reader)
{
    if (reader == NULL) {
        return;
    }
    weir_assert(reader->queued == 0);
    weir_op_scan_destroy(reader->scan);
    if (reader->text != NULL) {
        weir_state_text_destroy(reader->text);
    }
    weir_savepoint_destroy(reader->savepoint);
    weir_mem_unref(reader->mem);
    weir_free(reader->queue);
    weir_free(reader->name);
    weir_free(reader->dir);
    weir_free(reader);
}

bool weir_state_reader_continues(const struct weir_state_reader *reader, const struct weir_state_question *question)
{
    return question->slices == WEIR_STATE_ONE_PASS && question->slice == 0 && question->from == reader->next &&
           strcmp(question->dir, reader->dir) == 0 && strcmp(question->uid, reader->node->op->uid) == 0;
}

enum weir_rc weir_state_read(const struct weir_state_question *question, const struct weir_state_reader_env *env,
                             struct weir_state_reader **kept, struct weir_buf *out, struct weir_error *err)
{
    weir_assert(*kept == NULL || weir_state_reader_continues(*kept, question));
    struct weir_state_reader *reader = *kept != NULL ? *kept : reader_create(question->dir, env->mem);
    reader->question = question;
    enum weir_rc rc = *kept != NULL ? WEIR_OK : open_savepoint(reader, env, err);
    if (rc == WEIR_OK) {
        rc = read_page(reader, out, err);
    }
    *kept = rc == WEIR_OK && reader->scan != NULL && reader->next != 0 ? reader : NULL;
    if (*kept == NULL) {
        weir_state_reader_destroy(reader);
    }
    return rc;
}

static void rehearse_on_wake(void *ctx)
{
    (void)ctx; /* the rehearsal never sleeps */
}

bool weir_state_rehearsal_has_time(const struct weir_state_rehearsal *rehearsal, const struct weir_clock *clock)
{
    return weir_clock_mono_ms(clock) - weir_task_hosts_loading_ms(rehearsal->hosts) < rehearsal->deadline_ms;
}

enum weir_rc weir_state_rehearse(const struct weir_state_rehearsal *rehearsal, const struct weir_state_reader_env *env, struct weir_error *err)
{
    struct weir_state_reader *reader = reader_create(rehearsal->savepoint->dir, env->mem);
    reader->node = rehearsal->fate->saved;
    fill_ctx(reader, env, rehearsal->savepoint->graph, 0, rehearsal->slices);
    reader->ctx.conn.hosts = rehearsal->hosts;
    reader->ctx.conn.wake = rehearse_on_wake;
    reader->ctx.state_bytes = &reader->bytes;
    struct weir_effort *effort = reader->ctx.effort = rehearsal->hosts->effort;
    struct weir_op *op = NULL;
    enum weir_rc rc = weir_op_open(weir_op_find(reader->node->op->tag), rehearsal->fate->node->op, &reader->ctx, &op, err);
    if (rc == WEIR_OK) {
        struct weir_op_import *import = weir_op_import_create(op, rehearsal->savepoint, rehearsal->fate);
        do {
            effort->step_end = effort->spent + WEIR_PIECE_EFFORT_MAX;
            rc = weir_op_import_step(import, err);
            run_queue(reader);
        } while (rc == WEIR_AGAIN && weir_state_rehearsal_has_time(rehearsal, env->clock));
        weir_op_import_destroy(import);
    }
    weir_op_close(op);
    weir_state_reader_destroy(reader);
    return rc == WEIR_AGAIN ? WEIR_OK : rc;
}
