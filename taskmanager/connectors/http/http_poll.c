/*
 * Asks a URL for records, again and again. The cursor is the inbox's note, so it is stored together with
 * the records that it lies behind, and no crash repeats or skips an answer.
 */
#include "taskmanager/connectors/http/http_body.h"
#include "taskmanager/connectors/http/http_intake.h"
#include "taskmanager/connectors/http/http_service.h"

enum { CURSOR_BYTES_MAX = 2048 };

struct poller {
    struct weir_receiver *receiver;
    struct weir_client *client;
    struct weir__http_intake intake;
    struct weir_http_calls *calls;
    const char *url;
    const char *cursor_field; /* NULL: there is no cursor */
    struct weir_buf found;    /* the cursor of the answer's last record that has one */
    int64_t interval_ms, due_ms;
};

static enum weir_rc find_cursor(void *arg, struct weir_slice record, struct weir_error *err)
{
    (void)err;
    struct poller *poller = arg;
    struct weir_slice value;
    if (!weir__http_body_member(record, poller->cursor_field, &value) || value.len > CURSOR_BYTES_MAX) {
        return WEIR_OK;
    }
    struct weir_json as_string = weir_json(value), as_number = weir_json(value);
    struct weir_json_string string;
    struct weir_json_number number;
    if (weir_json_string(&as_string, &string) && string.text_len > 0) {
        weir_buf_clear(&poller->found);
        weir_json_unescape(&string, weir_buf_reserve(&poller->found, string.text_len));
        poller->found.len = string.text_len;
    } else if (weir_json_number(&as_number, &number)) {
        weir_buf_clear(&poller->found);
        weir_buf_put_slice(&poller->found, value);
    }
    return WEIR_OK;
}

/* An answer that ends at the present cursor has nothing new. After any other there may be more at once. */
static enum weir_rc take_page(struct poller *poller, struct weir_slice body, struct weir_error *err)
{
    struct weir_buf *cursor = weir_receiver_note(poller->receiver);
    const struct weir_decoder *decoder = weir__records_decoder(poller->intake.records);
    weir_buf_clear(&poller->found);
    if (weir__http_body_split(poller->intake.ctx.table, decoder, body, find_cursor, poller, err) != WEIR_OK ||
        poller->found.len == 0) {
        return weir_error_set(err, WEIR_DATA, "no record has a number or a text of up to %d bytes as its member \"%s\" "
                              "(scan.cursor.field)", CURSOR_BYTES_MAX, poller->cursor_field);
    }
    if (!weir_slice_eq(weir_buf_slice(&poller->found), weir_buf_slice(cursor))) {
        weir__http_intake_put(&poller->intake, body, poller->receiver);
        weir_buf_clear(cursor);
        weir_buf_put_slice(cursor, weir_buf_slice(&poller->found));
        poller->due_ms = 0;
    }
    return WEIR_OK;
}

static enum weir_rc take_body(struct poller *poller, struct weir_slice body, struct weir_error *err)
{
    poller->due_ms = weir_client_now_ms(poller->client) + poller->interval_ms;
    if (weir__http_intake_check(&poller->intake, body, err) != WEIR_OK) {
        return err->rc;
    }
    if (poller->cursor_field != NULL && poller->intake.count > 0) {
        return take_page(poller, body, err);
    }
    weir__http_intake_put(&poller->intake, body, poller->receiver);
    return WEIR_OK;
}

static void write_url(struct poller *poller, struct weir_buf *out)
{
    struct weir_slice cursor = weir_buf_slice(weir_receiver_note(poller->receiver));
    const char *parameter = weir_table_option(poller->intake.ctx.table, "scan.cursor.parameter");
    weir_buf_put_str(out, poller->url);
    if (poller->cursor_field != NULL && cursor.len > 0) {
        weir_buf_put_str(out, strchr(poller->url, '?') != NULL ? "&" : "?");
        weir_http_calls_escape(weir_slice_str(parameter != NULL ? parameter : poller->cursor_field), out);
        weir_buf_put_str(out, "=");
        weir_http_calls_escape(cursor, out);
    }
    weir_buf_put_u8(out, '\0');
}

static enum weir_rc ask(void *state, struct weir_error *err)
{
    struct poller *poller = state;
    struct weir_buf url = {0};
    struct weir_http_calls_answer answer;
    write_url(poller, &url);
    struct weir_http_calls_request request = {.method = "GET", .url = (const char *)url.data};
    enum weir_rc rc = weir_http_calls_ask(poller->calls, &request, &answer);
    weir_buf_fini(&url);
    if (rc == WEIR_OK && take_body(poller, answer.body, err) != WEIR_OK) {
        err->rc = WEIR_EXTERNAL; /* nothing was taken, and the next answer may be better */
        return weir_error_prefix(err, "the answer cannot be read");
    }
    *err = answer.err;
    if (rc == WEIR_DATA || rc == WEIR_LIMIT || rc == WEIR_NOT_FOUND) {
        weir__http_advise(err, "check the option \"url\"");
        return WEIR_INVALID;
    }
    return rc;
}

static enum weir_rc receive(void *state, struct weir_error *err)
{
    (void)err;
    struct poller *poller = state;
    int64_t wait_ms = poller->due_ms - weir_client_now_ms(poller->client);
    if (wait_ms > 0) {
        weir_receiver_call_after(poller->receiver, wait_ms);
    } else if (weir_receiver_has_room(poller->receiver)) {
        weir_receiver_ask(poller->receiver, ask);
    }
    return WEIR_OK;
}

static enum weir_rc configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
{
    weir_http_calls_name_server(weir_table_option(table, "url"), settings);
    return weir_connector_number(table, "scan.request.timeout", &settings->request_timeout_ms, err);
}

static void attach(void *state, struct weir_receiver *receiver)
{
    ((struct poller *)state)->receiver = receiver;
}

static enum weir_rc open_poller(void *state, struct weir_client *client, struct weir_error *err)
{
    static const struct weir_http_calls_setup setup = {.header_prefix = "scan.header."};
    struct poller *poller = state;
    const struct weir_table_spec *table = weir_client_table(client);
    poller->client = client;
    poller->cursor_field = weir_table_option(table, "scan.cursor.field");
    if (weir_connector_number(table, "scan.interval", &poller->interval_ms, err) != WEIR_OK ||
        weir_client_option(client, "url", &poller->url, err) != WEIR_OK ||
        weir_http_calls_open(client, &setup, &poller->calls, err) != WEIR_OK) {
        return err->rc;
    }
    return weir_client_is_visit(client) ? WEIR_OK : weir__http_intake_init(&poller->intake, client, err);
}

static void close_poller(void *state)
{
    struct poller *poller = state;
    weir_http_calls_close(poller->calls);
    poller->calls = NULL;
    weir__http_intake_fini(&poller->intake);
    weir_buf_fini(&poller->found);
}

const struct weir_receiver_vtable weir__http_poller = {
    .client = {.system = "poll", .state_bytes = sizeof(struct poller), .configure = configure, .open = open_poller,
               .close = close_poller},
    .attach = attach,
    .receive = receive,
};
