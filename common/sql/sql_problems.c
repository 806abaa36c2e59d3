#include "common/sql/sql_problems.h"

#include "common/base/clock.h"
#include "common/base/config.h"
#include "common/base/secret_scan.h"
#include "common/base/source_map.h"
#include "common/base/text.h"
#include "common/sql/sql_token.h"

#include <ctype.h>
#include <stdio.h>
#include <strings.h>

enum {
    MESSAGE_BYTES_MAX = 1024,
    SHOWN_BEFORE_MAX = 100, /* characters of a long line that are shown before the caret */
    SHOWN_MAX = 160,
};

static int compare_places(struct weir_expr_pos a, struct weir_expr_pos b)
{
    if (a.line != b.line) {
        return a.line < b.line ? -1 : 1;
    }
    return a.column < b.column ? -1 : a.column > b.column;
}

/* Takes the first character off the text. Returns it, or a substitute that is safe to print. */
static struct weir_slice take_character(struct weir_slice *text)
{
    uint32_t code = 0;
    size_t bytes = weir_text_decode(*text, &code);
    struct weir_slice character = weir_slice(text->data, bytes == 0 ? 1 : bytes);
    *text = weir_slice(text->data + character.len, text->len - character.len);
    if (bytes == 0) {
        return weir_slice_str("?");
    }
    return code < 0x20 || (code >= 0x7f && code < 0xa0) ? weir_slice_str(" ") : character;
}

static void add_more(struct weir_sql_problems *problems, struct weir_expr_pos pos, const char *message)
{
    for (uint32_t i = 0; i < problems->nmore; i++) {
        if (compare_places(problems->more[i].pos, pos) == 0 && strcmp(problems->more[i].message, message) == 0) {
            return;
        }
    }
    if (problems->more == NULL || problems->nmore == WEIR_SQL_MORE_PROBLEMS_MAX) {
        problems->overflowed = true;
    } else {
        problems->more[problems->nmore++] = (struct weir_sql_problem){.pos = pos, .message = weir_arena_strdup(problems->arena, message)};
    }
}

void weir_sql_problem_va(struct weir_sql_problems *problems, struct weir_expr_pos pos, const char *format, va_list args)
{
    char message[MESSAGE_BYTES_MAX];
    (void)vsnprintf(message, sizeof(message), format, args);
    size_t len = 0;
    for (struct weir_slice rest = weir_slice_str(message); rest.len > 0;) {
        struct weir_slice character = take_character(&rest);
        memmove(message + len, character.data, character.len);
        len += character.len;
    }
    message[len] = '\0';
    pos = pos.line != 0 ? pos : problems->fallback;
    problems->reported++;
    uint32_t at = 0;
    for (; at < problems->count && compare_places(problems->items[at].pos, pos) <= 0; at++) {
        if (compare_places(problems->items[at].pos, pos) == 0 && strcmp(problems->items[at].message, message) == 0) {
            return;
        }
    }
    if (problems->count == WEIR_SQL_PROBLEMS_MAX) {
        add_more(problems, pos, message);
        return;
    }
    memmove(&problems->items[at + 1], &problems->items[at], (problems->count++ - at) * sizeof(problems->items[0]));
    problems->items[at] = (struct weir_sql_problem){.pos = pos, .message = weir_arena_strdup(problems->arena, message)};
}

void weir_sql_problem(struct weir_sql_problems *problems, struct weir_expr_pos pos, const char *format, ...)
{
    va_list args;
    va_start(args, format);
    weir_sql_problem_va(problems, pos, format, args);
    va_end(args);
}

bool weir_sql_problems_in_time(struct weir_sql_problems *problems)
{
    if (problems->clock == NULL || weir_clock_mono_ms(problems->clock) - problems->began_ms <= WEIR_SQL_PLANNING_MS_MAX) {
        return true;
    }
    weir_sql_problem(problems, problems->fallback, "planning the script up to here took more than %d s; split it, or simplify "
                     "this statement", WEIR_SQL_PLANNING_MS_MAX / 1000);
    return false;
}

const char *weir_sql_problems_suggest(struct weir_sql_problems *problems, const char *name, const char *const *names,
                                      size_t count)
{
    const char *nearest = count == 0 ? NULL : weir_nearest_name(weir_slice_str(name), names, count);
    return nearest == NULL ? "" : weir_arena_fmt(problems->arena, "; did you mean `%s`?", nearest);
}

/* The line without its line end; empty if the text has no such line. */
static struct weir_slice find_line(struct weir_slice text, uint32_t line)
{
    size_t begin = 0;
    for (uint32_t at = 1; at < line && begin < text.len; begin++) {
        at += weir__sql_ends_line(text, begin);
    }
    size_t end = begin;
    while (end < text.len && !weir__sql_ends_line(text, end)) {
        end++;
    }
    end -= end > begin && text.data[end - 1] == '\r';
    return end == begin ? weir_slice_str("") : weir_slice(text.data + begin, end - begin);
}

static uint32_t word_length_at(struct weir_slice text, struct weir_expr_pos pos)
{
    struct weir_slice rest = find_line(text, pos.line);
    for (uint32_t column = 1; column < pos.column && rest.len > 0; column++) {
        (void)take_character(&rest);
    }
    uint32_t length = 0;
    while (length < rest.len && (isalnum(rest.data[length]) || rest.data[length] == '_')) {
        length++;
    }
    return length == 0 ? 1 : length;
}

void weir_sql_problem_of_error(struct weir_sql_problems *problems, struct weir_expr_pos pos, const struct weir_error *err)
{
    struct weir_expr_pos own = {0};
    int prefix = 0;
    bool placed = sscanf(err->text, "%9u:%9u: %n", &own.line, &own.column, &prefix) == 2 && prefix > 0;
    if (placed && own.line != 0 && compare_places(own, pos) != 0 && !problems->overflowed) {
        pos = own;
        pos.length = word_length_at(problems->text, own);
    }
    weir_sql_problem(problems, pos, "%s", err->text + prefix);
}

static void format_source(struct weir_slice line, struct weir_expr_pos pos, struct weir_buf *out)
{
    uint32_t first = pos.column > SHOWN_BEFORE_MAX ? pos.column - SHOWN_BEFORE_MAX / 2 : 1;
    size_t begin = out->len;
    weir_buf_put_fmt(out, "%5u", pos.line);
    int margin = (int)(out->len - begin);
    weir_buf_put_str(out, first > 1 ? " | ..." : " | ");
    uint32_t column = 1;
    for (; line.len > 0 && column < first + SHOWN_MAX; column++) {
        struct weir_slice character = take_character(&line);
        if (column >= first) {
            weir_buf_put_slice(out, character);
        }
    }
    int indent = (int)(pos.column - first) + (first > 1 ? 3 : 0);
    weir_buf_put_fmt(out, "%s\n%*s | %*s^", line.len > 0 ? "..." : "", margin, "", indent, "");
    for (uint32_t i = 1; i < pos.length && pos.column + i < column; i++) {
        weir_buf_put_u8(out, '~');
    }
    weir_buf_put_u8(out, '\n');
}

bool weir_sql_may_have_secret(struct weir_slice text)
{
    return weir_secret_scan_text(text, WEIR_NAME_HIDDEN);
}

/* An option's value may stand on the line behind its name. */
static bool line_may_have_secret(struct weir_slice text, uint32_t number)
{
    struct weir_slice line = find_line(text, number);
    struct weir_slice before = number > 1 ? find_line(text, number - 1) : weir_slice_str("");
    while (before.len > 0 && isspace(before.data[before.len - 1])) {
        before.len--;
    }
    bool goes_on = before.len > 0 && strchr(",;)", before.data[before.len - 1]) == NULL;
    return weir_sql_may_have_secret(line) || (goes_on && weir_sql_may_have_secret(before));
}

void weir_sql_problems_format(const struct weir_sql_problems *problems, struct weir_buf *out)
{
    for (uint32_t i = 0; i < problems->count; i++) {
        const struct weir_sql_problem *problem = &problems->items[i];
        if (problem->pos.line == 0) {
            weir_buf_put_fmt(out, "%s: %s\n", problems->file, problem->message);
            continue;
        }
        struct weir_source_place place = {weir_slice_str(problems->file), problem->pos.line, true};
        (void)weir_source_map_locate(problems->text, problem->pos.line, &place);
        size_t begin = out->len;
        weir_source_place_put(place, problem->pos.column, out);
        weir_buf_put_str(out, ": ");
        weir_source_map_put_message(problems->text, problem->message, out);
        weir_buf_put_str(out, "\n");
        size_t len = out->len - begin;
        if (!place.is_verbatim && begin >= len && memcmp(out->data + begin - len, out->data + begin, len) == 0) {
            out->len = begin; /* one line of a program may write the same mistake several times */
        }
        if (place.is_verbatim && !line_may_have_secret(problems->text, problem->pos.line)) {
            struct weir_expr_pos shown = problem->pos;
            shown.line = place.line;
            format_source(find_line(problems->text, problem->pos.line), shown, out);
        }
    }
    if (problems->overflowed) {
        weir_buf_put_fmt(out, "%s: there are more than these %d\n", problems->file, WEIR_SQL_PROBLEMS_MAX);
    }
}
