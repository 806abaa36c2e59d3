#include "jobmanager/sql/copy_tables.h"

#include "common/base/hash.h"
#include "common/base/level.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/shadow_name.h"
#include "common/catalog/table_edit.h"
#include "common/data/type_widening.h"
#include "common/layout/row_flow.h"
#include "common/plan/spec_merge.h"
#include "common/plan/table_facts.h"
#include "common/sql/sql_print.h"
#include "jobmanager/sql/session_private.h"

#include <inttypes.h>
#include <stdlib.h>
#include <strings.h>

enum { TRIES_MAX = 200 }; /* of targets before a first start; each is one of a script's WEIR_QUESTIONS_MAX */

#define UNTIL_DROPPED "is not copied until you drop or rename it in the target"

/* --- the statement --- */

bool weir_copy_tables_may_mark(const struct weir_copy *copy)
{
    return copy->session->questions.level == 0 || copy->session->questions.level >= WEIR_LEVEL_0_12;
}

bool weir_copy_tables_may_force(const struct weir_table_spec *source)
{
    const char *repair = weir_table_option(source, "scan.verify.repair");
    return repair != NULL && strcasecmp(repair, "force") == 0;
}

bool weir_copy_tables_read_choice(struct weir_copy *copy)
{
    struct weir_sql_options choices = copy->statement->like;
    bool is_valid = choices.count == 1 || (choices.count == 2 && strcmp(choices.items[1].key.text, "EXCLUDING TABLE") == 0);
    if (!is_valid ||
        (strcmp(choices.items[0].key.text, "INCLUDING ALL TABLES") != 0 && strcmp(choices.items[0].key.text, "INCLUDING TABLE") != 0)) {
        weir_sql_problem(copy->session->problems, choices.count > 0 ? choices.items[0].key.pos : copy->statement->other.pos,
                         "expected INCLUDING ALL TABLES or INCLUDING TABLE 'pattern', and then perhaps EXCLUDING TABLE 'pattern'");
        return false;
    }
    copy->included = choices.items[0].value.text;
    copy->excluded = choices.count == 2 ? choices.items[1].value.text : NULL;
    return true;
}

/* Whether the regular expression matches the whole name. It folds the function that queries have for that. */
static bool matches(struct weir_copy *copy, const char *pattern, const char *name)
{
    struct weir_sql_session *session = copy->session;
    struct weir_buf text = {0};
    weir_sql_print(&text, "REGEXP(%q, %q)", name, weir_arena_fmt(session->arena, "\\A(?:%s)\\z", pattern));
    struct weir_expr *parsed = NULL, *bound = NULL;
    struct weir_error err;
    bool is_folded = weir_expr_parse(weir_buf_slice(&text), session->arena, &parsed, &err) == WEIR_OK &&
                     weir_expr_bind(parsed, NULL, session->arena, &bound, &err) == WEIR_OK && bound->kind == WEIR_EXPR_LITERAL &&
                     !bound->value.is_null;
    weir_buf_fini(&text);
    if (!is_folded) {
        weir_sql_problem(session->problems, copy->statement->like.items[0].key.pos, "'%.100s' is not a regular expression", pattern);
    }
    return is_folded && bound->value.u.boolean;
}

/* --- the job that runs --- */

/* The source of a copy is its first operator. NULL without a running copy. */
static const struct weir_table_spec *running_source(const struct weir_copy *copy)
{
    const struct weir_running_copy *running = copy->session->running_copy;
    return running != NULL ? running->graph->vertices[0].ops[0]->u.io.table : NULL;
}

/* The table as the running copy reads it, or NULL. */
static const struct weir_table_spec *find_running(const struct weir_copy *copy, const char *name)
{
    const struct weir_table_spec *source = running_source(copy);
    for (uint32_t i = 0; source != NULL && i < source->nmembers; i++) {
        if (strcmp(source->members[i]->name, name) == 0) {
            return source->members[i];
        }
    }
    return NULL;
}

/* The table as the running copy writes it, or NULL. */
static const struct weir_table_spec *find_running_sink(const struct weir_copy *copy, const char *name)
{
    const struct weir_jobgraph *graph = copy->session->running_copy != NULL ? copy->session->running_copy->graph : NULL;
    for (uint32_t i = 0; graph != NULL && i < graph->nvertices; i++) {
        const struct weir_opspec *op = graph->vertices[i].ops[graph->vertices[i].nops - 1];
        if (op->tag == WEIR_OP_SINK && strcmp(op->u.io.table->name, name) == 0) {
            return op->u.io.table;
        }
    }
    return NULL;
}

static bool is_among(struct weir_sql_texts texts, const char *text)
{
    for (uint32_t i = 0; i < texts.count; i++) {
        if (strcmp(texts.items[i], text) == 0) {
            return true;
        }
    }
    return false;
}

/* (COPY-10) */
static bool awaits_sweep(const struct weir_copy *copy, const char *name)
{
    const struct weir_table_spec *sink = find_running_sink(copy, name);
    return sink != NULL && weir_copy_has_mark(sink, WEIR_MARK_SWEEP) && !is_among(copy->session->running_copy->swept, name);
}

/* (COPY-13) */
static bool is_rebuilding(const struct weir_copy *copy, const char *name)
{
    const struct weir_table_spec *sink = find_running_sink(copy, name);
    return sink != NULL && weir_copy_rebuild_of(sink) == WEIR_REBUILD_FILL;
}

/* (COPY-10) */
static bool was_left_out(const struct weir_copy *copy, const char *name)
{
    return weir_copy_setting_has(copy->session->running_copy->graph, WEIR_SETTING_LEFT_OUT, name);
}

static struct weir_sql_table declare_running(const struct weir_copy *copy, const struct weir_table_spec *running)
{
    struct weir_arena *arena = copy->session->arena;
    struct weir_sql_table table = {0};
    for (uint32_t i = 0; i < weir_schema_count(running->schema); i++) {
        const struct weir_field *field = weir_schema_field(running->schema, i);
        WEIR_SQL_ADD(arena, table.columns,
                     ((struct weir_sql_column){.name.text = weir_arena_strdup(arena, field->name), .type = field->type}));
    }
    for (uint32_t i = 0; i < running->nprimary_key; i++) {
        WEIR_SQL_ADD(arena, table.key.columns, table.columns.items[running->primary_key[i]].name);
    }
    return table;
}

static bool is_as_running(const struct weir_copy *copy, const struct weir_sql_table *table, const struct weir_table_spec *running)
{
    struct weir_sql_table old = declare_running(copy, running);
    struct weir_buf was = {0}, is = {0};
    weir_sql_print_table(&was, &old);
    weir_sql_print_table(&is, table);
    bool is_same = weir_slice_eq(weir_buf_slice(&was), weir_buf_slice(&is));
    weir_buf_fini(&is);
    weir_buf_fini(&was);
    return is_same;
}

static void add_trouble(const struct weir_copy *copy, const char *table, const char *what, const char *why)
{
    struct weir_running_copy *running = copy->session->running_copy;
    WEIR_SQL_ADD(running->arena, running->troubles, weir_arena_fmt(running->arena, "the table `%s` %s: %s", table, what, why));
    WEIR_SQL_ADD(running->arena, running->troubled_tables, weir_arena_strdup(running->arena, table));
}

/* --- the source's tables --- */

static bool has_name(struct weir_sql_names names, const char *name)
{
    for (uint32_t i = 0; i < names.count; i++) {
        if (strcmp(names.items[i].text, name) == 0) {
            return true;
        }
    }
    return false;
}

/* (COPY-1) */
static void loosen(struct weir_sql_table *table)
{
    for (struct weir_sql_column *column = table->columns.items; column < table->columns.items + table->columns.count; column++) {
        if (!has_name(table->key.columns, column->name.text)) {
            column->type = weir_type_is_string(column->type.id) ? weir_type_of(column->type.id) : column->type;
            column->type.not_null = false;
        }
    }
}

/* The digits of a FLOAT that is read as a DOUBLE would depend on whether the log or a load has given it. A numeric
 * without a precision is read as a STRING, and may get one later. */
bool weir_copy_tables_keeps_type(struct weir_type wide, struct weir_type narrow)
{
    if (wide.id == WEIR_TYPE_VARCHAR && narrow.id == WEIR_TYPE_DECIMAL) {
        return wide.length == weir_type_of(WEIR_TYPE_VARCHAR).length;
    }
    if (wide.id == WEIR_TYPE_DECIMAL && narrow.id == WEIR_TYPE_DECIMAL) {
        return weir_type_holds(wide, narrow);
    }
    return narrow.id != WEIR_TYPE_FLOAT && weir_flow_widens(narrow, wide);
}

/* (COPY-8) */
static void keep_wider_types(struct weir_sql_table *table, const struct weir_table_spec *running)
{
    for (struct weir_sql_column *column = table->columns.items; column < table->columns.items + table->columns.count; column++) {
        int32_t old = weir_schema_find(running->schema, weir_slice_str(column->name.text));
        if (old != WEIR_NO_COLUMN && weir_copy_tables_keeps_type(weir_schema_field(running->schema, (uint32_t)old)->type, column->type)) {
            bool not_null = column->type.not_null;
            column->type = weir_schema_field(running->schema, (uint32_t)old)->type;
            column->type.not_null = not_null;
        }
    }
}

/* (COPY-11) */
static void keep_row_key(struct weir_copy *copy, struct weir_sql_table *table, const struct weir_table_spec *running)
{
    bool has_old_rows = false;
    for (uint32_t i = 0; i < table->options.count; i++) {
        has_old_rows |= weir_copy_finding_of(table->options.items[i].key.text) == WEIR_FINDING_OLD_ROWS;
    }
    if (has_old_rows && weir_merge_has_row_key(running) && !has_name(table->key.columns, WEIR_MERGE_ROW_KEY)) {
        struct weir_sql_table old = declare_running(copy, running);
        WEIR_SQL_ADD(copy->session->arena, table->columns, old.columns.items[old.columns.count - 1]);
        table->key = old.key;
    }
}

/* (COPY-7) */
static void keep_running(struct weir_copy *copy, const struct weir_table_spec *running)
{
    struct weir_copied_table table = {.name = weir_arena_strdup(copy->session->arena, running->name),
                                      .source = declare_running(copy, running),
                                      .needs_sweep = awaits_sweep(copy, running->name)};
    WEIR_SQL_ADD(copy->session->arena, copy->tables, table);
}

static void refuse_table(struct weir_copy *copy, const char *name, const char *why)
{
    const struct weir_table_spec *running = find_running(copy, name);
    if (copy->session->running_copy == NULL) {
        weir_copy_problems_refuse(&copy->problems, name, why, copy->session->arena);
        return;
    }
    add_trouble(copy, name, running != NULL ? "is not followed" : "is not copied", why);
    if (running != NULL) {
        keep_running(copy, running);
    }
}

static bool is_chosen(struct weir_copy *copy, const char *name)
{
    return (copy->included == NULL || matches(copy, copy->included, name)) &&
           (copy->excluded == NULL || !matches(copy, copy->excluded, name));
}

static void choose_table(struct weir_copy *copy, const struct weir_catalog_entry *entry)
{
    struct weir_copied_table table = {.name = entry->name, .needs_sweep = awaits_sweep(copy, entry->name)};
    const struct weir_table_spec *running = find_running(copy, entry->name);
    if (!is_chosen(copy, entry->name)) {
        return;
    }
    if (entry->is_unreadable) {
        refuse_table(copy, entry->name, entry->text);
        return;
    }
    if (!weir_outside_table_read(copy->session, entry, copy->statement->other.pos, &table.source)) {
        return;
    }
    if (running != NULL) {
        keep_row_key(copy, &table.source, running);
    }
    const char *why = weir_copy_problems_take(&copy->problems, &table.source, copy->session->arena);
    if (why != NULL) {
        refuse_table(copy, entry->name, why);
        return;
    }
    bool has_lost_key = running != NULL && !weir_merge_has_row_key(running) && has_name(table.source.key.columns, WEIR_MERGE_ROW_KEY);
    if (copy->source->hooks->is_followed && (table.source.key.columns.count == 0 || has_lost_key)) {
        refuse_table(copy, entry->name,
                     "it has no primary key, which a copy of its changes needs; a unique index on NOT NULL columns serves too");
        return;
    }
    if (copy->source->hooks->is_followed) {
        loosen(&table.source);
    }
    if (running != NULL) {
        keep_wider_types(&table.source, running);
    }
    WEIR_SQL_ADD(copy->session->arena, copy->tables, table);
}

static int compare_names(const void *left, const void *right)
{
    return strcmp(((const struct weir_copied_table *)left)->name, ((const struct weir_copied_table *)right)->name);
}

static void keep_gone_tables(struct weir_copy *copy, const struct weir_catalog_answer *answer)
{
    struct weir_running_copy *running = copy->session->running_copy;
    const struct weir_table_spec *source = running_source(copy);
    for (uint32_t i = 0; source != NULL && i < source->nmembers; i++) {
        bool is_gone = weir_catalog_answer_find(answer, source->members[i]->name) == NULL && is_chosen(copy, source->members[i]->name);
        running->has_gone_tables |= is_gone;
        if (is_gone && !running->forgets_gone_tables) {
            keep_running(copy, source->members[i]);
        }
    }
    if (copy->tables.count > 0) {
        qsort(copy->tables.items, copy->tables.count, sizeof(*copy->tables.items), compare_names);
    }
}

static void check_unmade(const struct weir_copy *copy, const struct weir_catalog_answer *answer)
{
    struct weir_sql_session *session = copy->session;
    for (uint32_t i = 0; i < session->outside_tables.count; i++) {
        const struct weir_sql_object *object = session->outside_tables.items[i];
        if (object->is_made && weir_sql_database_equals(object->database, copy->from) &&
            weir_catalog_answer_find(answer, object->name) == NULL) {
            weir_sql_problem(session->problems, copy->statement->other.pos,
                             "this script has yet to create `%s`, so the copy would lack it; copy in a later script", object->name);
        }
    }
}

bool weir_copy_tables_choose(struct weir_copy *copy)
{
    struct weir_sql_session *session = copy->session;
    struct weir_expr_pos pos = copy->statement->other.pos;
    uint32_t reported = session->problems->reported;
    struct weir_catalog_answer answer;
    if (session->running_copy != NULL) {
        session->running_copy->troubles = session->running_copy->troubled_tables = (struct weir_sql_texts){0};
        session->running_copy->restarted = (struct weir_sql_texts){0};
        session->running_copy->has_gone_tables = false;
    }
    enum weir_copy_role role = session->running_copy != NULL ? WEIR_COPY_SOURCE : WEIR_COPY_NEW_SOURCE;
    bool has_role = weir_copy_tables_may_mark(copy) && copy->source->hooks->is_followed;
    if (!weir_outside_table_ask_for_copy(session, copy->from, has_role ? role : WEIR_COPY_NO_ROLE, pos, &answer)) {
        return false;
    }
    check_unmade(copy, &answer);
    for (uint32_t i = 0; i < answer.entries.count && weir_sql_problems_in_time(session->problems); i++) {
        choose_table(copy, &answer.entries.items[i]);
    }
    if (session->running_copy != NULL) {
        keep_gone_tables(copy, &answer);
    }
    if (session->problems->reported == reported && copy->tables.count + copy->problems.tables.count == 0 &&
        (strcmp(copy->from.name, WEIR_ALL_SCHEMAS) == 0 || weir_outside_table_check_database(session, copy->from, pos))) {
        weir_sql_problem(session->problems, pos, "`%s`.`%s` has no table to copy", copy->from.outside, copy->from.name);
    }
    return session->problems->reported == reported;
}

/* --- the target's tables --- */

static bool has_column(const struct weir_sql_table *table, const char *name)
{
    for (uint32_t i = 0; i < table->columns.count; i++) {
        if (strcmp(table->columns.items[i].name.text, name) == 0) {
            return true;
        }
    }
    return false;
}

/* A column whose name has only changed its case stays the same column, since many readers cannot tell two such names apart.
 * `sink` is that of the running copy, or NULL. A target may also have stored a name in another case, which the sink then finds. */
static struct weir_sql_name name_in_target(const struct weir_sql_table *source, const struct weir_sql_table *found,
                                           const struct weir_table_spec *sink, struct weir_sql_name name)
{
    if (strcmp(name.text, WEIR_MERGE_ROW_KEY) == 0 && has_name(source->key.columns, name.text)) {
        name.text = WEIR_MERGE_ROW_KEY_IN_TARGET;
        return name;
    }
    bool is_written = sink != NULL && weir_schema_find(sink->schema, weir_slice_str(name.text)) != WEIR_NO_COLUMN;
    for (uint32_t i = 0; i < found->columns.count && !is_written; i++) {
        const char *old = found->columns.items[i].name.text;
        if (strcasecmp(old, name.text) == 0 && !has_column(source, old) && !has_column(found, name.text)) {
            name.text = old;
        }
    }
    return name;
}

/* True if one of the table's columns is written to this one of `found`. */
static bool fills(const struct weir_sql_table *table, const struct weir_sql_table *found, const char *name)
{
    for (uint32_t i = 0; i < table->columns.count; i++) {
        const char *own = table->columns.items[i].name.text;
        if (strcmp(own, name) == 0 || (strcasecmp(own, name) == 0 && !has_column(found, own))) {
            return true;
        }
    }
    return false;
}

static bool is_generated(const struct weir_sql_table *found, const char *name)
{
    for (uint32_t i = 0; i < found->options.count; i++) {
        const struct weir_sql_option *option = &found->options.items[i];
        if (weir_copy_finding_of(option->key.text) == WEIR_FINDING_GENERATED && strcmp(option->value.text, name) == 0) {
            return true;
        }
    }
    return false;
}

/* The job does not read a column that the target computes itself. */
static void leave_out_generated(struct weir_sql_table *source, const struct weir_sql_table *found)
{
    uint32_t kept = 0;
    for (uint32_t i = 0; i < source->columns.count; i++) {
        const char *name = source->columns.items[i].name.text;
        if (!is_generated(found, name) || has_name(source->key.columns, name)) {
            source->columns.items[kept++] = source->columns.items[i];
        }
    }
    source->columns.count = kept;
}

static bool has_field(const struct weir_table_spec *table, const char *name)
{
    for (uint32_t i = 0; table != NULL && i < weir_schema_count(table->schema); i++) {
        if (strcasecmp(weir_schema_field(table->schema, i)->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool upserts_partially(const struct weir_copy *copy)
{
    const struct weir_table_spec target = {.connector = weir_table_edit_option(copy->target->options, "connector")->value.text};
    return weir_table_facts(&target).upserts_partially;
}

static bool clears_only_own_columns(const struct weir_copy *copy)
{
    return weir_copy_setting(copy->session->running_copy->graph, WEIR_SETTING_OWN_COLUMNS) != NULL;
}

bool weir_copy_tables_may_clear_others(const struct weir_copy *copy)
{
    const struct weir_table_spec *source = running_source(copy);
    bool clears = false;
    for (uint32_t i = 0; source != NULL && i < source->nmembers; i++) {
        const struct weir_table_spec *sink = find_running_sink(copy, source->members[i]->name);
        clears |= sink != NULL && weir_schema_count(sink->schema) > weir_schema_count(source->members[i]->schema);
    }
    return clears && upserts_partially(copy) && !clears_only_own_columns(copy);
}

/* (COPY-2) Decides about a column that only the target has. */
static bool writes_null(const struct weir_copy *copy, const char *table, const char *column)
{
    if (has_field(find_running(copy, table), column) ||
        (has_field(find_running_sink(copy, table), column) && clears_only_own_columns(copy))) {
        return true;
    }
    if (upserts_partially(copy)) {
        return false;
    }
    weir_sql_problem(copy->session->context.notices, copy->statement->path.pos,
                     "only the target has the column `%s` of `%s`. This target replaces whole rows, so the column becomes NULL in each "
                     "row that the copy writes",
                     column, table);
    return true;
}

/* `found` has no columns if the target lacks the table. */
static struct weir_sql_table declare_target(const struct weir_copy *copy, const struct weir_copied_table *table,
                                            const struct weir_sql_table *found)
{
    struct weir_arena *arena = copy->session->arena;
    const struct weir_sql_table *source = &table->source;
    const struct weir_table_spec *sink = find_running_sink(copy, table->name);
    struct weir_sql_table target = {.partitioned_by = found->partitioned_by, .options = copy->statement->table.options};
    for (uint32_t i = 0; i < source->key.columns.count; i++) {
        WEIR_SQL_ADD(arena, target.key.columns, name_in_target(source, found, sink, source->key.columns.items[i]));
    }
    for (uint32_t i = 0; i < source->columns.count; i++) {
        struct weir_sql_column column = source->columns.items[i];
        column.name = name_in_target(source, found, sink, column.name);
        WEIR_SQL_ADD(arena, target.columns, column);
    }
    for (uint32_t i = 0; i < found->columns.count; i++) {
        const char *name = found->columns.items[i].name.text;
        if (!found->columns.items[i].type.not_null && !fills(&target, found, name) && !is_generated(found, name) &&
            writes_null(copy, table->name, name)) {
            WEIR_SQL_ADD(arena, target.columns, found->columns.items[i]);
        }
    }
    return target;
}

/* A column that the running copy has filled, and that the target no longer has; or NULL. */
static const char *find_lost_column(const struct weir_copied_table *table, const struct weir_table_spec *running)
{
    for (uint32_t i = 0; running != NULL && table->lacks != NULL && i < table->source.columns.count; i++) {
        const char *name = table->source.columns.items[i].name.text;
        if (table->lacks[i] == '1' && weir_schema_find(running->schema, weir_slice_str(name)) != WEIR_NO_COLUMN) {
            return name;
        }
    }
    return NULL;
}

static const char *find_obstacle(struct weir_copy *copy, const struct weir_copied_table *table)
{
    const struct weir_sql_name name = {table->name, copy->statement->path.pos};
    const struct weir_sql_object *object = weir_outside_table_add(copy->session, copy->to, name, table->target);
    return weir_outside_table_find_obstacle(copy->session, object, table->converts, table->rebuild, name.pos);
}

/* (COPY-13) */
static bool may_rebuild(const struct weir_copy *copy)
{
    uint32_t level = copy->session->questions.level;
    return (level == 0 || level >= WEIR_LEVEL_0_13) && (!copy->statement->conditional || weir_copy_tables_may_force(running_source(copy)));
}

/* (COPY-13) A shadow table that exists before the rebuild begins is not provably the copy's own. */
static const char *find_obstacle_to_rebuild(struct weir_copy *copy, const struct weir_copied_table *table)
{
    const char *shadow = weir_shadow_name(table->name, copy->session->arena);
    return weir_catalog_answer_find(&copy->targets, shadow) == NULL
               ? find_obstacle(copy, table)
               : weir_arena_fmt(copy->session->arena,
                                "Weir would rebuild it as `%s`, which already exists; drop or rename that table instead", shadow);
}

/* (COPY-13) The table has its running shape. */
static void swap_if_complete(struct weir_copy *copy, struct weir_copied_table *table)
{
    table->converts = true;
    table->rebuild = table->needs_sweep ? WEIR_REBUILD_FILL : WEIR_REBUILD_SWAP;
    const char *why = table->rebuild == WEIR_REBUILD_SWAP ? find_obstacle(copy, table) : NULL;
    if (why != NULL) {
        add_trouble(copy, table->name, "is outdated in the target, since its rebuilt version cannot replace it", why);
        table->rebuild = WEIR_REBUILD_FILL;
        table->needs_sweep = true;
    }
}

/* (COPY-10) The table's target is the copy's own, and its shape has changed. */
static bool can_migrate(struct weir_copy *copy, struct weir_copied_table *table, bool has_state)
{
    struct weir_running_copy *running = copy->session->running_copy;
    table->converts = true;
    table->rebuild = is_rebuilding(copy, table->name) ? WEIR_REBUILD_FILL : WEIR_REBUILD_NONE;
    const char *why = find_obstacle(copy, table);
    if (why != NULL && table->rebuild == WEIR_REBUILD_NONE && may_rebuild(copy)) {
        table->rebuild = WEIR_REBUILD_FILL;
        why = find_obstacle_to_rebuild(copy, table);
    }
    if (why != NULL) {
        add_trouble(copy, table->name, "is not copied until you alter, drop or rename it in the target", why);
        WEIR_SQL_ADD(copy->session->arena, copy->left_out, table->name);
        return false;
    }
    table->needs_sweep |= !has_state || table->rebuild == WEIR_REBUILD_FILL;
    if (!has_state) {
        WEIR_SQL_ADD(running->arena, running->restarted, weir_arena_strdup(running->arena, table->name));
    }
    return true;
}

/* (COPY-5, COPY-6) */
static bool can_follow(struct weir_copy *copy, struct weir_copied_table *table)
{
    struct weir_sql_session *session = copy->session;
    const struct weir_table_spec *running = find_running(copy, table->name);
    bool is_unfit = is_among(session->running_copy->unfit, table->name);
    if (running != NULL && !table->exists && session->running_copy->is_replaced) {
        return true; /* if the user allows the loss of its state, this start fills it again (MATCH-10) */
    }
    if (running != NULL && !table->exists) {
        add_trouble(copy, table->name, "is copied again from scratch", "the target has lost it");
        return false;
    }
    const char *lost = find_lost_column(table, running);
    if (lost != NULL) {
        add_trouble(copy, table->name, UNTIL_DROPPED, weir_arena_fmt(session->arena, "it has lost the column `%s` there", lost));
        return false;
    }
    if (running != NULL && is_as_running(copy, &table->source, running)) {
        if (is_rebuilding(copy, table->name)) {
            swap_if_complete(copy, table);
        }
        return true;
    }
    if (table->exists && weir_copy_tables_may_mark(copy) && (running != NULL || was_left_out(copy, table->name))) {
        return can_migrate(copy, table, running != NULL && !is_unfit);
    }
    const char *why = find_obstacle(copy, table);
    if (why == NULL && table->exists && (running == NULL || is_unfit)) {
        why = "old rows would stay there. It has lost a column in the target, or the source's table is new or has changed too much";
    }
    if (why != NULL) {
        add_trouble(copy, table->name, table->exists ? UNTIL_DROPPED : "is not copied", why);
    }
    return why == NULL && !is_unfit;
}

/* Returns false if the table is left out. */
static bool fit_table(struct weir_copy *copy, struct weir_copied_table *table, const struct weir_catalog_entry *entry, bool tries)
{
    struct weir_sql_session *session = copy->session;
    struct weir_sql_table found = {0};
    if (entry != NULL && entry->is_unreadable && session->running_copy != NULL && find_running(copy, table->name) == NULL) {
        add_trouble(copy, table->name, UNTIL_DROPPED, entry->text);
        return false;
    }
    if (entry != NULL && weir_outside_table_read(session, entry, copy->statement->path.pos, &found) && copy->existing == NULL) {
        copy->existing = table->name;
    }
    table->exists = entry != NULL;
    leave_out_generated(&table->source, &found);
    table->target = declare_target(copy, table, &found);
    table->lacks =
        table->exists && !is_rebuilding(copy, table->name) ? weir_outside_table_find_lacks(session->arena, &table->target, &found) : NULL;
    if (session->running_copy != NULL) {
        return can_follow(copy, table);
    }
    const char *why = tries ? find_obstacle(copy, table) : NULL;
    if (why != NULL) {
        weir_copy_problems_refuse(&copy->problems, table->name, weir_arena_fmt(session->arena, "in the target: %s", why), session->arena);
    }
    return true;
}

bool weir_copy_tables_fit(struct weir_copy *copy)
{
    struct weir_sql_session *session = copy->session;
    struct weir_expr_pos pos = copy->statement->path.pos;
    uint32_t reported = session->problems->reported, kept = 0;
    bool is_answered = weir_outside_table_ask_for_copy(
        session, copy->to, weir_copy_tables_may_mark(copy) ? WEIR_COPY_TARGET : WEIR_COPY_NO_ROLE, pos, &copy->targets);
    for (uint32_t i = 0; is_answered && i < copy->tables.count && weir_sql_problems_in_time(session->problems); i++) {
        struct weir_copied_table table = copy->tables.items[i];
        bool tries = weir_copy_tables_may_mark(copy) && session->questions.all.count < TRIES_MAX;
        if (fit_table(copy, &table, weir_catalog_answer_find(&copy->targets, table.name), tries)) {
            copy->tables.items[kept++] = table;
        }
    }
    weir_copy_problems_report(&copy->problems, copy->excluded, session->problems, copy->statement->other.pos);
    if (!is_answered) {
        return false;
    }
    copy->tables.count = kept;
    if (session->running_copy != NULL) {
        session->running_copy->has_no_table = kept == 0;
    }
    if (session->problems->reported == reported && kept == 0) {
        weir_sql_problem(session->problems, pos,
                         "none of its tables can continue; cancel the job, drop them in the target, and run it again");
    }
    return session->problems->reported == reported;
}

const char *weir_copy_tables_shape(const struct weir_copy *copy)
{
    struct weir_buf text = {0};
    for (uint32_t i = 0; i < copy->tables.count; i++) {
        weir_sql_print(&text, "%n", copy->tables.items[i].name);
        weir_sql_print_table(&text, &copy->tables.items[i].source);
        if (copy->tables.items[i].needs_sweep) {
            weir_copy_put_sweep(&text);
        }
    }
    const char *shape = weir_arena_fmt(copy->session->arena, "%016" PRIx64, weir_hash_slice(weir_buf_slice(&text), 0));
    weir_buf_fini(&text);
    return shape;
}
