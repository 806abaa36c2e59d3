#include "taskmanager/connectors/files/file_walk.h"

#include "common/base/mem.h"
#include "common/catalog/filesystem_table.h"
#include "taskmanager/connectors/client/client_adapter.h"
#include "taskmanager/connectors/files/file_store.h"
#include "taskmanager/connectors/files/input.h"

enum {
    DEPTH_MAX = 64,      /* folders within folders */
    NAMES_MAX = 2000000, /* looked at; links to folders can make a small tree endless */
    LISTING_MS_MAX = 25000, /* on S3; the JobManager waits 30 s for the splits */
};

struct walk {
    struct weir_fs *fs;
    struct weir_grok *pattern; /* may be NULL */
    bool names_may_vanish;
    size_t names; /* looked at so far */
    weir_file_found_fn *found;
    void *ctx;

    /* On S3. */
    const char *bucket;
    size_t folder_len; /* of the table's folder in an object's name, with the slash */
    const char *only;  /* the name of the one object that is wanted, or NULL */
    struct weir_error failure;
};

struct entry {
    const char *path;
    uint32_t depth;
    bool is_dir;
    bool is_chosen; /* there is no pattern, or it has matched */
};

static enum weir_rc visit(struct walk *walk, struct entry entry, struct weir_error *err);

static enum weir_rc visit_folder(struct walk *walk, struct entry folder, struct weir_error *err)
{
    struct weir_fs_names names = {0};
    const char *slash = folder.path[strlen(folder.path) - 1] == '/' ? "" : "/";
    enum weir_rc rc = weir_fs_names_read(walk->fs, folder.path, &names, err);
    walk->names += names.len;
    if (rc == WEIR_OK && (folder.depth > DEPTH_MAX || walk->names > NAMES_MAX)) {
        rc = weir_error_set(err, WEIR_LIMIT, "%s: more than %d folders within each other, or than %d names in all: is there "
                            "a link to a folder above?", folder.path, DEPTH_MAX, NAMES_MAX);
    }
    for (size_t i = 0; i < names.len && rc == WEIR_OK; i++) {
        if (!weir__input_is_data(names.items[i].name)) {
            continue;
        }
        char *path = weir_strfmt("%s%s%s", folder.path, slash, names.items[i].name);
        struct entry entry = {.path = path, .depth = folder.depth + 1, .is_dir = names.items[i].is_dir, .is_chosen = folder.is_chosen};
        rc = visit(walk, entry, err);
        rc = rc == WEIR_NOT_FOUND && walk->names_may_vanish ? WEIR_OK : rc;
        weir_free(path);
    }
    weir_fs_names_fini(&names);
    return rc;
}

static enum weir_rc choose(const struct walk *walk, struct entry *entry, struct weir_error *err)
{
    enum weir_rc matched = entry->is_chosen ? WEIR_OK : weir_grok_match(walk->pattern, weir_slice_str(entry->path));
    if (matched == WEIR_LIMIT) {
        return weir_error_set(err, WEIR_INVALID, "source.path.regex-pattern takes too many steps for %s; simplify it", entry->path);
    }
    entry->is_chosen = matched == WEIR_OK;
    return WEIR_OK;
}

static enum weir_rc visit(struct walk *walk, struct entry entry, struct weir_error *err)
{
    if (choose(walk, &entry, err) != WEIR_OK) {
        return err->rc;
    }
    if (entry.is_dir || !entry.is_chosen) {
        return entry.is_dir ? visit_folder(walk, entry, err) : WEIR_OK;
    }
    struct weir_fs_stat stat;
    enum weir_rc rc = weir_fs_stat(walk->fs, entry.path, &stat, err);
    if (rc == WEIR_OK && stat.is_special) {
        return weir_error_set(err, WEIR_INVALID, "%s is neither a file nor a folder: a pipe or device cannot be read again after "
                              "a failure; write what comes out of it to a file first", entry.path);
    }
    return rc == WEIR_OK ? walk->found(walk->ctx, entry.path, &stat, err) : rc;
}

/* Judges the folders in an object's name one by one, as if it walked through them. */
static enum weir_rc visit_object(struct walk *walk, const struct weir_store_object *object, struct weir_error *err)
{
    char *path = weir_strfmt("%s/%s", walk->bucket, object->name);
    struct entry entry = {.path = path, .is_chosen = walk->pattern == NULL};
    bool is_data = true;
    enum weir_rc rc = WEIR_OK;
    for (char *rest = path + strlen(walk->bucket) + walk->folder_len; rest != NULL && is_data && rc == WEIR_OK;) {
        is_data = weir__input_is_data(strsep(&rest, "/"));
        rc = choose(walk, &entry, err);
        if (rest != NULL) {
            rest[-1] = '/';
        }
    }
    if (rc == WEIR_OK && is_data && entry.is_chosen) {
        const struct weir_fs_stat stat = {.bytes = object->bytes, .id = object->tag, .modified_ms = object->modified_ms};
        rc = walk->found(walk->ctx, path, &stat, err);
    }
    weir_free(path);
    return rc;
}

static void list_on_object(void *ctx, const struct weir_store_object *object)
{
    struct walk *walk = ctx;
    if (walk->failure.rc == WEIR_OK && (walk->only == NULL || strcmp(object->name, walk->only) == 0)) {
        walk->failure.rc = ++walk->names <= NAMES_MAX
                               ? visit_object(walk, object, &walk->failure)
                               : weir_error_set(&walk->failure, WEIR_LIMIT, "more than %d objects; read a subfolder", NAMES_MAX);
    }
}

static enum weir_rc ask_objects(void *state, struct weir_client *client, void *arg, struct weir_error *err)
{
    (void)client;
    const struct weir_file_store *files = state;
    struct walk *walk = arg;
    walk->bucket = files->store->root;
    walk->folder_len = strlen(files->place.prefix);
    enum weir_rc rc = weir_store_list(files->store, files->place.prefix, list_on_object, walk, err);
    if (rc == WEIR_OK && walk->names == 0 && walk->folder_len > 0) {
        char *name = weir_strndup(files->place.prefix, walk->folder_len - 1);
        walk->only = name;
        rc = weir_store_list(files->store, name, list_on_object, walk, err);
        if (rc == WEIR_OK && walk->names == 0) {
            rc = weir_error_set(err, WEIR_NOT_FOUND, "%s/%s is neither an object nor a folder of objects; check the option path",
                                walk->bucket, name);
        }
        weir_free(name);
    }
    if (walk->failure.rc != WEIR_OK) {
        *err = walk->failure;
        return err->rc;
    }
    return rc;
}

enum weir_rc weir__file_walk(const struct weir_table_spec *table, struct weir_fs *fs, weir_file_found_fn *found, void *ctx,
                             struct weir_error *err)
{
    const char *path = weir_table_option(table, "path");
    struct walk walk = {.fs = fs, .names_may_vanish = weir_filesystem_follows(table), .found = found, .ctx = ctx};
    struct weir_fs_stat stat;
    if (weir_filesystem_path_pattern(table, &walk.pattern, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc;
    if (weir_s3_names_path(path)) {
        rc = weir_client_visit(table, &weir__file_store_client, LISTING_MS_MAX, ask_objects, &walk, err);
    } else if ((rc = weir_fs_stat(fs, path, &stat, err)) == WEIR_OK) {
        rc = visit(&walk, (struct entry){.path = path, .is_dir = stat.is_dir, .is_chosen = walk.pattern == NULL}, err);
    }
    weir_grok_destroy(walk.pattern);
    return rc;
}
