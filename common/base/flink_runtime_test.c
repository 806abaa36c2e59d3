#include "common/base/flink_runtime.h"

#include "tests/lib/temp_dir.h"

#include <check.h>
#include <ftw.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

/* NOLINTBEGIN(concurrency-mt-unsafe): a test has one thread */

struct tree {
    struct weir_arena *arena;
    const char *root;
};

static struct tree create_tree(void)
{
    struct weir_arena *arena = weir_arena_create(0);
    char made[WEIR_TEMP_DIR_MAX], resolved[PATH_MAX];
    weir_temp_dir(made, "flink");
    ck_assert_ptr_nonnull(realpath(made, resolved));
    return (struct tree){arena, weir_arena_strdup(arena, resolved)};
}

static int remove_entry(const char *path, const struct stat *status, int kind, struct FTW *place)
{
    (void)status, (void)kind, (void)place;
    return remove(path);
}

static void destroy_tree(struct tree tree)
{
    ck_assert_int_eq(nftw(tree.root, remove_entry, 8, FTW_DEPTH | FTW_PHYS), 0);
    weir_arena_destroy(tree.arena);
}

static char *path_in(struct tree tree, const char *name)
{
    return weir_arena_fmt(tree.arena, "%s/%s", tree.root, name);
}

/* Writes an executable file, and makes its folders. */
static void add_file(struct tree tree, const char *name, const char *text)
{
    char *path = path_in(tree, name);
    for (char *slash = strchr(path + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        (void)mkdir(weir_arena_strndup(tree.arena, path, (size_t)(slash - path)), 0700);
    }
    FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    ck_assert_int_ge(fputs(text, file), 0);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(chmod(path, 0700), 0);
}

static const char *replace_variable(struct tree tree, const char *name, const char *value)
{
    const char *before = getenv(name) != NULL ? weir_arena_strdup(tree.arena, getenv(name)) : NULL;
    ck_assert_int_eq(value != NULL ? setenv(name, value, 1) : unsetenv(name), 0);
    return before;
}

START_TEST(runtimes_are_known_by_their_minor_version)
{
    enum weir_flink flink = WEIR_FLINK_2_2;
    ck_assert(weir_flink_parse("1.20", &flink));
    ck_assert_str_eq(weir_flink_name(flink), "1.20");
    ck_assert(!weir_flink_parse("1.2", &flink));
    ck_assert(!weir_flink_parse("2.2.0", &flink));
}
END_TEST

START_TEST(flink_home_serves_its_own_version_without_the_planner)
{
    struct tree tree = create_tree();
    add_file(tree, "lib/flink-dist-1.20.1.jar", "");
    add_file(tree, "lib/flink-table-api-java-uber-1.20.1.jar", "");
    add_file(tree, "lib/flink-table-planner-loader-1.20.1.jar", "");
    add_file(tree, "lib/log4j-slf4j-impl-2.17.1.jar", "");
    const char *before = replace_variable(tree, "FLINK_HOME", tree.root);

    struct weir_flink_jars jars;
    ck_assert(weir_flink_find_jars(tree.arena, WEIR_FLINK_1_20, &jars));
    ck_assert_str_eq(weir_flink_class_path(tree.arena, &jars),
                     weir_arena_fmt(tree.arena, "%s:%s", path_in(tree, "lib/flink-dist-1.20.1.jar"),
                                    path_in(tree, "lib/flink-table-api-java-uber-1.20.1.jar")));
    /* This machine may have fetched the other runtime. */
    ck_assert(!weir_flink_find_jars(tree.arena, WEIR_FLINK_2_2, &jars) || weir_flink_has_version(&jars, WEIR_FLINK_2_2));
    ck_assert(!weir_flink_find_function_jars(tree.arena, &jars) || weir_flink_has_version(&jars, WEIR_FLINK_2_2));

    (void)replace_variable(tree, "FLINK_HOME", before);
    destroy_tree(tree);
}
END_TEST

START_TEST(a_class_path_has_jars_patterns_and_folders)
{
    struct tree tree = create_tree();
    add_file(tree, "a/one.jar", "");
    add_file(tree, "a/notes.txt", "");
    add_file(tree, "b/two.jar", "");
    add_file(tree, "c/flink-table-common-2.3.0.jar", "");
    const char *first = weir_arena_fmt(tree.arena, "%s::%s:%s", path_in(tree, "a"), path_in(tree, "b/*"), path_in(tree, "absent"));
    struct weir_flink_jars jars = weir_flink_list_jars(tree.arena, first);
    ck_assert_uint_eq(jars.count, 2);
    ck_assert(!jars.has_flink);
    jars = weir_flink_list_jars(tree.arena, weir_arena_fmt(tree.arena, "%s:%s", first, path_in(tree, "c/flink-table-common-2.3.0.jar")));
    ck_assert_uint_eq(jars.count, 3);
    ck_assert(jars.has_flink);
    ck_assert(!weir_flink_has_version(&jars, WEIR_FLINK_2_2));
    destroy_tree(tree);
}
END_TEST

START_TEST(java_home_replaces_a_java_that_is_too_old)
{
    struct tree tree = create_tree();
    add_file(tree, "old/bin/java", "");
    add_file(tree, "old/release", "JAVA_VERSION=\"11.0.2\"\n");
    add_file(tree, "new/bin/java", "");
    add_file(tree, "new/release", "IMPLEMENTOR=\"x\"\nJAVA_VERSION=\"21\"\n");
    const char *path = replace_variable(tree, "PATH", path_in(tree, "old/bin"));
    const char *home = replace_variable(tree, "JAVA_HOME", NULL);
    ck_assert(weir_java_find(tree.arena, "java").is_too_old);

    (void)replace_variable(tree, "JAVA_HOME", path_in(tree, "new"));
    struct weir_java java = weir_java_find(tree.arena, "java");
    ck_assert(!java.is_too_old);
    ck_assert_str_eq(java.program, path_in(tree, "new/bin/java"));
    ck_assert(weir_java_find(tree.arena, path_in(tree, "old/bin/java")).is_too_old);
    ck_assert_ptr_null(weir_java_find(tree.arena, "no-java").program);

    (void)replace_variable(tree, "PATH", path);
    (void)replace_variable(tree, "JAVA_HOME", home);
    destroy_tree(tree);
}
END_TEST

/* NOLINTEND(concurrency-mt-unsafe) */

Suite *flink_runtime_suite(void);
Suite *flink_runtime_suite(void)
{
    Suite *suite = suite_create("flink_runtime");
    TCase *tc = tcase_create("flink_runtime");
    tcase_add_test(tc, runtimes_are_known_by_their_minor_version);
    tcase_add_test(tc, flink_home_serves_its_own_version_without_the_planner);
    tcase_add_test(tc, a_class_path_has_jars_patterns_and_folders);
    tcase_add_test(tc, java_home_replaces_a_java_that_is_too_old);
    suite_add_tcase(suite, tc);
    return suite;
}
