/*
 * What Weir's own Kafka reader asks which broker, and what follows from the answers. Pure: the owner
 * carries the calls, and is given pieces, which become the feed's events (kafka_feed.h).
 *
 * [PLAN-1] A partition is in one call at most. The answer counts only if the partition has neither
 *     been started anew nor changed its leader meanwhile.
 * [PLAN-2] An empty answer is neither an end nor a gap: with small limits only the first partition
 *     of a request gets data. The next request begins with the first one that was left hungry.
 * [PLAN-3] A gap is believed when a fetch of the partition alone comes back empty and unthrottled,
 *     and the offset then proves to lie on the broker's own disk. A read from tiered storage that
 *     takes too long comes back empty too.
 * [PLAN-4] A broker that has throttled the reader is sent nothing for that time.
 * [PLAN-5] Metadata are asked for after every error, when a broker is silent for longer than a fetch
 *     may wait, and at metadata.max.age.ms.
 * [PLAN-6] While the owner has no room nothing is fetched. The partitions' ends are then asked for
 *     every 10 seconds, so that the lag stays known.
 * [PLAN-7] Metadata with a lower leader epoch than was known come from a broker that lags behind. They
 *     are believed only after the partition has been waiting for a minute.
 * [PLAN-8] The reader stays with the cluster that answered first. An address that has come to belong
 *     to another one counts as broken.
 * [PLAN-9] A paused partition is left out of fetches, unless only a fetch can show that its stall is over.
 * [PLAN-10] A broker whose partitions are read to their ends is not asked again in the same interval
 *     (io/read_interval.h). Intervals follow the clock, so a job's readers deliver their records together.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_PLAN_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_PLAN_H

#include "taskmanager/connectors/kafka/fetch_brokers.h"
#include "taskmanager/connectors/kafka/kafka_feed.h"

/* News of one split. With MESSAGES, `batches` are to be read from `offset` on. */
struct weir_fetch_piece {
    enum weir_kafka_news news;
    uint32_t split;
    uint32_t generation; /* as given to start */
    struct weir_kafka_topic_id topic_id;
    int64_t offset;
    int32_t code;
    const char *text; /* this and what follows may borrow the answer's body and arena */
    struct weir_slice batches;
    const struct weir_kafka_aborted *aborted;
    uint32_t naborted;
};

struct weir_fetch_call {
    enum weir_kafka_api api;
    int16_t version;
    int64_t wait_ms;
    struct weir_slice body; /* valid until the next call of the plan */
};

struct weir_fetch_plan;

/* `settings` outlive the plan. A fetch asks for answer_bytes_max at most. */
struct weir_fetch_plan *weir__fetch_plan_create(const struct weir_fetch_settings *settings, int32_t answer_bytes_max,
                                                void (*emit)(void *ctx, const struct weir_fetch_piece *piece), void *ctx);
void weir__fetch_plan_destroy(struct weir_fetch_plan *plan); /* accepts NULL */

/* Starts a split, or stops it if `start` is NULL. The topic's name outlives the plan. */
void weir__fetch_plan_start(struct weir_fetch_plan *plan, uint32_t split, const struct weir_kafka_start *start, uint32_t generation);

/* PLAN-9, for a split that was given to start. Starting it ends the pause. */
void weir__fetch_plan_pause(struct weir_fetch_plan *plan, uint32_t split, bool is_paused);

/* Lets time pass, which changes the links that are wanted. Returns when to call again at the latest.
 * The calls below take this moment as theirs. */
int64_t weir__fetch_plan_tend(struct weir_fetch_plan *plan, int64_t now_ms, bool has_room);

const struct weir_fetch_brokers *weir__fetch_plan_brokers(const struct weir_fetch_plan *plan);

/* For a peer whose link is ready: its next call, if there is one. */
bool weir__fetch_plan_call(struct weir_fetch_plan *plan, uint32_t peer, const struct weir_kafka_versions *versions,
                           struct weir_fetch_call *out_call);

/* The answer to the peer's call. CORRUPT, EXTERNAL: the owner should report the link as broken. */
enum weir_rc weir__fetch_plan_answer(struct weir_fetch_plan *plan, uint32_t peer, struct weir_slice body, struct weir_arena *arena,
                                     struct weir_error *err) WEIR_CHECKED;

/* The peer's link has ended, by a failure or in good order. */
void weir__fetch_plan_closed(struct weir_fetch_plan *plan, uint32_t peer, bool has_failed);

/* Declines all splits that are started now or later. `why` is static. */
void weir__fetch_plan_decline(struct weir_fetch_plan *plan, const char *why);

/* The end of a split: its last stable offset, or else its high watermark. -1: unknown. */
int64_t weir__fetch_plan_end(const struct weir_fetch_plan *plan, uint32_t split);

/* The partition that has been waiting longest for a leader that serves it. */
struct weir_fetch_stall {
    int64_t since_ms; /* WEIR_FETCH_NEVER: none is waiting */
    const char *topic;
    int32_t partition;
    uint32_t peer; /* of its leader, or WEIR_FETCH_NO_PEER */
};

struct weir_fetch_stall weir__fetch_plan_stall(const struct weir_fetch_plan *plan);

#endif
