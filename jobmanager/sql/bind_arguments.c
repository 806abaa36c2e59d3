#include "jobmanager/sql/bind_arguments.h"

const struct weir_expr *weir__argument_value(struct weir_binding *binding, const struct weir_sql_arg *arg)
{
    if (arg->expr == NULL || weir__contains(arg->expr, WEIR_EXPR_COLUMN) || weir__contains(arg->expr, WEIR_EXPR_SUBQUERY)) {
        weir__problem(binding, arg->pos, "this argument must be a constant");
        return NULL;
    }
    struct weir_scope alone = {.binding = binding, .clause = "a constant argument"};
    return weir__bind_expr(&alone, arg->expr);
}

/* NULL after a problem. */
static const struct weir_value *bind_literal(struct weir_binding *binding, const struct weir_sql_arg *arg, enum weir_type_id id)
{
    const struct weir_expr *value = weir__argument_value(binding, arg);
    if (value != NULL && (value->kind != WEIR_EXPR_LITERAL || value->type.id != id || value->value.is_null)) {
        weir__problem(binding, arg->pos, "this argument must be a literal of type %s", weir_type_text(weir_type_of(id)).text);
        return NULL;
    }
    return value != NULL ? &value->value : NULL;
}

char *weir__argument_text(struct weir_binding *binding, const struct weir_sql_arg *arg, size_t bytes_max)
{
    const struct weir_value *value = bind_literal(binding, arg, WEIR_TYPE_VARCHAR);
    struct weir_slice text = value != NULL ? value->u.str : weir_slice_str("");
    if (value != NULL && (text.len == 0 || text.len > bytes_max)) {
        weir__problem(binding, arg->pos, "this argument must have 1 to %zu bytes", bytes_max);
    }
    return weir_arena_strndup(binding->planner->arena, text.data, text.len);
}

uint32_t weir__argument_number(struct weir_binding *binding, const struct weir_sql_arg *arg, uint32_t max)
{
    const struct weir_value *value = bind_literal(binding, arg, WEIR_TYPE_INT);
    if (value != NULL && (value->u.i64 < 0 || value->u.i64 > max)) {
        weir__problem(binding, arg->pos, "this argument must be from 0 to %u", max);
        return 0;
    }
    return value != NULL ? (uint32_t)value->u.i64 : 0;
}

bool weir__argument_flag(struct weir_binding *binding, const struct weir_sql_arg *arg)
{
    const struct weir_value *value = bind_literal(binding, arg, WEIR_TYPE_BOOLEAN);
    return value != NULL && value->u.boolean;
}

const struct weir_rel *weir__argument_table(const struct weir_scope *scope, const struct weir_sql_arg *arg, const char *const **out_names)
{
    struct weir_binding *binding = scope->binding;
    struct weir_scope_tables table = weir__bind_from(scope, arg->table);
    if (table.rows.links.count > 0 || arg->partition.count + arg->order.count > 0) {
        weir__problem(binding, arg->pos, "this table takes no PARTITION BY or ORDER BY, and no columns of an outer query");
        return NULL;
    }
    if (table.incomplete || table.rows.rel == NULL) {
        return NULL;
    }
    struct weir_exprs values = {0};
    const char **names = weir_planner_array(binding->planner, table.ncolumns, sizeof(*names));
    for (uint32_t i = 0; i < table.ncolumns; i++) {
        weir_exprs_add(binding->planner, &values, weir__storable(binding, weir__read(binding, table.columns[i].variable, arg->pos)));
        names[i] = table.columns[i].name;
    }
    (void)weir__relation_project(binding, &table.rows, values, names);
    if (out_names != NULL) {
        *out_names = names;
    }
    return table.rows.rel;
}
