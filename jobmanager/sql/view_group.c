#include "jobmanager/sql/view_group.h"

#include "common/base/assert.h"
#include "common/base/hash.h"
#include "common/catalog/table_edit.h"
#include "common/plan/view_table.h"
#include "jobmanager/plan/traits.h"
#include "jobmanager/sql/binder.h"
#include "jobmanager/sql/materialized.h"
#include "jobmanager/sql/session_private.h"
#include "jobmanager/sql/sql_job.h"
#include "jobmanager/sql/sql_show.h"

#include <inttypes.h>

static const struct weir_sql_result done = {.kind = WEIR_SQL_RESULT_DONE};

struct member {
    struct weir_sql_object *view, before;
    const char *reads; /* the value of WEIR_MARK_VIEW_READS */
    /* Its INSERT as it was bound last. A statement has several planners, and binds again in another mode. */
    const struct weir_rel *sink;
    const struct weir_planner *planner;
    bool is_batch;
};

/* A group while it is being defined. */
struct draft {
    struct weir_sql_group_binder binder; /* comes first */
    struct weir_sql_session *session;
    const struct weir_sql_group *group;
    struct member members[WEIR_VIEW_GROUP_MEMBERS_MAX];
    struct weir_sql_insert inserts[WEIR_VIEW_GROUP_MEMBERS_MAX];
    uint32_t count;   /* of the members that are defined */
    uint32_t current; /* the member whose query is being bound */
};

static bool is_member(const struct weir_sql_object *object, const struct weir_sql_group *group)
{
    return object->materialized.group != NULL && object->materialized.group->id == group->id;
}

/* A session knows a group through its members. */
static const struct weir_sql_group *find_group(const struct weir_sql_session *session, const struct weir_sql_path *path)
{
    for (uint32_t i = 0; i < session->objects.count; i++) {
        const struct weir_sql_object *object = session->objects.items[i];
        const struct weir_sql_group *group = object->materialized.group;
        if (group != NULL && strcmp(group->name, path->name) == 0 && strcmp(object->database.name, path->database) == 0) {
            return group;
        }
    }
    return NULL;
}

static void note_group(struct weir_sql_session *session, const struct weir_sql_path *path, const struct weir_sql_group *group,
                       enum weir_stored_kind kind)
{
    weir__session_note_change(session,
                              (struct weir_stored_entry){.kind = kind,
                                                         .database = path->database,
                                                         .name = weir_arena_fmt(session->arena, "%s" WEIR_STORED_GROUP_MARK, path->name),
                                                         .text = kind == WEIR_STORED_GROUP ? group->text : NULL,
                                                         .view_id = group->id});
}

/* --- binding --- */

static const struct weir_rel *bind_member(struct weir_sql_group_binder *binder, struct weir_planner *planner, uint32_t idx)
{
    struct draft *draft = (struct draft *)binder;
    weir_assert(idx < draft->count);
    struct member *member = &draft->members[idx];
    if (member->planner != planner || member->is_batch != weir_planner_is_batch(planner)) {
        uint32_t outer = draft->current;
        draft->current = idx;
        member->sink = weir_binder_insert(planner, draft->session, &draft->inserts[idx]);
        member->planner = planner;
        member->is_batch = weir_planner_is_batch(planner);
        draft->current = outer;
    }
    return member->sink;
}

/* Why a view's rows may differ from those of its query, or NULL. */
static const char *why_rows_differ(const struct weir_planner *planner, const struct weir_rel *sink)
{
    const struct weir_table_spec *table = sink->u.sink.table;
    const struct weir_rel *rows = sink->inputs.items[0];
    struct weir_column_set key = weir_column_set_of((struct weir_columns){table->primary_key, table->nprimary_key});
    if (weir_table_option(table, WEIR_VIEW_RETENTION) != NULL) {
        return "its rows expire; remove 'retention', or repeat its query here";
    }
    if (table->nprimary_key > 0 && !(rows->traits->has_key && weir_column_set_within(rows->traits->key, key))) {
        return "its query may give several rows for one PRIMARY KEY; remove the key, or make it unique with GROUP BY or ROW_NUMBER()";
    }
    for (uint32_t i = 0; planner->options.drop_nulls && i < weir_rel_width(rows); i++) {
        if (weir_schema_field(table->schema, i)->type.not_null && !weir_schema_field(rows->schema, i)->type.not_null) {
            return "it drops the rows with NULL in a NOT NULL column; filter them in its query";
        }
    }
    return NULL;
}

static bool read_view(struct weir_sql_group_binder *binder, struct weir_planner *planner, const struct weir_sql_object *view,
                      const struct weir_sql_from *from, const struct weir_rel **out_rows)
{
    struct draft *draft = (struct draft *)binder;
    struct weir_sql_session *session = draft->session;
    struct member *reader = &draft->members[draft->current];
    const char *id = weir_arena_fmt(session->arena, "%016" PRIx64 " ", view->materialized.id);
    reader->reads = strstr(reader->reads, id) != NULL ? reader->reads : weir_arena_fmt(session->arena, "%s%s", reader->reads, id);
    if (!is_member(view, draft->group)) {
        return false;
    }
    uint32_t idx = 0;
    while (idx < draft->current && draft->members[idx].view != view) {
        idx++;
    }
    const char *fault = idx == draft->current   ? "a member can read only the members before it"
                        : from->hints.count > 0 ? "a hint would have no effect there"
                                                : NULL;
    const struct weir_rel *sink = fault == NULL ? bind_member(binder, planner, idx) : NULL;
    *out_rows = NULL;
    if (sink != NULL) {
        fault = why_rows_differ(planner, sink);
        *out_rows = fault == NULL ? sink->inputs.items[0] : NULL;
    }
    if (fault != NULL) {
        weir_sql_problem(session->problems, from->path.pos, "`%s` cannot be read within its group, since %s", view->name, fault);
    }
    session->problems->reported += sink == NULL;
    return true;
}

/* --- CREATE --- */

/* Returns what keeps the statement from being a member, or NULL. `existing` is the materialized view of that name. */
static const char *find_member_fault(const struct draft *draft, const struct weir_sql_statement *statement,
                                     const struct weir_sql_object *existing)
{
    if (statement->path.database != NULL) {
        return "a member lies in the database of its group; write only its name";
    }
    if (statement->freshness != NULL || weir_table_edit_option(statement->table.options, WEIR_VIEW_FRESHNESS) != NULL) {
        return "the members of a group share its checkpoints; write FRESHNESS before BEGIN";
    }
    if (existing != NULL && !is_member(existing, draft->group)) {
        return "a materialized view outside this group has this name; drop it first, or choose another name";
    }
    for (uint32_t i = 0; i < draft->count; i++) {
        if (draft->members[i].view == existing) {
            return "the group has a member with this name already";
        }
    }
    return NULL;
}

/* Its id follows from its name, so the job of an earlier release finds the members that it had. False after a problem. */
static bool add_member(struct draft *draft, const struct weir_sql_statement *whole, struct weir_sql_statement statement)
{
    struct weir_sql_session *session = draft->session;
    struct weir_sql_database database = weir__session_database_of(session, &whole->path);
    struct weir_sql_object *view = weir__session_view(session, database, statement.path.name);
    const char *fault = find_member_fault(draft, &statement, view);
    if (fault != NULL) {
        weir_sql_problem(session->problems, statement.path.pos, "%s", fault);
        return false;
    }
    statement.path.catalog = whole->path.catalog;
    statement.path.database = whole->path.database;
    statement.freshness = whole->freshness;
    statement.temporary = whole->temporary;
    struct weir_sql_insert *insert = &draft->inserts[draft->count];
    struct member *member = &draft->members[draft->count];
    *insert = (struct weir_sql_insert){.pos = statement.pos, .table = statement.path, .query = statement.query};
    insert->table.catalog = WEIR_STORED_CATALOG;
    insert->table.database = database.name;
    *member = (struct member){.reads = ""};
    draft->current = draft->count;
    const struct weir_table_def *table = weir_materialized_check_create(session, &statement, &insert->table)
                                             ? weir_materialized_define(session, &statement, &insert->columns)
                                             : NULL;
    if (table == NULL) {
        return false;
    }
    bool is_new = view == NULL;
    view = is_new ? weir_materialized_add(session, &insert->table, weir_hash_slice(weir_slice_str(statement.path.name), draft->group->id))
                  : view;
    member->view = view;
    member->before = *view;
    view->table = table;
    view->unparsed = NULL;
    view->materialized.query = statement.query_text;
    view->materialized.group = draft->group;
    view->materialized.is_replaced = whole->replace;
    if (is_new) {
        weir_materialized_note_new(session, view);
    }
    draft->count++;
    return true;
}

static void mark_sinks(const struct draft *draft, struct weir_jobgraph *graph)
{
    for (uint32_t v = 0; v < graph->nvertices; v++) {
        const struct weir_vertex *vertex = &graph->vertices[v];
        const struct weir_table_spec *view = weir_view_written_by(vertex);
        for (uint32_t i = 0; view != NULL && i < draft->count; i++) {
            const struct weir_opspec *sink = vertex->ops[vertex->nops - 1];
            bool is_its_sink = draft->members[i].view->materialized.id == weir_view_id(view);
            if (is_its_sink && draft->members[i].reads[0] != '\0') {
                weir_graph_set_option(graph, sink, WEIR_MARK_VIEW_READS, weir_arena_strdup(graph->arena, draft->members[i].reads));
            }
            if (is_its_sink && i == 0) {
                weir_graph_set_option(graph, sink, WEIR_MARK_VIEW_GROUP_DEFINITION, weir_arena_strdup(graph->arena, draft->group->text));
            }
        }
    }
}

static struct weir_sql_result plan_job(struct draft *draft, const struct weir_sql_statement *statement, bool exists)
{
    struct weir_sql_session *session = draft->session;
    for (uint32_t i = 0; i < statement->members.count; i++) {
        if (!add_member(draft, statement, statement->members.items[i])) {
            return done;
        }
    }
    if (exists && !statement->replace && session->change.count > 0) {
        weir_sql_problem(session->problems, statement->path.pos,
                         "the group `%s` exists already; write CREATE OR REPLACE to change its members", statement->path.name);
        return done;
    }
    if (session->preview != NULL) {
        weir_sql_problem(session->context.notices, statement->pos, "a group has no preview; preview the query of each member");
        return done;
    }
    const struct weir_sql_statement job = {.kind = WEIR_SQL_INSERT, .pos = statement->pos, .inserts = {draft->inserts, draft->count}};
    struct weir_sql_result result = weir_sql_job_plan(session, &job);
    if (result.graph != NULL) {
        mark_sinks(draft, result.graph);
    }
    return result;
}

/* As for a single view, the catalog gets the new definitions when the job begins to serve. Only new names are stored at once. */
static struct weir_sql_result create(struct weir_sql_session *session, const struct weir_sql_statement *statement,
                                     const struct weir_sql_path *path, const struct weir_sql_group *existing)
{
    if (session->settings.level != 0 && session->settings.level < WEIR_LEVEL_0_16) {
        weir_sql_problem(session->problems, path->pos, "groups of views need release 0.16.0 on all daemons; finish the upgrade first");
        return done;
    }
    if (statement->members.count > WEIR_VIEW_GROUP_MEMBERS_MAX) {
        weir_sql_problem(session->problems, path->pos, "a group has at most %d members; split it", WEIR_VIEW_GROUP_MEMBERS_MAX);
        return done;
    }
    if (existing != NULL && statement->conditional && session->earlier == NULL) {
        return done;
    }
    struct weir_sql_group *group = weir_arena_alloc(session->arena, sizeof(*group));
    *group = (struct weir_sql_group){existing != NULL ? existing->id : weir_hash_u64(session->origin.script, session->origin.statement) | 1,
                                     path->name, statement->text};
    if (existing == NULL) {
        note_group(session, path, group, WEIR_STORED_GROUP);
    }
    struct draft *draft = weir_calloc(1, sizeof(*draft));
    draft->binder = (struct weir_sql_group_binder){bind_member, read_view};
    draft->session = session;
    draft->group = group;
    session->group_binder = &draft->binder;
    struct weir_sql_result result = plan_job(draft, statement, existing != NULL);
    session->group_binder = NULL;
    for (struct member *member = draft->members; member < draft->members + draft->count; member++) {
        member->view->materialized.is_replaced = false;
        if (member->before.materialized.is_served) {
            *member->view = member->before;
        }
    }
    weir_free(draft);
    return result;
}

/* --- the other statements --- */

static void drop(struct weir_sql_session *session, const struct weir_sql_path *path, const struct weir_sql_group *group)
{
    note_group(session, path, group, WEIR_STORED_DROP);
    uint32_t kept = 0;
    for (uint32_t i = 0; i < session->objects.count; i++) {
        if (is_member(session->objects.items[i], group)) {
            weir__session_note_dropped(session, session->objects.items[i]);
        } else {
            session->objects.items[kept++] = session->objects.items[i];
        }
    }
    session->objects.count = kept;
    session->redefined = true;
}

struct weir_sql_result weir_view_group_plan(struct weir_sql_session *session, const struct weir_sql_statement *statement)
{
    weir_assert(statement->is_group);
    struct weir_sql_database database = weir__session_database_of(session, &statement->path);
    struct weir_sql_path path = statement->path;
    path.catalog = WEIR_STORED_CATALOG;
    path.database = database.name;
    const struct weir_sql_group *group = database.outside == NULL ? find_group(session, &path) : NULL;
    if (statement->kind == WEIR_SQL_CREATE_TABLE) {
        return create(session, statement, &path, group);
    }
    if (group == NULL && !statement->conditional) {
        weir_sql_problem(session->problems, path.pos, "there is no group `%s`; SHOW MATERIALIZED VIEWS lists the group of each view",
                         path.name);
    } else if (group != NULL && statement->kind == WEIR_SQL_SHOW) {
        struct weir_buf text = {0};
        weir_buf_put_fmt(&text, "%s\n", group->text);
        return weir_sql_show_text_take(session, &text);
    } else if (group != NULL && statement->kind == WEIR_SQL_ALTER_TABLE) {
        return (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE, .switched_view = group->id};
    } else if (group != NULL) {
        drop(session, &path, group);
    }
    return done;
}
