import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.and;
import static org.apache.flink.table.api.Expressions.lit;

import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.Tumble;

public class IntervalJoin {
    public static void main(String[] arguments) throws Exception {
        Table orders = Shop.streaming().from("orders");
        Table later = orders.select($("id").as("id2"), $("shop").as("shop2"), $("ts").as("ts2"));
        Shop.show(orders.join(later)
                .where(and($("shop").isEqual($("shop2")), $("ts2").isGreater($("ts")), $("ts2").isLessOrEqual($("ts").plus(lit(10).seconds()))))
                .select($("id"), $("id2"), $("ts"))
                .window(Tumble.over(lit(1).minutes()).on($("ts")).as("w")).groupBy($("w")).select($("w").start(), $("id2").sum()));
    }
}
