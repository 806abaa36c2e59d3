/*
 * The catalog in a folder, which Iceberg calls "hadoop". A table is the folder WAREHOUSE/DATABASE/TABLE,
 * and its versions are the files metadata/vN.metadata.json.
 *
 * [ICEFOLDER-1] The greatest N is the newest version. The file version-hint.text is written for other
 *     readers, but never believed, since a late writer can set it back.
 * [ICEFOLDER-2] A commit links a finished file to the next name, which only one writer can do.
 * [ICEFOLDER-3] Old versions are removed oldest first. A writer that was frozen may then win a name that
 *     was used before. It notices that, since the version which it has read is gone.
 * [ICEFOLDER-4] A drop removes the versions, then the drafts, and then looks for versions again. A writer
 *     checks its base after it has written its draft. So no commit brings a dropped table back.
 */
#include "taskmanager/connectors/iceberg/ice_catalog.h"

#include "common/base/assert.h"
#include "common/base/failpoint.h"
#include "common/data/number.h"
#include "taskmanager/connectors/iceberg/ice_json.h"
#include "taskmanager/connectors/iceberg/ice_purge.h"

#include <inttypes.h>
#include <strings.h>

#define VERSION_ENDING ".metadata.json"
#define DRAFT_FRONT ".weir-" /* then the version that the draft is for */

enum { LOAD_TRIES = 3, VERSIONS_KEPT = 100, REMOVALS_MAX = 1000, DROP_TRIES = 20 };

/* A table's folder of metadata, as one call sees it. */
struct folder {
    struct ice_link *link;
    struct weir_fs *fs;
    struct weir_arena *arena;
    const char *location, *path;
    int64_t oldest, newest; /* 0: there is no version */
    int64_t newest_packed;  /* of those that are compressed */
    const char *old_draft;  /* the one for the oldest version; may be NULL */
    int64_t old_draft_version;
    struct weir_fs_stat read; /* of the version that was read */
};

static enum weir_rc folder_open(struct ice_link *link, struct weir_error *err)
{
    const char *warehouse = weir_table_option(weir_client_table(link->client), "warehouse");
    return weir__ice_local_path(warehouse) != NULL ? WEIR_OK
                                                   : weir_error_set(err, WEIR_INVALID, "option \"warehouse\": expected an absolute path");
}

static void folder_close(struct ice_link *link)
{
    (void)link;
}

static const char *path_of(const struct ice_link *link, const char *database, struct weir_arena *arena)
{
    const char *warehouse = weir__ice_local_path(weir_table_option(weir_client_table(link->client), "warehouse"));
    size_t len = strlen(warehouse);
    while (len > 0 && warehouse[len - 1] == '/') {
        len--;
    }
    char *path = weir_arena_fmt(arena, "%.*s/%s", (int)len, warehouse, database);
    for (char *dot = path + len; (dot = strchr(dot, '.')) != NULL;) {
        *dot = '/';
    }
    return path;
}

/* The caller destroys its arena. */
static struct folder folder_of(struct ice_link *link, struct ice_name name)
{
    struct folder folder = {.link = link, .fs = weir__ice_files_fs(link->files), .arena = weir_arena_create(0)};
    folder.location = weir_arena_fmt(folder.arena, "%s/%s", path_of(link, name.database, folder.arena), name.table);
    folder.path = weir_arena_fmt(folder.arena, "%s/metadata", folder.location);
    return folder;
}

static const char *version_path(const struct folder *folder, int64_t version)
{
    return weir_arena_fmt(folder->arena, "%s/v%" PRId64 VERSION_ENDING, folder->path, version);
}

/* --- loading --- */

/* The number behind `front` in a name, and what follows it. 0: there is none. */
static int64_t number_in(const char *name, const char *front, const char **out_rest)
{
    if (strncmp(name, front, strlen(front)) != 0) {
        return 0;
    }
    struct weir_slice digits = weir_slice(name + strlen(front), strspn(name + strlen(front), "0123456789"));
    int64_t number = 0;
    *out_rest = name + strlen(front) + digits.len;
    return weir_i64_read(digits, &number) == WEIR_OK && number < INT64_MAX ? number : 0;
}

static void survey_on_name(void *ctx, const char *name, bool is_dir)
{
    struct folder *folder = ctx;
    const char *rest = "";
    int64_t draft = is_dir ? 0 : number_in(name, DRAFT_FRONT, &rest);
    int64_t version = is_dir ? 0 : number_in(name, "v", &rest);
    if (draft > 0 && (folder->old_draft == NULL || draft < folder->old_draft_version)) {
        folder->old_draft = weir_arena_fmt(folder->arena, "%s/%s", folder->path, name);
        folder->old_draft_version = draft;
    } else if (version > 0 && strcmp(rest, VERSION_ENDING) == 0) {
        folder->oldest = folder->oldest == 0 || version < folder->oldest ? version : folder->oldest;
        folder->newest = version > folder->newest ? version : folder->newest;
    } else if (version > folder->newest_packed && (strcmp(rest, ".gz" VERSION_ENDING) == 0 || strcmp(rest, VERSION_ENDING ".gz") == 0)) {
        folder->newest_packed = version;
    }
}

/* ICEFOLDER-1. NOT_FOUND: there is no table. */
static enum weir_rc survey(struct folder *folder, struct weir_error *err)
{
    folder->oldest = folder->newest = 0;
    enum weir_rc rc = weir_fs_list(folder->fs, folder->path, survey_on_name, folder, err);
    if (rc != WEIR_OK && rc != WEIR_NOT_FOUND) {
        return weir__ice_local_outcome(rc, err);
    }
    if (folder->newest_packed > 0 && folder->newest_packed >= folder->newest) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "its metadata is compressed; set its property write.metadata.compression-codec to none");
    }
    return folder->newest > 0
               ? WEIR_OK
               : weir_error_set(err, WEIR_NOT_FOUND, "there is no such table: %.300s has no file vN" VERSION_ENDING, folder->path);
}

/* A directory can have several paths, by symbolic links or mounts. */
static bool is_elsewhere(const struct folder *folder, const char *location)
{
    const char *path = weir__ice_local_path(location);
    struct weir_fs_stat own, named;
    struct weir_error ignored;
    if (path == NULL || strcmp(path, folder->location) == 0) {
        return path == NULL;
    }
    return weir_fs_stat(folder->fs, folder->location, &own, &ignored) != WEIR_OK ||
           weir_fs_stat(folder->fs, path, &named, &ignored) != WEIR_OK || own.id != named.id;
}

/* The caller owns both results, also after an error. */
static enum weir_rc read_newest(struct folder *folder, json_t **out_metadata, struct ice_table **out_table, struct weir_error *err)
{
    struct weir_buf text = {0};
    const char *path = NULL;
    enum weir_rc rc = WEIR_NOT_FOUND;
    for (int i = 0; rc == WEIR_NOT_FOUND && i < LOAD_TRIES; i++) { /* the version may be removed meanwhile */
        if (survey(folder, err) != WEIR_OK) {
            return err->rc;
        }
        path = version_path(folder, folder->newest);
        rc = weir__ice_local_outcome(weir_fs_stat(folder->fs, path, &folder->read, err), err);
        rc = rc == WEIR_OK ? weir__ice_get(folder->link->files, path, ICE_METADATA_BYTES_MAX, &text, err) : rc;
    }
    if (rc == WEIR_NOT_FOUND) {
        rc = err->rc = WEIR_EXTERNAL;
    }
    if (rc == WEIR_OK) {
        *out_metadata = ice_json_parse(weir_buf_slice(&text));
        if (weir__ice_table_parse(*out_metadata, weir_arena_fmt(folder->arena, "file://%s", path), out_table, err) != WEIR_OK) {
            rc = weir_error_prefix(err, "%.300s", path);
        } else {
            (*out_table)->is_copy = is_elsewhere(folder, (*out_table)->location);
        }
    }
    weir_buf_fini(&text);
    return rc;
}

static enum weir_rc folder_load(struct ice_link *link, struct ice_name name, struct ice_table **out_table, struct weir_error *err)
{
    struct folder folder = folder_of(link, name);
    json_t *metadata = NULL;
    enum weir_rc rc = read_newest(&folder, &metadata, out_table, err);
    json_decref(metadata);
    weir_arena_destroy(folder.arena);
    return rc;
}

/* --- committing --- */

static const char *draft_path(const struct folder *folder, int64_t version)
{
    return weir_arena_fmt(folder->arena, "%s/" DRAFT_FRONT "%" PRId64 "-%" PRIx64, folder->path, version, weir__ice_random_id());
}

/* True if the version that was read is still there. */
static bool has_base(const struct folder *folder)
{
    struct weir_fs_stat now;
    struct weir_error ignored;
    return weir_fs_stat(folder->fs, version_path(folder, folder->newest), &now, &ignored) == WEIR_OK && now.id == folder->read.id &&
           now.bytes == folder->read.bytes && now.modified_ms == folder->read.modified_ms;
}

/* ICEFOLDER-2. A later commit may have removed the draft, which is a conflict too. */
static enum weir_rc link_version(struct folder *folder, const json_t *metadata, bool *out_is_conflict, struct weir_error *err)
{
    const char *draft = draft_path(folder, folder->newest + 1);
    struct weir_buf text = {0};
    ice_json_put(metadata, &text);
    enum weir_rc rc = text.len > ICE_METADATA_BYTES_MAX
                          ? weir_error_set(err, WEIR_UNSUPPORTED, "its metadata would have more than %d bytes; expire its old snapshots",
                                           ICE_METADATA_BYTES_MAX)
                          : weir__ice_put(folder->link->files, draft, weir_buf_slice(&text), err);
    weir_buf_fini(&text);
    if (rc != WEIR_OK) {
        return rc;
    }
    if (folder->newest > 0 && !has_base(folder)) { /* ICEFOLDER-4 */
        weir_fs_discard(folder->fs, draft);
        *out_is_conflict = true;
        return WEIR_OK;
    }
    WEIR_FAILPOINT("iceberg.folder_before_link");
    rc = weir_fs_hard_link(folder->fs, draft, version_path(folder, folder->newest + 1), err);
    weir_fs_discard(folder->fs, draft);
    *out_is_conflict = rc == WEIR_EXISTS || rc == WEIR_NOT_FOUND;
    if (rc == WEIR_UNSUPPORTED) {
        return weir_error_prefix(err, "a catalog in a folder needs hard links; use another file system, or a REST catalog");
    }
    return weir__ice_local_outcome(rc == WEIR_OK || *out_is_conflict ? weir_fs_fsync_dir(folder->fs, folder->path, err) : rc, err);
}

/* Hadoop keeps a checksum beside each file that it writes, and would refuse the new hint for it. */
static enum weir_rc write_hint(struct folder *folder, struct weir_error *err)
{
    const char *draft = draft_path(folder, folder->newest + 1);
    const char *text = weir_arena_fmt(folder->arena, "%" PRId64, folder->newest + 1);
    if (weir__ice_put(folder->link->files, draft, weir_slice_str(text), err) != WEIR_OK) {
        return err->rc;
    }
    weir_fs_discard(folder->fs, weir_arena_fmt(folder->arena, "%s/.version-hint.text.crc", folder->path));
    enum weir_rc rc = weir_fs_rename(folder->fs, draft, weir_arena_fmt(folder->arena, "%s/version-hint.text", folder->path), err);
    return weir__ice_local_outcome(rc == WEIR_NOT_FOUND ? WEIR_OK : rc, err); /* a later commit has removed the draft */
}

/* ICEFOLDER-3 */
static enum weir_rc check_base(const struct folder *folder, struct weir_error *err)
{
    return has_base(folder) ? WEIR_OK
                            : weir_error_set(err, WEIR_EXTERNAL, "other commits have overtaken this one, so its outcome is unknown");
}

/* ICEFOLDER-3. What is left stays for the next commit. */
static void remove_old(const struct folder *folder, const struct ice_table *table)
{
    const char *removes = weir__ice_pairs_get(table->properties, "write.metadata.delete-after-commit.enabled");
    int64_t kept = weir__ice_table_number(table, "write.metadata.previous-versions-max", VERSIONS_KEPT);
    int64_t last = removes != NULL && strcasecmp(removes, "true") == 0 ? folder->newest - (kept < 1 ? 1 : kept) : 0;
    enum weir_rc rc = WEIR_OK;
    struct weir_error ignored;
    for (int64_t version = folder->oldest;
         version <= last && version - folder->oldest < REMOVALS_MAX && (rc == WEIR_OK || rc == WEIR_NOT_FOUND); version++) {
        rc = weir_fs_unlink(folder->fs, version_path(folder, version), &ignored);
    }
    if (folder->old_draft != NULL && folder->old_draft_version <= folder->newest) {
        weir_fs_discard(folder->fs, folder->old_draft);
    }
}

static enum weir_rc folder_commit(struct ice_link *link, struct ice_name name, const struct json_t *request, bool *out_is_conflict,
                                  struct weir_error *err)
{
    struct folder folder = folder_of(link, name);
    json_t *metadata = NULL;
    struct ice_table *table = NULL;
    enum weir_rc rc = read_newest(&folder, &metadata, &table, err);
    if (rc != WEIR_OK) {
        goto out;
    }
    *out_is_conflict = !weir__ice_change_apply(request, table, weir_clock_wall_ms(weir_clock_real()), metadata);
    if (*out_is_conflict || (rc = link_version(&folder, metadata, out_is_conflict, err)) != WEIR_OK || *out_is_conflict) {
        goto out;
    }
    if ((rc = check_base(&folder, err)) == WEIR_OK && (rc = write_hint(&folder, err)) == WEIR_OK) {
        remove_old(&folder, table);
    }
out:
    weir__ice_table_destroy(table);
    json_decref(metadata);
    weir_arena_destroy(folder.arena);
    return rc;
}

/* --- dropping --- */

/* Hadoop keeps the checksum of the file NAME in .NAME.crc. */
static enum weir_rc remove_name(const struct folder *folder, const char *name, struct weir_error *err)
{
    weir_fs_discard(folder->fs, weir_arena_fmt(folder->arena, "%s/.%s.crc", folder->path, name));
    return weir__ice_remove(folder->link->files, weir_arena_fmt(folder->arena, "%s/%s", folder->path, name), err);
}

/* Removes the versions below `end`, or with `end` 0 the drafts and the hint. */
static enum weir_rc remove_names(const struct folder *folder, int64_t end, struct weir_error *err)
{
    struct weir_fs_names names = {0};
    enum weir_rc rc = weir__ice_local_outcome(weir_fs_names_read(folder->fs, folder->path, &names, err), err);
    for (size_t i = 0; rc == WEIR_OK && i < names.len; i++) {
        const char *name = names.items[i].name, *rest = "";
        int64_t version = number_in(name, "v", &rest);
        bool is_meant = end > 0 ? version > 0 && version < end && strstr(rest, VERSION_ENDING) != NULL
                                : number_in(name, DRAFT_FRONT, &rest) > 0 || strcmp(name, "version-hint.text") == 0;
        rc = is_meant && !names.items[i].is_dir ? remove_name(folder, name, err) : WEIR_OK;
    }
    weir_fs_names_fini(&names);
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

/* The newest version goes last, so a crash leaves either the whole table or none. */
static enum weir_rc remove_versions(const struct folder *folder, struct weir_error *err)
{
    if (remove_names(folder, folder->newest, err) != WEIR_OK || remove_names(folder, folder->newest + 1, err) != WEIR_OK ||
        remove_names(folder, 0, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc = weir__ice_local_outcome(weir_fs_fsync_dir(folder->fs, folder->path, err), err);
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

/* ICEFOLDER-4. The folder of a table that was copied is not the location in its metadata, whose files belong to the original. */
static enum weir_rc folder_drop_table(struct ice_link *link, struct ice_name name, const struct ice_table *table, struct weir_error *err)
{
    struct folder folder = folder_of(link, name);
    struct ice_table *last = NULL;
    enum weir_rc rc = WEIR_OK;
    for (int tries = 0; rc == WEIR_OK; tries++) {
        json_t *metadata = NULL;
        struct ice_table *newest = NULL;
        rc = tries < DROP_TRIES ? read_newest(&folder, &metadata, &newest, err)
                                : weir_error_set(err, WEIR_EXTERNAL, "commits keep overtaking the drop; stop the table's writers first");
        json_decref(metadata);
        if (rc != WEIR_OK || strcmp(newest->uuid, table->uuid) != 0) {
            weir__ice_table_destroy(newest);
            break;
        }
        weir__ice_table_destroy(last);
        last = newest;
        rc = remove_versions(&folder, err);
    }
    if (rc == WEIR_OK || rc == WEIR_NOT_FOUND) {
        rc = last != NULL ? weir__ice_purge(link->files, last, folder.location, err) : WEIR_OK;
    }
    weir__ice_table_destroy(last);
    weir_arena_destroy(folder.arena);
    return rc;
}

/* --- creating and listing --- */

static enum weir_rc folder_create_table(struct ice_link *link, struct ice_name name, const struct ice_new_table *table,
                                        struct weir_error *err)
{
    struct folder folder = folder_of(link, name);
    enum weir_rc rc = survey(&folder, err);
    if (rc == WEIR_NOT_FOUND) {
        char uuid[ICE_UUID_TEXT_BYTES + 1];
        weir__ice_random_uuid(uuid);
        json_t *metadata = weir__ice_new_table_metadata(table, uuid, weir_arena_fmt(folder.arena, "file://%s", folder.location),
                                                        weir_clock_wall_ms(weir_clock_real()));
        bool is_conflict = false;
        rc = metadata != NULL ? link_version(&folder, metadata, &is_conflict, err)
                              : weir_error_set(err, WEIR_INVALID, "its path is not UTF-8");
        rc = rc == WEIR_OK && !is_conflict ? write_hint(&folder, err) : rc;
        json_decref(metadata);
    }
    weir_arena_destroy(folder.arena);
    return rc;
}

static enum weir_rc folder_create_namespace(struct ice_link *link, const char *database, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    enum weir_rc rc = weir_fs_mkdirs(weir__ice_files_fs(link->files), path_of(link, database, arena), err);
    weir_arena_destroy(arena);
    return weir__ice_local_outcome(rc, err);
}

static bool has_versions(struct ice_link *link, struct ice_name name)
{
    struct folder folder = folder_of(link, name);
    struct weir_error ignored;
    bool has_any = survey(&folder, &ignored) != WEIR_NOT_FOUND;
    weir_arena_destroy(folder.arena);
    return has_any;
}

/* A folder without a folder of metadata is a namespace. One with no version there is what a dropped table has left. */
static enum weir_rc list_folders(struct ice_link *link, const char *database, bool wants_tables, ice_name_fn *each, void *ctx,
                                 struct weir_error *err)
{
    struct weir_fs *fs = weir__ice_files_fs(link->files);
    struct weir_arena *arena = weir_arena_create(0);
    const char *path = path_of(link, database, arena);
    struct weir_fs_names names = {0};
    enum weir_rc rc = weir_fs_names_read(fs, path, &names, err);
    for (size_t i = 0; rc == WEIR_OK && i < names.len; i++) {
        const char *name = names.items[i].name;
        struct weir_fs_stat stat;
        struct weir_error absent;
        bool is_table =
            database[0] != '\0' && weir_fs_stat(fs, weir_arena_fmt(arena, "%s/%s/metadata", path, name), &stat, &absent) == WEIR_OK;
        if (names.items[i].is_dir && is_table == wants_tables &&
            (is_table ? has_versions(link, (struct ice_name){database, name}) : strchr(name, '.') == NULL)) {
            each(ctx, is_table || database[0] == '\0' ? name : weir_arena_fmt(arena, "%s.%s", database, name));
        }
    }
    weir_fs_names_fini(&names);
    weir_arena_destroy(arena);
    return rc == WEIR_NOT_FOUND && database[0] == '\0' ? WEIR_OK : weir__ice_local_outcome(rc, err);
}

static enum weir_rc folder_tables(struct ice_link *link, const char *database, ice_name_fn *each, void *ctx, struct weir_error *err)
{
    return list_folders(link, database, true, each, ctx, err);
}

static enum weir_rc folder_namespaces(struct ice_link *link, const char *parent, ice_name_fn *each, void *ctx, struct weir_error *err)
{
    return list_folders(link, parent, false, each, ctx, err);
}

const struct ice_catalog_ops weir__ice_folder_catalog = {
    .open = folder_open,
    .close = folder_close,
    .load = folder_load,
    .commit = folder_commit,
    .create_table = folder_create_table,
    .drop_table = folder_drop_table,
    .create_namespace = folder_create_namespace,
    .tables = folder_tables,
    .namespaces = folder_namespaces,
};
