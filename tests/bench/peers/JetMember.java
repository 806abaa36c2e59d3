import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.StreamReadFeature;
import com.hazelcast.config.Config;
import com.hazelcast.core.Hazelcast;
import com.hazelcast.jet.JetService;
import com.hazelcast.jet.Job;
import com.hazelcast.jet.accumulator.LongDoubleAccumulator;
import com.hazelcast.jet.aggregate.AggregateOperation;
import com.hazelcast.jet.aggregate.AggregateOperation1;
import com.hazelcast.jet.config.JobConfig;
import com.hazelcast.jet.config.ProcessingGuarantee;
import com.hazelcast.jet.datamodel.KeyedWindowResult;
import com.hazelcast.jet.kafka.KafkaSinks;
import com.hazelcast.jet.kafka.KafkaSources;
import com.hazelcast.jet.pipeline.BatchSource;
import com.hazelcast.jet.pipeline.Pipeline;
import com.hazelcast.jet.pipeline.Sinks;
import com.hazelcast.jet.pipeline.SourceBuilder;
import com.hazelcast.jet.pipeline.StreamStage;
import com.hazelcast.jet.pipeline.WindowDefinition;
import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.time.LocalDateTime;
import java.time.ZoneOffset;
import java.util.Properties;
import org.apache.kafka.clients.consumer.ConsumerRecord;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.ByteArrayDeserializer;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * A Hazelcast cluster of one member that runs the benchmark's jobs. The argument is its port.
 *
 * <p>Each line of the input is a command whose words are separated by tabs. It is answered by one
 * line.
 *
 * <pre>
 * kafka SERVERS FROM TO   starts the job between two topics; answers its start in epoch ms
 * files FROM TO           starts the job from a file to a folder; answers the same
 * status                  answers the job's status
 * cancel                  cancels the job
 * </pre>
 */
public final class JetMember {
    private static final long WINDOW_MS = 20_000;
    private static final long DELAY_MS = 2_000;
    private static final long SNAPSHOT_INTERVAL_MS = 1_000;
    private static final int FILE_BATCH = 4_096;
    private static final JsonFactory JSON =
            JsonFactory.builder().enable(StreamReadFeature.USE_FAST_DOUBLE_PARSER).build();

    private record Vehicle(String type, double speed, long timestamp) {}

    private JetMember() {}

    public static void main(String[] arguments) throws IOException {
        JetService jet = Hazelcast.newHazelcastInstance(config(arguments[0])).getJet();
        var input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        Job job = null;
        for (String line = input.readLine(); line != null; line = input.readLine()) {
            String[] words = line.split("\t");
            switch (words[0]) {
                case "kafka", "files" -> {
                    Pipeline pipeline = words[0].equals("kafka")
                            ? betweenTopics(words[1], words[2], words[3])
                            : betweenFiles(words[1], words[2]);
                    job = jet.newJob(pipeline, new JobConfig()
                            .setProcessingGuarantee(ProcessingGuarantee.EXACTLY_ONCE)
                            .setSnapshotIntervalMillis(SNAPSHOT_INTERVAL_MS));
                    System.out.println(job.getSubmissionTime());
                }
                case "status" -> System.out.println(job.getStatus());
                case "cancel" -> {
                    job.cancel();
                    System.out.println("cancelled");
                }
                default -> throw new IllegalArgumentException("unknown command: " + line);
            }
        }
        Hazelcast.shutdownAll();
    }

    private static Config config(String port) {
        Config config = new Config()
                .setProperty("hazelcast.phone.home.enabled", "false")
                .setProperty("hazelcast.socket.bind.any", "false");
        var network = config.getNetworkConfig();
        network.setPort(Integer.parseInt(port)).setPortAutoIncrement(false);
        network.getInterfaces().setEnabled(true).addInterface("127.0.0.1");
        network.getJoin().getAutoDetectionConfig().setEnabled(false);
        network.getJoin().getMulticastConfig().setEnabled(false);
        config.getMetricsConfig().setEnabled(false);
        config.getJetConfig().setEnabled(true).setCooperativeThreadCount(1);

        // Idle threads poll their queues. Long queues let them sleep longer without holding up
        // the source, which saves CPU.
        config.getJetConfig().getDefaultEdgeConfig().setQueueSize(16_384);
        config.setProperty("hazelcast.jet.idle.cooperative.min.microseconds", "1000")
                .setProperty("hazelcast.jet.idle.cooperative.max.microseconds", "2000");
        return config;
    }

    private static Pipeline betweenTopics(String servers, String from, String to) {
        Properties consumer = new Properties();
        consumer.put("bootstrap.servers", servers);
        consumer.put("key.deserializer", ByteArrayDeserializer.class.getName());
        consumer.put("value.deserializer", ByteArrayDeserializer.class.getName());
        consumer.put("auto.offset.reset", "earliest");
        consumer.put("isolation.level", "read_committed");
        consumer.put("max.poll.records", "5000");
        consumer.put("receive.buffer.bytes", "-1");
        Properties producer = new Properties();
        producer.put("bootstrap.servers", servers);
        producer.put("key.serializer", StringSerializer.class.getName());
        producer.put("value.serializer", StringSerializer.class.getName());

        Pipeline pipeline = Pipeline.create();
        StreamStage<Vehicle> vehicles = pipeline
                .readFrom(KafkaSources.kafka(consumer, JetMember::readRecord, from))
                .withTimestamps(Vehicle::timestamp, DELAY_MS)
                .setLocalParallelism(1);
        statistics(vehicles)
                .writeTo(KafkaSinks.kafka(producer, row -> new ProducerRecord<>(to, row)))
                .setLocalParallelism(1);
        return pipeline;
    }

    private static Pipeline betweenFiles(String from, String to) {
        Pipeline pipeline = Pipeline.create();
        StreamStage<Vehicle> vehicles = pipeline
                .readFrom(fileSource(from))
                .addTimestamps(Vehicle::timestamp, DELAY_MS);
        statistics(vehicles).writeTo(Sinks.files(to)).setLocalParallelism(1);
        return pipeline;
    }

    private static StreamStage<String> statistics(StreamStage<Vehicle> vehicles) {
        AggregateOperation1<Vehicle, LongDoubleAccumulator, LongDoubleAccumulator> countAndSum =
                AggregateOperation.withCreate(LongDoubleAccumulator::new)
                        .<Vehicle>andAccumulate((sum, vehicle) -> add(sum, 1, vehicle.speed()))
                        .andCombine((sum, other) -> add(sum, other.getLong(), other.getDouble()))
                        .andExportFinish(
                                sum -> new LongDoubleAccumulator(sum.getLong(), sum.getDouble()));
        return vehicles.filter(vehicle -> vehicle.type() != null && vehicle.speed() >= 0)
                .groupingKey(Vehicle::type)
                .window(WindowDefinition.tumbling(WINDOW_MS))
                .aggregate(countAndSum)
                .map(JetMember::toJson);
    }

    private static void add(LongDoubleAccumulator sum, long count, double speed) {
        sum.setLong(sum.getLong() + count);
        sum.setDouble(sum.getDouble() + speed);
    }

    private static Vehicle readRecord(ConsumerRecord<byte[], byte[]> record) throws IOException {
        try (JsonParser parser = JSON.createParser(record.value())) {
            return readVehicle(parser);
        }
    }

    /** One parser reads the whole file, so no line becomes a string. */
    private static BatchSource<Vehicle> fileSource(String path) {
        return SourceBuilder.batch("vehicles", context -> JSON.createParser(new File(path)))
                .<Vehicle>fillBufferFn((parser, buffer) -> {
                    while (buffer.size() < FILE_BATCH) {
                        Vehicle vehicle = readVehicle(parser);
                        if (vehicle == null) {
                            buffer.close();
                            return;
                        }
                        buffer.add(vehicle);
                    }
                })
                .destroyFn(JsonParser::close)
                .build();
    }

    /** Converts only the fields that the job needs. Returns null at the end of the input. */
    private static Vehicle readVehicle(JsonParser parser) throws IOException {
        if (parser.nextToken() != JsonToken.START_OBJECT) {
            return null;
        }
        String type = null;
        double speed = Double.NaN;
        long timestamp = 0;
        for (String name = parser.nextFieldName(); name != null; name = parser.nextFieldName()) {
            parser.nextToken();
            switch (name) {
                case "vehicleType" -> type = parser.getValueAsString();
                case "speed" -> speed = parser.getDoubleValue();
                case "ts" -> timestamp = parser.getLongValue();
                default -> parser.skipChildren();
            }
        }
        return new Vehicle(type, speed, timestamp);
    }

    private static String toJson(KeyedWindowResult<String, LongDoubleAccumulator> window) {
        LongDoubleAccumulator sum = window.result();
        return "{\"window_start\":\"" + time(window.start())
                + "\",\"window_end\":\"" + time(window.end())
                + "\",\"vehicleType\":\"" + window.key()
                + "\",\"vehicles\":" + sum.getLong()
                + ",\"avg_speed\":" + sum.getDouble() / sum.getLong() + "}";
    }

    private static LocalDateTime time(long epochMs) {
        return LocalDateTime.ofEpochSecond(epochMs / 1000, 0, ZoneOffset.UTC);
    }
}
