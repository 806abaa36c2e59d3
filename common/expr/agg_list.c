/*
 * The aggregates that keep values of any type: FIRST_VALUE, LAST_VALUE, SINGLE_VALUE, LISTAGG,
 * ARRAY_AGG, COLLECT, ARG_MIN, ARG_MAX and those of JSON. Each has a list of entries in the heap, which
 * is also its stored form:
 *
 *     i32 weight | u32 length, or all ones for NULL | the bytes of an item (nested.h)
 *
 * A value has the weight 1, except in COLLECT and with ORDER BY. These add up equal entries whenever a list has
 * grown by an eighth, so its size follows the number of different values, and most of it is sorted.
 */
#include "common/expr/agg_basic.h"

#include "common/base/vec.h"
#include "common/data/nested.h"

#include <stdlib.h>

enum { ENTRY_HEAD_BYTES = 8, UNSUMMED_BYTES = 256 };

struct list {
    uint64_t handle;       /* 0: no entries */
    int64_t weight;        /* of all entries */
    uint64_t summed_bytes; /* COLLECT: the length when equal entries were last added up */
};

struct entry {
    struct weir_item item;
    int64_t weight;
};

typedef enum weir_rc add_entry(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err);

/* --- lists ------------------------------------------------------------------------------------ */

static struct weir_reader open_list(const void *acc, const struct weir_agg_heap *heap)
{
    const struct list *list = acc;
    return weir_reader(list->handle == 0 ? weir_slice_str("") : weir__agg_heap_get(heap, list->handle));
}

static inline bool next_entry(struct weir_reader *reader, struct entry *out_entry)
{
    struct weir_slice rest = reader->rest;
    if (rest.len == 0) {
        return false;
    }
    uint32_t stored_len = rest.len < ENTRY_HEAD_BYTES ? 0 : weir_le_get_u32(rest.data + 4);
    size_t len = stored_len == UINT32_MAX ? 0 : stored_len;
    if (ENTRY_HEAD_BYTES + len > rest.len) {
        reader->failed = true;
        return false;
    }
    out_entry->weight = (int32_t)weir_le_get_u32(rest.data);
    out_entry->item = (struct weir_item){.is_null = stored_len == UINT32_MAX, .bytes = weir_slice(rest.data + ENTRY_HEAD_BYTES, len)};
    reader->rest = weir_slice(rest.data + ENTRY_HEAD_BYTES + len, rest.len - ENTRY_HEAD_BYTES - len);
    return true;
}

static enum weir_rc append(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    weir_assert(entry.weight == (int32_t)entry.weight);
    struct weir_slice bytes = entry.item.bytes;
    uint8_t *room = NULL;
    enum weir_rc rc = weir__agg_heap_extend(heap, &list->handle, ENTRY_HEAD_BYTES + bytes.len, &room, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    weir_le_put_u32(room, (uint32_t)entry.weight);
    weir_le_put_u32(room + 4, entry.item.is_null ? UINT32_MAX : (uint32_t)bytes.len);
    if (bytes.len > 0) {
        memcpy(room + ENTRY_HEAD_BYTES, bytes.data, bytes.len);
    }
    list->weight += entry.weight;
    return WEIR_OK;
}

static enum weir_rc add_all(struct list *list, struct weir_reader reader, add_entry *add, struct weir_agg_heap *heap,
                            struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    for (struct entry entry; rc == WEIR_OK && next_entry(&reader, &entry);) {
        rc = add(list, entry, heap, err);
    }
    return reader.failed ? weir_error_set(err, WEIR_CORRUPT, "the list of an aggregate ends within a value") : rc;
}

static void list_release(uint8_t *acc, struct weir_agg_heap *heap)
{
    struct list *list = ACC(struct list, acc);
    if (list->handle != 0) {
        weir__agg_heap_drop(heap, list->handle);
    }
    *list = (struct list){0};
}

static void list_encode(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_buf *out)
{
    weir_buf_put_slice(out, open_list(acc, heap).rest);
}

static enum weir_rc list_decode(struct weir_slice bytes, uint8_t *acc, struct weir_agg_heap *heap, struct weir_error *err)
{
    return add_all(ACC(struct list, acc), weir_reader(bytes), append, heap, err);
}

enum weir_rc weir__agg_put_nested(struct weir_nested_writer *writer, struct weir_column_builder *col, uint32_t row,
                                  struct weir_error *err)
{
    struct weir_slice value;
    bool fits = weir_nested_finish(writer, col->type, &value);
    if (fits) {
        weir_column_builder_put_str(col, row, value);
    }
    weir_nested_writer_fini(writer);
    return fits ? WEIR_OK : weir__agg_too_long(err);
}

/* Writes the text as a result, and frees it. */
static enum weir_rc put_text(struct weir_buf *text, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    bool fits = text->len <= WEIR_RECORD_BYTES_MAX;
    if (fits) {
        weir_column_builder_put_str(col, row, weir_buf_slice(text));
    }
    weir_buf_fini(text);
    return fits ? WEIR_OK : weir__agg_too_long(err);
}

/* --- FIRST_VALUE, LAST_VALUE, SINGLE_VALUE ---------------------------------------------------- */

static enum weir_rc add_first(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    return list->weight == 0 ? append(list, entry, heap, err) : WEIR_OK;
}

static enum weir_rc add_last(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    *list = (struct list){.handle = weir__agg_heap_put(heap, list->handle, weir_slice_str(""))};
    return append(list, entry, heap, err);
}

/* A second value is no error yet, since the first may be retracted before a result is needed. */
static enum weir_rc add_single(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    return list->weight < 2 ? append(list, entry, heap, err) : WEIR_OK;
}

static enum weir_rc put_only(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    struct entry entry = {.item.is_null = true};
    if (next_entry(&reader, &entry) && reader.rest.len > 0) {
        return weir_error_set(err, WEIR_DATA, "SINGLE_VALUE: a scalar subquery gave more than one row; aggregate its rows, "
                              "or use IN or a join");
    }
    struct weir_value value = weir_item_value(entry.item, col->type);
    weir_value_put(&value, col, row);
    return WEIR_OK;
}

/* --- LISTAGG, ARRAY_AGG ----------------------------------------------------------------------- */

/* If LISTAGG was given a separator, that is its first entry, with the weight 0. */
static enum weir_rc add_text(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    return entry.weight != 0 || list->handle == 0 ? append(list, entry, heap, err) : WEIR_OK;
}

/* Adds the fields of ROW(text, separator). */
static enum weir_rc add_separated_text(struct list *list, struct entry entry, struct weir_agg_heap *heap,
                                       struct weir_error *err)
{
    struct weir_nested fields = weir_nested_open(entry.item.bytes);
    enum weir_rc rc = add_text(list, (struct entry){weir_nested_item(&fields, 1), 0}, heap, err);
    return rc == WEIR_OK ? append(list, (struct entry){weir_nested_item(&fields, 0), 1}, heap, err) : rc;
}

static enum weir_rc put_joined(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    struct weir_slice separator = weir_slice_str(",");
    struct weir_buf text = {0};
    bool any = false;
    for (struct entry entry; text.len <= WEIR_RECORD_BYTES_MAX && next_entry(&reader, &entry);) {
        if (entry.weight == 0) {
            separator = entry.item.bytes;
            continue;
        }
        weir_buf_put(&text, separator.data, any ? separator.len : 0);
        weir_buf_put_slice(&text, entry.item.bytes);
        any = true;
    }
    if (!any) {
        weir_column_builder_put_null(col, row);
        return WEIR_OK;
    }
    return put_text(&text, col, row, err);
}

static enum weir_rc put_array(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    if (reader.rest.len == 0) {
        weir_column_builder_put_null(col, row);
        return WEIR_OK;
    }
    struct weir_nested_writer writer = {0};
    for (struct entry entry; next_entry(&reader, &entry);) {
        weir_nested_add(&writer, entry.item);
    }
    return weir__agg_put_nested(&writer, col, row, err);
}

/* --- COLLECT ---------------------------------------------------------------------------------- */

struct entries {
    struct entry *items;
    size_t count, cap;
};

static int compare_entries(const void *a, const void *b)
{
    return weir_slice_cmp(((const struct entry *)a)->item.bytes, ((const struct entry *)b)->item.bytes);
}

/* Sorts only the entries after the ascending ones at the front, and merges the two parts. */
static void sort_entries(struct entries entries, int (*compare)(const void *, const void *))
{
    struct entry *items = entries.items;
    size_t sorted = 1;
    while (sorted < entries.count && compare(&items[sorted - 1], &items[sorted]) <= 0) {
        sorted++;
    }
    if (sorted >= entries.count) {
        return;
    }
    size_t left = entries.count - sorted;
    struct entry *rest = memcpy(weir_malloc(left * sizeof(*rest)), items + sorted, left * sizeof(*rest));
    qsort(rest, left, sizeof(*rest), compare);
    for (size_t end = entries.count; left > 0;) {
        items[--end] = sorted > 0 && compare(&items[sorted - 1], &rest[left - 1]) > 0 ? items[--sorted] : rest[--left];
    }
    weir_free(rest);
}

/* The caller frees the items. */
static struct entries read_entries(struct weir_reader reader, int (*compare)(const void *, const void *))
{
    struct entries entries = {0};
    for (struct entry entry; next_entry(&reader, &entry);) {
        entries.items = weir_vec_grow(entries.items, &entries.cap, sizeof(entry), entries.count + 1);
        entries.items[entries.count++] = entry;
    }
    if (compare != NULL) {
        sort_entries(entries, compare);
    }
    return entries;
}

/* Gives each value once, with the sum of its weights. The caller frees the items, also after DATA. */
static enum weir_rc sum_entries(struct weir_reader reader, struct entries *sums, struct weir_error *err)
{
    *sums = read_entries(reader, compare_entries);
    size_t count = sums->count;
    sums->count = 0;
    for (size_t i = 0; i < count;) {
        struct entry sum = sums->items[i];
        while (++i < count && weir_item_eq(sums->items[i].item, sum.item)) {
            sum.weight += sums->items[i].weight;
        }
        if (sum.weight != (int32_t)sum.weight) {
            return weir_error_set(err, WEIR_DATA, "COLLECT: a value occurs more often than an INT can count; use COUNT");
        }
        sums->items[sums->count] = sum;
        sums->count += sum.weight != 0;
    }
    return WEIR_OK;
}

static enum weir_rc add_counted(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    enum weir_rc rc = append(list, entry, heap, err);
    struct weir_reader reader = open_list(list, heap);
    bool may_be_empty = list->weight == 0 && reader.rest.len >= 2 * list->summed_bytes;
    if (rc != WEIR_OK || (!may_be_empty && reader.rest.len < list->summed_bytes + list->summed_bytes / 8 + UNSUMMED_BYTES)) {
        return rc;
    }
    struct entries sums = {0};
    struct list summed = {0};
    rc = sum_entries(reader, &sums, err);
    for (size_t i = 0; rc == WEIR_OK && i < sums.count; i++) {
        rc = append(&summed, sums.items[i], heap, err);
    }
    weir_free(sums.items);
    weir__agg_heap_drop(heap, list->handle);
    summed.summed_bytes = open_list(&summed, heap).rest.len;
    *list = summed;
    return rc;
}

static enum weir_rc put_multiset(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    struct entries sums = {0};
    struct weir_nested_writer writer = {0};
    enum weir_rc rc = sum_entries(reader, &sums, err);
    for (size_t i = 0; rc == WEIR_OK && i < sums.count; i++) {
        if (sums.items[i].weight > 0) {
            weir_nested_add(&writer, sums.items[i].item);
            weir_nested_add_value(&writer, &(struct weir_value){.type.id = WEIR_TYPE_INT, .u.i64 = sums.items[i].weight});
        }
    }
    weir_free(sums.items);
    return rc == WEIR_OK ? weir__agg_put_nested(&writer, col, row, err) : rc;
}

/* --- ARG_MIN, ARG_MAX, and lists with ORDER BY ------------------------------------------------- */

/* A ROW begins with the bytes of its first field, and no sort key is the beginning of another (SORTKEY-2). So the
 * bytes of these entries are in the order of their keys. */
enum { VALUE_FIELD = 1, SEPARATOR_FIELD = 2 };

static struct weir_item field_of(struct entry entry, uint32_t field)
{
    struct weir_nested fields = weir_nested_open(entry.item.bytes);
    return weir_nested_item(&fields, field);
}

static enum weir_rc add_least(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    struct weir_reader reader = open_list(list, heap);
    struct entry kept;
    return !next_entry(&reader, &kept) || compare_entries(&entry, &kept) < 0 ? add_last(list, entry, heap, err) : WEIR_OK;
}

static enum weir_rc add_greatest(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    struct weir_reader reader = open_list(list, heap);
    struct entry kept;
    return !next_entry(&reader, &kept) || compare_entries(&entry, &kept) > 0 ? add_last(list, entry, heap, err) : WEIR_OK;
}

static enum weir_rc put_chosen(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    (void)err;
    struct entry entry;
    struct weir_item item = next_entry(&reader, &entry) ? field_of(entry, VALUE_FIELD) : (struct weir_item){.is_null = true};
    struct weir_value value = weir_item_value(item, col->type);
    weir_value_put(&value, col, row);
    return WEIR_OK;
}

static enum weir_rc put_sorted(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    struct entries sums = {0};
    struct weir_nested_writer array = {0};
    struct weir_buf text = {0};
    bool is_array = col->type.id == WEIR_TYPE_ARRAY, any = false;
    enum weir_rc rc = sum_entries(reader, &sums, err);
    for (size_t i = 0; rc == WEIR_OK && i < sums.count; i++) {
        struct weir_item value = field_of(sums.items[i], VALUE_FIELD), given = field_of(sums.items[i], SEPARATOR_FIELD);
        struct weir_slice separator = given.is_null ? weir_slice_str(",") : given.bytes;
        for (int64_t copy = 0; copy < sums.items[i].weight && !array.too_large && text.len <= WEIR_RECORD_BYTES_MAX; copy++, any = true) {
            if (is_array) {
                weir_nested_add(&array, value);
            } else {
                weir_buf_put(&text, separator.data, any ? separator.len : 0);
                weir_buf_put_slice(&text, value.bytes);
            }
        }
    }
    weir_free(sums.items);
    if (!any) {
        weir_column_builder_put_null(col, row);
        return rc;
    }
    return is_array ? weir__agg_put_nested(&array, col, row, err) : put_text(&text, col, row, err);
}

/* --- JSON_ARRAYAGG, JSON_OBJECTAGG ------------------------------------------------------------ */

/* A value is the text of an array or object with one member, or with none. */
static enum weir_rc add_member(struct list *list, struct entry entry, struct weir_agg_heap *heap, struct weir_error *err)
{
    return entry.item.bytes.len > 2 ? append(list, entry, heap, err) : WEIR_OK;
}

/* The text between the first quotes of {"key":value}. */
static struct weir_slice key_of(const struct entry *entry)
{
    struct weir_slice text = entry->item.bytes;
    size_t end = 2;
    while (end < text.len && text.data[end] != '"') {
        end += text.data[end] == '\\' ? 2 : 1;
    }
    return end < text.len ? weir_slice(text.data + 2, end - 2) : text;
}

static int compare_keys(const void *a, const void *b)
{
    return weir_slice_cmp(key_of(a), key_of(b));
}

static enum weir_rc put_members(struct entries members, const char *brackets, struct weir_column_builder *col, uint32_t row,
                                struct weir_error *err)
{
    struct weir_buf text = {0};
    weir_buf_put(&text, brackets, 1);
    for (size_t i = 0; i < members.count && members.items[i].item.bytes.len > 2; i++) {
        weir_buf_put(&text, ",", i > 0);
        weir_buf_put(&text, members.items[i].item.bytes.data + 1, members.items[i].item.bytes.len - 2);
    }
    weir_buf_put(&text, brackets + 1, 1);
    return put_text(&text, col, row, err);
}

static enum weir_rc put_json_array(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    struct entries members = read_entries(reader, NULL);
    enum weir_rc rc = put_members(members, "[]", col, row, err);
    weir_free(members.items);
    return rc;
}

static enum weir_rc put_json_object(struct weir_reader reader, struct weir_column_builder *col, uint32_t row, struct weir_error *err)
{
    struct entries members = read_entries(reader, compare_keys);
    enum weir_rc rc = put_members(members, "{}", col, row, err);
    for (size_t i = 1; rc == WEIR_OK && i < members.count; i++) {
        struct weir_slice key = key_of(&members.items[i]);
        if (weir_slice_eq(key, key_of(&members.items[i - 1]))) {
            rc = weir_error_set(err, WEIR_DATA, "JSON_OBJECTAGG: a group has the key \"%.*s\" twice; aggregate by the key first",
                                (int)key.len, (const char *)key.data);
        }
    }
    weir_free(members.items);
    return rc;
}

/* --- the aggregates --------------------------------------------------------------------------- */

static enum weir_rc add_row(struct list *list, const struct weir_column *arg, uint32_t row, int64_t weight, add_entry *add,
                            struct weir_agg_heap *heap, struct weir_error *err)
{
    struct weir_item_room room;
    struct weir_value value = weir_value_get(arg, row);
    add = add == add_text && arg->type.id == WEIR_TYPE_ROW ? add_separated_text : add;
    return add(list, (struct entry){weir_item_of(&value, &room), weight}, heap, err);
}

#define LIST_AGG(id, add, put, ...)                                                                                   \
    static enum weir_rc id##_update(uint8_t *const *accs, uint32_t offset, const struct weir_column *arg,             \
                                    const uint16_t *rows, uint32_t count, const int8_t *sign,                         \
                                    struct weir_agg_heap *heap, struct weir_error *err)                               \
    {                                                                                                                 \
        weir_assert(sign == NULL || weir__agg_##id.retractable);                                                      \
        enum weir_rc rc = WEIR_OK;                                                                                    \
        for (uint32_t i = 0; rc == WEIR_OK && i < count; i++) {                                                       \
            if (weir__agg_##id.takes_nulls || !weir_column_is_null(arg, rows[i])) {                                   \
                rc = add_row(ACC(struct list, accs[i] + offset), arg, rows[i], sign == NULL ? 1 : sign[i], add, heap, err); \
            }                                                                                                         \
        }                                                                                                             \
        return rc;                                                                                                    \
    }                                                                                                                 \
    static enum weir_rc id##_merge(uint8_t *into, const uint8_t *from, struct weir_agg_heap *into_heap,               \
                                   const struct weir_agg_heap *from_heap, struct weir_error *err)                     \
    {                                                                                                                 \
        return add_all(ACC(struct list, into), open_list(from, from_heap), add, into_heap, err);                      \
    }                                                                                                                 \
    static enum weir_rc id##_result(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_type type,      \
                                    struct weir_column_builder *col, uint32_t row, struct weir_error *err)            \
    {                                                                                                                 \
        (void)type;                                                                                                   \
        return put(open_list(acc, heap), col, row, err);                                                              \
    }                                                                                                                 \
    const struct weir_agg weir__agg_##id = {.acc_bytes = sizeof(struct list), .uses_heap = true, .update = id##_update, \
                                            .merge = id##_merge, .result = id##_result, .release = list_release,      \
                                            .encode = list_encode, .decode = list_decode, __VA_ARGS__}

LIST_AGG(first_value, add_first, put_only, .name = "FIRST_VALUE", .is_ordered = true, .reads = WEIR_AGG_READS_FIRST);
LIST_AGG(last_value, add_last, put_only, .name = "LAST_VALUE", .is_ordered = true, .reads = WEIR_AGG_READS_LAST);
LIST_AGG(single_value, add_single, put_only, .name = "SINGLE_VALUE", .takes_nulls = true, .grows = true);
LIST_AGG(listagg, add_text, put_joined, .name = "LISTAGG", .is_ordered = true, .grows = true);
LIST_AGG(array_agg, append, put_array, .name = "ARRAY_AGG", .is_ordered = true, .grows = true, .takes_nulls = true);
LIST_AGG(collect, add_counted, put_multiset, .name = "COLLECT", .retractable = true, .grows = true);
LIST_AGG(json_array, add_member, put_json_array, .name = "JSON_ARRAYAGG", .is_ordered = true, .grows = true);
LIST_AGG(json_object, add_member, put_json_object, .name = "JSON_OBJECTAGG", .grows = true);
LIST_AGG(arg_min, add_least, put_chosen, .name = "ARG_MIN", .has_sort_key = true, .reads = WEIR_AGG_READS_MIN);
LIST_AGG(arg_max, add_greatest, put_chosen, .name = "ARG_MAX", .has_sort_key = true, .reads = WEIR_AGG_READS_MAX);
LIST_AGG(sorted_listagg, add_counted, put_sorted, .name = "LISTAGG", .has_sort_key = true, .retractable = true, .grows = true);
LIST_AGG(sorted_array_agg, add_counted, put_sorted, .name = "ARRAY_AGG", .has_sort_key = true, .retractable = true, .grows = true);
