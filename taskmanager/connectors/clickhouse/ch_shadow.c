#include "taskmanager/connectors/clickhouse/ch_shadow.h"

#include "common/catalog/connector_desc.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/shadow_name.h"
#include "taskmanager/connectors/clickhouse/ch_text.h"
#include "taskmanager/io/client/client_warning.h"
#include "taskmanager/io/client/outage.h"

enum weir_rc weir__ch_shadow_describe_own(struct weir_ch_link *link, struct weir_arena *arena, struct weir_ch_target *out_target,
                                          const char **out_name, struct weir_error *err)
{
    const struct weir_table_spec *table = weir_client_table(link->client);
    const char *name = weir_connector_option(table, "table-name");
    if (weir_copy_rebuild_of(table) == WEIR_REBUILD_FILL) {
        *out_name = weir_shadow_name(name, arena);
        enum weir_rc rc = weir__ch_link_describe(link, link->database, *out_name, arena, out_target, err);
        if (rc != WEIR_OK || out_target->ncolumns > 0) {
            return rc;
        }
    }
    *out_name = name;
    return weir__ch_link_describe(link, link->database, name, arena, out_target, err);
}

/* --- old tables --- */

/* Each row has the name of an old table. */
static enum weir_rc list_old(struct weir_ch_link *link, struct weir_catalog_place place, struct weir_arena *arena,
                             struct weir_ch_answer *out_answer, struct weir_error *err)
{
    weir__ch_link_put(link, "SELECT name FROM system.tables WHERE database = ? AND name IN (", place.database);
    for (uint32_t number = 1; number <= WEIR_SHADOW_OLD_MAX; number++) {
        weir__ch_link_put(link, number == 1 ? "?" : ", ?", weir_shadow_old_name(place.table, number, arena));
    }
    weir__ch_link_put(link, ")");
    return weir__ch_link_ask(link, 1, arena, out_answer, err);
}

static enum weir_rc find_free_old_name(struct weir_ch_link *link, struct weir_catalog_place place, struct weir_arena *arena,
                                       const char **out_name, struct weir_error *err)
{
    struct weir_ch_answer taken = {0};
    if (list_old(link, place, arena, &taken, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t number = 1; number <= WEIR_SHADOW_OLD_MAX; number++) {
        bool is_free = true;
        *out_name = weir_shadow_old_name(place.table, number, arena);
        for (uint32_t i = 0; i < taken.nrows; i++) {
            is_free &= strcmp(taken.cells[i], *out_name) != 0;
        }
        if (is_free) {
            return WEIR_OK;
        }
    }
    return weir_error_set(err, WEIR_INVALID, "too many old tables are left from earlier rebuilds");
}

enum weir_rc weir__ch_shadow_warn_of_old(struct weir_ch_link *link, struct weir_catalog_place place, struct weir_arena *arena,
                                         struct weir_error *err)
{
    struct weir_ch_answer old = {0};
    enum weir_rc rc = list_old(link, place, arena, &old, err);
    for (uint32_t i = 0; rc == WEIR_OK && i < old.nrows; i++) {
        weir__ch_link_put(link, "#.#", place.database, old.cells[i]);
        weir_client_warn(link->client, WEIR_WARN_OLD_TABLE_KEPT, WEIR_SHADOW_OLD_WARNING "%.*s",
                         WEIR_SLICE_ARG(weir_buf_slice(&link->sql)));
        weir_buf_clear(&link->sql);
    }
    return rc;
}

/* --- obstacles --- */

/* Servers before 24.12 lack the statement. A refused swap would fail the whole job, so they rebuild nothing. */
static enum weir_rc check_privileges(struct weir_ch_link *link, const char *database, struct weir_error *err)
{
    struct weir_slice answer = {0};
    weir__ch_link_put(link, "CHECK GRANT SELECT, INSERT, CREATE TABLE, DROP TABLE, ALTER TABLE ON #.*", database);
    enum weir_rc rc = weir__ch_link_run_for_text(link, &answer, err);
    if (weir_client_is_outage(rc)) {
        return rc;
    }
    return rc == WEIR_OK && answer.len > 0 && answer.data[0] == '1'
               ? WEIR_OK
               : weir_error_set(err, WEIR_INVALID,
                                "CHECK GRANT does not confirm SELECT, INSERT, CREATE TABLE, DROP TABLE and ALTER TABLE on the database");
}

enum weir_rc weir__ch_shadow_check(struct weir_ch_link *link, struct weir_catalog_place place, const struct weir_ch_target *target,
                                   const struct weir_schema *written, struct weir_arena *arena, struct weir_error *err)
{
    if (target->is_replicated) {
        return weir_error_set(err, WEIR_INVALID, "it is replicated");
    }
    for (const struct weir_ch_column *column = target->columns; column < target->columns + target->ncolumns; column++) {
        if (!column->is_computed && column != target->version && column != target->deleted &&
            weir_schema_find(written, weir_slice_str(column->name)) == WEIR_NO_COLUMN) {
            return weir_error_set(err, WEIR_INVALID, "the job does not write its column \"%s\"", column->name);
        }
    }
    struct weir_ch_answer dependents = {0};
    const char *old = NULL;
    weir__ch_link_put(link,
                      "SELECT arrayJoin(arrayConcat(dependencies_table, loading_dependent_table)) FROM system.tables "
                      "WHERE database = ? AND name = ?",
                      place.database, place.table);
    if (weir__ch_link_ask(link, 1, arena, &dependents, err) != WEIR_OK || find_free_old_name(link, place, arena, &old, err) != WEIR_OK) {
        return err->rc;
    }
    return dependents.nrows > 0 ? weir_error_set(err, WEIR_INVALID, "%.100s depends on it", dependents.cells[0])
                                : check_privileges(link, place.database, err);
}

/* --- steps --- */

/* The server writes each column as its quoted name and its type, after the bracket or a comma. NULL: it is not there. */
static const char *find_definition(const char *columns, const struct weir_ch_column *column, bool is_first, size_t *out_type_at)
{
    struct weir_buf text = {0};
    weir_buf_put_str(&text, is_first ? " (" : ", ");
    weir__ch_put_quoted(&text, '`', column->name);
    weir_buf_put_u8(&text, ' ');
    *out_type_at = text.len;
    weir_buf_put_str(&text, column->type_text);
    const char *found = memmem(columns, strlen(columns), text.data, text.len);
    weir_buf_fini(&text);
    return found;
}

enum weir_rc weir__ch_shadow_create(struct weir_ch_link *link, struct weir_catalog_place place, const struct weir_ch_target *target,
                                    const char *const *types, bool only_tries, struct weir_arena *arena, struct weir_error *err)
{
    struct weir_ch_answer answer = {0};
    weir__ch_link_put(link, "SELECT create_table_query FROM system.tables WHERE database = ? AND name = ?", place.database, place.table);
    if (weir__ch_link_ask(link, 1, arena, &answer, err) != WEIR_OK) {
        return err->rc;
    }
    const char *rest = answer.nrows == 1 ? answer.cells[0] : "";
    weir__ch_link_put(link, "CREATE TABLE IF NOT EXISTS #.#", place.database, weir_shadow_name(place.table, arena));
    for (uint32_t i = 0; i < target->ncolumns; i++) {
        size_t type_at = 0;
        const char *found = find_definition(rest, &target->columns[i], i == 0, &type_at);
        if (found == NULL) {
            weir_buf_clear(&link->sql);
            return weir_error_set(err, WEIR_INVALID, "its definition does not show the column \"%s\"", target->columns[i].name);
        }
        rest = i == 0 ? found : rest;
        weir_buf_put(&link->sql, rest, (size_t)(found - rest) + type_at);
        weir_buf_put_str(&link->sql, types[i] != NULL ? types[i] : target->columns[i].type_text);
        rest = found + type_at + strlen(target->columns[i].type_text);
    }
    weir_buf_put_str(&link->sql, rest);
    if (only_tries) {
        weir_buf_clear(&link->sql);
        return WEIR_OK;
    }
    return weir__ch_link_run(link, err);
}

enum weir_rc weir__ch_shadow_swap(struct weir_ch_link *link, struct weir_catalog_place place, bool has_table, struct weir_arena *arena,
                                  struct weir_error *err)
{
    const char *old = NULL;
    if (has_table && find_free_old_name(link, place, arena, &old, err) != WEIR_OK) {
        return err->rc;
    }
    weir__ch_link_put(link, "RENAME TABLE ");
    if (has_table) {
        weir__ch_link_put(link, "#.# TO #.#, ", place.database, place.table, place.database, old);
    }
    weir__ch_link_put(link, "#.# TO #.#", place.database, weir_shadow_name(place.table, arena), place.database, place.table);
    return weir__ch_link_run(link, err);
}
