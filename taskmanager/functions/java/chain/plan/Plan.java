package weir.plan;

import java.io.Serializable;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.apache.flink.api.common.ExecutionConfig;
import org.apache.flink.configuration.Configuration;
import org.apache.flink.core.fs.Path;
import org.apache.flink.table.types.logical.LogicalType;
import org.apache.flink.util.SerializedValue;

/**
 * A DataStream job as the client hands it to the hosts. The client serializes it into a file of the
 * job, so it is stored data: components may be added, but never renamed or retyped.
 *
 * @param cachedEntriesMax a limit for each state's cache besides the heap's size, or 0
 * @param copiesState the program has chosen a state backend that serializes at each access
 * @param chains by the uid of their operator in Weir
 */
public record Plan(
        SerializedValue<ExecutionConfig> executionConfig,
        Configuration jobConfiguration,
        int cachedEntriesMax,
        boolean copiesState,
        Map<String, Chain> chains)
        implements Serializable {

    /** The job's configuration has this key if its Sources are to read in all subtasks. */
    public static final String PARALLEL_READERS = "weir.parallel-readers";

    /**
     * One vertex of Flink's job graph.
     *
     * @param head the configuration of its first operator, which contains those of the others
     * @param inputs in the order of the engine's input edges
     * @param ports for the id of each data set that it produces
     * @param source the Kafka source that replaces its first operator's, or null
     * @param sinks the native sinks that replace operators, by the operator's vertex id
     * @param committers the vertex ids of the operators that publish output when a checkpoint completes
     * @param table the table that replaces its first operator, or null
     * @param lines the file source that replaces its first operator, or null
     */
    public record Chain(
            String name,
            Configuration head,
            List<Input> inputs,
            Map<String, Integer> ports,
            KafkaSource source,
            Map<Integer, NativeSink> sinks,
            Set<Integer> committers,
            TableInput table,
            LineSource lines)
            implements Serializable {}

    /**
     * @param number the input of the first operator that the edge feeds, from 0
     * @param isPointwise each producer reaches only some consumers, as with forward() and rescale()
     */
    public record Input(int number, boolean isPointwise) implements Serializable {}

    /** What a deserialization schema is given. */
    public enum SchemaKind {
        VALUE,
        RECORD,
        LEGACY_VALUE,
        LEGACY_RECORD
    }

    public record KafkaSource(SchemaKind kind, SerializedValue<Object> schema, SerializedValue<Object> watermarkStrategy)
            implements Serializable {}

    /** @param isLegacy the lines are those of readTextFile(), not of a FileSource */
    public record LineSource(String charset, boolean isLegacy, SerializedValue<Object> watermarkStrategy) implements Serializable {}

    /**
     * @param output the number of its ROW among the chain's output columns
     * @param keySchema null if records have no key
     * @param table null unless the records go to a table, in which case there are no schemas
     * @param files likewise for files
     */
    public record NativeSink(
            int port, int output, SerializedValue<Object> keySchema, SerializedValue<Object> valueSchema, boolean writesTimestamp,
            TableOutput table, FileSink files)
            implements Serializable {}

    public record FileSink(Path basePath, SerializedValue<Object> encoder, SerializedValue<Object> bucketAssigner) implements Serializable {}

    /** The last two say what the table reads of the stream, besides the records. */
    public record TableOutput(RecordType records, boolean isInsertOnly, boolean hasTimestamps, boolean hasWatermarks)
            implements Serializable {}

    /**
     * @param timestamp the type of a last column with the records' timestamps, or null
     * @param hasFlags each record is paired with a flag that is false for a retraction
     */
    public record TableInput(RecordType records, LogicalType timestamp, boolean hasFlags) implements Serializable {}
}
