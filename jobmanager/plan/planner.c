#include "jobmanager/plan/planner.h"

#include "common/base/assert.h"
#include "common/base/level.h"

_Static_assert(WEIR_RULES_COUNT <= 64, "rules_off has a bit for each rule");

static const struct {
    const char *name;
    bool required;
} rules[] = {
#define X(tag, name, required, function) {#name, required},
#include "jobmanager/plan/rules.def"
#undef X
};

struct weir_planner *weir_planner_create(const struct weir_plan_options *options, struct weir_jobgraph *owner,
                                         struct weir_sql_problems *problems)
{
    struct weir_planner *planner = weir_arena_alloc(owner->arena, sizeof(*planner));
    *planner = (struct weir_planner){
        .options = *options,
        .problems = problems,
        .owner = owner,
        .arena = owner->arena,
        .arena_start_bytes = weir_arena_used_bytes(owner->arena),
    };
    return planner;
}

bool weir_planner_check_room(struct weir_planner *planner)
{
    if (planner->options.as_written) {
        return true;
    }
    if (planner->nrels >= WEIR_RELS_MAX ||
        weir_arena_used_bytes(planner->arena) - planner->arena_start_bytes > WEIR_PLAN_BYTES_MAX) {
        weir_sql_problem(planner->problems, (struct weir_expr_pos){0}, "the query is too large to plan: with its views "
                         "it needs more than %d operations or %d MiB; split it into several jobs", WEIR_RELS_MAX,
                         WEIR_PLAN_BYTES_MAX >> 20);
        return false;
    }
    return weir_sql_problems_in_time(planner->problems);
}

void *weir_planner_array(struct weir_planner *planner, size_t count, size_t item_bytes)
{
    return weir_arena_zalloc(planner->arena, count * item_bytes);
}

const char *weir_planner_text_take(struct weir_planner *planner, struct weir_buf *buf)
{
    const char *text = buf->len == 0 ? "" : weir_arena_strndup(planner->arena, buf->data, buf->len);
    weir_buf_fini(buf);
    return text;
}

const char *weir_rule_name(enum weir_rule rule)
{
    weir_assert(rule < WEIR_RULES_COUNT);
    return rules[rule].name;
}

bool weir_rule_is_optional(enum weir_rule rule)
{
    weir_assert(rule < WEIR_RULES_COUNT);
    return !rules[rule].required;
}

bool weir_planner_has_version(struct weir_planner *planner, uint32_t level, struct weir_expr_pos pos)
{
    if (planner->options.settings.plan_version >= level) {
        return true;
    }
    if (planner->options.notices != NULL && !planner->has_reported_version && weir_planner_has_level(planner, level)) {
        planner->has_reported_version = true;
        weir_sql_problem(planner->options.notices, pos, "Weir %s has a cheaper plan for this, but the job keeps the plan that its state "
                         "was built with; `weir release --scratch` uses the new one, and loses that state", weir_level_release(level));
    }
    return false;
}

/* Returns the place's bit. */
static uint64_t add_place(struct weir_reshaping *reshaping, enum weir_rule rule, struct weir_expr_pos pos)
{
    uint32_t place = 0, last = sizeof(reshaping->places) / sizeof(pos) - 1;
    while (place < reshaping->nplaces && place < last &&
           (reshaping->places[place].line != pos.line || reshaping->places[place].column != pos.column)) {
        place++;
    }
    if (place == reshaping->nplaces) {
        reshaping->places[reshaping->nplaces++] = pos;
    }
    reshaping->wanted[rule] |= UINT64_C(1) << place;
    return UINT64_C(1) << place;
}

bool weir_planner_may_reshape(struct weir_planner *planner, enum weir_rule rule, struct weir_expr_pos pos)
{
    return (add_place(&planner->reshaping, rule, pos) & planner->reshaping.denied[rule]) == 0;
}

bool weir_planner_must_reshape(struct weir_planner *planner, enum weir_rule rule, struct weir_expr_pos pos)
{
    planner->reshaping.inverted[rule] |= add_place(&planner->reshaping, rule, pos);
    return !weir_planner_may_reshape(planner, rule, pos);
}

/* Until the upgrade is complete, an older JobManager may have to plan the job's next release. */
bool weir_planner_may_correct(struct weir_planner *planner, struct weir_expr_pos pos, const char *fault)
{
    struct weir_corrections *corrections = planner->options.corrections;
    if (corrections == NULL) {
        return true;
    }
    if (!corrections->are_off && weir_planner_has_level(planner, WEIR_LEVEL_0_15)) {
        corrections->were_applied = true;
        return true;
    }
    weir_sql_problem(corrections->notices, pos, "%s. This fault of Weir 0.14 remains because %s", fault,
                     corrections->are_off ? "the job's state depends on it; to correct it, start the job from scratch, which loses that state"
                                          : "the cluster's upgrade to 0.15.0 is not complete");
    return false;
}
