#include "jobmanager/daemon/services/jm_tables.h"

#include "common/base/hash.h"
#include "common/base/mem.h"
#include "common/catalog/copy_marks.h"
#include "common/plan/spec_checksums.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_health.h"
#include "common/plan/table_status.h"
#include "jobmanager/daemon/jm_internal.h"
#include "proto/books.h"

struct weir_jm_tables {
    struct weir_hmap *entries; /* by job id */
};

/* Views are made far more often than checkpoints, so the decoded tables are kept. */
struct entry {
    uint64_t books_hash;
    struct weir_table_status *tables;
    uint32_t count;
};

/* False if the graph has no such table. */
static bool add_names(struct weir_table_status *status, const struct weir_jobgraph *graph, struct weir_arena *arena)
{
    if (status->vertex >= graph->nvertices) {
        return false;
    }
    const struct weir_opspec *source = graph->vertices[status->vertex].ops[0],
                             *checksummed = weir_checksummed_at(graph, status->vertex).sink;
    if (checksummed != NULL) {
        weir_table_health_set_text(status->name, sizeof(status->name), checksummed->u.io.table->name);
        return true;
    }
    if (source->tag != WEIR_OP_SOURCE || status->member >= source->u.io.table->nmembers) {
        return false;
    }
    const struct weir_opspec *sink = weir_merge_find_target(graph, status->vertex, status->member, arena).sink;
    weir_table_health_set_text(status->name, sizeof(status->name), source->u.io.table->members[status->member]->name);
    weir_table_health_set_text(status->target, sizeof(status->target), sink != NULL ? sink->u.io.table->name : "");
    status->is_rebuilding = sink != NULL && weir_copy_rebuild_of(sink->u.io.table) == WEIR_REBUILD_FILL;
    return true;
}

static void decode(struct entry *entry, struct weir_slice bytes, const struct weir_jobgraph *graph)
{
    struct weir_books books;
    struct weir_error ignored;
    uint32_t count = 0;
    weir_free(entry->tables);
    entry->tables = weir_books_decode(bytes, &books, &ignored) == WEIR_OK ? weir_table_status_list_copy(&books.news, &count) : NULL;
    entry->count = 0;
    struct weir_arena *arena = weir_arena_create(0);
    for (uint32_t i = 0; i < count; i++) {
        entry->tables[entry->count] = entry->tables[i];
        entry->count += add_names(&entry->tables[entry->count], graph, arena);
    }
    weir_arena_destroy(arena);
    weir_books_fini(&books);
}

void weir_jm_tables_show(struct weir_jm *jm, struct weir_job_view *view)
{
    if (weir_job_state_terminal(view->state) || !weir_job_may_verify(view->graph)) {
        return;
    }
    struct entry *entry = weir_hmap_get(jm->tables->entries, weir_slice_str(view->id));
    if (entry == NULL) {
        entry = weir_calloc(1, sizeof(*entry));
        (void)weir_hmap_put(jm->tables->entries, weir_slice_str(view->id), entry);
    }
    struct weir_slice books = weir_jm_job_books(jm, view->id);
    uint64_t hash = weir_hash_slice(books, 0);
    if (hash != entry->books_hash) {
        entry->books_hash = hash;
        decode(entry, books, view->graph);
    }
    view->tables = entry->tables;
    view->ntables = entry->count;
}

static void forget_entries(struct weir_jm *jm, bool all)
{
    for (struct weir_hmap_iter it = {0}; weir_hmap_next(jm->tables->entries, &it);) {
        const struct weir_meta_job *job = all ? NULL : weir_meta_job(weir_dispatcher_meta(jm->dispatcher), it.key);
        if (job == NULL || weir_meta_terminal(job->state)) {
            weir_free(((struct entry *)it.value)->tables);
            weir_free(weir_hmap_remove(jm->tables->entries, it.key));
        }
    }
}

static void tables_tick(struct weir_jm *jm)
{
    forget_entries(jm, false);
}

static enum weir_rc tables_init(struct weir_jm *jm, struct weir_error *err)
{
    (void)err;
    jm->tables->entries = weir_hmap_create(0);
    return WEIR_OK;
}

static void tables_fini(struct weir_jm *jm)
{
    forget_entries(jm, true);
    weir_hmap_destroy(jm->tables->entries);
}

const struct weir_jm_service weir__jm_tables_service = {
    .state_bytes = sizeof(struct weir_jm_tables),
    .init = tables_init,
    .tick = tables_tick,
    .fini = tables_fini,
};
