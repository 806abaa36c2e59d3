#include "taskmanager/connectors/iceberg/ice_rows.h"

#include "common/data/rowbytes.h"
#include "common/data/sortkey.h"
#include "taskmanager/connectors/iceberg/ice_sorter.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/client/log_sink.h"

enum { PILE_BYTES_MAX = 1 << 20 };

/* --- files --- */

enum weir_rc weir__ice_output_end_file(struct ice_output *output, struct weir_error *err)
{
    if (output->writer == NULL) {
        return WEIR_OK;
    }
    struct ice_file file;
    struct weir_arena *arena = weir_arena_create(0);
    enum weir_rc rc = weir__ice_writer_finish(output->writer, arena, &file, err);
    if (rc == WEIR_OK) {
        weir__ice_edit_add(output->edit, &file);
    }
    weir_arena_destroy(arena);
    weir__ice_writer_destroy(output->writer);
    output->writer = NULL;
    return rc;
}

enum weir_rc weir__ice_output_write(struct ice_output *output, int32_t spec_id, struct weir_slice partition, struct weir_batch *batch,
                                    struct weir_error *err)
{
    if (output->writer == NULL) {
        weir_buf_clear(&output->partition);
        weir_buf_put_slice(&output->partition, partition);
        const char *url = weir__ice_name_data(output->author, output->table, spec_id, partition, ".parquet", &output->edit->written);
        const struct ice_place place = {.url = url, .spec_id = spec_id, .partition = weir_buf_slice(&output->partition)};
        if (weir__ice_writer_create(output->author->link->files, output->table, output->binding, place, &output->writer, err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (weir__ice_write(output->writer, batch, err) != WEIR_OK) {
        return err->rc;
    }
    bool is_full = weir__ice_writer_bytes(output->writer) >= (uint64_t)weir__ice_target_bytes(output->table);
    return is_full ? weir__ice_output_end_file(output, err) : WEIR_OK;
}

void weir__ice_output_fini(struct ice_output *output)
{
    weir__ice_writer_destroy(output->writer);
    output->writer = NULL;
    weir_buf_fini(&output->partition);
}

const struct weir_slice *weir__ice_keys_of(const struct weir_batch *batch, const uint32_t *columns, uint32_t count,
                                           struct weir_arena *arena)
{
    struct weir_sort_key *keys = weir_arena_alloc(arena, count * sizeof(*keys));
    for (uint32_t i = 0; i < count; i++) {
        keys[i] = (struct weir_sort_key){.column = columns != NULL ? columns[i] : i};
    }
    return weir_sortkeys_make(batch, keys, count, arena);
}

/* --- from the log to the files --- */

struct flow;

/* Takes the rows of the pile, which `batch` has decoded. */
typedef enum weir_rc stage_fn(struct flow *flow, struct weir_batch *batch, struct weir_error *err);

/* Rows go from stage to stage in piles of a batch. The stages run one after the other. */
struct flow {
    const struct weir_table_spec *spec;
    struct ice_binding binding;
    struct ice_output output;
    struct ice_sorter *by_key;       /* key -> record; NULL without a primary key */
    struct ice_sorter *by_partition; /* tuple -> row; NULL without partitions */
    bool *is_key;                    /* for each column */
    struct weir_buf partition;       /* of the pile, in the last stage */
    stage_fn *stage;
    struct weir_arena *arena; /* of the pile */
    uint32_t count;
    struct weir_slice records[WEIR_BATCH_ROWS_MAX], rows[WEIR_BATCH_ROWS_MAX];
};

static enum weir_rc write_pile(struct flow *flow, struct weir_batch *batch, struct weir_error *err)
{
    return weir__ice_output_write(&flow->output, flow->output.table->spec->id, weir_buf_slice(&flow->partition), batch, err);
}

static enum weir_rc add_sorted(struct ice_sorter *sorter, const struct weir_slice *keys, const struct weir_slice *values, uint32_t count,
                               struct weir_error *err)
{
    for (uint32_t i = 0; i < count; i++) {
        if (weir__ice_sorter_add(sorter, (struct ice_record){keys[i], values[i]}, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

static enum weir_rc sort_by_partition(struct flow *flow, struct weir_batch *batch, struct weir_error *err)
{
    const struct weir_slice *tuples = NULL;
    if (weir__ice_binding_check_rows(&flow->binding, batch, err) != WEIR_OK ||
        weir__ice_partitions_of(flow->output.table->spec, &flow->binding, batch, flow->arena, &tuples, err) != WEIR_OK) {
        return err->rc;
    }
    return add_sorted(flow->by_partition, tuples, flow->rows, flow->count, err);
}

static enum weir_rc sort_by_key(struct flow *flow, struct weir_batch *batch, struct weir_error *err)
{
    const struct weir_slice *keys = weir__ice_keys_of(batch, flow->spec->primary_key, flow->spec->nprimary_key, flow->arena);
    return add_sorted(flow->by_key, keys, flow->records, flow->count, err);
}

static enum weir_rc pass_pile(struct flow *flow, struct weir_error *err)
{
    if (flow->count == 0) {
        return WEIR_OK;
    }
    const struct weir_schema *schema = flow->spec->schema;
    struct weir_mem *mem = flow->output.author->ctx->mem;
    struct weir_column *columns = weir_arena_zalloc(flow->arena, weir_schema_count(schema) * sizeof(*columns));
    const bool *wanted = flow->stage == sort_by_key ? flow->is_key : NULL;
    if (weir_rowbytes_decode(schema, flow->rows, flow->count, wanted, mem, columns, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_batch *batch = weir_batch_make_take(schema, columns, flow->count, NULL, 0, NULL, mem);
    enum weir_rc rc = flow->stage(flow, batch, err);
    weir_batch_unref(batch);
    flow->count = 0;
    weir_arena_reset(flow->arena);
    return rc;
}

/* The row is the end of the record. */
static enum weir_rc pile_up(struct flow *flow, struct weir_slice record, size_t row_bytes, struct weir_error *err)
{
    struct weir_slice copy = weir_arena_slice(flow->arena, record);
    flow->records[flow->count] = copy;
    flow->rows[flow->count++] = weir_slice(copy.data + copy.len - row_bytes, row_bytes);
    bool is_full = flow->count == WEIR_BATCH_ROWS_MAX || weir_arena_used_bytes(flow->arena) >= PILE_BYTES_MAX;
    return is_full ? pass_pile(flow, err) : WEIR_OK;
}

static bool retracts(enum weir_row_kind kind)
{
    return kind == WEIR_UPDATE_BEFORE || kind == WEIR_DELETE;
}

static enum weir_rc take_record(struct flow *flow, struct weir_slice record, struct weir_error *err)
{
    enum weir_row_kind kind = WEIR_INSERT;
    struct weir_slice row = {0};
    if (weir_log_record_split(record, &kind, &row, err) != WEIR_OK) {
        return err->rc;
    }
    if (!retracts(kind) || flow->stage == sort_by_key) {
        return pile_up(flow, record, row.len, err);
    }
    return flow->by_key != NULL ? WEIR_OK : weir_error_set(err, WEIR_INVALID, "a row was retracted, but the table has no PRIMARY KEY");
}

static enum weir_rc read_log(struct flow *flow, struct weir_cut_reader *reader, struct weir_error *err)
{
    struct weir_drain_chunk chunk = {0};
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && (rc = weir_cut_read(reader, &chunk, err)) == WEIR_OK) {
        for (uint32_t i = 0, start = 0; rc == WEIR_OK && i < chunk.count; start = chunk.ends[i++]) {
            rc = take_record(flow, weir_slice(chunk.bytes + start, chunk.ends[i] - start), err);
        }
    }
    return rc == WEIR_END ? pass_pile(flow, err) : rc;
}

static enum weir_rc read_by_key(struct flow *flow, ice_key_fn *each_key, void *ctx, struct weir_error *err)
{
    struct ice_record record = {0};
    enum weir_rc rc = weir__ice_sorter_rewind(flow->by_key, err);
    while (rc == WEIR_OK && (rc = weir__ice_sorter_next(flow->by_key, &record, err)) == WEIR_OK) {
        rc = each_key(ctx, record.key, err) == WEIR_OK ? take_record(flow, record.value, err) : err->rc;
    }
    return rc == WEIR_END ? pass_pile(flow, err) : rc;
}

static enum weir_rc read_by_partition(struct flow *flow, struct weir_error *err)
{
    struct ice_record record = {0};
    enum weir_rc rc = weir__ice_sorter_rewind(flow->by_partition, err);
    while (rc == WEIR_OK && (rc = weir__ice_sorter_next(flow->by_partition, &record, err)) == WEIR_OK) {
        if (!weir_slice_eq(record.key, weir_buf_slice(&flow->partition))) {
            if (pass_pile(flow, err) != WEIR_OK || weir__ice_output_end_file(&flow->output, err) != WEIR_OK) {
                return err->rc;
            }
            weir_buf_clear(&flow->partition);
            weir_buf_put_slice(&flow->partition, record.key);
        }
        rc = pile_up(flow, record.value, record.value.len, err);
    }
    return rc == WEIR_END ? pass_pile(flow, err) : rc;
}

static enum weir_rc run_stages(struct flow *flow, struct weir_cut_reader *reader, ice_key_fn *each_key, void *ctx, struct weir_error *err)
{
    stage_fn *placing = flow->by_partition != NULL ? sort_by_partition : write_pile;
    flow->stage = flow->by_key != NULL ? sort_by_key : placing;
    if (read_log(flow, reader, err) != WEIR_OK) {
        return err->rc;
    }
    flow->stage = placing;
    if (flow->by_key != NULL && read_by_key(flow, each_key, ctx, err) != WEIR_OK) {
        return err->rc;
    }
    weir__ice_sorter_destroy(flow->by_key);
    flow->by_key = NULL;
    flow->stage = write_pile;
    if (flow->by_partition != NULL && read_by_partition(flow, err) != WEIR_OK) {
        return err->rc;
    }
    return weir__ice_output_end_file(&flow->output, err);
}

/* True if files of the older schema have all values that the current fields require. */
static bool has_required(const struct ice_schema *older, const struct ice_field *fields, uint32_t count)
{
    bool has = true;
    for (uint32_t i = 0; has && i < count; i++) {
        const struct ice_field *field = weir__ice_schema_field(older, fields[i].id);
        has = field != NULL ? (field->is_required || !fields[i].is_required) && has_required(older, fields[i].parts, fields[i].nparts)
                            : !fields[i].is_required;
    }
    return has;
}

/* The old rows of a key are found by the names of the current schema. */
static bool has_same_key(const struct ice_schema *older, const struct ice_schema *current, const struct weir_table_spec *spec)
{
    bool has = true;
    for (uint32_t i = 0; has && i < spec->nprimary_key; i++) {
        const char *name = weir_schema_field(spec->schema, spec->primary_key[i])->name;
        const struct ice_field *before = weir__ice_schema_column(older, name), *now = weir__ice_schema_column(current, name);
        has = before != NULL && now != NULL && before->id == now->id;
    }
    return has;
}

/* Somebody may have renamed or dropped a column since the rows entered their checkpoint, and they must
 * still be published. Files know fields by their ids, so the newest schema that fits serves as well. */
static enum weir_rc bind_columns(const struct ice_author *author, const struct ice_table *table, struct ice_binding *out_binding,
                                 struct weir_error *err)
{
    const struct weir_schema *columns = author->ctx->table->schema;
    if (weir__ice_bind(table->schema, columns, ICE_WRITING, table->arena, out_binding, err) == WEIR_OK) {
        return WEIR_OK;
    }
    int32_t newest = -1;
    for (const struct ice_schema *older = table->schemas; older < table->schemas + table->nschemas; older++) {
        struct weir_error ignored;
        if (older->id > newest && has_same_key(older, table->schema, author->ctx->table) &&
            has_required(older, table->schema->fields, table->schema->count) &&
            weir__ice_bind(older, columns, ICE_WRITING, table->arena, out_binding, &ignored) == WEIR_OK) {
            newest = older->id;
        }
    }
    if (newest < 0) {
        return weir_error_prefix(
            err, "the pending rows no longer fit the Iceberg table, so change it back and start the job from its checkpoint");
    }
    weir_client_warn(author->client, WEIR_WARN_ICEBERG_COLUMN_CHANGED,
                     "a column of the Iceberg table was renamed or dropped. The job still writes it under its old id, but cannot "
                     "start again until its declaration matches");
    return WEIR_OK;
}

static void warn_of_undeclared_columns(const struct ice_author *author, const struct ice_table *table, const struct ice_binding *binding)
{
    for (const struct ice_field *field = table->schema->fields; field < table->schema->fields + table->schema->count; field++) {
        bool is_bound = false;
        for (uint32_t i = 0; !is_bound && i < weir_schema_count(binding->columns); i++) {
            is_bound = binding->bound[i].field->id == field->id;
        }
        if (!is_bound) {
            weir_client_warn_of(author->client, WEIR_WARN_TABLE_DEFINITION, NULL, field->name,
                                "an update replaces a whole row of the Iceberg table, which erases the undeclared column \"%s\"; keep "
                                "values of other writers in another table",
                                field->name);
        }
    }
}

enum weir_rc weir__ice_rows_write(const struct ice_author *author, const struct ice_table *table, struct weir_cut_reader *reader,
                                  struct ice_edit *edit, ice_key_fn *each_key, void *ctx, struct weir_error *err)
{
    const struct weir_table_spec *spec = author->ctx->table;
    struct flow *flow = weir_calloc(1, sizeof(*flow));
    flow->spec = spec;
    flow->output = (struct ice_output){.author = author, .table = table, .binding = &flow->binding, .edit = edit};
    flow->arena = weir_arena_create(PILE_BYTES_MAX / 4);
    flow->by_key = spec->nprimary_key > 0 ? weir__ice_sorter_create(&author->scratch, ICE_KEEP_LAST) : NULL;
    flow->by_partition = table->spec->count > 0 ? weir__ice_sorter_create(&author->scratch, ICE_KEEP_ALL) : NULL;
    flow->is_key = weir_arena_zalloc(table->arena, weir_schema_count(spec->schema) * sizeof(*flow->is_key));
    for (uint32_t i = 0; i < spec->nprimary_key; i++) {
        flow->is_key[spec->primary_key[i]] = true;
    }
    enum weir_rc rc = bind_columns(author, table, &flow->binding, err);
    if (rc == WEIR_OK && spec->nprimary_key > 0) {
        warn_of_undeclared_columns(author, table, &flow->binding);
    }
    if (rc == WEIR_OK) {
        rc = run_stages(flow, reader, each_key, ctx, err);
    }
    weir__ice_output_fini(&flow->output);
    weir__ice_sorter_destroy(flow->by_key);
    weir__ice_sorter_destroy(flow->by_partition);
    weir_buf_fini(&flow->partition);
    weir_arena_destroy(flow->arena);
    weir_free(flow);
    return rc;
}
