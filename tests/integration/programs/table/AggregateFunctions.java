import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.call;
import static org.apache.flink.table.api.Expressions.lit;

import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.Tumble;
import org.apache.flink.table.functions.AggregateFunction;

public class AggregateFunctions {
    public static class Sums {
        public long total;
        public int count;
    }

    public static class Scaled extends AggregateFunction<Sums, Sums> {
        private final int factor;

        public Scaled(int factor) {
            this.factor = factor;
        }

        @Override
        public Sums createAccumulator() {
            return new Sums();
        }

        public void accumulate(Sums sums, Integer n) {
            sums.total += (long) n * factor;
            sums.count++;
        }

        @Override
        public Sums getValue(Sums sums) {
            return sums;
        }
    }

    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Table orders = tables.from("orders");
        tables.createTemporarySystemFunction("scaled", new Scaled(10));
        Shop.show(orders.groupBy($("shop")).select($("shop"), call(new Scaled(2), $("id")).get("total").as("total")));
        Sums sums = (Sums) orders.window(Tumble.over(lit(1).days()).on($("ts")).as("w")).groupBy($("w")).select(call("scaled", $("id")))
                .execute().collect().next().getField(0);
        System.out.println(sums.total + " " + sums.count);
        Shop.show(tables.sqlQuery("SELECT shop, s.total FROM (SELECT shop, scaled(id) AS s FROM orders GROUP BY shop)"));
    }
}
