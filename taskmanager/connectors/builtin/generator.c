#include "taskmanager/connectors/builtin/generator.h"

#include "common/base/assert.h"
#include "common/plan/samples.h"
#include "common/plan/view_table.h"

enum { MEM_FULL_WAIT_MS = 10, SPLIT_BYTES = 8 };

struct gen_split {
    uint32_t index, of;
    uint64_t next; /* rows of this split handed out */
    uint64_t paced_from;
    int64_t paced_from_ns;
    bool pacing;
};

enum weir_rc weir__generator_enumerate(const struct weir_table_spec *table, uint32_t parallelism, uint32_t level, struct weir_fs *fs,
                                       void (*add)(void *add_ctx, struct weir_split split), void *add_ctx, struct weir_error *err)
{
    (void)table;
    (void)level;
    (void)fs;
    (void)err;
    for (uint32_t i = 0; i < parallelism; i++) {
        uint8_t data[SPLIT_BYTES];
        struct weir_buf text = {0};
        weir_buf_put_fmt(&text, "%u/%u", i, parallelism);
        weir_le_put_u32(data, i);
        weir_le_put_u32(data + 4, parallelism);
        add(add_ctx, (struct weir_split){.id = weir_buf_slice(&text), .data = weir_slice(data, sizeof(data))});
        weir_buf_fini(&text);
    }
    return WEIR_OK;
}

enum weir_rc weir__generator_add_split(struct weir_source *source, struct weir_split split, struct weir_slice position,
                                       uint32_t *out_split, struct weir_error *err)
{
    struct weir_generator *gen = (struct weir_generator *)source;
    struct weir_reader data = weir_reader(split.data);
    struct weir_reader at = weir_reader(position);
    struct gen_split made = {.index = weir_read_u32(&data), .of = weir_read_u32(&data)};
    made.next = position.len == 0 ? 0 : weir_read_u64(&at);
    if (data.failed || data.rest.len != 0 || at.failed || at.rest.len != 0 || made.index >= made.of) {
        return weir_error_set(err, WEIR_CORRUPT, "table %s: split %.*s or its position is damaged", gen->ctx->table->name,
                              WEIR_SLICE_ARG(split.id));
    }
    gen->priv.splits = weir_realloc(gen->priv.splits, (gen->priv.nsplits + 1) * sizeof(*gen->priv.splits));
    gen->priv.splits[gen->priv.nsplits] = made;
    *out_split = gen->priv.nsplits++;
    return WEIR_OK;
}

/* Rows of the split in all. */
static uint64_t split_rows(const struct weir_generator *gen, const struct gen_split *split)
{
    return gen->rows_max == UINT64_MAX     ? UINT64_MAX
           : gen->rows_max <= split->index ? 0
                                           : (gen->rows_max - split->index - 1) / split->of + 1;
}

/* The rows that earlier jobs of a materialized view have had the time to generate. */
static uint64_t backlog_rows(const struct weir_generator *gen)
{
    int64_t began_ms = weir_view_began_ms(gen->ctx->table), now_ms = weir_clock_wall_ms(gen->ctx->clock);
    unsigned __int128 rows = now_ms > began_ms ? (unsigned __int128)(now_ms - began_ms) * gen->rows_per_second / 1000 : 0;
    return rows < INT64_MAX ? (uint64_t)rows : INT64_MAX;
}

/* Rows that are due by now, in all; *out_wait_ms: how long until one more is. */
static uint64_t rows_due(const struct weir_generator *gen, struct gen_split *split, int64_t now_ns, int64_t *out_wait_ms)
{
    *out_wait_ms = 0;
    if (gen->rows_per_second == 0) {
        return UINT64_MAX;
    }
    if (!split->pacing) {
        split->pacing = true;
        uint64_t backlog = backlog_rows(gen) / split->of;
        split->paced_from = split->next > backlog ? split->next : backlog;
        split->paced_from_ns = now_ns;
    }
    unsigned __int128 elapsed_ns = (unsigned __int128)(now_ns - split->paced_from_ns);
    uint64_t row = (uint64_t)(elapsed_ns * gen->rows_per_second / 1000000000); /* the newest row that is due, of the whole source */
    uint64_t due = row < split->index ? 0 : (row - split->index) / split->of + 1;
    unsigned __int128 next_row = (unsigned __int128)due * split->of + split->index;
    unsigned __int128 next_ns = next_row * 1000000000 / gen->rows_per_second;
    *out_wait_ms = next_ns <= elapsed_ns ? 1 : (int64_t)((next_ns - elapsed_ns) / 1000000) + 1;
    return split->paced_from + due;
}

static enum weir_rc poll_split(struct weir_generator *gen, uint32_t idx, uint64_t count, struct weir_source_poll *out_poll,
                               struct weir_error *err)
{
    struct gen_split *split = &gen->priv.splits[idx];
    struct weir_row_numbers numbers = {.first = split->index + split->next * split->of, .stride = split->of,
                                       .count = count < gen->batch_rows ? (uint32_t)count : gen->batch_rows};
    numbers.count = weir_conn_batch_room(gen->ctx, 0, numbers.count);
    enum weir_rc rc = gen->make(gen, numbers, &out_poll->batch, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    uint32_t rows = out_poll->batch->nrows;
    weir_assert(rows <= numbers.count);
    split->next += rows;
    gen->priv.turn = (idx + 1) % gen->priv.nsplits;
    out_poll->runs[0] = (struct weir_split_run){.split = idx, .rows = rows};
    out_poll->nruns = 1;
    out_poll->wait_ms = 0;
    return WEIR_OK;
}

enum weir_rc weir__generator_poll(struct weir_source *source, struct weir_source_poll *out_poll, struct weir_error *err)
{
    struct weir_generator *gen = (struct weir_generator *)source;
    out_poll->batch = NULL;
    out_poll->nruns = 0;
    if (weir_mem_full(gen->ctx->mem)) {
        out_poll->wait_ms = MEM_FULL_WAIT_MS;
        return WEIR_AGAIN;
    }
    int64_t now_ns = weir_clock_mono_ns(gen->ctx->clock);
    int64_t wait_ms = -1;
    for (uint32_t i = 0; i < gen->priv.nsplits; i++) {
        uint32_t idx = (gen->priv.turn + i) % gen->priv.nsplits;
        struct gen_split *split = &gen->priv.splits[idx];
        uint64_t rows = split_rows(gen, split);
        if (split->next >= rows) {
            continue;
        }
        int64_t split_wait_ms;
        uint64_t due = rows_due(gen, split, now_ns, &split_wait_ms);
        due = due < rows ? due : rows;
        if (due > split->next) {
            return poll_split(gen, idx, due - split->next, out_poll, err);
        }
        wait_ms = wait_ms < 0 || split_wait_ms < wait_ms ? split_wait_ms : wait_ms;
    }
    out_poll->wait_ms = wait_ms;
    return wait_ms < 0 ? WEIR_END : WEIR_AGAIN;
}

void weir__generator_split_position(const struct weir_source *source, uint32_t split, struct weir_buf *out)
{
    const struct weir_generator *gen = (const struct weir_generator *)source;
    weir_assert(split < gen->priv.nsplits);
    weir_buf_put_u64(out, gen->priv.splits[split].next);
}

bool weir__generator_split_finished(const struct weir_source *source, uint32_t split)
{
    const struct weir_generator *gen = (const struct weir_generator *)source;
    weir_assert(split < gen->priv.nsplits);
    return gen->priv.splits[split].next >= split_rows(gen, &gen->priv.splits[split]);
}

/* Positions are rows here. */
void weir__generator_describe_split(const struct weir_source *source, uint32_t split, struct weir_split_sample *sample)
{
    const struct weir_generator *gen = (const struct weir_generator *)source;
    weir_assert(split < gen->priv.nsplits);
    uint64_t rows = split_rows(gen, &gen->priv.splits[split]);
    sample->position = (int64_t)gen->priv.splits[split].next;
    sample->first = 0;
    sample->end = rows <= INT64_MAX ? (int64_t)rows : -1;
}

void weir__generator_fini(struct weir_generator *gen)
{
    weir_free(gen->priv.splits);
}
