/* Short ways to the members of Iceberg's JSON. All accept NULL, and values of any kind. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_JSON_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_JSON_H

#include "common/base/arena.h"
#include "common/base/buf.h"

#include <jansson.h>

static inline const char *ice_json_text(const json_t *object, const char *key, const char *otherwise)
{
    const char *text = json_string_value(json_object_get(object, key));
    return text != NULL ? text : otherwise;
}

/* NULL if the member is no text. */
static inline const char *ice_json_copy(const json_t *object, const char *key, struct weir_arena *arena)
{
    const char *text = ice_json_text(object, key, NULL);
    return text != NULL ? weir_arena_strdup(arena, text) : NULL;
}

static inline int64_t ice_json_number(const json_t *object, const char *key, int64_t otherwise)
{
    const json_t *number = json_object_get(object, key);
    return json_is_integer(number) ? json_integer_value(number) : otherwise;
}

/* -1 if the member is missing, or cannot be the id of a field, a schema or a spec. */
static inline int32_t ice_json_id(const json_t *object, const char *key)
{
    int64_t id = ice_json_number(object, key, -1);
    return id >= 0 && id <= INT32_MAX ? (int32_t)id : -1;
}

/* NULL if the text is no object or array. */
static inline json_t *ice_json_parse(struct weir_slice text)
{
    return text.len == 0 ? NULL : json_loadb((const char *)text.data, text.len, 0, NULL);
}

static inline int ice_json_on_text(const char *text, size_t len, void *out)
{
    weir_buf_put(out, text, len);
    return 0;
}

static inline void ice_json_put(const json_t *json, struct weir_buf *out)
{
    (void)json_dump_callback(json, ice_json_on_text, out, JSON_COMPACT | JSON_ENCODE_ANY);
}

/* The text of a value, in the arena. */
static inline const char *ice_json_print(const json_t *json, struct weir_arena *arena)
{
    struct weir_buf text = {0};
    ice_json_put(json, &text);
    const char *copy = weir_arena_strndup(arena, text.len > 0 ? (const char *)text.data : "", text.len);
    weir_buf_fini(&text);
    return copy;
}

#endif
