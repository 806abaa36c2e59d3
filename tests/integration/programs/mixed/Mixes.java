import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.api.common.eventtime.Watermark;
import org.apache.flink.api.common.eventtime.WatermarkGenerator;
import org.apache.flink.api.common.eventtime.WatermarkOutput;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.streaming.api.datastream.DataStream;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.ProcessFunction;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.apache.flink.util.Collector;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** What the programs that mix tables and streams share. */
@SuppressWarnings("deprecation")
public final class Mixes {
    public static final class Click {
        public String user;
        public int count;
        public long at;

        public Click() {}

        public Click(String user, int count, long at) {
            this.user = user;
            this.count = count;
            this.at = at;
        }

        @Override
        public String toString() {
            return "Click(" + user + ", " + count + ", " + at + ")";
        }
    }

    /** Follows each record with a watermark, so that no result depends on the clock. */
    private static final class AfterEach implements WatermarkGenerator<Click> {
        @Override
        public void onEvent(Click click, long timestamp, WatermarkOutput output) {
            output.emitWatermark(new Watermark(timestamp - 1));
        }

        @Override
        public void onPeriodicEmit(WatermarkOutput output) {}
    }

    private static final class WithTime<T> extends ProcessFunction<T, String> {
        private final Logger logger = LoggerFactory.getLogger("serialized with its function");

        @Override
        public void processElement(T record, Context context, Collector<String> out) {
            logger.debug("{}", record);
            out.collect(record + " at " + context.timestamp());
        }
    }

    public final StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
    public final StreamTableEnvironment tables;

    public Mixes() {
        this(1, RuntimeExecutionMode.STREAMING);
    }

    public Mixes(int parallelism, RuntimeExecutionMode mode) {
        tables = StreamTableEnvironment.create(env.setParallelism(parallelism).setRuntimeMode(mode));
    }

    /** The fifth is late for its window of 5 s. */
    public DataStream<Click> clicks() {
        return env.fromElements(new Click("ada", 1, 1000), new Click("bob", 2, 2000), new Click("ada", 3, 4000), new Click("bob", 4, 7000),
                new Click("ada", 5, 3000), new Click("cyd", 6, 6000), new Click("ada", 7, 12_000));
    }

    public DataStream<Click> timedClicks() {
        return clicks().assignTimestampsAndWatermarks(
                WatermarkStrategy.<Click>forGenerator(context -> new AfterEach()).withTimestampAssigner((click, earlier) -> click.at));
    }

    public static Schema withRowtime() {
        return Schema.newBuilder().columnByMetadata("rowtime", "TIMESTAMP_LTZ(3)").watermark("rowtime", "SOURCE_WATERMARK()").build();
    }

    public static <T> List<T> collect(DataStream<T> stream) throws Exception {
        System.out.println("--");
        return stream.executeAndCollect(1000);
    }

    /** Prints the sorted records with their timestamps. */
    public static <T> void show(DataStream<T> stream) throws Exception {
        collect(stream.process(new WithTime<T>(), Types.STRING)).stream().sorted().forEach(System.out::println);
    }

    /** Prints the rows that remain after all changes. */
    public void showFinal(Table table) throws Exception {
        Map<String, Integer> counts = new TreeMap<>();
        for (Row row : collect(tables.toChangelogStream(table))) {
            int sign = row.getKind() == RowKind.INSERT || row.getKind() == RowKind.UPDATE_AFTER ? 1 : -1;
            counts.merge(row.toString().substring(2), sign, (a, b) -> a + b == 0 ? null : a + b);
        }
        System.out.println(counts);
    }
}
