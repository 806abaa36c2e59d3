/*
 * A ring of samples, each of `width` values. A sample is found by its slot, which is its time
 * divided by history.interval. A value that is not known is NAN. The owner decides how much memory
 * the ring has; when that is used up, a new sample takes the place of the oldest. Pure.
 */
#ifndef WEIR_JOBMANAGER_HISTORY_CURVE_H
#define WEIR_JOBMANAGER_HISTORY_CURVE_H

#include <stddef.h>
#include <stdint.h>

enum { WEIR_HISTORY_SAMPLES_MAX = 360 };

/* Zeroed when empty. */
struct weir_curve {
    float *values;
    int64_t first; /* the oldest slot, if count > 0 */
    uint32_t count, cap, width;
};

static inline int64_t weir_curve_end(const struct weir_curve *curve)
{
    return curve->first + curve->count;
}

static inline size_t weir_curve_bytes(const struct weir_curve *curve, uint32_t cap)
{
    return (size_t)cap * curve->width * sizeof(float);
}

/* The room, in samples, that the curve should have to take that slot without losing another. */
uint32_t weir_curve_cap_for(const struct weir_curve *curve, int64_t slot);

/* Gives it more room, or with 0 frees all of it. */
void weir_curve_resize(struct weir_curve *curve, uint32_t cap);

/* The sample of that slot, to be changed; a new one is all NAN. NULL if the slot is too old to fit. */
float *weir_curve_open(struct weir_curve *curve, int64_t slot);

/* NULL if the curve does not reach that slot. */
const float *weir_curve_at(const struct weir_curve *curve, int64_t slot);

/* Forgets the samples from that slot on. */
void weir_curve_cut(struct weir_curve *curve, int64_t end);

#endif
