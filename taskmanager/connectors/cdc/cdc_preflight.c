#include "taskmanager/connectors/cdc/cdc_preflight.h"

#include "common/base/level.h"
#include "common/plan/spec_merge.h"
#include "taskmanager/connectors/cdc/cdc_link.h"
#include "taskmanager/connectors/jdbc/jdbc_obstacles.h"
#include "taskmanager/io/catalog_findings.h"
#include "taskmanager/io/client/client_adapter.h"

#include <stdio.h>

static bool is_verdict(enum weir_rc rc)
{
    return rc == WEIR_INVALID || rc == WEIR_UNSUPPORTED;
}

/* The job checks its slot anyway, so an error is ignored. */
static void list_idle_slots(struct weir_cdc_link *link)
{
    const char *slots = NULL;
    struct weir_error ignored;
    weir__jdbc_put(&link->session, "SELECT ',' || string_agg(slot_name, ',') || ',' FROM pg_replication_slots "
                                   "WHERE NOT active AND database = current_database()");
    if (weir__jdbc_ask_for_obstacle(&link->session, &slots, &ignored) == WEIR_OK && slots != NULL) {
        (void)snprintf(link->idle_slots, sizeof(link->idle_slots), "%s", slots);
    }
}

/* Tables are checked only for half of the time, so that all of them get described. The job checks every table anyway. */
static void check_server(struct weir_catalog_call *call)
{
    struct weir_cdc_link *link = call->state;
    if (link->checks_until_ms == 0) {
        link->checks_until_ms = (weir_client_now_ms(call->client) + weir_client_deadline_ms(call->client)) / 2;
        link->server_problem.rc = link->database->check_server(link, &link->server_problem);
        if (link->server_problem.rc == WEIR_OK && !weir__jdbc_is_mysql(&link->session) && call->inference.table->level >= WEIR_LEVEL_0_13) {
            list_idle_slots(link);
        }
    }
    if (link->idle_slots[0] != '\0') {
        weir_catalog_add_finding(call, WEIR_FINDING_SLOTS, link->idle_slots);
    }
    if (is_verdict(link->server_problem.rc)) {
        weir_client_clean(call->client, &link->server_problem);
        weir_catalog_add_finding(call, WEIR_FINDING_SERVER, link->server_problem.text);
    }
}

/* Gives the spec the columns and the key that were found. The caller releases *out_schema. */
static enum weir_rc declare(const struct weir_inference *inference, struct weir_table_spec *spec, struct weir_schema **out_schema,
                            struct weir_error *err)
{
    const struct weir_sql_table *found = &inference->found;
    struct weir_field *fields = weir_arena_zalloc(inference->arena, found->columns.count * sizeof(*fields));
    uint32_t *key = weir_arena_zalloc(inference->arena, found->key.columns.count * sizeof(*key));
    for (uint32_t i = 0; i < found->columns.count; i++) {
        fields[i] = (struct weir_field){.name = found->columns.items[i].name.text, .type = found->columns.items[i].type};
    }
    if (weir_schema_create(fields, found->columns.count, WEIR_NO_COLUMN, out_schema, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 0; i < found->key.columns.count; i++) {
        key[i] = (uint32_t)weir_schema_find(*out_schema, weir_slice_str(found->key.columns.items[i].text));
    }
    spec->schema = *out_schema;
    spec->primary_key = key;
    spec->nprimary_key = found->key.columns.count;
    return WEIR_OK;
}

static enum weir_rc check_table(struct weir_catalog_call *call, struct weir_buf *fixes, struct weir_error *err)
{
    struct weir_cdc_link *link = call->state;
    struct weir_table_spec spec = *call->inference.table;
    struct weir_cdc_member member = {.spec = &spec, .schema = call->place.database, .name = call->place.table, .follows = true};
    struct weir_schema *schema = NULL;
    spec.name = call->place.table;
    enum weir_rc rc = declare(&call->inference, &spec, &schema, err);
    if (rc == WEIR_OK) {
        member.is_keyless = weir_merge_has_row_key(&spec);
        link->fixes = fixes;
        rc = weir__cdc_link_map(link, &member, err);
        link->fixes = NULL;
    }
    weir_arena_destroy(member.arena);
    weir_schema_unref(schema);
    return rc;
}

enum weir_rc weir__cdc_preflight(struct weir_catalog_call *call, struct weir_error *err)
{
    const struct weir_cdc_link *link = call->state;
    check_server(call);
    if (call->inference.found.key.columns.count == 0 || weir_client_now_ms(call->client) > link->checks_until_ms) {
        return WEIR_OK;
    }
    struct weir_buf fixes = {0};
    enum weir_rc rc = check_table(call, &fixes, err);
    if (is_verdict(rc)) {
        weir_client_clean(call->client, err);
        weir_catalog_add_finding(call, WEIR_FINDING_PROBLEM, err->text);
    }
    for (size_t at = 0; rc == WEIR_OK && at < fixes.len; at += strlen((const char *)fixes.data + at) + 1) {
        weir_catalog_add_finding(call, WEIR_FINDING_FIX, (const char *)fixes.data + at);
    }
    weir_buf_fini(&fixes);
    return is_verdict(rc) || rc == WEIR_NOT_FOUND ? WEIR_OK : rc;
}
