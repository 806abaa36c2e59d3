#include "taskmanager/task/view/view_keys.h"

struct weir_key_columns weir_view_key_columns(const struct weir_table_spec *table, const struct weir_view_layout *layout,
                                              struct weir_arena *arena)
{
    struct weir_spec_keys keys = layout->spec.keys;
    struct weir_field *fields = weir_arena_alloc(arena, keys.count * sizeof(*fields));
    for (uint32_t i = 0; i < keys.count; i++) {
        fields[i] = *weir_schema_field(weir_table_physical(table), keys.columns[i]);
        fields[i].type.not_null = false;
    }
    return (struct weir_key_columns){.fields = fields, .count = keys.count, .nspread = keys.count};
}

/* The values that one key column may have. */
struct choices {
    const struct weir_table_spec *table;
    uint32_t column; /* physical */
    struct weir_type type;
    struct weir_value values[WEIR_STATE_KEY_READINGS_MAX];
    uint32_t count;
};

static bool is_call(const struct weir_expr *expr, const char *name)
{
    return expr->kind == WEIR_EXPR_CALL && strcmp(expr->name, name) == 0;
}

static bool is_column(const struct choices *choices, const struct weir_expr *expr)
{
    if (expr->kind == WEIR_EXPR_CAST && weir_type_is_integer(expr->type.id) && weir_type_is_integer(choices->type.id) &&
        weir_type_width(expr->type.id) >= weir_type_width(choices->type.id)) {
        expr = expr->args[0];
    }
    if (expr->kind == WEIR_EXPR_COLUMN && choices->table->stored != NULL) {
        expr = choices->table->computed[expr->column];
    }
    return expr->kind == WEIR_EXPR_COLUMN && weir_table_origin(choices->table, expr->column).column == choices->column;
}

static bool add_value(struct choices *choices, struct weir_value value)
{
    if (choices->count == WEIR_STATE_KEY_READINGS_MAX) {
        return false;
    }
    value.type = choices->type;
    choices->values[choices->count++] = value;
    return true;
}

static bool add_literal(struct choices *choices, const struct weir_expr *expr)
{
    struct weir_type type = choices->type;
    if (expr->kind != WEIR_EXPR_LITERAL || type.parts != NULL) {
        return false;
    }
    bool fits = expr->type.id == type.id && (type.id != WEIR_TYPE_DECIMAL || expr->type.scale == type.scale);
    if (!fits && weir_type_is_integer(expr->type.id) && weir_type_is_integer(type.id)) {
        int64_t most = INT64_MAX >> (64 - 8 * weir_type_width(type.id));
        fits = expr->value.u.i64 <= most && expr->value.u.i64 >= -most - 1;
    }
    return fits && add_value(choices, expr->value);
}

/* True if the condition holds only for the values that it has added. */
static bool add_choices(struct choices *choices, const struct weir_expr *condition)
{
    uint32_t before = choices->count;
    bool is_bound = false;
    if (is_call(condition, "AND")) {
        for (uint32_t i = 0; !is_bound && i < condition->nargs; i++) {
            is_bound = add_choices(choices, condition->args[i]);
        }
    } else if (is_call(condition, "OR")) {
        is_bound = true;
        for (uint32_t i = 0; is_bound && i < condition->nargs; i++) {
            is_bound = add_choices(choices, condition->args[i]);
        }
    } else if ((is_call(condition, "=") || is_call(condition, "IN")) && is_column(choices, condition->args[0])) {
        is_bound = true;
        for (uint32_t i = 1; is_bound && i < condition->nargs; i++) {
            is_bound = add_literal(choices, condition->args[i]);
        }
    } else if (is_call(condition, "=") && is_column(choices, condition->args[1])) {
        is_bound = add_literal(choices, condition->args[0]);
    } else if (is_call(condition, "IS NULL") && is_column(choices, condition->args[0]) && choices->type.parts == NULL) {
        is_bound = add_value(choices, (struct weir_value){.is_null = true});
    }
    choices->count = is_bound ? choices->count : before;
    return is_bound;
}

bool weir_view_keys_of_filter(const struct weir_table_spec *table, const struct weir_view_layout *layout, const struct weir_expr *filter,
                              struct weir_arena *arena, struct weir_state_keys *out_keys)
{
    struct weir_key_columns columns = weir_view_key_columns(table, layout, arena);
    struct choices *choices = weir_arena_alloc(arena, columns.count * sizeof(*choices));
    uint32_t count = 1;
    for (uint32_t i = 0; i < columns.count; i++) {
        choices[i] = (struct choices){.table = table, .column = layout->spec.keys.columns[i], .type = columns.fields[i].type};
        count *= add_choices(&choices[i], filter) ? choices[i].count : 0;
        if (count == 0 || count > WEIR_STATE_KEY_READINGS_MAX) {
            return false;
        }
    }
    struct weir_value *values = weir_arena_alloc(arena, (size_t)count * columns.count * sizeof(*values));
    for (uint32_t key = 0; key < count; key++) {
        for (uint32_t i = 0, rest = key; i < columns.count; rest /= choices[i++].count) {
            values[key * columns.count + i] = choices[i].values[rest % choices[i].count];
        }
    }
    struct weir_error ignored;
    return columns.count > 0 && weir_state_key_encode(columns, values, count, arena, out_keys, &ignored) == WEIR_OK;
}
