/*
 * A file that a source reads: opened, known again, and its content handed out in order. Off-thread; one user at a time.
 *
 * [INPUT-1] Offsets are of the content: in a compressed file (unpack.h) they count unpacked bytes.
 *     To go on at an offset, a compressed file is read from its beginning; what lies before the
 *     offset is left out, a piece a call.
 * [INPUT-2] A file is known by its sum: a hash of its first 4 KiB and of the last 4 KiB before the
 *     size that it had when the source was listed. Bytes that were appended since do not change it.
 *     When the file of that name is another one, or is gone, the file is looked for among the
 *     others of its folder: rotated logs go on under another name. If it is nowhere there, that is
 *     an error; so no file is taken for another, and none ends early in silence. The bytes before
 *     the place where reading goes on must also be those that were read there. A plain file is
 *     checked again after each read, since it may be cut and rewritten while open.
 * [INPUT-3] Only regular files are read. A pipe or a device cannot be read again after a failure.
 * [INPUT-4] What begins as another kind of file than text is refused, whatever the table does with
 *     bad records: all of it would be bad.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_FILES_INPUT_H
#define WEIR_TASKMANAGER_CONNECTORS_FILES_INPUT_H

#include "common/fs/fs.h"

enum { WEIR_INPUT_TAIL_BYTES = 4 << 10 };

/* The numbers are stored in splits. */
enum weir_known_by {
    WEIR_KNOWN_NOT = 0, /* nothing is known, as of the files of a job that release 0.1.0 began */
    WEIR_KNOWN_SUM = 2,
};

/* The last bytes of the content before an offset. {0} says nothing about them. */
struct weir_input_tail {
    uint32_t bytes; /* at most WEIR_INPUT_TAIL_BYTES, and at most the offset */
    uint32_t crc;
};

/* What is known of a file since it was listed. */
struct weir_known_file {
    enum weir_known_by by;
    uint64_t bytes;
    uint64_t sum;
    struct weir_input_tail tail; /* before the offset at which the file is opened */
};

struct weir_input;

/* Whether a file or folder of this name is part of a source: neither hidden (`.`, `_`) nor being written (`.inprogress`). */
bool weir__input_is_data(const char *name);

static inline bool weir__input_unchanged(const struct weir_fs_stat *a, const struct weir_fs_stat *b)
{
    return a->id == b->id && a->bytes == b->bytes && a->modified_ms == b->modified_ms;
}

/* The sum (INPUT-2) of the file at `path`, of which `bytes` are to be known. */
enum weir_rc weir__input_sum(struct weir_fs *fs, const char *path, uint64_t bytes, uint64_t *out_sum, struct weir_error *err) WEIR_CHECKED;

/* The tail at the offset where `content` ends. Any thread. */
struct weir_input_tail weir__input_tail(struct weir_slice content);

/* Opens the file to read its content from `offset` on. CORRUPT: it is another file, or shorter than that. NOT_FOUND, INVALID, IO. */
enum weir_rc weir__input_open(struct weir_fs *fs, const char *path, struct weir_known_file known, uint64_t offset, struct weir_input **out_input,
                              struct weir_error *err) WEIR_CHECKED;
void weir__input_close(struct weir_input *input); /* accepts NULL */

/* The next bytes of the content, up to `room`; there may be fewer, or none, also before the end. */
enum weir_rc weir__input_read(struct weir_input *input, uint8_t *to, size_t room, size_t *out_bytes, bool *out_end, struct weir_error *err) WEIR_CHECKED;

/* Where the file was found, if not where it was listed; else NULL. */
const char *weir__input_found_at(const struct weir_input *input);

#endif
