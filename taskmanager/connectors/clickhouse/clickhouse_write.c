/*
 * The sink for ClickHouse. Each request is one INSERT. Rows with a key carry their version, and other
 * rows a token by which the server drops a request that is repeated (CH-1 and CH-2 in ch_target.h).
 * ch_sent.h says which of those may be repeated.
 */
#include "common/base/failpoint.h"
#include "common/base/hash.h"
#include "common/catalog/connector_desc.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/shadow_name.h"
#include "common/data/number.h"
#include "common/data/type_parts.h"
#include "taskmanager/connectors/clickhouse/ch_shadow.h"
#include "taskmanager/connectors/clickhouse/ch_survey.h"
#include "taskmanager/connectors/clickhouse/clickhouse.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/client/outage.h"
#include "taskmanager/io/outside_catalog.h"

#include <inttypes.h>
#include <stdio.h>

enum {
    DESCRIBE_EVERY_MS = 10000,
    GAUGE_EVERY_MS = 1000,      /* an older gauge is right too, but uses up more of the window */
    SURVEY_EVERY_INSERTS = 100, /* or after DESCRIBE_EVERY_MS; a survey costs several questions for each view */
    LEASE_WAIT_MS = 800,        /* a cancel is noticed only afterwards (CLIENT-2) */
    LEASE_TRIES = 5,            /* after a slow insert */
    LEASE_FRESH_NS = 1000000000,
    TOKEN_BYTES = 96,
};

struct writer {
    struct weir_ch_link link;
    struct weir_arena *arena; /* has the target */
    struct weir_ch_target target;
    const char *name; /* of that table, within its database */
    int64_t described_ms;
    uint64_t checked_names; /* a hash of the columns that the table had at the last check for undeclared ones */
    struct weir_ch_gauge gauge;
    int64_t gauge_due_ms;
    struct weir_ch_survey survey;
    int64_t survey_due_ms, survey_due_inserts;

    /* Exactly once without a key. These last from one connection to the next. */
    struct weir_ch_sent sent;
    struct weir_ch_files files;
    bool has_loaded;
    bool has_lost_record; /* the rows are those of a savepoint, and nothing tells which of them the saved job has sent */
};

/* The rows from `first` to `end` of a request, as one INSERT. */
struct insert {
    const struct weir_rows *rows;
    uint32_t first, end;
    struct weir_buf body;
    char token[TOKEN_BYTES];
    int32_t bad_row;
};

/* The identity is the server's start time in seconds, which varies by one from query to query. It stays unknown if the server
 * refuses the query. */
static enum weir_rc note_server(struct writer *writer, struct weir_error *err)
{
    struct weir_ch_answer answer = {0};
    int64_t start_s = 0;
    if (!weir_client_watches_server(writer->link.client)) {
        return WEIR_OK;
    }
    weir__ch_link_put(&writer->link, "SELECT toString(toUnixTimestamp(now()) - uptime())");
    enum weir_rc rc = weir__ch_link_ask(&writer->link, 1, writer->arena, &answer, err);
    if (weir_client_is_outage(rc)) {
        return rc;
    }
    if (rc == WEIR_OK && answer.nrows == 1 && weir_i64_read(weir_slice_str(answer.cells[0]), &start_s) == WEIR_OK) {
        weir_client_note_server(writer->link.client, (uint64_t)start_s);
    }
    return WEIR_OK;
}

/* (COPY-13) A table that still has its old key must get no rows. So the sink creates a shadow table that has disappeared.
 * That changes nothing if the table fits. */
static enum weir_rc restore_shadow(struct writer *writer, struct weir_error *err)
{
    struct weir_ch_link *link = &writer->link;
    const char *name = writer->name;
    struct weir_catalog_call call = {.client = link->client,
                                     .state = link,
                                     .place = {link->database, name},
                                     .inference = {.table = weir_client_table(link->client), .arena = writer->arena}};
    struct weir_type_scope *types = weir_type_scope_begin();
    enum weir_rc rc = weir__clickhouse_catalog.make_table(&call, err);
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
    if (rc != WEIR_OK || weir__ch_shadow_describe_own(link, writer->arena, &writer->target, &writer->name, err) != WEIR_OK) {
        return err->rc;
    }
    if (strcmp(writer->name, name) != 0 && weir_client_ctx(link->client)->target != NULL) {
        weir_target_watch_add_rejections(weir_client_ctx(link->client)->target, 1, WEIR_SHADOW_LOST);
    }
    return WEIR_OK;
}

static void warn_of_undeclared_columns(struct writer *writer)
{
    const struct weir_ch_target *target = &writer->target;
    uint64_t names = 0;
    for (uint32_t i = 0; i < target->ncolumns; i++) {
        names = weir_hash_slice(weir_slice_str(target->columns[i].name), names);
    }
    if (target->table->nprimary_key == 0 || names == writer->checked_names) {
        return;
    }
    writer->checked_names = names;
    for (const struct weir_ch_column *column = target->columns; column < target->columns + target->ncolumns; column++) {
        if (!column->is_computed && column != target->version && column != target->deleted &&
            weir_schema_find(target->table->schema, weir_slice_str(column->name)) == WEIR_NO_COLUMN) {
            weir_client_warn_of(writer->link.client, WEIR_WARN_TABLE_DEFINITION, NULL, column->name,
                                "an update replaces a whole row of %s, which resets the undeclared column \"%s\" to its default; keep "
                                "values of other writers in another table",
                                target->name, column->name);
        }
    }
}

static enum weir_rc describe(struct writer *writer, struct weir_error *err)
{
    struct weir_ch_link *link = &writer->link;
    const struct weir_table_spec *table = weir_client_table(link->client);
    weir_arena_reset(writer->arena);
    if (weir__ch_shadow_describe_own(link, writer->arena, &writer->target, &writer->name, err) != WEIR_OK) {
        return err->rc;
    }
    bool lacks_shadow =
        weir_copy_rebuild_of(table) == WEIR_REBUILD_FILL && strcmp(writer->name, weir_connector_option(table, "table-name")) == 0;
    if (lacks_shadow && !weir_client_is_visit(link->client) && restore_shadow(writer, err) != WEIR_OK) {
        return err->rc;
    }
    weir_client_note_target(link->client, writer->target.identity);
    if (writer->target.ncolumns == 0) {
        return weir_error_set(err, WEIR_NOT_FOUND,
                              "the server has no table %s that this user can see; create it, or correct the options "
                              "\"database-name\" and \"table-name\"",
                              writer->target.name);
    }
    if (weir__ch_target_bind(&writer->target, table, writer->arena, err) != WEIR_OK || note_server(writer, err) != WEIR_OK) {
        return err->rc;
    }
    warn_of_undeclared_columns(writer);
    writer->described_ms = weir_client_now_ms(link->client);
    return weir_copy_rebuild_of(table) == WEIR_REBUILD_SWAP
               ? weir__ch_shadow_warn_of_old(link, (struct weir_catalog_place){link->database, writer->name}, writer->arena, err)
               : WEIR_OK;
}

static bool keeps_record(const struct weir_table_spec *table)
{
#ifdef WEIR_FAILPOINTS
    if (weir_failpoint_is("clickhouse.no_record")) {
        return false;
    }
#endif
    return table->nprimary_key == 0 && weir_connector_needs_checkpoints(table);
}

static enum weir_rc wait_for_folder(struct weir_error *err)
{
    err->rc = err->rc == WEIR_CORRUPT ? WEIR_CORRUPT : WEIR_EXTERNAL;
    return weir_error_prefix(err, "the record of sent inserts");
}

/* A full disk gets room only when the sink has sent its rows, so it must not wait for that. */
static enum weir_rc save_record(struct writer *writer, struct weir_client *client, struct weir_error *err)
{
    enum weir_rc rc = weir__ch_sent_save(weir_client_ctx(client), &writer->sent, &writer->files, err);
    if (rc == WEIR_RESOURCE) {
        weir_client_warn(client, WEIR_WARN_WRITE_IN_DOUBT,
                         "the checkpoints' folder had no space for the record of sent inserts, so a restart at that time writes "
                         "rows twice unless the table still remembers their inserts");
        return WEIR_OK;
    }
    return rc == WEIR_OK ? rc : wait_for_folder(err);
}

/* The record is written before the server is reached, so that a job which has never sent anything can show that. */
static enum weir_rc load_record(struct writer *writer, struct weir_client *client, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(client);
    bool is_found = false;
    if (weir__ch_sent_load(ctx, &writer->sent, &is_found, err) != WEIR_OK) {
        return wait_for_folder(err);
    }
    writer->has_loaded = true;
    writer->has_lost_record = !is_found && ctx->drain_only && ctx->restore_dir != NULL;
    return is_found || writer->has_lost_record ? WEIR_OK : save_record(writer, client, err);
}

static enum weir_rc open_writer(void *state, struct weir_client *client, struct weir_error *err)
{
    struct writer *writer = state;
    if (!writer->has_loaded && !weir_client_is_visit(client) && keeps_record(weir_client_table(client)) &&
        load_record(writer, client, err) != WEIR_OK) {
        return err->rc;
    }
    writer->gauge_due_ms = writer->survey_due_ms = 0;
    writer->arena = weir_arena_create(0);
    return weir__ch_link_open(&writer->link, client, err) == WEIR_OK ? describe(writer, err) : err->rc;
}

static void close_writer(void *state)
{
    struct writer *writer = state;
    weir__ch_link_close(&writer->link);
    weir_arena_destroy(writer->arena);
    writer->arena = NULL;
}

static enum weir_rc limit(const struct weir_table_spec *table, struct weir_writer_limits *limits, struct weir_error *err)
{
    return weir_connector_number(table, "sink.flush-interval", &limits->gather_ms, err);
}

/* A request without a name needs a token too. A replicated table would otherwise drop it if an earlier
 * one had equal rows. */
static void make_token(const struct weir_conn_ctx *ctx, struct insert *insert)
{
    const struct weir_rows *rows = insert->rows;
    uint64_t hash = 0;
    for (uint32_t row = insert->first; row < insert->end; row++) {
        hash = weir_hash_u64(weir_rows_position(rows, row), hash);
    }
    if (rows->name == NULL) {
        const uint64_t numbers[] = {hash, ctx->attempt_start_us, ctx->subtask, rows->version};
        hash = weir_hash_slice(weir_slice_str(ctx->job_id), weir_hash_bytes(numbers, sizeof(numbers), 0));
        hash = weir_hash_slice(weir_buf_slice(&insert->body), weir_hash_slice(weir_slice_str(ctx->uid), hash));
    }
    (void)snprintf(insert->token, TOKEN_BYTES, "weir-%s-%" PRIu64 "-%016" PRIx64, rows->name != NULL ? rows->name : "",
                   weir_rows_position(rows, insert->first), hash);
}

static void warn_of_changes(struct writer *writer)
{
    struct weir_ch_target *target = &writer->target;
    for (uint32_t i = 0; i < weir_schema_count(target->table->schema); i++) {
        const struct weir_field *field = weir_schema_field(target->table->schema, i);
        if (target->changes[i] != NULL) {
            weir_client_warn_of(writer->link.client, WEIR_WARN_VALUES_CHANGED, NULL, field->name,
                                "column \"%s\" is declared as %s, but is %.100s in %s, which %s", field->name,
                                weir_type_text(field->type).text, target->bound[i]->type_text, target->name, target->changes[i]);
            target->changes[i] = NULL;
        }
    }
}

static enum weir_rc put_rows(struct writer *writer, struct insert *insert, struct weir_error *err)
{
    weir_buf_clear(&insert->body);
    return weir__ch_target_put_rows(&writer->target, insert->rows, insert->first, insert->end, &insert->body, &insert->bad_row, err);
}

/* The table may have been altered, so a row is only bad by a description that was just read. A bad row ends
 * the whole insert before it is sent. If the others went without it, a repeat would have another token. */
static enum weir_rc encode(struct writer *writer, struct insert *insert, struct weir_error *err)
{
    bool is_recent = weir_client_now_ms(writer->link.client) - writer->described_ms < DESCRIBE_EVERY_MS;
    if (!is_recent || put_rows(writer, insert, err) != WEIR_OK) {
        insert->bad_row = WEIR_ROW_UNKNOWN;
        if (describe(writer, err) != WEIR_OK || put_rows(writer, insert, err) != WEIR_OK) {
            return err->rc;
        }
    }
    make_token(weir_client_ctx(writer->link.client), insert);
    warn_of_changes(writer);
    return WEIR_OK;
}

/* The boot clock also counts the time for which the whole machine has stood still. */
static bool is_fresh(const struct weir_conn_ctx *ctx, int64_t asked_boot_ns)
{
    return weir_clock_boot_ns(ctx->clock) - asked_boot_ns < LEASE_FRESH_NS;
}

/* (CH-8) An attempt that was replaced waits for its cancellation. */
static enum weir_rc confirm_attempt(const struct weir_conn_ctx *ctx, int64_t asked_boot_ns, struct weir_error *err)
{
    if (ctx->lease->check(ctx->lease, LEASE_WAIT_MS, err) != WEIR_OK || !is_fresh(ctx, asked_boot_ns)) {
        return weir_error_set(err, WEIR_EXTERNAL, "the next insert waits until a leading JobManager confirms this attempt");
    }
    return WEIR_OK;
}

/* It bears with an election. A TaskManager that was given up gets no verdict, but a cancellation. */
static bool is_still_present(struct weir_client *client)
{
    struct weir_lease *lease = weir_client_ctx(client)->lease;
    struct weir_error ignored;
    for (int i = 0; i < LEASE_TRIES; i++) {
        int64_t next_ms = weir_client_now_ms(client) + LEASE_WAIT_MS;
        enum weir_rc rc = lease->check(lease, LEASE_WAIT_MS, &ignored);
        if (rc != WEIR_TIMEOUT || weir_client_wait(client, -1, 0, next_ms, NULL, &ignored) == WEIR_CANCELED) {
            return rc == WEIR_OK;
        }
    }
    return false;
}

/* Nothing can hold back an insert whose process stands still while it is being sent. */
static void warn_if_overtaken(struct writer *writer, int64_t asked_boot_ns)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(writer->link.client);
    if (!is_fresh(ctx, asked_boot_ns) && !is_still_present(writer->link.client)) {
        weir_client_warn(writer->link.client, WEIR_WARN_WRITE_IN_DOUBT,
                         "rows may be duplicated, since an attempt lost its JobManager during a slow insert into %s. If the job has "
                         "restarted, and the table got more than %" PRId64 " inserts meanwhile, it may have those rows twice; look for a "
                         "repeated token in system.query_log",
                         writer->target.name, writer->target.window);
    }
}

static enum weir_rc send_insert(struct writer *writer, struct insert *insert, struct weir_error *err)
{
    struct weir_ch_link *link = &writer->link;
    const struct weir_table_spec *table = weir_client_table(link->client);
    const struct weir_conn_ctx *ctx = weir_client_ctx(link->client);
    bool needs_lease = writer->has_loaded && ctx->lease != NULL;
#ifdef WEIR_FAILPOINTS /* that control needs an old attempt that reaches the table */
    needs_lease &= !weir_failpoint_is("sink.no_names");
#endif
    WEIR_FAILPOINT("clickhouse.before_insert");
    int64_t asked_boot_ns = weir_clock_boot_ns(ctx->clock);
    if (needs_lease && confirm_attempt(ctx, asked_boot_ns, err) != WEIR_OK) {
        link->was_refused_early = true;
        return err->rc;
    }
    weir__ch_link_put(link, "INSERT INTO #.# ", link->database, writer->name);
    weir__ch_target_put_columns(&writer->target, &link->sql);
    weir__ch_link_put(link, " FORMAT RowBinaryWithNamesAndTypes");
    enum weir_rc rc = weir__ch_link_insert(link, table->nprimary_key == 0 ? insert->token : NULL, &insert->body, err);
    WEIR_FAILPOINT("clickhouse.after_insert");
    if (needs_lease) {
        warn_if_overtaken(writer, asked_boot_ns);
    }
    return rc;
}

/* --- exactly once without a key --- */

static enum weir_rc read_gauge(struct writer *writer, struct weir_error *err)
{
    struct weir_ch_link *link = &writer->link;
    const char *name = weir_connector_option(weir_client_table(link->client), "table-name");
    if (weir__ch_link_gauge(link, link->database, name, &writer->target, &writer->gauge, err) != WEIR_OK) {
        return err->rc;
    }
    if (weir_client_now_ms(link->client) >= writer->survey_due_ms || writer->gauge.inserts >= writer->survey_due_inserts) {
        if (weir__ch_survey_read(link, name, &writer->survey, err) != WEIR_OK) {
            return err->rc;
        }
        writer->survey_due_ms = weir_client_now_ms(link->client) + DESCRIBE_EVERY_MS;
        writer->survey_due_inserts = writer->gauge.inserts + SURVEY_EVERY_INSERTS;
    }
    writer->gauge_due_ms = weir_client_now_ms(link->client) + (writer->gauge.inserts >= 0 ? GAUGE_EVERY_MS : DESCRIBE_EVERY_MS);
    return WEIR_OK;
}

/* A record that lacks the answer only leaves the insert in doubt. */
static void save_answer(struct writer *writer)
{
    struct weir_error ignored;
    (void)save_record(writer, writer->link.client, &ignored);
}

static uint64_t hash_of_token(const struct insert *insert)
{
    return weir_hash_slice(weir_slice_str(insert->token), 0);
}

/* (CH-4) */
static enum weir_rc send_first(struct writer *writer, struct insert *insert, struct weir_error *err)
{
    struct weir_client *client = writer->link.client;
    struct weir_ch_sent *sent = &writer->sent;
    if (weir_client_now_ms(client) >= writer->gauge_due_ms && read_gauge(writer, err) != WEIR_OK) {
        return err->rc;
    }
    if (writer->has_lost_record) {
        weir_client_warn(client, WEIR_WARN_WRITE_IN_DOUBT,
                         "the saved job's record of sent inserts is gone, so its last rows are sent again; %s has them twice if "
                         "it has received more than %" PRId64 " inserts since",
                         writer->target.name, writer->target.window);
    }
    *sent = (struct weir_ch_sent){.version = insert->rows->version,
                                  .done_end = weir_rows_position(insert->rows, insert->first),
                                  .sent_end = weir_rows_position(insert->rows, insert->end - 1) + 1,
                                  .token = hash_of_token(insert),
                                  .gauge = writer->gauge,
                                  .survey = writer->survey};
    if (save_record(writer, client, err) != WEIR_OK) {
        sent->sent_end = sent->done_end;
        return err->rc;
    }
    enum weir_rc rc = send_insert(writer, insert, err);
    if (rc == WEIR_DATA || rc == WEIR_LIMIT || (rc != WEIR_OK && writer->link.was_refused_early)) {
        sent->sent_end = sent->done_end;
        save_answer(writer);
    }
    return rc;
}

/* Follows sink.on-doubt for an insert that cannot be repeated safely. */
static enum weir_rc settle_doubt(struct writer *writer, struct insert *insert, enum weir_ch_memory memory, struct weir_error *err)
{
    struct weir_client *client = writer->link.client;
    const struct weir_table_spec *table = weir_client_table(client);
    if (weir_connector_option_is(table, "sink.on-doubt", "fail")) {
        return weir_error_set(err, WEIR_INVALID,
                              "%s may have forgotten the insert %s, which got no answer. Start from `weir savepoint --from JOB` with "
                              "'sink.on-doubt' = 'skip' if it has those rows, else 'repeat'",
                              memory == WEIR_CH_VIEW_FORGETS ? "a view's target" : "the table", insert->token);
    }
    bool skips = weir_connector_option_is(table, "sink.on-doubt", "skip");
    weir_client_warn(client, WEIR_WARN_WRITE_IN_DOUBT,
                     "an insert into %s got no answer, and was %s as \"sink.on-doubt\" says, so its rows may be %s", writer->target.name,
                     skips ? "left out" : "repeated", skips ? "missing" : "there twice");
    return skips ? WEIR_OK : send_insert(writer, insert, err);
}

static enum weir_rc ask_memory(struct writer *writer, enum weir_ch_memory *out_memory, struct weir_error *err)
{
    writer->survey_due_ms = 0;
    if (read_gauge(writer, err) != WEIR_OK) {
        return err->rc;
    }
    *out_memory = weir__ch_sent_judge(&writer->sent, &writer->gauge, &writer->survey);
    return WEIR_OK;
}

static const char *advice_on(const struct writer *writer, enum weir_ch_memory memory)
{
    switch (memory) {
    case WEIR_CH_TABLE_UNKNOWN:
        return writer->target.is_replicated ? "; the proof needs system.replicas" : "; grant the user SELECT on system.parts";
    case WEIR_CH_VIEW_FORGETS:
        return "; look at the targets of its materialized views";
    case WEIR_CH_VIEWS_UNKNOWN:
        return "; its materialized views have changed, or the user needs the privilege SHOW on them and their targets";
    case WEIR_CH_ASYNC_UNKNOWN:
        return "; grant the user SELECT on system.events";
    case WEIR_CH_ASYNC_CROWDS:
        return "; that is only so if others write it, or a view's target, with asynchronous inserts, so let them set async_insert = 0";
    case WEIR_CH_REMEMBERED:
    case WEIR_CH_TABLE_FORGETS:
        break;
    }
    return "";
}

/* (CH-6) Other writers go on meanwhile, so only a gauge from behind the repeat proves that it was safe. */
static enum weir_rc send_again(struct writer *writer, struct insert *insert, struct weir_error *err)
{
    struct weir_ch_sent *sent = &writer->sent;
    enum weir_ch_memory memory = WEIR_CH_TABLE_UNKNOWN;
    if (ask_memory(writer, &memory, err) != WEIR_OK) {
        return err->rc;
    }
    bool is_safe = sent->token == hash_of_token(insert) && memory != WEIR_CH_TABLE_FORGETS && memory != WEIR_CH_VIEW_FORGETS;
    enum weir_rc rc = is_safe ? send_insert(writer, insert, err) : settle_doubt(writer, insert, memory, err);
    if (rc == WEIR_DATA || rc == WEIR_LIMIT) {
        weir_client_warn(writer->link.client, WEIR_WARN_WRITE_IN_DOUBT,
                         "an insert into %s got no answer, and its repeat was refused, so if the table was altered "
                         "between the two, it may have rows twice",
                         writer->target.name);
        sent->sent_end = sent->done_end;
    }
    if (rc != WEIR_OK || !is_safe) {
        return rc;
    }
    struct weir_error ignored;
    if (memory != WEIR_CH_REMEMBERED || ask_memory(writer, &memory, &ignored) != WEIR_OK || memory != WEIR_CH_REMEMBERED) {
        weir_client_warn(writer->link.client, WEIR_WARN_WRITE_IN_DOUBT,
                         "an insert into %s was repeated without proof that the table remembered it, so it may have rows twice%s",
                         writer->target.name, advice_on(writer, memory));
    }
    return WEIR_OK;
}

/* The first row from `row` on that is not below the position. */
static uint32_t find_row(const struct weir_rows *rows, uint32_t row, uint64_t position)
{
    while (row < rows->count && weir_rows_position(rows, row) < position) {
        row++;
    }
    return row;
}

/* A request becomes at most two inserts: the rows in doubt, and those behind them. If the second is refused,
 * the request comes again in parts, of which the written rows are passed over (CH-5). */
static enum weir_rc write_once(struct writer *writer, struct insert *insert, struct weir_error *err)
{
    const struct weir_rows *rows = insert->rows;
    struct weir_ch_sent *sent = &writer->sent;
    bool was_begun = rows->version <= sent->version;
    for (insert->first = was_begun ? find_row(rows, 0, sent->done_end) : 0; insert->first < rows->count; insert->first = insert->end) {
        uint32_t doubt_end = was_begun ? find_row(rows, insert->first, sent->sent_end) : 0;
        bool is_in_doubt = doubt_end > insert->first;
        insert->end = is_in_doubt ? doubt_end : rows->count;
        if (encode(writer, insert, err) != WEIR_OK || (is_in_doubt ? send_again : send_first)(writer, insert, err) != WEIR_OK) {
            return err->rc;
        }
        sent->done_end = sent->sent_end;
        if (rows->count < WEIR_BATCH_ROWS_MAX) { /* else another request mostly follows, whose record tells of this one */
            save_answer(writer);
        }
    }
    return WEIR_OK;
}

static void write_rows(void *state, struct weir_rows *rows)
{
    struct writer *writer = state;
    struct insert insert = {.rows = rows, .end = rows->count, .bad_row = WEIR_ROW_UNKNOWN};
    struct weir_error err = {0};
    enum weir_rc rc = WEIR_OK;
    if (writer->has_loaded) {
        rc = write_once(writer, &insert, &err);
    } else if ((rc = encode(writer, &insert, &err)) == WEIR_OK) {
        rc = send_insert(writer, &insert, &err);
    }
    weir_buf_fini(&insert.body);
    weir_rows_done(rows, rc, insert.bad_row, &err);
}

const struct weir_writer_vtable weir__clickhouse_writer = {
    .client = {.system = "clickhouse",
               .state_bytes = sizeof(struct writer),
               .configure = weir__ch_link_configure,
               .open = open_writer,
               .close = close_writer},
    .rows_max = WEIR_BATCH_ROWS_MAX,
    .limit = limit,
    .write = write_rows,
    .names = true,
};
