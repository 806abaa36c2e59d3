package weir.host;

import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.typeutils.base.array.BytePrimitiveArraySerializer;
import org.apache.flink.runtime.operators.coordination.OperatorEvent;
import org.apache.flink.runtime.source.event.AddSplitEvent;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.SourceOperator;
import org.apache.flink.streaming.api.operators.StreamOperatorFactory;
import org.apache.flink.streaming.runtime.io.DataInputStatus;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import weir.plan.Fields;

/** Runs one reader of a Source. Its splits come from Flink's SourceCoordinator, through the {@link Coordination}. */
final class ParallelSource implements Head {
    private static final String KAFKA_SOURCE = "org.apache.flink.connector.kafka.source.KafkaSource";
    private static final ListStateDescriptor<byte[]> SPLITS = new ListStateDescriptor<>("SourceReaderState", BytePrimitiveArraySerializer.INSTANCE);

    private final Chain chain;
    private final Coordination coordination;
    private final Fanout output;
    private final SourceOperator<Object, ?> reader;
    /**
     * A Kafka reader without a partition would hold the watermark back forever, so it becomes idle, as a native one
     * does. Other enumerators may assign a first split with old records at any time, so their readers never do.
     */
    private final boolean idlesWithoutSplit;

    private CompletableFuture<?> awaited;
    private boolean hasHadSplit;
    private boolean isUnassigned;
    private boolean hasEnded;
    private boolean isFinished;

    @SuppressWarnings("unchecked")
    ParallelSource(Chain chain, Coordination coordination, StreamConfig config, StreamOperatorFactory<Object> factory, Fanout output) {
        this.chain = chain;
        this.coordination = coordination;
        this.output = output;
        idlesWithoutSplit = Fields.get(factory, "source").getClass().getName().equals(KAFKA_SOURCE);
        reader = (SourceOperator<Object, ?>) chain.createFirstOperator(config, factory, output, coordination.dispatcher());
    }

    private boolean reads() {
        return !hasEnded && coordination.input() == Coordination.Input.LEFT;
    }

    @Override
    public void poll(long startNs, boolean finishesSpare) throws Exception {
        DataInputStatus status = DataInputStatus.MORE_AVAILABLE;
        while (reads() && status == DataInputStatus.MORE_AVAILABLE && Clock.hasTime(startNs)) {
            status = reader.emitNext(output);
            chain.afterRecord();
        }
        if (output.records() > 0) {
            chain.noteInput();
        }
        if (status == DataInputStatus.END_OF_DATA) {
            reader.emitNext(output); // only now does it tell the coordinator not to align the others with it
            end();
            coordination.noteInputEnded();
        }
        finishIfDue();
    }

    private void end() {
        hasEnded = true;
        output.emitFinalWatermark();
    }

    private boolean isFinishDue() {
        return !isFinished && (coordination.input() == Coordination.Input.ENDED || hasEnded && !chain.readersFinishTogether);
    }

    @Override
    public void finishIfDue() throws Exception {
        if (isFinishDue()) {
            isFinished = true;
            if (!hasEnded) {
                end();
            }
            chain.finish();
        }
    }

    /** Flink restarts the job in this case, since nobody would read the splits. */
    @Override
    public void checkEvent(OperatorEvent event) {
        if (hasEnded && event instanceof AddSplitEvent) {
            throw new Refusal("its enumerator has assigned splits to a reader whose input had ended");
        }
        hasHadSplit |= event instanceof AddSplitEvent;
        if (hasHadSplit && isUnassigned) {
            isUnassigned = false;
            output.emitWatermarkStatus(WatermarkStatus.ACTIVE);
        }
    }

    @Override
    public void noteSplitsAssigned() throws Exception {
        if (idlesWithoutSplit && !hasHadSplit && !hasEnded && !reader.getOperatorStateBackend().getListState(SPLITS).get().iterator().hasNext()) {
            isUnassigned = true;
            output.emitWatermarkStatus(WatermarkStatus.IDLE);
        }
    }

    @Override
    public boolean hasWork() {
        if (!reads()) {
            return isFinishDue();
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
        return !isFinished;
    }
}
