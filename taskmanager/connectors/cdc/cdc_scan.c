#include "taskmanager/connectors/cdc/cdc_scan.h"

#include "taskmanager/connectors/cdc/cdc_link.h"
#include "taskmanager/connectors/cdc/pg_query.h"

#include <inttypes.h>

enum { FETCH_ROWS = 4096 };

enum weir_rc weir__cdc_scan_take_snapshot(struct weir_jdbc_session *session, struct weir_pg_snapshot *snapshot, struct weir_error *err)
{
    bool is_read = false;
    weir__jdbc_put(session, "SELECT pg_current_snapshot()");
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 1, err)) == WEIR_OK) {
        is_read = weir__pg_snapshot_read(snapshot, session->link->cells[0]);
    }
    if (rc == WEIR_END && !is_read) {
        return weir_error_set(err, WEIR_EXTERNAL, "the server has described its snapshot in an unexpected form");
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc declare_cursor(struct weir_cdc_link *link, struct weir_pg_snapshot *snapshot, struct weir_error *err)
{
    struct weir_jdbc_session *session = &link->scan->session;
    /* The defaults may have changed since the link connected, and the rows must have the same text as in its log. */
    struct weir_pg_answer styles;
    weir__jdbc_put(&link->session, "SELECT current_setting('IntervalStyle'), current_setting('lc_monetary')");
    if (weir__pg_ask(&link->session, &styles, err) != WEIR_OK ||
        weir__cdc_session_open(session, link->client, link->database, err) != WEIR_OK ||
        weir__jdbc_delimit(session, "BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY", err) != WEIR_OK) {
        return err->rc;
    }
    weir__jdbc_put(session,
                   "SELECT pg_backend_pid(), set_config('lock_timeout', '1s', true), "
                   "set_config('idle_in_transaction_session_timeout', current_setting('statement_timeout'), true), "
                   "set_config('IntervalStyle', ?, true), set_config('lc_monetary', ?, true)",
                   styles.cells[0], styles.cells[1]);
    if (weir__jdbc_run(session, &link->scan->pid, err) != WEIR_OK || weir__cdc_scan_take_snapshot(session, snapshot, err) != WEIR_OK) {
        return err->rc;
    }
    weir__jdbc_put(session, "DECLARE weir NO SCROLL CURSOR FOR ");
    weir__cdc_link_put_select(link, &link->members[link->scan->member], NULL, &session->statement.sql);
    return weir__jdbc_run(session, NULL, err);
}

enum weir_rc weir__cdc_scan_open(struct weir_cdc_link *link, uint32_t member, struct weir_pg_snapshot *snapshot, struct weir_error *err)
{
    weir_assert(link->scan == NULL && link->members[member].is_keyless);
    link->scan = weir_calloc(1, sizeof(*link->scan));
    link->scan->member = member;
    enum weir_rc rc = declare_cursor(link, snapshot, err);
    if (rc != WEIR_OK) {
        weir__cdc_scan_close(link);
    }
    return rc;
}

void weir__cdc_scan_close(struct weir_cdc_link *link)
{
    if (link->scan != NULL) {
        weir__jdbc_close(&link->scan->session);
        weir_free(link->scan);
        link->scan = NULL;
    }
}

/* END: the present FETCH has no further row. */
static enum weir_rc fetch_row(struct weir_cdc_link *link, struct weir_error *err)
{
    struct weir_cdc_scan *scan = link->scan;
    if (!scan->is_fetching) {
        scan->fetched = 0;
        weir_buf_put_fmt(&scan->session.statement.sql, "FETCH %d FROM weir", FETCH_ROWS);
        if (weir__jdbc_send(&scan->session, err) != WEIR_OK) {
            return err->rc;
        }
    }
    enum weir_rc rc = weir__cdc_link_next(&scan->session, &link->members[scan->member], scan->cells, err);
    scan->is_fetching = rc == WEIR_OK;
    scan->fetched += rc == WEIR_OK;
    return rc;
}

enum weir_rc weir__cdc_scan_next(struct weir_cdc_link *link, struct weir_error *err)
{
    enum weir_rc rc = fetch_row(link, err);
    if (rc == WEIR_END && link->scan->fetched == FETCH_ROWS) {
        rc = fetch_row(link, err);
    }
    if (rc != WEIR_OK) {
        weir__cdc_scan_close(link);
    }
    return rc;
}

enum weir_rc weir__cdc_scan_yield(struct weir_cdc_link *link, struct weir_error *err)
{
    int64_t now_ms = weir_client_now_ms(link->client);
    int64_t waiting = 0;
    if (now_ms < link->scan->yield_at_ms) {
        return WEIR_OK;
    }
    link->scan->yield_at_ms = now_ms + WEIR_CDC_SCAN_YIELD_MS;
    weir_buf_put_fmt(&link->session.statement.sql,
                     "SELECT count(*) FROM pg_locks WHERE NOT granted AND locktype = 'relation' AND %" PRId64
                     " = ANY (pg_blocking_pids(pid))",
                     link->scan->pid);
    enum weir_rc rc = weir__jdbc_run(&link->session, &waiting, err);
    if (waiting > 0) {
        weir__cdc_scan_close(link);
    }
    return rc;
}
