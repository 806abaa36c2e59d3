/* The judge (why/why.h), shown made-up views of jobs that the real planner has planned. */
#include "jobmanager/daemon/services/jm_why.h"

#include "common/base/mem.h"
#include "common/plan/table_health.h"
#include "jobmanager/sql/sql_plan.h"

#include <check.h>
#include <stdio.h>

#define TABLES(source)                                                                                                     \
    "CREATE TABLE vehicles (kind STRING, speed INT, ts TIMESTAMP(3), WATERMARK FOR ts AS ts) WITH (" source ");"           \
    "CREATE TABLE dashboard (kind STRING, n BIGINT) WITH ('connector' = 'http-sink', 'url' = 'http://db-2/', 'format' = 'json');" \
    "SET 'execution.checkpointing.interval' = '10 s'; SET 'pipeline.max-parallelism' = '1024';"
#define TOPIC "'connector' = 'kafka', 'topic' = 'roads', 'properties.bootstrap.servers' = 'k:9092', 'format' = 'json', " \
              "'scan.startup.mode' = 'earliest-offset', 'on-error' = 'skip'"
#define COUNTS "SELECT kind, COUNT(*) FROM TABLE(TUMBLE(TABLE vehicles, DESCRIPTOR(ts), INTERVAL '10' SECOND)) GROUP BY kind, window_start, window_end"

static const char live_job[] = TABLES(TOPIC) "INSERT INTO dashboard " COUNTS;

enum { READ, COUNT }; /* the vertices */
enum { INTERVAL_MS = 10000 };

struct world {
    struct weir_sql_plan *plan;
    uint32_t parallelism;
    struct weir_task_view *tasks;
    struct weir_task_sample *samples;
    struct weir_split_sample split;
    struct weir_ckpt_view completed, failed, pending;
    struct weir_ckpts_view checkpoints;
    struct weir_failure_view failures[4];
    struct weir_table_health health;
    struct weir_tm_view tm;
    struct weir_job_view job;
    struct weir_why_scene scene;
    struct weir_why *why;
    bool checkpoints_stall;
    int64_t silence_ms; /* of the TaskManager node-2 */
    int64_t watermark_step_ms; /* by which watermarks move in an interval */
    uint64_t late_step, skipped_step;
};

static struct weir_task_view *task(struct world *w, uint32_t vertex, uint32_t subtask)
{
    return &w->tasks[weir_jobgraph_task_index(w->job.graph, vertex, subtask)];
}

static struct weir_task_sample *sample(struct world *w, uint32_t vertex, uint32_t subtask)
{
    return &w->samples[task(w, vertex, subtask) - w->tasks];
}

static void set_shares(struct weir_task_view *of, float busy, float connector, float backpressured)
{
    of->rates.busy = busy;
    of->rates.connector = connector;
    of->rates.backpressured = backpressured;
    of->rates.idle = 1 - busy - connector - backpressured;
}

static int64_t silence_ms(const struct weir_why_scene *scene, const char *tm_id)
{
    return strcmp(tm_id, "node-2") == 0 ? ((const struct world *)scene->ctx)->silence_ms : 0;
}

/* A job that runs as it should. */
static void world_init(struct world *w, const char *script, uint32_t parallelism)
{
    const int64_t now_ms = INT64_C(1800000000000);
    struct weir_config *defaults = weir_config_create();
    *w = (struct world){.parallelism = parallelism, .why = weir_why_create(), .watermark_step_ms = INTERVAL_MS};
    w->plan = weir_sql_plan_create(&(struct weir_sql_request){.text = weir_slice_str(script), .file_name = "job.sql", .parallelism = parallelism, .defaults = defaults});
    weir_config_destroy(defaults);
    ck_assert_msg(w->plan->problems.count == 0, "%s", w->plan->problems.items[0].message);
    const struct weir_jobgraph *graph = w->plan->results[w->plan->nresults - 1].graph;
    uint32_t ntasks = 0;
    w->tasks = weir_calloc(weir_jobgraph_tasks(graph), sizeof(*w->tasks));
    w->samples = weir_calloc(weir_jobgraph_tasks(graph), sizeof(*w->samples));
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        for (uint32_t s = 0; s < graph->vertices[v].parallelism; s++, ntasks++) {
            w->tasks[ntasks] = (struct weir_task_view){
                .vertex = v, .subtask = s, .attempt = 1, .state = WEIR_TASK_RUNNING, .tm_id = "node-1", .sample = &w->samples[ntasks],
                .counters = {.watermark_ms = now_ms - 500}, .rates = {.known = true, .records_in = 4600, .records_out = 4600}};
            set_shares(&w->tasks[ntasks], v == READ ? 0.2f : 0.3f, 0, 0);
        }
    }
    w->completed = (struct weir_ckpt_view){.id = 7, .status = WEIR_CKPT_COMPLETED, .ended_ms = now_ms};
    w->checkpoints.latest_completed = &w->completed;
    w->health = (struct weir_table_health){.table = "dashboard", .system = "http", .server = "db-2", .p99_ms = 212, .waiting_ms = 150};
    w->tm = (struct weir_tm_view){.id = "node-1", .memory_bytes = 1000 << 20, .memory_used_bytes = 100 << 20};
    w->job = (struct weir_job_view){.id = "00112233445566778899aabbccddeeff", .name = "vehicles", .state = WEIR_JOB_RUNNING, .attempt = 1,
                                    .start_ms = now_ms, .graph = graph, .tasks = w->tasks, .ntasks = ntasks, .failures = w->failures,
                                    .checkpoints = &w->checkpoints, .health = &w->health, .nhealth = 1};
    w->job.state_since_ms[WEIR_JOB_RUNNING] = now_ms;
    w->scene = (struct weir_why_scene){.job = &w->job, .tms = &w->tm, .ntms = 1, .now = {.wall_ms = now_ms}, .checkpoints_dir = "/ckpt",
                                       .checkpoint_age_ms = 60000, .restarts_max = 3, .silence_ms = silence_ms, .ctx = w};
}

static void world_fini(struct world *w)
{
    weir_why_destroy(w->why);
    weir_free(w->tasks);
    weir_free(w->samples);
    weir_sql_plan_destroy(w->plan);
}

static void pass(struct world *w, int intervals)
{
    for (int i = 0; i < intervals; i++) {
        w->scene.now.mono_ms += INTERVAL_MS;
        w->scene.now.wall_ms += INTERVAL_MS;
        w->completed.ended_ms = w->checkpoints_stall ? w->completed.ended_ms : w->scene.now.wall_ms;
        for (uint32_t t = 0; t < w->job.ntasks; t++) {
            w->tasks[t].counters.records_in += (uint64_t)w->tasks[t].rates.records_in * 10;
            w->tasks[t].counters.records_out += (uint64_t)w->tasks[t].rates.records_out * 10;
            w->tasks[t].counters.watermark_ms += w->tasks[t].counters.quiet_partitions > 0 ? 0 : w->watermark_step_ms;
            w->tasks[t].counters.leading_watermark_ms = w->tasks[t].vertex == READ ? w->tasks[t].counters.watermark_ms : 0;
        }
        task(w, READ, 0)->counters.errors_skipped += w->skipped_step;
        task(w, COUNT, 0)->counters.late_dropped += w->late_step;
        weir_why_look(w->why, &w->scene);
    }
}

/* expected: "verdict kind,kind: headline". The detail must have the words. Returns the leading finding. */
static const struct weir_why_finding *check_says(struct world *w, const char *expected, const char *words)
{
    struct weir_why_answer answer = weir_why_tell(w->why, &w->scene);
    char text[1024];
    int len = snprintf(text, sizeof(text), "%s", weir_verdict_name(answer.leading->verdict));
    for (uint32_t i = 0; i < answer.ncauses; i++) {
        len += snprintf(text + len, sizeof(text) - len, "%s%s", i == 0 ? " " : ",", answer.causes[i]->kind);
        ck_assert(answer.causes[i]->nadvice > 0 || strcmp(answer.causes[i]->kind, "restarting") == 0);
    }
    (void)snprintf(text + len, sizeof(text) - len, ": %s", answer.leading->headline);
    ck_assert_str_eq(text, expected);
    ck_assert_msg(strstr(answer.leading->detail, words) != NULL, "%s", answer.leading->detail);
    return answer.leading;
}

#define WELL "well: Nothing holds it back"

/* --- situations --- */

static void hold_back(struct world *w, uint32_t subtask, float busy, float connector)
{
    for (uint32_t s = 0; s < w->parallelism; s++) {
        set_shares(task(w, READ, s), 0.2f, 0, 0.74f);
        *sample(w, READ, s) = (struct weir_task_sample){.has_fullest = true, .fullest_vertex = COUNT, .fullest_subtask = subtask};
    }
    set_shares(task(w, COUNT, subtask), busy, connector, 0);
    w->watermark_step_ms = INTERVAL_MS / 2;
}

static void slow_sink(struct world *w)
{
    hold_back(w, 1, 0.02f, 0.98f);
}

static void busy_step(struct world *w)
{
    hold_back(w, 1, 1, 0);
}

static void hot_key(struct world *w)
{
    hold_back(w, 1, 1, 0);
    task(w, COUNT, 0)->rates.records_in = 400;
    for (uint32_t s = 0; s < w->parallelism; s++) {
        sample(w, READ, s)->keyed_vertex = COUNT;
        sample(w, READ, s)->nkey_groups = 1;
        sample(w, READ, s)->key_groups[0] = (struct weir_key_group_share){.key_group = 700, .share = 0.8f};
        sample(w, READ, s)->hot_key = (struct weir_hot_key_sample){"'bus'", 0.75f};
    }
}

static void hot_key_in_long_batch(struct world *w)
{
    hot_key(w);
    for (uint32_t t = 0; t < w->job.ntasks; t++) {
        w->tasks[t].rates.records_in = w->tasks[t].rates.records_out = 0;
    }
}

static void busy_source(struct world *w)
{
    set_shares(task(w, READ, 0), 0.99f, 0, 0);
    w->watermark_step_ms = INTERVAL_MS / 2;
}

static void idle_split(struct world *w)
{
    task(w, READ, 1)->counters.quiet_partitions = 1;
    task(w, READ, 1)->counters.quiet_partition = 3;
}

static void idle_file(struct world *w)
{
    w->split = (struct weir_split_sample){.name = "north.log", .silent_ms = 45000, .holds_watermark = true};
    *sample(w, READ, 1) = (struct weir_task_sample){.splits = &w->split, .nsplits = 1};
    task(w, READ, 1)->counters.watermark_ms -= 45000;
}

static void stalled_barrier(struct world *w)
{
    w->checkpoints_stall = true;
    w->pending = (struct weir_ckpt_view){.id = 8, .began_ms = w->scene.now.wall_ms, .tasks = 4, .acked = 1};
    w->checkpoints.history = &w->pending;
    w->checkpoints.nhistory = 1;
    sample(w, COUNT, 0)->barrier = (struct weir_barrier_wait){.checkpoint_id = 8, .waited_ms = 80000, .from_vertex = READ, .from_subtask = 1};
}

static void move_time_ahead(struct world *w, uint32_t vertex, uint32_t subtask, int64_t by_ms)
{
    task(w, vertex, subtask)->counters.watermark_ms += by_ms;
    sample(w, vertex, subtask)->ahead.leading = (struct weir_split_time){"roads [3]", w->scene.now.wall_ms + by_ms + 60000};
}

static void one_split_ahead(struct world *w)
{
    move_time_ahead(w, READ, 1, INT64_C(1000) * 86400000);
}

/* Hours ahead are a time zone, unless the rows are late. */
static void hours_ahead(struct world *w)
{
    move_time_ahead(w, READ, 1, 8 * 3600000);
    move_time_ahead(w, COUNT, 0, 8 * 3600000);
    move_time_ahead(w, COUNT, 1, 8 * 3600000);
}

static void hours_ahead_and_late(struct world *w)
{
    hours_ahead(w);
    w->late_step = 200000;
}

static void records_beyond_the_bound(struct world *w)
{
    sample(w, READ, 1)->ahead = (struct weir_ahead_sample){.ignored = {"roads [3]", INT64_C(4070908800000)}, .ignored_rows = 2,
                                                           .ignored_at_ms = w->scene.now.wall_ms};
}

static void held_for_a_busy_source(struct world *w)
{
    busy_source(w);
    sample(w, READ, 1)->alignment = (struct weir_alignment_sample){.is_held = true, .lead_ms = 120000};
}

static void store_full(struct world *w)
{
    w->checkpoints_stall = true;
    w->failed = (struct weir_ckpt_view){.id = 9, .ended_ms = w->scene.now.wall_ms + 1, .failure = "/ckpt/chk-9: No space left on device"};
    w->checkpoints.latest_failed = &w->failed;
}

static void store_silent(struct world *w)
{
    stalled_barrier(w);
    w->pending.acked = w->pending.tasks;
}

static void full_budget(struct world *w)
{
    w->tm.memory_used_bytes = 970 << 20;
    for (uint32_t t = 0; t < w->job.ntasks; t++) {
        w->samples[t].memory.state = 900 << 20;
    }
    task(w, COUNT, 1)->counters.state_bytes = 900 << 20;
}

/* The full budget is no cause of its own here. */
static void state_on_disk(struct world *w)
{
    busy_step(w);
    full_budget(w);
    task(w, COUNT, 1)->counters.disk_bytes = UINT64_C(4) << 30;
    task(w, COUNT, 1)->rates.keys_asked = 4000;
    task(w, COUNT, 1)->rates.keys_fetched = 3000;
}

static void hot_state_in_memory(struct world *w)
{
    state_on_disk(w);
    task(w, COUNT, 1)->rates.keys_fetched = 40;
}

static void bad_records(struct world *w)
{
    w->skipped_step = 8000;
    w->split = (struct weir_split_sample){.name = "roads [2]", .skipped = 1204};
    sample(w, READ, 0)->splits = &w->split;
    sample(w, READ, 0)->nsplits = 1;
}

static void late_records(struct world *w)
{
    w->late_step = 23000;
}

static void broker_gone(struct world *w)
{
    w->health = (struct weir_table_health){.table = "vehicles", .system = "kafka", .server = "k:9092", .waiting_ms = 42000, .reason = "Connection refused"};
    idle_split(w); /* which the outage explains, and the next too */
    w->checkpoints_stall = true;
}

static void disk_nearly_full(struct world *w)
{
    w->health = (struct weir_table_health){.table = "dashboard", .system = "disk", .server = "/ckpt", .waiting_ms = 42000,
                                           .rows_held = 12000, .bytes_held = 12 << 20, .reason = "input is stopped"};
}

static void server_refuses(struct world *w)
{
    broker_gone(w);
    w->health.is_refused = true;
    WEIR_HEALTH_SET(w->health.reason, "Out of sort memory");
}

static void two_at_once(struct world *w)
{
    slow_sink(w);
    bad_records(w);
}

static void gravest_first(struct world *w)
{
    slow_sink(w);
    idle_split(w);
}

static void restart_loop(struct world *w)
{
    static const char *const texts[] = {"offset 17 is bad", "lost 3f2a", "offset 2048 is bad\nmore", "offset 9 is bad"};
    for (uint32_t i = 0; i < 4; i++) {
        w->failures[i] = (struct weir_failure_view){.at_ms = w->scene.now.wall_ms - 4 + i, .text = texts[i]};
    }
    w->job.nfailures = w->job.restarts = 4;
}

static const struct {
    void (*stage)(struct world *w);
    int looks; /* until it is told */
    const char *expected, *words;
    int vertex, subtask;
} situations[] = {
    {slow_sink, 3, "slow connector: The sink dashboard is too slow: all upstream steps wait",
     "The server, http at db-2, processes 9,200 rows per second and needs up to 212 ms for a request. The step \"per kind \xe2\x86\x92 dashboard\" "
     "waits for it 98 % of the time, and upstream steps are backpressured up to 74 %. The job is 16 s behind, and the lag is growing.", COUNT, 1},
    {busy_step, 3, "slow busy: The step \"per kind \xe2\x86\x92 dashboard\" cannot keep up", "is busy 100 % of the time", COUNT, 1},
    {state_on_disk, 3, "slow busy: The step \"per kind \xe2\x86\x92 dashboard\" cannot keep up", "GB is on disk, and 75 % of its lookups go there. The job", COUNT, 1},
    {hot_state_in_memory, 3, "slow busy: The step \"per kind \xe2\x86\x92 dashboard\" cannot keep up", "are backpressured up to 74 %. The job", COUNT, 1},
    {hot_key, 3, "slow hot-key: One key overloads subtask 2 of \"per kind \xe2\x86\x92 dashboard\"", "by kind, and 80 % of them fall into key group 700", COUNT, 1},
    {busy_source, 3, "slow busy: The source \"vehicles\" cannot keep up", "the lag is growing", READ, 0},
    {held_for_a_busy_source, 3, "slow busy,aligned: The source \"vehicles\" cannot keep up", "", READ, 0},
    {idle_split, 3, "stuck idle-split: Its windows wait for partition 3 of the topic roads, which receives no records", "up to 30 s ahead", READ, 1},
    {idle_file, 3, "stuck idle-split: Its windows wait for north.log, which receives no records", "for 45 s", READ, 1},
    {one_split_ahead, 3, "slow ahead: The watermark of roads [3] is at 2029-10-11 08:01:10, 1000 days ahead of the clock", "as soon as the others are idle", READ, 1},
    {hours_ahead_and_late, 3, "stuck ahead: The watermark of roads [3] is at 2027-01-15 16:01:10, 8 h ahead of the clock", "dropped 600,000 records", READ, 1},
    {records_beyond_the_bound, 3, "slow ahead-records: A record of roads [3] is dated 2099-01-01 00:00:00, too far ahead of the clock", "read 2 records", READ, 1},
    {stalled_barrier, 9, "stuck barrier: Checkpoints do not complete: the barrier from subtask 2 of \"vehicles\" does not arrive", "checkpoint 8", READ, 1},
    {store_full, 9, "stuck checkpoint-store: Checkpoints cannot be written: their store is full", "/ckpt/chk-9: No space left on device. None has completed for 90 s", -1, -1},
    {store_silent, 9, "stuck checkpoint-store: Checkpoints cannot be written: their store does not answer", "cannot finish it in /ckpt", -1, -1},
    {full_budget, 3, "slow memory: TaskManager node-1 is running out of memory", "holds 900 MB of that, mostly as state of \"per kind", COUNT, 1},
    {bad_records, 3, "slow bad-records: 6.1 % of its records cannot be read, mostly those of vehicles", "1,204 bad records came from roads [2]", READ, 0},
    {late_records, 3, "slow late: 19 % of the records arrive too late and are dropped", "In the last 40 s, 69,000 of 368,000 records", COUNT, 0},
    {broker_gone, 0, "stuck connector: It waits for kafka at k:9092, the server of the table vehicles", "for 42 s: Connection refused", READ, -1},
    {disk_nearly_full, 3, "stuck checkpoint-store: Its input is stopped: the disk of /ckpt is nearly full", "dashboard holds 12,000 rows (12", -1, -1},
    {server_refuses, 0, "stuck connector: It is refused by kafka at k:9092, the server of the table vehicles",
     "is not down: it answers, and has been refusing for 42 s: Out of sort memory", READ, -1},
    {two_at_once, 3, "slow connector,bad-records: The sink dashboard is too slow: all upstream steps wait", "", COUNT, 1},
    {gravest_first, 3, "stuck idle-split,connector: Its windows wait for partition 3 of the topic roads, which receives no records", "", READ, 1},
    {restart_loop, 3, "failing restarts: It keeps restarting: offset 9 is bad", "4 times in the last 30 s, 3 times for the same reason", -1, -1},
};

START_TEST(a_cause_is_told_when_it_has_held_for_three_looks)
{
    struct world w;
    world_init(&w, live_job, 2);
    pass(&w, 1);
    situations[_i].stage(&w);
    if (situations[_i].looks > 0) {
        pass(&w, situations[_i].looks - 1);
        check_says(&w, WELL, "problem that is not confirmed yet");
        pass(&w, 1);
    }
    const struct weir_why_finding *cause = check_says(&w, situations[_i].expected, situations[_i].words);
    ck_assert_pstr_eq(cause->vertex, situations[_i].vertex < 0 ? NULL : w.job.graph->vertices[situations[_i].vertex].id);
    ck_assert_int_eq(cause->subtask, situations[_i].subtask);
    int64_t since_ms = cause->since_ms;
    pass(&w, 20);
    struct weir_why_answer later = weir_why_tell(w.why, &w.scene);
    ck_assert_int_eq(later.leading->since_ms, since_ms);
    ck_assert_uint_eq(later.ncauses, strchr(situations[_i].expected, ',') != NULL && strchr(situations[_i].expected, ',') < strchr(situations[_i].expected, ':') ? 2 : 1);
    world_fini(&w);
}
END_TEST

START_TEST(a_taskmanager_is_named_while_it_misses_heartbeats)
{
    struct world w;
    world_init(&w, live_job, 2);
    w.silence_ms = 10000;
    check_says(&w, WELL, "");
    task(&w, COUNT, 1)->tm_id = "node-2";
    check_says(&w, "stuck taskmanager: TaskManager node-2 does not respond", "no heartbeat for 10 s");
    w.scene.heartbeat_interval_ms = 10000;
    check_says(&w, WELL, "");
    world_fini(&w);
}
END_TEST

START_TEST(the_value_of_a_hot_key_is_kept_apart)
{
    struct world w;
    world_init(&w, live_job, 2);
    hot_key(&w);
    for (int look = 1; look <= 4; look++) {
        pass(&w, 1);
        const struct weir_why_finding *finding = weir_why_tell(w.why, &w.scene).leading;
        ck_assert_pstr_eq(finding->hot_key, "The hot key is 'bus', with about 75 % of the step's rows.");
        ck_assert(strstr(finding->detail, "'bus'") == NULL && strstr(finding->headline, "'bus'") == NULL);
    }
    world_fini(&w);
}
END_TEST

START_TEST(an_outage_is_over_as_soon_as_the_server_answers)
{
    struct world w;
    world_init(&w, live_job, 2);
    w.health.waiting_ms = 18000;
    pass(&w, 1);
    check_says(&w, "stuck connector: It waits for http at db-2, the server of the table dashboard", "for 18 s");
    w.health.waiting_ms = 0;
    check_says(&w, WELL, "");
    world_fini(&w);
}
END_TEST

#define FILES                                                                                              \
    "CREATE TABLE few (kind STRING) WITH ('connector' = 'datagen', 'number-of-rows' = '5');"              \
    "CREATE TABLE files (kind STRING) WITH ('connector' = 'filesystem', 'path' = '/out', 'format' = 'json');"
#define NO_CHECKPOINTS "RESET 'execution.checkpointing.interval';"

START_TEST(files_need_checkpoints_or_an_end)
{
    static const char *const scripts[] = {
        TABLES(TOPIC) FILES NO_CHECKPOINTS "INSERT INTO files SELECT kind FROM (" COUNTS ")",
        TABLES(TOPIC) FILES "INSERT INTO files SELECT kind FROM (" COUNTS ")",
        TABLES(TOPIC) FILES NO_CHECKPOINTS "EXECUTE STATEMENT SET BEGIN INSERT INTO files SELECT * FROM few;"
                                           "INSERT INTO dashboard " COUNTS "; END",
    };
    struct world w;
    world_init(&w, scripts[_i], 2);
    check_says(&w, _i > 0 ? WELL : "stuck no-checkpoints: Nothing will appear in the table files, since the job takes no checkpoints", "");
    world_fini(&w);
}
END_TEST

START_TEST(a_local_time_east_of_utc_is_no_trouble)
{
    struct world w;
    world_init(&w, live_job, 2);
    hours_ahead(&w);
    pass(&w, 5);
    check_says(&w, WELL, "");
    world_fini(&w);
}
END_TEST

/* Whether a piece of advice has the words. */
static bool advises(struct world *w, const char *words)
{
    const struct weir_why_finding *cause = weir_why_tell(w->why, &w->scene).leading;
    for (uint32_t i = 0; i < cause->nadvice; i++) {
        if (strstr(cause->advice[i].text, words) != NULL) {
            return true;
        }
    }
    return false;
}

#define NO_ROOM(why) "no room for more state: " why "; give the TaskManagers more of what is lacking: disk below taskmanager.tmp.dir, " \
                     "or taskmanager.memory.size"

static const struct {
    const char *failure, *advice;
} shortages[] = {
    {NO_ROOM("/tmp/weir/run-7: No space left on device"), "The disk of its state is full. Free space below taskmanager.tmp.dir"},
    {NO_ROOM("no memory for the index of a run"), "Its memory ran out. Raise taskmanager.memory.size"},
    {"open /tmp/weir/run-7: Too many open files", "Raise the TaskManager's limit of open files"},
    {NO_ROOM("open /tmp/weir/run-7: Too many open files"), "Raise the TaskManager's limit of open files"},
};

START_TEST(a_failure_gets_advice_only_for_what_has_run_out)
{
    static const enum weir_job_state states[] = {WEIR_JOB_RUNNING, WEIR_JOB_RESTARTING, WEIR_JOB_FAILED};
    struct world w;
    world_init(&w, live_job, 2);
    restart_loop(&w);
    for (uint32_t i = 0; i < w.job.nfailures; i++) {
        w.failures[i].text = shortages[_i].failure;
    }
    pass(&w, 3);
    for (size_t s = 0; s < sizeof(states) / sizeof(states[0]); s++) {
        w.job.state = states[s];
        for (size_t i = 0; i < sizeof(shortages) / sizeof(shortages[0]); i++) {
            bool fits = strcmp(shortages[i].advice, shortages[_i].advice) == 0;
            ck_assert_msg(advises(&w, shortages[i].advice) == fits, "%s: %s", weir_job_state_name(states[s]), shortages[i].advice);
        }
    }
    world_fini(&w);
}
END_TEST

START_TEST(a_full_store_of_checkpoints_gets_the_advice_to_make_room)
{
    struct world w;
    world_init(&w, live_job, 2);
    store_full(&w);
    w.failed.failure = _i == 0 ? w.failed.failure : "/ckpt/chk-9: Permission denied";
    pass(&w, 9);
    ck_assert(advises(&w, "Free space on the disk of /ckpt") == (_i == 0));
    ck_assert(advises(&w, "is mounted and writable") == (_i == 1));
    world_fini(&w);
}
END_TEST

START_TEST(only_checkpoints_that_time_out_get_the_advice_to_allow_more_time)
{
    static const char *const failures[] = {"it took longer than execution.checkpointing.timeout: 1 of 4 tasks have acknowledged",
                                           "a task has declined it"};
    struct world w;
    world_init(&w, live_job, 2);
    store_full(&w);
    w.failed.failure = failures[_i];
    pass(&w, 9);
    ck_assert_str_eq(weir_why_tell(w.why, &w.scene).leading->kind, "barrier");
    ck_assert(advises(&w, "raise execution.checkpointing.timeout") == (_i == 0));
    world_fini(&w);
}
END_TEST

START_TEST(a_cause_leaves_after_three_looks_and_a_flicker_is_not_told)
{
    struct world w;
    world_init(&w, live_job, 2);
    full_budget(&w);
    for (int i = 0; i < 12; i++) {
        w.tm.memory_used_bytes = i % 3 == 2 ? 0 : 970 << 20;
        pass(&w, 1);
        check_says(&w, WELL, "Its busiest step, \"per kind \xe2\x86\x92 dashboard\", is busy 30 % of the time; no step waits for another.");
    }
    w.tm.memory_used_bytes = 970 << 20;
    pass(&w, 3);
    w.tm.memory_used_bytes = 0;
    pass(&w, 2);
    check_says(&w, "slow memory: TaskManager node-1 is running out of memory", "97 % of its budget of 1.0 GB");
    pass(&w, 1);
    check_says(&w, WELL, "");
    world_fini(&w);
}
END_TEST

START_TEST(a_hot_key_is_known_between_two_batches)
{
    struct world w;
    world_init(&w, live_job, 2);
    hot_key_in_long_batch(&w);
    for (int i = 0; i < 3; i++) {
        task(&w, COUNT, 1)->counters.records_in += 4096;
        pass(&w, 1);
    }
    ck_assert_str_eq(weir_why_tell(w.why, &w.scene).leading->kind, "hot-key");
    world_fini(&w);
}
END_TEST

START_TEST(an_idle_subtask_before_the_bottleneck_is_not_blamed)
{
    enum { LAST = COUNT + 1 };
    struct world w;
    world_init(&w,
               TABLES("'connector' = 'datagen', 'rows-per-second' = '2000'") "INSERT INTO dashboard SELECT kind, COUNT(*) OVER (PARTITION BY kind "
               "ORDER BY ts) FROM (SELECT *, ROW_NUMBER() OVER (PARTITION BY speed ORDER BY PROCTIME()) n FROM vehicles) WHERE n = 1", 32);
    set_shares(task(&w, READ, 0), 0, 0, 1);
    *sample(&w, READ, 0) = (struct weir_task_sample){.has_fullest = true, .fullest_vertex = COUNT, .fullest_subtask = 3};
    set_shares(task(&w, COUNT, 3), 0, 0, 0.2f);
    set_shares(task(&w, LAST, 7), 1, 0, 0);
    pass(&w, 5);
    check_says(&w, "well: A slow step limits its throughput", "dashboard\" limits the throughput");
    world_fini(&w);
}
END_TEST

START_TEST(old_bad_records_are_forgotten)
{
    struct world w;
    world_init(&w, live_job, 2);
    task(&w, READ, 0)->counters.errors_skipped = 1000000;
    pass(&w, WEIR_WHY_LOOKS_KEPT + 2);
    ck_assert_uint_eq(weir_why_tell(w.why, &w.scene).ncauses, 1);
    pass(&w, 1);
    check_says(&w, WELL, "");
    w.job.attempt = 2; /* whose counters come from a checkpoint */
    task(&w, READ, 0)->counters.errors_skipped = 9000000;
    pass(&w, 5);
    check_says(&w, WELL, "");
    world_fini(&w);
}
END_TEST

START_TEST(a_backpressured_generator_is_said_to_be_limited)
{
    struct world w;
    world_init(&w, TABLES("'connector' = 'datagen', 'rows-per-second' = '50000'") "INSERT INTO dashboard " COUNTS, 2);
    pass(&w, 5);
    check_says(&w, WELL, "no step waits for another");
    busy_step(&w);
    pass(&w, 5);
    check_says(&w, "well: A slow step limits its throughput", "limits the throughput");
    world_fini(&w);
}
END_TEST

START_TEST(a_job_without_a_pace_to_keep_is_well_until_it_stands_still)
{
    static const char *const scripts[] = {
        TABLES("'connector' = 'datagen', 'rows-per-second' = '0'") "INSERT INTO dashboard " COUNTS,
        TABLES("'connector' = 'filesystem', 'path' = '/in', 'format' = 'json'") "INSERT INTO dashboard " COUNTS,
        live_job, /* a backfill */
        live_job, /* it gains on its input */
    };
    struct world w;
    world_init(&w, scripts[_i], 2);
    for (uint32_t t = 0; t < w.job.ntasks; t++) {
        w.tasks[t].counters.watermark_ms -= _i == 2 ? INT64_C(400) * 86400000 : 3600000;
    }
    void (*const stages[])(struct world *w) = {busy_step, hot_key, slow_sink};
    for (int s = 0; s < 3; s++) {
        stages[s](&w);
        w.watermark_step_ms = 3 * INTERVAL_MS;
        pass(&w, 5);
        check_says(&w, WELL, _i < 2 ? "It reads as fast as it can" : "It catches up as fast as it can");
    }
    task(&w, COUNT, 1)->rates.records_in = task(&w, COUNT, 1)->rates.records_out = 0;
    for (int i = 0; i < 6; i++) { /* one batch takes long, but its server answers */
        w.health.requests++;
        pass(&w, 1);
        check_says(&w, WELL, "");
    }
    pass(&w, 4);
    check_says(&w, "stuck connector: The sink dashboard takes no rows: all upstream steps wait", "");
    world_fini(&w);
}
END_TEST

#define BACKFILL TABLES("'connector' = 'filesystem', 'path' = '/in', 'format' = 'json'") "INSERT INTO dashboard " COUNTS

START_TEST(a_source_that_checks_its_files_says_so)
{
    struct world w;
    world_init(&w, BACKFILL, 2);
    busy_source(&w);
    task(&w, READ, 0)->rates.records_in = task(&w, READ, 0)->rates.records_out = 0;
    sample(&w, READ, 0)->alignment.checked_rows = 10000000;
    pass(&w, 10);
    check_says(&w, "well: Watermark alignment checks the order of the rows in the table vehicles", "It has checked 10.0 M rows");
    world_fini(&w);
}
END_TEST

START_TEST(a_backfill_is_told_that_its_state_has_outgrown_memory)
{
    struct world w;
    world_init(&w, BACKFILL, 2);
    busy_step(&w);
    task(&w, COUNT, 1)->counters.disk_bytes = 3 << 20;
    pass(&w, 5);
    check_says(&w, WELL, "does not fit in memory, and 3.0 MB of it is on disk");
    world_fini(&w);
}
END_TEST

START_TEST(a_backfill_is_told_which_table_holds_rows_for_a_slow_server)
{
    struct world w;
    world_init(&w, BACKFILL, 2);
    slow_sink(&w);
    w.health.p99_ms = 4000;
    w.health.rows_held = 5000;
    pass(&w, 5);
    check_says(&w, "well: A slow server limits its throughput", "The table dashboard holds 5,000 rows for its server");
    world_fini(&w);
}
END_TEST

START_TEST(an_idle_topic_without_windows_is_well)
{
    struct world w;
    world_init(&w, TABLES(TOPIC) "INSERT INTO dashboard SELECT kind, ROW_NUMBER() OVER (PARTITION BY kind ORDER BY PROCTIME()) FROM vehicles", 2);
    for (uint32_t t = 0; t < w.job.ntasks; t++) {
        w.tasks[t].rates = (struct weir_task_rates){.known = true, .idle = 1};
    }
    idle_split(&w);
    pass(&w, 10);
    check_says(&w, WELL, "It is waiting for input");
    world_fini(&w);
}
END_TEST

START_TEST(a_slow_restart_names_its_failure)
{
    struct world w;
    world_init(&w, live_job, 2);
    w.failures[0] = (struct weir_failure_view){.at_ms = w.scene.now.wall_ms, .text = "target down", .tm_id = "node-1"};
    w.job.nfailures = 1;
    w.tasks[0].is_opening = true;
    check_says(&w, "waiting: It is starting again after a failure: target down", "still opening");
    world_fini(&w);
}
END_TEST

START_TEST(that_a_job_does_not_run_is_told_at_once)
{
    static const struct {
        enum weir_job_state state;
        const char *waiting_for, *expected, *words;
    } cases[] = {
        {WEIR_JOB_CREATED, "4 slots needed, 2 free of 8 on 2 TaskManagers", "waiting slots: It waits for 2 more slots",
         "It needs 4 slots, and only 2 are free."},
        {WEIR_JOB_RESTARTING, "1 slot needed, 0 free of 1 on 1 TaskManager", "waiting slots: It waits for 1 slot", "none is free"},
        {WEIR_JOB_CREATED, "no TaskManager is registered", "waiting slots: It waits for a TaskManager", ""},
        {WEIR_JOB_CREATED, NULL, "waiting: It is starting", ""},
        {WEIR_JOB_CREATED, "listing the splits of \"a\" on b, again after: no broker",
         "waiting connector: It cannot start, since it is waiting for a server: no broker", ""},
        {WEIR_JOB_RECONCILING, NULL, "waiting leader: A new leader is taking it over", ""},
        {WEIR_JOB_RESTARTING, "restarts in 3 s, after failure 1", "waiting restarting: It restarts after a failure: bad ? byte",
         "from checkpoint 7. Now: restarts in 3 s"},
        {WEIR_JOB_CANCELLING, "draining: sink x", "waiting: It is being cancelled", "Draining: sink x."},
        {WEIR_JOB_CANCELED, NULL, "ended: It was cancelled", ""},
        {WEIR_JOB_FINISHED, NULL, "ended: It has finished", ""},
        {WEIR_JOB_FAILED, NULL, "failing failed: It has failed and does not restart", "It failed on TaskManager node-1: bad ? byte more."},
    };
    struct world w;
    struct weir_why_brief brief;
    world_init(&w, live_job, 2);
    slow_sink(&w); /* which is no matter while it does not run */
    pass(&w, 3);
    ck_assert(weir_why_recall(w.why, &w.job, &brief) && brief.verdict == WEIR_VERDICT_SLOW && strstr(brief.headline, "The sink") != NULL);
    w.failures[0] = (struct weir_failure_view){.at_ms = w.scene.now.wall_ms, .text = "bad \xff byte\nmore", .tm_id = "node-1"};
    w.job.nfailures = 1;
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        w.job.state = cases[i].state;
        w.job.waiting_for = cases[i].waiting_for;
        ck_assert(!weir_why_recall(w.why, &w.job, &brief));
        check_says(&w, cases[i].expected, cases[i].words);
    }
    w.job.state = WEIR_JOB_FAILING;
    w.job.is_restarting = true;
    check_says(&w, "waiting restarting: It restarts after a failure: bad ? byte", "");
    w.job.is_restarting = false;
    ck_assert(!weir_why_recall(w.why, &w.job, &brief));
    check_says(&w, "failing failed: It has failed and does not restart", "bad ? byte");
    w.job = (struct weir_job_view){.id = w.job.id, .state = WEIR_JOB_FAILED};
    check_says(&w, "failing failed: It has failed and does not restart", "no longer known");
    world_fini(&w);
}
END_TEST

START_TEST(a_select_without_rows_gets_the_reason)
{
    struct world w;
    world_init(&w, TABLES(TOPIC) COUNTS, 2);
    for (uint32_t t = 0; t < w.job.ntasks; t++) {
        w.tasks[t].rates.records_out = 0;
    }
    check_says(&w, "well: No rows yet: nothing has come from vehicles", "");
    task(&w, READ, 0)->counters.errors_skipped = 5;
    check_says(&w, "well: No rows yet: none of its records could be read", "5 records");
    pass(&w, 1);
    check_says(&w, "well: No rows yet: its first window has not closed", "ends every 10 s");
    idle_split(&w);
    pass(&w, 1);
    check_says(&w, "well: No rows yet: its windows wait for partition 3 of the topic roads, which receives no records", "");
    task(&w, COUNT, 0)->counters.records_out = 1;
    check_says(&w, "well: No rows yet: no record has made it through the query", "");
    w.tasks[w.job.ntasks - 1].counters.records_out = 1;
    check_says(&w, WELL, "");
    world_fini(&w);
}
END_TEST

START_TEST(one_of_a_thousand_subtasks_is_named)
{
    struct world w;
    world_init(&w, live_job, 1000);
    hold_back(&w, 871, 0, 1);
    pass(&w, 100);
    ck_assert_int_eq(check_says(&w, "slow connector: The sink dashboard is too slow: all upstream steps wait", "4.6 M rows")->subtask, 871);
    for (uint32_t t = 0; t < w.job.ntasks; t++) {
        w.tasks[t].sample = NULL; /* they may be lost */
    }
    pass(&w, 5);
    ck_assert_int_eq(check_says(&w, "slow connector: The sink dashboard is too slow: all upstream steps wait", "")->subtask, 871);
    world_fini(&w);
}
END_TEST

Suite *jm_why_suite(void);
Suite *jm_why_suite(void)
{
    Suite *suite = suite_create("jm_why");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, an_outage_is_over_as_soon_as_the_server_answers);
    tcase_add_loop_test(tc, files_need_checkpoints_or_an_end, 0, 3);
    tcase_add_test(tc, a_local_time_east_of_utc_is_no_trouble);
    tcase_add_loop_test(tc, a_cause_is_told_when_it_has_held_for_three_looks, 0, sizeof(situations) / sizeof(situations[0]));
    tcase_add_loop_test(tc, a_failure_gets_advice_only_for_what_has_run_out, 0, sizeof(shortages) / sizeof(shortages[0]));
    tcase_add_loop_test(tc, a_full_store_of_checkpoints_gets_the_advice_to_make_room, 0, 2);
    tcase_add_loop_test(tc, only_checkpoints_that_time_out_get_the_advice_to_allow_more_time, 0, 2);
    tcase_add_test(tc, a_cause_leaves_after_three_looks_and_a_flicker_is_not_told);
    tcase_add_test(tc, a_taskmanager_is_named_while_it_misses_heartbeats);
    tcase_add_test(tc, the_value_of_a_hot_key_is_kept_apart);
    tcase_add_test(tc, a_hot_key_is_known_between_two_batches);
    tcase_add_test(tc, an_idle_subtask_before_the_bottleneck_is_not_blamed);
    tcase_add_test(tc, old_bad_records_are_forgotten);
    tcase_add_test(tc, a_backpressured_generator_is_said_to_be_limited);
    tcase_add_loop_test(tc, a_job_without_a_pace_to_keep_is_well_until_it_stands_still, 0, 4);
    tcase_add_test(tc, a_source_that_checks_its_files_says_so);
    tcase_add_test(tc, a_backfill_is_told_that_its_state_has_outgrown_memory);
    tcase_add_test(tc, a_backfill_is_told_which_table_holds_rows_for_a_slow_server);
    tcase_add_test(tc, an_idle_topic_without_windows_is_well);
    tcase_add_test(tc, a_slow_restart_names_its_failure);
    tcase_add_test(tc, that_a_job_does_not_run_is_told_at_once);
    tcase_add_test(tc, a_select_without_rows_gets_the_reason);
    tcase_add_test(tc, one_of_a_thousand_subtasks_is_named);
    suite_add_tcase(suite, tc);
    return suite;
}
