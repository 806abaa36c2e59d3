package weir.host;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.DeserializationSchema;
import org.apache.flink.api.connector.source.ReaderOutput;
import org.apache.flink.api.connector.source.Source;
import org.apache.flink.api.connector.source.SourceOutput;
import org.apache.flink.api.connector.source.SourceReader;
import org.apache.flink.api.connector.source.SourceSplit;
import org.apache.flink.core.io.InputStatus;
import org.apache.flink.core.io.SimpleVersionedSerializer;
import org.apache.flink.streaming.api.graph.StreamConfig;
import org.apache.flink.streaming.api.operators.SourceOperator;
import org.apache.flink.streaming.api.operators.SourceOperatorFactory;
import org.apache.flink.streaming.runtime.watermarkstatus.WatermarkStatus;
import org.apache.flink.util.Collector;
import weir.plan.Plan;

/**
 * Decodes the records of Weir's Kafka source with the program's schema. They pass through Flink's
 * SourceOperator, which runs the program's watermark strategy for each partition.
 */
final class KafkaInput implements Head, Collector<Object> {
    /** The columns of the source's table. Only a schema of whole records has those after VALUE. */
    static final int TOPIC = 0;
    static final int PARTITION = 1;
    static final int TIMESTAMP = 2;
    static final int VALUE = 3;
    static final int KEY = 4;
    static final int OFFSET = 5;
    static final int TIMESTAMP_TYPE = 6;
    static final int HEADERS = 7;

    private static final int[] TYPES = {
        SqlType.VARCHAR, SqlType.INT, SqlType.TIMESTAMP_LTZ, SqlType.VARBINARY, SqlType.VARBINARY, SqlType.BIGINT, SqlType.VARCHAR, SqlType.MAP
    };
    /** Holds the watermark back until the source knows all its partitions. */
    private static final String UNKNOWN_SPLITS = "";

    private final Chain chain;
    private final Fanout output;
    private final SourceOperator<Object, ?> operator;
    private final boolean isLegacy;
    /** Exactly one of these two is null. */
    private final DeserializationSchema<Object> valueSchema;
    private final KafkaRecords recordSchema;
    private final Column[] columns;
    private final Map<String, SourceOutput<Object>> splits = new HashMap<>();
    private ReaderOutput<Object> readerOutput;

    // These describe the last row.
    private byte[] topicBytes = {};
    private String topic;
    private int partition;
    private SourceOutput<Object> split;
    private long timestamp;

    @SuppressWarnings("unchecked")
    KafkaInput(Chain chain, StreamConfig config, Plan.KafkaSource planned, Fanout output) throws Exception {
        this.chain = chain;
        this.output = output;
        Object schema = planned.schema().deserializeValue(chain.loader);
        boolean takesValues = planned.kind() == Plan.SchemaKind.VALUE || planned.kind() == Plan.SchemaKind.LEGACY_VALUE;
        isLegacy = planned.kind() == Plan.SchemaKind.LEGACY_VALUE || planned.kind() == Plan.SchemaKind.LEGACY_RECORD;
        valueSchema = takesValues ? (DeserializationSchema<Object>) schema : null;
        recordSchema = takesValues ? null : new KafkaRecords(schema, isLegacy);
        columns = Column.raw(Arrays.copyOf(TYPES, takesValues ? VALUE + 1 : TYPES.length));
        WatermarkStrategy<Object> watermarks = (WatermarkStrategy<Object>) planned.watermarkStrategy().deserializeValue(chain.loader);
        SourceOperatorFactory<Object> factory = new SourceOperatorFactory<>(emptySource(), watermarks);
        operator = (SourceOperator<Object, ?>) chain.createFirstOperator(config, factory, output, SplitSource.dispatcher(event -> {}));
    }

    /** A source whose reader has no splits and no state. It only hands over the operator's output. */
    @SuppressWarnings("unchecked")
    private Source<Object, SourceSplit, Object> emptySource() {
        SourceReader<Object, SourceSplit> reader = ChainTask.implement(SourceReader.class, (method, arguments) -> switch (method.getName()) {
            case "pollNext" -> {
                readerOutput = (ReaderOutput<Object>) arguments[0];
                yield InputStatus.NOTHING_AVAILABLE;
            }
            case "snapshotState" -> List.of();
            case "isAvailable" -> new CompletableFuture<Void>();
            default -> null;
        });
        SimpleVersionedSerializer<?> serializer = ChainTask.implement(SimpleVersionedSerializer.class, (method, arguments) -> 0);
        return ChainTask.implement(Source.class, (method, arguments) -> switch (method.getName()) {
            case "createReader" -> reader;
            case "declareWatermarks" -> Set.of();
            default -> serializer;
        });
    }

    @Override
    public void start() throws Exception {
        if (valueSchema != null) {
            valueSchema.open(new SchemaContext(chain));
        } else {
            recordSchema.open(new SchemaContext(chain));
        }
        operator.emitNext(output);
        readerOutput.createOutputForSplit(UNKNOWN_SPLITS);
    }

    @Override
    public void addSplits(boolean areComplete, List<String> ids) {
        ids.forEach(id -> splits.put(id, readerOutput.createOutputForSplit(id)));
        if (areComplete) {
            readerOutput.releaseOutputForSplit(UNKNOWN_SPLITS);
        } else {
            readerOutput.createOutputForSplit(UNKNOWN_SPLITS);
        }
        if (splits.size() == ids.size()) {
            // A subtask without partitions must not hold the job's watermark back.
            output.emitWatermarkStatus(areComplete && ids.isEmpty() ? WatermarkStatus.IDLE : WatermarkStatus.ACTIVE);
        }
    }

    @Override
    public int processRows(int edge, In rows, long startNs) throws Exception {
        int count = Column.load(columns, rows);
        chain.noteInput();
        int row = 0;
        do {
            findSplit(row);
            timestamp = Math.floorDiv(In.i64(columns[TIMESTAMP].data(), columns[TIMESTAMP].start(row)), 1000);
            if (valueSchema != null) {
                valueSchema.deserialize(bytesOf(columns[VALUE], row), this);
            } else {
                recordSchema.decode(topic, partition, timestamp, columns, row, this);
            }
            chain.afterRecord();
        } while (++row < count && Clock.hasTime(startNs));
        return row;
    }

    private void findSplit(int row) {
        Column topics = columns[TOPIC];
        int start = topics.start(row);
        int rowPartition = In.i32(topics.data(), columns[PARTITION].start(row));
        if (split == null || rowPartition != partition
                || !Arrays.equals(topicBytes, 0, topicBytes.length, topics.data(), start, start + topics.length(row))) {
            topicBytes = bytesOf(topics, row);
            topic = new String(topicBytes, UTF_8);
            partition = rowPartition;
            split = splits.get(topic + "/" + partition);
        }
    }

    static byte[] bytesOf(Column column, int row) {
        return column.isNull(row) ? null : Arrays.copyOfRange(column.data(), column.start(row), column.start(row) + column.length(row));
    }

    @Override
    public void collect(Object record) {
        if (isLegacy && (valueSchema != null ? valueSchema.isEndOfStream(record) : recordSchema.isEndOfStream(record))) {
            throw new Refusal("its schema has ended the stream, which Weir's Kafka source cannot do; run the program with "
                    + "WEIR_CONNECTORS=hosted");
        }
        split.collect(record, timestamp);
    }

    @Override
    public void endInput() throws Exception {
        output.emitFinalWatermark();
        chain.finish();
    }

    @Override
    public void close() {
        // Both interfaces have this method. The chain closes the operator.
    }
}
