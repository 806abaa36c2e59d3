#include "jobmanager/checkpoint/flink_offsets.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/store/flink_savepoint.h"

#include <inttypes.h>

/* These numbers are Flink's. */
enum { VERSION_MIN = 3, VERSION_WITH_NAMES = 5, VERSION_MAX = 6, LISTS_VERSION_WITH_COMPRESSION = 6 };
enum { HANDLE_NULL = 0, HANDLE_BYTES = 1, HANDLE_FILE = 2, HANDLE_LISTS = 4, HANDLE_RELATIVE_FILE = 6 };

enum { FILE_BYTES_MAX = 64 << 20 };

#define SPLITS "SourceReaderState"
#define WRITERS "writer_raw_states"
#define COMMITTABLES "streaming_committer_raw_states"
#define IF_STOPPED "if it is a sink's state and `flink stop` has succeeded, that sink has committed its output"

struct decoding {
    struct weir_flink_offsets *out;
    struct weir_flink_savepoint savepoint;
    struct weir_reader in;        /* of `_metadata` */
    struct weir_buf file;         /* the state file that was read last */
    struct weir_buf prefixes;     /* of the Kafka sinks' transactional ids, each after its length */
    struct weir_buf committables; /* the states of all committers */
    uint64_t version;
    bool is_of_stop;
    const char *operator_id;
    bool is_listed; /* the operator is among the other states */
};

void weir_flink_offsets_destroy(struct weir_flink_offsets *offsets)
{
    if (offsets != NULL) {
        weir_arena_destroy(offsets->arena);
        weir_free(offsets->items);
        weir_free(offsets->others);
        weir_free(offsets);
    }
}

/* Java's numbers are big endian. */
static uint64_t read_number(struct weir_reader *in, size_t bytes)
{
    uint64_t number = 0;
    for (size_t i = 0; i < bytes; i++) {
        number = number << 8 | weir_read_u8(in);
    }
    return number;
}

static struct weir_slice read_text(struct weir_reader *in)
{
    return weir_read_raw(in, read_number(in, 2));
}

static enum weir_rc damaged(struct weir_error *err)
{
    return weir_error_set(err, WEIR_CORRUPT, "it is damaged; copy the whole folder again, or take another savepoint");
}

static enum weir_rc read_file(struct decoding *decoding, const char *name, struct weir_buf *out, struct weir_error *err)
{
    weir_buf_clear(out);
    size_t before = 0;
    do {
        before = out->len;
        if (weir_flink_savepoint_read(&decoding->savepoint, name, before, WEIR_FLINK_PIECE_BYTES_MAX, out, err) != WEIR_OK) {
            return err->rc;
        }
        if (decoding->savepoint.file_bytes > FILE_BYTES_MAX) {
            return weir_error_set(err, WEIR_LIMIT, "its file %s has over %d MiB, which is more than offsets", name, FILE_BYTES_MAX >> 20);
        }
    } while (out->len > before && out->len < decoding->savepoint.file_bytes);
    return WEIR_OK;
}

/* The bytes are valid until the next call. They are empty if there is no stream. */
static enum weir_rc read_stream(struct decoding *decoding, struct weir_slice *out_bytes, struct weir_error *err)
{
    struct weir_reader *in = &decoding->in;
    uint8_t kind = weir_read_u8(in);
    *out_bytes = weir_slice_str("");
    if (kind == HANDLE_BYTES) {
        (void)read_text(in);
        *out_bytes = weir_read_raw(in, read_number(in, 4));
    }
    if (kind == HANDLE_NULL || kind == HANDLE_BYTES) {
        return WEIR_OK;
    }
    uint64_t bytes = kind == HANDLE_FILE ? read_number(in, 8) : 0;
    struct weir_slice path = read_text(in);
    bytes = kind == HANDLE_FILE ? bytes : read_number(in, 8);
    if (in->failed || path.len == 0 || (kind != HANDLE_FILE && kind != HANDLE_RELATIVE_FILE)) {
        return damaged(err);
    }
    const char *whole = weir_arena_strndup(decoding->out->arena, path.data, path.len);
    const char *slash = strrchr(whole, '/');
    if (read_file(decoding, slash != NULL ? slash + 1 : whole, &decoding->file, err) != WEIR_OK) {
        return err->rc;
    }
    *out_bytes = weir_buf_slice(&decoding->file);
    return out_bytes->len == bytes ? WEIR_OK : damaged(err);
}

static void add_other(struct decoding *decoding, const char *why)
{
    struct weir_flink_offsets *out = decoding->out;
    if (!decoding->is_listed) {
        out->others = weir_vec_grow(out->others, &out->others_cap, sizeof(*out->others), out->nothers + 1);
        out->others[out->nothers++] = (struct weir_flink_other_state){.operator_id = decoding->operator_id, .why = why};
        decoding->is_listed = true;
    }
}

/* An element has its length, its version and its length again. The reader has failed if these do not fit. */
static struct weir_reader read_element(struct weir_slice stream, uint64_t offset, uint64_t version)
{
    struct weir_reader whole = weir_reader(stream);
    (void)weir_read_raw(&whole, offset);
    struct weir_reader in = weir_reader(weir_read_raw(&whole, read_number(&whole, 4)));
    bool has_version = read_number(&in, 4) == version;
    uint64_t length = read_number(&in, 4);
    in.failed = in.failed || !has_version || length != in.rest.len;
    return in;
}

/* Every Source saves its splits under the same name, so only their exact form shows that they are Kafka's. */
static void add_split(struct decoding *decoding, struct weir_slice stream, uint64_t offset)
{
    static const char topic_characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-";
    struct weir_flink_offsets *out = decoding->out;
    struct weir_reader in = read_element(stream, offset, 0);
    struct weir_slice name = read_text(&in);
    struct weir_flink_offset split = {.topic = name.len > 0 ? weir_arena_strndup(out->arena, name.data, name.len) : ""};
    split.partition = (int32_t)read_number(&in, 4);
    split.next = (int64_t)read_number(&in, 8);
    bool is_unbounded = (int64_t)read_number(&in, 8) == INT64_MIN;
    if (in.failed || in.rest.len > 0 || name.len == 0 || strspn(split.topic, topic_characters) != name.len || split.partition < 0) {
        add_other(decoding, "it is the position of a source other than Kafka");
    } else if (!is_unbounded) {
        add_other(decoding, "it is the position of a bounded Kafka source");
    } else {
        out->items = weir_vec_grow(out->items, &out->cap, sizeof(*out->items), out->count + 1);
        out->items[out->count++] = split;
    }
}

static bool is_compressed(struct weir_slice stream)
{
    struct weir_reader in = weir_reader(stream);
    return read_number(&in, 4) >= LISTS_VERSION_WITH_COMPRESSION && weir_read_u8(&in) != 0;
}

static void add_unknown(struct decoding *decoding, struct weir_slice name)
{
    add_other(decoding, weir_arena_fmt(decoding->out->arena, "\"%.*s\" has no offsets; " IF_STOPPED, WEIR_SLICE_ARG(name)));
}

/* Even without transactions, a Kafka sink of Flink 1 saves the prefix of their ids. */
static void add_writer(struct decoding *decoding, struct weir_slice stream, uint64_t offset)
{
    struct weir_reader in = read_element(stream, offset, 1);
    struct weir_slice prefix = read_text(&in);
    if (in.failed || in.rest.len > 0) {
        add_unknown(decoding, weir_slice_str(WRITERS));
    } else {
        weir_buf_put_u32(&decoding->prefixes, (uint32_t)prefix.len + 1);
        weir_buf_put_slice(&decoding->prefixes, prefix);
        weir_buf_put_u8(&decoding->prefixes, '-');
    }
}

/* A committer has state even with nothing to commit. */
static void add_committer(struct decoding *decoding, struct weir_slice stream)
{
    if (!decoding->is_of_stop) {
        add_other(decoding, "a sink may not have committed its output yet; take the savepoint with `flink stop`");
    } else if (decoding->committables.len < FILE_BYTES_MAX) {
        weir_buf_put_slice(&decoding->committables, stream);
    }
}

static void find_transactions(struct decoding *decoding)
{
    const struct weir_buf *committables = &decoding->committables;
    decoding->operator_id = "a Kafka sink";
    decoding->is_listed = false;
    for (struct weir_reader in = weir_reader(weir_buf_slice(&decoding->prefixes)); in.rest.len > 0 && committables->len > 0;) {
        struct weir_slice prefix = weir_read_bytes(&in);
        if (memmem(committables->data, committables->len, prefix.data, prefix.len) != NULL) {
            add_other(decoding, "it has transactions; " IF_STOPPED);
        }
    }
}

/* Reads the list states of one subtask. Their offsets come before their stream. */
static enum weir_rc read_lists(struct decoding *decoding, struct weir_error *err)
{
    struct weir_reader *in = &decoding->in;
    if (weir_read_u8(in) != HANDLE_LISTS) {
        return damaged(err);
    }
    struct weir_reader splits = {0};
    struct weir_reader writers = {0};
    bool commits = false;
    for (uint64_t left = read_number(in, 4); left > 0 && !in->failed; left--) {
        struct weir_slice name = read_text(in);
        (void)weir_read_u8(in); /* how it is redistributed */
        struct weir_slice offsets = weir_read_raw(in, 8 * read_number(in, 4));
        if (weir_slice_eq_str(name, SPLITS)) {
            splits = weir_reader(offsets);
        } else if (weir_slice_eq_str(name, WRITERS)) {
            writers = weir_reader(offsets);
        } else if (weir_slice_eq_str(name, COMMITTABLES)) {
            commits = offsets.len > 0;
        } else if (offsets.len > 0) {
            add_unknown(decoding, name);
        }
    }
    struct weir_slice stream;
    if (read_stream(decoding, &stream, err) != WEIR_OK) {
        return err->rc;
    }
    if (splits.rest.len > 0 && is_compressed(stream)) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "it is compressed; turn off execution.checkpointing.snapshot-compression in Flink");
    }
    while (splits.rest.len > 0) {
        add_split(decoding, stream, read_number(&splits, 8));
    }
    while (writers.rest.len > 0) {
        add_writer(decoding, stream, read_number(&writers, 8));
    }
    if (commits) {
        add_committer(decoding, stream);
    }
    return WEIR_OK;
}

static enum weir_rc read_subtask(struct decoding *decoding, struct weir_error *err)
{
    struct weir_reader *in = &decoding->in;
    if ((int32_t)read_number(in, 4) < 0) {
        add_other(decoding, "one of its subtasks had finished, and would run again");
        return WEIR_OK;
    }
    if (read_number(in, 4) != 0 && read_lists(decoding, err) != WEIR_OK) {
        return err->rc;
    }
    if (read_number(in, 4) != 0 || weir_read_u8(in) != HANDLE_NULL || weir_read_u8(in) != HANDLE_NULL) {
        return weir_error_set(err, WEIR_UNSUPPORTED,
                              "its operator %s has keyed or raw state, and a SQL job can continue only from Kafka offsets; let the job "
                              "recompute its state from its input, without a savepoint",
                              decoding->operator_id);
    }
    if (read_number(in, 8) != 0) { /* two counts of channels */
        return weir_error_set(err, WEIR_UNSUPPORTED, "it has the in-flight records of an unaligned checkpoint; take a savepoint");
    }
    return WEIR_OK;
}

static enum weir_rc read_operator(struct decoding *decoding, struct weir_error *err)
{
    struct weir_reader *in = &decoding->in;
    if (decoding->version >= VERSION_WITH_NAMES) {
        (void)read_text(in);
        (void)read_text(in); /* its uid */
    }
    uint64_t lower = read_number(in, 8);
    decoding->operator_id = weir_arena_fmt(decoding->out->arena, "%016" PRIx64 "%016" PRIx64, lower, read_number(in, 8));
    decoding->is_listed = false;
    (void)read_number(in, 8); /* the parallelism and its maximum */
    struct weir_slice coordinator;
    if (read_stream(decoding, &coordinator, err) != WEIR_OK) {
        return err->rc;
    }
    size_t before = decoding->out->count;
    int32_t subtasks = (int32_t)read_number(in, 4);
    for (int32_t i = 0; i < subtasks && !in->failed; i++) {
        if (read_subtask(decoding, err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (subtasks < 0) {
        add_other(decoding, "it had finished, and would run again");
    } else if (coordinator.len > 0 && decoding->out->count == before) {
        add_other(decoding, "it is the state of a coordinator, such as that of a source other than Kafka");
    }
    return WEIR_OK;
}

/* The kind of snapshot is a serialized Java object at the end of the file, from version 4 on. */
static enum weir_rc read_metadata(struct decoding *decoding, struct weir_slice bytes, struct weir_error *err)
{
    static const char stop[] = "Suspend Savepoint";
    decoding->is_of_stop = memmem(bytes.data, bytes.len, stop, strlen(stop)) != NULL;
    decoding->in = weir_reader(bytes);
    struct weir_reader *in = &decoding->in;
    (void)read_number(in, 4);
    decoding->version = read_number(in, 4);
    (void)read_number(in, 8); /* the checkpoint's id */
    if (decoding->version < VERSION_MIN || decoding->version > VERSION_MAX) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "it is damaged, or not from Flink 1.13 to 2.2");
    }
    if (read_number(in, 4) != 0) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "it has the state of checkpoint hooks, which Weir does not support");
    }
    for (uint64_t left = read_number(in, 4); left > 0 && !in->failed; left--) {
        if (read_operator(decoding, err) != WEIR_OK) {
            return in->failed ? damaged(err) : err->rc;
        }
    }
    find_transactions(decoding);
    return in->failed ? damaged(err) : WEIR_OK;
}

struct weir_flink_offsets *weir_flink_offsets_create(struct weir_fs *fs, const char *dir)
{
    struct weir_error err;
    if (weir_flink_savepoint_recognize(fs, dir, &err) != WEIR_OK) {
        return NULL;
    }
    struct weir_flink_offsets *out = weir_calloc(1, sizeof(*out));
    out->arena = weir_arena_create(0);
    out->dir = weir_arena_strdup(out->arena, dir);
    struct decoding decoding = {.out = out, .savepoint = {.fs = fs, .dir = dir}};
    struct weir_buf metadata = {0};
    if (read_file(&decoding, WEIR_FLINK_METADATA_FILE, &metadata, &err) != WEIR_OK ||
        read_metadata(&decoding, weir_buf_slice(&metadata), &err) != WEIR_OK) {
        (void)weir_error_set(&out->refusal, WEIR_INVALID, "the job cannot continue from Flink's savepoint %s: %s", dir, err.text);
    }
    weir_buf_fini(&metadata);
    weir_buf_fini(&decoding.file);
    weir_buf_fini(&decoding.prefixes);
    weir_buf_fini(&decoding.committables);
    weir_flink_savepoint_fini(&decoding.savepoint);
    return out;
}
