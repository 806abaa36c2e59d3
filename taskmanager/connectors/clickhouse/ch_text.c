#include "taskmanager/connectors/clickhouse/ch_text.h"

#include "common/expr/scan.h"

struct weir_slice weir__ch_take_until(struct weir_slice *rest, const char *mark)
{
    const struct weir_slice all = *rest;
    uint8_t quote = 0;
    size_t depth = 0;
    while (rest->len > 0) {
        size_t len = all.len - rest->len;
        if (quote == 0 && depth == 0 && weir__scan_word(rest, mark)) {
            return weir_slice_trim(weir_slice(all.data, len));
        }
        uint8_t c = weir__scan_bytes(rest, 1).data[0];
        if (quote != 0) {
            (void)weir__scan_bytes(rest, c == '\\');
            quote = c == quote ? 0 : quote;
        } else if (c == '\'' || c == '`' || c == '"') {
            quote = c;
        } else if (c == '(' || c == '[') {
            depth++;
        } else if ((c == ')' || c == ']') && depth > 0) {
            depth--;
        }
    }
    return weir_slice_trim(all);
}

static uint8_t unescape(uint8_t c)
{
    static const char letters[] = "bfnrt0", meanings[] = "\b\f\n\r\t";
    const char *at = c == '\0' ? NULL : strchr(letters, c);
    return at == NULL ? c : (uint8_t)meanings[at - letters];
}

struct weir_slice weir__ch_take_name(struct weir_slice *rest, struct weir_arena *arena)
{
    if (!weir__scan_sees(*rest, "`'")) {
        size_t len = 0;
        while (len < rest->len && (isalnum(rest->data[len]) || rest->data[len] == '_')) {
            len++;
        }
        return len == 0 ? weir_slice(NULL, 0) : weir_slice(weir_arena_strndup(arena, weir__scan_bytes(rest, len).data, len), len);
    }
    uint8_t *name = weir_arena_zalloc(arena, rest->len);
    uint8_t quote = weir__scan_bytes(rest, 1).data[0];
    for (size_t len = 0; rest->len > 0; len++) {
        uint8_t c = weir__scan_bytes(rest, 1).data[0];
        if (c == quote) {
            return weir_slice(name, len);
        }
        name[len] = c == '\\' && rest->len > 0 ? unescape(weir__scan_bytes(rest, 1).data[0]) : c;
    }
    return weir_slice(NULL, 0);
}

struct weir_slice weir__ch_take_brackets(struct weir_slice *rest)
{
    return weir__scan_word(rest, "(") ? weir__ch_take_until(rest, ")") : weir_slice("", 0);
}

void weir__ch_put_quoted(struct weir_buf *sql, char quote, const char *text)
{
    weir_buf_put_u8(sql, (uint8_t)quote);
    for (; *text != '\0'; text++) {
        if (*text == quote || *text == '\\') {
            weir_buf_put_u8(sql, '\\');
        }
        weir_buf_put_u8(sql, (uint8_t)*text);
    }
    weir_buf_put_u8(sql, (uint8_t)quote);
}
