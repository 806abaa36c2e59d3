/*
 * What the files of the client share: client.c has its life and its thread, client_requests.c the
 * connection and its failures, client_loop.c the waiting, and client_secrets.c the secrets.
 */
#ifndef WEIR_TASKMANAGER_IO_CLIENT_CLIENT_PRIVATE_H
#define WEIR_TASKMANAGER_IO_CLIENT_CLIENT_PRIVATE_H

#include "common/plan/table_health.h"
#include "common/runtime/sync.h"
#include "taskmanager/io/client/client_adapter.h"
#include "taskmanager/io/client/retry.h"
#include "taskmanager/io/opening.h"

#define WEIR__CLIENT_NEVER INT64_MAX

enum { WEIR__CLIENT_LATENCIES = 200 };

struct weir__client_loop {
    struct weir_waker *waker;
    struct weir__client_watch *watches;
    size_t nwatches, watches_cap;
    struct weir__client_timer *timers;
    size_t ntimers, timers_cap;
    struct pollfd *polled;
    size_t polled_cap;
    uint64_t turn; /* counts them; a watch or timer does not fire in the turn that has set it */
};

struct weir__client_texts {
    char **items;
    size_t count, cap;
};

enum weir__connection {
    WEIR__CONNECTION_CLOSED,
    WEIR__CONNECTION_OPENING,
    WEIR__CONNECTION_OPEN,
    WEIR__CONNECTION_SUSPECT, /* a request has failed; it is closed when the others have ended */
    WEIR__CONNECTION_LOST,    /* it is closed as soon as the connector has returned */
};

struct weir_client {
    /* Constant once the thread runs. */
    const struct weir_client_vtable *vtable;
    const struct weir_adapter_vtable *adapter;
    void *shared;
    struct weir_conn_ctx ctx;
    struct weir_arena *arena; /* the strings of ctx */
    struct weir_jobgraph *graph;
    struct weir_log *log;
    struct weir_thread *thread;
    int64_t visit_ends_ms; /* NEVER unless it is a visit */

    atomic_bool canceled, notified, failed;

    struct weir_mutex shared_mutex; /* guards the adapter's shared struct */

    struct weir_mutex owner_mutex; /* guards this group; taken before the board's lock */
    struct weir_cond thread_ended;
    void (*wake)(void *wake_ctx);
    void *wake_ctx;
    struct weir_health_board *board;
    _Atomic uint32_t *unopened; /* the task's */
    struct weir_opening opening;
    bool has_ended, is_abandoned;

    struct weir_mutex health_mutex; /* guards this group; no other lock is taken under it */
    struct weir_table_health health;
    struct weir_retry retry; /* only the client's thread writes it, and so reads it without the lock */
    bool has_timed_out;      /* the last failure was a request without an answer */
    int64_t asked_ms;        /* when the oldest request or the `open` under way began; else NEVER */
    int64_t worked_ms;       /* when the last request worked, if health.has_worked */
    int64_t latencies_ms[WEIR__CLIENT_LATENCIES];
    struct weir_error failure; /* constant once `failed` is set */

    /* The client's thread writes these, and any thread reads them. Both are 0 before its first wait. */
    _Atomic int64_t woken_ms; /* when the thread's last wait ended; NEVER while it waits */
    _Atomic int64_t heard_ms; /* when a descriptor last had input */

    /* The client's thread. */
    void *state;
    struct weir_client_settings settings;
    struct weir__client_loop loop;
    struct weir__client_texts resolved, secrets;
    enum weir__connection connection;
    struct weir_error last_error;  /* without the table and the server */
    struct weir_request *requests; /* under way, the newest first */
    bool owes_open;                /* see weir_client_open_at_start */
    bool owes_answer;              /* a request has failed, so only an answer ends the outage */
    bool is_aside;                 /* see weir_client_note_aside */
    bool refuses_rows;             /* the last failure was UNKNOWN, and no request aside ends it */
    bool has_opened;               /* once */
    int64_t used_ms;               /* when the last `open` began or the last request ended */
    struct weir_retry_size size;
    int64_t asked_pause_ms;        /* see weir_client_retry_after */
    int64_t asked_not_before_ms;   /* when the last such pause ends */
    int64_t step_at_ms;
};

/* A time that options or a server have put too far ahead is NEVER. */
static inline int64_t weir__client_later_ms(int64_t time_ms, int64_t delay_ms)
{
    int64_t later_ms;
    return __builtin_add_overflow(time_ms, delay_ms, &later_ms) ? WEIR__CLIENT_NEVER : later_ms;
}

/* client_loop.c. poll waits once, until a watch or timer fires, the client is notified or it is
 * until_ms. forget drops all watches and timers. */
void weir__client_poll(struct weir_client *client, int64_t until_ms);
void weir__client_loop_forget(struct weir__client_loop *loop);
void weir__client_loop_fini(struct weir__client_loop *loop);

/* client_requests.c. tend closes a connection that is lost, overdue or idle, and due_ms says when it
 * may have to. status is OK unless the client has failed or is canceled. */
void weir__client_tend(struct weir_client *client);
int64_t weir__client_due_ms(const struct weir_client *client);
void weir__client_close(struct weir_client *client);
enum weir_rc weir__client_status(struct weir_client *client, struct weir_error *err) WEIR_CHECKED;

/* client.c. Tells the task that the connection is open. */
void weir__client_end_opening(struct weir_client *client);

/* client_secrets.c */
void weir__client_texts_wipe(struct weir__client_texts *texts);

/* The client whose own context this is, or a copy of it. NULL for the context of a task. */
struct weir_client *weir__client_of(const struct weir_conn_ctx *ctx);

#endif
