package weir.host;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.RunnableFuture;
import org.apache.flink.runtime.checkpoint.CheckpointOptions;
import org.apache.flink.runtime.checkpoint.OperatorSubtaskState;
import org.apache.flink.runtime.checkpoint.PrioritizedOperatorSubtaskState;
import org.apache.flink.runtime.checkpoint.RoundRobinOperatorStateRepartitioner;
import org.apache.flink.runtime.checkpoint.StateObjectCollection;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.state.BackendBuildingException;
import org.apache.flink.runtime.state.OperatorStateBackend;
import org.apache.flink.runtime.state.OperatorStateHandle;
import org.apache.flink.runtime.state.OperatorStateHandle.Mode;
import org.apache.flink.runtime.state.OperatorStateHandle.StateMetaInfo;
import org.apache.flink.runtime.state.OperatorStreamStateHandle;
import org.apache.flink.runtime.state.SnapshotResult;
import org.apache.flink.runtime.state.StateObject;
import org.apache.flink.runtime.state.memory.ByteStreamStateHandle;
import org.apache.flink.runtime.state.memory.MemCheckpointStreamFactory;
import org.apache.flink.streaming.api.operators.OperatorSnapshotFutures;
import org.apache.flink.streaming.api.operators.SourceOperator;
import org.apache.flink.streaming.api.operators.StreamOperator;
import org.apache.flink.util.ExceptionUtils;
import org.apache.flink.util.InstantiationUtil;
import org.apache.flink.util.StateMigrationException;
import weir.plan.ChainReport;
import weir.plan.Fields;

/**
 * A subtask's state that has no key: its *part* of a checkpoint. It has the list and broadcast states
 * of Flink's operators, which Flink's own code writes and redistributes. The format is in
 * docs/internals/hosted-chains.md.
 */
final class OperatorStates {
    private static final int VERSION = 1;
    private static final int BYTES_MAX = 48 << 20;
    private static final int REPORTED_TYPES_BYTES_MAX = 1 << 20;

    /**
     * @param hasAll false if only this subtask's own part was restored
     * @param handles by saved subtask; null where the operator has written nothing
     */
    private record Restored(boolean isOfFirstSubtask, boolean hasAll, OperatorStateHandle[] handles) {}

    private final Subtask subtask;
    private final boolean hasParts;
    private final Map<String, Restored> restored = new HashMap<>();
    private final Serializers serializers = new Serializers();
    private final Map<String, ChainReport.OperatorState> reported = new HashMap<>();
    /** The quoted names of the states of the operator that was restored last. */
    private final Set<String> restoredNames = new TreeSet<>();
    /** The serializers of the keyed state of other saved chains, which stays behind. */
    private final Serializers foreignSerializers = new Serializers();
    /** By the id of each operator of those chains: whether all its subtasks had finished. */
    private final Map<String, Boolean> foreignEnds = new HashMap<>();
    /** By the id of an operator, the other one that it had in Flink's job. */
    private final Map<String, String> idsInFlink = new TreeMap<>();
    private byte[] restoredHead;
    private long restoredCheckpoint;
    /** Flink's sinks need checkpoint ids that keep rising, but a job from a savepoint counts from 1 again. */
    private long idOffset;
    private boolean areOfThisJob;
    private boolean hadFinished;
    private boolean hadFirstFinished;
    private boolean readsInParallel;

    /**
     * The engine gives the offset when the job starts from a savepoint. Afterwards the parts have it. The foreign
     * parts are those of the other saved chains from which operators have moved to this one.
     */
    OperatorStates(Subtask subtask, long idOffset, List<Subtask.Part> parts, List<Subtask.Part> foreignParts) {
        this.idOffset = idOffset;
        this.subtask = subtask;
        hasParts = !parts.isEmpty();
        hadFinished = hasParts;
        parts.forEach(part -> read(part, false, parts.size() == part.parallelism()));
        foreignParts.forEach(part -> read(part, true, true));
        serializers.unkeyedRecords().putAll(foreignSerializers.unkeyedRecords());
    }

    private void read(Subtask.Part part, boolean isForeign, boolean hasAll) {
        In in = new In(0, part.bytes());
        if (in.u8() != VERSION) {
            throw new Refusal("its state was written by a newer release of Weir");
        }
        boolean isOfThisJob = in.text().equals(subtask.jobId());
        areOfThisJob = isOfThisJob;
        long offset = in.i64();
        restoredCheckpoint = in.i64();
        idOffset = Math.max(idOffset, isOfThisJob ? offset : restoredCheckpoint);
        boolean isFinished = in.u8() != 0;
        byte[] head = in.item();
        if (!isForeign && (part.parallelism() != subtask.parallelism() || part.subtask() == subtask.index())) {
            hadFinished &= isFinished;
        }
        if (!isForeign && part.subtask() == 0) { // an operator with a coordinator begins its chain, and so never moves
            hadFirstFinished = isFinished;
            restoredHead = head;
        }
        (isForeign ? foreignSerializers : serializers).read(in);
        for (int left = in.i32(); left > 0; left--) {
            String id = in.text();
            boolean isOfFirstSubtask = in.u8() != 0;
            if (isForeign) {
                foreignEnds.merge(id, isFinished, Boolean::logicalAnd);
            }
            restored.computeIfAbsent(id, key -> new Restored(isOfFirstSubtask, hasAll, new OperatorStateHandle[part.parallelism()]))
                    .handles[part.subtask()] = readHandle(id + "/" + part.subtask(), in);
        }
        while (in.at < in.data.length) {
            idsInFlink.put(in.text(), in.text());
        }
    }

    private static OperatorStateHandle readHandle(String name, In in) {
        Map<String, StateMetaInfo> states = new HashMap<>();
        for (int left = in.i32(); left > 0; left--) {
            String state = in.text();
            Mode mode = Mode.valueOf(in.text());
            states.put(state, new StateMetaInfo(Arrays.stream(in.ints()).asLongStream().toArray(), mode));
        }
        byte[] bytes = in.bytes();
        return states.isEmpty() ? null : new OperatorStreamStateHandle(states, new ByteStreamStateHandle(name, bytes));
    }

    // --- a savepoint of Flink ---

    /** True if the job has neither a checkpoint nor a savepoint of Weir to restore. */
    boolean isFresh() {
        return !hasParts && idOffset == 0;
    }

    /** `isFinished`: all the chain's operators had finished before Flink's checkpoint. */
    void continueFlinkJob(long checkpoint, boolean isFinished, byte[] head) {
        restoredHead = head;
        restoredCheckpoint = idOffset = checkpoint;
        hadFinished = hadFirstFinished = isFinished;
    }

    /** The handles are in memory, and there is one for each of Flink's subtasks. */
    void adopt(OperatorID operator, String idInFlink, OperatorStateHandle[] handles) {
        if (!idInFlink.equals(operator.toHexString())) {
            idsInFlink.put(operator.toHexString(), idInFlink);
        }
        restored.put(operator.toHexString(), new Restored(false, true, handles));
    }

    // --- restoring ---

    /** False if the job has begun from nothing or from a savepoint, and has no checkpoint yet. */
    boolean areOfThisJob() {
        return areOfThisJob;
    }

    boolean hadFinished() {
        return hadFinished;
    }

    /** True if this chain is new, and the operator had finished in another. */
    boolean hadFinishedElsewhere(OperatorID operator) {
        return !hasParts && foreignEnds.getOrDefault(operator.toHexString(), false);
    }

    boolean hadFirstFinished() {
        return hadFirstFinished;
    }

    Serializers serializers() {
        return serializers;
    }

    /** The state of the first subtask's head, or null. */
    byte[] restoredHead() {
        return restoredHead;
    }

    /** Only reinterpretAsKeyedStream lets a keyed operator be in a chain that is not named after it. */
    void checkKeyedStateIsHere(OperatorID operator, String name) {
        if (!foreignSerializers.namesBetween(operator.toHexString() + "/", "/key").isEmpty()) {
            throw new IncompatibleState("its keyed operator \"" + name + "\" has moved to another chain, and keyed state cannot follow it; "
                    + "keep the same stateful operator first in its chain, or give it another uid to start without its state");
        }
    }

    /** An operator may have written its id into another system, as Iceberg's committer does, and must find it there again. */
    void showIdInFlink(OperatorID id, StreamOperator<?> operator) {
        String inFlink = idsInFlink.get(id.toHexString());
        Object context = inFlink == null ? null : Fields.getOrNull(operator, "runtimeContext");
        if (context != null) {
            Fields.set(context, "operatorUniqueID", inFlink);
        }
    }

    long restoredCheckpoint() {
        return restoredCheckpoint;
    }

    /** From now on a source's splits belong to each subtask, and not to the first. */
    void readInParallel() {
        readsInParallel = true;
    }

    long checkpointOf(long engineCheckpoint) {
        return engineCheckpoint + idOffset;
    }

    /** The names of an operator's restored states, if the job began at a savepoint. Call it before the operator is restored. */
    Set<String> savedNames(OperatorID operator) {
        Set<String> names = new TreeSet<>();
        Restored found = restored.get(operator.toHexString());
        if (idOffset > 0 && found != null) {
            names.addAll(serializers.namesBetween(operator.toHexString() + "/state/", "/key"));
            Arrays.stream(found.handles).filter(Objects::nonNull).forEach(handle -> names.addAll(handle.getStateNameToPartitionOffsets().keySet()));
        }
        return names;
    }

    PrioritizedOperatorSubtaskState restoredFor(OperatorID operator) {
        Restored found = restored.remove(operator.toHexString());
        restoredNames.clear();
        if (found == null) {
            return PrioritizedOperatorSubtaskState.emptyNotRestored();
        }
        Arrays.stream(found.handles).filter(Objects::nonNull)
                .forEach(handle -> handle.getStateNameToPartitionOffsets().keySet().forEach(name -> restoredNames.add('"' + name + '"')));
        Arrays.stream(found.handles).filter(Objects::nonNull).findFirst().ifPresent(handle -> keepHeader(operator, handle));
        OperatorSubtaskState state = OperatorSubtaskState.builder().setManagedOperatorState(new StateObjectCollection<>(share(found))).build();
        return new PrioritizedOperatorSubtaskState.Builder(state, List.of(), restoredCheckpoint).build();
    }

    /** Replaces Flink's exceptions for operator state that does not fit, since they do not name the state. */
    Exception explain(Exception fault) {
        boolean isUnreadable = ExceptionUtils.findThrowable(fault, BackendBuildingException.class).isPresent();
        if (restoredNames.isEmpty() || !isUnreadable && ExceptionUtils.findThrowable(fault, StateMigrationException.class).isEmpty()) {
            return fault;
        }
        Throwable root = ExceptionUtils.findThrowable(fault, each -> each.getCause() == null).orElse(fault);
        if (root instanceof IncompatibleState known) {
            return known;
        }
        return new IncompatibleState("its operator state " + String.join(" or ", restoredNames)
                + (isUnreadable ? " cannot be read: " + root : " has a type that cannot read the stored one; undo that change, or rename the state"));
    }

    /** This subtask's share of an operator's state. */
    private List<OperatorStateHandle> share(Restored found) {
        List<List<OperatorStateHandle>> bySubtask = new ArrayList<>();
        for (OperatorStateHandle handle : found.handles) {
            bySubtask.add(handle == null ? List.of() : List.of(handle));
        }
        if (found.isOfFirstSubtask && readsInParallel && found.hasAll) {
            return RoundRobinOperatorStateRepartitioner.INSTANCE.repartitionState(bySubtask.subList(0, 1), 1, subtask.parallelism()).get(subtask.index());
        }
        if (found.isOfFirstSubtask) {
            return bySubtask.get(0);
        }
        if (found.hasAll) {
            return RoundRobinOperatorStateRepartitioner.INSTANCE.repartitionState(bySubtask, bySubtask.size(), subtask.parallelism()).get(subtask.index());
        }
        OperatorStateHandle own = found.handles[subtask.index()];
        if (own != null && own.getStateNameToPartitionOffsets().values().stream().anyMatch(state -> state.getDistributionMode() == Mode.UNION)) {
            throw new Refusal("it has union state, which was not foreseen when the job was planned");
        }
        return bySubtask.get(subtask.index());
    }

    /** Flink writes the serializers' snapshots before the first value. */
    private void keepHeader(OperatorID operator, OperatorStateHandle handle) {
        Map<String, StateMetaInfo> states = handle.getStateNameToPartitionOffsets();
        byte[] bytes = handle.getDelegateStateHandle().asBytesIfInMemory().orElseThrow();
        long end = states.values().stream().flatMapToLong(state -> Arrays.stream(state.getOffsets())).min().orElse(bytes.length);
        reported.put(operator.toHexString(), new ChainReport.OperatorState(new TreeSet<>(states.keySet()), Arrays.copyOf(bytes, (int) end)));
    }

    /** A serialized {@link ChainReport}. Types that would crowd out other jobs' reports are left out. */
    byte[] report(byte[] accumulators) throws IOException {
        byte[] whole = InstantiationUtil.serializeObject(new ChainReport(subtask.uid(), serializers.snapshots(), reported, accumulators));
        return whole.length - (accumulators == null ? 0 : accumulators.length) <= REPORTED_TYPES_BYTES_MAX ? whole
                : InstantiationUtil.serializeObject(new ChainReport(subtask.uid(), Map.of(), Map.of(), accumulators));
    }

    Snapshot beginSnapshot(long engineCheckpoint, ClassLoader loader) {
        serializers.unkeyedRecords().clear();
        return new Snapshot(checkpointOf(engineCheckpoint), loader);
    }

    final class Snapshot {
        private final long checkpoint;
        private final ClassLoader loader;
        private final Out operators = new Out();
        private final Out ids = new Out();
        private int count;

        private Snapshot(long checkpoint, ClassLoader loader) {
            this.loader = loader;
            this.checkpoint = checkpoint;
        }

        long checkpoint() {
            return checkpoint;
        }

        void add(OperatorID id, StreamOperator<?> operator) throws Exception {
            OperatorStateBackend backend = UnkeyedClasses.backendOf(operator);
            List<ByteBuffer> subclasses = UnkeyedClasses.describe(backend);
            CheckpointOptions options = CheckpointOptions.forCheckpointWithDefaultLocation();
            MemCheckpointStreamFactory streams = new MemCheckpointStreamFactory(BYTES_MAX);
            OperatorSnapshotFutures futures = operator.snapshotState(checkpoint, System.currentTimeMillis(), options, streams);
            if (resultOf(futures.getKeyedStateRawFuture()) != null || resultOf(futures.getOperatorStateRawFuture()) != null) {
                throw new Refusal("its operator %s writes raw state, which Weir does not support; use managed state",
                        operator.getClass().getSimpleName());
            }
            operators.text(id.toHexString()).flag(operator instanceof SourceOperator && !readsInParallel);
            OperatorStateHandle handle = resultOf(futures.getOperatorStateManagedFuture());
            if (!subclasses.equals(UnkeyedClasses.describe(backend))) {
                handle = resultOf(backend.snapshot(checkpoint, System.currentTimeMillis(), streams, options));
            }
            new UnkeyedClasses(serializers, id, loader).recordKryoClasses(backend);
            writeHandle(handle);
            if (handle != null) {
                keepHeader(id, handle);
            }
            if (idsInFlink.containsKey(id.toHexString())) {
                ids.text(id.toHexString()).text(idsInFlink.get(id.toHexString()));
            }
            count++;
        }

        private void writeHandle(OperatorStateHandle handle) throws IOException {
            Map<String, StateMetaInfo> states = handle == null ? Map.of() : handle.getStateNameToPartitionOffsets();
            operators.i32(states.size());
            states.forEach((name, state) -> {
                operators.text(name).text(state.getDistributionMode().name()).i32(state.getOffsets().length);
                Arrays.stream(state.getOffsets()).forEach(offset -> operators.i32(Math.toIntExact(offset)));
            });
            operators.bytes(handle == null ? new byte[0] : handle.getDelegateStateHandle().asBytesIfInMemory().orElseThrow());
        }

        byte[] finish(boolean isFinished, byte[] head) throws IOException {
            Out out = new Out().u8(VERSION).text(subtask.jobId()).i64(idOffset).i64(checkpoint).flag(isFinished);
            serializers.write(out.flag(head == null).bytes(head == null ? new byte[0] : head));
            return out.i32(count).raw(operators).raw(ids).copy();
        }
    }

    private static <T extends StateObject> T resultOf(RunnableFuture<SnapshotResult<T>> future) throws Exception {
        future.run();
        return future.get().getJobManagerOwnedSnapshot();
    }
}
