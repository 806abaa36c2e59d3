/* What the source of changes asks PostgreSQL in SQL. These are hooks of struct weir_cdc_database, which explains them. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_PG_CATALOG_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_PG_CATALOG_H

#include "taskmanager/connectors/cdc/cdc_database.h"

enum weir_rc weir__pg_complete_url(struct weir_client *client, struct weir_arena *arena, struct weir_jdbc_url *url, struct weir_error *err);
enum weir_rc weir__pg_check_server(struct weir_cdc_link *link, struct weir_error *err);
enum weir_rc weir__pg_check_table(struct weir_cdc_link *link, struct weir_cdc_member *member, struct weir_error *err);
enum weir_rc weir__pg_were_added_empty(struct weir_cdc_link *link, const struct weir_cdc_member *member, uint32_t first,
                                       bool *out_are_empty, struct weir_error *err);
enum weir_rc weir__pg_await_writers(struct weir_cdc_link *link, const struct weir_cdc_member *member, struct weir_buf *memo,
                                    struct weir_error *err);
enum weir_rc weir__pg_await_visible(struct weir_cdc_link *link, uint64_t id, struct weir_error *err);

/* The place is a u64. */
enum weir_rc weir__pg_find_end(struct weir_cdc_link *link, struct weir_buf *out, struct weir_error *err);

#endif
