#include "taskmanager/formats/parquet/parquet_stream.h"

#include "common/base/assert.h"

enum { SMALL_FILE_BYTES = 1 << 20, WINDOW_BYTES = 2 << 20, ALL_WINDOWS_BYTES = 8 << 20, SLACK_BYTES = 2 * BUFSIZ };

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

void weir__parquet_stream_share(struct weir_parquet_stream *stream, uint32_t count)
{
    stream->window_bytes_max = least(WINDOW_BYTES, ALL_WINDOWS_BYTES / (count + 1));
}

void weir__parquet_stream_drop(struct weir_parquet_stream *stream, struct weir_parquet_window *window)
{
    weir_mem_uncharge(stream->use->mem, window->bytes);
    weir_free(window->data);
    *window = (struct weir_parquet_window){.wanted_end = window->wanted_end};
}

static bool has_position(const struct weir_parquet_stream *stream, const struct weir_parquet_window *window)
{
    return stream->position >= window->offset && stream->position - window->offset < window->bytes;
}

/* The slack on both sides is for stdio, which reads whole blocks. */
static bool move_window(struct weir_parquet_stream *stream, struct weir_parquet_window *window)
{
    uint64_t ahead = least(window->wanted_end - least(stream->position, window->wanted_end), stream->window_bytes_max);
    size_t got = 0;
    weir__parquet_stream_drop(stream, window);
    window->offset = stream->file_bytes <= SMALL_FILE_BYTES ? 0 : stream->position - least(stream->position, SLACK_BYTES);
    window->bytes = least(stream->position + ahead + SLACK_BYTES, stream->file_bytes) - window->offset;
    window->data = weir_malloc(window->bytes);
    weir_mem_charge(stream->use->mem, window->bytes);
    struct weir_error *failure = &stream->use->failure;
    if (weir_fs_pread(stream->file, window->offset, window->data, window->bytes, &got, failure) == WEIR_OK && got < window->bytes) {
        weir_error_set(failure, WEIR_CORRUPT, "the file was cut while it was read");
    }
    return failure->rc == WEIR_OK;
}

static ssize_t stream_on_read(void *cookie, char *to, size_t bytes_max)
{
    struct weir_parquet_stream *stream = cookie;
    struct weir_parquet_window *window = has_position(stream, &stream->footer) ? &stream->footer : stream->present;
    if (stream->position >= stream->file_bytes) {
        return 0;
    }
    if (stream->use->failure.rc != WEIR_OK || (!has_position(stream, window) && !move_window(stream, window))) {
        return -1;
    }
    size_t skipped = stream->position - window->offset;
    size_t bytes = least(bytes_max, window->bytes - skipped);
    memcpy(to, window->data + skipped, bytes);
    stream->position += bytes;
    return (ssize_t)bytes;
}

static int stream_on_seek(void *cookie, off64_t *offset, int whence)
{
    struct weir_parquet_stream *stream = cookie;
    uint64_t position = (uint64_t)*offset + (whence == SEEK_SET ? 0 : whence == SEEK_CUR ? stream->position : stream->file_bytes);
    if (position > stream->file_bytes) {
        return -1;
    }
    stream->position = position;
    *offset = (off64_t)position;
    return 0;
}

enum weir_rc weir__parquet_stream_open(struct weir_parquet_stream *stream, struct weir_fs_file *file,
                                       struct weir_parquet_use *use, struct weir_error *err)
{
    *stream = (struct weir_parquet_stream){.use = use, .file = file, .window_bytes_max = WINDOW_BYTES,
                                           .footer.wanted_end = UINT64_MAX, .present = &stream->footer};
    stream->stream = fopencookie(stream, "r", (cookie_io_functions_t){.read = stream_on_read, .seek = stream_on_seek});
    weir_assert(stream->stream != NULL);
    return weir_fs_size(file, &stream->file_bytes, err);
}

void weir__parquet_stream_close(struct weir_parquet_stream *stream)
{
    (void)fclose(stream->stream);
    weir__parquet_stream_drop(stream, &stream->footer);
}
