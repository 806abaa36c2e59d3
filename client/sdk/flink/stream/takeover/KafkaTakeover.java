package weir.flink.stream;

import static java.nio.charset.StandardCharsets.UTF_8;
import static weir.flink.stream.NativeTable.require;

import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import org.apache.flink.api.java.tuple.Tuple2;
import org.apache.flink.core.memory.DataInputDeserializer;
import weir.flink.stream.NativeTable.Unfit;
import weir.plan.Fields;

/** Decides whether Weir's Kafka connectors can continue the saved state of Flink's, and gives a source its positions. */
final class KafkaTakeover {
    private static final String SPLITS = "SourceReaderState";
    private static final String LEGACY_OFFSETS = "topic-partition-offset-states";
    private static final String WRITERS = "writer_raw_states";
    private static final String COMMITTABLES = "streaming_committer_raw_states";
    /** FlinkKafkaProducer fills this state only if it is exactly-once. */
    private static final String LEGACY_TRANSACTIONS = "next-transactional-id-hint-v2";
    /** Other negative offsets mean that a partition is still to begin where the source's start mode says. */
    private static final long EARLIEST = -2;
    private static final long LEGACY_EARLIEST = -915623761775L;

    private final Map<String, String> options;
    private final Set<String> positions = new TreeSet<>();

    private KafkaTakeover(NativeTable table) {
        options = table.options();
    }

    /** A KafkaSink's writer may save the prefix of its transactional ids without using any. Its committers then have no such id. */
    static boolean hasTransactions(SavedOperator sink, List<SavedOperator> committers, ClassLoader loader) throws Exception {
        for (Object writer : sink.readList(WRITERS, loader)) {
            DataInputDeserializer in = new DataInputDeserializer((byte[]) writer);
            in.readLong(); // the version and the length
            String prefix = in.readUTF() + "-";
            for (SavedOperator committer : committers) {
                if (committer.readList(COMMITTABLES, loader).stream().anyMatch(state -> new String((byte[]) state, UTF_8).contains(prefix))) {
                    return true;
                }
            }
        }
        return sink.listNames().contains(LEGACY_TRANSACTIONS);
    }

    /** Adds the saved positions to the table's options. */
    static void continueSource(SavedOperator source, NativeTable table, ClassLoader loader) throws Exception {
        require(!table.options().containsKey("scan.bounded.mode"), "Flink's savepoint has the offsets at which it stops");
        require(Set.of(SPLITS, LEGACY_OFFSETS).containsAll(source.listNames()), "Flink's savepoint has more state for it than offsets");
        KafkaTakeover takeover = new KafkaTakeover(table);
        for (Object split : source.readList(SPLITS, loader)) {
            takeover.addSplit(new DataInputDeserializer((byte[]) split));
        }
        for (Object pair : source.readList(LEGACY_OFFSETS, loader)) {
            takeover.addLegacyOffset((Tuple2<?, ?>) pair);
        }
        if (!takeover.positions.isEmpty()) {
            table.options().put("scan.startup.positions", String.join(";", takeover.positions));
        } else if (!source.listNames().isEmpty()) {
            table.options().put("scan.startup.mode", "earliest-offset");
            table.options().remove("scan.startup.timestamp-millis");
        }
    }

    /** A KafkaSource keeps reading a restored split, even if it no longer subscribes to the topic. */
    private void addSplit(DataInputDeserializer split) throws IOException, Unfit {
        require(split.readInt() == 0, "Flink's savepoint has its offsets in an unknown format");
        split.readInt(); // the length
        String topic = split.readUTF();
        boolean isSubscribed = options.containsKey("topic") ? List.of(options.get("topic").split(";")).contains(topic)
                : topic.matches(options.get("topic-pattern"));
        require(isSubscribed, "Flink's savepoint also has offsets of the topic " + topic);
        add(topic, split.readInt(), split.readLong());
    }

    /** FlinkKafkaConsumer saves the offset of the last record that it has read. */
    private void addLegacyOffset(Tuple2<?, ?> pair) {
        long last = (Long) pair.f1;
        add(Fields.get(pair.f0, "topic"), Fields.<Integer>get(pair.f0, "partition"), last == LEGACY_EARLIEST ? EARLIEST : last + 1);
    }

    private void add(String topic, int partition, long next) {
        if (next != EARLIEST) {
            positions.add(topic + "/" + partition + (next >= 0 ? "=" + next : ""));
        }
    }
}
