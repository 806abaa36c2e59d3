import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Duration;
import java.util.Arrays;
import java.util.Map;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.functions.OpenContext;
import org.apache.flink.api.common.serialization.AbstractDeserializationSchema;
import org.apache.flink.api.common.state.ValueState;
import org.apache.flink.api.common.state.ValueStateDescriptor;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.execution.JobClient;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonFactory;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonParser;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.KeyedProcessFunction;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;
import org.apache.flink.util.ParameterTool;

/**
 * The DataStream job of peers_programs.py, which both engines run from the same jar. It sums the vehicles'
 * speeds by key and window. With a window of 0 ms, it keeps a histogram for each key instead.
 * It writes the results of a sample of the keys.
 */
public final class KeyedVehicles {
    private static final int LANES = 4;

    private KeyedVehicles() {}

    public static final class Vehicle {
        public String key;
        public long speed;
        public long ts;
    }

    public static final class Totals {
        public long count;
        public long sum;

        Totals add(Vehicle vehicle) {
            count++;
            sum += vehicle.speed;
            return this;
        }
    }

    /** Builds no tree. It appends to the file `progress`, whose size tells the benchmark how far the job is. */
    public static final class Parser extends AbstractDeserializationSchema<Vehicle> {
        private static final JsonFactory JSON = new JsonFactory();
        private static final int MESSAGES_PER_BYTE = 10000;

        private final int keys;
        private final String progress;
        private long messages;

        Parser(int keys, String progress) {
            this.keys = keys;
            this.progress = progress;
        }

        @Override
        public Vehicle deserialize(byte[] message) throws IOException {
            if (++messages % MESSAGES_PER_BYTE == 0) {
                Files.write(Path.of(progress), new byte[1], StandardOpenOption.APPEND);
            }
            var vehicle = new Vehicle();
            int number = 0;
            try (JsonParser parser = JSON.createParser(message)) {
                parser.nextToken();
                for (String field = parser.nextFieldName(); field != null; field = parser.nextFieldName()) {
                    parser.nextToken();
                    switch (field) {
                        case "vehicleId" -> number += LANES * numberOf(parser.getText());
                        case "lane" -> number += parser.getIntValue();
                        case "speed" -> vehicle.speed = Math.round(100 * parser.getDoubleValue());
                        case "ts" -> vehicle.ts = parser.getLongValue();
                        default -> parser.skipChildren();
                    }
                }
            }
            vehicle.key = Integer.toString(number % keys);
            return vehicle;
        }

        private static int numberOf(String id) {
            return id.startsWith("VH-") ? Integer.parseInt(id, "VH-".length(), id.length(), 10) : 0;
        }
    }

    public static final class Summary implements AggregateFunction<Vehicle, Totals, Totals> {
        @Override
        public Totals createAccumulator() {
            return new Totals();
        }

        @Override
        public Totals add(Vehicle vehicle, Totals totals) {
            return totals.add(vehicle);
        }

        @Override
        public Totals merge(Totals totals, Totals other) {
            throw new UnsupportedOperationException("tumbling windows do not merge");
        }

        @Override
        public Totals getResult(Totals totals) {
            return totals;
        }
    }

    public static final class Printer implements WindowFunction<Totals, String, String, TimeWindow> {
        @Override
        public void apply(String key, TimeWindow window, Iterable<Totals> results, Collector<String> out) {
            if (isSampled(key)) {
                Totals totals = results.iterator().next();
                out.collect(key + " " + window.getStart() + " " + totals.count + " " + totals.sum);
            }
        }
    }

    /** Writes only the count, since the histogram so far depends on the order in which the partitions are read. */
    public static final class Histograms extends KeyedProcessFunction<String, Vehicle, String> {
        private static final int BUCKETS = 28;
        private static final int BUCKET_WIDTH = 500;

        private transient ValueState<long[]> state;

        @Override
        public void open(OpenContext context) {
            state = getRuntimeContext().getState(new ValueStateDescriptor<>("histogram", long[].class));
        }

        @Override
        public void processElement(Vehicle vehicle, Context context, Collector<String> out) throws IOException {
            long[] stored = state.value();
            long[] counts = stored != null ? stored : new long[BUCKETS];
            counts[(int) vehicle.speed / BUCKET_WIDTH]++;
            state.update(counts);
            if (isSampled(vehicle.key)) {
                out.collect(vehicle.key + " " + Arrays.stream(counts).sum());
            }
        }
    }

    private static boolean isSampled(String key) {
        return key.length() == 1 || key.endsWith("00");
    }

    public static void main(String[] arguments) throws Exception {
        submit(StreamExecutionEnvironment.getExecutionEnvironment(), arguments);
    }

    static JobClient submit(StreamExecutionEnvironment environment, String[] arguments) throws Exception {
        ParameterTool given = ParameterTool.fromArgs(arguments);
        environment.configure(Configuration.fromMap(Map.of("state.backend.type", given.get("backend"), "pipeline.object-reuse", "true",
                "pipeline.generic-types", "false", "execution.checkpointing.interval", given.get("checkpoints"))));
        var parser = new Parser(given.getInt("keys"), given.get("progress"));
        var source = VehicleStream.source(given.get("servers"), given.get("source"), given.get("consumer").split(","), parser);
        var watermarks = WatermarkStrategy.<Vehicle>forBoundedOutOfOrderness(Duration.ofSeconds(2))
                .withTimestampAssigner((vehicle, ignored) -> vehicle.ts);
        var keyed = environment.fromSource(source, watermarks, "vehicles")
                .filter(vehicle -> vehicle.speed >= 0)
                .keyBy(vehicle -> vehicle.key, Types.STRING);
        Duration window = Duration.ofMillis(given.getLong("window-ms"));
        var results = window.isZero() ? keyed.process(new Histograms())
                : keyed.window(TumblingEventTimeWindows.of(window)).aggregate(new Summary(), new Printer());
        results.sinkTo(VehicleStream.sink(given.get("name"), given.get("servers"), given.get("sink")));
        return environment.executeAsync(given.get("name"));
    }
}
