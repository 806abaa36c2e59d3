/*
 * The sinks "kafka" and "upsert-kafka": rows become records (kafka_encode), and go
 *
 * [KAFKASINK-1] none, at-least-once: to the producer at once (kafka_produce); a checkpoint waits
 *     until all that came before it is delivered, and has no state. With at-least-once an overdue
 *     checkpoint stores the undelivered rows instead (owing_sink.h), as long as the brokers deliver.
 * [KAFKASINK-2] exactly-once: into a sink log (sink_log), which a transactional producer
 *     (kafka_txn) drains once the checkpoint is committed.
 * [KAFKASINK-3] write takes a batch whole: records that find no room wait encoded in the encoder,
 *     and no further batch is taken before they are out.
 * [KAFKASINK-4] The first row waits for what the brokers say about the topic (kafka_survey).
 *     Batches are sized to fit it. With exactly-once, a record that Kafka would refuse fails the
 *     task before it enters the log: once a checkpoint has committed it, it can be neither written
 *     nor left out.
 * [KAFKASINK-5] A topic that is missing ends the first attempt's job. A later attempt only fails,
 *     since the topic was there before and may come back.
 */

#include "common/base/config.h"
#include "common/catalog/connector_desc.h"
#include "taskmanager/connectors/kafka/kafka.h"
#include "taskmanager/connectors/kafka/kafka_drain_watch.h"
#include "taskmanager/connectors/kafka/kafka_encode.h"
#include "taskmanager/connectors/kafka/kafka_look.h"
#include "taskmanager/connectors/kafka/kafka_produce.h"
#include "taskmanager/connectors/kafka/kafka_survey.h"
#include "taskmanager/connectors/kafka/kafka_txn.h"
#include "taskmanager/connectors/kafka/kafka_unwritten.h"
#include "taskmanager/io/client/owing_sink.h"
#include "taskmanager/io/exactly_once/sink_log.h"

#include <inttypes.h>

/* Brokers that have reported nothing for so long count as away. Each report wakes a task that waits. */
enum { DELIVERING_MS = 200 };

struct kafka_sink {
    struct weir_sink base;
    struct weir_sink_vtable vtable;
    const struct weir_conn_ctx *ctx;
    struct weir_kafka_encoder *encoder;
    struct weir_kafka_produce *produce; /* KAFKASINK-1, else NULL */
    struct weir_sink_log *log;         /* KAFKASINK-2, else NULL */
    struct weir_kafka_drain_watch *watch; /* of that log */
    struct weir_client *look;          /* NULL once the brokers have answered */
    size_t charged_bytes;

    /* KAFKASINK-1 */
    uint64_t records_made;
    bool keeps_rows;
    struct weir_kafka_unwritten unwritten;

    /* KAFKASINK-3: records[0..count) of the encoder's, those before `taken` are out. */
    const struct weir_kafka_record *records;
    uint32_t count, taken;
    struct weir_buf log_bytes; /* KAFKASINK-2: the same, encoded for the log; not empty: not appended yet */
    uint32_t log_ends[WEIR_BATCH_ROWS_MAX];

    /* KAFKASINK-4 */
    struct weir_kafka_survey *survey;
    struct weir_kafka_facts facts;
    bool may_lose; /* the guarantee is none */
    bool surveyed; /* the wait for the first answer is over */
};

/* --- KAFKASINK-4 ---------------------------------------------------------------------------------------------------------------- */

/* False for a sink that writes even if the brokers tell nothing, and loses what they do not take. */
static bool needs_answer(const struct kafka_sink *sink)
{
    return !sink->may_lose || weir__kafka_encoder_needs_partitions(sink->encoder);
}

/* Brings sink->facts up to date. OK: rows can be encoded. AGAIN. */
static enum weir_rc learn_topic(struct kafka_sink *sink, struct weir_error *err)
{
    enum weir_rc rc = weir__kafka_survey_poll(sink->survey, &sink->facts, err);
    if (rc == WEIR_NOT_FOUND && sink->ctx->attempt > 1 && !sink->ctx->drain_only) { /* KAFKASINK-5 */
        rc = err->rc = WEIR_UNKNOWN;
    }
    if (rc == WEIR_AGAIN || (rc != WEIR_OK && needs_answer(sink))) {
        return rc;
    }
    if (!sink->surveyed && rc == WEIR_OK) { /* only once: a subtask's rows stay in one partition with "fixed" */
        weir__kafka_encoder_set_partitions(sink->encoder, sink->facts.partitions);
    }
    sink->surveyed = true;
    return WEIR_OK;
}

/* OK: the output is ready for the records of another batch. AGAIN. */
static enum weir_rc ready(struct kafka_sink *sink, struct weir_error *err)
{
    enum weir_rc rc = learn_topic(sink, err);
    if (rc == WEIR_OK) {
        rc = weir__kafka_encoder_register(sink->encoder, err);
    }
    if (rc != WEIR_OK || sink->produce == NULL) {
        return rc;
    }
    uint64_t batch_bytes = weir__kafka_fit_batch_bytes(&sink->facts.client, &sink->facts.topic);
    return weir__kafka_produce_resize(sink->produce, batch_bytes, err);
}

static enum weir_rc check_fit(const struct kafka_sink *sink, struct weir_error *err)
{
    const struct weir_table_spec *table = sink->ctx->table;
    if (weir__kafka_fit_check(&sink->facts.client, &sink->facts.topic, sink->records, sink->count, err) != WEIR_OK ||
        weir__kafka_fit_check_times(&sink->facts.topic, weir_clock_wall_ms(sink->ctx->clock), sink->ctx->settings->checkpoint_interval_ms,
                                    sink->records, sink->count, err) != WEIR_OK) {
        return weir_error_prefix(err, "table %s: topic %s", table->name, weir_table_option(table, "topic"));
    }
    return WEIR_OK;
}

/* --- records ----------------------------------------------------------------------------------------------------------- */

static void charge(struct kafka_sink *sink)
{
    size_t held = weir__kafka_encoder_bytes(sink->encoder) + sink->log_bytes.cap;
    if (held > sink->charged_bytes) {
        weir_mem_charge(sink->ctx->mem, held - sink->charged_bytes);
        sink->charged_bytes = held;
    }
}

static enum weir_rc encode(struct kafka_sink *sink, const struct weir_batch *batch, struct weir_error *err)
{
    enum weir_rc rc = weir__kafka_encode(sink->encoder, batch, &sink->records, &sink->count, err);
    sink->taken = 0;
    if (rc == WEIR_OK && sink->log != NULL) {
        rc = check_fit(sink, err);
    }
    if (rc != WEIR_OK) {
        sink->count = 0;
        return rc;
    }
    for (uint32_t i = 0; sink->log != NULL && i < sink->count; i++) {
        weir__kafka_record_encode(&sink->records[i], &sink->log_bytes);
        if (sink->log_bytes.len > UINT32_MAX) {
            sink->count = 0;
            return weir_error_set(err, WEIR_LIMIT, "table %s: the records of one batch take more than 4 GiB", sink->ctx->table->name);
        }
        sink->log_ends[i] = (uint32_t)sink->log_bytes.len;
    }
    charge(sink);
    return WEIR_OK;
}

/* OK: no record waits any more. AGAIN. */
static enum weir_rc put_out(struct kafka_sink *sink, struct weir_error *err)
{
    if (sink->taken == sink->count) {
        return WEIR_OK;
    }
    enum weir_rc rc;
    if (sink->log != NULL) {
        rc = weir_sink_log_append(sink->log, weir_buf_slice(&sink->log_bytes), sink->log_ends, sink->count, err);
        if (rc == WEIR_OK) {
            sink->taken = sink->count;
            weir_buf_clear(&sink->log_bytes);
        }
        return rc;
    }
    uint32_t taken = 0;
    rc = weir__kafka_produce(sink->produce, sink->records + sink->taken, sink->count - sink->taken, &taken, err);
    sink->taken += taken;
    return rc;
}

static void forget_delivered(struct kafka_sink *sink)
{
    if (sink->keeps_rows) {
        weir__kafka_unwritten_forget(&sink->unwritten, weir__kafka_produce_delivery(sink->produce).delivered);
    }
}

static enum weir_rc write_batch(struct weir_sink *base, const struct weir_batch *batch, struct weir_error *err)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    enum weir_rc rc = ready(sink, err);
    rc = rc != WEIR_OK ? rc : put_out(sink, err);
    rc = rc != WEIR_OK ? rc : encode(sink, batch, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    sink->records_made += sink->count;
    if (sink->keeps_rows) {
        weir__kafka_unwritten_add(&sink->unwritten, batch, sink->count);
    }
    rc = put_out(sink, err);
    forget_delivered(sink);
    return rc == WEIR_AGAIN ? WEIR_OK : rc; /* KAFKASINK-3 */
}

/* Everything written is delivered, or in the log. AGAIN. */
static enum weir_rc flush(struct kafka_sink *sink, struct weir_error *err)
{
    enum weir_rc rc = put_out(sink, err);
    return rc != WEIR_OK || sink->produce == NULL ? rc : weir__kafka_produce_flush(sink->produce, err);
}

/* --- owing rows (KAFKASINK-1) ------------------------------------------------------------------------------------------- */

static struct weir_sink_progress progress(struct weir_sink *base)
{
    const struct kafka_sink *sink = (const struct kafka_sink *)base;
    struct weir_kafka_delivery delivery = weir__kafka_produce_delivery(sink->produce);
    struct weir_error why;
    bool has_unwritten = delivery.delivered < sink->records_made;
    bool is_silent = has_unwritten && delivery.reported_ms < weir_clock_mono_ms(sink->ctx->clock) - DELIVERING_MS;
    bool is_away = !sink->surveyed || is_silent || weir__kafka_survey_stalled(sink->survey, &why) || weir__kafka_encoder_stalled(sink->encoder, &why);
    return (struct weir_sink_progress){.has_unwritten = has_unwritten, .is_sending = has_unwritten, .is_away = is_away};
}

static uint64_t copy_unwritten(struct weir_sink *base, uint32_t generation, struct weir_owed_queue *out)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    forget_delivered(sink);
    weir_owed_queue_add_all(out, generation, &sink->unwritten.rows);
    return sink->unwritten.newest_rows;
}

/* The producer cannot hold back what it has, and records have no versions. */
static void steer(struct weir_sink *base, struct weir_sink_steering steering)
{
    (void)base;
    (void)steering;
}

static const struct weir_owing_hooks owing_hooks = {.progress = progress, .copy_unwritten = copy_unwritten, .steer = steer};

bool weir__kafka_sink_can_owe(const struct weir_table_spec *table)
{
    return strcmp(weir_connector_option(table, "sink.delivery-guarantee"), "at-least-once") == 0;
}

/* --- the vtable -------------------------------------------------------------------------------------------------------- */

static void destroy(struct weir_sink *base)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    if (sink == NULL) {
        return;
    }
    weir_client_destroy(sink->look);
    weir__kafka_survey_destroy(sink->survey);
    weir__kafka_produce_destroy(sink->produce);
    weir_sink_log_destroy(sink->log);
    weir__kafka_drain_watch_destroy(sink->watch);
    weir__kafka_encoder_destroy(sink->encoder);
    weir_mem_uncharge(sink->ctx->mem, sink->charged_bytes);
    weir_buf_fini(&sink->log_bytes);
    weir__kafka_unwritten_fini(&sink->unwritten);
    weir_free(sink);
}

static enum weir_rc open_log(struct kafka_sink *sink, struct weir_error *err)
{
    const struct weir_table_spec *table = sink->ctx->table;
    if (sink->ctx->settings->checkpoint_interval_ms == 0) {
        return weir_error_set(err, WEIR_INVALID, "table %s: sink.delivery-guarantee is exactly-once, but the job takes no checkpoints; set "
                              "execution.checkpointing.interval", table->name);
    }
    const char *size = weir_connector_option(table, "sink.log.bytes.max");
    int64_t bytes_max = 0;
    struct weir_drain_target *target = NULL;
    if (weir_config_parse_bytes(weir_slice_str(size), &bytes_max, err) != WEIR_OK || weir__kafka_txn_create(sink->ctx, &target, err) != WEIR_OK) {
        return err->rc;
    }
    sink->watch = weir__kafka_drain_watch_create(sink->ctx, &target);
    return weir_sink_log_create(sink->ctx, (uint64_t)bytes_max, target, &sink->log, err);
}

static enum weir_rc open_output(struct kafka_sink *sink, struct weir_error *err)
{
    const char *guarantee = weir_connector_option(sink->ctx->table, "sink.delivery-guarantee");
    if (strcmp(guarantee, "exactly-once") == 0) {
        return open_log(sink, err);
    }
    sink->may_lose = strcmp(guarantee, "none") == 0;
    if (!sink->may_lose && strcmp(guarantee, "at-least-once") != 0) {
        return weir_error_set(err, WEIR_INVALID, "table %s: sink.delivery-guarantee is \"%s\"; expected none, at-least-once or exactly-once",
                              sink->ctx->table->name, guarantee);
    }
    return weir__kafka_produce_create(sink->ctx, !sink->may_lose, &sink->produce, err);
}

static enum weir_rc create_as(const struct weir_sink_vtable *vtable, bool upsert, const struct weir_conn_ctx *ctx, struct weir_sink **out_sink,
                              struct weir_error *err)
{
    struct kafka_sink *sink = weir_calloc(1, sizeof(*sink));
    sink->vtable = *vtable;
    sink->vtable.owing = weir__kafka_sink_can_owe(ctx->table) ? &owing_hooks : NULL;
    sink->base.vtable = &sink->vtable;
    sink->ctx = ctx;
    sink->keeps_rows = sink->vtable.owing != NULL && ctx->settings->sinks_may_owe && weir_job_takes_owed_rows(ctx->settings);
    sink->unwritten.rows.mem = ctx->mem;
    enum weir_rc rc = weir__kafka_encoder_create(ctx, upsert, &sink->encoder, err);
    rc = rc != WEIR_OK ? rc : open_output(sink, err);
    if (rc == WEIR_OK) {
        int64_t patience_ms = needs_answer(sink) ? weir__kafka_produce_timeout_ms(ctx) : 0;
        rc = weir__kafka_survey_create(ctx, patience_ms, &sink->survey, err);
    }
    if (rc == WEIR_OK) {
        rc = weir__kafka_look_start(ctx, &sink->look, err);
    }
    if (rc != WEIR_OK) {
        destroy(&sink->base);
        return rc;
    }
    charge(sink);
    *out_sink = &sink->base;
    return WEIR_OK;
}

static enum weir_rc kafka_create(const struct weir_conn_ctx *ctx, struct weir_sink **out_sink, struct weir_error *err)
{
    return create_as(&weir__kafka_sink, false, ctx, out_sink, err);
}

static enum weir_rc upsert_create(const struct weir_conn_ctx *ctx, struct weir_sink **out_sink, struct weir_error *err)
{
    return create_as(&weir__upsert_kafka_sink, true, ctx, out_sink, err);
}

static enum weir_rc finish(struct weir_sink *base, struct weir_error *err)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    weir_assert(sink->log == NULL);
    return flush(sink, err);
}

static enum weir_rc prepare(struct weir_sink *base, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    enum weir_rc rc = sink->surveyed ? learn_topic(sink, err) : WEIR_OK; /* a quiet sink stays informed, too */
    if (rc == WEIR_OK) {
        rc = flush(sink, err);
    }
    int64_t ignored;
    if (rc == WEIR_AGAIN && sink->log != NULL && weir_sink_log_stalled(sink->log, &ignored, err)) {
        return err->rc; /* nobody knows for how long: the rows that wait here come behind this checkpoint */
    }
    return rc != WEIR_OK || sink->log == NULL ? rc : weir_sink_log_prepare(sink->log, checkpoint, out, err);
}

static enum weir_rc commit(struct weir_sink *base, uint64_t checkpoint, struct weir_error *err)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    return sink->log == NULL ? WEIR_OK : weir_sink_log_commit(sink->log, checkpoint, err);
}

static enum weir_rc restore(struct weir_sink *base, uint64_t checkpoint, struct weir_slice state, bool last, struct weir_error *err)
{
    (void)last;
    struct kafka_sink *sink = (struct kafka_sink *)base;
    if (sink->log != NULL) {
        return weir_sink_log_restore(sink->log, checkpoint, state, err);
    }
    return state.len == 0 ? WEIR_OK
                          : weir_error_set(err, WEIR_CORRUPT,
                                           "table %s: checkpoint %" PRIu64 " holds %zu bytes of the sink's state, but only exactly-once has any: "
                                           "was sink.delivery-guarantee changed?", sink->ctx->table->name, checkpoint, state.len);
}

static enum weir_rc drain(struct weir_sink *base, struct weir_error *err)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    return sink->log == NULL ? WEIR_OK : weir_sink_log_drain(sink->log, err);
}

static bool stalled(const struct weir_sink *base, int64_t *out_wait_ms, struct weir_error *out_why)
{
    const struct kafka_sink *sink = (const struct kafka_sink *)base;
    if (weir__kafka_survey_stalled(sink->survey, out_why) || weir__kafka_encoder_stalled(sink->encoder, out_why)) {
        *out_wait_ms = WEIR_KAFKA_SURVEY_MS; /* the answer wakes the task earlier */
        return true;
    }
    return sink->log != NULL && weir_sink_log_stalled(sink->log, out_wait_ms, out_why);
}

static bool holds_input(struct weir_sink *base, int64_t *out_wait_ms)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    return sink->log != NULL && weir_sink_log_holds_input(sink->log, out_wait_ms);
}

/* A schema that does not fit the columns ends the job at its start. An attempt that only drains needs none. */
static enum weir_rc attend(struct weir_sink *base, struct weir_error *err)
{
    struct kafka_sink *sink = (struct kafka_sink *)base;
    if (sink->look != NULL && !weir_client_is_opening(sink->look)) {
        weir_client_destroy(sink->look);
        sink->look = NULL;
    }
    if (sink->watch != NULL && weir__kafka_drain_watch_check(sink->watch, sink->survey, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc = sink->ctx->drain_only ? WEIR_OK : weir__kafka_encoder_read_schemas(sink->encoder, err);
    return rc == WEIR_AGAIN ? WEIR_OK : rc;
}

#define KAFKA_SINK(name, create_fn) \
    {.connector = (name), .create = (create_fn), .destroy = destroy, .write = write_batch, .finish = finish, .prepare = prepare, \
     .commit = commit, .restore = restore, .drain = drain, .stalled = stalled, .holds_input = holds_input, .attend = attend}

const struct weir_sink_vtable weir__kafka_sink = KAFKA_SINK("kafka", kafka_create);
const struct weir_sink_vtable weir__upsert_kafka_sink = KAFKA_SINK("upsert-kafka", upsert_create);
