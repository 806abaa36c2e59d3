/* The nodes that Flink programs and hosted tables share. rel_hosted.c and rel_stream.c define them. */
#ifndef WEIR_JOBMANAGER_PLAN_PROGRAM_NODES_H
#define WEIR_JOBMANAGER_PLAN_PROGRAM_NODES_H

#include "jobmanager/plan/physical.h"

/* `inputs` has a node for each port. Without ports, its first item is the chain's native input, or NULL.
 * Returns NULL after a problem. */
struct weir_node *weir__program_nodes_add_chain(struct weir_physical *physical, const struct weir_rel_hosted *hosted, const char *uid,
                                                struct weir_node **inputs);

/* Adds a TO_STREAM for the input of the rel that is being lowered. The caller links it to `input`. */
struct weir_node *weir__program_nodes_add_to_stream(struct weir_physical *physical, const struct weir_rel_stream *stream,
                                                    const struct weir_node *input, uint32_t parallelism);

#endif
