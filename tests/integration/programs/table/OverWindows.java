import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.UNBOUNDED_RANGE;
import static org.apache.flink.table.api.Expressions.lit;
import static org.apache.flink.table.api.Expressions.rowInterval;

import org.apache.flink.table.api.Over;
import org.apache.flink.table.api.Table;

public class OverWindows {
    public static void main(String[] arguments) throws Exception {
        Table orders = Shop.streaming().from("orders").addColumns($("id").mod(2).as("odd"));
        Shop.show(orders.window(Over.partitionBy($("shop"), $("odd")).orderBy($("ts")).preceding(UNBOUNDED_RANGE).as("w"))
                .select($("id"), $("amount").sum().over($("w")), $("quantity").count().distinct().over($("w"))));
        Shop.show(orders.window(Over.orderBy($("ts")).preceding(rowInterval(1L)).as("w")).select($("id"), $("id").sum().over($("w"))));
        Shop.show(orders.window(Over.partitionBy($("shop")).orderBy($("ts")).preceding(lit(5).seconds()).as("w"))
                .select($("id"), $("id").min().over($("w"))));
    }
}
