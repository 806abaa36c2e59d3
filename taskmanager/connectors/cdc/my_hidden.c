#include "taskmanager/connectors/cdc/my_hidden.h"

#include "common/catalog/copy_marks.h"
#include "common/expr/grok.h"
#include "taskmanager/connectors/cdc/my_check.h"
#include "taskmanager/connectors/jdbc/jdbc_catalog.h"
#include "taskmanager/io/client/client_warning.h"

static bool matches(const char *pattern, const char *name)
{
    struct weir_grok *regex = NULL;
    struct weir_error ignored;
    bool is_match = pattern != NULL && weir_grok_create(pattern, WEIR_GROK_REGEX, &regex, &ignored) == WEIR_OK &&
                    weir_grok_match(regex, weir_slice_str(name)) == WEIR_OK;
    weir_grok_destroy(regex);
    return is_match;
}

static bool is_chosen(const struct weir_cdc_link *link, const char *schema, const char *name)
{
    const struct weir_jobgraph *graph = weir_client_ctx(link->client)->graph;
    return link->nmembers > 0 && link->members[0].follows && graph != NULL && strcmp(link->members[0].schema, schema) == 0 &&
           matches(weir_copy_setting(graph, WEIR_SETTING_INCLUDED), name) &&
           !matches(weir_copy_setting(graph, WEIR_SETTING_EXCLUDED), name);
}

/* A table that the catalog shows is left to the leader's next schema check. A SELECT on it could wait for a lock. */
enum weir_rc weir__my_hidden_note(struct weir_cdc_link *link, const char *schema, const char *name, struct weir_error *err)
{
    struct weir_jdbc_session *session = &link->session;
    int64_t is_hidden = 0;
    bool may_read = true;
    if (!is_chosen(link, schema, name)) {
        return WEIR_OK;
    }
    weir__jdbc_put(session,
                   "SELECT count(*) = 0 AND ?" WEIR_JDBC_NOT_CURSORS
                   " FROM information_schema.tables WHERE table_schema = ? AND table_name = ?",
                   name, schema, name);
    enum weir_rc rc = weir__jdbc_run(session, &is_hidden, err);
    if (rc != WEIR_OK || is_hidden == 0) {
        return rc;
    }
    struct weir_arena *of_session = session->arena;
    session->arena = weir_arena_create(0);
    const char *quoted = weir_arena_fmt(session->arena, "%s.%s", weir__jdbc_quote(session, schema), weir__jdbc_quote(session, name));
    rc = weir__my_check_access(session, quoted, &may_read, err);
    if (rc == WEIR_OK && !may_read) {
        weir_client_warn_of(link->client, WEIR_WARN_COPY_TABLE_SKIPPED, name, NULL,
                            "the table `%s` is not copied: the binlog has its changes, but this user may not read it. Grant the user "
                            "SELECT on %s, or exclude the table",
                            name, quoted);
    }
    weir_arena_destroy(session->arena);
    session->arena = of_session;
    return rc;
}
