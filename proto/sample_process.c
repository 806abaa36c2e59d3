#include "proto/sample_process.h"

#include "common/base/mem.h"
#include "common/runtime/process_usage.h"

struct reading {
    struct weir_process_usage usage;
    int64_t at_ns;
    int64_t certificate_ends_ms;
};

struct weir_process_sampler {
    struct weir_process_sampler_options options;
    bool is_reading; /* `next` belongs to the pool's thread */
    bool has_last;
    struct reading last, next;
    struct weir_process_sample sample;
};

struct weir_process_sampler *weir_process_sampler_create(const struct weir_process_sampler_options *options)
{
    struct weir_process_sampler *sampler = weir_calloc(1, sizeof(*sampler));
    sampler->options = *options;
    return sampler;
}

void weir_process_sampler_destroy(struct weir_process_sampler *sampler)
{
    weir_free(sampler);
}

/* On the pool's thread. */
static void reading_run(void *ctx)
{
    struct weir_process_sampler *sampler = ctx;
    sampler->next.usage = weir_process_usage_read(sampler->options.dir);
    sampler->next.certificate_ends_ms = sampler->options.tls != NULL ? weir_tls_certificate_ends_ms(sampler->options.tls) : 0;
}

static void reading_done(void *ctx)
{
    struct weir_process_sampler *sampler = ctx;
    const struct reading *now = &sampler->next, *last = &sampler->last;
    if (sampler->has_last && now->at_ns > last->at_ns) {
        double used_us = now->usage.cpu_us > last->usage.cpu_us ? (double)(now->usage.cpu_us - last->usage.cpu_us) : 0;
        double load = used_us * 1000 / (double)(now->at_ns - last->at_ns) / now->usage.cores;
        sampler->sample = (struct weir_process_sample){.known = true,
                                                       .cpu_ms = now->usage.cpu_us / 1000,
                                                       .cpu_load = load < 1 ? (float)load : 1,
                                                       .resident_bytes = now->usage.resident_bytes,
                                                       .disk_free_bytes = now->usage.disk_free_bytes,
                                                       .open_files = now->usage.open_files,
                                                       .certificate_ends_ms = now->certificate_ends_ms};
    }
    sampler->last = *now;
    sampler->has_last = true;
    sampler->is_reading = false;
}

void weir_process_sampler_refresh(struct weir_process_sampler *sampler)
{
    if (!sampler->is_reading) {
        struct weir_pool_job job = {.run = reading_run, .done = reading_done, .ctx = sampler, .lane = "process"};
        sampler->next.at_ns = weir_clock_mono_ns(sampler->options.clock);
        sampler->is_reading = weir_pool_submit(sampler->options.pool, job, sampler->options.mailbox) == WEIR_OK;
    }
}

struct weir_process_sample weir_process_sampler_get(const struct weir_process_sampler *sampler)
{
    return sampler->sample;
}
