/* Turns the transactions that a database's reader reports into entries. */
#include "taskmanager/connectors/cdc/cdc_log_private.h"

#include "common/base/failpoint.h"

#include <strings.h>

enum { PIECE_AGE_MAX_MS = 100, US_PER_MS = 1000 };

/* One member that reads a shape. */
struct reading {
    uint32_t member;
    uint32_t mappings;  /* the member's count when `binding` was made */
    const char *lacked; /* the name of a column that the shape lacks, or NULL */
    struct weir_cdc_origin *origins;
    struct weir_cdc_binding binding;
};

struct weir_cdc_shape {
    struct weir_arena *arena;
    struct weir_jdbc_column *columns;
    bool *is_read;
    bool has_unread_columns;
    uint32_t ncolumns, nreadings;
    struct reading *readings;
};

/* --- shapes ------------------------------------------------------------------------------------- */

/* As weir__jdbc_find_column. Returns the number of columns if there is none. */
static uint32_t find_cell(const struct weir_cdc_shape *shape, const char *name)
{
    uint32_t similar = shape->ncolumns;
    for (uint32_t i = 0; i < shape->ncolumns; i++) {
        if (strcmp(shape->columns[i].name, name) == 0) {
            return i;
        }
        similar = strcasecmp(shape->columns[i].name, name) == 0 ? i : similar;
    }
    return similar;
}

static void add_reading(struct weir_cdc_shape *shape, const struct weir_cdc_member *member, uint32_t idx)
{
    const struct weir_schema *schema = member->spec->schema;
    struct reading *reading = &shape->readings[shape->nreadings++];
    *reading =
        (struct reading){.member = idx, .origins = weir_arena_zalloc(shape->arena, weir_schema_count(schema) * sizeof(*reading->origins))};
    for (uint32_t i = 0; i + member->is_keyless < weir_schema_count(schema) && weir_table_origin(member->spec, i).metadata == NULL; i++) {
        const char *name = weir_schema_field(schema, i)->name;
        reading->origins[i].cell = find_cell(shape, name);
        shape->is_read[reading->origins[i].cell] = true;
        reading->lacked = reading->origins[i].cell == shape->ncolumns ? name : reading->lacked;
    }
}

static const char *copy_text(struct weir_arena *arena, const char *text)
{
    return text != NULL ? weir_arena_strdup(arena, text) : NULL;
}

struct weir_cdc_shape *weir__cdc_shape_create(struct weir_cdc_log *log, const char *schema, const char *name,
                                              const struct weir_jdbc_column *columns, uint32_t ncolumns)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < log->link->nmembers; i++) {
        count += weir__cdc_member_is(&log->link->members[i], schema, name);
    }
    if (count == 0) {
        return NULL;
    }
    struct weir_arena *arena = weir_arena_create(1024);
    struct weir_cdc_shape *shape = weir_arena_alloc(arena, sizeof(*shape));
    *shape = (struct weir_cdc_shape){.arena = arena,
                                     .columns = weir_arena_alloc(arena, ncolumns * sizeof(*columns)),
                                     .is_read = weir_arena_zalloc(arena, (ncolumns + 1) * sizeof(bool)),
                                     .ncolumns = ncolumns,
                                     .readings = weir_arena_alloc(arena, count * sizeof(struct reading))};
    for (uint32_t i = 0; i < ncolumns; i++) {
        shape->columns[i] = columns[i];
        shape->columns[i].name = copy_text(arena, columns[i].name);
        shape->columns[i].quoted = shape->columns[i].type = shape->columns[i].full_type = shape->columns[i].members =
            shape->columns[i].collation = NULL;
    }
    for (uint32_t i = 0; i < log->link->nmembers; i++) {
        if (weir__cdc_member_is(&log->link->members[i], schema, name)) {
            add_reading(shape, &log->link->members[i], i);
            log->works[i].is_suspect = log->link->database->look != NULL;
        }
    }
    shape->has_unread_columns = memchr(shape->is_read, false, ncolumns) != NULL;
    return shape;
}

void weir__cdc_shape_destroy(struct weir_cdc_shape *shape)
{
    if (shape != NULL) {
        weir_arena_destroy(shape->arena);
    }
}

bool weir__cdc_shape_reads(const struct weir_cdc_shape *shape, uint32_t column)
{
    return shape->is_read[column];
}

/* The member is mapped, and the shape lacks none of its columns. */
static void bind_reading(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, struct reading *reading)
{
    const struct weir_cdc_member *member = &log->link->members[reading->member];
    for (uint32_t i = 0; i < member->mapping.count; i++) {
        struct weir_cdc_origin *origin = &reading->origins[i];
        bool is_of_log = member->origins[i].column != NULL && !log->link->database->takes_kinds_from_catalog;
        origin->column = is_of_log ? &shape->columns[origin->cell] : member->origins[i].column;
        origin->metadata = member->origins[i].metadata;
    }
    reading->binding = weir__cdc_link_bind(log->link, member, reading->origins);
    reading->mappings = member->mappings;
}

/* --- transactions ------------------------------------------------------------------------------- */

void weir__cdc_log_begin(struct weir_cdc_log *log, uint64_t id, int64_t time_us)
{
    struct weir_cdc_place *place = &log->state.place;
    if (place->is_inside && place->transaction != id) {
        place->is_inside = false;
        place->changes = 0;
        for (uint32_t i = 0; i < log->state.ntables; i++) {
            weir__cdc_tables_reload(log, i, "a transaction that was read in part has not come again");
        }
    }
    log->is_in_transaction = true;
    log->is_visible = false;
    log->transaction = id;
    log->changes = 0;
    log->time_us = time_us;
}

void weir__cdc_log_measure_lag(struct weir_cdc_log *log, int64_t now_ms)
{
    int64_t lag_ms = weir_clock_wall_ms(log->maker.ctx.clock) - log->time_us / US_PER_MS;
    log->lag_ms = lag_ms > 0 && log->time_us > 0 ? lag_ms : 0;
    log->lag_seen_ms = now_ms;
}

void weir__cdc_log_commit(struct weir_cdc_log *log)
{
    int64_t now_ms = weir_client_now_ms(log->client);
    log->is_in_transaction = log->state.place.is_inside = false;
    log->state.place.changes = 0;
    log->has_moved = true;
    bool is_half_full = log->maker.builder.nrows >= WEIR_BATCH_ROWS_MAX / 2 || log->maker.bytes >= WEIR_BATCH_BYTES_MAX / 2;
    if (is_half_full || log->handed.place.is_inside || now_ms - log->handed_ms >= PIECE_AGE_MAX_MS) {
        weir__cdc_log_measure_lag(log, now_ms);
        weir__cdc_log_hand_over(log);
    }
}

void weir__cdc_log_advance(struct weir_cdc_log *log)
{
    log->has_moved = true;
}

/* Counts a change, for which it makes room. False: the job has had it before a restart. */
static bool count_change(struct weir_cdc_log *log, uint32_t entries)
{
    struct weir_cdc_place *place = &log->state.place;
    if (++log->changes <= place->changes) {
        return false;
    }
    weir__cdc_log_make_room(log, entries);
    if (log->is_in_transaction) {
        place->is_inside = true;
        place->transaction = log->transaction;
        place->changes = log->changes;
    }
    return true;
}

void weir__cdc_log_truncate(struct weir_cdc_log *log, const char *schema, const char *name)
{
    uint32_t count = 0;
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        count += weir__cdc_member_is(&log->link->members[i], schema, name);
    }
    if (count == 0 || !count_change(log, 2 * count)) {
        return;
    }
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        if (weir__cdc_life_takes_changes(weir__cdc_log_life(log, i)) && weir__cdc_member_is(&log->link->members[i], schema, name)) {
            weir__cdc_tables_empty(log, i);
        }
    }
}

/* --- rows --------------------------------------------------------------------------------------- */

static void put_has_key(struct weir_jdbc_session *session, const struct weir_cdc_member *member, const struct reading *reading,
                        const struct weir_cdc_cell *cells)
{
    for (uint32_t i = 0; i < member->spec->nprimary_key; i++) {
        uint32_t column = member->spec->primary_key[i];
        char room[WEIR_NUMBER_TEXT_MAX];
        weir_buf_put_fmt(&session->statement.sql, "%s%s = ", i == 0 ? " WHERE " : " AND ", member->mapping.columns[column]->quoted);
        session->dialect->put_literal(&session->statement.sql, weir__cdc_cell_text(&cells[reading->origins[column].cell], room),
                                      member->mapping.columns[column]->kind);
    }
}

/* (CDC-4) Replaces *cells by a copy that has the present values in the place of those that were left out.
 * If the row is gone, the log will delete it. */
static enum weir_rc read_again(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, const struct reading *reading,
                               const struct weir_cdc_cell **cells, struct weir_error *err)
{
    struct weir_cdc_link *link = log->link;
    const struct weir_cdc_member *member = &link->members[reading->member];
    if (!log->is_visible && link->database->await_visible(link, log->transaction, err) != WEIR_OK) {
        return err->rc;
    }
    log->is_visible = log->has_read_again = log->state.place.is_ahead = true;
    weir_arena_reset(log->arena);
    struct weir_cdc_cell *filled =
        memcpy(weir_arena_alloc(log->arena, shape->ncolumns * sizeof(*filled)), *cells, shape->ncolumns * sizeof(*filled));
    struct weir_cdc_cell *found = weir_arena_alloc(log->arena, member->mapping.count * sizeof(*found));
    weir__cdc_link_put_select(link, member, NULL, &link->session.statement.sql);
    put_has_key(&link->session, member, reading, *cells);
    enum weir_rc rc = weir__jdbc_send(&link->session, err);
    while (rc == WEIR_OK && (rc = weir__cdc_link_next(&link->session, member, found, err)) == WEIR_OK) {
        for (uint32_t i = 0; i < member->mapping.count && reading->origins[i].column != NULL; i++) {
            struct weir_cdc_cell *cell = &filled[reading->origins[i].cell];
            if (cell->form == WEIR_CDC_LEFT_OUT) {
                *cell = (struct weir_cdc_cell){.form = found[i].form, .text = weir_arena_slice(log->arena, found[i].text)};
            }
        }
    }
    *cells = filled;
    return rc == WEIR_END ? WEIR_OK : rc;
}

static bool is_read(const struct weir_cdc_log *log, uint32_t member)
{
    return weir__cdc_life_takes_changes(weir__cdc_log_life(log, member));
}

/* A value may not fit only because its column has changed. The table is then loaded again, and the row is not to blame. */
static enum weir_rc refuse(struct weir_cdc_log *log, struct reading *reading, const struct weir_cdc_cell *cells, struct weir_error *err)
{
    struct weir_error other;
    if (log->link->members[reading->member].follows && log->maker.ctx.table->on_error == WEIR_ON_ERROR_FAIL) {
        weir__cdc_tables_reload(log, reading->member, err->text);
        return WEIR_OK;
    }
    if (log->loads_rows && weir__cdc_look_at(log, reading->member, &other) != WEIR_OK) {
        *err = other;
        return err->rc;
    }
    return is_read(log, reading->member) ? weir__cdc_maker_refuse(&log->maker, &reading->binding, cells, "a change in its log", err)
                                         : WEIR_OK;
}

/* The maker's row has the key of these cells. */
static enum weir_rc add_delete(struct weir_cdc_log *log, const struct reading *reading, const struct weir_cdc_cell *cells,
                               struct weir_error *err)
{
    if (weir__cdc_row_read(&log->maker.row, &reading->binding, cells, true, log->time_us, err) != WEIR_OK) {
        return err->rc;
    }
    weir__cdc_maker_add(&log->maker, WEIR_ENTRY_DELETE, &log->state.tables[reading->member].load, &log->maker.row);
    return WEIR_OK;
}

/* MERGE has the values that an update leaves out, unless the key is new to it: it has changed, or its row was never loaded, or was bad. */
static bool must_read_again(const struct weir_cdc_log *log, const struct reading *reading, bool has_moved)
{
#ifdef WEIR_FAILPOINTS
    if (weir_failpoint_is("cdc.no_reread")) {
        return false;
    }
#endif
    return has_moved || !log->state.tables[reading->member].keeps_rows || !log->loads_rows ||
           log->maker.ctx.table->on_error != WEIR_ON_ERROR_FAIL;
}

/* The maker's row has the key of these cells. A skipped row leaves the result, so that no outdated one stays there. */
static enum weir_rc add_put(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, struct reading *reading,
                            const struct weir_cdc_cell *cells, bool has_moved, struct weir_error *err)
{
    struct weir_cdc_row *row = &log->maker.row;
    struct weir_cdc_work *work = &log->works[reading->member];
    enum weir_rc rc = weir__cdc_row_read(row, &reading->binding, cells, false, log->time_us, err);
    if (rc == WEIR_OK && row->left_out.len > 0 && must_read_again(log, reading, has_moved)) {
        if (read_again(log, shape, reading, &cells, err) != WEIR_OK) {
            return err->rc;
        }
        rc = weir__cdc_row_read(row, &reading->binding, cells, false, log->time_us, err);
    }
    if (rc != WEIR_OK || weir__cdc_link_check_row(&log->link->members[reading->member], &reading->binding, cells, err) != WEIR_OK) {
        if (refuse(log, reading, cells, err) != WEIR_OK) {
            return err->rc;
        }
        return is_read(log, reading->member) ? add_delete(log, reading, cells, err) : WEIR_OK;
    }
    weir__cdc_link_warn_of_row(log->link, &log->link->members[reading->member], &reading->binding, cells, row);
    weir__cdc_maker_add(&log->maker, WEIR_ENTRY_PUT, &log->state.tables[reading->member].load, row);
    work->event_time_us = row->event_time_us > work->event_time_us ? row->event_time_us : work->event_time_us;
    work->changed_ms = log->handed_ms;
    return WEIR_OK;
}

/* (CDC-12) A bad key is left to the change itself, which refuses it. */
static void add_old_row(struct weir_cdc_log *log, const struct reading *reading, const struct weir_cdc_cell *before, bool has_old_values)
{
    struct weir_cdc_row *row = &log->maker.row;
    struct weir_error ignored;
    if (weir__cdc_row_read_key(row, &reading->binding, before, &ignored) != WEIR_OK) {
        return;
    }
    bool is_whole = has_old_values && log->works[reading->member].older_rows == WEIR_OLDER_RETRACTED &&
                    weir__cdc_row_read(row, &reading->binding, before, false, log->time_us, &ignored) == WEIR_OK && row->left_out.len == 0;
    if (is_whole || weir__cdc_row_read(row, &reading->binding, before, true, log->time_us, &ignored) == WEIR_OK) {
        weir__cdc_maker_add(&log->maker, is_whole ? WEIR_ENTRY_OLD_ROW : WEIR_ENTRY_OLD_KEY, &log->state.tables[reading->member].load, row);
    }
}

/* CDC-2. A row whose key is bad has never been passed on. */
static enum weir_rc add_change(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, struct reading *reading,
                               const struct weir_cdc_cell *before, const struct weir_cdc_cell *after, struct weir_error *err)
{
    struct weir_cdc_row *row = &log->maker.row;
    struct weir_error ignored;
    if (before != NULL && log->works[reading->member].older_rows != WEIR_OLDER_NEED_NOTHING) {
        add_old_row(log, reading, before, before != after);
    }
    bool has_key = after != NULL && weir__cdc_row_read_key(row, &reading->binding, after, &ignored) == WEIR_OK, has_moved = false;
    if (before != NULL && before != after) {
        weir_buf_clear(&log->new_key);
        weir_buf_put_slice(&log->new_key, weir_buf_slice(&row->key));
        bool had_key = weir__cdc_row_read_key(row, &reading->binding, before, err) == WEIR_OK;
        has_moved = !has_key || !had_key || !weir_slice_eq(weir_buf_slice(&row->key), weir_buf_slice(&log->new_key));
        if (has_moved && (had_key ? add_delete(log, reading, before, err) : refuse(log, reading, before, err)) != WEIR_OK) {
            return err->rc;
        }
    }
    if (after == NULL || !is_read(log, reading->member)) {
        return WEIR_OK;
    }
    if ((has_moved || !has_key) && weir__cdc_row_read_key(row, &reading->binding, after, err) != WEIR_OK) {
        return refuse(log, reading, after, err);
    }
    return add_put(log, shape, reading, after, has_moved, err);
}

/* Accepts NULL for `cells`. */
static enum weir_rc add_keyless_row(struct weir_cdc_log *log, struct reading *reading, enum weir_entry_kind kind,
                                    const struct weir_cdc_cell *cells, struct weir_error *err)
{
    struct weir_cdc_row *row = &log->maker.row;
    const struct weir_cdc_member *member = &log->link->members[reading->member];
    if (cells == NULL || !is_read(log, reading->member)) {
        return WEIR_OK;
    }
    if (weir__cdc_row_read(row, &reading->binding, cells, false, log->time_us, err) != WEIR_OK ||
        weir__cdc_link_check_row(member, &reading->binding, cells, err) != WEIR_OK) {
        return refuse(log, reading, cells, err);
    }
    if (row->left_out.len > 0) {
        weir__cdc_tables_reload(log, reading->member, "a change lacks some of the old values");
        return WEIR_OK;
    }
    weir__cdc_link_warn_of_row(log->link, member, &reading->binding, cells, row);
    weir__cdc_maker_add_bytes(&log->maker, kind, &log->state.tables[reading->member].load, weir_slice(NULL, 0), weir_buf_slice(&row->row));
    return WEIR_OK;
}

/* CDC-16 */
static enum weir_rc add_keyless_change(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, struct reading *reading,
                                       const struct weir_cdc_cell *before, const struct weir_cdc_cell *after, struct weir_error *err)
{
    (void)shape;
    bool is_scanned = weir__cdc_life_phase(weir__cdc_log_life(log, reading->member)) == WEIR_CDC_LOADING &&
                      weir__pg_snapshot_sees(&log->works[reading->member].snapshot, (uint32_t)log->transaction);
    if (is_scanned) {
        return WEIR_OK;
    }
    if (before == after) {
        weir__cdc_tables_reload(log, reading->member, "an update lacks the old row");
    }
    return add_keyless_row(log, reading, WEIR_ENTRY_DELETE, before, err) != WEIR_OK
               ? err->rc
               : add_keyless_row(log, reading, WEIR_ENTRY_PUT, after, err);
}

/* CDC-17 */
static void note_unread_values(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, uint32_t member,
                               const struct weir_cdc_cell *after)
{
    struct weir_cdc_table *table = &log->state.tables[member];
    bool is_watched = after != NULL && log->link->members[member].follows && log->link->database->were_added_empty != NULL;
    for (uint32_t i = 0; is_watched && shape->has_unread_columns && !table->misses_values && i < shape->ncolumns; i++) {
        table->misses_values = !shape->is_read[i] && after[i].form != WEIR_CDC_NULL;
        log->has_changed_tables |= table->misses_values;
    }
}

static enum weir_rc lack_column(struct weir_cdc_log *log, const struct reading *reading, struct weir_error *err)
{
    const struct weir_cdc_member *member = &log->link->members[reading->member];
    if (!log->loads_rows) {
        return weir_error_set(
            err, WEIR_INVALID,
            "a change of %s.%s in the WAL or binlog has no column \"%s\"; do not declare it, or start later in the WAL or binlog",
            member->schema, member->name, reading->lacked);
    }
    weir__cdc_tables_reload(log, reading->member, "a change lacks a column"); /* which ends the job if the catalog lacks it too */
    return WEIR_OK;
}

static bool knows_labels(const struct weir_cdc_log *log, const struct reading *reading, const struct weir_cdc_cell *cells)
{
    const struct weir_cdc_details *details = &log->works[reading->member].details;
    for (size_t i = 0; i < details->ncolumns && details->count > details->ncolumns; i++) {
        uint32_t column = details->items[i].id;
        if (details->items[i].type == 0 || column >= log->link->members[reading->member].mapping.count) {
            continue;
        }
        const struct weir_cdc_cell *cell = &cells[reading->origins[column].cell];
        if (cell->form == WEIR_CDC_TEXT && !weir__cdc_details_allow(details, column, cell->text)) {
            return false;
        }
    }
    return true;
}

/* (CDC-14) A label that was added, used and renamed between two looks seems to be merely new. */
static enum weir_rc check_labels(struct weir_cdc_log *log, const struct reading *reading, const struct weir_cdc_cell *cells,
                                 struct weir_error *err)
{
    if (cells == NULL || !log->loads_rows || reading->lacked != NULL || knows_labels(log, reading, cells)) {
        return WEIR_OK;
    }
    if (weir__cdc_look_at(log, reading->member, err) != WEIR_OK) {
        return err->rc;
    }
    if (is_read(log, reading->member) && !knows_labels(log, reading, cells)) {
        weir__cdc_tables_reload(log, reading->member, "a change has a label that its enum no longer has");
    }
    return WEIR_OK;
}

/* (CDC-14) Columns that have swapped their names and swapped them back seem to have merely got defaults, if they got those too. */
static bool has_order_of_catalog(const struct weir_cdc_shape *shape, const struct weir_jdbc_table *table)
{
    uint32_t previous = 0;
    for (uint32_t i = 0; i < table->ncolumns; i++) {
        uint32_t cell = find_cell(shape, table->columns[i].name);
        if (cell < shape->ncolumns && strcmp(shape->columns[cell].name, table->columns[i].name) == 0) {
            if (cell < previous) {
                return false;
            }
            previous = cell;
        }
    }
    return true;
}

/* Reloads the table if the change is not what the catalog would give now. */
static enum weir_rc check_change(struct weir_cdc_log *log, const struct weir_cdc_shape *shape, struct reading *reading,
                                 const struct weir_cdc_cell *after, struct weir_error *err)
{
    const struct weir_cdc_member *member = &log->link->members[reading->member];
    if (log->works[reading->member].is_suspect && weir__cdc_look_at(log, reading->member, err) != WEIR_OK) {
        return err->rc;
    }
    bool checks_order = log->link->database->look != NULL && log->loads_rows && reading->mappings != member->mappings;
    if (is_read(log, reading->member) && checks_order && !has_order_of_catalog(shape, &member->mapping.table)) {
        weir__cdc_tables_reload(log, reading->member, "a change has its columns in another order");
    }
    return is_read(log, reading->member) ? check_labels(log, reading, after, err) : WEIR_OK;
}

enum weir_rc weir__cdc_log_change(struct weir_cdc_log *log, struct weir_cdc_shape *shape, const struct weir_cdc_cell *before,
                                  const struct weir_cdc_cell *after, struct weir_error *err)
{
    if (!count_change(log, 3 * shape->nreadings)) {
        return WEIR_OK;
    }
    for (struct reading *reading = shape->readings; reading < shape->readings + shape->nreadings; reading++) {
        note_unread_values(log, shape, reading->member, after);
        if (is_read(log, reading->member) && check_change(log, shape, reading, after, err) != WEIR_OK) {
            return err->rc;
        }
        bool is_keyless = log->link->members[reading->member].is_keyless;
        if (!is_read(log, reading->member)) {
            if (is_keyless && weir__cdc_keyless_note_dropped(log, reading->member, err) != WEIR_OK) {
                return err->rc;
            }
            continue;
        }
        if (reading->lacked == NULL && reading->mappings != log->link->members[reading->member].mappings) {
            bind_reading(log, shape, reading);
        }
        if ((reading->lacked != NULL
                 ? lack_column(log, reading, err)
                 : (is_keyless ? add_keyless_change : add_change)(log, shape, reading, before, after, err)) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}
