#include "tests/harness/troubles.h"

#include "common/fs/fs_sim.h"
#include "tests/harness/feed.h"

enum {
    ACTS_MAX = 24,
    LATE_ACTS_MAX = 4,         /* after the ending has begun */
    SETTLING_ROUNDS_MAX = 400, /* an act waits no longer for the job */
    QUIET_ROUNDS = 12,         /* after so many without any work, the job has settled */
    ENDING_ROUNDS_MAX = 100000,
    IDLE_STEPS = 3,
    DEBLOAT_MS = 50,
    REPAIR_MS_MAX = 30000, /* after a restart, a table by key is right again within this time */
};

struct run {
    struct weir_harness_job *job;
    const struct weir_troubles *troubles;
    struct weir_feed feed;
    uint32_t quiet_rounds;
    bool is_ending;
    bool has_idled;         /* for REPAIR_MS_MAX, behind the last row of an endless input */
    bool ends_with_pending; /* the job is over when the pending checkpoint is committed */
    bool is_over;
    bool is_recovering;                            /* the attempt is a restart, and has no checkpoint yet */
    size_t rows_covered;                           /* how many had reached the database when the last checkpoint was committed */
    bool pending_covers_all, committed_covers_all; /* this attempt had read all rows when they began */
    uint64_t read_at_pending, read_at_committed;   /* feed.rows when these checkpoints began */
};

static uint32_t below(struct run *run, uint32_t bound)
{
    return (uint32_t)weir_rand_below(&run->job->rand, bound);
}

/* A number below 2^bits, of which each magnitude is equally likely. */
static uint32_t of_any_size(struct run *run, uint32_t bits)
{
    return below(run, 1U << below(run, bits + 1));
}

static void tell(struct run *run, const char *act)
{
    weir_buf_put_fmt(run->troubles->story, " %s;", act);
}

static void tell_number(struct run *run, const char *act, uint32_t number)
{
    weir_buf_put_fmt(run->troubles->story, " %s %u;", act, number);
}

static bool has_successor(const struct run *run)
{
    return run->troubles->ending == WEIR_ENDING_STOP || run->troubles->ending == WEIR_ENDING_BREAK;
}

/* --- rounds ----------------------------------------------------------------------------------- */

/* False also while the file system is failing, since the machine is about to crash then. */
static bool goes_on(const struct run *run)
{
    return !run->is_over && run->job->failure.rc == WEIR_OK && !weir_fs_sim_failed(run->job->fs);
}

/* The collector runs some time after a checkpoint has ended, so it often lags behind. */
static void maybe_sweep(struct run *run)
{
    if (below(run, 4) != 0) {
        weir_harness_job_sweep(run->job);
    }
}

static void commit_checkpoint(struct run *run)
{
    weir_harness_job_commit_checkpoint(run->job);
    if (run->job->pending.id == 0) {
        tell_number(run, "committed", (uint32_t)run->job->committed.id);
        run->troubles->counts->checkpoints++;
        run->is_over = run->ends_with_pending;
        run->is_recovering = false;
        run->read_at_committed = run->read_at_pending;
        run->committed_covers_all = run->pending_covers_all && run->job->committed.input_rows == 0;
        run->troubles->counts->checkpoints_with_input += run->job->committed.input_rows > 0;
        run->rows_covered = run->troubles->database->arrived.count;
        maybe_sweep(run);
    }
}

static void abort_checkpoint(struct run *run)
{
    if (run->job->pending.id != 0) {
        const struct weir_error *refusal = &run->job->pending.refusal;
        tell_number(run, refusal->rc != WEIR_OK ? "declined" : "aborted", (uint32_t)run->job->pending.id);
        run->troubles->counts->aborts++;
        weir_harness_job_abort_checkpoint(run->job);
        maybe_sweep(run);
    }
}

static void run_round(struct run *run)
{
    struct weir_harness_job *job = run->job;
    bool is_busy = weir_harness_job_run_round(job);
    is_busy |= weir_database_run_round(run->troubles->database);
    run->quiet_rounds = is_busy ? 0 : run->quiet_rounds + 1;
    if (!goes_on(run)) {
        return;
    }
    if (job->pending.refusal.rc != WEIR_OK) {
        abort_checkpoint(run);
    } else if (job->pending.id != 0 && job->pending.acks == job->nslots) {
        commit_checkpoint(run);
    }
    run->is_over |= job->nfinished == job->nslots;
}

static bool has_settled(const struct run *run)
{
    bool may_read = run->feed.rows < run->feed.rows_max && run->feed.reading > 0;
    return run->quiet_rounds >= QUIET_ROUNDS + 2 * run->job->work_delay && !may_read && run->job->pending.id == 0;
}

static void run_rounds(struct run *run, uint32_t rounds_max)
{
    run->quiet_rounds = 0;
    for (uint32_t i = 0; i < rounds_max && goes_on(run) && !has_settled(run); i++) {
        run_round(run);
    }
}

/* --- acts ------------------------------------------------------------------------------------- */

/* A job with a successor reads only its share, so that rows are left. */
static void allow_rows(struct run *run, uint32_t rows)
{
    if (run->feed.rows_max == UINT64_MAX) {
        return;
    }
    uint64_t rows_max = run->feed.rows_max + rows;
    if (has_successor(run) && rows_max > run->troubles->rows) {
        rows_max = run->troubles->rows;
    }
    if (rows_max > run->feed.rows_max) {
        tell_number(run, "read up to row", (uint32_t)rows_max);
        run->feed.rows_max = rows_max;
    }
}

static void read_rows(struct run *run)
{
    allow_rows(run, 1 + below(run, run->troubles->rows / 4 + 1));
}

static void begin_checkpoint(struct run *run)
{
    struct weir_harness_job *job = run->job;
    if (job->pending.id != 0 || job->last_committed || !weir_harness_job_all_running(job)) {
        return;
    }
    bool stops = run->is_ending && run->troubles->ending == WEIR_ENDING_STOP;
    run->ends_with_pending = stops || run->has_idled;
    run->read_at_pending = run->feed.rows;
    run->pending_covers_all = run->feed.reading == 0;
    job->stores_input = !run->ends_with_pending && run->troubles->ending != WEIR_ENDING_BREAK && job->checkpoints_begun % 3 != 0;
    weir_harness_job_begin_checkpoint(job, stops);
    tell_number(run, stops ? "savepoint" : "checkpoint", (uint32_t)job->checkpoints_begun);
}

/* The barrier follows rows that are still under way, so operators have input to store. */
static void chase_rows(struct run *run)
{
    read_rows(run);
    for (uint64_t before = run->feed.rows, i = 0; i < QUIET_ROUNDS && goes_on(run) && run->feed.rows == before; i++) {
        run_round(run);
    }
    if (goes_on(run)) {
        begin_checkpoint(run);
    }
}

static void fail_checkpoint(struct run *run)
{
    begin_checkpoint(run);
    run_rounds(run, of_any_size(run, 4));
    if (goes_on(run)) {
        abort_checkpoint(run);
    }
}

static void begin_outage(struct run *run)
{
    run->troubles->database->outage_rounds = 1 + of_any_size(run, 9);
    run->troubles->counts->outages++;
    weir_buf_put_fmt(run->troubles->story, " outage of %u ms;", run->troubles->database->outage_rounds);
}

static void skip_time(struct run *run, uint32_t ms)
{
    weir_buf_put_fmt(run->troubles->story, " %u ms pass;", ms);
    weir_clock_virtual_advance(&run->job->clock, (int64_t)ms * 1000000);
}

static void let_time_pass(struct run *run)
{
    skip_time(run, 1000U << below(run, 6));
}

/* Each attempt has other batches and speeds, so that a replay differs from the first run. */
static void begin_attempt(struct run *run, uint32_t parallelism)
{
    struct weir_harness_job *job = run->job;
    run->feed.batch_rows = below(run, 3) == 0 ? 0 : 1 + of_any_size(run, 3);
    job->work_delay = of_any_size(run, 3);
    run->troubles->database->delay = of_any_size(run, 3);
    run->is_recovering = job->attempt > 0;
    run->committed_covers_all = false;
    weir_database_roll_back(run->troubles->database, job->committed.id);
    job->debloat_ms = job->attempt % 3 == 1 ? DEBLOAT_MS : 0;
    weir_harness_job_begin_attempt(job, parallelism);
    run->feed.rows = run->read_at_committed;
    if (run->is_recovering && below(run, 2) == 0) {
        allow_rows(run, 1 + below(run, run->troubles->rows / 2 + 1)); /* the input has grown meanwhile */
    } else if (run->feed.rows_max != UINT64_MAX && below(run, 2) == 0) {
        run->feed.rows_max = run->feed.rows; /* checkpoints and crashes may come in the middle of the replay */
    }
}

static void rescale(struct run *run)
{
    uint32_t parallelism = 1 + below(run, run->job->graph->settings.parallelism);
    uint32_t before = run->job->parallelism != 0 ? run->job->parallelism : run->job->graph->settings.parallelism;
    if (run->job->committed.input_rows > 0) { /* JOB-13 */
        parallelism = before;
    }
    run->troubles->counts->rescalings += parallelism != before;
    tell_number(run, "restart with parallelism", parallelism);
    if (run->job->slots != NULL) {
        weir_harness_job_drop_attempt(run->job);
    }
    begin_attempt(run, parallelism);
}

/* Either the process dies or, as often, its machine. Tasks that die get no chance to tidy up. */
static void crash(struct run *run)
{
    struct weir_harness_job *job = run->job;
    struct weir_trouble_counts *counts = run->troubles->counts;
    bool loses_power = below(run, 2) == 0;
    tell(run, loses_power ? "power cut" : "kill");
    counts->crashes++;
    counts->crashes_in_recovery += run->is_recovering;
    counts->crashes_in_checkpoint += job->pending.id != 0;
    weir_fs_sim_fail(job->fs, (struct weir_fs_sim_fault){.nth = 1, .rc = WEIR_IO, .lasting = true});
    weir_harness_job_drop_attempt(job);
    weir_fs_sim_fail(job->fs, (struct weir_fs_sim_fault){0});
    counts->crashes_with_writes += run->troubles->database->arrived.count > run->rows_covered;
    if (loses_power) {
        weir_fs_sim_crash(job->fs, weir_rand_u64(&job->rand));
    }
    if (below(run, 4) == 0) {
        rescale(run);
    } else {
        begin_attempt(run, job->parallelism);
    }
}

/* Work on files is never interrupted between two turns, so the file system fails from a random call
 * on, and the crash follows. Tasks may fail of that. */
static void crash_in_file_call(struct run *run)
{
    struct weir_fs *fs = run->job->fs;
    uint32_t nth = 1 + of_any_size(run, 5);
    if (below(run, 2) == 0) {
        begin_checkpoint(run);
    }
    read_rows(run);
    weir_fs_sim_fail(fs, (struct weir_fs_sim_fault){.nth = nth, .rc = WEIR_IO, .lasting = true});
    run_rounds(run, SETTLING_ROUNDS_MAX);
    if (weir_fs_sim_failed(fs)) {
        run->job->failure.rc = WEIR_OK;
    }
    if (weir_fs_sim_failed(fs) && !run->is_over) {
        tell_number(run, "files fail from call", nth);
        run->troubles->counts->crashes_in_file_call++;
        crash(run);
    }
    weir_fs_sim_fail(fs, (struct weir_fs_sim_fault){0});
}

static void play_acts(struct run *run, uint32_t count)
{
    static void (*const acts[])(struct run *run) = {
        chase_rows,       chase_rows,       read_rows,       read_rows,     read_rows, read_rows, begin_checkpoint,
        begin_checkpoint, begin_checkpoint, fail_checkpoint, crash,         crash,     crash,     crash_in_file_call,
        rescale,          begin_outage,     let_time_pass,   let_time_pass,
    };
    for (uint32_t i = 0; i < count && goes_on(run); i++) {
        void (*act)(struct run *run) = acts[below(run, sizeof(acts) / sizeof(acts[0]))];
        if (!run->troubles->is_calm || act == read_rows || act == chase_rows || act == begin_checkpoint) {
            act(run);
        }
        run_rounds(run, below(run, 2) == 0 ? SETTLING_ROUNDS_MAX : of_any_size(run, 6));
    }
}

/* --- the ending ------------------------------------------------------------------------------- */

/* Runs until the job is over or `is_done` holds, with a checkpoint whenever one could bring that about. */
static void run_until(struct run *run, bool (*is_done)(const struct run *run))
{
    for (uint32_t i = 0; goes_on(run) && (is_done == NULL || !is_done(run)); i++) {
        /* Without a pause, tasks that still write an aborted checkpoint could decline every new one. */
        bool is_due = run->quiet_rounds >= QUIET_ROUNDS || below(run, 64) == 0;
        if (is_due && (has_successor(run) || run->feed.reading == 0) && run->troubles->database->outage_rounds == 0) {
            begin_checkpoint(run);
        }
        run_round(run);
        if (i == ENDING_ROUNDS_MAX) {
            (void)weir_error_set(&run->job->failure, WEIR_TIMEOUT, "attempt %u is stuck", run->job->attempt);
        }
    }
}

static bool has_checkpoint(const struct run *run)
{
    return run->job->committed.id != 0;
}

/* A checkpoint has covered all rows, so they have passed every operator. */
static bool has_caught_up(const struct run *run)
{
    return run->committed_covers_all;
}

static void begin_ending(struct run *run)
{
    enum weir_ending ending = run->troubles->ending;
    run->is_ending = true;
    if (ending == WEIR_ENDING_BREAK) {
        run_until(run, has_checkpoint);
        read_rows(run);
        run_rounds(run, of_any_size(run, 9));
    } else if (ending != WEIR_ENDING_STOP) {
        tell(run, ending == WEIR_ENDING_FINISH ? "read to the end" : "read all");
        run->feed.rows_max = UINT64_MAX;
        run->feed.holds_end = ending == WEIR_ENDING_CAUGHT_UP;
    }
}

static void finish_ending(struct run *run)
{
    if (run->troubles->ending == WEIR_ENDING_BREAK) {
        tell(run, "fail for good");
        return;
    }
    if (run->troubles->ending == WEIR_ENDING_CAUGHT_UP) {
        run_until(run, has_caught_up);
        for (uint32_t i = 0; i < IDLE_STEPS; i++) {
            skip_time(run, REPAIR_MS_MAX / IDLE_STEPS);
            run_rounds(run, SETTLING_ROUNDS_MAX);
        }
        run->has_idled = true;
    }
    run_until(run, NULL);
}

enum weir_rc weir_troubles_run(struct weir_harness_job *job, const struct weir_troubles *troubles, struct weir_error *err)
{
    struct run run = {.job = job,
                      .troubles = troubles,
                      .feed = {.rand = &job->rand, .holds_end = true},
                      .rows_covered = troubles->database->arrived.count};
    weir_feed_use(&run.feed);
    begin_attempt(&run, 0);
    read_rows(&run);
    run_rounds(&run, below(&run, 4) == 0 ? 0 : SETTLING_ROUNDS_MAX);
    play_acts(&run, below(&run, ACTS_MAX + 1));
    begin_ending(&run);
    play_acts(&run, below(&run, LATE_ACTS_MAX + 1));
    finish_ending(&run);
    weir_harness_job_drop_attempt(job);
    weir_database_end_job(troubles->database, job->committed.id);
    weir_feed_use(NULL);
    *err = job->failure;
    return err->rc;
}
