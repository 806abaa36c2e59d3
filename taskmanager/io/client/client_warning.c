#include "taskmanager/io/client/client_warning.h"

#include "taskmanager/io/client/client_private.h"
#include "taskmanager/io/client/health_board.h"

#include <stdarg.h>
#include <stdio.h>

__attribute__((format(printf, 3, 0))) static void warn(struct weir_client *client, const char *table, const char *format, va_list arguments)
{
    struct weir_error warning = {.rc = WEIR_INVALID};
    (void)vsnprintf(warning.text, sizeof(warning.text), format, arguments);
    weir_client_clean(client, &warning);
    weir_log(client->log, WEIR_LOG_WARN, "table_warning", "text", warning.text, NULL);
    weir_mutex_lock(&client->owner_mutex);
    weir_health_board_warn(client->board, client->ctx.job_id, table, warning.text);
    weir_mutex_unlock(&client->owner_mutex);
}

void weir_client_warn(struct weir_client *client, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    warn(client, client->ctx.table->name, format, arguments);
    va_end(arguments);
}

void weir_client_warn_of(struct weir_client *client, const char *table, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    warn(client, table, format, arguments);
    va_end(arguments);
}

void weir_client_note_target(struct weir_client *client, uint64_t identity)
{
    if (client->ctx.target != NULL && weir_target_watch_note(client->ctx.target, identity)) {
        weir_client_warn(client, WEIR_TARGET_WARNING);
    }
}

void weir_conn_warn(const struct weir_conn_ctx *ctx, const char *text)
{
    struct weir_client *client = weir__client_of(ctx);
    if (client != NULL) {
        weir_client_warn(client, "%s", text);
    } else {
        weir_health_board_warn(ctx->health, ctx->job_id, ctx->table->name, text);
    }
}

void weir_conn_warn_of_losses(const struct weir_conn_ctx *ctx, struct weir_losses *losses)
{
    for (char text[WEIR_LOSS_TEXT_MAX]; weir_losses_take(losses, text);) {
        weir_conn_warn(ctx, text);
    }
}
