/* Which tables can have the format arrow. */
#include "common/catalog/connector_checks.h"
#include "common/catalog/connector_desc.h"

enum weir_rc weir__arrow_table_check(const struct weir_table_spec *table, uint32_t roles, struct weir_error *err)
{
    (void)table;
    if ((roles & WEIR_ROLE_SINK) != 0) {
        return weir_error_set(err, WEIR_INVALID, "format \"arrow\" can only be read; write \"parquet\" instead");
    }
    return WEIR_OK;
}
