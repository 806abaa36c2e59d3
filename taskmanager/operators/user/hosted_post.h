/*
 * Passes the events of a chain's coordinators between its host and the post (io/subtask_post.h). The engine
 * does not read them. The task's thread.
 */
#ifndef WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_POST_H
#define WEIR_TASKMANAGER_OPERATORS_USER_HOSTED_POST_H

#include "taskmanager/io/conn_ctx.h"
#include "taskmanager/io/subtask_post.h"

/* The first byte of such a READ. The others are those of hosted_store.c. */
enum { WEIR_HOSTED_READ_POST = 6 };

/* Sends the host's bytes, and appends those that have arrived. The first call opens *inout_box, which the
 * caller closes. `position` is the chain's in its vertex. CORRUPT, RESOURCE. */
enum weir_rc weir_hosted_post_exchange(const struct weir_conn_ctx *conn, uint32_t position, struct weir_post_box **inout_box,
                                       struct weir_reader *in, struct weir_buf *out, struct weir_error *err) WEIR_CHECKED;

#endif
