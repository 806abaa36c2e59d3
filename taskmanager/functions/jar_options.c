#include "taskmanager/functions/jar_options.h"

#include "common/catalog/secret.h"
#include "common/sql/sql_ast.h"

WEIR_SQL_LIST(arguments, struct weir_argument);

static enum weir_rc add_resolved(struct weir_argument option, struct weir_arena *arena, struct arguments *all, struct weir_error *err)
{
    const char *rest = weir_arena_fmt(arena, "%.*s", WEIR_SLICE_ARG(option.constant.bytes));
    struct weir_buf value = {0};
    for (const char *at = strstr(rest, "${"); at != NULL; at = strstr(at + 1, "${")) {
        size_t len = 2 + strcspn(at + 2, "${}");
        const char *reference = weir_arena_strndup(arena, at, len + (at[len] == '}')), *resolved = NULL;
        if (!weir_secret_whole(reference)) {
            continue;
        }
        if (weir_secret_resolve(reference, arena, &resolved, err) != WEIR_OK) {
            weir_buf_fini(&value);
            return weir_error_prefix(err, "option \"%s\"", option.name);
        }
        struct weir_argument password = option;
        password.name = "$password";
        password.constant.bytes = weir_slice_str(resolved);
        WEIR_SQL_ADD(arena, *all, password);
        weir_buf_put_fmt(&value, "%.*s%s", (int)(at - rest), rest, resolved);
        rest = at + strlen(reference);
    }
    weir_buf_put_str(&value, rest);
    option.constant.bytes = weir_arena_slice(arena, weir_buf_slice(&value));
    weir_buf_fini(&value);
    WEIR_SQL_ADD(arena, *all, option);
    return WEIR_OK;
}

enum weir_rc weir_jar_options_put(const struct weir_user_call *call, struct weir_buf *out, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct arguments all = {0};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < call->nargs; i++) {
        if (call->args[i].form == WEIR_ARGUMENT_CONSTANT) {
            rc = add_resolved(call->args[i], arena, &all, err);
        } else { /* the key of a lookup */
            WEIR_SQL_ADD(arena, all, call->args[i]);
        }
    }
    if (rc == WEIR_OK) {
        weir_function_put_arguments(out, all.items, all.count);
    }
    weir_arena_destroy(arena);
    return rc;
}
