import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.lit;

import java.util.List;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;

public class Aggregates {
    public static void main(String[] arguments) throws Exception {
        for (TableEnvironment tables : List.of(Shop.streaming(), Shop.batch())) {
            Table orders = tables.from("orders");
            Shop.show(orders.groupBy($("shop")).select($("shop"), $("amount").sum().as("total"), $("id").avg(), $("quantity").count().distinct(),
                    $("quantity").sum0(), $("ts").max(), lit(1).count().plus(1)));
            Shop.show(orders.groupBy($("id").mod(2).as("odd")).select($("odd"), $("amount").min()).where($("odd").isEqual(1)));
            Shop.show(orders.select($("id").count(), $("quantity").sum().distinct()));
        }
    }
}
