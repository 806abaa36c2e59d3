/*
 * Functions that know what characters are: case and classes by Unicode's rules, in no language's
 * variant of them.
 */
#include "common/expr/fn_row.h"
#include "common/expr/scan.h"

#include <unicase.h>
#include <unictype.h>

enum { CASE_GROWTH_MAX = 3, UNICODE_BYTE_EFFORT = 16 };

/* Changes the case of ASCII text; false when it met anything else. */
static bool change_ascii(const uint8_t *restrict from, uint8_t *restrict to, uint32_t len, uint8_t first_letter)
{
    uint8_t all = 0;
    for (uint32_t n = 0; n < len; n++) {
        uint8_t letter = (uint8_t)(from[n] - first_letter) < 26;
        to[n] = (uint8_t)(from[n] ^ letter << 5);
        all |= from[n];
    }
    return all < 0x80;
}

static size_t valid_bytes(struct weir_slice text)
{
    size_t len = 0;
    uint32_t code;
    for (size_t bytes = 1; bytes > 0 && len < text.len; len += bytes) {
        bytes = weir_text_decode(weir_slice(text.data + len, text.len - len), &code);
    }
    return len;
}

/* A byte that is not UTF-8 stays as it is. */
static enum weir_rc change_unicode(struct weir_fn_row *row, bool upper)
{
    struct weir_slice rest = weir__row_text(row, 0);
    enum weir_rc rc = weir__fn_spend(row->call, rest.len * UNICODE_BYTE_EFFORT);
    if (rc != WEIR_OK) {
        return rc;
    }
    weir_buf_clear(&row->scratch);
    while (rest.len > 0) {
        struct weir_slice valid = weir__scan_bytes(&rest, valid_bytes(rest));
        size_t len = CASE_GROWTH_MAX * valid.len + 1;
        uint8_t *room = weir_buf_reserve(&row->scratch, len);
        const uint8_t *changed = (upper ? u8_toupper : u8_tolower)(valid.data, valid.len, NULL, NULL, room, &len);
        weir_assert(changed == room);
        row->scratch.len += len;
        weir_buf_put_slice(&row->scratch, weir__scan_bytes(&rest, 1));
    }
    return weir__row_give_scratch(row);
}

static enum weir_rc change_case(struct weir_fn_call *call, bool upper)
{
    size_t total = 0;
    WEIR_EACH_ROW(call, i) {
        total += weir__vec_valid(&call->out, i) ? WEIR_VEC(&call->args[0], struct weir_str, i).len : 0;
    }
    uint8_t *to = weir_arena_alloc(call->arena, total + 1);
    struct weir_fn_row row = {.call = call};
    enum weir_rc rc = WEIR_OK;
    WEIR_EACH_ROW(call, i) {
        struct weir_str text = WEIR_VEC(&call->args[0], struct weir_str, i);
        text.len = weir__vec_valid(&call->out, i) ? text.len : 0;
        if (change_ascii(text.data, to, text.len, upper ? 'a' : 'A')) {
            WEIR_OUT(call, struct weir_str)[i] = weir__str(to, text.len);
            to += text.len;
        } else if (rc == WEIR_OK) {
            row.index = i;
            rc = change_unicode(&row, upper);
        }
    }
    weir_buf_fini(&row.scratch);
    return rc;
}

enum weir_rc weir__fn_upper(struct weir_fn_call *call)
{
    return change_case(call, true);
}

enum weir_rc weir__fn_lower(struct weir_fn_call *call)
{
    return change_case(call, false);
}

WEIR_ROW_KERNEL(initcap, WEIR_NULL_IF_ANY)
{
    bool in_word = false;
    for (struct weir_slice rest = weir__row_text(row, 0); rest.len > 0;) {
        uint32_t code = weir__scan_char(&rest);
        weir_text_encode(&row->scratch, in_word ? uc_tolower(code) : uc_totitle(code));
        in_word = uc_is_general_category_withtable(code, UC_CATEGORY_MASK_L | UC_CATEGORY_MASK_M | UC_CATEGORY_MASK_Nd);
    }
    return weir__row_give_scratch(row);
}

WEIR_ROW_KERNEL(ascii, WEIR_NULL_IF_ANY)
{
    struct weir_slice text = weir__row_text(row, 0);
    return weir__row_give_integer(row, text.len == 0 ? 0 : weir__scan_char(&text));
}

WEIR_ROW_KERNEL(chr, WEIR_NULL_IF_ANY)
{
    int64_t number = weir__row_value(row, 0).u.i64;
    if (number >= 0) {
        weir_text_encode(&row->scratch, (uint32_t)(number % 256));
    }
    return weir__row_give_scratch(row);
}

/* --- tests, which are FALSE for NULL and for the empty string --- */

static enum weir_rc give_whether_all(struct weir_fn_row *row, uint32_t categories)
{
    struct weir_slice rest = weir__row_text_or_empty(row, 0);
    bool all = rest.len > 0;
    while (all && rest.len > 0) {
        all = uc_is_general_category_withtable(weir__scan_char(&rest), categories);
    }
    return weir__row_give_boolean(row, all);
}

WEIR_ROW_KERNEL(is_alpha, WEIR_NULL_IF_ANY)
{
    return give_whether_all(row, UC_CATEGORY_MASK_L);
}

WEIR_ROW_KERNEL(is_digit, WEIR_NULL_IF_ANY)
{
    return give_whether_all(row, UC_CATEGORY_MASK_Nd);
}

static void put_translation(uint32_t code, struct weir_slice from, struct weir_slice to, struct weir_buf *out)
{
    while (from.len > 0) {
        const uint8_t *replacement = to.data;
        if (to.len > 0) {
            (void)weir__scan_char(&to);
        }
        if (weir__scan_char(&from) == code) {
            weir_buf_put(out, replacement, (size_t)(to.data - replacement));
            return;
        }
    }
    weir_text_encode(out, code);
}

WEIR_ROW_KERNEL(translate, WEIR_NULL_IF_FIRST)
{
    enum { FROM_BYTES_MAX = 4096 };
    struct weir_slice text = weir__row_text(row, 0), from = weir__row_text_or_empty(row, 1);
    if (from.len > FROM_BYTES_MAX) {
        return weir__fn_fail(row->call, "the characters to replace have more than %d bytes", FROM_BYTES_MAX);
    }
    enum weir_rc rc = weir__fn_spend(row->call, text.len * from.len);
    while (rc == WEIR_OK && text.len > 0) {
        if (text.data[0] < 0x80 && memchr(from.data, text.data[0], from.len) == NULL) {
            weir_buf_put_u8(&row->scratch, *weir__scan_bytes(&text, 1).data);
        } else {
            put_translation(weir__scan_char(&text), from, weir__row_text_or_empty(row, 2), &row->scratch);
        }
    }
    return rc == WEIR_OK ? weir__row_give_scratch(row) : rc;
}
