/* The looks at the catalog, which find the changes that the log does not show (CDC-8, CDC-9). */
#include "taskmanager/connectors/cdc/cdc_log_private.h"

#include "common/base/failpoint.h"
#include "taskmanager/io/client/client_adapter.h"

void weir__cdc_look_distrust_pieces(struct weir_cdc_log *log)
{
    weir_client_lock(log->client);
    log->vouched_from = log->serial + 1;
    weir_client_unlock(log->client);
    log->has_moved = true;
}

/* --- parts -------------------------------------------------------------------------------------- */

/* Before that look, a partition may have had rows that have left it unlogged. */
bool weir__cdc_look_admit_parts(struct weir_cdc_log *log, uint32_t member)
{
    struct weir_cdc_work *work = &log->works[member];
    if (work->print_end.len > 0 && weir__cdc_log_has_passed(log, &work->print_end)) {
        weir_buf_clear(&work->print_end);
        log->state.tables[member].fingerprint.hash = work->print.hash;
        log->state.tables[member].fingerprint.mark = work->print.mark;
        log->has_changed_tables = true;
        weir__cdc_look_distrust_pieces(log);
    }
    return work->print_end.len == 0;
}

static bool is_watched(const struct weir_cdc_log *log, uint32_t member)
{
    return log->link->members[member].arena != NULL && weir__cdc_life_is_watched(weir__cdc_log_life(log, member));
}

void weir__cdc_log_part(struct weir_cdc_log *log, const char *schema, const char *name, uint64_t part)
{
#ifdef WEIR_FAILPOINTS
    if (weir_failpoint_is("cdc.any_part")) {
        return;
    }
#endif
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        if (!is_watched(log, i) || weir__cdc_log_life(log, i)->state == WEIR_LIFE_MAPPED ||
            !weir__cdc_member_is(&log->link->members[i], schema, name)) {
            continue;
        }
        (void)weir__cdc_look_admit_parts(log, i);
        if (part > log->state.tables[i].fingerprint.mark || !weir__cdc_parts_have(&log->works[i].parts, part)) {
            weir__cdc_tables_reload_or_warn(log, i, "a new partition has rows");
        }
    }
}

/* --- one table's sight -------------------------------------------------------------------------- */

static bool needs_fingerprint(const struct weir_cdc_log *log, uint32_t member)
{
    return weir__cdc_log_life(log, member)->state == WEIR_LIFE_MAPPED || log->works[member].print.hash == 0;
}

static void set_fingerprint(struct weir_cdc_log *log, uint32_t member, struct weir_cdc_fingerprint print)
{
    struct weir_cdc_work *work = &log->works[member];
    work->print = log->state.tables[member].fingerprint = print;
    weir_buf_clear(&work->print_end);
    log->has_changed_tables = true;
    if (weir__cdc_log_life(log, member)->state == WEIR_LIFE_MAPPED) {
        weir__cdc_life_fingerprinted(weir__cdc_log_life(log, member));
        work->due_ms = log->tables_due_ms = 0;
    }
}

static bool has_changed(const struct weir_cdc_log *log, const struct weir_cdc_sight *sight)
{
    const struct weir_cdc_table *table = &log->state.tables[sight->member];
    const struct weir_cdc_work *work = &log->works[sight->member];
    bool reads_chunks = table->life.state == WEIR_LIFE_READING || table->life.state == WEIR_LIFE_CHUNKS_READ;
#ifdef WEIR_FAILPOINTS
    reads_chunks = reads_chunks && !weir_failpoint_is("cdc.no_stamp");
#endif
    return sight->known_hash != work->print.hash || sight->has_filled_parts ||
           (reads_chunks && table->fingerprint.stamp != 0 && table->fingerprint.stamp != sight->print.stamp);
}

/* A job that reads only the log goes on with the table as it is now. */
static enum weir_rc follow_change(struct weir_cdc_log *log, const struct weir_cdc_sight *sight, struct weir_error *err)
{
    weir__cdc_tables_reload_or_warn(log, sight->member, "the catalog shows a change");
    if (weir__cdc_log_life(log, sight->member)->state != WEIR_LIFE_COMPLETE) {
        return WEIR_OK;
    }
    set_fingerprint(log, sight->member, sight->is_found ? sight->print : (struct weir_cdc_fingerprint){0});
    return weir__cdc_tables_map(log, sight->member, err);
}

/* (CDC-14) A load and a job without loads do not check the labels that they read. */
static bool is_harmless(const struct weir_cdc_log *log, const struct weir_cdc_sight *sight)
{
    const struct weir_cdc_work *work = &log->works[sight->member];
    return log->loads_rows && weir__cdc_log_life(log, sight->member)->state == WEIR_LIFE_COMPLETE && work->print_end.len == 0 &&
           weir__cdc_details_are_harmless(&work->details, &sight->details);
}

/* A new partition without rows changes nothing, which spares a reload to tables that get one every day. */
static enum weir_rc take_sight(struct weir_cdc_log *log, const struct weir_cdc_sight *sight, struct weir_error *err)
{
    struct weir_cdc_table *table = &log->state.tables[sight->member];
    struct weir_cdc_work *work = &log->works[sight->member];
    work->is_suspect = false;
    weir_buf_clear(&work->parts);
    weir_buf_put_slice(&work->parts, weir_buf_slice(&sight->parts));
    bool is_accepted = sight->print.hash != work->print.hash && is_harmless(log, sight);
    if (sight->is_found && (needs_fingerprint(log, sight->member) || is_accepted)) {
        set_fingerprint(log, sight->member, sight->print);
        return WEIR_OK;
    }
    if (!sight->is_found || has_changed(log, sight)) {
        return follow_change(log, sight, err);
    }
    if (weir__cdc_life_phase(&table->life) == WEIR_CDC_WAITING) {
        table->fingerprint.stamp = sight->print.stamp;
    }
    if (sight->print.hash == work->print.hash) {
        return WEIR_OK;
    }
    work->print = sight->print;
    log->has_goals = true;
    weir_buf_clear(&work->print_end);
    return log->link->database->find_end(log->link, &work->print_end, err);
}

/* --- looks -------------------------------------------------------------------------------------- */

/* Looks at the members from `first` up to `end`. With only_due, at those whose load is about to begin or to end. */
static enum weir_rc look(struct weir_cdc_log *log, uint32_t first, uint32_t end, bool only_due, bool *out_is_in_doubt,
                         struct weir_error *err)
{
    struct weir_cdc_sight *sights = weir_calloc(end - first, sizeof(*sights));
    uint32_t count = 0;
    for (uint32_t i = first; i < end; i++) {
        const struct weir_cdc_life *life = weir__cdc_log_life(log, i);
        bool is_due = life->state == WEIR_LIFE_MAPPED || weir__cdc_life_needs_end(life);
        if ((is_due || !only_due) && is_watched(log, i)) {
            sights[count++] =
                (struct weir_cdc_sight){.member = i, .known_mark = needs_fingerprint(log, i) ? UINT64_MAX : log->works[i].print.mark};
        }
    }
    enum weir_rc rc = count > 0 ? log->link->database->look(log->link, sights, count, err) : WEIR_OK;
    *out_is_in_doubt = false;
    for (uint32_t i = 0; i < count; i++) {
        *out_is_in_doubt |= sights[i].is_in_doubt;
        if (rc == WEIR_OK) {
            rc = take_sight(log, &sights[i], err);
        }
        weir__cdc_details_fini(&log->works[sights[i].member].details);
        if (rc == WEIR_OK) {
            log->works[sights[i].member].details = sights[i].details;
        } else {
            weir__cdc_details_fini(&sights[i].details);
        }
        weir_buf_fini(&sights[i].parts);
    }
    weir_free(sights);
    return rc;
}

enum weir_rc weir__cdc_look_at(struct weir_cdc_log *log, uint32_t member, struct weir_error *err)
{
    bool ignored;
    return log->link->database->look != NULL ? look(log, member, member + 1, false, &ignored, err) : WEIR_OK;
}

enum weir_rc weir__cdc_look_for_loads(struct weir_cdc_log *log, struct weir_error *err)
{
    bool ignored;
    return log->link->database->look != NULL ? look(log, 0, log->state.ntables, true, &ignored, err) : WEIR_OK;
}

/* --- added columns (CDC-17) --------------------------------------------------------------------- */

/* How many columns the member had before the release, if it has only got more. Else 0. */
static uint32_t count_former_columns(const struct weir_cdc_log *log, uint32_t member)
{
    const struct weir_table_spec *spec = log->link->members[member].spec;
    uint64_t shape = weir__cdc_log_life(log, member)->former.shape;
    uint32_t count = shape != 0 && log->link->members[member].follows ? weir_schema_count(spec->schema) - 1 : 0;
    while (count > 0 && weir__cdc_table_shape(spec, count) != shape) {
        count--;
    }
    return count;
}

void weir__cdc_look_assume_empty_columns(struct weir_cdc_log *log)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        struct weir_cdc_life *life = weir__cdc_log_life(log, i);
        log->has_changed_tables |= life->former.shape != 0;
        if (log->link->database->were_added_empty != NULL && count_former_columns(log, i) > 0) {
            weir__cdc_life_skip_reload(life);
        } else {
            weir__cdc_life_drop_former(life);
        }
    }
}

/* A fingerprint never returns to an earlier value. So if that of the former columns is still the same, it also was when the
 * table got its new one. */
static enum weir_rc check_former_columns(struct weir_cdc_log *log, uint32_t idx, bool *out_are_empty, struct weir_error *err)
{
    struct weir_cdc_member *member = &log->link->members[idx];
    const struct weir_cdc_fingerprint former = weir__cdc_log_life(log, idx)->former.fingerprint;
    struct weir_cdc_sight sight = {.member = idx, .known_mark = former.mark};
    uint32_t count = member->mapping.count, former_count = count_former_columns(log, idx);
    enum weir_rc rc = log->link->database->were_added_empty(log->link, member, former_count, out_are_empty, err);
    if (rc == WEIR_OK) {
        member->mapping.count = former_count;
        rc = log->link->database->look(log->link, &sight, 1, err);
        member->mapping.count = count;
    }
    *out_are_empty &= sight.is_found && sight.print.hash == former.hash;
    weir_buf_fini(&sight.parts);
    weir__cdc_details_fini(&sight.details);
    return rc;
}

enum weir_rc weir__cdc_look_check_empty_columns(struct weir_cdc_log *log, struct weir_error *err)
{
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        struct weir_cdc_life *life = weir__cdc_log_life(log, i);
        bool are_empty = true;
        if (life->former.shape != 0 && life->state == WEIR_LIFE_COMPLETE && check_former_columns(log, i, &are_empty, err) != WEIR_OK) {
            return err->rc;
        }
        weir__cdc_life_drop_former(life);
        if (!are_empty) {
            weir__cdc_tables_reload(log, i, "a new column may have values");
        }
    }
    return WEIR_OK;
}

/* --- vouching (CDC-8) --------------------------------------------------------------------------- */

static bool may_vouch(const struct weir_cdc_log *log)
{
    bool may = !log->is_in_doubt;
#ifdef WEIR_FAILPOINTS
    may |= weir_failpoint_is("cdc.no_doubt");
#endif
    for (uint32_t i = 0; i < log->state.ntables; i++) {
        may &= log->works[i].print_end.len == 0;
    }
    return may;
}

/* The look begins after all pieces so far were read. So it sees each change that lies before them in the log, or is in doubt. */
enum weir_rc weir__cdc_look_at_all(struct weir_cdc_log *log, struct weir_error *err)
{
    bool looks = log->link->database->look != NULL;
    uint64_t covered = log->serial;
    if (looks && look(log, 0, log->state.ntables, false, &log->is_in_doubt, err) != WEIR_OK) {
        return err->rc;
    }
    log->look_due_ms = looks ? weir_client_now_ms(log->client) + log->check_interval_ms : INT64_MAX;
    if (!log->is_reader_ready) { /* the server may not be the one that the pieces came from */
        return WEIR_OK;
    }
    bool vouches = looks && may_vouch(log);
    weir_client_lock(log->client);
    log->vouched_through = vouches ? covered : log->vouched_through;
    log->looks_answered = log->look_wanted != 0 ? log->look_wanted : log->looks_answered;
    weir_client_unlock(log->client);
    if (log->look_wanted != 0) {
        log->look_wanted = 0;
        weir_client_wake_task(log->client);
    }
    return WEIR_OK;
}
