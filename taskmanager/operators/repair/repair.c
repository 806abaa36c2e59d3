/* Encoding version 1 of the state: u8 version | u64 the log's id | a note of each key that is owed. */
#include "taskmanager/operators/repair/repair.h"

#include "common/base/vec.h"
#include "common/data/rowbytes.h"
#include "common/plan/spec_checksums.h"
#include "common/plan/spec_repair.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/client/owing_sink.h"
#include "taskmanager/io/verify/checksum_keeper.h"
#include "taskmanager/operators/repair/noted_keys.h"
#include "taskmanager/operators/repair/owed_rows.h"
#include "taskmanager/operators/repair/undo_log.h"

enum {
    STATE_VERSION = 1,
    STATE_HEAD_BYTES = 9,
    HELD_BYTES_MAX = 8 << 20,
    OWED_BYTES_MAX = 32 << 20,
    NOTE_EFFORT = 256,
    /* REPAIR-3: the replay counts as over when the input has paused so long, or has run so long. */
    QUIET_MS = 3000,
    REPLAY_MS = 30000,
};

/* Changes that wait until the log is durable up to `mark` (REPAIR-1). */
struct held {
    struct weir_batch *batch;
    uint64_t mark;
    size_t bytes;
};

struct repair {
    struct weir_op op;
    struct weir_spec_keys keys;
    uint64_t log_id;
    struct weir_undo_log *log;
    struct weir_noted_keys noted;
    struct weir_arena *arena;
    struct held *held;
    size_t nheld, held_cap, held_bytes;

    /* The hook that is under way. */
    struct weir_batch *arrived; /* `process` has not taken it yet */
    bool empties;               /* it ends when nothing is held */
    struct weir_buf *snapshot;  /* `snapshot` ends by writing the state here */
    uint64_t checkpoint;

    /* Recovery. Notes are taken from the newest to the oldest, so the oldest of a key stays (REPAIR-2). */
    struct weir_owed_rows owed;
    struct weir_buf restored; /* notes from the state, which are older than those of the log */
    enum { READING_LOG, READING_STATE, RECOVERED } recovery;
    struct weir_undo_note *unread;
    size_t nunread, unread_cap;
    bool pays;
    bool had_input; /* since the last tick */
    int64_t first_tick_ms, last_input_ms;
};

static enum weir_rc repair_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct repair *self = (struct repair *)op;
    const struct weir_conn_ctx *conn = &op->ctx->conn;
    self->log_id = weir_repair_log_id(spec, op->ctx->max_parallelism);
    self->keys = ((const struct weir_repair_spec *)spec->u.own)->keys;
    self->log = weir_undo_log_create(conn, self->log_id, ((const struct weir_repair_spec *)spec->u.own)->table);
    self->noted.mem = conn->mem;
    self->owed = (struct weir_owed_rows){.schema = spec->output, .keys = self->keys, .mem = conn->mem};
    self->owed.marks_undos = weir_repair_marks_undos(conn->graph, spec->uid);
    self->arena = weir_arena_create(0);
    op->ctx->wants_ticks = true;
    return WEIR_OK;
}

static void repair_close(struct weir_op *op)
{
    struct repair *self = (struct repair *)op;
    for (size_t i = 0; i < self->nheld; i++) {
        weir_batch_unref(self->held[i].batch);
    }
    weir_free(self->held);
    weir_free(self->unread);
    weir_buf_fini(&self->restored);
    weir_owed_rows_fini(&self->owed);
    weir_noted_keys_fini(&self->noted);
    weir_undo_log_destroy(self->log);
    weir_arena_destroy(self->arena);
}

/* --- recovery ---------------------------------------------------------------------------------- */

static void warn_of_leftovers(const struct repair *self, const char *why)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    const struct weir_repair_spec *spec = self->op.spec->u.own;
    char *text =
        weir_strfmt("rows that the earlier job wrote after its savepoint may stay although they are not part of the result, since %s", why);
    weir_task_warn(conn, WEIR_WARN_TARGET_DIVERGED, spec->table, text);
    weir_free(text);
}

static enum weir_rc pay(struct repair *self, struct weir_error *err)
{
    struct weir_op_ctx *ctx = self->op.ctx;
    while (self->pays && weir_owed_rows_any(&self->owed)) {
        if (!ctx->output_ready(ctx->emit_ctx)) {
            return WEIR_AGAIN;
        }
        struct weir_batch *batches[2];
        if (weir_owed_rows_pay(&self->owed, batches, err) != WEIR_OK) {
            return weir_error_prefix(err, "%s", self->op.spec->uid);
        }
        for (size_t i = 0; i < 2; i++) {
            if (batches[i] != NULL) {
                weir_op_emit(&self->op, batches[i]);
            }
        }
    }
    self->pays = false;
    return WEIR_OK;
}

/* Lists those of the notes whose keys this subtask has now. */
static enum weir_rc list_notes(struct repair *self, struct weir_slice notes, struct weir_error *err)
{
    const struct weir_op_ctx *ctx = self->op.ctx;
    ctx->effort->spent += notes.len;
    for (struct weir_reader reader = weir_reader(notes); reader.rest.len > 0;) {
        struct weir_undo_note note = weir_undo_note_read(&reader);
        if (reader.failed || note.key_group >= ctx->max_parallelism) {
            return weir_error_set(err, WEIR_CORRUPT, "%s: a note of its undo log is damaged", self->op.spec->uid);
        }
        if (weir_key_group_owner(note.key_group, ctx->max_parallelism, ctx->conn.parallelism) == ctx->conn.subtask) {
            self->unread = weir_vec_grow(self->unread, &self->unread_cap, sizeof(*self->unread), self->nunread + 1);
            self->unread[self->nunread++] = note;
        }
    }
    return WEIR_OK;
}

static enum weir_rc list_older_notes(struct repair *self, struct weir_error *err)
{
    if (self->recovery == READING_STATE) {
        self->recovery = RECOVERED;
        weir_buf_fini(&self->restored);
        weir_free(self->unread);
        self->unread = NULL;
        return WEIR_OK;
    }
    struct weir_slice notes;
    enum weir_rc rc = weir_undo_log_read(self->log, &notes, err);
    if (rc == WEIR_END && weir_undo_log_lacks_inheritance(self->log)) {
        warn_of_leftovers(self, "its undo log is gone, or was never started; `weir stop` leaves no such rows");
    }
    if (rc == WEIR_END) {
        self->recovery = READING_STATE;
        return list_notes(self, weir_buf_slice(&self->restored), err);
    }
    return rc == WEIR_OK ? list_notes(self, notes, err) : rc;
}

/* What does not fit into memory is paid at once. An older note of the same key then corrects it. */
static enum weir_rc recover(struct repair *self, struct weir_error *err)
{
    const struct weir_op_ctx *ctx = self->op.ctx;
    enum weir_rc rc;
    while ((rc = pay(self, err)) == WEIR_OK && self->recovery != RECOVERED) {
        if (weir_effort_step_is_over(ctx->effort)) {
            return WEIR_AGAIN;
        }
        if (self->nunread > 0) {
            weir_owed_rows_put(&self->owed, &self->unread[--self->nunread]);
            ctx->effort->spent += NOTE_EFFORT;
            self->pays = self->owed.bytes > OWED_BYTES_MAX || self->owed.bytes > weir_mem_room(ctx->conn.mem) / 4;
        } else if ((rc = list_older_notes(self, err)) != WEIR_OK) {
            return rc;
        }
    }
    return rc;
}

/* --- changes ----------------------------------------------------------------------------------- */

static uint16_t physical_row(const struct weir_batch *batch, uint32_t row)
{
    const uint16_t *sel = weir_batch_sel(batch);
    return sel == NULL ? (uint16_t)row : sel[row];
}

static enum weir_row_kind kind_of(const struct weir_batch *batch, uint32_t row)
{
    const uint8_t *kinds = weir_batch_kinds(batch);
    return kinds == NULL ? WEIR_INSERT : (enum weir_row_kind)kinds[physical_row(batch, row)];
}

static bool retracts(const struct weir_batch *batch, uint32_t row)
{
    return kind_of(batch, row) == WEIR_UPDATE_BEFORE || kind_of(batch, row) == WEIR_DELETE;
}

/* REPAIR-1. `firsts` are the rows whose keys have no note yet. */
static void write_notes(struct repair *self, const struct weir_batch *batch, const struct weir_rowkeys *keys, const uint16_t *firsts,
                        uint32_t count)
{
    const uint64_t *spread_hashes = keys->hash;
    if (self->keys.nspread < self->keys.count) {
        uint64_t *hashes = weir_arena_alloc(self->arena, keys->count * sizeof(*hashes));
        weir_rowkeys_hash(batch, self->keys.columns, self->keys.nspread, self->arena, hashes);
        spread_hashes = hashes;
    }
    bool keeps_all = ((const struct weir_repair_spec *)self->op.spec->u.own)->deletes_by_values;
    uint16_t kept[WEIR_BATCH_ROWS_MAX];
    uint32_t nkept = 0;
    for (uint32_t i = 0; i < count; i++) {
        kept[nkept] = physical_row(batch, firsts[i]);
        nkept += keeps_all || retracts(batch, firsts[i]);
    }
    const struct weir_slice *rows = nkept == 0 ? NULL : weir_rowbytes_encode(batch, kept, nkept, self->arena);
    struct weir_buf *notes = weir_undo_log_notes(self->log);
    for (uint32_t i = 0; i < count; i++) {
        struct weir_undo_note note = {.key_group = weir_key_group(spread_hashes[firsts[i]], self->op.ctx->max_parallelism),
                                      .had_row = retracts(batch, firsts[i]),
                                      .key = keys->key[firsts[i]]};
        if (rows != NULL && (keeps_all || note.had_row)) {
            note.row = *rows++;
        }
        weir_undo_note_put(&note, notes);
        weir_owed_rows_forget(&self->owed, note.key); /* REPAIR-3 */
    }
}

/* The batch without each -U that the next row replaces. A new reference. */
static struct weir_batch *drop_old_rows(struct weir_batch *batch, const struct weir_rowkeys *keys)
{
    if (batch->row_kinds == NULL) {
        return weir_batch_ref(batch);
    }
    struct weir_buffer *sel = weir_buffer_create(keys->count * sizeof(uint16_t), batch->mem);
    uint16_t *kept = (uint16_t *)(void *)sel->data;
    uint32_t count = 0;
    for (uint32_t i = 0; i < keys->count; i++) {
        kept[count] = physical_row(batch, i);
        count += kind_of(batch, i) != WEIR_UPDATE_BEFORE || i + 1 == keys->count || !weir_slice_eq(keys->key[i], keys->key[i + 1]);
    }
    return weir_batch_select_take(batch, sel, count);
}

/* (REPAIR-5) Turns each -U into -D. Few batches have one after drop_old_rows. */
static struct weir_batch *to_deletes_take(struct weir_batch *batch)
{
    uint32_t count = weir_batch_rows(batch), row = batch->row_kinds == NULL ? count : 0;
    while (row < count && kind_of(batch, row) != WEIR_UPDATE_BEFORE) {
        row++;
    }
    if (row == count) {
        return batch;
    }
    struct weir_batch *copy = weir_batch_repeat(batch, weir_batch_sel(batch), count);
    for (uint8_t *kinds = copy->row_kinds->data; row < count; row++) {
        kinds[row] = kinds[row] == WEIR_UPDATE_BEFORE ? WEIR_DELETE : kinds[row];
    }
    weir_batch_unref(batch);
    return copy;
}

static void take_changes(struct repair *self, struct weir_batch *batch)
{
    struct weir_rowkeys keys;
    weir_rowkeys_make(batch, self->keys.columns, self->keys.count, self->arena, &keys);
    uint16_t firsts[WEIR_BATCH_ROWS_MAX];
    uint32_t nfirsts = weir_noted_keys_add(&self->noted, &keys, firsts);
    if (nfirsts > 0) {
        write_notes(self, batch, &keys, firsts, nfirsts);
    }
    struct held held = {drop_old_rows(batch, &keys), weir_undo_log_mark(self->log), weir_batch_bytes(batch)};
    held.batch = self->owed.marks_undos ? to_deletes_take(held.batch) : held.batch;
    self->held = weir_vec_grow(self->held, &self->held_cap, sizeof(*self->held), self->nheld + 1);
    self->held[self->nheld++] = held;
    self->held_bytes += held.bytes;
    self->had_input = true;
    weir_arena_reset(self->arena);
}

static void emit_durable(struct repair *self)
{
    size_t count = 0;
    for (; count < self->nheld && self->held[count].mark <= weir_undo_log_durable(self->log); count++) {
        self->held_bytes -= self->held[count].bytes;
        weir_op_emit(&self->op, self->held[count].batch);
    }
    if (count > 0) {
        self->nheld -= count;
        memmove(self->held, self->held + count, self->nheld * sizeof(*self->held));
    }
}

/* --- hooks ------------------------------------------------------------------------------------- */

static void pass_barrier(struct repair *self)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    if (weir_owed_rows_any(&self->owed) && conn->told_news != NULL && weir_job_may_verify(conn->graph)) { /* VERIFY-2 */
        weir_news_add_report(conn->told_news, (struct weir_sink_report){.vertex = conn->vertex, .holds_rows = true});
    }
    weir_buf_put_u8(self->snapshot, STATE_VERSION);
    weir_buf_put_u64(self->snapshot, self->log_id);
    weir_owed_rows_save(&self->owed, self->snapshot);
    self->snapshot = NULL;
    weir_noted_keys_clear(&self->noted);
    weir_undo_log_set_barrier(self->log, self->checkpoint);
}

/* (REPAIR-4) A barrier may be faster than its checkpoint's order, which says whether the job stops. AGAIN: the order, or the
 * checkpoint's abort, wakes the task. */
static enum weir_rc pay_before_stop(struct repair *self, struct weir_error *err)
{
    const struct weir_op_ctx *ctx = self->op.ctx;
    bool is_unheard = ctx->watch != NULL && self->checkpoint > ctx->watch->newest && self->checkpoint > ctx->watch->decided;
    if (is_unheard && weir_owed_rows_any(&self->owed)) {
        return WEIR_AGAIN;
    }
    self->pays = ctx->halts_behind != NULL && *ctx->halts_behind == self->checkpoint;
    return pay(self, err);
}

static enum weir_rc repair_resume(struct weir_op *op, struct weir_error *err)
{
    struct repair *self = (struct repair *)op;
    enum weir_rc rc = recover(self, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (self->arrived != NULL) {
        take_changes(self, self->arrived);
        self->arrived = NULL;
    }
    op->ctx->wants_ticks = weir_owed_rows_any(&self->owed);
    if (weir_undo_log_pump(self->log, err) != WEIR_OK) {
        return err->rc;
    }
    emit_durable(self);
    if (self->nheld > 0 && (self->empties || self->held_bytes >= HELD_BYTES_MAX)) {
        return WEIR_AGAIN;
    }
    self->empties = false;
    if (self->snapshot != NULL && (rc = pay_before_stop(self, err)) == WEIR_OK) {
        pass_barrier(self);
    }
    return rc;
}

static enum weir_rc repair_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    (void)input;
    weir_checksum_keeper_note_input(op->ctx->checksums, op->spec, batch);
    ((struct repair *)op)->arrived = batch;
    return repair_resume(op, err);
}

/* It precedes each of the next three hooks, so these find the notes read and nothing held. */
static enum weir_rc repair_flush(struct weir_op *op, struct weir_error *err)
{
    ((struct repair *)op)->empties = true;
    return repair_resume(op, err);
}

static enum weir_rc repair_tick(struct weir_op *op, int64_t now_ms, struct weir_error *err)
{
    struct repair *self = (struct repair *)op;
    if (self->had_input || self->first_tick_ms == 0) {
        self->last_input_ms = now_ms;
        self->first_tick_ms = self->first_tick_ms == 0 ? now_ms : self->first_tick_ms;
    }
    self->had_input = false;
    self->pays = now_ms - self->last_input_ms >= QUIET_MS || now_ms - self->first_tick_ms >= REPLAY_MS;
    return repair_resume(op, err);
}

static enum weir_rc repair_end_input(struct weir_op *op, struct weir_error *err)
{
    ((struct repair *)op)->pays = true;
    return repair_resume(op, err);
}

static enum weir_rc repair_snapshot(struct weir_op *op, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err)
{
    struct repair *self = (struct repair *)op;
    weir_assert(self->recovery == RECOVERED && self->nheld == 0);
    self->snapshot = out;
    self->checkpoint = checkpoint;
    return repair_resume(op, err);
}

/* *out_fits is false if the state is of a table with other columns or keys. */
static enum weir_rc take_state(struct repair *self, struct weir_slice state, bool *out_fits, struct weir_error *err)
{
    struct weir_reader reader = weir_reader(state);
    uint8_t version = weir_read_u8(&reader);
    *out_fits = weir_read_u64(&reader) == self->log_id;
    if (reader.failed || version != STATE_VERSION) {
        return weir_error_set(err, reader.failed ? WEIR_CORRUPT : WEIR_UNSUPPORTED, "%s: its state is damaged, or of a newer release",
                              self->op.spec->uid);
    }
    if (*out_fits) {
        weir_buf_put_slice(&self->restored, reader.rest);
    }
    return WEIR_OK;
}

static enum weir_rc repair_restore(struct weir_op *op, uint64_t checkpoint, struct weir_slice state, struct weir_error *err)
{
    struct repair *self = (struct repair *)op;
    weir_undo_log_set_barrier(self->log, checkpoint);
    bool fits;
    enum weir_rc rc = take_state(self, state, &fits, err);
    return rc != WEIR_OK || fits ? rc : weir_error_set(err, WEIR_CORRUPT, "%s: its state is that of another table", op->spec->uid);
}

void weir_repair_op_follow(struct weir_op *op, const struct weir_job_start *start)
{
    struct repair *self = (struct repair *)op;
    for (uint32_t i = 0; i < start->nleftovers; i++) {
        if (start->leftovers[i].job_id != NULL && start->leftovers[i].log_id == self->log_id) {
            weir_undo_log_inherit(self->log, start->leftovers[i].job_id, 0);
        }
    }
    weir_undo_log_make_first_floor(self->log);
}

enum weir_rc weir_repair_op_inherit(struct weir_op *op, struct weir_slice state, const char *job_id, uint64_t checkpoint,
                                    struct weir_error *err)
{
    struct repair *self = (struct repair *)op;
    bool fits;
    enum weir_rc rc = take_state(self, state, &fits, err);
    if (rc == WEIR_OK && fits && job_id != NULL) {
        weir_undo_log_inherit(self->log, job_id, checkpoint);
    } else if (rc == WEIR_OK && !fits && (job_id != NULL || state.len > STATE_HEAD_BYTES)) {
        warn_of_leftovers(self, "the table now has other columns or keys, or pipeline.max-parallelism has changed");
    }
    return rc;
}

static void repair_hold_input(struct weir_op *op, struct weir_op_backlog *hold)
{
    hold->fill = weir_undo_log_holds_input(((struct repair *)op)->log, &hold->wait_ms) ? WEIR_BACKLOG_FULL : WEIR_BACKLOG_EMPTY;
}

static bool repair_stalled(const struct weir_op *op, int64_t *out_wait_ms, struct weir_error *out_why)
{
    if (!weir_undo_log_stalled(((const struct repair *)op)->log, out_why)) {
        return false;
    }
    *out_wait_ms = WEIR_UNDO_RETRY_MS;
    return true;
}

const struct weir_op_vtable weir_repair_op = {
    .name = "repair",
    .op_bytes = sizeof(struct repair),
    .open = repair_open,
    .close = repair_close,
    .process = repair_process,
    .tick = repair_tick,
    .flush = repair_flush,
    .end_input = repair_end_input,
    .snapshot = repair_snapshot,
    .restore = repair_restore,
    .resume = repair_resume,
    .hold_input = repair_hold_input,
    .stalled = repair_stalled,
};
