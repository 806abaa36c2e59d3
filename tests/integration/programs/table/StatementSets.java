import static org.apache.flink.table.api.Expressions.$;

import java.util.List;
import org.apache.flink.table.api.StatementSet;
import org.apache.flink.table.api.TableEnvironment;

public class StatementSets {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        for (String name : List.of("low", "high")) {
            tables.executeSql("CREATE TABLE " + name + " (id INT) WITH ('connector' = 'filesystem', 'format' = 'json', 'path' = '"
                    + Shop.newFolder() + "')");
        }
        StatementSet set = tables.createStatementSet();
        set.addInsertSql("INSERT INTO low SELECT id FROM orders WHERE id < 3");
        set.add(tables.from("orders").select($("id").times(10)).insertInto("high"));
        System.out.println(set.explain().isEmpty());
        set.execute().print();
        tables.executeSql("EXECUTE STATEMENT SET BEGIN INSERT INTO low VALUES (77); INSERT INTO high VALUES (88); END").await();
        Shop.show(tables.from("low").unionAll(tables.from("high")));
    }
}
