#include "common/expr/spec_function.h"

#include "common/data/type_parts.h"

#include <check.h>

static struct weir_type type_of(const char *text)
{
    struct weir_type type;
    struct weir_error err;
    ck_assert_int_eq(weir_type_parse(weir_slice_str(text), &type, &err), WEIR_OK);
    return type;
}

static void encode_example(struct weir_buf *out)
{
    const struct weir_function_file file = {
        .uri = WEIR_CODE_SCHEME "0123456789abcdef0123456789abcdef0123456789abcdef0123456789abcdef/sensors", .name = "sensors"};
    const char *const keys[] = {"sensor"};
    const struct weir_type table = type_of("ROW<sensor STRING, tags MAP<STRING, ARRAY<DECIMAL(9, 2)>>>");
    const struct weir_argument args[] = {
        {.name = "", .column = "", .form = WEIR_ARGUMENT_TABLE, .type = table, .keys = keys, .nkeys = 1, .time_column = "seen"},
        {.name = "unit", .column = "", .form = WEIR_ARGUMENT_CONSTANT, .type = type_of("STRING"), .constant = {weir_slice_str("ms")}},
    };
    const struct weir_field params[] = {{"rows", table}, {"unit", type_of("STRING NOT NULL")}};
    const struct weir_field state[] = {{"last", type_of("TIMESTAMP(3)")}, {"quiet", type_of("BIGINT")}};
    const enum weir_state_role roles[] = {WEIR_STATE_ROLE_VALUE, WEIR_STATE_ROLE_EVENT_TIMER};
    const struct weir_function_map map = {"seen", WEIR_MAP_SORT_MAP, type_of("STRING"), type_of("INT")};
    const struct weir_function_trait trait = {.kind = WEIR_TRAIT_REQUIRED_COLUMN, .name = "sensor"};
    const struct weir_user_call call = {
        .def = {.name = "silence", .language = WEIR_LANGUAGE_C, .symbol = "silence", .files = &file, .nfiles = 1, .body = ""},
        .args = args,
        .nargs = 2,
        .description = {WEIR_FUNCTION_PROCESS, WEIR_FUNCTION_DETERMINISTIC | WEIR_FUNCTION_HAS_TRAITS, params, 2, type_of("ROW<n BIGINT>"),
                        state, roles, 2, &map, 1, 60000, "sensors.c:4", &trait, 1},
    };
    weir_user_call_encode(&call, out);
}

START_TEST(a_call_is_read_as_it_was_written)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf bytes = {0};
    struct weir_buf again = {0};
    encode_example(&bytes);
    const struct weir_user_call *call = NULL;
    struct weir_error err;
    ck_assert_int_eq(weir_user_call_decode(weir_buf_slice(&bytes), arena, &call, &err), WEIR_OK);
    ck_assert_str_eq(call->args[0].time_column, "seen");
    ck_assert(call->description.params[1].type.not_null);
    weir_user_call_encode(call, &again);
    ck_assert(weir_slice_eq(call->bytes, weir_buf_slice(&again)));

    struct weir_description other = call->description;
    other.place = "sensors.c:5";
    ck_assert(weir_description_same(&call->description, &other));
    other.ttl_ms++;
    ck_assert(!weir_description_same(&call->description, &other));
    weir_buf_fini(&again);
    weir_buf_fini(&bytes);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_call_in_java_keeps_its_flink_runtime)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_user_call written = {.def = {.name = "f", .language = WEIR_LANGUAGE_JAVA, .symbol = "F", .body = ""}};
    for (int named = 0; named < 2; named++) {
        struct weir_buf bytes = {0};
        written.def.has_flink = named;
        written.def.flink = WEIR_FLINK_2_2;
        weir_user_call_encode(&written, &bytes);
        ck_assert((bytes.data[0] == WEIR_LANGUAGE_JAVA) == !named); /* older releases read a call without one */
        const struct weir_user_call *call = NULL;
        struct weir_error err;
        ck_assert_int_eq(weir_user_call_decode(weir_buf_slice(&bytes), arena, &call, &err), WEIR_OK);
        ck_assert_int_eq(call->def.language, WEIR_LANGUAGE_JAVA);
        ck_assert(named ? call->def.has_flink && call->def.flink == WEIR_FLINK_2_2 : !call->def.has_flink);
        weir_buf_fini(&bytes);
    }
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(damaged_bytes_give_an_error_or_a_call_that_can_be_written)
{
    struct weir_type_scope *types = weir_type_scope_begin();
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_buf bytes = {0};
    encode_example(&bytes);
    for (size_t i = 0; i < bytes.len * 8; i++) {
        const struct weir_user_call *call = NULL;
        struct weir_error err;
        if (weir_user_call_decode(weir_slice(bytes.data, i / 8), arena, &call, &err) == WEIR_OK) {
            ck_assert_int_eq(call->description.kind, 0);
        }
        bytes.data[i / 8] ^= (uint8_t)(1U << i % 8);
        if (weir_user_call_decode(weir_buf_slice(&bytes), arena, &call, &err) == WEIR_OK) {
            struct weir_buf again = {0};
            weir_user_call_encode(call, &again);
            ck_assert_int_eq(weir_user_call_decode(weir_buf_slice(&again), arena, &call, &err), WEIR_OK);
            weir_buf_fini(&again);
        }
        bytes.data[i / 8] ^= (uint8_t)(1U << i % 8);
        weir_arena_reset(arena);
    }
    weir_buf_fini(&bytes);
    weir_arena_destroy(arena);
    weir_type_scope_end(types);
    weir_type_scope_destroy(types);
}
END_TEST

Suite *spec_function_suite(void);
Suite *spec_function_suite(void)
{
    Suite *suite = suite_create("spec_function");
    TCase *all = tcase_create("all");
    tcase_add_test(all, a_call_is_read_as_it_was_written);
    tcase_add_test(all, a_call_in_java_keeps_its_flink_runtime);
    tcase_add_test(all, damaged_bytes_give_an_error_or_a_call_that_can_be_written);
    suite_add_tcase(suite, all);
    return suite;
}
