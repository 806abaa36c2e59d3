/*
 * Takes samples of the daemon's own process. The kernel is asked on a pool's thread, because a disk may
 * not answer; so the owner never waits, and gets the reading that it asked for the time before.
 *
 * Owner: the mailbox's thread.
 */
#ifndef WEIR_PROTO_SAMPLE_PROCESS_H
#define WEIR_PROTO_SAMPLE_PROCESS_H

#include "common/base/clock.h"
#include "common/net/tls.h"
#include "common/plan/samples.h"
#include "common/runtime/pool.h"

struct weir_process_sampler;

struct weir_process_sampler_options {
    const struct weir_clock *clock;
    struct weir_pool *pool;
    struct weir_mailbox *mailbox;
    struct weir_tls *tls; /* NULL: the process has no certificate */
    const char *dir;      /* whose free disk is told */
};

/* Options are copied; what they point to outlives the sampler. */
struct weir_process_sampler *weir_process_sampler_create(const struct weir_process_sampler_options *options);
/* After the pool was destroyed, when the mailbox runs no more mails. Accepts NULL. */
void weir_process_sampler_destroy(struct weir_process_sampler *sampler);

/* Begins a new reading, unless one is under way. */
void weir_process_sampler_refresh(struct weir_process_sampler *sampler);

/* The newest reading, without memory. Its cpu_load covers the time since the one before it, so it is
 * not `known` before the second. */
struct weir_process_sample weir_process_sampler_get(const struct weir_process_sampler *sampler);

#endif
