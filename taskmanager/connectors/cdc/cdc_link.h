/*
 * A client's connection for SQL (struct weir_cdc_link), and the members as the database's catalog has
 * them. Everything runs on the client's thread, and blocks as a weir_jdbc_session does.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_LINK_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_LINK_H

#include "taskmanager/connectors/cdc/cdc_database.h"

/* A connector's `client` points to the `look` of one of these, which is how the source finds its database. */
struct weir_cdc_connector {
    struct weir_client_vtable look; /* checks the server and the members at submission */
    const struct weir_cdc_database *database;
};

#define WEIR_CDC_CONNECTOR(of_database) \
    {{.state_bytes = sizeof(struct weir_cdc_link), \
      .configure = weir__cdc_configure, \
      .open = weir__cdc_link_look, \
      .close = weir__cdc_link_close}, \
     (of_database)}

const struct weir_cdc_database *weir__cdc_database_of(const struct weir_table_spec *table);

/* The hooks of a client whose state begins with a link. `open` maps no member, and `look` checks the server and all members. */
enum weir_rc weir__cdc_link_open(void *state, struct weir_client *client, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__cdc_link_look(void *state, struct weir_client *client, struct weir_error *err) WEIR_CHECKED;
void weir__cdc_link_close(void *state);

/* Reads the member's table from the catalog anew, and checks it. After an error the member is not
 * mapped. NOT_FOUND: the table. INVALID: a column, a type, the key, or what check_table says. */
enum weir_rc weir__cdc_link_map(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err) WEIR_CHECKED;

/* A binding of a member that is mapped; the origins have an item for each of its columns. */
struct weir_cdc_binding weir__cdc_link_bind(const struct weir_cdc_link *link, const struct weir_cdc_member *member,
                                            const struct weir_cdc_origin *origins);

/* (CDC-13) DATA if the member may pause, and one of the cells would be rounded, or refused by the target. */
enum weir_rc weir__cdc_link_check_row(const struct weir_cdc_member *member, const struct weir_cdc_binding *binding,
                                      const struct weir_cdc_cell *cells, struct weir_error *err) WEIR_CHECKED;

/* Prefixes the error's text with the row's key, or with its first column if the table is keyless. */
void weir__cdc_link_name_row(const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, struct weir_error *err);

/* Warns if a declared type has rounded one of the cells, or made it NULL. The binding has made `row` of them. */
void weir__cdc_link_warn_of_row(const struct weir_cdc_link *link, const struct weir_cdc_member *member,
                                const struct weir_cdc_binding *binding, const struct weir_cdc_cell *cells, const struct weir_cdc_row *row);

/* Appends "SELECT ... FROM table". Cell i of its answer is the member's physical column i, as in member->origins.
 * Unless `last` is NULL, that expression is selected behind them. */
void weir__cdc_link_put_select(const struct weir_cdc_link *link, const struct weir_cdc_member *member, const char *last,
                               struct weir_buf *sql);

/* True if the member has matched a pattern (cdc_shards.h). */
bool weir__cdc_member_is_shard(const struct weir_cdc_member *member);

/* True if the parts of a sight include this one. */
bool weir__cdc_parts_have(const struct weir_buf *parts, uint64_t part);

/* The member's column that is column `idx` of its key. */
uint32_t weir__cdc_link_key_column(const struct weir_cdc_member *member, uint32_t idx);

/* Reads the next row of such a SELECT into `cells`, which borrow it until the session's next call. END: there is none.
 * No error blames a row, since the statement may only have failed because the table has changed. */
enum weir_rc weir__cdc_link_next(struct weir_jdbc_session *session, const struct weir_cdc_member *member, struct weir_cdc_cell *cells,
                                 struct weir_error *err) WEIR_CHECKED;

#endif
