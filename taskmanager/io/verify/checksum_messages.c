#include "taskmanager/io/verify/checksum_messages.h"

#include "common/fs/ckpt_layout.h"

#include <inttypes.h>

/* --- notes --- */

/* A note is u8 kind | u64 number | u8 flag. A reply continues with u32 attempt | u64 changed | the error. */
enum kind { ORDER, REPLY };

static void send_take(const struct weir_conn_ctx *ctx, struct weir_buf *data)
{
    weir_news_add_note(ctx->told_news,
                       (struct weir_source_note){.vertex = ctx->vertex, .subtask = WEIR_NOTE_OF_CHECKSUMS, .data = weir_buf_slice(data)});
    weir_buf_fini(data);
}

static struct weir_buf begin_note(enum kind kind, uint64_t number, bool flag)
{
    struct weir_buf data = {0};
    weir_buf_put_u8(&data, (uint8_t)kind);
    weir_buf_put_u64(&data, number);
    weir_buf_put_u8(&data, flag);
    return data;
}

void weir_checksum_order_send(const struct weir_conn_ctx *ctx, struct weir_checksum_order order)
{
    struct weir_buf data = begin_note(ORDER, order.number, order.ends_journals);
    send_take(ctx, &data);
}

void weir_checksum_reply_send(const struct weir_conn_ctx *ctx, uint64_t number, struct weir_checksum_reply reply)
{
    struct weir_buf data = begin_note(REPLY, number, reply.is_written);
    weir_buf_put_u32(&data, ctx->attempt);
    weir_buf_put_u64(&data, reply.changed);
    weir_buf_put_str(&data, reply.error);
    send_take(ctx, &data);
}

/* The reader has failed unless the note is the vertex's, and of this kind. */
static struct weir_reader open_note(const struct weir_conn_ctx *ctx, size_t index, enum kind kind)
{
    const struct weir_source_note *note = &ctx->news->notes[index];
    struct weir_reader reader = weir_reader(note->data);
    reader.failed = note->vertex != ctx->vertex || note->subtask != WEIR_NOTE_OF_CHECKSUMS || weir_read_u8(&reader) != kind;
    return reader;
}

struct weir_checksum_order weir_checksum_order_find(const struct weir_conn_ctx *ctx)
{
    for (size_t i = 0; i < ctx->news->nnotes; i++) {
        struct weir_reader reader = open_note(ctx, i, ORDER);
        struct weir_checksum_order order = {.number = weir_read_u64(&reader)};
        order.ends_journals = weir_read_u8(&reader) != 0;
        if (!reader.failed) {
            return order;
        }
    }
    return (struct weir_checksum_order){0};
}

struct weir_checksum_replies weir_checksum_replies_find(const struct weir_conn_ctx *ctx, uint64_t number)
{
    struct weir_checksum_replies replies = {0};
    for (size_t i = 0; i < ctx->news->nnotes; i++) {
        struct weir_reader reader = open_note(ctx, i, REPLY);
        if (weir_read_u64(&reader) == number && !reader.failed) {
            replies.count++;
            replies.written += weir_read_u8(&reader) != 0;
            replies.attempts += weir_read_u32(&reader);
            replies.changed += weir_read_u64(&reader);
            replies.error = reader.rest.len > 0 ? reader.rest : replies.error;
        }
    }
    return replies;
}

/* --- files --- */

static struct weir_ckpt_place place_of(const struct weir_conn_ctx *ctx)
{
    return (struct weir_ckpt_place){ctx->fs, ctx->checkpoints_dir, ctx->job_id, WEIR_FOLDER_VERIFY};
}

/* Names sort by the vertex, and then by the verification. */
static char *prefix_copy(const struct weir_conn_ctx *ctx, uint64_t number)
{
    return weir_strfmt("%08" PRIx32 "-%016" PRIx64, ctx->vertex, number);
}

static char *name_copy(const struct weir_conn_ctx *ctx, struct weir_checksum_file file)
{
    char *prefix = prefix_copy(ctx, file.number), *name = weir_strfmt("%s-%s-%u", prefix, file.is_journal ? "window" : "rows", file.index);
    weir_free(prefix);
    return name;
}

enum weir_rc weir_checksum_file_write(const struct weir_conn_ctx *ctx, struct weir_checksum_file file, struct weir_slice bytes,
                                      struct weir_error *err)
{
    char *name = name_copy(ctx, file);
    enum weir_rc rc = weir_ckpt_layout_write(place_of(ctx), name, 0, bytes, err);
    weir_free(name);
    return rc;
}

enum weir_rc weir_checksum_file_read(const struct weir_conn_ctx *ctx, struct weir_checksum_file file, uint64_t bytes_max,
                                     struct weir_buf *out, struct weir_error *err)
{
    char *name = name_copy(ctx, file);
    enum weir_rc rc = weir_ckpt_layout_read(place_of(ctx), name, 0, bytes_max, out, err);
    weir_free(name);
    return rc;
}

void weir_checksum_files_discard(const struct weir_conn_ctx *ctx, uint64_t number)
{
    struct weir_fs_names names = {0};
    struct weir_error ignored;
    char *first = prefix_copy(ctx, 0), *end = prefix_copy(ctx, number + 1);
    bool is_listed = weir_ckpt_layout_list(place_of(ctx), &names, &ignored) == WEIR_OK;
    for (size_t i = 0; is_listed && i < names.len; i++) {
        if (strcmp(names.items[i].name, first) > 0 && strcmp(names.items[i].name, end) < 0) {
            weir_ckpt_layout_discard(place_of(ctx), names.items[i].name);
        }
    }
    weir_fs_names_fini(&names);
    weir_free(first);
    weir_free(end);
}
