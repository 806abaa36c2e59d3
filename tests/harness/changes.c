#include "tests/harness/changes.h"

#include "common/base/hmap.h"
#include "common/base/vec.h"
#include "common/catalog/changelog_table.h"

const struct weir_sink_vtable *__wrap_weir_conn_sink(const char *connector);

struct recorder {
    struct weir_sink sink;
    const struct weir_table_spec *table;
};

static struct weir_change_log *recorded;
static const struct weir_sink_vtable recorder_vtable;
static const struct weir_sink_vtable *stand_in = &recorder_vtable;

const struct weir_sink_vtable *__wrap_weir_conn_sink(const char *connector)
{
    (void)connector;
    return stand_in;
}

void weir_change_log_replace_sinks(const struct weir_sink_vtable *vtable)
{
    stand_in = vtable != NULL ? vtable : &recorder_vtable;
}

static enum weir_rc create(const struct weir_conn_ctx *ctx, struct weir_sink **out_sink, struct weir_error *err)
{
    (void)err;
    struct recorder *recorder = weir_calloc(1, sizeof(*recorder));
    recorder->sink.vtable = &recorder_vtable;
    recorder->table = ctx->table;
    *out_sink = &recorder->sink;
    return WEIR_OK;
}

static void destroy(struct weir_sink *sink)
{
    weir_free(sink);
}

static void put_value(struct weir_slice rest, struct weir_buf *out)
{
    weir_buf_put_str(out, rest.len == 0 ? "(empty)" : "");
    const uint8_t *line_break;
    while (rest.len > 0 && (line_break = memchr(rest.data, '\n', rest.len)) != NULL) {
        size_t len = (size_t)(line_break - rest.data);
        weir_buf_put(out, rest.data, len);
        weir_buf_put_str(out, "\\n");
        rest = weir_slice(line_break + 1, rest.len - len - 1);
    }
    weir_buf_put_slice(out, rest);
}

/* The values of some columns, or of the first `count` if columns is NULL. */
static const char *row_text(struct weir_arena *arena, const struct weir_batch *batch, uint32_t row, const uint32_t *columns,
                            uint32_t count)
{
    struct weir_buf text = {0}, formatted = {0};
    for (uint32_t i = 0; i < count; i++) {
        struct weir_value value = weir_value_get(&batch->cols[columns == NULL ? i : columns[i]], row);
        weir_buf_clear(&formatted);
        weir_value_format(&value, &formatted);
        weir_buf_put_str(&text, i == 0 ? "" : " | ");
        put_value(weir_buf_slice(&formatted), &text);
    }
    const char *copy = weir_arena_strndup(arena, text.data, text.len);
    weir_buf_fini(&formatted);
    weir_buf_fini(&text);
    return copy;
}

void weir_change_log_append(struct weir_change_log *changes, const struct weir_table_spec *table, const struct weir_batch *batch,
                            const void *sink)
{
    const uint16_t *sel = weir_batch_sel(batch);
    const uint8_t *kinds = weir_batch_kinds(batch);
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
        uint32_t row = sel == NULL ? i : sel[i];
        changes->items = weir_vec_grow(changes->items, &changes->cap, sizeof(*changes->items), changes->count + 1);
        changes->items[changes->count++] = (struct weir_recorded_change){
            .kind = kinds == NULL ? WEIR_INSERT : (enum weir_row_kind)kinds[row],
            .row = row_text(changes->arena, batch, row, NULL, batch->ncols),
            .key = table->nprimary_key == 0 ? NULL : row_text(changes->arena, batch, row, table->primary_key, table->nprimary_key),
            .is_upsert = weir_changelog_written(table) == WEIR_SINK_UPSERTS,
            .sink = sink,
        };
    }
}

static enum weir_rc write_batch(struct weir_sink *sink, const struct weir_batch *batch, struct weir_error *err)
{
    (void)err;
    weir_change_log_append(recorded, ((struct recorder *)sink)->table, batch, sink);
    return WEIR_OK;
}

static enum weir_rc finish(struct weir_sink *sink, struct weir_error *err)
{
    (void)sink;
    (void)err;
    return WEIR_OK;
}

static enum weir_rc prepare(struct weir_sink *sink, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err)
{
    (void)out;
    (void)err;
    for (size_t i = 0; i < recorded->count; i++) {
        if (recorded->items[i].checkpoint == 0 && recorded->items[i].sink == sink) {
            recorded->items[i].checkpoint = checkpoint;
        }
    }
    return WEIR_OK;
}

static const struct weir_sink_vtable recorder_vtable = {
    .connector = "recorder",
    .create = create,
    .destroy = destroy,
    .write = write_batch,
    .finish = finish,
    .prepare = prepare,
};

void weir_change_log_record(struct weir_change_log *changes)
{
    recorded = changes;
}

void weir_change_log_fini(struct weir_change_log *changes)
{
    weir_free(changes->items);
}

void weir_change_log_roll_back(struct weir_change_log *changes, uint64_t checkpoint)
{
    size_t kept = 0;
    for (size_t i = 0; i < changes->count; i++) {
        if (changes->items[i].checkpoint != 0 && changes->items[i].checkpoint <= checkpoint) {
            changes->items[kept++] = changes->items[i];
        }
    }
    changes->count = kept;
}

struct weir_lines weir_change_log_lines(const struct weir_change_log *changes)
{
    static const char *const kinds[] = {"+I", "-U", "+U", "-D"};
    struct weir_lines lines = {weir_arena_alloc(changes->arena, changes->count * sizeof(char *)), changes->count};
    for (size_t i = 0; i < changes->count; i++) {
        lines.items[i] = weir_arena_fmt(changes->arena, "%s %s", kinds[changes->items[i].kind], changes->items[i].row);
    }
    return lines;
}

struct tally {
    int64_t weight;
    const char *row;
};

struct weir_lines weir_change_log_fold(const struct weir_change_log *changes)
{
    struct weir_hmap *by_key = weir_hmap_create(0);
    struct tally **tallies = weir_arena_alloc(changes->arena, changes->count * sizeof(*tallies));
    for (size_t i = 0; i < changes->count; i++) {
        const struct weir_recorded_change *change = &changes->items[i];
        struct weir_slice key = weir_slice_str(change->key != NULL ? change->key : change->row);
        tallies[i] = weir_hmap_get(by_key, key);
        if (tallies[i] == NULL) {
            tallies[i] = weir_arena_zalloc(changes->arena, sizeof(**tallies));
            (void)weir_hmap_put(by_key, key, tallies[i]);
        }
        bool adds = change->kind == WEIR_INSERT || change->kind == WEIR_UPDATE_AFTER;
        tallies[i]->weight = change->key != NULL ? adds : tallies[i]->weight + (adds ? 1 : -1);
        tallies[i]->row = change->row;
    }
    struct weir_lines lines = {.items = weir_arena_alloc(changes->arena, changes->count * sizeof(char *))};
    for (size_t i = 0; i < changes->count; i++) {
        if (tallies[i]->weight > 0) {
            tallies[i]->weight--;
            lines.items[lines.count++] = tallies[i]->row;
        } else if (tallies[i]->weight < 0) {
            tallies[i]->weight++;
            lines.items[lines.count++] = weir_arena_fmt(changes->arena, "retracted: %s", tallies[i]->row);
        }
    }
    weir_hmap_destroy(by_key);
    return lines;
}

static bool adds_row(const struct weir_recorded_change *change)
{
    return change != NULL && (change->kind == WEIR_INSERT || change->kind == WEIR_UPDATE_AFTER);
}

/* A filter may remove either row of an update, so a +U fits anywhere. */
static bool may_follow(const struct weir_recorded_change *change, const struct weir_recorded_change *last)
{
    if (adds_row(change)) {
        return change->kind == WEIR_UPDATE_AFTER || !adds_row(last);
    }
    return adds_row(last) && ((change->is_upsert && change->kind == WEIR_DELETE) || strcmp(change->row, last->row) == 0);
}

void weir_change_log_check_order(const struct weir_change_log *changes, bool is_serial, struct weir_buf *report)
{
    struct weir_hmap *lasts = weir_hmap_create(0), *weights = weir_hmap_create(0);
    for (size_t i = 0; i < changes->count && report->len == 0; i++) {
        struct weir_recorded_change *change = &changes->items[i];
        bool fits = true;
        if (change->key != NULL) {
            fits = may_follow(change, weir_hmap_put(lasts, weir_slice_str(change->key), change));
        } else if (is_serial && !change->is_upsert) {
            int64_t *weight = weir_arena_alloc(changes->arena, sizeof(*weight));
            const int64_t *before = weir_hmap_put(weights, weir_slice_str(change->row), weight);
            *weight = (before != NULL ? *before : 0) + (adds_row(change) ? 1 : -1);
            fits = *weight >= 0;
        }
        if (!fits) {
            weir_buf_put_fmt(report, "a change does not fit the changes before it: %s\n", weir_change_log_lines(changes).items[i]);
        }
    }
    weir_hmap_destroy(lasts);
    weir_hmap_destroy(weights);
}
