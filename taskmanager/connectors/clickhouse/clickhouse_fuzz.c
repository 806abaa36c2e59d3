/*
 * What the connector clickhouse reads from its server: errors, answers, and the types and engine of a
 * table. The lines of an input are also taken as the cells of a description.
 */
#include "common/expr/scan.h"
#include "taskmanager/connectors/clickhouse/ch_refusal.h"
#include "taskmanager/connectors/clickhouse/ch_target.h"
#include "taskmanager/connectors/clickhouse/row_binary.h"
#include "tests/fuzz/fuzz.h"

static void *create(void)
{
    return weir_arena_create(0);
}

static void destroy(void *arena)
{
    weir_arena_destroy(arena);
}

static void read_description(const struct weir_ch_answer *answer, struct weir_arena *arena)
{
    struct weir_ch_target target = weir__ch_target_read("d.t", answer, &(struct weir_ch_server){.zone = "UTC"}, arena);
    struct weir_buf bytes = {0};
    for (uint32_t i = 0; i < target.ncolumns; i++) {
        struct weir_type ours;
        if (weir__ch_type_as_ours(&target.columns[i].type, &ours)) {
            weir__row_binary_put_nothing(&bytes, &target.columns[i].type);
            (void)weir__ch_type_takes(&target.columns[i].type, ours);
        }
    }
    weir_buf_fini(&bytes);
}

static void run(void *arena, struct weir_slice input)
{
    weir_arena_reset(arena);
    struct weir_error err;
    struct weir_ch_answer answer;
    if (weir__ch_refusal_judge(input, &err)) {
        weir_assert(err.rc != WEIR_OK);
    }
    if (weir__ch_answer_read(input, WEIR_CH_CELLS, arena, &answer) && answer.nrows > 0) {
        read_description(&answer, arena);
    }
    const char *cells[WEIR_CH_CELLS];
    for (int i = 0; i < WEIR_CH_CELLS; i++) {
        struct weir_slice line = weir__scan_until(&input, "\n");
        cells[i] = weir_arena_strndup(arena, line.len > 0 ? line.data : (const uint8_t *)"", line.len);
        (void)weir__scan_bytes(&input, 1);
    }
    read_description(&(struct weir_ch_answer){cells, 1, WEIR_CH_CELLS}, arena);
}

static const char *const samples[] = {
    "a b\nTuple(`a b` Nullable(Int8), c Map(String, Array(Enum8('a\\'x' = -2))))\n\n1\nReplacingMergeTree(`a b`, d) ORDER BY k\n`a b`, f(k)\n0\n9",
    "k\nArray(Tuple(DateTime64(3, 'UTC'), Decimal(18, 2), FixedString(4)))\nALIAS\n0\n"
    "SharedMergeTree('/p', 'r') SETTINGS replicated_deduplication_window = 7, x = ''\n(k)\n0\n9",
    "Code: 469. DB::Exception: while pushing to view",
    "\1k\4Int8\1D\1x\3Log\1k\1x\1x",
    NULL,
};

static void seed(void *state, weir_fuzz_seed_fn *add, void *ctx)
{
    (void)state;
    for (const char *const *sample = samples; *sample != NULL; sample++) {
        add(ctx, weir_slice_str(*sample));
    }
}

const struct weir_fuzz_target weir_fuzz_clickhouse = {
    .name = "clickhouse", .tokens = samples, .create = create, .run = run, .destroy = destroy, .seed = seed};
