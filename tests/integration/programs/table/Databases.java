import java.util.List;
import org.apache.flink.table.api.Table;
import org.apache.flink.table.api.TableEnvironment;

public class Databases {
    public static void main(String[] arguments) throws Exception {
        TableEnvironment tables = Shop.streaming();
        Table before = tables.sqlQuery("SELECT MAX(id) FROM orders");
        tables.executeSql("CREATE DATABASE other");
        tables.useDatabase("other");
        tables.executeSql("CREATE VIEW orders AS SELECT 99 AS id");
        System.out.println(List.of(tables.listDatabases()) + " " + List.of(tables.listTables()));
        Shop.show(tables.from("orders"));
        Shop.show(before);
        Shop.show(tables.from("`default_database`.shops"));
        tables.executeSql("USE default_database");
        System.out.println(tables.getCurrentCatalog() + "." + tables.getCurrentDatabase());
        Shop.show(tables.from("default_catalog.other.orders"));
    }
}
