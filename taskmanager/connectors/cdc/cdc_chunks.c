#include "taskmanager/connectors/cdc/cdc_chunks.h"

#include "common/base/failpoint.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/table_health.h"
#include "taskmanager/connectors/cdc/cdc_link.h"
#include "taskmanager/connectors/cdc/cdc_scan.h"
#include "taskmanager/io/client/client_adapter.h"

#include <inttypes.h>

enum {
    FIRST_CHUNK_ROWS = 64, /* before the size of the rows is known */
    IDLE_MS = 5000,
    MEMORY_WAIT_MS = 10,
    WRITERS_WAIT_MS = 100,
    PARTS_WAIT_MS = 500,
};

struct range {
    struct range *next;
    struct weir_cdc_load load;
    uint32_t lane, idx;
    struct weir_buf after;
    bool is_finished;

    bool may_read;        /* CDC-1 */
    struct weir_buf memo; /* of that wait */
    int64_t not_before_ms;
    bool is_mapped;        /* the catalog was read since the load began */
    struct weir_buf parts; /* (CDC-9) of a table with partitions, as in a sight; empty until they are known */
    bool has_scanned;      /* of a keyless table: its scan was opened */
    int64_t rows_max;
    int64_t misfit_since_ms; /* 0: its rows fit */
};

/* The client owns it, and may outlive the task (CLIENT-2). */
struct weir_cdc_chunks {
    struct weir_client *client;
    enum weir_entry_kind kind;

    /* Under the client's lock. */
    struct weir_cdc_queue pieces;
    struct range *wanted;
    bool has_wanted;

    /* The client's thread only. */
    struct range *ranges;
    struct weir_cdc_maker maker;
    struct weir_cdc_cell cells[WEIR_COLUMNS_MAX];
};

static void free_ranges(struct range *range)
{
    while (range != NULL) {
        struct range *next = range->next;
        weir_buf_fini(&range->after);
        weir_buf_fini(&range->memo);
        weir_buf_fini(&range->parts);
        weir_free(range);
        range = next;
    }
}

/* --- one chunk ---------------------------------------------------------------------------------- */

/* A last key has the name and the text of each of its columns (u32 length + bytes). */
static void encode_key(const struct weir_cdc_member *member, const struct weir_cdc_cell *cells, struct weir_buf *out)
{
    weir_buf_clear(out);
    for (uint32_t i = 0; i < member->key->count; i++) {
        weir_buf_put_bytes(out, weir_slice_str(member->key->columns[i]->name));
        weir_buf_put_bytes(out, cells[weir__cdc_link_key_column(member, i)].text);
    }
}

/* False if there is no last key, or the index has another order now. Reading a range twice does no harm. */
static bool decode_key(const struct weir_cdc_member *member, struct weir_slice bytes, struct weir_slice *out_texts)
{
    struct weir_reader reader = weir_reader(bytes);
    for (uint32_t i = 0; i < member->key->count; i++) {
        bool is_same = weir_slice_eq_str(weir_read_bytes(&reader), member->key->columns[i]->name);
        out_texts[i] = weir_read_bytes(&reader);
        reader.failed |= !is_same;
    }
    return !reader.failed;
}

static void put_chunk(struct weir_cdc_link *link, const struct weir_cdc_member *member, const struct range *range)
{
    struct weir_buf *sql = &link->session.statement.sql;
    const char *first = member->key->columns[0]->quoted;
    struct weir_slice after[WEIR_JDBC_KEY_COLUMNS_MAX];
    bool continues = decode_key(member, weir_buf_slice(&range->after), after);
    weir__cdc_link_put_select(link, member, range->load.mark != 0 ? link->database->part_column : NULL, sql);
    weir_buf_put_str(sql, " WHERE TRUE");
    if (continues) {
        weir_buf_put_str(sql, " AND ");
        weir__jdbc_put_behind(&link->session, &member->mapping.table, member->key, after);
    } else if (range->idx > 0) {
        weir_buf_put_fmt(sql, " AND %s >= %" PRId64, first, weir__cdc_load_bound(&range->load, range->idx));
    }
    if (range->idx + 1 < range->load.nranges) {
        weir_buf_put_fmt(sql, " AND %s < %" PRId64, first, weir__cdc_load_bound(&range->load, range->idx + 1));
    }
    weir_buf_put_str(sql, " ORDER BY ");
    weir__jdbc_put_key_columns(&link->session, &member->mapping.table, member->key);
    weir_buf_put_fmt(sql, " LIMIT %" PRId64, range->rows_max);
    link->session.statement.has_small_answer = member->has_small_rows;
}

/* In a job that follows the database, what does not fit may only be newer than the job's plan. */
static enum weir_rc wait_for_plan(struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
    int64_t now_ms = weir_client_now_ms(link->client);
    range->misfit_since_ms = range->misfit_since_ms == 0 ? now_ms : range->misfit_since_ms;
    if (!link->members[range->load.member].follows || now_ms - range->misfit_since_ms >= WEIR_CDC_FOLLOW_WAIT_MS) {
        return err->rc;
    }
    err->rc = WEIR_EXTERNAL;
    return weir_error_prefix(err, "the snapshot waits in case the table's columns have changed");
}

/* (CDC-9) The log has all rows of a partition that is newer than the load. Any other that has joined the table may leave it unnoticed. */
static bool is_of_load(const struct weir_cdc_link *link, const struct range *range)
{
#ifdef WEIR_FAILPOINTS
    if (range->load.mark != 0 && weir_failpoint_is("cdc.any_part")) {
        return true;
    }
#endif
    const struct weir_jdbc_link *answer = link->session.link;
    int64_t part = 0;
    return range->load.mark == 0 || (weir_i64_read(answer->cells[answer->ncolumns - 1], &part) == WEIR_OK &&
                                     (uint64_t)part <= range->load.mark && weir__cdc_parts_have(&range->parts, (uint64_t)part));
}

enum weir_rc weir__cdc_chunks_add_row(const struct weir_cdc_link *link, struct weir_cdc_maker *maker, struct weir_cdc_selected row,
                                      struct weir_error *err)
{
    const struct weir_cdc_member *member = &link->members[row.load->member];
    if (weir__cdc_row_read_key(&maker->row, row.binding, row.cells, err) != WEIR_OK ||
        weir__cdc_row_read(&maker->row, row.binding, row.cells, false, 0, err) != WEIR_OK ||
        weir__cdc_link_check_row(member, row.binding, row.cells, err) != WEIR_OK) {
        if (member->may_pause) {
            weir__cdc_link_name_row(row.binding, row.cells, err);
            return err->rc;
        }
        return weir__cdc_maker_refuse(maker, row.binding, row.cells, "a row of its snapshot", err);
    }
    weir__cdc_link_warn_of_row(link, member, row.binding, row.cells, &maker->row);
    weir__cdc_maker_add(maker, row.kind, row.load, &maker->row);
    return WEIR_OK;
}

/* (CDC-13) Replaces the maker's piece by one that has only the failure. */
static void fail_range(struct weir_cdc_maker *maker, const struct range *range, const struct weir_error *why)
{
    weir__cdc_piece_destroy(weir__cdc_maker_finish(maker));
    maker->piece->failure.generation = range->load.generation;
    weir_table_health_set_text(maker->piece->failure.reason, sizeof(maker->piece->failure.reason), why->text);
}

/* Fills the maker's piece. Rows beyond its bytes are dropped, and come again in the next chunk. */
static enum weir_rc read_rows(struct weir_cdc_chunks *chunks, struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
    const struct weir_cdc_member *member = &link->members[range->load.member];
    struct weir_cdc_binding binding = weir__cdc_link_bind(link, member, member->origins);
    struct weir_cdc_maker *maker = &chunks->maker;
    const struct weir_cdc_selected row = {chunks->kind, &range->load, &binding, chunks->cells};
    int64_t most = WEIR_BATCH_ROWS_MAX, taken = 0;
    if (weir_connector_number(member->spec, "scan.incremental.snapshot.chunk.size", &most, err) != WEIR_OK) {
        return err->rc;
    }
    most = most < WEIR_BATCH_ROWS_MAX ? most : WEIR_BATCH_ROWS_MAX;
    range->rows_max = range->rows_max < most ? range->rows_max : most;
    put_chunk(link, member, range);
    bool is_full = false;
    enum weir_rc rc = weir__jdbc_send(&link->session, err);
    while (rc == WEIR_OK && (rc = weir__cdc_link_next(&link->session, member, chunks->cells, err)) == WEIR_OK) {
        if (is_full) {
            continue;
        }
        if (is_of_load(link, range) && weir__cdc_chunks_add_row(link, maker, row, err) != WEIR_OK) {
            if (err->rc != WEIR_DATA || !member->may_pause) {
                return maker->row.is_hopeless ? err->rc : wait_for_plan(link, range, err);
            }
            fail_range(maker, range, err);
            is_full = true;
            continue;
        }
        is_full = ++taken == range->rows_max || maker->bytes >= WEIR_BATCH_BYTES_MAX;
        if (is_full) {
            encode_key(member, chunks->cells, &maker->piece->progress.after);
        }
    }
    if (rc != WEIR_END) {
        return rc;
    }
    maker->piece->progress.is_finished = !is_full;
    range->rows_max = 1 + taken * (WEIR_BATCH_BYTES_MAX / 8 * 7) / (int64_t)(maker->bytes + 1);
    range->misfit_since_ms = 0;
    return WEIR_OK;
}

/* Fills the maker's piece from the scan of a keyless table. END: the table has no further row. */
static enum weir_rc scan_rows(struct weir_cdc_chunks *chunks, struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
    const struct weir_cdc_member *member = &link->members[range->load.member];
    const struct weir_cdc_binding binding = weir__cdc_link_bind(link, member, member->origins);
    struct weir_pg_snapshot unused = {0};
    enum weir_rc rc = range->has_scanned ? WEIR_OK : weir__cdc_scan_open(link, range->load.member, &unused, err);
    weir__pg_snapshot_fini(&unused);
    range->has_scanned = true;
    if (rc != WEIR_OK || link->scan == NULL) {
        return rc != WEIR_OK ? rc
                             : weir_error_set(err, WEIR_EXTERNAL, "the scan was interrupted by an exclusive lock or a lost connection");
    }
    weir__jdbc_renew_deadline(&link->scan->session);
    while (rc == WEIR_OK && chunks->maker.builder.nrows < WEIR_BATCH_ROWS_MAX && chunks->maker.bytes < WEIR_BATCH_BYTES_MAX &&
           (rc = weir__cdc_scan_next(link, err)) == WEIR_OK) {
        rc = weir__cdc_chunks_add_row(link, &chunks->maker,
                                      (struct weir_cdc_selected){chunks->kind, &range->load, &binding, link->scan->cells}, err);
    }
    return rc;
}

/* Only a verification reads a keyless table here. Rows that it read twice would count twice, so it cannot try again. */
static enum weir_rc read_keyless(struct weir_cdc_chunks *chunks, struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
    enum weir_rc rc = scan_rows(chunks, link, range, err);
    chunks->maker.piece->progress.is_finished = rc == WEIR_END;
    if (rc != WEIR_OK && rc != WEIR_END) {
        weir__cdc_scan_close(link);
        weir_client_clean(link->client, err);
        fail_range(&chunks->maker, range, err);
    }
    return rc == WEIR_CANCELED ? rc : WEIR_OK;
}

/* CDC-1. A range that has a last key has waited in an earlier attempt. */
static enum weir_rc await_writers(struct weir_cdc_chunks *chunks, struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
#ifdef WEIR_FAILPOINTS
    range->may_read |= weir_failpoint_is("cdc.no_wait");
#endif
    if (range->may_read || range->after.len > 0) {
        return WEIR_OK;
    }
    enum weir_rc rc = link->database->await_writers(link, &link->members[range->load.member], &range->memo, err);
    for (struct range *other = chunks->ranges; other != NULL; other = other->next) {
        if (other->load.generation == range->load.generation) {
            other->may_read |= rc == WEIR_OK;
            other->not_before_ms = rc == WEIR_AGAIN ? weir_client_now_ms(link->client) + WRITERS_WAIT_MS : 0;
        }
    }
    return rc;
}

/* (CDC-9) AGAIN: the table does not have the parts with which the load began. Either it gets them back, or the log's reader begins another load. */
static enum weir_rc list_parts(struct weir_cdc_chunks *chunks, struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
    if (range->load.mark == 0 || range->parts.len > 0) {
        return WEIR_OK;
    }
    struct weir_cdc_sight sight = {.member = range->load.member, .known_mark = range->load.mark};
    enum weir_rc rc = link->database->look(link, &sight, 1, err);
    bool is_same = rc == WEIR_OK && sight.is_found && sight.known_hash == range->load.hash;
    for (struct range *other = chunks->ranges; other != NULL; other = other->next) {
        if (other->load.generation == range->load.generation && other->parts.len == 0) {
            weir_buf_put(&other->parts, sight.parts.data, is_same ? sight.parts.len : 0);
            other->not_before_ms = is_same ? 0 : weir_client_now_ms(link->client) + PARTS_WAIT_MS;
        }
    }
    weir_buf_fini(&sight.parts);
    weir__cdc_details_fini(&sight.details);
    range->is_mapped = is_same;
    if (rc == WEIR_OK && !is_same) { /* the fingerprint covers the publication, and the log's reader may have chosen another */
        rc = link->database->choose_publication(link, err);
    }
    return rc == WEIR_OK && !is_same ? WEIR_AGAIN : rc;
}

static enum weir_rc read_chunk(struct weir_cdc_chunks *chunks, struct weir_cdc_link *link, struct range *range, struct weir_error *err)
{
    struct weir_cdc_member *member = &link->members[range->load.member];
    if ((member->arena == NULL || !range->is_mapped) && weir__cdc_link_map(link, member, err) != WEIR_OK) {
        return err->rc == WEIR_INVALID ? wait_for_plan(link, range, err) : err->rc;
    }
    range->is_mapped = true;
    enum weir_rc rc = await_writers(chunks, link, range, err);
    if (rc == WEIR_OK) {
        rc = list_parts(chunks, link, range, err);
    }
    if (rc != WEIR_OK) {
        return rc == WEIR_AGAIN ? WEIR_OK : rc;
    }
    struct weir_buf end = {0};
    rc = (member->is_keyless ? read_keyless : read_rows)(chunks, link, range, err);
    if (rc == WEIR_OK) { /* a crash of the server could still take back what the chunk has seen */
        rc = link->database->find_end(link, &end, err);
    }
    weir_buf_fini(&end);
    struct weir_cdc_piece *piece = weir__cdc_maker_finish(&chunks->maker);
    if (rc != WEIR_OK) {
        weir__cdc_scan_close(link);
        weir__cdc_piece_destroy(piece);
        return rc;
    }
    WEIR_FAILPOINT("cdc.chunk_read");
    piece->lane = range->lane;
    piece->progress.generation = range->load.generation;
    range->is_finished = piece->progress.is_finished || piece->failure.generation != 0;
    weir_buf_clear(&range->after);
    weir_buf_put_slice(&range->after, weir_buf_slice(&piece->progress.after));
    weir_client_lock(chunks->client);
    weir__cdc_queue_push_take(&chunks->pieces, piece);
    weir_client_unlock(chunks->client);
    weir_client_wake_task(chunks->client);
    return WEIR_OK;
}

/* --- the client's thread ------------------------------------------------------------------------ */

static void replace_ranges_take(struct weir_cdc_chunks *chunks, struct range *wanted)
{
    for (struct range *range = wanted; range != NULL; range = range->next) {
        struct range *known = chunks->ranges;
        while (known != NULL && (known->load.generation != range->load.generation || known->lane != range->lane)) {
            known = known->next;
        }
        if (known != NULL) {
            struct range given = *range, *behind_known = known->next;
            *range = *known;
            *known = given;
            range->next = given.next;
            known->next = behind_known;
        }
    }
    free_ranges(chunks->ranges);
    chunks->ranges = wanted;
}

static struct range *find_due_range(struct weir_cdc_chunks *chunks)
{
    int64_t now_ms = weir_client_now_ms(chunks->client);
    for (struct range *range = chunks->ranges; range != NULL; range = range->next) {
        if (!range->is_finished && range->not_before_ms <= now_ms) {
            return range;
        }
        if (!range->is_finished) {
            weir_client_step_after(chunks->client, range->not_before_ms - now_ms);
        }
    }
    return NULL;
}

/* (SCAN-1) This also keeps the connection from being closed as idle. */
static enum weir_rc yield_scan(struct weir_client *client, struct weir_error *err)
{
    struct weir_cdc_link *link = weir_client_state(client);
    if (link->scan == NULL) {
        return WEIR_OK;
    }
    struct weir_request request;
    weir_client_step_after(client, WEIR_CDC_SCAN_YIELD_MS);
    weir_client_begin(client, &request);
    return weir_client_end(client, &request, weir__cdc_scan_yield(link, err), err);
}

static enum weir_rc step(void *shared, struct weir_client *client, struct weir_error *err)
{
    struct weir_cdc_chunks *chunks = shared;
    weir_client_lock(client);
    bool has_room = chunks->pieces.count < WEIR_CDC_PIECES_MAX, has_wanted = chunks->has_wanted;
    struct range *wanted = chunks->wanted;
    chunks->wanted = NULL;
    chunks->has_wanted = false;
    weir_client_unlock(client);
    if (has_wanted) {
        replace_ranges_take(chunks, wanted);
    }
    enum weir_rc rc = yield_scan(client, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct range *range = has_room ? find_due_range(chunks) : NULL;
    if (range == NULL) {
        return WEIR_OK;
    }
    if (weir_mem_full(chunks->maker.ctx.mem)) {
        weir_client_step_after(client, MEMORY_WAIT_MS);
        return WEIR_OK;
    }
    rc = weir_client_ready(client, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct weir_request request;
    weir_client_begin(client, &request);
    return weir_client_end(client, &request, read_chunk(chunks, weir_client_state(client), range, err), err);
}

static void destroy_shared(void *shared)
{
    struct weir_cdc_chunks *chunks = shared;
    weir__cdc_piece_destroy(chunks->pieces.first);
    free_ranges(chunks->wanted);
    free_ranges(chunks->ranges);
    weir__cdc_maker_fini(&chunks->maker);
    weir_free(chunks);
}

/* --- the task's thread -------------------------------------------------------------------------- */

enum weir_rc weir__cdc_chunks_create(const struct weir_conn_ctx *ctx, enum weir_entry_kind kind, struct weir_cdc_chunks **out_chunks,
                                     struct weir_error *err)
{
    static const struct weir_client_vtable vtable = {.state_bytes = sizeof(struct weir_cdc_link),
                                                     .configure = weir__cdc_configure,
                                                     .open = weir__cdc_link_open,
                                                     .close = weir__cdc_link_close};
    static const struct weir_adapter_vtable adapter = {.step = step, .destroy = destroy_shared};
    struct weir_client *client = NULL;
    if (weir_client_create(ctx, &vtable, &client, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_cdc_chunks *chunks = weir_calloc(1, sizeof(*chunks));
    chunks->client = client;
    chunks->kind = kind;
    weir_client_edit_settings(client)->idle_ms = IDLE_MS;
    enum weir_rc rc = weir__cdc_maker_init(&chunks->maker, weir_client_ctx(client), err);
    if (rc != WEIR_OK) {
        destroy_shared(chunks);
    }
    if (rc != WEIR_OK || weir_client_start(client, &adapter, chunks, err) != WEIR_OK) {
        weir_client_destroy(client);
        return err->rc;
    }
    *out_chunks = chunks;
    return WEIR_OK;
}

void weir__cdc_chunks_destroy(struct weir_cdc_chunks *chunks)
{
    if (chunks != NULL) {
        weir_client_destroy(chunks->client);
    }
}

void weir__cdc_chunks_set_ranges(struct weir_cdc_chunks *chunks, const struct weir_cdc_range *ranges, size_t count)
{
    struct range *wanted = NULL;
    for (const struct weir_cdc_range *given = ranges + count; given != ranges;) {
        struct range *range = weir_malloc(sizeof(*range));
        given--;
        *range = (struct range){.next = wanted, .load = given->load, .lane = given->lane, .idx = given->idx, .rows_max = FIRST_CHUNK_ROWS};
        weir_buf_put_slice(&range->after, given->after);
        wanted = range;
    }
    weir_client_lock(chunks->client);
    struct range *unseen = chunks->wanted;
    chunks->wanted = wanted;
    chunks->has_wanted = true;
    weir_client_unlock(chunks->client);
    free_ranges(unseen);
    weir_client_notify(chunks->client);
}

enum weir_rc weir__cdc_chunks_take(struct weir_cdc_chunks *chunks, struct weir_cdc_piece **out_piece, struct weir_error *err)
{
    weir_client_lock(chunks->client);
    *out_piece = weir__cdc_queue_pop(&chunks->pieces);
    weir_client_unlock(chunks->client);
    if (*out_piece == NULL) {
        return weir_client_check(chunks->client, err);
    }
    weir_client_notify(chunks->client);
    return WEIR_OK;
}
