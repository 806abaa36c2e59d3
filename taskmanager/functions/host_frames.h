/*
 * The bytes of requests and answers (docs/internals/host-protocol.md). Pure; one thread at a time.
 *
 * [FRAMES-1] The decoder trusts no byte. What it accepts keeps CALL-2, and it allocates at most a
 *     small multiple of the frame's size.
 */
#ifndef WEIR_TASKMANAGER_FUNCTIONS_HOST_FRAMES_H
#define WEIR_TASKMANAGER_FUNCTIONS_HOST_FRAMES_H

#include "common/expr/callee.h"

enum { WEIR_HOST_VERSION_MIN = 1, WEIR_HOST_VERSION = 2, WEIR_HOST_HEADER_BYTES = 8 };

/* A frame is begun, gets its payload appended, and is ended. `out` holds only this frame. */
void weir_host_frame_begin(enum weir_user_frame frame, struct weir_buf *out);
enum weir_rc weir_host_frame_end(struct weir_buf *out, struct weir_error *err) WEIR_CHECKED; /* DATA: too large */

/* Appends the payload of a request from CALL on. */
void weir_host_put_request(uint32_t handle, const struct weir_user_request *request, struct weir_buf *out);

/* What FAILED says. The slices lie in the payload, and need not be UTF-8. */
struct weir_host_failure {
    uint32_t row;
    struct weir_slice message, place, stack;
};

/* False if the payload is malformed. */
bool weir_host_read_failure(struct weir_slice payload, struct weir_host_failure *out_failure);

/* Reads the answers of one function. */
struct weir_host_decoder {
    const struct weir_description *description;
    struct weir_mem *mem;
    struct weir_user_request request; /* the open one */
    uint32_t origins_end;             /* one more than the last origin of the open request */
    uint32_t bad_row;                 /* after DATA: the request's row that it speaks of, or NONE */
    struct weir_user_answer answer;
    struct weir_arena *arena;
    struct weir_column *cols; /* those of the output, then those of the state */
    uint32_t ncols;
};

/* The description is borrowed. Columns are charged to `mem`, which may be NULL. */
void weir_host_decoder_init(struct weir_host_decoder *decoder, const struct weir_description *description, struct weir_mem *mem);
void weir_host_decoder_fini(struct weir_host_decoder *decoder);

/* Notes a request that is sent. GO_ON, ENTRIES and REPLY go on with the open one. */
void weir_host_decoder_expect(struct weir_host_decoder *decoder, const struct weir_user_request *request);

/* Replaces `answer` by this frame, and keeps nothing of the payload. CORRUPT: the host has broken
 * the protocol. DATA: the function has made a value that its type cannot hold. */
enum weir_rc weir_host_decoder_read(struct weir_host_decoder *decoder, uint32_t frame, struct weir_slice payload, struct weir_error *err)
    WEIR_CHECKED;

#endif
