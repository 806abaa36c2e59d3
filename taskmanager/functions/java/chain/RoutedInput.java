package weir.host;

import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import org.apache.flink.core.memory.DataInputDeserializer;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.BoundedMultiInput;
import org.apache.flink.streaming.api.operators.BoundedOneInput;
import org.apache.flink.streaming.api.operators.StreamOperator;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.streaming.runtime.watermarkstatus.StatusWatermarkValve;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import weir.plan.Plan;

/** The receiving end of all edges from other chains. Flink's valves merge the producers' watermarks. */
final class RoutedInput implements Head {
    /** One input of the operator. Each producer of each of its edges is a channel. */
    private static final class Gate {
        Receiver receiver;
        RoutedRows rows;
        Fanout marks;
        StatusWatermarkValve valve;
        int openChannels;
    }

    /** For each producer, its channel in the gate. */
    private record Edge(Gate gate, int[] channels) {}

    private final Chain chain;
    private final StreamOperator<?> operator;
    private final List<Gate> gates = new ArrayList<>();
    private final List<Edge> edges = new ArrayList<>();
    private final IntFunction<Receiver> receivers;
    /** Null unless the operator is keyed, and in batch mode. */
    private final BatchSort sort;
    /** Null unless the operator is keyed. */
    private OperatorCaches caches;

    /** The operator is null if a native sink has replaced it. */
    RoutedInput(Chain chain, StreamOperator<?> operator, IntFunction<Receiver> receivers, StreamConfig config, List<Plan.Input> inputs) {
        this.chain = chain;
        this.operator = operator;
        for (Plan.Input input : inputs) {
            while (gates.size() <= input.number()) {
                gates.add(new Gate());
            }
            edges.add(connect(gates.get(input.number()), input, chain.subtask.producers()[edges.size()]));
        }
        this.receivers = receivers;
        sort = BatchSort.isNeeded(config, chain.loader) ? new BatchSort(chain, config, gates.size()) : null;
        for (int number = 0; number < gates.size(); number++) {
            Gate gate = gates.get(number);
            gate.receiver = isSorted(number) ? sort.collector(number) : receivers.apply(number);
            gate.rows = new RoutedRows(config.getTypeSerializerIn(number, chain.loader), config.getStatePartitioner(number, chain.loader));
            gate.marks = new Fanout(List.of(new Fanout.Branch(null, null, gate.receiver)), chain.engine);
            gate.valve = new StatusWatermarkValve(gate.openChannels);
        }
    }

    private boolean isSorted(int input) {
        return sort != null && sort.sorts(input);
    }

    private Edge connect(Gate gate, Plan.Input input, int producers) {
        Subtask own = chain.subtask;
        int[] channels = new int[producers];
        for (int producer = 0; producer < producers; producer++) {
            boolean sends = !input.isPointwise() || RoutedOutput.Range.pointwise(producer, producers, own.parallelism()).contains(own.index());
            channels[producer] = sends ? gate.openChannels++ : -1;
        }
        return new Edge(gate, channels);
    }

    @Override
    public void start() {
        caches = KeyedStore.cachesOf(operator);
    }

    @Override
    public int processRows(int edgeNumber, In request, long startNs) throws Exception {
        Edge edge = edges.get(edgeNumber);
        RoutedRows rows = edge.gate.rows;
        rows.begin(request);
        do {
            StreamRecord<Object> record = rows.record();
            if (record != null) {
                processRecord(edge.gate, record);
            } else {
                processMark(edge, rows.bytes());
            }
            chain.afterRecord();
        } while (rows.advance() && Clock.hasTime(startNs));
        return rows.end();
    }

    private void processRecord(Gate gate, StreamRecord<Object> record) throws Exception {
        if (caches != null) {
            caches.lookahead = gate.rows;
        }
        chain.noteInput();
        gate.receiver.record(record);
    }

    private void processMark(Edge edge, DataInputDeserializer in) throws Exception {
        Gate gate = edge.gate;
        int kind = in.readByte();
        int channel = edge.channels[in.readInt()];
        switch (kind) {
            case RoutedOutput.WATERMARK -> gate.valve.inputWatermark(new Watermark(in.readLong()), channel, gate.marks);
            case RoutedOutput.IDLE -> gate.valve.inputWatermarkStatus(WatermarkStatus.IDLE, channel, gate.marks);
            case RoutedOutput.ACTIVE -> gate.valve.inputWatermarkStatus(WatermarkStatus.ACTIVE, channel, gate.marks);
            case RoutedOutput.END -> endChannel(gate);
            default -> throw new IllegalStateException("unknown kind of row: " + kind);
        }
    }

    private void endChannel(Gate gate) throws Exception {
        if (--gate.openChannels > 0) {
            return;
        }
        boolean isLast = gates.stream().allMatch(other -> other.openChannels == 0);
        if (isLast && chain.spare != Topology.Spare.NONE) { // spare producers send no final watermark
            gates.stream().map(each -> each.marks).filter(marks -> marks.watermark() < Long.MAX_VALUE).forEach(Fanout::emitFinalWatermark);
        }
        if (!isSorted(gates.indexOf(gate))) {
            endOperatorInput(gates.indexOf(gate));
        }
        if (isLast && sort != null) {
            emitSorted();
        }
        if (isLast) {
            chain.finish();
        }
    }

    private void endOperatorInput(int input) throws Exception {
        if (!chain.hadFinished() && operator instanceof BoundedOneInput bounded) {
            bounded.endInput();
        } else if (!chain.hadFinished() && operator instanceof BoundedMultiInput bounded) {
            bounded.endInput(input + 1);
        }
    }

    private void emitSorted() throws Exception {
        sort.emitAll(receivers);
        for (int input = 0; input < gates.size(); input++) {
            if (isSorted(input)) {
                receivers.apply(input).watermark(Watermark.MAX_WATERMARK);
                endOperatorInput(input);
            }
        }
    }

    @Override
    public void close() throws IOException {
        if (sort != null) {
            sort.close();
        }
    }

    @Override
    public void endInput() {
        if (gates.stream().anyMatch(gate -> gate.openChannels > 0)) {
            throw new IllegalStateException("the input has ended before its producers did");
        }
    }
}
