#include "taskmanager/connectors/python/python_link.h"

#include "taskmanager/io/conn_registry.h"

WEIR_CONNECTOR(PYTHON) = {.source = &weir__python_source, .sink = &weir__python_sink};

enum weir_rc weir__python_check(const struct weir_table_spec *table, enum weir_function_kind kind, struct weir_error *err)
{
    const struct weir_schema *columns = weir_table_physical(table);
    const struct weir_description *description = table->call != NULL ? &table->call->description : NULL;
    bool fits = description != NULL && description->kind == kind;
    bool gives_rows = kind == WEIR_FUNCTION_SOURCE;
    fits = fits && (!gives_rows || description->result.parts->count == weir_schema_count(columns));
    for (uint32_t i = 0; fits && gives_rows && i < weir_schema_count(columns); i++) {
        fits = description->result.parts->fields[i].type.id == weir_schema_field(columns, i)->type.id;
    }
    return fits ? WEIR_OK
                : weir_error_set(err, WEIR_INVALID, "table %s: its function is unknown; define both in SQL or in a Python program",
                                 table->name);
}

void weir__python_link_fini(struct weir_python_link *link)
{
    weir_callee_close(link->callee);
    weir_buf_fini(&link->command);
}

struct weir_buf *weir__python_begin(struct weir_python_link *link, enum weir_python_command command)
{
    weir_buf_clear(&link->command);
    weir_buf_put_u8(&link->command, (uint8_t)command);
    return &link->command;
}

enum weir_rc weir__python_call(struct weir_python_link *link, const struct weir_batch *batch, struct weir_error *err)
{
    if (link->callee == NULL && weir_hosts_open(link->ctx->hosts, link->ctx->table->call, &link->callee, err) != WEIR_OK) {
        return err->rc;
    }
    struct weir_user_request request = {.frame = WEIR_USER_COMMAND, .message = weir_buf_slice(&link->command)};
    if (batch != NULL) {
        request.rows = (struct weir_user_rows){
            .cols = batch->cols, .ncols = batch->ncols, .sel = weir_batch_sel(batch), .count = weir_batch_rows(batch)};
    }
    const struct weir_user_answer *answer = NULL;
    if (weir_callee_call(link->callee, &request, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    link->output = answer->output;
    link->reply = weir_reader(answer->message);
    return answer->frame == WEIR_USER_DONE && answer->done == request.rows.count ? WEIR_OK : weir__python_end(link, false, err);
}

enum weir_rc weir__python_end(const struct weir_python_link *link, bool is_valid, struct weir_error *err)
{
    if (is_valid && !link->reply.failed && link->reply.rest.len == 0) {
        return WEIR_OK;
    }
    return weir_error_set(err, WEIR_EXTERNAL, "table %s: the host of its function has sent an invalid response", link->ctx->table->name);
}
