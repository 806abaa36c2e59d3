#include "taskmanager/state/delta_table.h"

enum { BLOCK_SLOTS = 256 };

/* Whether a slot is live cannot be predicted, so the live ones are listed without a branch. */
static void visit_block(struct weir_delta *delta, const struct weir_delta_sweep *sweep, struct slot *slot, uint32_t slots)
{
    uint8_t *payloads[BLOCK_SLOTS];
    uint32_t count = 0;
    for (uint32_t i = 0; i < slots; i++, slot = slot_next(delta, slot)) {
        payloads[count] = (uint8_t *)slot + delta->payload_at;
        count += (slot->meta & SLOT_STATE_MASK) == SLOT_LIVE;
    }
    count = sweep->select == NULL ? count : sweep->select(sweep->ctx, payloads, count);
    for (uint32_t i = 0; i < count; i++) {
        slot = (struct slot *)(void *)(payloads[i] - delta->payload_at);
        if ((slot->meta & SLOT_STATE_MASK) == SLOT_LIVE) { /* an earlier visit may have erased it */
            struct weir_delta_entry entry = weir__delta_entry_of(delta, slot);
            sweep->visit(sweep->ctx, sweep->space, &entry);
        }
    }
}

/* Visits the slots from the sweep's position to the end of a cluster. False: the segment is through. */
static bool visit_slots(struct weir_delta *delta, struct weir_delta_sweep *sweep, const struct segment *segment, uint32_t slots)
{
    const uint8_t *home = (const uint8_t *)home_slot(delta, segment, sweep->position);
    uint32_t first = (uint32_t)((size_t)(home - segment->slots) / delta->slot_bytes);
    uint32_t end = slots < segment->range - first ? cluster_end(delta, segment, first + slots) : segment->range;
    bool goes_on = end < segment->range;
    end = goes_on ? end : segment->nslots;
    for (uint32_t at = first; at < end; at += BLOCK_SLOTS) {
        visit_block(delta, sweep, slot_at(delta, segment, at), end - at < BLOCK_SLOTS ? end - at : BLOCK_SLOTS);
    }
    if (goes_on) {
        /* Every entry behind a free slot has its home behind it. The least position whose home
         * is this slot therefore marks the place, even if the segment is rebuilt. */
        uint64_t fraction = (((uint64_t)end << 32) + segment->range - 1) / segment->range;
        sweep->position = (sweep->position & -segment_span(segment)) + (fraction << 32 >> segment->depth);
    }
    return goes_on;
}

static void shrink(struct weir_delta *delta, struct weir_delta_table *table, const struct segment *segment, uint64_t position)
{
    uint32_t nslots = SEGMENT_SLOTS_MIN;
    while (nslots < segment->live * 3) {
        nslots *= 2;
    }
    if (nslots <= segment->nslots / 4) {
        (void)weir__delta_rebuild(delta, table, position, nslots, false); /* without room it stays as it is */
    }
}

bool weir_delta_sweep(struct weir_delta *delta, struct weir_delta_sweep *sweep, uint32_t slots)
{
    uint32_t index = weir_delta_spaces_before(delta, sweep->space);
    if (index < delta->ntables) {
        struct weir_delta_table *table = delta->tables[index];
        sweep->position = table->space == sweep->space ? sweep->position : 0;
        sweep->space = table->space;
        const struct segment *segment = table->directory[directory_index(table, sweep->position)];
        if (visit_slots(delta, sweep, segment, slots)) {
            return true;
        }
        uint64_t first = sweep->position & -segment_span(segment);
        sweep->position = first + segment_span(segment);
        if (sweep->shrinks) {
            shrink(delta, table, segment, first);
        }
        if (sweep->position != 0) {
            return true;
        }
        index++;
    }
    sweep->space = index < delta->ntables ? delta->tables[index]->space : INT64_MIN;
    sweep->position = 0;
    return index < delta->ntables;
}
