import static org.apache.flink.table.api.Expressions.row;

import org.apache.flink.table.api.TableEnvironment;

public class BatchSteps {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.batch();
        tables.getConfig().set("table.dml-sync", "true");
        tables.executeSql("CREATE TABLE copied WITH ('connector' = 'filesystem', 'format' = 'csv', 'path' = '" + Shop.newFolder()
                + "') AS SELECT id, shop FROM orders");
        Shop.show(tables.from("copied"));
        tables.fromValues(row(9, "new")).executeInsert("copied", true);
        Shop.show(tables.from("copied"));
    }
}
