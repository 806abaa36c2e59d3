/* The ids that the nodes of a file's schema may have. Pure. */
#ifndef WEIR_TASKMANAGER_FORMATS_PARQUET_PARQUET_IDS_H
#define WEIR_TASKMANAGER_FORMATS_PARQUET_PARQUET_IDS_H

#include <carquet/carquet.h>

/* False if the node has none. */
bool weir__parquet_id_get(const carquet_schema_node_t *node, int32_t *out_id);

/* Gives an id to the element with that index, before a writer is made of the schema. */
void weir__parquet_id_set(carquet_schema_t *schema, int32_t element, int32_t id);

#endif
