#include "jobmanager/job/drain_state.h"

#include <stddef.h>

static const struct arrow {
    enum weir_drain_state from;
    enum weir_drain_event event;
    enum weir_drain_state to;
} arrows[] = {
    {WEIR_DRAIN_IDLE, WEIR_DRAIN_ON_OWED, WEIR_DRAIN_PLACING},
    {WEIR_DRAIN_IDLE, WEIR_DRAIN_ON_BEGUN, WEIR_DRAIN_RUNNING},
    {WEIR_DRAIN_PLACING, WEIR_DRAIN_ON_BEGUN, WEIR_DRAIN_RUNNING},
    {WEIR_DRAIN_PLACING, WEIR_DRAIN_ON_DROPPED, WEIR_DRAIN_IDLE},
    {WEIR_DRAIN_RUNNING, WEIR_DRAIN_ON_OWED, WEIR_DRAIN_PLACING},
    {WEIR_DRAIN_RUNNING, WEIR_DRAIN_ON_STOPPED, WEIR_DRAIN_IDLE},
    {WEIR_DRAIN_RUNNING, WEIR_DRAIN_ON_FAILED, WEIR_DRAIN_ENDING},
    {WEIR_DRAIN_RUNNING, WEIR_DRAIN_ON_DAMAGED, WEIR_DRAIN_HOPELESS},
    {WEIR_DRAIN_RUNNING, WEIR_DRAIN_ON_DROPPED, WEIR_DRAIN_IDLE},
    {WEIR_DRAIN_ENDING, WEIR_DRAIN_ON_OWED, WEIR_DRAIN_PAUSING},
    {WEIR_DRAIN_ENDING, WEIR_DRAIN_ON_DROPPED, WEIR_DRAIN_IDLE},
    {WEIR_DRAIN_PAUSING, WEIR_DRAIN_ON_TICK, WEIR_DRAIN_PLACING},
    {WEIR_DRAIN_PAUSING, WEIR_DRAIN_ON_DROPPED, WEIR_DRAIN_IDLE},
};

static int64_t next_pause_ms(int64_t last_ms)
{
    int64_t next_ms = last_ms == 0 ? WEIR_DRAIN_PAUSE_MIN_MS : 2 * last_ms;
    return next_ms < WEIR_DRAIN_PAUSE_MAX_MS ? next_ms : WEIR_DRAIN_PAUSE_MAX_MS;
}

static const struct arrow *find_arrow(enum weir_drain_state from, enum weir_drain_event event)
{
    for (size_t i = 0; i < sizeof(arrows) / sizeof(arrows[0]); i++) {
        if (arrows[i].from == from && arrows[i].event == event) {
            return &arrows[i];
        }
    }
    return NULL;
}

void weir_drain_move(struct weir_drain *drain, enum weir_drain_event event, int64_t now_ms)
{
    const struct arrow *arrow = find_arrow(drain->state, event);
    if (arrow == NULL || (event == WEIR_DRAIN_ON_TICK && now_ms < drain->retry_at_ms)) {
        return;
    }
    drain->state = arrow->to;
    if (drain->state == WEIR_DRAIN_IDLE) {
        *drain = (struct weir_drain){.state = WEIR_DRAIN_IDLE};
    } else if (drain->state == WEIR_DRAIN_PAUSING) {
        drain->pause_ms = next_pause_ms(drain->pause_ms);
        drain->retry_at_ms = now_ms + drain->pause_ms;
    }
}

int64_t weir_drain_deadline_ms(const struct weir_drain *drain)
{
    return drain->state == WEIR_DRAIN_PAUSING ? drain->retry_at_ms : INT64_MAX;
}
