#include "jobmanager/plan/jars/jar_answer.h"

#include <check.h>

#define TABLE "table\tupserts\t0\tdigest\n"
#define WRITER "chain\tw\tquery\t0\t1\t0\t1\nshown\t2\tWriter\nstate\tab\tWriter\n"
#define COMMITTER "chain\tc\tchains\t0\t0\t1\t0\nshown\t1\tCommitter\n"

START_TEST(a_sink_with_two_chains_is_read)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jar_answer answer;
    ck_assert(weir_jar_answer_decode(TABLE "notice\tslow\n" WRITER COMMITTER "input\t0\t0\n", true, arena, &answer));
    ck_assert(answer.changes == WEIR_STREAM_UPSERTS && answer.notices.count == 1 && answer.chains.count == 2);
    const struct weir_jar_chain *writer = &answer.chains.items[0], *committer = &answer.chains.items[1];
    ck_assert(writer->reads_query && writer->parallelism == 2 && writer->spec.nstates == 1 && !writer->spec.commits);
    ck_assert(committer->spec.commits && committer->inputs.count == 1 && committer->nports == 0);
    weir_arena_destroy(arena);
}
END_TEST

static const char *const damaged[] = {
    "",
    WRITER,
    TABLE "shown\t1\tWriter\n",
    TABLE WRITER WRITER,
    TABLE WRITER COMMITTER,
    TABLE WRITER COMMITTER "input\t1\t0\n",
    TABLE WRITER COMMITTER "input\t0\t1\n",
    TABLE WRITER "state\tcd\tSecond\n",
    TABLE WRITER "shown\t-1\tWriter\n",
    TABLE "chain\ts\tbounded\t1\t0\t0\t0\nshown\t1\tSource\n",
};

START_TEST(a_damaged_answer_is_refused)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_jar_answer answer;
    ck_assert(!weir_jar_answer_decode(damaged[_i], true, arena, &answer));
    weir_arena_destroy(arena);
}
END_TEST

Suite *jar_answer_suite(void);
Suite *jar_answer_suite(void)
{
    Suite *suite = suite_create("jar_answer");
    TCase *tcase = tcase_create("all");
    tcase_add_test(tcase, a_sink_with_two_chains_is_read);
    tcase_add_loop_test(tcase, a_damaged_answer_is_refused, 0, sizeof(damaged) / sizeof(damaged[0]));
    suite_add_tcase(suite, tcase);
    return suite;
}
