#include "common/base/clock.h"

#include "common/base/assert.h"

#include <time.h>

static int64_t read_ns(clockid_t id)
{
    struct timespec now;
    int failed = clock_gettime(id, &now);
    weir_assert(failed == 0);
    return (int64_t)now.tv_sec * 1000000000 + now.tv_nsec;
}

static int64_t real_mono_ns(const struct weir_clock *clock)
{
    (void)clock;
    return read_ns(CLOCK_MONOTONIC);
}

static int64_t real_boot_ns(const struct weir_clock *clock)
{
    (void)clock;
    return read_ns(CLOCK_BOOTTIME);
}

static int64_t real_wall_ms(const struct weir_clock *clock)
{
    (void)clock;
    struct timespec now;
    int failed = clock_gettime(CLOCK_REALTIME, &now);
    weir_assert(failed == 0);
    return (int64_t)now.tv_sec * 1000 + now.tv_nsec / 1000000;
}

const struct weir_clock *weir_clock_real(void)
{
    static const struct weir_clock real = {.mono_ns = real_mono_ns, .boot_ns = real_boot_ns, .wall_ms = real_wall_ms};
    return &real;
}
