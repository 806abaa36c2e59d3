#include "taskmanager/io/exactly_once/sink_cuts.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

#include <inttypes.h>
#include <stdio.h>

void weir_cut_name(const struct weir_cut *cut, char out_name[WEIR_CUT_NAME_MAX])
{
    weir_assert(cut->first < cut->end);
    (void)snprintf(out_name, WEIR_CUT_NAME_MAX, "%016" PRIx64 "-%" PRIu64 "-%" PRIu64, cut->origin, cut->first,
                   cut->end - cut->first);
}

void weir__cut_list_fini(struct weir__cut_list *list)
{
    weir_free(list->items);
    *list = (struct weir__cut_list){0};
}

void weir__cut_list_add(struct weir__cut_list *list, const struct weir_cut *cut)
{
    weir_assert(cut->first < cut->end);
    weir_assert(list->len == 0 || list->items[list->len - 1].end == cut->first);
    list->items = weir_vec_grow(list->items, &list->cap, sizeof(*list->items), list->len + 1);
    list->items[list->len++] = *cut;
}

void weir__cut_list_drop(struct weir__cut_list *list, uint64_t cursor)
{
    size_t dropped = 0;
    while (dropped < list->len && list->items[dropped].end <= cursor) {
        dropped++;
    }
    if (dropped > 0) {
        list->len -= dropped;
        memmove(list->items, list->items + dropped, list->len * sizeof(*list->items));
    }
}

uint64_t weir__cut_list_round_up(const struct weir__cut_list *list, uint64_t position)
{
    for (size_t i = 0; i < list->len && list->items[i].first < position; i++) {
        if (list->items[i].end >= position) {
            return list->items[i].end;
        }
    }
    return position;
}

void weir__cuts_init(struct weir__cuts *cuts, const struct weir_cut_rules *rules, uint64_t origin)
{
    weir_assert(rules->records_max > 0);
    weir_assert(rules->bytes_max > 0);
    *cuts = (struct weir__cuts){.rules = *rules, .open = {.origin = origin, .version = rules->version}};
}

void weir__cuts_fini(struct weir__cuts *cuts)
{
    weir__cut_list_fini(&cuts->ended);
}

void weir__cuts_end_at(struct weir__cuts *cuts, uint64_t position)
{
    struct weir_cut cut = cuts->open;
    weir_assert(position <= cut.end);
    if (position <= cut.first) {
        return;
    }
    cut.end = position;
    weir__cut_list_add(&cuts->ended, &cut);
    cuts->open.first = position;
    cuts->open.version++;
    cuts->open_bytes = 0;
}

void weir__cuts_append(struct weir__cuts *cuts, const uint32_t *ends, uint32_t count, int64_t now_ms)
{
    struct weir_cut *open = &cuts->open;
    for (uint32_t i = 0; i < count; i++) {
        if (open->end == open->first) {
            cuts->opened_ms = now_ms;
        }
        open->end++;
        cuts->open_bytes += ends[i] - (i == 0 ? 0 : ends[i - 1]);
        if (open->end - open->first >= cuts->rules.records_max || cuts->open_bytes >= cuts->rules.bytes_max) {
            weir__cuts_end_at(cuts, open->end);
        }
    }
}

void weir__cuts_barrier(struct weir__cuts *cuts, uint64_t committed, int64_t now_ms)
{
    uint32_t limit = cuts->rules.backlog_max;
    bool has_backlog = limit > 0 && cuts->ended.len >= limit && cuts->ended.items[limit - 1].end <= committed;
    if (now_ms - cuts->opened_ms >= cuts->rules.age_ms && !has_backlog) {
        weir__cuts_end_at(cuts, cuts->open.end);
    }
}

static void encode_cut(const struct weir_cut *cut, struct weir_buf *out)
{
    weir_buf_put_u64(out, cut->end);
    weir_buf_put_u64(out, cut->origin);
    weir_buf_put_u64(out, cut->version);
}

void weir__cuts_encode(const struct weir__cuts *cuts, struct weir_buf *out)
{
    for (size_t i = 0; i < cuts->ended.len; i++) {
        encode_cut(&cuts->ended.items[i], out);
    }
    if (cuts->open.end > cuts->open.first) {
        encode_cut(&cuts->open, out);
    }
}

bool weir__cuts_decode(struct weir_reader *reader, uint64_t first, uint64_t end, struct weir__cut_list *list)
{
    weir_assert(list->len == 0);
    while (first < end) {
        struct weir_cut cut = {.first = first};
        cut.end = weir_read_u64(reader);
        cut.origin = weir_read_u64(reader);
        cut.version = weir_read_u64(reader);
        if (reader->failed || cut.end <= first) {
            return false;
        }
        weir__cut_list_add(list, &cut);
        first = cut.end;
    }
    return first == end;
}

void weir__cuts_restore(struct weir__cuts *cuts, const struct weir__cut_list *list, uint64_t end)
{
    weir_assert(cuts->open.end == 0);
    for (size_t i = 0; i < list->len; i++) {
        weir__cut_list_add(&cuts->ended, &list->items[i]);
    }
    cuts->open.first = cuts->open.end = end;
}
