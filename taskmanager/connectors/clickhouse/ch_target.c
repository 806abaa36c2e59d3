#include "taskmanager/connectors/clickhouse/ch_target.h"

#include "common/base/failpoint.h"
#include "common/base/hash.h"
#include "common/catalog/connector_desc.h"
#include "common/expr/scan.h"
#include "taskmanager/connectors/clickhouse/ch_text.h"
#include "taskmanager/connectors/clickhouse/row_binary.h"

#define KEYED_ENGINE "ENGINE = ReplacingMergeTree(_version, _deleted), with the columns _version UInt64 and _deleted UInt8"

bool weir__ch_answer_read(struct weir_slice body, uint32_t width, struct weir_arena *arena, struct weir_ch_answer *out_answer)
{
    struct weir_reader reader = weir_reader(body);
    uint32_t count = 0;
    for (; reader.rest.len > 0 && !reader.failed; count++) {
        (void)weir_read_raw(&reader, weir_read_varint(&reader));
    }
    if (reader.failed || count % width != 0) {
        return false;
    }
    *out_answer = (struct weir_ch_answer){weir_arena_zalloc(arena, (count + 1) * sizeof(char *)), count / width, width};
    reader = weir_reader(body);
    for (uint32_t i = 0; i < count; i++) {
        struct weir_slice cell = weir_read_raw(&reader, weir_read_varint(&reader));
        out_answer->cells[i] = weir_arena_strndup(arena, cell.data, cell.len);
    }
    return true;
}

struct weir_ch_column *weir__ch_target_column(const struct weir_ch_target *target, const char *name)
{
    for (uint32_t i = 0; i < target->ncolumns; i++) {
        if (strcmp(target->columns[i].name, name) == 0) {
            return &target->columns[i];
        }
    }
    return NULL;
}

/* NULL unless the expression is just a column. */
static struct weir_ch_column *plain_column(const struct weir_ch_target *target, struct weir_slice text, struct weir_arena *arena)
{
    bool is_literal = weir__scan_sees(text, "'");
    struct weir_slice name = weir__ch_take_name(&text, arena);
    return is_literal || name.data == NULL || text.len > 0 ? NULL : weir__ch_target_column(target, (const char *)name.data);
}

static void read_sorting_key(struct weir_ch_target *target, struct weir_arena *arena)
{
    struct weir_slice rest = weir_slice_str(target->sorting_key), behind = rest;
    struct weir_slice inside = weir__ch_take_brackets(&behind);
    rest = behind.len == 0 ? inside : rest; /* the server keeps the brackets of a key with one column */
    target->sorting_key = weir_arena_strndup(arena, rest.data, rest.len);
    target->has_plain_key = true;
    while (rest.len > 0) {
        struct weir_ch_column *column = plain_column(target, weir__ch_take_until(&rest, ","), arena);
        if (column != NULL) {
            column->is_in_key = true;
        }
        target->has_plain_key &= column != NULL;
    }
}

static int64_t read_window(struct weir_slice clauses, const char *setting, const char *otherwise)
{
    struct weir_slice value = weir_slice_str(otherwise);
    (void)weir__ch_take_until(&clauses, " SETTINGS ");
    while (clauses.len > 0) {
        struct weir_slice assignment = weir__ch_take_until(&clauses, ",");
        if (weir_slice_eq_str(weir__ch_take_until(&assignment, " = "), setting)) {
            value = assignment;
        }
    }
    (void)weir__scan_word(&value, "'");
    return weir__scan_number(&value, 18);
}

static void read_engine(struct weir_ch_target *target, const char *const *cells, struct weir_arena *arena)
{
    struct weir_slice rest = weir_slice_str(cells[WEIR_CH_CELL_ENGINE]);
    target->is_replicated = weir__scan_word(&rest, "Replicated") || weir__scan_word(&rest, "Shared");
    struct weir_slice name = weir__scan_until(&rest, "( ");
    struct weir_slice arguments = weir__ch_take_brackets(&rest);
    target->engine = weir_arena_strndup(arena, name.data, name.len);
    target->window = target->is_replicated ? read_window(rest, "replicated_deduplication_window", cells[WEIR_CH_CELL_REPLICATED_WINDOW])
                                           : read_window(rest, "non_replicated_deduplication_window", cells[WEIR_CH_CELL_WINDOW]);
    target->window_s = read_window(rest, "replicated_deduplication_window_seconds", "");
    while (weir__scan_sees(weir_slice_trim(arguments), "'")) { /* the path and the name of a replica */
        (void)weir__ch_take_until(&arguments, ",");
    }
    if (strcmp(target->engine, "ReplacingMergeTree") == 0) {
        target->version = plain_column(target, weir__ch_take_until(&arguments, ","), arena);
        target->deleted = plain_column(target, weir__ch_take_until(&arguments, ","), arena);
    }
}

struct weir_ch_target weir__ch_target_read(const char *name, const struct weir_ch_answer *description, const struct weir_ch_server *server,
                                           struct weir_arena *arena)
{
    const char *const *first = weir__ch_answer_row(description, 0);
    struct weir_ch_target target = {.name = name, .sorting_key = first[WEIR_CH_CELL_SORTING_KEY], .ncolumns = description->nrows};
    target.columns = weir_arena_zalloc(arena, target.ncolumns * sizeof(*target.columns));
    for (uint32_t i = 0; i < target.ncolumns; i++) {
        const char *const *cells = weir__ch_answer_row(description, i);
        const char *kind = cells[WEIR_CH_CELL_DEFAULT_KIND];
        target.columns[i] = (struct weir_ch_column){
            .name = cells[WEIR_CH_CELL_NAME],
            .type_text = cells[WEIR_CH_CELL_TYPE],
            .type = weir__ch_type_parse(weir_slice_str(cells[WEIR_CH_CELL_TYPE]), server, arena),
            .is_computed = strcmp(kind, "MATERIALIZED") == 0 || strcmp(kind, "ALIAS") == 0,
            .is_in_partition = strcmp(cells[WEIR_CH_CELL_IN_PARTITION], "0") != 0,
        };
    }
    read_sorting_key(&target, arena);
    read_engine(&target, first, arena);
    /* Each replica behind one address may have a UUID of its own, and so may a Distributed table on each server. */
    bool has_one_uuid = !target.is_replicated && strstr(target.engine, "MergeTree") != NULL;
    const char *uuid = first[WEIR_CH_CELL_UUID];
    bool is_nil = uuid[strspn(uuid, "0-")] == '\0'; /* as in a database of the engine Ordinary */
    target.identity = has_one_uuid && !is_nil ? weir_hash_slice(weir_slice_str(uuid), 0) & ~WEIR_TARGET_ALTERABLE : WEIR_TARGET_WITHOUT_ID;
    return target;
}

/* --- checks --- */

static bool is_in_primary_key(const struct weir_table_spec *table, const char *name)
{
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        if (strcmp(weir_schema_field(table->schema, table->primary_key[i])->name, name) == 0) {
            return true;
        }
    }
    return false;
}

static bool is_own_column(const struct weir_ch_column *column, const char *type)
{
    return column != NULL && !column->is_computed && strcmp(column->type_text, type) == 0;
}

static enum weir_rc check_keyed(const struct weir_ch_target *target, const struct weir_table_spec *table, struct weir_error *err)
{
    if (!is_own_column(target->version, "UInt64") || !is_own_column(target->deleted, "UInt8")) {
        return weir_error_set(err, WEIR_INVALID,
                              "%s cannot replace and delete rows by their version, as a PRIMARY KEY asks; create it with " KEYED_ENGINE,
                              target->name);
    }
    bool is_same_key = target->has_plain_key;
    uint32_t count = 0;
    for (const struct weir_ch_column *column = target->columns; column < target->columns + target->ncolumns; column++) {
        bool is_declared = is_in_primary_key(table, column->name);
        is_same_key &= column->is_in_key == is_declared;
        count += is_declared;
        if (column->is_in_partition && !is_declared) {
            return weir_error_set(err, WEIR_INVALID,
                                  "%s is partitioned by the column \"%s\", which is not in the PRIMARY KEY, so an update "
                                  "could leave the old row in another partition; partition it by columns of the key only",
                                  target->name, column->name);
        }
    }
    if (!is_same_key || count != table->nprimary_key) {
        return weir_error_set(err, WEIR_INVALID,
                              "%s replaces rows by its sorting key (%.200s), which is not the PRIMARY KEY; its ORDER BY "
                              "must list exactly the columns of the key",
                              target->name, target->sorting_key);
    }
    return WEIR_OK;
}

static enum weir_rc check_appended(const struct weir_ch_target *target, struct weir_error *err)
{
    if (strcmp(target->engine, "MergeTree") != 0) {
        return weir_error_set(err, WEIR_INVALID,
                              "%s has the engine %s, but only a MergeTree keeps each row exactly once; %s"
                              "set 'sink.delivery-guarantee' = 'at-least-once'",
                              target->name, target->engine,
                              strcmp(target->engine, "ReplacingMergeTree") == 0 ? "declare its sorting key as the PRIMARY KEY, or " : "");
    }
    if (target->window < WEIR_CH_WINDOW_MIN) {
        return weir_error_set(err, WEIR_INVALID,
                              "%s remembers its last %lld inserts, and needs at least %d to drop those that are repeated; run "
                              "ALTER TABLE %s MODIFY SETTING %sreplicated_deduplication_window = %d",
                              target->name, (long long)target->window, WEIR_CH_WINDOW_MIN, target->name,
                              target->is_replicated ? "" : "non_", WEIR_CH_WINDOW_ADVISED);
    }
    return WEIR_OK;
}

enum weir_rc weir__ch_target_check_engine(const struct weir_ch_target *target, const struct weir_table_spec *table, struct weir_error *err)
{
    if (table->nprimary_key > 0) {
        return check_keyed(target, table, err);
    }
    return weir_connector_needs_checkpoints(table) ? check_appended(target, err) : WEIR_OK;
}

static enum weir_rc check_column(const struct weir_ch_target *target, const struct weir_field *field, const struct weir_ch_column *column,
                                 struct weir_error *err)
{
    if (column->is_computed || (target->table->nprimary_key > 0 && (column == target->version || column == target->deleted))) {
        return weir_error_set(err, WEIR_INVALID, "%s fills the column \"%s\" of %s itself; do not declare it",
                              column->is_computed ? "the server" : "the sink", field->name, target->name);
    }
    if (weir__ch_type_takes(&column->type, field->type)) {
        return WEIR_OK;
    }
    struct weir_buf advice = {0};
    weir__ch_type_put(&advice, field->type, !field->type.not_null, &(struct weir_ch_server){0});
    (void)weir_error_set(err, WEIR_INVALID,
                         "column \"%s\" is declared as %s, but is %.120s in %s; declare another type, or make it %.*s there", field->name,
                         weir_type_text(field->type).text, column->type_text, target->name, WEIR_SLICE_ARG(weir_buf_slice(&advice)));
    weir_buf_fini(&advice);
    return err->rc;
}

enum weir_rc weir__ch_target_bind(struct weir_ch_target *target, const struct weir_table_spec *table, struct weir_arena *arena,
                                  struct weir_error *err)
{
    uint32_t count = weir_schema_count(table->schema);
    target->table = table;
    target->bound = weir_arena_zalloc(arena, (count + 1) * sizeof(struct weir_ch_column *));
    target->changes = weir_arena_zalloc(arena, (count + 1) * sizeof(char *));
    for (uint32_t i = 0; i < count; i++) {
        const struct weir_field *field = weir_schema_field(table->schema, i);
        target->bound[i] = weir__ch_target_column(target, field->name);
        if (target->bound[i] == NULL) {
            return weir_error_set(err, WEIR_NOT_FOUND, "%s has no column \"%s\"; add it there, or do not declare it", target->name,
                                  field->name);
        }
        if (check_column(target, field, target->bound[i], err) != WEIR_OK) {
            return err->rc;
        }
    }
    return weir__ch_target_check_engine(target, table, err);
}

/* --- inserts --- */

static uint32_t inserted_count(const struct weir_ch_target *target)
{
    return weir_schema_count(target->table->schema) + (target->table->nprimary_key > 0 ? 2 : 0);
}

static const struct weir_ch_column *inserted(const struct weir_ch_target *target, uint32_t i)
{
    uint32_t declared = weir_schema_count(target->table->schema);
    return i < declared ? target->bound[i] : i == declared ? target->version : target->deleted;
}

void weir__ch_target_put_columns(const struct weir_ch_target *target, struct weir_buf *sql)
{
    for (uint32_t i = 0; i < inserted_count(target); i++) {
        weir_buf_put_str(sql, i == 0 ? "(" : ", ");
        weir__ch_put_quoted(sql, '`', inserted(target, i)->name);
    }
    weir_buf_put_u8(sql, ')');
}

static enum weir_rc put_row(struct weir_ch_target *target, const struct weir_rows *rows, uint32_t row, struct weir_buf *body,
                            struct weir_error *err)
{
    bool is_keyed = target->table->nprimary_key > 0, is_delete = weir_rows_is_delete(rows, row);
    for (uint32_t i = 0; i < rows->batch->ncols; i++) {
        const struct weir_ch_column *column = target->bound[i];
        const struct weir_value value = weir_value_get(&rows->batch->cols[i], row);
        const char *change = NULL;
        size_t start = body->len;
        const char *problem = weir__row_binary_put(body, &column->type, &value, &change);
        if (problem == NULL && change == NULL) {
            continue;
        }
        bool is_key = is_keyed && column->is_in_key;
        if (is_delete && !is_key) { /* nobody reads the values of a delete, which may have only its key */
            body->len = start;
            weir__row_binary_put_nothing(body, &column->type);
        } else if (problem != NULL) {
            return weir_error_set(err, WEIR_DATA, "column \"%s\" is %.200s: %s", column->name, column->type_text, problem);
        } else if (is_key) {
            return weir_error_set(err, WEIR_DATA, "column \"%s\" is %.200s, which %s, so two keys could become one", column->name,
                                  column->type_text, change);
        } else {
            target->changes[i] = change;
        }
    }
    if (is_keyed) {
        uint64_t version = rows->version;
#ifdef WEIR_FAILPOINTS
        version = weir_failpoint_is("clickhouse.no_version") ? 1 : version;
#endif
        weir_buf_put_u64(body, version);
        weir_buf_put_u8(body, is_delete);
    }
    return WEIR_OK;
}

enum weir_rc weir__ch_target_put_rows(struct weir_ch_target *target, const struct weir_rows *rows, uint32_t first, uint32_t end,
                                      struct weir_buf *body, int32_t *out_bad_row, struct weir_error *err)
{
    uint32_t count = inserted_count(target);
    weir_buf_put_varint(body, count);
    for (uint32_t i = 0; i < 2 * count; i++) {
        const struct weir_ch_column *column = inserted(target, i % count);
        weir__row_binary_put_text(body, weir_slice_str(i < count ? column->name : column->type_text));
    }
    for (uint32_t row = first; row < end; row++) {
        if (put_row(target, rows, row, body, err) != WEIR_OK) {
            *out_bad_row = (int32_t)row;
            return err->rc;
        }
    }
    return WEIR_OK;
}
