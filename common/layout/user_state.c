#include "common/layout/user_state.h"

#include "common/layout/code_change.h"
#include "common/layout/migration_plan.h"
#include "common/layout/row_flow.h"
#include "common/plan/spec_process.h"

static const struct weir_field *find_field(const struct weir_description *description, const char *name)
{
    for (uint32_t i = 0; i < description->nstate; i++) {
        if (strcmp(description->state[i].name, name) == 0) {
            return &description->state[i];
        }
    }
    return NULL;
}

const char *weir_user_state_advise_uid(const char *why, const struct weir_opspec *saved, struct weir_arena *arena)
{
    if (((const struct weir_process_spec *)saved->u.own)->call->def.language != WEIR_LANGUAGE_PYTHON) {
        return why;
    }
    return weir_arena_fmt(arena, "%s; a renamed function keeps its state if its call has the uid '%s'", why, saved->uid);
}

bool weir_user_state_requires_column(const struct weir_user_call *call, uint32_t argument, const char *column)
{
    for (uint32_t i = 0; i < call->description.ntraits; i++) {
        const struct weir_function_trait *trait = &call->description.traits[i];
        if (trait->kind == WEIR_TRAIT_REQUIRED_COLUMN && trait->value == argument && strcmp(trait->name, column) == 0) {
            return true;
        }
    }
    return false;
}

/* (USERSTATE-3) */
static void note_defaults(const struct weir_user_call *saved, const struct weir_user_call *call, struct weir_buf *notes)
{
    const struct weir_description *before = &saved->description, *now = &call->description;
    if (now->kind != WEIR_FUNCTION_PROCESS || call->def.language != WEIR_LANGUAGE_PYTHON) {
        return;
    }
    bool has_traits = (now->flags & WEIR_FUNCTION_HAS_TRAITS) != 0, is_certain = true;
    struct weir_buf names = {0};
    for (uint32_t i = 0; i < now->nstate; i++) {
        const char *field = now->state[i].name;
        const struct weir_function_trait *was = weir_conversion_find_trait(before, WEIR_TRAIT_DEFAULT, field),
                                         *is = weir_conversion_find_trait(now, WEIR_TRAIT_DEFAULT, field);
        if (now->roles[i] != WEIR_STATE_ROLE_VALUE || find_field(before, field) == NULL || (has_traits && is == NULL)) {
            continue;
        }
        bool is_known = was != NULL && is != NULL;
        if (is_known ? was->value != is->value : !weir_code_change_is_same(&saved->def, &call->def)) {
            weir_buf_put_fmt(&names, "%s`%s`", names.len > 0 ? ", " : "", field);
            is_certain &= is_known;
        }
    }
    if (names.len > 0) {
        weir_buf_put_fmt(notes,
                         "%sthe default of %.*s in the function %s %s changed: keys without stored state take the new one, "
                         "and a job from before 0.10.0 stores no key whose fields equal their defaults",
                         notes->len > 0 ? "; " : "", WEIR_SLICE_ARG(weir_buf_slice(&names)), call->def.name,
                         is_certain ? "has" : "may have");
    }
    weir_buf_fini(&names);
}

static void note_unhandled_timers(const struct weir_user_call *saved, const struct weir_user_call *call, struct weir_buf *notes)
{
    const struct weir_function_trait *was = weir_conversion_find_trait(&saved->description, WEIR_TRAIT_HANDLER, "on_timer");
    const struct weir_function_trait *is = weir_conversion_find_trait(&call->description, WEIR_TRAIT_HANDLER, "on_timer");
    bool may_have_timers = was != NULL ? was->value != 0 : !weir_code_change_is_same(&saved->def, &call->def);
    if (is != NULL && is->value == 0 && may_have_timers) {
        weir_buf_put_fmt(notes, "%sthe function %s has no on_timer, so any timers that the old code has set are dropped when they are due",
                         notes->len > 0 ? "; " : "", call->def.name);
    }
}

const char *weir_user_state_compare(const struct weir_user_call *saved, const struct weir_user_call *call, struct weir_buf *notes,
                                    struct weir_arena *arena)
{
    const char *obstacle = weir_migration_plan_make(&(struct weir_conversion_scope){saved, call, arena, notes}).obstacle;
    if (obstacle != NULL) {
        return obstacle;
    }
    note_defaults(saved, call, notes);
    note_unhandled_timers(saved, call, notes);
    return NULL;
}

static bool merges_windows(const struct weir_opspec *op)
{
    return op->u.agg.window.kind != WEIR_WINDOW_NONE && op->u.agg.window.kind != WEIR_WINDOW_TUMBLE;
}

static const char *compare_abilities(const struct weir_opspec *saved, const struct weir_opspec *op, const struct weir_user_call *before,
                                     const struct weir_user_call *call, struct weir_arena *arena)
{
    uint32_t flags = call->description.flags, changed = flags ^ before->description.flags;
    if ((changed & WEIR_FUNCTION_MERGES) != 0 && merges_windows(saved) != merges_windows(op)) {
        return weir_arena_fmt(
            arena, "the function %s has %s its merge; with one, windows share their accumulators, and without one, each has its own",
            call->def.name, (flags & WEIR_FUNCTION_MERGES) != 0 ? "gained" : "lost");
    }
    if ((changed & WEIR_FUNCTION_RETRACTS) != 0 && saved->u.agg.retracts && op->u.agg.retracts) {
        return weir_arena_fmt(arena, "the function %s has %s its retract; without one, all values of its updated rows are kept",
                              call->def.name, (flags & WEIR_FUNCTION_RETRACTS) != 0 ? "gained" : "lost");
    }
    return NULL;
}

const char *weir_user_state_other_plan(const struct weir_opspec *saved, const struct weir_opspec *op, struct weir_arena *arena)
{
    if (!weir_flow_is_aggregate(saved) || !weir_flow_is_aggregate(op)) {
        return NULL;
    }
    const char *reason = NULL;
    for (uint32_t i = 0; i < saved->u.agg.ncalls; i++) {
        for (uint32_t k = 0; reason == NULL && k < op->u.agg.ncalls; k++) {
            const struct weir_user_call *before = saved->u.agg.calls[i].expr->user, *call = op->u.agg.calls[k].expr->user;
            if (before != NULL && call != NULL && strcmp(before->def.name, call->def.name) == 0) {
                reason = compare_abilities(saved, op, before, call, arena);
            }
        }
    }
    return reason;
}
