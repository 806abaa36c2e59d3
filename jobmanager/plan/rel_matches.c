/* MATCHES pairs each row with the matches in one of its columns. */
#include "jobmanager/plan/physical.h"
#include "jobmanager/plan/rel_class.h"

static void matches_refs(struct weir_rel *draft, struct weir_refs *refs)
{
    draft->u.matches.column = weir__refs_column(refs, draft->u.matches.column);
    draft->u.matches.reads = weir__refs_columns(refs, draft->u.matches.reads);
}

static void matches_derive(struct weir_planner *planner, struct weir_rel *draft, struct weir_shape *shape)
{
    (void)planner;
    const struct weir_rel_matches *matches = &draft->u.matches;
    weir__shape_pass_all(shape, draft->inputs.items[0]);
    uint64_t meaning = shape->columns[matches->column].meaning;
    for (uint32_t i = 0; i < weir_schema_count(matches->row); i++) {
        struct weir_field field = *weir_schema_field(matches->row, i);
        field.type.not_null = field.type.not_null && !matches->outer;
        weir__shape_add(shape, field, weir__meaning_of_text(meaning, field.name));
    }
    shape->traits.unrepeatable = shape->traits.updates != NULL ? weir_bound_find_volatile(matches->condition) : NULL;
}

static void matches_format(const struct weir_rel *rel, struct weir_buf *out)
{
    const struct weir_rel_matches *matches = &rel->u.matches;
    weir_buf_put_fmt(out, " %s %s", matches->outer ? "LEFT" : "INNER", weir_schema_field(rel->scope, matches->column)->name);
    if (matches->condition != NULL) {
        weir_buf_put_str(out, " ON ");
        weir_expr_format(matches->condition, out);
    }
}

static struct weir_node *matches_lower(struct weir_physical *physical, const struct weir_rel *rel, struct weir_node **inputs)
{
    struct weir_planner *planner = physical->planner;
    const struct weir_rel_matches *matches = &rel->u.matches;
    struct weir_exprs columns = {0};
    for (uint32_t i = weir_schema_count(rel->scope); i < weir_rel_width(rel); i++) {
        weir_exprs_add(planner, &columns, weir_bound_column(planner, rel->schema, i));
    }
    for (uint32_t i = 0; i < matches->reads.count; i++) {
        weir_exprs_add(planner, &columns, weir_bound_column(planner, rel->schema, matches->reads.items[i]));
    }
    struct weir_matches_spec *spec = weir_arena_alloc(planner->arena, sizeof(*spec));
    *spec = (struct weir_matches_spec){.column = matches->column, .row = matches->row, .outer = matches->outer,
                                       .condition = weir_bound_substitute(planner, matches->condition, columns)};
    const char *uid = weir__physical_uid(physical, "matches", 0);
    struct weir_node *node = weir__node_add_stateless(physical, WEIR_OP_MATCHES, uid, inputs[0]);
    node->op.u.own = spec;
    return node;
}

const struct weir_rel_class weir__matches_rel = {
    .columns = WEIR_COLUMNS_PASSED,
    .refs = matches_refs,
    .derive = matches_derive,
    .format = matches_format,
    .lower = matches_lower,
};
