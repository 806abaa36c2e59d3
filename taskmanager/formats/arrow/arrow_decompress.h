/* Decompresses the body of an Arrow batch, whose buffers are compressed one by one with LZ4 or
 * Zstandard. The input is untrusted. Pure. */
#ifndef WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_DECOMPRESS_H
#define WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_DECOMPRESS_H

#include "taskmanager/formats/arrow/arrow_array.h"

/* The memory that weir__arrow_decompress needs for its result. CORRUPT. */
enum weir_rc weir__arrow_decompressed_bytes(struct weir_arrow_body body, uint64_t *out_bytes, struct weir_error *err) WEIR_CHECKED;

/* Replaces *body by its decompressed form, which it writes to `memory`. `compression` is the batch's
 * BodyCompression table. CORRUPT, UNSUPPORTED. */
enum weir_rc weir__arrow_decompress(struct weir_flatbuf *flat, size_t compression, struct weir_arrow_body *body, uint8_t *memory,
                                    struct weir_error *err) WEIR_CHECKED;

#endif
