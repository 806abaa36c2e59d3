#include "common/layout/hosted_options.h"

#include "common/base/arena.h"
#include "common/catalog/password.h"

#include <fnmatch.h>

static bool names_data(const char *key)
{
    static const char *const patterns[] = {"connector",   "path",          "*warehouse",  "*database",  "*database-name",
                                           "schema-name", "*table",        "*table-name", "collection", "topic",
                                           "topics",      "topic-pattern", "stream",      "stream.arn"};
    for (size_t i = 0; i < sizeof(patterns) / sizeof(patterns[0]); i++) {
        if (fnmatch(patterns[i], key, 0) == 0) {
            return true;
        }
    }
    return false;
}

/* NULL if the option is not set. */
static const char *value_of(const struct weir_user_call *call, const char *key, struct weir_arena *arena)
{
    for (const struct weir_argument *arg = call->args; arg < call->args + call->nargs; arg++) {
        if (strcmp(arg->name, key) == 0) {
            return weir_arena_strndup(arena, arg->constant.bytes.data, arg->constant.bytes.len);
        }
    }
    return NULL;
}

const char *weir_hosted_options_compare(const struct weir_user_call *saved, const struct weir_user_call *now, struct weir_buf *notes,
                                        struct weir_arena *arena)
{
    for (uint32_t i = 0; i < saved->nargs + now->nargs; i++) {
        const char *key = i < saved->nargs ? saved->args[i].name : now->args[i - saved->nargs].name;
        const char *was = value_of(saved, key, arena), *is = value_of(now, key, arena);
        if (was != NULL && (i >= saved->nargs || (is != NULL && weir_password_rest_equal(key, was, is)))) {
            continue;
        }
        if (names_data(key)) {
            return weir_arena_fmt(arena, "the option '%s' has changed, so the table has other data", key);
        }
        weir_buf_put_fmt(notes, "%sthe option '%s' has changed", notes->len > 0 ? "; " : "", key);
    }
    return NULL;
}
