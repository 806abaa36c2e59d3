#include "taskmanager/connectors/cdc/cdc_details.h"

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/expr/scan.h"

#include <stdlib.h>

enum { VALUE_BYTES_MAX = 256 };

void weir__cdc_details_fini(struct weir_cdc_details *details)
{
    weir_free(details->items);
    *details = (struct weir_cdc_details){0};
}

static int order_of(uint64_t left, uint64_t right)
{
    return left < right ? -1 : left > right;
}

static int compare(const void *left_item, const void *right_item)
{
    const struct weir_cdc_detail *left = left_item, *right = right_item;
    if (left->is_label != right->is_label) {
        return left->is_label ? 1 : -1;
    }
    if (!left->is_label) {
        return order_of(left->id, right->id);
    }
    return left->type != right->type ? order_of(left->type, right->type) : order_of(left->value, right->value);
}

static const struct weir_cdc_detail *find(const struct weir_cdc_details *details, const struct weir_cdc_detail *wanted)
{
    return details->count > 0 ? bsearch(wanted, details->items, details->count, sizeof(*wanted), compare) : NULL;
}

static bool read_number(struct weir_slice *text, uint32_t *out_number)
{
    int64_t number = weir__scan_number(text, 10);
    *out_number = (uint32_t)number;
    return number >= 0 && number <= UINT32_MAX && weir__scan_word(text, " ");
}

static bool read_value(struct weir_slice text, uint64_t *out_hash)
{
    static const char digits[16] = {'0', '1', '2', '3', '4', '5', '6', '7', '8', '9', 'a', 'b', 'c', 'd', 'e', 'f'};
    uint8_t bytes[VALUE_BYTES_MAX] = {0};
    if (text.len % 2 != 0 || text.len / 2 > sizeof(bytes)) {
        return false;
    }
    for (size_t i = 0; i < text.len; i++) {
        const char *digit = memchr(digits, text.data[i], sizeof(digits));
        if (digit == NULL) {
            return false;
        }
        bytes[i / 2] = (uint8_t)(bytes[i / 2] << 4 | (digit - digits));
    }
    *out_hash = weir_hash_slice(weir_slice(bytes, text.len / 2), 0);
    return true;
}

bool weir__cdc_details_read(struct weir_cdc_details *details, struct weir_slice text)
{
    for (; text.len > 0; (void)weir__scan_bytes(&text, 1)) {
        struct weir_slice item = weir__scan_until(&text, ",");
        struct weir_cdc_detail detail = {.is_label = weir__scan_word(&item, "l ")};
        uint32_t is_of_default = 0;
        if (!(detail.is_label || weir__scan_word(&item, "c ")) || !read_number(&item, &detail.id) || !read_number(&item, &detail.type) ||
            !read_number(&item, &detail.writer) || !read_number(&item, &is_of_default) || !read_value(item, &detail.value)) {
            return false;
        }
        detail.is_of_default = is_of_default != 0;
        details->items = weir_vec_grow(details->items, &details->cap, sizeof(detail), details->count + 1);
        details->items[details->count++] = detail;
        details->ncolumns += !detail.is_label;
    }
    if (details->count > 0) {
        qsort(details->items, details->count, sizeof(*details->items), compare);
    }
    return true;
}

bool weir__cdc_details_are_harmless(const struct weir_cdc_details *before, const struct weir_cdc_details *now)
{
    bool are_harmless = before->rest_hash != 0 && before->rest_hash == now->rest_hash && before->ncolumns == now->ncolumns;
    for (size_t i = 0; are_harmless && i < before->count; i++) {
        const struct weir_cdc_detail *was = &before->items[i], *is = find(now, was);
        are_harmless = is != NULL && is->id == was->id && is->type == was->type && is->value == was->value &&
                       (is->writer == was->writer || is->is_of_default);
    }
    return are_harmless;
}

bool weir__cdc_details_allow(const struct weir_cdc_details *details, uint32_t column, struct weir_slice label)
{
    const struct weir_cdc_detail *of_column = find(details, &(struct weir_cdc_detail){.id = column});
    if (of_column == NULL || of_column->type == 0) {
        return true;
    }
    return find(details, &(struct weir_cdc_detail){.is_label = true, .type = of_column->type, .value = weir_hash_slice(label, 0)}) != NULL;
}
