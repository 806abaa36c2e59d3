/*
 * Reads a keyless table of PostgreSQL (CDC-16). No key says where to continue, so this takes one cursor
 * in one transaction, on a second connection of the link. A link has at most one scan.
 * Everything runs on the client's thread.
 *
 * [SCAN-1] A scan holds a shared lock on its table. It ends as soon as another session waits for that
 *     lock, since the application's statements would queue behind that session.
 * [SCAN-2] The server ends a scan that has not been read for the statement timeout.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_SCAN_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_SCAN_H

#include "taskmanager/connectors/cdc/cdc_database.h"
#include "taskmanager/connectors/cdc/pg_snapshot.h"

enum { WEIR_CDC_SCAN_YIELD_MS = 500 };

struct weir_cdc_scan {
    struct weir_jdbc_session session;
    uint32_t member;
    int64_t pid; /* of its server process */
    bool is_fetching;
    uint32_t fetched; /* rows of the present FETCH */
    int64_t yield_at_ms;
    struct weir_cdc_cell cells[WEIR_COLUMNS_MAX]; /* the last row */
};

/* Replaces the snapshot by the session's. */
enum weir_rc weir__cdc_scan_take_snapshot(struct weir_jdbc_session *session, struct weir_pg_snapshot *snapshot, struct weir_error *err)
    WEIR_CHECKED;

/* Sets link->scan for a mapped member, and replaces the snapshot by the scan's. After an error there is no scan. */
enum weir_rc weir__cdc_scan_open(struct weir_cdc_link *link, uint32_t member, struct weir_pg_snapshot *snapshot, struct weir_error *err)
    WEIR_CHECKED;
void weir__cdc_scan_close(struct weir_cdc_link *link); /* also without a scan */

/* Reads the next row into the scan's `cells`. END and errors close the scan. */
enum weir_rc weir__cdc_scan_next(struct weir_cdc_link *link, struct weir_error *err) WEIR_CHECKED;

/* (SCAN-1) Call it at least once a second while there is a scan. It may close the scan. Errors are those of the link's own session. */
enum weir_rc weir__cdc_scan_yield(struct weir_cdc_link *link, struct weir_error *err) WEIR_CHECKED;

#endif
