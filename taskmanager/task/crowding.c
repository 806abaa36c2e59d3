#include "taskmanager/task/crowding.h"

enum { WAIT_PER_RUN_MIN = 2, BRIEF_SLICE_NS = 250000, SHORT_SLICE_NS = 500000, NS_PER_MS = 1000000 };

void weir_crowding_init(struct weir_crowding *crowding, int64_t now_ms)
{
    *crowding = (struct weir_crowding){.row_weight = 1, .priv = {.period_began_ms = now_ms}};
}

/* CROWDING-1 */
static uint32_t weight_of(const struct weir_thread_times *sum, uint64_t period_ns)
{
    if (sum->slices == 0 || sum->waited_ns < period_ns / 2 || sum->waited_ns < WAIT_PER_RUN_MIN * sum->ran_ns) {
        return 1;
    }
    uint64_t slice_ns = sum->ran_ns / sum->slices;
    return slice_ns < BRIEF_SLICE_NS ? 3 : slice_ns < SHORT_SLICE_NS ? 2 : 1;
}

void weir_crowding_add(struct weir_crowding *crowding, const struct weir_thread_times *before, const struct weir_thread_times *now,
                       int64_t now_ms)
{
    atomic_fetch_add(&crowding->priv.ran_ns, now->ran_ns - before->ran_ns);
    atomic_fetch_add(&crowding->priv.waited_ns, now->waited_ns - before->waited_ns);
    atomic_fetch_add(&crowding->priv.slices, now->slices - before->slices);
    int64_t began_ms = atomic_load(&crowding->priv.period_began_ms), period_ms = now_ms - began_ms;
    if (period_ms >= WEIR_CROWDING_PERIOD_MS && atomic_compare_exchange_strong(&crowding->priv.period_began_ms, &began_ms, now_ms)) {
        const struct weir_thread_times sum = {.ran_ns = atomic_exchange(&crowding->priv.ran_ns, 0),
                                              .waited_ns = atomic_exchange(&crowding->priv.waited_ns, 0),
                                              .slices = atomic_exchange(&crowding->priv.slices, 0)};
        atomic_store(&crowding->row_weight, weight_of(&sum, (uint64_t)period_ms * NS_PER_MS));
    }
}
