/* Requests must be the bytes that Kafka's Java client writes. The answers are a real broker's. */
#include "taskmanager/connectors/kafka/fetch_wire.h"

#include "common/base/mem.h"
#include "taskmanager/connectors/kafka/fetch_wire_test_kit.h"
#include "tests/lib/hot_assert.h"

enum { OFFSET_OUT_OF_RANGE = 1, UNKNOWN_TOPIC_OR_PARTITION = 3 };

#define BYTES(literal) weir_slice(literal, sizeof(literal) - 1)

static struct weir_arena *arena;
static struct weir_buf body;
static struct weir_error err;

static void setup(void)
{
    arena = weir_arena_create(0);
}

static void teardown(void)
{
    weir_buf_fini(&body);
    weir_arena_destroy(arena);
}

static void assert_request(struct weir_kafka_call call, struct weir_slice expected)
{
    struct weir_buf frames = {0};
    weir_buf_put_str(&frames, "before");
    weir__fetch_wire_put_frame(call, "weir", weir_buf_slice(&body), &frames);
    ck_assert_uint_eq(frames.len - 6, expected.len);
    ck_assert_mem_eq(frames.data + 6, expected.data, expected.len);
    weir_buf_fini(&frames);
}

static struct weir_kafka_layout captured_layout(int version)
{
    struct weir_kafka_layout layout;
    ck_assert_int_eq(weir__fetch_wire_read_metadata(version, captured_call(arena, WEIR_KAFKA_METADATA, version).body, arena, &layout, &err), WEIR_OK);
    return layout;
}

static const struct weir_kafka_topic_layout *topic_in(struct weir_kafka_layout layout, const char *name)
{
    uint32_t i = 0;
    while (i < layout.ntopics && strcmp(layout.topics[i].name, name) != 0) {
        i++;
    }
    ck_assert_uint_lt(i, layout.ntopics);
    return &layout.topics[i];
}

/* The broker answers in an order of its own. */
static struct weir_kafka_answer answer_to(struct weir_kafka_response response, struct weir_kafka_ask ask)
{
    for (uint32_t i = 0; i < response.nanswers; i++) {
        struct weir_kafka_answer answer = response.answers[i];
        bool same_topic = answer.topic != NULL ? strcmp(answer.topic, ask.topic) == 0 : weir__kafka_topic_id_equal(answer.topic_id, ask.topic_id);
        if (same_topic && answer.partition == ask.partition) {
            return answer;
        }
    }
    ck_abort_msg("no answer for %s/%d", ask.topic, ask.partition);
}

START_TEST(versions_of_a_real_broker)
{
    struct captured_call captured = captured_call(arena, WEIR_KAFKA_API_VERSIONS, 0);
    assert_request(captured.call, captured.request);
    struct weir_kafka_versions versions;
    ck_assert_int_eq(weir__fetch_wire_read_versions(captured.body, &versions, &err), WEIR_OK);
    ck_assert_mem_eq(&versions, (&(struct weir_kafka_versions){13, 12, 12, 8, 1, 1}), sizeof(versions));
}
END_TEST

START_TEST(versions_of_older_and_newer_brokers)
{
    struct weir_kafka_versions versions;
    struct weir_slice older = BYTES("\0\0" "\0\0\0\4" "\0\1\0\0\0\13" "\0\3\0\0\0\6" "\0\21\0\0\0\0" "\0\44\0\0\0\0");
    ck_assert_int_eq(weir__fetch_wire_read_versions(older, &versions, &err), WEIR_OK);
    ck_assert_mem_eq(&versions, (&(struct weir_kafka_versions){11, 11, 6, -1, -1, 0}), sizeof(versions));
    struct weir_slice newer = BYTES("\0\0" "\0\0\0\2" "\0\1\0\15\0\40" "\0\2\0\11\0\40");
    ck_assert_int_eq(weir__fetch_wire_read_versions(newer, &versions, &err), WEIR_OK);
    ck_assert_mem_eq(&versions, (&(struct weir_kafka_versions){13, -1, -1, -1, -1, -1}), sizeof(versions));
    ck_assert_int_eq(weir__fetch_wire_read_versions(BYTES("\0\43\0\0\0\0"), &versions, &err), WEIR_UNSUPPORTED);
}
END_TEST

START_TEST(metadata_in_each_version)
{
    struct captured_call captured = captured_call(arena, WEIR_KAFKA_METADATA, _i);
    weir__fetch_wire_put_metadata(_i, (const char *[]){"txn", "none", "missing"}, 3, &body);
    assert_request(captured.call, captured.request);

    struct weir_kafka_layout layout = captured_layout(_i);
    ck_assert_uint_eq(layout.nbrokers, 1);
    ck_assert_int_eq(layout.brokers[0].id, 1);
    ck_assert_str_eq(layout.brokers[0].host, "127.0.0.1");
    ck_assert_uint_eq(layout.brokers[0].port, CAPTURED_PORT);
    ck_assert_uint_eq(layout.ntopics, 3);
    ck_assert_int_eq(topic_in(layout, "missing")->error, UNKNOWN_TOPIC_OR_PARTITION);
    ck_assert_uint_eq(topic_in(layout, "txn")->nleaders, 1);
    const struct weir_kafka_topic_layout *topic = topic_in(layout, "none");
    ck_assert_int_eq(topic->error, 0);
    ck_assert(weir__kafka_topic_id_known(topic->id) == (_i >= 10));
    ck_assert_uint_eq(topic->nleaders, 2);
    ck_assert_int_eq(1 << topic->leaders[0].partition | 1 << topic->leaders[1].partition, 3);
    for (int i = 0; i < 2; i++) {
        ck_assert(topic->leaders[i].error == 0 && topic->leaders[i].broker == 1 && topic->leaders[i].epoch == 0);
    }
}
END_TEST

START_TEST(fetch_in_each_version)
{
    struct weir_kafka_layout layout = captured_layout(12);
    struct weir_kafka_topic_id txn = topic_in(layout, "txn")->id, none = topic_in(layout, "none")->id;
    const struct weir_kafka_ask asks[] = {
        {"txn", txn, 0, 0, 0, -1}, {"none", none, 0, 0, 1000, 0}, {"none", none, 1, 0, 0, -1}, {"none", none, 7, 0, 0, -1}};
    struct captured_call captured = captured_call(arena, WEIR_KAFKA_FETCH, _i);
    weir__fetch_wire_put_fetch(&(struct weir_kafka_request){_i, true, 100, 1, 2 << 20, 1 << 20, asks, 4}, &body);
    assert_request(captured.call, captured.request);

    struct weir_kafka_response response;
    ck_assert_int_eq(weir__fetch_wire_read_fetch(_i, captured.body, arena, &response, &err), WEIR_OK);
    ck_assert(response.error == 0 && response.throttle_ms == 0 && response.nanswers == 4);
    struct weir_kafka_answer full = answer_to(response, asks[0]);
    ck_assert((full.topic == NULL) == (_i == 13));
    ck_assert(full.error == 0 && full.high_watermark == 14 && full.last_stable_offset == 14 && full.log_start_offset == 0);
    ck_assert_int_eq(full.diverging_offset, -1);
    ck_assert_uint_eq(full.naborted, 3);
    ck_assert(full.aborted[0].first_offset == 0 && full.aborted[1].first_offset == 1 && full.aborted[2].first_offset == 9);
    ck_assert(full.aborted[0].producer_id != full.aborted[1].producer_id && full.aborted[1].producer_id == full.aborted[2].producer_id);
    ck_assert_uint_eq(full.batches.len, 8 * 70 + 6 * 78); /* batches of one value, and markers */

    struct weir_kafka_answer beyond = answer_to(response, asks[1]);
    ck_assert_int_eq(beyond.error, _i == 11 ? OFFSET_OUT_OF_RANGE : 0);
    ck_assert_int_eq(beyond.diverging_offset, _i == 11 ? -1 : 43);
    struct weir_kafka_answer empty = answer_to(response, asks[2]);
    ck_assert(empty.error == 0 && empty.high_watermark == 0 && empty.batches.len == 0 && empty.naborted == 0);
    ck_assert_int_eq(answer_to(response, asks[3]).error, UNKNOWN_TOPIC_OR_PARTITION);
}
END_TEST

START_TEST(list_offsets_in_each_version)
{
    const struct weir_kafka_ask asks[] = {{.topic = "txn", .offset = _i == 8 ? WEIR_KAFKA_EARLIEST_LOCAL : WEIR_KAFKA_EARLIEST},
                                          {.topic = "none", .offset = WEIR_KAFKA_LATEST},
                                          {.topic = "none", .partition = 7, .offset = WEIR_KAFKA_LATEST}};
    struct captured_call captured = captured_call(arena, WEIR_KAFKA_LIST_OFFSETS, _i);
    weir__fetch_wire_put_list_offsets(&(struct weir_kafka_request){.version = _i, .read_committed = true, .asks = asks, .nasks = 3}, &body);
    assert_request(captured.call, captured.request);

    struct weir_kafka_response response;
    ck_assert_int_eq(weir__fetch_wire_read_list_offsets(_i, captured.body, arena, &response, &err), WEIR_OK);
    ck_assert_uint_eq(response.nanswers, 3);
    ck_assert_int_eq(answer_to(response, asks[0]).offset, 0);
    ck_assert_int_eq(answer_to(response, asks[1]).offset, 43);
    ck_assert_int_eq(answer_to(response, asks[1]).error, 0);
    ck_assert_int_eq(answer_to(response, asks[2]).error, UNKNOWN_TOPIC_OR_PARTITION);
}
END_TEST

START_TEST(the_order_of_asks_is_kept)
{
    const struct weir_kafka_ask asks[] = {{.topic = "a", .partition = 2}, {.topic = "b"}, {.topic = "a", .partition = 1}};
    weir__fetch_wire_put_list_offsets(&(struct weir_kafka_request){.version = 6, .asks = asks, .nasks = 3}, &body);
#define REST "\0\0\0\0" "\0\0\0\0\0\0\0\0" "\0" "\0"
    ck_assert(weir_slice_eq(weir_buf_slice(&body), BYTES("\377\377\377\377\0\4" "\2a\2\0\0\0\2" REST "\2b\2\0\0\0\0" REST "\2a\2\0\0\0\1" REST "\0")));
}
END_TEST

START_TEST(sasl_frames_have_no_tags)
{
    weir_buf_put_str(&body, "x");
    assert_request((struct weir_kafka_call){WEIR_KAFKA_SASL_HANDSHAKE, 1, 5}, BYTES("\0\0\0\17" "\0\21\0\1" "\0\0\0\5" "\0\4weir" "x"));
    struct weir_kafka_call call = {WEIR_KAFKA_SASL_AUTHENTICATE, 1, 5};
    assert_request(call, BYTES("\0\0\0\17" "\0\44\0\1" "\0\0\0\5" "\0\4weir" "x"));
    struct weir_slice answer;
    ck_assert_int_eq(weir__fetch_wire_read_frame(call, BYTES("\0\0\0\5xy"), &answer, &err), WEIR_OK);
    ck_assert(weir_slice_eq_str(answer, "xy"));
}
END_TEST

START_TEST(a_frame_must_answer_its_call)
{
    struct weir_kafka_call call = {WEIR_KAFKA_FETCH, 12, 5};
    struct weir_slice frame = BYTES("\0\0\0\5" "\1\11\2zz"), answer; /* with a tag that we do not know */
    ck_assert_int_eq(weir__fetch_wire_read_frame(call, frame, &answer, &err), WEIR_OK);
    ck_assert_uint_eq(answer.len, 0);
    for (size_t len = 0; len < frame.len; len++) {
        ck_assert_int_eq(weir__fetch_wire_read_frame(call, weir_slice(frame.data, len), &answer, &err), WEIR_CORRUPT);
    }
    call.correlation_id = 6;
    ck_assert_int_eq(weir__fetch_wire_read_frame(call, frame, &answer, &err), WEIR_CORRUPT);
    ck_assert_str_eq(err.text, "the broker has answered request 5, but the answer to request 6 was expected");
}
END_TEST

/* From a copy of exactly that size, so that AddressSanitizer sees a read beyond it. */
static enum weir_rc read_answer(struct weir_kafka_call call, struct weir_slice bytes)
{
    uint8_t *copy = memcpy(weir_malloc(bytes.len), bytes.data, bytes.len);
    bytes.data = copy;
    struct weir_arena *scratch = weir_arena_create(0);
    enum weir_rc rc;
    if (call.api == WEIR_KAFKA_FETCH) {
        rc = weir__fetch_wire_read_fetch(call.version, bytes, scratch, &(struct weir_kafka_response){0}, &err);
    } else if (call.api == WEIR_KAFKA_LIST_OFFSETS) {
        rc = weir__fetch_wire_read_list_offsets(call.version, bytes, scratch, &(struct weir_kafka_response){0}, &err);
    } else if (call.api == WEIR_KAFKA_METADATA) {
        rc = weir__fetch_wire_read_metadata(call.version, bytes, scratch, &(struct weir_kafka_layout){0}, &err);
    } else {
        rc = weir__fetch_wire_read_versions(bytes, &(struct weir_kafka_versions){0}, &err);
    }
    WEIR_HOT_ASSERT(weir_arena_used_bytes(scratch) <= 32 * bytes.len);
    weir_arena_destroy(scratch);
    weir_free(copy);
    return rc;
}

static const struct {
    enum weir_kafka_api api;
    int min, max;
} spoken[] = {{WEIR_KAFKA_API_VERSIONS, 0, 0}, {WEIR_KAFKA_METADATA, 7, 12}, {WEIR_KAFKA_FETCH, 11, 13}, {WEIR_KAFKA_LIST_OFFSETS, 4, 8}};

START_TEST(an_answer_that_is_cut_or_too_long_is_corrupt)
{
    for (int version = spoken[_i].min; version <= spoken[_i].max; version++) {
        struct captured_call captured = captured_call(arena, spoken[_i].api, version);
        weir_buf_clear(&body);
        weir_buf_put_slice(&body, captured.body);
        weir_buf_put_u8(&body, 0);
        for (size_t len = 0; len <= body.len; len++) {
            WEIR_HOT_ASSERT_EQ(read_answer(captured.call, weir_slice(body.data, len)), len == captured.body.len ? WEIR_OK : WEIR_CORRUPT);
        }
    }
}
END_TEST

START_TEST(a_false_count_takes_no_memory)
{
    for (int version = spoken[_i].min; version <= spoken[_i].max; version++) {
        struct captured_call captured = captured_call(arena, spoken[_i].api, version);
        weir_buf_clear(&body);
        weir_buf_put_slice(&body, captured.body);
        for (size_t at = 2; at < body.len; at++) {
            body.data[at] = 0x7f;
            enum weir_rc rc = read_answer(captured.call, weir_buf_slice(&body));
            WEIR_HOT_ASSERT(rc == WEIR_OK || rc == WEIR_CORRUPT);
            body.data[at] = captured.body.data[at];
        }
    }
}
END_TEST

Suite *fetch_wire_suite(void);
Suite *fetch_wire_suite(void)
{
    Suite *suite = suite_create("fetch_wire");
    TCase *tc = tcase_create("all");
    tcase_add_checked_fixture(tc, setup, teardown);
    tcase_add_test(tc, versions_of_a_real_broker);
    tcase_add_test(tc, versions_of_older_and_newer_brokers);
    tcase_add_loop_test(tc, metadata_in_each_version, 7, 13);
    tcase_add_loop_test(tc, fetch_in_each_version, 11, 14);
    tcase_add_loop_test(tc, list_offsets_in_each_version, 4, 9);
    tcase_add_test(tc, the_order_of_asks_is_kept);
    tcase_add_test(tc, sasl_frames_have_no_tags);
    tcase_add_test(tc, a_frame_must_answer_its_call);
    tcase_add_loop_test(tc, an_answer_that_is_cut_or_too_long_is_corrupt, 0, 4);
    tcase_add_loop_test(tc, a_false_count_takes_no_memory, 0, 4);
    suite_add_tcase(suite, tc);
    return suite;
}
