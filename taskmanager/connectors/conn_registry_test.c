#include "taskmanager/io/conn_registry.h"

#include "common/catalog/connector_desc.h"
#include "taskmanager/formats/format.h"

#include <check.h>

START_TEST(the_catalog_and_the_code_agree)
{
    uint32_t sources = 0;
    uint32_t sinks = 0;
    for (uint32_t i = 0; weir_connector_desc_at(i) != NULL; i++) {
        const struct weir_connector_desc *desc = weir_connector_desc_at(i);
        const struct weir_source_vtable *source = weir_conn_source(desc->name);
        const struct weir_sink_vtable *sink = weir_conn_sink(desc->name);
        ck_assert_msg((source != NULL) == ((desc->roles & (WEIR_ROLE_SOURCE | WEIR_ROLE_CONSTANT)) != 0), "source %s", desc->name);
        ck_assert_msg((sink != NULL) == ((desc->roles & (WEIR_ROLE_SINK | WEIR_ROLE_RESULT)) != 0), "sink %s", desc->name);
        sources += source != NULL;
        sinks += sink != NULL;
        if (source != NULL) {
            struct weir_table_spec table = {.name = "t", .connector = desc->name};
            ck_assert(weir_conn_find(desc->name)->source == NULL || strcmp(source->connector, desc->name) == 0);
            bool may_end_unplanned = strcmp(desc->name, "python") == 0; /* only the user's generator knows */
            ck_assert(source->bounded(&table) == (weir_connector_bounded(&table) || may_end_unplanned));
        }
    }
    ck_assert_uint_ge(sources, 4);
    ck_assert_uint_ge(sinks, 6);
    for (uint32_t i = 0; weir_format_desc_at(i) != NULL; i++) {
        ck_assert((weir_format_find(weir_format_desc_at(i)->name) == NULL) == weir_format_desc_at(i)->is_bulk);
    }
    ck_assert_ptr_null(weir_conn_source("nothing"));
    ck_assert_ptr_null(weir_conn_sink("datagen"));
}
END_TEST

static void assert_are_options(const struct weir_connector_desc *desc, const char *names)
{
    for (struct weir_slice rest = weir_slice_str(names), name; rest.len > 0 && weir_option_next_column(&rest, &name);) {
        size_t len = name.len - (strchr("?*", name.data[name.len - 1]) != NULL);
        bool is_known = false;
        for (uint32_t i = 0; weir_option_desc_at(i) != NULL; i++) {
            const struct weir_option_desc *option = weir_option_desc_at(i);
            is_known |= strcmp(option->owner, desc->name) == 0 && strncmp(option->name, (const char *)name.data, len) == 0 &&
                        (option->name[len] == '\0' || name.data[name.len - 1] == '*');
        }
        ck_assert_msg(is_known, "%s has no option %.*s", desc->name, WEIR_SLICE_ARG(name));
    }
}

/* A source that says nothing would go on from a savepoint with the splits of another table. */
START_TEST(savepoints_know_each_connectors_options)
{
    for (uint32_t i = 0; weir_connector_desc_at(i) != NULL; i++) {
        const struct weir_connector_desc *desc = weir_connector_desc_at(i);
        ck_assert_msg((desc->splits_by != NULL) == ((desc->roles & WEIR_ROLE_SOURCE) != 0), "splits_by of %s", desc->name);
        assert_are_options(desc, desc->splits_by != NULL ? desc->splits_by : "");
        assert_are_options(desc, desc->connects_by != NULL ? desc->connects_by : "");
    }
}
END_TEST

/* A task closes these on its own thread, since the end of a client can take a second. */
START_TEST(tables_with_a_client_are_known)
{
    static const struct {
        const char *connector, *format;
        bool has_client;
    } cases[] = {
        {"jdbc", NULL, true},     {"mqtt", "json", true},        {"pipeline", NULL, true},        {"kafka", "avro-confluent", true},
        {"kafka", "json", true},  {"filesystem", "json", false}, {"filesystem", "parquet", true}, {"datagen", NULL, false},
    };
    for (size_t i = 0; i < sizeof(cases) / sizeof(cases[0]); i++) {
        struct weir_table_spec table = {.name = "t", .connector = cases[i].connector, .format = cases[i].format};
        ck_assert_msg(weir_conn_has_client(&table) == cases[i].has_client, "case %zu", i);
    }
}
END_TEST

Suite *conn_registry_suite(void);
Suite *conn_registry_suite(void)
{
    Suite *suite = suite_create("conn_registry");
    TCase *tc = tcase_create("all");
    tcase_add_test(tc, the_catalog_and_the_code_agree);
    tcase_add_test(tc, savepoints_know_each_connectors_options);
    tcase_add_test(tc, tables_with_a_client_are_known);
    suite_add_tcase(suite, tc);
    return suite;
}
