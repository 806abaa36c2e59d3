/*
 * The catalog in a PostgreSQL or MySQL database, which Iceberg calls "jdbc". It shares its two tables
 * with the JdbcCatalog of Iceberg's Java library and the SqlCatalog of PyIceberg. A row of
 * iceberg_tables names a table's current metadata file.
 *
 * [ICEJDBC-1] A commit writes a new metadata file, and updates the row only if that still names the
 *     file that the commit has read. No statement needs a transaction or a lock.
 * [ICEJDBC-2] The new file is removed only if the database has said that the row does not name it.
 * [ICEJDBC-3] NOT_FOUND means only that the row is missing. A sink would otherwise take a missing
 *     privilege or metadata file for a dropped table.
 */
#include "taskmanager/connectors/iceberg/ice_catalog.h"

#include "common/base/hmap.h"
#include "taskmanager/connectors/iceberg/ice_json.h"
#include "taskmanager/connectors/iceberg/ice_purge.h"
#include "taskmanager/connectors/jdbc/jdbc_catalog.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

#define OF_TABLE " WHERE catalog_name = ? AND table_namespace = ? AND table_name = ?"

enum { LOAD_TRIES = 3, DROP_TRIES = 20, NAMES_MAX = 100000, NAME_BYTES_MAX = 255 };

/* Version 1 of iceberg_tables has the column iceberg_type, and also holds views. */
enum layout { LAYOUT_MISSING, LAYOUT_V0, LAYOUT_V1 };

struct database {
    struct ice_link *link;
    struct weir_jdbc_session session;
    struct weir_arena *scratch; /* for one call of the catalog */
    const char *catalog;        /* its name in the rows */
    enum layout layout;
    bool is_broken; /* the last statement has failed, and may have left its answer unread */
};

struct texts {
    const char **items;
    size_t count;
};

/* --- statements --- */

/* Gives a driver's error the code and the advice that suit a catalog. */
static enum weir_rc explain(struct database *db, struct weir_error *err)
{
    static const char *const advice[][2] = {
        {WEIR_JDBC_CHECK_LOGIN, "; check the options \"jdbc.user\" and \"jdbc.password\""},
        {WEIR_JDBC_CHECK_DATABASE, "; create the database, or correct its name in the option \"uri\""},
        {WEIR_JDBC_CHECK_RIGHTS, "; grant that privilege to the user of the option \"jdbc.user\""},
    };
    const struct weir_error own = *err;
    enum weir_rc rc = own.rc == WEIR_DATA || own.rc == WEIR_LIMIT ? WEIR_INVALID : own.rc;
    rc = rc == WEIR_NOT_FOUND ? weir_client_doubt_setting(db->link->client) : rc; /* (ICEJDBC-3) */
    db->is_broken = true;
    for (size_t i = 0; i < sizeof(advice) / sizeof(advice[0]); i++) {
        const char *found = strstr(own.text, advice[i][0]);
        if (found != NULL) {
            return weir_error_set(err, rc, "%.*s%s", (int)(found - own.text), own.text, advice[i][1]);
        }
    }
    return err->rc = rc;
}

static enum weir_rc run(struct database *db, int64_t *out_number, struct weir_error *err)
{
    return weir__jdbc_run(&db->session, out_number, err) == WEIR_OK ? WEIR_OK : explain(db, err);
}

/* Gives the first column of the statement's rows, without NULLs. */
static enum weir_rc query(struct database *db, struct texts *out_texts, struct weir_error *err)
{
    struct weir_buf items = {0};
    enum weir_rc rc = weir__jdbc_send(&db->session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(&db->session, 1, err)) == WEIR_OK) {
        struct weir_slice cell = db->session.link->cells[0];
        if (items.len == NAMES_MAX * sizeof(const char *)) {
            rc = weir_error_set(err, WEIR_UNSUPPORTED, "the catalog lists more than %d names", NAMES_MAX);
        } else if (cell.data != NULL) {
            const char *text = weir_arena_strndup(db->scratch, cell.data, cell.len);
            weir_buf_put(&items, (const void *)&text, sizeof(text));
        }
    }
    *out_texts =
        (struct texts){.items = (const char **)weir_arena_alloc(db->scratch, items.len + 1), .count = items.len / sizeof(const char *)};
    if (items.len > 0) {
        memcpy((void *)out_texts->items, items.data, items.len);
    }
    weir_buf_fini(&items);
    return rc == WEIR_END ? WEIR_OK : explain(db, err);
}

static enum weir_rc find_layout(struct database *db, struct weir_error *err)
{
    struct texts columns;
    weir__jdbc_put(
        &db->session,
        weir__jdbc_is_mysql(&db->session)
            ? "SELECT column_name FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'iceberg_tables'"
            : "SELECT attname FROM pg_attribute WHERE attrelid = to_regclass('iceberg_tables') AND attnum > 0 AND NOT attisdropped");
    if (query(db, &columns, err) != WEIR_OK) {
        return err->rc;
    }
    db->layout = columns.count > 0 ? LAYOUT_V0 : LAYOUT_MISSING;
    for (size_t i = 0; i < columns.count; i++) {
        db->layout = strcasecmp(columns.items[i], "iceberg_type") == 0 ? LAYOUT_V1 : db->layout;
    }
    return WEIR_OK;
}

static void put_only_tables(struct database *db)
{
    weir__jdbc_put(&db->session, db->layout == LAYOUT_V1 ? " AND (iceberg_type = 'TABLE' OR iceberg_type IS NULL)" : "");
}

static enum weir_rc reconnect(struct database *db, struct weir_error *err)
{
    if (db->is_broken && weir__jdbc_open_at(&db->session, err) != WEIR_OK) {
        return explain(db, err);
    }
    db->is_broken = false;
    return WEIR_OK;
}

/* Begins a call of the catalog. */
static enum weir_rc begin(struct database *db, struct weir_error *err)
{
    weir_arena_reset(db->scratch);
    if (reconnect(db, err) != WEIR_OK) {
        return err->rc;
    }
    return db->layout == LAYOUT_MISSING ? find_layout(db, err) : WEIR_OK;
}

/* --- opening --- */

static enum weir_rc resolve(void *client, const char *text, const char **out_text, struct weir_error *err)
{
    return weir_client_resolve(client, text, out_text, err);
}

static enum weir_rc jdbc_open(struct ice_link *link, struct weir_error *err)
{
    const struct weir_table_spec *table = weir_client_table(link->client);
    struct database *db = weir_malloc(sizeof(*db));
    *db = (struct database){.link = link,
                            .session = {.client = link->client, .arena = weir_arena_create(0)},
                            .scratch = weir_arena_create(0),
                            .catalog = weir_table_option(table, "catalog-name"),
                            .is_broken = true};
    link->catalog = db;
    struct weir_jdbc_url *url = &db->session.url;
    if (weir_iceberg_jdbc_url(table, &(struct weir_jdbc_secrets){resolve, link->client}, db->session.arena, url, err) != WEIR_OK) {
        return err->rc;
    }
    if (db->catalog == NULL || (url->database == NULL && url->system != WEIR_JDBC_POSTGRESQL)) {
        return weir_error_set(err, WEIR_INVALID, "a JDBC catalog needs the option \"catalog-name\", and a database in the option \"uri\"");
    }
    weir_client_hide(link->client, url->password);
    url->target = url->nhosts > 1 ? WEIR_JDBC_TARGET_PRIMARY : url->target; /* a standby may show an older version */
    return begin(db, err);
}

static void jdbc_close(struct ice_link *link)
{
    struct database *db = link->catalog;
    weir__jdbc_close(&db->session);
    weir_arena_destroy(db->scratch);
    weir_free(db);
}

/* --- loading --- */

/* NOT_FOUND. */
static enum weir_rc find_row(struct database *db, struct ice_name name, const char **out_path, struct weir_error *err)
{
    struct texts paths = {0};
    if (db->layout != LAYOUT_MISSING) {
        weir__jdbc_put(&db->session, "SELECT metadata_location FROM iceberg_tables" OF_TABLE, db->catalog, name.database, name.table);
        put_only_tables(db);
        if (query(db, &paths, err) != WEIR_OK) {
            return err->rc;
        }
    }
    *out_path = paths.count > 0 ? paths.items[0] : "";
    return paths.count > 0 ? WEIR_OK
                           : weir_error_set(err, WEIR_NOT_FOUND, "there is no such table under the catalog-name \"%.100s\"", db->catalog);
}

/* The caller owns both results, also after an error. */
static enum weir_rc read_current(struct database *db, struct ice_name name, json_t **out_metadata, struct ice_table **out_table,
                                 struct weir_error *err)
{
    struct weir_buf text = {0};
    const char *path = "";
    enum weir_rc rc = WEIR_NOT_FOUND;
    for (int i = 0; rc == WEIR_NOT_FOUND && i < LOAD_TRIES; i++) { /* later commits may remove the file meanwhile */
        if (find_row(db, name, &path, err) != WEIR_OK) {
            weir_buf_fini(&text);
            return err->rc;
        }
        text.len = 0;
        rc = weir__ice_get(db->link->files, path, ICE_METADATA_BYTES_MAX, &text, err);
    }
    if (rc == WEIR_NOT_FOUND) { /* (ICEJDBC-3) */
        err->rc = weir_client_doubt_setting(db->link->client);
        rc = weir_error_prefix(err, "the catalog names a metadata file that is missing");
    } else if (rc == WEIR_OK && text.len >= 2 && text.data[0] == 0x1f && text.data[1] == 0x8b) {
        rc = weir_error_set(err, WEIR_UNSUPPORTED, "its metadata is compressed; set its property write.metadata.compression-codec to none");
    } else if (rc == WEIR_OK) {
        *out_metadata = ice_json_parse(weir_buf_slice(&text));
        rc = weir__ice_table_parse(*out_metadata, path, out_table, err) == WEIR_OK ? WEIR_OK : weir_error_prefix(err, "%.300s", path);
    }
    weir_buf_fini(&text);
    return rc;
}

static enum weir_rc jdbc_load(struct ice_link *link, struct ice_name name, struct ice_table **out_table, struct weir_error *err)
{
    json_t *metadata = NULL;
    enum weir_rc rc = begin(link->catalog, err) == WEIR_OK ? read_current(link->catalog, name, &metadata, out_table, err) : err->rc;
    json_decref(metadata);
    return rc;
}

/* --- committing --- */

/* The other libraries take the next version's number from the file's name. `base_path` is NULL for a new table. */
static enum weir_rc write_version(struct database *db, const char *folder, const char *base_path, const json_t *metadata,
                                  const char **out_path, struct weir_error *err)
{
    const char *slash = base_path != NULL ? strrchr(base_path, '/') : NULL;
    int64_t base = slash != NULL ? strtoll(slash + 1, NULL, 10) : -1;
    char uuid[ICE_UUID_TEXT_BYTES + 1];
    weir__ice_random_uuid(uuid);
    *out_path =
        weir_arena_fmt(db->scratch, "%s/%05" PRId64 "-%s.metadata.json", folder, base >= 0 && base < INT32_MAX ? base + 1 : 0, uuid);
    struct weir_buf text = {0};
    ice_json_put(metadata, &text);
    enum weir_rc rc = text.len > ICE_METADATA_BYTES_MAX
                          ? weir_error_set(err, WEIR_UNSUPPORTED, "its metadata would have more than %d bytes; expire its old snapshots",
                                           ICE_METADATA_BYTES_MAX)
                          : weir__ice_put(db->link->files, *out_path, weir_buf_slice(&text), err);
    weir_buf_fini(&text);
    return rc;
}

static void discard(struct database *db, const char *path)
{
    struct weir_error ignored;
    enum weir_rc rc = weir__ice_remove(db->link->files, path, &ignored);
    (void)rc; /* the file is merely unreferenced */
}

/* Removes the versions that the commit has taken out of the metadata log. */
static void remove_old(struct database *db, const struct ice_table *base, const json_t *committed)
{
    const char *removes = weir__ice_pairs_get(base->properties, "write.metadata.delete-after-commit.enabled");
    const char *folder = weir__ice_table_metadata_folder(base, db->scratch);
    size_t kept = json_array_size(json_object_get(committed, "metadata-log")); /* the base is the last of these */
    for (size_t i = 0; removes != NULL && strcasecmp(removes, "true") == 0 && i < base->nolder && i + kept <= base->nolder; i++) {
        if (weir__ice_lies_below(base->older_paths[i], folder)) {
            discard(db, base->older_paths[i]);
        }
    }
}

/* (ICEJDBC-1, ICEJDBC-2) */
static enum weir_rc swap_version(struct database *db, struct ice_name name, const struct ice_table *base, const json_t *metadata,
                                 bool *out_is_conflict, struct weir_error *err)
{
    const char *path = NULL;
    if (write_version(db, weir__ice_table_metadata_folder(base, db->scratch), base->metadata_path, metadata, &path, err) != WEIR_OK) {
        return err->rc;
    }
    weir__jdbc_put(&db->session,
                   "UPDATE iceberg_tables SET metadata_location = ?, previous_metadata_location = ?" OF_TABLE " AND metadata_location = ?",
                   path, base->metadata_path, db->catalog, name.database, name.table, base->metadata_path);
    if (run(db, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    *out_is_conflict = db->session.link->rows_matched == 0;
    if (*out_is_conflict) {
        discard(db, path);
    } else {
        remove_old(db, base, metadata);
    }
    return WEIR_OK;
}

static enum weir_rc jdbc_commit(struct ice_link *link, struct ice_name name, const struct json_t *request, bool *out_is_conflict,
                                struct weir_error *err)
{
    struct database *db = link->catalog;
    json_t *metadata = NULL;
    struct ice_table *base = NULL;
    enum weir_rc rc = begin(db, err) == WEIR_OK ? read_current(db, name, &metadata, &base, err) : err->rc;
    if (rc == WEIR_OK && base != NULL) {
        *out_is_conflict = !weir__ice_change_apply(request, base, weir_clock_wall_ms(weir_clock_real()), metadata);
        rc = *out_is_conflict ? WEIR_OK : swap_version(db, name, base, metadata, out_is_conflict, err);
    }
    weir__ice_table_destroy(base);
    json_decref(metadata);
    return rc;
}

/* --- creating --- */

/* In PostgreSQL, one of two sessions that create a table at once fails despite IF NOT EXISTS. */
static enum weir_rc create_own_table(struct database *db, const char *sql, struct weir_error *err)
{
    weir__jdbc_put(&db->session, sql);
    if (run(db, NULL, err) == WEIR_OK) {
        return WEIR_OK;
    }
    if (reconnect(db, err) != WEIR_OK) {
        return err->rc;
    }
    weir__jdbc_put(&db->session, sql);
    return run(db, NULL, err);
}

/* iceberg_tables comes last, since it stands for both. */
static enum weir_rc create_own_tables(struct database *db, struct weir_error *err)
{
    static const char properties[] =
        "CREATE TABLE IF NOT EXISTS iceberg_namespace_properties (catalog_name VARCHAR(255) NOT NULL, namespace VARCHAR(255) NOT NULL, "
        "property_key VARCHAR(255) NOT NULL, property_value VARCHAR(1000), PRIMARY KEY (catalog_name, namespace, property_key))";
    static const char tables[] =
        "CREATE TABLE IF NOT EXISTS iceberg_tables (catalog_name VARCHAR(255) NOT NULL, table_namespace VARCHAR(255) NOT NULL, "
        "table_name VARCHAR(255) NOT NULL, metadata_location VARCHAR(1000), previous_metadata_location VARCHAR(1000), "
        "iceberg_type VARCHAR(5), PRIMARY KEY (catalog_name, table_namespace, table_name))";
    if (create_own_table(db, properties, err) != WEIR_OK || create_own_table(db, tables, err) != WEIR_OK) {
        return weir_error_prefix(err, "creating the catalog's own tables");
    }
    return find_layout(db, err);
}

/* Runs an INSERT, unless its key is taken. */
static enum weir_rc insert(struct database *db, struct weir_error *err)
{
    weir__jdbc_put(&db->session,
                   weir__jdbc_is_mysql(&db->session) ? " ON DUPLICATE KEY UPDATE catalog_name = catalog_name" : " ON CONFLICT DO NOTHING");
    return run(db, NULL, err);
}

static enum weir_rc check_length(const char *name, struct weir_error *err)
{
    return strlen(name) <= NAME_BYTES_MAX
               ? WEIR_OK
               : weir_error_set(err, WEIR_INVALID, "a name in a JDBC catalog has at most %d bytes", NAME_BYTES_MAX);
}

/* A namespace exists if it has a table or a property. */
static enum weir_rc all_namespaces(struct database *db, struct texts *out_names, struct weir_error *err)
{
    *out_names = (struct texts){0};
    if (db->layout == LAYOUT_MISSING) {
        return WEIR_OK;
    }
    weir__jdbc_put(&db->session,
                   "SELECT table_namespace FROM iceberg_tables WHERE catalog_name = ? "
                   "UNION SELECT namespace FROM iceberg_namespace_properties WHERE catalog_name = ?",
                   db->catalog, db->catalog);
    return query(db, out_names, err);
}

static bool is_within(const char *name, const char *parent)
{
    return strncmp(name, parent, strlen(parent)) == 0 && name[strlen(parent)] == '.';
}

static enum weir_rc has_namespace(struct database *db, const char *database, bool *out_exists, struct weir_error *err)
{
    struct texts names;
    enum weir_rc rc = all_namespaces(db, &names, err);
    *out_exists = false;
    for (size_t i = 0; rc == WEIR_OK && i < names.count; i++) {
        *out_exists |= strcmp(names.items[i], database) == 0 || is_within(names.items[i], database);
    }
    return rc;
}

static enum weir_rc jdbc_create_namespace(struct ice_link *link, const char *database, struct weir_error *err)
{
    struct database *db = link->catalog;
    bool exists = false;
    if (check_length(database, err) != WEIR_OK || begin(db, err) != WEIR_OK ||
        (db->layout == LAYOUT_MISSING && create_own_tables(db, err) != WEIR_OK) || has_namespace(db, database, &exists, err) != WEIR_OK) {
        return err->rc;
    }
    if (exists) {
        return WEIR_OK;
    }
    weir__jdbc_put(
        &db->session,
        "INSERT INTO iceberg_namespace_properties (catalog_name, namespace, property_key, property_value) VALUES (?, ?, 'exists', 'true')",
        db->catalog, database);
    return insert(db, err);
}

/* The URL of a folder, without a slash at its end. */
static const char *url_of(struct database *db, const char *folder)
{
    size_t len = strlen(folder);
    while (len > 0 && folder[len - 1] == '/') {
        len--;
    }
    return weir_arena_fmt(db->scratch, "%s%.*s", folder[0] == '/' ? "file://" : "", (int)len, folder);
}

static enum weir_rc choose_location(struct database *db, struct ice_name name, const char **out_location, struct weir_error *err)
{
    const char *warehouse = weir_table_option(weir_client_table(db->link->client), "warehouse");
    struct texts given;
    weir__jdbc_put(
        &db->session,
        "SELECT property_value FROM iceberg_namespace_properties WHERE catalog_name = ? AND namespace = ? AND property_key = 'location'",
        db->catalog, name.database);
    if (query(db, &given, err) != WEIR_OK) {
        return err->rc;
    }
    if (given.count > 0) {
        *out_location = weir_arena_fmt(db->scratch, "%s/%s", url_of(db, given.items[0]), name.table);
        return WEIR_OK;
    }
    if (warehouse == NULL) {
        return weir_error_set(err, WEIR_INVALID, "a new table needs a place for its files; set the option \"warehouse\" or \"location\"");
    }
    char *levels = weir_arena_strdup(db->scratch, name.database);
    for (char *dot = levels; (dot = strchr(dot, '.')) != NULL;) {
        *dot = '/';
    }
    *out_location = weir_arena_fmt(db->scratch, "%s/%s/%s", url_of(db, warehouse), levels, name.table);
    return WEIR_OK;
}

static enum weir_rc write_first_version(struct database *db, const struct ice_new_table *table, const char *location, const char **out_path,
                                        struct weir_error *err)
{
    char uuid[ICE_UUID_TEXT_BYTES + 1];
    weir__ice_random_uuid(uuid);
    const char *folder = weir__ice_pairs_get(table->properties, "write.metadata.path");
    folder = folder != NULL ? url_of(db, folder) : weir_arena_fmt(db->scratch, "%s/metadata", location);
    json_t *metadata = weir__ice_new_table_metadata(table, uuid, location, weir_clock_wall_ms(weir_clock_real()));
    enum weir_rc rc = metadata != NULL ? write_version(db, folder, NULL, metadata, out_path, err)
                                       : weir_error_set(err, WEIR_INVALID, "its location is not UTF-8");
    json_decref(metadata);
    return rc;
}

static enum weir_rc jdbc_create_table(struct ice_link *link, struct ice_name name, const struct ice_new_table *table,
                                      struct weir_error *err)
{
    struct database *db = link->catalog;
    const char *location = table->location, *path = "", *current = "";
    if (check_length(name.table, err) != WEIR_OK || begin(db, err) != WEIR_OK ||
        (location == NULL && choose_location(db, name, &location, err) != WEIR_OK) ||
        write_first_version(db, table, url_of(db, location), &path, err) != WEIR_OK) {
        return err->rc;
    }
    weir__jdbc_put(
        &db->session,
        db->layout == LAYOUT_V1
            ? "INSERT INTO iceberg_tables (catalog_name, table_namespace, table_name, metadata_location, iceberg_type) VALUES (?, ?, ?, ?, 'TABLE')"
            : "INSERT INTO iceberg_tables (catalog_name, table_namespace, table_name, metadata_location) VALUES (?, ?, ?, ?)",
        db->catalog, name.database, name.table, path);
    if (insert(db, err) != WEIR_OK) {
        return err->rc;
    }
    /* MySQL counts a row that was there already, so there a lost race leaves its file behind (ICEJDBC-2). */
    if (db->session.link->rows_matched == 0) {
        discard(db, path);
    }
    enum weir_rc rc = find_row(db, name, &current, err);
    return rc == WEIR_NOT_FOUND ? weir_error_set(err, WEIR_INVALID, "a view has this name; choose another") : rc;
}

/* --- dropping and listing --- */

/* A table can be registered under several names, which then share its files. */
static enum weir_rc shares_folder(struct database *db, const struct ice_table *table, bool *out_shares, struct weir_error *err)
{
    const char *folder = weir__ice_table_metadata_folder(table, db->scratch);
    struct texts paths;
    weir__jdbc_put(&db->session, "SELECT metadata_location FROM iceberg_tables WHERE POSITION(? IN metadata_location) > 0",
                   weir__ice_place_of(folder));
    enum weir_rc rc = query(db, &paths, err);
    *out_shares = false;
    for (size_t i = 0; rc == WEIR_OK && i < paths.count; i++) {
        *out_shares |= weir__ice_lies_below(paths.items[i], folder);
    }
    return rc;
}

/* AGAIN: a commit has come first. */
static enum weir_rc drop_version(struct database *db, struct ice_name name, const struct ice_table *table, struct weir_error *err)
{
    bool shares = false;
    weir__jdbc_put(&db->session, "DELETE FROM iceberg_tables" OF_TABLE " AND metadata_location = ?", db->catalog, name.database, name.table,
                   table->metadata_path);
    if (run(db, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    if (db->session.link->rows_matched == 0) {
        return weir_error_set(err, WEIR_AGAIN, "commits keep overtaking the drop; stop the table's writers first");
    }
    if (shares_folder(db, table, &shares, err) != WEIR_OK) {
        return weir_error_prefix(err, "the table is dropped, but its files remain");
    }
    return shares ? WEIR_OK : weir__ice_purge(db->link->files, table, table->location, err);
}

static enum weir_rc jdbc_drop_table(struct ice_link *link, struct ice_name name, const struct ice_table *table, struct weir_error *err)
{
    enum weir_rc rc = drop_version(link->catalog, name, table, err);
    for (int tries = 1; rc == WEIR_AGAIN && tries < DROP_TRIES; tries++) {
        struct ice_table *newer = NULL;
        rc = jdbc_load(link, name, &newer, err);
        if (newer != NULL && strcmp(newer->uuid, table->uuid) == 0) {
            rc = drop_version(link->catalog, name, newer, err);
        } else if (rc == WEIR_NOT_FOUND) {
            rc = WEIR_OK;
        }
        weir__ice_table_destroy(newer);
    }
    return rc == WEIR_AGAIN ? (err->rc = WEIR_EXTERNAL) : rc;
}

static enum weir_rc jdbc_tables(struct ice_link *link, const char *database, ice_name_fn *each, void *ctx, struct weir_error *err)
{
    struct database *db = link->catalog;
    struct texts names;
    bool exists = false;
    if (begin(db, err) != WEIR_OK || has_namespace(db, database, &exists, err) != WEIR_OK) {
        return err->rc;
    }
    if (!exists) {
        return weir_error_set(err, WEIR_NOT_FOUND, "there is no such namespace");
    }
    weir__jdbc_put(&db->session, "SELECT table_name FROM iceberg_tables WHERE catalog_name = ? AND table_namespace = ?", db->catalog,
                   database);
    put_only_tables(db);
    enum weir_rc rc = query(db, &names, err);
    for (size_t i = 0; rc == WEIR_OK && i < names.count; i++) {
        each(ctx, names.items[i]);
    }
    return rc;
}

/* The rows have whole names, and a parent need not have a row of its own. */
static enum weir_rc jdbc_namespaces(struct ice_link *link, const char *parent, ice_name_fn *each, void *ctx, struct weir_error *err)
{
    struct database *db = link->catalog;
    struct texts names;
    if (begin(db, err) != WEIR_OK || all_namespaces(db, &names, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_hmap *given = weir_hmap_create(0);
    size_t start = parent[0] != '\0' ? strlen(parent) + 1 : 0;
    for (size_t i = 0; i < names.count; i++) {
        const char *name = names.items[i];
        size_t len = start == 0 || is_within(name, parent) ? start + strcspn(name + start, ".") : 0;
        if (len > 0 && weir_hmap_put(given, weir_slice(name, len), db) == NULL) {
            each(ctx, weir_arena_strndup(db->scratch, name, len));
        }
    }
    weir_hmap_destroy(given);
    return WEIR_OK;
}

const struct ice_catalog_ops weir__ice_jdbc_catalog = {
    .open = jdbc_open,
    .close = jdbc_close,
    .load = jdbc_load,
    .commit = jdbc_commit,
    .create_table = jdbc_create_table,
    .drop_table = jdbc_drop_table,
    .create_namespace = jdbc_create_namespace,
    .tables = jdbc_tables,
    .namespaces = jdbc_namespaces,
};
