#include "jobmanager/plan/rel_class.h"

#include "common/plan/op_class.h"

static const struct {
    const char *name;
    const struct weir_rel_class *class;
} kinds[] = {
#define X(tag, name) {#tag, &weir__##name##_rel},
#include "jobmanager/plan/rels.def"
#undef X
};

const struct weir_rel_class *weir__rel_class(const struct weir_rel *rel)
{
    return kinds[rel->kind].class;
}

bool weir__rel_is_side_input(const struct weir_rel *rel, uint32_t input)
{
    return input == 1 && weir__rel_class(rel)->has_side_input;
}

const char *weir__rel_kind_name(const struct weir_rel *rel)
{
    return kinds[rel->kind].name;
}

void weir__rel_format_line(const struct weir_rel *rel, struct weir_buf *out)
{
    weir_buf_put_str(out, kinds[rel->kind].name);
    if (weir__rel_class(rel)->format != NULL) {
        weir__rel_class(rel)->format(rel, out);
    }
    for (uint32_t i = 0; i < 2; i++) {
        if (rel->ttl[i].given) {
            weir_buf_put_fmt(out, " ttl[%u] %lld ms", i, (long long)rel->ttl[i].ms);
        }
    }
    if (rel->uid != NULL) {
        weir_buf_put_fmt(out, " uid %s", rel->uid);
    }
}

void weir__format_exprs(struct weir_exprs exprs, struct weir_buf *out)
{
    for (uint32_t i = 0; i < exprs.count; i++) {
        weir_buf_put_str(out, i == 0 ? " " : ", ");
        weir_expr_format(exprs.items[i], out);
    }
}

void weir__format_keys(const struct weir_rel *rel, struct weir_columns keys, struct weir_buf *out)
{
    weir_buf_put_str(out, " by ");
    weir_spec_format_columns(rel->scope, keys.items, keys.count, out);
}

void weir__format_order(const struct weir_rel *rel, struct weir_rel_order order, struct weir_buf *out)
{
    weir_spec_format_order(rel->scope, (struct weir_spec_order){order.items, order.count}, out);
}

struct weir_column_set weir__narrow_exprs(struct weir_planner *planner, const struct weir_rel *draft,
                                          struct weir_column_set wanted, struct weir_exprs *exprs,
                                          const char *const **names)
{
    uint32_t first = weir_rel_width(draft) - exprs->count;
    struct weir_exprs kept = {0};
    const char **kept_names = weir_planner_array(planner, exprs->count, sizeof(*kept_names));
    for (uint32_t i = 0; i < exprs->count; i++) {
        if (weir_column_set_has(&wanted, first + i)) {
            kept_names[kept.count] = weir_schema_field(draft->schema, first + i)->name;
            weir_exprs_add(planner, &kept, exprs->items[i]);
        }
    }
    *exprs = kept;
    if (names != NULL) {
        *names = kept_names;
    }
    return weir_column_set_union(wanted, weir_column_set_range(0, first));
}

bool weir__rel_map(struct weir_planner *planner, struct weir_rel *draft, weir_ref_replacer *replace, void *ctx)
{
    struct weir_refs refs = {.planner = planner, .scope = draft->scope, .replace = replace, .ctx = ctx};
    if (weir__rel_class(draft)->refs != NULL) {
        weir__rel_class(draft)->refs(draft, &refs);
    }
    return refs.changed;
}

static const struct weir_expr *list_ref(struct weir_planner *planner, const struct weir_expr *ref, void *ctx)
{
    weir_exprs_add(planner, ctx, ref);
    return ref;
}

struct weir_exprs weir__rel_refs(struct weir_planner *planner, const struct weir_rel *rel)
{
    struct weir_rel draft = *rel;
    struct weir_exprs list = {0};
    weir__rel_map(planner, &draft, list_ref, &list);
    return list;
}
