import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.TableResult;

public class SqlInsert {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        tables.executeSql("CREATE TABLE shown (id INT, total DECIMAL(12, 2)) WITH ('connector' = 'print');");
        TableResult result = tables.executeSql("INSERT INTO shown SELECT id, amount * 2 FROM orders -- twice");
        result.await();
        result.print();
        System.out.println(result.getResultKind() + " " + result.getJobClient().isPresent());
    }
}
