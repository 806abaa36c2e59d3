/* Messages of one partition that follow each other, as either reader hands them to the source. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_RUN_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_RUN_H

#include "common/base/slice.h"

enum { WEIR_KAFKA_RUN_MAX = 1024 };

enum weir_kafka_time_type { WEIR_KAFKA_NO_TIME, WEIR_KAFKA_CREATE_TIME, WEIR_KAFKA_LOG_APPEND_TIME };

/* A message without its value. The values lie in an array of their own, which the format reads. */
struct weir_kafka_message {
    int64_t offset;
    int64_t timestamp_ms;      /* -1: none */
    struct weir_slice key;     /* data is NULL if it has none */
    struct weir_slice headers; /* as on the wire, with their count in front; not checked. Empty: none */
};

struct weir_kafka_run {
    const struct weir_slice *values; /* data is NULL for a tombstone */
    const struct weir_kafka_message *messages;
    uint32_t count; /* may be 0, since markers and aborted records only move `next` */
    enum weir_kafka_time_type time_type;
    int32_t leader_epoch; /* of all messages, and of the offset before `next`; -1: unknown */
    int64_t next;         /* the offset to read once all messages are taken */
};

#endif
