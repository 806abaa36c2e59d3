/* The life of a table's load, as the reader of the log leads it. */
#include "taskmanager/connectors/cdc/cdc_log_private.h"

#include "common/base/failpoint.h"
#include "common/catalog/connector_desc.h"
#include "common/data/number.h"
#include "taskmanager/io/client/client_adapter.h"
#include "taskmanager/io/client/client_warning.h"

enum {
    WAIT_MS = 50,           /* between two looks at what a load waits for */
    MISSING_WAIT_MS = 1000, /* between two looks for a table that the job follows */
    TURN_MS = 200,          /* the log is read again after so much work on the catalog */
    RANGE_CHUNKS_MIN = 4,   /* a range has the keys of at least so many chunks */
};

bool weir__cdc_member_is(const struct weir_cdc_member *member, const char *schema, const char *name)
{
    bool is_mapped = member->arena != NULL;
    return strcmp(is_mapped ? member->mapping.table.schema : member->schema, schema) == 0 &&
           strcmp(is_mapped ? member->mapping.table.name : member->name, name) == 0;
}

static void set_phase(struct weir_cdc_log *log, uint32_t member, enum weir_cdc_phase phase)
{
    log->state.tables[member].phase = phase;
    log->works[member].stage = WEIR_CDC_STAGE_FIRST;
    log->has_changed_tables = true;
    log->tables_due_ms = 0;
}

void weir__cdc_tables_reload(struct weir_cdc_log *log, uint32_t member, const char *why)
{
    if (log->state.tables[member].phase >= WEIR_CDC_LOADING) {
        weir_log(log->maker.ctx.log, WEIR_LOG_INFO, "table_reload", "member", log->maker.ctx.table->members[member]->name, "why", why,
                 NULL);
    }
    set_phase(log, member, WEIR_CDC_WAITING);
    log->works[member].due_ms = 0;
}

void weir__cdc_log_reload(struct weir_cdc_log *log, const char *schema, const char *name, const char *why)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        const struct weir_cdc_member *member = &log->link->members[i];
        if (name != NULL && !weir__cdc_member_is(member, schema, name)) {
            continue;
        }
        if (log->loads_rows || log->state.tables[i].phase != WEIR_CDC_COMPLETE) {
            weir__cdc_tables_reload(log, i, why);
        } else {
            weir_client_warn(log->client,
                             "the rows of %s.%s may have changed in a way that the log does not show (%s); `weir reload` reads them all",
                             member->schema, member->name, why);
        }
    }
}

void weir__cdc_log_part(struct weir_cdc_log *log, const char *schema, const char *name, uint64_t part)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        const struct weir_cdc_table *table = &log->state.tables[i];
        if (table->phase >= WEIR_CDC_LOADING && part > table->fingerprint.mark &&
            weir__cdc_member_is(&log->link->members[i], schema, name)) {
            weir__cdc_log_reload(log, schema, name, "a new partition has rows");
        }
    }
}

void weir__cdc_log_failover(struct weir_cdc_log *log)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        if (log->state.tables[i].phase == WEIR_CDC_LOADING || (log->state.place.is_ahead && log->link->members[i].may_leave_out)) {
            weir__cdc_tables_reload(log, i, "another server has taken over");
        }
    }
}

/* --- generations -------------------------------------------------------------------------------- */

static void begin_generation(struct weir_cdc_log *log, uint32_t member, struct weir_cdc_load load)
{
    struct weir_cdc_table *table = &log->state.tables[member];
    table->load = load;
    table->load.generation = ++log->state.place.generations;
    table->load.member = (uint16_t)member;
    weir__cdc_maker_add(&log->maker, table->keeps_rows ? WEIR_ENTRY_BEGIN_KEEPING : WEIR_ENTRY_BEGIN, &table->load, NULL);
    set_phase(log, member, WEIR_CDC_LOADING);
}

static void end_generation(struct weir_cdc_log *log, uint32_t member)
{
    weir__cdc_maker_add(&log->maker, WEIR_ENTRY_END, &log->state.tables[member].load, NULL);
    set_phase(log, member, WEIR_CDC_COMPLETE);
}

void weir__cdc_tables_empty(struct weir_cdc_log *log, uint32_t member)
{
    begin_generation(log, member, (struct weir_cdc_load){0});
    end_generation(log, member);
}

/* The bounds only balance the ranges, since the outer ones are open. A small table stays with subtask 0, which needs no checkpoint to load it. */
static enum weir_rc divide(struct weir_cdc_log *log, uint32_t idx, struct weir_cdc_load *out_load, struct weir_error *err)
{
    struct weir_jdbc_session *session = &log->link->session;
    const struct weir_cdc_member *member = &log->link->members[idx];
    const struct weir_jdbc_column *first = member->key->columns[0];
    struct weir_cdc_load load = {.first_lane = (uint16_t)(idx % log->nlanes), .nranges = 1};
    int64_t chunk_rows = 0;
    if (weir_connector_number(member->spec, "scan.incremental.snapshot.chunk.size", &chunk_rows, err) != WEIR_OK) {
        return err->rc;
    }
    if (first->kind != WEIR_JDBC_INTEGER || first->is_array || log->nlanes == 1) {
        *out_load = load;
        return WEIR_OK;
    }
    weir_buf_put_fmt(&session->statement.sql, "SELECT MIN(%s), MAX(%s) FROM %s", first->quoted, first->quoted,
                     member->mapping.table.quoted);
    enum weir_rc rc = weir__jdbc_send(session, err);
    while (rc == WEIR_OK && (rc = weir__jdbc_next(session, 2, err)) == WEIR_OK) {
        const struct weir_slice *cells = session->link->cells;
        if (cells[0].data == NULL || weir_i64_read(cells[0], &load.low) != WEIR_OK || weir_i64_read(cells[1], &load.high) != WEIR_OK ||
            load.low > load.high) {
            load.low = load.high = 0;
        }
    }
    __int128 ranges = 1 + ((__int128)load.high - load.low) / ((__int128)RANGE_CHUNKS_MIN * chunk_rows);
    load.nranges = (uint16_t)(ranges < log->nlanes ? ranges : log->nlanes);
    load.first_lane = load.nranges == 1 ? 0 : load.first_lane;
    *out_load = load;
    return rc == WEIR_END ? WEIR_OK : rc;
}

static enum weir_rc pass_goal(struct weir_cdc_log *log, uint32_t member, struct weir_error *err)
{
    struct weir_cdc_table *table = &log->state.tables[member];
    struct weir_cdc_load load;
    weir__cdc_log_make_room(log, 1);
    if (table->phase == WEIR_CDC_LOADING) {
        end_generation(log, member);
        weir_log(log->maker.ctx.log, WEIR_LOG_INFO, "table_loaded", "member", log->link->members[member].spec->name, NULL);
        return WEIR_OK;
    }
    if (divide(log, member, &load, err) != WEIR_OK) {
        return err->rc;
    }
    table->keeps_rows = log->link->members[member].may_leave_out;
    begin_generation(log, member, load);
    return WEIR_OK;
}

/* --- the catalog -------------------------------------------------------------------------------- */

/* A job that follows the database is replaced when a table no longer fits it. Until then that table waits, and stays unmapped. */
static enum weir_rc map(struct weir_cdc_log *log, uint32_t idx, struct weir_error *err)
{
    struct weir_cdc_link *link = log->link;
    struct weir_cdc_member *member = &link->members[idx];
    enum weir_rc rc = weir__cdc_link_map(link, member, err);
    if (member->follows && (rc == WEIR_NOT_FOUND || rc == WEIR_INVALID)) {
        if (log->works[idx].misfit_since_ms == 0) {
            log->works[idx].misfit_since_ms = weir_client_now_ms(log->client);
        } else if (weir_client_now_ms(log->client) - log->works[idx].misfit_since_ms >= WEIR_CDC_FOLLOW_WAIT_MS) {
            weir_client_warn(log->client, "the copy of %s.%s stands still: %s", member->schema, member->name, err->text);
        }
        weir__cdc_tables_reload(log, idx, err->text);
        log->works[idx].due_ms = weir_client_now_ms(log->client) + MISSING_WAIT_MS;
        return WEIR_OK;
    }
    log->works[idx].misfit_since_ms = 0;
    return rc == WEIR_OK && link->database->publish_table != NULL ? link->database->publish_table(link, member, err) : rc;
}

static enum weir_rc take_fingerprint(struct weir_cdc_log *log, uint32_t idx, bool *out_has_changed, struct weir_error *err)
{
    struct weir_cdc_fingerprint *print = &log->state.tables[idx].fingerprint, before = *print;
    log->works[idx].due_ms = weir_client_now_ms(log->client) + log->check_interval_ms;
    log->works[idx].is_suspect = *out_has_changed = false;
    if (log->link->database->fingerprint == NULL) {
        return WEIR_OK;
    }
    enum weir_rc rc = log->link->database->fingerprint(log->link, &log->link->members[idx], print, out_has_changed, err);
    log->has_changed_tables |= print->hash != before.hash || print->mark != before.mark;
    *out_has_changed &= before.hash != 0;
    return rc;
}

enum weir_rc weir__cdc_tables_check(struct weir_cdc_log *log, uint32_t idx, struct weir_error *err)
{
    const struct weir_cdc_member *member = &log->link->members[idx];
    bool has_changed = false;
    if (take_fingerprint(log, idx, &has_changed, err) != WEIR_OK) {
        return err->rc;
    }
    if (has_changed && (log->loads_rows || log->state.tables[idx].phase != WEIR_CDC_COMPLETE)) {
        weir__cdc_tables_reload(log, idx, "the catalog shows a change");
    } else if (has_changed) {
        weir__cdc_log_reload(log, member->mapping.table.schema, member->mapping.table.name, "the catalog shows a change");
        return map(log, idx, err);
    }
    return WEIR_OK;
}

enum weir_rc weir__cdc_tables_prepare(struct weir_cdc_log *log, struct weir_error *err)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        struct weir_cdc_work *work = &log->works[i];
        work->stage = WEIR_CDC_STAGE_FIRST;
        work->due_ms = 0;
        work->changed_ms = weir_client_now_ms(log->client);
        if (map(log, i, err) != WEIR_OK) {
            return err->rc;
        }
        if (log->state.tables[i].phase >= WEIR_CDC_LOADING && weir__cdc_tables_check(log, i, err) != WEIR_OK) {
            return err->rc;
        }
    }
    return WEIR_OK;
}

enum weir_rc weir__cdc_tables_begin(struct weir_cdc_log *log, struct weir_error *err)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        if (log->state.tables[i].phase != WEIR_CDC_NEW) {
            continue;
        }
        if (log->loads_rows) {
            set_phase(log, i, WEIR_CDC_WAITING);
            continue;
        }
        weir__cdc_log_make_room(log, 2);
        weir__cdc_tables_empty(log, i);
        if (weir__cdc_tables_check(log, i, err) != WEIR_OK) {
            return err->rc;
        }
    }
    log->tables_due_ms = 0;
    return WEIR_OK;
}

/* --- one turn ----------------------------------------------------------------------------------- */

/* What only the catalog shows lies somewhere before the log's present end. Changes from before it must
 * not count in the new generation, since they would beat its chunks. A transaction that began before
 * the table was published may be missing in the log, so it must lie before that end as well. */
static enum weir_rc tend_waiting(struct weir_cdc_log *log, uint32_t idx, struct weir_error *err)
{
    struct weir_cdc_work *work = &log->works[idx];
    const struct weir_cdc_member *member = &log->link->members[idx];
    if (work->stage == WEIR_CDC_STAGE_FIRST) {
        bool ignored;
        if (map(log, idx, err) != WEIR_OK || (member->arena != NULL && take_fingerprint(log, idx, &ignored, err) != WEIR_OK)) {
            return err->rc;
        }
        if (member->arena == NULL) {
            return WEIR_OK;
        }
        weir_buf_clear(&work->memo);
        work->stage = WEIR_CDC_STAGE_WRITERS;
    }
    enum weir_rc rc = log->link->database->await_writers(log->link, member, &work->memo, err);
#ifdef WEIR_FAILPOINTS
    rc = rc == WEIR_AGAIN && weir_failpoint_is("cdc.no_wait") ? WEIR_OK : rc;
#endif
    work->stage = rc == WEIR_OK ? WEIR_CDC_STAGE_READY : work->stage;
    work->due_ms = weir_client_now_ms(log->client) + (rc == WEIR_OK ? log->check_interval_ms : WAIT_MS);
    return rc == WEIR_AGAIN ? WEIR_OK : rc;
}

static enum weir_rc tend_table(struct weir_cdc_log *log, uint32_t idx, int64_t now_ms, struct weir_error *err)
{
    struct weir_cdc_table *table = &log->state.tables[idx];
    struct weir_cdc_work *work = &log->works[idx];
    if (log->wishes[idx].reload != 0 && log->wishes[idx].reload != table->reload_heard) {
        table->reload_heard = log->wishes[idx].reload;
        weir__cdc_tables_reload(log, idx, "it was asked for");
    }
    if (table->phase == WEIR_CDC_WAITING) {
        return work->stage <= WEIR_CDC_STAGE_WRITERS && work->due_ms <= now_ms ? tend_waiting(log, idx, err) : WEIR_OK;
    }
    bool is_read = table->phase == WEIR_CDC_LOADING && work->stage == WEIR_CDC_STAGE_FIRST &&
                   log->wishes[idx].read_generation == table->load.generation;
    if (is_read) { /* CDC-5 */
        work->stage = WEIR_CDC_STAGE_READY;
    }
    return is_read || work->due_ms <= now_ms ? weir__cdc_tables_check(log, idx, err) : WEIR_OK;
}

static bool has_passed(const struct weir_cdc_log *log, const struct weir_buf *goal)
{
    return log->link->database->has_passed(log->reader, weir_buf_slice(goal));
}

/* The tables that are ready share one question for the log's end. */
static enum weir_rc pass_goals(struct weir_cdc_log *log, struct weir_error *err)
{
    struct weir_buf end = {0};
    enum weir_rc rc = WEIR_OK;
    for (uint32_t i = 0; i < log->state.ntables && rc == WEIR_OK; i++) {
        struct weir_cdc_work *work = &log->works[i];
        if (work->stage == WEIR_CDC_STAGE_READY && (end.len > 0 || (rc = log->link->database->find_end(log->link, &end, err)) == WEIR_OK)) {
            weir_buf_clear(&work->goal);
            weir_buf_put_slice(&work->goal, weir_buf_slice(&end));
            work->stage = WEIR_CDC_STAGE_GOAL;
        }
        if (work->stage == WEIR_CDC_STAGE_GOAL && has_passed(log, &work->goal)) {
            rc = pass_goal(log, i, err);
        }
    }
    weir_buf_fini(&end);
    return rc;
}

/* CDC-4 */
static enum weir_rc catch_up(struct weir_cdc_log *log, struct weir_error *err)
{
    if (!log->state.place.is_ahead || log->has_read_again) {
        return WEIR_OK;
    }
    if (log->ahead_until.len == 0 && log->link->database->find_end(log->link, &log->ahead_until, err) != WEIR_OK) {
        return err->rc;
    }
    if (has_passed(log, &log->ahead_until)) {
        log->state.place.is_ahead = false;
        log->has_moved = true;
    }
    return WEIR_OK;
}

enum weir_rc weir__cdc_tables_tend(struct weir_cdc_log *log, struct weir_error *err)
{
    int64_t began_ms = weir_client_now_ms(log->client), now_ms = began_ms;
    uint32_t turns = 0;
    for (; turns < log->state.ntables && now_ms - began_ms < TURN_MS; turns++, now_ms = weir_client_now_ms(log->client)) {
        log->turn = (log->turn + 1) % log->state.ntables;
        if (tend_table(log, log->turn, now_ms, err) != WEIR_OK) {
            return err->rc;
        }
    }
    if (pass_goals(log, err) != WEIR_OK || catch_up(log, err) != WEIR_OK) {
        return err->rc;
    }
    log->has_goals = log->state.place.is_ahead;
    log->tables_due_ms = turns < log->state.ntables ? now_ms : INT64_MAX;
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        const struct weir_cdc_work *work = &log->works[i];
        bool only_waits = log->state.tables[i].phase == WEIR_CDC_WAITING && work->stage == WEIR_CDC_STAGE_GOAL;
        log->has_goals |= work->stage == WEIR_CDC_STAGE_GOAL;
        log->tables_due_ms = !only_waits && work->due_ms < log->tables_due_ms ? work->due_ms : log->tables_due_ms;
    }
    return WEIR_OK;
}
