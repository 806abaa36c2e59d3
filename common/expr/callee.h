/*
 * Calls of users' code, as kernels and operators make them. The code runs in a host, and
 * docs/internals/host-protocol.md says what each request means. Here requests and answers are
 * columns and arrays. taskmanager/functions/ has the real hosts, and a test may inject its own.
 *
 * [CALL-1] Hosts and their callees belong to one task's thread. weir_callee_call blocks it until
 *     the host sends a frame, the host dies, `functions.timeout` passes, or the task is cancelled.
 * [CALL-2] An answer has been checked. Its counts, numbers and types fit the request and the
 *     function's description, and its values are valid and canonical. Only the user of a map
 *     checks the keys in READ and in edits, with weir_user_item_check.
 * [CALL-3] MORE and READ leave the request open. The next request is then GO_ON, ENTRIES or REPLY, and the
 *     time-out does not run until it is made. What the open request points to stays valid so long.
 * [CALL-4] An error is final: the task must fail with it. It names the function. It is never LIMIT
 *     or AGAIN, unless weir_callee_poll says so.
 */
#ifndef WEIR_COMMON_EXPR_CALLEE_H
#define WEIR_COMMON_EXPR_CALLEE_H

#include "common/base/arena.h"
#include "common/base/effort.h"
#include "common/data/batch.h"
#include "common/expr/spec_function.h"

#define WEIR_USER_NONE UINT32_MAX /* as the number of a row or a state */

enum {
    WEIR_USER_FRAME_BYTES_MAX = 64 << 20,
    WEIR_USER_ENTRIES_BYTES_MAX = 256 << 10, /* of one ENTRIES, unless it has one entry */
    WEIR_USER_FIRST_ROWS = 16,               /* of a call whose cost is not known yet */
};

/* The numbers are on the wire. */
enum weir_user_frame {
    WEIR_USER_HELLO = 1,
    WEIR_USER_DESCRIBE = 2,
    WEIR_USER_OPEN = 3,
    WEIR_USER_CLOSE = 4,
    WEIR_USER_CALL = 5,
    WEIR_USER_ADD = 6,
    WEIR_USER_MERGE = 7,
    WEIR_USER_RESULT = 8,
    WEIR_USER_PROCESS = 9,
    WEIR_USER_TIMERS = 10,
    WEIR_USER_SUBMIT = 11,
    WEIR_USER_GO_ON = 12,
    WEIR_USER_ENTRIES = 13,
    WEIR_USER_OPEN_CHAIN = 14,
    WEIR_USER_COMMAND = 15,
    WEIR_USER_REPLY = 16,
    WEIR_USER_DONE = 64,
    WEIR_USER_FAILED = 65,
    WEIR_USER_MORE = 66,
    WEIR_USER_READ = 67,
    WEIR_USER_COMPLETED = 68,
};

/* Rows of some columns, of which there may be none. */
struct weir_user_rows {
    const struct weir_column *cols;
    uint32_t ncols;
    const uint16_t *sel; /* physical rows in any order; NULL: 0 .. count-1. Always NULL in an answer */
    uint32_t count;
    struct weir_slice body; /* in a request, if not empty: the rows as encoded already, in place of cols */
};

/* A row for each state, with a column for each field of the state. */
struct weir_user_states {
    const uint8_t *exists; /* 0 or 1 for each row; the row of a state that does not exist has NULLs */
    struct weir_user_rows rows;
};

enum weir_user_clock { WEIR_USER_NO_CLOCK = 0, WEIR_USER_EVENT_TIME = 1, WEIR_USER_PROCESSING_TIME = 2 };

struct weir_user_timer {
    struct weir_slice name;
    int64_t time_ms;
    enum weir_user_clock clock;
};

struct weir_user_entry {
    struct weir_slice key;
    struct weir_item value;
};

/* Only the fields of its frame are read. */
struct weir_user_request {
    enum weir_user_frame frame;
    struct weir_user_rows rows;     /* CALL, ADD, PROCESS, SUBMIT, COMMAND; for MERGE the further states */
    struct weir_user_states states; /* ADD, MERGE, RESULT, PROCESS, TIMERS */
    const uint32_t *state_of_row;   /* ADD, MERGE, PROCESS */
    const uint8_t *kinds;           /* or NULL. ADD: 1 for a retracted row; PROCESS: enum weir_row_kind */
    /* PROCESS and TIMERS */
    int64_t watermark_ms, now_ms;
    struct weir_user_rows keys; /* one for each state */
    /* PROCESS */
    uint32_t table;
    const int64_t *times_ms; /* of each row, or NULL */
    /* TIMERS */
    const struct weir_user_timer *timers; /* one for each state */
    /* SUBMIT */
    uint64_t first_number;
    /* ENTRIES */
    const struct weir_user_entry *entries;
    uint32_t nentries;
    bool has_more;
    /* COMMAND and REPLY; in PROCESS, a migration or nothing */
    struct weir_slice message;
};

/* True if the frame answers a MORE or a READ (CALL-3). */
static inline bool weir_user_frame_continues(enum weir_user_frame frame)
{
    return frame == WEIR_USER_GO_ON || frame == WEIR_USER_ENTRIES || frame == WEIR_USER_REPLY;
}

enum weir_user_map_op { WEIR_USER_MAP_PUT, WEIR_USER_MAP_REMOVE, WEIR_USER_MAP_CLEAR };

struct weir_user_map_edit {
    uint32_t state; /* NONE exactly for a broadcast map */
    uint32_t map;
    enum weir_user_map_op op;
    struct weir_user_entry entry; /* the value of a PUT is valid and canonical */
};

enum weir_user_timer_op { WEIR_USER_TIMER_SET, WEIR_USER_TIMER_CANCEL, WEIR_USER_TIMER_CANCEL_ALL };

struct weir_user_timer_edit {
    uint32_t state;
    enum weir_user_timer_op op;
    struct weir_user_timer timer;
};

enum weir_user_range { WEIR_USER_THIS_KEY, WEIR_USER_BEHIND_KEY, WEIR_USER_FIRST_KEYS };

struct weir_user_read {
    uint32_t state; /* NONE exactly for a broadcast map */
    uint32_t map;
    enum weir_user_range range;
    struct weir_slice key;
};

/* It belongs to the callee, until that is called or polled again. weir_column_ref keeps a column. */
struct weir_user_answer {
    enum weir_user_frame frame; /* DONE, MORE, READ or COMPLETED */
    /* DONE: how many rows are done, or for RESULT and TIMERS how many states. They are the first
     * ones, and at least one unless the request had none. */
    uint32_t done;
    uint64_t took_ns; /* DONE: as the host says */
    /* DONE, MORE, COMPLETED. The columns have the types of the description. */
    struct weir_user_rows output;
    /* For each output row of a table or process function, else NULL: its row of the request, or its
     * state in TIMERS, or its index in `numbers`. They never fall during one request. */
    const uint32_t *origins;
    /* DONE of ADD, MERGE, PROCESS and TIMERS */
    struct weir_user_states states;
    const struct weir_user_map_edit *map_edits;
    const struct weir_user_timer_edit *timer_edits;
    uint32_t nmap_edits, ntimer_edits;
    /* READ */
    struct weir_user_read read;
    /* COMPLETED: submitted rows. The operator checks that each is one that it waits for. */
    const uint64_t *numbers;
    uint32_t nnumbers;
    /* Any answer to COMMAND. Its operator validates these bytes. */
    struct weir_slice message;
};

/* A function that is open in a host. */
struct weir_callee {
    enum weir_rc (*call)(struct weir_callee *callee, const struct weir_user_request *request, const struct weir_user_answer **out_answer,
                         struct weir_error *err);
    enum weir_rc (*poll)(struct weir_callee *callee, const struct weir_user_answer **out_answer, struct weir_error *err);
    void (*close)(struct weir_callee *callee);
    /* May be NULL. Adds the function's place and the first of these rows, if any, to an error. */
    void (*explain)(struct weir_callee *callee, struct weir_user_rows rows, struct weir_error *err);
    /* For each kind of request, what a row of the last one cost; 0 before the first. The callee keeps
     * this, and adds the time of each call to the task's effort. */
    uint64_t row_effort[WEIR_USER_COMMAND + 1];
    /* The operator may set these, so that an error can show the row of a SUBMIT. The function gets
     * the low bits of the row's number, and returns that row or none. */
    struct weir_user_rows (*find_submitted)(void *ctx, uint32_t number);
    /* A hosted chain sets this. It is called if the chain's operators have not closed in time. */
    void (*on_not_closed)(void *ctx, const struct weir_error *why);
    void *ctx;
};

/* The hosts of one task. */
struct weir_hosts {
    enum weir_rc (*open)(struct weir_hosts *hosts, const struct weir_user_call *function, struct weir_callee **out_callee,
                         struct weir_error *err);
    struct weir_effort *effort; /* the task's */
    /* Each call of a scalar function adds what it would take with any number of rows, and at least 1.
     * The chain resets this. */
    uint64_t fixed_ns;
};

/* Starts a host if need be, and opens the function there. A table, process or asynchronous function
 * gets a host of its own. `function` outlives the callee. It blocks, as a call does. NULL hosts
 * are an error, so an operator that may be opened only to read its state opens at its first call. */
enum weir_rc weir_hosts_open(struct weir_hosts *hosts, const struct weir_user_call *function, struct weir_callee **out_callee,
                             struct weir_error *err) WEIR_CHECKED;

/* Sends the request, and waits for the next frame. SUBMIT has no answer, and gives NULL. */
WEIR_CHECKED static inline enum weir_rc weir_callee_call(struct weir_callee *callee, const struct weir_user_request *request,
                                                         const struct weir_user_answer **out_answer, struct weir_error *err)
{
    return callee->call(callee, request, out_answer, err);
}

/* For an asynchronous function, or a chain without an open request: the next COMPLETED.
 * AGAIN: there is none yet, and the task will be
 * woken. No time-out runs here. */
WEIR_CHECKED static inline enum weir_rc weir_callee_poll(struct weir_callee *callee, const struct weir_user_answer **out_answer,
                                                         struct weir_error *err)
{
    return callee->poll(callee, out_answer, err);
}

/* Also in the middle of a request, and after an error. Accepts NULL. */
void weir_callee_close(struct weir_callee *callee);

/* How many of `count` rows the next request should have, so that it takes about one piece of effort.
 * A host stops early anyway, but the rows that it leaves were sent in vain. */
uint32_t weir_callee_rows_next(const struct weir_callee *callee, enum weir_user_frame frame, uint32_t count);

/* Checks an item that a host has made, and makes it canonical (NESTED-1). The new bytes, if any, lie
 * in the arena. DATA: says what is wrong with it. */
enum weir_rc weir_user_item_check(struct weir_item *item, struct weir_type type, struct weir_arena *arena, struct weir_error *err)
    WEIR_CHECKED;

/* The same for a column that was just decoded, which is changed in place. What lies under a NULL
 * becomes zero. *out_row is the row that DATA speaks of. */
enum weir_rc weir_user_column_check(struct weir_column *col, uint32_t count, uint32_t *out_row, struct weir_error *err) WEIR_CHECKED;

#endif
