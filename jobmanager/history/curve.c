#include "jobmanager/history/curve.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <math.h>
#include <string.h>

enum { CAP_MIN = 4 };

static float *place_of(const struct weir_curve *curve, int64_t slot)
{
    return curve->values + (size_t)(slot % curve->cap) * curve->width;
}

uint32_t weir_curve_cap_for(const struct weir_curve *curve, int64_t slot)
{
    int64_t span = 1;
    if (curve->count > 0) {
        span = slot < curve->first ? weir_curve_end(curve) - slot : slot - curve->first + 1;
    }
    uint32_t cap = curve->cap > 0 ? curve->cap : CAP_MIN;
    while (cap < span && cap < WEIR_HISTORY_SAMPLES_MAX) {
        cap *= 2;
    }
    return cap < WEIR_HISTORY_SAMPLES_MAX ? cap : WEIR_HISTORY_SAMPLES_MAX;
}

void weir_curve_resize(struct weir_curve *curve, uint32_t cap)
{
    weir_assert(cap == 0 || cap >= curve->count);
    struct weir_curve old = *curve;
    curve->cap = cap;
    curve->count = cap == 0 ? 0 : curve->count;
    curve->values = cap == 0 ? NULL : weir_malloc(weir_curve_bytes(curve, cap));
    for (int64_t slot = curve->first; slot < weir_curve_end(curve); slot++) {
        memcpy(place_of(curve, slot), place_of(&old, slot), weir_curve_bytes(curve, 1));
    }
    weir_free(old.values);
}

static void clear_slots(struct weir_curve *curve, int64_t from, int64_t end)
{
    for (int64_t slot = from; slot < end; slot++) {
        float *sample = place_of(curve, slot);
        for (uint32_t i = 0; i < curve->width; i++) {
            sample[i] = NAN;
        }
    }
}

float *weir_curve_open(struct weir_curve *curve, int64_t slot)
{
    weir_assert(slot >= 0);
    if (curve->cap == 0 || (curve->count > 0 && weir_curve_end(curve) - slot > curve->cap)) {
        return NULL;
    }
    if (curve->count == 0 || slot - weir_curve_end(curve) >= curve->cap - 1) { /* nothing older stays */
        curve->first = slot;
        curve->count = 0;
    }
    int64_t end = weir_curve_end(curve);
    if (slot >= end) {
        clear_slots(curve, end, slot + 1);
        end = slot + 1;
        curve->first = end - curve->first > curve->cap ? end - curve->cap : curve->first;
    } else if (slot < curve->first) {
        clear_slots(curve, slot, curve->first);
        curve->first = slot;
    }
    curve->count = (uint32_t)(end - curve->first);
    return place_of(curve, slot);
}

const float *weir_curve_at(const struct weir_curve *curve, int64_t slot)
{
    return slot >= curve->first && slot < weir_curve_end(curve) ? place_of(curve, slot) : NULL;
}

void weir_curve_cut(struct weir_curve *curve, int64_t end)
{
    if (weir_curve_end(curve) > end) {
        curve->count = end > curve->first ? (uint32_t)(end - curve->first) : 0;
    }
}
