import com.fasterxml.jackson.databind.ObjectMapper;
import java.util.Properties;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.streaming.connectors.kafka.FlinkKafkaProducer;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.types.Row;

/**
 * Vehicles.java with its parsing, filter and window in SQL, which Weir runs natively. Only the windows'
 * results reach Java. docs/how-to/migrate-from-flink.md explains the change.
 */
public final class VehiclesWithSql {
    private static final ObjectMapper JSON = new ObjectMapper();

    private VehiclesWithSql() {}

    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment env = StreamExecutionEnvironment.getExecutionEnvironment();
        env.enableCheckpointing(1000);
        StreamTableEnvironment tables = StreamTableEnvironment.create(env);
        tables.getConfig().set("table.local-time-zone", "UTC");
        tables.executeSql("""
                CREATE TABLE vehicles (vehicleType STRING, speed DOUBLE, ts BIGINT,
                  event_time AS TO_TIMESTAMP_LTZ(ts, 3), WATERMARK FOR event_time AS event_time - INTERVAL '2' SECOND)
                WITH ('connector' = 'kafka', 'properties.bootstrap.servers' = '%s', 'topic' = '%s',
                  'format' = 'json', 'scan.startup.mode' = 'earliest-offset')""".formatted(arguments[0], arguments[1]));
        Table totals = tables.sqlQuery("""
                SELECT window_start, vehicleType, COUNT(*) AS vehicles, AVG(speed) AS avg_speed
                FROM TABLE(TUMBLE(TABLE vehicles, DESCRIPTOR(event_time), INTERVAL '20' SECOND))
                WHERE vehicleType IS NOT NULL AND speed >= 0
                GROUP BY window_start, window_end, vehicleType""");

        Properties kafka = new Properties();
        kafka.setProperty("bootstrap.servers", arguments[0]);
        kafka.setProperty("transaction.timeout.ms", "600000");
        tables.toDataStream(totals)
                .map(VehiclesWithSql::report)
                .addSink(new FlinkKafkaProducer<>(arguments[2], new SimpleStringSchema(), kafka, null, FlinkKafkaProducer.Semantic.EXACTLY_ONCE, 5));
        env.execute("vehicles-with-sql");
    }

    private static String report(Row totals) {
        return JSON.createObjectNode().put("window_start", totals.getField("window_start").toString())
                .put("vehicleType", totals.<String>getFieldAs("vehicleType")).put("vehicles", totals.<Long>getFieldAs("vehicles"))
                .put("avg_speed", totals.<Double>getFieldAs("avg_speed")).toString();
    }
}
