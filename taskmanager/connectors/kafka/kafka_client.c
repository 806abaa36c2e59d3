#include "taskmanager/connectors/kafka/kafka_client.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/catalog/secret.h"
#include "common/data/nested.h"
#include "common/runtime/sync.h"
#include "taskmanager/connectors/kafka/kafka_age.h"
#include "taskmanager/connectors/kafka/kafka_end.h"
#include "taskmanager/connectors/kafka/kafka_record.h"
#include "taskmanager/connectors/kafka/kafka_spin.h"
#include "taskmanager/connectors/kafka/kafka_token.h"
#include "taskmanager/connectors/kafka/table/kafka_props.h"
#include "taskmanager/io/client/key_store.h"

#include <stdio.h>
#include <stdlib.h>
#include <strings.h>

enum {
    CONF_ERROR_MAX = 512,
    CLIENT_ID_MAX = 300,
    LAST_LOG_MAX = 200,
    TRY_MS = 1000,         /* the first question of weir__kafka_partitions */
    ASK_AGAIN_MS = 100,    /* after an answer that may be wrong */
    STOPPED_WAIT_MS = 100, /* until partitions that are not read any more have stopped */
    TOKENS_OWED = 2,       /* see client_on_token */
};

struct weir_kafka_client {
    rd_kafka_t *handle;
    enum weir_kafka_role role;
    struct weir_kafka_age age;
    struct weir_log *log;
    struct weir_mutex mutex; /* of what follows: librdkafka's threads write it */
    bool ending;             /* destroyed by its owner: librdkafka's farewells are not logged */
    uint32_t refs;           /* threads that have borrowed it */
    struct weir_cond unused; /* refs has become 0 */
    bool doubt;              /* it has heard of a missing topic or partition */
    uint32_t tokens_owed;    /* while it is not 0, a failed login is put down to an outage of the OAuth server */
    enum weir_rc rc;         /* the first error that will not pass */
    struct weir_error error;
    char last_log[LAST_LOG_MAX]; /* why connections fail, as librdkafka logged it last */
};

/* --- configuration ---------------------------------------------------------------------------------------------------- */

struct setting {
    const char *name, *value;
};

static const struct setting common_defaults[] = {
    {"log_level", "4"}, {"socket.keepalive.enable", "true"}, {"socket.nagle.disable", "true"}, {"log.connection.close", "false"},
};

/* Reading ahead is bounded for each partition; the broker's answers are checked as the Java client does; where to begin is the source's. */
static const struct setting consumer_defaults[] = {
    {"enable.auto.commit", "false"},
    {"enable.auto.offset.store", "false"},
    {"auto.offset.reset", "error"},
    {"isolation.level", "read_committed"},
    {"check.crcs", "true"},
    {"queued.min.messages", "1000000"},
    {"fetch.error.backoff.ms", "100"},
    /* The source judges a missing topic itself. Newer librdkafkas would hide it, and its return, for 30 s. */
    {"topic.metadata.propagation.max.ms", "0"},
};

static const struct setting producer_defaults[] = {
    {"compression.type", "lz4"}, {"batch.num.messages", "10000"}, {"linger.ms", "5"},
};

/* librdkafka's texts repeat the value: they are given on only where it is no secret. */
static enum weir_rc set_quietly(rd_kafka_conf_t *conf, const struct weir_kafka_setting *setting, struct weir_error *err)
{
    char text[CONF_ERROR_MAX];
    if (rd_kafka_conf_set(conf, setting->name, setting->value, text, sizeof(text)) == RD_KAFKA_CONF_OK) {
        return WEIR_OK;
    }
    return setting->secret ? weir_error_set(err, WEIR_INVALID, "option \"properties.%s\": librdkafka refuses its value", setting->property)
                           : weir_error_set(err, WEIR_INVALID, "option \"properties.%s\": %s", setting->property, text);
}

enum weir_rc weir__kafka_conf_set(rd_kafka_conf_t *conf, const char *name, const char *value, struct weir_error *err)
{
    char text[CONF_ERROR_MAX];
    if (rd_kafka_conf_set(conf, name, value, text, sizeof(text)) != RD_KAFKA_CONF_OK) {
        return weir_error_set(err, WEIR_INVALID, "Kafka client setting \"%s\": %s", name, text);
    }
    return WEIR_OK;
}

enum weir_rc weir__kafka_conf_set_number(rd_kafka_conf_t *conf, const char *name, int64_t value, struct weir_error *err)
{
    char text[32];
    (void)snprintf(text, sizeof(text), "%lld", (long long)value);
    return weir__kafka_conf_set(conf, name, text, err);
}

int64_t weir__kafka_conf_number(const rd_kafka_conf_t *conf, const char *name)
{
    char text[32];
    size_t text_bytes = sizeof(text);
    return rd_kafka_conf_get(conf, name, text, &text_bytes) == RD_KAFKA_CONF_OK ? strtoll(text, NULL, 10) : 0;
}

static enum weir_rc set_all(rd_kafka_conf_t *conf, const struct setting *settings, size_t count, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    for (size_t i = 0; rc == WEIR_OK && i < count; i++) {
        rc = weir__kafka_conf_set(conf, settings[i].name, settings[i].value, err);
    }
    return rc;
}

static enum weir_rc set_defaults(rd_kafka_conf_t *conf, const struct weir_table_spec *table, enum weir_kafka_role role,
                                 struct weir_error *err)
{
    char client_id[CLIENT_ID_MAX];
    (void)snprintf(client_id, sizeof(client_id), "weir-%s", table->name);
    enum weir_rc rc = weir__kafka_conf_set(conf, "client.id", client_id, err);
    if (rc == WEIR_OK) {
        rc = set_all(conf, common_defaults, sizeof(common_defaults) / sizeof(common_defaults[0]), err);
    }
    if (rc == WEIR_OK) {
        rc = role == WEIR_KAFKA_CONSUMER
                 ? set_all(conf, consumer_defaults, sizeof(consumer_defaults) / sizeof(consumer_defaults[0]), err)
                 : set_all(conf, producer_defaults, sizeof(producer_defaults) / sizeof(producer_defaults[0]), err);
    }
    return rc;
}

/* The table's properties with their references resolved, but for those inside JAAS text: what they stand for may hold quotes. */
static enum weir_rc read_props(const struct weir_table_spec *table, struct weir_arena *arena, struct weir_kafka_prop *props,
                               uint32_t *out_count, struct weir_error *err)
{
    static const char prefix[] = "properties.";
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->noptions; i++) {
        const struct weir_option *option = &table->options[i];
        if (strncmp(option->key, prefix, sizeof(prefix) - 1) != 0) {
            continue;
        }
        struct weir_kafka_prop *prop = &props[count++];
        *prop = (struct weir_kafka_prop){.name = option->key + sizeof(prefix) - 1, .value = option->value};
        bool later = strcmp(prop->name, "sasl.jaas.config") == 0 && !weir_secret_whole(option->value);
        if (!later && weir_secret_has(option->value)) {
            if (weir_secret_resolve(option->value, arena, &prop->value, err) != WEIR_OK) {
                return weir_error_prefix(err, "option \"%s\"", option->key);
            }
            prop->resolved = true;
        }
    }
    *out_count = count;
    return WEIR_OK;
}

/* The Java client's rule: a producer is idempotent, so that repeats neither double nor reorder, unless something set speaks against it. */
static enum weir_rc set_idempotence(rd_kafka_conf_t *conf, const struct weir_kafka_setting *settings, uint32_t count,
                                    struct weir_error *err)
{
    enum { IN_FLIGHT_MAX = 5 };
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_kafka_setting *setting = &settings[i];
        if (strcmp(setting->name, "enable.idempotence") == 0 ||
            (strcmp(setting->name, "acks") == 0 && strcmp(setting->value, "-1") != 0) ||
            (strcmp(setting->name, "retries") == 0 && strcmp(setting->value, "0") == 0) ||
            (strcmp(setting->name, "max.in.flight.requests.per.connection") == 0 && strtol(setting->value, NULL, 10) > IN_FLIGHT_MAX)) {
            return WEIR_OK;
        }
    }
    return weir__kafka_conf_set(conf, "enable.idempotence", "true", err);
}

/* The value that the property has given to a setting, or NULL. */
static const char *value_of(const struct weir_kafka_setting *settings, uint32_t count, const char *property)
{
    for (uint32_t i = 0; i < count; i++) {
        if (strcmp(settings[i].property, property) == 0) {
            return settings[i].value;
        }
    }
    return NULL;
}

/* Hands the content of Java's stores to the client as PEM. */
static enum weir_rc set_java_stores(rd_kafka_conf_t *conf, const struct weir_kafka_setting *settings, uint32_t count,
                                    struct weir_arena *arena, struct weir_error *err)
{
    for (const struct weir_kafka_setting *setting = settings; setting < settings + count; setting++) {
        if (!setting->for_store || strstr(setting->name, ".location") == NULL) {
            continue;
        }
        bool has_key = strcmp(setting->name, "ssl.keystore.location") == 0;
        const struct weir_key_store_passwords passwords = {
            .store = value_of(settings, count, has_key ? "ssl.keystore.password" : "ssl.truststore.password"),
            .key = value_of(settings, count, "ssl.key.password"), .wants_key = has_key};
        struct weir_key_store store;
        if (weir_key_store_read(setting->value, passwords, arena, &store, err) != WEIR_OK) {
            return weir_error_prefix(err, "option \"properties.%s\"", setting->property);
        }
        const struct weir_kafka_setting key = {.property = setting->property, .name = "ssl.key.pem", .value = store.key, .secret = true};
        if (weir__kafka_conf_set(conf, has_key ? "ssl.certificate.pem" : "ssl.ca.pem", has_key ? store.chain : store.trusted, err) != WEIR_OK ||
            (has_key && set_quietly(conf, &key, err) != WEIR_OK)) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

static enum weir_rc set_props(rd_kafka_conf_t *conf, const struct weir_table_spec *table, enum weir_kafka_role role,
                              struct weir_arena *arena, struct weir_error *err)
{
    struct weir_kafka_prop *props = weir_arena_zalloc(arena, (table->noptions + 1) * sizeof(*props));
    struct weir_kafka_setting *settings = NULL;
    uint32_t nprops = 0;
    uint32_t count = 0;
    enum weir_rc rc = read_props(table, arena, props, &nprops, err);
    if (rc == WEIR_OK) {
        uint32_t roles = role == WEIR_KAFKA_CONSUMER ? WEIR_KAFKA_FOR_CONSUMER : WEIR_KAFKA_FOR_PRODUCER;
        rc = weir_kafka_props_map(props, nprops, roles, false, arena, &settings, &count, err);
    }
    if (rc == WEIR_OK && role == WEIR_KAFKA_PRODUCER) {
        rc = set_idempotence(conf, settings, count, err);
    }
    for (uint32_t i = 0; rc == WEIR_OK && i < count; i++) {
        struct weir_kafka_setting *setting = &settings[i];
        if (!setting->resolved && weir_secret_has(setting->value)) {
            rc = weir_secret_resolve(setting->value, arena, &setting->value, err);
            rc = rc == WEIR_OK ? WEIR_OK : weir_error_prefix(err, "option \"properties.%s\"", setting->property);
        }
        if (rc == WEIR_OK && !setting->for_token && !setting->for_store) {
            rc = set_quietly(conf, setting, err);
        }
        if (rc == WEIR_OK && strcmp(setting->name, "sasl.mechanism") == 0 && strcasecmp(setting->value, "GSSAPI") == 0) {
            rc = weir__kafka_conf_set(conf, "sasl.kerberos.kinit.cmd", "true", err); /* the ticket is the TaskManager's environment's */
        }
    }
    rc = rc == WEIR_OK ? set_java_stores(conf, settings, count, arena, err) : rc;
    return rc == WEIR_OK ? weir__kafka_token_configure(conf, settings, count, err) : rc;
}

enum weir_rc weir__kafka_conf_create(const struct weir_table_spec *table, enum weir_kafka_role role, rd_kafka_conf_t **out_conf,
                                     struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(4096);
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    enum weir_rc rc = set_defaults(conf, table, role, err);
    if (rc == WEIR_OK) {
        rc = set_props(conf, table, role, arena, err);
    }
    if (rc == WEIR_OK) {
        *out_conf = conf;
    } else {
        rd_kafka_conf_destroy(conf);
        (void)weir_error_prefix(err, "table \"%s\"", table->name);
    }
    weir_arena_destroy(arena);
    return rc;
}

/* --- errors ----------------------------------------------------------------------------------------------------------- */

struct verdict {
    rd_kafka_resp_err_t code;
    enum weir_kafka_passes passes;
    enum weir_rc rc;
};

static const struct verdict verdicts[] = {
#define X(code, passes, rc) {RD_KAFKA_RESP_ERR_##code, WEIR_KAFKA_##passes, WEIR_##rc},
#include "taskmanager/connectors/kafka/kafka_errors.def"
#undef X
};

/* librdkafka 2.0.2 reports every end of a SASL handshake as _AUTHENTICATION, with the text of the cause in the detail. Only a broker's refusal is one. */
static bool was_cut(rd_kafka_resp_err_t code, const char *detail)
{
    static const rd_kafka_resp_err_t causes[] = {RD_KAFKA_RESP_ERR__TRANSPORT, RD_KAFKA_RESP_ERR__TIMED_OUT, RD_KAFKA_RESP_ERR__TIMED_OUT_QUEUE,
                                                 RD_KAFKA_RESP_ERR__DESTROY};
    bool cut = false;
    for (size_t i = 0; code == RD_KAFKA_RESP_ERR__AUTHENTICATION && detail != NULL && i < sizeof(causes) / sizeof(causes[0]); i++) {
        cut = cut || strstr(detail, rd_kafka_err2str(causes[i])) != NULL;
    }
    return cut;
}

/* A broker refuses to renew a connection's login under another name, which the new keys of an AWS
 * role may have. It accepts that name on a new connection. */
static bool has_new_principal(const char *detail)
{
    return detail != NULL && strstr(detail, "Cannot change principals") != NULL;
}

static struct verdict judge(rd_kafka_resp_err_t code, const char *detail)
{
    bool passes = was_cut(code, detail) || has_new_principal(detail);
    for (size_t i = 0; i < sizeof(verdicts) / sizeof(verdicts[0]) && !passes; i++) {
        if (verdicts[i].code == code) {
            return verdicts[i];
        }
    }
    return (struct verdict){.code = code, .passes = WEIR_KAFKA_SOON, .rc = WEIR_EXTERNAL};
}

enum weir_kafka_passes weir__kafka_passes(rd_kafka_resp_err_t code, const char *detail)
{
    return judge(code, detail).passes;
}

enum weir_rc weir__kafka_error(struct weir_error *err, rd_kafka_resp_err_t code, const char *detail, const char *what)
{
    weir_assert(code != RD_KAFKA_RESP_ERR_NO_ERROR);
    const char *name = rd_kafka_err2str(code);
    bool more = detail != NULL && detail[0] != '\0' && strcmp(detail, name) != 0;
    return weir_error_set(err, judge(code, detail).rc, "%s: Kafka: %s (%s)%s%s", what, name, rd_kafka_err2name(code), more ? ": " : "",
                          more ? detail : "");
}

/* --- the client ------------------------------------------------------------------------------------------------------- */

/* One line, unless the client is being destroyed. */
static void client_log(struct weir_kafka_client *client, enum weir_log_level level, const char *event, const char *key, const char *value,
                       const char *text)
{
    weir_mutex_lock(&client->mutex);
    if (!client->ending) {
        weir_log(client->log, level, event, key, value, text == NULL ? NULL : "text", text, NULL);
    }
    weir_mutex_unlock(&client->mutex);
}

static void client_on_error(rd_kafka_t *handle, int code, const char *reason, void *opaque)
{
    struct weir_kafka_client *client = opaque;
    struct weir_error err = {0};
    (void)handle;
    if (code == RD_KAFKA_RESP_ERR__FATAL) {
        return; /* weir__kafka_client_error asks for it */
    }
    enum weir_rc rc = weir__kafka_error(&err, (rd_kafka_resp_err_t)code, reason, "client");
    weir__kafka_age_explain(client->age, reason, &err);
    enum weir_kafka_passes passes = weir__kafka_passes((rd_kafka_resp_err_t)code, reason);
    client_log(client, WEIR_LOG_WARN, "kafka_client_error", "error", err.text, NULL);
    weir_mutex_lock(&client->mutex);
    client->doubt = client->doubt || passes == WEIR_KAFKA_UNSURE;
    bool is_excused = code == RD_KAFKA_RESP_ERR__AUTHENTICATION && client->tokens_owed > 0;
    if (passes == WEIR_KAFKA_NEVER && rc != WEIR_DATA && !is_excused && client->rc == WEIR_OK) {
        client->rc = rc;
        client->error = err;
    }
    weir_mutex_unlock(&client->mutex);
}

static void client_on_log(const rd_kafka_t *handle, int level, const char *facility, const char *text)
{
    enum { SYSLOG_CRIT = 2, SYSLOG_WARNING = 4, SYSLOG_INFO = 6 };
    struct weir_kafka_client *client = rd_kafka_opaque(handle);
    enum weir_log_level ours = level <= SYSLOG_CRIT      ? WEIR_LOG_ERROR
                               : level <= SYSLOG_WARNING ? WEIR_LOG_WARN
                               : level <= SYSLOG_INFO    ? WEIR_LOG_INFO
                                                         : WEIR_LOG_DEBUG;
    client_log(client, ours, "kafka_client_log", "facility", facility, text);
    if (strcmp(facility, "FAIL") == 0) {
        const char *thread_end = text[0] == '[' ? strstr(text, "]: ") : NULL; /* the thread's name only repeats the broker's */
        weir_mutex_lock(&client->mutex);
        (void)snprintf(client->last_log, sizeof(client->last_log), "%s", thread_end != NULL ? thread_end + strlen("]: ") : text);
        weir_mutex_unlock(&client->mutex);
    }
}

/*
 * Runs on a thread of librdkafka's, at the start, before a token expires, and 10 s after a failure.
 *
 * An outage of the OAuth server is no refusal, and neither is a broker's complaint about the token that
 * expired meanwhile. Such complaints may be served late, so they are excused until the second new token.
 */
static void client_on_token(rd_kafka_t *handle, const char *config, void *opaque)
{
    struct weir_kafka_client *client = opaque;
    struct weir_error err = {0};
    enum weir_rc rc = weir__kafka_token_refresh(handle, config, &err);
    weir_mutex_lock(&client->mutex);
    client->tokens_owed = rc == WEIR_EXTERNAL ? TOKENS_OWED : rc == WEIR_OK && client->tokens_owed > 0 ? client->tokens_owed - 1 : 0;
    if (rc != WEIR_OK) {
        (void)snprintf(client->last_log, sizeof(client->last_log), "%.*s", LAST_LOG_MAX - 1, err.text);
    }
    weir_mutex_unlock(&client->mutex);
    if (rc != WEIR_OK) {
        (void)rd_kafka_oauthbearer_set_token_failure(handle, err.text);
    }
}

static bool needs_tokens(const rd_kafka_conf_t *conf)
{
    size_t bytes = 0;
    return rd_kafka_conf_get(conf, "sasl.oauthbearer.config", NULL, &bytes) == RD_KAFKA_CONF_OK && bytes > 1;
}

/* Tokens are fetched on a thread of their own, so that no owner has to poll for them or waits for them. */
static enum weir_rc start_tokens(struct weir_kafka_client *client, const char *table_name, struct weir_error *err)
{
    rd_kafka_error_t *error = rd_kafka_sasl_background_callbacks_enable(client->handle);
    if (error == NULL) {
        return WEIR_OK;
    }
    (void)weir_error_set(err, WEIR_EXTERNAL, "table \"%s\": the Kafka client cannot fetch tokens: %s", table_name, rd_kafka_error_string(error));
    rd_kafka_error_destroy(error);
    return WEIR_EXTERNAL;
}

static void fini(struct weir_kafka_client *client)
{
    weir_log_destroy(client->log);
    weir_cond_fini(&client->unused);
    weir_mutex_fini(&client->mutex);
    weir_free(client);
}

enum weir_rc weir__kafka_client_create(const struct weir_log *log, const char *table_name, enum weir_kafka_role role,
                                       rd_kafka_conf_t *conf_take, struct weir_kafka_client **out_client, struct weir_error *err)
{
    char text[CONF_ERROR_MAX];
    struct weir_kafka_client *client = weir_calloc(1, sizeof(*client));
    client->role = role;
    client->age = weir__kafka_age(rd_kafka_version(), conf_take);
    client->log = log == NULL ? NULL : weir_log_bind(log, "table", table_name);
    weir_mutex_init(&client->mutex);
    weir_cond_init(&client->unused);
    rd_kafka_conf_set_opaque(conf_take, client);
    rd_kafka_conf_set_log_cb(conf_take, client_on_log);
    rd_kafka_conf_set_error_cb(conf_take, client_on_error);
    if (role == WEIR_KAFKA_PRODUCER) {
        weir__kafka_spin_prevent(conf_take);
    }
    bool has_tokens = needs_tokens(conf_take);
    if (has_tokens) {
        rd_kafka_conf_set_oauthbearer_token_refresh_cb(conf_take, client_on_token);
        rd_kafka_conf_enable_sasl_queue(conf_take, 1);
    }
    client->handle = rd_kafka_new(role == WEIR_KAFKA_CONSUMER ? RD_KAFKA_CONSUMER : RD_KAFKA_PRODUCER, conf_take, text, sizeof(text));
    if (client->handle == NULL) {
        rd_kafka_resp_err_t code = rd_kafka_last_error();
        rd_kafka_conf_destroy(conf_take);
        fini(client);
        return weir_error_set(err, code == RD_KAFKA_RESP_ERR__INVALID_ARG ? WEIR_INVALID : WEIR_EXTERNAL,
                              "table \"%s\": the Kafka client cannot be created: %s", table_name, text);
    }
    if (has_tokens && start_tokens(client, table_name, err) != WEIR_OK) {
        weir__kafka_client_destroy(client);
        return err->rc;
    }
    *out_client = client;
    return WEIR_OK;
}

/*
 * Takes back all partitions, and empties their queues. In librdkafka before 2.6, a partition whose topic was deleted keeps a note in its own
 * queue, which refers to the partition, and rd_kafka_destroy waits for ever until nothing refers to it. The queue can only be had while the
 * partition is assigned.
 */
static void unassign(rd_kafka_t *handle)
{
    rd_kafka_topic_partition_list_t *list = NULL;
    if (rd_kafka_assignment(handle, &list) != RD_KAFKA_RESP_ERR_NO_ERROR) {
        return;
    }
    rd_kafka_queue_t **queues = weir_calloc((size_t)list->cnt + 1, sizeof(*queues));
    for (int i = 0; i < list->cnt; i++) {
        queues[i] = rd_kafka_queue_get_partition(handle, list->elems[i].topic, list->elems[i].partition);
    }
    rd_kafka_resp_err_t code = list->cnt == 0 ? RD_KAFKA_RESP_ERR_NO_ERROR : rd_kafka_assign(handle, NULL);
    for (int i = 0; i < list->cnt; i++) {
        rd_kafka_message_t *messages[64];
        ssize_t taken = 0;
        int wait_ms = i == 0 && code == RD_KAFKA_RESP_ERR_NO_ERROR ? STOPPED_WAIT_MS : 0;
        while (queues[i] != NULL && (taken = rd_kafka_consume_batch_queue(queues[i], wait_ms, messages, sizeof(messages) / sizeof(messages[0]))) > 0) {
            for (ssize_t k = 0; k < taken; k++) {
                rd_kafka_message_destroy(messages[k]);
            }
            wait_ms = 0;
        }
        if (queues[i] != NULL) {
            rd_kafka_queue_destroy(queues[i]);
        }
    }
    weir_free(queues);
    rd_kafka_topic_partition_list_destroy(list);
}

static void end_client(void *ctx)
{
    struct weir_kafka_client *client = ctx;
    if (client->role == WEIR_KAFKA_PRODUCER) {
        (void)rd_kafka_purge(client->handle, RD_KAFKA_PURGE_F_QUEUE | RD_KAFKA_PURGE_F_INFLIGHT | RD_KAFKA_PURGE_F_NON_BLOCKING);
    } else {
        unassign(client->handle);
    }
    weir_mutex_lock(&client->mutex);
    while (client->refs > 0) {
        weir_cond_wait(&client->unused, &client->mutex);
    }
    weir_mutex_unlock(&client->mutex);
    rd_kafka_destroy_flags(client->handle, RD_KAFKA_DESTROY_F_NO_CONSUMER_CLOSE);
    fini(client);
}

void weir__kafka_client_destroy_wait(struct weir_kafka_client *client)
{
    if (client != NULL) {
        end_client(client);
    }
}

void weir__kafka_client_destroy(struct weir_kafka_client *client)
{
    if (client == NULL) {
        return;
    }
    weir_mutex_lock(&client->mutex);
    client->ending = true;
    weir_mutex_unlock(&client->mutex);
    struct weir_log *log = client->log;
    client->log = NULL;
    weir__kafka_end(log, WEIR_KAFKA_END_LATE_MS, end_client, client);
}

void weir__kafka_client_ref(struct weir_kafka_client *client)
{
    weir_mutex_lock(&client->mutex);
    weir_assert(!client->ending);
    client->refs++;
    weir_mutex_unlock(&client->mutex);
}

void weir__kafka_client_unref(struct weir_kafka_client *client)
{
    weir_mutex_lock(&client->mutex);
    weir_assert(client->refs > 0);
    if (--client->refs == 0) {
        weir_cond_signal(&client->unused);
    }
    weir_mutex_unlock(&client->mutex);
}

rd_kafka_t *weir__kafka_client_handle(const struct weir_kafka_client *client)
{
    return client->handle;
}

enum weir_rc weir__kafka_client_error(const struct weir_kafka_client *client, struct weir_error *err)
{
    char text[CONF_ERROR_MAX];
    rd_kafka_resp_err_t fatal = rd_kafka_fatal_error(client->handle, text, sizeof(text));
    if (fatal != RD_KAFKA_RESP_ERR_NO_ERROR) {
        return weir__kafka_error(err, fatal, text, "client (fatal)");
    }
    struct weir_mutex *mutex = (struct weir_mutex *)(uintptr_t)&client->mutex; /* the lock is not part of what const promises */
    weir_mutex_lock(mutex);
    enum weir_rc rc = client->rc;
    if (rc != WEIR_OK) {
        *err = client->error;
    }
    weir_mutex_unlock(mutex);
    return rc;
}

bool weir__kafka_client_take_doubt(struct weir_kafka_client *client)
{
    weir_mutex_lock(&client->mutex);
    bool doubt = client->doubt;
    client->doubt = false;
    weir_mutex_unlock(&client->mutex);
    return doubt;
}

/* --- partitions ------------------------------------------------------------------------------------------------------- */

/* Why connections fail, behind an error that only says that nobody answered. Nothing is logged of a
 * broker that simply closes them, as one does that expects TLS or a login. */
static void append_last_log(rd_kafka_t *handle, rd_kafka_resp_err_t code, struct weir_error *err)
{
    struct weir_kafka_client *client = rd_kafka_opaque(handle);
    char last[LAST_LOG_MAX] = "";
    if (client != NULL) {
        weir_mutex_lock(&client->mutex);
        memcpy(last, client->last_log, sizeof(last));
        weir_mutex_unlock(&client->mutex);
    }
    struct weir_error before = *err;
    if (last[0] != '\0') {
        (void)weir_error_set(err, before.rc, "%.300s; last: %s", before.text, last);
        weir__kafka_age_explain(client->age, last, err);
    } else if (code == RD_KAFKA_RESP_ERR__TRANSPORT) {
        (void)weir_error_set(err, before.rc, "%.300s; if the brokers are up, check \"properties.security.protocol\"", before.text);
    }
}

void weir__kafka_client_add_cause(const struct weir_kafka_client *client, struct weir_error *err)
{
    if (client != NULL && err->rc == WEIR_EXTERNAL) {
        append_last_log(weir__kafka_client_handle(client), RD_KAFKA_RESP_ERR_NO_ERROR, err);
    }
}

/* One question, one answer. *out_code: the error of it. */
static enum weir_rc ask_partitions(rd_kafka_t *handle, rd_kafka_topic_t *topic, int timeout_ms, uint32_t *out_count, rd_kafka_resp_err_t *out_code,
                                   struct weir_error *err)
{
    char what[CLIENT_ID_MAX];
    (void)snprintf(what, sizeof(what), "topic \"%s\"", rd_kafka_topic_name(topic));
    const struct rd_kafka_metadata *metadata = NULL;
    enum weir_rc rc = WEIR_OK;
    rd_kafka_resp_err_t code = rd_kafka_metadata(handle, 0, topic, &metadata, timeout_ms);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR) {
        rc = weir__kafka_error(err, code, NULL, what);
        append_last_log(handle, code, err);
    } else if (metadata->topic_cnt != 1 || metadata->topics[0].err != RD_KAFKA_RESP_ERR_NO_ERROR) {
        code = metadata->topic_cnt == 1 ? metadata->topics[0].err : RD_KAFKA_RESP_ERR_UNKNOWN_TOPIC_OR_PART;
        rc = weir__kafka_error(err, code, NULL, what);
    } else if (metadata->topics[0].partition_cnt <= 0) {
        rc = weir_error_set(err, WEIR_EXTERNAL, "%s: Kafka names no partitions of it", what);
    } else {
        *out_count = (uint32_t)metadata->topics[0].partition_cnt;
    }
    if (metadata != NULL) {
        rd_kafka_metadata_destroy(metadata);
    }
    *out_code = code;
    return rc;
}

/* OK if another question is of use: no error that will never pass has come (a password refused,
 * say), and the owner has not destroyed the client. Leaves err alone then. */
static enum weir_rc check_usable(rd_kafka_t *handle, struct weir_error *err)
{
    struct weir_kafka_client *client = rd_kafka_opaque(handle);
    if (client == NULL) {
        return WEIR_OK;
    }
    weir_mutex_lock(&client->mutex);
    bool ending = client->ending;
    weir_mutex_unlock(&client->mutex);
    return ending ? weir_error_set(err, WEIR_CANCELED, "the Kafka client is closed") : weir__kafka_client_error(client, err);
}

enum weir_rc weir__kafka_partitions_at_least(rd_kafka_t *handle, uint32_t count_min, const char *topic, int timeout_ms,
                                             uint32_t *out_count, struct weir_error *err)
{
    const struct weir_clock *clock = weir_clock_real(); /* librdkafka knows no other */
    rd_kafka_topic_t *rkt = rd_kafka_topic_new(handle, topic, NULL);
    if (rkt == NULL) {
        return weir__kafka_error(err, rd_kafka_last_error(), NULL, topic);
    }
    int64_t deadline_ms = weir_clock_mono_ms(clock) + timeout_ms;
    int64_t unsure_ms = INT64_MAX; /* since when every answer was that there is no such topic */
    int64_t try_ms = TRY_MS;
    bool always_unsure = true;
    uint32_t count = 0;
    enum weir_rc rc;
    do {
        int64_t left_ms = deadline_ms - weir_clock_mono_ms(clock);
        rd_kafka_resp_err_t code;
        rc = ask_partitions(handle, rkt, (int)(left_ms < 1 ? 1 : left_ms > try_ms ? try_ms : left_ms), &count, &code, err);
        if (rc == WEIR_OK && count < count_min) {
            rc = weir_error_set(err, WEIR_NOT_FOUND, "topic \"%s\" has no partition %u any more: it was deleted and recreated",
                                topic, count_min - 1);
        }
        int64_t now_ms = weir_clock_mono_ms(clock);
        bool unsure = rc == WEIR_NOT_FOUND;
        always_unsure = always_unsure && unsure;
        unsure_ms = !unsure ? INT64_MAX : now_ms < unsure_ms ? now_ms : unsure_ms;
        if (unsure ? now_ms - unsure_ms >= WEIR_KAFKA_UNSURE_MS : rc != WEIR_EXTERNAL) {
            break;
        }
        if (now_ms >= deadline_ms) {
            /* A broker that has come up just before the deadline is not believed. */
            struct weir_error last = *err;
            rc = weir_error_set(err, always_unsure ? rc : WEIR_EXTERNAL, "%s", last.text);
            break;
        }
        /* A broker answers in order, so the question may wait behind a fetch for fetch.max.wait.ms. */
        try_ms *= code == RD_KAFKA_RESP_ERR__TIMED_OUT && try_ms < timeout_ms ? 2 : 1;
        (void)rd_kafka_poll(handle, ASK_AGAIN_MS);
        rc = check_usable(handle, err);
    } while (rc == WEIR_OK);
    rd_kafka_topic_destroy(rkt);
    if (rc == WEIR_OK) {
        *out_count = count;
    }
    return rc;
}

enum weir_rc weir__kafka_partitions(rd_kafka_t *handle, const char *topic, int timeout_ms, uint32_t *out_count, struct weir_error *err)
{
    return weir__kafka_partitions_at_least(handle, 1, topic, timeout_ms, out_count, err);
}

/* NULL for an empty map. */
static rd_kafka_headers_t *headers_create(struct weir_slice map)
{
    struct weir_nested items = weir_nested_open(map);
    rd_kafka_headers_t *headers = items.count == 0 ? NULL : rd_kafka_headers_new(items.count / 2);
    for (uint32_t i = 0; i < items.count; i += 2) {
        struct weir_slice name = weir_nested_item(&items, i).bytes;
        struct weir_item value = weir_nested_item(&items, i + 1);
        const void *data = value.is_null ? NULL : value.bytes.len == 0 ? (const void *)"" : value.bytes.data;
        (void)rd_kafka_header_add(headers, name.len == 0 ? "" : (const char *)name.data, (ssize_t)name.len, data, (ssize_t)value.bytes.len);
    }
    return headers;
}

rd_kafka_resp_err_t weir__kafka_client_produce(struct weir_kafka_client *client, const rd_kafka_message_t *message, int flags,
                                               const struct weir_kafka_record *record)
{
    rd_kafka_headers_t *headers = headers_create(record->headers);
    rd_kafka_resp_err_t code =
        rd_kafka_producev(weir__kafka_client_handle(client), RD_KAFKA_V_RKT(message->rkt), RD_KAFKA_V_PARTITION(message->partition),
                          RD_KAFKA_V_MSGFLAGS(flags), RD_KAFKA_V_VALUE(message->payload, message->len),
                          RD_KAFKA_V_KEY(message->key, message->key_len), RD_KAFKA_V_OPAQUE(message->_private),
                          RD_KAFKA_V_TIMESTAMP(record->timestamp_ms), RD_KAFKA_V_HEADERS(headers), RD_KAFKA_V_END);
    if (code != RD_KAFKA_RESP_ERR_NO_ERROR && headers != NULL) { /* else the message owns them */
        rd_kafka_headers_destroy(headers);
    }
    return code;
}
