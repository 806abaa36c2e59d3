/*
 * Watches the drain of an exactly-once sink from the task's thread. Checkpoints go on while the brokers
 * take nothing, and librdkafka may stay in one call for minutes, so nobody else would notice.
 *
 * [DRAINWATCH-1] The drain is *stuck* if it has been trying for WEIR_KAFKA_STUCK_MS, and no transaction
 *     was committed meanwhile. Only then does the table have a record of health.
 * [DRAINWATCH-2] While it is stuck, the survey asks the brokers. If they refuse its login, the task
 *     fails, and the next attempt reads the password anew. A drain that works is never disturbed.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_DRAIN_WATCH_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_DRAIN_WATCH_H

#include "taskmanager/connectors/kafka/kafka_survey.h"
#include "taskmanager/io/exactly_once/sink_log.h"

enum { WEIR_KAFKA_STUCK_MS = 5000 };

struct weir_kafka_drain_watch;

/* Replaces *inout_target, a target by cursor, by one that owns it. ctx is borrowed until destroy. */
struct weir_kafka_drain_watch *weir__kafka_drain_watch_create(const struct weir_conn_ctx *ctx, struct weir_drain_target **inout_target);

/* The target may live on. Accepts NULL. */
void weir__kafka_drain_watch_destroy(struct weir_kafka_drain_watch *watch);

/* Brings the record of health up to date. REFUSED: DRAINWATCH-2. */
enum weir_rc weir__kafka_drain_watch_check(struct weir_kafka_drain_watch *watch, struct weir_kafka_survey *survey, struct weir_error *err)
    WEIR_CHECKED;

#endif
