/*
 * The files of a log as they are on disk now: the present file, which the table's path names, and
 * those beside it that rotation may have made. All calls block; one thread at a time.
 *
 * [LOGFILES-1] A rotation of a.log is called a.log, a separator, and a text with a digit or "old"
 *     (a.log.1, a.log-20261121), or has a date before the ending (a-2026-11-21.log). The ending of a
 *     compression may follow, also directly behind a.log. Other names that begin with a.log are
 *     listed too, since the log may have been renamed to one.
 * [LOGFILES-2] What was learned of a rotated file is kept while its id, size and time stay the same.
 * [LOGFILES-3] A compressed file is unpacked a part at a time. A call that has used up the budget
 *     returns AGAIN, and goes on where it stopped when it is repeated.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_FILES_LOG_FILES_H
#define WEIR_TASKMANAGER_CONNECTORS_FILES_LOG_FILES_H

#include "common/base/buf.h"
#include "taskmanager/connectors/files/input.h"

enum { WEIR_LOG_FILES_MAX = 4096, WEIR_LOG_HEAD_BYTES = 4 << 10 };

/* What a content is known by. A file *holds* a mark if it has the same bytes at both places. */
struct weir_log_mark {
    uint64_t bytes;
    uint32_t tail_crc;    /* of up to WEIR_INPUT_TAIL_BYTES before `bytes` */
    struct weir_buf head; /* the first bytes, at most WEIR_LOG_HEAD_BYTES */
};

struct weir_log_file {
    char *path;
    struct weir_fs_stat stat;
    bool is_present, is_rotation, is_packed;
    uint64_t packed_sum; /* weir__input_sum, of a compressed file */
    int64_t seen_ms;     /* when it was first listed as it is now */
    bool is_marked, is_unreadable;
    bool counted_as_lost; /* the caller's */
    struct weir_log_mark mark; /* at its end; 0 bytes if it is empty, damaged or not yet whole */
    struct weir_log_unpacking *unpacking; /* private */
};

struct weir_log_files {
    struct weir_fs *fs; /* the caller sets these three */
    const char *path;
    int64_t budget_bytes;
    struct weir_log_file *items; /* the oldest first, and the present file last */
    size_t len, cap;
};

void weir__log_files_fini(struct weir_log_files *files);

/* Lists the files anew, and marks the present one. AGAIN or NOT_FOUND: they changed meanwhile.
 * INVALID: the path is no regular file. LIMIT. */
enum weir_rc weir__log_files_list(struct weir_log_files *files, int64_t now_ms, struct weir_error *err) WEIR_CHECKED;

/* OK if no file was renamed, added or removed since the listing, and the present one was not cut.
 * Then all that was learned since belongs to one moment. Else AGAIN or NOT_FOUND. */
enum weir_rc weir__log_files_confirm(struct weir_log_files *files, struct weir_error *err) WEIR_CHECKED;

/* Sets file->mark, unless it is set. */
enum weir_rc weir__log_file_mark(struct weir_log_files *files, struct weir_log_file *file, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__log_file_holds(struct weir_log_files *files, struct weir_log_file *file, const struct weir_log_mark *mark,
                                  bool *out_holds, struct weir_error *err) WEIR_CHECKED;

/* Likewise for an open file that is not compressed. */
enum weir_rc weir__log_mark_read(struct weir_fs_file *file, uint64_t bytes, struct weir_log_mark *mark,
                                 struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__log_mark_check(struct weir_fs_file *file, const struct weir_log_mark *mark, bool *out_holds,
                                  struct weir_error *err) WEIR_CHECKED;

/* True if one head begins with the other. */
bool weir__log_marks_begin_alike(const struct weir_log_mark *a, const struct weir_log_mark *b);
void weir__log_mark_copy(struct weir_log_mark *to, const struct weir_log_mark *from);

#endif
