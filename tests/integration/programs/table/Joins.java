import static org.apache.flink.table.api.Expressions.$;

import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;

public class Joins {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Table orders = tables.from("orders").select($("id"), $("shop"));
        Table shops = tables.from("shops");
        Shop.show(orders.join(shops).where($("shop").isEqual($("name"))).select($("id"), $("city")));
        Shop.show(orders.leftOuterJoin(shops, $("shop").isEqual($("name")).and($("id").isLess(3))));
        Shop.show(orders.rightOuterJoin(shops, $("shop").isEqual($("name"))));
        Shop.show(orders.fullOuterJoin(shops, $("shop").isEqual($("name"))));
        Shop.show(orders.where($("shop").in(shops.select($("name")))));
    }
}
