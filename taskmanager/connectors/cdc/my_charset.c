#include "taskmanager/connectors/cdc/my_charset.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/expr/scan.h"
#include "taskmanager/connectors/cdc/my_scalar.h"

enum { ASCII_COUNT = 128, UNKNOWN = '?', CODE_MAX = 0x10ffff };

bool weir__my_charset_init(struct weir_my_charset *charset, struct weir_slice name)
{
    static const struct {
        const char *name;
        enum weir_my_encoding encoding;
    } known[] = {{"binary", WEIR_MY_BINARY}, {"utf8", WEIR_MY_UTF8},   {"utf8mb3", WEIR_MY_UTF8},    {"utf8mb4", WEIR_MY_UTF8},
                 {"ucs2", WEIR_MY_UCS2},     {"utf16", WEIR_MY_UTF16}, {"utf16le", WEIR_MY_UTF16LE}, {"utf32", WEIR_MY_UTF32}};
    *charset = (struct weir_my_charset){.encoding = WEIR_MY_LISTED};
    for (size_t i = 0; i < name.len; i++) {
        if (i == WEIR_MY_CHARSET_NAME_BYTES_MAX || !isalnum(name.data[i])) {
            return false;
        }
        charset->name[i] = (char)name.data[i];
    }
    for (size_t i = 0; i < sizeof(known) / sizeof(known[0]); i++) {
        charset->encoding = strcmp(charset->name, known[i].name) == 0 ? known[i].encoding : charset->encoding;
    }
    return name.len > 0;
}

void weir__my_charset_fini(struct weir_my_charset *charset)
{
    weir_free(charset->characters);
    *charset = (struct weir_my_charset){0};
}

static bool is_one_of(const char *name, const char *names)
{
    const char *at = strstr(names, name);
    return at != NULL && at[-1] == ' ' && at[strlen(name)] == ' ';
}

/* The candidates are all bytes, and in East Asian sets all longer runs that could be a character. The
 * server keeps those that it takes as exactly one. */
void weir__my_charset_put_question(const struct weir_my_charset *charset, struct weir_buf *sql)
{
    const char *name = charset->name;
    weir_buf_put_str(sql, "WITH RECURSIVE b (n) AS (SELECT 0 UNION ALL SELECT n + 1 FROM b WHERE n < 255), c (n) AS (SELECT n + 0 FROM b");
    if (is_one_of(name, " big5 cp932 eucjpms euckr gb18030 gb2312 gbk sjis ujis ")) {
        weir_buf_put_str(sql, " UNION ALL SELECT x.n * 256 + y.n FROM b x, b y WHERE x.n > 128 AND y.n > 63");
    }
    if (is_one_of(name, " eucjpms ujis ")) {
        weir_buf_put_str(sql, " UNION ALL SELECT 143 * 65536 + x.n * 256 + y.n FROM b x, b y WHERE x.n > 160 AND y.n > 160");
    }
    if (is_one_of(name, " gb18030 ")) {
        weir_buf_put_str(sql, " UNION ALL SELECT ((w.n * 256 + x.n) * 256 + y.n) * 256 + z.n FROM b w, b x, b y, b z "
                              "WHERE w.n BETWEEN 129 AND 132 AND x.n BETWEEN 48 AND 57 AND y.n > 128 AND z.n BETWEEN 48 AND 57");
    }
    weir_buf_put_fmt(sql,
                     ") SELECT CHAR(n), CONVERT(CONVERT(CHAR(n) USING %s) USING utf8mb4) FROM c "
                     "WHERE CHAR_LENGTH(CONVERT(CHAR(n) USING %s)) = 1 AND HEX(CONVERT(CHAR(n) USING %s)) = HEX(CHAR(n)) ORDER BY n",
                     name, name, name);
}

bool weir__my_charset_learn(struct weir_my_charset *charset, struct weir_slice bytes, struct weir_slice utf8)
{
    if (utf8.len == 0) { /* MySQL also lists bytes that are no character, or only the beginning of one */
        return true;
    }
    if (bytes.len == 0 || bytes.len > 4 || charset->count == WEIR_MY_CHARACTERS_MAX) {
        return false;
    }
    const struct weir_my_character character = {(uint32_t)weir__my_big(bytes), weir__scan_char(&utf8)};
    if (charset->count > 0 && charset->characters[charset->count - 1].bytes >= character.bytes) {
        return false;
    }
    charset->same_count += character.bytes == charset->same_count && character.code == character.bytes && character.code < ASCII_COUNT;
    charset->characters = weir_vec_grow(charset->characters, &charset->cap, sizeof(character), charset->count + 1);
    charset->characters[charset->count++] = character;
    return true;
}

static const struct weir_my_character *look_up(const struct weir_my_charset *charset, uint32_t bytes)
{
    if (bytes < charset->count && charset->characters[bytes].bytes == bytes) {
        return &charset->characters[bytes];
    }
    for (size_t low = 0, high = charset->count; low < high;) {
        size_t middle = (low + high) / 2;
        if (charset->characters[middle].bytes == bytes) {
            return &charset->characters[middle];
        }
        low = charset->characters[middle].bytes < bytes ? middle + 1 : low;
        high = charset->characters[middle].bytes < bytes ? high : middle;
    }
    return NULL;
}

/* GB 18030 counts the characters beyond 0xFFFF from the bytes 90 30 81 30 on. */
static uint32_t beyond_list(const uint8_t *four)
{
    int32_t index = (((four[0] - 0x90) * 10 + four[1] - '0') * 126 + four[2] - 0x81) * 10 + four[3] - '0';
    return index >= 0 && index <= CODE_MAX - 0x10000 ? 0x10000 + (uint32_t)index : UNKNOWN;
}

static uint32_t take_listed(const struct weir_my_charset *charset, struct weir_slice *text)
{
    for (size_t len = 1; len <= 4 && len <= text->len; len++) {
        const struct weir_my_character *character = look_up(charset, (uint32_t)weir__my_big(weir_slice(text->data, len)));
        if (character != NULL) {
            (void)weir__scan_bytes(text, len);
            return character->code;
        }
    }
    if (text->len >= 4 && isdigit(text->data[1]) && strcmp(charset->name, "gb18030") == 0) {
        return beyond_list(weir__scan_bytes(text, 4).data);
    }
    (void)weir__scan_bytes(text, 1);
    return UNKNOWN;
}

static uint32_t take_unit(enum weir_my_encoding encoding, struct weir_slice *text)
{
    struct weir_slice unit = weir__scan_bytes(text, encoding == WEIR_MY_UTF32 ? 4 : 2);
    return (uint32_t)(encoding == WEIR_MY_UTF16LE ? weir__my_little(unit) : weir__my_big(unit));
}

static uint32_t take_unicode(enum weir_my_encoding encoding, struct weir_slice *text)
{
    uint32_t code = take_unit(encoding, text);
    if ((encoding == WEIR_MY_UTF16 || encoding == WEIR_MY_UTF16LE) && code >> 10 == 0xd800 >> 10) {
        code = 0x10000 + ((code & 0x3ff) << 10 | (take_unit(encoding, text) & 0x3ff));
    }
    return code <= CODE_MAX ? code : UNKNOWN;
}

struct weir_slice weir__my_charset_convert(const struct weir_my_charset *charset, struct weir_slice text, struct weir_buf *scratch)
{
    size_t same = charset->encoding <= WEIR_MY_UTF8 ? text.len : 0;
    while (same < text.len && text.data[same] < charset->same_count) {
        same++;
    }
    if (same == text.len) {
        return text;
    }
    weir_buf_clear(scratch);
    weir_buf_put_slice(scratch, weir__scan_bytes(&text, same));
    while (text.len > 0) {
        weir_text_encode(scratch,
                         charset->encoding == WEIR_MY_LISTED ? take_listed(charset, &text) : take_unicode(charset->encoding, &text));
    }
    return weir_buf_slice(scratch);
}
