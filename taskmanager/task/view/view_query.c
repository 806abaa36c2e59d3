#include "taskmanager/task/view/view_query.h"

#include "proto/books.h"
#include "taskmanager/formats/format.h"
#include "taskmanager/task/view/view_keys.h"

static enum weir_rc put_rows(const struct weir_view_query *query, struct weir_view_cursor *cursor, struct weir_encoder *encoder,
                             struct weir_buf *out, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    for (struct weir_batch *batch; rc == WEIR_OK && (rc = weir_view_cursor_next(cursor, &batch, err)) == WEIR_OK;) {
        rc = encoder->format->encode(encoder, batch, ",", out, weir_arena_alloc(query->arena, batch->nrows * sizeof(size_t)), err);
        weir_batch_unref(batch);
        if (rc == WEIR_OK && out->len > WEIR_VIEW_DIRECT_BYTES_MAX) {
            return weir_error_set(err, WEIR_LIMIT, "the rows exceed %d MiB; ask for one key, or send a SELECT to /sql",
                                  WEIR_VIEW_DIRECT_BYTES_MAX >> 20);
        }
    }
    out->len -= out->len > 0; /* the last comma */
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir_view_query_rows(const struct weir_view_query *query, struct weir_slice key, struct weir_buf *out, struct weir_error *err)
{
    static const struct weir_option shows_null_keys = {.key = "json.map-null-key.mode", .value = "LITERAL"};
    const struct weir_view_layout *layout = &query->checkpoint.layout;
    const struct weir_table_spec table = {.name = query->table->name,
                                          .schema = query->table->schema,
                                          .connector = WEIR_VIEW_CONNECTOR,
                                          .format = "json",
                                          .options = &shows_null_keys,
                                          .noptions = 1,
                                          .level = WEIR_LEVEL_0_14};
    struct weir_state_keys keys;
    struct weir_encoder *encoder = NULL;
    if (key.data != NULL && layout->spec.counts_rows) {
        return weir_error_set(err, WEIR_INVALID, "it has no key; declare a PRIMARY KEY, or send a SELECT to /sql");
    }
    struct weir_key_columns columns = weir_view_key_columns(&table, layout, query->arena);
    columns.uses_base64 = true;
    if ((key.data != NULL && weir_state_key_parse(columns, key, query->arena, &keys, err) != WEIR_OK) ||
        weir_format_find("json")->encoder_create(&table, &encoder, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_mem *mem = weir_mem_create("view query", WEIR_VIEW_DIRECT_MEMORY_BYTES, NULL);
    struct weir_view_cursor *cursor = weir_view_cursor_create(&(struct weir_view_cursor_options){
        .checkpoint = query->checkpoint, .table = &table, .keys = key.data != NULL ? &keys : NULL, .step = 1, .mem = mem});
    enum weir_rc rc = put_rows(query, cursor, encoder, out, err);
    weir_view_cursor_destroy(cursor);
    encoder->format->encoder_destroy(encoder);
    weir_mem_destroy(mem);
    return rc;
}

/* The leader's books list only some splits, and only by name. The tasks' files have all. */
enum weir_rc weir_view_query_positions(const struct weir_view_query *query, const struct weir_jobgraph *graph, struct weir_buf *out,
                                       struct weir_error *err)
{
    const struct weir_ckpt_manifest *manifest = query->checkpoint.manifest;
    struct weir_books all = {.checkpoint = manifest->checkpoint_id};
    struct weir_buf file = {0};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t task = 0; rc == WEIR_OK && task < manifest->nhandles; task++) {
        uint32_t vertex = manifest->handles[task].vertex;
        struct weir_snap snap;
        struct weir_books own = {0};
        if (vertex >= graph->nvertices || graph->vertices[vertex].ops[0]->tag != WEIR_OP_SOURCE) {
            continue;
        }
        rc = weir_view_read_task(&query->checkpoint, task, &file, query->arena, &snap, err);
        if (rc == WEIR_OK) {
            rc = weir_books_decode(snap.books, &own, err);
        }
        for (size_t i = 0; i < own.nsplits; i++) {
            weir_books_add_split(&all, &own.splits[i]);
        }
        weir_books_fini(&own);
    }
    weir_books_encode(&all, out);
    weir_books_fini(&all);
    weir_buf_fini(&file);
    return rc;
}
