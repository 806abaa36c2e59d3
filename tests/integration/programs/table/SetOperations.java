import static org.apache.flink.table.api.Expressions.$;

import java.util.List;
import org.apache.flink.table.api.Table;

public class SetOperations {
    public static void main(String[] arguments) throws Exception {
        Table orders = Shop.batch().from("orders");
        Table first = orders.where($("id").isLess(5)).select($("shop"));
        Table last = orders.where($("id").isGreater(3)).select($("shop"));
        List.of(first.union(last), first.unionAll(last), first.intersect(last), first.intersectAll(last), last.minus(first),
                first.minusAll(last)).forEach(Shop::show);
    }
}
