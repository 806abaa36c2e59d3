import java.time.Duration;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.serialization.SimpleStringEncoder;
import org.apache.flink.connector.file.sink.FileSink;
import org.apache.flink.connector.file.src.FileSource;
import org.apache.flink.connector.file.src.reader.TextLineInputFormat;
import org.apache.flink.core.fs.Path;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.api.functions.sink.filesystem.bucketassigners.BasePathBucketAssigner;
import org.apache.flink.streaming.api.functions.sink.filesystem.rollingpolicies.OnCheckpointRollingPolicy;
import org.apache.flink.table.functions.AggregateFunction;

/** A running total as a DataStream program, and as a function for SQL. */
public class Totals {
    public static class Sum {
        public long total;
    }

    public static class Summed extends AggregateFunction<Long, Sum> {
        @Override
        public Sum createAccumulator() {
            return new Sum();
        }

        public void accumulate(Sum sum, Long n) {
            sum.total += n;
        }

        @Override
        public Long getValue(Sum sum) {
            return sum.total;
        }
    }

    public static void main(String[] arguments) throws Exception {
        String folder = System.getenv("TOTALS_FOLDER");
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        env.enableCheckpointing(Long.parseLong(System.getenv().getOrDefault("TOTALS_CHECKPOINT_MS", "300")));
        FileSource<String> numbers = FileSource.forRecordStreamFormat(new TextLineInputFormat(), new Path(folder, "in"))
                .monitorContinuously(Duration.ofMillis(100)).build();
        env.fromSource(numbers, WatermarkStrategy.noWatermarks(), "numbers")
                .map(line -> Long.valueOf(line.split(",")[1]))
                .filter(n -> n > 0)
                .keyBy(n -> 1)
                .reduce(Long::sum)
                .map(total -> "{\"total\": " + total + "}")
                .sinkTo(FileSink.forRowFormat(new Path(folder, "datastream"), new SimpleStringEncoder<String>())
                        .withBucketAssigner(new BasePathBucketAssigner<>()).withRollingPolicy(OnCheckpointRollingPolicy.build()).build());
        env.execute("datastream");
    }
}
