#include "common/expr/agg_user.h"

#include "common/base/cause.h"
#include "common/base/hash.h"
#include "common/base/vec.h"
#include "common/data/rowbytes.h"
#include "common/expr/agg_basic.h"
#include "common/expr/conversion.h"

enum { REQUEST_BYTES_MAX = 8 << 20 }; /* of states, and again of values; the last one may go beyond */

/* Its encoding is empty, or the u64 sum and the list. The list has a u32 length before each state. */
struct accumulator {
    uint64_t hash_sum; /* USERAGG-3 */
    uint32_t handle;   /* of the list in the heap; 0: it is empty */
    uint32_t mark;     /* one more than its number in the request that is being made; else 0 */
};

/* A list that is being merged into one state. */
struct fold {
    struct weir_slice state; /* empty: there is none */
    struct weir_reader rest;
    uint32_t row; /* of its result */
};

struct weir_user_agg {
    const struct weir_user_call *call;
    bool retracts;
    struct weir_agg_heap *heap;
    struct weir_mem *mem;
    struct weir_schema *state_schema;
    struct weir_schema *params_schema; /* NULL unless several arguments lie in a ROW */
    struct weir_callee *callee;
    uint64_t row_effort;      /* of the last ADD; 0 before the first batch */
    struct weir_arena *arena; /* of one request */
    struct weir_buf scratch;
    struct weir_arena *asked_arena;
    struct fold *asked;
    size_t nasked, asked_cap;
    struct weir_conversion *conversions; /* for each field; they have no path until a saved state is converted */
    struct weir_arena *conversions_arena;
};

/* --- what needs no host -------------------------------------------------------------------- */

static struct weir_slice list_of(const uint8_t *acc, const struct weir_agg_heap *heap)
{
    uint32_t handle = CONST_ACC(struct accumulator, acc)->handle;
    return handle != 0 ? weir__agg_heap_get(heap, handle) : weir_slice_str("");
}

static void release(uint8_t *acc, struct weir_agg_heap *heap)
{
    struct accumulator *accumulator = ACC(struct accumulator, acc);
    if (accumulator->handle != 0) {
        weir__agg_heap_drop(heap, accumulator->handle);
    }
    *accumulator = (struct accumulator){0};
}

static enum weir_rc append(uint8_t *acc, struct weir_slice list, uint64_t hash_sum, struct weir_agg_heap *heap, struct weir_error *err)
{
    struct accumulator *accumulator = ACC(struct accumulator, acc);
    accumulator->hash_sum += hash_sum;
    if (list.len == 0) {
        return WEIR_OK;
    }
    uint64_t handle = accumulator->handle;
    uint8_t *room = NULL;
    enum weir_rc rc = weir__agg_heap_extend(heap, &handle, list.len, &room, err);
    accumulator->handle = (uint32_t)handle;
    if (rc == WEIR_OK) {
        memcpy(room, list.data, list.len);
    }
    return rc;
}

static enum weir_rc merge(uint8_t *into, const uint8_t *from, struct weir_agg_heap *into_heap, const struct weir_agg_heap *from_heap,
                          struct weir_error *err)
{
    return append(into, list_of(from, from_heap), CONST_ACC(struct accumulator, from)->hash_sum, into_heap, err);
}

static void encode(const uint8_t *acc, const struct weir_agg_heap *heap, struct weir_buf *out)
{
    const struct accumulator *accumulator = CONST_ACC(struct accumulator, acc);
    if (accumulator->handle != 0 || accumulator->hash_sum != 0) {
        weir_buf_put_u64(out, accumulator->hash_sum);
        weir_buf_put_slice(out, list_of(acc, heap));
    }
}

static enum weir_rc decode(struct weir_slice bytes, uint8_t *acc, struct weir_agg_heap *heap, struct weir_error *err)
{
    struct weir_reader in = weir_reader(bytes);
    uint64_t hash_sum = bytes.len > 0 ? weir_read_u64(&in) : 0;
    struct weir_slice list = in.rest;
    while (!in.failed && in.rest.len > 0) {
        (void)weir_read_bytes(&in);
    }
    return in.failed ? weir_error_set(err, WEIR_CORRUPT, "the accumulator of a user's aggregate is cut short")
                     : append(acc, list, hash_sum, heap, err);
}

const struct weir_agg *weir__agg_user_choose(const struct weir_description *description)
{
#define USER_AGG(retracts) \
    { \
        .name = "a user's aggregate", .acc_bytes = sizeof(struct accumulator), .retractable = (retracts), .uses_heap = true, \
        .takes_nulls = true, .merge = merge, .release = release, .encode = encode, .decode = decode \
    }
    static const struct weir_agg aggs[] = {USER_AGG(false), USER_AGG(true)};
#undef USER_AGG
    return &aggs[(description->flags & WEIR_FUNCTION_RETRACTS) != 0];
}

/* The schema has the types of the fields, but nullable, and names of its own if `renames`. */
static enum weir_rc make_schema(const struct weir_field *given, uint32_t count, bool renames, struct weir_arena *arena,
                                struct weir_schema **out_schema, struct weir_error *err)
{
    struct weir_field *fields = weir_arena_alloc(arena, (count + 1) * sizeof(*fields));
    for (uint32_t i = 0; i < count; i++) {
        fields[i] = (struct weir_field){.name = renames ? weir_arena_fmt(arena, "p%u", i) : given[i].name, .type = given[i].type};
        fields[i].type.not_null = false;
    }
    return weir_schema_create(fields, count, WEIR_NO_COLUMN, out_schema, err);
}

enum weir_rc weir_user_agg_create(const struct weir_expr *call, bool retracts, struct weir_agg_heap *heap, struct weir_mem *mem,
                                  struct weir_user_agg **out_agg, struct weir_error *err)
{
    *out_agg = NULL;
    if (call->user == NULL) {
        return WEIR_OK;
    }
    const struct weir_description *description = &call->user->description;
    struct weir_user_agg *agg = weir_malloc(sizeof(*agg));
    *agg = (struct weir_user_agg){.call = call->user,
                                  .retracts = retracts && (description->flags & WEIR_FUNCTION_RETRACTS) != 0,
                                  .heap = heap,
                                  .mem = mem,
                                  .arena = weir_arena_create(0),
                                  .asked_arena = weir_arena_create(0),
                                  .conversions = weir_calloc(description->nstate + 1, sizeof(*agg->conversions)),
                                  .conversions_arena = weir_arena_create(256)};
    if (make_schema(description->state, description->nstate, false, agg->arena, &agg->state_schema, err) != WEIR_OK ||
        (description->nparams > 1 &&
         make_schema(description->params, description->nparams, true, agg->arena, &agg->params_schema, err) != WEIR_OK)) {
        weir_user_agg_destroy(agg);
        return weir_error_prefix(err, "the function %s", call->user->def.name);
    }
    *out_agg = agg;
    return WEIR_OK;
}

void weir_user_agg_destroy(struct weir_user_agg *agg)
{
    if (agg != NULL) {
        weir_callee_close(agg->callee);
        weir_schema_unref(agg->state_schema);
        weir_schema_unref(agg->params_schema);
        weir_arena_destroy(agg->arena);
        weir_arena_destroy(agg->asked_arena);
        weir_buf_fini(&agg->scratch);
        weir_free(agg->asked);
        weir_free(agg->conversions);
        weir_arena_destroy(agg->conversions_arena);
        weir_free(agg);
    }
}

static enum weir_rc decode_states(const struct weir_user_agg *agg, const struct weir_slice *states, uint32_t count,
                                  struct weir_batch **out_batch, struct weir_error *err)
{
    struct weir_column *cols = weir_calloc(weir_schema_count(agg->state_schema) + 1, sizeof(*cols));
    enum weir_rc rc = weir_rowbytes_decode(agg->state_schema, states, count, NULL, agg->mem, cols, err);
    *out_batch = rc == WEIR_OK ? weir_batch_make_take(agg->state_schema, cols, count, NULL, 0, NULL, agg->mem) : NULL;
    weir_free(cols);
    return rc == WEIR_OK ? rc : weir_error_prefix(err, "the state of the function %s", agg->call->def.name);
}

enum weir_rc weir_user_agg_states_copy(const struct weir_user_agg *agg, const uint8_t *acc, struct weir_batch **out_batch,
                                       struct weir_error *err)
{
    struct weir_slice *states = weir_calloc(WEIR_BATCH_ROWS_MAX, sizeof(*states));
    uint32_t count = 0;
    for (struct weir_reader list = weir_reader(list_of(acc, agg->heap)); list.rest.len > 0 && count < WEIR_BATCH_ROWS_MAX;) {
        states[count++] = weir_read_bytes(&list);
    }
    *out_batch = NULL;
    enum weir_rc rc = count > 0 ? decode_states(agg, states, count, out_batch, err) : WEIR_OK;
    weir_free(states);
    return rc;
}

/* The release has checked that each conversion exists. */
static void plan_conversions(const struct weir_user_agg *saved, const struct weir_user_agg *agg)
{
    struct weir_buf notes = {0};
    const struct weir_conversion_scope scope = {saved->call, agg->call, agg->conversions_arena, &notes};
    for (uint32_t i = 0; i < weir_schema_count(agg->state_schema); i++) {
        const struct weir_field *field = weir_schema_field(agg->state_schema, i);
        int32_t from = weir_schema_find(saved->state_schema, weir_slice_str(field->name));
        struct weir_conversion *conversion = &agg->conversions[i];
        *conversion = (struct weir_conversion){.path = field->name, .to = field->type, .source = WEIR_USER_NONE};
        if (from != WEIR_NO_COLUMN) {
            conversion->source = (uint32_t)from;
            conversion->from = weir_schema_field(saved->state_schema, conversion->source)->type;
            (void)weir_conversion_plan(&scope, field->name, false, conversion);
        }
    }
    weir_buf_fini(&notes);
}

static enum weir_rc convert_state(const struct weir_schema *saved, const struct weir_user_agg *agg, struct weir_slice state,
                                  struct weir_buf *out, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(256);
    uint32_t count = weir_schema_count(agg->state_schema);
    struct weir_item *items = weir_arena_alloc(arena, (count + 1) * sizeof(*items));
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < count; i++) {
        uint32_t source = agg->conversions[i].source;
        items[i] = source == WEIR_USER_NONE ? (struct weir_item){.is_null = true} : weir_rowbytes_item(saved, state, source);
        rc = weir_conversion_apply(&agg->conversions[i], &items[i], arena, err);
    }
    if (rc == WEIR_OK) {
        weir_buf_put_bytes(out, weir_conversion_make_row(agg->state_schema, items, arena));
    }
    weir_arena_destroy(arena);
    return rc;
}

enum weir_rc weir_user_agg_convert(const struct weir_user_agg *saved, const struct weir_user_agg *agg, struct weir_slice bytes,
                                   struct weir_buf *out, struct weir_error *err)
{
    if (bytes.len == 0 || weir_schema_same(saved->state_schema, agg->state_schema)) {
        weir_buf_put_slice(out, bytes);
        return WEIR_OK;
    }
    struct weir_reader in = weir_reader(bytes);
    weir_buf_put_u64(out, weir_read_u64(&in));
    if (agg->conversions[0].path == NULL) {
        plan_conversions(saved, agg);
    }
    while (!in.failed && in.rest.len > 0) {
        if (convert_state(saved->state_schema, agg, weir_read_bytes(&in), out, err) != WEIR_OK) {
            return weir_error_prefix(err, "converting the state of %s", agg->call->def.name);
        }
    }
    return in.failed ? weir_error_of_function(err, WEIR_CORRUPT, agg->call->def.name, "the accumulator of the function %s is cut short",
                                              agg->call->def.name)
                     : WEIR_OK;
}

/* --- requests ------------------------------------------------------------------------------ */

static enum weir_rc open_function(struct weir_user_agg *agg, struct weir_hosts *hosts, struct weir_error *err)
{
    return agg->callee != NULL ? WEIR_OK : weir_hosts_open(hosts, agg->call, &agg->callee, err);
}

static struct weir_user_rows rows_of(const struct weir_batch *batch)
{
    return (struct weir_user_rows){.cols = batch->cols, .ncols = batch->ncols, .count = batch->nrows};
}

/* Sends the request with these states. */
static enum weir_rc call_with_states(struct weir_user_agg *agg, struct weir_user_request request, const struct weir_slice *states,
                                     uint32_t count, const struct weir_user_answer **out_answer, struct weir_error *err)
{
    uint8_t *exists = weir_arena_alloc(agg->arena, count);
    for (uint32_t i = 0; i < count; i++) {
        exists[i] = states[i].len > 0;
    }
    struct weir_batch *batch = NULL;
    if (decode_states(agg, states, count, &batch, err) != WEIR_OK) {
        return err->rc;
    }
    request.states = (struct weir_user_states){.exists = exists, .rows = rows_of(batch)};
    enum weir_rc rc = weir_callee_call(agg->callee, &request, out_answer, err);
    weir_batch_unref(batch);
    return rc;
}

/* Replaces the states by those of the answer, which then lie in the arena. */
static enum weir_rc take_states(const struct weir_user_agg *agg, const struct weir_user_answer *answer, struct weir_arena *arena,
                                struct weir_slice *states, struct weir_error *err)
{
    const struct weir_user_rows *rows = &answer->states.rows;
    struct weir_column *cols = weir_arena_alloc(agg->arena, (rows->ncols + 1) * sizeof(*cols));
    for (uint32_t i = 0; i < rows->ncols; i++) {
        cols[i] = weir_column_ref(&rows->cols[i]);
    }
    struct weir_batch *batch = weir_batch_make_take(agg->state_schema, cols, rows->count, NULL, 0, NULL, agg->mem);
    const struct weir_slice *encoded = weir_rowbytes_encode(batch, NULL, rows->count, arena);
    weir_batch_unref(batch);
    for (uint32_t i = 0; i < rows->count; i++) {
        states[i] = answer->states.exists[i] ? encoded[i] : (struct weir_slice){0};
        if (states[i].len > WEIR_USER_STATE_BYTES_MAX) {
            return weir_error_of_function(
                err, WEIR_DATA, agg->call->def.name,
                "the function %s keeps more than %d MiB for one group, and all of that is transferred in each call; keep less, "
                "or write a process function with a map or a list",
                agg->call->def.name, WEIR_USER_STATE_BYTES_MAX >> 20);
        }
    }
    return WEIR_OK;
}

static struct fold fold_of(struct weir_slice list)
{
    struct fold fold = {.rest = weir_reader(list)};
    fold.state = list.len > 0 ? weir_read_bytes(&fold.rest) : list;
    return fold;
}

/* One MERGE for the first lists that have several states. The new states lie in `keeps`. */
static enum weir_rc merge_some(struct weir_user_agg *agg, struct fold *folds, size_t count, struct weir_arena *keeps,
                               struct weir_error *err)
{
    uint32_t rows_max = weir_callee_rows_next(agg->callee, WEIR_USER_MERGE, WEIR_BATCH_ROWS_MAX), nstates = 0, nrows = 0;
    struct fold **merged = weir_arena_alloc(agg->arena, rows_max * sizeof(*merged));
    struct weir_slice *states = weir_arena_alloc(agg->arena, rows_max * sizeof(*states));
    struct weir_slice *further = weir_arena_alloc(agg->arena, rows_max * sizeof(*further));
    uint32_t *state_of_row = weir_arena_alloc(agg->arena, rows_max * sizeof(*state_of_row));
    size_t bytes = 0;
    for (struct fold *fold = folds; fold < folds + count && nrows < rows_max && bytes < REQUEST_BYTES_MAX; fold++) {
        struct weir_reader rest = fold->rest;
        if (rest.rest.len == 0) {
            continue;
        }
        merged[nstates] = fold;
        states[nstates] = fold->state;
        do {
            state_of_row[nrows] = nstates;
            further[nrows] = weir_read_bytes(&rest);
            bytes += further[nrows++].len;
        } while (rest.rest.len > 0 && nrows < rows_max && bytes < REQUEST_BYTES_MAX);
        bytes += states[nstates++].len;
    }
    struct weir_batch *batch = NULL;
    const struct weir_user_answer *answer = NULL;
    enum weir_rc rc = decode_states(agg, further, nrows, &batch, err);
    if (rc == WEIR_OK) {
        const struct weir_user_request request = {.frame = WEIR_USER_MERGE, .rows = rows_of(batch), .state_of_row = state_of_row};
        rc = call_with_states(agg, request, states, nstates, &answer, err);
    }
    weir_batch_unref(batch);
    if (rc != WEIR_OK || take_states(agg, answer, keeps, states, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < answer->done; i++) {
        merged[state_of_row[i]]->state = states[state_of_row[i]];
        (void)weir_read_bytes(&merged[state_of_row[i]]->rest);
    }
    return WEIR_OK;
}

static enum weir_rc merge_all(struct weir_user_agg *agg, struct fold *folds, size_t count, struct weir_arena *keeps, struct weir_error *err)
{
    for (size_t first = 0; first < count;) {
        if (folds[first].rest.rest.len == 0) {
            first++;
            continue;
        }
        if ((agg->call->description.flags & WEIR_FUNCTION_MERGES) == 0) {
            return weir_error_of_function(err, WEIR_INVALID, agg->call->def.name, "the function %s has no merge, but its state needs one",
                                          agg->call->def.name);
        }
        weir_arena_reset(agg->arena);
        if (merge_some(agg, folds + first, count - first, keeps, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

static void store(struct weir_user_agg *agg, struct accumulator *accumulator, struct weir_slice state)
{
    if (state.len == 0 || (agg->retracts && accumulator->hash_sum == 0)) {
        uint64_t hash_sum = accumulator->hash_sum;
        release((uint8_t *)accumulator, agg->heap);
        accumulator->hash_sum = hash_sum;
        return;
    }
    weir_buf_clear(&agg->scratch);
    weir_buf_put_bytes(&agg->scratch, state);
    accumulator->handle = (uint32_t)weir__agg_heap_put(agg->heap, accumulator->handle, weir_buf_slice(&agg->scratch));
}

static bool has_several(struct weir_slice list)
{
    return list.len > 0 && weir_le_get_u32(list.data) + sizeof(uint32_t) < list.len;
}

enum weir_rc weir_user_agg_reduce(struct weir_user_agg *agg, struct weir_hosts *hosts, uint8_t *const *accs, uint32_t offset,
                                  uint32_t count, struct weir_error *err)
{
    uint32_t first = 0;
    while (first < count && !has_several(list_of(accs[first] + offset, agg->heap))) {
        first++;
    }
    if (first == count || open_function(agg, hosts, err) != WEIR_OK) {
        return first == count ? WEIR_OK : err->rc;
    }
    struct weir_arena *keeps = weir_arena_create(0);
    struct fold *folds = weir_arena_alloc(keeps, count * sizeof(*folds));
    size_t nfolds = 0;
    for (uint32_t i = first; i < count; i++) {
        struct accumulator *accumulator = ACC(struct accumulator, accs[i] + offset);
        struct weir_slice list = list_of(accs[i] + offset, agg->heap);
        if (accumulator->mark == 0 && has_several(list)) {
            accumulator->mark = 1;
            folds[nfolds] = fold_of(list);
            folds[nfolds++].row = i;
        }
    }
    enum weir_rc rc = merge_all(agg, folds, nfolds, keeps, err);
    for (size_t i = 0; i < nfolds; i++) {
        struct accumulator *accumulator = ACC(struct accumulator, accs[folds[i].row] + offset);
        accumulator->mark = 0;
        if (rc == WEIR_OK) {
            store(agg, accumulator, folds[i].state);
        }
    }
    weir_arena_destroy(keeps);
    return rc;
}

/* --- adding rows --------------------------------------------------------------------------- */

bool weir_user_agg_wants_fewer(struct weir_user_agg *agg, uint32_t count, const struct weir_effort *effort)
{
    if (agg->row_effort == 0 && count <= WEIR_USER_FIRST_ROWS) {
        agg->row_effort = 1; /* a FILTER may keep rows from the function for long, and batches must grow meanwhile */
    }
    return effort->piece_end != UINT64_MAX && (agg->row_effort == 0 || effort->spent + agg->row_effort * count > effort->piece_end);
}

/* The rows that are still to be added. */
struct adding {
    uint8_t *const *accs;
    uint32_t offset;
    const struct weir_column *arg; /* NULL: the function has no parameter */
    const uint16_t *rows;
    const int8_t *sign;
    uint32_t count;
};

static struct weir_batch *unpack_arguments(const struct weir_user_agg *agg, const struct adding *adding, uint32_t count)
{
    struct weir_batch_builder builder;
    weir_batch_builder_init(&builder, agg->params_schema, count, agg->mem);
    for (; builder.nrows < count; builder.nrows++) {
        uint32_t row = adding->rows[builder.nrows];
        struct weir_nested fields =
            weir_nested_open(weir_column_is_null(adding->arg, row) ? weir_slice_str("") : weir_column_slice(adding->arg, row));
        for (uint32_t i = 0; i < builder.ncols; i++) {
            struct weir_value value = weir_item_value(weir_nested_item(&fields, i), builder.cols[i].type);
            weir_value_put(&value, &builder.cols[i], builder.nrows);
        }
    }
    struct weir_batch *batch = weir_batch_builder_finish(&builder);
    weir_batch_builder_fini(&builder);
    return batch;
}

static uint64_t hash_argument(const struct weir_column *arg, uint32_t row)
{
    if (arg == NULL || weir_column_is_null(arg, row)) {
        return weir_hash_u64(0, 0);
    }
    struct weir_value value = weir_value_get(arg, row);
    struct weir_item_room room;
    return weir_hash_slice(weir_item_of(&value, &room).bytes, 0);
}

/* The accumulators of one ADD, each once. */
struct touched {
    struct accumulator **accumulators;
    struct weir_slice *states;
    uint32_t *state_of_row;
    uint32_t nstates, nrows;
};

static struct touched touch(struct weir_user_agg *agg, const struct adding *adding)
{
    uint32_t rows_max = weir_callee_rows_next(agg->callee, WEIR_USER_ADD, adding->count);
    struct touched touched = {.accumulators = weir_arena_alloc(agg->arena, rows_max * sizeof(*touched.accumulators)),
                              .states = weir_arena_alloc(agg->arena, rows_max * sizeof(*touched.states)),
                              .state_of_row = weir_arena_alloc(agg->arena, rows_max * sizeof(*touched.state_of_row))};
    bool has_views = adding->arg != NULL && weir_type_is_view(adding->arg->type.id);
    for (size_t bytes = 0; touched.nrows < rows_max && bytes < REQUEST_BYTES_MAX; touched.nrows++) {
        uint8_t *acc = adding->accs[touched.nrows] + adding->offset;
        struct accumulator *accumulator = ACC(struct accumulator, acc);
        if (accumulator->mark == 0) {
            touched.accumulators[touched.nstates] = accumulator;
            touched.states[touched.nstates] = fold_of(list_of(acc, agg->heap)).state;
            bytes += touched.states[touched.nstates].len;
            accumulator->mark = ++touched.nstates;
        }
        touched.state_of_row[touched.nrows] = accumulator->mark - 1;
        bytes += has_views ? WEIR_COLUMN_VALUES(adding->arg, const struct weir_strview)[adding->rows[touched.nrows]].len : 0;
    }
    for (uint32_t i = 0; i < touched.nstates; i++) {
        touched.accumulators[i]->mark = 0;
    }
    return touched;
}

/* One ADD for the first rows, behind which `adding` is moved. */
static enum weir_rc add_some(struct weir_user_agg *agg, struct adding *adding, struct weir_error *err)
{
    struct touched touched = touch(agg, adding);
    uint8_t *retracted = adding->sign != NULL ? weir_arena_alloc(agg->arena, touched.nrows) : NULL;
    for (uint32_t i = 0; retracted != NULL && i < touched.nrows; i++) {
        retracted[i] = adding->sign[i] < 0;
    }
    struct weir_user_request request = {
        .frame = WEIR_USER_ADD,
        .state_of_row = touched.state_of_row,
        .kinds = retracted,
        .rows = {.cols = adding->arg, .ncols = adding->arg != NULL, .sel = adding->rows, .count = touched.nrows}};
    struct weir_batch *unpacked = agg->params_schema != NULL ? unpack_arguments(agg, adding, touched.nrows) : NULL;
    request.rows = unpacked != NULL ? rows_of(unpacked) : request.rows;
    const struct weir_user_answer *answer = NULL;
    enum weir_rc rc = call_with_states(agg, request, touched.states, touched.nstates, &answer, err);
    weir_batch_unref(unpacked);
    if (rc != WEIR_OK || take_states(agg, answer, agg->arena, touched.states, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; agg->retracts && i < answer->done; i++) {
        uint64_t hash = hash_argument(adding->arg, adding->rows[i]);
        touched.accumulators[touched.state_of_row[i]]->hash_sum += retracted != NULL && retracted[i] ? 0 - hash : hash;
    }
    for (uint32_t i = 0; i < touched.nstates; i++) {
        store(agg, touched.accumulators[i], touched.states[i]);
    }
    agg->row_effort = agg->callee->row_effort[WEIR_USER_ADD];
    adding->accs += answer->done;
    adding->rows += answer->done;
    adding->sign = adding->sign != NULL ? adding->sign + answer->done : NULL;
    adding->count -= answer->done;
    return WEIR_OK;
}

enum weir_rc weir_user_agg_update(struct weir_user_agg *agg, struct weir_hosts *hosts, uint8_t *const *accs, uint32_t offset,
                                  const struct weir_column *arg, const uint16_t *rows, uint32_t count, const int8_t *sign,
                                  struct weir_error *err)
{
    if (count == 0) {
        return WEIR_OK;
    }
    if (open_function(agg, hosts, err) != WEIR_OK || weir_user_agg_reduce(agg, hosts, accs, offset, count, err) != WEIR_OK) {
        return err->rc;
    }
    struct adding adding = {.accs = accs, .offset = offset, .arg = arg, .rows = rows, .sign = sign, .count = count};
    enum weir_rc rc = WEIR_OK;
    while (rc == WEIR_OK && adding.count > 0) {
        weir_arena_reset(agg->arena);
        rc = add_some(agg, &adding, err);
    }
    return rc;
}

/* --- results ------------------------------------------------------------------------------- */

void weir_user_agg_ask(struct weir_user_agg *agg, const uint8_t *acc, uint32_t row)
{
    agg->asked = weir_vec_grow(agg->asked, &agg->asked_cap, sizeof(*agg->asked), agg->nasked + 1);
    agg->asked[agg->nasked] = fold_of(weir_arena_slice(agg->asked_arena, list_of(acc, agg->heap)));
    agg->asked[agg->nasked++].row = row;
}

size_t weir_user_agg_asked_bytes(const struct weir_user_agg *agg)
{
    return weir_arena_used_bytes(agg->asked_arena);
}

/* One RESULT for the first folds. */
static enum weir_rc answer_some(struct weir_user_agg *agg, const struct fold *folds, size_t *inout_count, struct weir_column_builder *col,
                                struct weir_error *err)
{
    uint32_t wanted = *inout_count < WEIR_BATCH_ROWS_MAX ? (uint32_t)*inout_count : WEIR_BATCH_ROWS_MAX;
    uint32_t count_max = weir_callee_rows_next(agg->callee, WEIR_USER_RESULT, wanted);
    struct weir_slice *states = weir_arena_alloc(agg->arena, count_max * sizeof(*states));
    uint32_t count = 0;
    for (size_t bytes = 0; count < count_max && bytes < REQUEST_BYTES_MAX; count++) {
        states[count] = folds[count].state;
        bytes += states[count].len;
    }
    const struct weir_user_answer *answer = NULL;
    if (call_with_states(agg, (struct weir_user_request){.frame = WEIR_USER_RESULT}, states, count, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < answer->done; i++) {
        weir_column_builder_copy(col, folds[i].row, &answer->output.cols[0], i);
    }
    *inout_count = answer->done;
    return WEIR_OK;
}

enum weir_rc weir_user_agg_answer(struct weir_user_agg *agg, struct weir_hosts *hosts, struct weir_column_builder *col,
                                  struct weir_error *err)
{
    enum weir_rc rc = agg->nasked > 0 ? open_function(agg, hosts, err) : WEIR_OK;
    if (rc == WEIR_OK) {
        rc = merge_all(agg, agg->asked, agg->nasked, agg->asked_arena, err);
    }
    for (size_t done = 0, count = 0; rc == WEIR_OK && done < agg->nasked; done += count) {
        count = agg->nasked - done;
        weir_arena_reset(agg->arena);
        rc = answer_some(agg, agg->asked + done, &count, col, err);
    }
    agg->nasked = 0;
    weir_arena_reset(agg->asked_arena);
    return rc;
}
