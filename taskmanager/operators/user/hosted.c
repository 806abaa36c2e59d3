/*
 * HOSTED and HOSTED_HEAD (common/plan/spec_hosted.h). Each event of the task becomes a *command* for the
 * host. While the host works on it, it sends output with MORE and reads state with READ.
 *
 * The operator has a backlog (OP-6), which is open while the chain's own source runs. So the end of the
 * task's input waits for that source, and the chain decides the output's watermark. Between events, the
 * host asks for a POLL when its source has rows, a timer is due, or an asynchronous call has completed.
 */
#include "taskmanager/operators/user/hosted.h"

#include "common/base/assert.h"
#include "common/base/level.h"
#include "common/data/batch_slice.h"
#include "common/expr/callee.h"
#include "common/plan/ckpt_news.h"
#include "common/plan/hosted_vertex.h"
#include "common/plan/spec_stream.h"
#include "taskmanager/io/client/chain_reports.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/client/health_board.h"
#include "taskmanager/io/opening.h"
#include "taskmanager/io/std_writer.h"
#include "taskmanager/operators/source.h"
#include "taskmanager/operators/user/flink_files.h"
#include "taskmanager/operators/user/hosted_post.h"
#include "taskmanager/operators/user/hosted_progress.h"
#include "taskmanager/operators/user/hosted_store.h"
#include "taskmanager/operators/user/hosted_topology.h"

/* The numbers are on the wire. */
enum command {
    COMMAND_NONE = 0,
    COMMAND_START = 1,
    COMMAND_SPLITS = 2,
    COMMAND_ROWS = 3,
    COMMAND_POLL = 4,
    COMMAND_SNAPSHOT = 5,
    COMMAND_NOTIFY = 6,
    COMMAND_END = 7,
    COMMAND_FINISH = 8,
    COMMAND_STOP = 9,
};

enum { WARNING_READER_OF_QUERY = 2 };

struct hosted {
    struct weir_op op;
    const struct weir_hosted_spec *spec;
    struct weir_hosted_store store;
    struct weir_flink_files files;
    struct weir_std_writer printed;
    struct weir_op_backlog backlog;
    struct weir_opening opening; /* pending until the host has restored and opened the operators */
    struct weir_hosted_progress progress;
    uint32_t targets[WEIR_HOSTED_PORTS_MAX]; /* for each routed port, the parallelism of its consumer; else 0 */
    struct weir_callee *callee;
    struct weir_post_box *box; /* NULL until the host sends or awaits events */
    uint64_t abort_told;
    bool is_started;
    uint32_t splits_told;
    bool completeness_told;
    bool wants_poll;
    enum weir_hosted_stop stop;
    uint64_t id_offset; /* 0 unless the task starts from a savepoint */

    /* The event that the operator is working on. */
    enum command wanted;
    uint64_t checkpoint;
    uint32_t input;
    struct weir_batch *batch; /* the chain keeps it until the event is finished */
    uint32_t rows_done;

    /* The request that is open, which is START or SPLITS if the event needs that first. */
    enum command open;
    struct weir_batch *piece;
    struct weir_buf message;
    const struct weir_user_answer *answer;
};

static const struct weir_vertex *own_vertex(const struct hosted *self)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    return &conn->graph->vertices[conn->vertex];
}

static uint32_t own_position(const struct hosted *self)
{
    uint32_t position = 0;
    while (position < own_vertex(self)->nops && own_vertex(self)->ops[position] != self->op.spec) {
        position++;
    }
    return position;
}

static enum weir_rc hosted_open(struct weir_op *op, const struct weir_opspec *spec, struct weir_error *err)
{
    (void)err;
    struct hosted *self = (struct hosted *)op;
    self->spec = weir_hosted_of(spec);
    self->backlog = (struct weir_op_backlog){.fill = WEIR_BACKLOG_OPEN, .watermark_ms = WEIR_WATERMARK_MIN, .wait_ms = -1};
    self->wants_poll = true;
    self->opening = weir_opening_begin(op->ctx->conn.unopened);
    self->progress.watermark_ms = WEIR_WATERMARK_MIN;
    op->ctx->backlog = &self->backlog;
    weir_hosted_store_init(&self->store, op->ctx);
    weir_std_writer_init(&self->printed, &op->ctx->conn, stdout);
    return WEIR_OK;
}

static void hosted_close(struct weir_op *op)
{
    struct hosted *self = (struct hosted *)op;
    weir_opening_end(&self->opening); /* an operator that only reads a savepoint never starts */
    weir_callee_close(self->callee);
    weir_post_close(self->box);
    weir_batch_unref(self->piece);
    weir_buf_fini(&self->message);
    weir_buf_fini(&self->progress.metrics);
    weir_std_writer_fini(&self->printed);
    weir_hosted_store_fini(&self->store);
    weir_flink_files_fini(&self->files);
}

const struct weir_hosted_progress *weir_hosted_progress_of(const struct weir_op *op)
{
    return &((const struct hosted *)op)->progress;
}

void weir_hosted_set_stop(struct weir_op *op, enum weir_hosted_stop stop)
{
    ((struct hosted *)op)->stop = stop;
}

void weir_hosted_set_id_offset(struct weir_op *op, uint64_t offset)
{
    ((struct hosted *)op)->id_offset = offset;
}

void weir_hosted_add_foreign_part(struct weir_op *op, const struct weir_op_part *part, struct weir_slice state)
{
    weir_hosted_store_add_foreign(&((struct hosted *)op)->store, part, state);
}

/* --- spare subtasks --- */

/* At each barrier after its end, a source's first subtask leaves a note for the others. */
static void announce_end(const struct hosted *self)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    bool has_ended = self->spec->source != WEIR_HOSTED_NO_SOURCE && self->backlog.fill == WEIR_BACKLOG_EMPTY;
    if (has_ended && conn->subtask == 0 && conn->parallelism > 1 && conn->told_news != NULL) {
        weir_news_add_note(conn->told_news, (struct weir_source_note){.vertex = conn->vertex, .data = weir_slice_str("ended")});
    }
}

/* A source's spare subtask runs until it gets that note, because a global committer needs each checkpoint
 * from all subtasks. No note comes without checkpoints. Nor does one come from a TaskManager before
 * 0.15.0, which must not keep a bounded job from ending. */
static bool must_finish_spare(const struct hosted *self)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    bool waits = conn->settings->checkpoint_interval_ms > 0 && conn->news != NULL &&
                 (conn->level >= WEIR_LEVEL_0_15 || self->spec->source == WEIR_HOSTED_UNBOUNDED_SOURCE);
    return self->progress.is_spare && self->backlog.fill == WEIR_BACKLOG_OPEN &&
           (!waits || weir_news_note(conn->news, conn->vertex, 0) != NULL);
}

/* --- commands --- */

static void put_edges(struct hosted *self, struct weir_buf *out)
{
    const struct weir_jobgraph *graph = self->op.ctx->conn.graph;
    const struct weir_vertex *vertex = own_vertex(self);
    uint32_t ninputs = self->op.spec->tag == WEIR_OP_HOSTED ? vertex->ninputs : 0;
    weir_buf_put_u32(out, ninputs);
    for (uint32_t i = 0; i < ninputs; i++) {
        weir_buf_put_u32(out, graph->vertices[graph->edges[vertex->inputs[i]].from].parallelism);
    }
    uint32_t nports = 0;
    for (uint32_t i = 0; i < vertex->noutputs; i++) {
        const struct weir_edge *edge = &graph->edges[vertex->outputs[i]];
        if (edge->exchange == WEIR_EXCHANGE_ROUTED) {
            self->targets[edge->port] = graph->vertices[edge->to].parallelism;
            nports = edge->port >= nports ? edge->port + 1 : nports;
        }
    }
    weir_buf_put_u32(out, nports);
    weir_buf_put(out, self->targets, nports * sizeof(self->targets[0]));
}

static void put_start(struct hosted *self, struct weir_buf *out)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    weir_buf_put_bytes(out, weir_slice_str(self->op.spec->uid));
    weir_buf_put_bytes(out, weir_slice_str(conn->job_id));
    weir_buf_put_u32(out, conn->attempt);
    weir_buf_put_u32(out, self->op.ctx->max_parallelism);
    weir_buf_put_u8(out, conn->settings->checkpoint_interval_ms > 0);
    weir_buf_put_u8(out, conn->drain_only);
    put_edges(self, out);
    weir_buf_put_u32(out, conn->level);
    weir_buf_put_u8(out, weir_hosted_has_coordinators(conn->graph));
    weir_buf_put_u8(out, conn->graph->bounded);
    weir_hosted_topology_put(conn->graph, out);
    weir_buf_put_u64(out, self->id_offset);
    weir_hosted_store_take_parts(&self->store, out);
}

/* NULL unless the chain reads a native source. */
static const struct weir_source_op *native_source(const struct hosted *self)
{
    const struct weir_op_ctx *ctx = self->op.ctx;
    bool reads_source = self->op.spec->tag == WEIR_OP_HOSTED_HEAD && self->spec->source == WEIR_HOSTED_NO_SOURCE;
    return reads_source && ctx->source != NULL && !ctx->conn.drain_only ? *ctx->source : NULL;
}

static bool has_new_splits(const struct hosted *self)
{
    const struct weir_source_op *source = native_source(self);
    return source != NULL &&
           (weir_source_op_split_count(source) > self->splits_told || weir_source_op_knows_all_splits(source) != self->completeness_told);
}

static void put_splits(struct hosted *self, struct weir_buf *out)
{
    const struct weir_source_op *source = native_source(self);
    self->completeness_told = weir_source_op_knows_all_splits(source);
    weir_buf_put_u8(out, self->completeness_told);
    weir_buf_put_u32(out, weir_source_op_split_count(source) - self->splits_told);
    while (self->splits_told < weir_source_op_split_count(source)) {
        weir_buf_put_bytes(out, weir_source_op_split_id(source, self->splits_told++));
    }
}

/* The host stops by itself when its time is up, so too many rows only cost sending the rest again. On busy cores,
 * waiting for the CPU makes rows look slow, and smaller commands would make the cores busier still. */
static uint32_t rows_to_send(const struct hosted *self)
{
    enum { ROWS_MIN = 256 };
    uint32_t left = weir_batch_rows(self->batch) - self->rows_done;
    uint32_t fitting = weir_callee_rows_next(self->callee, WEIR_USER_COMMAND, left);
    uint32_t least = left < ROWS_MIN ? left : ROWS_MIN;
    return fitting > least ? fitting : least;
}

static bool has_events(const struct hosted *self)
{
    return self->box != NULL && weir_post_has_news(self->box);
}

static uint64_t newest_abort(const struct hosted *self)
{
    return self->op.ctx->aborted != NULL ? *self->op.ctx->aborted : 0;
}

static void put_poll(struct hosted *self, struct weir_buf *out)
{
    self->abort_told = newest_abort(self);
    weir_buf_put_u8(out, must_finish_spare(self));
    weir_buf_put_u8(out, has_events(self));
    weir_buf_put_u64(out, self->abort_told);
}

static void warn_not_closed(void *ctx, const struct weir_error *why)
{
    const struct hosted *self = ctx;
    char *text =
        weir_strfmt("rows that the program's sinks had buffered may be missing, since a cancelled task did not close: %s", why->text);
    weir_task_warn(&self->op.ctx->conn, WEIR_WARN_PROGRAM_NOT_CLOSED, NULL, text);
    weir_free(text);
}

static enum weir_rc send_command(struct hosted *self, struct weir_error *err)
{
    if (self->callee == NULL && weir_hosts_open(self->op.ctx->conn.hosts, self->spec->call, &self->callee, err) != WEIR_OK) {
        return err->rc;
    }
    self->callee->on_not_closed = warn_not_closed;
    self->callee->ctx = self;
    self->open = !self->is_started ? COMMAND_START : has_new_splits(self) ? COMMAND_SPLITS : self->wanted;
    self->is_started = true;
    struct weir_user_request request = {.frame = WEIR_USER_COMMAND};
    weir_buf_clear(&self->message);
    weir_buf_put_u8(&self->message, (uint8_t)self->open);
    if (self->open == COMMAND_START) {
        put_start(self, &self->message);
    } else if (self->open == COMMAND_SPLITS) {
        put_splits(self, &self->message);
    } else if (self->open == COMMAND_SNAPSHOT || self->open == COMMAND_NOTIFY || self->open == COMMAND_STOP) {
        weir_buf_put_u64(&self->message, self->checkpoint);
    } else if (self->open == COMMAND_POLL) {
        put_poll(self, &self->message);
    } else if (self->open == COMMAND_ROWS) {
        weir_buf_put_u32(&self->message, self->input);
        uint32_t count = rows_to_send(self);
        self->piece = weir_batch_slice(self->batch, self->rows_done, count);
        request.rows = (struct weir_user_rows){
            .cols = self->piece->cols, .ncols = self->piece->ncols, .sel = weir_batch_sel(self->piece), .count = count};
    }
    request.message = weir_buf_slice(&self->message);
    return weir_callee_call(self->callee, &request, &self->answer, err);
}

/* --- answers --- */

static enum weir_rc emit_output(struct hosted *self, struct weir_error *err)
{
    const struct weir_user_rows *output = &self->answer->output;
    if (output->count == 0 || self->op.ctx->conn.drain_only || self->stop == WEIR_HOSTED_CLOSES) {
        return WEIR_OK;
    }
    for (uint32_t i = 0; i < WEIR_HOSTED_FIXED_COLUMNS; i++) {
        if (output->cols[i].validity != NULL) {
            return weir_error_set(err, WEIR_CORRUPT, "a row's %s is NULL", weir_hosted_fields[i].name);
        }
    }
    const uint32_t *ports = WEIR_COLUMN_VALUES(&output->cols[WEIR_HOSTED_PORT], const uint32_t);
    const int32_t *targets = WEIR_COLUMN_VALUES(&output->cols[WEIR_HOSTED_TARGET], const int32_t);
    for (uint32_t row = 0; row < output->count; row++) {
        if (ports[row] >= WEIR_HOSTED_PORTS_MAX ||
            (targets[row] != WEIR_HOSTED_ALL_TARGETS && (uint32_t)targets[row] >= self->targets[ports[row]])) {
            return weir_error_set(err, WEIR_CORRUPT, "a row's port or target does not exist");
        }
    }
    struct weir_column *cols = weir_calloc(output->ncols, sizeof(*cols));
    for (uint32_t i = 0; i < output->ncols; i++) {
        cols[i] = weir_column_ref(&output->cols[i]);
    }
    weir_op_emit(&self->op, weir_batch_make_take(self->op.spec->output, cols, output->count, NULL, 0, NULL, self->op.ctx->conn.mem));
    weir_free(cols);
    return WEIR_OK;
}

/* An attempt that only drains has processed no record, so its accumulators would be wrong. */
static void keep_report(const struct hosted *self, struct weir_slice bytes)
{
    const struct weir_conn_ctx *conn = &self->op.ctx->conn;
    if (conn->health != NULL && !conn->drain_only) {
        const struct weir_reporting_task key = {conn->job_id, conn->attempt, conn->vertex, conn->subtask};
        weir_chain_reports_put(weir_health_board_chain_reports(conn->health), key, own_position(self), bytes);
    }
}

/* Other chains get their watermarks as rows (HOSTED-3). The engine's own would only keep their gates from
 * merging small batches (GATE-13), and each batch costs a round trip to the host. */
static bool feeds_only_chains(const struct hosted *self)
{
    const struct weir_vertex *vertex = own_vertex(self);
    for (uint32_t i = 0; i < vertex->noutputs; i++) {
        if (self->op.ctx->conn.graph->edges[vertex->outputs[i]].exchange != WEIR_EXCHANGE_ROUTED) {
            return false;
        }
    }
    return vertex->ops[vertex->nops - 1] == self->op.spec;
}

static bool has_query_in_event_time(const struct weir_jobgraph *graph)
{
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            const struct weir_opspec *op = vertex->ops[i];
            if (op->tag == WEIR_OP_FROM_STREAM && ((const struct weir_from_stream_spec *)op->u.own)->has_event_time) {
                return true;
            }
        }
    }
    return false;
}

static void take_warnings(const struct hosted *self, struct weir_reader *in)
{
    /* By Engine.Warning.Kind. */
    static const enum weir_warning_code codes[] = {WEIR_WARN_STATE_RENAMED,        WEIR_WARN_IDLE_READER_ASSIGNED,
                                                   WEIR_WARN_IDLE_READER_ASSIGNED, WEIR_WARN_CLASS_UNRECORDED,
                                                   WEIR_WARN_SERVER_SETTING,       WEIR_WARN_WRITE_IN_DOUBT};
    for (uint32_t left = weir_read_u32(in); left > 0 && !in->failed; left--) {
        uint8_t kind = weir_read_u8(in);
        struct weir_slice bytes = weir_read_bytes(in);
        if (bytes.len > 0 && kind < sizeof(codes) / sizeof(codes[0]) &&
            (kind != WARNING_READER_OF_QUERY || has_query_in_event_time(self->op.ctx->conn.graph))) {
            char *text = weir_strndup(bytes.data, bytes.len);
            weir_task_warn(&self->op.ctx->conn, codes[kind], NULL, text);
            weir_free(text);
        }
    }
}

static void take_status(struct hosted *self, struct weir_reader *in)
{
    int64_t watermark_ms = weir_read_i64(in);
    if (watermark_ms > self->backlog.watermark_ms) {
        self->backlog.watermark_ms = watermark_ms;
        self->backlog.has_watermark = watermark_ms == WEIR_WATERMARK_MAX || !feeds_only_chains(self);
    }
    self->wants_poll = weir_read_u8(in) != 0;
    self->backlog.fill = weir_read_u8(in) != 0 ? WEIR_BACKLOG_OPEN : WEIR_BACKLOG_EMPTY;
    self->progress.is_spare = weir_read_u8(in) != 0;
    *self->op.ctx->late_dropped += weir_read_u32(in);
    self->progress.watermark_ms = self->progress.is_spare ? WEIR_WATERMARK_MAX : self->backlog.watermark_ms; /* it holds none back */
    weir_hosted_progress_read(&self->progress, native_source(self), in);
    take_warnings(self, in);
    weir_opening_end(&self->opening);
    if (self->open == COMMAND_SNAPSHOT) {
        weir_buf_clear(&self->store.part);
        weir_buf_put_slice(&self->store.part, weir_read_bytes(in));
        announce_end(self);
    }
    if (self->open == COMMAND_START || self->open == COMMAND_SNAPSHOT || self->open == COMMAND_FINISH) {
        keep_report(self, weir_read_bytes(in));
    }
}

static void end_request(struct hosted *self)
{
    self->rows_done += self->answer->done;
    if (self->open == self->wanted && (self->open != COMMAND_ROWS || self->rows_done == weir_batch_rows(self->batch))) {
        self->wanted = COMMAND_NONE;
    }
    weir_hosted_store_end_scan(&self->store);
    weir_batch_unref(self->piece);
    self->piece = NULL;
    self->answer = NULL;
}

static bool asks_for_post(const struct weir_user_answer *answer)
{
    return answer != NULL && answer->frame == WEIR_USER_READ && answer->message.len > 0 && answer->message.data[0] == WEIR_HOSTED_READ_POST;
}

static enum weir_rc answer_read(struct hosted *self, struct weir_reader *in, struct weir_error *err)
{
    if (!asks_for_post(self->answer)) {
        return weir_hosted_store_read(&self->store, in, &self->message, err);
    }
    enum weir_rc rc = weir_hosted_post_exchange(&self->op.ctx->conn, own_position(self), &self->box, in, &self->message, err);
    weir_buf_put_u64(&self->message, newest_abort(self));
    return rc;
}

static enum weir_rc take_answer(struct hosted *self, struct weir_error *err)
{
    struct weir_reader in = weir_reader(self->answer->message);
    weir_buf_clear(&self->message);
    if (self->answer->frame == WEIR_USER_READ && weir_flink_files_are_asked_for(in.rest)) {
        return weir_flink_files_begin_read(&self->files, &self->op.ctx->conn, in.rest, &self->message, err);
    }
    if (self->answer->frame == WEIR_USER_READ) {
        return answer_read(self, &in, err);
    }
    weir_buf_put_slice(&self->printed.out.fill, weir_read_bytes(&in));
    weir_std_writer_submit(&self->printed);
    if (weir_hosted_store_edit(&self->store, &in, err) != WEIR_OK) {
        return err->rc;
    }
    if (self->answer->frame == WEIR_USER_DONE) {
        take_status(self, &in);
    }
    if (in.failed || in.rest.len > 0) {
        return weir_error_set(err, WEIR_CORRUPT, "its length does not fit its content");
    }
    if (emit_output(self, err) != WEIR_OK) {
        return err->rc;
    }
    if (self->answer->frame == WEIR_USER_DONE) {
        end_request(self);
    }
    return WEIR_OK;
}

/* Exchanges one pair of frames with the host. The output has room for one batch. */
static enum weir_rc exchange(struct hosted *self, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    if (self->answer == NULL) {
        rc = send_command(self, err);
    } else {
        const struct weir_user_request reply = {.frame = WEIR_USER_REPLY, .message = weir_buf_slice(&self->message)};
        rc = weir_callee_call(self->callee, &reply, &self->answer, err);
    }
    if (rc != WEIR_OK) {
        return rc;
    }
    rc = take_answer(self, err);
    if (rc == WEIR_CORRUPT) {
        err->rc = WEIR_EXTERNAL;
        return weir_error_prefix(err, "the host of %s has sent an invalid response", self->spec->call->def.name);
    }
    return rc;
}

static enum weir_rc hosted_resume(struct weir_op *op, struct weir_error *err)
{
    struct hosted *self = (struct hosted *)op;
    while (self->wanted != COMMAND_NONE) {
        if (weir_states_lack_room(op->ctx->states)) {
            weir_states_rest(op->ctx->states);
            return WEIR_AGAIN;
        }
        enum weir_rc rc = weir_std_writer_check_room(&self->printed, err);
        if (rc == WEIR_OK) {
            rc = weir_flink_files_check(&self->files, err);
        }
        if (rc != WEIR_OK) {
            return rc;
        }
        if (!op->ctx->output_ready(op->ctx->emit_ctx)) {
            return WEIR_AGAIN;
        }
        if (exchange(self, err) != WEIR_OK) {
            return err->rc;
        }
        if (self->open == COMMAND_SNAPSHOT && asks_for_post(self->answer)) { /* the host waits, and the task must hear of an abort */
            op->ctx->conn.wake(op->ctx->conn.wake_ctx);
            return WEIR_AGAIN;
        }
    }
    bool must_be_printed = self->open == COMMAND_SNAPSHOT || self->open == COMMAND_FINISH;
    return must_be_printed ? weir_std_writer_flush(&self->printed, err) : WEIR_OK;
}

/* --- events --- */

static enum weir_rc begin_event(struct weir_op *op, enum command command, uint64_t checkpoint, struct weir_error *err)
{
    struct hosted *self = (struct hosted *)op;
    weir_assert(self->wanted == COMMAND_NONE && self->answer == NULL);
    self->wanted = command;
    self->checkpoint = checkpoint;
    return hosted_resume(op, err);
}

static enum weir_rc hosted_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    struct hosted *self = (struct hosted *)op;
    self->input = input;
    self->batch = batch;
    self->rows_done = 0;
    return begin_event(op, COMMAND_ROWS, 0, err);
}

static enum weir_rc hosted_poll(struct weir_op *op, bool *out_any, struct weir_error *err)
{
    struct hosted *self = (struct hosted *)op;
    if (!op->ctx->output_ready(op->ctx->emit_ctx)) {
        return WEIR_OK;
    }
    const struct weir_user_answer *wake_up = NULL;
    bool is_due =
        self->wants_poll || has_new_splits(self) || must_finish_spare(self) || has_events(self) || newest_abort(self) > self->abort_told;
    enum weir_rc rc = is_due ? WEIR_OK : weir_callee_poll(self->callee, &wake_up, err);
    if (rc != WEIR_OK) {
        return rc == WEIR_AGAIN ? WEIR_OK : rc;
    }
    *out_any = true;
    return begin_event(op, COMMAND_POLL, 0, err);
}

/* The host's cache is written back before the engine takes the snapshot of the states. */
static enum weir_rc hosted_flush(struct weir_op *op, struct weir_error *err)
{
    return op->ctx->barrier_is_next ? begin_event(op, COMMAND_SNAPSHOT, op->ctx->next_checkpoint, err) : WEIR_OK;
}

static enum weir_rc hosted_end_input(struct weir_op *op, struct weir_error *err)
{
    return begin_event(op, COMMAND_END, 0, err);
}

static enum weir_rc hosted_notify(struct weir_op *op, uint64_t checkpoint, struct weir_error *err)
{
    const struct hosted *self = (struct hosted *)op;
    if (self->stop != WEIR_HOSTED_RUNS) {
        return begin_event(op, self->stop == WEIR_HOSTED_STOPS ? COMMAND_STOP : COMMAND_FINISH, checkpoint, err);
    }
    /* NOTIFY would let timers and a SourceFunction emit rows after the barrier at which the task has halted.
     * STOP, a restore or a later checkpoint takes its place. */
    bool is_halted =
        op->ctx->halts_behind != NULL && *op->ctx->halts_behind == checkpoint && self->backlog.watermark_ms != WEIR_WATERMARK_MAX;
    return is_halted ? WEIR_OK : begin_event(op, COMMAND_NOTIFY, checkpoint, err);
}

static enum weir_rc hosted_drain(struct weir_op *op, struct weir_error *err)
{
    bool has_work = !op->ctx->conn.drain_only || ((struct hosted *)op)->spec->commits;
    return has_work ? begin_event(op, COMMAND_FINISH, 0, err) : WEIR_OK;
}

#define HOSTED_HOOKS \
    .op_bytes = sizeof(struct hosted), .open = hosted_open, .close = hosted_close, .process = hosted_process, .poll = hosted_poll, \
    .flush = hosted_flush, .end_input = hosted_end_input, .notify = hosted_notify, .drain = hosted_drain, .resume = hosted_resume

const struct weir_op_vtable weir_hosted_op = {.name = "hosted", HOSTED_HOOKS};
const struct weir_op_vtable weir_hosted_head_op = {.name = "hosted_head", HOSTED_HOOKS};
