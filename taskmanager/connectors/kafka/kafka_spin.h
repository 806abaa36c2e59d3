/*
 * Keeps a producer's broker threads from spinning.
 *
 * While a partition's records are due but its previous request is unanswered, librdkafka calls poll
 * with a zero timeout in a loop. A sink with a backlog would thus use a whole core for each broker. No
 * setting prevents that, so this module defines `poll` for the program.
 *
 * [SPIN-1] On such a thread, a poll with a zero timeout waits up to 1 ms if the last few found nothing.
 *     The response and new work both end that wait. All other calls are passed on unchanged.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_SPIN_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_KAFKA_SPIN_H

#include <librdkafka/rdkafka.h>

/* Applies to the client that is created from this very conf, and not from a copy. */
void weir__kafka_spin_prevent(rd_kafka_conf_t *conf);

#endif
