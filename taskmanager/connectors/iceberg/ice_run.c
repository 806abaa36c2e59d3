#include "taskmanager/connectors/iceberg/ice_run.h"

#include "common/base/assert.h"
#include "common/base/config.h"
#include "common/base/crc32c.h"
#include "common/base/heap.h"
#include "common/base/vec.h"
#include "taskmanager/io/buffer_share.h"

#include <inttypes.h>
#include <unistd.h>

enum { NAME_TRIES_MAX = 100, BUFFER_BYTES_MIN = 1 << 20, BUFFER_BYTES_MAX = 32 << 20, BUFFERS_PER_LIMIT = 32 };

struct block {
    uint64_t offset;
    size_t key_end; /* of its first key, in the run's first_keys */
    uint32_t bytes, checksum;
};

struct ice_run {
    const struct ice_scratch *scratch;
    struct weir_fs_file *file;
    size_t block_bytes;
    uint64_t bytes, records, charged_bytes;
    struct block *blocks;
    size_t nblocks, blocks_cap;
    struct weir_buf first_keys;
    struct weir_buf open_block;
};

struct ice_scratch weir__ice_scratch_of(struct weir_client *client)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(client);
    uint64_t buffer_bytes = weir_buffer_share(ctx, BUFFERS_PER_LIMIT);
    buffer_bytes = buffer_bytes < BUFFER_BYTES_MIN ? BUFFER_BYTES_MIN : buffer_bytes;
    return (struct ice_scratch){.fs = ctx->fs,
                                .folder = ctx->config != NULL ? weir_config_string(ctx->config, WEIR_CFG_TM_TMP_DIR) : "/tmp",
                                .mem = ctx->mem,
                                .buffer_bytes_max = buffer_bytes < BUFFER_BYTES_MAX ? buffer_bytes : BUFFER_BYTES_MAX,
                                .client = client};
}

void weir__ice_charge(struct weir_mem *mem, uint64_t *charged_bytes, uint64_t bytes)
{
    if (bytes > *charged_bytes) {
        weir_mem_charge(mem, bytes - *charged_bytes);
    } else if (bytes < *charged_bytes) {
        weir_mem_uncharge(mem, *charged_bytes - bytes);
    }
    *charged_bytes = bytes;
}

/* --- writing --- */

static enum weir_rc open_nameless(struct ice_run *run, struct weir_error *err)
{
    const struct ice_scratch *scratch = run->scratch;
    enum weir_rc rc = WEIR_EXISTS;
    for (uint32_t i = 0; rc == WEIR_EXISTS && i < NAME_TRIES_MAX; i++) {
        char *path = weir_strfmt("%s/weir-run-%ld-%" PRIxPTR "-%u", scratch->folder, (long)getpid(), (uintptr_t)run, i);
        rc = weir_fs_open(scratch->fs, path, WEIR_FS_CREATE_NEW, &run->file, err);
        if (rc == WEIR_OK) {
            rc = weir_fs_unlink(scratch->fs, path, err);
        }
        weir_free(path);
    }
    return rc;
}

enum weir_rc weir__ice_run_create(const struct ice_scratch *scratch, size_t block_bytes, struct ice_run **out_run, struct weir_error *err)
{
    struct ice_run *run = weir_malloc(sizeof(*run));
    *run = (struct ice_run){.scratch = scratch, .block_bytes = block_bytes};
    if (weir_fs_mkdirs(scratch->fs, scratch->folder, err) != WEIR_OK || open_nameless(run, err) != WEIR_OK) {
        weir__ice_run_destroy(run);
        err->rc = err->rc == WEIR_RESOURCE ? WEIR_RESOURCE : WEIR_IO;
        return weir_error_prefix(err, "no working file can be made in taskmanager.tmp.dir");
    }
    *out_run = run;
    return WEIR_OK;
}

void weir__ice_run_destroy(struct ice_run *run)
{
    if (run != NULL) {
        weir__ice_charge(run->scratch->mem, &run->charged_bytes, 0);
        weir_fs_close(run->file);
        weir_buf_fini(&run->first_keys);
        weir_buf_fini(&run->open_block);
        weir_free(run->blocks);
        weir_free(run);
    }
}

static void charge_run(struct ice_run *run)
{
    weir__ice_charge(run->scratch->mem, &run->charged_bytes,
                     run->blocks_cap * sizeof(*run->blocks) + run->first_keys.cap + run->open_block.cap);
}

static enum weir_rc end_block(struct ice_run *run, struct weir_error *err)
{
    struct weir_slice bytes = weir_buf_slice(&run->open_block);
    weir_assert(bytes.len <= UINT32_MAX);
    if (weir_fs_append(run->file, bytes, err) != WEIR_OK) {
        return err->rc;
    }
    run->blocks = weir_vec_grow(run->blocks, &run->blocks_cap, sizeof(*run->blocks), run->nblocks + 1);
    run->blocks[run->nblocks++] = (struct block){.offset = run->bytes,
                                                 .key_end = run->first_keys.len,
                                                 .bytes = (uint32_t)bytes.len,
                                                 .checksum = weir_crc32c(0, bytes.data, bytes.len)};
    run->bytes += bytes.len;
    weir_buf_clear(&run->open_block);
    charge_run(run);
    return WEIR_OK;
}

enum weir_rc weir__ice_run_add(struct ice_run *run, struct ice_record record, struct weir_error *err)
{
    if (run->open_block.len == 0) {
        weir_buf_put_slice(&run->first_keys, record.key);
    }
    weir__ice_record_put(&run->open_block, record);
    run->records++;
    return run->open_block.len >= run->block_bytes ? end_block(run, err) : WEIR_OK;
}

enum weir_rc weir__ice_run_finish(struct ice_run *run, struct weir_error *err)
{
    enum weir_rc rc = run->open_block.len > 0 ? end_block(run, err) : WEIR_OK;
    weir_buf_fini(&run->open_block);
    charge_run(run);
    return rc;
}

uint64_t weir__ice_run_records(const struct ice_run *run)
{
    return run->records;
}

/* --- reading --- */

void weir__ice_run_reader_fini(struct ice_run_reader *reader)
{
    weir_buf_fini(&reader->priv.block);
    *reader = (struct ice_run_reader){0};
}

static enum weir_rc read_block(struct ice_run_reader *reader, size_t number, struct weir_error *err)
{
    const struct ice_run *run = reader->run;
    const struct block *block = &run->blocks[number];
    if (run->scratch->client != NULL && weir_client_is_canceled(run->scratch->client)) {
        return weir_error_set(err, WEIR_CANCELED, "the task is ending");
    }
    size_t bytes = 0;
    uint8_t *to = weir_buf_reserve(&reader->priv.block, block->bytes);
    if (weir_fs_pread(run->file, block->offset, to, block->bytes, &bytes, err) != WEIR_OK) {
        return err->rc;
    }
    if (bytes != block->bytes || weir_crc32c(0, to, bytes) != block->checksum) {
        return weir_error_set(err, WEIR_IO, "a working file in %s does not hold what was written to it; check that disk",
                              run->scratch->folder);
    }
    reader->priv.rest = weir_reader(weir_slice(to, bytes));
    reader->priv.next_block = number + 1;
    return WEIR_OK;
}

enum weir_rc weir__ice_run_step(struct ice_run_reader *reader, struct weir_error *err)
{
    bool needs_block = reader->priv.rest.rest.len == 0;
    reader->has_record = false;
    if (needs_block && reader->priv.next_block == reader->run->nblocks) {
        return WEIR_OK;
    }
    if (needs_block && read_block(reader, reader->priv.next_block, err) != WEIR_OK) {
        return err->rc;
    }
    reader->record = weir__ice_record_next(&reader->priv.rest);
    weir_assert(!reader->priv.rest.failed); /* the checksum was right */
    reader->has_record = true;
    return WEIR_OK;
}

static bool begins_before(const struct ice_run *run, size_t block, struct weir_slice key)
{
    size_t start = block == 0 ? 0 : run->blocks[block - 1].key_end;
    size_t bytes = run->blocks[block].key_end - start;
    return weir__ice_key_compare(weir_slice(bytes == 0 ? NULL : run->first_keys.data + start, bytes), key) < 0;
}

/* A search passes most records, so this keeps its place in registers. */
static void skip_less(struct weir_reader *block, struct weir_slice key)
{
    struct weir_slice rest = block->rest;
    struct ice_record record;
    for (size_t bytes; (bytes = weir__ice_record_peek(rest, &record)) > 0 && weir__ice_key_compare(record.key, key) < 0;) {
        rest = weir_slice(rest.data + bytes, rest.len - bytes);
    }
    block->rest = rest;
}

enum weir_rc weir__ice_run_seek(struct ice_run_reader *reader, struct weir_slice key, struct weir_error *err)
{
    const struct ice_run *run = reader->run;
    if (reader->has_record && weir__ice_key_compare(reader->record.key, key) >= 0) {
        return WEIR_OK;
    }
    size_t low = reader->priv.next_block, high = run->nblocks;
    if (low < high && begins_before(run, low, key)) {
        while (high - low > 1) { /* the last block that begins before the key */
            size_t middle = low + (high - low) / 2;
            *(begins_before(run, middle, key) ? &low : &high) = middle;
        }
        if (read_block(reader, low, err) != WEIR_OK) {
            return err->rc;
        }
    }
    do {
        skip_less(&reader->priv.rest, key);
        if (weir__ice_run_step(reader, err) != WEIR_OK) {
            return err->rc;
        }
    } while (reader->has_record && weir__ice_key_compare(reader->record.key, key) < 0);
    return WEIR_OK;
}

/* --- merging --- */

struct source {
    struct weir_heap_node node;
    struct ice_run_reader reader;
    size_t rank; /* of equal keys, the one with the lowest rank comes first */
};

struct ice_merger {
    struct weir_heap heap;
    struct source *sources;
    size_t count;
    enum ice_ties ties;
    bool has_begun;
    struct weir_buf last_key;
};

static bool source_before(const struct weir_heap_node *a, const struct weir_heap_node *b)
{
    const struct source *left = (const struct source *)a, *right = (const struct source *)b;
    int order = weir__ice_key_compare(left->reader.record.key, right->reader.record.key);
    return order != 0 ? order < 0 : left->rank < right->rank;
}

struct ice_merger *weir__ice_merger_create(struct ice_run *const *runs, size_t count, enum ice_ties ties)
{
    struct ice_merger *merger = weir_malloc(sizeof(*merger));
    *merger = (struct ice_merger){.sources = weir_calloc(count + 1, sizeof(*merger->sources)), .count = count, .ties = ties};
    weir_heap_init(&merger->heap, source_before);
    for (size_t i = 0; i < count; i++) {
        merger->sources[i] = (struct source){.reader.run = runs[i], .rank = ties == ICE_KEEP_LAST ? count - i : i};
    }
    return merger;
}

void weir__ice_merger_destroy(struct ice_merger *merger)
{
    if (merger == NULL) {
        return;
    }
    for (size_t i = 0; i < merger->count; i++) {
        weir__ice_run_reader_fini(&merger->sources[i].reader);
    }
    weir_heap_fini(&merger->heap);
    weir_buf_fini(&merger->last_key);
    weir_free(merger->sources);
    weir_free(merger);
}

static enum weir_rc step_source(struct ice_merger *merger, struct source *source, struct weir_error *err)
{
    if (weir__ice_run_step(&source->reader, err) != WEIR_OK) {
        return err->rc;
    }
    bool is_linked = weir_heap_linked(&source->node);
    if (source->reader.has_record && is_linked) {
        weir_heap_update(&merger->heap, &source->node);
    } else if (source->reader.has_record) {
        weir_heap_push(&merger->heap, &source->node);
    } else if (is_linked) {
        weir_heap_remove(&merger->heap, &source->node);
    }
    return WEIR_OK;
}

/* Moves behind the record that was given last, and behind those that it replaces. */
static enum weir_rc pass_last(struct ice_merger *merger, struct weir_error *err)
{
    struct source *first = (struct source *)weir_heap_peek(&merger->heap);
    while (first != NULL) {
        if (step_source(merger, first, err) != WEIR_OK) {
            return err->rc;
        }
        first = merger->ties == ICE_KEEP_LAST ? (struct source *)weir_heap_peek(&merger->heap) : NULL;
        first = first != NULL && weir_slice_eq(first->reader.record.key, weir_buf_slice(&merger->last_key)) ? first : NULL;
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_merger_next(struct ice_merger *merger, struct ice_record *out_record, struct weir_error *err)
{
    if (pass_last(merger, err) != WEIR_OK) {
        return err->rc;
    }
    for (size_t i = 0; !merger->has_begun && i < merger->count; i++) {
        if (step_source(merger, &merger->sources[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    merger->has_begun = true;
    const struct source *first = (const struct source *)weir_heap_peek(&merger->heap);
    if (first == NULL) {
        return WEIR_END;
    }
    *out_record = first->reader.record;
    if (merger->ties == ICE_KEEP_LAST) {
        weir_buf_clear(&merger->last_key);
        weir_buf_put_slice(&merger->last_key, out_record->key);
    }
    return WEIR_OK;
}

enum weir_rc weir__ice_runs_merge(struct ice_run *const *runs, size_t count, enum ice_ties ties, ice_keeps_fn *keeps, void *ctx,
                                  struct ice_run **out_run, struct weir_error *err)
{
    weir_assert(count > 0);
    struct ice_run *run = NULL;
    struct ice_merger *merger = weir__ice_merger_create(runs, count, ties);
    enum weir_rc rc = weir__ice_run_create(runs[0]->scratch, runs[0]->block_bytes, &run, err);
    while (rc == WEIR_OK && run != NULL) {
        struct ice_record record = {0};
        rc = weir__ice_merger_next(merger, &record, err);
        if (rc == WEIR_OK && (keeps == NULL || keeps(ctx, record))) {
            rc = weir__ice_run_add(run, record, err);
        }
    }
    weir__ice_merger_destroy(merger);
    if (rc != WEIR_END || weir__ice_run_finish(run, err) != WEIR_OK) {
        weir__ice_run_destroy(run);
        return err->rc;
    }
    *out_run = run;
    return WEIR_OK;
}
