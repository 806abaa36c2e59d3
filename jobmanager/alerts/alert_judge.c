#include "jobmanager/alerts/alert_judge.h"

#include "common/base/hmap.h"
#include "common/base/mem.h"
#include "common/plan/result_table.h"

#include <stdio.h>

enum { NAME_BYTES_MAX = WEIR_ALERT_TEXT_MAX + 32 };

struct held_finding {
    enum weir_alert_rule rule;
    struct weir_alert_notice notice; /* that would begin its alert */
    bool is_unknown;
    bool has_lasted;  /* (JUDGE-1) */
    int64_t first_ms; /* monotonic; since then every look has found it */
};

/* The result of one look. */
struct findings {
    struct weir_arena *arena;
    struct weir_hmap *by_name; /* struct held_finding; NULL before the first look */
};

struct weir_alert_judge {
    struct weir_alert_settings settings;
    struct weir_alert_hosts *hosts;
    struct findings newest;
    struct weir_alert_counts counts;
};

struct weir_alert_judge *weir_alert_judge_create(const struct weir_alert_settings *settings, const struct weir_meta_alerts *stored)
{
    struct weir_alert_judge *judge = weir_malloc(sizeof(*judge));
    *judge = (struct weir_alert_judge){.settings = *settings, .hosts = weir_alert_hosts_create(stored)};
    return judge;
}

static void findings_fini(struct findings *findings)
{
    weir_hmap_destroy(findings->by_name);
    weir_arena_destroy(findings->arena);
}

void weir_alert_judge_destroy(struct weir_alert_judge *judge)
{
    if (judge != NULL) {
        findings_fini(&judge->newest);
        weir_alert_hosts_destroy(judge->hosts);
        weir_free(judge);
    }
}

struct weir_alert_hosts *weir_alert_judge_hosts(struct weir_alert_judge *judge)
{
    return judge->hosts;
}

struct weir_alert_counts weir_alert_judge_counts(const struct weir_alert_judge *judge)
{
    return judge->counts;
}

static struct weir_slice name_of(const char *rule, const char *key, char name[NAME_BYTES_MAX])
{
    (void)snprintf(name, NAME_BYTES_MAX, "%s %s", rule, key);
    return weir_slice_str(name);
}

static const struct held_finding *find(const struct findings *findings, const char *rule, const char *key)
{
    char name[NAME_BYTES_MAX];
    return findings->by_name == NULL ? NULL : weir_hmap_get(findings->by_name, name_of(rule, key, name));
}

/* --- looking --- */

struct looking {
    const struct findings *earlier;
    struct findings next;
    struct weir_now now;
};

static void look_on_found(void *ctx, const struct weir_alert_finding *finding)
{
    struct looking *looking = ctx;
    struct weir_arena *arena = looking->next.arena;
    const char *rule = weir_alert_rule_name(finding->rule);
    const struct held_finding *twin = find(&looking->next, rule, finding->key);
    if (twin != NULL && !twin->is_unknown) {
        return;
    }
    const struct held_finding *earlier = find(looking->earlier, rule, finding->key);
    bool goes_on = earlier != NULL && !earlier->is_unknown;
    int64_t first_found_ms = goes_on ? earlier->notice.since_ms : looking->now.wall_ms;
    struct held_finding *held = weir_arena_alloc(arena, sizeof(*held));
    *held = (struct held_finding){.rule = finding->rule,
                                  .notice = {.rule = rule,
                                             .key = weir_arena_strdup(arena, finding->key),
                                             .subject = weir_arena_strdup(arena, finding->subject),
                                             .job_id = weir_arena_strdup(arena, finding->job_id),
                                             .text = weir_arena_strdup(arena, finding->text),
                                             .since_ms = finding->since_ms > 0 ? finding->since_ms : first_found_ms},
                                  .is_unknown = finding->is_unknown,
                                  .first_ms = goes_on ? earlier->first_ms : looking->now.mono_ms};
    held->has_lasted = !finding->is_unknown && looking->now.mono_ms - held->first_ms >= finding->for_ms;
    char name[NAME_BYTES_MAX];
    (void)weir_hmap_put(looking->next.by_name, name_of(rule, finding->key, name), held);
}

static struct weir_alert_counts count(const struct weir_alert_world *world)
{
    struct weir_alert_counts counts = {.known = true};
    for (uint32_t i = 0; i < world->njobs; i++) {
        const struct weir_alert_job *job = &world->jobs[i];
        uint32_t vertex;
        counts.failed_jobs += job->view.state == WEIR_JOB_FAILED && !job->is_unseen && !weir_result_table_find(job->view.graph, &vertex);
    }
    for (uint32_t i = 0; i < world->ngaps; i++) {
        counts.lost_taskmanagers += world->gaps[i].missing;
    }
    return counts;
}

void weir_alert_judge_look(struct weir_alert_judge *judge, const struct weir_alert_world *world)
{
    struct looking looking = {.earlier = &judge->newest, .next = {weir_arena_create(0), weir_hmap_create(0)}, .now = world->now};
    struct weir_alert_world with_gaps = *world;
    weir_alert_hosts_count(judge->hosts, &with_gaps, looking.next.arena);
    weir_alert_rules_look(&judge->settings, &with_gaps, look_on_found, &looking);
    judge->counts = count(&with_gaps);
    findings_fini(&judge->newest);
    judge->newest = looking.next;
}

const char *weir_alert_judge_text(const struct weir_alert_judge *judge, const struct weir_alert_notice *firing)
{
    const struct held_finding *held = find(&judge->newest, firing->rule, firing->key);
    return held != NULL && !held->is_unknown ? held->notice.text : firing->text;
}

/* --- changing --- */

struct changing {
    const struct weir_meta_alerts *stored;
    struct weir_arena *arena;
    int64_t wall_ms;
    struct weir_alert_notice *notices;
    size_t count;
};

static void add_notice(struct changing *changing, const struct weir_alert_notice *from, uint64_t ends)
{
    struct weir_arena *arena = changing->arena;
    if (changing->count < WEIR_ALERT_NOTICES_MAX) {
        changing->notices[changing->count] = (struct weir_alert_notice){.number = changing->stored->last_number + 1 + changing->count,
                                                                        .ends = ends,
                                                                        .rule = weir_arena_strdup(arena, from->rule),
                                                                        .key = weir_arena_strdup(arena, from->key),
                                                                        .subject = weir_arena_strdup(arena, from->subject),
                                                                        .job_id = weir_arena_strdup(arena, from->job_id),
                                                                        .text = weir_arena_strdup(arena, from->text),
                                                                        .since_ms = from->since_ms,
                                                                        .at_ms = changing->wall_ms};
        changing->count++;
    }
}

/* Returns how many alerts are crowded out. */
static uint32_t add_notices(struct changing *changing, const struct findings *findings)
{
    const struct weir_alert_notices *firing = &changing->stored->firing;
    struct weir_hmap *fires = weir_hmap_create(0);
    for (size_t i = 0; i < firing->count; i++) {
        struct weir_alert_notice *alert = &firing->items[i];
        char name[NAME_BYTES_MAX];
        (void)weir_hmap_put(fires, name_of(alert->rule, alert->key, name), alert);
        if (find(findings, alert->rule, alert->key) == NULL) { /* (JUDGE-2) */
            add_notice(changing, alert, alert->number);
        }
    }
    size_t total = firing->count;
    uint32_t crowded_out = 0;
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(findings->by_name, &it);) {
        const struct held_finding *held = it.value;
        if (!held->has_lasted || weir_hmap_get(fires, it.key) != NULL) {
            continue;
        }
        if (total >= (weir_alert_rule_is_about_jobs(held->rule) ? WEIR_ALERTS_FIRING_MAX / 10 * 9 : WEIR_ALERTS_FIRING_MAX)) { /* (JUDGE-3) */
            crowded_out++;
        } else {
            add_notice(changing, &held->notice, 0);
            total++;
        }
    }
    weir_hmap_destroy(fires);
    return crowded_out;
}

struct weir_ha_alerts weir_alert_judge_change(const struct weir_alert_judge *judge, const struct weir_meta_alerts *stored, int64_t wall_ms,
                                              struct weir_arena *arena, uint32_t *out_crowded_out)
{
    struct changing changing = {.stored = stored, .arena = arena, .wall_ms = wall_ms};
    changing.notices = weir_arena_alloc(arena, WEIR_ALERT_NOTICES_MAX * sizeof(*changing.notices));
    *out_crowded_out = judge->newest.by_name == NULL ? 0 : add_notices(&changing, &judge->newest);
    struct weir_ha_alerts change = {.version = stored->version + 1, .notices = changing.notices, .nnotices = changing.count};
    weir_alert_hosts_add_changes(judge->hosts, stored, arena, &change);
    return change;
}
