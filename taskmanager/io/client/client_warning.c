#include "taskmanager/io/client/client_warning.h"

#include "common/catalog/catalog_hooks.h"
#include "common/catalog/connector_desc.h"
#include "common/catalog/copy_marks.h"
#include "common/plan/spec_checksums.h"
#include "common/plan/spec_merge.h"
#include "taskmanager/io/client/client_private.h"
#include "taskmanager/io/client/health_board.h"

#include <stdarg.h>
#include <stdio.h>

static void warn(const struct weir_conn_ctx *ctx, enum weir_warning_code code, const char *table, const char *column, const char *text)
{
    struct weir_client *client = weir__client_of(ctx);
    struct weir_error clean;
    /* That warning quotes no server. Masking a password such as "weir" in its names would only give it away. */
    if (client != NULL && code != WEIR_WARN_OLD_TABLE_KEPT) {
        (void)weir_error_set(&clean, WEIR_INVALID, "%s", text);
        weir_client_clean(client, &clean);
        text = clean.text;
    }
    struct weir_job_warning warning = weir_warning_make(code, table, column, text);
    warning.attempt = ctx->attempt;
    if (client == NULL) {
        weir_health_board_warn(ctx->health, ctx->job_id, &warning);
        return;
    }
    weir_log(client->log, WEIR_LOG_WARN, "table_warning", "text", text, "code", warning.code, NULL);
    weir_mutex_lock(&client->owner_mutex);
    weir_health_board_warn(client->board, ctx->job_id, &warning);
    weir_mutex_unlock(&client->owner_mutex);
}

void weir_client_warn(struct weir_client *client, enum weir_warning_code code, const char *format, ...)
{
    char text[WEIR_ERROR_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    weir_conn_warn(&client->ctx, code, text);
}

void weir_client_warn_of(struct weir_client *client, enum weir_warning_code code, const char *table, const char *column, const char *format,
                         ...)
{
    char text[WEIR_ERROR_TEXT_MAX];
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof(text), format, arguments);
    va_end(arguments);
    warn(&client->ctx, code, table != NULL ? table : client->ctx.table->name, column, text);
}

void weir_client_note_target(struct weir_client *client, uint64_t identity)
{
    struct weir_target_watch *watch = client->ctx.target;
    if (watch != NULL && weir_target_watch_note(watch, identity)) {
        if (!weir_conn_verifies_new_target(&client->ctx)) {
            weir_client_warn(client, WEIR_WARN_TARGET_REPLACED, WEIR_TARGET_WARNING);
        }
        weir_target_watch_warned(watch);
    }
    if (watch != NULL && weir_target_watch_take_doubt(watch)) {
        weir_client_warn(client, WEIR_WARN_TARGET_UNVERIFIED, WEIR_TARGET_DOUBT);
    }
}

bool weir_conn_verifies_new_target(const struct weir_conn_ctx *ctx)
{
    if (!weir_merge_may_verify(ctx->graph)) {
        return false;
    }
    const struct weir_vertex *vertex = &ctx->graph->vertices[ctx->vertex];
    const struct weir_opspec *source = ctx->graph->vertices[0].ops[0], *sink = vertex->ops[vertex->nops - 1];
    int64_t interval_ms = 1;
    struct weir_error ignored;
    return weir_copy_follows(source->u.io.table) && sink->tag == WEIR_OP_SINK && sink->u.io.checksums == WEIR_CHECKSUMS_NONE &&
           weir_connector_number(source->u.io.table, "scan.verify.interval", &interval_ms, &ignored) == WEIR_OK && interval_ms > 0;
}

bool weir_client_watches_server(const struct weir_client *client)
{
    return client->ctx.target != NULL &&
           (weir_merge_may_verify(client->ctx.graph) || weir_table_option(client->ctx.table, WEIR_OPTION_VERIFY_INTERVAL) != NULL);
}

void weir_client_note_server(struct weir_client *client, uint64_t identity)
{
    weir_target_watch_note_server(client->ctx.target, (struct weir_target_server){identity, weir_clock_wall_ms(client->ctx.clock)});
}

void weir_conn_warn(const struct weir_conn_ctx *ctx, enum weir_warning_code code, const char *text)
{
    warn(ctx, code, ctx->table->name, NULL, text);
}

void weir_task_warn(const struct weir_conn_ctx *ctx, enum weir_warning_code code, const char *table, const char *text)
{
    warn(ctx, code, table, NULL, text);
}

static enum weir_warning_code code_of_loss(enum weir_loss_kind kind)
{
    switch (kind) {
    case WEIR_LOSS_READ_DIGITS:
    case WEIR_LOSS_WRITTEN_DIGITS:
        return WEIR_WARN_VALUES_ROUNDED;
    case WEIR_LOSS_TIME_ZONE:
    case WEIR_LOSS_ZONE_DROPPED:
    case WEIR_LOSS_ZONE_ASSUMED:
        return WEIR_WARN_TIME_ZONE;
    case WEIR_LOSS_NULL_ITEM:
        break;
    }
    return WEIR_WARN_VALUES_REPLACED;
}

void weir_conn_warn_of_losses(const struct weir_conn_ctx *ctx, struct weir_losses *losses)
{
    for (char text[WEIR_LOSS_TEXT_MAX]; weir_losses_take(losses, text);) {
        const struct weir_loss *loss = &losses->items[losses->taken - 1];
        warn(ctx, code_of_loss(loss->kind), ctx->table->name, loss->column, text);
    }
}
