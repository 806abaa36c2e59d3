/*
 * The feed that reads through librdkafka's consumer. It takes messages by the queue's callback, which
 * costs fewer locks than taking them one by one, and copies them, since each is freed right after its
 * callback. The queue also brings the consumer's errors, so the feed is served even if it reads nothing.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_LIBRARY_FEED_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_LIBRARY_FEED_H

#include "taskmanager/connectors/kafka/kafka_client.h"
#include "taskmanager/connectors/kafka/kafka_feed.h"

/* ctx and the consumer outlive the feed. Without `gives_headers`, messages seem to have none. */
struct weir_kafka_feed *weir__kafka_library_feed_create(const struct weir_conn_ctx *ctx, rd_kafka_t *consumer,
                                                        bool gives_headers);

#endif
