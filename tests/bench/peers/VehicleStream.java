import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.Arrays;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.AggregateFunction;
import org.apache.flink.api.common.serialization.AbstractDeserializationSchema;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.typeinfo.Types;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.configuration.GlobalConfiguration;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.connector.kafka.source.enumerator.initializer.OffsetsInitializer;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonFactory;
import org.apache.flink.shaded.jackson2.com.fasterxml.jackson.core.JsonParser;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.windowing.WindowFunction;
import org.apache.flink.streaming.api.windowing.assigners.TumblingEventTimeWindows;
import org.apache.flink.streaming.api.windowing.windows.TimeWindow;
import org.apache.flink.util.Collector;

/**
 * The vehicle job in Flink's DataStream API, and a client that submits it.
 *
 * <p>The argument is the folder with the cluster's config.yaml. Each line of the input has, between
 * tabs, the job's name, the brokers, the two topics, and KEY=VALUE for each property of the
 * consumer. It is answered with the id of the job.
 */
public final class VehicleStream {
    private VehicleStream() {}

    public static final class Vehicle {
        public String type;
        public double speed;
        public long ts;
    }

    public static final class Totals {
        public long count;
        public double sum;
    }

    /** Reads only the three fields that the job needs, and builds no tree. */
    public static final class Parser extends AbstractDeserializationSchema<Vehicle> {
        private static final JsonFactory JSON = new JsonFactory();

        @Override
        public Vehicle deserialize(byte[] message) throws IOException {
            var vehicle = new Vehicle();
            try (JsonParser parser = JSON.createParser(message)) {
                parser.nextToken();
                for (String field = parser.nextFieldName(); field != null; field = parser.nextFieldName()) {
                    parser.nextToken();
                    switch (field) {
                        case "vehicleType" -> vehicle.type = parser.getValueAsString();
                        case "speed" -> vehicle.speed = parser.getDoubleValue();
                        case "ts" -> vehicle.ts = parser.getLongValue();
                        default -> parser.skipChildren();
                    }
                }
            }
            return vehicle;
        }
    }

    public static final class Summary implements AggregateFunction<Vehicle, Totals, Totals> {
        @Override
        public Totals createAccumulator() {
            return new Totals();
        }

        @Override
        public Totals add(Vehicle vehicle, Totals totals) {
            totals.count++;
            totals.sum += vehicle.speed;
            return totals;
        }

        @Override
        public Totals merge(Totals totals, Totals other) {
            totals.count += other.count;
            totals.sum += other.sum;
            return totals;
        }

        @Override
        public Totals getResult(Totals totals) {
            return totals;
        }
    }

    public static final class Printer implements WindowFunction<Totals, String, String, TimeWindow> {
        @Override
        public void apply(String type, TimeWindow window, Iterable<Totals> results, Collector<String> out) {
            Totals totals = results.iterator().next();
            out.collect(String.format(
                    "{\"window_start\":\"%s\",\"window_end\":\"%s\",\"vehicleType\":\"%s\",\"vehicles\":%s,\"avg_speed\":%s}",
                    Instant.ofEpochMilli(window.getStart()), Instant.ofEpochMilli(window.getEnd()), type, totals.count,
                    totals.sum / totals.count));
        }
    }

    public static void main(String[] arguments) throws Exception {
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split("\t");
            Configuration configuration = GlobalConfiguration.loadConfiguration(arguments[0]);
            KafkaSource<Vehicle> source = source(words[1], words[2], Arrays.copyOfRange(words, 4, words.length), new Parser());
            System.out.println(submit(configuration, source, sink(words[0], words[1], words[3])));
        }
    }

    static <T> KafkaSource<T> source(String servers, String topic, String[] properties, AbstractDeserializationSchema<T> parser) {
        var builder = KafkaSource.<T>builder()
                .setBootstrapServers(servers)
                .setTopics(topic)
                .setStartingOffsets(OffsetsInitializer.earliest())
                .setBounded(OffsetsInitializer.latest())
                .setValueOnlyDeserializer(parser);
        for (String property : properties) {
            String[] parts = property.split("=", 2);
            builder.setProperty(parts[0], parts[1]);
        }
        return builder.build();
    }

    static KafkaSink<String> sink(String name, String servers, String topic) {
        return KafkaSink.<String>builder()
                .setBootstrapServers(servers)
                .setRecordSerializer(KafkaRecordSerializationSchema.builder()
                        .setTopic(topic)
                        .setValueSerializationSchema(new SimpleStringSchema())
                        .build())
                .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                .setTransactionalIdPrefix(name)
                .setProperty("transaction.timeout.ms", "600000")
                .build();
    }

    private static String submit(Configuration configuration, KafkaSource<Vehicle> source, KafkaSink<String> sink) throws Exception {
        var environment = new StreamExecutionEnvironment(configuration);
        var watermarks = WatermarkStrategy.<Vehicle>forBoundedOutOfOrderness(Duration.ofSeconds(2))
                .withTimestampAssigner((vehicle, ignored) -> vehicle.ts);
        environment.fromSource(source, watermarks, "vehicles")
                .filter(vehicle -> vehicle.type != null && vehicle.speed >= 0)
                .keyBy(vehicle -> vehicle.type, Types.STRING)
                .window(TumblingEventTimeWindows.of(Duration.ofSeconds(20)))
                .aggregate(new Summary(), new Printer())
                .sinkTo(sink);
        return environment.executeAsync().getJobID().toString();
    }
}
