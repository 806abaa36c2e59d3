#include "tests/sim/cluster/restoring.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/fs/fs_sim.h"
#include "jobmanager/ha/meta_backup.h"
#include "tests/sim/cluster/api_client.h"
#include "tests/sim/cluster/hooks.h"
#include "tests/sim/cluster/wraps.h"

#include <stdio.h>

#define MS INT64_C(1000000)

enum {
    ZOMBIE_ONE_IN = 3,
    AMBUSH_MS = 1500,   /* how long the loss waits for its phase */
    START_MS_MIN = 500, /* requests to a lost JobManager's address have arrived by then */
};

enum step { STEP_INSPECT, STEP_RAISE_TERM, STEP_CLAIM, STEP_PROPOSE, STEP_IMPORT, STEP_SNAPSHOT, STEP_RESUME, STEP_COUNT };

static const char *const steps[STEP_COUNT] = {
    [STEP_INSPECT] = "a restore inspects the backup",
    [STEP_RAISE_TERM] = "a restore raises the Raft term",
    [STEP_CLAIM] = "a restore writes its claim",
    [STEP_PROPOSE] = "a restore proposes the import",
    [STEP_IMPORT] = "the import is committed",
    [STEP_SNAPSHOT] = "the restored cluster writes its first snapshot",
    [STEP_RESUME] = "a restored job begins its first attempt",
};

const struct weir_sim_procedure weir_sim_restoring_procedure = {steps, STEP_COUNT};

enum stage { STAGE_NONE, STAGE_RUNNING, STAGE_LOST, STAGE_IMPORTED };

static struct {
    enum stage stage;
    struct weir_sim_cast *cast;
    struct weir_sim_cast old;
    struct weir_sim_node *client;
    struct weir_sim_restore_counts *counts;
    int64_t until_ns;
    bool has_zombie;
    bool is_armed; /* the cluster is lost at the next `phase` */
    enum weir_sim_phase phase;
    struct {
        uint64_t epoch;
        int64_t began_ns;
    } writes[2]; /* the old cluster's last two writes to the backup, older first; zero after a failure */
    bool is_answered, has_snapshot, has_resumed, is_zombie_fenced;
} restoring;

/* --- the machines --- */

static void set(struct weir_config *config, const char *key, const char *value)
{
    struct weir_error err;
    if (weir_config_set(config, weir_slice_str(key), weir_slice_str(value), "sim", WEIR_SCOPE_DAEMON, &err) != WEIR_OK) {
        weir_sim_fail("%s", err.text);
    }
}

void weir_sim_restoring_configure(struct weir_config *config, const struct weir_sim_node *node)
{
    if (restoring.stage == STAGE_NONE) {
        return;
    }
    const struct weir_sim_cast *cast = node->is_of_new_cluster ? restoring.cast : &restoring.old;
    char list[256] = "";
    bool is_jm = false;
    for (uint32_t i = 0; i < cast->njms; i++) {
        size_t len = strlen(list);
        (void)snprintf(list + len, sizeof(list) - len, "%s%s:%d", i == 0 ? "" : ",", cast->jms[i]->host, WEIR_SIM_JM_PORT);
        is_jm |= cast->jms[i] == node;
    }
    set(config, "cluster.backup.enabled", "true");
    set(config, "cluster.jobmanagers", cast->njms == 1 ? "" : list);
    set(config, "jobmanager.rpc.address", is_jm ? node->host : cast->jms[0]->host);
}

static struct weir_sim_node *daemon_at(const struct weir_sim_cast *cast, uint32_t i)
{
    return i < cast->njms ? cast->jms[i] : cast->tms[i - cast->njms];
}

/* The machine stays off until the operator starts it. */
static void erase(struct weir_sim_node *node)
{
    struct weir_error err;
    weir_sim_node_kill(node, true);
    node->disk = weir_fs_sim_create();
    enum weir_rc rc = weir_fs_mkdirs(node->disk, "/tmp", &err);
    weir_assert(rc == WEIR_OK);
    node->is_of_new_cluster = true;
    node->scrapped = true;
}

static struct weir_sim_node *add_successor(const struct weir_sim_node *old)
{
    char name[sizeof(old->name)];
    (void)snprintf(name, sizeof(name), "%.8s-new", old->name);
    struct weir_sim_node *node = weir_sim_node_add(name, old->main);
    erase(node);
    return node;
}

static void start_daemon(void *ctx)
{
    struct weir_sim_node *node = ctx;
    node->scrapped = false;
    weir_sim_node_start(node);
}

/* --- the loss --- */

/* Answers stop waiting for a backup that is WEIR_SHIPPER_PATIENCE_MS behind (SHIP-2). It has not been
 * that far behind since the older of two successive writes, if that one began more recently. A
 * write that the store has rejected since then may suspend the backup (BACKUP-3). */
static bool is_backup_current(void)
{
    uint64_t epoch = weir_meta_epoch(weir_sim_truth());
    return epoch != 0 && restoring.writes[0].epoch == epoch && restoring.writes[1].epoch == epoch &&
           restoring.writes[0].began_ns > weir_sim_store()->failed_ns &&
           weir_sim_now_ns() - restoring.writes[0].began_ns < (WEIR_SHIPPER_PATIENCE_MS - 1) * MS;
}

static void lose_cluster(void *ctx)
{
    (void)ctx;
    const struct weir_sim_store *store = weir_sim_store();
    if (restoring.stage != STAGE_RUNNING || !is_backup_current() || store->full || store->eio_one_in != 0) {
        return;
    }
    struct weir_sim_cast *cast = restoring.cast;
    uint64_t tm_losses = weir_sim_below(3); /* none, some or all */
    restoring.stage = STAGE_LOST;
    weir_sim_trace("FAULT the cluster is lost%s", restoring.has_zombie ? ", but keeps running" : "");
    weir_sim_api_suspend(true);
    for (uint32_t i = 0; i < cast->njms; i++) {
        if (restoring.has_zombie) {
            cast->jms[i] = add_successor(cast->jms[i]);
        } else {
            erase(cast->jms[i]);
        }
    }
    for (uint32_t i = 0; i < cast->ntms; i++) {
        if (restoring.has_zombie) {
            cast->tms[i] = add_successor(cast->tms[i]);
        } else if (weir_sim_below(2) < tm_losses) {
            erase(cast->tms[i]);
        }
    }
}

void weir_sim_restoring_note_phase(enum weir_sim_phase phase)
{
    if (restoring.is_armed && phase == restoring.phase) {
        weir_sim_after(weir_sim_between(0, weir_sim_one_in(2) ? MS : 20 * MS), NULL, lose_cluster, NULL);
    }
}

/* Aims at the phases in which the log is ahead of the backup. If the phase does not come, any moment does. */
static void await_loss(void)
{
    static const enum weir_sim_phase phases[] = {WEIR_SIM_PHASE_COMPLETE,   WEIR_SIM_PHASE_COMPLETE, WEIR_SIM_PHASE_NOTIFY,
                                                 WEIR_SIM_PHASE_TXN_COMMIT, WEIR_SIM_PHASE_DEPLOY,   WEIR_SIM_PHASE_CANCEL,
                                                 WEIR_SIM_PHASE_APPLY};
    weir_sim_sleep(weir_sim_between(0, (restoring.until_ns - weir_sim_now_ns()) / 2));
    restoring.phase = phases[weir_sim_below(sizeof(phases) / sizeof(phases[0]))];
    restoring.is_armed = true;
    for (int waited_ms = 0; restoring.stage == STAGE_RUNNING; waited_ms += is_backup_current() ? 10 : 0) {
        if (waited_ms >= AMBUSH_MS) {
            lose_cluster(NULL);
        }
        weir_sim_sleep(10 * MS);
    }
    restoring.is_armed = false;
}

bool weir_sim_restoring_forbids(enum weir_sim_fault fault)
{
    bool suspends_backup = fault == WEIR_SIM_FAULT_STORE_FULL || fault == WEIR_SIM_FAULT_STORE_EIO;
    if (restoring.stage == STAGE_LOST && restoring.has_zombie && suspends_backup) {
        return true;
    }
    return restoring.stage != STAGE_NONE && fault == WEIR_SIM_FAULT_LOSE_JM;
}

/* --- the operator --- */

/* Follows redirects. The status is 0 if there was no response. */
static void post_restore(uint32_t command, struct weir_sim_http_answer *out_answer)
{
    const struct weir_sim_http_question question = {
        .method = "POST",
        .path = "/cluster/restore",
        .content_type = "application/json",
        .body = weir_strfmt("{\"location\": \"/ckpt\", \"request_id\": \"command-%u\"}", command),
    };
    char address[64];
    (void)snprintf(address, sizeof(address), "%s:%d", restoring.cast->jms[weir_sim_below(restoring.cast->njms)]->host, WEIR_SIM_REST_PORT);
    do {
        if (!weir_sim_http_ask(restoring.client, address, &question, weir_sim_between(300, 3000) * MS, out_answer)) {
            *out_answer = (struct weir_sim_http_answer){0};
        }
        weir_sim_trace("operator: restore %u, at %s: %u %s", command, address, out_answer->status, out_answer->text);
        (void)snprintf(address, sizeof(address), "%s", out_answer->elsewhere);
    } while (out_answer->status == 307);
}

/* A new cluster whose first leader died before it recorded a level starts at the lowest one, and refuses
 * the restore until it has upgraded itself. */
static bool is_temporary(const struct weir_sim_http_answer *answer)
{
    return answer->status == 0 || answer->status >= 500 || (answer->status == 409 && strstr(answer->text, "weir cluster upgrade") != NULL);
}

/* The client repeats its request. Sometimes it is interrupted, and the operator runs a new command,
 * which is refused if the earlier one has succeeded after all. */
static void restore(void)
{
    struct weir_sim_http_answer answer;
    uint32_t command = 0;
    for (post_restore(command, &answer); is_temporary(&answer); post_restore(command, &answer)) {
        command += restoring.stage == STAGE_LOST && weir_sim_one_in(4);
        weir_sim_sleep(weir_sim_between(5, 300) * MS);
    }
    bool is_superfluous = command > 0 && answer.status == 409 && strstr(answer.text, "is not empty") != NULL;
    if (restoring.stage != STAGE_IMPORTED || (answer.status != 200 && !is_superfluous)) {
        weir_sim_fail("the restore is answered with %u %s, and the import is %s", answer.status, answer.text,
                      restoring.stage == STAGE_IMPORTED ? "committed" : "not committed");
    }
    restoring.is_answered = true;
}

/* The zombie runs on for a while after it is fenced, in which its JobManagers exit and are restarted. */
static void stop_zombie(void)
{
    while (!restoring.is_zombie_fenced) {
        weir_sim_sleep(50 * MS);
    }
    weir_sim_sleep(weir_sim_between(0, 4000) * MS);
    for (uint32_t i = 0; i < restoring.old.njms + restoring.old.ntms; i++) {
        daemon_at(&restoring.old, i)->scrapped = true;
        weir_sim_node_kill(daemon_at(&restoring.old, i), true);
    }
    restoring.counts->zombies++;
}

static void operate(void *ctx)
{
    (void)ctx;
    await_loss();
    weir_sim_sleep(weir_sim_between(START_MS_MIN, 1000) * MS);
    for (uint32_t i = 0; i < restoring.cast->njms + restoring.cast->ntms; i++) {
        weir_sim_after(weir_sim_between(0, 300) * MS, NULL, start_daemon, daemon_at(restoring.cast, i));
    }
    weir_sim_sleep(300 * MS);
    restore();
    if (restoring.has_zombie) {
        stop_zombie();
    }
}

void weir_sim_restoring_start(struct weir_sim_cast *cast, struct weir_sim_node *client, int64_t until_ns,
                              struct weir_sim_restore_counts *counts)
{
    restoring.stage = STAGE_RUNNING;
    restoring.cast = cast;
    restoring.old = *cast;
    restoring.client = client;
    restoring.until_ns = until_ns;
    restoring.counts = counts;
    restoring.has_zombie = weir_sim_options()->seed % ZOMBIE_ONE_IN == 0;
    (void)weir_sim_spawn(NULL, "operator", operate, NULL);
}

const char *weir_sim_restoring_pending(void)
{
    if (restoring.stage == STAGE_NONE) {
        return NULL;
    }
    if (restoring.stage == STAGE_RUNNING) {
        return "the cluster backup is not current";
    }
    if (!restoring.is_answered) {
        return "the restore has not succeeded";
    }
    if (!restoring.has_snapshot) {
        return "the restored cluster has not written its backup";
    }
    return restoring.has_zombie && restoring.counts->zombies == 0 ? "the old cluster is not fenced" : NULL;
}

/* --- the steps of a restore --- */

void weir_sim_restoring_watch(enum weir_meta_change change)
{
    if (change == WEIR_META_IMPORTED) {
        restoring.stage = STAGE_IMPORTED;
        restoring.counts->restores++;
        for (uint32_t i = 0; i < weir_meta_job_count(weir_sim_truth()); i++) {
            const struct weir_meta_job *job = weir_meta_job_at(weir_sim_truth(), i);
            restoring.counts->resumed_jobs += job->nckpts > 0 && !weir_meta_terminal(job->state);
        }
        weir_sim_api_suspend(false);
        weir_sim_step_faults_reach(STEP_IMPORT);
    } else if (change == WEIR_META_ATTEMPTED && restoring.stage == STAGE_IMPORTED && !restoring.has_resumed) {
        restoring.has_resumed = true;
        weir_sim_step_faults_reach(STEP_RESUME);
    }
}

enum weir_rc __wrap_weir_restore_inspect(struct weir_restore_run *run, struct weir_error *err)
{
    weir_sim_step_faults_reach(STEP_INSPECT);
    return __real_weir_restore_inspect(run, err);
}

enum weir_rc __wrap_weir_log_rebuild_raise_term(struct weir_log_dir dir, uint64_t term, struct weir_error *err)
{
    weir_sim_step_faults_reach(STEP_RAISE_TERM);
    return __real_weir_log_rebuild_raise_term(dir, term, err);
}

static void sabotage_ballot(struct weir_restore_run *run)
{
    struct weir_backup now = {0};
    struct weir_error err;
    if (weir_backup_read(run->folder, &now, &err) == WEIR_OK) {
        run->backup.highest_ballot = now.highest_ballot;
    }
    weir_backup_fini(&now);
}

enum weir_rc __wrap_weir_restore_take_over(struct weir_restore_run *run, struct weir_error *err)
{
    weir_sim_step_faults_reach(STEP_CLAIM);
    if (weir_sim_sabotage() == WEIR_SIM_SABOTAGE_LATE_BALLOT) {
        sabotage_ballot(run);
    }
    enum weir_rc rc = __real_weir_restore_take_over(run, err);
    if (rc == WEIR_OK) {
        weir_sim_step_faults_reach(STEP_PROPOSE);
    }
    return rc;
}

static void note_old_write(uint64_t epoch, int64_t began_ns, enum weir_backup_outcome outcome)
{
    restoring.is_zombie_fenced |= outcome == WEIR_BACKUP_FENCED;
    restoring.writes[0] = restoring.writes[1];
    restoring.writes[1].epoch = outcome == WEIR_BACKUP_STORED ? epoch : 0;
    restoring.writes[1].began_ns = began_ns;
}

enum weir_backup_outcome __wrap_weir_backup_write(struct weir_backup_folder folder, struct weir_backup_write *write, struct weir_error *err)
{
    const struct weir_sim_node *node = weir_sim_node_here();
    int64_t began_ns = weir_sim_now_ns();
    if (node->is_of_new_cluster && !restoring.has_snapshot) {
        weir_sim_step_faults_reach(STEP_SNAPSHOT);
    }
    if (weir_sim_sabotage() == WEIR_SIM_SABOTAGE_FENCE_IGNORED && !node->is_of_new_cluster && restoring.stage == STAGE_IMPORTED) {
        return WEIR_BACKUP_STORED;
    }
    enum weir_backup_outcome outcome = __real_weir_backup_write(folder, write, err);
    if (outcome == WEIR_BACKUP_FENCED && (node->is_of_new_cluster || restoring.stage == STAGE_RUNNING)) {
        weir_sim_fail("%s is fenced, and no other cluster has taken over", node->name);
    } else if (node->is_of_new_cluster) {
        restoring.has_snapshot |= outcome == WEIR_BACKUP_STORED;
    } else {
        note_old_write(write->position.epoch, began_ns, outcome);
    }
    return outcome;
}

bool __wrap_weir_shipper_hold(struct weir_shipper *shipper, struct weir_effect *effect, int64_t now_ms)
{
    bool is_early = (weir_sim_sabotage() == WEIR_SIM_SABOTAGE_NOTIFY_BEFORE_BACKUP && effect->kind == WEIR_EFFECT_NOTIFY) ||
                    (weir_sim_sabotage() == WEIR_SIM_SABOTAGE_SWEEP_BEFORE_BACKUP && effect->kind == WEIR_EFFECT_CKPT_SWEEP);
    return !is_early && __real_weir_shipper_hold(shipper, effect, now_ms);
}
