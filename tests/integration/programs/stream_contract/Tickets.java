package contract;

import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.operators.coordination.CoordinationRequest;
import org.apache.flink.runtime.operators.coordination.CoordinationRequestHandler;
import org.apache.flink.runtime.operators.coordination.CoordinationResponse;
import org.apache.flink.runtime.operators.coordination.OperatorCoordinator;
import org.apache.flink.runtime.operators.coordination.OperatorEvent;

/** A coordinator that sends rising numbers to all subtasks, from a thread of its own. Its state is the last one. */
final class Tickets implements OperatorCoordinator, CoordinationRequestHandler {
    private static final int INTERVAL_MS = 3;

    record Ticket(long number) implements OperatorEvent, CoordinationRequest, CoordinationResponse {}

    record Maker(OperatorID getOperatorId, String prefix) implements OperatorCoordinator.Provider {
        @Override
        public OperatorCoordinator create(Context context) {
            return new Tickets(Trace.open(prefix, "coordinator", 0, 0), context.currentParallelism());
        }
    }

    private final Trace trace;
    private final int parallelism;
    private final Map<Integer, SubtaskGateway> gateways = new HashMap<>();
    private final Set<Integer> listening = new HashSet<>();
    private final ScheduledExecutorService thread = Executors.newSingleThreadScheduledExecutor();
    private long last;

    private Tickets(Trace trace, int parallelism) {
        this.trace = trace;
        this.parallelism = parallelism;
    }

    @Override
    public void start() {
        thread.scheduleWithFixedDelay(this::sendNext, 0, INTERVAL_MS, TimeUnit.MILLISECONDS);
    }

    private synchronized void sendNext() {
        if (listening.size() == parallelism) {
            last++;
            gateways.values().forEach(gateway -> gateway.sendEvent(new Ticket(last)));
        }
    }

    /** A subtask sends 1 when it listens, and 0 when it no longer does. Flink fails a job that sends to a finished task. */
    @Override
    public synchronized void handleEventFromOperator(int subtask, int attempt, OperatorEvent event) {
        if (((Ticket) event).number == 1) {
            listening.add(subtask);
        } else {
            listening.remove(subtask);
        }
    }

    @Override
    public CompletableFuture<CoordinationResponse> handleCoordinationRequest(CoordinationRequest request) {
        return CompletableFuture.supplyAsync(() -> new Ticket(-((Ticket) request).number), thread);
    }

    @Override
    public void checkpointCoordinator(long checkpoint, CompletableFuture<byte[]> result) {
        thread.execute(() -> {
            synchronized (this) {
                trace.add("snapshot", checkpoint, listening.size() == parallelism ? last : 0);
                result.complete(ByteBuffer.allocate(Long.BYTES).putLong(last).array());
            }
        });
    }

    @Override
    public void notifyCheckpointComplete(long checkpoint) {
        trace.add("complete", checkpoint);
    }

    @Override
    public synchronized void resetToCheckpoint(long checkpoint, byte[] state) {
        last = state == null ? 0 : ByteBuffer.wrap(state).getLong();
        trace.add("restore", last);
    }

    @Override
    public void subtaskReset(int subtask, long checkpoint) {}

    @Override
    public synchronized void executionAttemptFailed(int subtask, int attempt, Throwable reason) {
        listening.remove(subtask);
    }

    @Override
    public synchronized void executionAttemptReady(int subtask, int attempt, SubtaskGateway gateway) {
        gateways.put(subtask, gateway);
    }

    @Override
    public void close() {
        thread.shutdownNow();
    }
}
