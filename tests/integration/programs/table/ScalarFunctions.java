import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.call;

import java.util.List;
import org.apache.flink.table.annotation.DataTypeHint;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.FunctionContext;
import org.apache.flink.table.functions.ScalarFunction;
import org.apache.flink.types.Row;

public class ScalarFunctions {
    public static class Shout extends ScalarFunction {
        public String eval(String text) {
            return text.toUpperCase() + "!";
        }
    }

    public static class Add extends ScalarFunction {
        private final int term;

        public Add(int term) {
            this.term = term;
        }

        public Integer eval(Integer n) {
            return n + term;
        }
    }

    public static class Pair extends ScalarFunction {
        private transient String suffix;

        @Override
        public void open(FunctionContext context) {
            suffix = context.getJobParameter("suffix", "?");
        }

        public @DataTypeHint("ROW<n INT, s STRING>") Row eval(Integer n) {
            return Row.of(n, n + suffix);
        }
    }

    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        tables.getConfig().addJobParameter("suffix", "th, or: 'so'");
        tables.createTemporarySystemFunction("Shout", Shout.class);
        tables.createTemporaryFunction("plus5", new Add(5));
        tables.createFunction("kept", Shout.class);
        tables.executeSql("CREATE TEMPORARY FUNCTION written AS 'ScalarFunctions$Shout'");
        Shop.show(tables.sqlQuery("SELECT shout(shop), plus5(id), kept(shop), written(shop) FROM orders WHERE id < 3"));
        Table orders = tables.from("orders").where($("id").isLess(3));
        Table early = orders.select(call("plus5", $("id")));
        Shop.show(orders.select(call(new Add(1), $("id")), call(new Add(2), $("id")), call("written", $("shop")), call("kept", $("shop"))));
        Shop.show(orders.map(call(Pair.class, $("id"))));
        tables.dropTemporaryFunction("plus5");
        tables.createTemporaryFunction("plus5", new Add(500));
        Shop.show(early);
        Shop.show(tables.sqlQuery("SELECT plus5(1)"));
        System.out.println(List.of(tables.listUserDefinedFunctions()));
    }
}
