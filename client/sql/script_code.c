#include "client/sql/script_code.h"

#include "client/command.h"
#include "client/flink/flink_folder.h"
#include "client/interrupt.h"
#include "common/base/arena.h"
#include "common/base/mem.h"
#include "common/fs/fs_local.h"
#include "common/sql/sql_code_paths.h"
#include "common/store/code_store.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

enum { SETBACKS_MAX = 8 }; /* each new leader begins an upload anew */

struct search {
    struct weir_script_code *code;
    struct weir_code_file *items;
    struct weir_fs *fs;
    const char *name;
    const struct weir_script_files *joined;
    struct weir_error err;
};

/* --- finding --- */

static const char *local_path(const char *path, const char *script_name, struct weir_arena *arena)
{
    const char *of_program = weir_flink_folder_resolve(path, arena);
    if (of_program != NULL) {
        return of_program;
    }
    if (strncmp(path, "file:/", strlen("file:/")) == 0) {
        path += strlen("file:");
        return weir_arena_strdup(arena, path + strspn(path, "/") - 1);
    }
    const char *slash = strrchr(script_name, '/');
    int folder_bytes = path[0] == '/' || slash == NULL ? 0 : (int)(slash - script_name) + 1;
    return weir_arena_fmt(arena, "%.*s%s", folder_bytes, script_name, path);
}

/* A relative path is the file's name if it can be, so that a program finds its modules beside it. */
static const char *uri_of(const char *path, const struct weir_code_hash *hash, struct weir_arena *arena)
{
    while (strncmp(path, "./", 2) == 0) {
        path += 2;
    }
    const char *uri = weir_arena_fmt(arena, WEIR_CODE_SCHEME "%s/%s", hash->text, path);
    const char *slash = strrchr(path, '/');
    const char *name = NULL;
    struct weir_code_hash read;
    struct weir_error ignored;
    if (slash != NULL && (strchr(path, ':') != NULL || weir_code_uri_read(uri, &read, &name, &ignored) != WEIR_OK)) {
        return weir_arena_fmt(arena, WEIR_CODE_SCHEME "%s%s", hash->text, slash);
    }
    return uri;
}

static enum weir_rc read_local(struct weir_fs *fs, struct weir_local_code *local, struct weir_error *err)
{
    struct weir_fs_stat stat;
    if (weir_fs_stat(fs, local->path, &stat, err) != WEIR_OK) {
        return err->rc;
    }
    if (stat.is_dir || stat.is_special) {
        return weir_error_set(err, WEIR_INVALID, "%s is not a file; name a folder's files one by one, or a zip file of them", local->path);
    }
    return weir_code_hash_file(fs, local->path, NULL, &local->hash, &local->bytes, err);
}

static void add_file(struct search *search, const char *path, const struct weir_local_code *local)
{
    struct weir_script_code *code = search->code;
    for (uint32_t i = 0; i < code->files.count; i++) {
        if (strcmp(search->items[i].path, path) != 0) {
            continue;
        }
        if (strcmp(code->locals[i].hash.text, local->hash.text) != 0) {
            (void)weir_error_set(&search->err, WEIR_INVALID, "'%s' means both %s and %s; write another path for one of them", path,
                                 code->locals[i].path, local->path);
        }
        return;
    }
    if (code->files.count == WEIR_CODE_FILES_MAX) {
        (void)weir_error_set(&search->err, WEIR_LIMIT, "%s names more than %d files of code; put some into a zip file", search->name,
                             WEIR_CODE_FILES_MAX);
        return;
    }
    code->locals[code->files.count] = *local;
    search->items[code->files.count++] =
        (struct weir_code_file){weir_arena_strdup(code->arena, path), uri_of(path, &local->hash, code->arena)};
}

static void path_on_found(void *ctx, const char *path, struct weir_expr_pos pos)
{
    struct search *search = ctx;
    const struct weir_script_files *joined = search->joined;
    const char *name = joined != NULL && joined->count > 1 ? joined->names[weir_script_files_locate(joined, &pos.line)] : search->name;
    struct weir_local_code local = {.path = local_path(path, name, search->code->arena)};
    for (uint32_t i = 0; i < search->code->files.count; i++) {
        if (strcmp(search->code->locals[i].path, local.path) == 0) {
            add_file(search, path, &search->code->locals[i]);
            return;
        }
    }
    struct weir_error err;
    enum weir_rc rc = read_local(search->fs, &local, &err);
    if (rc == WEIR_OK) {
        add_file(search, path, &local);
    } else if (rc != WEIR_NOT_FOUND) {
        weir_print_warning(err.text);
    }
}

enum weir_rc weir_script_code_find(struct weir_script_code *code, struct weir_slice script, const char *name,
                                   const struct weir_script_files *joined, struct weir_error *err)
{
    *code = (struct weir_script_code){.arena = weir_arena_create(0)};
    struct search search = {.code = code, .fs = weir_fs_local_create(), .name = name, .joined = joined};
    code->locals = weir_arena_alloc(code->arena, WEIR_CODE_FILES_MAX * sizeof(*code->locals));
    search.items = weir_arena_alloc(code->arena, WEIR_CODE_FILES_MAX * sizeof(*search.items));
    code->files.items = search.items;
    weir_sql_code_paths_find(script, path_on_found, &search);
    weir_fs_local_destroy(search.fs);
    *err = search.err;
    return err->rc;
}

void weir_script_code_fini(struct weir_script_code *code)
{
    weir_arena_destroy(code->arena);
    *code = (struct weir_script_code){0};
}

/* --- uploading --- */

static enum weir_rc send_part(struct weir_gateway *gateway, const struct weir_local_code *local, struct weir_slice bytes,
                              struct weir_code_progress *progress, struct weir_error *err)
{
    char *path = weir_strfmt("/code/%s?size=%" PRIu64 "&offset=%" PRIu64, local->hash.text, local->bytes, progress->received);
    const struct weir_gateway_request request = {
        .method = "PUT", .path = path, .content_type = "application/octet-stream", .body = bytes, .slow = bytes.len > 0};
    json_t *answer = NULL;
    enum weir_rc rc = weir_gateway_call_json(gateway, &request, &answer, err);
    progress->is_stored = json_is_true(json_object_get(answer, "stored"));
    progress->received = (uint64_t)json_integer_value(json_object_get(answer, "received"));
    json_decref(answer);
    weir_free(path);
    return rc;
}

static enum weir_rc send_parts(struct weir_gateway *gateway, const struct weir_local_code *local, struct weir_fs_file *file,
                               struct weir_code_progress *progress, struct weir_error *err)
{
    uint8_t *part = weir_malloc(WEIR_CODE_PART_BYTES);
    enum weir_rc rc = WEIR_OK;
    for (uint32_t setbacks = 0; rc == WEIR_OK && !progress->is_stored;) {
        uint64_t offset = progress->received;
        size_t got = 0;
        rc = weir_fs_pread(file, offset, part, WEIR_CODE_PART_BYTES, &got, err);
        if (rc == WEIR_OK) {
            rc = send_part(gateway, local, weir_slice(part, got), progress, err);
        }
        setbacks += progress->received <= offset;
        if (rc == WEIR_OK && !progress->is_stored && (setbacks > SETBACKS_MAX || weir_interrupt_pending())) {
            rc = weir_error_set(err, WEIR_CANCELED, "the upload has stopped after %" PRIu64 " bytes; repeat the command",
                                progress->received);
        }
    }
    weir_free(part);
    return rc;
}

/* STATE, UNSUPPORTED or REFUSED: the cluster takes no code, or none from this user. */
static enum weir_rc upload_file(struct weir_gateway *gateway, const struct weir_local_code *local, struct weir_error *err)
{
    struct weir_code_progress progress = {0};
    enum weir_rc rc = send_part(gateway, local, weir_slice(NULL, 0), &progress, err);
    if (rc != WEIR_OK || progress.is_stored) {
        return rc;
    }
    struct weir_fs *fs = weir_fs_local_create();
    struct weir_fs_file *file = NULL;
    rc = weir_fs_open(fs, local->path, WEIR_FS_READ, &file, err);
    if (rc == WEIR_OK) {
        rc = send_parts(gateway, local, file, &progress, err);
    }
    weir_fs_close(file);
    weir_fs_local_destroy(fs);
    return rc == WEIR_OK ? rc : weir_error_prefix(err, "cannot upload %s", local->path);
}

enum weir_rc weir_script_code_upload(struct weir_gateway *gateway, struct weir_slice script, const char *name,
                                     const struct weir_script_files *joined, json_t *request, struct weir_error *err)
{
    struct weir_script_code code;
    json_t *files = json_object();
    enum weir_rc rc = weir_script_code_find(&code, script, name, joined, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < code.files.count; i++) {
        rc = upload_file(gateway, &code.locals[i], err);
        (void)json_object_set_new(files, code.files.items[i].path, json_string(code.files.items[i].uri));
    }
    if (rc == WEIR_OK && code.files.count > 0) {
        (void)json_object_set(request, "files", files);
        weir_gateway_expect_loading(gateway);
    }
    json_decref(files);
    weir_script_code_fini(&code);
    return rc == WEIR_STATE || rc == WEIR_UNSUPPORTED || rc == WEIR_REFUSED ? WEIR_OK : rc;
}
