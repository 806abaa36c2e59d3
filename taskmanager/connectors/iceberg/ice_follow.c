#include "taskmanager/connectors/iceberg/ice_follow.h"

#include "common/base/failpoint.h"

enum { PIECE_BYTES = 2 << 20 };

struct answer {
    struct ice_author *author;
    struct weir_cut_reader *reader;
    struct ice_receipt receipt;
    struct weir_buf keys, manifest;
};

static enum weir_rc read_bulletin(void *arg, struct weir_error *err)
{
    struct ice_follower *follower = arg;
    return weir__ice_bulletin_read(follower->author->ctx, &follower->bulletin, &follower->fenced_position, err);
}

enum weir_rc weir__ice_follower_recover(struct ice_follower *follower, uint64_t *out_cursor, struct weir_error *err)
{
    if (weir__ice_insist(follower->author, read_bulletin, follower, err) != WEIR_OK) {
        return err->rc;
    }
    follower->author->epoch = follower->bulletin.epoch;
    *out_cursor = follower->fenced_position;
    return WEIR_OK;
}

static enum weir_rc add_key(void *arg, struct weir_slice key, struct weir_error *err)
{
    struct answer *answer = arg;
    weir_buf_put_bytes(&answer->keys, key);
    return answer->keys.len >= PIECE_BYTES ? weir__ice_piece_post(answer->author->ctx, &answer->receipt, &answer->keys, err) : WEIR_OK;
}

static enum weir_rc describe_files(struct answer *answer, const struct ice_table *table, const struct ice_edit *edit,
                                   struct weir_error *err)
{
    struct ice_entries entries = {weir_arena_alloc(edit->arena, edit->nadded * sizeof(*entries.items)), edit->nadded};
    for (size_t i = 0; i < edit->nadded; i++) {
        entries.items[i] = (struct ice_entry){ICE_ADDED, ICE_INHERITED, ICE_INHERITED, ICE_INHERITED, edit->added[i]};
    }
    struct ice_manifest manifest = {.path = "a receipt", .spec_id = table->spec->id};
    answer->receipt.spec_id = table->spec->id;
    return weir__ice_manifest_encode(table, entries, edit->arena, &manifest, &answer->manifest, err);
}

static enum weir_rc write_rows(void *arg, struct weir_error *err)
{
    struct answer *answer = arg;
    struct ice_author *author = answer->author;
    struct ice_receipt *receipt = &answer->receipt;
    struct ice_table *table = NULL;
    receipt->pieces = 0;
    weir_buf_clear(&answer->keys);
    weir_buf_clear(&answer->manifest);
    if (weir_cut_open(answer->reader, receipt->checkpoint, &receipt->span.first, &receipt->span.end, err) != WEIR_OK) {
        return err->rc;
    }
    if (receipt->span.first == receipt->span.end) {
        return WEIR_OK;
    }
    if (weir__ice_author_load(author, &table, err) != WEIR_OK) {
        return err->rc;
    }
    weir__ice_author_tidy(author);
    struct ice_edit *edit = weir__ice_edit_create();
    enum weir_rc rc = weir__ice_rows_write(author, table, answer->reader, edit, add_key, answer, err);
    if (rc == WEIR_OK && answer->keys.len > 0) {
        rc = weir__ice_piece_post(author->ctx, receipt, &answer->keys, err);
    }
    if (rc == WEIR_OK && edit->nadded > 0) {
        rc = describe_files(answer, table, edit, err);
    }
    weir__ice_edit_destroy(edit, rc == WEIR_OK ? NULL : author);
    weir__ice_table_destroy(table);
    return rc;
}

/* A step of its own: a receipt whose posting has failed may be there, so its files must stay. */
static enum weir_rc post_receipt(void *arg, struct weir_error *err)
{
    struct answer *answer = arg;
    answer->receipt.manifest = weir_buf_slice(&answer->manifest);
    WEIR_FAILPOINT("iceberg.before_receipt");
    return weir__ice_receipt_post(answer->author->ctx, &answer->receipt, err);
}

static enum weir_rc answer_order(struct ice_follower *follower, struct weir_cut_reader *reader, struct weir_error *err)
{
    struct answer answer = {.author = follower->author,
                            .reader = reader,
                            .receipt = {.checkpoint = follower->bulletin.ordered, .span.subtask = follower->author->ctx->subtask}};
    enum weir_rc rc = weir__ice_insist(follower->author, write_rows, &answer, err);
    if (rc == WEIR_OK) {
        rc = weir__ice_insist(follower->author, post_receipt, &answer, err);
    }
    follower->answered = answer.receipt.checkpoint;
    weir_buf_fini(&answer.keys);
    weir_buf_fini(&answer.manifest);
    return rc;
}

static enum weir_rc await_news(void *arg, struct weir_error *err)
{
    struct ice_follower *follower = arg;
    if (read_bulletin(follower, err) != WEIR_OK) {
        return err->rc;
    }
    if (follower->bulletin.published > follower->published || follower->bulletin.ordered > follower->answered) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_AGAIN, "subtask 0 has not %s yet",
                          follower->answered > follower->published ? "committed" : "asked for rows");
}

enum weir_rc weir__ice_follower_publish(struct ice_follower *follower, const struct weir_log_mark *mark, struct weir_cut_reader *reader,
                                        uint64_t *out_checkpoint, struct weir_error *err)
{
    while (!follower->bulletin.is_spent && follower->bulletin.published <= follower->published) {
        enum weir_rc rc = follower->bulletin.ordered > follower->answered ? answer_order(follower, reader, err)
                                                                          : weir__ice_insist(follower->author, await_news, follower, err);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    follower->published = follower->bulletin.is_spent ? mark->checkpoint : follower->bulletin.published;
    *out_checkpoint = follower->published;
    return WEIR_OK;
}
