import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.range;
import static org.apache.flink.table.api.Expressions.row;
import static org.apache.flink.table.api.Expressions.withColumns;

import org.apache.flink.table.api.Table;

public class Columns {
    public static void main(String[] arguments) throws Exception {
        Table orders = Shop.streaming().from("orders").where($("id").isLess(4));
        orders.select($("id"), $("amount"), $("ts")).printSchema();
        Shop.show(orders.addColumns($("id").times(2).as("twice")).renameColumns($("shop").as("a `b`")).dropColumns($("ts")));
        Shop.show(orders.addOrReplaceColumns($("shop").plus("-").plus($("id")).as("shop")).select(withColumns(range(1, 2))).as("x", "y"));
        Shop.show(orders.select($("shop")).distinct());
        Shop.show(orders.select(row($("id"), $("shop")).as("r")).select($("r").get(0), $("r").flatten()).limit(10));
    }
}
