/*
 * What this process uses of its machine, as the kernel tells it. The simulator has a twin of this module.
 */
#ifndef WEIR_COMMON_RUNTIME_PROCESS_USAGE_H
#define WEIR_COMMON_RUNTIME_PROCESS_USAGE_H

#include <stdint.h>

/* A figure that cannot be read is 0. */
struct weir_process_usage {
    uint64_t cpu_us; /* of all threads, since the process began */
    uint64_t resident_bytes;
    uint64_t disk_free_bytes;
    uint32_t open_files;
    uint32_t cores; /* that the process may use (machine.h); at least 1 */
};

/* The free disk is that of `dir`. Blocks if that directory does not answer. Any thread. */
struct weir_process_usage weir_process_usage_read(const char *dir);

#endif
