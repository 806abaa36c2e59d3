/* Plans the steps of a table that is rebuilt (COPY-13). jdbc_shadow.h writes their statements. */
#include "common/catalog/shadow_name.h"
#include "taskmanager/connectors/jdbc/jdbc_make_private.h"
#include "taskmanager/connectors/jdbc/jdbc_obstacles.h"
#include "taskmanager/connectors/jdbc/jdbc_shadow.h"

static bool is_written(const struct weir_jdbc_making *making, const struct weir_jdbc_table *found, const struct weir_jdbc_column *column)
{
    const struct weir_schema *schema = weir_table_physical(making->table);
    for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
        if (weir__jdbc_make_find_column(making, found, weir_schema_field(schema, i)->name) == column) {
            return true;
        }
    }
    return false;
}

/* The values of a column that neither the job nor the server computes would stay in the old table. */
static enum weir_rc find_foreign_column(struct weir_jdbc_making *making, const struct weir_jdbc_table *found, struct weir_error *err)
{
    bool *is_generated = weir_arena_zalloc(making->session->arena, found->ncolumns * sizeof(*is_generated));
    enum weir_rc rc = weir__jdbc_send_for_generated(making->session, found, false, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(making->session, 1, err)) == WEIR_OK) {
        for (uint32_t i = 0; i < found->ncolumns; i++) {
            is_generated[i] |= weir_slice_eq_str(making->session->link->cells[0], found->columns[i].name);
        }
    }
    for (uint32_t i = 0; i < found->ncolumns && making->obstacle == NULL; i++) {
        if (!is_generated[i] && !is_written(making, found, &found->columns[i])) {
            making->obstacle = weir_arena_fmt(making->session->arena, "the job does not write its column \"%s\"", found->columns[i].name);
        }
    }
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc find_obstacle_to_swap(struct weir_jdbc_making *making, const struct weir_jdbc_table *found,
                                          const struct weir_jdbc_table *shadow, struct weir_error *err)
{
    return weir__jdbc_shadow_find_obstacle(making->session, found, shadow, &making->obstacle, err) != WEIR_OK
               ? err->rc
               : find_foreign_column(making, found, err);
}

/* A table that needs no new type has been swapped already, or altered by a person. The job then writes to that one. */
static enum weir_rc plan_shadow(struct weir_jdbc_making *making, const struct weir_jdbc_mapping *found, struct weir_error *err)
{
    making->is_rebuilt = true;
    enum weir_rc rc = weir__jdbc_make_plan_alteration(making, found, err);
    making->is_rebuilt = false;
    if (rc != WEIR_OK || !making->retypes) {
        return rc;
    }
    if (!making->only_tries) {
        weir_buf_clear(&making->step);
        return weir__jdbc_shadow_plan_creation(making->session, &found->table, &making->step, err);
    }
    if ((rc = find_obstacle_to_swap(making, &found->table, NULL, err)) != WEIR_OK || making->obstacle == NULL) {
        return rc;
    }
    return weir_error_set(err, WEIR_INVALID,
                          "rewriting it would hold up the other tables, and Weir cannot rebuild it, since %.120s. It needs: %.*s;",
                          making->obstacle, WEIR_SLICE_ARG(weir_buf_slice(&making->step)));
}

enum weir_rc weir__jdbc_make_plan_rebuild(struct weir_jdbc_making *making, const struct weir_jdbc_mapping *found, bool swaps,
                                          struct weir_error *err)
{
    struct weir_jdbc_session *session = making->session;
    struct weir_jdbc_mapping shadow;
    if (weir__jdbc_map_table(session, making->schema, weir_shadow_name(found->table.name, session->arena), &shadow, err) != WEIR_OK) {
        return err->rc;
    }
    if (shadow.table.name == NULL) {
        enum weir_rc rc = swaps ? weir__jdbc_make_plan_alteration(making, found, err) : plan_shadow(making, found, err);
        return swaps && making->only_tries && making->retypes && rc == WEIR_INVALID ? weir_error_set(err, rc, WEIR_SHADOW_GONE) : rc;
    }
    if (making->only_tries && swaps) {
        if (find_obstacle_to_swap(making, &found->table, &shadow.table, err) != WEIR_OK) {
            return err->rc;
        }
        return making->obstacle != NULL ? weir_error_set(err, WEIR_INVALID, "%s", making->obstacle)
                                        : weir__jdbc_make_plan_alteration(making, &shadow, err);
    }
    if (!making->only_tries && weir__jdbc_shadow_plan_grants(session, &found->table, &shadow.table, &making->step, err) != WEIR_OK) {
        return err->rc;
    }
    return making->step.len > 0 ? WEIR_OK
           : swaps              ? weir__jdbc_shadow_plan_swap(session, &found->table, &shadow.table, &making->step, err)
                                : weir__jdbc_make_plan_alteration(making, &shadow, err);
}
