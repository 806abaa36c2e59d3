/*
 * Splits a JSON text into records: the elements of an array, or values that follow each other, as
 * in JSON lines. Pure.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_JSON_ITEMS_H
#define WEIR_TASKMANAGER_FORMATS_JSON_ITEMS_H

#include "common/base/error.h"
#include "common/json/json.h"

struct weir_json_items {
    struct weir_json json;
    const uint8_t *start;
    bool is_array;
    bool has_begun; /* an item was given */
};

/* The text is borrowed. It may be empty, and may begin with a byte order mark. */
void weir_json_items_init(struct weir_json_items *items, struct weir_slice text);

/* Gives the next item, which lies in the text. END: there is no more. DATA: the text is not JSON. */
enum weir_rc weir_json_items_next(struct weir_json_items *items, struct weir_slice *out_item,
                                  struct weir_error *err) WEIR_CHECKED;

#endif
