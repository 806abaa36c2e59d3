/* Which transactions a snapshot of PostgreSQL sees. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_PG_SNAPSHOT_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_PG_SNAPSHOT_H

#include "common/base/buf.h"
#include "common/base/error.h"

/* {0} is empty. The WAL has only the low 32 bits of a transaction's id, so that is all it keeps. */
struct weir_pg_snapshot {
    uint32_t next;           /* no transaction from this one on had ended */
    struct weir_buf running; /* the earlier ones that had not ended, as u32 */
};

void weir__pg_snapshot_fini(struct weir_pg_snapshot *snapshot);

/* Replaces the snapshot by the text of pg_current_snapshot(). False: the text has another form. */
bool weir__pg_snapshot_read(struct weir_pg_snapshot *snapshot, struct weir_slice text) WEIR_CHECKED;

/* The transaction has committed, less than 2^31 transactions before or after the snapshot. */
bool weir__pg_snapshot_sees(const struct weir_pg_snapshot *snapshot, uint32_t xid);

#endif
