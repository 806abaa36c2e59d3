#include "taskmanager/operators/user/process_call.h"

#include "common/base/assert.h"
#include "common/base/bitmap.h"
#include "common/base/cause.h"
#include "common/data/rowkey.h"

enum {
    CALL_STATES_BYTES = 4 << 20, /* a call takes no further key beyond this */
    FRAME_EFFORT = 20000,
    KEY_EFFORT = 256,
};

static const struct weir_process_spec *spec_of(const struct weir_process_call *call)
{
    return call->keyed->op.spec->u.own;
}

static struct weir_mem *mem_of(const struct weir_process_call *call)
{
    return call->keyed->op.ctx->conn.mem;
}

enum weir_rc weir_process_call_init(struct weir_process_call *call, struct weir_op_keyed *keyed, struct weir_process_keys *keys,
                                    struct weir_process_maps *maps, struct weir_error *err)
{
    *call = (struct weir_process_call){
        .keyed = keyed, .keys = keys, .maps = maps, .arena = weir_arena_create(0), .priv.step_arena = weir_arena_create(0)};
    uint32_t nkeys = keyed->keys[0].count;
    struct weir_field *fields = weir_arena_alloc(call->arena, nkeys * sizeof(*fields));
    for (uint32_t i = 0; i < nkeys; i++) {
        fields[i] = *weir_schema_field(keyed->op.spec->output, i);
    }
    return nkeys == 0 ? WEIR_OK : weir_schema_create(fields, nkeys, WEIR_NO_COLUMN, &call->priv.key_schema, err);
}

static void drop_rows(struct weir_process_call *call)
{
    weir_batch_unref(call->priv.key_rows);
    weir_batch_unref(call->priv.state_rows);
    call->priv.key_rows = call->priv.state_rows = NULL;
}

void weir_process_call_fini(struct weir_process_call *call)
{
    weir_callee_close(call->priv.callee);
    drop_rows(call);
    weir_schema_unref(call->priv.key_schema);
    weir_arena_destroy(call->arena);
    weir_arena_destroy(call->priv.step_arena);
}

const struct weir_column *weir_process_call_columns(const struct weir_process_call *call)
{
    const struct weir_op_keyed *keyed = call->keyed;
    const struct weir_process_table *table = &spec_of(call)->tables[keyed->input];
    struct weir_column *cols = weir_arena_alloc(keyed->arena, table->ncolumns * sizeof(*cols));
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        cols[i] = keyed->batch->cols[table->columns[i]];
    }
    return cols;
}

uint64_t weir_process_call_rows_within(const struct weir_process_call *call, uint64_t effort)
{
    if (call->priv.callee == NULL) {
        return WEIR_USER_FIRST_ROWS;
    }
    const uint64_t *row_effort = call->priv.callee->row_effort;
    return effort / (row_effort[WEIR_USER_PROCESS] + row_effort[WEIR_USER_TIMERS] + 1) + 1;
}

uint32_t weir_process_call_prepare(struct weir_process_call *call, enum weir_user_frame frame, uint32_t count)
{
    weir_assert(call->phase == WEIR_PROCESS_IDLE);
    weir_arena_reset(call->arena);
    if (call->priv.callee == NULL) {
        return count < WEIR_USER_FIRST_ROWS ? count : WEIR_USER_FIRST_ROWS;
    }
    return weir_callee_rows_next(call->priv.callee, frame, count);
}

void weir_process_call_begin(struct weir_process_call *call, const struct weir_process_work *work)
{
    weir_assert(call->phase == WEIR_PROCESS_IDLE);
    call->phase = WEIR_PROCESS_BEGUN;
    call->priv.work = *work;
    call->priv.origins_end = call->priv.edits_done = 0;
}

static enum weir_rc refuse(const struct weir_process_call *call, const char *what, struct weir_error *err)
{
    return weir_error_of_function(err, WEIR_DATA, spec_of(call)->call->def.name, "the function %s %s", spec_of(call)->call->def.name, what);
}

/* --- the request ------------------------------------------------------------------------------ */

/* The number of rows up to the first one whose key is not among the first `nkeys`. */
static uint32_t count_rows_of_keys(const struct weir_process_work *work, uint32_t nkeys)
{
    uint32_t count = 0;
    while (count < work->nrows && work->key_of_row[count] < nkeys) {
        count++;
    }
    return count;
}

/* Gives the rows of as many keys as fit into one call, and cuts the work down to these keys. */
static enum weir_rc read_states(struct weir_process_call *call, struct weir_slice **out_rows, struct weir_error *err)
{
    struct weir_process_work *work = &call->priv.work;
    struct weir_process_rows rows = {work->keys, weir_arena_zalloc(call->arena, work->nkeys * sizeof(*rows.rows)), work->nkeys};
    *out_rows = rows.rows;
    if (!spec_of(call)->is_keyed || work->nkeys == 0) {
        return WEIR_OK;
    }
    uint32_t listed = work->nkeys;
    rows.count = listed < call->keys->keys_at_once ? listed : call->keys->keys_at_once;
    if (weir_process_keys_read(call->keys, rows, call->arena, err) != WEIR_OK) {
        return err->rc;
    }
    size_t bytes = 0;
    for (work->nkeys = 0; work->nkeys < rows.count && bytes < CALL_STATES_BYTES; work->nkeys++) {
        bytes += rows.rows[work->nkeys].len + work->keys[work->nkeys]->bytes.len;
    }
    work->nrows = work->nkeys < listed ? count_rows_of_keys(work, work->nkeys) : work->nrows;
    call->keyed->op.ctx->effort->spent += bytes + (uint64_t)rows.count * KEY_EFFORT;
    return WEIR_OK;
}

static struct weir_user_rows user_rows_of(const struct weir_batch *batch, uint32_t count)
{
    return (struct weir_user_rows){.cols = batch->cols, .ncols = batch->ncols, .count = count};
}

static enum weir_rc put_keys(struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_process_work *work = &call->priv.work;
    call->priv.request.keys = (struct weir_user_rows){.count = work->nkeys};
    if (call->priv.key_schema == NULL) {
        return WEIR_OK;
    }
    uint32_t ncols = weir_schema_count(call->priv.key_schema);
    uint32_t *cols = weir_arena_alloc(call->arena, ncols * sizeof(*cols));
    for (uint32_t i = 0; i < ncols; i++) {
        cols[i] = i;
    }
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, call->priv.key_schema, work->nkeys + (work->nkeys == 0), mem_of(call));
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < work->nkeys; i++) {
        rc = weir_rowkey_decode(work->keys[i]->bytes, &builder, cols, ncols, i, err);
    }
    if (rc == WEIR_OK) {
        builder.nrows = builder.nrows_max; /* a request without keys has their columns all the same */
        call->priv.key_rows = weir_batch_builder_finish(&builder);
        call->priv.request.keys = user_rows_of(call->priv.key_rows, work->nkeys);
    }
    weir_batch_builder_fini(&builder);
    return rc;
}

static enum weir_rc put_states(struct weir_process_call *call, const struct weir_slice *rows, struct weir_error *err)
{
    const struct weir_schema *schema = call->keys->fields.schema;
    uint32_t count = call->priv.work.nkeys;
    uint8_t *exists = weir_arena_alloc(call->arena, count);
    for (uint32_t i = 0; i < count; i++) {
        exists[i] = rows[i].data != NULL;
    }
    call->priv.request.states = (struct weir_user_states){.exists = exists, .rows.count = count};
    if (schema == NULL) {
        return WEIR_OK;
    }
    struct weir_column *cols = weir_arena_zalloc(call->arena, weir_schema_count(schema) * sizeof(*cols));
    if (weir_rowbytes_decode(schema, rows, count, NULL, mem_of(call), cols, err) != WEIR_OK) {
        return err->rc;
    }
    call->priv.state_rows = weir_batch_make_take(schema, cols, count, NULL, 0, NULL, mem_of(call));
    call->priv.request.states.rows = user_rows_of(call->priv.state_rows, count);
    return WEIR_OK;
}

static void unset_field(struct weir_column *col, uint32_t row, uint32_t count, struct weir_mem *mem)
{
    if (col->validity == NULL) {
        col->validity = weir_buffer_create((count + 7) / 8, mem);
        memset(col->validity->data, 0xff, (count + 7) / 8);
    }
    col->validity->data[row / 8] &= (uint8_t)~(1U << row % 8);
    WEIR_COLUMN_VALUES(col, int64_t)[row] = 0;
}

static int64_t as_us(int64_t ms)
{
    return ms >= INT64_MAX / 1000 ? INT64_MAX : ms <= INT64_MIN / 1000 ? INT64_MIN : ms * 1000;
}

static enum weir_rc put_timers(struct weir_process_call *call, const struct weir_slice *rows, struct weir_error *err)
{
    struct weir_process_work *work = &call->priv.work;
    struct weir_user_timer *timers = weir_arena_alloc(call->arena, work->nkeys * sizeof(*timers));
    int64_t *times_us = weir_arena_alloc(call->arena, work->nkeys * sizeof(*times_us));
    call->priv.timers = weir_arena_alloc(call->arena, work->nkeys * sizeof(*call->priv.timers));
    for (uint32_t i = 0; i < work->nkeys; i++) {
        struct weir_process_timer found = weir_process_keys_find_timer(call->keys, work->keys[i], rows[i], work->clock, false);
        if (found.due_ms == WEIR_NO_TIMER) { /* STATE-6 */
            return weir_error_set(err, WEIR_CORRUPT, "a timer that was due is no longer in the state");
        }
        if (found.field == WEIR_USER_NONE) {
            found.timer.name = weir_arena_slice(call->arena, found.timer.name);
        } else {
            unset_field(&call->priv.state_rows->cols[found.field], i, work->nkeys, mem_of(call));
        }
        call->priv.timers[i] = found;
        timers[i] = found.timer;
        times_us[i] = as_us(work->clock == WEIR_USER_EVENT_TIME ? found.timer.time_ms : work->clock_rowtime_ms);
    }
    work->times_us = times_us;
    call->priv.request.frame = WEIR_USER_TIMERS;
    call->priv.request.timers = timers;
    return WEIR_OK;
}

static void put_rows(struct weir_process_call *call)
{
    const struct weir_process_work *work = &call->priv.work;
    uint32_t ncols = work->migration.len > 0 ? 0 : spec_of(call)->tables[work->table].ncolumns;
    struct weir_user_request *request = &call->priv.request;
    int64_t *times_ms = work->times_us == NULL ? NULL : weir_arena_alloc(call->arena, work->nrows * sizeof(*times_ms));
    for (uint32_t i = 0; times_ms != NULL && i < work->nrows; i++) {
        times_ms[i] = work->times_us[i] / 1000 - (work->times_us[i] % 1000 < 0);
    }
    request->table = work->table | (work->stops_at_timers ? WEIR_PROCESS_STOP_AT_TIMERS : 0);
    request->rows = (struct weir_user_rows){.cols = work->cols, .ncols = ncols, .sel = work->sel, .count = work->nrows};
    request->state_of_row = work->key_of_row;
    request->kinds = work->kinds;
    request->times_ms = times_ms;
    request->message = work->migration;
}

static enum weir_rc make_request(struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_op_ctx *ctx = call->keyed->op.ctx;
    struct weir_slice *rows = NULL;
    call->priv.request =
        (struct weir_user_request){.frame = WEIR_USER_PROCESS, .watermark_ms = call->priv.work.watermark_ms, .now_ms = ctx->now_ms};
    if (call->priv.callee == NULL && weir_hosts_open(ctx->conn.hosts, spec_of(call)->call, &call->priv.callee, err) != WEIR_OK) {
        return err->rc;
    }
    if (read_states(call, &rows, err) != WEIR_OK || put_keys(call, err) != WEIR_OK || put_states(call, rows, err) != WEIR_OK) {
        return err->rc;
    }
    if (call->priv.work.clock != WEIR_USER_NO_CLOCK) {
        return put_timers(call, rows, err);
    }
    put_rows(call);
    return WEIR_OK;
}

/* --- output ----------------------------------------------------------------------------------- */

static enum weir_rc make_rowtimes(const struct weir_process_call *call, struct weir_column *out_col, struct weir_error *err)
{
    const int64_t least_us = -62167219200000000, end_us = 253402300800000000; /* the years 0 to 9999 */
    const struct weir_user_answer *answer = call->priv.answer;
    for (uint32_t i = 0; call->priv.work.clock != WEIR_USER_NO_CLOCK && i < answer->output.count; i++) {
        int64_t time_us = call->priv.work.times_us[answer->origins[i]];
        if (time_us < least_us || time_us >= end_us) {
            return refuse(call, "has emitted a row from a timer beyond the years 0 to 9999; set timers in milliseconds since 1970", err);
        }
    }
    *out_col = (struct weir_column){.values = weir_buffer_create(answer->output.count * sizeof(int64_t), mem_of(call))};
    for (uint32_t i = 0; i < answer->output.count; i++) {
        WEIR_COLUMN_VALUES(out_col, int64_t)[i] = call->priv.work.times_us[answer->origins[i]];
    }
    return WEIR_OK;
}

static enum weir_rc emit_output(struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_process_spec *spec = spec_of(call);
    const struct weir_process_work *work = &call->priv.work;
    const struct weir_user_answer *answer = call->priv.answer;
    const struct weir_schema *output = call->keyed->op.spec->output;
    uint32_t count = answer->output.count, ncols = weir_schema_count(output), nkeys = spec->tables[0].keys.count;
    if (work->migration.len > 0) {
        return refuse(call, "has emitted a row during a migration; this is a bug in its host", err);
    }
    if (work->nkeys == 0) {
        return refuse(call, "has emitted a row for a broadcast row, which every subtask would repeat; only change broadcast maps there",
                      err);
    }
    struct weir_column *cols = weir_arena_alloc(call->priv.step_arena, ncols * sizeof(*cols));
    if (spec->has_rowtime && make_rowtimes(call, &cols[ncols - 1], err) != WEIR_OK) {
        return err->rc;
    }
    uint16_t *keys = weir_arena_alloc(call->priv.step_arena, count * sizeof(*keys));
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = (uint16_t)(work->clock != WEIR_USER_NO_CLOCK ? answer->origins[i] : work->key_of_row[answer->origins[i]]);
    }
    uint32_t next = 0;
    for (; next < nkeys + spec->tables[1].keys.count; next++) {
        cols[next] = next < nkeys ? weir_column_gather(&call->priv.key_rows->cols[next], keys, count, mem_of(call))
                                  : weir_column_ref(&cols[next - nkeys]);
    }
    for (uint32_t i = 0; i < answer->output.ncols; i++) {
        cols[next + i] = weir_column_ref(&answer->output.cols[i]);
    }
    for (uint32_t i = 0; i < ncols; i++) {
        cols[i].type = weir_schema_field(output, i)->type;
    }
    struct weir_batch *batch = weir_batch_make_take(output, cols, count, NULL, 0, NULL, mem_of(call));
    call->priv.origins_end = answer->origins[count - 1] + 1;
    call->keyed->op.ctx->effort->spent += weir_batch_bytes(batch);
    weir_op_emit(&call->keyed->op, batch);
    return WEIR_OK;
}

/* --- talking ---------------------------------------------------------------------------------- */

static struct weir_process_key *key_at(const struct weir_process_call *call, uint32_t state)
{
    return state == WEIR_USER_NONE ? NULL : call->priv.work.keys[state];
}

/* Checks what depends on the call's rows, before any of the answer is applied. */
static enum weir_rc check_edits(const struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_user_answer *answer = call->priv.answer;
    bool is_of_undone = call->priv.origins_end > answer->done;
    for (uint32_t i = 0; i < answer->nmap_edits; i++) {
        uint32_t state = answer->map_edits[i].state;
        if (state == WEIR_USER_NONE && call->priv.work.nkeys > 0) {
            return refuse(call, "has changed a broadcast map for a row or timer of a key; only the broadcast table's rows may do that",
                          err);
        }
        is_of_undone = is_of_undone || (state != WEIR_USER_NONE && state >= call->priv.keys_done);
    }
    for (uint32_t i = 0; i < answer->ntimer_edits; i++) {
        const struct weir_user_timer_edit *edit = &answer->timer_edits[i];
        if (edit->op == WEIR_USER_TIMER_SET && edit->timer.clock == WEIR_USER_EVENT_TIME && !spec_of(call)->tables[0].has_time) {
            return refuse(call, "has set a timer of event time, but its rows have no time; call it with ORDER BY or on_time", err);
        }
        if (edit->op == WEIR_USER_TIMER_SET && !spec_of(call)->is_keyed) {
            return refuse(call, "has set a timer, which needs a key; call it with PARTITION BY", err);
        }
        is_of_undone = is_of_undone || edit->state >= call->priv.keys_done;
    }
    return is_of_undone ? refuse(call, "has answered for rows that it has not done; this is a bug in its host", err) : WEIR_OK;
}

/* A loose timer is gone before the edits of its own call, which may set it again. */
static enum weir_rc remove_fired_timers(struct weir_process_call *call, struct weir_error *err)
{
    for (uint32_t i = 0; call->priv.work.clock != WEIR_USER_NO_CLOCK && i < call->done; i++) {
        const struct weir_process_timer *fired = &call->priv.timers[i];
        key_at(call, i)->has_set_timer = false;
        if (fired->field == WEIR_USER_NONE &&
            weir_process_keys_edit_timer(call->keys, key_at(call, i), fired->timer, false, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

static enum weir_rc accept_answer(struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_process_work *work = &call->priv.work;
    call->done = call->priv.answer->done;
    call->priv.keys_done = work->clock != WEIR_USER_NO_CLOCK ? call->done : 0;
    for (uint32_t i = 0; work->clock == WEIR_USER_NO_CLOCK && work->nkeys > 0 && i < call->done; i++) {
        call->priv.keys_done += work->key_of_row[i] == call->priv.keys_done;
    }
    call->phase = WEIR_PROCESS_EDITING;
    return check_edits(call, err) == WEIR_OK ? remove_fired_timers(call, err) : err->rc;
}

static enum weir_rc talk(struct weir_process_call *call, struct weir_error *err)
{
    struct weir_user_request reply = {.frame = WEIR_USER_GO_ON};
    const struct weir_user_request *request = &reply;
    if (call->phase == WEIR_PROCESS_BEGUN) {
        request = &call->priv.request;
        if (make_request(call, err) != WEIR_OK) {
            return err->rc;
        }
    } else if (call->priv.answer->frame == WEIR_USER_READ) {
        struct weir_user_read read = call->priv.answer->read;
        if (weir_process_maps_read(call->maps, key_at(call, read.state), read, call->priv.step_arena, &reply, err) != WEIR_OK) {
            return err->rc;
        }
    }
    call->phase = WEIR_PROCESS_TALKING;
    call->keyed->op.ctx->effort->spent += FRAME_EFFORT;
    if (weir_callee_call(call->priv.callee, request, &call->priv.answer, err) != WEIR_OK) {
        return err->rc;
    }
    const struct weir_user_answer *answer = call->priv.answer;
    if (answer->frame != WEIR_USER_READ && answer->output.count > 0 && emit_output(call, err) != WEIR_OK) {
        return err->rc;
    }
    return answer->frame == WEIR_USER_DONE ? accept_answer(call, err) : WEIR_OK;
}

/* --- applying the answer ---------------------------------------------------------------------- */

static enum weir_rc edit_timer(struct weir_process_call *call, const struct weir_user_timer_edit *edit, struct weir_error *err)
{
    struct weir_process_key *key = key_at(call, edit->state);
    if (edit->op == WEIR_USER_TIMER_CANCEL_ALL && key->may_have_loose) {
        return weir_process_maps_clear(call->maps, call->keys->loose, key, err);
    }
    if (!weir_op_keyed_turn(call->keyed)) {
        return WEIR_AGAIN;
    }
    key->has_set_timer = key->has_set_timer || edit->op == WEIR_USER_TIMER_SET;
    return weir_process_keys_edit_timer(call->keys, key, edit->timer, edit->op == WEIR_USER_TIMER_SET, err);
}

/* AGAIN: the step has no more turns. */
static enum weir_rc apply_edits(struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_user_answer *answer = call->priv.answer;
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && call->priv.edits_done < answer->nmap_edits) {
        const struct weir_user_map_edit *edit = &answer->map_edits[call->priv.edits_done];
        rc = weir_process_maps_edit(call->maps, key_at(call, edit->state), edit, call->priv.step_arena, err);
        call->priv.edits_done += rc == WEIR_OK;
    }
    while (rc == WEIR_OK && call->priv.edits_done - answer->nmap_edits < answer->ntimer_edits) {
        rc = edit_timer(call, &answer->timer_edits[call->priv.edits_done - answer->nmap_edits], err);
        call->priv.edits_done += rc == WEIR_OK;
    }
    return rc;
}

static void note_set_fields(const struct weir_process_call *call)
{
    const struct weir_description *description = &spec_of(call)->call->description;
    for (uint32_t field = 0; field < description->nstate; field++) {
        const struct weir_column *sent = &call->priv.state_rows->cols[field], *got = &call->priv.answer->states.rows.cols[field];
        for (uint32_t i = 0; description->roles[field] != WEIR_STATE_ROLE_VALUE && i < call->priv.keys_done; i++) {
            bool is_moved = weir_column_is_null(sent, i) || WEIR_COLUMN_VALUES(sent, int64_t)[i] != WEIR_COLUMN_VALUES(got, int64_t)[i];
            key_at(call, i)->has_set_timer |= is_moved && !weir_column_is_null(got, i);
        }
    }
}

/* A key without a row may still have entries in its maps. */
static void put_expiry_off(const struct weir_process_call *call)
{
    int64_t ttl_ms = call->keyed->op.spec->state_ttl_ms[0], expires_ms = WEIR_NO_TIMER;
    if (ttl_ms == 0 || __builtin_add_overflow(call->keyed->op.ctx->now_ms, ttl_ms, &expires_ms)) {
        expires_ms = WEIR_NO_TIMER;
    }
    for (uint32_t i = 0; i < call->priv.keys_done; i++) {
        bool has_state =
            spec_of(call)->call->description.nmaps > 0 || (call->keys->fields.schema != NULL && call->priv.answer->states.exists[i]);
        key_at(call, i)->expires_ms = has_state ? expires_ms : WEIR_NO_TIMER;
    }
}

static enum weir_rc write_states(struct weir_process_call *call, struct weir_error *err)
{
    const struct weir_user_states *states = &call->priv.answer->states;
    struct weir_process_rows rows = {.keys = call->priv.work.keys, .count = call->priv.keys_done};
    put_expiry_off(call);
    rows.rows = weir_process_layouts_rows(&call->keys->fields, states->rows.cols, NULL, rows.count, call->arena);
    for (uint32_t i = 0; i < rows.count; i++) {
        rows.rows[i] = states->exists[i] ? rows.rows[i] : weir_slice(NULL, 0);
        if (rows.rows[i].len > WEIR_PROCESS_STATE_BYTES_MAX) {
            return weir_error_of_function(
                err, WEIR_RESOURCE, spec_of(call)->call->def.name,
                "the function %s keeps %zu bytes in the fields of one key, and the limit is %d MiB; fields are transferred in "
                "full in every call, so keep what grows in a map or a list",
                spec_of(call)->call->def.name, rows.rows[i].len, WEIR_PROCESS_STATE_BYTES_MAX >> 20);
        }
        call->keyed->op.ctx->effort->spent += rows.rows[i].len;
    }
    if (call->priv.work.clock != WEIR_USER_NO_CLOCK) {
        note_set_fields(call);
    }
    return weir_process_keys_write(call->keys, rows, call->arena, err);
}

enum weir_rc weir_process_call_step(struct weir_process_call *call, struct weir_error *err)
{
    weir_assert(call->phase != WEIR_PROCESS_IDLE);
    weir_arena_reset(call->priv.step_arena);
    if (call->phase != WEIR_PROCESS_EDITING && talk(call, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc = call->phase == WEIR_PROCESS_EDITING ? apply_edits(call, err) : WEIR_AGAIN;
    if (rc != WEIR_OK) {
        return rc == WEIR_AGAIN ? WEIR_OK : rc;
    }
    rc = spec_of(call)->is_keyed && call->priv.keys_done > 0 ? write_states(call, err) : WEIR_OK;
    drop_rows(call);
    call->phase = WEIR_PROCESS_IDLE;
    return rc;
}
