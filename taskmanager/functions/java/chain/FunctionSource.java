package weir.host;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.flink.api.common.io.InputFormat;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.io.InputSplit;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.InputFormatOperatorFactory;
import org.apache.flink.streaming.api.operators.StreamOperatorFactory;
import org.apache.flink.streaming.api.operators.StreamSource;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.streamrecord.LatencyMarker;
import org.apache.flink.streaming.runtime.streamrecord.RecordAttributes;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import org.apache.flink.util.OutputTag;
import org.apache.flink.util.function.ThrowingRunnable;

/**
 * Runs a SourceFunction on its own thread. What it emits waits in a bounded queue for the chain's thread.
 *
 * <p>The function may hold its checkpoint lock while it waits for room in that queue. So a third thread
 * takes the lock for a snapshot, and puts a marker into the queue, up to which the chain reads on.
 */
@SuppressWarnings("deprecation")
final class FunctionSource implements Head {
    private static final int QUEUED_MAX = 1024;
    private static final long CANCEL_WAIT_MS = 1000;
    private static final Object END = new Object();

    /** Ends what was emitted before an action under the lock. The fault is null if that has succeeded. */
    private record Marker(Throwable fault) {}

    private final Chain chain;
    private final Fanout output;
    private final StreamSource<Object, ?> operator;
    private final TypeSerializer<Object> copier;
    private final Object checkpointLock = new Object();
    private final BlockingQueue<Object> queue = new ArrayBlockingQueue<>(QUEUED_MAX);
    private final Deque<Object> taken = new ArrayDeque<>();
    private final ExecutorService locker = Executors.newSingleThreadExecutor(work -> new Thread(work, "weir-source-lock"));
    private Thread thread;
    /** True while the chain's thread need not be woken. */
    private volatile boolean isAwake;
    private boolean hasReturned;
    private boolean isRunning = true;

    @SuppressWarnings("unchecked")
    FunctionSource(Chain chain, StreamConfig config, StreamOperatorFactory<Object> factory, Fanout output) throws Exception {
        this.chain = chain;
        this.output = output;
        copier = chain.serializerOf(config, null);
        if (factory instanceof InputFormatOperatorFactory) {
            provideSplits(config.<InputFormatOperatorFactory<Object>>getStreamOperatorFactory(chain.loader).getInputFormat());
        }
        operator = (StreamSource<Object, ?>) chain.createFirstOperator(config, factory, output, null);
    }

    /** Each subtask lists all splits with its own copy of the format, and takes its share. */
    private void provideSplits(InputFormat<Object, InputSplit> format) throws Exception {
        format.configure(new Configuration());
        InputSplit[] all = format.createInputSplits(chain.subtask.parallelism());
        Deque<InputSplit> own = new ArrayDeque<>();
        for (int i = chain.subtask.index(); i < all.length; i += chain.subtask.parallelism()) {
            own.add(all[i]);
        }
        chain.environment.provide(loader -> own.poll());
    }

    @Override
    public void start() {
        hasReturned = chain.hadFinished();
        if (!hasReturned) {
            thread = new Thread(this::run, "weir-source");
            thread.start();
        }
    }

    private void run() {
        try {
            operator.run(checkpointLock, new Enqueuer(), null);
            enqueue(END);
        } catch (Throwable fault) {
            chain.task.fail(fault);
        }
    }

    private void enqueue(Object element) {
        try {
            queue.put(element);
        } catch (InterruptedException e) {
            throw Faults.<RuntimeException>rethrow(e);
        }
        if (!isAwake) {
            isAwake = true;
            chain.engine.wake();
        }
    }

    @Override
    public void poll(long startNs, boolean finishesSpare) throws Exception {
        while (!hasReturned && Clock.hasTime(startNs) && (!taken.isEmpty() || queue.drainTo(taken) > 0)) {
            deliver(taken.remove());
            chain.afterRecord();
        }
        if (hasReturned && isRunning) {
            isRunning = false;
            output.emitFinalWatermark();
            chain.finish();
        }
    }

    @SuppressWarnings("unchecked")
    private void deliver(Object element) {
        if (element instanceof StreamRecord) {
            output.collect((StreamRecord<Object>) element);
        } else if (element instanceof Watermark watermark) {
            output.emitWatermark(watermark);
        } else if (element instanceof WatermarkStatus status) {
            output.emitWatermarkStatus(status);
        } else {
            hasReturned = true;
        }
    }

    @Override
    public boolean hasWork() {
        isAwake = false;
        return isRunning && (hasReturned || !taken.isEmpty() || !queue.isEmpty());
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }

    @Override
    public void whilePaused(ThrowingRunnable<Exception> action) throws Exception {
        locker.execute(() -> {
            synchronized (checkpointLock) {
                try {
                    action.run();
                    enqueue(new Marker(null));
                } catch (Throwable fault) {
                    enqueue(new Marker(fault));
                }
            }
        });
        while (true) {
            Object element = taken.isEmpty() ? queue.take() : taken.remove();
            if (element instanceof Marker marker) {
                if (marker.fault != null) {
                    throw Faults.<Exception>rethrow(marker.fault);
                }
                return;
            }
            if (!chain.isStopped()) { // a job from the savepoint emits these elements again
                deliver(element);
            }
        }
    }

    @Override
    public void close() throws InterruptedException {
        locker.shutdownNow();
        if (thread != null && !hasReturned) {
            operator.cancel();
            thread.interrupt();
            thread.join(CANCEL_WAIT_MS);
        }
    }

    /** The function's threads call this, while they hold the checkpoint lock. */
    private final class Enqueuer implements ChainOutput {
        /** The function may change its object as soon as this returns. */
        @Override
        public void collect(StreamRecord<Object> record) {
            enqueue(record.copy(copier.copy(record.getValue())));
        }

        @Override
        public void emitRecord(StreamRecord<Object> record) {
            collect(record);
        }

        @Override
        public <X> void collect(OutputTag<X> tag, StreamRecord<X> record) {
            throw new UnsupportedOperationException("a source has no side outputs");
        }

        @Override
        public void emitWatermark(Watermark watermark) {
            enqueue(watermark);
        }

        @Override
        public void emitWatermarkStatus(WatermarkStatus status) {
            enqueue(status);
        }

        @Override
        public void emitLatencyMarker(LatencyMarker marker) {
            // Latency tracking is switched off.
        }

        @Override
        public void emitRecordAttributes(RecordAttributes attributes) {
            // As in Fanout.
        }

        @Override
        public void close() {
            // The chain is finished when run() returns.
        }
    }
}
