/*
 * Avro's schemas, and the numbers of its binary encoding. Pure.
 *
 * The library avro-c is not used, since its schemas have no logical types and no defaults.
 */
#ifndef WEIR_COMMON_AVRO_AVRO_SCHEMA_H
#define WEIR_COMMON_AVRO_AVRO_SCHEMA_H

#include "common/base/arena.h"
#include "common/data/schema.h"

enum {
    WEIR_AVRO_SCHEMA_BYTES_MAX = 1 << 20,
    WEIR_AVRO_DEPTH_MAX = 128, /* of a schema or a value; a union is a level, too */
};

enum weir_avro_kind {
    WEIR_AVRO_NULL,
    WEIR_AVRO_BOOLEAN,
    WEIR_AVRO_INT,
    WEIR_AVRO_LONG,
    WEIR_AVRO_FLOAT,
    WEIR_AVRO_DOUBLE,
    WEIR_AVRO_BYTES,
    WEIR_AVRO_STRING,
    WEIR_AVRO_RECORD,
    WEIR_AVRO_ENUM,
    WEIR_AVRO_FIXED,
    WEIR_AVRO_ARRAY,
    WEIR_AVRO_MAP,
    WEIR_AVRO_UNION,
};

/* A record's field, an enum's symbol, a union's branch, or the items of an array or map. */
struct weir_avro_member {
    const char *name;
    const struct weir_avro_schema *schema;
    const char **aliases;
    uint32_t naliases;
    bool has_default;
    int64_t id; /* the "field-id" that Iceberg gives a field; -1: none */
    struct weir_slice default_value; /* in the binary encoding */
};

/* A record may contain itself. */
struct weir_avro_schema {
    enum weir_avro_kind kind;
    const char *label;         /* for messages */
    enum weir_type_id logical; /* DECIMAL, DATE, TIME or TIMESTAMP; NULL: none */
    int64_t unit_ns;           /* of a time; a plain number counts milliseconds, as in Flink */
    int64_t precision, scale;
    size_t fixed_bytes;
    struct weir_avro_member *members;
    uint32_t count;
};

/* The schema lies in the arena. The schemas that it refers to may stand in front of it, each
 * behind those that it needs itself and followed by a zero byte. INVALID. */
enum weir_rc weir_avro_schema_parse(struct weir_slice json, struct weir_arena *arena, const struct weir_avro_schema **out_schema,
                                    struct weir_error *err) WEIR_CHECKED;

/* The JSON of the schema that Flink derives from these columns, in the arena. With
 * `local_timestamps` a TIMESTAMP is a local-timestamp. */
const char *weir_avro_schema_derive(const struct weir_schema *columns, bool local_timestamps, struct weir_arena *arena);

/* The same for Debezium's envelope around such rows. */
const char *weir_avro_schema_derive_changes(const struct weir_schema *columns, struct weir_arena *arena);

/* The index of a field or symbol, or the count of members. */
uint32_t weir_avro_schema_find(const struct weir_avro_schema *schema, struct weir_slice name);

static inline void weir_avro_put_long(struct weir_buf *out, int64_t value)
{
    weir_buf_put_varint(out, ((uint64_t)value << 1) ^ (value < 0 ? UINT64_MAX : 0));
}

static inline int64_t weir_avro_read_long(struct weir_reader *reader)
{
    uint64_t zigzag = weir_read_varint(reader);
    return (int64_t)(zigzag >> 1) ^ -(int64_t)(zigzag & 1);
}

static inline void weir_avro_put_bytes(struct weir_buf *out, struct weir_slice bytes)
{
    weir_avro_put_long(out, (int64_t)bytes.len);
    weir_buf_put_slice(out, bytes);
}

union weir_avro_real {
    float f32;
    double f64;
    uint32_t u32;
    uint64_t u64;
};

static inline void weir_avro_put_real(struct weir_buf *out, enum weir_avro_kind kind, double value)
{
    if (kind == WEIR_AVRO_FLOAT) {
        weir_buf_put_u32(out, (union weir_avro_real){.f32 = (float)value}.u32);
    } else {
        weir_buf_put_u64(out, (union weir_avro_real){.f64 = value}.u64);
    }
}

#endif
