#include "jobmanager/alerts/alert_webhook.h"

#include <check.h>

static const struct weir_alert_notice notices[] = {
    {1, 0, "lost", "k", "a \"b\"", "", "is gone", 500, 1000},
    {2, 1, "lost", "k", "a \"b\"", "", "is gone", 500, 2000},
};

static void owe_both(struct weir_meta_alerts *stored)
{
    *stored = (struct weir_meta_alerts){0};
    ck_assert(weir_meta_alerts_apply(stored, &(struct weir_ha_alerts){.version = 1, .notices = notices, .nnotices = 2, .owes_webhook = true}));
}

START_TEST(a_notice_is_repeated_and_the_next_waits_for_the_log)
{
    struct weir_meta_alerts stored;
    struct weir_alert_webhook webhook = {0};
    owe_both(&stored);
    int64_t now_ms = 0;
    for (int64_t pause_ms = 250, tries = 0; tries < 10; tries++, pause_ms = pause_ms < 15000 ? 2 * pause_ms : 30000) {
        ck_assert_uint_eq(weir_alert_webhook_next(&webhook, &stored, now_ms)->number, 1);
        weir_alert_webhook_answered(&webhook, 1, "500", now_ms);
        now_ms += pause_ms;
        ck_assert_ptr_null(weir_alert_webhook_next(&webhook, &stored, now_ms - 1));
    }
    weir_alert_webhook_answered(&webhook, 1, NULL, now_ms);
    ck_assert_str_eq(webhook.last_error, "");
    ck_assert_ptr_null(weir_alert_webhook_next(&webhook, &stored, now_ms));
    ck_assert(weir_meta_alerts_apply(&stored, &(struct weir_ha_alerts){.version = 2, .delivered = webhook.settled}));
    ck_assert_uint_eq(weir_alert_webhook_next(&webhook, &stored, now_ms)->number, 2);
    weir_meta_alerts_fini(&stored);
}
END_TEST

START_TEST(a_notice_is_given_up_after_an_hour_or_for_room)
{
    struct weir_meta_alerts stored;
    struct weir_alert_webhook webhook = {0};
    owe_both(&stored);
    ck_assert_ptr_null(weir_alert_webhook_give_up(&webhook, &stored, WEIR_ALERTS_OWED_MAX - 2, 3600999));
    ck_assert_uint_eq(weir_alert_webhook_give_up(&webhook, &stored, 0, 3601000)->number, 1);
    ck_assert_ptr_null(weir_alert_webhook_give_up(&webhook, &stored, WEIR_ALERTS_OWED_MAX - 1, 3601000));
    ck_assert_uint_eq(weir_alert_webhook_give_up(&webhook, &stored, WEIR_ALERTS_OWED_MAX, 0)->number, 2);
    ck_assert_ptr_null(weir_alert_webhook_give_up(&webhook, &stored, 0, INT32_MAX));
    weir_meta_alerts_fini(&stored);
}
END_TEST

START_TEST(the_end_has_the_id_of_the_beginning)
{
    struct weir_buf body = {0};
    weir_alert_webhook_put_body(&notices[1], "c", &body);
    weir_buf_put_u8(&body, 0);
    ck_assert_str_eq((const char *)body.data, "{\"id\":\"500-1\",\"status\":\"resolved\",\"cluster\":\"c\",\"rule\":\"lost\",\"subject\":\"a \\\"b\\\"\","
                                              "\"job\":null,\"text\":\"Resolved: a \\\"b\\\" is gone\",\"since\":500,\"at\":2000}");
    weir_buf_fini(&body);
}
END_TEST

Suite *alert_webhook_suite(void);
Suite *alert_webhook_suite(void)
{
    Suite *suite = suite_create("alert_webhook");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, a_notice_is_repeated_and_the_next_waits_for_the_log);
    tcase_add_test(tc, a_notice_is_given_up_after_an_hour_or_for_room);
    tcase_add_test(tc, the_end_has_the_id_of_the_beginning);
    suite_add_tcase(suite, tc);
    return suite;
}
