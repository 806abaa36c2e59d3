/*
 * The connector `view`. As a source it scans the checkpoint that the leader has put into the plan. Of n
 * splits, each reads every n-th saved subtask, and its position counts batches. The sink discards its
 * rows, since the NORMALIZE before it has stored them.
 */
#include "common/base/list.h"
#include "common/base/vec.h"
#include "proto/ckpt_file.h"
#include "taskmanager/io/conn_registry.h"
#include "taskmanager/task/view/view_cursor.h"

struct split {
    uint32_t first, step;
    uint64_t batches; /* that were handed out */
};

struct view_source {
    struct weir_source base;
    const struct weir_conn_ctx *ctx;
    struct weir_view_snapshot snapshot;
    struct split *splits;
    size_t nsplits, splits_cap;
    uint32_t current; /* the earlier splits are finished */

    /* The work owns these while it is in flight. */
    struct weir_work work;
    struct split reading;
    struct weir_arena *arena;
    struct weir_ckpt_manifest manifest;
    char *dir;
    struct weir_query_io io;
    struct weir_view_cursor *cursor;
    struct weir_batch *batch;
    struct weir_error outcome;
};

static const struct weir_source_vtable view_source;

static bool is_bounded(const struct weir_table_spec *table)
{
    (void)table;
    return true;
}

static enum weir_rc enumerate(const struct weir_table_spec *table, uint32_t parallelism, uint32_t level, struct weir_fs *fs,
                              void (*add)(void *add_ctx, struct weir_split split), void *add_ctx, struct weir_error *err)
{
    (void)level;
    (void)fs;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_view_snapshot snapshot;
    enum weir_rc rc = weir_view_snapshot_decode(table, arena, &snapshot, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < parallelism; i++) {
        struct weir_buf data = {0};
        weir_buf_put_u64(&data, snapshot.metadata_hash);
        weir_buf_put_u32(&data, i);
        weir_buf_put_u32(&data, parallelism);
        add(add_ctx, (struct weir_split){weir_slice_str(weir_arena_fmt(arena, "%u", i)), weir_buf_slice(&data)});
        weir_buf_fini(&data);
    }
    weir_arena_destroy(arena);
    return rc;
}

static enum weir_rc read_batch(struct view_source *source, struct weir_error *err)
{
    const struct weir_view_snapshot *snapshot = &source->snapshot;
    if (source->cursor != NULL) {
        return weir_view_cursor_next(source->cursor, &source->batch, err);
    }
    if (weir_ckpt_read(source->io.fs, snapshot->metadata_path, snapshot->metadata_bytes, snapshot->metadata_hash, source->arena,
                       &source->manifest, err) != WEIR_OK) {
        return err->rc;
    }
    source->cursor = weir_view_cursor_create(
        &(struct weir_view_cursor_options){.checkpoint = {&source->manifest, source->dir, snapshot->layout, &source->io},
                                           .table = source->ctx->table,
                                           .first = source->reading.first,
                                           .step = source->reading.step,
                                           .mem = source->ctx->mem});
    enum weir_rc rc = WEIR_OK;
    for (uint64_t i = 0; rc == WEIR_OK && i <= source->reading.batches; i++) {
        weir_batch_unref(source->batch);
        source->batch = NULL;
        rc = weir_view_cursor_next(source->cursor, &source->batch, err);
    }
    return rc;
}

static void work_run(struct weir_work *work)
{
    struct view_source *source = WEIR_CONTAINER_OF(work, struct view_source, work);
    source->outcome.rc = read_batch(source, &source->outcome);
    if (source->outcome.rc != WEIR_OK) {
        weir_view_cursor_destroy(source->cursor);
        source->cursor = NULL;
    }
}

static void work_done(struct weir_work *work)
{
    (void)work; /* the task polls after each mail */
}

static void destroy(struct weir_source *base)
{
    struct view_source *source = (struct view_source *)base;
    weir_batch_unref(source->batch);
    weir_view_cursor_destroy(source->cursor);
    weir_arena_destroy(source->arena);
    weir_free(source->dir);
    weir_free(source->splits);
    weir_free(source);
}

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_source **out_source, struct weir_error *err)
{
    struct view_source *source = weir_malloc(sizeof(*source));
    *source = (struct view_source){.base.vtable = &view_source,
                                   .ctx = ctx,
                                   .work = {.run = work_run, .done = work_done},
                                   .arena = weir_arena_create(0),
                                   .io = {.fs = ctx->fs, .clock = ctx->clock, .deadline_ms = INT64_MAX}};
    if (weir_view_snapshot_decode(ctx->table, source->arena, &source->snapshot, err) != WEIR_OK) {
        destroy(&source->base);
        return err->rc;
    }
    source->dir = weir_fs_dirname_copy(source->snapshot.metadata_path);
    *out_source = &source->base;
    return WEIR_OK;
}

static enum weir_rc add_split(struct weir_source *base, struct weir_split given, struct weir_slice position, uint32_t *out_split,
                              struct weir_error *err)
{
    struct view_source *source = (struct view_source *)base;
    struct weir_reader data = weir_reader(given.data), at = weir_reader(position);
    uint64_t hash = weir_read_u64(&data);
    struct split split = {.batches = position.len > 0 ? weir_read_u64(&at) : 0};
    split.first = weir_read_u32(&data);
    split.step = weir_read_u32(&data);
    if (data.failed || at.failed || split.step == 0 || hash != source->snapshot.metadata_hash) {
        return weir_error_set(err, WEIR_INVALID, "the saved position is in another checkpoint of the view `%s`; start without a savepoint",
                              source->ctx->table->name);
    }
    source->splits = weir_vec_grow(source->splits, &source->splits_cap, sizeof(split), source->nsplits + 1);
    *out_split = (uint32_t)source->nsplits;
    source->splits[source->nsplits++] = split;
    return WEIR_OK;
}

static enum weir_rc poll_rows(struct weir_source *base, struct weir_source_poll *out_poll, struct weir_error *err)
{
    struct view_source *source = (struct view_source *)base;
    out_poll->batch = NULL;
    out_poll->nruns = 0;
    out_poll->wait_ms = -1;
    out_poll->is_fetching = true;
    if (source->work.in_flight) {
        return WEIR_AGAIN;
    }
    if (source->outcome.rc != WEIR_OK && source->outcome.rc != WEIR_END) { /* (HOLD-2) */
        return weir_error_set(
            err, WEIR_INVALID,
            "cannot read the view `%s`: %s. A query loses its checkpoint after an hour, or when the leader changes; run it again",
            source->ctx->table->name, source->outcome.text);
    }
    source->current += source->outcome.rc == WEIR_END;
    source->outcome.rc = WEIR_OK;
    if (source->current == source->nsplits) {
        return WEIR_END;
    }
    if (source->batch != NULL) {
        out_poll->batch = source->batch;
        out_poll->runs[out_poll->nruns++] = (struct weir_split_run){.split = source->current, .rows = source->batch->nrows};
        source->batch = NULL;
        source->splits[source->current].batches++;
    }
    source->reading = source->splits[source->current];
    weir_executor_submit(source->ctx->executor, &source->work);
    return out_poll->batch != NULL ? WEIR_OK : WEIR_AGAIN;
}

static void split_position(const struct weir_source *base, uint32_t split, struct weir_buf *out)
{
    weir_buf_put_u64(out, ((const struct view_source *)base)->splits[split].batches);
}

static bool split_finished(const struct weir_source *base, uint32_t split)
{
    return split < ((const struct view_source *)base)->current;
}

static const struct weir_source_vtable view_source = {
    .connector = WEIR_VIEW_CONNECTOR,
    .bounded = is_bounded,
    .enumerate = enumerate,
    .create = create,
    .destroy = destroy,
    .add_split = add_split,
    .poll = poll_rows,
    .split_position = split_position,
    .split_finished = split_finished,
};

WEIR_CONNECTOR(VIEW) = {.source = &view_source, .sink = &weir_discarding_sink};
