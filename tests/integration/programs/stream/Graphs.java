package stream;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.SingleOutputStreamOperator;
import org.apache.flink.streaming.api.functions.ProcessFunction;
import org.apache.flink.streaming.api.functions.co.CoMapFunction;
import org.apache.flink.streaming.api.functions.co.ProcessJoinFunction;
import org.apache.flink.streaming.api.windowing.assigners.EventTimeSessionWindows;
import org.apache.flink.streaming.api.windowing.assigners.SlidingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.util.Collector;
import org.apache.flink.util.OutputTag;

/** Random graphs of operators whose results do not depend on the order of arrival. Each ends in a count and a hash of records and times. */
@SuppressWarnings("unchecked")
final class Graphs {
    private static final OutputTag<Long> SIDE = new OutputTag<>("side", Types.LONG);

    private final Random random;
    private final List<DataStream<Long>> streams = new ArrayList<>();

    private Graphs(int seed) {
        random = new Random(seed * 7919L);
    }

    static void addTo(Cases cases, String range) {
        String[] ends = range.split("-");
        for (int number = Integer.parseInt(ends[0]); number <= Integer.parseInt(ends[1]); number++) {
            int seed = number;
            cases.add(String.format("graph.%03d", seed), c -> new Graphs(seed).build(c));
        }
    }

    private DataStream<?> build(Cases cases) {
        for (int seed = 1; seed <= 1 + random.nextInt(2); seed++) {
            streams.add(place(cases.events(seed, false).map(event -> event.time * 100 + event.value)));
        }
        for (int left = 2 + random.nextInt(7); left > 0; left--) {
            streams.add(step(partition(random.nextBoolean() ? streams.get(streams.size() - 1) : any())));
        }
        return streams.get(streams.size() - 1).union(any()).process(new Hash()).windowAll(TumblingEventTimeWindows.of(Duration.ofDays(1)))
                .reduce((a, b) -> Tuple2.of(a.f0 + b.f0, a.f1 + b.f1));
    }

    private DataStream<Long> any() {
        return streams.get(random.nextInt(streams.size()));
    }

    private DataStream<Long> partition(DataStream<Long> input) {
        return switch (random.nextInt(10)) {
            case 0 -> input.rebalance();
            case 1 -> input.rescale();
            case 2 -> input.shuffle();
            case 3 -> input.global();
            case 4 -> input.partitionCustom((Long key, int count) -> Math.floorMod(key, count), n -> n);
            default -> input;
        };
    }

    private <T> SingleOutputStreamOperator<T> place(SingleOutputStreamOperator<T> operator) {
        return switch (random.nextInt(8)) {
            case 0, 1, 2 -> operator.setParallelism(1 + random.nextInt(4));
            case 3 -> operator.disableChaining();
            default -> operator;
        };
    }

    private DataStream<Long> step(DataStream<Long> input) {
        int n = 2 + random.nextInt(9);
        Duration size = Duration.ofMillis(n * 150L);
        return switch (random.nextInt(11)) {
            case 0 -> place(input.map(value -> value * n + 1));
            case 1 -> place(input.filter(value -> value % n != 0));
            case 2 -> place(input.union(partition(any())).map(value -> value + n));
            case 3 -> place(input.connect(partition(any())).map(new Sides()));
            case 4 -> place(input.process(new Split())).getSideOutput(SIDE);
            case 5 -> input.broadcast().map(value -> value + 1).setParallelism(2);
            case 6 -> place(input.keyBy(value -> value % n).window(TumblingEventTimeWindows.of(size)).reduce(Long::sum));
            case 7 -> place(input.keyBy(value -> value % n).window(SlidingEventTimeWindows.of(size.multipliedBy(2), size)).reduce(Math::max));
            case 8 -> place(input.keyBy(value -> value % n).window(EventTimeSessionWindows.withGap(Duration.ofMillis(n * 40L))).reduce(Long::sum));
            case 9 -> place(input.keyBy(value -> value % 13).intervalJoin(any().keyBy(value -> value % 13))
                    .between(Duration.ofMillis(-100), Duration.ofMillis(100)).process(new Pairs()));
            default -> input.windowAll(TumblingEventTimeWindows.of(size)).reduce(Math::min);
        };
    }

    static final class Sides implements CoMapFunction<Long, Long, Long> {
        @Override
        public Long map1(Long value) {
            return value + 1;
        }

        @Override
        public Long map2(Long value) {
            return value * 3;
        }
    }

    static final class Split extends ProcessFunction<Long, Long> {
        @Override
        public void processElement(Long value, Context context, Collector<Long> out) {
            if (value % 4 == 0) {
                out.collect(value);
            } else {
                context.output(SIDE, value);
            }
        }
    }

    static final class Pairs extends ProcessJoinFunction<Long, Long, Long> {
        @Override
        public void processElement(Long left, Long right, Context context, Collector<Long> out) {
            out.collect(left * 7 + right);
        }
    }

    static final class Hash extends ProcessFunction<Long, Tuple2<Long, Long>> {
        @Override
        public void processElement(Long value, Context context, Collector<Tuple2<Long, Long>> out) {
            out.collect(Tuple2.of(1L, Long.rotateLeft(value * 0x9E3779B97F4A7C15L, 31) * (2 * context.timestamp() + 1)));
        }
    }
}
