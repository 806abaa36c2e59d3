#include "taskmanager/connectors/client/fetcher_source.h"

#include "common/base/assert.h"
#include "common/base/vec.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/client/client_adapter.h"
#include "taskmanager/connectors/conn_registry.h"

enum { POSITION_VERSION = 1, PIECES_MAX = 2, MEMORY_WAIT_MS = 10 };

struct place {
    struct weir_buf position;
    bool finished;
};

struct split {
    struct weir_split split;
    struct place taken;    /* the task's thread only */
    struct place fetched;  /* the client's thread only */
    int64_t not_before_ms; /* the client's thread only */
};

/* The outcome of one fetch. */
struct piece {
    uint32_t split;
    struct weir_batch *batch;     /* NULL: no rows */
    struct weir_bad_records *bad; /* NULL unless they go to a table */
    uint64_t skipped;
    bool holds_time;
    struct place end;
};

/* The client owns it, and may outlive the task (CLIENT-2). */
struct shared {
    const struct weir_fetcher_vtable *fetcher;
    struct weir_table_spec table; /* a copy, since the operator may have made the original */
    bool is_bounded;
    struct weir_arena *arena;
    struct split *splits; /* all are added before the first poll */
    size_t nsplits, splits_cap;

    /* Under the client's lock. */
    bool is_polled;
    struct piece pieces[PIECES_MAX]; /* oldest first */
    uint32_t npieces;

    /* The client's thread only. */
    struct weir_conn_ctx ctx; /* its errors_skipped and bad_records are those of the piece in work */
    struct weir_records *records;
    struct weir_batch_builder builder;
    size_t turn; /* the split that is tried first */
};

struct fetcher_source {
    struct weir_source base;
    const struct weir_conn_ctx *ctx;
    struct weir_client *client;
    struct shared *shared;
    size_t unfinished; /* splits */
};

static void copy_place(struct place *to, const struct place *from)
{
    weir_buf_clear(&to->position);
    weir_buf_put_slice(&to->position, weir_buf_slice(&from->position));
    to->finished = from->finished;
}

static void piece_fini(struct piece *piece)
{
    weir_batch_unref(piece->batch);
    weir_bad_records_destroy(piece->bad);
    weir_buf_fini(&piece->end.position);
}

/* --- the client's thread ------------------------------------------------------------------------ */

/* Moves the turn to a split that is due. False if there is none. */
static bool find_due_split(struct shared *shared, struct weir_client *client)
{
    int64_t now_ms = weir_client_now_ms(client);
    bool all_finished = true;
    for (size_t i = 0; i < shared->nsplits; i++) {
        size_t number = (shared->turn + i) % shared->nsplits;
        const struct split *split = &shared->splits[number];
        if (split->fetched.finished) {
            continue;
        }
        if (split->not_before_ms <= now_ms) {
            shared->turn = number;
            return true;
        }
        all_finished = false;
        weir_client_step_after(client, split->not_before_ms - now_ms);
    }
    if (all_finished) { /* the task may live on for long, and needs no connection */
        weir_client_edit_settings(client)->idle_ms = 1;
    }
    return false;
}

static enum weir_rc fetch_piece(struct shared *shared, struct weir_client *client, struct piece *piece, struct weir_error *err)
{
    struct split *split = &shared->splits[piece->split];
    if (shared->table.on_error == WEIR_ON_ERROR_TABLE &&
        weir_bad_records_create(&shared->table, shared->ctx.mem, &piece->bad, err) != WEIR_OK) {
        return err->rc;
    }
    shared->ctx.bad_records = piece->bad;
    shared->ctx.errors_skipped = &piece->skipped;
    copy_place(&piece->end, &split->fetched);

    weir_batch_builder_init(&shared->builder, shared->table.schema, WEIR_BATCH_ROWS_MAX, shared->ctx.mem);
    struct weir_fetch fetch = {.split = split->split, .position = &piece->end.position, .builder = &shared->builder,
                               .ctx = &shared->ctx, .records = shared->records};
    struct weir_request request;
    weir_client_begin(client, &request);
    enum weir_rc rc = weir_client_end(client, &request, shared->fetcher->fetch(weir_client_state(client), &fetch, err), err);
    if (rc == WEIR_OK) { /* FETCH-1 */
        piece->batch = weir_batch_builder_finish(&shared->builder);
        piece->holds_time = fetch.holds_time;
        piece->end.finished = fetch.finished;
        copy_place(&split->fetched, &piece->end);
        split->not_before_ms = weir_client_now_ms(client) + fetch.pause_ms;
    }
    weir_batch_builder_fini(&shared->builder);
    shared->ctx.errors_skipped = NULL;
    return rc;
}

static enum weir_rc step(void *arg, struct weir_client *client, struct weir_error *err)
{
    struct shared *shared = arg;
    weir_client_lock(client);
    bool has_room = shared->is_polled && shared->npieces < PIECES_MAX;
    weir_client_unlock(client);
    if (!has_room || !find_due_split(shared, client)) {
        return WEIR_OK;
    }
    if (weir_mem_full(shared->ctx.mem)) {
        weir_client_step_after(client, MEMORY_WAIT_MS);
        return WEIR_OK;
    }
    struct piece piece = {.split = (uint32_t)shared->turn};
    enum weir_rc rc = weir_client_ready(client, err);
    if (rc != WEIR_OK || (rc = fetch_piece(shared, client, &piece, err)) != WEIR_OK) {
        piece_fini(&piece);
        return rc;
    }
    shared->turn += !shared->is_bounded; /* FETCH-2 */
    weir_client_lock(client);
    shared->pieces[shared->npieces++] = piece;
    weir_client_unlock(client);
    weir_client_wake_task(client);
    return WEIR_OK;
}

static void destroy_shared(void *arg)
{
    struct shared *shared = arg;
    for (uint32_t i = 0; i < shared->npieces; i++) {
        piece_fini(&shared->pieces[i]);
    }
    for (size_t i = 0; i < shared->nsplits; i++) {
        weir_buf_fini(&shared->splits[i].taken.position);
        weir_buf_fini(&shared->splits[i].fetched.position);
    }
    weir__records_destroy(shared->records);
    weir_arena_destroy(shared->arena);
    weir_free(shared->splits);
    weir_free(shared);
}

/* --- the task's thread -------------------------------------------------------------------------- */

enum weir_rc weir_fetcher_source_create(const struct weir_conn_ctx *ctx, const struct weir_fetcher_vtable *fetcher,
                                        struct weir_source **out_source, struct weir_error *err)
{
    static const struct weir_adapter_vtable adapter = {.step = step, .destroy = destroy_shared};
    struct shared *shared = weir_malloc(sizeof(*shared));
    *shared = (struct shared){.fetcher = fetcher, .table = *ctx->table, .is_bounded = weir_connector_bounded(ctx->table),
                              .arena = weir_arena_create(0), .ctx = *ctx};
    shared->ctx.table = &shared->table;
    struct weir_client *client = NULL;
    if (weir__records_create(&shared->ctx, &shared->records, err) != WEIR_OK ||
        weir_client_create(&shared->ctx, &fetcher->client, &client, err) != WEIR_OK) {
        destroy_shared(shared);
        return err->rc;
    }
    shared->ctx = *weir_client_ctx(client);
    if (shared->is_bounded) { /* back pressure must not close an open cursor */
        weir_client_edit_settings(client)->idle_ms = 0;
    }
    if (weir_client_start(client, &adapter, shared, err) != WEIR_OK) {
        weir_client_destroy(client);
        return err->rc;
    }
    struct fetcher_source *source = weir_malloc(sizeof(*source));
    *source = (struct fetcher_source){.base.vtable = &weir__fetcher_source, .ctx = ctx, .client = client, .shared = shared};
    *out_source = &source->base;
    return WEIR_OK;
}

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_source **out_source, struct weir_error *err)
{
    return weir_fetcher_source_create(ctx, weir_conn_find(ctx->table->connector)->fetcher, out_source, err);
}

static void destroy(struct weir_source *base)
{
    weir_client_destroy(((struct fetcher_source *)base)->client);
    weir_free(base);
}

static enum weir_rc enumerate(const struct weir_table_spec *table, uint32_t parallelism, uint32_t level, struct weir_fs *fs,
                              void (*add)(void *add_ctx, struct weir_split split), void *add_ctx, struct weir_error *err)
{
    (void)parallelism;
    (void)level;
    (void)fs;
    return weir_conn_find(table->connector)->fetcher->enumerate(table, add, add_ctx, err);
}

/* Version 1: u8 version | u8 finished | the fetcher's position. The task's file has the checksum. */
static void split_position(const struct weir_source *base, uint32_t split, struct weir_buf *out)
{
    const struct place *taken = &((const struct fetcher_source *)base)->shared->splits[split].taken;
    weir_buf_put_u8(out, POSITION_VERSION);
    weir_buf_put_u8(out, taken->finished);
    weir_buf_put_slice(out, weir_buf_slice(&taken->position));
}

static enum weir_rc add_split(struct weir_source *base, struct weir_split given, struct weir_slice position,
                              uint32_t *out_split, struct weir_error *err)
{
    struct fetcher_source *source = (struct fetcher_source *)base;
    struct shared *shared = source->shared;
    weir_assert(!shared->is_polled);
    struct split split = {.split = {weir_arena_slice(shared->arena, given.id), weir_arena_slice(shared->arena, given.data)}};
    if (position.len > 0) {
        if (position.len < 2 || position.data[0] != POSITION_VERSION) {
            return weir_error_set(err, WEIR_CORRUPT, "table %s: the position of split %.*s is damaged, or not of version %d",
                                  shared->table.name, WEIR_SLICE_ARG(given.id), POSITION_VERSION);
        }
        split.taken.finished = position.data[1] != 0;
        weir_buf_put(&split.taken.position, position.data + 2, position.len - 2);
        copy_place(&split.fetched, &split.taken);
    }
    source->unfinished += !split.taken.finished;
    shared->splits = weir_vec_grow(shared->splits, &shared->splits_cap, sizeof(split), shared->nsplits + 1);
    *out_split = (uint32_t)shared->nsplits;
    shared->splits[shared->nsplits++] = split;
    return WEIR_OK;
}

static bool take_piece(struct fetcher_source *source, struct piece *out_piece)
{
    struct shared *shared = source->shared;
    weir_client_lock(source->client);
    bool found = shared->npieces > 0;
    bool client_waits = !shared->is_polled || shared->npieces == PIECES_MAX;
    shared->is_polled = true;
    if (found) {
        *out_piece = shared->pieces[0];
        memmove(shared->pieces, shared->pieces + 1, --shared->npieces * sizeof(*out_piece));
    }
    weir_client_unlock(source->client);
    if (client_waits) {
        weir_client_notify(source->client);
    }
    return found;
}

static enum weir_rc poll_rows(struct weir_source *base, struct weir_source_poll *out_poll, struct weir_error *err)
{
    struct fetcher_source *source = (struct fetcher_source *)base;
    struct piece piece = {0};
    if (source->unfinished == 0) {
        return WEIR_END;
    }
    if (!take_piece(source, &piece)) {
        out_poll->wait_ms = -1;
        return weir_client_check(source->client, err) == WEIR_OK ? WEIR_AGAIN : err->rc;
    }
    copy_place(&source->shared->splits[piece.split].taken, &piece.end);
    source->unfinished -= piece.end.finished;
    *source->ctx->errors_skipped += piece.skipped;
    if (piece.bad != NULL) {
        weir_bad_records_move(source->ctx->bad_records, piece.bad);
    }
    out_poll->batch = piece.batch;
    out_poll->nruns = piece.batch != NULL;
    out_poll->runs[0] = (struct weir_split_run){.split = piece.split, .rows = piece.batch != NULL ? piece.batch->nrows : 0,
                                                .holds_time = piece.holds_time};
    piece.batch = NULL;
    piece_fini(&piece);
    return WEIR_OK;
}

static bool split_finished(const struct weir_source *base, uint32_t split)
{
    return ((const struct fetcher_source *)base)->shared->splits[split].taken.finished;
}

/* A split that only waits for its turn is not idle. */
static bool split_has_backlog(const struct weir_source *base, uint32_t split)
{
    (void)split;
    return ((const struct fetcher_source *)base)->shared->is_bounded;
}

const struct weir_source_vtable weir__fetcher_source = {
    .connector = "fetcher",
    .bounded = weir_connector_bounded,
    .enumerate = enumerate,
    .create = create,
    .destroy = destroy,
    .add_split = add_split,
    .poll = poll_rows,
    .split_position = split_position,
    .split_finished = split_finished,
    .split_has_backlog = split_has_backlog,
};
