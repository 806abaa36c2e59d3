/*
 * The life cycle of one table of a CDC source. Pure: the log reader and a restore report events, and
 * then act on the new state. Only this module writes a struct weir_cdc_life. Each event asserts the
 * states in which it may happen, and the invariants below.
 *
 *   NEW --reload--> DUE <--release-- HELD <--gap-- any state
 *                    | mapped
 *                  MAPPED
 *                    | fingerprinted
 *              FINGERPRINTED
 *                    | described (from DUE, if the database needs no catalog checks)
 *              AWAITS_WRITERS
 *                    | writers_ended
 *              WRITERS_ENDED
 *                    | end_found
 *                BEGINNING
 *                    | begin_load
 *                 READING --chunks_read--> CHUNKS_READ --end_found--> ENDING --end_load--> COMPLETE
 *
 *   any state but HELD --reload--> DUE
 *   any state --gap, unless that holds the table--> DUE
 *   NEW, READING to COMPLETE --empty--> COMPLETE
 *   DUE --skip_reload--> COMPLETE
 *
 * A checkpoint stores only the *phase*: HELD to BEGINNING are WAITING, and READING to ENDING are
 * LOADING. A restore or a new connection therefore returns to DUE or to READING.
 *
 * A table stays paused while it is reloaded, so its *health* changes beside its state:
 *
 *   HEALTHY --pause--> PAUSED --reject--> REJECTED --accept--> HEALTHY
 *   PAUSED --end_load, empty, release, reshape--> HEALTHY
 *   REJECTED --release, reshape--> REWRITING --accept--> HEALTHY
 *   REWRITING --pause--> REJECTED
 *
 * Invariants:
 *   1. A table has a pause reason exactly while it is PAUSED or REJECTED.
 *   2. A HELD table is paused, and has been complete before.
 *   3. The baseline is INTACT in the phase COMPLETE, and never in the phases NEW and LOADING.
 *   4. Only a DUE or COMPLETE table has a former shape.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_LIFE_H
#define WEIR_TASKMANAGER_CONNECTORS_CDC_CDC_LIFE_H

#include "common/base/error.h"
#include "common/plan/table_status.h"

/* The states of one phase are adjacent. */
enum weir_cdc_life_state {
    WEIR_LIFE_NEW,            /* the job has not read the table before */
    WEIR_LIFE_HELD,           /* (CDC-20) no load begins until a verification or a user allows it */
    WEIR_LIFE_DUE,            /* it needs a load, and must first be mapped and published */
    WEIR_LIFE_MAPPED,         /* the next look gives its fingerprint */
    WEIR_LIFE_FINGERPRINTED,  /* it is mapped again, so that no mapping predates the fingerprint */
    WEIR_LIFE_AWAITS_WRITERS, /* (CDC-1) older transactions must end */
    WEIR_LIFE_WRITERS_ENDED,  /* the reader must ask for the end of the log */
    WEIR_LIFE_BEGINNING,      /* (CDC-1) the load begins when the reader has passed that end */
    WEIR_LIFE_READING,        /* subtasks read its chunks */
    WEIR_LIFE_CHUNKS_READ,    /* the reader must ask for the end of the log */
    WEIR_LIFE_ENDING,         /* (CDC-5) the load ends when the reader has passed that end */
    WEIR_LIFE_COMPLETE,       /* only the log is read */
};

/* The numbers are stored. */
enum weir_cdc_phase {
    WEIR_CDC_NEW = 0,
    WEIR_CDC_WAITING = 1, /* the table's changes are dropped */
    WEIR_CDC_LOADING = 2,
    WEIR_CDC_COMPLETE = 3,
};

enum weir_cdc_health {
    WEIR_LIFE_HEALTHY,
    WEIR_LIFE_PAUSED,    /* (CDC-13) until a load completes */
    WEIR_LIFE_REJECTED,  /* (CDC-15) it is paused until the target has accepted a whole load */
    WEIR_LIFE_REWRITING, /* that pause was lifted early, so the target may still lack rows */
};

/* (CDC-20) The last complete generation, which a verification compares. */
enum weir_cdc_baseline {
    WEIR_BASELINE_NONE,   /* the table has never been complete */
    WEIR_BASELINE_LOST,   /* a newer generation has begun, or MERGE has lost its state */
    WEIR_BASELINE_INTACT, /* MERGE has it */
};

/* What a database's catalog said of a table (struct weir_cdc_sight). */
struct weir_cdc_fingerprint {
    uint64_t hash;  /* 0: there is none */
    uint64_t mark;  /* the greatest number among its parts */
    uint64_t stamp; /* a hash of what misleads only a SELECT, so it matters in a load; 0: none */
};

/* (CDC-17) What a complete table was before a release changed its shape. */
struct weir_cdc_former {
    uint64_t shape; /* 0: it must be reloaded, or was not changed */
    struct weir_cdc_fingerprint fingerprint;
};

/* {0} is NEW. A value type, whose members anyone may read. */
struct weir_cdc_life {
    enum weir_cdc_life_state state;
    enum weir_cdc_health health;
    enum weir_cdc_baseline baseline;
    struct weir_cdc_former former; /* from a restore until the log is opened */
    char pause_reason[WEIR_TABLE_REASON_MAX];
};

/* --- views -------------------------------------------------------------------------------------- */

static inline enum weir_cdc_phase weir__cdc_life_phase(const struct weir_cdc_life *life)
{
    return life->state == WEIR_LIFE_COMPLETE  ? WEIR_CDC_COMPLETE
           : life->state >= WEIR_LIFE_READING ? WEIR_CDC_LOADING
           : life->state == WEIR_LIFE_NEW     ? WEIR_CDC_NEW
                                              : WEIR_CDC_WAITING;
}

/* True if the table's changes are passed on to MERGE. */
static inline bool weir__cdc_life_takes_changes(const struct weir_cdc_life *life)
{
    return weir__cdc_life_phase(life) >= WEIR_CDC_LOADING;
}

bool weir__cdc_life_is_paused(const struct weir_cdc_life *life);

/* (CDC-15) True if the target may lack rows, so that a load must emit unchanged rows too. */
bool weir__cdc_life_rewrites(const struct weir_cdc_life *life);

/* True if the table has a fingerprint that looks are compared with, or gets it from the next one. */
bool weir__cdc_life_is_watched(const struct weir_cdc_life *life);

/* True if the next event is end_found. */
bool weir__cdc_life_needs_end(const struct weir_cdc_life *life);

/* True if the next event comes when the reader has passed that end. */
bool weir__cdc_life_is_catching_up(const struct weir_cdc_life *life);

/* True if the table is on its way to a load, and waits for something other than the log. */
bool weir__cdc_life_is_preparing(const struct weir_cdc_life *life);

/* --- the events of a load, in their order ------------------------------------------------------- */

/* In any state. A HELD table stays so. */
void weir__cdc_life_reload(struct weir_cdc_life *life);

void weir__cdc_life_mapped(struct weir_cdc_life *life);
void weir__cdc_life_fingerprinted(struct weir_cdc_life *life);
void weir__cdc_life_described(struct weir_cdc_life *life);
void weir__cdc_life_writers_ended(struct weir_cdc_life *life);
void weir__cdc_life_end_found(struct weir_cdc_life *life);
void weir__cdc_life_begin_load(struct weir_cdc_life *life);
void weir__cdc_life_chunks_read(struct weir_cdc_life *life);
void weir__cdc_life_end_load(struct weir_cdc_life *life);

/* A generation without chunks has begun and ended, as for a TRUNCATE. */
void weir__cdc_life_empty(struct weir_cdc_life *life);

/* In any state. The steps that were taken within the phase must be repeated. */
void weir__cdc_life_reconnect(struct weir_cdc_life *life);

/* --- pauses and gaps ---------------------------------------------------------------------------- */

/* In any state, which it leaves as it is. It copies `why`, and returns true if the pause is new. */
bool weir__cdc_life_pause(struct weir_cdc_life *life, const char *why);

/* (CDC-15) The target has rejected a row of a table that was paused for it. */
void weir__cdc_life_reject(struct weir_cdc_life *life);

/* (CDC-15) The target has accepted all rows of a COMPLETE table that rewrites. */
void weir__cdc_life_accept(struct weir_cdc_life *life);

/* (CDC-20) In any state. With `holds`, a table that has ever been complete is paused and HELD. Any
 * other is DUE. Returns true if that begins a pause. */
bool weir__cdc_life_gap(struct weir_cdc_life *life, bool holds, const char *why);

void weir__cdc_life_release(struct weir_cdc_life *life);

/* --- restores ----------------------------------------------------------------------------------- */

/* What a checkpoint has of a life. */
struct weir_cdc_stored_life {
    uint8_t phase;
    bool rewrites, is_held, was_complete, is_comparable;
    struct weir_cdc_former former;
    char pause_reason[WEIR_TABLE_REASON_MAX];
};

struct weir_cdc_stored_life weir__cdc_life_store(const struct weir_cdc_life *life);

/* False if no release can have stored this, so it is damaged. The life is then NEW. */
bool weir__cdc_life_restore(struct weir_cdc_life *life, const struct weir_cdc_stored_life *stored) WEIR_CHECKED;

/* The restored job reads other columns. A load that is under way begins again, and with `reloads`
 * any table needs one. `former` is NULL if a column that the job did not read may have values. */
void weir__cdc_life_reshape(struct weir_cdc_life *life, bool reloads, const struct weir_cdc_former *former);

/* MERGE was restored without its state, so the table is NEW again. One that is HELD stays so, since
 * MERGE may take over its keys (COPY-12). */
void weir__cdc_life_forget(struct weir_cdc_life *life);

/* (CDC-17) The first makes a table with a former shape COMPLETE, on the assumption that its new
 * columns are empty. The second follows once that is checked, or if it cannot be. */
void weir__cdc_life_skip_reload(struct weir_cdc_life *life);
void weir__cdc_life_drop_former(struct weir_cdc_life *life);

#endif
