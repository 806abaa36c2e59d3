/* Starts the JVM that runs a job's Java functions. java/README.md describes what runs in it. */
#include "taskmanager/functions/runtime.h"

#include "common/base/embedded.h"
#include "common/base/flink_runtime.h"

#include <glob.h>

enum {
    OUTSIDE_HEAP_MIB = 160, /* classes, compiled code, stacks and the JVM itself */
};

/* deploy/javac.sh has made this file, which is empty if it could not compile the host. */
/* NOLINTNEXTLINE(portability-no-assembler) */
__asm__(".pushsection .rodata\nweir__java_host_begin:\n.incbin \"java/host-2.2.jar\"\nweir__java_host_end:\n.byte 0\n.popsection\n");
WEIR_EMBEDDED const char weir__java_host_begin[];
WEIR_EMBEDDED const char weir__java_host_end[];

static enum weir_rc find_jars(const struct weir_launch *launch, struct weir_flink_jars *jars, struct weir_error *err)
{
    const char *setting = weir_config_string(launch->config, WEIR_CFG_FUNCTIONS_JAVA_CLASSPATH);
    if (setting[0] != '\0') {
        *jars = weir_flink_list_jars(launch->arena, setting);
        if (!jars->has_flink) {
            return weir_error_set(err, WEIR_INVALID,
                                  "functions.java.classpath: \"%s\" has no flink-table*.jar; name the folder lib of Flink 2.2 or later",
                                  setting);
        }
        return WEIR_OK;
    }
    if (!weir_flink_find_function_jars(launch->arena, jars)) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "Java functions need Flink's jars, and none were found; set FLINK_HOME or functions.java.classpath to Flink "
                              "2.2 or later, or fetch them with deploy/flink_jars.sh");
    }
    return WEIR_OK;
}

static void add_readable(struct weir_launch *launch, const char *pattern)
{
    glob_t found = {0};
    if (glob(pattern, 0, NULL, &found) == 0) { /* NOLINT(concurrency-mt-unsafe): only GLOB_TILDE is */
        for (size_t i = 0; i < found.gl_pathc; i++) {
            weir_launch_add(launch, &launch->readable, "%s", found.gl_pathv[i]);
        }
        globfree(&found);
    }
}

static enum weir_rc add_java(struct weir_launch *launch, struct weir_error *err)
{
    const char *name = weir_config_string(launch->config, WEIR_CFG_FUNCTIONS_JAVA_EXECUTABLE);
    struct weir_java java = weir_java_find(launch->arena, name);
    if (java.program == NULL) {
        return weir_error_set(
            err, WEIR_UNSUPPORTED,
            "Java functions need Java %d or later, and \"%s\" was not found; install it (on Debian: default-jre-headless), "
            "or set functions.java.executable",
            WEIR_JAVA_VERSION_MIN, name);
    }
    if (java.is_too_old) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "Java functions need Java %d or later, but %s is older; set functions.java.executable",
                              WEIR_JAVA_VERSION_MIN, java.program);
    }
    weir_launch_add(launch, &launch->argv, "%s", java.program);
    weir_launch_add(launch, &launch->readable, "%s", java.home != NULL ? java.home : java.program);
    add_readable(launch, "/etc/java*"); /* distributions keep the JVM's configuration there */
    add_readable(launch, "/etc/crypto-policies");
    return WEIR_OK;
}

static void add_options(struct weir_launch *launch)
{
    static const char *const options[] = {"-XX:+UseSerialGC", "-XX:-UsePerfData",      "-XX:-OmitStackTraceInFastThrow",
                                          "-Xms16m",          "-Dfile.encoding=UTF-8", "-Djava.io.tmpdir=.",
                                          "-Duser.home=."};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        weir_launch_add(launch, &launch->argv, "%s", options[i]);
    }
    for (const char *const *option = weir_java_open_options; *option != NULL; option++) {
        weir_launch_add(launch, &launch->argv, "%s", *option);
    }
    if (launch->is_for_describe) {
        weir_launch_add(launch, &launch->argv, "-XX:TieredStopAtLevel=1");
    }
    /* A full heap is an exception with a place in the user's code, so it should fill before the
     * process reaches its limit. */
    unsigned long long mib = launch->memory_bytes >> 20;
    unsigned long long outside = mib / 8 > OUTSIDE_HEAP_MIB ? mib / 8 : OUTSIDE_HEAP_MIB;
    weir_launch_add(launch, &launch->argv, "-Xmx%llum", mib > outside + mib / 4 ? mib - outside : mib / 4);
}

static enum weir_rc prepare(struct weir_launch *launch, struct weir_error *err)
{
    struct weir_slice jar = weir_slice(weir__java_host_begin, (size_t)((uintptr_t)weir__java_host_end - (uintptr_t)weir__java_host_begin));
    if (jar.len == 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "this Weir was built without Java functions; run deploy/deps.sh, and then make again");
    }
    enum weir_rc rc = add_java(launch, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    struct weir_flink_jars flink;
    rc = find_jars(launch, &flink, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    for (uint32_t i = 0; i < flink.count; i++) {
        weir_launch_add(launch, &launch->readable, "%s", flink.paths[i]);
    }
    add_options(launch);
    weir_launch_add(launch, &launch->argv, "-cp");
    weir_launch_add(launch, &launch->argv, "%s/host.jar:%s", launch->lib_dir, weir_flink_class_path(launch->arena, &flink));
    weir_launch_add(launch, &launch->argv, "weir.host.Host");
    return weir_launch_write(launch, "host.jar", jar, err);
}

const struct weir_runtime weir_runtime_java = {
    .name = "Java",
    .is_shared = true,
    .memory_setting = WEIR_CFG_FUNCTIONS_JAVA_MEMORY,
    .prepare = prepare,
};
