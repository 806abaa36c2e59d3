#include "taskmanager/connectors/iceberg/ice_record.h"

void weir__ice_record_put_long(struct weir_buf *out, struct ice_record record)
{
    weir_buf_put_varint(out, record.key.len);
    weir_buf_put_varint(out, record.value.len);
    weir_buf_put_slice(out, record.key);
    weir_buf_put_slice(out, record.value);
}

struct ice_record weir__ice_record_next_long(struct weir_reader *reader)
{
    size_t key_bytes = weir_read_varint(reader);
    size_t value_bytes = weir_read_varint(reader);
    struct weir_slice key = weir_read_raw(reader, key_bytes);
    return (struct ice_record){key, weir_read_raw(reader, value_bytes)};
}
