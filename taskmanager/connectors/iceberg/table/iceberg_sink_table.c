#include "taskmanager/connectors/iceberg/table/iceberg_sink_table.h"

#include "common/data/number.h"

#include <strings.h>

static bool begins_with(const char *text, const char *prefix)
{
    return strncmp(text, prefix, strlen(prefix)) == 0;
}

bool weir_iceberg_is_property(const char *key)
{
    return begins_with(key, "write.") || begins_with(key, "history.") || begins_with(key, "commit.") || strcmp(key, "gc.enabled") == 0;
}

/* The numbers that the sink itself reads. It would take a wrong one for the default. */
static enum weir_rc check_numbers(const struct weir_table_spec *table, struct weir_error *err)
{
    static const char *const keys[] = {"write.target-file-size-bytes", "write.parquet.row-group-size-bytes",
                                       "history.expire.max-snapshot-age-ms", "history.expire.min-snapshots-to-keep"};
    for (size_t i = 0; i < sizeof(keys) / sizeof(keys[0]); i++) {
        const char *text = weir_table_option(table, keys[i]);
        int64_t number = 0;
        if (text != NULL && (weir_i64_read(weir_slice_str(text), &number) != WEIR_OK || number <= 0)) {
            return weir_error_set(err, WEIR_INVALID, "option \"%s\": expected a whole number above 0, without a unit", keys[i]);
        }
    }
    return WEIR_OK;
}

enum weir_rc weir_iceberg_sink_check(const struct weir_table_spec *table, struct weir_error *err)
{
    if (table->on_error != WEIR_ON_ERROR_FAIL && table->on_error_given) {
        return weir_error_set(err, WEIR_INVALID, "the sink cannot leave out a row that the table refuses; remove the option \"on-error\"");
    }
    const char *upserts = weir_table_option(table, WEIR_ICEBERG_UPSERTS);
    if (upserts != NULL && strcasecmp(upserts, "true") == 0 && table->nprimary_key == 0) {
        return weir_error_set(err, WEIR_INVALID, "option \"" WEIR_ICEBERG_UPSERTS "\" needs a key; declare PRIMARY KEY (...) NOT ENFORCED");
    }
    for (uint32_t i = 0; i < table->nprimary_key; i++) {
        const struct weir_field *field = weir_schema_field(table->schema, table->primary_key[i]);
        if (weir_type_is_nested(field->type.id) || field->type.id == WEIR_TYPE_FLOAT || field->type.id == WEIR_TYPE_DOUBLE) {
            return weir_error_set(err, WEIR_INVALID, "column \"%s\" is %s, which Iceberg does not allow in a PRIMARY KEY", field->name,
                                  weir_type_text(field->type).text);
        }
    }
    return check_numbers(table, err);
}
