import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.SplittableRandom;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.serialization.SimpleStringEncoder;
import org.apache.flink.api.common.state.StateTtlConfig;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.file.sink.FileSink;
import org.apache.flink.core.fs.Path;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.sink.filesystem.rollingpolicies.OnCheckpointRollingPolicy;
import org.apache.flink.streaming.api.windowing.assigners.EventTimeSessionWindows;
import org.apache.flink.streaming.api.windowing.assigners.SlidingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.util.Collector;

/**
 * Keyed steps over many keys. An event is a number, which is also its time. The output has a checksum of each step's
 * results for each tenth of the events. The arguments are NAME=VALUE: events, keys, steps, out, gate and any settings.
 */
@SuppressWarnings("deprecation")
public final class ManyKeys {
    private ManyKeys() {}

    public static void main(String[] words) throws Exception {
        Map<String, String> given = new HashMap<>();
        for (String word : words) {
            given.put(word.split("=")[0], word.split("=")[1]);
        }
        long events = Long.parseLong(given.remove("events"));
        int keys = Integer.parseInt(given.remove("keys"));
        String[] steps = given.remove("steps").split(",");
        Path out = new Path(given.remove("out"));
        String gate = given.remove("gate");
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(Configuration.fromMap(given));
        KeyedStream<Long, Integer> keyed = env.addSource(new Numbers(events, gate)).keyBy(event -> new SplittableRandom(event).nextInt(keys), Types.INT);
        DataStream<String> lines = null;
        for (String step : steps) {
            DataStream<String> own = apply(step, keyed, events).map(result -> new SplittableRandom(result).nextLong())
                    .windowAll(TumblingEventTimeWindows.of(Duration.ofMillis(events / 10))).reduce(Long::sum).map(sum -> step + ": " + sum);
            lines = lines == null ? own : lines.union(own);
        }
        lines.sinkTo(FileSink.forRowFormat(out, new SimpleStringEncoder<String>()).withRollingPolicy(OnCheckpointRollingPolicy.build()).build());
        env.execute();
    }

    private static DataStream<Long> apply(String step, KeyedStream<Long, Integer> keyed, long events) {
        Duration tenth = Duration.ofMillis(events / 10);
        return switch (step) {
            case "rolling" -> keyed.reduce((a, b) -> 31 * a + b);
            case "one-window" -> keyed.window(TumblingEventTimeWindows.of(Duration.ofMillis(events))).reduce(Long::sum);
            case "sliding" -> keyed.window(SlidingEventTimeWindows.of(tenth.multipliedBy(3), tenth)).reduce(Long::sum);
            case "sessions" -> keyed.window(EventTimeSessionWindows.withGap(tenth)).reduce(Long::sum);
            case "timers" -> keyed.process(new Timers(tenth.toMillis()));
            case "large-values" -> keyed.process(new LargeValues());
            case "maps" -> keyed.process(new Containers.Maps(false));
            case "sorted-maps" -> keyed.process(new Containers.Maps(true));
            case "lists" -> keyed.process(new Containers.Lists());
            case "merged-lists" -> keyed.window(EventTimeSessionWindows.withGap(Duration.ofMillis(20))).process(new Containers.Sums());
            case "keys-as-bytes" -> keyed.keyBy(Containers.Unequal::new).process(new Containers.Counts());
            default -> throw new IllegalArgumentException(step);
        };
    }

    /** Sets and deletes timers at random, also twice, and also while one fires. Its results depend on their order. */
    static final class Timers extends KeyedProcessFunction<Integer, Long, Long> {
        private static final int GRID_MS = 100;

        private final long delayMax;
        private transient ValueState<Long> history;

        Timers(long delayMax) {
            this.delayMax = delayMax;
        }

        @Override
        public void open(OpenContext context) {
            ValueStateDescriptor<Long> descriptor = new ValueStateDescriptor<>("history", Types.LONG);
            descriptor.enableTimeToLive(StateTtlConfig.newBuilder(Duration.ofDays(1)).build());
            history = getRuntimeContext().getState(descriptor);
        }

        private long note(long time) throws IOException {
            history.update(history.value() == null ? time : 31 * history.value() + time);
            return history.value();
        }

        @Override
        public void processElement(Long event, Context context, Collector<Long> out) throws IOException {
            SplittableRandom random = new SplittableRandom(note(event));
            context.timerService().registerEventTimeTimer(((event + random.nextLong(delayMax)) / GRID_MS + 1) * GRID_MS);
            context.timerService().deleteEventTimeTimer(((event + random.nextLong(delayMax)) / GRID_MS + 1) * GRID_MS);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<Long> out) throws IOException {
            out.collect(note(time));
            SplittableRandom random = new SplittableRandom(history.value());
            switch (random.nextInt(8)) {
                case 0 -> context.timerService().registerEventTimeTimer(time + 1);
                case 1 -> context.timerService().registerEventTimeTimer(time + GRID_MS);
                case 2 -> context.timerService().deleteEventTimeTimer(time + GRID_MS);
                case 3 -> history.clear();
                default -> { }
            }
        }
    }

    /** Some values are so large that the engine answers only a part of a request. */
    static final class LargeValues extends KeyedProcessFunction<Integer, Long, Long> {
        private transient ValueState<long[]> sums;

        @Override
        public void open(OpenContext context) {
            sums = getRuntimeContext().getState(new ValueStateDescriptor<>("sums", long[].class));
        }

        @Override
        public void processElement(Long event, Context context, Collector<Long> out) throws IOException {
            long[] own = sums.value() != null ? sums.value() : new long[context.getCurrentKey() % 200 == 0 ? 40_000 : 1];
            own[own.length - 1] += event;
            sums.update(own);
            out.collect(own[own.length - 1]);
        }
    }
}
