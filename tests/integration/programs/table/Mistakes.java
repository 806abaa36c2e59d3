import static org.apache.flink.table.api.Expressions.$;

import java.util.List;
import java.util.concurrent.ExecutionException;
import org.apache.flink.table.api.TableEnvironment;

public class Mistakes {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        List<Runnable> mistakes = List.of(
                () -> tables.executeSql("SELEC 1"),
                () -> tables.sqlQuery("SELECT missing FROM orders"),
                () -> tables.from("missing"),
                () -> tables.executeSql(Shop.ORDERS),
                () -> tables.from("orders").select($("missing")),
                () -> tables.executeSql("INSERT INTO orders VALUES (1)"),
                () -> tables.useDatabase("missing"));
        for (Runnable mistake : mistakes) {
            try {
                mistake.run();
            } catch (RuntimeException failure) {
                System.out.println(failure.getClass().getSimpleName());
            }
        }
        tables.executeSql("CREATE TABLE nowhere (n INT) WITH ('connector' = 'blackhole')");
        try {
            tables.executeSql("INSERT INTO nowhere SELECT CAST(shop AS INT) FROM orders").await();
        } catch (ExecutionException failure) {
            System.out.println("the job has failed");
        }
        Shop.show(tables.from("shops"));
    }
}
