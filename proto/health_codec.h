/*
 * Health records in heartbeats.
 */
#ifndef WEIR_PROTO_HEALTH_CODEC_H
#define WEIR_PROTO_HEALTH_CODEC_H

#include "common/base/arena.h"
#include "common/plan/table_health.h"
#include "proto/control.pb-c.h"

/* The message and its texts are in the arena. */
Weir__Control__TableHealth *weir_health_encode(const struct weir_table_health *health, struct weir_arena *arena);

/* Any message gives a record: texts are cut and times bounded. */
void weir_health_decode(const Weir__Control__TableHealth *message, struct weir_table_health *out_health);

#endif
