/*
 * Kafka's client for the tests: what feeds topics and reads results. It shares no code with Weir, since it is part of the oracle.
 *
 *   kafka-tool create BROKERS TOPIC PARTITIONS [KEY=VALUE ...]
 *                                               creates the topic unless it exists, and waits until each partition answers
 *   kafka-tool produce BROKERS TOPIC [RATE]     lines "partition<TAB>value" from stdin; RATE lines/s; 0: as fast as they go.
 *                                               "partition@MS" gives the record that timestamp
 *   kafka-tool consume BROKERS TOPIC [uncommitted]
 *                                               every record from the beginning and all later ones, until SIGTERM:
 *                                               "partition<TAB>offset<TAB>arrival in epoch us<TAB>key<TAB>value", null as \N; read_committed
 *   kafka-tool count BROKERS TOPIC              "records<TAB>user+system CPU seconds<TAB>seconds" of reading the topic to its end: the raw cost
 *   kafka-tool stamp BROKERS TOPIC RATE COUNT   COUNT records {"n":NUMBER,"at":EPOCH US OF SENDING}, RATE/s, round robin over the partitions
 *   kafka-tool relay BROKERS FROM TO            copies what comes, as little as that can cost: what latencies are to be compared with
 *   kafka-tool resize BROKERS TOPIC COUNT       adds partitions until the topic has COUNT; 0 deletes the topic
 *   kafka-tool offsets BROKERS TOPIC            "partition<TAB>low<TAB>last stable<TAB>high watermark" of each partition
 *   kafka-tool committed BROKERS TOPIC GROUP    "partition<TAB>offset<TAB>metadata" of a consumer group, -1: none
 *   kafka-tool join BROKERS TOPIC GROUP         is a member of the group until SIGTERM and commits nothing; "joined" once it is
 *   kafka-tool configure BROKERS TOPIC [NAME VALUE]...
 *                                               replaces the topic's settings
 *   kafka-tool commit BROKERS TOPIC GROUP METADATA   commits the group's offset 0 on partition 0
 *   kafka-tool forget BROKERS GROUP             deletes the group, as the brokers do when its offsets expire
 *   kafka-tool drive BROKERS                    carries out the producer's orders that the head of Driver.java describes
 */
#include <inttypes.h>
#include <librdkafka/rdkafka.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <time.h>

enum { PARTITIONS_MAX = 1024, TIMEOUT_MS = 30000, BATCH = 4096 };

static _Atomic int stopped; /* lock-free, so a signal handler may set it */

static void on_signal(int signal)
{
    (void)signal;
    stopped = 1;
}

static void die(const char *what, const char *why)
{
    fprintf(stderr, "kafka-tool: %s: %s\n", what, why);
    exit(1);
}

static void set(rd_kafka_conf_t *conf, const char *name, const char *value)
{
    char err[512];
    if (rd_kafka_conf_set(conf, name, value, err, sizeof(err)) != RD_KAFKA_CONF_OK) {
        die(name, err);
    }
}

static rd_kafka_t *client(rd_kafka_type_t type, const char *brokers, rd_kafka_conf_t *conf)
{
    char err[512];
    set(conf, "bootstrap.servers", brokers);
    set(conf, "log_level", "2");
    rd_kafka_t *handle = rd_kafka_new(type, conf, err, sizeof(err));
    if (handle == NULL) {
        die("client", err);
    }
    return handle;
}

static rd_kafka_conf_t *consumer_conf(const char *isolation)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "group.id", "kafka-tool");
    set(conf, "enable.auto.commit", "false");
    set(conf, "isolation.level", isolation);
    set(conf, "enable.partition.eof", "true");
    return conf;
}

static int partitions(rd_kafka_t *handle, const char *topic)
{
    const struct rd_kafka_metadata *metadata = NULL;
    rd_kafka_topic_t *one = rd_kafka_topic_new(handle, topic, NULL);
    rd_kafka_resp_err_t code = rd_kafka_metadata(handle, 0, one, &metadata, TIMEOUT_MS);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(topic, rd_kafka_err2str(code));
    }
    if (metadata->topic_cnt != 1 || metadata->topics[0].err != RD_KAFKA_RESP_ERR_NO_ERROR || metadata->topics[0].partition_cnt > PARTITIONS_MAX) {
        die(topic, "no such topic");
    }
    int count = metadata->topics[0].partition_cnt;
    rd_kafka_metadata_destroy(metadata);
    rd_kafka_topic_destroy(one);
    return count;
}

static int64_t now_us(clockid_t clock)
{
    struct timespec now;
    clock_gettime(clock, &now);
    return (int64_t)now.tv_sec * 1000000 + now.tv_nsec / 1000;
}

static void delivered(rd_kafka_t *handle, const rd_kafka_message_t *message, void *opaque)
{
    (void)handle;
    (void)opaque;
    if (message->err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die("delivery", rd_kafka_err2str(message->err));
    }
}

static void produce_line(rd_kafka_t *handle, rd_kafka_topic_t *topic, char *line, size_t len)
{
    char *value = NULL;
    long partition = strtol(line, &value, 10);
    int64_t timestamp_ms = *value == '@' ? strtoll(value + 1, &value, 10) : 0; /* 0: now */
    if (*value != '\t') {
        die("input", "expected partition<TAB>value");
    }
    value++;
    rd_kafka_resp_err_t code;
    while ((code = rd_kafka_producev(handle, RD_KAFKA_V_RKT(topic), RD_KAFKA_V_PARTITION((int32_t)partition),
                                     RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY), RD_KAFKA_V_TIMESTAMP(timestamp_ms),
                                     RD_KAFKA_V_VALUE(value, len - (size_t)(value - line)), RD_KAFKA_V_END)) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        if (code != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            die("produce", rd_kafka_err2str(code));
        }
        rd_kafka_poll(handle, 10);
    }
}

static double number_of(const char *text)
{
    char *end = NULL;
    double number = strtod(text, &end);
    if (end == text || *end != '\0' || number < 0) {
        die(text, "not a number");
    }
    return number;
}

static int produce(const char *brokers, const char *topic_name, double rate)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "enable.idempotence", "true");
    set(conf, "linger.ms", "2");
    set(conf, "delivery.report.only.error", "true");
    rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, conf);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(handle, topic_name, NULL);
    char *line = NULL;
    size_t cap = 0;
    int64_t began = now_us(CLOCK_MONOTONIC);
    for (int64_t count = 0;; count++) {
        ssize_t len = getline(&line, &cap, stdin);
        if (len <= 0) {
            break;
        }
        len -= line[len - 1] == '\n';
        produce_line(handle, topic, line, (size_t)len);
        int64_t due = rate > 0 ? began + (int64_t)((double)count * 1e6 / rate) : 0;
        while (now_us(CLOCK_MONOTONIC) < due) {
            rd_kafka_poll(handle, 1);
        }
    }
    while (rd_kafka_outq_len(handle) > 0) {
        rd_kafka_flush(handle, 1000);
    }
    free(line);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(handle);
    return 0;
}

static rd_kafka_t *eager_producer(const char *brokers)
{
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "enable.idempotence", "true");
    set(conf, "linger.ms", "0");
    set(conf, "socket.nagle.disable", "true");
    set(conf, "delivery.report.only.error", "true");
    rd_kafka_conf_set_dr_msg_cb(conf, delivered);
    return client(RD_KAFKA_PRODUCER, brokers, conf);
}

static void send_eagerly(rd_kafka_t *handle, rd_kafka_topic_t *topic, int32_t partition, void *value, size_t len)
{
    while (rd_kafka_produce(topic, partition, RD_KAFKA_MSG_F_COPY, value, len, NULL, 0, NULL) == -1) {
        if (rd_kafka_last_error() != RD_KAFKA_RESP_ERR__QUEUE_FULL) {
            die("produce", rd_kafka_err2str(rd_kafka_last_error()));
        }
        rd_kafka_poll(handle, 10);
    }
}

static int stamp(const char *brokers, const char *topic_name, double rate, double count)
{
    rd_kafka_t *handle = eager_producer(brokers);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(handle, topic_name, NULL);
    int targets = partitions(handle, topic_name);
    int64_t began = now_us(CLOCK_MONOTONIC);
    for (int64_t i = 0; i < (int64_t)count && !stopped; i++) {
        struct timespec due = {0};
        int64_t due_us = began + (int64_t)((double)i * 1e6 / rate);
        due.tv_sec = due_us / 1000000;
        due.tv_nsec = due_us % 1000000 * 1000;
        clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &due, NULL);
        char text[80];
        int len = snprintf(text, sizeof(text), "{\"n\":%" PRId64 ",\"at\":%" PRId64 "}", i, now_us(CLOCK_REALTIME));
        send_eagerly(handle, topic, (int32_t)(i % targets), text, (size_t)len);
        rd_kafka_poll(handle, 0);
    }
    while (rd_kafka_outq_len(handle) > 0) {
        rd_kafka_flush(handle, 1000);
    }
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(handle);
    return 0;
}

/* A consumer that reads all partitions from the beginning. */
static rd_kafka_t *reader(const char *brokers, const char *topic, const char *isolation, int *out_partitions)
{
    rd_kafka_conf_t *conf = consumer_conf(isolation);
    set(conf, "fetch.wait.max.ms", "100");
    set(conf, "socket.nagle.disable", "true");
    rd_kafka_t *handle = client(RD_KAFKA_CONSUMER, brokers, conf);
    rd_kafka_poll_set_consumer(handle);
    *out_partitions = partitions(handle, topic);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(*out_partitions);
    for (int i = 0; i < *out_partitions; i++) {
        rd_kafka_topic_partition_list_add(list, topic, i)->offset = RD_KAFKA_OFFSET_BEGINNING;
    }
    rd_kafka_assign(handle, list);
    rd_kafka_topic_partition_list_destroy(list);
    return handle;
}

static void put(const void *bytes, size_t len)
{
    if (bytes == NULL) {
        fputs("\\N", stdout);
    } else {
        fwrite(bytes, 1, len, stdout);
    }
}

static int consume(const char *brokers, const char *topic, const char *isolation)
{
    int count = 0;
    rd_kafka_t *handle = reader(brokers, topic, isolation, &count);
    while (!stopped) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(handle, 100);
        if (message == NULL) {
            fflush(stdout);
            continue;
        }
        if (message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
            printf("%d\t%" PRId64 "\t%" PRId64 "\t", message->partition, message->offset, now_us(CLOCK_REALTIME));
            put(message->key, message->key_len);
            putchar('\t');
            put(message->payload, message->len);
            putchar('\n');
        } else if (message->err == RD_KAFKA_RESP_ERR__PARTITION_EOF) {
            fflush(stdout);
        }
        rd_kafka_message_destroy(message);
    }
    fflush(stdout);
    rd_kafka_destroy(handle);
    return 0;
}

static int relay(const char *brokers, const char *from, const char *to)
{
    int count = 0;
    rd_kafka_t *source = reader(brokers, from, "read_committed", &count);
    rd_kafka_t *sink = eager_producer(brokers);
    rd_kafka_topic_t *topic = rd_kafka_topic_new(sink, to, NULL);
    while (!stopped) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(source, 100);
        if (message != NULL && message->err == RD_KAFKA_RESP_ERR_NO_ERROR) {
            send_eagerly(sink, topic, message->partition, message->payload, message->len);
        }
        if (message != NULL) {
            rd_kafka_message_destroy(message);
        }
        rd_kafka_poll(sink, 0);
    }
    rd_kafka_flush(sink, TIMEOUT_MS);
    rd_kafka_topic_destroy(topic);
    rd_kafka_destroy(sink);
    rd_kafka_destroy(source);
    return 0;
}

static int count_records(const char *brokers, const char *topic)
{
    int left = 0;
    int64_t records = 0, began = now_us(CLOCK_MONOTONIC);
    rd_kafka_t *handle = reader(brokers, topic, "read_committed", &left);
    rd_kafka_queue_t *queue = rd_kafka_queue_get_consumer(handle);
    rd_kafka_message_t **batch = calloc(BATCH, sizeof(*batch));
    while (left > 0) {
        ssize_t got = rd_kafka_consume_batch_queue(queue, 5, batch, BATCH);
        for (ssize_t i = 0; i < got; i++) {
            left -= batch[i]->err == RD_KAFKA_RESP_ERR__PARTITION_EOF;
            records += batch[i]->err == RD_KAFKA_RESP_ERR_NO_ERROR;
            rd_kafka_message_destroy(batch[i]);
        }
    }
    struct rusage usage;
    getrusage(RUSAGE_SELF, &usage);
    double cpu = (double)(usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) + (double)(usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
    printf("%" PRId64 "\t%.3f\t%.3f\n", records, cpu, (double)(now_us(CLOCK_MONOTONIC) - began) / 1e6);
    free(batch);
    rd_kafka_queue_destroy(queue);
    rd_kafka_destroy(handle);
    return 0;
}

static int64_t end_offset(rd_kafka_t *handle, const char *topic, int partition, int64_t *out_low)
{
    int64_t high = 0;
    rd_kafka_resp_err_t code = rd_kafka_query_watermark_offsets(handle, topic, partition, out_low, &high, TIMEOUT_MS);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(topic, rd_kafka_err2str(code));
    }
    return high;
}

static int offsets(const char *brokers, const char *topic)
{
    rd_kafka_t *stable = client(RD_KAFKA_CONSUMER, brokers, consumer_conf("read_committed"));
    rd_kafka_t *all = client(RD_KAFKA_CONSUMER, brokers, consumer_conf("read_uncommitted"));
    int count = partitions(all, topic);
    for (int i = 0; i < count; i++) {
        int64_t low = 0;
        int64_t last_stable = end_offset(stable, topic, i, &low);
        printf("%d\t%" PRId64 "\t%" PRId64 "\t%" PRId64 "\n", i, low, last_stable, end_offset(all, topic, i, &low));
    }
    rd_kafka_destroy(stable);
    rd_kafka_destroy(all);
    return 0;
}

/* The controller answers a creation before the broker knows the topic and leads its partitions. */
static int is_served(const char *brokers, const char *topic, int count)
{
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, rd_kafka_conf_new()); /* a new one remembers no "unknown topic" */
    int served = 1;
    for (int i = 0; served && i < count; i++) {
        int64_t low = 0, high = 0;
        served = rd_kafka_query_watermark_offsets(handle, topic, i, &low, &high, 2000) == RD_KAFKA_RESP_ERR_NO_ERROR;
    }
    rd_kafka_destroy(handle);
    return served;
}

static rd_kafka_NewTopic_t *describe_topic(const char *topic, int count, char **settings)
{
    char err[512];
    rd_kafka_NewTopic_t *wanted = rd_kafka_NewTopic_new(topic, count, 1, err, sizeof(err));
    if (wanted == NULL) {
        die(topic, err);
    }
    for (; *settings != NULL; settings++) {
        char *value = *settings;
        const char *key = strsep(&value, "=");
        if (value == NULL || rd_kafka_NewTopic_set_config(wanted, key, value) != RD_KAFKA_RESP_ERR_NO_ERROR) {
            die(*settings, "expected KEY=VALUE");
        }
    }
    return wanted;
}

/* Asks once, with a new client: one that was told of no controller does not ask for it again. False:
 * the broker takes no part in its cluster, as for some seconds after it was frozen. */
static int order_topic(const char *brokers, const char *topic, rd_kafka_NewTopic_t *wanted)
{
    enum { TRY_MS = 3000 };
    size_t nresults = 0;
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, rd_kafka_conf_new());
    rd_kafka_queue_t *queue = rd_kafka_queue_new(handle);
    rd_kafka_resp_err_t code = RD_KAFKA_RESP_ERR_BROKER_NOT_AVAILABLE;
    if (rd_kafka_controllerid(handle, TRY_MS) >= 0) {
        rd_kafka_CreateTopics(handle, &wanted, 1, NULL, queue);
        rd_kafka_event_t *event = rd_kafka_queue_poll(queue, -1); /* the request has its own limit */
        code = rd_kafka_event_error(event);
        if (code == RD_KAFKA_RESP_ERR_NO_ERROR) {
            code = rd_kafka_topic_result_error(*rd_kafka_CreateTopics_result_topics(event, &nresults));
        }
        rd_kafka_event_destroy(event);
    }
    rd_kafka_queue_destroy(queue);
    rd_kafka_destroy(handle);
    if (code == RD_KAFKA_RESP_ERR_BROKER_NOT_AVAILABLE || code == RD_KAFKA_RESP_ERR__TIMED_OUT ||
        code == RD_KAFKA_RESP_ERR_INVALID_REPLICATION_FACTOR) {
        return 0;
    }
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR && code != RD_KAFKA_RESP_ERR_TOPIC_ALREADY_EXISTS) {
        die(topic, rd_kafka_err2str(code));
    }
    return 1;
}

static int create(const char *brokers, const char *topic, int count, char **settings)
{
    rd_kafka_NewTopic_t *wanted = describe_topic(topic, count, settings);
    int64_t end_us = now_us(CLOCK_MONOTONIC) + 4000LL * TIMEOUT_MS;
    for (int made = 0; !stopped && now_us(CLOCK_MONOTONIC) < end_us; poll(NULL, 0, 20)) {
        made = made || order_topic(brokers, topic, wanted);
        if (made && is_served(brokers, topic, count)) {
            rd_kafka_NewTopic_destroy(wanted);
            return 0;
        }
    }
    die(topic, "it could not be created, or its partitions do not answer");
    return 1;
}

static int committed(const char *brokers, const char *topic, const char *group)
{
    rd_kafka_conf_t *conf = consumer_conf("read_committed");
    set(conf, "group.id", group);
    rd_kafka_t *handle = client(RD_KAFKA_CONSUMER, brokers, conf);
    int count = partitions(handle, topic);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(count);
    rd_kafka_topic_partition_list_add_range(list, topic, 0, count - 1);
    rd_kafka_resp_err_t code = rd_kafka_committed(handle, list, TIMEOUT_MS);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(group, rd_kafka_err2str(code));
    }
    for (int i = 0; i < list->cnt; i++) {
        const rd_kafka_topic_partition_t *one = &list->elems[i];
        printf("%d\t%" PRId64 "\t%.*s\n", one->partition, one->offset < 0 ? -1 : one->offset, (int)one->metadata_size, (const char *)one->metadata);
    }
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_destroy(handle);
    return 0;
}

static int commit(const char *brokers, const char *topic, const char *group, const char *metadata)
{
    rd_kafka_conf_t *conf = consumer_conf("read_committed");
    set(conf, "group.id", group);
    rd_kafka_t *handle = client(RD_KAFKA_CONSUMER, brokers, conf);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    rd_kafka_topic_partition_t *entry = rd_kafka_topic_partition_list_add(list, topic, 0);
    entry->offset = 0;
    entry->metadata = strdup(metadata);
    entry->metadata_size = strlen(metadata);
    rd_kafka_resp_err_t code = rd_kafka_commit(handle, list, 0);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(group, rd_kafka_err2str(code));
    }
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_destroy(handle);
    return 0;
}

/* The answer to an admin request. */
static rd_kafka_event_t *await_result(rd_kafka_queue_t *queue, const char *name)
{
    rd_kafka_event_t *event = rd_kafka_queue_poll(queue, TIMEOUT_MS);
    if (event == NULL || rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(name, event == NULL ? "no answer" : rd_kafka_event_error_string(event));
    }
    return event;
}

/* Waits until the broker shows the topic with these settings: it hears of them after the controller. */
static void await_settings(rd_kafka_t *handle, rd_kafka_queue_t *queue, const char *topic, char **settings)
{
    rd_kafka_ConfigResource_t *resource = rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic);
    for (int shown = 0; !shown && !stopped; rd_kafka_poll(handle, 10)) {
        size_t count;
        rd_kafka_DescribeConfigs(handle, &resource, 1, NULL, queue);
        rd_kafka_event_t *event = await_result(queue, topic);
        const rd_kafka_ConfigResource_t *found = *rd_kafka_DescribeConfigs_result_resources(event, &count);
        const rd_kafka_ConfigEntry_t **entries = rd_kafka_ConfigResource_configs(found, &count);
        shown = count > 0;
        for (size_t i = 0; i < count; i++) {
            for (char **at = settings; *at != NULL; at += 2) {
                shown &= strcmp(rd_kafka_ConfigEntry_name(entries[i]), at[0]) != 0 ||
                         strcmp(rd_kafka_ConfigEntry_value(entries[i]), at[1]) == 0;
            }
        }
        rd_kafka_event_destroy(event);
    }
    rd_kafka_ConfigResource_destroy(resource);
}

/* settings: names and values in turn, then NULL. */
static int configure(const char *brokers, const char *topic, char **settings)
{
    size_t count;
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, rd_kafka_conf_new());
    rd_kafka_queue_t *queue = rd_kafka_queue_new(handle);
    rd_kafka_ConfigResource_t *resource = rd_kafka_ConfigResource_new(RD_KAFKA_RESOURCE_TOPIC, topic);
    for (char **at = settings; *at != NULL; at += 2) {
        rd_kafka_ConfigResource_set_config(resource, at[0], at[1]);
    }
    rd_kafka_AlterConfigs(handle, &resource, 1, NULL, queue);
    rd_kafka_event_t *event = await_result(queue, topic);
    rd_kafka_resp_err_t code = rd_kafka_ConfigResource_error(*rd_kafka_AlterConfigs_result_resources(event, &count));
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(topic, rd_kafka_err2str(code));
    }
    await_settings(handle, queue, topic, settings);
    rd_kafka_event_destroy(event);
    rd_kafka_ConfigResource_destroy(resource);
    rd_kafka_queue_destroy(queue);
    rd_kafka_destroy(handle);
    return 0;
}

static int forget(const char *brokers, const char *group)
{
    size_t count;
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, rd_kafka_conf_new());
    rd_kafka_queue_t *queue = rd_kafka_queue_new(handle);
    rd_kafka_DeleteGroup_t *order = rd_kafka_DeleteGroup_new(group);
    rd_kafka_DeleteGroups(handle, &order, 1, NULL, queue);
    rd_kafka_event_t *event = await_result(queue, group);
    const rd_kafka_error_t *error = rd_kafka_group_result_error(*rd_kafka_DeleteGroups_result_groups(event, &count));
    if (error != NULL) {
        die(group, rd_kafka_error_string(error));
    }
    rd_kafka_event_destroy(event);
    rd_kafka_DeleteGroup_destroy(order);
    rd_kafka_queue_destroy(queue);
    rd_kafka_destroy(handle);
    return 0;
}

static int join(const char *brokers, const char *topic, const char *group)
{
    rd_kafka_conf_t *conf = consumer_conf("read_committed");
    set(conf, "group.id", group);
    rd_kafka_t *handle = client(RD_KAFKA_CONSUMER, brokers, conf);
    rd_kafka_topic_partition_list_t *list = rd_kafka_topic_partition_list_new(1);
    (void)rd_kafka_topic_partition_list_add(list, topic, RD_KAFKA_PARTITION_UA);
    (void)rd_kafka_poll_set_consumer(handle);
    rd_kafka_resp_err_t code = rd_kafka_subscribe(handle, list);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(group, rd_kafka_err2str(code));
    }
    for (int joined = 0; !stopped;) {
        rd_kafka_message_t *message = rd_kafka_consumer_poll(handle, 50);
        if (message != NULL) {
            rd_kafka_message_destroy(message);
        }
        rd_kafka_topic_partition_list_t *assigned = NULL;
        if (!joined && rd_kafka_assignment(handle, &assigned) == RD_KAFKA_RESP_ERR_NO_ERROR) {
            joined = assigned->cnt > 0;
            printf("%s", joined ? "joined\n" : "");
            fflush(stdout);
            rd_kafka_topic_partition_list_destroy(assigned);
        }
    }
    rd_kafka_topic_partition_list_destroy(list);
    rd_kafka_consumer_close(handle);
    rd_kafka_destroy(handle);
    return 0;
}

static int resize(const char *brokers, const char *topic, size_t count)
{
    char err[512];
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, rd_kafka_conf_new());
    rd_kafka_queue_t *queue = rd_kafka_queue_new(handle);
    if (count > 0) {
        rd_kafka_NewPartitions_t *order = rd_kafka_NewPartitions_new(topic, count, err, sizeof(err));
        rd_kafka_CreatePartitions(handle, &order, 1, NULL, queue);
        rd_kafka_NewPartitions_destroy(order);
    } else {
        rd_kafka_DeleteTopic_t *order = rd_kafka_DeleteTopic_new(topic);
        rd_kafka_DeleteTopics(handle, &order, 1, NULL, queue);
        rd_kafka_DeleteTopic_destroy(order);
    }
    rd_kafka_event_t *event = rd_kafka_queue_poll(queue, TIMEOUT_MS);
    if (event == NULL || rd_kafka_event_error(event) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(topic, event == NULL ? "no answer" : rd_kafka_event_error_string(event));
    }
    size_t nresults;
    const rd_kafka_topic_result_t *result = count > 0 ? *rd_kafka_CreatePartitions_result_topics(event, &nresults)
                                                      : *rd_kafka_DeleteTopics_result_topics(event, &nresults);
    if (rd_kafka_topic_result_error(result) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(topic, rd_kafka_err2str(rd_kafka_topic_result_error(result)));
    }
    while ((size_t)(count > 0 ? partitions(handle, topic) : 0) < count && !stopped) { /* the broker hears of it later */
        rd_kafka_poll(handle, 10);
    }
    rd_kafka_event_destroy(event);
    rd_kafka_queue_destroy(queue);
    rd_kafka_destroy(handle);
    return 0;
}

/* --- producers that a test drives ------------------------------------------------------------------------------------- */

enum { DRIVEN_MAX = 64, DRIVEN_TIMEOUT_MS = 120000 };

struct driven {
    char *name;
    rd_kafka_t *handle;
};

static void note_offset(rd_kafka_t *handle, const rd_kafka_message_t *message, void *opaque)
{
    delivered(handle, message, opaque);
    *(int64_t *)message->_private = message->offset;
}

/* The next line of the input without its end, or NULL. The caller frees it. */
static char *read_line(void)
{
    char *line = NULL;
    size_t cap = 0;
    ssize_t len = getline(&line, &cap, stdin);
    if (len <= 0) {
        free(line);
        return NULL;
    }
    line[len - 1] = '\0';
    return line;
}

static char *next_word(char **words)
{
    char *word = strsep(words, "\t");
    if (word == NULL) {
        die("input", "a line has too few words");
    }
    return word;
}

static char *next_bytes(char **words, size_t *out_len)
{
    char *word = next_word(words);
    int is_null = strcmp(word, "\\N") == 0;
    *out_len = is_null ? 0 : strlen(word);
    return is_null ? NULL : word;
}

static void must(const char *what, rd_kafka_error_t *error)
{
    if (error != NULL) {
        die(what, rd_kafka_error_string(error));
    }
}

static rd_kafka_t *open_driven(const char *brokers, char *settings)
{
    int is_transactional = 0;
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    set(conf, "enable.idempotence", "true");
    set(conf, "linger.ms", "1000");
    set(conf, "retry.backoff.ms", "10");
    set(conf, "socket.nagle.disable", "true");
    rd_kafka_conf_set_dr_msg_cb(conf, note_offset);
    while (settings != NULL) {
        char *value = next_word(&settings);
        const char *key = strsep(&value, "=");
        set(conf, key, value);
        is_transactional |= strcmp(key, "transactional.id") == 0;
    }
    rd_kafka_t *handle = client(RD_KAFKA_PRODUCER, brokers, conf);
    if (is_transactional) {
        must("open", rd_kafka_init_transactions(handle, DRIVEN_TIMEOUT_MS));
    }
    return handle;
}

static void send_record(rd_kafka_t *handle, const char *topic, int32_t partition, char *words, int64_t *out_offset)
{
    size_t key_len, value_len, len;
    int64_t timestamp_ms = (int64_t)number_of(next_word(&words));
    char *key = next_bytes(&words, &key_len);
    char *value = next_bytes(&words, &value_len);
    rd_kafka_headers_t *headers = rd_kafka_headers_new(0);
    while (words != NULL) {
        const char *name = next_word(&words);
        const char *bytes = next_bytes(&words, &len);
        rd_kafka_header_add(headers, name, -1, bytes, (ssize_t)len);
    }
    rd_kafka_resp_err_t code =
        rd_kafka_producev(handle, RD_KAFKA_V_TOPIC(topic), RD_KAFKA_V_PARTITION(partition), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                          RD_KAFKA_V_TIMESTAMP(timestamp_ms), RD_KAFKA_V_KEY(key, key_len), RD_KAFKA_V_VALUE(value, value_len),
                          RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_OPAQUE(out_offset), RD_KAFKA_V_END);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die("send", rd_kafka_err2str(code));
    }
}

static void send_records(rd_kafka_t *handle, char *words)
{
    const char *topic_name = next_word(&words);
    int32_t partition = (int32_t)number_of(next_word(&words));
    size_t count = (size_t)number_of(next_word(&words));
    int64_t *offsets = calloc(count, sizeof(*offsets));
    (void)partitions(handle, topic_name); /* asks the brokers, since the partition may be new */
    for (size_t i = 0; i < count; i++) {
        char *line = read_line();
        send_record(handle, topic_name, partition, line, &offsets[i]);
        free(line);
    }
    if (rd_kafka_flush(handle, DRIVEN_TIMEOUT_MS) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        die(topic_name, "the brokers have not taken the records in time");
    }
    for (size_t i = 0; i < count; i++) {
        printf("%s%" PRId64, i == 0 ? "" : "\t", offsets[i]);
    }
    free(offsets);
}

static void obey(rd_kafka_t *handle, const char *order, char *words)
{
    if (strcmp(order, "send") == 0) {
        send_records(handle, words);
    } else if (strcmp(order, "begin") == 0) {
        must(order, rd_kafka_begin_transaction(handle));
    } else if (strcmp(order, "commit") == 0) {
        must(order, rd_kafka_commit_transaction(handle, -1));
    } else if (strcmp(order, "abort") == 0) {
        must(order, rd_kafka_abort_transaction(handle, -1));
    } else {
        die(order, "unknown order");
    }
}

static int drive(const char *brokers)
{
    static struct driven producers[DRIVEN_MAX];
    int count = 0;
    for (char *line; (line = read_line()) != NULL; free(line)) {
        char *words = line;
        const char *order = next_word(&words);
        const char *name = next_word(&words);
        int at = 0;
        while (at < count && strcmp(producers[at].name, name) != 0) {
            at++;
        }
        if (at < count) {
            obey(producers[at].handle, order, words);
        } else if (strcmp(order, "open") == 0 && count < DRIVEN_MAX) {
            producers[count++] = (struct driven){.name = strdup(name), .handle = open_driven(brokers, words)};
        } else {
            die(name, "no such producer, or too many");
        }
        putchar('\n');
        fflush(stdout);
    }
    return 0;
}

int main(int argc, char **argv)
{
    signal(SIGTERM, on_signal);
    signal(SIGINT, on_signal);
    if (argc == 3 && strcmp(argv[1], "drive") == 0) {
        return drive(argv[2]);
    }
    const char *verb = argc >= 4 ? argv[1] : "";
    if (strcmp(verb, "create") == 0 && argc >= 5) {
        return create(argv[2], argv[3], (int)number_of(argv[4]), argv + 5);
    }
    if (strcmp(verb, "produce") == 0) {
        return produce(argv[2], argv[3], argc > 4 ? number_of(argv[4]) : 0);
    }
    if (strcmp(verb, "consume") == 0) {
        return consume(argv[2], argv[3], argc > 4 ? "read_uncommitted" : "read_committed");
    }
    if (strcmp(verb, "count") == 0) {
        return count_records(argv[2], argv[3]);
    }
    if (strcmp(verb, "stamp") == 0 && argc == 6) {
        return stamp(argv[2], argv[3], number_of(argv[4]), number_of(argv[5]));
    }
    if (strcmp(verb, "relay") == 0 && argc == 5) {
        return relay(argv[2], argv[3], argv[4]);
    }
    if (strcmp(verb, "resize") == 0 && argc == 5) {
        return resize(argv[2], argv[3], (size_t)number_of(argv[4]));
    }
    if (strcmp(verb, "offsets") == 0) {
        return offsets(argv[2], argv[3]);
    }
    if (strcmp(verb, "configure") == 0 && argc % 2 == 0) {
        return configure(argv[2], argv[3], argv + 4);
    }
    if (strcmp(verb, "commit") == 0 && argc == 6) {
        return commit(argv[2], argv[3], argv[4], argv[5]);
    }
    if (strcmp(verb, "forget") == 0) {
        return forget(argv[2], argv[3]);
    }
    if (strcmp(verb, "committed") == 0 && argc == 5) {
        return committed(argv[2], argv[3], argv[4]);
    }
    if (strcmp(verb, "join") == 0 && argc == 5) {
        return join(argv[2], argv[3], argv[4]);
    }
    fprintf(stderr, "usage: kafka-tool create|produce|consume|count|stamp|relay|resize|offsets|committed|join BROKERS TOPIC ...: see the head of kafka_tool.c\n");
    return 2;
}
