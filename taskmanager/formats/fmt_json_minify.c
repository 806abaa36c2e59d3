/* Gives the text of a JSON object or array that is read as a STRING. Flink serializes such a value again. */
#include "common/data/number.h"
#include "common/plan/warning_codes.h"
#include "taskmanager/formats/fmt_json_read.h"

static void put_string(const struct weir_json_string *string, struct weir_buf *scratch, struct weir_buf *out)
{
    weir_buf_clear(scratch);
    weir_json_unescape(string, weir_buf_reserve(scratch, string->text_len + 1));
    uint8_t *to = weir_buf_reserve(out, WEIR_JSON_STRING_BYTES_MAX(string->text_len));
    out->len += (size_t)(weir_json_write_string(weir_slice(scratch->data, string->text_len), to) - to);
}

static void put_number(const struct weir_json_number *number, struct weir_buf *out)
{
    bool is_integer = true;
    for (size_t i = 0; i < number->text.len; i++) {
        is_integer &= strchr(".eE", number->text.data[i]) == NULL;
    }
    char digits[WEIR_NUMBER_TEXT_MAX];
    double value = 0;
    bool is_double = !is_integer && weir_json_number_f64(number, &value) == WEIR_OK;
    weir_buf_put_slice(out, is_double ? weir_slice(digits, weir_f64_write(value, digits)) : number->text);
}

/* The value has been validated. */
static struct weir_slice minify(struct json_decoder *decoder, struct weir_slice value)
{
    struct weir_json json = weir_json(value);
    struct weir_json_string string;
    struct weir_json_number number;
    json.lenient = true;
    weir_buf_clear(&decoder->minified);
    for (; json.at < json.end; weir_json_skip_blank(&json)) {
        const uint8_t *token = json.at;
        if (*token == '"' && weir_json_string(&json, &string)) {
            put_string(&string, &decoder->scratch, &decoder->minified);
        } else if (*token >= '0' && *token <= '9' && weir_json_number(&json, &number)) {
            put_number(&number, &decoder->minified);
        } else {
            weir_buf_put_u8(&decoder->minified, *token);
            json.at = token + 1;
        }
    }
    return weir_buf_slice(&decoder->minified);
}

struct weir_slice weir__json_value_text(struct json_decoder *decoder, const struct json_member *member, struct weir_slice value)
{
    if (value.data[0] != '{' && value.data[0] != '[') {
        return value;
    }
    if (decoder->minifies) {
        return minify(decoder, value);
    }
    if (decoder->minify_checks == 0 || decoder->base.warning != NULL) {
        return value;
    }
    decoder->minify_checks--;
    if (!weir_slice_eq(minify(decoder, value), value)) {
        decoder->minify_checks = 0;
        decoder->base.warning_code = WEIR_WARN_JSON_TEXT_KEPT;
        decoder->base.warning = weir_arena_fmt(decoder->arena,
                                               "\"%.96s\" has the original text of a JSON object or array, which Flink would minify; "
                                               "set the format's option decode.minify to 'true' for that, or to 'false' to keep it",
                                               member->path);
    }
    return value;
}
