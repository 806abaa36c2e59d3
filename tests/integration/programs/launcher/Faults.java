import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.rowInterval;

import java.util.List;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.flink.table.api.Schema;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableDescriptor;
import org.apache.flink.table.api.TableException;
import org.apache.flink.table.api.Tumble;
import org.apache.flink.table.api.ValidationException;
import org.apache.flink.table.api.bridge.java.StreamTableEnvironment;
import org.apache.flink.table.catalog.GenericInMemoryCatalog;

/** Makes the mistake, or meets the special case, that its argument names. */
public class Faults {
    public static void main(String[] arguments) throws Exception {
        StreamExecutionEnvironment streams = StreamExecutionEnvironment.getExecutionEnvironment();
        StreamTableEnvironment tables = StreamTableEnvironment.create(streams);
        tables.getConfig().set("pipeline.jars", "file:///opt/flink-sql-connector-kafka-3.3.0-1.20.jar");
        tables.executeSql("CREATE TABLE nowhere (n INT) WITH ('connector' = 'blackhole')");
        switch (arguments[0]) {
            case "column" -> tables.executeSql("INSERT INTO nowhere SELECT missing FROM (VALUES (1)) AS t(n)");
            case "job" -> tables.executeSql("INSERT INTO nowhere SELECT CAST(s AS INT) FROM (VALUES ('1'), ('x')) AS t(s)");
            case "twice" -> {
                tables.executeSql("CREATE TABLE slow (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '1', 'number-of-rows' = '3')");
                tables.executeSql("INSERT INTO nowhere SELECT n FROM slow");
                tables.executeSql("INSERT INTO nowhere SELECT n + 0 FROM slow");
            }
            case "endless" -> {
                tables.executeSql("CREATE TABLE endless (n INT) WITH ('connector' = 'datagen', 'rows-per-second' = '1')");
                tables.executeSql("INSERT INTO nowhere SELECT n FROM endless").await();
            }
            case "throw" -> throw new IllegalStateException("no input was given");
            case "unsupported" -> printRefusals(streams, tables);
            default -> System.out.println(weirsRuntime());
        }
    }

    private static Object weirsRuntime() throws ReflectiveOperationException {
        return Class.forName("weir.flink.Flink").getField("VERSION").get(null);
    }

    @SuppressWarnings("deprecation") // registerCatalog
    private static void printRefusals(StreamExecutionEnvironment streams, StreamTableEnvironment tables) {
        tables.executeSql("CREATE TEMPORARY VIEW v AS SELECT 1 AS n, PROCTIME() AS p");
        Table old = tables.sqlQuery("SELECT n FROM v");
        tables.createTemporaryView("derived", old);
        tables.executeSql("ALTER VIEW v AS SELECT 2 AS n, PROCTIME() AS p");
        List<Runnable> calls = List.of(
                () -> tables.compilePlanSql("INSERT INTO nowhere VALUES (1)"),
                () -> tables.registerCatalog("own", new GenericInMemoryCatalog("own")),
                () -> tables.toDataStream(tables.from("v").select($("n").sum())),
                () -> tables.executeSql("CREATE TABLE made WITH ('connector' = 'blackhole') AS SELECT * FROM "
                        + tables.fromDataStream(streams.fromSequence(1, 2))),
                () -> tables.from("v").window(Tumble.over(rowInterval(2L)).on($("p")).as("w")).groupBy($("w")).select($("n").sum()).execute(),
                () -> tables.from(TableDescriptor.forConnector("own").schema(Schema.newBuilder().column("n", "INT").build()).build()).execute(),
                old::execute,
                () -> tables.executeSql("SELECT * FROM derived"));
        for (Runnable call : calls) {
            try {
                call.run();
                System.out.println("accepted");
            } catch (TableException | ValidationException refused) {
                System.out.println(refused.getMessage());
            }
        }
    }
}
