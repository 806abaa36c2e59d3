#include "taskmanager/connectors/iceberg/ice_lead.h"

#include "common/base/failpoint.h"
#include "common/catalog/connector_desc.h"
#include "common/plan/table_health.h"
#include "common/plan/table_marks.h"
#include "taskmanager/connectors/iceberg/ice_bulletin.h"
#include "taskmanager/connectors/iceberg/ice_expiry.h"
#include "taskmanager/connectors/iceberg/ice_rewrite.h"
#include "taskmanager/connectors/iceberg/ice_upkeep.h"
#include "taskmanager/io/client/client_adapter.h"
#include "taskmanager/io/client/client_warning.h"

#include <inttypes.h>
#include <stdio.h>

enum { REPOST_MS = 5000, UPKEEP_MS_MAX = 60000 };

struct figures {
    bool is_known, is_whole;
    int64_t published_ms;
    struct ice_totals totals;
};

struct ice_lead {
    struct ice_author *author;
    struct ice_lead_settings settings;
    struct weir_arena *arena;
    struct ice_committer committer;
    struct ice_eraser *eraser;
    struct weir_hmap *spared; /* REWRITE-3 */
    struct ice_bulletin bulletin;
    int64_t posted_ms;
    uint32_t nothers; /* the subtasks from 1 on that take part */
    bool overwrites, commits_once;
    bool may_have_orphans;
    struct figures figures; /* guarded by the client's lock */
};

struct round {
    struct ice_lead *lead;
    const struct weir_log_mark *mark;
    struct weir_cut_reader *reader;
    struct ice_edit *rows;        /* the data files of all subtasks */
    struct ice_sorter *keys;      /* that they have changed */
    struct ice_span *spans;       /* this subtask's, and then the others' */
    struct ice_receipt *receipts; /* likewise; the first is not used */
    uint32_t gathered;            /* subtasks, with this one */
    uint32_t pieces_gathered;     /* of the next subtask */
};

struct ice_lead *weir__ice_lead_create(struct ice_author *author, struct ice_lead_settings settings)
{
    const struct weir_conn_ctx *ctx = author->ctx;
    const char *branch = weir_table_option(ctx->table, "branch");
    struct ice_lead *lead = weir_malloc(sizeof(*lead));
    *lead = (struct ice_lead){.author = author,
                              .settings = settings,
                              .arena = weir_arena_create(0),
                              .eraser = weir__ice_eraser_create(author),
                              .spared = weir_hmap_create(0),
                              .nothers = settings.is_alone ? 0 : ctx->parallelism - 1,
                              .overwrites = weir_table_option(ctx->table, WEIR_MARK_OVERWRITE) != NULL};
    lead->commits_once = lead->overwrites || ctx->settings->checkpoint_interval_ms == 0;
    lead->bulletin.fenced_positions = weir_arena_zalloc(lead->arena, ctx->parallelism * sizeof(uint64_t));
    lead->committer.author = author;
    lead->committer.claim = (struct ice_claim){.sink = author->sink,
                                               .branch = branch != NULL ? branch : ICE_MAIN_BRANCH,
                                               .run = ctx->run,
                                               .attempt = ctx->attempt,
                                               .parallelism = ctx->parallelism,
                                               .began_us = ctx->attempt_start_us,
                                               .only_drains = ctx->drain_only,
                                               .starts_over = ctx->settings->checkpoint_interval_ms == 0,
                                               .needs_version_1 = ctx->level < WEIR_LEVEL_0_9};
    if (!lead->commits_once) {
        bool is_main = strcmp(lead->committer.claim.branch, ICE_MAIN_BRANCH) == 0;
        lead->committer.tag = is_main ? "whole" : weir_arena_fmt(lead->arena, "whole-%s", lead->committer.claim.branch);
    }
    return lead;
}

void weir__ice_lead_destroy(struct ice_lead *lead)
{
    if (lead != NULL) {
        weir__ice_committer_fini(&lead->committer);
        weir__ice_eraser_destroy(lead->eraser);
        weir_hmap_destroy(lead->spared);
        weir_arena_destroy(lead->arena);
        weir_free(lead);
    }
}

/* --- what people see --- */

void weir__ice_lead_report(struct ice_lead *lead)
{
    struct weir_client *client = lead->author->client;
    weir_client_lock(client);
    struct figures figures = lead->figures;
    weir_client_unlock(client);
    if (!figures.is_known) {
        return;
    }
    char when[WEIR_HEALTH_WORD_MAX + 8] = "nothing committed yet", remark[WEIR_HEALTH_NAME_MAX];
    int64_t age_ms = weir_clock_wall_ms(lead->author->ctx->clock) - figures.published_ms;
    if (figures.published_ms > 0) {
        (void)snprintf(when, sizeof(when), "committed %" PRId64 " s ago%s", age_ms > 0 ? age_ms / 1000 : 0,
                       figures.is_whole ? "" : ", not whole");
    }
    const struct ice_totals *totals = &figures.totals;
    double deleted = totals->rows[ICE_DATA] > 0 ? (double)totals->rows[ICE_POSITION_DELETES] / (double)totals->rows[ICE_DATA] : 0;
    int percent = deleted <= 0 ? 0 : deleted >= 1 ? 100 : (int)(deleted * 100 + 0.5);
    (void)snprintf(remark, sizeof(remark), "%s; %u file%s, %d%% of their rows deleted", when, (uint32_t)totals->files[ICE_DATA],
                   totals->files[ICE_DATA] == 1 ? "" : "s", percent);
    weir_client_report_remark(client, remark);
}

/* The committer is loaded, and owns the cursor. */
static void note_figures(struct ice_lead *lead)
{
    const struct ice_cursor *cursor = &lead->committer.verdict.cursor;
    weir_client_lock(lead->author->client);
    lead->figures = (struct figures){true, cursor->is_whole, cursor->published_ms, lead->committer.view.totals};
    weir_client_unlock(lead->author->client);
    weir_client_report_snapshots(lead->author->client, lead->committer.table->nsnapshots);
    weir__ice_lead_report(lead);
}

/* Whoever has turned maintenance off knows already. */
static void warn_if_not_maintained(const struct ice_lead *lead)
{
    const struct ice_table *table = lead->committer.table;
    const char *property = weir__ice_pairs_get(table->properties, ICE_MAINTENANCE);
    bool is_decided = weir_table_option(lead->author->ctx->table, "sink.maintenance") != NULL ||
                      (property != NULL && strcmp(property, "off") == 0) || lead->author->link->vendor == ICE_VENDOR_S3_TABLES;
    if (!is_decided && !weir__ice_is_maintained(table, NULL)) {
        weir_client_warn(lead->author->client, WEIR_WARN_ICEBERG_NOT_MAINTAINED,
                         "Weir did not create this Iceberg table, so it expires none of its snapshots and compacts none of its files. Set "
                         "'sink.maintenance' = 'on' to have it do that, or 'off' if another system does");
    }
}

/* --- the fence --- */

static enum weir_rc post_bulletin(void *arg, struct weir_error *err)
{
    struct ice_lead *lead = arg;
    lead->posted_ms = weir_client_now_ms(lead->author->client);
    return weir__ice_bulletin_post(lead->author->ctx, &lead->bulletin, err);
}

static enum weir_rc tell_others(struct ice_lead *lead, struct weir_error *err)
{
    return lead->nothers > 0 ? weir__ice_insist(lead->author, post_bulletin, lead, err) : WEIR_OK;
}

static enum weir_rc fence(void *committer, struct weir_error *err)
{
    return weir__ice_committer_fence(committer, err);
}

enum weir_rc weir__ice_lead_recover(struct ice_lead *lead, const struct ice_forebear *forebear, uint64_t *out_cursor,
                                    struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = lead->author->ctx;
    const struct ice_verdict *verdict = &lead->committer.verdict;
    lead->committer.forebear = forebear;
    if (weir__ice_insist(lead->author, fence, &lead->committer, err) != WEIR_OK) {
        return err->rc;
    }
    WEIR_FAILPOINT("iceberg.after_fence");
    lead->bulletin.epoch = lead->author->epoch;
    lead->bulletin.is_spent = verdict->standing == ICE_SPENT;
    for (uint32_t i = 0; i < ctx->parallelism; i++) {
        lead->bulletin.fenced_positions[i] = lead->bulletin.is_spent ? WEIR_CURSOR_AT_END : verdict->cursor.positions[i];
    }
    if (!lead->bulletin.is_spent) {
        note_figures(lead);
        warn_if_not_maintained(lead);
    }
    /* In Nessie, other branches and older commits may name files that the current snapshot does not. */
    lead->may_have_orphans = lead->committer.inherited_sequence > 0 && lead->author->link->vendor != ICE_VENDOR_NESSIE;
    if (ctx->attempt > 1 && !lead->settings.is_alone && !lead->commits_once) {
        weir__ice_bulletins_remove_old(ctx);
    }
    *out_cursor = lead->bulletin.fenced_positions[ctx->subtask];
    return tell_others(lead, err);
}

bool weir__ice_lead_found_no_cursor(const struct ice_lead *lead)
{
    return lead->committer.found_no_cursor;
}

/* --- gathering a round --- */

/* The keys of several subtasks cannot be gathered again, so a sorter that fails ends the attempt. */
static enum weir_rc unless_sorted(enum weir_rc rc, struct weir_error *err)
{
    return rc == WEIR_RESOURCE ? (err->rc = WEIR_IO) : rc;
}

static enum weir_rc add_key(void *arg, struct weir_slice key, struct weir_error *err)
{
    struct round *round = arg;
    return unless_sorted(weir__ice_sorter_add(round->keys, (struct ice_record){.key = key}, err), err);
}

static enum weir_rc write_own_rows(void *arg, struct weir_error *err)
{
    struct round *round = arg;
    struct ice_author *author = round->lead->author;
    struct ice_span *span = &round->spans[0];
    weir__ice_edit_destroy(round->rows, author);
    weir__ice_sorter_destroy(round->keys);
    round->rows = weir__ice_edit_create();
    round->keys = weir__ice_sorter_create(&author->scratch, ICE_KEEP_ALL);
    span->subtask = author->ctx->subtask;
    if (weir_cut_open(round->reader, round->mark->checkpoint, &span->first, &span->end, err) != WEIR_OK) {
        return err->rc;
    }
    if (span->first == span->end) {
        return WEIR_OK;
    }
    if (weir__ice_committer_load(&round->lead->committer, err) != WEIR_OK) {
        return err->rc;
    }
    weir__ice_author_tidy(author);
    return weir__ice_rows_write(author, round->lead->committer.table, round->reader, round->rows, add_key, round, err);
}

static enum weir_rc add_file(void *edit, const struct ice_entry *entry, struct weir_error *err)
{
    (void)err;
    weir__ice_edit_add(edit, &entry->file);
    return WEIR_OK;
}

static enum weir_rc gather_receipt(struct round *round, struct weir_buf *bytes, struct weir_error *err)
{
    const struct weir_conn_ctx *ctx = round->lead->author->ctx;
    struct ice_receipt *receipt = &round->receipts[round->gathered];
    *receipt = (struct ice_receipt){.checkpoint = round->mark->checkpoint, .span.subtask = round->gathered};
    if (weir__ice_receipt_read(ctx, receipt, bytes, err) != WEIR_OK) {
        return err->rc;
    }
    for (; round->pieces_gathered < receipt->pieces; round->pieces_gathered++) {
        if (weir__ice_piece_read(ctx, receipt, round->pieces_gathered, add_key, round, err) != WEIR_OK) {
            return err->rc;
        }
    }
    const struct ice_manifest manifest = {.path = "a receipt", .spec_id = receipt->spec_id};
    if (receipt->manifest.len > 0 &&
        weir__ice_manifest_walk(receipt->manifest, &manifest, ctx->mem, add_file, round->rows, err) != WEIR_OK) {
        return err->rc = WEIR_IO; /* some of its files may have been added */
    }
    round->spans[round->gathered++] = receipt->span;
    round->pieces_gathered = 0;
    return WEIR_OK;
}

static enum weir_rc gather_receipts(void *arg, struct weir_error *err)
{
    struct round *round = arg;
    struct ice_lead *lead = round->lead;
    struct weir_buf bytes = {0};
    /* An object store may carry out a request late, and so bring an older bulletin back. */
    enum weir_rc rc = weir_client_now_ms(lead->author->client) - lead->posted_ms > REPOST_MS ? post_bulletin(lead, err) : WEIR_OK;
    while (rc == WEIR_OK && round->gathered <= lead->nothers) {
        rc = gather_receipt(round, &bytes, err);
    }
    weir_buf_fini(&bytes);
    return rc;
}

/* --- committing a round --- */

static enum weir_rc replace_partitions(const struct round *round, struct ice_edit *edit, struct weir_error *err)
{
    const struct ice_view *view = &round->lead->committer.view;
    const struct ice_spec *spec = view->table->spec;
    bool is_partitioned = false;
    for (uint32_t i = 0; i < spec->count; i++) {
        is_partitioned |= spec->parts[i].transform != ICE_VOID;
    }
    const char *named = weir_table_option(round->lead->author->ctx->table, WEIR_MARK_OVERWRITE);
    if (named != NULL && named[0] != '\0' && (!is_partitioned || edit->nadded == 0)) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "INSERT OVERWRITE names a partition, but %s; the table is unchanged",
                              is_partitioned ? "its query has no row, and Weir only replaces partitions that get rows"
                                             : "the Iceberg table is not partitioned");
    }
    struct weir_hmap *partitions = weir_hmap_create(0);
    bool has_other_spec = false;
    for (size_t i = 0; i < edit->nadded; i++) {
        weir_hmap_put(partitions, edit->added[i].partition, edit);
        has_other_spec |= edit->added[i].spec_id != spec->id;
    }
    for (size_t i = 0; i < view->nfiles; i++) {
        const struct ice_file *file = &view->files[i].entry->file;
        has_other_spec |= is_partitioned && file->spec_id != spec->id;
        if (!is_partitioned || weir_hmap_get(partitions, file->partition) != NULL) {
            weir__ice_edit_remove_data(edit, &view->files[i]);
        }
    }
    weir_hmap_destroy(partitions);
    weir__ice_edit_note(edit, "replace-partitions", "true"); /* ICESTEP-4 */
    return has_other_spec ? weir_error_set(err, WEIR_UNSUPPORTED,
                                           "INSERT OVERWRITE cannot tell which rows to replace, since some files "
                                           "have an older partitioning; rewrite them with another engine first")
                          : WEIR_OK;
}

static enum weir_rc send_round(struct round *round, const struct ice_cursor *next, struct weir_error *err)
{
    struct ice_lead *lead = round->lead;
    struct ice_edit *edit = weir__ice_edit_create();
    for (size_t i = 0; i < round->rows->nadded; i++) {
        weir__ice_edit_add(edit, &round->rows->added[i]);
    }
    if ((lead->overwrites && replace_partitions(round, edit, err) != WEIR_OK) ||
        weir__ice_erase(lead->eraser, &lead->committer.view, round->keys, edit, err) != WEIR_OK) {
        weir__ice_edit_destroy(edit, lead->author);
        return err->rc;
    }
    weir__ice_edit_note(edit, "weir.checkpoint", weir_arena_fmt(edit->arena, "%" PRIu64, round->mark->checkpoint));
    weir__ice_edit_note(edit, "weir.whole", next->is_whole ? "true" : "false");
    if (round->mark->position[0] != '\0') {
        weir__ice_edit_note(edit, "weir.position", round->mark->position);
    }
    return weir__ice_committer_send(&lead->committer, ICE_PUBLISHING, edit, next, err);
}

static enum weir_rc commit_round(void *arg, struct weir_error *err)
{
    struct round *round = arg;
    struct ice_committer *committer = &round->lead->committer;
    struct ice_round wanted = {round->spans, round->gathered, round->mark->is_whole, round->lead->commits_once, round->mark->checkpoint, 0};
    enum weir_rc rc = unless_sorted(weir__ice_sorter_rewind(round->keys, err), err);
    while (rc == WEIR_OK && (rc = weir__ice_committer_load(committer, err)) == WEIR_OK) {
        if (committer->verdict.standing != ICE_OWNS) {
            return weir_error_set(err, WEIR_STALE, "attempt %u of the job has written the table", committer->verdict.cursor.attempt);
        }
        struct ice_cursor next;
        wanted.sequence = committer->table->last_sequence + 1;
        rc = weir__ice_cursor_advance(&committer->verdict.cursor, &wanted, committer->table->arena, &next, err);
        if (rc != WEIR_OK) {
            return rc == WEIR_END ? WEIR_OK : rc;
        }
        rc = weir__ice_committer_resend(committer, ICE_PUBLISHING, err);
        rc = rc == WEIR_END ? send_round(round, &next, err) : rc;
    }
    return rc;
}

static enum weir_rc make_round(struct round *round, struct weir_error *err)
{
    struct ice_lead *lead = round->lead;
    lead->bulletin.ordered = round->mark->checkpoint;
    if (tell_others(lead, err) != WEIR_OK || weir__ice_insist(lead->author, write_own_rows, round, err) != WEIR_OK ||
        (lead->nothers > 0 && weir__ice_insist(lead->author, gather_receipts, round, err) != WEIR_OK) ||
        weir__ice_insist(lead->author, commit_round, round, err) != WEIR_OK) {
        return err->rc;
    }
    note_figures(lead);
    lead->bulletin.published = round->mark->checkpoint;
    if (tell_others(lead, err) != WEIR_OK) {
        return err->rc;
    }
    for (uint32_t i = 1; i <= lead->nothers; i++) {
        weir__ice_receipt_remove(lead->author->ctx, &round->receipts[i]);
    }
    return WEIR_OK;
}

/* --- maintenance --- */

static enum weir_rc rewrite_files(struct ice_lead *lead, int64_t deadline_ms, struct weir_error *err)
{
    enum weir_rc rc = WEIR_OK;
    do {
        rc = weir__ice_rewrite(&lead->committer, lead->eraser, lead->spared, deadline_ms, err);
    } while (rc == WEIR_OK && weir_client_now_ms(lead->author->client) < deadline_ms);
    return rc == WEIR_END ? WEIR_OK : rc;
}

/* Returns whether the committer is loaded, which a part that has failed may have spoilt. */
static bool goes_on(struct ice_lead *lead, enum weir_rc rc, struct weir_error *err)
{
    if (rc != WEIR_OK && rc != WEIR_CANCELED) {
        weir_client_clean(lead->author->client, err);
        weir_log(lead->author->ctx->log, rc == WEIR_AGAIN ? WEIR_LOG_INFO : WEIR_LOG_WARN, "iceberg_maintenance_put_off", "why", err->text,
                 NULL);
        rc = weir__ice_committer_load(&lead->committer, err);
    }
    return rc == WEIR_OK && lead->committer.verdict.standing == ICE_OWNS;
}

/* Rewriting may take half of the interval, or as long as the round did, so that it keeps up with any
 * rate of changes. An attempt that only drains must end soon. */
static void maintain(struct ice_lead *lead, int64_t round_ms)
{
    const struct weir_conn_ctx *ctx = lead->author->ctx;
    int64_t budget_ms = lead->settings.interval_ms / 2 < UPKEEP_MS_MAX ? lead->settings.interval_ms / 2 : UPKEEP_MS_MAX;
    int64_t deadline_ms = weir_client_now_ms(lead->author->client) + (budget_ms > round_ms ? budget_ms : round_ms);
    struct weir_error err = {0};
    bool is_loaded = true, maintains = weir__ice_is_maintained(lead->committer.table, weir_table_option(ctx->table, "sink.maintenance"));
    if (maintains && lead->may_have_orphans) {
        lead->may_have_orphans = false;
        is_loaded = goes_on(lead, weir__ice_find_orphans(&lead->committer, &err), &err);
    }
    if (maintains && !ctx->drain_only) {
        is_loaded = is_loaded && goes_on(lead, rewrite_files(lead, deadline_ms, &err), &err) &&
                    goes_on(lead, weir__ice_expire(&lead->committer, &err), &err);
    }
    is_loaded = is_loaded && goes_on(lead, weir__ice_committer_renew(&lead->committer, &err), &err);
    if (is_loaded) {
        note_figures(lead);
    }
    if (is_loaded && ctx->table->nprimary_key > 0 && !ctx->drain_only && !lead->commits_once) { /* the next round then need not wait */
        (void)goes_on(lead, weir__ice_eraser_catch_up(lead->eraser, &lead->committer.view, &err), &err);
    }
    weir__ice_author_tidy(lead->author);
}

enum weir_rc weir__ice_lead_publish(struct ice_lead *lead, const struct weir_log_mark *mark, struct weir_cut_reader *reader,
                                    struct weir_error *err)
{
    if (lead->bulletin.is_spent) {
        return WEIR_OK;
    }
    int64_t began_ms = weir_client_now_ms(lead->author->client);
    struct round round = {.lead = lead,
                          .mark = mark,
                          .reader = reader,
                          .spans = weir_calloc((size_t)lead->nothers + 1, sizeof(*round.spans)),
                          .receipts = weir_calloc((size_t)lead->nothers + 1, sizeof(*round.receipts)),
                          .gathered = 1};
    enum weir_rc rc = make_round(&round, err);
    weir__ice_edit_destroy(round.rows, NULL); /* after an error a late request may still name these files */
    weir__ice_sorter_destroy(round.keys);
    weir_free(round.spans);
    weir_free(round.receipts);
    if (rc == WEIR_OK) {
        maintain(lead, weir_client_now_ms(lead->author->client) - began_ms);
    }
    return rc;
}
