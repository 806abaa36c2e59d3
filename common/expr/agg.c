/* The table of aggregate functions: their types, and which implementation a call gets. */
#include "common/expr/agg.h"

#include "common/base/level.h"
#include "common/data/type_parts.h"
#include "common/expr/agg_basic.h"
#include "common/expr/agg_user.h"

#include <strings.h>

/* What a function takes and gives. */
enum typing { AS_COUNT, AS_SUM, AS_SUM0, AS_AVG, AS_MIN, AS_MAX, AS_ARGUMENT, AS_STRING, AS_ARRAY, AS_MULTISET, AS_PERCENTILE };

static const struct function {
    const char *name;
    enum typing typing;
    uint32_t level;             /* the first at which a cluster can run it */
    const struct weir_agg *agg; /* NULL: it depends on the argument's type */
} functions[] = {
    {"COUNT", AS_COUNT, WEIR_LEVEL_0_1, &weir__agg_count},
    {"SUM", AS_SUM, WEIR_LEVEL_0_1, NULL},
    {"AVG", AS_AVG, WEIR_LEVEL_0_1, NULL},
    {"MIN", AS_MIN, WEIR_LEVEL_0_1, NULL},
    {"MAX", AS_MAX, WEIR_LEVEL_0_1, NULL},
    {"SUM0", AS_SUM0, WEIR_LEVEL_0_2, NULL},
    {"VAR_POP", AS_AVG, WEIR_LEVEL_0_2, &weir__agg_var_pop},
    {"VAR_SAMP", AS_AVG, WEIR_LEVEL_0_2, &weir__agg_var_samp},
    {"VARIANCE", AS_AVG, WEIR_LEVEL_0_2, &weir__agg_var_samp},
    {"STDDEV_POP", AS_AVG, WEIR_LEVEL_0_2, &weir__agg_stddev_pop},
    {"STDDEV_SAMP", AS_AVG, WEIR_LEVEL_0_2, &weir__agg_stddev_samp},
    {"STDDEV", AS_AVG, WEIR_LEVEL_0_2, &weir__agg_stddev_samp},
    {"FIRST_VALUE", AS_ARGUMENT, WEIR_LEVEL_0_2, &weir__agg_first_value},
    {"LAST_VALUE", AS_ARGUMENT, WEIR_LEVEL_0_2, &weir__agg_last_value},
    {"SINGLE_VALUE", AS_ARGUMENT, WEIR_LEVEL_0_2, &weir__agg_single_value},
    {"LISTAGG", AS_STRING, WEIR_LEVEL_0_2, &weir__agg_listagg},
    {"ARRAY_AGG", AS_ARRAY, WEIR_LEVEL_0_2, &weir__agg_array_agg},
    {"COLLECT", AS_MULTISET, WEIR_LEVEL_0_2, &weir__agg_collect},
    {"JSON_ARRAYAGG", AS_STRING, WEIR_LEVEL_0_2, &weir__agg_json_array},
    {"JSON_OBJECTAGG", AS_STRING, WEIR_LEVEL_0_2, &weir__agg_json_object},
    {"PERCENTILE", AS_PERCENTILE, WEIR_LEVEL_0_3, &weir__agg_percentile},
    {"APPROX_PERCENTILE", AS_PERCENTILE, WEIR_LEVEL_0_3, &weir__agg_approx_percentile},
    {"ARG_MIN", AS_ARGUMENT, WEIR_LEVEL_0_15, &weir__agg_arg_min},
    {"ARG_MAX", AS_ARGUMENT, WEIR_LEVEL_0_15, &weir__agg_arg_max},
    {"SORTED_LISTAGG", AS_STRING, WEIR_LEVEL_0_15, &weir__agg_sorted_listagg},
    {"SORTED_ARRAY_AGG", AS_ARRAY, WEIR_LEVEL_0_15, &weir__agg_sorted_array_agg},
};

static const struct function *find_function(const char *name)
{
    for (size_t i = 0; i < sizeof(functions) / sizeof(functions[0]); i++) {
        if (strcasecmp(functions[i].name, name) == 0) {
            return &functions[i];
        }
    }
    return NULL;
}

/* --- types ------------------------------------------------------------------------------------ */

static enum weir_rc require(bool holds, const char *name, struct weir_type arg, const char *wanted, struct weir_error *err)
{
    return holds ? WEIR_OK : weir_error_set(err, WEIR_INVALID, "%s of %s does not exist; it takes %s", name,
                                            weir_type_text(arg).text, wanted);
}

static struct weir_type sum_type(struct weir_type type, enum typing typing)
{
    type.not_null = typing == AS_SUM0;
    if (type.id == WEIR_TYPE_DECIMAL) {
        type.precision = WEIR_DECIMAL_PRECISION_MAX;
        type.scale = typing == AS_AVG && type.scale < WEIR_AGG_AVG_SCALE_MIN ? WEIR_AGG_AVG_SCALE_MIN : type.scale;
    }
    return type;
}

static bool is_string_with_separator(struct weir_type type)
{
    return type.id == WEIR_TYPE_ROW && type.parts->count == 2 && type.parts->fields[0].type.id == WEIR_TYPE_VARCHAR &&
           type.parts->fields[1].type.id == WEIR_TYPE_VARCHAR;
}

static bool is_number_with_percentages(struct weir_type type)
{
    if (type.id != WEIR_TYPE_ROW || type.parts->count < 2 || type.parts->count > 3) {
        return false;
    }
    const struct weir_field *fields = type.parts->fields;
    struct weir_type percentage = fields[1].type.id == WEIR_TYPE_ARRAY ? fields[1].type.parts->fields[0].type : fields[1].type;
    return fields[0].type.id == WEIR_TYPE_DOUBLE && percentage.id == WEIR_TYPE_DOUBLE &&
           (type.parts->count == 2 || fields[2].type.id == WEIR_TYPE_BIGINT);
}

enum weir_rc weir_agg_result_type(const char *name, bool star, struct weir_type arg, struct weir_type *out_type,
                                  struct weir_error *err)
{
    const struct function *function = find_function(name);
    if (function == NULL) {
        return weir_error_set(err, WEIR_INVALID, "the aggregate %s is not supported; docs/reference/sql/aggregates.md lists those "
                              "that are", name);
    }
    if (star && function->typing != AS_COUNT) {
        return weir_error_set(err, WEIR_INVALID, "%s(*) does not exist, only COUNT(*)", name);
    }
    if (function->agg != NULL && function->agg->has_sort_key) {
        if (arg.id != WEIR_TYPE_ROW || arg.parts->count < 2 || arg.parts->fields[0].type.id != WEIR_TYPE_VARBINARY) {
            return require(false, name, arg, "a sort key and a value", err);
        }
        arg = arg.parts->fields[1].type;
    }
    arg.not_null = false;
    struct weir_type type = arg;
    enum weir_rc rc = WEIR_OK;
    switch (function->typing) {
    case AS_COUNT:
        type = (struct weir_type){.id = WEIR_TYPE_BIGINT, .not_null = true};
        break;
    case AS_SUM:
    case AS_SUM0:
    case AS_AVG:
        rc = require(weir_type_is_numeric(arg.id), name, arg, "a number", err);
        type = sum_type(arg, function->typing);
        break;
    case AS_MIN:
    case AS_MAX:
        rc = require(!weir_type_is_nested(arg.id) && arg.id != WEIR_TYPE_NULL, name, arg, "a type that is not nested", err);
        break;
    case AS_ARGUMENT:
        break;
    case AS_STRING:
        rc = require(arg.id == WEIR_TYPE_VARCHAR || is_string_with_separator(arg), name, arg, "a string", err);
        type = weir_type_of(WEIR_TYPE_VARCHAR);
        break;
    case AS_ARRAY:
    case AS_MULTISET:
        rc = weir_type_nest(function->typing == AS_ARRAY ? WEIR_TYPE_ARRAY : WEIR_TYPE_MULTISET,
                            &(struct weir_field){"", arg}, 1, &type, err);
        break;
    case AS_PERCENTILE:
        rc = require(is_number_with_percentages(arg), name, arg, "a number and a percentage", err);
        type = rc == WEIR_OK ? arg.parts->fields[1].type : type;
        type.not_null = false;
        break;
    }
    if (rc == WEIR_OK) {
        *out_type = type;
    }
    return rc;
}

/* --- implementations -------------------------------------------------------------------------- */

static const struct function *function_of(const struct weir_expr *bound_agg)
{
    weir_assert(bound_agg->kind == WEIR_EXPR_AGG);
    const struct function *function = find_function(bound_agg->name);
    weir_assert(function != NULL);
    return function;
}

const struct weir_agg *weir_agg_choose(const struct weir_expr *bound_agg, bool retracts)
{
    if (bound_agg->user != NULL) {
        return weir__agg_user_choose(&bound_agg->user->description);
    }
    const struct function *function = function_of(bound_agg);
    if (function->agg != NULL) {
        return function->agg;
    }
    enum weir_phys phys = weir__phys_of(bound_agg->args[0]->type.id);
    if (function->typing == AS_MIN || function->typing == AS_MAX) {
        return weir__agg_extreme(phys, function->typing == AS_MAX);
    }
    if (retracts && (phys == WEIR_PHYS_F32 || phys == WEIR_PHYS_F64)) {
        return function->typing == AS_AVG ? &weir__agg_compensated_avg : &weir__agg_compensated_sum;
    }
    return weir__agg_sum(phys, function->typing == AS_AVG);
}

enum weir_rc weir_agg_find(const struct weir_expr *bound_agg, const struct weir_agg **out_agg, struct weir_error *err)
{
    if (bound_agg->distinct) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "%u:%u: %s(DISTINCT ...) is not supported here, but with SQL's GROUP BY",
                              bound_agg->pos.line, bound_agg->pos.column, bound_agg->name);
    }
    struct weir_type arg = bound_agg->nargs == 1 ? bound_agg->args[0]->type : weir_type_of(WEIR_TYPE_NULL), ignored;
    struct weir_type_scope *types = weir_type_scope_begin(); /* (TYPEPARTS-2) */
    enum weir_rc rc = weir_agg_result_type(bound_agg->name, bound_agg->star, arg, &ignored, err);
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
    if (rc == WEIR_OK) {
        *out_agg = weir_agg_choose(bound_agg, false);
    }
    return rc;
}

bool weir_agg_keeps_values(const struct weir_expr *bound_agg, bool retracts)
{
    return bound_agg->distinct || (retracts && !weir_agg_choose(bound_agg, retracts)->retractable);
}

uint32_t weir_agg_level(const struct weir_expr *bound_agg)
{
    if (bound_agg->user != NULL) {
        return WEIR_LEVEL_0_6;
    }
    enum weir_type_id id = bound_agg->type.id;
    uint32_t level = function_of(bound_agg)->level;
    bool is_plain = !bound_agg->distinct && (weir_type_is_numeric(id) || weir_type_is_time(id) || id == WEIR_TYPE_VARCHAR);
    return level == WEIR_LEVEL_0_1 && !is_plain ? WEIR_LEVEL_0_2 : level;
}
