#include "common/plan/rejected.h"

#include "common/base/assert.h"
#include "common/base/mem.h"

#include <string.h>

void weir_rejected_fini(struct weir_rejected *list)
{
    weir_free(list->ring);
    *list = (struct weir_rejected){0};
}

uint32_t weir_rejected_count(const struct weir_rejected *list)
{
    return list->added < WEIR_REJECTED_RECORDS_MAX ? (uint32_t)list->added : WEIR_REJECTED_RECORDS_MAX;
}

static struct weir_rejected_record *place(const struct weir_rejected *list, uint32_t idx)
{
    weir_assert(idx < weir_rejected_count(list));
    return &list->ring[(list->added - weir_rejected_count(list) + idx) % WEIR_REJECTED_RECORDS_MAX];
}

const struct weir_rejected_record *weir_rejected_at(const struct weir_rejected *list, uint32_t idx)
{
    return place(list, idx);
}

/* Makes room for one more record, at the cost of the oldest. */
static struct weir_rejected_record *push(struct weir_rejected *list)
{
    if (list->ring == NULL) {
        list->ring = weir_calloc(WEIR_REJECTED_RECORDS_MAX, sizeof(*list->ring));
    }
    return &list->ring[list->added++ % WEIR_REJECTED_RECORDS_MAX];
}

static void copy_text(char *to, size_t to_bytes, const char *text)
{
    size_t len = strnlen(text, to_bytes - 1);
    memcpy(to, text, len);
    to[len] = '\0';
}

void weir_rejected_add(struct weir_rejected *list, const struct weir_rejection *rejection)
{
    struct weir_rejected_record *record = push(list);
    record->at_ms = rejection->at_ms;
    record->number = list->added;
    record->vertex = rejection->vertex;
    record->is_refused = rejection->is_refused;
    list->refused += rejection->is_refused;
    copy_text(record->table, sizeof(record->table), rejection->table);
    copy_text(record->position, sizeof(record->position), rejection->position);
    copy_text(record->reason, sizeof(record->reason), rejection->reason);
    size_t len = rejection->record.len;
    record->head_bytes = len < sizeof(record->head) ? (uint32_t)len : sizeof(record->head);
    if (len > 0) {
        memcpy(record->head, rejection->record.data, record->head_bytes);
    }
}

void weir_rejected_move(struct weir_rejected *list, struct weir_rejected *from)
{
    for (uint32_t i = 0; i < weir_rejected_count(from); i++) {
        struct weir_rejected_record *record = push(list);
        *record = *place(from, i);
        record->number = list->added;
    }
    list->refused += from->refused;
    from->added = 0;
    from->refused = 0;
}

static bool is_before(const struct weir_rejected_record *a, const struct weir_rejected_record *b)
{
    return a->at_ms != b->at_ms ? a->at_ms < b->at_ms : a->number < b->number;
}

static bool is_same(const struct weir_rejected_record *a, const struct weir_rejected_record *b)
{
    return a->vertex == b->vertex && a->head_bytes == b->head_bytes && strcmp(a->position, b->position) == 0 &&
           strcmp(a->table, b->table) == 0 && strcmp(a->reason, b->reason) == 0 && memcmp(a->head, b->head, a->head_bytes) == 0;
}

void weir_rejected_merge(struct weir_rejected *list, const struct weir_rejected_record *record)
{
    if (weir_rejected_count(list) == WEIR_REJECTED_RECORDS_MAX && !is_before(place(list, 0), record)) {
        return;
    }
    for (uint32_t i = 0; i < weir_rejected_count(list); i++) {
        if (is_same(place(list, i), record)) {
            return;
        }
    }
    (void)push(list);
    uint32_t idx = weir_rejected_count(list) - 1;
    for (; idx > 0 && is_before(record, place(list, idx - 1)); idx--) {
        *place(list, idx) = *place(list, idx - 1);
    }
    *place(list, idx) = *record;
}
