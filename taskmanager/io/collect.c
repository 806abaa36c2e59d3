#include "taskmanager/io/collect.h"

#include "common/base/assert.h"
#include "common/base/list.h"
#include "common/data/batch_slice.h"
#include "common/plan/result_table.h"
#include "common/runtime/sync.h"
#include "taskmanager/formats/arrow/arrow_encode.h"
#include "taskmanager/formats/format.h"
#include "taskmanager/io/conn_registry.h"

#include <inttypes.h>

_Static_assert(WEIR_COLLECT_PAGE_BYTES + WEIR_COLLECT_ROW_BYTES_MAX < WEIR_RPC_FRAME_BYTES_MAX,
               "a page travels in one control message");

static const char row_heads[][11] = {"{\"op\":\"+I\"", "{\"op\":\"-U\"", "{\"op\":\"+U\"", "{\"op\":\"-D\""};
static const char separator[] = ",\n";
enum { HEAD_BYTES = sizeof(row_heads[0]) - 1, SEPARATOR_BYTES = sizeof(separator) - 1 };

/* The rows of one batch, in one allocation. For Arrow, `text` is one message, and `starts` is empty. */
struct chunk {
    struct weir_list node;
    uint64_t first; /* the number of its first row */
    uint32_t nrows;
    size_t bytes;    /* of the allocation */
    uint8_t *text;   /* each row is followed by the separator */
    size_t starts[]; /* of each row in text, and the end of the last one */
};

struct collect {
    struct weir_sink base;
    const struct weir_conn_ctx *ctx;
    struct weir_table_spec json_table;
    struct weir_encoder *encoder;
    size_t ends[WEIR_BATCH_ROWS_MAX];
    struct weir_buf arrow_schema; /* begins each page; empty if the rows are JSON */

    /* The mutex of the collectors guards the members below. */
    struct weir_list node;
    struct weir_list chunks;
    size_t held_bytes;
    uint64_t received, sent, written; /* rows that the client has, may have, and is to get */
};

struct weir_collectors {
    struct weir_mutex mutex; /* guards the list, and the rows of its sinks */
    struct weir_list sinks;
};

struct weir_collectors *weir_collectors_create(void)
{
    struct weir_collectors *collectors = weir_calloc(1, sizeof(*collectors));
    weir_mutex_init(&collectors->mutex);
    weir_list_init(&collectors->sinks);
    return collectors;
}

void weir_collectors_destroy(struct weir_collectors *collectors)
{
    if (collectors != NULL) {
        weir_assert(weir_list_empty(&collectors->sinks));
        weir_mutex_fini(&collectors->mutex);
        weir_free(collectors);
    }
}

/* --- fetching --------------------------------------------------------------------------------- */

static const struct weir_sink_vtable collect_sink;

static void drop_rows_before(struct collect *collect, uint64_t row)
{
    collect->received = row;
    while (!weir_list_empty(&collect->chunks)) {
        struct chunk *chunk = WEIR_CONTAINER_OF(collect->chunks.next, struct chunk, node);
        if (chunk->first + chunk->nrows > row) {
            return;
        }
        weir_list_remove(&chunk->node);
        collect->held_bytes -= chunk->bytes;
        weir_mem_uncharge(collect->ctx->mem, chunk->bytes);
        weir_free(chunk);
    }
}

/* Appends the oldest rows that the client does not have, and returns their count. */
static uint32_t copy_page(const struct collect *collect, uint32_t rows_max, struct weir_buf *out)
{
    size_t full_len = out->len + WEIR_COLLECT_PAGE_BYTES;
    uint32_t nrows = 0;
    for (struct weir_list *node = collect->chunks.next; node != &collect->chunks; node = node->next) {
        const struct chunk *chunk = WEIR_CONTAINER_OF(node, struct chunk, node);
        uint32_t begin = (uint32_t)(collect->received + nrows - chunk->first);
        uint32_t end = begin;
        while (end < chunk->nrows && nrows < rows_max && out->len + chunk->starts[end] - chunk->starts[begin] < full_len) {
            end++;
            nrows++;
        }
        weir_buf_put(out, chunk->text + chunk->starts[begin], chunk->starts[end] - chunk->starts[begin]);
        if (end < chunk->nrows) {
            break;
        }
    }
    out->len -= nrows > 0 ? SEPARATOR_BYTES : 0;
    return nrows;
}

static enum weir_rc copy_arrow_page(const struct collect *collect, uint32_t rows_max, struct weir_buf *out, uint32_t *out_nrows,
                                    struct weir_error *err)
{
    size_t full_len = out->len + WEIR_COLLECT_PAGE_BYTES;
    for (struct weir_list *node = collect->chunks.next; node != &collect->chunks && *out_nrows < rows_max && out->len < full_len;
         node = node->next) {
        const struct chunk *chunk = WEIR_CONTAINER_OF(node, struct chunk, node);
        if (chunk->first < collect->received) {
            return weir_error_set(err, WEIR_STATE, "row %" PRIu64 " is inside an Arrow batch; continue after a whole batch", collect->received);
        }
        if (*out_nrows == 0) {
            weir_buf_put_slice(out, weir_buf_slice(&collect->arrow_schema));
        }
        weir_buf_put(out, chunk->text, chunk->bytes - sizeof(*chunk));
        *out_nrows += chunk->nrows;
    }
    return WEIR_OK;
}

static enum weir_rc fetch_rows(struct collect *collect, const struct weir_collect_fetch *fetch, struct weir_buf *out,
                               uint32_t *out_nrows, struct weir_error *err)
{
    if (fetch->from < collect->received) {
        return weir_error_set(err, WEIR_STATE, "the rows before row %" PRIu64 " were fetched and are gone: a result is read once",
                              collect->received);
    }
    if (fetch->from > collect->sent) { /* (COLLECT-2) */
        return weir_error_set(err, WEIR_STATE, "cannot continue at row %" PRIu64 ": only %" PRIu64 " rows were handed out%s",
                              fetch->from, collect->sent,
                              fetch->attempt > 1 ? " since the job restarted; run the query again" : "");
    }
    if (fetch->from > collect->received) {
        drop_rows_before(collect, fetch->from);
        collect->ctx->wake(collect->ctx->wake_ctx);
    }
    if (collect->arrow_schema.len == 0) {
        *out_nrows = copy_page(collect, fetch->rows_max, out);
    } else if (copy_arrow_page(collect, fetch->rows_max, out, out_nrows, err) != WEIR_OK) {
        return err->rc;
    }
    if (fetch->from + *out_nrows > collect->sent) {
        collect->sent = fetch->from + *out_nrows;
    }
    weir_assert(collect->sent <= collect->written);
    return WEIR_OK;
}

enum weir_rc weir_collectors_fetch(struct weir_collectors *collectors, const struct weir_collect_fetch *fetch,
                                   struct weir_buf *out, uint32_t *out_nrows, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    *out_nrows = 0;
    weir_mutex_lock(&collectors->mutex);
    for (struct weir_list *node = collectors->sinks.next; node != &collectors->sinks; node = node->next) {
        struct collect *collect = WEIR_CONTAINER_OF(node, struct collect, node);
        if (collect->ctx->attempt == fetch->attempt && strcmp(collect->ctx->job_id, fetch->job_id) == 0) {
            rc = fetch_rows(collect, fetch, out, out_nrows, err);
            break;
        }
    }
    weir_mutex_unlock(&collectors->mutex);
    return rc;
}

/* --- the sink --------------------------------------------------------------------------------- */

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_sink **out_sink, struct weir_error *err)
{
    if (ctx->collectors == NULL || ctx->parallelism != 1) {
        return weir_error_set(err, WEIR_INVALID, "the result of a SELECT is written by one subtask of a TaskManager");
    }
    static const struct weir_option shows_null_keys = {.key = "json.map-null-key.mode", .value = "LITERAL"};
    struct collect *collect = weir_calloc(1, sizeof(*collect));
    collect->base.vtable = &collect_sink;
    collect->ctx = ctx;
    collect->json_table = (struct weir_table_spec){.name = ctx->table->name,
                                                   .schema = weir_result_table_schema(ctx->table->schema),
                                                   .connector = WEIR_COLLECT_CONNECTOR,
                                                   .format = "json",
                                                   .options = &shows_null_keys,
                                                   .noptions = 1,
                                                   .level = WEIR_LEVEL_0_2};
    enum weir_rc rc = weir_format_find("json")->encoder_create(&collect->json_table, &collect->encoder, err);
    if (rc != WEIR_OK) {
        weir_schema_unref(collect->json_table.schema);
        weir_free(collect);
        return rc;
    }
    if (weir_table_option(ctx->table, WEIR_RESULT_ARROW_OPTION) != NULL) {
        weir_arrow_put_schema(collect->json_table.schema, true, &collect->arrow_schema);
    }
    weir_list_init(&collect->chunks);
    weir_mutex_lock(&ctx->collectors->mutex);
    weir_list_push_back(&ctx->collectors->sinks, &collect->node);
    weir_mutex_unlock(&ctx->collectors->mutex);
    *out_sink = &collect->base;
    return WEIR_OK;
}

static void destroy(struct weir_sink *sink)
{
    struct collect *collect = (struct collect *)sink;
    weir_mutex_lock(&collect->ctx->collectors->mutex);
    weir_list_remove(&collect->node);
    weir_mutex_unlock(&collect->ctx->collectors->mutex);
    drop_rows_before(collect, collect->written);
    weir_assert(collect->held_bytes == 0);
    weir_buf_fini(&collect->arrow_schema);
    collect->encoder->format->encoder_destroy(collect->encoder);
    weir_schema_unref(collect->json_table.schema);
    weir_free(collect);
}

static size_t held_bytes(const struct collect *collect)
{
    weir_mutex_lock(&collect->ctx->collectors->mutex);
    size_t bytes = collect->held_bytes;
    weir_mutex_unlock(&collect->ctx->collectors->mutex);
    return bytes;
}

/* Writes the columns of each row as a JSON object, and notes in collect->ends where it ends. */
static enum weir_rc encode_objects(struct collect *collect, const struct weir_batch *batch, struct weir_buf *out,
                                   struct weir_error *err)
{
    /* The format refuses rows that are no inserts, so it gets a view without row kinds. */
    const struct weir_batch view = {.nrows = batch->nrows, .ncols = batch->ncols, .nsel = batch->nsel, .sel = batch->sel,
                                    .schema = batch->schema, .cols = batch->cols, .mem = batch->mem};
    enum weir_rc rc = collect->encoder->format->encode(collect->encoder, &view, "", out, collect->ends, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < weir_batch_rows(batch); i++) {
        size_t bytes = collect->ends[i] - (i > 0 ? collect->ends[i - 1] : 0);
        if (bytes > WEIR_COLLECT_ROW_BYTES_MAX) {
            return weir_error_set(err, WEIR_LIMIT, "a row has %zu bytes as JSON, and a SELECT can show at most %d: "
                                  "select less of it, or INSERT it into a table", bytes, WEIR_COLLECT_ROW_BYTES_MAX);
        }
    }
    return rc;
}

/* Copies the objects, and makes "op" the first member of each. */
static struct chunk *chunk_create(const struct weir_batch *batch, struct weir_slice objects, const size_t *ends)
{
    uint32_t nrows = weir_batch_rows(batch);
    size_t text_offset = sizeof(struct chunk) + (nrows + 1) * sizeof(size_t);
    size_t bytes = text_offset + objects.len + (size_t)nrows * (HEAD_BYTES + SEPARATOR_BYTES);
    struct chunk *chunk = weir_malloc(bytes);
    *chunk = (struct chunk){.nrows = nrows, .bytes = bytes, .text = (uint8_t *)chunk + text_offset};
    const uint16_t *sel = weir_batch_sel(batch);
    const uint8_t *kinds = weir_batch_kinds(batch);
    uint8_t *to = chunk->text;
    chunk->starts[0] = 0;
    for (size_t i = 0, start = 0; i < nrows; start = ends[i++]) {
        to = mempcpy(to, row_heads[kinds == NULL ? WEIR_INSERT : kinds[sel == NULL ? i : sel[i]]], HEAD_BYTES);
        *to++ = batch->ncols > 0 ? ',' : ' '; /* in place of the object's opening brace */
        to = mempcpy(to, objects.data + start + 1, ends[i] - start - 1);
        to = mempcpy(to, separator, SEPARATOR_BYTES);
        chunk->starts[i + 1] = (size_t)(to - chunk->text);
    }
    weir_assert(to == (uint8_t *)chunk + bytes);
    return chunk;
}

static void add_chunk_take(struct collect *collect, struct chunk *chunk)
{
    weir_mem_charge(collect->ctx->mem, chunk->bytes);
    weir_mutex_lock(&collect->ctx->collectors->mutex);
    chunk->first = collect->written;
    collect->written += chunk->nrows;
    collect->held_bytes += chunk->bytes;
    weir_list_push_back(&collect->chunks, &chunk->node);
    weir_mutex_unlock(&collect->ctx->collectors->mutex);
}

/* A batch that is too large for one page is halved. */
static enum weir_rc write_arrow(struct collect *collect, const struct weir_batch *batch, struct weir_error *err)
{
    uint32_t nrows = weir_batch_rows(batch);
    struct weir_buf message = {0};
    enum weir_rc rc = weir_arrow_put_batch(batch, true, &message, err);
    bool fits = collect->arrow_schema.len + message.len <= WEIR_COLLECT_ROW_BYTES_MAX;
    if (rc == WEIR_OK && fits) {
        struct chunk *chunk = weir_malloc(sizeof(*chunk) + message.len);
        *chunk = (struct chunk){.nrows = nrows, .bytes = sizeof(*chunk) + message.len, .text = (uint8_t *)(chunk + 1)};
        memcpy(chunk->text, message.data, message.len);
        add_chunk_take(collect, chunk);
    } else if (rc == WEIR_OK && nrows == 1) {
        rc = weir_error_set(err, WEIR_LIMIT, "a row has %zu bytes, and a SELECT can show at most %d: select less of it, or INSERT it "
                            "into a table", message.len, WEIR_COLLECT_ROW_BYTES_MAX);
    }
    weir_buf_fini(&message);
    const uint32_t bounds[] = {0, nrows / 2, nrows};
    for (size_t i = 0; rc == WEIR_OK && !fits && i < 2; i++) {
        struct weir_batch *half = weir_batch_slice((struct weir_batch *)(uintptr_t)batch, bounds[i], bounds[i + 1] - bounds[i]);
        rc = write_arrow(collect, half, err);
        weir_batch_unref(half);
    }
    return rc;
}

static enum weir_rc write_batch(struct weir_sink *sink, const struct weir_batch *batch, struct weir_error *err)
{
    struct collect *collect = (struct collect *)sink;
    if (held_bytes(collect) >= WEIR_COLLECT_BUFFER_BYTES) {
        return WEIR_AGAIN; /* (COLLECT-3) */
    }
    if (collect->arrow_schema.len > 0) {
        return weir_batch_rows(batch) > 0 ? write_arrow(collect, batch, err) : WEIR_OK;
    }
    struct weir_buf objects = {0};
    enum weir_rc rc = encode_objects(collect, batch, &objects, err);
    if (rc == WEIR_OK && weir_batch_rows(batch) > 0) {
        add_chunk_take(collect, chunk_create(batch, weir_buf_slice(&objects), collect->ends));
    }
    weir_buf_fini(&objects);
    return rc;
}

static enum weir_rc finish(struct weir_sink *sink, struct weir_error *err)
{
    (void)err;
    return held_bytes((struct collect *)sink) > 0 ? WEIR_AGAIN : WEIR_OK; /* (COLLECT-1) */
}

static const struct weir_sink_vtable collect_sink = {
    .connector = WEIR_COLLECT_CONNECTOR,
    .create = create,
    .destroy = destroy,
    .write = write_batch,
    .finish = finish,
};

WEIR_CONNECTOR(COLLECT) = {.sink = &collect_sink};
