import static org.apache.flink.table.api.Expressions.$;
import static org.apache.flink.table.api.Expressions.lit;

import java.util.List;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;
import org.apache.flink.table.api.Tumble;

public class Views {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        tables.createTemporaryView("small", tables.from("orders").where($("id").isLess(4)));
        tables.executeSql("CREATE TEMPORARY VIEW smaller AS SELECT id, ts FROM small WHERE id > 1");
        Shop.show(tables.from("smaller").window(Tumble.over(lit(1).days()).on($("ts")).as("w")).groupBy($("w")).select($("id").sum()));
        System.out.println(List.of(tables.listViews()) + " " + List.of(tables.listTemporaryViews()));
        System.out.println(tables.dropTemporaryView("smaller") + " " + tables.dropTemporaryView("smaller"));
        tables.executeSql("DROP TEMPORARY VIEW small");
        tables.createTemporaryView("small", tables.from("orders").select($("id")).where($("id").isEqual(1)));
        Shop.show(tables.sqlQuery("SELECT * FROM small"));
    }
}
