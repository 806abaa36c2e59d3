package operated;

import java.util.TreeMap;
import org.apache.flink.api.common.JobExecutionResult;
import org.apache.flink.api.common.accumulators.ListAccumulator;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.metrics.Counter;
import org.apache.flink.metrics.Meter;
import org.apache.flink.metrics.MeterView;
import org.apache.flink.metrics.MetricGroup;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;

/** Counts the numbers from 1 to 100 with metrics and accumulators. A second job has an accumulator that is too large. */
public final class Measured extends RichMapFunction<Long, Long> {
    private record Found(long number, String text) implements java.io.Serializable {}

    private final int textLength;
    private final ListAccumulator<Found> found = new ListAccumulator<>();
    private transient Counter records;
    private transient Meter rate;

    private Measured(int textLength) {
        this.textLength = textLength;
    }

    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        if (arguments.length > 0) {
            env.fromSequence(1, Long.MAX_VALUE).setParallelism(1).filter(Measured::waitsAfter100).setParallelism(1).map(new Measured(1)).name(arguments[0]);
            env.execute("endless");
            return;
        }
        env.fromSequence(1, 100).setParallelism(1).map(new Measured(1)).name("first").keyBy(n -> n).map(new Measured(1));
        JobExecutionResult result = env.execute("measured");
        System.out.println(result.<Long>getAccumulatorResult("sum") + " " + result.getAccumulatorResult("absent"));
        System.out.println(new TreeMap<>(result.getAllAccumulatorResults()));
        env.fromData(42L).map(new Measured(2 << 20));
        env.execute("large").getAccumulatorResult("found");
    }

    private static boolean waitsAfter100(long n) throws InterruptedException {
        Thread.sleep(n > 100 ? 20 : 0);
        return n <= 100;
    }

    @Override
    public void open(OpenContext context) {
        MetricGroup metrics = getRuntimeContext().getMetricGroup();
        records = metrics.addGroup("kind", "all").counter("records");
        rate = metrics.meter("rate", new MeterView(60));
        metrics.gauge("twice", () -> 2 * records.getCount());
        metrics.gauge("broken", () -> {
            throw new IllegalStateException("no value");
        });
        getRuntimeContext().addAccumulator("found", found);
    }

    @Override
    public Long map(Long n) {
        records.inc();
        rate.markEvent(3);
        getRuntimeContext().getLongCounter("sum").add(n);
        if (n == 42) {
            found.add(new Found(n, "x".repeat(textLength)));
        }
        return n;
    }
}
