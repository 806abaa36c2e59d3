/*
 * What a sink knows about its topic: the number of partitions, and the limits of what it takes.
 *
 * Each question is asked by a thread and a client that live for it alone. So brokers that do not
 * answer hold up neither a pool that other jobs need nor the end of the task. A topic's settings can
 * change, so the question is repeated in the background: every WEIR_KAFKA_SURVEY_MS, or every
 * properties.metadata.max.age.ms if that is less. A repetition that fails changes no fact.
 *
 * All calls on the task's thread; none waits for a broker.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_SURVEY_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_SURVEY_H

#include "taskmanager/connectors/kafka/kafka_fit.h"
#include "taskmanager/io/connector.h"

enum { WEIR_KAFKA_SURVEY_MS = 60000 };

struct weir_kafka_survey;

struct weir_kafka_facts {
    uint32_t partitions; /* 0: the brokers have not answered yet */
    struct weir_kafka_topic_limits topic;
    struct weir_kafka_client_limits client;
};

/* Asks nothing yet. ctx is borrowed for the survey's life. patience_ms: for how long the first
 * question is repeated while no broker answers. INVALID, NOT_FOUND: options, secrets. */
enum weir_rc weir__kafka_survey_create(const struct weir_conn_ctx *ctx, int64_t patience_ms,
                                       struct weir_kafka_survey **out_survey, struct weir_error *err) WEIR_CHECKED;

/* No wake comes after this. Accepts NULL. */
void weir__kafka_survey_destroy(struct weir_kafka_survey *survey);

/* Takes an answer that has come, asks if it is time, and gives what is known, whatever it returns.
 * OK: the brokers have answered, now or earlier. AGAIN: not yet; the task will be woken. NOT_FOUND:
 * they kept saying that there is no such topic. EXTERNAL: the patience is over. REFUSED. An error
 * stays until a repetition succeeds. */
enum weir_rc weir__kafka_survey_poll(struct weir_kafka_survey *survey, struct weir_kafka_facts *out_facts,
                                     struct weir_error *err) WEIR_CHECKED;

/* For a sink that gets nothing through: repeats the question every few seconds. Returns the error of
 * the newest answer if that was asked for at since_ms or later, else OK. */
enum weir_rc weir__kafka_survey_probe(struct weir_kafka_survey *survey, int64_t since_ms, struct weir_error *err) WEIR_CHECKED;

/* True if poll says AGAIN after a question that no broker answered; out_why is that question's error. */
bool weir__kafka_survey_stalled(const struct weir_kafka_survey *survey, struct weir_error *out_why);

#endif
