package weir.host;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.IntStream;
import org.apache.flink.runtime.state.InternalPriorityQueue;
import org.apache.flink.streaming.api.operators.InternalTimer;
import org.apache.flink.streaming.api.operators.SourceOperator;
import org.apache.flink.streaming.api.operators.StreamOperator;
import org.apache.flink.streaming.api.operators.sorted.state.BatchExecutionInternalTimeServiceManager;
import weir.plan.Fields;

/**
 * Reports how much a chain has read, which watermark it waits for, and which partitions hold its watermark
 * back. Only metrics and diagnoses use the report. docs/internals/hosted-chains.md has its format.
 */
final class Progress {
    private static final long SPLITS_INTERVAL_NS = 250_000_000;
    private static final long STALLED_NS = 10_000_000_000L;
    /** Says that the figures of a hosted source follow. */
    private static final int HOSTED_SOURCE = 2;

    private final List<InternalPriorityQueue<InternalTimer<?, ?>>> timerQueues = new ArrayList<>();
    /** The native source's splits, as TOPIC/PARTITION, in the engine's order. */
    private final List<String> splits = new ArrayList<>();
    private SourceOperator<?, ?> source;
    private Fanout firstOutput;
    private long splitsDueNs = System.nanoTime();
    private boolean hasSource;
    private long leadingSplit = Long.MIN_VALUE;
    private long lastWatermark = Long.MIN_VALUE;
    private long advancedNs = System.nanoTime();

    /** The operator has been opened. */
    @SuppressWarnings("deprecation") // StreamSource
    void watch(StreamOperator<?> operator) {
        hasSource |= operator instanceof SourceOperator || operator instanceof org.apache.flink.streaming.api.operators.StreamSource;
        if (operator instanceof SourceOperator<?, ?> first) {
            source = first;
        }
        Object manager = Fields.getOrNull(operator, "timeServiceManager");
        if (manager != null && !(manager instanceof BatchExecutionInternalTimeServiceManager)) {
            Fields.<Map<String, ?>>get(manager, "timerServices").values()
                    .forEach(service -> timerQueues.add(Fields.get(service, "eventTimeTimersQueue")));
        }
    }

    void countRecordsOf(Fanout output) {
        firstOutput = output;
    }

    void addSplits(List<String> ids) {
        splits.addAll(ids);
    }

    void close() {
        timerQueues.clear();
        splits.clear();
        source = null;
    }

    /** `outputs` are those of the chain's last operators, and `watermark` is the least of theirs. */
    Out report(long watermark, List<Fanout> outputs) {
        long nextTimer = Long.MAX_VALUE;
        for (InternalPriorityQueue<InternalTimer<?, ?>> queue : timerQueues) {
            InternalTimer<?, ?> timer = queue.peek();
            nextTimer = timer == null ? nextTimer : Math.min(nextTimer, timer.getTimestamp());
        }
        Out out = new Out().i64(firstOutput == null ? 0 : firstOutput.records()).i64(nextTimer);
        boolean areSplitsDue = source != null && System.nanoTime() - splitsDueNs >= 0;
        if (areSplitsDue) {
            splitsDueNs = System.nanoTime() + SPLITS_INTERVAL_NS;
        }
        if (hasSource && splits.isEmpty()) {
            reportHostedSource(watermark, outputs, areSplitsDue, out.u8(HOSTED_SOURCE));
        } else if (areSplitsDue) {
            reportSplits(watermark, outputs.stream().allMatch(Fanout::isIdle), out.flag(true));
        } else {
            out.flag(false);
        }
        return out;
    }

    /** Empty before the first poll, and in batch mode. */
    private Map<String, ?> watermarksBySplit() {
        Object outputs = Fields.getOrNull(Fields.get(source, "eventTimeLogic"), "currentPerSplitOutputs");
        return outputs == null ? Map.of() : Fields.get(Fields.get(outputs, "watermarkMultiplexer"), "watermarkPerOutputId");
    }

    private void reportHostedSource(long watermark, List<Fanout> outputs, boolean areSplitsDue, Out out) {
        if (areSplitsDue) {
            watermarksBySplit().values().forEach(split -> leadingSplit = Math.max(leadingSplit, Fields.<Long>get(split, "watermark")));
        }
        if (watermark > lastWatermark && watermark != Long.MAX_VALUE) {
            lastWatermark = watermark;
            advancedNs = System.nanoTime();
        }
        long leading = Math.max(lastWatermark, leadingSplit);
        boolean isStalled = leading != Long.MIN_VALUE && System.nanoTime() - advancedNs >= STALLED_NS;
        out.i64(leading).flag(isStalled && !outputs.stream().allMatch(Fanout::isIdle));
    }

    private void reportSplits(long watermark, boolean isIdle, Out out) {
        Map<String, ?> bySplit = watermarksBySplit();
        long[] watermarks = splits.stream().mapToLong(id -> Fields.<Long>get(bySplit.get(id), "watermark")).toArray();
        long leading = watermark;
        for (long each : watermarks) {
            leading = Math.max(leading, each);
        }
        int[] holding = IntStream.range(0, isIdle ? 0 : splits.size())
                .filter(i -> watermarks[i] <= watermark && !Fields.<Boolean>get(bySplit.get(splits.get(i)), "idle")).toArray();
        out.i64(leading).i32(holding.length);
        for (int split : holding) {
            String id = splits.get(split);
            out.i32(split).i32(Integer.parseInt(id.substring(id.lastIndexOf('/') + 1)));
        }
    }
}
