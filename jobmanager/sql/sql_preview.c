#include "jobmanager/sql/sql_preview.h"

#include "common/base/arena.h"
#include "common/base/level.h"
#include "common/catalog/changelog_table.h"
#include "common/catalog/kafka_reader.h"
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

/* A NULL value removes the option. */
static void set_option(struct weir_table_spec *table, const char *key, const char *value, struct weir_arena *arena)
{
    struct weir_option *options = weir_arena_alloc(arena, (table->noptions + 1) * sizeof(*options));
    uint32_t count = 0;
    for (uint32_t i = 0; i < table->noptions; i++) {
        if (strcmp(table->options[i].key, key) != 0) {
            options[count++] = table->options[i];
        }
    }
    if (value != NULL) {
        options[count++] = (struct weir_option){.key = key, .value = value};
    }
    table->options = options;
    table->noptions = count;
}

/* Without its group, a source can commit no offset. */
static void adapt_kafka(const struct weir_sql_preview *preview, struct weir_table_spec *table, struct weir_arena *arena)
{
    set_option(table, "properties.group.id", NULL, arena);
    set_option(table, "properties.allow.auto.create.topics", NULL, arena);
    if (!weir_connector_bounded(table)) {
        set_option(table, "scan.startup.mode", preview->from_last ? WEIR_PREVIEW_LAST_MODE : "latest-offset", arena);
        set_option(table, "scan.startup.timestamp-millis", NULL, arena);
        set_option(table, "scan.startup.specific-offsets", NULL, arena);
    } else if (weir_connector_option_is(table, "scan.startup.mode", "group-offsets")) {
        set_option(table, "scan.startup.mode", "earliest-offset", arena);
    }
}

/* All readers of a shard share five requests a second, of which a preview takes one. */
static void adapt_kinesis(struct weir_table_spec *table, struct weir_arena *arena)
{
    set_option(table, "source.init.position", "LATEST", arena);
    set_option(table, "source.init.timestamp", NULL, arena);
    set_option(table, "source.reader.empty-records-fetch-interval", "1 s", arena);
    set_option(table, "source.reader.nonempty-records-fetch-interval", "1 s", arena);
}

/* Why reading the source would be noticed, or NULL. */
static const char *harm_of(const struct weir_table_spec *table)
{
    if (weir_connector_default(table, "inbox.bytes.max") == NULL) {
        return NULL;
    }
    if (strcmp(table->connector, "http") == 0) {
        return "it would take records from their senders, and a job would never get them";
    }
    return strcmp(table->connector, "mqtt") == 0 ? "it would open a session at the broker, which may take messages from a job"
                                                 : "it would take messages away, and their owner would never get them";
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
    if (weir_kafka_is_connector(table->connector)) {
        if (!ends && preview->from_last && preview->level < WEIR_LEVEL_0_4) {
            weir_sql_problem(problems, pos, "the last records of `%s` can be previewed once all daemons have release %s; "
                             "preview from now on", table->name, weir_level_release(WEIR_LEVEL_0_4));
            return false;
        }
        if (!ends && weir_changelog_is_read(table)) {
            weir_sql_problem(notices, pos, "the preview lacks the earlier changes of `%s`, so its rows may differ from a job's",
                             table->name);
        }
        adapt_kafka(preview, table, arena);
    } else if (strcmp(table->connector, "kinesis") == 0) {
        if (preview->from_last) {
            weir_sql_problem(notices, pos, "`%s` is read from now on, since Kinesis cannot count records back", table->name);
        }
        adapt_kinesis(table, arena);
    } else if (strcmp(table->connector, "pipeline") == 0) {
        set_option(table, "reader.id", NULL, arena);
    }
    const struct weir_connector_desc *connector = weir_connector_desc_find(weir_slice_str(table->connector));
    if (!ends && table->has_watermark && weir_connector_find_option(connector, NULL, IDLE_OPTION) != NULL) {
        set_option(table, IDLE_OPTION, "2 s", arena); /* so that a quiet partition holds no window back */
    }
    return true;
}

void weir_sql_preview_mark(const struct weir_sql_preview *preview, struct weir_table_spec *sink, struct weir_arena *arena)
{
    if (preview->level >= WEIR_LEVEL_0_4) {
        set_option(sink, WEIR_PREVIEW_USER_OPTION, weir_arena_strdup(arena, preview->user), arena);
    }
}

void weir_sql_preview_disarm(struct weir_sql_result *results, uint32_t count, struct weir_sql_problems *problems,
                             struct weir_sql_problems *notices)
{
    uint32_t queries = 0, job_lists = 0;
    for (uint32_t i = 0; i < count; i++) {
        struct weir_sql_result *result = &results[i];
        result->change = (struct weir_stored_change){0};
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
