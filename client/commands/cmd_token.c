/*
 * weir token add|team|list|remove: the file rest.tokens.file on this machine. Asks no daemon.
 */
#include "client/commands.h"
#include "client/render.h"
#include "common/base/arena.h"
#include "common/base/config.h"
#include "common/base/mem.h"
#include "common/net/token_file.h"

#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

static const struct weir_flag flag_role = {NULL, "--role", "ROLE", .help = "viewer, reader or operator", .once = true};
static const struct weir_flag flag_team = {NULL, "--team", "TEAM", .help = "limit the operator to this team's jobs", .once = true};
static const struct weir_flag flag_slots = {NULL, "--slots", "N", .help = "the team's quota of slots", .number_max = WEIR_TEAM_SLOTS_MAX};
static const struct weir_flag flag_jobs = {NULL, "--jobs", "PATTERNS", .help = "names of its jobs (default: TEAM-*)", .once = true};

/* The file while it is changed. Its directory is locked, so two commands do not undo each other. */
struct store {
    char *path;
    int dir_fd;
    struct weir_buf text;
    struct weir_token_file file;
};

static enum weir_rc find_path(const struct weir_options *options, char **out_path, struct weir_error *err)
{
    struct weir_config *config = weir_config_create();
    enum weir_rc rc = weir_config_load_default(config, weir_options_text(options, &weir_flag_config), getenv("WEIR_CONF_DIR"), err);
    for (uint32_t i = 0; i < weir_options_count(options, &weir_flag_define) && rc == WEIR_OK; i++) {
        rc = weir_config_set_pair(config, weir_options_text_at(options, &weir_flag_define, i), err);
    }
    const char *path = weir_config_string(config, WEIR_CFG_REST_TOKENS_FILE);
    if (rc == WEIR_OK && path[0] == '\0') {
        rc = weir_error_set(err, WEIR_INVALID, "rest.tokens.file is not set: set it in weir.yaml, or give -D rest.tokens.file=/PATH");
    }
    char *real = realpath(path, NULL); /* a link is to stay one */
    *out_path = weir_strdup(real != NULL ? real : path);
    weir_free(real);
    weir_config_destroy(config);
    return rc;
}

static enum weir_rc store_open(struct store *store, const struct weir_options *options, bool may_be_missing, struct weir_error *err)
{
    if (find_path(options, &store->path, err) != WEIR_OK) {
        return err->rc;
    }
    char *dir = weir_strndup(store->path, (size_t)(strrchr(store->path, '/') - store->path) + 1);
    store->dir_fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    bool locked = store->dir_fd >= 0 && flock(store->dir_fd, LOCK_EX) == 0;
    int errnum = errno;
    weir_free(dir);
    if (!locked) {
        return weir_error_errno(err, WEIR_IO, errnum, "cannot use the directory of %s", store->path);
    }
    unsigned mode;
    enum weir_rc rc = weir_token_file_read(store->path, &store->text, &mode, err);
    if (rc != WEIR_OK && !(rc == WEIR_NOT_FOUND && may_be_missing)) {
        return rc;
    }
    weir_token_file_parse(weir_buf_slice(&store->text), &store->file);
    if (store->file.damaged > 0) {
        char *text = weir_strfmt("%s, %s (ignored lines: %u)", store->path, store->file.problem.text, store->file.damaged);
        weir_print_warning(text);
        weir_free(text);
    }
    return WEIR_OK;
}

static void store_close(struct store *store)
{
    if (store->dir_fd >= 0) {
        (void)close(store->dir_fd);
    }
    weir_token_file_fini(&store->file);
    weir_buf_fini(&store->text);
    weir_free(store->path);
}

/* The new file gets the owner and permissions of the old, or else the daemons might lose it. */
static bool fill(int fd, const char *old_path, struct weir_slice text)
{
    struct stat old;
    if (stat(old_path, &old) == 0 && (fchown(fd, old.st_uid, old.st_gid) != 0 || fchmod(fd, old.st_mode & 0777) != 0)) {
        return false;
    }
    for (size_t done = 0; done < text.len;) {
        ssize_t written = write(fd, text.data + done, text.len - done);
        if (written <= 0) {
            return false;
        }
        done += (size_t)written;
    }
    return fsync(fd) == 0;
}

/* A daemon that looks meanwhile sees the old file or the new one. */
static enum weir_rc store_write(const struct store *store, struct weir_slice text, struct weir_error *err)
{
    char *new_path = weir_strfmt("%s.new", store->path);
    (void)unlink(new_path);
    int fd = open(new_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    enum weir_rc rc = WEIR_OK;
    if (fd < 0 || !fill(fd, store->path, text) || rename(new_path, store->path) != 0 || fsync(store->dir_fd) != 0) {
        rc = weir_error_errno(err, WEIR_IO, errno, "cannot write %s", store->path);
        (void)unlink(new_path);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    weir_free(new_path);
    return rc;
}

static void end_last_line(struct weir_buf *text)
{
    if (text->len > 0 && text->data[text->len - 1] != '\n') {
        weir_buf_put_u8(text, '\n');
    }
}

/* A team that exists keeps its place, since the first team that matches a job's name owns the job. */
static enum weir_rc set_team(const struct store *store, const struct weir_options *options, struct weir_error *err)
{
    const char *name = options->operands[2], *jobs = weir_options_text(options, &flag_jobs);
    const struct weir_team *before = weir_token_file_find_team(&store->file, name);
    uint32_t slots = weir_options_number(options, &flag_slots);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf text = {0};
    if (jobs == NULL) {
        jobs = before != NULL ? before->jobs : weir_arena_fmt(arena, "%s-*", name);
    }
    const char *key = weir_arena_fmt(arena, WEIR_TEAM_PREFIX "%s", name), *line = weir_arena_fmt(arena, "%s %u %s\n", key, slots, jobs);
    if (weir_token_file_put_replacing(weir_buf_slice(&store->text), key, line, &text) == 0) {
        end_last_line(&text);
        weir_buf_put_str(&text, line);
    }
    bool is_full = text.len > WEIR_TOKEN_FILE_BYTES_MAX || (before == NULL && store->file.nteams == WEIR_TOKEN_NAMES_MAX);
    enum weir_rc rc = is_full ? weir_error_set(err, WEIR_LIMIT, "%s is full; remove unused names and teams", store->path)
                              : store_write(store, weir_buf_slice(&text), err);
    if (rc == WEIR_OK && weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_pack("{s:s, s:i, s:o}", "name", name, "slots", (int)slots, "jobs", weir_json_string_of(weir_slice_str(jobs))));
    } else if (rc == WEIR_OK) {
        weir_printf(stdout, "team %s has the jobs %s and a slot quota of %u; every JobManager needs the new %s\n", name, jobs, slots, store->path);
    }
    weir_buf_fini(&text);
    weir_arena_destroy(arena);
    return rc;
}

static enum weir_rc add(struct store *store, const struct weir_options *options, struct weir_error *err)
{
    const char *role = weir_options_text(options, &flag_role), *team = weir_options_text(options, &flag_team);
    const char *name = options->operands[2];
    char token[WEIR_TOKEN_TEXT_BYTES];
    if (weir_token_file_find_name(&store->file, name) != NULL) {
        return weir_error_set(err, WEIR_EXISTS, "%s has the name %s already: `weir token remove %s` first, or take another", store->path, name, name);
    }
    if (team != NULL && weir_token_file_find_team(&store->file, team) == NULL) {
        return weir_error_set(err, WEIR_NOT_FOUND, "%s has no team %s; define it with `weir token team %s --slots N`", store->path, team, team);
    }
    char rights[sizeof("operator:") + WEIR_TOKEN_NAME_MAX];
    (void)snprintf(rights, sizeof(rights), "%s%s%s", role, team != NULL ? ":" : "", team != NULL ? team : "");
    end_last_line(&store->text);
    if (weir_token_make(name, rights, token, &store->text, err) != WEIR_OK) {
        return err->rc;
    }
    if (store->file.count == WEIR_TOKEN_NAMES_MAX || store->text.len > WEIR_TOKEN_FILE_BYTES_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "%s is full: it has at most %d names and %d bytes", store->path, WEIR_TOKEN_NAMES_MAX,
                              WEIR_TOKEN_FILE_BYTES_MAX);
    }
    if (store_write(store, weir_buf_slice(&store->text), err) != WEIR_OK) {
        return err->rc;
    }
    if (weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_pack("{s:s, s:s, s:s}", "name", name, "role", role, "token", token));
        return WEIR_OK;
    }
    weir_printf(stdout, "%s\n", token);
    (void)fflush(stdout);
    weir_printf(stderr, "This token of %s (%s) is shown only now; save it in ~/.config/weir/token.\nEvery JobManager needs the new %s.\n", name,
                role, store->path);
    return WEIR_OK;
}

static enum weir_rc remove_name(const struct store *store, const struct weir_options *options, struct weir_error *err)
{
    const char *name = options->operands[2];
    struct weir_buf rest = {0};
    enum weir_rc rc = weir_token_file_put_replacing(weir_buf_slice(&store->text), name, "", &rest) > 0
                          ? store_write(store, weir_buf_slice(&rest), err)
                          : weir_error_set(err, WEIR_NOT_FOUND, "%s has no name %s; `weir token list` shows them", store->path, name);
    weir_buf_fini(&rest);
    if (rc == WEIR_OK && weir_options_has(options, &weir_flag_json)) {
        weir_print_json_take(json_pack("{s:o}", "removed", weir_json_string_of(weir_slice_str(name))));
    } else if (rc == WEIR_OK) {
        weir_printf(stdout, "removed %s from %s, which every JobManager needs\n", name, store->path);
    }
    return rc;
}

static void list(const struct store *store, bool as_json)
{
    static const char *const headings[] = {"NAME", "ROLE", "SIGNS IN BY", NULL};
    struct weir_table *table = weir_table_create(headings);
    json_t *names = json_array();
    for (uint32_t i = 0; i < store->file.count; i++) {
        const struct weir_token_entry *entry = &store->file.entries[i];
        const char *role = entry->is_operator ? "operator" : entry->is_reader ? "reader" : "viewer";
        weir_table_add(table, entry->name);
        char *rights = weir_strfmt("%s%s%s", role, entry->team[0] != '\0' ? ":" : "", entry->team);
        weir_table_add(table, rights);
        weir_free(rights);
        weir_table_add(table, entry->has_token ? "token" : "proxy");
        (void)json_array_append_new(names, json_pack("{s:s, s:s, s:b, s:s*}", "name", entry->name, "role", role, "token", entry->has_token,
                                                     "team", entry->team[0] != '\0' ? entry->team : NULL));
    }
    struct weir_buf out = {0};
    json_t *teams = store->file.nteams > 0 ? json_array() : NULL;
    weir_table_render(table, weir_terminal_columns(), &out);
    for (uint32_t i = 0; i < store->file.nteams; i++) {
        const struct weir_team *team = &store->file.teams[i];
        weir_buf_put_fmt(&out, "%steam %s has the jobs %s and a slot quota of %u\n", i == 0 ? "\n" : "", team->name, team->jobs, team->slots);
        (void)json_array_append_new(teams, json_pack("{s:s, s:i, s:o}", "name", team->name, "slots", (int)team->slots, "jobs",
                                                     weir_json_string_of(weir_slice_str(team->jobs))));
    }
    if (as_json) {
        weir_print_json_take(json_pack("{s:O, s:O*}", "tokens", names, "teams", teams));
    } else {
        weir_print(weir_buf_slice(&out));
    }
    weir_buf_fini(&out);
    json_decref(teams);
    json_decref(names);
    weir_table_destroy(table);
}

static enum weir_rc check_team_usage(const struct weir_options *options, struct weir_error *err)
{
    const char *jobs = weir_options_text(options, &flag_jobs);
    if (strcmp(options->operands[1], "team") != 0 || options->noperands != 3 || !weir_token_name_ok(weir_slice_str(options->operands[2])) ||
        !weir_options_has(options, &flag_slots) || weir_options_has(options, &flag_role)) {
        return weir_error_set(err, WEIR_INVALID, "expected `weir token team NAME --slots N [--jobs PATTERNS]`, with a name of at most %d letters, "
                              "digits and . _ - @ +", WEIR_TOKEN_NAME_MAX);
    }
    if (jobs != NULL && (jobs[0] == '\0' || jobs[0] == '#' || strpbrk(jobs, " \t\r\n") != NULL || strlen(jobs) > WEIR_TEAM_JOBS_BYTES_MAX)) {
        return weir_error_set(err, WEIR_INVALID, "--jobs needs patterns such as 'ads-*,clicks', of at most %d bytes; write ? for a space or #",
                              WEIR_TEAM_JOBS_BYTES_MAX);
    }
    return WEIR_OK;
}

static enum weir_rc check_usage(const struct weir_options *options, struct weir_error *err)
{
    const char *role = weir_options_text(options, &flag_role);
    const char *verb = options->operands[1];
    bool adds = strcmp(verb, "add") == 0, lists = strcmp(verb, "list") == 0;
    if (weir_options_has(options, &flag_team) && (role == NULL || strcmp(role, "operator") != 0)) {
        return weir_error_set(err, WEIR_INVALID, "--team is only for `weir token add NAME --role operator`; a viewer sees all jobs");
    }
    if (strcmp(verb, "team") == 0 || weir_options_has(options, &flag_slots) || weir_options_has(options, &flag_jobs)) {
        return check_team_usage(options, err);
    }
    if ((!adds && !lists && strcmp(verb, "remove") != 0) || options->noperands != (lists ? 2 : 3) || (role != NULL) != adds) {
        return weir_error_set(err, WEIR_INVALID, "expected `weir token add NAME --role viewer|reader|operator`, `weir token list` or `weir token remove NAME`");
    }
    if (adds && strcmp(role, "viewer") != 0 && strcmp(role, "reader") != 0 && strcmp(role, "operator") != 0) {
        return weir_error_set(err, WEIR_INVALID, "there is no role \"%s\": expected viewer, reader or operator", role);
    }
    if (adds && !weir_token_name_ok(weir_slice_str(options->operands[2]))) {
        return weir_error_set(err, WEIR_INVALID, "\"%s\" is not a valid token name: expected at most %d letters, digits and . _ - @ +",
                              options->operands[2], WEIR_TOKEN_NAME_MAX);
    }
    return WEIR_OK;
}

static enum weir_rc token_command(const struct weir_options *options, struct weir_gateway *gateway, enum weir_exit *out_exit,
                                  struct weir_error *err)
{
    (void)gateway;
    if (check_usage(options, err) != WEIR_OK) {
        *out_exit = WEIR_EXIT_USAGE;
        return err->rc;
    }
    const char *verb = options->operands[1];
    struct store store = {.dir_fd = -1};
    enum weir_rc rc = store_open(&store, options, strcmp(verb, "add") == 0 || strcmp(verb, "team") == 0, err);
    if (rc == WEIR_OK && strcmp(verb, "list") == 0) {
        list(&store, weir_options_has(options, &weir_flag_json));
    } else if (rc == WEIR_OK && strcmp(verb, "team") == 0) {
        rc = set_team(&store, options, err);
    } else if (rc == WEIR_OK) {
        rc = strcmp(verb, "add") == 0 ? add(&store, options, err) : remove_name(&store, options, err);
    }
    store_close(&store);
    *out_exit = rc == WEIR_OK ? WEIR_EXIT_OK : WEIR_EXIT_FAILED;
    return rc;
}

const struct weir_command weir_cmd_token = {
    .name = "token",
    .operands = "add NAME --role ROLE | team NAME | list | remove NAME",
    .help = "create and remove the tokens of the HTTP API",
    .details =
        "Edits rest.tokens.file on this machine. JobManagers that read the file apply\n"
        "the change within two seconds. `add` prints the new token once. A viewer has\n"
        "read-only access, a reader can only query materialized views, and an operator\n"
        "has full access. `weir` sends the token from the file $WEIR_TOKEN_FILE, by\n"
        "default ~/.config/weir/token.\n"
        "\n"
        "`team` defines or changes a team. Its members can change only its jobs, which\n"
        "share a quota of slots. `remove team:NAME` removes it.\n",
    .examples =
        "  weir token add anna --role operator > ~/.config/weir/token\n"
        "  weir token team ads --slots 8 --jobs 'ads-*,clicks'\n"
        "  weir token add carl --role operator --team ads\n"
        "  weir token list -D rest.tokens.file=/etc/weir/tokens\n"
        "  weir token remove anna\n",
    .verbs = "add team list remove",
    .operands_min = 1,
    .operands_max = 2,
    .flags = WEIR_FLAGS(&weir_flag_config, &weir_flag_define, &flag_role, &flag_team, &flag_slots, &flag_jobs),
    .run = token_command,
};
