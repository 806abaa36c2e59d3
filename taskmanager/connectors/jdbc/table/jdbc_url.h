/*
 * Reads what names a database table: a JDBC URL as the Java drivers of PostgreSQL, MySQL and MariaDB
 * take it, and the table's name. jdbc_url.def lists the URL's parameters. Pure; any thread.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_TABLE_JDBC_URL_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_TABLE_JDBC_URL_H

#include "common/base/arena.h"
#include "common/base/error.h"

enum { WEIR_JDBC_HOSTS_MAX = 8 };

/* The option that the tables of a catalog have. It takes the place of the URL's database. */
#define WEIR_JDBC_OPTION_DATABASE "catalog-database"

enum weir_jdbc_system {
    WEIR_JDBC_UNKNOWN, /* a secret that was not resolved hides the server */
    WEIR_JDBC_POSTGRESQL,
    WEIR_JDBC_MYSQL,
    WEIR_JDBC_MARIADB,
};

enum weir_jdbc_tls {
    WEIR_JDBC_TLS_DISABLE,
    WEIR_JDBC_TLS_PREFER,      /* encrypts if the server can */
    WEIR_JDBC_TLS_REQUIRE,     /* encrypts, and trusts any certificate */
    WEIR_JDBC_TLS_VERIFY_CA,   /* checks who signed the certificate */
    WEIR_JDBC_TLS_VERIFY_FULL, /* also checks the host's name */
};

enum weir_jdbc_target { WEIR_JDBC_TARGET_ANY, WEIR_JDBC_TARGET_PRIMARY, WEIR_JDBC_TARGET_SECONDARY };

struct weir_jdbc_host {
    const char *name; /* an IPv6 address has no brackets */
    uint16_t port;
};

/* Texts that the URL does not give are NULL, and such numbers 0. */
struct weir_jdbc_url {
    enum weir_jdbc_system system;
    struct weir_jdbc_host hosts[WEIR_JDBC_HOSTS_MAX];
    uint32_t nhosts;
    const char *server; /* hosts and database for people: "db1:5432/shop" */
    const char *database, *user, *password;
    enum weir_jdbc_target target;
    int64_t connect_timeout_ms, socket_timeout_ms;
    const char *time_zone; /* of the database's timestamps without a zone, as the URL spells it */

    enum weir_jdbc_tls tls;
    const char *ca_file, *cert_file, *key_file, *key_password, *tls_versions;

    const char *schemas, *application, *server_options, *channel_binding; /* PostgreSQL */
    const char *session_variables;                                        /* MySQL and MariaDB */
    bool zero_dates_are_null;                                             /* MySQL and MariaDB */
};

/* Replaces the references to secrets in a text. The result must live as long as the URL. */
struct weir_jdbc_secrets {
    enum weir_rc (*resolve)(void *ctx, const char *text, const char **out_text, struct weir_error *err);
    void *ctx;
};

/* The URL's texts lie in the arena. With `secrets` NULL, the parts that have references are left out.
 * No message repeats a value. INVALID, or what `resolve` returns. */
enum weir_rc weir_jdbc_url_parse(const char *text, const struct weir_jdbc_secrets *secrets, struct weir_arena *arena,
                                 struct weir_jdbc_url *out_url, struct weir_error *err) WEIR_CHECKED;

/* "postgresql", "mysql", "mariadb" or "database". */
const char *weir_jdbc_system_name(enum weir_jdbc_system system);

struct weir_jdbc_identifier {
    const char *text; /* without its quotes */
    bool quoted;
};

struct weir_jdbc_name {
    struct weir_jdbc_identifier schema; /* its text is NULL if the name has none */
    struct weir_jdbc_identifier table;
};

/* Reads TABLE or SCHEMA.TABLE, where each part may stand in "quotes" or `backticks`. INVALID. */
enum weir_rc weir_jdbc_name_parse(const char *text, struct weir_arena *arena, struct weir_jdbc_name *out_name,
                                  struct weir_error *err) WEIR_CHECKED;

/* Reads a name as a catalog lists it: exactly, and without quotes. In PostgreSQL, the part before its
 * first dot is the schema, which is otherwise `public`. */
struct weir_jdbc_name weir_jdbc_name_in_catalog(enum weir_jdbc_system system, const char *database, const char *text, struct weir_arena *arena);

#endif
