#include "jobmanager/dashboard/dashboard_def.h"

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/config.h"
#include "common/data/number.h"

#include <math.h>
#include <stdlib.h>
#include <strings.h>

enum { REFRESH_MS_MIN = 1000, REFRESH_MS_DEFAULT = 5000, REFRESH_MS_MAX = 3600 * 1000 };
enum { WIDTH_MIN = 2, WIDTH_OF_FIGURE = 3, WIDTH_DEFAULT = 6, WIDTH_MAX = 12 };

/* Functions that take a reader return false after they have set its error. */
struct reader {
    const char *file;
    struct weir_arena *arena;
    struct weir_error *err;
};

#define REFUSE(reader, node, ...) ((void)weir_yaml_error((reader)->err, (reader)->file, (node), __VA_ARGS__), false)

static const char *text_of(const struct weir_yaml *scalar)
{
    weir_assert(scalar != NULL);
    weir_assert(scalar->kind == WEIR_YAML_SCALAR);
    return (const char *)scalar->text.data;
}

/* `words` ends with NULL. */
static bool check_word(const struct reader *reader, const struct weir_yaml *node, const char *noun, const char *const *words)
{
    size_t count = 0;
    for (; words[count] != NULL; count++) {
        if (weir_slice_eq_str(node->text, words[count])) {
            return true;
        }
    }
    const char *near = weir_nearest_name(node->text, words, count);
    if (near != NULL) {
        return REFUSE(reader, node, "unknown %s `%.64s`; did you mean `%s`?", noun, text_of(node), near);
    }
    struct weir_buf list = {0};
    for (size_t i = 0; i < count; i++) {
        weir_buf_put_fmt(&list, "%s%s", i == 0 ? "" : i + 1 == count ? " or " : ", ", words[i]);
    }
    (void)REFUSE(reader, node, "unknown %s `%.64s`; expected %.*s", noun, text_of(node), WEIR_SLICE_ARG(weir_buf_slice(&list)));
    weir_buf_fini(&list);
    return false;
}

static bool check_text(const struct reader *reader, const struct weir_yaml *node, const char *key)
{
    if (node->kind != WEIR_YAML_SCALAR || weir_yaml_is_null(node) || node->text.len == 0 ||
        strlen(text_of(node)) != node->text.len) {
        return REFUSE(reader, node, "`%s` needs a text", key);
    }
    if (node->text.len > WEIR_DASHBOARD_LABEL_BYTES_MAX && strcmp(key, "sql") != 0) {
        return REFUSE(reader, node, "`%s` may have at most %d bytes", key, WEIR_DASHBOARD_LABEL_BYTES_MAX);
    }
    return true;
}

/* Checks that the map has only these keys and the first `nrequired` of them, and that its values
 * are texts wherever no list may stand. */
static bool check_map(const struct reader *reader, const struct weir_yaml *map, const char *noun, const char *const *keys,
                      size_t nrequired)
{
    for (size_t i = 0; map->kind == WEIR_YAML_MAP && i < map->count; i++) {
        const char *key = text_of(map->keys[i]);
        bool may_be_list = strcmp(key, "panels") == 0 || strcmp(key, "job") == 0;
        if (!check_word(reader, map->keys[i], "key", keys) || (!may_be_list && !check_text(reader, map->items[i], key))) {
            return false;
        }
    }
    for (size_t i = 0; i < nrequired; i++) {
        if (weir_yaml_get(map, keys[i]) == NULL) {
            return REFUSE(reader, map, "%s needs the key `%s`", noun, keys[i]);
        }
    }
    return true;
}

static const char *text_or(const struct weir_yaml *map, const char *key, const char *fallback)
{
    const struct weir_yaml *node = weir_yaml_get(map, key);
    return node != NULL ? text_of(node) : fallback;
}

/* --- red --- */

static const char *trimmed(struct weir_arena *arena, const char *text, size_t len)
{
    for (; len > 0 && strchr(" \t\n", text[0]) != NULL; len--) {
        text++;
    }
    while (len > 0 && strchr(" \t\n", text[len - 1]) != NULL) {
        len--;
    }
    return weir_arena_strndup(arena, text, len);
}

/* What stands between two of the same quotes; NULL if the text is anything else. */
static const char *unquoted(struct weir_arena *arena, const char *text, const char *quotes)
{
    size_t len = strlen(text);
    bool is_quoted = len >= 2 && strchr(quotes, text[0]) != NULL && strchr(text + 1, text[0]) == text + len - 1;
    return is_quoted ? weir_arena_strndup(arena, text + 1, len - 2) : NULL;
}

static bool parse_constant(struct weir_arena *arena, const char *text, struct weir_red_rule *rule)
{
    rule->text = unquoted(arena, text, "'");
    rule->number = strcasecmp(text, "true") == 0 ? 1 : 0;
    return rule->text != NULL || strcasecmp(text, "true") == 0 || strcasecmp(text, "false") == 0 ||
           (weir_f64_read(weir_slice_str(text), &rule->number) == WEIR_OK && isfinite(rule->number));
}

static bool parse_comparison(struct weir_arena *arena, const char *text, struct weir_red_rule *rule)
{
    static const char *const ops[] = {"<=", ">=", "<>", "!=", "<", ">", "="};
    size_t op_at = strcspn(text, "<>=!");
    const char *left = trimmed(arena, text, op_at);
    bool is_bare_name = left[0] != '\0' && strpbrk(left, " \t\n()+-*/'\"`") == NULL;
    rule->column = is_bare_name ? left : unquoted(arena, left, "\"`");
    for (size_t i = 0; rule->column != NULL && i < sizeof(ops) / sizeof(ops[0]); i++) {
        if (strncmp(text + op_at, ops[i], strlen(ops[i])) == 0) {
            const char *right = text + op_at + strlen(ops[i]);
            rule->op = ops[i][0] == '!' ? "<>" : ops[i];
            return parse_constant(arena, trimmed(arena, right, strlen(right)), rule);
        }
    }
    return false;
}

static bool read_red(const struct reader *reader, const struct weir_yaml *node, struct weir_red_rule *rule)
{
    if (node == NULL || strcasecmp(text_of(node), "false") == 0) {
        return true;
    }
    if (strcasecmp(text_of(node), "true") == 0) {
        rule->op = "all";
        return true;
    }
    return parse_comparison(reader->arena, text_of(node), rule) ||
           REFUSE(reader, node, "`red` is true, or compares one column with a constant, as in `fault > 0.5` or "
                                "`state = 'down'`; let `sql` compute anything else as a column");
}

/* --- panels --- */

static bool read_width(const struct reader *reader, const struct weir_yaml *node, struct weir_panel_def *panel)
{
    if (node == NULL) {
        panel->width = strcmp(panel->draw, "figure") == 0 ? WIDTH_OF_FIGURE : WIDTH_DEFAULT;
        return true;
    }
    char *end;
    long width = strtol(text_of(node), &end, 10);
    if (*end != '\0' || width < WIDTH_MIN || width > WIDTH_MAX) {
        return REFUSE(reader, node, "`width` counts twelfths of the page; expected %d to %d", WIDTH_MIN, WIDTH_MAX);
    }
    panel->width = (uint32_t)width;
    return true;
}

static bool read_panel(const struct reader *reader, const struct weir_yaml *map, const struct weir_yaml *default_table,
                       struct weir_panel_def *panel)
{
    static const char *const keys[] = {"title", "draw", "sql", "table", "red", "unit", "width", NULL};
    static const char *const drawings[] = {"figure", "lines", "bars", "table", "grid", "map", NULL};
    if (!check_map(reader, map, "a panel", keys, 3) ||
        !check_word(reader, weir_yaml_get(map, "draw"), "drawing", drawings)) {
        return false;
    }
    const struct weir_yaml *table = weir_yaml_get(map, "table");
    *panel = (struct weir_panel_def){.title = text_of(weir_yaml_get(map, "title")),
                                     .draw = text_of(weir_yaml_get(map, "draw")),
                                     .unit = text_or(map, "unit", ""),
                                     .table = table != NULL ? table : default_table,
                                     .sql = weir_yaml_get(map, "sql")};
    return read_width(reader, weir_yaml_get(map, "width"), panel) && read_red(reader, weir_yaml_get(map, "red"), &panel->red);
}

static bool read_panels(const struct reader *reader, const struct weir_yaml *root, struct weir_dashboard_def *def)
{
    const struct weir_yaml *list = weir_yaml_get(root, "panels");
    if (list->kind != WEIR_YAML_SEQUENCE || list->count == 0 || list->count > WEIR_DASHBOARD_PANELS_MAX) {
        return REFUSE(reader, list, "`panels` needs a list of 1 to %d panels", WEIR_DASHBOARD_PANELS_MAX);
    }
    for (size_t i = 0; i < list->count; i++) {
        if (!read_panel(reader, list->items[i], weir_yaml_get(root, "table"), &def->panels[def->npanels++])) {
            return false;
        }
    }
    return true;
}

/* --- the dashboard --- */

static bool read_name(const struct reader *reader, const struct weir_yaml *node, struct weir_dashboard_def *def)
{
    def->name = text_of(node);
    size_t valid_bytes = strspn(def->name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_");
    if (valid_bytes != node->text.len || valid_bytes > WEIR_DASHBOARD_NAME_BYTES_MAX || def->name[0] == '-') {
        return REFUSE(reader, node, "a dashboard's name has up to %d letters, digits, `_` and inner `-`, since it is part of "
                                    "an address; `title` may be any text", WEIR_DASHBOARD_NAME_BYTES_MAX);
    }
    return true;
}

static bool read_refresh(const struct reader *reader, const struct weir_yaml *node, struct weir_dashboard_def *def)
{
    def->refresh_ms = REFRESH_MS_DEFAULT;
    if (node != NULL && (weir_config_parse_duration(node->text, &def->refresh_ms, reader->err) != WEIR_OK ||
                         def->refresh_ms < REFRESH_MS_MIN || def->refresh_ms > REFRESH_MS_MAX)) {
        return REFUSE(reader, node, "`refresh` needs a duration from `1 s` to `1 h`, with its unit");
    }
    return true;
}

static bool read_jobs(const struct reader *reader, const struct weir_yaml *node, struct weir_dashboard_def *def)
{
    if (node == NULL) {
        def->jobs[def->njobs++] = def->name;
        def->job_is_implied = true;
        return true;
    }
    bool is_list = node->kind == WEIR_YAML_SEQUENCE;
    if (is_list && node->count > WEIR_DASHBOARD_JOBS_MAX) {
        return REFUSE(reader, node, "`job` may name at most %d jobs", WEIR_DASHBOARD_JOBS_MAX);
    }
    for (size_t i = 0; i < (is_list ? node->count : 1); i++) {
        const struct weir_yaml *name = is_list ? node->items[i] : node;
        if (!check_text(reader, name, "job")) {
            return false;
        }
        def->jobs[def->njobs++] = text_of(name);
    }
    return true;
}

enum weir_rc weir_dashboard_def_parse(struct weir_slice text, const char *file, struct weir_arena *arena,
                                      const struct weir_dashboard_def **out_def, struct weir_error *err)
{
    static const char *const keys[] = {"dashboard", "panels", "title", "description", "refresh", "job", "table", NULL};
    if (text.len > WEIR_DASHBOARD_BYTES_MAX) {
        return weir_error_set(err, WEIR_LIMIT, "%s: a dashboard's file may have at most %d KiB", file,
                              WEIR_DASHBOARD_BYTES_MAX >> 10);
    }
    if (text.len > 0 && memchr(text.data, '\0', text.len) != NULL) {
        return weir_error_set(err, WEIR_INVALID, "%s:1:1: the file has NUL bytes; save it as UTF-8", file);
    }
    const struct reader reader = {.file = file, .arena = arena, .err = err};
    struct weir_dashboard_def *def = weir_arena_zalloc(arena, sizeof(*def));
    const struct weir_yaml *root;
    if (weir_yaml_parse(text, file, arena, &root, err) != WEIR_OK || !check_map(&reader, root, "a dashboard's file", keys, 2) ||
        !read_name(&reader, weir_yaml_get(root, "dashboard"), def) || !read_refresh(&reader, weir_yaml_get(root, "refresh"), def) ||
        !read_jobs(&reader, weir_yaml_get(root, "job"), def) || !read_panels(&reader, root, def)) {
        return err->rc;
    }
    def->title = text_or(root, "title", def->name);
    def->description = text_or(root, "description", "");
    *out_def = def;
    return WEIR_OK;
}
