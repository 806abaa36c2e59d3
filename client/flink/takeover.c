#include "client/flink/takeover.h"

#include "client/command.h"
#include "common/net/address.h"
#include "common/store/flink_savepoint.h"

#include <inttypes.h>
#include <jansson.h>

void weir_takeover_fini(struct weir_takeover *takeover)
{
    json_decref(takeover->plan);
}

bool weir_takeover_serves(const json_t *request)
{
    return weir_flink_request_is(request, "savepoint") || weir_flink_request_is(request, "piece") ||
           weir_flink_request_is(request, "takeover");
}

static enum weir_rc get_piece(struct weir_gateway *gateway, const char *dir, const char *file, const json_t *range, json_t **out_piece,
                              struct weir_error *err)
{
    struct weir_buf path = {0};
    weir_buf_put_str(&path, "/state/flink?path=");
    weir_url_put_encoded(&path, dir, "");
    weir_buf_put_str(&path, "&file=");
    weir_url_put_encoded(&path, file, "");
    if (range != NULL) {
        weir_buf_put_fmt(&path, "&offset=%" PRId64 "&length=%" PRId64, weir_json_int(range, "offset"), weir_json_int(range, "length"));
    }
    weir_buf_put_u8(&path, 0);
    const struct weir_gateway_request call = {.method = "GET", .path = (const char *)path.data, .slow = true};
    enum weir_rc rc = weir_gateway_call_json(gateway, &call, out_piece, err);
    weir_buf_fini(&path);
    return rc;
}

/* A folder that cannot be read is left to the submission, which reports it as it does for any savepoint. */
static enum weir_flink_verdict describe_savepoint(const struct weir_takeover *takeover, struct weir_gateway *gateway, const json_t *request,
                                                  struct weir_buf *answer, struct weir_error *err)
{
    const char *given = takeover->savepoint != NULL ? takeover->savepoint : weir_json_text(request, "configured");
    if (given[0] == '\0') {
        return weir_flink_answer_take(answer, json_object());
    }
    json_t *piece = NULL;
    enum weir_rc rc = get_piece(gateway, given, WEIR_FLINK_METADATA_FILE, NULL, &piece, err);
    json_t *description = json_pack("{s:O*, s:b, s:b}", "path", json_object_get(piece, "path"), "allowsLoss", takeover->allows_loss,
                                    "onlyReports", takeover->only_reports);
    json_decref(piece);
    (void)weir_flink_answer_take(answer, description);
    bool is_other = rc == WEIR_NOT_FOUND || rc == WEIR_INVALID || rc == WEIR_UNSUPPORTED;
    return rc == WEIR_OK || is_other ? WEIR_FLINK_ANSWERED : WEIR_FLINK_REFUSED;
}

enum weir_flink_verdict weir_takeover_serve(struct weir_takeover *takeover, struct weir_gateway *gateway, const json_t *request,
                                            struct weir_buf *answer, struct weir_error *err)
{
    if (takeover == NULL) {
        return weir_flink_answer_take(answer, json_object());
    }
    if (weir_flink_request_is(request, "savepoint")) {
        return describe_savepoint(takeover, gateway, request, answer, err);
    }
    if (weir_flink_request_is(request, "takeover")) {
        json_decref(takeover->plan);
        takeover->plan = json_incref(json_object_get(request, "plan"));
        return weir_flink_answer_take(answer, json_object());
    }
    json_t *piece = NULL;
    enum weir_rc rc = get_piece(gateway, weir_json_text(request, "path"), weir_json_text(request, "file"), request, &piece, err);
    if (rc == WEIR_NOT_FOUND) {
        return weir_flink_answer_take(answer, json_object());
    }
    return rc == WEIR_OK ? weir_flink_answer_take(answer, piece) : WEIR_FLINK_REFUSED;
}
