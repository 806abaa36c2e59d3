#include "client/local/state_folder.h"

#include "client/local/local_contract.h"
#include "client/local/run_folder.h"
#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/fs/fs_local.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#define LOCK_NAME "weir.lock"

enum { RECORD_BYTES_MAX = 65536, RECORD_VERSION = 1, LOCK_LOOK_MS = 10 };

/* A folder of the user's own, such as ".", must not be filled, and later emptied. */
static enum weir_rc check_is_ours(const struct weir_state_folder *folder, struct weir_fs *fs, struct weir_error *err)
{
    struct weir_fs_names names = {0};
    enum weir_rc rc = weir_fs_names_read(fs, folder->path, &names, err);
    bool has_others = false;
    for (size_t i = 0; i < names.len; i++) {
        has_others = has_others || strcmp(names.items[i].name, "lost+found") != 0;
    }
    weir_fs_names_fini(&names);
    if (rc == WEIR_OK && has_others && faccessat(folder->fd, LOCK_NAME, F_OK, 0) != 0) {
        return weir_error_set(err, WEIR_EXISTS, "the folder has other files; name a new or an empty one");
    }
    return rc;
}

/* (STATEDIR-1) */
static enum weir_rc lock(struct weir_state_folder *folder, struct weir_error *err)
{
    folder->lock_fd = openat(folder->fd, LOCK_NAME, O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    if (folder->lock_fd < 0 || flock(folder->lock_fd, LOCK_EX | LOCK_NB) != 0) {
        return errno == EWOULDBLOCK
                   ? weir_error_set(err, WEIR_EXISTS, "another command is using the folder; wait for its end, or name another")
                   : weir_error_errno(err, WEIR_IO, errno, "cannot lock the folder");
    }
    for (int waited_ms = 0; flock(folder->fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK; waited_ms += LOCK_LOOK_MS) {
        if (waited_ms >= WEIR_LOCAL_STOP_MS) {
            return weir_error_set(err, WEIR_EXISTS,
                                  "the " WEIR_LOCAL_PROGRAM " of an earlier command still uses the folder; end that process");
        }
        (void)poll(NULL, 0, LOCK_LOOK_MS);
    }
    return WEIR_OK;
}

static enum weir_rc enter(struct weir_state_folder *folder, struct weir_fs *fs, const char *path, struct weir_error *err)
{
    bool is_new = access(path, F_OK) != 0;
    if (weir_fs_mkdirs(fs, path, err) != WEIR_OK) {
        return err->rc;
    }
    char real[PATH_MAX];
    int fd = realpath(path, real) != NULL ? open(real, O_RDONLY | O_DIRECTORY | O_CLOEXEC) : -1;
    if (fd < 0) {
        return weir_error_errno(err, WEIR_IO, errno, "cannot open the folder");
    }
    if (is_new) {
        (void)fchmod(fd, 0700); /* some file systems have no modes */
    }
    *folder = (struct weir_state_folder){.path = weir_strdup(real), .fd = fd, .lock_fd = -1};
    return check_is_ours(folder, fs, err) == WEIR_OK ? lock(folder, err) : err->rc;
}

/* (STATEDIR-2) */
static enum weir_rc begin(struct weir_state_folder *folder, struct weir_fs *fs, const char *record_path, const char *digest,
                          struct weir_error *err)
{
    static const char *const names[] = {WEIR_STATE_LOG, WEIR_STATE_CHECKPOINTS};
    for (size_t i = 0; i < sizeof(names) / sizeof(names[0]); i++) {
        char *path = weir_strfmt("%s/%s", folder->path, names[i]);
        weir_folder_remove(path);
        weir_free(path);
        if (mkdirat(folder->fd, names[i], 0700) != 0) {
            return weir_error_errno(err, WEIR_IO, errno, "cannot recreate the subfolder %s", names[i]);
        }
    }
    if (weir_submission_make_id(folder->id, err) != WEIR_OK || weir_fs_fsync_dir(fs, folder->path, err) != WEIR_OK) {
        return err->rc;
    }
    char *text = weir_strfmt("version %d\nid %s\ncommand %s\nfolder %s\nbase %s\n", RECORD_VERSION, folder->id, digest, folder->path,
                             folder->base_dir);
    enum weir_rc rc = weir_fs_write_sealed(fs, record_path, weir_slice_str(text), err);
    weir_free(text);
    return rc;
}

/* Takes the line "key value" off the text, and returns the value, or NULL. */
static const char *take_line(char **text, const char *key)
{
    char *line = strsep(text, "\n");
    size_t len = strlen(key);
    return line != NULL && strncmp(line, key, len) == 0 && line[len] == ' ' ? line + len + 1 : NULL;
}

/* (STATEDIR-3) */
static enum weir_rc resume(struct weir_state_folder *folder, char *record, const char *digest, struct weir_error *err)
{
    const char *version = take_line(&record, "version");
    const char *id = take_line(&record, "id");
    const char *command = take_line(&record, "command");
    const char *path = take_line(&record, "folder");
    const char *base_dir = take_line(&record, "base");
    if (version == NULL || strtol(version, NULL, 10) != RECORD_VERSION || id == NULL || strlen(id) != WEIR_SUBMISSION_ID_TEXT ||
        command == NULL || path == NULL || base_dir == NULL) {
        return weir_error_set(err, WEIR_CORRUPT, "the file `" WEIR_STATE_RECORD "` is not what this release of Weir writes");
    }
    if (strcmp(path, folder->path) != 0) {
        return weir_error_set(err, WEIR_EXISTS, "the folder was made as %s, and works only there; move it back", path);
    }
    if (strcmp(command, digest) != 0) {
        return weir_error_set(err, WEIR_EXISTS,
                              "the folder has the state of another script, or of other --var, -p or -s. Run that command as it was, or "
                              "remove the folder to start from scratch, which loses the state and writes all rows again");
    }
    memcpy(folder->id, id, sizeof(folder->id));
    weir_free(folder->base_dir);
    folder->base_dir = weir_strdup(base_dir);
    folder->is_resumed = true;
    return WEIR_OK;
}

static char *digest_copy(struct weir_slice command)
{
    return weir_strfmt("%016" PRIx64 "%016" PRIx64, weir_hash_slice(command, 0), weir_hash_slice(command, 1));
}

static enum weir_rc begin_or_resume(struct weir_state_folder *folder, struct weir_fs *fs, struct weir_slice command, struct weir_error *err)
{
    if (strchr(folder->path, '\n') != NULL || strchr(folder->base_dir, '\n') != NULL) {
        return weir_error_set(err, WEIR_INVALID, "its path or that of the working directory has a line break; use other folders");
    }
    char *digest = digest_copy(command);
    char *record_path = weir_strfmt("%s/" WEIR_STATE_RECORD, folder->path);
    struct weir_buf record = {0};
    enum weir_rc rc = weir_fs_read_sealed(fs, record_path, RECORD_BYTES_MAX, &record, err);
    if (rc == WEIR_OK) {
        weir_buf_put_u8(&record, '\0');
        rc = resume(folder, (char *)record.data, digest, err);
    } else if (rc == WEIR_NOT_FOUND) {
        rc = begin(folder, fs, record_path, digest, err);
    }
    weir_buf_fini(&record);
    weir_free(record_path);
    weir_free(digest);
    return rc;
}

enum weir_rc weir_state_folder_open(struct weir_state_folder *folder, const char *path, struct weir_slice command, const char *working_dir,
                                    struct weir_error *err)
{
    struct weir_fs *fs = weir_fs_local_create();
    enum weir_rc rc =
        strstr(path, "://") != NULL ? weir_error_set(err, WEIR_INVALID, "expected a folder on this machine") : enter(folder, fs, path, err);
    if (rc == WEIR_OK) {
        folder->base_dir = weir_strdup(working_dir);
        rc = begin_or_resume(folder, fs, command, err);
    }
    weir_fs_local_destroy(fs);
    return rc == WEIR_OK ? WEIR_OK : weir_error_prefix(err, "--state %s", path);
}

bool weir_state_folder_has_command(const char *path, struct weir_slice command)
{
    struct weir_fs *fs = weir_fs_local_create();
    char *digest = digest_copy(command);
    char *line = weir_strfmt("\ncommand %s\n", digest);
    char *record_path = weir_strfmt("%s/" WEIR_STATE_RECORD, path);
    struct weir_buf record = {0};
    struct weir_error ignored;
    bool has_command = weir_fs_read_sealed(fs, record_path, RECORD_BYTES_MAX, &record, &ignored) == WEIR_OK && record.len > 0 &&
                       memmem(record.data, record.len, line, strlen(line)) != NULL;
    weir_buf_fini(&record);
    weir_free(record_path);
    weir_free(line);
    weir_free(digest);
    weir_fs_local_destroy(fs);
    return has_command;
}

void weir_state_folder_close(struct weir_state_folder *folder)
{
    if (folder->path == NULL) {
        return;
    }
    (void)close(folder->fd);
    if (folder->lock_fd >= 0) {
        (void)close(folder->lock_fd);
    }
    weir_free(folder->path);
    weir_free(folder->base_dir);
    *folder = (struct weir_state_folder){0};
}
