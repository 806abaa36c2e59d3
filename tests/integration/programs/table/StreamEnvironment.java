import java.time.Duration;
import org.apache.flink.api.common.RuntimeExecutionMode;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;

public class StreamEnvironment {
    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment environment = StreamExecutionEnvironment.getExecutionEnvironment();
        environment.setParallelism(1);
        environment.enableCheckpointing(60_000);
        environment.setRuntimeMode(RuntimeExecutionMode.BATCH);
        StreamTableEnvironment tables = Shop.withTables(StreamTableEnvironment.create(environment));
        tables.getConfig().setIdleStateRetention(Duration.ofHours(1));
        tables.executeSql("SELECT shop, COUNT(*) AS n FROM orders GROUP BY shop ORDER BY shop").print();
    }
}
