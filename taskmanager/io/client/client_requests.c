/* A client's connection and requests: when they may begin, and what follows from their failure. */
#include "taskmanager/io/client/client_private.h"

#include "taskmanager/io/client/client_trial.h"
#include "taskmanager/io/client/health_board.h"

#include <inttypes.h>

enum {
    OVERDUE_MS = 1000,   /* a connector has so long to notice a time-out itself */
    FENCE_LOOK_MS = 100, /* nothing wakes this thread when the fence opens */
};

/* --- failures --- */

static enum weir_rc name_server(const struct weir_client *client, struct weir_error *err)
{
    const struct weir_client_settings *settings = &client->settings;
    return weir_error_prefix(err, "table %s: %s%s%s", client->ctx.table->name, settings->system,
                             settings->server[0] != '\0' ? " " : "", settings->server);
}

void weir_client_fail(struct weir_client *client, const struct weir_error *why)
{
    weir_assert(why->rc != WEIR_OK);
    if (!client->failed) {
        client->failure = *why;
        weir_client_clean(client, &client->failure);
        client->failed = true;
        weir_client_wake_task(client);
    }
}

enum weir_rc weir_client_check(struct weir_client *client, struct weir_error *err)
{
    if (!client->failed) {
        return WEIR_OK;
    }
    *err = client->failure;
    return err->rc;
}

enum weir_rc weir__client_status(struct weir_client *client, struct weir_error *err)
{
    return client->canceled ? weir_error_set(err, WEIR_CANCELED, "the task is ending") : weir_client_check(client, err);
}

static void give_up(struct weir_client *client, enum weir_retry_verdict verdict)
{
    struct weir_error why = client->last_error;
    if (verdict == WEIR_RETRY_EXHAUSTED) {
        why.rc = WEIR_EXTERNAL;
        weir_error_prefix(&why, "gave up after %" PRId64 " retries, as max-retries says", client->settings.retries_max);
    } else if (verdict == WEIR_RETRY_REFUSED) {
        why.rc = WEIR_UNKNOWN;
        weir_error_prefix(&why, "the server has been refusing for a minute");
    } else if (weir_rc_retryable(why.rc)) {
        why.rc = WEIR_INVALID; /* a restart would not help */
    }
    name_server(client, &why);
    weir_client_fail(client, &why);
}

/* A wrong setting would have ended the job, so a job that was restarted has none. That does not hold
 * for the attempt that drains a job which is ending. */
static bool follows_attempt(const struct weir_client *client)
{
    return client->ctx.attempt > 1 && !client->ctx.drain_only;
}

/* True if a request has succeeded, here or in another subtask of this TaskManager. */
static bool has_been_served(struct weir_client *client)
{
    if (client->health.has_worked || follows_attempt(client)) {
        return true;
    }
    size_t count = 0;
    weir_mutex_lock(&client->owner_mutex);
    struct weir_table_health *all = client->board != NULL ? weir_health_board_read(client->board, &count) : NULL;
    weir_mutex_unlock(&client->owner_mutex);
    bool has_worked = false;
    for (size_t i = 0; all != NULL && i < count; i++) {
        has_worked |= all[i].has_worked && strcmp(all[i].job_id, client->health.job_id) == 0 &&
                      strcmp(all[i].table, client->health.table) == 0;
    }
    weir_free(all);
    return has_worked;
}

enum weir_rc weir_client_doubt_setting(struct weir_client *client)
{
    return has_been_served(client) ? WEIR_UNKNOWN : WEIR_INVALID;
}

/* RETRY-3. A table may vanish between `open` and the first request. So that request is tried once
 * more, and the `open` before it shows whether the table is still there. */
static bool worked_before(struct weir_client *client, enum weir_rc rc, bool in_open)
{
    bool is_final = rc == WEIR_NOT_FOUND ? client->vtable->missing_is_final : rc != WEIR_REFUSED;
    if (is_final || weir_client_is_visit(client)) {
        return false;
    }
    bool reopens = client->retry.failures == 0 && !client->vtable->stays_open;
    return (client->has_opened && (in_open || reopens)) || has_been_served(client);
}

/* Starts a back-off, or fails the client. */
static void note_failure(struct weir_client *client, int64_t began_ms, const struct weir_error *why)
{
    client->last_error = *why;
    weir_client_clean(client, &client->last_error);
    if (client->canceled || client->failed) {
        return;
    }
    bool was_well = client->retry.failures == 0;
    struct weir_retry_failure failure = {.rc = why->rc, .began_ms = began_ms, .now_ms = weir_client_now_ms(client),
                                         .asked_pause_ms = client->asked_pause_ms,
                                         .retries_max = client->settings.retries_max,
                                         .has_worked = worked_before(client, why->rc, client->connection == WEIR__CONNECTION_OPENING),
                                         .is_bounded = client->graph != NULL && client->graph->bounded};
    if (client->asked_pause_ms > 0) {
        int64_t pause_ms = client->asked_pause_ms < WEIR_RETRY_ASKED_LONGEST_MS ? client->asked_pause_ms : WEIR_RETRY_ASKED_LONGEST_MS;
        client->asked_not_before_ms = failure.now_ms + pause_ms;
    }
    client->asked_pause_ms = 0;
    weir_mutex_lock(&client->health_mutex);
    enum weir_retry_verdict verdict = weir_retry_failed(&client->retry, failure);
    client->health.failures++;
    client->has_timed_out = why->rc == WEIR_TIMEOUT && client->connection != WEIR__CONNECTION_OPENING;
    client->health.is_refused = weir_retry_is_refused(&client->retry);
    WEIR_HEALTH_SET(client->health.reason, client->last_error.text);
    weir_mutex_unlock(&client->health_mutex);
    if (verdict != WEIR_RETRY_LATER) {
        give_up(client, verdict);
    } else if (was_well) {
        weir_log(client->log, WEIR_LOG_WARN, "server_failing", "server", client->settings.server, "error",
                 client->last_error.text, NULL);
        weir_client_wake_task(client);
    }
}

static void note_success(struct weir_client *client)
{
    client->owes_answer = false;
    client->refuses_rows = false;
    if (client->retry.failures == 0) {
        return;
    }
    weir_log(client->log, WEIR_LOG_INFO, "server_back", "server", client->settings.server, "after_ms",
             WEIR_LOG_INT(weir_client_now_ms(client) - client->retry.down_since_ms), NULL);
    weir_mutex_lock(&client->health_mutex);
    weir_retry_succeeded(&client->retry);
    client->health.is_refused = false;
    weir_mutex_unlock(&client->health_mutex);
}

/* What the caller is told after note_failure. err keeps the connector's code with AGAIN. */
static enum weir_rc tell_failure(struct weir_client *client, struct weir_error *err)
{
    if (weir__client_status(client, err) != WEIR_OK) {
        return err->rc;
    }
    *err = client->last_error;
    name_server(client, err);
    return WEIR_AGAIN;
}

int64_t weir_client_failures(const struct weir_client *client)
{
    return client->retry.failures;
}

void weir_client_follow_trial(struct weir_client *client, enum weir_trial_step step)
{
    if (step == WEIR_TRIAL_WAIT) {
        return;
    }
    weir_mutex_lock(&client->health_mutex);
    client->retry.not_before_ms = client->asked_not_before_ms;
    weir_mutex_unlock(&client->health_mutex);
    if (step == WEIR_TRIAL_CONVICT) {
        note_success(client);
    }
}

void weir_client_retry_after(struct weir_client *client, int64_t delay_ms)
{
    client->asked_pause_ms = delay_ms;
}

/* --- the connection --- */

/* Shows other threads what the client waits for. */
static void publish(struct weir_client *client)
{
    int64_t asked_ms = client->connection == WEIR__CONNECTION_OPENING ? client->used_ms : WEIR__CLIENT_NEVER;
    uint64_t count = client->connection == WEIR__CONNECTION_OPENING;
    for (const struct weir_request *request = client->requests; request != NULL; request = request->next) {
        asked_ms = request->began_ms;
        count++;
    }
    weir_mutex_lock(&client->health_mutex);
    client->asked_ms = asked_ms;
    client->health.requests_under_way = count;
    client->health.connected = client->connection == WEIR__CONNECTION_OPEN;
    weir_mutex_unlock(&client->health_mutex);
}

void weir__client_close(struct weir_client *client)
{
    if (client->connection == WEIR__CONNECTION_CLOSED) {
        return;
    }
    client->connection = WEIR__CONNECTION_CLOSED;
    client->vtable->close(client->state);
    client->requests = NULL;
    weir__client_loop_forget(&client->loop);
    weir__client_texts_wipe(&client->resolved);
    publish(client);
}

static enum weir_rc open_connection(struct weir_client *client, struct weir_error *err)
{
    weir_assert(client->requests == NULL);
    client->connection = WEIR__CONNECTION_OPENING;
    client->used_ms = weir_client_now_ms(client);
    publish(client);
    struct weir_error why = {0};
    if (client->adapter != NULL && client->adapter->before_open != NULL) {
        why.rc = client->adapter->before_open(client->shared, &why);
    }
    if (why.rc == WEIR_OK) {
        why.rc = client->vtable->open(client->state, client, &why);
    }
    if (why.rc != WEIR_OK || client->connection == WEIR__CONNECTION_LOST) {
        if (client->connection != WEIR__CONNECTION_LOST) {
            note_failure(client, client->used_ms, &why);
        }
        weir__client_close(client);
        return tell_failure(client, err);
    }
    client->connection = WEIR__CONNECTION_OPEN;
    weir__client_end_opening(client);
    client->has_opened = true;
    if (!client->owes_answer) {
        note_success(client);
    }
    weir_mutex_lock(&client->health_mutex);
    WEIR_HEALTH_SET(client->health.server, client->settings.server);
    weir_mutex_unlock(&client->health_mutex);
    publish(client);
    return weir__client_status(client, err);
}

void weir_client_lost(struct weir_client *client, const struct weir_error *why)
{
    if (client->connection == WEIR__CONNECTION_CLOSED || client->connection == WEIR__CONNECTION_LOST) {
        return;
    }
    client->connection = WEIR__CONNECTION_LOST;
    client->owes_answer |= client->requests != NULL;
    const struct weir_request *oldest = client->requests;
    while (oldest != NULL && oldest->next != NULL) {
        oldest = oldest->next;
    }
    if (oldest != NULL) {
        weir_retry_size_note(&client->size, oldest->rows, why->rc, weir_client_now_ms(client) - oldest->began_ms);
    }
    note_failure(client, client->requests != NULL ? client->requests->began_ms : weir_client_now_ms(client), why);
}

int64_t weir__client_due_ms(const struct weir_client *client)
{
    if (client->connection == WEIR__CONNECTION_CLOSED) {
        return WEIR__CLIENT_NEVER;
    }
    if (client->connection == WEIR__CONNECTION_LOST ||
        (client->connection == WEIR__CONNECTION_SUSPECT && client->requests == NULL)) {
        return 0;
    }
    if (client->requests == NULL && client->settings.idle_ms > 0) {
        return weir__client_later_ms(client->used_ms, client->settings.idle_ms);
    }
    int64_t deadline_ms = WEIR__CLIENT_NEVER;
    for (const struct weir_request *request = client->requests; request != NULL; request = request->next) {
        deadline_ms = request->deadline_ms < deadline_ms ? request->deadline_ms : deadline_ms;
    }
    return weir__client_later_ms(deadline_ms, OVERDUE_MS);
}

void weir__client_tend(struct weir_client *client)
{
    if (weir_client_now_ms(client) < weir__client_due_ms(client)) {
        return;
    }
    if (client->requests != NULL) {
        struct weir_error why;
        weir_error_set(&why, WEIR_TIMEOUT, "the server did not answer within %" PRId64 " ms", client->settings.request_timeout_ms);
        weir_client_lost(client, &why);
    }
    weir__client_close(client);
    if (client->adapter != NULL && client->adapter->closed != NULL) {
        client->adapter->closed(client->shared);
    }
}

/* CLIENT-3 */
static bool is_fenced(struct weir_client *client, struct weir_error *err)
{
    if (!weir_fence_closed(client->ctx.fence)) {
        return false;
    }
    weir_client_step_after(client, FENCE_LOOK_MS);
    weir_error_set(err, WEIR_AGAIN, "no leading JobManager has been heard for cluster.fencing.timeout");
    return true;
}

enum weir_rc weir_client_ready(struct weir_client *client, struct weir_error *err)
{
    if (client->adapter == NULL) {
        weir__client_tend(client);
    }
    if (weir__client_status(client, err) != WEIR_OK || is_fenced(client, err)) {
        return err->rc;
    }
    bool is_closing = client->connection == WEIR__CONNECTION_SUSPECT || client->connection == WEIR__CONNECTION_LOST;
    if (is_closing || (client->retry.failures > 0 && client->requests != NULL)) { /* CLIENT-1 */
        return tell_failure(client, err);
    }
    enum weir_rc rc = WEIR_OK;
    if (weir_client_now_ms(client) < client->retry.not_before_ms) {
        rc = tell_failure(client, err);
    } else if (client->connection == WEIR__CONNECTION_CLOSED) {
        rc = open_connection(client, err);
    }
    if (rc == WEIR_AGAIN) {
        weir_client_step_after(client, client->retry.not_before_ms - weir_client_now_ms(client));
    }
    return rc == WEIR_OK && is_fenced(client, err) ? WEIR_AGAIN : rc; /* `open` may have taken long */
}

/* --- requests --- */

int64_t weir_client_deadline_ms(const struct weir_client *client)
{
    int64_t deadline_ms;
    if (client->connection == WEIR__CONNECTION_OPENING) {
        deadline_ms = weir__client_later_ms(client->used_ms, client->settings.connect_timeout_ms);
    } else if (client->requests != NULL) {
        deadline_ms = client->requests->deadline_ms;
    } else {
        deadline_ms = weir__client_later_ms(weir_client_now_ms(client), client->settings.request_timeout_ms);
    }
    return deadline_ms < client->visit_ends_ms ? deadline_ms : client->visit_ends_ms;
}

void weir_client_begin(struct weir_client *client, struct weir_request *request)
{
    weir_assert(client->connection != WEIR__CONNECTION_CLOSED);
    int64_t now_ms = weir_client_now_ms(client);
    *request = (struct weir_request){.began_ms = now_ms,
                                     .deadline_ms = weir__client_later_ms(now_ms, client->settings.request_timeout_ms),
                                     .next = client->requests};
    client->requests = request;
    publish(client);
}

uint32_t weir_client_allow_rows(const struct weir_client *client, uint32_t wanted)
{
    return weir_retry_size_allow(&client->size, wanted);
}

void weir_client_note_rows(struct weir_client *client, uint32_t rows)
{
    weir_assert(client->requests != NULL);
    client->requests->rows = rows;
}

void weir_client_note_aside(struct weir_client *client)
{
    weir_assert(client->requests != NULL);
    client->is_aside = true;
}

static void forget_request(struct weir_client *client, const struct weir_request *request, bool has_worked)
{
    struct weir_request **link = &client->requests;
    while (*link != request) {
        weir_assert(*link != NULL);
        link = &(*link)->next;
    }
    *link = request->next;
    client->used_ms = weir_client_now_ms(client);
    publish(client);
    weir_mutex_lock(&client->health_mutex);
    client->latencies_ms[client->health.requests++ % WEIR__CLIENT_LATENCIES] = client->used_ms - request->began_ms;
    client->health.has_worked |= has_worked;
    client->worked_ms = has_worked ? client->used_ms : client->worked_ms;
    weir_mutex_unlock(&client->health_mutex);
}

void weir_client_end_part(struct weir_client *client, struct weir_request *request)
{
    forget_request(client, request, false);
}

enum weir_rc weir_client_end(struct weir_client *client, struct weir_request *request, enum weir_rc rc, struct weir_error *err)
{
    bool is_aside = client->is_aside;
    client->is_aside = false;
    forget_request(client, request, rc == WEIR_OK && !is_aside);
    weir_retry_size_note(&client->size, request->rows, rc, client->used_ms - request->began_ms);
    weir_client_step_after(client, 0);
    if (rc == WEIR_OK) {
        if (!is_aside || !client->refuses_rows) {
            note_success(client);
        }
        return WEIR_OK;
    }
    err->rc = rc;
    if (rc == WEIR_DATA || rc == WEIR_LIMIT) {
        note_success(client);
        weir_client_clean(client, err);
        return rc;
    }
    client->owes_answer = true;
    client->refuses_rows = !is_aside && rc == WEIR_UNKNOWN;
    if (client->connection == WEIR__CONNECTION_OPEN && (!client->vtable->stays_open || rc == WEIR_REFUSED)) {
        client->connection = WEIR__CONNECTION_SUSPECT;
    }
    note_failure(client, request->began_ms, err);
    return tell_failure(client, err);
}

enum weir_rc weir_client_try(struct weir_client *client, weir_client_ask_fn *ask, void *arg, struct weir_error *err)
{
    weir__client_tend(client);
    int64_t now_ms = weir_client_now_ms(client);
    int64_t start_ms = weir_fence_closed(client->ctx.fence) ? now_ms + FENCE_LOOK_MS : client->retry.not_before_ms;
    if (start_ms > now_ms && weir_client_wait(client, -1, 0, start_ms, NULL, err) == WEIR_CANCELED) {
        return WEIR_CANCELED;
    }
    enum weir_rc rc = weir_client_ready(client, err);
    if (rc != WEIR_OK || ask == NULL) {
        return rc;
    }
    struct weir_request request;
    weir_client_begin(client, &request);
    return weir_client_end(client, &request, ask(client->state, client, arg, err), err);
}
