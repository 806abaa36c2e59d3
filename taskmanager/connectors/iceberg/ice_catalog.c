#include "taskmanager/connectors/iceberg/ice_catalog.h"

#include "common/base/assert.h"
#include "common/json/json.h"
#include "taskmanager/connectors/iceberg/ice_inspect.h"
#include "taskmanager/connectors/iceberg/ice_json.h"
#include "taskmanager/io/client/http_calls.h"

#include <stdio.h>

static enum weir_rc name_database(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jdbc_url url;
    enum weir_rc rc = weir_iceberg_jdbc_url(table, NULL, arena, &url, err);
    if (rc == WEIR_OK) {
        (void)snprintf(settings->server, sizeof(settings->server), "%.*s", WEIR_CLIENT_SERVER_MAX - 1,
                       url.server != NULL ? url.server : "jdbc");
    }
    weir_arena_destroy(arena);
    return rc;
}

enum weir_rc weir__ice_link_configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
{
    enum ice_catalog_type type = weir_iceberg_catalog_type(table);
    if (type == ICE_CATALOG_JDBC) {
        return name_database(table, settings, err);
    }
    bool is_folder = type == ICE_CATALOG_FOLDER;
    const char *address = weir_table_option(table, is_folder ? "warehouse" : type == ICE_CATALOG_GLUE ? "glue.endpoint" : "uri");
    if (address == NULL && type == ICE_CATALOG_GLUE) {
        (void)snprintf(settings->server, sizeof(settings->server), "AWS Glue");
        return WEIR_OK;
    }
    if (address == NULL) {
        return weir_error_set(err, WEIR_INVALID, "the option \"%s\" is missing", is_folder ? "warehouse" : "uri");
    }
    if (is_folder) {
        (void)snprintf(settings->server, sizeof(settings->server), "%.*s", WEIR_CLIENT_SERVER_MAX - 1, address);
    } else {
        weir_http_calls_name_server(address, settings);
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_link_open(void *state, struct weir_client *client, struct weir_error *err)
{
    const struct weir_table_spec *table = weir_client_table(client);
    struct ice_link *link = state;
    *link = (struct ice_link){.client = client, .name = weir_iceberg_table_name(table)};
    if (weir__ice_files_open(client, &link->files, err) != WEIR_OK) {
        return err->rc;
    }
    enum ice_catalog_type type = weir_iceberg_catalog_type(table);
    link->ops = type == ICE_CATALOG_FOLDER ? &weir__ice_folder_catalog
                : type == ICE_CATALOG_JDBC ? &weir__ice_jdbc_catalog
                                           : &weir__ice_rest_catalog;
    return link->ops->open(link, err);
}

void weir__ice_link_close(void *state)
{
    struct ice_link *link = state;
    if (link->ops != NULL) {
        link->ops->close(link);
    }
    weir__ice_files_close(link->files);
    *link = (struct ice_link){0};
}

const struct weir_client_vtable weir__ice_link_client = {
    .system = "iceberg",
    .state_bytes = sizeof(struct ice_link),
    .configure = weir__ice_link_configure,
    .open = weir__ice_link_open,
    .close = weir__ice_link_close,
};

/* No part may lead out of its place in a path or a URL. `table` may be NULL. */
static enum weir_rc check_name(struct ice_name name, struct weir_error *err)
{
    const char *database = name.database, *table = name.table != NULL ? name.table : "t";
    size_t len = strlen(database);
    if (len == 0 || database[0] == '.' || database[len - 1] == '.' || strstr(database, "..") != NULL ||
        strpbrk(database, "/\x1f") != NULL || !weir_utf8_valid(weir_slice_str(database))) {
        return weir_error_set(err, WEIR_INVALID,
                              "\"%.200s\" cannot name a namespace: expected names without a slash, with dots between them", database);
    }
    if (table[strspn(table, ".")] == '\0' || strchr(table, '/') != NULL || !weir_utf8_valid(weir_slice_str(table))) {
        return weir_error_set(err, WEIR_INVALID, "\"%.200s\" cannot name a table: expected no slash, and not only dots", table);
    }
    return WEIR_OK;
}

static enum weir_rc name_table(enum weir_rc rc, struct ice_name name, struct weir_error *err)
{
    return rc == WEIR_OK ? WEIR_OK : weir_error_prefix(err, "%.100s.%.100s", name.database, name.table);
}

enum weir_rc weir__ice_load(struct ice_link *link, struct ice_name name, struct ice_table **out_table, struct weir_error *err)
{
    weir_assert(name.table != NULL);
    return check_name(name, err) == WEIR_OK ? name_table(link->ops->load(link, name, out_table, err), name, err) : err->rc;
}

enum weir_rc weir__ice_load_subject(struct ice_link *link, struct ice_name name, const char *kind, struct ice_table **out_table,
                                    struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    name.table = weir__ice_inspect_subject(name.table, kind, arena);
    enum weir_rc rc = weir__ice_load(link, name, out_table, err);
    weir_arena_destroy(arena);
    return rc;
}

enum weir_rc weir__ice_commit(struct ice_link *link, struct ice_name name, const struct ice_table *base, const struct ice_change *change,
                              bool *out_is_conflict, struct weir_error *err)
{
    if (check_name(name, err) != WEIR_OK || name_table(weir__ice_table_check_writable(base, err), name, err) != WEIR_OK) {
        return err->rc;
    }
    const struct ice_ref *branch = weir__ice_table_ref(base, change->branch != NULL ? change->branch : ICE_MAIN_BRANCH);
    if (change->snapshot != NULL && branch != NULL && branch->is_tag) {
        return name_table(weir_error_set(err, WEIR_INVALID, "\"%.100s\" is a tag, and only a branch can be written", branch->name), name,
                          err);
    }
    if (link->vendor == ICE_VENDOR_NESSIE && change->branch != NULL && strcmp(change->branch, ICE_MAIN_BRANCH) != 0) {
        return weir_error_set(
            err, WEIR_INVALID,
            "a table in Nessie has only the branch main; remove the option \"branch\", and name a Nessie branch in \"ref\" or \"uri\"");
    }
    json_t *request = weir__ice_change_request(base, change);
    link->conflict.text[0] = '\0';
    *out_is_conflict = false;
    enum weir_rc rc = link->ops->commit(link, name, request, out_is_conflict, err);
    json_decref(request);
    return name_table(rc, name, err);
}

enum weir_rc weir__ice_create_table(struct ice_link *link, struct ice_name name, const struct ice_new_table *table, struct weir_error *err)
{
    for (uint32_t i = 0; i < table->properties.count; i++) {
        struct ice_pair pair = table->properties.items[i];
        if (!weir_utf8_valid(weir_slice_str(pair.key)) || (pair.value != NULL && !weir_utf8_valid(weir_slice_str(pair.value)))) {
            return weir_error_set(err, WEIR_INVALID, "a property of the new table is not UTF-8");
        }
    }
    if (table->location != NULL && !weir_utf8_valid(weir_slice_str(table->location))) {
        return weir_error_set(err, WEIR_INVALID, "the location of the new table is not UTF-8");
    }
    if (check_name(name, err) != WEIR_OK || weir__ice_create_namespace(link, name.database, err) != WEIR_OK) {
        return err->rc;
    }
    return name_table(link->ops->create_table(link, name, table, err), name, err);
}

enum weir_rc weir__ice_drop_table(struct ice_link *link, struct ice_name name, const char *uuid, struct weir_error *err)
{
    struct ice_table *table = NULL;
    enum weir_rc rc = weir__ice_load(link, name, &table, err);
    if (rc == WEIR_OK && (uuid[0] == '\0' || strcmp(uuid, table->uuid) == 0)) {
        rc = name_table(link->ops->drop_table(link, name, table, err), name, err);
    } else if (rc == WEIR_NOT_FOUND) {
        rc = WEIR_OK;
    }
    weir__ice_table_destroy(table);
    return rc;
}

enum weir_rc weir__ice_create_namespace(struct ice_link *link, const char *database, struct weir_error *err)
{
    if (check_name((struct ice_name){.database = database}, err) != WEIR_OK) {
        return err->rc;
    }
    return link->ops->create_namespace(link, database, err) == WEIR_OK ? WEIR_OK : weir_error_prefix(err, "namespace %.100s", database);
}

struct search {
    char *parents[ICE_PARENTS_MAX];
    size_t count;
    const char *parent;
    ice_name_fn *each;
    void *ctx;
};

/* A server that knows only one level may answer with the top one again. */
static void search_on_name(void *ctx, const char *name)
{
    struct search *search = ctx;
    size_t len = strlen(search->parent);
    if (len > 0 && (strncmp(name, search->parent, len) != 0 || name[len] != '.')) {
        return;
    }
    if (search->count < ICE_PARENTS_MAX) {
        search->parents[search->count++] = weir_strdup(name);
    }
    search->each(search->ctx, name);
}

/* It may also refuse to look into a namespace, which then has no others. */
static enum weir_rc list_namespaces(struct ice_link *link, struct search search, struct weir_error *err)
{
    enum weir_rc rc = link->ops->namespaces(link, search.parent, search_on_name, &search, err);
    for (size_t i = 0; i < search.count; i++) {
        search.parent = search.parents[i];
        if (rc == WEIR_OK && check_name((struct ice_name){.database = search.parent}, err) == WEIR_OK) {
            rc = link->ops->namespaces(link, search.parent, search_on_name, &search, err);
            rc = rc == WEIR_INVALID || rc == WEIR_NOT_FOUND || rc == WEIR_REFUSED ? WEIR_OK : rc;
        }
        weir_free(search.parents[i]);
    }
    return rc;
}

enum weir_rc weir__ice_names(struct ice_link *link, const char *database, ice_name_fn *each, void *ctx, struct weir_error *err)
{
    if (database == NULL) {
        return list_namespaces(link, (struct search){.parent = "", .each = each, .ctx = ctx}, err);
    }
    return check_name((struct ice_name){.database = database}, err) == WEIR_OK ? link->ops->tables(link, database, each, ctx, err)
                                                                               : err->rc;
}
