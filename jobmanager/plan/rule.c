#include "jobmanager/plan/rule.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

enum { ROUNDS_MAX = 10, TRACE_BYTES_MAX = 1 << 20 };

struct rule {
    weir_rel_rule *each_rel;
    weir_job_rule *whole_job;
    bool is_last, needs_one_go;
};

static const struct rule rules[] = {
#define EACH_REL(name) .each_rel = weir__rule_##name
#define WHOLE_JOB(name) .whole_job = weir__rule_##name
#define AT_LAST(name) WHOLE_JOB(name), .is_last = true, .needs_one_go = true
#define EACH_REL_AT_LAST(name) EACH_REL(name), .is_last = true
#define WHOLE_JOB_AT_LAST(name) WHOLE_JOB(name), .is_last = true
#define WHEN_LOWERING 0
#define X(tag, name, required, function) {function},
#include "jobmanager/plan/rules.def"
#undef X
};

const struct weir_rel *weir__pass_filter(struct weir_pass *pass, const struct weir_rel *input,
                                         struct weir_exprs conditions)
{
    const struct weir_rel *filter = weir_rel_filter(pass->planner, input, weir_bound_and(pass->planner, conditions));
    return filter == NULL || filter == input ? filter : pass->rule(pass, filter);
}

const struct weir_rel *weir__rule_reconnect(struct weir_planner *planner, const struct weir_rel *rel,
                                            const struct weir_rel *const *replacements)
{
    struct weir_rel draft = *rel;
    bool changed = false;
    draft.inputs = (struct weir_rels){0};
    for (uint32_t i = 0; i < rel->inputs.count; i++) {
        weir_rels_add(planner, &draft.inputs, replacements[rel->inputs.items[i]->id]);
        changed = changed || draft.inputs.items[i] != rel->inputs.items[i];
    }
    if (changed) {
        return weir_rel_make(planner, draft);
    }
    return weir_planner_check_room(planner) ? rel : NULL;
}

const struct weir_rel *weir__rule_project_like(struct weir_planner *planner, const struct weir_rel *input,
                                               struct weir_exprs exprs, const struct weir_rel *like)
{
    const char **names = weir_planner_array(planner, exprs.count, sizeof(*names));
    for (uint32_t i = 0; i < exprs.count && i < weir_rel_width(like); i++) {
        names[i] = weir_schema_field(like->schema, i)->name;
    }
    return weir_rel_project(planner, input, exprs, names);
}

static void apply_to_each(struct weir_planner *planner, weir_rel_rule *rule, struct weir_rels rels,
                          const struct weir_rel **replacements)
{
    const uint32_t *readers = weir_rels_count_readers(planner, rels);
    struct weir_pass pass = {.planner = planner, .rule = rule, .shared = weir_calloc(WEIR_RELS_MAX, sizeof(bool))};
    for (uint32_t i = 0; i < rels.count; i++) {
        const struct weir_rel *old = rels.items[i];
        const struct weir_rel *rel = weir__rule_reconnect(planner, old, replacements);
        rel = rel != NULL ? rule(&pass, rel) : NULL;
        if (rel == NULL) {
            break;
        }
        weir_assert(weir_spec_same_types(rel->schema, old->schema));
        pass.shared[rel->id] |= readers[old->id] > 1;
        replacements[old->id] = rel;
    }
    weir_free(pass.shared);
}

enum outcome { UNCHANGED, CHANGED, FAILED };

static enum outcome apply(struct weir_planner *planner, struct rule rule, struct weir_rels *sinks)
{
    struct weir_rels rels = weir_rels_below(planner, *sinks);
    const struct weir_rel **replacements = weir_calloc(planner->nrels, sizeof(*replacements));
    if (rule.each_rel != NULL) {
        apply_to_each(planner, rule.each_rel, rels, replacements);
    } else {
        rule.whole_job(planner, rels, replacements);
    }
    enum outcome outcome = UNCHANGED;
    struct weir_rels replaced = {0};
    for (uint32_t i = 0; i < sinks->count && outcome != FAILED; i++) {
        const struct weir_rel *sink = replacements[sinks->items[i]->id];
        weir_rels_add(planner, &replaced, sink);
        if (sink != sinks->items[i]) {
            outcome = sink == NULL ? FAILED : CHANGED;
        }
    }
    weir_free(replacements);
    *sinks = replaced;
    return outcome;
}

static void add_to_trace(struct weir_planner *planner, const char *title, struct weir_rels sinks, struct weir_buf *trace)
{
    if (trace == NULL) {
        return;
    }
    weir_buf_put_fmt(trace, "== %s ==\n", title);
    for (uint32_t i = 0; i < sinks.count; i++) {
        if (trace->len > TRACE_BYTES_MAX) {
            weir_buf_put_str(trace, "...\n");
            return;
        }
        weir_rel_format(planner, sinks.items[i], trace);
    }
}

static bool apply_rounds(struct weir_planner *planner, struct weir_rels *sinks, struct weir_buf *trace)
{
    bool changed = true;
    for (uint32_t round = 0; changed && round < ROUNDS_MAX; round++) {
        changed = false;
        for (enum weir_rule rule = 0; rule < WEIR_RULES_COUNT; rule++) {
            bool applies = weir_planner_uses(planner, rule) && !rules[rule].is_last &&
                           (rules[rule].each_rel != NULL || rules[rule].whole_job != NULL);
            enum outcome outcome = applies ? apply(planner, rules[rule], sinks) : UNCHANGED;
            if (outcome == FAILED) {
                return false;
            }
            if (outcome == CHANGED) {
                add_to_trace(planner, weir_rule_name(rule), *sinks, trace);
                changed = true;
            }
        }
    }
    return true;
}

bool weir__rules_apply(struct weir_planner *planner, struct weir_rels *sinks, struct weir_buf *trace)
{
    add_to_trace(planner, "as written", *sinks, trace);
    if (!apply_rounds(planner, sinks, trace)) {
        return false;
    }
    for (enum weir_rule rule = 0; rule < WEIR_RULES_COUNT; rule++) {
        bool applies = rules[rule].is_last && weir_planner_uses(planner, rule) && (planner->runs_in_one_go || !rules[rule].needs_one_go);
        enum outcome outcome = applies ? apply(planner, rules[rule], sinks) : UNCHANGED;
        if (outcome == CHANGED) {
            add_to_trace(planner, weir_rule_name(rule), *sinks, trace);
        }
        if (outcome == FAILED || (outcome == CHANGED && !apply_rounds(planner, sinks, trace))) {
            return false;
        }
    }
    return true;
}

/* All other rels are made anew because their inputs are. */
static const struct weir_rel *remake_source(struct weir_pass *pass, const struct weir_rel *rel)
{
    return rel->inputs.count == 0 ? weir_rel_make(pass->planner, *rel) : rel;
}

bool weir__rules_remake(struct weir_planner *planner, struct weir_rels *sinks)
{
    return apply(planner, (struct rule){.each_rel = remake_source}, sinks) != FAILED;
}
