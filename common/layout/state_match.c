#include "common/layout/state_match.h"

#include "common/base/assert.h"

/* What two operators must share to be paired in a round. */
enum likeness {
    KIN = 1,
    UID = 2,
    HISTORY = 4,
    SINKS = 8,
    SOURCES = 16,
    RESULTS = 32, /* the meanings of their outputs */
    ALONE = 64,   /* neither has kin in its own job */
    NAMED = 128,
    PLANNED = 256, /* the planner has chosen both uids, for the same kind of operator */
};

struct matching {
    const struct weir_jobgraph *saved_graph, *graph;
    struct weir_flow saved, flow;
    struct weir_arena *arena;
    bool *saved_alone, *alone;
    bool *claimed;                 /* by saved node */
    struct weir_state_fate *fates; /* by node */
};

static bool *find_alone(struct weir_flow flow, struct weir_arena *arena)
{
    bool *alone = weir_arena_alloc(arena, flow.count * sizeof(*alone));
    for (uint32_t i = 0; i < flow.count; i++) {
        alone[i] = true;
        for (uint32_t k = 0; alone[i] && k < flow.count; k++) {
            alone[i] = k == i || flow.nodes[k].kin != flow.nodes[i].kin || flow.nodes[k].op->tag != flow.nodes[i].op->tag;
        }
    }
    return alone;
}

static bool same_results(const struct weir_flow_node *saved, const struct weir_flow_node *node)
{
    uint32_t count = node->op->output == NULL ? 0 : weir_schema_count(node->op->output);
    return count > 0 && count == weir_schema_count(saved->op->output) &&
           memcmp(saved->outputs, node->outputs, count * sizeof(*node->outputs)) == 0;
}

static unsigned likeness_of(const struct matching *matching, uint32_t saved_idx, uint32_t idx)
{
    const struct weir_flow_node *saved = &matching->saved.nodes[saved_idx], *node = &matching->flow.nodes[idx];
    if (saved->is_named || node->is_named) {
        return saved->kin == node->kin && weir_flow_has_state(saved->op) ? NAMED : 0;
    }
    if (saved->op->tag != node->op->tag) {
        return 0;
    }
    return PLANNED | (saved->kin == node->kin ? KIN : 0) | (strcmp(saved->op->uid, node->op->uid) == 0 ? UID : 0) |
           (saved->history == node->history ? HISTORY : 0) | (saved->sinks == node->sinks ? SINKS : 0) |
           (saved->sources == node->sources ? SOURCES : 0) | (same_results(saved, node) ? RESULTS : 0) |
           (matching->saved_alone[saved_idx] && matching->alone[idx] ? ALONE : 0);
}

static struct weir_state_fate judge(const struct matching *matching, const struct weir_flow_node *saved,
                                    const struct weir_flow_node *node)
{
    struct weir_layout_change change = weir_layout_compare(saved, node, matching->arena);
    uint32_t had_groups = matching->saved_graph->vertices[saved->vertex].max_parallelism;
    uint32_t has_groups = matching->graph->vertices[node->vertex].max_parallelism;
    if (had_groups != has_groups && weir_layout_is_keyed(node->op)) {
        change.obstacle = weir_arena_fmt(matching->arena, "pipeline.max-parallelism was %u and is now %u", had_groups, has_groups);
    }
    if (change.obstacle != NULL && saved->op->tag == WEIR_OP_SINK) { /* MATCH-4 */
        return (struct weir_state_fate){.fate = WEIR_FATE_NEW, .node = node};
    }
    if (change.obstacle != NULL) {
        return (struct weir_state_fate){.fate = WEIR_FATE_LOST, .saved = saved, .node = node, .why = change.obstacle};
    }
    enum weir_fate fate = change.notes == NULL ? WEIR_FATE_KEPT : WEIR_FATE_CONVERTED;
    return (struct weir_state_fate){.fate = fate, .saved = saved, .node = node, .why = change.notes, .calls = change.calls};
}

static void pair_alike(struct matching *matching, unsigned wanted, bool shares_sources)
{
    for (uint32_t i = 0; i < matching->flow.count; i++) {
        const struct weir_flow_node *node = &matching->flow.nodes[i];
        bool seeks = shares_sources ? node->op->tag == WEIR_OP_SOURCE : weir_flow_has_state(node->op);
        for (uint32_t k = 0; seeks && matching->fates[i].saved == NULL && k < matching->saved.count; k++) {
            if ((shares_sources || !matching->claimed[k]) && (likeness_of(matching, k, i) & wanted) == wanted) {
                matching->claimed[k] = true;
                matching->fates[i] = judge(matching, &matching->saved.nodes[k], node);
            }
        }
    }
}

/* MATCH-1. The last round pairs operators whose keys have changed, so that the refusal can name them. */
static void pair_all(struct matching *matching)
{
    static const unsigned rounds[] = {
        NAMED,
        KIN | HISTORY | SINKS | RESULTS | UID,
        KIN | HISTORY | SINKS | RESULTS,
        KIN | HISTORY | SINKS,
        KIN | HISTORY | RESULTS,
        KIN | SOURCES | SINKS | RESULTS,
        KIN | SOURCES | SINKS,
        KIN | HISTORY,
        KIN | ALONE | SOURCES,
        KIN | ALONE | SINKS,
        PLANNED | SOURCES | SINKS,
    };
    for (size_t i = 0; i < sizeof(rounds) / sizeof(rounds[0]); i++) {
        pair_alike(matching, rounds[i], false);
    }
    pair_alike(matching, KIN, true); /* MATCH-2 */
}

static bool is_restored(const struct weir_state_fate *fate)
{
    return fate->fate == WEIR_FATE_KEPT || fate->fate == WEIR_FATE_CONVERTED;
}

/* Whether a restored operator gets the updates of the same restored operators as before. */
static bool has_same_updaters(const struct matching *matching, const struct weir_state_fate *fate)
{
    if (fate->saved->nupdaters != fate->node->nupdaters || fate->saved->updates_path != fate->node->updates_path) {
        return false;
    }
    uint32_t found = 0;
    for (uint32_t i = 0; i < fate->node->nupdaters; i++) {
        const struct weir_state_fate *updater = &matching->fates[fate->node->updaters[i]];
        for (uint32_t k = 0; is_restored(updater) && k < fate->saved->nupdaters; k++) {
            found += updater->saved == &matching->saved.nodes[fate->saved->updaters[k]];
        }
    }
    return found == fate->node->nupdaters;
}

/* MATCH-3 for one operator that keeps rows. Returns true if a state was lost by it. */
static bool lose_together(struct matching *matching, struct weir_state_fate *fate)
{
    bool lost = is_restored(fate) && !has_same_updaters(matching, fate);
    if (lost) {
        fate->fate = WEIR_FATE_LOST;
        fate->why = "it holds updated rows, and the operators or filters that they come from have changed";
    }
    for (uint32_t i = 0; !is_restored(fate) && i < fate->node->nupdaters; i++) {
        struct weir_state_fate *updater = &matching->fates[fate->node->updaters[i]];
        if (is_restored(updater)) {
            updater->fate = WEIR_FATE_LOST;
            updater->why = weir_arena_fmt(matching->arena, "it would update rows that %s does not have, since that starts "
                                          "with nothing", fate->node->op->uid);
            updater->follows = true;
            lost = true;
        }
    }
    return lost;
}

static void spread_losses(struct matching *matching)
{
    for (bool lost = true; lost;) {
        lost = false;
        for (uint32_t i = 0; i < matching->flow.count; i++) {
            const struct weir_opspec *op = matching->flow.nodes[i].op;
            if (weir_flow_has_state(op) && op->tag != WEIR_OP_SINK) {
                lost = lose_together(matching, &matching->fates[i]) || lost;
            }
        }
    }
}

struct weir_state_match weir_state_match(const struct weir_jobgraph *saved, const struct weir_jobgraph *graph,
                                         struct weir_arena *arena)
{
    struct matching matching = {.saved_graph = saved, .graph = graph, .arena = arena};
    matching.saved = weir_flow_trace(saved, arena);
    matching.flow = weir_flow_trace(graph, arena);
    matching.saved_alone = find_alone(matching.saved, arena);
    matching.alone = find_alone(matching.flow, arena);
    matching.claimed = weir_arena_zalloc(arena, matching.saved.count * sizeof(*matching.claimed));
    matching.fates = weir_arena_alloc(arena, (matching.flow.count + matching.saved.count) * sizeof(*matching.fates));
    for (uint32_t i = 0; i < matching.flow.count; i++) {
        matching.fates[i] = (struct weir_state_fate){.fate = WEIR_FATE_NEW, .node = &matching.flow.nodes[i]};
    }
    pair_all(&matching);
    spread_losses(&matching);
    struct weir_state_match match = {.items = matching.fates};
    for (uint32_t i = 0; i < matching.flow.count; i++) {
        if (weir_flow_has_state(matching.flow.nodes[i].op)) {
            match.items[match.count++] = matching.fates[i];
        }
    }
    for (uint32_t k = 0; k < matching.saved.count; k++) {
        const struct weir_flow_node *node = &matching.saved.nodes[k];
        if (!matching.claimed[k] && weir_flow_has_state(node->op) && node->op->tag != WEIR_OP_SINK) {
            match.items[match.count++] =
                (struct weir_state_fate){.fate = WEIR_FATE_LOST, .saved = node, .why = "the new job has no such operator"};
        }
    }
    return match;
}

const struct weir_state_fate *weir_state_match_find(struct weir_state_match match, const struct weir_opspec *op)
{
    for (uint32_t i = 0; i < match.count; i++) {
        if (is_restored(&match.items[i]) && match.items[i].node->op == op) {
            return &match.items[i];
        }
    }
    return NULL;
}

enum weir_rc weir_state_match_check(struct weir_state_match match, struct weir_error *err)
{
    const struct weir_state_fate *cause = NULL;
    uint32_t count = 0;
    for (uint32_t i = 0; i < match.count; i++) {
        const struct weir_state_fate *fate = &match.items[i];
        if (fate->fate == WEIR_FATE_LOST && (count++ == 0 || (cause->follows && !fate->follows))) {
            cause = fate;
        }
    }
    if (cause == NULL) {
        return WEIR_OK;
    }
    weir_assert(cause->saved != NULL);
    struct weir_arena *arena = weir_arena_create(0);
    const char *others = count == 1 ? "" : weir_arena_fmt(arena, " (`weir plan --against` lists %u more)", count - 1);
    (void)weir_error_set(err, WEIR_INVALID, "the state of operator %.48s, %.48s, cannot be restored: %.230s. Undo that change, or "
                         "start without this state by --allow-non-restored-state%s", cause->saved->op->uid,
                         weir_layout_title(cause->saved, arena), cause->why, others);
    weir_arena_destroy(arena);
    return WEIR_INVALID;
}
