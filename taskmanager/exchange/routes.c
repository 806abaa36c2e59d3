#include "taskmanager/exchange/routes.h"

#include "common/base/assert.h"
#include "common/plan/spec_hosted.h"

const struct weir_route *weir_routes_find(const struct weir_batch *batch, uint32_t port, uint32_t consumers, struct weir_arena *arena)
{
    weir_assert(batch->sel == NULL);
    const uint32_t *ports = WEIR_COLUMN_VALUES(&batch->cols[WEIR_HOSTED_PORT], const uint32_t);
    const int32_t *targets = WEIR_COLUMN_VALUES(&batch->cols[WEIR_HOSTED_TARGET], const int32_t);
    struct weir_route *routes = weir_arena_zalloc(arena, consumers * sizeof(*routes));
    uint32_t for_all = 0;
    for (uint32_t row = 0; row < batch->nrows; row++) {
        if (ports[row] == port && targets[row] == WEIR_HOSTED_ALL_TARGETS) {
            for_all++;
        } else if (ports[row] == port) {
            weir_assert((uint32_t)targets[row] < consumers);
            routes[targets[row]].count++;
        }
    }
    for (uint32_t to = 0; to < consumers; to++) {
        routes[to] = (struct weir_route){.rows = weir_arena_alloc(arena, (routes[to].count + for_all + 1) * sizeof(uint16_t))};
    }
    for (uint32_t row = 0; row < batch->nrows; row++) {
        if (ports[row] != port) {
            continue;
        }
        bool is_for_all = targets[row] == WEIR_HOSTED_ALL_TARGETS;
        uint32_t first = is_for_all ? 0 : (uint32_t)targets[row], end = is_for_all ? consumers : first + 1;
        for (uint32_t to = first; to < end; to++) {
            routes[to].rows[routes[to].count++] = (uint16_t)row;
        }
    }
    return routes;
}
