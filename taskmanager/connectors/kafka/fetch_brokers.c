#include "taskmanager/connectors/kafka/fetch_brokers.h"

#include "common/base/assert.h"
#include "common/base/vec.h"

enum {
    SCOUT_PATIENCE_MS = 2000, /* BROKERS-3 */
    BACKOFF_MIN_MS = 10,
};

static uint32_t add_peer(struct weir_fetch_brokers *brokers, int32_t broker)
{
    brokers->peers = weir_vec_grow(brokers->peers, &brokers->peers_cap, sizeof(*brokers->peers), brokers->npeers + 1);
    brokers->peers[brokers->npeers] = (struct weir_fetch_peer){.broker = broker, .asked_ms = WEIR_FETCH_NEVER};
    return (uint32_t)brokers->npeers++;
}

void weir__fetch_brokers_init(struct weir_fetch_brokers *brokers, const struct weir_fetch_settings *settings)
{
    weir_assert(settings->nbootstrap > 0);
    *brokers = (struct weir_fetch_brokers){.settings = settings, .arena = weir_arena_create(1024)};
    (void)add_peer(brokers, -1);
}

void weir__fetch_brokers_fini(struct weir_fetch_brokers *brokers)
{
    for (size_t i = 0; i < brokers->npeers; i++) {
        weir_free(brokers->peers[i].host);
    }
    weir_free(brokers->peers);
    weir_arena_destroy(brokers->arena);
    *brokers = (struct weir_fetch_brokers){0};
}

int64_t weir__fetch_brokers_doubled_ms(int64_t first_ms, uint32_t times, int64_t last_ms)
{
    weir_assert(first_ms >= 0);
    int64_t ms = first_ms << (times < 20 ? times : 20);
    return ms < last_ms ? ms : last_ms;
}

static void set_address(struct weir_fetch_peer *peer, const struct weir_kafka_broker *address)
{
    if (peer->host == NULL || strcmp(peer->host, address->host) != 0 || peer->port != address->port) {
        weir_free(peer->host);
        peer->host = weir_strdup(address->host);
        peer->port = address->port;
        peer->link = 0;
    }
}

static const struct weir_kafka_broker *find_known(const struct weir_fetch_brokers *brokers, int32_t broker)
{
    for (uint32_t i = 0; broker >= 0 && i < brokers->nknown; i++) {
        if (brokers->known[i].id == broker) {
            return &brokers->known[i];
        }
    }
    return NULL;
}

void weir__fetch_brokers_learn(struct weir_fetch_brokers *brokers, const struct weir_kafka_layout *layout)
{
    weir_arena_reset(brokers->arena);
    brokers->nknown = layout->nbrokers < WEIR_FETCH_PEERS_MAX ? layout->nbrokers : WEIR_FETCH_PEERS_MAX;
    brokers->known = weir_arena_alloc(brokers->arena, (brokers->nknown + 1) * sizeof(*brokers->known));
    for (uint32_t i = 0; i < brokers->nknown; i++) {
        brokers->known[i] = layout->brokers[i];
        brokers->known[i].host = weir_arena_strdup(brokers->arena, layout->brokers[i].host);
    }
    for (size_t i = WEIR_FETCH_SCOUT + 1; i < brokers->npeers; i++) {
        const struct weir_kafka_broker *address = find_known(brokers, brokers->peers[i].broker);
        if (address != NULL) {
            set_address(&brokers->peers[i], address);
        }
    }
}

uint32_t weir__fetch_brokers_peer(struct weir_fetch_brokers *brokers, int32_t broker)
{
    const struct weir_kafka_broker *address = find_known(brokers, broker);
    if (address == NULL) {
        return WEIR_FETCH_NO_PEER;
    }
    uint32_t unused = WEIR_FETCH_NO_PEER; /* brokers come and go with new ids, so their places are used again */
    for (uint32_t i = WEIR_FETCH_SCOUT + 1; i < brokers->npeers; i++) {
        const struct weir_fetch_peer *peer = &brokers->peers[i];
        if (peer->broker == broker) {
            return i;
        }
        if (!peer->is_needed && peer->link == 0 && unused == WEIR_FETCH_NO_PEER && find_known(brokers, peer->broker) == NULL) {
            unused = i;
        }
    }
    uint32_t number = unused != WEIR_FETCH_NO_PEER ? unused : add_peer(brokers, broker);
    struct weir_fetch_peer *peer = &brokers->peers[number];
    *peer = (struct weir_fetch_peer){.broker = broker, .host = peer->host, .asked_ms = WEIR_FETCH_NEVER};
    set_address(peer, address);
    return number;
}

void weir__fetch_brokers_fail(struct weir_fetch_brokers *brokers, uint32_t number, int64_t now_ms)
{
    weir_assert(number < brokers->npeers);
    const struct weir_fetch_settings *settings = brokers->settings;
    struct weir_fetch_peer *peer = &brokers->peers[number];
    /* The scout backs off by rounds, so that one dead server among several costs little. */
    uint32_t times = number == WEIR_FETCH_SCOUT ? peer->failures / (brokers->nknown + settings->nbootstrap) : peer->failures;
    int64_t pause_ms = weir__fetch_brokers_doubled_ms(settings->reconnect_backoff_ms, times, settings->reconnect_backoff_max_ms);
    peer->not_before_ms = now_ms + (pause_ms > BACKOFF_MIN_MS ? pause_ms : BACKOFF_MIN_MS);
    peer->failures++;
    peer->link = 0;
    peer->asked_ms = WEIR_FETCH_NEVER;
}

/* BROKERS-2 */
static void aim_scout(struct weir_fetch_brokers *brokers)
{
    uint32_t turn = brokers->scouted++ % (brokers->nknown + brokers->settings->nbootstrap);
    set_address(&brokers->peers[WEIR_FETCH_SCOUT],
                turn < brokers->nknown ? &brokers->known[turn] : &brokers->settings->bootstrap[turn - brokers->nknown]);
}

static int64_t scout_deadline_ms(const struct weir_fetch_brokers *brokers)
{
    const struct weir_fetch_peer *scout = &brokers->peers[WEIR_FETCH_SCOUT];
    int64_t longest_ms = brokers->settings->connect_timeout_ms + brokers->settings->request_timeout_ms;
    uint32_t rounds = scout->failures / (brokers->nknown + brokers->settings->nbootstrap);
    return scout->link == 0 || scout->asked_ms == WEIR_FETCH_NEVER
               ? WEIR_FETCH_NEVER
               : scout->asked_ms + weir__fetch_brokers_doubled_ms(SCOUT_PATIENCE_MS, rounds, longest_ms);
}

int64_t weir__fetch_brokers_tend(struct weir_fetch_brokers *brokers, int64_t now_ms)
{
    if (now_ms >= scout_deadline_ms(brokers)) {
        weir__fetch_brokers_fail(brokers, WEIR_FETCH_SCOUT, now_ms);
    }
    int64_t due_ms = WEIR_FETCH_NEVER;
    for (size_t i = 0; i < brokers->npeers; i++) {
        struct weir_fetch_peer *peer = &brokers->peers[i];
        if (!peer->is_needed) {
            peer->link = 0;
            peer->asked_ms = WEIR_FETCH_NEVER;
        } else if (now_ms < peer->not_before_ms) {
            due_ms = peer->not_before_ms < due_ms ? peer->not_before_ms : due_ms;
        } else if (peer->link == 0) {
            if (i == WEIR_FETCH_SCOUT) {
                aim_scout(brokers);
            }
            peer->link = ++brokers->links;
            peer->asked_ms = now_ms;
        }
    }
    return scout_deadline_ms(brokers) < due_ms ? scout_deadline_ms(brokers) : due_ms;
}
