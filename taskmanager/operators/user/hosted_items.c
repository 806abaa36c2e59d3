#include "taskmanager/operators/user/hosted_items.h"

#include "common/expr/callee.h"

enum weir_rc weir_hosted_items_read(struct weir_state *map, const struct weir_state_rows *owner, struct weir_reader *in,
                                    struct weir_buf *out, struct weir_error *err)
{
    uint32_t count_max = weir_read_u32(in);
    struct weir_state_range range = {.low = weir_read_bytes(in)};
    if (weir_read_u8(in) != 0) {
        range.high = range.low;
    }
    if (in->failed) {
        return weir_error_set(err, WEIR_CORRUPT, "a read of items is malformed");
    }
    struct weir_state_scan scan = {0};
    struct weir_state_item item;
    uint32_t count = 0;
    weir_buf_put_u32(out, 0);
    weir_state_scan_begin(&scan, map, owner, 0, &range);
    bool has_more = weir_state_scan_next(&scan, &item);
    for (; has_more && count < count_max && out->len < WEIR_USER_ENTRIES_BYTES_MAX; count++) {
        weir_buf_put_bytes(out, item.order);
        weir_buf_put_bytes(out, item.value);
        has_more = weir_state_scan_next(&scan, &item);
    }
    weir_state_scan_fini(&scan);
    weir_buf_set_u32(out, 0, count);
    weir_buf_put_u8(out, has_more);
    return WEIR_OK;
}

enum weir_rc weir_hosted_items_erase_some(struct weir_state *map, const struct weir_state_rows *owner, struct weir_buf *out,
                                          struct weir_error *err)
{
    struct weir_state_scan scan = {0};
    struct weir_state_item item;
    enum weir_rc rc = WEIR_OK;
    size_t bytes = 0;
    weir_state_scan_begin(&scan, map, owner, 0, NULL);
    while (rc == WEIR_OK && bytes < WEIR_USER_ENTRIES_BYTES_MAX && weir_state_scan_next(&scan, &item)) {
        bytes += 1 + item.order.len + item.value.len;
        struct weir_state_edit edit = {.kind = WEIR_STATE_ERASE, .order = item.order};
        rc = weir_state_edit(map, owner, &edit, err);
    }
    weir_state_scan_fini(&scan);
    weir_buf_put_u8(out, bytes >= WEIR_USER_ENTRIES_BYTES_MAX);
    return rc;
}
