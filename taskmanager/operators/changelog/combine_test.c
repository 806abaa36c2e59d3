#include "taskmanager/operators/changelog/combine.h"

#include "common/data/batch_slice.h"
#include "common/plan/jobgraph.h"
#include "taskmanager/operators/op_host.h"

#include <check.h>
#include <stdlib.h>

/* One COMBINE over rows of a key and a value. Each emitted row takes row_ms. */
struct rig {
    struct weir_combine_spec own;
    struct weir_job_settings settings;
    int64_t row_ms;
    bool is_paused;
    struct weir_opspec spec;
    struct weir_op_ctx ctx;
    struct weir_clock_virtual clock;
    struct weir_effort effort;
    struct weir_op *op;
    struct weir_error err;
    struct weir_buf log;
    uint64_t emitted, asked;
    bool has_much_memory;
};

static const char kinds[] = "+<>-"; /* +I, -U, +U and -D */

static void wait_ms(struct rig *rig, int64_t ms)
{
    weir_clock_virtual_advance(&rig->clock, ms * 1000000);
}

static void emit(void *ctx, struct weir_batch *batch)
{
    struct rig *rig = ctx;
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++, rig->emitted++) {
        uint32_t row = weir_batch_physical(batch, i);
        weir_buf_put_fmt(&rig->log, "%s%c%d%.*s", rig->log.len > 0 ? " " : "", kinds[weir_batch_kind(batch, i)],
                         WEIR_COLUMN_VALUES(&batch->cols[0], int32_t)[row], WEIR_SLICE_ARG(weir_column_slice(&batch->cols[1], row)));
        wait_ms(rig, rig->row_ms);
    }
    weir_batch_unref(batch);
}

static bool output_ready(void *ctx)
{
    return ++((struct rig *)ctx)->asked % 3 != 1;
}

static void open_rig(struct rig *rig, int64_t debloat_ms)
{
    static const uint32_t key = 0;
    const struct weir_field fields[] = {{"k", weir_type_of(WEIR_TYPE_INT)}, {"v", weir_type_of(WEIR_TYPE_VARCHAR)}};
    struct weir_schema *schema = NULL;
    ck_assert_int_eq(weir_schema_create(fields, 2, WEIR_NO_COLUMN, &schema, &rig->err), WEIR_OK);
    weir_clock_virtual_init(&rig->clock, 1000000000, 1700000000000);
    rig->own.netting.keys = &key;
    rig->own.netting.nkeys = rig->own.memory_part = 1;
    rig->spec = (struct weir_opspec){.tag = WEIR_OP_UNION_ALL, .uid = "combine", .input = schema, .output = schema, .u.own = &rig->own};
    rig->ctx =
        (struct weir_op_ctx){.effort = &rig->effort, .emit = emit, .emit_ctx = rig, .output_ready = output_ready, .max_parallelism = 1};
    rig->ctx.conn = (struct weir_conn_ctx){.mem = weir_mem_create("test", rig->has_much_memory ? 64 << 20 : 2 << 20, NULL),
                                           .clock = &rig->clock.clock,
                                           .settings = &rig->settings,
                                           .debloat_ms = debloat_ms,
                                           .parallelism = 1};
    ck_assert_int_eq(weir_op_open(&weir_combine_op, &rig->spec, &rig->ctx, &rig->op, &rig->err), WEIR_OK);
}

static void close_rig(struct rig *rig)
{
    weir_op_close(rig->op);
    weir_schema_unref(rig->spec.input);
    weir_mem_destroy(rig->ctx.conn.mem);
    weir_buf_fini(&rig->log);
}

static void finish(struct rig *rig, enum weir_rc rc)
{
    while (rc == WEIR_AGAIN) {
        rc = weir_combine_op.resume(rig->op, &rig->err);
    }
    weir_assert(rc == WEIR_OK);
    for (int i = 0; i < 2; i++) {
        (void)weir_combine_op_watch_output(rig->op, rig->is_paused);
    }
}

/* A change is its kind, its key and its value, as in "+1a". */
static void send_changes(struct rig *rig, const char *text)
{
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, rig->spec.input, 16, NULL);
    for (char *value = NULL; *text != '\0'; builder.nrows++) {
        weir_batch_builder_set_kind(&builder, builder.nrows, (enum weir_row_kind)(strchr(kinds, *text) - kinds));
        ((int32_t *)(void *)builder.cols[0].values)[builder.nrows] = (int32_t)strtol(text + 1, &value, 10);
        size_t len = strcspn(value, " ");
        weir_column_builder_put_str(&builder.cols[1], builder.nrows, weir_slice(value, len));
        text = value + len + (value[len] == ' ');
    }
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    weir_batch_builder_fini(&builder);
    finish(rig, weir_combine_op.process(rig->op, 0, batch, &rig->err));
    weir_batch_unref(batch);
}

static void send_upsert(struct rig *rig, int key)
{
    char *text = weir_strfmt(">%da", key);
    send_changes(rig, text);
    weir_free(text);
}

static void flush(struct rig *rig, bool at_barrier)
{
    rig->ctx.barrier_is_next = at_barrier;
    finish(rig, weir_combine_op.flush(rig->op, &rig->err));
}

static void expect(struct rig *rig, const char *changes)
{
    weir_buf_put_u8(&rig->log, 0);
    ck_assert_str_eq((const char *)rig->log.data, changes);
    weir_buf_clear(&rig->log);
}

static const struct {
    struct weir_netting netting;
    const char *input, *output;
} nettings[] = {
    {{.form = WEIR_NET_RETRACTIONS}, "<1a >1b +2a <2a >2b <1b >1longer_than_before", "+2b <1a >1longer_than_before"},
    {{.form = WEIR_NET_RETRACTIONS}, "<1a >1b -1b -2a +2b", "-1a <2a >2b"},
    {{.form = WEIR_NET_RETRACTIONS}, "<1a >1b <1b >1a +2a -2a -3a +3a", ""},
    {{.form = WEIR_NET_RETRACTIONS, .keeps_unchanged = true}, "<1a >1b <1b >1a +2a -2a", "<1a >1a"},
    {{.form = WEIR_NET_RETRACTIONS, .keeps_deletes = true}, "+1a <1a >1b -1b", "+1b -1b"},
    {{.form = WEIR_NET_UPSERTS}, ">1a >1b +2a >2b >3a -3a +4a -4a -5 +5 <6a >6b <7a", ">1b +2b -3a >5 >6b -7a"},
    {{.form = WEIR_NET_UPSERTS, .keeps_deletes = true}, "+1a -1a +2a +2b", "-1a +2b"},
    {{.form = WEIR_NET_COUNTS}, "-1a +1b -1b +1a -1a +1c +2a +2a", "-1a +1c +2a +2a"},
};

START_TEST(a_barrier_gets_the_net_changes)
{
    struct rig rig = {.own = {.hold = WEIR_HOLD_UNTIL_BARRIER, .netting = nettings[_i].netting}};
    open_rig(&rig, 0);
    send_changes(&rig, nettings[_i].input);
    wait_ms(&rig, 3600000);
    flush(&rig, false);
    expect(&rig, "");
    flush(&rig, true);
    expect(&rig, nettings[_i].output);
    ck_assert_uint_eq(weir_mem_used(rig.ctx.conn.mem), 0);
    close_rig(&rig);
}
END_TEST

START_TEST(time_size_idleness_and_the_end_flush_a_mini_batch)
{
    struct rig rig = {.own = {.drops_unchanged = true, .hold = WEIR_HOLD_MINI_BATCH, .interval_ms = 1000, .keys_max = 3, .stage = 1}};
    open_rig(&rig, 0);
    wait_ms(&rig, 700);
    send_changes(&rig, "+1a <1a >1b");
    ck_assert_int_eq(weir_combine_op_wait_ms(rig.op), 400);
    wait_ms(&rig, 400);
    flush(&rig, false);
    expect(&rig, "+1b");
    send_changes(&rig, "+2a +3a");
    expect(&rig, "");
    send_changes(&rig, "+4a");
    expect(&rig, "+2a +3a +4a");
    send_changes(&rig, "+5a");
    rig.ctx.idle_is_next = true;
    flush(&rig, false);
    expect(&rig, "+5a");
    send_changes(&rig, "+6a");
    finish(&rig, weir_combine_op.end_input(rig.op, &rig.err));
    send_changes(&rig, "<6a >6a <6a >6b");
    expect(&rig, "+6a <6a >6b");
    close_rig(&rig);
}
END_TEST

START_TEST(only_a_slow_output_gets_fewer_changes)
{
    struct rig rig = {.own = {.hold = WEIR_HOLD_WHEN_BEHIND, .netting.form = WEIR_NET_UPSERTS}, .row_ms = _i == 0 ? 1 : 50};
    open_rig(&rig, 1000);
    for (int i = 0; i < 1000; i++) {
        send_upsert(&rig, i % 4);
        wait_ms(&rig, 1);
    }
    ck_assert(_i == 0 ? rig.emitted == 1000 : rig.emitted < 50);
    close_rig(&rig);
}
END_TEST

/* Each key comes twice, so the buffer stays in use. */
START_TEST(the_buffer_grows_only_to_its_drain_time_and_its_memory)
{
    struct rig rig = {.own = {.hold = WEIR_HOLD_UNTIL_BARRIER, .netting.form = WEIR_NET_UPSERTS}, .row_ms = _i == 0 ? 5 : 0};
    open_rig(&rig, 1000);
    uint64_t largest_flush = 0, most_bytes = 0;
    for (int i = 0; i < 10000; i++) {
        rig.emitted = 0;
        send_upsert(&rig, i / 2);
        largest_flush = rig.emitted > largest_flush ? rig.emitted : largest_flush;
        most_bytes = weir_mem_held(rig.ctx.conn.mem) > most_bytes ? weir_mem_held(rig.ctx.conn.mem) : most_bytes;
    }
    ck_assert(_i == 0 ? largest_flush == 100 : largest_flush > 1500);
    ck_assert_uint_le(most_bytes, weir_mem_limit(rig.ctx.conn.mem) / 8);
    close_rig(&rig);
}
END_TEST

START_TEST(a_buffer_that_saves_nothing_is_bypassed_for_a_while)
{
    struct rig rig = {.own = {.hold = WEIR_HOLD_UNTIL_BARRIER, .netting.form = WEIR_NET_UPSERTS}, .row_ms = 5};
    open_rig(&rig, 1000);
    for (int i = 0; i < 70; i++) {
        send_upsert(&rig, i);
    }
    ck_assert_uint_eq(rig.emitted, 70);
    wait_ms(&rig, 5000);
    send_upsert(&rig, 0);
    ck_assert_uint_eq(rig.emitted, 70);
    close_rig(&rig);
}
END_TEST

START_TEST(only_an_optional_mini_batch_is_bypassed)
{
    struct rig rig = {.own = {.hold = WEIR_HOLD_MINI_BATCH, .interval_ms = 1000, .is_optional = _i == 1, .netting.form = WEIR_NET_UPSERTS}};
    rig.has_much_memory = true;
    open_rig(&rig, 0);
    for (int i = 0; i <= WEIR_BATCH_ROWS_MAX; i++) {
        send_upsert(&rig, i);
        flush(&rig, i + 1 == WEIR_BATCH_ROWS_MAX);
    }
    ck_assert_uint_eq(rig.emitted, WEIR_BATCH_ROWS_MAX + _i);
    close_rig(&rig);
}
END_TEST

START_TEST(rows_that_a_checkpoint_has_stored_count_toward_the_drain_time)
{
    struct rig rig = {.own = {.hold = WEIR_HOLD_FOR_INTERVAL, .interval_ms = 1000, .netting.form = WEIR_NET_UPSERTS},
                      .settings.sinks_may_owe = true,
                      .is_paused = true};
    open_rig(&rig, 1000);
    for (int i = 0; i < 1000; i++) {
        send_upsert(&rig, i);
        flush(&rig, i == 899 || i == 999);
    }
    wait_ms(&rig, 10000);
    rig.is_paused = false;
    flush(&rig, false);
    for (int i = 0; i < 150; i++) {
        send_upsert(&rig, i);
    }
    ck_assert_uint_eq(rig.emitted, 1100);
    close_rig(&rig);
}
END_TEST

Suite *combine_suite(void);
Suite *combine_suite(void)
{
    Suite *suite = suite_create("combine");
    TCase *tcase = tcase_create("combine");
    tcase_add_loop_test(tcase, a_barrier_gets_the_net_changes, 0, (int)(sizeof(nettings) / sizeof(nettings[0])));
    tcase_add_test(tcase, time_size_idleness_and_the_end_flush_a_mini_batch);
    tcase_add_loop_test(tcase, only_a_slow_output_gets_fewer_changes, 0, 2);
    tcase_add_loop_test(tcase, the_buffer_grows_only_to_its_drain_time_and_its_memory, 0, 2);
    tcase_add_test(tcase, a_buffer_that_saves_nothing_is_bypassed_for_a_while);
    tcase_add_loop_test(tcase, only_an_optional_mini_batch_is_bypassed, 0, 2);
    tcase_add_test(tcase, rows_that_a_checkpoint_has_stored_count_toward_the_drain_time);
    suite_add_tcase(suite, tcase);
    return suite;
}
