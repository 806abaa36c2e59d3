/*
 * The feed that reads through librdkafka's consumer. Messages lie in librdkafka's memory until they
 * are decoded. The queue also brings the consumer's errors, so the feed is served even if it reads
 * nothing.
 *
 * It takes and frees many messages at once. The queue's callback would free each by itself, and cost a
 * quarter more: every `free` then contends with the broker's thread for the allocator's lock.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_LIBRARY_FEED_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_LIBRARY_FEED_H

#include "taskmanager/connectors/kafka/kafka_client.h"
#include "taskmanager/connectors/kafka/kafka_feed.h"

/* ctx and the consumer outlive the feed. Without `gives_headers`, messages seem to have none. */
struct weir_kafka_feed *weir__kafka_library_feed_create(const struct weir_conn_ctx *ctx, rd_kafka_t *consumer,
                                                        bool gives_headers);

#endif
