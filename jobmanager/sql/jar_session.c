#include "jobmanager/sql/jar_session.h"

#include "common/base/code_switch.h"
#include "common/base/level.h"
#include "common/catalog/jar_table.h"
#include "jobmanager/plan/jars/jar_nodes.h"
#include "jobmanager/plan/jars/jar_request.h"
#include "jobmanager/sql/function_files.h"
#include "jobmanager/sql/session_private.h"

#include <fnmatch.h>

const char *weir_jar_session_list_jars(void *ctx)
{
    struct weir_sql_session *session = ctx;
    struct weir_sql_texts uris = weir_function_files_added(session, WEIR_LANGUAGE_JAVA);
    struct weir_buf text = {0};
    for (uint32_t i = 0; i < uris.count; i++) {
        weir_buf_put_fmt(&text, "%s\n", uris.items[i]);
    }
    const char *joined = uris.count > 0 ? weir_arena_strndup(session->arena, text.data, text.len) : "";
    weir_buf_fini(&text);
    return joined;
}

static struct weir_question question_of(struct weir_slice call, const char *database)
{
    return (struct weir_question){.kind = WEIR_QUESTION_JAR, .call = call, .database = database};
}

const char *weir_jar_session_ask(void *ctx, struct weir_slice call, const char *subject, struct weir_expr_pos pos)
{
    struct weir_sql_session *session = ctx;
    return weir_sql_questions_ask(&session->questions, question_of(call, WEIR_DEFAULT_DATABASE), subject, pos);
}

/* Most connectors exist only for Flink 1.x. Those for 2.x say so in their names, as in flink-connector-kafka-4.0.0-2.0.jar. */
static enum weir_flink guess_runtime(const struct weir_function_def *def)
{
    static const char *const patterns[] = {"*flink*-*.*-2.[0-9].jar", "*flink-2.[0-9]*", "*flink2.[0-9]*", "flink-*-2.[0-9].[0-9].jar"};
    enum { OWN_VERSIONS = 3 }; /* the last pattern also fits connectors with versions of their own, such as CDC 2.4.2 */
    for (uint32_t i = 0; i < def->nfiles; i++) {
        for (size_t k = 0; k < sizeof(patterns) / sizeof(patterns[0]); k++) {
            if (fnmatch(patterns[k], def->files[i].name, 0) == 0 && (k < OWN_VERSIONS || strstr(def->files[i].name, "connector") == NULL)) {
                return WEIR_FLINK_2_2;
            }
        }
    }
    return WEIR_FLINK_1_20;
}

static bool add_jars(struct weir_sql_session *session, struct weir_table_spec *table, struct weir_expr_pos pos)
{
    struct weir_error err;
    if (session->settings.level != 0 && session->settings.level < WEIR_LEVEL_0_16) {
        weir_sql_problem(session->problems, pos, "`%s` needs a connector from a JAR, which needs Weir %s; finish upgrading the cluster",
                         table->name, weir_level_release(WEIR_LEVEL_0_16));
        return false;
    }
    if (weir_config_check_code(session->context.cluster, &err) != WEIR_OK) {
        weir_sql_problem(session->problems, pos, "`%s` needs a connector from a JAR: %s", table->name, err.text);
        return false;
    }
    const struct weir_sql_routine routine = {.code.text = ""};
    const struct weir_sql_function function = {.name = table->name, .routine = &routine, .language = WEIR_LANGUAGE_JAVA};
    struct weir_user_call *call = weir_arena_zalloc(session->arena, sizeof(*call));
    if (!weir_function_def_for_host(session, &function, pos, session->arena, &call->def)) {
        return false;
    }
    call->def.flink = call->def.has_flink ? call->def.flink : guess_runtime(&call->def);
    call->def.has_flink = true;
    table->call = call;
    return true;
}

bool weir_jar_session_bind_table(struct weir_sql_session *session, struct weir_table_spec *table, enum weir_table_role role,
                                 struct weir_expr_pos pos)
{
    if (!add_jars(session, table, pos)) {
        return false;
    }
    weir_sql_questions_note_hosted(&session->questions, weir_arena_fmt(session->problems->arena, "table `%s`", table->name), pos);
    if (role != WEIR_ROLE_SOURCE) {
        return true;
    }
    if (session->previews) {
        weir_sql_problem(session->context.notices, pos,
                         "table `%s` is hosted, so its connector reads as it does for a job, and may acknowledge messages", table->name);
    }
    struct weir_planner *planner = session->planner != NULL ? session->planner : weir__session_planner(session);
    return planner != NULL && weir_jar_nodes_describe_source(planner, table, pos);
}

bool weir_jar_session_redirect(struct weir_sql_session *session, struct weir_question *question, struct weir_expr_pos pos)
{
    static const char *const kinds[WEIR_QUESTION_JAR] = {
        [WEIR_QUESTION_DATABASES] = "databases",
        [WEIR_QUESTION_TABLES] = "tables",
        [WEIR_QUESTION_SHAPE] = "shape",
        [WEIR_QUESTION_IDENTITY] = "identity",
        [WEIR_QUESTION_MAKE_TABLE] = "create table",
        [WEIR_QUESTION_MAKE_DATABASE] = "create database",
        [WEIR_QUESTION_DROP_TABLE] = "drop table",
    };
    struct weir_table_spec *table = &question->table;
    if (kinds[question->kind] == NULL) {
        weir_sql_problem(session->problems, pos,
                         "a database cannot be copied from or into the catalog of a JAR; write an INSERT for each table");
        return false;
    }
    if (!add_jars(session, table, pos)) {
        return false;
    }
    struct weir_buf json = {0};
    weir_jar_request_begin(kinds[question->kind], table, &json);
    if (question->kind == WEIR_QUESTION_DROP_TABLE) {
        weir_jar_request_put_text("identity", weir_arena_fmt(session->arena, "%.*s", WEIR_SLICE_ARG(question->definition)), &json);
    }
    *question = question_of(weir_jar_request_encode(table, table->name, weir_buf_slice(&json), NULL, session->arena), question->database);
    weir_buf_fini(&json);
    return true;
}
