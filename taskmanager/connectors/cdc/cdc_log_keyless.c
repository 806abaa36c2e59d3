/* The loads of keyless tables (CDC-16). Each change must count exactly once: in the scan's snapshot, or from the log. */
#include "taskmanager/connectors/cdc/cdc_log_private.h"

#include "taskmanager/connectors/cdc/cdc_chunks.h"
#include "taskmanager/connectors/cdc/cdc_scan.h"
#include "taskmanager/io/client/client_adapter.h"

enum { DROPPED_MAX = 4096 };

/* Keeps only the dropped transactions that other sessions do not see yet. */
static enum weir_rc forget_visible(struct weir_cdc_log *log, struct weir_cdc_work *work, struct weir_error *err)
{
    if (weir__cdc_scan_take_snapshot(&log->link->session, &work->snapshot, err) != WEIR_OK) {
        return err->rc;
    }
    size_t kept = 0;
    for (size_t at = 0; at < work->dropped.len; at += sizeof(uint32_t)) {
        uint32_t xid = weir_le_get_u32(work->dropped.data + at);
        weir_le_put_u32(work->dropped.data + kept, xid);
        kept += weir__pg_snapshot_sees(&work->snapshot, xid) ? 0 : sizeof(xid);
    }
    work->dropped.len = kept;
    return WEIR_OK;
}

enum weir_rc weir__cdc_keyless_note_dropped(struct weir_cdc_log *log, uint32_t member, struct weir_error *err)
{
    struct weir_buf *dropped = &log->works[member].dropped;
    uint32_t xid = (uint32_t)log->transaction;
    if (dropped->len > 0 && weir_le_get_u32(dropped->data + dropped->len - sizeof(xid)) == xid) {
        return WEIR_OK;
    }
    weir_buf_put_u32(dropped, xid);
    return dropped->len < DROPPED_MAX * sizeof(xid) ? WEIR_OK : forget_visible(log, &log->works[member], err);
}

/* A scan's trouble is not that of the log, so it only pauses the table. */
static enum weir_rc interrupt(struct weir_cdc_log *log, uint32_t member, struct weir_error *err)
{
    if (err->rc == WEIR_CANCELED) {
        return err->rc;
    }
    weir_client_clean(log->client, err);
    (void)weir_error_prefix(err, "its snapshot was interrupted");
    weir__cdc_tables_pause(log, member, err->text);
    return WEIR_OK;
}

enum weir_rc weir__cdc_keyless_open(struct weir_cdc_log *log, uint32_t member, struct weir_error *err)
{
    struct weir_cdc_work *work = &log->works[member];
    if (log->link->scan == NULL && work->dropped.len > 0 && forget_visible(log, work, err) != WEIR_OK) {
        return err->rc;
    }
    if (log->link->scan != NULL || work->dropped.len > 0) {
        return WEIR_AGAIN;
    }
    if (weir__cdc_scan_open(log->link, member, &work->snapshot, err) != WEIR_OK) {
        return interrupt(log, member, err) != WEIR_OK ? err->rc : WEIR_AGAIN;
    }
    struct weir_buf end = {0};
    enum weir_rc rc = log->link->database->find_end(log->link, &end, err); /* a crash could still take back what the scan sees */
    weir_buf_fini(&end);
    return rc;
}

enum weir_rc weir__cdc_keyless_read(struct weir_cdc_log *log, struct weir_error *err)
{
    struct weir_cdc_link *link = log->link;
    uint32_t idx = link->scan->member;
    const struct weir_cdc_member *member = &link->members[idx];
    const struct weir_cdc_binding binding = weir__cdc_link_bind(link, member, member->origins);
    weir__jdbc_renew_deadline(&link->scan->session);
    for (log->has_handed = false; !log->has_handed && log->failure.rc == WEIR_OK; weir__cdc_log_make_room(log, 1)) {
        enum weir_rc rc = weir__cdc_scan_next(link, err);
        if (rc != WEIR_OK) {
            return rc == WEIR_END ? WEIR_OK : interrupt(log, idx, err);
        }
        const struct weir_cdc_selected row = {WEIR_ENTRY_PUT, &log->state.tables[idx].load, &binding, link->scan->cells};
        weir__cdc_log_make_room(log, 1);
        if (weir__cdc_chunks_add_row(link, &log->maker, row, err) != WEIR_OK) {
            if (!member->may_pause) {
                return err->rc;
            }
            weir__cdc_tables_pause(log, idx, err->text);
            break;
        }
    }
    return WEIR_OK;
}

enum weir_rc weir__cdc_keyless_yield(struct weir_cdc_log *log, struct weir_error *err)
{
    uint32_t member = log->link->scan->member;
    enum weir_rc rc = weir__cdc_scan_yield(log->link, err);
    if (log->link->scan == NULL) {
        weir__cdc_tables_pause(log, member, "its snapshot was interrupted, since another session needed an exclusive lock on the table");
    }
    return rc;
}

void weir__cdc_keyless_reconnect(struct weir_cdc_log *log)
{
    bool repeats_changes = log->state.place.is_inside && log->state.place.changes == 0;
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        enum weir_cdc_phase phase = weir__cdc_life_phase(weir__cdc_log_life(log, i));
        if (log->link->members[i].is_keyless && (phase == WEIR_CDC_LOADING || (phase == WEIR_CDC_COMPLETE && repeats_changes))) {
            weir__cdc_tables_reload(log, i, "the job cannot tell which changes of this keyless table it has counted");
        }
    }
}
