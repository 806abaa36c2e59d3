#include "taskmanager/connectors/kafka/fetch_settings.h"

#include "taskmanager/connectors/kafka/fetch_login.h"

#include <check.h>
#include <stdio.h>

static struct weir_error err;
static struct weir_fetch_settings *settings;

/* `properties` are names and values in turn, and end with NULL. */
static enum weir_rc create(const char *servers, const char *const *properties)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_option options[20] = {{.key = "properties.bootstrap.servers", .value = servers}};
    struct weir_table_spec table = {.name = "t", .options = options, .noptions = 1};
    for (; properties != NULL && *properties != NULL; properties += 2) {
        options[table.noptions++] = (struct weir_option){.key = weir_arena_fmt(arena, "properties.%s", properties[0]), .value = properties[1]};
    }
    rd_kafka_conf_t *conf = NULL;
    ck_assert_msg(weir__kafka_conf_create(&table, WEIR_KAFKA_CONSUMER, &conf, &err) == WEIR_OK, "%s", err.text);
    enum weir_rc rc = weir__fetch_settings_create(conf, &settings, &err);
    rd_kafka_conf_destroy(conf);
    weir_arena_destroy(arena);
    return rc;
}

static void tear_down(void)
{
    weir__fetch_settings_destroy(settings);
    settings = NULL;
}

START_TEST(the_defaults_are_those_of_the_other_reader)
{
    ck_assert_int_eq(create("a:1", NULL), WEIR_OK);
    ck_assert_str_eq(settings->client_id, "weir-t");
    ck_assert(settings->read_committed && settings->checks_crcs);
    ck_assert(settings->tls == NULL && settings->login == NULL);
    ck_assert_int_eq(settings->request_timeout_ms, 60000);
    ck_assert_int_eq(settings->connect_timeout_ms, 30000);
    ck_assert_int_eq(settings->retry_backoff_ms, 100);
    ck_assert_int_eq(settings->idle_ms, 0);
}
END_TEST

START_TEST(every_property_has_its_field)
{
    static const char *const properties[] = {
        "client.id", "me", "isolation.level", "read_uncommitted", "check.crcs", "false", "fetch.max.wait.ms", "1", "fetch.min.bytes", "2",
        "fetch.max.bytes", "3", "max.partition.fetch.bytes", "4", "socket.connection.setup.timeout.ms", "5000", "request.timeout.ms", "60",
        "connections.max.idle.ms", "7", "metadata.max.age.ms", "8", "retry.backoff.ms", "9", "reconnect.backoff.ms", "10",
        "reconnect.backoff.max.ms", "11", "receive.buffer.bytes", "12", "send.buffer.bytes", "13", NULL};
    ck_assert_int_eq(create("a:1", properties), WEIR_OK);
    ck_assert_str_eq(settings->client_id, "me");
    ck_assert(!settings->read_committed && !settings->checks_crcs);
    ck_assert(settings->wait_ms == 1 && settings->min_bytes == 2 && settings->max_bytes == 3 && settings->partition_max_bytes == 4);
    ck_assert(settings->connect_timeout_ms == 5000 && settings->request_timeout_ms == 60 && settings->idle_ms == 7);
    ck_assert(settings->metadata_age_ms == 8 && settings->retry_backoff_ms == 9);
    ck_assert(settings->reconnect_backoff_ms == 10 && settings->reconnect_backoff_max_ms == 11);
    ck_assert(settings->receive_buffer_bytes == 12 && settings->send_buffer_bytes == 13);
}
END_TEST

static const struct {
    const char *servers, *expected;
    enum weir_rc rc;
} lists[] = {
    {"a:1,b:65535", "a 1;b 65535;", WEIR_OK},
    {" a , b:2,,", "a 9092;b 2;", WEIR_OK},
    {"a,b,c", "a 9092;b 9092;c 9092;", WEIR_OK},
    {"[::1]:5,[::1],::1", "::1 5;::1 9092;::1 9092;", WEIR_OK},
    {"PLAINTEXT://a:1/path,:2", "a 1;localhost 2;", WEIR_OK},
    {"a:1,SSL://b:2", NULL, WEIR_UNSUPPORTED},
    {"a:65536", NULL, WEIR_UNSUPPORTED},
    {"a:1x", NULL, WEIR_UNSUPPORTED},
    {",", NULL, WEIR_INVALID},
};

START_TEST(the_list_of_servers_is_read)
{
    ck_assert_int_eq(create(lists[_i].servers, NULL), lists[_i].rc);
    if (lists[_i].rc == WEIR_OK) {
        char text[100] = "";
        for (uint32_t i = 0; i < settings->nbootstrap; i++) {
            ck_assert_int_eq(settings->bootstrap[i].id, -1);
            (void)snprintf(text + strlen(text), sizeof(text) - strlen(text), "%s %u;", settings->bootstrap[i].host, settings->bootstrap[i].port);
        }
        ck_assert_str_eq(text, lists[_i].expected);
    }
}
END_TEST

START_TEST(a_login_and_tls_are_taken_without_reading_a_file)
{
    static const char *const properties[] = {"security.protocol", "SASL_SSL", "sasl.mechanism", "scram-sha-512", "sasl.jaas.config",
                                             "x.scram.ScramLoginModule required username=u password=p;", "ssl.truststore.type", "PEM",
                                             "ssl.truststore.location", "/no/such/file", NULL};
    ck_assert_int_eq(create("a:1", properties), WEIR_OK);
    ck_assert_ptr_nonnull(settings->tls);
    ck_assert_str_eq(settings->login->mechanism, "SCRAM-SHA-512");
    ck_assert_str_eq(settings->login->username, "u");
    ck_assert_str_eq(settings->login->password, "p");
}
END_TEST

static const struct {
    const char *properties[9], *why;
} others[] = {
    {{"client.rack", "r1"}, "client.rack"},
    {{"security.protocol", "SASL_SSL", "sasl.mechanism", "GSSAPI"}, "GSSAPI"},
    {{"security.protocol", "SASL_SSL", "sasl.mechanism", "OAUTHBEARER", "sasl.oauthbearer.token.endpoint.url", "http://127.0.0.1/", "sasl.jaas.config",
      "x.oauthbearer.OAuthBearerLoginModule required clientId=c clientSecret=s;"}, "OAUTHBEARER"},
};

START_TEST(some_settings_are_left_to_librdkafka)
{
    ck_assert_int_eq(create("a:1", others[_i].properties), WEIR_UNSUPPORTED);
    ck_assert_msg(strstr(err.text, others[_i].why) != NULL, "%s", err.text);
}
END_TEST

Suite *fetch_settings_suite(void);
Suite *fetch_settings_suite(void)
{
    Suite *suite = suite_create("fetch_settings");
    TCase *tc = tcase_create("all");
    tcase_add_checked_fixture(tc, NULL, tear_down);
    tcase_add_test(tc, the_defaults_are_those_of_the_other_reader);
    tcase_add_test(tc, every_property_has_its_field);
    tcase_add_loop_test(tc, the_list_of_servers_is_read, 0, sizeof(lists) / sizeof(lists[0]));
    tcase_add_test(tc, a_login_and_tls_are_taken_without_reading_a_file);
    tcase_add_loop_test(tc, some_settings_are_left_to_librdkafka, 0, sizeof(others) / sizeof(others[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
