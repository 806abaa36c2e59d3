#include "taskmanager/connectors/cdc/table/cdc_table.h"

#include "common/data/number.h"

const struct weir_metadata_desc weir_cdc_metadata_keys[] = {
    {"database_name", "STRING NOT NULL", WEIR_METADATA_CDC_DATABASE, WEIR_ROLE_SOURCE},
    {"schema_name", "STRING NOT NULL", WEIR_METADATA_CDC_SCHEMA, WEIR_ROLE_SOURCE},
    {"table_name", "STRING NOT NULL", WEIR_METADATA_CDC_TABLE, WEIR_ROLE_SOURCE},
    {"op_ts", "TIMESTAMP_LTZ(3) NOT NULL", WEIR_METADATA_CDC_TIME, WEIR_ROLE_SOURCE},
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

struct weir_table_facts weir_cdc_table_facts(const struct weir_table_spec *table, struct weir_table_facts own)
{
    const char *mode = weir_table_option(table, "scan.startup.mode");
    own.loads_rows = mode == NULL || strcmp(mode, "initial") == 0;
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
