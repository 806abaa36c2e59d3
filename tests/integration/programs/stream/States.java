package stream;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.state.AggregatingState;
import org.apache.flink.api.common.state.AggregatingStateDescriptor;
import org.apache.flink.api.common.state.ListState;
import org.apache.flink.api.common.state.ListStateDescriptor;
import org.apache.flink.api.common.state.MapState;
import org.apache.flink.api.common.state.MapStateDescriptor;
import org.apache.flink.api.common.state.ReducingState;
import org.apache.flink.api.common.state.ReducingStateDescriptor;
import org.apache.flink.api.common.state.StateTtlConfig;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.ProcessFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.util.Collector;

/** Each kind of keyed state, timers, and operator state. */
final class States {
    private States() {}

    static void addTo(Cases cases) {
        cases.addRestartable("rolling-sum", c -> c.keyed().sum("value").filter(event -> event.value % 9 == 0));
        cases.addRestartable("rolling-max-by", c -> c.keyed().maxBy("value").filter(event -> event.value < 90));
        cases.addRestartable("rolling-reduce", c -> c.keyed().reduce((a, b) -> new Event(a.key, b.time, (a.value * 31 + b.value) % 1000))
                .filter(event -> event.value < 100));
        cases.addRestartable("all-states", c -> c.keyed().process(new AllStates()));
        cases.addRestartable("changed-in-place", c -> c.keyed().process(new InPlace()));
        cases.add("shared-objects", c -> c.keyed().process(new Sharing()));
        cases.addRestartable("state-with-ttl", c -> c.keyed().process(new WithTtl()));
        cases.addRestartable("timers", c -> c.keyed().process(new Silence()));
        cases.addRestartable("tuple-keys", c -> c.events(1, false)
                .keyBy(event -> Tuple2.of(event.key, event.value / 50), Types.<Tuple2<String, Integer>>TUPLE(Types.STRING, Types.INT))
                .sum("value").filter(event -> event.value % 11 == 0));
        cases.addRestartable("operator-list-state", c -> c.events(1, false).process(new Batches()).setParallelism(1));
        cases.addRestartable("union-state", c -> c.events(1, false).rebalance().process(new Checked())
                .windowAll(TumblingEventTimeWindows.of(Duration.ofSeconds(5))).reduce(Integer::sum));
    }

    static final class Mean implements AggregateFunction<Event, Tuple2<Long, Long>, Double> {
        @Override
        public Tuple2<Long, Long> createAccumulator() {
            return Tuple2.of(0L, 0L);
        }

        @Override
        public Tuple2<Long, Long> add(Event event, Tuple2<Long, Long> sums) {
            sums.f0 += event.value;
            sums.f1++;
            return sums;
        }

        @Override
        public Double getResult(Tuple2<Long, Long> sums) {
            return (double) sums.f0 / sums.f1;
        }

        @Override
        public Tuple2<Long, Long> merge(Tuple2<Long, Long> a, Tuple2<Long, Long> b) {
            return Tuple2.of(a.f0 + b.f0, a.f1 + b.f1);
        }
    }

    static final class AllStates extends KeyedProcessFunction<String, Event, String> {
        private transient ValueState<Event> last;
        private transient ListState<Integer> list;
        private transient MapState<Integer, String> map;
        private transient ReducingState<Integer> sum;
        private transient AggregatingState<Event, Double> mean;

        @Override
        public void open(OpenContext context) {
            last = getRuntimeContext().getState(new ValueStateDescriptor<>("last", Event.class));
            list = getRuntimeContext().getListState(new ListStateDescriptor<>("list", Types.INT));
            map = getRuntimeContext().getMapState(new MapStateDescriptor<>("map", Types.INT, Types.STRING));
            sum = getRuntimeContext().getReducingState(new ReducingStateDescriptor<>("sum", Integer::sum, Types.INT));
            mean = getRuntimeContext().getAggregatingState(new AggregatingStateDescriptor<>("mean", new Mean(), Types.TUPLE(Types.LONG, Types.LONG)));
        }

        @Override
        public void processElement(Event event, Context context, Collector<String> out) throws Exception {
            list.add(event.value);
            sum.add(event.value);
            mean.add(event);
            if (map.contains(event.value % 5)) {
                map.remove(event.value % 5);
            } else {
                map.put(event.value % 5, event.value % 2 == 0 ? null : "v" + event.value);
            }
            if (event.value < 12) {
                TreeMap<Integer, String> sorted = new TreeMap<>();
                map.entries().forEach(entry -> sorted.put(entry.getKey(), entry.getValue()));
                out.collect(context.getCurrentKey() + " " + last.value() + " " + list.get() + " " + sorted + " " + sum.get() + " " + mean.get());
                list.clear();
                last.clear();
            } else {
                last.update(event);
            }
        }
    }

    /** With Flink's heap backend, changing a state's object changes the state. */
    static final class InPlace extends KeyedProcessFunction<String, Event, String> {
        private transient ValueState<Event> total;

        @Override
        public void open(OpenContext context) {
            total = getRuntimeContext().getState(new ValueStateDescriptor<>("total", Event.class));
        }

        @Override
        public void processElement(Event event, Context context, Collector<String> out) throws Exception {
            if (total.value() == null) {
                total.update(new Event(event.key, 0, 0));
            }
            total.value().value += event.value;
            if (event.value < 5) {
                out.collect(total.value().toString());
            }
        }
    }

    /** Changes objects after it has stored or read them. That changes the state with the heap backend, but not with RocksDB. */
    static final class Sharing extends KeyedProcessFunction<String, Event, String> {
        private transient ListState<Event> list;
        private transient MapState<Integer, Event> map;
        private transient ReducingState<Event> first;

        @Override
        public void open(OpenContext context) {
            list = getRuntimeContext().getListState(new ListStateDescriptor<>("list", Event.class));
            map = getRuntimeContext().getMapState(new MapStateDescriptor<>("map", Integer.class, Event.class));
            first = getRuntimeContext().getReducingState(new ReducingStateDescriptor<>("first", (a, b) -> a, Event.class));
        }

        @Override
        public void processElement(Event event, Context context, Collector<String> out) throws Exception {
            if (event.value > 3) {
                return;
            }
            Event[] given = {new Event("list", 0, 0), new Event("map", 0, 0), new Event("first", 0, 0)};
            list.update(List.of(given[0]));
            map.put(0, given[1]);
            first.clear();
            first.add(given[2]);
            List.of(given).forEach(stored -> stored.value++);
            list.get().forEach(read -> read.value += 10);
            map.values().forEach(read -> read.value += 10);
            map.entries().forEach(entry -> entry.setValue(new Event("map", 5, entry.getValue().value)));
            map.get(0).value += 100;
            first.get().value += 10;
            out.collect(event + " " + list.get().iterator().next() + " " + map.get(0) + " " + first.get());
        }
    }

    static final class WithTtl extends KeyedProcessFunction<String, Event, String> {
        private transient MapState<Integer, Boolean> seen;

        @Override
        public void open(OpenContext context) {
            MapStateDescriptor<Integer, Boolean> descriptor = new MapStateDescriptor<>("seen", Types.INT, Types.BOOLEAN);
            descriptor.enableTimeToLive(StateTtlConfig.newBuilder(Duration.ofDays(1)).build());
            seen = getRuntimeContext().getMapState(descriptor);
        }

        @Override
        public void processElement(Event event, Context context, Collector<String> out) throws Exception {
            if (seen.contains(event.value) && event.value < 40) {
                out.collect("again " + event);
            }
            seen.put(event.value, true);
        }
    }

    static final class Silence extends KeyedProcessFunction<String, Event, String> {
        private transient ValueState<Long> due;

        @Override
        public void open(OpenContext context) {
            due = getRuntimeContext().getState(new ValueStateDescriptor<>("due", Types.LONG));
        }

        @Override
        public void processElement(Event event, Context context, Collector<String> out) throws Exception {
            if (due.value() != null) {
                context.timerService().deleteEventTimeTimer(due.value());
            }
            due.update(event.time + 400);
            context.timerService().registerEventTimeTimer(due.value());
        }

        @Override
        public void onTimer(long time, OnTimerContext context, Collector<String> out) {
            out.collect(context.getCurrentKey() + " is silent at " + time);
            due.clear();
        }
    }

    static final class Batches extends ProcessFunction<Event, String> implements CheckpointedFunction {
        private final List<Integer> batch = new ArrayList<>();
        private transient ListState<Integer> state;

        @Override
        public void processElement(Event event, Context context, Collector<String> out) {
            batch.add(event.value);
            if (batch.size() == 17) {
                out.collect(batch.toString());
                batch.clear();
            }
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) throws Exception {
            state.update(batch);
        }

        @Override
        public void initializeState(FunctionInitializationContext context) throws Exception {
            state = context.getOperatorStateStore().getListState(new ListStateDescriptor<>("batch", Types.INT));
            state.get().forEach(batch::add);
        }
    }

    /** Each subtask stores the parallelism once, and must get back what all subtasks have stored. */
    static final class Checked extends ProcessFunction<Event, Integer> implements CheckpointedFunction {
        private transient ListState<Integer> state;

        @Override
        public void processElement(Event event, Context context, Collector<Integer> out) {
            out.collect(event.value);
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) throws Exception {
            state.update(List.of(getRuntimeContext().getTaskInfo().getNumberOfParallelSubtasks()));
        }

        @Override
        public void initializeState(FunctionInitializationContext context) throws Exception {
            state = context.getOperatorStateStore().getUnionListState(new ListStateDescriptor<>("parallelism", Types.INT));
            List<Integer> restored = new ArrayList<>();
            state.get().forEach(restored::add);
            if (context.isRestored() && (restored.isEmpty() || restored.size() != restored.get(0))) {
                throw new IllegalStateException("the union state is incomplete: " + restored);
            }
        }
    }
}
