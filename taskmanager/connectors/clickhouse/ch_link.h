/*
 * A link sends statements to ClickHouse's HTTP port, and blocks for their answers on the client's
 * thread. Its errors have the codes of client.h.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_LINK_H
#define WEIR_TASKMANAGER_CONNECTORS_CLICKHOUSE_CH_LINK_H

#include "taskmanager/connectors/clickhouse/ch_sent.h"
#include "taskmanager/connectors/clickhouse/ch_target.h"

struct weir_ch_link {
    struct weir_client *client;
    struct weir_arena *arena; /* lasts until the link is closed */
    struct weir_http_calls *calls;
    const char *url;
    const char *insert_settings; /* parameters of a URL */
    const char *database;
    struct weir_ch_server server;
    bool was_refused_early; /* the last statement has failed before it stored anything */
    struct weir_buf sql;    /* the caller appends the next statement; sending empties it */
};

/* The functions of a client whose state begins with a link. */
enum weir_rc weir__ch_link_configure(const struct weir_table_spec *table, struct weir_client_settings *settings, struct weir_error *err)
    WEIR_CHECKED;
enum weir_rc weir__ch_link_open(void *state, struct weir_client *client, struct weir_error *err) WEIR_CHECKED;
void weir__ch_link_close(void *state);

/* Appends to the statement. Each ? takes a `const char *` as a literal, and each # one as a name. */
void weir__ch_link_put(struct weir_ch_link *link, const char *sql, ...);

/* Sends a statement that has no answer. */
enum weir_rc weir__ch_link_run(struct weir_ch_link *link, struct weir_error *err) WEIR_CHECKED;

/* Sends a statement that takes no FORMAT clause, and gives its answer as text, borrowed until the next statement. */
enum weir_rc weir__ch_link_run_for_text(struct weir_ch_link *link, struct weir_slice *out_body, struct weir_error *err) WEIR_CHECKED;

/* Sends a SELECT of so many columns, all of the type String. */
enum weir_rc weir__ch_link_ask(struct weir_ch_link *link, uint32_t width, struct weir_arena *arena, struct weir_ch_answer *out_answer,
                               struct weir_error *err) WEIR_CHECKED;

/* Sends a SELECT of any columns, and gives its answer in RowBinary, borrowed until the next statement. LIMIT: that is too long. */
enum weir_rc weir__ch_link_select(struct weir_ch_link *link, struct weir_slice *out_body, struct weir_error *err) WEIR_CHECKED;

/* Sends an INSERT with this body, which is left empty. The token may be NULL. */
enum weir_rc weir__ch_link_insert(struct weir_ch_link *link, const char *token, struct weir_buf *body_take, struct weir_error *err)
    WEIR_CHECKED;

/* Reads a table's description into the arena. The target has no columns if there is no such table. */
enum weir_rc weir__ch_link_describe(struct weir_ch_link *link, const char *database, const char *table, struct weir_arena *arena,
                                    struct weir_ch_target *out_target, struct weir_error *err) WEIR_CHECKED;

/* The gauge of a table. Its `inserts` is -1 if the user may not read it, or the engine has none. */
enum weir_rc weir__ch_link_gauge(struct weir_ch_link *link, const char *database, const char *table, const struct weir_ch_target *target,
                                 struct weir_ch_gauge *out_gauge, struct weir_error *err) WEIR_CHECKED;

#endif
