#include "common/catalog/secret_keeper.h"

#include "common/base/level.h"
#include "common/base/rand.h"
#include "common/catalog/secret.h"
#include "common/catalog/secret_held.h"

#include <check.h>

enum { OPTIONS_MAX = 8 };

/* Options as pairs of key and value, up to a NULL. */
#define TABLE(...) ((const char *[]){__VA_ARGS__, NULL})

struct taken {
    struct weir_secret_keeper keeper;
    struct weir_option options[OPTIONS_MAX];
    struct weir_error err;
    const char *jars; /* NULL unless the table is hosted */
};

static struct taken begin(const char *request_id, uint32_t level, struct weir_arena *arena)
{
    struct weir_config *config = weir_config_create();
    struct taken taken = {0};
    weir_secret_keeper_init(&taken.keeper, config, level, weir_slice_str(request_id), arena);
    weir_config_destroy(config);
    return taken;
}

static struct taken begin_with_backup(const char *request_id, uint32_t level, struct weir_arena *arena)
{
    struct weir_config *config = weir_config_create();
    struct taken taken = {0};
    ck_assert_int_eq(weir_config_set_pair(config, "cluster.backup.enabled=true", &taken.err), WEIR_OK);
    weir_secret_keeper_init(&taken.keeper, config, level, weir_slice_str(request_id), arena);
    weir_config_destroy(config);
    return taken;
}

static enum weir_rc take(struct taken *taken, const char **pairs)
{
    uint32_t count = 0;
    uint32_t culprit = 0;
    for (; *pairs != NULL; pairs += 2, count++) {
        taken->options[count] = (struct weir_option){pairs[0], pairs[1], {.line = count + 1, .column = 1}};
    }
    const struct weir_secret_table table = {
        "t", taken->options, count, .is_used = true, .needs_jar = taken->jars != NULL, .jars = taken->jars, .sealed_prefix = ""};
    return weir_secret_keeper_take(&taken->keeper, table, taken->keeper.arena, &culprit, &taken->err);
}

static const char *reference_for(const char *request_id, const char *password, struct weir_arena *arena)
{
    struct taken taken = begin(request_id, 0, arena);
    ck_assert_int_eq(take(&taken, TABLE("password", password, "connector", "jdbc", "url", "jdbc:mysql://db/shop")), WEIR_OK);
    ck_assert(weir_secret_whole(taken.options[0].value));
    return taken.options[0].value;
}

START_TEST(a_name_follows_from_the_request_and_not_from_the_password)
{
    struct weir_arena *arena = weir_arena_create(0);
    ck_assert_str_eq(reference_for("a", "one", arena), reference_for("a", "another", arena));
    ck_assert_str_ne(reference_for("a", "one", arena), reference_for("b", "one", arena));
    ck_assert(weir_secret_has_same_seal(reference_for("a", "one", arena), reference_for("b", "two", arena)));
    /* References are stored, so this seal must never change. */
    ck_assert_mem_eq(reference_for("a", "one", arena), "${secret:a4ac80255194046291a0-",
                     strlen(WEIR_SECRET_HEAD) + WEIR_SECRET_SEAL_BYTES + 1);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_reference_of_a_hosted_table_serves_only_its_jars_and_options)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct taken first = begin("a", 0, arena);
    first.jars = "one.jar";
    ck_assert_int_eq(take(&first, TABLE("password", "word", "connector", "odd", "peer", "here")), WEIR_OK);
    ck_assert(weir_secret_whole(first.options[0].value));
    static const struct {
        const char *jars, *peer;
        enum weir_rc rc;
    } cases[] = {
        {"one.jar", "here", WEIR_OK}, {"two.jar", "here", WEIR_INVALID}, {"one.jar", "there", WEIR_INVALID}, {NULL, "here", WEIR_INVALID}};
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct taken later = begin("b", 0, arena);
        later.jars = cases[i].jars;
        ck_assert_int_eq(take(&later, TABLE("password", first.options[0].value, "connector", "odd", "peer", cases[i].peer)), cases[i].rc);
    }
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_reference_serves_only_its_server_and_its_option)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char *reference = reference_for("a", "one", arena);
    const char **refused[] = {
        TABLE("password", reference, "connector", "jdbc", "url", "jdbc:mysql://mine/shop"),
        TABLE("password", reference, "connector", "jdbc", "url", "jdbc:mysql://db/shop?useSSL=false"),
        TABLE("password", reference, "connector", "redis", "url", "jdbc:mysql://db/shop"),
        TABLE("password", reference, "connector", "jdbc", "url", "jdbc:mysql://db/shop", "http.proxy", "mine"),
        TABLE("scan.token", reference, "connector", "jdbc", "url", "jdbc:mysql://db/shop"),
        TABLE("username", reference, "connector", "jdbc", "url", "jdbc:mysql://db/shop"),
        TABLE("password", weir_arena_fmt(arena, "x%s", reference), "connector", "jdbc", "url", "jdbc:mysql://db/shop"),
        TABLE("connector", "jdbc", "url", weir_arena_fmt(arena, "jdbc:mysql://%s.mine/shop", reference)),
    };
    for (size_t i = 0; i < sizeof(refused) / sizeof(refused[0]); i++) {
        struct taken taken = begin("b", 0, arena);
        ck_assert_msg(take(&taken, refused[i]) == WEIR_INVALID && strstr(taken.err.text, "write the password again") != NULL, "table %zu",
                      i);
    }
    struct taken taken = begin("b", 0, arena);
    ck_assert_int_eq(take(&taken, TABLE("url", "jdbc:mysql://db/shop", "table-name", "other", "connector", "jdbc", "password", reference)),
                     WEIR_OK);
    ck_assert_str_eq(taken.options[3].value, reference);
    ck_assert(taken.keeper.secrets.count == 1 && taken.keeper.secrets.items[0].value == NULL);
    ck_assert_ptr_null(weir_secret_keeper_warning(&taken.keeper));
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_file_cannot_stand_in_for_the_login_of_a_sealed_url)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct taken first = begin("a", 0, arena);
    struct taken second = begin("b", 0, arena);
    ck_assert_int_eq(take(&first, TABLE("url", "http://me:x@good/", "scan.header.Authorization", "y")), WEIR_OK);
    ck_assert_int_eq(take(&second, TABLE("url", "http://me:${file:/mine}@good/", "scan.header.Authorization", first.options[1].value)),
                     WEIR_INVALID);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(the_script_that_wrote_a_password_may_lead_it_elsewhere)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct taken taken = begin("a", 0, arena);
    ck_assert_int_eq(take(&taken, TABLE("password", "one")), WEIR_OK);
    const char *reference = taken.options[0].value;
    ck_assert_int_eq(take(&taken, TABLE("password", reference, "url", "jdbc:mysql://db/shop")), WEIR_OK);
    ck_assert(!weir_secret_has_same_seal(reference, taken.options[0].value));
    ck_assert_str_eq(taken.keeper.secrets.items[1].value, "one");
    ck_assert_uint_eq(taken.keeper.edits.count, 1);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(below_its_level_a_keeper_leaves_passwords_and_refuses_references)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct taken taken = begin("a", WEIR_LEVEL_0_5, arena);
    ck_assert_int_eq(take(&taken, TABLE("password", "one")), WEIR_OK);
    ck_assert_str_eq(taken.options[0].value, "one");
    ck_assert_uint_eq(taken.keeper.secrets.count + taken.keeper.edits.count, 0);
    ck_assert_ptr_nonnull(strstr(weir_secret_keeper_warning(&taken.keeper), "only after its upgrade to Weir 0.6"));
    ck_assert_int_eq(take(&taken, TABLE("password", reference_for("a", "one", arena), "connector", "jdbc", "url", "jdbc:mysql://db/shop")),
                     WEIR_INVALID);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(suspected_passwords_needed_a_backup_before_level_15)
{
    struct weir_arena *arena = weir_arena_create(0);
    const char **table = TABLE("url", "http://good/?api_key=one", "scan.header.X-Shop-Key", "two");
    struct taken without = begin("a", WEIR_LEVEL_0_14, arena);
    struct taken older = begin_with_backup("a", WEIR_LEVEL_0_10, arena);
    struct taken with = begin_with_backup("a", 0, arena);
    ck_assert(take(&without, table) == WEIR_OK && without.keeper.secrets.count == 0);
    ck_assert(take(&older, table) == WEIR_OK && older.keeper.secrets.count == 0);
    ck_assert(take(&with, table) == WEIR_OK && with.keeper.secrets.count == 2);
    ck_assert(strstr(with.options[0].value, "one") == NULL && weir_secret_whole(with.options[1].value));
    /* The references stay valid without the backup, but only for their server. */
    ck_assert_int_eq(take(&without, TABLE("url", with.options[0].value, "scan.header.X-Shop-Key", with.options[1].value)), WEIR_OK);
    ck_assert_int_eq(take(&without, TABLE("url", "http://mine/", "scan.header.X-Shop-Key", with.options[1].value)), WEIR_INVALID);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_reference_from_before_the_backup_stays_valid)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct taken before = begin("a", WEIR_LEVEL_0_14, arena);
    struct taken after = begin_with_backup("b", 0, arena);
    ck_assert_int_eq(take(&before, TABLE("url", "http://good/?api_key=one", "scan.header.Authorization", "two")), WEIR_OK);
    ck_assert_int_eq(take(&after, TABLE("url", before.options[0].value, "scan.header.Authorization", before.options[1].value)), WEIR_OK);
    ck_assert_str_eq(after.options[0].value, "http://good/?api_key=one");
    ck_assert_str_eq(after.options[1].value, before.options[1].value);
    weir_arena_destroy(arena);
}
END_TEST

START_TEST(a_reference_from_before_a_new_form_stays_valid)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct taken before = begin_with_backup("a", WEIR_LEVEL_0_14, arena);
    struct taken after = begin_with_backup("b", 0, arena);
    const char **table = TABLE("url", "http://one@good/?access_key=two&token=three");
    ck_assert(take(&before, table) == WEIR_OK && before.keeper.secrets.count == 1);
    ck_assert(take(&after, table) == WEIR_OK && after.keeper.secrets.count == 3);
    ck_assert_int_eq(take(&after, TABLE("url", before.options[0].value)), WEIR_OK);
    ck_assert_str_eq(after.options[0].value, before.options[0].value);
    weir_arena_destroy(arena);
}
END_TEST

/* Whatever the value is, taking it again changes nothing, and resolving gives it back. Escapes
 * are left out of the pieces, since a reference stands for what they mean. */
START_TEST(random_values_come_back_whole)
{
    static const char *const keys[] = {"password", "url", "hosts", "properties.sasl.jaas.config"};
    static const char *const pieces[] = {"http://", "jdbc:", "a",         "b",  ":", "@", "/", "?", "&",    ";",
                                         "#",       "=",     "password=", "\"", "'", " ", "{", "}", "?key="};
    struct weir_rand rand;
    uint32_t kept = 0;
    weir_rand_init(&rand, 1);
    for (int round = 0; round < 3000; round++) {
        struct weir_arena *arena = weir_arena_create(0);
        const char *key = keys[round % 4];
        const char *value = "";
        for (uint64_t count = weir_rand_below(&rand, 12); count > 0; count--) {
            value = weir_arena_fmt(arena, "%s%s", value, pieces[weir_rand_below(&rand, sizeof(pieces) / sizeof(pieces[0]))]);
        }
        struct taken first = _i == 0 ? begin("a", 0, arena) : begin_with_backup("a", 0, arena);
        struct taken second = _i == 0 ? begin("b", 0, arena) : begin_with_backup("b", 0, arena);
        ck_assert_int_eq(take(&first, TABLE(key, value)), WEIR_OK);
        ck_assert_msg(take(&second, TABLE(key, first.options[0].value)) == WEIR_OK && second.keeper.literals == 0, "%s = %s", key, value);
        for (uint32_t i = 0; i < first.keeper.secrets.count; i++, kept++) {
            weir_secret_held_put(first.keeper.secrets.items[i].name, first.keeper.secrets.items[i].value);
        }
        const char *resolved = NULL;
        ck_assert_int_eq(weir_secret_resolve(second.options[0].value, arena, &resolved, &second.err), WEIR_OK);
        ck_assert_str_eq(resolved, value);
        for (uint32_t i = 0; i < first.keeper.secrets.count; i++) {
            weir_secret_held_drop(first.keeper.secrets.items[i].name);
            ck_assert_int_eq(weir_secret_resolve(second.options[0].value, arena, &resolved, &second.err), WEIR_NOT_FOUND);
        }
        weir_arena_destroy(arena);
    }
    ck_assert_uint_gt(kept, 900);
}
END_TEST

Suite *secret_keeper_suite(void);
Suite *secret_keeper_suite(void)
{
    Suite *suite = suite_create("secret_keeper");
    TCase *tcase = tcase_create("all");
    tcase_add_test(tcase, a_name_follows_from_the_request_and_not_from_the_password);
    tcase_add_test(tcase, a_reference_serves_only_its_server_and_its_option);
    tcase_add_test(tcase, a_reference_of_a_hosted_table_serves_only_its_jars_and_options);
    tcase_add_test(tcase, a_file_cannot_stand_in_for_the_login_of_a_sealed_url);
    tcase_add_test(tcase, the_script_that_wrote_a_password_may_lead_it_elsewhere);
    tcase_add_test(tcase, below_its_level_a_keeper_leaves_passwords_and_refuses_references);
    tcase_add_test(tcase, suspected_passwords_needed_a_backup_before_level_15);
    tcase_add_test(tcase, a_reference_from_before_the_backup_stays_valid);
    tcase_add_test(tcase, a_reference_from_before_a_new_form_stays_valid);
    tcase_add_loop_test(tcase, random_values_come_back_whole, 0, 2);
    suite_add_tcase(suite, tcase);
    return suite;
}
