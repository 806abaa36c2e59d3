import java.util.List;
import org.apache.flink.table.api.ExplainDetail;
import org.apache.flink.table.api.TableEnvironment;

public class Show {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        tables.executeSql("CREATE TABLE keyed (id INT, name STRING, PRIMARY KEY (id) NOT ENFORCED) WITH ('connector' = 'blackhole')").print();
        tables.executeSql("ALTER TABLE keyed ADD price DOUBLE");
        for (String statement : List.of("SHOW TABLES", "SHOW VIEWS", "SHOW DATABASES", "SHOW CURRENT CATALOG", "DESCRIBE keyed")) {
            tables.executeSql(statement).print();
        }
        System.out.println(tables.from("keyed").getResolvedSchema().getColumnNames());
        System.out.println(tables.executeSql("EXPLAIN SELECT id FROM orders").collect().next().getField(0).toString().contains("orders"));
        System.out.println(tables.from("orders").explain(ExplainDetail.CHANGELOG_MODE).contains("orders"));
        System.out.println(tables.explainSql("INSERT INTO keyed SELECT id, shop, 1e0 FROM orders").contains("keyed"));
    }
}
