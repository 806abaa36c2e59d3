#include "jobmanager/ha/meta_savepoints.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

static void free_text(const char *text)
{
    weir_free((char *)(uintptr_t)text);
}

static void forget_oldest(struct weir_meta_savepoints *savepoints)
{
    weir_assert(savepoints->count > 0);
    free_text(savepoints->items[0].id);
    free_text(savepoints->items[0].dir);
    free_text(savepoints->items[0].failure);
    savepoints->count--;
    memmove(savepoints->items, savepoints->items + 1, savepoints->count * sizeof(*savepoints->items));
}

void weir_meta_savepoints_fini(struct weir_meta_savepoints *savepoints)
{
    while (savepoints->count > 0) {
        forget_oldest(savepoints);
    }
    weir_free(savepoints->items);
    *savepoints = (struct weir_meta_savepoints){0};
}

static struct weir_ha_savepoint *newest_of(const struct weir_meta_savepoints *savepoints)
{
    return savepoints->count == 0 ? NULL : &savepoints->items[savepoints->count - 1];
}

const struct weir_ha_savepoint *weir_meta_savepoints_find(const struct weir_meta_savepoints *savepoints, const char *id)
{
    for (size_t i = 0; i < savepoints->count; i++) {
        if (strcmp(savepoints->items[i].id, id) == 0) {
            return &savepoints->items[i];
        }
    }
    return NULL;
}

const struct weir_ha_savepoint *weir_meta_savepoints_open(const struct weir_meta_savepoints *savepoints)
{
    const struct weir_ha_savepoint *newest = newest_of(savepoints);
    return newest != NULL && newest->status <= WEIR_SAVE_TAKEN ? newest : NULL;
}

const struct weir_ha_savepoint *weir_meta_savepoints_stop(const struct weir_meta_savepoints *savepoints)
{
    const struct weir_ha_savepoint *newest = newest_of(savepoints);
    return newest != NULL && newest->then != WEIR_SAVE_THEN_GO_ON && newest->checkpoint_id != 0 ? newest : NULL;
}

bool weir_meta_savepoints_have_halted(const struct weir_meta_savepoints *savepoints)
{
    const struct weir_ha_savepoint *stop = weir_meta_savepoints_stop(savepoints);
    return stop != NULL && !stop->reuses_checkpoint;
}

bool weir_meta_savepoints_add(struct weir_meta_savepoints *savepoints, const struct weir_ha_savepoint *request)
{
    if (request->id[0] == '\0' || weir_meta_savepoints_open(savepoints) != NULL ||
        weir_meta_savepoints_find(savepoints, request->id) != NULL) { /* SAVES-1 */
        return false;
    }
    if (savepoints->count == WEIR_META_SAVEPOINTS_MAX) {
        forget_oldest(savepoints);
    }
    struct weir_ha_savepoint copy = *request;
    copy.id = weir_strdup(request->id);
    copy.dir = weir_strdup(request->dir);
    copy.failure = weir_strdup(request->failure);
    savepoints->items = weir_vec_grow(savepoints->items, &savepoints->cap, sizeof(copy), savepoints->count + 1);
    savepoints->items[savepoints->count++] = copy;
    return true;
}

bool weir_meta_savepoints_request(struct weir_meta_savepoints *savepoints, const struct weir_ha_savepoint *request, uint64_t reusable_id)
{
    weir_assert(request->status == WEIR_SAVE_REQUESTED);
    struct weir_ha_savepoint added = *request;
    added.reuses_checkpoint &= request->then != WEIR_SAVE_THEN_GO_ON && reusable_id != 0 && request->checkpoint_id == reusable_id; /* SAVES-3 */
    added.status = added.reuses_checkpoint ? WEIR_SAVE_TAKEN : WEIR_SAVE_REQUESTED;
    added.checkpoint_id = added.reuses_checkpoint ? reusable_id : 0;
    return weir_meta_savepoints_add(savepoints, &added);
}

bool weir_meta_savepoints_mark_taken(struct weir_meta_savepoints *savepoints, const char *id, uint64_t checkpoint_id)
{
    weir_assert(checkpoint_id != 0);
    struct weir_ha_savepoint *newest = newest_of(savepoints);
    if (newest == NULL || newest->status != WEIR_SAVE_REQUESTED || strcmp(newest->id, id) != 0) {
        return false;
    }
    newest->status = WEIR_SAVE_TAKEN;
    newest->checkpoint_id = checkpoint_id;
    return true;
}

static void close_request(struct weir_ha_savepoint *request, enum weir_save_status status, const char *failure)
{
    request->status = status;
    free_text(request->failure);
    request->failure = weir_strdup(failure);
}

bool weir_meta_savepoints_close(struct weir_meta_savepoints *savepoints, const struct weir_ha_savepoint *outcome)
{
    const struct weir_ha_savepoint *request = weir_meta_savepoints_open(savepoints);
    if (request == NULL || strcmp(request->id, outcome->id) != 0 || request->checkpoint_id != outcome->checkpoint_id) {
        return false; /* SAVES-2 */
    }
    bool fits = outcome->status == WEIR_SAVE_FAILED || (outcome->status == WEIR_SAVE_DONE && request->status == WEIR_SAVE_TAKEN);
    if (fits) {
        close_request(newest_of(savepoints), outcome->status, outcome->failure);
    }
    return fits;
}

void weir_meta_savepoints_end_job(struct weir_meta_savepoints *savepoints)
{
    if (weir_meta_savepoints_open(savepoints) != NULL) {
        close_request(newest_of(savepoints), WEIR_SAVE_FAILED, "the job ended before the savepoint was complete");
    }
}
