#include "taskmanager/operators/user/process_migration.h"

#include "common/base/hash.h"
#include "common/layout/migration_plan.h"

enum {
    LISTED_KEY = WEIR_WAKE_UP + 1, /* the first byte of a key in the queue */
    STEP_TURNS = 256,
    STEP_EFFORT = 1000,
    TURN_EFFORT = 200,
    HOOK_KEYS_MAX = 1024,
    HOOK_BYTES = 1 << 20,     /* a call of the hook takes no further key beyond this */
    OLD_BYTES_MAX = 32 << 20, /* of the maps that leave one key; half of a frame */
    HOOK_TABLE = 2,
};

enum phase { LISTING_ROWS, LISTING_MAPS, TAKING, READING_MAP, CLEARING_MAP, WRITING_ROW, CALLING, ENDED };

struct weir_process_migration {
    struct weir_process_call *saved, *call;
    const struct weir_user_call *was, *is;
    struct weir_arena *plan_arena;
    struct weir_migration_plan plan;
    int64_t watermark_ms;
    enum phase phase;
    struct weir_state_walk walk;
    bool is_walking;
    struct weir_arena *step_arena;

    /* The key at hand. */
    struct weir_process_key *key;        /* NULL while the broadcast maps are converted */
    uint32_t map;                        /* of the saved maps */
    struct weir_buf last_entry;          /* its key */
    bool has_last_entry, has_entries;    /* in this map; in any */
    struct weir_nested_writer *gathered; /* for each saved map, its entries unless they stay in a map */
    size_t gathered_bytes;

    /* The keys that wait for the hook, each with its old state as a ROW. */
    struct weir_arena *keys_arena;
    struct weir_process_key *keys[HOOK_KEYS_MAX];
    struct weir_slice olds[HOOK_KEYS_MAX];
    uint32_t nkeys, ncalled;
    size_t olds_bytes;
    struct weir_buf request;
};

static const struct weir_user_call *function_of(const struct weir_opspec *op)
{
    return ((const struct weir_process_spec *)op->u.own)->call;
}

static struct weir_migration_plan make_plan(const struct weir_opspec *saved, const struct weir_opspec *op, struct weir_arena *arena)
{
    struct weir_buf notes = {0};
    struct weir_migration_plan plan =
        weir_migration_plan_make(&(struct weir_conversion_scope){function_of(saved), function_of(op), arena, &notes});
    weir_buf_fini(&notes);
    return plan;
}

bool weir_process_migration_is_needed(const struct weir_opspec *saved, const struct weir_opspec *op)
{
    struct weir_arena *arena = weir_arena_create(0);
    bool rewrites = make_plan(saved, op, arena).rewrites;
    weir_arena_destroy(arena);
    return rewrites || (saved->state_ttl_ms[0] == 0) != (op->state_ttl_ms[0] == 0);
}

struct weir_process_migration *weir_process_migration_create(struct weir_process_call *saved, struct weir_process_call *call,
                                                             int64_t watermark_ms)
{
    struct weir_process_migration *self = weir_calloc(1, sizeof(*self));
    self->saved = saved;
    self->call = call;
    self->was = function_of(saved->keyed->op.spec);
    self->is = function_of(call->keyed->op.spec);
    self->watermark_ms = watermark_ms;
    self->plan_arena = weir_arena_create(0);
    self->step_arena = weir_arena_create(0);
    self->keys_arena = weir_arena_create(0);
    self->plan = make_plan(saved->keyed->op.spec, call->keyed->op.spec, self->plan_arena);
    self->gathered = weir_calloc(self->was->description.nmaps + 1, sizeof(*self->gathered));
    saved->maps->entries = call->maps->entries; /* the saved operator knows the entries' names and types */
    return self;
}

void weir_process_migration_destroy(struct weir_process_migration *migration)
{
    if (migration == NULL) {
        return;
    }
    for (uint32_t i = 0; i < migration->was->description.nmaps; i++) {
        weir_nested_writer_fini(&migration->gathered[i]);
    }
    weir_free(migration->gathered);
    weir_state_walk_fini(&migration->walk);
    weir_buf_fini(&migration->last_entry);
    weir_buf_fini(&migration->request);
    weir_arena_destroy(migration->plan_arena);
    weir_arena_destroy(migration->step_arena);
    weir_arena_destroy(migration->keys_arena);
    weir_free(migration);
}

/* --- listing the keys --- */

static enum weir_rc enqueue(struct weir_process_migration *self, struct weir_state_timer timer, struct weir_error *err)
{
    const struct weir_state_rows rows = {.hashes = &timer.hash, .keys = &timer.key, .count = 1};
    return weir_state_set_timers(self->call->keys->queues[1], &rows, &timer.due, err);
}

static enum weir_rc list_keys(struct weir_process_migration *self, const struct weir_state *state, enum phase next, struct weir_error *err)
{
    if (!self->is_walking && weir_state_spaces(state) > 0) {
        weir_state_walk_init(&self->walk, state, 0);
        self->is_walking = true;
    }
    for (struct weir_state_entry entry; self->is_walking && weir_state_walk_next(&self->walk, &entry);) {
        weir_buf_clear(&self->request);
        weir_buf_put_u8(&self->request, LISTED_KEY);
        weir_buf_put_slice(&self->request, entry.key);
        enum weir_rc rc =
            enqueue(self, (struct weir_state_timer){INT64_MIN, weir_hash_slice(entry.key, 0), weir_buf_slice(&self->request)}, err);
        if (rc != WEIR_OK || !weir_op_keyed_turn(self->call->keyed)) {
            return rc;
        }
    }
    weir_state_walk_fini(&self->walk);
    self->walk = (struct weir_state_walk){0};
    self->is_walking = false;
    self->phase = next;
    return WEIR_OK;
}

static enum weir_rc take_key(struct weir_process_migration *self, struct weir_error *err)
{
    struct weir_state_timer entry;
    bool is_full = self->nkeys == HOOK_KEYS_MAX || self->olds_bytes >= HOOK_BYTES;
    if (is_full || !weir_state_take_timer(self->call->keys->queues[1], INT64_MIN, &entry)) {
        self->phase = self->nkeys > 0 ? CALLING : ENDED;
        return WEIR_OK;
    }
    if (entry.key.data[0] != LISTED_KEY) { /* a real wake-up, which is just as overdue a millisecond later */
        entry.due++;
        return enqueue(self, entry, err);
    }
    if (self->nkeys == 0) {
        weir_arena_reset(self->keys_arena);
    }
    self->key = weir_arena_zalloc(self->keys_arena, sizeof(*self->key));
    self->key->hash = entry.hash;
    self->key->bytes = weir_arena_slice(self->keys_arena, weir_slice(entry.key.data + 1, entry.key.len - 1));
    self->olds_bytes += self->nkeys > 0 ? sizeof(*self->key) + entry.key.len : 0;
    self->map = 0;
    self->has_entries = false;
    self->gathered_bytes = 0;
    self->phase = READING_MAP;
    return WEIR_OK;
}

/* --- maps --- */

static bool is_gathered(const struct weir_process_migration *self, uint32_t map)
{
    enum weir_move_kind kind = self->plan.maps[map].kind;
    return self->was->description.maps[map].sort != WEIR_MAP_SORT_BROADCAST &&
           (kind == WEIR_MOVE_TO_FIELD || (kind == WEIR_MOVE_DROP && self->plan.calls_hook));
}

static enum weir_rc refuse_size(const char *what, int bytes_max, struct weir_error *err)
{
    (void)weir_error_set(err, WEIR_INVALID, "%s of one key would have more than %d MiB; keep its large maps and lists as they are", what,
                         bytes_max >> 20);
    return weir_conversion_refuse(err);
}

static enum weir_rc gather_entries(struct weir_process_migration *self, const struct weir_user_request *page, struct weir_error *err)
{
    for (uint32_t i = 0; i < page->nentries; i++) {
        const struct weir_user_entry *entry = &page->entries[i];
        if (self->was->description.maps[self->map].sort != WEIR_MAP_SORT_LIST) {
            weir_nested_add(&self->gathered[self->map], (struct weir_item){.bytes = entry->key});
        }
        weir_nested_add(&self->gathered[self->map], entry->value);
        self->gathered_bytes += entry->key.len + entry->value.bytes.len + 2 * sizeof(uint32_t);
    }
    return self->gathered_bytes > OLD_BYTES_MAX ? refuse_size("the migrated maps", OLD_BYTES_MAX, err) : WEIR_OK;
}

static enum weir_rc rewrite_entries(struct weir_process_migration *self, const struct weir_user_request *page, struct weir_error *err)
{
    const struct weir_move *move = &self->plan.maps[self->map];
    struct weir_user_entry *entries = weir_arena_alloc(self->step_arena, (page->nentries + 1) * sizeof(*entries));
    for (uint32_t i = 0; i < page->nentries; i++) { /* the page is borrowed only until the first edit */
        entries[i] = (struct weir_user_entry){weir_arena_slice(self->step_arena, page->entries[i].key), page->entries[i].value};
        if (weir_conversion_apply(&move->conversion, &entries[i].value, self->step_arena, err) != WEIR_OK) {
            return err->rc;
        }
    }
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < page->nentries; i++) {
        const struct weir_user_map_edit edit = {.map = move->target, .op = WEIR_USER_MAP_PUT, .entry = entries[i]};
        self->call->keyed->turns_left = STEP_TURNS; /* the page's size bounds this step */
        rc = weir_process_maps_edit(self->call->maps, self->key, &edit, self->step_arena, err);
    }
    return rc;
}

static enum weir_rc end_map(struct weir_process_migration *self)
{
    self->map++;
    self->has_last_entry = false;
    self->phase = READING_MAP;
    return WEIR_OK;
}

static enum weir_rc read_map(struct weir_process_migration *self, struct weir_error *err)
{
    if (self->map == self->was->description.nmaps) {
        self->phase = self->key != NULL ? WRITING_ROW : TAKING;
        return WEIR_OK;
    }
    if ((self->was->description.maps[self->map].sort == WEIR_MAP_SORT_BROADCAST) != (self->key == NULL)) {
        return end_map(self);
    }
    const struct weir_move *move = &self->plan.maps[self->map];
    const struct weir_user_read read = {.map = self->map,
                                        .range = self->has_last_entry ? WEIR_USER_BEHIND_KEY : WEIR_USER_FIRST_KEYS,
                                        .key = weir_buf_slice(&self->last_entry)};
    struct weir_user_request page;
    if (weir_process_maps_read(self->saved->maps, self->key, read, self->step_arena, &page, err) != WEIR_OK) {
        return err->rc;
    }
    if (page.nentries > 0) {
        self->has_entries = self->has_last_entry = true;
        weir_buf_clear(&self->last_entry);
        weir_buf_put_slice(&self->last_entry, page.entries[page.nentries - 1].key);
    }
    if (is_gathered(self, self->map) || move->conversion.kind != WEIR_CONVERSION_NONE) {
        enum weir_rc rc = is_gathered(self, self->map) ? gather_entries(self, &page, err) : rewrite_entries(self, &page, err);
        if (rc != WEIR_OK || page.has_more) {
            return rc;
        }
    }
    self->phase = CLEARING_MAP;
    return move->kind == WEIR_MOVE_TO_MAP ? end_map(self) : WEIR_OK;
}

static enum weir_rc clear_map(struct weir_process_migration *self, struct weir_error *err)
{
    const struct weir_user_map_edit edit = {.map = self->map, .op = WEIR_USER_MAP_CLEAR};
    enum weir_rc rc = weir_process_maps_edit(self->saved->maps, self->key, &edit, self->step_arena, err);
    return rc == WEIR_OK ? end_map(self) : rc == WEIR_AGAIN ? WEIR_OK : rc;
}

/* --- rows --- */

/* Keeps the order of the items. OLD_BYTES_MAX is far below the size at which a writer fails. */
static struct weir_item finish_items(struct weir_nested_writer *writer)
{
    struct weir_item item = {0};
    item.is_null = !weir_nested_finish(writer, (struct weir_type){.id = WEIR_TYPE_ARRAY}, &item.bytes);
    return item;
}

static enum weir_rc move_fields(struct weir_process_migration *self, struct weir_slice row, struct weir_item *items,
                                struct weir_nested_writer *old, struct weir_error *err)
{
    for (uint32_t i = 0; i < self->was->description.nstate; i++) {
        const struct weir_move *move = &self->plan.fields[i];
        struct weir_item item =
            row.data != NULL ? weir_rowbytes_item(self->saved->keys->fields.schema, row, i) : (struct weir_item){.is_null = true};
        const struct weir_function_trait *unset =
            !item.is_null
                ? NULL
                : weir_conversion_find_trait(&self->was->description, WEIR_TRAIT_DEFAULT_VALUE, self->was->description.state[i].name);
        weir_nested_add(old, unset != NULL && (row.data == NULL || unset->value == 0) ? unset->item : item);
        if (row.data != NULL && move->kind == WEIR_MOVE_TO_FIELD) {
            items[move->target] = item;
            if (weir_conversion_apply(&move->conversion, &items[move->target], self->step_arena, err) != WEIR_OK) {
                return err->rc;
            }
        }
    }
    return WEIR_OK;
}

/* Sets *inout_has_row if a field gets any entry. */
static enum weir_rc move_maps(struct weir_process_migration *self, struct weir_item *items, struct weir_nested_writer *old,
                              bool *inout_has_row, struct weir_error *err)
{
    for (uint32_t i = 0; i < self->was->description.nmaps; i++) {
        const struct weir_move *move = &self->plan.maps[i];
        if (!is_gathered(self, i)) {
            continue;
        }
        struct weir_item entries = finish_items(&self->gathered[i]);
        weir_nested_add(old, entries);
        if (move->kind == WEIR_MOVE_TO_FIELD) {
            const struct weir_field *field = &self->is->description.state[move->target];
            const struct weir_conversion parts[] = {{.kind = WEIR_CONVERSION_NONE}, move->conversion};
            const struct weir_conversion whole = {
                .kind = WEIR_CONVERSION_NESTED, .path = field->name, .to = field->type, .parts = &parts[field->type.id == WEIR_TYPE_ARRAY]};
            *inout_has_row |= entries.bytes.len > 0;
            items[move->target] = entries;
            if (weir_conversion_apply(&whole, &items[move->target], self->step_arena, err) != WEIR_OK) {
                return err->rc;
            }
        }
    }
    return WEIR_OK;
}

/* Replaces the saved row by the new one. A key without a row had the defaults, also in its optional fields. */
static enum weir_rc convert_row(struct weir_process_migration *self, struct weir_slice *row, struct weir_nested_writer *old,
                                struct weir_error *err)
{
    const struct weir_description *description = &self->is->description;
    struct weir_item *items = weir_arena_alloc(self->step_arena, (description->nstate + 1) * sizeof(*items));
    bool has_row = row->data != NULL;
    for (uint32_t i = 0; i < description->nstate; i++) {
        const struct weir_function_trait *unset =
            has_row ? NULL : weir_conversion_find_trait(description, WEIR_TRAIT_DEFAULT_VALUE, description->state[i].name);
        items[i] = unset != NULL ? unset->item : (struct weir_item){.is_null = true};
    }
    if (move_fields(self, *row, items, old, err) != WEIR_OK || move_maps(self, items, old, &has_row, err) != WEIR_OK) {
        return err->rc;
    }
    *row = has_row && description->nstate > 0 ? weir_conversion_make_row(self->call->keys->fields.schema, items, self->step_arena)
                                              : weir_slice(NULL, 0);
    return row->len > WEIR_PROCESS_STATE_BYTES_MAX ? refuse_size("the fields", WEIR_PROCESS_STATE_BYTES_MAX, err) : WEIR_OK;
}

static enum weir_rc write_row(struct weir_process_migration *self, struct weir_error *err)
{
    const struct weir_op *op = &self->call->keyed->op;
    struct weir_slice row = {0};
    const struct weir_process_rows rows = {&self->key, &row, 1};
    if (weir_process_keys_read_as(self->call->keys, &self->saved->keys->fields, rows, self->step_arena, err) != WEIR_OK) {
        return err->rc;
    }
    bool has_state = row.data != NULL || self->has_entries;
    struct weir_nested_writer old = {0};
    enum weir_rc rc = convert_row(self, &row, &old, err);
    if (rc == WEIR_OK && has_state && self->plan.calls_hook) {
        self->keys[self->nkeys] = self->key;
        self->olds[self->nkeys] = weir_arena_slice(self->keys_arena, finish_items(&old).bytes);
        self->olds_bytes += self->olds[self->nkeys++].len;
    }
    weir_nested_writer_fini(&old);
    int64_t ttl_ms = op->spec->state_ttl_ms[0], *expires_ms = &self->key->expires_ms;
    if (ttl_ms == 0 || (has_state && *expires_ms == WEIR_NO_TIMER && __builtin_add_overflow(op->ctx->now_ms, ttl_ms, expires_ms))) {
        *expires_ms = WEIR_NO_TIMER;
    }
    op->ctx->effort->spent += row.len;
    self->phase = TAKING;
    return rc == WEIR_OK ? weir_process_keys_write(self->call->keys, rows, self->step_arena, err) : rc;
}

/* --- the hook --- */

/* The `migration` of docs/internals/host-protocol.md. */
static void put_request(struct weir_process_migration *self, uint32_t count, struct weir_buf *out)
{
    const struct weir_description *saved = &self->was->description;
    weir_buf_clear(out);
    weir_buf_put_u32(out, self->plan.saved_version);
    weir_buf_put_u32(out, saved->nstate);
    for (uint32_t i = 0; i < saved->nstate; i++) {
        weir_buf_put_bytes(out, weir_slice_str(saved->state[i].name));
        weir_function_put_type(out, saved->state[i].type);
    }
    size_t count_at = out->len;
    weir_buf_put_u32(out, 0);
    for (uint32_t i = 0, nmaps = 0; i < saved->nmaps; i++) {
        if (is_gathered(self, i)) {
            weir_buf_put_bytes(out, weir_slice_str(saved->maps[i].name));
            weir_buf_put_u8(out, (uint8_t)saved->maps[i].sort);
            weir_function_put_type(out, saved->maps[i].key);
            weir_function_put_type(out, saved->maps[i].value);
            weir_buf_set_u32(out, count_at, ++nmaps);
        }
    }
    weir_buf_put_u32(out, count);
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_bytes(out, self->olds[self->ncalled + i]);
    }
}

static enum weir_rc call_hook(struct weir_process_migration *self, struct weir_error *err)
{
    struct weir_process_call *call = self->call;
    if (call->phase == WEIR_PROCESS_IDLE) {
        uint32_t count = weir_process_call_prepare(call, WEIR_USER_PROCESS, self->nkeys - self->ncalled);
        uint32_t *key_of_row = weir_arena_alloc(call->arena, count * sizeof(*key_of_row));
        for (uint32_t i = 0; i < count; i++) {
            key_of_row[i] = i;
        }
        put_request(self, count, &self->request);
        weir_process_call_begin(call, &(struct weir_process_work){.keys = self->keys + self->ncalled,
                                                                  .nkeys = count,
                                                                  .nrows = count,
                                                                  .watermark_ms = self->watermark_ms,
                                                                  .table = HOOK_TABLE,
                                                                  .key_of_row = key_of_row,
                                                                  .migration = weir_buf_slice(&self->request)});
    }
    if (weir_process_call_step(call, err) != WEIR_OK) {
        return err->rc == WEIR_DATA ? weir_conversion_refuse(err) : err->rc;
    }
    self->ncalled += call->phase == WEIR_PROCESS_IDLE ? call->done : 0;
    if (self->ncalled == self->nkeys) {
        self->nkeys = self->ncalled = 0;
        self->olds_bytes = 0;
        self->phase = TAKING;
    }
    return WEIR_OK;
}

static enum weir_rc run_phase(struct weir_process_migration *self, struct weir_error *err)
{
    switch (self->phase) {
    case LISTING_ROWS:
        return list_keys(self, weir_process_keys_state(self->call->keys), LISTING_MAPS, err);
    case LISTING_MAPS:
        return list_keys(self, self->call->maps->entries, READING_MAP, err);
    case TAKING:
        return take_key(self, err);
    case READING_MAP:
        return read_map(self, err);
    case CLEARING_MAP:
        return clear_map(self, err);
    case WRITING_ROW:
        return write_row(self, err);
    case CALLING:
        return call_hook(self, err);
    case ENDED:
        break;
    }
    return WEIR_END;
}

enum weir_rc weir_process_migration_step(struct weir_process_migration *migration, struct weir_error *err)
{
    struct weir_op_keyed *keyed = migration->call->keyed, *saved = migration->saved->keyed;
    keyed->turns_left = saved->turns_left = STEP_TURNS;
    weir_arena_reset(migration->step_arena);
    enum weir_rc rc = run_phase(migration, err);
    keyed->op.ctx->effort->spent += STEP_EFFORT + (uint64_t)(2 * STEP_TURNS - keyed->turns_left - saved->turns_left) * TURN_EFFORT;
    return rc == WEIR_OK || rc == WEIR_END ? rc : weir_error_prefix(err, "converting the state of %s", migration->is->def.name);
}
