/*
 * Unpacks the records of compressed Kafka batches, a piece at a time. Pure; one thread at a time.
 *
 * Producers choose the codec batch by batch and mostly do not say how large the content is. A batch
 * may hold a single record, so the libraries' contexts are kept from one batch to the next. They are
 * charged to the budget.
 */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_CODEC_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_CODEC_H

#include "common/base/error.h"
#include "common/base/mem.h"
#include "common/base/slice.h"

/* The numbers are those in a batch's attributes. */
enum weir_kafka_codec { WEIR_KAFKA_GZIP = 1, WEIR_KAFKA_SNAPPY = 2, WEIR_KAFKA_LZ4 = 3, WEIR_KAFKA_ZSTD = 4 };

struct weir_fetch_codec;

struct weir_fetch_codec *weir__fetch_codec_create(struct weir_mem *mem);
void weir__fetch_codec_destroy(struct weir_fetch_codec *codec); /* accepts NULL */

/* Forgets the last batch. `packed` is borrowed until it is unpacked or this is called again. */
void weir__fetch_codec_begin(struct weir_fetch_codec *codec, enum weir_kafka_codec kind, struct weir_slice packed);

/* The least room that the next piece needs. Only Snappy needs more than a byte: its blocks cannot be
 * unpacked in parts. */
size_t weir__fetch_codec_room_min(const struct weir_fetch_codec *codec);

/* Writes the next piece, which may be empty, to `to`. DATA: the bytes are not of this codec, fail
 * its checksum or end early. LIMIT: the budget has no room for the codec's context. */
enum weir_rc weir__fetch_codec_unpack(struct weir_fetch_codec *codec, uint8_t *to, size_t room, size_t *out_bytes,
                                      struct weir_error *err) WEIR_CHECKED;

/* True once the last piece has been given. */
bool weir__fetch_codec_ended(const struct weir_fetch_codec *codec);

/* Forgets the last batch, and frees each context that is larger than `keep_bytes`. */
void weir__fetch_codec_trim(struct weir_fetch_codec *codec, size_t keep_bytes);

#endif
