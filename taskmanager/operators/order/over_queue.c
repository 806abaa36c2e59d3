#include "taskmanager/operators/order/over_queue.h"

#include "common/base/assert.h"
#include "common/data/sortkey.h"
#include "taskmanager/state/state_pages.h"

enum { PLACE_BYTES = sizeof(uint32_t) + WEIR_SORTKEY_I64_BYTES, CHANGES_MAX = 128 };

/* One end of the values in the MAP. */
struct stored_end {
    int64_t bound; /* the values beyond this position were popped */
    bool is_read;
    struct weir_over_value value;
    struct weir_buf bytes; /* a copy, since other aggregates edit the MAP */
};

struct weir_over_queue {
    const struct weir_over_values *values;
    uint32_t prefix;
    uint32_t changes;
    bool has_none_stored;
    struct stored_end ends[2];
    struct weir_buf encoded;
    uint32_t first, end; /* of the pushed values, which follow the stored ones */
    struct weir_over_value pushed[CHANGES_MAX];
};

void weir_over_item_encode(struct weir_buf *out, struct weir_slice item)
{
    if (item.data != NULL) {
        weir_buf_put_u8(out, 1);
        weir_buf_put_slice(out, item);
    }
}

struct weir_slice weir_over_item_decode(struct weir_slice stored)
{
    return stored.len == 0 ? weir_slice(NULL, 0) : weir_slice(stored.data + 1, stored.len - 1);
}

static void reset(struct weir_over_queue *queue)
{
    queue->changes = queue->first = queue->end = 0;
    queue->has_none_stored = queue->ends[WEIR_QUEUE_FRONT].is_read = queue->ends[WEIR_QUEUE_BACK].is_read = false;
    queue->ends[WEIR_QUEUE_FRONT].bound = 0;
    queue->ends[WEIR_QUEUE_BACK].bound = INT64_MAX;
}

struct weir_over_queue *weir_over_queue_create(const struct weir_over_values *values, uint32_t prefix)
{
    struct weir_over_queue *queue = weir_calloc(1, sizeof(*queue));
    queue->values = values;
    queue->prefix = prefix;
    reset(queue);
    return queue;
}

void weir_over_queue_destroy(struct weir_over_queue *queue)
{
    if (queue != NULL) {
        weir_buf_fini(&queue->ends[WEIR_QUEUE_FRONT].bytes);
        weir_buf_fini(&queue->ends[WEIR_QUEUE_BACK].bytes);
        weir_buf_fini(&queue->encoded);
        weir_free(queue);
    }
}

static struct weir_slice place_of(const struct weir_over_queue *queue, int64_t position, uint8_t room[PLACE_BYTES])
{
    weir_le_put_u32(room, queue->prefix);
    weir_sortkey_put_i64(room + sizeof(uint32_t), position);
    return weir_slice(room, PLACE_BYTES);
}

static bool read_end(struct weir_over_queue *queue, enum weir_queue_end end)
{
    struct stored_end *stored = &queue->ends[end];
    uint8_t room[PLACE_BYTES];
    struct weir_state_page page;
    if (!weir_state_find_page(queue->values->map, &queue->values->key, place_of(queue, stored->bound, room), end == WEIR_QUEUE_BACK,
                              &page)) {
        return false;
    }
    struct weir_map_entry entry = weir_map_node_entry(&page.leaf, page.index);
    if (entry.order.len != PLACE_BYTES || weir_le_get_u32(entry.order.data) != queue->prefix) {
        return false;
    }
    weir_buf_clear(&stored->bytes);
    weir_buf_put_slice(&stored->bytes, entry.value);
    stored->value.position = weir_sortkey_get_i64(entry.order.data + sizeof(uint32_t));
    stored->value.item = weir_over_item_decode(weir_buf_slice(&stored->bytes));
    stored->is_read = true;
    return stored->value.position < INT64_MAX;
}

const struct weir_over_value *weir_over_queue_peek(struct weir_over_queue *queue, enum weir_queue_end end)
{
    bool has_pushed = queue->first < queue->end;
    if (end == WEIR_QUEUE_BACK && has_pushed) {
        return &queue->pushed[queue->end - 1];
    }
    const struct stored_end *stored = &queue->ends[end];
    if (!queue->has_none_stored && (stored->is_read || read_end(queue, end)) &&
        stored->value.position >= queue->ends[WEIR_QUEUE_FRONT].bound && stored->value.position <= queue->ends[WEIR_QUEUE_BACK].bound) {
        return &stored->value;
    }
    queue->has_none_stored = true;
    return has_pushed ? &queue->pushed[queue->first] : NULL;
}

static enum weir_rc count_change(struct weir_over_queue *queue, struct weir_error *err)
{
    return ++queue->changes < CHANGES_MAX ? WEIR_OK : weir_over_queue_write(queue, err);
}

enum weir_rc weir_over_queue_pop(struct weir_over_queue *queue, enum weir_queue_end end, struct weir_error *err)
{
    struct stored_end *stored = &queue->ends[end];
    if (end == WEIR_QUEUE_BACK && queue->first < queue->end) {
        queue->end--;
    } else if (queue->has_none_stored) {
        weir_assert(queue->first < queue->end);
        queue->first++;
    } else {
        weir_assert(stored->is_read);
        stored->bound = stored->value.position + (end == WEIR_QUEUE_FRONT ? 1 : -1);
        stored->is_read = false;
    }
    return count_change(queue, err);
}

enum weir_rc weir_over_queue_push(struct weir_over_queue *queue, int64_t position, struct weir_slice item, struct weir_error *err)
{
    queue->pushed[queue->end++] = (struct weir_over_value){position, item};
    return count_change(queue, err);
}

static enum weir_rc erase(const struct weir_over_queue *queue, int64_t first, int64_t last, struct weir_error *err)
{
    uint8_t low[PLACE_BYTES], high[PLACE_BYTES];
    struct weir_state_range range = {.low = place_of(queue, first, low), .high = place_of(queue, last, high)};
    return weir_state_erase_range(queue->values->map, &queue->values->key, &range, err);
}

enum weir_rc weir_over_queue_write(struct weir_over_queue *queue, struct weir_error *err)
{
    int64_t low = queue->ends[WEIR_QUEUE_FRONT].bound, high = queue->ends[WEIR_QUEUE_BACK].bound;
    int64_t last_stored = queue->first < queue->end ? queue->pushed[queue->first].position - 1 : INT64_MAX;
    enum weir_rc rc = WEIR_OK;
    /* New values come first, so that the key is not removed only to be created again. */
    for (uint32_t i = queue->first; rc == WEIR_OK && i < queue->end; i++) {
        uint8_t room[PLACE_BYTES];
        weir_buf_clear(&queue->encoded);
        weir_over_item_encode(&queue->encoded, queue->pushed[i].item);
        struct weir_state_edit put = {
            .kind = WEIR_STATE_PUT, .order = place_of(queue, queue->pushed[i].position, room), .value = weir_buf_slice(&queue->encoded)};
        rc = weir_state_edit(queue->values->map, &queue->values->key, &put, err);
    }
    if (rc == WEIR_OK && high < INT64_MAX) {
        rc = erase(queue, high + 1, last_stored, err);
    }
    if (rc == WEIR_OK && low > 0) {
        rc = erase(queue, 0, low - 1, err);
    }
    reset(queue);
    return rc;
}

void weir_over_queue_scan(const struct weir_over_queue *queue, struct weir_state_scan *scan)
{
    weir_assert(queue->changes == 0);
    uint8_t low[PLACE_BYTES], high[PLACE_BYTES];
    struct weir_state_range range = {.low = place_of(queue, 0, low), .high = place_of(queue, INT64_MAX, high)};
    weir_state_scan_begin(scan, queue->values->map, &queue->values->key, 0, &range);
}
