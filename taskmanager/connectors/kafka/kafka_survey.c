#include "taskmanager/connectors/kafka/kafka_survey.h"

#include "common/runtime/sync.h"
#include "common/runtime/thread.h"
#include "taskmanager/connectors/kafka/kafka_topic.h"

enum {
    PARTITIONS_MS = 10000, /* one question's wait for the partitions */
    LIMITS_MS = 3000,      /* one try's wait for the limits */
    LIMITS_TRIES = 3,
    LIMITS_BACKOFF_MS = 200,
    REPEAT_MS_MIN = 1000,
    PROBE_MS = 5000, /* between the questions of weir__kafka_survey_probe */
};

/* One question. Whoever leaves it last frees it: the survey or the thread. */
struct question {
    struct weir_mutex mutex;         /* guards ctx and answered */
    const struct weir_conn_ctx *ctx; /* NULL: the survey has left */
    bool answered;                   /* the thread has left */

    /* The thread's until it has left. */
    struct weir_kafka_client *client;
    char *topic;
    uint32_t partitions; /* 0: err says why not */
    struct weir_kafka_topic_limits limits;
    enum weir_rc rc;
    struct weir_error err;
};

struct weir_kafka_survey {
    const struct weir_conn_ctx *ctx;
    rd_kafka_conf_t *conf; /* each client takes a copy */
    int64_t patience_ms;   /* what is left of it */
    int64_t repeat_ms, ask_at_ms;
    int64_t asked_ms;            /* the newest question */
    int64_t answer_asked_ms;     /* the newest question that is over */
    struct weir_error unreached; /* why that one has not reached the topic; OK if it has */
    struct question *question; /* under way, or NULL */
    struct weir_kafka_facts facts;
    enum weir_rc rc;       /* what poll says */
    struct weir_error err; /* of the last question that failed before any was answered */
};

static void question_destroy(struct question *question)
{
    weir__kafka_client_destroy(question->client);
    weir_mutex_fini(&question->mutex);
    weir_free(question->topic);
    weir_free(question);
}

static enum weir_rc ask_brokers(struct question *question, struct weir_error *err)
{
    rd_kafka_t *handle = weir__kafka_client_handle(question->client);
    enum weir_rc rc = weir__kafka_partitions(handle, question->topic, PARTITIONS_MS, &question->partitions, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    for (uint32_t tries = 1;; tries++) {
        rc = weir__kafka_topic_limits(handle, question->topic, LIMITS_MS, &question->limits, err);
        if (rc != WEIR_EXTERNAL || tries == LIMITS_TRIES) {
            return rc;
        }
        (void)rd_kafka_poll(handle, LIMITS_BACKOFF_MS);
    }
}

static void question_run(void *ctx)
{
    struct question *question = ctx;
    question->rc = ask_brokers(question, &question->err);
    weir__kafka_client_destroy(question->client);
    question->client = NULL;
    weir_mutex_lock(&question->mutex);
    question->answered = true;
    bool alone = question->ctx == NULL;
    if (!alone) {
        question->ctx->wake(question->ctx->wake_ctx);
    }
    weir_mutex_unlock(&question->mutex);
    if (alone) {
        question_destroy(question);
    }
}

static enum weir_rc start_question(struct weir_kafka_survey *survey, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = survey->ctx;
    struct weir_thread *thread = NULL;
    struct question *question = weir_calloc(1, sizeof(*question));
    weir_mutex_init(&question->mutex);
    question->ctx = ctx;
    question->topic = weir_strdup(weir_table_option(ctx->table, "topic"));
    enum weir_rc rc = weir__kafka_client_create(ctx->log, ctx->table->name, WEIR_KAFKA_PRODUCER,
                                                rd_kafka_conf_dup(survey->conf), &question->client, err);
    if (rc == WEIR_OK) {
        rc = weir_thread_start("weir-kafka-ask", question_run, question, &thread, err);
    }
    if (rc != WEIR_OK) {
        question_destroy(question);
        return rc;
    }
    weir_thread_detach(thread);
    survey->question = question;
    return WEIR_OK;
}

static bool is_answered(struct question *question)
{
    weir_mutex_lock(&question->mutex);
    bool answered = question->answered;
    weir_mutex_unlock(&question->mutex);
    return answered;
}

static void note_failure(struct weir_kafka_survey *survey, const struct weir_error *why, bool may_pass)
{
    const struct weir_table_spec *table = survey->ctx->table;
    if (survey->rc != WEIR_AGAIN) {
        return;
    }
    survey->err = *why;
    (void)weir_error_prefix(&survey->err, "table %s: %s", table->name,
                            weir_table_option(table, "properties.bootstrap.servers"));
    survey->rc = may_pass ? WEIR_AGAIN : why->rc;
}

static void take_answer(struct weir_kafka_survey *survey, const struct question *question)
{
    survey->answer_asked_ms = survey->asked_ms;
    survey->unreached = question->partitions == 0 ? question->err : (struct weir_error){0};
    if (question->partitions == 0) {
        survey->patience_ms -= PARTITIONS_MS;
        note_failure(survey, &question->err, question->rc == WEIR_EXTERNAL && survey->patience_ms > 0);
        return;
    }
    if (question->rc == WEIR_OK) {
        survey->facts.topic = question->limits;
    } else if (survey->rc != WEIR_OK) {
        weir_log(survey->ctx->log, WEIR_LOG_WARN, "kafka_topic_limits_unknown", "table", survey->ctx->table->name,
                 "why", question->err.text, NULL);
    }
    survey->facts.partitions = question->partitions;
    survey->rc = WEIR_OK;
}

enum weir_rc weir__kafka_survey_poll(struct weir_kafka_survey *survey, struct weir_kafka_facts *out_facts,
                                     struct weir_error *err)
{
    int64_t now_ms = weir_clock_mono_ms(survey->ctx->clock);
    if (survey->question != NULL && is_answered(survey->question)) {
        take_answer(survey, survey->question);
        question_destroy(survey->question);
        survey->question = NULL;
    }
    if (survey->question == NULL && (survey->rc == WEIR_AGAIN || now_ms >= survey->ask_at_ms)) {
        struct weir_error why;
        survey->asked_ms = now_ms;
        survey->ask_at_ms = now_ms + survey->repeat_ms;
        if (start_question(survey, &why) != WEIR_OK) {
            note_failure(survey, &why, false);
        }
    }
    *out_facts = survey->facts;
    if (survey->rc != WEIR_OK && survey->rc != WEIR_AGAIN) {
        *err = survey->err;
    }
    return survey->rc;
}

enum weir_rc weir__kafka_survey_probe(struct weir_kafka_survey *survey, int64_t since_ms, struct weir_error *err)
{
    struct weir_kafka_facts facts;
    if (survey->asked_ms + PROBE_MS < survey->ask_at_ms) {
        survey->ask_at_ms = survey->asked_ms + PROBE_MS;
    }
    enum weir_rc rc = weir__kafka_survey_poll(survey, &facts, err);
    (void)rc; /* the sink meets that error when it writes */
    if (survey->answer_asked_ms < since_ms) {
        return WEIR_OK;
    }
    *err = survey->unreached;
    return err->rc;
}

bool weir__kafka_survey_stalled(const struct weir_kafka_survey *survey, struct weir_error *out_why)
{
    if (survey->rc != WEIR_AGAIN || survey->err.rc == WEIR_OK) {
        return false;
    }
    *out_why = survey->err;
    return true;
}

enum weir_rc weir__kafka_survey_create(const struct weir_conn_ctx *ctx, int64_t patience_ms,
                                       struct weir_kafka_survey **out_survey, struct weir_error *err)
{
    rd_kafka_conf_t *conf = NULL;
    enum weir_rc rc = weir__kafka_conf_create(ctx->table, WEIR_KAFKA_PRODUCER, &conf, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    /* These clients send no records: they need no producer id, and no time-out can be too short. */
    (void)rd_kafka_conf_set(conf, "enable.idempotence", "false", NULL, 0);
    (void)rd_kafka_conf_set(conf, "linger.ms", "0", NULL, 0);
    int64_t age_ms = weir__kafka_conf_number(conf, "topic.metadata.refresh.interval.ms");
    age_ms = age_ms < REPEAT_MS_MIN ? REPEAT_MS_MIN : age_ms;
    struct weir_kafka_survey *survey = weir_malloc(sizeof(*survey));
    *survey = (struct weir_kafka_survey){
        .ctx = ctx,
        .conf = conf,
        .patience_ms = patience_ms,
        .repeat_ms = age_ms < WEIR_KAFKA_SURVEY_MS ? age_ms : WEIR_KAFKA_SURVEY_MS,
        .facts.client = weir__kafka_topic_client_limits(ctx->table, conf),
        .rc = WEIR_AGAIN,
    };
    *out_survey = survey;
    return WEIR_OK;
}

void weir__kafka_survey_destroy(struct weir_kafka_survey *survey)
{
    if (survey == NULL) {
        return;
    }
    struct question *question = survey->question;
    if (question != NULL) {
        weir_mutex_lock(&question->mutex);
        question->ctx = NULL;
        bool alone = question->answered;
        weir_mutex_unlock(&question->mutex);
        if (alone) {
            question_destroy(question);
        }
    }
    rd_kafka_conf_destroy(survey->conf);
    weir_free(survey);
}
