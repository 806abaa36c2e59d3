#include "taskmanager/connectors/iceberg/ice_inspect.h"

#include "common/data/nested.h"

#include <stdlib.h>

enum { POSITION_VERSION = 1 };

enum content { TIME, SNAPSHOT_ID, PARENT_ID, OPERATION, MANIFEST_LIST, SUMMARY, IS_ANCESTOR };

static const struct column {
    const char *kind, *name, *type;
    enum weir_type_id type_id;
    enum content content;
    bool not_null;
} columns_known[] = {
    {"snapshots", "committed_at", "TIMESTAMP_LTZ(6)", WEIR_TYPE_TIMESTAMP_LTZ, TIME, true},
    {"snapshots", "snapshot_id", "BIGINT", WEIR_TYPE_BIGINT, SNAPSHOT_ID, true},
    {"snapshots", "parent_id", "BIGINT", WEIR_TYPE_BIGINT, PARENT_ID, false},
    {"snapshots", "operation", "STRING", WEIR_TYPE_VARCHAR, OPERATION, false},
    {"snapshots", "manifest_list", "STRING", WEIR_TYPE_VARCHAR, MANIFEST_LIST, false},
    {"snapshots", "summary", "MAP<STRING, STRING>", WEIR_TYPE_MAP, SUMMARY, false},
    {"history", "made_current_at", "TIMESTAMP_LTZ(6)", WEIR_TYPE_TIMESTAMP_LTZ, TIME, true},
    {"history", "snapshot_id", "BIGINT", WEIR_TYPE_BIGINT, SNAPSHOT_ID, true},
    {"history", "parent_id", "BIGINT", WEIR_TYPE_BIGINT, PARENT_ID, false},
    {"history", "is_current_ancestor", "BOOLEAN", WEIR_TYPE_BOOLEAN, IS_ANCESTOR, true},
};
enum { COLUMNS_KNOWN = sizeof(columns_known) / sizeof(columns_known[0]) };

/* --- names and columns --- */

const char *weir__ice_inspect_kind(const char *name)
{
    const char *dollar = strrchr(name, '$');
    bool is_known = dollar != NULL && dollar != name && (strcmp(dollar + 1, "snapshots") == 0 || strcmp(dollar + 1, "history") == 0);
    return is_known ? dollar + 1 : NULL;
}

const char *weir__ice_inspect_subject(const char *name, const char *kind, struct weir_arena *arena)
{
    const char *ending = weir__ice_inspect_kind(name);
    return ending != NULL && strcmp(ending, kind) == 0 ? weir_arena_strndup(arena, name, (size_t)(ending - 1 - name)) : name;
}

static const struct column *find_column(const char *kind, const char *name)
{
    for (const struct column *column = columns_known; column < columns_known + COLUMNS_KNOWN; column++) {
        if (strcmp(column->kind, kind) == 0 && strcmp(column->name, name) == 0) {
            return column;
        }
    }
    return NULL;
}

enum weir_rc weir__ice_inspect_describe(const char *kind, struct weir_inference *inference, struct weir_error *err)
{
    for (const struct column *column = columns_known; column < columns_known + COLUMNS_KNOWN; column++) {
        struct weir_field field = {.name = column->name};
        if (strcmp(column->kind, kind) != 0) {
            continue;
        }
        if (weir_type_parse(weir_slice_str(column->type), &field.type, err) != WEIR_OK) {
            return err->rc;
        }
        field.type.not_null = column->not_null;
        weir_inference_add_column(inference, field);
    }
    weir_inference_add_option(inference, "metadata-table", kind);
    return WEIR_OK;
}

static bool fits(const struct column *column, struct weir_type type)
{
    if (type.id != column->type_id || (type.not_null && !column->not_null)) {
        return false;
    }
    return type.id != WEIR_TYPE_MAP ||
           (type.parts->fields[0].type.id == WEIR_TYPE_VARCHAR && type.parts->fields[1].type.id == WEIR_TYPE_VARCHAR);
}

enum weir_rc weir__ice_inspect_check(const char *kind, const struct weir_schema *columns, struct weir_error *err)
{
    for (uint32_t i = 0; i < weir_schema_count(columns); i++) {
        const struct weir_field *field = weir_schema_field(columns, i);
        const struct column *column = find_column(kind, field->name);
        if (column == NULL) {
            return weir_error_set(err, WEIR_INVALID, "the metadata table %s has no column \"%s\"; declare the table without columns", kind,
                                  field->name);
        }
        if (!fits(column, field->type)) {
            return weir_error_set(err, WEIR_INVALID, "column \"%s\" is declared as %s; expected %s", field->name,
                                  weir_type_text(field->type).text, column->type);
        }
    }
    return WEIR_OK;
}

/* --- rows --- */

struct row {
    struct ice_moment moment;
    const struct ice_snapshot *snapshot; /* NULL: it has expired */
    bool is_ancestor;
};

static int compare_rows(const void *left, const void *right)
{
    const struct ice_moment *a = &((const struct row *)left)->moment, *b = &((const struct row *)right)->moment;
    if (a->timestamp_ms != b->timestamp_ms) {
        return a->timestamp_ms < b->timestamp_ms ? -1 : 1;
    }
    return (a->snapshot_id > b->snapshot_id) - (a->snapshot_id < b->snapshot_id);
}

/* The caller frees the rows. */
static struct row *sort_rows(const struct ice_table *table, bool is_history, uint32_t count)
{
    bool *is_ancestor = weir_calloc(table->nsnapshots + 1, sizeof(*is_ancestor));
    const struct ice_snapshot *at = weir__ice_table_head(table, ICE_MAIN_BRANCH);
    for (; at != NULL && !is_ancestor[at - table->snapshots]; at = weir__ice_table_snapshot(table, at->parent_id)) {
        is_ancestor[at - table->snapshots] = true;
    }
    struct row *rows = weir_calloc(count + 1, sizeof(*rows));
    for (uint32_t i = 0; i < count; i++) {
        rows[i].moment = is_history ? table->history[i] : (struct ice_moment){table->snapshots[i].timestamp_ms, table->snapshots[i].id};
        rows[i].snapshot = weir__ice_table_snapshot(table, rows[i].moment.snapshot_id);
        rows[i].is_ancestor = rows[i].snapshot != NULL && is_ancestor[rows[i].snapshot - table->snapshots];
    }
    weir_free(is_ancestor);
    qsort(rows, count, sizeof(*rows), compare_rows);
    return rows;
}

/* As in Iceberg, the operation is a column of its own. False: the value is too large. */
static bool make_summary(struct ice_pairs summary, struct weir_nested_writer *writer, struct weir_value *value)
{
    weir_nested_writer_reset(writer);
    for (uint32_t i = 0; i < summary.count; i++) {
        if (strcmp(summary.items[i].key, "operation") != 0) {
            weir_nested_add(writer, (struct weir_item){.bytes = weir_slice_str(summary.items[i].key)});
            weir_nested_add(writer, (struct weir_item){.bytes = weir_slice_str(summary.items[i].value)});
        }
    }
    return weir_nested_finish(writer, value->type, &value->u.str);
}

static bool make_text(const char *text, struct weir_value *value)
{
    value->is_null = text == NULL;
    value->u.str = weir_slice_str(text != NULL ? text : "");
    return value->u.str.len <= WEIR_RECORD_BYTES_MAX;
}

/* False: the value is out of range. */
static bool make_value(const struct row *row, enum content content, struct weir_nested_writer *writer, struct weir_value *value)
{
    static const struct ice_snapshot expired = {.parent_id = ICE_NO_SNAPSHOT};
    const struct ice_snapshot *snapshot = row->snapshot != NULL ? row->snapshot : &expired;
    switch (content) {
    case TIME:
        return !__builtin_mul_overflow(row->moment.timestamp_ms, 1000, &value->u.i64);
    case SNAPSHOT_ID:
        value->u.i64 = row->moment.snapshot_id;
        break;
    case PARENT_ID:
        value->u.i64 = snapshot->parent_id;
        value->is_null = snapshot->parent_id == ICE_NO_SNAPSHOT;
        break;
    case OPERATION:
        return make_text(weir__ice_pairs_get(snapshot->summary, "operation"), value);
    case MANIFEST_LIST:
        return make_text(snapshot->manifest_list, value);
    case SUMMARY:
        return make_summary(snapshot->summary, writer, value);
    case IS_ANCESTOR:
        value->u.boolean = row->is_ancestor;
        break;
    }
    return true;
}

static enum weir_rc put_row(const char *kind, const struct row *row, struct weir_batch_builder *builder, struct weir_error *err)
{
    struct weir_nested_writer writer = {0};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; rc == WEIR_OK && i < builder->ncols; i++) {
        const struct weir_field *field = weir_schema_field(builder->schema, i);
        const struct column *column = find_column(kind, field->name);
        struct weir_value value = {.type = field->type};
        if (column != NULL && make_value(row, column->content, &writer, &value)) {
            weir_value_put(&value, &builder->cols[i], builder->nrows);
        } else {
            rc = weir_error_set(err, WEIR_CORRUPT, "the table's metadata is damaged: a snapshot's %s is out of range", field->name);
        }
    }
    weir_nested_writer_fini(&writer);
    builder->nrows += rc == WEIR_OK;
    return rc;
}

/* Position version 1: u8 version | i64 time in ms | i64 snapshot */
enum weir_rc weir__ice_inspect_read(const char *kind, const struct ice_table *table, struct weir_buf *position,
                                    struct weir_batch_builder *builder, struct weir_error *err)
{
    struct weir_reader in = weir_reader(weir_buf_slice(position));
    bool has_begun = position->len > 0, is_known = weir_read_u8(&in) == POSITION_VERSION, is_history = strcmp(kind, "history") == 0;
    struct row last = {0};
    last.moment.timestamp_ms = weir_read_i64(&in);
    last.moment.snapshot_id = weir_read_i64(&in);
    if (has_begun && (!is_known || in.failed)) {
        return weir_error_set(err, WEIR_CORRUPT, "the position in the metadata table is damaged, or of a newer version");
    }
    enum weir_rc rc = weir__ice_inspect_check(kind, builder->schema, err);
    uint32_t count = is_history ? table->nhistory : table->nsnapshots, at = 0;
    struct row *rows = sort_rows(table, is_history, count);
    while (has_begun && at < count && compare_rows(&rows[at], &last) <= 0) {
        at++;
    }
    for (; rc == WEIR_OK && at < count && builder->nrows < builder->nrows_max && weir_batch_builder_bytes(builder) < WEIR_BATCH_BYTES_MAX;
         at++) {
        rc = put_row(kind, &rows[at], builder, err);
        weir_buf_clear(position);
        weir_buf_put_u8(position, POSITION_VERSION);
        weir_buf_put_i64(position, rows[at].moment.timestamp_ms);
        weir_buf_put_i64(position, rows[at].moment.snapshot_id);
    }
    weir_free(rows);
    return rc == WEIR_OK && at == count ? WEIR_END : rc;
}
