package stream;

import java.io.IOException;
import java.time.Duration;
import java.util.Map;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.KeyedStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.co.KeyedBroadcastProcessFunction;
import org.apache.flink.streaming.api.functions.co.KeyedCoProcessFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.util.Collector;

/** Keyed steps in batch mode over records whose times are shuffled. It prints a checksum for each. The argument is the number of records. */
public final class Batches {
    private Batches() {}

    public static void main(String[] arguments) throws Exception {
        long count = Long.parseLong(arguments[0]);
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment().setRuntimeMode(RuntimeExecutionMode.BATCH);
        DataStream<Long> numbers = env.fromSequence(0, count - 1)
                .assignTimestampsAndWatermarks(WatermarkStrategy.<Long>forMonotonousTimestamps().withTimestampAssigner((n, earlier) -> n * 7919 % count));
        KeyedStream<Long, Long> keyed = numbers.keyBy(n -> n % 37, Types.LONG);
        KeyedStream<Long, String> even = numbers.filter(n -> n % 2 == 0).keyBy(n -> "key " + n % 111, Types.STRING);
        KeyedStream<Long, String> odd = numbers.filter(n -> n % 2 == 1).keyBy(n -> "key " + n % 111, Types.STRING);
        MapStateDescriptor<Long, Long> factors = new MapStateDescriptor<>("factors", Types.LONG, Types.LONG);
        Map<String, DataStream<Long>> steps = new TreeMap<>(Map.of(
                "reduce", keyed.reduce((a, b) -> 31 * a + b),
                "windows", keyed.window(TumblingEventTimeWindows.of(Duration.ofMillis(count / 20))).reduce((a, b) -> 31 * a + b),
                "two-inputs", even.connect(odd).process(new History()),
                "broadcast", keyed.connect(env.fromSequence(1, 5).broadcast(factors)).process(new Scaled(factors))));
        steps.entrySet().stream().<DataStream<String>>map(step -> checksum("batch." + count + "." + step.getKey(), step.getValue()))
                .reduce((a, b) -> a.union(b)).orElseThrow().print().setParallelism(1);
        env.execute();
    }

    private static DataStream<String> checksum(String name, DataStream<Long> results) {
        return results.map(result -> new SplittableRandom(result).nextLong()).keyBy(result -> 0).reduce(Long::sum).map(sum -> name + ": " + sum);
    }

    /** Its timers fire after the last record of their key. */
    private static final class History extends KeyedCoProcessFunction<String, Long, Long, Long> {
        private ValueState<Long> history() {
            return getRuntimeContext().getState(new ValueStateDescriptor<>("history", Types.LONG));
        }

        @Override
        public void processElement1(Long n, Context context, Collector<Long> out) throws IOException {
            history().update(history().value() == null ? n : 31 * history().value() + n);
            context.timerService().registerEventTimeTimer(context.timestamp() % 3);
        }

        @Override
        public void processElement2(Long n, Context context, Collector<Long> out) throws IOException {
            processElement1(-n, context, out);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<Long> out) throws IOException {
            out.collect(history().value() + time);
        }
    }

    /** In batch mode, the broadcast input comes first. */
    private static final class Scaled extends KeyedBroadcastProcessFunction<Long, Long, Long, Long> {
        private final MapStateDescriptor<Long, Long> factors;

        Scaled(MapStateDescriptor<Long, Long> factors) {
            this.factors = factors;
        }

        @Override
        public void processElement(Long n, ReadOnlyContext context, Collector<Long> out) throws Exception {
            out.collect(n * context.getBroadcastState(factors).get(1 + n % 5));
        }

        @Override
        public void processBroadcastElement(Long factor, Context context, Collector<Long> out) throws Exception {
            context.getBroadcastState(factors).put(factor, 3 * factor);
        }
    }
}
