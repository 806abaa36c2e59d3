#include "taskmanager/connectors/iceberg/ice_expiry.h"

#include "common/base/failpoint.h"
#include "taskmanager/connectors/iceberg/ice_upkeep.h"

/* Files are suspected first, and then spared if a snapshot names them. */
struct search {
    struct ice_committer *committer;
    struct weir_arena *arena;
    struct weir_hmap *suspects;  /* by place; the values are their URLs */
    struct weir_hmap *manifests; /* by place: those that spare their files */
    const char *folders[3];      /* the places of the table's own */
};

static struct search begin_search(struct ice_committer *committer)
{
    struct search search = {committer, weir_arena_create(0), weir_hmap_create(0), weir_hmap_create(0), {0}};
    const struct ice_table *table = committer->table;
    search.folders[0] = weir_arena_strdup(search.arena, weir__ice_table_data_folder(table, search.arena));
    search.folders[1] = weir_arena_strdup(search.arena, weir__ice_table_metadata_folder(table, search.arena));
    search.folders[2] = weir_arena_strdup(search.arena, table->location);
    return search;
}

static enum weir_rc end_search(struct search *search, enum weir_rc rc)
{
    for (struct weir_hmap_iter it = {0}; rc == WEIR_OK && weir_hmap_next(search->suspects, &it);) {
        weir__ice_urls_add(&search->committer->author->litter, it.value);
    }
    weir_hmap_destroy(search->suspects);
    weir_hmap_destroy(search->manifests);
    weir_arena_destroy(search->arena);
    return rc;
}

/* A table may list files that somebody has imported from elsewhere, and still needs there. */
static bool is_in_own_folder(const struct search *search, const char *url)
{
    bool is_inside = false;
    for (size_t i = 0; i < sizeof(search->folders) / sizeof(search->folders[0]); i++) {
        is_inside |= weir__ice_lies_below(url, search->folders[i]);
    }
    return is_inside;
}

/* False if it is suspected already. */
static bool suspect(struct search *search, const char *url)
{
    struct weir_slice place = weir_slice_str(weir__ice_place_of(url));
    bool is_new = weir_hmap_get(search->suspects, place) == NULL;
    if (is_new && is_in_own_folder(search, url)) {
        weir_hmap_put(search->suspects, place, weir_arena_strdup(search->arena, url));
    }
    return is_new;
}

static void spare(struct search *search, const char *url)
{
    weir_hmap_remove(search->suspects, weir_slice_str(weir__ice_place_of(url)));
}

static enum weir_rc suspect_entry(void *search, const struct ice_entry *entry, struct weir_error *err)
{
    (void)err;
    if (entry->status != ICE_DELETED) {
        (void)suspect(search, entry->file.path);
    }
    return WEIR_OK;
}

static enum weir_rc spare_entry(void *search, const struct ice_entry *entry, struct weir_error *err)
{
    (void)err;
    if (entry->status != ICE_DELETED) {
        spare(search, entry->file.path);
    }
    return WEIR_OK;
}

/* Notes the snapshot's manifests that are newer than that sequence number. */
static enum weir_rc note_manifests(struct search *search, const struct ice_snapshot *snapshot, int64_t sequence, struct weir_error *err)
{
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_manifests list = {0};
    enum weir_rc rc = weir__ice_list_read(search->committer->author->link->files, snapshot, arena, &list, err);
    for (size_t i = 0; rc == WEIR_OK && i < list.count; i++) {
        struct weir_slice place = weir_slice_str(weir__ice_place_of(list.items[i].path));
        if (list.items[i].sequence > sequence && weir_hmap_get(search->manifests, place) == NULL) {
            struct ice_manifest *manifest = weir_arena_alloc(search->arena, sizeof(*manifest));
            *manifest = list.items[i];
            manifest->path = weir_arena_strdup(search->arena, manifest->path);
            manifest->nsummaries = 0;
            manifest->key_metadata = weir_arena_slice(search->arena, manifest->key_metadata);
            weir_hmap_put(search->manifests, place, manifest);
        }
    }
    weir_arena_destroy(arena);
    return rc;
}

static enum weir_rc spare_needed(struct search *search, struct weir_error *err)
{
    const struct ice_table *table = search->committer->table;
    for (uint32_t i = 0; i < table->nsnapshots; i++) {
        spare(search, table->snapshots[i].manifest_list != NULL ? table->snapshots[i].manifest_list : "");
    }
    for (struct weir_hmap_iter it = {0}; weir_hmap_count(search->suspects) > 0 && weir_hmap_next(search->manifests, &it);) {
        const struct ice_manifest *manifest = it.value;
        spare(search, manifest->path);
        if (weir__ice_manifest_each(search->committer->author->link->files, manifest, spare_entry, search, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

/* --- expiry --- */

/* Another engine may have expired the same snapshot, and removed some of its files. */
static enum weir_rc suspect_snapshot(struct search *search, const struct ice_snapshot *snapshot, struct weir_error *err)
{
    struct ice_files *files = search->committer->author->link->files;
    struct weir_arena *arena = weir_arena_create(0);
    struct ice_manifests list = {0};
    enum weir_rc rc = weir__ice_list_read(files, snapshot, arena, &list, err);
    for (size_t i = 0; (rc == WEIR_OK || rc == WEIR_NOT_FOUND) && i < list.count; i++) {
        const struct ice_manifest *manifest = &list.items[i];
        if (weir_hmap_get(search->manifests, weir_slice_str(weir__ice_place_of(manifest->path))) == NULL &&
            suspect(search, manifest->path)) {
            rc = weir__ice_manifest_each(files, manifest, suspect_entry, search, err);
        }
    }
    (void)suspect(search, snapshot->manifest_list);
    weir_arena_destroy(arena);
    return rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}

/* The snapshots are in the order of their sequence numbers. */
static enum weir_rc find_expired_files(struct search *search, const struct ice_snapshot *old, uint32_t count, struct weir_error *err)
{
    const struct ice_table *table = search->committer->table;
    for (uint32_t i = 0; i < table->nsnapshots; i++) {
#ifdef WEIR_FAILPOINTS
        if (weir_failpoint_is("iceberg.no_guards") && &table->snapshots[i] != search->committer->view.base) {
            continue;
        }
#endif
        if (weir__ice_guards_files(table, &table->snapshots[i], old[count - 1].sequence) &&
            note_manifests(search, &table->snapshots[i], -1, err) != WEIR_OK) {
            return err->rc;
        }
    }
    for (uint32_t i = 0; i < count; i++) {
        if (old[i].manifest_list != NULL && weir__ice_table_snapshot(table, old[i].id) == NULL &&
            suspect_snapshot(search, &old[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    return spare_needed(search, err);
}

enum weir_rc weir__ice_expire(struct ice_committer *committer, struct weir_error *err)
{
    struct ice_author *author = committer->author;
    struct search search = begin_search(committer);
    struct ice_change change = {.branch = committer->claim.branch};
    uint32_t count =
        weir__ice_choose_expiry(committer->table, weir_clock_wall_ms(author->ctx->clock), search.arena, &change.removed_snapshots);
    if (count == 0) {
        return end_search(&search, WEIR_OK);
    }
    change.nremoved_snapshots = count;
    struct ice_snapshot *old = weir_arena_alloc(search.arena, count * sizeof(*old));
    for (uint32_t i = 0; i < count; i++) {
        old[i] = *weir__ice_table_snapshot(committer->table, change.removed_snapshots[i]);
        old[i].manifest_list = old[i].manifest_list != NULL ? weir_arena_strdup(search.arena, old[i].manifest_list) : NULL;
        old[i].summary = (struct ice_pairs){0};
    }
    bool is_conflict = false;
    enum weir_rc answer = weir__ice_author_commit(author, committer->table, &change, &is_conflict, err);
    struct weir_error refusal = *err;
    if (weir__ice_committer_load(committer, err) != WEIR_OK) {
        return end_search(&search, err->rc);
    }
    if (weir__ice_table_snapshot(committer->table, old[0].id) != NULL) {
        *err = refusal;
        return end_search(&search, answer);
    }
    return end_search(&search, find_expired_files(&search, old, count, err));
}

/* --- orphans --- */

static void suspect_object(void *ctx, const struct weir_store_object *object)
{
    struct search *search = ctx;
    const struct ice_committer *committer = search->committer;
    int64_t epoch = 0, sequence = 0;
    if (weir__ice_name_parse(committer->claim.sink, object->name, &epoch, &sequence) && epoch < committer->author->epoch &&
        sequence >= committer->inherited_sequence) {
        (void)suspect(search, object->name);
    }
}

enum weir_rc weir__ice_find_orphans(struct ice_committer *committer, struct weir_error *err)
{
    const struct ice_table *table = committer->table;
    struct search search = begin_search(committer);
    enum weir_rc rc = WEIR_OK;
    for (size_t i = 0; rc == WEIR_OK && i < 2; i++) {
        rc = weir__ice_list(committer->author->link->files, search.folders[i], suspect_object, &search, err);
    }
    for (uint32_t i = 0; rc == WEIR_OK && weir_hmap_count(search.suspects) > 0 && i < table->nsnapshots; i++) {
        if (table->snapshots[i].sequence > committer->inherited_sequence) {
            rc = note_manifests(&search, &table->snapshots[i], committer->inherited_sequence, err);
        }
    }
    return end_search(&search, rc == WEIR_OK ? spare_needed(&search, err) : rc);
}
