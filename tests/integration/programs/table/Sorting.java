import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.negative;

import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;

public class Sorting {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.batch();
        Table orders = tables.from("orders");
        orders.orderBy($("quantity").desc(), $("id").asc()).execute().print();
        orders.orderBy($("amount").desc()).offset(1).fetch(3).select(negative($("amount")).as("amount"), $("id")).execute().print();
        orders.orderBy($("quantity"), $("id").desc()).select($("id")).execute().print();
        tables.sqlQuery("SELECT id FROM orders ORDER BY amount DESC").execute().print();
        Shop.show(Shop.streaming().from("orders").orderBy($("amount").desc()).fetch(2).select($("id")));
    }
}
