#include "taskmanager/connectors/mqtt/mqtt_frames.h"

#include <check.h>

#define BYTES(text) weir_slice(text, sizeof(text) - 1)

/* Also checks that no part of the packet is taken for a whole one. */
static struct weir_mqtt_packet decode(struct weir_slice bytes, size_t bytes_max)
{
    struct weir_mqtt_packet packet;
    struct weir_error err;
    for (struct weir_slice part = weir_slice(bytes.data, 0); part.len < bytes.len; part.len++) {
        ck_assert_int_eq(weir__mqtt_decode(&part, bytes_max, &packet, &err), WEIR_AGAIN);
    }
    ck_assert_int_eq(weir__mqtt_decode(&bytes, bytes_max, &packet, &err), WEIR_OK);
    ck_assert_uint_eq(bytes.len, 0);
    return packet;
}

START_TEST(a_brokers_terms_are_read)
{
    struct weir_mqtt_terms terms = decode(BYTES("\x20\x17\x01\x00\x14" "\x26\x00\x01k\x00\x01v" "\x21\x00\x0a" "\x24\x01"
                                                "\x13\x00\x05" "\x27\x00\x02\x00\x00"), 100).terms;
    ck_assert(terms.has_session && terms.receive_max == 10 && terms.qos_max == 1);
    ck_assert(terms.keep_alive_s == 5 && terms.packet_bytes_max == 131072);
    struct weir_error err;
    ck_assert_int_eq(weir__mqtt_explain(decode(BYTES("\x20\x02\x00\x01"), 100).reason, &err), WEIR_UNSUPPORTED);
}
END_TEST

START_TEST(of_a_long_message_only_the_head_is_needed)
{
    struct weir_mqtt_packet packet = decode(BYTES("\x33\xe8\x07" "\x00\x01t" "\x01\x02" "\x02\x01\x01" "xy"), 10);
    ck_assert(packet.message.retained && packet.message.id == 258 && packet.missing_bytes == 990);
    ck_assert(weir_slice_eq_str(packet.message.topic, "t") && weir_slice_eq_str(packet.message.payload, "xy"));
}
END_TEST

START_TEST(malformed_packets_are_refused)
{
    struct weir_slice cases[] = {
        BYTES("HTTP/1.1 400"),
        BYTES("\x30\xff\xff\xff\xff"),             /* a length of five bytes */
        BYTES("\x30\x03\x00\x09t"),                /* a topic beyond the packet */
        BYTES("\x32\x06\x00\x01t\x00\x00\x00"),    /* QoS 1 without an id */
        BYTES("\x20\x06\x00\x00\x03\x21\x00\x00"), /* no message may be under way */
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_mqtt_packet packet;
        struct weir_error err;
        ck_assert_msg(weir__mqtt_decode(&cases[i], 100, &packet, &err) == WEIR_EXTERNAL, "case %zu", i);
    }
}
END_TEST

Suite *mqtt_frames_suite(void);
Suite *mqtt_frames_suite(void)
{
    Suite *suite = suite_create("mqtt_frames");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, a_brokers_terms_are_read);
    tcase_add_test(tc, of_a_long_message_only_the_head_is_needed);
    tcase_add_test(tc, malformed_packets_are_refused);
    suite_add_tcase(suite, tc);
    return suite;
}
