#include "taskmanager/io/exactly_once/sink_heir.h"

#include "common/base/failpoint.h"
#include "common/base/vec.h"
#include "taskmanager/io/exactly_once/sink_bundle.h"
#include "taskmanager/io/exactly_once/sink_roll.h"

#include <inttypes.h>

enum { LOOK_AGAIN_MS = 1000 }; /* SINKLOG-10 */

/* A sink of the connector, with its log. */
struct member {
    struct weir_conn_ctx ctx;
    struct weir_sink *sink;
    struct weir_buf state; /* of the checkpoint that is being restored or prepared */
    bool is_restoring;
};

struct heir {
    struct weir_sink base;
    struct weir_sink_vtable vtable;
    const struct weir_conn_ctx *ctx;
    const struct weir_sink_vtable *connector;
    struct member **members; /* the first has the subtask's own log, and the others inherited ones */
    size_t nmembers, members_cap;
    uint32_t ever_inherited;
    struct weir_sink_roll *roll;
    struct weir_sink_roll_view view;
    bool is_restoring; /* restore has said AGAIN */
    bool is_running;   /* all parts are restored */
    size_t nprepared;  /* members that are done with the barrier at hand */
};

static struct weir_sink *own_sink(const struct weir_sink *base)
{
    return ((const struct heir *)base)->members[0]->sink;
}

static enum weir_rc add_member(struct heir *heir, const struct weir_conn_ctx *ctx, struct weir_error *err)
{
    struct member *member = weir_calloc(1, sizeof(*member));
    member->ctx = *ctx;
    member->ctx.holds_drain = true; /* HEIR-2 */
    enum weir_rc rc = heir->connector->create(&member->ctx, &member->sink, err);
    if (rc != WEIR_OK) {
        weir_free(member);
        return rc;
    }
    heir->members = (struct member **)weir_vec_grow((void *)heir->members, &heir->members_cap, sizeof(struct member *), heir->nmembers + 1);
    heir->members[heir->nmembers++] = member;
    return WEIR_OK;
}

static void remove_member(struct heir *heir, size_t index)
{
    struct member *member = heir->members[index];
    heir->members[index] = heir->members[--heir->nmembers];
    member->sink->vtable->destroy(member->sink);
    weir_buf_fini(&member->state);
    weir_free(member);
}

static enum weir_rc blame(const struct member *member, enum weir_rc rc, struct weir_error *err)
{
    if (rc == WEIR_OK || rc == WEIR_AGAIN || member->ctx.inherited_number == 0) {
        return rc;
    }
    return weir_error_prefix(err, "the output of subtask %u from before the rescaling", member->ctx.subtask + 1);
}

/* --- draining ----------------------------------------------------------------------------------- */

/* Closes the inherited logs that are drained. */
static enum weir_rc drain_inherited(struct heir *heir, struct weir_error *err)
{
    for (size_t i = heir->nmembers - 1; i > 0; i--) {
        struct member *member = heir->members[i];
        const struct weir_sink_vtable *vtable = member->sink->vtable;
        enum weir_rc rc = vtable->attend != NULL ? vtable->attend(member->sink, err) : WEIR_OK;
        if (rc == WEIR_OK) {
            rc = vtable->drain(member->sink, err);
        }
        if (rc == WEIR_OK) {
            WEIR_FAILPOINT("sink.inherited_drained");
            weir_log(heir->ctx->log, WEIR_LOG_INFO, "sink_log_inherited_drained", "table", heir->ctx->table->name, "run",
                     WEIR_LOG_INT(member->ctx.run), "of_subtask", WEIR_LOG_INT(member->ctx.subtask), NULL);
            remove_member(heir, i);
        } else if (rc != WEIR_AGAIN) {
            return blame(member, rc, err);
        }
    }
    return WEIR_OK;
}

/* (HEIR-2) Each log hears of its release in its next call. */
static enum weir_rc sign_and_release(struct heir *heir, struct weir_error *err)
{
    uint32_t own_oldest_run = heir->ctx->run;
    for (size_t i = 1; i < heir->nmembers; i++) {
        own_oldest_run = heir->members[i]->ctx.run < own_oldest_run ? heir->members[i]->ctx.run : own_oldest_run;
    }
    bool waits = false;
    for (size_t i = 0; i < heir->nmembers; i++) {
        waits |= heir->members[i]->ctx.holds_drain && heir->members[i]->ctx.run == own_oldest_run;
    }
    if (weir_sink_roll_step(heir->roll, (struct weir_signature){.oldest_run = own_oldest_run}, waits, &heir->view, err) != WEIR_OK) {
        return weir_error_prefix(err, "table %s", heir->ctx->table->name);
    }
    for (size_t i = 0; i < heir->nmembers; i++) {
        struct weir_conn_ctx *ctx = &heir->members[i]->ctx;
        /* An earlier attempt may have signed for a log that this one has restored once more. */
        if (ctx->holds_drain && ctx->run == own_oldest_run && heir->view.oldest_run >= ctx->run) {
            ctx->holds_drain = false;
            heir->ctx->wake(heir->ctx->wake_ctx);
        }
    }
    return WEIR_OK;
}

/* A call that follows the restore begins with this. The members stay as they are during a barrier. */
static enum weir_rc step(struct heir *heir, struct weir_error *err)
{
    heir->is_running = true;
    if (heir->nprepared > 0) {
        return WEIR_OK;
    }
    enum weir_rc rc = drain_inherited(heir, err);
    return rc == WEIR_OK ? sign_and_release(heir, err) : rc;
}

static enum weir_rc heir_attend(struct weir_sink *base, struct weir_error *err)
{
    struct heir *heir = (struct heir *)base;
    struct weir_sink *own = own_sink(base);
    enum weir_rc rc = heir->is_running ? step(heir, err) : WEIR_OK;
    return rc == WEIR_OK && own->vtable->attend != NULL ? own->vtable->attend(own, err) : rc;
}

static bool heir_holds_input(struct weir_sink *base, int64_t *out_wait_ms)
{
    struct heir *heir = (struct heir *)base;
    bool holds = own_sink(base)->vtable->holds_input(own_sink(base), out_wait_ms);
    for (size_t i = 1; !holds && i < heir->nmembers; i++) { /* HEIR-5 */
        int64_t ignored_ms = -1;                            /* it is asked again within LOOK_AGAIN_MS */
        holds = heir->members[i]->sink->vtable->holds_input(heir->members[i]->sink, &ignored_ms);
    }
    int64_t wait_ms = heir->is_running ? heir->view.wait_ms : 0;
    wait_ms = wait_ms < 0 && heir->nmembers > 1 ? LOOK_AGAIN_MS : wait_ms;
    *out_wait_ms = wait_ms >= 0 && (*out_wait_ms < 0 || wait_ms < *out_wait_ms) ? wait_ms : *out_wait_ms;
    heir->is_running = true;
    return holds;
}

static enum weir_rc heir_drain(struct weir_sink *base, struct weir_error *err)
{
    struct heir *heir = (struct heir *)base;
    enum weir_rc rc = step(heir, err);
    if (rc == WEIR_OK) {
        rc = own_sink(base)->vtable->drain(own_sink(base), err);
    }
    return rc == WEIR_OK && (heir->nmembers > 1 || !heir->view.is_signed) ? WEIR_AGAIN : rc;
}

/* --- rows --------------------------------------------------------------------------------------- */

static enum weir_rc heir_write(struct weir_sink *base, const struct weir_batch *batch, struct weir_error *err)
{
    enum weir_rc rc = step((struct heir *)base, err);
    return rc == WEIR_OK ? own_sink(base)->vtable->write(own_sink(base), batch, err) : rc;
}

static bool heir_stalled(const struct weir_sink *base, int64_t *out_wait_ms, struct weir_error *out_why)
{
    const struct heir *heir = (const struct heir *)base;
    for (size_t i = 0; heir->nprepared == 0 && i < heir->nmembers; i++) {
        const struct weir_sink *sink = heir->members[i]->sink;
        if ((heir->is_restoring ? heir->members[i]->is_restoring : i == 0) && sink->vtable->stalled(sink, out_wait_ms, out_why)) {
            return true;
        }
    }
    return false;
}

/* --- checkpoints -------------------------------------------------------------------------------- */

/* (HEIR-3) */
static void write_state(const struct heir *heir, struct weir_buf *out)
{
    if (!heir->members[0]->ctx.holds_drain) {
        weir_assert(heir->nmembers == 1);
        weir_buf_put_slice(out, weir_buf_slice(&heir->members[0]->state));
        return;
    }
    weir_sink_bundle_begin(out);
    for (size_t i = 0; i < heir->nmembers; i++) {
        weir_sink_bundle_add(out, weir_buf_slice(&heir->members[i]->state));
    }
}

static enum weir_rc heir_prepare(struct weir_sink *base, uint64_t checkpoint, struct weir_buf *out, struct weir_error *err)
{
    struct heir *heir = (struct heir *)base;
    enum weir_rc rc = step(heir, err);
    while (rc == WEIR_OK && heir->nprepared < heir->nmembers) {
        struct member *member = heir->members[heir->nprepared];
        weir_buf_clear(&member->state);
        rc = blame(member, member->sink->vtable->prepare(member->sink, checkpoint, &member->state, err), err);
        heir->nprepared += rc == WEIR_OK;
    }
    if (rc == WEIR_OK) {
        write_state(heir, out);
    }
    heir->nprepared = rc == WEIR_AGAIN ? heir->nprepared : 0;
    return rc;
}

static bool heir_progress(const struct weir_sink *base, struct weir_sink_positions *out_progress)
{
    const struct heir *heir = (const struct heir *)base;
    const struct weir_sink *own = heir->members[0]->sink;
    return heir->nmembers == 1 && own->vtable->progress != NULL && own->vtable->progress(own, out_progress);
}

static enum weir_rc heir_commit(struct weir_sink *base, uint64_t checkpoint, struct weir_error *err)
{
    struct heir *heir = (struct heir *)base;
    enum weir_rc rc = WEIR_OK;
    for (size_t i = 0; rc == WEIR_OK && i < heir->nmembers; i++) {
        struct member *member = heir->members[i];
        rc = blame(member, member->sink->vtable->commit(member->sink, checkpoint, err), err);
    }
    return rc;
}

static enum weir_rc inherit_log(struct heir *heir, const struct weir_bundled_log *log, struct weir_error *err)
{
    struct weir_conn_ctx ctx = *heir->ctx;
    ctx.run = log->run;
    ctx.subtask = log->subtask;
    ctx.parallelism = log->subtask < ctx.parallelism ? ctx.parallelism : log->subtask + 1;
    ctx.inherited_number = ++heir->ever_inherited;
    ctx.heir_subtask = heir->ctx->subtask;
    ctx.drain_only = true;
    ctx.unopened = NULL; /* the task runs whether or not these sinks are open */
    return add_member(heir, &ctx, err);
}

/* Gives each log of the state to a member. The own log refuses one that is neither its nor older. */
static enum weir_rc deal_out(struct heir *heir, uint64_t checkpoint, struct weir_slice state, struct weir_error *err)
{
    struct weir_bundled_log log;
    size_t offset = 0;
    enum weir_rc rc;
    while ((rc = weir_sink_state_next_log(state, &offset, &log, err)) == WEIR_OK) {
        bool is_inherited = log.run < heir->ctx->run;
        if (is_inherited && inherit_log(heir, &log, err) != WEIR_OK) {
            return err->rc;
        }
        struct member *member = heir->members[is_inherited ? heir->nmembers - 1 : 0];
        weir_buf_clear(&member->state);
        weir_buf_put_slice(&member->state, log.state);
        member->is_restoring = true;
        member->ctx.holds_drain = is_inherited || weir_sink_state_is_bundle(state); /* HEIR-3 */
    }
    return rc == WEIR_END ? WEIR_OK : weir_error_prefix(err, "table %s, checkpoint %" PRIu64, heir->ctx->table->name, checkpoint);
}

static enum weir_rc heir_restore(struct weir_sink *base, uint64_t checkpoint, struct weir_slice state, bool last, struct weir_error *err)
{
    struct heir *heir = (struct heir *)base;
    weir_assert(!heir->is_running);
    enum weir_rc rc = heir->is_restoring ? WEIR_OK : deal_out(heir, checkpoint, state, err);
    for (size_t i = 0; rc == WEIR_OK && i < heir->nmembers; i++) {
        struct member *member = heir->members[i];
        if (member->is_restoring) {
            rc = blame(member, member->sink->vtable->restore(member->sink, checkpoint, weir_buf_slice(&member->state), last, err), err);
            member->is_restoring = rc != WEIR_OK;
        }
    }
    heir->is_restoring = rc == WEIR_AGAIN;
    return rc;
}

/* --- life --------------------------------------------------------------------------------------- */

static void heir_destroy(struct weir_sink *base)
{
    struct heir *heir = (struct heir *)base;
    while (heir->nmembers > 0) {
        remove_member(heir, heir->nmembers - 1);
    }
    weir_sink_roll_destroy(heir->roll);
    weir_free((void *)heir->members);
    weir_free(heir);
}

enum weir_rc weir_sink_heir_create(const struct weir_conn_ctx *ctx, const struct weir_sink_vtable *connector, struct weir_sink **out_sink,
                                   struct weir_error *err)
{
    struct heir *heir = weir_malloc(sizeof(*heir));
    char *name = weir_strfmt("drained-%u-%u", ctx->vertex, ctx->run);
    *heir = (struct heir){.base.vtable = &heir->vtable, .ctx = ctx, .connector = connector, .roll = weir_sink_roll_create(ctx, name)};
    weir_free(name);
    if (add_member(heir, ctx, err) != WEIR_OK) {
        heir_destroy(&heir->base);
        return err->rc;
    }
    /* These sinks ignore watermarks. A checkpoint follows their last row, and they have no error
     * table, so nothing calls `finish`. */
    weir_assert(ctx->settings->checkpoint_interval_ms > 0 && ctx->bad_records == NULL);
    heir->vtable = (struct weir_sink_vtable){
        .connector = connector->connector,
        .destroy = heir_destroy,
        .write = heir_write,
        .prepare = heir_prepare,
        .commit = heir_commit,
        .restore = heir_restore,
        .drain = heir_drain,
        .stalled = heir_stalled,
        .holds_input = heir_holds_input,
        .attend = heir_attend,
        .progress = heir_progress,
        .outlasts_outages = own_sink(&heir->base)->vtable->outlasts_outages,
    };
    *out_sink = &heir->base;
    return WEIR_OK;
}
