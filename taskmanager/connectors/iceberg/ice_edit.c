#include "taskmanager/connectors/iceberg/ice_edit.h"

#include "common/base/vec.h"

#include <inttypes.h>
#include <strings.h>

enum { SMALL_ENTRIES_MAX = 500, SMALL_MANIFESTS_MAX = 10, MANIFEST_ENTRIES = 2000 };

struct ice_edit *weir__ice_edit_create(void)
{
    struct ice_edit *edit = weir_malloc(sizeof(*edit));
    *edit = (struct ice_edit){.arena = weir_arena_create(0), .removed = weir_hmap_create(0)};
    return edit;
}

void weir__ice_edit_destroy(struct ice_edit *edit, struct ice_author *author)
{
    if (edit == NULL) {
        return;
    }
    if (author != NULL) {
        weir__ice_urls_move(&edit->written, &author->litter);
    }
    weir__ice_urls_fini(&edit->written);
    weir_hmap_destroy(edit->removed);
    weir_arena_destroy(edit->arena);
    weir_free(edit->added);
    weir_free(edit->summary);
    weir_free(edit);
}

void weir__ice_edit_add(struct ice_edit *edit, const struct ice_file *file)
{
    edit->added = weir_vec_grow(edit->added, &edit->added_cap, sizeof(*edit->added), edit->nadded + 1);
    edit->added[edit->nadded++] = weir__ice_file_copy(file, edit->arena);
}

void weir__ice_edit_remove(struct ice_edit *edit, const char *path)
{
    weir_hmap_put(edit->removed, weir_slice_str(path), edit);
}

void weir__ice_edit_remove_deletes(struct ice_edit *edit, const struct ice_live_file *file)
{
    for (const struct ice_entry_list *item = file->deletes; item != NULL; item = item->next) {
        weir__ice_edit_remove(edit, item->entry->file.path);
    }
}

void weir__ice_edit_remove_data(struct ice_edit *edit, const struct ice_live_file *file)
{
    weir__ice_edit_remove(edit, file->entry->file.path);
    weir__ice_edit_remove_deletes(edit, file);
}

bool weir__ice_edit_removes(const struct ice_edit *edit, const char *path)
{
    return weir_hmap_get(edit->removed, weir_slice_str(path)) != NULL;
}

void weir__ice_edit_note(struct ice_edit *edit, const char *key, const char *value)
{
    edit->summary = weir_vec_grow(edit->summary, &edit->summary_cap, sizeof(*edit->summary), edit->nsummary + 1);
    edit->summary[edit->nsummary++] = (struct ice_pair){weir_arena_strdup(edit->arena, key), weir_arena_strdup(edit->arena, value)};
}

/* --- manifests --- */

/* The files of one kind share manifests. */
struct kind {
    int32_t spec_id;
    bool has_deletes;
};

struct writing {
    struct ice_edit *edit;
    const struct ice_author *author;
    const struct ice_view *view;
    struct ice_snapshot snapshot;
    struct ice_manifests list;
    size_t list_cap;
    struct ice_totals added, removed;
    struct kind kind;           /* of the entries */
    struct ice_entries entries; /* of the next manifest */
    size_t entries_cap;
    struct weir_arena *entries_arena;
};

static struct kind kind_of_manifest(const struct ice_manifest *manifest)
{
    return (struct kind){manifest->spec_id, manifest->has_deletes};
}

static struct kind kind_of_file(const struct ice_file *file)
{
    return (struct kind){file->spec_id, file->content != ICE_DATA};
}

static bool is_same_kind(struct kind a, struct kind b)
{
    return a.spec_id == b.spec_id && a.has_deletes == b.has_deletes;
}

static void list_manifest(struct writing *writing, const struct ice_manifest *manifest)
{
    writing->list.items = weir_vec_grow(writing->list.items, &writing->list_cap, sizeof(*manifest), writing->list.count + 1);
    writing->list.items[writing->list.count++] = *manifest;
}

static enum weir_rc end_manifest(struct writing *writing, struct weir_error *err)
{
    if (writing->entries.count == 0) {
        return WEIR_OK;
    }
    const struct ice_table *table = writing->view->table;
    struct ice_manifest manifest = {.path = weir__ice_name_metadata(writing->author, table, &writing->edit->written),
                                    .spec_id = writing->kind.spec_id,
                                    .has_deletes = writing->kind.has_deletes,
                                    .snapshot_id = writing->snapshot.id,
                                    .sequence = writing->snapshot.sequence};
    struct weir_buf bytes = {0};
    enum weir_rc rc = weir__ice_manifest_encode(table, writing->entries, writing->edit->arena, &manifest, &bytes, err);
    if (rc == WEIR_OK) {
        rc = weir__ice_put(writing->author->link->files, manifest.path, weir_buf_slice(&bytes), err);
        list_manifest(writing, &manifest);
    }
    weir_buf_fini(&bytes);
    writing->entries.count = 0;
    weir_arena_reset(writing->entries_arena);
    return rc;
}

static void count_file(struct ice_totals *totals, const struct ice_file *file)
{
    totals->files[file->content]++;
    totals->rows[file->content] = (int64_t)((uint64_t)totals->rows[file->content] + (uint64_t)file->rows);
    totals->bytes = (int64_t)((uint64_t)totals->bytes + (uint64_t)file->bytes);
}

static enum weir_rc put_entry(struct writing *writing, const struct ice_entry *entry, struct weir_error *err)
{
    struct ice_entries *entries = &writing->entries;
    entries->items = weir_vec_grow(entries->items, &writing->entries_cap, sizeof(*entry), entries->count + 1);
    entries->items[entries->count] = *entry;
    entries->items[entries->count++].file = weir__ice_file_copy(&entry->file, writing->entries_arena);
    return entries->count >= MANIFEST_ENTRIES ? end_manifest(writing, err) : WEIR_OK;
}

static enum weir_rc carry_entry(void *ctx, const struct ice_entry *entry, struct weir_error *err)
{
    struct writing *writing = ctx;
    if (entry->status == ICE_DELETED) {
        return WEIR_OK;
    }
    struct ice_entry carried = *entry;
    carried.status = ICE_EXISTING;
    if (weir__ice_edit_removes(writing->edit, entry->file.path)) {
        carried.status = ICE_DELETED;
        carried.snapshot_id = writing->snapshot.id;
        count_file(&writing->removed, &entry->file);
    }
    return put_entry(writing, &carried, err);
}

static bool must_rewrite(const struct writing *writing, size_t number)
{
    const struct ice_manifest *manifest = &writing->view->manifests.items[number];
    const struct ice_entries *entries = &writing->view->entries[number];
    for (int status = ICE_EXISTING; status <= ICE_DELETED; status++) {
        if (manifest->files[status] == ICE_UNKNOWN || manifest->rows[status] == ICE_UNKNOWN) { /* it is of format 1 */
            return true;
        }
    }
    for (size_t i = 0; weir_hmap_count(writing->edit->removed) > 0 && i < entries->count; i++) {
        if (weir__ice_edit_removes(writing->edit, entries->items[i].file.path)) {
            return true;
        }
    }
    return false;
}

static bool is_small(const struct writing *writing, size_t number)
{
    size_t count = writing->view->entries[number].count;
    return is_same_kind(kind_of_manifest(&writing->view->manifests.items[number]), writing->kind) && count > 0 &&
           count <= SMALL_ENTRIES_MAX;
}

static bool merges_small_ones(const struct writing *writing)
{
    const struct ice_view *view = writing->view;
    const char *is_enabled = weir__ice_pairs_get(view->table->properties, "commit.manifest-merge.enabled");
    size_t count = 0;
    for (size_t i = 0; i < view->manifests.count; i++) {
        count += is_small(writing, i);
    }
    return count >= SMALL_MANIFESTS_MAX && writing->kind.spec_id == view->table->spec->id &&
           (is_enabled == NULL || strcasecmp(is_enabled, "false") != 0);
}

/* Lists or writes all manifests of one kind. One without a live file is left out. */
static enum weir_rc write_kind(struct writing *writing, struct kind kind, struct weir_error *err)
{
    const struct ice_view *view = writing->view;
    writing->kind = kind;
    for (size_t i = 0; i < writing->edit->nadded; i++) {
        const struct ice_entry entry = {ICE_ADDED, writing->snapshot.id, ICE_INHERITED, ICE_INHERITED, writing->edit->added[i]};
        if (is_same_kind(kind_of_file(&entry.file), kind) && put_entry(writing, &entry, err) != WEIR_OK) {
            return err->rc;
        }
    }
    bool merges = merges_small_ones(writing);
    for (size_t i = 0; i < view->manifests.count; i++) {
        const struct ice_manifest *manifest = &view->manifests.items[i];
        if (!is_same_kind(kind_of_manifest(manifest), kind) || view->entries[i].count == 0) {
            continue;
        }
        if (!must_rewrite(writing, i) && !(merges && is_small(writing, i))) {
            list_manifest(writing, manifest);
        } else if (weir__ice_manifest_each(writing->author->link->files, manifest, carry_entry, writing, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return end_manifest(writing, err);
}

static enum weir_rc write_manifests(struct writing *writing, struct weir_error *err)
{
    const struct ice_edit *edit = writing->edit;
    size_t count = edit->nadded + writing->view->manifests.count, ndone = 0;
    struct kind *done = weir_arena_alloc(edit->arena, (count + 1) * sizeof(*done));
    for (size_t i = 0; i < count; i++) {
        done[ndone] =
            i < edit->nadded ? kind_of_file(&edit->added[i]) : kind_of_manifest(&writing->view->manifests.items[i - edit->nadded]);
        size_t first = 0;
        while (!is_same_kind(done[first], done[ndone])) {
            first++;
        }
        if (first == ndone && write_kind(writing, done[ndone++], err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

/* --- the summary --- */

static const char *operation_of(const struct writing *writing)
{
    const struct ice_totals *added = &writing->added, *removed = &writing->removed;
    if (writing->edit->keeps_rows) {
        return "replace";
    }
    if (added->files[ICE_POSITION_DELETES] == 0 && removed->files[ICE_DATA] == 0) {
        return "append";
    }
    return added->files[ICE_DATA] == 0 ? "delete" : "overwrite";
}

/* The names are those of Iceberg's specification. */
static void note_counts(struct writing *writing, const char *added_key, const char *removed_key, const char *total_key, int64_t added,
                        int64_t removed, int64_t before)
{
    struct ice_edit *edit = writing->edit;
    if (added != 0) {
        weir__ice_edit_note(edit, added_key, weir_arena_fmt(edit->arena, "%" PRId64, added));
    }
    if (removed != 0) {
        weir__ice_edit_note(edit, removed_key, weir_arena_fmt(edit->arena, "%" PRId64, removed));
    }
    weir__ice_edit_note(edit, total_key, weir_arena_fmt(edit->arena, "%" PRIu64, (uint64_t)before + (uint64_t)added - (uint64_t)removed));
}

static int64_t delete_files(const struct ice_totals *totals)
{
    return totals->files[ICE_POSITION_DELETES] + totals->files[ICE_EQUALITY_DELETES];
}

static void sum_up(struct writing *writing)
{
    static const char *const row_keys[][3] = {
        [ICE_DATA] = {"added-records", "deleted-records", "total-records"},
        [ICE_POSITION_DELETES] = {"added-position-deletes", "removed-position-deletes", "total-position-deletes"},
        [ICE_EQUALITY_DELETES] = {"added-equality-deletes", "removed-equality-deletes", "total-equality-deletes"},
    };
    struct ice_edit *edit = writing->edit;
    const struct ice_totals *added = &writing->added, *removed = &writing->removed, *before = &writing->view->totals;
    for (size_t i = 0; i < edit->nadded; i++) {
        count_file(&writing->added, &edit->added[i]);
    }
    weir__ice_edit_note(edit, "operation", operation_of(writing));
    note_counts(writing, "added-data-files", "deleted-data-files", "total-data-files", added->files[ICE_DATA], removed->files[ICE_DATA],
                before->files[ICE_DATA]);
    note_counts(writing, "added-delete-files", "removed-delete-files", "total-delete-files", delete_files(added), delete_files(removed),
                delete_files(before));
    note_counts(writing, "added-files-size", "removed-files-size", "total-files-size", added->bytes, removed->bytes, before->bytes);
    for (int content = ICE_DATA; content <= ICE_EQUALITY_DELETES; content++) {
        const char *const *keys = row_keys[content];
        note_counts(writing, keys[0], keys[1], keys[2], added->rows[content], removed->rows[content], before->rows[content]);
    }
    writing->snapshot.summary = (struct ice_pairs){edit->summary, (uint32_t)edit->nsummary};
}

enum weir_rc weir__ice_edit_write(struct ice_edit *edit, const struct ice_author *author, const struct ice_view *view,
                                  struct ice_snapshot *out_snapshot, struct weir_error *err)
{
    struct writing writing = {
        .edit = edit,
        .author = author,
        .view = view,
        .snapshot = {.id = weir__ice_random_id(),
                     .parent_id = view->base != NULL ? view->base->id : ICE_NO_SNAPSHOT,
                     .sequence = view->table->last_sequence + 1,
                     .schema_id = view->table->schema->id,
                     .manifest_list = weir__ice_name_metadata(author, view->table, &edit->written)},
        .entries_arena = weir_arena_create(0),
    };
    struct weir_buf bytes = {0};
    enum weir_rc rc = write_manifests(&writing, err);
    if (rc == WEIR_OK) {
        rc = weir__ice_list_encode(&writing.snapshot, writing.list, &bytes, err);
    }
    if (rc == WEIR_OK) {
        rc = weir__ice_put(author->link->files, writing.snapshot.manifest_list, weir_buf_slice(&bytes), err);
    }
    if (rc == WEIR_OK) {
        sum_up(&writing);
        *out_snapshot = writing.snapshot;
    }
    weir_buf_fini(&bytes);
    weir_free(writing.list.items);
    weir_free(writing.entries.items);
    weir_arena_destroy(writing.entries_arena);
    return rc;
}
