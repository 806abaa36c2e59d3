package stream;

import java.util.List;
import java.util.SplittableRandom;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.watermark.Watermark;

/**
 * Seeded events, of which some are out of order and, if asked for, some late. Watermarks have fixed
 * places among them, so that no result depends on the clock.
 */
@SuppressWarnings("deprecation")
final class Events extends Legacy.Source<Event> implements CheckpointedFunction {
    static final int COUNT = 400;
    static final int STEP_MS = 50;
    private static final int DELAY_MS = 300;

    private final int seed;
    private final boolean hasLateEvents;
    private final Gate gate;
    private transient ListState<Integer> state;
    private int next;
    private volatile boolean isCancelled;

    Events(int seed, boolean hasLateEvents, Gate gate) {
        this.seed = seed;
        this.hasLateEvents = hasLateEvents;
        this.gate = gate;
    }

    @Override
    public void run(SourceContext<Event> context) throws Exception {
        while (next < COUNT && gate.await(next, () -> isCancelled)) {
            SplittableRandom random = new SplittableRandom(seed * 1_000_003L + next);
            long now = 10_000L + (long) next * STEP_MS;
            long time = now - (hasLateEvents && random.nextInt(12) == 0 ? random.nextInt(4000) : random.nextInt(DELAY_MS));
            synchronized (context.getCheckpointLock()) {
                // A restart forgets the watermark, so it is repeated before each event.
                context.emitWatermark(new Watermark(now - now % 200 - DELAY_MS));
                context.collectWithTimestamp(new Event("k" + random.nextInt(7), time, random.nextInt(100)), time);
                next++;
            }
        }
    }

    @Override
    public void cancel() {
        isCancelled = true;
    }

    @Override
    public void snapshotState(FunctionSnapshotContext context) throws Exception {
        state.update(List.of(next));
    }

    @Override
    public void initializeState(FunctionInitializationContext context) throws Exception {
        state = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("next", Integer.class));
        state.get().forEach(restored -> next = restored);
    }
}
