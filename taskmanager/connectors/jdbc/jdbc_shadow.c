#include "taskmanager/connectors/jdbc/jdbc_shadow.h"

#include "common/catalog/shadow_name.h"
#include "taskmanager/connectors/jdbc/jdbc_mapping.h"
#include "taskmanager/connectors/jdbc/jdbc_obstacles.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/client/outage.h"

/* --- old tables --- */

static const char *quote_beside(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const char *name)
{
    return weir_arena_fmt(session->arena, "%s.%s", weir__jdbc_quote(session, table->schema), weir__jdbc_quote(session, name));
}

/* *out_name stays NULL if all names are taken. */
static enum weir_rc find_free_old_name(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const char **out_name,
                                       struct weir_error *err)
{
    for (uint32_t number = 1; number <= WEIR_SHADOW_OLD_MAX && *out_name == NULL; number++) {
        struct weir_jdbc_table found = {0};
        const char *name = weir_shadow_old_name(table->name, number, session->arena);
        if (weir__jdbc_find_table(session, table->schema, name, &found, err) != WEIR_OK) {
            return err->rc;
        }
        *out_name = found.name == NULL ? name : NULL;
    }
    return WEIR_OK;
}

/* A PostgreSQL view that was created just before the swap, after its obstacles were checked, has followed the old table. */
enum weir_rc weir__jdbc_shadow_warn_of_old(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_error *err)
{
    static const char of_mysql[] = "SELECT table_name, NULL FROM information_schema.tables WHERE table_schema = ? AND table_name IN (";
    static const char of_postgres[] =
        "SELECT relname, (SELECT min(ev_class::regclass::text) FROM pg_depend JOIN pg_rewrite r ON classid = 'pg_rewrite'::regclass AND "
        "objid = r.oid WHERE refclassid = 'pg_class'::regclass AND refobjid = c.oid) "
        "FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace WHERE nspname = ? AND relname IN (";
    weir__jdbc_put(session, weir__jdbc_is_mysql(session) ? of_mysql : of_postgres, table->schema);
    for (uint32_t number = 1; number <= WEIR_SHADOW_OLD_MAX; number++) {
        weir__jdbc_put(session, number == 1 ? "?" : ", ?", weir_shadow_old_name(table->name, number, session->arena));
    }
    weir__jdbc_put(session, ") ORDER BY 1");
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 2, err)) == WEIR_OK) {
        const struct weir_slice *cells = session->link->cells;
        const char *old = quote_beside(session, table, weir_arena_strndup(session->arena, cells[0].data, cells[0].len));
        if (cells[1].data != NULL) {
            weir_client_warn(session->client, WEIR_WARN_OLD_TABLE_KEPT,
                             "it was rebuilt, but the view %.*s reads the old table %s, which is no longer updated. Create the view again",
                             WEIR_SLICE_ARG(cells[1]), old);
        } else {
            weir_client_warn(session->client, WEIR_WARN_OLD_TABLE_KEPT, WEIR_SHADOW_OLD_WARNING "%s", old);
        }
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* --- obstacles --- */

/* LIKE copies defaults, indexes, statistics, and constraints other than foreign keys. All else refers to the table by its oid. */
static void put_postgres_question(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                  const struct weir_jdbc_table *shadow)
{
    weir__jdbc_put(session,
                   "WITH t AS (SELECT oid AS id, to_regclass(?) AS shadow, * FROM pg_class WHERE oid = to_regclass(?)) "
                   "SELECT 'it is partitioned, or part of an inheritance tree' FROM t WHERE relkind <> 'r' OR EXISTS ("
                   "SELECT FROM pg_inherits WHERE id IN (inhrelid, inhparent)) "
                   "UNION ALL SELECT 'it has row security' FROM t WHERE relrowsecurity "
                   "UNION ALL SELECT concat('the publication ', pubname, ' has it') FROM pg_publication_tables "
                   "WHERE schemaname = ? AND tablename = ? "
                   "UNION ALL SELECT 'this user or its owner cannot create tables in its schema' FROM t "
                   "WHERE NOT (has_schema_privilege(relnamespace, 'CREATE') AND has_schema_privilege(relowner, relnamespace, 'CREATE')) "
                   "UNION ALL SELECT concat(pg_describe_object(classid, objid, objsubid), ' depends on the table') FROM t JOIN pg_depend "
                   "ON (refclassid, refobjid) IN (('pg_class'::regclass, id), ('pg_type'::regclass, reltype)) "
                   "WHERE deptype <> 'i' AND CASE classid WHEN 'pg_attrdef'::regclass THEN false "
                   "WHEN 'pg_statistic_ext'::regclass THEN false "
                   "WHEN 'pg_class'::regclass THEN objid <> id AND NOT EXISTS (SELECT FROM pg_index WHERE indexrelid = objid) "
                   "WHEN 'pg_constraint'::regclass THEN EXISTS (SELECT FROM pg_constraint WHERE oid = objid AND contype = 'f') "
                   "ELSE true END "
                   "UNION ALL SELECT 'it has an identity column' FROM t JOIN pg_attribute ON attrelid = id WHERE attidentity <> '' "
                   "UNION ALL SELECT concat('it has an index that ', shadow, ' lacks') FROM t WHERE shadow IS NOT NULL AND "
                   "(SELECT count(*) FROM pg_index WHERE indrelid = id) > (SELECT count(*) FROM pg_index WHERE indrelid = shadow)",
                   shadow != NULL ? shadow->quoted : NULL, table->quoted, table->schema, table->name);
}

/* MySQL's views and grants refer to a table by its name. */
static void put_mysql_question(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const struct weir_jdbc_table *shadow)
{
    weir__jdbc_put(session,
                   "SELECT 'it has a trigger' FROM information_schema.triggers WHERE event_object_schema = ? AND event_object_table = ? "
                   "UNION ALL SELECT 'a foreign key has it' FROM information_schema.referential_constraints WHERE "
                   "constraint_schema = ? AND table_name = ? OR unique_constraint_schema = ? AND referenced_table_name = ?",
                   table->schema, table->name, table->schema, table->name, table->schema, table->name);
    if (shadow != NULL) {
        weir__jdbc_put(session,
                       " UNION ALL SELECT ? FROM information_schema.statistics WHERE table_schema = ? AND table_name IN (?, ?) AND "
                       "seq_in_index = 1 HAVING sum(table_name = ?) > sum(table_name = ?)",
                       weir_arena_fmt(session->arena, "it has an index that %s lacks", shadow->name), table->schema, table->name,
                       shadow->name, table->name, shadow->name);
    }
}

/* No catalog table shows the privileges that come from roles. This statement always fails, and checks the privileges first. */
static enum weir_rc check_mysql_privileges(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const char **out_why,
                                           struct weir_error *err)
{
    const char *probe = quote_beside(session, table, "_weir_probe");
    weir_buf_put_fmt(&session->statement.sql, "RENAME TABLE %s TO %s", probe, probe);
    enum weir_rc rc = weir__jdbc_run(session, NULL, err);
    if (rc == WEIR_NOT_FOUND && session->link->was_denied) {
        *out_why = "this user lacks the ALTER, CREATE, DROP or INSERT privilege on the database";
    }
    return weir_client_is_outage(rc) ? rc : WEIR_OK;
}

/* Autovacuum, which has no user, yields to a session that waits for its lock. */
#define POSTGRES_LOCKS \
    "FROM pg_locks l WHERE relation = to_regclass(?) AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) " \
    "AND NOT EXISTS (SELECT FROM pg_stat_activity a WHERE a.pid = l.pid AND usesysid IS NULL)"

/* All tables of the job would wait with the swap for a long transaction. Other users' transactions hide their age, so this looks twice. */
static enum weir_rc find_long_postgres_lock(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, const char **out_why,
                                            struct weir_error *err)
{
    const char *holders = NULL, *ignored = NULL;
    weir__jdbc_put(session, "SELECT array_agg(virtualtransaction)::text " POSTGRES_LOCKS, table->quoted);
    enum weir_rc rc = weir__jdbc_ask_for_obstacle(session, &holders, err);
    if (rc != WEIR_OK || holders == NULL) {
        return rc;
    }
    weir__jdbc_put(session, "SELECT pg_sleep(" WEIR_JDBC_LOCK_WAIT_S ")::text");
    if (weir__jdbc_ask_for_obstacle(session, &ignored, err) != WEIR_OK) {
        return err->rc;
    }
    weir__jdbc_put(session,
                   "SELECT concat('a long transaction', ' of process ' || pid, ' is using the table') " POSTGRES_LOCKS
                   " AND virtualtransaction = ANY (?::text[]) ORDER BY pid",
                   table->quoted, holders);
    return weir__jdbc_ask_for_obstacle(session, out_why, err);
}

enum weir_rc weir__jdbc_shadow_find_obstacle(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                             const struct weir_jdbc_table *shadow, const char **out_why, struct weir_error *err)
{
    const char *old = NULL;
    (weir__jdbc_is_mysql(session) ? put_mysql_question : put_postgres_question)(session, table, shadow);
    if (weir__jdbc_ask_for_obstacle(session, out_why, err) != WEIR_OK || find_free_old_name(session, table, &old, err) != WEIR_OK) {
        return err->rc;
    }
    if (*out_why == NULL && old == NULL) {
        *out_why = "too many old tables are left from earlier rebuilds";
    }
    if (*out_why != NULL) {
        return WEIR_OK;
    }
    return weir__jdbc_is_mysql(session) ? check_mysql_privileges(session, table, out_why, err)
           : shadow != NULL             ? find_long_postgres_lock(session, table, out_why, err)
                                        : WEIR_OK;
}

/* --- steps --- */

/* Sends the session's query, each of whose rows is a statement. */
static enum weir_rc ask_for_statements(struct weir_jdbc_session *session, struct weir_buf *step, struct weir_error *err)
{
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        weir_buf_put_slice(step, session->link->cells[0]);
        weir_buf_put_u8(step, '\0');
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

enum weir_rc weir__jdbc_shadow_plan_creation(struct weir_jdbc_session *session, const struct weir_jdbc_table *table, struct weir_buf *step,
                                             struct weir_error *err)
{
    const char *shadow = quote_beside(session, table, weir_shadow_name(table->name, session->arena));
    if (weir__jdbc_is_mysql(session)) {
        weir_buf_put_fmt(step, "CREATE TABLE %s LIKE %s", shadow, table->quoted);
        weir_buf_put_u8(step, '\0');
        return WEIR_OK;
    }
    weir__jdbc_put(session,
                   "SELECT concat('CREATE ', CASE relpersistence WHEN 'u' THEN 'UNLOGGED ' END, 'TABLE ', ?::text, ' (LIKE ', ?::text, "
                   "' INCLUDING ALL)', (SELECT ' USING ' || quote_ident(amname) FROM pg_am WHERE oid = relam), "
                   "' WITH (' || array_to_string(reloptions, ', ') || ')', "
                   "(SELECT ' TABLESPACE ' || quote_ident(spcname) FROM pg_tablespace WHERE oid = reltablespace)) "
                   "FROM pg_class WHERE oid = to_regclass(?)",
                   shadow, table->quoted, table->quoted);
    return ask_for_statements(session, step, err);
}

/* Each step has the statements of one kind, since a new owner and a REVOKE also change other entries. The shadow may have
 * got default privileges that the table has lost. */
enum weir_rc weir__jdbc_shadow_plan_grants(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                           const struct weir_jdbc_table *shadow, struct weir_buf *step, struct weir_error *err)
{
    if (weir__jdbc_is_mysql(session)) {
        return WEIR_OK;
    }
    weir__jdbc_put(
        session,
        "WITH t AS (SELECT oid AS id, oid = to_regclass(?) AS is_shadow, relowner, relacl FROM pg_class "
        "WHERE oid IN (to_regclass(?), to_regclass(?))), "
        "lists AS (SELECT is_shadow, '' AS columns, coalesce(relacl, acldefault('r', relowner)) AS acl FROM t UNION ALL "
        "SELECT is_shadow, format(' (%I)', attname), attacl FROM t JOIN pg_attribute ON attrelid = id WHERE attname IN ("
        "SELECT attname FROM pg_attribute WHERE attrelid = to_regclass(?) AND NOT attisdropped)), "
        "grants AS (SELECT privilege_type || columns AS what, "
        "CASE grantee WHEN 0 THEN 'PUBLIC' ELSE grantee::regrole::text END AS who, "
        "bool_or(is_grantable) FILTER (WHERE NOT is_shadow) AS wanted, bool_or(is_grantable) FILTER (WHERE is_shadow) AS has "
        "FROM lists, aclexplode(acl) GROUP BY 1, 2), "
        "steps AS (SELECT 1 AS kind, format('ALTER TABLE %s OWNER TO %s', ?::text, relowner::regrole) AS statement FROM t "
        "WHERE NOT is_shadow AND relowner <> (SELECT relowner FROM t WHERE is_shadow) "
        "UNION ALL SELECT 2, format('REVOKE %s ON %s FROM %s CASCADE', what, ?::text, who) FROM grants "
        "WHERE has IS NOT NULL AND (wanted IS NULL OR has > wanted) "
        "UNION ALL SELECT 3, format('GRANT %s ON %s TO %s%s', what, ?::text, who, CASE WHEN wanted THEN ' WITH GRANT OPTION' END) "
        "FROM grants WHERE wanted IS NOT NULL AND (has IS NULL OR wanted > has)) "
        "SELECT statement FROM steps WHERE kind = (SELECT min(kind) FROM steps) ORDER BY 1",
        shadow->quoted, shadow->quoted, table->quoted, shadow->quoted, shadow->quoted, shadow->quoted, shadow->quoted);
    return ask_for_statements(session, step, err);
}

/* An index of the shadow takes the name of the table's index with the same definition. That also renames its constraint. */
static void put_postgres_renamings(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                   const struct weir_jdbc_table *shadow)
{
    weir__jdbc_put(
        session,
        "WITH i AS (SELECT indrelid, indexrelid, relname, definition, row_number() OVER ("
        "PARTITION BY indrelid, definition ORDER BY indexrelid) AS number FROM pg_index JOIN pg_class ON oid = indexrelid, "
        "concat(indisprimary, indisunique, substring(pg_get_indexdef(indexrelid) FROM ' USING .*')) AS definition "
        "WHERE indrelid IN (to_regclass(?), to_regclass(?))) "
        "SELECT statement FROM ("
        "SELECT turn, format('ALTER INDEX %I.%I RENAME TO %I', ?::text, was, becomes) AS statement "
        "FROM i AS a JOIN i AS b USING (definition, number), LATERAL (VALUES "
        "(1, a.relname::text, '_weir_old_index_' || a.indexrelid), (2, b.relname::text, a.relname::text)) AS r (turn, was, becomes) "
        "WHERE a.indrelid = to_regclass(?) AND b.indrelid <> a.indrelid "
        "UNION ALL SELECT 3, format('COMMENT ON TABLE %s IS %L', ?::text, obj_description(to_regclass(?), 'pg_class'))"
        ") AS s ORDER BY turn, statement",
        table->quoted, shadow->quoted, table->schema, table->quoted, table->quoted, table->quoted);
}

/* LIKE copies none of these. The statements run after the renamings, so the table's names then mean the shadow and its indexes. */
static void put_postgres_settings(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                  const struct weir_jdbc_table *shadow)
{
    weir__jdbc_put(
        session,
        "WITH t AS (SELECT oid AS id, relreplident FROM pg_class WHERE oid = to_regclass(?)), "
        "i AS (SELECT relname, indisreplident, indisclustered FROM t JOIN pg_index ON indrelid = id "
        "JOIN pg_class ON oid = indexrelid WHERE indexprs IS NULL AND indpred IS NULL) "
        "SELECT format('ALTER TABLE %s %s', ?::text, clause) FROM ("
        "SELECT 'REPLICA IDENTITY ' || CASE relreplident WHEN 'f' THEN 'FULL' ELSE 'NOTHING' END FROM t WHERE relreplident IN ('f', 'n') "
        "UNION ALL SELECT format('REPLICA IDENTITY USING INDEX %I', relname) FROM i WHERE indisreplident "
        "UNION ALL SELECT format('CLUSTER ON %I', relname) FROM i WHERE indisclustered "
        "UNION ALL SELECT format('ALTER %I SET STATISTICS %s', attname, attstattarget) FROM t JOIN pg_attribute ON attrelid = id "
        "WHERE attnum > 0 AND attstattarget >= 0 AND attname IN ("
        "SELECT attname FROM pg_attribute WHERE attrelid = to_regclass(?) AND NOT attisdropped)) AS s (clause) ORDER BY 1",
        table->quoted, table->quoted, shadow->quoted);
}

enum weir_rc weir__jdbc_shadow_plan_swap(struct weir_jdbc_session *session, const struct weir_jdbc_table *table,
                                         const struct weir_jdbc_table *shadow, struct weir_buf *step, struct weir_error *err)
{
    const char *old = NULL;
    if (find_free_old_name(session, table, &old, err) != WEIR_OK) {
        return err->rc;
    }
    if (old == NULL) {
        return weir_error_set(err, WEIR_INVALID, "%s.%s has %d old tables from earlier rebuilds; drop some", table->schema, table->name,
                              WEIR_SHADOW_OLD_MAX);
    }
    if (weir__jdbc_is_mysql(session)) {
        weir_buf_put_fmt(step, "RENAME TABLE %s TO %s, %s TO %s", table->quoted, quote_beside(session, table, old), shadow->quoted,
                         table->quoted);
        weir_buf_put_u8(step, '\0');
        return WEIR_OK;
    }
    weir_buf_put_fmt(step, "ALTER TABLE %s RENAME TO %s", table->quoted, weir__jdbc_quote(session, old));
    weir_buf_put_u8(step, '\0');
    weir_buf_put_fmt(step, "ALTER TABLE %s RENAME TO %s", shadow->quoted, weir__jdbc_quote(session, table->name));
    weir_buf_put_u8(step, '\0');
    put_postgres_renamings(session, table, shadow);
    if (ask_for_statements(session, step, err) != WEIR_OK) {
        return err->rc;
    }
    put_postgres_settings(session, table, shadow);
    return ask_for_statements(session, step, err);
}
