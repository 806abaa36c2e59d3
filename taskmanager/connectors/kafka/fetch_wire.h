/*
 * The requests that a reader sends to a Kafka broker, and their answers. Pure.
 *
 * A `put` function appends the body of a request. A `read` function takes the body of an answer and
 * says CORRUPT if it is not well-formed. What it gives lies in `arena` or borrows the body, and
 * takes no more than a fixed multiple of the body's size, whatever counts the broker claims.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_WIRE_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_WIRE_H

#include "common/base/arena.h"
#include "common/base/buf.h"
#include "common/base/error.h"

enum weir_kafka_api {
    WEIR_KAFKA_FETCH = 1,
    WEIR_KAFKA_LIST_OFFSETS = 2,
    WEIR_KAFKA_METADATA = 3,
    WEIR_KAFKA_SASL_HANDSHAKE = 17,
    WEIR_KAFKA_API_VERSIONS = 18,
    WEIR_KAFKA_SASL_AUTHENTICATE = 36,
};

/* All zero: unknown. */
struct weir_kafka_topic_id {
    uint8_t bytes[16];
};

static inline bool weir__kafka_topic_id_equal(struct weir_kafka_topic_id a, struct weir_kafka_topic_id b)
{
    return memcmp(a.bytes, b.bytes, sizeof(a.bytes)) == 0;
}

static inline bool weir__kafka_topic_id_known(struct weir_kafka_topic_id id)
{
    return !weir__kafka_topic_id_equal(id, (struct weir_kafka_topic_id){{0}});
}

/* --- frames --- */

struct weir_kafka_call {
    enum weir_kafka_api api;
    int16_t version;
    int32_t correlation_id;
};

/* Appends a whole request: its size, its header and `body`. */
void weir__fetch_wire_put_frame(struct weir_kafka_call call, const char *client_id, struct weir_slice body, struct weir_buf *out);

/* `frame` is an answer without its size. CORRUPT also if it answers another call. */
enum weir_rc weir__fetch_wire_read_frame(struct weir_kafka_call call, struct weir_slice frame, struct weir_slice *out_body,
                                         struct weir_error *err) WEIR_CHECKED;

/* --- ApiVersions, whose request in version 0 has an empty body --- */

/* The highest version of each request that both sides speak, or -1. */
struct weir_kafka_versions {
    int16_t fetch;             /* 11 to 13; from 12 on with the last fetched epoch, 13 with topic ids */
    int16_t fetch_by_name;     /* 11 or 12, for topics whose id is unknown */
    int16_t metadata;          /* 2 to 12; from 10 on with topic ids */
    int16_t list_offsets;      /* 4 to 8; 8 knows WEIR_KAFKA_EARLIEST_LOCAL */
    int16_t sasl_handshake;    /* 1 */
    int16_t sasl_authenticate; /* 0 or 1 */
};

/* UNSUPPORTED: the answer has an error code. */
enum weir_rc weir__fetch_wire_read_versions(struct weir_slice body, struct weir_kafka_versions *out_versions,
                                            struct weir_error *err) WEIR_CHECKED;

/* --- Metadata --- */

struct weir_kafka_broker {
    int32_t id;
    const char *host;
    uint16_t port;
};

struct weir_kafka_leader {
    int32_t partition;
    int16_t error;
    int32_t broker; /* -1: none */
    int32_t epoch;  /* -1: unknown */
};

struct weir_kafka_topic_layout {
    const char *name;
    struct weir_kafka_topic_id id;
    int16_t error;
    const struct weir_kafka_leader *leaders;
    uint32_t nleaders;
};

struct weir_kafka_layout {
    int32_t throttle_ms;
    const char *cluster_id; /* may be empty */
    const struct weir_kafka_broker *brokers;
    uint32_t nbrokers;
    const struct weir_kafka_topic_layout *topics;
    uint32_t ntopics;
};

/* Asking never creates a topic. */
void weir__fetch_wire_put_metadata(int16_t version, const char *const *topics, uint32_t ntopics, struct weir_buf *out);
enum weir_rc weir__fetch_wire_read_metadata(int16_t version, struct weir_slice body, struct weir_arena *arena,
                                            struct weir_kafka_layout *out_layout, struct weir_error *err) WEIR_CHECKED;

/* --- Fetch and ListOffsets --- */

enum { WEIR_KAFKA_LATEST = -1, WEIR_KAFKA_EARLIEST = -2, WEIR_KAFKA_EARLIEST_LOCAL = -4 };

struct weir_kafka_ask {
    const char *topic;
    struct weir_kafka_topic_id topic_id;
    int32_t partition;
    int32_t leader_epoch; /* as the metadata have it; -1: unknown */
    int64_t offset;       /* for ListOffsets one of the three constants above */
    int32_t last_epoch;   /* of the record before `offset`; -1: unknown. Fetch only */
};

struct weir_kafka_request {
    int16_t version;
    bool read_committed;
    int32_t wait_ms, min_bytes, max_bytes, partition_max_bytes; /* Fetch only */
    const struct weir_kafka_ask *asks; /* their order is kept; neighbours of one topic share its entry */
    uint32_t nasks;
};

struct weir_kafka_aborted {
    int64_t producer_id, first_offset;
};

struct weir_kafka_answer {
    const char *topic; /* NULL in Fetch 13, which has only the id */
    struct weir_kafka_topic_id topic_id;
    int32_t partition;
    int16_t error;
    int64_t offset; /* ListOffsets only; the rest is of Fetch */
    int64_t high_watermark, last_stable_offset, log_start_offset;
    int64_t diverging_offset;                 /* where the leader's log parts from what was read; -1: it does not */
    const struct weir_kafka_aborted *aborted; /* sorted by first offset */
    uint32_t naborted;
    struct weir_slice batches; /* the last one may be cut off */
};

struct weir_kafka_response {
    int32_t throttle_ms;
    int16_t error; /* of the whole request */
    const struct weir_kafka_answer *answers;
    uint32_t nanswers;
};

/* Without a fetch session: its id is 0 and its epoch -1. */
void weir__fetch_wire_put_fetch(const struct weir_kafka_request *request, struct weir_buf *out);
enum weir_rc weir__fetch_wire_read_fetch(int16_t version, struct weir_slice body, struct weir_arena *arena,
                                         struct weir_kafka_response *out_response, struct weir_error *err) WEIR_CHECKED;

void weir__fetch_wire_put_list_offsets(const struct weir_kafka_request *request, struct weir_buf *out);
enum weir_rc weir__fetch_wire_read_list_offsets(int16_t version, struct weir_slice body, struct weir_arena *arena,
                                                struct weir_kafka_response *out_response, struct weir_error *err) WEIR_CHECKED;

#endif
