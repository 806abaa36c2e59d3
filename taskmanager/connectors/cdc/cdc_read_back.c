#include "taskmanager/connectors/cdc/cdc_read_back.h"

#include "common/data/rowbytes.h"
#include "common/data/rowkey.h"
#include "taskmanager/io/client/fetcher_source.h"
#include "taskmanager/io/conn_registry.h"

struct weir_cdc_read_back {
    struct weir_work listing; /* first member */
    struct weir_conn_ctx ctx;
    struct weir_table_spec table;
    const struct weir_fetcher_vtable *fetcher;
    const struct weir_table_spec *member;
    struct weir_cdc_load load; /* only its member counts */
    const uint32_t *columns;
    bool is_abandoned;

    /* The listing owns these while it is in flight. */
    struct weir_buf splits; /* the id and the data of each */
    enum weir_rc listed;
    struct weir_error err;

    struct weir_source *source; /* NULL until the splits are listed */
    struct weir_source_poll poll;
    struct weir_arena *arena;
};

bool weir__cdc_read_back_is_possible(const struct weir_merge_target *target)
{
    const struct weir_connector *connector = target->sink != NULL ? weir_conn_find(target->sink->u.io.table->connector) : NULL;
    return connector != NULL && connector->read_back != NULL;
}

static void add_split(void *ctx, struct weir_split split)
{
    weir_buf_put_bytes(ctx, split.id);
    weir_buf_put_bytes(ctx, split.data);
}

static void list_splits(struct weir_work *work)
{
    struct weir_cdc_read_back *reader = (struct weir_cdc_read_back *)work;
    reader->listed = reader->fetcher->enumerate(&reader->table, add_split, &reader->splits, &reader->err);
}

static void list_splits_on_done(struct weir_work *work)
{
    struct weir_cdc_read_back *reader = (struct weir_cdc_read_back *)work;
    if (reader->is_abandoned) {
        weir__cdc_read_back_destroy(reader);
    }
}

struct weir_cdc_read_back *weir__cdc_read_back_create(const struct weir_conn_ctx *ctx, uint32_t member,
                                                      const struct weir_merge_target *target)
{
    struct weir_cdc_read_back *reader = weir_malloc(sizeof(*reader));
    *reader = (struct weir_cdc_read_back){.listing = {.run = list_splits, .done = list_splits_on_done, .is_bulk = true},
                                          .ctx = *ctx,
                                          .table = *target->sink->u.io.table,
                                          .fetcher = weir_conn_find(target->sink->u.io.table->connector)->read_back,
                                          .member = ctx->table->members[member],
                                          .load.member = (uint16_t)member,
                                          .columns = target->columns,
                                          .arena = weir_arena_create(0)};
    reader->table.on_error = WEIR_ON_ERROR_SKIP; /* an unreadable row counts as missing, so that a repair overwrites it */
    reader->table.error_table = NULL;
    reader->ctx.table = &reader->table;
    weir_executor_submit(ctx->executor, &reader->listing);
    return reader;
}

void weir__cdc_read_back_destroy(struct weir_cdc_read_back *reader)
{
    if (reader == NULL) {
        return;
    }
    if (reader->listing.in_flight) {
        reader->is_abandoned = true;
        return;
    }
    if (reader->source != NULL) {
        reader->source->vtable->destroy(reader->source);
    }
    weir_buf_fini(&reader->splits);
    weir_arena_destroy(reader->arena);
    weir_free(reader);
}

static enum weir_rc open_source(struct weir_cdc_read_back *reader, struct weir_error *err)
{
    if (reader->listed != WEIR_OK) {
        *err = reader->err;
        return reader->listed;
    }
    enum weir_rc rc = weir_fetcher_source_create(&reader->ctx, reader->fetcher, &reader->source, err);
    for (struct weir_reader splits = weir_reader(weir_buf_slice(&reader->splits)); rc == WEIR_OK && splits.rest.len > 0;) {
        struct weir_split split = {.id = weir_read_bytes(&splits)};
        split.data = weir_read_bytes(&splits);
        uint32_t number = 0;
        rc = reader->source->vtable->add_split(reader->source, split, weir_slice(NULL, 0), &number, err);
    }
    return rc;
}

/* The batch has the sink's columns, and no selection. */
static void add_rows(struct weir_cdc_read_back *reader, const struct weir_batch *found, struct weir_cdc_maker *maker)
{
    const struct weir_table_spec *member = reader->member;
    struct weir_column *cols = weir_arena_alloc(reader->arena, weir_schema_count(member->schema) * sizeof(*cols));
    for (uint32_t i = 0; i < weir_schema_count(member->schema); i++) {
        cols[i] = weir_column_ref(&found->cols[reader->columns[i]]);
    }
    struct weir_batch *batch = weir_batch_make_take(member->schema, cols, found->nrows, NULL, 0, NULL, reader->ctx.mem);
    const struct weir_slice *keys = weir_rowkeys_encode(batch, member->primary_key, member->nprimary_key, reader->arena);
    const struct weir_slice *rows = weir_rowbytes_encode(batch, NULL, batch->nrows, reader->arena);
    for (uint32_t i = 0; i < batch->nrows; i++) {
        weir__cdc_maker_add_bytes(maker, WEIR_ENTRY_TARGET_ROW, &reader->load, keys[i], rows[i]);
    }
    weir_batch_unref(batch);
    weir_arena_reset(reader->arena);
}

enum weir_rc weir__cdc_read_back_poll(struct weir_cdc_read_back *reader, struct weir_cdc_maker *maker, struct weir_error *err)
{
    if (reader->listing.in_flight) {
        return WEIR_AGAIN;
    }
    enum weir_rc rc = reader->source == NULL ? open_source(reader, err) : WEIR_OK;
    reader->poll.batch = NULL;
    rc = rc == WEIR_OK ? reader->source->vtable->poll(reader->source, &reader->poll, err) : rc;
    if (rc == WEIR_OK && reader->poll.batch != NULL) {
        add_rows(reader, reader->poll.batch, maker);
        weir_batch_unref(reader->poll.batch);
    }
    return rc;
}
