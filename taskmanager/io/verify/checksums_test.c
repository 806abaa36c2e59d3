#include "taskmanager/io/verify/checksums.h"

#include "common/base/rand.h"

#include <check.h>

enum { KEYS = 300, COLUMNS = 3, SUBTASKS = 3, ABSENT = -1 };

/* The model is an array of each key's value. */
struct rig {
    struct weir_rand rand;
    struct weir_schema *schema;
    struct weir_table_spec table;
    struct weir_arena *arena;
    int64_t result[KEYS];
    bool has_changed[KEYS];
    struct weir_checksums sums[SUBTASKS];
    struct weir_checksum_journal journals[SUBTASKS];
    bool are_open;
    struct weir_target_conversions conversions;
};

static void open_rig(struct rig *rig, uint64_t seed)
{
    static const uint32_t key = 0;
    const struct weir_field fields[] = {{.name = "k", .type = weir_type_of(WEIR_TYPE_BIGINT)},
                                        {.name = "v", .type = weir_type_of(WEIR_TYPE_BIGINT)},
                                        {.name = "c", .type = weir_type_of(WEIR_TYPE_BIGINT)}};
    struct weir_error err;
    *rig = (struct rig){.arena = weir_arena_create(0)};
    weir_rand_init(&rig->rand, seed);
    ck_assert_int_eq(weir_schema_create(fields, COLUMNS, WEIR_NO_COLUMN, &rig->schema, &err), WEIR_OK);
    rig->table = (struct weir_table_spec){.schema = rig->schema, .primary_key = &key, .nprimary_key = 1};
    for (uint32_t k = 0; k < KEYS; k++) {
        rig->result[k] = ABSENT;
    }
}

static void close_rig(struct rig *rig)
{
    for (uint32_t i = 0; i < SUBTASKS; i++) {
        weir_key_hashes_fini(&rig->journals[i].changed);
    }
    weir_arena_destroy(rig->arena);
    weir_schema_unref(rig->schema);
}

static struct weir_batch *make_row(const struct rig *rig, enum weir_row_kind kind, const int64_t values[COLUMNS])
{
    struct weir_column cols[COLUMNS];
    for (uint32_t i = 0; i < COLUMNS; i++) {
        cols[i] = (struct weir_column){.type = weir_type_of(WEIR_TYPE_BIGINT), .values = weir_buffer_create(sizeof(int64_t), NULL)};
        memcpy(cols[i].values->data, &values[i], sizeof(int64_t));
    }
    struct weir_buffer *kinds = weir_buffer_create(1, NULL);
    kinds->data[0] = (uint8_t)kind;
    return weir_batch_make_take(rig->schema, cols, 1, NULL, 0, kinds, NULL);
}

static void emit(struct rig *rig, enum weir_row_kind kind, uint32_t key, int64_t value)
{
    struct weir_batch *batch = make_row(rig, kind, (int64_t[]){key, value, value});
    uint32_t subtask = (key + rig->are_open) % SUBTASKS; /* as after a rescaling, it need not have summed the key's row */
    weir_checksums_note_changes(&rig->sums[subtask], rig->are_open ? &rig->journals[subtask] : NULL, &rig->table, batch, rig->arena);
    weir_batch_unref(batch);
    rig->has_changed[key] |= rig->are_open;
}

static void change_some(struct rig *rig, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        uint32_t key = (uint32_t)weir_rand_below(&rig->rand, KEYS);
        int64_t value = (int64_t)weir_rand_below(&rig->rand, 4) - 1;
        if (rig->result[key] != ABSENT) {
            emit(rig, value == ABSENT ? WEIR_DELETE : WEIR_UPDATE_BEFORE, key, rig->result[key]);
        }
        if (value != ABSENT) {
            emit(rig, rig->result[key] == ABSENT ? WEIR_INSERT : WEIR_UPDATE_AFTER, key, value);
        }
        rig->result[key] = value;
    }
}

/* Reads the keys one by one while the result keeps changing. The target has `wrong` instead of the value of key 0. */
static struct weir_verify_findings verify(struct rig *rig, int64_t wrong)
{
    struct weir_buf hashes = {0}, bytes = {0};
    struct weir_checksum_journal sum = {0};
    struct weir_checksums found = {0};
    for (uint32_t i = 0; i < SUBTASKS; i++) {
        rig->journals[i].unchanged = rig->sums[i];
    }
    rig->are_open = true;
    for (uint32_t key = 0; key < KEYS; key++) {
        int64_t value = key == 0 ? wrong : rig->result[key];
        struct weir_batch *row = make_row(rig, WEIR_INSERT, (int64_t[]){key, value, rig->conversions.usual != 0 ? 0 : value});
        if (value != ABSENT) {
            weir_row_hashes_append(&rig->table, rig->conversions, row, rig->arena, &hashes);
        }
        weir_batch_unref(row);
        change_some(rig, key % 2);
    }
    ck_assert(weir_key_hashes_reserve(&sum.changed, KEYS));
    for (uint32_t i = 0; i < SUBTASKS; i++) {
        weir_buf_clear(&bytes);
        weir_checksum_journal_encode(&rig->journals[i], &bytes);
        ck_assert(weir_checksum_journal_add_encoded(&sum, weir_buf_slice(&bytes)));
    }
    weir_checksums_add_unchanged(&found, &sum, weir_buf_slice(&hashes));
    struct weir_verify_findings findings = weir_checksums_compare(&rig->table, rig->conversions, &sum, &found);
    weir_key_hashes_fini(&sum.changed);
    weir_buf_fini(&hashes);
    weir_buf_fini(&bytes);
    return findings;
}

START_TEST(exactly_the_drift_of_unchanged_keys_is_found) /* VERIFY-7 */
{
    struct rig rig;
    open_rig(&rig, (uint64_t)_i + 1);
    rig.conversions.usual = _i % 2 == 0 ? 0 : 1 << 2;
    change_some(&rig, 3 * KEYS);
    int64_t right = rig.result[0], wrong = (int64_t)weir_rand_below(&rig.rand, 4) - 1;
    struct weir_verify_findings findings = verify(&rig, wrong);
    uint64_t changed = 0, compared = 0;
    for (uint32_t key = 0; key < KEYS; key++) {
        changed += rig.has_changed[key];
        compared += !rig.has_changed[key] && rig.result[key] != ABSENT;
    }
    bool differs = !rig.has_changed[0] && wrong != right;
    ck_assert_uint_eq(findings.counts[WEIR_VERIFY_SKIPPED], changed);
    ck_assert_uint_eq(findings.counts[WEIR_VERIFY_COMPARED], compared);
    ck_assert_uint_eq(findings.counts[WEIR_VERIFY_MISSING], differs && wrong == ABSENT);
    ck_assert_uint_eq(findings.counts[WEIR_VERIFY_EXTRA], differs && right == ABSENT);
    ck_assert_uint_eq(findings.counts[WEIR_VERIFY_DIFFERENT], differs && wrong != ABSENT && right != ABSENT);
    ck_assert_str_eq(findings.examples[0].key, _i % 2 == 0 ? "" : "columns that the server converts: c");
    close_rig(&rig);
}
END_TEST

START_TEST(a_journal_that_outgrows_the_budget_is_given_up_and_the_sums_stay_right)
{
    struct rig rig;
    open_rig(&rig, 1);
    struct weir_mem *mem = weir_mem_create("job", 64 << 10, NULL);
    struct weir_checksum_journal journal = {.changed.mem = mem};
    uint64_t rows = 0;
    for (int64_t key = 0; key < 10000; key++) {
        struct weir_batch *row = make_row(&rig, WEIR_INSERT, (int64_t[]){key, 0, 0});
        weir_checksums_note_changes(&rig.sums[0], &journal, &rig.table, row, rig.arena);
        weir_batch_unref(row);
    }
    for (uint32_t i = 0; i < WEIR_CHECKSUM_BUCKETS; i++) {
        rows += rig.sums[0].buckets[i].rows;
    }
    ck_assert(journal.has_overflowed && weir_mem_held(mem) == 0 && rows == 10000);
    weir_mem_destroy(mem);
    close_rig(&rig);
}
END_TEST

Suite *checksums_suite(void);
Suite *checksums_suite(void)
{
    Suite *suite = suite_create("checksums");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, exactly_the_drift_of_unchanged_keys_is_found, 0, 120);
    tcase_add_test(tc, a_journal_that_outgrows_the_budget_is_given_up_and_the_sums_stay_right);
    suite_add_tcase(suite, tc);
    return suite;
}
