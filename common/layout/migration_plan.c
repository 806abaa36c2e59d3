#include "common/layout/migration_plan.h"

#define ABSENT UINT32_MAX

static uint32_t find_field(const struct weir_description *description, const char *name)
{
    for (uint32_t i = 0; i < description->nstate; i++) {
        if (strcmp(description->state[i].name, name) == 0) {
            return i;
        }
    }
    return ABSENT;
}

static uint32_t find_map(const struct weir_description *description, const char *name)
{
    for (uint32_t i = 0; i < description->nmaps; i++) {
        if (strcmp(description->maps[i].name, name) == 0) {
            return i;
        }
    }
    return ABSENT;
}

static bool has_name(const struct weir_description *description, const char *name)
{
    return find_field(description, name) != ABSENT || find_map(description, name) != ABSENT;
}

/* The list whose length a Python host keeps in this field. */
static uint32_t find_sized_list(const struct weir_user_call *call, uint32_t field)
{
    const char *name = call->description.state[field].name;
    for (uint32_t i = 0; call->def.language == WEIR_LANGUAGE_PYTHON && i < call->description.nmaps; i++) {
        const struct weir_function_map *map = &call->description.maps[i];
        size_t len = strlen(map->name);
        if (map->sort == WEIR_MAP_SORT_LIST && strncmp(name, map->name, len) == 0 && strcmp(name + len, "_size") == 0) {
            return i;
        }
    }
    return ABSENT;
}

static bool is_list_size(const struct weir_user_call *call, uint32_t field)
{
    return find_sized_list(call, field) != ABSENT;
}

/* The name of a map or field that only the first function has, or NULL. */
static const char *find_extra(const struct weir_user_call *call, const struct weir_user_call *other)
{
    const struct weir_description *description = &call->description;
    for (uint32_t i = 0; i < description->nmaps; i++) {
        if (!has_name(&other->description, description->maps[i].name)) {
            return description->maps[i].name;
        }
    }
    for (uint32_t i = 0; i < description->nstate; i++) {
        if (!has_name(&other->description, description->state[i].name) && !is_list_size(call, i)) {
            return description->state[i].name;
        }
    }
    return NULL;
}

static const char *plan_field(const struct weir_conversion_scope *scope, const struct weir_field *was, struct weir_move *move)
{
    const struct weir_description *now = &scope->now->description;
    const char *what = weir_arena_fmt(scope->arena, "the field `%s` of the function %s", was->name, scope->now->def.name);
    move->target = find_field(now, was->name);
    if (move->target == ABSENT) {
        weir_buf_put_fmt(weir_conversion_next_note(scope), "%s is removed with its values", what);
        return has_name(now, was->name) ? weir_arena_fmt(scope->arena, "%s is now a map or a list", what) : NULL;
    }
    move->kind = WEIR_MOVE_TO_FIELD;
    move->conversion = (struct weir_conversion){.path = was->name, .from = was->type, .to = now->state[move->target].type};
    return weir_conversion_plan(scope, what, false, &move->conversion);
}

static const char *plan_entries(const struct weir_conversion_scope *scope, const struct weir_function_map *was, struct weir_type key,
                                struct weir_type value, struct weir_move *move)
{
    struct weir_arena *arena = scope->arena;
    bool has_keys = was->sort != WEIR_MAP_SORT_LIST;
    struct weir_conversion keys = {.path = weir_arena_fmt(arena, "%s.0", was->name), .from = was->key, .to = key};
    const char *obstacle = has_keys ? weir_conversion_plan(scope, weir_arena_fmt(arena, "the key of `%s`", was->name), true, &keys) : NULL;
    if (obstacle != NULL) {
        return obstacle;
    }
    move->conversion =
        (struct weir_conversion){.path = weir_arena_fmt(arena, "%s.%d", was->name, has_keys), .from = was->value, .to = value};
    return weir_conversion_plan(scope, weir_arena_fmt(arena, "the value of `%s`", was->name), false, &move->conversion);
}

static const char *plan_map(const struct weir_conversion_scope *scope, const struct weir_function_map *was, struct weir_move *move)
{
    static const char *const sorts[] = {"a map", "a list", "a broadcast map"};
    static const enum weir_type_id as_field[] = {WEIR_TYPE_MAP, WEIR_TYPE_ARRAY, WEIR_TYPE_NULL};
    const struct weir_description *now = &scope->now->description;
    uint32_t map = find_map(now, was->name), field = find_field(now, was->name);
    if (map != ABSENT) {
        const struct weir_function_map *is = &now->maps[map];
        *move = (struct weir_move){.kind = WEIR_MOVE_TO_MAP, .target = map};
        return is->sort == was->sort
                   ? plan_entries(scope, was, is->key, is->value, move)
                   : weir_arena_fmt(scope->arena, "`%s` was %s and is now %s", was->name, sorts[was->sort], sorts[is->sort]);
    }
    if (field == ABSENT) {
        weir_buf_put_fmt(weir_conversion_next_note(scope), "`%s` is removed with its entries", was->name);
        return NULL;
    }
    struct weir_type type = now->state[field].type;
    if (weir_conversion_version(now) == 0 || type.id != as_field[was->sort]) { /* (MIGRATION-1) */
        return weir_arena_fmt(scope->arena, "`%s` was %s and is now a field of %s", was->name, sorts[was->sort], weir_type_text(type).text);
    }
    *move = (struct weir_move){.kind = WEIR_MOVE_TO_FIELD, .target = field};
    weir_buf_put_fmt(weir_conversion_next_note(scope), "the entries of `%s` move into a field", was->name);
    return plan_entries(scope, was, type.parts->fields[0].type, type.parts->fields[type.parts->count - 1].type, move);
}

/* (MIGRATION-2) Returns the obstacle, unless the hook takes care of it. `noted` is the length of the notes before this move. */
static const char *leave_to_hook(const struct weir_conversion_scope *scope, const struct weir_migration_plan *plan, size_t noted,
                                 const char *obstacle, struct weir_move *move)
{
    if (obstacle == NULL || !plan->calls_hook) {
        return obstacle;
    }
    *move = (struct weir_move){.kind = WEIR_MOVE_DROP};
    scope->notes->len = noted;
    weir_buf_put_fmt(weir_conversion_next_note(scope), "%s, so migrate() must fill it", obstacle);
    return NULL;
}

static bool needs_rewrite(const struct weir_move *move)
{
    return move->conversion.kind != WEIR_CONVERSION_NONE && move->conversion.kind != WEIR_CONVERSION_WIDEN;
}

static const char *plan_moves(const struct weir_conversion_scope *scope, struct weir_migration_plan *plan)
{
    const struct weir_description *saved = &scope->saved->description;
    const char *obstacle = NULL;
    for (uint32_t i = 0; obstacle == NULL && i < saved->nmaps; i++) {
        size_t noted = scope->notes->len;
        obstacle = plan_map(scope, &saved->maps[i], &plan->maps[i]);
        if (saved->maps[i].sort != WEIR_MAP_SORT_BROADCAST) {
            obstacle = leave_to_hook(scope, plan, noted, obstacle, &plan->maps[i]);
        }
        plan->rewrites |= needs_rewrite(&plan->maps[i]) || plan->maps[i].kind == WEIR_MOVE_TO_FIELD;
    }
    for (uint32_t i = 0; obstacle == NULL && i < saved->nstate; i++) {
        size_t noted = scope->notes->len;
        uint32_t list = find_sized_list(scope->saved, i);
        if (list == ABSENT || plan->maps[list].kind == WEIR_MOVE_TO_MAP) {
            obstacle = leave_to_hook(scope, plan, noted, plan_field(scope, &saved->state[i], &plan->fields[i]), &plan->fields[i]);
        }
        plan->rewrites |= needs_rewrite(&plan->fields[i]);
    }
    return obstacle;
}

/* Returns true if any field has a new place. */
static bool note_additions(const struct weir_conversion_scope *scope)
{
    const struct weir_description *saved = &scope->saved->description, *now = &scope->now->description;
    bool has_moved = false;
    for (uint32_t i = 0; i < now->nstate; i++) {
        if (!has_name(saved, now->state[i].name) && !is_list_size(scope->now, i)) {
            weir_buf_put_fmt(weir_conversion_next_note(scope), "the field `%s` of the function %s is added and starts empty",
                             now->state[i].name, scope->now->def.name);
        }
        has_moved = has_moved || find_field(saved, now->state[i].name) != i;
    }
    for (uint32_t i = 0; i < now->nmaps; i++) {
        if (!has_name(saved, now->maps[i].name)) {
            weir_buf_put_fmt(weir_conversion_next_note(scope), "`%s` is added and starts empty", now->maps[i].name);
        }
    }
    return has_moved;
}

struct weir_migration_plan weir_migration_plan_make(const struct weir_conversion_scope *scope)
{
    const struct weir_description *saved = &scope->saved->description, *now = &scope->now->description;
    const char *name = scope->now->def.name;
    uint32_t version = weir_conversion_version(now), saved_version = weir_conversion_version(saved);
    struct weir_migration_plan plan = {.fields = weir_arena_zalloc(scope->arena, (saved->nstate + 1) * sizeof(*plan.fields)),
                                       .maps = weir_arena_zalloc(scope->arena, (saved->nmaps + 1) * sizeof(*plan.maps)),
                                       .saved_version = saved_version > 0 ? saved_version : 1};
    plan.rewrites = plan.calls_hook = version > plan.saved_version;
    const struct weir_function_trait *hook = weir_conversion_find_trait(now, WEIR_TRAIT_HANDLER, "migrate");
    if (plan.calls_hook ? hook == NULL || hook->value == 0 : saved_version > 1 && version < saved_version) {
        plan.obstacle = weir_arena_fmt(scope->arena, "the state has version %u, and the function %s has %s", plan.saved_version, name,
                                       plan.calls_hook ? "a later one, but no method migrate()" : "an earlier one");
        return plan;
    }
    size_t noted = scope->notes->len;
    if (plan.calls_hook) {
        weir_buf_put_fmt(weir_conversion_next_note(scope), "migrate() of the function %s converts each key from version %u to %u", name,
                         plan.saved_version, version);
    }
    bool has_moved = note_additions(scope);
    const char *removed = find_extra(scope->saved, scope->now), *added = find_extra(scope->now, scope->saved);
    if (removed != NULL && added != NULL && !plan.calls_hook) {
        plan.obstacle = weir_arena_fmt(
            scope->arena, "the function %s has `%s` in its state in place of `%s`; to drop one and add another, make two releases", name,
            added, removed);
    } else {
        plan.obstacle = plan_moves(scope, &plan);
    }
    if (plan.obstacle != NULL && hook != NULL && version > 0 && !plan.calls_hook) {
        plan.obstacle =
            weir_arena_fmt(scope->arena, "%.165s; to convert it, set version=%u and write a method migrate()", plan.obstacle, version + 1);
    }
    if (has_moved && scope->notes->len == noted) {
        weir_buf_put_fmt(weir_conversion_next_note(scope), "the fields of the function %s are reordered", name);
    }
    return plan;
}
