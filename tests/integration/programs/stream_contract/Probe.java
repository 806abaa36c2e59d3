package contract;

import java.io.File;
import java.io.IOException;
import org.apache.flink.api.common.TaskInfo;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.runtime.jobgraph.OperatorID;
import org.apache.flink.runtime.operators.coordination.OperatorCoordinator;
import org.apache.flink.runtime.operators.coordination.OperatorEvent;
import org.apache.flink.runtime.operators.coordination.OperatorEventGateway;
import org.apache.flink.runtime.operators.coordination.OperatorEventHandler;
import org.apache.flink.runtime.state.StateInitializationContext;
import org.apache.flink.runtime.state.StateSnapshotContext;
import org.apache.flink.runtime.state.VoidNamespace;
import org.apache.flink.runtime.state.VoidNamespaceSerializer;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.AbstractStreamOperatorFactory;
import org.apache.flink.streaming.api.operators.BoundedOneInput;
import org.apache.flink.streaming.api.operators.CoordinatedOperatorFactory;
import org.apache.flink.streaming.api.operators.InternalTimer;
import org.apache.flink.streaming.api.operators.InternalTimerService;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.api.operators.OneInputStreamOperatorFactory;
import org.apache.flink.streaming.api.operators.StreamOperator;
import org.apache.flink.streaming.api.operators.StreamOperatorParameters;
import org.apache.flink.streaming.api.operators.Triggerable;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.tasks.ProcessingTimeService;
import org.apache.flink.util.SerializedValue;

/**
 * A keyed operator with a coordinator, which traces its callbacks. Timers at the end of time give each key's count
 * and sum. The file PREFIX.stall makes one snapshot time out, and PREFIX.fail makes one subtask fail once.
 */
final class Probe extends AbstractStreamOperator<String>
        implements OneInputStreamOperator<Long, String>, BoundedOneInput, Triggerable<Long, VoidNamespace>, OperatorEventHandler {
    static final int CHECKPOINT_TIMEOUT_MS = 2000;

    static final class Factory extends AbstractStreamOperatorFactory<String>
            implements CoordinatedOperatorFactory<String>, OneInputStreamOperatorFactory<Long, String> {
        private final String prefix;

        Factory(String prefix) {
            this.prefix = prefix;
        }

        @Override
        public OperatorCoordinator.Provider getCoordinatorProvider(String name, OperatorID id) {
            return new Tickets.Maker(id, prefix);
        }

        @Override
        @SuppressWarnings("unchecked")
        public <T extends StreamOperator<String>> T createStreamOperator(StreamOperatorParameters<String> parameters) {
            return (T) new Probe(prefix, parameters, processingTimeService);
        }

        @Override
        @SuppressWarnings("rawtypes")
        public Class<? extends StreamOperator> getStreamOperatorClass(ClassLoader loader) {
            return Probe.class;
        }
    }

    private final String prefix;
    private final transient OperatorEventGateway gateway;
    private transient Trace trace;
    private transient ValueState<long[]> totals;
    private transient InternalTimerService<VoidNamespace> timers;
    private long ticket;
    private boolean hasNewRecords;
    private boolean isListening;

    private Probe(String prefix, StreamOperatorParameters<String> parameters, ProcessingTimeService time) {
        this.prefix = prefix;
        processingTimeService = time;
        setup(parameters.getContainingTask(), parameters.getStreamConfig(), parameters.getOutput());
        parameters.getOperatorEventDispatcher().registerEventHandler(getOperatorID(), this);
        gateway = parameters.getOperatorEventDispatcher().getOperatorEventGateway(getOperatorID());
    }

    @Override
    public void initializeState(StateInitializationContext context) {
        TaskInfo task = getRuntimeContext().getTaskInfo();
        trace = Trace.open(prefix, "probe", task.getIndexOfThisSubtask(), task.getAttemptNumber());
        trace.add("initialize", context.getRestoredCheckpointId().orElse(0));
    }

    @Override
    public void open() throws Exception {
        totals = getRuntimeContext().getState(new ValueStateDescriptor<>("totals", long[].class));
        timers = getInternalTimerService("timers", VoidNamespaceSerializer.INSTANCE, this);
        trace.add("open", ask(7));
    }

    private long ask(long number) throws Exception {
        Object response = getContainingTask().getEnvironment().getOperatorCoordinatorEventGateway()
                .sendRequestToCoordinator(getOperatorID(), new SerializedValue<>(new Tickets.Ticket(number))).get();
        return ((Tickets.Ticket) response).number();
    }

    @Override
    public void handleOperatorEvent(OperatorEvent event) {
        long number = ((Tickets.Ticket) event).number();
        if (ticket != 0 && number != ticket + 1) {
            trace.add("gap", ticket, number);
        }
        ticket = number;
    }

    private void updateListening() {
        if (isListening == new File(prefix + ".last").exists()) {
            isListening = !isListening;
            gateway.sendEventToCoordinator(new Tickets.Ticket(isListening ? 1 : 0));
        }
    }

    @Override
    public void processElement(StreamRecord<Long> record) throws Exception {
        if (!hasNewRecords) {
            hasNewRecords = true;
            trace.add("records");
            updateListening();
        }
        long[] before = totals.value() == null ? new long[2] : totals.value();
        totals.update(new long[] {before[0] + 1, before[1] + record.getValue()});
        timers.registerEventTimeTimer(VoidNamespace.INSTANCE, Long.MAX_VALUE);
    }

    @Override
    public void processWatermark(Watermark mark) throws Exception {
        trace.add("watermark", mark.getTimestamp());
        super.processWatermark(mark);
    }

    @Override
    public void onEventTime(InternalTimer<Long, VoidNamespace> timer) throws IOException {
        trace.add("total", timer.getKey(), totals.value()[0], totals.value()[1]);
    }

    @Override
    public void onProcessingTime(InternalTimer<Long, VoidNamespace> timer) {}

    @Override
    public void prepareSnapshotPreBarrier(long checkpoint) throws Exception {
        trace.add("prepare", -ask(checkpoint));
    }

    @Override
    public void snapshotState(StateSnapshotContext context) throws Exception {
        super.snapshotState(context);
        hasNewRecords = false;
        trace.add("snapshot", context.getCheckpointId(), ticket);
        if (new File(prefix + ".stall").delete()) {
            Thread.sleep(CHECKPOINT_TIMEOUT_MS + 500);
        }
    }

    @Override
    public void notifyCheckpointComplete(long checkpoint) {
        trace.add("complete", checkpoint);
        updateListening(); // a subtask may get no records
        if (new File(prefix + ".fail").delete()) {
            throw new IllegalStateException("the test has asked for this failure");
        }
    }

    @Override
    public void notifyCheckpointAborted(long checkpoint) {
        trace.add("abort", checkpoint);
    }

    @Override
    public void endInput() {
        trace.add("end");
    }

    @Override
    public void finish() {
        trace.add("finish");
    }

    @Override
    public void close() throws Exception {
        trace.add("close");
        super.close();
    }
}
