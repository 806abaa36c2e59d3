#include "taskmanager/connectors/iceberg/ice_refusal.h"

#include "common/base/visible.h"
#include "taskmanager/connectors/iceberg/ice_json.h"

#define SPACES " \t\r\n"

enum { TEXT_BYTES_MAX = 250, READ_BYTES_MAX = 4096 };

/* NULL if the JSON has no message. */
static const char *message_of(const json_t *json, struct weir_arena *arena)
{
    const json_t *error = json_object_get(json, "error");
    const char *code = json_string_value(error), *description = ice_json_text(json, "error_description", NULL);
    if (code != NULL && description != NULL) {
        return weir_arena_fmt(arena, "%s: %s", code, description);
    }
    const char *outer = ice_json_text(json, "message", ice_json_text(json, "Message", code));
    return ice_json_text(error, "message", ice_json_text(error, "type", outer));
}

static void cut_at_credentials(char *text)
{
    static const char *const marks[] = {"Bearer ", "Basic ", "x-amz-security-token", "AWS4-HMAC", "client_secret="};
    for (size_t i = 0; i < sizeof(marks) / sizeof(marks[0]); i++) {
        char *found = strcasestr(text, marks[i]);
        if (found != NULL) {
            memcpy(found, "...", sizeof("..."));
        }
    }
}

static void put_words(const char *text, struct weir_buf *out)
{
    for (text += strspn(text, SPACES); *text != '\0'; text += strspn(text, SPACES)) {
        size_t len = strcspn(text, SPACES), before = out->len;
        weir_buf_put_str(out, before > 0 ? " " : "");
        weir_visible_put(out, weir_slice(text, len), false);
        if (out->len > TEXT_BYTES_MAX) {
            out->len = before;
            weir_buf_put_str(out, "...");
            return;
        }
        text += len;
    }
}

const char *weir__ice_refusal_text(struct weir_slice body, bool needs_json, struct weir_arena *arena)
{
    json_t *json = ice_json_parse(body);
    const char *message = message_of(json, arena);
    struct weir_slice chosen = message != NULL ? weir_slice_str(message) : needs_json || body.len == 0 ? weir_slice_str("") : body;
    char *text = weir_arena_fmt(arena, "%.*s", chosen.len < READ_BYTES_MAX ? (int)chosen.len : READ_BYTES_MAX, (const char *)chosen.data);
    json_decref(json);
    cut_at_credentials(text);
    struct weir_buf line = {0};
    put_words(text, &line);
    const char *result = line.len > 0 ? weir_arena_strndup(arena, line.data, line.len) : "";
    weir_buf_fini(&line);
    return result;
}
