#include "client/local/local_choice.h"

#include "client/local/state_folder.h"
#include "client/sql/script_code.h"
#include "common/base/arena.h"
#include "common/catalog/stored_catalog.h"
#include "common/data/type_parts.h"
#include "common/sql/sql_script.h"

#include <stdlib.h>

static bool is_stored_catalog(const char *name)
{
    return name != NULL && strcmp(name, WEIR_STORED_CATALOG) == 0;
}

static bool needs_cluster(const struct weir_sql_statement *statement)
{
    enum weir_sql_statement_kind kind = statement->kind;
    if (kind == WEIR_SQL_USE || kind == WEIR_SQL_CREATE_DATABASE || kind == WEIR_SQL_DROP_DATABASE) {
        return is_stored_catalog(statement->path.database); /* the part before a database's name */
    }
    return kind == WEIR_SQL_INSERT || kind == WEIR_SQL_STOP_JOB || kind == WEIR_SQL_COPY_DATABASE ||
           (kind == WEIR_SQL_CREATE_TABLE && statement->query != NULL) ||
           (kind == WEIR_SQL_SHOW && strcmp(statement->subject.text, "JOBS") == 0) ||
           (kind == WEIR_SQL_USE_CATALOG && is_stored_catalog(statement->path.name)) || is_stored_catalog(statement->path.catalog);
}

bool weir_local_script_needs_cluster(struct weir_slice text)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_type_scope *types = weir_type_scope_begin();
    struct weir_sql_problems problems = {.arena = arena, .file = "", .text = text};
    struct weir_sql_statements statements = weir_sql_script_parse(text, arena, &problems);
    bool needs = false;
    for (uint32_t i = 0; i < statements.count; i++) {
        needs = needs || needs_cluster(&statements.items[i]);
    }
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
    weir_arena_destroy(arena);
    return needs;
}

static enum weir_rc check_options(const struct weir_options *options, bool is_asked, bool takes_defines, struct weir_error *err)
{
    const char *flag = weir_options_has(options, &weir_flag_local) ? "--local" : "--state";
    if (is_asked && weir_options_has(options, &weir_flag_jobmanagers)) {
        return weir_error_set(err, WEIR_INVALID, "%s runs without a cluster, and -m names one; give either", flag);
    }
    if (is_asked && weir_options_has(options, &weir_flag_detached)) {
        return weir_error_set(err, WEIR_INVALID, "with %s the jobs end when the command does, so -d would end them at once; leave it out",
                              flag);
    }
    if (!is_asked && !takes_defines && weir_options_has(options, &weir_flag_define)) {
        return weir_error_set(err, WEIR_INVALID,
                              "-D changes a setting of the daemons of --local; for a job on a cluster, use SET in its script");
    }
    return WEIR_OK;
}

static bool falls_back(const struct weir_options *options, const struct weir_local_work *work, struct weir_gateway *gateway)
{
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): the process has one thread */
    const char *named = getenv("WEIR_JOBMANAGERS");
    if (weir_options_has(options, &weir_flag_jobmanagers) || (named != NULL && named[0] != '\0') || !weir_gateway_finds_nobody(gateway)) {
        return false;
    }
    return work->is_sql && !weir_options_has(options, &weir_flag_detached) && !weir_local_script_needs_cluster(work->texts[0]) &&
           !weir_local_script_needs_cluster(work->texts[1]);
}

/* An error is left to the upload, which meets it again. */
static void describe_code(const struct weir_local_work *work, size_t idx, struct weir_buf *out)
{
    struct weir_script_code code;
    struct weir_error ignored;
    bool is_found = weir_script_code_find(&code, work->texts[idx], work->names[idx], work->files, &ignored) == WEIR_OK;
    for (uint32_t i = 0; is_found && i < code.files.count; i++) {
        weir_buf_put_str(out, code.files.items[i].uri);
    }
    weir_script_code_fini(&code);
}

/* All that decides which jobs the command starts, and under which ids. */
static void describe_command(const struct weir_options *options, const struct weir_local_work *work, struct weir_buf *out)
{
    for (size_t i = 0; i < sizeof(work->texts) / sizeof(work->texts[0]); i++) {
        weir_buf_put_bytes(out, work->texts[i]);
        if (work->is_sql && work->names[i] != NULL && weir_options_has(options, &weir_flag_state)) {
            describe_code(work, i, out);
        }
    }
    weir_buf_put_fmt(out, "%u %s", weir_options_number(options, &weir_flag_parallelism), work->savepoint != NULL ? work->savepoint : "");
}

void weir_local_restore_script(const struct weir_options *options, struct weir_local_work *work, struct weir_buf *script)
{
    const char *state_dir = weir_options_text(options, &weir_flag_state);
    struct weir_buf earlier = {0}, command = {0};
    for (uint32_t number = 1; state_dir != NULL && weir_script_read_earlier(options, work->names[0], number, &earlier); number++) {
        work->texts[0] = weir_buf_slice(&earlier);
        weir_buf_clear(&command);
        describe_command(options, work, &command);
        if (weir_state_folder_has_command(state_dir, weir_buf_slice(&command))) {
            weir_buf_clear(script);
            weir_buf_put_slice(script, weir_buf_slice(&earlier));
            break;
        }
    }
    work->texts[0] = weir_buf_slice(script);
    weir_buf_fini(&command);
    weir_buf_fini(&earlier);
}

enum weir_rc weir_local_choose(const struct weir_options *options, const struct weir_local_work *work, struct weir_gateway *gateway,
                               struct weir_local_cluster **out_local, enum weir_exit *out_exit, struct weir_error *err)
{
    bool is_asked = weir_options_has(options, &weir_flag_local) || weir_options_has(options, &weir_flag_state);
    if (check_options(options, is_asked, work->takes_defines, err) != WEIR_OK) {
        *out_exit = WEIR_EXIT_USAGE;
        return err->rc;
    }
    if (!is_asked && !falls_back(options, work, gateway)) {
        return WEIR_OK;
    }
    if (!is_asked) {
        weir_printf(stderr, "weir: no cluster listens at " WEIR_JOBMANAGERS_DEFAULT ", so this runs locally, as with --local\n");
    }
    const char *settings[WEIR_LOCAL_SETTINGS_MAX + WEIR_OPTIONS_DEFINES_MAX] = {0};
    uint32_t own = 0;
    for (; own < WEIR_LOCAL_SETTINGS_MAX && work->settings[own] != NULL; own++) {
        settings[own] = work->settings[own];
    }
    struct weir_buf command = {0};
    describe_command(options, work, &command);
    const struct weir_local_options local = {.settings = settings,
                                             .nsettings = own + weir_options_count(options, &weir_flag_define),
                                             .state_dir = weir_options_text(options, &weir_flag_state),
                                             .command = weir_buf_slice(&command)};
    for (uint32_t i = own; i < local.nsettings; i++) {
        settings[i] = weir_options_text_at(options, &weir_flag_define, i - own);
    }
    enum weir_rc rc = weir_local_start(&local, gateway, out_local, err);
    weir_buf_fini(&command);
    return rc;
}
