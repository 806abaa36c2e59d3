#include "taskmanager/connectors/kafka/kafka_position.h"

#include <check.h>

static const struct weir_kafka_position whole = {.next = 90, .first = {3, 0x11}, .last = {87, 0x22}, .leader_epoch = 5,
                                                 .topic_id = {{0xab, [15] = 0xcd}}};

static struct weir_kafka_position written_at(const struct weir_kafka_position *position, uint32_t level, size_t bytes)
{
    struct weir_buf out = {0};
    struct weir_kafka_position read;
    weir__kafka_position_encode(position, level, &out);
    ck_assert_uint_eq(out.len, bytes);
    ck_assert(weir__kafka_position_decode(weir_buf_slice(&out), &read));
    ck_assert_int_eq(read.next, position->next);
    weir_buf_fini(&out);
    return read;
}

START_TEST(each_level_writes_what_its_release_reads)
{
    ck_assert_int_eq(written_at(&whole, WEIR_LEVEL_0_2, 8).last.offset, -1);
    struct weir_kafka_position read = written_at(&whole, WEIR_LEVEL_0_3, 32);
    ck_assert_uint_eq(read.last.hash, 0x22);
    ck_assert_int_eq(read.leader_epoch, -1);
    ck_assert(!weir__kafka_topic_id_known(read.topic_id));
    read = written_at(&whole, WEIR_LEVEL_0_4, 52);
    ck_assert_int_eq(read.first.offset, 3);
    ck_assert_int_eq(read.leader_epoch, 5);
    ck_assert(weir__kafka_topic_id_equal(read.topic_id, whole.topic_id));
}
END_TEST

START_TEST(an_unread_partition_keeps_its_topic_id)
{
    struct weir_kafka_position position = weir__kafka_position_at(7);
    (void)written_at(&position, WEIR_LEVEL_0_4, 8);
    position.topic_id = whole.topic_id;
    (void)written_at(&position, WEIR_LEVEL_0_3, 8);
    struct weir_kafka_position read = written_at(&position, WEIR_LEVEL_0_4, 52);
    ck_assert_int_eq(read.last.offset, -1);
    ck_assert(weir__kafka_topic_id_equal(read.topic_id, whole.topic_id));
}
END_TEST

START_TEST(other_lengths_and_impossible_values_are_refused)
{
    struct weir_buf out = {0};
    struct weir_kafka_position read;
    weir__kafka_position_encode(&whole, WEIR_LEVEL_0_4, &out);
    weir_buf_put_u8(&out, 0);
    for (size_t len = 0; len <= out.len; len++) {
        ck_assert(weir__kafka_position_decode(weir_slice(out.data, len), &read) == (len == 8 || len == 32 || len == 52));
    }
    weir_buf_set_u32(&out, 32, (uint32_t)-2);
    ck_assert(!weir__kafka_position_decode(weir_slice(out.data, 52), &read));
    weir_buf_set_u32(&out, 32, 0);
    weir_buf_set_u64(&out, 8, (uint64_t)-1);
    ck_assert(!weir__kafka_position_decode(weir_slice(out.data, 52), &read));
    weir_buf_fini(&out);
}
END_TEST

Suite *kafka_position_suite(void);
Suite *kafka_position_suite(void)
{
    Suite *suite = suite_create("kafka_position");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, each_level_writes_what_its_release_reads);
    tcase_add_test(tc, an_unread_partition_keeps_its_topic_id);
    tcase_add_test(tc, other_lengths_and_impossible_values_are_refused);
    suite_add_tcase(suite, tc);
    return suite;
}
