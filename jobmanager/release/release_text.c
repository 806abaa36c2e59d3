#include "jobmanager/release/release_text.h"

#include "common/base/buf.h"
#include "common/base/secret_scan.h"
#include "common/base/text.h"
#include "common/base/yaml.h"
#include "common/catalog/secret.h"

#include <ctype.h>
#include <strings.h>

/* One pass over a text, which copies it and replaces some parts. */
struct pass {
    const char *text; /* ends with a NUL */
    const char *copied; /* up to here */
    struct weir_buf out;
    struct weir_arena *arena;
    const char *line_start; /* YAML: of the line that was looked up last */
    uint32_t line;
    struct weir_secret_edits edits; /* YAML */
};

static bool is_secret(struct weir_slice name)
{
    return weir_secret_name_is(name, WEIR_NAME_HIDDEN);
}

static void hide(struct pass *pass, const char *from, const char *to)
{
    size_t len = to > from ? (size_t)(to - from) : 0;
    if (from >= pass->copied && len > 0 && memmem(from, len, "${file:", 7) == NULL && memmem(from, len, "${env:", 6) == NULL &&
        memmem(from, len, WEIR_SECRET_HEAD, strlen(WEIR_SECRET_HEAD)) == NULL) {
        weir_buf_put(&pass->out, pass->copied, (size_t)(from - pass->copied));
        weir_buf_put_str(&pass->out, WEIR_RELEASE_HIDDEN);
        pass->copied = to;
    }
}

/* Makes what this pass has written the text of the next one. */
static void end_pass(struct pass *pass)
{
    weir_buf_put_str(&pass->out, pass->copied);
    pass->text = pass->copied = pass->out.len == 0 ? "" : weir_arena_strndup(pass->arena, pass->out.data, pass->out.len);
    weir_buf_clear(&pass->out);
}

static size_t name_length(const char *at)
{
    size_t len = 0;
    while (isalnum((uint8_t)at[len]) || at[len] == '.' || at[len] == '-' || at[len] == '_') {
        len++;
    }
    return len;
}

/* The closing quote, or the text's end. A single quote is escaped by itself, a double one by a backslash. */
static const char *find_closing(const char *opening)
{
    const char *at = opening + 1;
    while (*at != '\0' && (*at != *opening || (*opening != '"' && at[1] == *opening))) {
        at += (*at == *opening || (*opening == '"' && *at == '\\')) && at[1] != '\0' ? 2 : 1;
    }
    return at;
}

static const struct weir_option *find_edit(struct weir_secret_edits edits, uint32_t line, uint32_t column)
{
    for (uint32_t i = 0; i < edits.count; i++) {
        if (edits.items[i].pos.line == line && edits.items[i].pos.column == column) {
            return &edits.items[i];
        }
    }
    return NULL;
}

/* SQL and YAML both double a single quote. */
static void put_quoted(const char *value, struct weir_buf *out)
{
    weir_buf_put_u8(out, '\'');
    for (const char *at = value; *at != '\0'; at++) {
        weir_buf_put(out, *at == '\'' ? "''" : at, *at == '\'' ? 2 : 1);
    }
    weir_buf_put_u8(out, '\'');
}

/* --- URLs -------------------------------------------------------------------------------------- */

/* Commas and braces at the end belong to the YAML around the URL. */
static void hide_in_url(struct pass *pass, const char *start, const char *end)
{
    while (end[-1] == ',' || end[-1] == '}') {
        end--;
    }
    const char *url = weir_arena_strndup(pass->arena, start, (size_t)(end - start));
    for (struct weir_password password = {0}; weir_password_next_in_any_url(url, &password);) {
        const char *from = start + ((const char *)password.text.data - url);
        hide(pass, from, from + password.text.len);
    }
}

static void hide_in_urls(struct pass *pass)
{
    for (const char *at = strstr(pass->text, "://"); at != NULL; at = strstr(at, "://")) {
        const char *start = at;
        at += strcspn(at, " \t\r\n'\"");
        hide_in_url(pass, start, at);
    }
    end_pass(pass);
}

/* --- SQL --------------------------------------------------------------------------------------- */

/* Only short comments are skipped, so that no text takes quadratic time. */
static const char *skip_sql_space(const char *at)
{
    enum { SPACE_BYTES_MAX = 1024 };
    const char *end = at + strnlen(at, SPACE_BYTES_MAX);
    while (at != NULL && at < end && (isspace((uint8_t)*at) || strncmp(at, "--", 2) == 0 || strncmp(at, "/*", 2) == 0)) {
        const char *closing = *at == '-' ? "\n" : *at == '/' ? "*/" : "";
        at = closing[0] == '\0' ? at + 1 : memmem(at + 1, (size_t)(end - at - 1), closing, strlen(closing));
        at = at == NULL ? NULL : at + strlen(closing);
    }
    return at == NULL ? end : at;
}

/* Finds 'name' = 'value' wherever it stands, so also in hints and comments. A name in backticks may be
 * a column's, unless it has a dot. */
static void hide_in_sql(struct pass *pass)
{
    for (const char *at = strpbrk(pass->text, "'`"); at != NULL; at = strpbrk(at + 1, "'`")) {
        struct weir_slice name = weir_slice(at + 1, name_length(at + 1));
        if (at[1 + name.len] != *at || !is_secret(name) || (*at == '`' && memchr(name.data, '.', name.len) == NULL)) {
            continue;
        }
        const char *equals = skip_sql_space(at + name.len + 2);
        const char *value = *equals == '=' ? skip_sql_space(equals + 1) : "";
        value += strncasecmp(value, "U&", 2) == 0 ? 2 : 0;
        if (*value == '\'' || *value == '`') {
            at = find_closing(value);
            hide(pass, value + 1, at);
            at -= *at == '\0';
        }
    }
    end_pass(pass);
}

/* Older scripts write SET name = value without quotes. */
static void hide_in_settings(struct pass *pass)
{
    for (const char *at = pass->text; *at != '\0'; at += name_length(at) > 0 ? name_length(at) : 1) {
        if (strncasecmp(at, "SET", strlen("SET")) != 0 || !isspace((uint8_t)at[strlen("SET")])) {
            continue;
        }
        const char *key = skip_sql_space(at + strlen("SET"));
        struct weir_slice name = weir_slice(key, name_length(key));
        const char *equals = skip_sql_space(key + name.len);
        if (*equals == '=' && is_secret(name)) {
            const char *value = skip_sql_space(equals + 1);
            at = *value == '\'' ? find_closing(value) : value + strcspn(value, ";\r\n");
            hide(pass, value + (*value == '\''), at);
            at -= *at == '\0';
        }
    }
    end_pass(pass);
}

/* The offset behind so many characters. */
static size_t skip_characters(struct weir_slice text, size_t at, uint32_t count)
{
    for (; at < text.len && (count > 0 || (text.data[at] & 0xc0) == 0x80); at++) {
        count -= (text.data[at] & 0xc0) != 0x80;
    }
    return at;
}

void weir_release_text_put_sql(struct weir_slice text, struct weir_expr_pos start, struct weir_secret_edits edits, struct weir_buf *out)
{
    struct weir_expr_pos pos = start;
    size_t copied = 0;
    for (size_t at = 0; edits.count > 0 && at < text.len && at <= WEIR_RELEASE_TEXT_BYTES_MAX; at++) {
        bool may_begin = at >= copied && (text.data[at] & 0xc0) != 0x80 && !isspace(text.data[at]);
        const struct weir_option *edit = may_begin ? find_edit(edits, pos.line, pos.column) : NULL;
        if (edit != NULL) {
            weir_buf_put(out, text.data + copied, at - copied);
            put_quoted(edit->value, out);
            copied = skip_characters(text, at, edit->pos.length);
        }
        bool ends_line = text.data[at] == '\n' || (text.data[at] == '\r' && (at + 1 == text.len || text.data[at + 1] != '\n'));
        pos.line += ends_line;
        pos.column = ends_line ? 1 : pos.column + ((text.data[at] & 0xc0) != 0x80);
    }
    weir_buf_put_slice(out, copied == 0 ? text : weir_slice(text.data + copied, text.len - copied));
}

/* --- YAML -------------------------------------------------------------------------------------- */

/* The bytes of the line break that begins here, by YAML's rules, or 0. */
static size_t break_length(const char *at)
{
    static const char *const breaks[] = {"\r\n", "\n", "\r", "\xc2\x85", "\xe2\x80\xa8", "\xe2\x80\xa9"};
    for (size_t i = 0; i < sizeof(breaks) / sizeof(breaks[0]); i++) {
        if (*at == breaks[i][0] && strncmp(at, breaks[i], strlen(breaks[i])) == 0) {
            return strlen(breaks[i]);
        }
    }
    return 0;
}

/* Nodes are asked for in the order of the text. */
static const char *find_node(struct pass *pass, const struct weir_yaml *node)
{
    while (pass->line < node->line && *pass->line_start != '\0') {
        size_t len = break_length(pass->line_start);
        pass->line += len > 0;
        pass->line_start += len > 0 ? len : 1;
    }
    const char *at = pass->line_start;
    for (uint32_t column = 1; column < node->column && *at != '\0'; column += ((uint8_t)*at & 0xc0) != 0x80) {
        at++;
    }
    return at;
}

/* Without quotes there are no escapes, so the source has the value's characters and other spaces. */
static const char *find_unquoted_end(const struct weir_yaml *node, const char *from)
{
    const char *to = node->quoted ? from + strcspn(from, "\r\n") : from;
    for (size_t i = 0; i < node->text.len; i++) {
        if (!isspace(node->text.data[i])) {
            to += strspn(to, " \t\r\n");
            to += *to != '\0';
        }
    }
    return to;
}

static void hide_scalar(struct pass *pass, const struct weir_yaml *node)
{
    const char *from = find_node(pass, node);
    if (*from == '"' || *from == '\'') {
        hide(pass, from + 1, find_closing(from));
    } else {
        hide(pass, from, find_unquoted_end(node, from));
    }
}

/* A value with line breaks needs double quotes, in which they can be escaped. */
static void put_scalar(const char *value, struct weir_buf *out)
{
    if (strpbrk(value, "\r\n") == NULL) {
        put_quoted(value, out);
        return;
    }
    weir_buf_put_u8(out, '"');
    for (const char *at = value; *at != '\0'; at++) {
        if (*at == '\n' || *at == '\r' || *at == '"' || *at == '\\') {
            weir_buf_put_fmt(out, "\\%c", *at == '\n' ? 'n' : *at == '\r' ? 'r' : *at);
        } else {
            weir_buf_put_u8(out, (uint8_t)*at);
        }
    }
    weir_buf_put_u8(out, '"');
}

static void edit_scalar(struct pass *pass, const struct weir_yaml *node, const char *value)
{
    const char *from = find_node(pass, node);
    bool has_quotes = *from == '"' || *from == '\'';
    const char *to = has_quotes ? find_closing(from) : find_unquoted_end(node, from);
    weir_buf_put(&pass->out, pass->copied, (size_t)(from - pass->copied));
    put_scalar(value, &pass->out);
    pass->copied = to + (has_quotes && *to != '\0');
}

/* Nested maps and dotted keys are the same thing. */
static void hide_in_options(struct pass *pass, const struct weir_yaml *node, const char *name)
{
    const struct weir_option *edit = node->kind == WEIR_YAML_SCALAR ? find_edit(pass->edits, node->line, node->column) : NULL;
    if (edit != NULL) {
        edit_scalar(pass, node, edit->value);
    } else if (node->kind == WEIR_YAML_SCALAR && node->text.len > 0 && is_secret(weir_slice_str(name))) {
        hide_scalar(pass, node);
    }
    for (size_t i = 0; node->kind != WEIR_YAML_SCALAR && i < node->count; i++) {
        hide_in_options(pass, node->items[i],
                        node->kind == WEIR_YAML_MAP ? weir_arena_fmt(pass->arena, "%.200s.%s", name, (const char *)node->keys[i]->text.data) : name);
    }
}

/* Hides the rest of a comment's line behind the name of a secret and a colon. */
static void hide_in_yaml_comments(struct pass *pass)
{
    bool in_comment = false;
    for (const char *at = pass->text; *at != '\0';) {
        struct weir_slice name = weir_slice(at, name_length(at));
        const char *colon = at + name.len + (at[name.len] == '"' || at[name.len] == '\'');
        in_comment = *at == '#' ? in_comment || at == pass->text || isspace((uint8_t)at[-1]) : in_comment && *at != '\n' && *at != '\r';
        if (in_comment && *colon == ':' && is_secret(name)) {
            at = colon + strcspn(colon, "\r\n");
            hide(pass, colon + 1 + strspn(colon + 1, " "), at);
        } else {
            at += name.len > 0 ? name.len : 1;
        }
    }
    end_pass(pass);
}

static bool hide_in_yaml(struct pass *pass)
{
    const struct weir_yaml *root;
    struct weir_error err;
    if (weir_yaml_parse(weir_slice_str(pass->text), "job.yaml", pass->arena, &root, &err) != WEIR_OK) {
        return false;
    }
    pass->line = 1;
    pass->line_start = pass->text;
    const struct weir_yaml *tables = weir_yaml_get(root, "tables");
    for (size_t i = 0; tables != NULL && tables->kind != WEIR_YAML_SCALAR && i < tables->count; i++) {
        const struct weir_yaml *options = weir_yaml_get(tables->items[i], "with");
        if (options != NULL) {
            hide_in_options(pass, options, "");
        }
    }
    end_pass(pass);
    hide_in_yaml_comments(pass);
    return true;
}

static const char *hide_all(struct weir_slice text, enum weir_release_language language, struct weir_secret_edits edits,
                            struct weir_arena *arena)
{
    struct pass pass = {.copied = "", .edits = edits};
    const char *hidden = "";
    if (text.len == 0 || text.len > WEIR_RELEASE_TEXT_BYTES_MAX) {
        return hidden;
    }
    pass.arena = weir_arena_create(0);
    weir_buf_put_slice(&pass.out, text);
    if (weir_text_to_utf8(&pass.out) != WEIR_OK || pass.out.len == 0 || memchr(pass.out.data, '\0', pass.out.len) != NULL) {
        goto out;
    }
    end_pass(&pass);
    if (language == WEIR_RELEASE_SQL) {
        hide_in_sql(&pass);
        hide_in_settings(&pass);
    } else if (!hide_in_yaml(&pass)) {
        goto out;
    }
    hide_in_urls(&pass);
    hidden = weir_arena_strdup(arena, pass.text);
out:
    weir_buf_fini(&pass.out);
    weir_arena_destroy(pass.arena);
    return hidden;
}

const char *weir_release_text_hide(struct weir_slice text, enum weir_release_language language, struct weir_arena *arena)
{
    return hide_all(text, language, (struct weir_secret_edits){0}, arena);
}

const char *weir_release_text_hide_job_file(struct weir_slice text, struct weir_secret_edits edits, struct weir_arena *arena)
{
    return hide_all(text, WEIR_RELEASE_YAML, edits, arena);
}
