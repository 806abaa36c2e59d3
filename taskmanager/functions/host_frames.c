#include "taskmanager/functions/host_frames.h"

#include "common/base/assert.h"
#include "common/data/batch_wire.h"

enum { EDIT_BYTES_MIN = 18 };

void weir_host_frame_begin(enum weir_user_frame frame, struct weir_buf *out)
{
    weir_buf_clear(out);
    weir_buf_put_u32(out, 0);
    weir_buf_put_u32(out, frame);
}

enum weir_rc weir_host_frame_end(struct weir_buf *out, struct weir_error *err)
{
    size_t bytes = out->len - WEIR_HOST_HEADER_BYTES;
    if (bytes > WEIR_USER_FRAME_BYTES_MAX) {
        return weir_error_set(err, WEIR_DATA, "the arguments and the state of one call have more than %d MiB; give it less",
                              WEIR_USER_FRAME_BYTES_MAX >> 20);
    }
    weir_buf_set_u32(out, 0, (uint32_t)bytes);
    return WEIR_OK;
}

/* --- requests ------------------------------------------------------------------------------ */

static void put_list(const void *items, uint32_t count, size_t item_bytes, struct weir_buf *out)
{
    weir_buf_put_u32(out, items != NULL ? count : 0);
    if (items != NULL) {
        weir_buf_put(out, items, count * item_bytes);
    }
}

static void put_rows(const struct weir_user_rows *rows, struct weir_buf *out)
{
    if (rows->body.len > 0) {
        weir_buf_put_bytes(out, rows->body);
        return;
    }
    size_t start = out->len;
    weir_buf_put_u32(out, 0);
    weir_buf_put_u32(out, rows->count);
    weir_buf_put_u32(out, rows->ncols);
    for (uint32_t i = 0; i < rows->ncols; i++) {
        if (rows->count > 0) {
            weir_column_encode(&rows->cols[i], rows->sel, rows->count, out);
        } else { /* the column may have no buffers */
            weir_buf_put_u16(out, (uint16_t)rows->cols[i].type.id);
            weir_buf_put(out, "\0\0\0", weir_type_is_view(rows->cols[i].type.id) ? sizeof(uint32_t) : 0);
        }
    }
    weir_buf_set_u32(out, start, (uint32_t)(out->len - start - sizeof(uint32_t)));
}

static void put_states(const struct weir_user_states *states, struct weir_buf *out)
{
    put_list(states->exists, states->rows.count, 1, out);
    put_rows(&states->rows, out);
}

static void put_keyed(const struct weir_user_request *request, struct weir_buf *out)
{
    weir_buf_put_i64(out, request->watermark_ms);
    weir_buf_put_i64(out, request->now_ms);
    put_rows(&request->keys, out);
    put_states(&request->states, out);
    if (request->frame == WEIR_USER_TIMERS) {
        weir_buf_put_u32(out, request->states.rows.count);
        for (uint32_t i = 0; i < request->states.rows.count; i++) {
            weir_buf_put_bytes(out, request->timers[i].name);
            weir_buf_put_i64(out, request->timers[i].time_ms);
            weir_buf_put_u8(out, (uint8_t)request->timers[i].clock);
        }
        return;
    }
    weir_buf_put_u32(out, request->table);
    put_list(request->state_of_row, request->rows.count, sizeof(uint32_t), out);
    put_list(request->kinds, request->rows.count, 1, out);
    put_list(request->times_ms, request->rows.count, sizeof(int64_t), out);
    put_rows(&request->rows, out);
    weir_buf_put_slice(out, request->message);
}

static void put_entries(const struct weir_user_request *request, struct weir_buf *out)
{
    weir_buf_put_u32(out, request->nentries);
    for (uint32_t i = 0; i < request->nentries; i++) {
        weir_buf_put_bytes(out, request->entries[i].key);
        weir_buf_put_u8(out, request->entries[i].value.is_null);
        weir_buf_put_bytes(out, request->entries[i].value.bytes);
    }
    weir_buf_put_u8(out, request->has_more);
}

void weir_host_put_request(uint32_t handle, const struct weir_user_request *request, struct weir_buf *out)
{
    enum weir_user_frame frame = request->frame;
    weir_assert(frame >= WEIR_USER_CALL && frame <= WEIR_USER_REPLY && frame != WEIR_USER_OPEN_CHAIN);
    if (frame == WEIR_USER_GO_ON) {
        return;
    }
    if (frame == WEIR_USER_COMMAND || frame == WEIR_USER_REPLY) { /* a chain has its connection to itself, and needs no handle */
        weir_buf_put_slice(out, request->message);
        if (request->rows.count > 0) {
            put_rows(&request->rows, out);
        }
        return;
    }
    if (frame == WEIR_USER_ENTRIES) {
        put_entries(request, out);
        return;
    }
    weir_buf_put_u32(out, handle);
    if (frame == WEIR_USER_PROCESS || frame == WEIR_USER_TIMERS) {
        put_keyed(request, out);
        return;
    }
    if (frame == WEIR_USER_ADD || frame == WEIR_USER_MERGE || frame == WEIR_USER_RESULT) {
        put_states(&request->states, out);
    }
    if (frame == WEIR_USER_ADD || frame == WEIR_USER_MERGE) {
        put_list(request->state_of_row, request->rows.count, sizeof(uint32_t), out);
    }
    if (frame == WEIR_USER_ADD) {
        put_list(request->kinds, request->rows.count, 1, out);
    }
    if (frame == WEIR_USER_SUBMIT) {
        weir_buf_put_u64(out, request->first_number);
    }
    if (frame != WEIR_USER_RESULT) {
        put_rows(&request->rows, out);
    }
}

/* --- answers ------------------------------------------------------------------------------- */

bool weir_host_read_failure(struct weir_slice payload, struct weir_host_failure *out_failure)
{
    struct weir_reader in = weir_reader(payload);
    out_failure->row = weir_read_u32(&in);
    out_failure->message = weir_read_bytes(&in);
    out_failure->place = weir_read_bytes(&in);
    out_failure->stack = weir_read_bytes(&in);
    return !in.failed && in.rest.len == 0;
}

static bool makes_rows(const struct weir_description *description)
{
    return weir_function_makes_rows(description->kind);
}

void weir_host_decoder_init(struct weir_host_decoder *decoder, const struct weir_description *description, struct weir_mem *mem)
{
    *decoder = (struct weir_host_decoder){.description = description, .mem = mem, .arena = weir_arena_create(0)};
    decoder->ncols = (makes_rows(description) ? description->result.parts->count : 1) + description->nstate;
    decoder->cols = weir_calloc(decoder->ncols, sizeof(*decoder->cols));
}

static void forget_answer(struct weir_host_decoder *decoder)
{
    for (uint32_t i = 0; i < decoder->ncols; i++) {
        weir_column_unref(&decoder->cols[i]);
        decoder->cols[i] = (struct weir_column){0};
    }
    weir_arena_reset(decoder->arena);
}

void weir_host_decoder_fini(struct weir_host_decoder *decoder)
{
    forget_answer(decoder);
    weir_free(decoder->cols);
    weir_arena_destroy(decoder->arena);
}

void weir_host_decoder_expect(struct weir_host_decoder *decoder, const struct weir_user_request *request)
{
    if (!weir_user_frame_continues(request->frame)) {
        decoder->request = *request;
        decoder->origins_end = 0;
    }
}

static enum weir_rc broken(struct weir_error *err, const char *problem)
{
    return weir_error_set(err, WEIR_CORRUPT, "%s", problem);
}

/* The rows or states through which the host works. */
static uint32_t asked_count(const struct weir_user_request *request)
{
    return request->frame == WEIR_USER_RESULT || request->frame == WEIR_USER_TIMERS ? request->states.rows.count : request->rows.count;
}

/* An aligned copy of a list of numbers, or NULL if the list is cut short. */
static void *read_list(struct weir_host_decoder *decoder, struct weir_reader *in, size_t item_bytes, uint32_t *out_count)
{
    *out_count = weir_read_u32(in);
    struct weir_slice bytes = weir_read_raw(in, *out_count * item_bytes);
    if (in->failed) {
        return NULL;
    }
    void *items = weir_arena_alloc(decoder->arena, bytes.len + 1);
    return bytes.len > 0 ? memcpy(items, bytes.data, bytes.len) : items;
}

/* Reads exactly `count` rows. After DATA, bad_row is an index into them. */
static enum weir_rc read_rows(struct weir_host_decoder *decoder, struct weir_reader *in, bool is_state, uint32_t count,
                              struct weir_error *err)
{
    const struct weir_description *description = decoder->description;
    const struct weir_field result = {.name = "result", .type = description->result};
    const struct weir_field *fields = is_state ? description->state : makes_rows(description) ? description->result.parts->fields : &result;
    uint32_t noutputs = decoder->ncols - description->nstate, ncols = is_state ? description->nstate : noutputs;
    struct weir_column *cols = decoder->cols + (is_state ? noutputs : 0);

    struct weir_reader body = weir_reader(weir_read_bytes(in));
    if (weir_read_u32(&body) != count || weir_read_u32(&body) != ncols || body.failed || count > WEIR_BATCH_ROWS_MAX) {
        return weir_error_set(err, WEIR_CORRUPT, "its %s are not %u rows of %u columns", is_state ? "states" : "results", count, ncols);
    }
    for (uint32_t i = 0; i < ncols; i++) {
        struct weir_field field = fields[i];
        field.type.not_null = field.type.not_null && !is_state;
        if (weir_column_decode(&body, &field, count, decoder->mem, &cols[i], err) != WEIR_OK) {
            return err->rc;
        }
        if (weir_user_column_check(&cols[i], count, &decoder->bad_row, err) != WEIR_OK) {
            return weir_error_prefix(err, "%s %s",
                                     is_state            ? "the field of its state"
                                     : fields == &result ? "its"
                                                         : "its column",
                                     field.name);
        }
    }
    *(is_state ? &decoder->answer.states.rows : &decoder->answer.output) =
        (struct weir_user_rows){.cols = cols, .ncols = ncols, .count = count};
    return body.rest.len == 0 ? WEIR_OK : broken(err, "bytes follow the last column");
}

/* The output stems from the first `inputs` rows, states or numbers. */
static enum weir_rc read_output(struct weir_host_decoder *decoder, struct weir_reader *in, uint32_t inputs, struct weir_error *err)
{
    uint32_t count = 0;
    const uint32_t *origins = read_list(decoder, in, sizeof(*origins), &count);
    if (origins == NULL || (count > 0 && !makes_rows(decoder->description))) {
        return broken(err, "the list of input rows is wrong");
    }
    if (!makes_rows(decoder->description)) {
        return read_rows(decoder, in, false, inputs, err);
    }
    for (uint32_t i = 0; i < count; i++) {
        if (origins[i] >= inputs || origins[i] + 1 < decoder->origins_end) {
            return broken(err, "the numbers of input rows fall, or are beyond the request");
        }
        decoder->origins_end = origins[i] + 1;
    }
    if (decoder->origins_end > inputs) {
        return broken(err, "a row that has had output is not done");
    }
    decoder->answer.origins = origins;
    enum weir_rc rc = read_rows(decoder, in, false, count, err);
    decoder->bad_row = rc == WEIR_DATA ? origins[decoder->bad_row] : WEIR_USER_NONE;
    return rc;
}

static enum weir_rc read_states(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    uint32_t count = 0;
    const uint8_t *exists = read_list(decoder, in, 1, &count);
    bool fits = exists != NULL && count == decoder->request.states.rows.count;
    for (uint32_t i = 0; fits && i < count; i++) {
        fits = exists[i] <= 1;
    }
    if (!fits) {
        return broken(err, "the states are not those of the request");
    }
    decoder->answer.states.exists = exists;
    enum weir_rc rc = read_rows(decoder, in, true, count, err);
    decoder->bad_row = WEIR_USER_NONE;
    return rc;
}

static bool names_map(const struct weir_host_decoder *decoder, uint32_t state, uint32_t map)
{
    if (map >= decoder->description->nmaps) {
        return false;
    }
    return decoder->description->maps[map].sort == WEIR_MAP_SORT_BROADCAST ? state == WEIR_USER_NONE
                                                                           : state < decoder->request.states.rows.count;
}

static enum weir_rc read_map_edits(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    uint32_t count = weir_read_u32(in);
    if (count > in->rest.len / EDIT_BYTES_MIN) {
        return broken(err, "the edits of maps are cut short");
    }
    struct weir_user_map_edit *edits = weir_arena_alloc(decoder->arena, (count + 1) * sizeof(*edits));
    for (struct weir_user_map_edit *edit = edits; edit < edits + count; edit++) {
        edit->state = weir_read_u32(in);
        edit->map = weir_read_u32(in);
        uint8_t op = weir_read_u8(in);
        edit->entry.key = weir_arena_slice(decoder->arena, weir_read_bytes(in));
        uint8_t is_null = weir_read_u8(in);
        edit->entry.value = (struct weir_item){.bytes = weir_arena_slice(decoder->arena, weir_read_bytes(in)), .is_null = is_null != 0};
        if (in->failed || op > WEIR_USER_MAP_CLEAR || is_null > 1 || !names_map(decoder, edit->state, edit->map)) {
            return broken(err, "an edit of a map is wrong");
        }
        edit->op = op;
        const struct weir_function_map *map = &decoder->description->maps[edit->map];
        if (op == WEIR_USER_MAP_PUT && weir_user_item_check(&edit->entry.value, map->value, decoder->arena, err) != WEIR_OK) {
            return weir_error_prefix(err, "a value of its map %s", map->name);
        }
    }
    decoder->answer.map_edits = edits;
    decoder->answer.nmap_edits = count;
    return WEIR_OK;
}

static enum weir_rc read_timer_edits(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    uint32_t count = weir_read_u32(in);
    if (count > in->rest.len / EDIT_BYTES_MIN || (count > 0 && decoder->description->kind != WEIR_FUNCTION_PROCESS)) {
        return broken(err, "the list of timers is wrong");
    }
    struct weir_user_timer_edit *edits = weir_arena_alloc(decoder->arena, (count + 1) * sizeof(*edits));
    for (struct weir_user_timer_edit *edit = edits; edit < edits + count; edit++) {
        edit->state = weir_read_u32(in);
        uint8_t op = weir_read_u8(in);
        edit->timer.name = weir_arena_slice(decoder->arena, weir_read_bytes(in));
        edit->timer.time_ms = weir_read_i64(in);
        uint8_t clock = weir_read_u8(in);
        bool has_clock = clock == WEIR_USER_EVENT_TIME || clock == WEIR_USER_PROCESSING_TIME;
        if (in->failed || edit->state >= decoder->request.states.rows.count || op > WEIR_USER_TIMER_CANCEL_ALL ||
            (!has_clock && op != WEIR_USER_TIMER_CANCEL_ALL)) {
            return broken(err, "an edit of a timer is wrong");
        }
        edit->op = op;
        edit->timer.clock = has_clock ? clock : WEIR_USER_EVENT_TIME;
    }
    decoder->answer.timer_edits = edits;
    decoder->answer.ntimer_edits = count;
    return WEIR_OK;
}

static enum weir_rc read_progress(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    uint32_t count = asked_count(&decoder->request), done = weir_read_u32(in);
    decoder->answer.done = done;
    decoder->answer.took_ns = weir_read_u64(in);
    if (in->failed || done > count || (done == 0 && count > 0)) {
        return weir_error_set(err, WEIR_CORRUPT, "it says that %u of %u rows are done", done, count);
    }
    return WEIR_OK;
}

static enum weir_rc read_done(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    enum weir_user_frame asked = decoder->request.frame;
    if (read_progress(decoder, in, err) != WEIR_OK) {
        return err->rc;
    }
    if (asked != WEIR_USER_ADD && asked != WEIR_USER_MERGE && read_output(decoder, in, decoder->answer.done, err) != WEIR_OK) {
        return err->rc;
    }
    if (asked == WEIR_USER_CALL || asked == WEIR_USER_RESULT) {
        return WEIR_OK;
    }
    if (read_states(decoder, in, err) != WEIR_OK || read_map_edits(decoder, in, err) != WEIR_OK) {
        return err->rc;
    }
    return read_timer_edits(decoder, in, err);
}

static enum weir_rc read_read(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    struct weir_user_read *read = &decoder->answer.read;
    read->state = weir_read_u32(in);
    read->map = weir_read_u32(in);
    uint8_t range = weir_read_u8(in);
    read->key = weir_arena_slice(decoder->arena, weir_read_bytes(in));
    if (range > WEIR_USER_FIRST_KEYS || !names_map(decoder, read->state, read->map)) {
        return broken(err, "it reads a map that does not exist");
    }
    read->range = range;
    return WEIR_OK;
}

static enum weir_rc read_completed(struct weir_host_decoder *decoder, struct weir_reader *in, struct weir_error *err)
{
    decoder->origins_end = 0;
    decoder->answer.numbers = read_list(decoder, in, sizeof(uint64_t), &decoder->answer.nnumbers);
    enum weir_rc rc =
        decoder->answer.numbers != NULL ? read_output(decoder, in, decoder->answer.nnumbers, err) : broken(err, "it is cut short");
    decoder->bad_row = WEIR_USER_NONE;
    return rc;
}

static enum weir_rc read_from_chain(struct weir_host_decoder *decoder, uint32_t frame, struct weir_reader *in, struct weir_error *err)
{
    if (frame == WEIR_USER_DONE && read_progress(decoder, in, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc = frame == WEIR_USER_READ ? WEIR_OK : read_rows(decoder, in, false, weir_read_u32(in), err);
    decoder->bad_row = WEIR_USER_NONE;
    decoder->answer.message = weir_arena_slice(decoder->arena, weir_read_raw(in, in->rest.len));
    return rc;
}

enum weir_rc weir_host_decoder_read(struct weir_host_decoder *decoder, uint32_t frame, struct weir_slice payload, struct weir_error *err)
{
    forget_answer(decoder);
    decoder->answer = (struct weir_user_answer){0};
    decoder->bad_row = WEIR_USER_NONE;
    struct weir_reader in = weir_reader(payload);
    enum weir_user_frame asked = decoder->request.frame;
    bool is_open = asked >= WEIR_USER_CALL && asked <= WEIR_USER_TIMERS;
    enum weir_rc rc = WEIR_OK;
    if (asked == WEIR_USER_COMMAND && (frame == WEIR_USER_DONE || frame == WEIR_USER_MORE || frame == WEIR_USER_READ)) {
        rc = read_from_chain(decoder, frame, &in, err);
    } else if (asked == WEIR_USER_COMMAND && frame == WEIR_USER_COMPLETED) {
        rc = WEIR_OK; /* a wake-up, which is empty */
    } else if (frame == WEIR_USER_DONE && is_open) {
        rc = read_done(decoder, &in, err);
    } else if (frame == WEIR_USER_MORE && is_open && makes_rows(decoder->description)) {
        rc = read_output(decoder, &in, asked_count(&decoder->request), err);
    } else if (frame == WEIR_USER_READ && is_open) {
        rc = read_read(decoder, &in, err);
    } else if (frame == WEIR_USER_COMPLETED && asked == WEIR_USER_SUBMIT) {
        rc = read_completed(decoder, &in, err);
    } else {
        return weir_error_set(err, WEIR_CORRUPT, "a frame of kind %u was not expected", frame);
    }
    if (rc == WEIR_OK && (in.failed || in.rest.len > 0)) {
        return broken(err, "its length does not fit its content");
    }
    decoder->answer.frame = frame;
    return rc;
}
