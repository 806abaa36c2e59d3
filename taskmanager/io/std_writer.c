#include "taskmanager/io/std_writer.h"

#include <errno.h>
#include <stddef.h>
#include <unistd.h>

static struct weir_std_writer *writer_of(struct weir_work *work)
{
    return (struct weir_std_writer *)((char *)work - offsetof(struct weir_std_writer, out.work));
}

/* A pipe takes only 4 KiB atomically, so the stream's lock keeps other writers out. */
static void write_lines(struct weir_work *work)
{
    struct weir_std_writer *writer = writer_of(work);
    struct weir_slice rest = weir_buf_slice(&writer->out.writing);
    flockfile(writer->stream);
    while (rest.len > 0) {
        ssize_t wrote = write(fileno(writer->stream), rest.data, rest.len);
        if (wrote < 0 && errno != EINTR) {
            writer->out.rc = weir_error_errno(&writer->out.err, WEIR_IO, errno, "cannot write to standard %s",
                                              writer->stream == stdout ? "output" : "error");
            break;
        }
        size_t step = wrote < 0 ? 0 : (size_t)wrote;
        rest = weir_slice(rest.data + step, rest.len - step);
    }
    funlockfile(writer->stream);
}

static void on_written(struct weir_work *work)
{
    struct weir_std_writer *writer = writer_of(work);
    if (writer->out.rc == WEIR_OK && writer->out.fill.len > 0) {
        weir__out_buffer_begin(&writer->out);
    }
    writer->out.ctx->wake(writer->out.ctx->wake_ctx);
}

void weir_std_writer_init(struct weir_std_writer *writer, const struct weir_conn_ctx *ctx, FILE *stream)
{
    weir__out_buffer_init(&writer->out, ctx, write_lines, on_written);
    writer->stream = stream;
}

void weir_std_writer_fini(struct weir_std_writer *writer)
{
    weir__out_buffer_fini(&writer->out);
}

enum weir_rc weir_std_writer_check_room(const struct weir_std_writer *writer, struct weir_error *err)
{
    if (!weir__out_buffer_has_room(&writer->out)) {
        return WEIR_AGAIN;
    }
    return writer->out.work.in_flight ? WEIR_OK : weir_std_writer_flush(writer, err);
}

void weir_std_writer_submit(struct weir_std_writer *writer)
{
    weir__out_buffer_charge(&writer->out);
    if (!writer->out.work.in_flight && writer->out.rc == WEIR_OK && writer->out.fill.len > 0) {
        weir__out_buffer_begin(&writer->out);
    }
}

enum weir_rc weir_std_writer_flush(const struct weir_std_writer *writer, struct weir_error *err)
{
    if (writer->out.work.in_flight) {
        return WEIR_AGAIN; /* on_written submits the rest */
    }
    if (writer->out.rc != WEIR_OK) {
        *err = writer->out.err;
    }
    return writer->out.rc;
}
