#include "common/catalog/password.h"

#include "common/catalog/secret.h"

#include <ctype.h>
#include <stdlib.h>

const char *weir_password_decode(struct weir_password password, struct weir_arena *arena)
{
    char *text = weir_arena_strndup(arena, password.text.data, password.text.len);
    char *to = text;
    for (const char *at = text; *at != '\0'; at++) {
        char byte = *at;
        if (password.form == WEIR_PASSWORD_ESCAPED && byte == '\\' && at[1] != '\0') {
            byte = *++at;
        } else if (password.form == WEIR_PASSWORD_URL_ENCODED && byte == '+') {
            byte = ' ';
        } else if (password.form == WEIR_PASSWORD_URL_ENCODED && byte == '%' && isxdigit((uint8_t)at[1]) && isxdigit((uint8_t)at[2]) &&
                   strncmp(at, "%00", 3) != 0) {
            byte = (char)strtol((const char[]){at[1], at[2], '\0'}, NULL, 16);
            at += 2;
        }
        *to++ = byte;
    }
    *to = '\0';
    return text;
}

static bool has_stored(struct weir_slice text)
{
    struct weir_slice name;
    return weir_secret_next_stored(&text, &name);
}

static const char *blank(const char *key, const char *value, bool blanks_all_suspected, struct weir_arena *arena)
{
    struct weir_buf out = {0};
    const char *copied = value;
    for (struct weir_password password = {0}; weir_password_next(key, value, &password);) {
        if (password.suspicion != 0 && !blanks_all_suspected && !has_stored(password.text)) {
            continue;
        }
        weir_buf_put(&out, copied, (size_t)((const char *)password.text.data - copied));
        weir_buf_put_u8(&out, '*');
        copied = (const char *)password.text.data + password.text.len;
    }
    if (out.len > 0) {
        weir_buf_put_str(&out, copied);
        value = weir_arena_strndup(arena, out.data, out.len);
    }
    weir_buf_fini(&out);
    return value;
}

const char *weir_password_blank(const char *key, const char *value, struct weir_arena *arena)
{
    return blank(key, value, false, arena);
}

static bool has_stored_suspected(const char *key, const char *value)
{
    for (struct weir_password password = {0}; weir_password_next(key, value, &password);) {
        if (password.suspicion != 0 && has_stored(password.text)) {
            return true;
        }
    }
    return false;
}

bool weir_password_rest_equal(const char *key, const char *value, const char *other)
{
    struct weir_arena *arena = weir_arena_create(0);
    bool is_stored = has_stored_suspected(key, value) || has_stored_suspected(key, other);
    bool is_equal = strcmp(blank(key, value, is_stored, arena), blank(key, other, is_stored, arena)) == 0;
    weir_arena_destroy(arena);
    return is_equal;
}
