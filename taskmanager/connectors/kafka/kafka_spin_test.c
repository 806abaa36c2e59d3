#include "taskmanager/connectors/kafka/kafka_spin.h"

#include "common/base/clock.h"

#include <check.h>
#include <dlfcn.h>
#include <poll.h>

enum { POLLS = 20, UNDELAYED_POLLS = 4 };

static rd_kafka_resp_err_t on_thread_exit(rd_kafka_t *handle, rd_kafka_thread_type_t type, const char *name, void *ctx)
{
    (void)handle, (void)name;
    if (type == RD_KAFKA_THREAD_BROKER) {
        int64_t began_ms = weir_clock_mono_ms(weir_clock_real());
        for (int i = 0; i < POLLS; i++) {
            (void)poll(NULL, 0, 0);
        }
        *(int64_t *)ctx = weir_clock_mono_ms(weir_clock_real()) - began_ms;
    }
    return RD_KAFKA_RESP_ERR_NO_ERROR;
}

/* NOLINTNEXTLINE(readability-non-const-parameter) */
static rd_kafka_resp_err_t on_new(rd_kafka_t *handle, const rd_kafka_conf_t *conf, void *ctx, char *text, size_t text_max)
{
    (void)conf, (void)text, (void)text_max;
    return rd_kafka_interceptor_add_on_thread_exit(handle, "test", on_thread_exit, ctx);
}

START_TEST(a_broker_thread_cannot_spin) /* SPIN-1 */
{
    int64_t took_ms = 0;
    rd_kafka_conf_t *conf = rd_kafka_conf_new();
    rd_kafka_conf_set_log_cb(conf, NULL);
    weir__kafka_spin_prevent(conf);
    ck_assert_int_eq(rd_kafka_conf_interceptor_add_on_new(conf, "test", on_new, &took_ms), RD_KAFKA_RESP_ERR_NO_ERROR);
    rd_kafka_destroy(rd_kafka_new(RD_KAFKA_PRODUCER, conf, NULL, 0));
    ck_assert_int_ge(took_ms, POLLS - UNDELAYED_POLLS);
}
END_TEST

START_TEST(libraries_get_this_programs_poll)
{
    const char *name = _i == 0 ? "poll" : "__poll_chk";
    ck_assert_ptr_ne(dlsym(RTLD_DEFAULT, name), dlsym(RTLD_NEXT, name));
}
END_TEST

Suite *kafka_spin_suite(void);
Suite *kafka_spin_suite(void)
{
    Suite *suite = suite_create("kafka_spin");
    TCase *tcase = tcase_create("all");
    tcase_add_test(tcase, a_broker_thread_cannot_spin);
    tcase_add_loop_test(tcase, libraries_get_this_programs_poll, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
