#include "client/apply/flink_manifest.h"

#include <check.h>

static const struct {
    const char *spec, *expected;
} examples[] = {
    {"{image: flink, flinkVersion: v1_17, flinkConfiguration: {taskmanager.numberOfTaskSlots: '2', state: {backend: rocksdb}},"
     " job: {jarURI: 'local:///a.jar', entryClass: a.Main, parallelism: 3, upgradeMode: stateless, args: [--day, 1]}}",
     "local:///a.jar -D pipeline.name=n --flink 1.20 -D state.backend=rocksdb -D parallelism.default=3 -c a.Main -- --day 1; "
     "spec.image, spec.flinkConfiguration.taskmanager.numberOfTaskSlots, spec.job.upgradeMode"},
    {"{job: {jarURI: p.jar, entryClass: org.apache.flink.client.python.PythonDriver, args: [-pyclientexec, /bin/p, -py, /j.py, x]}}",
     "/j.py -D pipeline.name=n -- x; spec.job.args -pyclientexec"},
    {"{flinkConfiguration: {execution.savepoint.path: /sp}, job: {jarURI: a.jar, state: running}}",
     "a.jar -D pipeline.name=n --; ; from /sp"},
    {"{job: {jarURI: a.jar, initialSavepointPath: /sp}}", "a.jar -D pipeline.name=n --; ; from /sp"},
    {"{job: {entryClass: org.apache.flink.client.python.PythonDriver, args: [-pym, job]}}", "-pym is not supported"},
    {"{job: {jarURI: a.jar, state: suspended}}", "the job is not to run"},
    {"{job: {jarURI: a.jar, args: --day 1}}", "must be a list of texts"},
    {"{job: {entryClass: a.Main}}", "has no jarURI"},
    {"{image: flink}", "it has no spec.job"},
    {"~", "it has no spec.job"},
};

static const char *describe(const struct weir_flink_manifest *manifest, struct weir_arena *arena)
{
    const char *text = manifest->uri;
    for (uint32_t i = 0; i < manifest->noptions; i++) {
        text = weir_arena_fmt(arena, "%s %s %s", text, weir_flag_name(manifest->options[i].flag), manifest->options[i].value);
    }
    text = weir_arena_fmt(arena, "%s --", text);
    for (uint32_t i = 0; i < manifest->narguments; i++) {
        text = weir_arena_fmt(arena, "%s %s", text, manifest->arguments[i]);
    }
    text = weir_arena_fmt(arena, "%s; %s", text, manifest->ignored);
    return manifest->savepoint != NULL ? weir_arena_fmt(arena, "%s; from %s", text, manifest->savepoint) : text;
}

START_TEST(a_manifest_gives_a_command_line_or_an_error)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *text = weir_arena_fmt(arena, "kind: FlinkSessionJob\nmetadata: {name: n}\nspec: %s\n", examples[_i].spec);
    const struct weir_yaml *root = NULL;
    struct weir_flink_manifest manifest;
    struct weir_error err;
    ck_assert_msg(weir_yaml_parse(weir_slice_str(text), "m.yaml", arena, &root, &err) == WEIR_OK, "%s", err.text);
    ck_assert(weir_flink_manifest_is(root));
    if (weir_flink_manifest_read(root, "m.yaml", arena, &manifest, &err) == WEIR_OK) {
        ck_assert_str_eq(describe(&manifest, arena), examples[_i].expected);
    } else {
        ck_assert_msg(strstr(err.text, examples[_i].expected) != NULL, "%s", err.text);
    }
    weir_arena_destroy(arena);
}
END_TEST

Suite *flink_manifest_suite(void);
Suite *flink_manifest_suite(void)
{
    Suite *suite = suite_create("flink_manifest");
    TCase *tc = tcase_create("all");
    tcase_add_loop_test(tc, a_manifest_gives_a_command_line_or_an_error, 0, sizeof(examples) / sizeof(examples[0]));
    suite_add_tcase(suite, tc);
    return suite;
}
