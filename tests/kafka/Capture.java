/*
 * Writes the files of tests/data/kafka: what Kafka's own Java client and broker put on the wire. The
 * unit tests of Weir's reader and the fuzz target kafka-fetch read them. With an empty broker:
 *
 *     KAFKA_PORT=27316 deploy/kafka/kafka.sh start
 *     deploy/kafka/kafka.sh tool tests/kafka/Capture.java 27316 tests/data/kafka
 *
 * REQUEST-VERSION.bin is a request and its answer, each behind its size. batches-CODEC.bin is a log.
 */
import java.io.DataInputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.protocol.*;
import org.apache.kafka.common.record.MemoryRecords;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.serialization.StringSerializer;

public class Capture {
    static final List<String> CODECS = List.of("none", "gzip", "snappy", "lz4", "zstd");
    static final Map<String, Uuid> ids = new HashMap<>();
    static int port;
    static Path folder;

    public static void main(String[] args) throws Exception {
        port = Integer.parseInt(args[0]);
        folder = Path.of(args[1]);
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", "127.0.0.1:" + port))) {
            for (String codec : CODECS) {
                create(admin, codec, 2, "CreateTime");
            }
            create(admin, "txn", 1, "LogAppendTime");
        }
        for (String codec : CODECS) {
            writeLog(codec);
        }
        writeTransactions();
        ask(ApiKeys.API_VERSIONS, 0, new ApiVersionsRequestData(), "versions-0.bin");
        for (int version = 7; version <= 12; version++) {
            MetadataRequestData request = new MetadataRequestData().setAllowAutoTopicCreation(false);
            for (String topic : List.of("txn", "none", "missing")) {
                request.topics().add(new MetadataRequestData.MetadataRequestTopic().setName(topic));
            }
            ask(ApiKeys.METADATA, version, request, "metadata-" + version + ".bin");
        }
        for (int version = 11; version <= 13; version++) {
            FetchRequestData.FetchTopic none = topic("none", partition(0, 1000, version >= 12 ? 0 : -1), partition(1, 0, -1), partition(7, 0, -1));
            ask(ApiKeys.FETCH, version, fetch(topic("txn", partition(0, 0, -1)), none), "fetch-" + version + ".bin");
        }
        for (int version = 4; version <= 8; version++) {
            ListOffsetsRequestData request = new ListOffsetsRequestData().setReplicaId(-1).setIsolationLevel((byte) 1);
            request.topics().add(new ListOffsetsRequestData.ListOffsetsTopic().setName("txn").setPartitions(List.of(offset(0, version == 8 ? -4 : -2))));
            request.topics().add(new ListOffsetsRequestData.ListOffsetsTopic().setName("none").setPartitions(List.of(offset(0, -1), offset(7, -1))));
            ask(ApiKeys.LIST_OFFSETS, version, request, "offsets-" + version + ".bin");
        }
    }

    static void create(Admin admin, String name, int partitions, String time) throws Exception {
        NewTopic topic = new NewTopic(name, partitions, (short) 1).configs(Map.of("retention.ms", "-1", "message.timestamp.type", time));
        ids.put(name, admin.createTopics(List.of(topic)).topicId(name).get());
    }

    static Producer<String, String> producer(String key, String value) {
        return new KafkaProducer<>(Map.of("bootstrap.servers", "127.0.0.1:" + port, "linger.ms", 60000, "batch.size", 900000, key, value),
                                   new StringSerializer(), new StringSerializer());
    }

    /* Three batches: 40 records, 1 record, and 2 of which the first is large if it is compressed. */
    static void writeLog(String codec) throws Exception {
        try (Producer<String, String> producer = producer("compression.type", codec)) {
            for (int i = 0; i < 43; i++) {
                String key = i % 3 == 0 ? null : i % 7 == 1 ? "" : "key " + i;
                int length = i == 41 && !codec.equals("none") ? 300000 : 2 * i;
                String value = i % 11 == 5 ? null : String.valueOf((char) ('a' + i % 26)).repeat(length);
                ProducerRecord<String, String> record = new ProducerRecord<>(codec, 0, 1700000000000L + (i % 2 == 0 ? i * 1000 : -i), key, value);
                if (i % 5 == 0) {
                    record.headers().add("h", new byte[] {'v'});
                }
                producer.send(record);
                if (i == 39 || i == 40) {
                    producer.flush();
                }
            }
        }
        FetchResponse response = (FetchResponse) ask(ApiKeys.FETCH, 13, fetch(topic(codec, partition(0, 0, -1))), null);
        ByteBuffer log = ((MemoryRecords) response.data().responses().get(0).partitions().get(0).records()).buffer();
        Files.write(folder.resolve("batches-" + codec + ".bin"), org.apache.kafka.common.utils.Utils.toArray(log));
    }

    /* The producer that began later aborts first. Only values in capitals are committed. */
    static void writeTransactions() throws Exception {
        try (Producer<String, String> a = producer("transactional.id", "a"); Producer<String, String> b = producer("transactional.id", "b");
             Producer<String, String> plain = producer("acks", "all")) {
            a.initTransactions();
            b.initTransactions();
            a.beginTransaction();
            b.beginTransaction();
            send(a, "a1");
            send(b, "b1");
            send(plain, "P1");
            b.abortTransaction();
            b.beginTransaction();
            send(b, "B2");
            send(a, "a2");
            a.abortTransaction();
            a.beginTransaction();
            send(a, "A3");
            b.commitTransaction();
            b.beginTransaction();
            send(b, "b3");
            a.commitTransaction();
            b.abortTransaction();
            b.beginTransaction();
            send(b, "B4");
            b.commitTransaction();
        }
        /* The markers are written after a commit has returned. */
        while (((FetchResponse) ask(ApiKeys.FETCH, 13, fetch(topic("txn", partition(0, 0, -1))), null))
                   .data().responses().get(0).partitions().get(0).lastStableOffset() < 14) {
            Thread.sleep(100);
        }
    }

    static void send(Producer<String, String> producer, String value) {
        producer.send(new ProducerRecord<>("txn", value));
        producer.flush();
    }

    static FetchRequestData.FetchPartition partition(int partition, long offset, int lastEpoch) {
        return new FetchRequestData.FetchPartition().setPartition(partition).setCurrentLeaderEpoch(0).setFetchOffset(offset)
            .setLastFetchedEpoch(lastEpoch).setPartitionMaxBytes(1 << 20);
    }

    static FetchRequestData.FetchTopic topic(String name, FetchRequestData.FetchPartition... partitions) {
        return new FetchRequestData.FetchTopic().setTopic(name).setTopicId(ids.get(name)).setPartitions(List.of(partitions));
    }

    static FetchRequestData fetch(FetchRequestData.FetchTopic... topics) {
        return new FetchRequestData().setMaxWaitMs(100).setMinBytes(1).setMaxBytes(2 << 20).setIsolationLevel((byte) 1).setTopics(List.of(topics));
    }

    static ListOffsetsRequestData.ListOffsetsPartition offset(int partition, long which) {
        return new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(partition).setCurrentLeaderEpoch(0).setTimestamp(which);
    }

    static AbstractResponse ask(ApiKeys api, int version, ApiMessage body, String file) throws Exception {
        RequestHeader header = new RequestHeader(api, (short) version, "weir", 77);
        ByteBuffer request = RequestUtils.serialize(header.data(), header.headerVersion(), body, (short) version);
        ByteBuffer both = ByteBuffer.allocate(4 << 20).putInt(request.remaining()).put(request);
        try (Socket socket = new Socket("127.0.0.1", port)) {
            socket.getOutputStream().write(both.array(), 0, both.position());
            DataInputStream in = new DataInputStream(socket.getInputStream());
            byte[] answer = in.readNBytes(in.readInt());
            both.putInt(answer.length).put(answer);
            if (file != null) {
                Files.write(folder.resolve(file), Arrays.copyOf(both.array(), both.position()));
            }
            return AbstractResponse.parseResponse(ByteBuffer.wrap(answer), header);
        }
    }
}
