#include "taskmanager/operators/user/flink_files.h"

#include "common/plan/flink_start.h"

enum { READ_FILE = 32 }; /* on the wire, beside the kinds of hosted_store.c */

void weir_flink_files_fini(struct weir_flink_files *files)
{
    weir_assert(!files->work.in_flight);
    weir_flink_savepoint_fini(&files->savepoint);
    weir_free(files->name);
}

bool weir_flink_files_are_asked_for(struct weir_slice request)
{
    return request.len > 0 && request.data[0] == READ_FILE;
}

static void read_on_run(struct weir_work *work)
{
    struct weir_flink_files *files = (struct weir_flink_files *)work;
    struct weir_buf piece = {0};
    files->failure.rc = weir_flink_savepoint_read(&files->savepoint, files->name, files->offset, files->bytes_max, &piece, &files->failure);
    weir_buf_put_u64(files->reply, files->savepoint.file_bytes);
    weir_buf_put_bytes(files->reply, weir_buf_slice(&piece));
    weir_buf_fini(&piece);
}

static void read_on_done(struct weir_work *work)
{
    (void)work; /* the task steps again, and the chain then checks */
}

enum weir_rc weir_flink_files_begin_read(struct weir_flink_files *files, const struct weir_conn_ctx *conn, struct weir_slice request,
                                         struct weir_buf *reply, struct weir_error *err)
{
    struct weir_reader in = weir_reader(request);
    (void)weir_read_u8(&in);
    struct weir_slice name = weir_read_bytes(&in);
    files->offset = weir_read_u64(&in);
    files->bytes_max = weir_read_u32(&in);
    files->savepoint.fs = conn->fs;
    files->savepoint.dir = weir_flink_start_dir(conn->settings);
    if (in.failed || name.len == 0 || files->savepoint.dir == NULL) {
        return weir_error_set(err, WEIR_CORRUPT, "a read of a file is malformed, or the job starts from no savepoint of Flink");
    }
    weir_free(files->name);
    files->name = weir_strndup(name.data, name.len);
    files->reply = reply;
    files->work = (struct weir_work){.run = read_on_run, .done = read_on_done};
    weir_executor_submit(conn->executor, &files->work);
    return WEIR_OK;
}

enum weir_rc weir_flink_files_check(const struct weir_flink_files *files, struct weir_error *err)
{
    if (files->work.in_flight) {
        return WEIR_AGAIN;
    }
    if (files->failure.rc == WEIR_OK) {
        return WEIR_OK;
    }
    *err = files->failure;
    return weir_error_prefix(err, "every TaskManager needs Flink's savepoint until the job's first checkpoint");
}
