/*
 * Plans scripts with users' functions, and plays their hosts. A function's symbol is its description:
 * "KIND|PARAMETERS|RESULT", as in 'scalar|ROW<a INT>|STRING'. Without PARAMETERS it takes any
 * arguments. An inline function is a scalar one, and any other symbol is not found. A symbol
 * may go on with "|FLAGS" or "|FLAGS|STATE", and a field of the state that is named `timer` is one.
 * With the flag for traits, the result is RAW.
 */
#ifndef WEIR_JOBMANAGER_SQL_FUNCTION_TEST_KIT_H
#define WEIR_JOBMANAGER_SQL_FUNCTION_TEST_KIT_H

#include "common/base/base64.h"
#include "common/expr/spec_function.h"
#include "jobmanager/sql/sql_plan.h"
#include "proto/question_codec.h"

#include <check.h>
#include <stdlib.h>

#define FUNCTION_KIT_URI(digit, name) WEIR_CODE_SCHEME digit "000000000000000000000000000000000000000000000000000000000000000/" name

static const struct weir_code_files function_kit_files = {
    (const struct weir_code_file[]){
        {"/lib/money.jar", FUNCTION_KIT_URI("1", "money.jar")},
        {"risk.py", FUNCTION_KIT_URI("2", "risk.py")},
        {"/new/risk.py", FUNCTION_KIT_URI("3", "risk.py")},
        {"odd.py", FUNCTION_KIT_URI("4", "a,b.py")},
    },
    4,
};

static inline struct weir_type function_kit_type(const char *text)
{
    struct weir_type type;
    struct weir_error err;
    ck_assert_msg(weir_type_parse(weir_slice(text, strcspn(text, "|")), &type, &err) == WEIR_OK, "%s", err.text);
    return type;
}

static inline void function_kit_add_state(const char *text, struct weir_arena *arena, struct weir_description *out)
{
    char *state = NULL;
    out->flags = (uint32_t)strtoul(text, &state, 10);
    static const struct weir_function_trait raw = {.kind = WEIR_TRAIT_RAW_RESULT, .name = ""};
    out->traits = &raw;
    out->ntraits = (out->flags & WEIR_FUNCTION_HAS_TRAITS) != 0;
    if (*state == '\0') {
        return;
    }
    const struct weir_type_parts *fields = function_kit_type(state + 1).parts;
    enum weir_state_role *roles = weir_arena_alloc(arena, fields->count * sizeof(*roles));
    for (uint32_t i = 0; i < fields->count; i++) {
        roles[i] = strcmp(fields->fields[i].name, "timer") == 0 ? WEIR_STATE_ROLE_EVENT_TIMER : WEIR_STATE_ROLE_VALUE;
    }
    out->state = fields->fields;
    out->roles = roles;
    out->nstate = fields->count;
}

static inline bool function_kit_describe(const struct weir_user_call *call, struct weir_arena *arena, struct weir_description *out)
{
    struct weir_field *params = weir_arena_zalloc(arena, (call->nargs + 1) * sizeof(*params));
    for (uint32_t i = 0; i < call->nargs; i++) {
        params[i] = (struct weir_field){call->args[i].column, call->args[i].type};
    }
    *out = (struct weir_description){.kind = WEIR_FUNCTION_SCALAR, .flags = WEIR_FUNCTION_DETERMINISTIC, .params = params, .place = ""};
    out->nparams = call->nargs;
    out->result = call->def.result;
    const char *bar = strchr(call->def.symbol, '|');
    if (bar == NULL) {
        return call->def.has_result;
    }
    while (strncmp(weir_function_kind_name(out->kind), call->def.symbol, (size_t)(bar - call->def.symbol)) != 0) {
        out->kind++;
    }
    if (bar[1] != '|') {
        out->params = function_kit_type(bar + 1).parts->fields;
        out->nparams = function_kit_type(bar + 1).parts->count;
    }
    bar = strchr(bar + 1, '|');
    out->result = function_kit_type(bar + 1);
    if (strchr(bar + 1, '|') != NULL) {
        function_kit_add_state(strchr(bar + 1, '|') + 1, arena, out);
    }
    return true;
}

static inline void function_kit_answer(struct weir_slice bytes, struct weir_answers *answers)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_question question;
    const struct weir_user_call *call = NULL;
    struct weir_description description;
    struct weir_error err;
    ck_assert_int_eq(weir_question_decode(bytes, arena, &question, &err), WEIR_OK);
    ck_assert_int_eq(weir_user_call_decode(question.call, arena, &call, &err), WEIR_OK);
    if (function_kit_describe(call, arena, &description)) {
        struct weir_buf described = {0};
        weir_function_put_description(&described, &description);
        uint8_t *text = weir_arena_alloc(arena, 2 * described.len);
        weir_answers_add(answers, bytes, WEIR_ANSWER_GIVEN,
                         weir_slice(text, (size_t)(weir_base64_write(text, weir_buf_slice(&described)) - text)));
        weir_buf_fini(&described);
    } else {
        weir_answers_add(answers, bytes, WEIR_ANSWER_FAILED, weir_slice_str("the symbol is not found"));
    }
    weir_arena_destroy(arena);
}

/* Turns code on in the configuration, which becomes the request's. */
static inline struct weir_sql_plan *function_kit_plan(struct weir_sql_request request, struct weir_config *config)
{
    struct weir_error err;
    ck_assert_int_eq(weir_config_set_pair(config, "functions.code=on", &err), WEIR_OK);
    struct weir_answers answers = {0};
    request.defaults = config;
    request.files = &function_kit_files;
    request.answers = &answers;
    struct weir_sql_plan *plan = weir_sql_plan_create(&request);
    while (plan->questions.count > 0) {
        for (uint32_t i = 0; i < plan->questions.count; i++) {
            function_kit_answer(plan->questions.items[i].bytes, &answers);
        }
        weir_sql_plan_destroy(plan);
        plan = weir_sql_plan_create(&request);
    }
    weir_answers_fini(&answers);
    return plan;
}

#endif
