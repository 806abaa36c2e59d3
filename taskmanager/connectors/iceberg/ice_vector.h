/* Decodes a deletion vector: the positions of one data file as Roaring bitmaps, with a checksum. Pure. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_VECTOR_H
#define WEIR_TASKMANAGER_CONNECTORS_ICEBERG_ICE_VECTOR_H

#include "common/base/slice.h"

/* Calls `each` for the positions of a blob that must have exactly `count`. False: it is damaged, which
 * may show after some calls. */
bool weir__ice_vector_decode(struct weir_slice blob, int64_t count, void (*each)(void *ctx, int64_t position), void *ctx);

#endif
