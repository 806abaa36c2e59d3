/*
 * ASSEMBLE (common/plan/spec_assemble.h). Each key has one value (assembly.h). The keys of a batch are
 * fetched in chunks, since a batch of narrow results may name more base rows than fit in memory.
 *
 * A key's payload has a bit for each source that may have a part. Until all have one, a source's first
 * part is appended without reading the others. The bits are not stored, so a restored key has all.
 */
#include "common/data/rowkey.h"
#include "taskmanager/operators/join/assembly.h"
#include "taskmanager/operators/op_keyed.h"
#include "taskmanager/state/state_bytes.h"

enum { CHUNK_KEYS = 64, SPARE_BYTES_MAX = 512, PART_HEAD_BYTES = 5 };

struct assemble {
    struct weir_op_keyed keyed;
    const struct weir_assemble_spec *spec;
    struct weir_state *state;
    size_t part_bytes[WEIR_ASSEMBLY_SOURCES_MAX]; /* roughly, of each source's latest part; 0 for an inner arm */
    /* The present batch. */
    struct weir_assembly_part *changes; /* of each row */
    struct weir_row_groups groups;
    uint32_t next_group;
    uint8_t *payloads[CHUNK_KEYS];
    /* The present key. */
    struct weir_assembly assembly;
    struct weir_assembled_row before, after;
    struct weir_buf encoded;
    /* The next output batch. */
    struct weir_slice *rows[WEIR_ASSEMBLY_SOURCES_MAX];
    uint8_t *kinds;
    uint32_t nrows;
    size_t bytes;
    struct weir_arena *copies;
};

static uint64_t *sources_of(uint8_t *payload)
{
    return (uint64_t *)(void *)payload;
}

static void encode_sources(void *ctx, const uint8_t *payload, struct weir_buf *out)
{
    (void)ctx;
    (void)payload;
    (void)out;
}

static enum weir_rc damaged(struct weir_error *err)
{
    return weir_error_set(err, WEIR_CORRUPT, "a row in the state is damaged; restore an earlier checkpoint or savepoint");
}

static enum weir_rc decode_sources(void *ctx, struct weir_slice bytes, uint8_t *payload, struct weir_error *err)
{
    (void)ctx;
    *sources_of(payload) = UINT64_MAX;
    return bytes.len == 0 ? WEIR_OK : damaged(err);
}

static enum weir_rc assemble_open(struct weir_op *op, const struct weir_opspec *opspec, struct weir_error *err)
{
    (void)err;
    struct assemble *self = (struct assemble *)op;
    self->spec = self->assembly.spec = opspec->u.own;
    self->copies = weir_arena_create(0);
    weir_op_keyed_init_two(&self->keyed, self->spec->keys, (struct weir_row_layout){0});
    struct weir_state_desc parts = {.name = "parts",
                                    .has_bytes = true,
                                    .payload_bytes = sizeof(uint64_t),
                                    .codec = {.encode = encode_sources, .decode = decode_sources}};
    self->state = weir_op_keyed_declare_by_key(&self->keyed, 0, parts);
    return WEIR_OK;
}

static void assemble_close(struct weir_op *op)
{
    struct assemble *self = (struct assemble *)op;
    weir_assembly_fini(&self->assembly);
    weir_buf_fini(&self->encoded);
    weir_arena_destroy(self->copies);
    weir_op_keyed_close(op);
}

/* --- output ----------------------------------------------------------------------------------- */

static void queue_row(struct assemble *self, enum weir_row_kind kind, const struct weir_assembled_row *row)
{
    for (uint32_t source = 0; source <= self->spec->narms; source++) {
        self->rows[source][self->nrows] = weir_arena_slice(self->copies, row->rows[source]);
        self->bytes += row->rows[source].len;
    }
    self->kinds[self->nrows++] = (uint8_t)kind;
}

static void queue_change(struct assemble *self)
{
    bool is_update = self->before.exists && self->after.exists, is_same = is_update;
    for (uint32_t source = 0; is_same && source <= self->spec->narms; source++) {
        is_same = weir_slice_eq(self->before.rows[source], self->after.rows[source]);
    }
    if (!is_same && self->before.exists && !(is_update && self->spec->upserts)) {
        queue_row(self, is_update ? WEIR_UPDATE_BEFORE : WEIR_DELETE, &self->before);
    }
    if (!is_same && self->after.exists) {
        queue_row(self, is_update ? WEIR_UPDATE_AFTER : WEIR_INSERT, &self->after);
    }
}

static enum weir_rc emit_rows(struct assemble *self, struct weir_error *err)
{
    struct weir_op *op = &self->keyed.op;
    struct weir_mem *mem = op->ctx->conn.mem;
    struct weir_column *cols = weir_arena_zalloc(self->copies, weir_schema_count(op->spec->output) * sizeof(*cols));
    for (uint32_t source = 0, ncols = 0; source <= self->spec->narms; source++) {
        const struct weir_schema *schema = source == 0 ? op->spec->input : self->spec->arms[source - 1].values;
        if (weir_rowbytes_decode(schema, self->rows[source], self->nrows, NULL, mem, cols + ncols, err) != WEIR_OK) {
            while (ncols > 0) {
                weir_column_unref(&cols[--ncols]);
            }
            return err->rc;
        }
        ncols += weir_schema_count(schema);
    }
    struct weir_buffer *kinds = weir_buffer_create(self->nrows, mem);
    memcpy(kinds->data, self->kinds, self->nrows);
    weir_op_emit(op, weir_batch_make_take(op->spec->output, cols, self->nrows, NULL, 0, kinds, mem));
    op->ctx->effort->spent += self->bytes;
    self->bytes = self->nrows = 0;
    weir_arena_reset(self->copies);
    return WEIR_OK;
}

/* --- state ------------------------------------------------------------------------------------ */

/* The first part of a key gets room for the others. */
static enum weir_rc append_part(struct assemble *self, uint8_t *payload, struct weir_assembly_part *part, struct weir_error *err)
{
    weir_buf_clear(&self->encoded);
    uint64_t sources = *sources_of(payload) |= weir_assembly_encode(&(struct weir_assembly){.parts = part, .count = 1}, &self->encoded);
    size_t spare = 0;
    for (uint32_t source = 0; source <= self->spec->narms; source++) {
        spare += (sources >> source & 1) != 0 ? 0 : self->part_bytes[source];
    }
    return weir_state_append_bytes(self->state, payload, weir_buf_slice(&self->encoded), spare <= SPARE_BYTES_MAX ? spare : 0, err);
}

static enum weir_rc update_key(struct assemble *self, uint32_t group, struct weir_error *err)
{
    uint8_t *payload = self->payloads[group % CHUNK_KEYS];
    struct weir_assembly_part *first = &self->changes[self->groups.members[self->groups.starts[group]]];
    if (first->source == 0 || !self->spec->arms[first->source - 1].is_inner) {
        self->part_bytes[first->source] = PART_HEAD_BYTES + first->references.len + first->row.len;
    }
    uint64_t missing = ~*sources_of(payload) & ((UINT64_C(2) << self->spec->narms) - 1), own = UINT64_C(1) << first->source;
    if ((missing & own) != 0 && missing != own && self->groups.starts[group] + 1 == self->groups.starts[group + 1]) {
        return append_part(self, payload, first, err);
    }
    if (!weir_assembly_decode(&self->assembly, weir_state_bytes(self->state, payload))) {
        return damaged(err);
    }
    weir_assembly_emitted(&self->assembly, &self->before);
    for (uint32_t i = self->groups.starts[group]; i < self->groups.starts[group + 1]; i++) {
        weir_assembly_add(&self->assembly, &self->changes[self->groups.members[i]]);
    }
    weir_assembly_choose(&self->assembly);
    weir_assembly_emitted(&self->assembly, &self->after);
    queue_change(self);
    weir_buf_clear(&self->encoded);
    *sources_of(payload) = weir_assembly_encode(&self->assembly, &self->encoded);
    if (self->encoded.len == 0) {
        weir_state_erase(self->state, 0, payload);
        return WEIR_OK;
    }
    return weir_state_set_bytes(self->state, payload, weir_buf_slice(&self->encoded), err);
}

static enum weir_rc fetch_chunk(struct assemble *self, struct weir_error *err)
{
    struct weir_state_rows keys = weir_op_keyed_one(&self->groups.keys, self->next_group);
    uint32_t left = self->groups.keys.count - self->next_group;
    keys.count = left < CHUNK_KEYS ? left : CHUNK_KEYS;
    enum weir_rc rc = weir_state_get(self->state, &keys, self->payloads, NULL, err);
    if (rc == WEIR_OK) {
        weir_state_prefetch_bytes(self->state, self->payloads, keys.count);
    }
    return rc;
}

/* Handles at most one chunk, and emits at most one batch. */
static enum weir_rc update_keys(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct assemble *self = (struct assemble *)keyed;
    if (self->next_group == self->groups.keys.count) {
        keyed->step = NULL;
        return self->nrows > 0 ? emit_rows(self, err) : WEIR_OK;
    }
    if (self->next_group % CHUNK_KEYS == 0) {
        if (weir_op_keyed_rests(keyed)) {
            return WEIR_OK;
        }
        if (fetch_chunk(self, err) != WEIR_OK) {
            return err->rc;
        }
    }
    do {
        if (update_key(self, self->next_group++, err) != WEIR_OK) {
            return err->rc;
        }
        if (self->nrows + 2 > WEIR_BATCH_ROWS_MAX || self->bytes >= WEIR_BATCH_BYTES_MAX / 2) {
            return emit_rows(self, err);
        }
    } while (self->next_group % CHUNK_KEYS != 0 && self->next_group < self->groups.keys.count && weir_op_keyed_turn(keyed));
    return WEIR_OK;
}

/* --- input ------------------------------------------------------------------------------------ */

static void read_base_rows(struct assemble *self)
{
    const struct weir_op_keyed *keyed = &self->keyed;
    const struct weir_slice *rows = weir_op_keyed_encode(keyed), *keys[WEIR_ASSEMBLE_ARMS_MAX];
    for (uint32_t arm = 0; arm < self->spec->narms; arm++) {
        struct weir_spec_keys references = self->spec->arms[arm].references[0];
        keys[arm] = weir_rowkeys_encode(keyed->batch, references.columns, references.count, keyed->arena);
    }
    for (uint32_t i = 0; i < keyed->rows.count; i++) {
        self->changes[i] = (struct weir_assembly_part){.weight = weir_op_keyed_weight(keyed, i),
                                                       .references = weir_assembly_references(keys, self->spec->narms, i, keyed->arena),
                                                       .row = rows[i]};
    }
}

/* Reads the rows picked[0..count), which are those of one arm. Its values begin at first_column. */
static void read_arm(struct assemble *self, uint32_t number, uint32_t first_column, const uint16_t *picked, uint32_t count)
{
    const struct weir_op_keyed *keyed = &self->keyed;
    const struct weir_assemble_arm *arm = &self->spec->arms[number];
    struct weir_mem *mem = keyed->op.ctx->conn.mem;
    struct weir_buffer *sel = weir_buffer_create(count * sizeof(uint16_t), mem);
    for (uint32_t i = 0; i < count; i++) {
        ((uint16_t *)(void *)sel->data)[i] = (uint16_t)weir_op_keyed_physical(keyed, picked[i]);
    }
    struct weir_batch *results = weir_batch_select_take(keyed->batch, sel, count);
    struct weir_column *cols = weir_arena_alloc(keyed->arena, weir_schema_count(arm->values) * sizeof(*cols));
    for (uint32_t i = 0; i < weir_schema_count(arm->values); i++) {
        cols[i] = weir_column_ref(&results->cols[first_column + i]);
    }
    struct weir_batch *values = weir_batch_make_take(arm->values, cols, results->nrows, NULL, 0, NULL, mem);
    const struct weir_slice *rows = weir_rowbytes_encode(values, weir_batch_sel(results), count, keyed->arena);
    const struct weir_slice *keys = weir_rowkeys_encode(results, arm->references[1].columns, arm->references[1].count, keyed->arena);
    for (uint32_t i = 0; i < count; i++) {
        self->changes[picked[i]] = (struct weir_assembly_part){.source = 1 + number,
                                                               .weight = weir_op_keyed_weight(keyed, picked[i]),
                                                               .references = weir_assembly_references(&keys, 1, i, keyed->arena),
                                                               .row = rows[i]};
    }
    weir_batch_unref(values);
    weir_batch_unref(results);
}

static enum weir_rc read_results(struct assemble *self, struct weir_error *err)
{
    const struct weir_op_keyed *keyed = &self->keyed;
    const int64_t *numbers = WEIR_COLUMN_VALUES(&keyed->batch->cols[keyed->batch->ncols - 1], const int64_t);
    uint16_t *picked = weir_op_keyed_array(keyed, sizeof(*picked));
    uint32_t unread = keyed->rows.count;
    for (uint32_t arm = 0, first_column = 0; unread > 0 && arm < self->spec->narms; arm++) {
        uint32_t count = 0;
        for (uint32_t i = 0; i < keyed->rows.count; i++) {
            picked[count] = (uint16_t)i;
            count += numbers[weir_op_keyed_physical(keyed, i)] == arm;
        }
        if (count > 0) {
            read_arm(self, arm, first_column, picked, count);
        }
        unread -= count;
        first_column += weir_schema_count(self->spec->arms[arm].values);
    }
    return unread == 0 ? WEIR_OK : weir_error_set(err, WEIR_CORRUPT, "a row comes from a join that the job's plan does not have");
}

static enum weir_rc read_batch(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct assemble *self = (struct assemble *)keyed;
    self->changes = weir_op_keyed_array(keyed, sizeof(*self->changes));
    self->groups = weir_op_keyed_group(keyed);
    self->next_group = 0;
    self->kinds = weir_op_keyed_array(keyed, 2 * sizeof(*self->kinds));
    for (uint32_t source = 0; source <= self->spec->narms; source++) {
        self->rows[source] = weir_op_keyed_array(keyed, 2 * sizeof(struct weir_slice));
    }
    keyed->step = update_keys;
    if (keyed->input == 1) {
        return read_results(self, err);
    }
    read_base_rows(self);
    return WEIR_OK;
}

static enum weir_rc assemble_process(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    struct weir_op_keyed *keyed = (struct weir_op_keyed *)op;
    weir_op_keyed_begin(keyed, input, batch);
    return weir_op_keyed_run(keyed, read_batch, err);
}

const struct weir_op_vtable weir_assemble_op = {
    .name = "assemble",
    .op_bytes = sizeof(struct assemble),
    .open = assemble_open,
    .close = assemble_close,
    .process = assemble_process,
    .resume = weir_op_keyed_resume,
};
