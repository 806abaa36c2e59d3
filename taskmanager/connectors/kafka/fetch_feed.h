/*
 * Weir's own Kafka reader, as a feed. A client's thread carries the calls of the plan (fetch_plan.h)
 * and receives each answer into one buffer, a parcel. The task's thread reads the record batches where
 * they lie (fetch_batches.h). The threads meet once for each parcel, and never for a message.
 *
 * [FEED-1] Parcels take no more than the bytes that the feed has reserved. An answer that does not
 *     fit stays in its socket, and those that wait get room in the order in which they came.
 * [FEED-2] An answer that is larger than the reserve is taken when no other is held, if the job's
 *     budget has room for it. Otherwise the job fails.
 * [FEED-3] Brokers that do not answer, or answer nonsense, are tried again without end. A refused
 *     login ends the job. Brokers that are too old make the feed decline its splits.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_FEED_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_FEED_H

#include "taskmanager/connectors/kafka/kafka_client.h"
#include "taskmanager/connectors/kafka/kafka_feed.h"

/* Reserves at most prefetch_bytes of ctx->mem. UNSUPPORTED: only librdkafka can read with this conf,
 * and err says why. INVALID, RESOURCE. */
enum weir_rc weir__fetch_feed_create(const struct weir_conn_ctx *ctx, const rd_kafka_conf_t *conf, uint64_t prefetch_bytes,
                                     struct weir_kafka_feed **out_feed, struct weir_error *err) WEIR_CHECKED;

#endif
