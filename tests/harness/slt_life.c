#include "tests/harness/slt_life.h"

#include "client/embedded/testing/harness_savepoint.h"
#include "common/base/hash.h"
#include "common/base/hmap.h"
#include "common/layout/state_match.h"
#include "common/plan/spec_join.h"
#include "common/plan/spec_repair.h"
#include "proto/plan_codec.h"
#include "tests/harness/stored_job.h"
#include "tests/harness/troubles.h"

enum verdict {
    VERDICT_KEPT,        /* Weir promises the rows that the new version would have given from the start */
    VERDICT_FROM_NOW_ON, /* Weir goes on, and says that the rows may differ from those */
    VERDICT_REFUSED,
};

static const char *const verdict_names[] = {"kept", "from-now-on", "refused"};

struct version {
    const struct weir_slt_record *record;
    struct weir_jobgraph *graph;
    struct weir_buf encoded;
    enum verdict verdict;
    bool loses_state;
    const char *reason; /* of a verdict other than KEPT */
};

struct life {
    const struct weir_slt_session *session;
    const struct weir_slt_record *record;
    struct weir_arena *arena;
    struct weir_buf *report;
    struct version versions[WEIR_SLT_VERSIONS_MAX];
    uint32_t nversions;
    uint32_t last;             /* the last version that is not refused */
    struct weir_hmap *excused; /* the names of the tables that a release has said may differ */
    bool has_store;            /* for keyed state; a job needs one if its predecessor had one */
    bool is_compared;          /* a promised table should have rows */
    uint32_t retractions_checked;
    struct weir_trouble_counts counts;
    struct weir_buf story;
};

void weir_slt_versions_add(struct weir_slt_versions *versions, const struct weir_slt_record *record, struct weir_buf *report)
{
    if (versions->count == WEIR_SLT_VERSIONS_MAX) {
        weir_buf_put_fmt(report, "  a life has at most %d versions\n", WEIR_SLT_VERSIONS_MAX);
        return;
    }
    versions->items[versions->count++] = *record;
}

/* --- planning --------------------------------------------------------------------------------- */

/* The graph passes the codec, as on its way to a TaskManager. */
static void plan_version(struct life *life, struct version *version, const struct weir_jobgraph *earlier)
{
    struct weir_slt_session session = *life->session;
    session.earlier = earlier;
    uint32_t parallelism = (uint32_t)weir_slt_number(version->record, "parallelism", 1);
    struct weir_sql_plan *plan =
        weir_slt_plan_create(&session, "SET 'execution.checkpointing.interval' = '1 s';", version->record->body, parallelism);
    struct weir_jobgraph *graph = plan->nresults > 0 ? plan->results[plan->nresults - 1].graph : NULL;
    struct weir_error err;
    if (graph == NULL) {
        weir_sql_problems_format(&plan->problems, life->report);
        weir_buf_put_fmt(life->report, "  the version in line %u gives no job\n", version->record->line);
    } else {
        graph->settings.level = WEIR_LEVEL_NEWEST;
        weir_plan_encode(graph, &version->encoded);
        if (weir_plan_decode(weir_buf_slice(&version->encoded), &version->graph, &err) != WEIR_OK) {
            weir_buf_put_fmt(life->report, "%s\n", err.text);
        }
    }
    weir_sql_plan_destroy(plan);
}

/* The version whose graph stands in the savepoint of `running`. In a life that is `mislabelled`, it is
 * the next one's, so Weir keeps every state: that shows whether the test notices wrongly kept state. */
static const struct version *label_of(const struct life *life, const struct version *running, const struct version *next)
{
    return weir_slt_has(life->record, "mislabelled") ? next : running;
}

static void judge_release(struct life *life, const struct version *running, struct version *next)
{
    struct weir_state_match match = weir_state_match(label_of(life, running, next)->graph, next->graph, life->arena);
    struct weir_error err;
    next->loses_state = weir_state_match_check(match, &err) != WEIR_OK;
    if (next->loses_state && !weir_slt_has(next->record, "allow-loss")) {
        next->verdict = VERDICT_REFUSED;
        next->reason = weir_arena_strdup(life->arena, err.text);
        return;
    }
    for (uint32_t i = 0; i < match.nchanges; i++) {
        next->verdict = VERDICT_FROM_NOW_ON;
        next->reason = match.changes[i].why;
        (void)weir_hmap_put(life->excused, weir_slice_str(match.changes[i].table), next);
    }
}

/* A version may name the verdict that it must get. That holds only if the one before it runs. */
static void check_verdict(struct life *life, const struct version *version)
{
    for (enum verdict verdict = VERDICT_KEPT; verdict <= VERDICT_REFUSED; verdict++) {
        if (weir_slt_has(version->record, verdict_names[verdict]) && verdict != version->verdict) {
            weir_buf_put_fmt(life->report, "  the release in line %u should be %s, but is %s: %s\n", version->record->line,
                             verdict_names[verdict], verdict_names[version->verdict],
                             version->reason != NULL ? version->reason : "nothing is said");
        }
    }
}

static void plan_releases(struct life *life)
{
    plan_version(life, &life->versions[0], NULL);
    for (uint32_t i = 1; life->versions[0].graph != NULL && i < life->nversions; i++) {
        struct version *version = &life->versions[i];
        plan_version(life, version, life->versions[life->last].graph);
        if (version->graph == NULL) {
            return;
        }
        judge_release(life, &life->versions[life->last], version);
        if (life->last == i - 1) {
            check_verdict(life, version);
        }
        life->last = version->verdict == VERDICT_REFUSED ? life->last : i;
    }
}

/* True if the last version writes the table, and no release has said that it may differ. */
static bool is_promised(const struct life *life, struct weir_slice table)
{
    const struct weir_jobgraph *graph = life->versions[life->last].graph;
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_opspec *op = graph->vertices[v].ops[graph->vertices[v].nops - 1];
        if (op->tag == WEIR_OP_SINK && weir_slice_eq_str(table, op->u.io.table->name)) {
            return weir_hmap_get(life->excused, table) == NULL;
        }
    }
    return false;
}

static bool has_repair(const struct weir_jobgraph *graph, struct weir_slice table)
{
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            const struct weir_opspec *op = vertex->ops[i];
            if (op->tag == WEIR_OP_REPAIR && weir_slice_eq_str(table, ((const struct weir_repair_spec *)op->u.own)->table)) {
                return true;
            }
        }
    }
    return false;
}

/* True if restarts must not show in the table. A job without REPAIR relies on its replay to write each
 * key again, which a changed successor need not do. Nor need that be able to read a failed job's undo
 * log; it warns then. */
static bool must_hide_restarts(const struct life *life, struct weir_slice table)
{
    bool is_always_repaired = true;
    for (const struct version *version = life->versions; version <= &life->versions[life->last]; version++) {
        is_always_repaired &=
            version->verdict == VERDICT_REFUSED || (has_repair(version->graph, table) && !weir_slt_has(version->record, "after-failure"));
    }
    return is_always_repaired || is_promised(life, table);
}

/* The row has the form "table: row". */
static struct weir_slice table_of(const char *row)
{
    return weir_slice(row, strcspn(row, ":"));
}

/* Of rows in the form "table: row", those of the tables for which `counts` holds. */
static struct weir_lines rows_of(const struct life *life, struct weir_lines rows,
                                 bool (*counts)(const struct life *life, struct weir_slice table))
{
    struct weir_lines chosen = {.items = weir_arena_alloc(life->arena, rows.count * sizeof(*rows.items))};
    for (size_t i = 0; i < rows.count; i++) {
        if (counts(life, table_of(rows.items[i]))) {
            chosen.items[chosen.count++] = rows.items[i];
        }
    }
    return chosen;
}

/* --- running ---------------------------------------------------------------------------------- */

/* The version that replaces this one, or NULL. */
static const struct version *successor_of(const struct life *life, const struct version *version)
{
    do {
        version++;
    } while (version <= &life->versions[life->last] && version->verdict == VERDICT_REFUSED);
    return version <= &life->versions[life->last] ? version : NULL;
}

/* Runs a version from *inout_start, and leaves the savepoint for its successor there. */
static enum weir_rc run_job(struct life *life, const struct version *version, struct weir_database *database, uint64_t seed,
                            struct weir_job_start *inout_start, struct weir_error *err)
{
    const struct version *next = successor_of(life, version);
    enum weir_ending last_ending = weir_slt_has(life->record, "endless") ? WEIR_ENDING_CAUGHT_UP : WEIR_ENDING_FINISH;
    bool breaks = next != NULL && weir_slt_has(next->record, "after-failure");
    struct weir_troubles troubles = {.database = database,
                                     .rows = (uint32_t)weir_slt_number(life->record, "rows", 20) / (life->last + 1),
                                     .ending = next == NULL ? last_ending
                                               : breaks     ? WEIR_ENDING_BREAK
                                                            : WEIR_ENDING_STOP,
                                     .is_calm = weir_slt_has(life->record, "calm"),
                                     .counts = &life->counts,
                                     .story = &life->story};
    weir_buf_put_fmt(&life->story, "\n  the version in line %u:", version->record->line);
    version->graph->settings.start = *inout_start;
    version->graph->settings.start.allows_loss = version->loses_state;
    weir_jobgraph_limit_parallelism(version->graph, 0);
    struct weir_harness_job *job = weir_stored_job_create(version->graph, life->session->fs, seed, life->has_store);
    enum weir_rc rc = weir_troubles_run(job, &troubles, err);
    if (rc == WEIR_OK && next != NULL) {
        rc = weir_harness_job_save(job, weir_buf_slice(&label_of(life, version, next)->encoded),
                                   breaks ? WEIR_SAVEPOINT_OF_BROKEN : WEIR_SAVEPOINT_OF_STOPPED, life->arena, inout_start, err);
    }
    weir_stored_job_destroy(job);
    return rc;
}

/* Each crash takes time for every file, so a life leaves none of its own to the next. */
static void remove_files(struct life *life)
{
    static const char *const folders[] = {WEIR_HARNESS_CHECKPOINTS_DIR, WEIR_HARNESS_SAVEPOINTS_DIR, "/stores"};
    for (size_t i = 0; i < sizeof(folders) / sizeof(folders[0]); i++) {
        struct weir_error err;
        enum weir_rc rc = weir_fs_remove_tree(life->session->fs, folders[i], 8, &err);
        if (rc != WEIR_OK && rc != WEIR_NOT_FOUND) {
            weir_buf_put_fmt(life->report, "%s\n", err.text);
        }
    }
}

/* Checks the promised tables' changes as one sequence, across all restarts and releases. */
static void check_order(struct life *life, const struct weir_change_log *changes)
{
    struct weir_change_log promised = {.arena = life->arena};
    promised.items = weir_arena_alloc(life->arena, changes->count * sizeof(*changes->items));
    for (size_t i = 0; i < changes->count; i++) {
        const struct weir_recorded_change *change = &changes->items[i];
        if (is_promised(life, table_of(change->row))) {
            promised.items[promised.count++] = *change;
            life->retractions_checked += change->kind == WEIR_UPDATE_BEFORE || change->kind == WEIR_DELETE;
        }
    }
    weir_change_log_check_order(&promised, false, life->report);
}

static void compare_tables(struct life *life, const struct weir_database *database)
{
    const struct weir_slt_record *last = life->versions[life->last].record;
    const struct weir_change_log *visible = weir_slt_has(life->record, "exactly-once") ? &database->exact : &database->arrived;
    if (weir_slt_has(life->record, "strict")) {
        check_order(life, visible);
    }
    struct weir_lines got = weir_change_log_fold(visible), exact = weir_change_log_fold(&database->exact);
    if (!weir_slt_has(last, "any-rows")) {
        struct weir_lines expected = rows_of(life, last->expected, is_promised);
        life->is_compared = expected.count > 0;
        weir_slt_compare_rows(expected, rows_of(life, got, is_promised), life->report);
    }
    if (life->report->len == 0) {
        weir_slt_compare_rows(rows_of(life, exact, must_hide_restarts), rows_of(life, got, must_hide_restarts), life->report);
        weir_buf_put_str(life->report, life->report->len > 0 ? "  where an exactly-once sink would have the expected rows\n" : "");
    }
}

static void live_once(struct life *life, uint64_t seed)
{
    struct weir_rand rand;
    struct weir_database database;
    struct weir_job_start start = {0};
    struct weir_error err;
    enum weir_rc rc = WEIR_OK;
    weir_rand_init(&rand, weir_hash_u64(seed, life->session->seed));
    weir_database_open(&database, life->arena, &rand);
    life->has_store = weir_rand_below(&rand, 2) == 0;
    weir_buf_clear(&life->story);
    for (const struct version *version = life->versions; rc == WEIR_OK && version != NULL; version = successor_of(life, version)) {
        rc = run_job(life, version, &database, weir_rand_u64(&rand), &start, &err);
    }
    if (rc != WEIR_OK) {
        weir_buf_put_fmt(life->report, "%s\n", err.text);
    } else {
        compare_tables(life, &database);
    }
    if (life->report->len > 0) {
        weir_buf_put_fmt(life->report, "  in the life with seed=%llu%.*s\n", (unsigned long long)seed,
                         WEIR_SLICE_ARG(weir_buf_slice(&life->story)));
    }
    weir_database_close(&database);
}

/* Counts the operators that only an optimization adds, since a query does not show whether it gets them. */
static void put_plan_tally(const struct weir_jobgraph *graph, struct weir_buf *out)
{
    uint32_t stars = 0, ranges = 0, filters = 0;
    for (const struct weir_vertex *vertex = graph->vertices; vertex < graph->vertices + graph->nvertices; vertex++) {
        for (uint32_t i = 0; i < vertex->nops; i++) {
            const struct weir_opspec *op = vertex->ops[i];
            stars += op->tag == WEIR_OP_ASSEMBLE;
            if (op->tag == WEIR_OP_JOIN) {
                const struct weir_join_side *sides = ((const struct weir_join_spec *)op->u.own)->sides;
                ranges += weir_join_is_ordered(&sides[0].range) || weir_join_is_ordered(&sides[1].range);
                filters += sides[0].range.is_dynamic_filter || sides[1].range.is_dynamic_filter;
            }
        }
    }
    weir_buf_put_fmt(out, " star-joins=%u range-joins=%u dynamic-filters=%u", stars, ranges, filters);
}

static void put_tally(const struct life *life, struct weir_buf *out)
{
    const struct weir_trouble_counts *counts = &life->counts;
    weir_buf_put_fmt(out, " compared=%d checkpoints=%u aborts=%u rescalings=%u outages=%u crashes=%u", life->is_compared,
                     counts->checkpoints, counts->aborts, counts->rescalings, counts->outages, counts->crashes);
    weir_buf_put_fmt(out, " crashes-with-writes=%u crashes-in-recovery=%u crashes-in-checkpoint=%u crashes-in-file-call=%u",
                     counts->crashes_with_writes, counts->crashes_in_recovery, counts->crashes_in_checkpoint, counts->crashes_in_file_call);
    weir_buf_put_fmt(out, " checkpoints-with-input=%u retractions-checked=%u", counts->checkpoints_with_input, life->retractions_checked);
    if (life->is_compared) {
        put_plan_tally(life->versions[life->last].graph, out);
    }
    for (uint32_t i = 1; i < life->nversions; i++) {
        const struct version *version = &life->versions[i];
        bool is_forced = version->loses_state && version->verdict != VERDICT_REFUSED;
        weir_buf_put_fmt(out, " release=%s", is_forced ? "with-loss" : verdict_names[version->verdict]);
    }
}

void weir_slt_check_life(const struct weir_slt_session *session, const struct weir_slt_versions *versions,
                         const struct weir_slt_record *record, struct weir_buf *tally, struct weir_buf *report)
{
    struct life life = {.session = session,
                        .record = record,
                        .arena = weir_arena_create(0),
                        .report = report,
                        .nversions = versions->count,
                        .excused = weir_hmap_create(0)};
    weir_buf_put_str(report, versions->count == 0 ? "  no version stands in front of this life\n" : "");
    for (uint32_t i = 0; i < versions->count; i++) {
        life.versions[i].record = &versions->items[i];
    }
    if (report->len == 0) {
        plan_releases(&life);
    }
    uint64_t first_seed = weir_slt_number(record, "seed", 1);
    for (uint64_t i = 0; report->len == 0 && i < weir_slt_number(record, "times", 1); i++) {
        live_once(&life, first_seed + i);
        remove_files(&life);
    }
    put_tally(&life, tally);
    for (uint32_t i = 0; i < versions->count; i++) {
        weir_jobgraph_destroy(life.versions[i].graph);
        weir_buf_fini(&life.versions[i].encoded);
    }
    weir_hmap_destroy(life.excused);
    weir_buf_fini(&life.story);
    weir_arena_destroy(life.arena);
}
