#include "taskmanager/operators/aggregate/agg_convert.h"

#include "common/base/assert.h"
#include "common/expr/agg.h"
#include "common/expr/agg_user.h"
#include "common/layout/state_layout.h"
#include "taskmanager/operators/aggregate/agg_distinct.h"

/* One call's bytes in an encoded payload. */
struct piece {
    const struct weir_agg *agg;
    struct weir_user_agg *user; /* NULL: the function is built in */
    uint32_t extension_bytes;
    struct weir_slice accumulator, extension;
};

struct weir_agg_convert {
    const uint32_t *calls;
    struct piece *saved, *empty;
    uint32_t nsaved, ncalls;
    struct weir_buf empty_bytes; /* an encoded payload without rows, made for the first key */
    struct weir_buf converted;
};

static struct piece *pieces_create(const struct weir_opspec *spec)
{
    struct piece *pieces = weir_calloc(spec->u.agg.ncalls, sizeof(*pieces));
    for (uint32_t i = 0; i < spec->u.agg.ncalls; i++) {
        const struct weir_expr *expr = spec->u.agg.calls[i].expr;
        pieces[i].agg = weir_agg_choose(expr, spec->u.agg.retracts);
        struct weir_error err;
        enum weir_rc rc = weir_user_agg_create(expr, false, NULL, NULL, &pieces[i].user, &err);
        weir_assert(rc == WEIR_OK); /* its operator has opened with the same call */
        bool has_serial = expr->distinct && spec->u.agg.window.kind != WEIR_WINDOW_HOP;
        pieces[i].extension_bytes = has_serial && weir_layout_first_distinct(spec, i) == i ? WEIR_AGG_DISTINCT_GROUP_BYTES : 0;
    }
    return pieces;
}

static void pieces_destroy(struct piece *pieces, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        weir_user_agg_destroy(pieces[i].user);
    }
    weir_free(pieces);
}

struct weir_agg_convert *weir_agg_convert_create(const struct weir_opspec *saved, const struct weir_opspec *spec,
                                                 const uint32_t *calls)
{
    struct weir_agg_convert *convert = weir_malloc(sizeof(*convert));
    *convert = (struct weir_agg_convert){.calls = calls,
                                         .saved = pieces_create(saved),
                                         .empty = pieces_create(spec),
                                         .nsaved = saved->u.agg.ncalls,
                                         .ncalls = spec->u.agg.ncalls};
    return convert;
}

void weir_agg_convert_destroy(struct weir_agg_convert *convert)
{
    if (convert != NULL) {
        weir_buf_fini(&convert->converted);
        weir_buf_fini(&convert->empty_bytes);
        pieces_destroy(convert->empty, convert->ncalls);
        pieces_destroy(convert->saved, convert->nsaved);
        weir_free(convert);
    }
}

static bool cut(struct weir_slice bytes, struct piece *pieces, uint32_t count)
{
    struct weir_reader reader = weir_reader(bytes);
    (void)weir_read_i64(&reader);
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_agg *agg = pieces[i].agg;
        pieces[i].accumulator = agg->encode == NULL ? weir_read_raw(&reader, agg->acc_bytes) : weir_read_bytes(&reader);
    }
    for (uint32_t i = 0; i < count; i++) {
        pieces[i].extension = weir_read_raw(&reader, pieces[i].extension_bytes);
    }
    return !reader.failed && reader.rest.len == 0;
}

static const struct piece *piece_for(const struct weir_agg_convert *convert, uint32_t call)
{
    return convert->calls[call] == WEIR_NO_CALL ? &convert->empty[call] : &convert->saved[convert->calls[call]];
}

enum weir_rc weir_agg_convert_decode(struct weir_agg_convert *convert, struct weir_agg_set *set, struct weir_slice bytes,
                                     uint8_t *payload, struct weir_error *err)
{
    if (convert->empty_bytes.len == 0) {
        weir_agg_set_encode_payload(set, payload, &convert->empty_bytes);
        bool fits = cut(weir_buf_slice(&convert->empty_bytes), convert->empty, convert->ncalls);
        weir_assert(fits);
    }
    if (!cut(bytes, convert->saved, convert->nsaved)) {
        return weir_error_set(err, WEIR_CORRUPT, "an entry's aggregates of %zu bytes are truncated or too long", bytes.len);
    }
    struct weir_buf *out = &convert->converted;
    weir_buf_clear(out);
    weir_buf_put(out, bytes.data, sizeof(int64_t));
    for (uint32_t i = 0; i < convert->ncalls; i++) {
        const struct piece *piece = piece_for(convert, i);
        size_t at = out->len;
        if (piece->agg->encode != NULL) {
            weir_buf_put_u32(out, (uint32_t)piece->accumulator.len);
        }
        if (piece->user == NULL) {
            weir_buf_put_slice(out, piece->accumulator);
            continue;
        }
        if (weir_user_agg_convert(piece->user, convert->empty[i].user, piece->accumulator, out, err) != WEIR_OK) {
            return err->rc;
        }
        weir_buf_set_u32(out, at, (uint32_t)(out->len - at - sizeof(uint32_t)));
    }
    for (uint32_t i = 0; i < convert->ncalls; i++) {
        weir_buf_put_slice(out, piece_for(convert, i)->extension);
    }
    return weir_agg_set_decode_payload(set, weir_buf_slice(out), payload, err);
}
