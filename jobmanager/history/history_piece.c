#include "jobmanager/history/history_piece.h"

#include "common/base/arena.h"
#include "common/base/hmap.h"
#include "common/base/mem.h"
#include "proto/history.pb-c.h"
#include "proto/pb.h"

static const char file_head[] = "weir-jobmanager history 1\n";

enum { ID_BYTES_MAX = 1024 };

static const uint64_t time_ms_max = UINT64_C(1) << 52;

/* --- encoding --- */

static Weir__History__Curve *encode_curve(const struct weir_curve *curve, int64_t from, int64_t end, struct weir_arena *arena)
{
    from = from > curve->first ? from : curve->first;
    end = end < weir_curve_end(curve) ? end : weir_curve_end(curve);
    if (from >= end) {
        return NULL;
    }
    Weir__History__Curve *to = weir_arena_alloc(arena, sizeof(*to));
    weir__history__curve__init(to);
    to->first_slot = (uint64_t)from;
    to->width = curve->width;
    to->values.len = weir_curve_bytes(curve, (uint32_t)(end - from));
    uint8_t *at = to->values.data = weir_arena_alloc(arena, to->values.len);
    for (int64_t slot = from; slot < end; slot++) {
        const float *sample = weir_curve_at(curve, slot);
        for (uint32_t i = 0; i < curve->width; i++, at += sizeof(float)) {
            uint32_t bits;
            memcpy(&bits, &sample[i], sizeof(bits));
            weir_le_put_u32(at, bits);
        }
    }
    return to;
}

static void encode_excerpts(const struct weir_history_subject *subject, bool only_news, struct weir_arena *arena,
                            Weir__History__Subject *to)
{
    to->excerpts = weir_arena_alloc(arena, subject->nexcerpts * sizeof(*to->excerpts));
    for (uint32_t i = 0; i < subject->nexcerpts; i++) {
        if (subject->excerpts[i].is_news || !only_news) {
            Weir__History__Excerpt *excerpt = to->excerpts[to->n_excerpts++] = weir_arena_alloc(arena, sizeof(*excerpt));
            weir__history__excerpt__init(excerpt);
            excerpt->at_ms = subject->excerpts[i].at_ms;
            excerpt->lines = subject->excerpts[i].lines;
        }
    }
}

/* Appends the subject's part of a piece; messages that follow each other read as one. The samples
 * of the vertices begin at cursor->slot, which is left at 0 unless more of them follow. */
static void encode_subject(const struct weir_history_subject *subject, int64_t from, struct weir_history_cursor *cursor,
                           struct weir_arena *arena, struct weir_buf *out)
{
    const struct weir_curve *vertices = &subject->vertices;
    Weir__History__Subject to = WEIR__HISTORY__SUBJECT__INIT;
    to.kind = subject->kind;
    to.id = subject->id;
    if (cursor->slot == 0) {
        to.sums = encode_curve(&subject->sums, from, INT64_MAX, arena);
        encode_excerpts(subject, cursor->only_news, arena, &to);
    }
    from = cursor->slot > 0 && cursor->slot < time_ms_max ? (int64_t)cursor->slot : from;
    from = from > vertices->first ? from : vertices->first;
    cursor->slot = 0;
    if (from < weir_curve_end(vertices) && vertices->count > 0) {
        int64_t end = from + 1 + (int64_t)(WEIR_HISTORY_PIECE_BYTES / weir_curve_bytes(vertices, 1));
        to.vertices = encode_curve(vertices, from, end, arena);
        cursor->slot = end < weir_curve_end(vertices) ? (uint64_t)end : 0;
    }
    if (to.sums != NULL || to.vertices != NULL || to.n_excerpts > 0) {
        Weir__History__Subject *only = &to;
        Weir__History__Piece piece = WEIR__HISTORY__PIECE__INIT;
        piece.n_subjects = 1;
        piece.subjects = &only;
        weir_pb_encode(&piece.base, out);
    }
}

static void encode_head(const struct weir_history *history, const struct weir_history_cursor *cursor, struct weir_buf *out)
{
    struct weir_buf events = {0};
    if (cursor->subject == 0) {
        weir_event_list_encode(cursor->only_news ? &history->news : &history->events, &events);
    }
    Weir__History__Piece piece = WEIR__HISTORY__PIECE__INIT;
    piece.interval_ms = (uint32_t)history->interval_ms;
    piece.events = weir_pb_bytes(weir_buf_slice(&events));
    weir_pb_encode(&piece.base, out);
    weir_buf_fini(&events);
}

bool weir_history_piece_encode(const struct weir_history *history, struct weir_history_cursor *cursor, struct weir_buf *out)
{
    size_t len_max = out->len + WEIR_HISTORY_PIECE_BYTES;
    encode_head(history, cursor, out);
    struct weir_arena *arena = weir_arena_create(0);
    struct weir_hmap_iter it = {0};
    bool has_more = false;
    while (!has_more && weir_hmap_next(history->subjects, &it)) {
        const struct weir_history_subject *subject = it.value;
        if (subject->serial < cursor->subject) {
            continue;
        }
        cursor->slot = subject->serial == cursor->subject ? cursor->slot : 0;
        cursor->subject = subject->serial;
        has_more = out->len >= len_max;
        if (!has_more) {
            encode_subject(subject, cursor->from_ms / history->interval_ms, cursor, arena, out);
            has_more = cursor->slot != 0;
        }
    }
    weir_arena_destroy(arena);
    return has_more;
}

/* --- decoding --- */

static bool curve_is_valid(const Weir__History__Curve *curve, uint32_t interval_ms)
{
    size_t sample_bytes = curve->width * sizeof(float);
    return sample_bytes > 0 && curve->values.len > 0 && curve->values.len % sample_bytes == 0 &&
           curve->values.len / sample_bytes <= WEIR_HISTORY_SAMPLES_MAX && curve->first_slot < time_ms_max / interval_ms;
}

static bool subject_is_valid(const Weir__History__Subject *subject, uint32_t interval_ms)
{
    const Weir__History__Curve *sums = subject->sums;
    const Weir__History__Curve *vertices = subject->vertices;
    if (subject->kind >= WEIR_HISTORY_KIND_COUNT_ || strlen(subject->id) > ID_BYTES_MAX ||
        (subject->kind != WEIR_HISTORY_JOB && (vertices != NULL || subject->n_excerpts > 0))) {
        return false;
    }
    uint32_t width = weir_history_width((enum weir_history_kind)subject->kind);
    return (sums == NULL || (curve_is_valid(sums, interval_ms) && sums->width == width)) &&
           (vertices == NULL || (curve_is_valid(vertices, interval_ms) && vertices->width % WEIR_FIGURE_COUNT_ == 0));
}

static void merge_curve(struct weir_history *history, const Weir__History__Subject *subject, bool of_vertices,
                        uint32_t interval_ms)
{
    const Weir__History__Curve *curve = of_vertices ? subject->vertices : subject->sums;
    if (curve == NULL) {
        return;
    }
    float *values = weir_calloc(curve->width, sizeof(*values));
    struct weir_history_row row = {(enum weir_history_kind)subject->kind, subject->id, of_vertices,
                                   (int64_t)(curve->first_slot * interval_ms), values, curve->width};
    for (size_t at = 0; at < curve->values.len; row.at_ms += interval_ms) {
        for (uint32_t i = 0; i < curve->width; i++, at += sizeof(float)) {
            uint32_t bits = weir_le_get_u32(curve->values.data + at);
            memcpy(&values[i], &bits, sizeof(bits));
        }
        weir_history_put(history, &row);
    }
    weir_free(values);
}

static enum weir_rc merge_piece(struct weir_history *history, const Weir__History__Piece *piece, struct weir_error *err)
{
    for (size_t i = 0; i < piece->n_subjects; i++) {
        if (piece->interval_ms == 0 || !subject_is_valid(piece->subjects[i], piece->interval_ms)) {
            return weir_error_set(err, WEIR_CORRUPT, "a piece of history has samples of an impossible shape, in its entry %zu", i);
        }
    }
    uint32_t added;
    if (weir_event_list_merge(&history->events, weir_slice(piece->events.data, piece->events.len), &added, err) != WEIR_OK) {
        return err->rc;
    }
    for (size_t i = 0; i < piece->n_subjects; i++) {
        const Weir__History__Subject *subject = piece->subjects[i];
        merge_curve(history, subject, false, piece->interval_ms);
        merge_curve(history, subject, true, piece->interval_ms);
        for (size_t k = 0; k < subject->n_excerpts; k++) {
            weir_history_put_excerpt(history, subject->id, subject->excerpts[k]->at_ms, subject->excerpts[k]->lines, false);
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_history_piece_merge(struct weir_history *history, struct weir_slice piece, struct weir_error *err)
{
    Weir__History__Piece *message = NULL;
    if (weir_pb_decode(&weir__history__piece__descriptor, piece, &message, err) != WEIR_OK) {
        return err->rc;
    }
    enum weir_rc rc = merge_piece(history, message, err);
    weir_pb_free(message);
    return rc;
}

/* --- the file --- */

void weir_history_file_encode(const struct weir_history *history, struct weir_buf *out)
{
    struct weir_history_cursor cursor = {0};
    weir_buf_put_str(out, file_head);
    for (bool has_more = true; has_more;) {
        size_t length_at = out->len;
        weir_buf_put_u32(out, 0);
        has_more = weir_history_piece_encode(history, &cursor, out);
        weir_buf_set_u32(out, length_at, (uint32_t)(out->len - length_at - sizeof(uint32_t)));
    }
}

enum weir_rc weir_history_file_merge(struct weir_history *history, struct weir_slice file, struct weir_error *err)
{
    struct weir_reader reader = weir_reader(file);
    if (!weir_slice_eq_str(weir_read_raw(&reader, strlen(file_head)), file_head)) {
        return weir_error_set(err, WEIR_CORRUPT, "it is not a history that this release of Weir can read");
    }
    while (reader.rest.len > 0) {
        struct weir_slice piece = weir_read_bytes(&reader);
        if (reader.failed) {
            return weir_error_set(err, WEIR_CORRUPT, "the history ends inside a piece");
        }
        if (weir_history_piece_merge(history, piece, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}
