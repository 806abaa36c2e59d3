/*
 * Accompanies a job that this client submits: warnings, progress and outcome, and what Ctrl-C says.
 */
#ifndef WEIR_CLIENT_JOB_WATCH_H
#define WEIR_CLIENT_JOB_WATCH_H

#include "client/command.h"

struct weir_watch {
    struct weir_gateway *gateway;
    const char *job_id;
    bool quiet;              /* --json */
    bool until_end;          /* an unbounded job is followed to its end, too; always so under --local */
    struct json_t *warnings; /* an array; those of the submission, for --json */
    const struct json_t *changes; /* a plan's changes of tables that were already printed, or NULL; borrowed */
    struct json_t *job;      /* the newest document */
    int64_t heard_ms;        /* when that came, or when the watch began */
    int64_t checkpoints_ms;  /* when the checkpoints were last looked at */
    bool terminal;           /* standard error is one: progress is one line, written over */
    bool failed_at_once; /* while the servers behind its tables were checked */
    bool checkpoints_fail;   /* a warning has said so, and no checkpoint has completed since */
    char cause[512];         /* the beginning of the failure that was told last */
    char shown[160];         /* the newest progress line */
};

/* job_id is borrowed until fini. */
void weir_watch_init(struct weir_watch *watch, struct weir_gateway *gateway, const char *job_id, bool as_json);
void weir_watch_fini(struct weir_watch *watch);

/* Sets the last words of Ctrl-C. fate: such as "goes on running". */
void weir_watch_prepare_interrupt(const struct weir_watch *watch, const char *fate);

/* Prints the warnings about a job that was just submitted. */
void weir_watch_print_warnings(struct weir_watch *watch);

/* After the warnings, for a job that is not followed: says why if it has failed already. */
enum weir_exit weir_watch_leave(const struct weir_watch *watch);

/* Prints the job's id: as the command's result if it is detached, else as a remark. */
void weir_watch_announce(const struct weir_watch *watch, bool detached);

/* Shows progress until the job has ended, or runs though it is unbounded. Prints the cause of a
 * failure. A deferred Ctrl-C ends it, too. The gateway's errors. */
enum weir_rc weir_watch_follow(struct weir_watch *watch, enum weir_exit *out_exit, struct weir_error *err) WEIR_CHECKED;

/* For a caller that polls by itself: updates watch->job once, and prints new warnings. The gateway's
 * errors, once no JobManager has answered for a long time. */
enum weir_rc weir_watch_look(struct weir_watch *watch, struct weir_error *err) WEIR_CHECKED;

/* True if the job has failed. Under --state it then waits for the next run, and has not ended. */
bool weir_watch_has_failed(const struct weir_watch *watch);

/* Looks at several jobs in turn, and returns the index of the first for which follow would return
 * at once. count is at least 1. */
size_t weir_watch_await_any(struct weir_watch *watches, size_t count);

/* Prints what follow has found. */
void weir_watch_print_outcome(const struct weir_watch *watch);

#endif
