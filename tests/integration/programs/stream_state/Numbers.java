import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.apache.flink.streaming.api.checkpoint.ListCheckpointed;
import org.apache.flink.streaming.api.functions.source.SourceFunction;
import org.apache.flink.streaming.api.watermark.Watermark;

/** Counts from 0, with watermarks at fixed places. The file `gate`, if there is one, holds the number of events that may pass. */
@SuppressWarnings("deprecation")
final class Numbers implements SourceFunction<Long>, ListCheckpointed<Long> {
    private static final int EVENTS_PER_WATERMARK = 250;
    private static final int LOOK_MS = 20;

    private final long count;
    private final String gate;
    private long next;
    private volatile boolean isCancelled;

    Numbers(long count, String gate) {
        this.count = count;
        this.gate = gate;
    }

    @Override
    public void run(SourceContext<Long> context) throws Exception {
        for (long open = gate == null ? count : 0; next < count && !isCancelled; ) {
            if (next >= open) {
                Thread.sleep(LOOK_MS);
                open = Long.parseLong(Files.readString(Path.of(gate)));
                continue;
            }
            synchronized (context.getCheckpointLock()) {
                context.collectWithTimestamp(next, next);
                if (++next % EVENTS_PER_WATERMARK == 0) {
                    context.emitWatermark(new Watermark(next - 1));
                }
            }
        }
    }

    @Override
    public void cancel() {
        isCancelled = true;
    }

    @Override
    public List<Long> snapshotState(long checkpoint, long timestamp) {
        return List.of(next);
    }

    @Override
    public void restoreState(List<Long> state) {
        next = state.get(0);
    }
}
