/*
 * PROCESS and CO_PROCESS (common/plan/spec_process.h). This file has the hooks, and hands over the rows
 * that need not wait. process_firing.h has all that waits for time.
 */
#include "taskmanager/operators/user/process.h"

#include "common/base/cause.h"
#include "common/data/batch_slice.h"
#include "taskmanager/operators/user/process_firing.h"

enum { HEAD_VERSION = 2 }; /* version 1 lacks the names of the maps */

struct process {
    struct weir_op_keyed keyed;
    const struct weir_process_spec *spec;
    struct weir_process_keys keys;
    struct weir_process_maps maps;
    struct weir_process_call call;
    struct weir_process_firing firing;
    struct process *saved; /* while parts are restored that need a migration, else NULL */
    /* The batch in process. */
    struct weir_row_groups groups;
    struct weir_process_key *batch_keys; /* one for each group */
    const int64_t *times_us;             /* or NULL */
    const struct weir_column *cols;
    uint32_t rows_done;
    uint32_t call_end; /* after the rows of the call that is under way */
    uint32_t rows_end; /* the rows from here on were given up */
};

/* --- open and close --------------------------------------------------------------------------- */

static void encode_head(void *ctx, struct weir_buf *out)
{
    struct process *self = ctx;
    weir_buf_put_u8(out, HEAD_VERSION);
    weir_process_keys_encode(&self->keys, out);
    weir_process_maps_encode_names(&self->maps, out);
    weir_process_maps_encode(&self->maps, self->firing.watermark->ms, out);
}

static enum weir_rc decode_maps(struct weir_process_maps *maps, uint8_t version, struct weir_reader *reader, struct weir_error *err)
{
    if (version > 1 && weir_process_maps_decode_names(maps, reader, err) != WEIR_OK) {
        return err->rc;
    }
    return weir_process_maps_decode(maps, reader, err);
}

static enum weir_rc decode_head(void *ctx, struct weir_reader *reader, struct weir_error *err)
{
    struct process *self = ctx;
    uint8_t version = weir_read_u8(reader);
    if (version < 1 || version > HEAD_VERSION) {
        return weir_error_set(err, WEIR_CORRUPT, "the state has version %u; expected %d", version, HEAD_VERSION);
    }
    struct process *writer = self->saved != NULL ? self->saved : self;
    if (weir_process_keys_decode(&self->keys, &writer->keys.fields, reader, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_reader copy = *reader;
    if (writer != self && decode_maps(&writer->maps, version, &copy, err) != WEIR_OK) {
        return err->rc;
    }
    return decode_maps(&self->maps, version, reader, err);
}

static enum weir_rc process_open(struct weir_op *op, const struct weir_opspec *opspec, struct weir_error *err)
{
    struct process *self = (struct process *)op;
    self->spec = opspec->u.own;
    const struct weir_spec_keys keys[] = {self->spec->tables[0].keys, self->spec->tables[1].keys};
    weir_op_keyed_init_two(&self->keyed, keys, (struct weir_row_layout){.output = opspec->output});
    if (weir_process_keys_init(&self->keys, &self->keyed, err) != WEIR_OK ||
        weir_process_call_init(&self->call, &self->keyed, &self->keys, &self->maps, err) != WEIR_OK) {
        return weir_error_prefix(err, "%s", opspec->uid);
    }
    weir_process_maps_init(&self->maps, &self->keyed);
    weir_process_firing_init(&self->firing, &self->call);
    weir_states_restore_all_subtasks(op->ctx->states);
    weir_states_set_head(op->ctx->states, &(struct weir_states_head){.encode = encode_head, .decode = decode_head, .ctx = self});
    op->ctx->wants_ticks = self->spec->is_keyed;
    op->ctx->watermark_lag_ms = weir_process_is_ordered(self->spec); /* the rows at the watermark still wait */
    return WEIR_OK;
}

static void process_close(struct weir_op *op)
{
    struct process *self = (struct process *)op;
    weir_process_call_fini(&self->call);
    weir_process_firing_fini(&self->firing);
    weir_process_maps_fini(&self->maps);
    weir_process_keys_fini(&self->keys);
    weir_op_keyed_close(op);
}

void weir_process_op_expect_migration(struct weir_op *op, struct weir_op *saved)
{
    ((struct process *)op)->saved = (struct process *)saved;
}

struct weir_process_migration *weir_process_op_begin_migration(struct weir_op *op)
{
    struct process *self = (struct process *)op, *saved = self->saved;
    self->saved = NULL;
    return saved == NULL ? NULL : weir_process_migration_create(&saved->call, &self->call, self->firing.watermark->ms);
}

struct weir_process_maps *weir_process_op_maps(struct weir_op *op)
{
    return &((struct process *)op)->maps;
}

/* --- rows ------------------------------------------------------------------------------------- */

/* Gives the work its keys, and each of its rows the number of its key. */
static void number_keys(struct process *self, struct weir_process_work *work)
{
    struct weir_arena *arena = self->call.arena;
    bool is_broadcast = weir_process_is_broadcast(self->spec, work->table);
    uint32_t *key_of_row = weir_arena_alloc(arena, work->nrows * sizeof(*key_of_row));
    struct weir_process_key **keys = weir_arena_alloc(arena, work->nrows * sizeof(*keys));
    uint16_t *numbers = weir_arena_zalloc(arena, self->groups.keys.count * sizeof(*numbers)); /* from 1 */
    for (uint32_t i = 0; i < work->nrows; i++) {
        uint16_t group = self->groups.of_row[self->rows_done + i];
        if (!is_broadcast && numbers[group] == 0) {
            keys[work->nkeys++] = &self->batch_keys[group];
            numbers[group] = (uint16_t)work->nkeys;
        }
        key_of_row[i] = is_broadcast ? WEIR_USER_NONE : numbers[group] - 1U;
    }
    work->keys = keys;
    work->key_of_row = key_of_row;
}

static void begin_call(struct process *self)
{
    const struct weir_op_keyed *keyed = &self->keyed;
    int64_t watermark_ms = self->firing.watermark->ms;
    struct weir_process_work work = {
        .watermark_ms = watermark_ms - (weir_process_is_ordered(self->spec) && watermark_ms != WEIR_WATERMARK_MIN),
        .table = keyed->input,
        .cols = self->cols,
        .nrows = weir_process_call_prepare(&self->call, WEIR_USER_PROCESS, self->rows_end - self->rows_done),
        .times_us = self->times_us == NULL ? NULL : self->times_us + self->rows_done,
    };
    uint16_t *sel = weir_arena_alloc(self->call.arena, work.nrows * sizeof(*sel));
    uint8_t *kinds = keyed->batch->row_kinds == NULL ? NULL : weir_arena_alloc(self->call.arena, work.nrows);
    for (uint32_t i = 0; i < work.nrows; i++) {
        sel[i] = (uint16_t)weir_op_keyed_physical(keyed, self->rows_done + i);
    }
    for (uint32_t i = 0; kinds != NULL && i < work.nrows; i++) {
        kinds[i] = (uint8_t)weir_op_keyed_kind(keyed, self->rows_done + i);
    }
    work.sel = sel;
    work.kinds = kinds;
    self->call_end = self->rows_done + work.nrows;
    number_keys(self, &work);
    weir_process_call_begin(&self->call, &work);
}

static enum weir_rc hand_rows_over(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct process *self = (struct process *)keyed;
    if (weir_op_keyed_rests(keyed)) {
        return WEIR_OK;
    }
    if (self->call.phase == WEIR_PROCESS_IDLE) {
        begin_call(self);
    }
    if (weir_process_call_step(&self->call, err) != WEIR_OK) {
        return err->rc;
    }
    self->rows_done += self->call.phase == WEIR_PROCESS_IDLE ? self->call.done : 0;
    return self->rows_done == self->rows_end ? weir_op_keyed_then(keyed, NULL) : WEIR_OK;
}

static enum weir_rc note_times(struct process *self, struct weir_error *err)
{
    const struct weir_op_keyed *keyed = &self->keyed;
    const struct weir_process_table *table = &self->spec->tables[keyed->input];
    self->times_us = NULL;
    if (!table->has_time) {
        return WEIR_OK;
    }
    const struct weir_column *col = &keyed->batch->cols[table->time_column];
    int64_t *times_us = weir_op_keyed_array(keyed, sizeof(*times_us));
    for (uint32_t i = 0; i < keyed->rows.count; i++) {
        uint32_t row = weir_op_keyed_physical(keyed, i);
        if (weir_column_is_null(col, row)) {
            return weir_error_of_function(err, WEIR_DATA, self->spec->call->def.name,
                                          "a row for the function %s has NULL in its time column `%s`; filter such rows out",
                                          self->spec->call->def.name, weir_schema_field(keyed->batch->schema, table->time_column)->name);
        }
        times_us[i] = WEIR_COLUMN_VALUES(col, const int64_t)[row];
        int64_t time_ms = times_us[i] / 1000 - (times_us[i] % 1000 < 0);
        self->firing.latest_ms = time_ms > self->firing.latest_ms ? time_ms : self->firing.latest_ms;
    }
    self->times_us = times_us;
    return WEIR_OK;
}

static enum weir_rc begin_batch(struct weir_op_keyed *keyed, struct weir_error *err)
{
    struct process *self = (struct process *)keyed;
    if (note_times(self, err) != WEIR_OK) {
        return err->rc;
    }
    if (self->spec->tables[keyed->input].order.count > 0) {
        keyed->step = NULL;
        return weir_process_firing_hold(&self->firing, err);
    }
    self->rows_done = 0;
    self->rows_end = keyed->rows.count;
    self->cols = weir_process_call_columns(&self->call);
    self->groups = weir_op_keyed_group(keyed);
    self->batch_keys = weir_arena_alloc(keyed->arena, self->groups.keys.count * sizeof(*self->batch_keys));
    for (uint32_t i = 0; i < self->groups.keys.count; i++) {
        self->batch_keys[i] = (struct weir_process_key){.hash = self->groups.keys.hashes[i], .bytes = self->groups.keys.keys[i]};
    }
    return weir_op_keyed_then(keyed, hand_rows_over);
}

static enum weir_rc process_batch(struct weir_op *op, uint32_t input, struct weir_batch *batch, struct weir_error *err)
{
    struct process *self = (struct process *)op;
    struct weir_op_keyed *keyed = &self->keyed;
    const struct weir_process_table *table = &self->spec->tables[input];
    weir_op_keyed_begin(keyed, input, batch);
    if (table->order.count > 0 && !weir_process_is_broadcast(self->spec, input)) {
        weir_op_keyed_drop_late(keyed, weir_op_keyed_times_ms(keyed, &batch->cols[table->time_column], 1), self->firing.watermark);
    }
    return weir_op_keyed_run(keyed, keyed->rows.count > 0 ? begin_batch : NULL, err);
}

static struct weir_batch *process_interrupt(struct weir_op *op)
{
    struct process *self = (struct process *)op;
    if (self->keyed.step != hand_rows_over) {
        return NULL;
    }
    return weir_batch_cut_off(self->keyed.batch, self->call.phase == WEIR_PROCESS_IDLE ? self->rows_done + 1 : self->call_end,
                              &self->rows_end);
}

/* --- time ------------------------------------------------------------------------------------- */

/* Does a step of the firing, and names `next` when that has ended. */
static enum weir_rc fire(struct process *self, weir_op_keyed_step *next, struct weir_error *err)
{
    enum weir_rc rc = weir_op_keyed_rests(&self->keyed) ? WEIR_OK : weir_process_firing_step(&self->firing, err);
    return rc == WEIR_END ? weir_op_keyed_then(&self->keyed, next) : rc;
}

static enum weir_rc fire_to_the_end(struct weir_op_keyed *keyed, struct weir_error *err)
{
    return fire((struct process *)keyed, NULL, err);
}

/* The last timers of processing time may have set some of event time. */
static enum weir_rc return_to_event_time(struct weir_op_keyed *keyed, struct weir_error *err)
{
    (void)err;
    weir_process_firing_begin(&((struct process *)keyed)->firing, WEIR_USER_EVENT_TIME, 0);
    return weir_op_keyed_then(keyed, fire_to_the_end);
}

static enum weir_rc fire_stopped_clock(struct weir_op_keyed *keyed, struct weir_error *err)
{
    return fire((struct process *)keyed, return_to_event_time, err);
}

/* At the end of the input the timers of processing time fire, too, before the last watermark passes. */
static enum weir_rc stop_clock_at_end(struct weir_op_keyed *keyed, struct weir_error *err)
{
    (void)err;
    struct process *self = (struct process *)keyed;
    if (self->firing.watermark->ms != WEIR_WATERMARK_MAX) {
        return weir_op_keyed_then(keyed, NULL);
    }
    weir_op_keyed_note_due(keyed, WEIR_WATERMARK_MAX);
    self->keys.clock_has_stopped = true;
    weir_process_firing_begin(&self->firing, WEIR_USER_PROCESSING_TIME, 0);
    return weir_op_keyed_then(keyed, fire_stopped_clock);
}

static enum weir_rc fire_by_watermark(struct weir_op_keyed *keyed, struct weir_error *err)
{
    return fire((struct process *)keyed, stop_clock_at_end, err);
}

static enum weir_rc process_watermark(struct weir_op *op, int64_t watermark_ms, struct weir_error *err)
{
    struct process *self = (struct process *)op;
    weir_process_firing_begin(&self->firing, WEIR_USER_EVENT_TIME, 0);
    return weir_op_keyed_fire(&self->keyed, self->firing.watermark, watermark_ms, fire_by_watermark, err);
}

static enum weir_rc process_tick(struct weir_op *op, int64_t now_ms, struct weir_error *err)
{
    struct process *self = (struct process *)op;
    op->ctx->now_ms = now_ms;
    weir_process_firing_begin(&self->firing, WEIR_USER_PROCESSING_TIME, now_ms);
    return weir_op_keyed_run(&self->keyed, fire_to_the_end, err);
}

#define PROCESS_HOOKS \
    .op_bytes = sizeof(struct process), .open = process_open, .close = process_close, .process = process_batch, \
    .interrupt = process_interrupt, .watermark = process_watermark, .lower_watermark = weir_op_keyed_lower_watermark, \
    .tick = process_tick, .resume = weir_op_keyed_resume

const struct weir_op_vtable weir_process_op = {.name = "process", PROCESS_HOOKS};
const struct weir_op_vtable weir_co_process_op = {.name = "co_process", PROCESS_HOOKS};
