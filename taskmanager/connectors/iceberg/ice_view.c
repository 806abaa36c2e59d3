#include "taskmanager/connectors/iceberg/ice_view.h"

#include "common/base/vec.h"
#include "taskmanager/connectors/iceberg/ice_run.h"

enum { MANIFEST_ARENA_BYTES = 2048, MAP_BYTES_PER_FILE = 256 };

/* The live entries of a manifest. */
struct known {
    struct weir_arena *arena;
    struct ice_entries entries;
    size_t cap;
    bool is_listed;
};

static void known_destroy(struct known *known)
{
    weir_arena_destroy(known->arena);
    weir_free(known->entries.items);
    weir_free(known);
}

static void forget_manifests(struct ice_view *view, bool spares_listed)
{
    for (struct weir_hmap_iter it = {0}; view->priv.manifests != NULL && weir_hmap_next(view->priv.manifests, &it);) {
        struct known *known = it.value;
        if (spares_listed && known->is_listed) {
            known->is_listed = false;
        } else {
            weir_hmap_remove(view->priv.manifests, it.key);
            known_destroy(known);
        }
    }
}

void weir__ice_view_fini(struct ice_view *view)
{
    forget_manifests(view, false);
    weir_hmap_destroy(view->priv.manifests);
    weir_hmap_destroy(view->priv.files);
    weir_arena_destroy(view->priv.arena);
    weir__ice_charge(view->priv.mem, &view->priv.charged_bytes, 0);
    *view = (struct ice_view){0};
}

static enum weir_rc keep_entry(void *ctx, const struct ice_entry *entry, struct weir_error *err)
{
    (void)err;
    struct known *known = ctx;
    if (entry->status == ICE_DELETED) {
        return WEIR_OK;
    }
    struct ice_entry lean = *entry;
    struct weir_slice target = entry->file.content == ICE_POSITION_DELETES ? weir__ice_file_target(&entry->file) : weir_slice(NULL, 0);
    lean.file.nstatistics = lean.file.nsplit_offsets = 0;
    lean.file.referenced_path = NULL;
    lean.file = weir__ice_file_copy(&lean.file, known->arena);
    lean.file.referenced_path = target.len > 0 ? weir_arena_strndup(known->arena, target.data, target.len) : NULL;
    known->entries.items = weir_vec_grow(known->entries.items, &known->cap, sizeof(lean), known->entries.count + 1);
    known->entries.items[known->entries.count++] = lean;
    return WEIR_OK;
}

static enum weir_rc read_manifests(struct ice_view *view, struct ice_files *files, uint64_t *out_bytes, struct weir_error *err)
{
    struct ice_entries *entries = weir_arena_zalloc(view->priv.arena, (view->manifests.count + 1) * sizeof(*entries));
    view->entries = entries;
    for (size_t i = 0; i < view->manifests.count; i++) {
        const struct ice_manifest *manifest = &view->manifests.items[i];
        struct known *known = weir_hmap_get(view->priv.manifests, weir_slice_str(manifest->path));
        if (known == NULL) {
            known = weir_calloc(1, sizeof(*known));
            known->arena = weir_arena_create(MANIFEST_ARENA_BYTES);
            if (weir__ice_manifest_each(files, manifest, keep_entry, known, err) != WEIR_OK) {
                known_destroy(known);
                return err->rc;
            }
            weir_hmap_put(view->priv.manifests, weir_slice_str(manifest->path), known);
        }
        known->is_listed = true;
        entries[i] = known->entries;
        *out_bytes += weir_arena_used_bytes(known->arena) + known->cap * sizeof(*known->entries.items);
    }
    forget_manifests(view, true);
    return WEIR_OK;
}

/* The numbers come from outside, so a sum may wrap around, which only spoils a summary. */
static void add_up(int64_t *sum, int64_t number)
{
    *sum = (int64_t)((uint64_t)*sum + (uint64_t)number);
}

static void prepend(struct ice_view *view, const struct ice_entry_list **list, const struct ice_entry *entry)
{
    struct ice_entry_list *item = weir_arena_alloc(view->priv.arena, sizeof(*item));
    *item = (struct ice_entry_list){entry, *list};
    *list = item;
}

static void add_data(struct ice_view *view, const struct ice_entry *entry)
{
    if (weir__ice_view_find(view, entry->file.path) != NULL) {
        view->has_twins = true;
        return;
    }
    view->files[view->nfiles] = (struct ice_live_file){.entry = entry};
    weir_hmap_put(view->priv.files, weir_slice_str(entry->file.path), &view->files[view->nfiles++]);
}

static void add_deletes(struct ice_view *view, const struct ice_entry *entry)
{
    const char *target = entry->file.referenced_path;
    struct ice_live_file *file = target != NULL ? weir_hmap_get(view->priv.files, weir_slice_str(target)) : NULL;
    if (target == NULL) {
        prepend(view, &view->shared_deletes, entry);
    } else if (file == NULL) {
        prepend(view, &view->dangling_deletes, entry);
    } else if (entry->sequence >= file->entry->sequence) {
        prepend(view, &file->deletes, entry);
        add_up(&file->deleted_rows, entry->file.rows);
    }
}

static void add_all(struct ice_view *view, enum ice_content content)
{
    for (size_t i = 0; i < view->manifests.count; i++) {
        for (size_t j = 0; j < view->entries[i].count; j++) {
            const struct ice_entry *entry = &view->entries[i].items[j];
            if (entry->file.content != content) {
                continue;
            }
            view->totals.files[content]++;
            add_up(&view->totals.rows[content], entry->file.rows);
            add_up(&view->totals.bytes, entry->file.bytes);
            if (content == ICE_DATA) {
                add_data(view, entry);
            } else if (content == ICE_POSITION_DELETES) {
                add_deletes(view, entry);
            }
        }
    }
}

enum weir_rc weir__ice_view_update(struct ice_view *view, struct ice_files *files, const struct ice_table *table, const char *branch,
                                   struct weir_error *err)
{
    const struct ice_snapshot *head = weir__ice_table_head(table, branch);
    *view =
        (struct ice_view){.table = table, .base = head != NULL ? head : weir__ice_table_head(table, ICE_MAIN_BRANCH), .priv = view->priv};
    weir_arena_destroy(view->priv.arena);
    weir_hmap_destroy(view->priv.files);
    view->priv.arena = weir_arena_create(0);
    view->priv.files = weir_hmap_create(0);
    view->priv.manifests = view->priv.manifests != NULL ? view->priv.manifests : weir_hmap_create(0);
    view->priv.mem = weir_client_ctx(weir__ice_files_client(files))->mem;
    uint64_t bytes = 0;
    if ((view->base != NULL && weir__ice_list_read(files, view->base, view->priv.arena, &view->manifests, err) != WEIR_OK) ||
        read_manifests(view, files, &bytes, err) != WEIR_OK) {
        return err->rc;
    }
    size_t count = 0;
    for (size_t i = 0; i < view->manifests.count; i++) {
        count += view->entries[i].count;
    }
    view->files = weir_arena_alloc(view->priv.arena, (count + 1) * sizeof(*view->files));
    add_all(view, ICE_DATA);
    add_all(view, ICE_POSITION_DELETES);
    add_all(view, ICE_EQUALITY_DELETES);
    bytes += weir_arena_used_bytes(view->priv.arena) + view->nfiles * MAP_BYTES_PER_FILE;
    weir__ice_charge(view->priv.mem, &view->priv.charged_bytes, bytes);
    return WEIR_OK;
}

const struct ice_live_file *weir__ice_view_find(const struct ice_view *view, const char *path)
{
    return weir_hmap_get(view->priv.files, weir_slice_str(path));
}

bool weir__ice_deletes_may_apply(const struct ice_entry *deletes, const struct ice_entry *data)
{
    return deletes->sequence >= data->sequence && deletes->file.spec_id == data->file.spec_id &&
           weir_slice_eq(deletes->file.partition, data->file.partition);
}
