/* The files of tests/data/kafka, which tests/kafka/Capture.java has taken from a real broker. */
#ifndef WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_WIRE_TEST_KIT_H
#define WEIR_TASKMANAGER_CONNECTORS_KAFKA_FETCH_WIRE_TEST_KIT_H

#include "common/base/big_endian.h"
#include "taskmanager/connectors/kafka/fetch_wire.h"

#include <check.h>
#include <stdio.h>

enum { CAPTURED_CORRELATION_ID = 77, CAPTURED_PORT = 27316 };

static inline struct weir_slice captured_file(struct weir_arena *arena, const char *name)
{
    enum { FILE_BYTES_MAX = 64 << 10 };
    FILE *file = fopen(weir_arena_fmt(arena, "tests/data/kafka/%s.bin", name), "rb");
    ck_assert_msg(file != NULL, "%s", name);
    uint8_t *bytes = weir_arena_alloc(arena, FILE_BYTES_MAX);
    size_t len = fread(bytes, 1, FILE_BYTES_MAX, file);
    ck_assert(len < FILE_BYTES_MAX && fclose(file) == 0);
    return weir_slice(bytes, len);
}

struct captured_call {
    struct weir_kafka_call call;
    struct weir_slice request; /* with its size */
    struct weir_slice frame, body; /* of the answer */
};

static inline struct captured_call captured_call(struct weir_arena *arena, enum weir_kafka_api api, int version)
{
    const char *name = api == WEIR_KAFKA_FETCH ? "fetch" : api == WEIR_KAFKA_METADATA ? "metadata" : api == WEIR_KAFKA_LIST_OFFSETS ? "offsets" : "versions";
    struct weir_slice file = captured_file(arena, weir_arena_fmt(arena, "%s-%d", name, version));
    struct weir_reader reader = weir_reader(file);
    struct captured_call captured = {.call = {api, (int16_t)version, CAPTURED_CORRELATION_ID}};
    captured.request = weir_slice(file.data, 4 + weir_be_read_bytes(&reader, 4).len);
    captured.frame = weir_be_read_bytes(&reader, 4);
    ck_assert(!reader.failed && reader.rest.len == 0);
    struct weir_error err;
    ck_assert_int_eq(weir__fetch_wire_read_frame(captured.call, captured.frame, &captured.body, &err), WEIR_OK);
    return captured;
}

#endif
