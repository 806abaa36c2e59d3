#include "taskmanager/functions/host_failure.h"

#include "common/base/cause.h"
#include "common/data/batch_wire.h"
#include "common/json/json.h"

/* A chain that cannot read a restored state sends this as the row of FAILED. */
#define ROW_INCOMPATIBLE_STATE (WEIR_USER_NONE - 1)

enum { PLACE_BYTES_MAX = 80, MESSAGE_BYTES_MAX = 240, VALUE_BYTES_MAX = 40, ROW_BYTES_MAX = 120 };

void weir_host_put_text(struct weir_slice text, size_t bytes_max, struct weir_buf *out)
{
    size_t at = 0;
    while (at < text.len && at < bytes_max) {
        uint8_t first = text.data[at];
        size_t len = first < 0xc0 ? 1 : first < 0xe0 ? 2 : first < 0xf0 ? 3 : 4;
        if (at + len > text.len || !weir_utf8_valid(weir_slice(text.data + at, len))) {
            weir_buf_put_u8(out, '?');
            len = 1;
        } else if (first < ' ' || first == 0x7f) {
            weir_buf_put_u8(out, ' ');
        } else {
            weir_buf_put(out, text.data + at, len);
        }
        at += len;
    }
    weir_buf_put_str(out, at < text.len ? "..." : "");
}

static void put_value(const struct weir_column *col, uint32_t row, struct weir_buf *out)
{
    struct weir_value value = weir_value_get(col, row);
    const char *quote = weir_type_is_string(col->type.id) && !value.is_null ? "'" : "";
    struct weir_buf text = {0};
    weir_value_format(&value, &text);
    weir_buf_put_str(out, quote);
    weir_host_put_text(weir_buf_slice(&text), VALUE_BYTES_MAX, out);
    weir_buf_put_str(out, quote);
    weir_buf_fini(&text);
}

/* Encoded rows have a column for each parameter. */
static void put_row(const struct weir_user_call *call, const struct weir_user_rows *rows, uint32_t row, struct weir_buf *out)
{
    struct weir_reader body = weir_reader(rows->body);
    (void)weir_read_u32(&body);
    uint32_t ncols = rows->body.len > 0 ? weir_read_u32(&body) : rows->ncols;
    size_t start = out->len;
    weir_buf_put_u8(out, '(');
    for (uint32_t i = 0; i < ncols; i++) {
        weir_buf_put_str(out, i > 0 ? ", " : "");
        if (out->len - start > ROW_BYTES_MAX) {
            weir_buf_put_str(out, "...");
            break;
        }
        if (rows->body.len == 0) {
            put_value(&rows->cols[i], rows->sel != NULL ? rows->sel[row] : row, out);
            continue;
        }
        struct weir_column col;
        struct weir_error ignored;
        if (weir_column_decode(&body, &call->description.params[i], rows->count, NULL, &col, &ignored) == WEIR_OK) {
            put_value(&col, row, out);
        }
        weir_column_unref(&col);
    }
    weir_buf_put_u8(out, ')');
}

static void quote_row(const struct weir_user_call *call, const char *introduction, const struct weir_user_rows *rows, uint32_t row,
                      struct weir_error *err)
{
    struct weir_buf text = {0};
    put_row(call, rows, row, &text);
    (void)weir_error_wrap(err, err->rc, err, "%s; %s ", err->text, introduction);
    (void)weir_error_quote(err, "%.*s", (int)text.len, text.data);
    weir_buf_fini(&text);
}

/* Adds what the function was working on to its error. */
static enum weir_rc add_request(const struct weir_user_call *call, const struct weir_user_request *request, uint32_t row,
                                struct weir_error *err)
{
    enum weir_user_frame frame = request != NULL ? request->frame : WEIR_USER_OPEN;
    if (frame == WEIR_USER_PROCESS && request->message.len > 0 && row < request->keys.count) {
        quote_row(call, "the key of the row is", &request->keys, row, err);
    } else if ((frame == WEIR_USER_CALL || frame == WEIR_USER_ADD || frame == WEIR_USER_PROCESS) && row < request->rows.count) {
        quote_row(call, "the row is", &request->rows, row, err);
    } else if (frame == WEIR_USER_TIMERS && row < request->keys.count && request->keys.ncols > 0) {
        quote_row(call, "a timer had fired, and the key of the row is", &request->keys, row, err);
    } else if (frame == WEIR_USER_RESULT && request->states.rows.count > 0 &&
               memchr(request->states.exists, 0, request->states.rows.count) != NULL) {
        (void)weir_error_wrap(err, err->rc, err, "%s; it was asked for its result over no rows, as a subquery or a FILTER does", err->text);
    }
    return err->rc;
}

static const char *noun_of(const struct weir_user_call *call)
{
    return call->description.kind == WEIR_FUNCTION_CHAIN ? "step" : "function";
}

enum weir_rc weir_host_report_failure(const struct weir_user_call *call, const struct weir_user_request *request,
                                      const struct weir_host_failure *failure, struct weir_error *err)
{
    struct weir_buf text = {0};
    struct weir_slice place = failure->place.len > 0 ? failure->place : weir_slice_str(call->description.place);
    weir_buf_put_str(&text, place.len > 0 ? " failed at " : " failed");
    weir_host_put_text(place, PLACE_BYTES_MAX, &text);
    (void)weir_error_of_function(err, WEIR_DATA, call->def.name, "the %s %s%.*s: ", noun_of(call), call->def.name, (int)text.len,
                                 text.data);
    weir_buf_clear(&text);
    weir_buf_put_u8(&text, '"');
    weir_host_put_text(failure->message, MESSAGE_BYTES_MAX, &text);
    weir_buf_put_u8(&text, '"');
    (void)weir_error_quote(err, "%.*s", (int)text.len, text.data);
    weir_buf_fini(&text);
    if (call->description.kind == WEIR_FUNCTION_CHAIN && failure->row == ROW_INCOMPATIBLE_STATE) {
        err->rc = WEIR_INVALID;
        err->detail.cause = WEIR_CAUSE_INCOMPATIBLE_STATE;
    }
    return add_request(call, request, failure->row, err);
}

enum weir_rc weir_host_name_function(const struct weir_user_call *call, const struct weir_user_request *request, uint32_t row,
                                     struct weir_error *err)
{
    struct weir_buf text = {0};
    if (call->description.place[0] != '\0') {
        weir_buf_put_str(&text, " of ");
        weir_host_put_text(weir_slice_str(call->description.place), PLACE_BYTES_MAX, &text);
    }
    weir_buf_put_str(&text, " failed");
    (void)weir_error_prefix(err, "the %s %s%.*s", noun_of(call), call->def.name, (int)text.len, text.data);
    weir_buf_fini(&text);
    if (err->rc == WEIR_LIMIT || err->rc == WEIR_AGAIN) {
        err->rc = WEIR_RESOURCE;
    }
    if (err->detail.cause == WEIR_CAUSE_UNKNOWN) {
        err->detail.cause = WEIR_CAUSE_FUNCTION;
    }
    err->detail.subject = weir_cause_name_subject(call->def.name);
    return add_request(call, request, row, err);
}

void weir_host_add_row(const struct weir_user_call *call, struct weir_user_rows rows, struct weir_error *err)
{
    struct weir_buf text = {0};
    weir_buf_put_str(&text, err->text);
    if (call->description.place[0] != '\0') {
        weir_buf_put_str(&text, "; its code is at ");
        weir_host_put_text(weir_slice_str(call->description.place), PLACE_BYTES_MAX, &text);
    }
    (void)weir_error_wrap(err, err->rc, err, "%.*s", (int)text.len, text.data);
    weir_buf_fini(&text);
    if (rows.count > 0) {
        quote_row(call, "the row is", &rows, 0, err);
    }
}
