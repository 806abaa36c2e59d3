#include "jobmanager/sql/bind_raw.h"

#include "common/base/level.h"
#include "common/data/type_parts.h"
#include "common/expr/conversion.h"
#include "jobmanager/sql/session_private.h"

/* As in RawFormat.java and Code.java. */
enum { RAW_LENGTH_MIN = 1 << 30, RAW_LENGTHS = 1 << 29 };
#define PROGRAM_FUNCTION "WEIR__PROGRAM"

static bool is_raw(struct weir_type type)
{
    return type.id == WEIR_TYPE_VARBINARY && type.length >= RAW_LENGTH_MIN && type.length < RAW_LENGTH_MIN + RAW_LENGTHS;
}

static bool is_binary(struct weir_type type)
{
    return type.id == WEIR_TYPE_VARBINARY;
}

/* True if the cast turns a value or part of such a type into text. */
static bool prints_any(bool (*matches)(struct weir_type type), struct weir_type from, struct weir_type to)
{
    bool prints = matches(from) && to.id == WEIR_TYPE_VARCHAR;
    for (uint32_t i = 0; weir_type_is_nested(from.id) && i < from.parts->count; i++) {
        bool has_part = weir_type_is_nested(to.id) && i < to.parts->count;
        prints = prints || prints_any(matches, from.parts->fields[i].type, has_part ? to.parts->fields[i].type : to);
    }
    return prints;
}

/* A function's RAW result has the type BYTES, so it is recognized only where the cast contains the call. */
static bool check_function_result(struct weir_sql_session *session, const struct weir_expr *cast, const struct weir_expr *operand)
{
    static const char advice[] = "call a function that returns the text";
    if (session->raw_function == NULL || !prints_any(is_binary, operand->type, cast->type)) {
        return true;
    }
    if (operand->user != NULL && weir_conversion_find_trait(&operand->user->description, WEIR_TRAIT_RAW_RESULT, "") != NULL) {
        weir_sql_problem(session->problems, cast->pos, "the RAW result of %s cannot be cast to a string; %s", operand->user->def.name,
                         advice);
        return false;
    }
    weir_sql_problem(session->context.notices, cast->pos, "if this is the RAW result of %s, the CAST gives its serialized bytes; %s",
                     session->raw_function, advice);
    return true;
}

/* The program's function is defined only for its job's statement. Until then only the cast's type matters. */
const struct weir_expr *weir__raw_cast_operand(const struct weir_call_site *site, const struct weir_expr *cast,
                                               const struct weir_expr *operand)
{
    struct weir_sql_function *program =
        prints_any(is_raw, operand->type, cast->type) ? weir_function_def_find(site->session, PROGRAM_FUNCTION, NULL) : NULL;
    if (program == NULL) {
        return check_function_result(site->session, cast, operand) ? operand : NULL;
    }
    uint32_t level = site->session->settings.level;
    if (!is_raw(operand->type) || (level != 0 && level < WEIR_LEVEL_0_15)) {
        weir_sql_problem(site->session->problems, cast->pos, "%s",
                         is_raw(operand->type) ? "the CAST of a RAW value to a string needs Weir 0.15.0; finish upgrading the cluster"
                                               : "a nested RAW value cannot be cast to a string; cast that field or element itself");
        return NULL;
    }
    struct weir_call_arg arg = {.value = operand};
    const struct weir_expr call = {.kind = WEIR_EXPR_CALL, .pos = cast->pos};
    return weir_function_call_bind(site, program, &call, (struct weir_call_args){.items = &arg, .count = 1}, NULL);
}
