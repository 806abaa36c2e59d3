/*
 * How far a partition is read, and by what it is known again. librdkafka 2.0.2 and old brokers show
 * no topic ids, so a topic that was made anew is also told from the old one by two records that were
 * read from it.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_POSITION_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_POSITION_H

#include "taskmanager/connectors/kafka/fetch_wire.h"
#include "taskmanager/connectors/kafka/kafka_client.h"
#include "taskmanager/connectors/kafka/kafka_run.h"

struct weir_kafka_mark {
    int64_t offset; /* -1: no record was read */
    uint32_t hash;  /* of the timestamp, and of the lengths and first bytes of key and value */
};

struct weir_kafka_position {
    int64_t next;
    struct weir_kafka_mark first, last; /* of the records that were read */
    int32_t leader_epoch;               /* of the offset before `next`; -1: unknown */
    struct weir_kafka_topic_id topic_id;
};

static inline struct weir_kafka_position weir__kafka_position_at(int64_t next)
{
    return (struct weir_kafka_position){.next = next, .first.offset = -1, .last.offset = -1, .leader_epoch = -1};
}

struct weir_kafka_mark weir__kafka_position_mark(const struct weir_kafka_message *message, struct weir_slice value);

/* In checkpoints (Encoding version 3), each part only behind those before it:
 *   i64 next
 *   from WEIR_LEVEL_0_3 on: i64 first offset | i64 last offset | u32 first hash | u32 last hash
 *   from WEIR_LEVEL_0_4 on: i32 leader epoch | 16 bytes topic id
 * Parts at the end that hold nothing known are left out. */
void weir__kafka_position_encode(const struct weir_kafka_position *position, uint32_t level, struct weir_buf *out);
bool weir__kafka_position_decode(struct weir_slice bytes, struct weir_kafka_position *out_position);

#endif
