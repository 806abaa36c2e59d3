#include "common/expr/conversion.h"

#include "common/base/cause.h"
#include "common/data/rowbytes.h"
#include "common/data/type_widening.h"
#include "common/expr/callee.h"

const struct weir_function_trait *weir_conversion_find_trait(const struct weir_description *description, enum weir_trait_kind kind,
                                                             const char *name)
{
    for (uint32_t i = 0; i < description->ntraits; i++) {
        if (description->traits[i].kind == kind && strcmp(description->traits[i].name, name) == 0) {
            return &description->traits[i];
        }
    }
    return NULL;
}

uint32_t weir_conversion_version(const struct weir_description *description)
{
    const struct weir_function_trait *trait = weir_conversion_find_trait(description, WEIR_TRAIT_VERSION, "");
    return trait != NULL ? trait->value : 0;
}

struct weir_buf *weir_conversion_next_note(const struct weir_conversion_scope *scope)
{
    weir_buf_put_str(scope->notes, scope->notes->len > 0 ? "; " : "");
    return scope->notes;
}

/* --- planning --- */

static bool has_member(const struct weir_description *description, const struct weir_function_trait *member)
{
    for (uint32_t i = 0; i < description->ntraits; i++) {
        const struct weir_function_trait *trait = &description->traits[i];
        if (trait->kind == WEIR_TRAIT_MEMBER && trait->value == member->value && strcmp(trait->name, member->name) == 0) {
            return true;
        }
    }
    return false;
}

/* (CONVERSION-4) */
static bool keeps_members(const struct weir_description *saved, const struct weir_description *now, const char *path)
{
    if (weir_conversion_find_trait(now, WEIR_TRAIT_MEMBER, path) == NULL) {
        return true;
    }
    for (uint32_t i = 0; i < saved->ntraits; i++) {
        const struct weir_function_trait *trait = &saved->traits[i];
        if (trait->kind == WEIR_TRAIT_MEMBER && strcmp(trait->name, path) == 0 && !has_member(now, trait)) {
            return false;
        }
    }
    return weir_conversion_find_trait(saved, WEIR_TRAIT_MEMBER, path) != NULL;
}

/* The number of parts if there is no such field. */
static uint32_t place_of(const struct weir_type_parts *parts, const char *name)
{
    uint32_t place = 0;
    while (place < parts->count && strcmp(parts->fields[place].name, name) != 0) {
        place++;
    }
    return place;
}

/* (CONVERSION-3) `removed` names a field that the ROW has lost, or is NULL. */
static const char *plan_new_field(const struct weir_conversion_scope *scope, const char *what, const char *removed,
                                  struct weir_conversion *part)
{
    const struct weir_function_trait *trait = weir_conversion_find_trait(&scope->now->description, WEIR_TRAIT_DEFAULT_VALUE, part->path);
    if (removed != NULL) {
        return weir_arena_fmt(scope->arena, "%s is new in place of `%s`", what, removed);
    }
    if (trait == NULL) {
        return weir_arena_fmt(scope->arena, "%s is new, and has no constant default", what);
    }
    part->kind = WEIR_CONVERSION_DEFAULT;
    part->fallback = trait->item;
    weir_buf_put_fmt(weir_conversion_next_note(scope), "%s is added with its default", what);
    return NULL;
}

static const char *plan_parts(const struct weir_conversion_scope *scope, const char *what, struct weir_conversion *conversion)
{
    const struct weir_type_parts *from = conversion->from.parts, *to = conversion->to.parts;
    struct weir_conversion *parts = weir_arena_zalloc(scope->arena, to->count * sizeof(*parts));
    bool is_row = conversion->to.id == WEIR_TYPE_ROW, has_moved = false, differs = from->count != to->count;
    const char *removed = NULL, *obstacle = NULL;
    for (uint32_t i = 0; is_row && i < from->count; i++) {
        if (place_of(to, from->fields[i].name) == to->count) {
            removed = from->fields[i].name;
            weir_buf_put_fmt(weir_conversion_next_note(scope), "`%s` in %s is removed with its values", removed, what);
        }
    }
    for (uint32_t i = 0; obstacle == NULL && i < to->count; i++) {
        const char *name = is_row ? to->fields[i].name : i == 0 ? "0" : "1";
        bool is_key = i == 0 && weir_type_is_map(conversion->to.id);
        const char *inner = is_row ? weir_arena_fmt(scope->arena, "`%s` in %s", name, what)
                                   : weir_arena_fmt(scope->arena, "each %s in %s", is_key ? "key" : "value", what);
        parts[i] = (struct weir_conversion){.path = weir_arena_fmt(scope->arena, "%s.%s", conversion->path, name),
                                            .to = to->fields[i].type,
                                            .source = is_row ? place_of(from, name) : i};
        if (parts[i].source == from->count) {
            obstacle = plan_new_field(scope, inner, removed, &parts[i]);
        } else {
            parts[i].from = from->fields[parts[i].source].type;
            obstacle = weir_conversion_plan(scope, inner, is_key, &parts[i]);
        }
        has_moved = has_moved || parts[i].source != i;
        differs = differs || parts[i].kind != WEIR_CONVERSION_NONE;
    }
    if (has_moved && !differs) {
        weir_buf_put_fmt(weir_conversion_next_note(scope), "the fields in %s are reordered", what);
    }
    conversion->kind = differs || has_moved ? WEIR_CONVERSION_NESTED : WEIR_CONVERSION_NONE;
    conversion->parts = parts;
    return obstacle;
}

const char *weir_conversion_plan(const struct weir_conversion_scope *scope, const char *what, bool is_key,
                                 struct weir_conversion *conversion)
{
    conversion->from.not_null = conversion->to.not_null = false;
    const struct weir_type from = conversion->from, to = conversion->to;
    bool has_version = weir_conversion_version(&scope->now->description) > 0, fits = true;
    if (has_version && from.id == to.id && weir_type_is_nested(to.id)) {
        const char *obstacle = plan_parts(scope, what, conversion);
        if (obstacle != NULL) {
            return obstacle;
        }
    } else if (has_version && weir_type_is_integer(from.id) && to.id == WEIR_TYPE_DOUBLE) {
        conversion->kind = WEIR_CONVERSION_TO_DOUBLE;
    } else {
        conversion->kind = from.id == to.id ? WEIR_CONVERSION_NONE : WEIR_CONVERSION_WIDEN;
        fits = weir_type_promotes(from, to);
    }
    if (!fits || (is_key && conversion->kind != WEIR_CONVERSION_NONE)) {
        return weir_arena_fmt(scope->arena, "%s was %s and is now %s", what, weir_type_text(from).text, weir_type_text(to).text);
    }
    if (!keeps_members(&scope->saved->description, &scope->now->description, conversion->path)) {
        return weir_arena_fmt(scope->arena, "%s may hold values that its new class does not allow", what);
    }
    if (!weir_type_is_nested(to.id) && !weir_type_same(from, to)) {
        weir_buf_put_fmt(weir_conversion_next_note(scope), "%s widens from %s to %s", what, weir_type_text(from).text,
                         weir_type_text(to).text);
    }
    return NULL;
}

/* --- converting --- */

struct weir_slice weir_conversion_make_row(const struct weir_schema *schema, const struct weir_item *items, struct weir_arena *arena)
{
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, schema, 1, NULL);
    for (uint32_t i = 0; i < builder.ncols; i++) {
        struct weir_value value = weir_item_value(items[i], builder.cols[i].type);
        weir_value_put(&value, &builder.cols[i], 0);
    }
    builder.nrows = 1;
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    struct weir_slice row = weir_rowbytes_encode(batch, NULL, 1, arena)[0];
    weir_batch_unref(batch);
    weir_batch_builder_fini(&builder);
    return row;
}

enum weir_rc weir_conversion_refuse(struct weir_error *err)
{
    err->rc = WEIR_INVALID;
    err->detail.cause = WEIR_CAUSE_INCOMPATIBLE_STATE;
    return err->rc;
}

static enum weir_rc convert_nested(const struct weir_conversion *conversion, struct weir_item *item, struct weir_arena *arena,
                                   struct weir_error *err)
{
    const struct weir_nested saved = weir_nested_open(item->bytes);
    bool is_row = conversion->to.id == WEIR_TYPE_ROW;
    uint32_t nparts = conversion->to.parts->count;
    struct weir_nested_writer writer = {0};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < (is_row ? nparts : saved.count); i++) {
        const struct weir_conversion *part = &conversion->parts[i % nparts];
        struct weir_item inner = weir_nested_item(&saved, is_row ? part->source : i);
        rc = weir_conversion_apply(part, &inner, arena, err);
        weir_nested_add(&writer, inner);
    }
    if (rc == WEIR_OK && !weir_nested_finish(&writer, conversion->to, &item->bytes)) {
        (void)weir_error_set(err, WEIR_INVALID, "a value of `%s` becomes too large in its new type", conversion->path);
        rc = weir_conversion_refuse(err);
    }
    item->bytes = weir_arena_slice(arena, item->bytes);
    weir_nested_writer_fini(&writer);
    return rc;
}

enum weir_rc weir_conversion_apply(const struct weir_conversion *conversion, struct weir_item *item, struct weir_arena *arena,
                                   struct weir_error *err)
{
    if (conversion->kind == WEIR_CONVERSION_DEFAULT) {
        *item = conversion->fallback;
        return weir_user_item_check(item, conversion->to, arena, err);
    }
    if (conversion->kind == WEIR_CONVERSION_NONE || item->is_null) {
        return WEIR_OK;
    }
    if (conversion->kind == WEIR_CONVERSION_NESTED) {
        return convert_nested(conversion, item, arena, err);
    }
    struct weir_value value = weir_item_value(*item, conversion->from);
    if (conversion->kind == WEIR_CONVERSION_TO_DOUBLE) {
        int64_t integer = value.u.i64;
        value.u.f64 = (double)integer;
        if ((__int128)value.u.f64 != integer) { /* (CONVERSION-2) */
            (void)weir_error_set(err, WEIR_INVALID,
                                 "`%s` holds an integer that a DOUBLE would round; keep its type, or rename it and "
                                 "convert it in a migration",
                                 conversion->path);
            return weir_conversion_refuse(err);
        }
    }
    value.type = conversion->to; /* a boxed number has the widest type already */
    *item = weir_item_of(&value, weir_arena_alloc(arena, sizeof(struct weir_item_room)));
    return WEIR_OK;
}
