/*
 * The files of Iceberg's tables, by their URLs: file:/PATH or /PATH, and s3://BUCKET/KEY, also with
 * s3a or s3n. Every call blocks on a client's thread, ends with CANCELED when the client is canceled,
 * and has the codes of client.h; a full disk is EXTERNAL. A file that is
 * too large is UNSUPPORTED, since a client would take LIMIT for a request to divide. Messages name the file.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_FILES_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_FILES_H

#include "taskmanager/connectors/iceberg/ice_bucket.h"
#include "taskmanager/connectors/iceberg/ice_descent.h"
#include "taskmanager/connectors/iceberg/ice_manifest.h"
#include "taskmanager/connectors/iceberg/ice_value.h"

struct ice_files;

/* Takes the table's options s3.* and aws.*, and contacts nobody. */
enum weir_rc weir__ice_files_open(struct weir_client *client, struct ice_files **out_files, struct weir_error *err) WEIR_CHECKED;
void weir__ice_files_close(struct ice_files *files); /* accepts NULL */

struct weir_client *weir__ice_files_client(const struct ice_files *files);
struct weir_fs *weir__ice_files_fs(const struct ice_files *files); /* also in a visit */

/* Copies what a catalog has said about S3, by the names of Iceberg's properties, in place of what it
 * said before. The table's own options win. `renew` may be NULL. It is called shortly before the
 * login expires, and is to call this function again. */
void weir__ice_files_configure(struct ice_files *files, struct ice_pairs properties, ice_renew_fn *renew, void *ctx);

/* A random number above 0, for the id of a snapshot or the name of a file. */
int64_t weir__ice_random_id(void);

/* Writes the text of a random UUID. */
void weir__ice_random_uuid(char out_text[ICE_UUID_TEXT_BYTES + 1]);

/* One file has several URLs, as with file:/a, file:///a and /a, or with s3a for s3. Returns the end of the URL that they share. */
const char *weir__ice_place_of(const char *url);

/* True if the file lies in the folder, whose URL has no slash at its end, or below it. */
bool weir__ice_lies_below(const char *url, const char *folder);

/* The path of a local file's URL, which it borrows. NULL for any other URL. */
const char *weir__ice_local_path(const char *url);

/* Gives an error of the file system the code that a client needs, and returns it. Accepts OK. */
enum weir_rc weir__ice_local_outcome(enum weir_rc rc, struct weir_error *err) WEIR_CHECKED;

/* Appends the whole file. NOT_FOUND. */
enum weir_rc weir__ice_get(struct ice_files *files, const char *url, uint64_t bytes_max, struct weir_buf *out, struct weir_error *err)
    WEIR_CHECKED;

/* Makes a durable file, and its folders. The name must be new; a local file that exists is EXISTS.
 * After an error a part of the file may be there. */
enum weir_rc weir__ice_put(struct ice_files *files, const char *url, struct weir_slice bytes, struct weir_error *err) WEIR_CHECKED;

/* Succeeds also if the file is absent. */
enum weir_rc weir__ice_remove(struct ice_files *files, const char *url, struct weir_error *err) WEIR_CHECKED;

/* Calls `each` for all files in the folder and below it. An object's name is `folder`, a slash and
 * the rest. `each` may remove the file. A missing folder is empty. */
enum weir_rc weir__ice_list(struct ice_files *files, const char *folder, weir_store_list_fn *each, void *ctx, struct weir_error *err)
    WEIR_CHECKED;

/* Opens a file of that size for weir_fs_pread, weir_fs_size and weir_fs_close. It must be closed
 * before `files` is. */
enum weir_rc weir__ice_open(struct ice_files *files, const char *url, uint64_t bytes, struct weir_fs_file **out_file,
                            struct weir_error *err) WEIR_CHECKED;

/* Begins a new file for weir_fs_append, weir_fs_size and weir_fs_close. One for S3 grows in the job's
 * working folder. weir_fs_fsync, once, completes it as weir__ice_put does; closing it before that
 * removes it. */
enum weir_rc weir__ice_create(struct ice_files *files, const char *url, struct weir_fs_file **out_file, struct weir_error *err)
    WEIR_CHECKED;

/* These get a file and decode it, as the functions of ice_manifest.h do. */
enum weir_rc weir__ice_list_read(struct ice_files *files, const struct ice_snapshot *snapshot, struct weir_arena *arena,
                                 struct ice_manifests *out_manifests, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__ice_manifest_each(struct ice_files *files, const struct ice_manifest *manifest, ice_entry_fn *each, void *ctx,
                                     struct weir_error *err) WEIR_CHECKED;

/* Continues a trace in the earlier versions of the table, as long as it is UNTOLD (DESCENT-2). It
 * ends without an error at a version that is gone or cannot be read. */
enum weir_rc weir__ice_trace_back(struct ice_files *files, const struct ice_table *table, struct ice_trace *trace, struct weir_error *err)
    WEIR_CHECKED;

#endif
