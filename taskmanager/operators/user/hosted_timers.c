#include "taskmanager/operators/user/hosted_timers.h"

#include "common/base/heap.h"
#include "common/base/list.h"
#include "common/expr/callee.h"

struct group_key {
    int64_t space;
    uint64_t hash;
    uint8_t bytes[sizeof(uint32_t)];
    struct weir_slice key;
};

/* The result points into `storage`. */
static struct weir_state_rows row_of(const struct weir_op_ctx *ctx, int64_t space, uint32_t group, struct group_key *storage)
{
    storage->space = space;
    storage->hash = weir_key_hash_of_subtask(group, ctx->max_parallelism, ctx->max_parallelism);
    weir_le_put_u32(storage->bytes, group);
    storage->key = weir_slice(storage->bytes, sizeof(storage->bytes));
    return (struct weir_state_rows){.hashes = &storage->hash, .keys = &storage->key, .spaces = &storage->space, .count = 1};
}

void weir_hosted_timers_init(struct weir_hosted_timers *timers, const struct weir_op_ctx *ctx)
{
    timers->ctx = ctx;
    timers->map = weir_states_add(ctx->states, &(struct weir_state_desc){.name = "timers", .kind = WEIR_STATE_MAP});
}

enum weir_rc weir_hosted_timers_edit(const struct weir_hosted_timers *timers, int64_t space, uint32_t group, struct weir_slice timer,
                                     bool is_set, struct weir_error *err)
{
    struct group_key storage;
    const struct weir_state_rows row = row_of(timers->ctx, space, group, &storage);
    struct weir_state_edit edit = {.kind = is_set ? WEIR_STATE_PUT : WEIR_STATE_ERASE, .order = timer, .value = weir_slice_str("")};
    return weir_state_edit(timers->map, &row, &edit, err);
}

/* --- pages, which merge the scans of all key groups --- */

struct group_scan {
    struct weir_heap_node node;
    struct weir_state_scan scan;
    struct weir_state_item next;
};

static bool is_earlier(const struct weir_heap_node *a, const struct weir_heap_node *b)
{
    return weir_slice_cmp(WEIR_CONTAINER_OF(a, struct group_scan, node)->next.order,
                          WEIR_CONTAINER_OF(b, struct group_scan, node)->next.order) < 0;
}

static void push_next(struct weir_heap *heap, struct group_scan *group)
{
    if (weir_state_scan_next(&group->scan, &group->next)) {
        weir_heap_push(heap, &group->node);
    }
}

static void put_page(struct weir_heap *heap, struct weir_slice after, uint32_t count_max, struct weir_buf *out)
{
    uint32_t count = 0;
    weir_buf_put_u32(out, 0);
    while (heap->len > 0 && count < count_max && out->len < WEIR_USER_ENTRIES_BYTES_MAX) {
        struct group_scan *group = WEIR_CONTAINER_OF(weir_heap_pop(heap), struct group_scan, node);
        if (weir_slice_cmp(group->next.order, after) > 0) {
            weir_buf_put_bytes(out, group->next.order);
            count++;
        }
        push_next(heap, group);
    }
    weir_buf_set_u32(out, 0, count);
    weir_buf_put_u8(out, heap->len > 0);
}

enum weir_rc weir_hosted_timers_read(const struct weir_hosted_timers *timers, struct weir_reader *in, struct weir_buf *out,
                                     struct weir_error *err)
{
    const struct weir_op_ctx *ctx = timers->ctx;
    int64_t space = weir_read_i64(in);
    uint32_t count_max = weir_read_u32(in);
    const struct weir_state_range range = {.low = weir_read_bytes(in)};
    if (in->failed || space < 0) {
        return weir_error_set(err, WEIR_CORRUPT, "a read of timers is malformed");
    }
    uint32_t first = weir_key_group_first(ctx->conn.subtask, ctx->max_parallelism, ctx->conn.parallelism);
    uint32_t ngroups = weir_key_group_first(ctx->conn.subtask + 1, ctx->max_parallelism, ctx->conn.parallelism) - first;
    struct group_scan *groups = weir_calloc(ngroups, sizeof(*groups));
    struct weir_heap heap;
    weir_heap_init(&heap, is_earlier);
    for (uint32_t i = 0; i < ngroups; i++) {
        struct group_key storage;
        const struct weir_state_rows row = row_of(ctx, space, first + i, &storage);
        weir_state_scan_begin(&groups[i].scan, timers->map, &row, 0, &range);
        push_next(&heap, &groups[i]);
    }
    put_page(&heap, range.low, count_max, out);
    weir_heap_fini(&heap);
    for (uint32_t i = 0; i < ngroups; i++) {
        weir_state_scan_fini(&groups[i].scan);
    }
    weir_free(groups);
    return WEIR_OK;
}
