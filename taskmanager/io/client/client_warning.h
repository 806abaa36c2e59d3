/*
 * How a connector warns the user that the job's result may be wrong (common/plan/job_warnings.h).
 */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_CLIENT_WARNING_H
#define WEIR_TASKMANAGER_IO_CLIENT_CLIENT_WARNING_H

#include "common/data/losses.h"
#include "taskmanager/io/client/client.h"
#include "taskmanager/io/target_watch.h"

/* `weir run` and `weir status` show the text behind the table's name, once however often it is
 * given. It must therefore hold no value of a row. A visit shows nothing. The client's thread. */
void weir_client_warn(struct weir_client *client, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* The same behind another name, for a client that serves several tables. */
void weir_client_warn_of(struct weir_client *client, const char *table, const char *format, ...) __attribute__((format(printf, 3, 4)));

/* A sink tells which table it has found on the server (target_watch.h). The job warns if it has written another one
 * before. The client's thread. */
void weir_client_note_target(struct weir_client *client, uint64_t identity);

/* weir_client_warn for code that has only a context, which may be a task's or a client's. That one's thread. */
void weir_conn_warn(const struct weir_conn_ctx *ctx, const char *text);

/* Takes the new notes of `losses`, and warns of each. */
void weir_conn_warn_of_losses(const struct weir_conn_ctx *ctx, struct weir_losses *losses);

#endif
