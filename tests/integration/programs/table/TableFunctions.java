import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.call;

import org.apache.flink.table.annotation.DataTypeHint;
import org.apache.flink.table.annotation.FunctionHint;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.functions.TableFunction;
import org.apache.flink.types.Row;

public class TableFunctions {
    @FunctionHint(output = @DataTypeHint("ROW<letter STRING, place INT>"))
    public static class Letters extends TableFunction<Row> {
        private final String skipped;

        public Letters(String skipped) {
            this.skipped = skipped;
        }

        public void eval(String text) {
            for (int i = 0; i < text.length() && !text.equals(skipped); i++) {
                collect(Row.of(text.substring(i, i + 1), i));
            }
        }
    }

    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Table shops = tables.from("shops");
        tables.createTemporarySystemFunction("letters", new Letters("zz"));
        Shop.show(shops.joinLateral(call("letters", $("name"))));
        Shop.show(shops.leftOuterJoinLateral(call(new Letters("ab"), $("name")).as("l", "p")).select($("city"), $("l")));
        Shop.show(shops.flatMap(call("letters", $("city"))).where($("place").isEqual(0)));
        Shop.show(tables.sqlQuery("SELECT name, letter FROM shops, LATERAL TABLE(letters(name))"));
    }
}
