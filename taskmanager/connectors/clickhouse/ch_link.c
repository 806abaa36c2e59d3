#include "taskmanager/connectors/clickhouse/ch_link.h"

#include "common/catalog/connector_desc.h"
#include "common/expr/scan.h"
#include "taskmanager/connectors/clickhouse/ch_refusal.h"
#include "taskmanager/connectors/clickhouse/ch_text.h"
#include "taskmanager/connectors/clickhouse/table/clickhouse_table.h"
#include "taskmanager/io/client/http_calls.h"

#include <stdarg.h>
#include <stdio.h>

/* An insert overrides these, since a user's profile could otherwise lose rows or keep them twice. The
 * settings differ between releases, and a server refuses one that it does not know. */
static const struct {
    const char *name, *value;
} insert_settings[] = {
    {"async_insert", "0"},
    {"insert_deduplicate", "1"},
    {"deduplicate_insert", "enable"},
    {"deduplicate_blocks_in_dependent_materialized_views", "1"},
    {"distributed_foreground_insert", "1"},
    {"input_format_allow_errors_num", "0"},
    {"input_format_allow_errors_ratio", "0"},
    {"input_format_skip_unknown_fields", "0"},
    {"input_format_with_names_use_header", "1"},
    {"input_format_with_types_use_header", "1"},
    {"input_format_binary_decode_types_in_binary_format", "0"},
    {"input_format_binary_read_json_as_string", "1"},
};

enum { INSERT_SETTINGS = sizeof(insert_settings) / sizeof(insert_settings[0]) };

enum weir_rc weir__ch_link_configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
{
    struct weir_server_url url;
    if (weir_clickhouse_url(table, &url, err) != WEIR_OK) {
        return err->rc;
    }
    (void)snprintf(settings->server, sizeof(settings->server), "%.80s:%u/%.40s", url.host, url.port, url.path);
    return weir_connector_number(table, "socket.timeout", &settings->request_timeout_ms, err);
}

void weir__ch_link_put(struct weir_ch_link *link, const char *sql, ...)
{
    va_list texts;
    va_start(texts, sql);
    for (const char *mark; (mark = strpbrk(sql, "?#")) != NULL; sql = mark + 1) {
        weir_buf_put(&link->sql, sql, (size_t)(mark - sql));
        weir__ch_put_quoted(&link->sql, *mark == '?' ? '\'' : '`', va_arg(texts, const char *));
    }
    va_end(texts);
    weir_buf_put_str(&link->sql, sql);
}

static enum weir_rc post(struct weir_ch_link *link, const char *url, struct weir_buf *body_take, struct weir_slice *out_body,
                         struct weir_error *err)
{
    const struct weir_http_calls_request request = {.method = "POST", .url = url, .body_take = body_take};
    struct weir_http_calls_answer answer;
    enum weir_rc rc = weir_http_calls_ask(link->calls, &request, &answer);
    link->was_refused_early = answer.status != 0 && weir__ch_refusal_is_early(answer.body);
    if (rc == WEIR_OK && (out_body != NULL || answer.body.len == 0)) {
        if (out_body != NULL) {
            *out_body = answer.body;
        }
        return WEIR_OK;
    }
    if (answer.status != 0 && weir__ch_refusal_judge(answer.body, err)) {
        return err->rc;
    }
    if (rc == WEIR_OK || rc == WEIR_DATA || rc == WEIR_NOT_FOUND || (rc == WEIR_INVALID && answer.status != 0)) {
        return weir_error_set(err, weir_client_doubt_setting(link->client), "%.300s; the option \"url\" must name ClickHouse's HTTP port",
                              answer.err.text);
    }
    *err = answer.err;
    if (rc == WEIR_LIMIT && answer.status != 413 && out_body == NULL) { /* (CH-3) only a proxy's 413 shows that nothing was stored */
        err->rc = WEIR_UNKNOWN;
    }
    return err->rc;
}

enum weir_rc weir__ch_link_run(struct weir_ch_link *link, struct weir_error *err)
{
    return post(link, link->url, &link->sql, NULL, err);
}

enum weir_rc weir__ch_link_run_for_text(struct weir_ch_link *link, struct weir_slice *out_body, struct weir_error *err)
{
    return post(link, link->url, &link->sql, out_body, err);
}

enum weir_rc weir__ch_link_select(struct weir_ch_link *link, struct weir_slice *out_body, struct weir_error *err)
{
    weir_buf_put_str(&link->sql, " FORMAT RowBinary");
    return post(link, link->url, &link->sql, out_body, err);
}

enum weir_rc weir__ch_link_ask(struct weir_ch_link *link, uint32_t width, struct weir_arena *arena, struct weir_ch_answer *out_answer,
                               struct weir_error *err)
{
    struct weir_slice body = {0};
    if (weir__ch_link_select(link, &body, err) != WEIR_OK) {
        err->rc = err->rc == WEIR_DATA || err->rc == WEIR_LIMIT ? WEIR_UNKNOWN : err->rc; /* no row is to blame */
        return err->rc;
    }
    if (!weir__ch_answer_read(body, width, arena, out_answer)) {
        return weir_error_set(err, weir_client_doubt_setting(link->client),
                              "the answer is not in RowBinary; the option \"url\" must name ClickHouse's HTTP port");
    }
    return WEIR_OK;
}

enum weir_rc weir__ch_link_insert(struct weir_ch_link *link, const char *token, struct weir_buf *body_take, struct weir_error *err)
{
    struct weir_buf url = {0};
    weir_buf_put_fmt(&url, "%s%s", link->url, link->insert_settings);
    if (token != NULL) {
        weir_buf_put_str(&url, "&insert_deduplication_token=");
        weir_http_calls_escape(weir_slice_str(token), &url);
    }
    weir_buf_put_str(&url, "&query=");
    weir_http_calls_escape(weir_buf_slice(&link->sql), &url);
    weir_buf_put_u8(&url, 0);
    weir_buf_clear(&link->sql);
    enum weir_rc rc = post(link, (const char *)url.data, body_take, NULL, err);
    weir_buf_fini(&url);
    return rc;
}

/* The table system.merge_tree_settings needs a privilege, so it is read only `with_defaults`. */
static enum weir_rc ask_description(struct weir_ch_link *link, const char *database, const char *table, bool with_defaults,
                                    struct weir_arena *arena, struct weir_ch_target *out_target, struct weir_error *err)
{
    struct weir_ch_answer answer = {0};
    weir__ch_link_put(
        link,
        "SELECT c.name, c.type, c.default_kind, toString(c.is_in_partition_key), t.engine_full, t.sorting_key, s.own, s.replicated, "
        "toString(t.uuid) "
        "FROM (SELECT * FROM system.columns WHERE database = ? AND table = ?) AS c "
        "CROSS JOIN (SELECT engine_full, sorting_key, uuid FROM system.tables WHERE database = ? AND name = ?) AS t ",
        database, table, database, table);
    weir__ch_link_put(
        link, with_defaults ? "CROSS JOIN (SELECT anyIf(value, name = 'non_replicated_deduplication_window') AS own, "
                              "anyIf(value, name = 'replicated_deduplication_window') AS replicated FROM system.merge_tree_settings) AS s "
                            : "CROSS JOIN (SELECT '0' AS own, '0' AS replicated) AS s ");
    weir__ch_link_put(link, "ORDER BY c.position");
    if (weir__ch_link_ask(link, WEIR_CH_CELLS, arena, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    const char *name = weir_arena_fmt(arena, "%s.%s", database, table);
    *out_target = answer.nrows > 0 ? weir__ch_target_read(name, &answer, &link->server, arena) : (struct weir_ch_target){.name = name};
    return WEIR_OK;
}

/* Only a sink without a key depends on the window. If the user may not read the server's default, the table counts as having none. */
enum weir_rc weir__ch_link_describe(struct weir_ch_link *link, const char *database, const char *table, struct weir_arena *arena,
                                    struct weir_ch_target *out_target, struct weir_error *err)
{
    const struct weir_table_spec *sink = weir_client_table(link->client);
    if (ask_description(link, database, table, false, arena, out_target, err) != WEIR_OK) {
        return err->rc;
    }
    if (out_target->ncolumns == 0 || out_target->window > 0 || sink->schema == NULL || sink->nprimary_key > 0) {
        return WEIR_OK;
    }
    enum weir_rc rc = ask_description(link, database, table, true, arena, out_target, err);
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

static int64_t number_in(const char *cell)
{
    struct weir_slice text = weir_slice_str(cell);
    return weir__scan_number(&text, 18);
}

/* A MergeTree numbers the blocks of all its partitions in one row. A replicated one numbers those of each
 * partition apart, but has an entry in its log for each, and the keeper knows the log's end. */
enum weir_rc weir__ch_link_gauge(struct weir_ch_link *link, const char *database, const char *table, const struct weir_ch_target *target,
                                 struct weir_ch_gauge *out_gauge, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_ch_answer answer = {0};
    if (target->is_replicated) {
        weir__ch_link_put(link, "SELECT toString(log_max_index), toString(toUnixTimestamp(now())), ");
        weir__ch_link_put(link, target->window_s >= 0 ? "''"
                                                      : "(SELECT any(value) FROM system.merge_tree_settings WHERE name = "
                                                        "'replicated_deduplication_window_seconds')::String");
        weir__ch_link_put(
            link, " FROM system.replicas WHERE startsWith(engine, 'Replicated') AND NOT is_readonly AND zookeeper_exception = '' AND ");
    } else {
        weir__ch_link_put(
            link, "SELECT toString(ifNull(max(max_block_number), 0)), toString(toUnixTimestamp(now())), '' FROM system.parts WHERE ");
    }
    weir__ch_link_put(link, "database = ? AND table = ?", database, table);
    enum weir_rc rc = weir__ch_link_ask(link, 3, arena, &answer, err);
    *out_gauge = (struct weir_ch_gauge){.inserts = -1};
    if (rc == WEIR_OK && answer.nrows == 1) {
        int64_t window_s = target->window_s >= 0 ? target->window_s : number_in(answer.cells[2]);
        *out_gauge = (struct weir_ch_gauge){.inserts = number_in(answer.cells[0]),
                                            .time_s = number_in(answer.cells[1]),
                                            .window = target->window,
                                            .window_s = target->is_replicated ? window_s : INT64_MAX};
    }
    weir_arena_destroy(arena);
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

static const char *value_of(const struct weir_ch_answer *answer, const char *name)
{
    for (uint32_t i = 0; i < answer->nrows; i++) {
        if (strcmp(weir__ch_answer_row(answer, i)[0], name) == 0) {
            return weir__ch_answer_row(answer, i)[1];
        }
    }
    return NULL;
}

static bool is_on(const struct weir_ch_answer *answer, const char *name)
{
    const char *value = value_of(answer, name);
    return value != NULL && strcmp(value, "1") == 0;
}

static enum weir_rc learn_server(struct weir_ch_link *link, struct weir_error *err)
{
    struct weir_ch_answer answer = {0};
    weir__ch_link_put(link,
                      "SELECT name, value FROM system.settings WHERE name IN ('insert_deduplication_token', 'enable_time_time64_type'");
    for (size_t i = 0; i < INSERT_SETTINGS; i++) {
        weir__ch_link_put(link, ", ?", insert_settings[i].name);
    }
    weir__ch_link_put(link,
                      ") UNION ALL SELECT 'zone', timezone() UNION ALL SELECT 'all years', toString(toString(toDate32OrZero('9999-12-31')) "
                      "= '9999-12-31' AND toString(toDateTime64OrZero('0001-01-02 00:00:00', 0, 'UTC')) = '0001-01-02 00:00:00')");
    if (weir__ch_link_ask(link, 2, link->arena, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    link->server =
        (struct weir_ch_server){value_of(&answer, "zone"), is_on(&answer, "all years"), is_on(&answer, "enable_time_time64_type")};
    if (link->server.zone == NULL || value_of(&answer, "insert_deduplication_token") == NULL) {
        return weir_error_set(
            err, weir_client_doubt_setting(link->client),
            "the server lacks the setting insert_deduplication_token; the option \"url\" must name ClickHouse 23.2 or newer");
    }
    link->insert_settings = "";
    for (size_t i = 0; i < INSERT_SETTINGS; i++) {
        if (value_of(&answer, insert_settings[i].name) != NULL) {
            link->insert_settings =
                weir_arena_fmt(link->arena, "%s&%s=%s", link->insert_settings, insert_settings[i].name, insert_settings[i].value);
        }
    }
    return WEIR_OK;
}

enum weir_rc weir__ch_link_open(void *state, struct weir_client *client, struct weir_error *err)
{
    struct weir_ch_link *link = state;
    struct weir_http_calls_setup setup = {.content_type = "application/octet-stream"};
    struct weir_server_url url;
    *link = (struct weir_ch_link){.client = client, .arena = weir_arena_create(0)};
    if (weir_clickhouse_url(weir_client_table(client), &url, err) != WEIR_OK ||
        weir_client_option(client, "username", &setup.username, err) != WEIR_OK ||
        weir_client_option(client, "password", &setup.password, err) != WEIR_OK) {
        return err->rc;
    }
    bool is_v6 = strchr(url.host, ':') != NULL;
    setup.password = setup.password != NULL ? setup.password : "";
    link->database = url.path;
    /* With that parameter the server sends its status only when it knows how the statement has ended. */
    link->url = weir_arena_fmt(link->arena, "%s://%s%s%s:%u/?wait_end_of_query=1", url.tls ? "https" : "http", is_v6 ? "[" : "", url.host,
                               is_v6 ? "]" : "", url.port);
    return weir_http_calls_open(client, &setup, &link->calls, err) == WEIR_OK ? learn_server(link, err) : err->rc;
}

void weir__ch_link_close(void *state)
{
    struct weir_ch_link *link = state;
    weir_http_calls_close(link->calls);
    weir_buf_fini(&link->sql);
    weir_arena_destroy(link->arena);
    *link = (struct weir_ch_link){0};
}
