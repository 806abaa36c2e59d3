/* The contract of a store, held against a directory with hard links (loop 0) and without (loop 1). */
#include "common/base/buf.h"
#include "common/base/hash.h"
#include "common/fs/fs_sim.h"
#include "common/store/store_dir.h"

#include <check.h>

struct rig {
    struct weir_fs *fs;
    struct weir_fs_ops ops;
    struct weir_store *store;
    struct weir_error err;
};

static enum weir_rc no_link(struct weir_fs *fs, const char *from, const char *to, struct weir_error *err)
{
    (void)fs;
    return weir_error_set(err, WEIR_UNSUPPORTED, "cannot link %s as %s", from, to);
}

static struct weir_content content_of(const char *text)
{
    return (struct weir_content){.bytes = strlen(text), .hash = weir_hash_bytes(text, strlen(text), 0)};
}

/* Writes a local file that holds its own path, and does not sync it. */
static void write_local(struct rig *rig, const char *path)
{
    struct weir_fs_file *file = NULL;
    ck_assert_int_eq(weir_fs_open(rig->fs, path, WEIR_FS_CREATE_NEW, &file, &rig->err), WEIR_OK);
    ck_assert_int_eq(weir_fs_append(file, weir_slice_str(path), &rig->err), WEIR_OK);
    weir_fs_close(file);
}

static void rig_init(struct rig *rig, bool without_links)
{
    rig->fs = weir_fs_sim_create();
    rig->ops = *rig->fs->ops;
    rig->ops.link = without_links ? no_link : rig->ops.link;
    rig->fs->ops = &rig->ops;
    rig->store = weir_store_dir_create(rig->fs, "/store");
    write_local(rig, "/one");
    write_local(rig, "/two");
}

static void rig_fini(struct rig *rig)
{
    weir_store_destroy(rig->store);
    weir_fs_sim_destroy(rig->fs);
}

static void note_object(void *ctx, const struct weir_store_object *object)
{
    ck_assert_uint_eq(object->bytes, 4);
    weir_buf_put_str(ctx, object->name);
    weir_buf_put_str(ctx, " ");
}

static void check_list(struct rig *rig, const char *prefix, const char *expected)
{
    struct weir_buf names = {0};
    ck_assert_int_eq(weir_store_list(rig->store, prefix, note_object, &names, &rig->err), WEIR_OK);
    weir_buf_put_u8(&names, 0);
    ck_assert_str_eq((const char *)names.data, expected);
    weir_buf_fini(&names);
}

START_TEST(objects_are_written_once_and_listed_by_prefix) /* STORE-2, STORE-3 */
{
    struct rig rig;
    rig_init(&rig, _i);
    check_list(&rig, "", "");
    ck_assert_int_eq(weir_store_put(rig.store, "a/b/c", "/one", &rig.err), WEIR_OK);
    ck_assert_int_eq(weir_store_put(rig.store, "a/b/c", "/one", &rig.err), WEIR_OK);
    ck_assert_int_eq(weir_store_put(rig.store, "a/b/c", "/two", &rig.err), WEIR_EXISTS);
    ck_assert_int_eq(weir_store_put(rig.store, "a/../../c", "/two", &rig.err), WEIR_INVALID);
    ck_assert_int_eq(weir_store_copy(rig.store, "a/b/c", "ab", &rig.err), WEIR_OK);
    ck_assert_int_eq(weir_store_copy(rig.store, "none", "x", &rig.err), WEIR_NOT_FOUND);
    check_list(&rig, "a", "a/b/c ab ");
    check_list(&rig, "a/", "a/b/c ");
    check_list(&rig, "a/c", "");
    ck_assert_int_eq(weir_store_remove(rig.store, "a/b/c", &rig.err), WEIR_OK);
    ck_assert_int_eq(weir_store_remove(rig.store, "a/b/c", &rig.err), WEIR_OK);
    check_list(&rig, "", "ab ");
    char tail[8] = {0};
    size_t got = 0;
    ck_assert_int_eq(weir_store_read(rig.store, "ab", 1, tail, sizeof(tail), &got, &rig.err), WEIR_OK);
    ck_assert_uint_eq(got, 3);
    ck_assert_str_eq(tail, "one");
    rig_fini(&rig);
}
END_TEST

START_TEST(get_names_an_object_that_is_damaged_or_missing)
{
    struct rig rig;
    bool linked = false;
    rig_init(&rig, _i);
    ck_assert_int_eq(weir_store_put(rig.store, "a", "/one", &rig.err), WEIR_OK);
    ck_assert_int_eq(weir_store_get(rig.store, "a", content_of("/two"), "/got", &linked, &rig.err), WEIR_CORRUPT);
    ck_assert_ptr_nonnull(strstr(rig.err.text, "/store/a is damaged"));
    ck_assert_int_eq(weir_store_get(rig.store, "b", content_of("/one"), "/got", &linked, &rig.err), WEIR_NOT_FOUND);
    ck_assert_ptr_nonnull(strstr(rig.err.text, "/store/b"));
    ck_assert_int_eq(weir_store_get(rig.store, "a", content_of("/one"), "/no/got", &linked, &rig.err), WEIR_IO);
    ck_assert_int_eq(weir_store_get(rig.store, "a", content_of("/one"), "/got", &linked, &rig.err), WEIR_OK);
    ck_assert(linked == (_i == 0));
    rig_fini(&rig);
}
END_TEST

START_TEST(a_crash_in_put_leaves_the_object_whole_or_absent) /* STORE-1 */
{
    enum { CALLS = 16, SEEDS = 4 };
    enum weir_rc put = WEIR_IO;
    for (uint64_t round = 0; round < CALLS * SEEDS; round++) {
        struct rig rig;
        rig_init(&rig, _i);
        weir_fs_sim_fail(rig.fs, (struct weir_fs_sim_fault){.nth = 1 + round / SEEDS, .rc = WEIR_IO, .lasting = true});
        put = weir_store_put(rig.store, "a/b", "/one", &rig.err);
        weir_fs_sim_fail(rig.fs, (struct weir_fs_sim_fault){0});
        weir_fs_sim_crash(rig.fs, round);
        enum weir_rc found = weir_store_verify(rig.store, "a/b", content_of("/one"), &rig.err);
        ck_assert(found == WEIR_OK || (found == WEIR_NOT_FOUND && put != WEIR_OK));
        rig_fini(&rig);
    }
    ck_assert_int_eq(put, WEIR_OK);
}
END_TEST

Suite *store_suite(void);
Suite *store_suite(void)
{
    Suite *suite = suite_create("store");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, objects_are_written_once_and_listed_by_prefix, 0, 2);
    tcase_add_loop_test(tc, get_names_an_object_that_is_damaged_or_missing, 0, 2);
    tcase_add_loop_test(tc, a_crash_in_put_leaves_the_object_whole_or_absent, 0, 2);
    suite_add_tcase(suite, tc);
    return suite;
}
