#include "taskmanager/formats/bulk_format.h"

#include "common/catalog/connector_desc.h"

static const struct weir_bulk_format *const formats[] = {
#ifdef WEIR_HAVE_CARQUET
    &weir__parquet_format,
#endif
    &weir__avro_file_format,
    &weir__arrow_file_format,
    NULL,
};

enum weir_rc weir_bulk_format_find(const struct weir_table_spec *table, const struct weir_bulk_format **out_format,
                                   struct weir_error *err)
{
    const struct weir_bulk_format *const *format = formats;
    while (*format != NULL && (!weir_format_makes_files(table) || strcmp((*format)->name, table->format) != 0)) {
        format++;
    }
    if (*format == NULL && weir_format_makes_files(table)) {
        return weir_error_set(err, WEIR_UNSUPPORTED, "table %s: this TaskManager was built without the format \"%s\"; run "
                              "deploy/deps.sh, which installs its library, and build again", table->name, table->format);
    }
    *out_format = *format;
    return WEIR_OK;
}
