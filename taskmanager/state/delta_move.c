/* Moves the entries of a segment that grows or splits. */
#include "taskmanager/state/delta_table.h"

#include "common/base/mem.h"

enum { SLOT_UNPLACED = SLOT_LIVE | SLOT_TOMB }; /* only within a split */

static bool goes_up(const struct weir_delta *delta, const struct segment *from, const struct slot *slot)
{
    return ((position_of(delta, slot->hash) << from->depth) >> 63) != 0;
}

/* Copies an entry behind what is there. False: only the last slot is left. */
static bool place(const struct weir_delta *delta, struct segment *segment, const struct slot *from)
{
    struct slot *slot = home_slot(delta, segment, position_of(delta, from->hash));
    while (slot->meta != 0) {
        slot = slot_next(delta, slot);
    }
    if (slot == slot_at(delta, segment, segment->nslots - 1)) {
        return false;
    }
    memcpy(slot, from, delta->slot_bytes);
    raise_zone(segment, slot);
    segment->used++;
    segment->live++;
    return true;
}

bool weir__delta_redistribute(const struct weir_delta *delta, const struct segment *from, struct segment *low, struct segment *high)
{
    for (uint32_t i = 0; i < from->nslots; i++) {
        const struct slot *slot = slot_at(delta, from, i);
        if ((slot->meta & SLOT_STATE_MASK) != SLOT_LIVE) {
            continue;
        }
        bool up = high != NULL && goes_up(delta, from, slot);
        if (!place(delta, up ? high : low, slot)) {
            return false;
        }
    }
    return true;
}

/* Copies the upper half's entries, and tests whether the lower half's fit into a segment like `high`. Linear
 * probing fills the same slots in whatever order the entries come. */
static bool copy_upper_half(const struct weir_delta *delta, const struct segment *from, struct segment *high)
{
    bool *is_taken = weir_calloc(high->nslots, sizeof(*is_taken)), fits = true;
    for (uint32_t i = 0; fits && i < from->nslots; i++) {
        const struct slot *slot = slot_at(delta, from, i);
        if ((slot->meta & SLOT_STATE_MASK) != SLOT_LIVE) {
            continue;
        }
        if (goes_up(delta, from, slot)) {
            fits = place(delta, high, slot);
            continue;
        }
        uint32_t at = home_index(high, position_of(delta, slot->hash));
        while (is_taken[at]) {
            at++;
        }
        is_taken[at] = true;
        fits = at + 1 < high->nslots;
    }
    weir_free(is_taken);
    return fits;
}

/* Swaps an unplaced entry with the first slot from its home on that is free or unplaced. */
static void settle(const struct weir_delta *delta, const struct segment *segment, struct slot *slot)
{
    struct slot *target = home_slot(delta, segment, position_of(delta, slot->hash));
    while ((target->meta & SLOT_STATE_MASK) == SLOT_LIVE) {
        target = slot_next(delta, target);
    }
    uint64_t *ours = (void *)slot, *theirs = (void *)target;
    for (size_t i = 0, count = delta->slot_bytes / sizeof(uint64_t); i < count; i++) {
        uint64_t word = theirs[i];
        theirs[i] = ours[i];
        ours[i] = word;
    }
    target->meta ^= SLOT_UNPLACED ^ SLOT_LIVE;
    raise_zone(segment, target);
}

bool weir__delta_split_in_place(struct weir_delta *delta, struct segment *low, struct segment *high)
{
    if (!copy_upper_half(delta, low, high)) {
        return false;
    }
    /* No entry of the lower half lies behind the cluster of its last home. */
    uint32_t end = cluster_end(delta, low, low->range / 2);
    memset(slot_at(delta, low, end), 0, (size_t)(low->nslots - end) * delta->slot_bytes);
    for (uint32_t i = 0; i < end; i++) {
        struct slot *slot = slot_at(delta, low, i);
        if (slot->meta == SLOT_TOMB || goes_up(delta, low, slot)) {
            memset(slot, 0, delta->slot_bytes);
        }
        slot->meta |= slot->meta != 0 ? SLOT_UNPLACED : 0;
    }
    low->used = low->live -= high->live;
    weir__delta_start_segment(delta, low, high->depth);
    for (uint32_t i = end; i-- > 0;) {
        while ((slot_at(delta, low, i)->meta & SLOT_STATE_MASK) == SLOT_UNPLACED) {
            settle(delta, low, slot_at(delta, low, i));
        }
    }
    return true;
}
