#include "taskmanager/connectors/iceberg/ice_step.h"

#include "common/base/assert.h"
#include "common/base/vec.h"
#include "common/data/number.h"
#include "common/data/rowkey.h"
#include "taskmanager/connectors/iceberg/ice_prune.h"
#include "taskmanager/connectors/iceberg/table/iceberg_table.h"

#include <inttypes.h>

/* The two snapshots of a step are numbered like the phases that give their rows. */
enum { OLDER = ICE_DELETING, NEWER = ICE_ADDING, SIDES };
enum { PARTS_MAX = 1024, MAP_ENTRY_BYTES = 112, KEPT_EQUALITIES_BYTES = 64 << 20 };

struct piece {
    struct ice_piece_id id;
    const struct ice_listed *listed[SIDES]; /* NULL in a snapshot that lacks the file */
};

struct ice_step {
    struct ice_step_setup setup;
    struct weir_mem *mem;
    struct ice_pruner pruner;
    struct ice_listing *listings[SIDES]; /* each may be NULL */
    struct ice_equalities equalities[SIDES];
    struct piece *pieces; /* in the order of their ids */
    size_t npieces, pieces_cap;
    struct weir_hmap *inserted; /* keys (ICESTEP-3); NULL until a delete asks for them */
    uint64_t inserted_bytes;

    struct ice_piece_reader *reader;
    struct ice_position at; /* of that reader */
};

/* --- planning --- */

static uint32_t parts_of(const struct ice_step *step, const struct ice_file *file)
{
    int64_t parts = step->setup.shares == 1 ? 1 : file->bytes / ICE_PIECE_BYTES + 1;
    return parts < PARTS_MAX ? (uint32_t)parts : PARTS_MAX;
}

static void add_pieces(struct ice_step *step, enum ice_phase phase, struct ice_data_file file, const struct ice_listed *in_other)
{
    for (uint32_t part = 0; part < parts_of(step, &file.listed->file); part++) {
        struct piece piece = {.id = {phase, file.manifest, file.listed->entry, part}, .listed = {in_other, in_other}};
        piece.listed[phase] = file.listed;
        if (step->setup.is_own[weir__ice_piece_share(piece.id, step->setup.shares)]) {
            step->pieces = weir_vec_grow(step->pieces, &step->pieces_cap, sizeof(*step->pieces), step->npieces + 1);
            step->pieces[step->npieces++] = piece;
        }
    }
}

static void add_all_files(struct ice_step *step)
{
    size_t count = 0;
    const struct ice_data_file *files = weir__ice_listing_data(step->listings[NEWER], &count);
    for (size_t i = 0; i < count; i++) {
        add_pieces(step, ICE_ADDING, files[i], NULL);
    }
}

static bool whole_takes_manifest(void *ctx, const struct ice_manifest *manifest)
{
    return weir__ice_may_need_manifest(&((struct ice_step *)ctx)->pruner, manifest);
}

static bool whole_takes_entry(void *ctx, uint32_t manifest, uint32_t number, const struct ice_entry *entry)
{
    const struct ice_step *step = ctx;
    bool is_own = false;
    for (uint32_t part = 0; !is_own && part < parts_of(step, &entry->file); part++) {
        is_own = step->setup.is_own[weir__ice_piece_share((struct ice_piece_id){ICE_ADDING, manifest, number, part}, step->setup.shares)];
    }
    return entry->file.content != ICE_DATA || (is_own && weir__ice_may_need_file(&step->pruner, &entry->file));
}

static bool append_takes_manifest(void *ctx, const struct ice_manifest *manifest)
{
    return manifest->snapshot_id == ((struct ice_step *)ctx)->setup.to_id || manifest->snapshot_id == ICE_NO_SNAPSHOT;
}

static bool append_takes_entry(void *ctx, uint32_t manifest, uint32_t number, const struct ice_entry *entry)
{
    (void)manifest;
    (void)number;
    return entry->status == ICE_ADDED && entry->snapshot_id == ((struct ice_step *)ctx)->setup.to_id;
}

static enum weir_rc make_listing(struct ice_step *step, int side, const struct ice_filter *filter, const struct ice_listing *earlier,
                              struct weir_error *err)
{
    const struct ice_reading *reading = &step->setup.reading;
    int64_t id = side == OLDER ? step->setup.from_id : step->setup.to_id;
    const struct ice_snapshot *snapshot = weir__ice_table_snapshot(reading->table, id);
    if (snapshot == NULL) {
        return weir_error_set(err, WEIR_INVALID,
                              "snapshot %" PRId64 " has expired, but the job still needs it; start the job anew without its state, and "
                              "keep snapshots for longer than it may stand still",
                              id);
    }
    return weir__ice_listing_create(reading->files, reading->table, snapshot, filter, earlier, &step->listings[side], err);
}

/* Whether the files that were found are all that the snapshot has changed. */
static bool is_plain_append(const struct ice_snapshot *snapshot, const struct ice_listing *added)
{
    const char *announced = weir__ice_pairs_get(snapshot->summary, "added-data-files");
    size_t count = 0;
    int64_t number = 0;
    (void)weir__ice_listing_data(added, &count);
    return !weir__ice_listing_has_deletes(added) &&
           (announced == NULL || (weir_i64_read(weir_slice_str(announced), &number) == WEIR_OK && number == (int64_t)count));
}

static bool is_same_file(const struct ice_listed *a, const struct ice_listed *b)
{
    return a == b || (strcmp(a->file.path, b->file.path) == 0 && a->file.vector_offset == b->file.vector_offset);
}

static bool has_further(const struct ice_deletes *deletes, const struct ice_deletes *than)
{
    for (size_t i = 0, next = 0; i < deletes->count; i++) { /* both lists mostly have one order */
        size_t tried = 0;
        while (tried < than->count && !is_same_file(deletes->items[i], than->items[(next + tried) % than->count])) {
            tried++;
        }
        if (tried == than->count) {
            return true;
        }
        next += tried + 1;
    }
    return false;
}

/* A snapshot may have rows of a file that the other lacks if that one lacks the file, or has further deletes for it. */
static enum weir_rc add_differing_files(struct ice_step *step, enum ice_phase phase, struct weir_error *err)
{
    const struct ice_listing *own = step->listings[phase], *other = step->listings[phase == ICE_DELETING ? NEWER : OLDER];
    struct weir_hmap *by_path = weir_hmap_create((uint64_t)weir__ice_random_id());
    struct ice_deletes own_deletes = {0}, other_deletes = {0};
    enum weir_rc rc = WEIR_OK;
    size_t count = 0;
    const struct ice_data_file *files = weir__ice_listing_data(other, &count);
    for (size_t i = 0; rc == WEIR_OK && i < count; i++) {
        if (weir_hmap_put(by_path, weir_slice_str(files[i].listed->file.path), (void *)(uintptr_t)files[i].listed) != NULL) {
            rc = weir_error_set(err, WEIR_UNSUPPORTED, "the table lists %.300s twice, so its changes cannot be told", files[i].listed->file.path);
        }
    }
    files = weir__ice_listing_data(own, &count);
    for (size_t i = 0; rc == WEIR_OK && i < count; i++) {
        const struct ice_listed *in_other = weir_hmap_get(by_path, weir_slice_str(files[i].listed->file.path));
        if (in_other != NULL) {
            weir__ice_listing_deletes(own, files[i].listed, &own_deletes);
            weir__ice_listing_deletes(other, in_other, &other_deletes);
        }
        if (in_other == NULL || has_further(&other_deletes, &own_deletes)) {
            add_pieces(step, phase, files[i], in_other);
        }
    }
    weir_free(own_deletes.items);
    weir_free(other_deletes.items);
    weir_hmap_destroy(by_path);
    return rc;
}

static enum weir_rc plan(struct ice_step *step, struct ice_listing **kept, struct weir_error *err)
{
    const struct ice_filter whole = {whole_takes_manifest, whole_takes_entry, step}, append = {append_takes_manifest, append_takes_entry, step};
    const struct ice_snapshot *newer = weir__ice_table_snapshot(step->setup.reading.table, step->setup.to_id);
    const char *operation = newer != NULL ? weir__ice_pairs_get(newer->summary, "operation") : NULL;
    bool is_whole = step->setup.from_id == ICE_NO_SNAPSHOT;
    if (!is_whole && operation != NULL && strcmp(operation, "replace") == 0) { /* ICESTEP-2 */
        return WEIR_OK;
    }
    if (is_whole || (operation != NULL && strcmp(operation, "append") == 0)) {
        if (make_listing(step, NEWER, is_whole ? &whole : &append, NULL, err) != WEIR_OK) {
            return err->rc;
        }
        if (is_whole || is_plain_append(newer, step->listings[NEWER])) {
            add_all_files(step);
            return WEIR_OK;
        }
        weir__ice_listing_destroy(step->listings[NEWER]);
        step->listings[NEWER] = NULL;
    }
    if (make_listing(step, OLDER, NULL, *kept, err) != WEIR_OK) {
        return err->rc;
    }
    weir__ice_listing_destroy(*kept);
    *kept = NULL;
    if (make_listing(step, NEWER, NULL, step->listings[OLDER], err) != WEIR_OK || add_differing_files(step, ICE_DELETING, err) != WEIR_OK) {
        return err->rc;
    }
    return add_differing_files(step, ICE_ADDING, err);
}

enum weir_rc weir__ice_step_create(const struct ice_step_setup *setup, struct ice_listing **kept, struct ice_step **out_step, struct weir_error *err)
{
    weir_assert(setup->shares == 1 || setup->from_id == ICE_NO_SNAPSHOT);
    struct ice_step *step = weir_calloc(1, sizeof(*step));
    step->setup = *setup;
    step->mem = weir_client_ctx(weir__ice_files_client(setup->reading.files))->mem;
    weir__ice_pruner_init(&step->pruner, setup->options, setup->reading.table, setup->reading.binding);
    if (plan(step, kept, err) != WEIR_OK) {
        weir__ice_step_destroy(step, kept);
        return err->rc;
    }
    *out_step = step;
    return WEIR_OK;
}

void weir__ice_step_destroy(struct ice_step *step, struct ice_listing **kept)
{
    if (step == NULL) {
        return;
    }
    weir__ice_piece_close(step->reader);
    if (step->listings[OLDER] != NULL && step->listings[NEWER] != NULL) { /* only then is it without a filter */
        weir__ice_listing_destroy(*kept);
        *kept = step->listings[NEWER];
        step->listings[NEWER] = NULL;
    }
    for (int side = 0; side < SIDES; side++) {
        weir__ice_equalities_fini(&step->equalities[side]);
        weir__ice_listing_destroy(step->listings[side]);
    }
    weir_hmap_destroy(step->inserted);
    weir_mem_uncharge(step->mem, step->inserted_bytes);
    weir_free(step->pieces);
    weir_free(step);
}

/* --- reading --- */

/* No other piece may be open, since it would lose its equality deletes. */
static enum weir_rc open_piece(struct ice_step *step, const struct piece *piece, int64_t first_row, struct ice_piece_reader **out_reader,
                               struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = weir_client_ctx(weir__ice_files_client(step->setup.reading.files));
    struct ice_side sides[SIDES];
    for (int side = 0; side < SIDES; side++) {
        if (step->equalities[side].charged_bytes > KEPT_EQUALITIES_BYTES && step->equalities[side].charged_bytes > weir_mem_room(step->mem)) {
            weir__ice_equalities_fini(&step->equalities[side]);
        }
        sides[side] = (struct ice_side){piece->listed[side], step->listings[side], &step->equalities[side]};
    }
    uint32_t own = piece->id.phase;
    bool is_last = piece->id.part + 1 == parts_of(step, &piece->listed[own]->file);
    const struct ice_read_range range = {.start = (uint64_t)piece->id.part * ICE_PIECE_BYTES,
                                         .end = is_last ? 0 : ((uint64_t)piece->id.part + 1) * ICE_PIECE_BYTES,
                                         .first_row = first_row,
                                         .ranges = weir_table_option(step->setup.options, WEIR_MARK_RANGES),
                                         .row_bytes_max = (size_t)ctx->settings->record_bytes_max,
                                         .losses = step->setup.losses};
    return weir__ice_piece_open(step->setup.reading, sides[own], sides[own == OLDER ? NEWER : OLDER], range, out_reader, err);
}

static const struct weir_slice *keys_of(const struct ice_step *step, const struct weir_batch *batch, struct weir_arena *arena)
{
    return weir_rowkeys_encode(batch, step->setup.options->primary_key, step->setup.options->nprimary_key, arena);
}

/* False if there is no room for more. */
static bool note_inserted(struct ice_step *step, const struct weir_batch *batch)
{
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_slice *keys = keys_of(step, batch, arena);
    uint64_t bytes = 0;
    for (uint32_t i = 0; i < weir_batch_rows(batch); i++) {
        bytes += keys[i].len + MAP_ENTRY_BYTES;
    }
    bool fits = step->inserted_bytes + bytes <= ICE_UPDATED_KEYS_BYTES_MAX && bytes < weir_mem_room(step->mem) && weir_mem_try_charge(step->mem, bytes);
    for (uint32_t i = 0; fits && i < weir_batch_rows(batch); i++) {
        (void)weir_hmap_put(step->inserted, keys[i], step);
    }
    step->inserted_bytes += fits ? bytes : 0;
    weir_arena_destroy(arena);
    return fits;
}

/* ICESTEP-3. A bad row is passed over here, and reported in its turn. */
static enum weir_rc find_inserted(struct ice_step *step, struct weir_error *err)
{
    step->inserted = weir_hmap_create((uint64_t)weir__ice_random_id());
    bool has_room = true;
    enum weir_rc rc = WEIR_END;
    for (size_t i = 0; has_room && rc == WEIR_END && i < step->npieces; i++) {
        struct ice_piece_reader *reader = NULL;
        rc = step->pieces[i].id.phase == ICE_ADDING ? open_piece(step, &step->pieces[i], 0, &reader, err) : WEIR_END;
        while (has_room && (rc == WEIR_OK || rc == WEIR_DATA)) {
            struct weir_batch *batch = NULL;
            int64_t next_row = 0;
            rc = weir__ice_piece_next(reader, &batch, &next_row, err);
            has_room = batch == NULL || note_inserted(step, batch);
            weir_batch_unref(batch);
        }
        weir__ice_piece_close(reader);
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* Takes a batch of rows, and gives those that need a delete as such, or NULL. */
static struct weir_batch *make_deletes(const struct ice_step *step, struct weir_batch *batch_take)
{
    struct weir_arena *arena = weir_arena_create(0);
    const struct weir_slice *keys = step->inserted != NULL ? keys_of(step, batch_take, arena) : NULL;
    const uint16_t *sel = weir_batch_sel(batch_take);
    uint16_t *rows = weir_arena_alloc(arena, weir_batch_rows(batch_take) * sizeof(*rows));
    uint32_t count = 0;
    for (uint32_t i = 0; i < weir_batch_rows(batch_take); i++) {
        rows[count] = sel != NULL ? sel[i] : (uint16_t)i;
        count += keys == NULL || weir_hmap_get(step->inserted, keys[i]) == NULL;
    }
    struct weir_batch *deletes = NULL;
    if (count > 0) {
        struct weir_column *columns = weir_arena_alloc(arena, (batch_take->ncols + 1) * sizeof(*columns));
        for (uint32_t i = 0; i < batch_take->ncols; i++) {
            columns[i] = weir_column_gather(&batch_take->cols[i], rows, count, step->mem);
        }
        struct weir_buffer *kinds = weir_buffer_create(count, step->mem);
        memset(kinds->data, WEIR_DELETE, count);
        deletes = weir_batch_make_take(batch_take->schema, columns, count, NULL, 0, kinds, step->mem);
    }
    weir_batch_unref(batch_take);
    weir_arena_destroy(arena);
    return deletes;
}

/* Opens the share's first piece that is not before the position, and moves the position there. END. */
static enum weir_rc seek(struct ice_step *step, uint32_t share, struct ice_position *position, struct weir_error *err)
{
    size_t first = 0;
    for (size_t end = step->npieces; first < end;) {
        size_t middle = first + (end - first) / 2;
        bool is_before = weir__ice_piece_compare(step->pieces[middle].id, position->piece) < 0;
        first = is_before ? middle + 1 : first;
        end = is_before ? end : middle;
    }
    while (first < step->npieces && weir__ice_piece_share(step->pieces[first].id, step->setup.shares) != share) {
        first++;
    }
    if (first == step->npieces) {
        return WEIR_END;
    }
    const struct piece *piece = &step->pieces[first];
    const struct weir_table_spec *options = step->setup.options;
    if (weir__ice_piece_compare(piece->id, position->piece) != 0) {
        position->piece = piece->id;
        position->row = 0;
    }
    bool joins_updates = piece->id.phase == ICE_DELETING && options->nprimary_key > 0 && weir_iceberg_gives_changes(options);
    if (joins_updates && step->inserted == NULL && find_inserted(step, err) != WEIR_OK) {
        return err->rc;
    }
    return open_piece(step, piece, position->row, &step->reader, err);
}

enum weir_rc weir__ice_step_read(struct ice_step *step, uint32_t share, struct ice_position *position, struct weir_batch **out_batch,
                                 struct weir_error *err)
{
    weir_assert(position->from_id == step->setup.from_id && position->to_id == step->setup.to_id);
    bool goes_on = step->reader != NULL && weir__ice_piece_compare(step->at.piece, position->piece) == 0 && step->at.row == position->row &&
                   weir__ice_piece_share(position->piece, step->setup.shares) == share;
    if (!goes_on) {
        weir__ice_piece_close(step->reader);
        step->reader = NULL;
    }
    struct weir_batch *batch = NULL;
    enum weir_rc rc = goes_on ? WEIR_OK : seek(step, share, position, err);
    if (rc != WEIR_OK) {
        return rc;
    }
    rc = weir__ice_piece_next(step->reader, &batch, &position->row, err);
    step->at = *position;
    if (rc == WEIR_END) {
        position->piece.part++;
        position->row = 0;
        rc = WEIR_OK;
    }
    if (batch != NULL && position->piece.phase == ICE_DELETING && !weir_iceberg_gives_changes(step->setup.options)) {
        weir_batch_unref(batch);
        return weir_error_set(err, WEIR_INVALID,
                              "snapshot %" PRId64 " deletes or updates rows, but the job takes only inserts from this table; declare a "
                              "PRIMARY KEY or set 'scan.changes' to 'true', and start the job anew",
                              position->to_id);
    }
    if (batch != NULL && position->piece.phase == ICE_DELETING) {
        *out_batch = make_deletes(step, batch);
    } else {
        *out_batch = batch != NULL && batch->sel != NULL ? weir_batch_compact(batch) : batch != NULL ? weir_batch_ref(batch) : NULL;
        weir_batch_unref(batch);
    }
    return rc;
}
