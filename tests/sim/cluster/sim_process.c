/* What a simulated process uses: always the same, so that a run depends on its seed alone. */
#include "common/runtime/process_usage.h"

struct weir_process_usage weir_process_usage_read(const char *dir)
{
    (void)dir;
    return (struct weir_process_usage){.resident_bytes = 64 << 20, .disk_free_bytes = 1 << 30, .open_files = 16, .cores = 1};
}
