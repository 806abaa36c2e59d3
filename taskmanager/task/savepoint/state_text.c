#include "taskmanager/task/savepoint/state_text.h"

#include "common/base/hash.h"
#include "common/base/visible.h"
#include "common/data/rowbytes.h"
#include "common/json/json.h"
#include "common/layout/state_layout.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_rank.h"
#include "taskmanager/operators/aggregate/agg_state.h"
#include "taskmanager/operators/join/assembly.h"
#include "taskmanager/operators/pattern/matcher.h"
#include "taskmanager/operators/user/process.h"
#include "taskmanager/operators/user/process_firing.h"

#include <inttypes.h>

enum { SHOWN_BYTES_MAX = 1 << 16, POSITION_NUMBERS_MAX = 4, SHOWN_PARTIALS_MAX = 20 };

struct weir_state_text {
    const struct weir_opspec *op;
    struct weir_mem *mem;
    struct weir_arena *arena;
    const char **column_names[2], **call_names;
    struct weir_matcher *matcher; /* of a RECOGNIZE, once it is needed */
    struct weir_buf row;
    struct weir_buf plain_key; /* the key's values, each followed by a comma */
    struct weir_buf formatted, visible;
    struct weir_arena *entry_arena; /* for one entry of a process function */
};

bool weir_shared_entries_next(struct weir_shared_entries *entries, struct weir_op *op, struct weir_shown_entry *out_entry)
{
    if (entries->has_ended || !weir_op_is_process(op->spec)) {
        return false;
    }
    if (!entries->has_begun) {
        entries->desc = (struct weir_state_desc){.name = "broadcast", .kind = WEIR_STATE_MAP, .codec.ctx = weir_process_op_maps(op)};
        weir_process_maps_scan_broadcast(weir_process_op_maps(op), &entries->scan);
        entries->has_begun = true;
    }
    *out_entry = (struct weir_shown_entry){.desc = &entries->desc};
    entries->has_ended = !weir_state_scan_next(&entries->scan, &out_entry->item);
    return !entries->has_ended;
}

/* The members of an object need different names, so a name that is taken gives way to the column's own. */
static void set_name(const char **names, uint32_t idx, const char *wanted, const char *own)
{
    names[idx] = wanted;
    for (uint32_t i = 0; i < idx; i++) {
        names[idx] = strcmp(names[i], wanted) == 0 ? own : names[idx];
    }
}

struct weir_state_text *weir_state_text_create(const struct weir_flow_node *node, struct weir_mem *mem)
{
    const struct weir_opspec *op = node->op;
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_state_text *text = weir_malloc(sizeof(*text));
    *text = (struct weir_state_text){.op = op, .mem = mem, .arena = arena, .entry_arena = weir_arena_create(0)};
    for (uint32_t input = 0; input < 2 && node->inputs[input] != NULL; input++) {
        const struct weir_schema *schema = weir_layout_input(op, input).schema;
        text->column_names[input] = weir_arena_alloc(arena, weir_schema_count(schema) * sizeof(char *));
        for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
            const char *own = weir_schema_field(schema, i)->name;
            set_name(text->column_names[input], i, weir_flow_name(node, own, node->inputs[input][i], arena), own);
        }
    }
    uint32_t ncalls = weir_flow_is_aggregate(op) ? op->u.agg.ncalls : 0;
    text->call_names = weir_arena_alloc(arena, ncalls * sizeof(char *));
    for (uint32_t i = 0; i < ncalls; i++) {
        const char *alias = weir_flow_call_alias(node, i);
        set_name(text->call_names, i, alias != NULL ? alias : weir_flow_call_text(node, i, arena), op->u.agg.calls[i].name);
    }
    return text;
}

void weir_state_text_destroy(struct weir_state_text *text)
{
    weir_matcher_destroy(text->matcher);
    weir_buf_fini(&text->row);
    weir_buf_fini(&text->plain_key);
    weir_buf_fini(&text->formatted);
    weir_buf_fini(&text->visible);
    weir_arena_destroy(text->entry_arena);
    weir_arena_destroy(text->arena);
    weir_free(text);
}

/* --- members ----------------------------------------------------------------------------------- */

/* A long text ends in its hash, so that a comparison still tells two of them apart. */
static void put_string(struct weir_state_text *text, struct weir_slice string)
{
    weir_buf_clear(&text->visible);
    weir_visible_put(&text->visible, weir_slice(string.data, string.len < SHOWN_BYTES_MAX ? string.len : SHOWN_BYTES_MAX), true);
    if (string.len > SHOWN_BYTES_MAX) {
        weir_buf_put_fmt(&text->visible, "... (%zu bytes, hash %016" PRIx64 ")", string.len, weir_hash_slice(string, 0));
    }
    uint8_t *to = weir_buf_reserve(&text->row, WEIR_JSON_STRING_BYTES_MAX(text->visible.len));
    text->row.len += (size_t)(weir_json_write_string(weir_buf_slice(&text->visible), to) - to);
}

static void put_name(struct weir_state_text *text, const char *name)
{
    weir_assert(text->row.len > 0);
    weir_buf_put_str(&text->row, text->row.data[text->row.len - 1] == '{' ? "" : ",");
    put_string(text, weir_slice_str(name));
    weir_buf_put_u8(&text->row, ':');
}

static void put_number(struct weir_state_text *text, const char *name, int64_t number)
{
    put_name(text, name);
    weir_buf_put_fmt(&text->row, "%" PRId64, number);
}

static void put_hex(struct weir_state_text *text, const char *name, struct weir_slice bytes)
{
    weir_buf_clear(&text->formatted);
    for (size_t i = 0; i < bytes.len; i++) {
        weir_buf_put_fmt(&text->formatted, "%02x", bytes.data[i]);
    }
    if (bytes.len > 0) {
        put_name(text, name);
        put_string(text, weir_buf_slice(&text->formatted));
    }
}

/* Integers are numbers, and all other values are texts as SQL prints them. */
static void put_boxed(struct weir_state_text *text, const char *name, struct weir_value value)
{
    weir_buf_clear(&text->formatted);
    weir_value_format(&value, &text->formatted);
    put_name(text, name);
    if (value.is_null) {
        weir_buf_put_str(&text->row, "null");
    } else if (weir_type_is_integer(value.type.id)) {
        weir_buf_put_slice(&text->row, weir_buf_slice(&text->formatted));
    } else {
        put_string(text, weir_buf_slice(&text->formatted));
    }
}

static void put_column(struct weir_state_text *text, const char *name, const struct weir_column *col)
{
    put_boxed(text, name, weir_value_get(col, 0));
}

/* --- keys -------------------------------------------------------------------------------------- */

static bool is_named(const struct weir_shown_entry *entry, const char *prefix)
{
    return strncmp(entry->desc->name, prefix, strlen(prefix)) == 0;
}

static bool is_waiting_row(const struct weir_shown_entry *entry)
{
    return entry->desc->kind == WEIR_STATE_TIMERS && is_named(entry, "rows");
}

static uint32_t input_of(const struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    return text->op->right_input != NULL && (is_named(entry, "right") || is_named(entry, "versions"));
}

static bool put_key_columns(struct weir_state_text *text, uint32_t input, struct weir_slice key)
{
    struct weir_layout_input rows = weir_layout_input(text->op, input);
    struct weir_batch_builder builder;
    struct weir_error err;
    weir_batch_builder_init(&builder, rows.schema, 1, text->mem);
    builder.nrows = 1;
    bool decoded = weir_rowkey_decode(key, &builder, rows.keys.columns, rows.keys.count, 0, &err) == WEIR_OK;
    struct weir_batch *batch = decoded ? weir_batch_builder_finish(&builder) : NULL;
    for (uint32_t i = 0; decoded && i < rows.keys.count; i++) {
        put_column(text, text->column_names[input][rows.keys.columns[i]], &batch->cols[rows.keys.columns[i]]);
        weir_buf_put_fmt(&text->plain_key, "%.*s,", WEIR_SLICE_ARG(weir_buf_slice(&text->formatted)));
    }
    weir_batch_unref(batch);
    weir_batch_builder_fini(&builder);
    return decoded;
}

static bool is_by_columns(const struct weir_shown_entry *entry)
{
    return !is_waiting_row(entry) && !is_named(entry, "distinct") && !is_named(entry, "result") && !is_named(entry, "passings");
}

enum weir_shown_key weir_state_text_key_form(const struct weir_state_text *text, const struct weir_state_desc *desc)
{
    const struct weir_shown_entry entry = {.desc = desc};
    if (text->op->tag == WEIR_OP_SESSION_AGG && is_named(&entry, "accumulators")) {
        return WEIR_SHOWN_KEY_WITH_SESSION;
    }
    return is_by_columns(&entry) ? WEIR_SHOWN_KEY_COLUMNS : WEIR_SHOWN_KEY_BYTES;
}

/* A row that waits for a process function has its key within it. */
static struct weir_slice key_of(const struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    struct weir_held_row held;
    bool is_queued = weir_op_is_process(text->op) && entry->desc->kind == WEIR_STATE_TIMERS;
    return is_queued && weir_held_row_decode(entry->key, &held) ? held.key : entry->key;
}

static void put_key(struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    if (entry->desc != NULL && is_named(entry, "broadcast")) {
        return;
    }
    struct weir_slice key = key_of(text, entry);
    if (entry->desc == NULL) {
        put_name(text, "$split");
        put_string(text, key);
        weir_buf_put_fmt(&text->plain_key, "%.*s,", WEIR_SLICE_ARG(key));
        return;
    }
    enum weir_shown_key form = weir_state_text_key_form(text, entry->desc);
    bool has_session = form == WEIR_SHOWN_KEY_WITH_SESSION && key.len >= sizeof(int64_t);
    key.len -= has_session ? sizeof(int64_t) : 0;
    if (form == WEIR_SHOWN_KEY_BYTES || !put_key_columns(text, input_of(text, entry), key)) {
        put_hex(text, "$bytes", key);
    }
    if (has_session) {
        put_hex(text, "$session", weir_slice(key.data + key.len, sizeof(int64_t)));
    }
    if (entry->space != 0) {
        put_number(text, "$until_ms", entry->space);
    }
}

/* --- values ------------------------------------------------------------------------------------ */

/* The fields of a user's accumulator, as "name.field". Only a session can have several states. */
static void put_user_states(struct weir_state_text *text, const char *call_name, const struct weir_batch *states)
{
    for (uint16_t row = 0; row < states->nrows; row++) {
        struct weir_batch *state = weir_batch_repeat(states, &row, 1);
        for (uint32_t i = 0; i < state->ncols; i++) {
            const char *field = weir_schema_field(state->schema, i)->name;
            char *name = states->nrows == 1 ? weir_strfmt("%s.%s", call_name, field) : weir_strfmt("%s[%d].%s", call_name, row + 1, field);
            put_column(text, name, &state->cols[i]);
            weir_free(name);
        }
        weir_batch_unref(state);
    }
}

static void put_aggregates(struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    const struct weir_opspec *op = text->op;
    const struct weir_agg_state_options *options = entry->desc->codec.ctx;
    for (uint32_t i = 0; weir_agg_payload_rows(entry->payload) > 0 && i < op->u.agg.ncalls; i++) {
        if (op->u.agg.window.kind == WEIR_WINDOW_HOP && op->u.agg.calls[i].expr->distinct) {
            continue; /* a slice has no such count (hop_distinct.h) */
        }
        struct weir_batch *shown = NULL;
        struct weir_error err;
        if (weir_agg_set_show(options->set, entry->payload, i, &shown, &err) != WEIR_OK) {
            put_name(text, "$error");
            put_string(text, weir_slice_str(err.text));
            break;
        }
        if (op->u.agg.calls[i].expr->user == NULL) {
            put_column(text, text->call_names[i], &shown->cols[0]);
        } else if (shown != NULL) {
            put_user_states(text, text->call_names[i], shown);
        }
        weir_batch_unref(shown);
    }
    put_number(text, "$rows", weir_agg_payload_rows(entry->payload));
}

/* The oldest partial matches of a partition, each with what it has measured so far. False if they
 * cannot be read. */
static bool put_partial_matches(struct weir_state_text *text, struct weir_slice bytes)
{
    const struct weir_recognize_spec *spec = text->op->u.own;
    struct weir_error err;
    if (text->matcher == NULL && weir_matcher_create(text->op, text->mem, &text->matcher, &err) != WEIR_OK) {
        weir_matcher_destroy(text->matcher);
        text->matcher = NULL;
    }
    if (text->matcher == NULL || weir_matcher_load(text->matcher, bytes, &err) != WEIR_OK) {
        return false;
    }
    put_number(text, "$count", weir_matcher_count(text->matcher));
    put_name(text, "$oldest");
    weir_buf_put_u8(&text->row, '[');
    for (uint32_t i = 0; i < weir_matcher_count(text->matcher) && i < SHOWN_PARTIALS_MAX; i++) {
        struct weir_partial_view view;
        bool is_read = weir_matcher_view(text->matcher, i, &view, &err) == WEIR_OK;
        weir_buf_put_str(&text->row, i == 0 ? "{" : ",{");
        put_name(text, is_read ? "$at" : "$error");
        put_string(text, weir_slice_str(!is_read ? err.text : view.variable != NULL ? view.variable : "(complete)"));
        for (uint32_t c = spec->partition.count; is_read && c < spec->measures.count; c++) {
            put_column(text, weir_schema_field(text->op->output, c)->name, &view.measures->cols[c]);
        }
        weir_buf_put_u8(&text->row, '}');
        weir_batch_unref(view.measures);
    }
    weir_buf_put_u8(&text->row, ']');
    /* A comparison of two savepoints is to notice also what is not shown. */
    put_name(text, "$hash");
    weir_buf_put_fmt(&text->row, "\"%016" PRIx64 "\"", weir_hash_slice(bytes, 0));
    return true;
}

static struct weir_slice last_bytes(struct weir_slice bytes, size_t count)
{
    return count > bytes.len ? weir_slice(NULL, 0) : weir_slice(bytes.data + bytes.len - count, count);
}

/* The row of the operator's input that an entry holds, or nothing. Each operator's file says where. */
static struct weir_slice find_row(const struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    const struct weir_opspec *op = text->op;
    struct weir_state_item item = entry->item;
    if (op->tag == WEIR_OP_JOIN) {
        const struct weir_join_side *side = &((const struct weir_join_spec *)op->u.own)->sides[input_of(text, entry)];
        return side->inserts ? item.value : last_bytes(item.order, item.order.len - (weir_join_is_ordered(&side->range) ? sizeof(int64_t) : 0));
    }
    if (op->tag == WEIR_OP_RANK && !((const struct weir_rank_spec *)op->u.own)->inserts && item.value.len == sizeof(uint32_t)) {
        return last_bytes(item.order, item.order.len - weir_le_get_u32(item.value.data));
    }
    if (op->tag == WEIR_OP_LIVE_SESSIONS) {
        return last_bytes(item.order, item.order.len - sizeof(int64_t));
    }
    if (op->tag == WEIR_OP_TIME_SORT && entry->key.len >= sizeof(uint32_t)) {
        size_t end = entry->key.len - sizeof(uint32_t);
        return last_bytes(weir_slice(entry->key.data, end), weir_le_get_u32(entry->key.data + end));
    }
    if (op->tag == WEIR_OP_AS_OF && is_waiting_row(entry)) {
        struct weir_reader key = weir_reader(entry->key);
        (void)weir_read_raw(&key, 2 * sizeof(int64_t));
        (void)weir_read_bytes(&key);
        return key.rest;
    }
    if (is_named(entry, "rows") || is_named(entry, "live") || is_named(entry, "winners") || is_named(entry, "versions")) {
        return item.value;
    }
    return is_named(entry, "weights") ? item.order : is_named(entry, "result") ? entry->key : weir_slice(NULL, 0);
}

static bool put_row(struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    const struct weir_schema *schema = weir_layout_input(text->op, input_of(text, entry)).schema;
    struct weir_slice row = find_row(text, entry);
    struct weir_column *cols = weir_calloc(weir_schema_count(schema), sizeof(*cols));
    struct weir_error err;
    bool decoded = row.len > 0 && weir_rowbytes_decode(schema, &row, 1, NULL, text->mem, cols, &err) == WEIR_OK;
    for (uint32_t i = 0; decoded && i < weir_schema_count(schema); i++) {
        put_column(text, text->column_names[input_of(text, entry)][i], &cols[i]);
        weir_column_unref(&cols[i]);
    }
    weir_free(cols);
    return decoded;
}

/* Positions and plain payloads are mostly a few 64-bit numbers, such as an offset. */
static void put_numbers(struct weir_state_text *text, const char *name, struct weir_slice bytes)
{
    size_t count = bytes.len / sizeof(int64_t);
    if (count == 0 || count > POSITION_NUMBERS_MAX || bytes.len % sizeof(int64_t) != 0) {
        put_hex(text, name, bytes);
        return;
    }
    put_name(text, name);
    weir_buf_put_str(&text->row, count > 1 ? "[" : "");
    for (size_t i = 0; i < count; i++) {
        weir_buf_put_fmt(&text->row, "%s%" PRId64, i > 0 ? "," : "", (int64_t)weir_le_get_u64(bytes.data + i * sizeof(int64_t)));
    }
    weir_buf_put_str(&text->row, count > 1 ? "]" : "");
}

static void put_payload(struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    const struct weir_state_codec *codec = &entry->desc->codec;
    struct weir_buf encoded = {0};
    if (codec->encode != NULL) {
        codec->encode(codec->ctx, entry->payload, &encoded);
    } else {
        weir_buf_put(&encoded, entry->payload, entry->desc->payload_bytes);
    }
    put_numbers(text, "$payload", weir_buf_slice(&encoded));
    weir_buf_fini(&encoded);
}

static void put_items(struct weir_state_text *text, const struct weir_schema *schema, struct weir_slice row)
{
    for (uint32_t i = 0; row.len > 0 && i < weir_schema_count(schema); i++) {
        const struct weir_field *field = weir_schema_field(schema, i);
        put_boxed(text, field->name, weir_item_value(weir_rowbytes_item(schema, row, i), field->type));
    }
}

/* Lists the parts by their source, since their stored order differs between two runs. */
static bool put_assembly(struct weir_state_text *text, struct weir_slice bytes)
{
    struct weir_assembly assembly = {.spec = text->op->u.own};
    bool is_read = weir_assembly_decode(&assembly, bytes);
    for (uint32_t source = 0; is_read && source <= assembly.spec->narms; source++) {
        weir_arena_reset(text->entry_arena);
        put_name(text, source == 0 ? "$rows" : weir_arena_fmt(text->entry_arena, "$join%u", source - 1));
        weir_buf_put_u8(&text->row, '[');
        for (size_t i = 0, shown = 0; i < assembly.count; i++) {
            if (assembly.parts[i].source == source) {
                weir_buf_put_str(&text->row, shown++ == 0 ? "{" : ",{");
                put_items(text, source == 0 ? text->op->input : assembly.spec->arms[source - 1].values, assembly.parts[i].row);
                put_number(text, "$count", assembly.parts[i].weight);
                weir_buf_put_u8(&text->row, '}');
            }
        }
        weir_buf_put_u8(&text->row, ']');
    }
    weir_assembly_fini(&assembly);
    return is_read;
}

static bool is_map_entry(const struct weir_shown_entry *entry)
{
    return is_named(entry, "entries") || is_named(entry, "broadcast");
}

static bool put_map_entry(struct weir_state_text *text, const struct weir_process_maps *maps, struct weir_state_item item)
{
    struct weir_user_entry entry;
    const struct weir_function_map *map = weir_process_entry_decode(maps, item, text->entry_arena, &entry);
    if (map == NULL || (map->sort == WEIR_MAP_SORT_LIST && entry.key.len != sizeof(uint64_t))) {
        return false;
    }
    put_name(text, map->sort == WEIR_MAP_SORT_LIST ? "$list" : "$map");
    put_string(text, weir_slice_str(map->name));
    if (map->sort == WEIR_MAP_SORT_LIST) {
        put_number(text, "index", (int64_t)__builtin_bswap64(weir_le_get_u64(entry.key.data)));
    } else {
        put_boxed(text, "key", weir_item_value((struct weir_item){.bytes = entry.key}, map->key));
    }
    put_boxed(text, "value", weir_item_value(entry.value, map->value));
    return true;
}

/* False if the entry cannot be read. */
static bool put_process_entry(struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    const struct weir_process_keys *keys = entry->desc->codec.ctx;
    struct weir_user_timer timer;
    struct weir_held_row held;
    struct weir_error err;
    weir_arena_reset(text->entry_arena);
    if (entry->desc->kind == WEIR_STATE_VALUE) {
        struct weir_slice row = entry->item.value;
        if (weir_process_keys_convert(keys, entry->payload, &row, text->entry_arena, &err) != WEIR_OK) {
            return false;
        }
        put_items(text, keys->fields.schema, row);
    } else if (entry->desc->kind == WEIR_STATE_TIMERS) {
        if (keys == NULL || !weir_held_row_decode(entry->key, &held) ||
            weir_process_layouts_convert(&keys->tables[held.table], held.layout, &held.row, text->entry_arena, &err) != WEIR_OK) {
            return false;
        }
        put_items(text, keys->tables[held.table].schema, held.row);
        put_number(text, "$due_ms", entry->due_ms);
    } else if (is_named(entry, "timers") && weir_process_timer_decode(entry->item.order, &timer)) {
        put_name(text, "$name");
        put_string(text, timer.name);
        put_number(text, timer.clock == WEIR_USER_EVENT_TIME ? "$event_time_ms" : "$processing_time_ms", timer.time_ms);
    } else {
        return is_map_entry(entry) && put_map_entry(text, entry->desc->codec.ctx, entry->item);
    }
    return true;
}

/* True for what a process function keeps only to find its timers, in which two runs may differ, and
 * for the entries of a map that was removed. */
static bool is_hidden(const struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    struct weir_user_timer timer;
    if (!weir_op_is_process(text->op)) {
        return false;
    }
    struct weir_user_entry ignored;
    if (is_map_entry(entry)) {
        return weir_process_entry_decode(entry->desc->codec.ctx, entry->item, text->entry_arena, &ignored) == NULL;
    }
    return (entry->desc->kind == WEIR_STATE_TIMERS && entry->key.len > 0 && entry->key.data[0] == WEIR_WAKE_UP) ||
           (entry->desc->kind == WEIR_STATE_VALUE && entry->item.value.len == 0) ||
           (is_named(entry, "timers") && !weir_process_timer_decode(entry->item.order, &timer));
}

static void put_value(struct weir_state_text *text, const struct weir_shown_entry *entry)
{
    if (entry->desc == NULL) {
        put_numbers(text, "$position", entry->item.value);
        return;
    }
    if (weir_flow_is_aggregate(text->op) && is_named(entry, "accumulators")) {
        put_aggregates(text, entry);
        return;
    }
    if (text->op->tag == WEIR_OP_RECOGNIZE && is_named(entry, "partial_matches") && put_partial_matches(text, entry->item.value)) {
        return;
    }
    if (weir_op_is_process(text->op) && put_process_entry(text, entry)) {
        return;
    }
    if (text->op->tag == WEIR_OP_ASSEMBLE && put_assembly(text, entry->item.value)) {
        return;
    }
    if (!put_row(text, entry)) {
        put_hex(text, "$order", entry->item.order);
        put_hex(text, "$bytes", entry->item.value);
    }
    switch (entry->desc->kind) {
    case WEIR_STATE_VALUE: put_payload(text, entry); break;
    case WEIR_STATE_MAP: put_number(text, "$count", entry->item.count); break;
    case WEIR_STATE_TIMERS: put_number(text, "$due_ms", entry->due_ms); break;
    }
}

struct weir_slice weir_state_text_row(struct weir_state_text *text, const struct weir_shown_entry *entry,
                                      const char *wanted_key)
{
    if (is_hidden(text, entry)) {
        return weir_slice(NULL, 0);
    }
    weir_buf_clear(&text->row);
    weir_buf_clear(&text->plain_key);
    weir_buf_put_fmt(&text->row, "{\"state\":\"%s\",\"key\":{", entry->desc == NULL ? "splits" : entry->desc->name);
    put_key(text, entry);
    text->plain_key.len -= text->plain_key.len > 0;
    if (wanted_key != NULL && !weir_slice_eq_str(weir_buf_slice(&text->plain_key), wanted_key)) {
        return weir_slice(NULL, 0);
    }
    weir_buf_put_str(&text->row, "},\"value\":{");
    put_value(text, entry);
    weir_buf_put_str(&text->row, "}}");
    return weir_buf_slice(&text->row);
}
