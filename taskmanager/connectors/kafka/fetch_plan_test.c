/* The plan against a model of a cluster, in virtual time. The model reads and writes Kafka's wire itself. */
#include "taskmanager/connectors/kafka/fetch_plan.h"

#include "common/base/rand.h"

#include <check.h>

enum { BROKERS = 3, PARTITIONS_MAX = 12, PEERS_MAX = 8, BATCH_RECORDS = 10, WAIT_MS = 500 };

/* Batch i has the offsets from 10 i to 10 i + 9. */
struct log {
    int32_t leader, epoch;
    int64_t batches;      /* that are there; behind them compaction has left nothing */
    int64_t end;
    int64_t local_start;  /* reads below it come back empty */
    int64_t diverges_at;  /* for a reader that names an epoch; -1: nowhere */
    int32_t batch_bytes;
    int16_t error;
    bool is_damaged;
};

/* What the plan has told of a split. */
struct told {
    int64_t next;
    int counts[WEIR_KAFKA_DECLINED + 1];
    struct weir_fetch_piece last;
};

struct wire {
    uint64_t link;
    struct weir_buf answer;
    int64_t answer_ms; /* WEIR_FETCH_NEVER: no call is under way, or it is never answered */
    bool is_calling;
};

struct world {
    struct weir_fetch_settings settings;
    struct weir_kafka_broker bootstrap;
    struct weir_kafka_versions versions;
    struct weir_fetch_plan *plan;
    int64_t now_ms;
    bool has_room;
    uint8_t cluster, topic_id;
    int16_t topic_error;
    int32_t throttle_ms;
    const struct world *past; /* in which broker 0 lives, if it is cut off from the others */
    bool is_down[BROKERS], is_silent[BROKERS];
    uint32_t npartitions;
    struct log logs[PARTITIONS_MAX];
    struct told told[PARTITIONS_MAX];
    struct wire wires[PEERS_MAX];
    int calls[WEIR_KAFKA_METADATA + 1];
};

/* --- the wire --- */

static void put(struct weir_buf *out, int bytes, int64_t value)
{
    while (bytes-- > 0) {
        weir_buf_put_u8(out, bytes >= 8 ? 0 : (uint8_t)((uint64_t)value >> (8 * bytes)));
    }
}

static int64_t get(struct weir_reader *in, int bytes)
{
    int64_t value = (int8_t)weir_read_u8(in);
    while (--bytes > 0) {
        value = (int64_t)((uint64_t)value << 8 | weir_read_u8(in));
    }
    return value;
}

static void put_count(struct weir_buf *out, bool compact, int64_t count)
{
    compact ? weir_buf_put_varint(out, count + 1) : put(out, 4, count);
}

static int64_t get_count(struct weir_reader *in, bool compact)
{
    return compact ? (int64_t)weir_read_varint(in) - 1 : get(in, 4);
}

static void put_name(struct weir_buf *out, bool compact)
{
    put(out, compact ? 1 : 2, compact ? 2 : 1);
    weir_buf_put_u8(out, 't');
}

/* --- the cluster --- */

static void answer_metadata(const struct world *world, struct weir_buf *out)
{
    put(out, 4, 0);
    put_count(out, true, BROKERS);
    for (int broker = 0; broker < BROKERS; broker++) {
        put(out, 4, broker);
        put_name(out, true);
        put(out, 4, broker + 1);
        put(out, 2, 0);
    }
    put(out, 2, 0x0261 + world->cluster);
    put(out, 4, 0);
    put_count(out, true, 1);
    put(out, 2, world->topic_error);
    put_name(out, true);
    put(out, 16, world->topic_id);
    put(out, 1, 0);
    put_count(out, true, world->npartitions);
    for (uint32_t i = world->npartitions; i-- > 0;) {
        put(out, 2, 0);
        put(out, 4, i);
        put(out, 4, world->logs[i].leader);
        put(out, 4, world->logs[i].epoch);
        put(out, 4, 0x01010100);
    }
    put(out, 6, 0);
}

static int16_t error_of(const struct log *log, int broker, int64_t epoch)
{
    return log->leader != broker ? 6 : epoch >= 0 && epoch < log->epoch ? 74 : log->error;
}

static void answer_list_offsets(const struct world *world, int broker, struct weir_reader *in, struct weir_buf *out)
{
    (void)weir_read_raw(in, 5 + 1 + 2);
    int64_t count = get_count(in, true);
    put(out, 4, 0);
    put_count(out, true, 1);
    put_name(out, true);
    put_count(out, true, count);
    while (count-- > 0) {
        int64_t partition = get(in, 4), epoch = get(in, 4), which = get(in, 8);
        const struct log *log = &world->logs[partition];
        (void)get(in, 1);
        put(out, 4, partition);
        put(out, 2, error_of(log, broker, epoch));
        put(out, 8, -1);
        put(out, 8, which == -1 ? log->end : which == -4 ? log->local_start : 0);
        put(out, 5, 0);
    }
    put(out, 2, 0);
}

/* As a broker does: only the first partition with data may exceed the limit, the others are cut. */
static void put_batches(const struct log *log, int64_t offset, int64_t limit, bool is_first, struct weir_buf *out)
{
    for (int64_t batch = offset / BATCH_RECORDS; batch < log->batches && (int64_t)out->len <= limit; batch++) {
        put(out, 8, batch * BATCH_RECORDS);
        put(out, 4, log->batch_bytes - 12);
        put(out, 4, log->epoch);
        put(out, 1, log->is_damaged ? 7 : 2);
        put(out, 6, 0);
        put(out, 4, BATCH_RECORDS - 1);
        put(out, log->batch_bytes - 27, 0);
    }
    limit = is_first && limit < log->batch_bytes ? log->batch_bytes : limit;
    out->len = offset < log->local_start ? 0 : (int64_t)out->len > limit ? (size_t)limit : out->len;
}

/* Returns whether the answer has something that is worth no wait. */
static bool answer_partition(const struct world *world, int broker, int version, int64_t *room, bool is_first, struct weir_reader *in,
                             struct weir_buf *out)
{
    bool compact = version >= 12;
    int64_t partition = get(in, 4), epoch = get(in, 4), offset = get(in, 8), last_epoch = compact ? get(in, 4) : -1;
    (void)get(in, 8);
    int64_t limit = get(in, 4);
    (void)weir_read_raw(in, compact);
    const struct log *log = &world->logs[partition];
    int16_t error = error_of(log, broker, epoch);
    bool diverges = error == 0 && last_epoch >= 0 && log->diverges_at >= 0;
    error = error == 0 && !diverges && offset > log->end ? 1 : error;
    struct weir_buf batches = {0};
    if (error == 0 && !diverges && world->throttle_ms == 0) {
        put_batches(log, offset, limit < *room ? limit : *room, is_first, &batches);
    }
    *room = *room > (int64_t)batches.len ? *room - (int64_t)batches.len : 0;
    put(out, 4, partition);
    put(out, 2, error);
    put(out, 8, log->end + 5); /* a transaction is open */
    put(out, 8, log->end);
    put(out, 8, 0);
    put_count(out, compact, -1);
    put(out, 4, -1);
    put_count(out, compact, batches.len);
    weir_buf_put_slice(out, weir_buf_slice(&batches));
    if (diverges) {
        put(out, 3, 0x01000d);
        put(out, 4, 0);
        put(out, 8, log->diverges_at);
    }
    put(out, compact, 0);
    bool has_news = batches.len > 0 || error != 0 || diverges;
    weir_buf_fini(&batches);
    return has_news;
}

static bool answer_fetch(const struct world *world, int broker, int version, struct weir_reader *in, struct weir_buf *out)
{
    bool compact = version >= 12, has_news = false;
    (void)weir_read_raw(in, 12);
    int64_t room = get(in, 4);
    (void)weir_read_raw(in, 9);
    ck_assert_int_eq(get_count(in, compact), 1);
    struct weir_slice topic = weir_read_raw(in, version == 13 ? 16 : compact ? 2 : 3);
    bool is_unknown = version == 13 && topic.data[15] != world->topic_id;
    put(out, 4, world->throttle_ms);
    put(out, 2, is_unknown ? 100 : 0);
    put(out, 4, 0);
    put_count(out, compact, 1);
    weir_buf_put_slice(out, topic);
    int64_t count = get_count(in, compact), whole_room = room;
    put_count(out, compact, count);
    while (count-- > 0) {
        has_news |= answer_partition(world, broker, version, &room, room == whole_room, in, out);
    }
    put(out, 2 * compact, 0);
    return has_news || is_unknown || world->throttle_ms > 0;
}

/* --- the owner of the plan --- */

static void world_on_piece(void *ctx, const struct weir_fetch_piece *piece)
{
    struct world *world = ctx;
    struct told *told = &world->told[piece->split];
    told->counts[piece->news]++;
    told->last = *piece;
    if (piece->news == WEIR_KAFKA_MESSAGES) { /* nothing is left out, and nothing comes twice */
        struct weir_reader in = weir_reader(piece->batches);
        int64_t base = get(&in, 8);
        ck_assert_int_eq(piece->offset, told->next);
        ck_assert_int_eq(base, told->next / BATCH_RECORDS * BATCH_RECORDS);
        ck_assert_uint_eq(piece->batches.len % world->logs[piece->split].batch_bytes, 0);
        told->next = base + (int64_t)piece->batches.len / world->logs[piece->split].batch_bytes * BATCH_RECORDS;
    }
}

static void start(struct world *world, uint32_t split, int64_t offset, int64_t stop)
{
    struct weir_kafka_start from = {.topic = "t", .partition = split, .offset = offset, .stop = stop, .last_epoch = -1};
    world->told[split] = (struct told){.next = offset < 0 ? 0 : offset};
    weir__fetch_plan_start(world->plan, split, &from, 1);
}

/* Broker 0 leads all partitions, which have so many batches and are started at their beginning. */
static void world_init(struct world *world, uint32_t npartitions, int64_t batches, int32_t answer_bytes_max)
{
    *world = (struct world){.now_ms = 1000000, .has_room = true, .topic_id = 1, .npartitions = npartitions,
                            .bootstrap = {.id = -1, .host = "t", .port = 1},
                            .versions = {.fetch = 13, .fetch_by_name = 12, .metadata = 12, .list_offsets = 8}};
    world->settings = (struct weir_fetch_settings){.bootstrap = &world->bootstrap, .nbootstrap = 1, .read_committed = true,
                                                   .wait_ms = WAIT_MS, .min_bytes = 1, .max_bytes = 1 << 20, .partition_max_bytes = 400,
                                                   .connect_timeout_ms = 30000, .request_timeout_ms = 60000, .metadata_age_ms = 300000,
                                                   .retry_backoff_ms = 100, .reconnect_backoff_ms = 100, .reconnect_backoff_max_ms = 10000};
    world->plan = weir__fetch_plan_create(&world->settings, answer_bytes_max, world_on_piece, world);
    for (uint32_t i = 0; i < npartitions; i++) {
        world->logs[i] = (struct log){.batches = batches, .end = batches * BATCH_RECORDS, .diverges_at = -1, .batch_bytes = 100};
        start(world, i, 0, INT64_MAX);
    }
}

static void world_fini(struct world *world)
{
    weir__fetch_plan_destroy(world->plan);
    for (int i = 0; i < PEERS_MAX; i++) {
        weir_buf_fini(&world->wires[i].answer);
    }
}

static void carry(struct world *world, struct wire *wire, int broker, const struct weir_fetch_call *call)
{
    struct weir_reader in = weir_reader(call->body);
    bool has_news = true;
    const struct world *seen = broker == 0 && world->past != NULL ? world->past : world;
    weir_buf_clear(&wire->answer);
    world->calls[call->api]++;
    if (call->api == WEIR_KAFKA_METADATA) {
        answer_metadata(seen, &wire->answer);
    } else if (call->api == WEIR_KAFKA_LIST_OFFSETS) {
        answer_list_offsets(seen, broker, &in, &wire->answer);
    } else {
        has_news = answer_fetch(seen, broker, call->version, &in, &wire->answer);
    }
    ck_assert(!in.failed);
    wire->is_calling = true;
    wire->answer_ms = world->is_silent[broker] ? WEIR_FETCH_NEVER : world->now_ms + (has_news ? 1 : call->wait_ms);
}

/* Returns whether it has made a move. */
static bool serve(struct world *world, uint32_t number)
{
    const struct weir_fetch_peer *peer = &weir__fetch_plan_brokers(world->plan)->peers[number];
    struct wire *wire = &world->wires[number];
    struct weir_fetch_call call;
    if (wire->link != peer->link) {
        wire->link = peer->link;
        wire->is_calling = false;
    } else if (wire->link == 0) {
        return false;
    } else if (world->is_down[peer->port - 1]) {
        weir__fetch_plan_closed(world->plan, number, true);
    } else if (wire->is_calling && world->now_ms >= wire->answer_ms) {
        struct weir_arena *arena = weir_arena_create(0);
        struct weir_error err;
        wire->is_calling = false;
        if (weir__fetch_plan_answer(world->plan, number, weir_buf_slice(&wire->answer), arena, &err) != WEIR_OK) {
            ck_assert_msg(strstr(err.text, "belongs to the cluster b") != NULL, "%s", err.text);
            weir__fetch_plan_closed(world->plan, number, true);
        }
        weir_arena_destroy(arena);
    } else if (!wire->is_calling && weir__fetch_plan_call(world->plan, number, &world->versions, &call)) {
        carry(world, wire, peer->port - 1, &call);
    } else {
        return false;
    }
    return true;
}

/* Time jumps to the moment that the plan names, so a forgotten timer shows as a stall. */
static void run_for(struct world *world, int64_t ms)
{
    for (int64_t until_ms = world->now_ms + ms; world->now_ms < until_ms;) {
        int64_t due_ms = weir__fetch_plan_tend(world->plan, world->now_ms, world->has_room);
        bool has_moved = false;
        size_t npeers = weir__fetch_plan_brokers(world->plan)->npeers;
        for (uint32_t i = 0; i < npeers; i++) {
            has_moved |= serve(world, i);
            due_ms = world->wires[i].is_calling && world->wires[i].answer_ms < due_ms ? world->wires[i].answer_ms : due_ms;
        }
        if (!has_moved && due_ms <= world->now_ms) {
            ck_abort_msg("it would spin");
        }
        world->now_ms = has_moved ? world->now_ms : due_ms < until_ms ? due_ms : until_ms;
    }
}

static void append(struct log *log, int64_t batches)
{
    log->batches += batches;
    log->end = log->batches * BATCH_RECORDS;
}

static void move_leader(struct log *log, int32_t broker)
{
    log->leader = broker;
    log->epoch++;
}

/* --- tests --- */

START_TEST(an_idle_reader_tells_the_end_once_and_only_waits)
{
    struct world world;
    world_init(&world, 3, 7, 1 << 20);
    start(&world, 1, 33, INT64_MAX);
    start(&world, 2, WEIR_KAFKA_EARLIEST, 25);
    run_for(&world, 10000);
    for (int i = 0; i < 3; i++) {
        ck_assert_int_eq(world.told[i].counts[WEIR_KAFKA_AT_END], 1);
        ck_assert_int_eq(world.told[i].last.offset, i == 2 ? 40 : 70);
        ck_assert_int_eq(world.told[i].last.topic_id.bytes[15], 1);
    }
    ck_assert_int_eq(world.calls[WEIR_KAFKA_METADATA], 1);
    ck_assert_int_le(world.calls[WEIR_KAFKA_FETCH], 10000 / WAIT_MS + 3);
    ck_assert_int_eq(weir__fetch_plan_stall(world.plan).since_ms, WEIR_FETCH_NEVER);
    world_fini(&world);
}
END_TEST

/* PLAN-2. A large batch is sent only for the first partition of a request. */
START_TEST(no_partition_starves_beside_endless_ones)
{
    struct world world;
    world_init(&world, PARTITIONS_MAX, 1000000, _i == 0 ? 1 : 1 << 20);
    world.logs[3].batch_bytes = world.logs[8].batch_bytes = 900;
    run_for(&world, 10 * PARTITIONS_MAX);
    for (int i = 0; i < PARTITIONS_MAX; i++) {
        ck_assert_int_ge(world.told[i].counts[WEIR_KAFKA_MESSAGES], 9);
        ck_assert_int_eq(world.told[i].last.news, WEIR_KAFKA_MESSAGES);
    }
    world_fini(&world);
}
END_TEST

/* PLAN-3, PLAN-4 */
START_TEST(only_a_proved_gap_is_told)
{
    enum { COMPACTED, THROTTLED, TIERED };
    struct world world;
    world_init(&world, 4, 2, 1 << 20);
    world.logs[2].end = 95;
    world.throttle_ms = _i == THROTTLED ? 2000 : 0;
    world.logs[2].local_start = _i == TIERED ? 20 : 0;
    run_for(&world, 20000);
    ck_assert_int_eq(world.told[2].counts[WEIR_KAFKA_AT_GAP], _i == COMPACTED);
    ck_assert_int_eq(weir__fetch_plan_end(world.plan, 2), _i == COMPACTED ? 20 : 95);
    ck_assert_int_le(world.calls[WEIR_KAFKA_FETCH], _i == THROTTLED ? 10 : 50);
    world.throttle_ms = 0;
    world.logs[2].local_start = 0;
    run_for(&world, 20000);
    ck_assert_int_eq(world.told[2].counts[WEIR_KAFKA_AT_GAP], 1);
    ck_assert_int_eq(world.told[2].counts[WEIR_KAFKA_AT_END], 0);
    ck_assert_int_eq(world.told[2].last.offset, 95);
    ck_assert_int_eq(world.told[2].next, 20);
    world_fini(&world);
}
END_TEST

/* PLAN-5, BROKERS-2, BROKERS-3. The old leader is also the bootstrap server. */
START_TEST(a_new_leader_is_followed_within_seconds)
{
    enum { WELL, DOWN, SILENT };
    struct world world;
    world_init(&world, 2, 3, 1 << 20);
    run_for(&world, 2000);
    world.is_down[0] = _i == DOWN;
    world.is_silent[0] = _i == SILENT;
    run_for(&world, 9000);
    ck_assert((weir__fetch_plan_stall(world.plan).since_ms == WEIR_FETCH_NEVER) == (_i == WELL));
    for (int i = 0; i < 2; i++) {
        move_leader(&world.logs[i], 1 + i);
        append(&world.logs[i], 4);
    }
    run_for(&world, _i == SILENT ? 6000 : 1500);
    ck_assert_int_eq(world.told[0].next, 70);
    ck_assert_int_eq(world.told[1].next, 70);
    ck_assert_int_eq(weir__fetch_plan_stall(world.plan).since_ms, WEIR_FETCH_NEVER);
    ck_assert_int_le(world.calls[WEIR_KAFKA_METADATA], 20);
    world_fini(&world);
}
END_TEST

/* PLAN-7 */
START_TEST(a_broker_that_lags_behind_is_not_believed)
{
    struct world world, past;
    world_init(&world, 1, 3, 1 << 20);
    run_for(&world, 2000);
    past = world;
    move_leader(&world.logs[0], 1);
    run_for(&world, 2000);
    world.past = &past;
    for (int i = 0; i < 200; i++) {
        append(&world.logs[0], 1);
        run_for(&world, 10000);
        ck_assert_int_eq(world.told[0].next, world.logs[0].end);
    }
    world.past = NULL;
    world.logs[0].leader = world.logs[0].epoch = 0; /* the whole cluster was restored from a copy */
    append(&world.logs[0], -100);
    run_for(&world, 59000);
    ck_assert_int_eq(world.told[0].counts[WEIR_KAFKA_OUTSIDE], 0);
    run_for(&world, 4000);
    ck_assert_int_eq(world.told[0].counts[WEIR_KAFKA_OUTSIDE], 1);
    world_fini(&world);
}
END_TEST

/* PLAN-8 */
START_TEST(another_cluster_at_the_bootstrap_address_is_not_read)
{
    struct world world, other;
    world_init(&world, 1, 3, 1 << 20);
    move_leader(&world.logs[0], 1);
    run_for(&world, 2000);
    other = world;
    other.cluster++;
    other.topic_id++;
    world.past = &other;
    world.is_down[1] = world.is_down[2] = true;
    run_for(&world, 600000);
    ck_assert_int_eq(world.told[0].last.news, WEIR_KAFKA_AT_END);
    ck_assert_int_ne(weir__fetch_plan_stall(world.plan).since_ms, WEIR_FETCH_NEVER);
    world.is_down[1] = false;
    append(&world.logs[0], 1);
    run_for(&world, 11000);
    ck_assert_int_eq(world.told[0].next, 40);
    world_fini(&world);
}
END_TEST

START_TEST(a_damaged_header_is_told_and_holds_up_no_other_partition)
{
    struct world world;
    world_init(&world, 3, 3, 1 << 20);
    world.logs[0].is_damaged = true;
    run_for(&world, 20000);
    ck_assert_int_eq(world.told[0].counts[WEIR_KAFKA_TROUBLE], 1);
    ck_assert_int_eq(world.told[0].last.code, 2);
    ck_assert_int_eq(world.told[1].next + world.told[2].next, 60);
    world_fini(&world);
}
END_TEST

START_TEST(what_ends_a_partition_is_told_once)
{
    static const enum weir_kafka_news news[] = {WEIR_KAFKA_OUTSIDE, WEIR_KAFKA_TRUNCATED, WEIR_KAFKA_OTHER_TOPIC, WEIR_KAFKA_NEW_LEADER,
                                                WEIR_KAFKA_DECLINED};
    struct world world;
    world_init(&world, 1, 3, 1 << 20);
    struct log *log = &world.logs[0];
    world.versions.fetch = world.versions.fetch_by_name = news[_i] == WEIR_KAFKA_NEW_LEADER ? 11 : 13;
    run_for(&world, 2000);
    move_leader(log, 1);
    append(log, news[_i] == WEIR_KAFKA_OUTSIDE ? -1 : 5);
    log->diverges_at = news[_i] == WEIR_KAFKA_TRUNCATED ? 20 : -1;
    log->error = news[_i] == WEIR_KAFKA_DECLINED ? 76 : 0;
    world.topic_id += news[_i] == WEIR_KAFKA_OTHER_TOPIC;
    run_for(&world, 5000);
    ck_assert_int_eq(world.told[0].last.news, news[_i]);
    ck_assert_int_eq(world.told[0].counts[news[_i]], 1);
    ck_assert_int_eq(world.told[0].next, 30);
    ck_assert_int_eq(world.told[0].last.topic_id.bytes[15], world.topic_id);
    ck_assert_int_eq(world.told[0].last.offset, news[_i] == WEIR_KAFKA_TRUNCATED ? 20 : 0);
    ck_assert_int_eq(weir__fetch_plan_tend(world.plan, world.now_ms, true), WEIR_FETCH_NEVER);
    world_fini(&world);
}
END_TEST

START_TEST(a_lasting_error_is_told_and_asked_about_slowly)
{
    struct world world;
    world_init(&world, 1, 3, 1 << 20);
    world.topic_error = _i == 0 ? 3 : 0;
    world.logs[0].error = _i == 0 ? 0 : 29;
    run_for(&world, 20000);
    ck_assert_int_eq(world.told[0].counts[WEIR_KAFKA_TROUBLE], 4);
    ck_assert_int_eq(world.told[0].last.code, _i == 0 ? 3 : 29);
    ck_assert_int_le(world.calls[WEIR_KAFKA_METADATA], 25);
    world.topic_error = world.logs[0].error = 0;
    run_for(&world, 1100);
    ck_assert_int_eq(world.told[0].next, 30);
    world_fini(&world);
}
END_TEST

/* PLAN-6 */
START_TEST(without_room_only_the_ends_are_asked_for)
{
    struct world world;
    world_init(&world, 2, 3, 1 << 20);
    run_for(&world, 2000);
    world.has_room = false;
    run_for(&world, 1000);
    int fetches = world.calls[WEIR_KAFKA_FETCH];
    append(&world.logs[1], 100);
    run_for(&world, 30000);
    ck_assert_int_eq(world.calls[WEIR_KAFKA_FETCH], fetches);
    ck_assert_int_eq(world.calls[WEIR_KAFKA_LIST_OFFSETS], 3);
    ck_assert_int_eq(weir__fetch_plan_end(world.plan, 1), 1030);
    ck_assert_int_eq(weir__fetch_plan_stall(world.plan).since_ms, WEIR_FETCH_NEVER);
    world.has_room = true;
    run_for(&world, 100);
    ck_assert_int_eq(world.told[1].next, 1030);
    world_fini(&world);
}
END_TEST

/* PLAN-9 */
START_TEST(a_paused_partition_is_not_fetched_and_is_no_stall)
{
    struct world world;
    world_init(&world, 4, 3, 1 << 20);
    run_for(&world, 2000);
    weir__fetch_plan_pause(world.plan, 0, true);
    weir__fetch_plan_pause(world.plan, 1, true);
    run_for(&world, 1000);
    for (int i = 0; i < 4; i++) {
        append(&world.logs[i], 100);
    }
    move_leader(&world.logs[1], 2);
    run_for(&world, 30000);
    ck_assert_int_eq(world.told[0].next, 30);
    ck_assert_int_eq(world.told[3].next, 1030);
    ck_assert_int_eq(weir__fetch_plan_stall(world.plan).since_ms, WEIR_FETCH_NEVER);
    weir__fetch_plan_pause(world.plan, 0, false);
    weir__fetch_plan_pause(world.plan, 1, false);
    run_for(&world, 3000);
    ck_assert_int_eq(world.told[0].next, 1030);
    ck_assert_int_eq(world.told[1].next, 1030);
    world_fini(&world);
}
END_TEST

/* PLAN-1. world_on_piece checks each piece. */
START_TEST(all_is_read_once_whatever_happens)
{
    struct world world;
    struct weir_rand rand;
    weir_rand_init(&rand, _i);
    world_init(&world, PARTITIONS_MAX, 5, 1 + weir_rand_below(&rand, 2000));
    for (int round = 0; round < 300; round++) {
        uint32_t split = weir_rand_below(&rand, PARTITIONS_MAX), broker = weir_rand_below(&rand, BROKERS);
        uint32_t what = weir_rand_below(&rand, 8);
        if (what == 0) {
            move_leader(&world.logs[split], weir_rand_below(&rand, 5) == 0 ? -1 : (int32_t)broker);
        } else if (what == 1) {
            start(&world, split, weir_rand_below(&rand, world.told[split].next + 1), INT64_MAX);
        } else if (what == 2) {
            world.is_down[broker] = weir_rand_below(&rand, 3) == 0;
        } else if (what == 3) {
            world.has_room = weir_rand_below(&rand, 3) > 0;
            world.throttle_ms = weir_rand_below(&rand, 5) == 0 ? 300 : 0;
        } else {
            append(&world.logs[split], weir_rand_below(&rand, 6));
        }
        run_for(&world, 1 + weir_rand_below(&rand, what % 2 == 0 ? 3 : 400));
    }
    memset(world.is_down, 0, sizeof(world.is_down));
    world.has_room = true;
    world.throttle_ms = 0;
    for (int i = 0; i < PARTITIONS_MAX; i++) {
        move_leader(&world.logs[i], i % BROKERS);
    }
    run_for(&world, 15000);
    for (int i = 0; i < PARTITIONS_MAX; i++) {
        ck_assert_int_eq(world.told[i].next, world.logs[i].end);
        ck_assert_int_eq(world.told[i].last.news, WEIR_KAFKA_AT_END);
        ck_assert_int_eq(world.told[i].counts[WEIR_KAFKA_AT_GAP], 0);
    }
    world_fini(&world);
}
END_TEST

START_TEST(only_a_reader_that_has_caught_up_keeps_its_interval) /* PLAN-10 */
{
    struct world world;
    world_init(&world, 2, 100, 1 << 20);
    world.settings.interval_ms = 100;
    run_for(&world, 50);
    ck_assert_int_eq(world.told[0].next, world.logs[0].end);
    ck_assert_int_eq(world.told[1].next, world.logs[1].end);
    world.calls[WEIR_KAFKA_FETCH] = 0;
    for (int i = 0; i < 40; i++) {
        append(&world.logs[0], 1);
        run_for(&world, 25);
        ck_assert_int_ge(world.told[0].next, world.logs[0].end - 4 * BATCH_RECORDS);
    }
    ck_assert_int_eq(world.calls[WEIR_KAFKA_FETCH], 10);
    world_fini(&world);
}
END_TEST

Suite *fetch_plan_suite(void);
Suite *fetch_plan_suite(void)
{
    Suite *suite = suite_create("fetch_plan");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, an_idle_reader_tells_the_end_once_and_only_waits);
    tcase_add_loop_test(tc, no_partition_starves_beside_endless_ones, 0, 2);
    tcase_add_loop_test(tc, only_a_proved_gap_is_told, 0, 3);
    tcase_add_loop_test(tc, a_new_leader_is_followed_within_seconds, 0, 3);
    tcase_add_test(tc, a_broker_that_lags_behind_is_not_believed);
    tcase_add_test(tc, another_cluster_at_the_bootstrap_address_is_not_read);
    tcase_add_test(tc, a_damaged_header_is_told_and_holds_up_no_other_partition);
    tcase_add_loop_test(tc, what_ends_a_partition_is_told_once, 0, 5);
    tcase_add_loop_test(tc, a_lasting_error_is_told_and_asked_about_slowly, 0, 2);
    tcase_add_test(tc, without_room_only_the_ends_are_asked_for);
    tcase_add_test(tc, a_paused_partition_is_not_fetched_and_is_no_stall);
    tcase_add_test(tc, only_a_reader_that_has_caught_up_keeps_its_interval);
    tcase_add_loop_test(tc, all_is_read_once_whatever_happens, 0, 20);
    suite_add_tcase(suite, tc);
    return suite;
}
