/*
 * Binding: names to columns, calls to rows of the function table, implicit casts, constant folding.
 *
 * IN with a list that is not constant becomes ORs, and rewrite.c replaces functions such as IF.
 * What is bound keeps the position of what was written.
 */
#include "common/expr/bind.h"

#include "common/base/config.h"
#include "common/expr/agg_basic.h"
#include "common/expr/expr_facts.h"
#include "common/expr/fn_nested.h"
#include "common/expr/random_calls.h"
#include "common/expr/rewrite.h"
#include "common/expr/spec_function.h"
#include "common/sql/expr_limits.h"
#include "common/sql/sql_calls.h"

struct binder {
    const struct weir_schema *input;
    struct weir_expr_options options;
    struct weir_arena *arena;
    struct weir_error *err;
};

static enum weir_rc bind(struct binder *binder, const struct weir_expr *expr, uint32_t depth, struct weir_expr **out);

static enum weir_rc fail(const struct binder *binder, const struct weir_expr *expr, const char *text)
{
    return weir_error_set(binder->err, WEIR_INVALID, "%u:%u: %s", expr->pos.line, expr->pos.column, text);
}

/* Bound nodes never change, but their parents point to them without const. */
static struct weir_expr *as_operand(const struct weir_expr *expr)
{
    return (struct weir_expr *)(uintptr_t)expr;
}

/* A type without NOT NULL, for messages. */
static struct weir_type_name type_words(struct weir_type type)
{
    type.not_null = false;
    return weir_type_text(type);
}

static const char *zone_if(const struct binder *binder, bool needed)
{
    return needed && binder->options.zone != NULL ? weir_arena_strdup(binder->arena, binder->options.zone) : NULL;
}

/* Counts a node over bound children. */
static enum weir_rc count_node(const struct binder *binder, struct weir_expr *node)
{
    uint64_t nodes = 1;
    uint32_t depth = 0;
    for (uint32_t i = 0; i < node->nargs; i++) {
        nodes += node->args[i]->nodes;
        depth = depth > node->args[i]->depth ? depth : node->args[i]->depth;
    }
    struct weir_expr_limits most = weir_expr_limits_bound(binder->options.sql);
    if (nodes > most.nodes || depth + 1 > most.depth) {
        return weir_error_set(binder->err, WEIR_LIMIT, "%u:%u: the expression is too large", node->pos.line, node->pos.column);
    }
    node->nodes = (uint32_t)nodes;
    node->depth = depth + 1;
    return WEIR_OK;
}

static struct weir_expr *make(struct binder *binder, enum weir_expr_kind kind, struct weir_expr_pos pos, uint32_t nargs)
{
    struct weir_expr *node = weir_arena_zalloc(binder->arena, sizeof(*node));
    node->kind = kind;
    node->pos = pos;
    node->nargs = nargs;
    node->args = nargs == 0 ? NULL : weir_arena_zalloc(binder->arena, nargs * sizeof(struct weir_expr *));
    return node;
}

static struct weir_expr *literal(struct binder *binder, struct weir_expr_pos pos, struct weir_value value)
{
    struct weir_expr *node = make(binder, WEIR_EXPR_LITERAL, pos, 0);
    node->type = value.type;
    node->value = value;
    node->nodes = 1;
    node->depth = 1;
    return node;
}

/* False unless the node is a call of constants that has a rounding form, and that form gives a value. */
static bool fold_rounding(const struct weir_expr *node, struct weir_arena *arena, struct weir_value *out_value)
{
    bool folds = node->kind == WEIR_EXPR_CALL && weir__fn_rounding(node->fn) != node->fn;
    for (uint32_t i = 0; folds && i < node->nargs; i++) {
        folds = node->args[i]->kind == WEIR_EXPR_LITERAL;
    }
    if (!folds) {
        return false;
    }
    struct weir_expr rounding = *node;
    rounding.fn = weir__fn_rounding(node->fn);
    return weir__expr_fold(&rounding, arena, out_value, &(struct weir_error){0}) == WEIR_OK;
}

static bool depends_on_rounding(struct binder *binder, const struct weir_expr *node, const struct weir_value *exact)
{
    struct weir_value rounded;
    if (node->kind != WEIR_EXPR_CALL || weir__fn_rounding(node->fn) == node->fn) {
        return false;
    }
    return !fold_rounding(node, binder->arena, &rounded) || !weir_value_same(&rounded, exact);
}

const struct weir_expr *weir_expr_fold_rounding_json(const struct weir_expr *node, struct weir_arena *arena)
{
    struct weir_value value;
    if (!fold_rounding(node, arena, &value)) {
        return node;
    }
    value.type = node->type;
    return literal(&(struct binder){.arena = arena}, node->pos, value);
}

bool weir_expr_round_json(struct weir_expr *expr)
{
    bool rounds = expr->kind == WEIR_EXPR_CALL && weir__fn_rounding(expr->fn) != expr->fn;
    if (rounds) {
        expr->fn = weir__fn_rounding(expr->fn);
    }
    for (uint32_t i = 0; i < expr->nargs; i++) {
        rounds |= weir_expr_round_json(expr->args[i]);
    }
    return (expr->filter != NULL && weir_expr_round_json(expr->filter)) || rounds;
}

/* The value of a call of constants, when it can be computed now; what fails stays, to fail only for a row that needs it. */
static struct weir_expr *fold(struct binder *binder, struct weir_expr *node)
{
    if (node->type.id == WEIR_TYPE_NULL) { /* such as ARRAY[NULL][i] */
        return literal(binder, node->pos, (struct weir_value){.type = node->type, .is_null = true});
    }
    for (uint32_t i = 0; i < node->nargs; i++) {
        if (node->args[i]->kind != WEIR_EXPR_LITERAL) {
            return node;
        }
    }
    if (node->kind == WEIR_EXPR_CALL && (weir__fns[node->fn].flags & WEIR_FN_VOLATILE) != 0) {
        return node;
    }
    struct weir_value value;
    struct weir_error ignored;
    if (weir__expr_fold(node, binder->arena, &value, &ignored) != WEIR_OK || depends_on_rounding(binder, node, &value)) {
        return node;
    }
    value.type = node->type;
    return literal(binder, node->pos, value);
}

static enum weir_rc cast_at(struct binder *binder, struct weir_expr_pos pos, struct weir_expr *expr, struct weir_type type, bool safe,
                            struct weir_expr **out)
{
    type.not_null = expr->type.not_null && !safe;
    type.padded = false;
    if (weir_type_same(expr->type, type)) {
        *out = expr;
        return WEIR_OK;
    }
    if (expr->kind == WEIR_EXPR_LITERAL && expr->value.is_null) {
        type.not_null = false;
        *out = literal(binder, expr->pos, (struct weir_value){.type = type, .is_null = true});
        return WEIR_OK;
    }
    if (!weir__cast_allowed(expr->type, type)) {
        return weir_error_set(binder->err, WEIR_INVALID, "%u:%u: %s cannot be cast to %s", expr->pos.line, expr->pos.column,
                              type_words(expr->type).text, type_words(type).text);
    }
    struct weir_expr *node = make(binder, WEIR_EXPR_CAST, pos, 1);
    node->args[0] = expr;
    node->type = type;
    node->safe = safe || (binder->options.legacy_cast && weir__cast_fails(expr->type, type));
    node->type.not_null = type.not_null && !node->safe;
    node->zone = zone_if(binder, weir__cast_needs_zone(expr->type, type));
    enum weir_rc rc = count_node(binder, node);
    if (rc == WEIR_OK) {
        *out = fold(binder, node);
    }
    return rc;
}

static enum weir_rc cast_to(struct binder *binder, struct weir_expr *expr, struct weir_type type, struct weir_expr **out)
{
    return cast_at(binder, expr->pos, expr, type, false, out);
}

static enum weir_rc bind_column(struct binder *binder, const struct weir_expr *expr, struct weir_expr **out)
{
    int32_t column = weir_schema_find(binder->input, weir_slice_str(expr->name));
    if (column == WEIR_NO_COLUMN) {
        const char *names[WEIR_COLUMNS_MAX];
        uint32_t count = weir_schema_count(binder->input);
        for (uint32_t i = 0; i < count; i++) {
            names[i] = weir_schema_field(binder->input, i)->name;
        }
        const char *near = weir_nearest_name(weir_slice_str(expr->name), names, count);
        struct weir_buf text = {0};
        weir_schema_format(binder->input, &text);
        (void)weir_error_set(binder->err, WEIR_INVALID, "%u:%u: there is no column %s%s%s%s; the columns are %.*s", expr->pos.line,
                             expr->pos.column, expr->name, near == NULL ? "" : "; did you mean ", near == NULL ? "" : near,
                             near == NULL ? "" : "?", (int)text.len, (const char *)text.data);
        weir_buf_fini(&text);
        return WEIR_INVALID;
    }
    struct weir_expr *node = make(binder, WEIR_EXPR_COLUMN, expr->pos, 0);
    node->name = weir_schema_field(binder->input, (uint32_t)column)->name;
    node->name = weir_arena_strdup(binder->arena, node->name);
    node->column = (uint32_t)column;
    node->type = weir_schema_field(binder->input, (uint32_t)column)->type;
    *out = node;
    return count_node(binder, node);
}

/* Evaluates a call with zero or the empty string as its first argument, so that a wrong pattern is
 * reported before the job runs. */
static enum weir_rc probe(struct binder *binder, const struct weir_expr *call)
{
    struct weir_expr trial = *call;
    trial.args = weir_arena_alloc(binder->arena, call->nargs * sizeof(*trial.args));
    trial.args[0] = literal(binder, call->pos, (struct weir_value){.type = call->args[0]->type, .u.decimal = 0});
    for (uint32_t i = 1; i < call->nargs; i++) {
        if (call->args[i]->kind != WEIR_EXPR_LITERAL) {
            return WEIR_OK;
        }
        trial.args[i] = call->args[i];
    }
    struct weir_value ignored;
    return weir__expr_fold(&trial, binder->arena, &ignored, binder->err) == WEIR_INVALID ? WEIR_INVALID : WEIR_OK;
}

static bool tests_equality(const char *name)
{
    return strcmp(name, "=") == 0 || strcmp(name, "<>") == 0 || strcmp(name, "IN") == 0 || strstr(name, "DISTINCT FROM") != NULL;
}

/* In a test for equality, a string that holds no time or truth value does not end the job. */
static bool tolerates_bad_text(const struct weir_expr *call, const struct weir_expr *arg, struct weir_type type)
{
    return tests_equality(call->name) && arg->kind != WEIR_EXPR_LITERAL && arg->type.id == WEIR_TYPE_VARCHAR &&
           (weir_type_is_time(type.id) || type.id == WEIR_TYPE_BOOLEAN);
}

/* Chooses the node's function and the types of its arguments. If no function fits, SQL may cast some
 * arguments and try again; an error still names the types that were written. */
static enum weir_rc choose(struct binder *binder, struct weir_expr *node, struct weir_type *types)
{
    enum weir_rc rc = weir__fn_choose(node->name, node->args, node->nargs, node->pos, &node->fn, &node->type, types, binder->err);
    if (rc == WEIR_OK || !binder->options.sql || !weir__fn_coerce(node->name, node->args, node->nargs, types)) {
        return rc;
    }
    for (uint32_t i = 0; i < node->nargs; i++) {
        struct weir_expr *written = node->args[i];
        if (cast_at(binder, written->pos, written, types[i], tolerates_bad_text(node, written, types[i]), &node->args[i]) != WEIR_OK ||
            (written->kind == WEIR_EXPR_LITERAL && node->args[i]->kind != WEIR_EXPR_LITERAL)) { /* as in price = 'cheap' */
            return rc;
        }
    }
    return weir__fn_choose(node->name, node->args, node->nargs, node->pos, &node->fn, &node->type, types, &(struct weir_error){0});
}

static enum weir_rc make_call(struct binder *binder, const char *name, struct weir_expr_pos pos, struct weir_expr **args, uint32_t nargs,
                              struct weir_expr **out);

/* As in Flink, a test of values that are NOT NULL is FALSE, not NULL, for a string that cannot be cast. */
static enum weir_rc keep_not_null(struct binder *binder, const struct weir_expr *call, struct weir_expr *const *written,
                                  struct weir_expr **out)
{
    bool not_null = true, tolerates = false;
    for (uint32_t i = 0; i < call->nargs; i++) {
        not_null = not_null && written[i]->type.not_null;
        tolerates = tolerates || tolerates_bad_text(call, written[i], call->args[i]->type);
    }
    if (!not_null || !tolerates || call->type.not_null || binder->options.legacy_cast) {
        return WEIR_OK;
    }
    struct weir_value no = {.type = {.id = WEIR_TYPE_BOOLEAN, .not_null = true}};
    struct weir_expr *choices[] = {*out, literal(binder, call->pos, no)};
    return make_call(binder, "COALESCE", call->pos, choices, 2, out);
}

/* A call of `name` over bound arguments. */
static enum weir_rc make_call(struct binder *binder, const char *name, struct weir_expr_pos pos, struct weir_expr **args, uint32_t nargs,
                              struct weir_expr **out)
{
    struct weir_expr *node = make(binder, WEIR_EXPR_CALL, pos, nargs);
    struct weir_type *types = weir_arena_zalloc(binder->arena, (nargs + 1) * sizeof(struct weir_type));
    node->name = name;
    for (uint32_t i = 0; i < nargs; i++) {
        node->args[i] = tests_equality(name) || strspn(name, "<>") > 0 ? as_operand(weir_expr_unnarrowed(args[i])) : args[i];
    }
    enum weir_rc rc = choose(binder, node, types);
    for (uint32_t i = 0; rc == WEIR_OK && i < nargs; i++) {
        rc = cast_to(binder, node->args[i], types[i], &node->args[i]);
        node->type.not_null = node->type.not_null && (!binder->options.legacy_cast || !node->args[i]->safe);
    }
    if (rc == WEIR_OK) {
        rc = count_node(binder, node);
    }
    if (rc == WEIR_OK && (weir__fns[node->fn].flags & WEIR_FN_PROBED) != 0) {
        rc = probe(binder, node);
    }
    if (rc == WEIR_OK) {
        node->name = weir__fns[node->fn].name;
        node->zone = zone_if(binder, (weir__fns[node->fn].flags & WEIR_FN_ZONED) != 0);
        *out = fold(binder, node);
        rc = keep_not_null(binder, node, args, out);
    }
    /* In SQL the remainder of whole numbers has the divisor's type. In job files it has the wider one. */
    bool is_whole = weir_type_is_integer(node->type.id) || (node->type.id == WEIR_TYPE_DECIMAL && node->type.scale == 0);
    if (rc == WEIR_OK && binder->options.sql && weir__fns[node->fn].rule == WEIR_RULE_MODULO && is_whole &&
        weir_type_is_integer(args[1]->type.id)) {
        return cast_to(binder, *out, weir_type_of(args[1]->type.id), out);
    }
    return rc;
}

static enum weir_rc make_case(struct binder *binder, struct weir_expr_pos pos, struct weir_expr **args, uint32_t nargs, struct weir_expr **out)
{
    weir_assert(nargs % 2 == 1);
    struct weir_type common = args[nargs - 1]->type;
    for (uint32_t i = 1; i < nargs; i += 2) {
        if (!weir__type_common(common, args[i]->type, &common)) {
            return weir_error_set(binder->err, WEIR_INVALID, "%u:%u: the branches of CASE are %s and %s; CAST one of them", args[i]->pos.line,
                                  args[i]->pos.column, type_words(common).text, type_words(args[i]->type).text);
        }
    }
    if (common.id == WEIR_TYPE_NULL) {
        common = weir_type_of(WEIR_TYPE_BOOLEAN);
    }
    struct weir_expr *node = make(binder, WEIR_EXPR_CASE, pos, nargs);
    node->type = common;
    bool folded = true; /* constant conditions choose now */
    for (uint32_t i = 0; i < nargs; i++) {
        bool when = i % 2 == 0 && i != nargs - 1;
        if (when && args[i]->type.id != WEIR_TYPE_BOOLEAN && args[i]->type.id != WEIR_TYPE_NULL) {
            return fail(binder, args[i], "a condition of CASE must be BOOLEAN");
        }
        enum weir_rc rc = cast_to(binder, args[i], when ? weir_type_of(WEIR_TYPE_BOOLEAN) : common, &node->args[i]);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    for (uint32_t i = 0; folded && i < nargs; i += 2) {
        bool last = i == nargs - 1;
        folded = last || node->args[i]->kind == WEIR_EXPR_LITERAL;
        if (folded && (last || (!node->args[i]->value.is_null && node->args[i]->value.u.boolean))) {
            *out = node->args[last ? i : i + 1];
            return WEIR_OK;
        }
    }
    *out = node;
    return count_node(binder, node);
}

/* x IN (a, b, ...) with a list that is not constant: x = a OR x = b ... */
static enum weir_rc make_in(struct binder *binder, struct weir_expr_pos pos, struct weir_expr **args, uint32_t nargs, struct weir_expr **out)
{
    bool constant = true;
    for (uint32_t i = 1; i < nargs; i++) {
        constant = constant && args[i]->kind == WEIR_EXPR_LITERAL;
    }
    if (constant) {
        enum weir_rc rc = make_call(binder, "IN", pos, args, nargs, out);
        for (uint32_t i = 1; rc == WEIR_OK && i < (*out)->nargs; i++) { /* a cast that fails is no constant: ts IN ('soon') */
            constant = constant && (*out)->args[i]->kind == WEIR_EXPR_LITERAL;
        }
        if (rc != WEIR_OK || constant) {
            return rc;
        }
    }
    struct weir_expr **equals = weir_arena_zalloc(binder->arena, nargs * sizeof(struct weir_expr *));
    for (uint32_t i = 1; i < nargs; i++) {
        struct weir_expr *pair[2] = {args[0], args[i]};
        enum weir_rc rc = make_call(binder, "=", pos, pair, 2, &equals[i - 1]);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    if (nargs == 2) {
        *out = equals[0];
        return WEIR_OK;
    }
    return make_call(binder, "OR", pos, equals, nargs - 1, out);
}

/* With the legacy behaviour, strings are neither cut nor padded, and a BOOLEAN is in lower case. */
static enum weir_rc bind_cast(struct binder *binder, const struct weir_expr *expr, struct weir_expr *arg, struct weir_expr **out)
{
    bool legacy_text = binder->options.legacy_cast && weir_type_is_string(expr->type.id);
    bool may_cut = arg->type.id != WEIR_TYPE_NULL && !weir__cast_is_noop(arg->type, expr->type);
    enum weir_rc rc = cast_at(binder, expr->pos, arg, legacy_text && may_cut ? weir_type_of(expr->type.id) : expr->type, expr->safe, out);
    if (rc != WEIR_OK || !(legacy_text ? arg->type.id == WEIR_TYPE_BOOLEAN : expr->type.padded)) {
        return rc;
    }
    struct weir_expr *cut = *out;
    return make_call(binder, legacy_text ? "LOWER" : "PAD_TO_TYPE", expr->pos, &cut, 1, out);
}

static enum weir_rc make_field(struct binder *binder, struct weir_expr_pos pos, struct weir_expr *row, uint32_t index,
                               struct weir_expr **out)
{
    if (row->kind == WEIR_EXPR_CALL && row->fn == WEIR_FN_ROW) {
        *out = row->args[index];
        return WEIR_OK;
    }
    struct weir_expr *node = make(binder, WEIR_EXPR_FIELD, pos, 1);
    node->args[0] = row;
    node->column = index;
    node->name = row->type.parts->fields[index].name;
    node->type = row->type.parts->fields[index].type;
    enum weir_rc rc = count_node(binder, node);
    if (rc == WEIR_OK) {
        *out = fold(binder, node);
    }
    return rc;
}

static enum weir_rc bind_field(struct binder *binder, const struct weir_expr *expr, struct weir_expr *row, struct weir_expr **out)
{
    const char *advice = row->type.id == WEIR_TYPE_MAP ? "; write ['key'] to look into a MAP" : "; only a ROW has fields";
    if (row->type.id == WEIR_TYPE_ROW) {
        int32_t index = weir_type_find_field(row->type, weir_slice_str(expr->name));
        if (index >= 0) {
            return make_field(binder, expr->pos, row, (uint32_t)index, out);
        }
        const char **names = weir_arena_alloc(binder->arena, row->type.parts->count * sizeof(*names));
        for (uint32_t i = 0; i < row->type.parts->count; i++) {
            names[i] = row->type.parts->fields[i].name;
        }
        const char *near = weir_nearest_name(weir_slice_str(expr->name), names, row->type.parts->count);
        advice = near == NULL ? "" : weir_arena_fmt(binder->arena, "; did you mean `%s`?", near);
    }
    return fail(binder, expr, weir_arena_fmt(binder->arena, "there is no field `%s` in %s%s", expr->name,
                                             weir_type_text(row->type).text, advice));
}

/* r['name'] and r[1] */
static enum weir_rc bind_row_item(struct binder *binder, const struct weir_expr *expr, struct weir_expr *row,
                                  const struct weir_expr *index, struct weir_expr **out)
{
    bool is_constant = index->kind == WEIR_EXPR_LITERAL && !index->value.is_null;
    if (is_constant && index->type.id == WEIR_TYPE_VARCHAR) {
        struct weir_expr field = *expr;
        field.name = weir_arena_fmt(binder->arena, "%.*s", WEIR_SLICE_ARG(index->value.u.str));
        return bind_field(binder, &field, row, out);
    }
    uint32_t count = row->type.parts->count;
    if (is_constant && weir_type_is_integer(index->type.id) && index->value.u.i64 >= 1 && index->value.u.i64 <= count) {
        return make_field(binder, expr->pos, row, (uint32_t)index->value.u.i64 - 1, out);
    }
    return fail(binder, expr, weir_arena_fmt(binder->arena, "[] of a ROW takes a constant: a field's name, or its number from 1 to %u",
                                             count));
}

/* a[i] becomes ITEM(a, i), so a bound FIELD is always the field of a ROW. */
static enum weir_rc bind_item(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr **out)
{
    const struct weir_expr *index = args[1];
    if (args[0]->type.id == WEIR_TYPE_ROW) {
        return bind_row_item(binder, expr, args[0], index, out);
    }
    if (args[0]->type.id == WEIR_TYPE_ARRAY && index->kind == WEIR_EXPR_LITERAL && weir_type_is_integer(index->type.id) &&
        !index->value.is_null && index->value.u.i64 < 1) {
        return fail(binder, index, "the elements of an ARRAY are counted from 1");
    }
    enum weir_rc rc = make_call(binder, "ITEM", expr->pos, args, 2, out);
    if (rc != WEIR_INVALID) {
        return rc;
    }
    return fail(binder, expr, weir_arena_fmt(binder->arena, "[] takes an ARRAY and an integer, or a MAP and a key, not %s and %s",
                                             type_words(args[0]->type).text, type_words(index->type).text));
}

/* True for text such as (a, b) < (c, d) or (a, b) IN ((1, 2), (3, 4)), but not for bound operands. */
static bool compares_written_rows(const struct weir_expr *expr)
{
    bool compares = expr->nargs >= 2 && expr->args != NULL && (strspn(expr->name, "<=>") > 0 || strcmp(expr->name, "IN") == 0);
    for (uint32_t i = 0; compares && i < expr->nargs; i++) {
        const struct weir_expr *arg = expr->args[i];
        compares = arg->kind == WEIR_EXPR_CALL && arg->type.id == WEIR_TYPE_NULL && strcmp(arg->name, "ROW") == 0 &&
                   arg->nargs == expr->args[0]->nargs;
    }
    return compares;
}

/* Compares a field of two rows. If *result is set, the comparison is joined to it by AND or OR. */
static enum weir_rc compare_field(struct binder *binder, struct weir_expr *const rows[2], uint32_t index, const char *comparison,
                                  const char *logic, struct weir_expr **result)
{
    struct weir_expr_pos pos = rows[1]->pos;
    struct weir_expr *fields[2] = {NULL, NULL}, *joined[2] = {NULL, *result};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t side = 0; rc == WEIR_OK && side < 2; side++) {
        rc = make_field(binder, pos, rows[side], index, &fields[side]);
    }
    if (rc == WEIR_OK) {
        rc = make_call(binder, comparison, pos, fields, 2, result);
    }
    joined[0] = *result;
    return rc != WEIR_OK || joined[1] == NULL ? rc : make_call(binder, logic, pos, joined, 2, result);
}

/* Rows that are written out are compared field by field, so a NULL can make the result unknown:
 * (a, b) <= (c, d) is a < c OR (a = c AND b <= d). */
static enum weir_rc bind_row_comparison(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args,
                                        struct weir_expr **out)
{
    const char *name = strcmp(expr->name, "IN") == 0 ? "=" : expr->name;
    bool equal = strcmp(name, "=") == 0, unequal = strcmp(name, "<>") == 0;
    struct weir_expr **results = weir_arena_zalloc(binder->arena, expr->nargs * sizeof(*results));
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i + 1 < expr->nargs; i++) {
        struct weir_expr *rows[2] = {args[0], args[i + 1]};
        for (uint32_t field = expr->args[0]->nargs; rc == WEIR_OK && field-- > 0;) {
            bool ordered = !equal && !unequal && results[i] != NULL;
            rc = compare_field(binder, rows, field, ordered ? "=" : name, unequal ? "OR" : "AND", &results[i]);
            if (rc == WEIR_OK && ordered) {
                rc = compare_field(binder, rows, field, name[0] == '<' ? "<" : ">", "OR", &results[i]);
            }
        }
    }
    *out = results[0];
    return rc != WEIR_OK || expr->nargs == 2 ? rc : make_call(binder, "OR", expr->pos, results, expr->nargs - 1, out);
}

/* Functions that are other expressions; *out stays NULL when `expr` is none of them. */
static enum weir_rc bind_sugar(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr **out)
{
    const char *name = expr->name;
    if (compares_written_rows(expr)) {
        return bind_row_comparison(binder, expr, args, out);
    }
    if (strcmp(name, "IN") == 0 && expr->nargs >= 2) {
        return make_in(binder, expr->pos, args, expr->nargs, out);
    }
    const struct weir_expr *rewritten = NULL;
    enum weir_rc rc = weir__rewrite_call(expr, (const struct weir_expr *const *)args, &binder->options, binder->arena,
                                         &rewritten, binder->err);
    *out = as_operand(rewritten);
    return rc;
}

static enum weir_rc bind_operands(struct binder *binder, const struct weir_expr *expr, uint32_t depth, struct weir_expr ***out_args)
{
    /* A CASE without ELSE has one more, NULL. */
    struct weir_expr **args = weir_arena_zalloc(binder->arena, (expr->nargs + 1) * sizeof(struct weir_expr *));
    for (uint32_t i = 0; i < expr->nargs; i++) {
        enum weir_rc rc = bind(binder, expr->args[i], depth + 1, &args[i]);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    *out_args = args;
    return WEIR_OK;
}

static enum weir_rc bind_call(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr **out)
{
    *out = NULL;
    enum weir_rc rc = bind_sugar(binder, expr, args, out);
    if (rc != WEIR_OK || *out != NULL) {
        return rc;
    }
    rc = make_call(binder, expr->name, expr->pos, args, expr->nargs, out);
    if (rc == WEIR_OK && weir_expr_node_is_random(*out) && (*out)->origin == 0) {
        (*out)->origin = expr->origin;
    }
    return rc;
}

/* Types a node over its bound operands. `args` has room for one more. */
static enum weir_rc bind_node(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr **out)
{
    switch (expr->kind) {
    case WEIR_EXPR_LITERAL:
        *out = literal(binder, expr->pos, expr->value);
        (*out)->type.not_null = !expr->value.is_null;
        (*out)->value.type = (*out)->type;
        return WEIR_OK;
    case WEIR_EXPR_COLUMN:
        return bind_column(binder, expr, out);
    case WEIR_EXPR_CALL:
        return bind_call(binder, expr, args, out);
    case WEIR_EXPR_CAST:
        return bind_cast(binder, expr, as_operand(weir_expr_unnarrowed(args[0])), out);
    case WEIR_EXPR_CASE: {
        uint32_t nargs = expr->nargs;
        if (nargs % 2 == 0) {
            args[nargs++] = literal(binder, expr->pos, (struct weir_value){.type = weir_type_of(WEIR_TYPE_NULL), .is_null = true});
        }
        return make_case(binder, expr->pos, args, nargs, out);
    }
    case WEIR_EXPR_AGG:
        return weir_error_set(binder->err, WEIR_INVALID, "%u:%u: the aggregate %s cannot appear inside another expression", expr->pos.line,
                              expr->pos.column, expr->name);
    case WEIR_EXPR_FIELD:
        return expr->nargs == 1 ? bind_field(binder, expr, args[0], out) : bind_item(binder, expr, args, out);
    case WEIR_EXPR_SUBQUERY:
    case WEIR_EXPR_OVER:
        return weir_error_set(binder->err, WEIR_INVALID, "%u:%u: %s is not allowed here", expr->pos.line, expr->pos.column,
                              expr->kind == WEIR_EXPR_OVER ? "OVER" : "a subquery");
    }
    weir_assert(false);
    return WEIR_INVALID;
}

static enum weir_rc bind(struct binder *binder, const struct weir_expr *expr, uint32_t depth, struct weir_expr **out)
{
    uint32_t depth_max = weir_expr_limits_written(binder->options.sql).depth;
    if (depth > depth_max) {
        return weir_error_set(binder->err, WEIR_LIMIT, "%u:%u: the expression is nested more than %u levels deep", expr->pos.line,
                              expr->pos.column, depth_max);
    }
    struct weir_expr **args = NULL;
    if (expr->kind == WEIR_EXPR_CALL || expr->kind == WEIR_EXPR_CAST || expr->kind == WEIR_EXPR_CASE ||
        expr->kind == WEIR_EXPR_FIELD) {
        enum weir_rc rc = bind_operands(binder, expr, depth, &args);
        if (rc != WEIR_OK) {
            return rc;
        }
    }
    return bind_node(binder, expr, args, out);
}

enum weir_rc weir_expr_bind(const struct weir_expr *expr, const struct weir_schema *input, struct weir_arena *arena, struct weir_expr **out_expr,
                            struct weir_error *err)
{
    return weir_expr_bind_with(expr, input, NULL, arena, out_expr, err);
}

enum weir_rc weir_expr_bind_with(const struct weir_expr *expr, const struct weir_schema *input,
                                 const struct weir_expr_options *options, struct weir_arena *arena,
                                 struct weir_expr **out_expr, struct weir_error *err)
{
    struct binder binder = {.input = input, .arena = arena, .err = err};
    binder.options = options != NULL ? *options : binder.options;
    struct weir_expr *bound = NULL;
    enum weir_rc rc = bind(&binder, expr, 1, &bound);
    if (rc == WEIR_OK && bound->type.id == WEIR_TYPE_NULL) { /* a bare NULL: of some type that a column can have */
        rc = cast_to(&binder, bound, weir_type_of(WEIR_TYPE_BOOLEAN), &bound);
    }
    if (rc == WEIR_OK) {
        *out_expr = bound;
    }
    return rc;
}

/* Gives a bare NULL a type that a column can have. */
static struct weir_expr *typed(struct binder *binder, struct weir_expr *expr)
{
    struct weir_value null = {.type = weir_type_of(WEIR_TYPE_BOOLEAN), .is_null = true};
    return expr->type.id == WEIR_TYPE_NULL ? literal(binder, expr->pos, null) : expr;
}

/* IF(a IS NULL OR b IS NULL, NULL, ROW(a, b)), as the one argument of an aggregate. */
static enum weir_rc pack_arguments(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args,
                                   struct weir_expr **out)
{
    struct weir_expr *null = literal(binder, expr->pos, (struct weir_value){.type = weir_type_of(WEIR_TYPE_NULL), .is_null = true});
    struct weir_expr **arms = weir_arena_alloc(binder->arena, (2 * expr->nargs + 1) * sizeof(struct weir_expr *));
    enum weir_rc rc = WEIR_OK;
    uint32_t count = 0;
    for (uint32_t i = 0; rc == WEIR_OK && i < expr->nargs; i++) {
        args[i] = typed(binder, args[i]);
        rc = make_call(binder, "IS NULL", expr->pos, &args[i], 1, &arms[count++]);
        arms[count++] = null;
    }
    if (rc == WEIR_OK) {
        rc = make_call(binder, "ROW", expr->pos, args, expr->nargs, &arms[count++]);
    }
    return rc == WEIR_OK ? make_case(binder, expr->pos, arms, count, out) : rc;
}

/* JSON_ARRAYAGG and JSON_OBJECTAGG join what JSON_ARRAY and JSON_OBJECT make of each row. The clause
 * ON NULL, which is the end of the name, goes to that call. */
static enum weir_rc make_json_argument(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args,
                                       struct weir_expr *agg)
{
    bool is_object = strstr(expr->name, "OBJECT") != NULL;
    if (expr->nargs != (is_object ? 2 : 1)) {
        return fail(binder, expr, is_object ? "JSON_OBJECTAGG takes one key and its value" : "JSON_ARRAYAGG takes one argument");
    }
    agg->name = is_object ? "JSON_OBJECTAGG" : "JSON_ARRAYAGG";
    struct weir_expr call = {.kind = WEIR_EXPR_CALL, .pos = expr->pos, .args = expr->args, .nargs = expr->nargs};
    call.name = weir_arena_fmt(binder->arena, "JSON_%s%s", is_object ? "OBJECT" : "ARRAY", expr->name + strlen(agg->name));
    return bind_call(binder, &call, args, &agg->args[0]);
}

/* Makes ROW(value, percentages [, frequency]), with the types that agg_percentile.c reads. */
static enum weir_rc make_percentile_argument(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args,
                                             struct weir_expr **out)
{
    bool is_exact = strcmp(expr->name, "PERCENTILE") == 0;
    const char *usage = is_exact ? "PERCENTILE takes a number, a percentage and perhaps an integer as the frequency"
                                 : "APPROX_PERCENTILE takes a number and a percentage";
    if (expr->nargs < 2 || expr->nargs > (is_exact ? 3 : 2) || (expr->nargs == 3 && !weir_type_is_integer(args[2]->type.id))) {
        return fail(binder, expr, usage);
    }
    bool is_array = args[1]->type.id == WEIR_TYPE_ARRAY;
    struct weir_type percentage = is_array ? args[1]->type.parts->fields[0].type : args[1]->type;
    if (!weir_type_is_numeric(args[0]->type.id) || !weir_type_is_numeric(percentage.id)) {
        return fail(binder, expr, usage);
    }
    struct weir_type types[] = {weir_type_of(WEIR_TYPE_DOUBLE), weir_type_of(WEIR_TYPE_DOUBLE), weir_type_of(WEIR_TYPE_BIGINT)};
    enum weir_rc rc = WEIR_OK;
    if (is_array) {
        rc = weir_type_nest(WEIR_TYPE_ARRAY, &(struct weir_field){"", types[0]}, 1, &types[1], binder->err);
    }
    for (uint32_t i = 0; rc == WEIR_OK && i < expr->nargs; i++) {
        rc = cast_to(binder, args[i], types[i], &args[i]);
    }
    if (rc == WEIR_OK && (args[1]->kind != WEIR_EXPR_LITERAL || !weir__agg_are_percentages(&args[1]->value))) {
        return fail(binder, args[1], "a percentage is a constant from 0 to 1, such as 0.95, or an ARRAY of them");
    }
    return rc == WEIR_OK ? make_call(binder, "ROW", expr->pos, args, expr->nargs, out) : rc;
}

static enum weir_rc check_separator(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, uint32_t nargs)
{
    bool fits = nargs == 1 || (nargs == 2 && args[1]->type.id == WEIR_TYPE_VARCHAR && args[1]->kind == WEIR_EXPR_LITERAL && !args[1]->value.is_null);
    return fits && args[0]->type.id == WEIR_TYPE_VARCHAR ? WEIR_OK : fail(binder, expr, "LISTAGG takes a string, and a string literal as the separator");
}

/* Makes ROW(sort key, value [, separator]), as agg_list.c reads it. That is NULL where `required` is, if it is given. */
static enum weir_rc pack_sorted(struct binder *binder, struct weir_expr **fields, uint32_t count, struct weir_expr *required, struct weir_expr **out)
{
    const struct weir_expr *key = fields[0];
    for (uint32_t i = 1; i + 1 < key->nargs; i++) {
        if (weir_type_is_nested(key->args[i]->type.id)) {
            return fail(binder, key, "an aggregate cannot be ordered by a nested value; use one of its fields");
        }
    }
    fields[1] = typed(binder, fields[1]);
    struct weir_expr *arms[] = {NULL, NULL, literal(binder, key->pos, (struct weir_value){.type = weir_type_of(WEIR_TYPE_NULL), .is_null = true})};
    enum weir_rc rc = make_call(binder, "ROW", key->pos, fields, count, required != NULL ? &arms[1] : out);
    if (rc != WEIR_OK || required == NULL) {
        return rc;
    }
    rc = make_call(binder, "IS NOT NULL", key->pos, &required, 1, &arms[0]);
    return rc == WEIR_OK ? make_case(binder, key->pos, arms, 3, out) : rc;
}

static enum weir_rc make_sorted_list(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr *agg)
{
    bool is_listagg = strcmp(expr->name, "LISTAGG") == 0;
    if (is_listagg && check_separator(binder, expr, args, expr->nargs - 1) != WEIR_OK) {
        return binder->err->rc;
    }
    if (!is_listagg && expr->nargs != 2) {
        return fail(binder, expr, "an aggregate takes one argument");
    }
    agg->name = weir_arena_fmt(binder->arena, "SORTED_%s", expr->name);
    return pack_sorted(binder, (struct weir_expr *[]){args[expr->nargs - 1], args[0], args[1]}, expr->nargs, is_listagg ? args[0] : NULL, agg->args);
}

/* ARG_MIN, ARG_MAX and their synonyms. */
static enum weir_rc make_arg_extreme(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr *agg)
{
    if (expr->nargs != 2) {
        return fail(binder, expr, "this aggregate takes a value, and the key by which it is chosen");
    }
    agg->name = strstr(expr->name, "MIN") != NULL ? "ARG_MIN" : "ARG_MAX";
    agg->distinct = false;
    const struct weir_value ascending = {.type = weir_type_of(WEIR_TYPE_VARCHAR), .u.str = weir_slice_str("0")};
    struct weir_expr *parts[] = {literal(binder, expr->pos, ascending), args[1], args[0]}, *fields[] = {NULL, args[0]};
    enum weir_rc rc = make_call(binder, WEIR_SQL_SORT_KEY, expr->pos, parts, 3, &fields[0]);
    return rc == WEIR_OK ? pack_sorted(binder, fields, 2, args[1], agg->args) : rc;
}

static enum weir_rc make_bool_extreme(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr *agg)
{
    if (expr->nargs != 1 || typed(binder, args[0])->type.id != WEIR_TYPE_BOOLEAN) {
        return fail(binder, expr, "BOOL_AND and BOOL_OR take one BOOLEAN");
    }
    agg->name = strcmp(expr->name, "BOOL_AND") == 0 ? "MIN" : "MAX";
    agg->distinct = false;
    agg->args[0] = typed(binder, args[0]);
    return WEIR_OK;
}

static enum weir_rc make_agg_argument(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args,
                                      struct weir_expr **out)
{
    bool is_listagg = strcmp(expr->name, "LISTAGG") == 0;
    if (expr->nargs == 1) {
        *out = typed(binder, as_operand(weir_expr_unnarrowed(args[0])));
        return WEIR_OK;
    }
    if (is_listagg && check_separator(binder, expr, args, expr->nargs) != WEIR_OK) {
        return binder->err->rc;
    }
    if (expr->nargs == 0 || !(is_listagg || strcmp(expr->name, "COUNT") == 0)) {
        return fail(binder, expr, "an aggregate takes one argument");
    }
    return pack_arguments(binder, expr, args, out);
}

/* An aggregate call over bound arguments and a bound filter. */
static enum weir_rc make_agg(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr *filter,
                             struct weir_expr **out)
{
    bool approximate = strcmp(expr->name, "APPROX_COUNT_DISTINCT") == 0 && !expr->star; /* gets the exact count */
    bool is_extreme = strcmp(expr->name, "MIN") == 0 || strcmp(expr->name, "MAX") == 0;
    struct weir_expr *node = make(binder, WEIR_EXPR_AGG, expr->pos, expr->star ? 0 : 1);
    node->name = approximate ? "COUNT" : weir_arena_strdup(binder->arena, expr->name);
    node->distinct = approximate || (expr->distinct && !is_extreme);
    node->star = expr->star;
    node->filter = filter == NULL ? NULL : typed(binder, filter);
    enum weir_rc rc = WEIR_OK;
    if (strstr(expr->name, "_ON_NULL") != NULL) {
        rc = make_json_argument(binder, expr, args, node);
    } else if (strstr(expr->name, "PERCENTILE") != NULL && !expr->star) {
        rc = make_percentile_argument(binder, expr, args, &node->args[0]);
    } else if (weir_sql_has_order(expr)) {
        rc = make_sorted_list(binder, expr, args, node);
    } else if (strstr(expr->name, "BOOL_") != NULL) {
        rc = make_bool_extreme(binder, expr, args, node);
    } else if (strstr(expr->name, "ARG_") != NULL || strstr(expr->name, "_BY") != NULL) {
        rc = make_arg_extreme(binder, expr, args, node);
    } else if (!expr->star) {
        rc = make_agg_argument(binder, expr, args, &node->args[0]);
    }
    if (rc != WEIR_OK) {
        return rc;
    }
    if (node->filter != NULL && node->filter->type.id != WEIR_TYPE_BOOLEAN) {
        return fail(binder, node->filter, "FILTER takes a BOOLEAN condition");
    }
    struct weir_type arg_type = expr->star ? weir_type_of(WEIR_TYPE_NULL) : node->args[0]->type;
    if (weir_agg_result_type(node->name, node->star, arg_type, &node->type, binder->err) != WEIR_OK) {
        return weir_error_prefix(binder->err, "%u:%u", expr->pos.line, expr->pos.column);
    }
    *out = node;
    return count_node(binder, node);
}

/* Makes the node that USERFN-3 describes. The arguments have their parameters' types already, and
 * those of an aggregate that was bound before are packed already. It is never folded. */
static enum weir_rc make_user_call(struct binder *binder, const struct weir_expr *expr, struct weir_expr **args, struct weir_expr *filter,
                                   struct weir_expr **out)
{
    const struct weir_description *description = &expr->user->description;
    bool packs = expr->kind == WEIR_EXPR_AGG && expr->nargs > 1;
    struct weir_expr *node = make(binder, expr->kind, expr->pos, packs ? 1 : expr->nargs);
    node->user = expr->user;
    node->name = weir_arena_fmt(binder->arena, "`%s`", expr->user->def.name);
    node->type = description->result;
    node->type.not_null = node->type.not_null && expr->kind != WEIR_EXPR_AGG; /* the planner takes NOT NULL for a count */
    node->fn = (description->flags & WEIR_FUNCTION_DETERMINISTIC) != 0 ? WEIR_FN_USER : WEIR_FN_USER_VOLATILE;
    node->origin = weir_expr_node_is_random(node) ? expr->origin : 0;
    node->distinct = expr->distinct;
    node->star = expr->kind == WEIR_EXPR_AGG && expr->nargs == 0;
    node->filter = filter;
    for (uint32_t i = 0; i < node->nargs; i++) {
        node->args[i] = args[i];
    }
    if (packs && make_call(binder, "ROW", expr->pos, args, expr->nargs, &node->args[0]) != WEIR_OK) {
        return binder->err->rc;
    }
    *out = node;
    return count_node(binder, node);
}

enum weir_rc weir_expr_bind_agg(const struct weir_expr *expr, const struct weir_schema *input, struct weir_arena *arena,
                                struct weir_expr **out_expr, struct weir_error *err)
{
    struct binder binder = {.input = input, .arena = arena, .err = err};
    if (expr->kind != WEIR_EXPR_AGG) {
        return fail(&binder, expr, "expected an aggregate: COUNT(*), COUNT(x), SUM(x), AVG(x), MIN(x) or MAX(x)");
    }
    struct weir_expr **args = NULL;
    struct weir_expr *filter = NULL;
    enum weir_rc rc = bind_operands(&binder, expr, 0, &args);
    if (rc == WEIR_OK && expr->filter != NULL) {
        rc = bind(&binder, expr->filter, 1, &filter);
    }
    return rc == WEIR_OK ? make_agg(&binder, expr, args, filter, out_expr) : rc;
}

enum weir_rc weir_expr_bind_node(const struct weir_expr *node, const struct weir_expr *const *args, const struct weir_expr *filter,
                                 const struct weir_expr_options *options, struct weir_arena *arena,
                                 const struct weir_expr **out_expr, struct weir_error *err)
{
    weir_assert(node->kind != WEIR_EXPR_COLUMN);
    struct binder binder = {.arena = arena, .err = err};
    binder.options = options != NULL ? *options : binder.options;
    struct weir_expr **operands = weir_arena_zalloc(arena, (node->nargs + 1) * sizeof(struct weir_expr *));
    for (uint32_t i = 0; i < node->nargs; i++) {
        operands[i] = as_operand(args[i]);
    }
    struct weir_expr *bound = NULL;
    enum weir_rc rc = node->user != NULL            ? make_user_call(&binder, node, operands, as_operand(filter), &bound)
                      : node->kind == WEIR_EXPR_AGG ? make_agg(&binder, node, operands, as_operand(filter), &bound)
                                                    : bind_node(&binder, node, operands, &bound);
    if (rc == WEIR_OK) {
        *out_expr = bound;
    }
    return rc;
}

bool weir_expr_common_type(struct weir_type a, struct weir_type b, struct weir_type *out_type)
{
    return weir__type_common(a, b, out_type);
}

static bool is_assignable(struct weir_type from, struct weir_type to)
{
    if (weir_type_is_nested(from.id)) {
        return weir__nested_all_parts(from, to, is_assignable);
    }
    bool numbers = weir_type_is_numeric(from.id) && weir_type_is_numeric(to.id);
    bool moments = weir_type_is_time(from.id) && weir_type_is_time(to.id) && weir__cast_allowed(from, to);
    return from.id == to.id || from.id == WEIR_TYPE_NULL || numbers || moments;
}

enum weir_rc weir_expr_coerce(struct weir_expr *expr, struct weir_type type, struct weir_arena *arena, struct weir_expr **out_expr,
                              struct weir_error *err)
{
    struct binder binder = {.input = NULL, .arena = arena, .err = err};
    struct weir_type from = expr->type;
    bool text_to_moment = expr->kind == WEIR_EXPR_LITERAL && from.id == WEIR_TYPE_VARCHAR && weir_type_is_time(type.id);
    if (!is_assignable(from, type) && !text_to_moment) {
        return weir_error_set(err, WEIR_INVALID, "%u:%u: expected %s, found %s; CAST it", expr->pos.line, expr->pos.column,
                              type_words(type).text, type_words(from).text);
    }
    return cast_to(&binder, expr, type, out_expr);
}
