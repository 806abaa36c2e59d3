/*
 * Kafka's Java client for the tests (tests/integration/lib/kafka_drivers.py). It reads one order in each
 * line of its input, with tabs between the words, and answers with one line once the order is
 * carried out. Any failure ends the program. Its only argument names the brokers.
 *
 * `kafka-tool drive` has the producer's orders too, with librdkafka:
 *
 *   open NAME [KEY=VALUE ...]           makes a producer
 *   begin | commit | abort NAME         of its transaction
 *   send NAME TOPIC PARTITION COUNT     sends the COUNT records that follow; answers their offsets
 *
 * A record is a line "TIMESTAMP KEY VALUE [HEADER VALUE ...]", in which \N stands for null.
 *
 *   create TOPIC PARTITIONS REPLICAS [KEY=VALUE ...]
 *                                       REPLICAS, such as 2,3, are brokers; they take turns to lead
 *   set TOPIC KEY=VALUE ...             changes these settings of the topic
 *   grow TOPIC PARTITIONS               adds partitions
 *   expire TOPIC PARTITION OFFSET       deletes the records before that offset, as retention does
 *   describe TOPIC PARTITION            answers the leader, or -1, and the replicas that are in sync
 *   lead TOPIC PARTITION BROKER         makes that replica the leader
 *   quota CLIENT BYTES                  limits what a client id may fetch in a second
 *   append FILE VERSION CODEC OFFSET COUNT
 *                                       appends the COUNT records that follow to the segment file of
 *                                       a stopped broker, as one batch of that format version
 */
import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.Future;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitionReassignment;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.clients.producer.RecordMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.Node;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.TopicPartitionInfo;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.errors.RetriableException;
import org.apache.kafka.common.header.Header;
import org.apache.kafka.common.header.internals.RecordHeader;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;
import org.apache.kafka.common.record.MemoryRecords;
import org.apache.kafka.common.record.MemoryRecordsBuilder;
import org.apache.kafka.common.record.SimpleRecord;
import org.apache.kafka.common.record.TimestampType;
import org.apache.kafka.common.serialization.ByteArraySerializer;

public final class Driver {
    private static final long ELECTION_MS = 120_000;

    private final BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8), 1 << 16);
    private final Map<String, KafkaProducer<byte[], byte[]>> producers = new HashMap<>();
    private final String servers;
    private Admin admin;

    private Driver(String servers) {
        this.servers = servers;
    }

    public static void main(String[] arguments) {
        Driver driver = new Driver(arguments[0]);
        try {
            for (String line; (line = driver.input.readLine()) != null;) {
                System.out.println(driver.obey(line.split("\t")));
            }
        } catch (Throwable failure) {
            failure.printStackTrace();
            System.exit(1);
        }
        System.exit(0);
    }

    private String obey(String[] words) throws Exception {
        switch (words[0]) {
        case "open": open(words[1], settings(words, 2)); break;
        case "begin": producers.get(words[1]).beginTransaction(); break;
        case "commit": producers.get(words[1]).commitTransaction(); break;
        case "abort": producers.get(words[1]).abortTransaction(); break;
        case "send": return send(producers.get(words[1]), partition(words, 2), Integer.parseInt(words[4]));
        case "create": create(words[1], Integer.parseInt(words[2]), words[3], settings(words, 4)); break;
        case "set": set(words[1], settings(words, 2)); break;
        case "grow": admin().createPartitions(Map.of(words[1], NewPartitions.increaseTo(Integer.parseInt(words[2])))).all().get(); break;
        case "expire": admin().deleteRecords(Map.of(partition(words, 1), RecordsToDelete.beforeOffset(Long.parseLong(words[3])))).all().get(); break;
        case "describe": return describe(partition(words, 1));
        case "lead": lead(partition(words, 1), Integer.parseInt(words[3])); break;
        case "quota": quota(words[1], Double.parseDouble(words[2])); break;
        case "append": append(words[1], Byte.parseByte(words[2]), words[3], Long.parseLong(words[4]), Integer.parseInt(words[5])); break;
        default: throw new IllegalArgumentException("unknown order " + words[0]);
        }
        return "done";
    }

    private static Map<String, String> settings(String[] words, int first) {
        return Arrays.stream(words, first, words.length).map(word -> word.split("=", 2)).collect(Collectors.toMap(pair -> pair[0], pair -> pair[1]));
    }

    private static TopicPartition partition(String[] words, int first) {
        return new TopicPartition(words[first], Integer.parseInt(words[first + 1]));
    }

    private static byte[] bytes(String word) {
        return word.equals("\\N") ? null : word.getBytes(StandardCharsets.UTF_8);
    }

    private static Header[] headers(String[] record) {
        Header[] headers = new Header[(record.length - 3) / 2];
        Arrays.setAll(headers, i -> new RecordHeader(record[3 + 2 * i], bytes(record[4 + 2 * i])));
        return headers;
    }

    private void open(String name, Map<String, String> settings) {
        Map<String, Object> all = new HashMap<>(Map.of("bootstrap.servers", servers, "linger.ms", "1000", "retry.backoff.ms", "10"));
        all.putAll(settings);
        KafkaProducer<byte[], byte[]> producer = new KafkaProducer<>(all, new ByteArraySerializer(), new ByteArraySerializer());
        if (settings.containsKey("transactional.id")) {
            producer.initTransactions();
        }
        producers.put(name, producer);
    }

    private String send(KafkaProducer<byte[], byte[]> producer, TopicPartition to, int count) throws Exception {
        List<Future<RecordMetadata>> receipts = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            String[] record = input.readLine().split("\t", -1);
            receipts.add(producer.send(new ProducerRecord<>(to.topic(), to.partition(), Long.valueOf(record[0]), bytes(record[1]), bytes(record[2]),
                                                            Arrays.asList(headers(record)))));
        }
        producer.flush();
        StringJoiner offsets = new StringJoiner("\t");
        for (Future<RecordMetadata> receipt : receipts) {
            offsets.add(Long.toString(receipt.get().offset()));
        }
        return offsets.toString();
    }

    private void append(String file, byte version, String codec, long offset, int count) throws Exception {
        MemoryRecordsBuilder batch = MemoryRecords.builder(ByteBuffer.allocate(1 << 20), version, Compression.of(codec).build(),
                                                           TimestampType.CREATE_TIME, offset, -1L, version < 2 ? -1 : 0);
        for (int i = 0; i < count; i++) {
            String[] record = input.readLine().split("\t", -1);
            batch.append(new SimpleRecord(Long.parseLong(record[0]), bytes(record[1]), bytes(record[2]), headers(record)));
        }
        try (FileOutputStream out = new FileOutputStream(file, true)) {
            batch.build().writeFullyTo(out.getChannel());
        }
    }

    private Admin admin() {
        if (admin == null) {
            admin = Admin.create(Map.of("bootstrap.servers", servers));
        }
        return admin;
    }

    private void create(String topic, int partitions, String replicas, Map<String, String> settings) throws Exception {
        List<Integer> brokers = Arrays.stream(replicas.split(",")).map(Integer::valueOf).collect(Collectors.toList());
        Map<Integer, List<Integer>> places = new HashMap<>();
        for (int partition = 0; partition < partitions; partition++) {
            places.put(partition, List.copyOf(brokers));
            Collections.rotate(brokers, -1);
        }
        admin().createTopics(List.of(new NewTopic(topic, places).configs(settings))).all().get();
    }

    private void set(String topic, Map<String, String> settings) throws Exception {
        List<AlterConfigOp> changes = new ArrayList<>();
        settings.forEach((key, value) -> changes.add(new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET)));
        admin().incrementalAlterConfigs(Map.of(new ConfigResource(ConfigResource.Type.TOPIC, topic), changes)).all().get();
    }

    private void quota(String client, double bytes) throws Exception {
        ClientQuotaEntity entity = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, client));
        admin().alterClientQuotas(List.of(new ClientQuotaAlteration(entity, List.of(new ClientQuotaAlteration.Op("consumer_byte_rate", bytes)))))
            .all().get();
    }

    /* Null if the broker that answers has not heard of the partition yet. */
    private TopicPartitionInfo find(TopicPartition wanted) throws Exception {
        try {
            return admin().describeTopics(List.of(wanted.topic())).allTopicNames().get().get(wanted.topic()).partitions().stream()
                .filter(info -> info.partition() == wanted.partition()).findAny().orElse(null);
        } catch (ExecutionException failure) {
            if (failure.getCause() instanceof RetriableException) {
                return null;
            }
            throw failure;
        }
    }

    private static int leader(TopicPartitionInfo info) {
        return info == null || info.leader() == null ? -1 : info.leader().id();
    }

    private String describe(TopicPartition partition) throws Exception {
        TopicPartitionInfo info = find(partition);
        return leader(info) + (info == null ? "" : info.isr().stream().map(node -> "\t" + node.id()).collect(Collectors.joining()));
    }

    /* An election chooses the first replica, but only once that is in sync. */
    private void lead(TopicPartition partition, int broker) throws Exception {
        long end = System.currentTimeMillis() + ELECTION_MS;
        for (TopicPartitionInfo info; leader(info = find(partition)) != broker; Thread.sleep(20)) {
            if (System.currentTimeMillis() > end) {
                throw new IllegalStateException("broker " + broker + " has not become the leader of " + partition + ": " + info);
            }
            if (info != null) {
                List<Integer> replicas = info.replicas().stream().map(Node::id).collect(Collectors.toList());
                Collections.swap(replicas, 0, replicas.indexOf(broker));
                admin().alterPartitionReassignments(Map.of(partition, Optional.of(new NewPartitionReassignment(replicas)))).all().get();
                admin().electLeaders(ElectionType.PREFERRED, Set.of(partition)).partitions().get();
            }
        }
    }
}
