#include "taskmanager/connectors/cdc/pg_standby.h"

#include "taskmanager/connectors/cdc/pg_query.h"

#include <stdio.h>

/* A commit that waits for a standby still holds the lock on its transaction id. */
#define OPEN_TRANSACTIONS "pg_locks WHERE locktype = 'transactionid' AND mode = 'ExclusiveLock'"

enum weir_rc weir__pg_standby_check(struct weir_pg_standby *standby, struct weir_jdbc_session *session, uint64_t committed_lsn,
                                    uint64_t *out_safe_lsn, struct weir_error *err)
{
    enum { HAVE_ENDED, NEWEST_XID };
    struct weir_pg_answer answer;
    weir__jdbc_put(session,
                   "SELECT NOT EXISTS (SELECT FROM " OPEN_TRANSACTIONS " AND age(transactionid) >= age(nullif(?, '')::xid)), "
                   "(SELECT transactionid FROM " OPEN_TRANSACTIONS " ORDER BY age(transactionid) LIMIT 1) "
                   "WHERE strpos(current_setting('synchronous_standby_names'), '*') > 0",
                   standby->newest_xid);
    if (weir__pg_ask(session, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    *out_safe_lsn = 0;
    standby->is_matched = answer.has_row;
    if (weir__pg_is_true(&answer, HAVE_ENDED)) {
        *out_safe_lsn = standby->pending_lsn;
        standby->pending_lsn = committed_lsn;
        (void)snprintf(standby->newest_xid, sizeof(standby->newest_xid), "%.15s", answer.cells[NEWEST_XID]);
    }
    return WEIR_OK;
}
