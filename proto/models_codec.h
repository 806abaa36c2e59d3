/*
 * The present models of the stored catalog as TaskManagers get them: a CATALOG record of ha_codec.h
 * without the other entries. Pure.
 */
#ifndef WEIR_PROTO_MODELS_CODEC_H
#define WEIR_PROTO_MODELS_CODEC_H

#include "proto/ha_codec.h"

/* The bytes lie in the arena. They are empty if the catalog has no model. */
struct weir_slice weir_models_encode(const struct weir_stored_catalog *catalog, struct weir_arena *arena);

/* False if the bytes are empty or no such record. The catalog lies in the arena. */
bool weir_models_decode(struct weir_slice bytes, struct weir_arena *arena, struct weir_stored_catalog *out_catalog);

#endif
