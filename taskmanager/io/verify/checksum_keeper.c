/* Version 1 of the state: u8 version | u64 signature | u8 is_known | the checksums | in subtask 0, the verifier's schedule. */
#include "taskmanager/io/verify/checksum_keeper.h"

#include "common/plan/table_health.h"
#include "taskmanager/io/verify/checksum_messages.h"
#include "taskmanager/io/verify/checksum_verifier.h"
#include "taskmanager/io/verify/checksums.h"

enum { CHECKSUMS_VERSION = 1 };

struct weir_checksum_keeper {
    struct weir_work writing; /* first member; writes the journal to its file */
    const struct weir_conn_ctx *ctx;
    struct weir_checksummed plan;
    struct weir_checksum_verifier *verifier; /* NULL except in subtask 0 */
    struct weir_arena *arena;
    struct weir_checksums sums;
    bool is_known;

    uint64_t heard;  /* the checkpoint of the last news */
    uint64_t number; /* of the verification that the journal is for; 0: there is none */
    enum { OPEN, WRITING, WRITTEN, LOST } phase;
    uint64_t changed;
    char error[WEIR_TABLE_REASON_MAX];

    /* The work owns these while it is in flight. */
    struct weir_checksum_journal journal;
    enum weir_rc written;
    struct weir_error err;
};

static const struct weir_table_spec *table_of(const struct weir_checksum_keeper *keeper)
{
    return keeper->plan.sink->u.io.table;
}

static void lose_journal(struct weir_checksum_keeper *keeper, const char *why)
{
    keeper->phase = LOST;
    weir_table_health_set_text(keeper->error, sizeof(keeper->error), why);
}

static void write_journal(struct weir_work *work)
{
    struct weir_checksum_keeper *keeper = (struct weir_checksum_keeper *)work;
    const struct weir_checksum_file file = {.number = keeper->number, .is_journal = true, .index = keeper->ctx->subtask};
    struct weir_buf bytes = {0};
    weir_checksum_journal_encode(&keeper->journal, &bytes);
    keeper->written = weir_checksum_file_write(keeper->ctx, file, weir_buf_slice(&bytes), &keeper->err);
    weir_buf_fini(&bytes);
}

static void write_journal_on_done(struct weir_work *work)
{
    struct weir_checksum_keeper *keeper = (struct weir_checksum_keeper *)work;
    keeper->phase = WRITTEN;
    keeper->changed = keeper->journal.changed.count;
    weir_key_hashes_fini(&keeper->journal.changed);
    if (keeper->written != WEIR_OK) {
        lose_journal(keeper, keeper->err.text);
    }
}

struct weir_checksum_keeper *weir_checksum_keeper_create(const struct weir_conn_ctx *ctx)
{
    struct weir_checksummed plan = weir_checksummed_at(ctx->graph, ctx->vertex);
    if (plan.sink == NULL || ctx->news == NULL) {
        return NULL;
    }
    struct weir_checksum_keeper *keeper = weir_malloc(sizeof(*keeper));
    *keeper = (struct weir_checksum_keeper){.writing = {.run = write_journal, .done = write_journal_on_done, .is_bulk = true},
                                            .ctx = ctx,
                                            .plan = plan,
                                            .verifier = ctx->subtask == 0 ? weir_checksum_verifier_create(ctx, plan) : NULL,
                                            .arena = weir_arena_create(0),
                                            .is_known = plan.sink->u.io.checksums == WEIR_CHECKSUMS_KEPT,
                                            .journal.changed.mem = ctx->mem};
    return keeper;
}

void weir_checksum_keeper_destroy(struct weir_checksum_keeper *keeper)
{
    if (keeper != NULL) {
        weir_assert(!keeper->writing.in_flight);
        weir_checksum_verifier_destroy(keeper->verifier);
        weir_key_hashes_fini(&keeper->journal.changed);
        weir_arena_destroy(keeper->arena);
        weir_free(keeper);
    }
}

/* --- state --- */

void weir_checksum_keeper_forget(struct weir_checksum_keeper *keeper)
{
    if (keeper != NULL && keeper->is_known) {
        keeper->is_known = false;
        if (keeper->verifier != NULL) {
            weir_checksum_verifier_disable(keeper->verifier);
        }
    }
}

enum weir_rc weir_checksum_keeper_restore(struct weir_checksum_keeper *keeper, struct weir_slice bytes, struct weir_error *err)
{
    if (keeper == NULL || bytes.len == 0) {
        weir_checksum_keeper_forget(keeper);
        return WEIR_OK;
    }
    struct weir_reader reader = weir_reader(bytes);
    reader.failed = weir_read_u8(&reader) != CHECKSUMS_VERSION;
    bool fits = weir_read_u64(&reader) == weir_checksums_signature(table_of(keeper));
    bool is_known = weir_read_u8(&reader) != 0;
    weir_checksums_add_encoded(&keeper->sums, &reader);
    if (reader.failed || (fits && keeper->verifier != NULL && !weir_checksum_verifier_restore(keeper->verifier, reader.rest))) {
        return weir_error_set(err, WEIR_CORRUPT, "the checksums of table %s are damaged, or of a newer version", table_of(keeper)->name);
    }
    if (!fits || !is_known) {
        weir_checksum_keeper_forget(keeper);
    }
    return WEIR_OK;
}

void weir_checksum_keeper_snapshot(struct weir_checksum_keeper *keeper, uint64_t checkpoint, struct weir_buf *out)
{
    if (keeper == NULL) {
        return;
    }
    weir_buf_put_u8(out, CHECKSUMS_VERSION);
    weir_buf_put_u64(out, weir_checksums_signature(table_of(keeper)));
    weir_buf_put_u8(out, keeper->is_known);
    weir_checksums_encode(&keeper->sums, out);
    if (keeper->verifier != NULL) {
        weir_checksum_verifier_snapshot(keeper->verifier, checkpoint, out);
    }
    if (keeper->number != 0) {
        weir_checksum_reply_send(keeper->ctx, keeper->number,
                                 (struct weir_checksum_reply){keeper->phase == WRITTEN, keeper->changed, keeper->error});
    }
}

/* --- events --- */

void weir_checksum_keeper_note_input(struct weir_checksum_keeper *keeper, const struct weir_opspec *op, const struct weir_batch *batch)
{
    if (keeper == NULL || op != keeper->plan.summed || !keeper->is_known) {
        return;
    }
    struct weir_checksum_journal *journal = keeper->number != 0 && keeper->phase == OPEN ? &keeper->journal : NULL;
    weir_checksums_note_changes(&keeper->sums, journal, table_of(keeper), batch, keeper->arena);
    weir_arena_reset(keeper->arena);
    if (journal != NULL && journal->has_overflowed) {
        lose_journal(keeper, WEIR_CHECKSUMS_OVERFLOW);
    }
}

/* A subtask that has restarted opens no journal once the target has been read, and the verifier then begins again. */
static void follow_order(struct weir_checksum_keeper *keeper, struct weir_checksum_order order)
{
    if (order.number != keeper->number) {
        weir_key_hashes_fini(&keeper->journal.changed);
        keeper->journal.unchanged = keeper->sums;
        keeper->journal.has_overflowed = false;
        keeper->number = order.ends_journals || !keeper->is_known ? 0 : order.number;
        keeper->phase = OPEN;
        keeper->changed = 0;
        keeper->error[0] = '\0';
    } else if (order.ends_journals && keeper->phase == OPEN) {
        keeper->phase = WRITING;
        weir_executor_submit(keeper->ctx->executor, &keeper->writing);
    }
}

int64_t weir_checksum_keeper_step(struct weir_checksum_keeper *keeper)
{
    if (keeper == NULL) {
        return -1;
    }
    if (keeper->heard != keeper->ctx->news->checkpoint && !keeper->writing.in_flight) {
        keeper->heard = keeper->ctx->news->checkpoint;
        follow_order(keeper, weir_checksum_order_find(keeper->ctx));
    }
    return keeper->verifier != NULL ? weir_checksum_verifier_step(keeper->verifier) : -1;
}
