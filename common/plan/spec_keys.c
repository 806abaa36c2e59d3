#include "common/plan/spec_keys.h"

#include "common/plan/op_class.h"

struct weir_spec_keys weir_members_keys(struct weir_spec_members *members, struct weir_spec_keys keys)
{
    keys.columns = weir_members_columns(members, keys.columns, &keys.count);
    keys.nspread = weir_members_u32(members, keys.nspread, WEIR_COLUMNS_MAX);
    return keys;
}

struct weir_spec_order weir_members_order(struct weir_spec_members *members, struct weir_spec_order order)
{
    struct weir_sort_key *items = weir_members_array(members, order.items, sizeof(*items), &order.count, WEIR_COLUMNS_MAX);
    for (uint32_t i = 0; i < order.count; i++) {
        items[i].column = weir_members_u32(members, items[i].column, WEIR_COLUMNS_MAX);
        items[i].descending = weir_members_bool(members, items[i].descending);
        items[i].nulls_last = weir_members_bool(members, items[i].nulls_last);
    }
    order.items = items;
    return order;
}

bool weir_spec_has_keys(const struct weir_schema *schema, struct weir_spec_keys keys)
{
    return keys.nspread <= keys.count && weir_spec_has_columns(schema, keys.columns, keys.count);
}

bool weir_spec_has_order(const struct weir_schema *schema, struct weir_spec_order order)
{
    for (uint32_t i = 0; i < order.count; i++) {
        uint32_t column = order.items[i].column;
        if (column >= weir_schema_count(schema) || weir_type_is_nested(weir_schema_field(schema, column)->type.id)) {
            return false;
        }
    }
    return true;
}

bool weir_spec_has_types(const struct weir_schema *whole, uint32_t first, const struct weir_schema *part)
{
    if (first + weir_schema_count(part) > weir_schema_count(whole)) {
        return false;
    }
    for (uint32_t i = 0; i < weir_schema_count(part); i++) {
        if (!weir_type_same(weir_schema_field(whole, first + i)->type, weir_schema_field(part, i)->type)) {
            return false;
        }
    }
    return true;
}

bool weir_spec_same_types(const struct weir_schema *a, const struct weir_schema *b)
{
    return weir_schema_count(a) == weir_schema_count(b) && weir_spec_has_types(a, 0, b);
}

bool weir_spec_same_encoding(struct weir_type a, struct weir_type b)
{
    return weir_type_is_nested(a.id) ? weir_type_same(a, b) : a.id == b.id && a.scale == b.scale;
}

bool weir_spec_keys_compare(const struct weir_opspec *op, struct weir_spec_keys left, struct weir_spec_keys right)
{
    if (!weir_spec_has_keys(op->input, left) || !weir_spec_has_keys(op->right_input, right) ||
        left.count != right.count || left.nspread != right.nspread) {
        return false;
    }
    for (uint32_t i = 0; i < left.count; i++) {
        if (!weir_spec_same_encoding(weir_schema_field(op->input, left.columns[i])->type,
                                     weir_schema_field(op->right_input, right.columns[i])->type)) {
            return false;
        }
    }
    return true;
}

void weir_spec_format_keys(const struct weir_schema *schema, struct weir_spec_keys keys, struct weir_buf *out)
{
    weir_buf_put_str(out, " by ");
    weir_spec_format_columns(schema, keys.columns, keys.count, out);
}

void weir_spec_format_order(const struct weir_schema *schema, struct weir_spec_order order, struct weir_buf *out)
{
    weir_buf_put_str(out, " order (");
    for (uint32_t i = 0; i < order.count; i++) {
        struct weir_sort_key key = order.items[i];
        weir_buf_put_fmt(out, "%s%s%s", i == 0 ? "" : ", ", weir_schema_field(schema, key.column)->name,
                         key.descending ? " DESC" : "");
        if (key.nulls_last != key.descending) {
            weir_buf_put_str(out, key.nulls_last ? " NULLS LAST" : " NULLS FIRST");
        }
    }
    weir_buf_put_str(out, ")");
}
