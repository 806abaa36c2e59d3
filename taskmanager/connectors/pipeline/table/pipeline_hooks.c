/* The check and the facts of the connector "pipeline". What the engine knows of pipelines is in
 * common/catalog/groups/pipeline_table.h. */
#include "common/catalog/groups/inbox_table.h"
#include "common/catalog/table_hooks.h"

static enum weir_rc pipeline_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)roles;
    static const char *const options[] = {"name", "reader.id"};
    for (size_t i = 0; i < sizeof(options) / sizeof(options[0]); i++) {
        const char *id = weir_table_option(table, options[i]);
        if (id != NULL && !weir_inbox_id_is_valid(id)) {
            return weir_error_set(err, WEIR_INVALID,
                                  "option \"%s\": expected up to %d letters, digits, \"_\", \"-\" and \".\", "
                                  "beginning with a letter or a digit",
                                  options[i], WEIR_INBOX_ID_BYTES_MAX);
        }
    }
    return WEIR_OK;
}

static struct weir_table_facts pipeline_facts(const struct weir_table_spec *table)
{
    return (struct weir_table_facts){.connects_jobs = true,
                                     .exclusive_option = "reader.id",
                                     .start_moves = weir_connector_option_is(table, "scan.startup.mode", "group-offsets")};
}

/* A reader without an id leaves no position. */
static bool adapt_preview(const struct weir_preview_read *read, struct weir_table_spec *table)
{
    weir_table_set_option(table, "reader.id", NULL, read->problems->arena);
    return true;
}

WEIR_TABLE_HOOKS(PIPELINE) = {.check = pipeline_table_check, .facts = pipeline_facts, .adapt_preview = adapt_preview};
