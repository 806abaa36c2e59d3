#include "jobmanager/job/rewind.h"

#include "common/plan/spec_hosted.h"

#include <check.h>

struct chain {
    struct weir_option options[2];
    struct weir_table_spec tables[2];
    struct weir_opspec source, sink;
    const struct weir_opspec *ops[2];
    struct weir_vertex vertex;
    struct weir_jobgraph graph;
};

/* Each table is a connector, and then a key and a value or NULL. */
static void chain_init(struct chain *chain, const char *const source[3], const char *const sink[3])
{
    *chain = (struct chain){.source = {.tag = WEIR_OP_SOURCE, .u.io.table = &chain->tables[0]},
                            .sink = {.tag = WEIR_OP_SINK, .u.io.table = &chain->tables[1]},
                            .ops = {&chain->source, &chain->sink},
                            .vertex = {.ops = chain->ops, .nops = 2},
                            .graph = {.vertices = &chain->vertex, .nvertices = 1}};
    for (int i = 0; i < 2; i++) {
        const char *const *table = i == 0 ? source : sink;
        chain->options[i] = (struct weir_option){.key = table[1], .value = table[2]};
        chain->tables[i] = (struct weir_table_spec){
            .name = i == 0 ? "in" : "out", .connector = table[0], .options = &chain->options[i], .noptions = table[1] != NULL,
            .npartition_keys = 1};
    }
}

static const struct {
    const char *source[3], *sink[3];
    bool wrote_nothing;
    const char *obstacle; /* the table; NULL: the job may be rewound */
} cases[] = {
    {{"datagen"}, {"print"}, false, NULL},
    {{"kafka"}, {"kafka", "sink.delivery-guarantee", "at-least-once"}, false, NULL},
    {{"kafka"}, {"kafka", "sink.delivery-guarantee", "exactly-once"}, true, NULL},
    {{"kafka"}, {"kafka", "sink.delivery-guarantee", "exactly-once"}, false, "table out"},
    {{"filesystem"}, {"filesystem"}, true, NULL},
    {{"filesystem"}, {"filesystem"}, false, "table out"},
    {{"datagen"}, {"filesystem", "path", "s3://bucket/rows"}, true, "table out"},
    {{"datagen"}, {"filesystem", "sink.partition-commit.policy.kind", "success-file"}, true, "table out"},
    {{"datagen"}, {"http-sink", "sink.delivery-guarantee", "exactly-once"}, true, "table out"},
    {{"datagen"}, {"pipeline"}, true, "table out"},
    {{"pipeline"}, {"print"}, true, "table in"},
    {{"mqtt"}, {"print"}, true, "table in"},
    {{"filesystem", "source.monitor-interval", "1 s"}, {"print"}, true, "table in"},
};

START_TEST(only_some_sources_and_sinks_allow_it)
{
    struct chain chain;
    struct weir_error err = {.text = ""};
    chain_init(&chain, cases[_i].source, cases[_i].sink);
    ck_assert_int_eq(weir_rewind_check(&chain.graph, cases[_i].wrote_nothing, &err), cases[_i].obstacle == NULL ? WEIR_OK : WEIR_STATE);
    ck_assert(cases[_i].obstacle == NULL || strstr(err.text, cases[_i].obstacle) != NULL);
}
END_TEST

START_TEST(books_prove_that_nothing_was_written_only_if_they_balance) /* REWIND-2 */
{
    struct chain chain;
    struct weir_step_books earlier = {.written.rows = 7}, later = {.written.rows = 7};
    struct weir_books before = {.steps = &earlier, .nsteps = 1}, books = {.steps = &later, .nsteps = 1};
    chain_init(&chain, (const char *[3]){"datagen"}, (const char *[3]){"filesystem"});
    ck_assert(weir_rewind_wrote_nothing(&chain.graph, &books, &before));
    ck_assert(!weir_rewind_wrote_nothing(&chain.graph, &books, &(struct weir_books){0}));
    books.unbalanced_since = 3;
    ck_assert(!weir_rewind_wrote_nothing(&chain.graph, &books, &before));
    books.unbalanced_since = 0;
    later.written.rows++;
    ck_assert(!weir_rewind_wrote_nothing(&chain.graph, &books, &before));
}
END_TEST

START_TEST(hosted_committers_and_unbounded_sources_forbid_it) /* REWIND-4 */
{
    struct chain chain;
    struct weir_error err;
    const struct weir_user_call call = {.def.name = "own"};
    struct weir_hosted_spec hosted = {.call = &call, .source = WEIR_HOSTED_BOUNDED_SOURCE};
    chain_init(&chain, (const char *[3]){"datagen"}, (const char *[3]){"print"});
    chain.sink = (struct weir_opspec){.tag = WEIR_OP_HOSTED_HEAD, .u.own = &hosted};
    ck_assert_int_eq(weir_rewind_check(&chain.graph, true, &err), WEIR_OK);
    hosted.commits = true;
    ck_assert_int_eq(weir_rewind_check(&chain.graph, true, &err), WEIR_STATE);
    hosted = (struct weir_hosted_spec){.call = &call, .source = WEIR_HOSTED_UNBOUNDED_SOURCE};
    ck_assert_int_eq(weir_rewind_check(&chain.graph, true, &err), WEIR_STATE);
}
END_TEST

Suite *rewind_suite(void);

Suite *rewind_suite(void)
{
    Suite *suite = suite_create("rewind");
    TCase *tcase = tcase_create("rewind");
    tcase_add_loop_test(tcase, only_some_sources_and_sinks_allow_it, 0, sizeof(cases) / sizeof(cases[0]));
    tcase_add_test(tcase, books_prove_that_nothing_was_written_only_if_they_balance);
    tcase_add_test(tcase, hosted_committers_and_unbounded_sources_forbid_it);
    suite_add_tcase(suite, tcase);
    return suite;
}
