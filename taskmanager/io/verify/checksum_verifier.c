#include "taskmanager/io/verify/checksum_verifier.h"

#include "common/catalog/connector_desc.h"
#include "common/plan/table_health.h"
#include "taskmanager/io/verify/checksum_messages.h"
#include "taskmanager/io/verify/checksums.h"
#include "taskmanager/io/verify/read_back.h"
#include "taskmanager/io/verify/verify_shell.h"

enum {
    REFUSAL_MS = 60 * 1000,
    ROWS_FILE_BYTES = 4 << 20,
    FILE_BYTES_SLACK = (WEIR_BATCH_ROWS_MAX * WEIR_ROW_HASHES_BYTES) + 4096, /* for a last batch, or checksums, and the seal */
};

static const char unknown_checksums[] =
    "the job started from a savepoint whose checksums do not apply, because the query has changed or the saved job kept none. "
    "Empty the table, and start the job without a savepoint";

enum chore { WRITE_ROWS, READ_JOURNAL, READ_ROWS, DISCARD_FILES };

/* One verification. The work owns it while in flight. */
struct scan {
    uint64_t number;
    struct weir_buf rows; /* hashes of the target's rows that are in no file */
    uint32_t nfiles;
    uint32_t journals_read, files_read;
    struct weir_checksum_journal journals; /* their sum */
    struct weir_checksums found;
};

struct weir_checksum_verifier {
    struct weir_work work; /* first member; does the chore */
    const struct weir_conn_ctx *ctx;
    const struct weir_table_spec *table;
    uint32_t sink_vertex;
    struct weir_verify_schedule schedule;
    struct weir_verify_load load; /* a new generation makes a verification begin again */
    uint64_t heard;               /* the checkpoint of the last news */
    int64_t asked_ms;             /* when the last request came, or the task started */
    bool has_events;

    struct weir_checksum_order order;
    bool has_all_journals; /* every subtask has opened its journal */
    uint64_t attempts;     /* of the replies that first showed this */
    bool has_all_files;    /* every subtask has written its journal */
    uint64_t changed;      /* the keys in those files */

    struct weir_conn_ctx reader_ctx;
    struct weir_read_back *reader;
    struct weir_verify_pace pace;
    uint64_t unreadable;
    struct weir_arena *arena;

    /* The work owns these while it is in flight. */
    enum chore chore;
    struct scan scan;
    enum weir_rc rc;
    struct weir_error err;
};

static int64_t wall_ms(const struct weir_checksum_verifier *verifier)
{
    return weir_clock_wall_ms(verifier->ctx->clock);
}

static void fail(struct weir_checksum_verifier *verifier, const char *why)
{
    weir_verify_schedule_note_failure(&verifier->schedule, 0, why);
    verifier->has_events = true;
}

/* --- files --- */

static enum weir_rc read_journal(const struct weir_conn_ctx *ctx, struct scan *scan, struct weir_buf *bytes, struct weir_error *err)
{
    const struct weir_checksum_file file = {scan->number, true, scan->journals_read++};
    if (weir_checksum_file_read(ctx, file, (scan->journals.changed.capacity * sizeof(uint64_t)) + FILE_BYTES_SLACK, bytes, err) !=
        WEIR_OK) {
        return err->rc;
    }
    return weir_checksum_journal_add_encoded(&scan->journals, weir_buf_slice(bytes))
               ? WEIR_OK
               : weir_error_set(err, WEIR_CORRUPT, "the file of subtask %u is damaged", file.index);
}

static void do_chore(struct weir_work *work)
{
    struct weir_checksum_verifier *verifier = (struct weir_checksum_verifier *)work;
    const struct weir_conn_ctx *ctx = verifier->ctx;
    struct scan *scan = &verifier->scan;
    struct weir_buf bytes = {0};
    verifier->rc = WEIR_OK;
    switch (verifier->chore) {
    case WRITE_ROWS:
        verifier->rc = weir_checksum_file_write(ctx, (struct weir_checksum_file){scan->number, false, scan->nfiles++},
                                                weir_buf_slice(&scan->rows), &verifier->err);
        weir_buf_clear(&scan->rows);
        break;
    case READ_JOURNAL:
        verifier->rc = read_journal(ctx, scan, &bytes, &verifier->err);
        break;
    case READ_ROWS:
        verifier->rc = weir_checksum_file_read(ctx, (struct weir_checksum_file){scan->number, false, scan->files_read++},
                                               ROWS_FILE_BYTES + FILE_BYTES_SLACK, &bytes, &verifier->err);
        weir_checksums_add_unchanged(&scan->found, &scan->journals, weir_buf_slice(&bytes));
        break;
    case DISCARD_FILES:
        weir_checksum_files_discard(ctx, scan->number);
        break;
    }
    weir_buf_fini(&bytes);
}

static void do_chore_on_done(struct weir_work *work)
{
    struct weir_checksum_verifier *verifier = (struct weir_checksum_verifier *)work;
    if (verifier->rc != WEIR_OK) {
        (void)weir_error_prefix(&verifier->err, "cannot use its temporary files");
        fail(verifier, verifier->err.text);
    }
}

static void submit(struct weir_checksum_verifier *verifier, enum chore chore)
{
    verifier->chore = chore;
    weir_executor_submit(verifier->ctx->executor, &verifier->work);
}

/* --- life cycle --- */

static int64_t number_option(const struct weir_table_spec *table, const char *name)
{
    int64_t number = 0;
    struct weir_error ignored; /* the planner has checked the value */
    return weir_connector_number(table, name, &number, &ignored) == WEIR_OK ? number : 0;
}

struct weir_checksum_verifier *weir_checksum_verifier_create(const struct weir_conn_ctx *ctx, struct weir_checksummed plan)
{
    const struct weir_table_spec *table = plan.sink->u.io.table;
    struct weir_checksum_verifier *verifier = weir_malloc(sizeof(*verifier));
    *verifier = (struct weir_checksum_verifier){.work = {.run = do_chore, .done = do_chore_on_done, .is_bulk = true},
                                                .ctx = ctx,
                                                .table = table,
                                                .sink_vertex = plan.sink_vertex,
                                                .load.is_complete = true,
                                                .pace.rows_per_s = number_option(table, WEIR_OPTION_VERIFY_RATE),
                                                .arena = weir_arena_create(0),
                                                .scan.journals.changed.mem = ctx->mem};
    verifier->reader_ctx = weir_verify_reader_ctx(ctx, &verifier->unreadable);
    verifier->reader_ctx.uid = plan.sink->uid;
    verifier->reader_ctx.target = weir_target_watch_create();
    verifier->asked_ms = wall_ms(verifier);
    struct weir_verify_settings settings = weir_verify_settings_of(ctx);
    settings.interval_ms = number_option(table, WEIR_OPTION_VERIFY_INTERVAL);
    const struct weir_verify_plan of_table = {.obstacle = weir_read_back_is_possible(table)
                                                              ? weir_checksums_obstacle((enum weir_checksums_plan)plan.sink->u.io.checksums)
                                                              : "its connector cannot read the table",
                                              .target = weir_verify_hash_place(table),
                                              .has_checksums = true};
    weir_verify_schedule_init(&verifier->schedule, settings, &of_table, 1);
    return verifier;
}

/* Only the number stays, for the removal of the files. */
static void end_scan(struct weir_checksum_verifier *verifier)
{
    weir_read_back_destroy(verifier->reader);
    verifier->reader = NULL;
    weir_buf_fini(&verifier->scan.rows);
    weir_key_hashes_fini(&verifier->scan.journals.changed);
    verifier->scan = (struct scan){.number = verifier->scan.number, .journals.changed.mem = verifier->ctx->mem};
}

void weir_checksum_verifier_destroy(struct weir_checksum_verifier *verifier)
{
    if (verifier != NULL) {
        weir_assert(!verifier->work.in_flight);
        end_scan(verifier);
        weir_target_watch_unref(verifier->reader_ctx.target);
        weir_verify_schedule_fini(&verifier->schedule);
        weir_arena_destroy(verifier->arena);
        weir_free(verifier);
    }
}

bool weir_checksum_verifier_restore(struct weir_checksum_verifier *verifier, struct weir_slice bytes)
{
    return weir_verify_schedule_decode(&verifier->schedule, bytes);
}

/* No scheduled verification will start, so the status says why at once. */
void weir_checksum_verifier_disable(struct weir_checksum_verifier *verifier)
{
    struct weir_verify_table *table = verifier->schedule.tables;
    table->plan.obstacle = unknown_checksums;
    if (verifier->schedule.settings.interval_ms > 0) {
        weir_table_health_set_text(table->last.error, sizeof(table->last.error), unknown_checksums);
    }
}

/* A job that does not ask for verifications must not warn forever because someone has once requested one. */
static void expire_refusal(struct weir_checksum_verifier *verifier)
{
    struct weir_verify_table *table = verifier->schedule.tables;
    bool is_refused = table->plan.obstacle != NULL && verifier->schedule.settings.interval_ms == 0;
    if (is_refused && wall_ms(verifier) - verifier->asked_ms > REFUSAL_MS + (2 * verifier->ctx->settings->checkpoint_interval_ms)) {
        table->last = (struct weir_verification){0};
    }
}

/* Most jobs are never verified, and report no status. */
void weir_checksum_verifier_snapshot(struct weir_checksum_verifier *verifier, uint64_t checkpoint, struct weir_buf *out)
{
    const struct weir_conn_ctx *ctx = verifier->ctx;
    struct weir_verify_schedule *schedule = &verifier->schedule;
    expire_refusal(verifier);
    weir_verify_schedule_note_barrier(schedule, checkpoint);
    weir_verify_schedule_encode(schedule, out);
    if (schedule->request == 0 && schedule->settings.interval_ms == 0) {
        return;
    }
    struct weir_table_status_writer writer = {.news = ctx->told_news, .vertex = ctx->vertex, .request = schedule->request};
    const struct weir_table_status status = {
        .state = WEIR_TABLE_STREAMING, .stage = weir_verify_schedule_stage(schedule, 0), .verification = schedule->tables->last};
    weir_table_status_write(&writer, &status);
    weir_table_status_end(&writer);
    if (status.stage == WEIR_VERIFY_PUBLISHING) {
        weir_verify_hurry_sink(ctx, verifier->table, verifier->sink_vertex);
    }
    if (verifier->order.number != 0) {
        weir_checksum_order_send(ctx, verifier->order);
    }
}

/* --- events --- */

/* (VERIFY-6) A subtask that restarts loses its journal, and may do so without this one. */
static void hear_replies(struct weir_checksum_verifier *verifier)
{
    struct weir_checksum_replies replies = weir_checksum_replies_find(verifier->ctx, verifier->order.number);
    bool is_complete = replies.count == verifier->ctx->parallelism;
    if (replies.error.len > 0) {
        fail(verifier, weir_arena_strndup(verifier->arena, replies.error.data, replies.error.len));
        weir_arena_reset(verifier->arena);
    } else if (verifier->has_all_journals && (!is_complete || replies.attempts != verifier->attempts)) {
        verifier->load.generation++;
    } else if (is_complete) {
        verifier->has_all_journals = true;
        verifier->attempts = replies.attempts;
        verifier->has_all_files = replies.written == replies.count;
        verifier->changed = replies.changed;
    }
}

static void hear_news(struct weir_checksum_verifier *verifier)
{
    const struct weir_conn_ctx *ctx = verifier->ctx;
    struct weir_verify_request request = weir_verify_request_find(ctx->news, ctx->vertex);
    if (request.id != 0 && request.id != verifier->schedule.request) {
        verifier->schedule.request = request.id;
        verifier->asked_ms = wall_ms(verifier);
        weir_verify_schedule_note_request(&verifier->schedule, 0, 0);
    }
    if (verifier->order.number != 0) {
        hear_replies(verifier);
    }
    struct weir_sink_report report;
    if (weir_verify_find_report(ctx, ctx->vertex, verifier->sink_vertex, &report)) {
        report.holds_rows |= !verifier->has_all_journals; /* (VERIFY-6) */
        weir_verify_schedule_note_sink(&verifier->schedule, 0, ctx->news->checkpoint, &report, wall_ms(verifier));
    }
    verifier->has_events = true;
}

/* --- actions --- */

static void perform(struct weir_checksum_verifier *verifier, enum weir_verify_action action)
{
    const struct weir_verify_table *table = verifier->schedule.tables;
    if (action == WEIR_VERIFY_DO_BEGIN) {
        verifier->order = (struct weir_checksum_order){.number = table->number};
        verifier->scan.number = table->number;
        verifier->has_all_journals = verifier->has_all_files = false;
    } else if (action == WEIR_VERIFY_DO_READ_TARGET) {
        verifier->unreadable = 0;
        verifier->reader = weir_read_back_create(&verifier->reader_ctx, verifier->table);
    } else if (action == WEIR_VERIFY_DO_COUNT) {
        verifier->order.ends_journals = true;
    } else if (action == WEIR_VERIFY_DO_END) {
        if (table->wanted == 0) {
            weir_verify_log(verifier->ctx, "table_verified", verifier->table->name, &table->last);
        }
        verifier->order.number = 0;
        end_scan(verifier);
        submit(verifier, DISCARD_FILES);
    } else {
        weir_assert(action == WEIR_VERIFY_DO_NOTHING);
        verifier->has_events = false;
    }
}

static int64_t read_target(struct weir_checksum_verifier *verifier)
{
    int64_t early_ms = weir_verify_pace_wait_ms(&verifier->pace, verifier->ctx->clock);
    if (early_ms > 0) {
        return early_ms;
    }
    struct weir_batch *batch = NULL;
    struct weir_error err;
    enum weir_rc rc = weir_read_back_poll(verifier->reader, &batch, &err);
    if (rc == WEIR_AGAIN) {
        return -1;
    }
    if (rc != WEIR_OK && rc != WEIR_END) {
        (void)weir_error_prefix(&err, "cannot read the target");
        fail(verifier, err.text);
        return 0;
    }
    if (batch != NULL) {
        weir_row_hashes_append(verifier->table, weir_target_watch_conversions(verifier->reader_ctx.target), batch, verifier->arena,
                               &verifier->scan.rows);
        weir_verify_pace_note_rows(&verifier->pace, verifier->ctx->clock, batch->nrows);
        weir_arena_reset(verifier->arena);
        weir_batch_unref(batch);
    }
    weir_verify_schedule_note_progress(&verifier->schedule, 0, rc == WEIR_END, wall_ms(verifier));
    if (rc == WEIR_END) {
        weir_read_back_destroy(verifier->reader);
        verifier->reader = NULL;
        verifier->has_events = true;
    } else if (verifier->scan.rows.len >= ROWS_FILE_BYTES) {
        submit(verifier, WRITE_ROWS);
    }
    return 0;
}

/* An unreadable row counts as missing, or is skipped. Any beyond those must be extra. */
static void conclude(struct weir_checksum_verifier *verifier)
{
    struct scan *scan = &verifier->scan;
    weir_checksums_add_unchanged(&scan->found, &scan->journals, weir_buf_slice(&scan->rows));
    struct weir_verify_findings findings =
        weir_checksums_compare(verifier->table, weir_target_watch_conversions(verifier->reader_ctx.target), &scan->journals, &scan->found);
    uint64_t explained = findings.counts[WEIR_VERIFY_MISSING] + findings.counts[WEIR_VERIFY_SKIPPED];
    findings.counts[WEIR_VERIFY_EXTRA] +=
        !weir_verify_findings_differ(&findings) && verifier->unreadable > explained ? verifier->unreadable - explained : 0;
    weir_verify_schedule_note_findings(&verifier->schedule, 0, &findings);
    verifier->has_events = true;
}

static void compare(struct weir_checksum_verifier *verifier)
{
    struct scan *scan = &verifier->scan;
    if (scan->journals_read == 0 && !weir_key_hashes_reserve(&scan->journals.changed, verifier->changed)) {
        fail(verifier, WEIR_CHECKSUMS_OVERFLOW);
    } else if (scan->journals_read < verifier->ctx->parallelism) {
        submit(verifier, READ_JOURNAL);
    } else if (scan->files_read < scan->nfiles) {
        submit(verifier, READ_ROWS);
    } else {
        conclude(verifier);
    }
}

int64_t weir_checksum_verifier_step(struct weir_checksum_verifier *verifier)
{
    if (verifier->heard != verifier->ctx->news->checkpoint) {
        verifier->heard = verifier->ctx->news->checkpoint;
        hear_news(verifier);
    }
    while (verifier->has_events && !verifier->work.in_flight) {
        uint32_t member = 0;
        perform(verifier, weir_verify_schedule_next(&verifier->schedule, &verifier->load, wall_ms(verifier), &member));
    }
    if (verifier->work.in_flight) {
        return -1;
    }
    if (verifier->reader != NULL) {
        return read_target(verifier);
    }
    if (verifier->schedule.tables->stage == WEIR_VERIFY_COUNTING && verifier->has_all_files) {
        compare(verifier);
        return 0;
    }
    return -1;
}
