#include "taskmanager/connectors/kafka/kafka_audit.h"

#include "common/base/assert.h"

enum { AUDIT_TIMEOUT_MS = 10000, POLL_MS = 100 };

void weir__kafka_audit_set_mark(rd_kafka_topic_partition_t *partition, struct weir_kafka_mark mark)
{
    partition->offset = mark.offset;
    partition->opaque = (void *)(uintptr_t)mark.hash;
}

struct weir_kafka_mark weir__kafka_audit_mark(const rd_kafka_topic_partition_t *partition)
{
    return (struct weir_kafka_mark){.offset = partition->offset, .hash = (uint32_t)(uintptr_t)partition->opaque};
}

static uint32_t hash_of(const rd_kafka_message_t *message)
{
    struct weir_kafka_message own = {.offset = message->offset, .timestamp_ms = rd_kafka_message_timestamp(message, NULL),
                                     .key = weir_slice(message->key, message->key_len)};
    return weir__kafka_position_mark(&own, weir_slice(message->payload, message->len)).hash;
}

/* A partition's first message or error is its answer. */
static void take_answer(rd_kafka_t *handle, const rd_kafka_message_t *message, rd_kafka_topic_partition_list_t *open,
                        rd_kafka_topic_partition_list_t *changed)
{
    const char *topic = message->rkt == NULL ? "" : rd_kafka_topic_name(message->rkt);
    const rd_kafka_topic_partition_t *asked = rd_kafka_topic_partition_list_find(open, topic, message->partition);
    if (asked == NULL) {
        return;
    }
    struct weir_kafka_mark mark = weir__kafka_audit_mark(asked);
    if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR && message->offset == mark.offset && hash_of(message) != mark.hash) {
        weir__kafka_audit_set_mark(rd_kafka_topic_partition_list_add(changed, topic, message->partition), mark);
    }
    rd_kafka_topic_partition_list_t *done = rd_kafka_topic_partition_list_new(1);
    (void)rd_kafka_topic_partition_list_add(done, topic, message->partition);
    (void)rd_kafka_pause_partitions(handle, done);
    rd_kafka_topic_partition_list_destroy(done);
    (void)rd_kafka_topic_partition_list_del(open, topic, message->partition);
}

void weir__kafka_audit_run(rd_kafka_conf_t *conf_take, const rd_kafka_topic_partition_list_t *marked,
                           rd_kafka_topic_partition_list_t *changed)
{
    weir_assert(marked->cnt > 0);
    struct weir_kafka_client *client = NULL;
    struct weir_error err;
    (void)rd_kafka_conf_set(conf_take, "queued.max.messages.kbytes", "1024", NULL, 0);
    if (weir__kafka_client_create(NULL, "audit", WEIR_KAFKA_CONSUMER, conf_take, &client, &err) != WEIR_OK) {
        return;
    }
    const struct weir_clock *clock = weir_clock_real(); /* librdkafka knows no other */
    rd_kafka_t *handle = weir__kafka_client_handle(client);
    rd_kafka_topic_partition_list_t *open = rd_kafka_topic_partition_list_copy(marked);
    rd_kafka_error_t *error = rd_kafka_incremental_assign(handle, marked);
    for (int64_t deadline_ms = weir_clock_mono_ms(clock) + AUDIT_TIMEOUT_MS;
         error == NULL && open->cnt > 0 && weir_clock_mono_ms(clock) < deadline_ms;) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(handle, POLL_MS);
        if (message != NULL) {
            take_answer(handle, message, open, changed);
            rd_kafka_message_destroy(message);
        }
    }
    if (error != NULL) {
        rd_kafka_error_destroy(error);
    }
    rd_kafka_topic_partition_list_destroy(open);
    weir__kafka_client_destroy(client);
}
