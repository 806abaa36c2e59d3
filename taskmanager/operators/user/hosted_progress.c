#include "taskmanager/operators/user/hosted_progress.h"

/* Which figures end the host's report. The numbers are on the wire. */
enum { NO_SOURCE = 0, NATIVE_SOURCE = 1, HOSTED_SOURCE = 2 };

static bool is_quiet(const struct weir_source_op *source, uint32_t split)
{
    struct weir_split_sample sample;
    weir_source_op_describe_split(source, split, &sample);
    bool may_have_backlog = sample.end < 0 || (sample.end > 0 && sample.end > sample.position);
    return sample.silent_ms >= WEIR_SOURCE_QUIET_MS && !may_have_backlog;
}

static void read_figures(struct weir_hosted_progress *progress, const struct weir_source_op *source, struct weir_reader *in)
{
    progress->records = weir_read_u64(in);
    int64_t timer_ms = weir_read_i64(in);
    if (source == NULL) {
        progress->leading_watermark_ms = timer_ms == WEIR_WATERMARK_MAX ? 0 : timer_ms;
    }
    uint8_t kind = weir_read_u8(in);
    if (kind == NO_SOURCE) {
        return;
    }
    int64_t leading_ms = weir_read_i64(in);
    progress->leading_watermark_ms = leading_ms == WEIR_WATERMARK_MIN ? 0 : leading_ms;
    if (kind == HOSTED_SOURCE) {
        progress->quiet_partitions = weir_read_u8(in) != 0 && source == NULL;
        return;
    }
    in->failed |= kind != NATIVE_SOURCE;
    progress->quiet_partitions = 0;
    for (uint32_t left = weir_read_u32(in); left > 0 && !in->failed; left--) {
        uint32_t split = weir_read_u32(in);
        uint32_t partition = weir_read_u32(in);
        if (source == NULL || split >= weir_source_op_split_count(source)) {
            in->failed = true;
        } else if (is_quiet(source, split) && progress->quiet_partitions++ == 0) {
            progress->quiet_partition = partition;
        }
    }
}

void weir_hosted_progress_read(struct weir_hosted_progress *progress, const struct weir_source_op *source, struct weir_reader *in)
{
    read_figures(progress, source, in);
    if (weir_read_u8(in) != 0) {
        struct weir_slice metrics = weir_read_bytes(in);
        in->failed |= metrics.len > WEIR_SAMPLE_METRICS_BYTES_MAX;
        weir_buf_clear(&progress->metrics);
        weir_buf_put_slice(&progress->metrics, metrics);
    }
}
