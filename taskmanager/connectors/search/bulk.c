#include "taskmanager/connectors/search/bulk.h"

#include "common/base/failpoint.h"
#include "common/json/json.h"
#include "taskmanager/formats/fmt_text.h"

#include <inttypes.h>
#include <jansson.h>

#define DAY_MICROS INT64_C(86400000000)

/* Appends the text as a JSON string, and empties it. */
static void move_string(struct weir_buf *text, struct weir_buf *out)
{
    uint8_t *to = weir_buf_reserve(out, WEIR_JSON_STRING_BYTES_MAX(text->len));
    out->len += (size_t)(weir_json_write_string(weir_buf_slice(text), to) - to);
    weir_buf_clear(text);
}

static void put_index(const struct weir_index_part *part, const struct weir_batch *batch, uint32_t row, struct weir_buf *out)
{
    for (; part->column != WEIR_NO_COLUMN; part++) {
        struct weir_value value = weir_value_get(&batch->cols[part->column], row);
        weir_buf_put_slice(out, part->text);
        if (value.is_null) {
            weir_buf_put_str(out, "null");
        } else if (part->pattern.text.len == 0) {
            weir_value_format(&value, out);
        } else {
            struct weir_local_time time = {.micros = value.type.id == WEIR_TYPE_DATE ? value.u.i64 * DAY_MICROS : value.u.i64};
            weir__time_pattern_write(&part->pattern, time, out);
        }
    }
    weir_buf_put_slice(out, part->text);
}

static void put_key(const struct weir_bulk_form *form, const struct weir_batch *batch, uint32_t row, struct weir_buf *scratch,
                    struct weir_buf *out)
{
    for (uint32_t i = 0; i < form->table->nprimary_key; i++) {
        struct weir_value value = weir_value_get(&batch->cols[form->table->primary_key[i]], row);
        weir_buf_put_str(out, i == 0 ? "" : form->key_delimiter);
        weir_buf_put_slice(out, value.is_null ? weir_slice_str("null") : weir_fmt_text_write(&value, true, scratch));
    }
}

void weir__bulk_write(const struct weir_bulk_form *form, const struct weir_rows *rows, struct weir_buf *out)
{
    bool keyed = form->table->nprimary_key > 0;
    uint64_t version = rows->version;
#ifdef WEIR_FAILPOINTS
    version = weir_failpoint_is("search.no_version") ? 1 : version;
#endif
    char *versioned = weir_strfmt(",\"version\":%" PRIu64 ",\"version_type\":\"external_gte\"", version);
    struct weir_buf text = {0}, scratch = {0};
    for (uint32_t row = 0; row < rows->count; row++) {
        bool deletes = weir_rows_is_delete(rows, row);
        weir_buf_put_str(out, deletes ? "{\"delete\":{\"_index\":" : keyed ? "{\"index\":{\"_index\":" : "{\"create\":{\"_index\":");
        put_index(form->index, rows->batch, row, &text);
        move_string(&text, out);
        if (keyed) {
            weir_buf_put_str(out, ",\"_id\":");
            put_key(form, rows->batch, row, &scratch, &text);
            move_string(&text, out);
            weir_buf_put_str(out, versioned);
        } else if (rows->name != NULL) {
            weir_buf_put_fmt(out, ",\"_id\":\"%s-%" PRIu64 "\"", rows->name, weir_rows_position(rows, row));
        }
        weir_buf_put_str(out, "}}\n");
        if (!deletes) {
            weir_buf_put_slice(out, rows->records[row]);
            weir_buf_put_u8(out, '\n');
        }
    }
    weir_buf_fini(&text);
    weir_buf_fini(&scratch);
    weir_free(versioned);
}

static const char *member_text(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL ? text : "";
}

/* An index that is closed, blocked or short of shards is no fault of the row, whatever the status says. */
static enum weir_rc item_rc(json_int_t status, const char *type, const char *reason)
{
    if (status == 408 || status == 429 || status >= 500 || strcmp(type, "cluster_block_exception") == 0 ||
        strcmp(type, "index_closed_exception") == 0 || strstr(reason, "this action would add [") != NULL) {
        return WEIR_EXTERNAL;
    }
    return status == 400 ? WEIR_DATA : status == 401 || status == 403 ? WEIR_REFUSED : WEIR_INVALID;
}

enum weir_rc weir__bulk_judge(struct weir_slice body, struct weir_rows *rows, uint64_t *conflicts, struct weir_error *err)
{
    static const char all_written[] = "{\"errors\":false";
    if (body.len >= strlen(all_written) && memcmp(body.data, all_written, strlen(all_written)) == 0) {
        return WEIR_OK;
    }
    json_t *answer = json_loadb((const char *)body.data, body.len, JSON_ALLOW_NUL, NULL);
    const json_t *items = json_object_get(answer, "items");
    if (json_array_size(items) != rows->count) {
        json_decref(answer);
        return weir_error_set(err, WEIR_INVALID, "the answer is not that of _bulk; check the option \"hosts\"");
    }
    for (uint32_t row = 0; row < rows->count; row++) {
        const json_t *item = json_object_iter_value(json_object_iter(json_array_get(items, row)));
        const json_t *error = json_object_get(item, "error");
        json_int_t status = json_integer_value(json_object_get(item, "status"));
        *conflicts += status == 409;
        if (status / 100 != 2 && status != 409 && !(status == 404 && weir_rows_is_delete(rows, row))) {
            const char *type = member_text(error, "type"), *reason = member_text(error, "reason");
            struct weir_error why;
            weir_error_set(&why, item_rc(status, type, reason), "status %d, %s: %s", (int)status, type, reason);
            weir_rows_refuse(rows, row, &why);
        }
    }
    json_decref(answer);
    return WEIR_OK;
}
