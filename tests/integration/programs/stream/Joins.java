package stream;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.apache.flink.api.common.functions.CoGroupFunction;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.functions.co.CoMapFunction;
import org.apache.flink.streaming.api.functions.co.KeyedBroadcastProcessFunction;
import org.apache.flink.streaming.api.functions.co.KeyedCoProcessFunction;
import org.apache.flink.streaming.api.functions.co.ProcessJoinFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.util.Collector;

/** Operators with two inputs. No result depends on how the inputs interleave. */
final class Joins {
    private static final MapStateDescriptor<Long, Integer> RULES = new MapStateDescriptor<>("rules", Types.LONG, Types.INT);

    private Joins() {}

    static void addTo(Cases cases) {
        cases.addRestartable("window-join", c -> few(c, 1).join(few(c, 3)).where(event -> event.key).equalTo(event -> event.key)
                .window(TumblingEventTimeWindows.of(Duration.ofSeconds(2))).apply((a, b) -> a + " with " + b, Types.STRING));
        cases.addRestartable("co-group", c -> few(c, 1).coGroup(few(c, 3)).where(event -> event.key).equalTo(event -> event.key)
                .window(TumblingEventTimeWindows.of(Duration.ofSeconds(5))).apply(new Sizes()));
        cases.addRestartable("interval-join", c -> few(c, 1).keyBy(event -> event.key).intervalJoin(few(c, 3).keyBy(event -> event.key))
                .between(Duration.ofMillis(-900), Duration.ofMillis(400)).process(new Pairs()));
        cases.addRestartable("co-map", c -> few(c, 1).connect(few(c, 1).map(event -> event.value)).map(new Sides()));
        cases.addRestartable("co-process", c -> few(c, 1).connect(few(c, 3)).keyBy(event -> event.key, event -> event.key).process(new Earlier()));
        cases.addRestartable("broadcast-state", c -> few(c, 1).keyBy(event -> event.key).connect(few(c, 3).broadcast(RULES)).process(new Ruled()));
    }

    private static DataStream<Event> few(Cases cases, int seed) {
        return cases.events(seed, false).filter(event -> event.value < 15).setParallelism(1);
    }

    static final class Sizes implements CoGroupFunction<Event, Event, String> {
        @Override
        public void coGroup(Iterable<Event> left, Iterable<Event> right, Collector<String> out) {
            out.collect(left + " and " + right);
        }
    }

    static final class Pairs extends ProcessJoinFunction<Event, Event, String> {
        @Override
        public void processElement(Event left, Event right, Context context, Collector<String> out) {
            out.collect(left + " with " + right + " at " + context.getTimestamp());
        }
    }

    static final class Sides implements CoMapFunction<Event, Integer, String> {
        @Override
        public String map1(Event event) {
            return "left " + event;
        }

        @Override
        public String map2(Integer value) {
            return "right " + value;
        }
    }

    /** For each event on the left, counts the earlier ones on the right, once both inputs have passed its time. */
    static final class Earlier extends KeyedCoProcessFunction<String, Event, Event, String> {
        private transient ListState<Long> times;

        @Override
        public void open(OpenContext context) {
            times = getRuntimeContext().getListState(new ListStateDescriptor<>("times", Types.LONG));
        }

        @Override
        public void processElement1(Event event, Context context, Collector<String> out) {
            context.timerService().registerEventTimeTimer(event.time);
        }

        @Override
        public void processElement2(Event event, Context context, Collector<String> out) throws Exception {
            times.add(event.time);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) throws Exception {
            List<Long> earlier = new ArrayList<>();
            times.get().forEach(earlier::add);
            out.collect(context.getCurrentKey() + " at " + time + " follows " + earlier.stream().filter(other -> other <= time).count());
        }
    }

    static final class Ruled extends KeyedBroadcastProcessFunction<String, Event, Event, String> {
        @Override
        public void processElement(Event event, ReadOnlyContext context, Collector<String> out) {
            context.timerService().registerEventTimeTimer(event.time);
        }

        @Override
        public void processBroadcastElement(Event rule, Context context, Collector<String> out) throws Exception {
            context.getBroadcastState(RULES).put(rule.time, rule.value);
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) throws Exception {
            int[] sum = {0};
            context.getBroadcastState(RULES).immutableEntries().forEach(rule -> sum[0] += rule.getKey() <= time ? rule.getValue() : 0);
            out.collect(context.getCurrentKey() + " at " + time + " has rules worth " + sum[0]);
        }
    }
}
