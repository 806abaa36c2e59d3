/* A logical replication connection of PostgreSQL. Its calls block and fail as those of driver.h do. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_JDBC_DRIVER_PG_H
#define WEIR_TASKMANAGER_CONNECTORS_JDBC_DRIVER_PG_H

#include "taskmanager/connectors/jdbc/driver.h"

/* Logs in at the URL's first host. The caller destroys the link, also after an error. */
enum weir_rc weir__jdbc_pg_replicate(struct weir_client *client, const struct weir_jdbc_url *url, struct weir_jdbc_link **out_link,
                                     struct weir_error *err) WEIR_CHECKED;
void weir__jdbc_pg_destroy(struct weir_jdbc_link *link); /* accepts NULL */

/* Runs one command or statement. link->cells then has the first row of its answer, or no columns.
 * START_REPLICATION returns when the stream has begun. */
enum weir_rc weir__jdbc_pg_command(struct weir_jdbc_link *link, const char *sql, struct weir_error *err) WEIR_CHECKED;

/* Gives the stream's next message, which is borrowed until the next call. AGAIN: none has come; wait for the socket. */
enum weir_rc weir__jdbc_pg_copy_receive(struct weir_jdbc_link *link, struct weir_slice *out_message, struct weir_error *err) WEIR_CHECKED;
enum weir_rc weir__jdbc_pg_copy_send(struct weir_jdbc_link *link, struct weir_slice message, struct weir_error *err) WEIR_CHECKED;
int weir__jdbc_pg_socket(const struct weir_jdbc_link *link);

#endif
