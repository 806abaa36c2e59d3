/*
 * The source operator with the Kafka connector: discovered partitions in checkpoints and watermarks.
 * A mock cluster cannot add partitions, so sources are given fewer than the topic has.
 */
#include "taskmanager/connectors/kafka/kafka_watch.h"

#include "common/runtime/sync.h"
#include "taskmanager/connectors/kafka/kafka_probe.h"
#include "taskmanager/connectors/kafka/kafka_source_splits.h"
#include "taskmanager/io/conn_test_kit.h"
#include "taskmanager/operators/source.h"

#include <librdkafka/rdkafka_mock.h>

enum { PARTITIONS = 4, TIMEOUT_MS = 60000, INTERVAL_MS = 300000, BACKOFF_MS = 10 };

/* Each partition of the topic begins with one row, at second 10 - its number. Only partition 0 is listed.
 * Broker 1 leads the even partitions, and broker 2 the odd ones. */
static struct {
    struct conn_kit kit;
    struct weir_schema *schema;
    rd_kafka_t *producer;
    rd_kafka_mock_cluster_t *cluster;
    struct weir_source_op *op;
    struct weir_mutex mutex; /* guards woken */
    struct weir_cond cond;
    bool woken;
    /* What the operator has given since it was opened. */
    char rows[PARTITIONS + 1]; /* a digit for each partition */
    int64_t watermark_ms, wait_ms;
    bool idle, ended;
    struct weir_error err;
} rig;

static void on_wake(void *ctx)
{
    (void)ctx;
    weir_mutex_lock(&rig.mutex);
    rig.woken = true;
    weir_cond_signal(&rig.cond);
    weir_mutex_unlock(&rig.mutex);
}

/* The reader may pause by the virtual clock before it asks for the leaders again, so a little time passes in each silent second. */
static void wait_wake(void)
{
    weir_mutex_lock(&rig.mutex);
    for (int silent_s = 0; !rig.woken;) {
        if (!weir_cond_wait_until(&rig.cond, &rig.mutex, weir_clock_mono_ns(weir_clock_real()) + 1000000000)) {
            ck_assert_msg(++silent_s < TIMEOUT_MS / 1000, "no wake; rows %s", rig.rows);
            weir_clock_virtual_advance(&rig.kit.clock, BACKOFF_MS * INT64_C(1000000));
        }
    }
    rig.woken = false;
    weir_mutex_unlock(&rig.mutex);
}

static void produce(int32_t partition, int second)
{
    char text[64];
    size_t len = (size_t)snprintf(text, sizeof(text), "{\"id\":%d,\"at\":\"1970-01-01 00:00:%02dZ\"}", partition, second);
    rd_kafka_resp_err_t code = rd_kafka_producev(rig.producer, RD_KAFKA_V_TOPIC("topic"), RD_KAFKA_V_PARTITION(partition),
                                                 RD_KAFKA_V_VALUE(text, len), RD_KAFKA_V_MSGFLAGS(RD_KAFKA_MSG_F_COPY),
                                                 RD_KAFKA_V_END);
    ck_assert_int_eq(code, 0);
}

static void set_option(const char *key, const char *value)
{
    rig.kit.options[rig.kit.table.noptions++] = (struct weir_option){.key = key, .value = value};
}

static void setup(void)
{
    static const char *const columns[] = {"id", "BIGINT", NULL};
    static const char *const options[] = {"topic", "topic", "properties.fetch.max.wait.ms", "5", "properties.retry.backoff.ms", "10", NULL};
    const struct weir_field fields[] = {{"id", {.id = WEIR_TYPE_BIGINT}}, {"at", {.id = WEIR_TYPE_TIMESTAMP_LTZ, .precision = 3}}};
    char text[512];
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    ck_assert_int_eq(rd_kafka_conf_set(conf, "test.mock.num.brokers", "2", text, sizeof(text)), RD_KAFKA_CONF_OK);
    ck_assert_int_eq(rd_kafka_conf_set(conf, "log_level", "2", text, sizeof(text)), RD_KAFKA_CONF_OK);
    rig.producer = rd_kafka_new(RD_KAFKA_PRODUCER, conf, text, sizeof(text));
    rig.cluster = rd_kafka_handle_mock_cluster(rig.producer);
    ck_assert_int_eq(rd_kafka_mock_topic_create(rig.cluster, "topic", PARTITIONS, 1), 0);
    for (int32_t partition = 0; partition < PARTITIONS; partition++) {
        ck_assert_int_eq(rd_kafka_mock_partition_set_leader(rig.cluster, "topic", partition, 1 + partition % 2), 0);
    }
    for (int32_t partition = 0; partition < PARTITIONS; partition++) {
        produce(partition, 10 - partition);
    }
    uint32_t count; /* by itself the producer would ask only after a second */
    ck_assert_int_eq(weir__kafka_partitions(rig.producer, "topic", TIMEOUT_MS, &count, &rig.err), WEIR_OK);
    ck_assert_int_eq(rd_kafka_flush(rig.producer, TIMEOUT_MS), 0);
    conn_kit_init(&rig.kit, "kafka", columns, options);
    set_option("properties.bootstrap.servers", rd_kafka_mock_cluster_bootstraps(rig.cluster));
    ck_assert_int_eq(weir_schema_create(fields, 2, 1, &rig.schema, &rig.err), WEIR_OK);
    rig.kit.table.schema = rig.schema;
    rig.kit.table.has_watermark = true;
    rig.kit.ctx.wake = on_wake;
    weir_mutex_init(&rig.mutex);
    weir_cond_init(&rig.cond);
}

static void teardown(void)
{
    weir_source_op_close(rig.op);
    rd_kafka_destroy(rig.producer);
    conn_kit_fini(&rig.kit);
    weir_schema_unref(rig.schema);
}

static struct weir_split listed_split(struct weir_buf *data)
{
    weir__kafka_split_encode(&(struct weir_kafka_split){.stop = WEIR_KAFKA_UNBOUNDED, .topic = weir_slice_str("topic")}, data);
    return (struct weir_split){.id = weir_slice_str("topic/0"), .data = weir_buf_slice(data)};
}

/* Opens a subtask in place of the last one, from these parts of a checkpoint. */
static void open_subtask(uint32_t subtask, uint32_t parallelism, const struct weir_buf *parts, uint32_t nparts)
{
    weir_source_op_close(rig.op);
    memset(rig.rows, '0', PARTITIONS);
    rig.watermark_ms = INT64_MIN;
    rig.idle = false;
    rig.wait_ms = 0;
    rig.kit.ctx.subtask = subtask;
    rig.kit.ctx.parallelism = parallelism;
    ck_assert_msg(weir_source_op_open(&rig.kit.ctx, &rig.op, &rig.err) == WEIR_OK, "%s", rig.err.text);
    struct weir_buf data = {0};
    struct weir_split listed = listed_split(&data);
    uint32_t nlisted = subtask == 0;
    bool own = nparts == parallelism;
    for (uint32_t i = 0; i < nparts; i++) {
        if (!own || i == subtask) {
            ck_assert_int_eq(weir_source_op_restore(rig.op, &listed, nlisted, own, weir_buf_slice(&parts[i]), &rig.err), WEIR_OK);
        }
    }
    if (nparts > 0) {
        ck_assert_int_eq(weir_source_op_restored(rig.op, &listed, nlisted, &rig.err), WEIR_OK);
    } else if (nlisted > 0) {
        ck_assert_int_eq(weir_source_op_add_split(rig.op, listed, &rig.err), WEIR_OK);
    }
    weir_buf_fini(&data);
}

/* One poll, after a wake if the last one found nothing to do. */
static void step(void)
{
    struct weir_source_event event;
    if (rig.wait_ms != 0) {
        wait_wake();
    }
    enum weir_rc rc = weir_source_op_poll(rig.op, weir_clock_mono_ms(rig.kit.ctx.clock), &event, &rig.err);
    ck_assert_msg(rc == WEIR_OK, "%s", rig.err.text);
    for (uint32_t row = 0; event.batch != NULL && row < weir_batch_rows(event.batch); row++) {
        rig.rows[WEIR_COLUMN_VALUES(&event.batch->cols[0], int64_t)[row]]++;
    }
    weir_batch_unref(event.batch);
    rig.watermark_ms = event.kind == WEIR_SOURCE_WATERMARK ? event.watermark_ms : rig.watermark_ms;
    rig.wait_ms = event.kind == WEIR_SOURCE_NOTHING ? event.wait_ms : 0;
    rig.idle = event.kind == WEIR_SOURCE_IDLE || (rig.idle && event.kind == WEIR_SOURCE_NOTHING);
    rig.ended = event.kind == WEIR_SOURCE_END;
}

/* Polls until exactly these rows have come and there is nothing more to do. */
static void read_rows(const char *rows)
{
    while (strcmp(rig.rows, rows) != 0 || rig.wait_ms == 0) {
        step();
        for (int i = 0; i < PARTITIONS; i++) {
            ck_assert_msg(rig.rows[i] <= rows[i], "rows %s, expected %s", rig.rows, rows);
        }
    }
}

static void pass_ms(int64_t ms)
{
    weir_clock_virtual_advance(&rig.kit.clock, ms * 1000000);
    rig.wait_ms = 0;
    step();
}

/* Lets time pass in steps, until so many splits are idle. The probe asks by the real clock, so each
 * step leaves it real time. */
static void await_idle_splits(uint32_t count)
{
    int64_t deadline_ms = weir_clock_mono_ms(weir_clock_real()) + TIMEOUT_MS;
    while (weir_source_op_stats(rig.op).idle_splits != count || rig.wait_ms == 0) {
        ck_assert_int_lt(weir_clock_mono_ms(weir_clock_real()), deadline_ms);
        (void)rd_kafka_poll(rig.producer, 10);
        pass_ms(10);
    }
}

/* (SOURCE-6, SOURCE-7) Subtask 0 of 2 has not looked yet when the checkpoint is taken, and subtask 1 has. */
START_TEST(new_partitions_are_read_once_at_any_parallelism)
{
    struct weir_buf parts[2] = {0};
    open_subtask(0, 2, NULL, 0);
    weir_source_op_snapshot(rig.op, 1, &parts[0]);
    read_rows("1010");
    ck_assert_int_eq(rig.watermark_ms, 7999);
    weir_source_op_committed(rig.op, 1); /* which does not have partition 2 */
    open_subtask(1, 2, NULL, 0);
    read_rows("0101");
    ck_assert(!rig.idle);
    weir_source_op_snapshot(rig.op, 1, &parts[1]);
    for (int32_t partition = 0; partition < PARTITIONS; partition++) {
        produce(partition, 20);
    }
    static const struct {
        uint32_t subtask, parallelism;
        const char *rows;
    } restored[] = {{1, 2, "0101"}, {0, 1, "2121"}, {0, 3, "2001"}, {2, 3, "0020"}};
    for (size_t i = 0; i < sizeof(restored) / sizeof(restored[0]); i++) {
        open_subtask(restored[i].subtask, restored[i].parallelism, parts, 2);
        while (rig.watermark_ms != 19999) {
            step();
        }
        ck_assert_str_eq(rig.rows, restored[i].rows);
    }
    weir_buf_fini(&parts[0]);
    weir_buf_fini(&parts[1]);
}
END_TEST

/* (WATCH-1, WATCH-3) */
START_TEST(an_idle_subtask_gets_a_partition_once_the_level_has_risen)
{
    static _Atomic uint32_t level = WEIR_LEVEL_0_1;
    rig.kit.ctx.level = WEIR_LEVEL_0_1;
    rig.kit.ctx.cluster_level = &level;
    open_subtask(1, 3, NULL, 0);
    while (rig.wait_ms != INTERVAL_MS) {
        step();
    }
    ck_assert(rig.idle);
    level = WEIR_LEVEL_0_2;
    pass_ms(INTERVAL_MS - 1);
    ck_assert_int_eq(rig.wait_ms, 1);
    ck_assert_str_eq(rig.rows, "0000");
    pass_ms(1);
    read_rows("0100");
    ck_assert_int_eq(rig.watermark_ms, 8999);
}
END_TEST

START_TEST(nothing_is_looked_for_when_bounded_or_turned_off)
{
    set_option("scan.bounded.mode", "latest-offset");
    open_subtask(1, 2, NULL, 0);
    step();
    step();
    ck_assert(rig.ended);
    rig.kit.table.noptions--;
    set_option("scan.topic-partition-discovery.interval", "0");
    open_subtask(1, 2, NULL, 0);
    step();
    ck_assert(rig.idle);
}
END_TEST

/* (SOURCE-7, WATCH-5) */
START_TEST(nothing_is_idle_before_a_broker_has_answered)
{
    ck_assert_int_eq(rd_kafka_mock_broker_set_down(rig.cluster, 1), 0);
    ck_assert_int_eq(rd_kafka_mock_broker_set_down(rig.cluster, 2), 0);
    rig.kit.settings.idle_timeout_ms = 1000;
    open_subtask((uint32_t)_i, 2, NULL, 0); /* with a listed partition, and without */
    for (int i = 0; i < 100; i++) {
        pass_ms(1000);
        ck_assert(!rig.idle);
        ck_assert_uint_eq(weir_source_op_stats(rig.op).idle_splits, 0);
    }
}
END_TEST

static const char *const readers[] = {"weir", "librdkafka"};

/* (KAFKASOURCE-10) Broker 2 goes away while all partitions are idle. The other broker's records must
 * not move the watermark past those that wait there. */
START_TEST(a_partition_is_not_idle_while_its_broker_is_away)
{
    rig.kit.settings.idle_timeout_ms = 3600000;
    set_option("scan.watermark.idle-timeout", "100 ms"); /* the table's own timeout wins */
    set_option("scan.client", readers[_i]);
    if (_i == 0 && rd_kafka_version() >= 0x02010000) { /* from version 9 on, the mock's answers end with their tagged fields twice */
        ck_assert_int_eq(rd_kafka_mock_set_apiversion(rig.cluster, 3 /* Metadata */, 0, 8), 0);
    }
    open_subtask(0, 1, NULL, 0);
    read_rows("1111");
    await_idle_splits(PARTITIONS);
    ck_assert(rig.idle);
    int64_t before_ms = rig.watermark_ms;

    ck_assert_int_eq(rd_kafka_mock_broker_set_down(rig.cluster, 2), 0);
    await_idle_splits(0);
    ck_assert(!rig.idle);
    produce(0, 50);
    produce(2, 50);
    read_rows("2121");
    for (int i = 0; i < 100; i++) {
        pass_ms(WEIR_KAFKA_PROBE_VALID_MS / 100);
    }
    ck_assert_int_eq(rig.watermark_ms, before_ms);

    ck_assert_int_eq(rd_kafka_mock_broker_set_up(rig.cluster, 2), 0);
    await_idle_splits(PARTITIONS);
    ck_assert(rig.idle);
}
END_TEST

/* (SOURCE-9) Partition 0 stands at second 10, and partition 2 at second 8. In the second run, partition
 * 2 gives a row after the restore, so it is the last to be idle. */
START_TEST(restored_partitions_that_become_idle_together_free_the_watermark)
{
    struct weir_buf parts[2] = {0};
    open_subtask(0, 2, NULL, 0);
    read_rows("1010");
    ck_assert_int_eq(rig.watermark_ms, 7999);
    weir_source_op_snapshot(rig.op, 1, &parts[0]);
    rig.kit.settings.idle_timeout_ms = 100;
    open_subtask(0, 2, parts, 2);
    if (_i == 1) {
        produce(2, 9);
        read_rows("0010");
    }
    await_idle_splits(2);
    ck_assert(rig.idle);
    ck_assert_int_eq(rig.watermark_ms, _i == 0 ? 9999 : 8999);
    weir_buf_fini(&parts[0]);
}
END_TEST

static void refuse_split(void *ctx, struct weir_split split)
{
    (void)ctx, (void)split;
    ck_abort();
}

/* Returns the broker's address. It stays up, because newer mocks leave a broker that is down out of their metadata. */
static const char *silence_second_broker(void)
{
    ck_assert_int_eq(rd_kafka_mock_broker_set_rtt(rig.cluster, 2, 10 * TIMEOUT_MS), 0);
    return strchr(rd_kafka_mock_cluster_bootstraps(rig.cluster), ',') + 1;
}

/* The bootstrap server answers, but the leader of the odd partitions cannot be reached. */
START_TEST(a_leader_that_cannot_be_reached_is_named_by_its_advertised_address)
{
    const char *second = silence_second_broker();
    set_option("scan.startup.mode", "earliest-offset");
    for (int64_t timeout_ms = 500; strstr(rig.err.text, "advertise") == NULL && timeout_ms < TIMEOUT_MS; timeout_ms *= 2) {
        ck_assert_int_eq(weir__kafka_splits_list(&rig.kit.table, timeout_ms, refuse_split, NULL, &rig.err), WEIR_EXTERNAL);
    }
    const char *advice = strstr(rig.err.text, "the brokers advertise ");
    ck_assert_msg(advice != NULL && strstr(advice, second) != NULL, "%s", rig.err.text);
}
END_TEST

/* A sink may not wait for an answer, so it tells what its client has logged. */
START_TEST(a_client_knows_which_advertised_address_it_could_not_reach)
{
    const char *second = silence_second_broker();
    const char *both = rd_kafka_mock_cluster_bootstraps(rig.cluster);
    char first[64];
    rd_kafka_conf_t *conf;
    struct weir_kafka_client *client;
    (void)snprintf(first, sizeof(first), "%.*s", (int)strcspn(both, ","), both);
    set_option("properties.socket.connection.setup.timeout.ms", "1000");
    ck_assert_int_eq(weir__kafka_conf_create(&rig.kit.table, WEIR_KAFKA_PRODUCER, &conf, &rig.err), WEIR_OK);
    /* The client must learn the second address from the metadata. */
    ck_assert_int_eq(rd_kafka_conf_set(conf, "bootstrap.servers", first, NULL, 0), RD_KAFKA_CONF_OK);
    ck_assert_int_eq(weir__kafka_client_create(NULL, "t", WEIR_KAFKA_PRODUCER, conf, &client, &rig.err), WEIR_OK);
    ck_assert_int_eq(rd_kafka_producev(weir__kafka_client_handle(client), RD_KAFKA_V_TOPIC("topic"), RD_KAFKA_V_PARTITION(1),
                                       RD_KAFKA_V_END), 0);
    for (int waited_ms = 0; strstr(rig.err.text, second) == NULL; waited_ms += 100) {
        ck_assert_int_lt(waited_ms, TIMEOUT_MS);
        (void)rd_kafka_poll(weir__kafka_client_handle(client), 100);
        (void)weir_error_set(&rig.err, WEIR_EXTERNAL, "timed out");
        weir__kafka_client_add_cause(client, &rig.err);
    }
    weir__kafka_client_destroy(client);
}
END_TEST

/* (WATCH-4) The periodic look gets the wrong answer, and librdkafka reports each partition as lost. */
START_TEST(a_wrong_unknown_topic_does_not_end_a_running_source)
{
    struct weir_log_sink *sink = weir_log_sink_create(-1, weir_clock_real(), WEIR_LOG_WARN);
    struct weir_log *log = weir_log_create(sink);
    struct weir_buf heard = {0};
    rig.kit.ctx.log = log;
    open_subtask(0, 1, NULL, 0);
    read_rows("1111");
    rd_kafka_mock_topic_set_error(rig.cluster, "topic", RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART);
    pass_ms(INTERVAL_MS);
    while (heard.len == 0) {
        step();
        weir_log_sink_recent(sink, weir_slice_str("UNKNOWN_"), 1, &heard);
    }
    rd_kafka_mock_topic_set_error(rig.cluster, "topic", RD_KAFKA_RESP_ERR_NO_ERROR);
    produce(2, 20);
    read_rows("1121");
    weir_source_op_close(rig.op);
    rig.op = NULL;
    weir_buf_fini(&heard);
    weir_log_destroy(log);
    weir_log_sink_destroy(sink);
}
END_TEST

START_TEST(quiet_partitions_are_counted)
{
    open_subtask(0, 2, NULL, 0);
    read_rows("1010");
    ck_assert_uint_eq(weir_source_op_stats(rig.op).quiet_partitions, 0);
    ck_assert_int_eq(rig.wait_ms, WEIR_SOURCE_QUIET_MS);
    pass_ms(WEIR_SOURCE_QUIET_MS);
    produce(0, 30);
    read_rows("2010");
    struct weir_source_stats stats = weir_source_op_stats(rig.op);
    ck_assert_uint_eq(stats.quiet_partitions, 1);
    ck_assert_uint_eq(stats.quiet_partition, 2);
    ck_assert_int_eq(stats.leading_watermark_ms, 29999);
}
END_TEST

START_TEST(the_rows_of_an_idle_partition_are_counted_until_it_has_caught_up)
{
    rig.kit.settings.idle_timeout_ms = 100;
    open_subtask(0, 2, NULL, 0);
    read_rows("1010");
    await_idle_splits(2);
    produce(0, 30);
    read_rows("2010");
    ck_assert_int_eq(rig.watermark_ms, 29999);
    uint64_t rows_before = weir_source_op_stats(rig.op).idle_split_rows;
    produce(2, 20);
    read_rows("2020");
    produce(2, 30); /* it has caught up */
    read_rows("2030");
    produce(2, 31);
    read_rows("2040");
    ck_assert_uint_eq(weir_source_op_stats(rig.op).idle_splits, 0);
    ck_assert_uint_eq(weir_source_op_stats(rig.op).idle_split_rows, rows_before + 2);
}
END_TEST

/* (SOURCE-2) */
START_TEST(a_partition_has_a_backlog_until_its_last_record_is_handed_out)
{
    enum { ROWS = WEIR_BATCH_ROWS_MAX + 100 };
    for (int row = 1; row < ROWS; row++) {
        produce(0, 10);
    }
    ck_assert_int_eq(rd_kafka_flush(rig.producer, TIMEOUT_MS), 0);
    const struct weir_source_vtable *kafka = weir_conn_source("kafka");
    struct weir_source *source;
    struct weir_buf data = {0};
    uint32_t number;
    ck_assert_int_eq(kafka->create(&rig.kit.ctx, &source, &rig.err), WEIR_OK);
    ck_assert_int_eq(kafka->add_split(source, listed_split(&data), weir_slice(NULL, 0), &number, &rig.err), WEIR_OK);
    ck_assert(!kafka->split_has_backlog(source, number));
    ck_assert_int_eq(kafka->split_confirmed_ms(source, number), WEIR_UNCONFIRMED);
    for (uint32_t rows = 0; rows < ROWS;) {
        struct weir_source_poll poll;
        enum weir_rc rc = kafka->poll(source, &poll, &rig.err);
        ck_assert_msg(rc == WEIR_OK || rc == WEIR_AGAIN, "%s", rig.err.text);
        if (poll.batch != NULL) {
            rows += weir_batch_rows(poll.batch);
            weir_batch_unref(poll.batch);
            ck_assert(kafka->split_has_backlog(source, number) == (rows < ROWS));
        } else if (rc == WEIR_AGAIN) {
            wait_wake();
        }
    }
    kafka->destroy(source);
    weir_buf_fini(&data);
}
END_TEST

Suite *source_kafka_suite(void);
Suite *source_kafka_suite(void)
{
    Suite *suite = suite_create("source_kafka");
    TCase *tc = tcase_create("all");
    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, new_partitions_are_read_once_at_any_parallelism);
    tcase_add_test(tc, an_idle_subtask_gets_a_partition_once_the_level_has_risen);
    tcase_add_test(tc, nothing_is_looked_for_when_bounded_or_turned_off);
    tcase_add_loop_test(tc, nothing_is_idle_before_a_broker_has_answered, 0, 2);
    tcase_add_loop_test(tc, a_partition_is_not_idle_while_its_broker_is_away, 0, 2);
    tcase_add_loop_test(tc, restored_partitions_that_become_idle_together_free_the_watermark, 0, 2);
    tcase_add_test(tc, a_leader_that_cannot_be_reached_is_named_by_its_advertised_address);
    tcase_add_test(tc, a_client_knows_which_advertised_address_it_could_not_reach);
    tcase_add_test(tc, a_wrong_unknown_topic_does_not_end_a_running_source);
    tcase_add_test(tc, quiet_partitions_are_counted);
    tcase_add_test(tc, the_rows_of_an_idle_partition_are_counted_until_it_has_caught_up);
    tcase_add_test(tc, a_partition_has_a_backlog_until_its_last_record_is_handed_out);
    suite_add_tcase(suite, tc);
    return suite;
}
