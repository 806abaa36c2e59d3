#include "taskmanager/connectors/cdc/table/cdc_table.h"

#include "common/base/level.h"
#include "common/catalog/table_edit.h"
#include "common/data/number.h"
#include "common/plan/spec_merge.h"

#include <strings.h>

#define MODE "scan.startup.mode"

const struct weir_metadata_desc weir_cdc_metadata_keys[] = {
    {"database_name", "STRING NOT NULL", WEIR_METADATA_CDC_DATABASE, WEIR_ROLE_SOURCE},
    {"schema_name", "STRING NOT NULL", WEIR_METADATA_CDC_SCHEMA, WEIR_ROLE_SOURCE},
    {"table_name", "STRING NOT NULL", WEIR_METADATA_CDC_TABLE, WEIR_ROLE_SOURCE},
    {WEIR_MERGE_TIME_METADATA, "TIMESTAMP_LTZ(3) NOT NULL", WEIR_METADATA_CDC_TIME, WEIR_ROLE_SOURCE},
    {WEIR_MERGE_KIND_METADATA, "STRING NOT NULL", WEIR_METADATA_CDC_KIND, WEIR_ROLE_SOURCE},
    {0},
};

int32_t weir_cdc_lane_of_split(struct weir_slice id)
{
    const size_t front = strlen(WEIR_CDC_LANE_SPLIT);
    int64_t lane = -1;
    bool is_lane = id.len > front && memcmp(id.data, WEIR_CDC_LANE_SPLIT, front) == 0 &&
                   weir_i64_read(weir_slice(id.data + front, id.len - front), &lane) == WEIR_OK && lane >= 0 && lane <= UINT16_MAX;
    return is_lane ? (int32_t)lane : -1;
}

/* Subtask 0 has the log and lane 0 at any parallelism. */
static uint32_t subtask_of_split(struct weir_slice id, uint32_t parallelism)
{
    int32_t lane = weir_cdc_lane_of_split(id);
    return lane < 0 ? 0 : (uint32_t)lane % parallelism;
}

static bool says_same(const char *of_debezium, const char *mode)
{
    static const struct {
        const char *of_debezium, *mode;
    } pairs[] = {
        {"exported", "initial"},
        {"when_needed", "initial"},
        {"initial_only", "snapshot"},
        {"schema_only", "latest-offset"},
        {"no_data", "latest-offset"},
        {"never", "latest-offset"},
        {"never", "earliest-offset"},
        {"never", "committed-offset"},
        {"never", "timestamp"},
        {"schema_only", "timestamp"},
        {"never", "specific-offset"},
        {"schema_only", "specific-offset"},
        {"schema_only_recovery", "timestamp"},
        {"schema_only_recovery", "specific-offset"},
    };
    bool agrees = false;
    for (size_t i = 0; i < sizeof(pairs) / sizeof(pairs[0]); i++) {
        agrees |= strcasecmp(of_debezium, pairs[i].of_debezium) == 0 && strcasecmp(mode, pairs[i].mode) == 0;
    }
    return agrees;
}

/* A place without any mode is refused, since the user has probably forgotten the mode. */
const char *weir_cdc_why_unused(const struct weir_sql_options *given, const char *key, struct weir_arena *arena)
{
    const struct weir_sql_option *mode = weir_table_edit_option(*given, MODE);
    if (strcmp(key, "debezium.snapshot.mode") == 0) {
        const char *of_debezium = weir_table_edit_option(*given, key)->value.text;
        if (strcasecmp(of_debezium, "initial") == 0) { /* Debezium's default, which templates have beside any mode */
            return MODE " decides";
        }
        return says_same(of_debezium, mode != NULL ? mode->value.text : "initial") ? MODE " says the same" : NULL;
    }
    const char *needed = strcmp(key, "scan.startup.timestamp-millis") == 0                 ? "timestamp"
                         : weir_option_name_matches("scan.startup.specific-offset.*", key) ? "specific-offset"
                                                                                           : NULL;
    bool is_unused = needed != NULL && mode != NULL && strcasecmp(mode->value.text, needed) != 0;
    return is_unused ? weir_arena_fmt(arena, "it is used only if \"" MODE "\" is %s", needed) : NULL;
}

bool weir_cdc_table_ends(const struct weir_table_spec *table)
{
    const char *mode = weir_table_option(table, MODE);
    return mode != NULL && strcmp(mode, "snapshot") == 0;
}

static bool loads_rows(const struct weir_table_spec *table)
{
    const char *mode = weir_table_option(table, MODE);
    return mode == NULL || strcmp(mode, "initial") == 0 || weir_cdc_table_ends(table);
}

struct weir_table_facts weir_cdc_table_facts(const struct weir_table_spec *table, struct weir_table_facts own)
{
    own.loads_rows = loads_rows(table);
    own.start_moves = !own.loads_rows;
    own.has_end = weir_cdc_table_ends(table);
    own.level = own.has_end ? WEIR_LEVEL_0_9 : own.level;
    own.subtask_of_split = subtask_of_split;
    own.has_connection_pool = true;
    return own;
}

enum weir_rc weir_cdc_table_check(const struct weir_table_spec *table, bool has_arrays, struct weir_error *err)
{
    if (table->nprimary_key == 0) {
        return weir_error_set(err, WEIR_INVALID,
                              "connector \"%s\" needs PRIMARY KEY (...) NOT ENFORCED, with the columns of the primary key or of a "
                              "unique index in the database",
                              table->connector);
    }
    if (weir_changelog_is_history(table) && !weir_connector_option_is(table, MODE, "initial")) {
        return weir_error_set(err, WEIR_INVALID,
                              "option \"" WEIR_OPTION_HISTORY "\" needs '" MODE "' = 'initial', since the old rows come from the "
                              "initial snapshot. To leave out the snapshot's rows, filter by the metadata 'op_ts', which is 1970-01-01 "
                              "for them");
    }
    const struct weir_schema *schema = weir_table_physical(table);
    for (uint32_t i = 0; i < weir_schema_count(schema); i++) {
        const struct weir_field *field = weir_schema_field(schema, i);
        struct weir_type type = field->type;
        while (type.id == WEIR_TYPE_ARRAY && has_arrays) {
            type = type.parts->fields[0].type;
        }
        if (weir_type_is_nested(type.id) || type.id == WEIR_TYPE_INTERVAL_YEAR || type.id == WEIR_TYPE_INTERVAL_DAY) {
            return weir_error_set(
                err, WEIR_INVALID,
                "column \"%s\" is %s, which connector \"%s\" does not support; declare it as STRING, and convert it in the query",
                field->name, weir_type_text(field->type).text, table->connector);
        }
    }
    return WEIR_OK;
}
