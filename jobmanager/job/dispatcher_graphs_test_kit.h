/* The graphs that the dispatcher's tests submit, each by its name. Only dispatcher_test_kit.h includes it. */
#ifndef WEIR_JOBMANAGER_JOB_DISPATCHER_GRAPHS_TEST_KIT_H
#define WEIR_JOBMANAGER_JOB_DISPATCHER_GRAPHS_TEST_KIT_H

#include "common/plan/jobgraph.h"
#include "common/plan/spec_hosted.h"

#include <string.h>

/* --- a graph: 2 sources -> 1 sink, or ("wide") 2, or ("pairs", "pairs-bare", "trio": 3) each with its own, or
 * ("two") two jobs in one, made by hand -------------------------------------------------------------------------- */
static const struct weir_table_spec source_table = {.name = "numbers", .connector = "datagen"};
static const struct weir_opspec source_op = {.tag = WEIR_OP_SOURCE, .uid = "read", .name = "read", .u.io.table = &source_table};
static const struct weir_table_spec sink_table = {.name = "results", .connector = "filesystem"};
static const struct weir_opspec sink_op = {.tag = WEIR_OP_SINK, .uid = "write", .name = "write", .u.io.table = &sink_table};
static const struct weir_opspec *const source_ops[] = {&source_op};
static const struct weir_opspec *const sink_ops[] = {&sink_op};
static const struct weir_vertex vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 1, .max_parallelism = 128, .ops = sink_ops, .nops = 1}};

static const struct weir_vertex wide_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 2, .max_parallelism = 128, .ops = sink_ops, .nops = 1}};

static const struct weir_vertex trio_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 3, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 3, .max_parallelism = 128, .ops = sink_ops, .nops = 1}};
static const struct weir_vertex quad_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 4, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 4, .max_parallelism = 128, .ops = sink_ops, .nops = 1}};
static const struct weir_vertex two_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 2, .max_parallelism = 128, .ops = sink_ops, .nops = 1},
    {.id = "v2", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v3", .name = "write", .parallelism = 1, .max_parallelism = 128, .ops = sink_ops, .nops = 1}};
static const struct weir_edge shuffles[] = {{.from = 0, .to = 1, .exchange = WEIR_EXCHANGE_HASH},
                                            {.from = 2, .to = 3, .exchange = WEIR_EXCHANGE_HASH}};
static const struct weir_edge forward = {.from = 0, .to = 1, .exchange = WEIR_EXCHANGE_FORWARD};

/* "group": what is owed after a checkpoint is not the sink's, but the source's: the offsets of its consumer group. */
static const struct weir_option group_options[] = {{.key = "properties.group.id", .value = "g"}};
static const struct weir_table_spec group_table = {.name = "orders", .connector = "kafka", .options = group_options, .noptions = 1};
static const struct weir_opspec group_op = {.tag = WEIR_OP_SOURCE, .uid = "read", .name = "read", .u.io.table = &group_table};
static const struct weir_opspec *const group_ops[] = {&group_op};
static const struct weir_table_spec print_table = {.name = "paper", .connector = "print"};
static const struct weir_opspec print_op = {.tag = WEIR_OP_SINK, .uid = "write", .name = "write", .u.io.table = &print_table};
static const struct weir_opspec *const print_ops[] = {&print_op};
static const struct weir_vertex group_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = group_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 1, .max_parallelism = 128, .ops = print_ops, .nops = 1}};

/* "both": the second vertex owes a group its offsets and a sink its rows. */
static const struct weir_opspec *const both_ops[] = {&group_op, &sink_op};
static const struct weir_vertex both_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 4, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 4, .max_parallelism = 128, .ops = both_ops, .nops = 2}};

/* "printed", "printed-pairs": nothing is owed after a checkpoint. */
static const struct weir_vertex printed_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "write", .parallelism = 2, .max_parallelism = 128, .ops = print_ops, .nops = 1}};

static const struct weir_user_call chain_call = {.def = {.name = "program", .language = WEIR_LANGUAGE_JAVA},
                                                 .description = {.kind = WEIR_FUNCTION_CHAIN}};
static const struct weir_hosted_spec chain_spec = {.call = &chain_call, .commits = true};
static const struct weir_opspec chain_op = {.tag = WEIR_OP_HOSTED, .uid = "chain", .name = "chain", .u.own = &chain_spec};
static const struct weir_opspec *const chain_ops[] = {&chain_op};
static const struct weir_vertex hosted_vertices[] = {
    {.id = "v0", .name = "read", .parallelism = 2, .max_parallelism = 128, .ops = source_ops, .nops = 1},
    {.id = "v1", .name = "chain", .parallelism = 1, .max_parallelism = 128, .ops = chain_ops, .nops = 1}};

struct test_graph {
    const char *name;
    const struct weir_vertex *vertices;
    uint32_t nvertices;
    const struct weir_edge *edges;
    uint32_t nedges;
    bool checkpoints, restarts;
};

static const struct test_graph test_graphs[] = {{"plain", vertices, 2, shuffles, 1, false, false},
                                                {"restart", vertices, 2, shuffles, 1, false, true},
                                                {"checkpoints", vertices, 2, shuffles, 1, true, true},
                                                {"wide", wide_vertices, 2, shuffles, 1, true, true},
                                                {"pairs", wide_vertices, 2, &forward, 1, true, true},
                                                {"pairs-bare", wide_vertices, 2, &forward, 1, false, true},
                                                {"trio", trio_vertices, 2, &forward, 1, true, true},
                                                {"two", two_vertices, 4, shuffles, 2, false, true},
                                                {"quad", quad_vertices, 2, shuffles, 1, true, true},
                                                {"growing", wide_vertices, 2, shuffles, 1, true, true},
                                                {"growing-pairs", wide_vertices, 2, &forward, 1, true, true},
                                                {"growing-frail", wide_vertices, 2, shuffles, 1, true, false},
                                                {"printed", printed_vertices, 2, shuffles, 1, true, true},
                                                {"printed-pairs", printed_vertices, 2, &forward, 1, true, true},
                                                {"hosted", hosted_vertices, 2, shuffles, 1, true, true},
                                                {"both", both_vertices, 2, shuffles, 1, true, true},
                                                {"group", group_vertices, 2, shuffles, 1, true, true}};

static inline const struct test_graph *test_graph(struct weir_slice name)
{
    for (size_t i = 0; i < sizeof(test_graphs) / sizeof(test_graphs[0]); i++) {
        if (weir_slice_eq_str(name, test_graphs[i].name)) {
            return &test_graphs[i];
        }
    }
    return NULL;
}

/* These graphs can be widened. They checkpoint only when they are asked to, or after a minute. */
static inline bool is_growing(const struct test_graph *graph)
{
    return strncmp(graph->name, "growing", 7) == 0;
}

/* The vertex whose tasks owe something after a checkpoint. */
static inline uint32_t owing_vertex(const struct test_graph *graph)
{
    return graph != NULL && graph->vertices == group_vertices ? 0 : 1;
}

static inline enum weir_rc decode(struct weir_slice bytes, struct weir_jobgraph **out_graph, struct weir_error *err)
{
    const struct test_graph *of = test_graph(bytes);
    if (of == NULL) {
        return weir_error_set(err, WEIR_CORRUPT, "broken graph");
    }
    struct weir_jobgraph *graph = weir_jobgraph_create();
    graph->name = "test";
    struct weir_vertex *own = weir_arena_alloc(graph->arena, of->nvertices * sizeof(*own));
    memcpy(own, of->vertices, of->nvertices * sizeof(*own));
    graph->vertices = own;
    graph->nvertices = of->nvertices;
    graph->edges = of->edges;
    graph->nedges = of->nedges;
    weir_jobgraph_link(graph, own);
    graph->settings.restart = (struct weir_restart_settings){.type = of->restarts ? WEIR_RESTART_FIXED_DELAY : WEIR_RESTART_NONE,
                                                             .attempts_max = of->checkpoints ? INT32_MAX : 3,
                                                             .delay_ms = 250};
    graph->settings.parallelism = is_growing(of) ? 2 : 0;
    graph->settings.max_parallelism = is_growing(of) ? 128 : 0;
    graph->settings.checkpoint_interval_ms = is_growing(of) ? 60000 : of->checkpoints ? 40 : 0;
    graph->settings.checkpoint_timeout_ms = 2000;
    graph->settings.checkpoint_failures_max = 5;
    *out_graph = graph;
    return WEIR_OK;
}

#endif
