/*
 * Keeps the log reader from acting as a synchronous standby (CDC-18).
 *
 * With a `*` in synchronous_standby_names, the server counts every replication connection that reports a
 * flush position. The application's commits would wait for Weir's checkpoints, and would then be
 * acknowledged although no standby has them. The slot advances by the same report, so the reader
 * sends it only for positions that no commit can be waiting for, and withdraws it at once.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_PG_STANDBY_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_PG_STANDBY_H

#include "taskmanager/connectors/cdc/cdc_database.h"

struct weir_pg_standby {
    bool is_matched;      /* the server's setting has a `*` */
    uint64_t pending_lsn; /* safe to report once `newest_xid` and all older transactions have ended */
    char newest_xid[16];  /* empty if no transaction was open */
};

/* Reads the setting. `out_safe_lsn` is an earlier call's `committed_lsn` that may be reported now, or 0. */
enum weir_rc weir__pg_standby_check(struct weir_pg_standby *standby, struct weir_jdbc_session *session, uint64_t committed_lsn,
                                    uint64_t *out_safe_lsn, struct weir_error *err) WEIR_CHECKED;

#endif
