#include "jobmanager/sql/function_files.h"

#include "common/base/code_switch.h"
#include "common/base/level.h"
#include "jobmanager/sql/session_private.h"

#define JARS_KEY "pipeline.jars"
#define PYTHON_KEY "python.files"

/* Flink separates jars by semicolons, and Python's files by commas. */
static void add_parts(struct weir_arena *arena, const char *list, struct weir_sql_texts *parts)
{
    for (const char *at = list != NULL ? list : ""; *(at += strspn(at, ",; ")) != '\0'; at += strcspn(at, ",;")) {
        size_t len = strcspn(at, ",;");
        while (at[len - 1] == ' ') {
            len--;
        }
        WEIR_SQL_ADD(arena, *parts, weir_arena_strndup(arena, at, len));
    }
}

struct weir_sql_texts weir_function_files_added(struct weir_sql_session *session, enum weir_language language)
{
    struct weir_sql_texts uris = {0};
    for (uint32_t i = 0; language == WEIR_LANGUAGE_JAVA && i < session->jars.count; i++) {
        WEIR_SQL_ADD(session->arena, uris, session->jars.items[i]);
    }
    if (language == WEIR_LANGUAGE_JAVA || language == WEIR_LANGUAGE_PYTHON) {
        add_parts(session->arena, weir_sql_settings_get(&session->settings, language == WEIR_LANGUAGE_JAVA ? JARS_KEY : PYTHON_KEY), &uris);
    }
    return uris;
}

/* Returns NULL if the file cannot be added. */
static const char *uri_of(struct weir_sql_session *session, const char *path)
{
    const char *uri = NULL;
    struct weir_error ignored;
    bool has_level = session->settings.level == 0 || session->settings.level >= WEIR_LEVEL_0_6;
    bool may = has_level && (session->replaying || weir_config_has_code(session->context.cluster));
    return may && weir_code_files_find(session->code_files, path, &uri, &ignored) == WEIR_OK ? weir_arena_strdup(session->arena, uri)
                                                                                             : NULL;
}

static const char *why_unused(const struct weir_sql_session *session)
{
    return weir_config_has_code(session->context.cluster) ? "the file was not uploaded" : "functions.code is off";
}

bool weir_function_files_set(struct weir_sql_session *session, struct weir_sql_option option)
{
    if (strcmp(option.key.text, JARS_KEY) != 0 && strcmp(option.key.text, PYTHON_KEY) != 0) {
        return false;
    }
    struct weir_sql_texts paths = {0};
    add_parts(session->arena, option.value.text, &paths);
    struct weir_buf uris = {0};
    for (uint32_t i = 0; i < paths.count; i++) {
        const char *uri = uri_of(session, paths.items[i]);
        if (uri == NULL) {
            weir_sql_problem(session->context.notices, option.key.pos, "%s has no effect for %.200s: %s", option.key.text, paths.items[i],
                             why_unused(session));
        } else if (strpbrk(uri, ",;") != NULL) {
            weir_sql_problem(session->problems, option.value.pos, "%s: the name of a file cannot have `,` or `;`", option.key.text);
        } else {
            weir_buf_put_fmt(&uris, "%s%s", uris.len > 0 ? "," : "", uri);
        }
    }
    if (uris.len > 0) {
        option.value.text = weir_arena_strndup(session->arena, uris.data, uris.len);
        weir_sql_settings_set(&session->settings, option);
    } else {
        weir_sql_settings_reset(&session->settings, option.key);
    }
    weir_buf_fini(&uris);
    return true;
}

static const char *last_part(const char *path)
{
    return strrchr(path, '/') != NULL ? strrchr(path, '/') + 1 : path;
}

/* A jar replaces an earlier one of its name, which is mostly an older build of it. */
void weir_function_files_change(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    const char *path = statement->subject.text;
    const char *uri = uri_of(session, path);
    bool adds = statement->kind == WEIR_SQL_ADD_JAR;
    if (adds && uri == NULL) {
        weir_sql_problem(session->context.notices, statement->pos, "ADD JAR has no effect, so only built-in connectors are available: %s",
                         why_unused(session));
        return;
    }
    uint32_t count = session->jars.count;
    session->jars.count = 0;
    for (uint32_t i = 0; i < count; i++) {
        const char *jar = session->jars.items[i];
        bool is_same = adds ? strcmp(strchr(jar + strlen(WEIR_CODE_SCHEME), '/'), strchr(uri + strlen(WEIR_CODE_SCHEME), '/')) == 0
                            : strcmp(last_part(jar), last_part(path)) == 0;
        if (!is_same) {
            session->jars.items[session->jars.count++] = jar;
        }
    }
    if (adds) {
        WEIR_SQL_ADD(session->arena, session->jars, uri);
        weir__session_check_room(session, statement->pos);
    } else if (session->jars.count == count) {
        weir_sql_problem(session->context.notices, statement->subject.pos, "no such jar was added; SHOW JARS lists them");
    }
}
