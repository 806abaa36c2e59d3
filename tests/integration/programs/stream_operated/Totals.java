package operated;

import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.TreeMap;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.serialization.SimpleStringEncoder;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.MapState;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.connector.file.sink.FileSink;
import org.apache.flink.core.fs.Path;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.sink.filesystem.rollingpolicies.OnCheckpointRollingPolicy;
import org.apache.flink.streaming.api.functions.source.SourceFunction;
import org.apache.flink.streaming.api.watermark.Watermark;
import org.apache.flink.streaming.api.windowing.assigners.EventTimeSessionWindows;
import org.apache.flink.util.Collector;

/**
 * Keeps the numbers below END in all kinds of state, and writes these when its input ends. Its argument is a folder,
 * whose file `gate` says how many numbers may pass. tests/data/formats has savepoints of it, so keep its states as they are.
 */
@SuppressWarnings("deprecation")
public final class Totals {
    private static final long END = 300;

    private Totals() {}

    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment().enableCheckpointing(300);
        KeyedStream<Long, Long> numbers = env.addSource(new Numbers(arguments[0])).uid("numbers").keyBy(n -> n % 7, Types.LONG);
        numbers.process(new Keeper()).uid("keeper")
                .union(numbers.window(EventTimeSessionWindows.withGap(Duration.ofHours(1))).reduce(Long::sum).uid("sessions")
                        .map(sum -> "session " + sum))
                .sinkTo(FileSink.forRowFormat(new Path(arguments[0], "out"), new SimpleStringEncoder<String>())
                        .withRollingPolicy(OnCheckpointRollingPolicy.build()).build()).uid("out");
        env.execute("totals");
    }

    public static final class Total {
        public int sum;
    }

    static final class Keeper extends KeyedProcessFunction<Long, Long, String> {
        private transient ValueState<Total> total;
        private transient ListState<Long> seen;

        @Override
        public void open(OpenContext context) {
            total = getRuntimeContext().getState(new ValueStateDescriptor<>("total", Total.class));
            seen = getRuntimeContext().getListState(new ListStateDescriptor<>("seen", Long.class));
        }

        /** This state is declared only at the first record. */
        private MapState<Long, String> last() {
            return getRuntimeContext().getMapState(new MapStateDescriptor<>("last", Long.class, String.class));
        }

        @Override
        public void processElement(Long n, Context context, Collector<String> out) throws Exception {
            Total value = total.value();
            if (value == null) {
                value = new Total();
                context.timerService().registerEventTimeTimer(END);
            }
            value.sum += n.intValue();
            total.update(value);
            seen.add(n);
            last().put(n / 50, n.toString());
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) throws Exception {
            TreeMap<Long, Object> sorted = new TreeMap<>();
            last().entries().forEach(entry -> sorted.put(entry.getKey(), entry.getValue()));
            StringBuilder line = new StringBuilder(context.getCurrentKey() + " " + total.value().sum + " " + sorted.values());
            seen.get().forEach(n -> line.append(' ').append(n));
            out.collect(line.toString());
        }
    }

    static final class Numbers implements SourceFunction<Long>, CheckpointedFunction {
        private final String folder;
        private transient ListState<Integer> position;
        private int next;
        private volatile boolean isCancelled;

        Numbers(String folder) {
            this.folder = folder;
        }

        @Override
        public void run(SourceContext<Long> context) throws Exception {
            while (next < END && !isCancelled) {
                if (next >= Long.parseLong(Files.readString(java.nio.file.Path.of(folder, "gate")))) {
                    Thread.sleep(50);
                    continue;
                }
                synchronized (context.getCheckpointLock()) {
                    context.collectWithTimestamp(Long.valueOf(next), next);
                    context.emitWatermark(new Watermark(next++));
                }
            }
        }

        @Override
        public void cancel() {
            isCancelled = true;
        }

        @Override
        public void initializeState(FunctionInitializationContext context) throws Exception {
            position = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("position", Integer.class));
            position.get().forEach(stored -> next = stored);
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) throws Exception {
            position.update(List.of(next));
        }
    }
}
