import static org.apache.flink.table.api.Expressions.$;

import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;

public class SqlQueries {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Table totals = tables.sqlQuery("WITH big AS (SELECT * FROM orders WHERE quantity > 1) SELECT shop, SUM(amount) total FROM big GROUP BY shop");
        Shop.show(totals);
        Shop.show(totals.where($("total").isGreater(10)).select($("shop").upperCase().as("shop")));
        Shop.show(tables.sqlQuery("SELECT COUNT(*) FROM " + totals));
        Shop.show(tables.sqlQuery("SELECT id, id, id + 1 FROM orders WHERE id < 3"));
    }
}
