#include "taskmanager/io/exactly_once/sink_buffer.h"

#include "common/base/mem.h"
#include "common/base/vec.h"

void weir__sink_buffer_fini(struct weir__sink_buffer *buffer)
{
    weir_buf_fini(&buffer->bytes);
    weir_free(buffer->ends);
}

void weir__sink_buffer_add(struct weir__sink_buffer *buffer, struct weir_slice bytes, const uint32_t *ends, size_t count)
{
    uint32_t base = (uint32_t)buffer->bytes.len;
    weir_buf_put_slice(&buffer->bytes, bytes);
    buffer->ends = weir_vec_grow(buffer->ends, &buffer->cap, sizeof(*buffer->ends), buffer->count + count);
    uint32_t *to = buffer->ends + buffer->count;
    for (size_t i = 0; i < count; i++) {
        to[i] = base + ends[i];
    }
    buffer->count += count;
}

void weir__sink_buffer_put_back(struct weir__sink_buffer *older, size_t written, struct weir__sink_buffer *newer)
{
    struct weir__sink_buffer left = *older, later = *newer;
    uint32_t cut = written == 0 ? 0 : left.ends[written - 1];
    left.bytes.len -= cut;
    left.count -= written;
    if (cut > 0) {
        memmove(left.bytes.data, left.bytes.data + cut, left.bytes.len);
    }
    for (size_t i = 0; i < left.count; i++) {
        left.ends[i] = left.ends[i + written] - cut;
    }
    weir__sink_buffer_add(&left, weir_buf_slice(&later.bytes), later.ends, later.count);
    weir_buf_clear(&later.bytes);
    later.count = 0;
    *newer = left;
    *older = later;
}
