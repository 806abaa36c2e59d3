/* Sorts the output of a hosted chain by the subtasks that get it (HOSTED-2). Pure; any thread. */
#ifndef WEIR_TASKMANAGER_EXCHANGE_ROUTES_H
#define WEIR_TASKMANAGER_EXCHANGE_ROUTES_H

#include "common/base/arena.h"
#include "common/data/batch.h"

/* The rows for one consumer, in ascending order. */
struct weir_route {
    uint16_t *rows;
    uint32_t count;
};

/* Returns a route for each consumer of the port, in the arena. The batch has no selection, and the
 * targets of that port's rows exist. */
const struct weir_route *weir_routes_find(const struct weir_batch *batch, uint32_t port, uint32_t consumers, struct weir_arena *arena);

#endif
