import java.util.Map;
import java.util.TreeMap;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.types.Row;
import org.apache.flink.types.RowKind;
import org.apache.flink.util.CloseableIterator;

public class RowKinds {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        tables.executeSql("SELECT shop, COUNT(*) AS n FROM orders WHERE id IN (1, 2) GROUP BY shop").print();
        try (CloseableIterator<Row> rows = tables.executeSql("SELECT shop, COUNT(*) AS n FROM orders GROUP BY shop").collect()) {
            Map<Object, Object> counts = new TreeMap<>();
            rows.forEachRemaining(row -> counts.compute(row.getField("shop"),
                    (shop, n) -> row.getKind() == RowKind.UPDATE_BEFORE ? null : row.getField("n")));
            System.out.println(counts);
        }
    }
}
