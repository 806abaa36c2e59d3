#include "jobmanager/sql/sql_fix.h"

#include <ctype.h>
#include <strings.h>

static size_t skip_characters(struct weir_slice text, size_t at, uint32_t count)
{
    for (; count > 0 && at < text.len; count--) {
        do {
            at++;
        } while (at < text.len && (text.data[at] & 0xc0) == 0x80);
    }
    return at;
}

static bool ends_line(struct weir_slice text, size_t at)
{
    return text.data[at] == '\n' || (text.data[at] == '\r' && (at + 1 == text.len || text.data[at + 1] != '\n'));
}

static size_t offset_of(struct weir_slice text, struct weir_expr_pos pos)
{
    size_t at = 0;
    for (uint32_t line = 1; line < pos.line && at < text.len; at++) {
        line += ends_line(text, at);
    }
    return skip_characters(text, at, pos.column - 1);
}

static struct weir_expr_pos place_of_word(struct weir_slice text, size_t offset, size_t length)
{
    struct weir_expr_pos pos = {.line = 1, .column = 1, .length = (uint32_t)length};
    for (size_t at = 0; at < offset; at = skip_characters(text, at, 1)) {
        pos.line += ends_line(text, at);
        pos.column = ends_line(text, at) ? 1 : pos.column + 1;
    }
    return pos;
}

static struct weir_slice unquoted(struct weir_slice text)
{
    bool quoted = text.len >= 2 && text.data[0] != '\0' && strchr("`'\"", text.data[0]) != NULL &&
                  text.data[text.len - 1] == text.data[0];
    return quoted ? weir_slice(text.data + 1, text.len - 2) : text;
}

/* Whether the text ends with the word, in any case, and with any quote behind it. */
static bool ends_with(struct weir_slice text, struct weir_slice word)
{
    text.len -= text.len > 0 && strchr("`'\"", text.data[text.len - 1]) != NULL;
    return word.len > 0 && text.len >= word.len &&
           strncasecmp((const char *)text.data + text.len - word.len, (const char *)word.data, word.len) == 0;
}

/* "did you mean FROM instead of 'form'?" is about the word in front of the place. */
static bool fix_word_before(struct weir_slice script, struct weir_slice wrong, struct weir_expr_pos *pos)
{
    size_t end = offset_of(script, *pos);
    while (end > 0 && isspace(script.data[end - 1])) {
        end--;
    }
    if (end < wrong.len || !weir_slice_eq(weir_slice(script.data + end - wrong.len, wrong.len), wrong)) {
        return false;
    }
    *pos = place_of_word(script, end - wrong.len, wrong.len);
    return true;
}

/* The key of an option or a setting. A suggestion with # or * is only a pattern. */
static bool fix_key(struct weir_slice said, struct weir_slice key, struct weir_slice meant, struct weir_buf *out)
{
    static const char prefix[] = "properties."; /* which suggestions for a Kafka client leave out */
    size_t prefix_bytes = sizeof(prefix) - 1;
    bool lacks_prefix = key.len > prefix_bytes && memcmp(key.data, prefix, prefix_bytes) == 0 &&
                        (meant.len < prefix_bytes || memcmp(meant.data, prefix, prefix_bytes) != 0);
    key = lacks_prefix ? weir_slice(key.data + prefix_bytes, key.len - prefix_bytes) : key;
    if (key.len == 0 || memmem(said.data, said.len, key.data, key.len) == NULL || memchr(meant.data, '#', meant.len) != NULL ||
        memchr(meant.data, '*', meant.len) != NULL) {
        return false;
    }
    weir_buf_put_fmt(out, "'%s%.*s'", lacks_prefix ? prefix : "", WEIR_SLICE_ARG(meant));
    return true;
}

bool weir_sql_fix_find(struct weir_slice script, const char *message, struct weir_expr_pos *pos, struct weir_buf *out)
{
    static const char lead[] = "; did you mean ", instead[] = " instead of ";
    const char *said_end = strstr(message, lead);
    const char *begin = said_end != NULL ? said_end + strlen(lead) : NULL;
    const char *end = begin != NULL ? strrchr(begin, '?') : NULL;
    if (end == NULL || end == begin || pos->line == 0 || pos->column == 0) {
        return false;
    }
    struct weir_slice said = weir_slice(message, (size_t)(said_end - message));
    struct weir_slice meant = weir_slice(begin, (size_t)(end - begin));
    const char *other = isalpha((unsigned char)begin[0]) ? memmem(begin, meant.len, instead, strlen(instead)) : NULL;
    if (other != NULL) {
        const char *wrong = other + strlen(instead);
        if (!fix_word_before(script, unquoted(weir_slice(wrong, (size_t)(end - wrong))), pos)) {
            return false;
        }
        weir_buf_put_slice(out, weir_slice(begin, (size_t)(other - begin)));
        return true;
    }
    size_t from = offset_of(script, *pos);
    struct weir_slice marked = weir_slice(script.data + from, skip_characters(script, from, pos->length) - from);
    if (marked.len > 0 && marked.data[0] == '\'') {
        return fix_key(said, unquoted(marked), unquoted(meant), out);
    }
    size_t kept_bytes = 0; /* the qualifier in t.name */
    const uint8_t *dot = marked.len > 0 ? memrchr(marked.data, '.', marked.len) : NULL;
    if (!ends_with(said, unquoted(marked)) && dot != NULL && memchr(meant.data, '.', meant.len) == NULL) {
        kept_bytes = (size_t)(dot + 1 - marked.data);
    }
    if (begin[0] == '"' || !ends_with(said, unquoted(weir_slice(marked.data + kept_bytes, marked.len - kept_bytes)))) {
        return false;
    }
    weir_buf_put_slice(out, weir_slice(marked.data, kept_bytes));
    weir_buf_put_slice(out, meant); /* the quotes stay: the name may need them */
    return true;
}
