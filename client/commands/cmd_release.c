/* weir release, weir rewind and weir releases. */
#include "client/commands.h"
#include "client/flink/flink_launch.h"
#include "client/flink/remote_planner.h"
#include "client/interrupt.h"
#include "client/remote_job.h"
#include "client/remote_release.h"
#include "client/remote_savepoint.h"
#include "client/render.h"
#include "client/sql/script_code.h"
#include "client/sql/script_files.h"
#include "client/submission.h"
#include "client/warning_lines.h"
#include "common/base/mem.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

static const struct weir_flag flag_back = {NULL, "--back", "N", .help = "roll back to release N", .number_max = INT32_MAX};
static const struct weir_flag flag_scratch = {NULL, "--scratch", .help = "start without the old job's state"};
static const struct weir_flag flag_allow_duplicates = {NULL, "--allow-duplicates", .help = "accept results that are written twice"};
static const struct weir_flag flag_to = {NULL, "--to", "TIME", .help = "the newest restore point at or before TIME"};
static const struct weir_flag flag_to_release = {NULL, "--to-release", "N", .help = "the newest restore point of release N", .number_max = INT32_MAX};
static const struct weir_flag flag_restore_points = {NULL, "--restore-points", .help = "list the points to which the job can be rewound"};

/* The length of TABLE in TABLE=TO, or 0 if the value has another form. */
static size_t moved_table_length(const char *value)
{
    const char *equals = strrchr(value, '=');
    return equals != NULL ? (size_t)(equals - value) : 0;
}

static enum weir_rc check_move(const struct weir_options *so_far, const char *value, struct weir_error *err);
static const struct weir_flag flag_move_source = {NULL, "--move-source", "TABLE=TO", .help = "move a source, as described above",
                                                  .times_max = WEIR_OPTIONS_DEFINES_MAX, .check = check_move};

static enum weir_rc check_move(const struct weir_options *so_far, const char *value, struct weir_error *err)
{
    size_t len = moved_table_length(value);
    if (len == 0) {
        return weir_error_set(err, WEIR_INVALID, "--move-source: expected TABLE=TO, such as orders=earliest");
    }
    for (uint32_t i = 0; i < weir_options_count(so_far, &flag_move_source); i++) {
        const char *earlier = weir_options_text_at(so_far, &flag_move_source, i);
        if (weir_slice_eq(weir_slice(earlier, moved_table_length(earlier)), weir_slice(value, len))) {
            return weir_error_set(err, WEIR_INVALID, "--move-source names table %.*s twice; separate its offsets by commas", (int)len, value);
        }
    }
    return WEIR_OK;
}

/* --- weir release ------------------------------------------------------------------------------ */

/* JobManagers before 0.15.0 refuse the member, so it is sent only if it is needed. */
static enum weir_rc add_moves(const struct weir_options *options, json_t *question, struct weir_error *err)
{
    for (uint32_t i = 0; i < weir_options_count(options, &flag_move_source); i++) {
        const char *value = weir_options_text_at(options, &flag_move_source, i);
        size_t len = moved_table_length(value);
        if (i == 0) {
            (void)json_object_set_new(question, "moveSources", json_object());
        }
        char *table = weir_strndup(value, len);
        int failed = json_object_set_new(json_object_get(question, "moveSources"), table, weir_json_string_of(weir_slice_str(value + len + 1)));
        weir_free(table);
        if (failed != 0) {
            return weir_error_set(err, WEIR_INVALID, "--move-source: the table's name is not valid UTF-8");
        }
    }
    return WEIR_OK;
}

/* Returns false if the command is no rewind. */
static bool add_rewind(const struct weir_options *options, json_t *question)
{
    if (weir_options_has(options, &flag_to)) {
        (void)json_object_set_new(question, "rewindTo", weir_json_string_of(weir_slice_str(weir_options_text(options, &flag_to))));
    } else if (weir_options_has(options, &flag_to_release)) {
        (void)json_object_set_new(question, "rewindToRelease", json_integer(weir_options_number(options, &flag_to_release)));
    } else {
        return false;
    }
    return true;
}

/* A time such as "2 h ago" moves on, so the rewind itself names the time of the point that its plan has shown. */
static void pin_restore_point(const json_t *plan, json_t *question)
{
    int64_t at_ms = weir_json_int(json_object_get(json_object_get(plan, "rewind"), "restorePoint"), "at");
    char text[WEIR_RENDER_TEXT];
    if (json_object_get(question, "rewindTo") != NULL) {
        (void)json_object_set_new(question, "rewindTo", json_sprintf("%s.%03d", weir_render_time(at_ms, text), (int)(at_ms % 1000)));
    }
}

/* Makes the request's body of the command line. */
static enum weir_rc make_question(const struct weir_options *options, struct weir_gateway *gateway, struct weir_script_files *files,
                                  struct weir_state_check *check, json_t *question, struct weir_error *err)
{
    uint32_t back = weir_options_number(options, &flag_back);
    uint32_t parallelism = weir_options_number(options, &weir_flag_parallelism);
    const char *reset_watermark = weir_options_reset_watermark(options);
    char id[WEIR_SUBMISSION_ID_TEXT + 1];
    struct weir_buf text = {0};
    struct weir_options of_files = *options;
    of_files.noperands--;
    memmove(of_files.operands, of_files.operands + 1, of_files.noperands * sizeof(of_files.operands[0]));
    enum weir_rc rc = weir_submission_make_id(id, err);
    if (rc == WEIR_OK) {
        rc = add_moves(options, question, err);
    }
    bool rewinds = add_rewind(options, question), has_file = options->noperands > 2;
    if (rc == WEIR_OK && has_file) {
        check->is_new = weir_options_has(options, &flag_scratch);
        check->skips_types = rewinds || weir_options_has(options, &weir_flag_skip_check); /* it knows only the current state */
        const struct weir_flink_planner planner = weir_flink_planner_remote(gateway, check);
        rc = weir_script_files_read(files, &of_files, &planner, &text, err);
        files->names = options->operands + 2;
    }
    if (rc != WEIR_OK) {
        goto out;
    }
    (void)json_object_update_new(question, json_pack(
        "{s:s, s:s, s:b, s:b, s:o?}", "requestId", id, "from", weir_options_has(options, &flag_scratch) ? "scratch" : "savepoint",
        "allowLoss", weir_options_has(options, &weir_flag_allow_loss),
        "allowDuplicates", weir_options_has(options, &flag_allow_duplicates),
        "parallelism", parallelism == 0 ? NULL : json_integer(parallelism)));
    if (weir_options_has(options, &weir_flag_skip_check)) { /* JobManagers before 0.6.0 refuse the member */
        (void)json_object_set_new(question, "skipCheck", json_true());
    }
    if (reset_watermark != NULL) {
        (void)json_object_set_new(question, "resetWatermark", weir_json_string_of(weir_slice_str(reset_watermark)));
    }
    if (back != 0) {
        (void)json_object_set_new(question, "back", json_integer(back));
    } else if (has_file) {
        (void)json_object_update_new(question, json_pack(
            "{s:o, s:o, s:s}", "text", weir_json_string_of(weir_buf_slice(&text)), "name", weir_json_string_of(weir_slice_str(options->operands[2])),
            "language", weir_submission_is_sql(options->operands[2], weir_buf_slice(&text)) ? "sql" : "yaml"));
    }
out:
    weir_buf_fini(&text);
    return rc;
}

static void put_rewind(const json_t *rewind, struct weir_buf *out)
{
    const json_t *point = json_object_get(rewind, "restorePoint");
    char text[WEIR_RENDER_TEXT];
    json_t *sink;
    size_t i;
    weir_buf_put_fmt(out, "the restore point is the state of release %" PRId64 " at %s UTC\n", weir_json_int(point, "release"),
                     weir_render_time(weir_json_int(point, "at"), text));
    json_array_foreach (json_object_get(rewind, "sinks"), i, sink) {
        weir_buf_put_fmt(out, "table %s %s\n", weir_json_text(sink, "table"), weir_json_text(sink, "text"));
    }
    if (weir_json_text(rewind, "ttl")[0] != '\0') {
        weir_buf_put_fmt(out, "%s\n", weir_json_text(rewind, "ttl"));
    }
    weir_buf_put_fmt(out, "%s\n", weir_json_text(rewind, "undo"));
}

static void put_plan(const json_t *plan, bool with_details, struct weir_buf *out)
{
    static const char *const headings[] = {"STATE", "OPERATOR", ">SIZE", "~WHAT", NULL};
    struct weir_table *table = weir_table_create(headings);
    struct weir_buf reasons = {0};
    json_t *state;
    size_t i;
    json_array_foreach (json_object_get(plan, "state"), i, state) {
        char text[WEIR_RENDER_TEXT];
        int64_t bytes = weir_json_int(state, "bytes");
        weir_table_add(table, weir_json_text(state, "fate"));
        weir_table_add(table, weir_json_text(state, "operator"));
        weir_table_add(table, bytes < 0 ? "-" : weir_render_bytes(bytes, text));
        weir_table_add(table, weir_json_text(state, "step"));
        if (weir_json_text(state, "why")[0] != '\0') {
            weir_buf_put_fmt(&reasons, "%s: %s\n", weir_json_text(state, "operator"), weir_json_text(state, "why"));
        }
    }
    weir_table_render(table, weir_terminal_columns(), out);
    weir_buf_put_str(out, "\n");
    weir_buf_put_slice(out, weir_buf_slice(&reasons));
    weir_remote_plan_put_changes(plan, with_details, out);
    weir_buf_put_fmt(out, "release %" PRId64 " %s %s\n", weir_json_int(plan, "number"),
                     weir_json_text(plan, "refusal")[0] != '\0' ? "would read" : "reads", weir_json_text(plan, "reads"));
    if (json_object_get(plan, "rewind") != NULL) {
        put_rewind(json_object_get(plan, "rewind"), out);
    }
    if (weir_json_text(plan, "twice")[0] != '\0') {
        weir_buf_put_fmt(out, "%s\n", weir_json_text(plan, "twice"));
    }
    if (weir_json_text(plan, "rescaling")[0] != '\0') {
        weir_buf_put_fmt(out, "%s\n", weir_json_text(plan, "rescaling"));
    }
    if (weir_json_text(plan, "watermark")[0] != '\0') {
        weir_buf_put_fmt(out, "%s\n", weir_json_text(plan, "watermark"));
    }
    weir_warning_lines_put_planned(plan, out);
    if (weir_json_text(plan, "passwords")[0] != '\0') {
        weir_buf_put_fmt(out, "warning: %s\n", weir_json_text(plan, "passwords"));
    }
    if (json_is_true(json_object_get(plan, "stopsCheckpoints"))) {
        weir_buf_put_str(out, "warning: " WEIR_REMOTE_STOPS_CHECKPOINTS "\n");
    }
    weir_buf_fini(&reasons);
    weir_table_destroy(table);
}

/* `answer` is a plan, or the answer to the release itself. */
static void put_moves(const json_t *answer, struct weir_buf *out)
{
    static const char *const headings[] = {"TABLE", "PARTITION", ">FROM", ">TO", ">SKIPPED", ">READ AGAIN", NULL};
    static const char *const numbers[] = {"from", "to", "skipped", "readAgain"};
    if (json_array_size(json_object_get(answer, "moves")) == 0) {
        return;
    }
    struct weir_table *table = weir_table_create(headings);
    json_t *move;
    size_t i;
    json_array_foreach (json_object_get(answer, "moves"), i, move) {
        weir_table_add(table, weir_json_text(move, "table"));
        weir_table_add(table, weir_json_text(move, "partition"));
        for (size_t k = 0; k < sizeof(numbers) / sizeof(numbers[0]); k++) {
            weir_table_add_int(table, weir_json_int(move, numbers[k]));
        }
    }
    weir_buf_put_str(out, "\n");
    weir_table_render(table, weir_terminal_columns(), out);
    weir_table_destroy(table);
}

static enum weir_exit print_plan(const struct weir_options *options, json_t *plan)
{
    const char *refusal = weir_json_text(plan, "refusal");
    struct weir_buf text = {0};
    if (weir_options_has(options, &weir_flag_json)) {
        weir_json_put(&text, plan);
    } else {
        put_plan(plan, true, &text);
        put_moves(plan, &text);
        weir_buf_put_fmt(&text, "%s%s%s", refusal[0] != '\0' ? "\nit would be refused: " : "", refusal, refusal[0] != '\0' ? "\n" : "");
    }
    weir_print(weir_buf_slice(&text));
    weir_buf_fini(&text);
    return refusal[0] != '\0' ? WEIR_EXIT_FAILED : WEIR_EXIT_OK;
}

/* The plan goes to standard error, so that standard output has only the new job's id. */
static enum weir_rc release_job(const struct weir_options *options, struct weir_gateway *gateway, const char *job_id, json_t *question,
                                const json_t *plan, struct weir_error *err)
{
    json_t *opened = NULL;
    struct weir_buf text = {0};
    put_plan(plan, false, &text);
    weir_printf(stderr, "%.*s", WEIR_SLICE_ARG(weir_buf_slice(&text)));
    weir_buf_clear(&text);
    weir_interrupt_set((struct weir_last_words){.err = weir_slice_str("the release may have started, in which case it continues; see `weir releases`\n")});
    const char *refusal = weir_json_text(plan, "refusal");
    enum weir_rc rc = refusal[0] != '\0' ? weir_error_set(err, WEIR_STATE, "%s", refusal)
                                         : weir_remote_release_post(gateway, job_id, question, false, &opened, err);
    put_moves(refusal[0] != '\0' ? plan : opened, &text); /* the offsets may have changed since the dry run */
    if (text.len > 0) {
        weir_printf(stderr, "%.*s\n", WEIR_SLICE_ARG(weir_buf_slice(&text)));
    }
    weir_buf_fini(&text);
    if (rc == WEIR_OK && !weir_options_has(options, &weir_flag_detached)) {
        rc = weir_remote_release_await(gateway, job_id, opened, weir_options_has(options, &weir_flag_skip_check),
                                       weir_json_text(plan, "twice"), err);
    }
    if (rc == WEIR_OK && weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_incref(opened));
    } else if (rc == WEIR_OK) {
        weir_printf(stdout, "%s\n", weir_json_text(opened, "job"));
    }
    json_decref(opened);
    return rc;
}

static enum weir_rc plan_and_release(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                     struct weir_error *err)
{
    struct weir_script_files files = {0};
    struct weir_state_check check = {.gateway = gateway, .job = options->operands[1], .takeover.savepoint = ""};
    json_t *question = json_object(), *job = NULL, *plan = NULL;
    enum weir_rc rc = WEIR_OK;
    if (make_question(options, gateway, &files, &check, question, err) != WEIR_OK ||
        weir_remote_job_find(gateway, options->operands[1], &job, err) != WEIR_OK ||
        weir_gateway_learn_members(gateway, err) != WEIR_OK) {
        rc = err->rc;
        goto out;
    }
    weir_gateway_set_deadline(gateway, WEIR_REMOTE_LOST_MS_MAX); /* a lone JobManager may restart */
    if (strcmp(weir_json_text(question, "language"), "sql") == 0) {
        rc = weir_script_code_upload(gateway, weir_slice_str(weir_json_text(question, "text")), options->operands[2], &files, question, err);
    }
    if (rc == WEIR_OK) {
        rc = weir_remote_release_post(gateway, weir_json_text(job, "jid"), question, true, &plan, err);
    }
    (void)weir_state_check_amend(&check, plan, "state");
    weir_script_files_print_notices(&files, weir_json_text(question, "name"), plan);
    if (rc != WEIR_OK) {
        weir_script_files_translate_error(&files, err);
    } else if (weir_options_has(options, &weir_flag_dry_run)) {
        *out_exit = print_plan(options, plan);
    } else {
        pin_restore_point(plan, question);
        rc = release_job(options, gateway, weir_json_text(job, "jid"), question, plan, err);
        *out_exit = rc == WEIR_OK ? WEIR_EXIT_OK : *out_exit;
    }
out:
    weir_state_check_fini(&check);
    json_decref(question);
    json_decref(job);
    json_decref(plan);
    return rc;
}

static enum weir_rc release_with_retries(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                         struct weir_error *err)
{
    enum weir_rc rc = plan_and_release(options, gateway, out_exit, err);
    for (uint32_t repeats = 0; weir_remote_tries_again(rc, err, &repeats);) {
        rc = plan_and_release(options, gateway, out_exit, err);
    }
    return rc;
}

static enum weir_rc release_command(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                    struct weir_error *err)
{
    if (weir_options_has(options, &flag_back) == (options->noperands > 2)) {
        *out_exit = WEIR_EXIT_USAGE;
        return weir_error_set(err, WEIR_INVALID, "`weir release JOB` needs either a file or --back N");
    }
    return release_with_retries(options, gateway, out_exit, err);
}

const struct weir_command weir_cmd_release = {
    .name = "release",
    .operands = "JOB (FILE... | --back N) [--dry-run]",
    .help = "replace a job's script and keep its state",
    .details =
        "Stops the job with a savepoint and starts the new script from it, under the\n"
        "same name. The script is planned first. The old job keeps running if the script\n"
        "is invalid, if a server is down or lacks a table or column, or if state would\n"
        "be lost. The command waits until the new job has opened all its tables, and\n"
        "prints its id. If the job fails before that, the exit code is 1.\n"
        "\n"
        "A job in a crash loop is released from its last checkpoint.\n"
        "\n"
        "--back rolls back to an earlier release, from the latest compatible state. If\n"
        "the job cannot take a savepoint, its last checkpoint is used instead.\n"
        "\n"
        "--move-source moves a Kafka table to earliest, latest, a time in UTC, or offsets\n"
        "such as 0:42,1:17, and keeps all other state. Moving backwards needs\n"
        "--allow-duplicates. Without it, earliest skips only records that were deleted.\n"
        "\n"
        "Use --reset-watermark when a row with a future timestamp has made all later\n"
        "rows late. Closed windows can then be written a second time, unless they end by\n"
        "the time given with --reset-watermark-to.\n",
    .examples =
        "  weir release totals totals.sql --dry-run\n"
        "  weir release totals totals.sql\n"
        "  weir release totals totals.jar -- orders\n"
        "  weir release totals totals.sql --move-source orders=earliest\n"
        "  weir release totals --back 6\n",
    .operand = WEIR_OPERAND_JOB,
    .operands_min = 1,
    .operands_max = WEIR_OPTIONS_OPERANDS_MAX - 1,
    .flags = WEIR_FLAGS(&weir_flag_detached, &weir_flag_parallelism, &weir_flag_allow_loss, &weir_flag_dry_run, &flag_back,
                        &flag_scratch, &flag_allow_duplicates, &weir_flag_skip_check, &flag_move_source, &weir_flag_reset_watermark,
                        &weir_flag_reset_watermark_to, &weir_flag_var, &weir_flag_configure, &weir_flag_class, &weir_flag_flink),
    .takes_program = true,
    .remote = true,
    .run = release_command,
};

/* --- weir rewind ------------------------------------------------------------------------------- */

static enum weir_rc rewind_command(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                   struct weir_error *err)
{
    if (weir_options_has(options, &flag_to) == weir_options_has(options, &flag_to_release)) {
        *out_exit = WEIR_EXIT_USAGE;
        return weir_error_set(err, WEIR_INVALID, "`weir rewind JOB` needs either --to TIME or --to-release N; "
                              "`weir releases JOB --restore-points` lists the choices");
    }
    if (options->noperands == 2 && weir_options_has(options, &weir_flag_var)) {
        *out_exit = WEIR_EXIT_USAGE;
        return weir_error_set(err, WEIR_INVALID, "--var needs a file; without one, the stored plan runs unchanged");
    }
    return release_with_retries(options, gateway, out_exit, err);
}

const struct weir_command weir_cmd_rewind = {
    .name = "rewind",
    .operands = "JOB (--to TIME | --to-release N) [FILE...]",
    .help = "take a job back to a restore point, and replay",
    .details =
        "Stops the job with a savepoint, and starts it again from an earlier savepoint,\n"
        "under the same name. The job then reads its input since that point again. It\n"
        "runs FILE, or else the script that ran at that point. The abandoned state stays\n"
        "a restore point, so another rewind undoes this one.\n"
        "\n"
        "TIME is a time in UTC, or a duration such as '2 h ago'.\n"
        "`weir releases JOB --restore-points` lists the restore points.\n"
        "\n"
        "The plan is printed first. The job keeps running if a source cannot be replayed,\n"
        "or if an append-only table would get rows again without --allow-duplicates.\n",
    .examples =
        "  weir rewind totals --to-release 6 --dry-run\n"
        "  weir rewind totals --to '2 h ago' fixed.sql\n",
    .operand = WEIR_OPERAND_JOB,
    .operands_min = 1,
    .operands_max = WEIR_OPTIONS_OPERANDS_MAX - 1,
    .flags = WEIR_FLAGS(&flag_to, &flag_to_release, &weir_flag_dry_run, &flag_allow_duplicates, &weir_flag_detached, &weir_flag_parallelism,
                        &weir_flag_allow_loss, &weir_flag_skip_check, &weir_flag_var),
    .remote = true,
    .run = rewind_command,
};

/* --- weir releases ----------------------------------------------------------------------------- */

static void print_releases(const json_t *line)
{
    static const char *const headings[] = {">RELEASE", "STATE", "AT (UTC)", "BY", "?JOB", "~NOTE", NULL};
    struct weir_table *table = weir_table_create(headings);
    struct weir_buf out = {0};
    json_t *release;
    size_t i;
    json_array_foreach (json_object_get(line, "releases"), i, release) {
        char text[WEIR_RENDER_TEXT];
        const char *user = weir_json_text(release, "user"), *job = weir_json_text(release, "job"), *failure = weir_json_text(release, "failure");
        weir_table_add_int(table, weir_json_int(release, "number"));
        weir_table_add(table, weir_json_text(release, "state"));
        weir_table_add(table, weir_render_time(weir_json_int(release, "at"), text));
        weir_table_add(table, user[0] != '\0' ? user : "-");
        weir_table_add(table, job[0] != '\0' ? job : "-");
        (void)snprintf(text, sizeof(text), "back to %" PRId64, weir_json_int(release, "back"));
        char rewound[WEIR_RENDER_TEXT + sizeof("rewound to ")];
        const char *note = weir_json_int(release, "back") < 0 ? "" : text;
        if (weir_json_int(release, "rewoundTo") > 0) {
            (void)snprintf(rewound, sizeof(rewound), "rewound to %s", weir_render_time(weir_json_int(release, "rewoundTo"), text));
            note = rewound;
        }
        weir_table_add(table, failure[0] != '\0' ? failure : note);
    }
    weir_table_render(table, weir_terminal_columns(), &out);
    weir_print(weir_buf_slice(&out));
    weir_buf_fini(&out);
    weir_table_destroy(table);
}

static enum weir_rc print_restore_points(const struct weir_options *options, const json_t *line, struct weir_error *err)
{
    static const char *const headings[] = {"AT (UTC)", ">RELEASE", "SAVEPOINT", NULL};
    json_t *points = json_object_get(line, "restorePoints"), *point;
    if (points == NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "this cluster lists no restore points; upgrade it to Weir 0.15.0");
    }
    if (weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_incref(points));
        return WEIR_OK;
    }
    struct weir_table *table = weir_table_create(headings);
    struct weir_buf out = {0};
    size_t i;
    json_array_foreach (points, i, point) {
        char text[WEIR_RENDER_TEXT];
        weir_table_add(table, weir_render_time(weir_json_int(point, "at"), text));
        weir_table_add_int(table, weir_json_int(point, "release"));
        weir_table_add(table, weir_json_text(point, "savepoint"));
    }
    weir_table_render(table, weir_terminal_columns(), &out);
    weir_print(weir_buf_slice(&out));
    weir_buf_fini(&out);
    weir_table_destroy(table);
    return WEIR_OK;
}

static enum weir_rc print_text(const struct weir_options *options, const json_t *line, struct weir_error *err)
{
    char *end;
    json_t *release = weir_remote_release_find(line, strtoll(options->operands[2], &end, 10));
    if (release == NULL || *end != '\0') {
        return weir_error_set(err, WEIR_NOT_FOUND, "there is no release %s; `weir releases %s` lists those that are kept",
                              options->operands[2], options->operands[1]);
    }
    if (weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_incref(release));
    } else if (json_is_string(json_object_get(release, "text"))) {
        weir_print(weir_slice_str(weir_json_text(release, "text")));
    } else {
        return weir_error_set(err, WEIR_NOT_FOUND, "the text of release %s was not kept: it is too long, or older than Weir 0.4.0",
                              options->operands[2]);
    }
    return WEIR_OK;
}

static enum weir_rc releases_command(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                     struct weir_error *err)
{
    if (options->noperands > 2 && weir_options_has(options, &flag_restore_points)) {
        *out_exit = WEIR_EXIT_USAGE;
        return weir_error_set(err, WEIR_INVALID, "--restore-points lists those of all releases; leave out the number");
    }
    json_t *job = NULL, *line = NULL;
    enum weir_rc rc = WEIR_OK;
    if (weir_remote_job_find(gateway, options->operands[1], &job, err) != WEIR_OK ||
        weir_remote_job_get(gateway, weir_json_text(job, "jid"), "/releases", &line, err) != WEIR_OK) {
        rc = err->rc;
    } else if (weir_options_has(options, &flag_restore_points)) {
        rc = print_restore_points(options, line, err);
    } else if (options->noperands > 2) {
        rc = print_text(options, line, err);
    } else if (weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_incref(line));
    } else {
        print_releases(line);
    }
    *out_exit = rc == WEIR_OK ? WEIR_EXIT_OK : *out_exit;
    json_decref(job);
    json_decref(line);
    return rc;
}

const struct weir_command weir_cmd_releases = {
    .name = "releases",
    .operands = "JOB [N]",
    .help = "list a job's releases, or print the script of one",
    .details =
        "Lists the last ten releases of a job, or prints the script of release N.\n"
        "Plain-text secrets in the script are hidden.\n",
    .examples =
        "  weir releases totals\n"
        "  weir releases totals 6 > totals.sql\n",
    .operand = WEIR_OPERAND_JOB,
    .operands_min = 1,
    .operands_max = 2,
    .flags = WEIR_FLAGS(&flag_restore_points),
    .remote = true,
    .run = releases_command,
};
