#include "taskmanager/io/exactly_once/sink_marks.h"

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/vec.h"

enum { POSITION_ARENA_BYTES = 256 };

void weir__marks_fini(struct weir__marks *marks)
{
    weir_free(marks->ends);
    weir_free(marks->position);
    *marks = (struct weir__marks){0};
}

void weir__marks_add(struct weir__marks *marks, struct weir__period_end end)
{
    weir_assert(marks->nends == 0 || marks->ends[marks->nends - 1].checkpoint < end.checkpoint);
    marks->ends = weir_vec_grow(marks->ends, &marks->ends_cap, sizeof(*marks->ends), marks->nends + 1);
    marks->ends[marks->nends++] = end;
}

static const struct weir__period_end *find_end(const struct weir__marks *marks, uint64_t checkpoint)
{
    size_t count = marks->nends;
    while (count > 0 && marks->ends[count - 1].checkpoint > checkpoint) {
        count--;
    }
    return count > 0 && marks->ends[count - 1].checkpoint == checkpoint ? &marks->ends[count - 1] : NULL;
}

/* (MARKS-1) */
static void move_mark(struct weir__marks *marks, uint64_t checkpoint, bool is_whole, struct weir_slice position)
{
    const struct weir__period_end *end = find_end(marks, checkpoint);
    if (end != NULL && checkpoint > marks->marked.checkpoint && checkpoint <= marks->committed) {
        marks->marked = *end;
        marks->is_whole = is_whole;
        weir_free(marks->position);
        marks->position = position.len > 0 ? weir_strndup(position.data, position.len) : weir_strdup("");
    }
}

static void mark_committed(struct weir__marks *marks, struct weir__marks_notice notice)
{
    const struct weir_news *news = notice.news;
    bool has_news = news != NULL && news->checkpoint == marks->committed;
    bool is_whole = news == NULL || (has_news && weir_news_wholeness_of(news, notice.vertex) == WEIR_WHOLE);
    if (is_whole || notice.event != WEIR__MARKS_RESTORED) {
        struct weir_arena *arena = weir_arena_create(POSITION_ARENA_BYTES);
        move_mark(marks, marks->committed, is_whole, has_news ? weir_news_position(news, arena) : weir_slice(NULL, 0));
        weir_arena_destroy(arena);
    }
}

bool weir__marks_hear(struct weir__marks *marks, struct weir__marks_notice notice)
{
    uint64_t committed = marks->committed, marked = marks->marked.checkpoint;
    if (notice.checkpoint > committed && find_end(marks, notice.checkpoint) != NULL) {
        marks->committed = notice.checkpoint;
    }
    const struct weir_sink_mark *mark = notice.news != NULL ? weir_news_mark(notice.news, notice.vertex) : NULL;
    if (mark != NULL) {
        move_mark(marks, mark->checkpoint, mark->is_whole, mark->position);
    }
    if (notice.event != WEIR__MARKS_COMMITTED && marks->committed > marks->marked.checkpoint) {
        mark_committed(marks, notice);
    }
    return marks->committed != committed || marks->marked.checkpoint != marked;
}

enum weir_rc weir__marks_find(const struct weir__marks *marks, uint64_t checkpoint, uint64_t *out_end)
{
    if (checkpoint > marks->committed) {
        return WEIR_AGAIN;
    }
    const struct weir__period_end *end = find_end(marks, checkpoint);
    if (end == NULL) {
        return WEIR_NOT_FOUND;
    }
    *out_end = end->end;
    return WEIR_OK;
}

void weir__marks_forget(struct weir__marks *marks, uint64_t checkpoint)
{
    size_t count = 0;
    while (count < marks->nends && marks->ends[count].checkpoint < checkpoint) {
        count++;
    }
    if (count > 0) {
        marks->nends -= count;
        memmove(marks->ends, marks->ends + count, marks->nends * sizeof(*marks->ends));
    }
}
