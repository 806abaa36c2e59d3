package weir.host;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import org.apache.flink.api.common.operators.MailboxExecutor;
import org.apache.flink.api.connector.source.ReaderInfo;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.connector.source.SourceEvent;
import org.apache.flink.api.connector.source.SourceReaderContext;
import org.apache.flink.api.connector.source.SourceSplit;
import org.apache.flink.api.connector.source.SplitEnumerator;
import org.apache.flink.api.connector.source.SplitEnumeratorContext;
import org.apache.flink.api.connector.source.SplitsAssignment;
import org.apache.flink.core.io.SimpleVersionedSerialization;
import org.apache.flink.metrics.groups.SplitEnumeratorMetricGroup;
import org.apache.flink.metrics.groups.UnregisteredMetricsGroup;
import org.apache.flink.runtime.operators.coordination.OperatorEvent;
import org.apache.flink.runtime.operators.coordination.OperatorEventDispatcher;
import org.apache.flink.runtime.operators.coordination.OperatorEventGateway;
import org.apache.flink.runtime.source.event.AddSplitEvent;
import org.apache.flink.runtime.source.event.NoMoreSplitsEvent;
import org.apache.flink.runtime.source.event.ReaderRegistrationEvent;
import org.apache.flink.runtime.source.event.RequestSplitEvent;
import org.apache.flink.runtime.source.event.SourceEventWrapper;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.SourceOperator;
import org.apache.flink.streaming.api.operators.SourceOperatorFactory;
import org.apache.flink.streaming.runtime.io.DataInputStatus;
import org.apache.flink.util.function.ThrowingRunnable;
import weir.plan.Fields;

/**
 * Runs a Source with a single reader, as all jobs did before 0.16.0. The enumerator and that
 * reader run in the first subtask. Both take the source's parallelism to be 1.
 * The others are spare ({@link Topology}).
 */
final class SplitSource implements Head {
    private final Chain chain;
    private final Fanout output;
    private final Source<Object, SourceSplit, Object> source;
    private final byte[] restored;
    /** Null in the other subtasks. */
    private final SourceOperator<Object, SourceSplit> reader;
    private final MailboxExecutor mailbox;
    /** Events between reader and enumerator. None is left here at a snapshot. */
    private final Deque<ThrowingRunnable<Exception>> events = new ArrayDeque<>();
    private final Context context = new Context();
    private SplitEnumerator<SourceSplit, Object> enumerator;
    private CompletableFuture<?> awaited;
    private boolean isRunning = true;

    @SuppressWarnings("unchecked")
    SplitSource(Chain chain, StreamConfig config, SourceOperatorFactory<Object> factory, Fanout output, byte[] restored) {
        this.chain = chain;
        this.output = output;
        this.restored = restored;
        if (CoordinatorStates.isFormOf(restored)) {
            throw new IncompatibleState("its source was read in parallel, and a single reader cannot continue that; release the program again, without WEIR_READERS=one");
        }
        mailbox = chain.task.getMailboxExecutorFactory().createExecutor(config.getChainIndex());
        source = Fields.get(factory, "source");
        Fields.set(factory, "source", withOneReader(source));
        reader = chain.subtask.index() > 0 ? null
                : (SourceOperator<Object, SourceSplit>) chain.createFirstOperator(config, factory, output, dispatcher(this::sendToEnumerator));
    }

    /** Gives a SourceOperator the gateway for its events. */
    static OperatorEventDispatcher dispatcher(OperatorEventGateway gateway) {
        return ChainTask.implement(OperatorEventDispatcher.class, (method, arguments) -> method.getReturnType() == void.class ? null : gateway);
    }

    /** A reader may divide its rate by the parallelism. The wrapper has no optional interfaces, so the reader keeps its restored splits. */
    private static Source<?, ?, ?> withOneReader(Source<?, ?, ?> source) {
        return ChainTask.implement(Source.class, (method, arguments) -> {
            if (!method.getName().equals("createReader")) {
                return method.invoke(source, arguments);
            }
            return source.createReader(ChainTask.implement(SourceReaderContext.class,
                    (asked, given) -> asked.getName().equals("currentParallelism") ? 1 : asked.invoke(arguments[0], given)));
        });
    }

    @Override
    public void start() throws Exception {
        if (reader == null || chain.hadFinished()) {
            return;
        }
        enumerator = restored == null ? source.createEnumerator(context)
                : source.restoreEnumerator(context, SimpleVersionedSerialization.readVersionAndDeSerialize(source.getEnumeratorCheckpointSerializer(), restored));
        enumerator.start();
    }

    /** A reader's own threads may send events too. */
    private void sendToEnumerator(OperatorEvent event) {
        if (chain.task.isOnChainThread()) {
            events.add(() -> handle(event));
        } else {
            mailbox.execute(() -> sendToEnumerator(event), "event for the enumerator");
        }
    }

    private void handle(OperatorEvent event) {
        if (event instanceof ReaderRegistrationEvent registration) {
            context.readers = Map.of(0, new ReaderInfo(0, registration.location()));
            enumerator.addReader(0);
        } else if (event instanceof RequestSplitEvent request && !context.hasNoMoreSplits) {
            enumerator.handleSplitRequest(0, request.hostName());
        } else if (event instanceof SourceEventWrapper wrapper) {
            enumerator.handleSourceEvent(0, wrapper.getSourceEvent());
        }
    }

    private void deliverEvents() throws Exception {
        while (enumerator != null && !events.isEmpty()) {
            events.remove().run();
        }
    }

    @Override
    public void poll(long startNs, boolean finishesSpare) throws Exception {
        if (reader == null && !finishesSpare) {
            return;
        }
        DataInputStatus status = enumerator == null ? DataInputStatus.END_OF_DATA : DataInputStatus.MORE_AVAILABLE;
        while (isRunning && status == DataInputStatus.MORE_AVAILABLE && Clock.hasTime(startNs)) {
            deliverEvents();
            status = reader.emitNext(output);
            chain.afterRecord();
        }
        if (isRunning && status == DataInputStatus.END_OF_DATA) {
            isRunning = false;
            output.emitFinalWatermark();
            chain.finish();
        }
    }

    @Override
    public boolean hasWork() {
        if (!isRunning || enumerator == null || !events.isEmpty()) {
            return isRunning && reader != null;
        }
        CompletableFuture<?> available = reader.getAvailableFuture();
        if (available != awaited && !available.isDone()) {
            awaited = available;
            available.whenComplete((result, fault) -> chain.engine.wake());
        }
        return available.isDone();
    }

    @Override
    public boolean isRunning() {
        return isRunning;
    }

    @Override
    public void whilePaused(ThrowingRunnable<Exception> action) throws Exception {
        deliverEvents();
        action.run();
    }

    @Override
    public byte[] snapshot(long checkpoint) throws Exception {
        if (enumerator == null) {
            return reader == null ? null : restored;
        }
        return SimpleVersionedSerialization.writeVersionAndSerialize(source.getEnumeratorCheckpointSerializer(), enumerator.snapshotState(checkpoint));
    }

    @Override
    public void notifyComplete(long checkpoint) throws Exception {
        if (enumerator != null) {
            enumerator.notifyCheckpointComplete(checkpoint);
        }
    }

    @Override
    public void close() throws Exception {
        context.worker.shutdownNow();
        if (enumerator != null) {
            enumerator.close();
        }
    }

    private final class Context implements SplitEnumeratorContext<SourceSplit> {
        final ScheduledExecutorService worker = Executors.newSingleThreadScheduledExecutor(work -> new Thread(work, "weir-enumerator"));
        Map<Integer, ReaderInfo> readers = Map.of();
        boolean hasNoMoreSplits;

        @Override
        public SplitEnumeratorMetricGroup metricGroup() {
            return UnregisteredMetricsGroup.createSplitEnumeratorMetricGroup();
        }

        @Override
        public int currentParallelism() {
            return 1;
        }

        @Override
        public Map<Integer, ReaderInfo> registeredReaders() {
            return readers;
        }

        @Override
        public Map<Integer, Map<Integer, ReaderInfo>> registeredReadersOfAttempts() {
            return readers.isEmpty() ? Map.of() : Map.of(0, readers);
        }

        @Override
        public void sendEventToSourceReader(int subtask, SourceEvent event) {
            events.add(() -> reader.handleOperatorEvent(new SourceEventWrapper(event)));
        }

        @Override
        public void sendEventToSourceReader(int subtask, int attempt, SourceEvent event) {
            sendEventToSourceReader(subtask, event);
        }

        @Override
        public void assignSplits(SplitsAssignment<SourceSplit> assignment) {
            for (List<SourceSplit> splits : assignment.assignment().values()) {
                List<SourceSplit> copy = List.copyOf(splits);
                events.add(() -> reader.handleOperatorEvent(new AddSplitEvent<>(copy, source.getSplitSerializer())));
            }
        }

        @Override
        public void signalNoMoreSplits(int subtask) {
            hasNoMoreSplits = true;
            events.add(() -> reader.handleOperatorEvent(new NoMoreSplitsEvent()));
        }

        @Override
        public <T> void callAsync(Callable<T> callable, BiConsumer<T, Throwable> handler) {
            worker.execute(() -> call(callable, handler));
        }

        @Override
        public <T> void callAsync(Callable<T> callable, BiConsumer<T, Throwable> handler, long delayMs, long periodMs) {
            worker.scheduleAtFixedRate(() -> call(callable, handler), delayMs, periodMs, TimeUnit.MILLISECONDS);
        }

        private <T> void call(Callable<T> callable, BiConsumer<T, Throwable> handler) {
            try {
                T result = callable.call();
                runInCoordinatorThread(() -> handler.accept(result, null));
            } catch (Throwable fault) {
                runInCoordinatorThread(() -> handler.accept(null, fault));
            }
        }

        @Override
        public void runInCoordinatorThread(Runnable action) {
            mailbox.execute(action::run, "work of the enumerator");
        }

        @Override
        public void setIsProcessingBacklog(boolean isBacklog) {
            // This is a hint for the checkpoint interval, and changes no result.
        }
    }
}
