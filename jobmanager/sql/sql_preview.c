#include "jobmanager/sql/sql_preview.h"

#include "common/base/arena.h"
#include "common/base/level.h"
#include "common/catalog/table_hooks.h"
#include "common/plan/preview.h"

#define IDLE_OPTION "scan.watermark.idle-timeout"

struct weir_sql_statements weir_sql_preview_split(struct weir_sql_statements statements, struct weir_arena *arena)
{
    struct weir_sql_statements split = {0};
    for (uint32_t i = 0; i < statements.count; i++) {
        const struct weir_sql_statement *statement = &statements.items[i];
        if (statement->kind != WEIR_SQL_INSERT) {
            WEIR_SQL_ADD(arena, split, *statement);
            continue;
        }
        for (uint32_t k = 0; k < statement->inserts.count; k++) {
            struct weir_sql_statement one = *statement;
            one.inserts = (struct weir_sql_inserts){.items = &statement->inserts.items[k], .count = 1};
            one.pos = one.inserts.items[0].pos;
            WEIR_SQL_ADD(arena, split, one);
        }
    }
    return split;
}

/* Why reading the source would be noticed, or NULL. */
static const char *harm_of(const struct weir_table_spec *table)
{
    if (weir_connector_default(table, "inbox.bytes.max") == NULL) {
        return NULL;
    }
    const char *harm = weir_table_facts(table).harm_of_preview;
    return harm != NULL ? harm : "it would take messages away, and their owner would never get them";
}

bool weir_sql_preview_adapt_table(const struct weir_sql_preview *preview, struct weir_table_spec *table,
                                  enum weir_table_role role, struct weir_expr_pos pos, struct weir_sql_problems *problems,
                                  struct weir_sql_problems *notices)
{
    struct weir_arena *arena = problems->arena;
    if (table->on_error == WEIR_ON_ERROR_TABLE) {
        table->on_error = WEIR_ON_ERROR_SKIP;
        table->error_table = NULL;
    }
    if (role != WEIR_ROLE_SOURCE) {
        return true;
    }
    if (harm_of(table) != NULL) {
        weir_sql_problem(problems, pos, "a preview cannot read `%s` (connector %s): %s; try the query on a copy of some "
                         "records in a file or a Kafka topic", table->name, table->connector, harm_of(table));
        return false;
    }
    bool ends = weir_connector_bounded(table);
    const struct weir_table_hooks *hooks = weir_table_hooks_of(table->connector);
    struct weir_preview_read read = {
        .from_last = preview->from_last, .level = preview->level, .pos = pos, .problems = problems, .notices = notices};
    if (hooks->adapt_preview != NULL && !hooks->adapt_preview(&read, table)) {
        return false;
    }
    const struct weir_connector_desc *connector = weir_connector_desc_find(weir_slice_str(table->connector));
    if (!ends && table->has_watermark && weir_connector_find_option(connector, NULL, IDLE_OPTION) != NULL) {
        weir_table_set_option(table, IDLE_OPTION, "2 s", arena); /* so that a quiet partition holds no window back */
    }
    return true;
}

void weir_sql_preview_mark(const struct weir_sql_preview *preview, struct weir_table_spec *sink, struct weir_arena *arena)
{
    if (preview->level >= WEIR_LEVEL_0_4) {
        weir_table_set_option(sink, WEIR_PREVIEW_USER_OPTION, weir_arena_strdup(arena, preview->user), arena);
    }
}

void weir_sql_preview_disarm(struct weir_sql_result *results, uint32_t count, struct weir_sql_problems *problems,
                             struct weir_sql_problems *notices)
{
    uint32_t queries = 0, job_lists = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct weir_sql_result *result = &results[i];
        result->change = (struct weir_stored_change){0};
        result->order = (struct weir_slice){0};
        result->clash = NULL;
        result->switched_view = 0;
        if (result->kind == WEIR_SQL_RESULT_STOP_JOB) {
            weir_sql_problem(notices, result->pos, "a preview stops no job");
            *result = (struct weir_sql_result){.kind = WEIR_SQL_RESULT_DONE, .pos = result->pos, .text = result->text};
        } else if (result->kind == WEIR_SQL_RESULT_SHOW_JOBS && ++job_lists == 2) {
            weir_sql_problem(problems, result->pos, "a preview can list the jobs only once");
        } else if (result->kind == WEIR_SQL_RESULT_SELECT && ++queries == WEIR_PREVIEWS_PER_USER_MAX + 1) {
            weir_sql_problem(problems, result->pos, "at most %d queries can be previewed at once; leave some out",
                             WEIR_PREVIEWS_PER_USER_MAX);
        }
    }
}
