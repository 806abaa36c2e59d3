import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.ObjectMapper;
import java.io.IOException;
import java.time.Duration;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Properties;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.serialization.AbstractDeserializationSchema;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.time.Time;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.streaming.connectors.kafka.FlinkKafkaConsumer;
import org.apache.flink.streaming.connectors.kafka.FlinkKafkaProducer;
import org.apache.flink.util.Collector;

/**
 * The vehicle job as a DataStream program for Flink 1.13. docs/how-to/migrate-from-flink.md moves it to Weir.
 *
 * <p>weir run -d -c Vehicles vehicles.jar -- BROKERS INPUT_TOPIC OUTPUT_TOPIC
 */
public final class Vehicles {
    private static final ObjectMapper JSON = new ObjectMapper().disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES);

    private Vehicles() {}

    public static void main(String[] arguments) throws Exception {
        Properties kafka = new Properties();
        kafka.setProperty("bootstrap.servers", arguments[0]);
        kafka.setProperty("group.id", arguments[2]);
        kafka.setProperty("transaction.timeout.ms", "600000");
        FlinkKafkaConsumer<Vehicle> source = new FlinkKafkaConsumer<>(arguments[1], new Parser(), kafka);
        source.setStartFromEarliest().assignTimestampsAndWatermarks(
                WatermarkStrategy.<Vehicle>forBoundedOutOfOrderness(Duration.ofSeconds(2)).withTimestampAssigner((vehicle, time) -> vehicle.ts));

        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        env.enableCheckpointing(1000);
        env.addSource(source)
                .filter(vehicle -> vehicle.vehicleType != null && vehicle.speed >= 0)
                .keyBy(vehicle -> vehicle.vehicleType)
                .window(TumblingEventTimeWindows.of(Time.seconds(20)))
                .aggregate(new Summing(), new Report())
                .addSink(new FlinkKafkaProducer<>(arguments[2], new SimpleStringSchema(), kafka, null, FlinkKafkaProducer.Semantic.EXACTLY_ONCE, 5));
        env.execute("vehicles");
    }

    public static class Vehicle {
        public String vehicleType;
        public double speed;
        public long ts;
    }

    public static class Totals {
        public long count;
        public double speeds;
    }

    static final class Parser extends AbstractDeserializationSchema<Vehicle> {
        @Override
        public Vehicle deserialize(byte[] message) throws IOException {
            return JSON.readValue(message, Vehicle.class);
        }
    }

    static final class Summing implements AggregateFunction<Vehicle, Totals, Totals> {
        @Override
        public Totals createAccumulator() {
            return new Totals();
        }

        @Override
        public Totals add(Vehicle vehicle, Totals totals) {
            totals.count++;
            totals.speeds += vehicle.speed;
            return totals;
        }

        @Override
        public Totals merge(Totals totals, Totals others) {
            totals.count += others.count;
            totals.speeds += others.speeds;
            return totals;
        }

        @Override
        public Totals getResult(Totals totals) {
            return totals;
        }
    }

    static final class Report implements WindowFunction<Totals, String, String, TimeWindow> {
        @Override
        public void apply(String type, TimeWindow window, Iterable<Totals> results, Collector<String> out) {
            Totals totals = results.iterator().next();
            out.collect(JSON.createObjectNode()
                    .put("window_start", LocalDateTime.ofEpochSecond(window.getStart() / 1000, 0, ZoneOffset.UTC).toString())
                    .put("vehicleType", type).put("vehicles", totals.count).put("avg_speed", totals.speeds / totals.count).toString());
        }
    }
}
