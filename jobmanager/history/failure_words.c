#include "jobmanager/history/failure_words.h"

#include "common/base/buf.h"
#include "common/base/mem.h"
#include "common/base/vec.h"
#include "jobmanager/history/event_list.h"

#include <stdio.h>
#include <time.h>

#define DIGITS "0123456789"
#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

enum { ID_LETTERS_MIN = 6, STAMP_BYTES = sizeof("ts=2026-11-21T07:11:52.123") - 1 };

static bool is_id(const char *word, size_t len)
{
    return len > 0 && strspn(word, DIGITS "abcdef") == len && (len >= ID_LETTERS_MIN || strcspn(word, DIGITS) < len);
}

char *weir_failure_cause_copy(const char *text)
{
    struct weir_buf cause = {0};
    for (const char *at = text; *at != '\0' && *at != '\n';) {
        size_t word = strspn(at, DIGITS LETTERS);
        size_t number = is_id(at, word) ? word : strspn(at, DIGITS);
        size_t plain = word == 0 ? 1 : strspn(at, LETTERS);
        if (number > 0) {
            weir_buf_put_u8(&cause, '#');
        } else {
            weir_buf_put(&cause, at, plain);
        }
        at += number > 0 ? number : plain;
    }
    weir_buf_put_u8(&cause, 0);
    size_t len;
    return (char *)weir_buf_take(&cause, &len);
}

static struct weir_slice take_line(struct weir_slice *text)
{
    const uint8_t *end = memchr(text->data, '\n', text->len);
    struct weir_slice line = weir_slice(text->data, end == NULL ? text->len : (size_t)(end - text->data));
    size_t taken = line.len + (end != NULL);
    *text = weir_slice(text->data + taken, text->len - taken);
    return line;
}

/* A line begins with its time, written so that later ones are greater. */
static bool is_later(struct weir_slice line, struct weir_slice other)
{
    return line.len >= STAMP_BYTES && other.len >= STAMP_BYTES && memcmp(line.data, other.data, STAMP_BYTES) > 0;
}

static void put_line(struct weir_buf *out, struct weir_slice line)
{
    char *whole = weir_strndup(line.data, line.len);
    char *cut = weir_event_text_copy(whole, WEIR_FAILURE_LOG_LINE_BYTES_MAX);
    weir_buf_put_fmt(out, "%s\n", cut);
    weir_free(cut);
    weir_free(whole);
}

char *weir_failure_log_copy(struct weir_slice one, struct weir_slice other, int64_t at_ms)
{
    time_t seconds = at_ms / 1000;
    struct tm utc = {0};
    char stamp[96] = "";
    (void)gmtime_r(&seconds, &utc);
    size_t len = strftime(stamp, sizeof(stamp), "ts=%Y-%m-%dT%H:%M:%S", &utc);
    (void)snprintf(stamp + len, sizeof(stamp) - len, ".%03d", (int)(at_ms % 1000));
    struct weir_slice *lines = NULL;
    size_t count = 0, cap = 0, before = 0;
    while (one.len > 0 || other.len > 0) {
        lines = weir_vec_grow(lines, &cap, sizeof(*lines), count + 1);
        lines[count] = take_line(one.len == 0 || is_later(one, other) ? &other : &one);
        before += !is_later(lines[count++], weir_slice_str(stamp));
    }
    size_t end = before + WEIR_FAILURE_LOG_LINES_AFTER;
    end = end < WEIR_FAILURE_LOG_LINES ? WEIR_FAILURE_LOG_LINES : end;
    end = end < count ? end : count;
    struct weir_buf text = {0};
    for (size_t i = end > WEIR_FAILURE_LOG_LINES ? end - WEIR_FAILURE_LOG_LINES : 0; i < end; i++) {
        put_line(&text, lines[i]);
    }
    weir_free(lines);
    weir_buf_put_u8(&text, 0);
    return (char *)weir_buf_take(&text, &len);
}
