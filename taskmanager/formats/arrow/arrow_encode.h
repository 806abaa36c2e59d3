/*
 * Writes Arrow's IPC stream format: a schema message, followed by one message for each batch.
 * docs/reference/connectors/arrow.md lists the types. Pure.
 */
#ifndef WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_ENCODE_H
#define WEIR_TASKMANAGER_FORMATS_ARROW_ARROW_ENCODE_H

#include "common/data/batch.h"

/* Both append to a buffer whose length is a multiple of 8. `with_kinds` adds the first column "op",
 * whose int8 values are the row kinds. DATA: a map has a NULL key. LIMIT: a column exceeds 2 GiB. */
void weir_arrow_put_schema(const struct weir_schema *schema, bool with_kinds, struct weir_buf *out);
enum weir_rc weir_arrow_put_batch(const struct weir_batch *batch, bool with_kinds, struct weir_buf *out, struct weir_error *err)
    WEIR_CHECKED;

#endif
