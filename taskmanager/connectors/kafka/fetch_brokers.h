/*
 * The connections that Weir's own Kafka reader wants, and when. Pure: the owner keeps its links as
 * `weir_fetch_peer.link` says, and reports what becomes of them.
 *
 * [BROKERS-1] There is one peer for each broker that has led a partition, and the scout, which asks
 *     for metadata. A fetch may wait for records, and would hold up a question on the same link.
 * [BROKERS-2] The scout asks another broker each time: the known ones and then the bootstrap servers.
 *     So a broker that is cut off from its cluster cannot keep the reader misinformed.
 * [BROKERS-3] The scout gives a silent broker up after two seconds at first, and waits twice as long
 *     in each further round, since the network may just be slow.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_BROKERS_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_BROKERS_H

#include "taskmanager/connectors/kafka/fetch_settings.h"

#define WEIR_FETCH_NO_PEER UINT32_MAX
#define WEIR_FETCH_NEVER INT64_MAX

enum { WEIR_FETCH_SCOUT = 0, WEIR_FETCH_PEERS_MAX = 4096 };

struct weir_fetch_peer {
    int32_t broker;
    char *host;
    uint16_t port;
    uint64_t link;         /* numbers the link that it should have; 0: none */
    bool is_needed;        /* the owner sets it */
    int64_t not_before_ms; /* of the next link or call */
    int64_t asked_ms;      /* since when it owes a connection or an answer, or WEIR_FETCH_NEVER */
    uint32_t failures;     /* in a row */
};

struct weir_fetch_brokers {
    const struct weir_fetch_settings *settings;
    struct weir_fetch_peer *peers;
    size_t npeers, peers_cap;
    struct weir_arena *arena;
    struct weir_kafka_broker *known; /* by the last metadata */
    uint32_t nknown;
    uint32_t scouted; /* counts the scout's links */
    uint64_t links;
};

void weir__fetch_brokers_init(struct weir_fetch_brokers *brokers, const struct weir_fetch_settings *settings);
void weir__fetch_brokers_fini(struct weir_fetch_brokers *brokers);

/* Takes in the brokers of a metadata answer. A peer whose address has changed loses its link. */
void weir__fetch_brokers_learn(struct weir_fetch_brokers *brokers, const struct weir_kafka_layout *layout);

/* The peer of a broker, which is added if necessary. WEIR_FETCH_NO_PEER: its address is unknown. */
uint32_t weir__fetch_brokers_peer(struct weir_fetch_brokers *brokers, int32_t broker);

/* Gives links to the peers that need them, and takes the others' away. Returns when to call again. */
int64_t weir__fetch_brokers_tend(struct weir_fetch_brokers *brokers, int64_t now_ms);

/* The peer's link has broken, and the next one comes after a back-off. */
void weir__fetch_brokers_fail(struct weir_fetch_brokers *brokers, uint32_t peer, int64_t now_ms);

/* `first_ms` doubled so many times, but at most `last_ms`. */
int64_t weir__fetch_brokers_doubled_ms(int64_t first_ms, uint32_t times, int64_t last_ms);

#endif
