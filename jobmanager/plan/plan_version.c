#include "jobmanager/plan/plan_version.h"

#include "common/base/mem.h"
#include "common/base/vec.h"
#include "common/plan/spec_bucket.h"

void weir_predecessors_add(struct weir_predecessors *list, const char *savepoint_dir, uint64_t view_id, uint32_t plan_version)
{
    list->items = weir_vec_grow(list->items, &list->cap, sizeof(*list->items), list->count + 1);
    list->items[list->count++] =
        (struct weir_predecessor){savepoint_dir != NULL ? weir_strdup(savepoint_dir) : NULL, view_id, plan_version, 0};
}

struct weir_predecessor *weir_predecessors_find(const struct weir_predecessors *list, const char *savepoint_dir, uint64_t view_id)
{
    for (size_t i = 0; list != NULL && i < list->count; i++) {
        struct weir_predecessor *item = &list->items[i];
        if (item->savepoint_dir == NULL ? savepoint_dir == NULL && item->view_id == view_id
                                        : savepoint_dir != NULL && strcmp(item->savepoint_dir, savepoint_dir) == 0) {
            return item;
        }
    }
    return NULL;
}

void weir_predecessors_fini(struct weir_predecessors *list)
{
    for (size_t i = 0; i < list->count; i++) {
        weir_free(list->items[i].savepoint_dir);
    }
    weir_free(list->items);
}

uint32_t weir_plan_version_choose(const struct weir_job_settings *settings, uint64_t view_id, const struct weir_jobgraph *earlier,
                                  const struct weir_predecessors *others)
{
    uint32_t level = settings->level != 0 ? settings->level : WEIR_LEVEL_NEWEST;
    if (level < WEIR_LEVEL_0_15) {
        return 0;
    }
    if (earlier != NULL) {
        return earlier->settings.plan_version;
    }
    const struct weir_predecessor *predecessor = weir_predecessors_find(others, settings->start.dir, view_id);
    return predecessor != NULL ? predecessor->plan_version : level;
}

void weir_plan_version_inherit(struct weir_jobgraph *graph, const struct weir_jobgraph *earlier)
{
    if (earlier != NULL && earlier->settings.plan_version < graph->settings.plan_version) {
        graph->settings.plan_version = earlier->settings.plan_version;
    }
}

uint32_t weir_plan_buckets(const struct weir_jobgraph *graph, uint32_t otherwise)
{
    for (uint32_t v = 0; graph != NULL && v < graph->nvertices; v++) {
        for (uint32_t i = 0; i < graph->vertices[v].nops; i++) {
            const struct weir_opspec *op = graph->vertices[v].ops[i];
            if (op->tag == WEIR_OP_BUCKET) {
                return ((const struct weir_bucket_spec *)op->u.own)->count;
            }
        }
    }
    return otherwise;
}
