#include "taskmanager/connectors/cdc/my_check.h"

#include "common/base/failpoint.h"
#include "common/catalog/connector_desc.h"
#include "common/expr/scan.h"
#include "taskmanager/connectors/cdc/my_server.h"
#include "taskmanager/connectors/jdbc/driver_mysql.h"
#include "taskmanager/connectors/jdbc/jdbc_mysql_text.h"
#include "taskmanager/io/client/client_warning.h"

#include <stdio.h>
#include <stdlib.h>

enum setting { LOG_BIN, FORMAT, ROW_IMAGE, ROW_METADATA, REPLICA_UPDATES, SYNC_BINLOG, EXPIRY, BASEDIR, VERSION, SETTINGS };

enum service { SELF_HOSTED, RDS, CLOUD_SQL };

enum { RETENTION_ADVISED_S = 24 * 3600 };

static const char *const setting_names[SETTINGS] = {
    "log_bin", "binlog_format", "binlog_row_image", "binlog_row_metadata", "log_slave_updates", "sync_binlog", "binlog_expire_logs_seconds",
    "basedir", "version"};

/* A value is empty if the server lacks the setting. */
struct settings {
    char values[SETTINGS][48];
};

static enum weir_rc read_settings(struct weir_jdbc_session *session, struct settings *settings, struct weir_error *err)
{
    weir__jdbc_put(session, "SHOW GLOBAL VARIABLES WHERE variable_name IN ('log_replica_updates'");
    for (int i = 0; i < SETTINGS; i++) {
        weir__jdbc_put(session, ", ?", setting_names[i]);
    }
    weir__jdbc_put(session, ")");
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 2, err)) == WEIR_OK) {
        const struct weir_slice *cells = session->link->cells;
        int found = REPLICA_UPDATES;
        for (int i = 0; i < SETTINGS; i++) {
            found = weir__is_word_any_case(cells[0], setting_names[i]) ? i : found;
        }
        (void)snprintf(settings->values[found], sizeof(settings->values[found]), "%.*s", WEIR_SLICE_ARG(cells[1]));
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static bool is_set(const struct settings *settings, enum setting setting, const char *value)
{
    return strcasecmp(settings->values[setting], value) == 0;
}

static bool mentions(struct weir_slice text, const char *words)
{
    return text.len > 0 && memmem(text.data, text.len, words, strlen(words)) != NULL;
}

static enum service find_service(const struct settings *settings)
{
    return strstr(settings->values[BASEDIR], "/rdsdbbin") != NULL ? RDS
           : strstr(settings->values[VERSION], "-google") != NULL ? CLOUD_SQL
                                                                  : SELF_HOSTED;
}

/* Appends what to do about the settings that are wrong. Statements go to `mends`, but managed services accept none for settings. */
static void put_setting_advice(const struct settings *settings, bool is_mariadb, struct weir_buf *advice, struct weir_buf *mends)
{
    static const char *const log_advice[] = {
        [SELF_HOSTED] = "restart it with --log-bin --binlog-format=ROW --binlog-row-metadata=FULL",
        [RDS] = "enable automated backups on RDS, or set binlog_format in the DB cluster parameter group of Aurora and reboot the writer",
        [CLOUD_SQL] = "enable point-in-time recovery for the instance"};
    enum service service = find_service(settings);
    bool has_log = is_set(settings, LOG_BIN, "ON"), is_first = true;
    if (!has_log) {
        weir_buf_put_fmt(advice, "; the server keeps no binary log, so %s", log_advice[service]);
    }
    for (enum setting i = FORMAT; i <= ROW_METADATA && (has_log || service != SELF_HOSTED); i++) {
        const char *wanted = i == FORMAT ? "ROW" : "FULL";
        if (!is_set(settings, i, wanted) && service == SELF_HOSTED) {
            weir_buf_put_fmt(mends, " SET %s %s = '%s';", is_mariadb ? "GLOBAL" : "PERSIST", setting_names[i], wanted);
        } else if (!is_set(settings, i, wanted)) {
            weir_buf_put_fmt(advice, "%s%s = %s",
                             !is_first        ? ", "
                             : service == RDS ? "; in its parameter group, set "
                                              : "; in its database flags, set ",
                             setting_names[i], wanted);
            is_first = false;
        }
    }
    if (is_mariadb && mends->len > 0) {
        weir_buf_put_str(advice, "; put these settings into the server's configuration");
    }
}

/* Appends the session's account, and the semicolon that ends a GRANT. */
static enum weir_rc put_grantee(struct weir_jdbc_session *session, struct weir_buf *mends, struct weir_error *err)
{
    weir__jdbc_put(session, "SELECT CONCAT(QUOTE(LEFT(u, CHAR_LENGTH(u) - CHAR_LENGTH(h) - 1)), '@', QUOTE(h), ';') "
                            "FROM (SELECT CURRENT_USER() AS u, SUBSTRING_INDEX(CURRENT_USER(), '@', -1) AS h) AS account");
    return weir__my_server_ask(session, 0, mends, err);
}

/* The server's list has the rights of the session's roles too. */
static enum weir_rc put_grant_statement(struct weir_jdbc_session *session, struct weir_buf *mends, struct weir_error *err)
{
    bool may_read = false, may_ask = false;
    weir__jdbc_put(session, "SHOW GRANTS");
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        struct weir_slice grant = session->link->cells[0];
        bool has_all = mentions(grant, "GRANT ALL PRIVILEGES ON *.*");
        may_read |= has_all || mentions(grant, "REPLICATION SLAVE,") || mentions(grant, "REPLICATION SLAVE ON");
        may_ask |= has_all || mentions(grant, "REPLICATION CLIENT") || mentions(grant, "BINLOG MONITOR");
    }
    if (rc != WEIR_END || (may_read && may_ask)) {
        return rc == WEIR_END ? WEIR_OK : rc;
    }
    weir_buf_put_str(mends, " GRANT REPLICATION SLAVE, REPLICATION CLIENT ON *.* TO ");
    return put_grantee(session, mends, err);
}

/* MariaDB does not log its primary's changes by default, which matters only on a replica. */
static enum weir_rc check_replica(struct weir_jdbc_session *session, bool is_mariadb, struct weir_error *err)
{
    int64_t is_replica = !is_mariadb;
    if (is_mariadb) {
        weir__jdbc_put(session, "SELECT variable_value > 0 OR (@@gtid_slave_pos <> '' AND CONCAT(@@read_only) NOT IN ('0', 'OFF')) "
                                "FROM information_schema.global_status WHERE variable_name = 'SLAVES_RUNNING'");
        if (weir__jdbc_run(session, &is_replica, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return is_replica == 0
               ? WEIR_OK
               : weir_error_set(err, WEIR_INVALID, "the server does not log the changes that it gets as a replica; restart it with %s",
                                is_mariadb ? "--log-slave-updates" : "--log-replica-updates");
}

/* RDS ignores the server's own setting. Its own is NULL by default, which removes a binlog as soon as possible. */
static enum weir_rc check_retention(struct weir_jdbc_session *session, const struct settings *settings, struct weir_error *err)
{
    int64_t seconds = strtoll(settings->values[EXPIRY], NULL, 10);
    if (find_service(settings) != RDS) {
        if (seconds > 0 && seconds < RETENTION_ADVISED_S) {
            weir_client_warn(session->client, WEIR_WARN_SERVER_SETTING,
                             "the server keeps its binlog for less than a day, and a job that is down for longer cannot resume; raise "
                             "binlog_expire_logs_seconds");
        }
        return WEIR_OK;
    }
    weir__jdbc_put(
        session,
        "SELECT CAST(COALESCE(MAX(value), 0) * 3600 AS SIGNED) FROM mysql.rds_configuration WHERE name = 'binlog retention hours'");
    enum weir_rc rc = weir__jdbc_run(session, &seconds, err);
    if (rc == WEIR_NOT_FOUND || (rc == WEIR_OK && seconds < RETENTION_ADVISED_S)) {
        weir_client_warn(session->client, WEIR_WARN_SERVER_SETTING,
                         "RDS %s, and a job that is down for longer cannot resume. As the master user, run: "
                         "CALL mysql.rds_set_configuration('binlog retention hours', 168);%s",
                         rc == WEIR_OK ? "keeps this server's binlog for less than a day" : "keeps a binlog only for minutes by default",
                         rc == WEIR_OK ? "" : " Weir can check that if the user has SELECT on mysql.rds_configuration");
    }
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

enum weir_rc weir__my_check_server(struct weir_cdc_link *link, struct weir_error *err)
{
    struct weir_jdbc_session *session = &link->session;
    bool is_mariadb = weir__jdbc_mysql_is_mariadb(session->link);
    struct settings settings = {0};
    if (read_settings(session, &settings, err) != WEIR_OK) {
        return err->rc;
    }
    if (is_set(&settings, ROW_METADATA, "")) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "the server cannot log the names of columns; Weir needs MySQL 8.0 or MariaDB 10.5 at least");
    }
    struct weir_buf advice = {0}, mends = {0};
    put_setting_advice(&settings, is_mariadb, &advice, &mends);
    enum weir_rc rc = put_grant_statement(session, &mends, err);
    if (rc == WEIR_OK && advice.len + mends.len > 0) {
        weir_buf_put_str(&advice, mends.len == 0   ? ""
                                  : advice.len > 0 ? ", and have an administrator run:"
                                                   : "; have an administrator run:");
        weir_buf_put_slice(&advice, weir_buf_slice(&mends));
        rc = weir_error_set(err, WEIR_INVALID, "its changes cannot be read yet%.*s", WEIR_SLICE_ARG(weir_buf_slice(&advice)));
    }
    weir_buf_fini(&mends);
    weir_buf_fini(&advice);
    if (rc == WEIR_OK) {
        rc = check_retention(session, &settings, err);
    }
    if (rc == WEIR_OK && !is_set(&settings, SYNC_BINLOG, "1")) {
        weir_client_warn(link->client, WEIR_WARN_SERVER_SETTING,
                         "sync_binlog is not 1, so a crash of the server's machine can roll back changes that the job has read");
    }
    return rc == WEIR_OK && !is_set(&settings, REPLICA_UPDATES, "ON") ? check_replica(session, is_mariadb, err) : rc;
}

/* --- a table --- */

static bool lists(struct weir_slice list, const char *name)
{
    bool has_name = false;
    for (; list.len > 0; (void)weir__scan_bytes(&list, 1)) {
        has_name |= weir_slice_eq_str(weir__scan_until(&list, ","), name);
    }
    return has_name;
}

static enum weir_rc check_filters(struct weir_jdbc_session *session, const char *schema, struct weir_error *err)
{
    bool is_logged = true, has_filters = false;
    enum weir_rc rc = weir__my_server_send_status(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 4, err)) == WEIR_OK) {
        const struct weir_slice *cells = session->link->cells;
        is_logged = cells[2].len > 0 ? lists(cells[2], schema) : !lists(cells[3], schema);
        has_filters = cells[2].len + cells[3].len > 0;
    }
    if (is_logged && has_filters) {
        weir_client_warn(session->client, WEIR_WARN_SERVER_SETTING,
                         "the server has binlog-do-db or binlog-ignore-db, and so logs a TRUNCATE or an ALTER only if the session has "
                         "chosen a logged database with USE; after any other, run `weir reload`");
    }
    if (rc == WEIR_END && !is_logged) {
        return weir_error_set(err, WEIR_INVALID, "the server does not log the database %s; change its binlog-do-db or binlog-ignore-db",
                              schema);
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc check_line(const struct weir_cdc_member *member, struct weir_slice line, struct weir_error *err)
{
    static const char *const actions[] = {" ON DELETE CASCADE", " ON DELETE SET ", " ON UPDATE CASCADE", " ON UPDATE SET "};
    static const char *const engines[] = {"BLACKHOLE", "FEDERATED", "MRG_MyISAM", "CONNECT", "SPIDER", "OQGRAPH"};
    const struct weir_jdbc_table *table = &member->mapping.table;
    struct weir_slice rest = line;
    if (weir__scan_word(&rest, "  CONSTRAINT ") && !weir_connector_option_is(member->spec, "scan.on-cascade", "ignore")) {
        for (size_t i = 0; mentions(rest, " FOREIGN KEY (") && i < sizeof(actions) / sizeof(actions[0]); i++) {
            if (mentions(rest, actions[i]) && member->follows) { /* the same text for all tables, which a copy then lists together */
                return weir_error_set(err, WEIR_INVALID,
                                      "the binlog lacks the changes that a foreign key makes by CASCADE or SET NULL. Add "
                                      "'scan.on-cascade' = 'ignore' to the source catalog, and verifications find those changes later");
            }
            if (mentions(rest, actions[i])) {
                rest.len -= rest.data[rest.len - 1] == ',';
                return weir_error_set(err, WEIR_INVALID,
                                      "the server does not log the rows of %s.%s that a foreign key changes: %.*s. Drop that "
                                      "action, or accept the loss with 'scan.on-cascade' = 'ignore'",
                                      table->schema, table->name, (int)(rest.len < 200 ? rest.len : 200), (const char *)rest.data);
            }
        }
    }
    if (weir__scan_word(&rest, ") ENGINE=")) {
        struct weir_slice engine = weir__scan_until(&rest, " ");
        for (size_t i = 0; i < sizeof(engines) / sizeof(engines[0]); i++) {
            if (weir__is_word_any_case(engine, engines[i])) {
                return weir_error_set(err, WEIR_INVALID, "%s.%s has the engine %s, whose rows do not follow from the binary log",
                                      table->schema, table->name, engines[i]);
            }
        }
        if (mentions(rest, " WITH SYSTEM VERSIONING")) {
            return weir_error_set(err, WEIR_UNSUPPORTED,
                                  "%s.%s has system versioning, whose history the binlog does not distinguish from its rows", table->schema,
                                  table->name);
        }
    }
    return WEIR_OK;
}

/* The log has what the writer's session has computed, and a load what ours does. */
static void warn_of_virtual(struct weir_client *client, const struct weir_cdc_member *member, struct weir_slice line)
{
    static const char *const unsteady[] = {"current_timestamp(", "curdate(",       "curtime(", "sysdate(", "(utc_",
                                           "unix_timestamp()",   "from_unixtime(", "rand("};
    const struct weir_jdbc_table *table = &member->mapping.table;
    const struct weir_jdbc_column *column = NULL;
    (void)weir__scan_word(&line, "  ");
    for (uint32_t i = 0; column == NULL && i < member->mapping.count; i++) {
        column = member->mapping.columns[i];
        column = column != NULL && weir__scan_word(&line, column->quoted) ? column : NULL;
    }
    if (column == NULL || !mentions(line, " GENERATED ALWAYS AS (") || !mentions(line, ") VIRTUAL")) {
        return;
    }
    bool may_differ = false;
    for (size_t i = 0; i < sizeof(unsteady) / sizeof(unsteady[0]); i++) {
        may_differ |= mentions(line, unsteady[i]);
    }
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        may_differ |= table->columns[i].is_instant && mentions(line, table->columns[i].quoted);
    }
    if (may_differ) {
        weir_client_warn_of(
            client, WEIR_WARN_CDC_GENERATED_COLUMN, NULL, column->name,
            "the virtual column \"%s\" of %s.%s depends on the time, the time zone or random values, so its values can differ "
            "from those of a SELECT; compute it in the query instead",
            column->name, table->schema, table->name);
    }
}

/* MariaDB's information_schema hides foreign keys from a user who may only read, so the definition is searched. */
static enum weir_rc check_definition(struct weir_jdbc_session *session, const struct weir_cdc_member *member, struct weir_error *err)
{
    struct weir_buf definition = {0};
    weir_buf_put_fmt(&session->statement.sql, "SHOW CREATE TABLE %s", member->mapping.table.quoted);
    enum weir_rc rc = weir__my_server_ask(session, 1, &definition, err);
    for (struct weir_slice rest = weir_buf_slice(&definition); rc == WEIR_OK && rest.len > 0; (void)weir__scan_bytes(&rest, 1)) {
        struct weir_slice line = weir__scan_until(&rest, "\n");
        warn_of_virtual(session->client, member, line);
        rc = check_line(member, line, err);
    }
    weir_buf_fini(&definition);
    return rc;
}

/* These character sets have two codes for some characters. A load would go on behind another key than its last. */
static enum weir_rc check_key(const struct weir_cdc_member *member, struct weir_error *err)
{
    static const char *const ambiguous[] = {"armscii8_", "big5_", "cp932_", "eucjpms_", "sjis_", "tis620_", "ujis_"};
    for (uint32_t i = 0; i < member->key->count; i++) {
        const struct weir_jdbc_column *column = member->key->columns[i];
        const char *problem = column->members != NULL ? weir__jdbc_mysql_check_members(column) : NULL;
        if (problem != NULL) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "the key's column \"%s\" %s; declare another key", column->name, problem);
        }
        for (size_t k = 0; k < sizeof(ambiguous) / sizeof(ambiguous[0]); k++) {
            if (strncmp(column->collation, ambiguous[k], strlen(ambiguous[k])) == 0) {
                return weir_error_set(err, WEIR_UNSUPPORTED,
                                      "the key's column \"%s\" has the collation %s, in which two keys can be the same text in Unicode; "
                                      "declare another key, or convert the column to utf8mb4",
                                      column->name, column->collation);
            }
        }
    }
    return WEIR_OK;
}

/* With the server's default of READ UNCOMMITTED, a load would keep rows that are rolled back. Each link
 * maps a table before it reads one, so this is done with the table's checks. */
static enum weir_rc read_committed(struct weir_jdbc_session *session, struct weir_error *err)
{
#ifdef WEIR_FAILPOINTS
    if (weir_failpoint_is("binlog.no_isolation")) {
        return WEIR_OK;
    }
#endif
    weir__jdbc_put(session, "SET SESSION TRANSACTION ISOLATION LEVEL READ COMMITTED");
    return weir__jdbc_run(session, NULL, err);
}

/* The catalog shows a table on which the user has any privilege, and only those of its columns that the privileges cover. */
static enum weir_rc list_grant(struct weir_cdc_link *link, const struct weir_cdc_member *member, struct weir_error *err)
{
    bool may_read = true;
    if (weir__my_check_access(&link->session, member->mapping.table.quoted, &may_read, err) != WEIR_OK) {
        return err->rc;
    }
    if (may_read) {
        return WEIR_OK;
    }
    weir_buf_put_fmt(link->fixes, "GRANT SELECT ON %s TO ", member->mapping.table.quoted);
    enum weir_rc rc = put_grantee(&link->session, link->fixes, err);
    weir_buf_put_u8(link->fixes, '\0');
    return rc;
}

enum weir_rc weir__my_check_access(struct weir_jdbc_session *session, const char *quoted, bool *out_may_read, struct weir_error *err)
{
    weir_buf_put_fmt(&session->statement.sql, "SELECT * FROM %s LIMIT 0", quoted);
    enum weir_rc rc = weir__jdbc_run(session, NULL, err);
    *out_may_read = rc != WEIR_NOT_FOUND || strstr(err->text, WEIR_JDBC_CHECK_RIGHTS) == NULL;
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

enum weir_rc weir__my_check_table(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err)
{
    struct weir_jdbc_table *table = &member->mapping.table;
    for (struct weir_jdbc_column *column = table->columns; column < table->columns + table->ncolumns; column++) {
        if (strstr(column->full_type, "/* mariadb-5.3 */") != NULL) {
            return weir_error_set(err, WEIR_INVALID,
                                  "column \"%s\" has an old form of times, which the binlog does not describe; run ALTER TABLE %s FORCE",
                                  column->name, table->quoted);
        }
    }
    for (uint32_t i = 0; i < member->mapping.count; i++) {
        const struct weir_jdbc_column *column = member->mapping.columns[i];
        if (column != NULL && column->kind == WEIR_JDBC_BYTES && column->is_bulky &&
            weir_schema_field(member->mapping.schema, i)->type.id != WEIR_TYPE_VARBINARY) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "column \"%s\" is %s, which has no text; declare it as BYTES", column->name,
                                  column->type);
        }
        if (column != NULL && strcmp(column->type, "vector") == 0) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "column \"%s\" is %s, which Weir cannot read; do not declare it", column->name,
                                  column->type);
        }
        if (column != NULL && strcmp(column->full_type, "year(2)") == 0) {
            return weir_error_set(err, WEIR_UNSUPPORTED, "column \"%s\" is year(2), whose century a SELECT does not give; make it a YEAR",
                                  column->name);
        }
        bool is_instant = weir_schema_field(member->mapping.schema, i)->type.id == WEIR_TYPE_TIMESTAMP_LTZ;
        if (column != NULL && column->kind == WEIR_JDBC_TIMESTAMP && column->is_instant != is_instant && link->session.zone_doubt != NULL) {
            weir_client_warn_of(link->client, WEIR_WARN_TIME_ZONE, NULL, column->name,
                                "column \"%s\" of %s.%s is read in UTC, but %s; set the option \"server-time-zone\"", column->name,
                                table->schema, table->name, link->session.zone_doubt);
        }
    }
    if (check_key(member, err) != WEIR_OK || (link->fixes != NULL && list_grant(link, member, err) != WEIR_OK) ||
        check_definition(&link->session, member, err) != WEIR_OK || read_committed(&link->session, err) != WEIR_OK) {
        return err->rc;
    }
    if (!table->has_transactions) {
        weir_client_warn(link->client, WEIR_WARN_TABLE_DEFINITION,
                         "the engine of %s.%s has no transactions, so a crash of the server can change its rows without the "
                         "binlog; run `weir reload` after one, or convert the table to InnoDB",
                         table->schema, table->name);
    }
    return link->server_problem.rc == WEIR_OK ? check_filters(&link->session, table->schema, err) : WEIR_OK;
}
