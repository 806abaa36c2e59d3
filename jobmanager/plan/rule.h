/*
 * Rules replace rels by others that give the same rows. A new rule is a row in rules.def and a file
 * rule_<name>.c with one of these functions:
 *
 * - EACH_REL is called for each rel, inputs first. It returns a rel with columns of the same types,
 *   or the given one if it has nothing to do.
 * - WHOLE_JOB gets all rels, inputs first, and sets replacements[id] for each SINK at least.
 * - AT_LAST is like WHOLE_JOB, but runs once, when the others have nothing left to do. They then run again.
 *   It runs only for a job that runs in one go (planner.h).
 * - EACH_REL_AT_LAST and WHOLE_JOB_AT_LAST run once at that same point, for any job.
 *
 * NULL in place of a rel means that a problem was reported. WHEN_LOWERING has no function: the
 * classes of rels ask weir_planner_uses.
 */
#ifndef WEIR_JOBMANAGER_PLAN_RULE_H
#define WEIR_JOBMANAGER_PLAN_RULE_H

#include "jobmanager/plan/traits.h"

/* One application of a rule to all rels. */
struct weir_pass;

typedef const struct weir_rel *weir_rel_rule(struct weir_pass *pass, const struct weir_rel *rel);
typedef void weir_job_rule(struct weir_planner *planner, struct weir_rels rels, const struct weir_rel **replacements);

struct weir_pass {
    struct weir_planner *planner;
    weir_rel_rule *rule;
    bool *shared; /* by id */
};

#define EACH_REL(name) weir_rel_rule weir__rule_##name;
#define WHOLE_JOB(name) weir_job_rule weir__rule_##name;
#define AT_LAST(name) WHOLE_JOB(name)
#define EACH_REL_AT_LAST(name) EACH_REL(name)
#define WHOLE_JOB_AT_LAST(name) WHOLE_JOB(name)
#define WHEN_LOWERING
#define X(tag, name, required, function) function
#include "jobmanager/plan/rules.def"
#undef X
#undef WHEN_LOWERING
#undef WHOLE_JOB_AT_LAST
#undef EACH_REL_AT_LAST
#undef AT_LAST
#undef WHOLE_JOB
#undef EACH_REL

/* Applies the rules that are not switched off, and replaces the sinks. `trace` may be NULL, or gets
 * the rels after each rule that changed them. Returns false after a reported problem. */
bool weir__rules_apply(struct weir_planner *planner, struct weir_rels *sinks, struct weir_buf *trace);

/* Makes all rels anew, for options that have changed their traits. */
bool weir__rules_remake(struct weir_planner *planner, struct weir_rels *sinks);

/* Whether the rel has other readers, too. A rule that replaces it has its work done twice. */
static inline bool weir__pass_is_shared(const struct weir_pass *pass, const struct weir_rel *rel)
{
    return pass->shared[rel->id];
}

/* Filters the input by the conditions, and applies the pass's rule to that filter. */
const struct weir_rel *weir__pass_filter(struct weir_pass *pass, const struct weir_rel *input,
                                         struct weir_exprs conditions);

/* The rel over the replacements of its inputs; the rel itself if these have not changed. */
const struct weir_rel *weir__rule_reconnect(struct weir_planner *planner, const struct weir_rel *rel,
                                            const struct weir_rel *const *replacements);

/* Whether the rel is an inner join whose inputs may be joined in another order. */
bool weir__rule_is_movable_join(const struct weir_rel *rel);

/* Whether the rel is a projection that computes nothing. */
bool weir__rule_only_picks_columns(const struct weir_rel *rel);

/* A left join of one row with the rel, whose columns follow that row's only column. */
const struct weir_rel *weir__rule_join_to_one_row(struct weir_planner *planner, const struct weir_rel *rel);

/* A projection of `input` whose columns are named as those of `like`. */
const struct weir_rel *weir__rule_project_like(struct weir_planner *planner, const struct weir_rel *input,
                                               struct weir_exprs exprs, const struct weir_rel *like);

#endif
