package weir.host;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.locks.LockSupport;
import org.apache.flink.api.common.typeutils.TypeSerializer;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.metrics.Counter;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.operators.coordination.OperatorEventDispatcher;
import org.apache.flink.streaming.api.graph.NonChainedOutput;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.graph.StreamEdge;
import org.apache.flink.streaming.api.operators.BoundedOneInput;
import org.apache.flink.streaming.api.operators.CoordinatedOperatorFactory;
import org.apache.flink.streaming.api.operators.SourceOperatorFactory;
import org.apache.flink.streaming.api.operators.StreamOperator;
import org.apache.flink.streaming.api.operators.StreamOperatorFactory;
import org.apache.flink.streaming.api.operators.StreamOperatorFactoryUtil;
import org.apache.flink.streaming.api.operators.StreamTaskStateInitializerImpl;
import org.apache.flink.streaming.runtime.operators.sink.CommitterOperatorFactory;
import org.apache.flink.streaming.runtime.partitioner.StreamPartitioner;
import org.apache.flink.streaming.runtime.tasks.ProcessingTimeService;
import org.apache.flink.util.IOUtils;
import org.apache.flink.util.OutputTag;
import org.apache.flink.util.function.ThrowingConsumer;
import weir.plan.Fields;
import weir.plan.Plan;

/**
 * One subtask of a chain of Flink's operators. It creates them, connects them, and takes them
 * through their life: open, snapshots, finish and close. Only the connection's thread calls it.
 */
final class Chain {
    private static final long QUIESCE_WAIT_NS = 200_000;

    private record Link(StreamOperator<?> operator, OperatorID id, String name, Optional<ProcessingTimeService> timers) {}

    final Subtask subtask;
    final Engine engine;
    final ClassLoader loader;
    final ChainEnvironment environment;
    final ChainTask task;
    final Topology.Spare spare;
    /**
     * A global committer needs each checkpoint from all subtasks, and a finished writer reports none. So in a job
     * that commits, all readers of a source finish between the same two barriers.
     */
    final boolean readersFinishTogether;
    /** Every producer will send a final watermark, or end. */
    final boolean endsAsWhole;
    /** A source's reader may be left without a split ({@link SpareReaders}). */
    final boolean mayBecomeSpare;

    private final Plan.Chain planned;
    private final boolean hasCoordinators;
    private final boolean hasParallelReaders;
    private final OperatorStates states;
    private final KeyedStore keyed;
    private final Map<Integer, StreamConfig> configs = new HashMap<>();
    /** Each operator comes before those that it feeds. */
    private final LinkedList<Link> links = new LinkedList<>();
    private final List<RoutedOutput> routedOutputs = new ArrayList<>();
    private final List<SpareOutput> spareOutputs = new ArrayList<>();
    /** The outputs of the operators that feed no other operator. */
    private final List<Fanout> lastOutputs = new ArrayList<>();
    private final List<Counter> lateCounters = new ArrayList<>();
    private final Progress progress = new Progress();
    private final RenamedStates renamed = new RenamedStates();
    private final List<Engine.Warning> warnings = new CopyOnWriteArrayList<>(); // coordinators add from their threads
    private Head head = new Head() {};
    private Coordination coordination;
    /** The operator that the head drives, or null if it has none. */
    private Link first;
    private long lateRowsTold;
    private long notifiedCheckpoint;
    private long abortedCheckpoint;
    private boolean isSpareNow;
    private boolean hasWoken;
    /** The subtask's watermark when it was first woken, until it has warned of that. */
    private long watermarkWhenWoken = Long.MAX_VALUE;
    private boolean hadFinished;
    private boolean isFinished;
    private boolean isStopped;
    private boolean isClosed;

    Chain(Plan plan, Plan.Chain planned, Subtask subtask, Topology topology, OperatorStates states, Engine engine, ClassLoader loader)
            throws Exception {
        spare = topology.of(subtask.uid(), subtask.index());
        hasCoordinators = topology.hasCoordinators;
        hasParallelReaders = topology.hasParallelReaders;
        readersFinishTogether = hasParallelReaders && subtask.takesCheckpoints()
                && plan.chains().values().stream().anyMatch(chain -> !chain.committers().isEmpty());
        endsAsWhole = topology.isBounded && !topology.hasSpare();
        mayBecomeSpare = hasParallelReaders && !topology.isBounded;
        this.planned = planned;
        this.subtask = subtask;
        this.states = states;
        this.engine = engine;
        this.loader = loader;
        hadFinished = states.hadFinished();
        environment = new ChainEnvironment(plan, planned.name(), subtask, loader, states::restoredFor);
        task = ChainTask.create(environment, engine);
        keyed = new KeyedStore(engine, states.serializers(), new Serializers.Program(task.getExecutionConfig().getSerializerConfig(), loader), plan);
        coordination = new Coordination(this, List.of(), false, states);
        engine.reportBackPressureTo(task.getEnvironment().getMetricGroup().getIOMetricGroup().getSoftBackPressuredTimePerSecond());
    }

    Head head() {
        return head;
    }

    // --- opening ---

    void open() throws Exception {
        try {
            openOperators();
        } catch (Exception fault) {
            throw states.explain(fault);
        }
    }

    private void openOperators() throws Exception {
        StreamConfig config = new StreamConfig(new Configuration(planned.head()));
        configs.putAll(config.getTransitiveChainedTaskConfigsWithSelf(loader));
        configs.values().forEach(each -> each.getConfiguration().setString("checkpointing", String.valueOf(subtask.takesCheckpoints())));
        // A new source must run, although the operators after it had finished.
        hadFinished |= (planned.inputs().isEmpty() ? List.of(config) : configs.values()).stream()
                .anyMatch(each -> states.hadFinishedElsewhere(each.getOperatorID()));
        if (subtask.onlyCommits()) {
            // Operators publish the checkpoint's output when their state is restored. As in Flink, a coordinator does so at its next start.
            for (StreamConfig committer : planned.committers().stream().map(configs::get).filter(each -> !isCoordinated(each)).toList()) {
                createOperator(committer, factoryOf(committer), new Fanout(List.of(), engine), null);
            }
        } else {
            startCoordinators(config);
            head = createHead(config);
        }
        for (Link link : (Iterable<Link>) links::descendingIterator) {
            boolean isPython = PythonOperators.isOne(link.operator);
            if (isPython) {
                PythonOperators.chooseInterpreter(link.operator);
            }
            states.checkKeyedStateIsHere(link.id, link.name);
            states.showIdInFlink(link.id, link.operator);
            renamed.watch(link.operator, states.savedNames(link.id));
            correctPaimon(link.operator, link.name);
            if (subtask.takesCheckpoints()) {
                KafkaTimeouts.fitToBrokers(link.operator, link.name, loader).ifPresent(warnings::add);
            }
            link.operator.initializeState(link == first && BatchSort.isNeeded(config, loader) ? BatchSort.stateInitializer(task.getEnvironment())
                    : new StreamTaskStateInitializerImpl(task.getEnvironment(), keyed.backendOf(link.id, isPython)));
            link.operator.open();
            progress.watch(link.operator);
            if (Fields.getOrNull(link.operator, "numLateRecordsDropped") instanceof Counter counter) {
                lateCounters.add(counter);
            }
        }
        if (spare == Topology.Spare.ALL) {
            for (SpareOutput output : spareOutputs) {
                output.setSpare(true);
            }
        }
        if (!subtask.takesCheckpoints()) {
            checkStateNames();
        }
        head.start();
        environment.metrics.start(engine::wake);
        coordination.noteOpen();
    }

    /** Takes an operator, or the factory of one with a coordinator. */
    void correctPaimon(Object operator, String name) {
        boolean isRestored = !states.isFresh();
        PaimonCommits.correctFilter(operator, !states.areOfThisJob(), () -> {
            if (isRestored) {
                warnings.add(PaimonCommits.unknownVersionOf(name));
            }
        });
    }

    /** True if the operator runs, and has a coordinator. */
    private boolean isCoordinated(StreamConfig config) {
        boolean isReplaced = planned.sinks().containsKey(config.getVertexID())
                || config.isChainStart() && (planned.source() != null || planned.lines() != null || planned.table() != null);
        return !isReplaced && CoordinatedOperatorFactory.class.isAssignableFrom(config.getStreamOperatorFactoryClass(loader));
    }

    private void startCoordinators(StreamConfig headConfig) throws Exception {
        List<StreamConfig> coordinated = configs.values().stream().filter(this::isCoordinated)
                .sorted(Comparator.comparing(StreamConfig::getChainIndex).thenComparing(StreamConfig::getVertexID)).toList();
        boolean hasSource = planned.inputs().isEmpty() && isCoordinated(headConfig);
        if (!hasCoordinators && coordinated.size() > (hasSource ? 1 : 0)) {
            throw new Refusal("one of its operators has a coordinator, which needs a cluster of Weir 0.16.0; finish the upgrade, and submit the job again");
        }
        if (hasSource ? hasParallelReaders : hasCoordinators) {
            states.readInParallel();
            coordination = new Coordination(this, coordinated, hasSource, states);
            environment.provide(coordination.gateway());
            coordination.start(states.restoredCheckpoint());
        }
    }

    private Head createHead(StreamConfig config) throws Exception {
        if (planned.sinks().containsKey(config.getVertexID())) {
            return new RoutedInput(this, null, number -> nativeSink(config), config, planned.inputs());
        }
        Fanout output = createOutput(config);
        if (planned.source() != null) {
            return new KafkaInput(this, config, planned.source(), output);
        }
        if (planned.lines() != null) {
            return new LineInput(this, config, planned.lines(), output);
        }
        if (planned.table() != null) {
            return new TableInput(this, config, planned.table(), output);
        }
        StreamOperatorFactory<Object> factory = factoryOf(config);
        if (factory instanceof SourceOperatorFactory && hasParallelReaders) {
            return new ParallelSource(this, coordination, config, factory, output);
        }
        if (factory instanceof SourceOperatorFactory<Object> source) {
            hadFinished |= subtask.index() == 0 && states.hadFirstFinished(); // the spare subtasks finish a checkpoint later
            return new SplitSource(this, config, source, output, states.restoredHead());
        }
        if (planned.inputs().isEmpty()) {
            return new FunctionSource(this, config, factory, output);
        }
        StreamOperator<?> operator = createFirstOperator(config, factory, output, coordination.dispatcher());
        return new RoutedInput(this, operator, number -> Receiver.of(operator, number), config, planned.inputs());
    }

    /** The engine may take checkpoints although the program has not asked for them, or the other way round. */
    private StreamOperatorFactory<Object> factoryOf(StreamConfig config) {
        StreamOperatorFactory<Object> factory = config.getStreamOperatorFactory(loader);
        if (CommitterOperatorFactory.class.isInstance(factory)) {
            Fields.set(factory, "isCheckpointingEnabled", subtask.takesCheckpoints());
            Fields.set(factory, "isBatchMode", false);
        }
        return factory;
    }

    /** For the head, after the output was created. */
    StreamOperator<?> createFirstOperator(
            StreamConfig config, StreamOperatorFactory<Object> factory, Fanout output, OperatorEventDispatcher events) {
        StreamOperator<?> operator = createOperator(config, factory, output, events);
        first = links.getFirst();
        progress.countRecordsOf(output);
        return operator;
    }

    private StreamOperator<?> createOperator(
            StreamConfig config, StreamOperatorFactory<Object> factory, Fanout output, OperatorEventDispatcher events) {
        Tuple2<StreamOperator<Object>, Optional<ProcessingTimeService>> created =
                StreamOperatorFactoryUtil.createOperator(factory, task, config, output, events);
        links.addFirst(new Link(created.f0, config.getOperatorID(), config.getOperatorName(), created.f1));
        return created.f0;
    }

    /** Creates all operators downstream of this one. */
    @SuppressWarnings("unchecked")
    private Fanout createOutput(StreamConfig config) throws Exception {
        List<Fanout.Branch> branches = new ArrayList<>();
        for (NonChainedOutput edge : config.getOperatorNonChainedOutputs(loader)) {
            RoutedOutput routed = new RoutedOutput(engine, subtask, planned.ports().get(edge.getDataSetId().toString()),
                    (StreamPartitioner<Object>) edge.getPartitioner(), serializerOf(config, edge.getOutputTag()));
            routedOutputs.add(routed);
            branches.add(new Fanout.Branch(edge.getOutputTag(), null, guardTime(routed)));
        }
        boolean feedsOperator = false;
        for (StreamEdge edge : config.getChainedOutputs(loader)) {
            StreamConfig next = configs.get(edge.getTargetId());
            OutputTag<?> tag = edge.getOutputTag();
            if (planned.sinks().containsKey(next.getVertexID())) {
                branches.add(new Fanout.Branch(tag, null, nativeSink(next)));
                continue;
            }
            feedsOperator = true;
            Receiver receiver = Receiver.of(createOperator(next, factoryOf(next), createOutput(next), coordination.dispatcher()), 0);
            branches.add(new Fanout.Branch(tag, task.getExecutionConfig().isObjectReuseEnabled() ? null : serializerOf(config, tag), receiver));
        }
        Fanout output = new Fanout(branches, engine);
        if (!feedsOperator) {
            lastOutputs.add(output);
        }
        return output;
    }

    private Receiver nativeSink(StreamConfig config) {
        Plan.NativeSink sink = planned.sinks().get(config.getVertexID());
        if (sink.files() != null) {
            return new BucketOutput(this, sink);
        }
        return sink.table() != null ? guardTime(new TableOutput(this, sink)) : new NativeOutput(this, sink);
    }

    private Receiver guardTime(Receiver output) {
        if (spare == Topology.Spare.NONE && !mayBecomeSpare) {
            return output;
        }
        SpareOutput guarded = new SpareOutput(output, spare != Topology.Spare.NONE);
        spareOutputs.add(guarded);
        return guarded;
    }

    TypeSerializer<Object> serializerOf(StreamConfig config, OutputTag<?> tag) {
        return tag == null ? config.getTypeSerializerOut(loader) : config.getTypeSerializerSideOut(tag, loader);
    }

    // --- between records ---

    /** No operator holds a reference to a state here, so the cache may be evicted. */
    void afterRecord() throws Exception {
        if (task.hasMail() && !isFinished && !isStopped) {
            task.runOneMail();
        }
        keyed.afterRecord();
        engine.noteProgress();
    }

    void poll(long startNs, boolean finishesSpare, boolean hasEvents, long abortedEngineCheckpoint) throws Exception {
        if (abortedEngineCheckpoint > 0) {
            notifyAborted(states.checkpointOf(abortedEngineCheckpoint));
        }
        coordination.serve(hasEvents);
        head.poll(startNs, finishesSpare);
    }

    void runMails(long startNs) throws Exception {
        boolean hasRun = !isClosed && !isStopped;
        while (hasRun) {
            hasRun = task.runOneMail() && Clock.hasTime(startNs);
            keyed.afterRecord();
        }
        if (!isStopped) {
            coordination.serve(false);
        }
    }

    /** The subtask's reader has no split, or all its producers are spare; or that has ended. */
    void setSpare(boolean isSpare) throws Exception {
        if (mayBecomeSpare && isSpare != isSpareNow) {
            isSpareNow = isSpare;
            for (SpareOutput output : spareOutputs) {
                output.setSpare(isSpare);
            }
        }
    }

    /** A spare reader has got a split. That matters if the job uses event time: in a query, or if the watermark now rises. */
    void wake() throws Exception {
        if (isSpareNow && !hasWoken) {
            hasWoken = true;
            watermarkWhenWoken = watermark();
            warnOfWaking(Engine.Warning.Kind.IDLE_READER_OF_QUERY);
        }
        setSpare(false);
    }

    private void warnOfWaking(Engine.Warning.Kind kind) {
        warnings.add(new Engine.Warning(kind, "step \"" + planned.name()
                + "\": a reader was marked idle since it had no split, and has got one now. Event time has not waited for it, so its older records are late"));
    }

    private long watermark() {
        return lastOutputs.stream().mapToLong(Fanout::watermark).min().orElse(Long.MIN_VALUE);
    }

    void addSplits(boolean areComplete, List<String> ids) throws Exception {
        head.addSplits(areComplete, ids);
        if (planned.lines() == null) { // files have no partitions to report
            progress.addSplits(ids);
        }
    }

    private void checkStateNames() {
        links.forEach(link -> renamed.check(link.operator, link.name, warnings));
    }

    Engine.Status status() {
        long watermark = watermark();
        if (watermark > watermarkWhenWoken && watermark < Long.MAX_VALUE) {
            watermarkWhenWoken = Long.MAX_VALUE;
            warnOfWaking(Engine.Warning.Kind.IDLE_READER_ASSIGNED);
        }
        states.serializers().moveWarningsTo(warnings);
        List<Engine.Warning> newWarnings = List.copyOf(warnings);
        warnings.removeAll(newWarnings);
        long lateRows = lateCounters.stream().mapToLong(Counter::getCount).sum() - lateRowsTold;
        lateRowsTold += lateRows;
        // To the engine the maximal watermark means that no row follows, but finish() may still emit some.
        long told = isFinished ? Long.MAX_VALUE : watermark == Long.MAX_VALUE ? Long.MIN_VALUE : watermark;
        boolean hasWork = !isClosed && (task.hasMail() || head.hasWork() || coordination.hasWork());
        return new Engine.Status(told, hasWork, head.isRunning() || coordination.keepsTask(), spare == Topology.Spare.ALL,
                (int) lateRows, environment.metrics.appendIfDue(progress.report(watermark, lastOutputs)), newWarnings);
    }

    // --- checkpoints ---

    byte[] snapshot(long engineCheckpoint) throws Exception {
        OperatorStates.Snapshot snapshot = states.beginSnapshot(engineCheckpoint, loader);
        coordination.beforeSnapshot(snapshot.checkpoint(), engineCheckpoint);
        head.finishIfDue();
        if (first != null) {
            head.whilePaused(() -> addTo(snapshot, first));
        }
        for (Link link : links) {
            if (link != first) {
                addTo(snapshot, link);
            }
        }
        keyed.flush();
        checkStateNames();
        byte[] coordinators = coordination.snapshot(snapshot.checkpoint());
        return snapshot.finish(isFinished || hadFinished, coordinators != null ? coordinators : head.snapshot(snapshot.checkpoint()));
    }

    private static void addTo(OperatorStates.Snapshot snapshot, Link link) throws Exception {
        link.operator.prepareSnapshotPreBarrier(snapshot.checkpoint());
        PaimonCommits.assignEarlyEnds(link.operator, snapshot.checkpoint());
        snapshot.add(link.id, link.operator);
    }

    void notifyComplete(long engineCheckpoint) throws Exception {
        long checkpoint = states.checkpointOf(engineCheckpoint);
        if (checkpoint <= notifiedCheckpoint) {
            return;
        }
        notifiedCheckpoint = checkpoint;
        notifyAll(operator -> {
            operator.notifyCheckpointComplete(checkpoint);
            GlobalCommits.skipMissingReports(operator);
        });
        head.notifyComplete(checkpoint);
        coordination.notifyComplete(checkpoint);
    }

    /** Of several checkpoints that were aborted in a row, the operators may hear only of the last. */
    private void notifyAborted(long checkpoint) throws Exception {
        if (checkpoint <= Math.max(abortedCheckpoint, notifiedCheckpoint)) {
            return;
        }
        abortedCheckpoint = checkpoint;
        notifyAll(operator -> operator.notifyCheckpointAborted(checkpoint));
        coordination.notifyAborted(checkpoint);
    }

    private void notifyAll(ThrowingConsumer<StreamOperator<?>, Exception> notification) throws Exception {
        for (Link link : (Iterable<Link>) links::descendingIterator) {
            if (link == first) {
                head.whilePaused(() -> notification.accept(link.operator));
            } else {
                notification.accept(link.operator);
            }
        }
    }

    // --- ending ---

    /** The job ends with this checkpoint. Only what its notification emits still flows, and only to other chains. */
    void stop(long engineCheckpoint) throws Exception {
        isStopped = true;
        engine.dropNativeRows();
        notifyComplete(engineCheckpoint);
    }

    boolean isStopped() {
        return isStopped;
    }

    /** True if the operators had finished before the restored checkpoint, and must not do so again. */
    boolean hadFinished() {
        return hadFinished;
    }

    /** A job from the savepoint of a finished one may get further input. */
    void noteInput() {
        hadFinished = false;
    }

    /** The first operator's input has ended. Finishes the operators in order, and tells the consumers. */
    void finish() throws Exception {
        for (Link link : links) {
            if (link != first && !hadFinished && link.operator instanceof BoundedOneInput bounded) {
                bounded.endInput();
            }
            awaitTimers(link);
            if (!hadFinished) {
                link.operator.finish();
            }
        }
        isFinished = true;
        checkStateNames();
        for (RoutedOutput output : routedOutputs) {
            output.end();
        }
        coordination.noteFinished();
    }

    /** As in Flink, processing-time timers that have not begun to fire are dropped. */
    private void awaitTimers(Link link) throws Exception {
        CompletableFuture<Void> quiesced = link.timers.map(ProcessingTimeService::quiesce).orElse(CompletableFuture.completedFuture(null));
        while (!quiesced.isDone()) {
            if (!task.runOneMail()) {
                LockSupport.parkNanos(QUIESCE_WAIT_NS);
            }
        }
    }

    void close() throws Exception {
        if (isClosed) {
            return;
        }
        isClosed = true;
        coordination.disconnect();
        List<AutoCloseable> parts = new ArrayList<>(List.of(progress::close, head::close, environment.metrics::close));
        links.forEach(link -> parts.add(link.operator::close));
        parts.add(coordination::close);
        parts.add(() -> task.cleanUp(null));
        parts.add(environment::close);
        parts.add(engine::finishPrinting);
        IOUtils.closeAll(parts);
    }
}
