#include "common/runtime/debloat.h"

#include "common/base/assert.h"
#include "common/base/limits.h"

#include <math.h>

enum {
    CHANNEL_SHARE = 4,    /* DEBLOAT-2 */
    CHANNEL_ROWS_MIN = 2, /* so that a single row does not stop its producer */
    REQUEST_SHARE = 3,    /* DEBLOAT-4 */
    LATENCIES = 4,        /* DEBLOAT-4 */
    SLOW_ANSWERS_MAX = 8, /* DEBLOAT-5 */
    BURST_ROWS = 24,      /* DEBLOAT-9: so many can pass by only filling an empty channel */
};

static const double KEPT_SHARE = 0.75; /* DEBLOAT-7 */

static struct weir_flow moved_to(const struct weir_flow *flow, int64_t now_ms, int64_t target_ms)
{
    weir_assert(target_ms > 0);
    int64_t age_ms = now_ms - flow->period_began_ms;
    if (age_ms < 0) {
        return (struct weir_flow){.period_began_ms = now_ms};
    }
    if (age_ms < target_ms) {
        return *flow;
    }
    int64_t periods = age_ms / target_ms;
    uint32_t rows_kept = (uint32_t)(fmax(flow->rows, flow->rows_kept) * pow(KEPT_SHARE, (double)periods));
    if (periods > 1) {
        return (struct weir_flow){.period_began_ms = now_ms, .rows_kept = rows_kept};
    }
    return (struct weir_flow){.period_began_ms = flow->period_began_ms + target_ms, .rows_before = flow->rows, .rows_kept = rows_kept};
}

void weir_flow_add(struct weir_flow *flow, uint32_t rows, int64_t now_ms, int64_t target_ms)
{
    *flow = moved_to(flow, now_ms, target_ms);
    flow->rows = rows < UINT32_MAX - flow->rows ? flow->rows + rows : UINT32_MAX;
}

/* The rows of the last target time, if those of the period before came evenly. */
static double recent_rows(const struct weir_flow *flow, int64_t now_ms, int64_t target_ms)
{
    struct weir_flow present = moved_to(flow, now_ms, target_ms);
    double passed = (double)(now_ms - present.period_began_ms) / (double)target_ms;
    return fmax(present.rows + (present.rows_before * (1 - passed)), present.rows_kept);
}

uint32_t weir_flow_channel_rows(const struct weir_flow *flow, int64_t now_ms, int64_t target_ms)
{
    return weir_flow_weighed_channel_rows(flow, now_ms, target_ms, 1);
}

uint32_t weir_flow_weighed_channel_rows(const struct weir_flow *flow, int64_t now_ms, int64_t target_ms, uint32_t weight)
{
    double weighed = weight > 1 ? weight * (moved_to(flow, now_ms, target_ms).rows_kept / KEPT_SHARE) : 0;
    return CHANNEL_ROWS_MIN + (uint32_t)fmin(fmax(recent_rows(flow, now_ms, target_ms), weighed) / CHANNEL_SHARE, INT32_MAX);
}

/* Half of the power 3/4: with a target of 1 s, 15 rows at 100 a second, and full batches from 165,000. */
uint32_t weir_flow_batch_rows(const struct weir_flow *flow, int64_t now_ms, int64_t behind_ms, int64_t target_ms, uint32_t weight)
{
    double recent = recent_rows(flow, now_ms, target_ms);
    double rows = sqrt(recent * sqrt(recent)) / 2;
    double rows_kept = moved_to(flow, now_ms, target_ms).rows_kept;
    rows = fmax(rows, fmin(rows * weight * weight, rows_kept - BURST_ROWS)); /* DEBLOAT-9 */
    uint32_t rows_min = behind_ms < target_ms / 2 ? WEIR_DEBLOAT_ROWS_MIN : 1;
    if (rows < rows_min) {
        return rows_min;
    }
    return rows < WEIR_BATCH_ROWS_MAX ? (uint32_t)rows : WEIR_BATCH_ROWS_MAX;
}

void weir_sink_window_init(struct weir_sink_window *window, int64_t target_ms, uint64_t rows_max)
{
    weir_assert(rows_max >= WEIR_DEBLOAT_ROWS_MIN);
    *window = (struct weir_sink_window){.target_ms = target_ms, .rows_max = rows_max, .rows = WEIR_DEBLOAT_ROWS_MIN};
}

uint64_t weir_sink_window_rows(const struct weir_sink_window *window)
{
    return window->target_ms == 0 ? window->rows_max : window->rows;
}

void weir_sink_window_note_answer(struct weir_sink_window *window, uint64_t rows, int64_t took_us)
{
    took_us = took_us > 0 ? took_us : 1;
    if (window->latency_us == 0 || took_us < window->latency_us || window->slow_answers == SLOW_ANSWERS_MAX) {
        window->latency_us = took_us;
    }
    double allowed_us = fmax((double)window->target_ms * 1000 / REQUEST_SHARE, (double)window->latency_us * LATENCIES);
    double fitting = (double)rows * allowed_us / (double)took_us;
    bool is_slow = (double)took_us > allowed_us;
    /* A quick answer to a small request does not show that a larger one would be slow. */
    if (is_slow || fitting > (double)window->rows) {
        window->rows = (uint64_t)fmin(fmax(fitting, WEIR_DEBLOAT_ROWS_MIN), (double)window->rows_max);
    }
    window->slow_answers = is_slow && window->rows < UINT64_C(2) * WEIR_DEBLOAT_ROWS_MIN ? window->slow_answers + 1 : 0;
}

void weir_sink_window_open(struct weir_sink_window *window)
{
    window->rows = window->rows_max;
}
