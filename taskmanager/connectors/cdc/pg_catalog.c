#include "taskmanager/connectors/cdc/pg_catalog.h"

#include "common/catalog/connector_desc.h"
#include "common/data/number.h"
#include "common/plan/spec_merge.h"
#include "taskmanager/connectors/cdc/pg_messages.h"
#include "taskmanager/connectors/cdc/pg_publication.h"
#include "taskmanager/connectors/cdc/pg_query.h"
#include "taskmanager/io/client/client_warning.h"

#include <inttypes.h>

enum { VISIBLE_WAIT_MS = 20000, VISIBLE_PAUSE_MS = 2 };

/* Statements that begin with this take the table's quoted name. They know it as t.oid, and it with all its partitions as `tree`. */
#define WITH_TABLE \
    "WITH t AS (SELECT to_regclass(?)::oid AS oid), tree AS (SELECT oid FROM t UNION SELECT relid::oid FROM t, pg_partition_tree(t.oid::regclass)) "

enum weir_rc weir__pg_complete_url(struct weir_client *client, struct weir_arena *arena, struct weir_jdbc_url *url, struct weir_error *err)
{
    static const char *const modes[] = {"disable", "prefer", "require", "verify-ca", "verify-full"};
    (void)arena;
    for (size_t i = 0; i < sizeof(modes) / sizeof(modes[0]); i++) {
        url->tls =
            weir_connector_option_is(weir_client_table(client), "debezium.database.sslmode", modes[i]) ? (enum weir_jdbc_tls)i : url->tls;
    }
    if (weir_client_option(client, "debezium.database.sslrootcert", &url->ca_file, err) != WEIR_OK ||
        weir_client_option(client, "debezium.database.sslcert", &url->cert_file, err) != WEIR_OK) {
        return err->rc;
    }
    return weir_client_option(client, "debezium.database.sslkey", &url->key_file, err);
}

/* --- checks ------------------------------------------------------------------------------------- */

enum { IS_NEW, IS_STANDBY, IS_LOGICAL, HAS_SLOTS, HAS_SENDERS, MAY_REPLICATE, USER, IS_RDS, IS_CLOUD_SQL };

/* Managed services have no superuser, and no ALTER SYSTEM. */
static void put_server_advice(const struct weir_pg_answer *server, struct weir_buf *out)
{
    bool is_rds = weir__pg_is_true(server, IS_RDS), is_managed = is_rds || weir__pg_is_true(server, IS_CLOUD_SQL);
    const char *const settings[][2] = {
        [IS_LOGICAL] = {"wal_level = logical", is_rds ? "rds.logical_replication = 1" : "cloudsql.logical_decoding = on"},
        [HAS_SLOTS] = {"max_replication_slots = 10", "max_replication_slots = 10"},
        [HAS_SENDERS] = {"max_wal_senders = 10", "max_wal_senders = 10"}};
    bool needs_restart = false;
    if (!is_managed || !weir__pg_is_true(server, MAY_REPLICATE)) {
        weir_buf_put_fmt(out, " As %s, run:", is_rds ? "the master user" : is_managed ? "a member of cloudsqlsuperuser" : "a superuser");
    }
    if (!weir__pg_is_true(server, MAY_REPLICATE)) {
        weir_buf_put_fmt(out, is_rds ? " GRANT rds_replication TO %s;" : " ALTER ROLE %s REPLICATION;", server->cells[USER]);
    }
    for (uint32_t cell = IS_LOGICAL; cell <= HAS_SENDERS; cell++) {
        if (!weir__pg_is_true(server, cell)) {
            weir_buf_put_fmt(out, "%s%s%s",
                             !is_managed     ? " ALTER SYSTEM SET "
                             : needs_restart ? ", "
                                             : " Set ",
                             settings[cell][is_managed], is_managed ? "" : ";");
            needs_restart = true;
        }
    }
    if (needs_restart) {
        weir_buf_put_str(out, is_rds       ? " in the DB parameter group, or Aurora's DB cluster parameter group, and reboot the writer"
                              : is_managed ? " in the instance's database flags, which restarts it"
                                           : " and then restart the server");
    }
}

/* Amazon's servers give the right to replicate by a role. The server would take longer to compile a look than to run it. */
enum weir_rc weir__pg_check_server(struct weir_cdc_link *link, struct weir_error *err)
{
    struct weir_pg_answer server;
    weir__jdbc_put(
        &link->session,
        "SELECT current_setting('server_version_num')::int >= 130000, pg_is_in_recovery(), "
        "current_setting('wal_level') = 'logical', current_setting('max_replication_slots') <> '0', "
        "current_setting('max_wal_senders') <> '0', EXISTS (SELECT FROM pg_roles WHERE rolname = current_user AND "
        "(rolsuper OR rolreplication) OR rolname = 'rds_replication' AND pg_has_role(oid, 'MEMBER')), quote_ident(current_user), "
        "EXISTS (SELECT FROM pg_roles WHERE rolname = 'rds_superuser'), EXISTS (SELECT FROM pg_roles WHERE rolname = 'cloudsqlsuperuser'), "
        "set_config('jit', 'off', false)");
    if (weir__pg_ask(&link->session, &server, err) != WEIR_OK) {
        return err->rc;
    }
    if (!weir__pg_is_true(&server, IS_NEW)) {
        return weir_error_set(err, WEIR_INVALID, "reading changes needs PostgreSQL 13 or newer");
    }
    if (weir__pg_is_true(&server, IS_STANDBY)) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server is a standby, and changes are read from the primary");
    }
    if (weir__pg_is_true(&server, IS_LOGICAL) && weir__pg_is_true(&server, HAS_SLOTS) && weir__pg_is_true(&server, HAS_SENDERS) &&
        weir__pg_is_true(&server, MAY_REPLICATE)) {
        return WEIR_OK;
    }
    struct weir_buf advice = {0};
    put_server_advice(&server, &advice);
    (void)weir_error_set(err, WEIR_INVALID, "the server does not let this user read its changes.%.*s",
                         WEIR_SLICE_ARG(weir_buf_slice(&advice)));
    weir_buf_fini(&advice);
    return err->rc;
}

enum {
    KIND,
    IS_UNLOGGED,
    ROOT,
    HAS_POLICIES,
    MAY_SELECT,
    GENERATED,
    MAY_TOAST,
    IS_IMMEDIATE,
    WITHOUT_IDENTITY,
    IS_FULL,
    TABLE_USER,
    OID,
    HAS_GENERATED,
    HAS_PRIMARY_KEY,
    GENERATED_IN_IDENTITY,
    IS_VIRTUAL
};

/* The tables and partitions whose replica identity lacks the key k.names. The log marks an old row as complete by the
 * identity of the root, so that counts for a keyless table. */
#define WITHOUT_KEY \
    "FROM pg_class l WHERE l.oid IN (TABLE tree) AND (relkind <> 'p' OR NOT relispartition AND (TABLE k) = '{" WEIR_MERGE_ROW_KEY "}') " \
    "AND relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index i WHERE indrelid = l.oid AND indimmediate AND " \
    "CASE l.relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END AND " WEIR_PG_INDEX_COLUMNS " @> (TABLE k))"

static void put_table_question(struct weir_jdbc_session *session, const struct weir_cdc_member *member)
{
    weir__jdbc_put(session, WITH_TABLE ", k AS (SELECT ", member->mapping.table.quoted);
    weir__pg_put_names(session, member, true);
    weir__jdbc_put(session,
                   " AS names), a AS (SELECT pg_attribute.* FROM pg_attribute, t WHERE attrelid = t.oid AND attname::text = ANY (");
    weir__pg_put_names(session, member, false);
    weir__jdbc_put(
        session,
        ")), leaves AS (SELECT c.* FROM pg_class c JOIN tree USING (oid) WHERE relkind <> 'p') "
        "SELECT c.relkind, EXISTS (SELECT FROM leaves WHERE relpersistence <> 'p' OR relkind <> 'r'), "
        "CASE WHEN c.relispartition THEN pg_partition_root(c.oid)::text END, row_security_active(c.oid), "
        "has_schema_privilege(c.relnamespace, 'USAGE') AND (SELECT bool_and(has_column_privilege(attrelid, attnum, 'SELECT')) FROM a), "
        "(SELECT min(attname::text) FROM a WHERE attgenerated <> ''), "
        "EXISTS (SELECT FROM a WHERE attlen = -1) AND EXISTS (SELECT FROM leaves WHERE reltoastrelid <> 0), "
        "EXISTS (SELECT FROM pg_index i WHERE indrelid = c.oid AND indisunique AND indimmediate AND indpred IS NULL AND indexprs IS NULL "
        "AND " WEIR_PG_INDEX_COLUMNS " <@ k.names), "
        "(SELECT min(l.oid::regclass::text) " WITHOUT_KEY "), "
        "NOT EXISTS (SELECT FROM leaves WHERE relreplident <> 'f'), quote_ident(current_user), c.oid, "
        "EXISTS (SELECT FROM pg_attribute WHERE attrelid = c.oid AND attgenerated <> '' AND NOT attisdropped), "
        "EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary AND indimmediate), g.* "
        "FROM pg_class c JOIN t USING (oid), k LEFT JOIN (SELECT l.oid::regclass::text, attgenerated = 'v' FROM leaves l JOIN pg_attribute ON "
        "attrelid = l.oid AND attgenerated <> '' WHERE current_setting('server_version_num')::int >= 180000 AND (relreplident = 'f' OR "
        "EXISTS (SELECT FROM pg_index WHERE indrelid = l.oid AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1]) AND "
        "CASE relreplident WHEN 'd' THEN indisprimary WHEN 'i' THEN indisreplident END)) ORDER BY 2 DESC, 1 LIMIT 1) g ON true");
}

/* Appends a statement for each table or partition that needs another replica identity. There are none if a publication has a
 * row filter or a column list for the table, since the new identity could then block the application's writes (PUBLISH-1). */
static enum weir_rc fix_identities(struct weir_cdc_link *link, const struct weir_cdc_member *member, bool *out_are_fixed,
                                   struct weir_error *err)
{
    struct weir_jdbc_session *session = &link->session;
    weir__jdbc_put(session, WITH_TABLE ", k AS (SELECT ", member->mapping.table.quoted);
    weir__pg_put_names(session, member, true);
    weir__jdbc_put(
        session,
        ") SELECT format('ALTER TABLE %s.%I REPLICA IDENTITY ', relnamespace::regnamespace, relname) || CASE WHEN EXISTS ("
        "SELECT FROM pg_attribute WHERE attrelid = l.oid AND attgenerated <> '' AND NOT attisdropped) THEN ("
        "SELECT min(format('USING INDEX %I', x.relname)) FROM pg_index i JOIN pg_class x ON x.oid = indexrelid WHERE "
        "indrelid = l.oid AND indisunique AND indisvalid AND indimmediate AND indpred IS NULL AND indexprs IS NULL AND " WEIR_PG_INDEX_COLUMNS
        " <@ (TABLE k) AND " WEIR_PG_INDEX_COLUMNS " @> (TABLE k)) ELSE 'FULL' END || ';' " WITHOUT_KEY
        " AND NOT EXISTS (SELECT FROM pg_publication_rel r JOIN tree ON tree.oid = prrelid WHERE "
        "coalesce(to_jsonb(r) ->> 'prqual', to_jsonb(r) ->> 'prattrs') IS NOT NULL) ORDER BY 1");
    uint32_t fixed = 0, unfixed = 0;
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        struct weir_slice statement = session->link->cells[0];
        fixed += statement.data != NULL;
        unfixed += statement.data == NULL;
        if (statement.data != NULL) {
            weir_buf_put_fmt(link->fixes, "%.*s%c", WEIR_SLICE_ARG(statement), '\0');
        }
    }
    *out_are_fixed = fixed > 0 && unfixed == 0;
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* Lists the statements that the table needs, and makes the answer what it would be after them. */
static enum weir_rc list_fixes(struct weir_cdc_link *link, const struct weir_cdc_member *member, struct weir_pg_answer *table,
                               struct weir_error *err)
{
    bool are_fixed = false;
    if (!weir__pg_is_true(table, MAY_SELECT)) {
        weir_buf_put_fmt(link->fixes, "GRANT SELECT ON %s TO %s;%c", member->mapping.table.quoted, table->cells[TABLE_USER], '\0');
        table->cells[MAY_SELECT][0] = 't';
    }
    if (weir__pg_is_true(table, HAS_POLICIES)) {
        weir_buf_put_fmt(link->fixes, "ALTER ROLE %s BYPASSRLS;%c", table->cells[TABLE_USER], '\0');
        table->cells[HAS_POLICIES][0] = 'f';
    }
    if (table->cells[WITHOUT_IDENTITY][0] != '\0' && fix_identities(link, member, &are_fixed, err) != WEIR_OK) {
        return err->rc;
    }
    if (are_fixed) {
        table->cells[WITHOUT_IDENTITY][0] = '\0';
    }
    return WEIR_OK;
}

static enum weir_rc judge_table(const struct weir_pg_answer *table, const struct weir_cdc_member *member, struct weir_error *err)
{
    const char *name = member->mapping.table.quoted;
    if (!table->has_row) {
        return weir_error_set(err, WEIR_NOT_FOUND, "the table %s is gone", name);
    }
    if (strchr("rp", table->cells[KIND][0]) == NULL || weir__pg_is_true(table, IS_UNLOGGED)) {
        return weir_error_set(err, WEIR_INVALID,
                              "the WAL does not have the changes of %s, since it or a partition is unlogged or no ordinary table", name);
    }
    if (table->cells[ROOT][0] != '\0') {
        return weir_error_set(err, WEIR_INVALID, "%s is a partition; read %s, and choose its rows with WHERE", name, table->cells[ROOT]);
    }
    if (!weir__pg_is_true(table, MAY_SELECT)) {
        return weir_error_set(err, WEIR_INVALID, "this user may not read %s. As its owner, run: GRANT SELECT ON %s TO %s;", name, name,
                              table->cells[TABLE_USER]);
    }
    if (weir__pg_is_true(table, HAS_POLICIES)) {
        return weir_error_set(
            err, WEIR_INVALID,
            "row security hides rows of %s from a snapshot, but not from the WAL. As a superuser, run: ALTER ROLE %s BYPASSRLS;", name,
            table->cells[TABLE_USER]);
    }
    if (table->cells[GENERATED][0] != '\0') {
        return weir_error_set(err, WEIR_INVALID, "the WAL does not have the generated column \"%s\" of %s; declare it as a computed column",
                              table->cells[GENERATED], name);
    }
    if (member->is_keyless && table->cells[WITHOUT_IDENTITY][0] != '\0') {
        return weir_error_set(err, WEIR_INVALID, "%s has no primary key. Add one%s", name,
                              weir__pg_is_true(table, HAS_GENERATED) ? "; its generated columns make REPLICA IDENTITY FULL unsafe"
                                                                     : ", or set REPLICA IDENTITY FULL on it and on its partitions");
    }
    if (!member->is_keyless && !weir__pg_is_true(table, IS_IMMEDIATE)) {
        return weir_error_set(err, WEIR_INVALID,
                              "the key of %s is DEFERRABLE, so it is not unique inside a transaction; declare another key", name);
    }
    if (table->cells[WITHOUT_IDENTITY][0] != '\0') {
        return weir_error_set(
            err, WEIR_INVALID,
            "the WAL would not say which row of %s was deleted, since its replica identity lacks the declared key. Check that no "
            "publication has a column list or row filter for it, which can block UPDATE and DELETE under another identity. Then "
            "run as its owner: ALTER TABLE %s REPLICA IDENTITY %s",
            name, table->cells[WITHOUT_IDENTITY],
            weir__pg_is_true(table, HAS_GENERATED) ? "USING INDEX, followed by the name of the key's unique index"
                                                   : "FULL;"); /* PUBLISH-1 */
    }
    return WEIR_OK;
}

enum weir_rc weir__pg_check_table(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err)
{
    struct weir_pg_answer table;
    put_table_question(&link->session, member);
    if (weir__pg_ask(&link->session, &table, err) != WEIR_OK || (link->fixes != NULL && list_fixes(link, member, &table, err) != WEIR_OK) ||
        judge_table(&table, member, err) != WEIR_OK) {
        return err->rc;
    }
    int64_t oid = 0;
    if (weir_i64_read(weir_slice_str(table.cells[OID]), &oid) != WEIR_OK) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server has not reported the oid of %s", member->mapping.table.quoted);
    }
    if (member->follows && weir__pg_is_true(&table, HAS_GENERATED)) { /* nobody sees the notices of a release that a copy makes itself */
        weir_client_warn_of(link->client, WEIR_WARN_CDC_GENERATED_COLUMN, member->spec->name, NULL,
                            "the copy leaves out generated columns, since the WAL does not have them; in the target they are missing "
                            "or NULL. information_schema.columns shows them by is_generated");
    }
    member->id = (uint64_t)oid;
    member->has_parts = table.cells[KIND][0] == 'p';
    member->from = member->has_parts ? member->from : weir_arena_fmt(member->arena, "ONLY %s", member->from);
    member->has_small_rows = !weir__pg_is_true(&table, MAY_TOAST);
    member->may_leave_out = weir__pg_is_true(&table, MAY_TOAST) && !weir__pg_is_true(&table, IS_FULL);
    if (member->has_parts && !weir__pg_is_true(&table, HAS_PRIMARY_KEY)) {
        weir_client_warn_of(
            link->client, WEIR_WARN_CDC_BLOCKS_WRITES, member->spec->name, NULL,
            "%s has no primary key, so a new partition has no replica identity, and PostgreSQL rejects UPDATE and DELETE on it "
            "while the table is published. Add a primary key, or set REPLICA IDENTITY on each new partition",
            member->mapping.table.quoted);
    }
    struct weir_pg_generated_identity generated = {table.cells[GENERATED_IN_IDENTITY], weir__pg_is_true(&table, IS_VIRTUAL)};
    return weir__pg_check_publication(link, member, generated, err);
}

/* A default that is not stored as a missing value has rewritten the table, which its fingerprint shows. */
enum weir_rc weir__pg_were_added_empty(struct weir_cdc_link *link, const struct weir_cdc_member *member, uint32_t first,
                                       bool *out_are_empty, struct weir_error *err)
{
    struct weir_pg_answer obstacle;
    weir__jdbc_put(&link->session, WITH_TABLE ", m AS (SELECT ", member->mapping.table.quoted);
    weir__pg_put_names(&link->session, member, false);
    weir_buf_put_fmt(
        &link->session.statement.sql,
        " AS names) SELECT FROM m, t, pg_attribute WHERE attrelid IN (TABLE tree) AND (atthasmissing AND attname::text = ANY "
        "(names[%u:]) OR attisdropped AND attrelid = t.oid AND attnum > (SELECT max(attnum) FROM pg_attribute WHERE attrelid = "
        "t.oid AND attname::text = ANY (names[:%u]))) LIMIT 1",
        first + 1, first);
    enum weir_rc rc = weir__pg_ask(&link->session, &obstacle, err);
    *out_are_empty = rc == WEIR_OK && !obstacle.has_row;
    return rc;
}

/* --- waits -------------------------------------------------------------------------------------- */

/* A writer keeps its lock on the table until other sessions see its commit. The memo lists the writers of the first call, and ends with a NUL. */
enum weir_rc weir__pg_await_writers(struct weir_cdc_link *link, const struct weir_cdc_member *member, struct weir_buf *memo,
                                    struct weir_error *err)
{
    struct weir_jdbc_session *session = &link->session;
    weir__jdbc_put(
        session,
        WITH_TABLE
        "SELECT string_agg(DISTINCT virtualtransaction, ',') FROM pg_locks WHERE relation IN (SELECT oid FROM tree) AND granted AND "
        "database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND "
        "mode IN ('RowExclusiveLock', 'ShareRowExclusiveLock', 'ExclusiveLock', 'AccessExclusiveLock') AND "
        "coalesce(virtualtransaction = ANY (string_to_array(?, ',')), true) AND "
        "NOT EXISTS (SELECT FROM pg_stat_progress_vacuum v WHERE v.pid = pg_locks.pid)",
        member->mapping.table.quoted, memo->len > 0 ? (const char *)memo->data : NULL);
    bool has_writers = false;
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        has_writers = session->link->cells[0].data != NULL;
        if (has_writers) {
            weir_buf_clear(memo);
            weir_buf_put_slice(memo, session->link->cells[0]);
            weir_buf_put_u8(memo, '\0');
        }
    }
    return rc != WEIR_END ? rc : has_writers ? WEIR_AGAIN : WEIR_OK;
}

enum weir_rc weir__pg_await_visible(struct weir_cdc_link *link, uint64_t id, struct weir_error *err)
{
    int64_t deadline_ms = weir_client_now_ms(link->client) + VISIBLE_WAIT_MS;
    for (;;) {
        struct weir_pg_answer lock;
        weir_buf_put_fmt(&link->session.statement.sql,
                         "SELECT FROM pg_locks WHERE transactionid = '%" PRIu64 "' AND mode = 'ExclusiveLock' AND granted", id);
        if (weir__pg_ask(&link->session, &lock, err) != WEIR_OK) {
            return err->rc;
        }
        if (!lock.has_row) {
            return WEIR_OK;
        }
        int64_t now_ms = weir_client_now_ms(link->client);
        if (now_ms >= deadline_ms) {
            return weir_error_set(err, WEIR_TIMEOUT,
                                  "transaction %" PRIu64 " is in the WAL but not visible; it may wait for a synchronous standby", id);
        }
        if (weir_client_wait(link->client, -1, 0, now_ms + VISIBLE_PAUSE_MS, NULL, err) == WEIR_CANCELED) {
            return err->rc;
        }
    }
}

/* Sessions see a commit before it is on disk if it was made with synchronous_commit = off. If any of the
 * log is not, an empty message is committed behind it. That touches no table, and every user may do it.
 * The position that the function returns is not used, since Aurora's is reported to differ from PostgreSQL's. */
enum weir_rc weir__pg_find_end(struct weir_cdc_link *link, struct weir_buf *out, struct weir_error *err)
{
    struct weir_pg_answer end;
    uint64_t lsn = 0;
    weir__jdbc_put(&link->session,
                   "WITH w AS MATERIALIZED (SELECT pg_current_wal_insert_lsn() AS written) "
                   "SELECT written, CASE WHEN pg_current_wal_flush_lsn() < written "
                   "THEN pg_logical_emit_message(true, 'weir', '') END, set_config('synchronous_commit', 'local', true) FROM w");
    if (weir__pg_ask(&link->session, &end, err) != WEIR_OK) {
        return err->rc;
    }
    if (!weir__pg_lsn_read(weir_slice_str(end.cells[0]), &lsn)) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server has not reported the end of its log");
    }
    weir_buf_put_u64(out, lsn);
    return WEIR_OK;
}
