#include "taskmanager/daemon/tm_post.h"

#include "common/base/mem.h"
#include "proto/pb.h"
#include "proto/post.pb-c.h"

#include <stdatomic.h>

/* A signal is lost if the mailbox is full, so the post is also dispatched at this interval. */
enum { LOOK_AGAIN_MS = 2000, NS_PER_MS = 1000000 };

struct weir_tm_post {
    struct weir_tm_post_options options;
    struct weir_post *post;
    struct weir_timer timer;
    _Atomic bool is_signaled;
};

static void dispatch(void *ctx);

static void on_relayed(void *ctx, uint64_t ticket, enum weir_rc rc)
{
    struct weir_tm_post *carrier = ctx;
    weir_post_settle(carrier->post, ticket, rc == WEIR_OK, weir_clock_mono_ms(carrier->options.clock));
    dispatch(carrier);
}

static bool carry(void *ctx, const struct weir_post_parcel *parcel, uint64_t ticket)
{
    struct weir_tm_post *carrier = ctx;
    Weir__Post__PostRequest request = WEIR__POST__POST_REQUEST__INIT;
    request.job_id = (char *)(uintptr_t)parcel->to.job_id;
    request.attempt = parcel->to.attempt;
    request.vertex = parcel->to.vertex;
    request.position = parcel->to.position;
    request.receiver = parcel->to.subtask;
    request.sender = parcel->sender;
    request.offset = parcel->offset;
    request.data = weir_pb_bytes(parcel->bytes);
    return weir_tm_link_relay(*carrier->options.link, &request.base, ticket, on_relayed, carrier);
}

static void dispatch(void *ctx)
{
    struct weir_tm_post *carrier = ctx;
    atomic_store(&carrier->is_signaled, false);
    int64_t now_ms = weir_clock_mono_ms(carrier->options.clock);
    int64_t wait_ms = weir_post_dispatch(carrier->post, now_ms, carry, carrier);
    weir_timers_add(carrier->options.timers, &carrier->timer, (now_ms + (wait_ms < 0 ? LOOK_AGAIN_MS : wait_ms)) * NS_PER_MS);
}

/* Any thread. */
static void signal_parcels(void *ctx)
{
    struct weir_tm_post *carrier = ctx;
    if (!atomic_exchange(&carrier->is_signaled, true) &&
        weir_mailbox_post(carrier->options.mailbox, WEIR_MAIL_CONTROL, (struct weir_mail){.run = dispatch, .payload = carrier}) !=
            WEIR_OK) {
        atomic_store(&carrier->is_signaled, false);
    }
}

struct weir_tm_post *weir_tm_post_create(struct weir_tm_post_options options)
{
    struct weir_tm_post *carrier = weir_calloc(1, sizeof(*carrier));
    carrier->options = options;
    carrier->post = weir_post_create((struct weir_post_signal){signal_parcels, carrier});
    carrier->timer = (struct weir_timer){.fire = dispatch, .ctx = carrier};
    dispatch(carrier);
    return carrier;
}

void weir_tm_post_destroy(struct weir_tm_post *carrier)
{
    if (carrier != NULL) {
        weir_timers_cancel(carrier->options.timers, &carrier->timer);
        weir_post_destroy(carrier->post);
        weir_free(carrier);
    }
}

struct weir_post *weir_tm_post_boxes(struct weir_tm_post *carrier)
{
    return carrier->post;
}

enum weir_rc weir_tm_post_receive(struct weir_tm_post *carrier, struct weir_slice request, struct weir_error *err)
{
    Weir__Post__PostRequest *message = NULL;
    if (weir_pb_decode(&weir__post__post_request__descriptor, request, &message, err) != WEIR_OK) {
        return err->rc;
    }
    const struct weir_post_parcel parcel = {
        .to = {message->job_id, message->attempt, message->vertex, message->position, message->receiver},
        .sender = message->sender,
        .offset = message->offset,
        .bytes = weir_slice(message->data.data, message->data.len)};
    enum weir_rc rc = weir_post_receive(carrier->post, &parcel, err);
    weir_pb_free(message);
    return rc;
}
