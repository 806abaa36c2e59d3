package stream;

import java.time.Duration;
import java.time.LocalDate;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.apache.flink.api.common.eventtime.Watermark;
import org.apache.flink.api.common.eventtime.WatermarkGenerator;
import org.apache.flink.api.common.eventtime.WatermarkOutput;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.FlatMapFunction;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.api.java.tuple.Tuple3;
import org.apache.flink.connector.datagen.source.DataGeneratorSource;
import org.apache.flink.streaming.api.datastream.AsyncDataStream;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.datastream.SingleOutputStreamOperator;
import org.apache.flink.streaming.api.functions.ProcessFunction;
import org.apache.flink.streaming.api.functions.async.AsyncFunction;
import org.apache.flink.streaming.api.functions.async.ResultFuture;
import org.apache.flink.streaming.api.operators.AbstractStreamOperator;
import org.apache.flink.streaming.api.operators.BoundedOneInput;
import org.apache.flink.streaming.api.operators.OneInputStreamOperator;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.runtime.streamrecord.StreamRecord;
import org.apache.flink.types.Row;
import org.apache.flink.util.Collector;
import org.apache.flink.util.OutputTag;

/** Sources, types, partitioners and operators without keyed state. */
@SuppressWarnings({"deprecation", "unchecked"})
final class Basics {
    private static final OutputTag<Integer> ODD = new OutputTag<>("odd", Types.INT);

    private Basics() {}

    static void addTo(Cases cases) {
        cases.add("word-count", c -> c.env.fromData("to be or not to be", "that is the question")
                .flatMap(new Words()).setParallelism(1).keyBy(word -> word.f0).sum(1));
        cases.add("sequence", c -> c.env.fromSequence(1, 30).filter(n -> n % 3 == 0).map(n -> n * n));
        cases.add("collection", c -> c.env.fromCollection(List.of("ä", "", "日本", "a'b")).map(text -> "<" + text + ">"));
        cases.add("parallel-source", c -> c.env.addSource(new Share()).setParallelism(3));
        cases.add("projection", c -> c.env.fromData(Tuple3.of(1, "a", 2.5), Tuple3.of(2, "b", -0.0)).project(2, 0));
        cases.add("rows", c -> c.env.fromData(1, 2).map(n -> Row.of(n, null, LocalDate.of(2026, 1, n)),
                Types.ROW(Types.INT, Types.STRING, Types.LOCAL_DATE)).rebalance());
        cases.add("kryo", c -> c.env.fromData(3, 4).map(n -> new Opaque(n)).keyBy(opaque -> opaque.items.size()).map(Opaque::toString));
        cases.add("large-record", c -> c.env.fromData(3_000_000).map(n -> new byte[n]).rebalance().map(bytes -> bytes.length));
        cases.add("parameters", c -> c.env.fromData("world").map(new Greeting()));
        cases.add("subtasks-of-keys", c -> c.env.fromSequence(1, 40).keyBy(n -> "key " + n).map(new WithSubtask<>()).setParallelism(3));
        cases.add("broadcast", c -> c.env.fromData(1, 2).broadcast().map(new WithSubtask<>()).setParallelism(3));
        cases.add("global", c -> c.env.fromSequence(1, 5).global().map(new WithSubtask<>()).setParallelism(2));
        cases.add("custom-partitioner", c -> c.env.fromSequence(1, 9).partitionCustom((Long key, int count) -> (int) (key % count), n -> n)
                .map(new WithSubtask<>()).setParallelism(3));
        cases.add("rescale-down", c -> c.env.addSource(new Share()).setParallelism(5).rescale().map(new WithSubtask<>()).setParallelism(2));
        cases.add("copies-in-a-chain", Basics::copies);
        cases.add("own-operator", c -> c.env.fromSequence(1, 100).transform("total", Types.LONG, new Total()).setParallelism(1));
        cases.add("own-watermarks", c -> c.env.fromData(1000L, 3100L, 900L, 2500L, 5200L, 3900L)
                .assignTimestampsAndWatermarks(WatermarkStrategy.forGenerator(context -> new AfterEach()).withTimestampAssigner((n, time) -> n))
                .windowAll(TumblingEventTimeWindows.of(Duration.ofSeconds(2))).reduce(Long::sum));
        cases.add("watermarks-seen", c -> c.keyedWithLateEvents().process(new Clock()));
        cases.addRestartable("generator", c -> c.env.fromSource(new DataGeneratorSource<>(n -> "g" + n, 25, Types.STRING),
                WatermarkStrategy.noWatermarks(), "generator"));
        cases.addRestartable("side-output", Basics::sideOutput);
        cases.addRestartable("union-with-itself", c -> c.events(1, false).union(c.events(1, false)).filter(event -> event.value < 3));
        cases.addRestartable("async-ordered", c -> AsyncDataStream.orderedWait(c.events(1, false).filter(event -> event.value < 10), new Later(),
                1, TimeUnit.MINUTES, 4));
        cases.addRestartable("async-unordered", c -> AsyncDataStream.unorderedWait(c.events(1, false).filter(event -> event.value > 90),
                new Later(), 1, TimeUnit.MINUTES, 100));
    }

    /** Each branch gets its own copy of a record. */
    private static DataStream<?> copies(Cases cases) {
        DataStream<Event> events = cases.env.fromData(1, 2).map(n -> new Event("k", 0, n));
        return events.map(event -> event.value += 10).union(events.map(event -> event.value *= 100));
    }

    private static DataStream<?> sideOutput(Cases cases) {
        SingleOutputStreamOperator<String> even = cases.events(1, false).filter(event -> event.value < 8).process(new Parity());
        return even.union(even.getSideOutput(ODD).rebalance().map(n -> "odd " + n));
    }

    static final class Words implements FlatMapFunction<String, Tuple2<String, Integer>> {
        @Override
        public void flatMap(String line, Collector<Tuple2<String, Integer>> out) {
            for (String word : line.split(" ")) {
                out.collect(Tuple2.of(word, 1));
            }
        }
    }

    static final class Share extends Legacy.ParallelSource<String> {
        @Override
        public void run(SourceContext<String> context) {
            context.collect(getRuntimeContext().getTaskInfo().getIndexOfThisSubtask() + " of "
                    + getRuntimeContext().getTaskInfo().getNumberOfParallelSubtasks());
        }

        @Override
        public void cancel() {}
    }

    /** Neither a POJO nor Serializable. */
    static final class Opaque {
        final List<String> items = new ArrayList<>();

        Opaque(int count) {
            while (items.size() < count) {
                items.add("item " + items.size());
            }
        }

        @Override
        public String toString() {
            return new TreeSet<>(items).toString();
        }
    }

    static final class Greeting extends RichMapFunction<String, String> {
        private String greeting;

        @Override
        public void open(OpenContext context) {
            greeting = getRuntimeContext().getGlobalJobParameters().get("greeting");
            getRuntimeContext().getMetricGroup().addGroup("own").counter("calls").inc();
            getRuntimeContext().getIntCounter("calls").add(1);
        }

        @Override
        public String map(String name) {
            return greeting + ", " + name;
        }
    }

    static final class WithSubtask<T> extends RichMapFunction<T, String> {
        @Override
        public String map(T value) {
            return value + " in " + getRuntimeContext().getTaskInfo().getIndexOfThisSubtask();
        }
    }

    static final class Total extends AbstractStreamOperator<Long> implements OneInputStreamOperator<Long, Long>, BoundedOneInput {
        private long total;

        @Override
        public void processElement(StreamRecord<Long> record) {
            total += record.getValue();
        }

        @Override
        public void endInput() {
            output.collect(new StreamRecord<>(total));
        }
    }

    static final class AfterEach implements WatermarkGenerator<Long> {
        @Override
        public void onEvent(Long event, long time, WatermarkOutput out) {
            out.emitWatermark(new Watermark(time - 1000));
        }

        @Override
        public void onPeriodicEmit(WatermarkOutput out) {}
    }

    static final class Clock extends ProcessFunction<Event, String> {
        @Override
        public void processElement(Event event, Context context, Collector<String> out) {
            if (event.value < 10) {
                out.collect(context.timestamp() + " after " + context.timerService().currentWatermark());
            }
        }
    }

    static final class Parity extends ProcessFunction<Event, String> {
        @Override
        public void processElement(Event event, Context context, Collector<String> out) {
            if (event.value % 2 == 0) {
                out.collect("even " + event);
            } else {
                context.output(ODD, event.value);
            }
        }
    }

    static final class Later implements AsyncFunction<Event, String> {
        @Override
        public void asyncInvoke(Event event, ResultFuture<String> result) {
            CompletableFuture.delayedExecutor(event.value % 10 * 5, TimeUnit.MILLISECONDS).execute(() -> result.complete(List.of("got " + event)));
        }
    }
}
