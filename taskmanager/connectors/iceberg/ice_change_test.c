/* Changes as the catalog in a folder applies them, and what a stream makes of the resulting history. */
#include "taskmanager/connectors/iceberg/ice_change.h"

#include "taskmanager/connectors/iceberg/ice_position.h"
#include "taskmanager/connectors/iceberg/ice_test_kit.h"

#include <check.h>

enum { VERSIONS_MAX = 16, LOST = -2 };

struct history {
    json_t *metadata;
    struct ice_table *versions[VERSIONS_MAX];
    const struct ice_table *now;
    size_t count;
};

static void reload(struct history *history)
{
    history->now = history->versions[history->count++] = ice_kit_parse(history->metadata);
}

static struct history begin(const char *columns)
{
    struct weir_error err;
    struct history history = {.metadata = ice_kit_metadata(columns, NULL, &err)};
    reload(&history);
    return history;
}

static void end(struct history *history)
{
    for (size_t i = 0; i < history->count; i++) {
        weir__ice_table_destroy(history->versions[i]);
    }
    json_decref(history->metadata);
}

static bool commit(struct history *history, const struct ice_table *base, struct ice_change change)
{
    json_t *request = weir__ice_change_request(base, &change), *before = json_deep_copy(history->metadata);
    bool is_made = weir__ice_change_apply(request, history->now, 0, history->metadata);
    ck_assert(is_made || json_equal(before, history->metadata));
    if (is_made) {
        reload(history);
    }
    json_decref(request);
    json_decref(before);
    return is_made;
}

static bool append(struct history *history, const struct ice_table *base, const char *branch, int64_t id)
{
    const struct ice_snapshot *head = weir__ice_table_head(base, branch);
    const struct ice_snapshot snapshot = {
        .id = id, .parent_id = head != NULL ? head->id : ICE_NO_SNAPSHOT, .sequence = base->last_sequence + 1, .manifest_list = "l"};
    return commit(history, base, (struct ice_change){.branch = branch, .snapshot = &snapshot});
}

static bool expire(struct history *history, const struct ice_table *base, int64_t id)
{
    return commit(history, base, (struct ice_change){.removed_snapshots = &id, .nremoved_snapshots = 1});
}

static int64_t next_of(const struct history *history, int64_t from_id)
{
    int64_t id = 0;
    struct weir_error err;
    return weir__ice_next_snapshot(history->now, ICE_MAIN_BRANCH, from_id, &id, &err) == WEIR_OK ? id : LOST;
}

START_TEST(a_change_needs_its_table_and_its_branch_as_they_were)
{
    struct history history = begin("k INT");
    const struct ice_table *empty = history.now;
    const struct ice_change property = {.properties = {&(struct ice_pair){"a", "1"}, 1}};
    ck_assert(commit(&history, empty, property));
    ck_assert(append(&history, empty, ICE_MAIN_BRANCH, 10));
    ck_assert_str_eq(weir__ice_pairs_get(history.now->properties, "a"), "1");
    ck_assert(!append(&history, empty, ICE_MAIN_BRANCH, 11));
    ck_assert(!commit(&history, empty, property));
    ck_assert(!append(&history, empty, "twig", 12)); /* its sequence number is taken */
    const struct ice_table *old = history.now;
    (void)json_object_set_new(history.metadata, "table-uuid", json_string("another"));
    reload(&history);
    ck_assert(!commit(&history, old, property));
    end(&history);
}
END_TEST

START_TEST(a_change_keeps_what_it_does_not_know)
{
    struct history history = begin("k INT");
    (void)json_object_set_new(history.metadata, "future", json_pack("[i]", 7));
    ck_assert(append(&history, history.now, ICE_MAIN_BRANCH, 10));
    const struct ice_ref limited = {.name = ICE_MAIN_BRANCH, .snapshot_id = 10, .snapshots_min = 3};
    ck_assert(commit(&history, history.now, (struct ice_change){.refs = &limited, .nrefs = 1}));
    ck_assert(append(&history, history.now, ICE_MAIN_BRANCH, 11));
    ck_assert_int_eq(weir__ice_table_ref(history.now, ICE_MAIN_BRANCH)->snapshots_min, 3);
    ck_assert_uint_eq(json_array_size(json_object_get(history.metadata, "future")), 1);
    end(&history);
}
END_TEST

START_TEST(a_stream_notices_expiry_and_rollback)
{
    struct history history = begin("k INT");
    ck_assert_int_eq(next_of(&history, ICE_NO_SNAPSHOT), ICE_NO_SNAPSHOT);
    for (int64_t id = 10; id <= 13; id++) {
        ck_assert(append(&history, history.now, ICE_MAIN_BRANCH, id));
    }
    const struct ice_table *untagged = history.now;
    const struct ice_ref tag = {.name = "kept", .snapshot_id = 10, .is_tag = true}, back = {.name = ICE_MAIN_BRANCH, .snapshot_id = 12};
    ck_assert(commit(&history, history.now, (struct ice_change){.refs = &tag, .nrefs = 1}));
    ck_assert(!expire(&history, untagged, 10));
    ck_assert(expire(&history, untagged, 11));
    ck_assert_uint_eq(history.now->nhistory, 2);
    ck_assert_int_eq(next_of(&history, ICE_NO_SNAPSHOT), 12);
    ck_assert_int_eq(next_of(&history, 10), LOST);
    ck_assert_int_eq(next_of(&history, 11), 12);
    ck_assert_int_eq(next_of(&history, 13), ICE_NO_SNAPSHOT);
    ck_assert(commit(&history, history.now, (struct ice_change){.refs = &back, .nrefs = 1}));
    ck_assert_int_eq(next_of(&history, 13), LOST);
    end(&history);
}
END_TEST

static enum weir_rc widen(const struct ice_table *table, const char *text, struct ice_schema *out_schema, bool *out_is_changed)
{
    struct weir_schema *columns = ice_kit_columns(text);
    struct weir_error err;
    enum weir_rc rc = weir__ice_schema_widen(table->schema, table->last_column_id, columns, table->arena, out_schema, out_is_changed, &err);
    weir_schema_unref(columns);
    return rc;
}

START_TEST(a_schema_only_grows_and_keeps_its_ids)
{
    struct history history = begin("k INT, d DECIMAL(4, 1), m MAP<STRING, ROW<f FLOAT>>, old DATE");
    const struct ice_table *first = history.now;
    struct ice_schema wide;
    bool is_changed = true;
    ck_assert(widen(first, "d DECIMAL(2, 1), k TINYINT", &wide, &is_changed) == WEIR_OK && !is_changed);
    ck_assert_int_eq(widen(first, "d DECIMAL(9, 2)", &wide, &is_changed), WEIR_INVALID);
    ck_assert_int_eq(widen(first, "m ARRAY<INT>", &wide, &is_changed), WEIR_INVALID);
    ck_assert(widen(first, "n TIME, m MAP<STRING, ROW<g BYTES, f DOUBLE>>, d DECIMAL(9, 1), k BIGINT", &wide, &is_changed) == WEIR_OK &&
              is_changed);
    ck_assert(commit(&history, first, (struct ice_change){.schema = &wide}));
    ck_assert(!commit(&history, first, (struct ice_change){.schema = &wide}));

    struct weir_schema *found = NULL,
                       *expected = ice_kit_columns("k BIGINT, d DECIMAL(9, 1), m MAP<STRING, ROW<f DOUBLE, g BYTES>>, old DATE, n TIME(6)");
    struct weir_error err;
    ck_assert(weir__ice_schema_columns(history.now->schema, &found, &err) == WEIR_OK && weir_schema_same(found, expected));
    ck_assert(history.now->schema->fields[0].is_required && history.now->schema->nkeys == 1);
    for (int32_t id = 1; id <= first->last_column_id; id++) {
        ck_assert_str_eq(weir__ice_schema_field(history.now->schema, id)->name, weir__ice_schema_field(first->schema, id)->name);
    }
    ck_assert_int_eq(history.now->last_column_id, first->last_column_id + 2);
    weir_schema_unref(found);
    weir_schema_unref(expected);
    end(&history);
}
END_TEST

Suite *ice_change_suite(void);
Suite *ice_change_suite(void)
{
    Suite *suite = suite_create("ice_change");
    TCase *tc = tcase_create("all");
    tcase_set_timeout(tc, 60);
    tcase_add_test(tc, a_change_needs_its_table_and_its_branch_as_they_were);
    tcase_add_test(tc, a_change_keeps_what_it_does_not_know);
    tcase_add_test(tc, a_stream_notices_expiry_and_rollback);
    tcase_add_test(tc, a_schema_only_grows_and_keeps_its_ids);
    suite_add_tcase(suite, tc);
    return suite;
}
