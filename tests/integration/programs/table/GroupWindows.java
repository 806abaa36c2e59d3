import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.lit;

import org.apache.flink.table.api.Session;
import org.apache.flink.table.api.Slide;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.Tumble;

public class GroupWindows {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Table orders = tables.from("orders");
        Table tumbled = orders.window(Tumble.over(lit(10).seconds()).on($("ts")).as("w")).groupBy($("w"), $("shop"))
                .select($("shop"), $("w").start(), $("w").end(), $("w").rowtime().as("rt"), $("amount").sum().as("total"));
        Shop.show(tumbled);
        Shop.show(tumbled.window(Tumble.over(lit(1).minutes()).on($("rt")).as("m")).groupBy($("m")).select($("m").end(), $("total").max()));
        Shop.show(orders.window(Slide.over(lit(20).seconds()).every(lit(10).seconds()).on($("ts")).as("w")).groupBy($("w"))
                .select($("w").start(), $("id").count()));
        Shop.show(tables.sqlQuery("SELECT shop, ts AS seen FROM orders").window(Session.withGap(lit(6).seconds()).on($("seen")).as("w"))
                .groupBy($("w"), $("shop")).select($("shop"), $("w").start(), $("w").end()));
    }
}
