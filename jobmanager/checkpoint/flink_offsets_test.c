#include "jobmanager/checkpoint/flink_offsets.h"

#include "common/base/buf.h"
#include "common/fs/fs_sim.h"

#include <check.h>

/* One source with one subtask, whose state is inlined. Octal escapes end after three digits. */
static const char metadata[] = "I`g-\0\0\0\003\0\0\0\0\0\0\0\007\0\0\0\0\0\0\0\001"            /* version 3, one operator */
                               "0123456789abcdef\0\0\0\001\0\0\0\200\0\0\0\0\001"              /* no coordinator, one subtask */
                               "\0\0\0\0\0\0\0\001\004\0\0\0\001\0\021SourceReaderState\0"     /* one list */
                               "\0\0\0\001\0\0\0\0\0\0\0\005\001\0\001n\0\0\0\055\0\0\0\006\0" /* its offset, its stream's header */
                               "\0\0\0\044\0\0\0\0\0\0\0\034\0\006orders\0\0\0\002"            /* the split */
                               "\0\0\0\0\0\0\0\052\200\0\0\0\0\0\0\0"                          /* its start and stop */
                               "\0\0\0\0\0\0\0\0\0\0\0\0\0\0";                                 /* no other kinds of state */

static struct weir_flink_offsets *decode(struct weir_slice bytes)
{
    struct weir_fs *fs = weir_fs_sim_create();
    struct weir_error err;
    ck_assert_int_eq(weir_fs_mkdirs(fs, "/saved", &err), WEIR_OK);
    ck_assert_int_eq(weir_fs_write_atomic(fs, "/saved/_metadata", bytes, &err), WEIR_OK);
    struct weir_flink_offsets *offsets = weir_flink_offsets_create(fs, "/saved");
    weir_fs_sim_destroy(fs);
    return offsets;
}

START_TEST(a_split_gives_its_offset)
{
    struct weir_flink_offsets *offsets = decode(weir_slice(metadata, sizeof(metadata) - 1));
    ck_assert_msg(offsets->refusal.rc == WEIR_OK, "%s", offsets->refusal.text);
    ck_assert_uint_eq(offsets->nothers, 0);
    ck_assert_uint_eq(offsets->count, 1);
    ck_assert_str_eq(offsets->items[0].topic, "orders");
    ck_assert_int_eq(offsets->items[0].partition, 2);
    ck_assert_int_eq(offsets->items[0].next, 42);
    weir_flink_offsets_destroy(offsets);
}
END_TEST

START_TEST(every_truncation_is_refused_and_no_changed_byte_crashes)
{
    for (size_t at = 4; at < sizeof(metadata) - 1; at++) {
        struct weir_flink_offsets *offsets = decode(weir_slice(metadata, at));
        ck_assert_int_eq(offsets->refusal.rc, WEIR_INVALID);
        weir_flink_offsets_destroy(offsets);
        for (unsigned flipped = 1; flipped < 256; flipped *= 2) {
            uint8_t changed[sizeof(metadata)];
            memcpy(changed, metadata, sizeof(metadata));
            changed[at] ^= (uint8_t)flipped;
            weir_flink_offsets_destroy(decode(weir_slice(changed, sizeof(changed) - 1)));
        }
    }
}
END_TEST

Suite *flink_offsets_suite(void);
Suite *flink_offsets_suite(void)
{
    Suite *suite = suite_create("flink_offsets");
    TCase *tc = tcase_create("flink_offsets");
    tcase_add_test(tc, a_split_gives_its_offset);
    tcase_add_test(tc, every_truncation_is_refused_and_no_changed_byte_crashes);
    suite_add_tcase(suite, tc);
    return suite;
}
