/*
 * Staged situations in a simulated cluster (world.h), in each of which GET /jobs/ID/why must name
 * the cause and no other. The daemons judge with their default times, so a run covers minutes.
 * Where a trouble can be taken away, the job must be well again afterwards.
 *
 * Work takes no virtual time, so no step is ever busy here, and Kafka can only be written.
 */
#ifndef WEIR_TESTS_SIM_CLUSTER_STAGED_H
#define WEIR_TESTS_SIM_CLUSTER_STAGED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* So many seeds in a row play every situation once. */
enum { WEIR_SIM_STAGED_COUNT = 12 };

/* Once in a process. trace_fd: -1 for no trace. */
bool weir_sim_staged_run(uint64_t seed, int trace_fd, char *out_failure, size_t failure_bytes);

#endif
