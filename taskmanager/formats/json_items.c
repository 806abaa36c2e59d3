#include "taskmanager/formats/json_items.h"

void weir_json_items_init(struct weir_json_items *items, struct weir_slice text)
{
    *items = (struct weir_json_items){.json = weir_json(text), .start = text.data};
    items->json.lenient = true;
    if (text.len >= 3 && memcmp(text.data, "\xef\xbb\xbf", 3) == 0) {
        items->json.at += 3;
    }
    weir_json_skip_blank(&items->json);
    items->is_array = weir_json_accept(&items->json, '[');
}

static enum weir_rc not_json(const struct weir_json_items *items, const char *problem, struct weir_error *err)
{
    return weir_error_set(err, WEIR_DATA, "not JSON at byte %td: %s", items->json.at - items->start + 1, problem);
}

enum weir_rc weir_json_items_next(struct weir_json_items *items, struct weir_slice *out_item, struct weir_error *err)
{
    struct weir_json *json = &items->json;
    weir_json_skip_blank(json);
    if (items->is_array && weir_json_accept(json, ']')) {
        items->is_array = false;
        weir_json_skip_blank(json);
        return json->at == json->end ? WEIR_END : not_json(items, "text follows the array", err);
    }
    if (!items->is_array && json->at == json->end) {
        return WEIR_END;
    }
    if (items->is_array && items->has_begun && !weir_json_accept(json, ',')) {
        return not_json(items, "expected , or ]", err);
    }
    weir_json_skip_blank(json);
    const uint8_t *first = json->at;
    if (!weir_json_skip(json, 0)) {
        return not_json(items, json->problem, err);
    }
    items->has_begun = true;
    *out_item = weir_slice(first, (size_t)(json->at - first));
    return WEIR_OK;
}
