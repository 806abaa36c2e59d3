/*
 * A source in Python. Each subtask asks its host for all partitions, and discovers its own among them
 * (SOURCE-6). Every batch comes with the positions after its rows, so a barrier needs no call.
 *
 * After an empty answer the host owes a wake-up, and gets no command until that has come.
 */
#include "common/base/cause.h"
#include "common/base/hmap.h"
#include "common/base/vec.h"
#include "common/plan/table_facts.h"
#include "taskmanager/connectors/python/python_link.h"
#include "taskmanager/io/opening.h"

/* A stored position is u8 version | u8 1 if the partition has ended | the host's bytes. */
enum { POSITION_VERSION = 1, POSITION_BYTES_MAX = 16 << 10, PARTITIONS_MAX = 100000, MEMORY_WAIT_MS = 20 };

enum phase { LISTING, ASSIGNING, READING };

struct partition {
    struct weir_slice name;
    struct weir_buf position;
    bool has_ended;
    bool is_listed; /* a stored partition that is no longer listed is not read, but keeps its position */
};

struct source {
    struct weir_source base;
    struct weir_python_link link;
    struct weir_opening opening;
    struct weir_arena *arena;
    struct weir_hmap *by_name;
    struct partition **partitions;
    size_t count, cap;
    uint32_t added;   /* the partitions from here on are yet to be discovered */
    uint32_t running; /* partitions that the host reads */
    enum phase phase;
    bool awaits_wake_up;
};

/* The planner cannot know whether the partitions will end. If they all do, so does the source. */
static bool may_end(const struct weir_table_spec *table)
{
    (void)table;
    return true;
}

static enum weir_rc enumerate(const struct weir_table_spec *table, uint32_t parallelism, uint32_t level, struct weir_fs *fs,
                              void (*add)(void *add_ctx, struct weir_split split), void *add_ctx, struct weir_error *err)
{
    (void)parallelism;
    (void)level;
    (void)fs;
    (void)add;
    (void)add_ctx;
    return weir__python_check(table, WEIR_FUNCTION_SOURCE, err);
}

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_source **out_source, struct weir_error *err)
{
    if (weir__python_check(ctx->table, WEIR_FUNCTION_SOURCE, err) != WEIR_OK) {
        return err->rc;
    }
    struct source *self = weir_malloc(sizeof(*self));
    *self = (struct source){.base.vtable = &weir__python_source,
                            .link.ctx = ctx,
                            .opening = weir_opening_begin(ctx->drain_only ? NULL : ctx->unopened),
                            .arena = weir_arena_create(0),
                            .by_name = weir_hmap_create(0)};
    *out_source = &self->base;
    return WEIR_OK;
}

static void destroy(struct weir_source *source)
{
    struct source *self = (struct source *)source;
    weir__python_link_fini(&self->link);
    for (size_t i = 0; i < self->count; i++) {
        weir_buf_fini(&self->partitions[i]->position);
    }
    weir_free(self->partitions);
    weir_hmap_destroy(self->by_name);
    weir_arena_destroy(self->arena);
    weir_free(self);
}

/* --- partitions --- */

static struct partition *find_or_add(struct source *self, struct weir_slice name)
{
    struct partition *partition = weir_hmap_get(self->by_name, name);
    if (partition == NULL) {
        partition = weir_arena_zalloc(self->arena, sizeof(*partition));
        partition->name = weir_arena_slice(self->arena, name);
        weir_hmap_put(self->by_name, partition->name, partition);
        self->partitions = weir_vec_grow(self->partitions, &self->cap, sizeof(*self->partitions), self->count + 1);
        self->partitions[self->count++] = partition;
    }
    return partition;
}

static enum weir_rc add_split(struct weir_source *source, struct weir_split split, struct weir_slice position, uint32_t *out_split,
                              struct weir_error *err)
{
    struct source *self = (struct source *)source;
    struct partition *partition = find_or_add(self, split.id);
    if (self->added == self->count || (position.len > 0 && (position.len < 2 || position.data[0] != POSITION_VERSION))) {
        return weir_error_set(err, WEIR_CORRUPT, "table %s: a stored position is damaged", self->link.ctx->table->name);
    }
    if (position.len > 0) {
        partition->has_ended = position.data[1] != 0;
        weir_buf_put(&partition->position, position.data + 2, position.len - 2);
    }
    *out_split = self->added++;
    return WEIR_OK;
}

static enum weir_discovery discover(struct weir_source *source, struct weir_split *out_split)
{
    const struct source *self = (const struct source *)source;
    if (self->added == self->count) {
        return self->phase == LISTING ? WEIR_DISCOVERY_PENDING : WEIR_DISCOVERY_NONE;
    }
    *out_split = (struct weir_split){.id = self->partitions[self->added]->name};
    return WEIR_DISCOVERY_FOUND;
}

static void split_position(const struct weir_source *source, uint32_t split, struct weir_buf *out)
{
    const struct partition *partition = ((const struct source *)source)->partitions[split];
    weir_buf_put_u8(out, POSITION_VERSION);
    weir_buf_put_u8(out, partition->has_ended);
    weir_buf_put_slice(out, weir_buf_slice(&partition->position));
}

static bool split_finished(const struct weir_source *source, uint32_t split)
{
    const struct source *self = (const struct source *)source;
    return self->partitions[split]->has_ended || (self->phase != LISTING && !self->partitions[split]->is_listed);
}

/* A partition cannot be idle before it is read. */
static int64_t split_confirmed_ms(const struct weir_source *source, uint32_t split)
{
    (void)split;
    const struct source *self = (const struct source *)source;
    return self->phase == READING ? weir_clock_mono_ms(self->link.ctx->clock) : WEIR_UNCONFIRMED;
}

static enum weir_rc list_partitions(struct source *self, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = self->link.ctx;
    (void)weir__python_begin(&self->link, WEIR_PYTHON_LIST);
    if (weir__python_call(&self->link, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_reader *reply = &self->link.reply;
    self->awaits_wake_up = reply->rest.len == 0;
    if (self->awaits_wake_up) {
        return WEIR_OK;
    }
    const struct weir_table_facts facts = weir_table_facts(ctx->table);
    uint32_t count = weir_read_u32(reply);
    for (uint32_t i = 0; i < count && count <= PARTITIONS_MAX && !reply->failed; i++) {
        struct weir_slice name = weir_read_bytes(reply);
        if (facts.subtask_of_split(name, ctx->parallelism) == ctx->subtask) {
            find_or_add(self, name)->is_listed = true;
        }
    }
    self->phase = ASSIGNING;
    return weir__python_end(&self->link, count <= PARTITIONS_MAX, err);
}

static enum weir_rc assign_partitions(struct source *self, struct weir_error *err)
{
    struct weir_buf *command = weir__python_begin(&self->link, WEIR_PYTHON_ASSIGN);
    size_t count_at = command->len;
    weir_buf_put_u32(command, 0);
    for (uint32_t i = 0; i < self->added; i++) {
        if (!split_finished(&self->base, i)) {
            weir_buf_put_u32(command, i);
            weir_buf_put_bytes(command, self->partitions[i]->name);
            weir_buf_put_bytes(command, weir_buf_slice(&self->partitions[i]->position));
            weir_buf_set_u32(command, count_at, ++self->running);
        }
    }
    self->phase = READING;
    weir_opening_end(&self->opening);
    return weir__python_call(&self->link, NULL, err);
}

/* --- rows --- */

static enum weir_rc read_runs(struct source *self, struct weir_source_poll *poll, struct weir_error *err)
{
    struct weir_reader *reply = &self->link.reply;
    uint32_t count = weir_read_u32(reply);
    uint64_t total = 0;
    for (uint32_t i = 0; i < count; i++) {
        uint32_t split = weir_read_u32(reply), rows = weir_read_u32(reply);
        bool has_ended = weir_read_u8(reply) != 0;
        struct weir_slice position = weir_read_bytes(reply);
        if (i == WEIR_SPLIT_RUNS_MAX || split >= self->added || split_finished(&self->base, split) || position.len > POSITION_BYTES_MAX) {
            return weir__python_end(&self->link, false, err);
        }
        if (rows > 0) {
            poll->runs[poll->nruns++] = (struct weir_split_run){.split = split, .rows = rows};
            weir_buf_clear(&self->partitions[split]->position);
            weir_buf_put_slice(&self->partitions[split]->position, position);
        }
        self->partitions[split]->has_ended = has_ended;
        self->running -= has_ended;
        total += rows;
    }
    return weir__python_end(&self->link, total == self->link.output.count, err);
}

static enum weir_rc make_batch(const struct source *self, struct weir_batch **out_batch, struct weir_error *err)
{
    const struct weir_table_spec *table = self->link.ctx->table;
    const struct weir_user_rows *output = &self->link.output;
    uint32_t ncols = weir_schema_count(table->schema);
    for (uint32_t i = 0; i < ncols; i++) {
        const struct weir_field *field = weir_schema_field(table->schema, i);
        if (field->type.not_null && output->cols[weir_table_origin(table, i).column].validity != NULL) {
            return weir_error_of_function(err, WEIR_DATA, table->call->def.name,
                                          "table %s: the column `%s` is NOT NULL, but a row has no value for it", table->name, field->name);
        }
    }
    struct weir_column *cols = weir_calloc(ncols + 1, sizeof(*cols));
    for (uint32_t i = 0; i < ncols; i++) {
        cols[i] = weir_column_ref(&output->cols[weir_table_origin(table, i).column]);
        cols[i].type = weir_schema_field(table->schema, i)->type;
    }
    *out_batch = weir_batch_make_take(table->schema, cols, output->count, NULL, 0, NULL, self->link.ctx->mem);
    weir_free(cols);
    return WEIR_OK;
}

static enum weir_rc fetch_rows(struct source *self, struct weir_source_poll *poll, struct weir_error *err)
{
    weir_buf_put_u32(weir__python_begin(&self->link, WEIR_PYTHON_POLL), weir_conn_batch_room(self->link.ctx, 0, WEIR_BATCH_ROWS_MAX));
    if (weir__python_call(&self->link, NULL, err) != WEIR_OK) {
        return err->rc;
    }
    self->awaits_wake_up = self->link.reply.rest.len == 0;
    if (self->awaits_wake_up) {
        return WEIR_OK;
    }
    if (read_runs(self, poll, err) != WEIR_OK) {
        return err->rc;
    }
    return poll->nruns > 0 ? make_batch(self, &poll->batch, err) : WEIR_OK;
}

static enum weir_rc poll_source(struct weir_source *source, struct weir_source_poll *out_poll, struct weir_error *err)
{
    struct source *self = (struct source *)source;
    const struct weir_user_answer *wake_up = NULL;
    enum weir_rc rc = self->awaits_wake_up ? weir_callee_poll(self->link.callee, &wake_up, err) : WEIR_OK;
    if (rc != WEIR_OK) {
        return rc;
    }
    if (wake_up != NULL && wake_up->frame != WEIR_USER_COMPLETED) {
        return weir__python_end(&self->link, false, err);
    }
    self->awaits_wake_up = false;
    if (self->phase != READING) {
        return self->phase == LISTING ? list_partitions(self, err) : assign_partitions(self, err);
    }
    if (self->running == 0) { /* other subtasks may run for long, so the host's memory is freed now */
        weir_callee_close(self->link.callee);
        self->link.callee = NULL;
        return WEIR_END;
    }
    if (weir_mem_full(self->link.ctx->mem)) {
        out_poll->wait_ms = MEMORY_WAIT_MS;
        return WEIR_AGAIN;
    }
    return fetch_rows(self, out_poll, err);
}

const struct weir_source_vtable weir__python_source = {
    .connector = "python",
    .bounded = may_end,
    .enumerate = enumerate,
    .create = create,
    .destroy = destroy,
    .add_split = add_split,
    .poll = poll_source,
    .discover = discover,
    .split_position = split_position,
    .split_finished = split_finished,
    .split_confirmed_ms = split_confirmed_ms,
};
