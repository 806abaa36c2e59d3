package weir.host;

import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Objects;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.operators.coordination.CoordinationRequestHandler;
import org.apache.flink.runtime.operators.coordination.CoordinationResponse;
import org.apache.flink.runtime.operators.coordination.OperatorCoordinator;
import org.apache.flink.runtime.operators.coordination.OperatorEvent;
import org.apache.flink.runtime.source.event.AddSplitEvent;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.CoordinatedOperatorFactory;
import org.apache.flink.util.IOUtils;
import org.apache.flink.util.SerializedThrowable;
import weir.host.Letter.Kind;

/**
 * Runs the OperatorCoordinators of a chain, such as a source's, in its subtask 0. The chain's thread calls
 * them, as the main thread of Flink's JobManager would. They answer from any thread.
 *
 * <p>The first subtask that reaches a barrier makes them take that checkpoint. At the moment when a coordinator
 * has its state, all subtasks are sent a marker, which divides the events before the checkpoint from those after it.
 */
final class Coordinators {
    private final Chain chain;
    private final Post post;
    private final List<StreamConfig> operators;
    private final boolean hasSource;
    private final int attempt;
    /** By the operator's position. That of a source whose input had ended is null. */
    private final List<OperatorCoordinator> running = new ArrayList<>();
    private final CoordinatorStates restored;

    /** Null unless a source's coordinator runs. */
    private SpareReaders spareReaders;
    private int opened;
    private int ended;
    private int finished;
    /** Checkpoints wait until all subtasks are open, since a reader may hand its restored splits back. */
    private final NavigableSet<Long> requested = new TreeSet<>();
    private long begun;
    /** By subtask: the newest checkpoint before which it will send no more requests. */
    private final long[] passed;

    // These are guarded by this object, which also orders the letters for all subtasks.
    private boolean haveAllEnded;
    private final NavigableMap<Long, CoordinatorStates> taken = new TreeMap<>();

    /** A source is the first of the operators. */
    Coordinators(Chain chain, Post post, List<StreamConfig> operators, boolean hasSource, CoordinatorStates restored) {
        this.chain = chain;
        this.post = post;
        this.operators = operators;
        this.hasSource = hasSource;
        this.restored = restored;
        attempt = chain.subtask.attempt() - 1;
        passed = new long[chain.subtask.parallelism()];
    }

    void start(long restoredCheckpoint) throws Exception {
        haveAllEnded = hasSource && restored.hadEnded();
        if (hasSource) {
            sendToAll(Letter.of(haveAllEnded ? Kind.ALL_ENDED : Kind.READ));
        }
        for (StreamConfig config : operators) {
            if (running.isEmpty() && haveAllEnded) {
                running.add(null);
            } else {
                start(config, restoredCheckpoint);
            }
        }
    }

    private void start(StreamConfig config, long restoredCheckpoint) throws Exception {
        int position = running.size();
        CoordinatedOperatorFactory<?> factory = config.getStreamOperatorFactory(chain.loader);
        chain.correctPaimon(factory, config.getOperatorName());
        OperatorID id = config.getOperatorID();
        OperatorCoordinator coordinator = factory.getCoordinatorProvider(config.getOperatorName(), id).create(CoordinatorContext.of(chain, id));
        running.add(coordinator);
        byte[] state = restored.byOperator().get(id.toHexString());
        if (state != null) {
            coordinator.resetToCheckpoint(restoredCheckpoint, state);
        }
        if (hasSource && position == 0) {
            spareReaders = new SpareReaders(chain.subtask.parallelism(), coordinator, reader -> send(reader, Letter.of(Kind.SPARE)), chain.task::fail);
        }
        coordinator.start();
        for (int i = 0; i < chain.subtask.parallelism(); i++) {
            int subtask = i;
            coordinator.executionAttemptReady(subtask, attempt,
                    CoordinatorContext.gateway(subtask, attempt, event -> sendEvent(subtask, position, event)));
        }
    }

    private void sendEvent(int subtask, int position, OperatorEvent event) {
        if (event instanceof AddSplitEvent && spareReaders != null) {
            spareReaders.noteChange();
        }
        send(subtask, Letter.carrying(Kind.EVENT, position, 0, event));
    }

    private synchronized void send(int subtask, Letter letter) {
        post.toSubtask(subtask, letter);
    }

    private synchronized void sendToAll(Letter letter) {
        for (int subtask = chain.subtask.parallelism() - 1; subtask >= 0; subtask--) { // subtask 0 must be the last to see a marker
            post.toSubtask(subtask, letter);
        }
    }

    // --- letters from the subtasks ---

    void serve() throws Exception {
        for (Post.Received next; (next = post.forCoordinators.poll()) != null; ) {
            handle(next.sender(), next.letter());
        }
        while (opened == chain.subtask.parallelism() && !requested.isEmpty()) {
            begin(requested.pollFirst());
        }
    }

    private void handle(int subtask, Letter letter) throws Exception {
        OperatorCoordinator coordinator = running.get(letter.operator());
        switch (letter.kind()) {
            case EVENT -> {
                if (coordinator != null) {
                    coordinator.handleEventFromOperator(subtask, attempt, letter.content(chain.loader));
                }
            }
            case REQUEST -> answer(coordinator, subtask, letter);
            case OPENED -> {
                opened++;
                if (spareReaders != null) {
                    spareReaders.noteOpen();
                }
            }
            case HOLDS -> {
                if (spareReaders != null) {
                    spareReaders.noteHolds(subtask, letter.number() != 0);
                }
            }
            case CHECKPOINT -> requested.add(letter.number());
            case SNAPSHOT_TAKEN -> passed[subtask] = Math.max(passed[subtask], letter.number());
            case INPUT_ENDED -> noteEnded();
            case FINISHED -> {
                finished++;
                passed[subtask] = Long.MAX_VALUE;
            }
            default -> throw new IllegalStateException("a coordinator has got " + letter.kind());
        }
    }

    private void answer(OperatorCoordinator coordinator, int subtask, Letter request) throws Exception {
        CompletableFuture<CoordinationResponse> response = coordinator instanceof CoordinationRequestHandler handler
                ? handler.handleCoordinationRequest(request.content(chain.loader))
                : CompletableFuture.failedFuture(new UnsupportedOperationException("the operator's coordinator handles no requests"));
        response.thenApply(content -> Letter.carrying(Kind.RESPONSE, 0, request.number(), content))
                .exceptionally(fault -> Letter.carrying(Kind.REQUEST_FAILED, 0, request.number(), new SerializedThrowable(fault)))
                .thenAccept(letter -> send(subtask, letter));
    }

    private synchronized void noteEnded() {
        if (++ended == chain.subtask.parallelism() && !haveAllEnded) {
            haveAllEnded = true;
            sendToAll(Letter.of(Kind.ALL_ENDED));
        }
    }

    boolean haveAllFinished() {
        return finished == chain.subtask.parallelism();
    }

    // --- checkpoints ---

    /** A subtask has skipped a checkpoint that is requested after a later one, so that one cannot complete. */
    private void begin(long checkpoint) throws Exception {
        if (checkpoint <= begun) {
            return;
        }
        begun = checkpoint;
        for (int i = 0; i < running.size(); i++) {
            int position = i;
            CompletableFuture<byte[]> result = new CompletableFuture<>();
            result.thenAccept(state -> mark(checkpoint, position, state)).exceptionally(fault -> {
                chain.task.fail(fault);
                return null;
            });
            if (running.get(i) == null) {
                result.complete(null);
            } else {
                running.get(i).checkpointCoordinator(checkpoint, result);
            }
        }
    }

    private synchronized void mark(long checkpoint, int position, byte[] state) {
        CoordinatorStates before = taken.getOrDefault(checkpoint, new CoordinatorStates(false, new TreeMap<>()));
        if (state != null) {
            before.byOperator().put(operators.get(position).getOperatorID().toHexString(), state);
        }
        taken.put(checkpoint, position == 0 ? new CoordinatorStates(haveAllEnded, before.byOperator()) : before);
        sendToAll(Letter.of(Kind.MARKER, position, checkpoint));
    }

    /** True while another subtask may need a response to get through its snapshot. */
    boolean mayBeAskedBefore(long checkpoint) {
        return running.stream().skip(hasSource ? 1 : 0).anyMatch(CoordinationRequestHandler.class::isInstance)
                && Arrays.stream(passed).skip(1).anyMatch(newest -> newest < checkpoint);
    }

    /** Subtask 0 has all markers. The states are missing only if the checkpoint cannot complete. */
    synchronized byte[] snapshot(long checkpoint) {
        CoordinatorStates states = taken.getOrDefault(checkpoint, restored);
        taken.headMap(checkpoint, true).clear();
        return states.write();
    }

    void notifyComplete(long checkpoint) {
        running.stream().filter(Objects::nonNull).forEach(coordinator -> coordinator.notifyCheckpointComplete(checkpoint));
    }

    void notifyAborted(long checkpoint) {
        synchronized (this) {
            taken.headMap(checkpoint, true).clear();
        }
        running.stream().filter(Objects::nonNull).forEach(coordinator -> coordinator.notifyCheckpointAborted(checkpoint));
    }

    void close() throws Exception {
        if (spareReaders != null) {
            spareReaders.close();
        }
        IOUtils.closeAll(running);
    }
}
