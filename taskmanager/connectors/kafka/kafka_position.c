#include "taskmanager/connectors/kafka/kafka_position.h"

#include "common/base/assert.h"
#include "common/base/hash.h"

enum { HASHED_BYTES_MAX = 1024 };

static uint64_t hash_head(struct weir_slice bytes, uint64_t seed)
{
    const void *data = bytes.len == 0 ? (const void *)"" : bytes.data;
    return weir_hash_bytes(data, bytes.len < HASHED_BYTES_MAX ? bytes.len : HASHED_BYTES_MAX, seed + bytes.len);
}

struct weir_kafka_mark weir__kafka_position_mark(const struct weir_kafka_message *message, struct weir_slice value)
{
    weir_assert(message->offset >= 0);
    uint64_t hash = hash_head(message->key, (uint64_t)message->timestamp_ms);
    return (struct weir_kafka_mark){.offset = message->offset, .hash = (uint32_t)hash_head(value, hash)};
}

void weir__kafka_position_encode(const struct weir_kafka_position *position, uint32_t level, struct weir_buf *out)
{
    bool has_origin = level >= WEIR_LEVEL_0_4 && (position->leader_epoch >= 0 || weir__kafka_topic_id_known(position->topic_id));
    weir_buf_put_i64(out, position->next);
    if (has_origin || (level >= WEIR_LEVEL_0_3 && position->last.offset >= 0)) {
        weir_buf_put_i64(out, position->first.offset);
        weir_buf_put_i64(out, position->last.offset);
        weir_buf_put_u32(out, position->first.hash);
        weir_buf_put_u32(out, position->last.hash);
    }
    if (has_origin) {
        weir_buf_put_u32(out, (uint32_t)position->leader_epoch);
        weir_buf_put(out, position->topic_id.bytes, sizeof(position->topic_id.bytes));
    }
}

bool weir__kafka_position_decode(struct weir_slice bytes, struct weir_kafka_position *out_position)
{
    struct weir_reader reader = weir_reader(bytes);
    struct weir_kafka_position position = weir__kafka_position_at(weir_read_i64(&reader));
    bool needs_marks = reader.rest.len > 0;
    if (reader.rest.len > 0) {
        position.first.offset = weir_read_i64(&reader);
        position.last.offset = weir_read_i64(&reader);
        position.first.hash = weir_read_u32(&reader);
        position.last.hash = weir_read_u32(&reader);
    }
    if (reader.rest.len == sizeof(uint32_t) + sizeof(position.topic_id.bytes)) {
        needs_marks = position.first.offset != -1 || position.last.offset != -1;
        position.leader_epoch = (int32_t)weir_read_u32(&reader);
        memcpy(position.topic_id.bytes, reader.rest.data, sizeof(position.topic_id.bytes));
        reader.rest.len = 0;
    }
    if (reader.failed || reader.rest.len > 0 || position.next <= position.last.offset || position.last.offset < position.first.offset ||
        (needs_marks && position.first.offset < 0) || position.leader_epoch < -1) {
        return false;
    }
    *out_position = position;
    return true;
}
