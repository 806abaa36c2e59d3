package stream;

import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.apache.flink.api.common.JobExecutionResult;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.operators.Order;
import org.apache.flink.api.common.serialization.SimpleStringEncoder;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.connector.file.sink.FileSink;
import org.apache.flink.connector.file.src.FileSource;
import org.apache.flink.connector.file.src.reader.TextLineInputFormat;
import org.apache.flink.core.fs.Path;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.assigners.TumblingProcessingTimeWindows;
import org.apache.flink.util.CloseableIterator;

/** Programs whose main method does more than start a job, and programs that must fail. Each argument names one. */
@SuppressWarnings("deprecation")
public final class Uses {
    private Uses() {}

    public static void main(String[] names) throws Exception {
        for (String name : names) {
            StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
            switch (name) {
                case "files" -> files(env);
                case "collect" -> System.out.println(env.fromData(3, 1, 2).map(n -> new Event("k", n, n)).setParallelism(1).executeAndCollect(10));
                case "clock" -> clock(env);
                case "slow-timers" -> slowTimers();
                case "null-key" -> env.fromData(1).keyBy(n -> null, Types.STRING).reduce(Integer::sum).executeAndCollect(1);
                case "local" -> local();
                case "accumulator" -> {
                    env.fromData("world").map(new Basics.Greeting()).print();
                    JobExecutionResult result = env.execute();
                    System.out.println(result.<Integer>getAccumulatorResult("calls"));
                }
                case "throws" -> {
                    env.fromData(2, 1, 0).map(n -> 6 / n).name("divide").print();
                    env.execute();
                }
                case "sorted-partition" -> {
                    env.fromSequence(1, 9).fullWindowPartition().sortPartition(n -> -n, Order.ASCENDING).name("order").print();
                    env.execute();
                }
                case "queryable" -> {
                    env.registerCachedFile("words.txt", "words");
                    env.fromSequence(1, 9).keyBy(n -> n % 2).asQueryableState("last");
                    env.execute();
                }
                default -> throw new IllegalArgumentException(name);
            }
        }
    }

    /** Relative paths, in batch mode and without checkpoints. */
    private static void files(StreamExecutionEnvironment env) throws Exception {
        Files.writeString(java.nio.file.Path.of("words.txt"), "one\ntwo\nthree\n");
        env.setRuntimeMode(RuntimeExecutionMode.BATCH);
        env.fromSource(FileSource.forRecordStreamFormat(new TextLineInputFormat(), new Path("words.txt")).build(), WatermarkStrategy.noWatermarks(), "words")
                .map(word -> word + System.getenv("SUFFIX")).sinkTo(FileSink.forRowFormat(new Path("out"), new SimpleStringEncoder<String>()).build());
        env.execute();
    }

    /** Processing-time timers fire while no record arrives, and closing the iterator cancels the job. */
    private static void clock(StreamExecutionEnvironment env) throws Exception {
        CloseableIterator<Integer> sums = env.addSource(new Burst()).returns(Types.INT)
                .windowAll(TumblingProcessingTimeWindows.of(Duration.ofMillis(200))).reduce(Integer::sum).executeAndCollect();
        int total = 0;
        while (total < Burst.COUNT) {
            total += sums.next();
        }
        sums.close();
        System.out.println("counted " + total);
    }

    /** One watermark fires all windows, which together take longer than the timeout. Only the last one emits a record. */
    private static void slowTimers() throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment(Configuration.fromMap(Map.of("functions.timeout", "30 s")));
        System.out.println(env.setParallelism(1).fromSequence(1, 320)
                .assignTimestampsAndWatermarks(WatermarkStrategy.<Long>noWatermarks().withTimestampAssigner((n, earlier) -> n))
                .windowAll(TumblingEventTimeWindows.of(Duration.ofMillis(1))).<Long>apply((window, numbers, out) -> {
                    Thread.sleep(100);
                    if (window.getStart() == 320) {
                        numbers.forEach(out::collect);
                    }
                }, Types.LONG).executeAndCollect(1));
    }

    private static void local() throws Exception {
        List<String> found = new ArrayList<>();
        StreamExecutionEnvironment.createLocalEnvironment(3).addSource(new Basics.Share()).executeAndCollect().forEachRemaining(found::add);
        System.out.println(found.stream().sorted().toList());
    }

    static final class Burst extends Legacy.Source<Integer> {
        static final int COUNT = 5000;

        @Override
        public void run(SourceContext<Integer> context) throws InterruptedException {
            for (int i = 0; i < COUNT; i++) {
                context.collect(1);
            }
            TimeUnit.DAYS.sleep(1);
        }

        @Override
        public void cancel() {}
    }
}
