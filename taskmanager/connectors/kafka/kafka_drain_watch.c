#include "taskmanager/connectors/kafka/kafka_drain_watch.h"

#include "common/runtime/sync.h"
#include "taskmanager/io/client/health_board.h"

#define NOT_TRYING INT64_MAX

/* The task and the drain thread share it, and whoever leaves last frees it. */
struct weir_kafka_drain_watch {
    struct weir_drain_target target; /* first */
    struct weir_drain_target *watched;
    const struct weir_clock *clock; /* outlives all tasks (DRAIN-3) */

    const struct weir_conn_ctx *ctx; /* the task's */
    bool is_on_board;                /* the task's */

    struct weir_mutex mutex; /* guards what follows */
    int64_t trying_since_ms;
    bool has_failed_chunk; /* the last chunk was not committed for sure */
    struct weir_table_health record;
    uint32_t users;
};

static void leave(struct weir_kafka_drain_watch *watch)
{
    weir_mutex_lock(&watch->mutex);
    bool is_last = --watch->users == 0;
    weir_mutex_unlock(&watch->mutex);
    if (is_last) {
        weir_mutex_fini(&watch->mutex);
        weir_free(watch);
    }
}

/* --- the drain thread --- */

static void begin_call(struct weir_kafka_drain_watch *watch)
{
    int64_t now_ms = weir_clock_mono_ms(watch->clock);
    weir_mutex_lock(&watch->mutex);
    watch->trying_since_ms = watch->trying_since_ms == NOT_TRYING ? now_ms : watch->trying_since_ms;
    watch->record.requests++;
    weir_mutex_unlock(&watch->mutex);
}

/* A recovery between two failed chunks is no progress. If it finds that the chunk was committed, the
 * next chunk or the cursor's renewal ends the wait. */
static enum weir_rc end_call(struct weir_kafka_drain_watch *watch, bool is_chunk, enum weir_rc rc, const struct weir_error *err)
{
    weir_mutex_lock(&watch->mutex);
    watch->has_failed_chunk = is_chunk ? rc != WEIR_OK : watch->has_failed_chunk;
    if (rc != WEIR_OK) {
        watch->record.failures++;
        WEIR_HEALTH_SET(watch->record.reason, err->text);
    } else if (!watch->has_failed_chunk) {
        watch->trying_since_ms = NOT_TRYING;
        watch->record.reason[0] = '\0';
    }
    weir_mutex_unlock(&watch->mutex);
    return rc;
}

static enum weir_rc recover(struct weir_drain_target *target, bool *out_found, uint64_t *out_cursor, struct weir_error *err)
{
    struct weir_kafka_drain_watch *watch = (struct weir_kafka_drain_watch *)target;
    begin_call(watch);
    return end_call(watch, false, watch->watched->vtable->recover(watch->watched, out_found, out_cursor, err), err);
}

static enum weir_rc drain(struct weir_drain_target *target, const struct weir_drain_chunk *chunk, bool *out_in_doubt,
                          struct weir_error *err)
{
    struct weir_kafka_drain_watch *watch = (struct weir_kafka_drain_watch *)target;
    begin_call(watch);
    return end_call(watch, true, watch->watched->vtable->drain(watch->watched, chunk, out_in_doubt, err), err);
}

static void destroy_target(struct weir_drain_target *target)
{
    struct weir_kafka_drain_watch *watch = (struct weir_kafka_drain_watch *)target;
    watch->watched->vtable->destroy(watch->watched);
    leave(watch);
}

/* --- the task's thread, and the board's reader --- */

static void read_record(void *member, struct weir_table_health *out)
{
    struct weir_kafka_drain_watch *watch = member;
    int64_t now_ms = weir_clock_mono_ms(watch->clock);
    weir_mutex_lock(&watch->mutex);
    *out = watch->record;
    out->waiting_ms = watch->trying_since_ms < now_ms ? now_ms - watch->trying_since_ms : 0;
    weir_mutex_unlock(&watch->mutex);
}

static void show(struct weir_kafka_drain_watch *watch, bool is_stuck)
{
    if (is_stuck && !watch->is_on_board) {
        weir_health_board_add(watch->ctx->health, read_record, watch);
    } else if (!is_stuck && watch->is_on_board) {
        weir_health_board_remove(watch->ctx->health, watch);
    }
    watch->is_on_board = is_stuck;
}

enum weir_rc weir__kafka_drain_watch_check(struct weir_kafka_drain_watch *watch, struct weir_kafka_survey *survey, struct weir_error *err)
{
    weir_mutex_lock(&watch->mutex);
    int64_t since_ms = watch->trying_since_ms;
    weir_mutex_unlock(&watch->mutex);
    bool is_stuck = since_ms != NOT_TRYING && weir_clock_mono_ms(watch->clock) - since_ms >= WEIR_KAFKA_STUCK_MS;
    show(watch, is_stuck);
    struct weir_error why;
    if (!is_stuck || weir__kafka_survey_probe(survey, since_ms, &why) == WEIR_OK) {
        return WEIR_OK;
    }
    if (why.rc == WEIR_REFUSED) {
        *err = why;
        return weir_error_prefix(err, "table %s", watch->ctx->table->name);
    }
    weir_mutex_lock(&watch->mutex);
    if (watch->record.reason[0] == '\0') { /* the drain has not come back from its first try */
        WEIR_HEALTH_SET(watch->record.reason, why.text);
    }
    weir_mutex_unlock(&watch->mutex);
    return WEIR_OK;
}

struct weir_kafka_drain_watch *weir__kafka_drain_watch_create(const struct weir_conn_ctx *ctx, struct weir_drain_target **inout_target)
{
    static const struct weir_drain_vtable vtable = {.recover = recover, .drain = drain, .destroy = destroy_target};
    struct weir_kafka_drain_watch *watch = weir_malloc(sizeof(*watch));
    *watch = (struct weir_kafka_drain_watch){
        .target = **inout_target, .watched = *inout_target, .clock = ctx->clock, .ctx = ctx, .trying_since_ms = NOT_TRYING, .users = 2};
    watch->target.vtable = &vtable;
    weir_mutex_init(&watch->mutex);
    WEIR_HEALTH_SET(watch->record.job_id, ctx->job_id);
    WEIR_HEALTH_SET(watch->record.table, ctx->table->name);
    WEIR_HEALTH_SET(watch->record.connector, ctx->table->connector);
    WEIR_HEALTH_SET(watch->record.system, "kafka");
    WEIR_HEALTH_SET(watch->record.server, weir_table_option(ctx->table, "properties.bootstrap.servers"));
    *inout_target = &watch->target;
    return watch;
}

void weir__kafka_drain_watch_destroy(struct weir_kafka_drain_watch *watch)
{
    if (watch != NULL) {
        show(watch, false);
        leave(watch);
    }
}
