import java.util.Iterator;
import org.apache.flink.table.api.EnvironmentSettings;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;

public class SlowReader {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = TableEnvironment.create(EnvironmentSettings.inStreamingMode());
        tables.executeSql("CREATE TABLE numbers (n BIGINT, s STRING) WITH ('connector' = 'datagen', 'rows-per-second' = '10000000', "
                + "'number-of-rows' = '20000', 'fields.s.length' = '1000')");
        Iterator<Row> rows = tables.executeSql("SELECT * FROM numbers").collect();
        Thread.sleep(Long.parseLong(arguments[0]));
        long count = 0;
        for (; rows.hasNext(); rows.next()) {
            count++;
        }
        System.out.println(count);
        tables.getConfig().set("table.local-time-zone", "Europe/Oslo");
        tables.executeSql("SELECT TO_TIMESTAMP_LTZ(s, 0) FROM (VALUES (1729989000), (1729992600)) AS t(s)").collect()
                .forEachRemaining(System.out::println);
    }
}
