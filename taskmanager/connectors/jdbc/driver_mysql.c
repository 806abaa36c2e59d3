/*
 * The driver for MariaDB and MySQL, on libmariadb. The library runs each call on a stack of its own and
 * suspends it when it would block. A call is always continued to its end, so that it frees what it has.
 */
#include "taskmanager/connectors/jdbc/driver_mysql.h"

#include "common/base/failpoint.h"
#include "common/data/number.h"
#include "common/net/truststore.h"
#include "taskmanager/io/client/tls_socket.h"

#if __has_include(<mariadb/mysql.h>)
#include <mariadb/errmsg.h>
#include <mariadb/mysql.h>
#include <mariadb/mysqld_error.h>
#else
#include <mysql/errmsg.h>
#include <mysql/mysql.h>
#include <mysql/mysqld_error.h>
#endif

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum {
    STACK_BYTES = 512 << 10, /* the library also resolves names and shakes hands on that stack */
    BINARY_CHARSET = 63,
    MYSQL_CHECK_VIOLATED = 3819, /* these are numbers of MySQL alone */
    MYSQL_CANNOT_CONVERT = 3988,
    MYSQL_NEEDS_TLS = 3159,
    MYSQL_TIMED_OUT = 3024,
    MYSQL_IS_OFFLINE = 3032,
    MYSQL_IS_GENERATED = 3105,
    MYSQL_ACCOUNT_IS_LOCKED = 3118,
    MYSQL_IDLE_TOO_LONG = 4031,
};

struct mysql_link {
    struct weir_jdbc_link base;
    MYSQL *mysql;
    MYSQL_RES *result;        /* NULL unless rows are coming */
    int64_t packet_bytes_max; /* the server's max_allowed_packet */
    struct weir_error broken; /* why a wait has failed; its rc is OK until then */
    int asked;                /* what a suspended call of `receive` waits for; 0: there is none */
    unsigned long packet_len; /* of the packet that it has read */
    bool has_left_detour;     /* the library has not called run_detour */
};

/* Errors whose SQLSTATE says too little, or the wrong thing. */
static const struct verdict {
    unsigned number;
    enum weir_rc rc;
    const char *advice;
} verdicts[] = {
    {ER_ACCESS_DENIED_ERROR, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {ER_ACCESS_DENIED_NO_PASSWORD_ERROR, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {ER_HOST_NOT_PRIVILEGED, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {ER_MUST_CHANGE_PASSWORD, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {ER_MUST_CHANGE_PASSWORD_LOGIN, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {ER_ACCOUNT_HAS_BEEN_LOCKED, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {MYSQL_ACCOUNT_IS_LOCKED, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN},
    {ER_PLUGIN_IS_NOT_LOADED, WEIR_REFUSED, WEIR_JDBC_CHECK_LOGIN}, /* MySQL 8.4 may say so of a user that it lacks */
    {MYSQL_NEEDS_TLS, WEIR_REFUSED, WEIR_JDBC_CHECK_TLS},
    {CR_AUTH_PLUGIN_CANNOT_LOAD, WEIR_INVALID, ""},
    {ER_BAD_DB_ERROR, WEIR_NOT_FOUND, WEIR_JDBC_CHECK_DATABASE},
    {ER_DBACCESS_DENIED_ERROR, WEIR_NOT_FOUND, "; check the option \"username\", and the database in \"url\" or \"database-name\""},
    {ER_TABLEACCESS_DENIED_ERROR, WEIR_NOT_FOUND, WEIR_JDBC_CHECK_RIGHTS},
    {ER_COLUMNACCESS_DENIED_ERROR, WEIR_NOT_FOUND, WEIR_JDBC_CHECK_RIGHTS},
    {ER_NO_SUCH_TABLE, WEIR_NOT_FOUND, ""},
    {ER_BAD_FIELD_ERROR, WEIR_NOT_FOUND, ""},
    {ER_SP_DOES_NOT_EXIST, WEIR_NOT_FOUND, ""},
    {ER_VIEW_INVALID, WEIR_NOT_FOUND, ""},
    {ER_NO_SUCH_THREAD, WEIR_NOT_FOUND, ""},
    {ER_KILL_DENIED_ERROR, WEIR_INVALID, ""},
    {ER_NO_DEFAULT_FOR_FIELD, WEIR_INVALID, "; declare the column, or give it a default in the database"},
    {ER_WARNING_NON_DEFAULT_VALUE_FOR_GENERATED_COLUMN, WEIR_INVALID, "; do not declare the column"},
    {MYSQL_IS_GENERATED, WEIR_INVALID, "; do not declare the column"},
    {ER_NON_INSERTABLE_TABLE, WEIR_INVALID, ""},
    {ER_NON_UPDATABLE_TABLE, WEIR_INVALID, ""},
    {ER_UNKNOWN_SYSTEM_VARIABLE, WEIR_INVALID, "; check sessionVariables in the option \"url\""},
    {ER_STATEMENT_TIMEOUT, WEIR_TIMEOUT, ""},
    {MYSQL_TIMED_OUT, WEIR_TIMEOUT, ""},
    {ER_OUT_OF_SORTMEMORY, WEIR_UNKNOWN, "; raise sort_buffer_size, for example by sessionVariables in the option \"url\""},
    {ER_DUP_ENTRY, WEIR_DATA, "; if rows only exchange the values of a second unique index, drop it, or run the job at parallelism 1"},
    {WARN_DATA_TRUNCATED, WEIR_DATA, ""},
    {ER_TRUNCATED_WRONG_VALUE_FOR_FIELD, WEIR_DATA, ""},
    {ER_WRONG_VALUE, WEIR_DATA, ""},
    {ER_INVALID_CHARACTER_STRING, WEIR_DATA, ""},
    {ER_NO_PARTITION_FOR_GIVEN_VALUE, WEIR_DATA, ""},
    {ER_TOO_BIG_ROWSIZE, WEIR_DATA, ""},
    {ER_VIEW_CHECK_FAILED, WEIR_DATA, ""},
    {ER_SIGNAL_EXCEPTION, WEIR_DATA, ""},
    {MYSQL_CHECK_VIOLATED, WEIR_DATA, ""},
    /* A key with a character that the column's character set lacks. */
    {ER_CANT_AGGREGATE_2COLLATIONS, WEIR_DATA, ""},
    {ER_CANT_AGGREGATE_3COLLATIONS, WEIR_DATA, ""},
    {ER_CANT_AGGREGATE_NCOLLATIONS, WEIR_DATA, ""},
    {MYSQL_CANNOT_CONVERT, WEIR_DATA, ""},
};

/* The server is away, busy, full or read-only. None of these may ever count against a row. */
static const unsigned outages[] = {
    ER_DISK_FULL, ER_ERROR_ON_WRITE, ER_GET_ERRNO, ER_OPEN_AS_READONLY, ER_OUTOFMEMORY, ER_OUT_OF_RESOURCES,
    ER_RECORD_FILE_FULL, ER_HOST_IS_BLOCKED, ER_CANT_CREATE_THREAD, ER_ERROR_DURING_COMMIT, ER_TOO_MANY_USER_CONNECTIONS,
    ER_USER_LIMIT_REACHED, ER_LOCK_WAIT_TIMEOUT, ER_LOCK_TABLE_FULL, ER_LOCK_ABORTED, ER_CHECKREAD, ER_TABLE_DEF_CHANGED,
    ER_OPTION_PREVENTS_STATEMENT, ER_READ_ONLY_MODE, ER_CON_COUNT_ERROR, MYSQL_IDLE_TOO_LONG, MYSQL_IS_OFFLINE,
};

static bool is_outage(unsigned number, const char *sqlstate)
{
    for (size_t i = 0; i < sizeof(outages) / sizeof(outages[0]); i++) {
        if (outages[i] == number) {
            return true;
        }
    }
    bool is_of_library = (number >= CR_MIN_ERROR && number <= CR_MAX_ERROR) || number >= CER_MIN_ERROR; /* or of a proxy */
    /* A broken connection, a read-only transaction, a deadlock, or a statement that was killed. */
    return number == 0 || is_of_library || strncmp(sqlstate, "08", 2) == 0 || strncmp(sqlstate, "25", 2) == 0 ||
           strncmp(sqlstate, "40", 2) == 0 || strncmp(sqlstate, "70", 2) == 0;
}

static struct verdict judge(MYSQL *mysql)
{
    unsigned number = mysql_errno(mysql);
    for (size_t i = 0; i < sizeof(verdicts) / sizeof(verdicts[0]); i++) {
        if (verdicts[i].number == number) {
            return verdicts[i];
        }
    }
    /* A TLS connection that breaks has the same number as a wrong certificate. */
    static const char *const tls_words[] = {"certificate", "verification", "does not support", "No such file", "decrypt"};
    for (size_t i = 0; number == CR_SSL_CONNECTION_ERROR && i < sizeof(tls_words) / sizeof(tls_words[0]); i++) {
        if (strstr(mysql_error(mysql), tls_words[i]) != NULL) {
            return (struct verdict){number, WEIR_REFUSED, WEIR_JDBC_CHECK_TLS};
        }
    }
    const char *sqlstate = mysql_sqlstate(mysql);
    bool is_data = strncmp(sqlstate, "22", 2) == 0 || strncmp(sqlstate, "23", 2) == 0 || strncmp(sqlstate, "45", 2) == 0;
    return (struct verdict){number, is_data ? WEIR_DATA : is_outage(number, sqlstate) ? WEIR_EXTERNAL : WEIR_UNKNOWN, ""};
}

static enum weir_rc fail(struct mysql_link *my, struct weir_error *err)
{
    if (my->broken.rc != WEIR_OK) {
        *err = my->broken;
        return err->rc;
    }
    const char *errno_text = strrchr(mysql_error(my->mysql), '('); /* "Can't connect to server on 'db1' (111)" */
    if (mysql_errno(my->mysql) == CR_CONNECTION_ERROR && errno_text != NULL) {
        return weir_error_errno(err, WEIR_EXTERNAL, (int)strtol(errno_text + 1, NULL, 10), "cannot connect");
    }
    my->base.met_other_key = mysql_errno(my->mysql) == ER_DATA_OUT_OF_RANGE && strstr(mysql_error(my->mysql), WEIR_JDBC_MET_OTHER) != NULL;
    if (my->base.met_other_key) {
        return weir_error_set(err, WEIR_DATA, "the row would overwrite a row with another key, which a unique index does not "
                              "tell apart from it; index the whole key, not a prefix");
    }
    struct verdict verdict = judge(my->mysql);
    my->base.was_denied = verdict.number == ER_TABLEACCESS_DENIED_ERROR;
    return weir_error_set(err, verdict.rc, "%.300s (error %u)%s", mysql_error(my->mysql), verdict.number, verdict.advice);
}

/* Waits for what a suspended call has asked for, and returns what to continue it with. */
static int wait_for(struct mysql_link *my, int asked)
{
    int fd = mysql_get_socket(my->mysql);
    int events = ((asked & MYSQL_WAIT_READ) != 0 ? POLLIN : 0) | ((asked & MYSQL_WAIT_WRITE) != 0 ? POLLOUT : 0);
    if (my->broken.rc == WEIR_OK &&
        weir_client_wait(my->base.client, fd, events, my->base.deadline_ms, NULL, &my->broken) == WEIR_OK) {
        return asked & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE);
    }
    weir__jdbc_break_socket(fd);
    return MYSQL_WAIT_TIMEOUT;
}

static enum weir_jdbc_kind kind_of(const MYSQL_FIELD *field)
{
    if (field->type == MYSQL_TYPE_DATETIME || field->type == MYSQL_TYPE_TIMESTAMP) {
        return WEIR_JDBC_TIMESTAMP;
    }
    if (field->type == MYSQL_TYPE_DATE || field->type == MYSQL_TYPE_TIME) {
        return field->type == MYSQL_TYPE_DATE ? WEIR_JDBC_DATE : WEIR_JDBC_TIME;
    }
    return IS_NUM(field->type) ? WEIR_JDBC_DECIMAL : field->charsetnr == BINARY_CHARSET ? WEIR_JDBC_BYTES : WEIR_JDBC_OTHER;
}

static enum weir_rc send_text(struct mysql_link *my, struct weir_slice sql, struct weir_error *err)
{
    struct weir_jdbc_link *link = &my->base;
    int failed = 0;
    for (int asked = mysql_real_query_start(&failed, my->mysql, (const char *)sql.data, sql.len); asked != 0;) {
        asked = mysql_real_query_cont(&failed, my->mysql, wait_for(my, asked));
    }
    if (failed || (mysql_field_count(my->mysql) > 0 && (my->result = mysql_use_result(my->mysql)) == NULL)) {
        return fail(my, err);
    }
    link->rows_matched = mysql_affected_rows(my->mysql);
    weir__jdbc_link_set_width(link, my->result == NULL ? 0 : mysql_num_fields(my->result));
    for (uint32_t i = 0; i < link->ncolumns; i++) {
        const MYSQL_FIELD *field = mysql_fetch_field_direct(my->result, i);
        link->columns[i].name = weir_arena_strdup(link->arena, field->name);
        link->columns[i].kind = kind_of(field);
        link->columns[i].is_instant = field->type == MYSQL_TYPE_TIMESTAMP;
    }
    return WEIR_OK;
}

/* The server hangs up on a statement that is too large, which would look like an outage. */
static enum weir_rc send_statement(struct weir_jdbc_link *link, struct weir_jdbc_statement *statement, struct weir_error *err)
{
    struct mysql_link *my = (struct mysql_link *)link;
    if ((int64_t)statement->sql.len + 2 > my->packet_bytes_max) {
        return weir_error_set(err, WEIR_LIMIT, "the statement has %zu bytes, but the server's max_allowed_packet is %lld",
                              statement->sql.len, (long long)my->packet_bytes_max);
    }
    return send_text(my, weir_buf_slice(&statement->sql), err);
}

static enum weir_rc next_row(struct weir_jdbc_link *link, struct weir_error *err)
{
    struct mysql_link *my = (struct mysql_link *)link;
    MYSQL_ROW row = NULL;
    if (my->result == NULL) {
        return WEIR_END;
    }
    for (int asked = mysql_fetch_row_start(&row, my->result); asked != 0;) {
        asked = mysql_fetch_row_cont(&row, my->result, wait_for(my, asked));
    }
    if (row == NULL) {
        enum weir_rc rc = mysql_errno(my->mysql) != 0 || my->broken.rc != WEIR_OK ? fail(my, err) : WEIR_END;
        mysql_free_result(my->result);
        my->result = NULL;
        return rc;
    }
    const unsigned long *lengths = mysql_fetch_lengths(my->result);
    for (uint32_t i = 0; i < link->ncolumns; i++) {
        link->cells[i] = weir_slice(row[i], lengths[i]);
    }
    return WEIR_OK;
}

/* The archive has the library's ways to log in beside the library (deploy/bundle.sh). NULL: they
 * are where the system has put them. */
static const char *find_bundled_plugins(char folder[PATH_MAX])
{
    Dl_info library;
    const char *slash = dladdr((const void *)mysql_init, &library) != 0 ? strrchr(library.dli_fname, '/') : NULL;
    if (slash == NULL) {
        return NULL;
    }
    (void)snprintf(folder, PATH_MAX, "%.*s/mariadb-plugins", (int)(slash - library.dli_fname), library.dli_fname);
    return access(folder, F_OK) == 0 ? folder : NULL;
}

/* --- certificates ---
 *
 * Before 3.4 the library checks the signature whenever it has a certificate authority, and its flag
 * adds the host name. From 3.4 on it checks nothing without the flag, and with it skips the name of
 * a local host. So there Weir sets the flag and judges the certificate in a callback, which runs
 * before the credentials are sent. The library may be newer than its headers. */

enum { LIBRARY_3_4 = 30400, OPT_TLS_VERIFICATION_CALLBACK = MYSQL_DATABASE_DRIVER + 31 };

/* The first members of MARIADB_TLS. */
struct library_tls {
    void *data, *pvio;
    SSL *ssl;
};

static int verify_certificate(const struct library_tls *tls, bool checks_host)
{
    MYSQL *mysql = SSL_get_app_data(tls->ssl);
    const char *fault = weir_tls_socket_peer_fault(tls->ssl, checks_host ? mysql->host : NULL);
    if (fault != NULL) {
        mysql->methods->set_error(mysql, CR_SSL_CONNECTION_ERROR, "HY000", "the server's certificate is not accepted: %s", fault);
    }
    return fault != NULL;
}

static int on_verify_ca(const struct library_tls *tls, unsigned flags)
{
    (void)flags;
    return verify_certificate(tls, false);
}

static int on_verify_full(const struct library_tls *tls, unsigned flags)
{
    (void)flags;
    return verify_certificate(tls, true);
}

static bool uses_our_openssl(MYSQL *mysql)
{
    char ours[32];
    const char *library = NULL;
    (void)snprintf(ours, sizeof(ours), "OpenSSL %d.", OPENSSL_VERSION_MAJOR);
    return mariadb_get_infov(mysql, MARIADB_TLS_LIBRARY, &library) == 0 && library != NULL && strncmp(library, ours, strlen(ours)) == 0;
}

/* A library that cannot use the callback also checks the host name under verify-ca. */
static bool set_verification(MYSQL *mysql, const struct weir_jdbc_url *url)
{
    bool checks_host = url->tls == WEIR_JDBC_TLS_VERIFY_FULL || (url->tls == WEIR_JDBC_TLS_VERIFY_CA && url->ca_file == NULL);
    const char *ca_file = url->tls == WEIR_JDBC_TLS_DISABLE ? NULL : url->ca_file;
    my_bool verifies = checks_host;
    if (mysql_get_client_version() >= LIBRARY_3_4 && url->tls >= WEIR_JDBC_TLS_VERIFY_CA) {
        verifies = true;
        if (ca_file == NULL) { /* without a file the library may excuse a refused certificate */
            ca_file = weir_truststore_of_environment() != NULL ? weir_truststore_of_environment() : weir_truststore_of_system();
        }
        if (uses_our_openssl(mysql)) {
            (void)mysql_optionsv(mysql, (enum mysql_option)OPT_TLS_VERIFICATION_CALLBACK, checks_host ? on_verify_full : on_verify_ca);
        }
    }
    return mysql_options(mysql, MYSQL_OPT_SSL_VERIFY_SERVER_CERT, &verifies) == 0 &&
           (ca_file == NULL || mysql_options(mysql, MYSQL_OPT_SSL_CA, ca_file) == 0);
}

/* --- logging in --- */

static bool set_options(struct mysql_link *my, const struct weir_jdbc_url *url)
{
    char plugins[PATH_MAX];
    const size_t stack_bytes = STACK_BYTES;
    const unsigned tcp = MYSQL_PROTOCOL_TCP, off = 0;
    int64_t left_ms = my->base.deadline_ms - weir_client_now_ms(my->base.client);
    const unsigned handshake_s = left_ms < 0 ? 1 : (unsigned)(left_ms / 1000 + 1); /* TLS's, which is not suspended */
    const my_bool encrypts = url->tls != WEIR_JDBC_TLS_DISABLE;
    const struct {
        enum mysql_option option;
        const void *value;
    } options[] = {
        {MYSQL_OPT_NONBLOCK, &stack_bytes},
        {MYSQL_OPT_PROTOCOL, &tcp},
        {MYSQL_OPT_LOCAL_INFILE, &off},
        {MYSQL_PLUGIN_DIR, find_bundled_plugins(plugins)},
        {MYSQL_OPT_CONNECT_TIMEOUT, &handshake_s},
        {MYSQL_SET_CHARSET_NAME, "utf8mb4"},
        {MYSQL_OPT_SSL_ENFORCE, &encrypts},
        {MYSQL_OPT_SSL_CERT, encrypts ? url->cert_file : NULL},
        {MYSQL_OPT_SSL_KEY, encrypts ? url->key_file : NULL},
        {MARIADB_OPT_TLS_PASSPHRASE, url->key_password != NULL ? url->key_password : "-"}, /* else OpenSSL asks */
        {MARIADB_OPT_TLS_VERSION, url->tls_versions},
    };
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        if (options[i].value != NULL && mysql_options(my->mysql, options[i].option, options[i].value) != 0) {
            return false;
        }
    }
    return set_verification(my->mysql, url);
}

/* The server knows the zone of its system only by an ambiguous word, such as CST. */
static enum weir_rc read_server_settings(struct mysql_link *my, struct weir_error *err)
{
    struct weir_jdbc_link *link = &my->base;
    enum weir_rc rc = send_text(my, weir_slice_str("SELECT @@max_allowed_packet, IF(@@time_zone = 'SYSTEM' AND "
                                                   "@@system_time_zone = 'UTC', 'UTC', @@time_zone) LIMIT 1"), err);
    while (rc == WEIR_OK && (rc = next_row(link, err)) == WEIR_OK) {
        if (link->ncolumns < 2 || link->cells[1].data == NULL || weir_i64_read(link->cells[0], &my->packet_bytes_max) != WEIR_OK) {
            return weir_error_set(err, WEIR_EXTERNAL, "the server does not report its max_allowed_packet and time_zone");
        }
        (void)snprintf(link->server_zone, sizeof(link->server_zone), "%.*s", WEIR_SLICE_ARG(link->cells[1]));
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc set_variables(struct mysql_link *my, const char *assignments, struct weir_error *err)
{
    char *sql = weir_strfmt("SET %s", assignments);
    enum weir_rc rc = send_text(my, weir_slice_str(sql), err);
    weir_free(sql);
    if (rc == WEIR_UNKNOWN || rc == WEIR_DATA) { /* a wrong setting */
        err->rc = rc = WEIR_INVALID;
    }
    return rc;
}

static enum weir_rc set_offset(struct weir_jdbc_link *link, int32_t minutes, struct weir_error *err)
{
    char assignment[64];
    (void)snprintf(assignment, sizeof(assignment), "time_zone = '%c%02d:%02d'", minutes < 0 ? '-' : '+', abs(minutes) / 60,
                   abs(minutes) % 60);
    return set_variables((struct mysql_link *)link, assignment, err);
}

struct setting {
    const char *assignment;
    bool is_optional; /* it turns off something that a server without the variable does not do */
    const char *substitute; /* for a server that refuses the value; may be NULL */
};

/* Doris and StarRocks speak the protocol, but lack some variables, and have error numbers of their own. */
static enum weir_rc set_singly(struct mysql_link *my, const struct setting *settings, size_t count, struct weir_error *err)
{
    for (size_t i = 0; i < count; i++) {
        enum weir_rc rc = set_variables(my, settings[i].assignment, err);
        if (rc == WEIR_INVALID && settings[i].substitute != NULL) {
            rc = set_variables(my, settings[i].substitute, err);
        }
        bool is_lacking = rc == WEIR_INVALID && strstr(mysql_error(my->mysql), "Unknown system variable") != NULL;
        if (rc == WEIR_INVALID && !(is_lacking && settings[i].is_optional)) {
            return weir_error_set(err, rc, "the server refuses SET %s, without which rows could be wrong: %.250s",
                                  settings[i].assignment, mysql_error(my->mysql));
        }
        if (rc != WEIR_OK && rc != WEIR_INVALID) {
            return rc;
        }
    }
    return WEIR_OK;
}

/* The mode refuses values that do not fit instead of cutting them, and keeps a key of 0 as it is. Under
 * back pressure a scan may not read for a long time. */
static enum weir_rc set_session(struct mysql_link *my, const struct weir_jdbc_login *login, struct weir_error *err)
{
    const char *given = login->url->session_variables;
    if ((given != NULL && set_variables(my, given, err) != WEIR_OK) || read_server_settings(my, err) != WEIR_OK) {
        return err->rc;
    }
    bool is_mariadb = mariadb_connection(my->mysql);
    char timeout[64];
    (void)snprintf(timeout, sizeof(timeout), "%s = %lld%s", is_mariadb ? "max_statement_time" : "max_execution_time",
                   (long long)login->statement_timeout_ms, is_mariadb ? " / 1000" : "");
    const struct setting settings[] = {
        {"NAMES utf8mb4", false, NULL},
        {"time_zone = '+00:00'", false, NULL},
        {"autocommit = 1", false, NULL},
        {login->writes_by_key ? "sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION,NO_AUTO_VALUE_ON_ZERO'"
                              : "sql_mode = 'STRICT_ALL_TABLES,NO_ENGINE_SUBSTITUTION'", false, NULL},
        {"completion_type = 0", true, NULL},
        {"sql_select_limit = 18446744073709551615", true, "sql_select_limit = 9223372036854775807"},
        {"max_sort_length = 16384", true, NULL},
        {"net_write_timeout = 86400", true, NULL},
        {timeout, true, NULL},
    };
    struct weir_buf all = {0};
    for (size_t i = 0; i < sizeof(settings) / sizeof(settings[0]); i++) {
        weir_buf_put_fmt(&all, "%s%s", i == 0 ? "" : i == 1 ? ", SESSION " : ", ", settings[i].assignment);
    }
    weir_buf_put_u8(&all, 0);
    enum weir_rc rc = set_variables(my, (const char *)all.data, err);
    weir_buf_fini(&all);
    return rc == WEIR_INVALID ? set_singly(my, settings, sizeof(settings) / sizeof(settings[0]), err) : rc;
}

static enum weir_rc connect_link(struct weir_jdbc_link *link, const struct weir_jdbc_login *login, struct weir_error *err)
{
    struct mysql_link *my = (struct mysql_link *)link;
    const struct weir_jdbc_url *url = login->url;
    my->mysql = mysql_init(NULL);
    if (my->mysql == NULL || !set_options(my, url)) {
        return weir_error_set(err, WEIR_EXTERNAL, "libmariadb cannot set up a connection");
    }
    MYSQL *connected = NULL;
    int asked = mysql_real_connect_start(&connected, my->mysql, login->host.name, url->user,
                                         url->password != NULL ? url->password : "", url->database, login->host.port, NULL,
                                         CLIENT_FOUND_ROWS | CLIENT_REMEMBER_OPTIONS);
    while (asked != 0) {
        asked = mysql_real_connect_cont(&connected, my->mysql, wait_for(my, asked));
    }
    if (connected == NULL) {
        return fail(my, err);
    }
    /* After a handshake of TLS the library leaves the socket blocking, and would then suspend no call. */
    int fd = mysql_get_socket(my->mysql);
    if (fcntl(fd, F_SETFL, fcntl(fd, F_GETFL) | O_NONBLOCK) != 0) {
        return weir_error_errno(err, WEIR_EXTERNAL, errno, "cannot set up the connection");
    }
    /* Unless its flag for verification is set, the library goes on without TLS when the server has none. */
    if (url->tls >= WEIR_JDBC_TLS_REQUIRE && mysql_get_ssl_cipher(my->mysql) == NULL) {
        return weir_error_set(err, WEIR_REFUSED, "the server does not support TLS" WEIR_JDBC_CHECK_TLS);
    }
    return set_session(my, login, err);
}

/* --- commands and packets --- */

bool weir__jdbc_mysql_is_mariadb(const struct weir_jdbc_link *link)
{
    return mariadb_connection(((const struct mysql_link *)link)->mysql);
}

unsigned long weir__jdbc_mysql_version(const struct weir_jdbc_link *link)
{
    return mysql_get_server_version(((const struct mysql_link *)link)->mysql);
}

unsigned weir__jdbc_mysql_error(const struct weir_jdbc_link *link)
{
    return mysql_errno(((const struct mysql_link *)link)->mysql);
}

int weir__jdbc_mysql_fd(const struct weir_jdbc_link *link)
{
    return mysql_get_socket(((const struct mysql_link *)link)->mysql);
}

/* The library can send a command and read a packet, but suspends neither. It does suspend the reading of a
 * result, which it looks up in the connection's table of methods. So that one call gets a table of ours.
 * mysql.h publishes that table for plugins to overwrite, but does not promise which call uses which
 * entry. So each call checks that ours was used. */
struct detour {
    struct st_mariadb_methods methods;
    const struct st_mariadb_methods *usual;
    struct mysql_link *my;
    uint8_t command; /* 0: a packet is read */
    struct weir_slice arguments;
};

/* The detour itself is gone once this call has been suspended. */
static int run_detour(MYSQL *mysql)
{
    const struct detour *detour = (const struct detour *)mysql->methods;
    struct mysql_link *my = detour->my;
    mysql->methods = detour->usual;
    my->has_left_detour = false;
    if (detour->command != 0) {
        return mysql->methods->db_command(mysql, detour->command, (const char *)detour->arguments.data, detour->arguments.len, true, NULL);
    }
    my->packet_len = mysql_net_read_packet(mysql);
    return my->packet_len == packet_error;
}

static int start_detour(struct mysql_link *my, uint8_t command, struct weir_slice arguments, my_bool *out_failed)
{
    struct detour detour = {.methods.db_read_query_result = run_detour, .methods.set_error = my->mysql->methods->set_error,
                            .usual = my->mysql->methods, .my = my, .command = command, .arguments = arguments};
    my->mysql->methods = &detour.methods;
#ifdef WEIR_FAILPOINTS
    my->mysql->methods = weir_failpoint_is("mysql.other_library") ? detour.usual : my->mysql->methods;
#endif
    my->has_left_detour = true;
    int asked = mysql_read_query_result_start(out_failed, my->mysql);
    my->mysql->methods = detour.usual;
    return asked;
}

static enum weir_rc refuse_library(struct weir_error *err)
{
    return weir_error_set(err, WEIR_UNSUPPORTED, "libmariadb %s does not let Weir read the binary log; use Weir's archive, "
                          "which brings a release of that library which does", mysql_get_client_info());
}

enum weir_rc weir__jdbc_mysql_command(struct weir_jdbc_link *link, uint8_t command, struct weir_slice arguments, struct weir_error *err)
{
    struct mysql_link *my = (struct mysql_link *)link;
    my_bool failed = false;
    my->asked = start_detour(my, command, arguments, &failed);
    if (my->has_left_detour) {
        return refuse_library(err);
    }
    while (my->asked != 0) {
        my->asked = mysql_read_query_result_cont(&failed, my->mysql, wait_for(my, my->asked));
    }
    return failed ? fail(my, err) : WEIR_OK;
}

enum weir_rc weir__jdbc_mysql_receive(struct weir_jdbc_link *link, struct weir_slice *out_packet, struct weir_error *err)
{
    struct mysql_link *my = (struct mysql_link *)link;
    my_bool failed = false;
    my->asked = my->asked == 0 ? start_detour(my, 0, weir_slice(NULL, 0), &failed)
                               : mysql_read_query_result_cont(&failed, my->mysql, my->asked & (MYSQL_WAIT_READ | MYSQL_WAIT_WRITE));
    if (my->has_left_detour) {
        return refuse_library(err);
    }
    if (my->asked != 0) {
        return WEIR_AGAIN;
    }
    if (failed) {
        return fail(my, err);
    }
    *out_packet = weir_slice(my->mysql->net.read_pos, my->packet_len);
    return WEIR_OK;
}

static void close_link(struct weir_jdbc_link *link)
{
    struct mysql_link *my = (struct mysql_link *)link;
    if (my->mysql == NULL) {
        return;
    }
    for (my_bool failed = false; my->asked != 0;) {
        weir__jdbc_break_socket(mysql_get_socket(my->mysql));
        my->asked = mysql_read_query_result_cont(&failed, my->mysql, MYSQL_WAIT_TIMEOUT);
    }
    if (my->result != NULL) { /* the library would read all remaining rows */
        weir__jdbc_break_socket(mysql_get_socket(my->mysql));
        mysql_free_result(my->result);
    } else if (mysql_get_socket(my->mysql) >= 0) { /* it would wait for the server's end of TLS */
        (void)shutdown(mysql_get_socket(my->mysql), SHUT_RD);
    }
    mysql_close(my->mysql);
}

const struct weir_jdbc_driver weir__jdbc_mysql_driver = {
    .link_bytes = sizeof(struct mysql_link),
    .connect = connect_link,
    .close = close_link,
    .set_offset = set_offset,
    .send = send_statement,
    .next = next_row,
};
