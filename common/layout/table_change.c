#include "common/layout/table_change.h"

#include "common/catalog/catalog_hooks.h"
#include "common/catalog/changelog_table.h"
#include "common/catalog/copy_marks.h"
#include "common/catalog/password.h"
#include "common/plan/column_ranges.h"
#include "common/plan/spec_call.h"
#include "common/plan/spec_merge.h"
#include "common/plan/view_table.h"

/* --- options ----------------------------------------------------------------------------------- */

/* Which options of a table are compared. */
enum aspect {
    FORM = 1,  /* they say how values and records correspond */
    PLACE = 2, /* they say where the table is */
    TEXTS = 4, /* all that are free text, such as the prompt of a model */
};

static bool same_text(const char *a, const char *b)
{
    return a == NULL || b == NULL ? a == b : strcmp(a, b) == 0;
}

static bool is_listed(const char *names, const char *key)
{
    for (struct weir_slice rest = weir_slice_str(names), name; rest.len > 0 && weir_option_next_column(&rest, &name);) {
        if (weir_slice_eq(name, weir_slice_str(key))) {
            return true;
        }
    }
    return false;
}

/* A format's options for its servers and for bad records change no value, nor do watermark alignment
 * and the ranges of columns (RANGES-2). */
static bool shapes_values(const char *key, const struct weir_option_desc *option)
{
    static const char *const others[] = {"ignore-parse-errors",
                                         "url",
                                         "auth",
                                         "ssl",
                                         "properties",
                                         "compression",
                                         "watermark.alignment",
                                         WEIR_MARK_RANGES,
                                         WEIR_MARK_ABSENT,
                                         WEIR_MARK_MAKE,
                                         WEIR_MARK_LACKS,
                                         WEIR_MARK_VIEW,
                                         WEIR_VIEW_FRESHNESS};
    for (size_t i = 0; i < sizeof(others) / sizeof(others[0]); i++) {
        if (strstr(key, others[i]) != NULL) {
            return false;
        }
    }
    return !weir_copy_is_migration_key(key) && (option == NULL || option->type != WEIR_OPTION_SECRET);
}

static unsigned aspects_of(const struct weir_table_spec *table, const char *key)
{
    const struct weir_connector_desc *connector = weir_connector_desc_find(weir_slice_str(table->connector));
    const struct weir_option_desc *option = connector == NULL ? NULL : weir_connector_find_option(connector, NULL, key);
    if (option == NULL || option->type == WEIR_OPTION_FORMAT || option->type == WEIR_OPTION_COLUMNS || option->columns != 0) {
        return shapes_values(key, option) ? FORM : 0;
    }
    bool is_text = option->type == WEIR_OPTION_STRING || option->type == WEIR_OPTION_TEXT;
    bool is_place =
        (option->required && option->type != WEIR_OPTION_SECRET) || (connector->splits_by != NULL && is_listed(connector->splits_by, key));
    return (is_place ? PLACE : 0) | (is_text ? TEXTS : 0);
}

/* Another password, also within a URL, makes no other table. */
static bool has_same_option(const struct weir_table_spec *other, const struct weir_option *option)
{
    const char *value = weir_table_option(other, option->key);
    if (value == NULL || strcmp(value, option->value) == 0) {
        return value != NULL;
    }
    return weir_password_rest_equal(option->key, value, option->value);
}

static const char *find_other_option(const struct weir_table_spec *table, const struct weir_table_spec *other, unsigned aspects)
{
    for (uint32_t i = 0; i < table->noptions; i++) {
        const struct weir_option *option = &table->options[i];
        if (!has_same_option(other, option) && (aspects_of(table, option->key) & aspects) != 0) {
            return option->key;
        }
    }
    return NULL;
}

/* The name of an option of these aspects in which the tables differ, or NULL. */
static const char *find_changed_option(const struct weir_table_spec *saved, const struct weir_table_spec *table, unsigned aspects)
{
    if (!same_text(saved->connector, table->connector)) {
        return "connector";
    }
    if ((aspects & FORM) != 0 && !same_text(saved->format, table->format)) {
        return "format";
    }
    const char *key = find_other_option(table, saved, aspects);
    return key != NULL ? key : find_other_option(saved, table, aspects);
}

static const char *compare_options(const struct weir_table_spec *saved, const struct weir_table_spec *table, unsigned aspects,
                                   struct weir_arena *arena)
{
    const char *key = find_changed_option(saved, table, aspects);
    return key == NULL ? NULL : weir_arena_fmt(arena, "the option '%s' of `%s` has changed", key, table->name);
}

/* The name of a column that both tables read, but from different places of the record; or NULL. */
static const char *find_moved_column(const struct weir_table_spec *saved, const struct weir_table_spec *table)
{
    for (uint32_t i = 0; i < weir_schema_count(weir_table_stored(table)); i++) {
        struct weir_column_origin origin = weir_table_origin(table, i);
        const char *name = origin.metadata != NULL ? NULL : weir_schema_field(weir_table_physical(table), origin.column)->name;
        for (uint32_t k = 0; name != NULL && k < weir_schema_count(weir_table_physical(saved)); k++) {
            if (k != origin.column && strcmp(weir_schema_field(weir_table_physical(saved), k)->name, name) == 0) {
                return name;
            }
        }
    }
    return NULL;
}

const char *weir_table_read_change(const struct weir_table_spec *saved, const struct weir_table_spec *table, struct weir_arena *arena)
{
    bool has_no_names = same_text(table->format, "csv") || same_text(table->format, "avro");
    const char *moved = has_no_names ? find_moved_column(saved, table) : NULL;
    return moved != NULL ? weir_arena_fmt(arena, "`%s` is read from another place in the records of `%s`", moved, table->name)
                         : compare_options(saved, table, FORM, arena);
}

const char *weir_table_call_change(const struct weir_opspec *saved, const struct weir_opspec *op, struct weir_arena *arena)
{
    const struct weir_call_spec *was = saved->u.own, *call = op->u.own;
    bool same_question = was->narguments == call->narguments;
    for (uint32_t i = 0; same_question && i < call->narguments; i++) {
        same_question = was->arguments[i] == call->arguments[i] &&
                        same_text(weir_schema_field(was->parameters, i)->name, weir_schema_field(call->parameters, i)->name);
    }
    if (!same_question) {
        return weir_arena_fmt(arena, "`%s` is asked with other columns", call->table->name);
    }
    return compare_options(was->table, call->table, FORM | PLACE | (op->tag == WEIR_OP_PREDICT ? TEXTS : 0), arena);
}

/* --- the tables that are written --------------------------------------------------------------- */

/* The sinks of bad records do not count. They have no sources, since only side edges lead to them. */
static bool writes_name(const struct weir_flow_node *node, const char *name)
{
    return node->op->tag == WEIR_OP_SINK && node->sources != 0 && strcmp(node->op->u.io.table->name, name) == 0;
}

/* Hints and other databases can give one name to tables in several places. */
static bool writes(const struct weir_flow_node *node, const struct weir_table_spec *table)
{
    return writes_name(node, table->name) && find_changed_option(node->op->u.io.table, table, PLACE) == NULL;
}

static const struct weir_flow_node *first_sink(struct weir_flow flow, const struct weir_table_spec *table)
{
    for (uint32_t i = 0; i < flow.count; i++) {
        if (writes(&flow.nodes[i], table)) {
            return &flow.nodes[i];
        }
    }
    return NULL;
}

/* A table of `flow` with the name of `table`, which `others` does not write; or NULL. */
static const struct weir_table_spec *find_moved(struct weir_flow flow, struct weir_flow others, const struct weir_table_spec *table)
{
    for (uint32_t i = 0; i < flow.count; i++) {
        if (writes_name(&flow.nodes[i], table->name) && first_sink(others, flow.nodes[i].op->u.io.table) == NULL) {
            return flow.nodes[i].op->u.io.table;
        }
    }
    return NULL;
}

struct weir_row_paths weir_table_paths(struct weir_flow flow, const struct weir_path_inputs *inputs, const struct weir_table_spec *table,
                                       struct weir_arena *arena)
{
    struct weir_row_paths paths = {0};
    for (uint32_t i = 0; i < flow.count; i++) {
        if (writes(&flow.nodes[i], table)) {
            uint32_t width = paths.count > 0 && paths.width < inputs[i].sides[0].width ? paths.width : inputs[i].sides[0].width;
            paths = weir_row_paths_join(paths, inputs[i].sides[0], arena);
            paths.width = width;
        }
    }
    return paths;
}

/* "(a, b)". columns: NULL for the first `count`. */
static const char *names_text(const struct weir_schema *schema, const uint32_t *columns, uint32_t count, struct weir_arena *arena)
{
    struct weir_buf text = {0};
    for (uint32_t i = 0; i < count; i++) {
        weir_buf_put_fmt(&text, "%s%s", i == 0 ? "" : ", ", weir_schema_field(schema, columns == NULL ? i : columns[i])->name);
    }
    const char *names = count == 0 ? "absent" : weir_arena_fmt(arena, "(%.*s)", WEIR_SLICE_ARG(weir_buf_slice(&text)));
    weir_buf_fini(&text);
    return names;
}

static const char *compare_keys(const struct weir_table_spec *saved, const struct weir_table_spec *table, struct weir_arena *arena)
{
    const char *was = names_text(saved->schema, saved->primary_key, saved->nprimary_key, arena);
    const char *is = names_text(table->schema, table->primary_key, table->nprimary_key, arena);
    return strcmp(was, is) == 0 ? NULL : weir_arena_fmt(arena, "the primary key was %.140s and is now %.140s", was, is);
}

/* Compares the first `count` columns of `schema`. */
static const char *compare_columns(const struct weir_schema *saved, const struct weir_schema *schema, uint32_t count,
                                   struct weir_arena *arena)
{
    const char *was = names_text(saved, NULL, weir_schema_count(saved), arena);
    const char *is = names_text(schema, NULL, count, arena);
    if (weir_schema_count(saved) != count || strcmp(was, is) != 0) {
        return weir_arena_fmt(arena, "the columns were %.140s and are now %.140s", was, is);
    }
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_field *before = weir_schema_field(saved, i), *field = weir_schema_field(schema, i);
        if (!weir_flow_widens(before->type, field->type)) {
            return weir_arena_fmt(arena, "`%s` was %s and is now %s", field->name, weir_type_text(before->type).text,
                                  weir_type_text(field->type).text);
        }
    }
    return NULL;
}

static const struct weir_table_spec *table_behind(const struct weir_flow_node *node)
{
    for (const struct weir_flow_node *later = node; later <= node + node->behind; later++) {
        if (later->op->tag == WEIR_OP_SINK && later->kin == node->sinks) {
            return later->op->u.io.table;
        }
    }
    return NULL;
}

bool weir_table_is_same_behind(const struct weir_flow_node *saved, const struct weir_flow_node *node, struct weir_arena *arena)
{
    const struct weir_table_spec *was = table_behind(saved), *table = table_behind(node);
    return was != NULL && table != NULL && weir_table_option(table, WEIR_MARK_ABSENT) == NULL &&
           compare_options(was, table, PLACE, arena) == NULL && compare_keys(was, table, arena) == NULL &&
           compare_columns(was->schema, table->schema, weir_schema_count(table->schema), arena) == NULL;
}

bool weir_table_keeps_identity(const struct weir_table_spec *saved, const struct weir_table_spec *table)
{
    return weir_table_option(table, WEIR_MARK_ABSENT) == NULL && find_changed_option(saved, table, PLACE) == NULL;
}

/* The copy of a database loads each table that is new or has other columns. */
static bool copies_database(struct weir_flow flow)
{
    return flow.nodes[0].op->tag == WEIR_OP_SOURCE && weir_copy_follows(flow.nodes[0].op->u.io.table);
}

const char *weir_table_false_retractions(struct weir_table_versions versions, const struct weir_flow_node *sink, struct weir_arena *arena)
{
    const struct weir_table_spec *table = sink->op->u.io.table;
    const struct weir_flow_node *saved = first_sink(versions.saved, table);
    if (saved != NULL && weir_table_option(table, WEIR_MARK_ABSENT) != NULL) {
        return weir_arena_fmt(
            arena, "the table `%s` no longer exists, and with this state a new one would get only the changes from now on", table->name);
    }
    if (saved == NULL || table->nprimary_key > 0 || !weir_changelog_in_format(table)) {
        return NULL;
    }
    struct weir_row_paths was = weir_table_paths(versions.saved, versions.saved_inputs, table, arena);
    struct weir_row_paths is = weir_table_paths(versions.flow, versions.inputs, table, arena);
    const char *why = weir_row_paths_differ(weir_row_paths_updated(was, arena), weir_row_paths_updated(is, arena), table->schema, arena);
    return why == NULL ? NULL
                       : weir_arena_fmt(arena, "it would retract rows that the changelog `%s` never got, since %s", table->name, why);
}

static const char *what_stays(const struct weir_table_spec *table, bool is_updated)
{
    if (table->nprimary_key > 0 && weir_changelog_written(table) != WEIR_SINK_INSERTS) {
        return "Existing rows change only when the job writes their keys again. Rows that the new query would not produce may "
               "remain, and earlier rows that it would produce may be missing.";
    }
    if (is_updated) {
        return "Existing rows are not rewritten. Later updates and deletes may refer to rows that were never written in that "
               "form, and some rows may never be retracted.";
    }
    return "Existing rows are not rewritten, even if the new query would not produce them. Earlier rows that it would produce "
           "may be missing.";
}

/* The past of the rows of all sinks that write the table. */
static struct weir_row_past past_of(struct weir_table_versions versions, const struct weir_table_spec *table)
{
    struct weir_row_past past = {0};
    for (uint32_t i = 0; i < versions.flow.count; i++) {
        if (writes(&versions.flow.nodes[i], table)) {
            past.is_resumed = past.is_resumed || versions.pasts[i].is_resumed;
            past.change = past.change != NULL ? past.change : versions.pasts[i].change;
        }
    }
    return past;
}

/* A column that the saved job has written, and that the new one has to add to the table; or NULL. */
static const char *find_lost_column(const struct weir_table_spec *saved, const struct weir_table_spec *table)
{
    const char *lacks = weir_table_option(table, WEIR_MARK_LACKS);
    for (uint32_t i = 0; lacks != NULL && lacks[i] != '\0' && i < weir_schema_count(table->schema); i++) {
        const char *name = weir_schema_field(table->schema, i)->name;
        if (lacks[i] == '1' && weir_schema_find(saved->schema, weir_slice_str(name)) != WEIR_NO_COLUMN) {
            return name;
        }
    }
    return NULL;
}

static bool gives(const struct weir_flow_node *node, uint64_t meaning)
{
    for (uint32_t i = 0; i < weir_schema_count(node->op->output); i++) {
        if (node->outputs[i] == meaning) {
            return true;
        }
    }
    return false;
}

/* True if the table's column only copies a new column of a MERGE, which then loads and gives all its rows again (LAYOUT-5). */
static bool is_filled_by_load(struct weir_flow saved, const struct weir_table_spec *table, struct weir_row_paths paths, uint32_t column)
{
    const struct weir_row_path *path = paths.count == 1 && column < paths.width ? paths.items : NULL;
    if (path == NULL || path->origin == NULL || path->origin->op->tag != WEIR_OP_MERGE || path->state >= saved.count) {
        return false;
    }
    const struct weir_merge_spec *merge = weir_merge_of(path->origin->op);
    bool replaces_rows = table->nprimary_key > 0 && !weir_changelog_in_format(table) && merge->is_loaded && !merge->gives_history;
    return replaces_rows && gives(path->origin, path->columns[column]) && !gives(&saved.nodes[path->state], path->columns[column]);
}

/* The result has no `why` if the table does not change. */
static struct weir_table_change compare_sinks(struct weir_table_versions versions, const struct weir_table_spec *table,
                                              struct weir_arena *arena)
{
    const struct weir_flow_node *saved_sink = first_sink(versions.saved, table);
    struct weir_row_past past = past_of(versions, table);
    const struct weir_table_spec *moved = saved_sink == NULL ? find_moved(versions.saved, versions.flow, table) : NULL;
    if (moved != NULL) {
        return (struct weir_table_change){table->name, compare_options(moved, table, PLACE, arena),
                                          "Existing rows are not moved. If the table has a new location, that gets only the rows "
                                          "that arrive or change from now on."};
    }
    if (weir_copy_has_mark(table, WEIR_MARK_SWEEP)) { /* (COPY-10) a verification will tell */
        return (struct weir_table_change){.table = table->name};
    }
    bool is_absent = weir_table_option(table, WEIR_MARK_ABSENT) != NULL;
    if (saved_sink == NULL && copies_database(versions.flow)) {
        return (struct weir_table_change){table->name, is_absent ? NULL : "it exists, but the job has not written it before",
                                          "It gets a full snapshot, but old rows that the source lacks are never removed. Drop it first."};
    }
    if (saved_sink == NULL) {
        return (struct weir_table_change){table->name, past.is_resumed ? "the job has not written it before" : NULL,
                                          "It gets only the rows that arrive or change from now on."};
    }
    if (is_absent) {
        return (struct weir_table_change){table->name, past.is_resumed ? "it no longer exists, and is recreated" : NULL,
                                          "It gets only the rows that arrive or change from now on."};
    }
    const struct weir_table_spec *saved = saved_sink->op->u.io.table;
    const char *lost = find_lost_column(saved, table);
    if (lost != NULL && past.is_resumed) {
        return (struct weir_table_change){
            table->name, weir_arena_fmt(arena, "it has lost the column `%s`, which is added again", lost),
            "That column is NULL in the rows that the job does not write again. Drop the table, and fill it from scratch."};
    }
    const char *why = compare_keys(saved, table, arena);
    if (why != NULL) {
        return (struct weir_table_change){table->name, why, "Existing rows stay under the old key, and may never be updated or deleted."};
    }
    if (past.change == NULL && copies_database(versions.saved) && copies_database(versions.flow)) {
        return (struct weir_table_change){.table = table->name};
    }
    struct weir_row_paths was = weir_table_paths(versions.saved, versions.saved_inputs, table, arena);
    struct weir_row_paths is = weir_table_paths(versions.flow, versions.inputs, table, arena);
    uint32_t count = weir_schema_count(table->schema);
    while (count > weir_schema_count(saved->schema) && is_filled_by_load(versions.saved, table, is, count - 1)) {
        count--;
    }
    why = past.change != NULL ? past.change : compare_columns(saved->schema, table->schema, count, arena);
    why = why != NULL ? why : weir_row_paths_differ(was, is, table->schema, arena);
    why = why != NULL ? why : compare_options(saved, table, FORM, arena);
    return (struct weir_table_change){table->name, why, what_stays(table, weir_row_paths_updated(is, arena).count > 0)};
}

/* The table of a node that is the first to write it, else NULL. */
static const struct weir_table_spec *first_written(struct weir_flow flow, uint32_t index)
{
    const struct weir_opspec *op = flow.nodes[index].op;
    return op->tag == WEIR_OP_SINK && first_sink(flow, op->u.io.table) == &flow.nodes[index] ? op->u.io.table : NULL;
}

struct weir_table_changes weir_table_changes_find(struct weir_table_versions versions, struct weir_arena *arena)
{
    struct weir_table_change *changes = weir_arena_alloc(arena, (versions.flow.count + versions.saved.count) * sizeof(*changes));
    uint32_t count = 0;
    for (uint32_t i = 0; i < versions.flow.count; i++) {
        const struct weir_table_spec *table = first_written(versions.flow, i);
        if (table != NULL) {
            changes[count] = compare_sinks(versions, table, arena);
            count += changes[count].why != NULL;
        }
    }
    for (uint32_t k = 0; k < versions.saved.count; k++) {
        const struct weir_table_spec *table = first_written(versions.saved, k);
        if (table != NULL && first_sink(versions.flow, table) == NULL && find_moved(versions.flow, versions.saved, table) == NULL) {
            changes[count++] = (struct weir_table_change){table->name, "the job no longer writes it",
                                                          "Existing rows remain, and are never updated again."};
        }
    }
    return (struct weir_table_changes){changes, count};
}

struct weir_table_changes weir_table_changes_from_scratch(const struct weir_jobgraph *old, struct weir_arena *arena)
{
    struct weir_flow flow = weir_flow_trace(old, arena);
    struct weir_table_changes changes = {weir_arena_alloc(arena, flow.count * sizeof(*changes.items)), 0};
    for (uint32_t i = 0; i < flow.count; i++) {
        const struct weir_table_spec *table = first_written(flow, i);
        if (table != NULL) {
            changes.items[changes.count++] = (struct weir_table_change){table->name, "the job starts from scratch",
                                                                        "Existing rows remain, unless the new job writes the same key."};
        }
    }
    return changes;
}
