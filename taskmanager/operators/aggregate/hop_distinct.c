#include "taskmanager/operators/aggregate/hop_distinct.h"

#include "common/base/assert.h"

enum { ROW_EFFORT = 64, KEY_EFFORT = 16, VIEW_KEY_BYTES = 24 };

_Static_assert(WEIR_HOP_COUNTED_WINDOWS_MAX <= UINT16_MAX, "struct coverage");

/* The windows of a block that have a value. The two ranges do not overlap. */
struct coverage {
    uint16_t leading, trailing;
};

struct counted_call {
    uint32_t number, column;
    struct weir_state *values, *counts;
    struct weir_state_walk walk; /* over the counts, while a window is read */
    struct weir_state_entry entry;
    bool has_entry;
};

struct weir_hop_distinct {
    const struct weir_op *op;
    const struct weir_agg_set *set;
    struct weir_slices slices;
    uint32_t block_windows;
    struct counted_call *calls;
    struct weir_window_count *results;
    uint32_t ncalls;
    uint32_t read_index; /* of the window being read, in its block */
};

/* --- blocks --- */

static uint32_t index_in_block(const struct weir_hop_distinct *hop, int64_t end_ms)
{
    int64_t index = (end_ms - hop->slices.size_ms - hop->slices.offset_ms) / hop->slices.slide_ms % hop->block_windows;
    return (uint32_t)(index < 0 ? index + hop->block_windows : index);
}

static int64_t block_of(const struct weir_hop_distinct *hop, int64_t end_ms)
{
    return end_ms + (hop->block_windows - 1 - index_in_block(hop, end_ms)) * hop->slices.slide_ms;
}

struct share {
    int64_t block;
    struct coverage coverage;
};

enum side { FIRST_BLOCK, SECOND_BLOCK };

/* The windows that hold a slice, in one of its two blocks. The second may have none. */
static struct share share_of(const struct weir_hop_distinct *hop, int64_t slice_end_ms, enum side side)
{
    int64_t first_ms = weir_slices_first_window(&hop->slices, slice_end_ms), block = block_of(hop, first_ms);
    if (side == FIRST_BLOCK) {
        return (struct share){block, {.trailing = (uint16_t)(hop->block_windows - index_in_block(hop, first_ms))}};
    }
    int64_t leading = (weir_slices_last_window(&hop->slices, slice_end_ms) - block) / hop->slices.slide_ms;
    weir_assert(leading >= 0 && leading <= hop->block_windows);
    return (struct share){block + hop->block_windows * hop->slices.slide_ms, {.leading = (uint16_t)leading}};
}

/* --- the states --- */

static struct counted_call declare_call(const struct weir_hop_distinct *hop, uint32_t number)
{
    const struct weir_expr *arg = hop->op->spec->u.agg.calls[number].expr->args[0];
    weir_assert(arg->kind == WEIR_EXPR_COLUMN);
    uint32_t group_bytes = weir_agg_key_bytes(hop->op->spec);
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_state_desc values = {
        .name = weir_arena_fmt(arena, "distinct-%u", number),
        .shape = weir_arena_fmt(arena, "blocks of %u windows", hop->block_windows),
        .key_bytes = group_bytes + 1 + (weir_type_is_view(arg->type.id) ? VIEW_KEY_BYTES : weir_type_width(arg->type.id)),
        .payload_bytes = sizeof(struct coverage),
    };
    const struct weir_state_desc counts = {
        .name = weir_arena_fmt(arena, "counts-%u", number),
        .shape = values.shape,
        .key_bytes = group_bytes,
        .payload_bytes = hop->block_windows * (uint32_t)sizeof(uint32_t),
        .is_partition_key = true,
    };
    struct counted_call call = {.number = number, .column = arg->column, .values = weir_states_add(hop->op->ctx->states, &values)};
    call.counts = weir_states_add(hop->op->ctx->states, &counts);
    weir_arena_destroy(arena);
    return call;
}

struct weir_hop_distinct *weir_hop_distinct_create(const struct weir_op *op, const struct weir_agg_set *set, struct weir_slices slices)
{
    uint32_t ncalls = op->spec->u.agg.ncalls;
    struct weir_hop_distinct *hop = weir_malloc(sizeof(*hop));
    *hop = (struct weir_hop_distinct){.op = op,
                                      .set = set,
                                      .slices = slices,
                                      .block_windows = (uint32_t)(slices.size_ms / slices.slide_ms),
                                      .calls = weir_calloc(ncalls, sizeof(*hop->calls)),
                                      .results = weir_calloc(ncalls, sizeof(*hop->results))};
    for (uint32_t i = 0; i < ncalls; i++) {
        if (op->spec->u.agg.calls[i].expr->distinct) {
            hop->calls[hop->ncalls++] = declare_call(hop, i);
        }
    }
    if (hop->ncalls == 0) {
        weir_hop_distinct_destroy(hop);
        return NULL;
    }
    return hop;
}

void weir_hop_distinct_destroy(struct weir_hop_distinct *hop)
{
    if (hop == NULL) {
        return;
    }
    for (uint32_t i = 0; i < hop->ncalls; i++) {
        weir_state_walk_fini(&hop->calls[i].walk);
    }
    weir_free(hop->results);
    weir_free(hop->calls);
    weir_free(hop);
}

/* --- adding rows --- */

struct range {
    uint32_t first, end;
};

/* One call's work on a batch. Each array has room for all rows. */
struct adding {
    const struct weir_agg_rows *rows;
    int64_t fired_ms;
    struct weir_slice *value_keys; /* by row; empty if the call ignores the row */
    /* The keys that are looked up next. */
    uint64_t *hashes;
    struct weir_slice *keys;
    int64_t *blocks;
    uint8_t **payloads;
    uint16_t *picked;
    struct coverage *wanted;
    struct range *gained;
};

static void make_value_keys(const struct weir_hop_distinct *hop, const struct counted_call *call, const struct adding *adding,
                            struct weir_arena *arena)
{
    const struct weir_agg_rows *rows = adding->rows;
    const struct weir_slice *values = weir_rowkeys_encode(rows->batch, &call->column, 1, arena);
    memset(adding->value_keys, 0, rows->keys.count * sizeof(*adding->value_keys));
    for (uint32_t i = 0, count = weir_agg_set_passed(hop->set, call->number, adding->picked); i < count; i++) {
        uint32_t row = adding->picked[i];
        if (weir_column_is_null(&rows->batch->cols[call->column], weir_agg_rows_physical(rows, row))) {
            continue;
        }
        struct weir_slice group = rows->keys.key[row];
        uint8_t *key = weir_arena_alloc(arena, group.len + values[row].len);
        if (group.len > 0) {
            memcpy(key, group.data, group.len);
        }
        memcpy(key + group.len, values[row].data, values[row].len);
        adding->value_keys[row] = weir_slice(key, group.len + values[row].len);
    }
}

/* Lists the values' keys in one of their two blocks, and returns their number. */
static uint32_t list_values(const struct weir_hop_distinct *hop, const struct adding *adding, enum side side)
{
    const struct weir_agg_rows *rows = adding->rows;
    struct share share = {0};
    uint32_t count = 0;
    for (uint32_t row = 0; row < rows->keys.count; row++) {
        if (row == 0 || rows->slice_ends[row] != rows->slice_ends[row - 1]) {
            share = share_of(hop, rows->slice_ends[row], side);
        }
        adding->picked[count] = (uint16_t)row;
        adding->hashes[count] = rows->keys.hash[row];
        adding->keys[count] = adding->value_keys[row];
        adding->blocks[count] = share.block;
        adding->wanted[count] = share.coverage;
        count += adding->value_keys[row].len > 0 && share.block > adding->fired_ms && share.coverage.leading + share.coverage.trailing > 0;
    }
    return count;
}

/* Returns the windows that did not have the value before. `wanted` has only one of its two ranges. */
static struct range cover(struct coverage *coverage, struct coverage wanted, uint32_t windows)
{
    struct range gap = {coverage->leading, coverage->trailing < windows ? windows - coverage->trailing : 0};
    if (wanted.leading > coverage->leading) {
        coverage->leading = (uint16_t)(wanted.leading < gap.end ? wanted.leading : gap.end);
        return (struct range){gap.first, coverage->leading};
    }
    if (wanted.trailing > coverage->trailing) {
        gap.first = windows - wanted.trailing > gap.first ? windows - wanted.trailing : gap.first;
        coverage->trailing = (uint16_t)(windows - gap.first);
        return gap;
    }
    return (struct range){0};
}

static enum weir_rc add_to_block(const struct weir_hop_distinct *hop, const struct counted_call *call, const struct adding *adding,
                                 enum side side, struct weir_error *err)
{
    uint32_t listed = list_values(hop, adding, side);
    struct weir_state_rows keys = {.hashes = adding->hashes, .keys = adding->keys, .spaces = adding->blocks, .count = listed};
    if (weir_state_get(call->values, &keys, adding->payloads, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    keys.count = 0;
    for (uint32_t i = 0; i < listed; i++) {
        struct range gained = cover((struct coverage *)adding->payloads[i], adding->wanted[i], hop->block_windows);
        adding->hashes[keys.count] = adding->hashes[i];
        adding->keys[keys.count] = adding->rows->keys.key[adding->picked[i]];
        adding->blocks[keys.count] = adding->blocks[i];
        adding->gained[keys.count] = gained;
        keys.count += gained.first < gained.end;
    }
    if (weir_state_get(call->counts, &keys, adding->payloads, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < keys.count; i++) {
        uint32_t *counts = (uint32_t *)adding->payloads[i];
        struct range gained = adding->gained[i];
        for (uint32_t window = gained.first; window < gained.end; window++) {
            counts[window]++;
        }
    }
    hop->op->ctx->effort->spent += (uint64_t)listed * ROW_EFFORT + (uint64_t)keys.count * hop->block_windows / 4;
    return WEIR_OK;
}

enum weir_rc weir_hop_distinct_add(struct weir_hop_distinct *hop, const struct weir_agg_rows *rows, int64_t fired_ms,
                                   struct weir_arena *arena, struct weir_error *err)
{
    if (hop == NULL) {
        return WEIR_OK;
    }
    size_t count = rows->keys.count;
    const struct adding adding = {.rows = rows,
                                  .fired_ms = fired_ms,
                                  .value_keys = weir_arena_alloc(arena, count * sizeof(struct weir_slice)),
                                  .hashes = weir_arena_alloc(arena, count * sizeof(uint64_t)),
                                  .keys = weir_arena_alloc(arena, count * sizeof(struct weir_slice)),
                                  .blocks = weir_arena_alloc(arena, count * sizeof(int64_t)),
                                  .payloads = (uint8_t **)weir_arena_alloc(arena, count * sizeof(uint8_t *)),
                                  .picked = weir_arena_alloc(arena, count * sizeof(uint16_t)),
                                  .wanted = weir_arena_alloc(arena, count * sizeof(struct coverage)),
                                  .gained = weir_arena_alloc(arena, count * sizeof(struct range))};
    for (const struct counted_call *call = hop->calls; call < hop->calls + hop->ncalls; call++) {
        make_value_keys(hop, call, &adding, arena);
        if (add_to_block(hop, call, &adding, FIRST_BLOCK, err) != WEIR_OK ||
            add_to_block(hop, call, &adding, SECOND_BLOCK, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

/* --- reading a window --- */

void weir_hop_distinct_begin_window(struct weir_hop_distinct *hop, int64_t end_ms)
{
    if (hop == NULL) {
        return;
    }
    int64_t block = block_of(hop, end_ms);
    hop->read_index = index_in_block(hop, end_ms);
    for (struct counted_call *call = hop->calls; call < hop->calls + hop->ncalls; call++) {
        weir_assert(!call->has_entry);
        if (weir_state_spaces_before(call->counts, block + 1) > weir_state_spaces_before(call->counts, block)) {
            weir_state_walk_init(&call->walk, call->counts, block);
            call->has_entry = weir_state_walk_next(&call->walk, &call->entry);
        }
    }
}

struct weir_window_counts weir_hop_distinct_read(struct weir_hop_distinct *hop, const struct weir_state_entry *group)
{
    if (hop == NULL) {
        return (struct weir_window_counts){0};
    }
    for (uint32_t i = 0; i < hop->ncalls; i++) {
        struct counted_call *call = &hop->calls[i];
        while (call->has_entry && weir_state_compare(&call->entry, group) < 0) {
            call->has_entry = weir_state_walk_next(&call->walk, &call->entry);
            hop->op->ctx->effort->spent += KEY_EFFORT;
        }
        bool is_found = call->has_entry && weir_state_compare(&call->entry, group) == 0;
        hop->results[i] = (struct weir_window_count){call->number, is_found ? ((const uint32_t *)call->entry.payload)[hop->read_index] : 0};
    }
    return (struct weir_window_counts){hop->results, hop->ncalls};
}

void weir_hop_distinct_drop(struct weir_hop_distinct *hop, int64_t end_ms)
{
    for (uint32_t i = 0; hop != NULL && i < hop->ncalls; i++) {
        struct counted_call *call = &hop->calls[i];
        weir_state_walk_fini(&call->walk);
        call->walk = (struct weir_state_walk){0};
        call->has_entry = false;
        bool is_done = weir_state_drop(call->values, end_ms) && weir_state_drop(call->counts, end_ms);
        weir_assert(is_done); /* the payloads own nothing */
    }
}
