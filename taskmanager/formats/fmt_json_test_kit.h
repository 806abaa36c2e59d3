/*
 * For tests and the fuzzer: holds `decode` of the format json, which uses shapes, against the
 * general reader alone (SHAPE-1, SHAPE-2).
 */
#ifndef WEIR_TASKMANAGER_FORMATS_FMT_JSON_TEST_KIT_H
#define WEIR_TASKMANAGER_FORMATS_FMT_JSON_TEST_KIT_H

#include "taskmanager/formats/fmt_json.h"

/* Values are compared bit by bit, also those under a NULL. */
static inline bool json_kit_rows_same(const struct weir_batch *a, const struct weir_batch *b, uint32_t row)
{
    bool same = true;
    for (uint32_t i = 0; same && i < a->ncols; i++) {
        const struct weir_column *x = &a->cols[i], *y = &b->cols[i];
        size_t width = weir_type_width(x->type.id);
        same = weir_column_is_null(x, row) == weir_column_is_null(y, row) && (x->validity == NULL) == (y->validity == NULL);
        if (x->type.id == WEIR_TYPE_BOOLEAN) {
            same = same && weir_column_bool(x, row) == weir_column_bool(y, row);
        } else if (weir_type_is_view(x->type.id) && weir_column_slice(x, row).len > 12) {
            same = same && weir_slice_eq(weir_column_slice(x, row), weir_column_slice(y, row));
        } else {
            same = same && memcmp(x->values->data + row * width, y->values->data + row * width, width) == 0;
        }
    }
    return same;
}

/* Decodes up to the first bad record in both ways, and advances *used. False: the errors differ. */
static inline bool json_kit_decode_some(struct weir_decoder *const decoders[2], struct weir_batch_builder builders[2],
                                        const struct weir_slice *records, uint32_t count, uint32_t *used, uint32_t *sources)
{
    struct weir_error err = {0}, expected = {0};
    uint32_t good = 0;
    enum weir_rc rc = weir__fmt_json.decode(decoders[0], records + *used, count - *used, &builders[0], &good, &err);
    for (uint32_t end = *used + good; *used < end; ++*used) {
        sources[builders[1].nrows] = *used;
        if (weir__fmt_json_decode_row(decoders[1], records[*used], &builders[1], &expected) != WEIR_OK) {
            return false;
        }
    }
    if (rc != WEIR_OK && (weir__fmt_json_decode_row(decoders[1], records[*used], &builders[1], &expected) != rc ||
                          strcmp(err.text, expected.text) != 0)) {
        return false;
    }
    *used += rc != WEIR_OK;
    return builders[0].nrows == builders[1].nrows && decoders[0]->ignored == decoders[1]->ignored &&
           weir_batch_builder_bytes(&builders[0]) == weir_batch_builder_bytes(&builders[1]);
}

/* Returns the number of a record on which the two decoders of one table disagree, or else `count`.
 * The records are copied to allocations of their exact sizes, so ASan sees any read beyond them. */
static inline uint32_t json_kit_compare(struct weir_decoder *shaped, struct weir_decoder *general, const struct weir_schema *schema,
                                        const struct weir_slice *records, uint32_t count)
{
    struct weir_slice *copies = weir_calloc(count, sizeof(*copies));
    uint32_t *sources = weir_calloc(count, sizeof(*sources)); /* the record of each row */
    for (uint32_t i = 0; i < count; i++) {
        size_t len = records[i].len;
        copies[i] = weir_slice(len == 0 ? NULL : memcpy(weir_malloc(len), records[i].data, len), len);
    }
    uint32_t differs = count;
    shaped->ignored = general->ignored = 0;
    for (uint32_t used = 0; differs == count && used < count;) {
        struct weir_batch_builder builders[2];
        weir_batch_builder_init(&builders[0], schema, count, NULL);
        weir_batch_builder_init(&builders[1], schema, count, NULL);
        while (differs == count && used < count && weir_batch_builder_bytes(&builders[0]) < WEIR_BATCH_BYTES_MAX) {
            if (!json_kit_decode_some((struct weir_decoder *[]){shaped, general}, builders, copies, count, &used, sources)) {
                differs = used < count ? used : count - 1;
            }
        }
        struct weir_batch *a = weir_batch_builder_finish(&builders[0]), *b = weir_batch_builder_finish(&builders[1]);
        for (uint32_t row = 0; differs == count && a != NULL && b != NULL && row < a->nrows; row++) {
            differs = json_kit_rows_same(a, b, row) ? count : sources[row];
        }
        weir_batch_unref(a);
        weir_batch_unref(b);
        weir_batch_builder_fini(&builders[0]);
        weir_batch_builder_fini(&builders[1]);
    }
    for (uint32_t i = 0; i < count; i++) {
        weir_free((void *)(uintptr_t)copies[i].data);
    }
    weir_free(sources);
    weir_free(copies);
    return differs;
}

#endif
