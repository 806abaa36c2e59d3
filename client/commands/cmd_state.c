/* weir state ls | get | show | diff: what jobs and savepoints hold. */
#include "client/commands.h"
#include "client/commands/line_diff.h"
#include "client/remote_job.h"
#include "client/remote_savepoint.h"
#include "client/render.h"
#include "common/base/mem.h"
#include "common/net/address.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { DIFF_PART_BYTES = 2 << 20 }; /* of both savepoints' files, for each part that `diff` compares in memory */

static const char *origin_text(const char *origin)
{
    if (strcmp(origin, "stopped") == 0) {
        return "the job stopped here, with all its output published";
    }
    return strcmp(origin, "running") == 0 ? "the job continued, so a start from here repeats its later output"
                                          : "the job was interrupted; a start from here first publishes its pending output";
}

static void print_operators(const json_t *savepoint)
{
    static const char *const headings[] = {"OPERATOR", ">PARALLELISM", ">ENTRIES", ">SIZE", "~WHAT", NULL};
    struct weir_table *table = weir_table_create(headings);
    struct weir_buf out = {0};
    char when[WEIR_RENDER_TEXT], size[WEIR_RENDER_TEXT];
    weir_buf_put_fmt(&out, "job %s %s\ncheckpoint %" PRId64 " of %s, %s on disk\n%s\n\n", weir_json_text(savepoint, "jobid"),
                     weir_json_text(savepoint, "name"), weir_json_int(savepoint, "checkpoint"),
                     weir_render_time(weir_json_int(savepoint, "timestamp"), when),
                     weir_render_bytes(weir_json_int(savepoint, "bytes"), size), origin_text(weir_json_text(savepoint, "origin")));
    size_t i;
    json_t *op;
    json_array_foreach (json_object_get(savepoint, "operators"), i, op) {
        weir_table_add(table, weir_json_text(op, "operator"));
        weir_table_add_int(table, weir_json_int(op, "parallelism"));
        weir_table_add_int(table, weir_json_int(op, "entries"));
        weir_table_add(table, weir_render_bytes(weir_json_int(op, "bytes"), size));
        weir_table_add(table, weir_json_text(op, "title"));
    }
    weir_table_render(table, weir_terminal_columns(), &out);
    weir_print(weir_buf_slice(&out));
    weir_buf_fini(&out);
    weir_table_destroy(table);
}

/* One run of a verb. */
struct reading {
    const struct weir_options *options;
    struct weir_gateway *gateway;
    bool as_json;
    json_t *savepoints[2];
    bool fails; /* the key was not found, or the savepoints differ */
};

static enum weir_rc run_ls(struct reading *reading, struct weir_error *err)
{
    enum weir_rc rc = weir_remote_savepoint_measure(reading->gateway, reading->savepoints[0], err);
    if (rc == WEIR_OK && reading->as_json) {
        weir_print_json_take(json_incref(reading->savepoints[0]));
    } else if (rc == WEIR_OK) {
        print_operators(reading->savepoints[0]);
    }
    return rc;
}

/* --- show -------------------------------------------------------------------------------------- */

static int put_json_on_bytes(const char *bytes, size_t len, void *out)
{
    weir_buf_put(out, bytes, len);
    return 0;
}

static void put_json(struct weir_buf *out, const json_t *value)
{
    (void)json_dump_callback(value, put_json_on_bytes, out, JSON_COMPACT | JSON_ENCODE_ANY | JSON_SORT_KEYS);
}

static void put_members(struct weir_buf *out, json_t *object)
{
    for (void *member = json_object_iter(object); member != NULL; member = json_object_iter_next(object, member)) {
        weir_buf_put_fmt(out, " %s=", json_object_iter_key(member));
        put_json(out, json_object_iter_value(member));
    }
}

/* accumulators: id=7 -> total=120 $rows=3 */
static void put_row(const struct reading *reading, json_t *row, struct weir_buf *out)
{
    if (reading->as_json) {
        weir_json_put_line(out, row);
        return;
    }
    weir_buf_put_fmt(out, "%s:", weir_json_text(row, "state"));
    put_members(out, json_object_get(row, "key"));
    weir_buf_put_str(out, " ->");
    put_members(out, json_object_get(row, "value"));
    weir_buf_put_u8(out, '\n');
}

static void print_row(const struct reading *reading, json_t *row)
{
    struct weir_buf out = {0};
    put_row(reading, row, &out);
    weir_print(weir_buf_slice(&out));
    weir_buf_fini(&out);
}

static enum weir_rc run_show_on_row(void *ctx, json_t *row, struct weir_error *err)
{
    (void)err;
    struct reading *reading = ctx;
    print_row(reading, row);
    reading->fails = false;
    return WEIR_OK;
}

static enum weir_rc run_show(struct reading *reading, struct weir_error *err)
{
    const char *uid = reading->options->operands[3], *key = reading->options->operands[4];
    reading->fails = key != NULL;
    if (weir_remote_savepoint_rows(reading->gateway, reading->savepoints[0], uid, key, run_show_on_row, reading, err) != WEIR_OK) {
        return err->rc;
    }
    return !reading->fails ? WEIR_OK
                           : weir_error_set(err, WEIR_NOT_FOUND, "operator %s has no key %s; write the values of a key with "
                                            "commas between them, and no quotes", uid, key);
}

/* --- diff -------------------------------------------------------------------------------------- */

/* The comparison of one operator's state. */
struct comparing {
    struct reading *reading;
    const char *uid;
    uint8_t side;
    struct weir_line_diff *diff;
    struct weir_buf key, identity, text;
};

static enum weir_rc diff_operator_on_row(void *ctx, json_t *row, struct weir_error *err)
{
    struct comparing *comparing = ctx;
    const char *sign = comparing->side == 0 ? "-" : "+";
    weir_buf_clear(&comparing->key);
    weir_buf_clear(&comparing->identity);
    weir_buf_clear(&comparing->text);
    put_json(&comparing->key, json_object_get(row, "key"));
    weir_buf_put_str(&comparing->identity, weir_json_text(row, "state"));
    put_json(&comparing->identity, json_object_get(row, "value"));
    if (comparing->reading->as_json) {
        (void)json_object_set_new(row, "operator", json_string(comparing->uid));
        (void)json_object_set_new(row, "change", json_string(sign));
    } else {
        weir_buf_put_fmt(&comparing->text, "%s %s ", sign, comparing->uid);
    }
    put_row(comparing->reading, row, &comparing->text);
    const struct weir_diff_line line = {.side = comparing->side, .key = weir_buf_slice(&comparing->key),
                                        .identity = weir_buf_slice(&comparing->identity), .text = weir_buf_slice(&comparing->text)};
    return weir_line_diff_add(comparing->diff, &line, err);
}

static void diff_operator_on_difference(void *ctx, const struct weir_diff_line *line)
{
    struct reading *reading = ctx;
    weir_print(line->text);
    reading->fails = true;
}

static struct weir_line_diff *create_diff(json_t *const savepoints[2])
{
    int64_t parts = 1 + (weir_json_int(savepoints[0], "bytes") + weir_json_int(savepoints[1], "bytes")) / DIFF_PART_BYTES;
    const char *folder = getenv("TMPDIR");
    return weir_line_diff_create(parts < WEIR_LINE_DIFF_PARTS_MAX ? (uint32_t)parts : WEIR_LINE_DIFF_PARTS_MAX,
                                 folder != NULL && folder[0] != '\0' ? folder : "/tmp");
}

static enum weir_rc diff_operator(struct reading *reading, const char *uid, struct weir_error *err)
{
    struct comparing comparing = {.reading = reading, .uid = uid, .diff = create_diff(reading->savepoints)};
    enum weir_rc rc = WEIR_OK;
    for (; rc == WEIR_OK && comparing.side < 2; comparing.side++) {
        const json_t *savepoint = reading->savepoints[comparing.side];
        if (weir_remote_savepoint_operator(savepoint, uid) != NULL) {
            rc = weir_remote_savepoint_rows(reading->gateway, savepoint, uid, NULL, diff_operator_on_row, &comparing, err);
        }
    }
    if (rc == WEIR_OK) {
        rc = weir_line_diff_finish(comparing.diff, diff_operator_on_difference, reading, err);
    }
    weir_line_diff_destroy(comparing.diff);
    weir_buf_fini(&comparing.key);
    weir_buf_fini(&comparing.identity);
    weir_buf_fini(&comparing.text);
    return rc;
}

static enum weir_rc run_diff(struct reading *reading, struct weir_error *err)
{
    const char *only = reading->options->operands[4];
    bool found = only == NULL;
    if (weir_remote_savepoint_get(reading->gateway, reading->options->operands[3], &reading->savepoints[1], err) != WEIR_OK) {
        return err->rc;
    }
    for (int side = 0; side < 2; side++) {
        size_t i;
        json_t *op;
        json_array_foreach (json_object_get(reading->savepoints[side], "operators"), i, op) {
            const char *uid = weir_json_text(op, "operator");
            bool is_done = side == 1 && weir_remote_savepoint_operator(reading->savepoints[0], uid) != NULL;
            bool is_wanted = !is_done && (only == NULL || strcmp(only, uid) == 0);
            found = found || is_wanted;
            if (is_wanted && diff_operator(reading, uid, err) != WEIR_OK) {
                return err->rc;
            }
        }
    }
    return found ? WEIR_OK : weir_error_set(err, WEIR_NOT_FOUND, "neither savepoint has an operator \"%s\"", only);
}

/* --- jobs -------------------------------------------------------------------------------------- */

static void print_job_operators(const json_t *job)
{
    static const char *const headings[] = {"OPERATOR", ">PARALLELISM", "KEY", "~WHAT", NULL};
    struct weir_table *table = weir_table_create(headings);
    struct weir_buf out = {0}, key = {0};
    weir_buf_put_fmt(&out, "job %s %s\n\n", weir_json_text(job, "jobid"), weir_json_text(job, "name"));
    size_t i, k;
    json_t *op, *column;
    json_array_foreach (json_object_get(job, "operators"), i, op) {
        weir_buf_clear(&key);
        json_array_foreach (json_object_get(op, "key"), k, column) {
            weir_buf_put_fmt(&key, "%s%s %s", k == 0 ? "" : ", ", weir_json_text(column, "name"), weir_json_text(column, "type"));
        }
        weir_buf_put_str(&key, key.len == 0 ? "-" : "");
        weir_buf_put_u8(&key, 0);
        weir_table_add(table, weir_json_text(op, "operator"));
        weir_table_add_int(table, weir_json_int(op, "parallelism"));
        weir_table_add(table, (const char *)key.data);
        weir_table_add(table, weir_json_text(op, "title"));
    }
    if (json_array_size(json_object_get(job, "operators")) == 0) {
        weir_buf_put_str(&out, "no operator of this job has keyed state\n");
    } else {
        weir_table_render(table, weir_terminal_columns(), &out);
    }
    weir_print(weir_buf_slice(&out));
    weir_buf_fini(&key);
    weir_buf_fini(&out);
    weir_table_destroy(table);
}

/* Gets the job's list of operators, or with a uid the rows of the key, which may be NULL. */
static enum weir_rc ask_job(const struct reading *reading, const char *uid, const char *key, json_t **out_answer, struct weir_error *err)
{
    json_t *job = NULL;
    if (weir_remote_job_find(reading->gateway, reading->options->operands[2], &job, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_buf url = {0};
    weir_buf_put_fmt(&url, "/jobs/%s/state", weir_json_text(job, "jid"));
    if (uid != NULL) {
        weir_buf_put_u8(&url, '/');
        weir_url_put_encoded(&url, uid, "");
    }
    if (key != NULL) {
        weir_buf_put_str(&url, "?key=");
        weir_url_put_encoded(&url, key, "");
    }
    weir_buf_put_u8(&url, 0);
    const struct weir_gateway_request request = {.method = "GET", .path = (const char *)url.data, .slow = uid != NULL};
    enum weir_rc rc = weir_gateway_call_json(reading->gateway, &request, out_answer, err);
    weir_buf_fini(&url);
    json_decref(job);
    return rc;
}

static enum weir_rc run_job_ls(struct reading *reading, struct weir_error *err)
{
    json_t *answer = NULL;
    enum weir_rc rc = ask_job(reading, NULL, NULL, &answer, err);
    if (rc == WEIR_OK && reading->as_json) {
        weir_print_json_take(json_incref(answer));
    } else if (rc == WEIR_OK) {
        print_job_operators(answer);
    }
    json_decref(answer);
    return rc;
}

/* Only the rows go to standard output, so that it can be compared with that of `show`. */
static enum weir_rc run_get(struct reading *reading, struct weir_error *err)
{
    const char *uid = reading->options->operands[3], *key = reading->options->operands[4];
    json_t *answer = NULL, *row;
    if (ask_job(reading, uid, key, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    const json_t *rows = json_object_get(answer, "rows");
    int64_t checkpoint = weir_json_int(answer, "checkpoint");
    char when[WEIR_RENDER_TEXT];
    size_t i;
    (void)weir_render_time(weir_json_int(answer, "timestamp"), when);
    char *origin = checkpoint > 0 ? weir_strfmt("checkpoint %" PRId64 " of %s", checkpoint, when)
                                  : weir_strfmt("the savepoint from which the job started at %s", when);
    enum weir_rc rc = WEIR_OK;
    reading->fails = json_array_size(rows) == 0;
    if (reading->as_json) {
        weir_print_json_take(json_incref(answer));
    } else if (reading->fails) {
        rc = weir_error_set(err, WEIR_NOT_FOUND, "operator %s has no entry%s%s in %s", uid,
                            key == NULL ? "" : " for the key ", key == NULL ? "" : key, origin);
    } else {
        (void)fprintf(stderr, "%s\n", origin);
        json_array_foreach (rows, i, row) {
            print_row(reading, row);
        }
        if (json_is_true(json_object_get(answer, "truncated"))) {
            (void)fprintf(stderr, "these are only the key's first %zu entries; `weir state show` prints all from a savepoint\n",
                          json_array_size(rows));
        }
    }
    weir_free(origin);
    json_decref(answer);
    return rc;
}

/* A job wins over a folder of the same name. What looks like no path is meant as a job. */
static bool names_job(struct weir_gateway *gateway, const char *operand)
{
    if (strchr(operand, '/') == NULL && access(operand, F_OK) != 0) {
        return true;
    }
    json_t *job = NULL;
    struct weir_error err;
    bool found = weir_remote_job_find(gateway, operand, &job, &err) == WEIR_OK;
    json_decref(job);
    return found;
}

static enum weir_rc state_command(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                  struct weir_error *err)
{
    const char *verb = options->operands[1];
    bool has_more = options->noperands > 3;
    enum weir_rc (*run)(struct reading *, struct weir_error *) = strcmp(verb, "ls") == 0 && !has_more    ? run_ls
                                                                 : strcmp(verb, "get") == 0 && has_more  ? run_get
                                                                 : strcmp(verb, "show") == 0 && has_more ? run_show
                                                                 : strcmp(verb, "diff") == 0 && has_more ? run_diff
                                                                                                         : NULL;
    if (run == NULL) {
        *out_exit = WEIR_EXIT_USAGE;
        return weir_error_set(err, WEIR_INVALID, "`weir state`: expected `ls JOB`, `get JOB OPERATOR KEY`, `ls DIR`, "
                              "`show DIR OPERATOR [KEY]` or `diff DIR DIR [OPERATOR]`");
    }
    run = run == run_ls && names_job(gateway, options->operands[2]) ? run_job_ls : run;
    bool is_of_job = run == run_job_ls || run == run_get;
    struct reading reading = {.options = options, .gateway = gateway, .as_json = weir_options_has(options, &weir_flag_json)};
    enum weir_rc rc = is_of_job ? WEIR_OK : weir_remote_savepoint_get(gateway, options->operands[2], &reading.savepoints[0], err);
    if (rc == WEIR_OK) {
        rc = run(&reading, err);
    }
    if (rc == WEIR_OK) {
        *out_exit = reading.fails ? WEIR_EXIT_FAILED : WEIR_EXIT_OK;
    }
    json_decref(reading.savepoints[0]);
    json_decref(reading.savepoints[1]);
    return rc;
}

const struct weir_command weir_cmd_state = {
    .name = "state",
    .operands = "ls|get|show|diff ...",
    .help = "read the state of jobs and savepoints",
    .details =
        "`ls JOB` and `ls DIR` list the stateful operators. `get JOB OPERATOR KEY`\n"
        "prints the entries of one key, as of the job's last completed checkpoint. KEY\n"
        "is a comma-separated list of the key's values. `show DIR OPERATOR [KEY]` prints\n"
        "entries of a savepoint. `diff DIR DIR [OPERATOR]` prints the entries that are\n"
        "in only one savepoint, and exits with 1 if there are any. With --json, `show`\n"
        "and `diff` print one object per line.\n",
    .examples =
        "  weir state ls orders\n"
        "  weir state get orders agg-5e11c0de 42\n"
        "  weir state show $SAVEPOINT agg-5e11c0de 42\n"
        "  weir state diff $MONDAY $TUESDAY\n",
    .operand = WEIR_OPERAND_DIR,
    .operands_min = 2,
    .operands_max = 4,
    .verbs = "ls get show diff",
    .remote = true,
    .run = state_command,
};
